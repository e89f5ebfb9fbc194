//! A cache of single keys in front of an engine (a row cache).
//!
//! A lookup in the engine searches each memtable, and then filters, indexes and blocks of several tables. A workload
//! that mostly reads single keys spends most of its time there. A cached key costs one lookup in a hash table.
//!
//! Views stay exact. The cache has only the newest value of a key, with the batch since which the key has that value.
//! An older view asks the engine.

use bytes::Bytes;
use quick_cache::Weighter;
use quick_cache::sync::Cache;
use quorate_engine::{Engine, EngineError, EngineRead, Pair};
use std::hash::BuildHasher;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Larger values are not cached: to copy them costs more than to find them.
const MAX_VALUE_BYTES: usize = 4 << 10;
/// The memory of a row besides its key and value.
const ROW_BYTES: u64 = 128;
/// The number of groups into which the keys of an engine are divided by their hashes.
const STRIPES: usize = 1 << 10;

#[derive(Clone)]
struct Row {
    /// The key, then the value.
    bytes: Arc<[u8]>,
    key_bytes: usize,
    /// This batch and all later ones have the value.
    since: u64,
}

impl Row {
    fn new(key: &[u8], value: &[u8], since: u64) -> Option<Row> {
        let row = || Row { bytes: [key, value].concat().into(), key_bytes: key.len(), since };
        (value.len() <= MAX_VALUE_BYTES).then(row)
    }
}

/// The number of an engine, and the hash of a key.
type Slot = (u64, u64);

#[derive(Clone)]
struct BySize;

impl Weighter<Slot, Row> for BySize {
    fn weight(&self, _slot: &Slot, row: &Row) -> u64 {
        row.bytes.len() as u64 + ROW_BYTES
    }
}

/// The rows of all engines of a process. Only keys that were read and found take memory.
pub struct RowCache {
    rows: Cache<Slot, Row, BySize, foldhash::fast::RandomState>,
    hasher: foldhash::quality::RandomState,
    engines: AtomicU64,
}

impl RowCache {
    /// An empty cache that grows up to this size.
    pub fn new(bytes: u64) -> Arc<RowCache> {
        let count = (bytes / (2 * ROW_BYTES)) as usize;
        let rows = Cache::with(count, bytes, BySize, Default::default(), Default::default());
        Arc::new(RowCache { rows, hasher: Default::default(), engines: AtomicU64::new(0) })
    }

    /// Puts this cache in front of an engine.
    pub fn before<E: Engine>(self: &Arc<RowCache>, inner: E) -> Cached<E> {
        let engine = self.engines.fetch_add(1, Ordering::Relaxed);
        let written = (0..STRIPES).map(|_| Mutex::new(0)).collect();
        Cached {
            inner,
            shared: Arc::new(CachedRows { cache: self.clone(), engine, written }),
            batch: 1,
        }
    }
}

/// What an engine and its views share.
struct CachedRows {
    cache: Arc<RowCache>,
    engine: u64,
    /// The last batch that wrote to each stripe. Rows change only under the lock of their stripe.
    written: Box<[Mutex<u64>]>,
}

impl CachedRows {
    fn slot(&self, key: &[u8]) -> Slot {
        (self.engine, self.cache.hasher.hash_one(key))
    }

    fn written(&self, (_, hash): Slot) -> MutexGuard<'_, u64> {
        self.written[hash as usize % STRIPES].lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// An engine, or one of its views, behind a [`RowCache`].
#[derive(Clone)]
pub struct Cached<T> {
    inner: T,
    shared: Arc<CachedRows>,
    /// The newest batch that this reader sees. The engine sees the batch that it is writing.
    batch: u64,
}

impl<T: EngineRead> EngineRead for Cached<T> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, EngineError> {
        let (slot, rows) = (self.shared.slot(key), &self.shared.cache.rows);
        if let Some(Row { bytes, key_bytes, since }) = rows.get(&slot)
            && since <= self.batch
            && bytes[..key_bytes] == *key
        {
            let mut value = Bytes::from_owner(bytes);
            bytes::Buf::advance(&mut value, key_bytes);
            return Ok(Some(value));
        }
        let Some(value) = self.inner.get(key)? else { return Ok(None) };
        let written = self.shared.written(slot);
        // After a later write to the stripe, the value may not be the newest one.
        if *written <= self.batch
            && let Some(row) = Row::new(key, &value, *written)
        {
            rows.insert(slot, row);
        }
        Ok(Some(value))
    }

    fn range<'a>(
        &'a self,
        from: &[u8],
        to: Option<&[u8]>,
    ) -> Box<dyn DoubleEndedIterator<Item = Pair> + 'a> {
        self.inner.range(from, to)
    }
}

impl<E: Engine> Cached<E> {
    fn update_row(&self, key: &[u8], value: Option<&[u8]>) {
        let (slot, rows) = (self.shared.slot(key), &self.shared.cache.rows);
        let mut written = self.shared.written(slot);
        *written = self.batch;
        match value.and_then(|value| Row::new(key, value, self.batch)) {
            // A key that is not cached stays out.
            Some(row) => drop(rows.replace(slot, row, true)),
            None => drop(rows.remove(&slot)),
        }
    }

    fn published(&self, inner: E::View) -> Cached<E::View> {
        Cached { inner, shared: self.shared.clone(), batch: self.batch - 1 }
    }
}

impl<E: Engine> Engine for Cached<E> {
    type View = Cached<E::View>;

    fn put(&mut self, key: &[u8], value: &[u8]) {
        self.update_row(key, Some(value));
        self.inner.put(key, value);
    }

    fn delete(&mut self, key: &[u8]) {
        self.update_row(key, None);
        self.inner.delete(key);
    }

    fn publish(&mut self, mark: u64) -> Result<Self::View, EngineError> {
        self.batch += 1;
        self.inner.publish(mark).map(|view| self.published(view))
    }

    fn refresh(&mut self) -> Option<Self::View> {
        self.inner.refresh().map(|view| self.published(view))
    }

    fn request_sync(&mut self) {
        self.inner.request_sync();
    }

    fn synced(&self) -> u64 {
        self.inner.synced()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_base::Dice;
    use quorate_engine::MemEngine;

    #[test]
    fn old_and_new_views_of_two_engines_read_what_their_engines_have() {
        for cache_bytes in [2_000, 1 << 20] {
            let (cache, mut dice) = (RowCache::new(cache_bytes), Dice::new(cache_bytes));
            let mut engines = [(); 2].map(|()| cache.before(MemEngine::new()));
            let (mut views, mut most_rows) = (Vec::new(), 0);
            for step in 0..20_000_u64 {
                let (engine, key) =
                    (&mut engines[dice.below(2) as usize], [1 + dice.below(20) as u8]);
                match dice.below(10) {
                    0..3 => engine.put(
                        &key,
                        &step.to_be_bytes().repeat([1, 1, 400, 600][dice.below(4) as usize]),
                    ),
                    3 => engine.delete(&key),
                    4 => views.push(engine.publish(step).unwrap()),
                    5 => assert_eq!(engine.get(&key), engine.inner.get(&key)),
                    _ => {
                        if let Some(view) = views.iter().nth_back(dice.below(6) as usize) {
                            assert_eq!(view.get(&key), view.inner.get(&key));
                        }
                    }
                }
                most_rows = cache.rows.len().max(most_rows);
            }
            assert!(most_rows > 3 && cache.rows.weight() <= cache_bytes);
        }
    }
}
