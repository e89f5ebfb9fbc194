//! Guarded key prefixes: writes under such a prefix need the token of a lock.
//!
//! # Guarantee
//!
//! A guard assigns the keys under a prefix to the holder of a lock. Every member checks every
//! command when it applies the command. A put, a delete or a transaction that writes under the
//! prefix, and a client's revoke of a lease with keys there, is refused unless the command carries
//! the token of the lock's holder *at that index of the log* ([`Caller::fences`](crate::Caller)).
//! So a holder that was paused for longer than its lease is refused like any other client, without
//! a check by the client itself.
//!
//! # The holder of a lock
//!
//! Locks are those of etcd's recipe and of the Lock and Election services. All keys under `NAME/`
//! are the lock's queue, and the oldest key belongs to the holder. Its create revision is the
//! token, which grows with every new holder. If the queue is empty there is no token, and nobody
//! can write. (Keys that one transaction adds to a queue have the same age and share the token.)
//!
//! # Details
//!
//! - A range delete needs the token if its range overlaps the prefix, even if no such key exists.
//! - For a transaction, the operations in the branches that it takes are checked, at any depth.
//! - The token is checked before the command changes anything: a transaction may release the lock
//!   and still write.
//! - A lease that *expires* deletes its keys, guarded or not, and so does a revoke by a member.
//!   Expiry is what ends the hold of a dead client, which must not leave keys for ever.
//! - A guard does not apply to the queue of its own lock, even if its prefix covers the queue.
//!   Otherwise nobody could acquire the lock. The guards of other locks do apply to it.
//! - Reads, compares and watches need no token.
//! - Guards may overlap: a write needs the token of every guard that covers it.
//!
//! # Cost
//!
//! None without guards. Otherwise the queues of the guarding locks are kept in memory (and
//! rebuilt when the state is opened), and a write checks each of up to [`MAX_GUARDS`] guards.

use crate::applier::Applier;
use crate::engine::{Engine, EngineError, EngineRead};
use crate::layout::{self, CURRENT, GUARD, Header};
use crate::reader::{ReadError, bounds};
use crate::txn::{self, Path};
use crate::{Action, Answer, Fence, KeyRange, StoreError, Txn, TxnOp};
use bytes::Bytes;
use quorate_base::mutant;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The maximal number of guards.
pub const MAX_GUARDS: usize = 1_000;

/// A change of the guards.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs)]
pub enum GuardChange {
    /// Writes under `prefix` need the token of `lock`. A prefix can have one guard.
    Set { prefix: Bytes, lock: Bytes },
    /// Writes under `prefix` need no token.
    Remove { prefix: Bytes },
}

/// A guarded prefix.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Guard {
    /// The prefix of the guarded keys.
    pub prefix: Bytes,
    /// The lock's name.
    pub lock: Bytes,
}

/// The lock names of all guards, by prefix.
pub type GuardTable = BTreeMap<Bytes, Bytes>;

/// Why a write was refused.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Fenced {
    /// The guard that refused the write.
    pub guard: Guard,
    /// The token of the lock's holder; `None` when the lock is free.
    pub current: Option<i64>,
    /// The newest token for this lock in the command, if there was one.
    pub given: Option<i64>,
}

impl std::fmt::Display for Fenced {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Fenced { guard: Guard { prefix, lock }, current, given } = self;
        write!(f, "{prefix:?} is guarded by {lock:?}: token {given:?} is not {current:?}")
    }
}

/// The guards with the queues of their locks.
#[derive(Debug)]
pub(crate) struct Guards {
    table: Arc<GuardTable>,
    /// The queue of each lock that guards a prefix: create revisions with their keys.
    queues: BTreeMap<Bytes, BTreeSet<(i64, Bytes)>>,
}

/// The key range of a lock's queue.
fn queue_range(lock: &[u8]) -> KeyRange {
    KeyRange::prefix([lock, b"/"].concat())
}

/// Loads the guards from an engine.
pub(crate) fn load<R: EngineRead>(engine: &R) -> Result<GuardTable, EngineError> {
    let pairs = engine.range(&[GUARD], Some(&[GUARD + 1]));
    pairs.map(|pair| pair.map(|(key, lock)| (key.slice(1..), lock))).collect()
}

