//! Caches parts of the log of changes for watchers that read the past.
//!
//! After a restart of its clients, or of another member, a thousand watchers may continue from about the same
//! old revision. The log of changes is read for the first of them, in segments. The newest few segments are
//! kept for the others, with the events that were built from them, up to a bound of bytes. Watchers at the
//! same pace therefore share the work.
//!
//! Segments begin at round revisions, so that watchers that are some revisions apart use the same ones. No
//! watcher waits for the read of another: two that arrive at the same moment both read.

use crate::View;
use crate::event_buffer::EncodedEvent;
use crate::stats::Counter;
use quorate_storage::engine;
use quorate_store::{EngineError, Entry, HistorySegment, SegmentCache};
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Number of cached segments.
const KEPT: usize = 4;

/// Bytes of events that are cached with each segment.
const EVENT_BYTES: usize = 2 << 20;

/// Memory that an event takes besides its bytes.
const OVERHEAD: usize = 320;

/// Segments begin at multiples of this revision.
const ROUND: i64 = 1_024;

type Event = Entry<Arc<EncodedEvent>>;

/// Events built from a segment, by their position and by whether they have the previous pair.
#[derive(Default)]
struct BuiltEvents {
    events: BTreeMap<(usize, bool), Event>,
    bytes: usize,
}

/// A segment with the events that were built from it.
pub struct CachedSegment {
    stretch: HistorySegment,
    built: Mutex<BuiltEvents>,
}

/// The segments that were read last.
#[derive(Default)]
pub struct HistoryCache {
    segments: Mutex<VecDeque<Arc<CachedSegment>>>,
    /// How often the log of changes was read.
    pub reads: Counter,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl HistoryCache {
    /// Empties the cache, because the state is being replaced.
    pub fn clear(&self) {
        lock(&self.segments).clear();
    }

    fn known(&self, from: i64) -> Option<Arc<CachedSegment>> {
        let mut segments = lock(&self.segments);
        let at = segments.iter().position(|segment| segment.stretch.covers(from))?;
        let found = segments.remove(at)?;
        segments.push_front(found.clone());
        Some(found)
    }

    fn read(&self, view: &View, from: i64) -> Result<Option<HistorySegment>, EngineError> {
        self.reads.count();
        view.stretch(from)
    }
}

impl SegmentCache<engine::View, Arc<EncodedEvent>> for HistoryCache {
    type Held = Arc<CachedSegment>;

    fn stretch<'a>(&self, held: &'a Arc<CachedSegment>) -> &'a HistorySegment {
        &held.stretch
    }

    fn hold(&self, view: &View, from: i64) -> Result<Option<Arc<CachedSegment>>, EngineError> {
        if let Some(known) = self.known(from) {
            return Ok(Some(known));
        }
        let round = (from / ROUND * ROUND).max(view.compacted()).min(from);
        let mut stretch = self.read(view, round)?.filter(|stretch| stretch.covers(from));
        if stretch.is_none() && round < from {
            // Revisions with many changes lie between `round` and `from`.
            stretch = self.read(view, from)?;
        }
        let Some(stretch) = stretch else { return Ok(None) };
        let segment = Arc::new(CachedSegment { stretch, built: Mutex::default() });
        let mut segments = lock(&self.segments);
        segments.push_front(segment.clone());
        segments.truncate(KEPT);
        Ok(Some(segment))
    }

    fn entry(
        &self,
        held: &Arc<CachedSegment>,
        at: usize,
        prev: bool,
        make: impl FnOnce() -> Result<Option<Event>, EngineError>,
    ) -> Result<Option<Event>, EngineError> {
        if let Some(built) = lock(&held.built).events.get(&(at, prev)) {
            return Ok(Some(built.clone()));
        }
        let Some(event) = make()? else { return Ok(None) };
        // The event is kept twice: as a pair and encoded.
        let size = 2 * event.size + OVERHEAD;
        let mut built = lock(&held.built);
        if built.bytes + size > EVENT_BYTES || built.events.contains_key(&(at, prev)) {
            return Ok(Some(event));
        }
        let event = Entry { encoded: event.encoded.detached(), ..event };
        built.bytes += size;
        built.events.insert((at, prev), event.clone());
        Ok(Some(event))
    }
}
