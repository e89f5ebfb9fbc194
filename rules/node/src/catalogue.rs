//! What a member has to do because of the catalogue of keyspaces.
//!
//! The catalogue names the members that shall keep each keyspace. A [`Follower`] compares it with the groups that its member runs, and returns a list of
//! [`Step`]s. The host and the simulator carry them out.
//!
//! # When a member may found a group
//!
//! The founders of a group begin with an empty log and vote at once. A member must never found a group twice, or two leaders could be elected. Two rules
//! prevent it:
//!
//! 1. The catalogue names founders only until the group has reached its members for the first time.
//! 2. A member opens a group, or removes its data, only when the catalogue that says so is durable on it. So after a restart it never sees an older catalogue:
//!    one in which it is a founder again, or one that does not name it yet.
//!
//! # When a leader may change the members
//!
//! A leader's catalogue may be outdated. It acts on the catalogue only if the group's own log, as far as earlier leaders wrote it, has no newer choice of
//! members ([`Keyspaces::adopted`]). How members leave a group and come back is described in [`Stage`].
//!
//! # Leaderless keyspaces
//!
//! The group of a leaderless keyspace has no leader and no founders. Each member reports to the catalogue when its replica has finished a phase of a move.
//! A former member removes its replica before it says that it has left: if it came back with old keys, deleted keys could return.

use crate::message::{DesiredMember, GroupId, Request};
use crate::placement::Placement;
use quorate_base::{NodeId, mutant};
use quorate_raft::{self as raft, LogId, Membership, Restored};
use quorate_store::{Keyspace, KeyspaceChange, Keyspaces, Phase, Stage};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A group that a member runs.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RunningGroup {
    /// Whether its keyspace is leaderless, which the catalogue does not tell any more when the keyspace was deleted.
    pub is_leaderless: bool,
    /// Whether this member knows a leader of the group.
    pub has_leader: bool,
    /// What this member knows as the leader of the group.
    pub led: Option<LedGroup>,
    /// The last epoch of a leaderless keyspace whose phase the replica has finished.
    pub finished: Option<u64>,
}

/// A group that a member leads.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LedGroup {
    /// The term.
    pub term: u64,
    /// The choice of members that the group acts on, once this member has applied everything that earlier leaders committed.
    pub adopted: Option<u64>,
    /// The configuration of the group, if no change of it is under way.
    pub settled: Option<Membership>,
}

impl LedGroup {
    /// What a leader knows from its state, which has applied an entry of the term `applied`, and from its newest and its committed configuration.
    pub fn new(
        term: u64,
        applied: u64,
        state: &Keyspaces,
        (newest, committed): (&Membership, &Membership),
    ) -> LedGroup {
        let is_settled = newest == committed || mutant!(NODE_350_SETTLES_TOO_EARLY);
        LedGroup {
            term,
            adopted: (applied == term).then(|| state.adopted()),
            settled: is_settled.then(|| committed.clone()),
        }
    }
}

/// Something that a member has to do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// Open a group for the first time, with the state of its log. Members that are named in it found the group. Others get its state from the leader.
    #[allow(missing_docs)]
    Open { group: GroupId, log: Restored, votes_after: u64 },
    /// Open the group of a leaderless keyspace for the first time, without any data.
    #[allow(missing_docs)]
    OpenReplica { group: GroupId },
    /// Pass this request to a group.
    #[allow(missing_docs)]
    Request { group: GroupId, request: Request },
    /// Propose this change in the log of a group, without waiting for it.
    #[allow(missing_docs)]
    Propose { group: GroupId, change: KeyspaceChange },
    /// End the work of the group of a leaderless keyspace, then call [`Follower::closed`] with the term 0.
    #[allow(missing_docs)]
    CloseReplica { group: GroupId },
    /// Make the catalogue durable. Groups are opened and removed after that.
    Sync,
    /// Remove the log and the state of a closed group, then call [`Follower::removed`].
    #[allow(missing_docs)]
    Remove { group: GroupId },
}

/// The log and the state of a founder begin with the same entry, which has the configuration of the group. So a founder that comes late finds no empty log at
/// the leader, but gets a snapshot with the configuration.
pub const FIRST_ENTRY: LogId = LogId { term: 1, index: 1 };

/// A step that has no effect is repeated after this many rounds at the latest.
const MOST_ROUNDS: u32 = 256;

