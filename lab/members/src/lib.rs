//! Whole members and their clients in one process, with faults from one seed.
//!
//! Each member is [`quorate_server::serve`] with the flags of `quorate serve`: its faces, services, host and log. The
//! clients are the Rust client, with the workloads and judges of `quorate-workloads`. Both take their machine from
//! `quorate-env`, which this crate implements.
//!
//! ```
//! let world = quorate_members::find("whole-strong").expect("a world");
//! let run = world.run(&world.plan(7, 3), false);
//! assert_eq!(run.violation, None);
//! ```
//!
//! | part | in the simulation |
//! |---|---|
//! | threads and tasks | one executor, which runs the ready tasks in an order from the seed (`executor.rs`) |
//! | time | the paused clock of tokio, which jumps to the next timer; each machine has its own time of day |
//! | network | connections with delays, windows, cuts and resets, which carry the real bytes of HTTP/2 and the other protocols (`network.rs`) |
//! | files | a simulated disk for each directory, which loses and tears what was not synced (`files.rs`) |
//! | state engine | a state in memory, which a sync writes to one file |
//! | absent | the LSM tree, races inside one step of a thread, TLS, DNS, the audit log, clocks that drift |
//!
//! `nemesis.rs` says what each fault of a plan does here. Besides the judges of the workload, three properties hold in
//! every world: no assertion fails, no member stops without a fault of its disk, and healthy members answer
//! (`availability.rs`).

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod availability;
mod cluster;
mod costs;
mod executor;
mod files;
mod machine;
mod nemesis;
mod network;
mod recorder;

pub use costs::{Costs, costs};

use cluster::{Cluster, Loss};
use machine::{Computer, Surroundings};
use quorate_base::Instant;
use quorate_base::mutant::Mutant;
use quorate_protocols::registry::Entry;
use quorate_sim::oracles::Violation;
use quorate_sim::swarm::Plan;
use quorate_sim::trace::{Event, What};
use quorate_workloads::Workload;
use std::collections::BTreeMap;
use std::time::Duration;

/// A world that needs more virtual time than this after its faults has failed.
const TIME_LIMIT: Duration = Duration::from_secs(600);

/// A kind of world: whole members under one workload.
#[derive(Debug)]
#[non_exhaustive]
pub struct World {
    /// Its name and its usual number of members.
    pub entry: Entry,
    /// The workloads, among which the seeds take turns.
    workloads: &'static [Workload],
    /// What may happen to the directory of a member.
    loss: Option<Loss>,
}

const fn world(name: &'static str, workloads: &'static [Workload], loss: Option<Loss>) -> World {
    World { entry: Entry { name, folder: "", nodes: 7, mutants: 0..0 }, workloads, loss }
}

/// All worlds.
pub static WORLDS: [World; 14] = [
    world(
        "whole-strong",
        &[Workload::Default, Workload::Strong, Workload::Registers, Workload::Strong],
        None,
    ),
    world("whole-moves", &[Workload::Moves], Some(Loss::Disk)),
    world("whole-shards", &[Workload::Shards(2)], None),
    world("whole-backups", &[Workload::Backups], None),
    world("whole-eventual", &[Workload::Eventual], Some(Loss::OlderCopy)),
    world("whole-serial", &[Workload::Serial], None),
    world("whole-causal", &[Workload::Causal], Some(Loss::OlderCopy)),
    world("whole-streams", &[Workload::Streams], None),
    world("whole-discovery", &[Workload::Discovery], None),
    world("whole-configuration", &[Workload::Configuration], None),
    world("whole-redis", &[Workload::Redis], None),
    world("whole-consul", &[Workload::Consul], None),
    world("whole-rights", &[Workload::Rights], None),
    world("whole-ledger", &[Workload::Ledger], None),
];

/// The world with this name.
pub fn find(name: &str) -> Option<&'static World> {
    WORLDS.iter().find(|world| world.entry.name == name)
}

/// The known bugs of the layers of a member. The `trap` of each is the name of the world that finds it.
pub fn mutants() -> impl Iterator<Item = &'static Mutant> {
    let layers = [
        quorate_host::mutants::ALL,
        quorate_member::mutants::ALL,
        quorate_services::mutants::ALL,
        quorate_faces::mutants::ALL,
    ];
    layers.into_iter().flatten()
}

/// A run that has ended.
#[derive(Debug)]
#[non_exhaustive]
pub struct Run {
    /// The first violation.
    pub violation: Option<Violation>,
    /// The hash of everything that happened.
    pub trace: u64,
    /// The events, if they were asked for.
    pub events: Vec<Event>,
    /// The virtual time.
    pub virtual_time: Duration,
    /// How often a task has run.
    pub steps: u64,
    /// How often certain things happened, by name.
    pub counts: BTreeMap<&'static str, u64>,
}

impl World {
    /// The plan of a seed. A ledger has at least four members.
    pub fn plan(&self, seed: u64, nodes: u64) -> Plan {
        let nodes = if self.workloads == [Workload::Ledger] { nodes.max(4) } else { nodes };
        nemesis::plan(seed, nodes, self.loss.is_some())
    }

    /// Runs a plan. Equal plans give equal runs.
    ///
    /// # Panics
    /// Inside a runtime of tokio.
    pub fn run(&self, plan: &Plan, keeps_events: bool) -> Run {
        let workload = self.workloads[plan.seed as usize % self.workloads.len()];
        simulate(async {
            let world = Surroundings::new(plan, keeps_events);
            let _logs = tracing::subscriber::set_default(recorder::Logs(world.recorder.clone()));
            let (cluster, recorder) =
                (Cluster::new(world.clone(), plan.clone(), self.loss), world.recorder.clone());
            let limit = plan.chaos + TIME_LIMIT;
            let test = async move {
                let violation = tokio::time::timeout(limit, cluster.test(workload)).await;
                let late = |_| {
                    Some(Violation::new(
                        "liveness",
                        format!("the test has not ended after {limit:?}"),
                    ))
                };
                if let Some(violation) = violation.unwrap_or_else(late) {
                    recorder.fail(violation);
                }
            };
            let steps =
                executor::run(&world, Computer::new(&world, 0).boot(), Box::pin(test)).await;
            let (mut trace, counts, violation) = world.recorder.finish();
            let virtual_time = world.recorder.elapsed();
            if let Some(violation) = &violation {
                trace.add(Instant(0) + virtual_time, None, What::Violation, 0, || {
                    violation.to_string()
                });
            }
            Run {
                violation,
                trace: trace.hash(),
                events: trace.take(),
                virtual_time,
                steps,
                counts,
            }
        })
    }
}

/// Runs a world with a clock that jumps to the next timer.
fn simulate<T>(world: impl Future<Output = T>) -> T {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    runtime.expect("it needs no resources").block_on(world)
}
