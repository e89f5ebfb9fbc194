//! A member that runs health checks, and the service processes on its machine.
//!
//! Node 1 stands for the leader and its quorum: it orders the transactions in its journal, and marks silent members as down. Every
//! member fetches that log, applies it to a store of its own, and drafts its transactions on that store, however old it is.

use quorate_base::{Dice, Input, Instant, NodeId, Out, Protocol, Ticket};
use quorate_discovery::{
    Attempt, Check, Definition, Error, Index, Instance, Monitor, Probe, Protection, Status,
    catalogue, keys,
};
use quorate_store::{
    Action, Applier, Command, Draft, MemEngine, MemView, OpId, Options, Txn, TxnOp, View,
};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

/// The member that orders the transactions.
pub const LEADER: NodeId = NodeId(1);
/// The name of the service of all instances.
pub const SERVICE: &str = "web";
/// The output of a probe of a process that was killed.
pub const KILLED: &str = "killed";

const TICK: Duration = Duration::from_millis(100);
/// A member that was silent for this time is marked as down.
const SILENCE: Duration = Duration::from_secs(1);
const PROTECTION: Protection =
    Protection { window: Duration::from_secs(1), hold: Duration::from_secs(3) };

/// A transaction with a random id, by which the leader recognizes a copy.
#[derive(Clone, PartialEq, Eq)]
pub struct Proposal(u64, Txn);

/// Shows the keys that the transaction writes, without their prefix.
impl fmt::Debug for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let writes = self.1.success.iter().filter_map(|operation| match operation {
            TxnOp::Put(put) => Some(("put", &put.key)),
            TxnOp::Delete(delete) => Some(("delete", &delete.range.key)),
            TxnOp::Range(_) | TxnOp::Txn(_) => None,
        });
        let show = |(verb, key): (&str, &bytes::Bytes)| {
            format!("{verb} {}", key[keys::PREFIX.len()..].escape_ascii())
        };
        f.write_str(&writes.map(show).collect::<Vec<_>>().join(", "))
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Message {
    Propose(Proposal),
    /// Asks for the log from a position. The second number identifies the process that asks.
    Fetch(usize, u64),
    Entries(usize, u64, Vec<Proposal>),
}

/// What happens on the machine of a member. Each names an instance.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Request {
    /// Registers the instance with a check.
    Register(String, Definition),
    Deregister(String),
    /// The process runs. A member that has restarted reaches no process until it gets this request.
    Run(String),
    Kill(String),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    Loaded,
    Killed(String),
}

#[derive(Debug)]
pub struct Member {
    id: NodeId,
    dice: Dice,
    process: u64,
    next_tick: Instant,
    store: Applier<MemEngine>,
    view: View<MemView>,
    log: Vec<Proposal>,
    /// `None` until the member has caught up once.
    pub index: Option<Index>,
    monitor: Monitor,
    /// Whether each process runs.
    processes: BTreeMap<String, bool>,
    /// Probes with the time of their end, and what they found at their start.
    probes: Vec<(Instant, Attempt, Option<bool>)>,
    /// The leader's proposals that are not durable yet, all ids that it has seen, and when it last heard each member.
    unsynced: Vec<(Ticket, Proposal)>,
    seen: BTreeSet<u64>,
    heard: BTreeMap<NodeId, Instant>,
}

/// A check that probes at this interval.
pub fn probed(interval_ms: u64) -> Definition {
    let probe = Probe::Tcp { address: "process:1".into(), tls: None };
    Definition { probe, interval_ms, ..Definition::default() }
}

impl Member {
    pub fn new(
        id: NodeId,
        nodes: u64,
        journal: &[Proposal],
        mut dice: Dice,
        now: Instant,
    ) -> Member {
        let mut store = Applier::open(MemEngine::new(), Options::default()).expect("in memory");
        let mut member = Member {
            id,
            process: dice.next_u64(),
            dice,
            next_tick: now,
            view: store.publish().expect("in memory").view,
            store,
            log: Vec::new(),
            index: None,
            monitor: Monitor::new(&id.to_string(), id.0),
            processes: BTreeMap::new(),
            probes: Vec::new(),
            unsynced: Vec::new(),
            seen: journal.iter().map(|proposal| proposal.0).collect(),
            heard: (2..=nodes).map(|node| (NodeId(node), now)).collect(),
        };
        journal.iter().for_each(|proposal| member.apply(now, proposal.clone()));
        member
    }

    fn apply(&mut self, now: Instant, proposal: Proposal) {
        let command = Command::new(OpId::default(), Action::Txn(proposal.1.clone()));
        self.log.push(proposal);
        self.store.apply(self.log.len() as u64, 1, Some(&command)).expect("in memory");
        let published = self.store.publish().expect("in memory");
        self.view = published.view;
        if let Some(index) = self.index.as_mut().filter(|_| !published.events.is_empty()) {
            index.apply(now, &published.events);
            self.monitor.sync(now, index);
        }
    }