/// A group whose data this member removes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Removal {
    /// Its consensus ends.
    Closes,
    /// Its consensus has ended, in this term.
    Closed(u64),
    /// Its log and its state are being removed.
    Removes,
}

/// Follows the catalogue on one member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Follower {
    me: NodeId,
    /// The catalogue that was seen last, and the index of group 0 at which it was seen first.
    seen: Option<(Arc<Keyspaces>, u64)>,
    /// The desired members that were last passed to the consensus of each group, and the term.
    told: BTreeMap<GroupId, (u64, Vec<DesiredMember>)>,
    /// The last message about each group that may get lost, and for how many rounds it had no effect.
    asked: BTreeMap<GroupId, (Step, u32)>,
    /// Groups that are being removed. None of them is opened again before nothing is left of it.
    removals: BTreeMap<GroupId, Removal>,
}

impl Follower {
    /// A member that has just started.
    pub fn new(me: NodeId) -> Follower {
        Follower {
            me,
            seen: None,
            told: BTreeMap::new(),
            asked: BTreeMap::new(),
            removals: BTreeMap::new(),
        }
    }

    /// The steps by which the groups of this member follow the catalogue. The state of group 0 has applied everything up to `applied`, and has it on the disk up
    /// to `synced`.
    pub fn steps(
        &mut self,
        catalogue: &Arc<Keyspaces>,
        (applied, synced): (u64, u64),
        running: &BTreeMap<GroupId, RunningGroup>,
    ) -> Vec<Step> {
        let (_, since) = match self.seen.take() {
            Some(seen) if Arc::ptr_eq(&seen.0, catalogue) => self.seen.insert(seen),
            _ => self.seen.insert((catalogue.clone(), applied)),
        };
        let is_durable = synced >= *since || mutant!(NODE_351_ACTS_TOO_EARLY);
        let mut steps = Vec::new();
        let mut opens = Vec::new();
        let mut unwanted: Vec<GroupId> =
            running.keys().copied().filter(|group| catalogue.is_deleted(group.0)).collect();
        for keyspace in catalogue.all() {
            let group = GroupId(keyspace.id);
            let (keeps, is_leaderless) = (self.keeps(keyspace), keyspace.kind.is_leaderless());
            match running.get(&group) {
                _ if self.removals.contains_key(&group) => {}
                None if keeps && is_leaderless => opens.push(Step::OpenReplica { group }),
                Some(running) if keeps && is_leaderless => {
                    steps.extend(self.report(keyspace, running))
                }
                Some(_) if is_leaderless => unwanted.push(group),
                None if is_leaderless && !is_durable && self.must_leave(keyspace) => {
                    steps.push(Step::Sync)
                }
                None if keeps => {
                    let votes_after = votes_after(self.me, catalogue, group);
                    opens.push(Step::Open { group, log: self.first_log(keyspace), votes_after });
                }
                None if self.must_leave(keyspace) => steps.extend(self.leave(keyspace, 0)),
                None => {}
                Some(_) if !keeps && !keyspace.moves => unwanted.push(group),
                Some(running) => steps.extend(self.follow(keyspace, running)),
            }
        }
        unwanted.retain(|group| !self.removals.contains_key(group));
        let has_work = !unwanted.is_empty() || !opens.is_empty();
        if has_work && !is_durable {
            steps.push(Step::Sync);
        } else {
            steps.append(&mut opens);
            for group in unwanted {
                self.removals.insert(group, Removal::Closes);
                steps.push(match running[&group].is_leaderless {
                    false => Step::Request { group, request: Request::Close },
                    true => Step::CloseReplica { group },
                });
            }
        }
        self.remove_closed(catalogue, &mut steps);
        steps
    }

    /// True while something may have to be done although the catalogue does not change.
    pub fn is_busy(&self, catalogue: &Keyspaces) -> bool {
        let is_unfinished = |keyspace: &Keyspace| {
            keyspace.moves || self.must_leave(keyspace) || self.owed_report(keyspace).is_some()
        };
        !self.removals.is_empty() || catalogue.all().any(is_unfinished)
    }

    /// The consensus of a group has ended. It has voted in no term after this one. The group of a leaderless keyspace never votes: its term is 0.
    pub fn closed(&mut self, group: GroupId, term: u64) {
        self.removals.insert(group, Removal::Closed(term));
    }

