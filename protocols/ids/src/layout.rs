//! How the 63 bits of an id are divided.

use crate::IdError;
use quorate_base::mutant;
use std::time::Duration;

/// How an id is divided, from the highest bit: the time since an epoch in some unit, the worker, and a
/// sequence within the unit. The time gets the bits that the others leave.
///
/// ```
/// use quorate_ids::Layout;
/// use std::time::Duration;
///
/// // 32 workers with 1,024 ids each in 10 ms, for 89,000 years.
/// let epoch = Duration::from_secs(1_767_225_600); // 2026
/// let layout = Layout::new(Duration::from_millis(10), epoch, 5, 10)?;
/// assert_eq!(layout.last_worker(), 31);
/// assert_eq!(layout.end().as_secs() / (365 * 24 * 3600), 89_311);
/// # Ok::<(), quorate_ids::IdError>(())
/// ```
///
/// Everybody who makes or reads ids must use the same layout, for ever.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Layout {
    unit: Duration,
    epoch: Duration,
    worker_bits: u32,
    pub(crate) sequence_bits: u32,
}

/// What an id says.
///
/// ```
/// use quorate_ids::{Layout, Parts};
/// use std::time::Duration;
///
/// // A post on Twitter from 28 June 2022, 16:07:40.105.
/// let time = Duration::from_millis(1_656_432_460_105);
/// let parts = Layout::TWITTER.parts(1_541_815_603_606_036_480)?;
/// assert_eq!(parts, Parts { time, worker: 378, sequence: 0 });
/// # Ok::<(), quorate_ids::IdError>(())
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Parts {
    /// The time since the Unix epoch, in whole units.
    pub time: Duration,
    /// The worker.
    pub worker: u64,
    /// The number among the ids of this time and worker.
    pub sequence: u64,
}

impl Layout {
    /// Twitter's: milliseconds since November 2010, 1,024 workers, 4,096 ids in a millisecond, until
    /// 2080.
    pub const TWITTER: Layout = Layout {
        unit: Duration::from_millis(1),
        epoch: Duration::from_millis(1_288_834_974_657),
        worker_bits: 10,
        sequence_bits: 12,
    };

    /// A layout with this unit of time, this epoch (since the Unix epoch), and these bits for the worker
    /// and the sequence. Zero bits are allowed: one worker, or one id in each unit.
    ///
    /// # Errors
    /// [`IdError::LayoutTooWide`] and [`IdError::UnitOutOfRange`].
    pub fn new(
        unit: Duration,
        epoch: Duration,
        worker_bits: u32,
        sequence_bits: u32,
    ) -> Result<Layout, IdError> {
        if worker_bits.saturating_add(sequence_bits) >= 63 {
            return Err(IdError::LayoutTooWide { worker_bits, sequence_bits });
        }
        if unit.is_zero() || unit.as_nanos() > u128::from(u64::MAX) {
            return Err(IdError::UnitOutOfRange { unit });
        }
        Ok(Layout { unit, epoch, worker_bits, sequence_bits })
    }

    /// The unit of the time.
    pub fn unit(&self) -> Duration {
        self.unit
    }

    /// The time 0 of ids, since the Unix epoch.
    pub fn epoch(&self) -> Duration {
        self.epoch
    }

    /// The bits of the worker number.
    pub fn worker_bits(&self) -> u32 {
        self.worker_bits
    }

    /// The bits of the sequence.
    pub fn sequence_bits(&self) -> u32 {
        self.sequence_bits
    }

    /// The greatest worker number.
    pub fn last_worker(&self) -> u64 {
        (1 << self.worker_bits) - 1
    }

    /// The time when the ids end, since the Unix epoch.
    pub fn end(&self) -> Duration {
        self.epoch.saturating_add(self.duration(self.end_tick()))
    }

    /// Takes an id apart.
    ///
    /// # Errors
    /// [`IdError::NotAnId`].
    pub fn parts(&self, id: u64) -> Result<Parts, IdError> {
        if id >> 63 != 0 {
            return Err(IdError::NotAnId { number: id });
        }
        Ok(Parts {
            time: self
                .epoch
                .saturating_add(self.duration(id >> self.worker_bits >> self.sequence_bits)),
            worker: id >> self.sequence_bits & self.last_worker(),
            sequence: id & self.last_sequence(),
        })
    }

    /// The id of a worker at a place in its order: the tick, then the sequence.
    pub(crate) fn id(&self, worker: u64, place: u64) -> u64 {
        let tick = place >> self.sequence_bits;
        let sequence = place & self.last_sequence();
        if mutant!(IDS_655_SEQUENCE_SPILLS_OVER) && sequence == self.last_sequence() {
            return ((tick << self.worker_bits | worker) + 1) << self.sequence_bits;
        }
        (tick << self.worker_bits | worker) << self.sequence_bits | sequence
    }

    pub(crate) fn last_sequence(&self) -> u64 {
        (1 << self.sequence_bits) - 1
    }

    /// The number of units since the epoch.
    pub(crate) fn tick(&self, now: Duration) -> Result<u64, IdError> {
        let since = now.checked_sub(self.epoch);
        let since = since.ok_or_else(|| IdError::BeforeEpoch { by: self.epoch - now })?;
        let tick = u64::try_from(since.as_nanos() / self.unit.as_nanos()).unwrap_or(u64::MAX);
        if tick >= self.end_tick() {
            return Err(IdError::TimeUsedUp { end: self.end() });
        }
        Ok(tick)
    }

    /// The first tick that does not fit an id.
    pub(crate) fn end_tick(&self) -> u64 {
        1 << (63 - self.worker_bits - self.sequence_bits)
    }

    /// The ticks that a duration takes, rounded up.
    pub(crate) fn ticks(&self, duration: Duration) -> u64 {
        let ticks = duration.as_nanos().div_ceil(self.unit.as_nanos());
        u64::try_from(ticks).map_or(self.end_tick(), |ticks| ticks.min(self.end_tick()))
    }

    /// The duration of some ticks.
    pub(crate) fn duration(&self, ticks: u64) -> Duration {
        let nanos = u128::from(ticks) * self.unit.as_nanos();
        let seconds = u64::try_from(nanos / 1_000_000_000).unwrap_or(u64::MAX);
        Duration::new(seconds, (nanos % 1_000_000_000) as u32)
    }
}
