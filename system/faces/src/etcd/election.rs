//! `v3electionpb.Election` (contract item 63), with the wait queues of [`crate::etcd::wait_queue`].
//!
//! The leader is the first candidate in the queue; the value of its key is its proclamation. A candidate proves its
//! election with its key and that key's create revision. Proclaiming and resigning are transactions on both, so a former
//! leader cannot change anything. If the key of a waiting candidate is deleted, the campaign fails with "election: not
//! leader", where etcd would report a victory.

use crate::etcd::wait_queue;
use crate::etcd::wait_queue::{Position, Session, Waiter};
use bytes::Bytes;
use quorate_member::access::standing::StreamAuthorization;
use quorate_member::access::{fence, leader_watch};
use quorate_member::errors::unreadable;
use quorate_member::follow::{Follow, Followed};
use quorate_member::known::Known;
use quorate_member::service::Service;
use quorate_member::{convert, errors};
use quorate_store::{Caller, KeyRange, KeyValue, Txn, TxnOp};
use quorate_wire::etcd::v3electionpb::election_server::Election;
use quorate_wire::etcd::v3electionpb::{
    CampaignRequest, CampaignResponse, LeaderKey, LeaderRequest, LeaderResponse, ProclaimRequest,
    ProclaimResponse, ResignRequest, ResignResponse,
};
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio_stream::{Stream, wrappers::ReceiverStream};
use tonic::{Request, Response, Status};

/// The service.
pub struct ElectionService(pub Arc<Service>);

#[tonic::async_trait]
impl Election for ElectionService {
    async fn campaign(
        &self,
        request: Request<CampaignRequest>,
    ) -> Result<Response<CampaignResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let waiter = Waiter::of(&self.0, &request)?;
        let (service, request) = (self.0.clone(), request.into_inner());
        wait_queue::run_detached(|gone| campaign(service, waiter, request, gone)).await
    }

    async fn proclaim(
        &self,
        request: Request<ProclaimRequest>,
    ) -> Result<Response<ProclaimResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let caller = self.0.caller(&request)?;
        let ProclaimRequest { leader, value } = request.into_inner();
        let leader = leader.ok_or_else(errors::leader_key_missing)?;
        let session = Session::of(&self.0, &caller, leader.lease).await?;
        let revision = proclaim(&self.0, &claimed_position(leader, session, caller), value).await?;
        Ok(Response::new(ProclaimResponse { header: self.0.header(revision) }))
    }

    async fn leader(
        &self,
        request: Request<LeaderRequest>,
    ) -> Result<Response<LeaderResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let known = Known::of(&request);
        let queue = wait_queue::keys_of(&request.into_inner().name);
        let view = self.0.linearizable().await?;
        self.0.may_read(&known, &view, (&queue).into())?;
        let elected =
            view.range(&wait_queue::first(&queue)).map_err(unreadable)?.kvs.into_iter().next();
        let elected = elected.ok_or_else(errors::nobody_elected)?;
        Ok(Response::new(leader_response(&self.0, elected, view.revision())))
    }

    type ObserveStream = Pin<Box<dyn Stream<Item = Result<LeaderResponse, Status>> + Send>>;

    async fn observe(
        &self,
        request: Request<LeaderRequest>,
    ) -> Result<Response<Self::ObserveStream>, Status> {
        let led = leader_watch::while_led(&self.0, request.metadata())?;
        let known = Known::of(&request);
        let queue = wait_queue::keys_of(&request.into_inner().name);
        let view = self.0.linearizable().await?;
        self.0.may_read(&known, &view, (&queue).into())?;
        let (answers, receiver) = mpsc::channel(1);
        let service = self.0.clone();
        let standing = StreamAuthorization::of(known, &service.users(&view));
        let mut observer = Observer { standing, queue, answers: answers.clone() };
        quorate_env::spawn(async move {
            let ended = tokio::select! {
                biased;
                ended = observer.observe(&service) => ended,
                () = answers.closed() => return,
            };
            if let Err(error) = ended {
                // The observer may have gone away.
                let _ = answers.send(Err(error)).await;
            }
        });
        Ok(Response::new(leader_watch::guard(ReceiverStream::new(receiver), led)))
    }

    async fn resign(
        &self,
        request: Request<ResignRequest>,
    ) -> Result<Response<ResignResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let caller = self.0.caller(&request)?;
        let leader = request.into_inner().leader.ok_or_else(errors::leader_key_missing)?;
        let session = Session { lease: leader.lease, is_own: false };
        let position = claimed_position(leader, session, caller);
        let revision = wait_queue::leave(&self.0, &position).await?.revision;
        Ok(Response::new(ResignResponse { header: self.0.header(revision) }))
    }
}

fn leader_response(service: &Service, elected: KeyValue, revision: i64) -> LeaderResponse {
    let kv = Some(convert::key_value(elected));
    LeaderResponse { header: service.header(revision), kv }
}

/// The queue position that the caller claims to have.
fn claimed_position(leader: LeaderKey, session: Session, caller: Caller) -> Position {
    let queue = wait_queue::keys_of(&leader.name);
    Position { queue, key: leader.key, created: leader.rev, session, caller }
}

