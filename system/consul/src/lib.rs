//! Consul's HTTP API without sockets: its requests, its responses, and its rules as functions over a
//! [`Draft`](quorate_store::Draft).
//!
//! | module | contents |
//! |---|---|
//! | [`route`], [`Query`], [`fields`] | the path, the parameters and the JSON body of a request |
//! | [`Filter`] | the expressions of the parameter `filter` |
//! | [`keys`] | where the records are stored, and the index of a result |
//! | [`kv`], [`session`], [`event`] | the rules of entries, locks, sessions and events |
//! | [`registration`], [`render`], [`catalog`] | Consul's form of the records and queries of [`quorate_discovery`] |
//! | [`txn`] | transactions over entries and the catalogue |

#![forbid(unsafe_code)]
#![deny(missing_docs)]

pub mod catalog;
mod error;
pub mod event;
pub mod fields;
mod filter;
pub mod keys;
pub mod kv;
mod query;
pub mod registration;
pub mod render;
pub mod route;
mod shapes;
pub mod txn;

pub use error::{Error, Result, quoted};
pub use filter::Filter;
pub use kv::session;
pub use query::Query;
