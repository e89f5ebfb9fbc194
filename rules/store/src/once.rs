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
}

/// The checksum of a user's name, and a client of that user.
type Owner = (u64, u64);

/// An operation id with its user. The other fields are those of [`Once`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs)]
pub struct OperationId {
    /// The checksum of the user's name; 0 without a user.
    pub user: u64,
    pub client: u64,
    pub sequence: u64,
    pub received: u64,
    pub request: u64,
}

impl OperationId {
    /// The id of a caller's write.
    pub fn new(caller: &Caller, once: &Once) -> OperationId {
        let user = match &caller.user {
            User::Named(name) if !mutant!(ONCE_911_USERS_SHARE_IDS) => checksum(name),
            User::Named(_) | User::Nobody | User::Member => 0,
        };
        let Once { client, sequence, received, request, .. } = *once;
        OperationId { user, client, sequence, received, request }
    }

    fn owner(&self) -> Owner {
        (self.user, self.client)
    }
}

/// The last write of a client.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct OperationRecord {
    /// Its id. The time at which it was received is not stored.
    pub id: OperationId,
    /// The revision of the state after the write; 0 for a write to several shards.
    pub revision: i64,
    /// The write has made that revision.
    pub changed: bool,
    /// The conditions of the write held.
    pub succeeded: bool,
    /// In a shard, bit `n` says that operation `n` has deleted a key. Keys leave a shard without their history, so a repeat cannot read the answer there.
    pub deleted: Option<u128>,
}

impl OperationRecord {
    /// The record of a write to a shard.
    pub fn new(id: OperationId, answer: &Answer, revision: i64, changed: bool) -> OperationRecord {
        let answers = if let Answer::Txn { answers, .. } = answer { &answers[..] } else { &[] };
        let has_deleted = |answer: &Answer| matches!(answer, Answer::Delete { deleted: 1.., .. });
        let bits = (0..128).zip(answers).filter(|(_, answer)| has_deleted(answer));
        let deleted = Some(bits.map(|(bit, _)| 1 << bit).sum());
        let succeeded = !matches!(answer, Answer::Txn { succeeded: false, .. });
        OperationRecord { id, revision, changed, succeeded, deleted }
    }

    /// The answer that a transaction got in a sharded keyspace. If its conditions did not hold, the answer has no results.
    ///
    /// # Errors
    /// [`StoreError::OperationForgotten`] if the answer has values or counts, which the record does not keep.
    pub fn answer(&self, txn: &Txn) -> Result<Answer, StoreError> {
        let of = |(bit, operation): (u32, &TxnOp)| match operation {
            TxnOp::Put(put) if !put.prev_kv => Some(Answer::Put { prev: None }),
            TxnOp::Delete(delete) if delete.range.is_single() && !delete.prev_kv => {
                let deleted = (self.deleted?.checked_shr(bit)? & 1) as i64;
                Some(Answer::Delete { deleted, prev: Vec::new() })
            }
            TxnOp::Range(_) | TxnOp::Put(_) | TxnOp::Delete(_) | TxnOp::Txn(_) => None,
        };
        let answers = (0..).zip(txn::branch(txn, self.succeeded)).map(of).collect::<Option<_>>();
        let answers = answers.or((!self.succeeded && !self.changed).then(Vec::new));
        let answers = answers.ok_or(StoreError::OperationForgotten)?;
        Ok(Answer::Txn { succeeded: self.succeeded, answers })
    }

    fn to_bytes(self) -> Vec<u8> {
        let numbers = [self.id.sequence, self.id.request, self.revision as u64];
        let flags = [u8::from(self.changed), u8::from(self.succeeded)];
        let mut bytes = [numbers.map(u64::to_be_bytes).as_flattened(), &flags].concat();
        bytes.extend(self.deleted.into_iter().flat_map(u128::to_be_bytes));
        bytes
    }

    fn from_bytes((user, client): Owner, bytes: &[u8]) -> Option<OperationRecord> {
        let deleted = match bytes.get(26..)? {
            [] => None,
            bits => Some(u128::from_be_bytes(bits.try_into().ok()?)),
        };
        let (sequence, request) = (read_u64(bytes, 0), read_u64(bytes, 8));
        Some(OperationRecord {
            id: OperationId { user, client, sequence, received: 0, request },
            revision: read_i64(bytes, 16),
            changed: bytes[24] == 1,
            succeeded: bytes[25] == 1,
            deleted,
        })
    }
}

