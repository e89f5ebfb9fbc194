//! Methods of the first release, for programs that use them.

use crate::client::Clients;
use crate::disk::SimDisk;
use crate::host::Host;
use crate::network::Network;
use crate::operator::Operator;
use crate::oracles::Violation;
use crate::plain::{NodeStatus, Plain, Subject};
use crate::world::World;
use bytes::Bytes;
use quorate_base::{Instant, NodeId};
use quorate_node::learning::MemberList;

/// Lets a host of this crate answer to the earlier names of the methods of [`Host`].
macro_rules! methods_of_host {
    () => {
        fn wake(world: &mut World<Self>, node: NodeId) -> StartResult<Self::Protocol> {
            Self::start(world, node)
        }
        fn fall(world: &mut World<Self>, node: NodeId, power: bool) {
            Self::crashed(world, node, power);
        }
        fn hear(world: &mut World<Self>, node: NodeId, event: $crate::host::EventOf<Self>) {
            Self::handle_event(world, node, event);
        }
        fn turned(world: &mut World<Self>, node: NodeId) {
            Self::turn_ended(world, node);
        }
    };
    // A host that leaves these to their defaults must not forward them: the defaults call the earlier names.
    (all) => {
        $crate::deprecated::methods_of_host!();
        fn woken(world: &mut World<Self>, node: NodeId) {
            Self::started(world, node);
        }
        fn stand_in(world: &World<Self>, node: NodeId) -> NodeId {
            Self::fault_target(world, node)
        }
        fn standing(world: &World<Self>) -> String {
            Self::report(world)
        }
    };
}
pub(crate) use methods_of_host;

impl<H: Host> World<H> {
    /// The earlier name of [`Self::is_reachable`].
    #[deprecated = "use `is_reachable`"]
    pub fn is_joined(&mut self, from: NodeId, to: NodeId) -> bool {
        self.is_reachable(from, to)
    }

    /// The earlier name of [`Self::check`].
    #[deprecated = "use `check`"]
    pub fn judge(&mut self, result: Result<(), Violation>) {
        self.check(result);
    }

    /// The earlier name of [`Self::is_paused`].
    #[deprecated = "use `is_paused`"]
    pub fn stands_still(&self, node: NodeId) -> bool {
        self.is_paused(node)
    }
}

impl<P: Subject> World<Plain<P>> {
    /// The earlier name of [`Self::node_status`].
    #[deprecated = "use `node_status`"]
    pub fn standing(&self, node: NodeId) -> NodeStatus {
        self.node_status(node)
    }
}

impl SimDisk {
    /// The earlier name of [`Self::has_power`].
    #[deprecated = "use `has_power`"]
    pub fn powered(&self) -> bool {
        self.has_power()
    }

    /// The earlier name of [`Self::failures`].
    #[deprecated = "use `failures`"]
    pub fn struck(&self) -> u64 {
        self.failures()
    }

    /// The earlier name of [`Self::remove_durably`].
    #[deprecated = "use `remove_durably`"]
    pub fn vanish(&self, name: &str) {
        self.remove_durably(name);
    }
}

impl Network {
    /// The earlier name of [`Self::count_sent`].
    #[deprecated = "use `count_sent`"]
    pub fn sets_out(&mut self, from: NodeId, to: NodeId) {
        self.count_sent(from, to);
    }

    /// The earlier name of [`Self::count_arrived`].
    #[deprecated = "use `count_arrived`"]
    pub fn arrives(&mut self, from: NodeId, to: NodeId) {
        self.count_arrived(from, to);
    }

    /// The earlier name of [`Self::end_faults`].
    #[deprecated = "use `end_faults`"]
    pub fn calm(&mut self) {
        self.end_faults();
    }
}

impl Operator {
    /// The earlier name of [`Self::knows_removal`].
    #[deprecated = "use `knows_removal`"]
    pub fn said_farewell(&self, node: NodeId) -> bool {
        self.knows_removal(node)
    }

    /// The earlier name of [`Self::note_removal_known`].
    #[deprecated = "use `note_removal_known`"]
    pub fn say_farewell(&mut self, node: NodeId) {
        self.note_removal_known(node);
    }

    /// The earlier name of [`Self::store_listing`].
    #[deprecated = "use `store_listing`"]
    pub fn shelve(&mut self, list: MemberList) -> u64 {
        self.store_listing(list)
    }

    /// The earlier name of [`Self::initial_members`].
    #[deprecated = "use `initial_members`"]
    pub fn told(&self, node: NodeId) -> Option<&[NodeId]> {
        self.initial_members(node)
    }
}

impl Clients {
    /// [`Self::expire_proposal_at`] for the default keyspace.
    #[deprecated = "use `expire_proposal_at`"]
    pub fn forget_later(&mut self, at: Instant, member: NodeId, seq: u64) {
        self.expire_proposal_at(at, member, 0, seq);
    }

    /// The earlier name of [`Self::delay_leader_command`].
    #[deprecated = "use `delay_leader_command`"]
    pub fn hold_act(&mut self, node: NodeId, number: u64) {
        self.delay_leader_command(node, number);
    }

    /// [`Self::store_leader_command`] for the default keyspace.
    #[deprecated = "use `store_leader_command`"]
    pub fn plan_act(&mut self, payload: Bytes) -> u64 {
        self.store_leader_command(0, payload)
    }

    /// [`Self::take_delayed_commands`] for the default keyspace.
    #[deprecated = "use `take_delayed_commands`"]
    pub fn release_acts(&mut self, node: NodeId) -> Vec<u64> {
        self.take_delayed_commands(node, 0)
    }

    /// [`Self::leader_command`] for the default keyspace.
    #[deprecated = "use `leader_command`"]
    pub fn take_act(&mut self, number: u64) -> Bytes {
        self.leader_command(number).1
    }
}
