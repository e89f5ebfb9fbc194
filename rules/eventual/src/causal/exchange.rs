//! Replicates the writes of a causal keyspace.
//!
//! A replica pushes its own writes to all peers. Replicas also exchange their frontiers in *rounds* while these differ. From the frontiers a replica learns
//! which writes it must fetch, and which writes are stable.

use super::message::{CausalMessage, Frontier, Reply};
use super::note::Note;
use super::progress::only;
use super::records::{self, Content};
use super::{CausalReplica, Event, Node};
use quorate_base::{Instant, NodeId, Out, Ticket, mutant};
use quorate_causal::{HoldBack, Update};
use quorate_clock::{Dot, VectorClock};
use quorate_engine::Engine;
use std::collections::BTreeMap;
use std::time::Duration;

/// The time between two rounds.
const ROUND: Duration = Duration::from_millis(100);
/// A peer counts as unreachable when it has not answered so many rounds.
const SILENT_ROUNDS: u64 = 30;
/// A message ends after the write that brings it to this size.
const MESSAGE_BYTES: usize = 1 << 20;
/// The most writes in the answer to a fetch.
const FETCHED: usize = 1_000;
/// A replica that has started lets sessions wait so many rounds for the first answer of a peer.
const UNSURE_ROUNDS: u64 = 10;
/// The pause between two warnings about wrong clocks.
const WARNING_PAUSE: Duration = Duration::from_secs(10);

/// What a peer has said in the current epoch.
#[derive(Default)]
pub(super) struct Peer {
    /// The writes that the peer has on disk; `None` until it has said so with a complete state.
    pub writes: Option<VectorClock>,
    /// The writes that count towards W: those that the peer keeps, or hands over before it leaves.
    pub acknowledged: VectorClock,
    /// The writes that a leaving peer hands over.
    pub handed_over: Option<VectorClock>,
    /// The last round that the peer has answered; 0 for none.
    answered: u64,
    /// The peer has named fewer writes than before. The message may have been late, so only the answer to a new round counts.
    is_doubted: bool,
}

/// The state of the rounds.
pub(super) struct Exchange {
    pub peers: BTreeMap<NodeId, Peer>,
    /// The number of the last round. It begins at a random number, so that no answer to an earlier run counts.
    pub round: u64,
    /// The last round before the current epoch.
    first: u64,
    /// The time of the next round; `None` while all frontiers are equal.
    pub wakes: Option<Instant>,
    /// The writes that peers had at the last round. Those that are still missing at the next round are no longer on their way.
    expected: VectorClock,
    /// The number of fetches that have brought nothing, and the earliest time of the next one.
    fetches: u32,
    fetch_at: Instant,
    /// The next write takes the stable writes out of the log.
    pub must_prune: bool,
    /// The last round before a synchronization began, and then the writes that the peers had.
    sync: (u64, Option<VectorClock>),
}

impl Exchange {
    pub fn new(random: u64) -> Exchange {
        let round = (random >> 2) + 1;
        Exchange {
            peers: BTreeMap::new(),
            round,
            first: round,
            wakes: None,
            expected: VectorClock::default(),
            fetches: 0,
            fetch_at: Instant(0),
            must_prune: false,
            sync: (round, None),
        }
    }

    /// True if each peer has answered a round after this one.
    pub fn all_answered_after(&self, round: u64) -> bool {
        self.peers.values().all(|peer| peer.answered > round)
    }

    /// True if each peer has answered a round of this epoch.
    pub fn all_answered_in_epoch(&self) -> bool {
        self.all_answered_after(self.first)
    }

    /// True if the last fetches have brought nothing, although they went to several peers if there are several.
    pub fn has_tried_others(&self) -> bool {
        self.fetches as usize >= self.peers.len().min(2)
    }

    /// The writes that any peer is known to have.
    pub fn anywhere(&self) -> VectorClock {
        let mut all = VectorClock::default();
        self.peers.values().flat_map(|peer| &peer.writes).for_each(|writes| all.merge(writes));
        all
    }
}

