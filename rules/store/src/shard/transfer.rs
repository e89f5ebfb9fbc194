//! Moves keys between shards. A move is a transaction of all shards that changes their map together with the keys.

use super::state::{Barrier, MAP, barrier_key, decoded};
use super::{Codec, Departure, Intent, Reply, Serial, ShardError, TransactionId, Transfer, tag};
use crate::applier::Applier;
use crate::engine::{Engine, EngineError, EngineRead};
use crate::layout::ATTACHED;
use crate::{Delete, GuardTable, KeyRange, KeyValue, LargeRevision, Put, TxnOp};
use bytes::Bytes;
use quorate_base::mutant;
use std::collections::BTreeSet;

fn put_of(pair: &KeyValue) -> Put {
    Put { key: pair.key.clone(), value: pair.value.clone(), ..Put::default() }
}

fn delete_of(key: &Bytes) -> Delete {
    Delete { range: KeyRange::single(key.clone()), prev_kv: false }
}

impl Transfer {
    pub(super) fn changes(&self) -> impl Iterator<Item = TxnOp> {
        let leaving = self.leaving.iter().map(delete_of).map(TxnOp::Delete);
        leaving.chain(self.arriving.iter().map(put_of).map(TxnOp::Put))
    }
}

/// The tags in a range that have a guard, or a key with a lease.
pub(super) fn pinned<R: EngineRead>(
    engine: &R,
    guards: &GuardTable,
    range: &KeyRange,
) -> Result<Vec<Bytes>, EngineError> {
    let leased = engine.range(&[ATTACHED], Some(&[ATTACHED + 1]));
    let leased = leased.map(|pair| pair.map(|(key, _)| key.slice(9..)));
    let mut tags = BTreeSet::new();
    for key in leased.chain(guards.keys().cloned().map(Ok)) {
        tags.extend(tag(&key?).map(Bytes::copy_from_slice));
    }
    Ok(tags.into_iter().filter(|tag| KeyRange::prefix(tag.clone()).overlaps(range)).collect())
}

impl<E: Engine> Applier<E> {
    /// Refuses a move that was planned with another map. A shard that has no keys by its own map may have missed moves.
    pub(super) fn check_epoch(&self, epoch: u64) -> Result<(), ShardError> {
        let own = self.shard.map.epoch;
        if own == epoch || own < epoch && !self.shard.is_used() || mutant!(SHARD_978_STALE_MOVE) {
            return Ok(());
        }
        Err(ShardError::WrongShard(self.shard.map.clone()))
    }

    pub(super) fn departure(&self, range: &KeyRange) -> Result<Departure, EngineError> {
        let pinned = pinned(&self.engine, self.guards.table(), range)?;
        let (operations, forgotten) = self.operations.export();
        Ok(Departure { pinned, operations, forgotten })
    }

    pub(super) fn stage(
        &mut self,
        id: TransactionId,
        serial: Serial,
        transfer: &Transfer,
    ) -> Result<Reply, EngineError> {
        let intent = self.shard.intent(id).filter(|intent| intent.holder.serial == serial);
        let Some(intent) = intent else { return Ok(Reply::Gone) };
        self.set_intent(Intent { transfer: Some(transfer.clone()), ..Intent::clone(intent) })?;
        Ok(Reply::Done)
    }

    /// Applies a committed move.
    pub(super) fn transfer(&mut self, transfer: &Transfer) -> Result<(), EngineError> {
        let Transfer { index, map, leaving, arriving, operations, forgotten, .. } = transfer;
        if map.epoch == 0 {
            return Ok(());
        }
        let before = self.meta.revision;
        if transfer.revision > before && !mutant!(SHARD_974_VERSIONS_REPEAT) {
            self.meta.revision = transfer.revision;
            self.batch_events.unlisted.push(LargeRevision::skipped_to(transfer.revision));
        }
        let mut revision = self.next_revision();
        for key in leaving {
            self.delete(&mut revision, &delete_of(key))?;
        }
        for pair in arriving {
            self.put_as(&mut revision, &put_of(pair), self.current(&pair.key)?, Some(pair))?;
        }
        self.advance(revision);
        if !mutant!(SHARD_973_OPERATION_IDS_STAY) {
            self.import_operations(operations, *forgotten)?;
        }
        let barrier = Barrier { before, last: self.meta.revision, count: map.count() };
        self.set(&barrier_key(map.epoch), Some(&barrier.encode()))?;
        self.drop_barriers()?;
        self.set(&MAP, Some(&(*index, map.clone()).encode()))?;
        let shard = self.shard_mut();
        (shard.index, shard.map) = (*index, map.clone());
        Ok(())
    }

    /// Deletes the barriers before the oldest epoch that has uncompacted changes.
    fn drop_barriers(&mut self) -> Result<(), EngineError> {
        let mut compacted = Vec::new();
        for pair in self.engine.range(&barrier_key(0), Some(&barrier_key(u64::MAX))) {
            let (key, record) = pair?;
            if decoded::<Barrier>(record)?.last >= self.meta.compacted {
                break;
            }
            compacted.push(key);
        }
        compacted.pop();
        compacted.iter().try_for_each(|key| self.set(key, None))
    }
}
