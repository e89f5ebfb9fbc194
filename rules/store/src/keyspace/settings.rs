//! What an operator decides about a keyspace.

use super::{Keyspace, KeyspaceChange, KeyspaceKind, READ_REPLICA_LEVEL};
use crate::downgrade::PLACE_LEVEL;
use crate::shard::SHARD_LEVEL;
use crate::{EVENTUAL_LEVEL, KEYSPACE_LEVEL, PARTITION_LEVEL, StoreError};
use std::fmt;

/// How an eventual keyspace resolves concurrent puts to one key.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Conflicts {
    /// The put with the greatest stamp of the hybrid clock wins.
    #[default]
    LastWriter = 0,
    /// All values stay, and the next reader gets them with a context.
    Siblings = 1,
    /// The greatest number wins.
    Max = 2,
    /// The smallest number wins.
    Min = 3,
    /// The numbers add up.
    Sum = 4,
    /// The values are united.
    Union = 5,
}

impl Conflicts {
    /// The variant with this number, which is how records and commands store it.
    pub fn from_number(number: u8) -> Option<Conflicts> {
        use Conflicts::{LastWriter, Max, Min, Siblings, Sum, Union};
        [LastWriter, Siblings, Max, Min, Sum, Union].into_iter().find(|it| *it as u8 == number)
    }
}

/// What an operator decides about a keyspace. A limit of 0 is no limit.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct KeyspaceSettings {
    /// The number of members that shall keep it.
    pub replicas: u32,
    /// The most bytes of keys and values, old versions included.
    pub max_bytes: u64,
    /// The most keys.
    pub max_keys: u64,
    /// The most leases. Only a strong keyspace has leases.
    pub max_leases: u64,
    /// The most watchers at each member. Only a strong keyspace has watchers.
    pub max_watchers: u64,
    /// The most requests of clients that each member takes in a second.
    pub max_requests: u64,
    /// The number of replicas that must have a write on disk before it is acknowledged; 0 for a majority, or for one
    /// replica in a causal keyspace. A strong keyspace does not have this setting: see [`Keyspace::write_quorum`].
    pub write: u32,
    /// The number of replicas that a read compares; 0 for a majority. Only an eventual keyspace has this setting: see
    /// [`Keyspace::read_quorum`].
    pub read: u32,
    /// Only an eventual keyspace has this setting. It cannot be changed after the creation.
    pub conflicts: Conflicts,
    /// The number of further members that keep a strong keyspace without a vote.
    pub read_replicas: u32,
    /// The number of shards of a strong keyspace; 0 for a keyspace that is one group and cannot get shards. The limits
    /// hold for each shard.
    pub shards: u32,
}

/// A change of [`KeyspaceSettings`]. `None` leaves a field as it is.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
#[allow(missing_docs)]
pub struct KeyspaceSettingsChange {
    pub replicas: Option<u32>,
    pub max_bytes: Option<u64>,
    pub max_keys: Option<u64>,
    pub max_leases: Option<u64>,
    pub max_watchers: Option<u64>,
    pub max_requests: Option<u64>,
    pub write: Option<u32>,
    pub read: Option<u32>,
    pub read_replicas: Option<u32>,
    pub shards: Option<u32>,
}

