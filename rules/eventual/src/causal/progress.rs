//! How far a causal replica has come. With this and a view of the engine, any thread can answer a read of a session.

use super::records;
use quorate_base::mutant::guards_sleep;
use quorate_base::{NodeId, mutant};
use quorate_causal::{Access, Dependencies, Session, Update};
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
    /// The entries of the frontier that imply all others. Actors of earlier runs are not among them, so tokens stay small.
    heads: VectorClock,
    /// The writes that every replica of this epoch has on disk. The replicas of later epochs have them, too.
    pub(super) stable: VectorClock,
    /// What the deletions whose tombstones are gone depended on in other keyspaces.
    pub(super) collected: Dependencies,
    /// False if no key has dependencies in other keyspaces.
    pub(super) has_elsewhere: bool,
    /// Stable writes that the replica has lacked. Tokens leave them out, so all sessions wait for them.
    pub(super) forgotten: VectorClock,
    /// The replica has just started, and no peer has told it yet whether it has forgotten writes.
    pub(super) is_unsure: bool,
    /// Tokens may have [`Progress::USED`], which an older build would take for a missing write.
    pub(super) names_keyspace: bool,
    /// The number of writes in the log.
    pub(super) logged: u64,
    pub(super) copies: u64,
    pub(super) repaired: u64,
}

/// The writes for which `keeps` is true.
pub(super) fn only(writes: &VectorClock, keeps: impl Fn(Dot) -> bool) -> VectorClock {
    let mut kept = VectorClock::default();
    writes.newest().filter(|dot| keeps(*dot)).for_each(|dot| kept.insert(dot));
    kept
}

/// The entries of `writes` that `known` does not contain.
pub(super) fn beyond(writes: &VectorClock, known: &VectorClock) -> VectorClock {
    only(writes, |dot| !known.contains(dot))
}

impl Progress {
    /// Stands for the keyspace in a token that has neither a write nor an epoch of it. No replica has this actor id.
    pub const USED: Dot = Dot { node: NodeId(15), counter: 1 };

    pub(super) fn new(keyspace: u64) -> Progress {
        let (applied, heads, stable, collected, forgotten) = Default::default();
        let (epoch, has_elsewhere, is_unsure, names_keyspace, logged, copies, repaired) =
            Default::default();
        Progress {
            keyspace,
            epoch,
            applied,
            heads,
            stable,
            collected,
            has_elsewhere,
            forgotten,
            is_unsure,
            names_keyspace,
            logged,
            copies,
            repaired,
        }
    }

    /// Shows a frontier. Some of its writes have the `covered` ones in their past.
    pub(super) fn show(&mut self, applied: VectorClock, covered: &VectorClock) {
        (self.heads, self.applied) = (beyond(&applied, covered), applied);
    }

    /// Shows one more write.
    pub(super) fn show_write(&mut self, update: &Update) {
        let dot = update.version.dot;
        let is_next = dot.counter <= self.applied.get(dot.node) + 1;
        assert!(
            is_next || guards_sleep(),
            "{dot:?} is shown before an earlier write of its replica"
        );
        if update.version.dot.counter == 1 {
            self.heads = beyond(&self.heads, &update.past);
        }
        self.heads.insert(update.version.dot);
        self.applied.insert(update.version.dot);
    }

    /// True while the replica lacks writes that it had confirmed. It has started from an older copy of its disk.
    pub fn has_forgotten(&self) -> bool {
        !self.applied.includes(&self.forgotten)
    }

    /// How often the replica has caught up by a copy since its start.
    pub fn copies(&self) -> u64 {
        self.copies
    }

    /// The number of keys that differed from those of a peer with the same writes, and were merged, since the start of the replica.
    pub fn repaired(&self) -> u64 {
        self.repaired
    }

    /// True if these dependencies may stand for stable writes that the replica has forgotten without knowing it yet.
    pub(super) fn is_unsure_of(&self, demanded: &Dependencies) -> bool {
        self.is_unsure && demanded.get(self.keyspace).is_some()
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
        let is_met = |it| !self.is_unsure_of(it) && self.missing(it).next().is_none();
        session.demands(Access::Read).is_none_or(is_met)
    }

    /// The number of writes that the log keeps because some replica may lack them.
    pub fn unconfirmed(&self) -> u64 {
        let lacking = |dot: Dot| dot.counter.saturating_sub(self.stable.get(dot.node));
        self.logged.min(self.applied.newest().map(lacking).sum())
    }

    /// The entries of a session's dependencies that the view does not meet, each with the number that the view has.
    pub(super) fn missing<'a>(
        &'a self,
        demanded: &'a Dependencies,
    ) -> impl Iterator<Item = (Dot, u64)> + 'a {
        let reached = |dot: Dot| match dot.node {
            Dependencies::POSITION if mutant!(CAUSAL_947_FORMER_REPLICA_ANSWERS) => (dot, u64::MAX),
            Dependencies::POSITION => (dot, self.epoch),
            _ if dot == Progress::USED => (dot, dot.counter),
            actor => (dot, self.applied.get(actor)),
        };
        let with_forgotten =
            |writes: &'a VectorClock| writes.newest().chain(self.forgotten.newest());
        let demanded = demanded.get(self.keyspace).into_iter().flat_map(with_forgotten);
        demanded.map(reached).filter(|(dot, reached)| dot.counter > *reached)
    }

    /// What a session depends on after it has read from the view, besides what the key names.
    pub(super) fn seen(&self) -> Dependencies {
        self.depending_on(self.heads.newest())
    }

    /// These writes without the stable ones, and the epoch in which they are stable.
    pub(super) fn depending_on(&self, writes: impl Iterator<Item = Dot>) -> Dependencies {
        let mut unstable = VectorClock::default();
        writes
            .filter(|dot| !self.stable.contains(*dot) && *dot != Progress::USED)
            .for_each(|dot| unstable.insert(dot));
        unstable.insert(Dot { node: Dependencies::POSITION, counter: self.epoch });
        if self.names_keyspace && unstable.newest().next().is_none() {
            unstable.insert(Progress::USED);
        }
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

    /// Removes the stable writes of this keyspace from the dependencies of a session. Replaces writes of earlier runs by later ones, if these are fewer.
    pub fn shorten(&self, dependencies: &mut Dependencies) {
        let Some(writes) = dependencies.get(self.keyspace) else { return };
        let is_covered = |dot: &Dot| self.applied.contains(*dot) && self.heads.get(dot.node) == 0;
        if writes.newest().any(|dot| self.stable.contains(dot) || is_covered(&dot)) {
            let others = writes.newest().filter(|dot| !is_covered(dot));
            let replaced = self.depending_on(others.chain(self.heads.newest()));
            let length = |it: &Dependencies| it.get(self.keyspace).map(|it| it.newest().count());
            let shorter =
                std::cmp::min_by_key(self.depending_on(writes.newest()), replaced, length);
            dependencies.replace(self.keyspace, VectorClock::default());
            dependencies.merge(&shorter);
        }
    }
}
