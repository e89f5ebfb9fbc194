//! The gRPC services: those of each keyspace, and those of the cluster.
//!
//! The services of a keyspace are made for each call, which costs less than the allocations and clones of tonic's
//! router.

use crate::data::DataService;
use crate::etcd::auth::AuthService;
use crate::etcd::cluster::ClusterService;
use crate::etcd::election::ElectionService;
use crate::etcd::guard::GuardService;
use crate::etcd::kv::KvService;
use crate::etcd::lease::LeaseService;
use crate::etcd::lock::LockService;
use crate::etcd::maintenance::MaintenanceService;
use crate::etcd::watch::WatchService;
use crate::redis::strong::RedisService;
use quorate_member::service::Service;
use quorate_services::admin::keyspaces::KeyspaceService;
use quorate_services::admin::places::PlacementService;
use quorate_services::backup::BackupService;
use quorate_services::condition::gossip::GossipService;
use quorate_services::condition::{corruption, learner};
use quorate_services::configuration::ConfigService;
use quorate_services::cut::{CutService, Reader};
use quorate_services::ids::IdsService;
use quorate_services::ledger::OperatorService;
use quorate_services::streams::StreamsService;
use quorate_wire::etcd::etcdserverpb as pb;
use quorate_wire::etcd::v3electionpb::election_server::ElectionServer;
use quorate_wire::etcd::v3lockpb::lock_server::LockServer;
use quorate_wire::native::v1::backup_server::BackupServer;
use quorate_wire::native::v1::config_server::ConfigServer;
use quorate_wire::native::v1::cut_server::CutServer;
use quorate_wire::native::v1::data_server::DataServer;
use quorate_wire::native::v1::gossip_server::GossipServer;
use quorate_wire::native::v1::guard_server::GuardServer;
use quorate_wire::native::v1::ids_server::IdsServer;
use quorate_wire::native::v1::keyspace_server::KeyspaceServer;
use quorate_wire::native::v1::ledger_operator_server::LedgerOperatorServer;
use quorate_wire::native::v1::placement_server::PlacementServer;
use quorate_wire::native::v1::redis_server::RedisServer;
use quorate_wire::native::v1::streams_server::StreamsServer;
use quorate_wire::range_raw::RawKvServer;
use quorate_wire::watch_raw::RawWatchServer;
use std::sync::Arc;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::service::Routes;
use tower::Service as _;

/// Adds the services that concern the whole cluster.
pub fn of_cluster(service: &Arc<Service>, routes: Routes) -> Routes {
    let (limit, it, reader) = (
        service.limits.max_message_bytes(),
        || service.clone(),
        Reader { service: service.clone() },
    );
    routes
        .add_service(
            pb::cluster_server::ClusterServer::new(ClusterService(it()))
                .max_decoding_message_size(limit),
        )
        .add_service(
            pb::auth_server::AuthServer::new(AuthService(it())).max_decoding_message_size(limit),
        )
        .add_service(
            KeyspaceServer::new(KeyspaceService::new(it())).max_decoding_message_size(limit),
        )
        .add_service(PlacementServer::new(PlacementService(it())).max_decoding_message_size(limit))
        .add_service(
            LedgerOperatorServer::new(OperatorService(it())).max_decoding_message_size(limit),
        )
        .add_service(GossipServer::new(GossipService(it())).max_decoding_message_size(limit))
        .add_service(
            BackupServer::new(BackupService(reader.clone())).max_decoding_message_size(limit),
        )
        .add_service(CutServer::new(CutService::new(reader)).max_decoding_message_size(limit))
        .add_service(
            quorate_services::discovery::api::server(service).max_decoding_message_size(limit),
        )
}

/// Passes a call to its service, if this member serves the call.
pub async fn serve(
    service: &Arc<Service>,
    cluster: &Routes,
    request: Request<Body>,
) -> Response<Body> {
    let (path, it) = (request.uri().path(), service.clone());
    if let Some(status) =
        learner::refusal(service, path).or_else(|| corruption::refusal(service, path))
    {
        return status.into_http();
    }
    macro_rules! call {
        ($server:expr) => {
            $server.max_decoding_message_size(service.limits.max_message_bytes()).call(request)
        };
    }
    let answering = match path.rsplit_once('/').map_or("", |(service, _)| service) {
        "/etcdserverpb.KV" => call!(RawKvServer::new(Arc::new(KvService(it)))),
        "/etcdserverpb.Lease" => call!(pb::lease_server::LeaseServer::new(LeaseService(it))),
        "/etcdserverpb.Watch" => call!(RawWatchServer::new(Arc::new(WatchService(it)))),
        "/etcdserverpb.Maintenance" => {
            call!(pb::maintenance_server::MaintenanceServer::new(MaintenanceService(it)))
        }
        "/v3lockpb.Lock" => call!(LockServer::new(LockService(it))),
        "/v3electionpb.Election" => call!(ElectionServer::new(ElectionService(it))),
        "/quorate.v1.Data" => call!(DataServer::new(DataService(it))),
        "/quorate.v1.Streams" => call!(StreamsServer::new(StreamsService(it))),
        "/quorate.v1.Ids" => call!(IdsServer::new(IdsService(it))),
        "/quorate.v1.Config" => call!(ConfigServer::new(ConfigService(it))),
        "/quorate.v1.Guard" => call!(GuardServer::new(GuardService(it))),
        "/quorate.v1.Redis" => call!(RedisServer::new(RedisService(it))),
        _ => Box::pin(cluster.clone().call(request)),
    };
    let Ok(response) = answering.await;
    response
}
