//! One replica of a causal keyspace. It has all keys, takes writes without asking another replica, and applies each write after the writes before it.
//!
//! # The rules
//!
//! 1. Each run of a replica has a random *actor id*, because a replica cannot know whether its disk has its last writes. A write has a number among the
//!    writes of its actor, and names its *past*: all writes that its replica had. It leaves out what the previous write of its actor has named.
//! 2. A replica applies a write when it has the whole past. So one number for each actor describes what a replica has: its *frontier*.
//! 3. A write is visible, answered and sent when it is on the local disk.
//! 4. A write stays in a log on disk until all replicas have confirmed it. The write is then *stable*. A replica that lacks writes fetches them from any peer.
//!    If the logs no longer have them, it merges a copy of a peer's keys with its own.
//! 5. A question waits until the frontier includes the dependencies of its session. The answer names the writes that are not stable, so tokens stay small.
//! 6. A write keeps what its session had seen in other keyspaces. Whoever reads the key takes these dependencies over.
//! 7. Replicas work together only within one epoch of the layout. Tokens name the epoch, so a former replica that missed its removal cannot answer.
//!
//! `questions.rs` answers clients, `exchange.rs` replicates writes, `log.rs` bounds the log, `catch_up.rs` makes copies, `compare.rs` compares keys,
//! `moves.rs` adds and removes replicas, and `sweep.rs` frees the space of deleted keys.

mod catch_up;
mod compare;
mod exchange;
mod log;
mod message;
mod moves;
mod note;
mod progress;
mod questions;
mod records;
mod sweep;
mod versions;

pub(crate) use log::LEAST_LOG_LIMIT;
pub(crate) use message::{CAUSAL, clock, dependencies, put_clock, put_dependencies};
pub use message::{CausalMessage, CopiedPage, Frontier, Reply};
pub use progress::Progress;

use crate::ask::Told;
use crate::message::{Body, Event, Message};
use crate::replica::Start;
use crate::storage::{Store, layout_entry, read};
use crate::{KeyState, Node, Upkeep, Value};
use bytes::Bytes;
use note::{NOTE, Note};
use quorate_base::{Dice, Instant, NodeId, Out, Ticket, mutant};
use quorate_causal::{Dependencies, HoldBack, Update};
use quorate_clock::{Dot, HybridClock, HybridStamp, VectorClock};
use quorate_engine::{Engine, EngineError};
use quorate_quorum::{Config, Usage};
use quorate_ring::Layout;
use records::{Content, Floor, Identity, Marks, Records, Summary};
use std::cell::Cell;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Duration;
use versions::{has_version, without_versions};

/// The actor ids of runs. Each takes five bytes of a token. Older builds use smaller ids.
const ACTORS: Range<u64> = 1 << 28..1 << 35;

/// The writes that a replica has made since its start.
struct Run {
    actor: NodeId,
    /// The writes that the replica has applied since its last own one, with that one.
    news: VectorClock,
}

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
    /// `None` until the replica makes a write.
    run: Option<Run>,
    marks: Marks,
    log: log::Log,
    /// The bytes that the log may take, however small the keys are.
    least_log_limit: u64,
    /// Some peer may run a build that knows no copies and no comparisons.
    pub has_older_peers: Cell<bool>,
    dice: Dice,
    /// The durable writes, which are the ones that clients see.
    progress: Progress,
    pending: VecDeque<Pending>,
    /// The keys that pending entries change, each with the last of these entries.
    changed: BTreeMap<Bytes, (Ticket, Stored)>,
    held: HoldBack,
    questions: questions::Questions,
    exchange: exchange::Exchange,
    moves: moves::Moves<E::View>,
    catch_up: catch_up::CatchUp<E::View>,
    comparisons: compare::Comparisons,
    sweep: sweep::Sweep,
    /// When the next warning about a wrong clock may be given.
    warns_at: Instant,
    /// The time of day at `Instant(0)` for the sweep: see [`Node::set_origin`].
    cautious: Duration,
}

