//! Collects the events of a batch for watchers.
//!
//! Each event has the pairs before and after the change, so a watcher that keeps up never reads the
//! engine. A very large revision (a delete of a million keys) would need memory for all its events,
//! even if nobody watches. Such a revision is reported as [`LargeRevision`], with the first and the last
//! key that it changed. Its watchers read it from the log of changes in small steps.

use crate::Event;
use crate::ring::cost_of;
use bytes::Bytes;

/// A revision whose events are too large to be listed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LargeRevision {
    /// The revision.
    pub revision: i64,
    /// The smallest key that it changed.
    pub first: Bytes,
    /// The greatest key that it changed.
    pub last: Bytes,
}

impl LargeRevision {
    /// Says that the revisions up to this one were skipped. They have no changes, so both keys are empty.
    pub(crate) fn skipped_to(revision: i64) -> LargeRevision {
        LargeRevision { revision, first: Bytes::new(), last: Bytes::new() }
    }

    fn widen(&mut self, key: &Bytes) {
        if *key < self.first {
            self.first = key.clone();
        }
        if *key > self.last {
            self.last = key.clone();
        }
    }
}

/// The events since the last publish.
#[derive(Debug, Default)]
pub(crate) struct BatchEvents {
    pub listed: Vec<Event>,
    pub unlisted: Vec<LargeRevision>,
    /// The revision being collected, the index of its first event, and the size of its events.
    revision: i64,
    begins: usize,
    bytes: usize,
}

impl BatchEvents {
    /// Adds a change of `revision`, which never decreases between calls. The events of one revision
    /// are listed up to `limit` bytes; after that `event` is not called for it.
    pub fn add(&mut self, revision: i64, key: &Bytes, limit: usize, event: impl FnOnce() -> Event) {
        if self.revision != revision {
            (self.revision, self.begins, self.bytes) = (revision, self.listed.len(), 0);
        }
        let newest = self.unlisted.last_mut();
        if let Some(named) = newest.filter(|named| named.revision == revision) {
            return named.widen(key);
        }
        let event = event();
        self.bytes += cost_of(&event);
        self.listed.push(event);
        if self.bytes > limit {
            let mut keys = self.listed.drain(self.begins..).map(|event| event.kv.key);
            let key = keys.next().expect("one was just added");
            let mut named = LargeRevision { revision, first: key.clone(), last: key };
            keys.for_each(|key| named.widen(&key));
            self.unlisted.push(named);
        }
    }

    /// Returns all events and resets the collection.
    pub fn take(&mut self) -> (Vec<Event>, Vec<LargeRevision>) {
        self.revision = 0;
        (std::mem::take(&mut self.listed), std::mem::take(&mut self.unlisted))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::KeyValue;

    fn event(revision: i64, key: &'static str, bytes: usize) -> Event {
        let (key, value) = (Bytes::from(key), vec![0; bytes].into());
        let kv = KeyValue { key, value, mod_revision: revision, ..KeyValue::default() };
        Event { delete: false, kv, prev: None }
    }

    #[test]
    fn a_large_revision_is_not_listed_but_its_neighbours_are() {
        let mut events = BatchEvents::default();
        let changes = [(2, "z", 10), (3, "m", 900), (3, "b", 900), (3, "x", 10), (4, "a", 999)];
        for (revision, key, bytes) in changes {
            let event = event(revision, key, bytes);
            events.add(revision, &event.kv.key.clone(), 1_500, || event);
        }
        let (listed, unlisted) = events.take();
        let listed: Vec<_> = listed.iter().map(|event| event.kv.mod_revision).collect();
        assert_eq!(listed, [2, 4]);
        assert_eq!(unlisted, [LargeRevision { revision: 3, first: "b".into(), last: "x".into() }]);
        assert_eq!(events.take(), (Vec::new(), Vec::new()));
    }
}
