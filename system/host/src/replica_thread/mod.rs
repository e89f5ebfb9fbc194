//! The threads that run the replicas of leaderless keyspaces. Each has its own keyspaces and connections.

mod causal;

use crate::Member;
use crate::clock::Clock;
use crate::log_writer::Journal;
use crate::replica_links::ReplicaLinks;
use crate::replicas::cut::RecordedCut;
use crate::replicas::{Group, Inbox, Node, Opened, Published, Work, WorkQueue, locked};
use crate::shared::Services;
use quorate_base::{Batch, Dice, Input, Instant, NodeId, Turn};
use quorate_eventual::{Event, Limit, Message, Request, Start, Told, Upkeep};
use quorate_node::GroupId;
use quorate_quorum::Config;
use quorate_quorum::Usage;
use quorate_snapshot::cut::KnownCut;
use quorate_storage::Record;
use quorate_storage::engine::Generations;
use quorate_store::{CUT_LEVEL, Engine, Keyspace, Keyspaces};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::oneshot;

/// How often the thread trims the journals and checks its connections.
const TEND: Duration = Duration::from_secs(1);
/// The most inputs of one turn. What a turn returns then fits into small buffers, which cost less than large ones.
const TURN: usize = 64;
/// How long a request waits for its quorum. A busy disk may take more than a second for a sync.
const TIMEOUT: Duration = Duration::from_millis(2_500);
/// The pause between two warnings about wrong clocks.
const WARN: Duration = Duration::from_secs(60);
/// The journal keeps at most this many writes that the engine could have on disk.
const UNSYNCED: u64 = 100_000;
/// The journal of a replica without new writes keeps at most this many.
const UNSYNCED_AT_REST: u64 = 1_000;

/// A thread before its start.
struct Thread {
    member: Arc<Member>,
    clock: Clock,
    /// Gives each run of a replica a random name.
    dice: Dice,
    queue: Arc<WorkQueue>,
    /// The cut that the nodes of this thread have recorded.
    cut: KnownCut,
    /// The file with the newest cut that any thread has recorded.
    stored_cut: Arc<Mutex<RecordedCut>>,
}

/// The node of one keyspace.
struct Running {
    group: Arc<Group>,
    turn: Turn<Node>,
    /// The clients that wait, by the ids of their questions.
    clients: BTreeMap<u64, oneshot::Sender<Told>>,
    /// `None` if the node has no replica.
    files: Option<Files>,
}

/// What a replica has on disk.
struct Files {
    /// The number of the last write in the journal.
    journaled: u64,
    /// Writes up to this one are not in the journal any more.
    trimmed: u64,
    sync_asked: u64,
    /// The number of the last write when the journal was last looked at.
    tended: u64,
    _generations: Generations,
}

struct Worker {
    thread: Thread,
    /// The catalogue whose layouts and limits the nodes have.
    catalogue: Arc<Keyspaces>,
    running: BTreeMap<GroupId, Running>,
    /// Replicas whose keyspace is not in the catalogue of this member yet.
    waiting: Vec<Opened>,
    /// Replicas that close when they are idle.
    closing: Vec<GroupId>,
    /// The members that gossip suspects.
    suspects: BTreeSet<NodeId>,
    /// The suspects, and the members whose connections have failed. A connection tells of a killed process sooner than
    /// gossip does.
    avoided: BTreeSet<NodeId>,
    /// When the next warning about a wrong clock may be logged.
    warns_at: Instant,
    /// The time of day at `Instant(0)` and its cautious form, as read before the present work.
    origins: (Duration, Duration),
    links: ReplicaLinks,
}

/// Starts one thread for each queue of leaderless keyspaces.
pub fn start(member: &Arc<Member>) -> std::io::Result<Vec<quorate_env::Thread>> {
    let stored = RecordedCut::open(&member.data_dir);
    let (cut, stored_cut) = (stored.known, Arc::new(Mutex::new(stored)));
    member.services.cuts.learn(cut.0);
    let mut dice = locked(&member.dice).fork(2);
    let start = |(at, queue): (usize, &Arc<WorkQueue>)| {
        let (member, queue, stored_cut) = (member.clone(), queue.clone(), stored_cut.clone());
        let (clock, dice) = (Clock::start(), Dice::new(dice.next_u64()));
        let thread = Thread { member, clock, dice, queue, cut, stored_cut };
        quorate_env::thread(&format!("replicas-{at}"), move || thread.run())
    };
    member.services.replicas.queues.iter().enumerate().map(start).collect()
}

