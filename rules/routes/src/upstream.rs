//! The instances of one target, and the choice among them.
//!
//! The balancer knows load and failures. Zones, slow start and trends are preferences on top of it: the instances that
//! they would avoid are named to the balancer as already tried.

use crate::Route;
use quorate_balance::{Backend, Balancer, Health, Pick, Policy};
use quorate_base::{Dice, Instant, NodeId, mutant};
use quorate_detector::Trend;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Latencies are averaged over this time, so that single slow answers make no trend.
const SAMPLE: Duration = Duration::from_millis(500);
/// The number of averages that make a trend.
const SAMPLES: usize = 6;
/// An instance is avoided for this time if its trend reaches the time limit within this time.
const HORIZON: Duration = Duration::from_secs(10);
/// The sum to which greater weights are scaled. The ring of the hash policy grows with it.
const WEIGHT: u64 = 4_096;

/// A server that can take the requests of a target.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Instance {
    /// `HOST:PORT`. All gateways derive the same place on the hash ring from it.
    pub address: String,
    /// Its share of the requests.
    pub weight: u32,
    /// Its zone, or empty.
    pub zone: String,
    /// It speaks only TLS.
    pub needs_tls: bool,
}

impl Instance {
    /// An instance with the weight 1.
    pub fn new(address: impl Into<String>) -> Instance {
        Instance { address: address.into(), weight: 1, ..Instance::default() }
    }
}

/// A hash that is equal in all builds: FNV-1a, mixed by one step of the dice.
pub fn hash(bytes: &[u8]) -> u64 {
    let step = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3);
    Dice::new(bytes.iter().fold(0xcbf2_9ce4_8422_2325, step)).next_u64()
}

/// What a gateway knows about an instance.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct InstanceState {
    /// The instance.
    pub instance: Arc<Instance>,
    /// Its running requests.
    pub running: u32,
    /// `healthy`, `ejected`, `slowing` or `starting`.
    pub condition: &'static str,
}

#[derive(Debug)]
struct Known {
    instance: Arc<Instance>,
    /// The end of its slow start.
    warm: Instant,
    trend: Trend,
    /// The current sample: its beginning, the sum of its latencies, and their number.
    sample: (Instant, Duration, u32),
    avoided_until: Instant,
}

#[derive(Debug)]
pub struct Upstream {
    route: Arc<Route>,
    /// The zone of the gateway, or empty.
    zone: String,
    pub balancer: Balancer,
    known: BTreeMap<NodeId, Known>,
}

impl Upstream {
    pub fn new(route: Arc<Route>, zone: &str, seed: u64) -> Upstream {
        let policy = route.policy.unwrap_or(Policy::LeastLatency);
        let balancer = Balancer::new(policy, route.ejection, seed);
        Upstream { route, zone: zone.to_owned(), balancer, known: BTreeMap::new() }
    }

    pub fn len(&self) -> usize {
        self.known.len()
    }

    /// Whether one of the instances is not among these.
    pub fn has_other(&self, tried: &[NodeId]) -> bool {
        self.known.keys().any(|node| !tried.contains(node))
    }

    /// Replaces the instances. What was learned about those that stay is kept.
    pub fn set(&mut self, now: Instant, instances: &[Instance]) {
        let warm = if self.known.is_empty() { now } else { now + self.route.slow_start };
        let mut before = std::mem::take(&mut self.known);
        for instance in instances.iter().filter(|it| it.weight > 0).take(8 * WEIGHT as usize) {
            let (node, instance) = (NodeId(hash(instance.address.as_bytes())), instance.clone());
            let instance = Arc::new(instance);
            self.known.entry(node).or_insert_with(|| match before.remove(&node) {
                Some(known) => Known { instance, ..known },
                None => Known {
                    instance,
                    warm,
                    trend: Trend::new(SAMPLES).expect("the window is long enough"),
                    sample: (now, Duration::ZERO, 0),
                    avoided_until: now,
                },
            });
        }
        let weight = |known: &Known| u64::from(known.instance.weight);
        let total = self.known.values().map(weight).sum::<u64>().max(WEIGHT);
        let backend = |(node, known): (&NodeId, &Known)| Backend {
            node: *node,
            weight: (weight(known) * WEIGHT / total).max(1) as u32,
        };
        let backends = self.known.iter().map(backend);
        self.balancer.set_backends(backends).expect("different nodes with a limited weight");
    }

