//! Hands over leadership before a member stops.
//!
//! If the leader just stopped, the others would notice only after an election timeout without any service. The leader
//! therefore picks a successor, which catches up and leads within a round trip, and only then stops taking requests.
//! Requests under way continue through the new leader. The attempts are limited in time: a member without a successor
//! stops all the same.

use quorate_base::NodeId;
use quorate_host::Host;
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// The most time for all attempts, because the process is waiting to stop.
pub const LONGEST: Duration = Duration::from_secs(2);

/// The least time for one attempt.
const SHORTEST: Duration = Duration::from_millis(300);

/// Hands over leadership if this member leads and another one can take it.
pub async fn hand_over(host: &Host, election_timeout: Duration) {
    let me = NodeId(host.member_id());
    let leads = || host.status().leader == Some(me);
    let others: Vec<NodeId> = host
        .members()
        .iter()
        .map(|member| member.id)
        .filter(|id| *id != me && host.is_voter(*id))
        .collect();
    if !leads() || others.is_empty() {
        return;
    }
    let begun = Instant::now();
    let patience = election_timeout.max(SHORTEST);
    for successor in others {
        if begun.elapsed() + SHORTEST > LONGEST {
            break;
        }
        let left = LONGEST.saturating_sub(begun.elapsed()).min(patience);
        if let Ok(Ok(())) = timeout(left, host.transfer(successor)).await {
            tracing::info!(%successor, "handed leadership over");
            return;
        }
        if !leads() {
            tracing::info!("another member leads by now");
            return;
        }
    }
    tracing::warn!("nobody took leadership over: the others elect a leader when this one is gone");
}
