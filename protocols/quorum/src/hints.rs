//! Hints: states that this node keeps for replicas that missed them (hinted hand-off).

use crate::coordinator::Writing;
use crate::message::{Event, Key, Message, Token, Write};
use crate::{Config, KeyState, Merge, Node, Storage, Update};
use quorate_base::{Instant, NodeId, Out, Ticket, mutant};
use std::collections::{BTreeMap, BTreeSet};
use std::iter::repeat;
use std::time::Duration;

/// The hints of a node. Each replica gets one at a time, so a dead one costs one message now and then.
#[derive(Clone, Debug)]
pub(crate) struct Hints<V> {
    kept: BTreeMap<(NodeId, Key), KeyState<V>>,
    bytes: usize,
    /// The hint under way to each replica.
    sent: BTreeMap<NodeId, (Token, Key)>,
    /// The time of the next attempt, if there are hints.
    pub(crate) retry_at: Option<Instant>,
}

impl<V> Default for Hints<V> {
    fn default() -> Hints<V> {
        Hints { kept: BTreeMap::new(), bytes: 0, sent: BTreeMap::new(), retry_at: None }
    }
}

fn size<V: Merge>(key: &Key, state: &KeyState<V>) -> usize {
    key.len() + state.size()
}

impl<V: Merge> Hints<V> {
    pub(crate) fn is_empty(&self) -> bool {
        self.kept.is_empty()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (NodeId, &Key, &KeyState<V>)> {
        self.kept.iter().map(|((owner, key), state)| (*owner, key, state))
    }

    /// Adds a state to a hint that is kept already.
    pub(crate) fn merge(&mut self, owner: NodeId, key: &Key, state: &KeyState<V>) {
        if let Some(mut kept) = self.kept.get(&(owner, key.clone())).cloned() {
            kept.merge(state);
            self.insert(owner, key.clone(), kept);
        }
    }

    pub(crate) fn get(&self, owner: NodeId, key: &Key) -> Option<&KeyState<V>> {
        self.kept.get(&(owner, key.clone()))
    }

    pub(crate) fn insert(&mut self, owner: NodeId, key: Key, state: KeyState<V>) {
        self.remove(owner, &key);
        self.bytes += size(&key, &state);
        self.kept.insert((owner, key), state);
    }

    pub(crate) fn remove(&mut self, owner: NodeId, key: &Key) {
        if let Some(state) = self.kept.remove(&(owner, key.clone())) {
            self.bytes -= size(key, &state);
        }
        if self.sent.get(&owner).is_some_and(|(_, sent)| sent == key) {
            self.sent.remove(&owner);
        }
    }

    /// True if a hint is within the limits when it replaces the `known` one.
    fn fits(
        &self,
        config: &Config,
        key: &Key,
        known: Option<&KeyState<V>>,
        new: &KeyState<V>,
    ) -> bool {
        let bytes = self.bytes - known.map_or(0, |known| size(key, known)) + size(key, new);
        let count = self.kept.len() + usize::from(known.is_none());
        let fits = count <= config.hint_count && bytes <= config.hint_bytes;
        fits || mutant!(QUORUM_610_HINTS_WITHOUT_BOUND)
    }
}

impl<V: Update, S: Storage<V>> Node<V, S> {
    /// Keeps a state for a replica that missed it.
    pub(crate) fn keep(
        &mut self,
        owner: NodeId,
        key: Key,
        state: KeyState<V>,
        now: Instant,
        out: &mut Out<Self>,
    ) {
        let known = self.hints.kept.get(&(owner, key.clone()));
        let mut merged = known.cloned().unwrap_or_else(|| state.clone());
        merged.merge(&state);
        if known == Some(&merged) || !self.may_keep_hint(owner, &key) {
            return;
        }
        // This message may be so late that the key was deleted meanwhile, and its tombstone collected.
        let is_late = known.is_none_or(|known| known.oldest() > state.oldest())
            && state.oldest() <= self.replica.floor()
            && !self.replica.includes(&key, &state);
        if is_late || !self.hints.fits(&self.config, &key, known, &merged) {
            return out.event(Event::HintDropped { owner, key });
        }
        self.replica.write(Write::Hint(owner, key.clone(), merged.clone()), out);
        self.hints.insert(owner, key, merged);
        self.hints.retry_at.get_or_insert(now + self.config.hint_retry);
    }

