//! The steps that go through the log of a shard, and their replies.

use super::{Changes, MAX_SHARDS, Peek, ShardMap, ShardSet, Status};
use crate::{
    Answer, Compare, Fence, KeyRange, KeyValue, OperationId, OperationRecord, Range, RangeAnswer,
    StoreError, Txn, TxnOp,
};
use bytes::Bytes;
use std::fmt;
use std::sync::Arc;

/// Names one attempt of a transaction.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct TransactionId {
    /// Grows with every attempt of the coordinator.
    pub number: u64,
    /// A random number that the coordinator has drawn at its start.
    pub origin: u64,
}

/// The place of a step in the log of a shard: the index of its entry, and its number in that entry.
pub type Serial = (u64, u32);

/// A transaction that holds locks in a shard.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Holder {
    /// The transaction.
    pub id: TransactionId,
    /// The group that records its decision.
    pub home: u64,
    /// The time after which others may abort it, in milliseconds.
    pub patience_ms: u64,
    /// The step that took the locks. The shard sets it.
    pub serial: Serial,
}

/// What a transaction may do in one shard, in any of its branches.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Part {
    /// All shards of the transaction. A shard refuses a range whose keys may be in other shards too.
    pub shards: ShardSet,
    /// The compares.
    pub compares: Vec<Compare>,
    /// The transaction does nothing unless this many first compares hold. A shard refuses it without locks if one of
    /// them can never hold again.
    pub required: u32,
    /// The reads. They see the state before the transaction.
    pub reads: Vec<Range>,
    /// The puts and deletes, in their order. The decision chooses some of them.
    pub writes: Vec<TxnOp>,
}

/// Asks a shard to lock the keys of a part and to vote. A repeat votes again and keeps the locks.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Prepare {
    /// The transaction.
    pub holder: Holder,
    /// The receiver is the home of the transaction.
    pub is_home: bool,
    /// If others hold the keys, the transaction takes a place in the queue behind them.
    pub queues: bool,
    /// The part.
    pub part: Part,
    /// The fencing tokens of the client.
    pub fences: Vec<Fence>,
    /// For a move of keys: the epoch of the map that it changes, and the keys that it locks.
    pub moves: Option<(u64, KeyRange)>,
}

/// What a compare has found in one shard. The greatest finding of all shards counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Found {
    /// The shard has none of the keys.
    Nothing,
    /// The compare holds for all keys.
    Holds,
    /// The compare fails for some key.
    Fails,
}

/// The answer of a shard to a [`Part`].
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Vote {
    /// The step that took the locks.
    pub serial: Serial,
    /// The revision of the shard.
    pub revision: i64,
    /// One finding for each compare.
    pub compares: Vec<Found>,
    /// One answer for each read.
    pub reads: Vec<RangeAnswer>,
    /// For each write, the reason why the decision must not choose it, if there is one.
    pub refusals: Vec<Option<StoreError>>,
    /// What a move must know about the shard.
    pub departure: Option<Departure>,
}

/// What a shard tells a move, besides its keys.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Departure {
    /// The tags that must stay, because leases or guards need them in this shard.
    pub pinned: Vec<Bytes>,
    /// The last write of each client with operation ids.
    pub operations: Vec<OperationRecord>,
    /// The greatest sequence of a forgotten operation id.
    pub forgotten: u64,
}

/// What a move does in one shard if it commits.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Transfer {
    /// The number of the shard.
    pub index: u32,
    /// The new map.
    pub map: Arc<ShardMap>,
    /// The greatest revision of all shards. The shard continues above it, so that no key gets the same version twice.
    pub revision: i64,
    /// The keys that leave.
    pub leaving: Vec<Bytes>,
    /// The keys that arrive.
    pub arriving: Vec<KeyValue>,
    /// The operation ids that the former owners of the keys know.
    pub operations: Vec<OperationRecord>,
    /// The greatest sequence that they have forgotten.
    pub forgotten: u64,
}

/// What a commit means for one shard.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Share {
    /// The group of the shard.
    pub group: u64,
    /// The step whose vote has counted.
    pub serial: Serial,
    /// For each write of the part: whether it is applied.
    pub chosen: Vec<bool>,
}

