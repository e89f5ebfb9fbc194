//! Checkers for histories of distributed systems: could the answers that clients got come from a system that keeps its
//! promise?
//!
//! A *history* is what clients observed: the invocation of each operation and, if it came, its completion with the
//! answer. A *checker* decides whether a system with a named property could have produced the history: a
//! linearizable register, a causally consistent store, serializable transactions, and so on. The checkers are
//! independent of Quorate. They read histories of any system from memory or from files in the formats of [`read`].
//!
//! # Layout
//!
//! - [`history`]: events, values, and the pairing of invocations with completions.
//! - [`read`]: the file formats. Every error has a line and a column.
//! - [`verdict`]: yes, no or unknown, with the reason.
//! - [`limits`]: bounds on time and memory, and the progress of a running checker.
//! - [`model`]: the registry of checkers by name. Every checker in it is available on the command line.
//! - [`linear`]: linearizability of single objects.
//! - [`sequential`]: sequential consistency.
//! - [`causal`]: causal consistency and the session guarantees.
//! - [`claimed`]: histories in which each answer names its own consistency level.
//! - [`txn`]: isolation of transactions on lists and on registers.
//! - [`watch`]: the events that watchers received, compared with the log.
//! - [`converge`], [`counter`], [`sets`], [`bank`], [`unique_ids`], [`kafka`]: states of replicas, bounds of counters,
//!   and the rules of common tests. Each needs one pass over the history.
//!
//! # Caveats
//!
//! A verdict is about the history, not about the system: a history without a violation proves nothing about the next
//! one. Deciding linearizability is NP-complete (Gibbons and Korach 1997), so every checker works within limits. When
//! they do not suffice, it answers [`Verdict::Unknown`](verdict::Verdict::Unknown) with the reason; it never guesses.
//! It says yes only if the history holds at least one answer that could have contradicted the property.

#![forbid(unsafe_code)]
#![warn(missing_docs)]

mod access;
pub mod bank;
pub mod causal;
pub mod claimed;
pub mod converge;
pub mod counter;
mod graph;
pub mod history;
mod json;
pub mod kafka;
pub mod limits;
pub mod linear;
pub mod model;
mod pairs;
pub mod read;
mod registers;
pub mod sequential;
pub mod sets;
pub mod txn;
pub mod unique_ids;
pub mod verdict;
pub mod watch;
