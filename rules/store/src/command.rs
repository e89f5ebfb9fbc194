//! Commands, read requests and answers: etcd's semantics in plain types without an encoding.

use crate::{
    AuthChange, AuthError, Caller, Downgrade, EventualError, Fenced, Guard, GuardChange, Keyspace,
    KeyspaceChange,
};
use bytes::Bytes;

/// Identifies an operation in all its copies in the log, so that a retry is applied once.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct OpId {
    /// The process that numbered the operation: a random number for each start, never reused.
    pub origin: u64,
    /// Counts up from 1 per origin; 0 means that the operation is not deduplicated.
    pub seq: u64,
    /// Every operation of the origin below this number has been answered. The store forgets those
    /// operations and refuses later copies of them.
    pub floor: u64,
}

/// One entry of the replicated log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Command {
    /// The operation.
    pub id: OpId,
    /// The client or member on whose behalf the command runs.
    pub caller: Caller,
    /// What to do.
    pub action: Action,
}

impl Command {
    /// A command without a user.
    pub fn new(id: OpId, action: Action) -> Command {
        Command { id, caller: Caller::default(), action }
    }
}

/// The effect of a command, after its request was validated ([`crate::validate`]).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Action {
    /// Sets one key.
    Put(Put),
    /// Removes a range of keys.
    Delete(Delete),
    /// Compares, then runs one of two lists of operations, all in one revision.
    Txn(Txn),
    /// One of the three writes above, with a client's operation id.
    Once(Box<crate::Once>),
    /// Deletes the versions that a newer version at or below `revision` replaced.
    #[allow(missing_docs)]
    Compact { revision: i64 },
    /// Creates a lease. The member that took the request chose `id`, which is positive.
    #[allow(missing_docs)]
    LeaseGrant { id: i64, ttl: i64 },
    /// Ends a lease and deletes its keys. If `term` is set, the command only has an effect when the
    /// log entry has the same term, so a deposed leader cannot expire leases (docs/internals/traps.md B7).
    #[allow(missing_docs)]
    LeaseRevoke { id: i64, term: Option<u64> },
    /// Stores the remaining seconds of leases, if the log entry has the term `term`.
    #[allow(missing_docs)]
    LeaseCheckpoint { term: u64, remaining: Vec<(i64, i64)> },
    /// Raises or clears an alarm of a member.
    #[allow(missing_docs)]
    Alarm { raise: bool, member: u64, kind: AlarmKind },
    /// Changes the members of the cluster.
    Member(MemberAction),
    /// Changes which key prefixes are guarded by locks.
    Guard(GuardChange),
    /// Changes users and roles.
    Auth(AuthChange),
    /// Changes the catalogue of keyspaces.
    Keyspace(KeyspaceChange),
    /// Changes the layout or the worker numbers of unique ids.
    Ids(crate::IdsChange),
    /// Proposes the history id of a restored cluster. Only the first proposal after a restore has an effect.
    HistoryId(u64),
    /// Steps of transactions in one shard of a sharded keyspace.
    Shard(Vec<crate::shard::Step>),
    /// Begins a downgrade to an older build; `None` ends the current one.
    Downgrade(Option<Downgrade>),
    /// Reports the progress of a member's audit log. It does not change the state.
    #[allow(missing_docs)]
    AuditCheckpoint { member: u64, records: u64, hash: Bytes },
}

/// A change of the member table, with the values that every member validates it against.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct MemberAction {
    /// The change.
    pub change: MemberChange,
    /// The initial members of the cluster, used when the table is empty.
    pub initial: Vec<Member>,
    /// The maximal number of learners.
    pub max_learners: u64,
}

/// One change of the member table.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs)]
pub enum MemberChange {
    /// Adds a member. The member that took the request chose the id.
    Add(Member),
    /// Removes a member; its id is never used again.
    Remove { id: u64 },
    /// Changes the peer addresses of a member.
    Update { id: u64, peer_urls: Vec<String> },
    /// Turns a learner into a voter.
    Promote { id: u64 },
    /// A started member reports its name and its client addresses.
    Publish { id: u64, name: String, client_urls: Vec<String> },
}

/// A member of the cluster.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Member {
    /// Never used again after its removal.
    pub id: u64,
    /// Empty until the member has started.
    pub name: String,
    /// The addresses for other members.
    pub peer_urls: Vec<String>,
    /// The addresses for clients; empty until the member has started.
    pub client_urls: Vec<String>,
    /// A learner receives the log but does not vote.
    pub learner: bool,
}

/// A set of keys as etcd encodes it: an empty `end` means the single key; an `end` of `\0` means
/// all keys from `key` on; otherwise `key <= k < end`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct KeyRange {
    /// First key.
    pub key: Bytes,
    /// Exclusive end, with etcd's two special values.
    pub end: Bytes,
}

