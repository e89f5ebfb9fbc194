//! The background work of an engine: it writes sealed memtables to disk. `merge.rs` merges tables.
//!
//! The [threads](super::turns) are those of all engines that share resources. A merge may take long, and a flush must
//! not wait for it, because only flushes free the memory of memtables. So they have different threads. A flush writes a
//! table, syncs it and its directory, and then replaces the manifest (or the list of the [overflow](super::overflow))
//! by a synced rename. A table that neither lists is removed at the next open. So the directory always opens at the end
//! of some flush, and every flush ends at a publish.
//!
//! A batch that does not fit into one memtable is *spilled*: its full memtables are written to
//! tables that no manifest lists. Until the batch is published, only the writer reads them. Then
//! all parts of the batch are merged into one run, which is added to the manifest in one step. So a
//! batch of any size needs the memory of a few memtables, and after a crash it is complete or
//! absent. The file of a spilled table is removed with its last reader, or at the next open.
//!
//! An error or a panic in the background is stored, and the next publish of the same engine returns it. The owner then
//! stops and recovers from its log. Nothing is retried, because after a failed fsync the contents of the disk are
//! unknown.

use super::StateError;
use super::disposal::Disposal;
use super::memtable::Memtable;
use super::merge::MERGE_RESERVE;
use super::merge_iter::{MergeIter, Origin};
use super::resources::{Common, Resources};
use super::tables::{Run, Tables};
use bytes::Bytes;
use lsm_tree::{AbstractTree, AnyTree, InternalValue, SeqNo, ValueType};
use quorate_engine::EngineError;
use std::collections::VecDeque;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// While flushes follow one another within this time, merges wait for more tables.
pub(super) const CALM: Duration = Duration::from_secs(3);

/// The result of flushes and merges, which the writer adopts.
pub(crate) struct Installed {
    pub tables: Arc<Tables>,
    /// Memtables up to this id are in the tables.
    pub flushed: u64,
}

/// The position in the sequence of batches at which a memtable was sealed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum End {
    /// After a publish with this mark, whose batch has this sequence number.
    Published { mark: u64, seq: SeqNo },
    /// Within a batch that continues in the next memtable.
    Spilled,
}

#[derive(Default)]
pub(super) struct Queue {
    sealed: VecDeque<(Arc<Memtable>, End)>,
    last_flush: Option<Instant>,
    /// Flushes follow one another quickly, presumably until this time.
    pub(super) busy_until: Option<Instant>,
}

/// The data that the writer of an engine and the background threads share.
pub(crate) struct Background {
    pub(super) tree: AnyTree,
    pub(super) dir: Arc<Path>,
    /// The threads and the memory budget.
    pub(super) common: Arc<Common>,
    pub(super) disposal: Arc<Disposal>,
    /// The size of merged tables.
    pub(super) table_bytes: u64,
    pub(super) queue: Mutex<Queue>,
    changed: Condvar,
    /// Locked only to copy a few pointers, so the writer does not wait.
    installed: Mutex<Installed>,
    /// Spilled runs: the first parts of a batch that is not published yet, newest first.
    pub(super) spilled: Mutex<Vec<Run>>,
    /// Runs that do not fit into level 0 of the tree, newest first. Only the flusher changes them.
    pub(super) overflow: Mutex<Vec<Run>>,
    /// The number of installations, so that the writer can check for a new one without a lock.
    pub installs: AtomicU64,
    /// Held while a list of tables is built and installed, so that an older list never replaces a newer one.
    install_order: Mutex<()>,
    pub synced: AtomicU64,
    pub young_runs: AtomicU64,
    failed: AtomicBool,
    failure: Mutex<Option<EngineError>>,
    stop: AtomicBool,
    /// The maximal size of the result of a merge of all tables; see [`super::LsmEngine::note_held`].
    pub held_bytes: AtomicU64,
    /// The free space on the disk that merges leave for flushes.
    pub kept_free: AtomicU64,
    /// Merges move deletes to the last level until none is left above it.
    pub(super) removes_deletes: AtomicBool,
    /// The number of entries that the flusher has written, which distinguishes a slow disk from a hanging one.
    written: AtomicU64,
    /// The durations of flushes since the last [`Background::take_flush_times`].
    flush_times: Mutex<Vec<Duration>>,
}