impl<E: Engine> CausalReplica<E> {
    /// Forgets what the peers have said in earlier epochs.
    pub(super) fn meet_peers(&mut self, now: Instant) {
        let (mut nodes, exchange) = (self.layout.nodes(), &mut self.exchange);
        if !nodes.remove(&self.config.id) {
            nodes.clear();
        }
        exchange.peers = nodes.into_iter().map(|node| (node, Peer::default())).collect();
        (exchange.first, exchange.expected) = (exchange.round, VectorClock::default());
        (exchange.fetches, exchange.fetch_at) = (0, now);
        self.progress.is_unsure &= !exchange.peers.is_empty() && !self.has_older_peers.get();
        self.begin_sync(now);
    }

    /// Begins to learn what the peers have at this moment, and to compare keys with them.
    pub(super) fn begin_sync(&mut self, now: Instant) {
        (self.exchange.sync, self.exchange.wakes) = ((self.exchange.round, None), Some(now));
        self.plan_comparisons(now);
    }

    /// True when this replica has everything that its peers had when the last synchronization began.
    pub(super) fn is_synced(&self) -> bool {
        self.exchange.sync.1.as_ref().is_some_and(|writes| self.progress.applied.includes(writes))
            && !self.exchange.peers.keys().any(|peer| self.may_differ(*peer))
    }

    /// A peer that has left many rounds of the running synchronization unanswered.
    pub(super) fn unreachable_peer(&self) -> Option<NodeId> {
        let Exchange { peers, round, sync: (begun, _), .. } = &self.exchange;
        let is_silent = |peer: &Peer| round - peer.answered.max(*begun) > SILENT_ROUNDS;
        let silent = peers.iter().find(|(_, peer)| is_silent(peer)).map(|(id, _)| *id);
        silent.filter(|_| !self.is_synced())
    }

    /// Sends durable writes of this replica to all peers.
    pub(super) fn push(&mut self, mut updates: Vec<Update>, out: &mut Out<Node<E>>) {
        let wants = if self.questions.awaits_peers() { Reply::Frontier } else { Reply::Nothing };
        while !updates.is_empty() {
            let mut bytes = 0;
            let count = updates.iter().position(|update| {
                bytes += size(update);
                bytes >= MESSAGE_BYTES
            });
            let rest = updates.split_off(count.map_or(updates.len(), |last| last + 1));
            for to in self.exchange.peers.keys() {
                self.send(
                    Ticket(0),
                    *to,
                    CausalMessage::Updates { updates: updates.clone(), wants },
                    out,
                );
            }
            updates = rest;
        }
    }

    /// Applies the writes whose past is complete, and holds the others back.
    pub(super) fn receive_updates(
        &mut self,
        from: NodeId,
        updates: Vec<Update>,
        wants: Reply,
        now: Instant,
        out: &mut Out<Node<E>>,
    ) {
        let before = out.last_ticket();
        for update in updates {
            if HoldBack::is_ready(&update, &self.summary.frontier) {
                self.deliver(from, update, now, out);
            } else {
                self.held.hold(update, &self.summary.frontier);
            }
        }
        while let Some(update) = self.held.release(&self.summary.frontier) {
            self.deliver(from, update, now, out);
        }
        match wants {
            Reply::Nothing => {}
            Reply::Frontier => self.send_frontier(from, None, None, out),
            // A duplicate brings nothing, and must not begin a second chain of fetches.
            Reply::Fetch if out.last_ticket() == before => {}
            Reply::Fetch => {
                self.exchange.fetches = 0;
                self.fetch(from, now, out);
            }
        }
    }

    fn deliver(&mut self, from: NodeId, update: Update, now: Instant, out: &mut Out<Node<E>>) {
        if self.catch_up.excludes(update.version.dot) {
            return;
        }
        let Some(Ok(content)) = update.version.value.as_ref().map(Content::decode) else { return };
        let ahead = update.version.stamp.wall.saturating_sub(self.time_of_day(now));
        if ahead > self.config.max_drift && self.warns_at <= now {
            self.warns_at = now + WARNING_PAUSE;
            out.event(Event::WrongClock { from, ahead });
        }
        let known = self.stored(&update.key);
        self.apply(update, known, content, now, out);
    }

