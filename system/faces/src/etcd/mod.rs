//! etcd's gRPC services, one file for each.
//!
//! Locks and elections share [`wait_queue`]. They learn of changed keys through [`quorate_member::follow`].

pub mod auth;
pub mod cluster;
pub mod election;
pub mod guard;
pub mod kv;
pub mod lease;
pub mod lock;
pub mod maintenance;
pub mod sharded;
pub mod wait_queue;
pub mod watch;
