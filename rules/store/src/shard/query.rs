//! What the view of a shard answers without the log. The host asks a view that is new enough for a linearizable read.

use super::apply::replied;
use super::state::{Barrier, barrier_key, decoded};
use super::transfer::pinned;
use super::{
    Decision, Intent, Lock, Part, Reply, Serial, Shard, ShardError, ShardMap, TransactionId, Vote,
    between,
};
use crate::engine::{EngineError, EngineRead};
use crate::history::Version;
use crate::layout::{Kind, Stamp};
use crate::reader::{ReadError, Reader, UpTo, bounds};
use crate::{
    CompareResult, CompareTarget, Event, KeyRange, KeyValue, StoreError, Txn, View, history,
    validate,
};
use bytes::Bytes;
use quorate_base::mutant;
use std::sync::Arc;

/// The most bytes that one request reads in one shard.
const MAX_READ_BYTES: u64 = 16 << 20;
/// A reply to [`Query::Changes`] ends after this many entries of the log of changes, or this many bytes.
const MAX_CHANGES: (usize, usize) = (4_096, 256 << 10);

/// A place in the log of changes of a shard: a revision, and the number of a change in it.
pub type LogPosition = (i64, u32);

/// A question to a shard.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs)]
pub enum Query {
    /// Runs a transaction without writes whose keys are all in this shard. If it reads one key, it can ignore the
    /// intents from `before` on.
    Read { txn: Txn, before: Option<Serial> },
    /// Votes on a part without writes, and takes no locks.
    Collect(Part),
    /// Checks that no key of a part has changed after a revision, and that none is about to.
    Validate { part: Part, revision: i64 },
    /// Finds where a page of a range ends. The page has at least one key, and at most `keys` keys and `bytes` bytes.
    Peek { range: KeyRange, keys: u64, bytes: u64, lists_pinned: bool },
    /// Lists the changes of a range from a position on, up to the end of an epoch of the map.
    Changes { range: KeyRange, epoch: u64, from: LogPosition },
    /// Describes the shard.
    Status,
}

/// The end of a page.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Peek {
    /// The first key after the page; `None` if the page has all keys.
    pub end: Option<Bytes>,
    /// The tags in the range that cannot move.
    pub pinned: Vec<Bytes>,
}

/// Changes of keys that clients have made.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Changes {
    /// The changes in their order.
    pub events: Vec<Event>,
    /// The position after them.
    pub next: LogPosition,
    /// Set if no further change belongs to the epoch: the number of shards in the next one.
    pub barrier: Option<u32>,
}

/// The description of a shard.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Status {
    /// Its map.
    pub map: Arc<ShardMap>,
    /// Its revision.
    pub revision: i64,
    /// The number of its keys.
    pub keys: u64,
    /// The bytes of keys and values, old versions included.
    pub bytes: u64,
    /// The number of keys that the running move has not passed yet.
    pub waiting: u64,
    /// The number of intents and decisions.
    pub open: u64,
    /// The leader of the group. The host sets it.
    pub leader: u64,
    /// The revisions of the last seconds, per second. The host sets it.
    pub load: u64,
}

