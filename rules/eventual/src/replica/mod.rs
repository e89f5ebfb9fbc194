//! One replica of an eventual keyspace: its plain keys and its serial keys, over one journal and one storage engine.
//!
//! This file connects the two protocols to the journal. `questions.rs` answers clients, `copy.rs` moves partitions, `repair.rs` schedules comparisons with
//! other replicas, and `sweep.rs` frees the space of deleted keys.

mod copy;
mod questions;
mod repair;
mod sweep;

pub(crate) use questions::{may_grow, scan_keys};
pub(crate) use sweep::may_end;

use crate::ask::Told;
use crate::message::{Body, Event, Message};
use crate::serial::{self, Serial, SerialConfig, SerialEvent, SerialOutcome};
use crate::storage::{PlainKeys, SerialKeys, Store, layout_entry};
use crate::{Node, Value, wire};
use bytes::Bytes;
use quorate_base::{Dice, Input, Instant, NodeId, Out, Output, Protocol, Ticket, mutant};
use quorate_engine::{Engine, EngineError};
use quorate_paxos::registers;
use quorate_quorum::{self as quorum, Config, KeyRange, Outcome, Refusal};
use quorate_ring::{Layout, Owners};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;
use std::time::Duration;

type Plain<E> = quorum::Node<Value, PlainKeys<E>>;

/// The id of the replica's own requests, whose answers nobody needs.
const OWN_REQUEST: u64 = u64::MAX;
/// The longest time for which the answer of another replica waits for the local disk.
const HOLD: Duration = Duration::from_secs(1);

/// The pace of a replica's background work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Upkeep {
    /// The time between two comparisons with a peer.
    pub comparison: Duration,
    /// The time between two steps of the sweep, and before a failed comparison is repeated.
    pub step: Duration,
    /// The age from which tombstones of plain keys are collected.
    pub tombstone_age: Duration,
}

impl Default for Upkeep {
    fn default() -> Upkeep {
        let [comparison, step, tombstone_age] = [60, 1, 30].map(Duration::from_secs);
        Upkeep { comparison, step, tombstone_age }
    }
}

/// What a replica starts with.
#[derive(Debug)]
pub struct Start<E> {
    /// The settings of the plain keys.
    pub config: Config,
    /// The pace of the background work.
    pub upkeep: Upkeep,
    /// The engine, with all entries of the journal up to `applied`.
    pub engine: E,
    /// See `engine`.
    pub applied: u64,
    /// The entries of the journal that the engine lacks.
    pub tail: Vec<Bytes>,
    /// Random numbers, which no other start of any replica may get.
    pub dice: Dice,
}

/// The keys that one [`Node`] stores.
pub struct Replica<E: Engine> {
    id: NodeId,
    layout: Layout,
    /// The number of partitions whose keys this replica counts. It falls when the sweep has counted the keys after a move.
    share: u64,
    store: Rc<Store<E>>,
    /// The entries that are not durable yet, in their order.
    pending: VecDeque<(Ticket, Bytes)>,
    plain: Plain<E>,
    serial: Serial<SerialKeys<E>>,
    has_serial_keys: bool,
    /// The time of day at `Instant(0)`.
    origin: Duration,
    /// The same for the sweep: see [`Node::set_origin`].
    cautious: Duration,
    /// Answers of other replicas, each with the write that it waits for and the end of its wait.
    held: VecDeque<(Ticket, Instant, u64, Told)>,
    /// Answers that the node has not taken yet.
    answers: VecDeque<(u64, Told)>,
    /// The number of questions whose answers the node has not taken.
    unanswered: usize,
    upkeep: Upkeep,
    copy: copy::Copy,
    peers: BTreeMap<NodeId, repair::Peer>,
    sweep: sweep::Sweep,
}

