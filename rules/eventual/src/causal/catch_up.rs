//! Brings a replica up to date when no log has the writes that it lacks: after a long absence, or after a start from an older copy of its disk.
//!
//! 1. The replica *copies* the keys that differ from one view of a peer, and stores them beside its own. It serves clients meanwhile.
//! 2. It *merges* them with its own keys, and then adds the peer's frontier to its own. So it keeps the writes that the peer lacks. This needs no network,
//!    and goes on after a restart. Clients wait meanwhile, because a part of a state has effects without their causes.
//!
//! A replica that has forgotten a deletion may meet a peer that has collected the tombstone. So a value that one side has seen and no longer has is left out.

use super::compare::Cursor;
use super::note::{KeysAnswer, Note, Source};
use super::records::{self, Content, Marks, Records};
use super::{CausalReplica, Node, Stored, has_version, without_versions};
use crate::storage::{read_range, readable};
use bytes::Bytes;
use quorate_base::{Instant, NodeId, Out, Ticket, mutant};
use quorate_clock::{Dot, HybridStamp};
use quorate_engine::{Engine, EngineError, EngineRead};
use quorate_quorum::KeyRange;
use std::collections::BTreeMap;
use std::time::Duration;

/// After so many questions for one range, the copy is given up. The next fetch begins another one.
const ATTEMPTS: u32 = 5;
/// How long a view stays pinned for a peer that asks no more.
const PIN: Duration = Duration::from_secs(30);
/// The most keys of one entry of the journal.
const STEP_KEYS: usize = 1_000;
/// An entry ends after the key that brings it to this size.
const STEP_BYTES: usize = 1 << 20;

/// The next step of a replica that catches up.
enum Step {
    /// Asks for the next range. The source is known after the first answer.
    Copy { from: NodeId, cursor: Cursor, source: Option<Source> },
    /// Merges the copied keys from this one on.
    Merge(Source, Bytes),
    /// Shows the merged state.
    Finish,
    /// Deletes the keys of an unfinished copy, from this one on.
    Discard(Bytes),
}

/// A view that a peer copies.
struct Pin<View> {
    id: u64,
    view: View,
    source: Source,
    ends: Instant,
}

/// The copy that this replica makes, and those that its peers make of it.
pub(super) struct CatchUp<View> {
    step: Option<Step>,
    /// The next step waits until this entry is durable.
    written: Ticket,
    pins: BTreeMap<NodeId, Pin<View>>,
}

impl<View> CatchUp<View> {
    /// Continues what an earlier run has left.
    pub fn resume(view: &impl EngineRead) -> Result<CatchUp<View>, EngineError> {
        let merge = records::merging(view)?.map(|source| Step::Merge(source, Bytes::new()));
        let discard = records::copied(view, &[]).next().map(|_| Step::Discard(Bytes::new()));
        Ok(CatchUp { step: merge.or(discard), written: Ticket(0), pins: BTreeMap::new() })
    }

    pub fn runs(&self) -> bool {
        self.step.is_some()
    }

    /// True while the keys are no state that a frontier describes.
    pub fn merges(&self) -> bool {
        matches!(self.step, Some(Step::Merge(..) | Step::Finish))
    }

    /// True for a write that must not be applied now. The copy has its effect, and has compared the keys without it.
    pub fn excludes(&self, write: Dot) -> bool {
        match &self.step {
            Some(Step::Copy { source, .. }) => {
                source.as_ref().is_some_and(|it| it.frontier.contains(write))
            }
            Some(Step::Merge(..) | Step::Finish) => true,
            Some(Step::Discard(_)) | None => false,
        }
    }

    /// Ends the copies of an earlier epoch. A merge ends only if the replica gives up its state.
    pub fn interrupt(&mut self, keeps_state: bool, written: Ticket) {
        self.pins.clear();
        if self.runs() && !(keeps_state && self.merges()) {
            (self.step, self.written) = (Some(Step::Discard(Bytes::new())), written);
        }
    }
}

impl<E: Engine> CausalReplica<E> {
    /// Begins a copy from a peer whose log lacks a write. Another peer gets a chance to send the write first.
    pub(super) fn begin_catch_up(&mut self, from: NodeId, write: Dot, now: Instant) {
        let has_tried = self.exchange.has_tried_others() || self.progress.has_forgotten();
        if has_tried && !self.catch_up.runs() && !self.summary.frontier.contains(write) {
            let cursor = Cursor::new(self.dice.next_u64(), now);
            self.catch_up.step = Some(Step::Copy { from, cursor, source: None });
        }
    }

