//! Takes a request through the steps of its route.

use crate::basics::{lock, now};
use crate::body::Download;
use crate::caching;
use crate::failure::Failure;
use crate::forward::Exchange;
use crate::live::Live;
use crate::observe::Record;
use crate::state::State;
use crate::upload::Upload;
use bytes::Bytes;
use http::request::Parts;
use http::{HeaderValue, Method, Request, Response, StatusCode, Version, header};
use hyper::body::Incoming;
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;
use quorate_routes::headers::{self, Hop};
use quorate_routes::is_ambiguous;
use quorate_trace::Value;
use std::convert::Infallible;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use tokio::sync::{OwnedSemaphorePermit, watch};

/// A request that has passed this many proxies is in a loop.
const MOST_HOPS: usize = 20;

/// The connection of a client. It counts as open as long as this exists.
pub struct Peer {
    pub state: Arc<State>,
    /// The route of its listener.
    pub route: Option<Arc<Live>>,
    pub address: IpAddr,
    pub is_trusted: bool,
    pub hop: Hop,
    pub closing: watch::Receiver<()>,
    /// Each request that waits for its answer holds a reference.
    pub waiting: Arc<()>,
    /// Each request holds a reference until its answer has ended.
    pub running: Arc<()>,
    /// The number of requests that have begun.
    pub requests: AtomicU64,
    pub _place: OwnedSemaphorePermit,
}

pub async fn handle(
    peer: Arc<Peer>,
    request: Request<Incoming>,
) -> Result<Response<Download>, Infallible> {
    peer.requests.fetch_add(1, Relaxed);
    let ((mut request, body), proxies) =
        (request.into_parts(), &peer.state.options.trusted_proxies);
    let is_trusted =
        |it| peer.is_trusted && it == peer.address || proxies.iter().any(|net| net.contains(it));
    let client = headers::client(&request.headers, peer.address, is_trusted);
    let mut record = Box::new(Record::begin(peer.state.log.as_ref(), &request, client));
    let running = peer.running.clone();
    let kind =
        request.headers.get(header::CONTENT_TYPE).map(HeaderValue::as_bytes).unwrap_or_default();
    let is_grpc = request.version == Version::HTTP_2
        && (kind == b"application/grpc" || kind.starts_with(b"application/grpc+"));
    // A gRPC call may wait for ever, also for a client that has vanished.
    let _waiting = (!is_grpc).then(|| peer.waiting.clone());
    let is_head = request.method == Method::HEAD;
    let mut response = match route_of(&peer, &request) {
        Ok(live) => {
            observe(&peer.state, &live, &mut request, &mut record);
            let mut upgrades = headers::items(&request.headers, &header::UPGRADE);
            let is_websocket = request.method == Method::GET
                && upgrades.any(|it| it.eq_ignore_ascii_case("websocket"));
            drop(upgrades);
            let (state, record) = (&*peer.state, &mut *record);
            let mut exchange =
                Exchange { state, live: &live, request, client, is_grpc, is_websocket, record };
            let answer = answer(&peer, &mut exchange, body).await;
            let mut response = answer.unwrap_or_else(|failure| substitute(&mut exchange, &failure));
            live.route.edit_response(response.headers_mut());
            response
        }
        Err(failure) => {
            peer.state.unrouted.fetch_add(1, Relaxed);
            record.error = Some(failure.code);
            failure.response(is_grpc).map(Download::from)
        }
    };
    if let Some(kind) = record.degraded {
        response.headers_mut().insert("quorate-degraded", HeaderValue::from_static(kind));
    }
    if is_head {
        // HTTP/2 would send the body of the gateway's own answers.
        *response.body_mut() = Bytes::new().into();
    }
    record.answered(response.status().as_u16());
    (response.body_mut().record, response.body_mut().running) = (Some(record), Some(running));
    Ok(response)
}

/// Lets the record count for a route. The span of a traced request becomes the parent of the instance's span.
fn observe(state: &State, live: &Live, request: &mut Parts, record: &mut Record) {
    let name = || format!("{} {}", request.method, live.route.name);
    if let Some(mut span) = state.tracer.as_ref().and_then(|it| it.request(name, &request.headers))
    {
        span.attribute("http.request.method", Value::Text(request.method.to_string()));
        span.attribute("url.path", Value::Text(request.uri.path().to_owned()));
        request.headers.insert("traceparent", span.traceparent());
        record.span = Some(span.into());
    }
    record.counters = Some(live.counters.clone());
    record.note("route", &live.route.name);
    if let Some(trace) =
        request.headers.get("traceparent").and_then(|it| it.to_str().ok()?.get(3..35))
    {
        record.note("trace", trace);
    }
}

