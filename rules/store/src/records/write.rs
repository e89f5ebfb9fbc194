//! Writes that leave records alone.

use super::{RECORDS, around, between, spans};
use crate::shard::Found;
use crate::{
    Action, Answer, Compare, CompareResult, CompareTarget, Delete, EngineRead, KeyRange, Put,
    Range, ReadError, Txn, TxnOp, View,
};

/// The head of the event log, as a range with that one key.
static LOG_HEAD: KeyRange = between(b"/quorate/streams/db/head", b"/quorate/streams/db/head\0");

/// The parts that a compare or a read has instead of this range; `None` if the range stays.
fn read_parts(range: &KeyRange) -> Option<Vec<KeyRange>> {
    spans(range).then(|| around(range, &RECORDS))
}

/// The same for a delete.
fn delete_parts(range: &KeyRange) -> Option<Vec<KeyRange>> {
    let has_head = || !range.is_single() && range.contains(&LOG_HEAD.key);
    read_parts(range).or_else(|| has_head().then(|| around(range, std::slice::from_ref(&LOG_HEAD))))
}

pub(super) fn has_parts(txn: &Txn) -> bool {
    txn.compares.iter().any(|compare| spans(&compare.range))
        || txn.success.iter().chain(&txn.failure).any(|operation| match operation {
            TxnOp::Put(_) => false,
            TxnOp::Range(read) => spans(&read.range),
            TxnOp::Delete(delete) => delete_parts(&delete.range).is_some(),
            TxnOp::Txn(nested) => has_parts(nested),
        })
}

/// True if an action must be proposed as the result of [`split`].
pub fn must_split<V: EngineRead>(view: &View<V>, action: &Action) -> bool {
    let has_parts = if let Action::Delete(delete) = action {
        delete_parts(&delete.range).is_some()
    } else {
        matches!(action, Action::Txn(txn) if has_parts(txn))
    };
    has_parts && view.has_services()
}

/// Keeps the operations on single keys from removing the head of the event log. A delete of the head finds no key, and a put attaches it
/// to no lease.
pub fn spare_log_head<V: EngineRead>(view: &View<V>, action: &mut Action) {
    fn of_put(put: &mut Put) {
        if put.key == LOG_HEAD.key {
            put.lease = 0;
        }
    }
    fn of_delete(Delete { range, .. }: &mut Delete) {
        if range.is_single() && range.key == LOG_HEAD.key {
            // No record has this key.
            range.key = LOG_HEAD.end.clone();
        }
    }
    fn of_txn(txn: &mut Txn) {
        for operation in txn.success.iter_mut().chain(&mut txn.failure) {
            match operation {
                TxnOp::Range(_) => {}
                TxnOp::Put(put) => of_put(put),
                TxnOp::Delete(delete) => of_delete(delete),
                TxnOp::Txn(nested) => of_txn(nested),
            }
        }
    }
    if !view.has_services() {
        return;
    }
    if let Action::Put(put) = action {
        of_put(put);
    } else if let Action::Delete(delete) = action {
        of_delete(delete);
    } else if let Action::Txn(txn) = action {
        of_txn(txn);
    } else if let Action::Once(once) = action {
        spare_log_head(view, &mut once.action);
    }
}

/// A delete or a transaction, as the only operation of a transaction.
fn wrapped(action: &Action) -> Txn {
    let operation = if let Action::Delete(delete) = action {
        TxnOp::Delete(delete.clone())
    } else if let Action::Txn(txn) = action {
        TxnOp::Txn(txn.clone())
    } else {
        unreachable!("only deletes and transactions have ranges")
    };
    Txn { success: vec![operation], ..Txn::default() }
}

/// The transaction that does what an action would do if the records that it spans did not exist.
///
/// # Errors
/// When the engine fails.
///
/// # Panics
/// Unless the action is a delete or a transaction, which [`must_split`] ensures.
pub fn split<V: EngineRead>(view: &View<V>, action: &Action) -> Result<Txn, ReadError> {
    let mut compares = Vec::new();
    let Txn { success, failure, .. } = split_txn(view, &wrapped(action), &mut compares)?;
    Ok(Txn { compares, success, failure })
}

/// The answer to an action, from the answer to its [`split`]. `None` if the view was too old: nothing has changed, and the action must be
/// split again.
///
/// # Panics
/// As [`split`].
pub fn join(action: &Action, answer: Answer) -> Option<Answer> {
    let Answer::Txn { mut answers, .. } = join_txn(&wrapped(action), answer)? else { return None };
    answers.pop()
}

