//! The state machine of the checks that one member runs.
//!
//! The monitor compares what it has observed with what the catalogue stores, and reports the differences. So a report that was
//! lost, or whose outcome is unknown, needs no handling: the difference remains and is reported again.

use crate::error::{Error, require};
use crate::index::Index;
use crate::record::{Check, DEFAULT_TIMEOUT_MS, MEMBER_CHECK, Probe, Status, Stored, cut};
use quorate_base::{Instant, mutant};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// The most probes that run at once. Further ones wait.
pub const MAX_RUNNING_PROBES: usize = 256;

/// The most checks in one report. Their records must fit into one request.
const REPORT_CHECKS: usize = 16;

/// A probe that the host must run. The host passes its result to [`Monitor::finish`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Attempt {
    /// The id of the check.
    pub check: String,
    /// What to run.
    pub probe: Probe,
    /// The time after which the probe has failed.
    pub timeout: Duration,
    /// An HTTP probe follows redirects.
    pub follows_redirects: bool,
    serial: u64,
}

/// The observed state of a check. The fields are those of [`Check`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs)]
pub struct Outcome {
    pub status: Status,
    pub detected: bool,
    pub output: String,
}

/// What a member must write, with [`report`](crate::catalogue::report).
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Report {
    pub(crate) node: String,
    /// The revision of the check that says whether the member is up.
    pub(crate) member_check: i64,
    /// Checks, each with the revision of its record and its new state.
    pub(crate) outcomes: Vec<(String, i64, Outcome)>,
    /// Checks that were critical for so long that their instances are deregistered.
    pub(crate) expired: Vec<(String, i64)>,
    /// The member is up again.
    pub(crate) up: bool,
}

#[derive(Clone, Debug)]
struct State {
    stored: Arc<Stored<Check>>,
    /// `None` before the first result.
    observed: Option<Outcome>,
    /// The start of the next probe, or the end of the TTL.
    due: Instant,
    /// The serial number of the probe whose result counts.
    running: Option<u64>,
    successes: u32,
    failures: u32,
    critical_since: Option<Instant>,
}

impl State {
    fn new(now: Instant, stored: Arc<Stored<Check>>) -> State {
        let due = now + ttl(&stored).unwrap_or_default();
        let (observed, running, critical_since) = (None, None, None);
        State { stored, observed, due, running, successes: 0, failures: 0, critical_since }
    }

    /// The observed state, if it must be written.
    fn change(&self) -> Option<&Outcome> {
        self.observed.as_ref().filter(|observed| {
            (observed.status, observed.detected) != (self.stored.status, self.stored.detected)
                || (mutant!(DISCOVERY_808_OUTPUT_IS_LOGGED)
                    && observed.output != self.stored.output)
        })
    }

    fn is_expired(&self, now: Instant) -> bool {
        let after = Duration::from_millis(self.stored.definition.deregister_after_ms);
        let is_critical = self.observed.as_ref().is_some_and(|it| it.status == Status::Critical);
        let is_over = self.critical_since.is_some_and(|since| now >= since + after);
        !after.is_zero() && !self.stored.instance.is_empty() && is_critical && is_over
    }

    /// The status after one more result, by the thresholds of the check.
    fn count(&mut self, result: Status, is_down: bool) -> Status {
        let rules = &self.stored.definition;
        let current = self.observed.as_ref().map_or(self.stored.status, |it| it.status);
        if result != Status::Critical {
            (self.successes, self.failures) = (self.successes.saturating_add(1), 0);
            let is_enough = self.successes >= rules.successes_before_passing;
            return if is_enough { result } else { current.max(result) };
        }
        (self.successes, self.failures) = (0, self.failures.saturating_add(1));
        // The instances of a member that is down are not served. A failing one must not return with the member.
        if self.failures >= rules.failures_before_critical || is_down {
            Status::Critical
        } else if (1..=self.failures).contains(&rules.failures_before_warning) {
            current.max(Status::Warning)
        } else {
            current
        }
    }
}

fn ttl(check: &Check) -> Option<Duration> {
    let Probe::Ttl { ttl_ms } = check.definition.probe else { return None };
    Some(Duration::from_millis(ttl_ms))
}

/// The checks of one member.
///
/// ```
/// use quorate_base::Instant;
/// use quorate_discovery::{Index, Monitor};
/// let mut monitor = Monitor::new("n1", 1);
/// monitor.sync(Instant(0), &Index::default());
/// assert!(monitor.tick(Instant(0)).is_empty() && monitor.report(Instant(0)).is_none());
/// ```
#[derive(Clone, Debug, Default)]
pub struct Monitor {
    node: String,
    member: u64,
    checks: BTreeMap<String, State>,
    member_check: i64,
    is_down: bool,
    serial: u64,
    running: BTreeSet<u64>,
}

impl Monitor {
    /// The monitor of the member with this node name and id. It has no checks until [`Monitor::sync`].
    pub fn new(node: &str, member: u64) -> Monitor {
        Monitor { node: node.into(), member, ..Monitor::default() }
    }

    /// The number of checks that the member runs.
    pub fn count(&self) -> usize {
        self.checks.len()
    }