fn route_of(peer: &Peer, request: &Parts) -> Result<Arc<Live>, Failure> {
    let (path, host) = (request.uri.path(), headers::authority(request));
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b".-_:[]".contains(&byte);
    let has_one_host = request.headers.get_all(header::HOST).iter().nth(1).is_none()
        && (!host.is_empty() || request.version == Version::HTTP_10)
        && host.bytes().all(is_plain);
    if request.method == Method::CONNECT {
        return Err(Failure::new(405, "bad-request", "CONNECT is not supported"));
    } else if !has_one_host {
        return Err(Failure::new(400, "bad-request", "a request must name one valid host"));
    } else if !path.starts_with('/') || is_ambiguous(path) {
        return Err(Failure::new(
            400,
            "bad-request",
            "a path must begin with / and have no segment ..",
        ));
    } else if headers::items(&request.headers, &header::VIA).count() >= MOST_HOPS {
        return Err(Failure::new(508, "loop", "a route leads back to its gateway"));
    }
    let stored = || peer.state.table.load().find(request).map(|(_, live)| live.clone());
    peer.route.clone().or_else(stored).ok_or_else(|| match peer.state.is_ready.load(Relaxed) {
        true => Failure::new(
            404,
            "no-route",
            format!("no route for {host}{path}; see `quorate route explain`"),
        ),
        false => Failure::new(503, "not-ready", "the routes are unknown until the cluster answers"),
    })
}

async fn answer(
    peer: &Arc<Peer>,
    exchange: &mut Exchange<'_>,
    body: Incoming,
) -> Result<Response<Download>, Failure> {
    let live = exchange.live;
    let network = match exchange.client {
        IpAddr::V4(address) => u128::from(address.to_bits()),
        // One customer has a whole /64.
        IpAddr::V6(address) => address.to_bits() | u128::from(u64::MAX),
    };
    lock(&live.dispatcher).check_rate(now(), &network.to_be_bytes())?;
    let upgrade =
        exchange.request.extensions.remove::<OnUpgrade>().filter(|_| exchange.is_websocket);
    peer.hop.forward(&mut exchange.request);
    if live.route.auth.is_some() {
        Box::pin(exchange.state.callers.check(&live.route, &mut exchange.request.headers)).await?;
    }
    let body = Upload::of(body).await?;
    let mut response = match live.store.load_full().filter(|_| !exchange.is_websocket) {
        Some(store) => Box::pin(caching::answer(exchange, store, body)).await?,
        None => exchange.forward(body).await?,
    };
    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        let unasked =
            || Failure::new(502, "broken", "the instance has changed the protocol").in_doubt(true);
        tunnel(peer.clone(), upgrade.ok_or_else(unasked)?, &mut response);
    }
    Ok(response)
}

/// Joins the connections of client and instance when both have changed to WebSocket.
fn tunnel(peer: Arc<Peer>, client: OnUpgrade, response: &mut Response<Download>) {
    let (instance, running) =
        (hyper::upgrade::on(&mut *response), response.body_mut().take_running());
    response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("upgrade"));
    response.headers_mut().insert(header::UPGRADE, HeaderValue::from_static("websocket"));
    tokio::spawn(async move {
        let _open = (peer, running);
        if let Ok((client, instance)) = tokio::try_join!(biased; client, instance) {
            let _ = tokio::io::copy_bidirectional(
                &mut TokioIo::new(client),
                &mut TokioIo::new(instance),
            )
            .await;
        }
    });
}

/// The answer to a request that has failed: the route's fixed one, or the error.
fn substitute(exchange: &mut Exchange<'_>, failure: &Failure) -> Response<Download> {
    exchange.record.error = Some(failure.code);
    let is_read =
        matches!(exchange.request.method, Method::GET | Method::HEAD) && !exchange.is_websocket;
    let may_degrade = is_read && failure.is_outage() && !failure.code.starts_with("auth");
    let Some(text) = exchange.live.route.fallback.clone().filter(|_| may_degrade) else {
        return failure.response(exchange.is_grpc).map(Download::from);
    };
    exchange.record.degraded = Some("fallback");
    let is_json = serde_json::from_slice::<serde::de::IgnoredAny>(&text).is_ok();
    let response = Response::builder()
        .header(
            header::CONTENT_TYPE,
            if is_json { "application/json" } else { "text/plain; charset=utf-8" },
        )
        .header(header::CACHE_CONTROL, "no-store")
        .header("quorate-error", failure.code);
    response.body(text.into()).expect("all fields are valid")
}