    /// Names the nodes that a failure detector suspects. An acknowledged write does not wait for them, but leaves its hints at once. Hints for a node that is
    /// no longer suspected are delivered at once.
    pub fn suspect(&mut self, suspects: &BTreeSet<NodeId>, out: &mut Out<Self>) {
        let before = std::mem::replace(&mut self.suspects, suspects.clone());
        before.difference(suspects).for_each(|owner| self.deliver(*owner, out));
    }

    /// Leaves a hint for each replica that has not acknowledged a write.
    pub(crate) fn leave_hints(&mut self, writing: &Writing<V>, out: &mut Out<Self>) {
        // Without other nodes, the coordinator keeps the hints.
        let keepers = writing.place.others.iter().copied().chain(repeat(self.config.id));
        for (owner, to) in writing.missing().zip(keepers).filter(|(owner, to)| owner != to) {
            let (key, state) = (writing.key.clone(), writing.state.clone());
            self.send(Ticket(0), to, Message::Hint { owner, key, state }, out);
        }
    }

    /// Sends the first hint of a replica.
    fn deliver(&mut self, owner: NodeId, out: &mut Out<Self>) {
        let first = self.hints.kept.range((owner, Key::new())..).next();
        let Some(((to, key), state)) = first.filter(|((to, _), _)| *to == owner) else { return };
        let (to, key, state) = (*to, key.clone(), state.clone());
        let token = self.token();
        self.hints.sent.insert(to, (token, key.clone()));
        let store = Message::Store { token, key: key.clone(), state, voucher: None };
        self.send(Ticket(0), to, store, out);
        if mutant!(QUORUM_609_HINT_FORGOTTEN_WHEN_SENT) {
            self.replica.write(Write::HintEnded(to, key.clone()), out);
            self.hints.remove(to, &key);
        }
    }

    /// A replica has a hint on disk, so the next one can follow.
    pub(crate) fn delivered(&mut self, from: NodeId, token: Token, out: &mut Out<Self>) {
        let sent = self.hints.sent.get(&from).filter(|(sent, _)| *sent == token);
        if let Some((_, key)) = sent.cloned() {
            self.replica.write(Write::HintEnded(from, key.clone()), out);
            self.hints.remove(from, &key);
            self.deliver(from, out);
        }
    }

    /// The replica does not know whether the key was deleted. This node still has the hint on disk, and the tombstone would have replaced it.
    pub(crate) fn vouch(&mut self, to: NodeId, token: Token, voucher: Token, out: &mut Out<Self>) {
        let sent = self.hints.sent.get(&to).filter(|(sent, _)| *sent == token);
        if let Some((_, key)) = sent.cloned()
            && let Some(state) = self.hints.kept.get(&(to, key.clone())).cloned()
        {
            let voucher = Some(voucher);
            self.send(Ticket(0), to, Message::Store { token, key, state, voucher }, out);
        }
    }

    /// Drops old hints, and tries to deliver the others.
    pub(crate) fn retry_hints(&mut self, now: Instant, out: &mut Out<Self>) {
        if self.hints.retry_at.is_none_or(|at| at > now) {
            return;
        }
        let oldest = self.time_of_day(now).saturating_sub(self.config.hint_age);
        let old = self.hints.iter().filter(|(_, _, state)| state.newest().wall < oldest);
        for (owner, key) in old.map(|(owner, key, _)| (owner, key.clone())).collect::<Vec<_>>() {
            self.replica.write(Write::HintEnded(owner, key.clone()), out);
            self.hints.remove(owner, &key);
            out.event(Event::HintDropped { owner, key });
        }
        let mut owners: Vec<NodeId> = self.hints.iter().map(|(owner, _, _)| owner).collect();
        owners.dedup();
        owners.into_iter().for_each(|owner| self.deliver(owner, out));
        let pause = self.config.hint_retry.max(Duration::from_millis(1));
        self.hints.retry_at = (!self.hints.is_empty()).then_some(now + pause);
    }
}
