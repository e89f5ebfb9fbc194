//! The table of rights that each call needs (contract item 65).
//!
//! The table is a `match` over an enum that is generated from the `.proto` files. If a call is added, clippy fails
//! until the call has a row.

use quorate_wire::etcd::calls::Rpc;

/// What a caller needs when authentication is on. Rights on keys depend on the request: the service checks them, or the
/// store when it applies the command. See [`quorate_store::touch`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Needs {
    /// Nothing, not even a valid token, because the call issues tokens.
    Nothing,
    /// No user, but a token in the request must be valid.
    Anybody,
    /// Any user.
    User,
    /// A user with the role root.
    Root,
    /// The role root, checked when the command is applied, so that the newest users and roles count and not those that
    /// this member knows.
    RootInLog,
    /// Rights on the keys that the request touches.
    Keys,
    /// Rights on keys. A refusal is sent inside the stream instead of ending the call (contract item 44).
    KeysInStream,
}

impl Needs {
    /// True for administrative calls, which are refused if they cannot be recorded in the audit log.
    pub fn is_admin(self) -> bool {
        match self {
            Needs::Root | Needs::RootInLog => true,
            Needs::Nothing | Needs::Anybody | Needs::User | Needs::Keys | Needs::KeysInStream => {
                false
            }
        }
    }
}

