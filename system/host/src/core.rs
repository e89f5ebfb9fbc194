//! The core: runs consensus for all groups.
//!
//! A turn takes the inputs that gathered in the inbox, lets the node process them, and hands out the results: messages
//! to the sockets, writes to the log thread, committed entries to the groups, log reads and snapshots to the bulk
//! thread. One turn runs at a time: on [the core's thread](crate::core_thread), or on the thread that has brought the
//! input. A turn never waits for another thread or a sync.

use crate::Failure;
use crate::batching::Batching;
use crate::bulk::{BulkQueue, Job};
use crate::catalogue_signal::CatalogueSignal;
use crate::clock::Clock;
use crate::fatal::Fatal;
use crate::group::{Group, Groups};
use crate::heartbeats::HeartbeatTimes;
use crate::inbox::{Inbox, Questions, ReadWaiter};
use crate::log_writer::{LogQueue, Writes};
use crate::pacing::Pacing;
use crate::peers::{Link, Peer};
use crate::read_barrier;
use crate::stats::Stats;
use quorate_base::{Batch, Input, NodeId, Turn};
use quorate_env::Instant;
use quorate_node::{Event, GroupId, Message, Node, Request, Tagged};
use quorate_raft::{self as raft, Entry, Raft};
use quorate_store::{Action, Command, Members, OpId};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinHandle;

/// A read index that takes longer is counted as slow; after this time etcd asks for another one.
const SLOW_READ_INDEX: Duration = Duration::from_millis(500);

/// A turn applies committed entries for at most this time, and leaves the rest to the apply threads.
const APPLY_TIME: Duration = Duration::from_micros(250);

/// The longest sleep of the core's thread.
const LONGEST_SLEEP: Duration = Duration::from_secs(60);

/// The state of consensus, with the ways to all other threads and to the peers.
pub struct Core {
    turn: Turn<Node>,
    shared: CoreLinks,
    heartbeats: HeartbeatTimes,
    /// Outgoing connections to the peers.
    links: BTreeMap<NodeId, PeerLinks>,
    pacing: Pacing,
    commands: Batching,
    questions: Batching,
    /// Local reads that share a read index, by its token, with the time at which it was requested.
    readers: BTreeMap<u64, (Instant, Vec<ReadWaiter>)>,
    next_token: u64,
    /// What the present turn hands out at its end.
    writes: Writes,
    committed: Vec<(Arc<Group>, Vec<Entry>)>,
    /// When the next turn is due without a new input.
    due_at: Option<quorate_base::Instant>,
    /// When the core's thread wakes by itself.
    wakes_at: quorate_base::Instant,
    /// The members for which the core's thread has opened the connections.
    followed: Option<(Arc<Members>, MembershipVersion)>,
}

/// Changes whenever Raft needs other connections.
type MembershipVersion = ((u64, u64), usize);

/// The queues and boards that the core shares with other threads.
pub struct CoreLinks {
    /// Monotonic time.
    pub clock: Clock,
    /// Inputs for the core.
    pub inbox: Arc<Inbox>,
    /// Writes for the log thread.
    pub log: Arc<LogQueue>,
    /// Jobs for the bulk thread.
    pub bulk: Arc<BulkQueue>,
    /// Group 0.
    pub catalogue: Arc<Group>,
    /// All groups of this member.
    pub groups: Arc<Groups>,
    /// Wakes the catalogue thread.
    pub signal: Arc<CatalogueSignal>,
    /// The leaderless keyspaces, which take the messages of their replicas.
    pub replicas: Arc<crate::replicas::Replicas>,
    /// The counters of this member.
    pub stats: Arc<Stats>,
    /// Stops the member after a fatal error.
    pub fatal: Fatal,
}

/// The two outgoing connections to a peer. Dropping this value closes them.
pub struct PeerLinks {
    /// The peer.
    pub peer: Peer,
    /// The connection for all messages but snapshots.
    pub messages: Arc<Link>,
    /// The connection for snapshots.
    pub bulk: Arc<Link>,
    /// The tasks that keep them open.
    pub tasks: [JoinHandle<()>; 2],
}

impl Drop for PeerLinks {
    fn drop(&mut self) {
        self.messages.flush();
        self.tasks.iter().for_each(JoinHandle::abort);
    }
}

impl Core {
    /// A core around a node that has just been restored. It has no connections yet.
    pub fn new(node: Node, shared: CoreLinks) -> Core {
        Core {
            turn: Turn::new(node),
            heartbeats: HeartbeatTimes::new(shared.stats.clone()),
            shared,
            links: BTreeMap::new(),
            pacing: Pacing::default(),
            commands: Batching::default(),
            questions: Batching::default(),
            readers: BTreeMap::new(),
            next_token: 1,
            writes: Vec::new(),
            committed: Vec::new(),
            due_at: None,
            wakes_at: quorate_base::Instant(0),
            followed: None,
        }
    }

    fn raft(&self) -> &Raft {
        self.turn.protocol().group(GroupId(0)).expect("group 0 is always there").raft()
    }

    fn membership_version(&self) -> MembershipVersion {
        (self.raft().config_indexes(), self.raft().peers().count())
    }

