//! The core: one thread that runs consensus for all groups and serves the sockets to the peers.
//!
//! A turn takes all inputs that gathered in the inbox, lets the node process them, and hands out the
//! results: messages to the sockets of this thread, writes to the log thread, committed entries to the
//! apply threads, log reads and snapshots to the bulk thread. The core never waits for these threads and
//! never touches a disk or the state engine.

use crate::Failure;
use crate::bulk::{BulkQueue, Job};
use crate::catalogue_signal::CatalogueSignal;
use crate::clock::Clock;
use crate::fatal::Fatal;
use crate::group::{Group, Groups};
use crate::heartbeats::HeartbeatTimes;
use crate::inbox::{Gathered, Inbox, ReadWaiter};
use crate::log_writer::LogQueue;
use crate::peers::set::PeerSet;
use crate::peers::{Identity, KnownPeers, Link, Peer, removed};
use crate::read_barrier;
use crate::stats::Stats;
use quorate_base::{Batch, Input, NodeId, Turn};
use quorate_env::Instant;
use quorate_node::{Event, GroupId, Message, Node, REMOVED_REPLY_TIME, Request, Tagged};
use quorate_raft as raft;
use quorate_store::{Action, Command, OpId};
use quorate_wire::hello::Purpose;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinHandle;

/// A read index that takes longer is counted as slow; after this time etcd asks for another one.
const SLOW_READ_INDEX: Duration = Duration::from_millis(500);

/// The state of the core's thread.
pub struct Core {
    turn: Turn<Node>,
    clock: Clock,
    inbox: Arc<Inbox>,
    log: Arc<LogQueue>,
    bulk: Arc<BulkQueue>,
    /// Group 0, whose state has the table of members.
    catalogue: Arc<Group>,
    groups: Arc<Groups>,
    signal: Arc<CatalogueSignal>,
    stats: Arc<Stats>,
    heartbeats: HeartbeatTimes,
    /// Outgoing connections to the peers.
    links: BTreeMap<NodeId, PeerLinks>,
    peer_set: Rc<PeerSet>,
    context: LinkContext,
    fatal: Fatal,
    is_ending: bool,
    /// Local reads that share a read index, by its token, with the time at which it was requested.
    readers: BTreeMap<u64, (Instant, Vec<ReadWaiter>)>,
    next_token: u64,
}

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

/// What outgoing connections need for their greetings.
pub struct LinkContext {
    /// What this member says in its greetings.
    pub identity: Identity,
    /// The remembered incarnations of peers.
    pub known: Arc<KnownPeers>,
}

/// The two outgoing connections to a peer. Dropping this value closes them.
struct PeerLinks {
    peer: Peer,
    messages: Rc<Link>,
    bulk: Rc<Link>,
    tasks: [JoinHandle<()>; 2],
}

impl PeerLinks {
    fn new(peer: Peer, context: &LinkContext, stats: &Stats, fatal: &Fatal) -> PeerLinks {
        let connect = |purpose| {
            let link = Link::new(peer.clone(), purpose, stats.peer(peer.id));
            let (identity, known) = (context.identity.clone(), context.known.clone());
            let task = link.clone().run(identity, known, fatal.clone());
            (link, quorate_env::spawn_local(task))
        };
        let (messages, first) = connect(Purpose::Messages);
        let (bulk, second) = connect(Purpose::Bulk);
        PeerLinks { peer, messages, bulk, tasks: [first, second] }
    }
}

impl Drop for PeerLinks {
    fn drop(&mut self) {
        self.tasks.iter().for_each(JoinHandle::abort);
    }
}

impl Core {
    /// A core around a node that has just been restored.
    pub fn new(node: Node, shared: CoreLinks, peer_set: Rc<PeerSet>, context: LinkContext) -> Core {
        let CoreLinks {
            clock,
            inbox,
            log,
            bulk,
            catalogue,
            groups,
            signal,
            replicas: _,
            stats,
            fatal,
        } = shared;
        let mut core = Core {
            turn: Turn::new(node),
            clock,
            inbox,
            log,
            bulk,
            catalogue,
            groups,
            signal,
            heartbeats: HeartbeatTimes::new(stats.clone()),
            stats,
            links: BTreeMap::new(),
            peer_set,
            context,
            fatal,
            is_ending: false,
            readers: BTreeMap::new(),
            next_token: 1,
        };
        core.follow_members();
        core
    }

    /// Opens and closes connections as the membership changes, and stops this member once it is removed.
    fn follow_members(&mut self) {
        let raft = self.turn.protocol().group(GroupId(0)).expect("group 0 is always there").raft();
        self.peer_set.follow(self.catalogue.view.load().members(), raft);
        if raft.is_removed() && !self.is_ending {
            self.is_ending = true;
            let Identity { name, id, cluster, .. } = &self.context.identity;
            let (why, fatal) = (removed(name, *id, *cluster), self.fatal.clone());
            quorate_env::spawn_local(async move {
                tokio::time::sleep(REMOVED_REPLY_TIME).await;
                fatal.stop(why);
            });
        }
        if let Some(mut peers) = self.peer_set.take_changes() {
            self.links.retain(|id, links| peers.get(id) == Some(&links.peer));
            peers.retain(|id, _| !self.links.contains_key(id));
            for (id, peer) in peers {
                self.links
                    .insert(id, PeerLinks::new(peer, &self.context, &self.stats, &self.fatal));
            }
        }
    }

