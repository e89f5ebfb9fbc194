//! Ends transactions: after their clients were answered, and after their coordinators have died.

use crate::cluster::call_repeating;
use crate::{Call, Cluster, Lost};
use quorate_base::{Instant, mutant};
use quorate_store::shard::{Decision, Holder, Reply, Shard, Share, Step, TransactionId};
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a home keeps a decision for a coordinator that has not fetched it.
const DECISION_KEPT: Duration = Duration::from_secs(10);

/// Work for which no client waits. A [`Sweeper`] finds a chore again if it fails.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs)]
pub enum Chore {
    /// Releases the locks of a transaction that cannot commit.
    Abort { id: TransactionId, groups: Vec<u64> },
    /// Applies the shares of a commit, and then lets the home forget its decision. An abort has no shares.
    Finish { id: TransactionId, home: u64, shares: Vec<Share> },
    /// Asks the home about a transaction that holds locks in a group, and ends it there.
    Resolve { group: u64, holder: Holder },
}

fn finish(group: u64, id: TransactionId, share: Option<Share>) -> (u64, Call) {
    (group, Call::Step(Step::Finish { id, share }))
}

impl Chore {
    /// Does the work.
    pub async fn run(self, cluster: &impl Cluster) {
        match self {
            Chore::Abort { id, groups } => {
                let calls = groups.into_iter().map(|group| finish(group, id, None)).collect();
                call_repeating(cluster, calls).await;
            }
            Chore::Finish { id, home, shares } => {
                let others = shares.into_iter().filter(|share| share.group != home);
                let calls = others.map(|share| finish(share.group, id, Some(share))).collect();
                let results = call_repeating(cluster, calls).await;
                let is_done = |result| matches!(result, Ok(Reply::Done) | Err(Lost::Deleted));
                if results.into_iter().all(is_done) || mutant!(SHARD_968_DECISION_FORGOTTEN_EARLY) {
                    call_repeating(cluster, vec![(home, Call::Step(Step::Forget { id }))]).await;
                }
            }
            Chore::Resolve { group, holder } => _ = resolve(cluster, group, holder).await,
        }
    }
}

/// Ends a transaction in a group as its home decides. Returns whether that has worked.
pub(crate) async fn resolve(cluster: &impl Cluster, group: u64, holder: Holder) -> bool {
    let id = holder.id;
    let inquiry = vec![(holder.home, Call::Step(Step::Inquire { id }))];
    let share = match call_repeating(cluster, inquiry).await.remove(0) {
        Ok(Reply::Committed(shares, _)) => shares.into_iter().find(|share| share.group == group),
        // A shard is deleted only when it has no decisions.
        Ok(Reply::Aborted) | Err(Lost::Deleted) => None,
        Ok(_) | Err(_) => return false,
    };
    call_repeating(cluster, vec![finish(group, id, share)]).await == [Ok(Reply::Done)]
}

/// Finds the old intents and decisions of one shard. Every replica keeps a sweeper, so that a new leader knows the ages. Only the leader runs the chores.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Sweeper {
    /// When the chore for each intent (false) and each decision (true) is due.
    due: BTreeMap<(TransactionId, bool), Instant>,
}

impl Sweeper {
    /// How often a host should call [`Sweeper::sweep`].
    pub const INTERVAL: Duration = Duration::from_millis(100);

    /// Returns the chores that are due in the shard of this group.
    pub fn sweep(&mut self, now: Instant, group: u64, shard: &Shard) -> Vec<Chore> {
        let (known, mut chores) = (std::mem::take(&mut self.due), Vec::new());
        let mut is_due = |key, patience: Duration| {
            let due = known.get(&key).copied().unwrap_or(now + patience);
            self.due.insert(key, if due <= now { now + patience } else { due });
            due <= now
        };
        for holder in shard.intents.iter().map(|intent| intent.holder) {
            let patience = Duration::from_millis(holder.patience_ms);
            if is_due((holder.id, false), patience) && !mutant!(SHARD_970_NOBODY_SWEEPS) {
                chores.push(Chore::Resolve { group, holder });
            }
        }
        for (id, decision) in &shard.decisions {
            if is_due((*id, true), DECISION_KEPT) {
                let shares = match &**decision {
                    Decision::Committed(shares, _) => shares.clone(),
                    Decision::Aborted(_) => Vec::new(),
                };
                chores.push(Chore::Finish { id: *id, home: group, shares });
            }
        }
        chores
    }
}
