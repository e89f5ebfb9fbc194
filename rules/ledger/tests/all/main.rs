//! All tests of the crate, in one program.

mod formats;
mod liars;
mod world;

use quorate_base::NodeId;
use quorate_ledger::{Founding, Policy, PrivateKey, Roster};

type Law = fn(u64) -> Result<(), String>;

const SEEDS: u64 = 200;
const LAWS: [(&str, Law); 5] = [
    ("trees", formats::trees),
    ("policies", formats::policies),
    ("liars", liars::liars),
    ("other-ledger", liars::other_ledger),
    ("lost-signatures", liars::lost_signatures),
];

quorate_base::test_mutants_by_laws!(quorate_ledger::mutants::ALL, LAWS, SEEDS);

fn check_laws(seeds: std::ops::Range<u64>, laws: &[(&str, Law)]) {
    for (seed, (name, law)) in seeds.flat_map(|seed| laws.iter().map(move |law| (seed, law))) {
        assert_eq!(law(seed), Ok(()), "{name}, seed {seed}");
    }
}

#[test]
fn all_laws_hold() {
    check_laws(0..8, &LAWS);
}

#[test]
#[ignore = "takes a minute: `cargo xtask soak` runs it"]
fn soak_liars() {
    check_laws(0..SEEDS, &LAWS[2..3]);
}

/// The key with this number. Replica N begins with key N.
fn key(number: u64) -> PrivateKey {
    PrivateKey::new(&format!("key{number}.test"), &[number as u8; 32]).unwrap()
}

/// A roster from pairs of a replica and the number of its key.
fn roster(replicas: impl IntoIterator<Item = (u64, u64)>) -> Roster {
    Roster::new(replicas.into_iter().map(|(id, it)| (NodeId(id), key(it).public().clone())))
        .unwrap()
}

fn founded(name: &str, replicas: u64) -> Policy {
    Policy::found(Founding::new(name, [7; 32]), roster((1..=replicas).map(|id| (id, id)))).unwrap()
}

fn holds(is_true: bool, otherwise: impl FnOnce() -> String) -> Result<(), String> {
    is_true.then_some(()).ok_or_else(otherwise)
}
