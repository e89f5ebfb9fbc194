//! Deterministic simulation of a cluster: the shipped protocols and the shipped log run on a simulated network,
//! simulated disks and simulated clocks, whose faults all follow from one seed.
//!
//! A [`World`](world::World) is one simulated cluster with its clients. It runs on one thread, with one queue of events
//! and a virtual clock that jumps from event to event. It owns the network, the clocks and the crashes of the nodes,
//! and drives any [`Protocol`](quorate_base::Protocol) through [`Turn`](quorate_base::Turn), as the product does. A
//! [`Host`](host::Host) is the rest of a node, around its protocol:
//!
//! | host | what runs in it |
//! |---|---|
//! | [`Replica`](replica::Replica) of [`Raft`](quorate_raft::Raft) ([`raft_world`]) | consensus, the shipped log and its recovery, a state machine that only computes a hash |
//! | [`Replica`](replica::Replica) of [`Node`](quorate_node::Node) ([`server`]) | a whole member: router, leases, the shipped applier, watches, clients |
//! | [`Plain`](plain::Plain) of any [`Subject`](plain::Subject) | any other protocol that writes to a journal; Byzantine nodes with [`byzantine`] |
//!
//! # Faults
//!
//! A [`Plan`](swarm::Plan) follows from a seed and is plain data: fault rates for messages ([`network`]) and a schedule
//! of [faults]. Every seed draws its own subset of the faults and its own limits.
//!
//! | where | faults |
//! |---|---|
//! | each direction between two nodes | loss, duplication, reordering, very late delivery (also to a restarted process), corruption (refused by checksum), limited capacity, partition, one-way partition, messages held back and released at once, slowness |
//! | nodes | crash between any two effects, crash loops, all crash at once, pause and resume, slowness, crash or isolation soon after an election, leadership transfers by a leader that is cut off |
//! | disks | unsynced sectors lost in any order, torn operations, file names not durable, EIO on read, write or sync, no space, bit rot, misdirected writes, slowness, an empty disk under the old id (refused) |
//! | clocks | offset, drift, jumps in both directions, a stopped clock, late timers |
//! | operators | members added, promoted, removed and replaced at the same time, requested from any member, some requests abandoned ([`operator`]); keyspaces created, moved and deleted ([`keyspace_operator`]) |
//! | clients | retries at other members with the same operation id, timeouts, late copies, slow watchers, resumed watches |
//!
//! # Checks
//!
//! After every turn of a node, the [`oracles`] compare what the nodes did with what Raft and the API promise. A run
//! ends at the first violation and names the violated property. A run has two phases. In the first (`chaos`) faults
//! happen and only safety is checked. In the second (`peace`) no faults happen: there must be a leader, every client
//! must finish, every lease must expire and all remaining members must reach the same state. The histories of the
//! clients are also given to the checkers of `lab/check` ([`server::history`]).
//!
//! # Determinism
//!
//! Everything follows from the plan: there are no threads, no real clock and no hash order. Each world keeps a hash of
//! everything that happened ([`trace`]). Equal plans give equal hashes in every build, and tests check it. Events are
//! kept and formatted only while a recorder is attached.
//!
//! # How to use it
//!
//! [`runner::sweep`] runs many seeds on several threads, [`runner::run`] runs one, and [`runner::record`] runs one and
//! keeps every event. The examples `seeds` and `sim_speed` do that from a shell. [`bench`](mod@bench) measures the
//! speed of the simulation.
//!
//! # Limits
//!
//! - Clusters with mixed versions are not simulated.
//! - The state engine is the store's in-memory engine with syncs that can be lost. The shipped engine with its files
//!   has tests of its own.
//! - The product's admission of empty disks lives in `system/host`, among sockets; [`replica`] implements the same rule
//!   again.
//! - Messages are values. Frames and their checksums are tested in `quorate-wire`.
//! - A misdirected write into the newest batch of the log, which no later sync has confirmed, cannot be detected by
//!   recovery: the simulation takes such a member out.

#![forbid(unsafe_code)]

pub mod bench;
pub mod byzantine;
pub mod client;
pub mod client_history;
pub mod clock;
mod deprecated;
pub mod disk;
pub mod faults;
pub mod host;
pub mod keyspace_operator;
pub mod latency;
pub mod network;
pub mod operator;
pub mod oracles;
pub mod plain;
pub mod queue;
pub mod raft_world;
pub mod replica;
pub mod runner;
pub mod server;
pub mod store_app;
pub mod swarm;
pub mod topology;
pub mod trace;
pub mod watcher;
pub mod world;

/// The earlier name of [`client_history`].
#[deprecated = "use `client_history::ClientHistory`"]
pub mod journal {
    pub use crate::client_history::ClientHistory as Journal;
}
