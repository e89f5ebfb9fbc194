//! Membership changes of the simulated servers: applies the product's rules where the product's host applies them.
//!
//! | in the product | here |
//! |---|---|
//! | the sockets dial the contacts of [`Peers`] | a message to any other node is not sent |
//! | every incoming connection is checked by [`Peers::open`] | every message that arrives is checked |
//! | a member that learns of its removal exits | it crashes, and its supervisor restarts it |
//! | a data directory names its member | the member's state does, at every start |
//! | a joining member asks the members that it was told of | the same: [`joining`] |
//! | an address leads to the process that listens there | the same: [`addresses`] |
//!
//! A removed member gets no special help: it keeps running until another member tells it.

use super::addresses::{self, address, holder, urls};
use super::catalogue::CatalogueThread;
use super::joining::{self, Asking};
use crate::client::bounded::Staleness;
use crate::host::StartResult;
use crate::oracles::expect;
use crate::replica::machine::{App, Machine};
use crate::replica::{Job, Replica};
use crate::server::{ServerWorld, ask};
use quorate_base::NodeId;
use quorate_node::newcomer::{Standing, standing};
use quorate_node::{Admission, IncomingPeer, Node, Peers, REMOVED_REPLY_TIME, Request, seats};
use quorate_raft::Membership;
use quorate_storage::GroupId;
use quorate_store::{Member, Members};
use std::collections::BTreeMap;
use std::sync::Arc;

/// What the host of a member keeps in memory while the process runs.
#[derive(Default)]
pub struct HostState {
    roster: Option<Peers>,
    /// The member table that the core was told last.
    last_table: Option<Arc<Members>>,
    /// The member knows that it was removed, and will exit soon.
    ends: bool,
    /// The search of a joining member for its own id.
    pub(super) asking: Asking,
    /// The catalogue thread.
    pub(super) catalogue: CatalogueThread,
    /// What the member knows about the age of its state of each group.
    pub(crate) staleness: BTreeMap<GroupId, Staleness>,
}

/// The number of the job that ends a removed member.
pub(super) const END: u64 = u64::MAX;

/// The table row of a machine with these addresses.
pub fn row(node: NodeId, learner: bool, peer_urls: Vec<String>) -> Member {
    let (name, client_urls) = (String::new(), Vec::new());
    Member { id: node.0, name, peer_urls, client_urls, learner }
}

/// The name that a member publishes.
pub fn name(node: NodeId) -> String {
    format!("m{}", node.0)
}

/// The first members of the cluster.
fn founders(world: &ServerWorld) -> Vec<Member> {
    let founder = |id| row(NodeId(id), false, vec![addresses::url(id)]);
    let named = |id| Member { name: name(NodeId(id)), ..founder(id) };
    (1..=world.plan.founders).map(named).collect()
}

/// The members as this one would list them.
pub fn listed(world: &ServerWorld, node: NodeId) -> Vec<Member> {
    let table = world.host(node).app().view.members();
    if !table.is_empty() {
        return table.present().cloned().collect();
    }
    let roster = world.host(node).host_state.roster.as_ref();
    roster.map(|roster| roster.first().to_vec()).unwrap_or_default()
}

/// Called before a member starts: returns the voters of the first configuration, or refuses the start.
pub(super) fn before_start(
    world: &mut ServerWorld,
    node: NodeId,
) -> Result<Membership, Box<StartResult<Node>>> {
    let app = world.host(node).app();
    let (table, config) = (app.view.members().clone(), app.config());
    let first = || (1..=world.plan.founders).map(NodeId);
    let (members, voters) = match standing(node.0, &table, config.as_ref()) {
        Standing::Removed => {
            world.count("removed members kept down");
            world.note(Some(node), "its own state says that it was removed");
            world.load.operator.note_removal_known(node);
            return Err(Box::new(StartResult::Never));
        }
        Standing::Member { members, founders, .. } => (members, founders),
        Standing::Untold if node.0 <= world.plan.founders => {
            (founders(world), Membership::of(first()))
        }
        Standing::Untold => (joining::learn(world, node)?.members, Membership::default()),
    };
    let host_state = &mut world.host_mut(node).host_state;
    if host_state.roster.replace(Peers::new(node, members, table)).is_none() {
        addresses::take(world, node);
    }
    Ok(voters)
}

