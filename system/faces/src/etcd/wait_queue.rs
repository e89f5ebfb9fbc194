//! Wait queues, which locks and elections share (contract items 61 to 63).
//!
//! A queue consists of all keys under `NAME/`. A caller enters it with a key of its own, named after its lease. The
//! keys' create revisions are the order of the queue, so it is fair and the same for all members and clients, including
//! those that use etcd's recipes on the client side. Each caller waits only for its predecessor, so a key that is
//! deleted wakes only one caller.
//!
//! Waiting reads this member's own state. If that is behind, a caller is late, never early. The first in the queue is
//! checked again with a linearizable read.
//!
//! # When the client goes away
//!
//! The write that enters the queue cannot be taken back. A call therefore runs in a task of its own ([`run_detached`]),
//! which outlives its client and then leaves the queue. If the member fails meanwhile, the key is deleted when its
//! lease expires.
//!
//! # When the caller's rights change
//!
//! Users and roles may change while a caller waits. Its rights are checked again when its turn has come ([`Waiter`]).
//! The member itself deletes the keys of callers that no longer wait, because the caller may have lost the right to
//! delete. Otherwise all callers behind it would wait until the lease expires.

use crate::etcd::lease;
use bytes::Bytes;
use quorate_host::View;
use quorate_member::access::standing::StreamAuthorization;
use quorate_member::audit;
use quorate_member::errors;
use quorate_member::errors::{settled, unreadable};
use quorate_member::follow::{Follow, Followed};
use quorate_member::known::Known;
use quorate_member::service::Service;
use quorate_store::touch::Span;
use quorate_store::{
    Action, Answer, Caller, Compare, CompareResult, CompareTarget, Delete, KeyRange, KeyValue,
    MAX_KEY_BYTES, Put, Range, SortOrder, SortTarget, Txn, TxnOp,
};
use std::sync::Arc;
use tokio::sync::oneshot;
use tonic::{Request, Status};

/// Seconds of the lease that is granted to a caller without one. It is never renewed.
const SESSION_TTL: i64 = 60;

/// Resolves when the client has gone away.
pub type Gone = oneshot::Receiver<()>;

/// The lease of a caller's key in the queue.
#[derive(Clone, Copy, Debug)]
pub struct Session {
    /// Its id.
    pub lease: i64,
    /// True if it was granted for this call.
    pub is_own: bool,
}

impl Session {
    /// The caller's lease, or a new one if it is 0.
    pub async fn of(service: &Service, caller: &Caller, lease: i64) -> Result<Session, Status> {
        if lease != 0 {
            return Ok(Session { lease, is_own: false });
        }
        let granted = lease::grant(service, caller, 0, SESSION_TTL).await?;
        Ok(Session { lease: granted.id, is_own: true })
    }
}

/// A caller that waits in a queue, with what is needed to check its rights again.
pub struct Waiter {
    /// The caller, for log entries.
    pub caller: Caller,
    standing: StreamAuthorization,
}

impl Waiter {
    /// The caller of a request.
    ///
    /// # Errors
    /// When its token is invalid.
    pub fn of<T>(service: &Service, request: &Request<T>) -> Result<Waiter, Status> {
        let caller = service.caller(request)?;
        let standing = StreamAuthorization::of(Known::of(request), &service.users(&service.view()));
        Ok(Waiter { caller, standing })
    }

    /// Checks that the caller still has the rights that it needed to enter the queue.
    fn holds(&mut self, service: &Service, view: &View, position: &Position) -> Result<(), Status> {
        self.standing.may_read(service, view, (&position.queue).into())?;
        self.standing.may_write(service, view, Span::key(&position.key))
    }
}

/// A position in a queue.
#[derive(Clone, Debug)]
pub struct Position {
    /// All keys of the queue.
    pub queue: KeyRange,
    /// The caller's key.
    pub key: Bytes,
    /// The create revision of the key, which is also the fencing token.
    pub created: i64,
    /// The lease of the key.
    pub session: Session,
    /// The caller that holds the position.
    pub caller: Caller,
}

