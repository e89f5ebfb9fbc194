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
    pub(crate) fn of(parts: &[&[u8]]) -> Hash {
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

/// The subtrees beside the way from the root towards a leaf, the lowest first, and the subtree at which the way ends.
/// It ends at the leaf, or earlier at a subtree whose last leaf it is.
fn way(leaf: u64, size: u64, ends_early: bool) -> (Vec<Range<u64>>, Range<u64>) {
    let (mut beside, mut here) = (Vec::new(), 0..size);
    while here.end != leaf + 1 || !ends_early && here.start != leaf {
        let (left, right) = (here.start..middle(&here), middle(&here)..here.end);
        let (taken, other) = if leaf < left.end { (left, right) } else { (right, left) };
        beside.push(other);
        here = taken;
    }
    beside.reverse();
    (beside, here)
}

/// The subtrees whose hashes prove that an entry is in a tree.
pub(crate) fn inclusion(index: u64, size: u64) -> Result<Vec<Range<u64>>> {
    if index >= size {
        return Err(invalid!("there is no entry {index} among {size} entries; the first is 0"));
    }
    Ok(way(index, size, false).0)
}

/// The subtrees whose hashes prove that a tree begins with a smaller one.
pub(crate) fn consistency(old: u64, size: u64) -> Result<Vec<Range<u64>>> {
    if old > size {
        return Err(Error::Shorter { seen: old, offered: size });
    } else if old == 0 {
        return Ok(Vec::new());
    }
    let (beside, last) = way(old - 1, size, true);
    // The reader has the root of the old tree.
    Ok([last].into_iter().filter(|it| it.start > 0).chain(beside).collect())
}

/// Whether `proof` shows that a leaf has this index in the tree with this size and root.
pub fn is_included(leaf: Hash, index: u64, (size, root): (u64, Hash), proof: &[Hash]) -> bool {
    let Ok(beside) = inclusion(index, size) else { return false };
    let join = |below, (leaves, hash): (&Range<u64>, &Hash)| match leaves.start > index {
        true => Hash::node(&below, hash),
        false => Hash::node(hash, &below),
    };
    beside.len() == proof.len() && beside.iter().zip(proof).fold(leaf, join) == root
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
#[derive(Clone, Debug, Default)]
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
