//! Counts the work of members without faults. The counts are the same on every machine.

use crate::cluster::Cluster;
use crate::machine::{Computer, Surroundings};
use crate::{executor, simulate};
use futures_util::future::try_join_all;
use quorate_client::Client;
use quorate_sim::latency::Latency;
use quorate_sim::oracles::Violation;
use quorate_sim::swarm::Plan;
use quorate_workloads::client::{PATIENCE, connect};
use std::rc::Rc;
use std::time::Duration;

/// The work of a run, from the start of its members.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Costs {
    /// How often a task of a member or a client has run.
    pub steps: u64,
    /// The writes to connections between members.
    pub messages: u64,
    /// The syncs of files.
    pub syncs: u64,
}

/// Starts three members, and runs `work` for each of so many clients, which are spread over the members. Each message
/// takes one millisecond, and nothing else takes time.
///
/// # Errors
/// The first error of a client, or a broken promise of a member.
///
/// # Panics
/// Inside a runtime of tokio.
pub fn costs(
    clients: usize,
    work: impl AsyncFn(Client, usize) -> Result<(), String> + 'static,
) -> Result<Costs, Violation> {
    let mut plan = Plan::calm(1, 3, Duration::from_secs(60));
    (plan.latency, plan.apply_us, plan.burst) = (Latency::Fixed(1_000), 0, 2);
    simulate(async {
        let world = Surroundings::new(&plan, false);
        let cluster = Rc::new(Cluster::new(world.clone(), plan, None));
        let (members, recorder) = (cluster.clone(), world.recorder.clone());
        let run = async move {
            let connected = members
                .start(false, &[])
                .await?
                .into_iter()
                .map(|it| connect(&[it.client_url], PATIENCE));
            let connected = connected.collect::<Result<Vec<_>, _>>()?;
            try_join_all((0..clients).map(|number| work(connected[number % 3].clone(), number)))
                .await
        };
        let main = async move {
            if let Err(why) = run.await {
                recorder.fail(Violation::new("liveness", why));
            }
        };
        let steps = executor::run(&world, Computer::new(&world, 0).boot(), Box::pin(main)).await;
        let syncs = cluster.nodes.iter().map(|node| node.computer.disks.syncs()).sum();
        let costs = Costs { steps, messages: world.network.messages(), syncs };
        world.recorder.finish().2.map_or(Ok(costs), Err)
    })
}
