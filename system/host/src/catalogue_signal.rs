//! Tells the catalogue thread what has changed.

use quorate_env::Mailbox;
use quorate_node::GroupId;
use std::sync::Arc;

/// What has changed since the last step of the thread.
#[derive(Default)]
pub struct State {
    pub changed: bool,
    /// Groups whose consensus has ended, each with its last term.
    pub ended: Vec<(GroupId, u64)>,
    /// Groups that were removed from the log.
    pub removed: Vec<GroupId>,
    /// Groups whose states are closed.
    pub closed: Vec<GroupId>,
    pub stop: bool,
}

/// What the catalogue thread waits for.
#[derive(Default)]
pub struct CatalogueSignal {
    pub state: Arc<Mailbox<State>>,
}

impl CatalogueSignal {
    /// The catalogue has changed.
    pub fn changed(&self) {
        self.state.post(|state| state.changed = true);
    }

    /// The consensus of a group has ended, in this term.
    pub fn ended(&self, group: GroupId, term: u64) {
        self.state.post(|state| state.ended.push((group, term)));
    }

    /// The log has removed everything of a group, durably.
    pub fn removed(&self, group: GroupId) {
        self.state.post(|state| state.removed.push(group));
    }

    /// The apply thread has closed the state of a group.
    pub fn closed(&self, group: GroupId) {
        self.state.post(|state| state.closed.push(group));
    }

    /// Asks the thread to end.
    pub fn stop(&self) {
        self.state.post(|state| state.stop = true);
    }
}
