//! The kinds of keyspaces. The catalogue, its formats, placement and the host ask this file about a kind.

use crate::downgrade::{CAUSAL_LEVEL, EVENTUAL_LEVEL, KEYSPACE_LEVEL};

/// The consistency of a keyspace. Records and commands store the number.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum KeyspaceKind {
    /// One Raft group with etcd's semantics: linearizable.
    #[default]
    Strong = 1,
    /// Replicas without a leader. Each takes writes, and all of them converge.
    Eventual = 2,
    /// Replicas without a leader that each have all keys. Each takes writes, and applies the writes of the others in causal order.
    Causal = 3,
}

impl KeyspaceKind {
    /// The kind with this number.
    pub fn from_number(number: u8) -> Option<KeyspaceKind> {
        [KeyspaceKind::Strong, KeyspaceKind::Eventual, KeyspaceKind::Causal]
            .into_iter()
            .find(|kind| *kind as u8 == number)
    }

    /// True if the keyspace has replicas with journals, whose owners a [layout](super::Keyspace::layout) names. Otherwise it is one consensus group.
    pub fn is_leaderless(self) -> bool {
        match self {
            KeyspaceKind::Strong => false,
            KeyspaceKind::Eventual | KeyspaceKind::Causal => true,
        }
    }

    /// The name of the kind, as users write it.
    pub fn name(self) -> &'static str {
        match self {
            KeyspaceKind::Strong => "strong",
            KeyspaceKind::Eventual => "eventual",
            KeyspaceKind::Causal => "causal",
        }
    }

    /// The level of the first builds that know this kind.
    pub fn level(self) -> u32 {
        match self {
            KeyspaceKind::Strong => KEYSPACE_LEVEL,
            KeyspaceKind::Eventual => EVENTUAL_LEVEL,
            KeyspaceKind::Causal => CAUSAL_LEVEL,
        }
    }
}
