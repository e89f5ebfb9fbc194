//! Keeps a fingerprint of the state at every applied index, so that members can be compared by
//! exchanging a few numbers.
//!
//! # Definition
//!
//! Every record of the *current* state (the newest version of each key, leases, alarms, users and
//! roles, members, keyspaces, guards, the consensus configuration, a downgrade, operation ids) has a checksum, and the total
//! is their sum. A write subtracts the checksum of the old record and adds that of the new one. So
//! the total depends only on the state: batches, snapshots, the progress of a compaction and the
//! time at which a member began to keep the total make no difference. The fingerprint of an index
//! combines the total with the revision and the compacted revision.
//!
//! # What it detects
//!
//! If one member applies a command differently (docs/internals/traps.md B14), the next comparison shows it.
//! If a record on the disk changes below the engine's checksums, the total only differs after the
//! record is overwritten. But a member can detect this damage alone, by computing the total again
//! from the stored records ([`View::is_sound`]). Old versions are not included: [`View::hash_kv`]
//! covers them, by reading everything.
//!
//! # Storage
//!
//! The total has a record of its own, with its applied index. It is not in the meta record, which a
//! build without fingerprints would copy without updating the total. The total is computed again if
//! the record is missing or has another index than the state. Snapshots do not have the record,
//! because older builds refuse unknown keys: the receiver computes it.
//!
//! The record also has the version of the [weights](crate::weight) and confirms that the sums of
//! the [count buckets](crate::counter) are valid for the same index. A build without weights writes
//! a shorter record; then the sums are rebuilt in the same walk.
//!
//! A change of the encoding of any included record must raise [`FINGERPRINT`]: members only compare
//! fingerprints of the same version.

use crate::applier::Applier;
use crate::counter::{Counter, Rebuilder};
use crate::engine::{Engine, EngineError, EngineRead};
use crate::hash::Checksum;
use crate::layout::{
    ALARM, AUTH, CONFIG, CURRENT, DOWNGRADE, GUARD, IDS, KEYSPACE, LEASE, MEMBER, META, Meta,
    SHARD, read_u32, read_u64,
};
use crate::view::View;
use crate::weight::WEIGHTS;
use bytes::BufMut;
use std::collections::{BTreeMap, VecDeque};

/// The version of the total. Version 1 lacks the users and roles of states that were imported from
/// etcd, so such totals are computed again.
pub const FINGERPRINT: u32 = 2;

/// The engine key of the total: it follows the meta record, in the same space.
pub(crate) const KEY: [u8; 2] = [META, 1];

/// The spaces whose records are part of the total.
const COUNTED: [u8; 11] =
    [CURRENT, LEASE, ALARM, AUTH, MEMBER, CONFIG, KEYSPACE, GUARD, DOWNGRADE, IDS, SHARD];

/// The number of newest fingerprints that a member keeps, the distance between the older ones that
/// it also keeps, and the number of those.
const KEPT: usize = 1_024;

/// The fingerprint of the state after an entry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Fingerprint {
    /// The applied index.
    pub index: u64,
    /// The same on all members with the same state, and very likely different for any other state.
    pub value: u64,
}

/// The checksum of one record.
fn sum_of(key: &[u8], value: &[u8]) -> u64 {
    let mut sum = Checksum::new(4);
    sum.bytes(key);
    sum.bytes(value);
    sum.finish()
}

/// Computes the total from all records in an engine, which takes seconds for a large state. Calls
/// `see` with the newest version of each key, in order.
fn count<R: EngineRead>(
    engine: &R,
    see: &mut impl FnMut(&[u8], &[u8]) -> Result<(), EngineError>,
) -> Result<u64, EngineError> {
    let mut total = 0u64;
    for space in COUNTED {
        for pair in engine.range(&[space], Some(&[space + 1])) {
            let (key, value) = pair?;
            total = total.wrapping_add(sum_of(&key, &value));
            if space == CURRENT {
                see(&key[1..], &value)?;
            }
        }
    }
    Ok(total)
}

/// Loads the total and the count buckets of a state, or computes them if they are not valid.
pub(crate) fn open<R: EngineRead>(engine: &R, meta: &Meta) -> Result<(u64, Counter), EngineError> {
    if let Some(record) = engine.get(&KEY)?
        && record.len() == 24
        && read_u32(&record, 0) == FINGERPRINT
        && read_u64(&record, 4) == meta.applied_index
        && read_u32(&record, 20) == WEIGHTS
    {
        return Ok((read_u64(&record, 12), Counter::open(engine)?));
    }
    let mut rebuilder = Rebuilder::new(engine)?;
    let total = count(engine, &mut |key, record| rebuilder.see(key, record))?;
    Ok((total, rebuilder.finish()))
}

