//! Keeps a ledger in a storage engine.
//!
//! | key | value |
//! |---|---|
//! | `HEAD` | the number of applied blocks, the hash of the last one, and the number and the bytes of the entries |
//! | `BLOCK` number | a block without its entries, and the number of entries of each operation |
//! | `ENTRY` index | an entry |
//! | `HASHES` level, number | up to 16 roots of subtrees with 16 ^ level leaves |
//! | `DONE` id | the index of the first entry of an operation |
//! | `APPROVED` epoch, replica | the roster that a replica wants after an epoch |
//! | `CHECKPOINT`, `POLICY`, `MARK` | the newest signed checkpoint; the policy; the number of published states |
//!
//! Blocks and entries after the head are known to be in the ledger, and wait for those before them.

use crate::block::{Block, Operation};
use crate::error::{Error, Result};
use crate::note::Note;
use crate::policy::{Policy, Roster};
use crate::proof::{Checkpoint, Proof};
use crate::tree::{self, Edge, Hash};
use crate::wire::{Wire, fields};
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_engine::{Engine, EngineRead};
use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::Range;

const HEAD: u8 = 1;
const BLOCK: u8 = 2;
const ENTRY: u8 = 3;
const HASHES: u8 = 4;
const DONE: u8 = 5;
const APPROVED: u8 = 6;
const CHECKPOINT: u8 = 7;
const POLICY: u8 = 8;
const MARK: u8 = 9;

/// A record has the hashes for this height of the tree. A proof among 10 million entries reads at most 6 of them,
/// besides those of the right edge.
const HEIGHT: u32 = 4;
const WIDTH: u64 = 1 << HEIGHT;

fn key(kind: u8, numbers: &[u64]) -> Vec<u8> {
    [kind].into_iter().chain(numbers.iter().flat_map(|it| it.to_be_bytes())).collect()
}

fn damaged(what: &str) -> Error {
    Error::Damaged(format!("{what} of the ledger is missing or cannot be read"))
}

/// The last applied block.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Head {
    pub blocks: u64,
    pub hash: Hash,
    pub size: u64,
    pub bytes: u64,
}

fields!(Head: blocks, hash, size, bytes);

/// What every proof needs of the newest checkpoint of a view. A host keeps it beside the view.
pub struct Newest {
    signed: (Note, Checkpoint),
    edge: Edge,
}

/// Reads a ledger in a published view of its engine.
pub struct Reader<'a, V> {
    view: &'a V,
    newest: Option<&'a Newest>,
    /// The records of hashes that were read.
    hashes: BTreeMap<(u32, u64), Vec<Hash>>,
    checkpoint: OnceCell<Result<(Note, Checkpoint)>>,
}

impl<'a, V: EngineRead> Reader<'a, V> {
    /// A reader for one request.
    pub fn new(view: &'a V) -> Reader<'a, V> {
        Reader::knowing(view, None)
    }

    /// A faster reader, with what [`Reader::newest`] has returned for this view.
    pub fn knowing(view: &'a V, newest: Option<&'a Newest>) -> Reader<'a, V> {
        Reader { view, newest, hashes: BTreeMap::new(), checkpoint: OnceCell::new() }
    }

    /// Reads the newest checkpoint for [`Reader::knowing`].
    ///
    /// # Errors
    /// There is none yet, or the engine cannot be read.
    pub fn newest(mut self) -> Result<Newest> {
        let signed = self.checkpoint()?.clone();
        Ok(Newest { edge: self.edge(0..signed.1.size)?, signed })
    }

    fn get<T: Wire>(&self, key: &[u8]) -> Result<Option<T>> {
        let decode = |bytes| T::decoded(&bytes).map_err(|_| damaged("a record"));
        self.view.get(key)?.map(decode).transpose()
    }

    /// The policy, once the replica has started.
    pub(crate) fn policy(&self) -> Result<Option<Policy>> {
        self.get(&[POLICY])
    }

