//! A cluster on one thread that its caller controls step by step: members, disks, state machines and the network.
//!
//! [`World`] is the cluster. Nothing happens in it by itself: a caller, or a seed in the [random schedules](Chaos),
//! chooses every step. [`Oracle`] checks the safety properties of consensus after each one. Both work for every
//! protocol that implements [`ClusterProtocol`]: Raft itself, and the node around it. [`Wires`] is the cluster for protocols without a
//! log and a state machine. The golden stories (`lab/script`) and the
//! model checker (`lab/model`) use this crate.

#![forbid(unsafe_code)]

mod app;
mod args;
mod chaos;
mod disk;
mod forge;
mod node;
mod oracle;
mod player;
pub mod show;
mod stage;
mod stories;
pub mod wires;
mod world;

pub use app::{App, Arrived};
pub use args::{Args, parse_time};
pub use chaos::{Chaos, Outcome};
pub use disk::{Disk, Platter};
pub use node::{Desk, parse_operation};
pub use oracle::Oracle;
pub use player::{ClusterProtocol, Heard, Served};
pub use stage::Stage;
pub use stories::stories_of;
pub use wires::{Scripted, Step, StepKind, Wires};
pub use world::{Letter, Machine, World};

/// The result of a command in a story.
pub type Fallible<T> = Result<T, Box<dyn std::error::Error>>;
