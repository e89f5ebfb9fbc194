//! Limits the rate of warnings about slow operations.
//!
//! When a disk stalls, every request under way is slow. One line per second is enough if it says how many slow
//! operations it stands for.

use quorate_env::Instant;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Least milliseconds between two warnings.
const PAUSE: u64 = 1_000;

/// Decides which slow operations are logged. Any number of threads may use it.
#[derive(Debug)]
pub struct SlowLog {
    limit: Duration,
    begun: Instant,
    /// No warning before this many milliseconds after `begun`.
    next: AtomicU64,
    suppressed: AtomicU64,
}

impl SlowLog {
    /// Operations longer than `limit` are slow; with a limit of zero none is.
    pub fn new(limit: Duration) -> SlowLog {
        let (next, suppressed) = (AtomicU64::new(0), AtomicU64::new(0));
        SlowLog { limit, begun: Instant::now(), next, suppressed }
    }

    /// Whether an operation of this duration is slow.
    pub fn is_slow(&self, took: Duration) -> bool {
        !self.limit.is_zero() && took > self.limit
    }

    /// Call it for a slow operation: `Some` when it should be logged, with the number of slow ones since the last warning.
    pub fn warns(&self) -> Option<u64> {
        let now = self.begun.elapsed().as_millis() as u64;
        let next = self.next.load(Ordering::Relaxed);
        let order = Ordering::Relaxed;
        if now < next || self.next.compare_exchange(next, now + PAUSE, order, order).is_err() {
            self.suppressed.fetch_add(1, Ordering::Relaxed);
            return None;
        }
        Some(self.suppressed.swap(0, Ordering::Relaxed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_counts_those_suppressed_before_it() {
        let log = SlowLog::new(Duration::from_millis(10));
        assert!(!log.is_slow(Duration::from_millis(10)));
        assert!(log.is_slow(Duration::from_millis(11)));
        assert_eq!(log.warns(), Some(0));
        assert_eq!([log.warns(), log.warns()], [None, None]);
        log.next.store(0, Ordering::Relaxed);
        assert_eq!(log.warns(), Some(2));
        assert!(!SlowLog::new(Duration::ZERO).is_slow(Duration::from_secs(100)), "switched off");
    }
}
