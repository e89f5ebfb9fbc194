//! An immutable snapshot of the replicated state, for readers.
//!
//! A view is a reference-counted engine snapshot with its metadata. Any thread may read it while
//! the applier continues. All answers of one view have the same revision.

use crate::count::CountIndex;
use crate::engine::{EngineError, EngineRead};
use crate::hash::Checksum;
use crate::layout::{self, CURRENT, HISTORY, Header, Meta};
use crate::lease::{self, Lease};
use crate::reader::{self, RangeSize, ReadError, Reader, UpTo};
use crate::shard::Shard;
use crate::weight::Sum;
use crate::{
    Alarm, Answer, Auth, GuardTable, KeyRange, Keyspaces, Members, Range, RangeAnswer, StoreError,
    Txn, txn, validate,
};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::sync::Arc;

/// A published state.
#[derive(Debug)]
pub struct View<V> {
    inner: Arc<Inner<V>>,
    hides_records: bool,
}

impl<V> Clone for View<V> {
    fn clone(&self) -> View<V> {
        View { inner: self.inner.clone(), hides_records: self.hides_records }
    }
}

#[derive(Debug)]
pub(crate) struct Inner<V> {
    pub engine: V,
    pub meta: Meta,
    pub counts: CountIndex,
    pub alarms: Arc<BTreeSet<Alarm>>,
    pub members: Arc<Members>,
    pub keyspaces: Arc<Keyspaces>,
    pub config: Option<Bytes>,
    pub auth: Arc<Auth>,
    pub guards: Arc<GuardTable>,
    pub shard: Arc<Shard>,
}

/// The size of keys, values and headers in bytes, which is not the space on disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Size {
    /// All versions and the log of changes, including what compaction has not deleted yet.
    pub total: u64,
    /// Only the newest versions: what a compaction at the newest revision would leave.
    pub live: u64,
}

/// A fingerprint of the state at a revision: the same on all members whose states are the same.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct KvHash {
    /// The fingerprint.
    pub hash: u32,
    /// The compacted revision, which the fingerprint depends on; -1 before any compaction.
    pub compact_revision: i64,
    /// The revision that was hashed.
    pub hash_revision: i64,
}

impl<V: EngineRead> View<V> {
    pub(crate) fn new(inner: Inner<V>) -> View<V> {
        View { inner: Arc::new(inner), hides_records: false }
    }

    pub(crate) fn hiding_records(&self, hides_records: bool) -> View<V> {
        View { inner: self.inner.clone(), hides_records }
    }

    /// True if reads of several keys leave out the records of services: see [`View::for_user`].
    pub fn hides_records(&self) -> bool {
        self.hides_records
    }

    /// The map, the locks and the decisions, if this state is a shard.
    pub fn shard(&self) -> &Arc<Shard> {
        &self.inner.shard
    }

    /// The members of the cluster.
    pub fn members(&self) -> &Arc<Members> {
        &self.inner.members
    }

    /// The catalogue of keyspaces.
    pub fn keyspaces(&self) -> &Arc<Keyspaces> {
        &self.inner.keyspaces
    }

    /// The newest applied configuration of the consensus group; `None` if it never changed.
    pub fn config(&self) -> &Option<Bytes> {
        &self.inner.config
    }

    pub(crate) fn meta(&self) -> &Meta {
        &self.inner.meta
    }

    pub(crate) fn engine(&self) -> &V {
        &self.inner.engine
    }

