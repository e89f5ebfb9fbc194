//! `etcdserverpb.Lease`: grants, renews and revokes leases.

use quorate_host::Ask;
use quorate_member::access::leader_watch;
use quorate_member::access::leader_watch::while_led;
use quorate_member::access::standing::StreamAuthorization;
use quorate_member::errors;
use quorate_member::errors::{settled, unreadable};
use quorate_member::known::Known;
use quorate_member::service::Service;
use quorate_store::touch::Right;
use quorate_store::{Action, AlarmKind, Answer, Caller, StoreError};
use quorate_wire::etcd::etcdserverpb as pb;
use quorate_wire::etcd::etcdserverpb::lease_server::Lease;
use std::pin::Pin;
use std::sync::Arc;
use tokio_stream::{Stream, StreamExt, wrappers::ReceiverStream};
use tonic::{Request, Response, Status, Streaming};

/// The longest time to live of a lease, in seconds.
const MAX_TTL: i64 = 9_000_000_000;

/// Most responses of a keep-alive stream that wait for a slow client.
const KEEP_ALIVE_BUFFER: usize = 16;

/// The service.
pub struct LeaseService(pub Arc<Service>);

/// The error for a time to live above the limit. etcd checks it when it applies the grant, after the alarms.
fn too_large(service: &Service) -> Status {
    let view = service.view();
    let raised = |kind: AlarmKind| view.alarms().iter().any(|alarm| alarm.kind == kind);
    if raised(AlarmKind::Corrupt) {
        errors::refused(&StoreError::Corrupt)
    } else if raised(AlarmKind::NoSpace) {
        errors::refused(&StoreError::NoSpace)
    } else {
        errors::lease_ttl_too_large()
    }
}