    /// Tells a peer what the journal has, as soon as all of it is durable.
    pub(super) fn send_frontier(
        &self,
        to: NodeId,
        asks: Option<u64>,
        answers: Option<u64>,
        out: &mut Out<Node<E>>,
    ) {
        let writes = self.is_complete().then(|| self.summary.frontier.clone());
        let frontier = Frontier { writes, is_sealed: self.is_sealed(), asks, answers };
        let after =
            if mutant!(CAUSAL_945_CONFIRMED_BEFORE_DISK) { Ticket(0) } else { out.last_ticket() };
        self.send(after, to, CausalMessage::Frontier(frontier), out);
    }

    /// Takes note of the frontier of a peer.
    pub(super) fn confirmed(
        &mut self,
        from: NodeId,
        frontier: Frontier,
        now: Instant,
        out: &mut Out<Node<E>>,
    ) {
        let Frontier { writes, is_sealed, asks, answers } = frontier;
        let is_owner = self.layout.owners(0).survivors().any(|owner| owner == from);
        let rounds = self.exchange.first + 1..=self.exchange.round;
        let Some(peer) = self.exchange.peers.get_mut(&from) else { return };
        let answers = answers.filter(|round| rounds.contains(round) && *round > peer.answered);
        let is_among = |known: &VectorClock| writes.as_ref().is_some_and(|it| it.includes(known));
        let has_fewer = peer.writes.as_ref().is_some_and(|known| !is_among(known))
            && !mutant!(CAUSAL_959_FRONTIER_OF_A_PEER_NEVER_FALLS);
        let has_forgotten = writes.is_some() && !is_among(&self.progress.stable);
        self.comparisons.confirm(from, is_among);
        peer.is_doubted = answers.is_none() && (peer.is_doubted || has_fewer);
        if let Some(round) = answers {
            peer.answered = round;
            self.progress.is_unsure &= writes.is_none();
            // The writes that the peer has lost may never arrive, so nothing waits for them.
            if has_fewer {
                (peer.writes, peer.handed_over, self.exchange.sync.1) = (None, None, None);
                self.sweep.ask_again();
            }
        }
        if let Some(writes) = writes {
            peer.writes.get_or_insert_default().merge(&writes);
            if is_sealed {
                peer.handed_over.get_or_insert(writes);
            } else if is_owner {
                peer.acknowledged.merge(&writes);
            }
        }
        // A waiting session does not wait for another round as well.
        let is_ahead = peer.writes.as_ref().is_some_and(|it| !self.summary.frontier.includes(it));
        if is_ahead && self.questions.last_round() > 0 && self.exchange.fetch_at <= now {
            self.fetch(from, now, out);
        }
        if has_forgotten {
            self.tell(from, &Note::Forgotten(self.progress.stable.clone()), out);
        }
        if asks.is_some() {
            self.send_frontier(from, None, asks, out);
        }
        self.continue_move(now, out);
        self.frontiers_changed(now, out);
    }

    /// Draws the conclusions from a new frontier of this replica or of a peer.
    pub(super) fn frontiers_changed(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        self.progress.names_keyspace = !self.has_older_peers.get();
        if self.serves() {
            for own in self.progress.applied.newest() {
                let has = |peer: &Peer| peer.writes.as_ref().map_or(0, |it| it.get(own.node));
                let counters = self.exchange.peers.values().map(has);
                let least = match mutant!(CAUSAL_946_STABLE_AT_ONE_PEER) {
                    true => counters.max(),
                    false => counters.min(),
                };
                let counter = least.unwrap_or(u64::MAX).min(own.counter);
                self.progress.stable.insert(Dot { counter, ..own });
            }
        }
        if self.exchange.sync.1.is_none() && self.exchange.all_answered_after(self.exchange.sync.0)
        {
            self.exchange.sync.1 = Some(self.exchange.anywhere());
        }
        self.answer_due(now, out);
        self.finish_sweep(now, out);
        self.continue_comparisons(now, out);
        self.plan_round(now);
    }

    /// Plans another round if there is something to learn or to tell.
    pub(super) fn plan_round(&mut self, now: Instant) {
        if self.exchange.wakes.is_some() {
            return;
        }
        let has_work = self.has_prunable_writes() || self.progress.is_unsure;
        if has_work || self.exchange.peers.keys().any(|peer| self.must_ask(*peer)) {
            self.exchange.wakes = Some(now + ROUND);
        }
    }