    /// Runs turns until the member stops.
    pub async fn run(mut self) {
        loop {
            // Lets the socket tasks of this thread run between two turns.
            tokio::task::yield_now().await;
            let gathered = self.inbox.take();
            if gathered.stop {
                break;
            }
            let now = self.clock.now();
            let timeout = self.turn.next_timeout().is_some_and(|at| at <= now);
            if gathered.is_empty() && !timeout {
                self.wait_for_input().await;
                continue;
            }
            self.turn_once(gathered, timeout);
            self.log.wait_for_space().await;
        }
        self.readers
            .into_values()
            .for_each(|(_, readers)| read_barrier::fail(readers, &Failure::Stopped));
    }

    /// Waits for the inbox or the next deadline, whichever is first.
    async fn wait_for_input(&self) {
        match self.turn.next_timeout() {
            None => self.inbox.wait().await,
            Some(at) => {
                let deadline = self.clock.to_tokio(at);
                let _ = tokio::time::timeout_at(deadline, self.inbox.wait()).await;
            }
        }
    }

    fn turn_once(&mut self, gathered: Gathered, timeout: bool) {
        let Gathered { mut inputs, reads, .. } = gathered;
        self.heartbeats.received(&inputs);
        for (group, readers) in reads {
            let token = self.next_token;
            self.next_token += 1;
            self.readers.insert(token, (Instant::now(), readers));
            inputs.push(Input::Request(Tagged { group, body: Request::Read { token } }));
        }
        if timeout {
            inputs.push(Input::Timeout);
        }
        let batch = self.turn.absorb(self.clock.now(), inputs);
        self.carry_out(batch);
        // Entries that the leader itself proposes return through the inbox; they are rare.
        let connected = self.links.iter().filter(|(_, links)| links.messages.is_connected());
        let connected: Vec<NodeId> = connected.map(|(id, _)| *id).collect();
        for (id, strong) in self.turn.protocol().settled() {
            if let Some(group) = self.groups.get(id) {
                group.board.publish(strong.raft(), &connected);
            }
        }
        self.follow_members();
    }

    fn carry_out(&mut self, batch: Batch<Node>) {
        let Batch { writes, sends, events } = batch;
        for (to, message) in sends {
            if let Some(links) = self.links.get(&to) {
                self.heartbeats.sent(to, &message, links.messages.is_connected());
                let link = if is_bulk(&message) { &links.bulk } else { &links.messages };
                link.queue(&message);
            }
        }
        for links in self.links.values() {
            links.messages.flush();
            links.bulk.flush();
        }
        if !writes.is_empty() {
            self.log.push(writes);
        }
        for Tagged { group, body } in events {
            // A group that was closed meanwhile needs nothing more.
            if let Some(group) = self.groups.get(group) {
                self.handle_event(&group, body);
            }
        }
    }

    fn handle_event(&mut self, group: &Arc<Group>, event: Event) {
        match event {
            Event::Committed(entries) => group.apply.push(group.id, entries),
            Event::ReadReady { tokens, index } => {
                for (requested, readers) in tokens.iter().filter_map(|t| self.readers.remove(t)) {
                    if requested.elapsed() > SLOW_READ_INDEX {
                        self.stats.slow_read_indexes.count();
                    }
                    group.barrier.wait(index, requested, readers);
                }
            }
            Event::ReadFailed { tokens } => {
                let failure = group.board.why_no_answer();
                for token in tokens {
                    self.stats.failed_read_indexes.count();
                    let (_, readers) = self.readers.remove(&token).unzip();
                    read_barrier::fail(readers.unwrap_or_default(), &failure);
                }
            }
            Event::Told { token, seconds } => group.queries.answer(token, Ok(seconds)),
            Event::Leases { token, ids } => group.queries.list(token, ids),
            Event::AskFailed { token } => {
                group.queries.answer(token, Err(group.board.why_no_answer()));
            }
            Event::Act(action) => propose_action(group, action),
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
                self.signal.ended(group.id, term);
            }
            Event::Raft(event) => self.serve_raft(group.clone(), event),
        }
    }

    fn serve_raft(&self, group: Arc<Group>, event: raft::Event) {
        match event {
            raft::Event::ReadLog { to, from, max_bytes } => {
                self.bulk.push(group, Job::ReadLog { to, from, max_bytes });
            }
            raft::Event::ChunkNeeded { to, after } => {
                self.bulk.push(group, Job::Chunk { to, after })
            }
            raft::Event::ChunksDone { to } => self.bulk.push(group, Job::ChunksDone { to }),
            raft::Event::InstallChunk { meta, after, next, data, done } => {
                self.bulk.push(group, Job::Install { meta, after, next, data, done });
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

/// Proposes an action that the leader wants for its own reasons, such as revoking an expired lease.
fn propose_action(group: &Group, action: Action) {
    // The action carries the leader's term instead of an operation id; applying it twice changes nothing.
    let id = OpId { origin: 0, seq: 0, floor: 0 };
    let payload = quorate_wire::command::encode(&Command::new(id, action));
    group.request(Request::Propose { seq: 0, payload });
}

/// Snapshot chunks have a connection of their own, so that a heartbeat never waits behind a megabyte.
fn is_bulk(message: &Tagged<Message>) -> bool {
    matches!(message.body, Message::Raft(raft::Message::SnapshotChunk { .. }))
}
