//! Tests the laboratory: reintroduces known bugs one at a time and requires that each is found.
//!
//! A test laboratory that finds no bugs may just be unable to. So bugs that other projects shipped are kept as
//! *mutants* ([`quorate_base::mutant`](mod@quorate_base::mutant)). This crate runs tests with one of them switched on
//! until it is found. A mutant counts as found only if a check names the property that it breaks. Assertions in the
//! product do not count (those that would trigger first are switched off), and neither does a panic or a run that never
//! ends.
//!
//! # Where a mutant is searched for
//!
//! In these kinds of runs (`run_kind.rs`), cheap ones first, each with a limited number of seeds:
//!
//! 1. **random schedules**: five Raft members with an adversarial order of steps;
//! 2. **Raft simulations**: five members of the shipped Raft on the shipped log, with simulated disks and network,
//!    checked by the properties of the Raft paper;
//! 3. **server simulations**: three nodes with their stores and clients, checked by a naive store;
//! 4. **stories**: the golden story about the mutant's bug, which expects the behaviour that the mutant breaks. Some
//!    bugs only cost time or messages, so no check of results can find them, but their story can;
//! 5. **rules** (`rule.rs`, `keyspace_rules.rs`): one decision of a protocol, or a few of one member, for bugs that need a rare
//!    coincidence in a simulation.
//!
//! Besides, `lab/model` must find five of the mutants by exploring all states of small clusters.
//!
//! The binary of this crate prints how many seeds each mutant took. The same seeds also run without the mutant and must
//! show no violation.
//!
//! # Why a crate of its own
//!
//! This is the only crate that switches mutants on. In a build without mutants it does nothing. `cargo xtask mutants`
//! builds it with `--cfg quorate_mutants`.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

#[cfg(quorate_mutants)]
pub mod hunt;
#[cfg(quorate_mutants)]
mod keyspace_rules;
#[cfg(quorate_mutants)]
pub mod protocol;
#[cfg(quorate_mutants)]
pub mod rule;
#[cfg(quorate_mutants)]
pub mod run_kind;
#[cfg(quorate_mutants)]
pub mod story;
#[cfg(quorate_mutants)]
pub mod table;
