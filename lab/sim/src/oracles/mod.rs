//! The oracles: checks that run after every step of the simulation, each for a named property.
//!
//! | property | meaning | source |
//! |---|---|---|
//! | `election-safety` | at most one leader per term | paper 5.2, `ElectionSafety` |
//! | `one-vote-per-term` | a member votes once in a term, also over restarts | paper 5.2 |
//! | `log-matching` | same index and term: same payload, same predecessor | paper 5.3, `LogMatching` |
//! | `leader-completeness` | a new leader holds what earlier terms committed | paper 5.4, `LeaderCompleteness` |
//! | `committed-immutable` | an index is committed with one term, for ever | paper 5.4.3 |
//! | `committed-on-quorum` | a committed entry survives a power failure on a majority | paper 5.3, diss. 10.2.1 |
//! | `state-machine-safety` | all members apply the same entry at an index, and reach the same state | paper 5.4.3, `StateMachineSafety` |
//! | `fingerprints-agree` | the fingerprints that members compare are equal at every index, and match the state | docs/internals/traps.md B14 |
//! | `state-ordering` | base <= applied <= committed <= last, base <= synced state | docs/internals/traps.md B28 |
//! | `monotone` | term, commit and applied never go back while a process runs | docs/internals/traps.md 23, 24 |
//! | `synced-writes-survive` | synced writes exist after a crash | docs/internals/traps.md B16 |
//! | `recovery-after-any-crash` | the shipped recovery always succeeds | docs/internals/traps.md B17 |
//! | `configuration-safety` | every two quorums of consecutive configurations overlap, and a leader has a quorum of its own configuration | paper 6, diss. 4.3 |
//! | `voters-hold-the-log` | a member that becomes a voter holds nine tenths of the log | diss. 4.2.1, docs/internals/traps.md 48 |
//! | `removed-stay-out` | a removed member is not elected, added again or restarted | docs/internals/traps.md 49 |
//! | `liveness` | without faults there is a leader, clients finish, members agree | paper 5.6 |
//!
//! The answers to clients are checked in [`store_model`], against a naive model that applies the committed log.

pub mod catalogue;
pub mod config;
pub mod consensus;
pub mod members;
pub mod store_model;

use consensus::Consensus;
use quorate_base::NodeId;
use quorate_raft::{Entry, LogId, Message, Raft, Write};
use quorate_storage::GroupId;
use std::collections::BTreeMap;
use std::fmt;

/// A violated property.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The name of the property.
    pub property: &'static str,
    /// What happened.
    pub detail: String,
}

impl Violation {
    /// A violation of `property`.
    pub fn new(property: &'static str, detail: String) -> Violation {
        Violation { property, detail }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.property, self.detail)
    }
}

/// Returns a violation of the property unless the condition holds.
pub(crate) fn expect(
    holds: bool,
    property: &'static str,
    detail: impl FnOnce() -> String,
) -> Result<(), Violation> {
    if holds { Ok(()) } else { Err(Violation::new(property, detail())) }
}

/// The oracles of all groups of a cluster.
#[derive(Clone, Debug, Default)]
pub struct GroupOracles {
    groups: BTreeMap<GroupId, Oracles>,
}

impl GroupOracles {
    /// The oracles of a group.
    pub fn group(&mut self, id: GroupId) -> &mut Oracles {
        self.groups
            .entry(id)
            .or_insert_with(|| Oracles { consensus: Consensus::new(id == 0), ..Oracles::default() })
    }

    /// A member has started: values that must not go back while a process runs may do so now.
    pub fn born(&mut self, node: NodeId) {
        self.groups.values_mut().for_each(|group| group.consensus.born(node));
    }

    /// A member has opened or removed a group, so it knows nothing of it.
    pub fn forgotten(&mut self, id: GroupId, node: NodeId) {
        self.group(id).consensus.born(node);
    }

    /// The newest index of a group that is known to be committed.
    pub fn committed(&self, id: GroupId) -> u64 {
        self.groups.get(&id).map_or(0, |group| group.consensus.committed())
    }

