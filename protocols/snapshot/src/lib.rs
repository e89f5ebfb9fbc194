//! Snapshots of a distributed system that keeps running: one consistent state of all nodes and of the messages between them.
//!
//! Nobody can stop all nodes at one moment to look at them. If each node is recorded at some moment of its own, a message may be missing in the
//! result, or be received without having been sent. A bank would seem to lose or to create money. The algorithms of this crate choose the
//! moments so that this cannot happen.
//!
//! | | [`ChandyLamport`] | [`LaiYang`] |
//! |---|---|---|
//! | needs channels that | lose nothing and keep the order; the node makes them from any network | may lose, repeat and reorder |
//! | separates before and after by | a *marker* in every channel | a *colour* on every message: the number of the newest cut |
//! | the state of a channel | is recorded by its receiver | follows from what both ends have sent and received |
//! | costs | one marker per channel; a lost message delays all later ones | one number per message; a history of messages |
//!
//! The module [`cut`] has the form of Lai-Yang that a cluster uses for its backups.
//!
//! # The promise
//!
//! A snapshot is a [`Snapshot`]: a state of every node, and the messages in every channel. It is a *consistent cut*:
//!
//! 1. *No message crosses it backwards*: what a recorded node has received, the recorded sender has sent.
//! 2. *No message is missing*: what was sent before the cut was received before it or is in the recorded channel.
//!
//! So everything that messages only move, such as money, has the same sum in every snapshot. The recorded state may never have existed at one
//! moment. But the system could have passed through it on the way from the state when the snapshot began to the state when it ended.
//! Therefore a property that stays true once it is true (a deadlock, the end of a computation, lost money) holds now if it holds in a snapshot.
//!
//! Both promises hold for lost, late, repeated and reordered messages, for crashes and for any clocks, as long as disks keep what they
//! reported as durable. When faults end, every snapshot that was begun is completed.
//!
//! # The rules
//!
//! - The [`Application`] is a deterministic state machine. Only its node gives it requests and messages, so the node sees everything that
//!   changes its state.
//! - The journal of a node has every request and every accepted message. A message or an acknowledgement leaves after the records before it are
//!   on disk. So to its peers, a crash of a node looks like a slow network that may lose messages.
//! - Any node may begin a snapshot, also several at once. Those that choose the same number take part in the same snapshot.
//!
//! # Odd inputs
//!
//! | input | outcome |
//! |---|---|
//! | a message from a node, or to a node, that is no peer | dropped, [`Event::NoChannel`] |
//! | a message that comes twice | handled once |
//! | a node that is its own peer | has a channel to itself, which is recorded like every other |
//! | no peers at all | a snapshot is complete when the node has recorded itself |
//! | no snapshot number left | [`Event::NoNumberLeft`] |
//!
//! # Left out, and what that costs
//!
//! - **Collecting.** Each node keeps its own recording. The host asks all nodes for them and puts them together ([`chandy_lamport::assemble`],
//!   [`lai_yang::assemble`]).
//! - **Forgetting.** Journals, recordings and the histories of Lai-Yang grow. A host that has stored a whole snapshot could cut all of them
//!   there.
//! - **Changes of the peers.** The set of peers is fixed while a node runs.
//!
//! # Sources
//!
//! - Chandy, Lamport, "Distributed Snapshots: Determining Global States of Distributed Systems", ACM TOCS 3(1), 1985: section 3 has the rules for
//!   markers, section 4 proves that the recorded state can be reached, section 5 uses it to detect stable properties.
//! - Lai, Yang, "On Distributed Snapshots", Information Processing Letters 25(3), 1987: colours instead of markers.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod application;
pub mod chandy_lamport;
pub mod cut;
pub mod lai_yang;
pub mod mutants;

pub use application::{Application, Config, Event, Request, Snapshot};
pub use chandy_lamport::ChandyLamport;
pub use lai_yang::LaiYang;
