//! Tells which log entries are so quick to apply that a turn of the core may do it.

use quorate_raft::Entry;
use quorate_store::proposal::Proposal;
use quorate_store::shard::{Prepare, Shard, Step};
use quorate_store::{Action, Compare, TxnOp};

/// The size of the largest small entry.
const MAX_BYTES: usize = 4 << 10;

/// True for a short command that names each key that it touches. Its work does not depend on the size of the state.
pub fn is_small(entry: &Entry, command: Option<&Proposal>, shard: &Shard) -> bool {
    let action = command.and_then(|command| command.effect.action());
    entry.payload.len() <= MAX_BYTES && action.is_some_and(|it| is_small_action(it, shard))
}

fn is_small_action(action: &Action, shard: &Shard) -> bool {
    match action {
        Action::Put(_) | Action::LeaseGrant { .. } => true,
        Action::Delete(delete) => delete.range.is_single(),
        Action::Txn(txn) => name_their_keys(&txn.compares, txn.success.iter().chain(&txn.failure)),
        Action::Once(once) => is_small_action(&once.action, shard),
        Action::Shard(steps) => steps.iter().all(|step| is_small_step(step, shard)),
        _others => false,
    }
}

fn is_small_step(step: &Step, shard: &Shard) -> bool {
    match step {
        Step::Apply { txn, .. } => {
            name_their_keys(&txn.compares, txn.success.iter().chain(&txn.failure))
        }
        Step::Prepare(prepare) => {
            let Prepare { part, moves, .. } = &**prepare;
            moves.is_none()
                && part.reads.iter().all(|read| read.range.is_single())
                && name_their_keys(&part.compares, &part.writes)
        }
        // These steps apply what an earlier entry has prepared.
        Step::Decide { id, .. } | Step::Finish { id, .. } => shard.intent(*id).is_none_or(|it| {
            let bytes = |write: &TxnOp| match write {
                TxnOp::Put(put) => put.key.len() + put.value.len(),
                TxnOp::Delete(delete) => delete.range.key.len(),
                TxnOp::Range(_) | TxnOp::Txn(_) => 0,
            };
            it.transfer.is_none()
                && name_their_keys(&[], &it.writes)
                && it.writes.iter().map(bytes).sum::<usize>() <= MAX_BYTES
        }),
        Step::Inquire { .. } | Step::Forget { .. } | Step::Recall { .. } => true,
        Step::Stage { .. } => false,
    }
}

fn name_their_keys<'a>(
    compares: &[Compare],
    operations: impl IntoIterator<Item = &'a TxnOp>,
) -> bool {
    let is_single = |operation: &TxnOp| match operation {
        TxnOp::Put(_) => true,
        TxnOp::Range(range) => range.range.is_single(),
        TxnOp::Delete(delete) => delete.range.is_single(),
        TxnOp::Txn(_) => false,
    };
    compares.iter().all(|compare| compare.range.is_single())
        && operations.into_iter().all(is_single)
}
