//! The services of a member.
//!
//! [`streams`], [`discovery`] and [`configuration`] keep their records in keys, and their rules are pure crates. [`ids`] makes unique ids.
//! [`shards`] coordinates keyspaces of several groups, and [`cut`] and [`backup`] read keyspaces at one moment. [`admin`] creates and moves
//! keyspaces. [`condition`] and [`monitor`] watch over the members.
//!
//! This crate is a layer of `quorate-server`. Its items are no API for other programs, and change between releases.

#![forbid(unsafe_code)]
#![cfg_attr(test, allow(clippy::disallowed_methods, clippy::disallowed_types))]
// The proof that the future of a call is `Send` reaches down into the state engine.
#![recursion_limit = "256"]

pub mod admin;
pub mod backup;
pub mod condition;
pub mod configuration;
pub mod cut;
pub mod discovery;
pub mod ids;
pub mod monitor;
pub mod shards;
pub mod streams;
