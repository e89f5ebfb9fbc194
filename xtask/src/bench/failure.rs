//! The errors of the benchmark, each printed on one line.

use std::io;
use std::path::Path;

use thiserror::Error;

/// An error of the benchmark.
#[derive(Debug, Error)]
pub enum Failure {
    /// An operating system error.
    #[error("cannot {action}: {source}")]
    Io {
        /// The attempted action, as it follows "cannot".
        action: String,
        /// The error of the operating system.
        source: io::Error,
    },
    /// A member returned an error.
    #[error("{action}: {} ({:?})", status.message(), status.code())]
    Rpc {
        /// The call.
        action: String,
        /// The answer.
        status: Box<tonic::Status>,
    },
    /// A member could not be reached.
    #[error("cannot connect to {address}: {reason}")]
    Connect {
        /// The address.
        address: String,
        /// The reason.
        reason: String,
    },
    /// A timeout.
    #[error(
        "{system}: {waited_for} did not happen within {seconds} s; the members' logs are in {logs}"
    )]
    TooLate {
        /// The system whose cluster was waited for.
        system: String,
        /// What was waited for.
        waited_for: String,
        /// The length of the timeout.
        seconds: u64,
        /// The logs to look at.
        logs: String,
    },
    /// The system loses acknowledged writes, so its results would be worthless.
    #[error("REJECTED: {system}: {reason}")]
    Rejected {
        /// The system.
        system: String,
        /// The evidence.
        reason: String,
    },
    /// A wrong response.
    #[error("{0}")]
    Wrong(String),
    /// A missing program or a wrong flag. The message says what to do.
    #[error("{0}")]
    Setup(String),
    /// Ctrl-C.
    #[error("interrupted")]
    Interrupted,
}

/// The result of a function in the benchmark.
pub type Result<T> = std::result::Result<T, Failure>;

/// Wraps an operating system error with the attempted action.
pub fn io_failure(action: impl Into<String>) -> impl FnOnce(io::Error) -> Failure {
    let action = action.into();
    move |source| Failure::Io { action, source }
}

/// Wraps a file error with the attempted action and the name of the file.
pub fn file_failure<'a>(action: &'a str, path: &'a Path) -> impl FnOnce(io::Error) -> Failure + 'a {
    move |source| Failure::Io { action: format!("{action} {}", path.display()), source }
}

/// Wraps the error status of a call with its name.
pub fn rpc_failure(action: impl Into<String>) -> impl FnOnce(tonic::Status) -> Failure {
    let action = action.into();
    move |status| Failure::Rpc { action, status: Box::new(status) }
}

/// Makes a failure of any other error.
pub fn wrong(error: impl std::fmt::Display) -> Failure {
    Failure::Wrong(error.to_string())
}