    /// Nothing is left of a group.
    pub fn removed(&mut self, group: GroupId) {
        self.told.remove(&group);
        self.asked.remove(&group);
        self.removals.remove(&group);
    }

    fn keeps(&self, keyspace: &Keyspace) -> bool {
        if keyspace.kind.is_leaderless() {
            return Placement::holders(keyspace).any(|holder| holder == self.me.0);
        }
        keyspace.members.contains(&self.me.0) || keyspace.founders.contains(&self.me.0)
    }

    /// The epoch of a leaderless keyspace, if the catalogue waits until this member has finished its phase.
    fn owed_report(&self, keyspace: &Keyspace) -> Option<u64> {
        let layout = keyspace.assigned.as_ref().filter(|layout| layout.phase != Phase::Settled)?;
        let is_owed =
            keyspace.members.contains(&self.me.0) && !keyspace.finished.contains(&self.me.0);
        is_owed.then_some(layout.epoch)
    }

    /// Tells the catalogue that the replica has finished the current phase.
    fn report(&mut self, keyspace: &Keyspace, running: &RunningGroup) -> Option<Step> {
        let epoch = self.owed_report(keyspace).filter(|epoch| running.finished == Some(*epoch))?;
        let change = KeyspaceChange::Finish { id: keyspace.id, member: self.me.0, epoch };
        self.ask(GroupId(keyspace.id), Step::Propose { group: GroupId(0), change })
    }

    /// True for a former member that the catalogue asks to remove its copy.
    fn must_leave(&self, keyspace: &Keyspace) -> bool {
        let former = keyspace.former.get(&self.me.0);
        !self.keeps(keyspace) && former.is_some_and(|former| former.stage == Stage::Removes)
    }

    /// Tells the catalogue that this member has no copy any more. Each copy has a greater term than the last one, so a late message about an earlier copy has no
    /// effect.
    fn leave(&mut self, keyspace: &Keyspace, term: u64) -> Option<Step> {
        let last = keyspace.former.get(&self.me.0).map_or(0, |former| former.term);
        let (id, term) = (keyspace.id, term.max(last + 1));
        let change = KeyspaceChange::Leave { id, member: self.me.0, term };
        self.ask(GroupId(id), Step::Propose { group: GroupId(0), change })
    }

    /// Repeats a step that had no effect yet, with growing pauses: an answer may take longer than many rounds.
    fn ask(&mut self, group: GroupId, step: Step) -> Option<Step> {
        let (known, rounds) = self.asked.entry(group).or_insert((step.clone(), 0));
        if *known != step {
            (*known, *rounds) = (step.clone(), 0);
        }
        *rounds += 1;
        let is_due = rounds.is_power_of_two() || rounds.is_multiple_of(MOST_ROUNDS);
        (is_due || mutant!(NODE_355_ASKS_ALL_THE_TIME)).then_some(step)
    }

    /// What this member passes to the consensus of a group that it opens.
    fn first_log(&self, keyspace: &Keyspace) -> Restored {
        if keyspace.founders.contains(&self.me.0) {
            return Restored {
                term: FIRST_ENTRY.term,
                commit: FIRST_ENTRY.index,
                applied: FIRST_ENTRY.index,
                base: FIRST_ENTRY,
                last_index: FIRST_ENTRY.index,
                membership: Membership::of(keyspace.founders.iter().copied().map(NodeId)),
                ..Restored::default()
            };
        }
        if mutant!(NODE_359_VOTES_WITHOUT_A_LOG)
            && let Some(former) = keyspace.former.get(&self.me.0)
            && former.term > 0
        {
            return Restored { term: former.term, vote: Some(self.me), ..Restored::default() };
        }
        Restored::default()
    }

    /// Removes closed groups, once the catalogue knows in which terms this member may have voted.
    fn remove_closed(&mut self, catalogue: &Keyspaces, steps: &mut Vec<Step>) {
        let closed = self.removals.iter().filter_map(|(group, removal)| match removal {
            Removal::Closed(term) => Some((*group, *term)),
            Removal::Closes | Removal::Removes => None,
        });
        for (group, term) in closed.collect::<Vec<_>>() {
            let asked =
                catalogue.get(group.0).filter(|keyspace| self.waits_for_catalogue(keyspace));
            match asked.filter(|_| !mutant!(NODE_353_LEAVES_SILENTLY)) {
                Some(keyspace) => steps.extend(self.leave(keyspace, term)),
                None => {
                    self.removals.insert(group, Removal::Removes);
                    steps.push(Step::Remove { group });
                }
            }
        }
    }

