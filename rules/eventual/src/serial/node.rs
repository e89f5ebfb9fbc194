//! A node with serial keys: passes each operation to the replica that proposes it, and returns the outcome to the client.

use super::{SerialAnswer, SerialChange, SerialOperation};
use bytes::Bytes;
use quorate_base::{Dice, Input, Instant, NodeId, Out, Protocol, mutant};
use quorate_paxos::registers::{
    Event, Memory, Message, OperationId, Outcome, Registers, Request, Storage, Write,
};
use quorate_paxos::{Ballot, Config, ConfigError};
use quorate_ring::Layout;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The settings of a node with serial keys.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SerialConfig {
    /// This node.
    pub id: NodeId,
    /// All nodes that keep the keys, with this one.
    pub replicas: Vec<NodeId>,
    /// Names this run of the node. No other run of any node has the same name.
    pub run: NodeId,
    /// The time of day at `Instant(0)`.
    pub origin: Duration,
    /// How long an attempt of a proposer usually takes: two round trips and two writes to disk.
    pub attempt: Duration,
    /// How long a node waits for another one to carry out an operation, before it asks the next one.
    pub patience: Duration,
    /// How long an operation may take.
    pub timeout: Duration,
}

impl SerialConfig {
    /// Usual settings.
    pub fn new(id: NodeId, replicas: Vec<NodeId>, run: NodeId) -> SerialConfig {
        SerialConfig {
            id,
            replicas,
            run,
            origin: Duration::ZERO,
            attempt: Duration::from_millis(50),
            patience: Duration::from_millis(150),
            timeout: Duration::from_secs(3),
        }
    }
}

/// A request of the host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SerialRequest {
    /// A local client asks.
    Ask {
        /// The host's name for the request, which returns with the outcome.
        id: u64,
        /// The key.
        key: Bytes,
        /// What to do.
        operation: SerialOperation,
    },
    /// Frees the space of a key that was deleted long ago: before the last [`SerialConfig::timeout`] at least.
    Erase {
        /// The key.
        key: Bytes,
    },
}

/// How an operation ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SerialOutcome {
    /// It took effect once.
    Done(SerialAnswer),
    /// Too few replicas answered in time. It may take effect, now or later.
    Unknown,
}

/// The end of an operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SerialEvent {
    /// The host's name for the request.
    pub id: u64,
    /// How it ended.
    pub outcome: SerialOutcome,
}

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SerialMessage {
    /// A message of the registers.
    Register(Message<SerialChange>),
    /// Carry out this operation.
    Propose {
        /// The key.
        key: Bytes,
        /// The operation's id.
        id: OperationId,
        /// The operation.
        change: SerialChange,
    },
    /// The operation has ended.
    Proposed {
        /// The operation's id.
        id: OperationId,
        /// How it ended.
        outcome: SerialOutcome,
    },
}

/// An operation of a local client that has not ended.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Asked {
    /// The host's names for the request and for its repeats.
    ids: Vec<u64>,
    key: Bytes,
    /// The number of its client id among the unfinished operations on this key; `None` if the caller chose the id.
    slot: Option<u32>,
    change: SerialChange,
    proposer: NodeId,
    /// When to ask the next proposer, or to end.
    wakes: Instant,
    ends: Instant,
}

/// A node with serial keys. [The module](self) explains it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Serial<S = Memory<SerialChange>> {
    config: SerialConfig,
    registers: Registers<SerialChange, S>,
    asked: BTreeMap<OperationId, Asked>,
    /// The client ids in use for each key. A register remembers the last operation of each client id, so there should be few.
    slots: BTreeSet<(Bytes, u32)>,
    wakes: BTreeSet<(Instant, OperationId)>,
    /// Operations of other nodes: the nodes that wait, and whether the caller chose the id.
    serving: BTreeMap<OperationId, (BTreeSet<NodeId>, bool)>,
    /// Replicas that did not carry out an operation in time, and have not sent a message since.
    silent: BTreeSet<NodeId>,
    /// The replicas of each key, if they are not those of the settings.
    layout: Option<Layout>,
    /// The sequence of the last operation.
    sequence: u64,
    /// How often the clock has gone back. The sequences of a client id ascend, so the node takes new client ids each time.
    steps_back: u64,
    /// The sequence of the last operation on a register that has forgotten ids from the future.
    future_sequence: u64,
}

