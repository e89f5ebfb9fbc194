//! A consumer group agrees with a table that has the state of every event.

use crate::store::{Store, event, pick, same};
use quorate_base::Dice;
use quorate_store::Action;
use quorate_streams::group::{Group, Receive, Settings, Settle};
use quorate_streams::{Error, Retention, Selection};
use std::collections::BTreeMap;

const MAX_ATTEMPTS: u32 = 3;
const TIMEOUT_MS: u64 = 200;
/// The clock is fast by this much in the first half of a run.
const HOUR_MS: u64 = 3_600_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    Free { attempts: u32 },
    Held { lease: i64, attempts: u32, deadline_ms: u64 },
    Parked,
    Acknowledged,
}

const NEW: State = State::Free { attempts: 0 };

struct World {
    dice: Dice,
    store: Store,
    now_ms: u64,
    leases: [i64; 3],
    /// The selected events.
    events: BTreeMap<u64, State>,
    /// The highest position that was delivered.
    delivered: u64,
    checkpoint: u64,
}

/// A group is created unless it needs removed events.
pub fn a_new_group_can_deliver(seed: u64) -> Result<(), String> {
    let (mut store, after, skip_removed) = (Store::new(), seed % 5, seed % 3 == 2);
    store.append(vec![event("a"); 4]);
    store.commit(
        store.log().retain("", Retention { truncate: 2, ..Retention::default() }, 0).unwrap(),
    );
    let settings = Settings { after, skip_removed, ..Settings::default() };
    let created = store.transact(|draft, log| Group::create(draft, log, "g", &settings));
    let expected = (after < 2 && !skip_removed).then_some(Error::Removed { position: 2 });
    same("the refusal", created.err(), expected)
}

pub fn law(seed: u64) -> Result<(), String> {
    let (dice, store, events) = (Dice::new(seed), Store::new(), BTreeMap::new());
    let mut world = World {
        dice,
        store,
        now_ms: HOUR_MS,
        leases: [1, 2, 3],
        events,
        delivered: 0,
        checkpoint: 0,
    };
    for id in world.leases {
        world.store.apply(Action::LeaseGrant { id, ttl: 60 });
    }
    let selection = Selection { streams: vec!["a".to_owned()], query: Vec::new() };
    let settings = Settings {
        selection,
        max_attempts: MAX_ATTEMPTS,
        ack_timeout_ms: TIMEOUT_MS,
        ..Settings::default()
    };
    world.store.transact(|draft, log| Group::create(draft, log, "g", &settings)).unwrap();
    for step in 0..200 {
        world.now_ms -= if step == 100 { HOUR_MS } else { 0 };
        world.now_ms += world.dice.below(20);
        let consumer = world.dice.below(3) as usize;
        match world.dice.below(12) {
            0..3 => world.append(),
            3..7 => world.receive(world.leases[consumer])?,
            7..11 => world.settle(world.leases[consumer]),
            _ => world.replace(consumer),
        }
        world.check_checkpoint()?;
    }
    Ok(())
}

impl World {
    fn append(&mut self) {
        let stream = pick(&mut self.dice, &["a", "a", "b"]);
        self.store.append(vec![event(stream)]);
        if stream == "a" {
            self.events.insert(self.store.log().head(), NEW);
        }
    }

    /// A consumer dies, and another one joins.
    fn replace(&mut self, consumer: usize) {
        self.store.apply(Action::LeaseRevoke { id: self.leases[consumer], term: None });
        self.leases[consumer] += 3;
        self.store.apply(Action::LeaseGrant { id: self.leases[consumer], ttl: 60 });
    }

    fn receive(&mut self, lease: i64) -> Result<(), String> {
        let request =
            Receive { lease, limit: 1 + self.dice.below(3) as usize, now_ms: self.now_ms };
        let mut expected = Vec::new();
        for (position, state) in &mut self.events {
            let attempts = match *state {
                _ if expected.len() == request.limit => break,
                State::Free { attempts } => attempts,
                State::Held { lease: holder, attempts, deadline_ms }
                    if holder == lease
                        || !self.leases.contains(&holder)
                        || !(self.now_ms + 1..=self.now_ms + TIMEOUT_MS).contains(&deadline_ms) =>
                {
                    attempts
                }
                State::Held { .. } | State::Parked | State::Acknowledged => continue,
            } + 1;
            *state = State::Parked;
            if attempts <= MAX_ATTEMPTS {
                *state = State::Held { lease, attempts, deadline_ms: self.now_ms + TIMEOUT_MS };
                expected.push((*position, attempts));
                self.delivered = self.delivered.max(*position);
            }
        }
        let received =
            self.store.transact(|draft, log| Group::load(draft, "g")?.receive(draft, log, request));
        let deliveries = received.unwrap().deliveries.into_iter();
        same(
            request,
            deliveries.map(|(record, attempt)| (record.position, attempt)).collect(),
            expected,
        )
    }

    /// Settles events in any state, also those of other consumers and those that were never delivered.
    fn settle(&mut self, lease: i64) {
        let mut settle = Settle { lease, ..Settle::default() };
        for (position, state) in &mut self.events {
            let own = match *state {
                State::Held { lease: holder, attempts, .. } if holder == lease => Some(attempts),
                State::Held { .. } | State::Free { .. } | State::Parked | State::Acknowledged => {
                    None
                }
            };
            let (list, next) = match self.dice.below(10) {
                0 => (
                    &mut settle.acknowledge,
                    (*position <= self.delivered).then_some(State::Acknowledged),
                ),
                1 => (&mut settle.release, own.map(|attempts| State::Free { attempts })),
                2 => (&mut settle.park, own.map(|_| State::Parked)),
                3 => (&mut settle.replay, (*state == State::Parked).then_some(NEW)),
                _ => continue,
            };
            list.push(*position);
            *state = next.unwrap_or(*state);
        }
        self.store.transact(|draft, _| Group::load(draft, "g")?.settle(draft, &settle)).unwrap();
    }

    /// The checkpoint never goes back, passes no open event, and stays before no acknowledged event without a reason.
    fn check_checkpoint(&mut self) -> Result<(), String> {
        let group = self.store.transact(|draft, _| Group::load(draft, "g")).unwrap();
        let done = self.events.iter().take_while(|(_, state)| **state == State::Acknowledged);
        let least = done.last().map_or(0, |(position, _)| *position).max(self.checkpoint);
        let gap = self.events.keys().find(|position| self.events[position] != State::Acknowledged);
        self.checkpoint = group.checkpoint();
        let allowed = least..gap.copied().unwrap_or(self.store.log().head() + 1);
        same((self.checkpoint, &allowed), allowed.contains(&self.checkpoint), true)?;
        let parked = self.events.iter().filter(|(_, state)| **state == State::Parked);
        same("parked", group.parked().keys().collect::<Vec<_>>(), parked.map(|it| it.0).collect())
    }
}
