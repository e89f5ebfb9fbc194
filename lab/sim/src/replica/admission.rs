//! The admission of a member with an empty disk: the product's rule, without its sockets.
//!
//! From the first message on, each member remembers the incarnation of the data directory of every other member
//! (`system/host/src/peers/known_peers.rs`). A member that starts with an empty directory waits for answers from `n - q + 1`
//! others (`admit.rs`). It stays down for good when one of them remembers it, since it may have granted a vote or
//! acknowledged an entry that it has forgotten (docs/internals/traps.md B29).

use super::Replica;
use super::machine::{App, Machine};
use crate::disk::SimDisk;
use crate::host::StartResult;
use crate::swarm::Sabotage;
use crate::world::World;
use quorate_base::NodeId;
use quorate_node::newcomer::answers_needed;
use std::time::Duration;

/// Replaces the disk of a member that is down by an empty one.
pub(super) fn wipe<M: Machine>(world: &mut World<Replica<M>>, node: NodeId) {
    if world.is_up(node) {
        return;
    }
    let fresh = M::app(&world.plan, &world.load);
    let seed = world.dice.next_u64();
    let nodes = world.plan.nodes as usize;
    let replica = world.host_mut(node);
    replica.disk = SimDisk::new(seed);
    replica.disk.set_slowness(replica.slowness);
    replica.admitted = false;
    // The other groups are opened again when the catalogue names them.
    replica.groups.retain(|id, _| *id == 0);
    let group = replica.groups.get_mut(&0).expect("every member has it");
    let held = group.synced_to.max(group.app.synced());
    group.app = fresh;
    group.lost = Some((held, std::mem::take(&mut group.written)));
    group.expect_nothing();
    replica.incarnation += 1;
    replica.known = vec![0; nodes];
}

/// Decides whether a member with an empty directory must wait or stay down; `None` when it may start.
pub(super) fn ask<M: Machine>(
    world: &mut World<Replica<M>>,
    node: NodeId,
) -> Option<StartResult<M>> {
    let replica = world.host(node);
    // The first members are known to be new.
    let first = replica.incarnation == 1 && node.0 <= world.plan.founders;
    let fresh = replica.incarnation == 1 && !M::ASKS_WHEN_ADDED;
    if replica.admitted || first || fresh || world.plan.sabotage == Sabotage::SkipAdmission {
        return None;
    }
    let incarnation = replica.incarnation;
    let others = M::contacts(world, node);
    let needed = answers_needed(others.len() + 1);
    let (mut answered, mut remembered) = (0, false);
    for other in others {
        let reached = M::answers(world, other)
            && M::has_connection(world, node, other)
            && world.is_reachable(node, other)
            && world.is_reachable(other, node)
            && !world.is_paused(other);
        if reached && M::accepts(world, other, node) {
            let known = world.host(other).known[node.0 as usize - 1];
            remembered |= known != 0 && known != incarnation;
            answered += 1;
        }
    }
    if remembered {
        world.count("empty disks refused");
        world.note(Some(node), "it is told that it belonged already: it must not vote again");
        return Some(StartResult::Never);
    }
    (answered < needed).then_some(StartResult::Later(Duration::from_millis(100)))
}
