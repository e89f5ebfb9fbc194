//! The reasons for which a request is refused.

use bytes::Bytes;
use quorate_store::ReadError;
use std::fmt;

/// Why a request was refused. The request has changed nothing.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // The line of each variant explains its fields.
pub enum Error {
    /// The request is malformed or exceeds a limit.
    Invalid(String),
    /// An expectation does not hold: the stream has this version.
    WrongVersion { stream: String, version: u64 },
    /// The event at this position matches the condition.
    ConditionFailed { position: u64 },
    /// The source is tracked up to this position, which is not below the given one.
    AlreadyTracked { source: String, position: u64 },
    /// The event with this id is in the log, and another event of the append is not.
    PartlyKnown { id: String },
    /// A different event has this id.
    IdReused { id: String },
    /// Retention has removed events that the request needs, up to this position.
    Removed { position: u64 },
    /// There is no consumer group with this name.
    NoGroup { group: String },
    /// The consumer group exists with other settings.
    GroupExists { group: String },
    /// The consumer group has the maximal number of parked events.
    TooManyParked { group: String, limit: usize },
    /// The value of this key is no record of a known format, or contradicts other records.
    Damaged { key: Bytes },
    /// The store cannot be read.
    Read(ReadError),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Invalid(why) => f.write_str(why),
            Error::WrongVersion { stream, version } => write!(
                f,
                "stream {stream:?} has version {version}, which the append does not expect: read the stream and decide again"
            ),
            Error::ConditionFailed { position } => write!(
                f,
                "the event at position {position} matches the condition: read the events and decide again"
            ),
            Error::AlreadyTracked { source, position } => {
                write!(f, "source {source:?} is already tracked up to position {position}")
            }
            Error::PartlyKnown { id } => write!(
                f,
                "event {id:?} is in the log, but other events of this append are not: repeat an append unchanged, or use new ids"
            ),
            Error::IdReused { id } => {
                write!(f, "a different event has the id {id:?}: give each event its own id")
            }
            Error::Removed { position } => write!(
                f,
                "retention has removed events up to position {position}: continue after that position, or skip removed events"
            ),
            Error::NoGroup { group } => write!(
                f,
                "there is no consumer group {group:?}: `quorate stream group list` shows those that exist"
            ),
            Error::GroupExists { group } => {
                write!(f, "consumer group {group:?} exists with other settings: delete it first")
            }
            Error::TooManyParked { group, limit } => write!(
                f,
                "consumer group {group:?} has reached the limit of {limit} parked events: replay or acknowledge them"
            ),
            Error::Damaged { key } => write!(
                f,
                "key \"{}\" holds no valid record of event streams: restore it from a backup, or upgrade this member",
                key.escape_ascii()
            ),
            Error::Read(error) => write!(f, "{error}"),
        }
    }
}

impl std::error::Error for Error {}

impl From<ReadError> for Error {
    fn from(error: ReadError) -> Error {
        Error::Read(error)
    }
}

/// Refuses a number above its limit.
pub(crate) fn at_most(what: &str, count: usize, limit: usize) -> Result<(), Error> {
    if count > limit {
        return Err(Error::Invalid(format!("{count} {what} exceed the limit of {limit}")));
    }
    Ok(())
}
