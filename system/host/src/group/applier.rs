//! Applies the committed entries of one group.
//!
//! All entries that are committed are applied as one batch. Then one view is published, and only then come the
//! responses: a client that has the response to its write also reads the write. Between batches there are small steps
//! of a compaction, and the core is told up to which log index the state is durable.

use super::apply::Replacement;
use super::small::is_small;
use crate::Failure;
use crate::View;
use crate::group::Group;
use crate::shared::Services;
use quorate_env::Instant;
use quorate_node::{GroupId, LeaseChange, Request, seats};
use quorate_raft::{self as raft, Entry, Membership};
use quorate_storage::engine::LsmEngine;
use quorate_store::proposal::Proposal;
use quorate_store::{
    Action, Applier, CutReader, Engine, EngineError, Fingerprints, KeyspaceChange, MemberChange,
    Members, Outcome,
};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Most entries applied before a view is published, so that reads and responses do not wait long.
const MAX_BATCH: usize = 2_048;

/// A larger batch is worth the wake-up of the apply thread, and then the core can go on meanwhile.
const MAX_QUICK_BATCH: usize = 64;

/// A state that has not changed for this long is made durable, so that a restart replays little.
const QUIET_SYNC: Duration = Duration::from_secs(10);

/// The state of one group, as its apply thread has it.
pub struct GroupApplier {
    applier: Applier<LsmEngine>,
    group: Arc<Group>,
    services: Arc<Services>,
    reported_synced: u64,
    reported_members: Option<Arc<Members>>,
    changed_at: Instant,
    sync_asked: u64,
    /// A compaction has removed old versions and no sync was requested since. No log entry records that.
    swept: bool,
    /// Replaced states still have files on disk.
    has_leftovers: bool,
}

fn is_promotion(action: &Action) -> bool {
    let Action::Member(action) = action else { return false };
    matches!(action.change, MemberChange::Promote { .. })
}

impl GroupApplier {
    /// The part of the apply thread for this group.
    pub fn new(
        applier: Applier<LsmEngine>,
        group: Arc<Group>,
        services: Arc<Services>,
    ) -> GroupApplier {
        GroupApplier {
            applier,
            group,
            services,
            reported_synced: 0,
            reported_members: None,
            changed_at: Instant::now(),
            sync_asked: 0,
            swept: false,
            has_leftovers: false,
        }
    }

    /// The group.
    pub fn id(&self) -> GroupId {
        self.group.id
    }

    /// Tells the core what the state on disk says.
    ///
    /// # Errors
    /// When the engine fails, as for all functions here.
    pub fn begin(&mut self) -> Result<(), EngineError> {
        self.report_all_leases()?;
        self.report_members();
        Ok(())
    }

    /// Applies committed entries, in batches.
    pub fn apply_all(&mut self, entries: &[Entry]) -> Result<(), EngineError> {
        entries.chunks(MAX_BATCH).try_for_each(|batch| self.apply(batch, None).map(drop))
    }

    /// Applies the first entries as long as they are small and there is time, and never waits for a flush. Returns
    /// their number.
    pub fn apply_quickly(
        &mut self,
        entries: &[Entry],
        until: Instant,
    ) -> Result<usize, EngineError> {
        if entries.len() > MAX_QUICK_BATCH || self.applier.engine().is_behind() {
            return Ok(0);
        }
        self.applier.engine_mut().allow_pauses(false);
        let applied = self.apply(entries, Some(until));
        self.applier.engine_mut().allow_pauses(true);
        applied
    }

    /// Does what is due in an idle group too.
    pub fn tend(&mut self) -> Result<(), EngineError> {
        if let Some(view) = self.applier.refresh() {
            self.group.view.store(Arc::new(view));
        }
        self.report_synced();
        if self.has_leftovers {
            self.remove_leftovers()?;
        }
        Ok(())
    }

    /// True while a compaction removes old versions.
    pub fn is_sweeping(&self) -> bool {
        let view = self.group.view.load();
        view.swept() < view.compacted()
    }

    fn apply(&mut self, batch: &[Entry], until: Option<Instant>) -> Result<usize, EngineError> {
        let begun = Instant::now();
        let (mut entries, mut leases, mut answers) = (0, Vec::new(), Vec::new());
        for entry in batch {
            let membership = Membership::of_payload(&entry.payload);
            let command = if membership.is_none() { decode(entry)? } else { None };
            if let Some(until) = until
                && !(is_small(entry, command.as_ref(), self.group.view.load().shard())
                    && Instant::now() < until)
            {
                break;
            }
            match membership {
                Some(it) => self.applier.configure(entry.index, entry.term, &it.encode())?,
                None => self.apply_one(entry, command, &mut leases, &mut answers)?,
            }
            entries += 1;
            if self.applier.engine().wants_publish() {
                self.publish()?;
            }
        }
        let Some(last) = batch[..entries].last().map(|entry| entry.index) else { return Ok(0) };
        self.publish()?;
        self.report_members();
        // The core is told first: a question about a lease that a client asks after its grant must find the lease.
        let answered = answers.iter().map(|(seq, _)| *seq).collect();
        let no_lease_changes = leases.is_empty();
        let applied = Request::Applied { index: last, answered, leases };
        // Without lease changes the core need not be woken: it reads the request at its next turn.
        if no_lease_changes {
            self.group.request_quietly(applied);
        } else {
            self.group.request(applied);
        }
        for (seq, outcome) in answers {
            self.group.pending.answer(seq, Ok(outcome));
        }
        self.changed_at = Instant::now();
        let took = begun.elapsed();
        self.services.stats.apply.observe(took);
        if self.services.slow.is_slow(took) {
            self.services.stats.slow_applies.count();
            if let Some(unsaid) = self.services.slow.warns() {
                tracing::warn!(
                    ?took,
                    entries,
                    last_index = last,
                    unsaid,
                    "slow to apply log entries"
                );
            }
        }
        Ok(entries)
    }

