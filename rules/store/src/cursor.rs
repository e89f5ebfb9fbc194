//! A cursor: the position of a watcher in the history of changes, owned by the watcher.
//!
//! A cursor holds the next revision that the watcher needs. A poll reads from the buffer of recent
//! events, or from the engine if the revision is older than the buffer. Either way the watcher gets
//! every change of its range once, in order, and no revision is split over two batches (contract
//! items 38 to 53). A cursor has no other state, so a slow or disconnected client resumes from a
//! revision. The exception is a very large revision, which takes several polls: until it is
//! complete, the cursor keeps the events found so far.
//!
//! Guarantees:
//! - Events are ordered, unique, reliable, atomic and resumable, whatever the source. Each batch
//!   has the next revision; a new cursor that starts there continues without gap or overlap.
//! - A cursor never goes beyond the revision of the view, so a response header with that revision
//!   is an upper bound for the events sent.
//! - A start in the future delivers nothing until the revision is reached. Until then the cursor
//!   does not count as synced, so it gets no progress notifications (items 42 and 51, etcd#20221).
//! - A start at the compacted revision gets the changes of that revision. An earlier start gets
//!   [`Polled::Compacted`] (item 43).

use crate::engine::{EngineError, EngineRead};
use crate::history;
use crate::history_segment::{NoSegmentCache, SegmentCache};
use crate::key_changes::{KeyChange, KeyChanges};
use crate::layout::{self, Change, HEADER, HISTORY, Header, Kind, Stamp};
use crate::records::is_record;
use crate::ring::{Entry, Ring};
use crate::view::View;
use crate::{Event, KeyRange, KeyValue};
use bytes::Bytes;
use quorate_base::mutant;

/// The maximal number of revisions with events in one batch (contract item 46).
const REVISIONS_PER_BATCH: usize = 1_000;
/// The maximal number of changes that one poll reads from a key's history or a large revision, so
/// that a poll takes milliseconds.
const CHANGES_PER_POLL: usize = 5_000;
/// The maximal number of events of a large revision per poll: each takes up to three reads.
const EVENTS_PER_POLL: usize = 250;

/// The options of a watcher.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Watch {
    /// The watched keys.
    pub range: KeyRange,
    /// Leave puts out.
    pub no_put: bool,
    /// Leave deletes out.
    pub no_delete: bool,
    /// Include the pair before each change. This only affects reads from the engine: buffered
    /// events always have the previous pair, and the host encodes events with or without it.
    pub prev_kv: bool,
}

/// An event for the client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Delivery<T> {
    /// Its revision.
    pub revision: i64,
    /// The approximate size on the wire, in bytes.
    pub size: usize,
    /// The event as the host encoded it.
    pub encoded: T,
}

/// A batch of whole revisions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Batch<T> {
    /// The events in order; may be empty.
    pub events: Vec<Delivery<T>>,
    /// All events below this revision were delivered or did not match. If it is the same as before
    /// the poll, a large revision takes more polls.
    pub next: i64,
    /// True when the start revision was reached and the view has no further events.
    pub synced: bool,
}

/// The result of a poll.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Polled<T> {
    /// The next events. Poll again at once unless the batch is synced.
    Batch(Batch<T>),
    /// The next revision was compacted: cancel the watcher with this compacted revision.
    Compacted {
        /// The compacted revision.
        revision: i64,
    },
}

/// The position of a watcher.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cursor<T> {
    watch: Watch,
    next: i64,
    /// The progress within the revision `next`, if that is a large one.
    partial: PartialRevision<T>,
    /// False until the first poll, which compares the start with the compacted revision even if the
    /// buffer still has the start.
    started: bool,
    /// Changes of the records of services are left out.
    hides_records: bool,
}

/// The progress within a revision that takes several polls.
#[derive(Clone, PartialEq, Eq, Debug)]
struct PartialRevision<T> {
    /// The number of the next change to read; 0 when the revision was not begun.
    sub: u32,
    events: Vec<Delivery<T>>,
}

