//! Moves of keyspaces between members.
//!
//! A member that stops keeping a keyspace removes its copy: the entries that it acknowledged, and the votes that it gave. If it kept the keyspace again at once,
//! its group could lose entries or elect two leaders in a term. So the catalogue follows each *former member* until its copy is gone:
//!
//! 1. It takes part until the group has reached its new members ([`Stage::Leaves`]).
//! 2. Then it ends its copy, and tells the catalogue the last term in which it may have voted ([`Stage::Removes`]). It cannot be chosen before that.
//! 3. If it is chosen later ([`Stage::Gone`]), it does not vote before its log has an entry of a later term.
//!
//! Each choice of members has a number. The group writes the number into its own log before it changes its configuration for that choice
//! ([`Keyspaces::adopted`]). So a leader with an outdated catalogue sees that a newer choice was acted on, and changes nothing.
//!
//! A read replica is a member like any other here. A choice that only changes who votes is a move too.

use super::{Keyspace, Keyspaces};
use crate::StoreError;
use quorate_base::mutant;
use std::collections::BTreeSet;

/// What a former member has of a keyspace.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Stage {
    /// Its copy, with which it takes part until the group has reached its members.
    #[default]
    Leaves,
    /// Its copy, which it must remove.
    Removes,
    /// Nothing any more.
    Gone,
}

/// A member that does not keep a keyspace any more, or did not for a while.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct FormerMember {
    /// What it has of the keyspace. Without meaning while it keeps the keyspace again.
    pub stage: Stage,
    /// The last term in which it may have voted with a copy that is gone.
    pub term: u64,
}

impl Keyspace {
    /// The members that are no read replicas, ascending.
    pub fn voters(&self) -> Vec<u64> {
        self.members.iter().copied().filter(|id| !self.read_replicas.contains(id)).collect()
    }

    /// Chooses other members. A member in both lists votes.
    pub(super) fn move_to(
        &mut self,
        voters: Vec<u64>,
        read_replicas: &[u64],
    ) -> Result<(), StoreError> {
        let members = BTreeSet::from_iter(voters.iter().chain(read_replicas).copied());
        let members = Vec::from_iter(members);
        let read_replicas = members.iter().copied().filter(|id| !voters.contains(id)).collect();
        let removes = |id: &&u64| {
            self.former.get(id).is_some_and(|former| former.stage == Stage::Removes)
                && !self.members.contains(id)
                && !mutant!(STORE_323_RETURNS_TOO_EARLY)
        };
        if let Some(id) = members.iter().find(removes) {
            return Err(StoreError::StillRemoves { id: *id });
        }
        let has_same_roles =
            std::mem::replace(&mut self.read_replicas, read_replicas) == self.read_replicas;
        if self.members == members && (has_same_roles || mutant!(MOVE_903_ROLES_WITHOUT_A_MOVE)) {
            return Ok(());
        }
        for id in self.members.iter().filter(|id| !members.contains(id)) {
            self.former.entry(*id).or_default().stage = Stage::Leaves;
        }
        self.members = members;
        self.number += 1;
        self.moves = true;
        Ok(())
    }

    /// The group has reached the members of this choice.
    pub(super) fn reached(&mut self, number: u64) {
        // The keyspace may have been moved again meanwhile.
        if self.number != number && !mutant!(STORE_324_ANY_CHOICE_IS_REACHED) {
            return;
        }
        self.moves = false;
        self.founders.clear();
        for (id, former) in &mut self.former {
            if former.stage == Stage::Leaves && !self.members.contains(id) {
                former.stage = Stage::Removes;
            }
        }
    }

    /// The copy of a former member is gone. It may have voted up to this term. A message with an earlier term is a late one about an earlier copy.
    pub(super) fn left(&mut self, member: u64, term: u64) {
        let removes = |former: &&mut FormerMember| {
            former.stage == Stage::Removes
                && (former.term < term || mutant!(STORE_325_LATE_LEAVE_COUNTS))
        };
        let keeps = self.members.contains(&member);
        if let Some(former) = self.former.get_mut(&member).filter(removes).filter(|_| !keeps) {
            former.term = former.term.max(term);
            former.stage = Stage::Gone;
        }
    }
}

impl Keyspaces {
    /// The number of the choice of members that this group acts on. Only the state of a keyspace's own group has it.
    pub fn adopted(&self) -> u64 {
        self.adopted
    }
}
