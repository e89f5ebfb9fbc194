//! Applies the steps of transactions, and checks the ordinary commands of a shard against its locks.

use super::state::{DECISION, FLOOR, INTENT, key_of, written};
use super::{
    Codec, Decision, Holder, Intent, Lock, Prepare, Reply, Serial, Shard, ShardError, ShardSet,
    Share, Step, TransactionId, Transfer, Vote, tag,
};
use crate::applier::Applier;
use crate::engine::{Engine, EngineError};
use crate::reader::ReadError;
use crate::touch;
use crate::{
    Action, Answer, Fence, GuardChange, KeyRange, OperationId, OperationRecord, StoreError, Txn,
    TxnOp,
};
use bytes::Bytes;
use quorate_base::mutant;
use std::sync::Arc;

impl From<ShardError> for ReadError {
    fn from(error: ShardError) -> ReadError {
        ReadError::Store(error.into())
    }
}

/// Turns a refusal into a reply.
pub(super) fn replied(result: Result<Reply, ReadError>) -> Result<Reply, EngineError> {
    match result {
        Ok(reply) => Ok(reply),
        Err(ReadError::Store(error)) => Ok(Reply::Refused(error)),
        Err(ReadError::Engine(error)) => Err(error),
    }
}

/// The keys of the puts with leases, in all branches.
fn leased<'a>(operations: &'a [TxnOp], keys: &mut Vec<&'a Bytes>) {
    for operation in operations {
        match operation {
            TxnOp::Put(put) if put.lease != 0 => keys.push(&put.key),
            TxnOp::Txn(txn) => [&txn.success, &txn.failure].iter().for_each(|it| leased(it, keys)),
            TxnOp::Put(_) | TxnOp::Range(_) | TxnOp::Delete(_) => {}
        }
    }
}

impl<E: Engine> Applier<E> {
    /// Refuses a command whose keys are locked or belong to another shard.
    pub(crate) fn check_shard(&self, action: &Action) -> Result<(), ReadError> {
        if !self.shard.has_map() {
            return Ok(());
        }
        // A lease or a guard keeps all keys of its tag in this shard. So the shard must own all of them, and no move may be under way.
        let (mut locks, mut pinning) = (Vec::new(), Vec::new());
        match action {
            Action::Put(put) if put.lease != 0 => pinning.push(&put.key),
            Action::Txn(txn) => {
                [&txn.success, &txn.failure].iter().for_each(|it| leased(it, &mut pinning));
            }
            Action::Guard(GuardChange::Set { prefix, lock }) if tag(prefix) == tag(lock) => {
                pinning.push(prefix);
            }
            Action::Guard(GuardChange::Set { .. }) => return Err(ShardError::NeedsTag.into()),
            Action::LeaseRevoke { .. } if mutant!(SHARD_979_EXPIRY_IGNORES_LOCKS) => {}
            Action::LeaseRevoke { id, .. } => {
                let keys = crate::lease::load_keys(&self.engine, *id)?;
                locks.extend(keys.into_iter().map(KeyRange::single).map(Lock::exclusive));
            }
            _other => {}
        }
        for key in pinning {
            let tag = key.slice_ref(tag(key).ok_or(ShardError::NeedsTag)?);
            locks.push(Lock::shared(KeyRange::prefix(tag)));
        }
        let Ok(()) = touch::visit(action, &mut |touch| Lock::collect(touch, &mut locks));
        if locks.is_empty() { Ok(()) } else { Ok(self.shard.admit(&locks)?) }
    }

    pub(crate) fn perform_steps(&mut self, steps: &[Step]) -> Result<Answer, EngineError> {
        let mut replies = Vec::with_capacity(steps.len());
        for (number, step) in (0..).zip(steps) {
            replies.push(replied(self.step(step, (self.meta.applied_index, number)))?);
        }
        Ok(Answer::Shard(replies))
    }

    fn step(&mut self, step: &Step, serial: Serial) -> Result<Reply, ReadError> {
        Ok(match step {
            Step::Apply { txn, fences, operation } => self.apply_alone(txn, fences, *operation)?,
            Step::Prepare(prepare) => Reply::Vote(Box::new(self.prepare(prepare, serial)?)),
            Step::Stage { id, serial, transfer } => self.stage(*id, *serial, transfer)?,
            Step::Decide { id, shares, operation } => self.decide(*id, shares, *operation)?,
            Step::Inquire { id } => self.inquire(*id)?,
            Step::Finish { id, share } => self.finish(*id, share.as_ref()).map(|()| Reply::Done)?,
            Step::Forget { id } => self.set_decision(*id, None).map(|()| Reply::Done)?,
            Step::Recall { key, operation } => self.recall(key, operation)?,
        })
    }

