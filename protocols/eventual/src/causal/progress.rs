//! How far a causal replica has come. With this and a view of the engine, any thread can answer a read of a session.

use super::records;
use quorate_base::mutant;
use quorate_causal::{Access, Dependencies, Session};
use quorate_clock::{Dot, VectorClock};
use quorate_engine::{EngineError, EngineRead};

/// The writes that a view of a causal replica shows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Progress {
    pub(super) keyspace: u64,
    /// The epoch of the replica's layout.
    pub(super) epoch: u64,
    /// The frontier.
    pub(super) applied: VectorClock,
    /// The writes that every replica of this epoch has on disk. The replicas of later epochs have them, too.
    pub(super) stable: VectorClock,
    /// What the deletions whose tombstones are gone depended on in other keyspaces.
    pub(super) collected: Dependencies,
    /// False if no key has dependencies in other keyspaces.
    pub(super) has_elsewhere: bool,
}

impl Progress {
    pub(super) fn new(keyspace: u64) -> Progress {
        let (applied, stable, collected) = Default::default();
        Progress { keyspace, epoch: 0, applied, stable, collected, has_elsewhere: false }
    }

    /// The frontier: for each actor, the number of its writes that the view shows.
    pub fn applied(&self) -> &VectorClock {
        &self.applied
    }

    /// False if no stored key has dependencies in other keyspaces.
    pub fn has_elsewhere(&self) -> bool {
        self.has_elsewhere
    }

    /// Records in a session that it has read a key from the view.
    ///
    /// # Errors
    /// The engine cannot be read.
    pub fn observe(
        &self,
        session: &mut Session,
        view: &impl EngineRead,
        (key, is_stored): (&[u8], bool),
    ) -> Result<(), EngineError> {
        let mut seen = self.seen();
        seen.merge(&self.elsewhere(view, key, is_stored)?);
        session.observe(Access::Read, &seen);
        Ok(())
    }

    /// True if a session may read from the view without waiting.
    pub fn satisfies(&self, session: &Session) -> bool {
        session.demands(Access::Read).is_none_or(|demanded| self.missing(demanded).next().is_none())
    }

    /// The number of writes that some replica may lack. The log keeps them.
    pub fn unconfirmed(&self) -> u64 {
        let lacking = |dot: Dot| dot.counter.saturating_sub(self.stable.get(dot.node));
        self.applied.newest().map(lacking).sum()
    }

    /// The entries of a session's dependencies that the view does not meet, each with the number that the view has.
    pub(super) fn missing<'a>(
        &'a self,
        demanded: &'a Dependencies,
    ) -> impl Iterator<Item = (Dot, u64)> + 'a {
        let reached = |dot: Dot| match dot.node {
            Dependencies::POSITION if mutant!(CAUSAL_947_FORMER_REPLICA_ANSWERS) => (dot, u64::MAX),
            Dependencies::POSITION => (dot, self.epoch),
            actor => (dot, self.applied.get(actor)),
        };
        let demanded = demanded.get(self.keyspace).into_iter().flat_map(VectorClock::newest);
        demanded.map(reached).filter(|(dot, reached)| dot.counter > *reached)
    }

    /// What a session depends on after it has read from the view, besides what the key names.
    pub(super) fn seen(&self) -> Dependencies {
        self.depending_on(self.applied.newest())
    }

    /// These writes without the stable ones, and the epoch in which they are stable.
    pub(super) fn depending_on(&self, writes: impl Iterator<Item = Dot>) -> Dependencies {
        let mut unstable = VectorClock::default();
        writes.filter(|dot| !self.stable.contains(*dot)).for_each(|dot| unstable.insert(dot));
        unstable.insert(Dot { node: Dependencies::POSITION, counter: self.epoch });
        Dependencies::of(self.keyspace, unstable)
    }

    /// What the value of a key depends on in other keyspaces. `is_stored` is false if the view has neither a value nor a tombstone.
    ///
    /// # Errors
    /// The engine cannot be read.
    pub(super) fn elsewhere(
        &self,
        view: &impl EngineRead,
        key: &[u8],
        is_stored: bool,
    ) -> Result<Dependencies, EngineError> {
        match is_stored {
            false => Ok(self.collected.clone()),
            true if self.has_elsewhere => records::elsewhere(view, key),
            true => Ok(Dependencies::default()),
        }
    }

    /// Removes the stable writes of this keyspace from the dependencies of a session.
    pub fn shorten(&self, dependencies: &mut Dependencies) {
        let Some(writes) = dependencies.get(self.keyspace) else { return };
        if writes.newest().any(|dot| self.stable.contains(dot)) {
            let shorter = self.depending_on(writes.newest());
            dependencies.replace(self.keyspace, VectorClock::default());
            dependencies.merge(&shorter);
        }
    }
}
