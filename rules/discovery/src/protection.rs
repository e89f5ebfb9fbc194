//! Keeps the last known instances of a service when most of them vanish at once, because then the observer may be at fault.

use crate::query::Entry;
use quorate_base::{Instant, mutant};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The fewest instances that must vanish together. Instances that share a lease count as one.
const MIN_VANISHED: usize = 3;

/// When and how long vanished instances are served.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Protection {
    /// Instances that vanish within this time have vanished at once.
    pub window: Duration,
    /// The longest time for which a vanished instance is served. Zero turns protection off.
    pub hold: Duration,
}

impl Default for Protection {
    fn default() -> Protection {
        Protection { window: Duration::from_secs(2), hold: Duration::from_secs(30) }
    }
}

/// The name of a node in lower case, and the id of an instance.
pub(crate) type InstanceKey = (String, String);

#[derive(Clone, Debug)]
struct Loss {
    entry: Entry,
    at: Instant,
    is_held: bool,
}

impl Loss {
    fn end(&self, rules: Protection) -> Instant {
        self.at + if self.is_held { rules.hold } else { rules.window }
    }
}

/// The instances of one service that have vanished lately, as they were last available.
#[derive(Clone, Debug, Default)]
pub(crate) struct Vanished(BTreeMap<InstanceKey, Loss>);

impl Vanished {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn add(&mut self, key: InstanceKey, entry: Entry, at: Instant) {
        self.0.insert(key, Loss { entry, at, is_held: false });
    }

    pub fn forget(&mut self, key: &InstanceKey) {
        self.0.remove(key);
    }

    /// Forgets the instances of a node that was deregistered.
    pub fn forget_node(&mut self, node: &str) {
        self.0.retain(|(name, _), _| name != node);
    }

    /// The instances that are served although they have vanished.
    pub fn held(&self) -> impl Iterator<Item = (&InstanceKey, &Entry)> {
        self.0.iter().filter(|(_, loss)| loss.is_held).map(|(key, loss)| (key, &loss.entry))
    }

    /// The next time at which an instance is forgotten.
    pub fn deadline(&self, rules: Protection) -> Option<Instant> {
        self.0.values().map(|loss| loss.end(rules)).min()
    }

    /// Begins and ends protection, given the number of instances that are available.
    pub fn update(&mut self, now: Instant, available: usize, rules: Protection) {
        let for_ever = mutant!(DISCOVERY_803_PROTECTION_NEVER_ENDS);
        self.0.retain(|_, loss| now < loss.end(rules) || (for_ever && loss.is_held));
        if self.held().count() <= available {
            self.0.retain(|_, loss| !loss.is_held);
        }
        let is_recent = |loss: &&mut Loss| now < loss.at + rules.window.min(rules.hold);
        let recent: Vec<&mut Loss> = self.0.values_mut().filter(is_recent).collect();
        let leases = || recent.iter().map(|loss| loss.entry.instance.lease);
        let distinct: BTreeSet<i64> = leases().filter(|lease| *lease != 0).collect();
        let causes = distinct.len() + leases().filter(|lease| *lease == 0).count();
        let is_many = causes >= MIN_VANISHED || mutant!(DISCOVERY_804_ONLY_INSTANCE_IS_PROTECTED);
        if is_many && recent.len() > available {
            recent.into_iter().for_each(|loss| loss.is_held = true);
        }
    }
}
