//! Removes old events in the keyspaces that this member leads.

use super::convert::refused;
use super::retention_ms;
use super::sequencer::{self, Work};
use quorate_base::NodeId;
use quorate_env::Instant;
use quorate_host::Host;
use quorate_member::quota::Quota;
use quorate_member::service::Service;
use quorate_streams::Log;
use std::collections::BTreeMap;
use std::time::Duration;
use tonic::Status;

/// The time between two rounds, and the longest turn of one keyspace in a round.
const EVERY: Duration = Duration::from_secs(1);
/// A turn ends after this many steps that find nothing to remove.
const IDLE_STEPS: usize = 4;

/// How far the removal in a keyspace has come.
#[derive(Default)]
struct Progress {
    /// The stream at which the next step begins.
    from: String,
    /// The last turn has failed, and the failure was logged.
    has_failed: bool,
}

/// Applies the retention of all streams again and again. Never returns.
pub async fn apply_retention(service: &Service) {
    let mut all = BTreeMap::<_, Progress>::new();
    let mut ticks = tokio::time::interval(EVERY);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let me = Some(NodeId(service.host.member_id()));
    loop {
        ticks.tick().await;
        let mut before = std::mem::take(&mut all);
        for host in service.host.all_keyspaces() {
            if *host.leader().borrow() != me || host.is_quarantined() {
                continue;
            }
            let mut progress = before.remove(&host.group()).unwrap_or_default();
            let turn = sweep(service, &host, &mut progress.from).await;
            if let (Err(status), false) = (&turn, progress.has_failed) {
                let keyspace = host.keyspace_name();
                tracing::warn!(keyspace, "cannot remove old events: {}", status.message());
            }
            progress.has_failed = turn.is_err();
            all.insert(host.group(), progress);
        }
    }
}

/// One turn of a keyspace. It proposes nothing unless the member's view has events to remove.
async fn sweep(service: &Service, host: &Host, from: &mut String) -> Result<(), Status> {
    let (began, mut idle_steps) = (Instant::now(), 0);
    while began.elapsed() < EVERY && idle_steps < IDLE_STEPS {
        let step = match Log::recover(&host.view()).map_err(refused)? {
            log if log.head() == 0 => break,
            log => log.sweep(from, retention_ms(service)).map_err(refused)?,
        };
        if step.txn.success.is_empty() {
            idle_steps += 1;
        } else {
            let service = service.of_keyspace(host.clone(), Quota::default());
            sequencer::run(&service, Vec::new(), Work::Sweep(from.clone())).await?;
        }
        let is_last = step.next.is_none();
        *from = step.next.unwrap_or_default();
        if is_last {
            break;
        }
    }
    Ok(())
}