    /// The newest checkpoint that a quorum has signed, and what it says.
    ///
    /// # Errors
    /// There is none yet, or the engine cannot be read.
    pub fn checkpoint(&self) -> Result<&(Note, Checkpoint)> {
        if let Some(newest) = self.newest {
            return Ok(&newest.signed);
        }
        let unsigned = || Error::Unavailable("this replica has no signed checkpoint yet".into());
        let read = || {
            let note: Note = self.get(&[CHECKPOINT])?.ok_or_else(unsigned)?;
            note.text.parse().map(|checkpoint| (note, checkpoint))
        };
        self.checkpoint.get_or_init(read).as_ref().map_err(Error::clone)
    }

    /// The number of applied entries, and their bytes. The newest checkpoint may have fewer.
    ///
    /// # Errors
    /// The engine cannot be read.
    pub fn usage(&self) -> Result<(u64, u64)> {
        self.head().map(|head| (head.size, head.bytes))
    }

    fn head(&self) -> Result<Head> {
        Ok(self.get(&[HEAD])?.unwrap_or_default())
    }

    /// An entry, with the proof that the newest checkpoint has it.
    ///
    /// # Errors
    /// That checkpoint has fewer entries, or the engine cannot be read.
    pub fn proof(&mut self, index: u64) -> Result<Proof> {
        let hashes = self.inclusion(index..index.saturating_add(1))?;
        let entry = self.stored_entries(index..index + 1, usize::MAX)?.remove(0);
        Ok(Proof { entry, index, hashes, checkpoint: self.checkpoint()?.0.clone() })
    }

    /// The proof that the newest checkpoint has some entries, for [`tree::are_included`].
    ///
    /// # Errors
    /// That checkpoint has fewer entries, or the engine cannot be read.
    pub fn inclusion(&mut self, indices: Range<u64>) -> Result<Vec<Hash>> {
        self.roots(tree::inclusion(indices, self.checkpoint()?.1.size)?)
    }

    /// The proof that the ledger of `size` entries contains that of `old` entries, for [`tree::is_consistent`].
    ///
    /// # Errors
    /// The newest checkpoint has fewer entries, or the engine cannot be read.
    pub fn consistency(&mut self, old: u64, size: u64) -> Result<Vec<Hash>> {
        self.check_size(size)?;
        self.roots(tree::consistency(old, size)?)
    }

    fn check_size(&self, seen: u64) -> Result<()> {
        let offered = self.checkpoint()?.1.size;
        if offered < seen { Err(Error::Shorter { seen, offered }) } else { Ok(()) }
    }

    /// Some entries of the newest checkpoint. They end early when they have `most_bytes`.
    ///
    /// # Errors
    /// That checkpoint has fewer entries, or the engine cannot be read.
    pub fn entries(&self, indices: Range<u64>, most_bytes: usize) -> Result<Vec<Bytes>> {
        self.check_size(indices.end)?;
        self.stored_entries(indices, most_bytes)
    }

    fn stored_entries(&self, indices: Range<u64>, most_bytes: usize) -> Result<Vec<Bytes>> {
        let (mut entries, mut bytes) = (Vec::new(), 0);
        let [first, end] = [indices.start, indices.end].map(|at| key(ENTRY, &[at]));
        // A range reads every table of the engine, and a single key only those that may have it.
        let mut scan = (indices.clone().count() > 4).then(|| self.view.range(&first, Some(&end)));
        for wanted in indices.map(|at| key(ENTRY, &[at])) {
            let entry = match &mut scan {
                _ if bytes >= most_bytes => break,
                Some(scan) => scan.next().transpose()?.filter(|it| it.0 == wanted).map(|it| it.1),
                None => self.view.get(&wanted)?,
            };
            bytes += entry.as_ref().map_or(0, Bytes::len);
            entries.push(entry.ok_or_else(|| damaged("an entry"))?);
        }
        Ok(entries)
    }

