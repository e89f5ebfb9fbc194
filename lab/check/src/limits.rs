//! Limits on the time and memory of a checker, and its progress.
//!
//! A checker calls [`Meter::check`] every few thousand steps with the number of bytes that it uses. Reading the clock
//! takes tens of nanoseconds, so the caller decides how often.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use crate::txn::level::Level;
use crate::verdict::Reason;

/// The progress of a checker, readable from another thread. The unit depends on the checker (usually operations).
#[derive(Debug, Default)]
pub struct Gauge {
    done: AtomicU64,
    total: AtomicU64,
}

impl Gauge {
    /// Done and total; the total is 0 until the checker knows it.
    pub fn read(&self) -> (u64, u64) {
        (self.done.load(Ordering::Relaxed), self.total.load(Ordering::Relaxed))
    }

    /// Starts over with a new total.
    pub fn start(&self, total: u64) {
        self.done.store(0, Ordering::Relaxed);
        self.total.store(total, Ordering::Relaxed);
    }

    /// Adds finished work.
    pub fn add(&self, more: u64) {
        self.done.fetch_add(more, Ordering::Relaxed);
    }
}

/// The limits and options of a checker.
#[derive(Clone, Debug)]
pub struct Options {
    /// The time limit; `None` for no limit.
    pub time: Option<Duration>,
    /// The memory limit of the search in bytes, without the history itself; `None` for no limit.
    pub memory: Option<usize>,
    /// Whether to search for the smallest evidence of a violation, which may take longer than finding the violation.
    pub explain: bool,
    /// Whether to create an HTML page.
    pub page: bool,
    /// The isolation level that transactions are checked for.
    pub level: Level,
    /// Where the checker reports its progress.
    pub gauge: Arc<Gauge>,
}

impl Default for Options {
    /// One minute, 2 GiB, no page, strict serializability.
    fn default() -> Options {
        let (time, memory) = (Some(Duration::from_secs(60)), Some(2 << 30));
        Options {
            time,
            memory,
            explain: true,
            page: false,
            level: Level::default(),
            gauge: Arc::default(),
        }
    }
}

/// The number of steps between two reads of the clock: some milliseconds of the simplest steps.
const STEPS_PER_CHECK: u64 = 1 << 22;

/// The limits of a running checker.
#[derive(Clone, Copy, Debug)]
pub struct Meter {
    started: Instant,
    time: Option<Duration>,
    memory: Option<usize>,
}

impl Meter {
    /// Starts the clock.
    pub fn start(options: &Options) -> Meter {
        Meter { started: Instant::now(), time: options.time, memory: options.memory }
    }

    /// The time until the limit; `None` for no limit.
    pub(crate) fn time_left(&self) -> Option<Duration> {
        self.time.map(|limit| limit.saturating_sub(self.started.elapsed()))
    }

    /// Counts steps of work that needs little memory, and checks the time limit now and then.
    ///
    /// # Errors
    ///
    /// The time limit.
    pub fn step(&self, taken: &mut u64, steps: usize) -> Result<(), Reason> {
        *taken += steps as u64;
        if *taken < STEPS_PER_CHECK {
            return Ok(());
        }
        *taken = 0;
        self.check(0)
    }

    /// Checks the limits; `bytes` is the memory in use.
    ///
    /// # Errors
    ///
    /// The limit that is exceeded.
    pub fn check(&self, bytes: usize) -> Result<(), Reason> {
        if let Some(limit) = self.memory.filter(|limit| bytes > *limit) {
            return Err(Reason::Memory { limit });
        }
        match self.time.filter(|limit| self.started.elapsed() > *limit) {
            Some(limit) => Err(Reason::Time { limit }),
            None => Ok(()),
        }
    }
}
