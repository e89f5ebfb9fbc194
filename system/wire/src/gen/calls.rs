/// A call of the API.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum Rpc {
    /// `/etcdserverpb.KV/Range`
    KvRange,
    /// `/etcdserverpb.KV/RangeStream`
    KvRangeStream,
    /// `/etcdserverpb.KV/Put`
    KvPut,
    /// `/etcdserverpb.KV/DeleteRange`
    KvDeleteRange,
    /// `/etcdserverpb.KV/Txn`
    KvTxn,
    /// `/etcdserverpb.KV/Compact`
    KvCompact,
    /// `/etcdserverpb.Watch/Watch`
    WatchWatch,
    /// `/etcdserverpb.Lease/LeaseGrant`
    LeaseLeaseGrant,
    /// `/etcdserverpb.Lease/LeaseRevoke`
    LeaseLeaseRevoke,
    /// `/etcdserverpb.Lease/LeaseKeepAlive`
    LeaseLeaseKeepAlive,
    /// `/etcdserverpb.Lease/LeaseTimeToLive`
    LeaseLeaseTimeToLive,
    /// `/etcdserverpb.Lease/LeaseLeases`
    LeaseLeaseLeases,
    /// `/etcdserverpb.Cluster/MemberAdd`
    ClusterMemberAdd,
    /// `/etcdserverpb.Cluster/MemberRemove`
    ClusterMemberRemove,
    /// `/etcdserverpb.Cluster/MemberUpdate`
    ClusterMemberUpdate,
    /// `/etcdserverpb.Cluster/MemberList`
    ClusterMemberList,
    /// `/etcdserverpb.Cluster/MemberPromote`
    ClusterMemberPromote,
    /// `/etcdserverpb.Maintenance/Alarm`
    MaintenanceAlarm,
    /// `/etcdserverpb.Maintenance/Status`
    MaintenanceStatus,
    /// `/etcdserverpb.Maintenance/Defragment`
    MaintenanceDefragment,
    /// `/etcdserverpb.Maintenance/Hash`
    MaintenanceHash,
    /// `/etcdserverpb.Maintenance/HashKV`
    MaintenanceHashKV,
    /// `/etcdserverpb.Maintenance/Snapshot`
    MaintenanceSnapshot,
    /// `/etcdserverpb.Maintenance/MoveLeader`
    MaintenanceMoveLeader,
    /// `/etcdserverpb.Maintenance/Downgrade`
    MaintenanceDowngrade,
    /// `/etcdserverpb.Auth/AuthEnable`
    AuthAuthEnable,
    /// `/etcdserverpb.Auth/AuthDisable`
    AuthAuthDisable,
    /// `/etcdserverpb.Auth/AuthStatus`
    AuthAuthStatus,
    /// `/etcdserverpb.Auth/Authenticate`
    AuthAuthenticate,
    /// `/etcdserverpb.Auth/UserAdd`
    AuthUserAdd,
    /// `/etcdserverpb.Auth/UserGet`
    AuthUserGet,
    /// `/etcdserverpb.Auth/UserList`
    AuthUserList,
    /// `/etcdserverpb.Auth/UserDelete`
    AuthUserDelete,
    /// `/etcdserverpb.Auth/UserChangePassword`
    AuthUserChangePassword,
    /// `/etcdserverpb.Auth/UserGrantRole`
    AuthUserGrantRole,
    /// `/etcdserverpb.Auth/UserRevokeRole`
    AuthUserRevokeRole,
    /// `/etcdserverpb.Auth/RoleAdd`
    AuthRoleAdd,
    /// `/etcdserverpb.Auth/RoleGet`
    AuthRoleGet,
    /// `/etcdserverpb.Auth/RoleList`
    AuthRoleList,
    /// `/etcdserverpb.Auth/RoleDelete`
    AuthRoleDelete,
    /// `/etcdserverpb.Auth/RoleGrantPermission`
    AuthRoleGrantPermission,
    /// `/etcdserverpb.Auth/RoleRevokePermission`
    AuthRoleRevokePermission,
    /// `/v3lockpb.Lock/Lock`
    LockLock,
    /// `/v3lockpb.Lock/Unlock`
    LockUnlock,
    /// `/v3electionpb.Election/Campaign`
    ElectionCampaign,
    /// `/v3electionpb.Election/Proclaim`
    ElectionProclaim,
    /// `/v3electionpb.Election/Leader`
    ElectionLeader,
    /// `/v3electionpb.Election/Observe`
    ElectionObserve,
    /// `/v3electionpb.Election/Resign`
    ElectionResign,
    /// `/quorate.v1.Data/Get`
    DataGet,
    /// `/quorate.v1.Data/Put`
    DataPut,
    /// `/quorate.v1.Data/Delete`
    DataDelete,
    /// `/quorate.v1.Data/Scan`
    DataScan,
    /// `/quorate.v1.Data/Update`
    DataUpdate,
    /// `/quorate.v1.Data/Batch`
    DataBatch,
    /// `/quorate.v1.Data/Transact`
    DataTransact,
    /// `/quorate.v1.Data/Watch`
    DataWatch,
    /// `/quorate.v1.Data/History`
    DataHistory,
    /// `/quorate.v1.Data/NewOperationId`
    DataNewOperationId,
    /// `/quorate.v1.Guard/Set`
    GuardSet,
    /// `/quorate.v1.Guard/Remove`
    GuardRemove,
    /// `/quorate.v1.Guard/List`
    GuardList,
    /// `/quorate.v1.Keyspace/Create`
    KeyspaceCreate,
    /// `/quorate.v1.Keyspace/Alter`
    KeyspaceAlter,
    /// `/quorate.v1.Keyspace/Delete`
    KeyspaceDelete,
    /// `/quorate.v1.Keyspace/Describe`
    KeyspaceDescribe,
    /// `/quorate.v1.Keyspace/List`
    KeyspaceList,
    /// `/quorate.v1.Keyspace/Sync`
    KeyspaceSync,
    /// `/quorate.v1.Placement/Set`
    PlacementSet,
    /// `/quorate.v1.Placement/List`
    PlacementList,
    /// `/quorate.v1.Gossip/Suspicion`
    GossipSuspicion,
    /// `/quorate.v1.Gossip/Avoid`
    GossipAvoid,
    /// `/quorate.v1.Ids/Next`
    IdsNext,
    /// `/quorate.v1.Ids/GetLayout`
    IdsGetLayout,
    /// `/quorate.v1.Ids/SetLayout`
    IdsSetLayout,
    /// `/quorate.v1.Laboratory/List`
    LaboratoryList,
    /// `/quorate.v1.Laboratory/Play`
    LaboratoryPlay,
    /// `/quorate.v1.Laboratory/Check`
    LaboratoryCheck,
    /// `/quorate.v1.Backup/Save`
    BackupSave,
    /// `/quorate.v1.Cut/Begin`
    CutBegin,
    /// `/quorate.v1.Cut/Scan`
    CutScan,
    /// `/quorate.v1.Cut/Decisions`
    CutDecisions,
    /// `/quorate.v1.Monitor/Watch`
    MonitorWatch,
    /// `/quorate.v1.Monitor/HeatMap`
    MonitorHeatMap,
    /// `/quorate.v1.Faults/Apply`
    FaultsApply,
    /// `/quorate.v1.Redis/Execute`
    RedisExecute,
    /// `/quorate.v1.Streams/Append`
    StreamsAppend,
    /// `/quorate.v1.Streams/Read`
    StreamsRead,
    /// `/quorate.v1.Streams/Subscribe`
    StreamsSubscribe,
    /// `/quorate.v1.Streams/List`
    StreamsList,
    /// `/quorate.v1.Streams/Retain`
    StreamsRetain,
    /// `/quorate.v1.Streams/SaveSnapshot`
    StreamsSaveSnapshot,
    /// `/quorate.v1.Streams/GetSnapshot`
    StreamsGetSnapshot,
    /// `/quorate.v1.Streams/GetTracking`
    StreamsGetTracking,
    /// `/quorate.v1.Streams/CreateGroup`
    StreamsCreateGroup,
    /// `/quorate.v1.Streams/DeleteGroup`
    StreamsDeleteGroup,
    /// `/quorate.v1.Streams/ListGroups`
    StreamsListGroups,
    /// `/quorate.v1.Streams/Receive`
    StreamsReceive,
    /// `/quorate.v1.Streams/Settle`
    StreamsSettle,
    /// `/quorate.v1.Config/Set`
    ConfigSet,
    /// `/quorate.v1.Config/Get`
    ConfigGet,
    /// `/quorate.v1.Config/List`
    ConfigList,
    /// `/quorate.v1.Config/History`
    ConfigHistory,
    /// `/quorate.v1.Config/Diff`
    ConfigDiff,
    /// `/quorate.v1.Config/Rollback`
    ConfigRollback,
    /// `/quorate.v1.Config/Release`
    ConfigRelease,
    /// `/quorate.v1.Config/Delete`
    ConfigDelete,
    /// `/quorate.v1.Config/Watch`
    ConfigWatch,
    /// `/quorate.v1.Discovery/Register`
    DiscoveryRegister,
    /// `/quorate.v1.Discovery/Deregister`
    DiscoveryDeregister,
    /// `/quorate.v1.Discovery/UpdateCheck`
    DiscoveryUpdateCheck,
    /// `/quorate.v1.Discovery/List`
    DiscoveryList,
    /// `/quorate.v1.Discovery/Resolve`
    DiscoveryResolve,
    /// `/quorate.v1.Discovery/Watch`
    DiscoveryWatch,
    /// `/quorate.v1.Ledger/Append`
    LedgerAppend,
    /// `/quorate.v1.Ledger/Get`
    LedgerGet,
    /// `/quorate.v1.Ledger/Follow`
    LedgerFollow,
    /// `/quorate.v1.Ledger/Prove`
    LedgerProve,
    /// `/quorate.v1.Ledger/File`
    LedgerFile,
    /// `/quorate.v1.Ledger/Describe`
    LedgerDescribe,
    /// `/quorate.v1.LedgerOperator/Instruct`
    LedgerOperatorInstruct,
}