/// Changes the value of a candidate's key, if the key is still the same one.
async fn proclaim(service: &Service, position: &Position, value: Bytes) -> Result<i64, Status> {
    let compares = vec![wait_queue::created_at(&position.key, position.created)];
    let success = vec![wait_queue::put(&position.key, value, position.session.lease)];
    let txn = Txn { compares, success, failure: Vec::new() };
    let ran = wait_queue::run(service, &position.caller, txn).await?;
    if ran.succeeded { Ok(ran.revision) } else { Err(errors::not_elected()) }
}

async fn campaign(
    service: Arc<Service>,
    mut waiter: Waiter,
    request: CampaignRequest,
    mut gone: wait_queue::Gone,
) -> Result<Response<CampaignResponse>, Status> {
    let CampaignRequest { name, lease, value } = request;
    let caller = waiter.caller.clone();
    let session = Session::of(&service, &caller, lease).await?;
    let key = wait_queue::key_of(&name, session.lease);
    let ran = wait_queue::run(
        &service,
        &caller,
        Txn {
            compares: vec![wait_queue::created_at(&key, 0)],
            success: vec![wait_queue::put(&key, value.clone(), session.lease)],
            failure: vec![TxnOp::Range(wait_queue::one(&key))],
        },
    )
    .await?;
    // This lease may already be in the queue, perhaps with another value.
    let known = ran.ranges.into_iter().flatten().next();
    let created = known.as_ref().map_or(ran.revision, |pair| pair.create_revision);
    let position =
        Position { queue: wait_queue::keys_of(&name), key: key.clone(), created, session, caller };
    if known.is_some_and(|pair| pair.value != value)
        && let Err(error) = proclaim(&service, &position, value).await
    {
        wait_queue::give_up(&service, &position).await;
        return Err(error);
    }
    wait_queue::wait(&service, &mut waiter, &position, &mut gone, errors::not_elected).await?;
    let leader = LeaderKey { name: name.clone(), key, rev: created, lease: session.lease };
    let header = service.header(ran.revision);
    let answer = CampaignResponse { header, leader: Some(leader) };
    Ok(fence::with_token(answer, &name, created))
}

/// A client that observes an election.
struct Observer {
    standing: StreamAuthorization,
    queue: KeyRange,
    answers: mpsc::Sender<Result<LeaderResponse, Status>>,
}

impl Observer {
    /// Sends every leader and all its proclamations, until the observer goes away.
    async fn observe(&mut self, service: &Arc<Service>) -> Result<(), Status> {
        loop {
            let view = service.linearizable().await?;
            let first = wait_queue::first(&self.queue);
            let elected = view.range(&first).map_err(unreadable)?.kvs.into_iter().next();
            let (elected, revision) = match elected {
                Some(elected) => (elected, view.revision()),
                None => match next_candidate(service, &self.queue, view.revision()).await? {
                    Some(candidate) => candidate,
                    None => continue,
                },
            };
            let queue = KeyRange::single(elected.key.clone());
            let mut follow = Follow::after(service, [queue], revision);
            if !self.send_leader(service, elected, revision).await?
                || !self.send_proclamations(service, &mut follow).await?
            {
                return Ok(());
            }
        }
    }

    /// Sends proclamations until the leader's key is deleted. Returns false when the observer has gone away.
    async fn send_proclamations(
        &mut self,
        service: &Service,
        follow: &mut Follow,
    ) -> Result<bool, Status> {
        loop {
            let Followed::Events { events, revision } = follow.next().await? else {
                return Ok(true);
            };
            for delivery in &events {
                let event = delivery.encoded.event();
                if event.delete {
                    return Ok(true);
                }
                if !self.send_leader(service, event.kv.clone(), revision).await? {
                    return Ok(false);
                }
            }
        }
    }

    /// Sends one response, if the observer may still read the keys. Returns false when the observer has gone away.
    async fn send_leader(
        &mut self,
        service: &Service,
        elected: KeyValue,
        revision: i64,
    ) -> Result<bool, Status> {
        // Waits for room in the channel first, so that the response is sent right after the check.
        let Ok(slot) = self.answers.reserve().await else { return Ok(false) };
        self.standing.may_read(service, &service.view(), (&self.queue).into())?;
        slot.send(Ok(leader_response(service, elected, revision)));
        Ok(true)
    }
}

/// The first candidate that enters an empty queue, with its revision; `None` if the history was compacted.
async fn next_candidate(
    service: &Arc<Service>,
    queue: &KeyRange,
    revision: i64,
) -> Result<Option<(KeyValue, i64)>, Status> {
    let mut follow = Follow::after(service, [queue.clone()], revision);
    loop {
        let Followed::Events { events, .. } = follow.next().await? else { return Ok(None) };
        let puts = events.iter().map(|delivery| delivery.encoded.event());
        if let Some(put) = puts.into_iter().find(|event| !event.delete) {
            return Ok(Some((put.kv.clone(), put.kv.mod_revision)));
        }
    }
}
