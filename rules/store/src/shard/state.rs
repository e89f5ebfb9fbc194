//! The records of a shard, and the check of locks and ownership that every request passes.
//!
//! | key after `SHARD` | value |
//! |---|---|
//! | 0 | the number of the shard and the map |
//! | 1 | the greatest number of a transaction that an inquiry has aborted |
//! | 2, transaction | [`Intent`] |
//! | 3, transaction | [`Decision`] |
//! | 4, epoch | [`Barrier`] |

use super::{
    Codec, Holder, Part, Serial, ShardError, ShardMap, ShardSet, Share, TransactionId, Transfer,
};
use crate::engine::{EngineError, EngineRead};
use crate::layout::SHARD;
use crate::touch::{self, Right, Touch};
use crate::{KeyRange, Txn, TxnOp};
use bytes::Bytes;
use quorate_base::mutant;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;

pub(super) const MAP: [u8; 2] = [SHARD, 0];
pub(super) const FLOOR: [u8; 2] = [SHARD, 1];
pub(super) const INTENT: u8 = 2;
pub(super) const DECISION: u8 = 3;
pub(super) const BARRIER: u8 = 4;

pub(super) fn key_of(table: u8, id: TransactionId) -> Vec<u8> {
    [&[SHARD, table][..], &id.encode()].concat()
}

pub(super) fn barrier_key(epoch: u64) -> Vec<u8> {
    [&[SHARD, BARRIER][..], &epoch.to_be_bytes()].concat()
}

pub(super) fn decoded<T: Codec>(record: Bytes) -> Result<T, EngineError> {
    T::decode(record).ok_or_else(|| EngineError("a record of a shard cannot be read".into()))
}

/// A lock on keys, whether they exist or not.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Lock {
    /// The keys.
    pub range: KeyRange,
    /// The holder may write the keys. Other locks are shared among readers.
    pub is_exclusive: bool,
}

impl Lock {
    /// The locks for all branches of a transaction.
    pub fn of_txn(txn: &Txn) -> Vec<Lock> {
        let mut locks = Vec::new();
        let Ok(()) = touch::visit_txn(txn, &mut |touch| Lock::collect(touch, &mut locks));
        locks
    }

    pub(super) fn collect(touch: Touch<'_>, locks: &mut Vec<Lock>) -> Result<(), Infallible> {
        if let Touch::Keys { span, right, .. } = touch {
            let (key, end) = (Bytes::copy_from_slice(span.key), Bytes::copy_from_slice(span.end));
            locks.push(Lock { range: KeyRange { key, end }, is_exclusive: right == Right::Write });
        }
        Ok(())
    }

    /// A lock for a reader.
    pub fn shared(range: KeyRange) -> Lock {
        Lock { range, is_exclusive: false }
    }

    /// A lock for a writer.
    pub fn exclusive(range: KeyRange) -> Lock {
        Lock { range, is_exclusive: true }
    }

    fn excludes(&self, other: &Lock) -> bool {
        (self.is_exclusive || other.is_exclusive) && self.range.overlaps(&other.range)
    }
}

/// The keys that a put or a delete writes.
pub(super) fn written(write: &TxnOp) -> Option<KeyRange> {
    match write {
        TxnOp::Put(put) => Some(KeyRange::single(put.key.clone())),
        TxnOp::Delete(delete) => Some(delete.range.clone()),
        TxnOp::Range(_) | TxnOp::Txn(_) => None,
    }
}

impl Part {
    /// The locks that the part needs.
    pub fn locks(&self) -> Vec<Lock> {
        let compared = self.compares.iter().map(|compare| &compare.range);
        let read = compared.chain(self.reads.iter().map(|read| &read.range));
        let written = self.writes.iter().filter_map(written).map(Lock::exclusive);
        read.cloned().map(Lock::shared).chain(written).collect()
    }
}

/// A prepared transaction in one shard.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Intent {
    /// The transaction.
    pub holder: Holder,
    /// Its locks. It owns them when no earlier intent excludes them.
    pub locks: Vec<Lock>,
    /// The writes among which the decision chooses.
    pub writes: Vec<TxnOp>,
    /// Set for a move of keys. A move without a map is not staged yet.
    pub transfer: Option<Transfer>,
}

impl Intent {
    /// The share of a decision that belongs to this intent in this group; `None` if the intent is to be dropped.
    pub fn share<'a>(&self, group: u64, shares: &'a [Share]) -> Option<&'a Share> {
        shares.iter().find(|share| share.group == group && share.serial == self.holder.serial)
    }

    /// The puts and deletes that a share applies, in their order. For a move they are the keys that leave and arrive.
    pub fn changes(&self, share: &Share) -> Vec<TxnOp> {
        let chosen = self.writes.iter().zip(&share.chosen).filter(|(_, is_chosen)| **is_chosen);
        let moved = self.transfer.iter().flat_map(Transfer::changes);
        chosen.map(|(write, _)| write.clone()).chain(moved).collect()
    }
}

