//! Every world keeps its promises, and a seed decides all that happens in it.

use quorate_members::{WORLDS, find, mutants};
use std::collections::BTreeMap;
use std::process::Command;

/// Runs a recipe such as `whole-strong/5/7`, which must keep all promises. Returns its trace and its counts.
fn run(name: &str, nodes: u64, seed: u64) -> (u64, BTreeMap<&'static str, u64>) {
    let world = find(name).expect("a world");
    let run = world.run(&world.plan(seed, nodes), false);
    assert_eq!(run.violation, None, "see `quorate sim replay {name}/{nodes}/{seed}`");
    (run.trace, run.counts)
}

/// The trace of each world for one seed.
fn traces() -> Vec<u64> {
    let trace = |(world, seed): (&quorate_members::World, u64)| {
        let (trace, counts) = run(world.entry.name, 4, seed);
        assert!(counts["answered"] >= 10, "{}: {counts:?}", world.entry.name);
        trace
    };
    WORLDS.iter().zip(0..).map(trace).collect()
}

#[test]
fn every_world_keeps_its_promises_and_runs_alike_in_another_process() {
    const NAME: &str = "every_world_keeps_its_promises_and_runs_alike_in_another_process";
    let printed = format!("traces: {:?}", traces());
    if std::env::var_os("QUORATE_PRINT_TRACES").is_some() {
        return println!("{printed}");
    }
    let mut other = Command::new(std::env::current_exe().unwrap());
    other.args(["--exact", NAME, "--nocapture"]).env("QUORATE_PRINT_TRACES", "1");
    let output = String::from_utf8(other.output().unwrap().stdout).unwrap();
    assert!(output.contains(&printed), "{printed}\n{output}");
}

#[test]
fn a_seed_gives_the_same_run_again_and_another_seed_does_not() {
    let trace = |seed| run("whole-strong", 3, seed).0;
    let first = trace(1);
    assert_eq!(trace(1), first);
    assert_ne!(trace(3), first);
}

#[test]
fn each_mutant_names_a_world_and_has_a_number_of_its_own() {
    let all: Vec<_> = mutants().collect();
    assert!(all.windows(2).all(|pair| pair[0].id < pair[1].id));
    assert!(all.iter().all(|mutant| find(mutant.trap).is_some()));
}
