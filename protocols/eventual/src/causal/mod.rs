//! One replica of a causal keyspace. It has all keys, takes writes without asking another replica, and applies each write after the writes before it.
//!
//! # The rules
//!
//! 1. Each replica has an *actor id* that no other replica ever had. A write has a number among the writes of its actor, and names its *past*: all writes
//!    that its replica had.
//! 2. A replica applies a write when it has the whole past. So one number for each actor describes what a replica has: its *frontier*.
//! 3. A write is visible, answered and sent when it is on the local disk.
//! 4. A write stays in a log on disk until all replicas have confirmed it. The write is then *stable*. A replica that lacks writes fetches them from any peer.
//! 5. A question waits until the frontier includes the dependencies of its session. The answer names the writes that are not stable, so tokens stay small.
//! 6. A write keeps what its session had seen in other keyspaces. Whoever reads the key takes these dependencies over.
//! 7. Replicas work together only within one epoch of the layout. Tokens name the epoch, so a former replica that missed its removal cannot answer.
//!
//! `questions.rs` answers clients, `exchange.rs` replicates writes, `moves.rs` adds and removes replicas, and `sweep.rs` frees the space of deleted keys.

mod exchange;
mod message;
mod moves;
mod progress;
mod questions;
mod records;
mod sweep;

pub(crate) use message::{CAUSAL, clock, dependencies, put_clock, put_dependencies};
pub use message::{CausalMessage, CopiedPage, Frontier, Reply};
pub use progress::Progress;

use crate::ask::Told;
use crate::message::{Body, Event, Message};
use crate::replica::Start;
use crate::storage::{Store, layout_entry, read};
use crate::{KeyState, Node, Upkeep, Value};
use bytes::Bytes;
use quorate_base::{Instant, NodeId, Out, Ticket, mutant};
use quorate_causal::{Dependencies, HoldBack, Update};
use quorate_clock::{Dot, HybridClock, HybridStamp, VectorClock};
use quorate_engine::{Engine, EngineError};
use quorate_quorum::{Config, Usage};
use quorate_ring::Layout;
use records::{Content, Floor, Identity, Records, Summary};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// An entry of the journal that is not durable yet.
struct Pending {
    ticket: Ticket,
    entry: Bytes,
    /// The write that the entry stores.
    update: Option<Update>,
}

/// A key with the dependencies of its value in other keyspaces.
#[derive(Clone, Default)]
struct Stored {
    state: Option<KeyState<Value>>,
    elsewhere: Dependencies,
}

/// The keys of a causal keyspace that one [`Node`] stores.
pub(crate) struct CausalReplica<E: Engine> {
    config: Config,
    upkeep: Upkeep,
    layout: Layout,
    store: Store<E>,
    /// `None` until the first layout is adopted.
    identity: Option<Identity>,
    /// Describes all writes in the journal, also those that are not durable yet.
    summary: Summary,
    /// The last write of each actor that has left the log.
    pruned: VectorClock,
    /// The durable writes, which are the ones that clients see.
    progress: Progress,
    pending: VecDeque<Pending>,
    /// The keys that pending entries change, each with the last of these entries.
    changed: BTreeMap<Bytes, (Ticket, Stored)>,
    held: HoldBack,
    questions: questions::Questions,
    exchange: exchange::Exchange,
    moves: moves::Moves<E::View>,
    sweep: sweep::Sweep,
    /// When the next warning about a wrong clock may be given.
    warns_at: Instant,
    /// The time of day at `Instant(0)` for the sweep: see [`Node::set_origin`].
    cautious: Duration,
}

impl<E: Engine> CausalReplica<E> {
    /// Starts a replica under `known` or under its stored layout, whichever is newer. [`CausalReplica::adopt`] must be called next.
    pub fn start(start: Start<E>, keyspace: u64, known: &Layout) -> Result<Self, EngineError> {
        let Start { config, upkeep, engine, applied, tail, mut dice } = start;
        let store = Store::open(engine, applied)?;
        for entry in &tail {
            store.apply(entry).map_err(|error| EngineError(error.to_string()))?;
        }
        store.publish();
        let stored = store.layout()?.filter(|stored| stored.epoch > known.epoch);
        let mut replica = CausalReplica {
            layout: stored.unwrap_or_else(|| known.clone()),
            identity: Identity::read(&store.view())?,
            summary: Summary::default(),
            pruned: Default::default(),
            progress: Progress::new(keyspace),
            pending: VecDeque::new(),
            changed: BTreeMap::new(),
            held: HoldBack::default(),
            questions: Default::default(),
            exchange: exchange::Exchange::new(dice.next_u64()),
            moves: Default::default(),
            sweep: Default::default(),
            warns_at: Instant(0),
            cautious: config.origin,
            config,
            upkeep,
            store,
        };
        if replica.is_complete() {
            replica.load();
        }
        replica.store.failure().map_or(Ok(replica), Err)
    }

