//! The balancer: it picks a backend for each request, and learns from the results.

use crate::backend::State;
use crate::policy::{Context, TURN};
use crate::{Backend, BalanceError, Fallback, Policy, Reason};
use quorate_base::{Dice, Instant, NodeId, mutant};
use quorate_ring::{Member, Ring};
use std::time::Duration;

/// When a backend gets no more requests because it fails.
///
/// ```
/// use quorate_balance::Ejection;
/// use std::time::Duration;
///
/// let impatient = Ejection { failures: 2, ..Ejection::default() };
/// assert_eq!(impatient.pause, Duration::from_secs(30));
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Ejection {
    /// A backend is ejected after this many failures in a row. Zero is the same as one.
    pub failures: u32,
    /// The time until it gets requests again. If the first one fails too, it is ejected again.
    pub pause: Duration,
    /// When fewer than this percentage of the backends would be left, the balancer ignores ejections:
    /// so many failures have another cause, and the rest could not carry the load.
    pub panic_percent: u32,
}

/// Five failures, 30 seconds, 50 %: the defaults of Envoy.
impl Default for Ejection {
    fn default() -> Ejection {
        Ejection { failures: 5, pause: Duration::from_secs(30), panic_percent: 50 }
    }
}

/// What a finished request says about its backend.
///
/// ```
/// use quorate_balance::Health;
///
/// let health = |status: u16| if status < 500 { Health::Healthy } else { Health::Failed };
/// assert_eq!(health(404), Health::Healthy); // the request was wrong, not the backend
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Health {
    /// The backend did its work.
    Healthy,
    /// The backend was not reached, did not answer in time, or said that it cannot work.
    Failed,
    /// Nothing: the caller gave up before there was a result.
    Unknown,
}

/// The backend for one request. Return it to [`Balancer::finish`] when the request has ended, however it
/// ended: until then the backend counts as busy.
///
/// ```
/// use quorate_balance::{Backend, Balancer, Ejection, Instant, NodeId, Policy};
///
/// let mut balancer = Balancer::new(Policy::LeastConnections, Ejection::default(), 1);
/// balancer.set_backends([Backend::new(NodeId(1))])?;
/// let pick = balancer.pick(Instant(0), b"", &[])?;
/// assert_eq!(pick.node(), NodeId(1));
/// assert_eq!(pick.reason().to_string(), "the fewest running requests for its weight (0)");
/// # Ok::<(), quorate_balance::BalanceError>(())
/// ```
#[must_use = "a pick that is never finished keeps its backend busy"]
#[derive(PartialEq, Eq, Debug)]
pub struct Pick {
    node: NodeId,
    reason: Reason,
    sent: Instant,
    is_answered: bool,
}

impl Pick {
    /// Where to send the request.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// Why it goes there.
    pub fn reason(&self) -> Reason {
        self.reason
    }
}

/// Picks a backend for each request.
///
/// ```
/// use quorate_balance::{Backend, Balancer, Ejection, Health, Instant, NodeId, Policy};
///
/// let mut balancer = Balancer::new(Policy::LeastLatency, Ejection::default(), 42);
/// balancer.set_backends([1, 2, 3].map(|id| Backend::new(NodeId(id))))?;
///
/// let mut tried = Vec::new();
/// let first = balancer.pick(Instant::from_millis(0), b"", &tried)?;
/// tried.push(first.node());
/// balancer.finish(Instant::from_millis(5), first, Health::Failed)?;
///
/// let second = balancer.pick(Instant::from_millis(5), b"", &tried)?;
/// assert_ne!(second.node(), tried[0], "a retry goes elsewhere");
/// balancer.finish(Instant::from_millis(9), second, Health::Healthy)?;
/// # Ok::<(), quorate_balance::BalanceError>(())
/// ```
#[derive(Clone, Debug)]
pub struct Balancer {
    policy: Policy,
    ejection: Ejection,
    dice: Dice,
    /// By node id. Those that have left stay, with the weight 0, until their requests have ended.
    backends: Vec<State>,
    /// Of the backends with a weight. Empty for policies that do not use it.
    ring: Ring,
}

impl Balancer {
    /// The greatest sum of all weights. Weights are ratios, so small numbers do.
    pub const MOST_WEIGHT: u64 = 1 << 16;

    /// A balancer without backends. Give each client another seed, or all of them start with the same
    /// backend.
    pub fn new(policy: Policy, ejection: Ejection, seed: u64) -> Balancer {
        let (dice, ring) = (Dice::new(seed), Ring::default());
        Balancer { policy, ejection, dice, backends: Vec::new(), ring }
    }

