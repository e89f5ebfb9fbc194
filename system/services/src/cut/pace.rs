//! Slows a backup down while clients write.
//!
//! A low priority is not enough: the bytes that a thread reads also cost the threads that send them, and the program that receives them. So the reader pauses
//! in proportion to its work. Nothing pauses on a member without writes.

use quorate_env::Instant;
use quorate_host::Host;
use std::time::Duration;

/// A backup reads during at most 1/N of the time of all processors, where N is this number.
const SHARE: u32 = 24;

/// The reader pauses after this much work.
const STEP: Duration = Duration::from_millis(2);

/// The longest work that counts for a pause. Longer work is mostly a wait for the disk or for a replica.
const MAX_STEP: Duration = Duration::from_millis(25);

/// The pace of one reader.
pub struct Pace {
    host: Host,
    /// The length of a pause, as a multiple of the work before it.
    factor: u32,
    /// The bytes that the member had written to its log before the last pause.
    logged: u64,
    worked: Duration,
    resumed: Instant,
}

impl Pace {
    /// The pace of a reader that begins now.
    pub fn new(host: Host) -> Pace {
        let processors = quorate_env::processors() as u32;
        let (factor, logged) =
            ((SHARE / processors).saturating_sub(1), host.stats().log_bytes.get());
        Pace { host, factor, logged, worked: Duration::ZERO, resumed: Instant::now() }
    }

    /// Ends a piece of work, and returns how long the reader must pause.
    pub fn pause(&mut self) -> Duration {
        self.worked += self.resumed.elapsed();
        if self.worked < STEP {
            return Duration::ZERO;
        }
        let (worked, logged) =
            (std::mem::take(&mut self.worked), self.host.stats().log_bytes.get());
        let has_writes = std::mem::replace(&mut self.logged, logged) != logged;
        if has_writes { worked.min(MAX_STEP) * self.factor } else { Duration::ZERO }
    }

    /// Begins the next piece of work. The wait for a slow client does not count as work.
    pub fn resume(&mut self) {
        self.resumed = Instant::now();
    }
}
