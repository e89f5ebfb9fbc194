//! What clients ask of one keyspace.

use crate::group::Group;
use crate::{EventBuffer, Failure, Host, Status, View, peers};
use quorate_base::NodeId;
use quorate_base::mutant;
use quorate_env::Instant;
use quorate_node::{Ask, GroupId, MAX_VOTERS, Request};
use quorate_raft as raft;
use quorate_store::proposal::{Effect, Proposal};
use quorate_store::{Action, Caller, DEFAULT_KEYSPACE, Outcome};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{oneshot, watch};

impl Host {
    /// A random lease id, very likely unused: positive, never 0.
    pub fn random_lease_id(&self) -> i64 {
        let mut dice = self.member.dice.lock().expect("no holder of this lock panics");
        ((dice.next_u64() >> 1) as i64).max(1)
    }

    /// The same member with another of its keyspaces, by its group. `None` if the member does not keep it.
    pub fn keyspace(&self, group: GroupId) -> Option<Host> {
        let group = self.member.groups.get(group).filter(|group| !*group.closed.borrow())?;
        Some(Host { member: self.member.clone(), group })
    }

    /// Becomes true when this member does not keep the keyspace any more. Calls that still wait get no answer.
    pub fn closed(&self) -> watch::Receiver<bool> {
        self.group.closed.subscribe()
    }

    /// True when this member does not keep the keyspace any more. It may have opened the keyspace again: see
    /// [`Host::keyspace`].
    pub fn is_closed(&self) -> bool {
        *self.group.closed.borrow()
    }

    /// True if the keyspace was deleted, as far as this member knows.
    pub fn is_deleted(&self) -> bool {
        self.catalogue().keyspaces().is_deleted(self.group.id.0)
    }

    /// The group of the keyspace.
    pub fn group(&self) -> GroupId {
        self.group.id
    }

    /// The id to which permissions for these keys belong: that of the group, or that of the first shard of a sharded
    /// keyspace.
    pub fn keyspace_id(&self) -> u64 {
        match self.group.id {
            GroupId(0) => 0,
            GroupId(id) => self.catalogue().keyspaces().whole(id).map_or(id, |whole| whole.id),
        }
    }

    /// Signals each new view, if this group is a shard.
    pub fn shard_changes(&self) -> watch::Receiver<()> {
        self.group.shard_changes.subscribe()
    }

    /// The name of the keyspace; empty if it was deleted.
    pub fn keyspace_name(&self) -> String {
        if self.group.id == GroupId(0) {
            return DEFAULT_KEYSPACE.to_owned();
        }
        let catalogue = self.catalogue();
        catalogue
            .keyspaces()
            .get(self.group.id.0)
            .map(|found| found.name.clone())
            .unwrap_or_default()
    }

    /// All keyspaces that this member keeps, the default one first.
    pub fn all_keyspaces(&self) -> Vec<Host> {
        let mut groups = self.member.groups.all();
        groups.retain(|group| !*group.closed.borrow());
        let host = |group| Host { member: self.member.clone(), group };
        groups.into_iter().map(host).collect()
    }

    /// The current term, which every response carries.
    pub fn term(&self) -> u64 {
        self.group.board.term()
    }

    /// The newest published state of this member.
    pub fn view(&self) -> Arc<View> {
        self.group.view.load_full()
    }

    /// The newest published state of this member, and an upper bound for its age: the state has every write that was
    /// acknowledged before that time. `None` if there is no bound yet.
    ///
    /// This never waits. If the bound is above a second, the member asks for a read index, from which all later readers
    /// profit.
    pub fn local_view(&self) -> (Arc<View>, Option<Duration>) {
        let now = Instant::now();
        let (confirmed, refreshes) = self.group.barrier.confirmed(now);
        if refreshes {
            self.group.refresh();
        }
        // The view is taken after the bound, so it is at least as new.
        (self.view(), confirmed.map(|at| now.saturating_duration_since(at)))
    }