    fn apply_one(
        &mut self,
        entry: &Entry,
        command: Option<Proposal>,
        leases: &mut Vec<LeaseChange>,
        answers: &mut Vec<(u64, Outcome)>,
    ) -> Result<(), EngineError> {
        let outcome = self.applier.apply_proposal(entry.index, entry.term, command.as_ref())?;
        let (Some(command), Some(outcome)) = (command, outcome) else { return Ok(()) };
        let is_ours = command.id.origin == self.group.pending.origin();
        if let (Ok(answer), Some(action)) = (&outcome.result, command.effect.action()) {
            self.services.stats.answered(answer);
            if let Action::AuditCheckpoint { member, records, hash } = action {
                let (member, records, hash) = (*member, *records, hash.clone());
                let checkpoint =
                    crate::AuditCheckpoint { member, records, hash, index: entry.index };
                self.services.checkpoints.push(checkpoint);
            }
            if let Action::Keyspace(KeyspaceChange::Cut { number, reader }) = *action {
                self.pin(number, reader)?;
            }
            LeaseChange::note(action, entry.term, leases);
            if is_ours && is_promotion(action) {
                self.services.stats.promoted_learners.count();
            }
        }
        if is_ours && command.id.seq != 0 {
            answers.push((command.id.seq, outcome));
        }
        Ok(())
    }

    /// Pins the state after the first entry for a cut. The member learns the cut before any client can see a later
    /// write.
    fn pin(&mut self, cut: u64, reader: Option<CutReader>) -> Result<(), EngineError> {
        self.services.cuts.note(cut, reader);
        if cut > self.group.pins.recorded() {
            self.publish()?;
            self.group.pins.with(|pins| pins.record(cut, || self.group.view.load_full()));
        }
        Ok(())
    }

    fn publish(&mut self) -> Result<(), EngineError> {
        let published = self.applier.publish()?;
        self.fingerprints().note(published.fingerprints);
        let view = published.view;
        let (applied, _) = view.applied();
        // Events before the view: a watcher that sees the revision must find its events in the buffer.
        self.group.feed.push(&published.events, &published.unlisted, &view)?;
        let (before, users) = (self.group.view.load().auth().clone(), view.auth());
        let have_users_changed = self.group.id == GroupId(0)
            && (before.enabled(), before.revision()) != (users.enabled(), users.revision());
        if have_users_changed {
            self.services.tokens.forget_ended(&before, users);
        }
        // Tokens before the barrier opens: a client that waits for the index in its token must find the token.
        self.services.tokens.note(published.tokens);
        let (revision, swept) = (view.revision(), view.swept());
        let watched = |view: &View| {
            (
                view.auth().enabled(),
                view.auth().revision(),
                view.compacted(),
                view.shard().map.epoch,
            )
        };
        let wakes_watchers = watched(&self.group.view.load()) != watched(&view);
        let has_catalogue_changed =
            !Arc::ptr_eq(self.group.view.load().keyspaces(), view.keyspaces());
        let is_shard = view.shard().has_map() || self.group.view.load().shard() != view.shard();
        self.group.view.store(Arc::new(view));
        if is_shard {
            self.group.shard_changes.send_replace(());
        }
        if has_catalogue_changed {
            self.services.catalogue.changed();
        }
        self.group.barrier.release_up_to(applied);
        self.group
            .revision
            .send_if_modified(|known| std::mem::replace(known, revision) != revision);
        self.group.feed.wake();
        if wakes_watchers {
            // They check their permissions again. After a compaction, idle ones are told the newest revision.
            self.group.feed.ears().wake_all();
        }
        if have_users_changed {
            self.services.tokens.signal_user_change();
        }
        self.group.swept.send_if_modified(|known| std::mem::replace(known, swept) != swept);
        Ok(())
    }

