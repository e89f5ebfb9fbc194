//! Why a call of the typed client failed, and what became of a write.

use quorate_wire::failure::of_missing_write;
use quorate_wire::native::v1 as pb;
use tonic::Code;

use crate::{Client, Error, WriteError};

/// Why a call failed, after the client's own retries.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum Fault {
    /// Every endpoint has refused the connection: the machines answer, but no member runs there.
    #[error(transparent)]
    Refused(Error),
    /// The request reached no member that keeps the keyspace.
    #[error(transparent)]
    Unreachable(Error),
    /// No answer came in time.
    #[error(transparent)]
    TimedOut(Error),
    /// The connection broke before the answer came.
    #[error(transparent)]
    ConnectionLost(Error),
    /// A member has answered that it cannot serve the call at the moment, for instance without a majority.
    #[error(transparent)]
    Unavailable(Error),
    /// The call is wrong or forbidden, or it has failed for another reason that the error names.
    #[error(transparent)]
    Rejected(Error),
    /// No member that answered has this write of the session.
    #[error("{}", of_missing_write(.0).message())]
    MissingWrite(pb::MissingWrite),
    /// The key has another value than the write expects.
    #[error("another client has changed the key: read it again")]
    Conflict,
    /// The member has served the call at a lower level than the type promises.
    #[error(
        "the call needs the consistency level {needed}, and the member has answered with {served:?}"
    )]
    WeakerLevel {
        /// The name of the level in the type.
        needed: &'static str,
        /// What the member has reported.
        served: pb::Served,
    },
    /// The keyspace has another kind than the type names.
    #[error("keyspace {keyspace:?} is {found}, and the program expects it to be {expected}")]
    WrongKind {
        /// The name of the keyspace.
        keyspace: String,
        /// The kind in the type.
        expected: String,
        /// The kind of the keyspace.
        found: String,
    },
    /// A value cannot be converted to or from JSON.
    #[error("the value of key {key:?} does not fit its type: {reason}")]
    Encoding {
        /// The key.
        key: String,
        /// What does not fit.
        reason: String,
    },
}

/// Why a write failed, and what became of it.
#[derive(Debug, Clone, thiserror::Error)]
pub enum WriteFault {
    /// The write changed nothing, and never will.
    #[error("not applied: {0}")]
    NotApplied(Fault),
    /// The write may have been applied, or may still be.
    #[error("applied or not: {0}")]
    Unknown(Fault),
    /// The write was applied, but at a [weaker level](Fault::WeakerLevel): somebody has replaced the keyspace by one of
    /// another kind.
    #[error("applied: {0}")]
    Applied(Fault),
}

impl Fault {
    pub(super) fn of(error: Error, client: &Client) -> Self {
        if let Some(missing) = error.missing_write() {
            return Self::MissingWrite(missing);
        }
        match error {
            Error::NotConnected { .. } if client.shared.picker.all_refuse() => Self::Refused(error),
            Error::NotConnected { .. } => Self::Unreachable(error),
            Error::ConnectionLost { .. } => Self::ConnectionLost(error),
            Error::Timeout { .. } | Error::Server { code: Code::DeadlineExceeded, .. } => {
                Self::TimedOut(error)
            }
            Error::Server { code: Code::Unavailable | Code::ResourceExhausted, .. } => {
                Self::Unavailable(error)
            }
            Error::Server { .. } | Error::Settings(_) => Self::Rejected(error),
        }
    }
}

impl WriteFault {
    /// The reason.
    #[must_use]
    pub fn fault(&self) -> &Fault {
        match self {
            Self::NotApplied(fault) | Self::Unknown(fault) | Self::Applied(fault) => fault,
        }
    }

    pub(super) fn of(error: WriteError, client: &Client) -> Self {
        match error {
            error if error.is_conflict() => Self::NotApplied(Fault::Conflict),
            WriteError::NotApplied(error) => Self::NotApplied(Fault::of(error, client)),
            WriteError::Unknown(error) => Self::Unknown(Fault::of(error, client)),
        }
    }
}
