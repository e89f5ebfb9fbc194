//! Consistent hashing: which nodes own a key, so that few keys move when a node joins or leaves.
//!
//! `hash(key) % nodes` gives nearly every key another node when one node is added. A hash ring moves
//! only the keys that the new node takes (Karger et al., "Consistent Hashing and Random Trees", 1997,
//! section 4).
//!
//! # What is promised
//!
//! - *Agreement*: the owners of a key are a function of the key and the members alone. They do not
//!   depend on the order of joins, on the machine or on the build. There is nothing to store.
//! - *Least movement*: when a node joins or gains weight, keys move to it alone; when it leaves or
//!   loses weight, from it alone. So clients that each miss up to `n` of the members give a key to at
//!   most `n + 1` different nodes together (the *spread* of Karger et al.).
//! - *Balance*: a node owns keys in proportion to its virtual nodes, up to the error below.
//! - *Copies* lie on different nodes, and in different zones as long as there are some.
//!
//! # The rules
//!
//! 1. The ring is the circle of all 2³² [`Position`]s. A key lies at its hash.
//! 2. A virtual node places [`Ring::POINTS`] points on the ring. Their positions are random numbers
//!    whose seed is the id of the node. A weight of `v` is the first `v` virtual nodes.
//! 3. A key belongs to the first point at or after it, clockwise. Further copies go to the next nodes
//!    that have none yet (DeCandia et al., "Dynamo", 2007, sections 4.2 and 4.3).
//! 4. A node whose zone has its part of the copies is passed over.
//! 5. With [`BoundedLoad`], a node that is full is passed over too (Mirrokni, Thorup and Zadimoghaddam,
//!    "Consistent Hashing with Bounded Loads", 2016).
//! 6. [`Ring::moves`] compares two rings range by range. This answers "what moves if", and it is the
//!    work list of the move.
//!
//! # How even the shares are
//!
//! The gaps between random points are uneven, and more points even them out: the share of a node with
//! `p` points misses its weight by `1/√p`. With 256 points that is 6 %, which has two costs. In one ring
//! of twenty, the fullest of ten nodes is 16 % over the mean. And a node that joins moves up to 12 % more
//! or less than its fair share.
//!
//! Other placements of 256 points hardly help while they ignore the other members: with one random
//! point in each of 256 equal parts the error is 5.6 %, and when keys take the nearest point on either
//! side it is 4 %. A placement that fits the gaps between the others (as Cassandra's) must be stored, and
//! depends on the order of joins.
//!
//! So this ring takes more points: a virtual node has 16, and 256 virtual nodes miss by 1.6 %. Then the
//! fullest of ten nodes is 4 % over the mean. `cargo run --release -p quorate-ring --example figures`
//! measures it.
//!
//! # Left out, and what that costs
//!
//! - Each virtual node takes 160 bytes, and the list of moves has up to 16 ranges for each. Whoever
//!   pays for each range (a Merkle tree, a file) uses fewer virtual nodes and accepts less balance.
//! - The number of keys is balanced, not their popularity. A popular key needs [`BoundedLoad`] or a
//!   cache.
//! - Zones of different size: copies are spread evenly over zones, so nodes of a small zone store more.
//! - Keys can be chosen so that all of them belong to one node, because the hash has no secret.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod bounded;
mod error;
mod layout;
mod moves;
pub mod mutants;
mod position;
mod ring;

pub use bounded::BoundedLoad;
pub use error::RingError;
pub use layout::{Assignment, Layout, Owners, PARTITIONS, Phase, hashed, partition};
pub use moves::Move;
pub use position::Position;
pub use quorate_base::NodeId;
pub use ring::{Member, Ring};
