//! The gRPC services of one keyspace.
//!
//! Calls about keys, leases and event streams are the most frequent and reach their services directly. All other calls go through tonic's
//! router, whose allocations and clones cost more than the rest of a put.

use crate::access::guard::GuardService;
use crate::data::DataService;
use crate::etcd::election::ElectionService;
use crate::etcd::kv::KvService;
use crate::etcd::lease::LeaseService;
use crate::etcd::lock::LockService;
use crate::etcd::maintenance::MaintenanceService;
use crate::etcd::watch::WatchService;
use crate::ids::IdsService;
use crate::member::{corruption, learner};
use crate::redis::strong::RedisService;
use crate::service::Service;
use crate::streams::StreamsService;
use quorate_wire::etcd::etcdserverpb as pb;
use quorate_wire::etcd::v3electionpb::election_server::ElectionServer;
use quorate_wire::etcd::v3lockpb::lock_server::LockServer;
use quorate_wire::native::v1::data_server::DataServer;
use quorate_wire::native::v1::guard_server::GuardServer;
use quorate_wire::native::v1::ids_server::IdsServer;
use quorate_wire::native::v1::redis_server::RedisServer;
use quorate_wire::native::v1::streams_server::StreamsServer;
use quorate_wire::range_raw::RawKvServer;
use quorate_wire::watch_raw::RawWatchServer;
use std::convert::Infallible;
use std::sync::Arc;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::service::Routes;
use tower::Service as _;

/// The services of a keyspace. Those of the default one also serve the calls that concern the whole cluster.
pub struct Services {
    /// The state that the services share.
    pub service: Arc<Service>,
    /// The service for keys.
    pub kv: RawKvServer<KvService>,
    /// The service for leases.
    pub lease: pb::lease_server::LeaseServer<LeaseService>,
    /// Quorate's own service for keys.
    pub data: DataServer<DataService>,
    /// The service for event streams.
    pub streams: StreamsServer<StreamsService>,
    /// The service for unique ids, whose calls reach only the default keyspace.
    pub ids: IdsServer<IdsService>,
    /// The router for all other services and for unknown calls.
    pub rest: Routes,
}

impl Services {
    /// The services of one keyspace. A message may have at most `limit` bytes.
    pub fn new(service: &Arc<Service>, limit: usize) -> Services {
        let kv = RawKvServer::new(Arc::new(KvService(service.clone())));
        let watch = RawWatchServer::new(Arc::new(WatchService(service.clone())));
        let lease = pb::lease_server::LeaseServer::new(LeaseService(service.clone()));
        let data = DataServer::new(DataService(service.clone()));
        let streams = StreamsServer::new(StreamsService(service.clone()));
        let maintenance = MaintenanceService(service.clone());
        let maintenance = pb::maintenance_server::MaintenanceServer::new(maintenance);
        let lock = LockServer::new(LockService(service.clone()));
        let election = ElectionServer::new(ElectionService(service.clone()));
        let guard = GuardServer::new(GuardService(service.clone()));
        let redis = RedisServer::new(RedisService(service.clone()));
        let rest = Routes::new(watch.max_decoding_message_size(limit))
            .add_service(maintenance.max_decoding_message_size(limit))
            .add_service(lock.max_decoding_message_size(limit))
            .add_service(election.max_decoding_message_size(limit))
            .add_service(redis.max_decoding_message_size(limit))
            .add_service(guard.max_decoding_message_size(limit));
        let rest = crate::configuration::add_to(rest, service, limit);
        Services {
            service: service.clone(),
            kv: kv.max_decoding_message_size(limit),
            lease: lease.max_decoding_message_size(limit),
            data: data.max_decoding_message_size(limit),
            streams: streams.max_decoding_message_size(limit),
            ids: IdsServer::new(IdsService(service.clone())).max_decoding_message_size(limit),
            rest,
        }
    }

    /// Passes a call to its service, if this member serves the call.
    pub async fn serve(&self, request: Request<Body>) -> Response<Body> {
        let path = request.uri().path();
        let refusal = learner::refusal(&self.service, path)
            .or_else(|| corruption::refusal(&self.service, path));
        if let Some(status) = refusal {
            return status.into_http();
        }
        let answered = if path.starts_with("/etcdserverpb.KV/") {
            self.kv.clone().call(request).await
        } else if path.starts_with("/etcdserverpb.Lease/") {
            self.lease.clone().call(request).await
        } else if path.starts_with("/quorate.v1.Data/") {
            self.data.clone().call(request).await
        } else if path.starts_with("/quorate.v1.Streams/") {
            self.streams.clone().call(request).await
        } else if path.starts_with("/quorate.v1.Ids/") {
            self.ids.clone().call(request).await
        } else {
            self.rest.clone().call(request).await
        };
        answered.unwrap_or_else(|never: Infallible| match never {})
    }
}
