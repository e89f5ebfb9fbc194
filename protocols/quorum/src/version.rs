//! Versions of a value, and which of them count.

use bytes::Bytes;
use quorate_base::{Dice, NodeId, mutant};
use quorate_clock::HybridStamp;
use std::borrow::Cow;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::time::Duration;

/// A value that can be merged with another copy of itself.
///
/// A write replaces what was there before, and the stamp of its [`Version`] says so: nothing is merged then. Copies of
/// one version meet after [updates](Update). For them the merge must give the same result in any order and any number
/// of times, as that of a CRDT does.
///
/// ```
/// use quorate_quorum::Merge;
///
/// /// The greatest number that anybody has seen.
/// #[derive(Clone, PartialEq, Eq, Hash, Debug)]
/// struct Highest(u64);
///
/// impl Merge for Highest {
///     fn merge(&mut self, other: &Highest) {
///         self.0 = self.0.max(other.0);
///     }
///     fn size(&self) -> usize {
///         8
///     }
/// }
/// ```
pub trait Merge: Clone + Eq + Hash + Debug {
    /// Adds what another copy has.
    fn merge(&mut self, other: &Self);
    /// The bytes that the value takes, for the limit of hints.
    fn size(&self) -> usize;
    /// True if the value has expired at this time of day. It then counts as absent.
    fn is_expired(&self, _time: Duration) -> bool {
        false
    }
    /// True if the value only remembers removals, as an emptied set does. Its key is then not counted.
    fn is_empty(&self) -> bool {
        false
    }
}

/// A value that a replica changes for its clients: see [`Request::Update`](crate::Request::Update).
///
/// ```
/// use quorate_quorum::{Author, Merge, Update, Updated};
/// use std::collections::BTreeMap;
///
/// /// Visits of a page. Each actor counts for itself, so additions at several replicas add up.
/// #[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
/// struct Visits(BTreeMap<u64, u64>);
///
/// impl Merge for Visits {
///     fn merge(&mut self, other: &Visits) {
///         for (actor, count) in &other.0 {
///             let known = self.0.entry(*actor).or_default();
///             *known = (*known).max(*count);
///         }
///     }
///     fn size(&self) -> usize {
///         16 * self.0.len()
///     }
/// }
///
/// impl Update for Visits {
///     type Operation = u64;
///     type Answer = u64;
///     fn update(known: Option<&Visits>, more: &u64, by: &Author) -> (Updated<Visits>, u64) {
///         let mut visits = known.cloned().unwrap_or_default();
///         *visits.0.entry(by.actor.0).or_default() += more;
///         let sum = visits.0.values().sum();
///         (Updated::Added(visits), sum)
///     }
/// }
/// ```
pub trait Update: Merge {
    /// What clients ask for.
    type Operation: Clone + Eq + Debug;
    /// What they learn.
    type Answer: Clone + Eq + Debug;
    /// Performs an operation on the value that a replica has, which is `None` if there is none.
    fn update(
        known: Option<&Self>,
        operation: &Self::Operation,
        by: &Author,
    ) -> (Updated<Self>, Self::Answer);
    /// True if the host gives all such operations on a key to one replica, so that each builds on the one before. Such
    /// an operation is never written again above a later one. If it has not been performed when the layout changes, it
    /// is refused, because another replica may be responsible then.
    fn has_one_order(_operation: &Self::Operation) -> bool {
        false
    }
    /// The part of this addition that an older, concurrently created version must get as well: a new expiry, for
    /// instance.
    fn share_with(&self, _older: &Self) -> Option<Self> {
        None
    }
}

/// The replica that performs an operation, and when.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Author {
    /// Names the updates of this replica in this version. No other replica, run or version has the same actor.
    pub actor: NodeId,
    /// The stamp of the operation.
    pub stamp: HybridStamp,
    /// The time of day.
    pub time: Duration,
}

/// What an operation did to a value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Updated<V> {
    /// Nothing.
    Unchanged,
    /// It added to the value, and this is the result. Additions at several replicas are merged, also if each of them
    /// found no value.
    Added(V),
    /// It replaced the value, or deleted it.
    Replaced(Option<V>),
}

