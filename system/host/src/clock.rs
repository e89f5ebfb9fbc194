//! The clocks of a member. Durations use the monotonic clock, as the `Instant` of protocols. The time of day may step in both directions, so nobody
//! keeps it: all parts of the member read it from [`quorate_env`], whenever they need it.

use quorate_base::Instant;
use quorate_env::time_of_day;
use std::sync::Mutex;
use std::time::Duration;

/// A greater change between the time of day and the monotonic clock is a step.
const STEP: Duration = Duration::from_secs(1);
/// How long a [`CautiousClock`] ignores a step forward.
const CAUTION: Duration = Duration::from_secs(600);

/// The time of day for work that removes data by its age. It follows a step forward only after ten minutes, so a step that is taken back removes nothing.
pub struct CautiousClock {
    begun: quorate_env::Instant,
    steps: Mutex<Steps>,
}

impl CautiousClock {
    /// A clock that notices the steps from now on.
    pub fn start() -> CautiousClock {
        let steps = Mutex::new(Steps { origin: time_of_day(), noticed: None });
        CautiousClock { begun: quorate_env::Instant::now(), steps }
    }

    /// The time since 1970.
    pub fn now(&self) -> Duration {
        let mut steps = self.steps.lock().expect("no holder of this lock panics");
        steps.cautious(self.begun.elapsed(), time_of_day())
    }

    /// Continues the time of the last run. The time since then counts as a step forward, because the clock may be wrong at the start.
    pub fn resume(&self, last: Duration) {
        let mut steps = self.steps.lock().expect("no holder of this lock panics");
        steps.origin = steps.origin.min(last.saturating_sub(self.begun.elapsed()));
    }
}

impl crate::Host {
    /// The time of day for work that removes data by its age. It follows a step forward only after ten minutes.
    pub fn cautious_time_of_day(&self) -> Duration {
        self.member.services.cautious_clock.now()
    }
}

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
    origin: quorate_env::Instant,
}

impl Clock {
    /// A clock that starts now.
    pub fn start() -> Clock {
        Clock { origin: quorate_env::Instant::now() }
    }

    /// The time.
    pub fn now(&self) -> Instant {
        Instant(self.origin.elapsed().as_nanos() as u64)
    }

    /// Converts to tokio's type.
    pub fn to_tokio(self, at: Instant) -> tokio::time::Instant {
        self.origin + Duration::from_nanos(at.0)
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
