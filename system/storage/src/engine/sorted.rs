//! A B+ tree over the records of an [`Arena`], which is searched with few memory accesses.
//!
//! A search in a tree of byte strings mostly waits for memory: each comparison follows a pointer to a key that is in
//! no processor cache. Here a node also stores a *head* for each key: the sixteen bytes after the prefix that all keys
//! between its bounds share. So a binary search reads a few neighbouring cache lines, and then compares one or two
//! complete keys ("head truncation" and "poor man's normalized keys": Graefe, "Modern B-Tree Techniques", 2011,
//! sections 3.3 and 3.5). Keys are never removed.

use super::arena::{Arena, Place};

/// The maximal number of keys in a node.
const FANOUT: usize = 32;
/// The number of the leaf with the smallest keys.
const FIRST_LEAF: u32 = 0;
const NO_NODE: u32 = u32::MAX;

struct Node {
    len: usize,
    /// The length of the prefix that `lower` and `upper` share.
    shared: usize,
    /// The node has the keys from `lower` up to, not including, `upper`. [`Place::NONE`] is no bound.
    lower: Place,
    upper: Place,
    /// The neighbours on the same level.
    left: u32,
    right: u32,
    /// Empty in a leaf. Otherwise child `i + 1` has the keys from `keys[i]` on.
    children: Vec<u32>,
    /// In a leaf, the newest record of each key.
    keys: [Place; FANOUT],
    heads: [u128; FANOUT],
}

/// The head of a key: the sixteen bytes after the first `shared`, as a number that sorts like them. Short keys are
/// padded with zeros, so different keys may have the same head.
fn head(key: &[u8], shared: usize) -> u128 {
    let rest = &key[shared..];
    match (rest.first_chunk(), key.last_chunk()) {
        (Some(head), _) => u128::from_be_bytes(*head),
        (None, Some(last)) => {
            u128::from_be_bytes(*last).checked_shl(8 * (16 - rest.len() as u32)).unwrap_or(0)
        }
        (None, None) => {
            let mut head = [0; 16];
            head[..rest.len()].copy_from_slice(rest);
            u128::from_be_bytes(head)
        }
    }
}

impl Node {
    fn new() -> Box<Node> {
        Box::new(Node {
            len: 0,
            shared: 0,
            lower: Place::NONE,
            upper: Place::NONE,
            left: NO_NODE,
            right: NO_NODE,
            children: Vec::new(),
            keys: [Place::NONE; FANOUT],
            heads: [0; FANOUT],
        })
    }

    /// The position of a key between the node's bounds, or the position at which it must be inserted.
    fn search(&self, key: &[u8], arena: &Arena) -> Result<usize, usize> {
        let (wanted, heads) = (head(key, self.shared), &self.heads[..self.len]);
        let at = heads.partition_point(|head| *head < wanted);
        let ties = heads[at..].iter().take_while(|head| **head == wanted).count();
        let found = self.keys[at..at + ties].binary_search_by(|tied| arena.key(*tied).cmp(key));
        found.map(|it| at + it).map_err(|it| at + it)
    }

    fn covers(&self, key: &[u8], arena: &Arena) -> bool {
        (self.lower == Place::NONE || arena.key(self.lower) <= key)
            && (self.upper == Place::NONE || key < arena.key(self.upper))
    }

    fn insert(&mut self, at: usize, key: Place, arena: &Arena) {
        self.keys.copy_within(at..self.len, at + 1);
        self.heads.copy_within(at..self.len, at + 1);
        (self.keys[at], self.heads[at]) = (key, head(arena.key(key), self.shared));
        self.len += 1;
    }

    /// Adapts the prefix and the heads to narrower bounds.
    fn narrow(&mut self, lower: Place, upper: Place, arena: &Arena) {
        (self.lower, self.upper) = (lower, upper);
        if lower == Place::NONE || upper == Place::NONE {
            return;
        }
        let both = arena.key(lower).iter().zip(arena.key(upper));
        let shared = both.take_while(|(a, b)| a == b).count();
        // This reads every key of the node, which a few bytes more are not worth.
        if shared >= self.shared + 4 {
            self.shared = shared;
            for (known, key) in self.heads.iter_mut().zip(&self.keys[..self.len]) {
                *known = head(arena.key(*key), shared);
            }
        }
    }
}

/// An ordered set of non-empty keys, each with its newest record.
pub(super) struct Tree {
    #[expect(clippy::vec_box, reason = "a growing list must not move the nodes")]
    nodes: Vec<Box<Node>>,
    root: u32,
    /// For each first byte of recent keys, the leaf of the last write, and whether the write before went there too.
    last_leaves: Vec<(u8, u32, bool)>,
}

