//! The clients of a simulated server: they write, read, hold leases and watch, and retry at other members.
//!
//! A client has at most one request in progress and a watch beside it. It retries a write with the same operation id at
//! another member until the write is known to be applied or the client gives up. An abandoned write may still be
//! applied, once. What a client knows (the newest revision that it was told, the position of its watch) outlives its
//! connections, as in the product's client.
//!
//! Each client uses one keyspace at a time. It moves to another one now and then, and when its keyspace is deleted.

pub(crate) mod bounded;
mod guards;
mod leases;
mod observed;
mod reads;
mod writes;

use crate::client_history::ClientHistory;
use crate::keyspace_operator::{self, KeyspaceOperator};
use crate::operator::{self, Operator};
use crate::oracles::store_model::StoreModel;
use crate::oracles::{Violation, expect};
use crate::replica::machine::{App, Machine};
use crate::server::members::serves;
use crate::server::{ServerWorld, ask_group, number};
use crate::store_app::{BatchOutput, Commands};
use crate::swarm::Plan;
use crate::trace::{Heard, What};
use crate::watcher::{Watching, watch};
use bytes::Bytes;
use leases::{begin_renewal, check_expiry, record_lifetime};
pub use leases::{note_leaders, renewed};
pub use observed::Observed;
use quorate_base::{Dice, Instant, NodeId};
use quorate_node::{Node, Request};
use quorate_storage::GroupId;
use quorate_store::{Action, KeyRange, OpId, Outcome, Range, StoreError};
pub use reads::admitted;
use reads::{answer_read, begin_read, read_stale};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use writes::{begin_write, submit};

/// The number of keys that all clients write to: few, so that writes conflict.
const KEYS: u64 = 12;
/// A client without an answer for this long asks another member.
const CLIENT_TIMEOUT: Duration = Duration::from_millis(1_500);
/// The time to live of leases in seconds: short, so that leases expire during the faults.
const TTL: i64 = 3;
/// The number of operations that each client completes in the recovery phase.
const IN_PEACE: u32 = 4;

/// The request that a client has in progress.
#[derive(Clone, Debug)]
enum Waiting {
    Nothing,
    /// A write that is not known to be applied.
    Write {
        id: OpId,
        payload: Bytes,
        at: NodeId,
        since: Instant,
        /// The clocks of all members when the write was first sent: an earlier copy may be the one that is applied.
        began: Vec<Duration>,
    },
    /// A read that waits for its read index, and then for the state to reach it.
    Read {
        token: u64,
        at: NodeId,
        floor: i64,
        range: KeyRange,
        index: Option<u64>,
        since: Instant,
    },
    /// The renewal of a lease.
    Renewal {
        token: u64,
        lease: i64,
        at: NodeId,
        since: Instant,
        /// The clocks of all members when the renewal was sent.
        began: Vec<Duration>,
    },
}

/// One client.
#[derive(Clone, Debug)]
pub(crate) struct Client {
    /// The group of its keyspace.
    pub(crate) group: GroupId,
    seq: u64,
    waiting: Waiting,
    /// The number of the request in progress, for the trace.
    operation: u64,
    /// The newest revision that the client was told.
    seen: i64,
    pub(crate) watching: Watching,
    done_in_peace: u32,
}

/// All clients, and the models that their answers are checked against.
pub struct Clients {
    /// Every command of this run.
    pub commands: Commands,
    /// What is known of each keyspace that was ever created, by its group.
    observed: BTreeMap<GroupId, Observed>,
    pub(crate) clients: Vec<Client>,
    next_token: u64,
    /// When members give up proposals of their clients, as the product's host does. Without that, a member that
    /// received the outcome inside a snapshot would propose copies for ever.
    proposal_deadlines: VecDeque<(Instant, NodeId, GroupId, u64)>,
    /// Records the client history, if that was requested.
    pub client_history: ClientHistory,
    /// Commands that leaders want to append, by number. `delayed_commands` are those that a slow host proposes only
    /// when its member leads the next time.
    leader_commands: Vec<(GroupId, Bytes)>,
    delayed_commands: Vec<(NodeId, u64)>,
    /// The simulated operator, which changes the members.
    pub operator: Operator,
    /// The simulated operator who creates, moves and deletes keyspaces.
    pub keyspace_operator: KeyspaceOperator,
}

