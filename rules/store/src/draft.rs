//! Optimistic transactions: read from a view, collect writes, and commit only if nothing that was read has changed.
//!
//! Services that store their records in keys write their rules as plain functions over a [`Draft`]. A member and the
//! simulator run the same function, propose the resulting [`Txn`], and run the function again if a compare fails.

use crate::{
    Compare, CompareResult, CompareTarget, Delete, EngineRead, KeyRange, KeyValue, Put, ReadError,
    Txn, TxnOp, View,
};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};

/// The reads of a view, for any engine.
trait Source {
    fn pairs(&self, range: &KeyRange) -> Result<Vec<KeyValue>, ReadError>;
}

impl<V: EngineRead> Source for View<V> {
    fn pairs(&self, range: &KeyRange) -> Result<Vec<KeyValue>, ReadError> {
        Ok(self.page(range, 0, usize::MAX, usize::MAX)?.kvs)
    }
}

/// The reads and writes of one attempt. Reads see the earlier writes of the draft.
///
/// The revision of the commit is not known yet. So a pair that the draft wrote has the `mod_revision` 0, and a pair that it
/// created also has the `create_revision` 0.
pub struct Draft<'a> {
    source: &'a dyn Source,
    revision: i64,
    /// The `mod_revision` of every key that was read; 0 for an absent key.
    read: BTreeMap<Bytes, i64>,
    /// The ranges that were read. No key may be added to them.
    ranges: BTreeSet<KeyRange>,
    /// Values with their leases; `None` deletes the key.
    written: BTreeMap<Bytes, Option<(Bytes, i64)>>,
    /// The draft has a put that no deletion needs.
    adds_data: bool,
}

impl<'a> Draft<'a> {
    /// Begins a transaction on a view.
    pub fn new<V: EngineRead>(view: &'a View<V>) -> Draft<'a> {
        let (read, ranges, written) = Default::default();
        Draft { source: view, revision: view.revision(), read, ranges, written, adds_data: false }
    }

    /// The revision of the view.
    pub fn revision(&self) -> i64 {
        self.revision
    }

    /// Reads a key.
    pub fn get(&mut self, key: impl Into<Bytes>) -> Result<Option<KeyValue>, ReadError> {
        Ok(self.range(&KeyRange::single(key))?.pop())
    }

    /// Reads all keys of a range, ascending. Each key becomes a compare of the commit, so keep ranges small.
    pub fn range(&mut self, range: &KeyRange) -> Result<Vec<KeyValue>, ReadError> {
        let stored = self.source.pairs(range)?;
        if range.is_single() {
            self.read.insert(range.key.clone(), 0);
        } else {
            self.ranges.insert(range.clone());
        }
        self.read.extend(stored.iter().map(|pair| (pair.key.clone(), pair.mod_revision)));
        Ok(self.with_writes(range, stored))
    }

    /// Reads like [`Draft::range`], but the commit does not depend on the result.
    pub fn peek(&self, range: &KeyRange) -> Result<Vec<KeyValue>, ReadError> {
        Ok(self.with_writes(range, self.source.pairs(range)?))
    }

    fn with_writes(&self, range: &KeyRange, stored: Vec<KeyValue>) -> Vec<KeyValue> {
        let mut pairs: BTreeMap<_, _> =
            stored.into_iter().map(|pair| (pair.key.clone(), pair)).collect();
        let written = self.written.range(range.key.clone()..);
        for (key, write) in written.take_while(|(key, _)| range.contains(key)) {
            let old = pairs.remove(key).unwrap_or_default();
            if let Some((value, lease)) = write.clone() {
                let version = old.version + 1;
                let pair =
                    KeyValue { key: key.clone(), value, lease, version, mod_revision: 0, ..old };
                pairs.insert(key.clone(), pair);
            }
        }
        pairs.into_values().collect()
    }

    /// Sets a key, and attaches it to `lease` unless that is 0.
    pub fn put(&mut self, key: impl Into<Bytes>, value: impl Into<Bytes>, lease: i64) {
        self.adds_data = true;
        self.put_for_deletion(key, value, lease);
    }

    /// Sets a key as a part of a deletion: a tombstone, or a record that has referred to the deleted one.
    pub fn put_for_deletion(&mut self, key: impl Into<Bytes>, value: impl Into<Bytes>, lease: i64) {
        self.written.insert(key.into(), Some((value.into(), lease)));
    }

    /// True if the draft deletes a key, and puts only what deletions need. No quota and no NOSPACE alarm may refuse its commit.
    pub fn is_deletion(&self) -> bool {
        !self.adds_data && self.written.values().any(Option::is_none)
    }

    /// Deletes a key.
    pub fn delete(&mut self, key: impl Into<Bytes>) {
        self.written.insert(key.into(), None);
    }

    /// The transaction that commits the draft; `None` if the draft has no writes.
    pub fn into_txn(self) -> Option<Txn> {
        if self.written.is_empty() {
            return None;
        }
        let compare = |range, result, revision| Compare {
            range,
            result,
            target: CompareTarget::Mod(revision),
        };
        let keys = self
            .read
            .into_iter()
            .map(|(key, revision)| compare(KeyRange::single(key), CompareResult::Equal, revision));
        let ranges = self
            .ranges
            .into_iter()
            .map(|range| compare(range, CompareResult::Less, self.revision + 1));
        let operation = |(key, write)| match write {
            Some((value, lease)) => TxnOp::Put(Put { key, value, lease, ..Put::default() }),
            None => TxnOp::Delete(Delete { range: KeyRange::single(key), prev_kv: false }),
        };
        let success = self.written.into_iter().map(operation).collect();
        Some(Txn { compares: keys.chain(ranges).collect(), success, failure: Vec::new() })
    }
}