    /// The last blocks, the newest first, each with its hash and the number of its entries. They lack the entries.
    ///
    /// # Errors
    /// The engine cannot be read.
    pub fn last_blocks(&self, count: usize) -> Result<Vec<(Block, Hash, u64)>> {
        let Head { blocks, mut hash, .. } = self.head()?;
        let read = |number| {
            let stored = self.get::<(Block, Vec<u64>)>(&key(BLOCK, &[number]))?;
            let (block, counts) = stored.ok_or_else(|| damaged("a block"))?;
            let own = std::mem::replace(&mut hash, block.previous);
            Ok((block, own, counts.iter().sum()))
        };
        (1..=blocks).rev().take(count).map(read).collect()
    }

    /// The block with this number; the first is 1.
    ///
    /// # Errors
    /// The engine cannot be read.
    pub fn block(&self, number: u64) -> Result<Option<Block>> {
        let stored = self.get::<(Block, Vec<u64>)>(&key(BLOCK, &[number]))?;
        let Some((mut block, counts)) = stored else { return Ok(None) };
        let mut next = block.first;
        for (operation, count) in block.operations.iter_mut().zip(counts) {
            if let Operation::Append { entries, .. } = operation {
                *entries = self.stored_entries(next..next + count, usize::MAX)?;
            }
            next += count;
        }
        Ok(Some(block))
    }

    fn roots(&mut self, subtrees: Vec<Range<u64>>) -> Result<Vec<Hash>> {
        subtrees.into_iter().map(|leaves| self.root(leaves)).collect()
    }

    /// The root of a subtree of applied entries.
    pub(crate) fn root(&mut self, leaves: Range<u64>) -> Result<Hash> {
        Ok(self.edge(leaves)?.root())
    }

    fn edge(&mut self, Range { mut start, end }: Range<u64>) -> Result<Edge> {
        let mut edge = Edge { size: end - start, roots: Vec::new() };
        while start < end {
            let height = (end - start).ilog2();
            edge.roots.push(self.complete(start, height)?);
            start += 1 << height;
        }
        Ok(edge)
    }

    /// The root of the subtree with `2 ^ height` leaves from `start` on.
    fn complete(&mut self, start: u64, height: u32) -> Result<Hash> {
        let edge = self.newest.map(|it| &it.edge);
        if let Some(edge) = edge
            .filter(|it| it.size >> height == (start >> height) + 1 && it.size >> height & 1 == 1)
        {
            return Ok(edge.roots[start.count_ones() as usize]);
        }
        let (level, count) = (height / HEIGHT, 1 << (height % HEIGHT));
        let first = start >> (level * HEIGHT);
        let hashes = self.record(level, first / WIDTH)?.get((first % WIDTH) as usize..);
        hashes.and_then(|it| it.get(..count)).map(tree::root_of).ok_or_else(|| damaged("a hash"))
    }

    fn record(&mut self, level: u32, number: u64) -> Result<&[Hash]> {
        if !self.hashes.contains_key(&(level, number)) {
            let hashes = self.get(&key(HASHES, &[level.into(), number]))?;
            self.hashes.insert((level, number), hashes.unwrap_or_default());
        }
        Ok(&self.hashes[&(level, number)])
    }

    /// The index of an operation that is in an applied block.
    pub(crate) fn index_of(&self, id: &Hash) -> Result<Option<u64>> {
        self.get(&[&[DONE][..], &id.0].concat())
    }

    /// Whether an applied block has this append.
    ///
    /// # Errors
    /// The engine cannot be read.
    pub fn has(&self, append: &Operation) -> Result<bool> {
        Ok(self.index_of(&append.id(NodeId(0)))?.is_some())
    }

    /// The roster that a replica wants after an epoch.
    ///
    /// # Errors
    /// The engine cannot be read.
    pub fn approved(&self, epoch: u64, replica: NodeId) -> Result<Option<Roster>> {
        self.get(&key(APPROVED, &[epoch, replica.0]))
    }
}

/// The ledger of a replica.
pub(crate) struct Store<E: Engine> {
    pub engine: E,
    pub view: E::View,
    pub mark: u64,
    is_changed: bool,
    pub head: Head,
    edge: Edge,
    /// The newest record of each level that was used, by its level and number.
    open: BTreeMap<(u32, u64), Vec<Hash>>,
}

