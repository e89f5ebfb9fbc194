//! The HTTP server between the clients' sockets and the services.
//!
//! A port serves gRPC, the JSON API and the pages. A connection has limited time for its handshakes
//! ([`quorate_host::half_open`], [`accept`]). Its gRPC requests go to the router of the services and are only counted
//! on the way ([`dispatch`], [`call_bodies`]). All other requests go to the [`pages`] and the JSON API, which
//! calls the same router in the same process, so every service that is registered there has a JSON interface.
//!
//! Each thread has its own runtime and accepts connections on every socket. The threads share a [`Front`].

pub mod accept;
mod answer;
mod authority;
mod call_bodies;
mod connection;
mod dashboard;
mod dispatch;
pub mod json;
mod ledger;
pub mod listen;
mod origin;
mod pages;
pub mod stream;
pub mod waiting;

use crate::metrics::{Connections, Metrics};
use json::JsonApi;
use quorate_faces::redis::Redis;
use quorate_host::half_open::HalfOpen;
use quorate_member::service::Service;
use quorate_tls::ServerTls;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::time::Duration;

/// The limits and options of client connections and requests.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FrontOptions {
    /// Most streams of an HTTP/2 connection.
    pub max_concurrent_streams: u32,
    /// Time without data after which an HTTP/2 client is pinged; `None` never pings.
    pub keepalive_interval: Option<Duration>,
    /// How long a client may take to answer a ping.
    pub keepalive_timeout: Duration,
    /// Most connections of this member.
    pub max_connections: usize,
    /// Most connections whose handshakes are not finished.
    pub max_half_open: usize,
    /// How long the handshakes and the head of an HTTP/1 request may take.
    pub handshake_timeout: Duration,
    /// Whether the common name of a client certificate names the user that calls.
    pub client_cert_auth: bool,
    /// Most bytes of one message of a request.
    pub max_message_bytes: usize,
    /// Serve the JSON API.
    pub json_api: bool,
    /// Serve the dashboard.
    pub dashboard: bool,
    /// Origins whose web pages may call the member; `*` allows any.
    pub cors: Vec<String>,
    /// Host names that clients may use without TLS; `*` allows any.
    pub hosts: Vec<String>,
    /// The databases of Redis clients: numbers with the names of keyspaces.
    pub redis_databases: Vec<(u32, String)>,
}

/// What all threads that serve clients share.
pub struct Front {
    /// The state that the services share.
    pub service: Arc<Service>,
    /// The metrics of this member.
    pub metrics: Arc<Metrics>,
    options: FrontOptions,
    tls: Option<Arc<ServerTls>>,
    json_api: JsonApi,
    redis: Arc<Redis>,
    half_open: HalfOpen,
    open: AtomicUsize,
}

impl Front {
    /// Creates the shared state. `tls` is required if a socket uses TLS.
    pub fn new(
        service: Arc<Service>,
        metrics: Arc<Metrics>,
        options: FrontOptions,
        tls: Option<Arc<ServerTls>>,
    ) -> Arc<Front> {
        let (databases, connections) = (&options.redis_databases, options.max_connections);
        Arc::new(Front {
            tls,
            redis: Redis::new(service.clone(), databases, connections),
            service,
            metrics,
            json_api: JsonApi::new(options.max_message_bytes),
            half_open: HalfOpen::new(options.max_half_open),
            open: AtomicUsize::new(0),
            options,
        })
    }

    /// The number of client connections.
    pub fn connections(&self) -> Connections {
        Connections {
            open: self.open.load(std::sync::atomic::Ordering::Relaxed),
            half_open: self.half_open.count(),
            pushed_out: self.half_open.pushed_out(),
        }
    }
}
