//! The LSM tree, as its only writer uses it: put, delete, publish, sync. [`super::LsmEngine`] describes the methods.

use super::budget::Account;
use super::memtable::Memtable;
use super::resources::Resources;
use super::state::{State, TreeView};
use super::worker::{Background, End};
use super::{MARK_KEY, MAX_KEY_BYTES, Options, StateError, overflow, repair};
use bytes::Bytes;
use lsm_tree::config::PinningPolicy;
use lsm_tree::{AbstractTree, AnyTree, Config, SequenceNumberCounter};
use quorate_engine::{Engine, EngineError, EngineRead, Pair};
use std::path::Path;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

/// The maximal number of sealed memtables: a publish waits until there are fewer.
const SEALED_LIMIT: usize = 4;

/// From this number of young runs on, publishes are delayed.
const MANY_RUNS: u64 = 16;

/// Places in a memtable have 32 bits.
const MAX_MEMTABLE_BYTES: usize = 1 << 30;

/// A publish or a sync fails if nothing was written to the disk for this time.
const DISK_TIMEOUT: Duration = Duration::from_secs(120);

/// Counters since the engine was opened, and the size of its tables.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Stats {
    /// The longest delay of a publish because flushes or merges were behind.
    pub longest_pause: Duration,
    /// The number of publishes that were delayed.
    pub pauses: u64,
    /// The sum of those delays.
    pub paused: Duration,
    /// Bytes of the tables that the newest state consists of.
    pub disk_bytes: u64,
    /// Entries in tables, deletes included.
    pub items: u64,
    /// Deletes in tables that no merge has removed yet.
    pub tombstones: u64,
}

pub struct TreeEngine {
    state: Arc<State>,
    shared: Arc<Background>,
    resources: Resources,
    /// The size of the active memtable, for the memory budget of all engines.
    account: Arc<Account>,
    options: Options,
    /// The sequence number of the batch that is being written. Published batches have smaller ones.
    seq: u64,
    /// The mark of the last publish.
    mark: u64,
    /// The greatest mark handed to the flusher.
    sealed_mark: u64,
    /// True when something was written since the last publish.
    dirty: bool,
    /// The number of bytes in the active memtable that are published.
    published_bytes: usize,
    /// The last published state, if a part of the current batch was spilled.
    before_spill: Option<Arc<State>>,
    /// The error of a spill; the next publish returns it.
    stuck: Option<EngineError>,
    sync_wanted: bool,
    pub may_pause: bool,
    installs_seen: u64,
    stats: Stats,
}

impl TreeEngine {
    pub fn open_with(
        dir: &Path,
        options: Options,
        resources: &Resources,
    ) -> Result<TreeEngine, StateError> {
        std::fs::create_dir_all(dir).map_err(StateError::io("create", dir))?;
        remove_leftovers(dir)?;
        repair::limit_level_0(dir)?;
        let counters = (SequenceNumberCounter::default(), SequenceNumberCounter::default());
        let tree = Config::new(dir, counters.0, counters.1)
            .use_cache(resources.cache())
            .use_descriptor_table(Some(resources.files()))
            // The index of a table has a key for every few entries. Partitioned indexes go through the cache.
            // Otherwise they would stay in memory as long as their tables: a tenth of all data when keys are long.
            .index_block_partitioning_policy(PinningPolicy::all(true))
            .filter_block_partitioning_policy(PinningPolicy::all(true))
            .open()
            .map_err(|e| StateError::tables("open tables in", dir, e))?;
        if let Some(parent) = dir.parent().filter(|parent| !parent.as_os_str().is_empty()) {
            sync_dir(parent)?;
        }
        TreeEngine::over(tree, dir, options, resources)
    }

