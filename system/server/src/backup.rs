//! `quorate.v1.Backup`: streams the backup of an eventual keyspace.

use crate::service::Service;
use crate::{audit, errors};
use bytes::Bytes;
use quorate_host::backup::EventualWriter;
use quorate_host::eventual::Eventual;
use quorate_host::{Failure, GroupId};
use quorate_store::PARTITION_LEVEL;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::backup_server::Backup;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

/// The most bytes of one message.
const BLOB_BYTES: usize = 64 << 10;

/// The service.
pub struct BackupService(pub Arc<Service>);

type Part = Result<pb::BackupSaveResponse, Status>;

#[tonic::async_trait]
impl Backup for BackupService {
    type SaveStream = ReceiverStream<Part>;

    async fn save(
        &self,
        request: Request<pb::BackupSaveRequest>,
    ) -> Result<Response<Self::SaveStream>, Status> {
        let (id, level) = (request.into_inner().keyspace, self.0.host.level());
        if level < PARTITION_LEVEL {
            return Err(Status::unimplemented(format!(
                "quorate: backups of eventual keyspaces need level {PARTITION_LEVEL}, and the cluster has level {level}: upgrade all members"
            )));
        }
        let catalogue = self.0.linearizable().await?;
        let keyspace = catalogue.keyspaces().get(id);
        let Some(keyspace) = keyspace.filter(|it| it.kind.is_leaderless()) else {
            return Err(Status::not_found(format!(
                "quorate: no eventual keyspace has the id {id}: `quorate keyspace list` shows those that exist"
            )));
        };
        audit::note_keyspace(&keyspace.name);
        let Some(eventual) = self.0.host.eventual(GroupId(id)) else {
            return Err(Status::unavailable(format!(
                "quorate: keyspace {:?} is being opened at this member: try again",
                keyspace.name
            )));
        };
        let (sender, receiver) = mpsc::channel(1);
        tokio::spawn(async move {
            if let Err(status) = stream(&eventual, &sender).await {
                // The client may have gone away.
                let _ = sender.send(Err(status)).await;
            }
        });
        Ok(Response::new(ReceiverStream::new(receiver)))
    }
}

/// Sends the backup. The next page of entries is read when the client has taken the previous one.
async fn stream(eventual: &Eventual, sender: &mpsc::Sender<Part>) -> Result<(), Status> {
    let (mut writer, mut next) = (EventualWriter::default(), Some(Bytes::new()));
    while let Some(cursor) = next {
        let entries;
        (entries, next) = eventual.export(cursor).await.map_err(|failure| failed(&failure))?;
        send(writer.entries(entries), sender).await?;
    }
    send(writer.finish(), sender).await
}

async fn send(mut bytes: Bytes, sender: &mpsc::Sender<Part>) -> Result<(), Status> {
    while !bytes.is_empty() {
        let blob = bytes.split_to(bytes.len().min(BLOB_BYTES));
        let sent = sender.send(Ok(pb::BackupSaveResponse { blob })).await;
        sent.map_err(|_| Status::cancelled("the client closed the stream"))?;
    }
    Ok(())
}

fn failed(failure: &Failure) -> Status {
    if matches!(failure, Failure::Timeout) {
        return Status::unavailable(
            "quorate: too few replicas answer to find every acknowledged write: start the members that `quorate node suspicion` names",
        );
    }
    errors::failed(failure)
}
