//! Simulates whole members: router, Raft groups, leases and the store's applier, with clients.

pub mod addresses;
mod catalogue;
pub(crate) mod joining;
pub mod members;

use crate::client::{self, Clients};
use crate::host::StartResult;
use crate::operator;
use crate::oracles::Violation;
use crate::raft_world::{describe, digest, raft_config};
use crate::replica::machine::{App, Machine, Sorted};
use crate::replica::{Job, Replica};
use crate::runner;
use crate::store_app::{BatchOutput, Store};
use crate::swarm::{Plan, Sabotage};
use crate::trace::{Mixer, What};
use crate::world::World;
use quorate_base::{Dice, Input, Instant, NodeId};
use quorate_node::catalogue::votes_after;
use quorate_node::{Config, Event, GroupId, Message, Node, Request, Strong, Tagged};
use quorate_raft::{self as raft, Membership, Raft, Restored};
use quorate_storage::GroupId as LogGroup;
use quorate_store::{Command, OpId};
use std::collections::BTreeMap;
use std::time::Duration;

/// The time after which a member gives up a proposal, a read or a lease request.
pub const MEMBER_TIMEOUT: Duration = Duration::from_secs(4);

/// A simulated cluster of whole members.
pub type ServerWorld = World<Replica<Node>>;

/// Wraps a request for group 0.
pub fn ask(body: Request) -> Input<Node> {
    ask_group(0, body)
}

/// Wraps a request for a group.
pub fn ask_group(group: LogGroup, body: Request) -> Input<Node> {
    Input::Request(Tagged { group: GroupId(group), body })
}

/// The configuration of a group. Only the members of the cluster can be learners for long.
fn group_config(plan: &Plan, id: NodeId, group: LogGroup) -> Config {
    Config {
        raft: raft_config(plan, id),
        catchup_entries: plan.catchup,
        patience: MEMBER_TIMEOUT,
        promotes_learners: plan.promotes && group == 0,
    }
}

/// The number that identifies an operation on every member until it is applied.
pub fn number(id: OpId) -> u64 {
    id.origin << 32 | id.seq
}

impl Machine for Node {
    type App = Store;
    type Load = Clients;
    type HostState = members::HostState;
    const ASKS_WHEN_ADDED: bool = true;

    fn load(plan: &Plan, dice: &mut Dice) -> Clients {
        Clients::new(plan, dice)
    }

    fn app(plan: &Plan, load: &Clients) -> Store {
        Store::empty(load.commands.clone(), plan.sabotage == Sabotage::SkipDedup)
    }

    fn build(
        plan: &Plan,
        id: NodeId,
        app: &Store,
        restored: BTreeMap<LogGroup, Restored>,
        mut dice: Dice,
        now: Instant,
    ) -> Node {
        let strong = |(group, restored): (LogGroup, Restored)| {
            let dice = if group == 0 { dice.clone() } else { dice.fork(group) };
            let config = group_config(plan, id, group);
            let votes_after = votes_after(id, app.view.keyspaces(), GroupId(group));
            (GroupId(group), Strong::new(config, restored, dice, now).vote_after(votes_after))
        };
        Node::new(restored.into_iter().map(strong).collect())
    }

    fn raft(&self, group: LogGroup) -> Option<&Raft> {
        self.group(GroupId(group)).map(Strong::raft)
    }

    fn active(&self) -> Vec<LogGroup> {
        self.settled().map(|(group, _)| group.0).collect()
    }

    fn write(write: Tagged<raft::Write>) -> (LogGroup, raft::Write) {
        (write.group.0, write.body)
    }

    fn consensus_write(write: &Tagged<raft::Write>) -> (LogGroup, &raft::Write) {
        (write.group.0, &write.body)
    }

    fn digest(message: &Tagged<Message>) -> u64 {
        let digest = match &message.body {
            Message::Raft(message) => digest(message),
            other @ (Message::Forward(_) | Message::Ask { .. } | Message::Told(_)) => {
                Mixer::of(other)
            }
        };
        digest ^ message.group.0 << 56
    }

