//! Keeps the [count index](crate::count) up to date and stores it in the engine.
//!
//! A put of a new key, a delete, and an update that changes the encoded size of a pair each change
//! the sum of one bucket. A bucket that exceeds a limit is split, which takes a walk over the
//! bucket. A bucket with few keys is merged with a neighbour.
//!
//! The engine batch that changes a bucket also stores it. The number of keys is a record in the
//! space of buckets. The size is a separate record behind the [meta record](crate::fingerprint),
//! because older builds do not know sizes and do not update them. So sizes are only trusted if the
//! fingerprint record says that they were written together with it. Otherwise, and after a snapshot
//! (which has no sizes), one walk over the state rebuilds the sizes and the fingerprint.

use crate::count::{Chunk, CountIndex, Place, current_bounds};
use crate::engine::{Engine, EngineError, EngineRead};
use crate::layout::{self, BUCKET, META, read_u64};
use crate::weight::{self, Sum};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The limits for splitting and merging buckets and chunks; tests use smaller ones.
#[derive(Clone, Copy, Debug)]
struct Limits {
    /// A bucket with more keys than this is split.
    full: u64,
    /// A bucket of more than one key with a larger encoded size than this is split.
    heavy: u64,
    /// A bucket with fewer keys than this is merged with a neighbour, if both together have at most
    /// `merged` keys and five eighths of the size `heavy`. An empty bucket is always merged.
    sparse: u64,
    merged: u64,
    /// A chunk with more buckets than this is split.
    wide: usize,
    /// A chunk with fewer buckets is merged with a neighbour if both have at most half of `wide`.
    narrow: usize,
}

/// `heavy` is the size of a small answer, which the server also reads directly.
const SHIPPED: Limits =
    Limits { full: 256, heavy: 256 << 10, sparse: 32, merged: 160, wide: 128, narrow: 16 };

/// The prefix of the size records. The first key of the bucket follows.
const WEIGHT: [u8; 2] = [META, 2];

fn weight_key(key: &mut Vec<u8>, start: &[u8]) {
    key.clear();
    key.extend_from_slice(&WEIGHT);
    key.extend_from_slice(start);
}

/// The stored records with a prefix; the prefix is removed from their keys.
fn stored<R: EngineRead>(engine: &R, prefix: &[u8]) -> Result<Vec<(Bytes, Bytes)>, EngineError> {
    let mut end = prefix.to_vec();
    *end.last_mut().expect("it is not empty") += 1;
    let pairs = engine.range(prefix, Some(&end));
    pairs.map(|pair| pair.map(|(key, value)| (key.slice(prefix.len()..), value))).collect()
}

/// The first keys and numbers of keys of the stored buckets; an empty bucket if there are none.
fn stored_buckets<R: EngineRead>(engine: &R) -> Result<Vec<(Bytes, u64)>, EngineError> {
    let mut buckets = Vec::new();
    for (start, value) in stored(engine, &[BUCKET])? {
        let number = <[u8; 4]>::try_from(&value[..])
            .map_err(|_| EngineError("a count bucket is not a number".into()))?;
        buckets.push((start, u64::from(u32::from_be_bytes(number))));
    }
    match buckets.first() {
        None => buckets.push((Bytes::new(), 0)),
        Some((first, _)) if first.is_empty() => {}
        Some(_) => return Err(EngineError("the first count bucket is missing".into())),
    }
    Ok(buckets)
}

/// The count index with its unsaved changes.
#[derive(Debug)]
pub(crate) struct Counter {
    index: CountIndex,
    /// First keys of changed or removed buckets; true if the number of keys changed too.
    dirty: BTreeMap<Bytes, bool>,
    limits: Limits,
}

impl Counter {
    /// Loads the buckets of an engine whose size records are valid.
    pub fn open<R: EngineRead>(engine: &R) -> Result<Counter, EngineError> {
        Counter::with(engine, SHIPPED)
    }

