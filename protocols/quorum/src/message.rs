//! What nodes say to each other, to their disk and to their host.

use crate::{KeyState, Update};
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_clock::{ClockError, HybridStamp};
use std::fmt;
use std::time::Duration;

/// A key. Keys are ordered by their bytes.
pub type Key = Bytes;

/// A number that no other run of any node gives out, so that an answer to an earlier run has no effect.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Token {
    /// The run of the node: see [`Node::start`](crate::Node::start).
    pub run: NodeId,
    /// The number within the run.
    pub number: u64,
}

/// Without the run, because traces are full of tokens.
impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{}", self.number)
    }
}

/// The nodes that are responsible for a key: its preference list.
///
/// ```
/// use quorate_quorum::{NodeId, Place};
///
/// let place = Place { replicas: vec![NodeId(1), NodeId(2), NodeId(3)], others: vec![NodeId(4)] };
/// assert_eq!(place.replicas.len(), 3); // this is N
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Place {
    /// The N replicas.
    pub replicas: Vec<NodeId>,
    /// The nodes that keep hints for missing replicas, the first ones first. To collect a tombstone, this must be every other node that may have
    /// the key or a hint for it.
    pub others: Vec<NodeId>,
}

/// The keys from `start` on, up to but without `end`; `None` is the end of all keys.
///
/// A host that places keys by their hash puts the hash in front of the key.
///
/// ```
/// use quorate_quorum::KeyRange;
///
/// let keys_with_hash_7 = KeyRange { start: vec![7].into(), end: Some(vec![8].into()) };
/// assert!(keys_with_hash_7.start < keys_with_hash_7.end.unwrap());
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct KeyRange {
    /// The first key.
    pub start: Key,
    /// The first key behind the range.
    pub end: Option<Key>,
}

/// What a write does.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Change<V> {
    /// Replaces whatever was written before.
    Put(V),
    /// Deletes whatever was written before.
    Delete,
}

/// A request of the local host, whose `id` returns with the [`Outcome`]. Any node may coordinate any key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Request<V: Update> {
    /// Writes to all replicas.
    Write {
        /// The host's name for the request.
        id: u64,
        /// The key.
        key: Key,
        /// What to do.
        change: Change<V>,
        /// The nodes of the key.
        place: Place,
        /// W: the number of replicas that must have the write on disk.
        acks: usize,
    },
    /// Performs an operation on the value that this node has as a replica, and writes the result to all replicas.
    Update {
        /// The host's name for the request.
        id: u64,
        /// The key.
        key: Key,
        /// The operation.
        operation: V::Operation,
        /// The nodes of the key. This node must be one of its replicas.
        place: Place,
        /// R: the number of replicas whose states are merged before. With 1, the operation may not see what other replicas have.
        answers: usize,
        /// W: the number of replicas that must have the result on disk.
        acks: usize,
    },
    /// Reads from all replicas.
    Read {
        /// The host's name for the request.
        id: u64,
        /// The key.
        key: Key,
        /// The nodes of the key.
        place: Place,
        /// R: the number of replicas whose versions must be compared.
        answers: usize,
        /// Answer after the repair, so that no later read returns an older version.
        settle: bool,
    },
    /// Deletes a key whose value has expired, unless somebody has written it since.
    Expire {
        /// The key.
        key: Key,
        /// The nodes of the key.
        place: Place,
    },
    /// Frees the space of a key that was deleted. The coordinator must be one of its replicas.
    Collect {
        /// The host's name for the request.
        id: u64,
        /// The key.
        key: Key,
        /// All nodes that may have the key or a hint for it. A collection after some time, which other stores have, is one that leaves a node out.
        place: Place,
    },
    /// Makes this node and another replica of the same keys equal (anti-entropy).
    Compare {
        /// The other replica.
        with: NodeId,
        /// The keys that both are responsible for.
        range: KeyRange,
    },
}

/// How a request ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome<V: Update> {
    /// Enough replicas have the write on disk.
    Applied(HybridStamp),
    /// The operation was performed, and enough replicas have the result on disk.
    Updated {
        /// What the client learns.
        answer: V::Answer,
        /// The stamp of the version that has the result.
        stamp: HybridStamp,
    },
    /// What enough replicas know of the key, merged.
    Found {
        /// The state, which may be a tombstone; `None` if no replica has the key.
        state: Option<KeyState<V>>,
        /// True if so many replicas have the state that every later read with the same number of answers returns it or a newer one.
        settled: bool,
    },
    /// The tombstone is gone, and no older version can return.
    Collected,
    /// Nothing was changed.
    NotApplied(Refusal),
    /// Fewer replicas than needed answered in time. A write may still take effect, now or later.
    Unknown {
        /// The number of replicas that did.
        answers: usize,
    },
}

/// Why nothing was changed.
///
/// ```
/// use quorate_quorum::Refusal;
///
/// let refusal = Refusal::Quorum { needed: 4, replicas: 3 };
/// assert_eq!(refusal.to_string(), "4 answers of 3 replicas are impossible");
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Refusal {
    /// One replica at least must answer, and no more than there are.
    Quorum {
        /// The number of answers asked for.
        needed: usize,
        /// N.
        replicas: usize,
    },
    /// A node is twice in the place, so that it would be counted twice.
    Twice(NodeId),
    /// The clock gives no stamp.
    Clock(ClockError),
    /// Only a replica of the key can perform an operation on it. Ask one of these.
    NoReplica(Vec<NodeId>),
    /// This node has no tombstone of the key.
    NotDeleted,
    /// These nodes did not confirm that they have no older version. The tombstone stays.
    NoProof(Vec<NodeId>),
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Refusal::Quorum { needed, replicas } => {
                write!(f, "{needed} answers of {replicas} replicas are impossible")
            }
            Refusal::Twice(node) => write!(f, "{node} is twice in the list"),
            Refusal::Clock(error) => write!(f, "no stamp: {error}"),
            Refusal::NoReplica(replicas) => write!(f, "only a replica can do this: {replicas:?}"),
            Refusal::NotDeleted => write!(f, "this node has no tombstone of the key"),
            Refusal::NoProof(nodes) => write!(f, "no proof from {nodes:?}"),
        }
    }
}