    /// True while the catalogue does not know that the former copy of this member has ended.
    fn waits_for_catalogue(&self, keyspace: &Keyspace) -> bool {
        keyspace.former.get(&self.me.0).is_some_and(|former| match former.stage {
            Stage::Removes => !keyspace.kind.is_leaderless(),
            Stage::Leaves => mutant!(NODE_360_NEVER_GONE),
            Stage::Gone => false,
        })
    }

    fn follow(&mut self, keyspace: &Keyspace, running: &RunningGroup) -> Option<Step> {
        let group = GroupId(keyspace.id);
        if !keyspace.moves {
            return None;
        }
        if !running.has_leader && first_leader(keyspace) == Some(self.me) {
            // A new group needs not wait for a timeout.
            let request = Request::Raft(raft::Request::Campaign);
            return self.ask(group, Step::Request { group, request });
        }
        let led = running.led.as_ref()?;
        match led.adopted {
            // The leader has not applied all entries of earlier terms, so it does not know the adopted choice yet.
            None => return None,
            // The group follows a newer choice than this member's catalogue, which is outdated.
            Some(adopted) if adopted > keyspace.number && !mutant!(NODE_354_OBEYS_OLD_CHOICES) => {
                return None;
            }
            Some(adopted) if adopted < keyspace.number => {
                let change = KeyspaceChange::Adopt { number: keyspace.number };
                return self.ask(group, Step::Propose { group, change });
            }
            Some(_) => {}
        }
        // Acknowledgements of a former copy may arrive late: they count in no later term. The present copy votes once it has an entry of a later term.
        let voted = keyspace.members.iter().filter_map(|id| Some(keyspace.former.get(id)?.term));
        if voted.max() >= Some(led.term) && !mutant!(NODE_357_HEARS_FORMER_COPIES) {
            let request = Request::Raft(raft::Request::BeginTerm);
            return self.ask(group, Step::Request { group, request });
        }
        let desired = |id: &u64| DesiredMember {
            id: NodeId(*id),
            learner: keyspace.read_replicas.contains(id) && !mutant!(NODE_902_READ_REPLICAS_VOTE),
        };
        let members: Vec<DesiredMember> = keyspace.members.iter().map(desired).collect();
        let told = (led.term, members.clone());
        if self.told.get(&group) != Some(&told) {
            self.told.insert(group, told);
            return Some(Step::Request {
                group,
                request: Request::Direct { term: led.term, members },
            });
        }
        let learners = keyspace.read_replicas.iter().copied().map(NodeId).collect();
        let voters = Membership::of(keyspace.voters().into_iter().map(NodeId));
        let is_reached = led.settled == Some(Membership { learners, ..voters });
        let reached = Step::Propose { group: GroupId(0), change: reached(keyspace) };
        is_reached.then(|| self.ask(group, reached)).flatten()
    }
}

/// The last term in which a former copy of a group on this member may have voted. The present copy abstains until its log has a later entry.
pub fn votes_after(me: NodeId, catalogue: &Keyspaces, group: GroupId) -> u64 {
    let former = catalogue.get(group.0).and_then(|keyspace| keyspace.former.get(&me.0));
    let forgets = mutant!(NODE_352_FORGETS_ITS_VOTES) || mutant!(NODE_359_VOTES_WITHOUT_A_LOG);
    former.filter(|_| !forgets).map_or(0, |former| former.term)
}

/// The change by which a leader says that its group has reached its members. Builds of level 4 can read it if the keyspace was never moved.
fn reached(keyspace: &Keyspace) -> KeyspaceChange {
    let (id, number) = (keyspace.id, keyspace.number);
    match number {
        0 => KeyspaceChange::Settle { id, members: keyspace.members.clone() },
        number => KeyspaceChange::Reach { id, number },
    }
}

/// The founder that campaigns first. Keyspaces take turns through their founders, so that no member leads them all.
fn first_leader(keyspace: &Keyspace) -> Option<NodeId> {
    let turn = keyspace.id.checked_rem(keyspace.founders.len() as u64)?;
    Some(NodeId(keyspace.founders[turn as usize]))
}
