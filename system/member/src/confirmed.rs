//! The age of the users and roles that this member knows.

use quorate_env::Instant;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The last moment at which this member surely knew the newest users and roles.
pub struct Confirmed {
    pub(crate) origin: Instant,
    /// Milliseconds from `origin` to that moment, and one more. 0 before the first confirmation.
    pub(crate) at: AtomicU64,
}

impl Default for Confirmed {
    fn default() -> Confirmed {
        Confirmed { origin: Instant::now(), at: AtomicU64::new(0) }
    }
}

impl Confirmed {
    pub(crate) fn note(&self, moment: Instant) {
        let after = moment.saturating_duration_since(self.origin).as_millis() as u64;
        self.at.fetch_max(after + 1, Ordering::Relaxed);
    }

    /// The time since the last confirmation; `None` before the first one.
    pub(crate) fn age(&self) -> Option<Duration> {
        let after = self.at.load(Ordering::Relaxed).checked_sub(1)?;
        Some(self.origin.elapsed().saturating_sub(Duration::from_millis(after)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_age_of_the_users_is_that_of_the_newest_confirmation() {
        let ago = |past| Instant::now().checked_sub(Duration::from_secs(past)).expect("uptime");
        let confirmed = Confirmed { origin: ago(60), ..Confirmed::default() };
        let is_older = |seconds| confirmed.age() >= Some(Duration::from_secs(seconds));
        assert_eq!(confirmed.age(), None, "never asked");
        confirmed.note(ago(40));
        assert!(is_older(40));
        confirmed.note(ago(5));
        assert!(is_older(5) && !is_older(40));
        confirmed.note(ago(40));
        assert!(!is_older(40), "an older answer that came late changes nothing");
    }
}
