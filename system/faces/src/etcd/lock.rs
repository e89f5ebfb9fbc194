//! `v3lockpb.Lock` (contract items 61 and 62), with the wait queues of [`crate::etcd::wait_queue`].
//!
//! The response to `Lock` names a key that exists for as long as the lock is held. The key's create revision is the
//! *fencing token*: it grows from holder to holder, so that a guarded resource can refuse an earlier holder. The
//! metadata of the response has the token ready for use, as `quorate-fence: NAME:TOKEN` (see `docs/build/locks.md`). A
//! client that does not read metadata reads the key.

use crate::etcd::wait_queue;
use crate::etcd::wait_queue::{Position, Session, Waiter};
use bytes::Bytes;
use quorate_member::access::{fence, leader_watch};
use quorate_member::errors;
use quorate_member::service::Service;
use quorate_store::{Action, Answer, Caller, Delete, KeyRange, Txn, TxnOp};
use quorate_wire::etcd::v3lockpb::lock_server::Lock;
use quorate_wire::etcd::v3lockpb::{LockRequest, LockResponse, UnlockRequest, UnlockResponse};
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// The service.
pub struct LockService(pub Arc<Service>);

#[tonic::async_trait]
impl Lock for LockService {
    async fn lock(&self, request: Request<LockRequest>) -> Result<Response<LockResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let waiter = Waiter::of(&self.0, &request)?;
        let (service, request) = (self.0.clone(), request.into_inner());
        wait_queue::run_detached(|gone| lock(service, waiter, request, gone)).await
    }

    async fn unlock(
        &self,
        request: Request<UnlockRequest>,
    ) -> Result<Response<UnlockResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let caller = self.0.caller(&request)?;
        let key = request.into_inner().key;
        if key.is_empty() {
            return Err(errors::empty_key());
        }
        let delete = Delete { range: KeyRange::single(key), prev_kv: false };
        let outcome = self.0.write(caller, Action::Delete(delete)).await?;
        match quorate_member::errors::settled(outcome)? {
            (Answer::Delete { .. }, revision) => {
                Ok(Response::new(UnlockResponse { header: self.0.header(revision) }))
            }
            (other, _) => Err(Status::internal(format!("a delete answered {other:?}"))),
        }
    }
}

async fn lock(
    service: Arc<Service>,
    mut waiter: Waiter,
    request: LockRequest,
    mut gone: wait_queue::Gone,
) -> Result<Response<LockResponse>, Status> {
    let caller = waiter.caller.clone();
    let session = Session::of(&service, &caller, request.lease).await?;
    let (position, owner, revision) = enter_queue(&service, caller, &request.name, session).await?;
    let revision = if owner == position.created && gone.try_recv().is_err_and(is_here) {
        revision
    } else {
        let lost = errors::session_expired;
        wait_queue::wait(&service, &mut waiter, &position, &mut gone, lost).await?.revision()
    };
    let header = service.header(revision);
    let answer = LockResponse { header, key: position.key };
    Ok(fence::with_token(answer, &request.name, position.created))
}

fn is_here(error: tokio::sync::oneshot::error::TryRecvError) -> bool {
    error == tokio::sync::oneshot::error::TryRecvError::Empty
}

/// Enters the queue, unless this lease is in it already. Returns the caller's position, the create revision of the lock
/// holder's key, and the revision for the header. Takes one write if no other caller wants the lock.
async fn enter_queue(
    service: &Service,
    caller: Caller,
    name: &[u8],
    session: Session,
) -> Result<(Position, i64, i64), Status> {
    let (queue, key) = (wait_queue::keys_of(name), wait_queue::key_of(name, session.lease));
    let owner = || TxnOp::Range(wait_queue::first(&queue));
    let ran = wait_queue::run(
        service,
        &caller,
        Txn {
            compares: vec![wait_queue::created_at(&key, 0)],
            success: vec![wait_queue::put(&key, Bytes::new(), session.lease), owner()],
            failure: vec![TxnOp::Range(wait_queue::one(&key)), owner()],
        },
    )
    .await?;
    let created_of = |pairs: Option<&Vec<quorate_store::KeyValue>>| {
        pairs.and_then(|pairs| pairs.first()).map_or(0, |pair| pair.create_revision)
    };
    let created = if ran.succeeded { ran.revision } else { created_of(ran.ranges.first()) };
    let position = Position { queue, key, created, session, caller };
    Ok((position, created_of(ran.ranges.last()), ran.revision))
}
