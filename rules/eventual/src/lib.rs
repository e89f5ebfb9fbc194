//! What an eventual keyspace stores: texts, counters, sets and hashes that any replica can change, and the operations of Redis on them.
//!
//! `quorate-quorum` replicates the versions of each key ([`KeyState`]), and this crate is the [`Value`] in them. A replica performs an [`Operation`] on
//! what it has, and sends the other replicas what changed. A [`Node`] is all that one member runs for a keyspace: it routes questions to the owners
//! of their keys, and has a [`Replica`] if it owns keys itself.
//!
//! A *causal* keyspace has the same values, questions and routing. Only its replica differs: see [`causal`].
//!
//! # Two sorts of keys
//!
//! A *plain* key takes writes on both sides of a partition, and merges them. The table below says how. A *serial* key takes the same operations one after
//! the other, as a register of `quorate-paxos` ([`Serial`]): each needs a majority of the replicas, and all clients see one order. A key is
//! plain or serial, as it was first written, until it is deleted. Two first writes at the same moment, one of each sort, may both succeed. Then the
//! serial key counts, and the plain one can only be deleted.
//!
//! # What is promised
//!
//! On one node, or with replicas that talk to each other between two operations, every operation does what Redis 7.0 does. When replicas change a
//! key at the same time, they agree afterwards:
//!
//! | at the same time | result |
//! |---|---|
//! | additions to a number (`INCR`, `HINCRBY`) | all count |
//! | `SADD` of different members, `HSET` of different fields | all are there |
//! | `SADD` and `SREM` of one member, `HSET` and `HDEL` of one field | the member or field is there |
//! | `HSET` of one field | the last one wins |
//! | `HSET` and `HINCRBY` of one field | the `HSET` wins |
//! | `SET`, `DEL`, `APPEND`, `SETRANGE` or `INCRBYFLOAT`, and anything else | the last of these wins, and what was added to the old value is lost |
//! | puts in a keyspace with a [`Rule`] | all stay, and a read returns or merges them |
//! | a flag is enabled and disabled | the flag is enabled |
//! | `EXPIRE` and `PERSIST` | the last one wins |
//! | a number, a set or a hash is created under one key | the hash wins over the set, and the set over the number |
//!
//! # The rules
//!
//! 1. *A write replaces the value.* `SET`, `DEL` and operations that compute a text from the old one are writes. The last write wins.
//! 2. *An addition changes the value that it finds.* `INCR`, `SADD` and `HSET` are additions, and so are `SREM`, `HDEL` and `EXPIRE`. Copies of a value
//!    are merged as CRDTs (`quorate-crdt`).
//! 3. *An addition to an absent key creates a value.* If several replicas create one at the same time, all of them are merged.
//! 4. *An expired value is absent.* So a counter that expires each minute counts on all sides of a partition.
//! 5. *An empty set or hash is absent.* It remembers which additions were removed. A value of another type replaces it.
//! 6. *An operation on a key that is absent here may still write.* Another replica may have a value that this one has not received. So `DEL` always leaves
//!    a tombstone, and `SADD` of a known member adds it again.
//!
//! # One order
//!
//! The table applies to replicas that cannot reach each other. Otherwise all operations whose result or answer depends on the value of a plain key have
//! one order. These are all but [`Operation::Put`] without a condition, an old value or a kept expiry.
//!
//! 1. *The first owner performs them.* The layout gives the owners of each partition an order. Every node passes such an operation to the first owner that
//!    answers a probe. So each side of a partition has a first owner of its own, and refuses nothing.
//! 2. *An operation is sent once.* If its owner fails meanwhile, its outcome is unknown.
//! 3. *An operation is never written again above a later one*, which may have built on it.
//! 4. *After a change of the layout, an owner waits* until the former owners have answered under the new layout, for a second at most.
//!
//! # Time
//!
//! The time of day may step ([`Node::set_origin`]). A write gets a higher stamp than the versions that it finds, however far ahead they are. The ids of
//! serial operations begin anew when the clock has gone back. Timeouts, and the wait before a serial key is erased, use [`Instant`](quorate_base::Instant).
//!
//! # Moves
//!
//! A `Layout` of `quorate-ring` names the owners of each partition of the keys. One authority, the catalogue, numbers the layouts with *epochs*.
//!
//! 1. *Replicas work together only within one epoch.* Each message carries its epoch. A replica stores a new layout in its journal, and never returns to an
//!    older one. Two nodes with different epochs exchange their layouts, and repeat their unanswered requests.
//! 2. *While a partition moves, each request needs its quorum twice*: among the current owners and among the next ones.
//! 3. *Each next owner copies from all current owners* that are not lost, with tombstones and with the registers of serial keys. An owner answers only when the
//!    layout is on its disk. So the copy has every write of earlier epochs.
//! 4. *Former owners delete their keys* in the epoch after that.
//! 5. *No tombstone is collected until they have.* An old version on a former owner could otherwise return with a later move.
//!
//! # What is left out, and what that costs
//!
//! - *Agreement.* [`OnlyIf::Absent`] is safe for serial keys only.
//! - *Empty sets and hashes* stay as small records until the key is written or deleted.
//! - *Actors are never forgotten.* A number that is never set again keeps one entry for each run of a node that added to it. A set or hash does so, too.
//! - *Exact removal of additions.* A field that is removed and added to at the same time has its old text, and all that this actor has added to it.
//! - *Lists, sorted sets and streams.* Their operations need an order, which a strong keyspace has.
//! - *Hexadecimal, huge and tiny numbers* in `INCRBYFLOAT`: those from 2^127 on are refused, and digits behind the 38th decimal do not count.
//!
//! # Example
//!
//! Two replicas that cannot reach each other change a shopping list. One removes the milk while the other adds it again, and the milk stays. Later one
//! of them deletes the list, and a change of the old list that arrives late does not bring it back.
//!
//! ```
//! use quorate_eventual::{HybridStamp, KeyState, NodeId, Operation, Value};
//! use std::time::Duration;
//!
//! let noon = Duration::from_secs(1_800_000_000);
//! let change = |known: Option<&KeyState<Value>>, operation: &Operation, replica, second| {
//!     let time = noon + Duration::from_secs(second);
//!     let stamp = HybridStamp { wall: time, logical: 0, node: NodeId(replica) };
//!     KeyState::update(known, operation, NodeId(replica), stamp, time).0.expect("a change")
//! };
//! let milk = || vec!["milk".into()];
//! let (add, remove) = (Operation::AddMembers(milk()), Operation::RemoveMembers(milk()));
//! let mut list = change(None, &add, 1, 0);
//! let (removed, added) = (change(Some(&list), &remove, 1, 1), change(Some(&list), &add, 2, 1));
//! list.merge(&removed);
//! list.merge(&added);
//! assert!(list.value(noon).expect("a set").has_member(noon, &"milk".into())?);
//!
//! list.merge(&change(Some(&list), &Operation::Delete, 1, 2));
//! list.merge(&added);
//! assert!(list.is_tombstone());
//! # Ok::<(), quorate_eventual::Refusal>(())
//! ```
//!
//! (Almeida, Shoker and Baquero, "Delta State Replicated Data Types", 2018.)

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod ask;
mod ask_wire;
pub mod causal;
mod change;
mod codec;
mod decimal;
mod flag;
mod hash;
mod integer;
mod local;
mod message;
#[doc(hidden)]
pub mod mutants;
mod node;
mod operation;
mod page;
mod probes;
mod replica;
mod router;
mod serial;
mod set;
mod siblings;
mod storage;
mod text;
mod value;
mod wire;

pub use ask::{Ask, Limit, Question, Status, Told};
pub use bytes::Bytes;
pub use message::{Body, Event, Message, Request};
pub use node::Node;
pub use operation::{Answer, ExpireIf, Expiry, OnlyIf, Operation, Refusal};
pub use page::{Page, entry_position, entry_value, export, import};
pub use quorate_base::NodeId;
pub use quorate_crdt::DecodeError;
pub use quorate_paxos::registers::OperationId;
pub use quorate_quorum::{HybridStamp, KeyState, Merge};
pub use replica::{Replica, Start, Upkeep};
pub use serial::{
    Serial, SerialAnswer, SerialChange, SerialConfig, SerialEvent, SerialMessage, SerialOperation,
    SerialOutcome, SerialRequest,
};
pub use siblings::{Context, MAX_SIBLINGS, Rule};
pub use storage::{Store, read, read_all, read_range, read_registers};
pub use text::MAX_TEXT;
pub use value::{Kind, MAX_COLLECTION, MAX_REPLICAS, Value};
pub use wire::{
    decode_message, decode_state, decode_write, encode_message, encode_state, encode_write,
};
