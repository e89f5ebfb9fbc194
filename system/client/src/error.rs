//! The errors of calls, and what each says about the request.
//!
//! After a failed write the caller has one question: was it applied? [`Error::outcome`] answers it. Every error says
//! either that the write was not applied and never will be, or that this is unknown.
//!
//! # The rule
//!
//! A write was *not applied* only in two cases: a member said so, or no member processed the request. After any other
//! error the outcome is unknown, whatever the code:
//!
//! | what happened | the error | the write |
//! |---|---|---|
//! | the client refused the request: it is too large, or the settings are invalid | [`Error::Settings`] | not applied |
//! | no connection could be opened; or the connection ended, or the member refused the stream, before the request was processed | [`Error::NotConnected`] | not applied |
//! | a member could not pass the request on to one that keeps the keyspace | [`Error::NotConnected`] | not applied |
//! | every member that answered lacks a write of the session | [`Error::Server`], see [`Error::missing_write`] | not applied |
//! | a member answered with a status | [`Error::Server`] with its code and text | by its code, see below |
//! | the connection broke, the response ended before it was complete, or a proxy said that no member is available | [`Error::ConnectionLost`] | unknown |
//! | the response cannot be read: it is above the size limit of the client or a proxy, compressed, damaged, or an HTTP error page | [`Error::Server`] with [`Code::Unknown`] | unknown |
//! | no response came in time | [`Error::Timeout`] | unknown |
//!
//! The channel marks each status that a member sent, to tell it from a status that the gRPC library made. With these
//! codes a member refused the write: InvalidArgument, NotFound, AlreadyExists, PermissionDenied, ResourceExhausted,
//! FailedPrecondition, OutOfRange, Unimplemented, DataLoss, Unauthenticated. With the others (Cancelled, Unknown,
//! DeadlineExceeded, Aborted, Internal, Unavailable) the member may have proposed the write before it gave up or
//! failed.

use std::time::Duration;

use quorate_wire::failure;
use quorate_wire::native::v1 as pb;
use tonic::{Code, ConnectError, Status};

use crate::answer::is_verdict;
use crate::channel::Unsendable;

/// Why a call failed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum Error {
    /// A member answered with an error. The text is etcd's, for instance `etcdserver: requested lease not found`. A
    /// response that cannot be read has the code Unknown.
    #[error("{message}")]
    Server {
        /// The gRPC code.
        code: Code,
        /// The text.
        message: String,
    },
    /// No endpoint could be reached; the request was never sent.
    #[error("no endpoint could be reached: {reasons}")]
    NotConnected {
        /// Each endpoint tried, with the reason.
        reasons: String,
    },
    /// The request was sent, and the connection broke before the response was complete.
    #[error("the connection to {endpoint} broke before the answer came: {reason}")]
    ConnectionLost {
        /// The endpoint that was asked.
        endpoint: String,
        /// What the transport reported.
        reason: String,
    },
    /// The response did not come in time.
    #[error("context deadline exceeded: no answer within {after:?}")]
    Timeout {
        /// The time that the caller allowed.
        after: Duration,
    },
    /// The client's settings or arguments are invalid, or the request is too large. Nothing was sent.
    #[error("{0}")]
    Settings(String),
}

/// What an error says about the request that failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// The request changed nothing and never will. It may be sent again.
    NotApplied,
    /// The request may have been applied, or may still be. Send it again only if twice does no harm.
    Unknown,
}

impl Error {
    /// Whether the failed request may have been applied. For a read the difference does not matter.
    #[must_use]
    pub fn outcome(&self) -> Outcome {
        match self {
            Self::Server { .. } if self.missing_write().is_some() => Outcome::NotApplied,
            Self::Server { code, .. } => outcome_of_code(*code),
            Self::NotConnected { .. } | Self::Settings(_) => Outcome::NotApplied,
            Self::ConnectionLost { .. } | Self::Timeout { .. } => Outcome::Unknown,
        }
    }

