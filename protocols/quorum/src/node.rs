//! One node: coordinator, replica and keeper of hints at the same time. Each job has its own file.

use crate::coordinator::{Goal, Order, Reading, Writing, refusal};
use crate::hints::Hints;
use crate::merkle::Session;
use crate::message::{Event, Key, KeyRange, Message, Refusal, Request, Token, Write};
use crate::replica::{Replica, Usage};
use crate::storage::{Memory, Storage};
use crate::tombstones::{Burial, BuriedLater};
use crate::{KeyState, Update};
use quorate_base::{Input, Instant, NodeId, Out, Protocol, Ticket, mutant};
use quorate_clock::{HybridClock, HybridStamp};
use quorate_ring::Layout;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

/// The settings of a node.
///
/// ```
/// use quorate_quorum::{Config, NodeId};
///
/// let config = Config::new(NodeId(1));
/// assert!(config.hint_retry > config.timeout);
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Config {
    /// This node.
    pub id: NodeId,
    /// The time of day at `Instant(0)`, since any date that all nodes agree on.
    pub origin: Duration,
    /// The greatest difference between the clocks of two nodes.
    pub max_drift: Duration,
    /// How long an operation waits for answers.
    pub timeout: Duration,
    /// The time between two attempts to deliver hints to a replica that does not answer.
    pub hint_retry: Duration,
    /// The most hints that the node keeps.
    pub hint_count: usize,
    /// The most bytes of keys and values in hints.
    pub hint_bytes: usize,
    /// The age at which a hint is dropped.
    pub hint_age: Duration,
    /// The pause between two steps of a comparison.
    pub pace: Duration,
}

impl Config {
    /// Usual settings: clocks differ by half a second at most, an operation waits a second, and a node keeps 64 MiB of hints for three hours.
    pub fn new(id: NodeId) -> Config {
        Config {
            id,
            origin: Duration::ZERO,
            max_drift: Duration::from_millis(500),
            timeout: Duration::from_secs(1),
            hint_retry: Duration::from_secs(5),
            hint_count: 100_000,
            hint_bytes: 64 << 20,
            hint_age: Duration::from_secs(3 * 3600),
            pace: Duration::from_millis(10),
        }
    }
}

/// So many keys are counted for comparisons when a node starts, and as many at a time later.
const COUNTED_AT_ONCE: usize = 4_096;

/// One node. The [crate's documentation](crate) has an example.
#[derive(Clone, Debug)]
pub struct Node<V: Update, S = Memory<V>> {
    pub(crate) config: Config,
    pub(crate) run: NodeId,
    pub(crate) clock: HybridClock,
    /// See [`Node::with_stepping_clock`].
    pub(crate) clock_may_step: bool,
    tokens: u64,
    durable: Ticket,
    /// Messages of this node to itself.
    own: VecDeque<Message<V>>,
    /// Messages to itself that wait for a write, in the order of the writes.
    own_later: VecDeque<(Ticket, Message<V>)>,
    pub(crate) replica: Replica<V, S>,
    pub(crate) hints: Hints<V>,
    // Tokens ascend and all operations wait equally long, so the first operation of each map is the first to end.
    pub(crate) writes: BTreeMap<Token, Box<Writing<V>>>,
    pub(crate) reads: BTreeMap<Token, Box<Reading<V>>>,
    pub(crate) burials: BTreeMap<Token, Burial>,
    pub(crate) buried_later: Vec<BuriedLater>,
    pub(crate) sessions: BTreeMap<NodeId, Session>,
    /// What each replica said last: see [the rules](crate#tombstones).
    pub(crate) vouchers: BTreeMap<NodeId, Token>,
    /// When the next keys are counted for comparisons, until all of them are.
    counts_at: Option<Instant>,
    /// The last question of each replica that compared before all keys were counted.
    pub(crate) early_comparisons: BTreeMap<NodeId, Message<V>>,
    /// See [`Node::adopt`].
    pub(crate) layout: Option<Layout>,
    /// See [`Node::suspect`].
    pub(crate) suspects: BTreeSet<NodeId>,
}

impl<V: Update, S: Storage<V>> Node<V, S> {
    /// Starts a node from its journal, whose oldest write comes first.
    ///
    /// `run` is the actor in the stamps of this run. No run of any node may ever have the same one, also not after the loss of a disk: take 64
    /// random bits. With an old one, new writes would have the stamps of old writes, and replicas would take them for these.
    pub fn start(
        config: Config,
        run: NodeId,
        storage: S,
        journal: impl IntoIterator<Item = Write<V>>,
        now: Instant,
    ) -> Node<V, S> {
        Node::resume(config, run, storage, [], journal, now)
    }

