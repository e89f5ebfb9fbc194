//! The kinds of keyspaces. The catalogue, its formats, placement and the host ask this file about a kind.

use crate::downgrade::{CAUSAL_LEVEL, EVENTUAL_LEVEL, KEYSPACE_LEVEL};

/// Every kind of group that a member can keep. Records and commands store the number.
///
/// This is the open successor of [`KeyspaceKind`]: a new kind is a variant here, and not there.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum GroupKind {
    /// See [`KeyspaceKind::Strong`].
    Strong = 1,
    /// See [`KeyspaceKind::Eventual`].
    Eventual = 2,
    /// See [`KeyspaceKind::Causal`].
    Causal = 3,
    /// Entries that replicas agree on although some of them may lie. Its record is a
    /// [`LedgerRecord`](super::LedgerRecord).
    Ledger = 4,
}

impl GroupKind {
    /// The kind with this number.
    pub fn from_number(number: u8) -> Option<GroupKind> {
        [GroupKind::Strong, GroupKind::Eventual, GroupKind::Causal, GroupKind::Ledger]
            .into_iter()
            .find(|kind| *kind as u8 == number)
    }

    /// This kind in a [`Keyspace`](super::Keyspace). A kind without one needs a record of its own in the catalogue.
    pub fn of_keyspace(self) -> Option<KeyspaceKind> {
        match self {
            GroupKind::Strong => Some(KeyspaceKind::Strong),
            GroupKind::Eventual => Some(KeyspaceKind::Eventual),
            GroupKind::Causal => Some(KeyspaceKind::Causal),
            GroupKind::Ledger => None,
        }
    }

    /// True if the keyspace has replicas with journals, whose owners a [layout](super::Keyspace::layout) names.
    /// Otherwise it is one consensus group.
    pub fn is_leaderless(self) -> bool {
        match self {
            GroupKind::Strong | GroupKind::Ledger => false,
            GroupKind::Eventual | GroupKind::Causal => true,
        }
    }

    /// The name of the kind, as users write it.
    pub fn name(self) -> &'static str {
        match self {
            GroupKind::Strong => "strong",
            GroupKind::Eventual => "eventual",
            GroupKind::Causal => "causal",
            GroupKind::Ledger => "ledger",
        }
    }

    /// The level of the first builds that know this kind.
    pub fn level(self) -> u32 {
        match self {
            GroupKind::Strong => KEYSPACE_LEVEL,
            GroupKind::Eventual => EVENTUAL_LEVEL,
            GroupKind::Causal => CAUSAL_LEVEL,
            GroupKind::Ledger => 11,
        }
    }
}

/// The consistency of a [`Keyspace`](super::Keyspace). The numbers are those of [`GroupKind`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum KeyspaceKind {
    /// One Raft group with etcd's semantics: linearizable.
    #[default]
    Strong = 1,
    /// Replicas without a leader. Each takes writes, and all of them converge.
    Eventual = 2,
    /// Replicas without a leader that each have all keys. Each takes writes, and applies the writes of the others in
    /// causal order.
    Causal = 3,
}

impl From<KeyspaceKind> for GroupKind {
    fn from(kind: KeyspaceKind) -> GroupKind {
        match kind {
            KeyspaceKind::Strong => GroupKind::Strong,
            KeyspaceKind::Eventual => GroupKind::Eventual,
            KeyspaceKind::Causal => GroupKind::Causal,
        }
    }
}

impl KeyspaceKind {
    /// The kind with this number.
    pub fn from_number(number: u8) -> Option<KeyspaceKind> {
        GroupKind::from_number(number)?.of_keyspace()
    }

    /// See [`GroupKind::is_leaderless`].
    pub fn is_leaderless(self) -> bool {
        GroupKind::from(self).is_leaderless()
    }

    /// True if each replica has all keys, and shows a write only with the writes that it depends on.
    pub fn keeps_causal_order(self) -> bool {
        match self {
            KeyspaceKind::Strong | KeyspaceKind::Eventual => false,
            KeyspaceKind::Causal => true,
        }
    }

    /// See [`GroupKind::name`].
    pub fn name(self) -> &'static str {
        GroupKind::from(self).name()
    }

    /// See [`GroupKind::level`].
    pub fn level(self) -> u32 {
        GroupKind::from(self).level()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kind_has_the_same_number_in_both_types() {
        for kind in [KeyspaceKind::Strong, KeyspaceKind::Eventual, KeyspaceKind::Causal] {
            assert_eq!(GroupKind::from(kind) as u8, kind as u8);
            assert_eq!(KeyspaceKind::from_number(kind as u8), Some(kind));
        }
        assert_eq!(GroupKind::from_number(0), None);
    }
}
