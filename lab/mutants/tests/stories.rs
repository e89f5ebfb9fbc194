//! Each story about a known bug must fail when the bug is reintroduced.
#![cfg(quorate_mutants)]

use quorate_base::mutant::Mutant;
use quorate_mutants::hunt::{Budget, Place, hunt};
use quorate_mutants::rule::{broken_rule, rule};
use quorate_mutants::story::{failing_story, name, run_story, stories, stories_of, trap};
use quorate_protocols::{mutants, registry};
use std::collections::BTreeSet;

/// Mutants that need membership changes with crashes in between. Simulations find them, and no story covers them yet.
const BY_SIMULATION: [u32; 6] = [149, 206, 322, 340, 341, 342];

/// Each of them must be found within ten seeds.
const SEEDS: Budget = Budget { schedules: 0, worlds: 10 };

/// Mutants of keyspaces that move. Simulations with many keyspaces must find each of them within a hundred seeds.
const BY_KEYSPACES: [u32; 9] = [323, 324, 354, 355, 357, 900, 901, 902, 903];

/// A mutant that needs more than a hundred simulations: only the full search runs it.
const BY_MANY_SIMULATIONS: u32 = 343;

#[test]
fn rules_hold_without_their_mutant_and_break_with_it() {
    let with_rules = mutants::all().into_iter().filter_map(|mutant| Some((mutant, rule(mutant)?)));
    let mut count = 0;
    for (mutant, (name, holds)) in with_rules {
        assert!(holds(), "{name}");
        assert_eq!(broken_rule(mutant), Some(name), "{}", mutant.name);
        count += 1;
    }
    assert_eq!(count, 12);
}

#[test]
fn mutants_of_membership_without_a_story_are_found_by_simulation() {
    for mutant in mutants::all().into_iter().filter(|mutant| BY_SIMULATION.contains(&mutant.id)) {
        let found = hunt(mutant, SEEDS).expect("readable").expect(mutant.name);
        println!("{:3} {:?}: {} ({})", mutant.id, found.place, found.property, found.detail);
        assert!(matches!(found.place, Place::Run { .. }), "{}", mutant.name);
    }
}

#[test]
fn mutants_of_keyspaces_that_move_are_found_by_simulation() {
    for mutant in mutants::all().into_iter().filter(|mutant| BY_KEYSPACES.contains(&mutant.id)) {
        let found = hunt(mutant, Budget { schedules: 0, worlds: 100 }).expect("readable");
        let found = found.expect(mutant.name);
        println!("{:3} {:?}: {} ({})", mutant.id, found.place, found.property, found.detail);
        assert!(matches!(found.place, Place::Run { .. }), "{}", mutant.name);
    }
}

/// The mutants that a story covers.
fn with_stories() -> impl Iterator<Item = &'static Mutant> {
    let by_simulation = |id: &u32| {
        BY_SIMULATION.contains(id) || BY_KEYSPACES.contains(id) || *id == BY_MANY_SIMULATIONS
    };
    let all = mutants::all().into_iter().filter(|mutant| matches!(mutant.id, ..400 | 900..920));
    all.filter(move |mutant| !by_simulation(&mutant.id) && rule(mutant).is_none())
}

/// The mutants of the other protocols are found by a story or a hundred seeds.
#[test]
fn every_mutant_of_another_protocol_is_found() {
    let mut missed = Vec::new();
    let all = mutants::all().into_iter();
    for mutant in all.filter(|mutant| registry::of_mutant(mutant.id).is_some()) {
        if let Some((story, _)) = failing_story(mutant).expect("readable") {
            println!("{:3} {story}", mutant.id);
            continue;
        }
        match hunt(mutant, Budget { schedules: 0, worlds: 100 }).expect("readable") {
            Some(found) => println!("{:3} {:?}: {}", mutant.id, found.place, found.property),
            None => missed.push(mutant.name),
        }
    }
    assert!(missed.is_empty(), "nothing finds {missed:?}");
}

#[test]
fn every_mutant_of_raft_fails_an_expectation_of_its_traps_story() {
    let stories = stories().expect("the stories are in protocols/raft/scripts");
    let (mut green, mut red) = (BTreeSet::new(), BTreeSet::new());
    for mutant in with_stories().filter(|mutant| mutant.id < 200) {
        let guards = stories.get(&trap(mutant));
        let guards = guards.unwrap_or_else(|| panic!("{} has no story", mutant.name));
        let mut caught = false;
        for path in guards {
            let Some(why) = run_story(path, mutant.id).expect("readable") else {
                green.insert(path);
                continue;
            };
            let why = why.lines().next().unwrap_or_default();
            println!("{:3} {}: {why}", mutant.id, name(path));
            let failed = why.contains("'expect' failed");
            assert!(failed, "{} ends {} otherwise: {why}", mutant.name, name(path));
            caught = true;
            red.insert(path);
        }
        assert!(caught, "no story of its trap notices {}", mutant.name);
    }
    let asleep: Vec<_> = green.difference(&red).collect();
    assert!(asleep.is_empty(), "stories that no mutant of their trap turns red: {asleep:?}");
}

#[test]
fn every_mutant_of_the_store_and_the_node_has_a_story_that_fails_an_expectation() {
    for mutant in with_stories().filter(|mutant| mutant.id >= 300) {
        let (story, why) = failing_story(mutant).expect("readable").expect(mutant.name);
        let why = why.lines().next().unwrap_or_default();
        println!("{:3} {story}: {why}", mutant.id);
        assert!(why.contains("'expect' failed"), "{} ends {story} otherwise: {why}", mutant.name);
    }
}

#[test]
fn every_story_is_green_without_a_mutant() {
    for protocol in ["raft", "node", "store"] {
        for path in stories_of(protocol).expect("readable") {
            assert_eq!(run_story(&path, 0).expect("readable"), None, "{}", name(&path));
        }
    }
}
