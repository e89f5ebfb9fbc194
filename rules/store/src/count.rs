//! The count index: the number and [encoded size](crate::weight) of the keys in a range.
//!
//! All existing keys are partitioned into contiguous buckets of at most a few hundred keys. Each
//! bucket has its exact number of keys and the sum of their sizes. A query walks the two buckets in
//! which the range begins and ends, and adds up the sums of the buckets between them. Walking a
//! bucket reads its values. So a bucket of more than one key has a limited size, and what a query
//! reads does not grow with the values. `counter.rs` keeps the buckets up to date.
//!
//! Buckets are grouped in chunks behind shared pointers. Publishing an index copies one pointer.
//! The first change after that copies the list of chunks and the sums (not the keys) of one chunk.

use crate::engine::{EngineError, EngineRead};
use crate::layout::{self, CURRENT};
use crate::weight::{self, Sum};
use bytes::Bytes;
use std::sync::Arc;

#[derive(Clone, Debug)]
pub(crate) struct Chunk {
    /// The first key of each bucket. A bucket ends where the next one begins.
    pub starts: Arc<Vec<Bytes>>,
    pub sums: Vec<Sum>,
    pub total: Sum,
}

impl Chunk {
    pub fn new(starts: Vec<Bytes>, sums: Vec<Sum>) -> Chunk {
        let total = sums.iter().copied().sum();
        Chunk { starts: Arc::new(starts), sums, total }
    }
}

/// An immutable copy of the buckets: cheap to clone, shared with readers.
///
/// Invariants: there is at least one chunk, no chunk is empty, starts ascend strictly over all
/// chunks, and the very first start is the empty key, so every key has exactly one bucket.
#[derive(Clone, Debug)]
pub(crate) struct CountIndex {
    pub chunks: Arc<Vec<Arc<Chunk>>>,
}

/// The position of a bucket in the index.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Place {
    pub chunk: usize,
    pub bucket: usize,
}

/// A range, split at the borders of buckets.
struct SplitRange<'a> {
    /// The part of the first bucket that must be walked ends at this key.
    head: Option<Option<&'a [u8]>>,
    /// The buckets that are entirely in the range: the first one, and the one after the last.
    whole: Option<(Place, Option<Place>)>,
    /// The part of the last bucket that must be walked begins at this key.
    tail: Option<&'a [u8]>,
}

impl CountIndex {
    /// Builds an index of these buckets with chunks of `wide` buckets.
    pub fn of(buckets: Vec<(Bytes, Sum)>, wide: usize) -> CountIndex {
        let chunk = |part: &[(Bytes, Sum)]| {
            Arc::new(Chunk::new(
                part.iter().map(|(start, _)| start.clone()).collect(),
                part.iter().map(|(_, sum)| *sum).collect(),
            ))
        };
        CountIndex { chunks: Arc::new(buckets.chunks(wide).map(chunk).collect()) }
    }

    /// The position of the bucket that contains a key.
    pub fn find(&self, key: &[u8]) -> Place {
        let chunk = self.chunks[1..].partition_point(|chunk| chunk.starts[0][..] <= *key);
        let starts = &self.chunks[chunk].starts;
        Place { chunk, bucket: starts[1..].partition_point(|start| start[..] <= *key) }
    }

    /// The first key of a bucket.
    pub fn start(&self, place: Place) -> &Bytes {
        &self.chunks[place.chunk].starts[place.bucket]
    }

    /// The end of the first bucket of `[from, to)`, if the range goes on behind it.
    pub fn border(&self, from: &[u8], to: Option<&[u8]>) -> Option<&Bytes> {
        let border = self.start(self.next(self.find(from))?);
        to.is_none_or(|to| border[..] < *to).then_some(border)
    }

    /// The number and size of the keys in a bucket.
    pub fn bucket(&self, place: Place) -> Sum {
        self.chunks[place.chunk].sums[place.bucket]
    }