impl Clients {
    /// Creates the clients.
    pub fn new(plan: &Plan, dice: &mut Dice) -> Clients {
        let client = |_| {
            let key = key(dice.below(KEYS));
            let prefix = dice.below(2) == 0;
            let range = if prefix { KeyRange::prefix("k") } else { KeyRange::single(key) };
            let watching = Watching::new(range, dice);
            Client {
                group: 0,
                seq: 0,
                waiting: Waiting::Nothing,
                operation: 0,
                seen: 0,
                watching,
                done_in_peace: 0,
            }
        };
        Clients {
            commands: Commands::default(),
            observed: [(0, Observed::default())].into(),
            clients: (0..plan.clients).map(client).collect(),
            next_token: 1,
            proposal_deadlines: VecDeque::new(),
            client_history: ClientHistory::default(),
            leader_commands: Vec::new(),
            delayed_commands: Vec::new(),
            operator: Operator::default(),
            keyspace_operator: KeyspaceOperator::default(),
        }
    }

    /// True when every client has completed its operations of the recovery phase and no lease is left.
    pub fn is_finished(&self) -> bool {
        let done = self.clients.iter().all(|client| {
            let free = matches!(client.waiting, Waiting::Nothing);
            let watched = client.watching.next > self.model(client.group).revision();
            free && watched && client.done_in_peace >= IN_PEACE
        });
        // Nobody renews leases any more, so each must expire.
        done && self.groups().all(|group| self.model(group).leases().next().is_none())
    }

    /// The model of group 0, which has the members and the keyspaces.
    pub fn catalogue(&self) -> &StoreModel {
        self.model(0)
    }

    /// The naive store that the answers of a keyspace are compared with.
    pub fn model(&self, group: GroupId) -> &StoreModel {
        &self.observed[&group].model
    }

    /// What is known of a keyspace. It may have been deleted.
    pub fn observed(&mut self, group: GroupId) -> &mut Observed {
        self.observed.get_mut(&group).expect("the keyspace was created")
    }

    /// The groups of all keyspaces that were not deleted.
    pub fn groups(&self) -> impl Iterator<Item = GroupId> {
        std::iter::once(0).chain(self.catalogue().keyspaces().live().keys().copied())
    }

    /// A keyspace was created.
    pub fn create(&mut self, group: GroupId) {
        self.observed.insert(group, Observed::founded());
    }

    /// Schedules the moment when a member gives up a proposal of its client.
    pub fn expire_proposal_at(&mut self, at: Instant, member: NodeId, group: GroupId, seq: u64) {
        self.proposal_deadlines.push_back((at, member, group, seq));
    }

    /// Stores a command that the leader of a group wants to append; returns its number.
    pub fn store_leader_command(&mut self, group: GroupId, payload: Bytes) -> u64 {
        self.leader_commands.push((group, payload));
        self.leader_commands.len() as u64 - 1
    }

    /// Holds a command back until its member leads again.
    pub fn delay_leader_command(&mut self, node: NodeId, number: u64) {
        self.delayed_commands.push((node, number));
    }

    /// Removes and returns the commands held back for a member that has become leader of a group.
    pub fn take_delayed_commands(&mut self, node: NodeId, group: GroupId) -> Vec<u64> {
        let commands = &self.leader_commands;
        let is_due = |(held, number): &&(NodeId, u64)| {
            *held == node && commands[*number as usize].0 == group
        };
        let (released, kept) = self.delayed_commands.iter().partition(is_due);
        self.delayed_commands = kept;
        released.into_iter().map(|(_, number): (NodeId, u64)| number).collect()
    }

    /// The command with this number, and its group.
    pub fn leader_command(&mut self, number: u64) -> (GroupId, Bytes) {
        self.leader_commands[number as usize].clone()
    }

    /// A unique number for a request.
    pub fn token(&mut self) -> u64 {
        self.next_token += 1;
        self.next_token - 1
    }
}

fn key(number: u64) -> Bytes {
    Bytes::from(format!("k{number:02}"))
}

type Server = ServerWorld;

/// One step of a client: it polls its watch, then checks its request in progress or starts a new one.
pub fn tick(world: &mut Server, number: u64) {
    let think = Duration::from_micros(1 + world.dice.below(world.plan.think_us / 2));
    world.plan_client(number, think);
    let at = number as usize;
    expire_proposals(world);
    operator::tick(world);
    keyspace_operator::tick(world);
    choose_keyspace(world, at);
    watch(world, at);
    let group = world.load.clients[at].group;
    let now = world.now;
    let late = |since: Instant| now.since(since) > CLIENT_TIMEOUT;
    match world.load.clients[at].waiting.clone() {
        Waiting::Nothing => begin(world, at),
        Waiting::Write { id, payload, at: member, since, began } if late(since) => {
            if world.peace.is_none() && world.dice.below(8) == 0 {
                world.count("writes given up");
                answer(world, at, member, Heard::Unknown);
                let forget = Request::Forget { seq: self::number(id) };
                return world.feed(member, ask_group(group, forget));
            }
            world.count("retries");
            submit(world, at, id, payload, began);
        }
        Waiting::Read { since, at: member, .. } | Waiting::Renewal { since, at: member, .. }
            if late(since) =>
        {
            answer(world, at, member, Heard::Unknown);
        }
        Waiting::Write { .. } | Waiting::Read { .. } | Waiting::Renewal { .. } => {}
    }
}

