//! An HTTP gateway in front of the services of a cluster. A sidecar is the same gateway with fixed routes.
//!
//! `quorate-routes` makes the decisions, and this crate carries them out. It knows the cluster only through the client.
//!
//! # The way of a request
//!
//! 1. `listen` accepts the connection, and gives it to one of the threads. It stays there, with the connections to
//!    instances that it uses (`pool`). Only the state of a route is shared, under one lock.
//! 2. `proxy` finds the route, and checks the rate and the caller (`auth`).
//! 3. `caching` answers from the cache if it can.
//! 4. `forward` sends the request until an instance answers or the route gives up.
//! 5. `body` passes the answer on piece by piece. At its end it frees the connection and the place in the bulkhead,
//!    fills the cache, and writes the record (`observe`).
//!
//! `follow` watches routes and instances. A request keeps the route with which it began, so a change ends nothing.
//!
//! # One request for each connection to an instance
//!
//! That holds for HTTP/2 too. Streams that share a connection also share its window, its limit of streams and its end,
//! so one client that stops reading could block the others. The price is one socket for each running call.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod admin;
mod auth;
mod basics;
mod body;
mod caching;
mod connection;
mod failure;
mod fill;
mod follow;
mod forward;
mod idle;
mod jwt;
mod listen;
mod live;
mod observe;
mod options;
mod pool;
mod proxy;
mod registration;
mod report;
mod state;
mod upload;

pub use follow::{instances_of, purges_of};
pub use options::{Listener, Options};
pub use quorate_trace::TraceOptions;
pub use registration::Registration;

use listen::{Port, Threads};
use quorate_client::Client;
use state::State;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

/// A running gateway. Dropping it ends all its connections.
pub struct Gateway {
    ports: Vec<Port>,
    admin: Option<SocketAddr>,
    tracer: Option<Arc<quorate_trace::Tracer>>,
    _tasks: JoinSet<()>,
    _threads: Arc<Threads>,
}

impl Gateway {
    /// Opens the ports. Returns when routes and instances are known, or when the cluster has not answered for a moment.
    ///
    /// # Errors
    /// A sentence: a port is in use, or a file cannot be used.
    pub async fn start(options: Options, client: Client) -> Result<Gateway, String> {
        let mut sockets = Vec::new();
        for listener in &options.listeners {
            sockets.push(listen::Socket::open(listener)?);
        }
        let admin = options.admin.map(listen::bind).transpose()?;
        let known = options.state_file.as_deref().map(follow::load).transpose()?;
        let threads = Threads::start(options.threads).map_err(|error| error.to_string())?;
        let (state, threads) = (Arc::new(State::new(options, client)?), Arc::new(threads));
        let mut tasks = JoinSet::new();
        let (ready, is_ready) = tokio::sync::oneshot::channel();
        tasks.spawn(follow::run(state.clone(), known.unwrap_or_default(), ready));
        let _ = is_ready.await;
        let serve = |(index, socket): (usize, listen::Socket)| {
            socket.serve(state.clone(), state.fixed[index].clone(), &threads, &mut tasks)
        };
        let ports: Vec<Port> = sockets.into_iter().enumerate().map(serve).collect();
        let Options { routes, report_as, .. } = &state.options;
        if let (Some(app), Some(name), Some(port)) = (routes, report_as, ports.first()) {
            let key = format!("/quorate/gateways/{app}/{name} {}", port.address);
            tasks.spawn(report::run(state.clone(), key));
        }
        let tracer = state.tracer.clone();
        let admin = admin.map(|(socket, address)| {
            tasks.spawn(admin::serve(socket, state));
            address
        });
        Ok(Gateway { ports, admin, tracer, _tasks: tasks, _threads: threads })
    }

    /// The address of a listener, by its place in the options.
    pub fn address(&self, listener: usize) -> SocketAddr {
        self.ports[listener].address
    }

    /// The address of the port for metrics and status.
    pub fn admin_address(&self) -> Option<SocketAddr> {
        self.admin
    }

    /// Sends the remaining spans, for a limited time, and ends.
    pub async fn stop(self) {
        if let Some(tracer) = &self.tracer {
            tracer.stop().await;
        }
    }

    /// Closes these listeners, and waits until their requests have ended or `grace` has passed.
    pub async fn drain(&self, listeners: std::ops::Range<usize>, grace: Duration) {
        let ports = &self.ports[listeners];
        ports.iter().for_each(Port::close);
        let ended = async {
            for port in ports {
                port.ended().await;
            }
        };
        let _ = tokio::time::timeout(grace, ended).await;
    }
}
