//! The Merkle tree of RFC 6962: its hashes, and proofs of inclusion and of consistency.

use crate::error::{Error, Result, invalid, shortened};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use quorate_base::mutant;
use ring::digest::{Context, SHA256};
use std::fmt;
use std::ops::Range;
use std::str::FromStr;

/// A hash of SHA-256. Its text is base64.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Hash(pub [u8; 32]);

impl Hash {
    /// The hash of these bytes, one part after the other.
    pub fn of(parts: &[&[u8]]) -> Hash {
        let mut context = Context::new(&SHA256);
        parts.iter().for_each(|part| context.update(part));
        Hash(context.finish().as_ref().try_into().expect("SHA-256 has 32 bytes"))
    }

    /// The hash of an entry.
    pub fn leaf(entry: &[u8]) -> Hash {
        Hash::of(&[&[0], entry])
    }

    /// The hash of two subtrees.
    pub fn node(left: &Hash, right: &Hash) -> Hash {
        Hash::of(&[&[1], &left.0, &right.0])
    }
}

impl fmt::Display for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&BASE64_STANDARD.encode(self.0))
    }
}

impl fmt::Debug for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.to_string()[..8])
    }
}

impl FromStr for Hash {
    type Err = Error;

    fn from_str(text: &str) -> Result<Hash> {
        let bytes = BASE64_STANDARD.decode(text).ok().and_then(|it| it.try_into().ok());
        bytes
            .map(Hash)
            .ok_or_else(|| invalid!("{:?} is not a hash of 32 bytes in base64", shortened(text)))
    }
}

/// The root of a tree with these leaves.
pub fn root_of(leaves: &[Hash]) -> Hash {
    match leaves {
        [] => Hash::of(&[]),
        [leaf] => *leaf,
        _ => {
            let (left, right) = leaves.split_at(middle(&(0..leaves.len() as u64)) as usize);
            Hash::node(&root_of(left), &root_of(right))
        }
    }
}

/// Where a subtree with two leaves or more divides: its left part is the greatest power of two below its size.
fn middle(leaves: &Range<u64>) -> u64 {
    leaves.start + (1 << (leaves.end - leaves.start - 1).ilog2())
}

fn halves(leaves: &Range<u64>) -> [Range<u64>; 2] {
    [leaves.start..middle(leaves), middle(leaves)..leaves.end]
}

/// Adds the greatest subtrees of `here` that have none of these entries, the lowest first.
fn beside(here: Range<u64>, entries: &Range<u64>, found: &mut Vec<Range<u64>>) {
    if here.start < entries.start || entries.end < here.end {
        let is_apart = |half: &Range<u64>| half.end <= entries.start || entries.end <= half.start;
        for half in halves(&here).into_iter().filter(|half| !is_apart(half)) {
            beside(half, entries, found);
        }
        found.extend(halves(&here).into_iter().filter(is_apart));
    }
}

/// The subtrees whose hashes prove that some entries are in a tree. For one entry that is the audit path of RFC 6962.
pub(crate) fn inclusion(entries: Range<u64>, size: u64) -> Result<Vec<Range<u64>>> {
    if entries.end > size || entries.is_empty() {
        let index = entries.start.max(size);
        return Err(invalid!("there is no entry {index} among {size} entries; the first is 0"));
    }
    let mut found = Vec::new();
    beside(0..size, &entries, &mut found);
    Ok(found)
}

/// The subtrees whose hashes prove that a tree begins with a smaller one.
pub(crate) fn consistency(old: u64, size: u64) -> Result<Vec<Range<u64>>> {
    if old > size {
        return Err(Error::Shorter { seen: old, offered: size });
    }
    let (mut found, mut here) = (Vec::new(), 0..size);
    while old > 0 && here.end != old {
        let [left, right] = halves(&here);
        let (taken, other) = if old <= left.end { (left, right) } else { (right, left) };
        found.push(other);
        here = taken;
    }
    // The reader has the root of the old tree.
    found.extend(Some(here).filter(|it| it.start > 0));
    found.reverse();
    Ok(found)
}

/// Whether `proof` shows that the tree with this size and root has these leaves from the index `first` on.
pub fn are_included(
    leaves: &[Hash],
    first: u64,
    (size, root): (u64, Hash),
    proof: &[Hash],
) -> bool {
    fn join(here: Range<u64>, known: &[(Range<u64>, &Hash)], first: u64, leaves: &[Hash]) -> Hash {
        let inside =
            here.start.checked_sub(first).map(|at| at as usize..(here.end - first) as usize);
        match (known.iter().find(|it| it.0 == here), inside.and_then(|it| leaves.get(it))) {
            (Some((_, hash)), _) => **hash,
            (None, Some(leaves)) => root_of(leaves),
            (None, None) => {
                let [left, right] = halves(&here).map(|half| join(half, known, first, leaves));
                Hash::node(&left, &right)
            }
        }
    }
    let end = first.checked_add(leaves.len() as u64);
    let Some(Ok(subtrees)) = end.map(|end| inclusion(first..end, size)) else { return false };
    subtrees.len() == proof.len()
        && join(0..size, &Vec::from_iter(subtrees.into_iter().zip(proof)), first, leaves) == root
}

/// Whether `proof` shows that the tree `new` begins with the tree `old`. Each is a size and a root.
pub fn is_consistent(old: (u64, Hash), new: (u64, Hash), proof: &[Hash]) -> bool {
    let Ok(subtrees) = consistency(old.0, new.0) else { return false };
    if subtrees.len() != proof.len() {
        return false;
    } else if old.0 == 0 {
        return old.1 == root_of(&[]) && (new.0 > 0 || new == old);
    }
    let mut subtrees = subtrees.iter().zip(proof).peekable();
    let first = subtrees.next_if(|(leaves, _)| leaves.end == old.0).map_or(old.1, |it| *it.1);
    let (mut old_root, mut new_root) = (first, first);
    for (leaves, hash) in subtrees {
        if leaves.start >= old.0 {
            new_root = Hash::node(&new_root, hash);
        } else {
            (old_root, new_root) = (Hash::node(hash, &old_root), Hash::node(hash, &new_root));
        }
    }
    (old_root == old.1 || mutant!(LEDGER_1300_OLD_ROOT_NOT_COMPARED)) && new_root == new.1
}

/// The right edge of a tree, which is enough to add leaves and to compute the root.
#[derive(Clone, Debug)]
pub(crate) struct Edge {
    pub size: u64,
    /// The roots of the complete subtrees, the greatest first.
    pub roots: Vec<Hash>,
}

impl Edge {
    /// Adds a leaf. `completed` gets the height and the root of each subtree that this completes, the leaf first.
    pub fn push(&mut self, mut hash: Hash, mut completed: impl FnMut(u32, Hash)) {
        completed(0, hash);
        for height in 1..=self.size.trailing_ones() {
            hash = Hash::node(&self.roots.pop().expect("one root for each bit of the size"), &hash);
            completed(height, hash);
        }
        self.roots.push(hash);
        self.size += 1;
    }

    pub fn root(&self) -> Hash {
        let roots = self.roots.iter().rev().copied();
        roots.reduce(|right, left| Hash::node(&left, &right)).unwrap_or_else(|| root_of(&[]))
    }
}
