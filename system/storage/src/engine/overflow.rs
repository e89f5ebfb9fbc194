//! The overflow: runs of tables that do not fit into level 0 of the tree.
//!
//! **Why.** The manifest of `lsm-tree` counts the runs of a level in one byte: a tree with 256 runs in level 0 cannot
//! be opened again. Every flush adds a run, and only merges remove runs. Merges wait while the disk has little space,
//! and a long merge removes nothing before it ends. So a run is only added to the tree while its level 0 has fewer
//! than [`LEVEL_0_RUNS`]. Later runs go to the overflow, and move to level 0, oldest first, after merges.
//!
//! **The length of the overflow.** With more than [`OVERFLOW_RUNS`] runs, the flusher merges some
//! consecutive ones: those that cost the fewest bytes per removed run. So hundreds of small flushes
//! need little space, even on a disk that is too full for a merge of the tree. Merges of the tree
//! never include the overflow, so the flusher does not wait for them.
//!
//! **On disk**, besides the tree's own files:
//!
//! ```text
//! overflow/list    the runs, newest first; replaced as a whole
//! overflow/1234    a second name (a hard link) of tables/1234
//! ```
//!
//! When `lsm-tree` opens a directory, it removes the files in `tables` that its manifest does not
//! list. The hard link keeps such a table, and [`load`] restores it.

use super::StateError;
use super::lsm::sync_dir;
use super::tables::Run;
use super::worker::{Background, lock};
use lsm_tree::file::{TABLES_FOLDER, rewrite_atomic};
use lsm_tree::{AbstractTree, AnyTree, Checksum, SeqNo, Table};
use std::collections::BTreeSet;
use std::fmt::Write;
use std::fs::File;
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The maximal number of runs in level 0 of the tree. The manifest can count 255, but a merge
/// includes all of them, and needs less space with fewer runs.
pub(super) const LEVEL_0_RUNS: usize = 32;

/// The overflow is merged when it has more runs than this.
const OVERFLOW_RUNS: usize = 32;

/// A merge of the overflow has at most this many runs ...
const MERGED_RUNS: usize = 64;

/// ... and this many bytes, or two runs of any size, because flushes wait for it.
const MERGED_BYTES: u64 = 128 << 20;

/// The fixed cost of a merge, expressed in bytes: it syncs several files.
const MERGE_OVERHEAD: u64 = 1 << 20;

const FOLDER: &str = "overflow";
const LIST: &str = "list";
const FORMAT: &str = "quorate-overflow 1";

/// A table in the list: its id and the checksum of its file.
pub(super) type Name = (u64, u128);

impl Background {
    /// Makes a flushed run durable as the newest one: in level 0 of the tree, or in the overflow.
    pub(super) fn add_run(&self, run: Run) -> lsm_tree::Result<()> {
        let mut runs = lock(&self.overflow).clone();
        if runs.is_empty() && self.tree.l0_run_count() < LEVEL_0_RUNS {
            return self.register(&run);
        }
        runs.insert(0, run);
        self.replace_overflow(runs)
    }

    /// Moves runs from the overflow to level 0 while there is room, and merges runs of a long overflow once. Returns false if
    /// the overflow is still too long, and another merge would help.
    pub(super) fn shorten_overflow(self: &Arc<Background>) -> lsm_tree::Result<bool> {
        let mut runs = lock(&self.overflow).clone();
        if runs.is_empty() {
            return Ok(true);
        }
        let before = runs.len();
        while self.tree.l0_run_count() < LEVEL_0_RUNS
            && !self.stopped()
            && let Some(oldest) = runs.pop()
        {
            // If the process ends before the list is replaced, `load` sees that the tree has this run.
            self.register(&oldest)?;
        }
        if runs.len() < before {
            self.replace_overflow(runs.clone())?;
            self.install(|_| None);
            self.common.merges.ask(self);
        }
        if runs.len() <= OVERFLOW_RUNS {
            return Ok(true);
        }
        // Until the old tables are removed, use at most half of the free space.
        let room = crate::free_bytes(&self.dir).unwrap_or(u64::MAX) / 2;
        let sizes: Vec<u64> = runs.iter().map(bytes).collect();
        // Without space for the cheapest merge, the disk has no space for many more flushes either.
        let Some(merged) = cheapest_merge(&sizes, room) else { return Ok(true) };
        self.merge_runs(&mut runs, merged)?;
        Ok(runs.len() <= OVERFLOW_RUNS)
    }

    fn register(&self, run: &Run) -> lsm_tree::Result<()> {
        // The tree need not keep older versions of itself: readers hold the tables that they use.
        self.tree.register_tables(run, None, None, &[], SeqNo::MAX)
    }

