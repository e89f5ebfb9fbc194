//! What every call needs, whichever face it comes through. Each step has one mechanism, so that a new face or service
//! cannot forget it.
//!
//! | step | module |
//! |---|---|
//! | who calls | [`known`], [`token`], [`identity`]; what a caller has opened ends with its [`login`] |
//! | may they | [`admission`] with the table of [`rights`], then [`access`] for keys; only then the [`quota`] of the keyspace |
//! | where does it run | [`keyspace`] has the handles ([`service`]) and chooses the replica; [`route`] reaches other members |
//! | is there room | [`mod@write`] checks the quotas and the [`space`] on the disk |
//! | what may it cost | [`large`] answers reserve memory from the [`budget`] before they are built |
//! | what happened | [`outcome`], [`errors`], [`audit`], [`trace`], [`load`] |
//!
//! A change of a service is a pure function over a draft. `write/transact.rs` commits it if nothing that it has read
//! has changed. Deletions of services pass quotas and the NOSPACE alarm. A range that only spans their records under
//! `/quorate/` leaves them out.
//!
//! The response to a range in key order is never in memory as a whole. Its length is known from sums that every write
//! updates, or from a first read on a thread of low priority. HTTP/2 then asks for one chunk after the other.
//!
//! The users of group 0 judge the calls to all keyspaces (`access/users.rs`). The checks of rights also note which key
//! a request uses, so every service is counted for the dashboard without code of its own.
//!
//! This crate is a layer of `quorate-server`. Its items are no API for other programs, and change between releases.

#![forbid(unsafe_code)]
#![cfg_attr(test, allow(clippy::disallowed_methods, clippy::disallowed_types))]
// The proof that the future of a call is `Send` reaches down into the state engine.
#![recursion_limit = "256"]

pub mod access;
pub mod admission;
pub mod audit;
pub mod budget;
pub mod confirmed;
pub mod convert;
pub mod errors;
pub mod follow;
pub mod identity;
pub mod items;
pub mod keyspace;
pub mod known;
pub mod large;
pub mod load;
pub mod login;
pub mod metrics_page;
pub mod mutants;
pub mod outcome;
pub mod placement;
pub mod quota;
pub mod rights;
pub mod route;
pub mod service;
pub mod session;
pub mod space;
pub mod token;
pub mod version;
pub mod write;

pub use quorate_trace as trace;
