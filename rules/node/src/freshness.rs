//! Bounds the age of a member's state with one clock: the member's own.

use quorate_base::mutant;
use std::collections::BTreeMap;

/// The most read indices that wait to be applied. Without further ones the bound is only larger.
const MOST_WAITING: usize = 1_024;

/// Bounds the staleness of a member's state: the state has every write that was acknowledged before a recorded time. `T` is a time on the member's clock.
///
/// A read index covers every write that was acknowledged before the member asked for it. So the state has all those writes once it has applied the index. The
/// time that the answer took counts as age, and a member that gets no answers keeps its old moment.
///
/// ```
/// let mut freshness = quorate_node::Freshness::default();
/// // The member asked at the time 100, and the leader has answered with the index 7.
/// freshness.note_read_index(7, 100);
/// assert_eq!(freshness.confirmed(), None);
/// freshness.note_applied(7);
/// assert_eq!(freshness.confirmed(), Some(100));
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Freshness<T> {
    applied: u64,
    /// Read indices that are not applied yet, each with the last time at which the member asked.
    waiting: BTreeMap<u64, T>,
    confirmed: Option<T>,
}

impl<T> Default for Freshness<T> {
    fn default() -> Freshness<T> {
        Freshness { applied: 0, waiting: BTreeMap::new(), confirmed: None }
    }
}

impl<T: Copy + Ord> Freshness<T> {
    /// The member has got a read index for which it asked at the time `asked`.
    pub fn note_read_index(&mut self, index: u64, asked: T) {
        if index <= self.applied || mutant!(FRESH_900_COUNTS_BEFORE_APPLY) {
            self.confirmed = self.confirmed.max(Some(asked));
        } else if self.waiting.len() < MOST_WAITING {
            let known = self.waiting.entry(index).or_insert(asked);
            *known = asked.max(*known);
        }
    }

    /// Readers see the state of this index from now on.
    pub fn note_applied(&mut self, index: u64) {
        self.applied = index;
        while let Some(first) = self.waiting.first_entry()
            && (*first.key() <= index || mutant!(FRESH_901_ANY_BATCH_CONFIRMS))
        {
            self.confirmed = self.confirmed.max(Some(first.remove()));
        }
    }

    /// The state has every write that was acknowledged before this time; `None` if the member knows no such time.
    pub fn confirmed(&self) -> Option<T> {
        self.confirmed
    }
}
