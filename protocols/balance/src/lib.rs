//! Load balancing: which of several equal servers gets the next request, and why.
//!
//! A [`Balancer`] knows a list of backends. [`pick`](Balancer::pick) chooses one for a request, and
//! [`finish`](Balancer::finish) tells it how the request ended. It sends nothing itself.
//!
//! Replicas that differ in how current their data is are not equal servers: [`adaptive`] chooses among them.
//!
//! # Which policy
//!
//! | policy | looks at | good for | source |
//! |---|---|---|---|
//! | [`RoundRobin`](Policy::RoundRobin) | nothing | equal backends, equal requests | |
//! | [`SmoothWeighted`](Policy::SmoothWeighted) | weights | backends of known size | nginx |
//! | [`LeastConnections`](Policy::LeastConnections) | running requests | long requests of different length | nginx, HAProxy |
//! | [`LeastLatency`](Policy::LeastLatency) | latency and running requests | backends that slow down: the usual choice | Finagle; Mitzenmacher, 2001 |
//! | [`RingHash`](Policy::RingHash) | the key | caches and sessions at the backend | Karger et al., 1997 |
//!
//! # The rules
//!
//! 1. *A retry goes elsewhere*: the caller lists the backends that a request was sent to, and none of
//!    them is picked again.
//! 2. *A backend that fails several times in a row is ejected* for a pause. One success ends the
//!    ejection, one more failure after the pause renews it. Requests from before the ejection prove
//!    nothing, in either direction.
//! 3. *All rather than none*: when too many backends are ejected, the balancer ignores ejections
//!    ([`Fallback::Panic`]). The few others could not carry the load, and would fail next. It also does
//!    so for a request that was sent to all healthy ones before.
//! 4. *An error is not fast.* The latency of a backend doubles with each failure, however quickly it
//!    came.
//! 5. *Nobody is forgotten*: a bad latency fades with time, and a new backend gets one request first.
//! 6. *Clients differ*: each starts at a random point of its turns, so that a thousand new clients do
//!    not meet at one backend.
//! 7. *A backend that leaves keeps its running requests.* They still count when it returns.
//!
//! # Left out, and what that costs
//!
//! - Each client balances what it sees, and does not know what others send. This is why `LeastLatency`
//!   compares two random backends instead of all: the best of all would be the best for every client,
//!   and they would overload it together (Mitzenmacher, "How Useful Is Old Information?", 2000).
//! - Nothing checks an idle backend. After its pause an ejected one gets its usual part of the requests
//!   until one of them fails.
//! - Ejection counts failures in a row. A backend that fails every second request stays, though
//!   [`LeastLatency`](Policy::LeastLatency) avoids it.
//! - A popular key overloads its backend under [`RingHash`](Policy::RingHash).
//!   [`BoundedLoad`](quorate_ring::BoundedLoad) spreads it.
//! - A pick takes time in proportion to the number of backends: it looks at each.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

pub mod adaptive;
mod backend;
mod balancer;
mod error;
pub mod mutants;
mod policy;
mod reason;

pub use backend::Backend;
pub use balancer::{Balancer, Ejection, Health, Pick};
pub use error::BalanceError;
pub use policy::Policy;
pub use quorate_base::{Instant, NodeId};
pub use reason::{Choice, Fallback, Reason};
