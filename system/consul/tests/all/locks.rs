//! Entries, locks and sessions against a naive model, with transactions that are committed late.

use crate::Store;
use quorate_base::Dice;
use quorate_consul::kv::{self, Entry, Mode};
use quorate_consul::{Result, keys, session};
use quorate_store::{Action, Draft, Txn};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

const KEYS: [&str; 4] = ["a", "a/1", "a/2", "b"];
const QUERIES: [(&str, bool); 5] =
    [("a", false), ("b", false), ("a/", true), ("a", true), ("", true)];
const DELAY_LEASE: i64 = 7;

#[derive(Clone, Debug)]
enum Step {
    Put(&'static str, u8, Mode),
    Delete(&'static str, Option<u64>),
    DeleteTree(&'static str),
    Invalidate(String),
    Release(String),
}

impl Step {
    fn run(&self, draft: &mut Draft<'_>) -> Result<bool> {
        match self {
            Step::Put(key, value, mode) => kv::put(draft, key, vec![*value].into(), 0, mode),
            Step::Delete(key, index) => kv::delete(draft, key, *index),
            Step::DeleteTree(prefix) => kv::delete_tree(draft, prefix).map(|()| true),
            Step::Invalidate(id) => session::invalidate(draft, id).map(|_| true),
            Step::Release(id) => session::release(draft, id, DELAY_LEASE),
        }
    }
}

#[derive(Default)]
struct Model {
    entries: BTreeMap<String, Entry>,
    /// Every session, with whether its end deletes its entries.
    sessions: BTreeMap<String, bool>,
    valid: BTreeSet<String>,
    delayed: BTreeSet<String>,
}

impl Model {
    /// Applies a step at a revision. `None` for a refusal.
    fn apply(&mut self, step: &Step, revision: i64) -> Option<bool> {
        match step {
            Step::Put(key, value, mode) => return self.put(key, *value, mode, revision),
            Step::Delete(key, index) => {
                let own = self.entries.get(*key).map(|entry| entry.modify_index as u64);
                if own.is_some() && index.is_some() && own != *index {
                    return Some(false);
                }
                self.entries.remove(*key);
            }
            Step::DeleteTree(prefix) => self.entries.retain(|key, _| !key.starts_with(prefix)),
            Step::Invalidate(id) => drop(self.valid.remove(id)),
            Step::Release(id) => self.entries.retain(|key, entry| {
                if entry.session != *id {
                    return true;
                }
                self.delayed.insert(key.clone());
                (entry.session, entry.modify_index) = (String::new(), revision);
                !self.sessions[id]
            }),
        }
        Some(true)
    }

    fn put(&mut self, key: &str, value: u8, mode: &Mode, revision: i64) -> Option<bool> {
        let old = self.entries.get(key).cloned();
        let created = Entry { key: key.into(), create_index: revision, ..Entry::default() };
        let mut new = Entry { value: vec![value].into(), ..old.clone().unwrap_or(created) };
        match mode {
            Mode::Always => {}
            Mode::IfIndex(index) if *index == new.modify_index as u64 => {}
            Mode::Acquire(id) if !self.valid.contains(id) => return None,
            Mode::Acquire(id) if new.session == *id => {}
            Mode::Acquire(id) if new.session.is_empty() && !self.delayed.contains(key) => {
                (new.session, new.lock_index) = (id.clone(), new.lock_index + 1);
            }
            Mode::Release(id) if new.session == *id => new.session.clear(),
            Mode::IfIndex(_) | Mode::Acquire(_) | Mode::Release(_) => return Some(false),
        }
        if old.as_ref() != Some(&new) {
            self.entries.insert(key.into(), Entry { modify_index: revision, ..new });
        }
        Some(true)
    }

    fn choose(&self, dice: &mut Dice) -> Step {
        let (key, value) = (KEYS[dice.below(4) as usize], dice.below(2) as u8);
        let id = self.sessions.keys().nth_back(dice.below(3) as usize).unwrap().clone();
        let own = self.entries.get(key).map_or(0, |entry| entry.modify_index as u64);
        let index = [own, own, 0, 3][dice.below(4) as usize];
        match dice.below(14) {
            0 => Step::Put(key, value, Mode::Always),
            1 | 2 => Step::Put(key, value, Mode::IfIndex(index)),
            3..=7 => Step::Put(key, value, Mode::Acquire(id)),
            8 => Step::Put(key, value, Mode::Release(id)),
            9 => Step::Delete(key, dice.chance(500_000).then_some(index)),
            10 => Step::DeleteTree(key),
            _ if self.valid.contains(&id) => Step::Invalidate(id),
            _ => Step::Release(id),
        }
    }
}

/// What happens besides the steps: sessions begin, lock delays end, and tombstones are forgotten. Returns true for the last.
fn background(store: &mut Store, model: &mut Model, dice: &mut Dice) -> bool {
    while model.sessions.len() < 3 || dice.chance(100_000) {
        let deletes = dice.chance(500_000);
        let body = json!({"Behavior": if deletes { "delete" } else { "release" }});
        let id = store.session(model.sessions.len() as u64, &body, 0).unwrap();
        model.sessions.insert(id.clone(), deletes);
        model.valid.insert(id);
    }
    if dice.chance(100_000) {
        store.apply(Action::LeaseRevoke { id: DELAY_LEASE, term: None });
        store.apply(Action::LeaseGrant { id: DELAY_LEASE, ttl: 15 });
        model.delayed.clear();
    }
    dice.chance(20_000) && store.commit(keys::forget_tombstones(None))
}

#[test]
fn entries_and_their_indexes_follow_the_model() {
    let (mut conflicts, mut locks) = (0, 0);
    for seed in 0..60 {
        let (mut store, mut model, mut dice) = (Store::new(), Model::default(), Dice::new(seed));
        store.apply(Action::LeaseGrant { id: DELAY_LEASE, ttl: 15 });
        let mut seen = QUERIES.map(|_| (Vec::new(), 1));
        let mut late: Vec<(Step, bool, Txn)> = Vec::new();
        for _ in 0..300 {
            let has_forgotten = background(&mut store, &mut model, &mut dice);
            let step = model.choose(&mut dice);
            match store.prepare(|draft| step.run(draft)) {
                Ok((result, Some(txn))) => late.push((step, result, txn)),
                other => {
                    assert_eq!(model.apply(&step, 0), other.ok().map(|it| it.0), "{seed}: {step:?}")
                }
            }
            if !late.is_empty() && dice.chance(550_000) {
                let (step, result, txn) = late.swap_remove(dice.below(late.len() as u64) as usize);
                match store.commit(txn) {
                    true => assert_eq!(
                        model.apply(&step, store.0.revision()),
                        Some(result),
                        "{seed}: {step:?}"
                    ),
                    false => conflicts += 1,
                }
            }
            locks += model.entries.values().filter(|entry| !entry.session.is_empty()).count();
            for ((key, is_prefix), old) in QUERIES.into_iter().zip(&mut seen) {
                let new = store.run(|draft| kv::find(draft, key, is_prefix)).unwrap();
                let is_in = |it: &&Entry| it.key == key || is_prefix && it.key.starts_with(key);
                assert!(new.0.iter().eq(model.entries.values().filter(is_in)), "{seed}: {key}");
                assert!(new.1 >= old.1, "{seed}: the index of {key} fell");
                assert!(
                    has_forgotten || (new.1 > old.1) == (new.0 != old.0),
                    "{seed}: {old:?}, {new:?}"
                );
                *old = new;
            }
        }
    }
    assert!(conflicts > 100 && locks > 1000, "{conflicts} conflicts, {locks} locks");
}

#[test]
fn a_session_whose_lease_ended_gets_no_lock_and_frees_large_ones_in_steps() {
    let mut store = Store::new();
    store.apply(Action::LeaseGrant { id: 9, ttl: 20 });
    let id = store.session(1, &json!({"TTL": "10s"}), 9).unwrap();
    let acquire = |store: &mut Store, key: &str, id: &str| {
        let mode = Mode::Acquire(id.to_owned());
        store.run(|draft| kv::put(draft, key, vec![0; 300 << 10].into(), 0, &mode))
    };
    KEYS.iter().for_each(|key| assert_eq!(acquire(&mut store, key, &id), Ok(true)));
    store.apply(Action::LeaseRevoke { id: 9, term: None });
    assert!(acquire(&mut store, "c", &id).unwrap_err().message.starts_with("invalid session"));
    assert!(store.run(|draft| session::invalidate(draft, &id)).unwrap().is_some());
    let steps = [(); 4].map(|()| store.run(|draft| session::release(draft, &id, 0)).unwrap());
    assert_eq!(steps, [false, false, false, true]);
    assert_eq!(store.run(|draft| session::find(draft, "")).unwrap().0, []);
    let next = store.plain_session(2);
    KEYS.iter().for_each(|key| assert_eq!(acquire(&mut store, key, &next), Ok(true)));
}

#[test]
fn sessions_without_a_valid_record_are_found_and_ended() {
    let mut store = Store::new();
    let [whole, overwritten, deleted] = [1, 2, 3].map(|number| store.plain_session(number));
    let damage = |draft: &mut Draft<'_>| {
        kv::put(draft, "a", "".into(), 0, &Mode::Acquire(overwritten.clone()))?;
        draft.put(session::stored_key(&overwritten), "damaged", 0);
        draft.delete(session::stored_key(&deleted));
        Ok(())
    };
    store.run(damage).unwrap();
    let damaged = store.run(|draft| session::damaged(draft)).unwrap();
    assert_eq!(damaged, [overwritten, deleted].into());
    for id in &damaged {
        store.run(|draft| session::invalidate(draft, id)).unwrap();
        assert_eq!(store.run(|draft| session::release(draft, id, 0)), Ok(true));
    }
    assert_eq!(store.run(|draft| session::damaged(draft)), Ok([].into()));
    assert_eq!(
        store.run(|draft| kv::put(draft, "a", "".into(), 0, &Mode::Acquire(whole))),
        Ok(true)
    );
}
