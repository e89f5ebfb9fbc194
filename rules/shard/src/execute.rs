//! Runs the transactions and reads the pages of clients.

use crate::cluster::{Setback, ask_each, call_all, call_one, take};
use crate::commit::{Attempts, Committed, Prepared};
use crate::plan::{self, Plan};
use crate::{Call, Cluster, Error, Lost};
use bytes::Bytes;
use quorate_base::mutant;
use quorate_store::shard::{
    FIRST_KEY, Lock, Part, Peek, Prepare, Query, Reply, ShardError, ShardSet, Step, between,
};
use quorate_store::{
    Answer, Fence, KeyRange, KeyValue, OperationId, OperationRecord, Range, ShardMap, StoreError,
    Txn, TxnOp, validate,
};
use std::sync::Arc;

/// The most bytes of a page in all shards together, unless single keys are larger.
const PAGE_BYTES: u64 = 1 << 20;

/// A transaction of a client.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Request {
    /// The transaction, which has passed [`validate::check_txn`].
    pub txn: Txn,
    /// The fencing tokens of the client.
    pub fences: Vec<Fence>,
    /// Lets the client repeat the request.
    pub operation: Option<OperationId>,
}

/// The result of a transaction.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outcome {
    /// The answer, which is an [`Answer::Txn`].
    pub answer: Answer,
    /// The revision of the shard after the transaction; 0 for a transaction over several shards.
    pub revision: i64,
    /// The key whose version has made the transaction fail, if a shard has named one.
    pub outdated: Option<Bytes>,
}

/// The shards of a request by this member's map and catalogue.
struct Route {
    map: Arc<ShardMap>,
    shards: ShardSet,
    /// The group of each shard in `shards`.
    groups: Vec<u64>,
    /// The first key. For a range it is the lower bound, whether that key exists or not.
    first: Bytes,
    /// The group that owns the first key, and with it the record of the operation id.
    home: u64,
}

impl Route {
    fn of(cluster: &impl Cluster, locks: &[Lock]) -> Result<Route, Setback> {
        let (map, all) = (cluster.memory(|memory| memory.map().clone()), cluster.groups());
        let first = locks.first().map_or(FIRST_KEY, |lock| lock.range.key.clone());
        let home = map.owner(&first);
        let owners = locks.iter().map(|lock| map.owners(&lock.range));
        let shards = ShardSet(owners.fold(ShardSet::of(home).0, |all, some| all | some.0));
        if map.epoch == 0 || !ShardSet::first(all.len() as u32).covers(shards) {
            return Err(Setback::no_such_shard());
        }
        let groups = shards.iter().map(|shard| all[shard as usize]).collect();
        Ok(Route { map, shards, groups, first, home: all[home as usize] })
    }
}

/// Runs a transaction. It is strictly serializable, whichever shards its keys are in.
///
/// # Errors
/// See [`Error`].
pub async fn execute(cluster: &impl Cluster, request: &Request) -> Result<Outcome, Error> {
    let locks = Lock::of_txn(&request.txn);
    plan::check(&request.txn, &locks)?;
    let (mut attempts, mut outdated) = (Attempts::new(), None);
    loop {
        let result = match &outdated {
            None => attempt(cluster, request, &locks, &attempts).await,
            Some(key) => fail(cluster, request, &locks[0].range.key, key).await,
        };
        match result {
            Ok(outcome) => return Ok(outcome),
            Err(Setback::Refused(_, StoreError::Shard(ShardError::Outdated(key)))) => {
                outdated = Some(key)
            }
            Err(setback) => attempts.recover(cluster, setback).await?,
        }
    }
}

/// Ends a transaction whose key `outdated` has another version, unless an earlier attempt has made that version. No
/// later attempt can succeed, so the home needs no record of this one.
async fn fail(
    cluster: &impl Cluster,
    request: &Request,
    first: &Bytes,
    outdated: &Bytes,
) -> Result<Outcome, Setback> {
    if let Some(operation) =
        request.operation.filter(|_| !mutant!(SHARD_981_OWN_WRITE_LOOKS_LIKE_A_CONFLICT))
    {
        let home = Route::of(cluster, &[Lock::shared(KeyRange::single(first.clone()))])?.home;
        match call_one(cluster, home, Call::Step(Step::Recall { key: first.clone(), operation }))
            .await
        {
            Ok(Reply::Repeated(first)) => return repeated(&first, &request.txn),
            Ok(Reply::Done) => {}
            other => return Err(Setback::of(home, other)),
        }
    }
    let answer = Answer::Txn { succeeded: false, answers: Vec::new() };
    Ok(Outcome { answer, revision: 0, outdated: Some(outdated.clone()) })
}

