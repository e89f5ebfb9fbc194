//! The newest writes in memory: an ordered map with one writer and any number of readers.
//!
//! An [arena](super::arena) has every write, and a [tree](super::sorted) the newest write of each key. A write has the
//! sequence number of its batch. A reader at number `s` sees the newest write of a key with a number below `s`, and so
//! nothing of batches that were published later. A delete is a write without a value, because a table may still have
//! the key. Readers get copies of small values.

use super::arena::{Arena, Place, Value};
use super::disposal::Disposal;
use super::sorted::Tree;
use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};

/// A key with its value, or `None` if it was deleted.
pub(crate) type Slot = (Bytes, Option<Bytes>);

/// An iterator looks at this many keys under one lock: first few, because many callers want one key, and then more.
const KEYS_AT_ONCE: (usize, usize) = (4, 64);

struct Writes {
    arena: Arena,
    tree: Tree,
    /// The number of the newest batch.
    seq: u64,
}

impl Default for Writes {
    fn default() -> Writes {
        Writes { arena: Arena::default(), tree: Tree::new(), seq: 0 }
    }
}

/// The ordered map of recent writes.
pub(crate) struct Memtable {
    /// The number of the memtable, ascending per engine.
    pub id: u64,
    /// The writer locks it for one write, a reader for one lookup or some keys of an iteration.
    writes: RwLock<Writes>,
    bytes: AtomicUsize,
    disposal: Arc<Disposal>,
}

impl Drop for Memtable {
    fn drop(&mut self) {
        let writes = self.writes.get_mut().unwrap_or_else(PoisonError::into_inner);
        self.disposal.free(std::mem::take(writes));
    }
}

impl Memtable {
    pub fn new(id: u64, disposal: Arc<Disposal>) -> Memtable {
        Memtable { id, writes: RwLock::default(), bytes: AtomicUsize::new(0), disposal }
    }

    fn read(&self) -> RwLockReadGuard<'_, Writes> {
        // If a writer panicked during a write, its engine never publishes the result.
        self.writes.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a write. Only the engine's writer calls this.
    pub fn insert(&self, key: &[u8], seq: u64, value: Option<&[u8]>) {
        let writes = &mut *self.writes.write().unwrap_or_else(PoisonError::into_inner);
        assert!(seq >= writes.seq, "batches are numbered upwards");
        writes.seq = seq;
        writes.tree.write(key, value, seq, &mut writes.arena);
        self.bytes.store(writes.arena.bytes + writes.tree.bytes(), Relaxed);
    }

    /// The approximate memory of the memtable.
    pub fn bytes(&self) -> usize {
        self.bytes.load(Relaxed)
    }

    pub fn is_empty(&self) -> bool {
        self.bytes() == 0
    }

    /// The number of the newest batch.
    pub fn seq(&self) -> u64 {
        self.read().seq
    }

    /// What a reader at `seq` sees of a key: a value, a delete (`Some(None)`), or `None` if the
    /// memtable does not have the key.
    pub fn get(&self, key: &[u8], seq: u64) -> Option<Option<Bytes>> {
        let Writes { arena, tree, .. } = &*self.read();
        Some(match arena.value(tree.get(key, arena)?, seq)? {
            Value::Deleted => None,
            Value::Inline(value) => Some(Bytes::copy_from_slice(value)),
            Value::Large(value) => Some(value.clone()),
        })
    }

    /// An iterator from both ends over the entries of `from <= key < to` that a reader at `seq` sees.
    pub fn range(&self, from: &[u8], to: Option<&[u8]>, seq: u64) -> MemRange<'_> {
        MemRange {
            table: self,
            seq,
            from: from.to_vec(),
            to: to.map(<[u8]>::to_vec),
            at_once: KEYS_AT_ONCE.0,
            front: VecDeque::new(),
            back: VecDeque::new(),
        }
    }
}