    /// When the next step is due.
    fn next_step(&self) -> Option<Instant> {
        match self.catch_up.step.as_ref().filter(|_| self.is_durable(self.catch_up.written))? {
            Step::Copy { cursor, .. } => Some(cursor.wakes),
            Step::Merge(..) | Step::Finish | Step::Discard(_) => Some(Instant(0)),
        }
    }

    pub(super) fn next_catch_up(&self) -> Option<Instant> {
        self.catch_up.pins.values().map(|pin| pin.ends).chain(self.next_step()).min()
    }

    /// Takes the steps that are due.
    pub(super) fn continue_catch_up(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        self.catch_up.pins.retain(|_, pin| pin.ends > now);
        while self.next_step().is_some_and(|at| at <= now) {
            self.catch_up.step = match self.catch_up.step.take() {
                Some(Step::Copy { cursor: Cursor { attempts: ATTEMPTS, .. }, .. }) => {
                    Some(Step::Discard(Bytes::new()))
                }
                Some(Step::Copy { from, mut cursor, source }) => {
                    if let Some(mut question) =
                        self.store.checked(cursor.ask(&self.store.view(), true, now))
                    {
                        // The first question has an empty range. Keys are compared only after the excluded writes have stopped arriving.
                        if source.is_none() {
                            question.end = Some(Bytes::new());
                        }
                        self.tell(from, &Note::AskKeys(question), out);
                    }
                    Some(Step::Copy { from, cursor, source })
                }
                Some(Step::Merge(source, start)) => Some(self.merge(source, &start, now, out)),
                Some(Step::Discard(start)) => self.discard(&start, out),
                Some(Step::Finish) | None => {
                    self.show_merged(now, out);
                    None
                }
            };
        }
    }

    /// The view for a question of a peer. A copy gets the same view each time.
    pub(super) fn view_for(
        &mut self,
        peer: NodeId,
        copy: Option<u64>,
        now: Instant,
    ) -> Option<(E::View, Source)> {
        if let Some(pin) = self.catch_up.pins.get_mut(&peer).filter(|pin| Some(pin.id) == copy) {
            pin.ends = now + PIN;
            return Some((pin.view.clone(), pin.source.clone()));
        }
        let view = (!self.catch_up.merges()).then(|| self.store.view())?;
        let (frontier, newest) = (self.progress.applied.clone(), self.summary.newest);
        let marks = self.store.checked(Marks::read(&view))?;
        let source = Source { frontier, newest, marks, collected: self.progress.collected.clone() };
        if let Some(id) = copy {
            let pin = Pin { id, view: view.clone(), source: source.clone(), ends: now + PIN };
            self.catch_up.pins.insert(peer, pin);
        }
        Some((view, source))
    }

    /// Stores the keys of an answer that differ from this replica's, if the copy has asked for them.
    pub(super) fn store_keys(&mut self, answer: &KeysAnswer, now: Instant, out: &mut Out<Node<E>>) {
        let Some(Step::Copy { cursor, source, .. }) = &mut self.catch_up.step else { return };
        if !cursor.expects(answer) {
            return;
        }
        let Some(known) = source else {
            *source = Some(answer.source.clone());
            cursor.advance(Bytes::new(), now);
            self.catch_up.written = out.last_ticket();
            return;
        };
        // After a restart the peer has another view.
        if known.frontier != answer.source.frontier && !mutant!(CAUSAL_954_PAGES_OF_TWO_VIEWS) {
            self.catch_up.step = Some(Step::Discard(Bytes::new()));
            return;
        }
        known.marks.merge(&answer.source.marks);
        known.collected.merge(&answer.source.collected);
        let differences = self.store.checked(differences(&self.store.view(), answer));
        let (differences, mut records) = (differences.unwrap_or_default(), Records::default());
        differences.iter().for_each(|(key, content)| records.copied(key, Some(content)));
        if let Some(rest) = &answer.rest {
            cursor.advance(rest.clone(), now);
        } else {
            records.merging(Some(known));
            self.catch_up.step = Some(Step::Merge(known.clone(), Bytes::new()));
        }
        if !differences.is_empty() || answer.rest.is_none() {
            self.catch_up.written = self.journal(records.entry(), None, out);
        }
    }

    /// The next copied keys, as many as fit into one entry.
    fn next_copied(&self, start: &[u8]) -> Vec<(Bytes, Bytes)> {
        let (view, mut bytes) = (self.store.view(), 0);
        let copied = records::copied(&view, start).map_while(|pair| self.store.checked(pair));
        let fits = |(key, content): &(Bytes, Bytes)| {
            let fits = bytes < STEP_BYTES;
            bytes += key.len() + content.len();
            fits
        };
        copied.take(STEP_KEYS).take_while(fits).collect()
    }

