//! Changes a group's configuration until it matches the member table.
//!
//! The member table (in the store) has the members that operators asked for, the same on every
//! member. Raft has a configuration of its own, in its own log entries. The leader adapts the
//! configuration, one change at a time:
//!
//! - A member that is not in the table is removed.
//! - A new member first becomes a *learner*, even if it shall vote, and a voter when it has caught
//!   up: no majority waits for a member that still copies the log (docs/internals/traps.md 48).
//! - If none of the desired voters has caught up, the current voters stay: a group without voters
//!   could never commit anything again.
//! - With `promotes_learners`, a learner that has caught up is promoted by a command of its own, so
//!   that the table stays the source of truth.
//! - Group 0 gets at most [`MAX_VOTERS`] voters, because every write waits for a majority of them.
//!   Further members stay learners, and vote when others leave. Present voters are never demoted.
//!
//! Only the desired members are kept between turns, so a new leader continues from the same table.

use crate::message::DesiredMember;
use quorate_base::{Instant, NodeId};
use quorate_raft::{Membership, Raft};
use quorate_store::{Action, Member, MemberAction, MemberChange, Members};
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::time::Duration;

/// The most voters of group 0. It survives the loss of three of them.
pub const MAX_VOTERS: usize = 7;

/// The desired members of a group, from the member table; `None` while there is no table.
pub fn seats(table: &Members) -> Option<Vec<DesiredMember>> {
    let seat = |member: &Member| DesiredMember { id: NodeId(member.id), learner: member.learner };
    (!table.is_empty()).then(|| table.present().map(seat).collect())
}

/// The desired members and the progress towards them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Reconfiguration {
    desired: Vec<DesiredMember>,
    /// For a keyspace: the only term in which the desired members count.
    term: Option<u64>,
    /// The learner whose promotion was proposed last, and when.
    proposed: Option<(NodeId, Instant)>,
}

impl Reconfiguration {
    /// Sets the desired members.
    pub(crate) fn set_desired(&mut self, seats: Vec<DesiredMember>) {
        self.desired = seats;
    }

    /// Sets the desired members of a keyspace, for the time that this member leads in this term.
    pub(crate) fn set_desired_in(&mut self, term: u64, seats: Vec<DesiredMember>) {
        (self.desired, self.term) = (seats, Some(term));
    }

    /// The desired members. Those of group 0 above the limit of voters are learners.
    fn seats(&self, raft: &Raft) -> Cow<'_, [DesiredMember]> {
        if self.desired.len() <= MAX_VOTERS || self.term.is_some() {
            return Cow::Borrowed(&self.desired);
        }
        let voters = &raft.membership().voters;
        let mut seats = self.desired.clone();
        // Present voters come first, and then those that can vote at once.
        let rank = |seat: &DesiredMember| (!voters.contains(&seat.id), !raft.is_caught_up(seat.id));
        seats.sort_by_key(|seat| (seat.learner, rank(seat), seat.id));
        for seat in seats.iter_mut().skip(MAX_VOTERS) {
            seat.learner |= !voters.contains(&seat.id);
        }
        Cow::Owned(seats)
    }

    /// True while Raft's configuration differs from the desired one.
    pub(crate) fn is_incomplete(&self, raft: &Raft) -> bool {
        let membership = raft.membership();
        let matches = |seat: &DesiredMember| match seat.learner {
            true => membership.learners.contains(&seat.id),
            false => membership.voters.contains(&seat.id),
        };
        let (members, seats) = (membership.members(), self.seats(raft));
        !seats.is_empty()
            && (membership.is_joint() || members.len() != seats.len() || !seats.iter().all(matches))
    }

    /// The next configuration to propose, if there is one and Raft can change it.
    pub(crate) fn next(&self, raft: &Raft) -> Option<Membership> {
        let is_outdated = self.term.is_some_and(|term| term != raft.term());
        if !raft.is_leader() || is_outdated || !self.is_incomplete(raft) {
            return None;
        }
        let current = raft.membership();
        let mut target = Membership::default();
        let follows = |id: NodeId| id == raft.id() || raft.follows(id);
        // No change of voters waits for a read replica.
        let is_awaited = |seat: &DesiredMember| !seat.learner && !follows(seat.id);
        let waits = self.term.is_some() && self.desired.iter().any(is_awaited);
        for seat in self.seats(raft).iter() {
            let is_ready =
                if self.term.is_some() { follows(seat.id) } else { raft.is_caught_up(seat.id) };
            let votes = current.voters.contains(&seat.id) || is_ready;
            let set =
                if votes && !seat.learner { &mut target.voters } else { &mut target.learners };
            set.insert(seat.id);
        }
        if target.voters.is_empty() || waits {
            // Keep the current voters until one of the desired voters is ready. A keyspace may get many new members at once. Its current voters stay until all of
            // them are ready, so that it never has fewer copies than before.
            target.voters.extend(&current.voters);
            target.learners = &target.learners - &target.voters;
        }
        raft.hurdle(&target).is_none().then_some(target)
    }

    /// The promotion of a learner that has caught up; it is proposed again after `patience`.
    pub(crate) fn promote(
        &mut self,
        now: Instant,
        raft: &Raft,
        patience: Duration,
    ) -> Option<Action> {
        let learners = self.desired.iter().filter(|seat| seat.learner).map(|seat| seat.id);
        let ready: BTreeSet<NodeId> = learners.filter(|id| raft.is_caught_up(*id)).collect();
        let id = *ready.first()?;
        let tried = self.proposed.filter(|(last, _)| *last == id);
        if tried.is_some_and(|(_, at)| now.since(at) < patience) {
            return None;
        }
        self.proposed = Some((id, now));
        let change = MemberChange::Promote { id: id.0 };
        Some(Action::Member(MemberAction { change, initial: Vec::new(), max_learners: 0 }))
    }
}