async fn attempt(
    cluster: &impl Cluster,
    request: &Request,
    locks: &[Lock],
    attempts: &Attempts,
) -> Result<Outcome, Setback> {
    let route = Route::of(cluster, locks)?;
    let reads_only = request.operation.is_none() && validate::is_read_only(&request.txn);
    let is_alone = route.groups.len() == 1;
    let must_be_alone = (attempts.queues() || !is_alone) && plan::reads_own_writes(&request.txn);
    if is_alone && (must_be_alone || !attempts.queues()) {
        return alone(cluster, request, route.home, reads_only, attempts).await;
    }
    if must_be_alone {
        // All keys have one tag, and a move has taken only some of them so far.
        return Err(Setback::Lost(Lost::NotSent(
            "the keys are moving to another shard".to_owned(),
        )));
    }
    let plan = Plan::new(&request.txn, &route.map, route.shards);
    // Locks are slow to take and to release, which a read without conflicts can save.
    let answer = match reads_only && !attempts.queues() {
        true => read_twice(cluster, &plan, &route).await?,
        false => return with_locks(cluster, request, &plan, &route, attempts).await,
    };
    Ok(Outcome { answer, revision: 0, outdated: None })
}

/// Runs a transaction in one shard, without locks.
async fn alone(
    cluster: &impl Cluster,
    request: &Request,
    group: u64,
    reads_only: bool,
    attempts: &Attempts,
) -> Result<Outcome, Setback> {
    let Request { txn, fences, operation } = request.clone();
    let before = attempts.later.filter(|(known, _)| *known == group).map(|(_, serial)| serial);
    let call = match reads_only {
        true => Call::Query(Query::Read { txn, before }),
        false => Call::Step(Step::Apply { txn, fences, operation }),
    };
    match call_one(cluster, group, call).await {
        Ok(Reply::Applied(answer, revision)) => Ok(Outcome { answer, revision, outdated: None }),
        Ok(Reply::Repeated(first)) => repeated(&first, &request.txn),
        Err(Lost::Unknown(why)) if !reads_only => Err(Setback::Final(Error::Unknown(why))),
        other => Err(Setback::of(group, other)),
    }
}

fn repeated(first: &OperationRecord, txn: &Txn) -> Result<Outcome, Setback> {
    let answer = first.answer(txn).map_err(|error| Setback::Final(Error::Refused(error)))?;
    Ok(Outcome { answer, revision: first.revision, outdated: None })
}

/// Reads all shards, and then checks that no key has changed. Between the two rounds, all keys had these values at
/// once.
async fn read_twice(
    cluster: &impl Cluster,
    plan: &Plan<'_>,
    route: &Route,
) -> Result<Answer, Setback> {
    let parts = || route.groups.iter().copied().zip(plan.parts.iter().cloned());
    let collect = parts().map(|(group, part)| (group, Call::Query(Query::Collect(part)))).collect();
    let votes = call_all(cluster, collect, take!(Reply::Vote(vote) => *vote)).await?;
    if !mutant!(SHARD_967_READ_NOT_VALIDATED) {
        let validate = |((group, part), revision): ((u64, Part), i64)| {
            (group, Call::Query(Query::Validate { part, revision }))
        };
        let validate = parts().zip(votes.iter().map(|vote| vote.revision)).map(validate).collect();
        call_all(cluster, validate, take!(Reply::Done => ())).await?;
    }
    Ok(plan.decide(&votes).map_err(|error| Setback::Final(Error::Refused(error)))?.0)
}

/// Refuses an attempt that meets a lock or a newer version in this member's replicas. It would fail in that shard, and
/// hold up other transactions with its locks in the other shards.
///
/// An old replica is enough: a replaced version never returns, and the wait for a released lock ends soon.
fn check_own_replicas(
    cluster: &impl Cluster,
    plan: &Plan<'_>,
    route: &Route,
) -> Result<(), Setback> {
    let mut result = Ok(());
    for (group, part) in route.groups.iter().zip(&plan.parts) {
        let query = Query::Validate { part: part.clone(), revision: i64::MAX };
        let Some(Reply::Refused(error)) = cluster.ask_own_replica(*group, &query) else { continue };
        match error {
            StoreError::Shard(ShardError::Outdated(_)) => {
                return Err(Setback::Refused(*group, error));
            }
            StoreError::Shard(ShardError::Locked(_)) => {
                result = Err(Setback::Refused(*group, error))
            }
            _ => {}
        }
    }
    result
}

