//! The catalogue thread of a member, as jobs of the simulation: opens and removes groups as the catalogue says.
//!
//! [`Follower`] decides, as in the product. A group's directory is a part of [`Replica`]: a crash while the directory is made or removed leaves a group that
//! the log does not know, and the next start drops it.

use super::{MEMBER_TIMEOUT, ServerWorld, ask_group, group_config, number};
use crate::client;
use crate::oracles::Violation;
use crate::oracles::catalogue::LiveKeyspace;
use crate::replica::machine::{App, Machine};
use crate::replica::{self, Job};
use crate::store_app::Store;
use crate::swarm::Sabotage;
use quorate_base::NodeId;
use quorate_node::catalogue::{Follower, LedGroup, RunningGroup, Step};
use quorate_node::{GroupId, Opening, Request};
use quorate_raft::{Membership, Restored};
use quorate_store::{Action, Command, Keyspaces, OpId};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// How often the thread looks at groups that have not reached their members.
const INTERVAL: Duration = Duration::from_millis(50);
/// Members propose with this origin plus their id. Lower ones belong to the clients and operators.
const FIRST_ORIGIN: u64 = 1_000;
/// The number of the job that follows the catalogue.
pub(super) const FOLLOW: u64 = u64::MAX - 1;

/// What the thread keeps in memory.
#[derive(Default)]
pub struct CatalogueThread {
    follower: Option<Follower>,
    /// The catalogue that it has seen last.
    seen: Option<Arc<Keyspaces>>,
    is_planned: bool,
}

/// Wakes the thread if the catalogue has changed since it last looked.
pub(super) fn notice(world: &mut ServerWorld, node: NodeId) {
    let (app, state) = world.host_mut(node).app_and_host_state();
    let catalogue = app.view.keyspaces();
    let is_known = state.catalogue.seen.as_ref().is_some_and(|seen| Arc::ptr_eq(seen, catalogue));
    if catalogue.were_used() && !is_known {
        let wait = Duration::from_micros(world.dice.below(5_000));
        plan(world, node, wait);
    }
}

fn plan(world: &mut ServerWorld, node: NodeId, after: Duration) {
    // A step of the thread may have ended the process.
    if !world.is_up(node) {
        return;
    }
    let thread = &mut world.host_mut(node).host_state.catalogue;
    if !std::mem::replace(&mut thread.is_planned, true) {
        world.plan_job(node, after, Job::Own(FOLLOW));
    }
}

/// Carries out all steps.
pub(super) fn follow(world: &mut ServerWorld, node: NodeId) {
    let Some(machine) = world.protocol(node) else { return };
    let host = world.host(node);
    let running = |id: u64| {
        let raft = machine.raft(id);
        let led = raft.filter(|raft| raft.is_leader()).map(|raft| {
            let app = &host.group(id).expect("it is listed").app;
            let configurations = (raft.membership(), raft.committed_membership());
            LedGroup::new(raft.term(), app.applied().1, app.view.keyspaces(), configurations)
        });
        let has_leader = raft.is_some_and(|raft| raft.leader().is_some());
        (GroupId(id), RunningGroup { has_leader, led, ..RunningGroup::default() })
    };
    let running: BTreeMap<_, _> = host.group_ids().filter(|id| *id != 0).map(running).collect();
    let reached = (host.app().applied().0, host.app().synced());
    let catalogue = host.app().view.keyspaces().clone();
    let thread = &mut world.host_mut(node).host_state.catalogue;
    thread.is_planned = false;
    thread.seen = Some(catalogue.clone());
    let follower = thread.follower.get_or_insert_with(|| Follower::new(node));
    let steps = follower.steps(&catalogue, reached, &running);
    let is_busy = follower.is_busy(&catalogue) || steps.contains(&Step::Sync);
    steps.into_iter().for_each(|step| carry_out(world, node, step));
    if is_busy {
        plan(world, node, INTERVAL);
    }
}

fn carry_out(world: &mut ServerWorld, node: NodeId, step: Step) {
    match step {
        Step::Open { group, log, votes_after } => open(world, node, group, log, votes_after),
        Step::Request { group, request } => world.feed(node, ask_group(group.0, request)),
        // The operator of these worlds creates strong keyspaces only.
        Step::OpenReplica { .. } | Step::CloseReplica { .. } => {
            world.count("groups of eventual keyspaces refused");
        }
        Step::Propose { group, change } => {
            propose(world, node, group.0, Action::Keyspace(change));
        }
        Step::Sync => replica::sync_state(world, node, 0),
        Step::Remove { group } => replica::remove_group(world, node, group.0),
    }
}

/// The consensus of a group has ended on a member.
pub(super) fn closed(world: &mut ServerWorld, node: NodeId, group: u64, term: u64) {
    client::closed(world, node, group);
    world.host_mut(node).host_state.staleness.remove(&group);
    let thread = &mut world.host_mut(node).host_state.catalogue;
    thread.follower.as_mut().expect("it closed the group").closed(GroupId(group), term);
    plan(world, node, Duration::ZERO);
}

