//! The copy of the keys on which a transaction runs, and its commit.

use super::{MAX_BYTES, check_size, not_applied, stored};
use crate::redis::plan::Plan;
use crate::redis::steps::{Ended, Keys};
use crate::redis::{reads, writes};
use bytes::Bytes;
use quorate_base::mutant;
use quorate_eventual::{HybridStamp, NodeId};
use quorate_host::eventual::{Answer, ExpireIf, Expiry, KeyState, Operation, Value, time_of_day};
use quorate_host::{Ask, View};
use quorate_member::errors;
use quorate_member::errors::{mismatch, settled, unreadable};
use quorate_member::service::Service;
use quorate_resp::Reply;
use quorate_store::validate::MAX_LEASE_TTL;
use quorate_store::{
    Action, Compare, CompareResult, CompareTarget, Cursor, Delete, KeyRange, KeyValue, Polled, Put,
    Ring, StoreError, Txn, TxnOp, Watch,
};
use quorate_wire::failure;
use quorate_wire::native::v1::{Outcome, RedisWatch};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;
use tonic::Status;

/// One key of a transaction.
#[derive(Default)]
struct Entry {
    /// The pair in the view. All its numbers are 0 for an absent key.
    found: KeyValue,
    /// When the lease of that pair ends.
    found_expiry: Option<Duration>,
    state: Option<KeyState<Value>>,
    /// The number of operations so far, which orders them.
    operations: u32,
    is_written: bool,
}

impl Entry {
    fn apply(&mut self, operation: &Operation, now: Duration) -> Answer {
        self.operations += 1;
        let stamp = HybridStamp { wall: now, logical: self.operations, node: NodeId(1) };
        let (change, answer) =
            KeyState::update(self.state.as_ref(), operation, stamp.node, stamp, now);
        // These are the cases in which Redis counts a write differently, which matters to WATCH.
        self.is_written |= match (operation, &answer) {
            (Operation::AddMembers(_), Answer::Number(0)) => false,
            (Operation::Append(_), Answer::Number(_))
            | (Operation::GetAndExpire(Some(_)), Answer::Text(Some(_))) => true,
            _other => change.is_some(),
        };
        if let Some(change) = change {
            if let Some(state) = &mut self.state {
                state.merge(&change);
            } else {
                self.state = Some(change);
            }
        }
        answer
    }

    fn size(&self) -> usize {
        reads::size_of(self.state.as_ref())
    }
}

#[derive(Default)]
struct Entries {
    by_key: BTreeMap<Bytes, Entry>,
    /// The bytes of all values.
    size: usize,
}

/// The keys of a transaction.
pub struct Draft {
    /// Only one task uses a draft. The lock lets [`Keys`] change it through a shared reference.
    entries: Mutex<Entries>,
    /// The time of day for all commands of the transaction.
    now: Duration,
}

impl Draft {
    /// Copies keys from a view. With `needs_expiry`, the leader is asked when the leases of etcd clients end.
    pub async fn load(
        service: &Service,
        view: &View,
        keys: &BTreeSet<Bytes>,
        needs_expiry: bool,
    ) -> Result<Draft, Status> {
        let (now, mut entries) = (time_of_day(), Entries::default());
        for key in keys {
            let page = view.page(&KeyRange::single(key.clone()), 0, 1, MAX_BYTES);
            let mut entry = Entry::default();
            if let Some(found) = page.map_err(unreadable)?.kvs.pop() {
                entry.found_expiry = stored::expiry(&found);
                if needs_expiry && found.lease != 0 && entry.found_expiry.is_none() {
                    let left = service.host.ask(Ask::Remaining(found.lease)).await;
                    // The key exists until the lease is revoked.
                    let left = left.map_err(|failure| errors::failed(&failure))?.max(1);
                    entry.found_expiry = Some(now + Duration::from_secs(left.unsigned_abs()));
                }
                if let Answer::Refused(_) = entry.apply(&stored::decode(&found.value).1, now) {
                    entry.apply(&writes::put(found.value.clone(), Expiry::Never), now);
                }
                if let Some(at) = entry.found_expiry {
                    entry.apply(&Operation::Expire { at, only_if: ExpireIf::Always }, now);
                }
                // The commit deletes an expired key, so that a member with a slower clock cannot show the key again.
                entry.is_written = stored::is_expired(&found, now);
                entry.found = found;
            }
            entries.size += entry.size();
            check_size(entries.size)?;
            entries.by_key.insert(key.clone(), entry);
        }
        Ok(Draft { entries: Mutex::new(entries), now })
    }