impl Rpc {
    /// All of them, in the order of their files.
    pub const ALL: &[Rpc] = &[
        Rpc::KvRange,
        Rpc::KvRangeStream,
        Rpc::KvPut,
        Rpc::KvDeleteRange,
        Rpc::KvTxn,
        Rpc::KvCompact,
        Rpc::WatchWatch,
        Rpc::LeaseLeaseGrant,
        Rpc::LeaseLeaseRevoke,
        Rpc::LeaseLeaseKeepAlive,
        Rpc::LeaseLeaseTimeToLive,
        Rpc::LeaseLeaseLeases,
        Rpc::ClusterMemberAdd,
        Rpc::ClusterMemberRemove,
        Rpc::ClusterMemberUpdate,
        Rpc::ClusterMemberList,
        Rpc::ClusterMemberPromote,
        Rpc::MaintenanceAlarm,
        Rpc::MaintenanceStatus,
        Rpc::MaintenanceDefragment,
        Rpc::MaintenanceHash,
        Rpc::MaintenanceHashKV,
        Rpc::MaintenanceSnapshot,
        Rpc::MaintenanceMoveLeader,
        Rpc::MaintenanceDowngrade,
        Rpc::AuthAuthEnable,
        Rpc::AuthAuthDisable,
        Rpc::AuthAuthStatus,
        Rpc::AuthAuthenticate,
        Rpc::AuthUserAdd,
        Rpc::AuthUserGet,
        Rpc::AuthUserList,
        Rpc::AuthUserDelete,
        Rpc::AuthUserChangePassword,
        Rpc::AuthUserGrantRole,
        Rpc::AuthUserRevokeRole,
        Rpc::AuthRoleAdd,
        Rpc::AuthRoleGet,
        Rpc::AuthRoleList,
        Rpc::AuthRoleDelete,
        Rpc::AuthRoleGrantPermission,
        Rpc::AuthRoleRevokePermission,
        Rpc::LockLock,
        Rpc::LockUnlock,
        Rpc::ElectionCampaign,
        Rpc::ElectionProclaim,
        Rpc::ElectionLeader,
        Rpc::ElectionObserve,
        Rpc::ElectionResign,
        Rpc::DataGet,
        Rpc::DataPut,
        Rpc::DataDelete,
        Rpc::DataScan,
        Rpc::DataUpdate,
        Rpc::DataBatch,
        Rpc::DataTransact,
        Rpc::DataWatch,
        Rpc::DataHistory,
        Rpc::DataNewOperationId,
        Rpc::GuardSet,
        Rpc::GuardRemove,
        Rpc::GuardList,
        Rpc::KeyspaceCreate,
        Rpc::KeyspaceAlter,
        Rpc::KeyspaceDelete,
        Rpc::KeyspaceDescribe,
        Rpc::KeyspaceList,
        Rpc::KeyspaceSync,
        Rpc::PlacementSet,
        Rpc::PlacementList,
        Rpc::GossipSuspicion,
        Rpc::GossipAvoid,
        Rpc::IdsNext,
        Rpc::IdsGetLayout,
        Rpc::IdsSetLayout,
        Rpc::LaboratoryList,
        Rpc::LaboratoryPlay,
        Rpc::LaboratoryCheck,
        Rpc::BackupSave,
        Rpc::CutBegin,
        Rpc::CutScan,
        Rpc::CutDecisions,
        Rpc::MonitorWatch,
        Rpc::MonitorHeatMap,
        Rpc::FaultsApply,
        Rpc::RedisExecute,
        Rpc::StreamsAppend,
        Rpc::StreamsRead,
        Rpc::StreamsSubscribe,
        Rpc::StreamsList,
        Rpc::StreamsRetain,
        Rpc::StreamsSaveSnapshot,
        Rpc::StreamsGetSnapshot,
        Rpc::StreamsGetTracking,
        Rpc::StreamsCreateGroup,
        Rpc::StreamsDeleteGroup,
        Rpc::StreamsListGroups,
        Rpc::StreamsReceive,
        Rpc::StreamsSettle,
        Rpc::ConfigSet,
        Rpc::ConfigGet,
        Rpc::ConfigList,
        Rpc::ConfigHistory,
        Rpc::ConfigDiff,
        Rpc::ConfigRollback,
        Rpc::ConfigRelease,
        Rpc::ConfigDelete,
        Rpc::ConfigWatch,
        Rpc::DiscoveryRegister,
        Rpc::DiscoveryDeregister,
        Rpc::DiscoveryUpdateCheck,
        Rpc::DiscoveryList,
        Rpc::DiscoveryResolve,
        Rpc::DiscoveryWatch,
        Rpc::LedgerAppend,
        Rpc::LedgerGet,
        Rpc::LedgerFollow,
        Rpc::LedgerProve,
        Rpc::LedgerFile,
        Rpc::LedgerDescribe,
        Rpc::LedgerOperatorInstruct,
    ];