impl Queue {
    /// Records a flush, and whether it soon followed the previous one.
    fn flushed(&mut self) {
        let now = Instant::now();
        if self.last_flush.is_some_and(|last| now.duration_since(last) < CALM) {
            self.busy_until = Some(now + CALM);
        }
        self.last_flush = Some(now);
    }
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // Code under these locks only panics if an invariant is broken. Then the failure was recorded,
    // and the data is only read.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Background {
    pub fn new(
        tree: AnyTree,
        overflow: Vec<Run>,
        dir: Arc<Path>,
        table_bytes: u64,
        resources: &Resources,
    ) -> Background {
        let disposal = Disposal::new(resources.garbage(), resources.files(), tree.id());
        let disposal = Arc::new(disposal);
        let tables = Arc::new(Tables::of(&tree, &overflow, &[]).freed_by(&disposal));
        Background {
            tree,
            dir,
            common: resources.common().clone(),
            disposal,
            table_bytes,
            queue: Mutex::default(),
            changed: Condvar::new(),
            spilled: Mutex::default(),
            overflow: Mutex::new(overflow),
            installs: AtomicU64::new(0),
            install_order: Mutex::new(()),
            synced: AtomicU64::new(0),
            young_runs: AtomicU64::new(tables.young_runs as u64),
            installed: Mutex::new(Installed { tables, flushed: 0 }),
            failed: AtomicBool::new(false),
            failure: Mutex::new(None),
            stop: AtomicBool::new(false),
            held_bytes: AtomicU64::new(u64::MAX),
            kept_free: AtomicU64::new(MERGE_RESERVE),
            removes_deletes: AtomicBool::new(false),
            written: AtomicU64::new(0),
            flush_times: Mutex::default(),
        }
    }

    /// Goes on with the merges that the last process left.
    pub fn start(self: &Arc<Background>) {
        if self.young_runs.load(Ordering::Relaxed) > 1 || !lock(&self.overflow).is_empty() {
            self.common.merges.ask(self);
        }
    }

    /// Passes a full memtable to the threads that flush.
    pub fn seal(self: &Arc<Background>, memtable: Arc<Memtable>, end: End) {
        self.common.memory.sealed(memtable.bytes());
        lock(&self.queue).sealed.push_back((memtable, end));
        self.common.flushes.ask(self);
    }

    /// The newest tables, and the id of the last memtable that they replace.
    pub fn adopt_tables(&self) -> (Arc<Tables>, u64) {
        let installed = lock(&self.installed);
        (installed.tables.clone(), installed.flushed)
    }

    /// The error of a background thread, if there was one.
    pub fn check(&self) -> Result<(), EngineError> {
        if !self.failed.load(Ordering::Acquire) {
            return Ok(());
        }
        let failure = lock(&self.failure).clone();
        Err(failure.unwrap_or_else(|| EngineError("it failed before".into())))
    }

    pub(super) fn fail(&self, error: EngineError) {
        lock(&self.failure).get_or_insert(error);
        self.failed.store(true, Ordering::Release);
        self.changed.notify_all();
    }

    /// Like [`Background::wait`], but only gives up after a whole `limit` in which nothing was written for this engine.
    /// While the engine waits for a thread, the flushes of others count too.
    pub fn wait_while_stuck(&self, limit: Duration, done: impl Fn(&Background) -> bool) -> bool {
        let progress = || {
            let written = self.written.load(Ordering::Relaxed);
            (written, self.common.flushes.ended_turns(self))
        };
        let mut before = progress();
        loop {
            if self.wait(limit, &done) {
                return true;
            }
            let now = progress();
            if now == std::mem::replace(&mut before, now) || self.failed.load(Ordering::Acquire) {
                return false;
            }
        }
    }

    /// Waits until `done` returns true. Returns false after `limit`, or when a thread has failed.
    pub fn wait(&self, limit: Duration, done: impl Fn(&Background) -> bool) -> bool {
        let deadline = Instant::now() + limit;
        loop {
            if done(self) {
                return true;
            }
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() || self.failed.load(Ordering::Acquire) {
                return false;
            }
            // Each change wakes this thread. The time limit covers a change between the check and the wait.
            let slice = left.min(Duration::from_millis(5));
            drop(self.changed.wait_timeout(lock(&self.queue), slice));
        }
    }

    /// True when nothing is left to flush or to merge. Starts postponed merges at once.
    pub fn is_quiet(&self) -> bool {
        lock(&self.queue).busy_until = None;
        let installs = self.installs.load(Ordering::Acquire);
        let (flushes, merges) = (&self.common.flushes, &self.common.merges);
        let is_done = flushes.is_done(self) && merges.is_done(self);
        // A flush that ended between the two questions may have asked for a merge. It then installed tables.
        is_done
            && !self.stopped()
            && lock(&self.overflow).is_empty()
            && self.installs.load(Ordering::Acquire) == installs
    }

    /// Ends the background work, and waits until no thread uses the engine. Memtables that were not flushed are
    /// dropped.
    pub fn stop(&self) {
        self.stop.store(true, Ordering::Release);
        self.common.flushes.leave(self);
        self.common.merges.leave(self);
        // A turn of the one kind may have asked for one of the other kind.
        self.common.flushes.leave(self);
        for (memtable, _) in lock(&self.queue).sealed.drain(..) {
            self.common.memory.flushed(memtable.bytes());
        }
    }

    pub(super) fn stopped(&self) -> bool {
        self.stop.load(Ordering::Acquire) || self.failed.load(Ordering::Acquire)
    }