/// What a call needs. Clippy fails if the last arm takes a call.
#[deny(clippy::wildcard_enum_match_arm)]
pub fn needs(rpc: Rpc) -> Needs {
    match rpc {
        Rpc::KvRange | Rpc::KvRangeStream => Needs::Keys,
        Rpc::KvPut | Rpc::KvDeleteRange | Rpc::KvTxn => Needs::Keys,
        Rpc::KvCompact => Needs::Root,
        Rpc::WatchWatch => Needs::KeysInStream,
        Rpc::LeaseLeaseGrant => Needs::User,
        // WRITE on all keys of the lease, which may have none.
        Rpc::LeaseLeaseRevoke => Needs::User,
        Rpc::LeaseLeaseKeepAlive => Needs::Keys,
        // READ on the keys of the lease, if the request asks for them.
        Rpc::LeaseLeaseTimeToLive => Needs::User,
        // READ on the keys of all leases.
        Rpc::LeaseLeaseLeases => Needs::User,
        Rpc::DataGet | Rpc::DataPut | Rpc::DataDelete | Rpc::DataUpdate => Needs::Keys,
        Rpc::DataScan | Rpc::DataBatch | Rpc::DataTransact | Rpc::DataWatch => Needs::Keys,
        Rpc::DataHistory | Rpc::CutScan | Rpc::RedisExecute => Needs::Keys,
        Rpc::DataNewOperationId => Needs::User,
        Rpc::GuardSet | Rpc::GuardRemove => Needs::RootInLog,
        Rpc::StreamsAppend | Rpc::StreamsRead | Rpc::StreamsSubscribe => Needs::Keys,
        Rpc::StreamsList | Rpc::StreamsRetain | Rpc::StreamsGetTracking => Needs::Keys,
        Rpc::StreamsSaveSnapshot | Rpc::StreamsGetSnapshot => Needs::Keys,
        Rpc::StreamsCreateGroup | Rpc::StreamsDeleteGroup | Rpc::StreamsListGroups => Needs::Keys,
        Rpc::StreamsReceive | Rpc::StreamsSettle => Needs::Keys,
        Rpc::ConfigSet | Rpc::ConfigRollback | Rpc::ConfigRelease => Needs::Keys,
        Rpc::ConfigGet | Rpc::ConfigHistory | Rpc::ConfigDiff => Needs::Keys,
        Rpc::ConfigDelete | Rpc::ConfigWatch => Needs::Keys,
        // Users see the apps, and the keys in a heat map, that they may read.
        Rpc::ConfigList | Rpc::MonitorHeatMap => Needs::User,
        Rpc::DiscoveryRegister | Rpc::DiscoveryDeregister => Needs::Keys,
        Rpc::DiscoveryList | Rpc::DiscoveryResolve | Rpc::DiscoveryWatch => Needs::Keys,
        Rpc::DiscoveryUpdateCheck => Needs::Keys,
        Rpc::GuardList | Rpc::CutBegin | Rpc::CutDecisions => Needs::User,
        Rpc::KeyspaceCreate | Rpc::KeyspaceAlter | Rpc::KeyspaceDelete | Rpc::KeyspaceSync => {
            Needs::Root
        }
        // Users see the keyspaces in which they have a permission.
        Rpc::KeyspaceDescribe | Rpc::LedgerProve | Rpc::LedgerDescribe => Needs::User,
        Rpc::KeyspaceList | Rpc::IdsNext | Rpc::IdsGetLayout => Needs::User,
        Rpc::IdsSetLayout | Rpc::PlacementSet | Rpc::FaultsApply => Needs::Root,
        Rpc::PlacementList | Rpc::MonitorWatch => Needs::User,
        Rpc::ClusterMemberAdd | Rpc::ClusterMemberRemove | Rpc::ClusterMemberUpdate => Needs::Root,
        Rpc::ClusterMemberList | Rpc::GossipSuspicion => Needs::User,
        Rpc::ClusterMemberPromote => Needs::Root,
        Rpc::LaboratoryList | Rpc::LaboratoryPlay | Rpc::LaboratoryCheck => Needs::Root,
        // Any user may read alarms. Setting them needs the role root, which the service checks.
        Rpc::MaintenanceAlarm => Needs::User,
        Rpc::MaintenanceStatus => Needs::User,
        Rpc::MaintenanceDefragment | Rpc::MaintenanceHash | Rpc::MaintenanceHashKV => Needs::Root,
        Rpc::MaintenanceSnapshot | Rpc::BackupSave | Rpc::MaintenanceMoveLeader => Needs::Root,
        Rpc::MaintenanceDowngrade | Rpc::LedgerOperatorInstruct => Needs::Root,
        Rpc::AuthAuthEnable | Rpc::AuthAuthDisable => Needs::RootInLog,
        Rpc::AuthAuthStatus | Rpc::GossipAvoid => Needs::Anybody,
        Rpc::AuthAuthenticate => Needs::Nothing,
        Rpc::AuthUserList | Rpc::AuthRoleList => Needs::Root,
        // A user may read its own record and its own roles.
        Rpc::AuthUserGet => Needs::Anybody,
        Rpc::AuthUserDelete | Rpc::AuthUserChangePassword => Needs::RootInLog,
        Rpc::AuthUserGrantRole | Rpc::AuthUserRevokeRole | Rpc::AuthRoleAdd => Needs::RootInLog,
        Rpc::AuthRoleGet => Needs::Anybody,
        Rpc::AuthRoleDelete | Rpc::AuthRoleGrantPermission => Needs::RootInLog,
        Rpc::AuthUserAdd | Rpc::AuthRoleRevokePermission => Needs::RootInLog,
        // These calls put, read and delete keys below a name.
        Rpc::LockLock => Needs::Keys,
        Rpc::LockUnlock | Rpc::ElectionCampaign | Rpc::ElectionProclaim => Needs::Keys,
        Rpc::ElectionLeader | Rpc::ElectionObserve | Rpc::ElectionResign => Needs::Keys,
        Rpc::LedgerAppend | Rpc::LedgerGet | Rpc::LedgerFollow | Rpc::LedgerFile => Needs::Keys,
        _ => Needs::Root,
    }
}

/// True for calls that may last long, because they stream or wait. They are ended when their caller's login ends. A
/// consumer that waits for events is not among them: it may be about to commit, so it checks its caller itself.
pub fn is_long(rpc: Rpc) -> bool {
    matches!(
        rpc,
        Rpc::KvRangeStream
            | Rpc::WatchWatch
            | Rpc::StreamsSubscribe
            | Rpc::LedgerFollow
            | Rpc::DataScan
            | Rpc::CutBegin
            | Rpc::CutScan
            | Rpc::BackupSave
            | Rpc::MaintenanceSnapshot
            | Rpc::DataWatch
            | Rpc::ConfigWatch
            | Rpc::MonitorWatch
            | Rpc::DiscoveryWatch
            | Rpc::LeaseLeaseKeepAlive
            | Rpc::LockLock
            | Rpc::ElectionCampaign
            | Rpc::ElectionObserve
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_path_leads_to_its_row() {
        for &rpc in Rpc::ALL {
            assert_eq!(Rpc::of_path(rpc.path()), Some(rpc));
            let open = matches!(needs(rpc), Needs::Nothing);
            assert_eq!(open, rpc == Rpc::AuthAuthenticate, "{}", rpc.path());
        }
    }
}
