//! Reads of bounded staleness: every claim of a member about the age of its state is compared with the times at which clients got their acknowledgements.
//!
//! The members measure the age with the time of the simulation. A clock of another rate would only scale the age that a member reports.

use super::{Server, someone};
use crate::oracles::expect;
use crate::server::ask_group;
use crate::server::members::serves;
use quorate_base::{Instant, NodeId};
use quorate_node::{Freshness, Request};
use quorate_storage::GroupId;
use std::collections::BTreeMap;

/// What the host of a member knows about the age of one state.
#[derive(Default)]
pub(crate) struct Staleness {
    freshness: Freshness<Instant>,
    /// When the member asked for each read index that it has not got.
    asked: BTreeMap<u64, Instant>,
}

/// A client reads some keyspace at some member, which then asks for a read index in the background.
pub(crate) fn tick(world: &mut Server) {
    if !world.plan.read_replicas || world.peace.is_some() {
        return;
    }
    let groups: Vec<GroupId> = world.load.groups().collect();
    let group = groups[world.dice.below(groups.len() as u64) as usize];
    let Some(member) = someone(world, group) else { return };
    check_claim(world, member, group);
    let (token, now) = (world.load.token(), world.now);
    world.host_mut(member).host_state.staleness.entry(group).or_default().asked.insert(token, now);
    world.feed(member, ask_group(group, Request::Read { token }));
}

/// A member has got a read index. A client may read at this moment.
pub(crate) fn admitted(
    world: &mut Server,
    member: NodeId,
    group: GroupId,
    tokens: &[u64],
    index: u64,
) {
    let Some(known) = world.host_mut(member).host_state.staleness.get_mut(&group) else { return };
    let asked = tokens.iter().filter_map(|token| known.asked.remove(token)).max();
    let Some(asked) = asked else { return };
    known.freshness.note_read_index(index, asked);
    let revision = world.host(member).group(group).map(|state| state.app.view.revision());
    if revision.is_some_and(|it| it < world.load.observed(group).acknowledged_before(asked)) {
        world.count("read indices of missing writes");
    }
    check_claim(world, member, group);
}

fn check_claim(world: &mut Server, member: NodeId, group: GroupId) {
    let Some(view) = world.host(member).group(group).map(|state| state.app.view.clone()) else {
        return;
    };
    let Some(known) = world.host_mut(member).host_state.staleness.get_mut(&group) else { return };
    known.freshness.note_applied(view.applied().0);
    let Some(confirmed) = known.freshness.confirmed() else { return };
    let (revision, needed) =
        (view.revision(), world.load.observed(group).acknowledged_before(confirmed));
    let age = world.now.since(confirmed);
    world.check(expect(revision >= needed, "staleness-is-bounded", || {
        format!("{member} calls revision {revision} at most {age:?} old, {needed} was acknowledged earlier")
    }));
    if !serves(world, member, group) {
        world.count("bounded reads at learners");
    }
}