    /// Replaces the list of backends. What was learned about those that stay is kept, and requests that
    /// run go on, also at backends that leave.
    ///
    /// # Errors
    /// [`BalanceError::RepeatedBackend`] and [`BalanceError::TooMuchWeight`].
    pub fn set_backends(
        &mut self,
        backends: impl IntoIterator<Item = Backend>,
    ) -> Result<(), BalanceError> {
        let mut listed: Vec<Backend> = backends.into_iter().collect();
        listed.sort_by_key(|backend| backend.node);
        if let Some(pair) = listed.windows(2).find(|pair| pair[0].node == pair[1].node) {
            return Err(BalanceError::RepeatedBackend { node: pair[0].node });
        }
        let weight = listed.iter().map(|backend| u64::from(backend.weight)).sum();
        if weight > Balancer::MOST_WEIGHT {
            return Err(BalanceError::TooMuchWeight { weight });
        }
        if self.policy == Policy::RingHash {
            self.ring = ring(&listed);
        }
        if self.policy == Policy::RoundRobin {
            listed.iter_mut().for_each(|backend| backend.weight = backend.weight.min(1));
        }
        let turns = listed.iter().map(|backend| i64::from(backend.weight) * TURN).sum::<i64>();
        for backend in &mut self.backends {
            backend.weight = 0;
            // Credits from greater weights would decide for too long.
            backend.credit = backend.credit.clamp(-turns, turns);
        }
        if mutant!(BALANCE_683_RETURNS_WITHOUT_ITS_REQUESTS) {
            self.backends.retain(|old| listed.iter().any(|backend| backend.node == old.node));
        }
        for backend in listed {
            match self.backends.binary_search_by_key(&backend.node, |state| state.node) {
                Ok(index) => self.backends[index].weight = backend.weight,
                Err(index) => {
                    // A random part of its turns has passed.
                    let mut credit = self.dice.below(turns.max(1) as u64) as i64 - turns / 2;
                    if mutant!(BALANCE_680_ALL_START_WITH_THE_SAME) {
                        credit = 0;
                    }
                    self.backends.insert(index, State::new(backend, credit));
                }
            }
        }
        self.forget();
        Ok(())
    }

    /// Picks a backend that the request was not sent to before (`tried`). The key is what
    /// [`Policy::RingHash`] hashes; the other policies ignore it.
    ///
    /// # Errors
    /// [`BalanceError::NoBackends`] and [`BalanceError::AllTried`].
    pub fn pick(
        &mut self,
        now: Instant,
        key: &[u8],
        tried: &[NodeId],
    ) -> Result<Pick, BalanceError> {
        let (mut fresh, mut candidates) = (Vec::new(), Vec::new());
        let (mut backends, mut ejected) = (0, 0);
        let all = self.backends.iter().enumerate();
        for (index, backend) in all.filter(|(_, backend)| backend.weight > 0) {
            let is_ejected = backend.is_ejected(now);
            backends += 1;
            ejected += usize::from(is_ejected);
            if tried.contains(&backend.node) && !mutant!(BALANCE_681_RETRY_AT_THE_SAME) {
                continue;
            }
            fresh.push(index);
            if !is_ejected {
                candidates.push(index);
            }
        }
        if backends == 0 {
            return Err(BalanceError::NoBackends);
        }
        if fresh.is_empty() {
            return Err(BalanceError::AllTried { backends });
        }
        let tried = backends - fresh.len();
        let too_few = (backends - ejected) * 100 < backends * self.ejection.panic_percent as usize;
        let mut fallback = None;
        if ejected > 0 && too_few && !mutant!(BALANCE_687_NO_PANIC) {
            (candidates, fallback) = (fresh, Some(Fallback::Panic));
        } else if candidates.is_empty() {
            (candidates, fallback) = (fresh, Some(Fallback::HealthyTried));
        }
        let context = Context { now, key, ring: &self.ring, dice: &mut self.dice };
        let (index, choice) = self.policy.choose(&mut self.backends, &candidates, context);
        let backend = &mut self.backends[index];
        backend.running += 1;
        let reason = Reason { choice, backends, ejected, tried, fallback };
        Ok(Pick { node: backend.node, reason, sent: now, is_answered: false })
    }

    /// Learns from the beginning of an answer that may last long, such as a download. The request counts as running
    /// until [`finish`](Balancer::finish), which then learns nothing more.
    pub fn answered(&mut self, now: Instant, pick: &mut Pick, health: Health) {
        let found = self.backends.binary_search_by_key(&pick.node, |backend| backend.node);
        if let (Ok(index), false) = (found, std::mem::replace(&mut pick.is_answered, true)) {
            self.backends[index].learn(now, pick.sent, health, &self.ejection);
        }
    }

    /// Whether a backend is ejected.
    pub fn is_ejected(&self, now: Instant, node: NodeId) -> bool {
        let found = self.backends.binary_search_by_key(&node, |backend| backend.node);
        found.is_ok_and(|index| self.backends[index].is_ejected(now))
    }

    /// Learns from a request that has ended.
    ///
    /// # Errors
    /// [`BalanceError::UnknownRequest`] when another balancer picked the backend.
    pub fn finish(&mut self, now: Instant, pick: Pick, health: Health) -> Result<(), BalanceError> {
        let Pick { node, sent, is_answered, .. } = pick;
        let unknown = BalanceError::UnknownRequest { node };
        let index = self.backends.binary_search_by_key(&node, |backend| backend.node);
        let backend = &mut self.backends[index.map_err(|_| unknown)?];
        backend.running = backend.running.checked_sub(1).ok_or(unknown)?;
        if !is_answered {
            backend.learn(now, sent, health, &self.ejection);
        }
        if backend.weight == 0 {
            self.forget();
        }
        Ok(())
    }

    /// The number of requests that run at a backend, also when it has left.
    pub fn running(&self, node: NodeId) -> u32 {
        let backend = self.backends.iter().find(|backend| backend.node == node);
        backend.map_or(0, |backend| backend.running)
    }

    /// Forgets backends that have left and have no more requests.
    fn forget(&mut self) {
        self.backends.retain(|backend| backend.weight > 0 || backend.running > 0);
    }
}

/// A unit of weight is 16 virtual nodes: a backend with the weight 1 misses its share by 6 %.
fn ring(backends: &[Backend]) -> Ring {
    let member = |backend: &Backend| Member {
        node: backend.node,
        virtual_nodes: backend.weight * 16,
        zone: String::new(),
    };
    Ring::new(backends.iter().map(member)).expect("different nodes with a limited weight")
}
