//! The laws: what replicas agree on after each of them changed the same key.

use crate::replica::{NOW, Replica, SECOND, add_to_field, bytes, put, put_field, synchronize};
use crate::{conflicts, random};
use quorate_base::Dice;
use quorate_eventual::{Answer, ExpireIf, Expiry, KeyState, OnlyIf, Operation, Value};
use std::time::Duration;

/// Checks a law with one seed, and says what is wrong.
pub type Law = fn(u64) -> Result<(), String>;

/// Every law with its name.
pub const LAWS: [(&str, Law); 9] = [
    ("lattice", lattice),
    ("counts", counts),
    ("removals", removals),
    ("expiry", expiry),
    ("later-writes-win", later_writes_win),
    ("lattice-of-siblings", |seed| is_lattice(conflicts::history(seed), seed)),
    ("siblings", conflicts::siblings),
    ("expired-siblings", conflicts::expired_siblings),
    ("flags", conflicts::flags),
];

/// The number of seeds for each law.
pub const SEEDS: u64 = 200;

#[test]
fn the_laws_hold() {
    for (name, law) in LAWS {
        for seed in 0..SEEDS {
            assert_eq!(law(seed), Ok(()), "{name}, seed {seed}");
        }
    }
}

pub fn same<T: PartialEq + std::fmt::Debug>(
    what: &str,
    found: T,
    expected: T,
) -> Result<(), String> {
    if found == expected { Ok(()) } else { Err(format!("{what}: {found:?}, not {expected:?}")) }
}

fn merged(a: &KeyState<Value>, b: &KeyState<Value>) -> KeyState<Value> {
    let mut merged = a.clone();
    merged.merge(b);
    merged
}

/// Runs a history: three replicas apply random operations at one key, and merge changes and whole states that are late, repeated or lost.
/// Returns all states and changes.
pub fn history(seed: u64) -> History {
    history_of(seed, random::operation)
}

/// The replicas at the end, and all states and changes.
pub type History = (Vec<Replica>, Vec<KeyState<Value>>);

pub fn history_of(seed: u64, operation: impl Fn(&mut Dice, &[Duration]) -> Operation) -> History {
    let mut dice = Dice::new(seed);
    let mut replicas = [1, 2, 3].map(Replica::new).to_vec();
    let mut seen = Vec::new();
    for step in 0..60 {
        let time = NOW + SECOND * step;
        let replica = &mut replicas[dice.below(3) as usize];
        if dice.below(3) > 0 || seen.is_empty() {
            let times = [time - SECOND, time + SECOND * 3, time + SECOND * 100];
            seen.extend(replica.apply(&operation(&mut dice, &times), time).1);
        } else {
            replica.receive(&seen[dice.below(seen.len() as u64) as usize]);
        }
        seen.extend(replica.known.clone());
    }
    (replicas, seen)
}

/// A merge is a least upper bound, so replicas that know the same changes are equal.
fn lattice(seed: u64) -> Result<(), String> {
    is_lattice(history(seed), seed)
}

fn is_lattice((mut replicas, seen): History, seed: u64) -> Result<(), String> {
    let mut dice = Dice::new(!seed);
    let mut any = || &seen[dice.below(seen.len() as u64) as usize];
    for _ in 0..200 {
        let (a, b, c) = (any(), any(), any());
        let ab = merged(a, b);
        same("idempotent", &merged(a, a), a)?;
        same("commutative", &ab, &merged(b, a))?;
        same("associative", merged(&ab, c), merged(a, &merged(b, c)))?;
        same("monotone", &merged(a, &ab), &ab)?;
    }
    synchronize(&mut replicas);
    same("convergence", &replicas[0].known, &replicas[1].known)?;
    same("convergence", &replicas[0].known, &replicas[2].known)
}

/// All additions count, also those on both sides of a partition; and a number that is written forgets earlier ones.
fn counts(seed: u64) -> Result<(), String> {
    let mut dice = Dice::new(seed);
    let mut keys = [1, 2, 3].map(Replica::new).to_vec();
    let mut hashes = keys.clone();
    let (mut number, mut field) = (0i64, 0i64);
    let mut time = NOW;
    for _ in 0..5 {
        for _ in 0..dice.below(10) {
            time += SECOND;
            let (at, more) = (dice.below(3) as usize, dice.below(100) as i64 - 50);
            keys[at].apply(&Operation::Add(more), time);
            hashes[at].apply(&add_to_field("n", more), time);
            (number, field) = (number + more, field + more);
        }
        synchronize(&mut keys);
        synchronize(&mut hashes);
        for at in 0..3 {
            let zero = || "0".to_owned();
            same("key", keys[at].text(time).unwrap_or_else(zero), number.to_string())?;
            same("field", hashes[at].field(time, "n").unwrap_or_else(zero), field.to_string())?;
        }
        if dice.below(2) == 0 {
            time += SECOND;
            (number, field) = (dice.below(100) as i64, dice.below(100) as i64);
            let at = dice.below(3) as usize;
            keys[at].apply(&put(&number.to_string()), time);
            hashes[at].apply(&put_field("n", &field.to_string()), time);
            synchronize(&mut keys);
            synchronize(&mut hashes);
        }
    }
    Ok(())
}

