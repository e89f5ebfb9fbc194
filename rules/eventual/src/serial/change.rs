//! What clients do with serial keys.

use crate::siblings::checksum;
use crate::{Answer, Operation, Refusal, Value};
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_paxos::registers::{Change, OperationId};
use quorate_quorum::{Author, HybridStamp, Merge, Update, Updated};
use std::time::Duration;

/// An operation on a serial key.
///
/// ```
/// use quorate_eventual::{Answer, Operation, SerialAnswer, SerialChange, SerialOperation};
/// use quorate_paxos::registers::Change;
/// use std::time::Duration;
///
/// let time = Duration::from_secs(1_800_000_000);
/// let change = |operation| SerialChange { operation, time };
/// let mut value = None;
/// let add = change(SerialOperation::Update(Operation::Add(5)));
/// assert_eq!(add.apply(&mut value), SerialAnswer::Answer(Answer::Number(5)));
///
/// // A compare-and-set whose condition does not hold changes nothing.
/// let expected = Some("4".into());
/// let set = change(SerialOperation::UpdateIf { expected, operation: Operation::Delete });
/// assert_eq!(set.apply(&mut value), SerialAnswer::Differs);
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SerialChange {
    /// What to do.
    pub operation: SerialOperation,
    /// The time of day at the node that took the request. It decides whether a value has expired.
    pub time: Duration,
}

/// See [`SerialChange`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SerialOperation {
    /// Reads the value.
    Read,
    /// Performs an operation.
    Update(Operation),
    /// Performs an operation if the key has this text, or if it is absent for `None`.
    UpdateIf {
        /// The text.
        expected: Option<Bytes>,
        /// The operation.
        operation: Operation,
    },
    /// Performs an operation under the id of its caller. A repeat, at any node, changes nothing and gets the first answer.
    Once {
        /// The caller, which has one operation at a time, and the time of day of the first attempt in microseconds.
        id: OperationId,
        /// The operation, which has no id of its own.
        operation: Box<SerialOperation>,
    },
}

impl SerialOperation {
    /// How long a caller can repeat an operation. The last repeat must end before a register forgets the id or is erased, which happens after 30 s.
    pub const REPEATABLE: Duration = Duration::from_secs(15);
    /// How far an id may be ahead of a node's clock. An id from the far future would make a register forget the operations of all other callers.
    pub const AHEAD: Duration = Duration::from_secs(5);

    /// The id that the caller chose, if any. The result depends on the key, because a node tells the operations on all keys apart by their ids.
    pub(crate) fn id(&self, key: &[u8]) -> Option<OperationId> {
        let SerialOperation::Once { id, .. } = self else { return None };
        Some(OperationId { client: checksum(id.client, key), ..*id })
    }

    /// False if the caller's id is too old or too new at this time of day.
    pub(crate) fn is_timely(&self, time: Duration) -> bool {
        let SerialOperation::Once { id, .. } = self else { return true };
        let begun = Duration::from_micros(id.sequence);
        time <= begun + Self::REPEATABLE && begun <= time + Self::AHEAD
    }
}

/// What the client learns.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SerialAnswer {
    /// The value that was read; `None` if the key is absent.
    Value(Option<Value>),
    /// The operation was performed.
    Answer(Answer),
    /// The key does not have the expected text, so nothing was changed.
    Differs,
    /// The id of [`SerialOperation::Once`] is out of date, or its caller has sent a later one. This attempt changed nothing, and the outcome of earlier
    /// attempts is unknown.
    Forgotten,
}

/// Serial operations come one after the other, so one name is enough for all that change a value.
const ACTOR: NodeId = NodeId(0);

impl SerialChange {
    fn update(&self, operation: &Operation, value: &mut Option<Value>) -> Answer {
        let stamp = HybridStamp { wall: self.time, logical: 0, node: ACTOR };
        let author = Author { actor: ACTOR, stamp, time: self.time };
        let (updated, answer) = Value::update(value.as_ref(), operation, &author);
        match updated {
            Updated::Unchanged => {}
            Updated::Added(more) => match value {
                Some(value) => value.merge(&more),
                None => *value = Some(more),
            },
            Updated::Replaced(new) => *value = new,
        }
        answer
    }
}

impl Change for SerialChange {
    type Value = Value;
    type Answer = SerialAnswer;
    /// 30 s: the sequences are microseconds.
    const MEMORY: u64 = 30_000_000;

    fn apply(&self, value: &mut Option<Value>) -> SerialAnswer {
        // An expired value is absent, and so is an empty set.
        value.take_if(|value| value.kind(self.time).is_none());
        match &self.operation {
            SerialOperation::Read => SerialAnswer::Value(value.clone()),
            SerialOperation::Once { operation, .. } => {
                SerialChange { operation: (**operation).clone(), time: self.time }.apply(value)
            }
            SerialOperation::Update(operation) => {
                SerialAnswer::Answer(self.update(operation, value))
            }
            SerialOperation::UpdateIf { expected, operation } => {
                match value.as_ref().map_or(Ok(None), |value| value.text(self.time)) {
                    Ok(text) if text == *expected => {
                        SerialAnswer::Answer(self.update(operation, value))
                    }
                    Ok(_) => SerialAnswer::Differs,
                    Err(_) => SerialAnswer::Answer(Answer::Refused(Refusal::WrongType)),
                }
            }
        }
    }

    fn is_read(&self) -> bool {
        self.operation == SerialOperation::Read
    }
}
