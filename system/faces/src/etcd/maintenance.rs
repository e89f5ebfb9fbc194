//! `etcdserverpb.Maintenance`: status, alarms, hashes, snapshots and leadership.

use quorate_base::NodeId;
use quorate_host::{GroupId, backup};
use quorate_member::errors::{settled, unreadable};
use quorate_member::known::Known;
use quorate_member::service::Service;
use quorate_member::version::ETCD_VERSION;
use quorate_member::{audit, convert, errors, keyspace};
use quorate_services::condition::downgrade;
use quorate_services::condition::health::HUNG_DISK;
use quorate_store::{Action, Alarm, AlarmKind, Answer, Caller};
use quorate_wire::etcd::etcdserverpb as pb;
use quorate_wire::etcd::etcdserverpb::maintenance_server::Maintenance;
use std::sync::Arc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

/// The service.
pub struct MaintenanceService(pub Arc<Service>);

/// Blobs of a snapshot that wait for a slow client.
const SNAPSHOT_BUFFER: usize = 4;

fn kind(alarm: i32) -> Option<AlarmKind> {
    match pb::AlarmType::try_from(alarm) {
        Ok(pb::AlarmType::Nospace) => Some(AlarmKind::NoSpace),
        Ok(pb::AlarmType::Corrupt) => Some(AlarmKind::Corrupt),
        Ok(pb::AlarmType::None) | Err(_) => None,
    }
}

/// An alarm as Go prints the message, which leaves out a member id of zero.
fn described(alarm: &Alarm) -> String {
    let name = match alarm.kind {
        AlarmKind::NoSpace => "NOSPACE",
        AlarmKind::Corrupt => "CORRUPT",
    };
    match alarm.member {
        0 => format!("alarm:{name} "),
        id => format!("memberID:{id} alarm:{name} "),
    }
}

impl MaintenanceService {
    async fn set_alarm(
        &self,
        caller: Caller,
        raise: bool,
        request: &pb::AlarmRequest,
    ) -> Result<pb::AlarmResponse, Status> {
        let Some(kind) = kind(request.alarm) else {
            // No alarm is named, so nothing changes.
            let header = self.0.header(self.0.view().revision());
            return Ok(pb::AlarmResponse { header, alarms: Vec::new() });
        };
        let action = Action::Alarm { raise, member: request.member_id, kind };
        match settled(self.0.write(caller, action).await?)? {
            (Answer::Alarm { alarms }, revision) => Ok(pb::AlarmResponse {
                header: self.0.header(revision),
                alarms: alarms.into_iter().map(convert::alarm).collect(),
            }),
            (other, _) => Err(Status::internal(format!("an alarm answered {other:?}"))),
        }
    }

    fn list_alarms(&self, request: &pb::AlarmRequest) -> pb::AlarmResponse {
        let view = self.0.view();
        let wanted = kind(request.alarm);
        let alarms = view.alarms().iter().copied();
        let alarms = alarms.filter(|alarm| wanted.is_none_or(|wanted| alarm.kind == wanted));
        pb::AlarmResponse {
            header: self.0.header(view.revision()),
            alarms: alarms.map(convert::alarm).collect(),
        }
    }
}

#[tonic::async_trait]
impl Maintenance for MaintenanceService {
    async fn alarm(
        &self,
        request: Request<pb::AlarmRequest>,
    ) -> Result<Response<pb::AlarmResponse>, Status> {
        let (caller, known) = (self.0.caller(&request)?, Known::of(&request));
        let request = request.into_inner();
        if request.action != i32::from(pb::alarm_request::AlarmAction::Get) {
            self.0.may_manage(&known, &self.0.view())?;
        }
        let response = match pb::alarm_request::AlarmAction::try_from(request.action) {
            Ok(pb::alarm_request::AlarmAction::Get) => self.list_alarms(&request),
            Ok(pb::alarm_request::AlarmAction::Activate) => {
                self.set_alarm(caller, true, &request).await?
            }
            Ok(pb::alarm_request::AlarmAction::Deactivate) => {
                self.set_alarm(caller, false, &request).await?
            }
            Err(_) => return Err(Status::invalid_argument("etcdserver: unknown alarm action")),
        };
        Ok(Response::new(response))
    }

