//! Event streams in the keys of a strong keyspace: appends, reads, snapshots, retention and consumer groups.
//!
//! # What it promises
//!
//! - All events of a keyspace have one order, with the positions 1, 2, 3. Every view contains a prefix of that order. So a reader that
//!   has seen position 8 never finds a new event at position 7.
//! - An append is atomic. Its expected versions and its condition hold at the moment of its commit.
//! - An event id is appended once. A repeated append returns the original positions, whatever it expects.
//! - The checkpoint of a consumer group is the highest position up to which all events of the group are acknowledged.
//!
//! # How it works
//!
//! A [`Log`] reads the events of a view. A [`Batch`] decides many appends on one `Log`, and yields one transaction. That transaction
//! compares a single key, the head. Every change of the log writes the head, so the transaction commits only if all decisions were made
//! on the newest log. The view may therefore be stale, and several members may compete: the loser decides again.
//! Retention ([`Log::retain`], [`Log::sweep`]) compares and writes the head in the same way.
//! [`Log::recover`] computes a head that was damaged.
//!
//! An index has one key for the stream, the type and each tag of an event. Reads and conditions intersect these keys without decoding
//! events. Snapshots and consumer groups ([`group`]) do not change the log. They are functions over a [`quorate_store::Draft`].
//!
//! Conditions follow the specification of dynamic consistency boundaries (dcb.events).
//!
//! ```
//! use quorate_store::{Action, Applier, Command, MemEngine, OpId, Options};
//! use quorate_streams::{Append, Batch, Event, Log, Read};
//!
//! let mut store = Applier::open(MemEngine::new(), Options::default())?;
//! let view = store.publish()?.view;
//! let mut batch = Batch::new(Log::open(&view)?, 0);
//! let event = Event { stream: "order-7".into(), kind: "Placed".into(), ..Event::default() };
//! let append = Append { events: vec![event], ..Append::default() };
//! assert_eq!(batch.append(&append)?.positions, [1]);
//! store.apply(1, 1, Some(&Command::new(OpId::default(), Action::Txn(batch.into_txn()))))?;
//!
//! let view = store.publish()?.view;
//! assert_eq!(Log::open(&view)?.read(&Read::default())?.records[0].version, 1);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Left out
//!
//! There is no order between keyspaces. A consumer group does not keep the events of one stream with one consumer.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod append;
mod error;
mod event;
pub mod group;
mod index;
pub mod keys;
mod log;
#[doc(hidden)]
pub mod mutants;
mod read;
mod recovery;
mod retention;
mod snapshot;

pub use append::{Append, Appended, Batch, Condition, Expected, MAX_EVENTS, Tracking};
pub use error::Error;
pub use event::{Event, QueryItem, Record, Selection, check_name};
pub use log::{Log, StreamInfo};
pub use read::{Page, Read};
pub use retention::{ID_GRACE_MS, Retention, Sweep};
pub use snapshot::Snapshot;