    /// Builds the list of the current tables (tree, overflow and spilled runs) and installs it for the writer.
    /// `change` updates the spilled runs, and returns the id of a memtable that is now in tables, if there is one.
    pub(super) fn install(&self, change: impl FnOnce(&mut Vec<Run>) -> Option<u64>) {
        let _order = lock(&self.install_order);
        let mut spilled = lock(&self.spilled);
        let flushed = change(&mut spilled);
        // Read the overflow first: a run that moves to the tree meanwhile is then listed twice instead of never.
        let overflow = lock(&self.overflow).clone();
        let tables = Tables::of(&self.tree, &overflow, &spilled).freed_by(&self.disposal);
        drop(spilled);
        self.young_runs.store(tables.young_runs as u64, Ordering::Relaxed);
        let mut installed = lock(&self.installed);
        installed.tables = Arc::new(tables);
        if let Some(flushed) = flushed {
            installed.flushed = flushed;
        }
        drop(installed);
        self.installs.fetch_add(1, Ordering::Release);
    }

    /// Flushes the oldest sealed memtable, and shortens the overflow. Returns when the next turn is due.
    pub(super) fn flush_turn(self: &Arc<Background>) -> Option<Instant> {
        let next = lock(&self.queue).sealed.pop_front();
        let done = next.map_or(Ok(()), |(memtable, end)| {
            let done = match end {
                End::Published { mark, seq } => self.flush(&memtable, mark, seq),
                End::Spilled => self.spill(&memtable),
            };
            self.common.memory.flushed(memtable.bytes());
            done
        });
        match done.and_then(|()| self.shorten_overflow()) {
            Ok(is_short) => {
                let is_done = is_short && lock(&self.queue).sealed.is_empty();
                (!is_done).then(Instant::now)
            }
            Err(error) => {
                self.fail(StateError::tables("write tables in", &self.dir, error).into());
                None
            }
        }
    }

    /// The durations of the flushes since the last call.
    pub fn take_flush_times(&self) -> Vec<Duration> {
        std::mem::take(&mut lock(&self.flush_times))
    }

    fn flush(
        self: &Arc<Background>,
        memtable: &Memtable,
        mark: u64,
        seq: SeqNo,
    ) -> lsm_tree::Result<()> {
        let begun = Instant::now();
        let spilled = lock(&self.spilled).clone();
        let run = match spilled.is_empty() {
            true => self.write(memtable)?,
            false => self.write_merged(Some(memtable), spilled, seq)?,
        };
        if !run.is_empty() {
            self.add_run(run)?;
        }
        lock(&self.flush_times).push(begun.elapsed());
        self.install(|spilled| {
            spilled.clear();
            Some(memtable.id)
        });
        self.synced.fetch_max(mark, Ordering::AcqRel);
        lock(&self.queue).flushed();
        self.common.merges.ask(self);
        self.changed.notify_all();
        Ok(())
    }

    /// Writes a memtable within a batch to tables that no manifest lists.
    fn spill(&self, memtable: &Memtable) -> lsm_tree::Result<()> {
        let tables = self.write(memtable)?;
        for table in &tables {
            // The file is removed with its last reader.
            table.is_deleted.store(true, Ordering::Release);
        }
        self.install(|spilled| {
            spilled.insert(0, tables);
            Some(memtable.id)
        });
        self.changed.notify_all();
        Ok(())
    }

    /// Writes a memtable to tables that no manifest lists yet.
    fn write(&self, memtable: &Memtable) -> lsm_tree::Result<Run> {
        self.write_merged(Some(memtable), Vec::new(), memtable.seq())
    }

    /// Merges a memtable and older runs into one new run, with deletes. All entries get the number
    /// `seq`.
    ///
    /// The last memtable of a batch is merged with the spilled runs of that batch, because the
    /// manifest accepts one run at a time and a batch must be added in one step.
    pub(super) fn write_merged(
        &self,
        memtable: Option<&Memtable>,
        older: Vec<Run>,
        seq: SeqNo,
    ) -> lsm_tree::Result<Run> {
        let older = Tables::spilled(older);
        let memory = memtable.map(|table| Origin::Memory(table.range(&[], None, SeqNo::MAX)));
        let disk = older.ranges(&[], None).into_iter().map(Origin::Disk);
        let merged = MergeIter::new(memory.into_iter().chain(disk), &self.dir);
        let entries =
            merged.slots().map(|slot| slot.map(|(key, value)| self.entry(key, value, seq)));
        let written = self.tree.flush_to_tables(entries)?;
        Ok(written.map_or_else(Vec::new, |(tables, _)| tables))
    }

    fn entry(&self, key: Bytes, value: Option<Bytes>, seq: SeqNo) -> InternalValue {
        self.written.fetch_add(1, Ordering::Relaxed);
        let kind = if value.is_some() { ValueType::Value } else { ValueType::Tombstone };
        InternalValue::from_components(key, value.unwrap_or_default(), seq, kind)
    }
}
