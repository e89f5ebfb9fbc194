//! Checks a history for linearizability: splits it into parts, decides them on several threads, and builds the report.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use super::describe;
use super::page::{self, Subject};
use super::search::{Bounds, Outcome, Search, Stop};
use super::shrink::shrink;
use super::spec::{Object, Part};
use crate::history::{History, Operation};
use crate::limits::{Meter, Options};
use crate::verdict::{HistoryError, Reason, Refusal, Report, Verdict};

/// The least number of operations per thread. For fewer, starting a thread costs more than it saves.
const OPERATIONS_PER_THREAD: usize = 2_000;

/// The most configurations per part in the first round. So a hard part cannot delay the refusal of an easy one, and the
/// first refused part does not depend on the speed of the threads.
const STEPS_FIRST: u64 = 20_000;

/// The time limit for finding a small explanation.
const EXPLAIN: Duration = Duration::from_secs(5);

/// The decision about a part.
#[derive(Clone, Debug)]
enum Decision {
    Linearizable,
    Refused,
    /// Not decided within the steps of the first round.
    Postponed,
    Undecided(Reason),
}

/// Checks a history of one kind of object.
///
/// # Errors
///
/// An event that the object does not support, or events that cannot be paired.
pub fn check<S: Object>(history: &History, options: &Options) -> Result<Report, HistoryError> {
    let meter = Meter::start(options);
    let operations = history.operations()?;
    let mut parts = S::read(history, &operations)?;
    for part in &mut parts {
        part.spec.learn(&part.items);
    }
    let count: usize = parts.iter().map(|part| part.items.len()).sum();
    options.gauge.start(count as u64);
    let checker = Checker { parts: &parts, meter, options, configurations: AtomicUsize::new(0) };
    let decisions = checker.decide_all(count);
    let (verdict, page) = checker.verdict(&decisions, history, &operations);
    let figures = vec![
        ("operations", count as u64),
        ("parts", parts.len() as u64),
        ("configurations", checker.configurations.load(Ordering::Relaxed) as u64),
    ];
    Ok(Report { verdict, figures, page })
}

struct Checker<'a, S: Object> {
    parts: &'a [Part<S>],
    meter: Meter,
    options: &'a Options,
    configurations: AtomicUsize,
}

