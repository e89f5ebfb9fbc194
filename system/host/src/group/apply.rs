//! The apply threads: turn committed log entries into state, responses and watch events.
//!
//! Group 0 has a thread of its own, so that a flood in a keyspace does not delay the catalogue. The other groups are
//! spread over the other threads. [`GroupApplier`] does the work for one group.
//!
//! While a thread has nothing to do, the core applies small commands itself, which costs less than to wake the thread.

use super::applier::GroupApplier;
use crate::shared::Services;
use quorate_env::Instant;
use quorate_env::{Lent, Mailbox, Next, Thread, Worker};
use quorate_node::GroupId;
use quorate_raft::{Entry, SnapshotMeta};
use quorate_storage::engine::OpenGeneration;
use quorate_store::EngineError;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

/// How long the thread sleeps when no entry is committed.
const IDLE: Duration = Duration::from_millis(100);

/// A complete state received from the leader, which replaces this member's state.
pub struct Replacement {
    /// The last log entry that the state covers.
    pub meta: SnapshotMeta,
    /// The generation of the state engine that holds the state.
    pub generation: OpenGeneration,
}

/// What a group has to apply.
#[derive(Default)]
struct Work {
    entries: Vec<Entry>,
    replacement: Option<Replacement>,
    sync: bool,
}

#[derive(Default)]
struct Queue {
    opened: Vec<GroupApplier>,
    closed: Vec<GroupId>,
    work: BTreeMap<GroupId, Work>,
    stop: bool,
}

impl Queue {
    fn is_empty(&self) -> bool {
        self.opened.is_empty() && self.closed.is_empty() && self.work.is_empty() && !self.stop
    }
}

/// The number of apply threads for keyspaces, and of threads for leaderless ones: half the processors, from 2 to 8.
pub fn threads_for_keyspaces() -> usize {
    (quorate_env::processors() / 2).clamp(2, 8)
}

/// The queues of all apply threads.
pub struct ApplyQueues(Vec<Arc<ApplyQueue>>);

impl Default for ApplyQueues {
    /// One for group 0, and those for the other groups.
    fn default() -> ApplyQueues {
        ApplyQueues((0..=threads_for_keyspaces()).map(|_| Arc::default()).collect())
    }
}

impl ApplyQueues {
    /// The queue of a group. Shards have consecutive ids, so they are spread evenly.
    pub fn of(&self, GroupId(id): GroupId) -> Arc<ApplyQueue> {
        let others = self.0.len() as u64 - 1;
        self.0[if id == 0 { 0 } else { 1 + (id % others) as usize }].clone()
    }

    /// Starts the threads.
    pub fn start(&self, services: &Arc<Services>) -> std::io::Result<Vec<Thread>> {
        let start = |(at, queue): (_, &Arc<ApplyQueue>)| {
            queue.start(&format!("apply-{at}"), services.clone())
        };
        self.0.iter().enumerate().map(start).collect()
    }

    /// Asks the threads to end when all queued entries are applied.
    pub fn stop(&self) {
        self.0.iter().for_each(|it| it.queue.post(|queue| queue.stop = true));
    }
}

/// What waits to be applied. Bounded, because consensus hands out only so many entries before it is told that they were
/// applied.
#[derive(Default)]
pub struct ApplyQueue {
    queue: Arc<Mailbox<Queue>>,
    thread: OnceLock<Weak<Lent<ApplyThread>>>,
}

impl ApplyQueue {
    /// Gives the thread another group. Call it before the group's first entries.
    pub fn open(&self, group: GroupApplier) {
        self.queue.post(|queue| queue.opened.push(group));
    }

    /// Takes a group away from the thread, with all its entries.
    pub fn close(&self, group: GroupId) {
        self.queue.post(|queue| {
            queue.work.remove(&group);
            queue.closed.push(group);
        });
    }