impl<E: Engine> CausalReplica<E> {
    /// Starts a replica under `known` or under its stored layout, whichever is newer. [`CausalReplica::adopt`] must be called next.
    pub fn start(
        start: Start<E>,
        (keyspace, least_log_limit): (u64, u64),
        known: &Layout,
    ) -> Result<Self, EngineError> {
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
            run: None,
            marks: Marks::default(),
            log: Default::default(),
            least_log_limit,
            has_older_peers: Cell::new(false),
            progress: Progress::new(keyspace),
            pending: VecDeque::new(),
            changed: BTreeMap::new(),
            held: HoldBack::default(),
            questions: Default::default(),
            exchange: exchange::Exchange::new(dice.next_u64()),
            moves: Default::default(),
            catch_up: catch_up::CatchUp::resume(&store.view())?,
            comparisons: Default::default(),
            sweep: Default::default(),
            warns_at: Instant(0),
            cautious: config.origin,
            config,
            upkeep,
            store,
            dice,
        };
        replica.progress.is_unsure = true;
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
        self.marks = self.store.checked(Marks::read(&view)).unwrap_or_default();
        self.progress.show(self.summary.frontier.clone(), &self.marks.covered);
        (self.progress.stable, self.progress.collected) = (pruned.clone(), collected);
        self.progress.has_elsewhere = records::has_elsewhere(&view);
        self.comparisons.floor = self.summary.frontier.clone();
        self.load_log(pruned);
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
        assert!(layout.epoch >= self.layout.epoch, "the epoch went back to {}", layout.epoch);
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
            self.progress.show_write(&update);
            if self.is_own(&update) {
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
        if self.summary.is_short && self.has_older_peers.get() {
            self.commit(Records::default(), Vec::new(), None, now, out);
        }
        self.continue_move(now, out);
        self.continue_catch_up(now, out);
        self.frontiers_changed(now, out);
    }

    /// Does the work that is due.
    pub fn wake(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        self.answer_due(now, out);
        self.continue_move(now, out);
        self.continue_catch_up(now, out);
        self.continue_exchange(now, out);
        self.continue_comparisons(now, out);
        self.continue_sweep(now, out);
    }

