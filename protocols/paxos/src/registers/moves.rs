//! The acceptors of each register, and moves of registers to other acceptors.

use super::{Change, Message, Register, Registers, Storage, Write};
use crate::Ballot;
use bytes::Bytes;
use quorate_base::{Out, Ticket, mutant};
use quorate_ring::{Layout, Owners, partition};

/// The rounds that each layout has for its ballots.
const ROUNDS_OF_EPOCH: u64 = 1 << 42;

impl<C: Change, S: Storage<C>> Registers<C, S> {
    /// Takes the acceptors of each register from a layout. Running operations are dropped without an event: the host repeats them under their ids.
    ///
    /// The host delivers only messages that were sent under the same layout, and asks only an acceptor of a register to change it. It erases registers only
    /// while the layout is settled.
    pub fn adopt(&mut self, layout: &Layout) {
        self.layout = Some(layout.clone());
        self.active.clear();
        self.held.clear();
        // New acceptors do not know the promises of former ones. So each ballot of this layout exceeds all ballots of earlier layouts.
        let round = layout.epoch.saturating_mul(ROUNDS_OF_EPOCH);
        self.seen = self.seen.max(Ballot { round, ..Ballot::ZERO });
    }

    /// Stores a state that another acceptor has accepted. The copy is no vote, so it is safe below a promise, too. The state must have been read after this node
    /// last erased a register.
    pub fn merge_copy(&mut self, key: Bytes, accepted: (Ballot, Register<C>), out: &mut Out<Self>) {
        self.acceptors.merge_copy(key, accepted, out);
    }

    /// Deletes a register of which this node is no acceptor any more.
    pub fn discard(&mut self, key: Bytes, out: &mut Out<Self>) {
        self.acceptors.write(Write::Erased(key), None, out);
    }

    /// True if a majority of the acceptors, or all of them, have voted in the running phase of a register.
    pub(super) fn has_quorum(&self, key: &Bytes, needs_all: bool) -> bool {
        let Some(proposer) = &self.active[key].proposer else { return false };
        let voters = proposer.voters();
        let Some(layout) = &self.layout else {
            return voters.len()
                >= if needs_all { self.config.size() } else { self.config.quorum() };
        };
        let owners = match mutant!(PAXOS_722_NO_MAJORITY_OF_NEXT_ACCEPTORS) {
            true => Owners::fixed(layout.current.owners(partition(key))),
            false => layout.owners_of(key),
        };
        let size = if needs_all { owners.copies() } else { Owners::MAJORITY };
        owners.is_quorum(size, |node| voters.contains(&node))
    }

    /// Sends a message to the other acceptors of a register.
    pub(super) fn broadcast(
        &self,
        key: &[u8],
        after: Ticket,
        message: &Message<C>,
        out: &mut Out<Self>,
    ) {
        let send = |peer| out.send_after(after, peer, message.clone());
        match &self.layout {
            Some(layout) => {
                layout.owners_of(key).all().filter(|node| *node != self.config.id()).for_each(send)
            }
            None => self.config.peers().for_each(send),
        }
    }
}