    /// The newest term of a group that had a leader, and this leader.
    pub fn newest_leader(&self, id: GroupId) -> Option<(u64, NodeId)> {
        self.groups.get(&id)?.consensus.newest_leader()
    }

    /// The number of committed entries in all groups.
    pub fn total_committed(&self) -> u64 {
        self.groups.values().map(|group| group.consensus.committed()).sum()
    }
}

/// The oracles of one group.
#[derive(Clone, Debug, Default)]
pub struct Oracles {
    consensus: Consensus,
    /// The hash of the state by applied index, and the member that reached it first.
    states: BTreeMap<u64, (u64, NodeId)>,
    /// The fingerprints that members compare, by applied index, and the member that took each first.
    fingerprints: BTreeMap<u64, (u64, NodeId)>,
}

impl Oracles {
    /// A member produced a write. Its log already contains it.
    pub fn wrote(&mut self, node: NodeId, raft: &Raft, write: &Write) -> Result<(), Violation> {
        self.consensus.wrote(node, write, |index| raft.term_at(index))
    }

    /// Checks the configurations in the same write. `held` returns how much of the log a member holds durably.
    pub fn configured(
        &mut self,
        raft: &Raft,
        write: &Write,
        held: impl Fn(NodeId) -> u64,
    ) -> Result<(), Violation> {
        config::wrote(raft, write, held)
    }

    /// The member that led a term first, if there was one.
    pub fn leader_of(&self, term: u64) -> Option<NodeId> {
        self.consensus.leader_of(term)
    }

    /// A member sends a message.
    pub fn sent(&mut self, from: NodeId, to: NodeId, message: &Message) -> Result<(), Violation> {
        self.consensus.sent(from, to, message)
    }

    /// The group begins with this entry, which its founders have without having replicated it.
    pub fn founded(&mut self, first: LogId) {
        self.consensus.founded(first);
    }

    /// A member made a step. Returns the newest entry that became known as committed by this step.
    pub fn stepped(
        &mut self,
        node: NodeId,
        raft: &Raft,
        applied: u64,
        synced: u64,
    ) -> Result<Option<(u64, u64)>, Violation> {
        self.consensus.stepped(node, raft, applied, synced)
    }

    /// A member is about to apply an entry.
    pub fn applying(&mut self, node: NodeId, entry: &Entry) -> Result<(), Violation> {
        self.consensus.applying(node, entry)
    }

    /// Checks the hash of a member's state after it has applied `index`.
    pub fn state(&mut self, node: NodeId, index: u64, hash: u64) -> Result<(), Violation> {
        let (known, by) = *self.states.entry(index).or_insert((hash, node));
        expect(known == hash, "state-machine-safety", || {
            format!("{node} has state {hash:x} after {index}, {by} had {known:x}")
        })
    }

    /// Checks fingerprints that a member took.
    pub fn fingerprints(&mut self, node: NodeId, taken: &[(u64, u64)]) -> Result<(), Violation> {
        for (index, value) in taken {
            let (known, by) = *self.fingerprints.entry(*index).or_insert((*value, node));
            expect(known == *value, "fingerprints-agree", || {
                format!("{node} has fingerprint {value:x} after {index}, {by} had {known:x}")
            })?;
        }
        Ok(())
    }

    /// Checks that the fingerprint that a member computed from its whole state equals the one that it updates with
    /// every write.
    pub fn sound(&self, node: NodeId, index: u64, sound: bool) -> Result<(), Violation> {
        expect(sound, "fingerprints-agree", || {
            format!("after {index} the state of {node} is not what its fingerprint says")
        })
    }
}

impl Oracles {
    /// A member starts.
    #[deprecated = "use `GroupOracles::born`"]
    pub fn born(&mut self, node: NodeId) {
        self.consensus.born(node);
    }

    /// The number of committed entries.
    #[deprecated = "use `GroupOracles::committed`"]
    pub fn committed(&self) -> u64 {
        self.consensus.committed()
    }
}

/// The earlier name of [`store_model`].
#[deprecated = "use `store_model::StoreModel`"]
pub mod history {
    pub use super::store_model::StoreModel as History;
}