    /// Replaces consecutive runs of the overflow by one with the same contents, including deletes.
    fn merge_runs(&self, runs: &mut Vec<Run>, which: Range<usize>) -> lsm_tree::Result<()> {
        let old = runs[which.clone()].to_vec();
        let merged = self.write_merged(None, old.clone(), newest_write(&old))?;
        runs.splice(which, [merged]);
        self.replace_overflow(runs.clone())?;
        self.install(|_| None);
        for table in old.iter().flatten() {
            // The file is removed with its last reader.
            table.is_deleted.store(true, Ordering::Release);
        }
        Ok(())
    }

    fn replace_overflow(&self, runs: Vec<Run>) -> lsm_tree::Result<()> {
        let name = |table: &Table| (table.id(), table.checksum().into_u128());
        let names: Vec<Vec<Name>> = runs.iter().map(|run| run.iter().map(name).collect()).collect();
        store(&self.dir, &names)?;
        *lock(&self.overflow) = runs;
        Ok(())
    }
}

/// The greatest sequence number in these runs. Each flush writes the mark with a new number, so no two runs share it.
pub(super) fn newest_write(runs: &[Run]) -> SeqNo {
    runs.iter().flatten().map(Table::get_highest_seqno).max().unwrap_or_default()
}

fn bytes(run: &Run) -> u64 {
    run.iter().map(|table| table.metadata.file_size).sum()
}

/// Chooses the consecutive runs to merge, from the sizes of all runs: those with the lowest cost
/// per removed run, among the merges that write at most `room` bytes.
fn cheapest_merge(sizes: &[u64], room: u64) -> Option<Range<usize>> {
    let mut best = None;
    for from in 0..sizes.len() {
        let mut bytes = sizes[from];
        for to in from + 2..=sizes.len().min(from + MERGED_RUNS) {
            bytes += sizes[to - 1];
            if bytes > room || (to > from + 2 && bytes > MERGED_BYTES) {
                break;
            }
            let cost = (bytes + MERGE_OVERHEAD) / (to - from - 1) as u64;
            if best.as_ref().is_none_or(|(least, _)| cost < *least) {
                best = Some((cost, from..to));
            }
        }
    }
    best.map(|(_, merged)| merged)
}

/// Replaces the overflow of a directory by these runs, durably and atomically.
pub(super) fn store(dir: &Path, runs: &[Vec<Name>]) -> io::Result<()> {
    let (tables, folder) = (dir.join(TABLES_FOLDER), dir.join(FOLDER));
    if !folder.is_dir() {
        std::fs::create_dir(&folder)?;
        File::open(dir)?.sync_all()?;
    }
    let mut unlisted = BTreeSet::new();
    for entry in std::fs::read_dir(&folder)? {
        unlisted.insert(entry?.file_name().to_string_lossy().into_owned());
    }
    unlisted.remove(LIST);
    let mut text = format!("{FORMAT}\n");
    for run in runs {
        for (id, checksum) in run {
            let file = id.to_string();
            if !unlisted.remove(&file) {
                link_or_copy(&tables.join(&file), &folder.join(&file), &folder)?;
            }
            write!(text, "{id}:{checksum:032x} ").expect("a string takes everything");
        }
        text.push('\n');
    }
    write!(text, "{:08x}", crc32c::crc32c(text.as_bytes())).expect("a string takes everything");
    // This also syncs the folder, so the links are durable when the list is.
    rewrite_atomic(&folder.join(LIST), text.as_bytes())?;
    unlisted.iter().try_for_each(|name| std::fs::remove_file(folder.join(name)))
}

/// Creates a hard link; `second` must not exist. If the file system has no hard links, `second` is
/// a copy, which is written in `folder` first.
fn link_or_copy(file: &Path, second: &Path, folder: &Path) -> io::Result<()> {
    match std::fs::hard_link(file, second) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => {}
        done => return done,
    }
    let copy = folder.join("copy");
    std::fs::copy(file, &copy)?;
    File::open(&copy)?.sync_all()?;
    std::fs::rename(copy, second)
}

/// Loads the overflow of a newly opened tree, newest run first, before any write to the tree.
pub(super) fn load(dir: &Path, tree: &AnyTree) -> Result<Vec<Run>, StateError> {
    let (tables, folder) = (dir.join(TABLES_FOLDER), dir.join(FOLDER));
    if !folder.is_dir() {
        return Ok(Vec::new());
    }
    let in_tree = tree.get_highest_persisted_seqno();
    let (mut names, mut runs) = (Vec::new(), Vec::new());
    for run in read_list(&folder.join(LIST))? {
        if Some(newest_write(&[open_run(&folder, &run, tree)?])) <= in_tree {
            // The last process added this run to the tree and ended before it replaced the list.
            continue;
        }
        for (id, _) in &run {
            let (file, second) = (folder.join(id.to_string()), tables.join(id.to_string()));
            link_or_copy(&file, &second, &folder).map_err(StateError::io("restore", &second))?;
            // The tree only knows the ids in its manifest: skip those of the overflow.
            while tree.next_table_id() <= *id {
                tree.get_next_table_id();
            }
        }
        runs.push(open_run(&tables, &run, tree)?);
        names.push(run);
    }
    // The links must be durable before a manifest depends on them.
    sync_dir(&tables)?;
    store(dir, &names).map_err(StateError::io("write", &folder))?;
    Ok(runs)
}

