//! A model checker for small clusters: it visits every reachable state, and also demonstrates impossibility theorems as
//! runs.
//!
//! The simulator runs random seeds and finds what is likely. This crate visits *every* state that a small cluster of
//! shipped nodes can reach within bounds, and checks the properties of the protocol in each. A violation is reported with
//! a shortest path to it. If there is no violation, the properties hold within the bounds, as far as the model goes.
//!
//! | [`Model`] | nodes | properties |
//! |---|---|---|
//! | [`Bounds`] | [`Raft`](quorate_raft::Raft) | [`invariants`] |
//! | [`paxos::PaxosBounds`] | [`Paxos`](quorate_paxos::decree::Paxos) | [`paxos`] |
//! | [`commit::CommitBounds`] | [`TwoPhase`](quorate_commit::TwoPhase) | [`commit`] |
//!
//! ```
//! use quorate_model::{explore, paxos::PaxosBounds};
//!
//! let report = explore(&PaxosBounds { ballots: 1, ..PaxosBounds::SMALL }, |_, _, _| {});
//! assert!(report.complete && report.found.is_none(), "{report}");
//! ```
//!
//! [`protocol`] makes a model of any other protocol of `quorate_base`.
//!
//! # The model of Raft
//!
//! - **Members** are `Turn<Raft>`, the shipped code. A member takes one step at a time: it processes inputs, its disk
//!   performs the writes, and the messages that depend on them are sent. It may crash during a step. Then any number of
//!   the oldest writes are on the disk, only messages that depend on no later write were sent, and the member restarts
//!   from the disk.
//! - **The network** holds every message that was ever sent. A message may arrive at any time, any number of times, or
//!   never, which covers loss, duplication and reordering without a bound. Messages are removed only if their receiver
//!   can never react to them again. (A network from which a delivery removes the message has *more* states, since it
//!   distinguishes a lost message from a late one.)
//! - **Time** is unconstrained: in each step all timers of the member are due and its leader is stale. A member may
//!   campaign at any moment. Pre-vote and leader stickiness are assumed to be passed, since they exist for liveness and
//!   safety must not depend on them.
//! - **Proposals** go to any leader.
//! - **Membership changes**, where the bounds allow them: any leader is asked at any moment to remove any voter, also
//!   itself, by joint consensus. If there is a learner, it becomes a voter instead once it has caught up.
//!
//! A state contains no member names, times, random numbers or tickets ([`quorate_raft::Raft`]'s `canonical`), so
//! clusters that differ only in the names of members are the same state. Visited states are stored as 128-bit
//! fingerprints. With 10⁸ states, the chance that any two share a fingerprint is about 10⁻²³.
//!
//! # What is checked
//!
//! See [`invariants`]. One of them looks one step ahead: no member without all committed entries *could* be elected. It
//! finds a bug one term before the damage, so three terms suffice for bugs that would need a fourth.
//!
//! # Mutants
//!
//! The checker must be shown to find bugs. In builds with mutants ([`quorate_base::mutant`](mod@quorate_base::mutant)),
//! the same exploration runs with a known bug and must return a counterexample that names the violated property.
//!
//! # Theorems
//!
//! [`theorems`] demonstrates what no protocol can do: an asynchronous network in which no leader is ever elected, a
//! failure detector that must be wrong, and the two sides of a partition.
//!
//! # Limits
//!
//! The model of Raft has no disk that is slower than the next step, so it never sends messages while a leader's own write is
//! pending. It has no heartbeats and therefore no retransmissions (only the next leader sends a lost append again), and
//! no reads, snapshots, leadership transfers and compaction. The simulator covers these. Liveness is not checked.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

pub mod commit;
mod explore;
mod fingerprint;
pub mod invariants;
mod member;
pub mod paxos;
pub mod protocol;
pub mod shards;
mod state;
mod step;
pub mod theorems;
mod walk;

pub use explore::{Counterexample, Model, Report, Visit, explore, explore_while};
pub use invariants::Violation;
pub use state::{Bounds, ClusterState};
pub use step::{Cause, Step};
pub use walk::walk;

// The names of the first release, for programs that use them.
#[doc(hidden)]
pub use {ClusterState as World, Step as Act, Violation as Broken};
