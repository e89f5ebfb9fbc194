//! Admits the requests of one route, chooses their instances, and decides about retries.

use crate::upstream::{Upstream, hash};
use crate::{Destination, Instance, InstanceState, Route};
use quorate_balance::{Health, Pick, Reason};
use quorate_base::{Dice, Instant, NodeId, mutant};
use quorate_cache::{Cache, Eviction};
use quorate_resilience::{
    Admission, Attempt, Backoff, Breaker, BreakerSettings, BreakerState, Budget, BudgetSettings,
    Bulkhead, CallId, Operation, Permit, RateLimitError, RateLimiter, Retries,
};
use std::cell::RefCell;
use std::sync::Arc;
use std::time::Duration;

/// The number of clients whose rate a route remembers. The one that was silent longest is forgotten first.
const CLIENTS: u64 = 100_000;
/// How many instances may refuse the connection of a request before its attempts count.
const FREE_ATTEMPTS: usize = 8;

/// Why a request is not sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Refusal {
    /// The client has exceeded its rate, and may come again after this time.
    TooFast(Duration),
    /// The route has as many running requests as it allows.
    TooMany,
    /// The breaker is open for this time.
    Open(Duration),
    /// No target has an instance.
    NoInstance,
}

/// What has become of an attempt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Outcome {
    /// No connection could be opened.
    NotSent,
    /// The connection has broken, or the time has run out.
    Unanswered,
    /// An answer with this status has begun.
    Answered(u16),
}

/// What follows an attempt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Next {
    /// The result of this attempt is that of the request.
    Done,
    /// The request is sent again at this time.
    Again(Instant),
}

/// An admitted request. Return it to [`Dispatcher::finish`], however it ends.
#[derive(Debug)]
#[must_use = "a call that is never finished keeps its instance busy"]
pub struct Call {
    target: usize,
    key: Vec<u8>,
    retries: Retries,
    deadline: Instant,
    /// The instances that have had the request in this round.
    tried: Vec<NodeId>,
    free_attempts: usize,
    /// The running attempt, and when it began.
    attempt: Option<(Pick, Instant)>,
    place: Option<CallId>,
    permit: Option<Permit>,
    is_in_doubt: bool,
    upload: Duration,
}

impl Call {
    /// The index of its target in the route.
    pub fn target(&self) -> usize {
        self.target
    }

    /// Why the running attempt goes to its instance.
    pub fn reason(&self) -> Option<Reason> {
        self.attempt.as_ref().map(|(pick, _)| pick.reason())
    }

    /// Says how long the body of the request took. That time is no latency of the instance.
    pub fn uploaded(&mut self, time: Duration) {
        self.upload = time;
    }

    /// Whether any attempt may have been carried out.
    pub fn is_in_doubt(&self) -> bool {
        self.is_in_doubt
    }
}

/// What a gateway knows about a target.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct TargetState {
    /// Whether its breaker refuses requests, or admits only a probe.
    pub is_open: bool,
    /// Its instances.
    pub instances: Vec<InstanceState>,
}

/// The state of one route in one process.
#[derive(Debug)]
pub struct Dispatcher {
    route: Arc<Route>,
    targets: Vec<(Upstream, Option<Breaker>)>,
    rates: Cache<u64, RefCell<RateLimiter>>,
    bulkhead: Option<Bulkhead>,
    budget: Budget,
    dice: Dice,
}

impl Dispatcher {
    /// A dispatcher for a gateway in this zone. The services of the route have no instances yet.
    pub fn new(route: Arc<Route>, zone: &str, seed: u64, now: Instant) -> Dispatcher {
        const VALID: &str = "the route has checked its settings";
        let mut dice = Dice::new(seed);
        let targets = route.targets.iter().map(|target| {
            let mut upstream = Upstream::new(route.clone(), zone, dice.next_u64());
            if let Destination::Addresses(addresses) = &target.destination {
                upstream.set(now, &addresses.iter().map(Instance::new).collect::<Vec<_>>());
            }
            let settings =
                route.breaker.map(|pause| BreakerSettings { pause, ..Default::default() });
            (upstream, settings.map(|it| Breaker::new(it).expect(VALID)))
        });
        Dispatcher {
            targets: targets.collect(),
            rates: Cache::new(Eviction::Lru, CLIENTS, None, Dice::new(dice.next_u64())),
            bulkhead: route.max_requests.map(|most| Bulkhead::new(most, 0).expect(VALID)),
            budget: Budget::new(BudgetSettings::default()).expect(VALID),
            route,
            dice,
        }
    }