    /// Takes the checks of the node from the index. Call it whenever the node or its checks have changed.
    pub fn sync(&mut self, now: Instant, index: &Index) {
        let is_mine = index.node(&self.node).is_some_and(|node| node.member == self.member);
        let member_check = index.check(&self.node, MEMBER_CHECK).filter(|_| is_mine);
        let revision = member_check.map_or(0, |check| check.modified);
        self.is_down = member_check.is_some_and(|check| check.status != Status::Passing);
        let went_down = std::mem::replace(&mut self.member_check, revision) != revision
            && self.is_down
            && !mutant!(DISCOVERY_809_OLD_RESULTS_REVIVE);
        let runs = |check: &&Arc<Stored<Check>>| {
            is_mine && check.monitored && check.definition.probe != Probe::None
        };
        let mut old = std::mem::take(&mut self.checks);
        for stored in index.checks_on(&self.node).filter(runs) {
            let same = old.remove(&stored.id).filter(|state| {
                state.stored.created == stored.created
                    && state.stored.probes_like(stored)
                    && state.stored.instance == stored.instance
            });
            let mut state = same.unwrap_or_else(|| State::new(now, stored.clone()));
            state.stored = stored.clone();
            state.critical_since =
                (stored.status == Status::Critical).then(|| state.critical_since.unwrap_or(now));
            // The service may have ended while the member was down. So probes start again, and TTLs end at once.
            if went_down {
                (state.observed, state.running, state.due) = (None, None, now);
            }
            self.checks.insert(stored.id.clone(), state);
        }
    }

    /// Ends the TTLs that are over, and returns the probes that must start.
    pub fn tick(&mut self, now: Instant) -> Vec<Attempt> {
        let is_due = |state: &&mut State| state.due <= now && state.running.is_none();
        let mut due: Vec<&mut State> = self.checks.values_mut().filter(is_due).collect();
        due.sort_by_key(|state| state.due);
        let mut attempts = Vec::new();
        for state in due {
            if let Some(ttl) = ttl(&state.stored) {
                let output = match self.is_down {
                    true => "no heartbeat since the member was down".to_owned(),
                    false => format!("TTL expired: no heartbeat for {ttl:?}"),
                };
                state.observed = Some(Outcome { status: Status::Critical, detected: true, output });
                state.due = Instant(u64::MAX);
            } else if self.running.len() < MAX_RUNNING_PROBES {
                let rules = &state.stored.definition;
                self.serial += 1;
                self.running.insert(self.serial);
                state.running = Some(self.serial);
                state.due = now + Duration::from_millis(rules.interval());
                let timeout = Some(rules.timeout_ms).filter(|ms| *ms > 0);
                attempts.push(Attempt {
                    check: state.stored.id.clone(),
                    probe: rules.probe.clone(),
                    timeout: Duration::from_millis(timeout.unwrap_or(DEFAULT_TIMEOUT_MS)),
                    follows_redirects: state.stored.follows_redirects(),
                    serial: self.serial,
                });
            }
        }
        attempts
    }

    /// Takes the result of a probe. The result is ignored if the check was replaced or deleted meanwhile.
    pub fn finish(&mut self, attempt: &Attempt, result: Status, output: &str) {
        self.running.remove(&attempt.serial);
        let Some(state) = self.checks.get_mut(&attempt.check) else { return };
        if state.running != Some(attempt.serial) && !mutant!(DISCOVERY_810_OLD_PROBE_COUNTS) {
            return;
        }
        state.running = None;
        let status = state.count(result, self.is_down);
        let detected = status == Status::Critical;
        state.observed = Some(Outcome { status, detected, output: cut(output) });
    }

    /// Takes a heartbeat of a TTL check. Returns true if it changes the stored state, which then needs a [`Monitor::report`].
    pub fn heartbeat(
        &mut self,
        now: Instant,
        check: &str,
        status: Status,
        output: &str,
    ) -> Result<bool, Error> {
        let state = self.checks.get_mut(check).ok_or_else(|| Error::NoCheck(check.into()))?;
        let ttl = ttl(&state.stored);
        require(ttl.is_some(), || format!("the check {check:?} has no TTL"))?;
        state.due = now + ttl.unwrap_or_default();
        state.observed = Some(Outcome { status, detected: false, output: cut(output) });
        Ok(state.change().is_some())
    }

    /// The newest result of a check, whose output may be newer than the stored one.
    pub fn observed(&self, check: &str) -> Option<&Outcome> {
        self.checks.get(check)?.observed.as_ref()
    }

    /// The report for one check alone; `None` if its observed state is stored.
    pub fn report_of(&self, check: &str) -> Option<Report> {
        let state = self.checks.get(check)?;
        let outcomes = vec![(check.into(), state.stored.modified, state.change()?.clone())];
        Some(Report { outcomes, ..self.empty_report() })
    }

    fn empty_report(&self) -> Report {
        Report { node: self.node.clone(), member_check: self.member_check, ..Report::default() }
    }

    /// What must be written next, if anything.
    pub fn report(&self, now: Instant) -> Option<Report> {
        let mut report = self.empty_report();
        for (id, state) in &self.checks {
            if report.outcomes.len() + report.expired.len() == REPORT_CHECKS {
                break;
            } else if let Some(outcome) = state.change() {
                report.outcomes.push((id.clone(), state.stored.modified, outcome.clone()));
            } else if state.is_expired(now) {
                report.expired.push((id.clone(), state.stored.modified));
            }
        }
        let is_stored = report.outcomes.is_empty() && report.expired.is_empty();
        // A TTL that has begun since the member went down belongs to a new registration, which needs no heartbeat yet.
        let is_new = |state: &State| ttl(&state.stored).is_some() && state.due > now;
        let is_checked =
            self.checks.values().all(|state| state.observed.is_some() || is_new(state))
                || mutant!(DISCOVERY_811_UP_BEFORE_CHECKS);
        report.up = self.is_down && is_stored && is_checked;
        (report.up || !is_stored).then_some(report)
    }
}
