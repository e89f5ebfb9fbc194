//! The progress of a long command: a line on a terminal that is updated in place, or nothing without a terminal.

use std::io::IsTerminal as _;
use std::time::{Duration, Instant};

use crate::ctl::units::format_size;

/// The minimum time between two updates.
const PAUSE: Duration = Duration::from_millis(100);

/// A progress line on standard error, if that is a terminal. Dropping it clears the line.
pub struct Progress {
    is_terminal: bool,
    next: Instant,
    is_shown: bool,
}

impl Progress {
    pub fn new() -> Self {
        Self { is_terminal: std::io::stderr().is_terminal(), next: Instant::now(), is_shown: false }
    }

    /// Shows a line at once.
    pub fn say(&mut self, line: &str) {
        if self.is_terminal {
            self.is_shown = true;
            crate::out::replace_line(line);
        }
    }

    /// Shows `done` bytes of `all`, unless the last update was too recent. `all` is not above `done` if it is unknown.
    pub fn show(&mut self, what: &str, done: u64, all: u64) {
        let now = Instant::now();
        if !self.is_terminal || now < self.next {
            return;
        }
        self.next = now + PAUSE;
        self.is_shown = true;
        if all <= done {
            crate::out::replace_line(&format!("{what} {}", format_size(done)));
            return;
        }
        let percent = done.saturating_mul(100) / all;
        crate::out::replace_line(&format!(
            "{what} {} of {} ({percent}%)",
            format_size(done),
            format_size(all)
        ));
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if self.is_shown {
            crate::out::replace_line("");
        }
    }
}