impl std::error::Error for Refusal {}

/// News for the local host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event<V: Update> {
    /// A request ended.
    Finished {
        /// The host's name for the request.
        id: u64,
        /// How.
        outcome: Outcome<V>,
    },
    /// The comparison with another replica ended.
    Compared {
        /// The other replica.
        with: NodeId,
        /// True if both were equal at the end, except for what was written meanwhile; false if the other one stopped answering.
        complete: bool,
    },
    /// A hint was too old, or did not fit. The replica needs a comparison when it is back.
    HintDropped {
        /// The replica that misses the key.
        owner: NodeId,
        /// The key.
        key: Key,
    },
    /// A message had a stamp that is further in the future than clocks may differ. It was ignored, unless the node
    /// [has a stepping clock](crate::Node::with_stepping_clock).
    WrongClock {
        /// The sender.
        from: NodeId,
        /// How far the stamp is ahead of this node's time.
        ahead: Duration,
    },
}

/// What must survive a crash.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Write<V> {
    /// This replica has a key in this state.
    State(Key, KeyState<V>),
    /// This node keeps a state for a replica that missed it.
    Hint(NodeId, Key, KeyState<V>),
    /// The replica has it now, or the hint was too old.
    HintEnded(NodeId, Key),
    /// No version up to this stamp may come back: see [the rules](crate#tombstones).
    Floor(HybridStamp),
    /// This replica does not have the key any more: its tombstone is gone.
    Collected(Key),
}

/// A message between two nodes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Message<V> {
    /// Store this state.
    Store {
        /// Returns with the answer.
        token: Token,
        /// The key.
        key: Key,
        /// The state.
        state: KeyState<V>,
        /// The voucher that the receiver last told the sender, if the sender itself has the state as a replica or as a hint.
        voucher: Option<Token>,
    },
    /// The state is on disk, or a newer one is.
    Stored {
        /// From the question.
        token: Token,
        /// The newest stamp that the replica has of the key.
        stamp: HybridStamp,
    },
    /// The replica has nothing as old, and has collected newer tombstones. So the state may have been deleted.
    Doubt {
        /// From the question.
        token: Token,
        /// A newer version than this is stored without doubt.
        floor: HybridStamp,
        /// What vouches for an older version.
        voucher: Token,
    },
    /// Keep this state until its replica is back.
    Hint {
        /// The replica.
        owner: NodeId,
        /// The key.
        key: Key,
        /// The state.
        state: KeyState<V>,
    },
    /// What do you know of the key?
    Fetch {
        /// Returns with the answer.
        token: Token,
        /// The key.
        key: Key,
    },
    /// The state that a replica has on its disk.
    Fetched {
        /// From the question.
        token: Token,
        /// The state.
        state: Option<KeyState<V>>,
    },
    /// Replace every older version and every older hint by the tombstone with this stamp.
    Bury {
        /// Returns with the answer.
        token: Token,
        /// The key.
        key: Key,
        /// The stamp of the tombstone.
        stamp: HybridStamp,
        /// The receiver is a replica, so it needs the tombstone even if it does not have the key.
        replica: bool,
    },
    /// The node has nothing older than the tombstone, and never will. The reads of the key that it coordinated at the time of the question have ended.
    Buried {
        /// From the question.
        token: Token,
    },
    /// All nodes have buried the key: forget its tombstone.
    Forget {
        /// The key.
        key: Key,
        /// The stamp of the tombstone.
        stamp: HybridStamp,
    },
    /// Is this range the same on your side?
    Compare {
        /// Returns with the answer.
        token: Token,
        /// The range.
        range: KeyRange,
        /// The hash of the sender's keys and versions.
        hash: u64,
    },
    /// The answer.
    Compared {
        /// From the question.
        token: Token,
        /// What differs.
        difference: Difference<V>,
        /// What vouches for versions that the replica lacks.
        voucher: Token,
    },
}

/// How a range of one replica differs from the other's.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Difference<V> {
    /// Not at all.
    None,
    /// It has these parts: the first key and the hash of each.
    Parts(Vec<(Key, u64)>),
    /// These are all keys of the replica.
    States(Vec<(Key, KeyState<V>)>),
}

impl<V> Message<V> {
    /// The highest stamp in the message.
    pub(crate) fn newest(&self) -> Option<HybridStamp> {
        match self {
            Message::Store { state, .. } | Message::Hint { state, .. } => Some(state.newest()),
            Message::Stored { stamp, .. }
            | Message::Doubt { floor: stamp, .. }
            | Message::Bury { stamp, .. }
            | Message::Forget { stamp, .. } => Some(*stamp),
            Message::Fetched { state, .. } => state.as_ref().map(KeyState::newest),
            Message::Compared { difference: Difference::States(states), .. } => {
                states.iter().map(|(_, state)| state.newest()).max()
            }
            Message::Compared { .. }
            | Message::Fetch { .. }
            | Message::Buried { .. }
            | Message::Compare { .. } => None,
        }
    }
}
