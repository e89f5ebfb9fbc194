//! Routes each gRPC call to the services of its keyspace, after it has identified the caller.

use crate::access::admission;
use crate::keyspace::forward::{CUT, FORWARDED, cut_in};
use crate::keyspace::{Destination, Keyspaces, Target};
use crate::monitor::measure;
use crate::services::Services;
use crate::{errors, session};
use quorate_wire::etcd::calls::Rpc;
use quorate_wire::etcd::etcdserverpb::kv_server::KvServer;
use quorate_wire::native::v1::data_server::DataServer;
use quorate_wire::{SESSION_METADATA, failure};
use std::convert::Infallible;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tower::Service as _;

/// The services of all keyspaces.
pub struct Router {
    /// The services of the default keyspace, and the services that concern the whole cluster.
    pub services: Services,
    /// The services of the other keyspaces.
    pub keyspaces: Keyspaces,
}

quorate_storage::send_and_sync!(Router { services, keyspaces });

impl Router {
    /// Responds to a call, and counts it in the load of this member.
    pub async fn answer(&self, request: Request<Body>) -> Response<Body> {
        let is_measured = Rpc::of_path(request.uri().path()).is_some_and(measure::is_measured);
        let is_forwarded = request.headers().contains_key(FORWARDED);
        let call = std::pin::pin!(self.authorize(request));
        match is_measured {
            true => measure::call(&self.services.service.load, is_forwarded, call).await,
            false => call.await,
        }
    }

    async fn authorize(&self, request: Request<Body>) -> Response<Body> {
        let (service, cut) = (&self.services.service, cut_in(request.headers()));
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

    async fn pass(&self, mut request: Request<Body>) -> Response<Body> {
        let service = &self.services.service;
        let has_token = request.headers().contains_key(SESSION_METADATA);
        if has_token && request.uri().path().starts_with("/etcdserverpb.KV/") {
            return session::not_for_etcd().into_http();
        }
        let target = match self.keyspaces.find(service, Destination::of(&request)).await {
            Ok(target) => target,
            Err(refusal) => return not_applied(&refusal),
        };
        // The member that serves a forwarded call also continues its session.
        let is_causal = matches!(&target, Target::Eventual(data, _) if data.is_causal());
        let has_session = (is_causal || has_token)
            && request.uri().path().starts_with("/quorate.v1.Data/")
            && !matches!(target, Target::There(_));
        if !has_session {
            return self.serve(target, request).await;
        }
        let session =
            match session::of_call(service, session::keyspace_of(&target), request.headers()).await
            {
                Ok(session) => session,
                Err(refusal) => return not_applied(&refusal),
            };
        request.extensions_mut().insert(session.clone());
        let mut response = self.serve(target, request).await;
        session::attach(service, &session, &mut response);
        response
    }

    async fn serve(&self, target: Target, request: Request<Body>) -> Response<Body> {
        match target {
            Target::Default => self.services.serve(request).await,
            Target::Here(keyspace) => {
                let host = &keyspace.services.service.host;
                let mut closed = host.closed();
                tokio::select! {
                    biased;
                    response = keyspace.services.serve(request) => response,
                    _ = closed.wait_for(|closed| *closed) => errors::keyspace_closed(host).into_http(),
                }
            }
            Target::Eventual(data, max_message_bytes) => {
                let data = data.serving(request.extensions().get());
                let mut data = DataServer::new(data).max_decoding_message_size(max_message_bytes);
                let answered = data.call(request).await;
                answered.unwrap_or_else(|never: Infallible| match never {})
            }
            Target::Sharded(whole, limit) => {
                let answered = match request.uri().path().starts_with("/quorate.v1.Data/") {
                    true => {
                        DataServer::new(whole).max_decoding_message_size(limit).call(request).await
                    }
                    false => {
                        KvServer::new(whole).max_decoding_message_size(limit).call(request).await
                    }
                };
                answered.unwrap_or_else(|never: Infallible| match never {})
            }
            Target::There(mut keeper) => {
                let answered = keeper.call(request).await;
                answered.unwrap_or_else(|never: Infallible| match never {})
            }
        }
    }
}

/// The response to a call that no service has seen. A client may repeat it, even if it writes.
fn not_applied(refusal: &Status) -> Response<Body> {
    failure::attach(refusal, &failure::of_code(refusal, true)).into_http()
}

/// Says that this release does not implement the method.
pub async fn unknown_call(request: Request<axum::body::Body>) -> Response<Body> {
    errors::not_yet(request.uri().path().trim_start_matches('/')).into_http()
}
