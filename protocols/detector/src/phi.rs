//! Phi accrual: a level of suspicion instead of yes or no.

use crate::DetectorError;
use crate::normal::ln_tail;
use quorate_base::{Instant, mutant};
use std::collections::VecDeque;
use std::f64::consts::LN_10;
use std::time::Duration;

/// An interval counts as at most this many deviations more than the mean.
const LONGEST: f64 = 6.0;

/// Says how unlikely the silence of a node is, from the intervals between its last heartbeats.
///
/// The caller chooses the threshold for each purpose: a router may avoid a node from a phi of 3 on, while its data moves
/// elsewhere at 12. A phi of 8 is usual.
///
/// ```
/// use quorate_detector::{Instant, PhiAccrual};
/// use std::time::Duration;
///
/// let second = Duration::from_secs(1);
/// let mut detector = PhiAccrual::new(second, 100, Instant(0))?;
/// let mut now = Instant(0);
/// for _ in 0..20 {
///     now = now + second;
///     detector.heartbeat(now);
/// }
/// assert!(detector.phi(now + second) < 1.0); // the next one is due
/// assert!(detector.phi(now + second * 2) < 8.0); // one is missing
/// assert!(detector.phi(now + second * 3) > 8.0); // two are missing
/// # Ok::<(), quorate_detector::DetectorError>(())
/// ```
#[derive(Clone, PartialEq, Debug)]
pub struct PhiAccrual {
    /// The last intervals in seconds, oldest first.
    intervals: VecDeque<f64>,
    window: usize,
    /// The least deviation, in seconds.
    floor: f64,
    mean: f64,
    deviation: f64,
    last: Instant,
}

impl PhiAccrual {
    /// Begins to watch a node that should send a heartbeat every `interval`. The detector remembers the last `window`
    /// intervals: 100 are usual.
    ///
    /// # Errors
    /// [`DetectorError::ZeroInterval`], and [`DetectorError::ShortWindow`] below two.
    pub fn new(
        interval: Duration,
        window: usize,
        now: Instant,
    ) -> Result<PhiAccrual, DetectorError> {
        if interval.is_zero() {
            return Err(DetectorError::ZeroInterval);
        }
        if window < 2 {
            return Err(DetectorError::ShortWindow { length: window, least: 2 });
        }
        let mean = interval.as_secs_f64();
        let floor = mean / 4.0;
        // Two samples with this mean and deviation stand for the heartbeats before the first one.
        let intervals = VecDeque::from([mean - floor, mean + floor]);
        Ok(PhiAccrual { intervals, window, floor, mean, deviation: floor, last: now })
    }

    /// The node was heard.
    pub fn heartbeat(&mut self, now: Instant) {
        // When the clock went back, the interval is unknown.
        if now >= self.last {
            self.remember(now.since(self.last).as_secs_f64());
        }
        self.last = now;
    }

    fn remember(&mut self, interval: f64) {
        let longest = self.mean + LONGEST * self.deviation;
        let counts_in_full = mutant!(DETECTOR_582_OUTAGE_COUNTS_IN_FULL);
        self.intervals.push_back(if counts_in_full { interval } else { interval.min(longest) });
        while self.intervals.len() > self.window {
            self.intervals.pop_front();
        }
        // Computed anew each time: a running sum would collect rounding errors.
        let count = self.intervals.len() as f64;
        self.mean = self.intervals.iter().sum::<f64>() / count;
        let squares = self.intervals.iter().map(|interval| (interval - self.mean).powi(2));
        let floor = if mutant!(DETECTOR_580_NO_LEAST_DEVIATION) { 0.0 } else { self.floor };
        self.deviation = (squares.sum::<f64>() / count).sqrt().max(floor);
    }

    /// The level of suspicion, from 0 on: always a finite number, which only grows until the next heartbeat.
    pub fn phi(&self, now: Instant) -> f64 {
        if mutant!(DETECTOR_583_SILENT_FROM_THE_START) && self.intervals.len() == 2 {
            return 0.0;
        }
        let silence = now.since(self.last).as_secs_f64();
        let ln_chance = ln_tail((silence - self.mean) / self.deviation);
        if mutant!(DETECTOR_581_CHANCE_UNDERFLOWS) {
            return -ln_chance.exp().log10();
        }
        (-ln_chance / LN_10).max(0.0)
    }

    /// When the node was heard last, or when it began to be watched.
    pub fn last_heard(&self) -> Instant {
        self.last
    }

    /// The mean of the remembered intervals.
    pub fn mean_interval(&self) -> Duration {
        Duration::try_from_secs_f64(self.mean).unwrap_or(Duration::MAX)
    }

    /// Forgives the silence until now, which was not the node's fault.
    pub fn excuse(&mut self, now: Instant) {
        self.last = now;
    }
}
