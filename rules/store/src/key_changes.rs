//! Derives the changes of a single key from the history of its versions.
//!
//! The log of changes is ordered by revision, so finding the changes of one key there means reading
//! the changes of all keys. The versions of a key, each with the stamps of its begin and end, give
//! the same changes: the begin of a version is a put, and an end without a new version at the same
//! stamp is a delete. So a client that resumes a thousand watchers of single keys costs a thousand
//! lookups, not a thousand scans of the log.
//!
//! This only works above the compacted revision. At the compacted revision some versions are
//! already deleted, although the log still has the changes that ended them.

use crate::KeyValue;
use crate::engine::{EngineError, EngineRead, Pair};
use crate::history;
use crate::layout::{self, HISTORY, Header, Stamp};
use bytes::Bytes;

/// A version with the stamp at which it ended.
struct VersionWithEnd {
    header: Header,
    record: Bytes,
    end: Option<Stamp>,
}

/// A change of the key.
pub(crate) struct KeyChange {
    pub at: Stamp,
    /// The new pair; `None` for a delete.
    pub put: Option<KeyValue>,
    /// The previous pair, if there was one.
    pub prev: Option<KeyValue>,
}

/// The changes of a key since the revision `from`, which must be above the compacted one.
pub(crate) struct KeyChanges<'a, R: EngineRead> {
    engine: &'a R,
    key: Bytes,
    from: i64,
    /// Versions that ended at `from` or later, in the order of their ends.
    ended: Box<dyn DoubleEndedIterator<Item = Pair> + 'a>,
    newest_taken: bool,
    before: Option<VersionWithEnd>,
    /// A put that was found together with the delete before it, which is returned first.
    waiting: Option<KeyChange>,
}

impl<'a, R: EngineRead> KeyChanges<'a, R> {
    pub fn new(engine: &'a R, key: &Bytes, from: i64) -> KeyChanges<'a, R> {
        let mut low = vec![HISTORY];
        layout::escape(key, &mut low);
        let mut high = low.clone();
        Stamp { revision: from, sub: 0 }.write(&mut low);
        high.extend_from_slice(&[0xff; 12]);
        KeyChanges {
            engine,
            key: key.clone(),
            from,
            ended: engine.range(&low, Some(&high)),
            newest_taken: false,
            before: None,
            waiting: None,
        }
    }

    fn version(&mut self) -> Result<Option<VersionWithEnd>, EngineError> {
        if let Some(pair) = self.ended.next() {
            let (raw, record) = pair?;
            let (_, end) = layout::read_history_key(&raw)?;
            let header = Header::read(&record)?;
            return Ok(Some(VersionWithEnd { header, record, end: Some(end) }));
        }
        if std::mem::replace(&mut self.newest_taken, true) {
            return Ok(None);
        }
        let newest = history::one_newest(self.engine, &self.key)?;
        Ok(newest.map(|version| {
            let (header, record) = (version.header, version.record);
            VersionWithEnd { header, record, end: None }
        }))
    }

    fn pair(&self, version: &VersionWithEnd) -> KeyValue {
        KeyValue {
            key: self.key.clone(),
            value: version.record.slice(layout::HEADER..),
            create_revision: version.header.create,
            mod_revision: version.header.begun.revision,
            version: version.header.version,
            lease: version.header.lease,
        }
    }

    /// The next change, if there is one.
    ///
    /// # Errors
    /// When the engine fails.
    pub fn next(&mut self) -> Result<Option<KeyChange>, EngineError> {
        if let Some(waiting) = self.waiting.take() {
            return Ok(Some(waiting));
        }
        loop {
            let before = self.before.take();
            let end = before.as_ref().and_then(|old| old.end);
            let version = self.version()?;
            let follows = version.as_ref().is_some_and(|next| Some(next.header.begun) == end);
            let prev = before.as_ref().map(|old| self.pair(old));
            let put = version.as_ref().filter(|next| next.header.begun.revision >= self.from);
            let put = put.map(|next| KeyChange {
                at: next.header.begun,
                put: Some(self.pair(next)),
                prev: prev.clone().filter(|_| follows),
            });
            let over = version.is_none();
            self.before = version;
            if let Some(at) = end.filter(|_| !follows) {
                self.waiting = put;
                return Ok(Some(KeyChange { at, put: None, prev }));
            }
            if put.is_some() || over {
                return Ok(put);
            }
        }
    }
}
