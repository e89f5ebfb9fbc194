//! Replicas in virtual time, with a network, disks and engines that can fail. All messages and writes pass as bytes.

use bytes::Bytes;
use quorate_base::{Dice, Input, Instant, NodeId, Ticket, Turn};
use quorate_engine::{MemEngine, MemView};
use quorate_ledger::tree::Hash;
use quorate_ledger::{
    Checkpoint, Error, Event, Message, Note, Operation, Policy, Reader, Replica, Request, Write,
};
use std::collections::BTreeMap;
use std::time::Duration;

type Ledger = Replica<MemEngine>;
type Tamper = dyn FnMut(u64, Message, (&Policy, u64)) -> Option<Vec<u8>>;

/// One process. Two with the same id are *twins*: each is correct, and together they contradict themselves.
pub struct Process {
    pub id: u64,
    /// A twin talks only with the replicas whose id has this parity.
    pub side: Option<u64>,
    pub turn: Turn<Ledger>,
    /// Counts the restarts, which end the writes that are under way.
    run: u64,
    journal: Vec<Bytes>,
    unsynced: Vec<(Ticket, Bytes)>,
}

enum Due {
    Message { from: u64, bytes: Bytes },
    Durable { run: u64, ticket: Ticket },
}

pub struct World {
    pub now: Instant,
    pub dice: Dice,
    pub policy: Policy,
    pub processes: Vec<Process>,
    /// The share of messages that are lost, per million.
    pub loss: u32,
    /// The replica that nobody reaches.
    pub cut: Option<u64>,
    /// Changes or drops what a replica sends. It also gets the policy of that replica, and the receiver.
    pub tamper: Box<Tamper>,
    /// The events that nobody has looked at, each with its process.
    pub events: Vec<(usize, Event)>,
    queue: BTreeMap<(Instant, u64), (usize, Due)>,
    planned: u64,
}

/// Replica N has the keys N and 100 + N.
pub fn start(id: u64, policy: &Policy, engine: MemEngine, journal: &[Bytes]) -> Turn<Ledger> {
    let journal: Vec<_> = journal.iter().map(|it| Write::decode(it).unwrap()).collect();
    let keys = vec![crate::key(id), crate::key(100 + id)];
    Turn::new(Replica::new(NodeId(id), keys, policy.clone(), engine, &journal).unwrap())
}

impl World {
    pub fn new(policy: Policy, replicas: u64, seed: u64) -> World {
        let mut world = World {
            now: Instant(0),
            dice: Dice::new(seed),
            policy,
            processes: Vec::new(),
            loss: 0,
            cut: None,
            tamper: Box::new(|_, message, _| Some(message.encode())),
            events: Vec::new(),
            queue: BTreeMap::new(),
            planned: 0,
        };
        (1..=replicas).for_each(|id| world.add(id, None));
        world
    }

    pub fn add(&mut self, id: u64, side: Option<u64>) {
        let turn = start(id, &self.policy, MemEngine::with_manual_sync(), &[]);
        self.processes.push(Process {
            id,
            side,
            turn,
            run: 0,
            journal: Vec::new(),
            unsynced: Vec::new(),
        });
    }

    pub fn replica(&self, process: usize) -> &Ledger {
        self.processes[process].turn.protocol()
    }

