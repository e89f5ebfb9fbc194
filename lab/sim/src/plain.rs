//! Runs any protocol in the simulation, with a journal of its writes as the only storage.
//!
//! Examples are gossip, mergeable counters, broadcasts and Byzantine agreement. A [`Workload`] defines how a node starts
//! from its journal, what the clients request and what must hold. The simulation does the rest: any
//! [topology](crate::topology), latencies, a [timing model](crate::network::System), crashes with and without power
//! failure, pauses and clock faults. [`ByzantineNode`](crate::byzantine::ByzantineNode) makes a node Byzantine.
//!
//! A sync of the journal takes a while, and a power failure keeps everything that was synced and any prefix of the rest. In runs with an odd seed,
//! the shipped log on a simulated disk decides which prefix that is (`plain/log_journal.rs`).

mod log_journal;

use crate::host::{EventOf, Host, MessageOf, StartResult, WriteOf};
use crate::oracles::Violation;
use crate::swarm::Plan;
use crate::trace::{Mixer, What};
use crate::world::World;
use log_journal::LogJournal;
use quorate_base::{Dice, Input, Instant, NodeId, Protocol, Ticket};
use std::hash::Hasher;
use std::time::Duration;

/// A simulated cluster of one protocol.
pub type PlainWorld<W> = World<Plain<W>>;

/// What a node gets when it starts.
pub struct StartContext<'a, P: Protocol> {
    /// The node's id.
    pub node: NodeId,
    /// The number of nodes.
    pub nodes: u64,
    /// The recovered writes, oldest first.
    pub journal: &'a [P::Write],
    /// Random numbers of the node.
    pub dice: Dice,
    /// The time that the node's clock shows.
    pub now: Instant,
}

/// How the simulation runs a protocol: how a node starts, what its clients do, and what must hold. Implement it for an empty
/// type of your own, or [`Subject`] for a protocol of your own.
pub trait Workload: Sized {
    /// The protocol.
    type Protocol: Protocol;
    /// The clients and what they know, and whatever the checks need.
    type Load;

    /// Creates the clients of a new world.
    fn load(plan: &Plan, dice: &mut Dice) -> Self::Load;
    /// Creates a node that starts.
    fn start(plan: &Plan, context: StartContext<'_, Self::Protocol>) -> Self::Protocol;
    /// Handles an event that the protocol gave to its host.
    fn handle_event(
        world: &mut PlainWorld<Self>,
        node: NodeId,
        event: <Self::Protocol as Protocol>::Event,
    );
    /// Runs the next step of a client, which schedules its following one.
    fn tick(world: &mut PlainWorld<Self>, client: u64);
    /// Checks what must hold after each turn of a node.
    fn check(world: &PlainWorld<Self>, node: NodeId) -> Result<(), Violation>;
    /// True when the final state is reached. Asked in the recovery phase only.
    fn is_finished(world: &PlainWorld<Self>) -> bool;
    /// True for a protocol that goes on when a node starts again with an empty journal. Otherwise no disk is lost.
    fn survives_lost_disk() -> bool {
        false
    }
    /// Checks what can only be checked at the end, or would take too long after each turn.
    ///
    /// # Errors
    /// The violated property.
    fn judge(_world: &PlainWorld<Self>) -> Result<(), Violation> {
        Ok(())
    }
}

/// A protocol with its own [`Workload`].
#[allow(deprecated)]
pub trait Subject: Protocol + Sized {
    /// The clients and what they know, and whatever the checks need.
    type Load;

    /// Creates the clients of a new world.
    fn load(plan: &Plan, dice: &mut Dice) -> Self::Load;
    /// Creates a node that starts.
    fn start(plan: &Plan, context: StartContext<'_, Self>) -> Self {
        Self::wake(plan, context)
    }
    /// Handles an event that the protocol gave to its host.
    fn handle_event(world: &mut PlainWorld<Self>, node: NodeId, event: Self::Event) {
        Self::heard(world, node, event);
    }
    /// Runs the next step of a client, which schedules its following one.
    fn tick(world: &mut PlainWorld<Self>, client: u64);
    /// Checks what must hold after each turn of a node.
    fn check(world: &PlainWorld<Self>, node: NodeId) -> Result<(), Violation> {
        Self::judge(world, node)
    }
    /// True when the final state is reached. Asked in the recovery phase only.
    fn is_finished(world: &PlainWorld<Self>) -> bool;