    /// Replaces the instances of a service, if the route has it.
    pub fn set_instances(&mut self, now: Instant, service: &Destination, instances: &[Instance]) {
        for (target, (upstream, _)) in self.route.targets.iter().zip(&mut self.targets) {
            if target.destination == *service {
                upstream.set(now, instances);
            }
        }
    }

    /// Counts a request towards the rate of its client.
    ///
    /// # Errors
    /// [`Refusal::TooFast`].
    pub fn check_rate(&mut self, now: Instant, client: &[u8]) -> Result<(), Refusal> {
        let Some(settings) = self.route.rate else { return Ok(()) };
        let client = hash(client);
        let taken = match self.rates.get(now, &client) {
            Some(limiter) => limiter.borrow_mut().take(now, 1..=1),
            None => {
                let mut limiter = RateLimiter::new(settings).expect("the route has checked it");
                let taken = limiter.take(now, 1..=1);
                self.rates.insert(now, client, limiter.into(), 1).expect("one unit fits");
                taken
            }
        };
        match taken {
            Err(RateLimitError::TooSoon { wait }) => Err(Refusal::TooFast(wait)),
            _ => Ok(()),
        }
    }

    /// Admits a request, and chooses its target. `key` is that of [`Route::key_of`]. A request is repeatable if it is
    /// idempotent and the host keeps its body.
    ///
    /// # Errors
    /// Any [`Refusal`] but that of the rate.
    pub fn admit(
        &mut self,
        now: Instant,
        key: Vec<u8>,
        is_repeatable: bool,
        is_grpc: bool,
    ) -> Result<Call, Refusal> {
        let target = self.choose_target(&key).ok_or(Refusal::NoInstance)?;
        let place = match self.bulkhead.as_mut().map(Bulkhead::enter) {
            None => None,
            Some(Ok(Admission::Run(place))) => Some(place),
            Some(_) => return Err(Refusal::TooMany),
        };
        let permit = self.targets[target].1.as_mut().map(|breaker| breaker.admit(now)).transpose();
        let permit = permit.map_err(|rejected| {
            self.leave(place);
            Refusal::Open(rejected.until.since(now))
        })?;
        // A gRPC stream may be silent for long, and its client has a deadline of its own.
        let timeout = self.route.timeout.or((!is_grpc).then_some(Route::TIMEOUT));
        let deadline = now + timeout.unwrap_or(Duration::from_secs(365 * 86_400));
        let backoff = Backoff { attempts: self.route.attempts, ..Backoff::default() };
        let operation =
            if is_repeatable { Operation::Idempotent } else { Operation::NotIdempotent };
        self.budget.record_request(now);
        Ok(Call {
            target,
            key,
            retries: Retries::new(backoff, operation, deadline),
            deadline,
            tried: Vec::new(),
            free_attempts: FREE_ATTEMPTS,
            attempt: None,
            place,
            permit,
            is_in_doubt: false,
            upload: Duration::ZERO,
        })
    }

    /// One of the targets that have instances, by their weights. Equal keys get equal targets.
    fn choose_target(&mut self, key: &[u8]) -> Option<usize> {
        let all = self.route.targets.iter().zip(&self.targets);
        let mut weights =
            all.map(|(it, (upstream, _))| u64::from(it.weight) * upstream.len().min(1) as u64);
        let total = weights.clone().sum();
        let point = if self.route.hash_key.is_some() { hash(key) } else { self.dice.next_u64() };
        let (point, mut sum) = (point.checked_rem(total)?, 0);
        weights.position(|weight| {
            sum += weight;
            point < sum
        })
    }

