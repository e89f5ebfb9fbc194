//! Automatic compaction: etcd's `--auto-compaction-*`.
//!
//! In revision mode the newest revisions are kept, up to a number. In periodic mode all revisions
//! that were current within the period are kept. Revisions have no timestamps, so the retainer
//! samples the current revision at intervals and compacts to the newest sample that is at least one
//! period old. So it keeps the whole period, and beyond it at most a tenth of the period and the
//! time between two compactions.
//!
//! Every member samples, but only the leader compacts. So a new leader has the same samples as the
//! old one and does not have to wait for a full period.

use quorate_base::Instant;
use std::collections::VecDeque;
use std::time::Duration;

/// How many revisions to keep.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Retention {
    /// Keep the newest revisions, up to this number, which is at least 1.
    Revisions(i64),
    /// Keep the revisions that were current within this time.
    Period(Duration),
}

/// The time between two compactions in revision mode, as in etcd.
const BY_NUMBER: Duration = Duration::from_secs(5 * 60);

/// The maximal time between two compactions in periodic mode, as in etcd.
const BY_TIME: Duration = Duration::from_secs(60 * 60);

/// The number of samples in the shorter one of the period and [`BY_TIME`].
const SAMPLES: u32 = 10;

/// Decides when to compact, and to which revision.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AutoCompactor {
    retention: Retention,
    /// Times with the revision that was current, oldest first.
    samples: VecDeque<(Instant, i64)>,
    /// The time of the last compaction that was due. Initially the time of the first observation.
    last: Option<Instant>,
}

impl AutoCompactor {
    /// A retainer without samples.
    pub fn new(retention: Retention) -> AutoCompactor {
        AutoCompactor { retention, samples: VecDeque::new(), last: None }
    }

    /// The time between two compactions.
    fn interval(&self) -> Duration {
        match self.retention {
            Retention::Revisions(_) => BY_NUMBER,
            Retention::Period(period) => period.min(BY_TIME),
        }
    }

    /// How often [`AutoCompactor::observe`] should be called; more often does no harm.
    pub fn pace(&self) -> Duration {
        (self.interval() / SAMPLES).max(Duration::from_millis(1))
    }

    /// Takes the current revision and the compacted one. Returns the revision to compact to, if a
    /// compaction is due. The next one is due after another interval in any case.
    pub fn observe(&mut self, now: Instant, revision: i64, compacted: i64) -> Option<i64> {
        self.sample(now, revision);
        let last = *self.last.get_or_insert(now);
        if now.since(last) < self.interval() {
            return None;
        }
        self.last = Some(now);
        let target = match self.retention {
            Retention::Revisions(kept) => revision.saturating_sub(kept),
            Retention::Period(period) => {
                let old = |(at, _): &&(Instant, i64)| now.since(*at) >= period;
                self.samples.iter().take_while(old).last()?.1
            }
        };
        (target > compacted.max(0)).then_some(target)
    }

    fn sample(&mut self, now: Instant, revision: i64) {
        let Retention::Period(period) = self.retention else { return };
        let due = self.samples.back().is_none_or(|(at, _)| now.since(*at) >= self.pace());
        if due {
            self.samples.push_back((now, revision));
        }
        // Only the newest sample that is old enough is needed; remove the ones before it.
        while self.samples.get(1).is_some_and(|(at, _)| now.since(*at) >= period) {
            self.samples.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000;

    #[test]
    fn by_number_the_newest_are_kept() {
        let mut retainer = AutoCompactor::new(Retention::Revisions(10));
        let mut at = |minutes: u64, revision, compacted| {
            retainer.observe(Instant::from_millis(minutes * 60 * SECOND), revision, compacted)
        };
        assert_eq!(at(0, 100, -1), None, "nothing is due at the start");
        assert_eq!(at(4, 200, -1), None);
        assert_eq!(at(5, 200, -1), Some(190));
        assert_eq!(at(6, 300, 190), None, "the next is due at ten");
        assert_eq!(at(10, 200, 190), None, "nothing new to forget");
        assert_eq!(at(15, 5, -1), None, "fewer than are kept");
    }

    /// The period is kept at every moment, and the compactions are not late.
    #[test]
    fn by_time_a_period_is_kept_and_little_more() {
        for period in [10, 600, 3_600, 20_000] {
            let mut retainer = AutoCompactor::new(Retention::Period(Duration::from_secs(period)));
            let (mut compacted, mut compactions) = (-1, 0);
            for second in 0..period * 4 {
                // The revision is the second, so that the age of a revision is known.
                let now = Instant::from_millis(second * SECOND);
                if let Some(target) = retainer.observe(now, second as i64 + 1, compacted) {
                    assert!(second as i64 + 1 - target >= period as i64, "too young");
                    assert!(target > compacted, "it goes forward");
                    let late = period.min(3_600) / 10 + 1;
                    assert!(second as i64 + 1 - target <= (period + late) as i64, "kept too long");
                    (compacted, compactions) = (target, compactions + 1);
                }
                assert!(retainer.samples.len() as u64 <= 12 * (period / 3_600 + 1));
            }
            assert!(compactions >= 2, "{period}: {compactions}");
        }
    }
}