fn open_run(folder: &Path, run: &[Name], tree: &AnyTree) -> Result<Run, StateError> {
    let config = tree.tree_config();
    let open = |(id, checksum): &Name| {
        let (file, checksum) = (folder.join(id.to_string()), Checksum::from_raw(*checksum));
        let (cache, files) = (config.cache.clone(), config.descriptor_table.clone());
        // Filters and indexes stay in memory, as for level 0.
        Table::recover(file, checksum, 0, tree.id(), cache, files, true, true)
    };
    let opened = run.iter().map(open).collect::<lsm_tree::Result<Run>>();
    opened.map_err(|error| StateError::tables("open tables in", folder, error))
}

/// Reads the list that [`store`] wrote; empty if the process ended before the first one was written.
fn read_list(path: &Path) -> Result<Vec<Vec<Name>>, StateError> {
    let text = match std::fs::read_to_string(path) {
        Ok(text) => text,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(StateError::io("read", path)(error)),
    };
    if !text.starts_with(FORMAT) {
        let found = text.lines().next().unwrap_or_default().into();
        return Err(StateError::Format { path: path.into(), found, expected: FORMAT });
    }
    parse_list(&text).ok_or_else(|| StateError::Damaged {
        path: path.into(),
        reason: "it does not match its checksum".into(),
    })
}

fn parse_list(text: &str) -> Option<Vec<Vec<Name>>> {
    let (text, sum) = text.split_at_checked(text.len().checked_sub(8)?)?;
    if u32::from_str_radix(sum, 16).ok()? != crc32c::crc32c(text.as_bytes()) {
        return None;
    }
    let name = |name: &str| {
        let (id, checksum) = name.split_once(':')?;
        Some((id.parse().ok()?, u128::from_str_radix(checksum, 16).ok()?))
    };
    text.lines().skip(1).map(|run| run.split_whitespace().map(name).collect()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MB: u64 = 1 << 20;

    #[test]
    fn the_cheapest_runs_are_merged() {
        let all = u64::MAX;
        // The small runs, but not the large ones next to them.
        assert_eq!(cheapest_merge(&[16 * MB, 10, 10, 10, 16 * MB], all), Some(1..4));
        // Some of the large runs, but not all at once.
        assert_eq!(cheapest_merge(&[16 * MB; 33], all), Some(0..8));
        // At least two runs, however large they are.
        assert_eq!(cheapest_merge(&[900 * MB, 700 * MB, 800 * MB], all), Some(1..3));
        // Only runs that fit into the free space.
        assert_eq!(cheapest_merge(&[16 * MB, 16 * MB, 3 * MB, 2 * MB], 10 * MB), Some(2..4));
        assert_eq!(cheapest_merge(&[16 * MB, 16 * MB], 31 * MB), None);
        assert_eq!(cheapest_merge(&[1], all), None);
    }

    #[test]
    fn a_damaged_list_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let list = dir.path().join(FOLDER).join(LIST);
        std::fs::create_dir(dir.path().join(TABLES_FOLDER)).unwrap();
        for id in 7..10 {
            std::fs::write(dir.path().join(TABLES_FOLDER).join(id.to_string()), "a table").unwrap();
        }
        let runs = vec![vec![(9, u128::MAX)], vec![(7, 0), (8, 1)]];
        store(dir.path(), &runs).unwrap();
        assert_eq!(read_list(&list).unwrap(), runs);
        let text = std::fs::read_to_string(&list).unwrap();
        std::fs::write(&list, text.replace("7:", "8:")).unwrap();
        assert!(matches!(read_list(&list), Err(StateError::Damaged { .. })));
        std::fs::write(&list, text.replace("overflow 1", "overflow 2")).unwrap();
        assert!(matches!(read_list(&list), Err(StateError::Format { .. })));
    }

    #[test]
    fn a_file_system_without_hard_links_gets_copies() {
        // A link to another file system fails in the same way; on most machines `/dev/shm` is one.
        let (dir, memory) = (tempfile::tempdir().unwrap(), Path::new("/dev/shm"));
        let other = tempfile::tempdir_in(memory).or_else(|_| tempfile::tempdir()).unwrap();
        let (file, second) = (other.path().join("7"), dir.path().join("7"));
        std::fs::write(&file, "a table").unwrap();
        link_or_copy(&file, &second, dir.path()).unwrap();
        std::fs::write(&file, "another one").unwrap();
        link_or_copy(&file, &second, dir.path()).unwrap_err();
        assert_eq!(std::fs::read(&second).unwrap(), b"a table");
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 1);
    }
}
