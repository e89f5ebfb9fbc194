//! What all threads and groups of a member share.

use crate::catalogue_signal::CatalogueSignal;
use crate::fatal::Fatal;
use crate::ledger::{Job, Ledgers, is_ledger};
use crate::slow::SlowLog;
use crate::stats::Stats;
use quorate_base::Ticket;
use quorate_node::GroupId;
use std::sync::Arc;

/// The parts of a member that belong to no group.
pub struct Services {
    /// Which members do not answer.
    pub gossip: crate::gossip::SharedGossip,
    /// The time of day for work that removes data.
    pub cautious_clock: Arc<crate::clock::CautiousClock>,
    /// The counters of this member.
    pub stats: Arc<Stats>,
    /// Wakes the thread that follows the catalogue.
    pub catalogue: Arc<CatalogueSignal>,
    /// What this member knows of cuts.
    pub cuts: Arc<crate::cut::Cuts>,
    /// The leaderless keyspaces of this member.
    pub replicas: Arc<crate::replicas::Replicas>,
    /// The ledgers of this member.
    pub ledgers: Arc<Ledgers>,
    /// The requests between members.
    pub calls: Arc<crate::peers::calls::Calls>,
    /// The members whose disks are nearly full.
    pub full_disks: Arc<crate::full_disks::FullDisks>,
    /// Simple tokens of users who logged in.
    pub tokens: Arc<crate::Tokens>,
    /// Applied checkpoints of the members' audit logs.
    pub checkpoints: Arc<crate::audit::Checkpoints>,
    /// Limits the warnings about slow batches.
    pub slow: SlowLog,
    /// Old versions removed in one step of a compaction.
    pub sweep_budget: usize,
    /// Stops the member after an error of the engine.
    pub fatal: Fatal,
}

impl Services {
    /// Tells the groups with journals that these writes are durable, and those before them.
    pub fn journaled(&self, mut writes: Vec<(GroupId, Ticket)>) {
        for (group, ticket) in writes.extract_if(.., |it| is_ledger(it.0)) {
            self.ledgers.give(group, Job::Durable(ticket));
        }
        self.replicas.durable(writes);
    }

    /// Asks a group to free its journal. False if it has none.
    pub fn trim_journal(&self, group: GroupId) -> bool {
        if is_ledger(group) {
            self.ledgers.give(group, Job::Trim);
        }
        is_ledger(group) || self.replicas.trim(group)
    }
}