/// Moves a client to another keyspace: now and then, and when its own one was deleted.
fn choose_keyspace(world: &mut Server, at: usize) {
    if world.plan.keyspaces == 0 {
        return;
    }
    let group = world.load.clients[at].group;
    let is_idle = matches!(world.load.clients[at].waiting, Waiting::Nothing);
    let is_live = world.load.groups().any(|live| live == group);
    if is_live && (!is_idle || world.peace.is_some() || world.dice.below(30) > 0) {
        return;
    }
    if !is_idle {
        answer(world, at, NodeId(1), Heard::Unknown);
    }
    let live: Vec<GroupId> = world.load.groups().collect();
    let group = live[world.dice.below(live.len() as u64) as usize];
    let client = &mut world.load.clients[at];
    (client.group, client.seen) = (group, 0);
    client.watching.restart();
    world.count("keyspaces chosen");
}

fn expire_proposals(world: &mut Server) {
    let now = world.now;
    while let Some(&(at, member, group, seq)) = world.load.proposal_deadlines.front()
        && at <= now
    {
        world.load.proposal_deadlines.pop_front();
        world.feed(member, ask_group(group, Request::Forget { seq }));
    }
}

/// A random member that is up and has a group, as a load balancer would choose one.
pub(crate) fn someone(world: &mut Server, group: GroupId) -> Option<NodeId> {
    let has = |node: &NodeId| world.protocol(*node).is_some_and(|m| m.raft(group).is_some());
    let up: Vec<NodeId> = world.nodes().filter(has).collect();
    let pick = world.dice.below(up.len().max(1) as u64) as usize;
    up.get(pick).copied()
}

/// A random member that accepts requests for a group (a learner refuses them).
pub(crate) fn server(world: &mut Server, group: GroupId) -> Option<NodeId> {
    let up: Vec<NodeId> = world.nodes().filter(|node| serves(world, *node, group)).collect();
    let pick = world.dice.below(up.len().max(1) as u64) as usize;
    up.get(pick).copied()
}

fn begin(world: &mut Server, at: usize) {
    if world.peace.is_some() && world.load.clients[at].done_in_peace >= IN_PEACE {
        return;
    }
    let group = world.load.clients[at].group;
    let Some(member) = someone(world, group) else { return };
    match world.dice.below(100) {
        25..35 => read_stale(world, at, member),
        _ if !serves(world, member, group) => world.count("calls refused by learners"),
        0..25 => begin_read(world, at, member),
        35..42 => begin_renewal(world, at, member),
        _ => begin_write(world, at),
    }
}

/// Traces that a client sends a request to a member: a new one, or a retry.
fn call(world: &mut Server, at: usize, member: NodeId, label: impl FnOnce() -> String) {
    let (client, operation) = (at as u64, world.load.clients[at].operation);
    let what = What::Call { client, operation };
    world.trace.add(world.now, Some(member), what, 0, label);
}

/// Ends a client's request in progress.
fn answer(world: &mut Server, at: usize, member: NodeId, heard: Heard) {
    let (client, operation) = (at as u64, world.load.clients[at].operation);
    world.log(member, What::Return { client, operation, heard });
    world.load.clients[at].waiting = Waiting::Nothing;
    world.load.client_history.end(at, world.now, heard);
}

/// Checks the revision in a linearizable answer: within a session revisions never go back.
fn check_revision(world: &mut Server, at: usize, revision: i64) {
    let seen = world.load.clients[at].seen;
    let verdict = expect(revision >= seen, "revisions-never-go-back", || {
        format!("client {at} is told {revision} after {seen}")
    });
    world.load.clients[at].seen = revision.max(seen);
    world.check(verdict);
}

fn finish(world: &mut Server, at: usize, member: NodeId) {
    let peace = world.peace.is_some();
    answer(world, at, member, Heard::Ok);
    let client = &mut world.load.clients[at];
    client.done_in_peace += u32::from(peace);
    world.count("answers");
}

/// Ends the requests with these tokens as failed.
pub fn refused(world: &mut Server, tokens: &[u64]) {
    for at in 0..world.load.clients.len() {
        match world.load.clients[at].waiting {
            Waiting::Read { token, at: member, .. }
            | Waiting::Renewal { token, at: member, .. }
                if tokens.contains(&token) =>
            {
                answer(world, at, member, Heard::Failed);
            }
            Waiting::Nothing
            | Waiting::Write { .. }
            | Waiting::Read { .. }
            | Waiting::Renewal { .. } => {}
        }
    }
}

