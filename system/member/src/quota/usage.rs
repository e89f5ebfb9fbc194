//! What clients do in one keyspace at this member, for its limits and metrics.

use quorate_env::Instant;
use quorate_host::stats::Counter;
use quorate_resilience::{RateLimitError, RateLimiter, RateLimiterSettings};
use quorate_store::Keyspace;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tonic::Status;

/// The least number of calls that may come at once: a lock needs several.
const LEAST_BURST: u32 = 10;

/// A limit of a keyspace.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)]
pub enum Limit {
    Bytes,
    Keys,
    Leases,
    Watchers,
    Requests,
}

impl Limit {
    /// All limits, in the order of their declaration.
    pub const ALL: [Limit; 5] =
        [Limit::Bytes, Limit::Keys, Limit::Leases, Limit::Watchers, Limit::Requests];

    /// What is limited. The name of the setting has `max_` before it.
    pub fn name(self) -> &'static str {
        match self {
            Limit::Bytes => "bytes",
            Limit::Keys => "keys",
            Limit::Leases => "leases",
            Limit::Watchers => "watchers",
            Limit::Requests => "requests",
        }
    }
}

/// A watcher that counts towards the limit as long as this value lives.
pub struct CountedWatcher(Arc<Usage>);

impl CountedWatcher {
    /// Counts a watcher. Also returns the number of the other watchers.
    pub fn new(usage: Arc<Usage>) -> (CountedWatcher, usize) {
        let others = usage.watchers.fetch_add(1, Ordering::Relaxed);
        (CountedWatcher(usage), others)
    }
}

impl Drop for CountedWatcher {
    fn drop(&mut self) {
        self.0.watchers.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The numbers of one keyspace at this member. They outlive a change of the settings.
#[derive(Debug, Default)]
pub struct Usage {
    /// Open watchers.
    pub watchers: AtomicUsize,
    /// Requests that this member took. Not counted for the default keyspace.
    pub requests: Counter,
    refused: [Counter; Limit::ALL.len()],
    rate: Mutex<Option<Rate>>,
}

/// The state of the limit on requests.
#[derive(Debug)]
struct Rate {
    per_second: u64,
    limiter: RateLimiter,
    origin: Instant,
}

impl Rate {
    /// A limit of so many calls a second, a tenth of which may come at once, or [`LEAST_BURST`].
    fn new(per_second: u64) -> Option<Rate> {
        let calls = u32::try_from(per_second).unwrap_or(u32::MAX);
        let burst = (calls / 10).max(LEAST_BURST);
        let settings = RateLimiterSettings { calls, per: Duration::from_secs(1), burst };
        Some(Rate { per_second, limiter: RateLimiter::new(settings).ok()?, origin: Instant::now() })
    }
}

impl Usage {
    /// Counts a request.
    ///
    /// # Errors
    /// The request exceeds the `max_requests` of the keyspace.
    pub fn admit(&self, keyspace: &Keyspace) -> Result<(), Status> {
        self.admit_to(&keyspace.name, keyspace.settings.max_requests)
    }

    /// Does the same for the keyspace with this name and limit.
    pub fn admit_to(&self, name: &str, per_second: u64) -> Result<(), Status> {
        self.requests.count();
        if per_second == 0 {
            return Ok(());
        }
        let mut rate = self.rate.lock().expect("no holder of this lock panics");
        if rate.as_ref().is_none_or(|rate| rate.per_second != per_second) {
            *rate = Rate::new(per_second);
        }
        let Some(Rate { limiter, origin, .. }) = &mut *rate else { return Ok(()) };
        let now = quorate_base::Instant(origin.elapsed().as_nanos() as u64);
        let wait = match limiter.take(now, 1..=1) {
            Ok(_) => return Ok(()),
            Err(RateLimitError::TooSoon { wait }) => wait,
            Err(RateLimitError::Never { .. }) => unreachable!("one call is always possible"),
        };
        self.refused(Limit::Requests).count();
        Err(Status::resource_exhausted(format!(
            "quorate: keyspace {name:?} takes {per_second} requests a second at this member: wait {} ms, or raise its max_requests",
            wait.as_millis() + 1
        )))
    }

    /// The number of requests that a limit refused.
    pub fn refused(&self, limit: Limit) -> &Counter {
        &self.refused[limit as usize]
    }
}