    /// Starts a node whose storage has a part of the journal already. `known` has the hints and the floor in the storage, and `journal` the writes that it
    /// lacks.
    pub fn resume(
        config: Config,
        run: NodeId,
        storage: S,
        known: impl IntoIterator<Item = Write<V>>,
        journal: impl IntoIterator<Item = Write<V>>,
        now: Instant,
    ) -> Node<V, S> {
        let run = if mutant!(QUORUM_607_ACTOR_USED_AGAIN) { config.id } else { run };
        // What was sent before this start may have been deleted since, and a lost disk would not remember.
        let floor = HybridStamp {
            wall: config.origin + now.since(Instant(0)),
            logical: 0,
            node: NodeId(0),
        };
        let mut node = Node {
            run,
            clock: HybridClock::new(run, config.max_drift),
            clock_may_step: false,
            tokens: 0,
            durable: Ticket(0),
            own: VecDeque::new(),
            own_later: VecDeque::new(),
            replica: Replica::new(storage, floor, Token { run, number: 0 }),
            hints: Hints::default(),
            writes: BTreeMap::new(),
            reads: BTreeMap::new(),
            burials: BTreeMap::new(),
            buried_later: Vec::new(),
            sessions: BTreeMap::new(),
            vouchers: BTreeMap::new(),
            counts_at: None,
            early_comparisons: BTreeMap::new(),
            layout: None,
            suspects: BTreeSet::new(),
            config,
        };
        let known = known.into_iter().map(|write| (write, true));
        for (write, is_stored) in known.chain(journal.into_iter().map(|write| (write, false))) {
            node.replica.restore(&write, is_stored);
            match write {
                Write::Hint(owner, key, state) => node.hints.insert(owner, key, state),
                Write::HintEnded(owner, key) => node.hints.remove(owner, &key),
                Write::State(..) | Write::Floor(_) | Write::Collected(_) => {}
            }
        }
        node.replica.publish();
        node.counts_at = (!node.replica.count(COUNTED_AT_ONCE)).then_some(now);
        node.hints.retry_at = (!node.hints.is_empty()).then_some(now);
        node
    }

    /// The shortest journal that restores this node. The host may replace the journal by it when all writes are durable.
    pub fn journal(&self) -> impl Iterator<Item = Write<V>> {
        let states = self.states().map(|(key, state)| Write::State(key, state));
        let hints = self.hints().map(|(to, key, state)| (to, key.clone(), state.clone()));
        let hints = hints.map(|(owner, key, state)| Write::Hint(owner, key, state));
        states.chain(hints).chain([Write::Floor(self.replica.floor())])
    }

    /// The keys that this node has as a replica, with tombstones.
    pub fn states(&self) -> impl Iterator<Item = (Key, KeyState<V>)> {
        self.replica.within(&KeyRange::default())
    }

    /// What this node knows of a key as a replica. Other replicas may know more: use [`Request::Read`].
    pub fn state(&self, key: &[u8]) -> Option<KeyState<V>> {
        self.replica.state(key)
    }

    /// Where this node keeps its keys.
    pub fn storage(&self) -> &S {
        self.replica.storage()
    }

    /// The hints that this node keeps, with the replicas that miss them.
    pub fn hints(&self) -> impl Iterator<Item = (NodeId, &Key, &KeyState<V>)> {
        self.hints.iter()
    }

    /// This node.
    pub fn id(&self) -> NodeId {
        self.config.id
    }

    /// The keys that this node has as a replica. The numbers are too small until the node has counted its keys after a start.
    pub fn usage(&self) -> Usage {
        self.replica.usage
    }

    /// The name of this node in the values that it updates. A node that gave a key away has forgotten its own updates, so each layout gets a new name.
    pub(crate) fn actor(&self) -> NodeId {
        NodeId(self.run.0.wrapping_add(self.layout.as_ref().map_or(0, |layout| layout.epoch << 32)))
    }

    /// The number of operations that this node coordinates at the moment. Those whose clients have their answer count too, until all replicas
    /// have answered.
    pub fn unfinished(&self) -> usize {
        self.writes.len() + self.reads.len() + self.burials.len() + self.sessions.len()
    }

    /// The time of day.
    pub(crate) fn time_of_day(&self, now: Instant) -> Duration {
        self.config.origin + now.since(Instant(0))
    }

    /// When an operation that begins now stops waiting.
    pub(crate) fn deadline(&self, now: Instant) -> Instant {
        now + self.config.timeout.max(Duration::from_millis(1))
    }

    pub(crate) fn token(&mut self) -> Token {
        self.tokens += 1;
        Token { run: self.run, number: self.tokens }
    }

    /// Sends a message when every write up to `after` is on disk. Messages to this node itself follow the same rule.
    pub(crate) fn send(
        &mut self,
        after: Ticket,
        to: NodeId,
        message: Message<V>,
        out: &mut Out<Self>,
    ) {
        if to != self.config.id {
            out.send_after(after, to, message);
        } else if after <= self.durable {
            self.own.push_back(message);
        } else {
            let at = self.own_later.partition_point(|(ticket, _)| *ticket <= after);
            self.own_later.insert(at, (after, message));
        }
    }

