//! The clock and the locks of a gateway.

use quorate_routes::Instant;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};

/// The time of the monotonic clock.
pub fn now() -> Instant {
    static START: LazyLock<std::time::Instant> = LazyLock::new(std::time::Instant::now);
    Instant(START.elapsed().as_nanos() as u64)
}

/// Takes a lock. A request that has panicked must not stop the others.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