/// An iterator over a memtable at one sequence number. It copies some entries at a time into one allocation, so the
/// writer does not wait for long.
pub(crate) struct MemRange<'a> {
    table: &'a Memtable,
    seq: u64,
    /// The keys that were not copied yet.
    from: Vec<u8>,
    to: Option<Vec<u8>>,
    /// The number of keys for the next copy; 0 if none is left.
    at_once: usize,
    /// Entries that were copied and not returned yet, in the order in which they are returned.
    front: VecDeque<Slot>,
    back: VecDeque<Slot>,
}

impl MemRange<'_> {
    /// Copies the next entries at one end.
    fn fill(&mut self, is_front: bool) {
        let Writes { arena, tree, .. } = &*self.table.read();
        let mut places = Vec::with_capacity(self.at_once);
        let to = self.to.as_deref();
        if is_front {
            places.extend(tree.from(&self.from, arena).take(self.at_once));
            let is_inside = |place: &Place| to.is_none_or(|to| arena.key(*place) < to);
            places.truncate(places.partition_point(is_inside));
        } else {
            places.extend(tree.before(to, arena).take(self.at_once));
            places.truncate(places.partition_point(|place| *arena.key(*place) >= *self.from));
        }
        match places.get(self.at_once - 1).map(|last| arena.key(*last)) {
            None => self.at_once = 0,
            Some(last) if is_front => self.from = [last, &[0]].concat(),
            Some(last) => self.to = Some(last.to_vec()),
        }
        self.at_once = (self.at_once * 4).min(KEYS_AT_ONCE.1);
        let seen = |place: &Place| Some((arena.key(*place), arena.value(*place, self.seq)?));
        let entries: Vec<_> = places.iter().filter_map(seen).collect();
        copy(&entries, if is_front { &mut self.front } else { &mut self.back });
    }
}

fn copy(entries: &[(&[u8], Value<'_>)], slots: &mut VecDeque<Slot>) {
    fn inline<'a>(value: &Value<'a>) -> &'a [u8] {
        if let Value::Inline(value) = value { value } else { &[] }
    }
    let size = entries.iter().map(|(key, value)| key.len() + inline(value).len()).sum();
    let mut bytes = Vec::with_capacity(size);
    for (key, value) in entries {
        bytes.extend_from_slice(key);
        bytes.extend_from_slice(inline(value));
    }
    let mut bytes = Bytes::from(bytes);
    slots.extend(entries.iter().map(|(key, value)| {
        let key = bytes.split_to(key.len());
        match value {
            Value::Deleted => (key, None),
            Value::Inline(value) => (key, Some(bytes.split_to(value.len()))),
            Value::Large(value) => (key, Some((*value).clone())),
        }
    }));
}

impl Iterator for MemRange<'_> {
    type Item = Slot;

    fn next(&mut self) -> Option<Slot> {
        while self.front.is_empty() && self.at_once > 0 {
            self.fill(true);
        }
        // The only remaining entries are those that the other end has copied.
        self.front.pop_front().or_else(|| self.back.pop_back())
    }
}

impl DoubleEndedIterator for MemRange<'_> {
    fn next_back(&mut self) -> Option<Slot> {
        while self.back.is_empty() && self.at_once > 0 {
            self.fill(false);
        }
        self.back.pop_front().or_else(|| self.front.pop_back())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn memtable() -> Memtable {
        let files = Arc::new(lsm_tree::DescriptorTable::new(1));
        Memtable::new(1, Arc::new(Disposal::new(std::sync::mpsc::channel().0, files, 0)))
    }

    #[test]
    fn each_reader_sees_its_version_of_a_key_that_is_written_often() {
        let (table, value) = (memtable(), |seq: u64| seq.to_be_bytes().repeat(seq as usize % 300));
        (1..2_000).for_each(|seq| table.insert(b"counter", seq, Some(&value(seq))));
        for seq in 1..2_000 {
            assert_eq!(table.get(b"counter", seq + 1), Some(Some(value(seq).into())));
        }
        assert_eq!(table.get(b"counter", 1), None);
    }

    #[test]
    fn writing_twice_in_a_batch_keeps_the_last() {
        let table = memtable();
        table.insert(b"k", 5, Some(b"a"));
        table.insert(b"k", 5, None);
        assert_eq!(table.get(b"k", 6), Some(None));
        assert_eq!(table.get(b"k", 5), None);
    }
}