    fn entries(&self) -> MutexGuard<'_, Entries> {
        self.entries.lock().expect("no holder of this lock panics")
    }

    /// The bytes of all values.
    pub fn size(&self) -> usize {
        self.entries().size
    }

    /// Whether a watched key was written or deleted, or has expired. An absent key counts as changed if its history was compacted.
    pub fn has_changed(&self, view: &View, watch: &RedisWatch) -> Result<bool, Status> {
        let found = self.entries().by_key[&watch.key].found.clone();
        if found.mod_revision != 0 {
            return Ok(found.mod_revision > watch.revision || stored::is_expired(&found, self.now));
        }
        if view.compacted() > watch.revision {
            return Ok(true);
        }
        let of_key = Watch { range: KeyRange::single(watch.key.clone()), ..Watch::default() };
        let start = watch.revision.clamp(0, view.revision()) + 1;
        let no_events = Ring::after(view.revision(), 0);
        match Cursor::new(of_key, start, view.revision()).poll(view, &no_events, &|_| (), 1) {
            Ok(Polled::Batch(batch)) => Ok(!batch.events.is_empty()),
            Ok(Polled::Compacted { .. }) => Ok(true),
            Err(error) => Err(unreadable(error.into())),
        }
    }

    fn apply(&self, key: &Bytes, operation: &Operation) -> Answer {
        let Entries { by_key, size } = &mut *self.entries();
        let entry = by_key.get_mut(key).expect("a plan names all its keys");
        *size -= entry.size();
        let answer = entry.apply(operation, self.now);
        *size += entry.size();
        answer
    }

    /// Calls `look` with the values of keys.
    fn look<T>(&self, keys: &[Bytes], look: impl FnOnce(&[Option<&Value>]) -> T) -> T {
        let entries = self.entries();
        let value = |key: &Bytes| entries.by_key[key].state.as_ref()?.value(self.now);
        let values: Vec<_> = keys.iter().map(value).collect();
        look(&values.iter().map(Option::as_deref).collect::<Vec<_>>())
    }

    /// Runs a command on the copy.
    pub async fn run(&self, plan: Plan, reply: &mut Reply<'_>) {
        let now = self.now;
        match plan {
            Plan::Write(key, operation, told) => {
                writes::reply(self.apply(&key, &operation), told, reply);
            }
            Plan::Writes(operations, told) => {
                let answers = operations.iter().map(|(key, operation)| self.apply(key, operation));
                writes::reply_to_all(&answers.collect::<Vec<_>>(), told, reply);
            }
            Plan::PutAllIfAbsent(pairs) => {
                let keys: Vec<Bytes> = pairs.iter().map(|(key, _)| key.clone()).collect();
                let are_absent = self.look(&keys, |values| {
                    values.iter().flatten().all(|value| value.kind(now).is_none())
                });
                for (key, text) in pairs.into_iter().filter(|_| are_absent) {
                    self.apply(&key, &writes::put(text, Expiry::Never));
                }
                reply.integer(are_absent.into());
            }
            Plan::Read(key, question) => self
                .look(&[key], |values| reads::answer(&question, values[0], now, reply))
                .unwrap_or_else(|refusal| reply.error(refusal.to_string())),
            Plan::Reads(keys, comparison) => self
                .look(&keys, |values| reads::compare(&comparison, values, now, reply))
                .unwrap_or_else(|refusal| reply.error(refusal.to_string())),
            Plan::Steps(steps) => steps.run(self, self, reply).await,
            Plan::Watch(_) => reply.ok(),
            Plan::Walk(_) => unreachable!("a command about all keys runs without a draft"),
        }
    }

    /// Writes the changed keys, and returns the revision. `None` if a key of the draft has changed since `view`.
    pub async fn commit(
        self,
        service: &Service,
        view: &View,
        user: Option<&Bytes>,
    ) -> Result<Option<i64>, Status> {
        let mut leases = Leases::default();
        let committed = match self.into_txn(service, &mut leases).await {
            Ok(txn) if txn.success.is_empty() => return Ok(Some(view.revision())),
            Ok(txn) => propose(service, user, txn).await,
            Err(status) => Err(not_applied(status)),
        };
        let unused = match &committed {
            Ok(Some(_)) => leases.replaced,
            Err(status) if is_unknown(status) => Vec::new(),
            Ok(None) | Err(_) => leases.granted,
        };
        revoke(service, unused);
        committed
    }

    /// Makes the transaction of etcd, and grants the leases that it needs.
    async fn into_txn(self, service: &Service, leases: &mut Leases) -> Result<Txn, Status> {
        let (now, entries) = (self.now, std::mem::take(&mut self.entries().by_key));
        let (mut txn, mut expiring) = (Txn::default(), Vec::new());
        for (key, Entry { found, found_expiry, state, is_written, .. }) in entries {
            let (range, target) =
                (KeyRange::single(key.clone()), CompareTarget::Mod(found.mod_revision));
            let result = CompareResult::Equal;
            if !mutant!(FACES_1163_REDIS_READS_NOT_COMPARED) {
                txn.compares.push(Compare { range: range.clone(), result, target });
            }
            if !is_written {
                continue;
            }
            let value = state.as_ref().and_then(|state| state.value(now));
            let expiry = value.as_ref().and_then(|value| value.expiry(now));
            let lease = if expiry == found_expiry { found.lease } else { 0 };
            if lease != found.lease && stored::expiry(&found).is_some() {
                leases.replaced.push(found.lease);
            }
            if let Some(value) = value.and_then(|value| stored::encode(&value, now)) {
                let put = Put { key, value, lease, ..Put::default() };
                match expiry.filter(|_| lease == 0) {
                    Some(at) => expiring.push((put, at)),
                    None => txn.success.push(TxnOp::Put(put)),
                }
            } else if found.mod_revision != 0 {
                txn.success.push(TxnOp::Delete(Delete { range, prev_kv: false }));
            }
        }
        for (put, at) in expiring {
            let lease = grant(service, &put.key, at, now).await?;
            leases.granted.push(lease);
            txn.success.push(TxnOp::Put(Put { lease, ..put }));
        }
        Ok(txn)
    }
}