/// The changes that the catalogue refuses because of the kind of a keyspace.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum EventualError {
    /// A keyspace of this kind does not have this setting, which must be 0.
    #[allow(missing_docs)]
    SettingOfOtherKind { kind: KeyspaceKind, setting: &'static str, value: u64 },
    /// The write or read quorum of an eventual keyspace exceeds the number of its replicas.
    #[allow(missing_docs)]
    QuorumTooLarge { setting: &'static str, value: u32, replicas: u32 },
    /// A downgrade would lead to a build that cannot read eventual keyspaces. The keyspace with this name is one.
    #[allow(missing_docs)]
    Used { name: String },
    /// A strong keyspace was given a rule for conflicts.
    NoConflicts,
    /// A keyspace without a leader was given read replicas.
    NoReadReplicas,
}

impl From<EventualError> for StoreError {
    fn from(error: EventualError) -> StoreError {
        StoreError::Eventual(error)
    }
}

impl fmt::Display for EventualError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            EventualError::SettingOfOtherKind { kind, setting, value } => {
                let reason = match kind {
                    KeyspaceKind::Strong => "a strong keyspace: its quorums are always majorities",
                    KeyspaceKind::Eventual => "an eventual keyspace, which has no leases and no watchers",
                    KeyspaceKind::Causal if *setting == "read" => "a causal keyspace, which reads from one replica: leave the setting out",
                    KeyspaceKind::Causal => "a causal keyspace, which has no leases and no watchers",
                };
                write!(f, "{setting} is {value}, and must be 0 for {reason}")
            }
            EventualError::QuorumTooLarge { setting, value, replicas } => {
                write!(f, "{setting} is {value}, above the number of replicas, {replicas}")
            }
            EventualError::NoConflicts => f.write_str("a strong keyspace orders all writes, so it has no conflicts: create an eventual or a causal keyspace"),
            EventualError::NoReadReplicas => f.write_str("only a strong keyspace has read replicas: every replica of this kind answers reads, so raise the number of replicas"),
            EventualError::Used { name } => write!(
                f,
                "keyspace {name:?} is eventual, causal or a ledger, which the older version cannot read: delete it first"
            ),
        }
    }
}

impl KeyspaceSettings {
    /// The level of the first builds that have these settings for this kind.
    pub(super) fn level(&self, kind: KeyspaceKind) -> u32 {
        if self.shards > 0 {
            return SHARD_LEVEL;
        }
        if self.read_replicas > 0 {
            return kind.level().max(READ_REPLICA_LEVEL);
        }
        let has_limits = self.max_bytes > 0 || self.max_keys > 0 || self.max_requests > 0;
        if self.conflicts != Conflicts::default() || kind.is_leaderless() && has_limits {
            return kind.level().max(PARTITION_LEVEL);
        }
        kind.level().max(if self.write > 0 || self.read > 0 {
            EVENTUAL_LEVEL
        } else {
            KEYSPACE_LEVEL
        })
    }

    /// These settings after a change.
    pub fn with(&self, change: &KeyspaceSettingsChange) -> KeyspaceSettings {
        KeyspaceSettings {
            replicas: change.replicas.unwrap_or(self.replicas),
            max_bytes: change.max_bytes.unwrap_or(self.max_bytes),
            max_keys: change.max_keys.unwrap_or(self.max_keys),
            max_leases: change.max_leases.unwrap_or(self.max_leases),
            max_watchers: change.max_watchers.unwrap_or(self.max_watchers),
            max_requests: change.max_requests.unwrap_or(self.max_requests),
            write: change.write.unwrap_or(self.write),
            read: change.read.unwrap_or(self.read),
            conflicts: self.conflicts,
            read_replicas: change.read_replicas.unwrap_or(self.read_replicas),
            shards: change.shards.unwrap_or(self.shards),
        }
    }
}

impl Keyspace {
    /// The number of replicas of an eventual keyspace that must have a write on disk before it is acknowledged.
    pub fn write_quorum(&self) -> usize {
        self.quorum(self.settings.write)
    }

    /// The number of replicas of an eventual keyspace that a read compares. If it and the write quorum together exceed
    /// the number of replicas, a read sees the newest acknowledged write.
    pub fn read_quorum(&self) -> usize {
        self.quorum(self.settings.read)
    }

    fn quorum(&self, setting: u32) -> usize {
        if self.kind == KeyspaceKind::Causal {
            return setting.max(1) as usize;
        }
        self.fixed_quorum(setting).unwrap_or(self.copies() / 2 + 1)
    }

