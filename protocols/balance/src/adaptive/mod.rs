//! Adaptive reads: which replica to ask, and at which consistency (Pileus; Terry et al., "Consistency-Based Service Level Agreements for Cloud Storage", 2013).
//!
//! A read lists its [`Preferences`]. A [`Route`] is a replica together with one of the listed consistencies. The [`Chooser`] keeps the last answers of each
//! route, and sends nothing itself.
//!
//! # The rules
//!
//! 1. *The route with the greatest expected utility gets the read.* The expected utility is the mean utility of the route's last answers, under the
//!    preferences of this read. A failure is worth 0. Among equal routes the fastest one wins.
//! 2. *Only the answers since the last change count.* A mean over few answers drops a good route after a run of bad luck, and a mean over many follows changes
//!    slowly. So the mean covers up to 64 answers, but it ends where they differ by more than chance explains (Hoeffding's bound, as in ADWIN: Bifet and
//!    Gavaldà, 2007). A route that stops answering loses its reads after four failures.
//! 3. *A read does not wait for one replica.* After the [patience](Plan::patience) of a plan, the caller records a failure and asks a further route. The
//!    first answer that meets a preference ends the read.
//! 4. *Unused routes are probed*, each once a second. A route is probed more often while it has few answers, or has lately done better than the chosen one.
//!    The first read probes all routes, and each later read at most one. No read waits for a probe.
//! 5. *The answer decides which preference was met*, and the prediction does not.
//!
//! # Left out, and what that costs
//!
//! - Pileus predicts staleness from the timestamps of replicas. Here each answer reports its staleness, so no clocks are compared, and a lagging replica is
//!   noticed one answer later.
//! - Measurements do not depend on the key or on the size of its value.
//! - A client that reads rarely chooses from old measurements.

mod preferences;

pub use preferences::{Answer, Consistency, Preference, PreferenceError, Preferences};

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use quorate_base::{Instant, mutant};

/// How many answers of a route are kept.
const WINDOW: usize = 64;
/// Two parts of the answers differ if chance explains their difference with a probability below e⁻⁷, about 1 in 1,000.
const SIGNIFICANCE: f64 = 7.0;
/// A route is probed when nobody has asked it for this long.
const PROBE_AFTER: Duration = Duration::from_secs(1);
/// The same for a route that may be better than the chosen one.
const PROBE_PROMISING_AFTER: Duration = Duration::from_millis(20);
/// A route may be better if one of this many last answers was clearly better, or if it has fewer answers.
const LATELY: usize = 3;
/// The shortest time-out of a route whose preference accepts any latency.
const PATIENCE: Duration = Duration::from_millis(250);
/// The expected utility of a route without answers, as a share of the best utility that it can reach. So it is asked before routes that only fail.
const UNMEASURED: f64 = 1e-6;
/// The most consistencies whose measurements are kept, because each age is a consistency of its own.
const MAX_CONSISTENCIES: usize = 32;

/// A replica, and the consistency to ask it for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Route {
    /// The number of the replica, from 0.
    pub replica: usize,
    /// The consistency of the request.
    pub consistency: Consistency,
}

/// Where to send a read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Plan {
    /// The route with the greatest expected utility.
    pub route: Route,
    /// How long to wait for this route before a further one is asked.
    pub patience: Duration,
    /// The routes to measure in the background.
    pub probes: Vec<Route>,
}

/// What is known about a route.
#[derive(Clone, Debug, Default)]
struct History {
    /// When the route was last chosen or probed.
    asked: Instant,
    /// The last answers, newest first. `None` is a failure.
    answers: VecDeque<Option<Answer>>,
}

/// What a route promises for one read.
struct Rating {
    route: Route,
    /// Means of equal utilities differ in the last bits of an `f64`, which must not decide between routes.
    utility: f32,
    /// The greatest utility of the last few answers; `None` if there are fewer.
    lately: Option<f64>,
    latency: Option<Duration>,
}

/// How many of these utilities, newest first, have come since the last change of the route.
fn since_change(utilities: &[f64]) -> usize {
    let (mut least, mut most, mut sum) = (f64::MAX, 0.0_f64, 0.0);
    for utility in utilities {
        (least, most, sum) = (least.min(*utility), most.max(*utility), sum + utility);
    }
    if least >= most || mutant!(ADAPTIVE_921_CHANGES_NOT_DETECTED) {
        return utilities.len();
    }
    let (all, mut newer_sum, mut clearest) = (utilities.len() as f64, 0.0, (SIGNIFICANCE, None));
    for count in 1..utilities.len() {
        let (newer, older) = (count as f64, all - count as f64);
        newer_sum += utilities[count - 1];
        let difference = (newer_sum / newer - (sum - newer_sum) / older) / (most - least);
        let evidence = 2.0 * newer * older / all * difference * difference;
        if evidence > clearest.0 {
            clearest = (evidence, Some(count));
        }
    }
    clearest.1.map_or(utilities.len(), |count| since_change(&utilities[..count]))
}

/// The best preference that a route can still meet.
fn aim(preferences: &Preferences, route: Route, waited: Duration) -> Option<Preference> {
    let consistency = route.consistency;
    let staleness = if let Consistency::Bounded(age) = consistency { Some(age) } else { None };
    let met = preferences.met(&Answer { latency: waited, consistency, staleness })?;
    Some(preferences.entries()[met])
}