    pub(crate) fn reader(&self) -> Reader<'_, V> {
        let Inner { engine, meta, counts, .. } = &*self.inner;
        let Meta { revision, compacted, .. } = *meta;
        Reader { engine, counts, revision, compacted, hides_records: self.hides_records }
    }

    /// The newest revision; 1 in an empty store.
    pub fn revision(&self) -> i64 {
        self.inner.meta.revision
    }

    /// The revision of the last compaction, which is still readable; -1 before any.
    pub fn compacted(&self) -> i64 {
        self.inner.meta.compacted
    }

    /// The last compaction that has deleted all it may from the engine; a request for a physical
    /// compaction waits for it (contract item 32). -1 before any.
    pub fn swept(&self) -> i64 {
        self.inner.meta.swept()
    }

    /// The index and term of the last applied entry.
    pub fn applied(&self) -> (u64, u64) {
        (self.inner.meta.applied_index, self.inner.meta.applied_term)
    }

    /// The number of keys that exist.
    pub fn keys(&self) -> u64 {
        self.inner.counts.total()
    }

    /// An upper bound for the keys in a range and their encoded size, without reading the range. It
    /// is a few hundred keys too high at most.
    pub fn at_most(&self, range: &KeyRange) -> Sum {
        match range.is_single() {
            true => self.inner.counts.at_most(&range.key, Some(&[&range.key[..], &[0]].concat())),
            false => self.sum_parts(range, CountIndex::at_most),
        }
    }

    fn sum_parts(
        &self,
        range: &KeyRange,
        sum: impl Fn(&CountIndex, &[u8], Option<&[u8]>) -> Sum,
    ) -> Sum {
        let parts = self.reader().parts(range);
        parts.iter().map(reader::bounds).map(|(from, to)| sum(&self.inner.counts, from, to)).sum()
    }

    /// The keys that a revision changed, in order. A key that changed twice is listed twice.
    pub fn keys_changed(
        &self,
        revision: i64,
    ) -> impl Iterator<Item = Result<Bytes, EngineError>> + use<'_, V> {
        self.reader().changes(revision, revision).map(|change| Ok(change?.key))
    }

    /// A lower bound for the keys in a range and their size, as precise as [`View::at_most`].
    pub fn at_least(&self, range: &KeyRange) -> Sum {
        match range.is_single() {
            true => Sum::default(),
            false => self.sum_parts(range, CountIndex::at_least),
        }
    }

    /// The size of the answer to a range, computed by reading only the two ends of the range.
    /// `None` unless the range is [plain](Range::is_plain), returns values, and reads the newest
    /// revision.
    ///
    /// # Errors
    /// As [`View::range`].
    pub fn measure(&self, ask: &Range) -> Result<Option<RangeSize>, ReadError> {
        self.reader().measure(ask)
    }

    /// The approximate number of bytes that a count reads; 0 if the range does not matter.
    pub fn cost_of_count(&self, range: &KeyRange, revision: i64) -> u64 {
        self.reader().cost_of_count(range, revision)
    }

    /// Answers a range (contract items 1 to 11).
    ///
    /// # Errors
    /// When the revision is compacted or in the future, or the engine fails.
    pub fn range(&self, ask: &Range) -> Result<RangeAnswer, ReadError> {
        self.reader().range(ask)
    }

    /// Answers a range if its pairs have at most `max_bytes`. Otherwise it stops after reading a
    /// small multiple of `max_bytes`.
    ///
    /// # Errors
    /// As [`View::range`].
    pub fn range_up_to(&self, ask: &Range, max_bytes: u64) -> Result<UpTo, ReadError> {
        self.reader().range_up_to(ask, max_bytes)
    }

    /// Answers a transaction for which [`validate::is_read_only`] is true.
    ///
    /// # Errors
    /// As [`View::range`].
    ///
    /// # Panics
    /// When the transaction could write: it must go through the log.
    pub fn read_txn(&self, ask: &Txn) -> Result<Answer, ReadError> {
        assert!(validate::is_read_only(ask), "a transaction that writes goes through the log");
        txn::read(&self.reader(), ask)
    }

    /// All leases, by id.
    pub fn leases(&self) -> Result<Vec<Lease>, EngineError> {
        lease::load(self.engine())
    }

    /// One lease, if it exists.
    pub fn lease(&self, id: i64) -> Result<Option<Lease>, EngineError> {
        lease::load_one(self.engine(), id)
    }

    /// The keys attached to a lease, ascending; none when the lease does not exist.
    pub fn lease_keys(&self, id: i64) -> Result<Vec<Bytes>, EngineError> {
        lease::load_keys(self.engine(), id)
    }

    /// The raised alarms.
    pub fn alarms(&self) -> &BTreeSet<Alarm> {
        &self.inner.alarms
    }

    /// Users and roles.
    pub fn auth(&self) -> &Arc<Auth> {
        &self.inner.auth
    }

    /// The guarded prefixes with the names of their locks.
    pub fn guards(&self) -> &GuardTable {
        &self.inner.guards
    }

    /// The size of the state.
    pub fn size(&self) -> Size {
        let Meta { live_bytes, past_bytes, .. } = self.inner.meta;
        Size { total: live_bytes + past_bytes, live: live_bytes }
    }

    /// A fingerprint of the versions that began by `revision` (0 is the newest) and are not
    /// compacted.
    ///
    /// Each version has a hash of its key, header, value and, if the version ended by `revision`,
    /// its end. The fingerprint is the sum of these hashes. So it does not depend on the space in
    /// which a version is stored, or on the progress of a compaction. The call reads the whole
    /// state: a large store takes seconds.
    ///
    /// # Errors
    /// When the revision is compacted or in the future, or the engine fails.
    pub fn hash_kv(&self, revision: i64) -> Result<KvHash, ReadError> {
        let reader = self.reader();
        if revision > 0 {
            reader.check_revision(revision)?;
        }
        let at = if revision > 0 { revision } else { self.revision() };
        let mut sum = 0u64;
        for pair in self.engine().range(&[CURRENT], Some(&[CURRENT + 1])) {
            let (key, record) = pair?;
            if Header::read(&record).map_err(EngineError::from)?.begun.revision <= at {
                sum = sum.wrapping_add(version_sum(&key[1..], &record, 0));
            }
        }
        for pair in self.engine().range(&[HISTORY], Some(&[HISTORY + 1])) {
            let (key, record) = pair?;
            let (key, end) = layout::read_history_key(&key).map_err(EngineError::from)?;
            let header = Header::read(&record).map_err(EngineError::from)?;
            if end.revision > self.compacted() && header.begun.revision <= at {
                let end = if end.revision <= at { end.revision } else { 0 };
                sum = sum.wrapping_add(version_sum(&key, &record, end));
            }
        }
        Ok(KvHash {
            hash: (sum ^ (sum >> 32)) as u32,
            compact_revision: self.compacted(),
            hash_revision: at,
        })
    }

    /// A fingerprint of the newest state: keys, leases, alarms, users, roles and guards.
    pub fn hash(&self) -> Result<u32, ReadError> {
        let mut sum = Checksum::new(3);
        sum.number(u64::from(self.hash_kv(0)?.hash));
        for lease in self.leases()? {
            sum.number(lease.id as u64);
            sum.number(lease.ttl as u64);
            sum.number(lease.remaining as u64);
            for key in self.lease_keys(lease.id)? {
                sum.bytes(&key);
            }
        }
        for alarm in self.alarms() {
            sum.bytes(&crate::alarm::key(*alarm));
        }
        for (key, record) in self.auth().records() {
            sum.bytes(&key);
            sum.bytes(&record);
        }
        for (prefix, lock) in self.guards() {
            sum.bytes(prefix);
            sum.bytes(lock);
        }
        let sum = sum.finish();
        Ok((sum ^ (sum >> 32)) as u32)
    }

    /// Refuses a revision that this view cannot read.
    pub fn check_revision(&self, revision: i64) -> Result<(), StoreError> {
        self.reader().check_revision(revision)
    }
}

fn version_sum(key: &[u8], record: &[u8], end: i64) -> u64 {
    let mut sum = Checksum::new(2);
    sum.bytes(key);
    sum.bytes(record);
    sum.number(end as u64);
    sum.finish()
}