    fn with<R: EngineRead>(engine: &R, limits: Limits) -> Result<Counter, EngineError> {
        let mut weights = stored(engine, &WEIGHT)?.into_iter();
        let mut buckets = Vec::new();
        for (start, keys) in stored_buckets(engine)? {
            let weight = weights.next().filter(|(of, value)| *of == start && value.len() == 8);
            let bytes = match weight {
                Some((_, value)) => read_u64(&value, 0),
                None if keys == 0 && start.is_empty() => 0,
                None => return Err(EngineError("a count bucket has no weight".into())),
            };
            buckets.push((start, Sum { keys, bytes }));
        }
        let index = CountIndex::of(buckets, limits.wide / 2);
        Ok(Counter { index, dirty: BTreeMap::new(), limits })
    }

    /// The current index, for readers.
    pub fn index(&self) -> &CountIndex {
        &self.index
    }

    fn mark(&mut self, place: Place, keys: bool) {
        let start = self.index.start(place);
        match self.dirty.get_mut(start) {
            Some(known) => *known |= keys,
            None => drop(self.dirty.insert(start.clone(), keys)),
        }
    }

    fn chunk_mut(&mut self, chunk: usize) -> &mut Chunk {
        Arc::make_mut(&mut Arc::make_mut(&mut self.index.chunks)[chunk])
    }

    /// Counts a new key, which must already be in the engine.
    pub fn created<R: EngineRead>(
        &mut self,
        engine: &R,
        key: &[u8],
        weight: u64,
    ) -> Result<(), EngineError> {
        let place = self.index.find(key);
        self.mark(place, true);
        let chunk = self.chunk_mut(place.chunk);
        let added = Sum { keys: 1, bytes: weight };
        chunk.sums[place.bucket] += added;
        chunk.total += added;
        self.split_if_large(engine, place)
    }

    /// Changes the size of a key, which must already be in the engine with the new size.
    pub fn update<R: EngineRead>(
        &mut self,
        engine: &R,
        key: &[u8],
        old: u64,
        new: u64,
    ) -> Result<(), EngineError> {
        if old == new {
            return Ok(());
        }
        let place = self.index.find(key);
        self.mark(place, false);
        let chunk = self.chunk_mut(place.chunk);
        for sum in [&mut chunk.sums[place.bucket], &mut chunk.total] {
            let rest = sum.bytes.checked_sub(old).expect("a key weighs what it was weighed with");
            sum.bytes = rest + new;
        }
        if new > old {
            return self.split_if_large(engine, place);
        }
        self.merge_if_sparse(place);
        Ok(())
    }

    /// Removes a deleted key from the count; `weight` was its size.
    pub fn deleted(&mut self, key: &[u8], weight: u64) {
        let place = self.index.find(key);
        self.mark(place, true);
        let chunk = self.chunk_mut(place.chunk);
        for sum in [&mut chunk.sums[place.bucket], &mut chunk.total] {
            assert!(sum.keys > 0 && sum.bytes >= weight, "a key died that was never counted");
            sum.keys -= 1;
            sum.bytes -= weight;
        }
        self.merge_if_sparse(place);
    }

    fn split_if_large<R: EngineRead>(
        &mut self,
        engine: &R,
        place: Place,
    ) -> Result<(), EngineError> {
        let Sum { keys, bytes } = self.index.bucket(place);
        let (many, heavy) = (keys > self.limits.full, keys > 1 && bytes > self.limits.heavy);
        if !many && !heavy {
            return Ok(());
        }
        // Half of a limit leaves room to grow. A larger key gets a bucket of its own.
        let most = Sum {
            keys: if many { keys.div_ceil(2) } else { self.limits.full },
            bytes: if heavy { self.limits.heavy / 2 } else { self.limits.heavy },
        };
        let end = self.index.next(place).map(|next| self.index.start(next).clone());
        let (low, high) = current_bounds(self.index.start(place), end.as_deref());
        let mut parts = Splitter::new(self.index.start(place).clone(), most);
        for pair in engine.range(&low, Some(&high)) {
            let (key, record) = pair?;
            parts.add(&key[1..], weight::of_record(&key[1..], &record)?);
        }
        let found: Sum = parts.done.iter().map(|(_, sum)| *sum).sum();
        if found != (Sum { keys, bytes }) {
            let text = format!("a bucket counts {keys} keys of {bytes} bytes but holds {found:?}");
            return Err(EngineError(text));
        }
        self.replace(place, parts.done);
        Ok(())
    }

