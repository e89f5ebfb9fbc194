//! Byzantine nodes: a wrapper around a protocol that drops, alters or equivocates its messages.
//!
//! A [`ByzantineNode`] runs an honest instance and changes the messages that it sends. It can withhold messages, alter them, or
//! send different ones to different peers. It cannot forge the sender, as with authenticated channels. The alterations
//! are bounded and syntactic, like those that found bugs in shipped PBFT code (ByzzFuzz, OOPSLA 2023). Equivocation
//! corresponds to the duplicated instance of Twins (Bano et al., OPODIS 2021).

use crate::oracles::Violation;
use crate::plain::{PlainWorld, StartContext, Subject};
use crate::swarm::Plan;
use quorate_base::{Dice, Input, Instant, NodeId, Out, Output, Protocol};

/// How a node misbehaves. The numbers are chances in a million.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Lie {
    /// It is honest.
    Honest,
    /// It drops messages.
    Withhold(u32),
    /// It alters messages, each one on its own, so that peers may receive different versions.
    Mutate(u32),
    /// It alters messages to peers with an even number and sends the original to the others.
    Equivocate(u32),
}

/// A protocol whose messages can be altered into other valid messages.
pub trait Mutable: Protocol {
    /// A different message that resembles this one.
    fn mutate(message: &Self::Message, dice: &mut Dice) -> Self::Message;
}

/// See the module's documentation.
#[derive(Clone, Debug)]
pub struct ByzantineNode<P: Mutable> {
    inner: P,
    lie: Lie,
    dice: Dice,
}

impl<P: Mutable> ByzantineNode<P> {
    /// Wraps a protocol.
    pub fn new(inner: P, lie: Lie, dice: Dice) -> ByzantineNode<P> {
        ByzantineNode { inner, lie, dice }
    }

    /// The honest instance.
    pub fn inner(&self) -> &P {
        &self.inner
    }

    /// True for a node that does not misbehave.
    pub fn is_honest(&self) -> bool {
        self.lie == Lie::Honest
    }

    fn falsify(&mut self, to: NodeId, message: P::Message) -> Option<P::Message> {
        match self.lie {
            Lie::Honest => Some(message),
            Lie::Withhold(chance) => (!self.dice.chance(chance)).then_some(message),
            Lie::Mutate(chance) if self.dice.chance(chance) => {
                Some(P::mutate(&message, &mut self.dice))
            }
            Lie::Equivocate(chance) if to.0.is_multiple_of(2) && self.dice.chance(chance) => {
                Some(P::mutate(&message, &mut self.dice))
            }
            Lie::Mutate(_) | Lie::Equivocate(_) => Some(message),
        }
    }

    fn pass_on(&mut self, mut inner: Out<P>, out: &mut Out<ByzantineNode<P>>) {
        for output in inner.take() {
            match output {
                Output::Write(ticket, write) => {
                    let mine = out.write(write);
                    assert_eq!(mine, ticket, "the inner protocol continues the tickets");
                }
                Output::Send(ticket, to, message) => {
                    if let Some(message) = self.falsify(to, message) {
                        out.send_after(ticket, to, message);
                    }
                }
                Output::Event(event) => out.event(event),
            }
        }
    }
}

impl<P: Mutable> Protocol for ByzantineNode<P> {
    type Message = P::Message;
    type Request = P::Request;
    type Write = P::Write;
    type Event = P::Event;

    fn step(&mut self, now: Instant, input: Input<Self>, out: &mut Out<Self>) {
        let input = match input {
            Input::Received { from, message } => Input::Received { from, message },
            Input::Request(request) => Input::Request(request),
            Input::Durable(ticket) => Input::Durable(ticket),
            Input::Timeout => Input::Timeout,
        };
        let mut inner = Out::after(out.last_ticket());
        self.inner.step(now, input, &mut inner);
        self.pass_on(inner, out);
    }

    fn settle(&mut self, now: Instant, out: &mut Out<Self>) {
        let mut inner = Out::after(out.last_ticket());
        self.inner.settle(now, &mut inner);
        self.pass_on(inner, out);
    }

