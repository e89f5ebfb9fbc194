//! A replica of one key.

use quorate_clock::HybridClock;
use quorate_eventual::{Answer, Bytes, HybridStamp, KeyState, NodeId, Operation, Value};
use std::borrow::Cow;
use std::time::Duration;

/// A time of day far behind the times at which the tests let values expire in the past.
pub const NOW: Duration = Duration::from_secs(2_000_000_000);
pub const SECOND: Duration = Duration::from_secs(1);

pub fn bytes(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

#[derive(Clone, Debug)]
pub struct Replica {
    run: NodeId,
    clock: HybridClock,
    pub known: Option<KeyState<Value>>,
}

impl Replica {
    pub fn new(run: u64) -> Replica {
        let run = NodeId(run);
        Replica { run, clock: HybridClock::new(run, Duration::MAX), known: None }
    }

    /// Applies an operation at a time, as a node does. Returns the answer and what the other replicas must get.
    pub fn apply(
        &mut self,
        operation: &Operation,
        time: Duration,
    ) -> (Answer, Option<KeyState<Value>>) {
        let never = HybridStamp { wall: Duration::ZERO, logical: 0, node: NodeId(0) };
        let last = self.known.as_ref().map_or(never, KeyState::newest);
        let stamp = self.clock.receive(last, time).expect("clocks may differ");
        let known = self.known.as_ref();
        let (change, answer) = KeyState::update(known, operation, self.run, stamp, time);
        change.iter().for_each(|change| self.receive(change));
        (answer, change)
    }

    pub fn receive(&mut self, state: &KeyState<Value>) {
        match &mut self.known {
            Some(known) => known.merge(state),
            None => self.known = Some(state.clone()),
        }
    }

    pub fn value(&self, time: Duration) -> Option<Cow<'_, Value>> {
        self.known.as_ref()?.value(time)
    }

    pub fn text(&self, time: Duration) -> Option<String> {
        let text = self.value(time)?.text(time).expect("a text")?;
        Some(String::from_utf8(text.to_vec()).expect("UTF-8"))
    }

    pub fn field(&self, time: Duration, name: &str) -> Option<String> {
        let text = self.value(time)?.field(time, &bytes(name)).expect("a hash")?;
        Some(String::from_utf8(text.to_vec()).expect("UTF-8"))
    }

    pub fn members(&self, time: Duration) -> Vec<Bytes> {
        let value = self.value(time);
        value.iter().flat_map(|value| value.members(time).expect("a set").cloned()).collect()
    }
}

/// Gives all replicas the states of all others.
pub fn synchronize(replicas: &mut [Replica]) {
    let states: Vec<_> = replicas.iter().filter_map(|replica| replica.known.clone()).collect();
    for replica in replicas {
        states.iter().for_each(|state| replica.receive(state));
    }
}

pub fn put(text: &str) -> Operation {
    use quorate_eventual::{Expiry, OnlyIf};
    let (text, expiry, only_if) = (bytes(text), Expiry::Never, OnlyIf::Always);
    Operation::Put { text, expiry, only_if, returns_old: false }
}

pub fn put_field(name: &str, text: &str) -> Operation {
    Operation::PutFields { fields: vec![(bytes(name), bytes(text))], only_new: false }
}

pub fn add_to_field(name: &str, number: i64) -> Operation {
    Operation::AddToField { field: bytes(name), number }
}
