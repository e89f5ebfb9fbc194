//! The kind and the settings of keyspaces, between the catalogue and the messages of `quorate.v1.Keyspace`.

use crate::native::v1 as pb;
use quorate_store::{Conflicts, KeyspaceKind, KeyspaceSettings, KeyspaceSettingsChange};

impl pb::KeyspaceKind {
    /// The number of `KEYSPACE_KIND_LEDGER`. This enum is closed, so it has no variant for it.
    pub const LEDGER: i32 = quorate_store::GroupKind::Ledger as i32;
}

impl pb::KeyspaceInfo {
    /// True for a ledger.
    #[must_use]
    pub fn is_ledger(&self) -> bool {
        self.kind == pb::KeyspaceKind::LEDGER
    }
}

impl From<KeyspaceKind> for pb::KeyspaceKind {
    fn from(kind: KeyspaceKind) -> pb::KeyspaceKind {
        match kind {
            KeyspaceKind::Strong => pb::KeyspaceKind::Strong,
            KeyspaceKind::Eventual => pb::KeyspaceKind::Eventual,
            KeyspaceKind::Causal => pb::KeyspaceKind::Causal,
        }
    }
}

impl From<pb::KeyspaceKind> for KeyspaceKind {
    fn from(kind: pb::KeyspaceKind) -> KeyspaceKind {
        match kind {
            pb::KeyspaceKind::Unspecified | pb::KeyspaceKind::Strong => KeyspaceKind::Strong,
            pb::KeyspaceKind::Eventual => KeyspaceKind::Eventual,
            pb::KeyspaceKind::Causal => KeyspaceKind::Causal,
        }
    }
}

impl From<Conflicts> for pb::Conflicts {
    fn from(rule: Conflicts) -> Self {
        match rule {
            Conflicts::LastWriter => Self::LastWriter,
            Conflicts::Siblings => Self::Siblings,
            Conflicts::Max => Self::Max,
            Conflicts::Min => Self::Min,
            Conflicts::Sum => Self::Sum,
            Conflicts::Union => Self::Union,
        }
    }
}

impl From<pb::Conflicts> for Conflicts {
    fn from(rule: pb::Conflicts) -> Self {
        match rule {
            pb::Conflicts::LastWriter => Self::LastWriter,
            pb::Conflicts::Siblings => Self::Siblings,
            pb::Conflicts::Max => Self::Max,
            pb::Conflicts::Min => Self::Min,
            pb::Conflicts::Sum => Self::Sum,
            pb::Conflicts::Union => Self::Union,
        }
    }
}

impl From<&KeyspaceSettings> for pb::KeyspaceSettings {
    fn from(settings: &KeyspaceSettings) -> pb::KeyspaceSettings {
        let KeyspaceSettings {
            replicas,
            max_bytes,
            max_keys,
            max_leases,
            max_watchers,
            max_requests,
            write,
            read,
            read_replicas,
            shards,
            conflicts,
        } = *settings;
        pb::KeyspaceSettings {
            replicas,
            max_bytes,
            max_keys,
            max_leases,
            max_watchers,
            max_requests,
            write,
            read,
            read_replicas,
            shards,
            conflicts: pb::Conflicts::from(conflicts).into(),
        }
    }
}

impl From<pb::KeyspaceSettings> for KeyspaceSettings {
    fn from(settings: pb::KeyspaceSettings) -> KeyspaceSettings {
        let pb::KeyspaceSettings {
            replicas,
            max_bytes,
            max_keys,
            max_leases,
            max_watchers,
            max_requests,
            write,
            read,
            read_replicas,
            shards,
            conflicts: _,
        } = settings;
        KeyspaceSettings {
            replicas,
            max_bytes,
            max_keys,
            max_leases,
            max_watchers,
            max_requests,
            write,
            read,
            read_replicas,
            shards,
            conflicts: settings.conflicts().into(),
        }
    }
}

impl From<&pb::KeyspaceAlterRequest> for KeyspaceSettingsChange {
    fn from(request: &pb::KeyspaceAlterRequest) -> KeyspaceSettingsChange {
        KeyspaceSettingsChange {
            replicas: request.replicas,
            max_bytes: request.max_bytes,
            max_keys: request.max_keys,
            max_leases: request.max_leases,
            max_watchers: request.max_watchers,
            max_requests: request.max_requests,
            write: request.write,
            read: request.read,
            read_replicas: request.read_replicas,
            shards: request.shards,
        }
    }
}