    /// Creates the engine with an opened tree and its directory.
    pub(super) fn over(
        tree: AnyTree,
        dir: &Path,
        options: Options,
        resources: &Resources,
    ) -> Result<TreeEngine, StateError> {
        let overflow = overflow::load(dir, &tree)?;
        let newest = tree.get_highest_persisted_seqno().unwrap_or_default();
        let seq = newest.max(overflow::newest_write(&overflow)) + 1;
        let dir: Arc<Path> = Arc::from(dir);
        let table_bytes = options.table_bytes;
        let shared = Background::new(tree, overflow, dir.clone(), table_bytes, resources);
        let shared = Arc::new(shared);
        let (tables, _) = shared.adopt_tables();
        let mark = read_mark(&tables, &dir)?;
        shared.synced.store(mark, Ordering::Release);
        let active = Arc::new(Memtable::new(1, shared.disposal.clone()));
        let state = Arc::new(State { active, sealed: Vec::new(), tables, dir });
        shared.start();
        let memtable_bytes = options.memtable_bytes.min(MAX_MEMTABLE_BYTES);
        Ok(TreeEngine {
            state,
            shared,
            account: resources.common().memory.join(),
            resources: resources.clone(),
            options: Options { memtable_bytes, ..options },
            seq,
            mark,
            sealed_mark: mark,
            dirty: false,
            published_bytes: 0,
            before_spill: None,
            stuck: None,
            sync_wanted: false,
            may_pause: true,
            installs_seen: 0,
            stats: Stats::default(),
        })
    }

    pub fn mark(&self) -> u64 {
        self.mark
    }

    pub fn note_held(&self, bytes: u64) {
        self.shared.held_bytes.store(bytes, Ordering::Relaxed);
    }

    pub fn keep_free(&self, bytes: u64) {
        self.shared.kept_free.store(bytes, Ordering::Relaxed);
    }

    pub fn wants_publish(&self) -> bool {
        let unpublished = self.state.active.bytes() - self.published_bytes;
        self.before_spill.is_some() || unpublished >= self.options.memtable_bytes / 2
    }

    pub fn is_behind(&self) -> bool {
        !self.state.sealed.is_empty() || self.shared.young_runs.load(Ordering::Relaxed) >= MANY_RUNS
    }

    pub fn view(&self) -> TreeView {
        // Spilled tables have unpublished writes, which readers of the current state cannot distinguish.
        let state = self.before_spill.as_ref().unwrap_or(&self.state).clone();
        TreeView { state, seq: self.seq }
    }

    pub fn users(&self) -> Weak<Path> {
        Arc::downgrade(&self.state.dir)
    }

    pub fn is_settled(&self) -> bool {
        !self.dirty && self.synced() == self.mark
    }

    pub fn take_flush_times(&self) -> Vec<Duration> {
        self.shared.take_flush_times()
    }

    pub fn stats(&self) -> Stats {
        let tables = &self.state.tables;
        Stats {
            disk_bytes: tables.disk_bytes,
            items: tables.items,
            tombstones: tables.tombstones,
            ..self.stats
        }
    }

    pub fn sync(&mut self) -> Result<u64, EngineError> {
        assert!(!self.dirty, "publish before a sync: it covers what was published");
        self.request_sync();
        let target = self.sealed_mark;
        let done = |shared: &Background| shared.synced.load(Ordering::Acquire) >= target;
        let reached = self.shared.wait_while_stuck(DISK_TIMEOUT, done);
        self.shared.check()?;
        if !reached {
            return Err(self.disk_is_stuck());
        }
        self.adopt_tables();
        Ok(self.synced())
    }

    pub fn wait_quiet(&mut self, limit: Duration) -> bool {
        let quiet = self.shared.wait(limit, Background::is_quiet);
        self.adopt_tables();
        self.shared.disposal.wait();
        quiet
    }

    fn write(&mut self, key: &[u8], value: Option<&[u8]>) {
        assert!(!key.is_empty(), "a key has at least one byte");
        assert!(key.len() <= MAX_KEY_BYTES, "a key has at most {MAX_KEY_BYTES} bytes");
        assert!(key != MARK_KEY, "this key is the engine's own");
        self.state.active.insert(key, self.seq, value);
        self.dirty = true;
        if self.state.active.bytes() - self.published_bytes >= self.options.memtable_bytes {
            self.spill();
        }
    }

