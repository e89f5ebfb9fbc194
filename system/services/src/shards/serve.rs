//! Answers the calls to the shards that this member keeps. Steps that arrive together share one log entry.

use super::locked;
use crate::shards::ShardState;
use quorate_base::NodeId;
use quorate_base::mutant;
use quorate_host::{Failure, GroupId, Host, View};
use quorate_member::quota::Quota;
use quorate_member::service::await_release;
use quorate_member::service::{MAX_APPLY_LAG, Service};
use quorate_shard::{Call, Lost};
use quorate_store::shard::{Query, Reply, ShardError, Step};
use quorate_store::{Action, Answer, Caller, Outcome, StoreError, Txn, TxnOp, validate};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::timeout;

/// How long a step or a query may take. This is enough for an election.
pub(super) const CALL_TIME: Duration = Duration::from_millis(3_500);
/// How long a poll for changes waits.
const POLL_TIME: Duration = Duration::from_secs(2);
/// A log entry takes no further step when it has this many bytes or this many steps.
const ENTRY: (u64, usize) = (256 << 10, 256);

type Waiting = oneshot::Sender<Result<Reply, Lost>>;

/// The steps that wait for their log entry.
#[derive(Default)]
pub struct Outbox {
    steps: Vec<(Step, Waiting)>,
    /// A task that proposes the steps is already spawned.
    is_scheduled: bool,
}

/// The longest time that [`call`] takes.
pub(super) fn longest(call: &Call) -> Duration {
    match call {
        Call::Await(_, milliseconds) => Duration::from_millis(*milliseconds),
        Call::Poll(_) => POLL_TIME + CALL_TIME,
        Call::Step(_) | Call::Query(_) | Call::Lead(_) => CALL_TIME,
    }
}

/// Answers a call to the shard of `host`.
pub(super) async fn call(service: &Arc<Service>, host: &Host, call: Call) -> Result<Reply, Lost> {
    let limit = longest(&call);
    let work = async {
        // Only a nested transaction can repeat its reads without limit, and it is a step even if it writes nothing.
        if let Call::Step(Step::Apply { txn, .. }) = &call
            && txn.success.iter().chain(&txn.failure).any(|op| matches!(op, TxnOp::Txn(_)))
            && let Err(status) =
                quorate_member::large::reserve_for_txn(service, &host.view(), txn).await
        {
            return Ok(Reply::Refused(ShardError::Limit(status.message().to_owned()).into()));
        }
        match call {
            Call::Step(step) => propose(service, host, step).await,
            Call::Query(query) if mutant!(SERVICES_1143_STALE_SHARD) => ask(service, host, &query),
            Call::Query(query) => {
                host.read_index().await.map_err(|failure| lost(host, &failure))?;
                ask(service, host, &query)
            }
            Call::Await(id, _) => {
                let is_gone = |view: &View| view.shard().intent(id).is_none();
                let is_gone = await_release(host, limit, is_gone).await;
                Ok(if is_gone { Reply::Done } else { Reply::Changed })
            }
            Call::Poll(query) => poll(service, host, query).await,
            Call::Lead(to) => {
                host.transfer(NodeId(to)).await.map_err(|failure| lost(host, &failure))?;
                Ok(Reply::Done)
            }
        }
    };
    // An `Await` has its own time-out, which must expire before this one.
    let ended = timeout(limit + Duration::from_millis(100), work).await;
    ended.unwrap_or_else(|_| Err(lost(host, &Failure::Timeout)))
}

fn lost(host: &Host, failure: &Failure) -> Lost {
    let why = format!("shard {:?} does not answer: {failure}", host.keyspace_name());
    match failure {
        Failure::TooManyRequests { .. } | Failure::TooLarge { .. } | Failure::NotCapable { .. } => {
            Lost::NotSent(why)
        }
        _ => Lost::Unknown(why),
    }
}

fn ask(service: &Service, host: &Host, query: &Query) -> Result<Reply, Lost> {
    let mut reply = host.view().query(query).map_err(|error| Lost::NotSent(error.to_string()))?;
    if let Reply::Status(status) = &mut reply {
        status.leader = host.leader().borrow().map_or(0, |leader| leader.0);
        status.load =
            locked(&ShardState::of(service).loads).get(&host.group().0).copied().unwrap_or(0);
    }
    Ok(reply)
}

