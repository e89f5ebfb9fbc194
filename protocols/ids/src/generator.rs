//! The generator of one worker.

use crate::{IdError, Layout};
use quorate_base::mutant;
use std::ops::RangeInclusive;
use std::time::Duration;

/// A point in the time of ids: every id that was ever given out is below the stored mark.
///
/// It counts the units of the layout since its epoch. The mark of a worker that never made an id is zero.
///
/// ```
/// use quorate_ids::Mark;
///
/// assert_eq!(Mark::default(), Mark(0));
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Mark(pub u64);

/// What a [`Generator`] does when the clock went back so far that the last id is more than the window
/// ahead of it. (A smaller step needs no policy: the ids go on from the last one.)
///
/// A clock that was a year ahead for a moment leaves [`Wait`](Policy::Wait) and
/// [`Refuse`](Policy::Refuse) without ids for a year. Then take another worker number: its ids begin at
/// the clock.
///
/// ```
/// use quorate_ids::{Generator, IdError, Layout, Mark, Policy};
/// use std::time::Duration;
///
/// let (second, noon) = (Duration::from_secs(1), Duration::from_secs(1_800_000_000));
/// let went_back = |policy| {
///     let mut ids = Generator::new(Layout::TWITTER, 1, policy, second, Mark(0))?;
///     let mark = ids.next_mark(noon)?.expect("nothing is reserved");
///     ids.reserved(mark);
///     ids.take(noon, 1)?;
///     ids.take(noon - 10 * second, 1)
/// };
/// assert!(went_back(Policy::Continue).is_ok());
/// assert!(matches!(went_back(Policy::Wait), Err(IdError::Wait { .. })));
/// assert!(matches!(went_back(Policy::Refuse), Err(IdError::WentBack { .. })));
/// # Ok::<(), IdError>(())
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Policy {
    /// Go on from the last id. The time in the ids is then ahead of the clock, and so it is after more
    /// ids than the layout has for a time.
    Continue,
    /// Ask the caller to wait until the clock is near the last id again.
    Wait,
    /// Report the fault until the clock is near the last id again.
    Refuse,
}

/// Makes the ids of one worker. They ascend, and none is ever made twice.
///
/// Every call gets the time of day (`now`), as the time since the Unix epoch. The host stores a mark
/// some seconds ahead, and the generator makes no id beyond it. After a restart it begins at the mark,
/// whatever the clock says.
///
/// ```
/// use quorate_ids::{Generator, IdError, Ids, Layout, Mark, Policy};
/// use std::time::Duration;
///
/// /// What a host does. `disk` stands for a file.
/// fn take(ids: &mut Generator, disk: &mut Mark, now: Duration) -> Result<Ids, IdError> {
///     match ids.take(now, 1_000) {
///         Err(IdError::Unreserved { mark }) => {
///             *disk = mark; // written and synced
///             ids.reserved(mark);
///             ids.take(now, 1_000)
///         }
///         other => other,
///     }
/// }
///
/// let (now, window) = (Duration::from_secs(1_800_000_000), Duration::from_secs(3));
/// let mut disk = Mark(0);
/// let mut ids = Generator::new(Layout::TWITTER, 5, Policy::Wait, window, disk)?;
/// let last = take(&mut ids, &mut disk, now)?.last();
///
/// // The process ends, and starts again with a clock that is a second behind.
/// let now = now - Duration::from_secs(1);
/// let mut ids = Generator::new(Layout::TWITTER, 5, Policy::Wait, window, disk)?;
/// let Err(IdError::Wait { time }) = take(&mut ids, &mut disk, now) else { panic!("too early") };
/// assert!(take(&mut ids, &mut disk, now + time)?.next() > last);
/// # Ok::<(), IdError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Generator {
    layout: Layout,
    worker: u64,
    policy: Policy,
    /// How many ticks ids may be ahead of the clock.
    window: u64,
    /// The place of the next id: its tick, then its sequence. It never goes back.
    next: u64,
    /// The mark that is stored.
    mark: Mark,
}

impl Generator {
    /// The generator of a worker that has stored this mark. `window` says how far marks are ahead of the
    /// clock: a longer one is stored less often, and a restart may have to wait for so long.
    ///
    /// # Errors
    /// [`IdError::UnknownWorker`].
    pub fn new(
        layout: Layout,
        worker: u64,
        policy: Policy,
        window: Duration,
        mark: Mark,
    ) -> Result<Generator, IdError> {
        if worker > layout.last_worker() {
            return Err(IdError::UnknownWorker { worker, last: layout.last_worker() });
        }
        let begin = if mutant!(IDS_651_RESTART_TRUSTS_CLOCK) { 0 } else { mark.0 };
        let next = begin.min(layout.end_tick()) << layout.sequence_bits;
        // One more tick, since the clock may be at the end of its current one.
        let window = layout.ticks(window) + 1;
        Ok(Generator { layout, worker, policy, window, next, mark })
    }

    /// The worker.
    pub fn worker(&self) -> u64 {
        self.worker
    }