    /// The position of the next bucket.
    pub fn next(&self, place: Place) -> Option<Place> {
        if place.bucket + 1 < self.chunks[place.chunk].sums.len() {
            Some(Place { bucket: place.bucket + 1, ..place })
        } else if place.chunk + 1 < self.chunks.len() {
            Some(Place { chunk: place.chunk + 1, bucket: 0 })
        } else {
            None
        }
    }

    /// The position of the previous bucket.
    pub fn previous(&self, place: Place) -> Option<Place> {
        if place.bucket > 0 {
            Some(Place { bucket: place.bucket - 1, ..place })
        } else if place.chunk > 0 {
            let chunk = place.chunk - 1;
            Some(Place { chunk, bucket: self.chunks[chunk].sums.len() - 1 })
        } else {
            None
        }
    }

    fn end(&self, end: Option<Place>) -> Place {
        end.unwrap_or(Place { chunk: self.chunks.len(), bucket: 0 })
    }

    /// The sum of all buckets from `first` up to, not including, `end`.
    fn sum(&self, first: Place, end: Option<Place>) -> Sum {
        let end = self.end(end);
        let part = |chunk: usize, from: usize, to: usize| -> Sum {
            self.chunks[chunk].sums[from..to].iter().copied().sum()
        };
        if first.chunk == end.chunk {
            return part(first.chunk, first.bucket, end.bucket);
        }
        let mut sum = part(first.chunk, first.bucket, self.chunks[first.chunk].sums.len());
        sum += self.chunks[first.chunk + 1..end.chunk].iter().map(|chunk| chunk.total).sum();
        if end.chunk < self.chunks.len() {
            sum += part(end.chunk, 0, end.bucket);
        }
        sum
    }

    /// The number of all keys.
    pub fn total(&self) -> u64 {
        self.chunks.iter().map(|chunk| chunk.total.keys).sum()
    }

    /// An upper bound for `[from, to)`: the sum of all buckets that overlap the range.
    pub fn at_most(&self, from: &[u8], to: Option<&[u8]>) -> Sum {
        if to.is_some_and(|to| to <= from) {
            return Sum::default();
        }
        let last = to.map(|to| self.find(to)).and_then(|place| self.next(place));
        self.sum(self.find(from), last)
    }

    /// A lower bound for `[from, to)`: the sum of all buckets that are entirely in the range.
    pub fn at_least(&self, from: &[u8], to: Option<&[u8]>) -> Sum {
        let whole = self.parts(from, to).whole;
        whole.map_or_else(Sum::default, |(first, end)| self.sum(first, end))
    }

    /// Splits `[from, to)` at the borders of buckets.
    fn parts<'a>(&'a self, from: &[u8], to: Option<&'a [u8]>) -> SplitRange<'a> {
        let mut parts = SplitRange { head: None, whole: None, tail: None };
        if to.is_some_and(|to| to <= from) {
            return parts;
        }
        let first = self.find(from);
        let last = to.map(|to| self.find(to));
        if last == Some(first) {
            parts.head = Some(to);
            return parts;
        }
        // The bucket of `from` is entirely in the range when its first key is `from`.
        let whole = if self.start(first)[..] == *from {
            first
        } else {
            let Some(edge) = self.next(first) else {
                parts.head = Some(to);
                return parts;
            };
            parts.head = Some(Some(self.start(edge)));
            edge
        };
        parts.whole = Some((whole, last));
        parts.tail = last.map(|last| &self.start(last)[..]);
        parts
    }

    /// The exact sum of the first `limit` keys of `[from, to)`, which lies in one bucket.
    fn walk<R: EngineRead>(
        &self,
        engine: &R,
        from: &[u8],
        to: Option<&[u8]>,
        limit: u64,
    ) -> Result<Sum, EngineError> {
        match self.bucket(self.find(from)).keys {
            0 => Ok(Sum::default()),
            _some => walk(engine, from, to, limit),
        }
    }