    /// Applies committed entries. The caller does as much as is quick, up to a time; the thread does the rest.
    pub fn apply(&self, group: GroupId, mut entries: Vec<Entry>, until: Instant) {
        if let Some(thread) = self.thread.get().and_then(Weak::upgrade)
            && let Some(mut thread) = thread.borrow()
            && self.queue.lock().is_empty()
        {
            entries.drain(..thread.apply_quickly(group, &entries, until));
        }
        if entries.is_empty() {
            return;
        }
        self.queue.post(|queue| {
            let work = queue.work.entry(group).or_default();
            if work.entries.is_empty() {
                work.entries = entries;
            } else {
                work.entries.append(&mut entries);
            }
        });
    }

    /// Queues a received state. Consensus hands out no entries until the state is installed.
    pub fn replace(&self, group: GroupId, replacement: Replacement) {
        self.queue
            .post(|queue| queue.work.entry(group).or_default().replacement = Some(replacement));
    }

    /// Asks for a sync of the state.
    pub fn sync(&self, group: GroupId) {
        self.queue.post(|queue| queue.work.entry(group).or_default().sync = true);
    }

    /// Starts the thread, which applies entries until the queue is stopped.
    fn start(&self, name: &str, services: Arc<Services>) -> std::io::Result<Thread> {
        let thread = ApplyThread {
            queue: self.queue.clone(),
            services,
            groups: BTreeMap::new(),
            sweeping: BTreeSet::new(),
            tended_at: Instant::now(),
        };
        let thread = Arc::new(Lent::new(thread));
        self.thread.get_or_init(|| Arc::downgrade(&thread));
        quorate_env::worker(name, self.queue.clone(), Owner(thread))
    }
}

/// The state of an apply thread. An engine error stops the member.
struct ApplyThread {
    queue: Arc<Mailbox<Queue>>,
    services: Arc<Services>,
    groups: BTreeMap<GroupId, GroupApplier>,
    /// The groups in which a compaction removes old versions.
    sweeping: BTreeSet<GroupId>,
    tended_at: Instant,
}

struct Owner(Arc<Lent<ApplyThread>>);

impl Worker for Owner {
    fn step(&mut self) -> Next {
        let mut thread = self.0.own();
        let next = thread.step();
        if next == Next::End {
            thread.groups.clear();
        }
        next
    }
}

impl ApplyThread {
    fn step(&mut self) -> Next {
        let queue = std::mem::take(&mut *self.queue.lock());
        let stop = queue.stop;
        match self.serve(queue).map_err(|error| self.services.fatal.stop(error.to_string())) {
            Ok(()) if !stop && self.sweeping.is_empty() => Next::At(self.tended_at + IDLE),
            Ok(()) if !stop => Next::At(Instant::now()),
            Ok(()) | Err(()) => Next::End,
        }
    }

    /// Returns how many of the entries need no further work.
    fn apply_quickly(&mut self, id: GroupId, entries: &[Entry], until: Instant) -> usize {
        let Some(group) = self.groups.get_mut(&id) else { return 0 };
        group.apply_quickly(entries, until).unwrap_or_else(|error| {
            self.services.fatal.stop(error.to_string());
            self.groups.remove(&id);
            entries.len()
        })
    }

    fn serve(&mut self, Queue { opened, closed, work, .. }: Queue) -> Result<(), EngineError> {
        let ApplyThread { groups, sweeping, services, .. } = self;
        for mut group in opened {
            group.begin()?;
            sweeping.extend(group.is_sweeping().then(|| group.id()));
            groups.insert(group.id(), group);
        }
        for (id, Work { entries, replacement, sync }) in work {
            let Some(group) = groups.get_mut(&id) else { continue };
            group.apply_all(&entries)?;
            if let Some(replacement) = replacement {
                group.replace(replacement)?;
            }
            if sync {
                group.sync();
            }
            group.report_synced();
            sweeping.extend(group.is_sweeping().then_some(id));
        }
        for id in closed {
            drop(groups.remove(&id));
            services.catalogue.closed(id);
        }
        // One step between batches: a compaction must end even if the member is always busy.
        for id in std::mem::take(sweeping) {
            let Some(group) = groups.get_mut(&id) else { continue };
            group.sweep()?;
            sweeping.extend(group.is_sweeping().then_some(id));
        }
        if self.tended_at.elapsed() >= IDLE {
            self.tended_at = Instant::now();
            groups.values_mut().try_for_each(GroupApplier::tend)?;
        }
        Ok(())
    }
}