/// Plain bytes: the last writer wins. Two writes never have the same stamp. An update replaces the bytes and returns
/// the old ones.
impl Merge for Bytes {
    fn merge(&mut self, other: &Bytes) {
        if *other > *self {
            *self = other.clone();
        }
    }

    fn size(&self) -> usize {
        self.len()
    }
}

impl Update for Bytes {
    type Operation = Bytes;
    type Answer = Option<Bytes>;

    fn update(known: Option<&Bytes>, new: &Bytes, _by: &Author) -> (Updated<Bytes>, Option<Bytes>) {
        (Updated::Replaced(Some(new.clone())), known.cloned())
    }
}

/// A value with the stamp of the write that began it. `None` is a tombstone: the key was deleted.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Version<V> {
    /// The stamp of the write.
    pub stamp: HybridStamp,
    /// The value.
    pub value: Option<V>,
}

impl<V: Merge> Version<V> {
    /// Takes over the other version if it is newer, and adds its content if it is the same version.
    pub fn merge(&mut self, other: &Version<V>) {
        if other.stamp > self.stamp {
            *self = other.clone();
        } else if other.stamp == self.stamp {
            match (&mut self.value, &other.value) {
                (Some(mine), Some(value)) => mine.merge(value),
                (mine @ None, value) => mine.clone_from(value),
                (Some(_), None) => {}
            }
        }
    }
}

impl<V> Version<V> {
    /// True for a deletion.
    pub fn is_tombstone(&self) -> bool {
        self.value.is_none()
    }
}

/// As short as possible, because traces are full of versions.
impl<V: Debug> Debug for Version<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.value {
            Some(value) => write!(f, "{value:?} of {}", self.stamp),
            None => write!(f, "deleted at {}", self.stamp),
        }
    }
}

/// What a replica knows of a key: the versions that count.
///
/// One version was *written*: it replaced everything before it. Others were *created* by an addition to a key without a
/// value. Two replicas that did not know of each other may both have created one, and no addition may get lost. So
/// created versions count together, until a write replaces them.
///
/// ```
/// use quorate_quorum::{Bytes, HybridStamp, KeyState, NodeId};
/// use std::time::Duration;
///
/// let stamp = |logical| HybridStamp { wall: Duration::ZERO, logical, node: NodeId(1) };
/// let mut state = KeyState::written(stamp(1), Some(Bytes::from("a")));
/// state.merge(&KeyState::written(stamp(2), None));
/// assert!(state.is_tombstone()); // the deletion is newer
/// state.merge(&KeyState::created(stamp(3), Bytes::from("b")));
/// assert_eq!(state.value(Duration::ZERO).unwrap().as_ref(), "b");
/// ```
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct KeyState<V> {
    written: Option<Version<V>>,
    /// All newer than `written`, in the order of their stamps.
    created: Vec<(HybridStamp, V)>,
}

impl<V> KeyState<V> {
    /// The state after a write; `None` is a deletion.
    pub fn written(stamp: HybridStamp, value: Option<V>) -> KeyState<V> {
        KeyState { written: Some(Version { stamp, value }), created: Vec::new() }
    }

    /// The state after an addition to a key without a value.
    pub fn created(stamp: HybridStamp, value: V) -> KeyState<V> {
        KeyState { written: None, created: vec![(stamp, value)] }
    }

    /// A state of these versions, as [`KeyState::parts`] returns them. `None` if there are none, or in a wrong order.
    pub fn from_parts(
        written: Option<Version<V>>,
        created: Vec<(HybridStamp, V)>,
    ) -> Option<KeyState<V>> {
        let stamps = written.iter().map(|version| version.stamp);
        let mut stamps = stamps.chain(created.iter().map(|(stamp, _)| *stamp)).peekable();
        let is_valid = stamps.peek().is_some() && stamps.is_sorted_by(|one, next| one < next);
        is_valid.then_some(KeyState { written, created })
    }

