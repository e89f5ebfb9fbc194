//! Routes each gRPC call to the services of its keyspace, after it has identified the caller.

use crate::data::sharded::ShardedData;
use crate::etcd::sharded::ShardedKv;
use crate::services;
use crate::target;
use crate::target::Target;
use quorate_member::admission;
use quorate_member::keyspace::{Destination, Keyspaces, Replica};
use quorate_member::known::FORWARDED;
use quorate_member::load::measure;
use quorate_member::route::forward::{CUT, cut_in};
use quorate_member::service::Service;
use quorate_member::{errors, session};
use quorate_services::ledger;
use quorate_wire::etcd::calls::Rpc;
use quorate_wire::etcd::etcdserverpb::kv_server::KvServer;
use quorate_wire::native::v1::data_server::DataServer;
use quorate_wire::{SESSION_METADATA, failure};
use std::sync::Arc;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::service::Routes;
use tower::Service as _;

/// The services of all keyspaces.
pub struct Router {
    /// The handles of the keyspaces.
    pub keyspaces: Arc<Keyspaces>,
    /// The services that concern the whole cluster.
    cluster: Routes,
}

quorate_storage::send_and_sync!(Router { keyspaces, cluster });

impl Router {
    /// The router of a member. `more` has the services that the caller adds.
    pub fn new(service: &Arc<Service>, more: Routes) -> Router {
        let cluster = services::of_cluster(service, more).into_axum_router().fallback(unknown_call);
        Router { keyspaces: Arc::new(Keyspaces::new(service.clone())), cluster: cluster.into() }
    }

    /// Responds to a call, and counts it in the load of this member.
    pub async fn answer(&self, request: Request<Body>) -> Response<Body> {
        let is_measured = Rpc::of_path(request.uri().path()).is_some_and(measure::is_measured);
        let is_forwarded = request.headers().contains_key(FORWARDED);
        let call = std::pin::pin!(self.authorize(request));
        match is_measured {
            true => measure::call(&self.keyspaces.default.load, is_forwarded, call).await,
            false => call.await,
        }
    }

    async fn authorize(&self, request: Request<Body>) -> Response<Body> {
        let (service, cut) = (&self.keyspaces.default, cut_in(request.headers()));
        if let Some(cut) = cut
            && let Err(failure) = service.host.confirm_cut(cut).await
        {
            return not_applied(&errors::failed(&failure));
        }
        let mut response =
            admission::authorize(service, request, |request| self.pass(request)).await;
        if cut.is_some() {
            response.headers_mut().insert(CUT, service.host.cut().into());
        }
        response
    }

    /// Passes a call to its service. The boxes keep the future of a call to the default keyspace small.
    async fn pass(&self, request: Request<Body>) -> Response<Body> {
        if request.uri().path().starts_with(ledger::PATH) {
            return Box::pin(ledger::serve(&self.keyspaces, request)).await;
        }
        match (Destination::of(&request), request.headers().contains_key(SESSION_METADATA)) {
            (None, false) => services::serve(&self.keyspaces.default, &self.cluster, request).await,
            (to, has_token) => Box::pin(self.pass_to(to, has_token, request)).await,
        }
    }

    async fn pass_to(
        &self,
        destination: Option<Destination>,
        has_token: bool,
        mut request: Request<Body>,
    ) -> Response<Body> {
        let service = &self.keyspaces.default;
        if has_token && request.uri().path().starts_with("/etcdserverpb.KV/") {
            return session::not_for_etcd().into_http();
        }
        let target = match target::find(&self.keyspaces, destination).await {
            Ok(target) => target,
            Err(refusal) => return not_applied(&refusal),
        };
        // The member that serves a forwarded call also continues its session.
        let is_causal = matches!(&target, Target::Leaderless(data) if data.is_causal());
        let has_session =
            (is_causal || has_token) && request.uri().path().starts_with("/quorate.v1.Data/");
        let Some(keyspace) = target.keyspace().filter(|_| has_session) else {
            return self.serve(target, request).await;
        };
        let session = match session::of_call(service, keyspace, request.headers()).await {
            Ok(session) => session,
            Err(refusal) => return not_applied(&refusal),
        };
        request.extensions_mut().insert(session.clone());
        let mut response = self.serve(target, request).await;
        session::attach(service, &session, &mut response);
        response
    }

    async fn serve(&self, target: Target, request: Request<Body>) -> Response<Body> {
        let limit = self.keyspaces.default.limits.max_message_bytes();
        let answering = match target {
            Target::Replica(Replica::Here(service)) => {
                let answer = std::pin::pin!(services::serve(&service, &self.cluster, request));
                return service.while_open(answer).await.unwrap_or_else(Status::into_http);
            }
            Target::Replica(Replica::There(mut keeper)) => keeper.call(request),
            Target::Leaderless(data) => {
                let data = DataServer::new(data.serving(request.extensions().get()));
                data.max_decoding_message_size(limit).call(request)
            }
            Target::Sharded(whole) if request.uri().path().starts_with("/quorate.v1.Data/") => {
                DataServer::new(ShardedData(whole)).max_decoding_message_size(limit).call(request)
            }
            Target::Sharded(whole) => {
                KvServer::new(ShardedKv(whole)).max_decoding_message_size(limit).call(request)
            }
        };
        let Ok(response) = answering.await;
        response
    }
}

/// The response to a call that no service has seen. A client may repeat it, even if it writes.
fn not_applied(refusal: &Status) -> Response<Body> {
    failure::attach(refusal, &failure::of_code(refusal, true)).into_http()
}

/// Says that this release does not implement the method.
async fn unknown_call(request: Request<axum::body::Body>) -> Response<Body> {
    errors::not_yet(request.uri().path().trim_start_matches('/')).into_http()
}
