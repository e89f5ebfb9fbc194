//! Partitions of keys, the nodes that own them, and moves from one set of owners to the next.
//!
//! A store divides its keys into [`PARTITIONS`] by the first byte of their hash. An [`Assignment`] names the owners of each partition. It is a table and
//! not a ring, so stored data never depends on how a later build computes a ring. A [`Layout`] is the assignment in use, together with the next
//! assignment while keys are copied.

use crate::{NodeId, Position, Ring};
use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

/// The number of partitions.
pub const PARTITIONS: usize = 256;

/// A key behind its hash of four bytes. Stored in this form, each partition is one range of keys.
pub fn hashed(key: &[u8]) -> Vec<u8> {
    [&Position::of(key).0.to_be_bytes()[..], key].concat()
}

/// The partition of a key that begins with its hash.
pub fn partition(hashed_key: &[u8]) -> u8 {
    hashed_key.first().copied().unwrap_or_default()
}

/// The owners of each partition. All partitions have the same number of owners. Cheap to clone.
///
/// ```
/// use quorate_ring::{Assignment, Member, NodeId, Ring};
///
/// let member = |id| Member { node: NodeId(id), virtual_nodes: 16, zone: String::new() };
/// let assignment = Assignment::on_ring(&Ring::new((1..=5).map(member))?, b"carts", 3);
/// assert_eq!(assignment.owners(7).len(), 3);
/// assert_eq!(assignment.nodes().len(), 5);
/// # Ok::<(), quorate_ring::RingError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub struct Assignment {
    copies: usize,
    /// One ascending row of `copies` nodes for each partition, or a single row for all partitions.
    rows: Arc<[NodeId]>,
}

impl Assignment {
    /// Each of these nodes owns all partitions.
    pub fn everywhere(nodes: impl IntoIterator<Item = NodeId>) -> Assignment {
        let nodes: BTreeSet<NodeId> = nodes.into_iter().collect();
        Assignment { copies: nodes.len(), rows: nodes.into_iter().collect() }
    }

    /// The owners that a ring names for the partitions of the store `name`. A ring with few nodes gives fewer than `copies` owners.
    pub fn on_ring(ring: &Ring, name: &[u8], copies: usize) -> Assignment {
        Assignment::of_rows(|partition| {
            ring.owners(Position::of(&[name, &[partition]].concat()), copies)
        })
    }

    fn of_rows(owners: impl Fn(u8) -> Vec<NodeId>) -> Assignment {
        let row = |partition: u8| {
            let mut owners = owners(partition);
            owners.sort_unstable();
            owners
        };
        let rows: Vec<Vec<NodeId>> = (0..=u8::MAX).map(row).collect();
        let kept = if rows.iter().all(|row| *row == rows[0]) { 1 } else { PARTITIONS };
        Assignment { copies: rows[0].len(), rows: rows[..kept].concat().into() }
    }

    /// The number of owners of each partition.
    pub fn copies(&self) -> usize {
        self.copies
    }

    /// The owners of a partition, ascending.
    pub fn owners(&self, partition: u8) -> &[NodeId] {
        let row = if self.rows.len() == self.copies { 0 } else { usize::from(partition) };
        &self.rows[row * self.copies..][..self.copies]
    }

    /// The nodes that own a partition.
    pub fn nodes(&self) -> BTreeSet<NodeId> {
        self.rows.iter().copied().collect()
    }

    /// The number of partitions that a node owns.
    pub fn share(&self, node: NodeId) -> usize {
        (0..=u8::MAX).filter(|partition| self.owners(*partition).contains(&node)).count()
    }

    fn write_to(&self, into: &mut Vec<u8>) {
        into.extend((self.copies as u32).to_be_bytes());
        write_nodes(&self.rows, into);
    }

    fn read_from(from: &mut &[u8]) -> Option<Assignment> {
        let (copies, rows) = (u32::from_be_bytes(take(from)?) as usize, read_nodes(from)?);
        let is_valid = copies > 0
            && [copies, copies.checked_mul(PARTITIONS)?].contains(&rows.len())
            && rows.chunks(copies).all(|row| row.is_sorted_by(|one, next| one < next));
        is_valid.then(|| Assignment { copies, rows: rows.into() })
    }
}

