//! Adds replicas to a causal keyspace, and removes them.
//!
//! 1. A *joining* replica deletes what it has, and copies one view of an owner's engine, with the log. It answers no client until the
//!    move has ended.
//! 2. A *leaving* replica takes writes until all joining replicas have their copies. Then it *seals* itself: it records that it takes no more writes.
//! 3. The move ends when each next owner has everything that the leaving replicas had when they were sealed.

use super::message::{CausalMessage, CopiedPage};
use super::records::{self, Identity, Records};
use super::{CausalReplica, Node, Progress};
use bytes::Bytes;
use quorate_base::{Instant, NodeId, Out, Ticket, mutant};
use quorate_engine::Engine;
use quorate_ring::Phase;
use std::collections::BTreeMap;
use std::time::Duration;

/// The number of identities of each epoch: more than the current and the next owners together.
const ACTORS: u64 = 16;
/// The time after which a question for a page is repeated. It doubles with each attempt.
const PATIENCE: Duration = Duration::from_millis(100);
/// After so many questions for one page, the copy begins again with the next owner.
const ATTEMPTS: u32 = 5;
/// The most records of a page.
const PAGE_RECORDS: usize = 1_000;
/// A page ends after the record that brings it to this size.
const PAGE_BYTES: usize = 1 << 20;

/// The next step of a joining replica.
enum Step {
    /// Deletes the records from this key on.
    Clear(Bytes),
    /// Asks for the next page.
    Copy(Copying),
    /// Reads the summary of the copied state, and records that the replica is complete.
    Finish,
}

/// A copy under way.
struct Copying {
    from: NodeId,
    /// The view of the first page. All pages must come from it.
    view: Option<u64>,
    start: Bytes,
    /// The most records of the next page. The number doubles with each page, so a slow network is noticed early.
    most: u64,
    attempts: u32,
}

/// The work of the current epoch.
pub(super) struct Moves<View> {
    step: Option<Step>,
    wakes: Instant,
    /// The last entry of this work. The next step waits until it is durable.
    written: Ticket,
    /// The entry that stores the layout.
    adopted: Ticket,
    /// The number of copies that this replica has begun.
    copies: usize,
    /// The views that joining peers copy, each with the number of its last journal entry.
    views: BTreeMap<NodeId, (u64, View)>,
}

impl<View> Default for Moves<View> {
    fn default() -> Self {
        let (written, adopted, views) = (Ticket(0), Ticket(0), BTreeMap::new());
        Moves { step: None, wakes: Instant(0), written, adopted, copies: 0, views }
    }
}

impl<E: Engine> CausalReplica<E> {
    /// True if the replica has a whole state, in which no write lacks its past.
    pub(super) fn is_complete(&self) -> bool {
        self.identity.is_some_and(|identity| identity.is_complete)
    }

    pub(super) fn is_sealed(&self) -> bool {
        self.identity.is_some_and(|identity| identity.sealed == Some(self.layout.epoch))
    }

    fn is_owner(&self) -> bool {
        self.layout.owners(0).survivors().any(|owner| owner == self.config.id)
    }

    /// True while the replica merges a copy, and shows nothing.
    pub(super) fn is_merging(&self) -> bool {
        self.catch_up.merges() && !mutant!(CAUSAL_958_ANSWERS_DURING_A_MERGE)
    }

    /// True if the replica answers reads.
    pub(super) fn serves(&self) -> bool {
        let is_early = mutant!(CAUSAL_950_JOINING_REPLICA_ANSWERS) && self.identity.is_some();
        self.is_complete() && self.is_owner() && !self.is_merging() || is_early
    }

    /// True if the replica answers reads and takes writes.
    pub fn takes_writes(&self) -> bool {
        self.serves() && !self.is_sealed()
    }

