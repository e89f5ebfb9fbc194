//! The properties of a sharded keyspace.
//!
//! | property | meaning |
//! |---|---|
//! | `strictly-serializable` | `lab/check` accepts the histories of the lists, the registers and the bank |
//! | `applied-once` | no write is applied twice, an acknowledged write is applied, and a write that failed is not |
//! | `versions-grow` | each change of a key has a greater revision than the one before, also after a move |
//! | `keys-have-one-owner` | a shard changes only keys that it owns, and keys with leases or guards do not move |
//! | `locks-hold` | the end of a lease changes no locked key, and a guarded write has the token of the lock's holder |
//! | `replicas-agree` | a state that is opened again or installed equals the state before |
//! | `deleted-shards-are-empty` | a deleted shard has no key, and no commit that another shard could ask for |
//! | `scans-are-complete` | the pages of a scan have each key once, in order |
//! | `watch-without-gap` | a watch gets the changes of each key once, in order |
//! | `money-is-conserved` | the accounts and the committed intents in a cut have the initial total |
//! | `locks-end` | the locks of a dead coordinator are gone after 1 s, or after one slow round trip more than their patience |
//! | `liveness` | after the faults, all intents and decisions end, moves complete, and the watch catches up |

use super::clients::{ACCOUNTS, TOTAL, first_number};
use super::group::read;
use bytes::Bytes;
use quorate_check::history::{self, History, Kind};
use quorate_check::limits::Options;
use quorate_check::verdict::Verdict;
use quorate_check::{bank, txn};
use quorate_sim::oracles::Violation;
use quorate_store::shard::{Decision, Shard};
use quorate_store::{Event, KeyRange, KeyValue, MemView, TxnOp, View};
use std::collections::{BTreeMap, BTreeSet};

pub(super) fn require(
    holds: bool,
    property: &'static str,
    detail: impl FnOnce() -> String,
) -> Result<(), Violation> {
    if holds { Ok(()) } else { Err(Violation::new(property, detail())) }
}

/// The histories that `lab/check` judges.
#[derive(Clone, Copy)]
pub(super) enum Subject {
    Lists,
    Registers,
    Bank,
}

/// What clients have seen, and what the shards have done.
#[derive(Default)]
pub(super) struct Record {
    pub histories: [Vec<history::Event>; 3],
    /// The key and the value of each put with a known outcome, and whether it was applied. No two puts are equal.
    pub outcomes: Vec<((Bytes, Bytes), bool)>,
    /// The changes of each key, without its moves.
    pub changes: BTreeMap<Bytes, Vec<KeyValue>>,
    puts: BTreeSet<(Bytes, Bytes)>,
}

impl Record {
    /// Checks and notes the changes of one log entry. `before` has the records of the shard before the entry.
    pub fn applied(
        &mut self,
        before: &Shard,
        view: &View<MemView>,
        events: Vec<Event>,
        is_step: bool,
    ) -> Result<(), Violation> {
        let shard = view.shard();
        let is_owned = |key: &Bytes| shard.map.owner(key) == shard.index;
        if shard.map != before.map {
            let has_lease = |event: &&Event| event.prev.as_ref().is_some_and(|it| it.lease != 0);
            let keys = read(view, KeyRange::all()).into_iter().map(|pair| pair.key);
            let leased = events.iter().filter(has_lease).map(|event| event.kv.key.clone());
            let stray =
                keys.chain(view.guards().keys().cloned()).chain(leased).find(|it| !is_owned(it));
            let detail = || format!("{:?} became {shard:?}, with {stray:?}", before.map);
            let is_next = shard.map.epoch > before.map.epoch;
            return require(stray.is_none() && is_next, "keys-have-one-owner", detail);
        }
        for Event { delete, kv, .. } in events {
            let detail = || format!("{kv:?} in {before:?}");
            require(is_owned(&kv.key), "keys-have-one-owner", detail)?;
            let mut locks = before.intents.iter().flat_map(|intent| &intent.locks);
            require(is_step || !locks.any(|it| it.range.contains(&kv.key)), "locks-hold", detail)?;
            if let Some(lock) = view.guards().get(&kv.key) {
                let holder = read(view, KeyRange::prefix(lock.clone())).pop();
                let token = holder.map(|holder| holder.create_revision);
                require(token == Some(first_number(&kv.value)), "locks-hold", detail)?;
            }
            let is_new = delete || self.puts.insert((kv.key.clone(), kv.value.clone()));
            require(is_new, "applied-once", || format!("{kv:?} is applied again"))?;
            let changes = self.changes.entry(kv.key.clone()).or_default();
            let last = changes.last();
            let grows = last.is_none_or(|last| last.mod_revision < kv.mod_revision);
            require(grows, "versions-grow", || format!("{kv:?} follows {last:?}"))?;
            changes.push(kv);
        }
        Ok(())
    }

    pub fn judge(&self) -> Result<(), Violation> {
        let options = Options { explain: false, ..Options::default() };
        let checkers = [txn::list_append, txn::rw_register, bank::bank];
        for (checker, events) in checkers.into_iter().zip(&self.histories) {
            let report = checker(&History::new(events.clone()), &options).expect("well-formed");
            let answers = events.iter().filter(|event| event.kind == Kind::Ok).count();
            match report.verdict {
                Verdict::No(refusal) => {
                    let detail = format!("{}: {:?}", refusal.summary, refusal.evidence);
                    return Err(Violation::new("strictly-serializable", detail));
                }
                // A world whose network hardly works has too few answers for a verdict.
                Verdict::Unknown(why) => require(answers < 50, "decidable", || why.to_string())?,
                Verdict::Yes => {}
            }
        }
        let wrong = self.outcomes.iter().find(|(put, is_told)| self.puts.contains(put) != *is_told);
        require(wrong.is_none(), "applied-once", || format!("a client was told wrongly: {wrong:?}"))
    }
}

pub(super) fn check_deleted(view: &View<MemView>) -> Result<(), Violation> {
    let has_commit =
        view.shard().decisions.values().any(|it| matches!(**it, Decision::Committed(..)));
    let detail = || format!("{} keys and {:?}", view.keys(), view.shard());
    require(view.keys() == 0 && !has_commit, "deleted-shards-are-empty", detail)
}

/// Checks the accounts in the states of all groups at one cut.
pub(super) fn check_cut(views: &BTreeMap<u64, View<MemView>>) -> Result<(), Violation> {
    let (accounts, mut found) = (KeyRange::prefix(ACCOUNTS), Vec::new());
    for (group, view) in views {
        let pairs = read(view, accounts.clone()).into_iter();
        let mut pairs: BTreeMap<_, _> = pairs.map(|pair| (pair.key, pair.value)).collect();
        for intent in view.intents() {
            let home = views.get(&intent.holder.home);
            let decision = home.and_then(|home| home.decision(intent.holder.id));
            let Some(Decision::Committed(shares, _)) = decision else { continue };
            for change in intent.share(*group, shares).into_iter().flat_map(|it| intent.changes(it))
            {
                match change {
                    TxnOp::Put(put) => _ = pairs.insert(put.key, put.value),
                    TxnOp::Delete(delete) => pairs.retain(|key, _| !delete.range.contains(key)),
                    TxnOp::Range(_) | TxnOp::Txn(_) => {}
                }
            }
        }
        found.extend(pairs.into_iter().filter(|(key, _)| accounts.contains(key)));
    }
    let total: i64 = found.iter().map(|(_, value)| first_number(value)).sum();
    require(total == TOTAL, "money-is-conserved", || format!("a cut has {found:?}"))
}
