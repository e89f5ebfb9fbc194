//! A cluster of real processes on this machine: the library behind `quorate up`, `quorate status` and `quorate node`.
//!
//! The data directory ([`directory`]) describes the cluster, and its lock keeps out a second supervisor. [`up::run`]
//! checks that all ports are free before it starts a member. Each member is a process of its own (`process`):
//! `quorate serve` with public flags. The connections between members run through relays in this process (`relay`),
//! which can cut them. Other processes send requests to the supervisor (`supervisor`) over a socket ([`control`]).
//! [`status::examine`] asks the members how they are.
//!
//! The members end with the supervisor, because they cannot reach each other without its relays: the supervisor stops
//! them, and if it is killed, the kernel kills them (`--exit-with-parent`).
//!
//! # Deliberately absent
//!
//! This crate reads no command line and prints no result: the binary does both. Except for the state of processes,
//! links and disks, everything about a member comes from its public API.

#![deny(missing_docs)]

pub mod control;
pub mod directory;
mod hints;
pub mod orphans;
pub mod page;
mod process;
pub mod ready;
mod relay;
pub mod signals;
pub mod status;
mod supervisor;
pub mod up;
pub mod within;

pub use hints::DATA_DIR;