/// What was deleted stays deleted, also where it arrives later. What was added at the same time as it was removed stays.
fn removals(seed: u64) -> Result<(), String> {
    let mut dice = Dice::new(seed);
    let [mut here, mut there] = [1, 2].map(Replica::new);
    let member = Operation::AddMembers(vec![bytes("a")]);
    let write = if dice.below(2) == 0 { put("old") } else { member.clone() };
    let (_, old) = here.apply(&write, NOW);
    there.apply(&Operation::Delete, NOW + SECOND);
    there.receive(old.as_ref().ok_or("nothing written")?);
    same("deleted before it arrived", there.value(NOW + SECOND), None)?;

    let mut pair = [1, 2].map(Replica::new);
    pair[0].apply(&member, NOW);
    synchronize(&mut pair);
    let (by_removal, by_addition) = (dice.below(2) as usize, NOW + SECOND);
    let removal = match dice.below(2) {
        0 => Operation::RemoveMembers(vec![bytes("a")]),
        _ => Operation::PopMembers { count: 1, seed },
    };
    pair[by_removal].apply(&removal, NOW + SECOND);
    same("removed", pair[by_removal].members(NOW + SECOND), vec![])?;
    pair[1 - by_removal].apply(&member, by_addition);
    synchronize(&mut pair);
    for replica in &pair {
        same("added again", replica.members(NOW + SECOND), vec![bytes("a")])?;
    }
    pair[0].apply(&removal, NOW + SECOND * 2);
    synchronize(&mut pair);
    same("removed for good", pair[1].members(NOW + SECOND * 2), vec![])
}

/// Nothing of a value survives its expiry, and a new value has no old expiry.
fn expiry(seed: u64) -> Result<(), String> {
    let mut dice = Dice::new(seed);
    let end = NOW + SECOND * 10;
    let expire = Operation::Expire { at: end, only_if: ExpireIf::Always };
    let a = vec![bytes("a")];
    let additions = [
        Operation::Add(5),
        Operation::AddMembers(a.clone()),
        add_to_field("a", 5),
        Operation::Append(bytes("5")),
    ];
    let addition = &additions[dice.below(4) as usize];
    let mut replicas = [1, 2].map(Replica::new);
    let mut fresh = Replica::new(3);
    replicas[0].apply(&additions[dice.below(4) as usize], NOW);
    replicas[0].apply(&expire, NOW);
    synchronize(&mut replicas);
    let last = end - Duration::from_millis(1);
    let kind = |replica: &Replica, at| replica.value(at).and_then(|value| value.kind(at));
    same("present", kind(&replicas[1], last).is_some(), true)?;
    same("absent", kind(&replicas[1], end), None)?;
    let answers = [&mut replicas[1], &mut fresh].map(|replica| replica.apply(addition, end).0);
    same("an addition after the expiry", &answers[0], &answers[1])?;
    let expiry_of = |replica: &Replica, at| replica.value(at).and_then(|value| value.expiry(at));
    same("no expiry", expiry_of(&replicas[1], end), None)?;
    if let Operation::Add(_) = addition {
        replicas[0].apply(addition, end + SECOND);
        synchronize(&mut replicas);
        same("both count", replicas[0].text(end + SECOND), Some("10".into()))?;
    }

    // A set that was emptied, and a text that is replaced.
    let mut set = Replica::new(1);
    for operation in [&additions[1], &expire, &Operation::RemoveMembers(a), &additions[1]] {
        set.apply(operation, NOW);
    }
    same("filled again", expiry_of(&set, NOW), None)?;
    set.apply(&expire, NOW);
    let (text, only_if) = (bytes("b"), OnlyIf::Present);
    let put = |expiry| Operation::Put { text: text.clone(), expiry, only_if, returns_old: false };
    set.apply(&put(Expiry::Keep), NOW);
    same("kept", expiry_of(&set, NOW), Some(end))?;
    set.apply(&put(Expiry::Never), NOW);
    same("replaced", expiry_of(&set, NOW), None)
}

/// A write replaces what its replica knows, also if its clock is behind.
fn later_writes_win(seed: u64) -> Result<(), String> {
    let mut dice = Dice::new(seed);
    let mut replicas = [1, 2].map(Replica::new);
    let ahead = NOW + SECOND * dice.below(3) as u32;
    let expire = Operation::Expire { at: NOW * 2, only_if: ExpireIf::Always };
    replicas[0].apply(&put("old"), NOW);
    replicas[0].apply(&expire, ahead);
    synchronize(&mut replicas);
    let (answer, _) = replicas[1].apply(&Operation::Persist, NOW);
    same("answer", answer, Answer::Done(true))?;
    let expiry = replicas[1].value(NOW).and_then(|value| value.expiry(NOW));
    same("persist", expiry, None)?;
    replicas[1].apply(&put("new"), NOW);
    synchronize(&mut replicas);
    same("text", replicas[0].text(NOW), Some("new".into()))?;
    replicas[0].apply(&Operation::Delete, NOW);
    replicas[0].apply(&put_field("a", "older"), NOW);
    replicas[0].apply(&put_field("a", "old"), ahead);
    synchronize(&mut replicas);
    replicas[1].apply(&put_field("a", "new"), NOW);
    synchronize(&mut replicas);
    same("field", replicas[0].field(NOW, "a"), Some("new".into()))?;
    replicas[1].apply(&Operation::Delete, NOW);
    synchronize(&mut replicas);
    same("deletion", replicas[0].value(NOW), None)
}