    fn recall(&mut self, key: &Bytes, operation: &OperationId) -> Result<Reply, ReadError> {
        if let Some(first) = self.first_attempt(operation)? {
            return Ok(Reply::Repeated(first));
        }
        // If a move holds the key, another shard may have the record already.
        let mut moves = self.shard.intents.iter().filter(|intent| intent.transfer.is_some());
        if let Some(intent) = moves.find(|it| it.locks.iter().any(|lock| lock.range.contains(key)))
        {
            return Err(ShardError::Locked(intent.holder).into());
        }
        let locks = [Lock::shared(KeyRange::single(key.clone()))];
        self.shard.check_owner(&locks, ShardSet::default())?;
        Ok(Reply::Done)
    }

    fn apply_alone(
        &mut self,
        txn: &Txn,
        fences: &[Fence],
        operation: Option<OperationId>,
    ) -> Result<Reply, ReadError> {
        if let Some(id) = &operation
            && let Some(first) = self.first_attempt(id)?
        {
            return Ok(Reply::Repeated(first));
        }
        let (locks, before) = (Lock::of_txn(txn), self.meta.revision);
        match self.shard.admit(&locks) {
            Err(ShardError::Locked(_)) if mutant!(SHARD_977_WRITE_IGNORES_LOCKS) => {}
            admitted => admitted?,
        }
        self.refuse_by_alarms(true, touch::txn_puts(txn))?;
        let answer = self.txn(fences, txn)?;
        if let Some(id) = operation {
            let changed = self.meta.revision > before;
            self.record_operation(OperationRecord::new(id, &answer, self.meta.revision, changed))?;
        }
        Ok(Reply::Applied(answer, self.meta.revision))
    }

    fn prepare(&mut self, prepare: &Prepare, serial: Serial) -> Result<Vote, ReadError> {
        let Prepare { holder, is_home, queues, part, fences, moves } = prepare;
        let known = self.shard.intent(holder.id).map(|intent| intent.holder.serial);
        if known.is_none() && *is_home && holder.id.number <= self.shard.floor {
            return Err(ShardError::TooLate(self.shard.floor).into());
        }
        self.reader(self.meta.revision).check_required(&self.shard, part)?;
        let mut locks = part.locks();
        // The holder of a lock must not change between the check of its token and the commit.
        let guarded = part.writes.iter().filter_map(written);
        locks.extend(guarded.flat_map(|range| self.guards.queues_of(&range)).map(Lock::shared));
        locks.extend(moves.iter().map(|(_, range)| Lock::exclusive(range.clone())));
        let is_free = self.shard.check_locks(&locks, known, moves.is_some());
        if is_free.is_ok() {
            match moves {
                None => self.shard.check_owner(&locks, part.shards)?,
                Some((epoch, _)) => self.check_epoch(*epoch)?,
            }
        }
        let serial = known.unwrap_or(serial);
        if known.is_none() && (is_free.is_ok() || *queues) {
            locks.retain(|lock| lock.is_exclusive || !mutant!(SHARD_961_READ_LOCKS_RELEASED_EARLY));
            let (holder, writes) = (Holder { serial, ..*holder }, part.writes.clone());
            let transfer = moves.as_ref().map(|_| Transfer::default());
            self.set_intent(Intent { holder, locks, writes, transfer })?;
        }
        is_free?;
        let mut vote = Vote { serial, ..self.reader(self.meta.revision).vote(part)? };
        for write in &part.writes {
            vote.refusals.push(self.refusal(write, fences)?);
        }
        vote.departure = moves.as_ref().map(|(_, range)| self.departure(range)).transpose()?;
        Ok(vote)
    }

    /// Why a write cannot be applied. The result holds as long as the transaction has its locks.
    fn refusal(&self, write: &TxnOp, fences: &[Fence]) -> Result<Option<StoreError>, EngineError> {
        let by_put = match write {
            // The lease could end before the commit.
            TxnOp::Put(put) if put.lease != 0 => Err(ShardError::NeedsTag.into()),
            TxnOp::Put(put) if put.ignore_value || put.ignore_lease => {
                self.check_put(put, self.current(&put.key)?.is_some())
            }
            _other => Ok(()),
        };
        let by_alarms = self.refuse_by_alarms(true, matches!(write, TxnOp::Put(_)));
        let by_guards = written(write).map_or(Ok(()), |range| self.guards.check(fences, &range));
        Ok(by_alarms.and(by_guards).and(by_put).err())
    }