    fn next_timeout(&self) -> Option<Instant> {
        self.inner.next_timeout()
    }
}

/// What [`Subject`] requires, for a protocol that runs wrapped in [`ByzantineNode`]. It is a trait of its own because the orphan
/// rule forbids other crates to implement [`Subject`] for [`ByzantineNode`].
#[allow(deprecated)]
pub trait ByzantineSubject: Mutable + Sized {
    /// The clients, and what the checks need.
    type Load;

    /// Creates the clients of a new world.
    fn load(plan: &Plan, dice: &mut Dice) -> Self::Load;
    /// How this node misbehaves.
    fn lie(plan: &Plan, node: NodeId) -> Lie;
    /// Creates the honest instance of a node that starts.
    fn start(plan: &Plan, context: StartContext<'_, ByzantineNode<Self>>) -> Self {
        Self::wake(plan, context)
    }
    /// Handles an event that the protocol gave to its host.
    fn handle_event(world: &mut PlainWorld<ByzantineNode<Self>>, node: NodeId, event: Self::Event) {
        Self::heard(world, node, event);
    }
    /// Runs the next step of a client.
    fn tick(world: &mut PlainWorld<ByzantineNode<Self>>, client: u64);
    /// Checks what must hold after each turn of a node.
    fn check(world: &PlainWorld<ByzantineNode<Self>>, node: NodeId) -> Result<(), Violation> {
        Self::judge(world, node)
    }
    /// True when the final state is reached. Asked in the recovery phase only.
    fn is_finished(world: &PlainWorld<ByzantineNode<Self>>) -> bool;

    /// The earlier name of [`Self::start`]. One of the two must be implemented.
    #[deprecated = "implement `start`"]
    fn wake(_plan: &Plan, _context: StartContext<'_, ByzantineNode<Self>>) -> Self {
        panic!("{} must implement `start`", std::any::type_name::<Self>())
    }
    /// The earlier name of [`Self::handle_event`]. One of the two must be implemented.
    #[deprecated = "implement `handle_event`"]
    fn heard(_world: &mut PlainWorld<ByzantineNode<Self>>, _node: NodeId, _event: Self::Event) {
        panic!("{} must implement `handle_event`", std::any::type_name::<Self>())
    }
    /// The earlier name of [`Self::check`]. One of the two must be implemented.
    #[deprecated = "implement `check`"]
    fn judge(_world: &PlainWorld<ByzantineNode<Self>>, _node: NodeId) -> Result<(), Violation> {
        panic!("{} must implement `check`", std::any::type_name::<Self>())
    }
}

impl<P: ByzantineSubject> Subject for ByzantineNode<P> {
    type Load = P::Load;

    fn load(plan: &Plan, dice: &mut Dice) -> P::Load {
        P::load(plan, dice)
    }

    fn start(plan: &Plan, mut context: StartContext<'_, Self>) -> Self {
        let (lie, dice) = (P::lie(plan, context.node), context.dice.fork(1));
        ByzantineNode::new(P::start(plan, context), lie, dice)
    }

    fn handle_event(world: &mut PlainWorld<Self>, node: NodeId, event: P::Event) {
        P::handle_event(world, node, event);
    }

    fn tick(world: &mut PlainWorld<Self>, client: u64) {
        P::tick(world, client);
    }

    fn check(world: &PlainWorld<Self>, node: NodeId) -> Result<(), Violation> {
        P::check(world, node)
    }

    fn is_finished(world: &PlainWorld<Self>) -> bool {
        P::is_finished(world)
    }

    fn wake(plan: &Plan, context: StartContext<'_, Self>) -> Self {
        <Self as Subject>::start(plan, context)
    }

    fn heard(world: &mut PlainWorld<Self>, node: NodeId, event: P::Event) {
        P::handle_event(world, node, event);
    }

    fn judge(world: &PlainWorld<Self>, node: NodeId) -> Result<(), Violation> {
        P::check(world, node)
    }
}

// The names of the first release, for programs that use them.
#[doc(hidden)]
pub use {ByzantineNode as Liar, ByzantineSubject as AmongLiars};
