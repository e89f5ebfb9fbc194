//! The Redis protocol, as Quorate speaks it: bytes to typed commands, typed replies to bytes.
//!
//! A server reads bytes from a connection into a buffer and repeats three steps:
//!
//! 1. [`Parser::read`] takes the next request out of the buffer. A request is a list of arguments,
//!    which are slices of the buffer and no copies.
//! 2. [`Command::parse`] turns the arguments into a [`Command`], or says why it cannot.
//! 3. The server runs the command and writes the answer with a [`Reply`], in RESP2 or RESP3.
//!
//! ```
//! use bytes::{Bytes, BytesMut};
//! use quorate_resp::{Command, Parser, Protocol, Reply};
//!
//! let mut input = BytesMut::from("*2\r\n$3\r\nGET\r\n$4\r\ncity\r\n");
//! let mut output = BytesMut::new();
//! let (mut parser, mut arguments) = (Parser::new(), Vec::new());
//! while parser.read(&mut input, &mut arguments)? {
//!     let mut reply = Reply::new(&mut output, Protocol::Resp3);
//!     match Command::parse(&arguments) {
//!         Ok(Command::Get(key)) => reply.bulk(&key),
//!         Ok(_) => reply.error("ERR this example knows GET alone"),
//!         Err(error) => reply.error(&error),
//!     }
//! }
//! assert_eq!(output, "$4\r\ncity\r\n");
//! # Ok::<(), quorate_resp::ProtocolError>(())
//! ```
//!
//! # What the crate promises
//!
//! - Errors have the texts of Redis 7.0.15, byte for byte, because clients compare them. A test
//!   sends the same requests to a real server and compares.
//! - [`table`] describes every command once. The parser, the checks of argument counts and the
//!   answers to `COMMAND` follow from it.
//! - A length that a client announces reserves no memory. Memory grows with the bytes that arrive.
//! - Commands that Quorate does not have are [`Command::Absent`], whose text says what is missing.
//!
//! # What a server has to know
//!
//! - An argument keeps the whole read buffer in memory. Copy what is stored for long.
//! - After a [`ProtocolError`] the connection has to be closed, since the next request cannot be
//!   found.
//! - In a transaction (`MULTI`), [`CommandError::refuses_queueing`] tells the errors that abort the
//!   transaction from those that `EXEC` reports in the place of the command.
//! - Redis checks some arguments only if the key exists (`GETEX key EX 0`, `SSCAN key 0 BAD`). This
//!   crate checks them always.
//!
//! The crate has no clock, no sockets and no keys. [`glob`] and [`slot`] are the two algorithms that
//! clients expect to be the same everywhere: patterns and cluster slots.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod absent;
mod error;
pub mod errors;
mod float;
pub mod glob;
mod inline;
mod number;
mod options;
mod parser;
mod reply;
pub mod slot;
pub mod table;

pub use absent::Absent;
pub use error::CommandError;
pub use float::Float;
pub use options::{Deadline, Expiry, ExpiryCondition, ScanOptions, SetCondition, SetOperation};
pub use parser::{Parser, ProtocolError};
pub use reply::{Protocol, Reply};
pub use table::command::{
    ClientCommand, ClientFilter, ClientKind, ClusterCommand, Command, ConfigCommand, ObjectCommand,
    ReplyMode,
};
