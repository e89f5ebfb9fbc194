//! Sends a request to the instances of its route, until one answers or the route gives up.

use crate::basics::{lock, now};
use crate::body::{Download, Stream};
use crate::failure::Failure;
use crate::live::{Live, Running};
use crate::observe::Record;
use crate::pool::{Connection, Protocol};
use crate::state::State;
use crate::upload::{self, Progress, Upload};
use http::request::Parts;
use http::uri::{PathAndQuery, Scheme};
use http::{HeaderValue, Request, Response, Uri, Version, header};
use http_body::Body as _;
use hyper::body::Incoming;
use quorate_routes::{Auth, Destination, Instance, Next, Outcome, headers};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

/// The shortest time between two warnings about a route.
const WARN_EVERY: Duration = Duration::from_secs(5);

/// A request that has its route.
pub struct Exchange<'a> {
    pub state: &'a State,
    pub live: &'a Arc<Live>,
    pub request: Parts,
    pub client: IpAddr,
    pub is_grpc: bool,
    pub is_websocket: bool,
    pub record: &'a mut Record,
}

/// Why an attempt has no answer.
enum Miss {
    /// No byte was sent, so the body is whole.
    NotSent(Upload, String),
    Broken(String),
    TimedOut,
    /// The instance says that it cannot work.
    Refused(http::StatusCode),
    /// The client has not sent its body. That says nothing about the instance.
    OfClient(Failure),
}