fn load_queue<R: EngineRead>(
    engine: &R,
    lock: &[u8],
) -> Result<BTreeSet<(i64, Bytes)>, EngineError> {
    let queue = queue_range(lock);
    let (from, to) = bounds(&queue);
    let low = layout::plain(CURRENT, from);
    let high = to.map_or_else(|| vec![CURRENT + 1], |to| layout::plain(CURRENT, to));
    let pairs = engine.range(&low, Some(&high));
    pairs
        .map(|pair| {
            let (key, record) = pair?;
            Ok((Header::read(&record)?.create, key.slice(1..)))
        })
        .collect()
}

impl Guards {
    pub fn open<R: EngineRead>(engine: &R) -> Result<Guards, EngineError> {
        let table = load(engine)?;
        let mut queues = BTreeMap::new();
        for lock in table.values() {
            if !queues.contains_key(lock) {
                queues.insert(lock.clone(), load_queue(engine, lock)?);
            }
        }
        Ok(Guards { table: Arc::new(table), queues })
    }

    /// The guards, for readers.
    pub fn table(&self) -> &Arc<GuardTable> {
        &self.table
    }

    fn is_empty(&self) -> bool {
        self.table.is_empty()
    }

    /// Adds a new key to the queues that it belongs to.
    pub fn key_created(&mut self, key: &Bytes, created: i64) {
        for (lock, queue) in &mut self.queues {
            if is_in_queue(key, lock) {
                queue.insert((created, key.clone()));
            }
        }
    }

    /// Removes a deleted key from the queues that it belonged to.
    pub fn key_deleted(&mut self, key: &Bytes, created: i64) {
        for (lock, queue) in &mut self.queues {
            if is_in_queue(key, lock) {
                queue.remove(&(created, key.clone()));
            }
        }
    }

    /// The token of a lock's holder.
    fn current(&self, lock: &Bytes) -> Option<i64> {
        self.queues.get(lock)?.first().map(|(created, _)| *created)
    }

    /// Refuses a write to `range` if a token is missing.
    pub fn check(&self, fences: &[Fence], range: &KeyRange) -> Result<(), StoreError> {
        for (prefix, lock) in self.table.iter() {
            if !touches(range, prefix) || range.is_within(&queue_range(lock)) {
                continue;
            }
            let current = self.current(lock);
            let given = fences.iter().filter(|fence| fence.lock == *lock).map(|fence| fence.token);
            if !given.clone().any(|token| Some(token) == current) {
                let guard = Guard { prefix: prefix.clone(), lock: lock.clone() };
                let fenced = Fenced { guard, current, given: given.max() };
                return Err(StoreError::Fenced(Box::new(fenced)));
            }
        }
        Ok(())
    }

    /// The queues of the locks that guard some key of `range`.
    pub fn queues_of(&self, range: &KeyRange) -> Vec<KeyRange> {
        let guards = self.table.iter().filter(|(prefix, _)| touches(range, prefix));
        guards.map(|(_, lock)| queue_range(lock)).collect()
    }

    fn check_path(&self, fences: &[Fence], txn: &Txn, path: &mut Path) -> Result<(), StoreError> {
        let succeeded = path.next();
        for op in txn::branch(txn, succeeded) {
            match op {
                TxnOp::Range(_) => {}
                TxnOp::Put(put) => self.check(fences, &KeyRange::single(put.key.clone()))?,
                TxnOp::Delete(delete) => self.check(fences, &delete.range)?,
                TxnOp::Txn(nested) if mutant!(GUARD_331_SKIPS_NESTED) => path.skip(nested),
                TxnOp::Txn(nested) => self.check_path(fences, nested, path)?,
            }
        }
        Ok(())
    }
}

fn is_in_queue(key: &[u8], lock: &[u8]) -> bool {
    key.strip_prefix(lock).is_some_and(|rest| rest.first() == Some(&b'/'))
}

fn touches(range: &KeyRange, prefix: &Bytes) -> bool {
    if range.is_single() {
        return range.key.starts_with(prefix);
    }
    KeyRange::prefix(prefix.clone()).overlaps(range)
}

