//! The log thread: writes and syncs the entries that the core hands out.
//!
//! At most one sync runs at a time, and the next batch is whatever arrived meanwhile. The thread never waits
//! to make a batch larger: the busier the member, the more writes share a sync.

use crate::inbox::Inbox;
use crate::log_disk::Log;
use crate::log_end::LogEnd;
use crate::shared::Services;
use quorate_base::mutant;
use quorate_base::{Input, Ticket};
use quorate_env::Instant;
use quorate_env::{Mailbox, Next, Thread, Worker};
use quorate_node::{GroupId, Request, Tagged};
use quorate_raft as raft;
use quorate_storage::DataDir;
use quorate_storage::{LogError, Record, needs_sync, to_record};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;

/// Writes that the core hands out, in the order of their tickets.
pub type Writes = Vec<(Ticket, Tagged<raft::Write>)>;

/// With more bytes than this in flight, the core takes no input until the disk has caught up.
const MAX_QUEUED_BYTES: usize = 64 << 20;

/// Bytes after which the log prepares its next segment even without an idle moment. If the segment is not
/// ready when the current one is full, an append waits until all of it is allocated.
const MAINTAIN_EVERY: usize = 512 << 10;

/// How long the thread waits for writes before it does maintenance.
const IDLE: Duration = Duration::from_millis(50);

/// Writes of a group without consensus, whose log is a journal.
pub struct Journal {
    /// The group.
    pub group: GroupId,
    /// The ticket of the last write, if somebody waits for it.
    pub last: Option<Ticket>,
    /// What to write.
    pub record: Record,
    /// Its size in bytes.
    pub bytes: usize,
}

#[derive(Default)]
struct State {
    writes: Writes,
    journals: Vec<Journal>,
    /// Groups that have ended. None of them has a write after `writes`.
    removed: Vec<GroupId>,
    bytes: usize,
    stop: bool,
}

impl State {
    fn is_idle(&self) -> bool {
        self.writes.is_empty() && self.journals.is_empty() && self.removed.is_empty()
    }
}

/// Writes that wait for the log thread.
#[derive(Default)]
pub struct LogQueue {
    state: Arc<Mailbox<State>>,
    space: Notify,
}

impl LogQueue {
    /// Adds writes.
    pub fn push(&self, mut writes: Writes) {
        let bytes: usize = writes.iter().map(|(_, write)| size(&write.body)).sum();
        self.state.post(|state| {
            state.bytes += bytes;
            if state.writes.is_empty() {
                state.writes = writes;
            } else {
                state.writes.append(&mut writes);
            }
        });
    }

    /// Adds writes of a journal.
    pub fn push_journal(&self, journal: Journal) {
        self.state.post(|state| {
            state.bytes += journal.bytes;
            state.journals.push(journal);
        });
    }

    /// Removes a closed group from the log, after all its writes.
    pub fn remove(&self, group: GroupId) {
        self.state.post(|state| state.removed.push(group));
    }

    /// True while too many bytes are in flight.
    pub fn is_full(&self) -> bool {
        self.state.lock().bytes >= MAX_QUEUED_BYTES
    }

    /// Waits while too many bytes are in flight.
    pub async fn wait_for_space(&self) {
        loop {
            let space = self.space.notified();
            if !self.is_full() {
                return;
            }
            space.await;
        }
    }

    /// Asks the log thread to end when all queued writes are done.
    pub fn stop(&self) {
        self.state.post(|state| state.stop = true);
    }

    /// Takes what is queued. Its bytes count until they are [`done`](LogQueue::done).
    fn take(&self) -> State {
        let mut state = self.state.lock();
        let left = State { bytes: state.bytes, stop: state.stop, ..State::default() };
        std::mem::replace(&mut *state, left)
    }

    /// Lets the core continue after an error, because nothing will be written any more.
    fn abandon(&self) {
        self.state.lock().bytes = 0;
        self.space.notify_waiters();
    }

    fn done(&self, bytes: usize) {
        let mut state = self.state.lock();
        let was_full = state.bytes >= MAX_QUEUED_BYTES;
        state.bytes -= bytes;
        drop(state);
        if was_full {
            self.space.notify_waiters();
        }
    }
}

fn size(write: &raft::Write) -> usize {
    match write {
        raft::Write::Append(entries) => entries.iter().map(|entry| entry.payload.len() + 16).sum(),
        raft::Write::Vote { .. }
        | raft::Write::Commit(_)
        | raft::Write::Snapshot(_)
        | raft::Write::Compact(_) => 32,
    }
}

/// The state of the log thread. Any error of the log stops the member.
struct LogWriter {
    log: Log,
    end: LogEnd,
    queue: Arc<LogQueue>,
    inbox: Arc<Inbox>,
    services: Arc<Services>,
    /// When the log needs maintenance, unless more writes come; `None` if it needs none.
    idle_at: Option<Instant>,
    /// Bytes since the last maintenance.
    written: usize,
    /// The lock of the directory is held until the log is closed.
    _directory: Arc<DataDir>,
}