impl Tree {
    pub fn new() -> Tree {
        Tree { nodes: vec![Node::new()], root: FIRST_LEAF, last_leaves: Vec::new() }
    }

    /// The memory of the nodes.
    pub fn bytes(&self) -> usize {
        (self.nodes.len() - 1) * size_of::<Node>()
    }

    fn node(&self, id: u32) -> &Node {
        &self.nodes[id as usize]
    }

    /// The leaf that covers a key. `pass` gets each node above it, with the position of the chosen child.
    fn descend(&self, key: &[u8], arena: &Arena, mut pass: impl FnMut(u32, usize)) -> u32 {
        let mut id = self.root;
        while let node @ Node { children, .. } = self.node(id)
            && !children.is_empty()
        {
            let at = node.search(key, arena).map_or_else(|at| at, |at| at + 1);
            pass(id, at);
            id = children[at];
        }
        id
    }

    /// The newest record of a key.
    pub fn get(&self, key: &[u8], arena: &Arena) -> Option<Place> {
        let leaf = self.node(self.descend(key, arena, |_, _| ()));
        leaf.search(key, arena).ok().map(|at| leaf.keys[at])
    }

    /// Adds a write to the arena, as the newest record of its key.
    pub fn write(&mut self, key: &[u8], value: Option<&[u8]>, seq: u64, arena: &mut Arena) {
        let (id, is_repeated) = self.leaf_for_write(key, arena);
        let leaf = &mut self.nodes[id as usize];
        match leaf.search(key, arena) {
            Ok(at) => leaf.keys[at] = arena.add(key, value, seq, leaf.keys[at]),
            Err(at) => {
                leaf.insert(at, arena.add(key, value, seq, Place::NONE), arena);
                if leaf.len == FANOUT {
                    // Ascending keys leave full leaves behind.
                    self.split(
                        key,
                        if is_repeated { at.max(FANOUT / 2) } else { FANOUT / 2 },
                        arena,
                    );
                }
            }
        }
    }

    /// Finds the leaf without a search from the root, as long as the writes with this first byte go to one leaf.
    fn leaf_for_write(&mut self, key: &[u8], arena: &Arena) -> (u32, bool) {
        let known = self.last_leaves.iter().position(|(first, ..)| *first == key[0]);
        let at = known.unwrap_or_else(|| {
            self.last_leaves.push((key[0], NO_NODE, false));
            self.last_leaves.len() - 1
        });
        let (first, last, is_repeated) = self.last_leaves[at];
        if is_repeated && self.node(last).covers(key, arena) {
            return (last, true);
        }
        let id = self.descend(key, arena, |_, _| ());
        self.last_leaves[at] = (first, id, id == last);
        (id, id == last)
    }

    /// Splits the full leaf of a key before the position `at`, and then each full node above it.
    fn split(&mut self, key: &[u8], mut at: usize, arena: &Arena) {
        let mut path = Vec::new();
        let mut id = self.descend(key, arena, |id, child| path.push((id, child)));
        while self.node(id).len == FANOUT {
            let (new, mut right) = (self.nodes.len() as u32, Node::new());
            let left = &mut self.nodes[id as usize];
            let (bound, is_leaf) = (left.keys[at], left.children.is_empty());
            let moved = at + usize::from(!is_leaf)..FANOUT;
            if !is_leaf {
                right.children = left.children.split_off(moved.start);
            }
            (left.len, right.len, right.shared) = (at, moved.len(), left.shared);
            right.keys[..moved.len()].copy_from_slice(&left.keys[moved.clone()]);
            right.heads[..moved.len()].copy_from_slice(&left.heads[moved]);
            right.narrow(bound, left.upper, arena);
            left.narrow(left.lower, bound, arena);
            (right.left, right.right) = (id, std::mem::replace(&mut left.right, new));
            if let Some(next) = self.nodes.get_mut(right.right as usize) {
                next.left = new;
            }
            self.nodes.push(right);
            let (parent, child) = path.pop().unwrap_or_else(|| {
                self.root = new + 1;
                self.nodes.push(Box::new(Node { children: vec![id], ..*Node::new() }));
                (self.root, 0)
            });
            self.nodes[parent as usize].insert(child, bound, arena);
            self.nodes[parent as usize].children.insert(child + 1, new);
            (id, at) = (parent, FANOUT / 2);
        }
    }