impl<T> Default for PartialRevision<T> {
    fn default() -> PartialRevision<T> {
        PartialRevision { sub: 0, events: Vec::new() }
    }
}

impl<T: Clone> Cursor<T> {
    /// A watcher from the revision `start` on; 0 means after the view's revision `current`.
    ///
    /// # Panics
    /// When `start` is negative: the API refuses that (contract item 42).
    pub fn new(watch: Watch, start: i64, current: i64) -> Cursor<T> {
        assert!(start >= 0, "a watch cannot start at {start}");
        let lowered = mutant!(WATCH_307_FUTURE_START_LOWERED) && start > current;
        let next = if start == 0 || lowered { current + 1 } else { start };
        Cursor {
            watch,
            next,
            partial: PartialRevision::default(),
            started: false,
            hides_records: false,
        }
    }

    /// Leaves out the records of services, if [`View::for_user`] leaves them out of the watched range.
    pub fn for_user<V: EngineRead>(self, view: &View<V>) -> Cursor<T> {
        Cursor { hides_records: view.for_user(&self.watch.range).hides_records(), ..self }
    }

    /// The options of the watcher.
    pub fn watch(&self) -> &Watch {
        &self.watch
    }

    /// The next revision that the watcher needs.
    pub fn next(&self) -> i64 {
        self.next
    }

    /// True when the cursor is directly after `revision`.
    pub fn is_synced(&self, revision: i64) -> bool {
        self.next == revision + 1
    }

    /// Skips the revisions up to `revision`, which have no events for this watcher according to
    /// [`WatchIndex`](crate::Interests). Does nothing unless the cursor was synced at the revision
    /// `from`.
    pub fn skip(&mut self, from: i64, revision: i64) {
        if self.is_synced(from) && revision >= from && self.partial.sub == 0 {
            self.started = true;
            self.next = revision + 1;
        }
    }

    /// Returns the next events, about `budget` bytes of them but at least one revision.
    ///
    /// # Errors
    /// When the engine fails.
    pub fn poll<V: EngineRead>(
        &mut self,
        view: &View<V>,
        ring: &Ring<T>,
        encode: &impl Fn(&Event) -> T,
        budget: usize,
    ) -> Result<Polled<T>, EngineError> {
        self.poll_with(view, ring, &NoSegmentCache, encode, budget)
    }

    /// As [`Cursor::poll`], but shares what it reads from the engine with other watchers.
    ///
    /// # Errors
    /// When the engine fails.
    pub fn poll_with<V: EngineRead, P: SegmentCache<V, T>>(
        &mut self,
        view: &View<V>,
        ring: &Ring<T>,
        past: &P,
        encode: &impl Fn(&Event) -> T,
        budget: usize,
    ) -> Result<Polled<T>, EngineError> {
        let current = view.revision();
        if self.next > current {
            let synced = self.is_synced(current);
            return Ok(Polled::Batch(Batch { events: Vec::new(), next: self.next, synced }));
        }
        let in_ring = ring.first() <= self.next && self.next <= ring.last();
        if self.next < view.compacted() && !(self.started && in_ring) {
            return Ok(Polled::Compacted { revision: view.compacted() });
        }
        self.started = true;
        if mutant!(WATCH_306_GAP_BEHIND_RING) {
            self.next = self.next.max(ring.first());
        }
        let events = if in_ring {
            self.partial = PartialRevision::default();
            self.read_ring(ring, current.min(ring.last()), budget)
        } else if self.watch.range.is_single() && self.next > view.compacted() {
            self.read_key(view, encode, budget)?
        } else {
            self.read_past(view, past, encode, budget)?
        };
        let synced = self.is_synced(current) || mutant!(WATCH_312_PROGRESS_AHEAD);
        Ok(Polled::Batch(Batch { events, next: self.next, synced }))
    }

    fn wants(&self, key: &[u8], delete: bool) -> bool {
        let filtered = if delete { self.watch.no_delete } else { self.watch.no_put };
        !filtered && self.watch.range.contains(key) && !(self.hides_records && is_record(key))
    }