    /// The earlier name of [`Self::start`]. One of the two must be implemented.
    #[deprecated = "implement `start`"]
    fn wake(_plan: &Plan, _context: StartContext<'_, Self>) -> Self {
        panic!("{} must implement `start`", std::any::type_name::<Self>())
    }
    /// The earlier name of [`Self::handle_event`]. One of the two must be implemented.
    #[deprecated = "implement `handle_event`"]
    fn heard(_world: &mut PlainWorld<Self>, _node: NodeId, _event: Self::Event) {
        panic!("{} must implement `handle_event`", std::any::type_name::<Self>())
    }
    /// The earlier name of [`Self::check`]. One of the two must be implemented.
    #[deprecated = "implement `check`"]
    fn judge(_world: &PlainWorld<Self>, _node: NodeId) -> Result<(), Violation> {
        panic!("{} must implement `check`", std::any::type_name::<Self>())
    }
}

impl<P: Subject> Workload for P {
    type Protocol = P;
    type Load = P::Load;

    fn load(plan: &Plan, dice: &mut Dice) -> P::Load {
        <P as Subject>::load(plan, dice)
    }

    fn start(plan: &Plan, context: StartContext<'_, P>) -> P {
        <P as Subject>::start(plan, context)
    }

    fn handle_event(world: &mut PlainWorld<P>, node: NodeId, event: P::Event) {
        <P as Subject>::handle_event(world, node, event);
    }

    fn tick(world: &mut PlainWorld<P>, client: u64) {
        <P as Subject>::tick(world, client);
    }

    fn check(world: &PlainWorld<P>, node: NodeId) -> Result<(), Violation> {
        <P as Subject>::check(world, node)
    }

    fn is_finished(world: &PlainWorld<P>) -> bool {
        <P as Subject>::is_finished(world)
    }
}

/// The condition of a node at the moment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NodeStatus {
    /// It takes part.
    Active,
    /// It is down or paused.
    Faulty,
    /// It started less than a second ago.
    Recovering,
}

/// The host of a protocol: its journal.
pub struct Plain<W: Workload> {
    journal: Vec<<W::Protocol as Protocol>::Write>,
    /// How many writes survive a power failure.
    durable: usize,
    /// The newest ticket in the journal.
    written: Ticket,
    syncing: Option<(Ticket, usize)>,
    woke: Instant,
    log: Option<LogJournal>,
}

/// The job that ends a sync of the journal.
pub struct Synced;

/// The longest time that a sync takes.
const SYNC_US: u64 = 2_000;
/// How long a node counts as recovering after its start.
const RECOVERS_WITHIN: Duration = Duration::from_secs(1);

impl<W: Workload> Plain<W> {
    /// The writes that would survive a power failure now.
    pub fn durable(&self) -> &[<W::Protocol as Protocol>::Write] {
        &self.journal[..self.durable]
    }

    /// Asks the log, if there is one, how many writes are left.
    fn recover(&mut self) -> Result<(), Violation> {
        if let Some(log) = &mut self.log {
            let kept = log.recover(&self.journal, self.durable)?;
            self.journal.truncate(kept);
            self.durable = kept;
        }
        Ok(())
    }
}

impl<W: Workload> World<Plain<W>> {
    /// The condition of a node at the moment.
    pub fn node_status(&self, node: NodeId) -> NodeStatus {
        if !self.is_up(node) || self.is_paused(node) {
            NodeStatus::Faulty
        } else if self.now.since(self.host(node).woke) < RECOVERS_WITHIN {
            NodeStatus::Recovering
        } else {
            NodeStatus::Active
        }
    }
}

fn sync<W: Workload>(world: &mut PlainWorld<W>, node: NodeId) {
    let took = Duration::from_micros(1 + world.dice.below(SYNC_US));
    let host = world.host_mut(node);
    if host.syncing.is_none() && host.durable < host.journal.len() {
        host.syncing = Some((host.written, host.journal.len()));
        world.plan_job(node, took, Synced);
    }
}

impl<W: Workload> Host for Plain<W> {
    crate::deprecated::methods_of_host!();

