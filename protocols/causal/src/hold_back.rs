//! Writes that have arrived before their past.

use crate::Update;
use quorate_base::mutant;
use quorate_clock::{HybridStamp, VectorClock};
use std::collections::BTreeMap;

/// The most writes that wait. Others are fetched again when their turn has come.
const MOST_HELD: usize = 1024;
/// No write is added once the values of the waiting ones have this size.
const MOST_BYTES: usize = 64 << 20;

/// The hold-back queue of causal delivery: it releases each write when the whole past of that write is known.
///
/// ```
/// use quorate_causal::{HoldBack, Update, Version};
/// use quorate_clock::{Dot, HybridStamp, NodeId, VectorClock};
///
/// let question = Dot { node: NodeId(1), counter: 1 };
/// let mut past = VectorClock::default();
/// past.insert(question);
/// let (dot, stamp) = (Dot { node: NodeId(2), counter: 1 }, HybridStamp::default());
/// let answer = Update { key: "answer".into(), version: Version { dot, stamp, value: None }, past };
///
/// let (mut held, mut known) = (HoldBack::default(), VectorClock::default());
/// held.hold(answer.clone(), &known);
/// assert_eq!(held.release(&known), None);
/// known.insert(question);
/// assert_eq!(held.release(&known), Some(answer));
/// ```
#[derive(Clone, Debug, Default)]
pub struct HoldBack {
    /// In the order of the stamps, which never contradicts the causal order.
    held: BTreeMap<HybridStamp, Update>,
    bytes: usize,
}

fn size(update: &Update) -> usize {
    update.version.value.as_ref().map_or(0, bytes::Bytes::len)
}

impl HoldBack {
    /// True if a write is new, and its whole past is known.
    pub fn is_ready(update: &Update, known: &VectorClock) -> bool {
        let dot = update.version.dot;
        if mutant!(CAUSAL_630_HIGHEST_NUMBER) {
            let mut others = update.past.newest().filter(|other| other.node != dot.node);
            return !known.contains(dot) && others.all(|other| known.contains(other));
        }
        if mutant!(CAUSAL_642_DEPENDENCIES_ARE_NOT_CHECKED) {
            return known.get(dot.node) + 1 == dot.counter;
        }
        !known.contains(dot) && known.includes(&update.past)
    }

    /// Keeps a write, unless it is known. A full queue takes only writes that are ready.
    pub fn hold(&mut self, update: Update, known: &VectorClock) {
        let has_room = self.held.len() < MOST_HELD && self.bytes < MOST_BYTES;
        if !known.contains(update.version.dot) && (has_room || HoldBack::is_ready(&update, known)) {
            self.bytes += size(&update);
            self.bytes -= self.held.insert(update.version.stamp, update).as_ref().map_or(0, size);
        }
    }

    /// Removes the oldest write that is ready. Writes that have become known otherwise are dropped.
    pub fn release(&mut self, known: &VectorClock) -> Option<Update> {
        loop {
            let is_due = |update: &&Update| {
                known.contains(update.version.dot) || HoldBack::is_ready(update, known)
            };
            let stamp = self.held.values().find(is_due)?.version.stamp;
            let update = self.held.remove(&stamp)?;
            self.bytes -= size(&update);
            if !known.contains(update.version.dot) {
                return Some(update);
            }
        }
    }

    /// The number of waiting writes.
    pub fn len(&self) -> usize {
        self.held.len()
    }

    /// True if no write waits.
    pub fn is_empty(&self) -> bool {
        self.held.is_empty()
    }

    /// Drops all writes.
    pub fn clear(&mut self) {
        *self = HoldBack::default();
    }
}