impl<E: Engine> Replica<E> {
    /// Starts a replica under `known` or under its stored layout, whichever is newer. [`Replica::adopt`] must be called next.
    pub(crate) fn start(
        start: Start<E>,
        known: &Layout,
        now: Instant,
    ) -> Result<Replica<E>, EngineError> {
        let Start { config, upkeep, engine, applied, tail, mut dice } = start;
        let broken = |error: &dyn std::fmt::Display| EngineError(error.to_string());
        let store = Rc::new(Store::open(engine, applied)?);
        for entry in &tail {
            store.apply(entry).map_err(|error| broken(&error))?;
        }
        store.publish();
        let is_newer = |stored: &Layout| {
            stored.epoch > known.epoch && !mutant!(EVENTUAL_725_RESTART_FORGETS_LAYOUT)
        };
        let layout = store.layout()?.filter(is_newer).unwrap_or_else(|| known.clone());
        let (id, origin, run) = (config.id, config.origin, NodeId(dice.next_u64()));
        let settings = SerialConfig { origin, ..SerialConfig::new(id, vec![id], run) };
        let (keys, floor) = (SerialKeys(store.clone()), store.ballot_floor()?);
        let serial = Serial::resume(settings, keys, floor, dice).map_err(|error| broken(&error))?;
        let (keys, known) = (PlainKeys::new(store.clone()), store.hints_and_floor()?);
        let plain = Plain::resume(config, run, keys, known, [], now).with_stepping_clock();
        let has_serial_keys = store.has_serial_keys();
        store.failure().map_or(Ok(()), Err)?;
        Ok(Replica {
            id,
            layout,
            share: 0,
            store,
            pending: VecDeque::new(),
            plain,
            serial,
            has_serial_keys,
            origin,
            cautious: origin,
            held: VecDeque::new(),
            answers: VecDeque::new(),
            unanswered: 0,
            upkeep,
            copy: copy::Copy::new(run),
            peers: BTreeMap::new(),
            sweep: sweep::Sweep::default(),
        })
    }

    /// Where the replica keeps its keys.
    pub fn store(&self) -> &Store<E> {
        &self.store
    }

    /// The plain keys.
    pub fn plain(&self) -> &quorum::Node<Value, impl quorum::Storage<Value> + use<E>> {
        &self.plain
    }

    /// True if all questions have their answers, and all writes are durable.
    pub fn is_idle(&self) -> bool {
        self.unanswered == 0 && self.pending.is_empty()
    }

    pub(crate) fn layout(&self) -> &Layout {
        &self.layout
    }

    pub(crate) fn next_answer(&mut self) -> Option<(u64, Told)> {
        self.answers.pop_front().inspect(|_| self.unanswered -= 1)
    }

    /// Passes the answer of another replica on when a write is durable, or when the disk has taken too long.
    pub(crate) fn tell_after(&mut self, write: Ticket, id: u64, told: Told, now: Instant) {
        self.unanswered += 1;
        self.held.push_back((write, now + HOLD, id, told));
        self.release(now);
    }

    fn release(&mut self, now: Instant) {
        while self.held.front().is_some_and(|it| self.is_durable(it.0) || it.1 <= now) {
            self.answers.extend(self.held.pop_front().map(|(_, _, id, told)| (id, told)));
        }
    }

    /// See [`Node::set_origin`].
    pub(crate) fn set_origin(&mut self, origin: Duration, cautious: Duration, now: Instant) {
        (self.origin, self.cautious) = (origin, cautious);
        self.plain.set_origin(origin, now);
        self.serial.set_origin(origin);
    }

