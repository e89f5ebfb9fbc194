//! The clocks of a member. Durations use the monotonic clock, as the `Instant` of protocols. The time of day may step in both directions, so nobody
//! keeps it: all parts of the member read it here, whenever they need it.

use quorate_base::Instant;
use std::sync::{LazyLock, Mutex};
use std::time::{Duration, UNIX_EPOCH};

/// A greater change between the time of day and the monotonic clock is a step.
const STEP: Duration = Duration::from_secs(1);
/// How long [`cautious_time_of_day`] ignores a step forward.
const CAUTION: Duration = Duration::from_secs(600);

/// The time of day, since 1970.
pub fn time_of_day() -> Duration {
    UNIX_EPOCH.elapsed().unwrap_or_default()
}

/// The time of day for work that removes data by its age. It follows a step forward only after ten minutes, so a step that is taken back removes nothing.
pub fn cautious_time_of_day() -> Duration {
    let mut steps = STEPS.lock().expect("no holder of this lock panics");
    steps.cautious(BEGUN.elapsed(), time_of_day())
}

/// Continues the cautious time of day of the last run. The time since then counts as a step forward, because the clock may be wrong at the start.
pub fn resume(last: Duration) {
    let mut steps = STEPS.lock().expect("no holder of this lock panics");
    steps.origin = steps.origin.min(last.saturating_sub(BEGUN.elapsed()));
}

static BEGUN: LazyLock<std::time::Instant> = LazyLock::new(std::time::Instant::now);
static STEPS: Mutex<Steps> = Mutex::new(Steps { origin: Duration::MAX, noticed: None });

/// Notices steps of the time of day.
struct Steps {
    /// The cautious time of day when the monotonic clock showed 0.
    origin: Duration,
    /// When a step forward was noticed, by the monotonic clock.
    noticed: Option<Duration>,
}

impl Steps {
    fn cautious(&mut self, monotonic: Duration, time: Duration) -> Duration {
        let origin = time.saturating_sub(monotonic);
        if origin.saturating_sub(self.origin) <= STEP
            || monotonic >= *self.noticed.get_or_insert(monotonic) + CAUTION
        {
            *self = Steps { origin, noticed: None };
        }
        time.min(self.origin + monotonic)
    }
}

/// Measures the time since this process began.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    origin: std::time::Instant,
}

impl Clock {
    /// A clock that starts now.
    pub fn start() -> Clock {
        // Steps count from here on.
        cautious_time_of_day();
        Clock { origin: std::time::Instant::now() }
    }

    /// The time.
    pub fn now(&self) -> Instant {
        Instant(self.origin.elapsed().as_nanos() as u64)
    }

    /// Converts to tokio's type.
    pub fn to_tokio(self, at: Instant) -> tokio::time::Instant {
        tokio::time::Instant::from_std(self.origin + std::time::Duration::from_nanos(at.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_forward_counts_after_ten_minutes_and_a_step_back_at_once() {
        let mut steps = Steps { origin: Duration::MAX, noticed: None };
        for (monotonic, time, cautious) in [
            (0, 10_000, 10_000),
            (10, 13_610, 10_010),
            (20, 10_020, 10_020),
            (500, 14_100, 10_500),
            (1_099, 14_699, 11_099),
            (1_100, 14_700, 14_700),
            (1_110, 5_000, 5_000),
        ] {
            let found = steps.cautious(Duration::from_secs(monotonic), Duration::from_secs(time));
            assert_eq!(found.as_secs(), cautious, "after {monotonic} s");
        }
    }
}
