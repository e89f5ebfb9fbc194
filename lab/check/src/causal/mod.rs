//! Causal consistency and the session guarantees, for registers whose written values are unique.
//!
//! Under causal consistency, a client that sees an effect also sees its causes. Three different properties have this
//! name. Bouajjani, Enea, Guerraoui and Hamza (POPL 2017) distinguish them and reduce each to a few *bad patterns*,
//! which this module searches for:
//!
//! | model | property | bad patterns |
//! |---|---|---|
//! | `causal` | CC: no read contradicts its causal past | CyclicCO, WriteCOInitRead, ThinAirRead, WriteCORead |
//! | `causal-convergence` | CCv: also, all clients agree on one order of concurrent writes | those of CC, and CyclicCF |
//! | `causal-memory` | CM: CC, and each session can arrange what it knows in one order | those of CC, and WriteHBInitRead, CyclicHB |
//!
//! CCv and CM are both stronger than CC, and neither includes the other. A last-writer-wins store provides CCv. The
//! session guarantees in `sessions` are parts of CCv. Nodes may be transactions of several reads and writes; then CCv
//! is what AWDIT and dbcop call (transactional) causal consistency. Each process is one session.

pub(crate) mod clocks;
pub(crate) mod explain;
mod memory;
pub(crate) mod patterns;
pub(crate) mod search;
mod sessions;

use crate::access::{Objects, Txns};
use crate::history::History;
use crate::limits::{Meter, Options};
use crate::registers::Registers;
use crate::verdict::{HistoryError, Reason, Report, Verdict};
use clocks::Order;
use search::Case;
use sessions::Guarantee;

/// The property to check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Promise {
    Weak,
    Convergence,
    Memory,
    Session(Guarantee),
}

impl Promise {
    fn name(self) -> &'static str {
        match self {
            Promise::Weak => "causal consistency",
            Promise::Convergence => "causal convergence",
            Promise::Memory => "causal memory",
            Promise::Session(Guarantee::ReadYourWrites) => "read your writes",
            Promise::Session(Guarantee::MonotonicReads) => "monotonic reads",
            Promise::Session(Guarantee::MonotonicWrites) => "monotonic writes",
            Promise::Session(Guarantee::WritesFollowReads) => "writes follow reads",
            Promise::Session(Guarantee::Pipelined) => "pipelined RAM",
        }
    }
}

/// Weak causal consistency (CC).
///
/// # Errors
///
/// An operation other than reads, writes and transactions on registers. This holds for all checkers of this module.
pub fn causal(history: &History, options: &Options) -> Result<Report, HistoryError> {
    check(history, options, Promise::Weak)
}

/// Causal convergence (CCv).
///
/// # Errors
///
/// As [`causal`].
pub fn causal_convergence(history: &History, options: &Options) -> Result<Report, HistoryError> {
    check(history, options, Promise::Convergence)
}

/// Causal memory (CM).
///
/// # Errors
///
/// As [`causal`].
pub fn causal_memory(history: &History, options: &Options) -> Result<Report, HistoryError> {
    check(history, options, Promise::Memory)
}

/// Read your writes.
///
/// # Errors
///
/// As [`causal`].
pub fn read_your_writes(history: &History, options: &Options) -> Result<Report, HistoryError> {
    check(history, options, Promise::Session(Guarantee::ReadYourWrites))
}

/// Monotonic reads.
///
/// # Errors
///
/// As [`causal`].
pub fn monotonic_reads(history: &History, options: &Options) -> Result<Report, HistoryError> {
    check(history, options, Promise::Session(Guarantee::MonotonicReads))
}

/// Monotonic writes, as observed by sessions with monotonic reads.
///
/// # Errors
///
/// As [`causal`].
pub fn monotonic_writes(history: &History, options: &Options) -> Result<Report, HistoryError> {
    check(history, options, Promise::Session(Guarantee::MonotonicWrites))
}

/// Writes follow reads, as observed by sessions with monotonic reads.
///
/// # Errors
///
/// As [`causal`].
pub fn writes_follow_reads(history: &History, options: &Options) -> Result<Report, HistoryError> {
    check(history, options, Promise::Session(Guarantee::WritesFollowReads))
}

/// Read your writes, monotonic reads and monotonic writes together.
///
/// # Errors
///
/// As [`causal`].
pub fn pipelined_ram(history: &History, options: &Options) -> Result<Report, HistoryError> {
    check(history, options, Promise::Session(Guarantee::Pipelined))
}

fn check(history: &History, options: &Options, promise: Promise) -> Result<Report, HistoryError> {
    let meter = Meter::start(options);
    let read = Txns::read(history, Objects::Registers)?;
    let txns = match promise {
        Promise::Session(_) => read.flattened(),
        Promise::Weak | Promise::Convergence | Promise::Memory => read,
    };
    let verdict = Registers::resolve(&txns, &meter)
        .and_then(|registers| decide_resolved(history, &registers, promise, &meter))
        .unwrap_or_else(Verdict::Unknown);
    let mut report = Report::new(txns.or_unknown(verdict));
    report.figures.push(("transactions", txns.len() as u64));
    report.figures.push(("reads and writes", txns.micro_count() as u64));
    report.figures.push(("keys", txns.keys.len() as u64));
    Ok(report)
}

/// Decides a history whose reads are matched with their writes.
pub(crate) fn decide_resolved(
    history: &History,
    registers: &Registers,
    promise: Promise,
    meter: &Meter,
) -> Result<Verdict, Reason> {
    let name = promise.name();
    if let Some(wrong) = registers.wrong_reads.first() {
        return Ok(Verdict::No(explain::wrong_read(name, history, registers, wrong)));
    }
    if let Promise::Session(guarantee) = promise {
        let found = sessions::decide(registers, guarantee, meter)?;
        return Ok(found.map_or(Verdict::Yes, |(pattern, case)| {
            Verdict::No(explain::pattern(name, history, registers, case.as_ref(), &pattern))
        }));
    }
    let case = match Case::new(registers, Order::Causal, meter)? {
        Ok(case) => case,
        Err(pattern) => {
            return Ok(Verdict::No(explain::pattern(name, history, registers, None, &pattern)));
        }
    };
    let found = match promise {
        Promise::Weak => case.weak(None, meter)?,
        Promise::Convergence => case.convergent(meter)?,
        Promise::Memory => case.memory(meter)?,
        Promise::Session(_) => unreachable!("decided above"),
    };
    Ok(found.map_or(Verdict::Yes, |pattern| {
        Verdict::No(explain::pattern(name, history, registers, Some(&case), &pattern))
    }))
}
