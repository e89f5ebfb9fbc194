//! The state of [`quorate_swim::Gossip`], which finds the members that do not answer.

use crate::clock::Clock;
use crate::{Host, MemberInfo};
use quorate_base::{Dice, NodeId};
use quorate_swim::{Gossip, Suspicion};
use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

/// The time between two probes. Among three members, a failure is found after at most four periods and a third.
const PERIOD: Duration = Duration::from_millis(500);

/// The most messages that wait for the task. Connections are not read while the queue is full.
pub const QUEUE: usize = 32;

/// The state of gossip, which the task changes and the threads of clients read.
pub struct SharedGossip {
    pub clock: Clock,
    node: Mutex<Gossip>,
}

impl SharedGossip {
    /// The state of a member that knows no peers yet.
    pub fn new(id: NodeId, dice: Dice) -> SharedGossip {
        let clock = Clock::start();
        let node = Gossip::new(id, PERIOD, dice, clock.now()).expect("the period is valid");
        SharedGossip { clock, node: Mutex::new(node) }
    }

    pub fn node(&self) -> MutexGuard<'_, Gossip> {
        self.node.lock().expect("no holder of this lock panics")
    }
}

impl Host {
    /// All other members, with what this member believes about each. `None` for a member that takes no part in gossip.
    pub fn suspicions(&self) -> Vec<(MemberInfo, Option<Suspicion>)> {
        let others = self.members().into_iter().filter(|member| member.id != self.member.id);
        let gossip = &self.member.services.gossip;
        let described = |member: MemberInfo| {
            let suspicion = gossip.node().suspicion(gossip.clock.now(), member.id);
            (member, suspicion)
        };
        others.map(described).collect()
    }

    /// The other members from which this member expects no answer.
    pub fn avoided(&self) -> BTreeSet<NodeId> {
        self.member.services.gossip.node().avoided()
    }

    /// The members that clients should avoid. A member that is cut off names itself.
    pub fn avoided_by_clients(&self) -> BTreeSet<NodeId> {
        let members = self.members().len();
        self.member.services.gossip.node().avoided_by_clients(members)
    }
}