/// Answers a query for changes when there are some, or after [`POLL_TIME`].
async fn poll(service: &Service, host: &Host, mut query: Query) -> Result<Reply, Lost> {
    let (mut changed, deadline) = (host.shard_changes(), tokio::time::Instant::now() + POLL_TIME);
    loop {
        changed.mark_unchanged();
        let revision = host.view().revision();
        let reply = ask(service, host, &query)?;
        let (Reply::Changes(changes), Query::Changes { from, .. }) = (&reply, &mut query) else {
            return Ok(reply);
        };
        let has_rest = changes.next > *from && changes.next.0 <= revision;
        if !changes.events.is_empty() || changes.barrier.is_some() || has_rest {
            return Ok(reply);
        }
        *from = changes.next;
        if tokio::time::timeout_at(deadline, changed.changed()).await.is_err() {
            // A replica without a leader gets no changes. The read index turns that silence into an error.
            host.read_index().await.map_err(|failure| lost(host, &failure))?;
            return Ok(reply);
        }
    }
}

/// Checks the limits for a step that adds data.
async fn admit(service: &Service, host: &Host, step: Step) -> Result<Step, Result<Reply, Lost>> {
    if validate::cost_step(&step) == 0 {
        return Ok(step);
    }
    if host.apply_lag() > MAX_APPLY_LAG {
        return Err(Err(lost(host, &Failure::TooManyRequests { limit: MAX_APPLY_LAG as usize })));
    }
    let action = Action::Shard(vec![step]);
    service
        .space
        .check_room(&action, host)
        .await
        .map_err(|_| Ok(Reply::Refused(StoreError::NoSpace)))?;
    let Action::Shard(mut steps) = action else { unreachable!("it was just made") };
    let (step, catalogue) = (steps.remove(0), host.catalogue());
    let shard = catalogue.keyspaces().get(host.group().0);
    let Some(shard) = shard.filter(|it| it.settings.max_keys > 0 || it.settings.max_bytes > 0)
    else {
        return Ok(step);
    };
    let txn = match &step {
        Step::Apply { txn, .. } => txn.clone(),
        Step::Prepare(prepare) => Txn { success: prepare.part.writes.clone(), ..Txn::default() },
        // A move takes no further space in the keyspace.
        _other => return Ok(step),
    };
    let checked = Quota::new(shard, Arc::default()).check(&Action::Txn(txn), host);
    let refusal = |status: tonic::Status| ShardError::Limit(status.message().to_owned()).into();
    checked.map(|()| step).map_err(|status| Ok(Reply::Refused(refusal(status))))
}

async fn propose(service: &Arc<Service>, host: &Host, step: Step) -> Result<Reply, Lost> {
    let step = match admit(service, host, step).await {
        Ok(step) => step,
        Err(refusal) => return refusal,
    };
    let ((sender, replied), group) = (oneshot::channel(), host.group().0);
    // No client waits for a `Forget`. It joins the next entry, or the next flush of the upkeep.
    let is_urgent = !matches!(step, Step::Forget { .. });
    {
        let mut outboxes = locked(&ShardState::of(service).outboxes);
        let outbox = outboxes.entry(group).or_default();
        outbox.steps.push((step, sender));
        if is_urgent && !std::mem::replace(&mut outbox.is_scheduled, true) {
            let service = service.clone();
            // The task runs after the other tasks of this thread that are ready, so their steps are in time.
            quorate_env::spawn(async move { flush(&service, group) });
        }
    }
    replied.await.unwrap_or_else(|_| Err(lost(host, &Failure::Stopped)))
}

/// Proposes the waiting steps of a group.
pub(super) fn flush(service: &Service, group: u64) {
    let Some(Outbox { steps, .. }) = locked(&ShardState::of(service).outboxes).remove(&group)
    else {
        return;
    };
    let Some(host) = service.host.keyspace(GroupId(group)) else { return };
    let (mut entry, mut bytes) = (Vec::new(), 0);
    let count = steps.len();
    for (number, (step, waiting)) in (1..).zip(steps) {
        bytes += validate::cost_step(&step);
        let is_large = matches!(step, Step::Stage { .. });
        entry.push((step, waiting));
        if number == count || is_large || bytes > ENTRY.0 || entry.len() == ENTRY.1 {
            quorate_env::spawn(append(host.clone(), std::mem::take(&mut entry)));
            bytes = 0;
        }
    }
}

async fn append(host: Host, entry: Vec<(Step, Waiting)>) {
    let (steps, waiting): (Vec<_>, Vec<_>) = entry.into_iter().unzip();
    let mut closed = host.closed();
    let result = tokio::select! {
        biased;
        result = host.propose(Caller::default(), Action::Shard(steps), usize::MAX) => result,
        _ = closed.wait_for(|closed| *closed) => Err(Failure::Stopped),
    };
    let (mut replies, failure) = match result {
        Ok(Outcome { result: Ok(Answer::Shard(replies)), .. }) => (replies.into_iter(), None),
        other => (Vec::new().into_iter(), other.err()),
    };
    for waiting in waiting {
        let failed = || lost(&host, failure.as_ref().unwrap_or(&Failure::Stopped));
        // The caller may have given up.
        let _ = waiting.send(replies.next().ok_or_else(failed));
    }
}
