//! Faults of the real machine that `quorate chaos` asks for. They concern this process alone.

use std::sync::atomic::{AtomicBool, AtomicI64, Ordering::Relaxed};
use std::time::Duration;

/// What a disk that is said to be full has left.
const LEFT: u64 = 10 << 20;

static CLOCK_ERROR_MS: AtomicI64 = AtomicI64::new(0);
static IS_FULL: AtomicBool = AtomicBool::new(false);

/// Follows the text of a control file. `full` makes the disks look full, and `clock -5000` makes the time of day wrong by so many
/// milliseconds. Any other text ends both.
pub fn inject(text: &str) {
    let error = text.trim().strip_prefix("clock ").and_then(|error| error.parse().ok());
    CLOCK_ERROR_MS.store(error.unwrap_or(0), Relaxed);
    IS_FULL.store(text.trim() == "full", Relaxed);
}

pub fn time_of_day(time: Duration) -> Duration {
    let error = CLOCK_ERROR_MS.load(Relaxed);
    let size = Duration::from_millis(error.unsigned_abs());
    if error < 0 { time.saturating_sub(size) } else { time.saturating_add(size) }
}

pub fn free_bytes(free: u64) -> u64 {
    if IS_FULL.load(Relaxed) { free.min(LEFT) } else { free }
}
