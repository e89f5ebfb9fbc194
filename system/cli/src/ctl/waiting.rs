//! What `semaphore`, `barrier` and `latch` share: the time limit of a wait, and the report of its result.

use std::time::Duration;

use quorate_client::sync::SyncError;
use tokio::time::Instant;

use super::failure::{ERROR, Failure, TIMED_OUT};
use super::global::Global;
use super::lock::interrupted;
use super::output::Format;
use super::units::format_duration;

/// A wait that ends at a signal or after a timeout.
pub struct Wait {
    timeout: Option<Duration>,
    began: Instant,
}

impl Wait {
    pub fn new(timeout: Option<Duration>) -> Wait {
        Wait { timeout, began: Instant::now() }
    }

    /// Resolves at SIGINT, at SIGTERM, or after the timeout.
    pub fn cancelled(&self) -> impl Future<Output = ()> {
        let ended = tokio::time::timeout(self.timeout.unwrap_or(Duration::MAX), interrupted());
        async move {
            let _ = ended.await;
        }
    }

    /// The failure of the command. `subject` is the kind and the name of what it waited for.
    pub fn failure(&self, subject: &str, error: SyncError) -> Failure {
        match (error, self.timeout.filter(|timeout| self.began.elapsed() >= *timeout)) {
            (SyncError::Cancelled, Some(timeout)) => Failure::new(
                TIMED_OUT,
                format!("{subject}: timed out after {}", format_duration(timeout)),
            ),
            (SyncError::Call(error), _) => error.into(),
            (error @ SyncError::NoLatch, _) => Failure::new(
                ERROR,
                format!("{subject}: {error}; `quorate latch create NAME COUNT` creates one"),
            ),
            (error, _) => Failure::new(ERROR, format!("{subject}: {error}")),
        }
    }
}

pub fn wants_json(global: &Global) -> Result<bool, Failure> {
    Ok(global.output()?.format == Format::Json)
}
