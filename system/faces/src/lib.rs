//! The faces of a member: [`etcd`], Quorate's own API for keys ([`data`]), [`redis`] and [`consul`].
//!
//! A face translates between its protocol and the layers below, and keeps no state of the cluster. The [`router`] passes each gRPC call to its service.
//!
//! `redis/plan.rs` turns commands into the operations of eventual keyspaces, and `redis/connection.rs` keeps the order of a pipeline. In a strong keyspace
//! the operations run on a copy of the keys, and commit as one transaction that compares what was read. Locks and elections are keys under a common
//! prefix, in the order of their creation (`etcd/wait_queue.rs`).
//!
//! This crate is a layer of `quorate-server`. Its items are no API for other programs, and change between releases.

#![forbid(unsafe_code)]
#![cfg_attr(test, allow(clippy::disallowed_methods, clippy::disallowed_types))]
// The proof that the future of a call is `Send` reaches down into the state engine.
#![recursion_limit = "256"]

pub mod consul;
pub mod data;
pub mod etcd;
pub mod mutants;
pub mod redis;
pub mod router;
mod services;
mod target;
pub mod transport;
