//! One replica: answers clients, applies writes in causal order, and repairs what was lost on the way.

use crate::log::{Log, MOST_SENT};
use crate::{
    Action, Answer, Call, Error, Event, HoldBack, Message, Origin, Refusal, Request, State, Token,
    Update, Version, Write,
};
use bytes::Bytes;
use quorate_base::{Input, Instant, NodeId, Out, Protocol, Ticket, mutant};
use quorate_clock::{ClockError, Dot, HybridClock, HybridStamp, VectorClock};
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

/// The longest pause between two fetches that bring nothing, in exchange intervals.
const LONGEST_PAUSE: u32 = 32;

/// The settings of a replica.
///
/// ```
/// use quorate_causal::{Config, Origin};
/// use quorate_clock::NodeId;
/// use std::time::Duration;
///
/// let config = Config {
///     id: NodeId(1),
///     peers: [NodeId(2), NodeId(3)].into(),
///     origin: Origin { cluster: 7, epoch: 0 },
///     exchange_interval: Duration::from_millis(100),
///     clock_start: Duration::from_secs(1_800_000_000),
///     max_drift: Duration::from_millis(500),
/// };
/// assert!(!config.peers.contains(&config.id));
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Config {
    /// The id of this replica. A replica that lost its disk needs a new one.
    pub id: NodeId,
    /// The other replicas. The replica itself is ignored.
    pub peers: BTreeSet<NodeId>,
    /// The cluster and its epoch, the same on all replicas.
    pub origin: Origin,
    /// The time between two exchanges of frontiers while they differ; a millisecond at least. A lost message costs up to two of them.
    pub exchange_interval: Duration,
    /// The time of day at [`Instant`] 0, since any date that all replicas agree on.
    pub clock_start: Duration,
    /// The greatest difference between the clocks of two replicas. Writes with a later stamp have to wait.
    pub max_drift: Duration,
}

/// One replica. See the crate's documentation.
///
/// ```
/// use quorate_base::{Input, Instant, Ticket, Turn};
/// use quorate_causal::{Action, Call, Config, Event, Origin, Replica, Request};
/// use quorate_clock::NodeId;
/// use std::time::Duration;
///
/// let config = Config {
///     id: NodeId(1),
///     peers: [NodeId(2)].into(),
///     origin: Origin { cluster: 7, epoch: 0 },
///     exchange_interval: Duration::from_millis(100),
///     clock_start: Duration::ZERO,
///     max_drift: Duration::from_millis(500),
/// };
/// let mut replica = Turn::new(Replica::start(config, &[], Instant(0)));
///
/// let (key, action, wait) = ("greeting".into(), Action::Write("hi".into()), Duration::ZERO);
/// let write = Request::Call(Call { id: 1, key, action, token: None, wait });
/// assert!(replica.absorb(Instant(0), [Input::Request(write)]).events.is_empty()); // first the disk
///
/// // The host persists the writes of a turn and then reports that they are durable.
/// let batch = replica.absorb(Instant(1), [Input::Durable(Ticket(1))]);
/// let [Event::Answered { id: 1, outcome: Ok(answer) }] = &batch.events[..] else { panic!() };
/// assert_eq!(answer.token.known.get(NodeId(1)), 1);
/// assert_eq!(batch.sends[0].0, NodeId(2));
/// ```
#[derive(Clone, Debug)]
pub struct Replica {
    config: Config,
    clock: HybridClock,
    /// What clients see. All of it is on the disk.
    state: State,
    /// All writes in the journal, also those on their way to the disk.
    journaled: VectorClock,
    /// Records on their way to the disk, with the number of the call that waits for it.
    unsynced: VecDeque<(Ticket, Write, Option<u64>)>,
    /// Writes of this turn, which all peers get.
    made: Vec<Update>,
    /// Writes whose past is not complete.
    held: HoldBack,
    log: Log,
    /// Calls whose tokens name writes that are not applied yet, with their deadlines.
    waiting: Vec<(Instant, Call)>,
    /// The time of the next exchange; `None` while all frontiers are equal.
    exchange_at: Option<Instant>,
    /// Fetches since one brought something, and the earliest time of the next one.
    fetches: u32,
    fetch_at: Instant,
    /// Set when others remember more writes of this replica than itself.
    forgotten: Option<ClockError>,
}

