//! One request for each call of Quorate's own services, for the tests of the table of rights.

use quorate_client::etcd::calls::Rpc;
use quorate_client::native::*;
use tonic::Status;

use super::auth_table::first;
use crate::support::Client;

pub(super) async fn call(client: &Client, rpc: Rpc) -> Result<(), Status> {
    let mut keyspace = keyspace_client::KeyspaceClient::new(client.channel());
    let mut gossip = gossip_client::GossipClient::new(client.channel());
    let mut backup = backup_client::BackupClient::new(client.channel());
    let mut cut = cut_client::CutClient::new(client.channel());
    let mut ids = ids_client::IdsClient::new(client.channel());
    let mut monitor = monitor_client::MonitorClient::new(client.channel());
    let mut faults = faults_client::FaultsClient::new(client.channel());
    let mut laboratory = laboratory_client::LaboratoryClient::new(client.channel());
    match rpc {
        Rpc::KeyspaceCreate => {
            let request = KeyspaceCreateRequest { name: "t".to_owned(), ..Default::default() };
            keyspace.create(request).await.map(drop)
        }
        Rpc::KeyspaceAlter => {
            let request = KeyspaceAlterRequest { name: "t".to_owned(), ..Default::default() };
            keyspace.alter(request).await.map(drop)
        }
        Rpc::KeyspaceSync => {
            let request = KeyspaceSyncRequest { name: "t".to_owned() };
            keyspace.sync(request).await.map(drop)
        }
        Rpc::KeyspaceDelete => {
            let request = KeyspaceDeleteRequest { name: "t".to_owned(), force: true };
            keyspace.delete(request).await.map(drop)
        }
        Rpc::KeyspaceDescribe => keyspace
            .describe(KeyspaceDescribeRequest { name: "default".to_owned() })
            .await
            .map(drop),
        Rpc::KeyspaceList => keyspace.list(KeyspaceListRequest {}).await.map(drop),
        Rpc::GossipSuspicion => gossip.suspicion(GossipSuspicionRequest {}).await.map(drop),
        Rpc::GossipAvoid => gossip.avoid(GossipAvoidRequest {}).await.map(drop),
        Rpc::IdsNext => ids.next(IdsNextRequest::default()).await.map(drop),
        Rpc::IdsGetLayout => ids.get_layout(IdsGetLayoutRequest {}).await.map(drop),
        Rpc::IdsSetLayout => ids.set_layout(IdsSetLayoutRequest::default()).await.map(drop),
        Rpc::BackupSave => {
            first(backup.save(BackupSaveRequest { keyspace: 99, cut: 0 }).await).await
        }
        Rpc::CutDecisions => {
            // Any permission in the keyspace is enough for this call, and nobody has one in this keyspace.
            cut.decisions(CutDecisionsRequest { keyspace: 999, ..Default::default() })
                .await
                .map(drop)
        }
        Rpc::CutBegin => first(cut.begin(CutBeginRequest {}).await).await,
        Rpc::CutScan => first(cut.scan(CutScanRequest::default()).await).await,
        Rpc::MonitorWatch => first(monitor.watch(MonitorWatchRequest::default()).await).await,
        Rpc::MonitorHeatMap => monitor.heat_map(HeatMapRequest::default()).await.map(drop),
        Rpc::FaultsApply => faults.apply(FaultRequest::default()).await.map(drop),
        Rpc::LaboratoryList => laboratory.list(LaboratoryListRequest {}).await.map(drop),
        Rpc::LaboratoryPlay => laboratory.play(LaboratoryPlayRequest::default()).await.map(drop),
        Rpc::LaboratoryCheck => laboratory.check(tokio_stream::empty()).await.map(drop),
        _ if rpc.path().starts_with("/quorate.v1.Discovery/") => {
            crate::services::discovery::call(client, rpc).await
        }
        other => data(client, other).await,
    }
}

async fn data(client: &Client, rpc: Rpc) -> Result<(), Status> {
    let mut data = data_client::DataClient::new(client.channel());
    let key = || "t/k".into();
    let keys = || Some(Keys::one("t/k"));
    match rpc {
        Rpc::DataGet => {
            data.get(DataGetRequest { key: key(), ..Default::default() }).await.map(drop)
        }
        Rpc::DataPut => {
            data.put(DataPutRequest { key: key(), ..Default::default() }).await.map(drop)
        }
        Rpc::DataDelete => {
            data.delete(DataDeleteRequest { key: key(), ..Default::default() }).await.map(drop)
        }
        Rpc::DataUpdate => {
            let change = data_update_request::Change::Add(1);
            data.update(DataUpdateRequest::new("t/k", change)).await.map(drop)
        }
        Rpc::DataNewOperationId => {
            data.new_operation_id(DataNewOperationIdRequest {}).await.map(drop)
        }
        Rpc::DataHistory => {
            data.history(DataHistoryRequest { key: key(), ..Default::default() }).await.map(drop)
        }
        Rpc::DataScan => {
            let request = DataScanRequest { keys: keys(), ..Default::default() };
            first(data.scan(request).await).await
        }
        // The operations are refused, and not the batch.
        Rpc::DataBatch => {
            let operations = vec![Operation::put("t/k", "v")];
            let answer = data.batch(DataBatchRequest { operations }).await?.into_inner();
            match answer.results.into_iter().next().and_then(|result| result.kind) {
                Some(operation_result::Kind::Failure(failure)) => {
                    Err(Status::new(failure.code.into(), failure.message))
                }
                Some(_) | None => Ok(()),
            }
        }
        Rpc::DataTransact => {
            let operations = vec![Operation::get("t/k")];
            let request = DataTransactRequest { operations, ..Default::default() };
            data.transact(request).await.map(drop)
        }
        Rpc::DataWatch => {
            let request = DataWatchRequest { keys: keys(), ..Default::default() };
            first(data.watch(request).await).await
        }
        other => unreachable!("{other:?} is in none of the lists"),
    }
}
