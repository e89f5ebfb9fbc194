//! The writer: encodes records into batches, writes them, syncs, and rolls to the next segment.

use crate::disk::Disk;
use crate::log::batch::{self, BatchPlace, HEADER};
use crate::log::error::LogError;
use crate::log::index::{self, IndexChange, Place};
use crate::log::opening::{Opened, Opening, create_spare, open_segment, opening_span};
use crate::log::reader::LogReader;
use crate::log::record::{Entries, GroupId, MAX_PAYLOAD_BYTES, Record, RecordRef};
use crate::log::segment::{LogFiles, Segment, Spare};
use crate::log::state::{self, States};
use crate::log::{LogOptions, Recovered, recover};
use bytes::Bytes;
use quorate_base::mutant;
use std::collections::VecDeque;
use std::sync::Arc;

/// The size at which a batch is closed; one larger record still fits.
const BATCH_BYTES: usize = 256 << 10;
/// Entries of one append are spread over records of about this size, so that batches, segments
/// and index points stay near their target sizes.
const RECORD_BYTES: usize = 64 << 10;
/// The size at which the buffer is written, and to which it shrinks after a larger append.
const BUFFER_BYTES: usize = 4 << 20;

/// The log of one data directory: the only writer of its segments.
pub struct Log<D: Disk> {
    pub(super) options: LogOptions,
    pub(super) shared: Arc<LogFiles<D>>,
    pub(super) states: States,
    pub(super) active: Active<D::File>,
    pub(super) spares: VecDeque<Spare<D::File>>,
    pub(super) next_spare: u64,
    pub(super) stats: LogStats,
    /// The oldest segment when [`Log::maintain`] last named the groups that keep it, and the newest
    /// segment at that time.
    pub(super) named: (u64, u64),
    /// Batches that are encoded but not written; the first one belongs at `active.offset`.
    buffer: Vec<u8>,
    open: Option<OpenBatch>,
    /// The changes of the readers' index, applied when the buffered records are written.
    changes: Vec<(GroupId, IndexChange, Place)>,
}

/// The segment that is being written.
#[derive(Debug)]
pub(super) struct Active<F> {
    pub segment: Arc<Segment<F>>,
    /// Everything before is written.
    pub offset: u64,
    /// Everything before is synced.
    pub synced: u64,
    /// The sequence number of the next batch.
    pub sequence: u64,
    /// True when no batch records yet that the last records were synced.
    pub unmarked: bool,
}

/// An open batch in the buffer, to which records can be added.
#[derive(Clone, Copy, Debug)]
struct OpenBatch {
    start: usize,
    count: u32,
}

/// Counters since the log was opened.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct LogStats {
    /// Bytes written, framing included.
    pub bytes: u64,
    /// Batches written.
    pub batches: u64,
    /// Calls of `write_at` for them.
    pub writes: u64,
    /// Syncs of segment contents.
    pub syncs: u64,
    /// Segments begun.
    pub rolls: u64,
    /// Segments whose file was recycled or removed.
    pub released: u64,
}

impl<D: Disk> Log<D> {
    /// Opens or creates the log in `disk`'s directory, cuts a torn tail, and makes durable
    /// whatever it reports. Idempotent: a crash inside loses nothing.
    pub fn open(disk: D, options: LogOptions) -> Result<(Log<D>, Recovered), LogError> {
        recover::open(disk, options)
    }

    pub(super) fn assemble(
        options: LogOptions,
        shared: Arc<LogFiles<D>>,
        states: States,
        active: Active<D::File>,
        spares: VecDeque<Spare<D::File>>,
        next_spare: u64,
    ) -> Log<D> {
        let (stats, buffer, changes) = (LogStats::default(), Vec::new(), Vec::new());
        let (open, named) = (None, (0, 0));
        Log {
            options,
            shared,
            states,
            active,
            spares,
            next_spare,
            stats,
            named,
            buffer,
            open,
            changes,
        }
    }

