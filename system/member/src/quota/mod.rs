//! The limits of one keyspace, except for its rate.

pub mod usage;

use bytes::Bytes;
use quorate_host::{Host, View};
use quorate_store::{Action, Delete, KeyRange, Keyspace, Range, Txn, TxnOp, validate};
use std::sync::Arc;
use tonic::Status;
use usage::{Limit, Usage};

/// What a keyspace may hold. The default one has no such limits.
#[derive(Clone, Debug, Default)]
pub struct Quota {
    name: String,
    max_keys: u64,
    max_leases: u64,
    /// Most watchers at this member; 0 for the limit of the member.
    pub max_watchers: u64,
    /// Most bytes; 0 for no limit.
    pub max_bytes: u64,
    /// What the limits are compared with, and how often they refused something.
    pub usage: Arc<Usage>,
}

impl Quota {
    /// The limits in the settings of a keyspace.
    pub fn new(keyspace: &Keyspace, usage: Arc<Usage>) -> Quota {
        let settings = &keyspace.settings;
        Quota {
            name: keyspace.name.clone(),
            max_keys: settings.max_keys,
            max_leases: settings.max_leases,
            max_watchers: settings.max_watchers,
            max_bytes: settings.max_bytes,
            usage,
        }
    }

    /// The name of the keyspace; `None` for the default one.
    pub fn name(&self) -> Option<&str> {
        Some(self.name.as_str()).filter(|name| !name.is_empty())
    }

    /// Refuses a write after which there would be too much. Writes at the same moment do not see each other.
    pub fn check(&self, action: &Action, host: &Host) -> Result<(), Status> {
        if self.max_keys == 0 && self.max_leases == 0 && self.max_bytes == 0 {
            return Ok(());
        }
        let action = if let Action::Once(once) = action { &once.action } else { action };
        let view = host.view();
        let cost = validate::cost(action);
        if cost > 0 && self.max_bytes > 0 {
            self.judge(Limit::Bytes, view.size().total + cost, self.max_bytes)?;
        }
        if let Action::LeaseGrant { .. } = action
            && self.max_leases > 0
        {
            let leases = view.leases().map_err(|error| Status::internal(error.to_string()))?;
            self.judge(Limit::Leases, leases.len() as u64 + 1, self.max_leases)?;
        }
        let is_put = matches!(action, Action::Put(_));
        if self.max_keys == 0 || is_put && view.keys() < self.max_keys {
            return Ok(());
        }
        let added = if let Action::Put(put) = action {
            added_by_put(&view, &put.key, &[])
        } else if let Action::Txn(txn) = action {
            added_by_txn(&view, txn, &mut Vec::new())
        } else {
            0
        };
        match u64::try_from(added) {
            Ok(added @ 1..) => self.judge(Limit::Keys, view.keys() + added, self.max_keys),
            Ok(0) | Err(_) => Ok(()),
        }
    }

    /// Says why the keyspace may not have another watcher at this member, if its own limit is the reason.
    pub fn refuse_watcher(&self, open: u64) -> Option<String> {
        (self.max_watchers > 0 && open >= self.max_watchers).then(|| {
            self.usage.refused(Limit::Watchers).count();
            format!(
                "quorate: keyspace {:?} has {open} watchers at this member, its limit: watch on \
                 another member, or raise max_watchers",
                self.name
            )
        })
    }

    fn judge(&self, of: Limit, wanted: u64, limit: u64) -> Result<(), Status> {
        if wanted <= limit {
            return Ok(());
        }
        self.usage.refused(of).count();
        let what = of.name();
        let way_out = match of {
            Limit::Bytes => "delete keys and compact",
            Limit::Keys => "delete some",
            Limit::Leases => "revoke some",
            Limit::Watchers | Limit::Requests => "use another member",
        };
        Err(Status::resource_exhausted(format!(
            "quorate: keyspace {:?} would have {wanted} {what}, its limit is {limit}: {way_out}, or raise max_{what}",
            self.name
        )))
    }
}

fn count(view: &View, range: &KeyRange) -> i64 {
    let range = Range { range: range.clone(), count_only: true, ..Range::default() };
    view.range(&range).map_or(0, |found| found.count)
}

/// 1 for a key that is new, or that was deleted earlier in the same transaction, else 0.
fn added_by_put(view: &View, key: &Bytes, deleted: &[&KeyRange]) -> i64 {
    let range = KeyRange { key: key.clone(), ..KeyRange::default() };
    i64::from(deleted.iter().any(|range| range.contains(key)) || count(view, &range) == 0)
}

/// By how much a transaction raises the number of keys at most. Only one branch runs, so the one that adds more counts. `deleted` has the ranges that were deleted
/// earlier in the transaction. Of two deletes that overlap, only the first one counts.
fn added_by_txn<'a>(view: &View, txn: &'a Txn, deleted: &mut Vec<&'a KeyRange>) -> i64 {
    let before = deleted.clone();
    let branches = [&txn.success, &txn.failure].map(|ops| {
        let mut earlier = before.clone();
        let added: i64 = ops
            .iter()
            .map(|op| match op {
                TxnOp::Range(_) => 0,
                TxnOp::Put(put) => added_by_put(view, &put.key, &earlier),
                TxnOp::Delete(Delete { range, .. }) => {
                    let is_counted = earlier.iter().any(|other| other.overlaps(range));
                    earlier.push(range);
                    if is_counted { 0 } else { -count(view, range) }
                }
                TxnOp::Txn(nested) => added_by_txn(view, nested, &mut earlier),
            })
            .sum();
        deleted.extend(&earlier[before.len()..]);
        added
    });
    branches[0].max(branches[1])
}
