//! Sequential consistency (Lamport 1979): one order of all operations must exist that keeps the order of each process
//! and in which every read returns the last write.
//!
//! Unlike linearizability, it ignores real time, and it is not local: keys cannot be checked one by one. If written
//! values are unique, `saturate` first derives constraints that hold in every valid order. They refuse nearly all
//! histories that violate sequential consistency, and guide the `search` otherwise. If values repeat, only the search
//! is used.
//!
//! Nodes are transactions, and a single operation is a transaction of one. So for transactions of several operations
//! this checks strong session serializability.

pub(crate) mod saturate;
pub(crate) mod search;

use std::collections::HashMap;

use crate::access::{MicroKind, Objects, Txns};
use crate::causal::clocks::{Extra, Layout, Order};
use crate::causal::explain::{self, Explanation};
use crate::causal::search::order_edges;
use crate::graph::{Edge, Graph};
use crate::history::{History, Outcome};
use crate::limits::{Meter, Options};
use crate::registers::Registers;
use crate::verdict::{HistoryError, Reason, Refusal, Report, Verdict};
use search::{Blocked, Found, Problem, Why};

/// Checks registers with compare-and-set, one or several (by key).
///
/// # Errors
///
/// An operation other than reads, writes, compare-and-sets and transactions on registers.
pub fn sequential(history: &History, options: &Options) -> Result<Report, HistoryError> {
    let meter = Meter::start(options);
    let txns = Txns::read(history, Objects::Registers)?;
    let verdict = decide(history, &txns, &meter).unwrap_or_else(Verdict::Unknown);
    let mut report = Report::new(txns.or_unknown(verdict));
    report.figures.push(("transactions", txns.len() as u64));
    report.figures.push(("reads and writes", txns.micro_count() as u64));
    report.figures.push(("keys", txns.keys.len() as u64));
    Ok(report)
}

const PROMISE: &str = "sequential consistency";

fn decide(history: &History, txns: &Txns, meter: &Meter) -> Result<Verdict, Reason> {
    let Ok(registers) = Registers::resolve(txns, meter) else {
        let verdict = searched(history, txns, None, usize::MAX, meter)?;
        return Ok(verdict.expect("it does not give up"));
    };
    decide_resolved(history, &registers, meter)
}

/// Decides a history whose reads are matched with their writes.
pub(crate) fn decide_resolved(
    history: &History,
    registers: &Registers,
    meter: &Meter,
) -> Result<Verdict, Reason> {
    let txns = registers.txns;
    if let Some(wrong) = registers.wrong_reads.first() {
        return Ok(Verdict::No(explain::wrong_read(PROMISE, history, registers, wrong)));
    }
    // Most systems do better than they promise, and the order of invocations is nearly valid. So try that first.
    if txns.len() > LARGE {
        let layout = Layout::new(registers, Order::Causal);
        let simple = order_edges(registers, &layout, &Extra::default());
        let known = Some((registers, simple));
        if let Some(Verdict::Yes) = searched(history, txns, known, QUICK_DEAD_ENDS, meter)? {
            return Ok(Verdict::Yes);
        }
    }
    match saturate::saturate(registers, meter)? {
        Ok(edges) => {
            let known = Some((registers, edges));
            Ok(searched(history, txns, known, usize::MAX, meter)?.expect("it does not give up"))
        }
        Err(cycle) => {
            let mut explanation = Explanation::new(history, registers);
            explanation.steps(&cycle);
            let summary = "operations would have to precede each other in a circle";
            Ok(Verdict::No(explanation.refusal(PROMISE, "cycle", summary)))
        }
    }
}

/// From this many transactions on, the search is tried before saturation, and then gives up after `QUICK_DEAD_ENDS`
/// dead ends.
const LARGE: usize = 5_000;
const QUICK_DEAD_ENDS: usize = 200;