impl Replica {
    /// Starts a replica from its journal, whose oldest record comes first.
    pub fn start(config: Config, journal: &[Write], now: Instant) -> Replica {
        let first = HybridStamp { wall: Duration::ZERO, logical: 0, node: config.id };
        let mut replica = Replica {
            clock: HybridClock::resume(first, config.max_drift),
            state: State::default(),
            journaled: VectorClock::default(),
            unsynced: VecDeque::new(),
            made: Vec::new(),
            held: HoldBack::default(),
            log: Log::default(),
            waiting: Vec::new(),
            exchange_at: Some(now),
            fetches: 0,
            fetch_at: now,
            forgotten: None,
            config,
        };
        replica.set_peers(replica.config.peers.clone());
        for write in journal {
            // Conflicts were reported before the restart.
            replica.apply(write.clone());
        }
        replica.journaled = replica.state.frontier.clone();
        let newest = replica.state.newest_stamp().unwrap_or(first);
        let last = HybridStamp { node: replica.config.id, ..newest };
        replica.clock = HybridClock::resume(last, replica.config.max_drift);
        replica
    }

    /// The data. All of it is on the disk.
    pub fn state(&self) -> &State {
        &self.state
    }

    /// The shortest journal with the same effect as all durable records. A host may replace those by this one.
    pub fn journal(&self) -> Vec<Write> {
        let log = self.log.updates().cloned().map(Write::Update);
        std::iter::once(Write::State(self.state.clone())).chain(log).collect()
    }

    /// The number of writes that a peer is known to have and this replica has not applied. `None` after a start, until a peer has
    /// answered.
    pub fn behind(&self) -> Option<u64> {
        self.log.behind(&self.state.frontier)
    }

    /// The number of writes in memory because some peer may lack them.
    pub fn logged(&self) -> usize {
        self.log.updates().len()
    }

    /// The number of writes that arrived and wait for their past.
    pub fn held(&self) -> usize {
        self.held.len()
    }

    fn set_peers(&mut self, mut peers: BTreeSet<NodeId>) {
        peers.remove(&self.config.id);
        if !self.log.peers().eq(peers.iter().copied()) {
            // The past of what is held may be lost with the disk of a former peer. Everything else is fetched again.
            self.held.clear();
            self.log.set_peers(peers);
        }
    }

    fn interval(&self) -> Duration {
        self.config.exchange_interval.max(Duration::from_millis(1))
    }

    fn time_of_day(&self, now: Instant) -> Duration {
        self.config.clock_start + now.since(Instant(0))
    }

    /// Answers the calls whose tokens are reached, or whose time is over.
    fn serve(&mut self, now: Instant, out: &mut Out<Replica>) {
        for (deadline, call) in std::mem::take(&mut self.waiting) {
            let id = call.id;
            let error = match self.obstacle(&call) {
                Some(Error::Missing { .. }) if deadline > now => {
                    self.waiting.push((deadline, call));
                    continue;
                }
                Some(Error::Missing { .. }) if mutant!(CAUSAL_633_OLD_VALUE_AT_DEADLINE) => None,
                error => error,
            };
            let done = error.map_or_else(|| self.perform(now, call, out), Err);
            if let Err(error) = done {
                out.event(Event::Answered { id, outcome: Err(error) });
            }
        }
    }

    /// Why a call cannot be answered now.
    fn obstacle(&self, call: &Call) -> Option<Error> {
        if let Some(error) = self.forgotten {
            return Some(Error::Clock(error));
        }
        let ignores = mutant!(CAUSAL_631_WRITE_WITHOUT_TOKEN) && call.action != Action::Read;
        let token = call.token.as_ref().filter(|_| !ignores)?;
        if let Err(error) = token.check(self.config.origin) {
            return Some(Error::Token(error));
        }
        let frontier = &self.state.frontier;
        let write = token.known.newest().find(|write| !frontier.contains(*write))?;
        Some(Error::Missing { write, applied: frontier.get(write.node) })
    }

    /// Answers a read. A write is answered when it is on the disk.
    fn perform(&mut self, now: Instant, call: Call, out: &mut Out<Replica>) -> Result<(), Error> {
        let value = match call.action {
            Action::Read => {
                self.answer(call.id, self.state.get(&call.key).cloned(), out);
                return Ok(());
            }
            Action::Write(value) => Some(value),
            Action::Delete => None,
        };
        let update = self.make(now, call.key, value).map_err(Error::Clock)?;
        self.made.push(update.clone());
        self.write(Write::Update(update), Some(call.id), out);
        Ok(())
    }

