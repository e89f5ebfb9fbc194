//! What a coordinator needs of its host, and how its requests fail.

use crate::Chore;
use quorate_store::shard::{Query, Reply, ShardError, Status, Step, TransactionId};
use quorate_store::{ShardMap, StoreError, codec};
use std::fmt;
use std::sync::Arc;

/// How often [`call_repeating`] repeats a call.
const REPEATS: usize = 2;

/// A request to the group of a shard.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Call {
    /// The step goes through the log.
    Step(Step),
    /// A linearizable view answers the query.
    Query(Query),
    /// Waits for at most this many milliseconds until a transaction has no intent. The reply is `Done`, or `Changed`
    /// when the time is over.
    Await(TransactionId, u64),
    /// Answers [`Query::Changes`] from any view, when there are changes or after a time-out.
    Poll(Query),
    /// Asks the leader of the group to hand over to this member.
    Lead(u64),
}

/// Why a call has no reply.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Lost {
    /// The call had no effect, and will have none. The text has the reason.
    NotSent(String),
    /// The call may have had its effect, or may still have it.
    Unknown(String),
    /// The catalogue has deleted the group.
    Deleted,
}

codec!(enum Call { 0 Step(it), 1 Query(it), 2 Await(id, milliseconds), 3 Poll(it), 4 Lead(member) });
codec!(enum Lost { 0 NotSent(why), 1 Unknown(why), 2 Deleted });

impl fmt::Display for Lost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Lost::NotSent(why) | Lost::Unknown(why) => f.write_str(why),
            Lost::Deleted => f.write_str("a shard was deleted"),
        }
    }
}

/// Why a request failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Error {
    /// A shard has refused the request. It was not applied.
    Refused(StoreError),
    /// A sharded keyspace cannot do this. The text says what to do instead.
    Unsupported(&'static str),
    /// The request has timed out. It was not applied.
    Unavailable(String),
    /// The request may have been applied.
    Unknown(String),
}

/// What the requests of one process share about a keyspace.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Memory {
    /// The id of the last attempt of this process.
    last: TransactionId,
    map: Arc<ShardMap>,
}

impl Memory {
    /// The memory of a process that starts. No other process may ever have the same `origin`.
    pub fn new(origin: u64) -> Memory {
        Memory { last: TransactionId { number: 0, origin }, map: Arc::default() }
    }

    /// The newest map that a shard has shown.
    pub fn map(&self) -> &Arc<ShardMap> {
        &self.map
    }

    /// Takes a map if it is newer, and returns whether it was.
    pub fn learn(&mut self, map: &Arc<ShardMap>) -> bool {
        let is_newer = map.epoch > self.map.epoch;
        if is_newer {
            self.map = map.clone();
        }
        is_newer
    }

    pub(crate) fn next_id(&mut self) -> TransactionId {
        self.last.number += 1;
        self.last
    }

    pub(crate) fn skip_to(&mut self, number: u64) {
        self.last.number = self.last.number.max(number);
    }
}

/// The shards of one keyspace, as one request sees them.
pub trait Cluster {
    /// The group of each shard, by this member's catalogue. The catalogue may be old.
    fn groups(&self) -> Vec<u64>;
    /// Gives access to the memory of this process.
    fn memory<T>(&self, work: impl FnOnce(&mut Memory) -> T) -> T;
    /// Makes calls to groups at the same time, and returns their results in the same order. Each call ends after a
    /// bounded time.
    fn call(&self, calls: Vec<(u64, Call)>) -> impl Future<Output = Vec<Result<Reply, Lost>>>;
    /// Answers a query at once from this member's replica of a group, which may be behind. `None` without a replica.
    fn ask_own_replica(&self, _group: u64, _query: &Query) -> Option<Reply> {
        None
    }
    /// Begins [`Chore::run`] in the background.
    fn later(&self, chore: Chore);
    /// Waits for some milliseconds.
    fn pause(&self) -> impl Future<Output = ()>;
    /// True when the request must end.
    fn is_overdue(&self) -> bool;
}

/// Why an attempt has ended. It had no effect, unless its error says so.
#[derive(Debug)]
pub(crate) enum Setback {
    /// This group has refused the attempt, perhaps only for now.
    Refused(u64, StoreError),
    /// A call has no reply, or the catalogue lacks a shard.
    Lost(Lost),
    /// Somebody has aborted the attempt because it took too long.
    Aborted,
    /// A key has changed between two reads.
    Changed,
    /// No further attempt is made.
    Final(Error),
}