    type Protocol = W::Protocol;
    type Job = Synced;
    type Load = W::Load;
    type Oracles = ();

    fn load(plan: &Plan, dice: &mut Dice) -> W::Load {
        W::load(plan, dice)
    }

    fn new(plan: &Plan, _load: &W::Load, dice: &mut Dice) -> Plain<W> {
        Plain {
            log: (plan.seed % 2 == 1).then(|| LogJournal::new(dice.next_u64())),
            journal: Vec::new(),
            durable: 0,
            written: Ticket(0),
            syncing: None,
            woke: Instant(0),
        }
    }

    fn start(world: &mut World<Self>, node: NodeId) -> StartResult<W::Protocol> {
        let dice = world.dice.fork(node.0);
        let now = world.member(node).clock.show(world.now);
        world.host_mut(node).woke = world.now;
        let recovered = world.host_mut(node).recover();
        world.check(recovered);
        let journal = &world.host(node).journal;
        let context = StartContext { node, nodes: world.plan.nodes, journal, dice, now };
        StartResult::Up(W::start(&world.plan, context))
    }

    fn crashed(world: &mut World<Self>, node: NodeId, power: bool) {
        let unsynced = world.host(node).journal.len() - world.host(node).durable;
        let kept = if power { world.dice.below(unsynced as u64 + 1) as usize } else { unsynced };
        let host = world.host_mut(node);
        (host.written, host.syncing) = (Ticket(0), None);
        if let Some(log) = &mut host.log {
            log.crash(power);
            return;
        }
        host.journal.truncate(host.durable + kept);
        // The started node uses everything that it read, so recovery syncs it.
        host.durable = host.journal.len();
    }

    fn wipe(world: &mut World<Self>, node: NodeId) {
        if !W::survives_lost_disk() {
            return;
        }
        let seed = world.dice.next_u64();
        let host = world.host_mut(node);
        (host.journal, host.durable) = (Vec::new(), 0);
        host.log = host.log.is_some().then(|| LogJournal::new(seed));
    }

    fn turn_ended(world: &mut World<Self>, node: NodeId) {
        let verdict = W::check(world, node);
        world.check(verdict);
    }

    fn persist(world: &mut World<Self>, node: NodeId, writes: Vec<(Ticket, WriteOf<Self>)>) {
        for (Ticket(number), write) in &writes {
            let label = || format!("writes {write:?}");
            world.trace.add(world.now, Some(node), What::Note, *number, label);
        }
        let host = world.host_mut(node);
        let before = host.journal.len();
        for (ticket, write) in writes {
            host.written = ticket;
            host.journal.push(write);
        }
        if let Some(log) = host.log.as_mut().filter(|_| host.journal.len() > before) {
            let appended = log.append(before, &host.journal[before..]);
            world.check(appended);
        }
        sync(world, node);
    }

    fn handle_event(world: &mut World<Self>, node: NodeId, event: EventOf<Self>) {
        world.trace.add(world.now, Some(node), What::Note, 0, || format!("{event:?}"));
        W::handle_event(world, node, event);
    }

    fn job(world: &mut World<Self>, node: NodeId, Synced: Synced) {
        let host = world.host_mut(node);
        let (ticket, length) = host.syncing.take().expect("a sync is under way");
        let synced = host.log.as_mut().map_or(Ok(()), LogJournal::sync);
        host.durable = length;
        world.check(synced);
        world.feed(node, Input::Durable(ticket));
        sync(world, node);
    }

    fn digest(message: &MessageOf<Self>) -> u64 {
        let mut mixer = Mixer::default();
        mixer.write(format!("{message:?}").as_bytes());
        mixer.finish()
    }

    fn describe(message: &MessageOf<Self>) -> String {
        format!("{message:?}")
    }

    fn has_leaders() -> bool {
        false
    }

    fn scan(world: &mut World<Self>) {
        let verdict = W::judge(world);
        world.check(verdict);
    }

    fn tick(world: &mut World<Self>, client: u64) {
        W::tick(world, client);
    }

    fn is_finished(world: &World<Self>) -> bool {
        W::is_finished(world)
    }
}

// The names of the first release, for programs that use them.
#[doc(hidden)]
pub use {NodeStatus as Standing, StartContext as Waking};
