//! The shard of each key.

use crate::KeyRange;
use crate::range::successor_of_prefix;
use bytes::Bytes;
use quorate_ring::{Member, NodeId, Position, Ring};
use std::sync::OnceLock;

/// The most shards of a keyspace.
pub const MAX_SHARDS: u32 = 64;

/// The smallest key.
pub const FIRST_KEY: Bytes = Bytes::from_static(b"\0");

/// The longest tag with its braces, in bytes.
const MAX_TAG: usize = 256;

/// With this many virtual nodes, the share of a shard differs from the mean by about 3 %.
const VIRTUAL_NODES: u32 = 64;

/// Some shards of a keyspace. Bit `n` stands for shard `n`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct ShardSet(pub u64);

impl ShardSet {
    /// The set of one shard.
    pub fn of(shard: u32) -> ShardSet {
        ShardSet(1u64.checked_shl(shard).unwrap_or(0))
    }

    /// The shards below `count`.
    pub fn first(count: u32) -> ShardSet {
        ShardSet(ShardSet::of(count).0.wrapping_sub(1))
    }

    /// The shards in ascending order.
    pub fn iter(self) -> impl Iterator<Item = u32> {
        (0..MAX_SHARDS - self.0.leading_zeros()).filter(move |shard| self.0 >> shard & 1 == 1)
    }

    /// True if this set has all shards of `other`.
    pub fn covers(self, other: ShardSet) -> bool {
        other.0 & !self.0 == 0
    }
}

/// The tag of a key that begins with `{`: its bytes up to the first `}`, with both braces. All keys with one tag are in one shard.
pub fn tag(key: &[u8]) -> Option<&[u8]> {
    key.first().filter(|first| **first == b'{')?;
    let end = key.iter().take(MAX_TAG).position(|byte| *byte == b'}')?;
    Some(&key[..=end])
}

/// The keys from `start` up to `end`, or all keys from `start` on.
pub fn between(start: Bytes, end: Option<Bytes>) -> KeyRange {
    KeyRange { key: start, end: end.unwrap_or(FIRST_KEY) }
}

impl KeyRange {
    /// The tag that all keys of this range have, if there is one.
    pub fn tag(&self) -> Option<Bytes> {
        let tag = self.key.slice_ref(tag(&self.key)?);
        self.is_within(&KeyRange::prefix(tag.clone())).then_some(tag)
    }

    /// The first key after this range; `None` if the range has no end.
    pub fn upper_bound(&self) -> Option<Bytes> {
        match &self.end[..] {
            [] => Some([&self.key[..], &[0]].concat().into()),
            [0] => None,
            _ => Some(self.end.clone()),
        }
    }
}

/// The owner of a key among `count` shards.
fn on_ring(key: &[u8], count: u32) -> u32 {
    static RINGS: [OnceLock<Ring>; MAX_SHARDS as usize] = [const { OnceLock::new() }; _];
    let count = count.clamp(1, MAX_SHARDS);
    let ring = RINGS[count as usize - 1].get_or_init(|| {
        let member = |shard: u32| Member {
            node: NodeId(shard.into()),
            virtual_nodes: VIRTUAL_NODES,
            zone: String::new(),
        };
        Ring::new((0..count).map(member)).expect("the ids are distinct")
    });
    ring.owner(Position::of(tag(key).unwrap_or(key))).map_or(0, |node| node.0 as u32)
}

