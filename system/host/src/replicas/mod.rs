//! Runs the replicas of leaderless keyspaces. The rest of the host passes bytes and group ids, and does not know their
//! kind.
//!
//! A few threads run the nodes of all leaderless keyspaces ([`crate::replica_thread`]), and each keyspace has one of
//! them. They are not the core, because a node reads the keys that it merges, and a slow disk must not delay consensus.
//! The nodes write to the log of the member, where each group has a journal instead of a consensus log: the terms of
//! its entries are 0. The entries stay in the log until the state engine has their effects on disk.
//!
//! Reads of one replica do not need the thread: everything that a client was told is in the newest view.

pub mod cut;
mod journal;

pub(crate) use journal::{Journals, is_journal, read_journals};

use crate::cut::Cuts;
use crate::log_disk::Log;
use crate::stats::{Histogram, Observed};
use arc_swap::ArcSwap;
use bytes::Bytes;
use quorate_base::{Input, NodeId, Ticket};
use quorate_causal::Dependencies;
use quorate_eventual::causal::{CausalMessage, Progress};
use quorate_eventual::{Body, DecodeError, Message, Request, Told};
use quorate_node::GroupId;
use quorate_node::catalogue::RunningGroup;
use quorate_quorum::Usage;
use quorate_ring::Layout;
use quorate_storage::engine::{Cached, Generations, LsmEngine, Options, Resources, RowCache, View};
use quorate_storage::{DataDir, Record, WITHOUT_ITS_DATA};
use quorate_store::Keyspace;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;
use tokio::sync::{Notify, oneshot};

pub type Node = quorate_eventual::Node<Cached<LsmEngine>>;

/// Keys are hashed, so writes land all over a memtable. A small one stays in the processor's cache, and the row cache
/// serves the reads.
const ENGINE: Options = Options { memtable_bytes: 8 << 20, ..Options::small() };

/// The size of the row cache.
const ROW_CACHE_BYTES: u64 = 32 << 20;

/// What clients and the thread share of one keyspace.
pub struct Group {
    pub id: GroupId,
    pub published: ArcSwap<Published>,
    /// The number of questions that wait for their answers.
    pub pending: AtomicUsize,
    /// The id of the next question.
    pub next: AtomicU64,
    /// The writes of this member's clients that were refused for the limit of keys, and for that of bytes.
    pub refused: [AtomicU64; 2],
    /// See [`Replication::lag`].
    pub lag: Histogram,
}

/// What clients read without the thread.
pub struct Published {
    pub layout: Layout,
    /// The newest durable state of the replica; `None` if this member has no replica.
    pub view: Option<Cached<View>>,
    /// The size of the replica.
    pub usage: Usage,
    /// The writes that `view` shows; `None` unless a causal replica answers reads.
    pub progress: Option<Progress>,
}

quorate_storage::send_and_sync!(Published { layout, view, usage, progress });

/// How far the replicas of a causal keyspace are apart, as this member sees it.
pub struct Replication {
    /// The time from a write at another replica until this member shows it.
    pub lag: Observed,
    /// The number of writes that this member keeps in its log, because some replica may lack them.
    pub unconfirmed: u64,
}

/// A replica on its way to the thread.
pub struct Opened {
    pub id: GroupId,
    pub engine: LsmEngine,
    /// The number of the last write that the engine has.
    pub applied: u64,
    /// The writes of the journal that the engine lacks.
    pub tail: Vec<Bytes>,
    /// The number of the last write in the journal.
    pub last: u64,
    /// The engine's directory.
    pub generations: Generations,
}

/// What the thread has to do for one keyspace.
#[derive(Default)]
pub struct Inbox {
    pub inputs: Vec<Input<Node>>,
    /// The clients of the questions among the inputs, by the ids of the questions.
    pub clients: Vec<(u64, oneshot::Sender<Told>)>,
}

