//! A cached segment of the log of changes, shared by the watchers that read the same revisions.
//!
//! Watchers that reconnect after a while are at about the same revision, older than the buffer of
//! recent events. Each of them needs only the few changes of its own keys. A segment holds some
//! thousand changes, in order and with an index by key, so a watcher finds its changes without
//! looking at the others. The host decides which segments are cached, and for how long ([`SegmentCache`]).
//! The simulator caches none.

use crate::KeyRange;
use crate::engine::{EngineError, EngineRead};
use crate::layout::Change;
use crate::reader;
use crate::ring::Entry;
use crate::view::View;
use bytes::Bytes;

/// A segment ends with the revision that reaches this number of changes.
const CHANGES: usize = 5_000;

/// A revision with more changes than this is not cached in a segment.
const LARGE: usize = 5_000;

/// Some consecutive, complete revisions of the log of changes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HistorySegment {
    first: i64,
    next: i64,
    changes: Vec<Change>,
    /// Indices into `changes`, in the order of the keys.
    by_key: Vec<u32>,
}

impl HistorySegment {
    /// True when the segment contains this revision.
    pub fn covers(&self, revision: i64) -> bool {
        self.first <= revision && revision < self.next
    }

    /// The first revision after the segment.
    pub fn next(&self) -> i64 {
        self.next
    }

    /// The number of changes: each takes about a hundred bytes, besides its key.
    pub fn len(&self) -> usize {
        self.changes.len()
    }

    /// True when the segment has no changes.
    pub fn is_empty(&self) -> bool {
        self.changes.is_empty()
    }

    /// The changes of a key range from a revision on, in order, each with its index in the segment.
    pub(crate) fn of<'a>(
        &'a self,
        range: &KeyRange,
        from: i64,
    ) -> impl Iterator<Item = (usize, &'a Change)> + use<'a> {
        let (low, high) = match range.is_single() {
            true => (&range.key[..], Some([&range.key[..], &[0]].concat())),
            false => {
                let (low, high) = reader::bounds(range);
                (low, high.map(<[u8]>::to_vec))
            }
        };
        let key = |at: &u32| &self.changes[*at as usize].key[..];
        let first = self.by_key.partition_point(|at| key(at) < low);
        let end = high.map_or(self.by_key.len(), |high| {
            self.by_key.partition_point(|at| key(at) < &high[..])
        });
        let mut places = self.by_key[first..end.max(first)].to_vec();
        places.sort_unstable();
        let found = places.into_iter().map(|at| (at as usize, &self.changes[at as usize]));
        found.skip_while(move |(_, change)| change.at.revision < from)
    }
}

impl<V: EngineRead> View<V> {
    /// Reads a segment of the log of changes that begins with the revision `from`. The segment ends
    /// when it is long enough, at the end of the log, or before a revision with too many changes.
    /// `None` when the revision `from` itself has too many.
    ///
    /// # Errors
    /// When the engine fails.
    pub fn stretch(&self, from: i64) -> Result<Option<HistorySegment>, EngineError> {
        let (mut changes, mut next) = (Vec::<Change>::new(), self.revision() + 1);
        // The index of the first change of the revision being read.
        let mut begins = 0;
        for change in self.reader().changes(from, self.revision()) {
            let change = change?;
            let revision = change.at.revision;
            if changes.last().is_some_and(|last| last.at.revision < revision) {
                begins = changes.len();
                if begins >= CHANGES {
                    next = revision;
                    break;
                }
            }
            if changes.len() - begins == LARGE {
                (next, _) = (revision, changes.truncate(begins));
                break;
            }
            // Copy the key: it is a slice of a larger buffer, which would stay in memory with it.
            changes.push(Change { key: Bytes::copy_from_slice(&change.key), ..change });
        }
        if next <= from {
            return Ok(None);
        }
        let mut by_key: Vec<u32> = (0..).take(changes.len()).collect();
        by_key.sort_by(|a, b| changes[*a as usize].key.cmp(&changes[*b as usize].key));
        Ok(Some(HistorySegment { first: from, next, changes, by_key }))
    }
}

/// A cache of log segments and encoded events that watchers share.
pub trait SegmentCache<V: EngineRead, T> {
    /// A segment with the events that were encoded from it.
    type Held;

    /// The segment of a cached item.
    fn stretch<'a>(&self, held: &'a Self::Held) -> &'a HistorySegment;

    /// Returns a segment with the revision `from`, which is not compacted in the view; the segment
    /// may come from another view. `None` when the revision is too large for a segment.
    ///
    /// # Errors
    /// When the engine fails.
    fn hold(&self, view: &View<V>, from: i64) -> Result<Option<Self::Held>, EngineError>;

    /// Returns the event of the change at index `at`, with the previous pair if `prev` is set.
    /// Calls `make` if the event is not cached.
    ///
    /// # Errors
    /// The error of `make`.
    fn entry(
        &self,
        held: &Self::Held,
        at: usize,
        prev: bool,
        make: impl FnOnce() -> Result<Option<Entry<T>>, EngineError>,
    ) -> Result<Option<Entry<T>>, EngineError>;
}

/// No cache: every watcher reads for itself.
#[derive(Clone, Copy, Debug)]
pub struct NoSegmentCache;

impl<V: EngineRead, T> SegmentCache<V, T> for NoSegmentCache {
    type Held = HistorySegment;

    fn stretch<'a>(&self, held: &'a HistorySegment) -> &'a HistorySegment {
        held
    }

    fn hold(&self, view: &View<V>, from: i64) -> Result<Option<HistorySegment>, EngineError> {
        view.stretch(from)
    }

    fn entry(
        &self,
        _: &HistorySegment,
        _: usize,
        _: bool,
        make: impl FnOnce() -> Result<Option<Entry<T>>, EngineError>,
    ) -> Result<Option<Entry<T>>, EngineError> {
        make()
    }
}
