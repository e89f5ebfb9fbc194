//! Merges of the tables in the tree: when an engine merges, which tables, and when it waits for disk space.

use super::StateError;
use super::tables::Tables;
use super::worker::{Background, CALM, lock};
use lsm_tree::compaction::Leveled;
use lsm_tree::{AbstractTree, SeqNo};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

/// The number of tables in level 0 that starts a merge.
const YOUNG_TABLES_BEFORE_MERGE: u8 = 4;

/// The same while flushes follow one another within [`CALM`]. Fewer and larger merges write less,
/// and leave more processor time for clients while there are many writes.
const YOUNG_TABLES_WHILE_BUSY: u8 = 8;

/// A tree with too many deletes is merged as a whole if it has at most this many full tables. A
/// larger one is first merged in steps, and as a whole only if too many deletes remain.
const TABLES_OF_A_WHOLE_MERGE: u64 = 16;

/// The free space on the disk that a merge must leave for flushes.
pub(super) const MERGE_RESERVE: u64 = 48 << 20;

/// About the number of tables in a merge below level 0: one table and those that it overlaps.
const TABLES_OF_A_MERGE: u64 = 4;

/// The result of a turn.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    /// Something was merged. Another merge may be due.
    Merged,
    /// There is nothing more to merge.
    Done,
    /// The merge waits until the disk has space.
    NoRoom,
}

impl Background {
    /// Does one merge. Returns when the next turn is due.
    pub(super) fn merge_turn(self: &Arc<Background>) -> Option<Instant> {
        let now = Instant::now();
        let busy_until = lock(&self.queue).busy_until.filter(|until| *until > now);
        let is_busy = busy_until.is_some();
        let young = if is_busy { YOUNG_TABLES_WHILE_BUSY } else { YOUNG_TABLES_BEFORE_MERGE };
        let next = match self.merge(young) {
            Ok(End::Merged) => Some(now),
            // After a busy time, fewer young tables are worth a merge.
            Ok(End::Done) => busy_until,
            Ok(End::NoRoom) => Some(now + CALM),
            Err(error) => {
                self.fail(StateError::tables("merge tables in", &self.dir, error).into());
                return None;
            }
        };
        if !lock(&self.overflow).is_empty() {
            // The tree may have room for the runs of the overflow.
            self.common.flushes.ask(self);
        }
        next
    }

    /// True when the disk has `needed` more bytes. The replaced tables are only removed after a merge. A merge that
    /// fills the disk would stop the member, again at every start; without the merge, reads are only slower.
    fn has_room(&self, needed: u64) -> bool {
        // A spilled batch is written again when it is published.
        let is_spilling = !lock(&self.spilled).is_empty();
        // If the file system does not report its free space, try the merge.
        let free = crate::free_bytes(&self.dir).unwrap_or(u64::MAX);
        let kept_free = self.kept_free.load(Ordering::Relaxed);
        !is_spilling && free >= needed.saturating_add(kept_free)
    }

    /// Does one merge if a level exceeds its target size, or if there are too many deletes.
    fn merge(&self, young: u8) -> lsm_tree::Result<End> {
        let leveled =
            Leveled::default().with_l0_threshold(young).with_table_target_size(self.table_bytes);
        let end = self.merge_step(leveled)?;
        let tables = Tables::of(&self.tree, &[], &[]);
        let is_heavy = tables.is_heavy();
        if end != End::Done || !(is_heavy || self.removes_deletes.load(Ordering::Relaxed)) {
            return Ok(end);
        }
        if is_heavy && tables.disk_bytes <= TABLES_OF_A_WHOLE_MERGE * self.table_bytes {
            return self.merge_whole(&tables);
        }
        // Only a merge into the last level removes deletes. With tiny target sizes all levels above the last one are
        // too large, so their tables are merged downwards, the smallest merge first.
        let tiny = Leveled::default()
            .with_l0_threshold(1)
            .with_table_target_size(self.table_bytes / 2)
            .with_level_ratio_policy(vec![0.001]);
        let end = self.merge_step(tiny)?;
        self.removes_deletes.store(end == End::Merged, Ordering::Relaxed);
        // A step cannot include a table of deletes that overlaps very many others. Rewriting a
        // whole large tree is expensive: only do it if it removes a quarter of the entries.
        if end != End::Merged && tables.tombstones * 4 > tables.items {
            return self.merge_whole(&tables);
        }
        Ok(end)
    }

    /// Merges all tables into the last level. The result has at most the size from [`super::LsmEngine::note_held`].
    fn merge_whole(&self, tables: &Tables) -> lsm_tree::Result<End> {
        if !self.has_room(tables.disk_bytes.min(self.held_bytes.load(Ordering::Relaxed))) {
            return Ok(End::NoRoom);
        }
        self.removes_deletes.store(false, Ordering::Relaxed);
        self.tree.major_compact(self.table_bytes, SeqNo::MAX)?;
        self.install(|_| None);
        Ok(End::Done)
    }

    fn merge_step(&self, strategy: Leveled) -> lsm_tree::Result<End> {
        let before = self.tree.current_version().id();
        let tables = Tables::of(&self.tree, &[], &[]);
        let older = tables.disk_bytes.min(TABLES_OF_A_MERGE * self.table_bytes);
        if !self.has_room(tables.young_merge_bytes.max(older)) {
            return Ok(End::NoRoom);
        }
        self.tree.compact(Arc::new(strategy), SeqNo::MAX)?;
        if self.tree.current_version().id() == before {
            return Ok(End::Done);
        }
        self.install(|_| None);
        Ok(End::Merged)
    }
}
