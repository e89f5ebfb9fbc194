//! Lists the keys that a request reads and writes, by one recursive visit of its operations.
//!
//! Permissions, guards, the audit log and request validation all use this visit, so that no user of
//! it can miss an operation that another one sees. It implements contract items 64 and 65:
//! | operation | access |
//! |---|---|
//! | put | WRITE on its key; WRITE on all keys of its lease; READ on its key for `prev_kv` |
//! | delete | WRITE on its range; READ on its range for `prev_kv` |
//! | range, compare | READ on its range |
//! | transaction | that of its compares, then of both branches, including nested transactions |
//! | revoke of a lease | WRITE on all of its keys |

use crate::{Action, Compare, Delete, KeyRange, Put, Txn, TxnOp};

/// A key range borrowed from a request: see [`KeyRange`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Span<'a> {
    /// First key.
    pub key: &'a [u8],
    /// Exclusive end, with etcd's two special values.
    pub end: &'a [u8],
}

impl<'a> Span<'a> {
    /// A single key.
    pub fn key(key: &'a [u8]) -> Span<'a> {
        Span { key, end: &[] }
    }

    /// True when the range has no upper end.
    pub fn is_unbounded(self) -> bool {
        self.end == [0]
    }
}

impl<'a> From<&'a KeyRange> for Span<'a> {
    fn from(range: &'a KeyRange) -> Span<'a> {
        Span { key: &range.key, end: &range.end }
    }
}

/// The permission that an access needs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[allow(missing_docs)]
pub enum Right {
    Read,
    Write,
}

/// The operation that accesses the keys.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs)]
pub enum By {
    Put,
    Delete,
    Range,
    Compare,
}

/// One access.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs)]
pub enum Touch<'a> {
    /// An access to keys that the request names.
    Keys { span: Span<'a>, right: Right, by: By },
    /// WRITE on every key that is attached to the lease when the request is applied.
    LeaseKeys { id: i64 },
}

/// Calls `see` for every access of an action, in a fixed order, until `see` fails.
///
/// # Errors
/// The error of `see`.
pub fn visit<'a, E>(
    action: &'a Action,
    see: &mut impl FnMut(Touch<'a>) -> Result<(), E>,
) -> Result<(), E> {
    match action {
        Action::Put(put) => visit_put(put, see),
        Action::Delete(delete) => visit_delete(delete, see),
        Action::Txn(txn) => visit_txn(txn, see),
        Action::Once(once) => visit(&once.action, see),
        Action::LeaseRevoke { id, .. } => see(Touch::LeaseKeys { id: *id }),
        Action::Compact { .. }
        | Action::LeaseGrant { .. }
        | Action::LeaseCheckpoint { .. }
        | Action::Alarm { .. }
        | Action::Guard(_)
        | Action::Member(_)
        | Action::Auth(_)
        | Action::Downgrade(_)
        | Action::Ids(_)
        | Action::HistoryId(_)
        | Action::Shard(_)
        | Action::Keyspace(_)
        | Action::AuditCheckpoint { .. } => Ok(()),
    }
}

/// [`visit`] for a transaction that is not part of an action.
///
/// # Errors
/// The error of `see`.
pub fn visit_txn<'a, E>(
    txn: &'a Txn,
    see: &mut impl FnMut(Touch<'a>) -> Result<(), E>,
) -> Result<(), E> {
    for Compare { range, .. } in &txn.compares {
        see(Touch::Keys { span: range.into(), right: Right::Read, by: By::Compare })?;
    }
    for op in txn.success.iter().chain(&txn.failure) {
        match op {
            TxnOp::Range(range) => {
                let span = (&range.range).into();
                see(Touch::Keys { span, right: Right::Read, by: By::Range })?;
            }
            TxnOp::Put(put) => visit_put(put, see)?,
            TxnOp::Delete(delete) => visit_delete(delete, see)?,
            TxnOp::Txn(nested) => visit_txn(nested, see)?,
        }
    }
    Ok(())
}

fn visit_put<'a, E>(
    put: &'a Put,
    see: &mut impl FnMut(Touch<'a>) -> Result<(), E>,
) -> Result<(), E> {
    let span = Span::key(&put.key);
    see(Touch::Keys { span, right: Right::Write, by: By::Put })?;
    if put.lease != 0 {
        // A caller who may not revoke the lease must not attach keys to it either.
        see(Touch::LeaseKeys { id: put.lease })?;
    }
    if put.prev_kv {
        see(Touch::Keys { span, right: Right::Read, by: By::Put })?;
    }
    Ok(())
}

fn visit_delete<'a, E>(
    delete: &'a Delete,
    see: &mut impl FnMut(Touch<'a>) -> Result<(), E>,
) -> Result<(), E> {
    let span = (&delete.range).into();
    see(Touch::Keys { span, right: Right::Write, by: By::Delete })?;
    if delete.prev_kv {
        see(Touch::Keys { span, right: Right::Read, by: By::Delete })?;
    }
    Ok(())
}

/// True when the action can take space: it contains a put, in whichever branch.
pub fn puts(action: &Action) -> bool {
    visit(action, &mut stop_at_put).is_err()
}

/// [`puts`] for a transaction that is not part of an action.
pub(crate) fn txn_puts(txn: &Txn) -> bool {
    visit_txn(txn, &mut stop_at_put).is_err()
}

fn stop_at_put(touch: Touch<'_>) -> Result<(), ()> {
    if matches!(touch, Touch::Keys { by: By::Put, .. }) { Err(()) } else { Ok(()) }
}