    /// The call under a path.
    pub fn of_path(path: &str) -> Option<Rpc> {
        match path {
            "/etcdserverpb.KV/Range" => Some(Rpc::KvRange),
            "/etcdserverpb.KV/RangeStream" => Some(Rpc::KvRangeStream),
            "/etcdserverpb.KV/Put" => Some(Rpc::KvPut),
            "/etcdserverpb.KV/DeleteRange" => Some(Rpc::KvDeleteRange),
            "/etcdserverpb.KV/Txn" => Some(Rpc::KvTxn),
            "/etcdserverpb.KV/Compact" => Some(Rpc::KvCompact),
            "/etcdserverpb.Watch/Watch" => Some(Rpc::WatchWatch),
            "/etcdserverpb.Lease/LeaseGrant" => Some(Rpc::LeaseLeaseGrant),
            "/etcdserverpb.Lease/LeaseRevoke" => Some(Rpc::LeaseLeaseRevoke),
            "/etcdserverpb.Lease/LeaseKeepAlive" => Some(Rpc::LeaseLeaseKeepAlive),
            "/etcdserverpb.Lease/LeaseTimeToLive" => Some(Rpc::LeaseLeaseTimeToLive),
            "/etcdserverpb.Lease/LeaseLeases" => Some(Rpc::LeaseLeaseLeases),
            "/etcdserverpb.Cluster/MemberAdd" => Some(Rpc::ClusterMemberAdd),
            "/etcdserverpb.Cluster/MemberRemove" => Some(Rpc::ClusterMemberRemove),
            "/etcdserverpb.Cluster/MemberUpdate" => Some(Rpc::ClusterMemberUpdate),
            "/etcdserverpb.Cluster/MemberList" => Some(Rpc::ClusterMemberList),
            "/etcdserverpb.Cluster/MemberPromote" => Some(Rpc::ClusterMemberPromote),
            "/etcdserverpb.Maintenance/Alarm" => Some(Rpc::MaintenanceAlarm),
            "/etcdserverpb.Maintenance/Status" => Some(Rpc::MaintenanceStatus),
            "/etcdserverpb.Maintenance/Defragment" => Some(Rpc::MaintenanceDefragment),
            "/etcdserverpb.Maintenance/Hash" => Some(Rpc::MaintenanceHash),
            "/etcdserverpb.Maintenance/HashKV" => Some(Rpc::MaintenanceHashKV),
            "/etcdserverpb.Maintenance/Snapshot" => Some(Rpc::MaintenanceSnapshot),
            "/etcdserverpb.Maintenance/MoveLeader" => Some(Rpc::MaintenanceMoveLeader),
            "/etcdserverpb.Maintenance/Downgrade" => Some(Rpc::MaintenanceDowngrade),
            "/etcdserverpb.Auth/AuthEnable" => Some(Rpc::AuthAuthEnable),
            "/etcdserverpb.Auth/AuthDisable" => Some(Rpc::AuthAuthDisable),
            "/etcdserverpb.Auth/AuthStatus" => Some(Rpc::AuthAuthStatus),
            "/etcdserverpb.Auth/Authenticate" => Some(Rpc::AuthAuthenticate),
            "/etcdserverpb.Auth/UserAdd" => Some(Rpc::AuthUserAdd),
            "/etcdserverpb.Auth/UserGet" => Some(Rpc::AuthUserGet),
            "/etcdserverpb.Auth/UserList" => Some(Rpc::AuthUserList),
            "/etcdserverpb.Auth/UserDelete" => Some(Rpc::AuthUserDelete),
            "/etcdserverpb.Auth/UserChangePassword" => Some(Rpc::AuthUserChangePassword),
            "/etcdserverpb.Auth/UserGrantRole" => Some(Rpc::AuthUserGrantRole),
            "/etcdserverpb.Auth/UserRevokeRole" => Some(Rpc::AuthUserRevokeRole),
            "/etcdserverpb.Auth/RoleAdd" => Some(Rpc::AuthRoleAdd),
            "/etcdserverpb.Auth/RoleGet" => Some(Rpc::AuthRoleGet),
            "/etcdserverpb.Auth/RoleList" => Some(Rpc::AuthRoleList),
            "/etcdserverpb.Auth/RoleDelete" => Some(Rpc::AuthRoleDelete),
            "/etcdserverpb.Auth/RoleGrantPermission" => Some(Rpc::AuthRoleGrantPermission),
            "/etcdserverpb.Auth/RoleRevokePermission" => Some(Rpc::AuthRoleRevokePermission),
            "/v3lockpb.Lock/Lock" => Some(Rpc::LockLock),
            "/v3lockpb.Lock/Unlock" => Some(Rpc::LockUnlock),
            "/v3electionpb.Election/Campaign" => Some(Rpc::ElectionCampaign),
            "/v3electionpb.Election/Proclaim" => Some(Rpc::ElectionProclaim),
            "/v3electionpb.Election/Leader" => Some(Rpc::ElectionLeader),
            "/v3electionpb.Election/Observe" => Some(Rpc::ElectionObserve),
            "/v3electionpb.Election/Resign" => Some(Rpc::ElectionResign),
            "/quorate.v1.Data/Get" => Some(Rpc::DataGet),
            "/quorate.v1.Data/Put" => Some(Rpc::DataPut),
            "/quorate.v1.Data/Delete" => Some(Rpc::DataDelete),
            "/quorate.v1.Data/Scan" => Some(Rpc::DataScan),
            "/quorate.v1.Data/Update" => Some(Rpc::DataUpdate),
            "/quorate.v1.Data/Batch" => Some(Rpc::DataBatch),
            "/quorate.v1.Data/Transact" => Some(Rpc::DataTransact),
            "/quorate.v1.Data/Watch" => Some(Rpc::DataWatch),
            "/quorate.v1.Data/History" => Some(Rpc::DataHistory),
            "/quorate.v1.Data/NewOperationId" => Some(Rpc::DataNewOperationId),
            "/quorate.v1.Guard/Set" => Some(Rpc::GuardSet),
            "/quorate.v1.Guard/Remove" => Some(Rpc::GuardRemove),
            "/quorate.v1.Guard/List" => Some(Rpc::GuardList),
            "/quorate.v1.Keyspace/Create" => Some(Rpc::KeyspaceCreate),
            "/quorate.v1.Keyspace/Alter" => Some(Rpc::KeyspaceAlter),
            "/quorate.v1.Keyspace/Delete" => Some(Rpc::KeyspaceDelete),
            "/quorate.v1.Keyspace/Describe" => Some(Rpc::KeyspaceDescribe),
            "/quorate.v1.Keyspace/List" => Some(Rpc::KeyspaceList),
            "/quorate.v1.Keyspace/Sync" => Some(Rpc::KeyspaceSync),
            "/quorate.v1.Placement/Set" => Some(Rpc::PlacementSet),
            "/quorate.v1.Placement/List" => Some(Rpc::PlacementList),
            "/quorate.v1.Gossip/Suspicion" => Some(Rpc::GossipSuspicion),
            "/quorate.v1.Gossip/Avoid" => Some(Rpc::GossipAvoid),
            "/quorate.v1.Ids/Next" => Some(Rpc::IdsNext),
            "/quorate.v1.Ids/GetLayout" => Some(Rpc::IdsGetLayout),
            "/quorate.v1.Ids/SetLayout" => Some(Rpc::IdsSetLayout),
            "/quorate.v1.Laboratory/List" => Some(Rpc::LaboratoryList),
            "/quorate.v1.Laboratory/Play" => Some(Rpc::LaboratoryPlay),
            "/quorate.v1.Laboratory/Check" => Some(Rpc::LaboratoryCheck),
            "/quorate.v1.Backup/Save" => Some(Rpc::BackupSave),
            "/quorate.v1.Cut/Begin" => Some(Rpc::CutBegin),
            "/quorate.v1.Cut/Scan" => Some(Rpc::CutScan),
            "/quorate.v1.Cut/Decisions" => Some(Rpc::CutDecisions),
            "/quorate.v1.Monitor/Watch" => Some(Rpc::MonitorWatch),
            "/quorate.v1.Monitor/HeatMap" => Some(Rpc::MonitorHeatMap),
            "/quorate.v1.Faults/Apply" => Some(Rpc::FaultsApply),
            "/quorate.v1.Redis/Execute" => Some(Rpc::RedisExecute),
            "/quorate.v1.Streams/Append" => Some(Rpc::StreamsAppend),
            "/quorate.v1.Streams/Read" => Some(Rpc::StreamsRead),
            "/quorate.v1.Streams/Subscribe" => Some(Rpc::StreamsSubscribe),
            "/quorate.v1.Streams/List" => Some(Rpc::StreamsList),
            "/quorate.v1.Streams/Retain" => Some(Rpc::StreamsRetain),
            "/quorate.v1.Streams/SaveSnapshot" => Some(Rpc::StreamsSaveSnapshot),
            "/quorate.v1.Streams/GetSnapshot" => Some(Rpc::StreamsGetSnapshot),
            "/quorate.v1.Streams/GetTracking" => Some(Rpc::StreamsGetTracking),
            "/quorate.v1.Streams/CreateGroup" => Some(Rpc::StreamsCreateGroup),
            "/quorate.v1.Streams/DeleteGroup" => Some(Rpc::StreamsDeleteGroup),
            "/quorate.v1.Streams/ListGroups" => Some(Rpc::StreamsListGroups),
            "/quorate.v1.Streams/Receive" => Some(Rpc::StreamsReceive),
            "/quorate.v1.Streams/Settle" => Some(Rpc::StreamsSettle),
            "/quorate.v1.Config/Set" => Some(Rpc::ConfigSet),
            "/quorate.v1.Config/Get" => Some(Rpc::ConfigGet),
            "/quorate.v1.Config/List" => Some(Rpc::ConfigList),
            "/quorate.v1.Config/History" => Some(Rpc::ConfigHistory),
            "/quorate.v1.Config/Diff" => Some(Rpc::ConfigDiff),
            "/quorate.v1.Config/Rollback" => Some(Rpc::ConfigRollback),
            "/quorate.v1.Config/Release" => Some(Rpc::ConfigRelease),
            "/quorate.v1.Config/Delete" => Some(Rpc::ConfigDelete),
            "/quorate.v1.Config/Watch" => Some(Rpc::ConfigWatch),
            "/quorate.v1.Discovery/Register" => Some(Rpc::DiscoveryRegister),
            "/quorate.v1.Discovery/Deregister" => Some(Rpc::DiscoveryDeregister),
            "/quorate.v1.Discovery/UpdateCheck" => Some(Rpc::DiscoveryUpdateCheck),
            "/quorate.v1.Discovery/List" => Some(Rpc::DiscoveryList),
            "/quorate.v1.Discovery/Resolve" => Some(Rpc::DiscoveryResolve),
            "/quorate.v1.Discovery/Watch" => Some(Rpc::DiscoveryWatch),
            "/quorate.v1.Ledger/Append" => Some(Rpc::LedgerAppend),
            "/quorate.v1.Ledger/Get" => Some(Rpc::LedgerGet),
            "/quorate.v1.Ledger/Follow" => Some(Rpc::LedgerFollow),
            "/quorate.v1.Ledger/Prove" => Some(Rpc::LedgerProve),
            "/quorate.v1.Ledger/File" => Some(Rpc::LedgerFile),
            "/quorate.v1.Ledger/Describe" => Some(Rpc::LedgerDescribe),
            "/quorate.v1.LedgerOperator/Instruct" => Some(Rpc::LedgerOperatorInstruct),
            _ => None,
        }
    }

