//! Checks the levels that promise an order of operations, with the checkers of linearizability, sequential consistency and
//! causal consistency.
//!
//! Each checker gets the reads that claim its level, and the writes. A write with a weaker claim takes part as one of
//! unknown outcome that belongs to no session: a read may return it, and no read has to.

use std::collections::{HashMap, HashSet};

use super::Level;
use super::format::Access;
use crate::access::{Objects, Txns};
use crate::causal::search::Link;
use crate::causal::{self, Promise};
use crate::graph::{Edge, Graph};
use crate::history::{Event, History, Value};
use crate::limits::{Meter, Options};
use crate::linear::{self, register::Register};
use crate::registers::Registers;
use crate::sequential;
use crate::verdict::{HistoryError, Reason, Verdict};

/// A history with the limits for all of its checks together.
pub(super) struct Orders<'a> {
    pub history: &'a History,
    pub options: &'a Options,
    pub meter: Meter,
}

/// Some operations as a history of plain registers.
struct Part<'a> {
    history: History,
    /// For each event its index in the whole history.
    origins: Vec<usize>,
    /// The operations in the order of their invocations, which is how the checkers number them.
    accesses: Vec<&'a Access<'a>>,
    level: Level,
}

impl Orders<'_> {
    pub(super) fn linearizable(&self, keyspace: &[&Access]) -> Result<Verdict, HistoryError> {
        let part = self.part(&[keyspace], Level::Linearizable);
        let options = Options { time: self.meter.time_left(), page: false, ..self.options.clone() };
        let verdict = linear::check::<Register>(&part.history, &options)?.verdict;
        Ok(match (verdict, self.options.time) {
            (Verdict::Unknown(Reason::Time { .. }), Some(limit)) => {
                Verdict::Unknown(Reason::Time { limit })
            }
            (verdict, _) => part.translated(verdict),
        })
    }

    pub(super) fn sequential(&self, keyspace: &[&Access]) -> Result<Verdict, HistoryError> {
        self.part(&[keyspace], Level::Sequential).decide(&self.meter, sequential::decide_resolved)
    }

    pub(super) fn causal_together(
        &self,
        keyspaces: &[&[&Access]],
    ) -> Result<Verdict, HistoryError> {
        self.causal(keyspaces, Promise::Weak)
    }

    pub(super) fn convergent(&self, keyspace: &[&Access]) -> Result<Verdict, HistoryError> {
        self.causal(&[keyspace], Promise::Convergence)
    }

    fn causal(&self, keyspaces: &[&[&Access]], promise: Promise) -> Result<Verdict, HistoryError> {
        self.part(keyspaces, Level::Causal).decide(&self.meter, |history, registers, meter| {
            causal::decide_resolved(history, registers, promise, meter)
        })
    }

    /// The operations of these keyspaces that matter for a level.
    fn part<'a>(&self, keyspaces: &[&[&'a Access<'a>]], level: Level) -> Part<'a> {
        let all = || keyspaces.iter().flat_map(|accesses| accesses.iter().copied());
        let is_held = |access: &Access| match level == Level::Causal && !access.is_write {
            // A linearizable read need not see the causal writes of its session.
            true => access.claim.level == level,
            false => access.claim.level <= level,
        };
        let reads = all().filter(|access| !access.is_write && is_held(access));
        let returned: HashSet<_> = reads.map(|read| (read.key, read.value)).collect();
        let is_returned = |it: &Access| it.is_write && returned.contains(&(it.key, it.value));
        let mut accesses: Vec<_> = all().filter(|it| is_held(it) || is_returned(it)).collect();
        accesses.sort_by_key(|access| access.operation.start);
        let source = &self.history.events;
        let used: HashSet<i64> = all().map(|it| source[it.operation.start].process).collect();
        let mut unused = (0..).filter(|process| !used.contains(process));
        let mut events = Vec::new();
        for access in &accesses {
            let (start, value) = (access.operation.start, access.value.clone());
            let argument = if access.is_write { value.clone() } else { Value::Nil };
            let mut invoke = Event { value: argument, ..source[start].clone() };
            match access.answer() {
                Some(end) if is_held(access) => {
                    let key = access.key.clone();
                    events.push((end, Event { key, value, ..source[end].clone() }));
                }
                // The write stays open, so its process could not go on.
                Some(_) => invoke.process = unused.next().expect("the numbers do not end"),
                None => {}
            }
            events.push((start, invoke));
        }
        events.sort_by_key(|(origin, _)| *origin);
        let (origins, events) = events.into_iter().unzip();
        Part { history: History::new(events), origins, accesses, level }
    }
}

impl Part<'_> {
    /// Runs a checker with the sessions, and at the sequential level with the real-time order of linearizable operations.
    fn decide(
        &self,
        meter: &Meter,
        checker: impl Fn(&History, &Registers, &Meter) -> Result<Verdict, Reason>,
    ) -> Result<Verdict, HistoryError> {
        let txns = Txns::read(&self.history, Objects::Registers)?;
        let verdict = Registers::resolve(&txns, meter).and_then(|mut registers| {
            let (sessions, mut edges) = self.sessions();
            if self.level == Level::Sequential {
                edges.extend(self.real_time(meter)?);
            }
            (registers.sessions, registers.earlier) = (sessions, Graph::new(txns.len(), &edges));
            checker(&self.history, &registers, meter)
        });
        Ok(self.translated(verdict.unwrap_or_else(Verdict::Unknown)))
    }

    /// The session of each operation. A write of unknown outcome gets a session of its own, and an edge to the operation
    /// before it.
    fn sessions(&self) -> (Vec<i64>, Vec<Edge>) {
        let (mut sessions, mut edges, mut last) = (Vec::new(), Vec::new(), HashMap::new());
        for (node, access) in (0u32..).zip(&self.accesses) {
            let is_held = access.claim.level <= self.level;
            if is_held && access.is_answered() {
                last.insert(access.session, node);
                sessions.push(access.session as i64);
                continue;
            }
            let before = last.get(&access.session).filter(|_| is_held);
            edges.extend(before.map(|before| (node, *before, Link::Session as u32)));
            sessions.push(-1 - i64::from(node));
        }
        (sessions, edges)
    }

    /// Edges from each linearizable operation to those that completed before it, without edges that follow from others.
    fn real_time(&self, meter: &Meter) -> Result<Vec<Edge>, Reason> {
        let mut events = Vec::new();
        for (node, access) in self.accesses.iter().enumerate() {
            if access.claim.level == Level::Linearizable {
                events.push((access.operation.start, node));
                events.extend(access.answer().map(|end| (end, node)));
            }
        }
        events.sort_unstable();
        // `latest` has the completed operations that precede no other completed one.
        let (mut edges, mut latest) = (Vec::new(), Vec::<usize>::new());
        for (event, node) in events {
            let operation = &self.accesses[node].operation;
            if event == operation.start {
                let edge = |before: &usize| (node as u32, *before as u32, Link::RealTime as u32);
                edges.extend(latest.iter().map(edge));
                meter.check(edges.len() * size_of::<Edge>())?;
            } else {
                latest.retain(|before| !self.accesses[*before].operation.precedes(operation));
                latest.push(node);
            }
        }
        Ok(edges)
    }

    /// Makes a refusal name the events of the whole history.
    fn translated(&self, mut verdict: Verdict) -> Verdict {
        if let Verdict::No(refusal) = &mut verdict {
            refusal.events.iter_mut().for_each(|event| *event = self.origins[*event]);
        }
        verdict
    }
}
