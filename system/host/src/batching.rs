//! Group commit: while one batch waits for its answer, the next one gathers.
//!
//! Messages and syncs cost much more than the commands in them. So a member passes its commands on when a batch of any
//! group has come back, and all groups share the messages and the sync of the next batch. A request that is alone never
//! waits. Reads share read indices in the same way.

use quorate_base::Instant;
use std::time::Duration;

/// How long a small and a large batch hold back the next one at most. On slow links and disks, many batches are under
/// way.
const HOLDS: (Duration, Duration) = (Duration::from_millis(2), Duration::from_millis(10));
/// The hold grows by this time for each request of a batch: large batches mean a busy member, which answers late.
const HOLD_FOR_EACH: Duration = Duration::from_micros(500);

/// Decides when the next batch may leave.
#[derive(Default)]
pub struct Batching {
    /// When the batch that is under way stops holding back the next one.
    holds_until: Option<Instant>,
}

impl Batching {
    /// The time until which the next batch waits for an answer; `None` if it may leave.
    pub fn holds_until(&self, now: Instant) -> Option<Instant> {
        self.holds_until.filter(|until| now < *until)
    }

    /// A batch of so many requests has left.
    pub fn sent(&mut self, requests: usize, now: Instant) {
        let hold = HOLD_FOR_EACH.saturating_mul(u32::try_from(requests).unwrap_or(u32::MAX));
        self.holds_until = Some(now + hold.clamp(HOLDS.0, HOLDS.1));
    }

    /// A batch has come back.
    pub fn answered(&mut self) {
        self.holds_until = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_holds_back_the_next_one_until_its_answer_or_a_time() {
        let (mut batching, at) = (Batching::default(), |ms| Instant(0) + Duration::from_millis(ms));
        assert_eq!(batching.holds_until(at(0)), None);
        for (requests, until) in [(1, 2), (10, 5), (usize::MAX, 10)] {
            batching.sent(requests, at(0));
            assert_eq!(batching.holds_until(at(1)), Some(at(until)));
            assert_eq!(batching.holds_until(at(until)), None);
        }
        batching.answered();
        assert_eq!(batching.holds_until(at(1)), None);
    }
}