    /// The newest records of the keys from `key` on, ascending.
    pub fn from<'a>(&'a self, key: &[u8], arena: &Arena) -> impl Iterator<Item = Place> + use<'a> {
        let leaf = self.node(self.descend(key, arena, |_, _| ()));
        let (Ok(at) | Err(at)) = leaf.search(key, arena);
        let later = self.neighbours(leaf, |leaf| leaf.right);
        leaf.keys[at..leaf.len].iter().chain(later.flatten()).copied()
    }

    /// The newest records of the keys before `key`, or of all keys, descending.
    pub fn before<'a>(
        &'a self,
        key: Option<&[u8]>,
        arena: &Arena,
    ) -> impl Iterator<Item = Place> + use<'a> {
        let last_child = |id: &u32| self.node(*id).children.last().copied();
        let leaf = self.node(match key {
            Some(key) => self.descend(key, arena, |_, _| ()),
            None => std::iter::successors(Some(self.root), last_child).last().unwrap_or(self.root),
        });
        let (Ok(at) | Err(at)) = key.map_or(Err(leaf.len), |key| leaf.search(key, arena));
        let earlier = self.neighbours(leaf, |leaf| leaf.left);
        leaf.keys[..at].iter().rev().chain(earlier.flat_map(|keys| keys.iter().rev())).copied()
    }

    /// The keys of each further leaf in one direction.
    fn neighbours(
        &self,
        leaf: &Node,
        next: fn(&Node) -> u32,
    ) -> impl Iterator<Item = &[Place]> + use<'_> {
        let step = move |leaf: &Node| self.nodes.get(next(leaf) as usize).map(|node| &**node);
        std::iter::successors(step(leaf), move |leaf| step(leaf)).map(|leaf| &leaf.keys[..leaf.len])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_base::Dice;
    use std::collections::BTreeSet;

    /// Keys with long shared prefixes, keys that are prefixes of others, with zero bytes, and of all lengths.
    fn random_key(dice: &mut Dice) -> Vec<u8> {
        let mut key = match dice.below(5) {
            0 => b"registry/pods/namespace-with-a-long-name/".to_vec(),
            1 => b"registry/pods/".to_vec(),
            2 => vec![0x12],
            _ => vec![dice.below(4) as u8],
        };
        let alphabet = [0, 0, 1, b'a', b'b', 0xff];
        let tail = dice.below(20);
        key.extend((0..tail).map(|_| alphabet[dice.below(6) as usize]));
        key
    }

    fn check(tree: &Tree, arena: &Arena, model: &BTreeSet<Vec<u8>>, dice: &mut Dice) {
        let key_of = |place| arena.key(place);
        assert!(tree.from(&[], arena).map(key_of).eq(model));
        assert!(tree.before(None, arena).map(key_of).eq(model.iter().rev()));
        for _ in 0..300 {
            let key = random_key(dice);
            assert_eq!(tree.get(&key, arena).map(key_of), model.get(&key).map(|key| &key[..]));
            assert!(
                tree.from(&key, arena).map(key_of).take(40).eq(model.range(key.clone()..).take(40))
            );
            let expected = model.range(..key.clone()).rev().take(40);
            assert!(tree.before(Some(&key), arena).map(key_of).take(40).eq(expected));
        }
    }

    #[test]
    fn a_tree_is_an_ordered_set() {
        for seed in 0..12 {
            let mut dice = Dice::new(seed);
            let (mut tree, mut arena, mut model) = (Tree::new(), Arena::default(), BTreeSet::new());
            check(&tree, &arena, &model, &mut dice);
            for round in 0..12_000_u64 {
                let key = match dice.below(3) {
                    // A counter: ascending keys.
                    0 => [b"\x13rev".as_slice(), &round.to_be_bytes()].concat(),
                    _ => random_key(&mut dice),
                };
                tree.write(&key, None, round, &mut arena);
                model.insert(key);
                if round.is_power_of_two() {
                    check(&tree, &arena, &model, &mut dice);
                }
            }
            check(&tree, &arena, &model, &mut dice);
        }
    }

    #[test]
    fn keys_in_order_fill_their_leaves() {
        let (mut tree, mut arena) = (Tree::new(), Arena::default());
        tree.write(b"\x30later", None, 0, &mut arena);
        for n in 0..100_000_u64 {
            tree.write(&[b"\x12".as_slice(), &n.to_be_bytes()].concat(), None, n, &mut arena);
        }
        let leaves = tree.nodes.iter().filter(|node| node.children.is_empty()).count();
        assert!(leaves <= 100_000 / (FANOUT - 2) + 2, "{leaves} leaves");
    }
}