    fn decide(
        &mut self,
        id: TransactionId,
        shares: &[Share],
        operation: Option<OperationRecord>,
    ) -> Result<Reply, ReadError> {
        let Some(own) = shares.first() else { return Ok(Reply::Gone) };
        match self.shard.decisions.get(&id).map(|decision| &**decision) {
            Some(Decision::Committed(shares, at)) => {
                return Ok(Reply::Committed(shares.clone(), *at));
            }
            Some(Decision::Aborted(serial)) if *serial == own.serial => return Ok(Reply::Aborted),
            Some(Decision::Aborted(_)) | None => {}
        }
        let first = operation.map_or(Ok(None), |operation| self.first_attempt(&operation.id));
        if first != Ok(None) {
            self.finish(id, None)?;
            return Ok(first?.map_or(Reply::Gone, Reply::Repeated));
        }
        // Only a transaction that still has its locks in the home can commit.
        if self.shard.intent(id).is_none_or(|intent| intent.holder.serial != own.serial) {
            return Ok(Reply::Gone);
        }
        self.finish(id, Some(own))?;
        let at = self.meta.revision;
        self.set_decision(id, Some(Decision::Committed(shares.to_vec(), at)))?;
        if let Some(operation) = operation.filter(|_| !mutant!(SHARD_964_OUTCOME_FORGOTTEN)) {
            let revision = if shares.len() == 1 { at } else { 0 };
            self.record_operation(OperationRecord { revision, ..operation })?;
        }
        Ok(Reply::Committed(shares.to_vec(), at))
    }

    fn inquire(&mut self, id: TransactionId) -> Result<Reply, EngineError> {
        if let Some(Decision::Committed(shares, at)) = self.shard.decisions.get(&id).map(|it| &**it)
            && !mutant!(SHARD_962_ABORT_AFTER_COMMIT)
        {
            return Ok(Reply::Committed(shares.clone(), *at));
        }
        // The prepare may still be on its way.
        if self.shard.floor < id.number && !mutant!(SHARD_965_ABORT_NOT_RECORDED) {
            self.shard_mut().floor = id.number;
            self.set(&FLOOR, Some(&id.number.encode()))?;
        }
        if let Some(serial) = self.shard.intent(id).map(|intent| intent.holder.serial) {
            self.finish(id, None)?;
            self.set_decision(id, Some(Decision::Aborted(serial)))?;
        }
        Ok(Reply::Aborted)
    }

    /// Removes an intent. Its writes are applied if the share belongs to it: a late copy of a prepare makes an intent with another serial.
    fn finish(&mut self, id: TransactionId, share: Option<&Share>) -> Result<(), EngineError> {
        let Some(intent) = self.shard.intent(id).cloned() else { return Ok(()) };
        self.shard_mut().intents.retain(|other| other.holder.id != id);
        self.set(&key_of(INTENT, id), None)?;
        let is_own = |share: &&Share| {
            share.serial == intent.holder.serial || mutant!(SHARD_971_LATE_PREPARE_APPLIED)
        };
        let Some(share) = share.filter(is_own) else { return Ok(()) };
        if let Some(transfer) = &intent.transfer {
            return self.transfer(transfer);
        }
        let mut revision = self.next_revision();
        for write in intent.changes(share) {
            match write {
                TxnOp::Put(put) => _ = self.put(&mut revision, &put, self.current(&put.key)?)?,
                TxnOp::Delete(delete) => _ = self.delete(&mut revision, &delete)?,
                TxnOp::Range(_) | TxnOp::Txn(_) => {}
            }
        }
        self.advance(revision);
        Ok(())
    }

    pub(super) fn shard_mut(&mut self) -> &mut Shard {
        Arc::make_mut(&mut self.shard)
    }

    /// Adds an intent at the end of the queue, or replaces one in its place.
    pub(super) fn set_intent(&mut self, intent: Intent) -> Result<(), EngineError> {
        self.set(&key_of(INTENT, intent.holder.id), Some(&intent.encode()))?;
        let intents = &mut self.shard_mut().intents;
        match intents.iter_mut().find(|known| known.holder.id == intent.holder.id) {
            Some(known) => *known = Arc::new(intent),
            None => intents.push(Arc::new(intent)),
        }
        Ok(())
    }

    fn set_decision(
        &mut self,
        id: TransactionId,
        new: Option<Decision>,
    ) -> Result<(), EngineError> {
        self.set(&key_of(DECISION, id), new.as_ref().map(Codec::encode).as_deref())?;
        match new {
            Some(decision) => self.shard_mut().decisions.insert(id, Arc::new(decision)),
            None => self.shard_mut().decisions.remove(&id),
        };
        Ok(())
    }
}
