//! The replica: the keys that a node has.

use crate::message::{Difference, Key, KeyRange, Message, Token, Write};
use crate::storage::{Storage, bounds};
use crate::tree::{Sum, Tree};
use crate::version::Digest;
use crate::{KeyState, Node, Update};
use quorate_base::{NodeId, Out, Ticket, mutant};
use quorate_clock::HybridStamp;
use std::collections::{BTreeMap, VecDeque};

/// The most keys in one message of a comparison.
const MESSAGE_KEYS: usize = 64;
/// The most bytes of values in one, unless it has a single key.
const MESSAGE_BYTES: usize = 4 << 20;
/// The number of parts into which a comparison divides a range.
const PARTS: usize = 16;

/// The amount of data in some keys, without tombstones.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Usage {
    /// The number of keys.
    pub keys: u64,
    /// The bytes of keys and values.
    pub bytes: u64,
}

impl Usage {
    /// What one key counts. A key without a value counts nothing.
    pub fn of<V: Update>(key: &Key, state: Option<&KeyState<V>>) -> Usage {
        let usage =
            |state: &KeyState<V>| Usage { keys: 1, bytes: (key.len() + state.size()) as u64 };
        let has_value = |state: &&KeyState<V>| {
            state.value(std::time::Duration::ZERO).is_some_and(|value| !value.is_empty())
        };
        state.filter(has_value).map(usage).unwrap_or_default()
    }

    /// Both amounts together.
    pub fn plus(self, other: Usage) -> Usage {
        Usage { keys: self.keys + other.keys, bytes: self.bytes + other.bytes }
    }

    /// This amount without the other one.
    pub fn minus(self, other: Usage) -> Usage {
        Usage {
            keys: self.keys.saturating_sub(other.keys),
            bytes: self.bytes.saturating_sub(other.bytes),
        }
    }
}

/// See the module's documentation.
#[derive(Clone, Debug)]
pub(crate) struct Replica<V, S> {
    storage: S,
    /// The writes that are not durable yet, in their order.
    pending: VecDeque<(Ticket, Write<V>)>,
    /// The last of these writes for each key that they change.
    changed: BTreeMap<Key, Ticket>,
    tree: Tree,
    /// The keys that the tree has counted.
    pub(crate) usage: Usage,
    /// The newest tombstone that was collected.
    collected: HybridStamp,
    /// The time of day when the node started.
    started: HybridStamp,
    /// Changes whenever a tombstone goes, and with each start. A sender that names the current one has the state still.
    voucher: Token,
}

impl<V: Update, S: Storage<V>> Replica<V, S> {
    pub(crate) fn new(storage: S, started: HybridStamp, voucher: Token) -> Replica<V, S> {
        let (pending, changed) = (VecDeque::new(), BTreeMap::new());
        Replica {
            storage,
            pending,
            changed,
            tree: Tree::default(),
            usage: Usage::default(),
            collected: HybridStamp::default(),
            started,
            voucher,
        }
    }

    /// Applies a write of the journal, which is durable, unless the storage has it already.
    pub(crate) fn restore(&mut self, write: &Write<V>, is_stored: bool) {
        if let Write::Floor(floor) = write {
            self.collected = self.collected.max(*floor);
        }
        if !is_stored {
            self.storage.apply(write);
        }
    }

    /// Everything that was applied so far becomes visible.
    pub(crate) fn publish(&mut self) {
        self.storage.publish();
    }

    pub(crate) fn storage(&self) -> &S {
        &self.storage
    }

    /// A key that the replica does not have may have been deleted up to this stamp.
    pub(crate) fn floor(&self) -> HybridStamp {
        self.collected.max(self.started)
    }

    /// Corrects the time of the start, if the clock was fast then.
    pub(crate) fn started_before(&mut self, time: std::time::Duration) {
        self.started.wall = self.started.wall.min(time);
    }

    pub(crate) fn voucher(&self) -> Token {
        self.voucher
    }

    /// Hands a write to the host, and applies it when it is durable.
    pub(crate) fn write(&mut self, write: Write<V>, out: &mut Out<Node<V, S>>) -> Ticket {
        let ticket = out.write(write.clone());
        self.pending.push_back((ticket, write));
        ticket
    }

    /// Everything up to this write is durable.
    pub(crate) fn durable(&mut self, ticket: Ticket) {
        while self.pending.front().is_some_and(|(written, _)| *written <= ticket) {
            let Some((_, write)) = self.pending.pop_front() else { break };
            self.storage.apply(&write);
            if let Write::State(key, _) | Write::Collected(key) = &write
                && let Some((key, last)) = self.changed.remove_entry(key)
                && last > ticket
            {
                self.changed.insert(key, last);
            }
        }
        self.storage.publish();
    }

    /// The state of a key, and the write after which it may be told: a reader must not see what a power failure can
    /// take back.
    pub(crate) fn fetch(&self, key: &[u8]) -> (Ticket, Option<KeyState<V>>) {
        match self.changed.get(key) {
            Some(ticket) => (*ticket, self.pending_state(*ticket)),
            None => (Ticket(0), self.storage.get(key)),
        }
    }