/// What the thread has to do.
#[derive(Default)]
pub struct Work {
    pub inboxes: BTreeMap<GroupId, Inbox>,
    pub opened: Vec<Opened>,
    pub closed: Vec<GroupId>,
    /// Replicas whose journals keep old segments of the log.
    pub trims: BTreeSet<GroupId>,
    pub suspects: Option<BTreeSet<NodeId>>,
    pub is_due: bool,
    pub stop: bool,
}

impl Work {
    pub fn push(&mut self, group: GroupId, input: Input<Node>) {
        self.inboxes.entry(group).or_default().inputs.push(input);
    }
}

pub fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("no holder of this lock panics")
}

/// The leaderless keyspaces that this member keeps, and those that its clients use.
#[derive(Default)]
pub struct Replicas {
    cuts: Arc<Cuts>,
    pub used: Mutex<BTreeMap<GroupId, Arc<Group>>>,
    /// The open replicas, each with the last epoch whose phase it has finished.
    pub open: Mutex<BTreeMap<GroupId, Option<u64>>>,
    /// The members that gossip suspects.
    pub suspects: Mutex<BTreeSet<NodeId>>,
    /// One for each thread.
    pub queues: Vec<Arc<WorkQueue>>,
    rows: OnceLock<Arc<RowCache>>,
}

quorate_storage::send_and_sync!(Replicas { cuts, used, open, suspects, queues, rows });

/// The work that waits for one thread.
#[derive(Default)]
pub struct WorkQueue {
    work: Mutex<Work>,
    pub wake: Notify,
}

impl WorkQueue {
    /// Adds work, unless the thread has stopped.
    fn give(&self, change: impl FnOnce(&mut Work)) {
        let mut work = locked(&self.work);
        if !work.stop {
            change(&mut work);
        }
        let was_due = std::mem::replace(&mut work.is_due, true);
        drop(work);
        if !was_due {
            self.wake.notify_one();
        }
    }

    pub fn take(&self) -> Work {
        let mut work = locked(&self.work);
        let stop = work.stop;
        std::mem::replace(&mut *work, Work { stop, ..Work::default() })
    }
}

/// True for a message that brings keys of a move or a repair, and not the write of a client.
fn copies_keys(body: &Body) -> bool {
    use quorate_quorum::{Difference, Message::*};
    matches!(body, Body::Plain(Compared { difference: Difference::States(_), .. }))
        || matches!(body, Body::Plain(Store { state, voucher: Some(_), .. }) if !state.is_tombstone())
        || matches!(body, Body::Causal(CausalMessage::Page(page)) if page.view != u64::MAX)
}

impl crate::Host {
    /// What this member holds of a leaderless keyspace, and how many writes were refused for the limit of keys and for
    /// that of bytes. `None` for another kind.
    pub fn replica_numbers(&self, keyspace: &Keyspace) -> Option<(Usage, [u64; 2])> {
        let group =
            keyspace.kind.is_leaderless().then(|| self.member.services.replicas.group(keyspace))?;
        let refused = group.refused.each_ref().map(|count| count.load(Ordering::Relaxed));
        Some((group.published.load().usage, refused))
    }

    /// The state of the replication in a causal keyspace; `None` unless this member serves one.
    pub fn replication(&self, keyspace: &Keyspace) -> Option<Replication> {
        let group = locked(&self.member.services.replicas.used).get(&GroupId(keyspace.id))?.clone();
        let unconfirmed = group.published.load().progress.as_ref()?.unconfirmed();
        Some(Replication { lag: group.lag.get(), unconfirmed })
    }
}

impl Replicas {
    /// No replicas yet, on a member with these cuts.
    pub fn new(cuts: Arc<Cuts>, threads: usize) -> Replicas {
        let queues = (0..threads).map(|_| Arc::default());
        Replicas { cuts, queues: queues.collect(), ..Replicas::default() }
    }