    /// The number of replicas that the setting `write` or `read` asks for at the moment; `None` for a majority.
    ///
    /// Quorums that overlap among fewer replicas need not overlap among more. So they are at least majorities until a
    /// keyspace has lost its surplus replicas.
    pub fn fixed_quorum(&self, setting: u32) -> Option<usize> {
        let KeyspaceSettings { replicas, write, read, .. } = self.settings;
        let size = |setting| if setting == 0 { replicas / 2 + 1 } else { setting };
        let is_shrinking = replicas > 0 && self.copies() > replicas as usize;
        if is_shrinking && size(write) + size(read) > replicas {
            return (setting > size(0)).then(|| (setting as usize).max(self.copies() / 2 + 1));
        }
        (setting > 0).then_some(setting as usize)
    }

    /// True if the keyspace has read replicas, or shall get some.
    pub(super) fn uses_read_replicas(&self) -> bool {
        self.settings.read_replicas > 0 || !self.read_replicas.is_empty()
    }

    /// Checks the settings that depend on the kind.
    pub(super) fn check_settings(&self) -> Result<(), StoreError> {
        self.check_shards()?;
        let (kind, settings) = (self.kind, &self.settings);
        let quorums = [("write", settings.write), ("read", settings.read)];
        let of_other_kind = match kind {
            KeyspaceKind::Strong => {
                quorums.map(|(setting, value)| (setting, u64::from(value))).to_vec()
            }
            KeyspaceKind::Eventual => {
                vec![("max_leases", settings.max_leases), ("max_watchers", settings.max_watchers)]
            }
            KeyspaceKind::Causal => vec![
                ("max_leases", settings.max_leases),
                ("max_watchers", settings.max_watchers),
                ("read", settings.read.into()),
            ],
        };
        if let Some((setting, value)) = of_other_kind.into_iter().find(|(_, value)| *value > 0) {
            return Err(EventualError::SettingOfOtherKind { kind, setting, value }.into());
        }
        if kind == KeyspaceKind::Strong && settings.conflicts != Conflicts::default() {
            return Err(EventualError::NoConflicts.into());
        }
        if kind.is_leaderless() && settings.read_replicas > 0 {
            return Err(EventualError::NoReadReplicas.into());
        }
        // The keyspace may have fewer members than replicas, or get fewer replicas.
        let members = self.members.len() as u32;
        let replicas =
            if settings.replicas == 0 { members } else { members.min(settings.replicas) };
        match quorums.into_iter().find(|(_, value)| *value > replicas) {
            Some((setting, value)) => {
                Err(EventualError::QuorumTooLarge { setting, value, replicas }.into())
            }
            None => Ok(()),
        }
    }
}

impl KeyspaceChange {
    /// The level of the first builds that can read and apply this change.
    pub fn level(&self) -> u32 {
        match self {
            KeyspaceChange::Create { kind, settings, .. } => settings.level(*kind),
            KeyspaceChange::Alter { settings, .. } if settings.shards.is_some() => SHARD_LEVEL,
            KeyspaceChange::Retire { .. } => SHARD_LEVEL,
            KeyspaceChange::Alter { settings, .. } if settings.read_replicas.is_some() => {
                READ_REPLICA_LEVEL
            }
            KeyspaceChange::MoveWithReadReplicas { .. } => READ_REPLICA_LEVEL,
            KeyspaceChange::Alter { settings, .. }
                if settings.write.or(settings.read).is_some() =>
            {
                EVENTUAL_LEVEL
            }
            KeyspaceChange::Alter { .. }
            | KeyspaceChange::Place { .. }
            | KeyspaceChange::Settle { .. }
            | KeyspaceChange::Delete { .. } => KEYSPACE_LEVEL,
            KeyspaceChange::Move { .. }
            | KeyspaceChange::Reach { .. }
            | KeyspaceChange::Leave { .. }
            | KeyspaceChange::Adopt { .. }
            | KeyspaceChange::Member { .. } => PLACE_LEVEL,
            KeyspaceChange::Cut { .. } => crate::CUT_LEVEL,
            KeyspaceChange::Assign { .. } | KeyspaceChange::Finish { .. } => PARTITION_LEVEL,
        }
    }
}
