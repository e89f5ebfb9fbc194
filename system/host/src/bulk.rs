//! The bulk thread: reads the log and snapshots for slow followers, and installs received snapshots.
//!
//! A follower that needs entries which are no longer in memory gets them from the log on disk. If the
//! log has dropped them too, the follower gets a snapshot: chunks of a view that is held for it. Both
//! read megabytes and would block the core's thread. Received chunks fill a new generation of the state
//! engine beside the current one.

use crate::View;
use crate::apply::Replacement;
use crate::fatal::Fatal;
use crate::group::Group;
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_node::{GroupId, Request};
use quorate_raft::{self as raft, Entry, LogId, SnapshotMeta};
use quorate_storage::engine::{LsmEngine, OpenGeneration};
use quorate_storage::{Disk, LogReader};
use quorate_store::{EngineError, InstallError, Installer};
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Condvar, Mutex};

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
    /// `None` ends the thread.
    jobs: Mutex<VecDeque<Option<(Arc<Group>, Job)>>>,
    more: Condvar,
}

impl BulkQueue {
    /// Adds a job.
    pub fn push(&self, group: Arc<Group>, job: Job) {
        self.add(Some((group, job)));
    }

    /// Asks the thread to end when all queued jobs are done.
    pub fn stop(&self) {
        self.add(None);
    }

    fn add(&self, job: Option<(Arc<Group>, Job)>) {
        self.jobs.lock().expect("no holder of this lock panics").push_back(job);
        self.more.notify_one();
    }

    fn take(&self) -> Option<(Arc<Group>, Job)> {
        let jobs = self.jobs.lock().expect("no holder of this lock panics");
        let wait = self.more.wait_while(jobs, |jobs| jobs.is_empty());
        let mut jobs = wait.expect("no holder of this lock panics");
        jobs.pop_front().expect("waited until there was one")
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
pub struct BulkThread<D: Disk> {
    /// Reads the log on disk.
    pub reader: LogReader<D>,
    /// Stops the member after an error of the engine.
    pub fatal: Fatal,
}

impl<D: Disk> BulkThread<D> {
    /// Works until the queue is stopped.
    pub fn run(self, queue: Arc<BulkQueue>) {
        let mut pins = Pins::new();
        let mut incoming: BTreeMap<GroupId, Incoming> = BTreeMap::new();
        while let Some((group, job)) = queue.take() {
            let outcome = match job {
                Job::ReadLog { to, from, max_bytes } => {
                    self.read_log(&group, to, from, max_bytes);
                    Ok(())
                }
                Job::Chunk { to, after } => self.chunk(&group, &mut pins, to, after),
                Job::ChunksDone { to } => {
                    pins.remove(&(group.id, to));
                    Ok(())
                }
                Job::Install { meta, after, next, data, done } => {
                    install(&group, &mut incoming, meta, &after, next, &data, done)
                }
                Job::Close => {
                    pins.retain(|(id, _), _| *id != group.id);
                    incoming.remove(&group.id);
                    group.apply.close(group.id);
                    Ok(())
                }
            };
            if let Err(error) = outcome {
                self.fatal.stop(error.to_string());
                return;
            }
        }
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

    fn chunk(
        &self,
        group: &Group,
        pins: &mut Pins,
        to: NodeId,
        after: Bytes,
    ) -> Result<(), EngineError> {
        if group.quarantine.is_wrong() {
            // The transfer makes no progress until another member leads.
            tracing::warn!(%to, "this member's state of {} is wrong: it is not sent", group.id);
            return Ok(());
        }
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