impl Exchange<'_> {
    pub async fn forward(&mut self, mut body: Upload) -> Result<Response<Download>, Failure> {
        let (live, route) = (self.live, &self.live.route);
        let is_repeatable =
            self.request.method.is_idempotent() && body.again().is_some() && route.attempts > 1;
        let key = route.key_of(&self.request.headers, self.client);
        let call = lock(&live.dispatcher).admit(now(), key, is_repeatable, self.is_grpc)?;
        let (mut running, mut is_in_doubt) = (Running::new(live.clone(), call), false);
        loop {
            let (begun, call) = (now(), running.call());
            let picked = lock(&live.dispatcher).pick(begun, call);
            let (instance, patience) =
                picked.map_err(|it| Failure::from(it).in_doubt(is_in_doubt))?;
            self.record.attempts += 1;
            self.record.note("instance", &instance.address);
            let protocol = self.protocol(&route.targets[call.target()].destination, &instance);
            let (kept, progress) = (body.again(), body.progress());
            let how = (is_repeatable, patience);
            let result = self.attempt((&instance, &protocol), how, body, &mut is_in_doubt).await;
            call.uploaded(progress.map_or(Duration::ZERO, |it| it.last().since(begun)));
            let outcome = match &result {
                Ok((response, _)) => Outcome::Answered(response.status().as_u16()),
                Err(Miss::NotSent(..)) => Outcome::NotSent,
                Err(Miss::OfClient(failure)) => return Err(failure.clone().in_doubt(true)),
                Err(_) => Outcome::Unanswered,
            };
            is_in_doubt |= outcome != Outcome::NotSent;
            let next = lock(&live.dispatcher).attempted(now(), call, outcome);
            let (failure, unsent) = match (result, next) {
                (Ok((response, connection)), Next::Done) => {
                    return Ok(
                        clean(response).map(|body| Stream { body, connection, running }.into())
                    );
                }
                (Ok((response, _)), _) => self.explain(Miss::Refused(response.status()), &instance),
                (Err(miss), _) => self.explain(miss, &instance),
            };
            let (Next::Again(at), Some(again)) = (next, unsent.or(kept)) else {
                return Err(failure.in_doubt(is_in_doubt));
            };
            body = again;
            if at > now() {
                tokio::time::sleep(at.since(now())).await;
            }
        }
    }

    fn protocol(&self, destination: &Destination, instance: &Instance) -> Protocol {
        let route = &self.live.route;
        let name = || match destination {
            Destination::Service { name, .. } => name.clone(),
            _ => instance.address.rsplit_once(':').unwrap_or_default().0.to_owned(),
        };
        let is_http2 = (route.http2 || self.is_grpc) && !self.is_websocket;
        Protocol { is_http2, tls_name: (route.tls || instance.needs_tls).then(name) }
    }

    /// The answer for the client, and the body if it was not sent. The address of the instance goes only to the log.
    fn explain(&mut self, miss: Miss, instance: &Instance) -> (Failure, Option<Upload>) {
        let (failure, body, why) = match miss {
            Miss::OfClient(failure) => return (failure, None),
            Miss::NotSent(body, why) => {
                let text = "no instance could be reached; the log of the gateway says why";
                (Failure::new(502, "unreachable", text), Some(body), why)
            }
            Miss::TimedOut => {
                let text = "the instance has not answered in time";
                (Failure::new(504, "timeout", text), None, text.to_owned())
            }
            Miss::Broken(why) => (
                Failure::new(502, "broken", "the connection to the instance has broken"),
                None,
                why,
            ),
            Miss::Refused(status) => (
                Failure::new(502, "broken", "the instance cannot work"),
                None,
                format!("it answers {status}"),
            ),
        };
        let warned = &mut lock(&self.live.counters).warned;
        if warned.is_none_or(|at| now().since(at) > WARN_EVERY) {
            *warned = Some(now());
            tracing::warn!("route {}: {}: {why}", self.live.route.name, instance.address);
        }
        (failure, body)
    }

    /// Sends the request to one instance. A connection that has ended while it was idle is replaced, and counts for
    /// nothing.
    async fn attempt(
        &mut self,
        (instance, protocol): (&Arc<Instance>, &Protocol),
        (is_repeatable, patience): (bool, Duration),
        mut body: Upload,
        is_in_doubt: &mut bool,
    ) -> Result<(Response<Incoming>, Connection), Miss> {
        let mut idle = Connection::idle(&instance.address, protocol, is_repeatable);
        loop {
            let was_idle = idle.is_some();
            let mut connection = match idle.take() {
                Some(connection) => connection,
                None => match Box::pin(self.state.connector.connect(instance, protocol, patience))
                    .await
                {
                    Ok(connection) => connection,
                    Err(why) => return Err(Miss::NotSent(body, why)),
                },
            };
            let (kept, progress) = (body.again().filter(|_| is_repeatable), body.progress());
            let result = {
                let request = self.outgoing(instance, protocol, body).map_err(Miss::OfClient)?;
                let sent = std::pin::pin!(connection.send(request));
                while_progressing(patience, progress.as_deref(), sent).await
            };
            let is_of_client = progress.is_some_and(|it| it.waits_for_client());
            let mut error = match result {
                Some(Ok(response)) => return Ok((response, connection)),
                Some(Err(error)) => error,
                None if is_of_client && !self.is_grpc => {
                    return Err(Miss::OfClient(upload::stalled()));
                }
                None => return Err(Miss::TimedOut),
            };
            let (unsent, error) = (error.take_message(), error.into_error());
            body = match (unsent, kept) {
                (Some(request), _) if was_idle => request.into_body(),
                (Some(request), _) => {
                    return Err(Miss::NotSent(request.into_body(), error.to_string()));
                }
                (None, _) if is_of_client && error.is_user() => {
                    return Err(Miss::OfClient(upload::broken()));
                }
                (None, Some(kept)) if was_idle => {
                    *is_in_doubt = true;
                    kept
                }
                (None, _) => return Err(Miss::Broken(error.to_string())),
            };
        }
    }

    /// The request as an instance gets it.
    fn outgoing(
        &mut self,
        instance: &Instance,
        protocol: &Protocol,
        body: Upload,
    ) -> Result<Request<Upload>, Failure> {
        // hyper reuses the request's header map for the answer. It gets the original, which has spare capacity.
        let copy = self.request.clone();
        let (route, mut request) = (&self.live.route, std::mem::replace(&mut self.request, copy));
        let invalid = || Failure::new(400, "bad-request", "the host or the path is not valid");
        let fields = &mut request.headers;
        if route.auth == Some(Auth::Token) {
            // The instance could use the token at the cluster.
            fields.remove(header::AUTHORIZATION);
        }
        route.edit_request(fields);
        if self.is_websocket {
            fields.insert(header::CONNECTION, HeaderValue::from_static("upgrade"));
            fields.insert(header::UPGRADE, HeaderValue::from_static("websocket"));
        }
        if body.size_hint().exact().is_none() {
            fields.remove(header::CONTENT_LENGTH);
            if !protocol.is_http2 {
                fields.insert(header::TRANSFER_ENCODING, HeaderValue::from_static("chunked"));
            }
        }
        if !fields.contains_key(header::HOST) {
            fields.insert(header::HOST, instance.address.parse().map_err(|_| invalid())?);
        }
        let (mut uri, whole) = (http::uri::Parts::default(), request.uri.path_and_query());
        let stripped = request.uri.path().len() - route.forwarded_path(request.uri.path()).len();
        if stripped > 0
            && let Ok(prefix) = HeaderValue::from_str(&request.uri.path()[..stripped])
        {
            fields.insert("x-forwarded-prefix", prefix);
        }
        uri.path_and_query =
            Some(match whole.map(|it| (it, it.as_str().get(stripped..).unwrap_or_default())) {
                Some((whole, rest)) if stripped == 0 && rest.starts_with('/') => whole.clone(),
                Some((_, rest)) if rest.starts_with('/') => rest.parse().map_err(|_| invalid())?,
                Some((_, rest)) => format!("/{rest}").parse().map_err(|_| invalid())?,
                None => PathAndQuery::from_static("/"),
            });
        request.version = if protocol.is_http2 { Version::HTTP_2 } else { Version::HTTP_11 };
        if let Some(host) = protocol.is_http2.then(|| fields.remove(header::HOST)).flatten() {
            uri.authority = Some(host.as_bytes().try_into().map_err(|_| invalid())?);
            uri.scheme =
                Some(if protocol.tls_name.is_some() { Scheme::HTTPS } else { Scheme::HTTP });
        }
        request.uri = Uri::from_parts(uri).map_err(|_| invalid())?;
        Ok(Request::from_parts(request, body))
    }
}

/// Waits for `work` until no piece of the request has passed for `patience`.
async fn while_progressing<T>(
    patience: Duration,
    progress: Option<&Progress>,
    mut work: impl Future<Output = T> + Unpin,
) -> Option<T> {
    let mut left = patience;
    loop {
        if let Ok(result) = tokio::time::timeout(left, &mut work).await {
            return Some(result);
        }
        left = patience.checked_sub(now().since(progress?.last()))?;
    }
}

/// Removes from an answer what describes the connection to the instance.
fn clean(mut response: Response<Incoming>) -> Response<Incoming> {
    *response.version_mut() = Version::HTTP_11;
    let fields = response.headers_mut();
    if fields.contains_key(header::TRANSFER_ENCODING) {
        fields.remove(header::CONTENT_LENGTH);
    }
    headers::clean_response(fields);
    response
}
