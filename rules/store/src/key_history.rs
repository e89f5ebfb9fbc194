//! Lists the changes of one key, newest first.
//!
//! The versions of a key are neighbours in the history space, so a page reads only the versions that it returns. Deletions are not stored: a version was
//! deleted if the next one did not begin where it ended.

use crate::engine::{EngineError, EngineRead};
use crate::history::{Version, one_as_of};
use crate::layout::{self, HISTORY, Header};
use crate::{Event, KeyValue, View};
use bytes::Bytes;

/// Some changes of a key.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct KeyHistory {
    /// The changes, newest first and without their previous pairs.
    pub changes: Vec<Event>,
    /// Older changes are kept too.
    pub more: bool,
    /// The oldest kept version has replaced another one, which a compaction has removed. False if there are `more` changes.
    pub is_cut: bool,
}

fn put_of(Version { key, header, record }: Version) -> Event {
    let kv = KeyValue {
        key,
        value: record.slice(layout::HEADER..),
        create_revision: header.create,
        mod_revision: header.begun.revision,
        version: header.version,
        lease: header.lease,
    };
    Event { delete: false, kv, prev: None }
}

impl<V: EngineRead> View<V> {
    /// The changes of a key in the revisions below `before` that no compaction has removed. A page ends when it has `limit` changes or values of
    /// `max_bytes`, but never inside a revision and never before its first change.
    ///
    /// # Errors
    /// When the engine fails.
    pub fn key_history(
        &self,
        key: &Bytes,
        before: i64,
        limit: usize,
        max_bytes: usize,
    ) -> Result<KeyHistory, EngineError> {
        // The engine may still have versions that ended at or before the compacted revision. Members differ in that.
        let compacted = self.compacted().max(0);
        let top = before.saturating_sub(1).clamp(compacted, self.revision());
        let newest = one_as_of(self.engine(), key, top)?;
        let mut next_begins = newest.as_ref().map(|version| version.header.begun);
        let newest = newest.filter(|version| version.header.begun.revision < before);
        let [low, high] = [compacted, top].map(|revision| {
            let mut bound = vec![HISTORY];
            layout::escape(key, &mut bound);
            bound.extend((revision + 1).to_be_bytes());
            bound
        });
        let (mut page, mut bytes) = (KeyHistory::default(), 0);
        let mut add = |change: Event| {
            let is_full = page.changes.len() >= limit || bytes >= max_bytes;
            let last = page.changes.last().map(|last| last.kv.mod_revision);
            page.more = is_full && last.is_some_and(|last| last != change.kv.mod_revision);
            page.is_cut = !page.more && change.kv.version > 1;
            if !page.more {
                bytes += change.kv.value.len();
                page.changes.push(change);
            }
            !page.more
        };
        if let Some(version) = newest {
            add(put_of(version));
        }
        let ended = (low < high).then(|| self.engine().range(&low, Some(&high)).rev());
        for pair in ended.into_iter().flatten() {
            let (stored, record) = pair?;
            let ((key, end), header) = (layout::read_history_key(&stored)?, Header::read(&record)?);
            let kv =
                KeyValue { key: key.clone(), mod_revision: end.revision, ..KeyValue::default() };
            let was_deleted = next_begins.replace(header.begun) != Some(end);
            if was_deleted && !add(Event { delete: true, kv, prev: None })
                || !add(put_of(Version { key, header, record }))
            {
                break;
            }
        }
        Ok(page)
    }
}
