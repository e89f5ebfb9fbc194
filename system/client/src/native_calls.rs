//! The calls of Quorate's own API for guards, keyspaces, backups and members. Those for keys are in [`crate::data`].

use prost::Message as _;
use quorate_wire::BACKUP_GAPS_METADATA;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::backup_client::BackupClient;
use quorate_wire::native::v1::cut_client::CutClient;
use tonic::metadata::{BinaryMetadataValue, MetadataValue};
use tonic::{Status, Streaming};

use crate::call::Kind;
use crate::{Client, Error};

macro_rules! calls {
    ($($(#[$doc:meta])* $kind:ident $rpc:ident as $name:ident: $ask:ident -> $answer:ident;)*) => {
        impl $crate::Client {
            $(
                $(#[$doc])*
                ///
                /// # Errors
                /// Any error of a call. An etcd server does not have this call and answers Unimplemented.
                pub async fn $name(&self, request: $crate::native::$ask) -> Result<$crate::native::$answer, $crate::Error> {
                    self.exchange($crate::call::Kind::$kind, $crate::etcd::calls::Rpc::$rpc, &request).await
                }
            )*
        }
    };
}

pub(crate) use calls;

calls! {
    /// Makes writes under a prefix require the fencing token of a lock.
    Write GuardSet as guard_set: GuardSetRequest -> GuardSetResponse;
    /// Removes the guard from a prefix.
    Write GuardRemove as guard_remove: GuardRemoveRequest -> GuardRemoveResponse;
    /// Lists the guarded prefixes and the holders of their locks.
    Read GuardList as guard_list: GuardListRequest -> GuardListResponse;
    /// Creates a keyspace, and returns when it can be used.
    Write KeyspaceCreate as keyspace_create: KeyspaceCreateRequest -> KeyspaceResponse;
    /// Changes the settings of a keyspace.
    Write KeyspaceAlter as keyspace_alter: KeyspaceAlterRequest -> KeyspaceResponse;
    /// Deletes a keyspace with everything in it.
    Write KeyspaceDelete as keyspace_delete: KeyspaceDeleteRequest -> KeyspaceResponse;
    /// Describes a keyspace.
    Read KeyspaceDescribe as keyspace_describe: KeyspaceDescribeRequest -> KeyspaceResponse;
    /// Lists all keyspaces.
    Read KeyspaceList as keyspace_list: KeyspaceListRequest -> KeyspaceListResponse;
    /// Compares the replicas of an eventual keyspace, and repairs them.
    Read KeyspaceSync as keyspace_sync: KeyspaceSyncRequest -> KeyspaceSyncResponse;
    /// Changes the zone or the weight of a member, or drains it.
    Write PlacementSet as placement_set: PlacementSetRequest -> PlacementSetResponse;
    /// Lists the zones and weights of all members.
    Read PlacementList as placement_list: PlacementListRequest -> PlacementListResponse;
    /// Lists what one member believes about the others; see [`Client::only`].
    Read GossipSuspicion as gossip_suspicion: GossipSuspicionRequest -> GossipSuspicionResponse;
    /// Estimates how often ranges of keys were used during the last hour.
    Read MonitorHeatMap as monitor_heat_map: HeatMapRequest -> HeatMapResponse;
}

impl Client {
    /// Begins a cut: one consistent state of all keyspaces. The stream has one response, and the cut ends when the stream is dropped.
    ///
    /// # Errors
    /// Any [`Error`]. A cluster below level 10 answers Unimplemented.
    pub async fn cut_begin(
        &self,
        request: pb::CutBeginRequest,
    ) -> Result<Streaming<pb::CutBeginResponse>, Error> {
        self.call(Kind::Read, request, |channel, request| async move {
            CutClient::new(channel).begin(request).await
        })
        .await
    }

    /// Streams keys as they were at a cut.
    ///
    /// # Errors
    /// Any [`Error`]. After Aborted, begin another cut.
    pub async fn cut_scan(
        &self,
        request: pb::CutScanRequest,
    ) -> Result<Streaming<pb::CutScanResponse>, Error> {
        let limit = self.options().max_answer_bytes;
        self.call(Kind::Read, request, |channel, request| async move {
            CutClient::new(channel).max_decoding_message_size(limit).scan(request).await
        })
        .await
    }

    /// Streams a report about all members each second.
    ///
    /// # Errors
    /// Any [`Error`]. An older member answers Unimplemented.
    pub async fn monitor_watch(
        &self,
        request: pb::MonitorWatchRequest,
    ) -> Result<Streaming<pb::MonitorReport>, Error> {
        self.call(Kind::Read, request, |channel, request| async move {
            pb::monitor_client::MonitorClient::new(channel).watch(request).await
        })
        .await
    }

    /// Streams the backup of a keyspace.
    ///
    /// # Errors
    /// Any [`Error`]. A cluster below level 7 answers Unimplemented.
    pub async fn backup_save(
        &self,
        request: pb::BackupSaveRequest,
    ) -> Result<Streaming<pb::BackupSaveResponse>, Error> {
        self.call(Kind::Read, request, |channel, request| async move {
            BackupClient::new(channel).save(request).await
        })
        .await
    }

    /// Like [`Client::backup_save`], but an eventual or a causal keyspace is saved as long as one replica of each key answers. After the last message,
    /// [`Client::backup_gaps`] says what the backup may lack.
    ///
    /// # Errors
    /// As [`Client::backup_save`].
    pub async fn backup_save_available(
        &self,
        request: pb::BackupSaveRequest,
    ) -> Result<Streaming<pb::BackupSaveResponse>, Error> {
        self.call(Kind::Read, request, |channel, mut request| async move {
            request
                .metadata_mut()
                .insert_bin(BACKUP_GAPS_METADATA, MetadataValue::from_bytes(b"1"));
            BackupClient::new(channel).save(request).await
        })
        .await
    }

    /// The replicas that did not answer for a backup whose stream has ended. The `why` of each says which writes may be missing.
    ///
    /// # Errors
    /// The end of the stream cannot be read.
    pub async fn backup_gaps(
        stream: &mut Streaming<pb::BackupSaveResponse>,
    ) -> Result<Vec<pb::KeyspaceReplica>, Status> {
        let trailers = stream.trailers().await?.unwrap_or_default();
        let decode =
            |value: &BinaryMetadataValue| pb::KeyspaceReplica::decode(value.to_bytes().ok()?).ok();
        let gaps = trailers.get_all_bin(BACKUP_GAPS_METADATA).iter().map(decode);
        gaps.collect::<Option<_>>()
            .ok_or_else(|| Status::internal("the list of what the backup may lack is damaged"))
    }
}