impl fmt::Debug for Assignment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nodes: Vec<String> = self.nodes().iter().map(NodeId::to_string).collect();
        write!(f, "{} of [{}]", self.copies, nodes.join(" "))
    }
}

/// The step of a move.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub enum Phase {
    /// No keys move, and only owners have keys.
    #[default]
    Settled,
    /// The next owners copy the keys of the current owners. Each operation needs a quorum of both.
    Copying {
        /// The next owners.
        next: Assignment,
        /// Current owners that are gone for good.
        lost: Vec<NodeId>,
    },
    /// Former owners delete the keys of the partitions that they gave away.
    Cleaning,
}

/// Where the keys of a store are. One authority numbers all layouts of a store.
///
/// ```
/// use quorate_ring::{Assignment, Layout, NodeId, Owners};
///
/// let nodes = |ids: [u64; 3]| Assignment::everywhere(ids.map(NodeId));
/// let moving = Layout::new(nodes([1, 2, 3])).moving_to(nodes([1, 2, 4]), Vec::new());
/// let is_majority = |ids: &[u64]| {
///     moving.owners(0).is_quorum(Owners::MAJORITY, |node| ids.contains(&node.0))
/// };
/// assert!(is_majority(&[1, 2]) && is_majority(&[1, 3, 4]));
/// assert!(!is_majority(&[1, 3]) && !is_majority(&[1, 4]));
/// assert_eq!(Layout::decode(&moving.encode()), Some(moving));
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Layout {
    /// The number of this layout. Each step of a move raises it.
    pub epoch: u64,
    /// The owners that have the keys.
    pub current: Assignment,
    /// The step of the move.
    pub phase: Phase,
}

impl Layout {
    /// The first layout of a store.
    pub fn new(current: Assignment) -> Layout {
        Layout { epoch: 0, current, phase: Phase::Settled }
    }

    /// The layout that begins a move, or gives the running move another destination.
    ///
    /// If a partition has lost all its current owners, the next owners of the running move have taken its writes. They become its current owners.
    pub fn moving_to(&self, next: Assignment, lost: Vec<NodeId>) -> Layout {
        let current = Assignment::of_rows(|partition| {
            let owners = Owners { lost: &lost, ..self.owners(partition) };
            let left = owners.serving().filter(|node| !lost.contains(node));
            let gone = owners.current.iter().copied().filter(|node| lost.contains(node));
            left.chain(gone).take(owners.current.len()).collect()
        });
        let stays = self.phase == Phase::Settled && next == self.current;
        let phase = if stays { Phase::Settled } else { Phase::Copying { next, lost } };
        Layout { epoch: self.epoch + 1, current, phase }
    }

    /// The layout that follows when all nodes of the [target](Layout::target) have finished this phase.
    pub fn advanced(&self) -> Layout {
        let phase = if self.is_copying() { Phase::Cleaning } else { Phase::Settled };
        Layout { epoch: self.epoch + 1, current: self.target().clone(), phase }
    }

    /// True while the next owners copy keys.
    pub fn is_copying(&self) -> bool {
        matches!(self.phase, Phase::Copying { .. })
    }

    /// The owners at the end of the move.
    pub fn target(&self) -> &Assignment {
        match &self.phase {
            Phase::Copying { next, .. } => next,
            Phase::Settled | Phase::Cleaning => &self.current,
        }
    }

    /// Current owners that are gone for good.
    pub fn lost(&self) -> &[NodeId] {
        match &self.phase {
            Phase::Copying { lost, .. } => lost,
            Phase::Settled | Phase::Cleaning => &[],
        }
    }

    /// The current and the next owners of all partitions, without the lost ones.
    pub fn nodes(&self) -> BTreeSet<NodeId> {
        let mut nodes = self.current.nodes();
        nodes.retain(|node| !self.lost().contains(node));
        nodes.extend(self.target().nodes());
        nodes
    }

