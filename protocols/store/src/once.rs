//! Applies a write with a client's operation id once, and gives a repeat the first answer.
//!
//! `session.rs` recognises the copies that one member makes of its own command. This table recognises a client that repeats a write at any member.
//!
//! A client has one write at a time, and its sequences grow. So the table has one record for each client of each user. A record has a fixed size: it holds
//! the revision of the write and no answer. A repeat reads its answer from the history of the keys, with the rights that its user has at that moment.
//!
//! A sequence is a time, and every command carries the time of the member that received it. So all members drop the same records at the same log entry. The
//! table remembers the greatest sequence that it has dropped, and refuses unknown ids up to that sequence. A wrong clock can therefore make the table refuse
//! a write, but never apply one twice.

use crate::applier::Applier;
use crate::engine::{Engine, EngineError, EngineRead};
use crate::layout::{OPERATIONS, read_i64, read_u64};
use crate::reader::ReadError;
use crate::{Action, Answer, Caller, Range, StoreError, Txn, TxnOp, User, View, checksum, txn};
use quorate_base::mutant;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A write with a client's operation id.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Once {
    /// The random number of the client.
    pub client: u64,
    /// The time of the first attempt, in microseconds since 1970.
    pub sequence: u64,
    /// The time at which a member received this attempt, by that member's clock and in the same unit.
    pub received: u64,
    /// A checksum of the action. It tells a repeat from another request with the same id.
    pub request: u64,
    /// A put, a delete or a transaction. A repeat gets the first answer only if all operations concern single keys, ask for no previous pairs, and are not
    /// nested.
    pub action: Action,
}

impl Once {
    /// Builds below this level cannot read such a command.
    pub const LEVEL: u32 = 9;
    /// How long a client can repeat a write.
    pub const REPEATABLE: Duration = Duration::from_secs(15);
    /// How far a sequence may be ahead of the clock of the member that receives it. Records stay this much longer, for members whose clocks are behind.
    pub const AHEAD: Duration = Duration::from_secs(5);
    /// The most clients that a keyspace remembers. One more replaces the client with the oldest write.
    pub const CLIENTS: usize = 16_384;

    fn age(&self, sequence: u64) -> Duration {
        Duration::from_micros(self.received.saturating_sub(sequence))
    }
}

/// The checksum of a user's name, and a client of that user.
type Owner = (u64, u64);

/// The last write of a client.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Record {
    sequence: u64,
    request: u64,
    /// The revision of the state after the write.
    revision: i64,
    /// The write has made that revision.
    changed: bool,
    /// The conditions of the write held.
    succeeded: bool,
}

impl Record {
    fn encode(&self) -> Vec<u8> {
        let numbers = [self.sequence, self.request, self.revision as u64].map(u64::to_be_bytes);
        [numbers.as_flattened(), &[u8::from(self.changed), u8::from(self.succeeded)]].concat()
    }

    fn decode(bytes: &[u8]) -> Option<Record> {
        (bytes.len() == 26).then(|| Record {
            sequence: read_u64(bytes, 0),
            request: read_u64(bytes, 8),
            revision: read_i64(bytes, 16),
            changed: bytes[24] == 1,
            succeeded: bytes[25] == 1,
        })
    }
}

fn engine_key((user, client): Owner) -> Vec<u8> {
    [&OPERATIONS[..], &user.to_be_bytes(), &client.to_be_bytes()].concat()
}

fn malformed() -> EngineError {
    EngineError("a record of an operation id cannot be read".into())
}

fn load_forgotten<R: EngineRead>(engine: &R) -> Result<u64, EngineError> {
    let Some(record) = engine.get(&OPERATIONS)? else { return Ok(0) };
    record[..].try_into().map(u64::from_be_bytes).map_err(|_| malformed())
}

/// The records of all clients, as the engine has them.
#[derive(Debug, Default)]
pub(crate) struct Operations {
    records: BTreeMap<Owner, Record>,
    /// The first entry is dropped next.
    by_sequence: BTreeSet<(u64, Owner)>,
    /// The greatest sequence of a dropped record.
    forgotten: u64,
}

impl Operations {
    pub fn open<R: EngineRead>(engine: &R) -> Result<Operations, EngineError> {
        let mut all = Operations { forgotten: load_forgotten(engine)?, ..Operations::default() };
        if mutant!(ONCE_910_LOST_AT_RESTART) {
            return Ok(all);
        }
        for pair in engine.range(&engine_key((0, 0)), Some(&[OPERATIONS[0], OPERATIONS[1] + 1])) {
            let (key, value) = pair?;
            let record =
                Record::decode(&value).filter(|_| key.len() == 18).ok_or_else(malformed)?;
            let owner = (read_u64(&key, 2), read_u64(&key, 10));
            all.by_sequence.insert((record.sequence, owner));
            all.records.insert(owner, record);
        }
        Ok(all)
    }
}

