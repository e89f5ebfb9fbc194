//! The errors of the catalogue.

use quorate_store::ReadError;
use std::fmt;

/// Why a change was refused. Nothing of it may be committed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Error {
    /// A field is not allowed. The text names the value and the limit.
    Invalid(String),
    /// The node with this name does not exist.
    NoNode(String),
    /// The instance with this id does not exist on the node.
    NoInstance(String),
    /// The check with this id does not exist on the node.
    NoCheck(String),
    /// The store could not be read.
    Read(ReadError),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Invalid(why) => f.write_str(why),
            Error::NoNode(name) => write!(f, "there is no node {name:?}"),
            Error::NoInstance(id) => write!(f, "there is no service instance {id:?}"),
            Error::NoCheck(id) => write!(f, "there is no check {id:?}"),
            Error::Read(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for Error {}

impl From<ReadError> for Error {
    fn from(error: ReadError) -> Error {
        Error::Read(error)
    }
}

/// Returns [`Error::Invalid`] with the text of `why` unless the condition holds.
pub(crate) fn require(holds: bool, why: impl FnOnce() -> String) -> Result<(), Error> {
    if holds { Ok(()) } else { Err(Error::Invalid(why())) }
}