/// Proposes a change in the log of a group, in the name of a member. Nobody waits for the answer.
fn propose(world: &mut ServerWorld, node: NodeId, group: u64, action: Action) {
    let (origin, seq) = (FIRST_ORIGIN + node.0, world.load.token());
    let id = OpId { origin, seq, floor: seq };
    let payload = world.load.commands.encode(Command::new(id, action), 0);
    let seq = number(id);
    world.load.expire_proposal_at(world.now + MEMBER_TIMEOUT, node, group, seq);
    world.feed(node, ask_group(group, Request::Propose { seq, payload }));
}

/// Opens a group for the first time on this member.
fn open(
    world: &mut ServerWorld,
    node: NodeId,
    group: GroupId,
    restored: Restored,
    votes_after: u64,
) {
    let skips_dedup = world.plan.sabotage == Sabotage::SkipDedup;
    let app = Store::founded(world.load.commands.clone(), skips_dedup, &restored.membership);
    world.host_mut(node).open(group.0, app);
    world.oracles.forgotten(group.0, node);
    let is_founder = restored.applied > 0;
    world.count(if is_founder { "groups founded" } else { "groups joined" });
    let config = group_config(&world.plan, node, group.0);
    let seed = world.dice.next_u64();
    let opening = Opening { config, restored, votes_after, seed };
    world.feed(node, ask_group(group.0, Request::Open(Box::new(opening))));
}

/// The log has removed everything of a group.
pub(super) fn removed(world: &mut ServerWorld, node: NodeId, group: u64) {
    world.count("groups removed");
    let host = world.host_mut(node);
    host.close(group);
    let follower = host.host_state.catalogue.follower.as_mut().expect("it closed the group");
    follower.removed(GroupId(group));
    plan(world, node, Duration::ZERO);
}

/// True when every keyspace is on its members, and on no others. They are the voters of its group, which has a leader.
pub(super) fn is_at_rest(world: &ServerWorld) -> bool {
    let live = world.load.catalogue().keyspaces().live();
    let is_right = |node: NodeId| {
        let host = world.host(node);
        let keeps = live
            .iter()
            .all(|(id, keyspace)| host.group(*id).is_some() == keyspace.members.contains(&node.0));
        keeps && host.group_ids().all(|id| id == 0 || live.contains_key(&id))
    };
    let there = |node: &NodeId| super::Node::belongs(world, *node) && !world.member(*node).gone;
    let is_reached = |(id, keyspace): (&u64, &LiveKeyspace)| {
        let holds = |node| is_led_with_its_members(world, node, *id, keyspace) == Some(true);
        !keyspace.moves && world.nodes().any(holds)
    };
    live.iter().all(is_reached) && world.nodes().filter(there).all(is_right)
}

/// Whether the voters and learners of a group are those that its keyspace names, and stay so. Only its newest leader can tell, once it has committed an entry.
fn is_led_with_its_members(
    world: &ServerWorld,
    node: NodeId,
    group: u64,
    keyspace: &LiveKeyspace,
) -> Option<bool> {
    let raft = world.protocol(node)?.raft(group)?;
    let is_newest = world.oracles.newest_leader(group) == Some((raft.term(), node));
    let decides = raft.is_leader() && raft.term_at(raft.commit()) == Some(raft.term());
    let voters =
        Membership::of((&keyspace.members - &keyspace.read_replicas).into_iter().map(NodeId));
    let learners = keyspace.read_replicas.iter().copied().map(NodeId).collect();
    let wanted = Membership { learners, ..voters };
    let configurations = [raft.membership(), raft.committed_membership()];
    (is_newest && decides).then(|| configurations == [&wanted; 2])
}

/// Checks that a group changes its voters only while its keyspace moves.
pub(super) fn check_voters(world: &mut ServerWorld, node: NodeId) {
    let Some(machine) = world.protocol(node) else { return };
    let live = world.load.catalogue().keyspaces().live();
    let groups = machine.active().into_iter();
    let mut settled =
        groups.filter_map(|id| Some((id, live.get(&id).filter(|known| !known.moves)?)));
    let is_wrong = |(id, keyspace): &(u64, &LiveKeyspace)| {
        is_led_with_its_members(world, node, *id, keyspace) == Some(false)
    };
    let wrong = settled.find(is_wrong);
    if let Some((id, keyspace)) = wrong {
        let (raft, members) = (machine.raft(id).expect("it leads"), &keyspace.members);
        let detail = format!("{node} leads {id} on {members:?} with {:?}", raft.membership());
        world.fail(Violation::new("settled-keyspaces-stay", detail));
    }
}

/// The keyspaces and their groups, as text.
pub(super) fn report(world: &ServerWorld) -> String {
    let mut text = String::new();
    for (id, keyspace) in world.load.catalogue().keyspaces().live() {
        text += &format!(" keyspace {id} on {:?}, moves {}:", keyspace.members, keyspace.moves);
        for node in world.nodes() {
            let Some(raft) = world.protocol(node).and_then(|machine| machine.raft(*id)) else {
                continue;
            };
            let status = raft.status();
            let (role, term, last) = (status.role, status.term, status.last.index);
            let members = raft.membership();
            text += &format!(" {node} {role:?} t{term} {}<={last} {members:?};", status.commit);
        }
    }
    text
}