/// Runs the search with the known constraints on the order. Returns `None` if it gave up.
fn searched(
    history: &History,
    txns: &Txns,
    known: Option<(&Registers, Vec<Edge>)>,
    max_dead_ends: usize,
    meter: &Meter,
) -> Result<Option<Verdict>, Reason> {
    let (required, optional, edges) = participants(txns, known);
    let order = Graph::new(txns.len(), &edges);
    let (required, optional) = (&required[..], &optional[..]);
    let problem = Problem { txns, required, optional, order: &order, max_dead_ends };
    Ok(match search::search(&problem, meter)? {
        Found::Order(_) => Some(Verdict::Yes),
        Found::Stuck { placed, next } => Some(Verdict::No(stuck(history, txns, placed, &next))),
        Found::GaveUp => None,
    })
}

/// The transactions that must be in the order, those that may be, and the known constraints.
fn participants(
    txns: &Txns,
    known: Option<(&Registers, Vec<Edge>)>,
) -> (Vec<bool>, Vec<bool>, Vec<Edge>) {
    let Some((registers, mut edges)) = known else {
        let is = |wanted: Outcome| txns.txns.iter().map(|txn| txn.outcome == wanted).collect();
        let (required, optional): (Vec<bool>, Vec<bool>) = (is(Outcome::Ok), is(Outcome::Unknown));
        let edges = sessions(txns, |node| required[node] || optional[node]);
        return (required, optional, edges);
    };
    // An unread write of unknown outcome matters only to a refused compare-and-set.
    let refusals = (0..txns.len() as u32)
        .any(|txn| txns.micros(txn).iter().any(|micro| matches!(micro.kind, MicroKind::Not(_))));
    let required = registers.present.clone();
    let optional: Vec<bool> = txns
        .txns
        .iter()
        .zip(&required)
        .map(|(txn, is)| !is && refusals && txn.outcome == Outcome::Unknown)
        .collect();
    let all = sessions(txns, |node| required[node] || optional[node]);
    edges.extend(all.into_iter().filter(|(_, to, _)| optional[*to as usize]));
    (required, optional, edges)
}

/// The session order.
fn sessions(txns: &Txns, takes_part: impl Fn(usize) -> bool) -> Vec<Edge> {
    let mut last: HashMap<i64, u32> = HashMap::new();
    let mut edges = Vec::new();
    for (node, txn) in txns.txns.iter().enumerate().filter(|(node, _)| takes_part(*node)) {
        if let Some(before) = last.insert(txn.process, node as u32) {
            edges.push((before, node as u32, 0));
        }
    }
    edges
}

/// The refusal after a search without result: shows the longest partial order that was found, and what blocked it.
pub(crate) fn stuck(history: &History, txns: &Txns, placed: usize, next: &[Blocked]) -> Refusal {
    let mut evidence =
        vec![format!("the search came as far as {placed} steps; then nothing could be next:")];
    let mut events = Vec::new();
    for blocked in next {
        let record = &txns.txns[blocked.txn as usize];
        let start = record.start as usize;
        let event = history.events.get(record.end as usize).unwrap_or(&history.events[start]);
        let key = if event.key.is_nil() { String::new() } else { format!(" {}", event.key) };
        let place =
            if event.position.line == 0 { String::new() } else { format!(", {}", event.position) };
        let name = txns.keys.name(blocked.key);
        let name = if name.is_nil() { "the register".to_string() } else { name.to_string() };
        let now = txns.values.show(blocked.now);
        let why = match blocked.why {
            Why::Reads(value) => format!("{name} is {now}, not {}", txns.values.show(value)),
            Why::Refused => format!("{name} is {now}, so it would not have been refused"),
            Why::Replaces => format!("somebody still has to read {name} as {now}"),
            Why::Impossible => "it contradicts itself".to_string(),
        };
        let (node, process) = (blocked.txn, record.process);
        let (f, value) = (&event.f, &event.value);
        evidence.push(format!("T{node} (process {process}{place}): {f}{key} {value}: {why}"));
        events.push(start);
    }
    Refusal {
        property: PROMISE.to_string(),
        summary: "no order of the operations explains every read".to_string(),
        evidence,
        events,
    }
}