impl Thread {
    /// Runs until the groups are stopped.
    async fn run(self) {
        let worker = Worker {
            thread: self,
            running: BTreeMap::new(),
            waiting: Vec::new(),
            catalogue: Arc::default(),
            closing: Vec::new(),
            suspects: BTreeSet::new(),
            avoided: BTreeSet::new(),
            warns_at: Instant(0),
            origins: Default::default(),
            links: ReplicaLinks::default(),
        };
        worker.run().await;
    }
}

impl Worker {
    fn services(&self) -> &Services {
        &self.thread.member.services
    }

    async fn run(mut self) {
        let mut tended = self.thread.clock.now();
        loop {
            // Lets the sockets run between two turns.
            tokio::task::yield_now().await;
            let work = self.thread.queue.take();
            if work.stop {
                return;
            }
            let now = self.thread.clock.now();
            let is_timeout = self.timeouts().any(|(_, at)| at <= now);
            let tends = now >= tended + TEND && !self.running.is_empty();
            if !work.is_due && !is_timeout && !tends {
                self.wait(tended + TEND).await;
                continue;
            }
            let origin = |time: Duration| time.saturating_sub(now.since(Instant(0)));
            self.origins =
                (origin(quorate_env::time_of_day()), origin(self.services().cautious_clock.now()));
            self.work(work, now);
            if tends {
                tended = now;
                self.tend(now);
            }
            self.links.flush();
            self.thread.member.stopping.log.wait_for_space().await;
        }
    }