    /// Writes the records, in order, as one write (more at the end of a segment or beyond
    /// 4 MiB). They are durable after the next [`Log::sync`]; readers see them at once.
    ///
    /// # Errors
    /// [`LogError::TooLarge`] when a payload or configuration exceeds [`MAX_PAYLOAD_BYTES`]:
    /// nothing was written, the log goes on. Everything else is fatal.
    ///
    /// # Panics
    /// When a record breaks a rule of the log (a gap, a term that falls, a vote taken back, a
    /// committed entry replaced): a broken protocol must not reach the disk.
    pub fn append(&mut self, records: &[Record]) -> Result<(), LogError> {
        self.check_poison()?;
        records.iter().try_for_each(check_sizes)?;
        self.guard(|log| {
            records.iter().try_for_each(|record| log.push_record(record))?;
            log.flush()
        })
    }

    /// Makes everything appended so far durable, with one fdatasync, or none if nothing is new.
    ///
    /// # Errors
    /// Fatal, all of them: nobody knows what is on the disk. The process must exit.
    pub fn sync(&mut self) -> Result<(), LogError> {
        self.check_poison()?;
        self.guard(Log::sync_active)
    }

    /// A handle that reads entries, from any thread.
    pub fn reader(&self) -> LogReader<D> {
        LogReader::new(self.shared.clone())
    }

    /// Counters since the log was opened.
    pub fn stats(&self) -> LogStats {
        self.stats
    }

    /// The number of the newest segment, and the offset in it up to which the log is synced. A log that is opened again
    /// has at least this end.
    pub fn synced_end(&self) -> (u64, u64) {
        (self.active.segment.epoch, self.active.synced)
    }

    /// Bytes of all segment files that the log keeps.
    pub fn retained_bytes(&self) -> u64 {
        self.shared.catalog().segments.values().map(|segment| segment.capacity).sum()
    }

    pub(super) fn check_poison(&self) -> Result<(), LogError> {
        match self.shared.poison() {
            None => Ok(()),
            Some(cause) => Err(LogError::Poisoned { cause: cause.to_owned() }),
        }
    }

    /// Runs a disk operation; if it fails, the log accepts nothing any more.
    pub(super) fn guard<T>(
        &mut self,
        change: impl FnOnce(&mut Self) -> Result<T, LogError>,
    ) -> Result<T, LogError> {
        let result = change(self);
        if let Err(error) = &result {
            self.shared.set_poison(error.to_string());
        }
        result
    }

    fn push_record(&mut self, record: &Record) -> Result<(), LogError> {
        match record {
            Record::Vote { group, term, vote } => {
                self.push(RecordRef::Vote { group: *group, term: *term, vote: *vote })
            }
            Record::Commit { group, index } => {
                self.push(RecordRef::Commit { group: *group, index: *index })
            }
            Record::Snapshot { group, index, term, config } => {
                let at = super::EntryId { index: *index, term: *term };
                self.push(RecordRef::Snapshot { group: *group, at, config })
            }
            Record::Compact { group, index, term, config } => {
                let at = super::EntryId { index: *index, term: *term };
                self.push(RecordRef::Compact { group: *group, at, config: config.as_deref() })
            }
            // Without this check, a log that never had a removed group could get a record that
            // older builds refuse.
            Record::Remove { group } if !self.states.contains_key(group) => Ok(()),
            Record::Remove { group } => self.push(RecordRef::Remove { group: *group }),
            Record::Entries { group, first_index, entries } => {
                let group = *group;
                self.each_run(*first_index, entries, |log, first, run| {
                    let entries = Entries::Segments(run);
                    log.push(RecordRef::Entries { group, first, entries })
                })
            }
        }
    }

    /// Splits entries into runs of about [`RECORD_BYTES`]; an empty list stays one, which is
    /// refused.
    pub(super) fn each_run(
        &mut self,
        mut first: u64,
        mut entries: &[(u64, Bytes)],
        mut push: impl FnMut(&mut Self, u64, &[(u64, Bytes)]) -> Result<(), LogError>,
    ) -> Result<(), LogError> {
        let limit = RECORD_BYTES.min(self.options.segment_bytes as usize / 8);
        loop {
            let (mut count, mut bytes) = (0, 0);
            while count < entries.len() && (count == 0 || bytes + entries[count].1.len() <= limit) {
                bytes += entries[count].1.len() + crate::log::record::ENTRY_PREFIX;
                count += 1;
            }
            let (run, rest) = entries.split_at(count);
            push(self, first, run)?;
            if rest.is_empty() {
                return Ok(());
            }
            first += count as u64;
            entries = rest;
        }
    }