#[tonic::async_trait]
impl Lease for LeaseService {
    async fn lease_grant(
        &self,
        request: Request<pb::LeaseGrantRequest>,
    ) -> Result<Response<pb::LeaseGrantResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let caller = self.0.caller(&request)?;
        let pb::LeaseGrantRequest { ttl, id } = request.into_inner();
        if ttl > MAX_TTL {
            return Err(too_large(&self.0));
        }
        let Granted { id, ttl, revision } = grant(&self.0, &caller, id, ttl).await?;
        let (header, error) = (self.0.header(revision), String::new());
        Ok(Response::new(pb::LeaseGrantResponse { header, id, ttl, error }))
    }

    async fn lease_revoke(
        &self,
        request: Request<pb::LeaseRevokeRequest>,
    ) -> Result<Response<pb::LeaseRevokeResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let caller = self.0.caller(&request)?;
        let id = request.into_inner().id;
        let outcome = self.0.write(caller, Action::LeaseRevoke { id, term: None }).await?;
        let (_, revision) = settled(outcome)?;
        Ok(Response::new(pb::LeaseRevokeResponse { header: self.0.header(revision) }))
    }

    type LeaseKeepAliveStream =
        Pin<Box<dyn Stream<Item = Result<pb::LeaseKeepAliveResponse, Status>> + Send>>;

    async fn lease_keep_alive(
        &self,
        request: Request<Streaming<pb::LeaseKeepAliveRequest>>,
    ) -> Result<Response<Self::LeaseKeepAliveStream>, Status> {
        let led = while_led(&self.0, request.metadata())?;
        let mut standing =
            StreamAuthorization::of(Known::of(&request), &self.0.users(&self.0.view()));
        let mut requests = request.into_inner();
        let (answers, receiver) = tokio::sync::mpsc::channel(KEEP_ALIVE_BUFFER);
        let service = self.0.clone();
        quorate_env::spawn(async move {
            while let Some(request) = requests.next().await {
                let answer = match request {
                    Ok(request) => keep_alive(&service, &mut standing, request.id).await,
                    Err(error) => Err(error),
                };
                let failed = answer.is_err();
                if answers.send(answer).await.is_err() || failed {
                    break;
                }
            }
        });
        Ok(Response::new(leader_watch::guard(ReceiverStream::new(receiver), led)))
    }

    async fn lease_time_to_live(
        &self,
        request: Request<pb::LeaseTimeToLiveRequest>,
    ) -> Result<Response<pb::LeaseTimeToLiveResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let known = Known::of(&request);
        let pb::LeaseTimeToLiveRequest { id, keys } = request.into_inner();
        let view = self.0.linearizable().await?;
        if keys {
            self.0.may_lease(&known, &view, id, Right::Read)?;
        }
        let header = self.0.header(view.revision());
        let gone =
            pb::LeaseTimeToLiveResponse { header, id, ttl: -1, granted_ttl: 0, keys: Vec::new() };
        let lease = view.lease(id).map_err(|error| unreadable(error.into()))?;
        let Some(lease) = lease else { return Ok(Response::new(gone)) };
        let asked = self.0.host.ask(Ask::Remaining(id)).await;
        let ttl = asked.map_err(|failure| errors::failed(&failure))?;
        if ttl < 0 {
            return Ok(Response::new(gone));
        }
        let keys = if keys {
            view.lease_keys(id).map_err(|error| unreadable(error.into()))?
        } else {
            Vec::new()
        };
        Ok(Response::new(pb::LeaseTimeToLiveResponse {
            header,
            id,
            ttl,
            granted_ttl: lease.ttl,
            keys,
        }))
    }

    async fn lease_leases(
        &self,
        request: Request<pb::LeaseLeasesRequest>,
    ) -> Result<Response<pb::LeaseLeasesResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let caller = Known::of(&request);
        let known = self.0.host.leases().await.map_err(|failure| errors::failed(&failure))?;
        let view = self.0.view();
        if self.0.users(&view).enabled() {
            let may = |id: &i64| self.0.may_lease(&caller, &view, *id, Right::Read);
            known.iter().try_for_each(may)?;
        }
        let leases = known.into_iter().map(|id| pb::LeaseStatus { id }).collect();
        let header = self.0.header(self.0.view().revision());
        Ok(Response::new(pb::LeaseLeasesResponse { header, leases }))
    }
}

/// A lease that was granted.
pub struct Granted {
    /// Its id.
    pub id: i64,
    /// Its time to live in seconds, which may be longer than requested.
    pub ttl: i64,
    /// The revision for the header; a grant creates no new one.
    pub revision: i64,
}

/// Grants a lease. With id 0 this member picks an unused id.
pub async fn grant(
    service: &Service,
    caller: &Caller,
    id: i64,
    ttl: i64,
) -> Result<Granted, Status> {
    let ttl = ttl.max(service.limits.min_lease_ttl);
    loop {
        let chosen = if id == 0 { service.host.random_lease_id() } else { id };
        let outcome = service.write(caller.clone(), Action::LeaseGrant { id: chosen, ttl }).await?;
        if id == 0 && outcome.result == Err(StoreError::LeaseExists) {
            continue;
        }
        return match settled(outcome)? {
            (Answer::LeaseGrant { id, ttl }, revision) => Ok(Granted { id, ttl, revision }),
            (other, _) => Err(Status::internal(format!("a grant answered {other:?}"))),
        };
    }
}

/// Renews a lease once. The header has the revision before the renewal (contract item 56).
async fn keep_alive(
    service: &Service,
    standing: &mut StreamAuthorization,
    id: i64,
) -> Result<pb::LeaseKeepAliveResponse, Status> {
    standing.may_lease(service, &service.view(), id, Right::Write)?;
    let header = service.header(service.view().revision());
    let asked = service.host.ask(Ask::Renew(id)).await;
    let ttl = asked.map_err(|failure| errors::failed(&failure))?;
    Ok(pb::LeaseKeepAliveResponse { header, id, ttl })
}