    /// When each node wants to go on without an input.
    fn timeouts(&self) -> impl Iterator<Item = (GroupId, Instant)> + '_ {
        self.running.iter().filter_map(|(id, running)| Some((*id, running.turn.next_timeout()?)))
    }

    async fn wait(&self, tends: Instant) {
        let timeouts = self.timeouts().map(|(_, at)| at);
        let more = self.thread.queue.wake.notified();
        match timeouts.chain((!self.running.is_empty()).then_some(tends)).min() {
            None => more.await,
            Some(at) => {
                let _ = tokio::time::timeout_at(self.thread.clock.to_tokio(at), more).await;
            }
        }
    }

    fn work(&mut self, mut work: Work, now: Instant) {
        // The member has learned the cuts that came with this work before the work was queued.
        let known = self.services().cuts.known();
        if std::mem::replace(&mut self.thread.cut, known) != known {
            self.tell_cuts(self.running.keys().copied().collect(), now);
        }
        if !(self.running.is_empty() && self.waiting.is_empty() && work.opened.is_empty()) {
            locked(&self.thread.stored_cut).store(known);
        }
        self.follow_catalogue(work.suspects.take(), now);
        for opened in std::mem::take(&mut self.waiting).into_iter().chain(work.opened.drain(..)) {
            self.open(opened, now);
        }
        for (id, _) in self.timeouts().filter(|(_, at)| *at <= now) {
            work.push(id, Input::Timeout);
        }
        for (id, Inbox { inputs, clients }) in work.inboxes {
            let Some(running) = self.node(id, now) else { continue };
            running.clients.extend(clients);
            let mut inputs = inputs.into_iter();
            while inputs.len() > 0 {
                self.turn(id, inputs.by_ref().take(TURN), now);
            }
        }
        for id in work.trims {
            self.running.get_mut(&id).into_iter().for_each(Running::request_sync);
        }
        for id in std::mem::take(&mut self.closing).into_iter().chain(work.closed) {
            self.close(id);
        }
    }

    /// Tells all nodes of a new catalogue or of new suspects. The node of a deleted keyspace ends, and its clients
    /// learn no outcome.
    fn follow_catalogue(&mut self, suspects: Option<BTreeSet<NodeId>>, now: Instant) {
        let catalogue = self.thread.member.catalogue.view.load().keyspaces().clone();
        if let Some(suspects) = suspects {
            self.suspects = suspects;
        }
        let avoided = self.links.failed().chain(&self.suspects).copied().collect();
        if self.avoided == avoided && Arc::ptr_eq(&catalogue, &self.catalogue) {
            return;
        }
        self.avoided = avoided;
        locked(&self.services().replicas.used).retain(|id, _| !catalogue.is_deleted(id.0));
        self.running.retain(|id, _| !catalogue.is_deleted(id.0));
        for id in self.running.keys().copied().collect::<Vec<_>>() {
            catalogue.get(id.0).into_iter().for_each(|keyspace| self.configure(keyspace, now));
        }
        self.catalogue = catalogue;
    }

    /// Lets nodes record the newest cut, and drop the pins that nobody holds.
    fn tell_cuts(&mut self, nodes: Vec<GroupId>, now: Instant) {
        let (newest, held) = (self.thread.cut.0, self.services().cuts.held());
        for id in nodes {
            let request = Request::Cuts { newest, held: held.clone() };
            self.turn(id, std::iter::once(Input::Request(request)), now);
        }
    }

    fn configure(&mut self, keyspace: &Keyspace, now: Instant) {
        let limits = Usage { keys: keyspace.settings.max_keys, bytes: keyspace.settings.max_bytes };
        let suspects = Request::Suspects(self.avoided.clone());
        let requests = [Request::Layout(keyspace.layout()), Request::Limits(limits), suspects];
        self.turn(GroupId(keyspace.id), requests.into_iter().map(Input::Request), now);
    }

    /// The node of a keyspace, which is created at its first use. `None` if the catalogue of this member does not have
    /// the keyspace.
    fn node(&mut self, id: GroupId, now: Instant) -> Option<&mut Running> {
        if !self.running.contains_key(&id) {
            let keyspace = self.catalogue.get(id.0).filter(|it| it.kind.is_leaderless())?.clone();
            let (me, run) = (self.thread.member.id, NodeId(self.thread.dice.next_u64()));
            let node = Node::new(me, run, self.origins.0, keyspace.layout());
            let is_causal = keyspace.kind.keeps_causal_order();
            let turn = Turn::new(if is_causal { node.of_causal_keyspace(id.0) } else { node });
            let group = self.services().replicas.group(&keyspace);
            self.running.insert(id, Running { group, turn, clients: BTreeMap::new(), files: None });
            self.tell_cuts(vec![id], now);
            self.configure(&keyspace, now);
        }
        self.running.get_mut(&id)
    }

    /// Gives a node its replica.
    fn open(&mut self, opened: Opened, now: Instant) {
        // One message of a comparison is on its way at a time, which is pace enough.
        let config = Config {
            origin: self.origins.0,
            pace: Duration::ZERO,
            timeout: TIMEOUT,
            ..Config::new(self.thread.member.id)
        };
        let dice = Dice::new(self.thread.dice.next_u64());
        let rows = self.services().replicas.rows().clone();
        let has_older_peers = causal::has_older_peers(&self.thread.member);
        let Some(running) = self.node(opened.id, now) else { return self.waiting.push(opened) };
        let Opened { id, engine, applied, tail, last, generations } = opened;
        let (trimmed, engine) = (engine.synced(), rows.before(engine));
        let start = Start { config, upkeep: Upkeep::default(), engine, applied, tail, dice };
        match running.turn.protocol().with_replica(start, now) {
            Ok(node) => running.turn = Turn::new(node),
            Err(error) => return self.services().fatal.stop(format!("{id}: {error}")),
        }
        running.turn.protocol().expect_older_peers(has_older_peers);
        running.files = Some(Files {
            journaled: last,
            trimmed,
            sync_asked: trimmed,
            tended: last,
            _generations: generations,
        });
        running.publish();
    }

    /// Takes the replica from a node, as soon as the replica is idle.
    fn close(&mut self, id: GroupId) {
        self.waiting.retain(|opened| opened.id != id);
        if let Some(running) = self.running.get_mut(&id) {
            if !running.turn.protocol().is_idle() {
                return self.closing.push(id);
            }
            running.turn = Turn::new(running.turn.protocol().without_replica());
            running.publish();
            running.files = None;
        }
        self.services().catalogue.ended(id, 0);
    }

    fn turn(&mut self, id: GroupId, inputs: impl Iterator<Item = Input<Node>>, now: Instant) {
        let Some(running) = self.running.get_mut(&id) else { return };
        let Member { services, stopping, .. } = &*self.thread.member;
        let before = running.progress();
        running.turn.protocol().set_origin(self.origins.0, self.origins.1);
        let Batch { writes, sends, events } = running.turn.absorb(now, inputs);
        if let Some(error) = running.turn.protocol().store().and_then(|store| store.failure()) {
            return services.fatal.stop(error.to_string());
        }
        if let Some(epoch) = running.turn.protocol().finished() {
            locked(&services.replicas.open).entry(id).and_modify(|known| *known = Some(epoch));
        }
        // A client that has its answer reads the new state.
        if running.progress() != before {
            running.publish();
        }
        if let Some(((last, _), files)) = writes.last().zip(running.files.as_mut()) {
            let (last, first_index) = (Some(*last), files.journaled + 1);
            let entries: Vec<_> = writes.into_iter().map(|(_, entry)| (0, entry)).collect();
            files.journaled += entries.len() as u64;
            let bytes = entries.iter().map(|(_, entry)| entry.len() + 16).sum();
            let record = Record::Entries { group: id.0, first_index, entries };
            stopping.log.push_journal(Journal { group: id, last, record, bytes });
        }
        for event in events {
            match event {
                Event::Told { id, told } => running.answer(id, told),
                Event::WrongClock { from, ahead } if now >= self.warns_at => {
                    self.warns_at = now + WARN;
                    tracing::warn!(%from, ?ahead, "a write has a time from the future, and wins over concurrent writes: a member's clock is or was wrong");
                }
                Event::WrongClock { .. } => {}
                Event::Replicated { writes, lag } => {
                    (0..writes).for_each(|_| running.group.lag.observe(lag))
                }
            }
        }
        self.send(id, sends);
    }

    fn send(&mut self, group: GroupId, sends: Vec<(NodeId, Message)>) {
        for (to, message) in sends {
            let (bytes, cut) = (message.encode(), self.thread.cut.for_message());
            let has_cut = cut > 0 && self.thread.member.known.has_level(to, CUT_LEVEL);
            let head = (group, if has_cut { cut } else { 0 });
            self.links.send(&self.thread.member, to, head, &bytes);
        }
    }

    /// Follows changes of the members' addresses, trims the journals, and publishes the sizes.
    fn tend(&mut self, now: Instant) {
        self.links.tend(&self.thread.member);
        self.tell_cuts(self.running.keys().copied().collect(), now);
        // A new view lets go of the memtables that were flushed meanwhile.
        let durable: Vec<_> =
            self.running.iter().map(|(id, running)| (*id, running.turn.durable())).collect();
        for (id, ticket) in durable {
            self.turn(id, std::iter::once(Input::Durable(ticket)), now);
        }
        let has_older_peers = causal::has_older_peers(&self.thread.member);
        for (id, running) in &mut self.running {
            running.turn.protocol().expect_older_peers(has_older_peers);
            running.publish();
            if let Some(record) = running.trim() {
                let journal = Journal { group: *id, last: None, record, bytes: 32 };
                self.thread.member.stopping.log.push_journal(journal);
            }
        }
    }
}

