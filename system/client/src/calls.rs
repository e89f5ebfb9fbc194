//! The methods of [`Client`], one for each call of the API.
//!
//! A call with one request and one response is a row in a table: whether it reads or writes, its name and its messages.
//! The streaming calls follow the table.

use crate::channel::Channel;
use tonic::{Code, Request, Response, Status, Streaming};

use quorate_wire::etcd::calls::Rpc;
use quorate_wire::etcd::etcdserverpb as pb;
use quorate_wire::etcd::etcdserverpb::kv_client::KvClient;
use quorate_wire::etcd::etcdserverpb::lease_client::LeaseClient;
use quorate_wire::etcd::etcdserverpb::maintenance_client::MaintenanceClient;
use quorate_wire::etcd::etcdserverpb::watch_client::WatchClient;

use crate::call::Kind;
use crate::options::Options;
use crate::{Client, Error};

macro_rules! calls {
    ($($(#[$doc:meta])* $kind:ident $rpc:ident as $name:ident: $ask:ident -> $answer:ident;)*) => {
        impl Client {
            $(
                $(#[$doc])*
                ///
                /// # Errors
                /// Any [`Error`]; see [`Error::outcome`] for what it says about the request.
                pub async fn $name(&self, request: pb::$ask) -> Result<pb::$answer, Error> {
                    self.exchange(Kind::$kind, Rpc::$rpc, &request).await
                }
            )*
        }
    };
}

calls! {
    /// Reads the keys of an interval.
    Read KvRange as range: RangeRequest -> RangeResponse;
    /// Writes one key.
    Write KvPut as put: PutRequest -> PutResponse;
    /// Deletes the keys of an interval.
    Write KvDeleteRange as delete_range: DeleteRangeRequest -> DeleteRangeResponse;
    /// Compares, then runs one of two lists of operations. Even a transaction that only reads counts as a write and is
    /// not retried.
    Write KvTxn as txn: TxnRequest -> TxnResponse;
    /// Deletes the history up to a revision.
    Write KvCompact as compact: CompactionRequest -> CompactionResponse;
    /// Grants a lease.
    Write LeaseLeaseGrant as lease_grant: LeaseGrantRequest -> LeaseGrantResponse;
    /// Revokes a lease and deletes its keys.
    Write LeaseLeaseRevoke as lease_revoke: LeaseRevokeRequest -> LeaseRevokeResponse;
    /// Returns the remaining time of a lease.
    Read LeaseLeaseTimeToLive as lease_time_to_live: LeaseTimeToLiveRequest -> LeaseTimeToLiveResponse;
    /// Lists the leases.
    Read LeaseLeaseLeases as leases: LeaseLeasesRequest -> LeaseLeasesResponse;
    /// Lists the members.
    Read ClusterMemberList as member_list: MemberListRequest -> MemberListResponse;
    /// Adds a member.
    Write ClusterMemberAdd as member_add: MemberAddRequest -> MemberAddResponse;
    /// Removes a member.
    Write ClusterMemberRemove as member_remove: MemberRemoveRequest -> MemberRemoveResponse;
    /// Changes a member's addresses.
    Write ClusterMemberUpdate as member_update: MemberUpdateRequest -> MemberUpdateResponse;
    /// Promotes a learner to voter.
    Write ClusterMemberPromote as member_promote: MemberPromoteRequest -> MemberPromoteResponse;
    /// Lists, raises or clears alarms.
    Write MaintenanceAlarm as alarm: AlarmRequest -> AlarmResponse;
    /// Returns the status of the member that happens to be asked; see [`Client::only`].
    Read MaintenanceStatus as status: StatusRequest -> StatusResponse;
    /// Releases unused disk space in the asked member's store; see [`Client::only`].
    Write MaintenanceDefragment as defragment: DefragmentRequest -> DefragmentResponse;
    /// Hashes the keys of the asked member; see [`Client::only`].
    Read MaintenanceHashKV as hash_kv: HashKvRequest -> HashKvResponse;
    /// Transfers leadership to another member.
    Write MaintenanceMoveLeader as move_leader: MoveLeaderRequest -> MoveLeaderResponse;
    /// Turns access control on.
    Write AuthAuthEnable as auth_enable: AuthEnableRequest -> AuthEnableResponse;
    /// Turns access control off.
    Write AuthAuthDisable as auth_disable: AuthDisableRequest -> AuthDisableResponse;
    /// Returns whether access control is on.
    Read AuthAuthStatus as auth_status: AuthStatusRequest -> AuthStatusResponse;
    /// Adds a user.
    Write AuthUserAdd as user_add: AuthUserAddRequest -> AuthUserAddResponse;
    /// Lists the roles of a user.
    Read AuthUserGet as user_get: AuthUserGetRequest -> AuthUserGetResponse;
    /// Lists the users.
    Read AuthUserList as user_list: AuthUserListRequest -> AuthUserListResponse;
    /// Removes a user.
    Write AuthUserDelete as user_delete: AuthUserDeleteRequest -> AuthUserDeleteResponse;
    /// Changes the password of a user.
    Write AuthUserChangePassword as user_change_password: AuthUserChangePasswordRequest -> AuthUserChangePasswordResponse;
    /// Grants a role to a user.
    Write AuthUserGrantRole as user_grant_role: AuthUserGrantRoleRequest -> AuthUserGrantRoleResponse;
    /// Revokes a role from a user.
    Write AuthUserRevokeRole as user_revoke_role: AuthUserRevokeRoleRequest -> AuthUserRevokeRoleResponse;
    /// Adds a role.
    Write AuthRoleAdd as role_add: AuthRoleAddRequest -> AuthRoleAddResponse;
    /// Lists the permissions of a role.
    Read AuthRoleGet as role_get: AuthRoleGetRequest -> AuthRoleGetResponse;
    /// Lists the roles.
    Read AuthRoleList as role_list: AuthRoleListRequest -> AuthRoleListResponse;
    /// Removes a role.
    Write AuthRoleDelete as role_delete: AuthRoleDeleteRequest -> AuthRoleDeleteResponse;
    /// Grants a role a permission for an interval of keys.
    Write AuthRoleGrantPermission as role_grant_permission: AuthRoleGrantPermissionRequest -> AuthRoleGrantPermissionResponse;
    /// Revokes such a permission from a role.
    Write AuthRoleRevokePermission as role_revoke_permission: AuthRoleRevokePermissionRequest -> AuthRoleRevokePermissionResponse;
    /// Validates, begins or cancels a downgrade of the cluster.
    Write MaintenanceDowngrade as downgrade: DowngradeRequest -> DowngradeResponse;
}

impl Client {
    /// Streams a copy of the asked member's store; see [`Client::only`]. The timeout covers only the start of the
    /// stream.
    ///
    /// # Errors
    /// Any [`Error`].
    pub async fn snapshot(&self) -> Result<Streaming<pb::SnapshotResponse>, Error> {
        let options = &self.shared.options;
        self.call(Kind::Read, pb::SnapshotRequest {}, |channel, request| {
            let mut client = maintenance(channel, options);
            async move { client.snapshot(request).await }
        })
        .await
    }

    /// Reads the keys of an interval as a stream and joins the chunks. Members without such streams get a plain read.
    ///
    /// # Errors
    /// Any [`Error`].
    pub async fn range_stream(
        &self,
        request: pb::RangeRequest,
    ) -> Result<pb::RangeResponse, Error> {
        let options = &self.shared.options;
        self.call(Kind::Read, request, |channel, request| {
            range_in_pieces(kv(channel, options), request)
        })
        .await
    }

    /// Renews a lease once. `Ok(None)` means that the lease has ended.
    ///
    /// # Errors
    /// Any [`Error`]. Renewing twice is harmless, so the call is retried like a read.
    pub async fn keep_alive_once(
        &self,
        id: i64,
    ) -> Result<Option<pb::LeaseKeepAliveResponse>, Error> {
        let options = &self.shared.options;
        let answer = self.call(Kind::Read, id, |channel, request: Request<i64>| {
            let client = lease(channel, options);
            keep_alive_once(client, request)
        });
        Ok(Some(answer.await?).filter(|answer| answer.ttl > 0))
    }
}

/// The last chunk carries the header, `more` and `count`.
async fn range_in_pieces(
    mut client: KvClient<Channel>,
    request: Request<pb::RangeRequest>,
) -> Result<Response<pb::RangeResponse>, Status> {
    let mut fallback = Request::new(request.get_ref().clone());
    *fallback.metadata_mut() = request.metadata().clone();
    let stream = client.range_stream(request).await;
    let mut whole = pb::RangeResponse::default();
    let collected = match stream {
        Ok(stream) => collect(stream.into_inner(), &mut whole).await,
        Err(status) => Err(status),
    };
    match collected {
        Ok(()) => Ok(Response::new(whole)),
        Err(status) if status.code() == Code::Unimplemented => client.range(fallback).await,
        Err(status) => Err(status),
    }
}

async fn collect(
    mut pieces: Streaming<pb::RangeStreamResponse>,
    whole: &mut pb::RangeResponse,
) -> Result<(), Status> {
    while let Some(piece) = pieces.message().await? {
        let piece = piece.range_response.unwrap_or_default();
        let mut kvs = std::mem::take(&mut whole.kvs);
        kvs.extend(piece.kvs);
        *whole = pb::RangeResponse { kvs, ..piece };
    }
    Ok(())
}

async fn keep_alive_once(
    mut client: LeaseClient<Channel>,
    request: Request<i64>,
) -> Result<Response<pb::LeaseKeepAliveResponse>, Status> {
    let request = request.map(|id| tokio_stream::once(pb::LeaseKeepAliveRequest { id }));
    let mut answers = client.lease_keep_alive(request).await?.into_inner();
    // A stream that ends without an answer says nothing about the lease.
    let unanswered = || Status::unavailable("the member did not answer the renewal");
    Ok(Response::new(answers.message().await?.ok_or_else(unanswered)?))
}

macro_rules! clients {
    ($($name:ident: $client:ident;)*) => {
        $(
            /// The generated client of one service. The [`Channel`] limits the size of its requests.
            pub(crate) fn $name(channel: Channel, options: &Options) -> $client<Channel> {
                $client::new(channel).max_decoding_message_size(options.max_answer_bytes)
            }
        )*
    };
}

clients! {
    kv: KvClient;
    lease: LeaseClient;
    watch: WatchClient;
    maintenance: MaintenanceClient;
}
