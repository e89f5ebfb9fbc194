//! Answers probes while this member has not started yet.
//!
//! A new member may wait for hours until the others admit it, and one with much data reads its log first. A restart would not
//! help either of them, so `/livez` says at once that all is well; every other page says what is waited for. This concerns only the
//! URLs that serve no gRPC (`--listen-metrics-urls`, `--listen-client-http-urls`): a connection to the others waits until the member
//! can serve it.

use super::answer::{not_found, text};
use super::call_bodies::ResponseBody;
use super::listen::{Listener, Security, Serves};
use http::{Request, Response, StatusCode};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use quorate_env::net::Acceptor;
use quorate_faces::transport::stream::Stream;
use quorate_tls::ServerTls;
use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

/// Connections at the same time. Probes need few; others wait.
const MAX_CONNECTIONS: usize = 16;

/// The pause after a failed accept.
const AFTER_FAILURE: Duration = Duration::from_millis(50);

/// Answers until this future is dropped; its connections end with it.
///
/// # Errors
/// The sockets cannot be used.
pub async fn answer_probes(
    listeners: &[Listener],
    tls: Option<Arc<ServerTls>>,
    patience: Duration,
) -> io::Result<Infallible> {
    let mut accepting = JoinSet::new();
    for listener in listeners {
        if matches!(listener.serves, Serves::Http | Serves::Metrics) {
            let socket = listener.socket.acceptor()?;
            quorate_env::spawn_in(
                &mut accepting,
                accept(socket, listener.security, tls.clone(), patience),
            );
        }
    }
    while accepting.join_next().await.is_some() {}
    std::future::pending().await
}

async fn accept(
    socket: Acceptor,
    security: Security,
    tls: Option<Arc<ServerTls>>,
    patience: Duration,
) {
    let mut connections = JoinSet::new();
    loop {
        if connections.len() >= MAX_CONNECTIONS {
            connections.join_next().await;
        }
        match socket.accept().await {
            Ok(stream) => {
                let served = serve(Stream::Plain(stream), security, tls.clone());
                quorate_env::spawn_in(&mut connections, tokio::time::timeout(patience, served));
            }
            Err(_) => tokio::time::sleep(AFTER_FAILURE).await,
        }
        while connections.try_join_next().is_some() {}
    }
}

/// Serves one request. The connection ends with it: the next one may find a member that has started.
async fn serve(stream: Stream, security: Security, tls: Option<Arc<ServerTls>>) -> io::Result<()> {
    let is_secure = match security {
        Security::Plain => false,
        Security::Tls => true,
        Security::Either => stream.begins_with_tls().await?,
    };
    let stream = match tls.filter(|_| is_secure) {
        Some(tls) => Stream::Tls(Box::new(tls.accept(stream).await?.0)),
        None => stream,
    };
    let answer = service_fn(|request| std::future::ready(Ok::<_, Infallible>(page(&request))));
    let mut server = http1::Builder::new();
    let server = server.timer(TokioTimer::new()).keep_alive(false);
    server.serve_connection(TokioIo::new(stream), answer).await.map_err(io::Error::other)
}

fn page<B>(request: &Request<B>) -> Response<ResponseBody> {
    match request.uri().path() {
        "/livez" => text(StatusCode::OK, "ok\n"),
        "/readyz" | "/health" | "/metrics" => {
            let why = "this member starts: it reads its log, or waits for the others to admit it\n";
            text(StatusCode::SERVICE_UNAVAILABLE, why)
        }
        _ => not_found(),
    }
}
