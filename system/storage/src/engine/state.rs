//! The memtables and tables that readers read, as of one sequence number.

use super::memtable::Memtable;
use super::merge_iter::{MergeIter, Origin};
use super::tables::Tables;
use super::{MARK_KEY, StateError};
use bytes::Bytes;
use quorate_engine::{EngineError, EngineRead, Pair};
use std::path::Path;
use std::sync::Arc;

/// The memtables and tables that hold the data, from newest to oldest. A shared state never
/// changes: the writer replaces it when it seals a memtable or adopts new tables.
#[derive(Clone)]
pub(crate) struct State {
    pub active: Arc<Memtable>,
    /// Full memtables that are not on disk yet, newest first.
    pub sealed: Vec<Arc<Memtable>>,
    pub tables: Arc<Tables>,
    pub dir: Arc<Path>,
}

impl State {
    pub fn get(&self, key: &[u8], seq: u64) -> Result<Option<Bytes>, EngineError> {
        if key == MARK_KEY {
            return Ok(None);
        }
        for memtable in std::iter::once(&self.active).chain(&self.sealed) {
            if let Some(found) = memtable.get(key, seq) {
                return Ok(found);
            }
        }
        let found = self.tables.get(key);
        let found = found.map_err(|e| StateError::tables("read tables in", &self.dir, e))?;
        Ok(found.flatten())
    }

    pub fn range<'a>(&'a self, from: &[u8], to: Option<&[u8]>, seq: u64) -> MergeIter<'a> {
        let dir = &*self.dir;
        if to.is_some_and(|to| to <= from) {
            return MergeIter::new(std::iter::empty(), dir);
        }
        let memory = std::iter::once(&self.active).chain(&self.sealed);
        let memory = memory
            .filter(|memtable| !memtable.is_empty())
            .map(|memtable| Origin::Memory(memtable.range(from, to, seq)));
        let disk = self.tables.ranges(from, to).into_iter().map(Origin::Disk);
        MergeIter::new(memory.chain(disk), dir)
    }
}

#[derive(Clone)]
pub struct TreeView {
    pub(super) state: Arc<State>,
    /// The view consists of the writes with smaller sequence numbers.
    pub(super) seq: u64,
}

impl EngineRead for TreeView {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, EngineError> {
        self.state.get(key, self.seq)
    }

    fn range<'a>(
        &'a self,
        from: &[u8],
        to: Option<&[u8]>,
    ) -> Box<dyn DoubleEndedIterator<Item = Pair> + 'a> {
        Box::new(self.state.range(from, to, self.seq))
    }
}