/// The keys of the queue called `name`.
pub fn keys_of(name: &[u8]) -> KeyRange {
    KeyRange::prefix([name, b"/"].concat())
}

/// The key of a lease in the queue called `name`.
pub fn key_of(name: &[u8], lease: i64) -> Bytes {
    // As Go prints a signed number.
    let sign = if lease < 0 { "-" } else { "" };
    [name, format!("/{sign}{:x}", lease.unsigned_abs()).as_bytes()].concat().into()
}

/// The condition that the key was created at `revision`; 0 means that the key does not exist.
pub fn created_at(key: &Bytes, revision: i64) -> Compare {
    Compare {
        range: KeyRange::single(key.clone()),
        result: CompareResult::Equal,
        target: CompareTarget::Create(revision),
    }
}

/// A read of the first key in the queue.
pub fn first(queue: &KeyRange) -> Range {
    let (order, target) = (SortOrder::Ascend, SortTarget::Create);
    Range { range: queue.clone(), limit: 1, order, target, ..Range::default() }
}

/// A read of one key.
pub fn one(key: &Bytes) -> Range {
    Range { range: KeyRange::single(key.clone()), ..Range::default() }
}

/// A put of the caller's key.
pub fn put(key: &Bytes, value: Bytes, lease: i64) -> TxnOp {
    TxnOp::Put(Put { key: key.clone(), value, lease, ..Put::default() })
}

/// The outcome of a transaction.
pub struct TxnOutcome {
    /// True if the compares held.
    pub succeeded: bool,
    /// The results of its ranges, in order.
    pub ranges: Vec<Vec<KeyValue>>,
    /// The revision for the header.
    pub revision: i64,
}

/// Runs a transaction through the log.
///
/// # Errors
/// Also when it puts an empty key or one that is too long. Names come from requests, and a log entry that no engine can
/// store would stop every member.
pub async fn run(service: &Service, caller: &Caller, txn: Txn) -> Result<TxnOutcome, Status> {
    let puts = txn.success.iter().filter_map(|op| match op {
        TxnOp::Put(put) => Some(put.key.len()),
        TxnOp::Range(_) | TxnOp::Delete(_) | TxnOp::Txn(_) => None,
    });
    for bytes in puts {
        if bytes == 0 {
            return Err(errors::empty_key());
        }
        if bytes > MAX_KEY_BYTES {
            return Err(errors::key_too_long(bytes, MAX_KEY_BYTES));
        }
    }
    match settled(service.write(caller.clone(), Action::Txn(txn)).await?)? {
        (Answer::Txn { succeeded, answers }, revision) => {
            let pairs = answers.into_iter().filter_map(|answer| match answer {
                Answer::Range(range) => Some(range.kvs),
                Answer::Put { .. }
                | Answer::Delete { .. }
                | Answer::Txn { .. }
                | Answer::Compact
                | Answer::LeaseGrant { .. }
                | Answer::LeaseRevoke
                | Answer::LeaseCheckpoint
                | Answer::Alarm { .. }
                | Answer::Guard
                | Answer::Members(_)
                | Answer::Auth
                | Answer::Authenticate { .. }
                | Answer::Downgrade
                | Answer::Ids(_)
                | Answer::Keyspace(_)
                | Answer::HistoryId
                | Answer::Shard(_)
                | Answer::AuditCheckpoint => None,
            });
            Ok(TxnOutcome { succeeded, ranges: pairs.collect(), revision })
        }
        (other, _) => Err(Status::internal(format!("a transaction answered {other:?}"))),
    }
}

/// Leaves the queue on behalf of the caller, unless its key was replaced.
///
/// # Errors
/// When the caller may not delete the key, or the outcome is unknown.
pub async fn leave(service: &Service, position: &Position) -> Result<TxnOutcome, Status> {
    delete_key(service, &position.caller, position).await
}