/// One step in the log of a shard. An entry can have many steps, and each has its own [`Reply`].
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs)]
pub enum Step {
    /// Runs a transaction whose keys are all in this shard.
    Apply { txn: Txn, fences: Vec<Fence>, operation: Option<OperationId> },
    /// Locks and votes.
    Prepare(Box<Prepare>),
    /// Tells a prepared move what it will do.
    Stage { id: TransactionId, serial: Serial, transfer: Box<Transfer> },
    /// Commits in the home shard, unless the transaction was aborted. The first share is that of the home.
    Decide { id: TransactionId, shares: Vec<Share>, operation: Option<OperationRecord> },
    /// Asks the home shard for the decision. If there is none, the transaction is aborted.
    Inquire { id: TransactionId },
    /// Releases the locks, and applies the writes if there is a share.
    Finish { id: TransactionId, share: Option<Share> },
    /// Deletes a decision that nobody needs any more.
    Forget { id: TransactionId },
    /// Asks the owner of a key whether a transaction with this operation id was applied. The key is the first one of
    /// that transaction.
    Recall { key: Bytes, operation: OperationId },
}

/// The reply to a [`Step`] or to a [`Query`](super::Query).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Reply {
    /// The answer of a transaction in one shard, and its revision.
    Applied(Answer, i64),
    /// The shard has voted.
    Vote(Box<Vote>),
    /// The transaction has committed with these shares, and the home had this revision afterwards.
    Committed(Vec<Share>, i64),
    /// The transaction is aborted.
    Aborted,
    /// An earlier transaction had the same operation id. This one is aborted.
    Repeated(OperationRecord),
    /// The shard knows nothing about the transaction any more.
    Gone,
    /// The step has no further result, or the query has found no objection.
    Done,
    /// A key has changed since it was read.
    Changed,
    /// The reply to [`Query::Peek`](super::Query::Peek).
    Peek(Peek),
    /// The reply to [`Query::Changes`](super::Query::Changes).
    Changes(Changes),
    /// The reply to [`Query::Status`](super::Query::Status).
    Status(Status),
    /// No key was changed.
    Refused(StoreError),
}

/// The refusals of shards, and those of the catalogue that concern shards.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum ShardError {
    /// A transaction holds one of the keys. If several do, this is the last one.
    Locked(Holder),
    /// The shard does not own the keys by this map.
    WrongShard(Arc<ShardMap>),
    /// The home shard takes only transactions whose numbers are above this one.
    TooLate(u64),
    /// This key does not have the version that a transaction requires, and will never have it again.
    Outdated(Bytes),
    /// The reads exceed this many bytes in one shard.
    TooLarge(u64),
    /// A lease or a guard was used with keys that have no common tag.
    NeedsTag,
    /// The keyspace has reached a limit. The text names it.
    Limit(String),
    /// A keyspace cannot have this number of shards.
    Count(u32),
    /// The change needs a strong keyspace that was created with shards, and that has no read replicas.
    NotShardable,
    /// A downgrade would lead to a build that cannot read the sharded keyspace with this name.
    Used(String),
}

impl From<ShardError> for StoreError {
    fn from(error: ShardError) -> StoreError {
        StoreError::Shard(error)
    }
}

impl fmt::Display for ShardError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ShardError::Locked(_) | ShardError::TooLate(_) => f.write_str("a transaction over several shards holds the keys: try again"),
            ShardError::WrongShard(_) => f.write_str(
                "this shard does not own all keys of the request: name the whole keyspace, or begin the keys with a hash tag such as {jobs} and name the keyspace KEYSPACE{jobs}",
            ),
            ShardError::Outdated(key) => write!(f, "{key:?} has another version"),
            ShardError::TooLarge(limit) => {
                write!(f, "the request reads more than {limit} bytes in one shard: set a limit, or scan the keys in pages")
            }
            ShardError::NeedsTag => f.write_str(
                "in a sharded keyspace, a key with a lease must begin with a hash tag such as {jobs}, and a guard's prefix and lock with the same hash tag",
            ),
            ShardError::Limit(text) => f.write_str(text),
            ShardError::Count(count) => write!(f, "a keyspace has 1 to {MAX_SHARDS} shards, not {count}"),
            ShardError::NotShardable => f.write_str(
                "only a strong keyspace without read replicas has shards, and only if it was created with them: create one with --shards",
            ),
            ShardError::Used(name) => {
                write!(f, "keyspace {name:?} has shards, which the older version cannot read: delete it first")
            }
        }
    }
}