    /// The gRPC code, if a member answered.
    #[must_use]
    pub fn code(&self) -> Option<Code> {
        match self {
            Self::Server { code, .. } => Some(*code),
            Self::NotConnected { .. }
            | Self::ConnectionLost { .. }
            | Self::Timeout { .. }
            | Self::Settings(_) => None,
        }
    }

    /// Whether a member answered with exactly this text. etcd's clients tell errors apart by text, not by code.
    #[must_use]
    pub fn is(&self, text: &str) -> bool {
        matches!(self, Self::Server { message, .. } if message == text)
    }

    /// Whether a call of etcd's API was refused because its keyspace is eventual. [`crate::Data`] reaches such keyspaces.
    #[must_use]
    pub fn is_of_eventual_keyspace(&self) -> bool {
        self.code() == Some(Code::FailedPrecondition)
            && self.to_string().ends_with(quorate_wire::EVENTUAL_KEYSPACE)
    }

    /// The write that the [session](crate::data::Session) depends on, if the call failed because no member that answered has that write. Such a call
    /// was not applied.
    #[must_use]
    pub fn missing_write(&self) -> Option<pb::MissingWrite> {
        // `Server` has only a code and a text, and a new field would break the programs that match on it.
        let Self::Server { code: Code::Unavailable, message } = self else { return None };
        let (write, rest) = message.split_once('"')?;
        let (keyspace, rest) = rest.split_once('"')?;
        let numbers = |text: &str| -> Vec<u64> {
            text.split(|it: char| !it.is_ascii_digit()).filter_map(|it| it.parse().ok()).collect()
        };
        let (write, applied) = (numbers(write), *numbers(rest).first()?);
        let (needed, actor) = (*write.first()?, write.get(1).copied().unwrap_or(0));
        let missing = pb::MissingWrite { keyspace: keyspace.to_owned(), actor, needed, applied };
        (failure::of_missing_write(&missing).message() == message).then_some(missing)
    }

    /// Makes the error of a failed call from its status.
    pub(crate) fn of(status: &Status, endpoint: &str) -> Self {
        let (code, message) = (status.code(), status.message().to_owned());
        // A status of the transport has a source; a status of a member has none.
        match std::error::Error::source(status) {
            Some(source) => Self::of_transport(source, endpoint),
            None if is_verdict(status) => Self::Server { code, message },
            None if code == Code::Unavailable => {
                Self::ConnectionLost { endpoint: endpoint.to_owned(), reason: message }
            }
            None => {
                let sizes = message.strip_prefix("Error, decoded message length too large: ");
                let why = match sizes {
                    Some(sizes) => format!("it is too large, {sizes} (--max-recv-bytes)"),
                    None => message,
                };
                Self::unreadable(endpoint, &why)
            }
        }
    }

    /// The same for a call that may change data. A member may say that no service has seen the request, so that it can be repeated.
    pub(crate) fn of_write(status: &Status, endpoint: &str) -> Self {
        let is_unprocessed = status.code() == Code::Unavailable
            && failure::of_status(status)
                .is_some_and(|it| it.outcome() == pb::Outcome::NotApplied && it.retry);
        let error = Self::of(status, endpoint);
        match is_unprocessed && error.missing_write().is_none() {
            true => Self::NotConnected { reasons: format!("{endpoint} ({})", status.message()) },
            false => error,
        }
    }

    /// The error of a response that came but cannot be read.
    pub(crate) fn unreadable(endpoint: &str, why: &str) -> Self {
        let what = "cannot be read, so a write may have been applied";
        let message = format!("the answer of {endpoint} {what}: {why}");
        Self::Server { code: Code::Unknown, message }
    }

