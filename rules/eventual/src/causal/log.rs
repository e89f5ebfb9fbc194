//! Keeps the log of a causal replica short.
//!
//! A write leaves the log when it is stable. The oldest writes also leave it while the log is larger than the keys, because a copy of the keys then costs
//! less. A replica that lacks such a write catches up by a copy.

use super::records::{self, Records};
use super::{CausalReplica, Node};
use quorate_base::Out;
use quorate_clock::{Dot, VectorClock};
use quorate_engine::Engine;

/// The bytes that a log may take, however small the keys are.
pub(crate) const LEAST_LOG_LIMIT: u64 = 16 << 20;
/// The most writes that leave the log in one round.
const PRUNED: usize = 20_000;

/// The log as the journal has it. It lacks the writes that arrived with a copy.
#[derive(Default)]
pub(super) struct Log {
    /// The last write of each actor that is stable and has left the log.
    pub pruned: VectorClock,
    /// The last write of each actor that has left the log.
    gone: VectorClock,
    bytes: u64,
}

impl<E: Engine> CausalReplica<E> {
    /// Measures the log in the engine. No entry that changes it may be pending.
    pub(super) fn load_log(&mut self, pruned: VectorClock) {
        let (view, mut writes) = (self.store.view(), 0);
        let mut log = Log { gone: pruned.clone(), pruned, bytes: 0 };
        for last in self.summary.frontier.newest() {
            let logged = records::logged_sizes(&view, log.pruned.get(last.node), last);
            let mut first = None;
            for (dot, bytes) in logged.map_while(|found| self.store.checked(found)) {
                first = first.or(Some(dot.counter));
                (writes, log.bytes) = (writes + 1, log.bytes + bytes);
            }
            log.gone.insert(Dot { counter: first.map_or(last.counter, |it| it - 1), ..last });
        }
        (self.log, self.progress.logged) = (log, writes);
    }

    /// Counts a write that enters the log.
    pub(super) fn count_logged(&mut self, bytes: u64) {
        self.log.bytes += bytes;
        self.progress.logged += 1;
    }

    /// An older build cannot catch up by a copy, so the log has no limit while a peer may run one.
    fn is_log_too_large(&self) -> bool {
        let limit = self.least_log_limit.max(self.summary.usage.bytes);
        self.log.bytes > limit && !self.has_older_peers.get()
    }

    /// True if some writes are due to leave the log.
    pub(super) fn has_prunable_writes(&self) -> bool {
        self.is_log_too_large() || !self.log.pruned.includes(&self.progress.stable)
    }

    /// Removes the stable writes from the log, and the oldest quarter of the others if the log is too large.
    pub(super) fn prune(&mut self, out: &mut Out<Node<E>>) {
        let (view, is_too_large) = (self.store.view(), self.is_log_too_large());
        let (mut records, mut removed, mut has_advanced) = (Records::default(), 0, false);
        for applied in self.progress.applied.newest() {
            let gone = self.log.gone.get(applied.node);
            let stable = self.progress.stable.get(applied.node);
            let excess = if is_too_large { applied.counter.saturating_sub(gone) } else { 0 };
            let last = Dot { counter: stable.max(gone + excess.div_ceil(4)), ..applied };
            let logged = records::logged_sizes(&view, gone, last).take(PRUNED - removed);
            for (dot, bytes) in logged.map_while(|found| self.store.checked(found)) {
                records.prune(dot);
                self.log.gone.insert(dot);
                self.log.bytes = self.log.bytes.saturating_sub(bytes);
                removed += 1;
            }
            if removed < PRUNED {
                self.log.gone.insert(last);
            }
            let pruned = Dot { counter: stable.min(self.log.gone.get(applied.node)), ..applied };
            has_advanced |= !self.log.pruned.contains(pruned);
            self.log.pruned.insert(pruned);
        }
        if removed > 0 || has_advanced {
            self.progress.logged = self.progress.logged.saturating_sub(removed as u64);
            records.floor(&self.log.pruned, &self.progress.collected);
            self.journal(records.entry(), None, out);
        }
    }
}