/// A member published a batch: checks it against the model, and answers the clients that waited for it.
pub fn published(world: &mut Server, node: NodeId, group: GroupId, output: BatchOutput) {
    for applied in &output.applied {
        let (command, outcome) = (applied.command.as_ref(), applied.outcome.as_ref());
        let model = &mut world.load.observed(group).model;
        let first = model.applied(node, applied.at, command, outcome);
        let first = match first {
            Ok(first) => first,
            Err(violation) => return world.fail(violation),
        };
        let Some(command) = command else { continue };
        if first
            && matches!(command.action, Action::Compact { .. })
            && outcome.is_some_and(|outcome| outcome.result.is_ok())
        {
            world.count("compactions");
        }
        let fenced = |outcome: &Outcome| matches!(outcome.result, Err(StoreError::Fenced(_)));
        if first && outcome.is_some_and(fenced) {
            world.count("fenced writes");
        }
        if first {
            check_expiry(world, group, applied.at.term, command);
            keyspace_operator::applied(world, command, outcome);
        }
        acknowledge(world, node, command.id, outcome.map(|outcome| outcome.revision));
    }
    let reached = world.host(node).group(group).map_or(0, |group| group.app.applied().0);
    for at in 0..world.load.clients.len() {
        if world.load.clients[at].group == group
            && let Waiting::Read { at: member, index: Some(index), .. } =
                world.load.clients[at].waiting
            && member == node
            && index <= reached
        {
            answer_read(world, at);
        }
    }
}

/// Answers the client that waits at this member for this operation.
fn acknowledge(world: &mut Server, node: NodeId, id: OpId, revision: Option<i64>) {
    for at in 0..world.load.clients.len() {
        let Waiting::Write { id: waited, at: member, began, .. } =
            world.load.clients[at].waiting.clone()
        else {
            continue;
        };
        if waited != id || member != node {
            continue;
        }
        // A duplicate has no outcome of its own. The first copy has been applied, at a revision that the model knows.
        let group = world.load.clients[at].group;
        let revision = revision.or(world.load.model(group).done(id));
        let Some(revision) = revision else {
            let detail = format!("{node} acknowledges {id:?}, which was never applied");
            return world.fail(Violation::new("operation-applied-once", detail));
        };
        let now = world.now;
        world.load.observed(group).acknowledge(now, revision);
        let grant = (id.origin << 20 | id.seq) as i64;
        if world.load.model(group).leases().any(|lease| lease == grant) {
            record_lifetime(world, group, grant, &began, TTL);
        }
        let seen = world.load.clients[at].seen;
        world.load.clients[at].seen = revision.max(seen);
        world.load.client_history.done(at, world.now, revision);
        finish(world, at, node);
    }
}

/// A member is down, and with it every connection to it.
pub fn disconnected(world: &mut Server, node: NodeId) {
    world.load.delayed_commands.retain(|(held, _)| *held != node);
    let groups: Vec<GroupId> = world.load.observed.keys().copied().collect();
    groups.into_iter().for_each(|group| closed(world, node, group));
}

/// A member has closed a group, and with it the requests and watches for it.
pub fn closed(world: &mut Server, node: NodeId, group: GroupId) {
    for at in 0..world.load.clients.len() {
        let client = &mut world.load.clients[at];
        if client.group != group {
            continue;
        }
        client.watching.disconnect(node);
        if let Waiting::Read { at: member, .. } = client.waiting
            && member == node
        {
            answer(world, at, node, Heard::Unknown);
        }
    }
}

/// The final check: every member holds the states of the models, key by key.
pub fn scan(world: &mut Server) {
    world.load.groups().collect::<Vec<_>>().into_iter().for_each(|group| scan_group(world, group));
}

fn scan_group(world: &mut Server, group: GroupId) {
    let there = |node: &NodeId| Node::belongs(world, *node) && !world.member(*node).gone;
    let there: Vec<NodeId> = world.nodes().filter(there).collect();
    for node in there {
        let Some(state) = world.host(node).group(group) else { continue };
        let view = state.app.view.clone();
        let range = KeyRange::prefix("");
        let ask = Range { range: range.clone(), ..Range::default() };
        let found = view.range(&ask).expect("the newest revision is always there");
        let revision = view.revision();
        let newest = world.load.model(group).revision();
        let verdict = expect(revision == newest, "read-of-a-real-state", || {
            format!("at rest {node} is at {revision}, the log makes it {newest}")
        });
        world.check(verdict);
        let verdict = world.load.model(group).read(node, &range, revision, &found.kvs);
        world.check(verdict);
    }
}
