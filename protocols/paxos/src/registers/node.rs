//! A node with registers: the proposers and acceptors of all of them.

use super::acceptors::Acceptors;
use super::{
    Change, Event, Memory, Message, NotErased, OperationId, Outcome, Register, Request, Storage,
    Write,
};
use crate::loopback::Loopback;
use crate::{Acceptor, Ballot, Config, Proposer};
use bytes::Bytes;
use quorate_base::{Dice, Input, Instant, NodeId, Out, Protocol, Ticket, mutant};
use quorate_ring::Layout;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound::{Excluded, Unbounded};
use std::time::Duration;

/// The most registers for which a node remembers that its promises hold.
const HELD: usize = 1 << 16;

/// A node of CASPaxos.
///
/// ```
/// use quorate_base::{Dice, Input, Instant, NodeId, Ticket, Turn};
/// use quorate_paxos::Config;
/// use quorate_paxos::registers::{Edit, Event, OperationId, Outcome, Registers, Request};
/// use std::time::Duration;
///
/// let config = Config::new(NodeId(1), [NodeId(1)], Duration::from_millis(100)).unwrap();
/// let mut node = Turn::new(Registers::restore(config, &[], Dice::new(1)));
/// let id = OperationId { client: 7, sequence: 1 };
/// let write = Request::Change { key: "colour".into(), id, change: Edit::Write("blue") };
/// node.absorb(Instant(0), [Input::Request(write)]);
/// node.absorb(Instant(0), [Input::Durable(Ticket(1))]); // the promise
/// let batch = node.absorb(Instant(0), [Input::Durable(Ticket(2))]); // the acceptance
/// assert_eq!(batch.events, [Event::Finished(id, Outcome::Done(None))]);
///
/// // The promise still holds, so the next change takes one write instead of two.
/// let id = OperationId { client: 7, sequence: 2 };
/// let read = Request::Change { key: "colour".into(), id, change: Edit::Read };
/// node.absorb(Instant(0), [Input::Request(read)]);
/// let batch = node.absorb(Instant(0), [Input::Durable(Ticket(3))]);
/// assert_eq!(batch.events, [Event::Finished(id, Outcome::Done(Some("blue")))]);
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Registers<C: Change, S = Memory<C>> {
    pub(super) config: Config,
    pub(super) acceptors: Acceptors<C, S>,
    /// The registers on which this node works as a proposer.
    pub(super) active: BTreeMap<Bytes, Work<C>>,
    /// The ballots of finished attempts whose promises still hold, as far as this node knows. Its acceptors have their results.
    pub(super) held: BTreeMap<Bytes, Ballot>,
    /// The greatest ballot that this node knows.
    pub(super) seen: Ballot,
    loopback: Loopback<Message<C>>,
    dice: Dice,
    /// How long the node tries to carry out an operation.
    patience: Duration,
    /// The acceptors of each register, if they are not the members of the configuration.
    pub(super) layout: Option<Layout>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Operation<C> {
    id: OperationId,
    change: C,
    /// When the node gives up.
    ends: Instant,
}

/// What this node does as the proposer of one register.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Work<C: Change> {
    /// All operations that wait or run, oldest first.
    operations: VecDeque<Operation<C>>,
    /// The answers to the first of them, if the running attempt succeeds.
    answers: Vec<Outcome<C::Answer>>,
    /// The attempt only wants to erase the register.
    erases: bool,
    pub(super) proposer: Option<Proposer<Register<C>>>,
    failures: u32,
    /// When the next attempt begins, if this one has not succeeded.
    deadline: Instant,
}

impl<C: Change> Registers<C> {
    /// Starts a node from the writes of its earlier runs, oldest first; a new node has none.
    pub fn restore(config: Config, journal: &[Write<C>], dice: Dice) -> Registers<C> {
        let mut node = Registers::resume(config, Memory::default(), Ballot::ZERO, dice);
        journal.iter().for_each(|write| node.acceptors.restore(write));
        node
    }

    /// The shortest journal that restores this node. A host replaces its journal with it from time to time.
    pub fn journal(&self) -> Vec<Write<C>> {
        self.acceptors.journal()
    }
}

impl<C: Change, S: Storage<C>> Registers<C, S> {
    /// Starts a node whose storage has all writes of its earlier runs. `floor` is the ballot of the last [`Write::Floor`].
    pub fn resume(config: Config, storage: S, floor: Ballot, dice: Dice) -> Registers<C, S> {
        Registers {
            config,
            seen: Ballot::ZERO,
            acceptors: Acceptors::new(storage, floor),
            active: BTreeMap::new(),
            held: BTreeMap::new(),
            loopback: Loopback::default(),
            dice,
            patience: Duration::MAX,
            layout: None,
        }
    }