impl<E: Engine> Applier<E> {
    /// Applies a write unless it is a repeat. Returns the answer and the revision of the first attempt.
    pub(crate) fn perform_once(
        &mut self,
        term: u64,
        caller: &Caller,
        once: &Once,
    ) -> Result<(Answer, i64), ReadError> {
        let user = match &caller.user {
            User::Named(name) if !mutant!(ONCE_911_USERS_SHARE_IDS) => checksum(name),
            User::Named(_) | User::Nobody | User::Member => 0,
        };
        let owner = (user, once.client);
        self.drop_operations(once)?;
        let last = self.operations.records.get(&owner).copied();
        if let Some(first) = last.filter(|last| last.sequence == once.sequence) {
            self.authorize(caller, &once.action)?;
            if first.request != once.request {
                return Err(StoreError::OperationReused.into());
            }
            return Ok((self.first_answer(&once.action, &first)?, first.revision));
        }
        let is_replaced = last.is_some_and(|last| last.sequence > once.sequence)
            && !mutant!(ONCE_912_LATE_ATTEMPT_APPLIED);
        let is_dropped =
            once.sequence <= self.operations.forgotten && !mutant!(ONCE_913_TRUSTS_CLOCKS);
        if is_replaced || is_dropped || once.age(once.sequence) > Once::REPEATABLE {
            return Err(StoreError::OperationForgotten.into());
        }
        let before = self.meta.revision;
        let answer = self.perform(term, caller, &once.action)?;
        let Once { sequence, request, .. } = *once;
        let (revision, changed) = (self.meta.revision, self.meta.revision > before);
        let succeeded = !matches!(answer, Answer::Txn { succeeded: false, .. });
        if succeeded || !mutant!(ONCE_914_REFUSAL_NOT_RECORDED) {
            let record = Record { sequence, request, revision, changed, succeeded };
            self.set_operation(owner, Some(record));
            self.drop_operations(once)?;
        }
        Ok((answer, revision))
    }

    /// Drops the records that have expired when `once` was received, and the oldest ones above the limit.
    fn drop_operations(&mut self, once: &Once) -> Result<(), EngineError> {
        let before = self.operations.forgotten;
        while let Some(&(sequence, owner)) = self.operations.by_sequence.first()
            && (once.age(sequence) > Once::REPEATABLE + Once::AHEAD
                || self.operations.records.len() > Once::CLIENTS)
        {
            self.set_operation(owner, None);
            self.operations.forgotten = self.operations.forgotten.max(sequence);
        }
        match self.operations.forgotten {
            forgotten if forgotten == before => Ok(()),
            forgotten => self.set(&OPERATIONS, Some(&forgotten.to_be_bytes())),
        }
    }

    /// Writes or deletes a record, without reading the engine.
    fn set_operation(&mut self, owner: Owner, new: Option<Record>) {
        let Operations { records, by_sequence, .. } = &mut self.operations;
        let old = match new {
            Some(new) => records.insert(owner, new),
            None => records.remove(&owner),
        };
        if let Some(old) = old {
            by_sequence.remove(&(old.sequence, owner));
        }
        by_sequence.extend(new.map(|new| (new.sequence, owner)));
        let (key, [old, new]) = (engine_key(owner), [old, new].map(|it| Some(it?.encode())));
        self.update_total(&key, old.as_deref(), new.as_deref());
        match new {
            Some(value) => self.engine.put(&key, &value),
            None => self.engine.delete(&key),
        }
    }

    /// The answer that the action got when it was applied.
    fn first_answer(&self, action: &Action, first: &Record) -> Result<Answer, ReadError> {
        let Record { changed, succeeded, .. } = *first;
        match action {
            Action::Put(put) if !put.prev_kv => Ok(Answer::Put { prev: None }),
            Action::Delete(delete) if delete.range.is_single() && !delete.prev_kv => {
                Ok(Answer::Delete { deleted: changed.into(), prev: Vec::new() })
            }
            Action::Txn(txn) => match self.first_answers(txn, first) {
                Ok(answers) => Ok(Answer::Txn { succeeded, answers }),
                // After a compaction, the caller still learns that a condition did not hold.
                Err(ReadError::Store(_)) if !succeeded && !changed => {
                    Ok(Answer::Txn { succeeded, answers: Vec::new() })
                }
                Err(ReadError::Store(_)) => Err(StoreError::OperationForgotten.into()),
                Err(error) => Err(error),
            },
            _other => Err(StoreError::OperationForgotten.into()),
        }
    }

    /// The answers of the operations of a transaction. Each operation saw the state before the transaction, or an earlier write of it to the same key.
    fn first_answers(&self, txn: &Txn, first: &Record) -> Result<Vec<Answer>, ReadError> {
        let operations = txn::branch(txn, first.succeeded);
        let (mut answers, mut written) = (Vec::new(), BTreeSet::new());
        for operation in operations {
            let read = |range: Range| {
                let is_before = first.changed && !written.contains(&range.range.key);
                let revision = first.revision - i64::from(is_before);
                let revision = if mutant!(ONCE_915_REPEAT_READS_AGAIN) { 0 } else { revision };
                self.reader(self.meta.revision).range(&Range { revision, ..range })
            };
            answers.push(match operation {
                TxnOp::Range(range) if range.range.is_single() && range.revision == 0 => {
                    Answer::Range(read(range.clone())?)
                }
                TxnOp::Put(put) if !put.prev_kv => {
                    written.insert(put.key.clone());
                    Answer::Put { prev: None }
                }
                TxnOp::Delete(delete) if delete.range.is_single() && !delete.prev_kv => {
                    let deleted = match operations.len() {
                        1 => first.changed.into(),
                        _ => read(Range { range: delete.range.clone(), ..Range::default() })?.count,
                    };
                    written.insert(delete.range.key.clone());
                    Answer::Delete { deleted, prev: Vec::new() }
                }
                TxnOp::Range(_) | TxnOp::Put(_) | TxnOp::Delete(_) | TxnOp::Txn(_) => {
                    return Err(StoreError::OperationForgotten.into());
                }
            });
        }
        Ok(answers)
    }
}

impl<V: EngineRead> View<V> {
    /// The state refuses new operation ids up to this sequence: see [`Once`].
    ///
    /// # Errors
    /// When the engine fails.
    pub fn forgotten_sequence(&self) -> Result<u64, EngineError> {
        load_forgotten(self.engine())
    }
}
