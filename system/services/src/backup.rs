//! `quorate.v1.Backup`: streams the backup of a keyspace.

use crate::cut::pace::Pace;
use crate::cut::{Reader, Responses, Source, closed, failed};
use bytes::Bytes;
use prost::Message as _;
use quorate_host::backup::{Blobs, EventualWriter};
use quorate_host::eventual::{Eventual, Gaps};
use quorate_host::{GroupId, Host};
use quorate_member::version::ETCD_VERSION;
use quorate_store::PARTITION_LEVEL;
use quorate_wire::BACKUP_GAPS_METADATA;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::backup_client::BackupClient;
use quorate_wire::native::v1::backup_server::Backup;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::metadata::MetadataValue;
use tonic::{Request, Response, Status};

/// The most bytes of one message.
const BLOB_BYTES: usize = 64 << 10;

/// The service.
pub struct BackupService(pub Reader);

type Sender = mpsc::Sender<Result<pb::BackupSaveResponse, Status>>;

#[tonic::async_trait]
impl Backup for BackupService {
    type SaveStream = Responses<pb::BackupSaveResponse>;

    async fn save(
        &self,
        request: Request<pb::BackupSaveRequest>,
    ) -> Result<Response<Self::SaveStream>, Status> {
        let pb::BackupSaveRequest { keyspace: id, cut } = *request.get_ref();
        let host = &self.0.service.host;
        let level = host.level();
        if level < PARTITION_LEVEL {
            return Err(Status::unimplemented(format!(
                "quorate: backups of eventual keyspaces need feature level {PARTITION_LEVEL}, and the cluster has feature level {level}: upgrade all members"
            )));
        }
        let keyspace = self.0.keyspace(id).await?;
        let source = match host.eventual(GroupId(id)) {
            Some(replicas) if cut == 0 => Source::Replicas(Box::new(replicas)),
            _ => self.0.source(&keyspace, cut).await?,
        };
        let (pace, (sender, receiver)) = (Pace::new(host.clone()), mpsc::channel(1));
        match source {
            Source::Here(view) => {
                let message = |blob, remaining_bytes, version| pb::BackupSaveResponse {
                    blob,
                    remaining_bytes,
                    version,
                };
                quorate_env::spawn(strong(Blobs::estimated(&view), Some(pace), sender, message))
            }
            Source::Replicas(replicas) => {
                let mut gaps =
                    request.metadata().get_bin(BACKUP_GAPS_METADATA).map(|_| Gaps::default());
                let host = host.clone();
                quorate_env::spawn(async move {
                    let failed = leaderless(&replicas, gaps.as_mut(), pace, &sender).await.err();
                    if let Some(status) = failed.or_else(|| end_with_gaps(&host, &gaps?)) {
                        // The client may have gone away.
                        let _ = sender.send(Err(status)).await;
                    }
                })
            }
            Source::Elsewhere => {
                let call =
                    |keeper, request| async { BackupClient::new(keeper).save(request).await };
                let stream = self.0.forward(&keyspace, &request, call).await?;
                return Ok(Response::new(Box::pin(stream)));
            }
        };
        Ok(Response::new(Box::pin(ReceiverStream::new(receiver))))
    }
}

/// Sends the backup of a strong keyspace. `message` gets a piece, the number of remaining bytes, and the version of
/// etcd.
pub async fn strong<T>(
    mut blobs: Blobs,
    mut pace: Option<Pace>,
    sender: mpsc::Sender<Result<T, Status>>,
    message: fn(Bytes, u64, String) -> T,
) {
    loop {
        let next;
        if blobs.is_ready() {
            next = blobs.next();
        } else {
            let Ok(read) = quorate_env::blocking(move || (blobs.next(), blobs)).await else {
                return;
            };
            (next, blobs) = read;
        }
        let Some(piece) = next else { return };
        if let Some(pause) = pace.as_mut().map(Pace::pause).filter(|pause| !pause.is_zero()) {
            tokio::time::sleep(pause).await;
        }
        let piece =
            piece.map(|(blob, remaining)| message(blob, remaining, ETCD_VERSION.to_owned()));
        if sender.send(piece.map_err(Status::internal)).await.is_err() {
            return;
        }
        pace.iter_mut().for_each(Pace::resume);
    }
}

/// Sends the backup of a leaderless keyspace. The next page of entries is read when the client has taken the previous
/// one.
async fn leaderless(
    replicas: &Eventual,
    mut gaps: Option<&mut Gaps>,
    mut pace: Pace,
    sender: &Sender,
) -> Result<(), Status> {
    let (mut writer, mut next) = (EventualWriter::default(), Some(Bytes::new()));
    while let Some(cursor) = next {
        let entries;
        (entries, next) =
            replicas.export_available(cursor, gaps.as_deref_mut()).await.map_err(failed)?;
        let (bytes, pause) = (writer.entries(entries), pace.pause());
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
        send(bytes, sender).await?;
        pace.resume();
    }
    send(writer.finish(), sender).await
}

/// The status of a finished backup, whose trailers name the replicas that did not answer; `None` if all did.
fn end_with_gaps(host: &Host, gaps: &Gaps) -> Option<Status> {
    let why = match gaps.exceeds_quorum {
        true => {
            "the last acknowledged writes that this member had not passed on to a member that answered"
        }
        false => {
            "writes that asked for fewer replicas than the keyspace's setting, and that this member had not passed on"
        }
    };
    let (members, mut status) = (host.members(), Status::ok(""));
    for id in &gaps.silent {
        let name =
            members.iter().find(|it| it.id == *id).map(|it| it.name.clone()).unwrap_or_default();
        let gap =
            pb::KeyspaceReplica { member: id.0, name, why: why.to_owned(), ..Default::default() };
        status
            .metadata_mut()
            .append_bin(BACKUP_GAPS_METADATA, MetadataValue::from_bytes(&gap.encode_to_vec()));
    }
    (!gaps.silent.is_empty()).then_some(status)
}

async fn send(mut bytes: Bytes, sender: &Sender) -> Result<(), Status> {
    while !bytes.is_empty() {
        let blob = bytes.split_to(bytes.len().min(BLOB_BYTES));
        let sent = sender.send(Ok(pb::BackupSaveResponse { blob, ..Default::default() })).await;
        sent.map_err(|_| closed())?;
    }
    Ok(())
}