    /// The version that was written, and those that were created.
    pub fn parts(&self) -> (Option<&Version<V>>, &[(HybridStamp, V)]) {
        (self.written.as_ref(), &self.created)
    }

    /// The versions that have a value, with their stamps.
    pub fn values(&self) -> impl DoubleEndedIterator<Item = (HybridStamp, &V)> {
        let written = self.written.as_ref();
        let written = written.and_then(|version| Some((version.stamp, version.value.as_ref()?)));
        written.into_iter().chain(self.created.iter().map(|(stamp, value)| (*stamp, value)))
    }

    /// True if the key was deleted and has no value since.
    pub fn is_tombstone(&self) -> bool {
        self.values().next().is_none()
    }

    /// The newest stamp.
    pub fn newest(&self) -> HybridStamp {
        let written = self.written.as_ref().map(|version| version.stamp);
        let created = self.created.last().map(|(stamp, _)| *stamp);
        created.or(written).expect("a state has a version")
    }

    /// The oldest stamp.
    pub(crate) fn oldest(&self) -> HybridStamp {
        let written = self.written.as_ref().map(|version| version.stamp);
        let created = self.created.first().map(|(stamp, _)| *stamp);
        written.or(created).expect("a state has a version")
    }

    /// Gives a write another stamp.
    pub(crate) fn restamp(&mut self, stamp: HybridStamp) {
        if let Some(written) = &mut self.written {
            written.stamp = stamp;
        }
    }

    /// The stamp of the tombstone, if there is one. Newer versions may have been created since.
    pub(crate) fn tombstone(&self) -> Option<HybridStamp> {
        let written = self.written.as_ref().filter(|version| version.value.is_none());
        written.map(|version| version.stamp)
    }

    /// The deletion of this state alone: whatever is newer than it stays. All replicas with this state find the same
    /// one.
    pub fn deletion(&self) -> KeyState<V> {
        let newest = self.newest();
        KeyState::written(HybridStamp { logical: newest.logical.saturating_add(1), ..newest }, None)
    }

    /// The same without a tombstone. `None` if nothing else is left.
    pub(crate) fn without_tombstone(mut self) -> Option<KeyState<V>> {
        self.written.take_if(|version| version.value.is_none());
        (self.written.is_some() || !self.created.is_empty()).then_some(self)
    }
}

impl<V: Merge> KeyState<V> {
    /// The bytes that the values take.
    pub fn size(&self) -> usize {
        self.values().map(|(_, value)| value.size()).sum()
    }

    /// Adds what another replica knows.
    pub fn merge(&mut self, other: &KeyState<V>) {
        match (&mut self.written, &other.written) {
            (Some(mine), Some(theirs)) => mine.merge(theirs),
            (mine @ None, theirs) => mine.clone_from(theirs),
            (Some(_), None) => {}
        }
        let written = self.written.as_ref().map(|version| version.stamp);
        self.created.retain(|(stamp, _)| Some(*stamp) > written);
        for (stamp, value) in other.created.iter().filter(|(stamp, _)| Some(*stamp) > written) {
            match self.created.binary_search_by_key(stamp, |(known, _)| *known) {
                Ok(at) => self.created[at].1.merge(value),
                Err(at) => self.created.insert(at, (*stamp, value.clone())),
            }
        }
        if mutant!(QUORUM_614_NEWEST_CREATION_WINS) && self.created.len() > 1 {
            self.created.drain(..self.created.len() - 1);
        }
    }

    /// The value at this time of day: all versions that have not expired, merged.
    pub fn value(&self, time: Duration) -> Option<Cow<'_, V>> {
        let mut values = self.values().filter(|(_, value)| !value.is_expired(time));
        let mut merged = Cow::Borrowed(values.next()?.1);
        values.for_each(|(_, value)| merged.to_mut().merge(value));
        Some(merged)
    }
}

