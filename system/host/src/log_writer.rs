//! The log thread: writes and syncs the entries that the core hands out.
//!
//! At most one sync runs at a time, and the next batch is whatever arrived meanwhile. The thread never waits
//! to make a batch larger: the busier the member, the more writes share a sync.

use crate::apply::Services;
use crate::inbox::Inbox;
use crate::log_end::LogEnd;
use quorate_base::{Input, Ticket};
use quorate_node::{GroupId, Request, Tagged};
use quorate_raft as raft;
use quorate_storage::{Disk, Log, LogError, Record, needs_sync, to_record};
use std::sync::{Arc, Condvar, Mutex};
use std::time::{Duration, Instant};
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
    state: Mutex<State>,
    more: Condvar,
    space: Notify,
}

impl LogQueue {
    /// Adds writes.
    pub fn push(&self, mut writes: Writes) {
        let bytes: usize = writes.iter().map(|(_, write)| size(&write.body)).sum();
        let mut state = self.lock();
        state.bytes += bytes;
        if state.writes.is_empty() {
            state.writes = writes;
        } else {
            state.writes.append(&mut writes);
        }
        drop(state);
        self.more.notify_one();
    }

    /// Adds writes of a journal.
    pub fn push_journal(&self, journal: Journal) {
        let mut state = self.lock();
        state.bytes += journal.bytes;
        state.journals.push(journal);
        drop(state);
        self.more.notify_one();
    }

    /// Removes a closed group from the log, after all its writes.
    pub fn remove(&self, group: GroupId) {
        self.lock().removed.push(group);
        self.more.notify_one();
    }

    /// Waits while too many bytes are in flight.
    pub async fn wait_for_space(&self) {
        loop {
            let space = self.space.notified();
            if self.lock().bytes < MAX_QUEUED_BYTES {
                return;
            }
            space.await;
        }
    }

    /// Asks the log thread to end when all queued writes are done.
    pub fn stop(&self) {
        self.lock().stop = true;
        self.more.notify_one();
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, State> {
        self.state.lock().expect("no holder of this lock panics")
    }

    /// Takes what is queued. Empty after `patience` without anything; `None` when the thread must end.
    fn take(&self, patience: Duration) -> Option<(Writes, Vec<Journal>, Vec<GroupId>)> {
        let state = self.lock();
        let (mut state, _) = self
            .more
            .wait_timeout_while(state, patience, |state| state.is_idle() && !state.stop)
            .expect("no holder of this lock panics");
        if state.is_idle() && state.stop {
            return None;
        }
        let State { writes, journals, removed, .. } = &mut *state;
        Some((std::mem::take(writes), std::mem::take(journals), std::mem::take(removed)))
    }

    /// Lets the core continue after an error, because nothing will be written any more.
    fn abandon(&self) {
        self.lock().bytes = 0;
        self.space.notify_waiters();
    }

    fn done(&self, bytes: usize) {
        let mut state = self.lock();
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

/// Runs the log thread until the queue is stopped. Any error of the log stops the member.
pub fn run<D: Disk>(
    (mut log, mut end): (Log<D>, LogEnd),
    queue: Arc<LogQueue>,
    inbox: Arc<Inbox>,
    services: &Services,
) {
    let (stats, fatal) = (&services.stats, &services.fatal);
    let mut rested = false;
    let mut written = 0;
    while let Some((writes, journals, removed)) =
        queue.take(if rested { Duration::MAX } else { IDLE })
    {
        stats.log_waits(true);
        let is_idle = writes.is_empty() && journals.is_empty() && removed.is_empty();
        let outcome = if is_idle {
            // The first idle moment records the end of the synced part. After that only the spare segment may
            // need work, and then nothing until the next write.
            look_after(&mut log, &inbox, services, &mut rested)
        } else {
            rested = false;
            let bytes = writes.iter().map(|(_, write)| size(&write.body)).sum::<usize>()
                + journals.iter().map(|journal| journal.bytes).sum::<usize>();
            let mut outcome = persist(&mut log, writes, journals, &inbox, services);
            if outcome.is_ok() && !removed.is_empty() {
                outcome = remove(&mut log, &removed);
                removed.into_iter().for_each(|group| services.catalogue.removed(group));
            }
            stats.log_bytes.add(bytes as u64);
            queue.done(bytes);
            written += bytes;
            if outcome.is_ok() && written >= MAINTAIN_EVERY {
                written = 0;
                outcome = look_after(&mut log, &inbox, services, &mut rested);
            }
            outcome
        };
        stats.log_waits(false);
        if let Err(error) = outcome {
            fatal.stop(error.to_string());
            queue.abandon();
            return;
        }
        end.record(&log, !is_idle);
    }
    match log.sync() {
        Ok(()) => end.record(&log, false),
        Err(error) => fatal.stop(error.to_string()),
    }
}

/// Removes everything of these groups.
fn remove<D: Disk>(log: &mut Log<D>, groups: &[GroupId]) -> Result<(), LogError> {
    let records: Vec<Record> =
        groups.iter().map(|group| Record::Remove { group: group.0 }).collect();
    log.append(&records)?;
    log.sync()
}

fn look_after<D: Disk>(
    log: &mut Log<D>,
    inbox: &Inbox,
    services: &Services,
    rested: &mut bool,
) -> Result<(), LogError> {
    let done = log.maintain()?;
    for group in done.to_compact {
        tracing::debug!(
            group,
            "it drops log entries for slow followers, which keep an old segment"
        );
        if !services.replicas.trim(GroupId(group)) {
            inbox.request(GroupId(group), Request::Trim);
        }
    }
    if done.space_short {
        tracing::warn!("no space to prepare a log segment: free some, or the member will stop");
    }
    *rested = !done.more;
    Ok(())
}

fn persist<D: Disk>(
    log: &mut Log<D>,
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
    if waits || !durable.is_empty() {
        let begun = Instant::now();
        log.sync()?;
        stats.log_sync.observe(begun.elapsed());
        if let Some(last) = last.filter(|_| waits) {
            inbox.push(Input::Durable(last));
        }
        services.replicas.durable(durable);
    }
    Ok(())
}