    fn answer(&self, id: u64, version: Option<Version>, out: &mut Out<Replica>) {
        let token = Token { origin: self.config.origin, known: self.state.frontier.clone() };
        out.event(Event::Answered { id, outcome: Ok(Answer { version, token }) });
    }

    /// Numbers and stamps a new write.
    fn make(
        &mut self,
        now: Instant,
        key: Bytes,
        value: Option<Bytes>,
    ) -> Result<Update, ClockError> {
        let stamp = self.clock.tick(self.time_of_day(now))?;
        let dot = self.journaled.clone().increment(self.config.id)?;
        let mut past = match mutant!(CAUSAL_634_PAST_OF_ONE_REPLICA) {
            true => VectorClock::default(),
            false => self.state.frontier.clone(),
        };
        // The previous write may still be on its way to the disk.
        past.insert(Dot { counter: dot.counter - 1, ..dot });
        Ok(Update { key, version: Version { dot, stamp, value }, past })
    }

    /// Adds a record to the journal. It is applied when it is durable.
    fn write(&mut self, write: Write, call: Option<u64>, out: &mut Out<Replica>) {
        match &write {
            Write::Update(update) => self.journaled.insert(update.version.dot),
            Write::State(state) => self.journaled.merge(&state.frontier),
        }
        let ticket = out.write(write.clone());
        if mutant!(CAUSAL_637_VISIBLE_BEFORE_DISK) {
            return self.finish(write, call, out);
        }
        if call.is_none() {
            (self.fetches, self.fetch_at) = (0, Instant(0));
        }
        self.unsynced.push_back((ticket, write, call));
    }

    /// Applies a durable record, and answers the call that made it.
    fn finish(&mut self, write: Write, call: Option<u64>, out: &mut Out<Replica>) {
        let version = match &write {
            Write::Update(update) => Some(update.version.clone()),
            Write::State(_) => None,
        };
        self.apply(write).into_iter().for_each(|conflict| out.event(conflict));
        if let Some(id) = call {
            self.answer(id, version, out);
        }
    }

    /// Applies a record, and returns the conflicts.
    fn apply(&mut self, write: Write) -> Vec<Event> {
        let update = match write {
            Write::State(state) => return self.state.merge(state),
            Write::Update(update) => update,
        };
        self.log.add(update.clone());
        // After a restart, the state of the journal may contain the write already.
        let is_new = !self.state.frontier.contains(update.version.dot);
        is_new.then(|| self.state.apply(update)).flatten().into_iter().collect()
    }

    fn receive(&mut self, now: Instant, from: NodeId, message: Message, out: &mut Out<Replica>) {
        let (node, known) = (self.config.id, self.journaled.get(self.config.id));
        let claimed = message.writes_of(node);
        if !self.log.has_peer(from) {
            return out.event(Event::Refused { from, why: Refusal::Stranger });
        }
        if claimed > known {
            let error = ClockError::ForgottenEvents { node, claimed, known };
            self.forgotten = Some(error);
            return out.event(Event::Refused { from: node, why: Refusal::Clock(error) });
        }
        match message {
            Message::Updates(updates) => {
                let last = updates.get(MOST_SENT - 1).map(|update| update.version.dot);
                updates.into_iter().for_each(|update| self.hold(from, update, out));
                self.release(now, out);
                if last.is_some_and(|last| self.journaled.contains(last)) {
                    out.send(from, Message::Fetch { known: self.journaled.clone() });
                }
            }
            Message::Frontier { applied, asks } => {
                self.log.confirm(from, &applied);
                if asks {
                    let applied = self.state.frontier.clone();
                    out.send(from, Message::Frontier { applied, asks: false });
                }
            }
            Message::Fetch { known } => {
                let missing = self.log.repair(&known, &self.state);
                missing.into_iter().for_each(|message| out.send(from, message));
            }
            Message::State(state) => {
                if self.journaled.includes(&state.frontier) {
                    return;
                }
                let newest = state.newest_stamp();
                if newest.is_none_or(|stamp| self.follow(now, from, stamp, out)) {
                    self.write(Write::State(state), None, out);
                    self.release(now, out);
                }
            }
        }
    }

    /// Keeps a new write until its past is complete.
    fn hold(&mut self, from: NodeId, update: Update, out: &mut Out<Replica>) {
        let Version { dot, stamp, .. } = update.version;
        if self.journaled.contains(dot) {
            return;
        }
        let names_previous = update.past.get(dot.node).checked_add(1) == Some(dot.counter);
        if !names_previous || stamp.node != dot.node {
            return out.event(Event::Refused { from, why: Refusal::Malformed });
        }
        self.held.hold(update, &self.journaled);
    }

