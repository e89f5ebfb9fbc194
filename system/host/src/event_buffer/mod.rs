//! The event buffer: recent events for watchers, encoded once.
//!
//! The first watcher that sends an event encodes it, and all others share the encoding. Without watchers
//! nothing is encoded.

mod history_cache;

use crate::View;
use crate::stats::Counter;
use crate::watch_index::WatchNotifier;
use bytes::{Bytes, BytesMut};
use history_cache::HistoryCache;
use quorate_store::{Cursor, EngineError, Event, KeyValue, LargeRevision, Polled, Ring};
use quorate_wire::etcd::mvccpb::event::EventType;
use quorate_wire::raw::{KeyValueRef, append_watch_event};
use std::sync::{Arc, OnceLock, RwLock};

/// Bytes of recent events in memory. Watchers that read only these do not touch the engine.
const RING_BYTES: usize = 4 << 20;

/// Options of the applier: revisions with more changes than the buffer holds are not listed event by event.
pub(crate) const STORE: quorate_store::Options =
    quorate_store::Options { events: Some(RING_BYTES) };

/// How many keys of a revision are looked up in the watch index under one lock.
const KEYS_AT_ONCE: usize = 1_000;

/// An event with its two encodings as elements of `WatchResponse.events`.
pub struct EncodedEvent {
    event: Event,
    plain: OnceLock<Bytes>,
    with_prev: OnceLock<Bytes>,
}

fn borrow(pair: &KeyValue) -> KeyValueRef<'_> {
    KeyValueRef {
        key: &pair.key,
        create_revision: pair.create_revision,
        mod_revision: pair.mod_revision,
        version: pair.version,
        value: &pair.value,
        lease: pair.lease,
    }
}

impl EncodedEvent {
    fn new(event: &Event) -> Arc<EncodedEvent> {
        Arc::new(EncodedEvent {
            event: event.clone(),
            plain: OnceLock::new(),
            with_prev: OnceLock::new(),
        })
    }

    /// A copy that owns its bytes. Bytes read from the engine would keep whole blocks in memory.
    pub(crate) fn detached(&self) -> Arc<EncodedEvent> {
        let own = |bytes: &Bytes| Bytes::copy_from_slice(bytes);
        let pair = |pair: &KeyValue| KeyValue {
            key: own(&pair.key),
            value: own(&pair.value),
            ..pair.clone()
        };
        let Event { delete, kv, prev } = &self.event;
        EncodedEvent::new(&Event { delete: *delete, kv: pair(kv), prev: prev.as_ref().map(pair) })
    }

    /// The change itself.
    pub fn event(&self) -> &Event {
        &self.event
    }

    /// The encoded event, with the previous pair or without.
    pub fn bytes(&self, prev: bool) -> Bytes {
        let before = self.event.prev.as_ref().filter(|_| prev);
        let slot = if before.is_some() { &self.with_prev } else { &self.plain };
        let encode = || {
            let kind = if self.event.delete { EventType::Delete } else { EventType::Put };
            let mut out = BytesMut::new();
            append_watch_event(kind, borrow(&self.event.kv), before.map(borrow), &mut out);
            out.freeze()
        };
        slot.get_or_init(encode).clone()
    }
}

/// The recent events of a member, and the index of the watchers that they concern.
pub struct EventBuffer {
    ring: RwLock<Ring<Arc<EncodedEvent>>>,
    watch_index: Arc<WatchNotifier>,
    history: HistoryCache,
}

impl EventBuffer {
    /// An event buffer for the revisions after `revision`.
    pub fn new(revision: i64) -> EventBuffer {
        EventBuffer {
            ring: RwLock::new(Ring::after(revision, RING_BYTES)),
            watch_index: Arc::new(WatchNotifier::after(revision)),
            history: HistoryCache::default(),
        }
    }

    /// Adds the changes of a batch. [`EventBuffer::wake`] wakes the watchers once the view shows the changes.
    ///
    /// # Errors
    /// When the engine fails.
    pub fn push(
        &self,
        events: &[Event],
        unlisted: &[LargeRevision],
        view: &View,
    ) -> Result<(), EngineError> {
        if events.is_empty() && unlisted.is_empty() {
            return Ok(());
        }
        let mut ring = self.ring.write().expect("no holder of this lock panics");
        ring.push(events, unlisted, EncodedEvent::new);
        drop(ring);
        self.watch_index.announce(events);
        for named in unlisted.iter().filter(|named| self.watch_index.announce_unlisted(named)) {
            // The keys are read once here. Otherwise each watcher of a range among them would read them all
            // to find that none concerns it.
            let mut keys = view.keys_changed(named.revision).peekable();
            while keys.peek().is_some() {
                let some: Result<Vec<_>, _> = keys.by_ref().take(KEYS_AT_ONCE).collect();
                self.watch_index.announce_keys(named.revision, &some?);
            }
        }
        Ok(())
    }

    /// Empties the buffer, because the state is being replaced. [`WatchNotifier::reset`] tells the watchers once the
    /// view shows the new state.
    pub fn reset(&self, revision: i64) {
        let mut ring = self.ring.write().expect("no holder of this lock panics");
        *ring = Ring::after(revision, RING_BYTES);
        drop(ring);
        self.history.clear();
    }

    /// How often the log of changes was read for watchers.
    pub fn log_reads(&self) -> &Counter {
        &self.history.reads
    }

    /// The watch index.
    pub fn ears(&self) -> &Arc<WatchNotifier> {
        &self.watch_index
    }

    /// Wakes the watchers that the added events concern. Call it when the view shows the events.
    pub fn wake(&self) {
        self.watch_index.wake();
    }

    /// Advances a cursor over the view and the recent events.
    ///
    /// # Errors
    /// When the engine fails.
    pub fn poll(
        &self,
        cursor: &mut Cursor<Arc<EncodedEvent>>,
        view: &View,
        budget: usize,
    ) -> Result<Polled<Arc<EncodedEvent>>, EngineError> {
        let ring = self.ring.read().expect("no holder of this lock panics");
        if cursor.next() < ring.first() {
            // Reading from the engine takes long: the lock is released first.
            drop(ring);
            let nothing = Ring::after(view.revision(), 0);
            return cursor.poll_with(view, &nothing, &self.history, &EncodedEvent::new, budget);
        }
        cursor.poll_with(view, &ring, &self.history, &EncodedEvent::new, budget)
    }
}
