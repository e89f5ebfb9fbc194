//! Follows changes of keys from inside the server, as a watcher does. The watch index wakes the follower when one of
//! its keys has changed ([`StreamWatches`]); nothing here polls.

use crate::service::Service;
use quorate_host::{EncodedEvent, StreamWatches};
use quorate_store::{Cursor, Delivery, KeyRange, Polled, Watch};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::Arc;
use tonic::Status;

/// Bytes of events that are read before other tasks get a turn.
const BUDGET: usize = 1 << 20;

/// What a follower receives.
pub enum Followed {
    /// Changes in one of the ranges, as whole revisions in order, and the revision of the view that they were read from.
    #[allow(missing_docs)]
    Events { events: Vec<Delivery<Arc<EncodedEvent>>>, revision: i64 },
    /// Some changes were compacted before they were read: the caller must read the state again.
    Compacted,
}

/// Follows the changes in some ranges of keys.
pub struct Follow {
    service: Arc<Service>,
    index_entry: StreamWatches,
    cursors: BTreeMap<i64, Cursor<Arc<EncodedEvent>>>,
    /// Cursors with unread changes, each with the revision up to which it has them.
    behind: BTreeMap<i64, i64>,
    /// Up to this revision, the other cursors have no changes.
    seen: i64,
    /// The epoch of the shard's map when the shard was last found to own the ranges.
    epoch: u64,
}

impl Follow {
    /// Follows the changes in these ranges after `revision`. Changes in different ranges have no order.
    pub fn after(
        service: &Arc<Service>,
        ranges: impl IntoIterator<Item = KeyRange>,
        revision: i64,
    ) -> Follow {
        let mut index_entry = StreamWatches::new(service.host.feed().ears());
        let mut cursors = BTreeMap::new();
        for (id, range) in (0..).zip(ranges) {
            index_entry.listen(id, &range, revision + 1);
            let watch = Watch { range, no_put: false, no_delete: false, prev_kv: false };
            cursors.insert(id, Cursor::new(watch, revision + 1, revision));
        }
        Follow {
            service: service.clone(),
            index_entry,
            cursors,
            behind: BTreeMap::new(),
            seen: revision,
            epoch: 0,
        }
    }

    /// Takes the changes up to a revision from the watch index.
    fn take_changes(&mut self, revision: i64) {
        let changes = self.index_entry.take(revision);
        for (id, (first, last)) in changes.touched {
            self.mark_behind(id, first - 1, last);
        }
        if changes.all {
            let all: Vec<i64> = self.cursors.keys().copied().collect();
            all.into_iter().for_each(|id| self.mark_behind(id, self.seen, revision));
        }
        self.seen = revision.max(self.seen);
    }

    /// Records that a cursor has changes up to the revision `until`. A cursor that had none skips the revisions up to
    /// `idle`.
    fn mark_behind(&mut self, id: i64, idle: i64, until: i64) {
        let cursor = self.cursors.get_mut(&id).expect("it listens");
        if !self.behind.contains_key(&id) && cursor.next() <= idle {
            cursor.skip(cursor.next() - 1, idle);
        }
        let end = self.behind.entry(id).or_insert(until);
        *end = until.max(*end);
    }

    /// The newest revision, if the follower has received all changes up to it.
    pub fn caught_up(&mut self) -> Option<i64> {
        self.take_changes(self.service.view().revision());
        self.behind.is_empty().then_some(self.seen)
    }

    /// Waits for the next changes. Cancel-safe.
    ///
    /// # Errors
    /// When the engine fails, or when the keys have moved to another shard.
    pub async fn next(&mut self) -> Result<Followed, Status> {
        loop {
            let view = self.service.view();
            if view.shard().map.epoch != self.epoch {
                let mut ranges = self.cursors.values().map(|cursor| &cursor.watch().range);
                ranges.try_for_each(|range| {
                    crate::access::caller::check_owner(&view, range.into())
                })?;
                self.epoch = view.shard().map.epoch;
            }
            self.take_changes(view.revision());
            let Some((&id, &until)) = self.behind.first_key_value() else {
                poll_fn(|context| self.index_entry.poll_called(context)).await;
                self.service.queue_wakes.count();
                continue;
            };
            let cursor = self.cursors.get_mut(&id).expect("it is behind");
            let polled = self.service.host.feed().poll(cursor, &view, BUDGET);
            match polled.map_err(|error| Status::internal(error.to_string()))? {
                Polled::Compacted { .. } => return Ok(Followed::Compacted),
                Polled::Batch(batch) => {
                    if batch.next > until {
                        self.behind.remove(&id);
                    }
                    if !batch.events.is_empty() {
                        return Ok(Followed::Events {
                            events: batch.events,
                            revision: view.revision(),
                        });
                    }
                    // The cursor passed many changes of other keys: other tasks get a turn.
                    tokio::task::yield_now().await;
                }
            }
        }
    }
}
