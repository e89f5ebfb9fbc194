//! The errors of writes: each says whether the write was applied.

use quorate_wire::native::v1::{Failure, MissingWrite, OperationResult, Outcome, operation_result};
use tonic::Code;

use crate::Error;

/// Why a write failed, and what became of it.
#[derive(Debug, Clone, thiserror::Error)]
pub enum WriteError {
    /// The write changed nothing, and never will.
    #[error("not applied: {0}")]
    NotApplied(Error),
    /// The write may have been applied, or may still be. Repeat it with a condition or with its operation id.
    #[error("applied or not: {0}")]
    Unknown(Error),
}

impl WriteError {
    /// Whether a condition of the write does not hold: somebody else has written the key. Read it again.
    #[must_use]
    pub fn is_conflict(&self) -> bool {
        matches!(self, Self::NotApplied(error) if error.code() == Some(Code::Aborted))
    }

    /// As [`Error::missing_write`].
    #[must_use]
    pub fn missing_write(&self) -> Option<MissingWrite> {
        self.reason().missing_write()
    }

    /// The reason.
    #[must_use]
    pub fn reason(&self) -> &Error {
        match self {
            Self::NotApplied(error) | Self::Unknown(error) => error,
        }
    }

    pub(super) fn of(error: Error) -> Self {
        match error.outcome() {
            crate::Outcome::NotApplied => Self::NotApplied(error),
            crate::Outcome::Unknown => Self::Unknown(error),
        }
    }
}

/// The result of one operation. The outer error is that of a result without content.
pub(super) fn of_operation(
    result: OperationResult,
) -> Result<Result<operation_result::Kind, WriteError>, WriteError> {
    match result.kind {
        Some(operation_result::Kind::Failure(failure)) => Ok(Err(of_failure(failure))),
        Some(kind) => Ok(Ok(kind)),
        None => Err(WriteError::Unknown(Error::unreadable("a member", "a result is empty"))),
    }
}

fn of_failure(failure: Failure) -> WriteError {
    let outcome = failure.outcome();
    let error = Error::Server { code: Code::from_i32(failure.code), message: failure.message };
    match outcome {
        Outcome::NotApplied => WriteError::NotApplied(error),
        Outcome::Unknown | Outcome::Unspecified => WriteError::Unknown(error),
    }
}