/// Chooses routes from measured answers. See the [module](self).
///
/// ```
/// use quorate_balance::Instant;
/// use quorate_balance::adaptive::{Answer, Chooser, Consistency, Preferences, Route};
/// use std::time::Duration;
///
/// let preferences: Preferences = "linearizable<20ms,any".parse()?;
/// let (mut chooser, now) = (Chooser::new(2), Instant(0));
/// // Both replicas are far from the leader, and replica 1 is near the client.
/// for route in chooser.routes(&preferences) {
///     let local = [40, 1][route.replica];
///     let latency = Duration::from_millis(local + if route.consistency == Consistency::Any { 0 } else { 80 });
///     chooser.record(route, Some(Answer { latency, consistency: route.consistency, staleness: None }));
/// }
/// let plan = chooser.choose(now, &preferences, Duration::ZERO, &[]).unwrap();
/// assert_eq!(plan.route, Route { replica: 1, consistency: Consistency::Any });
/// # Ok::<(), quorate_balance::adaptive::PreferenceError>(())
/// ```
#[derive(Clone, Debug)]
pub struct Chooser {
    replicas: usize,
    histories: BTreeMap<Route, History>,
}

impl Chooser {
    /// A chooser over this many replicas, without measurements.
    pub fn new(replicas: usize) -> Chooser {
        Chooser { replicas, histories: BTreeMap::new() }
    }

    /// All routes that a read can take.
    pub fn routes(&self, preferences: &Preferences) -> Vec<Route> {
        let mut routes: Vec<Route> = Vec::new();
        for &Preference { consistency, .. } in preferences.entries() {
            if routes.iter().all(|route| route.consistency != consistency) {
                routes.extend((0..self.replicas).map(|replica| Route { replica, consistency }));
            }
        }
        routes
    }

    /// Chooses a route for a read that has `waited` for the routes in `tried`. `None` if all routes were tried.
    pub fn choose(
        &mut self,
        now: Instant,
        preferences: &Preferences,
        waited: Duration,
        tried: &[Route],
    ) -> Option<Plan> {
        let waited =
            if mutant!(ADAPTIVE_922_WAITED_TIME_IGNORED) { Duration::ZERO } else { waited };
        let left = self.routes(preferences).into_iter().filter(|route| !tried.contains(route));
        let ratings: Vec<_> = left.map(|route| self.rate(route, preferences, waited)).collect();
        let best = ratings.iter().min_by(|one, other| {
            let [one_time, other_time] = [one, other].map(|it| it.latency.unwrap_or(Duration::MAX));
            other.utility.total_cmp(&one.utility).then(one_time.cmp(&other_time))
        })?;
        let route = best.route;
        let limit = aim(preferences, route, waited).and_then(|aim| aim.latency);
        let usual = best.latency.unwrap_or_default().saturating_mul(2);
        let patience = limit.map_or(PATIENCE, |limit| limit - waited).max(usual);
        self.history(route).asked = now;
        let probes = if tried.is_empty() { self.probes(now, &ratings, best) } else { Vec::new() };
        Some(Plan { route, patience, probes })
    }

    fn rate(&self, route: Route, preferences: &Preferences, waited: Duration) -> Rating {
        let answers = self.histories.get(&route).map(|history| &history.answers);
        let Some(answers) = answers.filter(|answers| !answers.is_empty()) else {
            let utility =
                aim(preferences, route, waited).map_or(0.0, |aim| aim.utility * UNMEASURED);
            return Rating { route, utility: utility as f32, lately: None, latency: None };
        };
        let utility_of = |answer: &Option<Answer>| {
            let later = |it: Answer| Answer { latency: it.latency.saturating_add(waited), ..it };
            answer.map_or(0.0, |answer| preferences.utility(&later(answer)))
        };
        let utilities: Vec<f64> = answers.iter().map(utility_of).collect();
        let count = since_change(&utilities);
        let utility = (utilities[..count].iter().sum::<f64>() / count as f64) as f32;
        let lately = utilities.get(..LATELY).map(|last| last.iter().copied().fold(0.0, f64::max));
        // The least of a few latencies ignores a single slow answer.
        let latency = answers.iter().take(LATELY).flatten().map(|answer| answer.latency).min();
        Rating { route, utility, lately, latency }
    }

    fn probes(&mut self, now: Instant, ratings: &[Rating], best: &Rating) -> Vec<Route> {
        let asked = |rating: &Rating| self.histories.get(&rating.route).map(|it| it.asked);
        let is_due = |rating: &&Rating| {
            let is_promising = rating.lately.is_none_or(|it| it > 1.1 * f64::from(best.utility));
            let pause = if is_promising { PROBE_PROMISING_AFTER } else { PROBE_AFTER };
            asked(rating).is_some_and(|at| now.since(at) >= pause)
                && !mutant!(ADAPTIVE_923_NO_PROBES)
        };
        let oldest = ratings.iter().filter(is_due).min_by_key(|rating| asked(rating));
        let new = ratings.iter().filter(|rating| asked(rating).is_none());
        let probes: Vec<Route> = new.chain(oldest).map(|rating| rating.route).collect();
        for route in &probes {
            self.history(*route).asked = now;
        }
        probes
    }

    /// Records the answer of a route. `None` means that the route has failed, or has used up its patience.
    pub fn record(&mut self, route: Route, answer: Option<Answer>) {
        if answer.is_none() && mutant!(ADAPTIVE_924_FAILURES_FORGOTTEN) {
            return;
        }
        let history = self.history(route);
        history.answers.push_front(answer);
        history.answers.truncate(WINDOW);
    }

    fn history(&mut self, route: Route) -> &mut History {
        let is_full = self.histories.len() >= self.replicas * MAX_CONSISTENCIES;
        if is_full && !self.histories.contains_key(&route) {
            let oldest = self.histories.iter().min_by_key(|(_, history)| history.asked);
            if let Some((&oldest, _)) = oldest {
                self.histories.remove(&oldest);
            }
        }
        self.histories.entry(route).or_default()
    }
}