    /// Reads what the engine says about its keys. No entry that changes them may be pending.
    fn load(&mut self) {
        let view = self.store.view();
        self.summary = self.store.checked(Summary::read(&view)).unwrap_or_default();
        let Floor { pruned, collected } =
            self.store.checked(Floor::read(&view)).unwrap_or_default();
        let (applied, stable) = (self.summary.frontier.clone(), pruned.clone());
        let has_elsewhere = records::has_elsewhere(&view);
        self.progress = Progress { applied, stable, collected, has_elsewhere, ..self.progress };
        self.pruned = pruned;
    }

    pub fn store(&self) -> &Store<E> {
        &self.store
    }

    pub fn layout(&self) -> &Layout {
        &self.layout
    }

    pub fn usage(&self) -> Usage {
        self.summary.usage
    }

    /// What clients see; `None` while the replica answers no reads.
    pub fn progress(&self) -> Option<&Progress> {
        self.serves().then_some(&self.progress)
    }

    /// True if all questions have their answers, and all entries are durable.
    pub fn is_idle(&self) -> bool {
        self.questions.is_empty() && self.pending.is_empty()
    }

    /// Follows a layout from now on.
    pub fn adopt(&mut self, layout: &Layout, now: Instant, out: &mut Out<Node<E>>) {
        self.layout = layout.clone();
        self.progress.epoch = layout.epoch;
        self.journal(layout_entry(layout), None, out);
        // The past of a held write may be lost with a former replica. Everything else is fetched again.
        self.held.clear();
        self.plan_move(now, out);
        self.meet_peers(now);
        self.sweep = sweep::Sweep::default();
        self.sweep.keys_changed(now + self.upkeep.step);
        self.answer_due(now, out);
    }

    /// Applies all entries up to this one to the engine, and sends the writes of this replica among them.
    pub fn durable(&mut self, ticket: Ticket, now: Instant, out: &mut Out<Node<E>>) {
        let (mut own, mut oldest, mut writes) = (Vec::new(), None, 0);
        while !self.is_durable(ticket) {
            let Some(Pending { entry, update, .. }) = self.pending.pop_front() else { break };
            self.store.apply(&entry).expect("this replica has written the entry");
            let Some(update) = update else { continue };
            self.progress.applied.insert(update.version.dot);
            if self.identity.is_some_and(|it| it.actor == update.version.dot.node) {
                own.push(update);
            } else {
                (oldest, writes) = (oldest.or(Some(update.version.stamp.wall)), writes + 1);
            }
        }
        self.store.publish();
        self.changed.retain(|_, (changed, _)| *changed > ticket);
        if let Some(oldest) = oldest {
            let lag = self.time_of_day(now).saturating_sub(oldest);
            out.event(Event::Replicated { writes, lag });
        }
        self.push(own, out);
        self.continue_move(now, out);
        self.frontiers_changed(now, out);
    }

    /// Does the work that is due.
    pub fn wake(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        self.answer_due(now, out);
        self.continue_move(now, out);
        self.continue_exchange(now, out);
        self.continue_sweep(now, out);
    }

    /// When the next work is due.
    pub fn wakes(&self) -> Option<Instant> {
        let times =
            [self.questions.wakes(), self.exchange.wakes, self.next_copy(), self.sweep.wakes];
        times.into_iter().flatten().min()
    }

    /// Handles a message of the current epoch.
    pub fn receive(
        &mut self,
        from: NodeId,
        message: CausalMessage,
        now: Instant,
        out: &mut Out<Node<E>>,
    ) {
        if !self.exchange.peers.contains_key(&from) {
            return;
        }
        match message {
            CausalMessage::Frontier(frontier) => self.confirmed(from, frontier, now, out),
            CausalMessage::Page(page) => self.store_page(from, page, now, out),
            _ if !self.is_complete() => {}
            CausalMessage::Updates { updates, wants } => {
                self.receive_updates(from, updates, wants, now, out)
            }
            CausalMessage::Fetch { known } => self.send_missing(from, &known, out),
            CausalMessage::AskPage { most, start } => self.send_page(from, most, start, out),
        }
    }

    /// The key as the journal has it.
    fn stored(&self, key: &Bytes) -> Stored {
        if let Some((_, stored)) = self.changed.get(key) {
            return stored.clone();
        }
        let view = self.store.view();
        let state = self.store.checked(read(&view, key)).flatten();
        let elsewhere = self.store.checked(self.progress.elsewhere(&view, key, state.is_some()));
        Stored { state, elsewhere: elsewhere.unwrap_or_default() }
    }