fn age(sequence: u64, now: u64) -> Duration {
    Duration::from_micros(now.saturating_sub(sequence))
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
    records: BTreeMap<Owner, OperationRecord>,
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
            let owner = (key.len() == 18).then(|| (read_u64(&key, 2), read_u64(&key, 10)));
            let owner = owner.ok_or_else(malformed)?;
            let record = OperationRecord::from_bytes(owner, &value).ok_or_else(malformed)?;
            all.by_sequence.insert((record.id.sequence, owner));
            all.records.insert(owner, record);
        }
        Ok(all)
    }

    /// All records, and the greatest sequence of a dropped one.
    pub fn export(&self) -> (Vec<OperationRecord>, u64) {
        (self.records.values().copied().collect(), self.forgotten)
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
        let id = OperationId::new(caller, once);
        let first = self.first_attempt(&id);
        if matches!(first, Ok(Some(_)) | Err(ReadError::Store(StoreError::OperationReused))) {
            self.authorize(caller, &once.action)?;
        }
        if let Some(first) = first? {
            return Ok((self.first_answer(&once.action, &first)?, first.revision));
        }
        let before = self.meta.revision;
        let answer = self.perform(term, caller, &once.action)?;
        let mut record =
            OperationRecord::new(id, &answer, self.meta.revision, self.meta.revision > before);
        record.deleted = record.deleted.filter(|_| self.shard.has_map());
        if record.succeeded || !mutant!(ONCE_914_REFUSAL_NOT_RECORDED) {
            self.record_operation(record)?;
        }
        Ok((answer, self.meta.revision))
    }

    /// The record of an earlier attempt with this id; `None` if there was certainly no such attempt.
    pub(crate) fn first_attempt(
        &mut self,
        id: &OperationId,
    ) -> Result<Option<OperationRecord>, ReadError> {
        self.drop_operations(id.received, 0)?;
        let last = self.operations.records.get(&id.owner()).copied();
        if let Some(first) = last.filter(|last| last.id.sequence == id.sequence) {
            let is_same = first.id.request == id.request;
            return if is_same { Ok(Some(first)) } else { Err(StoreError::OperationReused.into()) };
        }
        let is_replaced = last.is_some_and(|last| last.id.sequence > id.sequence)
            && !mutant!(ONCE_912_LATE_ATTEMPT_APPLIED);
        let is_dropped =
            id.sequence <= self.operations.forgotten && !mutant!(ONCE_913_TRUSTS_CLOCKS);
        if is_replaced || is_dropped || age(id.sequence, id.received) > Once::REPEATABLE {
            return Err(StoreError::OperationForgotten.into());
        }
        Ok(None)
    }

    /// Replaces the record of a client.
    pub(crate) fn record_operation(&mut self, record: OperationRecord) -> Result<(), EngineError> {
        self.set_operation(record.id.owner(), Some(record));
        self.drop_operations(record.id.received, 0)
    }

    /// Adds the records of another shard, unless newer ones are known.
    pub(crate) fn import_operations(
        &mut self,
        records: &[OperationRecord],
        forgotten: u64,
    ) -> Result<(), EngineError> {
        for record in records {
            let known = self.operations.records.get(&record.id.owner());
            if known.is_none_or(|known| known.id.sequence < record.id.sequence) {
                self.set_operation(record.id.owner(), Some(*record));
            }
        }
        self.drop_operations(0, forgotten)
    }

    /// Drops the records that have expired at the time `now`, and the oldest ones above the limit. Unknown ids up to `forgotten` are refused from now on.
    fn drop_operations(&mut self, now: u64, forgotten: u64) -> Result<(), EngineError> {
        let before = self.operations.forgotten;
        self.operations.forgotten = before.max(forgotten);
        while let Some(&(sequence, owner)) = self.operations.by_sequence.first()
            && (age(sequence, now) > Once::REPEATABLE + Once::AHEAD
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
    fn set_operation(&mut self, owner: Owner, new: Option<OperationRecord>) {
        let Operations { records, by_sequence, .. } = &mut self.operations;
        let stored = |it: OperationRecord| OperationRecord {
            id: OperationId { received: 0, ..it.id },
            ..it
        };
        let old = match new {
            Some(new) => records.insert(owner, stored(new)),
            None => records.remove(&owner),
        };
        if let Some(old) = old {
            by_sequence.remove(&(old.id.sequence, owner));
        }
        by_sequence.extend(new.map(|new| (new.id.sequence, owner)));
        let (key, [old, new]) = (engine_key(owner), [old, new].map(|it| Some(it?.to_bytes())));
        self.update_total(&key, old.as_deref(), new.as_deref());
        match new {
            Some(value) => self.engine.put(&key, &value),
            None => self.engine.delete(&key),
        }
    }

    /// The answer that the action got when it was applied.
    fn first_answer(&self, action: &Action, first: &OperationRecord) -> Result<Answer, ReadError> {
        let OperationRecord { changed, succeeded, .. } = *first;
        match action {
            Action::Put(put) if !put.prev_kv => Ok(Answer::Put { prev: None }),
            Action::Delete(delete) if delete.range.is_single() && !delete.prev_kv => {
                Ok(Answer::Delete { deleted: changed.into(), prev: Vec::new() })
            }
            Action::Txn(txn) if first.deleted.is_some() => Ok(first.answer(txn)?),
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
    fn first_answers(&self, txn: &Txn, first: &OperationRecord) -> Result<Vec<Answer>, ReadError> {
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