impl Setback {
    /// The setback for a result other than the one that the attempt needs.
    pub fn of(group: u64, result: Result<Reply, Lost>) -> Setback {
        match result {
            Ok(Reply::Refused(error)) => Setback::Refused(group, error),
            Ok(Reply::Changed) => Setback::Changed,
            Ok(_) => Setback::Aborted,
            Err(lost) => Setback::Lost(lost),
        }
    }

    pub fn no_such_shard() -> Setback {
        Setback::Lost(Lost::NotSent("the shards are being created".to_owned()))
    }

    /// The error of a request that ends with this attempt.
    pub fn into_error(self) -> Error {
        match self {
            Setback::Final(error) => error,
            Setback::Lost(lost) => Error::Unavailable(lost.to_string()),
            Setback::Refused(_, StoreError::Shard(ShardError::WrongShard(_))) => {
                Error::Unavailable("the keys are moving to other shards".to_owned())
            }
            Setback::Refused(
                _,
                StoreError::Shard(ShardError::Locked(_) | ShardError::TooLate(_)),
            )
            | Setback::Aborted
            | Setback::Changed => Error::Unavailable("other transactions hold the keys".to_owned()),
            Setback::Refused(_, error) => Error::Refused(error),
        }
    }
}

pub(crate) async fn call_one(
    cluster: &impl Cluster,
    group: u64,
    call: Call,
) -> Result<Reply, Lost> {
    cluster.call(vec![(group, call)]).await.pop().expect("each call has a result")
}

/// Makes calls at the same time, and repeats those whose replies are missing. A second copy of each call must be
/// harmless.
///
/// On a lossy or slow network, a round over many shards often lacks one reply. If that ended the attempt, a transaction
/// of all shards would rarely commit.
pub(crate) async fn call_repeating(
    cluster: &impl Cluster,
    calls: Vec<(u64, Call)>,
) -> Vec<Result<Reply, Lost>> {
    let mut results = cluster.call(calls.clone()).await;
    for _ in 0..REPEATS {
        let is_missing = |at: &usize| matches!(results[*at], Err(Lost::Unknown(_)));
        let missing: Vec<usize> = (0..calls.len()).filter(is_missing).collect();
        if missing.is_empty() || cluster.is_overdue() {
            break;
        }
        let repeated = cluster.call(missing.iter().map(|at| calls[*at].clone()).collect()).await;
        missing.into_iter().zip(repeated).for_each(|(at, result)| results[at] = result);
    }
    results
}

/// Makes calls with [`call_repeating`], and takes from each reply what `take` finds in it.
pub(crate) async fn call_all<T>(
    cluster: &impl Cluster,
    calls: Vec<(u64, Call)>,
    take: fn(Reply) -> Result<T, Reply>,
) -> Result<Vec<T>, Setback> {
    let groups: Vec<u64> = calls.iter().map(|(group, _)| *group).collect();
    let taken = |(group, result): (u64, Result<Reply, Lost>)| match result {
        Ok(reply) => take(reply).map_err(|other| Setback::of(group, Ok(other))),
        Err(lost) => Err(Setback::Lost(lost)),
    };
    groups.into_iter().zip(call_repeating(cluster, calls).await).map(taken).collect()
}

/// Makes the argument of [`call_all`] that takes one variant of a reply.
macro_rules! take {
    ($variant:pat => $value:expr) => {
        |reply| match reply {
            $variant => Ok($value),
            other => Err(other),
        }
    };
}
pub(crate) use take;

/// Makes the calls that send one query to each group.
pub(crate) fn ask_each(groups: &[u64], query: &Query) -> Vec<(u64, Call)> {
    groups.iter().map(|group| (*group, Call::Query(query.clone()))).collect()
}

/// The status of each of these groups.
pub async fn statuses(cluster: &impl Cluster, groups: &[u64]) -> Vec<Result<Status, Lost>> {
    let status = |result| match result? {
        Reply::Status(status) => Ok(status),
        other => Err(Lost::Unknown(format!("a shard answered {other:?}"))),
    };
    cluster.call(ask_each(groups, &Query::Status)).await.into_iter().map(status).collect()
}

/// Reads the map of shard 0. No shard has a newer one, because shard 0 is the home of all moves.
pub(crate) async fn newest_map(cluster: &impl Cluster) -> Result<Arc<ShardMap>, Setback> {
    let first = *cluster.groups().first().ok_or(Setback::Lost(Lost::Deleted))?;
    let Status { map, .. } = statuses(cluster, &[first]).await.remove(0).map_err(Setback::Lost)?;
    cluster.memory(|memory| memory.learn(&map));
    Ok(map)
}