    /// A stamp above those of all writes that this replica has. Causal order needs that, however wrong the clock of another replica is.
    fn next_stamp(&mut self, actor: NodeId, now: Instant) -> HybridStamp {
        let last = HybridStamp { node: actor, ..self.summary.newest };
        let mut clock = HybridClock::resume(last, Duration::MAX);
        let next_nanosecond =
            HybridStamp { wall: last.wall + Duration::from_nanos(1), logical: 0, node: actor };
        clock.tick(self.time_of_day(now)).unwrap_or(next_nanosecond)
    }

    /// Numbers a write of this replica, and adds it to the journal.
    fn make(
        &mut self,
        key: Bytes,
        stamp: HybridStamp,
        (known, content): (Stored, Content),
        now: Instant,
        out: &mut Out<Node<E>>,
    ) -> Dot {
        let mut past = self.summary.frontier.clone();
        let dot = Dot { node: stamp.node, counter: past.get(stamp.node) + 1 };
        if mutant!(CAUSAL_940_PAST_OF_ONE_ACTOR) {
            past = Default::default();
            past.insert(Dot { counter: dot.counter - 1, ..dot });
        }
        let version = quorate_causal::Version { dot, stamp, value: Some(content.encode()) };
        let update = Update { key, version, past };
        if mutant!(CAUSAL_942_SENT_BEFORE_DISK) {
            self.push(vec![update.clone()], out);
        }
        self.apply(update, known, content, now, out);
        dot
    }

    /// Adds a write to the journal, whose past is there. One entry has the new state of the key, the write for the log, and the new frontier.
    fn apply(
        &mut self,
        update: Update,
        known: Stored,
        content: Content,
        now: Instant,
        out: &mut Out<Node<E>>,
    ) {
        let (key, Content { delta, mut elsewhere }) = (update.key.clone(), content);
        let mut state = known.state.clone().unwrap_or_else(|| delta.clone());
        state.merge(&delta);
        // A write that replaces the whole value replaces its dependencies, too.
        if state != delta {
            elsewhere.merge(&known.elsewhere);
        }
        if mutant!(CAUSAL_944_DEPENDENCIES_STAY_BEHIND) {
            elsewhere = Dependencies::default();
        }
        let summary = &mut self.summary;
        let usage = summary.usage.plus(Usage::of(&key, Some(&state)));
        summary.usage = usage.minus(Usage::of(&key, known.state.as_ref()));
        summary.frontier.insert(update.version.dot);
        let is_own = self.identity.is_some_and(|it| it.actor == update.version.dot.node);
        if is_own || !mutant!(CAUSAL_943_OWN_CLOCK_ONLY) {
            summary.newest = summary.newest.max(update.version.stamp);
        }
        let mut records = Records::default();
        records.state(&key, Some(&state));
        if !elsewhere.is_empty() || !known.elsewhere.is_empty() {
            self.progress.has_elsewhere = true;
            records.elsewhere(&key, &elsewhere);
        }
        records.log(&update);
        records.summary(&self.summary);
        let ticket = self.journal(records.entry(), Some(update), out);
        if crate::replica::may_end(&state) {
            self.sweep.keys_changed(now + self.upkeep.step);
            self.sweep.awaits = ticket;
        }
        self.changed.insert(key, (ticket, Stored { state: Some(state), elsewhere }));
        if std::mem::take(&mut self.exchange.must_prune) {
            self.prune(out);
        }
    }

    fn journal(
        &mut self,
        entry: Vec<u8>,
        update: Option<Update>,
        out: &mut Out<Node<E>>,
    ) -> Ticket {
        let entry = Bytes::from(entry);
        let ticket = out.write(entry.clone());
        self.pending.push_back(Pending { ticket, entry, update });
        ticket
    }

    fn is_durable(&self, ticket: Ticket) -> bool {
        self.pending.front().is_none_or(|first| first.ticket > ticket)
    }

    fn send(&self, after: Ticket, to: NodeId, message: CausalMessage, out: &mut Out<Node<E>>) {
        out.send_after(
            after,
            to,
            Message { epoch: self.layout.epoch, body: Body::Causal(message) },
        );
    }

    pub fn set_origin(&mut self, origin: Duration, cautious: Duration) {
        (self.config.origin, self.cautious) = (origin, cautious);
    }

    fn cautious_time(&self, now: Instant) -> Duration {
        self.cautious + now.since(Instant(0))
    }

    fn time_of_day(&self, now: Instant) -> Duration {
        self.config.origin + now.since(Instant(0))
    }

    pub fn next_answer(&mut self) -> Option<(u64, Told)> {
        self.questions.answers.pop_front()
    }
}
