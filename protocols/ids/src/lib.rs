//! Unique ids of 63 bits, made by many workers that do not talk to each other (Snowflake, Twitter, 2010).
//!
//! An id is a time, the number of the worker that made it, and a sequence: [`Layout`]. So ids sort by
//! time, roughly, and no two workers make the same one. The rules below keep one worker from making
//! an id twice when its clock is set back, its process is killed, or another process gets its number.
//!
//! # The rules
//!
//! 1. *Ids go on from the last one.* The clock can move them forward and never back. It is compared with
//!    the last id before the sequence is touched: [`Generator::take`].
//! 2. *Time is reserved ahead.* The host stores a [`Mark`] some seconds ahead of the clock, and no id is
//!    made beyond a mark that is not stored. A restart begins at the mark, whatever its clock says. A
//!    worker that lost its mark needs another number.
//! 3. *A worker number is free when its reserved window has passed*, and its next owner begins above
//!    that window: [`Workers`].
//! 4. *Nobody spins.* When a time has no ids left, they come from the next one, up to the window ahead of
//!    the clock. After that, [`IdError::Wait`] says how long to wait. Ask for many ids in one call.
//! 5. *A clock that went back further than the window* is a matter of [`Policy`].
//!
//! An [`Issuer`] follows all of these rules for one process. Its host only supplies the clock and the table.
//!
//! # For readers of ids
//!
//! JavaScript has 53 bits for whole numbers, so write ids as text in JSON.
//!
//! # Left out, and what that costs
//!
//! - Ids of different workers are not in the order of their making: clocks differ, and times are taken
//!   ahead. For that order, use one counter and its round trip.
//! - Ids tell when and where they were made. Do not use them as secrets.
//! - A worker whose clock is an hour ahead keeps its number an hour longer after its death, and so does
//!   one that took an hour of ids in advance under [`Policy::Continue`].
//! - A restart skips what was left of the window: up to three seconds of ids, for a window of three
//!   seconds.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod error;
mod format;
mod generator;
mod issuer;
mod layout;
pub mod mutants;
mod workers;

pub use error::IdError;
pub use generator::{Generator, Ids, Mark, Policy};
pub use issuer::{Issuer, Step};
pub use layout::{Layout, Parts};
pub use workers::{Change, Grant, Lease, Workers};
