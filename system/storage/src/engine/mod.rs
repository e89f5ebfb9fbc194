//! The state engine: stores the applied state of a keyspace on disk.
//!
//! **Guarantees.** One writer puts and deletes keys and then publishes them as a batch. A publish is atomic and returns
//! a [`View`], an immutable snapshot that any thread may read. Every publish carries a *mark*, the caller's position in
//! the replicated log. After a crash that loses or tears everything that was not synced, the engine opens at exactly
//! one published state, at or after the last sync; [`LsmEngine::mark`] says which. The engine has no journal: the
//! replicated log keeps every entry until [`synced`](quorate_engine::Engine::synced) covers it.
//!
//! **How.** Recent writes are kept in a memtable (`memtable.rs`), versioned by batch. A publish seals the memtable
//! when it is full or when a sync was requested, together with the mark of that publish. A thread in the background
//! writes sealed memtables to sorted tables, syncs them, and replaces the manifest that lists the tables. Replacing the
//! manifest is the sync. Files that no manifest lists are never read, so partly written ones do no harm. Another thread
//! merges tables. If merges are behind, flushed tables may go to a second list (`overflow.rs`). The tables, their
//! manifest and their merges are those of the `lsm-tree` crate. This module has its own memtable and views, for reasons
//! that docs/internals/decisions/0001-state-engine.md measures:
//!
//! - reads and writes of `lsm-tree` share a lock that a flush holds during several fsyncs; here they do not take it;
//! - a snapshot of `lsm-tree` that is held for long keeps every later memtable in memory; a view keeps only the
//!   memtables and tables that existed when it was made;
//! - in `lsm-tree`, ranges over a key that is rewritten often are slow, and every snapshot and batch allocates.
//!
//! **Memory** is bounded by [`Options`], whatever the size of a batch: about three memtables, the cache, and the
//! indexes and filters that stay in memory. **Back-pressure**: when flushes or merges fall behind, each publish is
//! delayed by up to some milliseconds; with four full memtables a publish waits for a flush. [`Stats`] has the longest
//! delay.
//!
//! **Many engines** in one process share [`Resources`]: one cache, one set of threads (`turns.rs`) and one memory
//! budget for memtables (`budget.rs`). An idle engine has no thread and wakes none. Engines get the threads in turns,
//! so one with much work does not stop the others. An engine that was opened without shared resources has its own.
//!
//! **Limits.** Large values are stored in the tables beside small ones, so merges rewrite them. Keys have at most
//! [`MAX_KEY_BYTES`], a limit of the table format; the store must refuse longer ones. A delete takes room until a merge
//! into the last level drops it; when a tenth of all entries are deletes, such a merge is forced.
//!
//! **In a simulation** the tree and its threads are absent: `simulated.rs` keeps the same guarantees with one file.
//!
//! [`Generations`] replaces one engine by another, to install a leader's snapshot. [`RowCache`] makes reads of single
//! keys faster.

mod arena;
mod budget;
mod disposal;
mod either;
mod error;
mod generations;
mod lsm;
mod memtable;
mod merge;
mod merge_iter;
mod overflow;
mod repair;
mod resources;
mod row_cache;
mod simulated;
mod sorted;
mod state;
mod tables;
#[cfg(test)]
mod tests;
mod turns;
mod worker;

pub use either::{LsmEngine, View};
pub use error::StateError;
pub use generations::{Generations, OpenGeneration};
pub use lsm::Stats;
pub use resources::{Limits, Resources};
pub use row_cache::{Cached, RowCache};

/// The longest key, in bytes; the shortest has one byte. The engine panics on longer keys.
pub const MAX_KEY_BYTES: usize = 65_535;

/// The key under which the engine stores its mark. Callers must not use it.
pub(crate) const MARK_KEY: &[u8] = b"\xffquorate/mark";

/// How much memory an engine may use, and how large its files are.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Options {
    /// A memtable is sealed when it holds about this many bytes. Up to four exist at once.
    pub memtable_bytes: usize,
    /// Memory for the cache of table blocks. Engines with shared resources use [`Limits::cache_bytes`] instead.
    pub cache_bytes: u64,
    /// The size of merged tables. Smaller tables make smaller merges and more files.
    pub table_bytes: u64,
}

impl Options {
    /// For a member that shares a small machine: with a million keys of 64 + 256 bytes it stays
    /// below 150 MB of anonymous memory.
    pub const fn small() -> Options {
        Options { memtable_bytes: 16 << 20, cache_bytes: 32 << 20, table_bytes: 16 << 20 }
    }
}
