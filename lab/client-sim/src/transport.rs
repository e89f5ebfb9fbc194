//! The way of a call from a client to a member and back, with its delays and losses.

use std::io::{self, ErrorKind};

use bytes::Bytes;
use http::{HeaderMap, HeaderValue, Request, Response};
use http_body_util::{BodyExt, Full};
use quorate_client::{Responding, Transport};
use tokio::time::sleep;
use tonic::Status;
use tonic::body::Body;

use crate::cluster::{Cluster, MEMBERS, endpoint};
use crate::service::Call;

/// With random faults, so many of a million answers are lost.
const LOST_ANSWERS: u32 = 50_000;
/// The bytes before each gRPC message: a flag and the length.
const PREFIX: usize = 5;

impl Transport for Cluster {
    fn send(&self, to: &str, request: Request<Body>) -> Responding {
        let member = (0..MEMBERS).find(|member| endpoint(*member) == to);
        let cluster = self.clone();
        Box::pin(async move {
            let member = member.ok_or(ErrorKind::HostUnreachable)?;
            // A request that was sent is served even if its client gives up.
            match tokio::spawn(cluster.exchange(member, request)).await? {
                Err(error) if error.kind() == ErrorKind::TimedOut => std::future::pending().await,
                response => response,
            }
        })
    }
}

impl Cluster {
    /// An error of the kind `TimedOut` means that the connection stays silent.
    async fn exchange(self, member: usize, request: Request<Body>) -> io::Result<Response<Body>> {
        let (head, body) = request.into_parts();
        let message = body.collect().await.map_err(io::Error::other)?.to_bytes();
        let message = message.slice(PREFIX.min(message.len())..);
        self.travel(member).await;
        let life = {
            let state = self.lock();
            let machine = &state.machines[member];
            match machine.strong.process {
                _ if machine.is_disconnected => return Err(ErrorKind::HostUnreachable.into()),
                None => return Err(ErrorKind::ConnectionRefused.into()),
                Some(_) => machine.life,
            }
        };
        let mut call = Call::new(self.clone(), member, life);
        let answer = call.serve(&head, message).await;
        let lost = self.loss(member, life, call.is_write);
        if let Some(mut line) = call.line.take() {
            if let Err(status) = &answer {
                line += &format!(" fails with {:?}", status.code());
            }
            self.lock().note(member, line + lost.map_or("", |_| "; the answer is lost"));
        }
        self.travel(member).await;
        lost.map_or(Ok(()), Err)?;
        let mut response = answer.map_or_else(Status::into_http, framed);
        if let Some(token) = call.token() {
            let token = HeaderValue::try_from(token).expect("a session token is base64");
            response.headers_mut().insert(quorate_wire::SESSION_METADATA, token);
        }
        Ok(response)
    }

    async fn travel(&self, member: usize) {
        let jitter = self.lock().millis(0, 2);
        let latency = self.lock().machines[member].latency;
        sleep(jitter + latency / 2).await;
    }

    /// How the answer to a call is lost, if it is.
    fn loss(&self, member: usize, life: u64, is_write: bool) -> Option<ErrorKind> {
        let state = &mut *self.lock();
        let is_ordered = is_write && state.answers_to_lose > 0;
        state.answers_to_lose -= usize::from(is_ordered);
        let machine = &state.machines[member];
        let is_lost = is_ordered
            || machine.life != life
            || machine.is_disconnected
            || state.has_faults && state.dice.chance(LOST_ANSWERS);
        // Only writes meet silence. A read would wait for its whole timeout, and no other fault would be tested
        // meanwhile.
        let is_silent = is_lost && is_write && state.dice.below(2) == 0;
        is_lost.then_some(if is_silent { ErrorKind::TimedOut } else { ErrorKind::ConnectionReset })
    }
}

fn framed(message: Vec<u8>) -> Response<Body> {
    let frame = Bytes::from([&[0][..], &(message.len() as u32).to_be_bytes(), &message].concat());
    let mut trailers = HeaderMap::new();
    trailers.insert("grpc-status", HeaderValue::from(0));
    Response::new(Body::new(Full::new(frame).with_trailers(async { Some(Ok(trailers)) })))
}