    /// Writes everything whose past is complete.
    fn release(&mut self, now: Instant, out: &mut Out<Replica>) {
        while let Some(update) = self.held.release(&self.journaled) {
            let stamp = update.version.stamp;
            if self.follow(now, stamp.node, stamp, out) {
                self.write(Write::Update(update), None, out);
            }
        }
    }

    /// Makes sure that later writes of this replica get a later stamp than this one. A stamp that is too far ahead is refused.
    fn follow(
        &mut self,
        now: Instant,
        from: NodeId,
        stamp: HybridStamp,
        out: &mut Out<Replica>,
    ) -> bool {
        if mutant!(CAUSAL_635_OWN_CLOCK_ONLY) {
            return true;
        }
        let followed = self.clock.receive(stamp, self.time_of_day(now));
        if let Err(error) = followed {
            out.event(Event::Refused { from, why: Refusal::Clock(error) });
        }
        followed.is_ok()
    }

    /// Compares frontiers with the peers, and fetches what is missing from one of them.
    fn exchange(&mut self, now: Instant, out: &mut Out<Replica>) {
        for to in self.log.different(&self.state.frontier) {
            let applied = self.state.frontier.clone();
            out.send(to, Message::Frontier { applied, asks: true });
        }
        let ahead = self.log.ahead(&self.journaled);
        if !ahead.is_empty() && self.fetch_at <= now {
            // Each time another one, since some may be unreachable. And ever later, since a large state may be on its way.
            let to = ahead[self.fetches as usize % ahead.len()];
            let pause = LONGEST_PAUSE.min(1 << self.fetches.min(31));
            self.fetch_at = now + self.interval().saturating_mul(pause);
            self.fetches = self.fetches.saturating_add(1);
            out.send(to, Message::Fetch { known: self.journaled.clone() });
        }
    }
}

impl Message {
    /// How many writes of a replica exist according to this message.
    fn writes_of(&self, node: NodeId) -> u64 {
        match self {
            Message::Updates(updates) => {
                let dots = updates.iter().map(|update| update.version.dot);
                dots.filter(|dot| dot.node == node).map(|dot| dot.counter).max().unwrap_or(0)
            }
            Message::Frontier { applied: known, .. } | Message::Fetch { known } => known.get(node),
            Message::State(state) => state.frontier.get(node),
        }
    }
}

impl Protocol for Replica {
    type Message = Message;
    type Request = Request;
    type Write = Write;
    type Event = Event;

    fn step(&mut self, now: Instant, input: Input<Replica>, out: &mut Out<Replica>) {
        match input {
            // The end of this turn answers it, unless it has to wait for its token.
            Input::Request(Request::Call(call)) => self.waiting.push((now + call.wait, call)),
            Input::Request(Request::Peers(peers)) => self.set_peers(peers),
            Input::Received { .. } if self.forgotten.is_some() => {}
            Input::Received { from, message } => self.receive(now, from, message, out),
            Input::Durable(ticket) => {
                while self.unsynced.front().is_some_and(|(written, ..)| *written <= ticket) {
                    let (_, write, call) =
                        self.unsynced.pop_front().expect("the queue is not empty");
                    self.finish(write, call, out);
                }
            }
            Input::Timeout => {
                if self.exchange_at.is_some_and(|at| at <= now) {
                    self.exchange_at = None;
                    self.exchange(now, out);
                }
            }
        }
    }

    /// Answers waiting calls, sends new writes and sets the timer, once for a whole batch.
    fn settle(&mut self, now: Instant, out: &mut Out<Replica>) {
        self.serve(now, out);
        let made = std::mem::take(&mut self.made);
        if !made.is_empty() {
            let early = mutant!(CAUSAL_636_SENT_BEFORE_DISK);
            let ticket = if early { Ticket(0) } else { out.last_ticket() };
            for to in self.log.peers() {
                out.send_after(ticket, to, Message::Updates(made.clone()));
            }
        }
        if self.forgotten.is_some() || self.log.different(&self.state.frontier).is_empty() {
            self.exchange_at = None;
        } else if self.exchange_at.is_none() {
            self.exchange_at = Some(now + self.interval());
        }
    }

    fn next_timeout(&self) -> Option<Instant> {
        let deadlines = self.waiting.iter().map(|(deadline, _)| *deadline);
        deadlines.chain(self.exchange_at).min()
    }
}
