//! The state engine of a simulated machine: a state in memory, which a sync writes to one file as a whole.
//!
//! A requested sync ends some calls later, and some begin unasked, as flushes do. The file lies in the engine's directory, so
//! crashes, full disks and copies of the directory concern it as they concern tables.

use super::StateError;
use crate::files;
use bytes::{Buf, BufMut, Bytes};
use quorate_engine::{Engine, EngineError, EngineRead, MemEngine, MemView, Pair};
use quorate_env::fs;
use std::path::Path;
use std::sync::{Arc, Weak};

const FILE: &str = "simulated";

/// One of this many publishes begins a sync.
const UNASKED: u64 = 200;

pub struct SimulatedEngine {
    dir: Arc<Path>,
    memory: MemEngine,
    published: (u64, MemView),
    is_dirty: bool,
    /// The state that is being synced.
    syncing: Option<(u64, MemView)>,
    synced: u64,
    /// The error of a sync; the next publish returns it.
    failure: Option<EngineError>,
}

impl SimulatedEngine {
    pub fn open(dir: &Path) -> Result<SimulatedEngine, StateError> {
        fs::create_directories(dir, fs::SHARED).map_err(StateError::io("create", dir))?;
        let (path, mut memory, mut mark) = (dir.join(FILE), MemEngine::new(), 0);
        if fs::exists(&path) {
            let mut bytes = Bytes::from(fs::read(&path).map_err(StateError::io("read", &path))?);
            mark = bytes.get_u64();
            while bytes.has_remaining() {
                let lengths = [bytes.get_u32(), bytes.get_u32()];
                let [key, value] = lengths.map(|length| bytes.split_to(length as usize));
                memory.put(&key, &value);
            }
        }
        let published = (mark, memory.publish(mark).expect("memory does not fail"));
        let (dir, is_dirty) = (dir.into(), false);
        Ok(SimulatedEngine {
            dir,
            memory,
            published,
            is_dirty,
            syncing: None,
            synced: mark,
            failure: None,
        })
    }

    pub fn mark(&self) -> u64 {
        self.published.0
    }

    pub fn view(&self) -> MemView {
        self.published.1.clone()
    }

    pub fn users(&self) -> Weak<Path> {
        Arc::downgrade(&self.dir)
    }

    pub fn is_settled(&self) -> bool {
        !self.is_dirty && self.synced == self.mark()
    }

    pub fn sync(&mut self) -> Result<u64, EngineError> {
        assert!(!self.is_dirty, "publish before a sync: it covers what was published");
        self.request_sync();
        self.finish_sync();
        self.failure.clone().map_or(Ok(self.synced), Err)
    }

    fn maybe_finish_sync(&mut self) {
        if self.syncing.is_some() && quorate_env::random().is_multiple_of(2) {
            self.finish_sync();
        }
    }

    fn finish_sync(&mut self) {
        let Some((mark, view)) = self.syncing.take() else { return };
        let mut bytes = mark.to_be_bytes().to_vec();
        for (key, value) in view.range(&[], None).flatten() {
            bytes.put_u32(key.len() as u32);
            bytes.put_u32(value.len() as u32);
            bytes.put(key.chain(value));
        }
        match files::replace(&self.dir.join(FILE), &bytes) {
            Ok(()) => self.synced = mark,
            Err(error) => self.failure = Some(StateError::io("write", &self.dir)(error).into()),
        }
    }
}

impl EngineRead for SimulatedEngine {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, EngineError> {
        self.memory.get(key)
    }

    fn range<'a>(
        &'a self,
        from: &[u8],
        to: Option<&[u8]>,
    ) -> Box<dyn DoubleEndedIterator<Item = Pair> + 'a> {
        self.memory.range(from, to)
    }
}

impl Engine for SimulatedEngine {
    type View = MemView;

    fn put(&mut self, key: &[u8], value: &[u8]) {
        assert!((1..=super::MAX_KEY_BYTES).contains(&key.len()), "a key of {} bytes", key.len());
        self.is_dirty = true;
        self.memory.put(key, value);
    }

    fn delete(&mut self, key: &[u8]) {
        self.is_dirty = true;
        self.memory.delete(key);
    }

    fn publish(&mut self, mark: u64) -> Result<MemView, EngineError> {
        self.maybe_finish_sync();
        self.failure.clone().map_or(Ok(()), Err)?;
        (self.published, self.is_dirty) = ((mark, self.memory.publish(mark)?), false);
        // Lets the memory forget the earlier states.
        self.memory.request_sync();
        if quorate_env::random().is_multiple_of(UNASKED) {
            self.request_sync();
        }
        Ok(self.view())
    }

    fn refresh(&mut self) -> Option<MemView> {
        self.maybe_finish_sync();
        None
    }

    fn request_sync(&mut self) {
        self.syncing = Some(self.published.clone());
    }

    fn synced(&self) -> u64 {
        self.synced
    }
}