async fn with_locks(
    cluster: &impl Cluster,
    request: &Request,
    plan: &Plan<'_>,
    route: &Route,
    attempts: &Attempts,
) -> Result<Outcome, Setback> {
    if !attempts.queues() {
        check_own_replicas(cluster, plan, route)?;
    }
    let prepare = |(group, part): (&u64, &Part)| {
        let mut part = part.clone();
        // A repeat looks for the operation id at the owner of the first key. A lock on a range does not prove that the
        // home owns that key, but this read does.
        if *group == route.home && request.operation.is_some() {
            let range = KeyRange::single(route.first.clone());
            if !part.locks().iter().any(|lock| lock.range == range) {
                part.reads.push(Range { range, count_only: true, ..Range::default() });
            }
        }
        (*group, Prepare { part, fences: request.fences.clone(), ..Prepare::default() })
    };
    let prepares = route.groups.iter().zip(&plan.parts).map(prepare).collect();
    let prepared = Prepared::new(cluster, attempts, route.home, prepares).await?;
    let decided = plan.decide(&prepared.votes).map_err(Error::Refused);
    let (answer, chosen) =
        decided.map_err(|error| prepared.abort(cluster, Setback::Final(error)))?;
    // Also a transaction without writes commits: that proves that it had all its locks at once.
    let changed = chosen.iter().flatten().any(|is_chosen| *is_chosen);
    let record = request.operation.map(|id| OperationRecord::new(id, &answer, 0, changed));
    match prepared.commit(cluster, chosen, record).await {
        Ok(Committed::Now(revision)) => Ok(Outcome { answer, revision, outdated: None }),
        Ok(Committed::Earlier(first)) => repeated(&first, &request.txn),
        Err(Setback::Final(Error::Unknown(why))) if record.is_none() && !changed => {
            Err(Setback::Lost(Lost::Unknown(why)))
        }
        Err(setback) => Err(setback),
    }
}

/// Asks these groups where a page of a range ends, which has at most `keys` keys in each of them. Returns the range of
/// the page, and the pinned tags.
pub(crate) async fn peek(
    cluster: &impl Cluster,
    groups: &[u64],
    range: &KeyRange,
    keys: u64,
    lists_pinned: bool,
) -> Result<(KeyRange, Vec<Bytes>), Setback> {
    let bytes = PAGE_BYTES / groups.len().max(1) as u64;
    let query = Query::Peek { range: range.clone(), keys, bytes, lists_pinned };
    let peeks = call_all(cluster, ask_each(groups, &query), take!(Reply::Peek(it) => it)).await?;
    let page = match peeks.iter().filter_map(|peek| peek.end.clone()).min() {
        Some(end) => between(range.key.clone(), Some(end)),
        None => range.clone(),
    };
    Ok((page, peeks.into_iter().flat_map(|Peek { pinned, .. }| pinned).collect()))
}

/// Reads at most `limit` first keys of a range, as they are at one moment. Also returns the first key of the rest, if
/// keys may follow. A page can be empty although keys follow.
///
/// # Errors
/// As [`execute`].
pub async fn page(
    cluster: &impl Cluster,
    range: &KeyRange,
    limit: u64,
    keys_only: bool,
) -> Result<(Vec<KeyValue>, Option<Bytes>), Error> {
    // The read gets an end, so that it conflicts only with writes of its own keys.
    let (mut attempts, locks) = (Attempts::new(), [Lock::shared(range.clone())]);
    let keys = loop {
        let peeked = match Route::of(cluster, &locks) {
            Ok(Route { groups, .. }) => {
                let each = (2 * limit).div_ceil(groups.len() as u64) + 8;
                peek(cluster, &groups, range, each.min(limit), false).await
            }
            Err(setback) => Err(setback),
        };
        match peeked {
            Ok((keys, _)) => break keys,
            Err(setback) => attempts.recover(cluster, setback).await?,
        }
    };
    let read = Range { range: keys.clone(), limit: limit as i64, keys_only, ..Range::default() };
    let txn = Txn { success: vec![TxnOp::Range(read)], ..Txn::default() };
    let Outcome { answer, .. } = execute(cluster, &Request { txn, ..Request::default() }).await?;
    let found = match answer {
        Answer::Txn { mut answers, .. } => answers.pop(),
        _ => None,
    };
    let Some(Answer::Range(found)) = found else {
        return Err(Error::Unavailable("a shard has answered another question".to_owned()));
    };
    let rest = match found.kvs.last().filter(|_| found.more) {
        Some(last) => KeyRange::single(last.key.clone()).upper_bound(),
        None => (keys != *range).then_some(keys.end),
    };
    Ok((found.kvs, rest))
}
