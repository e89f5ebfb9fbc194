//! The load of this member: [`measure`] finds the key and the duration of each request, [`seconds`] counts them for an hour, and [`heat`] samples the keys.

pub mod heat;
pub mod measure;
pub mod seconds;

use std::time::Duration;

/// How many seconds of load a member keeps.
pub const KEPT_SECONDS: u32 = 3_600;

/// The time since 1970.
pub fn now() -> Duration {
    quorate_env::time_of_day()
}