/// A member has started: reports its member table to the core.
pub(super) fn started(world: &mut ServerWorld, node: NodeId) {
    let app = world.host(node).app();
    let agreed = app.config().is_some_and(|config| !config.contains(node));
    let out = agreed && app.view.members().is_removed(node.0);
    let verdict = expect(!out, "removed-stay-out", || {
        format!("{node} comes up though its own state says that it was removed")
    });
    world.check(verdict);
    report_members(world, node);
}

/// Reports the member table to the core when it has changed.
pub(super) fn report_members(world: &mut ServerWorld, node: NodeId) {
    let host = world.host_mut(node);
    let table = host.app().view.members().clone();
    let last_table = host.host_state.last_table.replace(table.clone());
    if last_table.is_some_and(|last_table| Arc::ptr_eq(&last_table, &table)) {
        return;
    }
    if let Some(seats) = seats(&table) {
        world.feed(node, ask(Request::Members(seats)));
    }
}

/// After a turn, updates the contacts from the member table and the Raft configuration. Ends a member that was removed.
pub(super) fn follow(world: &mut ServerWorld, node: NodeId) {
    let (members, _) = world.split_mut();
    let member = &mut members[node.0 as usize - 1];
    let Some(turn) = &member.turn else { return };
    let raft = turn.protocol().raft(0).expect("every member has it");
    let (app, host_state) = member.host.app_and_host_state();
    let Some(roster) = &mut host_state.roster else { return };
    roster.follow(app.view.members(), raft);
    if raft.is_removed() && !host_state.ends {
        host_state.ends = true;
        world.plan_job(node, REMOVED_REPLY_TIME, Job::Own(END));
    }
}

/// Ends a member that has learned of its removal.
pub(super) fn end(world: &mut ServerWorld, node: NodeId) {
    world.load.operator.note_removal_known(node);
    if world.is_up(node) {
        world.count("removed members ended");
        world.crash(node, false, "it was removed");
    }
}

/// Whether one member has a connection to another: the dialled address must lead to that member.
pub(super) fn has_connection(world: &ServerWorld, from: NodeId, to: NodeId) -> bool {
    let roster = world.host(from).host_state.roster.as_ref();
    let Some(contact) = roster.and_then(|roster| roster.contacts().get(&to)) else { return false };
    let address = address(&contact.peer_urls).filter(|_| world.plan.changes);
    address.and_then(|address| holder(world, address)).is_none_or(|other| other == to)
}

/// Whether a member accepts messages of another one. A removed sender is told of its removal.
pub(super) fn accepts(world: &mut ServerWorld, node: NodeId, from: NodeId) -> bool {
    visit(world, node, from, node)
}

/// Whether the member at an address accepts a connection from a sender that expects the member `to` there.
fn visit(world: &mut ServerWorld, node: NodeId, from: NodeId, to: NodeId) -> bool {
    let (name, peer_urls) = (&name(from), &urls(world, from));
    let visitor = IncomingPeer { from, to, name, peer_urls };
    let Some(roster) = &mut world.host_mut(node).host_state.roster else { return false };
    match roster.open(visitor) {
        Admission::Open => true,
        Admission::Mistaken => {
            world.count("strangers refused");
            false
        }
        Admission::Removed => {
            world.count("removed members refused");
            if world.is_reachable(node, from) {
                end(world, from);
            }
            false
        }
    }
}

