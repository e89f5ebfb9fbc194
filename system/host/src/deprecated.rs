//! Methods of the first release, for programs that use them.

use crate::WatchNotifier;
use crate::stats::Stats;
use quorate_store::Action;

impl WatchNotifier {
    /// The earlier name of [`Self::wake`].
    #[deprecated = "use `wake`"]
    pub fn call(&self) {
        self.wake();
    }

    /// The earlier name of [`Self::wake_all`].
    #[deprecated = "use `wake_all`"]
    pub fn call_all(&self) {
        self.wake_all();
    }
}

impl Stats {
    /// Counts a command that was applied. A transaction counts as one, and its operations do not count.
    #[deprecated = "use `answered`, which counts as etcd does"]
    pub fn applied(&self, action: &Action) {
        let counters = [
            (matches!(action, Action::Put(_)), &self.puts),
            (matches!(action, Action::Delete(_)), &self.deletes),
            (matches!(action, Action::Txn(_)), &self.txns),
            (matches!(action, Action::LeaseGrant { .. }), &self.leases_granted),
            (matches!(action, Action::LeaseRevoke { .. }), &self.leases_revoked),
        ];
        if let Some((_, counter)) = counters.iter().find(|(is_it, _)| *is_it) {
            counter.count();
        }
    }
}