    /// The instances that a request should avoid for other reasons than ejection.
    fn unwanted(&self, now: Instant, dice: &mut Dice) -> Vec<NodeId> {
        // A key must not change its instance by chance.
        let ramps = self.route.hash_key.is_none() && !mutant!(ROUTES_1205_NO_SLOW_START);
        let window = self.route.slow_start.as_millis() as u64;
        let mut is_unwanted = |known: &Known| {
            let left = (known.warm.since(now).as_millis() as u64).min(window * 9 / 10);
            now < known.avoided_until || ramps && left > 0 && dice.below(window) < left
        };
        self.known.iter().filter(|(_, known)| is_unwanted(known)).map(|(node, _)| *node).collect()
    }

    /// Picks an instance that is not among `tried`.
    pub fn pick(
        &mut self,
        now: Instant,
        (key, tried): (&[u8], &[NodeId]),
        dice: &mut Dice,
    ) -> Option<(Pick, Arc<Instance>)> {
        let mut avoided = [tried, &self.unwanted(now, dice)].concat();
        let unwanted = avoided.len();
        let is_far = |known: &Known| !self.zone.is_empty() && known.instance.zone != self.zone;
        avoided.extend(self.known.iter().filter(|(_, known)| is_far(known)).map(|(node, _)| *node));
        // The zone is given up first, then the other preferences.
        let leaves_one = |length: &usize| {
            let is_usable = |node: &NodeId| {
                !self.balancer.is_ejected(now, *node) || mutant!(ROUTES_1203_ZONE_BEFORE_HEALTH)
            };
            self.known.keys().any(|node| !avoided[..*length].contains(node) && is_usable(node))
        };
        let length = [avoided.len(), unwanted].into_iter().find(leaves_one).unwrap_or(tried.len());
        let pick = self.balancer.pick(now, key, &avoided[..length]).ok()?;
        let instance = self.known[&pick.node()].instance.clone();
        Some((pick, instance))
    }

    /// Learns from the beginning of an answer, or from a failure.
    pub fn learn(&mut self, now: Instant, pick: &mut Pick, health: Health, latency: Duration) {
        self.balancer.answered(now, pick, health);
        let known = self.known.get_mut(&pick.node()).filter(|_| health == Health::Healthy);
        let Some(known) = known else { return };
        let (begun, sum, count) = &mut known.sample;
        (*sum, *count) = (*sum + latency, *count + 1);
        if now.since(*begun) < SAMPLE {
            return;
        }
        let limit = self.route.attempt_timeout.or(self.route.timeout).unwrap_or(Route::TIMEOUT);
        let average = *sum / *count;
        known.trend.observe(now, average);
        known.sample = (now, Duration::ZERO, 0);
        let is_rising = known.trend.reaches(limit).is_some_and(|at| at < now + HORIZON);
        if is_rising && average > limit / 4 && !mutant!(ROUTES_1204_TREND_IGNORED) {
            known.avoided_until = now + HORIZON;
        }
    }

    pub fn states(&self, now: Instant) -> Vec<InstanceState> {
        let state = |(node, known): (&NodeId, &Known)| InstanceState {
            instance: known.instance.clone(),
            running: self.balancer.running(*node),
            condition: match self.balancer.is_ejected(now, *node) {
                true => "ejected",
                false if now < known.avoided_until => "slowing",
                false if now < known.warm => "starting",
                false => "healthy",
            },
        };
        let mut states: Vec<_> = self.known.iter().map(state).collect();
        states.sort_by(|one, other| one.instance.address.cmp(&other.instance.address));
        states
    }
}
