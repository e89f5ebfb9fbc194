//! The engine and its views as callers see them: the LSM tree, or on a simulated machine the engine of
//! [`super::simulated`].

use super::lsm::{Stats, TreeEngine};
use super::simulated::SimulatedEngine;
use super::state::TreeView;
use super::{Options, Resources, StateError};
use bytes::Bytes;
use quorate_engine::{Engine, EngineError, EngineRead, MemView, Pair};
use std::path::Path;
use std::sync::Weak;
use std::time::Duration;

#[derive(Clone)]
enum Either<T, S> {
    Tree(T),
    Simulated(S),
}

/// Evaluates the same expression for both variants.
macro_rules! either {
    ($value:expr, $it:ident => $work:expr) => {
        match $value {
            Either::Tree($it) => $work,
            Either::Simulated($it) => $work,
        }
    };
}

/// The state engine. The [module](super) documents its guarantees.
pub struct LsmEngine(Either<Box<TreeEngine>, SimulatedEngine>);

/// The fields release what they hold. The implementation is a part of the released interface.
impl Drop for LsmEngine {
    fn drop(&mut self) {}
}

/// An immutable snapshot of a published state. It keeps the memtables and tables that existed when it was made, and no
/// later ones.
#[derive(Clone)]
pub struct View {
    state: Either<TreeView, MemView>,
    mark: u64,
}

crate::send_and_sync!(View { state, mark });

impl View {
    /// The mark of the publish that made this view.
    pub fn mark(&self) -> u64 {
        self.mark
    }
}

impl LsmEngine {
    /// Opens the engine in a directory at the last synced state; creates the directory if there is none. Only one
    /// process may have it open: [`super::Generations`] holds the lock.
    ///
    /// # Errors
    /// When the directory cannot be read or written, or what it holds is damaged.
    pub fn open(dir: &Path, options: Options) -> Result<LsmEngine, StateError> {
        LsmEngine::open_with(dir, options, &Resources::of_one(&options))
    }

    /// Opens one of many engines that share a cache, threads and memory. `options.cache_bytes` is not used.
    ///
    /// # Errors
    /// Those of [`LsmEngine::open`].
    pub fn open_with(
        dir: &Path,
        options: Options,
        resources: &Resources,
    ) -> Result<LsmEngine, StateError> {
        Ok(LsmEngine(match quorate_env::is_simulated() {
            false => Either::Tree(Box::new(TreeEngine::open_with(dir, options, resources)?)),
            true => Either::Simulated(SimulatedEngine::open(dir)?),
        }))
    }

    fn tree(&self) -> Option<&TreeEngine> {
        if let Either::Tree(tree) = &self.0 { Some(tree) } else { None }
    }

    /// The mark of the last publish; after opening, the mark of the opened state.
    pub fn mark(&self) -> u64 {
        either!(&self.0, engine => engine.mark())
    }

    /// Sets an upper bound for the size of all live entries. A merge of all tables then needs only
    /// this much free space on the disk, even if the tables that it replaces are larger.
    pub fn note_held(&self, bytes: u64) {
        self.tree().inspect(|tree| tree.note_held(bytes));
    }

    /// Sets the free space on the disk that merges of tables do not use. For tests: with a value
    /// above the size of the disk, no merge starts.
    pub fn keep_free(&self, bytes: u64) {
        self.tree().inspect(|tree| tree.keep_free(bytes));
    }

    /// True when the caller should publish before it writes more. Otherwise a caller that combines
    /// several small batches may exceed a memtable, and such a batch is written to disk twice.
    pub fn wants_publish(&self) -> bool {
        self.tree().is_some_and(TreeEngine::wants_publish)
    }

    /// True while a flush is under way or merges are behind. A publish may then pause, to slow the writer down.
    pub fn is_behind(&self) -> bool {
        self.tree().is_some_and(TreeEngine::is_behind)
    }

    /// Allows or forbids such pauses. A writer that forbids them must stop writing when the engine [is
    /// behind](LsmEngine::is_behind), or memory has no bound.
    pub fn allow_pauses(&mut self, allows: bool) {
        if let Either::Tree(tree) = &mut self.0 {
            tree.may_pause = allows;
        }
    }

    /// The last published state. Writes since then are not in it.
    pub fn view(&self) -> View {
        let state = match &self.0 {
            Either::Tree(engine) => Either::Tree(engine.view()),
            Either::Simulated(engine) => Either::Simulated(engine.view()),
        };
        View { state, mark: self.mark() }
    }

    /// A weak reference that can be upgraded while the engine or one of its views exists and may read its files.
    pub fn users(&self) -> Weak<Path> {
        either!(&self.0, engine => engine.users())
    }

    /// True when everything written was published and is durable.
    pub fn is_settled(&self) -> bool {
        either!(&self.0, engine => engine.is_settled())
    }

    /// The durations of the flushes since the last call.
    pub fn take_flush_times(&self) -> Vec<Duration> {
        self.tree().map(TreeEngine::take_flush_times).unwrap_or_default()
    }

    /// The current counters.
    pub fn stats(&self) -> Stats {
        self.tree().map(TreeEngine::stats).unwrap_or_default()
    }

    /// Makes everything published durable, waits for that, and returns the durable mark. For shutting down and for
    /// filling a generation; a running member calls `request_sync`, which does not wait.
    ///
    /// # Errors
    /// When the disk fails; the member must stop.
    pub fn sync(&mut self) -> Result<u64, EngineError> {
        either!(&mut self.0, engine => engine.sync())
    }

    /// Waits until nothing is left to flush or to merge, and until the files of merged tables are removed if no view
    /// reads them. Returns false if merges take longer than `limit`. For tests, benchmarks and offline work.
    pub fn wait_quiet(&mut self, limit: Duration) -> bool {
        match &mut self.0 {
            Either::Tree(engine) => engine.wait_quiet(limit),
            Either::Simulated(_) => true,
        }
    }
}

impl Engine for LsmEngine {
    type View = View;

    fn put(&mut self, key: &[u8], value: &[u8]) {
        either!(&mut self.0, engine => engine.put(key, value));
    }

    fn delete(&mut self, key: &[u8]) {
        either!(&mut self.0, engine => engine.delete(key));
    }

    fn publish(&mut self, mark: u64) -> Result<View, EngineError> {
        let state = match &mut self.0 {
            Either::Tree(engine) => Either::Tree(engine.publish(mark)?),
            Either::Simulated(engine) => Either::Simulated(engine.publish(mark)?),
        };
        Ok(View { state, mark })
    }

    fn refresh(&mut self) -> Option<View> {
        either!(&mut self.0, engine => engine.refresh().is_some()).then(|| self.view())
    }

    fn request_sync(&mut self) {
        either!(&mut self.0, engine => engine.request_sync());
    }

    fn synced(&self) -> u64 {
        either!(&self.0, engine => engine.synced())
    }
}

impl EngineRead for LsmEngine {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, EngineError> {
        either!(&self.0, state => state.get(key))
    }

    fn range<'a>(
        &'a self,
        from: &[u8],
        to: Option<&[u8]>,
    ) -> Box<dyn DoubleEndedIterator<Item = Pair> + 'a> {
        either!(&self.0, state => state.range(from, to))
    }
}

impl EngineRead for View {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, EngineError> {
        either!(&self.state, state => state.get(key))
    }

    fn range<'a>(
        &'a self,
        from: &[u8],
        to: Option<&[u8]>,
    ) -> Box<dyn DoubleEndedIterator<Item = Pair> + 'a> {
        either!(&self.state, state => state.range(from, to))
    }
}
