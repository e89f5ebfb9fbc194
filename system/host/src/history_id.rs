//! The history id of the cluster: the cluster's id at first, and a random number that the members agree on after each restore.

use crate::{Failure, Host};
use quorate_store::{Action, HistoryId};
use std::sync::OnceLock;

/// What a member knows about the history id. Only a restore changes the id, and no process outlives a restore.
#[derive(Default)]
pub(crate) struct History {
    agreed: OnceLock<u64>,
    /// The id that this process proposes.
    candidate: OnceLock<u64>,
}

impl Host {
    /// Identifies the history of this cluster's data. Positions and session tokens of another history mean nothing here.
    ///
    /// A member does not know the id until it has applied a log entry, and after a restore until the members have chosen the id.
    /// Meanwhile this returns a random number, which no earlier history had. [`Host::agreed_history_id`] waits instead.
    pub fn history_id(&self) -> u64 {
        self.known_history_id().unwrap_or_else(|| self.history_candidate())
    }

    /// The history id that all members have. This waits for a quorum only while the member does not know the id.
    ///
    /// # Errors
    /// There is no quorum, or the cluster was restored and a member's build is too old for a new id.
    pub async fn agreed_history_id(&self) -> Result<u64, Failure> {
        if let Some(id) = self.known_history_id() {
            return Ok(id);
        }
        self.default_keyspace().read_index().await?;
        self.choose_history_id().await?;
        self.known_history_id().ok_or(Failure::Timeout)
    }

    /// Proposes a history id if the cluster was restored and has none yet. Call it from time to time.
    ///
    /// # Errors
    /// As [`Host::propose`].
    pub async fn choose_history_id(&self) -> Result<(), Failure> {
        let is_undecided = || self.catalogue().history_id() == Ok(HistoryId::Undecided);
        if self.known_history_id().is_none() && is_undecided() {
            let action = Action::HistoryId(self.history_candidate());
            self.default_keyspace().propose(self.myself(), action, usize::MAX).await?;
        }
        Ok(())
    }

    fn known_history_id(&self) -> Option<u64> {
        let agreed = &self.member.history.agreed;
        if let Some(id) = agreed.get() {
            return Some(*id);
        }
        let view = self.catalogue();
        // An engine that cannot be read stops the member elsewhere.
        let id = match view.history_id().ok()? {
            HistoryId::Chosen(id) => id,
            HistoryId::Original if view.applied().0 > 0 => self.member.cluster_id,
            // The empty state of a joining member does not show whether the cluster was restored.
            HistoryId::Original | HistoryId::Undecided => return None,
        };
        Some(*agreed.get_or_init(|| id))
    }

    fn history_candidate(&self) -> u64 {
        *self.member.history.candidate.get_or_init(|| self.random_member_id())
    }

    pub(crate) fn default_keyspace(&self) -> Host {
        Host { member: self.member.clone(), group: self.member.catalogue.clone() }
    }
}