    /// The row cache that all replicas and ledgers share. It is created at its first use.
    pub fn rows(&self) -> &Arc<RowCache> {
        self.rows.get_or_init(|| RowCache::new(ROW_CACHE_BYTES))
    }

    /// The queue of the thread that runs a keyspace.
    fn queue(&self, GroupId(id): GroupId) -> &WorkQueue {
        &self.queues[(id % self.queues.len() as u64) as usize]
    }

    /// Passes inputs to their keyspaces. Consecutive inputs for one keyspace take its queue's lock once.
    fn push_all(&self, inputs: impl Iterator<Item = (GroupId, Input<Node>)>) {
        let mut inputs = inputs.peekable();
        while let Some(&(id, _)) = inputs.peek() {
            let mut run = std::iter::from_fn(|| inputs.next_if(|(next, _)| *next == id));
            self.queue(id).give(|work| run.by_ref().for_each(|(_, input)| work.push(id, input)));
            // A thread that has stopped takes nothing.
            run.for_each(drop);
        }
    }

    /// Passes the question of a client to a keyspace.
    pub fn ask(&self, group: GroupId, request: Request, client: (u64, oneshot::Sender<Told>)) {
        self.queue(group).give(|work| {
            let inbox = work.inboxes.entry(group).or_default();
            inbox.inputs.push(Input::Request(request));
            inbox.clients.push(client);
        });
    }

    /// What clients share with the thread of a keyspace.
    pub fn group(&self, keyspace: &Keyspace) -> Arc<Group> {
        let id = GroupId(keyspace.id);
        let new = || {
            let published = Published {
                layout: keyspace.layout(),
                view: None,
                usage: Usage::default(),
                progress: None,
            };
            let published = ArcSwap::from_pointee(published);
            Arc::new(Group {
                id,
                published,
                pending: 0.into(),
                next: 1.into(),
                refused: Default::default(),
                lag: Histogram::with_bounds(lag_bounds()),
            })
        };
        locked(&self.used).entry(id).or_insert_with(new).clone()
    }

    /// The groups of which this member has a replica.
    pub fn running(&self) -> Vec<(GroupId, RunningGroup)> {
        let running =
            |finished| RunningGroup { is_leaderless: true, finished, ..RunningGroup::default() };
        locked(&self.open).iter().map(|(id, finished)| (*id, running(*finished))).collect()
    }

    /// Lets the threads look for new layouts and limits.
    pub fn catalogue_changed(&self) {
        self.queues.iter().for_each(|queue| queue.give(|_| {}));
    }

    /// Names the members that gossip suspects. Routing avoids them, and writes leave hints for them at once.
    pub fn suspect(&self, suspects: BTreeSet<NodeId>) {
        locked(&self.suspects).clone_from(&suspects);
        for queue in &self.queues {
            queue.give(|work| work.suspects = Some(suspects.clone()));
        }
    }

    /// True if gossip suspects a member.
    pub fn is_suspected(&self, member: NodeId) -> bool {
        locked(&self.suspects).contains(&member)
    }

    /// Removes the writes that the causal replicas of this member know to be stable.
    pub fn shorten(&self, dependencies: &mut Dependencies) {
        for id in dependencies.keyspaces().collect::<Vec<_>>() {
            let published =
                locked(&self.used).get(&GroupId(id)).map(|group| group.published.load());
            if let Some(progress) = published.as_ref().and_then(|it| it.progress.as_ref()) {
                progress.shorten(dependencies);
            }
        }
    }