    fn read_ring(&mut self, ring: &Ring<T>, last: i64, budget: usize) -> Vec<Delivery<T>> {
        let (mut events, mut bytes) = (Vec::new(), 0);
        let last = last.min(self.next + REVISIONS_PER_BATCH as i64 - 1);
        while self.next <= last && bytes < budget {
            let revision = self.next;
            for entry in ring.get(revision).expect("checked to be in the ring") {
                let begun = |last: &Delivery<T>| last.revision == revision;
                let split = mutant!(WATCH_308_REVISION_SPLIT) && events.len() > 1;
                if split && events.last().is_some_and(begun) {
                    break;
                }
                if self.wants(&entry.key, entry.delete) {
                    bytes += entry.size;
                    let Entry { size, encoded, .. } = entry.clone();
                    events.push(Delivery { revision, size, encoded });
                }
            }
            self.next += 1;
        }
        events
    }

    /// Reads the log of changes, from a cached segment if there is one.
    fn read_past<V: EngineRead, P: SegmentCache<V, T>>(
        &mut self,
        view: &View<V>,
        past: &P,
        encode: &impl Fn(&Event) -> T,
        budget: usize,
    ) -> Result<Vec<Delivery<T>>, EngineError> {
        let (mut events, mut bytes) = (Vec::new(), 0);
        let (mut revision, mut with_events) = (self.next, 0);
        let mut last_with_events = 0;
        if self.partial.sub > 0 {
            return self.read_large(view, encode);
        }
        let from = self.next - i64::from(mutant!(WATCH_313_GOES_BACK));
        let Some(held) = past.hold(view, from)? else {
            return self.read_large(view, encode);
        };
        let stretch = past.stretch(&held);
        for (at, change) in stretch.of(&self.watch.range, from) {
            if change.at.revision > view.revision() {
                break;
            }
            if change.at.revision != revision {
                // The previous revision is complete, so the batch may end here.
                revision = change.at.revision;
                if bytes >= budget || with_events >= REVISIONS_PER_BATCH {
                    self.next = revision;
                    return Ok(events);
                }
            }
            if !self.wants(&change.key, change.kind == Kind::Delete) {
                continue;
            }
            let make = || {
                let event = self.event(view, change.clone())?;
                Ok(event.map(|event| Entry::new(&event, encode)))
            };
            if let Some(entry) = past.entry(&held, at, self.watch.prev_kv, make)? {
                bytes += entry.size;
                with_events += usize::from(last_with_events != revision);
                last_with_events = revision;
                events.push(Delivery { revision, size: entry.size, encoded: entry.encoded });
            }
        }
        self.next = stretch.next().min(view.revision() + 1);
        Ok(events)
    }

    /// Reads a part of a very large revision from the log of changes. Only the events for this
    /// watcher are kept in memory.
    fn read_large<V: EngineRead>(
        &mut self,
        view: &View<V>,
        encode: &impl Fn(&Event) -> T,
    ) -> Result<Vec<Delivery<T>>, EngineError> {
        let (revision, mut looked, mut made) = (self.next, 0, 0);
        let from = Stamp { revision, sub: self.partial.sub };
        for change in view.reader().changes_from(from, revision) {
            let change = change?;
            if looked == CHANGES_PER_POLL || made == EVENTS_PER_POLL {
                self.partial.sub = change.at.sub;
                return Ok(Vec::new());
            }
            looked += 1;
            if self.wants(&change.key, change.kind == Kind::Delete)
                && let Some(event) = self.event(view, change)?
            {
                made += 1;
                let Entry { size, encoded, .. } = Entry::new(&event, encode);
                self.partial.events.push(Delivery { revision, size, encoded });
            }
        }
        self.next = revision + 1;
        Ok(std::mem::take(&mut self.partial).events)
    }