    /// The same node, which gives up an operation after this time. Its outcome is then unknown. Without a limit, it goes on until a quorum answers.
    pub fn ending_after(self, patience: Duration) -> Registers<C, S> {
        Registers { patience, ..self }
    }

    /// What this node has promised and accepted for a register.
    pub fn acceptor(&self, key: &[u8]) -> Option<Acceptor<Register<C>>> {
        self.acceptors.get(key)
    }

    /// The number of operations that have not ended.
    pub fn unfinished(&self) -> usize {
        self.active.values().map(|work| work.operations.len()).sum()
    }

    fn request(&mut self, now: Instant, request: Request<C>, out: &mut Out<Self>) {
        let erases = matches!(request, Request::Erase { .. });
        let (key, operation) = match request {
            Request::Change { key, id, change } => {
                (key, Some(Operation { id, change, ends: now + self.patience }))
            }
            Request::Erase { key } => (key, None),
        };
        let is_active = self.active.contains_key(&key);
        if erases && is_active {
            return out.event(Event::NotErased(key, NotErased::Busy));
        }
        let work = self.active.entry(key.clone()).or_insert_with(|| Work {
            operations: VecDeque::new(),
            answers: Vec::new(),
            erases,
            proposer: None,
            failures: 0,
            deadline: now,
        });
        work.operations.extend(operation);
        // Operations that come during an attempt share the next one.
        if !is_active {
            self.attempt(now, &key, out);
        }
    }

    /// Begins an attempt: with the second phase if the promises of the last attempt still hold.
    fn attempt(&mut self, now: Instant, key: &Bytes, out: &mut Out<Self>) {
        let work = self.active.get_mut(key).expect("only active registers have attempts");
        while work.operations.front().is_some_and(|first| first.ends <= now) {
            let Some(operation) = work.operations.pop_front() else { break };
            out.event(Event::Finished(operation.id, Outcome::Unknown));
        }
        if work.operations.is_empty() && !work.erases {
            self.active.remove(key);
            return;
        }
        let held = self.held.remove(key).filter(|_| !work.erases);
        let next = |ballot: Ballot| match mutant!(PAXOS_470_BALLOT_WRITES_TWICE) {
            true => Some(ballot),
            false => ballot.next_step(),
        };
        let acceptor = self.acceptors.get(key).unwrap_or_default();
        let result = acceptor.accepted().filter(|_| held == Some(acceptor.promised()));
        let held = result.filter(|(accepted, _)| held == Some(*accepted));
        let held = held.and_then(|(ballot, register)| Some((next(*ballot)?, register.clone())));
        let ballot = held.as_ref().map(|(ballot, _)| *ballot);
        // Above all ballots that this node has ever used for the register.
        let last = self.seen.max(self.acceptors.promised(key));
        let Some(ballot) = ballot.or_else(|| last.next(self.config.id())) else {
            self.abandon(key, out);
            return out.event(Event::BallotsExhausted);
        };
        work.proposer = Some(Proposer::prepare(ballot));
        work.deadline = now + self.config.patience(work.failures, &mut self.dice);
        work.failures = work.failures.saturating_add(1);
        if let Some((_, register)) = held {
            return self.propose(key, register, out);
        }
        // The node promises the ballot to itself first: the write of that promise is what keeps the ballot from being used
        // again after a crash.
        let prepare = Message::Prepare { key: key.clone(), ballot };
        self.receive(now, self.config.id(), prepare.clone(), out);
        self.broadcast(key, out.last_ticket(), &prepare, out);
    }

    fn receive(&mut self, now: Instant, from: NodeId, message: Message<C>, out: &mut Out<Self>) {
        match message {
            Message::Prepare { ballot, .. } | Message::Accept { ballot, .. }
                if ballot.node != from =>
            {
                // A ballot belongs to its proposer alone.
            }
            Message::Prepare { key, ballot } => self.promise(from, key, ballot, out),
            Message::Accept { key, ballot, register, erases } => {
                let accepted = self.accept(from, key.clone(), ballot, register, out);
                let is_own = from == self.config.id();
                // Operations from before the deletion may have been applied. They must not be repeated after the register was
                // erased, when nobody remembers their ids.
                if accepted && erases && !is_own && !mutant!(PAXOS_469_OPERATION_OUTLIVES_ERASURE) {
                    self.abandon(&key, out);
                }
            }
            Message::Promise { key, ballot, accepted } => {
                let proposer = self.active.get_mut(&key).and_then(|work| work.proposer.as_mut());
                let Some(proposer) = proposer else { return };
                if proposer.promise(from, ballot, accepted) > 0 && self.has_quorum(&key, false) {
                    let found = self.active[&key].proposer.as_ref().and_then(Proposer::found);
                    let register = found.cloned().unwrap_or_default();
                    self.propose(&key, register, out);
                }
            }
            Message::Accepted { key, ballot } => self.accepted(now, from, &key, ballot, out),
            Message::Reject { key, ballot, promised } => {
                self.seen = self.seen.max(promised);
                self.rejected(now, &key, ballot, out);
            }
            Message::Erase { key, ballot } => self.erase(&key, ballot, out),
        }
    }