    /// Adds one record to the open batch, after reserving space for it.
    pub(super) fn push(&mut self, record: RecordRef<'_>) -> Result<(), LogError> {
        let group = group_of(&record);
        let length = record.encoded_len();
        let last = self.states.get(&group).map_or(0, |state| state.last.index);
        let replaces = match &record {
            RecordRef::Entries { first, .. } => *first <= last,
            RecordRef::Snapshot { .. } => true,
            RecordRef::Vote { .. } | RecordRef::Commit { .. } | RecordRef::Compact { .. } => false,
            RecordRef::Moved { .. } => false,
            // Later entries of the same group begin at index 1 again.
            RecordRef::Remove { .. } => !mutant!(DISK_209_REMOVED_ENTRIES_READ),
            RecordRef::Segment(_) | RecordRef::Group { .. } => false,
        };
        if let Some(open) = self.open {
            let full = self.buffer.len() - open.start + length > HEADER + BATCH_BYTES;
            // A reader that starts at a batch must not find two versions of an index.
            if full || replaces {
                self.close();
            }
        }
        self.make_room(length)?;
        if let Err(violation) = state::apply(&mut self.states, group, &record) {
            panic!("group {group} broke a rule of the log: {violation}");
        }
        let start = match self.open {
            Some(open) => open.start,
            None => {
                let start = self.buffer.len();
                self.buffer.resize(start + HEADER, 0);
                start
            }
        };
        let count = self.open.map_or(0, |open| open.count) + 1;
        self.open = Some(OpenBatch { start, count });
        record.encode(&mut self.buffer);
        let offset = self.active.offset + start as u64;
        let place = Place { epoch: self.active.segment.epoch, offset, bytes: length };
        self.changes.push((group, IndexChange::of(&record), place));
        Ok(())
    }

    /// Ensures that a record of `length` bytes fits after the buffered ones: closes the batch,
    /// writes the buffer, or begins the next segment.
    fn make_room(&mut self, length: usize) -> Result<(), LogError> {
        let start = self.open.map_or(self.buffer.len(), |open| open.start);
        let records = self.open.map_or(0, |_| self.buffer.len() - start - HEADER);
        let end = self.active.offset + start as u64 + batch::span(records + length);
        if end > self.active.segment.capacity {
            self.flush()?;
            // The record needs a new batch after the closed one, which may not fit.
            if self.active.offset + batch::span(length) > self.active.segment.capacity {
                self.roll(batch::span(length))?;
            }
        } else if self.open.is_none() && self.buffer.len() >= BUFFER_BYTES {
            self.flush()?;
        }
        Ok(())
    }

    /// Ends the open batch.
    fn close(&mut self) {
        let Some(open) = self.open.take() else { return };
        let place = BatchPlace {
            epoch: self.active.segment.epoch,
            sequence: self.active.sequence,
            offset: self.active.offset + open.start as u64,
            synced: self.active.synced,
            identity: self.shared.identity,
        };
        batch::seal(&mut self.buffer, open.start, open.count, place);
        self.active.sequence += 1;
        self.active.unmarked |= open.count > 0;
        self.stats.batches += 1;
    }

    /// Writes the buffer, and makes its records visible to readers.
    pub(super) fn flush(&mut self) -> Result<(), LogError> {
        self.close();
        if self.buffer.is_empty() {
            return Ok(());
        }
        let segment = &self.active.segment;
        let end = self.active.offset + self.buffer.len() as u64;
        assert!(end <= segment.capacity, "a batch ends at {end} of {}", segment.capacity);
        self.shared.disk.write_at(&segment.file, self.active.offset, &self.buffer)?;
        self.active.offset = end;
        self.stats.writes += 1;
        self.stats.bytes += self.buffer.len() as u64;
        self.buffer.clear();
        self.buffer.shrink_to(2 * BUFFER_BYTES);
        let mut catalog = self.shared.catalog_mut();
        for (group, change, place) in self.changes.drain(..) {
            index::apply(&mut catalog.groups, group, change, place);
        }
        Ok(())
    }

    /// Writes an empty batch, which records that everything before it was synced.
    pub(super) fn write_mark(&mut self) -> Result<(), LogError> {
        assert_eq!(self.active.offset, self.active.synced, "a mark vouches for what is synced");
        self.buffer.resize(HEADER, 0);
        self.open = Some(OpenBatch { start: 0, count: 0 });
        self.flush()?;
        self.active.unmarked = false;
        Ok(())
    }