    /// Opens a group with the state in its directory. `tail` has the writes of the journal, and `first` the number of
    /// the first one. Returns the number of the last write in the state.
    ///
    /// # Errors
    /// A sentence for the operator.
    pub fn open(
        &self,
        id: GroupId,
        path: &Path,
        resources: &Resources,
        (first, tail): (u64, Vec<Bytes>),
    ) -> Result<u64, String> {
        let say = |error: &dyn std::fmt::Display| format!("the state of {id}: {error}");
        let generations = Generations::open_with(path, ENGINE, resources).map_err(|e| say(&e))?;
        let engine = generations.open_current().map_err(|e| say(&e))?;
        let applied = engine.mark();

        let last = (first + tail.len() as u64).saturating_sub(1).max(applied);
        if first > applied + 1 {
            return Err(format!(
                "the journal of {id} begins with write {first}, but the state ends with {applied}: {WITHOUT_ITS_DATA}"
            ));
        }
        // The engine has the first ones already.
        let known = (applied + 1).saturating_sub(first) as usize;
        let tail = tail.into_iter().skip(known).collect();
        locked(&self.open).insert(id, None);
        let opened = Opened { id, engine, applied, tail, last, generations };
        self.queue(id).give(|work| work.opened.push(opened));
        Ok(applied)
    }

    /// Opens all groups that the log has.
    ///
    /// # Errors
    /// A sentence for the operator.
    pub fn open_all(
        &self,
        journals: Journals,
        log: &mut Log,
        directory: &DataDir,
        resources: &Resources,
    ) -> Result<(), String> {
        for (id, journal) in journals {
            let path = directory.create_group(id.0).map_err(|error| error.to_string())?;
            let next = journal.0 + journal.1.len() as u64;
            let applied = self.open(id, &path, resources, journal)?;
            if applied >= next {
                // The log has lost writes that the state has. The journal continues after them.
                let skip =
                    Record::Snapshot { group: id.0, index: applied, term: 0, config: Bytes::new() };
                log.append(&[skip]).map_err(|error| error.to_string())?;
            }
        }
        Ok(())
    }

    /// Ends the work of a group. [`crate::catalogue_signal::CatalogueSignal::ended`] follows.
    pub fn close(&self, id: GroupId) {
        locked(&self.open).remove(&id);
        self.queue(id).give(|work| work.closed.push(id));
    }

    /// These writes are durable, and those before them.
    pub fn durable(&self, writes: Vec<(GroupId, Ticket)>) {
        self.push_all(writes.into_iter().map(|(group, ticket)| (group, Input::Durable(ticket))));
    }

    /// Asks a group to free its journal. False if it is not a leaderless keyspace.
    pub fn trim(&self, id: GroupId) -> bool {
        let is_open = locked(&self.open).contains_key(&id);
        if is_open {
            self.queue(id).give(|work| {
                work.trims.insert(id);
            });
        }
        is_open
    }

    /// Passes messages of another member to the groups. Without `takes_copies`, those that copy keys are dropped.
    ///
    /// # Errors
    /// A message cannot be read.
    pub fn receive(
        &self,
        from: NodeId,
        frames: Vec<Bytes>,
        takes_copies: bool,
    ) -> Result<(), DecodeError> {
        let decode = |mut frame: Bytes| {
            let (group, cut) = cut::get_head(&mut frame).ok_or(DecodeError::NotCanonical)?;
            let message = Message::decode(&frame)?;
            self.cuts.learn(cut);
            Ok((group, message))
        };
        let mut messages =
            frames.into_iter().map(decode).collect::<Result<Vec<_>, DecodeError>>()?;
        messages.retain(|(_, message)| takes_copies || !copies_keys(&message.body));
        let received = |(group, message)| (group, Input::Received { from, message });
        self.push_all(messages.into_iter().map(received));
        Ok(())
    }

    /// Asks the threads to end.
    pub fn stop(&self) {
        self.queues.iter().for_each(|queue| queue.give(|work| work.stop = true));
    }
}

/// The buckets of the replication lag: two for each doubling, from 0.25 ms to 49 s.
fn lag_bounds() -> Vec<Duration> {
    (0..18)
        .flat_map(|power| [250, 375].map(|first| Duration::from_micros(first << power)))
        .collect()
}
