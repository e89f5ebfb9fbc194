//! The decisions of a server, without disk, network and clock.
//!
//! A [`Node`] routes messages to its consensus groups. A group ([`Strong`] is the only kind) wraps
//! Raft with what clients need of a member: forwarding, retries that cannot apply twice, shared
//! read indices, leases that the leader expires, and log compaction. A node is a [`Protocol`]
//! value, so the host drives it with a real disk and network, and the simulator with faulty ones.
//!
//! Commands are applied elsewhere (`store::Applier`, on another thread). Payloads are opaque,
//! except for the actions that the leader itself proposes. Peers are [`NodeId`]s, without
//! connections. The rules for connections and members are here, shared by the host and the
//! simulator:
//!
//! - [`Peers`]: which members to connect to, and which connections to accept.
//! - [`newcomer`]: what a starting member must know about itself.
//! - [`learning`]: how a joining member finds out its own id.
//! - [`catalogue`]: which groups a member opens and removes.
//! - [`placement`]: which members keep a keyspace, and what moves next.
//! - [`strict`]: which membership changes are refused as unsafe.
//! - [`Freshness`]: how old the state of a member can be.
//!
//! [`Protocol`]: quorate_base::Protocol
//! [`NodeId`]: quorate_base::NodeId

#![forbid(unsafe_code)]

pub mod catalogue;
mod freshness;
pub mod learning;
mod message;
#[doc(hidden)]
pub mod mutants;
pub mod newcomer;
mod node;
mod peers;
pub mod placement;
pub mod strict;
mod strong;

pub use freshness::Freshness;
pub use message::{
    Ask, Config, DesiredMember, Event, GroupId, LeaseChange, Message, Opening, Request, Tagged,
};
pub use node::Node;
pub use peers::{Admission, Contact, IncomingPeer, Peers, REMOVED_REPLY_TIME};
pub use strong::{MAX_VOTERS, Strong, seats};

// The names of the first release, for programs that use them.
#[doc(hidden)]
pub use {
    Admission as Door, DesiredMember as Seat, IncomingPeer as Visitor, Peers as Roster,
    REMOVED_REPLY_TIME as FAREWELL,
};
