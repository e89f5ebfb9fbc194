//! Why a request is refused.

use quorate_store::ReadError;
use std::fmt;

/// A refusal: an HTTP status and one sentence. A refused request has changed nothing.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Error {
    /// The HTTP status.
    pub status: u16,
    /// The body of the response.
    pub message: String,
}

/// The result of a rule.
pub type Result<T> = std::result::Result<T, Error>;

impl Error {
    /// A refusal with any status.
    pub fn new(status: u16, message: impl Into<String>) -> Error {
        Error { status, message: message.into() }
    }

    /// The request is malformed: status 400.
    pub fn invalid(message: impl Into<String>) -> Error {
        Error::new(400, message)
    }

    /// The subject of the request does not exist: status 404.
    pub fn not_found(message: impl Into<String>) -> Error {
        Error::new(404, message)
    }

    /// The request contradicts the stored records. Consul reports this with status 500, and clients expect that.
    pub fn conflict(message: impl Into<String>) -> Error {
        Error::new(500, message)
    }

    /// A part of the request exceeds its limit: status 413.
    pub fn too_large(what: &str, size: usize, limit: usize) -> Error {
        Error::new(413, format!("{what} is too large: {size}, and the limit is {limit}"))
    }

    /// The request needs a feature of Consul that Quorate does not have: status 501.
    pub fn absent(feature: &str) -> Error {
        Error::new(501, format!("Quorate does not implement {feature}"))
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Error {}

impl From<ReadError> for Error {
    fn from(error: ReadError) -> Error {
        Error::new(503, format!("the member cannot read its state: {error}"))
    }
}

impl From<quorate_discovery::Error> for Error {
    fn from(error: quorate_discovery::Error) -> Error {
        use quorate_discovery::Error::{Invalid, NoCheck, NoInstance, NoNode, Read};
        match error {
            Invalid(why) => Error::invalid(why),
            NoNode(_) | NoInstance(_) | NoCheck(_) => Error::not_found(error.to_string()),
            Read(error) => error.into(),
        }
    }
}

/// A client's text in quotes, shortened for an error message.
pub fn quoted(text: &str) -> String {
    match text.char_indices().nth(128) {
        Some((end, _)) => format!("{:?}...", &text[..end]),
        None => format!("{text:?}"),
    }
}
