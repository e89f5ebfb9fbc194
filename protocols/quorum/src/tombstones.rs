//! Collection of tombstones, by proof.

use crate::coordinator::refusal;
use crate::message::{Key, Message, Outcome, Place, Refusal, Token, Write};
use crate::{KeyState, Node, Storage, Update};
use quorate_base::{Instant, NodeId, Out, Ticket, mutant};
use quorate_clock::HybridStamp;
use std::collections::BTreeSet;

/// A collection under way.
#[derive(Clone, Debug)]
pub(crate) struct Burial {
    id: u64,
    key: Key,
    stamp: HybridStamp,
    replicas: Vec<NodeId>,
    all: BTreeSet<NodeId>,
    /// The nodes that have not answered.
    open: BTreeSet<NodeId>,
    /// All nodes have answered once, so no node has an older version. They are asked again, because a read may have got one before.
    is_repeated: bool,
    pub(crate) deadline: Instant,
}

/// An answer to [`Message::Bury`] that waits until the reads end that began before. Otherwise such a read could get an old version from a replica that
/// had it still, and no tombstone from a replica that has forgotten it.
#[derive(Clone, Debug)]
pub(crate) struct BuriedLater {
    to: NodeId,
    token: Token,
    reads: Vec<Token>,
}

impl<V: Update, S: Storage<V>> Node<V, S> {
    /// Asks all nodes to replace older versions by the tombstone of this replica.
    pub(crate) fn collect(
        &mut self,
        id: u64,
        key: Key,
        place: Place,
        now: Instant,
        out: &mut Out<Self>,
    ) {
        let tombstone = self.replica.state(&key).and_then(|state| state.tombstone());
        let stamp = match (refusal(&place, 1), tombstone) {
            (None, Some(stamp)) => stamp,
            (refusal, _) => {
                let refusal = refusal.unwrap_or(Refusal::NotDeleted);
                return Self::finish(id, Outcome::NotApplied(refusal), out);
            }
        };
        let Place { replicas, others } = place;
        let all: BTreeSet<NodeId> = replicas.iter().chain(&others).copied().collect();
        let (open, deadline) = (all.clone(), self.deadline(now));
        let burial = Burial { id, key, stamp, replicas, all, open, is_repeated: false, deadline };
        self.ask_all(burial, out);
    }

    fn ask_all(&mut self, burial: Burial, out: &mut Out<Self>) {
        let token = self.token();
        for to in &burial.open {
            let (key, stamp, replica) =
                (burial.key.clone(), burial.stamp, burial.replicas.contains(to));
            self.send(Ticket(0), *to, Message::Bury { token, key, stamp, replica }, out);
        }
        self.burials.insert(token, burial);
    }

    /// Replaces everything that is older than the tombstone, also in hints.
    pub(crate) fn bury(
        &mut self,
        from: NodeId,
        token: Token,
        key: Key,
        stamp: HybridStamp,
        replica: bool,
        out: &mut Out<Self>,
    ) {
        let tombstone = KeyState::written(stamp, None);
        // A late message of an older collection must not bring a tombstone back: with it, the replica would take everything newer for new.
        let is_late = stamp <= self.replica.floor() && !mutant!(QUORUM_613_LATE_BURIAL_REVIVES);
        let has_older = self.replica.state(&key).is_some_and(|known| known.oldest() < stamp);
        if replica && !is_late || has_older {
            self.replica.merge(key.clone(), &tombstone, out);
        }
        let hints =
            self.hints.iter().filter(|(_, hint, state)| **hint == key && state.oldest() < stamp);
        for owner in hints.map(|(owner, _, _)| owner).collect::<Vec<_>>() {
            if mutant!(QUORUM_604_HINTS_OUTLIVE_TOMBSTONES) {
                break;
            }
            self.hints.merge(owner, &key, &tombstone);
            let state = self.hints.get(owner, &key).cloned().unwrap_or_else(|| tombstone.clone());
            self.replica.write(Write::Hint(owner, key.clone(), state), out);
        }
        self.replica.raise_floor(stamp, out);
        let reads = self.reads.iter().filter(|(_, reading)| reading.is_open_for(&key));
        let reads = reads.map(|(token, _)| *token).collect();
        self.buried_later.push(BuriedLater { to: from, token, reads });
    }

    /// Answers the questions whose reads have ended.
    pub(crate) fn answer_burials(&mut self, out: &mut Out<Self>) {
        let is_over = |token: &Token| !self.reads.get(token).is_some_and(|read| read.is_open);
        let answers = self.buried_later.extract_if(.., |later| {
            later.reads.iter().all(is_over) || mutant!(QUORUM_612_READ_SPANS_COLLECTION)
        });
        for BuriedLater { to, token, .. } in answers.collect::<Vec<_>>() {
            self.send(out.last_ticket(), to, Message::Buried { token }, out);
        }
    }

    /// When no node has an older version, no replica needs the tombstone.
    pub(crate) fn buried(&mut self, from: NodeId, token: Token, now: Instant, out: &mut Out<Self>) {
        let Some(burial) = self.burials.get_mut(&token) else { return };
        burial.open.remove(&from);
        let is_enough =
            mutant!(QUORUM_605_MAJORITY_COLLECTS) && burial.open.len() <= burial.replicas.len() / 2;
        if !burial.open.is_empty() && !is_enough {
            return;
        }
        let Some(burial) = self.burials.remove(&token) else { return };
        if !burial.is_repeated && !mutant!(QUORUM_612_READ_SPANS_COLLECTION) {
            let (open, deadline) = (burial.all.clone(), self.deadline(now));
            return self.ask_all(Burial { open, is_repeated: true, deadline, ..burial }, out);
        }
        let Burial { id, key, stamp, replicas, .. } = burial;
        for to in replicas {
            self.send(Ticket(0), to, Message::Forget { key: key.clone(), stamp }, out);
        }
        Self::finish(id, Outcome::Collected, out);
    }

    /// Gives up collections for which a node did not answer. The tombstones stay.
    pub(crate) fn end_burials(&mut self, now: Instant, out: &mut Out<Self>) {
        while let Some(entry) = self.burials.first_entry().filter(|e| e.get().deadline <= now) {
            let Burial { id, open, .. } = entry.remove();
            let refusal = Refusal::NoProof(open.into_iter().collect());
            Self::finish(id, Outcome::NotApplied(refusal), out);
        }
    }
}
