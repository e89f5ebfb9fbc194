//! View changes: another primary takes over without losing a decision (sections 4.4 and 4.5.2 of the paper).

use super::Pbft;
use crate::keys::{Digest, Keys};
use crate::message::{Message, Write};
use crate::statement::{
    Batch, Certificate, Checkpoint, NewView, Phase, Signed, ViewChange, Vote, are_distinct,
    by_digest, digest_of,
};
use quorate_base::mutant::guards_sleep;
use quorate_base::{Instant, Out, mutant};
use std::collections::BTreeMap;

/// What a new view begins with.
struct Plan {
    /// The newest stable checkpoint that a report has.
    stable: Certificate<Checkpoint>,
    /// The batches that are proposed again, without a gap.
    proposals: BTreeMap<u64, Digest>,
}

/// The plan that follows from the reports of a quorum. Everybody who has them gets the same.
///
/// A decided batch has prepare votes on the disks of a quorum, so at least one honest replica of any other quorum reports it, and no later
/// view had another batch with prepare votes of a quorum. The batch of the highest view is therefore the decided one, if there is one.
fn plan(changes: &[Signed<ViewChange>], empty: Digest) -> Plan {
    let stable = changes.iter().map(|change| &change.statement.stable);
    let stable = stable.max_by_key(|proof| proof.statement.sequence).cloned();
    let stable = stable.unwrap_or_else(Certificate::start);
    let mut newest: BTreeMap<u64, Vote> = BTreeMap::new();
    for proof in changes.iter().flat_map(|change| &change.statement.prepared) {
        let vote = proof.statement;
        let known = newest.entry(vote.sequence).or_insert(vote);
        if (vote.view > known.view) != mutant!(PBFT_522_OLDEST_BATCH_WINS) {
            *known = vote;
        }
    }
    let newest = newest.split_off(&(stable.statement.sequence + 1));
    let last = newest.last_key_value().map_or(0, |(sequence, _)| *sequence);
    let proposals = (stable.statement.sequence + 1..=last).filter_map(|sequence| {
        let digest = newest.get(&sequence).map(|vote| vote.digest);
        let digest = digest.or((!mutant!(PBFT_531_GAP_NOT_FILLED)).then_some(empty));
        Some((sequence, digest?))
    });
    Plan { proposals: proposals.collect(), stable }
}

impl<K: Keys> Pbft<K> {
    fn plan(&self, changes: &[Signed<ViewChange>]) -> Plan {
        plan(changes, digest_of(&Batch::default(), &self.keys))
    }

    pub(super) fn abandon_views_below(&mut self, view: u64) {
        assert!(view >= self.view || guards_sleep(), "the view went back to {view}");
        self.view = view;
        self.is_active = false;
        self.new_view = None;
        self.wanted_since = None;
        self.slots.values_mut().for_each(|slot| slot.enter_view(view));
    }

    /// This replica's report: what may have been decided, as far as it knows.
    pub(super) fn report_change(&self) -> (Signed<ViewChange>, Vec<Batch>) {
        let stable = self.stable.statement.sequence;
        let slots = self.slots.range(stable + 1..).map(|(_, slot)| slot);
        let prepared = slots.filter_map(|slot| {
            let proof = slot.prepared.as_ref()?;
            let is_recent = proof.statement.view + 1 == self.view;
            let batch = slot.batches.get(&proof.statement.digest)?;
            let is_told = is_recent || !mutant!(PBFT_521_PREPARED_FORGOTTEN);
            is_told.then(|| (proof.clone(), batch.clone()))
        });
        let (prepared, batches) = prepared.unzip();
        let change = ViewChange { view: self.view, stable: self.stable.clone(), prepared };
        (Signed::new(change, self.id(), &self.keys), batches)
    }

    /// Leaves all views below `view`. After that this replica votes for nothing in them: its report would lack it.
    pub(super) fn change_view(&mut self, view: u64, out: &mut Out<Self>) {
        assert!(view > self.view, "view {view} was left before");
        self.abandon_views_below(view);
        self.failures = self.failures.saturating_add(1);
        self.view_ticket = out.write(Write::View(view));
        let (change, batches) = self.report_change();
        self.changes.insert(self.id(), (change.clone(), batches.clone()));
        self.broadcast(&Message::ViewChange { change, batches }, out);
    }

    pub(super) fn receive_change(&mut self, change: Signed<ViewChange>, batches: Vec<Batch>) {
        let view = change.statement.view;
        let known = self.changes.get(&change.signer).map(|(known, _)| known.statement.view);
        let is_late = view < self.view || (view == self.view && self.is_active);
        if is_late || known.is_some_and(|known| known >= view) || !self.is_change_valid(&change) {
            return;
        }
        let known = by_digest(&batches, &self.keys);
        let prepared = &change.statement.prepared;
        if prepared.iter().all(|proof| known.contains_key(&proof.statement.digest)) {
            self.changes.insert(change.signer, (change, batches));
        }
    }

