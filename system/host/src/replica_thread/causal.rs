//! What the thread does for causal replicas only.

use crate::{Host, Member};
use quorate_eventual::causal::Progress;
use quorate_node::GroupId;
use std::sync::Arc;

/// The level of builds whose causal replicas catch up by copies and compare their keys.
const COPY_LEVEL: u32 = 11;

/// True if some member runs a build below that level, or is about to.
pub(super) fn has_older_peers(member: &Arc<Member>) -> bool {
    Host { member: member.clone(), group: member.catalogue.clone() }.level() < COPY_LEVEL
}

/// Logs what an operator should know of the change from one published state to the next.
pub(super) fn report(group: GroupId, before: Option<&Progress>, after: Option<&Progress>) {
    let Some(after) = after else { return };
    if after.has_forgotten() && !before.is_some_and(Progress::has_forgotten) {
        tracing::warn!(%group, "the replica of a causal keyspace lacks writes that it had confirmed, as after a start from an older copy of the data directory: it gets them from the other replicas");
    }
    if after.copies() > before.map_or(0, Progress::copies) {
        tracing::info!(%group, "the replica of a causal keyspace has caught up by a copy");
    }
    let keys = before.map_or(0, |before| after.repaired().saturating_sub(before.repaired()));
    if keys > 0 {
        tracing::warn!(%group, keys, "replicas of a causal keyspace had the same writes and different keys: the keys are merged");
    }
}
