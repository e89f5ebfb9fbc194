//! Slow-disk detection: a leader whose own disk hangs hands over (gray failure, docs/internals/traps.md B21).
//!
//! Such a leader looks healthy to the others: it sends heartbeats, followers store its appends, and
//! the commit index moves without its own copy. But it does not deliver entries that its own disk
//! lacks, so all its clients wait. Only the leader itself can detect this.
//!
//! It hands over when one sync has lasted an election timeout *and* some voter has durable entries
//! beyond it. Without such a voter all disks are slow, and an election would only add an outage. A
//! disk that is merely slower than the others is not detected, because each sync ends in time.

use crate::leader::Leader;
use crate::node::{Raft, State};
use quorate_base::{Instant, NodeId, Out, Ticket, mutant};

/// The leader's oldest unfinished write, and the heartbeat at which it was first seen.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct OldestWrite {
    ticket: Ticket,
    since: Instant,
}

impl Leader {
    /// The voter with the most durable entries, if it has more than `stable`.
    fn ahead_of(&self, stable: u64, is_voter: impl Fn(NodeId) -> bool) -> Option<NodeId> {
        let voters = self.peers.iter().filter(|(id, _)| is_voter(**id));
        let (best, peer) = voters.max_by_key(|(_, peer)| peer.matched)?;
        (peer.matched > stable).then_some(*best)
    }
}

impl Raft {
    /// Checks the disk once per heartbeat.
    pub(crate) fn check_disk(&mut self, now: Instant, out: &mut Out<Raft>) {
        let (oldest, stable) = (self.log.oldest_write(), self.log.stable());
        let patience = self.config.election_timeout;
        let State::Leader(leader) = &mut self.state else { return };
        let Some(ticket) = oldest else {
            leader.slow = None;
            return;
        };
        let seen = leader.slow.filter(|slow| slow.ticket == ticket);
        let slow = *leader.slow.insert(seen.unwrap_or(OldestWrite { ticket, since: now }));
        let hung = now.since(slow.since) >= patience && leader.transfer_target().is_none();
        if !hung || mutant!(RAFT_121_HUNG_LEADER_STAYS) {
            return;
        }
        if let Some(to) = leader.ahead_of(stable, |id| self.log.quorum().is_voter(id)) {
            self.transfer(now, to, out);
        }
    }
}
