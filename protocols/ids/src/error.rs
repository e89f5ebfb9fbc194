//! Why there is no id.

use crate::Mark;
use std::fmt;
use std::time::Duration;

/// Why there is no id, or no worker number. Nothing has changed then.
///
/// ```
/// use quorate_ids::{IdError, Layout};
/// use std::time::Duration;
///
/// let refused = Layout::new(Duration::from_millis(1), Duration::ZERO, 40, 23);
/// let error = IdError::LayoutTooWide { worker_bits: 40, sequence_bits: 23 };
/// assert_eq!(refused, Err(error));
/// assert_eq!(error.to_string(), "40 bits for the worker and 23 for the sequence leave none of 63 for the time");
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum IdError {
    /// The worker and the sequence leave no bit for the time.
    LayoutTooWide {
        /// The bits of the worker number.
        worker_bits: u32,
        /// The bits of the sequence.
        sequence_bits: u32,
    },
    /// The unit of time is zero, or longer than `u64::MAX` nanoseconds.
    UnitOutOfRange {
        /// The unit.
        unit: Duration,
    },
    /// The layout has no such worker number.
    UnknownWorker {
        /// The number that was asked for.
        worker: u64,
        /// The greatest number.
        last: u64,
    },
    /// The number has more than 63 bits, so it is no id.
    NotAnId {
        /// The number.
        number: u64,
    },
    /// The clock is before the epoch of the layout.
    BeforeEpoch {
        /// How much earlier.
        by: Duration,
    },
    /// The clock is after the last time that fits the layout.
    TimeUsedUp {
        /// The end of the layout, since the Unix epoch.
        end: Duration,
    },
    /// No call returns so many ids.
    TooMany {
        /// The number that was asked for.
        count: u64,
        /// The most ids of one call.
        most: u64,
    },
    /// The time of these ids is not reserved yet. Store the mark, call
    /// [`reserved`](crate::Generator::reserved), and ask again.
    Unreserved {
        /// The mark to store.
        mark: Mark,
    },
    /// Ask again after this time: the clock is behind the last id, or too many ids were taken at once.
    Wait {
        /// The time until then.
        time: Duration,
    },
    /// The clock went back, and the policy is to refuse.
    WentBack {
        /// How far the clock is behind the last id.
        by: Duration,
    },
    /// Every worker number is in use.
    NoWorkerFree {
        /// The time until the reserved window of one has passed, if it is not extended.
        time: Duration,
    },
    /// The worker number was given to somebody else after its window had passed. Take a new lease.
    LeaseLost {
        /// The worker number.
        worker: u64,
    },
}

impl fmt::Display for IdError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            IdError::LayoutTooWide { worker_bits, sequence_bits } => write!(
                f,
                "{worker_bits} bits for the worker and {sequence_bits} for the sequence leave none of 63 for the time"
            ),
            IdError::UnitOutOfRange { unit } => {
                write!(f, "the unit of time is {unit:?}: it must be from 1 ns to 584 years")
            }
            IdError::UnknownWorker { worker, last } => {
                write!(f, "there is no worker {worker}: the last one is {last}")
            }
            IdError::NotAnId { number } => write!(f, "{number} has more than 63 bits"),
            IdError::BeforeEpoch { by } => {
                write!(f, "the clock is {by:?} before the epoch of the ids")
            }
            IdError::TimeUsedUp { end } => {
                write!(f, "the ids of this layout have ended, {end:?} after the Unix epoch")
            }
            IdError::TooMany { count, most } => {
                write!(f, "{count} ids at once are too many: the most are {most}")
            }
            IdError::Unreserved { mark } => {
                write!(f, "the time up to mark {} must be stored before there are ids", mark.0)
            }
            IdError::Wait { time } => write!(f, "the next ids come in {time:?}"),
            IdError::WentBack { by } => write!(f, "the clock is {by:?} behind the last id"),
            IdError::NoWorkerFree { time } => {
                write!(f, "all worker numbers are in use for the next {time:?}")
            }
            IdError::LeaseLost { worker } => {
                write!(f, "worker number {worker} belongs to somebody else now")
            }
        }
    }
}

impl std::error::Error for IdError {}
