//! Replication without a leader: any node takes a write, and some of the replicas are enough for an answer, as in Dynamo.
//!
//! # What is promised
//!
//! Each key has N replicas. A write is applied when W of them have it on disk, a read is answered when R of them have been compared, and each
//! request chooses its own W and R. The replicas that are left out catch up later.
//!
//! | | promise |
//! |---|---|
//! | always | all replicas get the same versions in the end; an applied write is not lost while fewer than W of its replicas are lost for good |
//! | 2 W > N | of two writes, the one that began after the other was applied wins, also if its clock is behind |
//! | R + W > N | a read that begins after a write was applied returns that write or a newer one |
//! | the read settles | no later read with the same R returns an older version |
//!
//! Without the last one, a read that overlaps a write may see it, and the next read may not. These are no transactions: two clients that read,
//! compute and write lose one of their updates. Use [`Request::Update`], or the registers of `quorate-paxos`.
//!
//! Updates are operations that a replica performs itself, such as increments. Additions at several replicas are merged ([`Update`]), so none of them is
//! lost, also not those that create the same key on both sides of a partition. A write or a deletion replaces the additions to the version that it
//! replaces.
//!
//! # The rules
//!
//! 1. *A write has a stamp, and the higher stamp wins* ([`KeyState`]). The stamps are those of a hybrid logical clock. A replica that has a higher
//!    stamp says so, and the coordinator writes again above it. So a write is never applied and at the same time hidden by an older one from a
//!    fast clock.
//! 2. *A replica answers when its disk has what it says*, also the coordinator's own.
//! 3. *A read merges R answers* and then repairs the replicas that know less (read repair). Nobody waits for the repair, unless the
//!    request asks for a settled answer. If the repair fails then, the answer says that it is not settled.
//! 4. *A replica that misses a write gets it later from a hint* on another node, or on the coordinator if there is no other. Hints do not count as replicas, and have limits for their
//!    number, bytes and age. They make recovery faster, but nothing depends on them.
//! 5. *Two replicas compare their keys* with a tree of hashes when the host asks for it ([`Request::Compare`]): now and then, after
//!    [`Event::HintDropped`], and with a replica that lost its disk. Each write updates the tree, so a comparison costs as much as the differences.
//!
//! (DeCandia et al., "Dynamo: Amazon's Highly Available Key-value Store", 2007: sections 4.5 for 2 and 3, 4.6 for 4, 4.7 for 5. Stamps instead of
//! vector clocks are Cassandra's choice: Lakshman and Malik, 2010. A settled read is that of Attiya, Bar-Noy and Dolev, 1995.)
//!
//! # Tombstones
//!
//! A deletion is a version without a value, a *tombstone*. It must stay until no older version can come back. Other stores wait for some days
//! and hope that all replicas are repaired by then. Here a node asks all others ([`Request::Collect`]):
//!
//! 1. Each node replaces what is older by the tombstone: its version, and its hints for others. It also remembers the stamp as its *floor*.
//! 2. When all have done so, they are asked again, and answer when their reads of this key have ended. A read may have got an old version before.
//! 3. Then the replicas forget the tombstone. If one node does not answer, the tombstone stays.
//! 4. Messages may be late. So a replica does not believe in a version up to its floor if it has nothing as old. Who has the version as a replica
//!    or as a hint may send it again with the replica's *voucher*, which changes whenever a tombstone goes. The deletion would have replaced the
//!    sender's version before that. A coordinator that has its write in memory only writes it again above the floor.
//!
//! # Moves
//!
//! A host that moves keys between nodes gives each node a `Layout` of `quorate-ring` ([`Node::adopt`]), and delivers only messages that were sent under the
//! same layout. While a key moves, a request needs its quorum among the current replicas and among the next ones. The host copies the keys
//! ([`Node::merge_copy`]), deletes them from former replicas ([`Node::discard`]), and asks for no collection until both are done.
//!
//! # What the host does
//!
//! It chooses the nodes of each key ([`Place`]), and asks for collections and comparisons. It may keep the keys on disk ([`Storage`]). It gives each start a new `run` ([`Node::start`]). Until a node
//! that lost its disk has been compared with the other replicas, it counts as lost.
//!
//! # What is left out, and what that costs
//!
//! - *Hints that count as replicas* ("sloppy quorums"). With fewer than W replicas alive no write is applied. In return, R + W > N means something.
//! - *Siblings.* Of two writes at the same time one is lost. `DottedVersionVector` of `quorate-clock` keeps both.
//! - *One round for two writers.* Writers of the same key may each see the other's stamp and write again.
//! - *Parts of a value.* An update writes and sends the whole value.
//! - *Strangers and wrong nodes.* The host authenticates senders. Stamps far in the future are ignored ([`Event::WrongClock`]), unless the host
//!   allows for clocks that step ([`Node::with_stepping_clock`]).
//!
//! # Example
//!
//! ```
//! use quorate_base::{Input, Instant, Turn};
//! use quorate_quorum::{
//!     Bytes, Change, Config, Event, Memory, Node, NodeId, Outcome, Place, Request,
//! };
//!
//! // 64 random bits belong in the place of the 7.
//! let node: Node<Bytes> = Node::start(Config::new(NodeId(1)), NodeId(7), Memory::default(), [], Instant(0));
//! let mut turn = Turn::new(node);
//! let place = Place { replicas: vec![NodeId(1)], others: vec![] };
//! let (key, change) = ("k".into(), Change::Put("a".into()));
//! let write = Request::Write { id: 1, key, change, place: place.clone(), acks: 1 };
//! let batch = turn.absorb(Instant(0), [Input::Request(write)]);
//! assert!(batch.events.is_empty());
//!
//! // The host persists the writes, and reports that they are durable.
//! let batch = turn.absorb(Instant(0), [Input::Durable(batch.writes[0].0)]);
//! assert!(matches!(batch.events[0], Event::Finished { id: 1, outcome: Outcome::Applied(_) }));
//!
//! let read = Request::Read { id: 2, key: "k".into(), place, answers: 1, settle: false };
//! let batch = turn.absorb(Instant(0), [Input::Request(read)]);
//! let Event::Finished { outcome: Outcome::Found { state, settled }, .. } = &batch.events[0] else {
//!     panic!("the replica has answered");
//! };
//! let state = state.as_ref().expect("the key was written");
//! assert_eq!(state.value(std::time::Duration::ZERO).unwrap().as_ref(), "a");
//! assert!(settled);
//! ```

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod coordinator;
mod hints;
mod merkle;
mod message;
mod moves;
#[doc(hidden)]
pub mod mutants;
mod node;
mod replica;
mod stamps;
mod storage;
mod tombstones;
mod tree;
mod version;

pub use bytes::Bytes;
pub use message::{
    Change, Difference, Event, Key, KeyRange, Message, Outcome, Place, Refusal, Request, Token,
    Write,
};
pub use node::{Config, Node};
pub use quorate_base::NodeId;
pub use quorate_clock::HybridStamp;
pub use replica::Usage;
pub use storage::{Memory, Storage};
pub use version::{Author, Digest, KeyState, Merge, Update, Updated, Version};