/// The fingerprint of a state with this meta record.
pub(crate) fn of(meta: &Meta) -> Fingerprint {
    let mut sum = Checksum::new(5);
    sum.number(meta.total);
    sum.number(meta.revision as u64);
    sum.number(meta.compacted as u64);
    Fingerprint { index: meta.applied_index, value: sum.finish() }
}

impl<E: Engine> Applier<E> {
    /// Updates the total for a changed record: `old` is its previous value, `new` its current one.
    pub(crate) fn update_total(&mut self, key: &[u8], old: Option<&[u8]>, new: Option<&[u8]>) {
        let sum = |value: Option<&[u8]>| value.map_or(0, |value| sum_of(key, value));
        let total = self.meta.total;
        self.meta.total = total.wrapping_sub(sum(old)).wrapping_add(sum(new));
    }

    /// Updates the total for a key whose record was `old`. The engine key is in the buffer
    /// `self.key`. The new record is in the buffer `self.value` if `is_there`; otherwise the key
    /// was deleted.
    pub(crate) fn update_total_current(&mut self, old: Option<&[u8]>, is_there: bool) {
        let (key, value) = (std::mem::take(&mut self.key), std::mem::take(&mut self.value));
        self.update_total(&key, old, Some(&value[..]).filter(|_| is_there));
        (self.key, self.value) = (key, value);
    }

    /// Writes or deletes a record that is part of the total, and reads its old value first. For
    /// records that rarely change.
    pub(crate) fn set(&mut self, key: &[u8], value: Option<&[u8]>) -> Result<(), EngineError> {
        let old = self.engine.get(key)?;
        self.update_total(key, old.as_deref(), value);
        match value {
            Some(value) => self.engine.put(key, value),
            None => self.engine.delete(key),
        }
        Ok(())
    }

    /// Adds the fingerprint of the last entry, unless it was already added.
    pub(crate) fn take_fingerprint(&mut self) {
        if self.fingerprinted < self.meta.applied_index {
            self.fingerprinted = self.meta.applied_index;
            self.fingerprints.push(of(&self.meta));
        }
    }

    /// Writes the total to the batch that it belongs to.
    pub(crate) fn store_total(&mut self) {
        self.value.clear();
        self.value.put_u32(FINGERPRINT);
        self.value.put_u64(self.meta.applied_index);
        self.value.put_u64(self.meta.total);
        self.value.put_u32(WEIGHTS);
        self.engine.put(&KEY, &self.value);
    }
}

impl<V: EngineRead> View<V> {
    /// The fingerprint of this state.
    pub fn fingerprint(&self) -> Fingerprint {
        of(self.meta())
    }

    /// Computes the total again and compares it with the stored one. False proves that the state of
    /// this member was damaged. The call takes seconds if the current state is large.
    ///
    /// # Errors
    /// When the engine fails.
    pub fn is_sound(&self) -> Result<bool, EngineError> {
        Ok(count(self.engine(), &mut |_, _| Ok(()))? == self.meta().total)
    }
}

/// A member's recent fingerprints: all of the newest indices, and some older ones at regular
/// distances, so that members with different progress have indices in common.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Fingerprints {
    newest: VecDeque<Fingerprint>,
    older: VecDeque<Fingerprint>,
}

impl Fingerprints {
    /// Adds fingerprints, ascending.
    pub fn note(&mut self, more: impl IntoIterator<Item = Fingerprint>) {
        let push = |kept: &mut VecDeque<Fingerprint>, fingerprint| {
            if kept.len() == KEPT {
                kept.pop_front();
            }
            kept.push_back(fingerprint);
        };
        for fingerprint in more {
            push(&mut self.newest, fingerprint);
            if fingerprint.index.is_multiple_of(KEPT as u64) {
                push(&mut self.older, fingerprint);
            }
        }
    }

    /// Removes all fingerprints, because the state was replaced.
    pub fn clear(&mut self) {
        *self = Fingerprints::default();
    }

    /// All fingerprints, by index.
    pub fn all(&self) -> BTreeMap<u64, u64> {
        let both = self.older.iter().chain(&self.newest);
        both.map(|fingerprint| (fingerprint.index, fingerprint.value)).collect()
    }
}
