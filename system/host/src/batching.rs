//! Group commit: while one batch waits for its answer, the next one gathers.
//!
//! Messages and syncs cost much more than the commands in them. So a member passes its commands on when a batch of any
//! group has come back, and all groups share the messages and the sync of the next batch. A request that is alone never
//! waits. Reads share read indices in the same way.

use quorate_base::Instant;
use std::time::Duration;

/// The longest time for which a batch holds back the next one. On slow links and disks, many batches are under way.
const LONGEST_HOLD: Duration = Duration::from_millis(2);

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

    /// A batch has left.
    pub fn sent(&mut self, now: Instant) {
        self.holds_until = Some(now + LONGEST_HOLD);
    }

    /// A batch has come back.
    pub fn answered(&mut self) {
        self.holds_until = None;
    }
}