    /// Replaces a bucket by the parts that it was split into.
    fn replace(&mut self, place: Place, parts: Vec<(Bytes, Sum)>) {
        self.dirty.extend(parts.iter().map(|(start, _)| (start.clone(), true)));
        let chunk = self.chunk_mut(place.chunk);
        let at = place.bucket..=place.bucket;
        chunk.sums.splice(at.clone(), parts.iter().map(|(_, sum)| *sum));
        let starts = parts.into_iter().map(|(start, _)| start);
        Arc::make_mut(&mut chunk.starts).splice(at, starts);
        let (wide, mut at) = (self.limits.wide, place.chunk);
        while self.index.chunks[at].sums.len() > wide {
            let chunk = self.chunk_mut(at);
            let sums = chunk.sums.split_off(wide / 2);
            let starts = Arc::make_mut(&mut chunk.starts).split_off(wide / 2);
            chunk.total = chunk.sums.iter().copied().sum();
            at += 1;
            let right = Arc::new(Chunk::new(starts, sums));
            Arc::make_mut(&mut self.index.chunks).insert(at, right);
        }
    }

    /// Merges a bucket of few keys with the next or else the previous one, if that is small.
    fn merge_if_sparse(&mut self, place: Place) {
        let own = self.index.bucket(place);
        if own.keys >= self.limits.sparse {
            return;
        }
        let small = |other: &Place| {
            let Sum { keys, bytes } = self.index.bucket(*other);
            let light = own.bytes + bytes <= self.limits.heavy / 8 * 5;
            own.keys == 0 || (own.keys + keys <= self.limits.merged && light)
        };
        let (left, right) = match self.index.next(place).filter(small) {
            Some(next) => (place, next),
            None => match self.index.previous(place).filter(small) {
                Some(previous) => (previous, place),
                None => return,
            },
        };
        self.mark(left, true);
        self.mark(right, true);
        let chunk = self.chunk_mut(right.chunk);
        let moved = chunk.sums.remove(right.bucket);
        Arc::make_mut(&mut chunk.starts).remove(right.bucket);
        chunk.total = chunk.sums.iter().copied().sum();
        let chunk = self.chunk_mut(left.chunk);
        chunk.sums[left.bucket] += moved;
        chunk.total = chunk.sums.iter().copied().sum();
        self.merge_chunks(right.chunk);
    }

    fn merge_chunks(&mut self, at: usize) {
        let len = |at: usize| self.index.chunks[at].sums.len();
        if len(at) >= self.limits.narrow || self.index.chunks.len() == 1 {
            return;
        }
        let left = if at == 0 { 0 } else { at - 1 };
        if len(left) + len(left + 1) > self.limits.wide / 2 && len(at) > 0 {
            return;
        }
        let right = Arc::make_mut(&mut self.index.chunks).remove(left + 1);
        let chunk = self.chunk_mut(left);
        Arc::make_mut(&mut chunk.starts).extend(right.starts.iter().cloned());
        chunk.sums.extend(&right.sums);
        chunk.total += right.total;
    }