    fn must_ask(&self, id: NodeId) -> bool {
        let peer = &self.exchange.peers[&id];
        peer.writes.as_ref() != Some(&self.summary.frontier)
            || peer.answered <= self.exchange.sync.0.max(self.questions.last_round())
            || self.layout.is_copying()
            || peer.is_doubted
            || self.may_differ(id)
    }

    /// Begins a round, if it is due.
    pub(super) fn continue_exchange(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        if self.exchange.wakes.take_if(|at| *at <= now).is_none() {
            return;
        }
        self.exchange.round += 1;
        for to in self.exchange.peers.keys().filter(|peer| self.must_ask(**peer)) {
            self.send_frontier(*to, Some(self.exchange.round), None, out);
        }
        self.progress.is_unsure &= self.exchange.round <= self.exchange.first + UNSURE_ROUNDS;
        let anywhere = self.exchange.anywhere();
        if self.exchange.all_answered_in_epoch() {
            self.progress.forgotten = only(&self.progress.forgotten, |dot| anywhere.contains(dot));
        }
        let expected = std::mem::replace(&mut self.exchange.expected, anywhere);
        let frontier = &self.summary.frontier;
        let is_ahead = |peer: &Peer| peer.writes.as_ref().is_some_and(|it| !frontier.includes(it));
        let ahead = self.exchange.peers.iter().filter(|(_, peer)| is_ahead(peer));
        // A peer that answers is reachable. Among equals the peers take turns.
        let newest = ahead.clone().map(|(_, peer)| peer.answered).max();
        let ahead: Vec<_> = ahead.filter(|(_, peer)| Some(peer.answered) == newest).collect();
        if frontier.includes(&expected) {
            self.exchange.fetches = 0;
        } else if self.is_complete() && self.exchange.fetch_at <= now && !ahead.is_empty() {
            self.fetch(*ahead[self.exchange.fetches as usize % ahead.len()].0, now, out);
        }
        // Pruning shares the sync of the next write. With a sync of its own, it would delay that write.
        if std::mem::replace(&mut self.exchange.must_prune, true) {
            self.prune(out);
        }
        self.frontiers_changed(now, out);
    }

    /// Asks a peer for the next writes. The pause before a repetition grows, because a large answer may be on its way.
    fn fetch(&mut self, from: NodeId, now: Instant, out: &mut Out<Node<E>>) {
        self.exchange.fetch_at = now + ROUND * (1 << self.exchange.fetches.min(3));
        self.exchange.fetches = self.exchange.fetches.saturating_add(1);
        let known = self.summary.frontier.clone();
        self.send(out.last_ticket(), from, CausalMessage::Fetch { known }, out);
    }

    /// Answers a fetch with the next writes of the log. The order of their stamps never contradicts their causal order.
    pub(super) fn send_missing(&self, to: NodeId, known: &VectorClock, out: &mut Out<Node<E>>) {
        let view = self.store.view();
        let after = |dot: Dot| {
            let next = Dot { counter: dot.counter.checked_add(1)?, ..dot };
            let logged =
                self.progress.applied.contains(next).then(|| records::logged(&view, next))?;
            self.store.checked(logged).flatten().map(|update| (update.version.stamp, update))
        };
        let known = |own: Dot| Dot { counter: known.get(own.node), ..own };
        let mut heads = BTreeMap::new();
        for last in self.progress.applied.newest().filter(|own| known(*own) < *own).map(known) {
            let Some((stamp, update)) = after(last) else {
                let write = Dot { counter: last.counter + 1, ..last };
                return self.tell(to, &Note::NotLogged(write), out);
            };
            heads.insert(stamp, update);
        }
        let (mut updates, mut bytes) = (Vec::new(), 0);
        while updates.len() < FETCHED && bytes < MESSAGE_BYTES {
            let Some((_, update)) = heads.pop_first() else { break };
            heads.extend(after(update.version.dot));
            bytes += size(&update);
            updates.push(update);
        }
        if !updates.is_empty() {
            let wants = if heads.is_empty() { Reply::Frontier } else { Reply::Fetch };
            self.send(Ticket(0), to, CausalMessage::Updates { updates, wants }, out);
        }
    }
}

fn size(update: &Update) -> usize {
    update.key.len() + update.version.value.as_ref().map_or(0, bytes::Bytes::len)
}