impl Serial {
    /// Starts a node with all keys in memory, from the writes of its earlier runs.
    ///
    /// # Errors
    /// As [`Serial::resume`].
    pub fn restore(
        config: SerialConfig,
        journal: &[Write<SerialChange>],
        dice: Dice,
    ) -> Result<Serial, ConfigError> {
        let (mut memory, mut floor) = (Memory::default(), Ballot::ZERO);
        for write in journal {
            memory.apply(write);
            if let Write::Floor(ballot) = write {
                floor = floor.max(*ballot);
            }
        }
        Serial::resume(config, memory, floor, dice)
    }
}

impl<S: Storage<SerialChange>> Serial<S> {
    /// Starts a node whose storage has all writes of its earlier runs. `floor` is the ballot of the last [`Write::Floor`].
    ///
    /// # Errors
    /// The node is not among the replicas, or an attempt takes no time.
    pub fn resume(
        config: SerialConfig,
        storage: S,
        floor: Ballot,
        dice: Dice,
    ) -> Result<Serial<S>, ConfigError> {
        let members = config.replicas.iter().copied();
        let paxos = Config::new(config.id, members, config.attempt)?;
        let registers = Registers::resume(paxos, storage, floor, dice).ending_after(config.timeout);
        Ok(Serial {
            config,
            registers,
            asked: BTreeMap::new(),
            slots: BTreeSet::new(),
            wakes: BTreeSet::new(),
            serving: BTreeMap::new(),
            silent: BTreeSet::new(),
            layout: None,
            sequence: 0,
            steps_back: 0,
            future_sequence: 0,
        })
    }

    /// The registers of this node.
    pub fn registers(&self) -> &Registers<SerialChange, S> {
        &self.registers
    }

    /// Takes the replicas of each key from a layout, and proposes the unfinished operations again. Other nodes do the same with theirs.
    pub(crate) fn adopt(&mut self, layout: &Layout, now: Instant, out: &mut Out<Self>) {
        self.layout = Some(layout.clone());
        self.registers.adopt(layout);
        self.serving.clear();
        for (_, id) in std::mem::take(&mut self.wakes) {
            self.propose(id, now, out);
        }
    }

    /// Replaces [`SerialConfig::origin`].
    pub(crate) fn set_origin(&mut self, origin: Duration) {
        self.config.origin = origin;
    }

    /// Passes no operations to these nodes until they send a message.
    pub(crate) fn suspect(&mut self, suspects: &BTreeSet<NodeId>) {
        self.silent.extend(suspects);
    }

    fn ask(
        &mut self,
        (id, key): (u64, Bytes),
        operation: SerialOperation,
        now: Instant,
        out: &mut Out<Self>,
    ) {
        let time = self.config.origin + now.since(Instant(0));
        // A register that has forgotten ids from a fast clock takes no new client with the present time.
        let acceptor = self.registers.acceptor(&key);
        let forgotten = acceptor.and_then(|it| Some(it.accepted()?.1.forgotten()));
        let future = forgotten.filter(|forgotten| Duration::from_micros(*forgotten) > time);
        let chosen = operation.id(&key);
        if let Some(asked) = chosen.and_then(|chosen| self.asked.get_mut(&chosen)) {
            return asked.ids.push(id);
        }
        if !operation.is_timely(time) || chosen.is_some() && future.is_some() {
            return out
                .event(SerialEvent { id, outcome: SerialOutcome::Done(SerialAnswer::Forgotten) });
        }
        let (operation_id, slot) = match chosen {
            Some(chosen) => (chosen, None),
            None => {
                let (new, slot) = self.new_id(&key, time, future);
                (new, Some(slot))
            }
        };
        let change = SerialChange { operation, time };
        let ends = now + self.config.timeout;
        let proposer = self.config.id;
        let asked = Asked { ids: vec![id], key, slot, change, proposer, wakes: ends, ends };
        self.asked.insert(operation_id, asked);
        self.propose(operation_id, now, out);
    }