    fn load(&mut self, now: Instant, out: &mut Out<Self>) {
        if self.index.is_none() {
            let pairs = self.view.page(&keys::all(), 0, usize::MAX, usize::MAX).expect("in memory");
            let index =
                self.index.insert(Index::load(&pairs.kvs, self.view.revision(), PROTECTION));
            self.monitor.sync(now, index);
            out.event(Event::Loaded);
        }
    }

    fn propose(
        &mut self,
        out: &mut Out<Self>,
        change: impl FnOnce(&mut Draft<'_>) -> Result<(), Error>,
    ) {
        let mut draft = Draft::new(&self.view);
        let Some(txn) = change(&mut draft).ok().and(draft.into_txn()) else { return };
        let proposal = Proposal(self.dice.next_u64(), txn);
        match self.id {
            LEADER => self.append(proposal, out),
            _ => out.send(LEADER, Message::Propose(proposal)),
        }
    }

    fn append(&mut self, proposal: Proposal, out: &mut Out<Self>) {
        if self.seen.insert(proposal.0) {
            self.unsynced.push((out.write(proposal.clone()), proposal));
        }
    }

    fn tick(&mut self, now: Instant, out: &mut Out<Self>) {
        self.next_tick = now + TICK;
        if self.id == LEADER {
            self.load(now, out);
            for (node, _) in self.heard.clone().iter().filter(|(_, at)| now.since(**at) > SILENCE) {
                self.propose(out, |draft| catalogue::mark_down(draft, &node.to_string()));
            }
        } else {
            out.send(LEADER, Message::Fetch(self.log.len(), self.process));
        }
        let Some(index) = &mut self.index else { return };
        index.expire(now);
        let (id, needs_revision) = (self.id, index.needs_revision());
        self.propose(out, |draft| {
            if needs_revision {
                catalogue::touch(draft);
            }
            catalogue::join(draft, &id.to_string(), "10.0.0.1", id.0)
        });
        self.check(now);
        if let Some(report) = self.monitor.report(now) {
            self.propose(out, |draft| catalogue::report(draft, &report));
        }
    }

    fn check(&mut self, now: Instant) {
        for (id, _) in self.processes.iter().filter(|(_, runs)| **runs) {
            // Every process sends heartbeats, and only TTL checks take them.
            let _ = self.monitor.heartbeat(now, id, Status::Passing, "");
        }
        for (_, attempt, runs) in self.probes.extract_if(.., |(end, ..)| *end <= now) {
            match runs {
                Some(true) => self.monitor.finish(&attempt, Status::Passing, ""),
                Some(false) => self.monitor.finish(&attempt, Status::Critical, KILLED),
                None => self.monitor.finish(&attempt, Status::Critical, "unreachable"),
            }
        }
        for attempt in self.monitor.tick(now) {
            let end = now + Duration::from_millis(self.dice.below(800));
            let runs = self.processes.get(&attempt.check).copied();
            self.probes.push((end, attempt, runs));
        }
    }

    fn request(&mut self, request: Request, out: &mut Out<Self>) {
        let node = self.id.to_string();
        match request {
            Request::Register(id, definition) => {
                self.processes.entry(id.clone()).or_insert(true);
                let check =
                    Check { id: id.clone(), monitored: true, definition, ..Check::default() };
                let instance =
                    Instance { node, id, service: SERVICE.into(), ..Instance::default() };
                self.propose(out, |draft| catalogue::register(draft, &instance, &[check], 0, true));
            }
            Request::Deregister(id) => {
                self.propose(out, |draft| catalogue::delete_instance(draft, &node, &id).map(drop));
            }
            Request::Run(id) => drop(self.processes.entry(id).or_insert(true)),
            Request::Kill(id) => {
                self.processes.insert(id.clone(), false);
                out.event(Event::Killed(id));
            }
        }
    }

    fn receive(&mut self, now: Instant, from: NodeId, message: Message, out: &mut Out<Self>) {
        match message {
            Message::Propose(proposal) => self.append(proposal, out),
            Message::Fetch(position, process) => {
                self.heard.insert(from, now);
                let entries = self.log.get(position..).unwrap_or_default().to_vec();
                out.send(from, Message::Entries(position, process, entries));
            }
            Message::Entries(position, process, entries) if process == self.process => {
                let known = self.log.len() - position;
                entries.into_iter().skip(known).for_each(|proposal| self.apply(now, proposal));
                self.load(now, out);
            }
            Message::Entries(..) => {}
        }
    }
}

impl Protocol for Member {
    type Message = Message;
    type Request = Request;
    type Write = Proposal;
    type Event = Event;

    fn step(&mut self, now: Instant, input: Input<Self>, out: &mut Out<Self>) {
        match input {
            Input::Received { from, message } => self.receive(now, from, message, out),
            Input::Request(request) => self.request(request, out),
            Input::Durable(durable) => {
                let count = self.unsynced.partition_point(|(ticket, _)| *ticket <= durable);
                let synced: Vec<_> = self.unsynced.drain(..count).collect();
                synced.into_iter().for_each(|(_, proposal)| self.apply(now, proposal));
            }
            Input::Timeout if now >= self.next_tick => self.tick(now, out),
            Input::Timeout => {}
        }
    }

    fn next_timeout(&self) -> Option<Instant> {
        Some(self.next_tick)
    }
}