    /// The exact sum of `[from, to)`. `engine` must have the same state as this index.
    pub fn measure<R: EngineRead>(
        &self,
        engine: &R,
        from: &[u8],
        to: Option<&[u8]>,
    ) -> Result<Sum, EngineError> {
        let SplitRange { head, whole, tail } = self.parts(from, to);
        let mut sum = Sum::default();
        if let Some(head) = head {
            sum += self.walk(engine, from, head, u64::MAX)?;
        }
        if let Some((first, end)) = whole {
            sum += self.sum(first, end);
        }
        if let Some(to) = to.filter(|to| tail.is_some_and(|tail| tail < *to)) {
            sum += self.before(engine, to)?;
        }
        Ok(sum)
    }

    /// The exact sum of the keys before `to` in its bucket. The end of a prefix is often the end of a bucket's keys
    /// too.
    fn before<R: EngineRead>(&self, engine: &R, to: &[u8]) -> Result<Sum, EngineError> {
        let place = self.find(to);
        let end = self.next(place).map(|next| &self.start(next)[..]);
        match self.walk(engine, to, end, 1)?.keys {
            0 => Ok(self.bucket(place)),
            _some => walk(engine, self.start(place), Some(to), u64::MAX),
        }
    }

    /// The exact sum of the first `limit` keys of `[from, to)`. The range must hold more than
    /// `limit` keys.
    pub fn measure_first<R: EngineRead>(
        &self,
        engine: &R,
        from: &[u8],
        to: Option<&[u8]>,
        limit: u64,
    ) -> Result<Sum, EngineError> {
        let SplitRange { head, whole, tail } = self.parts(from, to);
        let mut sum = Sum::default();
        if let Some(head) = head {
            sum += self.walk(engine, from, head, limit)?;
        }
        let left = |sum: &Sum| limit - sum.keys;
        if let Some((first, end)) = whole {
            let end = self.end(end);
            let mut place = first;
            // Add whole chunks while the limit allows it, then whole buckets, then a part of one.
            while place < end && left(&sum) > 0 {
                let chunk = &self.chunks[place.chunk];
                if place.bucket == 0 && place.chunk < end.chunk && chunk.total.keys <= left(&sum) {
                    sum += chunk.total;
                    place.chunk += 1;
                    continue;
                }
                let bucket = self.bucket(place);
                let next = self.next(place);
                if bucket.keys <= left(&sum) {
                    sum += bucket;
                } else {
                    let edge = next.map(|next| &self.start(next)[..]);
                    sum += self.walk(engine, self.start(place), edge, left(&sum))?;
                }
                place = self.end(next);
            }
        }
        if let Some(tail) = tail.filter(|_| left(&sum) > 0) {
            sum += self.walk(engine, tail, to, left(&sum))?;
        }
        Ok(sum)
    }
}

/// Adds up the first `limit` keys of `[from, to)` one by one.
fn walk<R: EngineRead>(
    engine: &R,
    from: &[u8],
    to: Option<&[u8]>,
    limit: u64,
) -> Result<Sum, EngineError> {
    let (low, high) = current_bounds(from, to);
    let mut sum = Sum::default();
    if limit > 0 {
        for pair in engine.range(&low, Some(&high)) {
            let (key, record) = pair?;
            sum += Sum { keys: 1, bytes: weight::of_record(&key[1..], &record)? };
            if sum.keys == limit {
                break;
            }
        }
    }
    Ok(sum)
}

/// The engine keys that bound the newest versions of `[from, to)`.
pub(crate) fn current_bounds(from: &[u8], to: Option<&[u8]>) -> (Vec<u8>, Vec<u8>) {
    let high = to.map_or_else(|| vec![CURRENT + 1], |to| layout::plain(CURRENT, to));
    (layout::plain(CURRENT, from), high)
}