impl<R: EngineRead> Reader<'_, R> {
    /// Refuses a part that requires an old version of a key. A key never gets a version twice, so no lock can change
    /// this result.
    ///
    /// Under contention most transactions are outdated. If they took locks, they would hold up those that can commit.
    pub(super) fn check_required(&self, shard: &Shard, part: &Part) -> Result<(), ReadError> {
        for compare in part.compares.iter().take(part.required as usize) {
            let is_past = matches!(compare.target, CompareTarget::Mod(at) if (1..=self.revision).contains(&at));
            if is_past
                && compare.result == CompareResult::Equal
                && compare.range.is_single()
                && shard.check_owner(&[Lock::shared(compare.range.clone())], part.shards).is_ok()
                && !self.holds(compare)?
            {
                return Err(ShardError::Outdated(compare.range.key.clone()).into());
            }
        }
        Ok(())
    }

    /// Evaluates the compares and the reads of a part.
    pub(super) fn vote(&self, part: &Part) -> Result<Vote, ReadError> {
        let compares = part.compares.iter().map(|compare| self.find(compare));
        let compares = compares.collect::<Result<_, _>>()?;
        let (mut reads, mut room) = (Vec::new(), MAX_READ_BYTES);
        for read in &part.reads {
            let UpTo::Whole(answer) = self.range_up_to(read, room)? else {
                return Err(ShardError::TooLarge(MAX_READ_BYTES).into());
            };
            let bytes = answer.kvs.iter().map(|pair| (pair.key.len() + pair.value.len()) as u64);
            room = room.checked_sub(bytes.sum()).ok_or(ShardError::TooLarge(MAX_READ_BYTES))?;
            reads.push(answer);
        }
        Ok(Vote { revision: self.revision, compares, reads, ..Vote::default() })
    }
}

impl<V: EngineRead> View<V> {
    /// The prepared transactions of this shard.
    pub fn intents(&self) -> impl Iterator<Item = &Intent> {
        self.shard().intents.iter().map(|intent| &**intent)
    }

    /// The decision about a transaction whose home is this shard.
    pub fn decision(&self, id: TransactionId) -> Option<&Decision> {
        self.shard().decisions.get(&id).map(|decision| &**decision)
    }

    /// Answers a question to this shard.
    ///
    /// # Errors
    /// When the engine fails.
    pub fn query(&self, query: &Query) -> Result<Reply, EngineError> {
        replied(match query {
            Query::Read { txn, before } => self.read_alone(txn, *before),
            Query::Collect(part) => self
                .check_part(part)
                .and_then(|_| self.reader().vote(part).map(|vote| Reply::Vote(Box::new(vote)))),
            Query::Validate { part, revision } => self.validate(part, *revision),
            Query::Peek { range, keys, bytes, lists_pinned } => {
                self.peek(range, (*keys, *bytes), *lists_pinned).map(Reply::Peek)
            }
            Query::Changes { range, epoch, from } => {
                self.changes(range, *epoch, *from).map(Reply::Changes)
            }
            Query::Status => self.status().map(Reply::Status),
        })
    }

    fn read_alone(&self, txn: &Txn, before: Option<Serial>) -> Result<Reply, ReadError> {
        if !validate::is_read_only(txn) {
            return Ok(Reply::Gone);
        }
        let (shard, locks) = (self.shard(), Lock::of_txn(txn));
        // The read takes effect before transactions that were prepared after it began. With several keys, it could see
        // one of them and miss an earlier one.
        let before = before.filter(|_| matches!(&locks[..], [one] if one.range.is_single()));
        if !mutant!(SHARD_966_READ_IGNORES_LOCKS) {
            shard.check_locks(&locks, before, false)?;
        }
        shard.check_owner(&locks, super::ShardSet::of(shard.index))?;
        if locks.iter().any(|lock| !lock.range.is_single()) {
            self.reader().vote(&Part { reads: ranges(txn), ..Part::default() })?;
        }
        Ok(Reply::Applied(self.read_txn(txn)?, self.revision()))
    }

    fn check_part(&self, part: &Part) -> Result<Vec<Lock>, ReadError> {
        self.reader().check_required(self.shard(), part)?;
        let locks = part.locks();
        self.shard().check_locks(&locks, None, false)?;
        self.shard().check_owner(&locks, part.shards)?;
        Ok(locks)
    }

    fn validate(&self, part: &Part, revision: i64) -> Result<Reply, ReadError> {
        let locks = self.check_part(part)?;
        if revision < self.compacted() {
            return Ok(Reply::Changed);
        }
        if revision >= self.revision() {
            return Ok(Reply::Done);
        }
        for change in self.reader().changes(revision + 1, self.revision()) {
            let key = change?.key;
            if locks.iter().any(|lock| lock.range.contains(&key)) {
                return Ok(Reply::Changed);
            }
        }
        Ok(Reply::Done)
    }