/// Replaces the ranges of a transaction by their parts. The result is right while the compares hold that this adds to `assumed`.
pub(super) fn split_txn<V: EngineRead>(
    view: &View<V>,
    txn: &Txn,
    assumed: &mut Vec<Compare>,
) -> Result<Txn, ReadError> {
    let mut split = Txn::default();
    for compare in &txn.compares {
        let parts = compared_parts(view, compare, assumed)?.into_iter();
        split.compares.extend(parts.map(|range| Compare { range, ..compare.clone() }));
    }
    for (operations, parts) in
        [(&txn.success, &mut split.success), (&txn.failure, &mut split.failure)]
    {
        for operation in operations {
            match operation {
                TxnOp::Txn(nested) => parts.push(TxnOp::Txn(split_txn(view, nested, assumed)?)),
                TxnOp::Put(_) | TxnOp::Range(_) | TxnOp::Delete(_) => {
                    parts.extend(
                        operation_parts(operation).unwrap_or_else(|| vec![operation.clone()]),
                    );
                }
            }
        }
    }
    Ok(split)
}

/// The operations that replace a read or a delete; `None` if the operation stays.
fn operation_parts(operation: &TxnOp) -> Option<Vec<TxnOp>> {
    Some(match operation {
        TxnOp::Range(read) => {
            let of = |range| TxnOp::Range(Range { range, ..read.for_part() });
            read_parts(&read.range)?.into_iter().map(of).collect()
        }
        TxnOp::Delete(Delete { range, prev_kv }) => {
            let of = |range| TxnOp::Delete(Delete { range, prev_kv: *prev_kv });
            delete_parts(range)?.into_iter().map(of).collect()
        }
        TxnOp::Put(_) | TxnOp::Txn(_) => return None,
    })
}

/// The ranges on all of which a compare must hold.
fn compared_parts<V: EngineRead>(
    view: &View<V>,
    compare: &Compare,
    assumed: &mut Vec<Compare>,
) -> Result<Vec<KeyRange>, ReadError> {
    let Some(mut parts) = read_parts(&compare.range) else {
        return Ok(vec![compare.range.clone()]);
    };
    if compare.holds(Found::Nothing) {
        return Ok(parts);
    }
    // This compare fails on a range without keys. So an empty part counts only if all parts are empty.
    let mut filled = Vec::new();
    for part in &parts {
        let has_keys = view.page(part, 0, 0, 0)?.more;
        let result = if has_keys { CompareResult::Greater } else { CompareResult::Equal };
        assumed.push(Compare { range: part.clone(), result, target: CompareTarget::Version(0) });
        filled.extend(has_keys.then(|| part.clone()));
    }
    if !filled.is_empty() {
        parts = filled;
    }
    Ok(parts)
}

/// The answer to a transaction, from the answer to its parts; `None` if the two do not fit.
pub(super) fn join_txn(txn: &Txn, answer: Answer) -> Option<Answer> {
    let Answer::Txn { succeeded, answers } = answer else { return None };
    let mut answers = answers.into_iter();
    let join = |operation: &TxnOp| {
        let count = operation_parts(operation).map(|parts| parts.len());
        match (operation, count) {
            (TxnOp::Txn(nested), _) => join_txn(nested, answers.next()?),
            (TxnOp::Range(read), Some(count)) => {
                let found = |part| if let Answer::Range(it) = part { Some(it) } else { None };
                Some(Answer::Range(read.join_parts(answers.by_ref().take(count).filter_map(found))))
            }
            (TxnOp::Delete(_), Some(count)) => {
                let (mut deleted, mut prev) = (0, Vec::new());
                for part in answers.by_ref().take(count) {
                    let Answer::Delete { deleted: more, prev: pairs } = part else { return None };
                    deleted += more;
                    prev.extend(pairs);
                }
                Some(Answer::Delete { deleted, prev })
            }
            (TxnOp::Put(_), _) | (TxnOp::Range(_) | TxnOp::Delete(_), None) => answers.next(),
        }
    };
    let answers = crate::txn::branch(txn, succeeded).iter().map(join).collect::<Option<_>>()?;
    Some(Answer::Txn { succeeded, answers })
}
