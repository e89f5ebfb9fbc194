//! A catalogue of services with health checks, in the keys of a strong keyspace.
//!
//! # What it promises
//!
//! - Only changes go through the log. A heartbeat or a check result that confirms the stored status writes nothing.
//! - An instance that was killed leaves the answers and does not come back by itself: not through a late check result, and not
//!   when the member that checks it returns.
//! - Every query has the revision at which its own result last changed. That revision is at least 1 and never falls.
//! - When most instances of a service vanish at once, the last known set is served for a bounded time, and the answer says so.
//!
//! # The parts
//!
//! - [`Node`], [`Instance`] and [`Check`] are the records. They carry what the records of Consul's catalogue do.
//! - [`catalogue`] has the changes, as functions over a [`Draft`](quorate_store::Draft).
//! - [`Index`] answers queries from memory. The events of the keys feed it. [`Protection`] sets when it keeps vanished instances.
//! - [`Monitor`] is the state machine of the checks of one member. It says which probes to start and what to write.
//! - [`Policy`] says which addresses a probe may reach.
//!
//! # The rules
//!
//! 1. A check belongs to the member at which it was registered. A [`Report`] names the revisions of the records that the member
//!    knew, and has no effect if they have changed.
//! 2. The leader marks a member as down, which makes all instances of that member critical. Only the member marks itself as up,
//!    and only after it has run each of its checks again and stored the results.
//! 3. An instance and its checks have the same lease, so they end in one revision.
//!
//! # Left out
//!
//! Deleted records leave no tombstones in the keyspace. So an index that is loaded from the keys gives every query the revision of
//! the load, and a blocked client gets one answer without a change after a restart of its member. No member takes over the checks
//! of another: their targets are often reachable from that machine only.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

pub mod catalogue;
mod error;
mod index;
pub mod keys;
mod monitor;
#[doc(hidden)]
pub mod mutants;
mod policy;
mod protection;
mod query;
mod record;

pub use error::Error;
pub use index::Index;
pub use monitor::{Attempt, MAX_RUNNING_PROBES, Monitor, Outcome, Report};
pub use policy::{Network, Policy, Refusal};
pub use protection::Protection;
pub use query::{Entry, Resolved, Select, Topic};
pub use record::*;
