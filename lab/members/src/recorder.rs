//! The record of a run: its trace with the log lines of all members, its counters, and its first violation.

use quorate_base::{Dice, NodeId};
use quorate_env::Instant;
use quorate_sim::oracles::Violation;
use quorate_sim::swarm::Plan;
use quorate_sim::trace::{Trace, What};
use std::collections::BTreeMap;
use std::fmt::{Debug, Write as _};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Metadata, Subscriber, span};

/// Takes a lock. A world has one thread, and ends after a panic.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

pub struct Recorder {
    begun: Instant,
    nodes: u64,
    /// The computer whose task runs.
    running: AtomicU64,
    has_failed: AtomicBool,
    record: Mutex<Record>,
}

#[derive(Default)]
struct Record {
    trace: Trace,
    counts: BTreeMap<&'static str, u64>,
    violation: Option<Violation>,
    /// The member that was elected last in each group.
    leaders: BTreeMap<u64, u64>,
    is_closed: bool,
}

impl Recorder {
    pub fn new(plan: &Plan, keeps_events: bool) -> Recorder {
        let mut record = Record::default();
        if keeps_events {
            record.trace.attach();
        }
        Recorder {
            begun: Instant::now(),
            nodes: plan.nodes,
            running: 0.into(),
            has_failed: false.into(),
            record: record.into(),
        }
    }

    /// The virtual time.
    pub fn elapsed(&self) -> Duration {
        self.begun.elapsed()
    }

    /// Random numbers that depend on nothing but a label and a time. One more use of them changes no others.
    pub fn dice(&self, label: u64, at: Instant) -> Dice {
        Dice::new(Dice::new(label).next_u64() ^ (at - self.begun).as_nanos() as u64)
    }

    /// Says whose log lines follow.
    pub fn enter(&self, node: u64) {
        self.running.store(node, Relaxed);
    }

    /// True for a member of the first cluster.
    pub fn shows(&self, node: u64) -> bool {
        (1..=self.nodes).contains(&node)
    }

    /// Adds an event. `content` stands for the label in the hash.
    pub fn add(&self, node: u64, what: What, content: u64, label: impl FnOnce() -> String) {
        let (at, mut record) = (quorate_base::Instant(0) + self.elapsed(), lock(&self.record));
        if !record.is_closed {
            record.trace.add(at, self.shows(node).then_some(NodeId(node)), what, content, label);
        }
    }

    /// Adds an event without a label.
    pub fn note(&self, node: u64, what: What) {
        self.add(node, what, 0, String::new);
    }

    pub fn crashed(&self, node: u64, power: bool) {
        self.note(node, What::Crash { power });
        self.count("ended processes", 1);
    }

    pub fn count(&self, what: &'static str, times: u64) {
        if times > 0 {
            *lock(&self.record).counts.entry(what).or_default() += times;
        }
    }

    /// The leader of one of the groups, mostly of the newest one.
    pub fn leader(&self, dice: &mut Dice) -> Option<u64> {
        let leaders = &lock(&self.record).leaders;
        let skipped = if dice.below(2) == 0 { 0 } else { dice.below(leaders.len().max(1) as u64) };
        leaders.values().rev().nth(skipped as usize).copied()
    }

    /// Ends the run.
    pub fn fail(&self, violation: Violation) {
        lock(&self.record).violation.get_or_insert(violation);
        self.has_failed.store(true, Relaxed);
    }

    pub fn has_failed(&self) -> bool {
        self.has_failed.load(Relaxed)
    }

    /// Ignores all further events.
    pub fn close(&self) {
        lock(&self.record).is_closed = true;
    }

    pub fn finish(&self) -> (Trace, BTreeMap<&'static str, u64>, Option<Violation>) {
        let Record { trace, counts, violation, .. } = std::mem::take(&mut *lock(&self.record));
        (trace, counts, violation)
    }
}

/// Adds the log lines of the members and the operations of the clients to the trace.
pub struct Logs(pub Arc<Recorder>);

/// The fields of a line about the leader of a group.
#[derive(Default)]
struct Election {
    group: u64,
    term: u64,
    leads: Option<bool>,
}

impl Visit for Election {
    fn record_u64(&mut self, field: &Field, value: u64) {
        match field.name() {
            "group" => self.group = value,
            "term" => self.term = value,
            _ => {}
        }
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.leads = self.leads.or((field.name() == "leads").then_some(value));
    }

    fn record_debug(&mut self, _: &Field, _: &dyn Debug) {}
}

impl Subscriber for Logs {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event()
            && *metadata.level() <= Level::INFO
            && metadata.target().starts_with("quorate")
    }

    fn max_level_hint(&self) -> Option<tracing::level_filters::LevelFilter> {
        Some(Level::INFO.into())
    }

    fn event(&self, event: &Event<'_>) {
        let (node, mut election) = (self.0.running.load(Relaxed), Election::default());
        event.record(&mut election);
        if election.leads == Some(true) && self.0.shows(node) {
            lock(&self.0.record).leaders.insert(election.group, node);
            self.0.count("elections", 1);
        }
        let role = election.leads.filter(|_| election.group == 0);
        let what = role.map_or(What::Note, |leads| What::Role {
            leads,
            term: election.term,
            leader: None,
        });
        self.0.add(node, what, event.metadata().line().unwrap_or(0).into(), || {
            let mut line = String::new();
            event.record(&mut |field: &Field, value: &dyn Debug| {
                let _ = if field.name() == "message" {
                    write!(line, "{value:?}")
                } else {
                    write!(line, " {field}={value:?}")
                };
            });
            line
        });
    }

    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }

    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}

    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}

    fn enter(&self, _: &span::Id) {}

    fn exit(&self, _: &span::Id) {}
}
