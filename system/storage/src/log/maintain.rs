//! Garbage collection and preparation of segments: work that can wait until the log is idle.
//!
//! The oldest segment can be released when it has no live entry: all its entries are compacted,
//! replaced, or copied to a newer segment. The facts about the groups do not keep it, since every
//! newer segment begins with them. Segments are released strictly oldest first, with one durable
//! directory change each, so that a crash never leaves a gap in the epochs.
//!
//! A busy group compacts its entries, but an idle group would keep the segment with its last
//! entries for ever. So `maintain` frees the oldest segment when the log exceeds a limit:
//!
//! 1. If little of the segment is needed, `maintain` copies those entries to the end of the log.
//! 2. If much of it is needed, although most of the log is not, `maintain` names the groups with
//!    the most entries there, once. The host makes them drop entries that they keep for slow
//!    followers only.
//! 3. If much of the segment is still needed after the log has begun another segment, `maintain`
//!    copies it anyway, a limited part in each call.
//!
//! So the segments hold little more than the limit and what the groups need.

use crate::disk::Disk;
use crate::log::batch::HEADER;
use crate::log::error::{LogError, ReadError};
use crate::log::index::GroupIndex;
use crate::log::opening::create_spare;
use crate::log::record::{Entries, GroupId, RecordRef};
use crate::log::segment::{Segment, Spare, segment_name, spare_name};
use crate::log::writer::Log;
use std::sync::Arc;

/// The size of the parts in which the entries of a group are copied, in bytes of payload.
const COPY_BYTES: usize = 1 << 20;

/// A group whose entries keep the oldest segment alive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Pin {
    /// The group.
    pub group: GroupId,
    /// The size of its live entries in the oldest segment, in bytes.
    pub bytes: u64,
}

/// The result of one call of [`Log::maintain`].
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Maintenance {
    /// Segments that were recycled or removed.
    pub released: usize,
    /// Groups with entries that were copied from the oldest segment to the end of the log.
    pub rewritten: Vec<GroupId>,
    /// Groups with so many entries in the oldest segment that copying them costs much: compact them.
    /// Each is named once while that segment is the oldest.
    pub to_compact: Vec<GroupId>,
    /// True when there is more to copy or to prepare: call again when convenient.
    pub more: bool,
    /// True when there was no space to prepare a segment. Nothing is lost yet, but the next append
    /// that needs a new segment will fail: raise the alarm.
    pub space_short: bool,
}

impl<D: Disk> Log<D> {
    /// Does a limited amount of maintenance: copies entries that keep the oldest segment, releases
    /// segments, prepares a spare one, and marks the synced end of the log. Call it when there is nothing else to write, or occasionally between batches.
    ///
    /// # Errors
    /// Fatal, all of them.
    pub fn maintain(&mut self) -> Result<Maintenance, LogError> {
        self.check_poison()?;
        self.guard(|log| {
            let mut done = Maintenance::default();
            log.free_oldest(&mut done)?;
            done.released = log.release_unpinned()?;
            log.prepare_spare(&mut done)?;
            log.mark()?;
            Ok(done)
        })
    }

    /// Releases all oldest segments without live entries; returns their number.
    ///
    /// # Errors
    /// Fatal, all of them.
    pub fn release(&mut self) -> Result<usize, LogError> {
        self.check_poison()?;
        self.guard(Log::release_unpinned)
    }

    /// The groups that keep the oldest segment from being released, the largest first. Empty when
    /// there are none, or only one segment.
    pub fn pinned_by(&self) -> Vec<Pin> {
        let catalog = self.shared.catalog();
        let Some((&oldest, _)) = catalog.segments.first_key_value() else { return Vec::new() };
        if oldest == self.active.segment.epoch {
            return Vec::new();
        }
        let mut pins = Vec::new();
        for (&group, index) in &catalog.groups {
            let bytes = index.in_segment(oldest).map(|point| u64::from(point.bytes)).sum();
            if index.in_segment(oldest).next().is_some() {
                pins.push(Pin { group, bytes });
            }
        }
        pins.sort_by_key(|pin| (std::cmp::Reverse(pin.bytes), pin.group));
        pins
    }

    /// Copies the group's entries in the oldest segment to the end of the log and syncs, so that
    /// the group does not keep that segment any more. Does nothing if it has none there.
    ///
    /// # Errors
    /// Fatal, all of them.
    pub fn rewrite(&mut self, group: GroupId) -> Result<(), LogError> {
        self.check_poison()?;
        self.guard(|log| {
            let mut budget = u64::MAX;
            log.rewrite_group(group, &mut budget)?;
            log.flush()?;
            log.sync_active()
        })
    }

    /// Copies entries out of the oldest segment, or names the groups that should compact first: see
    /// the module's documentation.
    fn free_oldest(&mut self, done: &mut Maintenance) -> Result<(), LogError> {
        if self.retained_bytes() <= self.options.retain_bytes {
            return Ok(());
        }
        let pins = self.pinned_by();
        let mut bytes: u64 = pins.iter().map(|pin| pin.bytes).sum();
        let mut budget = self.options.rewrite_bytes;
        if bytes > budget {
            let now = (self.oldest_epoch(), self.active.segment.epoch);
            if self.named == now || self.unneeded_bytes() <= self.options.retain_bytes {
                return Ok(());
            }
            if self.named.0 != now.0 {
                self.named = now;
                for pin in pins {
                    if bytes > budget {
                        bytes -= pin.bytes;
                        done.to_compact.push(pin.group);
                    }
                }
                return Ok(());
            }
            done.more = true;
        }
        for pin in pins {
            if budget > 0 {
                self.rewrite_group(pin.group, &mut budget)?;
                done.rewritten.push(pin.group);
            }
        }
        self.flush()?;
        self.sync_active()
    }