    fn peek(&self, range: &KeyRange, most: (u64, u64), pins: bool) -> Result<Peek, ReadError> {
        let (mut peek, mut bytes) = (Peek::default(), 0);
        let (from, to) = bounds(range);
        let versions = (!range.is_single() && !range.is_empty())
            .then(|| history::newest(self.engine(), from, to));
        for (count, version) in (0..).zip(versions.into_iter().flatten()) {
            let version = version?;
            bytes += (version.key.len() + version.record.len()) as u64;
            if count > 0 && (count >= most.0 || bytes > most.1) {
                peek.end = Some(version.key);
                break;
            }
        }
        if pins {
            peek.pinned = pinned(self.engine(), self.guards(), range)?;
        }
        Ok(peek)
    }

    fn changes(
        &self,
        range: &KeyRange,
        epoch: u64,
        from: LogPosition,
    ) -> Result<Changes, ReadError> {
        let mut changes = Changes { next: from, ..Changes::default() };
        if self.shard().map.epoch < epoch {
            return Ok(changes);
        }
        let barrier = |epoch| self.engine().get(&barrier_key(epoch))?.map(decoded).transpose();
        let (begin, end): (Option<Barrier>, _) = (barrier(epoch)?, barrier(epoch + 1)?);
        let expired = StoreError::Compacted { asked: from.0, compacted: self.compacted() };
        let from = from.max((begin.ok_or(expired.clone())?.last + 1, 0));
        let last = end.map_or(self.revision(), |end: Barrier| end.before);
        if from.0 <= last.min(self.compacted()) {
            return Err(expired.into());
        }
        (changes.next, changes.barrier) = (from.max((last + 1, 0)), end.map(|end| end.count));
        if from.0 > last {
            return Ok(changes);
        }
        let (reader, mut bytes) = (self.reader(), 0);
        let log = reader.changes_from(Stamp { revision: from.0, sub: from.1 }, last);
        for (count, change) in log.enumerate() {
            let change = change?;
            if count >= MAX_CHANGES.0 || bytes >= MAX_CHANGES.1 {
                (changes.next, changes.barrier) = ((change.at.revision, change.at.sub), None);
                break;
            }
            if range.contains(&change.key) {
                let (key, mod_revision) = (change.key, change.at.revision);
                let delete = change.kind == Kind::Delete;
                let put = if delete { None } else { reader.one(&key, mod_revision)? };
                let deleted = || KeyValue { key, mod_revision, ..KeyValue::default() };
                let kv = put.map_or_else(deleted, Version::into_key_value);
                bytes += kv.key.len() + kv.value.len();
                changes.events.push(Event { delete, kv, prev: None });
            }
        }
        Ok(changes)
    }

    fn status(&self) -> Result<Status, ReadError> {
        let shard = self.shard();
        let rest = shard.map.next.clone().map(|next| between(next, None));
        Ok(Status {
            map: shard.map.clone(),
            revision: self.revision(),
            keys: self.keys(),
            bytes: self.size().total,
            waiting: rest.map_or(Ok(0), |rest| self.reader().count(&rest, 0))? as u64,
            open: (shard.intents.len() + shard.decisions.len()) as u64,
            ..Status::default()
        })
    }
}

/// The ranges in all branches of a transaction.
fn ranges(txn: &Txn) -> Vec<crate::Range> {
    let of = |operation: &crate::TxnOp| match operation {
        crate::TxnOp::Range(range) => vec![range.clone()],
        crate::TxnOp::Txn(nested) => ranges(nested),
        crate::TxnOp::Put(_) | crate::TxnOp::Delete(_) => Vec::new(),
    };
    txn.success.iter().chain(&txn.failure).flat_map(of).collect()
}