    pub fn reader(&self, process: usize) -> Reader<'_, MemView> {
        Reader::new(self.replica(process).published().0)
    }

    /// The newest checkpoint of a process, with the proof that it contains one of this size.
    pub fn growth(&self, process: usize, old: u64) -> Result<(Note, Vec<Hash>), Error> {
        let mut reader = self.reader(process);
        let (note, checkpoint) = reader.checkpoint()?.clone();
        let newest = self.reader(process).newest()?;
        let mut faster = Reader::knowing(self.replica(process).published().0, Some(&newest));
        let proof = reader.consistency(old, checkpoint.size)?;
        assert_eq!(faster.consistency(old, checkpoint.size)?, proof);
        assert_eq!(faster.proof(old / 2), reader.proof(old / 2));
        Ok((note, proof))
    }

    pub fn checkpoint(&self, process: usize) -> Option<Checkpoint> {
        self.reader(process).checkpoint().ok().map(|it| it.1.clone())
    }

    /// Loses the power, and starts again. With `compacts`, the engine has synced and the journal is as short as can be.
    pub fn restart(&mut self, process: usize, compacts: bool) {
        if compacts {
            self.feed(process, Input::Request(Request::Sync));
        }
        let it = &mut self.processes[process];
        let mut engine = it.turn.protocol().engine().clone();
        if compacts {
            engine.finish_sync();
            it.journal = Vec::from_iter(it.unsynced.pop().map(|summary| summary.1));
        } else {
            let kept = self.dice.below(it.unsynced.len() as u64 + 1) as usize;
            it.journal.extend(it.unsynced.drain(..kept).map(|it| it.1));
            engine = engine.crash(&mut self.dice);
        }
        it.unsynced.clear();
        (it.turn, it.run) = (start(it.id, &self.policy, engine, &it.journal), it.run + 1);
    }

    pub fn perform(&mut self, process: usize, token: u64, operation: Operation) {
        self.feed(process, Input::Request(Request::Perform { token, operation }));
    }

    fn plan(&mut self, most_millis: u64, process: usize, due: Due) {
        let delay = Duration::from_micros(self.dice.between(100, most_millis * 1_000));
        // A disk ends its writes in their order.
        let delay =
            if matches!(due, Due::Durable { .. }) { Duration::from_millis(3) } else { delay };
        self.planned += 1;
        self.queue.insert((self.now + delay, self.planned), (process, due));
    }

    pub fn feed(&mut self, process: usize, input: Input<Ledger>) {
        let it = &mut self.processes[process];
        let (batch, from, side, run) = (it.turn.absorb(self.now, [input]), it.id, it.side, it.run);
        it.unsynced
            .extend(batch.writes.iter().map(|(ticket, write)| (*ticket, write.encode().into())));
        if let Some((ticket, _)) = batch.writes.last() {
            self.plan(1, process, Due::Durable { run, ticket: *ticket });
        }
        self.events.extend(batch.events.into_iter().map(|event| (process, event)));
        for (NodeId(to), message) in batch.sends {
            let hears = |it: &Process| it.id == to && it.side.is_none_or(|side| side == from % 2);
            let policy = self.processes[process].turn.protocol().policy();
            let is_lost = self.dice.chance(self.loss) || [Some(from), Some(to)].contains(&self.cut);
            if let Some(receiver) = self.processes.iter().position(hears)
                && side.is_none_or(|side| side == to % 2)
                && let Some(bytes) = (self.tamper)(from, message, (policy, to)).filter(|_| !is_lost)
            {
                let most = if self.dice.chance(self.loss) { 300 } else { 5 };
                self.plan(most, receiver, Due::Message { from, bytes: bytes.into() });
            }
        }
    }

    pub fn pass(&mut self, millis: u64) {
        let end = self.now + Duration::from_millis(millis);
        loop {
            let timers = self
                .processes
                .iter()
                .zip(0..)
                .filter_map(|(it, at)| Some((it.turn.next_timeout()?, at)));
            let (timer, process) = timers.min().unwrap_or((end, 0));
            let next = self.queue.first_entry().filter(|it| it.key().0 <= timer.min(end));
            match next.map(|it| it.remove_entry()) {
                Some(((at, _), (process, due))) => {
                    self.now = self.now.max(at);
                    self.deliver(process, due);
                }
                None if timer >= end => return self.now = end,
                None => {
                    self.now = self.now.max(timer);
                    self.feed(process, Input::Timeout);
                }
            }
        }
    }

    fn deliver(&mut self, process: usize, due: Due) {
        let it = &mut self.processes[process];
        match due {
            Due::Message { from, bytes } => {
                if let Ok(message) = Message::decode(&bytes) {
                    self.feed(process, Input::Received { from: NodeId(from), message });
                }
            }
            Due::Durable { run, ticket } if run == it.run => {
                it.journal.extend(it.unsynced.extract_if(.., |it| it.0 <= ticket).map(|it| it.1));
                self.feed(process, Input::Durable(ticket));
            }
            Due::Durable { .. } => {}
        }
    }
}

pub fn append(number: u64, entries: impl IntoIterator<Item = impl Into<Bytes>>) -> Operation {
    let entries = entries.into_iter().map(Into::into).collect();
    Operation::Append { nonce: u128::from(number).to_be_bytes(), entries }
}