    /// An id for an operation whose caller chose none, and the slot that the id takes. `future` is the least sequence that the register takes, if
    /// that is ahead of the time.
    fn new_id(&mut self, key: &Bytes, time: Duration, future: Option<u64>) -> (OperationId, u32) {
        let is_free = |slot: &u32| !self.slots.contains(&(key.clone(), *slot));
        let slot = (0..).find(is_free).expect("fewer operations than numbers");
        self.slots.insert((key.clone(), slot));
        if Duration::from_micros(self.sequence) > time + SerialOperation::AHEAD {
            (self.sequence, self.steps_back) = (0, self.steps_back + 1);
        }
        let (last, least, series) = match future {
            Some(least) => (&mut self.future_sequence, least, 1 << 63),
            None => (&mut self.sequence, time.as_micros() as u64, self.steps_back << 32),
        };
        *last = least.max(*last + 1);
        let client = Dice::new(self.config.run.0 ^ series ^ u64::from(slot)).next_u64();
        (OperationId { client, sequence: *last }, slot)
    }

    /// The replica that should propose the operations on a key: the first one that is not silent.
    fn proposer(&self, key: &[u8]) -> NodeId {
        let serving = |layout: &Layout| layout.owners_of(key).serving().collect();
        let replicas: Vec<NodeId> =
            self.layout.as_ref().map_or_else(|| self.config.replicas.clone(), serving);
        let last_resort = replicas.iter().find(|node| **node == self.config.id);
        let mix = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        let first = Dice::new(key.iter().fold(0, mix)).below(replicas.len() as u64) as usize;
        let mut order = replicas[first..].iter().chain(&replicas[..first]);
        *order.find(|node| !self.silent.contains(node)).or(last_resort).unwrap_or(&replicas[first])
    }

    fn propose(&mut self, id: OperationId, now: Instant, out: &mut Out<Self>) {
        let Some(asked) = self.asked.get(&id) else { return };
        let (proposer, key, change) =
            (self.proposer(&asked.key), asked.key.clone(), asked.change.clone());
        let asked = self.asked.get_mut(&id).expect("it was found");
        asked.proposer = proposer;
        // The disk of this node may hang. To wait longer for it costs less than two proposers, which interrupt each other.
        let factor = if proposer == self.config.id { 8 } else { 1 };
        asked.wakes = asked.ends.min(now + self.config.patience * factor);
        self.wakes.insert((asked.wakes, id));
        if proposer == self.config.id {
            self.register(Input::Request(Request::Change { key, id, change }), now, out);
        } else {
            out.send(proposer, SerialMessage::Propose { key, id, change });
        }
    }

    fn register(
        &mut self,
        input: Input<Registers<SerialChange, S>>,
        now: Instant,
        out: &mut Out<Self>,
    ) {
        self.with_registers(out, |registers, out| registers.step(now, input, out));
    }

    /// Calls the registers, and passes the outcomes of their operations to the nodes and clients that asked.
    pub(crate) fn with_registers(
        &mut self,
        out: &mut Out<Self>,
        call: impl FnOnce(&mut Registers<SerialChange, S>, &mut Out<Registers<SerialChange, S>>),
    ) {
        let mut inner = Out::after(out.last_ticket());
        call(&mut self.registers, &mut inner);
        let mut finished = Vec::new();
        out.absorb(
            &mut inner,
            SerialMessage::Register,
            |write| write,
            |event, _| {
                if let Event::Finished(id, outcome) = event {
                    finished.push((id, outcome));
                }
            },
        );
        for (id, outcome) in finished {
            let (waiting, is_chosen) = self.serving.remove(&id).unwrap_or_default();
            let is_chosen =
                is_chosen || self.asked.get(&id).is_some_and(|asked| asked.slot.is_none());
            let outcome = match outcome {
                Outcome::Done(answer) => {
                    self.silent.remove(&self.config.id);
                    SerialOutcome::Done(answer)
                }
                Outcome::Superseded if is_chosen => SerialOutcome::Done(SerialAnswer::Forgotten),
                Outcome::Superseded | Outcome::Unknown => SerialOutcome::Unknown,
            };
            for to in waiting {
                out.send(to, SerialMessage::Proposed { id, outcome: outcome.clone() });
            }
            self.finish(id, outcome, out);
        }
    }