    /// Begins an attempt. Returns its instance, and how long it may go without progress.
    ///
    /// # Errors
    /// [`Refusal::NoInstance`].
    pub fn pick(
        &mut self,
        now: Instant,
        call: &mut Call,
    ) -> Result<(Arc<Instance>, Duration), Refusal> {
        assert!(call.attempt.is_none(), "a request has one attempt at a time");
        let upstream = &mut self.targets[call.target].0;
        if !upstream.has_other(&call.tried) {
            call.tried.clear();
        }
        let picked = upstream.pick(now, (&call.key, &call.tried), &mut self.dice);
        let (pick, instance) = picked.ok_or(Refusal::NoInstance)?;
        call.attempt = Some((pick, now));
        let patience = self.route.attempt_timeout.unwrap_or(Duration::MAX);
        Ok((instance, patience.min(call.deadline.since(now))))
    }

    /// Learns from the running attempt, and decides whether there is another one.
    pub fn attempted(&mut self, now: Instant, call: &mut Call, outcome: Outcome) -> Next {
        let (upstream, breaker) = &mut self.targets[call.target];
        let (pick, sent) = call.attempt.as_mut().expect("an attempt is running");
        // Other errors may be those of one URL, and must not let a client eject an instance.
        let is_healthy = matches!(outcome, Outcome::Answered(..502 | 505..));
        let latency = now.since(*sent + call.upload);
        match is_healthy {
            true => upstream.learn(*sent + latency, pick, Health::Healthy, latency),
            false => upstream.learn(now, pick, Health::Failed, latency),
        }
        let (node, mut next) = (pick.node(), Next::Done);
        call.is_in_doubt |= outcome != Outcome::NotSent;
        if !is_healthy {
            call.tried.push(node);
            let has_other = upstream.has_other(&call.tried);
            let attempt = match outcome {
                Outcome::NotSent => Attempt::NotSent,
                Outcome::Unanswered if mutant!(ROUTES_1200_BROKEN_IS_UNSENT) => Attempt::NotSent,
                Outcome::Unanswered => Attempt::Unanswered,
                Outcome::Answered(_) => {
                    Attempt::Answered { retry_after: has_other.then_some(Duration::ZERO) }
                }
            };
            let is_free = attempt == Attempt::NotSent && !mutant!(ROUTES_1201_UNSENT_SPENDS_BUDGET);
            next = if is_free && has_other && call.free_attempts > 0 && now < call.deadline {
                call.free_attempts -= 1;
                Next::Again(now)
            } else {
                let again =
                    call.retries.failed(now, node, attempt, &mut self.budget, &mut self.dice);
                again.map_or(Next::Done, Next::Again)
            };
        }
        if next != Next::Done {
            self.end_attempt(now, call);
        } else if let Some((breaker, permit)) = breaker.as_mut().zip(call.permit.take()) {
            use quorate_resilience::Health::{Failed, Healthy};
            breaker.record(now, permit, if is_healthy { Healthy } else { Failed });
        }
        next
    }

    fn end_attempt(&mut self, now: Instant, call: &mut Call) {
        if let Some((pick, _)) = call.attempt.take() {
            let finished = self.targets[call.target].0.balancer.finish(now, pick, Health::Unknown);
            finished.expect("this balancer has made the pick");
        }
    }

    fn leave(&mut self, place: Option<CallId>) {
        if let Some((bulkhead, place)) = self.bulkhead.as_mut().zip(place) {
            bulkhead.leave(place).expect("the call has entered");
        }
    }

    /// Ends a request: its answer is complete, it has failed, or its client has gone.
    pub fn finish(&mut self, now: Instant, mut call: Call) {
        self.end_attempt(now, &mut call);
        if call.is_in_doubt || !mutant!(ROUTES_1202_CANCELLED_KEEPS_ITS_PLACE) {
            self.leave(call.place);
        }
        if let Some((breaker, permit)) = self.targets[call.target].1.as_mut().zip(call.permit) {
            breaker.record(now, permit, quorate_resilience::Health::Unknown);
        }
    }

    /// The state of each target of the route.
    pub fn states(&self, now: Instant) -> Vec<TargetState> {
        let state = |(upstream, breaker): &(Upstream, Option<Breaker>)| TargetState {
            is_open: breaker.as_ref().is_some_and(|it| it.state() != BreakerState::Closed),
            instances: upstream.states(now),
        };
        self.targets.iter().map(state).collect()
    }
}