    /// When the next work is due.
    pub fn wakes(&self) -> Option<Instant> {
        let times =
            [self.questions.wakes(), self.exchange.wakes, self.next_copy(), self.sweep.wakes];
        times.into_iter().chain([self.next_catch_up(), self.comparisons.wakes()]).flatten().min()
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
            CausalMessage::Page(page) if page.view != NOTE => self.store_page(from, page, now, out),
            _ if !self.is_complete() => {}
            CausalMessage::Page(page) => match Note::decode(&page) {
                Ok(Note::Forgotten(stable)) => {
                    self.progress
                        .forgotten
                        .merge(&progress::beyond(&stable, &self.summary.frontier));
                }
                Ok(Note::NotLogged(write)) => self.begin_catch_up(from, write, now),
                Ok(Note::AskKeys(question)) => self.send_keys(from, question, now, out),
                Ok(Note::Keys(answer)) => {
                    self.store_keys(&answer, now, out);
                    self.hold_keys(from, answer);
                    self.continue_comparisons(now, out);
                }
                Err(_) => {}
            },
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

    /// The actor id of this run.
    fn actor(&mut self) -> NodeId {
        while self.run.is_none() {
            let mut actor = NodeId(ACTORS.start + self.dice.below(ACTORS.end - ACTORS.start));
            let is_new = self.summary.frontier.get(actor) == 0;
            if mutant!(CAUSAL_955_ACTOR_OF_ALL_RUNS) || mutant!(CAUSAL_942_SENT_BEFORE_DISK) {
                actor = self.identity.map_or(actor, |identity| identity.actor);
            }
            self.run = is_new.then(|| Run { actor, news: self.summary.frontier.clone() });
        }
        self.run.as_ref().expect("the loop has ended").actor
    }

    fn is_own(&self, update: &Update) -> bool {
        self.run.as_ref().is_some_and(|run| run.actor == update.version.dot.node)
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
        let mut past = std::mem::take(&mut self.run.as_mut().expect("the stamp has an actor").news);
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
        let (dot, stamp) = (update.version.dot, update.version.stamp);
        // A replica that had forgotten a deletion may have added to a version whose tombstone is gone here.
        let is_deleted = |version| {
            version != stamp
                && version <= self.marks.collected
                && !has_version(&known.state, version)
        };
        let delta = without_versions(delta, is_deleted);
        let mut state = known.state.clone().or_else(|| delta.clone());
        state.iter_mut().zip(&delta).for_each(|(state, delta)| state.merge(delta));
        // A write that replaces the whole value replaces its dependencies, too.
        if state != delta {
            elsewhere.merge(&known.elsewhere);
        }
        if mutant!(CAUSAL_944_DEPENDENCIES_STAY_BEHIND) {
            elsewhere = Dependencies::default();
        }
        self.summary.frontier.insert(dot);
        self.run.iter_mut().for_each(|run| run.news.insert(dot));
        if self.is_own(&update) || !mutant!(CAUSAL_943_OWN_CLOCK_ONLY) {
            self.summary.newest = self.summary.newest.max(stamp);
        }
        let mut records = Records::default();
        let changed = self.change(key, &known, Stored { state, elsewhere }, &mut records);
        self.count_logged(records.log(&update));
        if dot.counter == 1 && update.past != VectorClock::default() {
            self.marks.covered.merge(&update.past);
            records.marks(&self.marks);
        }
        self.commit(records, [changed], Some(update), now, out);
        if std::mem::take(&mut self.exchange.must_prune) {
            self.prune(out);
        }
    }

    /// Adds the new state of a key to an entry. If the key goes, its dependencies join those of collected tombstones.
    fn change(
        &mut self,
        key: Bytes,
        known: &Stored,
        mut new: Stored,
        records: &mut Records,
    ) -> (Bytes, Stored) {
        let usage = self.summary.usage.plus(Usage::of(&key, new.state.as_ref()));
        self.summary.usage = usage.minus(Usage::of(&key, known.state.as_ref()));
        records.state(&key, new.state.as_ref());
        if new.state.is_none() {
            if !known.elsewhere.is_empty() {
                records.elsewhere(&key, &Dependencies::default());
                self.progress.collected.merge(&known.elsewhere);
            }
            new.elsewhere = self.progress.collected.clone();
        } else if !new.elsewhere.is_empty() || !known.elsewhere.is_empty() {
            self.progress.has_elsewhere = true;
            records.elsewhere(&key, &new.elsewhere);
        }
        (key, new)
    }

    /// Adds an entry that changes keys to the journal, together with the summary.
    fn commit(
        &mut self,
        mut records: Records,
        changed: impl IntoIterator<Item = (Bytes, Stored)>,
        update: Option<Update>,
        now: Instant,
        out: &mut Out<Node<E>>,
    ) -> Ticket {
        let pruned = Some(&self.log.pruned).filter(|_| !self.has_older_peers.get());
        records.summary(&mut self.summary, pruned);
        let ticket = self.journal(records.entry(), update, out);
        for (key, stored) in changed {
            if stored.state.as_ref().is_some_and(crate::replica::may_end) {
                self.sweep.keys_changed(now + self.upkeep.step);
                self.sweep.awaits = ticket;
            }
            self.changed.insert(key, (ticket, stored));
        }
        ticket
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

    /// Sends a note, unless the peer may run a build that knows none.
    fn tell(&self, to: NodeId, note: &Note, out: &mut Out<Node<E>>) {
        if !self.has_older_peers.get() {
            self.send(Ticket(0), to, note.encode(), out);
        }
    }

    fn time_of_day(&self, now: Instant) -> Duration {
        self.config.origin + now.since(Instant(0))
    }

    pub fn next_answer(&mut self) -> Option<(u64, Told)> {
        self.questions.answers.pop_front()
    }
}
