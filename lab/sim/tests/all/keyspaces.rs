//! Simulates whole members with many keyspaces, which are created, moved and deleted while faults happen.

use quorate_node::Node;
use quorate_sim::replica::Replica;
use quorate_sim::runner;
use quorate_sim::swarm::Plan;

/// Things that must happen in at least a third of the worlds.
const OFTEN: [&str; 7] = [
    "keyspaces created",
    "keyspaces moved",
    "keyspaces left",
    "keyspaces deleted",
    "groups joined",
    "groups removed",
    "snapshots",
];

#[test]
fn ninety_worlds_with_many_keyspaces_keep_every_promise() {
    run_all(0..90, &OFTEN);
}

/// Read replicas get no vote, and no member claims that its state is newer than it is.
#[test]
fn twenty_worlds_with_read_replicas_keep_every_promise() {
    let often =
        ["read replicas chosen", "bounded reads at learners", "read indices of missing writes"];
    run_all((101..141).step_by(2), &often);
}

fn run_all(seeds: impl Iterator<Item = u64>, often: &[&str]) {
    let mut summaries = Vec::new();
    for seed in seeds {
        let plan = Plan::crowded(seed, 3 + seed % 3);
        match runner::run::<Replica<Node>>(plan) {
            Ok(summary) => summaries.push(summary),
            Err(failure) => panic!("{failure}"),
        }
    }
    let marks = runner::marks(&summaries);
    for &mark in often {
        let reached = marks.get(mark).copied().unwrap_or(0);
        assert!(reached * 3 >= summaries.len() as u64, "{mark} in {reached} worlds only");
    }
}

/// Two runs of a seed have the same result.
#[test]
fn worlds_with_many_keyspaces_are_deterministic() {
    for seed in [2, 5] {
        let told = || runner::run::<Replica<Node>>(Plan::crowded(seed, 4)).expect("it ends well");
        assert_eq!(told(), told(), "seed {seed}");
    }
}