    fn fingerprints(&self) -> std::sync::MutexGuard<'_, Fingerprints> {
        self.group.fingerprints.lock().expect("no holder of this lock panics")
    }

    /// Does one step of a compaction.
    pub fn sweep(&mut self) -> Result<(), EngineError> {
        self.swept |= self.applier.compact_step(self.services.sweep_budget)?;
        self.publish()
    }

    /// Replaces this member's state with the leader's: first the pointer on disk, then everything that reads.
    pub fn replace(&mut self, replacement: Replacement) -> Result<(), EngineError> {
        let Replacement { meta, generation } = replacement;
        {
            let mut generations = self.group.generations.lock().expect("no holder panics");
            let switched = generations.switch(&generation, self.applier.engine());
            switched.map_err(|error| EngineError(error.to_string()))?;
        }
        self.applier = Applier::open(generation.engine, crate::event_buffer::STORE)?;
        let (index, term) = self.applier.applied();
        if (index, term) != (meta.last.index, meta.last.term) {
            let why = format!("the leader's snapshot holds index {index}, not {:?}", meta.last);
            return Err(EngineError(why));
        }
        let cut = self.applier.cut()?;
        self.services.cuts.learn(cut);
        self.group.pins.with(|pins| pins.skip_to(cut));
        self.has_leftovers = true;
        self.fingerprints().clear();
        self.group.feed.reset(self.applier.revision());
        self.publish()?;
        self.group.feed.ears().reset(self.applier.revision());
        self.group.request(Request::Raft(raft::Request::Installed { last: meta.last }));
        self.fail_pending();
        self.report_members();
        self.report_all_leases()
    }

    /// Sends the table of members to the core if it has changed. The core changes the Raft membership to match.
    fn report_members(&mut self) {
        let members = self.applier.members();
        let reported = self.reported_members.replace(members.clone());
        if reported.is_some_and(|reported| Arc::ptr_eq(&reported, members)) {
            return;
        }
        if let Some(seats) = seats(members) {
            self.group.request(Request::Members(seats));
        }
    }

    /// Deletes the files of replaced states that no reader uses any more.
    fn remove_leftovers(&mut self) -> Result<(), EngineError> {
        let mut generations = self.group.generations.lock().expect("no holder panics");
        let left = generations.remove_replaced();
        self.has_leftovers = left.map_err(|error| EngineError(error.to_string()))?;
        Ok(())
    }

    /// Fails the waiting commands of local clients whose effects are in the received state. Their responses are not in
    /// it, so each client is told that the outcome is unknown. The other commands go on.
    fn fail_pending(&self) {
        let pending = &self.group.pending;
        let is_applied = |seq| self.applier.has_applied(pending.origin(), seq);
        for seq in pending.fail_if(is_applied, &Failure::Timeout) {
            self.group.request(Request::Forget { seq });
        }
    }

    /// Sends the core all leases of the state, from which it rebuilds its table.
    fn report_all_leases(&mut self) -> Result<(), EngineError> {
        let view = self.group.view.load();
        let leases = vec![LeaseChange::Reset { leases: view.leases()? }];
        let (index, _) = view.applied();
        self.group.request(Request::Applied { index, answered: Vec::new(), leases });
        Ok(())
    }

    /// Begins to sync everything that is applied, unless such a sync is under way.
    pub fn sync(&mut self) {
        let applied = self.applier.applied().0;
        if applied > self.sync_asked.max(self.applier.engine().synced()) {
            self.sync_asked = applied;
            self.applier.engine_mut().request_sync();
        }
    }

    /// Tells the core up to which entry the state is durable, and syncs a state that has come to rest.
    pub fn report_synced(&mut self) {
        let applied = self.applier.applied().0;
        let engine = self.applier.engine_mut();
        for took in engine.take_flush_times() {
            self.services.stats.state_flush.observe(took);
        }
        let synced = engine.synced();
        if synced > self.reported_synced {
            self.reported_synced = synced;
            self.group.synced.store(synced, Ordering::Release);
            engine.note_held(at_most_on_disk(&self.group.view.load()));
            self.group.request(Request::Synced { index: synced });
        }
        let quiet = self.changed_at.elapsed() >= QUIET_SYNC;
        let unsynced = applied > synced && applied > self.sync_asked;
        if quiet && (unsynced || self.swept) {
            self.sync_asked = applied;
            self.swept = false;
            engine.note_held(at_most_on_disk(&self.group.view.load()));
            engine.request_sync();
        }
    }
}

/// The most bytes that the state takes on disk once compaction has dropped all old data from its tables.
fn at_most_on_disk(view: &View) -> u64 {
    const FOR_A_KEY: u64 = 256;
    const FOR_THE_REST: u64 = 64 << 20;
    2 * view.size().total + view.keys() * FOR_A_KEY + FOR_THE_REST
}

/// Decodes the command in a log entry. The first entry of a leader has none.
///
/// # Errors
/// When a newer release wrote a command that this one does not know.
pub fn decode(entry: &Entry) -> Result<Option<Proposal>, EngineError> {
    if entry.payload.is_empty() {
        return Ok(None);
    }
    let command = quorate_wire::command::decode_proposal(&entry.payload);
    // Every member of this release fails in the same way.
    let why = |error| EngineError(format!("log entry {} cannot be read: {error}", entry.index));
    command.map(Some).map_err(why)
}
