//! A model of one client and four replicas in three regions. Each answer follows from the seed, the time and the route, so all strategies meet the same network.

use std::collections::BTreeMap;
use std::time::Duration;

use quorate_balance::Instant;
use quorate_balance::adaptive::{Answer, Chooser, Consistency, Preferences, Route};
use quorate_base::Dice;

pub const PREFERENCES: &str = "linearizable<20ms,1s-old<5ms,any";
pub const REPLICAS: [&str; 4] = ["leader", "follower", "us-follower", "asia-reader"];
/// One minute of reads.
pub const READS: u64 = 3_000;
const EVERY_MS: u64 = 20;
/// A request without an answer fails after this time.
const TIMEOUT: Duration = Duration::from_secs(2);

/// The network at one moment, in milliseconds and for each replica. `CUT` loses all messages.
#[derive(Clone, Copy)]
pub struct Network {
    to_client: [u64; 4],
    to_leader: [u64; 4],
    /// How far the state of the replica is behind.
    lag: [u64; 4],
}

const CUT: u64 = 1_000_000;
/// The round trip of the leader to a majority.
const MAJORITY: u64 = 2;
const EUROPE: Network =
    Network { to_client: [1, 2, 80, 200], to_leader: [0, 2, 80, 200], lag: [0; 4] };
const ASIA: Network = Network { to_client: [200, 200, 150, 2], ..EUROPE };

/// A name, and the network in each second.
pub type Scenario = (&'static str, fn(u64) -> Network);

pub const SCENARIOS: [Scenario; 9] = [
    ("near the leader", |_| EUROPE),
    ("near a read replica", |_| ASIA),
    ("far from all", |_| Network { to_client: [120, 120, 90, 140], ..EUROPE }),
    ("the near replica lags", |_| Network { lag: [0, 0, 0, 3_000], ..ASIA }),
    ("latency near the limit", |_| Network {
        to_client: [16, 17, 4, 200],
        to_leader: [0, 2, 20, 200],
        ..EUROPE
    }),
    ("two near replicas lag in turns", |second| {
        let lag = if second % 20 < 10 { [0, 0, 3_000, 0] } else { [0, 0, 0, 3_000] };
        Network { to_client: [80, 80, 2, 3], lag, ..EUROPE }
    }),
    ("the client moves midway", |second| if second < 30 { ASIA } else { EUROPE }),
    ("the leader is slow for 20 s", |second| match second {
        20..40 => Network { to_client: [60, 2, 80, 200], to_leader: [0, 60, 80, 200], ..EUROPE },
        _ => EUROPE,
    }),
    ("a partition of 20 s", |second| match second {
        20..40 => Network {
            to_client: [CUT, CUT, 3, 200],
            to_leader: [0, 2, CUT, 200],
            lag: [0, 0, (second - 19) * 1_000, 0],
        },
        _ => Network { to_client: [12, 13, 3, 200], to_leader: [0, 2, 20, 200], ..EUROPE },
    }),
];

/// As a member answers: if its state is too old for the request, it asks the leader and waits for the missing writes.
fn answer(scenario: Scenario, seed: u64, now: Instant, route: Route) -> Option<Answer> {
    let Network { to_client, to_leader, lag } = scenario.1(now.0 / 1_000_000_000);
    let at = route.replica;
    let mut dice = Dice::new(seed).fork(now.0).fork(at as u64);
    let confirmation = to_leader[at] + MAJORITY + lag[at];
    let age = Duration::from_millis(confirmation + dice.below(100));
    let (milliseconds, consistency, age) = match route.consistency {
        Consistency::Bounded(most) if age <= most => (to_client[at], Consistency::Any, age),
        Consistency::Any => (to_client[at], Consistency::Any, age),
        Consistency::Linearizable | Consistency::Sequential | Consistency::Bounded(_) => {
            (to_client[at] + confirmation, Consistency::Linearizable, Duration::ZERO)
        }
    };
    // Up to 20 % of jitter, and one answer in a hundred takes five times as long.
    let spike = if dice.chance(10_000) { 5 } else { 1 };
    let latency = Duration::from_micros(milliseconds * dice.between(1_000, 1_200) * spike);
    (latency < TIMEOUT).then_some(Answer { latency, consistency, staleness: Some(age) })
}

fn start_of(read: u64) -> Instant {
    Instant::from_millis(read * EVERY_MS)
}

fn preferences() -> Preferences {
    PREFERENCES.parse().expect("the text is valid")
}

/// The mean utility of each fixed route over these seeds, best first.
pub fn fixed(scenario: Scenario, seeds: &[u64]) -> Vec<(Route, f64)> {
    let preferences = preferences();
    let mean = |route| {
        let reads = seeds.iter().flat_map(|seed| (0..READS).map(move |read| (*seed, read)));
        let answers =
            reads.filter_map(|(seed, read)| answer(scenario, seed, start_of(read), route));
        let sum: f64 = answers.map(|answer| preferences.utility(&answer)).sum();
        (route, sum / (READS as usize * seeds.len()) as f64)
    };
    let mut all: Vec<_> = Chooser::new(4).routes(&preferences).into_iter().map(mean).collect();
    all.sort_by(|one, other| other.1.total_cmp(&one.1));
    all
}

enum Event {
    Start(u64),
    /// The patience of this read with its last route has ended.
    Impatient(u64),
    /// A route has answered a read, or a probe.
    Answered(Option<u64>, Route, Option<Answer>),
}

/// The mean utility of adaptive reads that begin without measurements, and the number of requests for each read.
pub fn adaptive(scenario: Scenario, seed: u64) -> (f64, f64) {
    let (preferences, mut chooser) = (preferences(), Chooser::new(4));
    let mut events: BTreeMap<_, _> =
        (0..READS).map(|read| ((start_of(read), read), Event::Start(read))).collect();
    // The routes that each unfinished read has tried.
    let mut open: BTreeMap<u64, Vec<Route>> = BTreeMap::new();
    let (mut sum, mut requests) = (0.0, 0);
    while let Some(((now, _), event)) = events.pop_first() {
        let read = match event {
            Event::Start(read) => read,
            Event::Impatient(read) => {
                let Some(tried) = open.get(&read) else { continue };
                chooser.record(tried[tried.len() - 1], None);
                read
            }
            Event::Answered(read, route, answer) => {
                chooser.record(route, answer);
                if let (Some(read), Some(answer)) = (read, answer)
                    && open.remove(&read).is_some()
                {
                    let latency = now.since(start_of(read));
                    sum += preferences.utility(&Answer { latency, ..answer });
                }
                continue;
            }
        };
        let (tried, waited) = (open.entry(read).or_default(), now.since(start_of(read)));
        let Some(plan) = chooser.choose(now, &preferences, waited, tried) else { continue };
        tried.push(plan.route);
        let probes = plan.probes.into_iter().map(|route| (None, route));
        for (read, route) in probes.chain([(Some(read), plan.route)]) {
            let answer = answer(scenario, seed, now, route);
            let at = now + answer.map_or(TIMEOUT, |answer| answer.latency);
            requests += 1;
            events.insert((at, READS + 2 * requests), Event::Answered(read, route, answer));
        }
        events.insert((now + plan.patience, READS + 2 * requests + 1), Event::Impatient(read));
    }
    (sum / READS as f64, requests as f64 / READS as f64)
}