impl<E: Engine> Store<E> {
    pub fn open(mut engine: E) -> Result<Store<E>> {
        let mut reader = Reader::new(&engine);
        let head = reader.head()?;
        let edge = reader.edge(0..head.size)?;
        // The edge has read all records that are not full.
        let (mark, open) = (reader.get(&[MARK])?.unwrap_or(0), reader.hashes);
        Ok(Store { view: engine.publish(mark)?, engine, mark, is_changed: false, head, edge, open })
    }

    pub fn publish(&mut self) -> Result<()> {
        if std::mem::take(&mut self.is_changed) {
            self.mark += 1;
            self.engine.put(&[MARK], &self.mark.encoded());
            self.view = self.engine.publish(self.mark)?;
        } else if let Some(view) = self.engine.refresh() {
            self.view = view;
        }
        Ok(())
    }

    fn set(&mut self, key: &[u8], value: &[u8]) {
        self.is_changed = true;
        self.engine.put(key, value);
    }

    pub fn reader(&self) -> Reader<'_, E> {
        Reader::new(&self.engine)
    }

    pub fn root(&self) -> Hash {
        self.edge.root()
    }

    pub fn put_policy(&mut self, policy: &Policy) {
        self.set(&[POLICY], &policy.encoded());
    }

    /// Stores a checkpoint of applied entries, unless the engine has a newer one.
    pub fn put_checkpoint(&mut self, note: &Note) -> Result<()> {
        let size = note.text.parse::<Checkpoint>()?.size;
        if size <= self.head.size && !self.reader().checkpoint().is_ok_and(|it| it.1.size > size) {
            self.set(&[CHECKPOINT], &note.encoded());
        }
        Ok(())
    }

    /// Stores a block that is known to be in the ledger.
    pub fn put(&mut self, block: &Block) {
        let (mut bare, mut counts, mut indices) = (block.clone(), Vec::new(), block.first..);
        for operation in &mut bare.operations {
            counts.push(operation.entries().len() as u64);
            if let Operation::Append { entries, .. } = operation {
                for (entry, index) in entries.drain(..).zip(&mut indices) {
                    self.set(&key(ENTRY, &[index]), &entry);
                }
            }
        }
        self.set(&key(BLOCK, &[block.number]), &(bare, counts).encoded());
    }

    /// Makes a stored block the head.
    pub fn apply(&mut self, block: &Block) -> Result<()> {
        let Head { blocks, hash, size, mut bytes } = self.head;
        if (block.number, block.previous, block.first) != (blocks + 1, hash, size) {
            return Err(Error::Damaged(format!("block {blocks} differs from that of a quorum")));
        }
        let mut changed = BTreeMap::new();
        for operation in &block.operations {
            let id = [&[DONE][..], &operation.id(block.replica).0].concat();
            self.set(&id, &self.edge.size.encoded());
            if let Operation::Approve { roster, .. } = operation {
                self.set(&key(APPROVED, &[block.place.0, block.replica.0]), &roster.encoded());
            }
            for entry in operation.entries() {
                let index = self.edge.size;
                bytes += entry.len() as u64;
                self.edge.push(Hash::leaf(entry), |height, hash| {
                    if height.is_multiple_of(HEIGHT) {
                        let place = (height / HEIGHT, (index >> height) / WIDTH);
                        match changed.entry(place) {
                            Entry::Occupied(record) => record.into_mut(),
                            Entry::Vacant(it) => {
                                it.insert(self.open.remove(&place).unwrap_or_default())
                            }
                        }
                        .push(hash);
                    }
                });
            }
        }
        for ((level, number), hashes) in changed {
            self.set(&key(HASHES, &[level.into(), number]), &hashes.encoded());
            if hashes.len() < WIDTH as usize {
                self.open.insert((level, number), hashes);
            }
        }
        self.head = Head { blocks: block.number, hash: block.hash(), size: self.edge.size, bytes };
        self.set(&[HEAD], &self.head.encoded());
        Ok(())
    }
}
