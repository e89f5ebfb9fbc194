//! Serves etcd's v3 API for one member of a cluster.
//!
//! [`run`] opens the sockets, starts the host, and serves gRPC until the member stops. A request passes these modules:
//!
//! - [`front`] accepts connections. It serves pages, and JSON through its gateway.
//! - [`router`] lets [`access`] check the caller, and passes the call to the [`services`] of its [`keyspace`].
//! - [`etcd`] has a file for each of etcd's services, and [`data`] is the service for keys of Quorate's own API. What they
//!   share is in [`service`], their errors are in [`errors`], and
//!   [`convert`] turns messages into the store's types.
//! - [`keyspace`] finds the services of the keyspace that a call names.
//! - [`shards`] serves keyspaces that are spread over several groups.
//! - [`large`] reads and sends responses that are too large to be in memory many times.
//!
//! Beside them, [`member`] watches over the condition of this member, and [`audit`], [`metrics`] and [`trace`] record what
//! happens.
//!
//! Deliberately absent: any decision about data. A service checks a request, passes it to the host, and turns the
//! outcome into a message. It keeps no state that must survive a restart.

#![forbid(unsafe_code)]
#![cfg_attr(test, allow(clippy::disallowed_methods, clippy::disallowed_types))]
// The proof that the future of a call is `Send` reaches from the router down into the state engine.
#![recursion_limit = "256"]

mod access;
pub mod audit;
mod backup;
mod config;
mod configuration;
mod consul;
pub mod convert;
mod cut;
mod data;
mod discovery;
mod errors;
mod etcd;
mod extensions;
pub mod flags;
mod front;
mod ids;
mod keyspace;
mod laboratory;
mod large;
#[cfg(test)]
mod limits;
mod member;
mod metrics;
mod monitor;
mod records;
mod redis;
mod route;
mod router;
mod run;
mod serve_error;
mod service;
mod services;
mod session;
mod shards;
mod streams;
mod tls_settings;
mod trace;
mod transact;

pub use access::identity::PeerIdentity;
pub use access::token::{JwtError, JwtKeys, TokenKind, TokenOptions};
pub use access::users::MIN_USERS_MAX_AGE;
pub use config::{Config, Edge, ListenTls, MemberConfig, PeerTls, SelfSigned};
pub use consul::ConsulOptions;
pub use discovery::DiscoveryOptions;
pub use extensions::Extensions;
pub use front::gateway::transcode;
pub use member::corruption::CorruptionChecks;
pub use member::version::ETCD_VERSION;
pub use monitor::faults::{LocalCluster, Supervisor};
pub use quorate_store::{MemberPlaceChange, Retention};
pub use run::{run, run_with, serve};
pub use serve_error::ServeError;
pub use trace::{PER_MILLION, TraceOptions};