/// Lets a member dial its contacts again, so that a removed member without messages to send also learns of its removal.
pub fn dial_contacts(world: &mut ServerWorld, node: NodeId) {
    for (to, address) in contacts(world, node) {
        let Some(other) = holder(world, address) else { continue };
        let reached = world.is_up(node)
            && world.is_up(other)
            && !world.is_paused(other)
            && !world.is_paused(node)
            && world.is_reachable(node, other);
        if reached && other != node {
            visit(world, other, node, to);
        }
    }
}

/// All members that a member dials, with their addresses.
fn contacts(world: &ServerWorld, node: NodeId) -> Vec<(NodeId, u64)> {
    let Some(roster) = &world.host(node).host_state.roster else { return Vec::new() };
    let contacts = roster.contacts().iter();
    contacts.filter_map(|(id, contact)| Some((*id, address(&contact.peer_urls)?))).collect()
}

/// The voters among the contacts of a member.
pub(super) fn electors(world: &ServerWorld, node: NodeId) -> Vec<NodeId> {
    let roster = world.host(node).host_state.roster.as_ref();
    roster.map(|roster| roster.electors().into_iter().collect()).unwrap_or_default()
}

/// True for a member that runs, and for one that listens while it waits for its own admission.
pub(super) fn answers(world: &ServerWorld, node: NodeId) -> bool {
    world.is_up(node) || !world.member(node).gone && world.host(node).host_state.roster.is_some()
}

/// Whether the log says that a machine is a member.
pub(super) fn belongs(world: &ServerWorld, node: NodeId) -> bool {
    let present = world.load.catalogue().members().ids();
    if present.is_empty() { node.0 <= world.plan.founders } else { present.contains(&node.0) }
}

/// Whether the leader's committed configuration agrees with the member table.
pub fn is_settled(world: &ServerWorld) -> bool {
    use crate::host::Host;
    let Some(leader) = <Replica<Node> as Host>::leader(world) else { return false };
    let Some(node) = world.protocol(leader) else { return false };
    let Some(raft) = node.raft(0) else { return false };
    let wanted = world.load.catalogue().members();
    let mut voters: Vec<NodeId> = wanted.voters().into_iter().map(NodeId).collect();
    if wanted.ids().is_empty() {
        voters = (1..=world.plan.founders).map(NodeId).collect();
    }
    let config = Membership::of(voters);
    let own = raft.term_at(raft.commit()) == Some(raft.term());
    own && *raft.membership() == config && *raft.committed_membership() == config
}

/// In the recovery phase, every removed member that can reach a present one must learn of its removal.
pub fn all_removed_know(world: &ServerWorld) -> bool {
    world.load.catalogue().members().removed().iter().all(|id| {
        let node = NodeId(*id);
        let there = |other: &NodeId| belongs(world, *other) && world.is_up(*other);
        let reaches = contacts(world, node).iter().any(|(other, _)| there(other));
        !world.is_up(node) || !reaches || world.load.operator.knows_removal(node)
    })
}

/// Replaces a target that is not a member (it was never started, or was removed) by one that is.
pub(super) fn fault_target(world: &ServerWorld, node: NodeId) -> NodeId {
    if !world.plan.changes || belongs(world, node) {
        return node;
    }
    let there: Vec<NodeId> = world.nodes().filter(|node| belongs(world, *node)).collect();
    there.get(node.0 as usize % there.len().max(1)).copied().unwrap_or(node)
}

/// Whether a member serves clients of a group. The product's rule: only voters do, except for serializable reads.
pub fn serves(world: &ServerWorld, node: NodeId, group: GroupId) -> bool {
    let raft = world.protocol(node).and_then(|machine| machine.raft(group));
    raft.is_some_and(|raft| raft.membership().is_voter(node))
}

/// The earlier name of [`HostState`].
#[deprecated = "use `HostState`"]
pub type Side = HostState;

/// The earlier name of [`dial_contacts`].
#[deprecated = "use `dial_contacts`"]
pub fn greet(world: &mut ServerWorld, node: NodeId) {
    dial_contacts(world, node);
}
