//! Why a call was refused. A refused change has written nothing.

use quorate_store::ReadError;
use std::fmt;

/// A refusal. Its text never contains the value of a secret.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Error {
    /// A name, a value or the schema is invalid, a limit is exceeded, or the values break the schema.
    Invalid(String),
    /// The app, the key or the version does not exist.
    NotFound(String),
    /// The expected version is not the newest one.
    Conflict {
        /// The version that the caller expected.
        expected: u64,
        /// The newest version; 0 if the app does not exist.
        newest: u64,
    },
    /// The call conflicts with the staged release, or needs one.
    Release(String),
    /// The record with this key is missing or cannot be decoded.
    Damaged(String),
    /// The store cannot be read.
    Store(ReadError),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Invalid(why) | Error::NotFound(why) | Error::Release(why) => f.write_str(why),
            Error::Conflict { expected, newest } => {
                write!(f, "the newest version is {newest}, not {expected}: read the app again")
            }
            Error::Damaged(key) => write!(
                f,
                "the record {key} is damaged, missing or of a newer format: restore it, or delete the app"
            ),
            Error::Store(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for Error {}

impl From<ReadError> for Error {
    fn from(error: ReadError) -> Error {
        Error::Store(error)
    }
}

/// Refuses a size or a count above its limit.
pub(crate) fn check_limit(what: &str, found: usize, limit: usize) -> Result<(), Error> {
    match found > limit {
        true => Err(Error::Invalid(format!("{what} is {found}, and the limit is {limit}"))),
        false => Ok(()),
    }
}

/// Shortens a user's text for a message to about this many bytes.
pub(crate) fn shortened(text: &str, bytes: usize) -> String {
    match text.char_indices().find(|(at, _)| *at >= bytes) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}
