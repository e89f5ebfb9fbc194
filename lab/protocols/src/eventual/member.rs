//! A simulated member: the node of one keyspace, and the follower of the catalogue that opens and removes its replica.

use super::{ORIGIN, replica};
use bytes::Bytes;
use quorate_base::{Dice, Input, Instant, NodeId, Out, Protocol, Ticket};
use quorate_eventual::{Body, Event, Message, Node, Request};
use quorate_node::GroupId;
use quorate_node::catalogue::{Follower, RunningGroup, Step};
use quorate_store::{KeyspaceChange, Keyspaces, Layout, MemEngine};
use std::sync::Arc;
use std::time::Duration;

/// The group of the keyspace.
pub const GROUP: GroupId = GroupId(1);

/// The least limit of the log in the first causal keyspace, where a short absence needs a copy. That of the second one is 64 times as large.
const LOG_BYTES: u64 = 1 << 10;

/// What the simulation gives to a member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MemberRequest {
    Node(Request),
    /// The catalogue, as far as this member has it on disk.
    Catalogue(Arc<Keyspaces>),
    /// A question that has arrived for the first time.
    Deliver(NodeId, Message),
    /// The time of day steps: this is its new value at `Instant(0)`.
    Origin(Duration),
    /// The member starts again, with this journal instead of its own.
    OlderCopy(Vec<Bytes>),
}

/// What a member gives to the simulation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MemberEvent {
    Node(Event),
    Propose(KeyspaceChange),
    /// An update has arrived. The simulation drops its duplicates, as TCP does.
    Arrived(NodeId, u64, Message),
}

/// See the module's documentation. An empty entry of the journal removes all entries before it.
pub struct Member {
    id: NodeId,
    /// See [`Member::start`].
    first: (Layout, Option<u64>),
    pub node: Node<MemEngine>,
    follower: Follower,
    is_closing: bool,
    /// The write that removes the journal.
    removal: Option<Ticket>,
    dice: Dice,
    /// The time of day at `Instant(0)`.
    origin: Duration,
}

impl Member {
    /// Starts a member that knows only the first layout, besides what its journal has. The keyspace is causal if it has an id for tokens.
    pub fn start(
        id: NodeId,
        keyspace: (Layout, Option<u64>),
        journal: &[Bytes],
        dice: Dice,
        now: Instant,
    ) -> Member {
        Member::start_at(ORIGIN, id, keyspace, journal, dice, now)
    }

    /// The same with this time of day at `Instant(0)`.
    pub fn start_at(
        origin: Duration,
        id: NodeId,
        (first, causal): (Layout, Option<u64>),
        journal: &[Bytes],
        mut dice: Dice,
        now: Instant,
    ) -> Member {
        let node = Node::new(id, NodeId(dice.next_u64()), origin, first.clone());
        let node = match causal {
            Some(keyspace) => node
                .of_causal_keyspace(keyspace)
                .with_least_log_limit(LOG_BYTES << (6 * (keyspace - 1))),
            None => node,
        };
        let (follower, first) = (Follower::new(id), (first, causal));
        let mut member =
            Member { id, first, node, follower, is_closing: false, removal: None, dice, origin };
        if let Some(kept) = journal.rsplit(Bytes::is_empty).next().filter(|kept| !kept.is_empty()) {
            member.open(kept, now);
        }
        member
    }

    fn open(&mut self, journal: &[Bytes], now: Instant) {
        let mut start = replica(self.id, journal, Dice::new(self.dice.next_u64()));
        start.config.origin = self.origin;
        self.node = self.node.with_replica(start, now).expect("a readable journal");
    }

    fn step_node(&mut self, now: Instant, input: Input<Node<MemEngine>>, out: &mut Out<Self>) {
        let mut inner = Out::after(out.last_ticket());
        self.node.set_origin(self.origin, self.origin);
        self.node.step(now, input, &mut inner);
        out.absorb(
            &mut inner,
            |it| it,
            |it| it,
            |event, events| events.push(MemberEvent::Node(event)),
        );
    }

    fn follow(&mut self, catalogue: &Arc<Keyspaces>, now: Instant, out: &mut Out<Self>) {
        let layout = catalogue.get(GROUP.0).expect("the keyspace is never deleted").layout();
        self.step_node(now, Input::Request(Request::Layout(layout)), out);
        let running = self.node.store().map(|_| {
            let (is_leaderless, finished) = (true, self.node.finished());
            (GROUP, RunningGroup { is_leaderless, finished, ..RunningGroup::default() })
        });
        for step in self.follower.steps(catalogue, (0, 0), &running.into_iter().collect()) {
            match step {
                Step::OpenReplica { .. } => self.open(&[], now),
                Step::CloseReplica { .. } => self.is_closing = true,
                Step::Remove { .. } => self.removal = Some(out.write(Bytes::new())),
                Step::Propose { change, .. } => out.event(MemberEvent::Propose(change)),
                Step::Open { .. } | Step::Request { .. } | Step::Sync => {
                    panic!("{step:?} for an eventual keyspace in a durable catalogue")
                }
            }
        }
        if self.is_closing && self.node.store().is_some() && self.node.is_idle() {
            (self.node, self.is_closing) = (self.node.without_replica(), false);
            self.follower.closed(GROUP, 0);
        }
    }
}

impl Protocol for Member {
    type Message = Message;
    type Request = MemberRequest;
    type Write = Bytes;
    type Event = MemberEvent;

    fn step(&mut self, now: Instant, input: Input<Self>, out: &mut Out<Self>) {
        let input = match input {
            Input::Request(MemberRequest::Catalogue(catalogue)) => {
                return self.follow(&catalogue, now, out);
            }
            Input::Request(MemberRequest::Origin(origin)) => {
                self.origin = origin;
                return;
            }
            Input::Request(MemberRequest::OlderCopy(journal)) => {
                let dice = Dice::new(self.dice.next_u64());
                *self =
                    Member::start_at(self.origin, self.id, self.first.clone(), &journal, dice, now);
                for entry in [Bytes::new()].into_iter().chain(journal) {
                    out.write(entry);
                }
                return;
            }
            Input::Request(MemberRequest::Node(request)) => Input::Request(request),
            Input::Request(MemberRequest::Deliver(from, message)) => {
                Input::Received { from, message }
            }
            Input::Received { from, message } => match &message.body {
                Body::Ask(question) if !question.ask.is_repeatable() => {
                    return out.event(MemberEvent::Arrived(from, question.id, message));
                }
                _ => Input::Received { from, message },
            },
            Input::Durable(ticket) => {
                if self.removal.take_if(|removal| *removal <= ticket).is_some() {
                    self.follower.removed(GROUP);
                }
                Input::Durable(ticket)
            }
            Input::Timeout => Input::Timeout,
        };
        self.step_node(now, input, out);
    }

    fn next_timeout(&self) -> Option<Instant> {
        self.node.next_timeout()
    }
}