    fn of_transport(source: &(dyn std::error::Error + 'static), endpoint: &str) -> Self {
        let chain = || std::iter::successors(Some(source), |error| error.source());
        if let Some(why) = chain().find_map(|error| error.downcast_ref::<Unsendable>()) {
            return Self::Settings(why.to_string());
        }
        let reason = chain().last().unwrap_or(source).to_string();
        // Removes the number that the standard library adds, which helps no reader.
        let reason = reason.split(" (os error").next().unwrap_or_default().to_owned();
        if chain().any(was_not_looked_at) {
            return Self::NotConnected { reasons: format!("{endpoint} ({reason})") };
        }
        Self::ConnectionLost { endpoint: endpoint.to_owned(), reason }
    }

    /// Whether the call may be retried, as in etcd's own clients: a read when the member was unavailable or
    /// unreachable, a write only when it was never sent.
    pub(crate) fn may_repeat(&self, read_only: bool) -> bool {
        match self {
            Self::NotConnected { .. } => true,
            Self::ConnectionLost { .. } => read_only,
            Self::Server { .. } if self.missing_write().is_some() => true,
            Self::Server { code, .. } => read_only && *code == Code::Unavailable,
            Self::Timeout { .. } | Self::Settings(_) => false,
        }
    }
}

/// What a member's status says about the write; see the module's head.
fn outcome_of_code(code: Code) -> Outcome {
    match code {
        Code::InvalidArgument
        | Code::NotFound
        | Code::AlreadyExists
        | Code::PermissionDenied
        | Code::ResourceExhausted
        | Code::FailedPrecondition
        | Code::OutOfRange
        | Code::Unimplemented
        | Code::DataLoss
        | Code::Unauthenticated => Outcome::NotApplied,
        Code::Ok
        | Code::Cancelled
        | Code::Unknown
        | Code::DeadlineExceeded
        | Code::Aborted
        | Code::Internal
        | Code::Unavailable => Outcome::Unknown,
    }
}

/// Whether this transport error means that no member processed the request.
fn was_not_looked_at(error: &(dyn std::error::Error + 'static)) -> bool {
    error.is::<ConnectError>()
        || error.downcast_ref::<hyper::Error>().is_some_and(still_waited)
        || error.downcast_ref::<h2::Error>().is_some_and(was_turned_away)
}

/// Whether the request was still queued when the connection ended, as happens when a member stops in a rolling restart.
/// hyper reports such a request as cancelled, with one of two reasons.
fn still_waited(error: &hyper::Error) -> bool {
    let why = std::error::Error::source(error).map(ToString::to_string);
    error.is_canceled()
        && why.is_some_and(|why| why == "connection closed" || why == "connection was not ready")
}

/// Whether the member declared this request unprocessed: it sent GOAWAY and the request came after the last one that it
/// accepted, or it refused the stream (RFC 9113, sections 6.8 and 8.7). etcd's own clients retry such requests, too.
fn was_turned_away(error: &h2::Error) -> bool {
    let reason = error.reason();
    let says_goodbye = error.is_go_away() && reason == Some(h2::Reason::NO_ERROR);
    let refuses = error.is_reset() && reason == Some(h2::Reason::REFUSED_STREAM);
    error.is_remote() && (says_goodbye || refuses)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(code: Code) -> Error {
        Error::Server { code, message: "etcdserver: request timed out".to_owned() }
    }

    #[test]
    fn reads_repeat_when_unavailable_and_writes_do_not() {
        assert!(server(Code::Unavailable).may_repeat(true));
        assert!(!server(Code::Unavailable).may_repeat(false));
        assert!(!server(Code::OutOfRange).may_repeat(true));
        let unreachable = Error::NotConnected { reasons: "n1 (refused)".to_owned() };
        assert!(unreachable.may_repeat(false), "never sent, so a write may go elsewhere");
    }

    #[test]
    fn the_outcome_of_a_write_is_known_only_when_it_was_refused() {
        assert_eq!(server(Code::InvalidArgument).outcome(), Outcome::NotApplied);
        assert_eq!(server(Code::ResourceExhausted).outcome(), Outcome::NotApplied);
        assert_eq!(server(Code::Unavailable).outcome(), Outcome::Unknown);
        let late = Error::Timeout { after: Duration::from_secs(5) };
        assert_eq!(late.outcome(), Outcome::Unknown);
    }

    #[test]
    fn an_answer_keeps_its_text() {
        let error = server(Code::Unavailable);
        assert!(error.is("etcdserver: request timed out"));
        assert_eq!(error.to_string(), "etcdserver: request timed out");
        assert_eq!(error.code(), Some(Code::Unavailable));
    }
}