    fn request(&mut self, request: Request<V>, now: Instant, out: &mut Out<Self>) {
        match request {
            Request::Write { id, key, change, place, acks } => {
                self.change((id, key), change, (place, acks), now, out);
            }
            Request::Update { id, key, operation, place, answers, acks } => {
                if !place.replicas.contains(&self.config.id) {
                    return Self::refuse(id, Refusal::NoReplica(place.replicas), out);
                }
                if let Some(refusal) = refusal(&place, acks) {
                    return Self::refuse(id, refusal, out);
                }
                let owners = place.owners(self.layout.as_ref(), &key);
                if refusal(&place, answers).is_none()
                    && owners.is_quorum(answers, |node| node == self.config.id)
                {
                    let seen = Order::Local;
                    return self.update((id, key), &operation, (place, acks), seen, now, out);
                }
                let goal = Goal::Update(operation, acks);
                self.read(Reading::new(id, key, place, answers, goal, self.deadline(now)), out);
            }
            Request::Read { id, key, place, answers, settle } => {
                let goal = if settle { Goal::Settle } else { Goal::Tell };
                self.read(Reading::new(id, key, place, answers, goal, self.deadline(now)), out);
            }
            Request::Expire { key, place } => self.expire(key, place, now, out),
            Request::Collect { id, key, place } => self.collect(id, key, place, now, out),
            Request::Compare { with, range } => self.compare(with, range, now, out),
        }
    }

    fn receive(&mut self, from: NodeId, message: Message<V>, now: Instant, out: &mut Out<Self>) {
        let latest = self.time_of_day(now) + self.config.max_drift;
        let newest = message.newest().map_or(Duration::ZERO, |stamp| stamp.wall);
        if newest > latest {
            let ahead = newest - self.time_of_day(now);
            out.event(Event::WrongClock { from, ahead });
            if !self.clock_may_step {
                return;
            }
        }
        match message {
            Message::Store { token, key, state, voucher } => {
                self.store(from, token, key, &state, voucher, out);
            }
            Message::Stored { token, stamp } => self.stored(from, token, stamp, now, out),
            Message::Doubt { token, floor, voucher } => {
                self.doubted(from, token, floor, voucher, now, out);
            }
            Message::Hint { owner, key, state } => self.keep(owner, key, state, now, out),
            Message::Fetch { token, key } => {
                let (after, state) = self.replica.fetch(&key);
                self.send(after, from, Message::Fetched { token, state }, out);
            }
            Message::Fetched { token, state } => self.fetched(from, token, state, now, out),
            Message::Bury { token, key, stamp, replica } => {
                self.bury(from, token, key, stamp, replica, out);
            }
            Message::Buried { token } => self.buried(from, token, now, out),
            Message::Forget { key, stamp } => {
                let voucher = self.token();
                self.replica.forget(key, stamp, voucher, out);
            }
            Message::Compare { .. } if !self.replica.is_counted() => {
                self.early_comparisons.insert(from, message);
            }
            Message::Compare { token, range, hash } => {
                let (difference, voucher) =
                    (self.replica.differs(&range, hash), self.replica.voucher());
                let answer = Message::Compared { token, difference, voucher };
                self.send(out.last_ticket(), from, answer, out);
            }
            Message::Compared { token, difference, voucher } => {
                self.compared(from, token, difference, voucher, now, out);
            }
        }
    }
}

impl<V: Update, S: Storage<V>> Protocol for Node<V, S> {
    type Message = Message<V>;
    type Request = Request<V>;
    type Write = Write<V>;
    type Event = Event<V>;

    fn step(&mut self, now: Instant, input: Input<Self>, out: &mut Out<Self>) {
        match input {
            Input::Request(request) => self.request(request, now, out),
            Input::Received { from, message } => self.receive(from, message, now, out),
            Input::Durable(ticket) => {
                self.durable = ticket;
                self.replica.durable(ticket);
                let ready = self.own_later.partition_point(|(after, _)| *after <= ticket);
                self.own.extend(self.own_later.drain(..ready).map(|(_, message)| message));
            }
            Input::Timeout => {
                self.end_operations(now, out);
                self.end_burials(now, out);
                self.retry_hints(now, out);
                self.continue_comparisons(now, out);
                if self.counts_at.is_some_and(|at| at <= now) {
                    let is_done = self.replica.count(COUNTED_AT_ONCE);
                    self.counts_at =
                        (!is_done).then_some(now + self.config.pace.max(Duration::from_micros(1)));
                    for (from, message) in std::mem::take(&mut self.early_comparisons) {
                        self.receive(from, message, now, out);
                    }
                }
            }
        }
        loop {
            self.answer_burials(out);
            let Some(message) = self.own.pop_front() else { break };
            self.receive(self.config.id, message, now, out);
        }
    }

    fn next_timeout(&self) -> Option<Instant> {
        if !self.own.is_empty() {
            return Some(Instant(0)); // left by `adopt`
        }
        let write = self.writes.first_key_value().map(|(_, writing)| writing.deadline);
        let read = self.reads.first_key_value().map(|(_, reading)| reading.deadline);
        let burial = self.burials.first_key_value().map(|(_, burial)| burial.deadline);
        let session = self.sessions.values().map(|session| session.wakes).min();
        [write, read, burial, session, self.hints.retry_at, self.counts_at]
            .into_iter()
            .flatten()
            .min()
    }
}
