//! Why a ledger refuses something, or is not believed.

use quorate_engine::EngineError;
use std::fmt;

/// A refusal, or a failed check.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Error {
    /// An input is malformed, above a limit, or not proven. The text says which.
    Invalid(String),
    /// This replica cannot take an operation now. Nothing was done, and another replica may take it.
    Unavailable(String),
    /// A checkpoint has fewer entries than one that was seen before.
    #[allow(missing_docs)]
    Shorter { seen: u64, offered: u64 },
    /// A checkpoint was not shown to contain one that was seen before.
    #[allow(missing_docs)]
    Forked { seen: u64, offered: u64 },
    /// The data of this replica is incomplete, or differs from that of a quorum.
    Damaged(String),
    /// The storage has failed. After a restart, the replica goes on from what was durable.
    Storage(String),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Invalid(text) | Error::Unavailable(text) | Error::Storage(text) => {
                f.write_str(text)
            }
            Error::Shorter { seen, offered } => write!(
                f,
                "the ledger shows {offered} entries, and had {seen} before: the replica is behind, or was rolled back"
            ),
            Error::Forked { seen, offered } => write!(
                f,
                "the ledger of {offered} entries does not prove that it contains the {seen} that it had before: \
                 keep both checkpoints as evidence of a fork"
            ),
            Error::Damaged(text) => write!(f, "{text}: replace this replica"),
        }
    }
}

impl std::error::Error for Error {}

impl From<EngineError> for Error {
    fn from(error: EngineError) -> Error {
        Error::Storage(error.to_string())
    }
}

pub(crate) type Result<T> = std::result::Result<T, Error>;

/// The beginning of a text, for a message.
pub(crate) fn shortened(text: &str) -> &str {
    text.char_indices().nth(140).map_or(text, |(end, _)| &text[..end])
}

/// [`Error::Invalid`] with a formatted text.
macro_rules! invalid {
    ($($text:tt)*) => { $crate::Error::Invalid(format!($($text)*)) };
}
pub(crate) use invalid;