    /// The mark to store next, when it is more than half a window above the stored one. Store it in the
    /// background, and then call [`reserved`](Generator::reserved): so callers need not wait for the disk.
    ///
    /// # Errors
    /// [`IdError::BeforeEpoch`] and [`IdError::TimeUsedUp`].
    pub fn next_mark(&self, now: Duration) -> Result<Option<Mark>, IdError> {
        let tick = self.layout.tick(now)?;
        let most = self.most_ahead(tick);
        Ok((most.0 > self.mark.0 && most.0 - self.mark.0 > self.window / 2).then_some(most))
    }

    /// Tells that this mark is stored, so that ids up to it may be made. Older marks change nothing.
    pub fn reserved(&mut self, mark: Mark) {
        self.mark = self.mark.max(mark);
    }

    /// Makes so many ids.
    ///
    /// # Errors
    /// [`IdError::Unreserved`] is an order to the host. [`IdError::Wait`] says when to ask again. For the
    /// clock: [`IdError::WentBack`], [`IdError::BeforeEpoch`] and [`IdError::TimeUsedUp`]. And
    /// [`IdError::TooMany`].
    pub fn take(&mut self, now: Duration, count: u64) -> Result<Ids, IdError> {
        let Layout { sequence_bits, .. } = self.layout;
        let tick = self.layout.tick(now)?;
        // The clock is compared with the last id before anything else.
        let behind = (self.next >> sequence_bits).saturating_sub(tick);
        if behind > self.window {
            let duration = |ticks| self.layout.duration(ticks);
            match self.policy {
                Policy::Continue => {}
                Policy::Wait => {
                    return Err(IdError::Wait { time: duration(behind - self.window + 1) });
                }
                Policy::Refuse => return Err(IdError::WentBack { by: duration(behind) }),
            }
        }
        let most = (self.window - 1).saturating_mul(1 << sequence_bits);
        if count > most {
            return Err(IdError::TooMany { count, most });
        }
        let mut start = self.next.max(tick << sequence_bits);
        if mutant!(IDS_650_CLOCK_RESETS_SEQUENCE) && self.next >> sequence_bits != tick {
            start = tick << sequence_bits;
        }
        let end = start.saturating_add(count);
        if count > 0 {
            self.check_reserved(tick, (end - 1) >> sequence_bits)?;
            self.next = end;
        }
        Ok(Ids { layout: self.layout, worker: self.worker, places: start..end })
    }

    /// Checks that ids with this time may be made.
    fn check_reserved(&self, tick: u64, last: u64) -> Result<(), IdError> {
        if last >= self.layout.end_tick() {
            return Err(IdError::TimeUsedUp { end: self.layout.end() });
        }
        let most = self.most_ahead(tick);
        if last < self.mark.0 || mutant!(IDS_652_IDS_BEFORE_THE_MARK_IS_STORED) {
            Ok(())
        } else if last < most.0 {
            Err(IdError::Unreserved { mark: most })
        } else {
            Err(IdError::Wait { time: self.layout.duration(last + 1 - most.0) })
        }
    }

    /// The greatest mark that may be stored now.
    fn most_ahead(&self, tick: u64) -> Mark {
        let from = match self.policy {
            Policy::Continue => tick.max(self.next >> self.layout.sequence_bits),
            Policy::Wait | Policy::Refuse => tick,
        };
        Mark(from.saturating_add(self.window).min(self.layout.end_tick()))
    }
}

/// Some ids of one worker, in ascending order.
///
/// ```
/// use quorate_ids::{Generator, Layout, Mark, Policy};
/// use std::time::Duration;
///
/// let now = Duration::from_secs(1_800_000_000);
/// let mut ids = Generator::new(Layout::TWITTER, 0, Policy::Wait, Duration::from_secs(3), Mark(0))?;
/// ids.reserved(ids.next_mark(now)?.expect("nothing is reserved"));
/// let many = ids.take(now, 5_000)?;
/// let sizes = many.ranges().map(|range| range.end() - range.start() + 1);
/// assert_eq!(sizes.collect::<Vec<_>>(), [4_096, 904]); // one range for each millisecond
/// assert_eq!(many.count(), 5_000);
/// # Ok::<(), quorate_ids::IdError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ids {
    layout: Layout,
    worker: u64,
    places: std::ops::Range<u64>,
}

impl Ids {
    /// The same ids as ranges without gaps, so that many ids take little room.
    pub fn ranges(&self) -> impl Iterator<Item = RangeInclusive<u64>> {
        let Ids { layout, worker, places } = self.clone();
        let mut start = places.start;
        std::iter::from_fn(move || {
            let last = (start | layout.last_sequence()).min(places.end.checked_sub(1)?);
            let range = (start <= last).then(|| layout.id(worker, start)..=layout.id(worker, last));
            start = last + 1;
            range
        })
    }
}

impl Iterator for Ids {
    type Item = u64;

    fn next(&mut self) -> Option<u64> {
        self.places.next().map(|place| self.layout.id(self.worker, place))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.places.size_hint()
    }
}