    /// The state that a pending write gives its key; `None` if the write removes the key.
    fn pending_state(&self, ticket: Ticket) -> Option<KeyState<V>> {
        let at = self.pending.partition_point(|(written, _)| *written < ticket);
        let Write::State(_, state) = &self.pending[at].1 else { return None };
        Some(state.clone())
    }

    pub(crate) fn state(&self, key: &[u8]) -> Option<KeyState<V>> {
        self.fetch(key).1
    }

    /// True if the replica has all of this state, and no write or deletion has replaced a part of it.
    pub(crate) fn includes(&self, key: &[u8], state: &KeyState<V>) -> bool {
        let known = self.state(key).filter(|known| known.oldest() <= state.oldest());
        let Some(known) = known else { return false };
        let mut merged = known.clone();
        merged.merge(state);
        merged == known
    }

    /// Changes the state of a key, whose old state is `known`.
    pub(crate) fn set(
        &mut self,
        key: Key,
        known: Option<&KeyState<V>>,
        new: Option<KeyState<V>>,
        out: &mut Out<Node<V, S>>,
    ) -> Ticket {
        if let Some(leaf) = self.tree.leaf(&key) {
            leaf.subtract(known.map_or(Sum::default(), |known| sum(&key, known)));
            leaf.add(new.as_ref().map_or(Sum::default(), |new| sum(&key, new)));
            self.usage =
                self.usage.plus(Usage::of(&key, new.as_ref())).minus(Usage::of(&key, known));
        }
        let write = match new {
            Some(state) => Write::State(key.clone(), state),
            None => Write::Collected(key.clone()),
        };
        let ticket = self.write(write, out);
        self.changed.insert(key, ticket);
        ticket
    }

    /// Merges a state into the key. Returns the newest stamp that the key has now, and the write that stores it.
    pub(crate) fn merge(
        &mut self,
        key: Key,
        state: &KeyState<V>,
        out: &mut Out<Node<V, S>>,
    ) -> (HybridStamp, Ticket) {
        let known = self.fetch(&key);
        self.merge_into(key, known, state, out)
    }

    /// The same for a key that was [fetched](Replica::fetch) a moment ago.
    pub(crate) fn merge_into(
        &mut self,
        key: Key,
        known: (Ticket, Option<KeyState<V>>),
        state: &KeyState<V>,
        out: &mut Out<Node<V, S>>,
    ) -> (HybridStamp, Ticket) {
        let merged = self.accept_into(key, known, state, Some(self.voucher), out);
        merged.expect("the voucher is the current one")
    }

    /// Merges a state that came in a message. `None` if it may have been deleted: it has a version that is not newer
    /// than all collected tombstones, the replica has nothing as old as that, and nobody vouches for it.
    pub(crate) fn accept(
        &mut self,
        key: Key,
        state: &KeyState<V>,
        voucher: Option<Token>,
        out: &mut Out<Node<V, S>>,
    ) -> Option<(HybridStamp, Ticket)> {
        let known = self.fetch(&key);
        self.accept_into(key, known, state, voucher, out)
    }

    fn accept_into(
        &mut self,
        key: Key,
        (ticket, known): (Ticket, Option<KeyState<V>>),
        state: &KeyState<V>,
        voucher: Option<Token>,
        out: &mut Out<Node<V, S>>,
    ) -> Option<(HybridStamp, Ticket)> {
        let written = state.parts().0.map(|version| version.stamp);
        let merged = match known.as_ref().filter(|known| Some(known.newest()) >= written) {
            Some(known) => {
                let mut merged = known.clone();
                merged.merge(state);
                merged
            }
            None => state.clone(),
        };
        if known.as_ref() == Some(&merged) {
            return Some((merged.newest(), ticket));
        }
        let has_older = known.as_ref().is_some_and(|known| known.oldest() <= state.oldest());
        let is_old = state.oldest() <= self.floor() && !has_older;
        if is_old && !mutant!(QUORUM_606_LATE_MESSAGE_REVIVES) {
            let any = mutant!(QUORUM_611_OLD_VOUCHER_COUNTS) && voucher.is_some();
            if voucher != Some(self.voucher) && !any {
                return None;
            }
            if known.is_none() && state.is_tombstone() && !mutant!(QUORUM_613_LATE_BURIAL_REVIVES) {
                // There is nothing to delete, and the tombstone would have to be collected again.
                return Some((state.newest(), Ticket(0)));
            }
        }
        let newest = merged.newest();
        Some((newest, self.set(key, known.as_ref(), Some(merged), out)))
    }

    /// From now on, no version up to this stamp is stored without doubt.
    pub(crate) fn raise_floor(&mut self, stamp: HybridStamp, out: &mut Out<Node<V, S>>) {
        if stamp > self.collected {
            self.collected = stamp;
            self.write(Write::Floor(stamp), out);
        }
    }