    /// Reads the history of the watched key.
    fn read_key<V: EngineRead>(
        &mut self,
        view: &View<V>,
        encode: &impl Fn(&Event) -> T,
        budget: usize,
    ) -> Result<Vec<Delivery<T>>, EngineError> {
        let mut changes = KeyChanges::new(view.engine(), &self.watch.range.key, self.next);
        let (mut events, mut bytes, mut looked) = (Vec::new(), 0, 0);
        let mut revision = self.next;
        while let Some(KeyChange { at, put, prev }) = changes.next()? {
            if at.revision != revision {
                revision = at.revision;
                let full = bytes >= budget || events.len() >= REVISIONS_PER_BATCH;
                if full || looked >= CHANGES_PER_POLL {
                    self.next = revision;
                    return Ok(events);
                }
            }
            looked += 1;
            let (key, delete) = (&self.watch.range.key, put.is_none());
            if !self.wants(key, delete) {
                continue;
            }
            let gone =
                || KeyValue { key: key.clone(), mod_revision: revision, ..KeyValue::default() };
            let prev = prev.filter(|_| self.watch.prev_kv);
            let event = Event { delete, kv: put.unwrap_or_else(gone), prev };
            let entry = Entry::new(&event, encode);
            bytes += entry.size;
            events.push(Delivery { revision, size: entry.size, encoded: entry.encoded });
        }
        self.next = view.revision() + 1;
        Ok(events)
    }

    /// Builds the event of an entry in the log of changes. `None` for a put whose version was
    /// deleted: compactions of earlier releases deleted it when a later change in the same,
    /// compacted revision replaced it.
    fn event<V: EngineRead>(
        &self,
        view: &View<V>,
        change: Change,
    ) -> Result<Option<Event>, EngineError> {
        let Change { at, kind, key, .. } = change;
        let delete = kind == Kind::Delete;
        let kv = if delete {
            KeyValue { key, mod_revision: at.revision, ..KeyValue::default() }
        } else {
            match version_begun_at(view.engine(), &key, at)? {
                Some(kv) => kv,
                None => return Ok(None),
            }
        };
        // The pair before a change at the compacted revision may already be deleted. Always leave
        // it out, whatever the progress of the compaction (contract item 48).
        let wanted = self.watch.prev_kv && at.revision > view.compacted();
        let prev = match kind {
            Kind::Update | Kind::Delete if wanted => version_ended_at(view.engine(), &kv.key, at)?,
            Kind::Create | Kind::Update | Kind::Delete => None,
        };
        Ok(Some(Event { delete, kv, prev }))
    }
}

fn pair(key: &Bytes, record: &Bytes) -> Result<KeyValue, EngineError> {
    let header = Header::read(record)?;
    Ok(KeyValue {
        key: key.clone(),
        value: record.slice(HEADER..),
        create_revision: header.create,
        mod_revision: header.begun.revision,
        version: header.version,
        lease: header.lease,
    })
}

fn version_begun_at<V: EngineRead>(
    engine: &V,
    key: &Bytes,
    at: Stamp,
) -> Result<Option<KeyValue>, EngineError> {
    if let Some(version) = history::one_newest(engine, key)?
        && version.header.begun == at
    {
        return pair(key, &version.record).map(Some);
    }
    // The version ended later: it is the first history entry of the key that ended after `at`.
    let mut low = vec![HISTORY];
    layout::escape(key, &mut low);
    let mut high = low.clone();
    Stamp { sub: at.sub + 1, ..at }.write(&mut low);
    high.extend_from_slice(&[0xff; 12]);
    match engine.range(&low, Some(&high)).next() {
        None => Ok(None),
        Some(found) => {
            let (_, record) = found?;
            Ok(Some(pair(key, &record)?).filter(|_| Header::read(&record).unwrap().begun == at))
        }
    }
}

fn version_ended_at<V: EngineRead>(
    engine: &V,
    key: &Bytes,
    at: Stamp,
) -> Result<Option<KeyValue>, EngineError> {
    let mut exact = vec![HISTORY];
    layout::escape(key, &mut exact);
    at.write(&mut exact);
    engine.get(&exact)?.map(|record| pair(key, &record)).transpose()
}