    fn consensus(message: &Tagged<Message>) -> Option<(LogGroup, &raft::Message)> {
        match &message.body {
            Message::Raft(raft) => Some((message.group.0, raft)),
            Message::Forward(_) | Message::Ask { .. } | Message::Told(_) => None,
        }
    }

    fn describe(message: &Tagged<Message>) -> String {
        let text = match &message.body {
            Message::Raft(message) => describe(message),
            Message::Forward(payloads) => format!("forward {}", payloads.len()),
            message @ (Message::Ask { .. } | Message::Told(_)) => format!("{message:?}"),
        };
        if message.group.0 == 0 { text } else { format!("{} {text}", message.group) }
    }

    fn request(group: LogGroup, request: raft::Request) -> Tagged<Request> {
        Tagged { group: GroupId(group), body: Request::Raft(request) }
    }

    fn applied(group: LogGroup, index: u64, output: &mut BatchOutput) -> Tagged<Request> {
        let ids = output.applied.iter().filter_map(|applied| Some(applied.command.as_ref()?.id));
        let answered = ids.filter(|id| id.seq > 0).map(number).collect();
        let leases = std::mem::take(&mut output.leases);
        Tagged { group: GroupId(group), body: Request::Applied { index, answered, leases } }
    }

    fn synced(_plan: &Plan, group: LogGroup, index: u64) -> Option<Tagged<Request>> {
        Some(Tagged { group: GroupId(group), body: Request::Synced { index } })
    }

    fn trim(group: LogGroup) -> Option<Tagged<Request>> {
        Some(Tagged { group: GroupId(group), body: Request::Trim })
    }

    fn sort(event: Tagged<Event>) -> (LogGroup, Sorted<Tagged<Event>>) {
        let group = event.group.0;
        let sorted = match event.body {
            Event::Committed(entries) => Sorted::Committed(entries),
            Event::Raft(event) => Sorted::Serve(event),
            body @ (Event::ReadReady { .. }
            | Event::ReadFailed { .. }
            | Event::Told { .. }
            | Event::Leases { .. }
            | Event::AskFailed { .. }
            | Event::Act(_)
            | Event::Closed { .. }
            | Event::Status { .. }) => Sorted::Other(Tagged { group: event.group, body }),
        };
        (group, sorted)
    }

    fn handle_event(world: &mut ServerWorld, node: NodeId, event: Tagged<Event>) {
        let group = event.group.0;
        match event.body {
            Event::Status { role, term, leader } => {
                if role == raft::Role::Leader {
                    world.count("elections");
                    world.elected(node);
                    for number in world.load.take_delayed_commands(node, group) {
                        let wait = Duration::from_micros(world.dice.below(20_000));
                        world.plan_job(node, wait, Job::Own(number));
                    }
                }
                client::note_leaders(world, group);
                if group == 0 {
                    world.log(node, What::Role { leads: role == raft::Role::Leader, term, leader });
                }
            }
            Event::Act(action) => {
                world.count("acts of leaders");
                let payload = world.load.commands.encode(Command::new(OpId::default(), action), 0);
                // A host proposes what its leader wants only after a delay. By then another member may lead, or the
                // same one in a later term (docs/internals/traps.md B7).
                let number = world.load.store_leader_command(group, payload);
                if world.peace.is_none() && world.dice.below(3) == 0 {
                    return world.load.delay_leader_command(node, number);
                }
                let wait = world.dice.below(100);
                world.plan_job(node, Duration::from_micros(wait), Job::Own(number));
            }
            Event::ReadReady { tokens, index } => {
                joining::admitted(world, node, &tokens, index);
                client::admitted(world, node, &tokens, index);
                client::bounded::admitted(world, node, group, &tokens, index);
            }
            Event::ReadFailed { tokens } => {
                joining::refused(world, node, &tokens);
                client::refused(world, &tokens);
            }
            Event::Told { token, seconds } => client::renewed(world, token, seconds),
            Event::AskFailed { token } => client::refused(world, &[token]),
            Event::Leases { .. } => unreachable!("no client asks for it"),
            Event::Closed { term } => catalogue::closed(world, node, group, term),
            Event::Committed(_) | Event::Raft(_) => unreachable!("sorted elsewhere"),
        }
    }