    /// Its path.
    pub fn path(self) -> &'static str {
        match self {
            Rpc::KvRange => "/etcdserverpb.KV/Range",
            Rpc::KvRangeStream => "/etcdserverpb.KV/RangeStream",
            Rpc::KvPut => "/etcdserverpb.KV/Put",
            Rpc::KvDeleteRange => "/etcdserverpb.KV/DeleteRange",
            Rpc::KvTxn => "/etcdserverpb.KV/Txn",
            Rpc::KvCompact => "/etcdserverpb.KV/Compact",
            Rpc::WatchWatch => "/etcdserverpb.Watch/Watch",
            Rpc::LeaseLeaseGrant => "/etcdserverpb.Lease/LeaseGrant",
            Rpc::LeaseLeaseRevoke => "/etcdserverpb.Lease/LeaseRevoke",
            Rpc::LeaseLeaseKeepAlive => "/etcdserverpb.Lease/LeaseKeepAlive",
            Rpc::LeaseLeaseTimeToLive => "/etcdserverpb.Lease/LeaseTimeToLive",
            Rpc::LeaseLeaseLeases => "/etcdserverpb.Lease/LeaseLeases",
            Rpc::ClusterMemberAdd => "/etcdserverpb.Cluster/MemberAdd",
            Rpc::ClusterMemberRemove => "/etcdserverpb.Cluster/MemberRemove",
            Rpc::ClusterMemberUpdate => "/etcdserverpb.Cluster/MemberUpdate",
            Rpc::ClusterMemberList => "/etcdserverpb.Cluster/MemberList",
            Rpc::ClusterMemberPromote => "/etcdserverpb.Cluster/MemberPromote",
            Rpc::MaintenanceAlarm => "/etcdserverpb.Maintenance/Alarm",
            Rpc::MaintenanceStatus => "/etcdserverpb.Maintenance/Status",
            Rpc::MaintenanceDefragment => "/etcdserverpb.Maintenance/Defragment",
            Rpc::MaintenanceHash => "/etcdserverpb.Maintenance/Hash",
            Rpc::MaintenanceHashKV => "/etcdserverpb.Maintenance/HashKV",
            Rpc::MaintenanceSnapshot => "/etcdserverpb.Maintenance/Snapshot",
            Rpc::MaintenanceMoveLeader => "/etcdserverpb.Maintenance/MoveLeader",
            Rpc::MaintenanceDowngrade => "/etcdserverpb.Maintenance/Downgrade",
            Rpc::AuthAuthEnable => "/etcdserverpb.Auth/AuthEnable",
            Rpc::AuthAuthDisable => "/etcdserverpb.Auth/AuthDisable",
            Rpc::AuthAuthStatus => "/etcdserverpb.Auth/AuthStatus",
            Rpc::AuthAuthenticate => "/etcdserverpb.Auth/Authenticate",
            Rpc::AuthUserAdd => "/etcdserverpb.Auth/UserAdd",
            Rpc::AuthUserGet => "/etcdserverpb.Auth/UserGet",
            Rpc::AuthUserList => "/etcdserverpb.Auth/UserList",
            Rpc::AuthUserDelete => "/etcdserverpb.Auth/UserDelete",
            Rpc::AuthUserChangePassword => "/etcdserverpb.Auth/UserChangePassword",
            Rpc::AuthUserGrantRole => "/etcdserverpb.Auth/UserGrantRole",
            Rpc::AuthUserRevokeRole => "/etcdserverpb.Auth/UserRevokeRole",
            Rpc::AuthRoleAdd => "/etcdserverpb.Auth/RoleAdd",
            Rpc::AuthRoleGet => "/etcdserverpb.Auth/RoleGet",
            Rpc::AuthRoleList => "/etcdserverpb.Auth/RoleList",
            Rpc::AuthRoleDelete => "/etcdserverpb.Auth/RoleDelete",
            Rpc::AuthRoleGrantPermission => "/etcdserverpb.Auth/RoleGrantPermission",
            Rpc::AuthRoleRevokePermission => "/etcdserverpb.Auth/RoleRevokePermission",
            Rpc::LockLock => "/v3lockpb.Lock/Lock",
            Rpc::LockUnlock => "/v3lockpb.Lock/Unlock",
            Rpc::ElectionCampaign => "/v3electionpb.Election/Campaign",
            Rpc::ElectionProclaim => "/v3electionpb.Election/Proclaim",
            Rpc::ElectionLeader => "/v3electionpb.Election/Leader",
            Rpc::ElectionObserve => "/v3electionpb.Election/Observe",
            Rpc::ElectionResign => "/v3electionpb.Election/Resign",
            Rpc::DataGet => "/quorate.v1.Data/Get",
            Rpc::DataPut => "/quorate.v1.Data/Put",
            Rpc::DataDelete => "/quorate.v1.Data/Delete",
            Rpc::DataScan => "/quorate.v1.Data/Scan",
            Rpc::DataUpdate => "/quorate.v1.Data/Update",
            Rpc::DataBatch => "/quorate.v1.Data/Batch",
            Rpc::DataTransact => "/quorate.v1.Data/Transact",
            Rpc::DataWatch => "/quorate.v1.Data/Watch",
            Rpc::DataHistory => "/quorate.v1.Data/History",
            Rpc::DataNewOperationId => "/quorate.v1.Data/NewOperationId",
            Rpc::GuardSet => "/quorate.v1.Guard/Set",
            Rpc::GuardRemove => "/quorate.v1.Guard/Remove",
            Rpc::GuardList => "/quorate.v1.Guard/List",
            Rpc::KeyspaceCreate => "/quorate.v1.Keyspace/Create",
            Rpc::KeyspaceAlter => "/quorate.v1.Keyspace/Alter",
            Rpc::KeyspaceDelete => "/quorate.v1.Keyspace/Delete",
            Rpc::KeyspaceDescribe => "/quorate.v1.Keyspace/Describe",
            Rpc::KeyspaceList => "/quorate.v1.Keyspace/List",
            Rpc::KeyspaceSync => "/quorate.v1.Keyspace/Sync",
            Rpc::PlacementSet => "/quorate.v1.Placement/Set",
            Rpc::PlacementList => "/quorate.v1.Placement/List",
            Rpc::GossipSuspicion => "/quorate.v1.Gossip/Suspicion",
            Rpc::GossipAvoid => "/quorate.v1.Gossip/Avoid",
            Rpc::IdsNext => "/quorate.v1.Ids/Next",
            Rpc::IdsGetLayout => "/quorate.v1.Ids/GetLayout",
            Rpc::IdsSetLayout => "/quorate.v1.Ids/SetLayout",
            Rpc::LaboratoryList => "/quorate.v1.Laboratory/List",
            Rpc::LaboratoryPlay => "/quorate.v1.Laboratory/Play",
            Rpc::LaboratoryCheck => "/quorate.v1.Laboratory/Check",
            Rpc::BackupSave => "/quorate.v1.Backup/Save",
            Rpc::CutBegin => "/quorate.v1.Cut/Begin",
            Rpc::CutScan => "/quorate.v1.Cut/Scan",
            Rpc::CutDecisions => "/quorate.v1.Cut/Decisions",
            Rpc::MonitorWatch => "/quorate.v1.Monitor/Watch",
            Rpc::MonitorHeatMap => "/quorate.v1.Monitor/HeatMap",
            Rpc::FaultsApply => "/quorate.v1.Faults/Apply",
            Rpc::RedisExecute => "/quorate.v1.Redis/Execute",
            Rpc::StreamsAppend => "/quorate.v1.Streams/Append",
            Rpc::StreamsRead => "/quorate.v1.Streams/Read",
            Rpc::StreamsSubscribe => "/quorate.v1.Streams/Subscribe",
            Rpc::StreamsList => "/quorate.v1.Streams/List",
            Rpc::StreamsRetain => "/quorate.v1.Streams/Retain",
            Rpc::StreamsSaveSnapshot => "/quorate.v1.Streams/SaveSnapshot",
            Rpc::StreamsGetSnapshot => "/quorate.v1.Streams/GetSnapshot",
            Rpc::StreamsGetTracking => "/quorate.v1.Streams/GetTracking",
            Rpc::StreamsCreateGroup => "/quorate.v1.Streams/CreateGroup",
            Rpc::StreamsDeleteGroup => "/quorate.v1.Streams/DeleteGroup",
            Rpc::StreamsListGroups => "/quorate.v1.Streams/ListGroups",
            Rpc::StreamsReceive => "/quorate.v1.Streams/Receive",
            Rpc::StreamsSettle => "/quorate.v1.Streams/Settle",
            Rpc::ConfigSet => "/quorate.v1.Config/Set",
            Rpc::ConfigGet => "/quorate.v1.Config/Get",
            Rpc::ConfigList => "/quorate.v1.Config/List",
            Rpc::ConfigHistory => "/quorate.v1.Config/History",
            Rpc::ConfigDiff => "/quorate.v1.Config/Diff",
            Rpc::ConfigRollback => "/quorate.v1.Config/Rollback",
            Rpc::ConfigRelease => "/quorate.v1.Config/Release",
            Rpc::ConfigDelete => "/quorate.v1.Config/Delete",
            Rpc::ConfigWatch => "/quorate.v1.Config/Watch",
            Rpc::DiscoveryRegister => "/quorate.v1.Discovery/Register",
            Rpc::DiscoveryDeregister => "/quorate.v1.Discovery/Deregister",
            Rpc::DiscoveryUpdateCheck => "/quorate.v1.Discovery/UpdateCheck",
            Rpc::DiscoveryList => "/quorate.v1.Discovery/List",
            Rpc::DiscoveryResolve => "/quorate.v1.Discovery/Resolve",
            Rpc::DiscoveryWatch => "/quorate.v1.Discovery/Watch",
            Rpc::LedgerAppend => "/quorate.v1.Ledger/Append",
            Rpc::LedgerGet => "/quorate.v1.Ledger/Get",
            Rpc::LedgerFollow => "/quorate.v1.Ledger/Follow",
            Rpc::LedgerProve => "/quorate.v1.Ledger/Prove",
            Rpc::LedgerFile => "/quorate.v1.Ledger/File",
            Rpc::LedgerDescribe => "/quorate.v1.Ledger/Describe",
            Rpc::LedgerOperatorInstruct => "/quorate.v1.LedgerOperator/Instruct",
        }
    }
}