/// Deletes the key of a caller that no longer waits, and revokes the lease if it was granted for this call.
pub async fn give_up(service: &Service, position: &Position) {
    let caller = Caller { fences: position.caller.fences.clone(), ..service.host.myself() };
    // If this fails, the key is deleted when its lease expires.
    let _ = delete_key(service, &caller, position).await;
    if position.session.is_own {
        // Without this the lease would expire within a minute.
        let revoke = Action::LeaseRevoke { id: position.session.lease, term: None };
        let _ = service.write(caller, revoke).await;
    }
}

async fn delete_key(
    service: &Service,
    caller: &Caller,
    position: &Position,
) -> Result<TxnOutcome, Status> {
    let delete = Delete { range: KeyRange::single(position.key.clone()), prev_kv: false };
    let compares = vec![created_at(&position.key, position.created)];
    let success = vec![TxnOp::Delete(delete)];
    run(service, caller, Txn { compares, success, failure: Vec::new() }).await
}

/// Runs a call to its end, even if its client goes away.
pub async fn run_detached<T, W>(work: impl FnOnce(Gone) -> W) -> Result<T, Status>
where
    T: Send + 'static,
    W: Future<Output = Result<T, Status>> + Send + 'static,
{
    let (here, gone) = oneshot::channel();
    let done = quorate_env::spawn(audit::sharing_notes(work(gone))).await;
    drop(here);
    done.unwrap_or_else(|_| Err(errors::stopped()))
}

/// Waits until the position is the first in the queue, and returns the view in which it was. Leaves the queue after an
/// error, or when the client has gone away.
///
/// # Errors
/// `lost` when the key was deleted meanwhile, by a client or with its lease; otherwise why the caller may not be in the
/// queue any more.
pub async fn wait(
    service: &Arc<Service>,
    waiter: &mut Waiter,
    position: &Position,
    gone: &mut Gone,
    lost: fn() -> Status,
) -> Result<Arc<View>, Status> {
    let waited = tokio::select! {
        biased;
        _ = gone => Err(errors::canceled()),
        waited = until_first(service, waiter, position, lost) => waited,
    };
    if waited.is_err() {
        give_up(service, position).await;
    }
    waited
}

async fn until_first(
    service: &Arc<Service>,
    waiter: &mut Waiter,
    position: &Position,
    lost: fn() -> Status,
) -> Result<Arc<View>, Status> {
    loop {
        let view = service.view();
        if !is_in_queue(&view, position)? {
            return Err(lost());
        }
        let Some(before) = predecessor(&view, position)? else { break };
        // Follows only these two keys, so that other changes in a long queue do not wake this caller.
        let keys = [before, position.key.clone()].map(KeyRange::single);
        until_deleted(&mut Follow::after(service, keys, view.revision())).await?;
    }
    let view = service.linearizable().await?;
    waiter.holds(service, &view, position)?;
    if is_in_queue(&view, position)? { Ok(view) } else { Err(lost()) }
}

fn is_in_queue(view: &View, position: &Position) -> Result<bool, Status> {
    let found = view.range(&one(&position.key)).map_err(unreadable)?.kvs;
    Ok(found.first().is_some_and(|pair| pair.create_revision == position.created))
}

/// The key directly before this position.
fn predecessor(view: &View, position: &Position) -> Result<Option<Bytes>, Status> {
    if position.created <= 1 {
        return Ok(None);
    }
    let range = Range {
        order: SortOrder::Descend,
        max_create_revision: position.created - 1,
        ..first(&position.queue)
    };
    Ok(view.range(&range).map_err(unreadable)?.kvs.into_iter().next().map(|pair| pair.key))
}

/// Returns when one of the keys was deleted, or when its history was compacted.
async fn until_deleted(follow: &mut Follow) -> Result<(), Status> {
    loop {
        match follow.next().await? {
            Followed::Compacted => return Ok(()),
            Followed::Events { events, .. } => {
                if events.iter().any(|delivery| delivery.encoded.event().delete) {
                    return Ok(());
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_have_the_names_of_etcds_recipes() {
        assert_eq!(key_of(b"lock", 0x694d_5765), "lock/694d5765");
        assert_eq!(key_of(b"lock", -1), "lock/-1");
        assert!(keys_of(b"lock").contains(b"lock/a") && !keys_of(b"lock").contains(b"lock0"));
    }
}