    async fn status(
        &self,
        request: Request<pb::StatusRequest>,
    ) -> Result<Response<pb::StatusResponse>, Status> {
        let view = self.0.view();
        let status = self.0.host.status();
        let mut errors = Vec::new();
        if status.leader.is_none() {
            errors.push("etcdserver: no leader".to_owned());
        }
        errors.extend(view.alarms().iter().map(described));
        if self.0.host.group() == GroupId(0) {
            let known = Known::of(&request);
            for host in self.0.host.all_keyspaces().iter().skip(1) {
                for alarm in host.view().alarms() {
                    let name = host.keyspace_name();
                    if keyspace::may_name(&self.0, &known, &view, &name) {
                        errors.push(format!("{}keyspace:{name} ", described(alarm)));
                    }
                }
            }
        }
        if let Some(silence) = self.0.host.stats().log_silence().filter(|time| *time >= HUNG_DISK) {
            let seconds = silence.as_secs();
            errors.push(format!("quorate: the disk has not answered for {seconds} seconds"));
        }
        let (on_disk, in_use) = self.0.size(&view);
        Ok(Response::new(pb::StatusResponse {
            header: self.0.header(view.revision()),
            version: ETCD_VERSION.to_owned(),
            db_size: on_disk as i64,
            leader: status.leader.map_or(0, |leader| leader.0),
            raft_index: status.last_index,
            raft_term: status.term,
            raft_applied_index: view.applied().0,
            errors,
            db_size_in_use: in_use as i64,
            is_learner: self.0.host.is_learner(),
            storage_version: ETCD_VERSION.to_owned(),
            db_size_quota: self.0.quota(),
            downgrade_info: Some(downgrade::info(&view)),
        }))
    }

    async fn defragment(
        &self,
        _request: Request<pb::DefragmentRequest>,
    ) -> Result<Response<pb::DefragmentResponse>, Status> {
        // The engine reclaims space by itself, in small pieces: there is nothing to wait for.
        Ok(Response::new(pb::DefragmentResponse { header: None }))
    }

    async fn hash(
        &self,
        _request: Request<pb::HashRequest>,
    ) -> Result<Response<pb::HashResponse>, Status> {
        let view = self.0.view();
        let revision = view.revision();
        let hash = quorate_env::blocking(move || view.hash()).await;
        let hash = hash.map_err(|error| Status::internal(error.to_string()))?;
        let hash = hash.map_err(unreadable)?;
        Ok(Response::new(pb::HashResponse { header: self.0.header(revision), hash }))
    }

    async fn hash_kv(
        &self,
        request: Request<pb::HashKvRequest>,
    ) -> Result<Response<pb::HashKvResponse>, Status> {
        let asked = request.into_inner().revision;
        let view = self.0.view();
        let (revision, compact_revision) = (view.revision(), self.0.compacted(&view));
        // The hash reads the whole state, which must not block a thread that serves clients.
        let hash = quorate_env::blocking(move || view.hash_kv(asked)).await;
        let hash = hash.map_err(|error| Status::internal(error.to_string()))?;
        let hash = hash.map_err(unreadable)?;
        Ok(Response::new(pb::HashKvResponse {
            header: self.0.header(revision),
            // The hash of an empty state is 0, which JSON leaves out and etcd never returns.
            hash: hash.hash.max(1),
            compact_revision,
            hash_revision: hash.hash_revision,
        }))
    }

    type SnapshotStream = ReceiverStream<Result<pb::SnapshotResponse, Status>>;

    async fn snapshot(
        &self,
        _request: Request<pb::SnapshotRequest>,
    ) -> Result<Response<Self::SnapshotStream>, Status> {
        let view = self.0.linearizable().await?;
        let (sender, receiver) = tokio::sync::mpsc::channel(SNAPSHOT_BUFFER);
        let blobs = quorate_env::blocking(move || backup::Blobs::measured(&view)).await;
        let blobs = blobs.map_err(|_| errors::stopped())?.map_err(Status::internal)?;
        let message = |blob, remaining_bytes, version| pb::SnapshotResponse {
            header: None,
            remaining_bytes,
            blob,
            version,
        };
        quorate_env::spawn(quorate_services::backup::strong(blobs, None, sender, message));
        Ok(Response::new(ReceiverStream::new(receiver)))
    }

    async fn move_leader(
        &self,
        request: Request<pb::MoveLeaderRequest>,
    ) -> Result<Response<pb::MoveLeaderResponse>, Status> {
        let target = NodeId(request.into_inner().target_id);
        audit::note_member(target.0);
        let me = NodeId(self.0.host.member_id());
        if self.0.host.status().leader != Some(me) {
            return Err(errors::not_leader());
        }
        if !self.0.host.is_voter(target) {
            return Err(errors::bad_leader_transferee());
        }
        if target != me {
            let moved = self.0.host.transfer(target).await;
            moved.map_err(|failure| errors::failed(&failure))?;
        }
        Ok(Response::new(pb::MoveLeaderResponse { header: None }))
    }

    async fn downgrade(
        &self,
        request: Request<pb::DowngradeRequest>,
    ) -> Result<Response<pb::DowngradeResponse>, Status> {
        let caller = self.0.caller(&request)?;
        downgrade::answer(&self.0, caller, request.into_inner()).await.map(Response::new)
    }
}