    pub(super) fn sync_active(&mut self) -> Result<(), LogError> {
        let unsynced = self.active.offset - self.active.synced;
        let least = if mutant!(DISK_201_SMALL_SYNC_SKIPPED) { 2 * HEADER as u64 } else { 0 };
        if unsynced > least {
            let synced = self.shared.disk.sync(&self.active.segment.file);
            if !mutant!(DISK_202_FAILED_SYNC_PASSES) {
                synced?;
            }
            self.active.synced = self.active.offset;
            self.stats.syncs += 1;
        }
        Ok(())
    }

    /// Begins the next segment, with room for `bytes` after its opening batch.
    fn roll(&mut self, bytes: u64) -> Result<(), LogError> {
        assert!(self.buffer.is_empty() && self.open.is_none(), "roll with an empty buffer");
        // Every segment but the newest must be durable to its end, which recovery relies on.
        if !mutant!(DISK_203_ROLL_WITHOUT_SYNC) {
            self.sync_active()?;
        }
        let spare = self.take_spare(opening_span(&self.states) + bytes)?;
        let previous = (self.active.segment.epoch, self.active.offset);
        let opening = Opening {
            epoch: previous.0 + 1,
            sequence: self.active.sequence,
            identity: self.shared.identity,
            previous,
            states: &self.states,
        };
        let Opened { segment, end } = open_segment(&self.shared.disk, spare, &opening)?;
        let sequence = self.active.sequence + 1;
        let (synced, unmarked) = (end, false);
        self.active = Active { segment: segment.clone(), offset: end, synced, sequence, unmarked };
        self.stats.rolls += 1;
        self.shared.catalog_mut().segments.insert(segment.epoch, segment);
        Ok(())
    }

    /// A file of at least `room` bytes: a prepared one, or one allocated now.
    fn take_spare(&mut self, room: u64) -> Result<Spare<D::File>, LogError> {
        let capacity = self.options.segment_bytes.max(room.next_multiple_of(4096));
        assert!(capacity < 1 << 32, "a segment of {capacity} bytes");
        let prepared =
            if capacity == self.options.segment_bytes { self.spares.pop_front() } else { None };
        let disk = &self.shared.disk;
        let number = self.next_spare;
        let mut spare = match prepared {
            Some(spare) => spare,
            None => {
                self.next_spare += 1;
                create_spare(disk, number)?
            }
        };
        if spare.length < capacity {
            if let Err(error) = disk.allocate(&spare.file, capacity) {
                // Free the space; this process can no longer use the log in any case.
                let _tried = disk.remove(&spare.name);
                return Err(error.into());
            }
            spare.length = capacity;
        }
        Ok(spare)
    }
}

fn group_of(record: &RecordRef<'_>) -> GroupId {
    match record {
        RecordRef::Vote { group, .. } | RecordRef::Commit { group, .. } => *group,
        RecordRef::Entries { group, .. } | RecordRef::Moved { group, .. } => *group,
        RecordRef::Snapshot { group, .. } | RecordRef::Compact { group, .. } => *group,
        RecordRef::Group { group, .. } | RecordRef::Remove { group } => *group,
        RecordRef::Segment(_) => unreachable!("the writer never pushes a segment's opening"),
    }
}

fn check_sizes(record: &Record) -> Result<(), LogError> {
    let (limit, group) = (MAX_PAYLOAD_BYTES, record_group(record));
    let check = |what: &'static str, size: usize| {
        if size <= limit { Ok(()) } else { Err(LogError::TooLarge { what, group, size, limit }) }
    };
    match record {
        Record::Entries { entries, .. } => {
            entries.iter().try_for_each(|(_, payload)| check("an entry", payload.len()))
        }
        Record::Snapshot { config, .. } => check("a configuration", config.len()),
        Record::Compact { config, .. } => {
            check("a configuration", config.as_ref().map_or(0, Bytes::len))
        }
        Record::Vote { .. } | Record::Commit { .. } | Record::Remove { .. } => Ok(()),
    }
}

fn record_group(record: &Record) -> GroupId {
    match record {
        Record::Vote { group, .. } | Record::Commit { group, .. } => *group,
        Record::Entries { group, .. } | Record::Snapshot { group, .. } => *group,
        Record::Compact { group, .. } | Record::Remove { group } => *group,
    }
}