/// The decision about a transaction, in its home shard.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Decision {
    /// The transaction has committed. The first share is that of the home, which had this revision afterwards.
    Committed(Vec<Share>, i64),
    /// An inquiry has aborted the transaction, which this step had prepared in the home.
    Aborted(Serial),
}

/// The revisions that a change of the map has used in this shard. A watcher waits here for the other shards.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Barrier {
    /// The last revision before the change.
    pub before: i64,
    /// The last revision of the change.
    pub last: i64,
    /// The number of shards after the change.
    pub count: u32,
}

/// The records of a shard. They are empty in a group that is no shard.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Shard {
    /// The number of this shard.
    pub index: u32,
    /// The map after the last move in which this shard took part.
    pub map: Arc<ShardMap>,
    /// The prepared transactions, in the order of the log.
    pub intents: Vec<Arc<Intent>>,
    /// The decisions that a coordinator or another shard may still ask for.
    pub decisions: BTreeMap<TransactionId, Arc<Decision>>,
    /// The greatest number of a transaction that an inquiry has aborted. No transaction up to it gets a home here.
    pub(super) floor: u64,
}

impl Shard {
    pub(crate) fn load<R: EngineRead>(engine: &R) -> Result<Shard, EngineError> {
        let mut shard = Shard::default();
        for pair in engine.range(&[SHARD], Some(&[SHARD, BARRIER])) {
            let (key, record) = pair?;
            match key[1..] {
                [0] => (shard.index, shard.map) = decoded(record)?,
                [1] => shard.floor = decoded(record)?,
                [INTENT, ..] if mutant!(SHARD_969_INTENTS_LOST_AT_RESTART) => {}
                [INTENT, ..] => shard.intents.push(decoded(record)?),
                _ => _ = shard.decisions.insert(decoded(key.slice(2..))?, decoded(record)?),
            }
        }
        shard.intents.sort_by_key(|intent| intent.holder.serial);
        Ok(shard)
    }

    /// True for the state of a shard that has a map.
    pub fn has_map(&self) -> bool {
        self.map.epoch > 0
    }

    /// True if the map can give this shard keys.
    pub fn is_used(&self) -> bool {
        self.index < self.map.count()
    }

    /// The intent of a transaction.
    pub fn intent(&self, id: TransactionId) -> Option<&Arc<Intent>> {
        self.intents.iter().find(|intent| intent.holder.id == id)
    }

    /// Refuses locks that one of the intents before `serial` excludes. Moves exclude each other.
    pub(super) fn check_locks(
        &self,
        locks: &[Lock],
        serial: Option<Serial>,
        moves: bool,
    ) -> Result<(), ShardError> {
        let blocks = |intent: &&Arc<Intent>| {
            let excludes = |held: &Lock| locks.iter().any(|lock| held.excludes(lock));
            serial.is_none_or(|serial| intent.holder.serial < serial)
                && (moves && intent.transfer.is_some() || intent.locks.iter().any(excludes))
        };
        self.intents
            .iter()
            .rfind(blocks)
            .map_or(Ok(()), |last| Err(ShardError::Locked(last.holder)))
    }

    /// Refuses keys that may be in other shards than `shards`, and a single key that is not in this shard.
    pub(super) fn check_owner(&self, locks: &[Lock], shards: ShardSet) -> Result<(), ShardError> {
        let is_covered = |Lock { range, .. }: &Lock| {
            let allowed = if range.is_single() { ShardSet::of(self.index) } else { shards };
            allowed.covers(self.map.owners(range))
        };
        if self.is_used() && locks.iter().all(is_covered) || mutant!(SHARD_972_OWNER_NOT_CHECKED) {
            return Ok(());
        }
        Err(ShardError::WrongShard(self.map.clone()))
    }

    /// Checks that a request to this shard alone can access keys now.
    ///
    /// # Errors
    /// [`ShardError::Locked`] comes first, because the holder may be a move that changes the owner.
    pub fn admit(&self, locks: &[Lock]) -> Result<(), ShardError> {
        self.check_locks(locks, None, false)?;
        self.check_owner(locks, ShardSet::of(self.index))
    }

    /// Checks a read that a client has sent to this shard. A range without a common tag shows the keys of this shard.
    ///
    /// # Errors
    /// As [`Shard::admit`].
    pub fn admit_read(&self, range: &KeyRange) -> Result<(), ShardError> {
        let locks = [Lock::shared(range.clone())];
        match range.is_single() || range.tag().is_some() {
            true => self.admit(&locks),
            false => self.check_locks(&locks, None, false),
        }
    }
}