    /// The table of members and the consensus of group 0. The caller must open the connections that they need.
    pub fn follow_members(&mut self) -> (Arc<Members>, &Raft) {
        let table = self.shared.catalogue.view.load().members().clone();
        self.followed = Some((table.clone(), self.membership_version()));
        (table, self.raft())
    }

    /// Keeps the connections to these peers, and opens those that are missing.
    pub fn set_peers(
        &mut self,
        peers: BTreeMap<NodeId, Peer>,
        connect: impl Fn(Peer) -> PeerLinks,
    ) {
        self.links.retain(|id, links| peers.get(id) == Some(&links.peer));
        self.pacing.retain(|id| self.links.contains_key(id));
        for (id, peer) in peers {
            self.links.entry(id).or_insert_with(|| connect(peer));
        }
    }

    /// When the core's thread must wake. A time that is too early stays, because to change a timer costs more than
    /// to wake in vain now and then.
    pub fn plan_waking(&mut self) -> quorate_base::Instant {
        let now = self.shared.clock.now();
        let planned = if self.wakes_at <= now { now + LONGEST_SLEEP } else { self.wakes_at };
        self.wakes_at = self.due_at.map_or(planned, |due| due.min(planned));
        self.wakes_at
    }

    /// Runs a turn outside of the loop of the core's thread. Returns false if that loop must run too.
    pub fn turn_elsewhere(&mut self) -> bool {
        if self.shared.log.is_full() {
            return false;
        }
        self.turn();
        let is_followed = self.followed.as_ref().is_some_and(|(table, version)| {
            *version == self.membership_version()
                && Arc::ptr_eq(table, self.shared.catalogue.view.load().members())
        });
        is_followed && self.due_at.is_none_or(|due| self.wakes_at <= due)
    }

    /// Fails the reads that wait.
    pub fn stop(self) {
        for (_, readers) in self.readers.into_values() {
            read_barrier::fail(readers, &Failure::Stopped);
        }
    }

    /// Processes all inputs that need not wait.
    pub fn turn(&mut self) {
        let now = self.shared.clock.now();
        let mut inputs = self.shared.inbox.lock().take_inputs();
        if self.turn.next_timeout().is_some_and(|at| at <= now) {
            inputs.push(Input::Timeout);
        }
        // These inputs may answer the batches that hold back the next ones.
        self.absorb(now, inputs);
        let mut queues = self.shared.inbox.lock();
        let holds = [
            self.commands.holds_until(now).filter(|_| !queues.commands.is_empty()),
            self.questions.holds_until(now).filter(|_| !queues.questions.is_empty()),
        ];
        let commands = holds[0].is_none().then(|| std::mem::take(&mut queues.commands));
        let questions = holds[1].is_none().then(|| std::mem::take(&mut queues.questions));
        drop(queues);
        let mut inputs = commands.unwrap_or_default();
        if !inputs.is_empty() {
            self.commands.sent(inputs.iter().map(commands_in).sum(), now);
        }
        if let Some(questions) = questions.filter(|questions| !questions.is_empty()) {
            let reads: usize = questions.reads.values().map(Vec::len).sum();
            self.questions.sent(reads + questions.asks.len(), now);
            self.ask(questions, &mut inputs);
        }
        self.absorb(now, inputs);
        self.hand_out(now);
        let others = [self.turn.next_timeout(), self.pacing.next_due()];
        self.due_at = holds.into_iter().chain(others).flatten().min();
    }

    fn ask(&mut self, Questions { reads, asks }: Questions, inputs: &mut Vec<Input<Node>>) {
        inputs.extend(asks);
        for (group, readers) in reads {
            let token = self.next_token;
            self.next_token += 1;
            self.readers.insert(token, (Instant::now(), readers));
            inputs.push(Input::Request(Tagged { group, body: Request::Read { token } }));
        }
    }

    fn absorb(&mut self, now: quorate_base::Instant, inputs: Vec<Input<Node>>) {
        if inputs.is_empty() {
            return;
        }
        self.heartbeats.received(&inputs);
        for input in &inputs {
            if let Input::Received { from, message } = input {
                self.pacing.received(*from, &message.body, now);
            }
        }
        let Batch { mut writes, sends, events } = self.turn.absorb(now, inputs);
        self.writes.append(&mut writes);
        sends.into_iter().for_each(|(to, message)| self.send(to, &message, now));
        for Tagged { group, body } in events {
            // A group that was closed meanwhile needs nothing more.
            if let Some(group) = self.shared.groups.get(group) {
                self.handle_event(group, body);
            }
        }
        let connected = self.links.iter().filter(|(_, links)| links.messages.is_connected());
        let connected: Vec<NodeId> = connected.map(|(id, _)| *id).collect();
        for (id, strong) in self.turn.protocol().settled() {
            if let Some(group) = self.shared.groups.get(id) {
                group.board.publish(strong.raft(), &connected);
            }
        }
    }