    /// Asks for read indices in the background for some seconds, so often that the bound of [`Host::local_view`] stays
    /// below `bound` while the leader answers. All callers share these read indices.
    ///
    /// # Panics
    /// Outside of a tokio runtime.
    pub fn keep_fresh(&self, bound: Duration) {
        if bound.is_zero() || !self.group.barrier.note_bound(Instant::now(), bound) {
            return;
        }
        // The task must not keep the files of a closed group open.
        let group = Arc::downgrade(&self.group);
        let refresh = move || {
            let group = group.upgrade().filter(|group| !*group.closed.borrow())?;
            group.barrier.next_pause(Instant::now()).inspect(|_| group.refresh())
        };
        quorate_env::spawn(async move {
            while let Some(pause) = refresh() {
                tokio::time::sleep(pause).await;
            }
        });
    }

    /// Waits until [`Host::view`] has this revision. The member asks nobody, so the caller must limit the wait.
    pub async fn await_revision(&self, revision: i64) {
        let mut newest = self.group.revision.subscribe();
        newest.wait_for(|newest| *newest >= revision).await.expect("the group has the sender");
    }

    /// The state of consensus as this member knows it.
    pub fn status(&self) -> Status {
        self.group.board.get()
    }

    /// Subscribes to the known leader.
    pub fn leader(&self) -> watch::Receiver<Option<NodeId>> {
        self.group.board.leader()
    }

    /// Recent events, and the index that wakes watchers.
    pub fn feed(&self) -> &Arc<EventBuffer> {
        &self.group.feed
    }

    /// Commands of this member's clients that wait for their responses.
    pub fn pending_proposals(&self) -> usize {
        self.group.pending.count()
    }

    /// Committed entries that are not applied yet.
    pub fn apply_lag(&self) -> u64 {
        self.group.board.commit().saturating_sub(self.group.view.load().applied().0)
    }

    /// Drops the part of the log that is kept for slow followers. They get a snapshot instead.
    pub fn trim_log(&self) {
        self.group.request(Request::Trim);
    }

    /// Replicates an action of a caller through the log and waits for its outcome.
    ///
    /// # Errors
    /// After [`Failure::TooManyRequests`], [`Failure::TooLarge`] and [`Failure::NotCapable`] the action was
    /// certainly not applied. After any other error the outcome is unknown.
    pub async fn propose(
        &self,
        caller: Caller,
        action: Action,
        max_bytes: usize,
    ) -> Result<Outcome, Failure> {
        self.propose_effect(caller, Effect::Action(action), max_bytes).await
    }

    /// Does what [`Host::propose`] does, for every kind of entry.
    pub async fn propose_effect(
        &self,
        caller: Caller,
        effect: Effect,
        max_bytes: usize,
    ) -> Result<Outcome, Failure> {
        if let Some(cut) = self.unrecorded_cut()
            && !mutant!(HOST_1103_WRITE_BEFORE_ITS_CUT)
        {
            // This happens once for each cut. The box keeps the future of all other writes small.
            Box::pin(self.record_cut(cut, None)).await?;
        }
        self.replicate(caller, effect, max_bytes).await
    }

    /// Does the same without regard to cuts.
    pub(crate) async fn replicate(
        &self,
        caller: Caller,
        effect: Effect,
        max_bytes: usize,
    ) -> Result<Outcome, Failure> {
        let by_action = effect.action().map_or(0, |action| peers::needed(&caller, action));
        let needed = effect.level().max(by_action);
        // Most commands need level 1, and computing the cluster's level costs more.
        let level = if needed > 1 { self.level() } else { needed };
        if needed > level {
            return Err(Failure::NotCapable { needed, level });
        }
        let (id, answered) = self.group.pending.begin()?;
        // If the client goes away, the command is no longer retried.
        let mut forget = Forget { group: &self.group, seq: id.seq, armed: true };
        let payload = quorate_wire::command::encode_proposal(&Proposal::new(id, caller, effect));
        // The log has a limit of its own, whatever was configured.
        let max_bytes = max_bytes.min(quorate_storage::log::MAX_PAYLOAD_BYTES);
        if payload.len() > max_bytes {
            forget.armed = false;
            self.group.pending.forget(id.seq);
            return Err(Failure::TooLarge { bytes: payload.len(), limit: max_bytes });
        }
        self.group.request_at_once(Request::Propose { seq: id.seq, payload });
        let answer = answered.await.unwrap_or(Err(Failure::Stopped));
        forget.armed = false;
        answer
    }

