//! What clients ask of an eventual keyspace, at any node of the cluster.

use crate::serial::{SerialAnswer, SerialOperation};
use crate::{Answer, NodeId, Operation, Page, Value};
use bytes::Bytes;
use quorate_quorum::{Key, KeyState, Refusal, Usage};

/// A question about a key, or an operation on it. R and W may be [`MAJORITY`](quorate_ring::Owners::MAJORITY).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Ask {
    /// Reads a plain key.
    Read {
        /// R: the number of replicas whose states are merged.
        answers: usize,
    },
    /// Performs an operation on a plain key.
    Update {
        /// The operation.
        operation: Operation,
        /// R: the number of replicas whose states are merged before.
        answers: usize,
        /// W: the number of replicas that must have the result on disk.
        acks: usize,
    },
    /// Performs an operation on a serial key.
    Serial(SerialOperation),
    /// Reads keys of one replica in their order, from this key on.
    Scan {
        /// The most keys. There are fewer if they are large.
        most: usize,
        /// Serial keys instead of plain ones. They may be a little older than what [`Ask::Serial`] reads.
        is_serial: bool,
    },
    /// Reads the stored records of one replica, from this key on.
    Page {
        /// The first key behind the range.
        end: Option<Bytes>,
        /// Serial keys instead of plain ones.
        is_serial: bool,
        /// The answer leaves out its records if they have this hash.
        unless: Option<u64>,
    },
    /// Asks for the [`Status`] of one replica. The key does not matter.
    Status {
        /// The replica begins to compare its keys with all its peers.
        begins_sync: bool,
    },
}

impl Ask {
    /// The change that is asked for, without its rule and its id.
    pub(crate) fn operation(&self) -> Option<&Operation> {
        match self {
            Ask::Update { operation: Operation::Ruled { operation, .. }, .. } => Some(operation),
            Ask::Update { operation, .. } => Some(operation),
            Ask::Serial(serial) => serial_change(serial),
            Ask::Read { .. } | Ask::Scan { .. } | Ask::Page { .. } | Ask::Status { .. } => None,
        }
    }

    /// True for a change that takes effect once, however many replicas get it.
    pub(crate) fn is_repeatable_change(&self) -> bool {
        matches!(self, Ask::Serial(SerialOperation::Once { .. }))
    }

    /// True if a second replica may get the question while the first one is silent.
    pub fn is_repeatable(&self) -> bool {
        self.operation().is_none() || self.is_repeatable_change()
    }
}

fn serial_change(serial: &SerialOperation) -> Option<&Operation> {
    match serial {
        SerialOperation::Read => None,
        SerialOperation::Update(operation) | SerialOperation::UpdateIf { operation, .. } => {
            Some(operation)
        }
        SerialOperation::Once { operation, .. } => serial_change(operation),
    }
}

/// The size of a replica, and the state of its repairs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Status {
    /// The keys of the replica.
    pub usage: Usage,
    /// The replica has everything that its peers had when the last sync began.
    pub is_synced: bool,
    /// A peer with which several comparisons in a row have failed.
    pub unreachable: Option<NodeId>,
}

/// A limit of a keyspace.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Limit {
    /// The most keys.
    Keys(u64),
    /// The most bytes.
    Bytes(u64),
}

/// The answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Told {
    /// What is known of a plain key.
    State(Option<KeyState<Value>>),
    /// The answer of an operation on a plain key.
    Answer(Answer),
    /// The answer of an operation on a serial key.
    Serial(SerialAnswer),
    /// The next keys of a scan. An empty list ends the scan.
    Keys(Vec<(Key, KeyState<Value>)>),
    /// Nothing was done, because the key is of the other sort: a key is plain or serial, as it was first written.
    OtherSort {
        /// True if the key is serial, false if it is plain.
        is_serial: bool,
    },
    /// Nothing was done.
    Refused(Refusal),
    /// Too few replicas answered in time. An operation may still take effect, now or later.
    Unknown,
    /// A scan goes on at this key, which other replicas have.
    ContinueAt(Key),
    /// The answer to [`Ask::Page`].
    Page(Page),
    /// The answer to [`Ask::Status`].
    Status(Status),
    /// Nothing was done, because the node that was asked does not serve the key at the moment.
    Moved,
    /// Nothing was done, because the keyspace has reached a limit.
    Full(Limit),
}

impl Told {
    /// True if the replica that answers has done nothing.
    pub fn is_refusal(&self) -> bool {
        matches!(self, Told::OtherSort { .. } | Told::Refused(_) | Told::Moved | Told::Full(_))
    }
}

/// A request of the host, whose `id` returns with the answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Question {
    /// The host's name for the request.
    pub id: u64,
    /// The key.
    pub key: Bytes,
    /// What is asked.
    pub ask: Ask,
}