    /// Follows a layout from now on.
    pub(crate) fn adopt(&mut self, layout: &Layout, now: Instant, out: &mut Out<Node<E>>) {
        self.layout = layout.clone();
        self.share = self.share.max(self.owned_partitions());
        self.sweep = sweep::Sweep::again(&self.sweep);
        // Builds that know no layouts can read everything that is written and sent in epoch 0.
        if layout.epoch > 0 {
            self.write(layout_entry(layout), out);
            for peer in layout.nodes().into_iter().filter(|peer| *peer != self.id) {
                self.send(Ticket(0), peer, Body::Layout(layout.clone()), out);
            }
        }
        self.plan_copy(now, out.last_ticket());
        self.plan_repairs(now);
        self.sweep.keys_changed(now + self.upkeep.step);
        self.with_plain(now, out, |plain, out| plain.adopt(layout, out));
        self.with_serial(out, |serial, out| serial.adopt(layout, now, out));
    }

    /// Takes the nodes that the failure detector suspects.
    pub(crate) fn suspect(
        &mut self,
        suspects: &BTreeSet<NodeId>,
        now: Instant,
        out: &mut Out<Node<E>>,
    ) {
        self.repair_recovered(suspects, now);
        self.serial.suspect(suspects);
        self.with_plain(now, out, |plain, out| plain.suspect(suspects, out));
    }

    /// Applies all writes up to this one to the engine, from which both protocols read.
    pub(crate) fn durable(&mut self, ticket: Ticket, now: Instant, out: &mut Out<Node<E>>) {
        while !self.is_durable(ticket) {
            let Some((_, entry)) = self.pending.pop_front() else { break };
            self.store.apply(&entry).expect("this replica has written the entry");
        }
        self.store.publish();
        if let Some(write) = self.sweep.awaits {
            self.sweep.keys_changed(now + self.upkeep.step);
            self.sweep.awaits = Some(write).filter(|write| *write > ticket);
        }
        self.release(now);
        self.step_serial(Input::Durable(ticket), now, out);
        self.step_plain(Input::Durable(ticket), now, out);
    }

    /// Does the work that is due.
    pub(crate) fn wake(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        self.release(now);
        self.step_serial(Input::Timeout, now, out);
        self.step_plain(Input::Timeout, now, out);
        self.begin_repairs(now, out);
        self.continue_copy(now, out);
        self.continue_sweep(now, out);
    }

    /// When the next work is due.
    pub(crate) fn wakes(&self) -> Option<Instant> {
        let protocols = [self.plain.next_timeout(), self.serial.next_timeout()];
        let upkeep = [self.next_repair(), self.next_copy(), self.sweep.wakes];
        let held = self.held.front().map(|(_, ends, ..)| *ends);
        protocols.into_iter().chain(upkeep).chain([held]).flatten().min()
    }

    fn owned_partitions(&self) -> u64 {
        (0..=u8::MAX).filter(|at| self.layout.owners(*at).contains(self.id)).count() as u64
    }

    fn time_of_day(&self, now: Instant) -> Duration {
        self.origin + now.since(Instant(0))
    }

    fn cautious_time(&self, now: Instant) -> Duration {
        self.cautious + now.since(Instant(0))
    }

