//! A dispatcher in virtual time, with instances that are down, break, hang and slow down.

use quorate_base::{Dice, Instant};
use quorate_routes::{Call, Dispatcher, Instance, Next, Outcome};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// What an instance does with a request.
pub enum Reaction {
    Refuses,
    /// It carries the request out, and its connection breaks.
    Breaks,
    /// It carries the request out, and answers after so many milliseconds.
    Answers(u64),
}

#[derive(Default)]
pub struct Request {
    pub begun: Instant,
    pub is_idempotent: bool,
    /// The instances that have carried it out.
    pub ran_at: Vec<usize>,
    /// The time until its answer, if it has one.
    pub latency: Option<Duration>,
    pub is_in_doubt: bool,
    pub timeouts: usize,
}

enum Event {
    Arrives,
    Attempt(Call),
    Ends(Call, Outcome),
    Cancels(Call),
}

pub struct World {
    pub dispatcher: Dispatcher,
    route: Arc<quorate_routes::Route>,
    pub now: Instant,
    dice: Dice,
    /// Of each hundred requests, how many are given up by their clients.
    pub cancelled: u64,
}

impl World {
    /// A gateway in the zone `a`.
    pub fn new(settings: &str, seed: u64, zones: &str) -> World {
        let route = Arc::new(crate::route("r", &format!("to web; {settings}")));
        let dispatcher = Dispatcher::new(route.clone(), "a", seed, Instant(0));
        let mut world =
            World { dispatcher, route, now: Instant(0), dice: Dice::new(seed), cancelled: 0 };
        world.set_instances(zones);
        world
    }

    /// One instance for each letter, which is its zone. Its address is its number.
    pub fn set_instances(&mut self, zones: &str) {
        let instance = |(number, zone): (usize, char)| {
            let mut instance = Instance::new(number.to_string());
            instance.zone = zone.into();
            instance
        };
        let instances: Vec<_> = zones.chars().enumerate().map(instance).collect();
        self.dispatcher.set_instances(self.now, &self.route.targets[0].destination, &instances);
    }

    /// Sends a request every 5 ms for a time, and runs until all have ended.
    pub fn run(
        &mut self,
        seconds: u64,
        mut react: impl FnMut(usize, Duration, &mut Dice) -> Reaction,
    ) -> Vec<Request> {
        let (begun, mut requests, mut events) = (self.now, Vec::new(), BTreeMap::new());
        for number in 0..seconds as usize * 200 {
            let (begun, is_idempotent) =
                (begun + Duration::from_millis(5 * number as u64), self.dice.below(2) == 0);
            requests.push(Request { begun, is_idempotent, ..Request::default() });
            events.insert((begun, number), Event::Arrives);
        }
        while let Some(((now, number), event)) = events.pop_first() {
            self.now = now;
            let next = self
                .step(&mut requests[number], event, |at, dice| react(at, now.since(begun), dice));
            events.extend(next.map(|(at, event)| ((at, number), event)));
        }
        requests
    }

    fn step(
        &mut self,
        request: &mut Request,
        event: Event,
        react: impl FnOnce(usize, &mut Dice) -> Reaction,
    ) -> Option<(Instant, Event)> {
        let World { dispatcher, dice, now, .. } = self;
        let (now, millis) = (*now, Duration::from_millis);
        let call = match event {
            Event::Arrives => {
                let call = dispatcher.admit(now, Vec::new(), request.is_idempotent, false).ok()?;
                return Some((now, Event::Attempt(call)));
            }
            Event::Attempt(mut call) => {
                let (instance, patience) = dispatcher.pick(now, &mut call).unwrap();
                let instance = instance.address.parse().unwrap();
                let (time, outcome) = match react(instance, dice) {
                    Reaction::Refuses => (millis(1), Outcome::NotSent),
                    Reaction::Breaks => (millis(2), Outcome::Unanswered),
                    Reaction::Answers(time) if millis(time) < patience => {
                        (millis(time), Outcome::Answered(200))
                    }
                    Reaction::Answers(_) => (patience, Outcome::Unanswered),
                };
                request.timeouts += usize::from(time == patience);
                request.ran_at.extend((outcome != Outcome::NotSent).then_some(instance));
                return Some(match dice.below(100) < self.cancelled {
                    true => (now + time / 2, Event::Cancels(call)),
                    false => (now + time, Event::Ends(call, outcome)),
                });
            }
            Event::Ends(mut call, outcome) => match dispatcher.attempted(now, &mut call, outcome) {
                Next::Again(at) => return Some((at, Event::Attempt(call))),
                _ => {
                    request.latency =
                        (outcome == Outcome::Answered(200)).then(|| now.since(request.begun));
                    call
                }
            },
            Event::Cancels(call) => call,
        };
        request.is_in_doubt = call.is_in_doubt();
        dispatcher.finish(now, call);
        None
    }
}