impl<S: Object> Checker<'_, S> {
    /// Decides the parts in two rounds. Some decisions may be missing if a part is refused.
    fn decide_all(&self, count: usize) -> Vec<Decision> {
        let mut decisions = vec![Decision::Postponed; self.parts.len()];
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let threads = cores.min(self.parts.len()).min(count / OPERATIONS_PER_THREAD).max(1);
        for steps in [STEPS_FIRST, u64::MAX] {
            self.round(&mut decisions, threads, steps);
            if decisions.iter().any(|decision| matches!(decision, Decision::Refused)) {
                break;
            }
        }
        decisions
    }

    /// Decides the postponed parts in order, up to the first refused one.
    fn round(&self, decisions: &mut Vec<Decision>, threads: usize, steps: u64) {
        let is_postponed = |decision: &Decision| matches!(decision, Decision::Postponed);
        let open: Vec<usize> =
            (0..decisions.len()).filter(|place| is_postponed(&decisions[*place])).collect();
        let shared = Mutex::new(decisions);
        let (next, refused) = (AtomicUsize::new(0), AtomicUsize::new(usize::MAX));
        let work = || {
            while let Some(place) = open.get(next.fetch_add(1, Ordering::Relaxed)) {
                if *place > refused.load(Ordering::Relaxed) {
                    return;
                }
                let decision = self.decide(&self.parts[*place], threads, steps);
                if matches!(decision, Decision::Refused) {
                    refused.fetch_min(*place, Ordering::Relaxed);
                }
                shared.lock().expect("no checker panics with the lock")[*place] = decision;
            }
        };
        std::thread::scope(|scope| {
            for _ in 1..threads {
                scope.spawn(work);
            }
            work();
        });
    }

    fn decide(&self, part: &Part<S>, share: usize, steps: u64) -> Decision {
        let count = part.items.len() as u64;
        if let Some(is_linearizable) = part.spec.shortcut(&part.items) {
            self.options.gauge.add(count);
            return if is_linearizable { Decision::Linearizable } else { Decision::Refused };
        }
        let gauge = Some(&*self.options.gauge).filter(|_| steps == u64::MAX);
        let bounds = Bounds { meter: &self.meter, share, steps, gauge };
        let mut search = Search::new(&part.spec, &part.items, bounds);
        let outcome = search.run();
        if outcome != Outcome::Stopped(Stop::Steps) {
            self.options.gauge.add(count.saturating_sub(search.reported() as u64));
        }
        self.configurations.fetch_add(search.configurations(), Ordering::Relaxed);
        match outcome {
            Outcome::Linearizable(_) => Decision::Linearizable,
            Outcome::Impossible => Decision::Refused,
            Outcome::Stopped(Stop::Limit(reason)) => Decision::Undecided(reason),
            Outcome::Stopped(Stop::Steps) => Decision::Postponed,
        }
    }

    /// The verdict on the history, and the HTML page if requested. One refused part refuses the history, even if other
    /// parts are undecided.
    fn verdict(
        &self,
        decisions: &[Decision],
        history: &History,
        operations: &[Operation],
    ) -> (Verdict, Option<String>) {
        let is_refused = |decision: &Decision| matches!(decision, Decision::Refused);
        if let Some(place) = decisions.iter().position(is_refused) {
            return self.refusal(&self.parts[place], history, operations);
        }
        let undecided = decisions.iter().enumerate().find_map(|(place, decision)| match decision {
            Decision::Undecided(reason) => Some((place, reason.clone())),
            Decision::Linearizable | Decision::Refused => None,
            Decision::Postponed => unreachable!("the second round postpones nothing"),
        });
        let largest = (0..self.parts.len()).max_by_key(|place| self.parts[*place].items.len());
        let place = undecided.as_ref().map(|(place, _)| *place).or(largest);
        let has_answers = self.parts.iter().any(|part| {
            part.items.iter().any(|item| item.is_known() && part.spec.is_answer(&item.op))
        });
        let verdict = undecided.map_or(Verdict::Yes, |(_, reason)| Verdict::Unknown(reason));
        let verdict = verdict.if_checked(has_answers);
        let page = place.filter(|_| self.options.page).map(|place| {
            let part = &self.parts[place];
            let (title, summary) = match &verdict {
                Verdict::Unknown(reason) => ("Undecided", format!("Undecided: {reason}.")),
                Verdict::Yes | Verdict::No(_) => {
                    let (parts, count) = (self.parts.len(), part.items.len());
                    let largest = format!("The largest of {parts} parts{}", about(part));
                    let which = if parts == 1 { "The whole".to_owned() } else { largest };
                    ("Linearizable", format!("{which}: {count} operations."))
                }
            };
            let (verdict, summary) = (title, summary.as_str());
            page::draw(&Subject { history, operations, part, core: &[], verdict, summary })
        });
        (verdict, page)
    }

    fn refusal(
        &self,
        part: &Part<S>,
        history: &History,
        operations: &[Operation],
    ) -> (Verdict, Option<String>) {
        let about = about(part);
        let property = "linearizability".to_owned();
        let count = part.items.len();
        if !self.options.explain {
            let summary =
                format!("{count} operations{about} have no order that explains their answers");
            let refusal = Refusal { property, summary, evidence: Vec::new(), events: Vec::new() };
            return (Verdict::No(refusal), None);
        }
        let limits = Options { time: Some(self.explain_time()), ..self.options.clone() };
        let (places, _) = shrink(&part.spec, &part.items, &Meter::start(&limits));
        let core: Vec<&Operation> =
            places.iter().map(|place| &operations[part.items[*place].operation]).collect();
        let few = match core.len() {
            1 => format!("1 operation{about} has no place"),
            few => format!("{few} operations{about} have no order"),
        };
        let others = match count - core.len() {
            0 => String::new(),
            1 => ", wherever the other one is put".to_owned(),
            others => format!(", wherever the other {others} are put"),
        };
        let summary = format!("{few} that explains the answers{others}");
        let page = self.options.page.then(|| {
            let (core, verdict) = (places.as_slice(), "Not linearizable");
            let summary = format!("{summary}.");
            page::draw(&Subject { history, operations, part, core, verdict, summary: &summary })
        });
        let evidence = core.iter().map(|operation| describe::line(history, operation)).collect();
        let events = core.iter().map(|operation| operation.start).collect();
        (Verdict::No(Refusal { property, summary, evidence, events }), page)
    }

    /// The time limit for finding a smaller explanation.
    fn explain_time(&self) -> Duration {
        self.options.time.map_or(EXPLAIN, |limit| limit.min(EXPLAIN))
    }
}

fn about<S: Object>(part: &Part<S>) -> String {
    if part.key.is_nil() { String::new() } else { format!(" on key {}", part.key) }
}

/// The earlier name of [`check`].
#[deprecated = "use `check`"]
pub fn judge<S: Object>(history: &History, options: &Options) -> Result<Report, HistoryError> {
    check::<S>(history, options)
}