    /// The partitions whose owners meet a condition, as few ranges of keys.
    fn ranges(&self, is_wanted: impl Fn(Owners<'_>) -> bool) -> Vec<KeyRange> {
        let wanted: Vec<u8> =
            (0..=u8::MAX).filter(|at| is_wanted(self.layout.owners(*at))).collect();
        let first_key = |at: u8| if at == 0 { Bytes::new() } else { vec![at].into() };
        let range = |run: &[u8]| KeyRange {
            start: first_key(run[0]),
            end: run[run.len() - 1].checked_add(1).map(first_key),
        };
        wanted.chunk_by(|one, next| one + 1 == *next).map(range).collect()
    }

    fn is_durable(&self, ticket: Ticket) -> bool {
        self.pending.front().is_none_or(|(first, _)| *first > ticket)
    }

    fn write(&mut self, entry: Vec<u8>, out: &mut Out<Node<E>>) {
        let entry = Bytes::from(entry);
        self.pending.push_back((out.write(entry.clone()), entry));
    }

    fn send(&self, after: Ticket, to: NodeId, body: Body, out: &mut Out<Node<E>>) {
        out.send_after(after, to, Message { epoch: self.layout.epoch, body });
    }

    fn tell(&mut self, id: u64, told: Told) {
        if id != OWN_REQUEST {
            self.answers.push_back((id, told));
        }
    }

    pub(crate) fn step_plain(
        &mut self,
        input: Input<Plain<E>>,
        now: Instant,
        out: &mut Out<Node<E>>,
    ) {
        self.with_plain(now, out, |plain, out| plain.step(now, input, out));
    }

    pub(crate) fn step_serial(
        &mut self,
        input: Input<Serial<SerialKeys<E>>>,
        now: Instant,
        out: &mut Out<Node<E>>,
    ) {
        self.with_serial(out, |serial, out| serial.step(now, input, out));
    }

    /// Calls the protocol of the plain keys, and carries out what it returns.
    fn with_plain(
        &mut self,
        now: Instant,
        out: &mut Out<Node<E>>,
        call: impl FnOnce(&mut Plain<E>, &mut Out<Plain<E>>),
    ) {
        let mut inner = Out::after(out.last_ticket());
        call(&mut self.plain, &mut inner);
        for output in inner.take() {
            match output {
                Output::Write(ticket, write) => {
                    if matches!(&write, quorum::Write::State(_, state) if sweep::may_end(state)) {
                        self.sweep.awaits = Some(ticket);
                    }
                    self.write(wire::encode_write(&write), out);
                }
                Output::Send(after, to, message) => self.send(after, to, Body::Plain(message), out),
                Output::Event(quorum::Event::Finished { id, outcome }) => {
                    self.tell(id, told(outcome))
                }
                Output::Event(quorum::Event::Compared { with, complete }) => {
                    self.compared(with, complete, now, out.last_ticket());
                }
                Output::Event(quorum::Event::HintDropped { owner, .. }) => {
                    self.repair_soon(owner, now)
                }
                Output::Event(quorum::Event::WrongClock { from, ahead }) => {
                    out.event(Event::WrongClock { from, ahead });
                }
            }
        }
    }

    /// Calls the protocol of the serial keys, and carries out what it returns.
    fn with_serial(
        &mut self,
        out: &mut Out<Node<E>>,
        call: impl FnOnce(&mut Serial<SerialKeys<E>>, &mut Out<Serial<SerialKeys<E>>>),
    ) {
        let mut inner = Out::after(out.last_ticket());
        call(&mut self.serial, &mut inner);
        for output in inner.take() {
            match output {
                Output::Write(ticket, write) => {
                    (self.has_serial_keys, self.sweep.awaits) = (true, Some(ticket));
                    if let registers::Write::Erased(key) = &write {
                        self.copy.register_erased(key);
                    }
                    self.write(serial::encode_write(&write), out);
                }
                Output::Send(after, to, message) => {
                    self.send(after, to, Body::Serial(message), out)
                }
                Output::Event(SerialEvent { id, outcome }) => match outcome {
                    SerialOutcome::Done(answer) => self.tell(id, Told::Serial(answer)),
                    SerialOutcome::Unknown => self.tell(id, Told::Unknown),
                },
            }
        }
    }
}

/// The answer to a question about a plain key.
fn told(outcome: Outcome<Value>) -> Told {
    match outcome {
        Outcome::Found { state, .. } => Told::State(state),
        Outcome::Updated { answer, .. } => Told::Answer(answer),
        Outcome::NotApplied(Refusal::NoReplica(_)) => Told::Moved,
        Outcome::NotApplied(refusal) => Told::Refused(refusal),
        // The last two outcomes belong to requests that no client makes.
        Outcome::Unknown { .. } | Outcome::Applied(_) | Outcome::Collected => Told::Unknown,
    }
}

/// True if a node can answer for a partition with these owners.
fn serves(owners: Owners<'_>, node: NodeId) -> bool {
    owners.serving().any(|owner| owner == node)
}
