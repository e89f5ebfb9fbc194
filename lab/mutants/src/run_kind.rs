//! The kinds of runs in which mutants are searched for.

use crate::protocol;
use quorate_base::mutant;
use quorate_cluster::Chaos;
use quorate_node::Node;
use quorate_protocols::registry;
use quorate_raft::Raft;
use quorate_sim::oracles::Violation;
use quorate_sim::replica::Replica;
use quorate_sim::runner;
use quorate_sim::swarm::{Plan, Sabotage};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// A kind of run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RunKind {
    /// The simulation of five Raft members on the shipped log.
    RaftSimulation,
    /// The simulation of three nodes with their stores and clients.
    ServerSimulation,
    /// The simulation of Raft on five machines with membership changes.
    RaftWithChanges,
    /// The simulation of such nodes on eight machines, with clients and an operator who changes the members.
    ServerWithChanges,
    /// The simulation of such nodes with many keyspaces, which are created, moved and deleted.
    ServerWithKeyspaces,
    /// The same, with read replicas and reads of bounded staleness.
    ServerWithReadReplicas,
    /// Five Raft members with randomly chosen steps.
    Schedule,
    /// The simulation of another protocol or of whole members, by its name.
    Protocol(&'static str),
}

/// The result of a seed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// No violation.
    Clean,
    /// A violated property.
    Broken {
        /// The name of the property.
        property: String,
        /// What happened.
        detail: String,
    },
    /// The product panicked before any violation was found.
    Panicked(String),
}

impl RunKind {
    /// The name in tables.
    pub fn name(self) -> &'static str {
        match self {
            RunKind::RaftSimulation => "raft world",
            RunKind::ServerSimulation => "server world",
            RunKind::RaftWithChanges => "raft world with changes",
            RunKind::ServerWithChanges => "server world with changes",
            RunKind::ServerWithKeyspaces => "server world with keyspaces",
            RunKind::ServerWithReadReplicas => "server world with read replicas",
            RunKind::Schedule => "schedule",
            RunKind::Protocol(name) => name,
        }
    }

    /// Runs one seed with one mutant; mutant 0 is none.
    pub fn run(self, mutant: u32, seed: u64) -> Verdict {
        mutant::with(mutant, || match self {
            RunKind::RaftSimulation => simulation(runner::run::<Replica<Raft>>(plan(seed, 5))),
            RunKind::ServerSimulation => simulation(runner::run::<Replica<Node>>(plan(seed, 3))),
            RunKind::RaftWithChanges => {
                simulation(runner::run::<Replica<Raft>>(plan(seed, 5).changing()))
            }
            RunKind::ServerWithChanges => {
                simulation(runner::run::<Replica<Node>>(Plan::moving(seed, 8)))
            }
            RunKind::ServerWithKeyspaces => {
                simulation(runner::run::<Replica<Node>>(Plan::crowded(seed, 3 + seed % 3)))
            }
            RunKind::ServerWithReadReplicas => {
                let seed = 101 + 2 * seed;
                simulation(runner::run::<Replica<Node>>(Plan::crowded(seed, 3 + seed % 3)))
            }
            RunKind::Schedule => schedule(seed),
            RunKind::Protocol(name) => match quorate_members::find(name) {
                Some(world) => {
                    verdict(world.run(&world.plan(seed, 3 + seed % 3 * 2), false).violation)
                }
                None => {
                    let entry = registry::find(name).expect("the registry has it");
                    simulation(protocol::simulate(entry, seed))
                }
            },
        })
    }
}

fn plan(seed: u64, nodes: u64) -> Plan {
    Plan::draw(seed, nodes, Sabotage::None)
}

fn simulation(outcome: Result<runner::Summary, Box<runner::Failure>>) -> Verdict {
    verdict(outcome.err().map(|failure| failure.violation))
}

fn verdict(violation: Option<Violation>) -> Verdict {
    match violation {
        None => Verdict::Clean,
        Some(Violation { property: "assertion", detail }) => Verdict::Panicked(detail),
        Some(Violation { property, detail }) => {
            Verdict::Broken { property: property.to_owned(), detail }
        }
    }
}

fn schedule(seed: u64) -> Verdict {
    let schedule = Chaos { nodes: 5, steps: 1500, broken_host: false, tracing: false };
    let Ok(outcome) = catch_unwind(AssertUnwindSafe(|| schedule.run(seed))) else {
        return Verdict::Panicked("a panic".to_owned());
    };
    let Some(first) = outcome.violations.first() else { return Verdict::Clean };
    let (property, detail) = first.split_once(": ").unwrap_or((first, ""));
    // The oracle of the random schedules uses slightly different names.
    let property = match property {
        "durability" => "committed-on-quorum".to_owned(),
        "linearizable read" => "linearizable-reads".to_owned(),
        other => other.replace(' ', "-"),
    };
    Verdict::Broken { property, detail: detail.to_owned() }
}