    /// Removes a tombstone, unless the key was written again.
    pub(crate) fn forget(
        &mut self,
        key: Key,
        stamp: HybridStamp,
        voucher: Token,
        out: &mut Out<Node<V, S>>,
    ) {
        let known = self.state(&key).filter(|known| known.tombstone() == Some(stamp));
        if let Some(known) = known {
            self.voucher = voucher;
            let left = known.clone().without_tombstone();
            self.set(key, Some(&known), left, out);
        }
    }

    /// All keys in a range, in their order.
    pub(crate) fn within<'a>(
        &'a self,
        range: &KeyRange,
    ) -> impl Iterator<Item = (Key, KeyState<V>)> + use<'a, V, S> {
        let mut stored = self.storage.within(range).peekable();
        let mut changed = self.changed.range::<Key, _>(bounds(range)).peekable();
        std::iter::from_fn(move || {
            loop {
                let Some((key, ticket)) = changed.peek().copied() else { return stored.next() };
                if stored.peek().is_some_and(|(stored, _)| stored < key) {
                    return stored.next();
                }
                stored.next_if(|(stored, _)| stored == key);
                changed.next();
                if let Some(state) = self.pending_state(*ticket) {
                    return Some((key.clone(), state));
                }
            }
        })
    }

    /// Counts some more keys for comparisons. True when all keys are counted.
    pub(crate) fn count(&mut self, most: usize) -> bool {
        let Some(unread) = self.tree.unread().cloned() else { return true };
        let mut states = self.within(&KeyRange { start: unread, end: None });
        let counted: Vec<(Key, Sum, Usage)> = states
            .by_ref()
            .take(most)
            .map(|(key, state)| (key.clone(), sum(&key, &state), Usage::of(&key, Some(&state))))
            .collect();
        let next = states.next().map(|(key, _)| key);
        drop(states);
        self.tree.read_up_to(next);
        for (key, sum, usage) in counted {
            self.usage = self.usage.plus(usage);
            self.tree.leaf(&key).expect("the key is counted").add(sum);
        }
        self.tree.unread().is_none()
    }

    /// True when all keys are counted.
    pub(crate) fn is_counted(&self) -> bool {
        self.tree.unread().is_none()
    }

    /// The hash of a range, and the number of its keys.
    fn sum(&self, range: &KeyRange) -> Sum {
        self.tree.sum(range).unwrap_or_else(|| {
            let mut total = Sum::default();
            self.within(range).for_each(|(key, state)| total.add(sum(&key, &state)));
            total
        })
    }

    pub(crate) fn hash(&self, range: &KeyRange) -> u64 {
        self.sum(range).hash
    }

    /// The keys that divide a range into parts of equal size, if its keys do not fit into one message.
    pub(crate) fn divide(&self, range: &KeyRange) -> Option<Vec<Key>> {
        let count = self.sum(range).keys as usize;
        let bytes = || self.within(range).map(|(_, state)| state.size()).sum::<usize>();
        if count <= 1 || count <= MESSAGE_KEYS && bytes() <= MESSAGE_BYTES {
            return None;
        }
        Some(self.tree.divide(range, PARTS).unwrap_or_else(|| {
            let keys = self.within(range).map(|(key, _)| key);
            keys.step_by(count.div_ceil(PARTS)).skip(1).collect()
        }))
    }

    /// Compares a range with another replica's hash of it.
    pub(crate) fn differs(&self, range: &KeyRange, hash: u64) -> Difference<V> {
        if self.hash(range) == hash {
            return Difference::None;
        }
        match self.divide(range) {
            None => Difference::States(self.within(range).collect()),
            Some(keys) => {
                let part = |part: KeyRange| (part.start.clone(), self.hash(&part));
                Difference::Parts(range.parts(keys).map(part).collect())
            }
        }
    }
}

/// What a key adds to its leaf. Tombstones have no hash, because replicas collect them at different times.
fn sum<V: Update>(key: &Key, state: &KeyState<V>) -> Sum {
    let mut values = state.values();
    let hash = match (values.next(), values.next()) {
        (None, _) => 0,
        (Some(only), None) => Digest::of(&(key, [only])),
        (Some(_), Some(_)) => Digest::of(&(key, Vec::from_iter(state.values()))),
    };
    Sum { hash, keys: 1 }
}

impl<V: Update, S: Storage<V>> Node<V, S> {
    /// Stores a state that another node sent.
    pub(crate) fn store(
        &mut self,
        from: NodeId,
        token: Token,
        key: Key,
        state: &KeyState<V>,
        voucher: Option<Token>,
        out: &mut Out<Self>,
    ) {
        let (after, answer) = match self.replica.accept(key, state, voucher, out) {
            Some((stamp, ticket)) => (ticket, Message::Stored { token, stamp }),
            None => {
                let (floor, voucher) = (self.replica.floor(), self.replica.voucher());
                (Ticket(0), Message::Doubt { token, floor, voucher })
            }
        };
        let after = if mutant!(QUORUM_600_ACK_BEFORE_DISK) { Ticket(0) } else { after };
        self.send(after, from, answer, out);
    }
}