    /// The owners of a partition.
    pub fn owners(&self, partition: u8) -> Owners<'_> {
        let (current, next) = (self.current.owners(partition), self.target().owners(partition));
        Owners { current, next, lost: self.lost() }
    }

    /// The owners of a key that begins with its hash.
    pub fn owners_of(&self, hashed_key: &[u8]) -> Owners<'_> {
        self.owners(partition(hashed_key))
    }

    /// The layout as bytes, for disks and networks.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = self.epoch.to_be_bytes().to_vec();
        self.current.write_to(&mut bytes);
        match &self.phase {
            Phase::Settled => bytes.push(0),
            Phase::Copying { next, lost } => {
                bytes.push(1);
                next.write_to(&mut bytes);
                write_nodes(lost, &mut bytes);
            }
            Phase::Cleaning => bytes.push(2),
        }
        bytes
    }

    /// Reads what [`encode`](Layout::encode) has written. `None` for other bytes.
    pub fn decode(mut bytes: &[u8]) -> Option<Layout> {
        let from = &mut bytes;
        let (epoch, current) = (u64::from_be_bytes(take(from)?), Assignment::read_from(from)?);
        let phase = match take(from)? {
            [0] => Phase::Settled,
            [1] => Phase::Copying { next: Assignment::read_from(from)?, lost: read_nodes(from)? },
            [2] => Phase::Cleaning,
            _ => return None,
        };
        from.is_empty().then_some(Layout { epoch, current, phase })
    }
}

/// The owners of one partition. [`Layout`] has an example.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Owners<'a> {
    current: &'a [NodeId],
    /// The owners at the end of the move. Without a move, these are the current owners.
    pub next: &'a [NodeId],
    lost: &'a [NodeId],
}

impl<'a> Owners<'a> {
    /// The size of a quorum that stands for a majority, however many owners there are.
    pub const MAJORITY: usize = u32::MAX as usize;

    /// Owners that never change.
    pub fn fixed(nodes: &'a [NodeId]) -> Owners<'a> {
        Owners { current: nodes, next: nodes, lost: &[] }
    }

    /// True while the partition gets other owners.
    pub fn is_moving(self) -> bool {
        self.current != self.next
    }

    /// The current owners that are not lost.
    pub fn survivors(self) -> impl Iterator<Item = NodeId> + Clone + 'a {
        self.current.iter().copied().filter(move |node| !self.lost.contains(node))
    }

    /// The owners that can answer for the whole partition: the survivors, or the next owners if all current owners are lost.
    pub fn serving(self) -> impl Iterator<Item = NodeId> + Clone + 'a {
        let substitutes = if self.survivors().next().is_none() { self.next } else { &[] };
        self.survivors().chain(substitutes.iter().copied())
    }

    /// The survivors, then the other next owners.
    pub fn all(self) -> impl Iterator<Item = NodeId> + Clone + 'a {
        let joining = self.next.iter().filter(move |node| !self.current.contains(node));
        self.survivors().chain(joining.copied())
    }

    /// True for one of [all](Owners::all) owners.
    pub fn contains(self, node: NodeId) -> bool {
        self.all().any(|owner| owner == node)
    }

    /// The size of the largest quorum.
    pub fn copies(self) -> usize {
        self.survivors().count().max(self.next.len())
    }

    /// True if `size` current owners and `size` next owners have answered. Of fewer owners than `size`, all must have answered.
    pub fn is_quorum(self, size: usize, has_answered: impl Fn(NodeId) -> bool) -> bool {
        [self.current, self.next].into_iter().all(|owners| {
            let size = if size == Owners::MAJORITY { owners.len() / 2 + 1 } else { size };
            let left = owners.iter().filter(|node| !self.lost.contains(node));
            left.clone().filter(|node| has_answered(**node)).count() >= size.min(left.count())
        })
    }
}

fn take<const N: usize>(from: &mut &[u8]) -> Option<[u8; N]> {
    let (head, rest) = from.split_first_chunk()?;
    *from = rest;
    Some(*head)
}

fn write_nodes(nodes: &[NodeId], into: &mut Vec<u8>) {
    into.extend((nodes.len() as u32).to_be_bytes());
    into.extend(nodes.iter().flat_map(|node| node.0.to_be_bytes()));
}

fn read_nodes(from: &mut &[u8]) -> Option<Vec<NodeId>> {
    let count = u32::from_be_bytes(take(from)?);
    (0..count).map(|_| Some(NodeId(u64::from_be_bytes(take(from)?)))).collect()
}
