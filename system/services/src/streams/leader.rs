//! Passes calls that write to the leader of their keyspace.
//!
//! Any member can decide an append, but a follower learns of each commit later than the leader, and would lose every race for the head.
//! A member serves the call itself if it cannot reach the leader's client address, or if only a certificate names the user.

use quorate_member::errors;
use quorate_member::known::Known;
use quorate_member::route::forward::Keeper;
use quorate_member::service::Service;
use quorate_wire::native::v1::Outcome;
use quorate_wire::native::v1::streams_client::StreamsClient;
use quorate_wire::{KEYSPACE_METADATA, failure, fence};
use std::time::Duration;
use tonic::metadata::MetadataValue;
use tonic::{Code, Request, Response, Status};

/// A client of the leader.
pub type Client = StreamsClient<Keeper>;

/// The metadata that marks a call that was passed to a leader. Its receiver does not pass it on again.
const PASSED: &str = "quorate-passed-to-leader";
/// How long a former leader may take for its answer.
const GRACE: Duration = Duration::from_secs(1);

/// Returns the leader's answer to a request, or `None` if this member must serve the request.
pub async fn pass<Q: Clone, R, A: Future<Output = Result<Response<R>, Status>>>(
    service: &Service,
    request: &Request<Q>,
    send: impl FnOnce(Client, Request<Q>) -> A,
) -> Option<Result<Response<R>, Status>> {
    let mut leaders = service.host.leader();
    let leader = (*leaders.borrow())?;
    if leader.0 == service.host.member_id() || request.metadata().contains_key(PASSED) {
        return None;
    }
    let name = service.host.keyspace_name();
    let keeper =
        service.route.one_of(&service.host, &name, &[leader.0], &Known::of(request)).ok()?;
    let mut passed = Request::new(request.get_ref().clone());
    passed.metadata_mut().insert(PASSED, MetadataValue::from_static("1"));
    for key in ["token", "authorization", KEYSPACE_METADATA, fence::METADATA] {
        for value in request.metadata().get_all(key) {
            passed.metadata_mut().append(key, value.clone());
        }
    }
    let deposed = async {
        // An error means that the keyspace was closed.
        let _ = leaders.wait_for(|now| *now != Some(leader)).await;
        tokio::time::sleep(GRACE).await;
    };
    let client = StreamsClient::new(keeper).max_decoding_message_size(usize::MAX);
    let answer = tokio::select! {
        biased;
        answer = Box::pin(send(client, passed)) => answer,
        () = deposed => return Some(Err(errors::timeout_leader_failed())),
    };
    let status = match answer {
        Ok(response) => return Some(Ok(Response::new(response.into_inner()))),
        Err(status) => status,
    };
    match (status.code(), failure::of_status(&status).map(|failure| failure.outcome())) {
        // The leader runs an older release, or has not seen the request.
        (Code::Unimplemented, _) | (Code::Unavailable, Some(Outcome::NotApplied)) => None,
        (code, Some(_)) => {
            let details = status.details().to_vec().into();
            Some(Err(Status::with_details(code, status.message(), details)))
        }
        (_, None) => {
            let why = format!("quorate: the leader did not answer: {}", status.message());
            Some(Err(Status::unavailable(why)))
        }
    }
}