    /// The epoch of the layout, once this replica has done its part in that phase of a move.
    pub fn finished(&self) -> Option<u64> {
        let owners = self.layout.owners(0);
        let has_writes_of = |leaving: NodeId| {
            let handed_over =
                self.exchange.peers.get(&leaving).and_then(|it| it.handed_over.as_ref());
            handed_over.is_some_and(|writes| self.progress.applied.includes(writes))
                || mutant!(CAUSAL_951_NO_HAND_OVER)
        };
        let is_done = match self.layout.phase {
            Phase::Settled => false,
            Phase::Copying { .. } => {
                owners.survivors().filter(|it| !owners.next.contains(it)).all(has_writes_of)
            }
            Phase::Cleaning => true,
        };
        let is_durable = self.moves.adopted > Ticket(0) && self.is_durable(self.moves.written);
        (is_done && is_durable && self.is_complete()).then_some(self.layout.epoch)
    }

    /// Decides what a new layout means for this replica.
    pub(super) fn plan_move(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        let adopted = out.last_ticket();
        self.moves = Moves { wakes: now, written: adopted, adopted, ..Moves::default() };
        let (epoch, nodes) = (self.layout.epoch, self.layout.nodes());
        let Some(position) = nodes.iter().position(|node| *node == self.config.id) else { return };
        let actor = NodeId(epoch * ACTORS + position as u64 + 1);
        let keeps_state = match self.identity {
            // A replica that was no owner for some time may have missed deletions whose tombstones are gone.
            Some(known) if mutant!(CAUSAL_952_RETURNS_WITH_OLD_STATE) => known.is_complete,
            Some(known) => known.is_complete && (self.is_owner() || known.actor == actor),
            // A joining replica becomes an owner without a copy only if all owners are lost.
            None => {
                let is_restored = records::shared(&self.store.view(), &[]).next().is_some();
                self.is_owner() && (self.layout.lost().is_empty() || is_restored)
            }
        };
        if !keeps_state {
            self.identify(Identity { actor, is_complete: false, sealed: None }, out);
            self.moves.step = Some(Step::Clear(Bytes::new()));
            self.progress = Progress::new(self.progress.keyspace);
            self.progress.epoch = epoch;
            (self.summary, self.run, self.marks, self.log) = Default::default();
        } else if self.identity.is_none() {
            self.load();
            self.identify(Identity { actor, is_complete: true, sealed: None }, out);
        }
        self.catch_up.interrupt(keeps_state, out.last_ticket());
    }

    fn identify(&mut self, identity: Identity, out: &mut Out<Node<E>>) {
        self.identity = Some(identity);
        let mut records = Records::default();
        records.identity(identity);
        if !identity.is_complete && self.catch_up.merges() {
            records.merging(None);
        }
        self.moves.written = self.journal(records.entry(), None, out);
    }

    pub(super) fn next_copy(&self) -> Option<Instant> {
        let is_ready = self.moves.step.is_some() && self.is_durable(self.moves.written);
        is_ready.then_some(self.moves.wakes)
    }

    /// Takes the next step of a joining or leaving replica, if one is due.
    pub(super) fn continue_move(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        let peers = &self.exchange.peers;
        self.moves.views.retain(|id, _| peers.get(id).is_some_and(|peer| peer.writes.is_none()));
        let next = self.layout.owners(0).next;
        let has_copy = |id: &NodeId| peers.get(id).is_some_and(|peer| peer.writes.is_some());
        if let Some(identity) = self.identity
            && self.takes_writes()
            && !next.contains(&self.config.id)
            && next.iter().all(has_copy)
        {
            self.identify(Identity { sealed: Some(self.layout.epoch), ..identity }, out);
        }
        while self.next_copy().is_some_and(|at| at <= now) {
            self.moves.step =
                self.moves.step.take().and_then(|step| self.take_step(step, now, out));
        }
    }