    /// Writes the first part of a batch that does not fit into one memtable to disk, before the batch is published.
    fn spill(&mut self) {
        if self.before_spill.is_none() {
            self.before_spill = Some(self.state.clone());
        }
        let full = self.renew_active();
        self.shared.seal(full, End::Spilled);
        self.adopt_tables();
        if self.stuck.is_none() && self.state.sealed.len() >= SEALED_LIMIT {
            self.stuck = self.wait_for_room().err();
        }
    }

    /// Replaces the active memtable by an empty one, and returns the full one.
    fn renew_active(&mut self) -> Arc<Memtable> {
        let full = self.state.active.clone();
        let mut state = State::clone(&self.state);
        state.active = Arc::new(Memtable::new(full.id + 1, self.shared.disposal.clone()));
        state.sealed.insert(0, full.clone());
        self.state = Arc::new(state);
        self.published_bytes = 0;
        self.resources.common().memory.note(&self.account, 0);
        full
    }

    /// Adopts the tables that the background threads installed. This copies only pointers.
    fn adopt_tables(&mut self) {
        let installs = self.shared.installs.load(Ordering::Acquire);
        if installs == self.installs_seen {
            return;
        }
        self.installs_seen = installs;
        let (tables, flushed) = self.shared.adopt_tables();
        let mut state = State::clone(&self.state);
        state.sealed.retain(|memtable| memtable.id > flushed);
        state.tables = tables;
        self.state = Arc::new(state);
    }

    /// Seals the active memtable at the current mark and passes it to the flusher.
    fn seal(&mut self) {
        assert!(!self.dirty, "a memtable is sealed where a publish ended");
        self.sync_wanted = false;
        let spilled = self.before_spill.take().is_some();
        if self.sealed_mark == self.mark && self.state.active.is_empty() && !spilled {
            return;
        }
        // The mark is written as part of the last batch. Reads skip its key.
        let seq = self.seq;
        self.state.active.insert(MARK_KEY, seq, Some(&self.mark.to_be_bytes()));
        self.seq += 1;
        self.sealed_mark = self.mark;
        let full = self.renew_active();
        self.shared.seal(full, End::Published { mark: self.mark, seq });
    }

    /// Back-pressure while flushes or merges are behind: a short delay per publish, or a wait for a flush when the
    /// maximal number of memtables is sealed, or when the sealed memtables of all engines need too much memory.
    fn throttle(&mut self) -> Result<(), EngineError> {
        let young = self.shared.young_runs.load(Ordering::Relaxed);
        let delay = match (self.state.sealed.len(), young) {
            (SEALED_LIMIT.., _) => Duration::MAX,
            (1.., _) if self.resources.common().memory.is_full() => Duration::MAX,
            (3, _) => Duration::from_millis(4),
            (2, _) | (_, 24..) => Duration::from_millis(1),
            (_, MANY_RUNS..) => Duration::from_micros(200),
            (0 | 1, _) => return Ok(()),
        };
        let started = Instant::now();
        if delay == Duration::MAX {
            return self.wait_for_room();
        }
        std::thread::sleep(delay);
        self.note_pause(started);
        Ok(())
    }

    /// Waits until the oldest memtable is flushed, and until there are fewer than [`SEALED_LIMIT`].
    fn wait_for_room(&mut self) -> Result<(), EngineError> {
        let started = Instant::now();
        // The flusher processes memtables in order: when this one is on disk, all older ones are.
        let sealed = &self.state.sealed;
        let awaited = sealed[sealed.len().min(SEALED_LIMIT) - 1].id;
        let flushed = |shared: &Background| shared.adopt_tables().1 >= awaited;
        let flushed = self.shared.wait_while_stuck(DISK_TIMEOUT, flushed);
        self.shared.check()?;
        if !flushed {
            return Err(self.disk_is_stuck());
        }
        self.adopt_tables();
        self.note_pause(started);
        Ok(())
    }

    fn note_pause(&mut self, started: Instant) {
        let pause = started.elapsed();
        self.stats.longest_pause = self.stats.longest_pause.max(pause);
        self.stats.pauses += 1;
        self.stats.paused += pause;
    }