    fn discard(&mut self, start: &[u8], out: &mut Out<Node<E>>) -> Option<Step> {
        let (copied, mut records) = (self.next_copied(start), Records::default());
        let (last, _) = copied.last()?;
        copied.iter().for_each(|(key, _)| records.copied(key, None));
        self.catch_up.written = self.journal(records.entry(), None, out);
        Some(Step::Discard(last.clone()))
    }

    /// Merges the next copied keys. After the last one, the replica has all writes of the source.
    fn merge(
        &mut self,
        source: Source,
        start: &[u8],
        now: Instant,
        out: &mut Out<Node<E>>,
    ) -> Step {
        let (copied, mut records) = (self.next_copied(start), Records::default());
        let (last, mut changed) = (copied.last().map(|(key, _)| key.clone()), Vec::new());
        for (key, content) in copied {
            records.copied(&key, None);
            let theirs = (!content.is_empty()).then(|| readable(Content::decode(&content)));
            let (theirs, known) = (self.store.checked(theirs.transpose()), self.stored(&key));
            let merged = self.merged(&known, theirs.flatten(), &source);
            changed.push(self.change(key, &known, merged, &mut records));
        }
        if last.is_none() {
            self.summary.frontier.merge(&source.frontier);
            self.summary.newest = self.summary.newest.max(source.newest);
            self.run.iter_mut().for_each(|run| run.news.merge(&source.frontier));
            self.progress.collected.merge(&source.collected);
            self.marks.merge(&source.marks);
            records.marks(&self.marks);
            records.merging(None);
        }
        records.floor(&self.log.pruned, &self.progress.collected);
        self.catch_up.written = self.commit(records, changed, None, now, out);
        last.map_or(Step::Finish, |last| Step::Merge(source, last))
    }

    /// The versions of a key on both sides, without those that one side has deleted for good.
    ///
    /// A replica collects a tombstone only when it has every write that its peers made without the deletion. So it has seen a version with an older stamp,
    /// if it has all writes of that actor which the other side has.
    fn merged(&self, own: &Stored, theirs: Option<Content>, source: &Source) -> Stored {
        let mut elsewhere = own.elsewhere.clone();
        theirs.iter().for_each(|theirs| elsewhere.merge(&theirs.elsewhere));
        let theirs = theirs.map(|theirs| theirs.delta);
        if mutant!(CAUSAL_956_COPY_REPLACES_OWN_WRITES) {
            return Stored { state: theirs, elsewhere };
        }
        let is_deleted = |stamp: HybridStamp| {
            let here = self.summary.frontier.get(stamp.node);
            let there = source.frontier.get(stamp.node);
            let is_gone_here = stamp <= self.marks.collected && !has_version(&own.state, stamp);
            let is_gone_there = stamp <= source.marks.collected && !has_version(&theirs, stamp);
            (is_gone_here && here >= there || is_gone_there && there >= here)
                && !mutant!(CAUSAL_957_COPY_REVIVES_DELETED_KEYS)
        };
        let both = own.state.iter().chain(&theirs).cloned().reduce(|mut both, other| {
            both.merge(&other);
            both
        });
        Stored { state: both.and_then(|both| without_versions(both, is_deleted)), elsewhere }
    }

    fn show_merged(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        self.progress.show(self.summary.frontier.clone(), &self.marks.covered);
        self.progress.copies += 1;
        self.comparisons.floor = self.summary.frontier.clone();
        self.begin_sync(now);
        self.sweep.keys_changed(now + self.upkeep.step);
        self.receive_updates(self.config.id, Vec::new(), super::Reply::Nothing, now, out);
        self.frontiers_changed(now, out);
    }
}

/// The keys of an answer whose states differ from those in a view, with their contents. A key that only the view has gets an empty content.
fn differences(
    view: &impl EngineRead,
    answer: &KeysAnswer,
) -> Result<BTreeMap<Bytes, Bytes>, EngineError> {
    let Some(keys) = &answer.keys else { return Ok(BTreeMap::new()) };
    let mut differences: BTreeMap<Bytes, Bytes> = keys.iter().cloned().collect();
    let range = KeyRange { start: answer.start.clone(), end: answer.rest.clone() };
    for pair in read_range(view, &range) {
        let (key, state) = pair?;
        let theirs = differences.entry(key.clone()).or_default();
        if Content::decode(theirs).is_ok_and(|theirs| theirs.delta == state) {
            differences.remove(&key);
        }
    }
    Ok(differences)
}
