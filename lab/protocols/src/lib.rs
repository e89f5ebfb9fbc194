//! How the laboratory runs each protocol of `protocols/`, and what must hold.
//!
//! One folder per protocol, with an empty type that stands for it:
//!
//! - `script.rs` implements [`Scripted`](quorate_cluster::Scripted): the commands and expectations of its golden stories, and the
//!   invariants that are checked after each of their steps.
//! - `simulation.rs` implements [`Workload`](quorate_sim::plain::Workload): its clients and its checks in simulated networks with faults.
//!
//! Raft, the store and the node have their own harnesses in `lab/cluster`, `lab/script` and `lab/sim`.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

pub mod broadcast;
pub mod causal;
pub mod commit;
pub mod discovery;
pub mod eventual;
pub mod mutants;
pub mod paxos;
pub mod pbft;
pub mod quorum;
pub mod registry;
pub mod replica;
pub mod serial;
pub mod shards;
pub mod snapshot;
pub mod streams;
pub mod swim;