    fn send(&mut self, to: NodeId, message: &Tagged<Message>, now: quorate_base::Instant) {
        let Some(links) = self.links.get(&to) else { return };
        // Snapshot chunks have a connection of their own, so that a heartbeat never waits behind a megabyte.
        if let Message::Raft(raft::Message::SnapshotChunk { .. }) = message.body {
            links.bulk.queue(message);
            return links.bulk.flush();
        }
        self.heartbeats.sent(to, message, links.messages.is_connected());
        links.messages.queue(message);
        self.pacing.queued(to, message, self.turn.protocol(), now);
        // The commands of a follower leave with its acknowledgement, and so are in time for the leader's next batch.
        if let Message::Raft(raft::Message::Appended { .. }) = message.body
            && self.pacing.is_urgent(to)
        {
            self.commands.answered();
        }
    }

    /// Starts the network and the disk first, so that they work while entries are applied.
    fn hand_out(&mut self, now: quorate_base::Instant) {
        for (to, links) in &self.links {
            if self.pacing.sends(*to, links.messages.buffered(), now) {
                links.messages.flush();
            }
        }
        if !self.writes.is_empty() {
            self.shared.log.push(std::mem::take(&mut self.writes));
        }
        self.apply_committed();
    }

    fn apply_committed(&mut self) {
        let mut until = None;
        for (group, entries) in self.committed.drain(..) {
            let until = *until.get_or_insert_with(|| Instant::now() + APPLY_TIME);
            group.apply.apply(group.id, entries, until);
        }
    }

    fn handle_event(&mut self, group: Arc<Group>, event: Event) {
        if let Event::ReadReady { .. } | Event::Told { .. } = event {
            self.questions.answered();
        }
        if let Event::Raft(_) | Event::Closed { .. } = event {
            // A snapshot or the end of a group must not overtake earlier entries.
            self.apply_committed();
        }
        match event {
            Event::Committed(entries) => {
                if self.turn.protocol().group(group.id).is_some_and(|it| it.raft().is_leader()) {
                    self.commands.answered();
                }
                self.committed.push((group, entries));
            }
            Event::ReadReady { tokens, index } => {
                for (requested, readers) in tokens.iter().filter_map(|t| self.readers.remove(t)) {
                    if requested.elapsed() > SLOW_READ_INDEX {
                        self.shared.stats.slow_read_indexes.count();
                    }
                    group.barrier.wait(index, requested, readers);
                }
            }
            Event::ReadFailed { tokens } => {
                let failure = group.board.why_no_answer();
                for token in tokens {
                    self.shared.stats.failed_read_indexes.count();
                    let (_, readers) = self.readers.remove(&token).unzip();
                    read_barrier::fail(readers.unwrap_or_default(), &failure);
                }
            }
            Event::Told { token, seconds } => group.queries.answer(token, Ok(seconds)),
            Event::Leases { token, ids } => group.queries.list(token, ids),
            Event::AskFailed { token } => {
                group.queries.answer(token, Err(group.board.why_no_answer()));
            }
            Event::Act(action) => propose_action(&group, action),
            Event::Status { role, term, leader } => {
                let leads = role == raft::Role::Leader;
                // Each election of another keyspace is logged by its winner only.
                if group.board.changed(role, term, leader) && (leads || group.id == GroupId(0)) {
                    let leader = leader.map_or("none".to_owned(), |id| id.to_string());
                    tracing::info!(
                        group = group.id.0,
                        term,
                        leader,
                        leads,
                        "the leader has changed"
                    );
                }
            }
            Event::Closed { term } => {
                group.closed.send_replace(true);
                self.shared.signal.ended(group.id, term);
            }
            Event::Raft(event) => self.serve_raft(group, event),
        }
    }

    fn serve_raft(&self, group: Arc<Group>, event: raft::Event) {
        match event {
            raft::Event::ReadLog { to, from, max_bytes } => {
                self.shared.bulk.push(group, Job::ReadLog { to, from, max_bytes });
            }
            raft::Event::ChunkNeeded { to, after } => {
                self.shared.bulk.push(group, Job::Chunk { to, after })
            }
            raft::Event::ChunksDone { to } => self.shared.bulk.push(group, Job::ChunksDone { to }),
            raft::Event::InstallChunk { meta, after, next, data, done } => {
                self.shared.bulk.push(group, Job::Install { meta, after, next, data, done });
            }
            raft::Event::Committed(_)
            | raft::Event::Status { .. }
            | raft::Event::ReadReady { .. }
            | raft::Event::ReadDropped(_)
            | raft::Event::NotLeader(_)
            | raft::Event::ChangeRefused { .. } => unreachable!("the group translates this one"),
        }
    }
}

/// The number of commands in an input from the inbox's queue of commands.
fn commands_in(input: &Input<Node>) -> usize {
    let Input::Received { message, .. } = input else { return 1 };
    if let Message::Forward(commands) = &message.body { commands.len() } else { 1 }
}

/// Proposes an action that the leader wants for its own reasons, such as revoking an expired lease.
fn propose_action(group: &Group, action: Action) {
    // The action carries the leader's term instead of an operation id; applying it twice changes nothing.
    let id = OpId { origin: 0, seq: 0, floor: 0 };
    let payload = quorate_wire::command::encode(&Command::new(id, action));
    group.request(Request::Propose { seq: 0, payload });
}