    /// Phase 1b.
    fn promise(&mut self, from: NodeId, key: Bytes, ballot: Ballot, out: &mut Out<Self>) {
        self.seen = self.seen.max(ballot);
        let message = match self.acceptors.prepare(&key, ballot, out) {
            Err(promised) => Message::Reject { key, ballot, promised },
            Ok(acceptor) => {
                Message::Promise { key, ballot, accepted: acceptor.accepted().cloned() }
            }
        };
        // The answer to a repeated message also waits for the write, which may be under way.
        self.reply(out.last_ticket(), from, message, out);
    }

    /// Phase 2a: applies the waiting operations. An operation that changes nothing needs this phase as well: it may have read
    /// a value that only a minority has accepted, and that the next proposer would not find.
    fn propose(&mut self, key: &Bytes, mut register: Register<C>, out: &mut Out<Self>) {
        let work = self.active.get_mut(key).expect("it has an attempt");
        // The host has judged the age of this node's state. A newer state may have ids that clients still repeat.
        let is_newer = || {
            let own = self.acceptors.get(key).and_then(|own| own.accepted().cloned());
            self.layout.is_some() && own.is_none_or(|(_, own)| own != register)
        };
        if work.erases && (register.value().is_some() || is_newer()) {
            self.active.remove(key);
            return out.event(Event::NotErased(key.clone(), NotErased::InUse));
        }
        let before = register.clone();
        if !work.erases {
            let apply = |operation: &Operation<C>| register.apply(operation.id, &operation.change);
            work.answers = work.operations.iter().map(apply).collect();
        }
        let proposer = work.proposer.as_mut().expect("it has an attempt");
        let ballot = proposer.ballot();
        proposer.accept(register.clone());
        if mutant!(PAXOS_465_READ_WITHOUT_ACCEPT) && before.value() == register.value() {
            return self.finish(key, out);
        }
        let accept = Message::Accept { key: key.clone(), ballot, register, erases: work.erases };
        self.broadcast(key, Ticket(0), &accept, out);
        self.loopback.send_after(Ticket(0), accept);
    }

    /// Phase 2b. Returns false if the ballot was refused.
    fn accept(
        &mut self,
        from: NodeId,
        key: Bytes,
        ballot: Ballot,
        register: Register<C>,
        out: &mut Out<Self>,
    ) -> bool {
        self.seen = self.seen.max(ballot);
        let (after, answer) = match self.acceptors.accept(&key, ballot, register, out) {
            Ok(written) => (written, Message::Accepted { key, ballot }),
            Err(promised) => (Ticket(0), Message::Reject { key, ballot, promised }),
        };
        let is_accepted = matches!(answer, Message::Accepted { .. });
        self.reply(after, from, answer, out);
        is_accepted
    }

    fn accepted(
        &mut self,
        now: Instant,
        from: NodeId,
        key: &Bytes,
        ballot: Ballot,
        out: &mut Out<Self>,
    ) {
        let Some(work) = self.active.get_mut(key) else { return };
        let Some(proposer) = &mut work.proposer else { return };
        let count = proposer.accepted(from, ballot);
        let erases = work.erases && !mutant!(PAXOS_468_ERASED_AFTER_A_QUORUM);
        if count == 0 || !self.has_quorum(key, erases) {
            return;
        }
        self.finish(key, out);
        if self.active.contains_key(key) {
            self.attempt(now, key, out);
        }
    }