/// Sets a key. See contract items 14 to 17.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Put {
    /// Not empty.
    pub key: Bytes,
    /// The new value, unless `ignore_value`.
    pub value: Bytes,
    /// The lease that the key is attached to; 0 is none.
    pub lease: i64,
    /// Return the pair as it was before this operation.
    pub prev_kv: bool,
    /// Keep the current value.
    pub ignore_value: bool,
    /// Keep the current lease.
    pub ignore_lease: bool,
}

/// Removes keys. See contract items 18 to 20.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Delete {
    /// The keys to remove.
    pub range: KeyRange,
    /// Return the removed pairs.
    pub prev_kv: bool,
}

/// Reads keys. See contract items 1 to 11.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Range {
    /// The keys to read.
    pub range: KeyRange,
    /// The maximal number of pairs; 0 or less is unlimited.
    pub limit: i64,
    /// The revision to read at; 0 or less is the newest.
    pub revision: i64,
    /// The direction of the sort.
    pub order: SortOrder,
    /// The field to sort by.
    pub target: SortTarget,
    /// Return empty values.
    pub keys_only: bool,
    /// Return only the count.
    pub count_only: bool,
    /// Lower bound of the revision that last wrote the key; 0 is no bound.
    pub min_mod_revision: i64,
    /// The upper bound of the same; 0 is no bound.
    pub max_mod_revision: i64,
    /// Lower bound of the revision that created the key; 0 is no bound.
    pub min_create_revision: i64,
    /// The upper bound of the same; 0 is no bound.
    pub max_create_revision: i64,
}

/// The order of a range's answer.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum SortOrder {
    /// Not sorted: by key, ascending.
    #[default]
    None,
    /// Smallest first.
    Ascend,
    /// Greatest first.
    Descend,
}

/// The field that a range is sorted by.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
#[allow(missing_docs)]
pub enum SortTarget {
    #[default]
    Key,
    Version,
    Create,
    Mod,
    Value,
}

/// A transaction: conditions and two lists of operations. See contract items 21 to 30.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Txn {
    /// The transaction succeeds if all of these hold.
    pub compares: Vec<Compare>,
    /// Runs if it succeeds.
    pub success: Vec<TxnOp>,
    /// Runs if it does not.
    pub failure: Vec<TxnOp>,
}

/// One operation inside a transaction.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs)]
pub enum TxnOp {
    Range(Range),
    Put(Put),
    Delete(Delete),
    Txn(Txn),
}

/// One condition: `target of each key in range` `result` `operand`.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Compare {
    /// The keys; the condition must hold for every existing key of a range.
    pub range: KeyRange,
    /// The relation between the field and the operand.
    pub result: CompareResult,
    /// The field and the operand.
    pub target: CompareTarget,
}

/// A relation.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs)]
pub enum CompareResult {
    Equal,
    Greater,
    Less,
    NotEqual,
}

/// A field of a key with the operand.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs)]
pub enum CompareTarget {
    Version(i64),
    Create(i64),
    Mod(i64),
    Value(Bytes),
    Lease(i64),
}

/// A key with its value and metadata.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct KeyValue {
    /// The key.
    pub key: Bytes,
    /// The value.
    pub value: Bytes,
    /// The revision that created the key (for the last time, if it was deleted before).
    pub create_revision: i64,
    /// The revision that last wrote the key.
    pub mod_revision: i64,
    /// The number of writes since the creation, which counts as 1.
    pub version: i64,
    /// The lease that the key is attached to, 0 if none.
    pub lease: i64,
}

/// The answer to a range.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RangeAnswer {
    /// The pairs, in the requested order.
    pub kvs: Vec<KeyValue>,
    /// True when the limit left pairs out.
    pub more: bool,
    /// The number of keys in the range at that revision, without regard to limit and filters.
    pub count: i64,
}

/// The answer to a command or a read.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs)]
pub enum Answer {
    Range(RangeAnswer),
    Put {
        prev: Option<KeyValue>,
    },
    Delete {
        deleted: i64,
        prev: Vec<KeyValue>,
    },
    Txn {
        succeeded: bool,
        answers: Vec<Answer>,
    },
    Compact,
    LeaseGrant {
        id: i64,
        ttl: i64,
    },
    LeaseRevoke,
    LeaseCheckpoint,
    Alarm {
        alarms: Vec<Alarm>,
    },
    /// All members after a change.
    Members(Vec<Member>),
    Guard,
    Auth,
    /// The issued token (only when members store tokens) and the auth revision.
    Authenticate {
        token: Option<Bytes>,
        revision: u64,
    },
    AuditCheckpoint,
    Downgrade,
    HistoryId,
    /// The reply to each step.
    Shard(Vec<crate::shard::Reply>),
    /// The changed keyspace, or the deleted one.
    Keyspace(Box<Keyspace>),
    /// The lease of a worker number; `None` after a change of the layout.
    Ids(Option<Box<quorate_ids::Grant>>),
}

/// A change of the valid tokens, in the order of the log, for members that store tokens.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs)]
pub enum TokenChange {
    Issued {
        user: Bytes,
        token: Bytes,
    },
    /// The tokens of this user are no longer valid.
    UserForgotten {
        user: Bytes,
    },
    AllForgotten,
}

