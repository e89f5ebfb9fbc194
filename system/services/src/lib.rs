//! The services of a member.
//!
//! [`streams`], [`discovery`] and [`configuration`] keep their records in keys, and their rules are pure crates.
//! [`ids`] makes unique ids. [`shards`] coordinates keyspaces of several groups, and [`cut`] and [`backup`] read
//! keyspaces at one moment. [`admin`] creates and moves keyspaces. [`condition`] and [`monitor`] watch over the
//! members.
//!
//! - **Streams.** The leader decides all waiting appends on one view, and commits them as one transaction that compares
//!   only the head of the log (`streams/sequencer.rs`). A subscription is a position that reads pages.
//! - **Discovery.** Every member keeps an index of the service catalogue in memory, and runs the checks that were
//!   registered at it. Only changes of health go through the log. A waiting query is woken only by changes of its own
//!   topic.
//! - **Ids.** Worker numbers and their reserved time are a record of group 0. A member makes ids without the log while
//!   its reservation lasts.
//! - **Shards** are strong keyspaces that belong together. The coordinator is `async` code over one trait, which
//!   `shards/reach.rs` implements. `shards/upkeep.rs` resolves old locks, moves keys and spreads leaders.
//! - **Ledgers** run in the host. [`ledger`] serves their calls from published states, and keeps their records in the
//!   catalogue.
//! - **Placement.** The leader of group 0 moves the keyspaces whose members differ from those that zones and weights
//!   choose (`admin/rebalance.rs`).
//! - **Corruption.** `condition/corruption.rs` decides when members compare their states, raises the alarm, and takes a
//!   wrong member out of service.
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
pub mod ledger;
pub mod monitor;
pub mod mutants;
pub mod shards;
pub mod streams;
