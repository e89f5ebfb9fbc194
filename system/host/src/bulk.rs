//! The bulk thread: reads the log and snapshots for slow followers, and installs received snapshots.
//!
//! A follower that needs entries which are no longer in memory gets them from the log on disk. If the
//! log has dropped them too, the follower gets a snapshot: chunks of a view that is held for it. Both
//! read megabytes and would block the core's thread. Received chunks fill a new generation of the state
//! engine beside the current one.

use crate::View;
use crate::fatal::Fatal;
use crate::group::Group;
use crate::group::apply::Replacement;
use crate::log_disk::LogDisk;
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_env::{Instant, Mailbox, Next, Thread, Worker};
use quorate_node::{GroupId, Request};
use quorate_raft::{self as raft, Entry, LogId, SnapshotMeta};
use quorate_storage::LogReader;
use quorate_storage::engine::{LsmEngine, OpenGeneration};
use quorate_store::{EngineError, InstallError, Installer};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// Bytes of state in one chunk. A chunk takes a tenth of a second on a slow link; a large state has thousands.
const CHUNK_BYTES: usize = 1 << 20;

/// A request of the core for one group.
pub enum Job {
    /// Read entries from the log on disk.
    ReadLog { to: NodeId, from: u64, max_bytes: usize },
    /// Read the snapshot chunk that follows a position.
    Chunk { to: NodeId, after: Bytes },
    /// The peer has the whole snapshot: release the view.
    ChunksDone { to: NodeId },
    /// Install a received snapshot chunk.
    Install { meta: SnapshotMeta, after: Bytes, next: Bytes, data: Bytes, done: bool },
    /// The group is closed: release everything, and then let the apply thread close its state. The directory is removed after that, so no
    /// received snapshot may still be written to it.
    Close,
}

/// Jobs for the bulk thread. Bounded by consensus: at most one log read and one chunk for each peer and group.
#[derive(Default)]
pub struct BulkQueue {
    jobs: Arc<Mailbox<Jobs>>,
}

/// `None` ends the thread.
type Jobs = VecDeque<Option<(Arc<Group>, Job)>>;

impl BulkQueue {
    /// Adds a job.
    pub fn push(&self, group: Arc<Group>, job: Job) {
        self.jobs.post(|jobs| jobs.push_back(Some((group, job))));
    }

    /// Asks the thread to end when all queued jobs are done.
    pub fn stop(&self) {
        self.jobs.post(|jobs| jobs.push_back(None));
    }

    /// Starts the thread, which works until the queue is stopped.
    pub fn start(&self, reader: LogReader<LogDisk>, fatal: Fatal) -> std::io::Result<Thread> {
        let (jobs, pins, incoming) = (self.jobs.clone(), Pins::new(), BTreeMap::new());
        quorate_env::worker(
            "bulk",
            jobs.clone(),
            BulkThread { jobs, reader, fatal, pins, incoming },
        )
    }
}

struct Incoming {
    meta: SnapshotMeta,
    number: u64,
    installer: Installer<LsmEngine>,
}

/// Views that are being sent, by group and receiver.
type Pins = BTreeMap<(GroupId, NodeId), Arc<View>>;

/// The state of the bulk thread.
struct BulkThread {
    jobs: Arc<Mailbox<Jobs>>,
    reader: LogReader<LogDisk>,
    /// Stops the member after an error of the engine.
    fatal: Fatal,
    pins: Pins,
    incoming: BTreeMap<GroupId, Incoming>,
}

impl Worker for BulkThread {
    fn step(&mut self) -> Next {
        let Some(next) = self.jobs.lock().pop_front() else { return Next::Wait };
        let Some((group, job)) = next else { return Next::End };
        if let Err(error) = self.work(&group, job) {
            self.fatal.stop(error.to_string());
            return Next::End;
        }
        Next::At(Instant::now())
    }
}

impl BulkThread {
    fn work(&mut self, group: &Group, job: Job) -> Result<(), EngineError> {
        match job {
            Job::ReadLog { to, from, max_bytes } => self.read_log(group, to, from, max_bytes),
            Job::Chunk { to, after } => self.chunk(group, to, after)?,
            Job::ChunksDone { to } => drop(self.pins.remove(&(group.id, to))),
            Job::Install { meta, after, next, data, done } => {
                install(group, &mut self.incoming, meta, &after, next, &data, done)?;
            }
            Job::Close => {
                self.pins.retain(|(id, _), _| *id != group.id);
                self.incoming.remove(&group.id);
                group.apply.close(group.id);
            }
        }
        Ok(())
    }

