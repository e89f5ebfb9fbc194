//! What clients ask of an eventual or a causal keyspace, at any node of the cluster.

use crate::serial::{SerialAnswer, SerialOperation};
use crate::{Answer, NodeId, Operation, Page, Value};
use bytes::Bytes;
use quorate_causal::{Access, Dependencies, Session};
use quorate_clock::{Dot, VectorClock};
use quorate_quorum::{Key, KeyState, Refusal, Update, Usage};
use std::time::Duration;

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
    /// Reads the records that one replica had at a cut, from this key on. The answer is [`Told::Page`], or [`Told::Refused`] if the replica has not pinned
    /// its state for that cut under the present layout.
    PageAtCut {
        /// The number of the cut.
        cut: u64,
        /// The first key behind the range.
        end: Option<Bytes>,
        /// Serial keys instead of plain ones.
        is_serial: bool,
    },
    /// Asks for the [`Status`] of one replica. The key does not matter.
    Status {
        /// The replica begins to compare its keys with all its peers.
        begins_sync: bool,
    },
    /// A read, a scan or an update of a session in a causal keyspace. The answer is [`Told::InSession`], [`Told::Missing`] or a refusal.
    InSession {
        /// What is asked.
        ask: Box<Ask>,
        /// What the session depends on. The replica waits for the part in its keyspace, and stores the rest with a write.
        demanded: Dependencies,
        /// How long the replica waits.
        wait: Duration,
    },
}

impl Ask {
    /// The change that is asked for, without its rule and its id.
    pub(crate) fn operation(&self) -> Option<&Operation> {
        match self {
            Ask::Update { operation, .. } => Some(operation.unruled()),
            Ask::InSession { ask, .. } => ask.operation(),
            Ask::Serial(serial) => serial_change(serial),
            Ask::Read { .. } | Ask::Scan { .. } | Ask::Page { .. } | Ask::Status { .. } => None,
            Ask::PageAtCut { .. } => None,
        }
    }

    /// True for a change that may take further space. Deletions and changes of an expiry take none.
    pub fn may_grow(&self) -> bool {
        self.operation().is_some_and(crate::replica::may_grow)
    }

    /// True for an operation on a plain key of an eventual keyspace that the first owner of the key performs.
    pub(crate) fn has_one_order(&self) -> bool {
        matches!(self, Ask::Update { operation, .. } if Value::has_one_order(operation))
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

impl Ask {
    /// The question of a session. Its [`Told`] goes to [`Told::observed`].
    #[must_use]
    pub fn in_session(self, session: &Session, wait: Duration) -> Ask {
        let demanded = self.accesses().iter().find_map(|access| session.demands(*access));
        Ask::InSession {
            ask: Box::new(self),
            demanded: demanded.cloned().unwrap_or_default(),
            wait,
        }
    }

    /// Whether the question reads, writes, or both. The answer to an operation usually tells what the key had.
    pub fn accesses(&self) -> &'static [Access] {
        match self {
            Ask::InSession { ask, .. } => ask.accesses(),
            Ask::Update { operation, .. } if operation.is_blind() => &[Access::Write],
            _ if self.operation().is_some() => &[Access::Read, Access::Write],
            _ => &[Access::Read],
        }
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
    /// The answer to [`Ask::InSession`].
    InSession {
        /// The answer to what was asked.
        told: Box<Told>,
        /// What the answer shows or has written.
        seen: Dependencies,
        /// Demanded writes that no replica has, because they were lost with a disk. The session must forget them.
        lost: VectorClock,
    },
    /// Nothing was done, because a write that the session depends on did not arrive in time.
    Missing {
        /// The write.
        write: Dot,
        /// How many writes of the same actor the replica has.
        applied: u64,
    },
}

impl Told {
    /// Records in a session what an answer of this causal keyspace has seen. Returns the answer without [`Told::InSession`].
    #[must_use]
    pub fn observed(self, session: &mut Session, keyspace: u64, accesses: &[Access]) -> Told {
        let Told::InSession { told, seen, lost } = self else { return self };
        if lost.newest().next().is_some() {
            session.dependencies_mut().forget(keyspace, &lost);
        }
        accesses.iter().for_each(|access| session.observe(*access, &seen));
        *told
    }

    /// True if the replica that answers has done nothing.
    pub fn is_refusal(&self) -> bool {
        matches!(
            self,
            Told::OtherSort { .. }
                | Told::Refused(_)
                | Told::Moved
                | Told::Full(_)
                | Told::Missing { .. }
        )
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