impl<E: Engine> Applier<E> {
    /// Refuses an action without the tokens; for transactions see [`Applier::check_guarded_path`].
    pub(crate) fn check_guards(&self, fences: &[Fence], action: &Action) -> Result<(), ReadError> {
        if self.guards.is_empty() || mutant!(GUARD_330_NOT_AT_APPLY) {
            return Ok(());
        }
        let single = |key: &Bytes| self.guards.check(fences, &KeyRange::single(key.clone()));
        match action {
            Action::Put(put) => single(&put.key)?,
            Action::Delete(delete) => self.guards.check(fences, &delete.range)?,
            // A client's revoke deletes the keys and needs the tokens; an expiry does not.
            Action::LeaseRevoke { id, term: None } => {
                for key in crate::lease::load_keys(&self.engine, *id)? {
                    single(&key)?;
                }
            }
            Action::Txn(_)
            | Action::Once(_)
            | Action::LeaseRevoke { term: Some(_), .. }
            | Action::Compact { .. }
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
            | Action::AuditCheckpoint { .. } => {}
        }
        Ok(())
    }

    /// Refuses a transaction that lacks a token for a write in the branches that it takes.
    pub(crate) fn check_guarded_path(
        &self,
        fences: &[Fence],
        txn: &Txn,
        path: &Path,
    ) -> Result<(), StoreError> {
        if self.guards.is_empty() || mutant!(GUARD_330_NOT_AT_APPLY) {
            return Ok(());
        }
        self.guards.check_path(fences, txn, &mut path.clone())
    }

    /// Sets or removes a guard. This does not use a revision, because no key changes.
    pub(crate) fn change_guard(&mut self, change: &GuardChange) -> Result<Answer, ReadError> {
        match change {
            GuardChange::Set { prefix, lock } => self.set_guard(prefix, lock)?,
            GuardChange::Remove { prefix } => {
                let table = Arc::make_mut(&mut self.guards.table);
                let Some(lock) = table.remove(prefix) else {
                    return Err(StoreError::GuardNotFound { prefix: prefix.clone() }.into());
                };
                if !table.values().any(|other| *other == lock) {
                    self.guards.queues.remove(&lock);
                }
                self.set(&layout::plain(GUARD, prefix), None)?;
            }
        }
        Ok(Answer::Guard)
    }

    fn set_guard(&mut self, prefix: &Bytes, lock: &Bytes) -> Result<(), ReadError> {
        match self.guards.table.get(prefix) {
            Some(known) if known == lock => return Ok(()),
            Some(known) => {
                let guard = Guard { prefix: prefix.clone(), lock: known.clone() };
                return Err(StoreError::GuardExists(Box::new(guard)).into());
            }
            None if self.guards.table.len() >= MAX_GUARDS => {
                return Err(StoreError::TooManyGuards { limit: MAX_GUARDS }.into());
            }
            None => {}
        }
        let queue = load_queue(&self.engine, lock)?;
        self.guards.queues.insert(lock.clone(), queue);
        Arc::make_mut(&mut self.guards.table).insert(prefix.clone(), lock.clone());
        self.set(&layout::plain(GUARD, prefix), Some(lock))?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_queue_is_everything_under_the_name_and_a_slash() {
        assert!(is_in_queue(b"lock/1", b"lock") && is_in_queue(b"lock/", b"lock"));
        assert!(!is_in_queue(b"lock", b"lock") && !is_in_queue(b"lock2/1", b"lock"));
        for key in [&b"lock/"[..], b"lock/a", b"lock0", b"loc", b"lock"] {
            assert_eq!(is_in_queue(key, b"lock"), queue_range(b"lock").contains(key), "{key:?}");
        }
    }

    #[test]
    fn a_range_touches_a_prefix_if_some_key_could_be_in_both() {
        let touches = |key: &'static [u8], end: &'static [u8], prefix: &'static [u8]| {
            let range = KeyRange { key: Bytes::from_static(key), end: Bytes::from_static(end) };
            touches(&range, &Bytes::from_static(prefix))
        };
        assert!(touches(b"p/1", b"", b"p/") && !touches(b"p", b"", b"p/"));
        assert!(touches(b"a", b"z", b"p/") && touches(b"\0", b"\0", b"p/"));
        assert!(!touches(b"a", b"p/", b"p/") && touches(b"a", b"p/\0", b"p/"));
        assert!(!touches(b"z", b"a", b"p/"), "an empty range touches nothing");
        assert!(touches(b"x", b"", b"") && touches(b"a", b"b", b""), "no prefix is every key");
    }
}
