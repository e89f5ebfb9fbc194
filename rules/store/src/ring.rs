//! A buffer of the newest events, encoded once for all watchers.
//!
//! The host pushes each published batch, and watchers that keep up are served from this buffer
//! without reading the engine. The buffer holds whole revisions and drops the oldest when it
//! exceeds its size. A watcher that falls behind the buffer reads the engine. So a slow watcher
//! costs a cursor and not a queue, and a delete of a million keys takes no memory here.

use crate::{Event, LargeRevision};
use bytes::Bytes;
use std::collections::VecDeque;

/// The memory that the buffer needs per event, besides the encoded event.
const OVERHEAD: usize = 160;

/// One event, as the host encoded it.
#[derive(Clone, Debug)]
pub struct Entry<T> {
    /// The key that changed.
    pub key: Bytes,
    /// True for a delete.
    pub delete: bool,
    /// The approximate size on the wire, including the previous pair.
    pub size: usize,
    /// The encoded event.
    pub encoded: T,
}

impl<T> Entry<T> {
    pub(crate) fn new(event: &Event, encode: &impl Fn(&Event) -> T) -> Entry<T> {
        Entry {
            key: event.kv.key.clone(),
            delete: event.delete,
            size: size_of(event),
            encoded: encode(event),
        }
    }
}

/// The memory that an event takes in the buffer, in bytes.
pub(crate) fn cost_of(event: &Event) -> usize {
    size_of(event) + OVERHEAD
}

fn size_of(event: &Event) -> usize {
    let prev = event.prev.as_ref().map_or(0, |kv| kv.key.len() + kv.value.len());
    event.kv.key.len() + event.kv.value.len() + prev + 32
}

/// The buffered revisions `first..=last`, without gaps.
#[derive(Debug)]
pub struct Ring<T> {
    revisions: VecDeque<Vec<Entry<T>>>,
    /// The oldest revision in `revisions`.
    first: i64,
    bytes: usize,
    limit: usize,
}

impl<T> Ring<T> {
    /// An empty buffer of about `limit` bytes for the revisions after `revision`, which is the
    /// revision of the current view.
    pub fn after(revision: i64, limit: usize) -> Ring<T> {
        Ring { revisions: VecDeque::new(), first: revision + 1, bytes: 0, limit }
    }

    /// The oldest revision held; the next expected one when the buffer is empty.
    pub fn first(&self) -> i64 {
        self.first
    }

    /// The newest revision that was pushed.
    pub fn last(&self) -> i64 {
        self.first + self.revisions.len() as i64 - 1
    }

    /// The approximate memory in use, in bytes.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Appends the events of a published batch and calls `encode` once for each event that fits. An
    /// unlisted revision empties the buffer, because the buffer has no gaps.
    ///
    /// # Panics
    /// When a revision is missing or comes twice: a watcher would miss it or see it twice.
    pub fn push(
        &mut self,
        events: &[Event],
        unlisted: &[LargeRevision],
        encode: impl Fn(&Event) -> T,
    ) {
        let mut unlisted = unlisted.iter().peekable();
        for revision in events.chunk_by(|a, b| a.kv.mod_revision == b.kv.mod_revision) {
            let number = revision[0].kv.mod_revision;
            while let Some(named) = unlisted.next_if(|named| named.revision < number) {
                self.pass_over_unlisted(named);
            }
            let bytes: usize = revision.iter().map(cost_of).sum();
            if bytes > self.limit {
                self.pass_over(number);
                continue;
            }
            assert_eq!(number, self.last() + 1, "revisions come one after the other");
            self.bytes += bytes;
            self.revisions.push_back(revision.iter().map(|e| Entry::new(e, &encode)).collect());
        }
        unlisted.for_each(|named| self.pass_over_unlisted(named));
        while self.bytes > self.limit {
            let oldest = self.revisions.pop_front().expect("bytes are of revisions");
            self.bytes -= cost(&oldest);
            self.first += 1;
        }
    }

    fn pass_over_unlisted(&mut self, named: &LargeRevision) {
        if named.first.is_empty() && named.revision > self.last() {
            self.first = named.revision;
            self.revisions.clear();
        }
        self.pass_over(named.revision);
    }

    fn pass_over(&mut self, revision: i64) {
        assert_eq!(revision, self.last() + 1, "revisions come one after the other");
        (self.first, self.bytes) = (revision + 1, 0);
        self.revisions.clear();
    }

    /// The events of a revision, if it is held.
    pub fn get(&self, revision: i64) -> Option<&[Entry<T>]> {
        let at = usize::try_from(revision - self.first).ok()?;
        self.revisions.get(at).map(Vec::as_slice)
    }
}

fn cost<T>(entries: &[Entry<T>]) -> usize {
    entries.iter().map(|entry| entry.size + OVERHEAD).sum()
}