    fn finish(&mut self, id: OperationId, outcome: SerialOutcome, out: &mut Out<Self>) {
        // An operation that had two proposers ends twice.
        let Some(asked) = self.asked.remove(&id) else { return };
        self.wakes.remove(&(asked.wakes, id));
        if let Some(slot) = asked.slot {
            self.slots.remove(&(asked.key, slot));
        }
        for (outcome, id) in std::iter::repeat_n(outcome, asked.ids.len()).zip(asked.ids) {
            out.event(SerialEvent { id, outcome });
        }
    }

    fn receive(&mut self, from: NodeId, message: SerialMessage, now: Instant, out: &mut Out<Self>) {
        if self.layout.is_none() && !self.config.replicas.contains(&from) {
            return;
        }
        self.silent.remove(&from);
        match message {
            SerialMessage::Register(message) => {
                self.register(Input::Received { from, message }, now, out);
            }
            SerialMessage::Propose { key, id, change } => {
                let (waiting, is_chosen) = self.serving.entry(id).or_default();
                waiting.insert(from);
                *is_chosen = matches!(change.operation, SerialOperation::Once { .. });
                self.register(Input::Request(Request::Change { key, id, change }), now, out);
            }
            SerialMessage::Proposed { id, outcome } => self.finish(id, outcome, out),
        }
    }

    /// Gives an operation another id.
    fn rename(&mut self, id: OperationId) -> OperationId {
        let new = OperationId { sequence: id.sequence + 1, ..id };
        if let Some(asked) = self.asked.remove(&id) {
            self.asked.insert(new, asked);
        }
        new
    }

    /// Asks the next proposer for operations whose proposer is silent, and ends those whose time is over.
    fn wake(&mut self, now: Instant, out: &mut Out<Self>) {
        while let Some((_, id)) = self.wakes.first().copied().filter(|(at, _)| *at <= now) {
            self.wakes.pop_first();
            let Some(asked) = self.asked.get(&id) else { continue };
            if asked.ends <= now {
                self.finish(id, SerialOutcome::Unknown, out);
            } else {
                self.silent.insert(asked.proposer);
                let id = if mutant!(EVENTUAL_710_NEXT_PROPOSER_GETS_NEW_ID) {
                    self.rename(id)
                } else {
                    id
                };
                self.propose(id, now, out);
            }
        }
    }
}

impl<S: Storage<SerialChange>> Protocol for Serial<S> {
    type Message = SerialMessage;
    type Request = SerialRequest;
    type Write = Write<SerialChange>;
    type Event = SerialEvent;

    fn step(&mut self, now: Instant, input: Input<Self>, out: &mut Out<Self>) {
        match input {
            Input::Request(SerialRequest::Ask { id, key, operation }) => {
                self.ask((id, key), operation, now, out);
            }
            Input::Request(SerialRequest::Erase { key }) => {
                self.register(Input::Request(Request::Erase { key }), now, out);
            }
            Input::Received { from, message } => self.receive(from, message, now, out),
            Input::Durable(ticket) => self.register(Input::Durable(ticket), now, out),
            Input::Timeout => {
                self.wake(now, out);
                self.register(Input::Timeout, now, out);
            }
        }
    }

    fn next_timeout(&self) -> Option<Instant> {
        let mine = self.wakes.first().map(|(at, _)| *at);
        mine.into_iter().chain(self.registers.next_timeout()).min()
    }
}
