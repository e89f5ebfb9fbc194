//! The interface between the simulated cluster and the rest of a node: its disk, its state machine and its clients.
//!
//! A [`World`] owns the time, the network, the clocks and the crashes, and drives [`Turn`](quorate_base::Turn)s. A
//! [`Host`] decides how writes become durable, what events mean, what a crash leaves and what a restarted node
//! recovers. There are two hosts:
//!
//! - [`Replica`](crate::replica::Replica): a protocol built on Raft, with the shipped log on a simulated disk and a
//!   state machine that applies entries asynchronously. It runs consensus alone as well as whole members.
//! - [`Plain`](crate::plain::Plain): any protocol, with a simple journal of its writes instead of a disk.

use crate::disk::SimDisk;
use crate::swarm::Plan;
use crate::world::World;
use quorate_base::{Dice, NodeId, Protocol, Ticket};
use std::time::Duration;

/// The message of a host's protocol.
pub type MessageOf<H> = <<H as Host>::Protocol as Protocol>::Message;
/// The write of a host's protocol.
pub type WriteOf<H> = <<H as Host>::Protocol as Protocol>::Write;
/// The event of a host's protocol.
pub type EventOf<H> = <<H as Host>::Protocol as Protocol>::Event;

/// The result of starting a node.
pub enum StartResult<P> {
    /// The node runs.
    Up(P),
    /// The start is tried again after this time.
    Later(Duration),
    /// The node stays down for good: it was refused, or its data cannot be trusted.
    Never,
}

/// See the module's documentation. The fields of `self` survive a crash, except for what [`Host::crashed`] discards.
#[allow(deprecated)]
pub trait Host: Sized {
    /// The protocol that runs on the node.
    type Protocol: Protocol;
    /// A job that the host schedules for itself. Jobs of an earlier run of the process are dropped.
    type Job;
    /// The clients, and what is known about their operations.
    type Load;
    /// The checks over the whole cluster.
    type Oracles: Default;

    /// Creates the clients of a new world.
    fn load(plan: &Plan, dice: &mut Dice) -> Self::Load;
    /// Creates a node that was never started.
    fn new(plan: &Plan, load: &Self::Load, dice: &mut Dice) -> Self;
    /// Starts a node.
    fn start(world: &mut World<Self>, node: NodeId) -> StartResult<Self::Protocol> {
        Self::wake(world, node)
    }
    /// A node has started, and its protocol accepts inputs.
    fn started(world: &mut World<Self>, node: NodeId) {
        Self::woken(world, node);
    }
    /// A node crashed: the process alone, or with `power` the machine.
    fn crashed(world: &mut World<Self>, node: NodeId, power: bool) {
        Self::fall(world, node, power);
    }

    /// A turn produced these writes. Called before any message of the turn is sent.
    fn wrote(_world: &mut World<Self>, _node: NodeId, _writes: &[(Ticket, WriteOf<Self>)]) {}
    /// A turn has ended. Called before any message of the turn is sent.
    fn turn_ended(world: &mut World<Self>, node: NodeId) {
        Self::turned(world, node);
    }
    /// A message is about to be sent. False when there is no connection to the receiver.
    fn sending(
        _world: &mut World<Self>,
        _from: NodeId,
        _to: NodeId,
        _message: &MessageOf<Self>,
    ) -> bool {
        true
    }
    /// A message is about to be delivered. False when the receiver refuses the sender.
    fn arriving(_world: &mut World<Self>, _from: NodeId, _to: NodeId) -> bool {
        true
    }
    /// Starts to make writes durable; the host reports later that they are.
    fn persist(world: &mut World<Self>, node: NodeId, writes: Vec<(Ticket, WriteOf<Self>)>);
    /// Handles an event that the protocol gave to its host.
    fn handle_event(world: &mut World<Self>, node: NodeId, event: EventOf<Self>) {
        Self::hear(world, node, event);
    }
    /// Runs a scheduled job.
    fn job(world: &mut World<Self>, node: NodeId, job: Self::Job);

    /// A hash of a message, for the trace.
    fn digest(message: &MessageOf<Self>) -> u64;
    /// A short text for a message.
    fn describe(message: &MessageOf<Self>) -> String;

    /// The node that a fault hits instead of `node`, when `node` is not part of the cluster.
    fn fault_target(world: &World<Self>, node: NodeId) -> NodeId {
        Self::stand_in(world, node)
    }

    /// The current leader, if there is one.
    fn leader(_world: &World<Self>) -> Option<NodeId> {
        None
    }
    /// False for a protocol without leaders: then the recovery phase does not require one.
    fn has_leaders() -> bool {
        true
    }
    /// Asks a leader to transfer its leadership.
    fn transfer(_world: &mut World<Self>, _leader: NodeId, _to: NodeId) {}
    /// The node's disk, if the host has one that can fail.
    fn disk(&self) -> Option<&SimDisk> {
        None
    }
    /// Flips a bit of data at rest. False when the damage would go beyond what a node must be able to detect.
    fn rot(_world: &mut World<Self>, _node: NodeId) -> bool {
        false
    }
    /// Replaces the disk of a node that is down by an empty one.
    fn wipe(_world: &mut World<Self>, _node: NodeId) {}

    /// Runs the next step of a client.
    fn tick(world: &mut World<Self>, client: u64);
    /// True when all clients have finished. Asked in the recovery phase only.
    fn is_finished(world: &World<Self>) -> bool;
    /// True when no node has work left, as far as the protocol ever comes to rest.
    fn is_at_rest(_world: &World<Self>) -> bool {
        true
    }
    /// The final checks, after everything has come to rest.
    fn scan(_world: &mut World<Self>) {}
    /// A measure of the work done: committed entries, or what the protocol counts.
    fn progress(_world: &World<Self>) -> u64 {
        0
    }
    /// The state of all nodes as text, for a report.
    fn report(world: &World<Self>) -> String {
        Self::standing(world)
    }

    /// The earlier name of [`Self::start`]. One of the two must be implemented.
    #[deprecated = "implement `start`"]
    fn wake(_world: &mut World<Self>, _node: NodeId) -> StartResult<Self::Protocol> {
        panic!("{} must implement `start`", std::any::type_name::<Self>())
    }
    /// The earlier name of [`Self::crashed`]. One of the two must be implemented.
    #[deprecated = "implement `crashed`"]
    fn fall(_world: &mut World<Self>, _node: NodeId, _power: bool) {
        panic!("{} must implement `crashed`", std::any::type_name::<Self>())
    }
    /// The earlier name of [`Self::handle_event`]. One of the two must be implemented.
    #[deprecated = "implement `handle_event`"]
    fn hear(_world: &mut World<Self>, _node: NodeId, _event: EventOf<Self>) {
        panic!("{} must implement `handle_event`", std::any::type_name::<Self>())
    }
    /// The earlier name of [`Self::started`].
    #[deprecated = "implement `started`"]
    fn woken(_world: &mut World<Self>, _node: NodeId) {}
    /// The earlier name of [`Self::turn_ended`].
    #[deprecated = "implement `turn_ended`"]
    fn turned(_world: &mut World<Self>, _node: NodeId) {}
    /// The earlier name of [`Self::fault_target`].
    #[deprecated = "implement `fault_target`"]
    fn stand_in(_world: &World<Self>, node: NodeId) -> NodeId {
        node
    }
    /// The earlier name of [`Self::report`].
    #[deprecated = "implement `report`"]
    fn standing(_world: &World<Self>) -> String {
        String::new()
    }
}

// The names of the first release, for programs that use them.
#[doc(hidden)]
pub use StartResult as Wake;