    /// Writes the changed buckets to the engine.
    pub fn store<E: Engine>(&mut self, engine: &mut E) {
        let mut key = Vec::new();
        for (start, keys) in std::mem::take(&mut self.dirty) {
            let place = self.index.find(&start);
            let sum = (*self.index.start(place) == start).then(|| self.index.bucket(place));
            weight_key(&mut key, &start);
            match sum {
                Some(sum) => engine.put(&key, &sum.bytes.to_be_bytes()),
                None => engine.delete(&key),
            }
            if !keys {
                continue;
            }
            layout::begin(&mut key, BUCKET);
            key.extend_from_slice(&start);
            match sum.map(|sum| u32::try_from(sum.keys).expect("a bucket has some hundred keys")) {
                Some(keys) => engine.put(&key, &keys.to_be_bytes()),
                None => engine.delete(&key),
            }
        }
    }
}

/// Splits a sequence of keys into buckets that are as large as `most` allows.
struct Splitter {
    most: Sum,
    done: Vec<(Bytes, Sum)>,
}

impl Splitter {
    fn new(start: Bytes, most: Sum) -> Splitter {
        Splitter { most, done: vec![(start, Sum::default())] }
    }

    fn add(&mut self, key: &[u8], weight: u64) {
        let (_, last) = self.done.last_mut().expect("there is one");
        let full = last.keys >= self.most.keys || last.bytes + weight > self.most.bytes;
        let more = Sum { keys: 1, bytes: weight };
        if last.keys > 0 && full {
            self.done.push((Bytes::copy_from_slice(key), more));
        } else {
            *last += more;
        }
    }
}

/// Rebuilds the count index from the newest versions, in order, when the stored sizes are not
/// valid. Existing buckets are kept, unless they are too large.
pub(crate) struct Rebuilder {
    /// The first keys of the stored buckets that were not reached yet, in descending order.
    waiting: Vec<Bytes>,
    parts: Splitter,
    dirty: BTreeMap<Bytes, bool>,
    limits: Limits,
}

impl Rebuilder {
    /// Starts a rebuild.
    pub fn new<R: EngineRead>(engine: &R) -> Result<Rebuilder, EngineError> {
        Rebuilder::with(engine, SHIPPED)
    }

    fn with<R: EngineRead>(engine: &R, limits: Limits) -> Result<Rebuilder, EngineError> {
        let mut waiting: Vec<Bytes> = Vec::new();
        waiting.extend(stored_buckets(engine)?.into_iter().map(|(start, _)| start));
        // All stored records are rewritten or deleted.
        let mut dirty: BTreeMap<_, _> = waiting.iter().map(|start| (start.clone(), true)).collect();
        dirty.extend(stored(engine, &WEIGHT)?.into_iter().map(|(start, _)| (start, true)));
        waiting.reverse();
        let first = waiting.pop().expect("there is one");
        let most = Sum { keys: limits.full, bytes: limits.heavy };
        Ok(Rebuilder { waiting, parts: Splitter::new(first, most), dirty, limits })
    }

    /// Adds the next key with its record.
    pub fn see(&mut self, key: &[u8], record: &[u8]) -> Result<(), EngineError> {
        while let Some(start) = self.waiting.pop_if(|start| start[..] <= *key) {
            self.begin(start);
        }
        self.parts.add(key, weight::of_record(key, record)?);
        Ok(())
    }

    fn begin(&mut self, start: Bytes) {
        let (last, sum) = self.parts.done.last_mut().expect("there is one");
        match sum.keys {
            // Replace an empty bucket, but not the first one, whose key is empty.
            0 if !last.is_empty() => *last = start,
            _some => self.parts.done.push((start, Sum::default())),
        }
    }

    /// The rebuilt counter, which stores all buckets with the next batch.
    pub fn finish(mut self) -> Counter {
        self.dirty.extend(self.parts.done.iter().map(|(start, _)| (start.clone(), true)));
        let index = CountIndex::of(self.parts.done, self.limits.wide / 2);
        Counter { index, dirty: self.dirty, limits: self.limits }
    }
}

#[cfg(test)]
#[path = "counter_tests.rs"]
mod tests;