/// Starts the log thread, which works until the queue is stopped.
pub fn start(
    member: &crate::Member,
    log: Log,
    end: LogEnd,
    directory: Arc<DataDir>,
) -> std::io::Result<Thread> {
    let queue = member.stopping.log.clone();
    let writer = LogWriter {
        log,
        end,
        queue: queue.clone(),
        inbox: member.inbox.clone(),
        services: member.services.clone(),
        idle_at: Some(Instant::now() + IDLE),
        written: 0,
        _directory: directory,
    };
    quorate_env::worker("log", queue.state.clone(), writer)
}

impl Worker for LogWriter {
    fn step(&mut self) -> Next {
        let work = self.queue.take();
        let (is_idle, stop) = (work.is_idle(), work.stop);
        if is_idle && !stop && self.idle_at.is_none_or(|at| at > Instant::now()) {
            return self.idle_at.map_or(Next::Wait, Next::At);
        }
        self.services.stats.log_waits(true);
        // The first idle moment records the end of the synced part. After that only the spare segment may need work.
        let outcome = match (is_idle, stop) {
            (true, false) => self.maintain(),
            (true, true) => self.log.sync(),
            (false, false) => self.write(work),
            (false, true) => self.write(work).and_then(|()| self.log.sync()),
        };
        self.services.stats.log_waits(false);
        if let Err(error) = outcome {
            self.services.fatal.stop(error.to_string());
            self.queue.abandon();
            return Next::End;
        }
        self.end.record(&self.log, !is_idle && !stop);
        if stop { Next::End } else { self.idle_at.map_or(Next::Wait, Next::At) }
    }
}

impl LogWriter {
    fn write(&mut self, State { writes, journals, removed, .. }: State) -> Result<(), LogError> {
        let LogWriter { log, inbox, services, .. } = self;
        let bytes = writes.iter().map(|(_, write)| size(&write.body)).sum::<usize>()
            + journals.iter().map(|journal| journal.bytes).sum::<usize>();
        persist(log, writes, journals, inbox, services)?;
        if !removed.is_empty() {
            remove(log, &removed)?;
            removed.into_iter().for_each(|group| services.catalogue.removed(group));
        }
        services.stats.log_bytes.add(bytes as u64);
        self.queue.done(bytes);
        self.written += bytes;
        if self.written >= MAINTAIN_EVERY {
            self.maintain()?;
        }
        self.idle_at = Some(Instant::now() + IDLE);
        Ok(())
    }

    fn maintain(&mut self) -> Result<(), LogError> {
        let done = self.log.maintain()?;
        for group in done.to_compact {
            tracing::debug!(
                group,
                "it drops log entries for slow followers, which keep an old segment"
            );
            if !self.services.trim_journal(GroupId(group)) {
                self.inbox.request(GroupId(group), Request::Trim);
            }
        }
        if done.space_short {
            tracing::warn!("no space to prepare a log segment: free some, or the member will stop");
        }
        (self.written, self.idle_at) = (0, done.more.then(|| Instant::now() + IDLE));
        Ok(())
    }
}

/// Removes everything of these groups.
fn remove(log: &mut Log, groups: &[GroupId]) -> Result<(), LogError> {
    let records: Vec<Record> =
        groups.iter().map(|group| Record::Remove { group: group.0 }).collect();
    log.append(&records)?;
    log.sync()
}

fn persist(
    log: &mut Log,
    writes: Writes,
    journals: Vec<Journal>,
    inbox: &Inbox,
    services: &Services,
) -> Result<(), LogError> {
    let stats = &services.stats;
    let last = writes.last().map(|(last, _)| *last);
    let waits = writes.iter().any(|(_, write)| needs_sync(&write.body));
    let mut records: Vec<Record> =
        writes.into_iter().map(|(_, write)| to_record(write.group.0, write.body)).collect();
    let mut durable = Vec::new();
    for Journal { group, last, record, .. } in journals {
        records.push(record);
        durable.extend(last.map(|last| (group, last)));
    }
    if records.is_empty() {
        return Ok(());
    }
    let begun = Instant::now();
    log.append(&records)?;
    stats.log_write.observe(begun.elapsed());
    if mutant!(HOST_1106_JOURNAL_NOT_SYNCED) {
        services.journaled(std::mem::take(&mut durable));
    }
    if waits || !durable.is_empty() {
        let begun = Instant::now();
        if !mutant!(HOST_1100_LOG_NOT_SYNCED) {
            log.sync()?;
        }
        stats.log_sync.observe(begun.elapsed());
        services.journaled(durable);
        inbox.deliver(last.filter(|_| waits).map(Input::Durable));
    }
    Ok(())
}
