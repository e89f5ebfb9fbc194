//! What a node does when keys get other replicas.

use crate::message::{Key, Place, Refusal, Write};
use crate::{KeyState, Node, Storage, Update};
use quorate_base::{NodeId, Out, mutant};
use quorate_ring::{Layout, Owners};

impl Place {
    /// The current and the next replicas of a key. The coordinator keeps the hints.
    pub fn in_layout(layout: &Layout, key: &[u8]) -> Place {
        Place { replicas: layout.owners_of(key).all().collect(), others: Vec::new() }
    }

    /// The replicas among which a request needs its quorum. Only a layout knows which of them are current and which are next.
    pub(crate) fn owners<'a>(&'a self, layout: Option<&'a Layout>, key: &[u8]) -> Owners<'a> {
        match layout {
            Some(layout) if mutant!(QUORUM_720_NO_QUORUM_OF_NEXT_OWNERS) => {
                Owners::fixed(layout.current.owners(quorate_ring::partition(key)))
            }
            Some(layout) if mutant!(QUORUM_721_NO_QUORUM_OF_CURRENT_OWNERS) => {
                Owners::fixed(layout.owners_of(key).next)
            }
            Some(layout) => layout.owners_of(key),
            None => Owners::fixed(&self.replicas),
        }
    }
}

impl<V: Update, S: Storage<V>> Node<V, S> {
    /// Follows a layout from now on: see [moves](crate#moves). Unanswered requests begin again among the new replicas. Comparisons and collections end
    /// without an event.
    pub fn adopt(&mut self, layout: &Layout, out: &mut Out<Self>) {
        self.layout = Some(layout.clone());
        self.sessions.clear();
        self.early_comparisons.clear();
        self.burials.clear();
        self.buried_later.clear();
        let obsolete = self.hints.iter().filter(|(owner, key, _)| !self.may_keep_hint(*owner, key));
        for (owner, key) in obsolete.map(|(owner, key, _)| (owner, key.clone())).collect::<Vec<_>>()
        {
            self.replica.write(Write::HintEnded(owner, key.clone()), out);
            self.hints.remove(owner, &key);
        }
        for mut writing in std::mem::take(&mut self.writes).into_values().filter(|it| it.is_open) {
            writing.place = Place::in_layout(layout, &writing.key);
            writing.has.clear();
            writing.is_local = false;
            self.begin_write(*writing, out);
        }
        for mut reading in std::mem::take(&mut self.reads).into_values().filter(|it| it.is_open) {
            reading.place = Place::in_layout(layout, &reading.key);
            reading.found.clear();
            // Collections wait for the reads of replicas only.
            if reading.place.replicas.contains(&self.config.id) && !reading.is_ordered() {
                self.read(*reading, out);
            } else {
                Self::refuse(reading.id, Refusal::NoReplica(reading.place.replicas), out);
            }
        }
    }

    /// Under a layout only replicas keep hints, because a collection asks no other node.
    pub(crate) fn may_keep_hint(&self, owner: NodeId, key: &[u8]) -> bool {
        let owners = self.layout.as_ref().map(|layout| layout.owners_of(key));
        owners.is_none_or(|owners| owners.contains(owner) && owners.contains(self.config.id))
    }

    /// Merges a state that was copied from a current replica during a move. No tombstone is collected during a move, so the state needs no voucher.
    pub fn merge_copy(&mut self, key: Key, state: &KeyState<V>, out: &mut Out<Self>) {
        let known = self.replica.state(&key);
        let mut merged = known.clone().unwrap_or_else(|| state.clone());
        merged.merge(state);
        if known.as_ref() != Some(&merged) {
            self.replica.set(key, known.as_ref(), Some(merged), out);
        }
    }

    /// Deletes a key of which this node is no replica any more.
    pub fn discard(&mut self, key: Key, out: &mut Out<Self>) {
        let known = self.replica.state(&key);
        self.replica.set(key, known.as_ref(), None, out);
    }
}