    fn oldest_epoch(&self) -> u64 {
        let catalog = self.shared.catalog();
        *catalog.segments.first_key_value().expect("the log has a segment").0
    }

    /// Bytes of all segments that hold no live entry.
    fn unneeded_bytes(&self) -> u64 {
        let needed = self.shared.catalog().groups.values().map(GroupIndex::bytes).sum();
        self.retained_bytes().saturating_sub(needed)
    }

    /// Copies entries of the group from the oldest segment, until their size exceeds the budget.
    fn rewrite_group(&mut self, group: GroupId, budget: &mut u64) -> Result<(), LogError> {
        let oldest = self.oldest_epoch();
        if oldest == self.active.segment.epoch {
            return Ok(());
        }
        // Neighbouring runs are copied together, so that they need one position in the index.
        let mut runs: Vec<(u64, u64)> = Vec::new();
        if let Some(index) = self.shared.catalog().groups.get(&group) {
            for point in index.in_segment(oldest) {
                if *budget == 0 {
                    break;
                }
                *budget = budget.saturating_sub(u64::from(point.bytes));
                match runs.last_mut() {
                    Some((_, end)) if *end + 1 == point.first => *end = point.end,
                    Some(_) | None => runs.push((point.first, point.end)),
                }
            }
        }
        let reader = self.reader();
        for (first, end) in runs {
            let mut next = first;
            while next <= end {
                let read = reader.read(group, next, end + 1, COPY_BYTES).map_err(fatal)?;
                let entries: Vec<_> = read.into_iter().map(|e| (e.term, e.payload)).collect();
                self.each_run(next, &entries, |log, first, run| {
                    let entries = Entries::Segments(run);
                    log.push(RecordRef::Moved { group, first, entries })
                })?;
                next += entries.len() as u64;
            }
        }
        Ok(())
    }

    fn release_unpinned(&mut self) -> Result<usize, LogError> {
        let mut released = 0;
        loop {
            let oldest = {
                let catalog = self.shared.catalog();
                let Some((&oldest, _)) = catalog.segments.first_key_value() else { break };
                let mut groups = catalog.groups.values();
                let pinned = groups.any(|index| index.in_segment(oldest).next().is_some());
                if pinned || oldest == self.active.segment.epoch {
                    break;
                }
                oldest
            };
            // The compactions, replacements and copies that freed the segment must be durable
            // first.
            self.sync_active()?;
            let segment = self.shared.catalog_mut().segments.remove(&oldest);
            self.retire(segment.expect("the oldest segment was there"))?;
            released += 1;
            self.stats.released += 1;
        }
        Ok(released)
    }

    /// Removes a segment's name durably, and keeps its file as a spare if one is needed.
    fn retire(&mut self, segment: Arc<Segment<D::File>>) -> Result<(), LogError> {
        let disk = &self.shared.disk;
        let name = segment_name(segment.epoch);
        // A reader may still use the segment. Then it keeps the old file, which must not change.
        let segment = Arc::try_unwrap(segment).ok();
        let wanted = self.spares.len() < self.options.spare_segments;
        match segment.filter(|s| wanted && s.capacity == self.options.segment_bytes) {
            Some(segment) => {
                let spare = spare_name(self.next_spare);
                self.next_spare += 1;
                disk.rename(&name, &spare)?;
                disk.sync_dir()?;
                let length = segment.capacity;
                self.spares.push_front(Spare { name: spare, file: segment.file, length });
            }
            None => {
                disk.remove(&name)?;
                disk.sync_dir()?;
            }
        }
        Ok(())
    }

    /// Allocates the next part of a spare, unless there are enough spares.
    fn prepare_spare(&mut self, done: &mut Maintenance) -> Result<(), LogError> {
        let full = self.options.segment_bytes;
        let partial = self.spares.back().is_some_and(|spare| spare.length < full);
        if !partial && self.spares.len() >= self.options.spare_segments {
            return Ok(());
        }
        let disk = &self.shared.disk;
        if !partial {
            match create_spare(disk, self.next_spare) {
                Ok(spare) => self.spares.push_back(spare),
                Err(LogError::Full(_)) => {
                    done.space_short = true;
                    return Ok(());
                }
                Err(error) => return Err(error),
            }
            self.next_spare += 1;
        }
        let Some(spare) = self.spares.back_mut() else { return Ok(()) };
        let length = full.min(spare.length + self.options.prepare_bytes.max(4096));
        match disk.allocate(&spare.file, length) {
            Ok(()) => {
                spare.length = length;
                done.more |= length < full;
            }
            // That file has nothing of the log, so report the lack of space instead of failing.
            Err(error) if error.is_full() => {
                done.space_short = true;
                let Some(spare) = self.spares.pop_back() else { return Ok(()) };
                disk.remove(&spare.name)?;
            }
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }

    /// Writes to the disk that the last records were synced, after they were.
    fn mark(&mut self) -> Result<(), LogError> {
        let active = &self.active;
        let room = active.segment.capacity - active.offset >= HEADER as u64;
        if active.unmarked && active.synced == active.offset && room {
            self.write_mark()
        } else {
            Ok(())
        }
    }
}

/// Converts a failed read within the writer to an error of the writer.
fn fatal(error: ReadError) -> LogError {
    match error {
        ReadError::Disk(error) => LogError::Disk(error),
        ReadError::Corrupt(corruption) => LogError::Corrupt(corruption),
        ReadError::Poisoned { cause } => LogError::Poisoned { cause },
        ReadError::UnknownGroup { .. } | ReadError::Compacted { .. } | ReadError::Beyond { .. } => {
            unreachable!("the writer reads what its index holds: {error}")
        }
    }
}