    /// The attempt has succeeded: its operations end.
    fn finish(&mut self, key: &Bytes, out: &mut Out<Self>) {
        let work = self.active.get_mut(key).expect("it has an attempt");
        let proposer = work.proposer.take().expect("it has an attempt");
        let (ballot, answers) = (proposer.ballot(), std::mem::take(&mut work.answers));
        for (operation, answer) in work.operations.drain(..answers.len()).zip(answers) {
            out.event(Event::Finished(operation.id, answer));
        }
        work.failures = 0;
        if std::mem::take(&mut work.erases) {
            self.broadcast(key, Ticket(0), &Message::Erase { key: key.clone(), ballot }, out);
            self.erase(key, ballot, out);
            out.event(Event::Erased(key.clone()));
        } else {
            self.hold(key, ballot);
        }
        if self.active.get(key).is_some_and(|work| work.operations.is_empty()) {
            self.active.remove(key);
        }
    }

    /// An acceptor refused a ballot of this node.
    fn rejected(&mut self, now: Instant, key: &Bytes, ballot: Ballot, out: &mut Out<Self>) {
        let Some(work) = self.active.get_mut(key) else { return };
        if work.proposer.as_ref().map(Proposer::ballot) != Some(ballot) {
            return;
        }
        work.proposer = None;
        if work.erases {
            self.give_up_erasing(now, key, out);
        } else if work.failures == 1 {
            // The first refusal may only mean that the promises of the last attempt do not hold any more, or that this node did not
            // know the newest ballot.
            self.attempt(now, key, out);
        } else {
            // The proposer of the greater ballot gets the time to finish.
            work.deadline = now + self.config.patience(work.failures, &mut self.dice);
        }
    }

    fn give_up_erasing(&mut self, now: Instant, key: &Bytes, out: &mut Out<Self>) {
        let work = self.active.get_mut(key).expect("it was to be erased");
        (work.erases, work.proposer) = (false, None);
        out.event(Event::NotErased(key.clone(), NotErased::Interrupted));
        if work.operations.is_empty() {
            self.active.remove(key);
        } else {
            self.attempt(now, key, out);
        }
    }

    /// Ends all work on a register. Nobody can tell which of its operations were applied.
    fn abandon(&mut self, key: &Bytes, out: &mut Out<Self>) {
        let Some(work) = self.active.remove(key) else { return };
        let unknown =
            |operation: Operation<C>| out.event(Event::Finished(operation.id, Outcome::Unknown));
        work.operations.into_iter().for_each(unknown);
        if work.erases {
            out.event(Event::NotErased(key.clone(), NotErased::Interrupted));
        }
    }

    fn erase(&mut self, key: &Bytes, ballot: Ballot, out: &mut Out<Self>) {
        if self.acceptors.erase(key, ballot, out) {
            self.held.remove(key);
        }
    }

    /// Remembers that promises still hold. Without that, the next operation only takes longer.
    fn hold(&mut self, key: &Bytes, ballot: Ballot) {
        self.held.insert(key.clone(), ballot);
        if self.held.len() > HELD {
            let (after, first) = (
                self.held.range::<Bytes, _>((Excluded(key), Unbounded)).next(),
                self.held.iter().next(),
            );
            let other = after.or(first).map(|(other, _)| other.clone()).expect("there are several");
            self.held.remove(&other);
        }
    }

    fn reply(&mut self, ticket: Ticket, to: NodeId, message: Message<C>, out: &mut Out<Self>) {
        if to == self.config.id() {
            self.loopback.send_after(ticket, message);
        } else {
            out.send_after(ticket, to, message);
        }
    }
}

impl<C: Change, S: Storage<C>> Protocol for Registers<C, S> {
    type Message = Message<C>;
    type Request = Request<C>;
    type Write = Write<C>;
    type Event = Event<C>;

    fn step(&mut self, now: Instant, input: Input<Self>, out: &mut Out<Self>) {
        match input {
            Input::Received { from, message }
                if self.layout.is_some() || self.config.is_peer(from) =>
            {
                self.receive(now, from, message, out);
            }
            Input::Received { .. } => {}
            Input::Request(request) => self.request(now, request, out),
            Input::Durable(ticket) => {
                self.acceptors.durable(ticket);
                self.loopback.durable(ticket);
            }
            Input::Timeout => {
                let due = self.active.iter().filter(|(_, work)| work.deadline <= now);
                for key in due.map(|(key, _)| key.clone()).collect::<Vec<_>>() {
                    match self.active[&key].erases {
                        true => self.give_up_erasing(now, &key, out),
                        false => self.attempt(now, &key, out),
                    }
                }
            }
        }
        while let Some(message) = self.loopback.receive() {
            self.receive(now, self.config.id(), message, out);
        }
    }

    fn next_timeout(&self) -> Option<Instant> {
        self.active.values().map(|work| work.deadline).min()
    }
}