/// A raised alarm.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Alarm {
    /// The member that the alarm is about.
    pub member: u64,
    /// The reason.
    pub kind: AlarmKind,
}

/// The reason of an alarm.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum AlarmKind {
    /// The member is out of space: puts are refused.
    NoSpace,
    /// The member's state differs from the others': writes are refused.
    Corrupt,
}

/// One change of one key, as watchers see it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Event {
    /// True for a delete; then only `key` and `mod_revision` of `kv` are set.
    pub delete: bool,
    /// The pair after the change.
    pub kv: KeyValue,
    /// The pair before it, if there was one.
    pub prev: Option<KeyValue>,
}

/// Why the state refused a request. Every member refuses it alike, and nothing was changed.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum StoreError {
    /// `ignore_value` or `ignore_lease` was set for a key that does not exist.
    KeyNotFound,
    /// The lease does not exist.
    LeaseNotFound,
    /// A lease with this id exists.
    LeaseExists,
    /// The revision was compacted away; the second number is the compacted revision.
    #[allow(missing_docs)]
    Compacted { asked: i64, compacted: i64 },
    /// The revision does not exist yet; the second number is the current revision.
    #[allow(missing_docs)]
    FutureRevision { asked: i64, current: i64 },
    /// The NOSPACE alarm is on.
    NoSpace,
    /// The CORRUPT alarm is on.
    Corrupt,
    /// A member with this id exists or has existed.
    #[allow(missing_docs)]
    MemberExists { id: u64 },
    /// There is no such member.
    #[allow(missing_docs)]
    MemberNotFound { id: u64 },
    /// Another member has one of these peer addresses.
    PeerUrlExists,
    /// The member is already a voter.
    #[allow(missing_docs)]
    NotALearner { id: u64 },
    /// The cluster has the maximal number of learners.
    #[allow(missing_docs)]
    TooManyLearners { limit: u64 },
    /// The member is the last voter: without it the cluster could not commit anything.
    #[allow(missing_docs)]
    LastMember { id: u64 },
    /// The caller has no permission, or the change does not fit the existing users and roles.
    Auth(AuthError),
    /// There is no such keyspace.
    #[allow(missing_docs)]
    KeyspaceNotFound { id: u64 },
    /// A keyspace has this name.
    #[allow(missing_docs)]
    KeyspaceExists { name: String },
    /// The name is empty, too long, or has other characters than letters, digits, `-`, `_` and `.`.
    #[allow(missing_docs)]
    KeyspaceName { name: String },
    /// The cluster has the maximal number of keyspaces.
    #[allow(missing_docs)]
    TooManyKeyspaces { limit: usize },
    /// The member still removes the copy that it had of the keyspace.
    #[allow(missing_docs)]
    StillRemoves { id: u64 },
    /// No member was named that shall keep the keyspace.
    NoReplicas,
    /// The change does not fit the kind of the keyspace, or a downgrade would lead to a build that knows no eventual keyspaces.
    Eventual(EventualError),
    /// The name of the zone is too long, or has other characters than letters, digits, `-`, `_`, `.`, `:` and `/`.
    #[allow(missing_docs)]
    Zone { zone: String },
    /// The weight exceeds the limit.
    #[allow(missing_docs)]
    Weight { weight: u32 },
    /// A downgrade would lead to a build that cannot read keyspaces.
    KeyspacesUsed,
    /// A downgrade would lead to a build that cannot read permissions in other keyspaces than the default one.
    KeyspaceRightsUsed,
    /// A downgrade would lead to a build that cannot read keyspaces that were moved.
    KeyspacesMoved,
    /// A downgrade would lead to a build that cannot read zones and weights. The member with this id has them.
    #[allow(missing_docs)]
    PlacesUsed { id: u64 },
    /// The table of worker numbers refused a change.
    Ids(quorate_ids::IdError),
    /// The layout of ids cannot change, because ids were issued.
    IdsIssued,
    /// A downgrade would lead to a build that cannot read the table of worker numbers.
    IdsUsed,
    /// A downgrade would lead to a build that cannot read read replicas. The keyspace with this name has some.
    #[allow(missing_docs)]
    ReadReplicasUsed { name: String },
    /// The operation id is too old, or its client has written again. An earlier attempt may have been applied.
    OperationForgotten,
    /// Another request had this operation id.
    OperationReused,
    /// A shard refused the request, or the catalogue a change of shards.
    Shard(crate::shard::ShardError),
    /// A downgrade is under way.
    DowngradeInProcess,
    /// No downgrade is under way.
    NoDowngrade,
    /// The keys are guarded, and the command does not carry the token of the lock.
    Fenced(Box<Fenced>),
    /// The prefix is guarded by another lock.
    GuardExists(Box<Guard>),
    /// The prefix is not guarded.
    #[allow(missing_docs)]
    GuardNotFound { prefix: Bytes },
    /// The cluster has the maximal number of guards.
    #[allow(missing_docs)]
    TooManyGuards { limit: usize },
}
