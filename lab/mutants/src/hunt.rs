//! Runs seeds with a mutant until the property that it breaks is violated.

use crate::rule::broken_rule;
use crate::run_kind::{RunKind, Verdict};
use crate::story;
use quorate_base::mutant::Mutant;
use quorate_protocols::registry;
use std::io;

/// The number of seeds for each kind of run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Budget {
    /// Random schedules; each takes some milliseconds.
    pub schedules: u64,
    /// Simulations; each takes some hundred milliseconds.
    pub worlds: u64,
}

/// How a mutant was found.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    /// Where it was found.
    pub place: Place,
    /// The violated property.
    pub property: String,
    /// What happened.
    pub detail: String,
}

/// Where a mutant was found.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Place {
    /// In a run with random steps or faults.
    Run {
        /// The kind of run.
        kind: RunKind,
        /// The number of seeds, including the successful one.
        seeds: u64,
        /// The number of earlier seeds in which the product panicked.
        panics: u64,
    },
    /// In the golden story with this name.
    Story(String),
    /// By this rule.
    Rule(&'static str),
}

/// The kinds of runs that can find a mutant, cheap ones first, with the number of seeds for each.
pub fn run_kinds(mutant: &Mutant, budget: Budget) -> Vec<(RunKind, u64)> {
    if let Some(entry) = registry::of_mutant(mutant.id) {
        return vec![(RunKind::Protocol(entry.name), budget.worlds)];
    }
    if let Some(world) = quorate_members::find(mutant.trap) {
        return vec![(RunKind::Protocol(world.entry.name), budget.worlds)];
    }
    let members = [43, 44, 45, 46, 47, 48, 118, 144, 149, 206, 322, 340, 341, 342, 343, 344, 345];
    match mutant.id {
        id if members.contains(&id) => {
            let raft = (RunKind::RaftWithChanges, if id < 200 { budget.worlds } else { 0 });
            vec![raft, (RunKind::ServerWithChanges, budget.worlds)]
        }
        323 | 324 | 350..400 => vec![(RunKind::ServerWithKeyspaces, budget.worlds)],
        900..910 => vec![(RunKind::ServerWithReadReplicas, budget.worlds)],
        0..200 => {
            vec![(RunKind::RaftSimulation, budget.worlds), (RunKind::Schedule, budget.schedules)]
        }
        200..300 => vec![(RunKind::RaftSimulation, budget.worlds)],
        _ => vec![(RunKind::ServerSimulation, budget.worlds)],
    }
}

/// True when the mutant is known to violate this property. A mutant may have several: a lost committed entry, for
/// example, often shows as a new leader without it.
pub fn names(mutant: &Mutant, property: &str) -> bool {
    mutant.property.split(", ").any(|known| known == property)
}

/// Searches for a mutant with its rule, if it has one, then with seeds, then with its story. A bug that only costs time or messages is searched for with
/// its story alone: its property is a sentence, which no oracle checks.
///
/// # Errors
/// When a story cannot be read.
pub fn hunt(mutant: &Mutant, budget: Budget) -> io::Result<Option<Finding>> {
    if let Some(name) = broken_rule(mutant) {
        let (place, property) = (Place::Rule(name), mutant.property.to_owned());
        return Ok(Some(Finding { place, property, detail: "it does not hold".to_owned() }));
    }
    let checked = !mutant.property.split(", ").any(|property| property.contains(' '));
    let run_kinds = if checked { run_kinds(mutant, budget) } else { Vec::new() };
    for (kind, most) in run_kinds {
        let mut panics = 0;
        for seed in 0..most {
            match kind.run(mutant.id, seed) {
                Verdict::Clean => {}
                Verdict::Panicked(_) => panics += 1,
                Verdict::Broken { property, detail } => {
                    let place = Place::Run { kind, seeds: seed + 1, panics };
                    if names(mutant, &property) {
                        for clean in 0..=seed {
                            let verdict = kind.run(0, clean);
                            let why = format!("{kind:?} {clean} without any mutant: {verdict:?}");
                            assert!(verdict == Verdict::Clean, "{why}");
                        }
                        return Ok(Some(Finding { place, property, detail }));
                    }
                    eprintln!("{} seed {seed}: {property}: {detail}", mutant.name);
                }
            }
        }
    }
    let failing = story::failing_story(mutant)?;
    Ok(failing.map(|(name, detail)| Finding {
        place: Place::Story(name),
        property: mutant.property.to_owned(),
        detail,
    }))
}