    /// Waits until [`Host::view`] is new enough for a linearizable read that began with this call.
    pub async fn read_index(&self) -> Result<(), Failure> {
        let (waiter, ready) = oneshot::channel();
        self.group.inbox.read(self.group.id, waiter);
        ready.await.unwrap_or(Err(Failure::Stopped))
    }

    /// Asks the leader about a lease. The answer is in seconds.
    pub async fn ask(&self, ask: Ask) -> Result<i64, Failure> {
        let (token, answered) = self.group.queries.begin();
        self.group.request_at_once(Request::Ask { token, ask });
        answered.await.unwrap_or(Err(Failure::Stopped))
    }

    /// The leases that this member knows. The leader lists them by the time at which they expire.
    pub async fn leases(&self) -> Result<Vec<i64>, Failure> {
        let (token, listed) = self.group.queries.begin_list();
        self.group.request(Request::ListLeases { token });
        listed.await.map_err(|_| Failure::Stopped)
    }

    /// Waits until the old versions that a compaction at this revision drops are removed from the state.
    ///
    /// Rewriting a large state takes minutes. The compaction itself is already applied, so the caller decides
    /// how long to wait.
    pub async fn compaction_done(&self, revision: i64) -> Result<(), Failure> {
        let mut swept = self.group.swept.subscribe();
        swept.wait_for(|swept| *swept >= revision).await.map(|_| ()).map_err(|_| Failure::Stopped)
    }

    /// Hands leadership to another member and waits until it leads.
    pub async fn transfer(&self, to: NodeId) -> Result<(), Failure> {
        let mut leader = self.group.board.leader();
        self.group.request(Request::Raft(raft::Request::Transfer { to }));
        let moved = leader.wait_for(|leader| *leader == Some(to));
        match tokio::time::timeout(self.member.patience, moved).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) => Err(Failure::Stopped),
            Err(_) => Err(Failure::Timeout),
        }
    }

    /// True for a voter that stays one when the change under way is complete.
    pub fn is_voter(&self, id: NodeId) -> bool {
        self.group.board.with_membership(|now| now.voters.contains(&id))
    }

    /// True if this member does not vote on the default keyspace because the cluster has enough voters. It can serve
    /// all calls: its commands and read indices go through the leader, as those of any follower do.
    pub fn is_spare(&self) -> bool {
        let view = self.view();
        let me = view.members().get(self.member.id.0);
        let is_full_member = me.is_some_and(|member| !member.learner);
        let has_enough = |now: &raft::Membership| {
            now.voters.len() >= MAX_VOTERS && now.learners.contains(&self.member.id)
        };
        is_full_member && self.group.board.with_membership(has_enough)
    }

    /// True while this member does not vote on another keyspace than the default one, unless it is a read replica that
    /// has the data. Such a member joins the keyspace and may lack its data, or leaves it and does not get all writes.
    pub fn joins_or_leaves(&self) -> bool {
        if self.group.id == GroupId(0) || !self.is_learner() {
            return false;
        }
        let (catalogue, me) = (self.catalogue(), self.member.id);
        let keyspace = catalogue.keyspaces().get(self.group.id.0);
        let is_chosen = keyspace.is_some_and(|keyspace| keyspace.read_replicas.contains(&me.0));
        // A state that names this member has every write from before the member joined.
        let applied = self.view().config().clone().and_then(raft::Membership::decode);
        !(is_chosen && applied.is_some_and(|applied| applied.contains(me)))
    }

    /// True if this member's replica may answer for the keyspace: it has the data, gets all writes, and is not in
    /// quarantine.
    pub fn can_serve(&self) -> bool {
        !self.joins_or_leaves() && !self.is_quarantined()
    }

    /// True while this member does not vote, or does not know yet whether it does.
    pub fn is_learner(&self) -> bool {
        let id = self.member.id;
        self.group.board.with_membership(|now| !now.is_voter(id))
    }
}

/// Stops the retries of a command whose client went away.
struct Forget<'a> {
    group: &'a Group,
    seq: u64,
    armed: bool,
}

impl Drop for Forget<'_> {
    fn drop(&mut self) {
        if self.armed {
            self.group.pending.forget(self.seq);
            self.group.request(Request::Forget { seq: self.seq });
        }
    }
}