impl Keys for Draft {
    fn now(&self) -> Duration {
        self.now
    }

    fn is_same(&self, _other: &Draft) -> bool {
        true
    }

    async fn read(&self, keys: &[&Bytes]) -> Result<Vec<Option<KeyState<Value>>>, Ended> {
        let entries = self.entries();
        Ok(keys.iter().map(|key| entries.by_key[*key].state.clone()).collect())
    }

    async fn write(&self, key: &Bytes, operations: Vec<Operation>) -> Result<Answer, Ended> {
        // A refusal must leave the key as it was, so the operations are tried on a copy first.
        let mut copy = {
            let entries = self.entries();
            let Entry { state, operations, .. } = &entries.by_key[key];
            Entry { state: state.clone(), operations: *operations, ..Entry::default() }
        };
        for operation in &operations {
            if let Answer::Refused(refusal) = copy.apply(operation, self.now) {
                return Err(refusal.into());
            }
        }
        Ok(operations.iter().fold(Answer::Done(false), |_, operation| self.apply(key, operation)))
    }
}

/// The leases that a commit attaches to keys, and those that it detaches.
#[derive(Default)]
struct Leases {
    granted: Vec<i64>,
    replaced: Vec<i64>,
}

/// True for a failure after which the transaction may have been applied.
pub fn is_unknown(status: &Status) -> bool {
    let failure = failure::of_status(status).unwrap_or_else(|| failure::of_code(status, false));
    failure.outcome() != Outcome::NotApplied
}

async fn propose(service: &Service, user: Option<&Bytes>, txn: Txn) -> Result<Option<i64>, Status> {
    let action = Action::Txn(txn);
    service.may_store(user, &action)?;
    let outcome = service.write(service.host.myself(), action).await?;
    if outcome.result == Err(StoreError::LeaseNotFound) {
        // A short lease has ended before the commit.
        return Ok(None);
    }
    match settled(outcome)? {
        (quorate_store::Answer::Txn { succeeded, .. }, revision) => {
            Ok(succeeded.then_some(revision))
        }
        (other, _) => Err(mismatch(&other)),
    }
}

/// Grants the lease for a key that expires at a time of day.
async fn grant(service: &Service, key: &Bytes, at: Duration, now: Duration) -> Result<i64, Status> {
    let ttl = at.saturating_sub(now).as_secs() as i64 + 1;
    let ttl = ttl.max(service.limits.min_lease_ttl).min(MAX_LEASE_TTL);
    for id in stored::lease_ids(key, at) {
        let outcome = service.write(service.host.myself(), Action::LeaseGrant { id, ttl }).await?;
        if outcome.result != Err(StoreError::LeaseExists) {
            return settled(outcome).map(|_| id);
        }
    }
    Err(Status::resource_exhausted(format!(
        "too many keys expire at millisecond {}: choose another time",
        at.as_millis()
    )))
}

/// Revokes leases that have lost their keys, in the background. After a failure the leases end by themselves.
pub fn revoke(service: &Service, leases: Vec<i64>) {
    if leases.is_empty() {
        return;
    }
    let (host, limit) = (service.host.clone(), service.limits.max_request_bytes);
    quorate_env::spawn(async move {
        for id in leases {
            // An etcd client may have attached a key of its own.
            let is_empty = host.view().lease_keys(id).is_ok_and(|keys| keys.is_empty());
            let revoke = Action::LeaseRevoke { id, term: None };
            if is_empty && host.propose(host.myself(), revoke, limit).await.is_err() {
                return;
            }
        }
    });
}