impl Running {
    /// Changes with each new view and each new layout.
    fn progress(&self) -> (u64, u64) {
        (self.turn.durable().0, self.turn.protocol().layout().epoch)
    }

    fn publish(&self) {
        let node = self.turn.protocol();
        causal::report(
            self.group.id,
            self.group.published.load().progress.as_ref(),
            node.progress(),
        );
        self.group.published.store(Arc::new(Published {
            layout: node.layout().clone(),
            view: node.store().map(|store| store.view()),
            usage: node.usage(),
            progress: node.progress().cloned(),
        }));
    }

    fn answer(&mut self, id: u64, told: Told) {
        if let Told::Full(limit) = told {
            self.group.refused[usize::from(matches!(limit, Limit::Bytes(_)))]
                .fetch_add(1, Ordering::Relaxed);
        }
        if let Some(client) = self.clients.remove(&id) {
            self.group.pending.fetch_sub(1, Ordering::Relaxed);
            // The client may have gone away.
            let _ = client.send(told);
        }
    }

    fn request_sync(&mut self) {
        if let Some((store, files)) = self.turn.protocol().store().zip(self.files.as_mut())
            && store.applied() > files.sync_asked
        {
            files.sync_asked = store.applied();
            store.engine().request_sync();
        }
    }

    /// Frees the writes that the engine has on disk, and asks it for a sync if the journal keeps many others.
    fn trim(&mut self) -> Option<Record> {
        let synced = self.turn.protocol().store()?.engine().synced();
        let files = self.files.as_mut()?;
        let is_at_rest = std::mem::replace(&mut files.tended, files.journaled) == files.journaled;
        if files.journaled > synced + if is_at_rest { UNSYNCED_AT_REST } else { UNSYNCED } {
            self.request_sync();
        }
        let files = self.files.as_mut().filter(|files| synced > files.trimmed)?;
        files.trimmed = synced;
        Some(Record::Compact { group: self.group.id.0, index: synced, term: 0, config: None })
    }
}
