//! Runs one member of a cluster: its sockets, its threads, and the wiring of its layers.
//!
//! [`run`] opens the sockets, starts the host, and serves until the member stops. [`front`] accepts the connections of
//! clients, serves pages and JSON, and hands all else to `quorate-faces`. [`periodic`] starts the background work of
//! `quorate-services`, and [`metrics`] reports on all layers. [`flags`] makes the options from the flags of
//! `quorate serve`.
//!
//! Simulations for the dashboard run in a child process (`laboratory.rs`), so the server knows no crate of `lab/`.
//!
//! Deliberately absent: any decision about data, and any state that must survive a restart.

#![forbid(unsafe_code)]
#![cfg_attr(test, allow(clippy::disallowed_methods, clippy::disallowed_types))]
// The proof that the future of a call is `Send` reaches from the router down into the state engine.
#![recursion_limit = "256"]

mod config;
mod descriptors;
mod dns;
mod extensions;
pub mod flags;
mod front;
mod laboratory;
#[cfg(test)]
mod limits;
mod metrics;
mod notify;
mod periodic;
mod ready;
mod run;
mod serve_error;
mod tls_settings;

pub use config::{Config, Edge, ListenTls, MemberConfig, PeerTls, SelfSigned};
pub use extensions::Extensions;
pub use front::json::transcode;
pub use quorate_faces::consul::ConsulOptions;
pub use quorate_member::access::users::MIN_USERS_MAX_AGE;
pub use quorate_member::identity::PeerIdentity;
pub use quorate_member::token::{JwtError, JwtKeys, TokenKind, TokenOptions};
pub use quorate_member::trace::{PER_MILLION, TraceOptions};
pub use quorate_member::version::ETCD_VERSION;
pub use quorate_member::{audit, convert};
pub use quorate_services::condition::corruption::CorruptionChecks;
pub use quorate_services::discovery::DiscoveryOptions;
pub use quorate_services::monitor::faults::{LocalCluster, Supervisor};
pub use quorate_store::{MemberPlaceChange, Retention};
pub use run::{run, run_with, serve};
pub use serve_error::ServeError;