    /// Returns the step after this one.
    fn take_step(&mut self, step: Step, now: Instant, out: &mut Out<Node<E>>) -> Option<Step> {
        match step {
            Step::Clear(start) => {
                let (view, mut records) = (self.store.view(), Records::default());
                let keys =
                    records::shared(&view, &start).map_while(|pair| self.store.checked(pair));
                let keys = keys.take(PAGE_RECORDS).inspect(|(key, _)| records.set(key, None));
                let Some((last, _)) = keys.last() else { return Some(self.begin_copy(now)) };
                self.moves.written = self.journal(records.entry(), None, out);
                Some(Step::Clear(last))
            }
            Step::Copy(Copying { attempts: ATTEMPTS, .. }) => Some(Step::Clear(Bytes::new())),
            Step::Copy(copying) => {
                self.moves.wakes = now + PATIENCE * (1 << copying.attempts);
                let (most, start) = (copying.most, copying.start.clone());
                self.send(Ticket(0), copying.from, CausalMessage::AskPage { most, start }, out);
                Some(Step::Copy(Copying { attempts: copying.attempts + 1, ..copying }))
            }
            Step::Finish => {
                self.load();
                self.identify(Identity { is_complete: true, ..self.identity? }, out);
                self.begin_sync(now);
                self.sweep.keys_changed(now + self.upkeep.step);
                None
            }
        }
    }

    /// Chooses the owner whose state is copied. If all complete replicas are lost, the keyspace begins empty.
    fn begin_copy(&mut self, now: Instant) -> Step {
        let owners = self.layout.owners(0);
        let is_complete =
            |id: &NodeId| self.exchange.peers.get(id).is_some_and(|it| it.writes.is_some());
        let sources: Vec<NodeId> = owners.survivors().filter(is_complete).collect();
        if sources.is_empty() {
            let may_begin = self.is_owner() || owners.survivors().next().is_none();
            if may_begin && self.exchange.all_answered_in_epoch() {
                return Step::Finish;
            }
            self.moves.wakes = now + PATIENCE / 4;
            return Step::Clear(Bytes::new());
        }
        self.moves.copies += 1;
        let from = sources[self.moves.copies % sources.len()];
        Step::Copy(Copying { from, view: None, start: Bytes::new(), most: 4, attempts: 0 })
    }

    /// Answers a question for a page. Once the layout is durable, the view has every write that this replica has confirmed in earlier epochs.
    pub(super) fn send_page(
        &mut self,
        to: NodeId,
        most: u64,
        start: Bytes,
        out: &mut Out<Node<E>>,
    ) {
        if !self.is_durable(self.moves.written) || self.catch_up.merges() {
            return;
        }
        let newest = || (self.store.applied(), self.store.view());
        let (number, view) = &*self.moves.views.entry(to).or_insert_with(newest);
        let (mut records, mut bytes, mut rest) = (Vec::new(), 0, None);
        for pair in records::shared(view, &start) {
            let Some((key, value)) = self.store.checked(pair) else { return };
            if records.len() as u64 >= most.clamp(1, PAGE_RECORDS as u64) || bytes >= PAGE_BYTES {
                rest = Some(key);
                break;
            }
            bytes += key.len() + value.len();
            records.push((key, value));
        }
        let page = CopiedPage { view: *number, start, records, rest };
        self.send(Ticket(0), to, CausalMessage::Page(page), out);
    }

    /// Stores a page that this replica has asked for.
    pub(super) fn store_page(
        &mut self,
        sender: NodeId,
        page: CopiedPage,
        now: Instant,
        out: &mut Out<Node<E>>,
    ) {
        let Some(Step::Copy(asked)) = &self.moves.step else { return };
        // After a restart the owner has another view. The copy then begins again.
        let is_other_view = asked.view.is_some_and(|view| view != page.view);
        if (asked.from, &asked.start) != (sender, &page.start)
            || is_other_view && !mutant!(CAUSAL_954_PAGES_OF_TWO_VIEWS)
        {
            return;
        }
        let (view, most, mut records) =
            (Some(page.view), asked.most.saturating_mul(2), Records::default());
        let shared = page.records.iter().filter(|(key, _)| records::is_shared(key));
        shared.for_each(|(key, value)| records.set(key, Some(value)));
        self.moves.written = self.journal(records.entry(), None, out);
        let next = |start| Step::Copy(Copying { from: sender, view, start, most, attempts: 0 });
        (self.moves.step, self.moves.wakes) = (Some(page.rest.map_or(Step::Finish, next)), now);
    }
}