    fn published(world: &mut ServerWorld, node: NodeId, group: LogGroup, output: BatchOutput) {
        client::published(world, node, group, output);
        if group == 0 {
            members::report_members(world, node);
            catalogue::notice(world, node);
        }
    }

    fn removed(world: &mut ServerWorld, node: NodeId, group: LogGroup) {
        catalogue::removed(world, node, group);
    }

    fn is_kept(world: &ServerWorld, group: LogGroup) -> bool {
        world.load.groups().any(|live| live == group)
    }

    fn started(world: &mut ServerWorld, node: NodeId) {
        for group in world.host(node).group_ids().collect::<Vec<_>>() {
            let app = &world.host(node).group(group).expect("listed above").app;
            let (index, leases) = (app.applied().0, app.all_leases());
            let applied = Request::Applied { index, answered: Vec::new(), leases };
            world.feed(node, ask_group(group, applied));
        }
        members::started(world, node);
        catalogue::notice(world, node);
    }

    fn before_start(
        world: &mut ServerWorld,
        node: NodeId,
    ) -> Result<Membership, StartResult<Node>> {
        members::before_start(world, node).map_err(|waits| *waits)
    }

    fn contacts(world: &ServerWorld, node: NodeId) -> Vec<NodeId> {
        members::electors(world, node)
    }

    fn answers(world: &ServerWorld, node: NodeId) -> bool {
        members::answers(world, node)
    }

    fn turn_ended(world: &mut ServerWorld, node: NodeId) {
        members::follow(world, node);
        catalogue::check_voters(world, node);
    }

    fn has_connection(world: &ServerWorld, from: NodeId, to: NodeId) -> bool {
        members::has_connection(world, from, to)
    }

    fn accepts(world: &mut ServerWorld, node: NodeId, from: NodeId) -> bool {
        members::accepts(world, node, from)
    }

    fn belongs(world: &ServerWorld, node: NodeId) -> bool {
        members::belongs(world, node)
    }

    fn fault_target(world: &ServerWorld, node: NodeId) -> NodeId {
        members::fault_target(world, node)
    }

    fn ended(world: &mut ServerWorld, node: NodeId) {
        client::disconnected(world, node);
    }

    fn due(world: &mut ServerWorld, node: NodeId, number: u64) {
        if number == members::END {
            return members::end(world, node);
        }
        if number == catalogue::FOLLOW {
            return catalogue::follow(world, node);
        }
        let (group, payload) = world.load.leader_command(number);
        world.feed(node, ask_group(group, Request::Propose { seq: 0, payload }));
    }

    fn tick(world: &mut ServerWorld, client: u64) {
        client::tick(world, client);
        client::bounded::tick(world);
    }

    fn finished(world: &ServerWorld) -> bool {
        world.load.is_finished() && operator::is_done(world)
    }

    fn is_at_rest(world: &ServerWorld) -> bool {
        catalogue::is_at_rest(world)
    }

    fn report(world: &ServerWorld) -> String {
        catalogue::report(world)
    }

    fn scan(world: &mut ServerWorld) {
        client::scan(world);
    }
}

/// Runs a plan without leases. Returns the client history (see [`crate::client_history`]) and the first violation.
pub fn history(plan: Plan) -> (String, Option<Violation>) {
    let mut world = ServerWorld::new(Plan { leases: false, ..plan });
    world.load.client_history.open();
    runner::run_world(&mut world);
    (world.load.client_history.history(), world.broken)
}

/// The earlier name of [`MEMBER_TIMEOUT`].
#[deprecated = "use `MEMBER_TIMEOUT`"]
pub const PATIENCE: Duration = MEMBER_TIMEOUT;

/// The earlier name of [`addresses`].
#[deprecated = "use `addresses`"]
pub mod places {
    pub use super::addresses::{Addresses as Places, address as place, holder, take, url, urls};
}