/// The shard of each key.
///
/// A key belongs to the shard that owns its hash on a ring. A change of the number of shards goes through the keys in their order. So the map divides the keys
/// into segments, and names the number of shards on the ring of each segment. A keyspace at rest has one segment.
///
/// ```
/// use quorate_store::ShardMap;
///
/// let (few, more) = (ShardMap::of(8), ShardMap::of(16));
/// assert_eq!(few.owner(b"{alice}/cart"), few.owner(b"{alice}/address"));
/// // A key stays where it is, or moves to a new shard.
/// assert!(more.owner(b"bob") == few.owner(b"bob") || more.owner(b"bob") >= 8);
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ShardMap {
    /// The number of changes of the map. The map of epoch 0 has no shards.
    pub epoch: u64,
    /// The [generation](crate::Keyspace::generation) of the keyspace that the last change has served.
    pub generation: u64,
    /// The key at which the move for that generation continues; `None` once the move has passed all keys.
    pub next: Option<Bytes>,
    /// The number of keys that have moved for that generation.
    pub moved: u64,
    /// The first key and the number of shards of each segment, ascending. Neighbours have different numbers.
    pub(super) segments: Vec<(Bytes, u32)>,
}

impl ShardMap {
    /// The map of a new keyspace with `count` shards.
    pub fn of(count: u32) -> ShardMap {
        ShardMap { epoch: 1, segments: vec![(FIRST_KEY, count)], ..ShardMap::default() }
    }

    /// The number of shards that can have keys.
    pub fn count(&self) -> u32 {
        self.segments.iter().map(|(_, count)| *count).max().unwrap_or(0)
    }

    /// The segments, each with its number of shards.
    pub fn segments(&self) -> impl Iterator<Item = (KeyRange, u32)> {
        self.segments.iter().enumerate().map(|(at, (start, count))| {
            let end = self.segments.get(at + 1).map(|(end, _)| end.clone());
            (between(start.clone(), end), *count)
        })
    }

    fn count_at(&self, key: &[u8]) -> u32 {
        let after = self.segments.partition_point(|(start, _)| start[..] <= *key);
        self.segments.get(after.saturating_sub(1)).map_or(0, |(_, count)| *count)
    }

    /// The shard of a key.
    pub fn owner(&self, key: &[u8]) -> u32 {
        on_ring(key, self.count_at(key))
    }

    /// The shards that can have keys of a range. There is at least one, also for an empty range.
    pub fn owners(&self, range: &KeyRange) -> ShardSet {
        if range.is_single() || range.is_empty() {
            return ShardSet::of(self.owner(&range.key));
        }
        let tag = range.tag();
        let segments = self.segments().filter(|(segment, _)| segment.overlaps(range));
        let owners = segments.map(|(_, count)| match &tag {
            Some(tag) => ShardSet::of(on_ring(tag, count)),
            None => ShardSet::first(count),
        });
        ShardSet(owners.fold(0, |all, some| all | some.0).max(1))
    }

    /// The first keys from `start` on that are not on the ring of `count` shards.
    pub fn unmoved(&self, start: &Bytes, count: u32) -> Option<KeyRange> {
        let rest = between(start.clone(), None);
        let mut segments = self.segments();
        let (segment, _) = segments.find(|(keys, has)| *has != count && keys.overlaps(&rest))?;
        Some(KeyRange { key: segment.key.max(start.clone()), end: segment.end })
    }

    /// Puts the keys of a part of one segment on the ring of `count` shards. Keys with one of the `pinned` tags keep their shard.
    pub fn assign(&mut self, range: &KeyRange, count: u32, pinned: &[Bytes]) {
        let (before, end) = (self.count_at(&range.key), range.upper_bound());
        self.set(range.key.clone(), end.clone(), count);
        for tag in pinned.iter().filter(|tag| on_ring(tag, before) != on_ring(tag, count)) {
            if KeyRange::prefix(tag.clone()).overlaps(range) {
                let ends = successor_of_prefix(tag).into_iter().chain(end.clone());
                self.set(tag.clone().max(range.key.clone()), ends.min(), before);
            }
        }
    }

    fn set(&mut self, start: Bytes, end: Option<Bytes>, count: u32) {
        let after = end.clone().map(|end| (end.clone(), self.count_at(&end)));
        self.segments.retain(|(key, _)| *key < start || end.as_ref().is_some_and(|end| key > end));
        self.segments.push((start, count));
        self.segments.extend(after);
        self.segments.sort();
        self.segments.dedup_by_key(|(_, count)| *count);
    }
}
