//! The judge of availability: while at most one member is impaired, every other member answers within [`LIMIT`].
//!
//! Every keyspace has at least three replicas, so it then has its quorum, wherever it is kept. The judge asks each member again and again, as
//! a client that gives up early.

use crate::cluster::Cluster;
use futures_util::future::join_all;
use quorate_env::Instant;
use quorate_sim::oracles::Violation;
use quorate_workloads::Probe;
use std::cell::Cell;
use std::time::Duration;
use tokio::time::sleep;

/// The time for an election, for gossip to suspect a member, and for one call to it that was already on its way.
pub const LIMIT: Duration = Duration::from_secs(10);

/// The pause after an answer, and after a failure.
const PAUSES: [Duration; 2] = [Duration::from_secs(2), Duration::from_millis(250)];

/// Whether faults concern a member.
#[derive(Default)]
pub struct Health {
    faults: Cell<u32>,
    recovered: Cell<Option<Instant>>,
}

/// Counts a member as impaired until it is dropped.
pub struct Impaired<'a>(&'a Health);

impl Health {
    pub fn impair(&self) -> Impaired<'_> {
        self.faults.update(|faults| faults + 1);
        Impaired(self)
    }

    /// True if no fault has concerned the member since a time.
    pub fn is_healthy_since(&self, since: Instant) -> bool {
        self.faults.get() == 0 && self.recovered.get().is_none_or(|at| at <= since)
    }
}

impl Drop for Impaired<'_> {
    fn drop(&mut self) {
        self.0.faults.update(|faults| faults - 1);
        self.0.recovered.set(Some(Instant::now()));
    }
}

/// Asks all members until this is dropped.
pub async fn watch<Never>(cluster: &Cluster, probe: &Probe) -> Never {
    join_all((0..cluster.nodes.len()).map(|index| ask(cluster, probe, index))).await;
    unreachable!("it asks for ever")
}

async fn ask(cluster: &Cluster, probe: &Probe, index: usize) {
    // When the first call began that has no answer after it.
    let mut unanswered = None;
    loop {
        let since = *unanswered.get_or_insert(Instant::now());
        let answer = probe(index).await;
        let is_healthy =
            |index: usize| cluster.nodes[index].health.is_healthy_since(Instant::now() - LIMIT);
        let impaired = (0..cluster.nodes.len()).filter(|index| !is_healthy(*index)).count();
        match &answer {
            Ok(()) => {
                cluster.world.recorder.count(
                    "answers beside an impaired member",
                    u64::from(impaired == 1 && is_healthy(index)),
                );
                unanswered = None;
            }
            Err(why) if since.elapsed() > LIMIT && impaired <= 1 && is_healthy(index) => {
                let detail = format!(
                    "n{} is healthy, and has not answered for {:?}: {why}",
                    index + 1,
                    since.elapsed()
                );
                cluster.world.recorder.fail(Violation::new("available", detail));
            }
            Err(_) => {}
        }
        sleep(PAUSES[usize::from(answer.is_err())]).await;
    }
}