impl<V: Update> KeyState<V> {
    /// Performs an operation on the value, as a [`Node`](crate::Node) does for
    /// [`Request::Update`](crate::Request::Update). Returns what it changes, to be merged into this state, or `None` if
    /// it changes nothing. The stamp must be above all that the replica has of the key.
    pub fn update(
        known: Option<&KeyState<V>>,
        operation: &V::Operation,
        run: NodeId,
        stamp: HybridStamp,
        time: Duration,
    ) -> (Option<KeyState<V>>, V::Answer) {
        // An addition belongs to the newest version that has a value.
        let is_live = |(_, value): &(HybridStamp, &V)| !value.is_expired(time);
        let newest = known.and_then(|known| known.values().rev().find(is_live));
        let version = newest.map(|(stamp, _)| stamp);
        let author = Author { actor: actor(run, version.unwrap_or(stamp)), stamp, time };
        let value = known.and_then(|known| known.value(time));
        let (updated, answer) = V::update(value.as_deref(), operation, &author);
        let written = known.and_then(|known| known.written.as_ref()).map(|version| version.stamp);
        let addition = |version, value| match written == Some(version) {
            true => KeyState::written(version, Some(value)),
            false => KeyState::created(version, value),
        };
        let state = match updated {
            Updated::Unchanged => None,
            Updated::Replaced(value) => Some(KeyState::written(stamp, value)),
            Updated::Added(value) => {
                let older =
                    known.iter().flat_map(|known| known.values().rev().filter(is_live).skip(1));
                let share = |(version, older)| Some(addition(version, value.share_with(older)?));
                let shared: Vec<_> = older.filter_map(share).collect();
                let mut state = addition(version.unwrap_or(stamp), value);
                shared.iter().for_each(|shared| state.merge(shared));
                Some(state)
            }
        };
        (state, answer)
    }
}

/// The actor of a replica's run in one version. A replica that creates a key again must not continue the updates of the
/// deleted version.
fn actor(run: NodeId, version: HybridStamp) -> NodeId {
    if mutant!(QUORUM_615_ACTOR_OF_ALL_VERSIONS) {
        return run;
    }
    let version = [version.wall.as_nanos() as u64, version.logical.into(), version.node.0];
    let mix = |seed, number| Dice::new(seed ^ number).next_u64();
    NodeId(version.into_iter().fold(run.0, mix))
}

/// Created versions have a plus.
impl<V: Debug> Debug for KeyState<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(written) = &self.written {
            write!(f, "{written:?}")?;
        }
        for (at, (stamp, value)) in self.created.iter().enumerate() {
            let gap = if at > 0 || self.written.is_some() { " " } else { "" };
            write!(f, "{gap}+{value:?} of {stamp}")?;
        }
        Ok(())
    }
}

/// A hash that is the same on all machines (FNV-1a, with a last step that spreads its bits). It finds differences, but
/// stops no attacker.
pub struct Digest(u64);

const PRIME: u64 = 0x0100_0000_01b3;

impl Digest {
    /// The hash of a value.
    pub fn of(value: &impl Hash) -> u64 {
        let mut digest = Digest(0xcbf2_9ce4_8422_2325);
        value.hash(&mut digest);
        digest.finish()
    }
}

impl Hasher for Digest {
    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(PRIME);
        }
    }

    fn write_u32(&mut self, number: u32) {
        self.write(&number.to_le_bytes());
    }

    fn write_u64(&mut self, number: u64) {
        // Most numbers are below 256. In FNV-1a, each of their seven zero bytes is one multiplication by the prime.
        match u8::try_from(number) {
            Ok(byte) => {
                self.0 = (self.0 ^ u64::from(byte)).wrapping_mul(const { PRIME.wrapping_pow(8) })
            }
            Err(_) => self.write(&number.to_le_bytes()),
        }
    }

    fn write_usize(&mut self, number: usize) {
        self.write_u64(number as u64);
    }

    fn finish(&self) -> u64 {
        quorate_base::Dice::new(self.0).next_u64()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Replicas of different releases compare these hashes.
    #[test]
    fn a_number_has_the_hash_of_its_bytes() {
        for number in [0, 1, 255, 256, u64::MAX] {
            let [a, b, c, d, e, f, g, h] = number.to_le_bytes();
            assert_eq!(Digest::of(&number), Digest::of(&(a, b, c, d, e, f, g, h)));
        }
    }
}
