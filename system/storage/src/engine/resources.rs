//! What all state engines of a process share: a cache, threads, open files, and the memory for memtables.

use super::Options;
use super::budget::Budget;
use super::disposal::{self, Garbage};
use super::turns::Workers;
use super::worker::Background;
use lsm_tree::{Cache, DescriptorTable};
use std::sync::Arc;
use std::sync::mpsc::{Sender, channel};
use std::thread::JoinHandle;

/// The number of threads that flush memtables, and also of those that merge tables. With two of a kind, a long merge
/// of one engine does not delay the merges of the others.
const THREADS: usize = 2;

/// The number of table files that are open at once.
const OPEN_FILES: usize = 512;

/// How much memory the engines of a process may use together.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// Memory for the cache of table blocks.
    pub cache_bytes: u64,
    /// Memory for the memtables of all engines. When they need more, the engine with the largest one is asked to
    /// flush it, which it does at its next publish or refresh.
    pub memtable_bytes: usize,
}

impl Limits {
    /// For a member that shares a small machine.
    pub const fn small() -> Limits {
        Limits { cache_bytes: 32 << 20, memtable_bytes: 64 << 20 }
    }
}

/// The cache, the threads and the memory that engines share. Clones stand for the same resources. They are freed
/// with the last clone and the last engine.
///
/// ```
/// use quorate_engine::{Engine, EngineRead};
/// use quorate_storage::engine::{Limits, LsmEngine, Options, Resources};
///
/// let dir = tempfile::tempdir()?;
/// let resources = Resources::new(Limits::small());
/// for name in ["users", "orders"] {
///     let mut engine = LsmEngine::open_with(&dir.path().join(name), Options::small(), &resources)?;
///     engine.put(b"keyspace", name.as_bytes());
///     assert_eq!(engine.publish(1)?.get(b"keyspace")?.unwrap(), name);
/// }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
pub struct Resources(Arc<Inner>);

struct Inner {
    cache: Arc<Cache>,
    files: Arc<DescriptorTable>,
    /// True if each state directory needs a lock file of its own.
    locks: bool,
    common: Arc<Common>,
    /// The way to the thread that frees memory; `None` when that thread must end.
    garbage: Option<Sender<Garbage>>,
    threads: Vec<JoinHandle<()>>,
}

/// The part of the resources that the background threads use themselves.
pub(super) struct Common {
    pub flushes: Workers,
    pub merges: Workers,
    pub memory: Budget,
}

impl Resources {
    /// Starts the threads.
    ///
    /// # Panics
    /// When the operating system has no threads left.
    pub fn new(limits: Limits) -> Resources {
        Resources::start(limits, THREADS, OPEN_FILES, true)
    }

    /// The resources of engines whose directories lie in one that the caller has locked. The engines take no locks, so
    /// their number is not limited by descriptors. Together they keep at most `open_tables` files open.
    ///
    /// # Panics
    /// When the operating system has no threads left.
    pub fn in_locked_directory(limits: Limits, open_tables: usize) -> Resources {
        Resources::start(limits, THREADS, open_tables, false)
    }

    /// The resources of a single engine, which limits its memtables itself.
    pub(super) fn of_one(options: &Options) -> Resources {
        let limits = Limits { cache_bytes: options.cache_bytes, memtable_bytes: usize::MAX };
        Resources::start(limits, 1, OPEN_FILES / 2, true)
    }

    fn start(limits: Limits, threads: usize, open_files: usize, locks: bool) -> Resources {
        let common = Arc::new(Common {
            flushes: Workers::default(),
            merges: Workers::default(),
            memory: Budget::new(limits.memtable_bytes),
        });
        let (garbage, received) = channel();
        // The engine of a simulated machine needs no thread.
        let threads = if quorate_env::is_simulated() { 0 } else { threads };
        let free = || spawn("state-free", move || disposal::free_all(received));
        let mut started = Vec::from_iter((threads > 0).then(free));
        for _ in 0..threads {
            let (flushes, merges) = (common.clone(), common.clone());
            started
                .push(spawn("state-flush", move || flushes.flushes.work(Background::flush_turn)));
            started.push(spawn("state-merge", move || {
                // Threads that answer clients have priority. On Linux this changes only the calling thread.
                // If it fails, the thread merges with normal priority.
                let _ = rustix::process::setpriority_process(None, 5);
                merges.merges.work(Background::merge_turn);
            }));
        }
        Resources(Arc::new(Inner {
            cache: Arc::new(Cache::with_capacity_bytes(limits.cache_bytes)),
            files: Arc::new(DescriptorTable::new(open_files)),
            locks,
            common,
            garbage: Some(garbage),
            threads: started,
        }))
    }

    pub(super) fn locks(&self) -> bool {
        self.0.locks
    }

    pub(super) fn cache(&self) -> Arc<Cache> {
        self.0.cache.clone()
    }

    pub(super) fn files(&self) -> Arc<DescriptorTable> {
        self.0.files.clone()
    }

    pub(super) fn common(&self) -> &Arc<Common> {
        &self.0.common
    }

    pub(super) fn garbage(&self) -> Sender<Garbage> {
        self.0.garbage.clone().expect("taken only when the last clone is dropped")
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.common.flushes.stop();
        self.common.merges.stop();
        // All engines are closed, so this is the last sender.
        self.garbage.take();
        for thread in self.threads.drain(..) {
            // Panics are caught where an engine has its turn.
            let _ = thread.join();
        }
    }
}

fn spawn(name: &str, main: impl FnOnce() + Send + 'static) -> JoinHandle<()> {
    let thread = std::thread::Builder::new().name(name.into());
    thread.spawn(main).expect("the system has threads left")
}