    fn read_log(&self, group: &Group, to: NodeId, from: u64, max_bytes: usize) {
        // The end is read here, because entries may have been truncated since the core asked.
        let end = self.reader.bounds(group.id.0).map_or(0, |(_, last)| last) + 1;
        let found = self.reader.read(group.id.0, from, end, max_bytes).unwrap_or_else(|error| {
            // The entries were compacted meanwhile, or the disk fails, which the log thread will report.
            tracing::debug!(%to, from, "cannot serve from the log: {error}");
            Vec::new()
        });
        let entries = found.into_iter().map(|entry| Entry {
            index: entry.index,
            term: entry.term,
            payload: entry.payload,
        });
        reply(group, raft::Request::LogRead { to, entries: entries.collect() });
    }

    fn chunk(&mut self, group: &Group, to: NodeId, after: Bytes) -> Result<(), EngineError> {
        if group.quarantine.is_wrong() {
            // The transfer makes no progress until another member leads.
            tracing::warn!(%to, "this member's state of {} is wrong: it is not sent", group.id);
            return Ok(());
        }
        let pins = &mut self.pins;
        if after.is_empty() {
            pins.insert((group.id, to), group.view.load_full());
        }
        // If the view of this transfer was lost, the new view has another index, and the transfer restarts.
        let view = pins.entry((group.id, to)).or_insert_with(|| group.view.load_full()).clone();
        let from = Some(&after[..]).filter(|after| !after.is_empty());
        let chunk = view.chunk(from, CHUNK_BYTES)?;
        let index = view.applied().0;
        let (next, data, done) = (chunk.cursor, chunk.data, chunk.done);
        reply(group, raft::Request::Chunk { to, index, after, next, data, done });
        Ok(())
    }
}

fn reply(group: &Group, request: raft::Request) {
    group.request(Request::Raft(request));
}

fn install(
    group: &Group,
    incoming: &mut BTreeMap<GroupId, Incoming>,
    meta: SnapshotMeta,
    after: &Bytes,
    next: Bytes,
    data: &Bytes,
    done: bool,
) -> Result<(), EngineError> {
    let last: LogId = meta.last;
    if after.is_empty() {
        tracing::info!(index = last.index, term = last.term, "receiving the leader's state");
        // Gives up an unfinished snapshot. Its directory is removed at the next start.
        drop(incoming.remove(&group.id));
        let mut generations = group.generations.lock().expect("no holder panics");
        let generation = generations.create_next();
        let OpenGeneration { number, engine } =
            generation.map_err(|error| EngineError(error.to_string()))?;
        let installer = Installer::new(engine).map_err(refused)?;
        incoming.insert(group.id, Incoming { meta: meta.clone(), number, installer });
    }
    let Some(state) = incoming.get_mut(&group.id).filter(|state| state.meta == meta) else {
        // The beginning of this snapshot was not received: an empty cursor makes the leader restart it.
        reply(group, raft::Request::ChunkStored { last, cursor: Bytes::new() });
        return Ok(());
    };
    let complete = state.installer.push(data).map_err(refused)?;
    if complete != done {
        return Err(EngineError("the leader's last chunk is not the last of its state".into()));
    }
    if !done {
        reply(group, raft::Request::ChunkStored { last, cursor: next });
        return Ok(());
    }
    let Incoming { meta, number, installer } = incoming.remove(&group.id).expect("looked at above");
    let applier = installer.finish(crate::event_buffer::STORE).map_err(refused)?;
    let mut engine = applier.into_engine();
    engine.sync()?;
    tracing::info!(index = last.index, "the leader's state is complete");
    let generation = OpenGeneration { number, engine };
    group.apply.replace(group.id, Replacement { meta, generation });
    Ok(())
}

/// Chunks arrive checked and in order. A refused chunk therefore means a broken peer or disk: the
/// member stops and starts again from its log.
fn refused(error: InstallError) -> EngineError {
    EngineError(error.to_string())
}