    fn disk_is_stuck(&self) -> EngineError {
        let path = self.state.dir.display();
        let limit = DISK_TIMEOUT.as_secs();
        EngineError(format!("the disk under {path} wrote nothing for {limit} s; check it, restart"))
    }
}

impl EngineRead for TreeEngine {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, EngineError> {
        self.state.get(key, u64::MAX)
    }

    fn range<'a>(
        &'a self,
        from: &[u8],
        to: Option<&[u8]>,
    ) -> Box<dyn DoubleEndedIterator<Item = Pair> + 'a> {
        Box::new(self.state.range(from, to, u64::MAX))
    }
}

impl Engine for TreeEngine {
    type View = TreeView;

    fn put(&mut self, key: &[u8], value: &[u8]) {
        self.write(key, Some(value));
    }

    fn delete(&mut self, key: &[u8]) {
        self.write(key, None);
    }

    fn publish(&mut self, mark: u64) -> Result<TreeView, EngineError> {
        assert!(mark >= self.mark, "the mark went back from {} to {mark}", self.mark);
        self.shared.check()?;
        self.stuck.take().map_or(Ok(()), Err)?;
        self.mark = mark;
        self.seq += 1;
        self.dirty = false;
        if self.sync_wanted
            || self.before_spill.is_some()
            || self.state.active.bytes() >= self.options.memtable_bytes
            || self.account.is_asked()
        {
            self.seal();
        }
        self.published_bytes = self.state.active.bytes();
        self.resources.common().memory.note(&self.account, self.published_bytes);
        self.adopt_tables();
        if self.may_pause {
            self.throttle()?;
        }
        Ok(self.view())
    }

    fn refresh(&mut self) -> Option<TreeView> {
        assert!(!self.dirty, "what is written is published first");
        if self.account.is_asked() {
            self.seal();
        }
        let seen = self.installs_seen;
        self.adopt_tables();
        (self.installs_seen != seen).then(|| self.view())
    }

    fn request_sync(&mut self) {
        if self.dirty {
            // Only published writes can be synced: the next publish seals the memtable.
            self.sync_wanted = true;
        } else {
            self.seal();
        }
    }

    fn synced(&self) -> u64 {
        self.shared.synced.load(Ordering::Acquire)
    }
}

impl Drop for TreeEngine {
    /// Ends the background work. Writes that were not synced are dropped: the replicated log has them.
    fn drop(&mut self) {
        self.shared.stop();
        self.resources.common().memory.leave(&self.account);
        self.shared.disposal.close();
    }
}

fn read_mark(tables: &super::tables::Tables, dir: &Path) -> Result<u64, StateError> {
    let found = tables.get(MARK_KEY);
    let found = found.map_err(|e| StateError::tables("read the mark in", dir, e))?;
    let Some(bytes) = found.flatten() else { return Ok(0) };
    let bytes: [u8; 8] = bytes[..].try_into().map_err(|_| StateError::Damaged {
        path: dir.to_path_buf(),
        reason: format!("its mark has {} bytes instead of 8", bytes.len()),
    })?;
    Ok(u64::from_be_bytes(bytes))
}

/// Removes temporary files of a replacement of the manifest that a crash interrupted. The tree
/// itself removes unused tables and manifests.
fn remove_leftovers(dir: &Path) -> Result<(), StateError> {
    for entry in std::fs::read_dir(dir).map_err(StateError::io("list", dir))? {
        let entry = entry.map_err(StateError::io("list", dir))?;
        if entry.file_name().as_encoded_bytes().starts_with(b".tmp") {
            let path = entry.path();
            std::fs::remove_file(&path).map_err(StateError::io("remove", &path))?;
        }
    }
    Ok(())
}

/// Makes the names in a directory durable.
pub(super) fn sync_dir(dir: &Path) -> Result<(), StateError> {
    let open = quorate_env::fs::File::open(dir);
    open.and_then(|file| file.sync_all()).map_err(StateError::io("sync", dir))
}