    fn is_change_valid(&self, change: &Signed<ViewChange>) -> bool {
        let (members, keys) = (&self.config.members, &self.keys);
        let ViewChange { view, stable, prepared } = &change.statement;
        let low = stable.statement.sequence;
        let high = low.saturating_add(self.config.window());
        let is_possible = |proof: &Certificate<Vote>| {
            let vote = proof.statement;
            vote.phase == Phase::Prepare
                && vote.view < *view
                && (low + 1..=high).contains(&vote.sequence)
        };
        let sequence = |proof: &Certificate<Vote>| proof.statement.sequence;
        low < u64::MAX
            && prepared.iter().all(is_possible)
            && prepared.windows(2).all(|pair| sequence(&pair[0]) < sequence(&pair[1]))
            && change.is_valid(members, keys)
            && stable.is_stable(members, keys)
            && prepared.iter().all(|proof| proof.is_valid(members, keys))
    }

    /// Joins a view change that an honest replica wants, and begins the view as its primary.
    pub(super) fn follow_changes(&mut self, now: Instant, out: &mut Out<Self>) {
        let members = &self.config.members;
        let others = self.changes.iter().filter(|(node, _)| **node != members.id());
        let mut wanted: Vec<u64> = others.map(|(_, (change, _))| change.statement.view).collect();
        wanted.sort_unstable_by(|a, b| b.cmp(a));
        // One of so many is honest, so the view is not an invention.
        let joined = wanted.get(members.one_honest() - 1).copied();
        if let Some(view) = joined.filter(|view| *view > self.view)
            && !mutant!(PBFT_533_NOBODY_JOINS)
        {
            self.change_view(view, out);
        }
        if self.is_active {
            return;
        }
        let quorum = self.config.members.quorum();
        let views = self.changes.values().map(|(change, _)| change.statement.view);
        let is_wanted = views.filter(|view| *view >= self.view).count() >= quorum;
        self.wanted_since = is_wanted.then(|| self.wanted_since.unwrap_or(now));
        if self.primary() == self.id() {
            self.begin_as_primary(quorum, now, out);
        }
    }

    fn begin_as_primary(&mut self, quorum: usize, now: Instant, out: &mut Out<Self>) {
        let changes = self.changes.values().map(|(change, _)| change);
        let same = changes.filter(|change| change.statement.view == self.view);
        let mut changes: Vec<Signed<ViewChange>> = same.cloned().collect();
        if mutant!(PBFT_526_SAME_CHECKPOINT_ONLY) {
            let newest = changes.iter().map(|c| c.statement.stable.statement.sequence).max();
            changes.retain(|c| Some(c.statement.stable.statement.sequence) == newest);
        }
        if changes.len() < quorum {
            return;
        }
        let reported = self.changes.values().flat_map(|(_, batches)| batches);
        let reported: Vec<Batch> = reported.cloned().collect();
        let mut known = by_digest(&reported, &self.keys);
        let proposals = self.plan(&changes).proposals;
        let batches: Vec<Batch> = proposals.values().filter_map(|at| known.remove(at)).collect();
        let new_view = NewView { view: self.view, changes };
        let new_view = Signed::new(new_view, self.id(), &self.keys);
        self.enter(new_view.clone(), batches.clone(), now, out);
        self.broadcast(&Message::NewView { new_view, batches }, out);
    }

    pub(super) fn receive_new_view(
        &mut self,
        new_view: Signed<NewView>,
        batches: Vec<Batch>,
        now: Instant,
        out: &mut Out<Self>,
    ) {
        let NewView { view, changes } = &new_view.statement;
        let members = &self.config.members;
        let is_late = *view < self.view || (*view == self.view && self.is_active);
        if is_late
            || new_view.signer != members.primary(*view)
            || changes.len() < members.quorum()
            || !are_distinct(changes)
            || changes.iter().any(|change| change.statement.view != *view)
            || !new_view.is_valid(members, &self.keys)
            || !changes.iter().all(|change| self.is_change_valid(change))
        {
            return;
        }
        let mut known = by_digest(&batches, &self.keys);
        known.insert(digest_of(&Batch::default(), &self.keys), Batch::default());
        if self.plan(changes).proposals.values().all(|digest| known.contains_key(digest)) {
            self.enter(new_view, batches, now, out);
        }
    }

    fn enter(
        &mut self,
        new_view: Signed<NewView>,
        batches: Vec<Batch>,
        now: Instant,
        out: &mut Out<Self>,
    ) {
        let write = Write::NewView { new_view: new_view.clone(), batches: batches.clone() };
        self.view_ticket = out.write(write);
        let stable = self.plan(&new_view.statement.changes).stable;
        self.begin(new_view, batches);
        self.stabilize(stable, out);
        self.pending.values_mut().for_each(|pending| pending.since = now);
    }

    /// Takes part in a view whose beginning is valid.
    pub(super) fn begin(&mut self, new_view: Signed<NewView>, batches: Vec<Batch>) {
        self.abandon_views_below(new_view.statement.view);
        self.is_active = true;
        let mut known = by_digest(&batches, &self.keys);
        known.insert(digest_of(&Batch::default(), &self.keys), Batch::default());
        let before = self.stable.statement.sequence.min(self.executed);
        for (sequence, digest) in self.plan(&new_view.statement.changes).proposals {
            if sequence > before
                && let Some(batch) = known.get(&digest)
            {
                let slot = self.slots.entry(sequence).or_default();
                slot.proposal = Some(digest);
                slot.batches.insert(digest, batch.clone());
            }
        }
        self.changes.retain(|_, (change, _)| change.statement.view > self.view);
        self.new_view = Some((new_view, batches));
    }
}
