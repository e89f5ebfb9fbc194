//! Sharded keyspaces.

use quorate_protocols::shards::ShardsLab;
use quorate_sim::latency::Latency;
use quorate_sim::plain::Plain;
use quorate_sim::runner;
use quorate_sim::swarm::{Plan, Sabotage};
use std::time::Duration;

#[test]
fn transactions_are_strictly_serializable_while_keys_move_under_all_faults() {
    let total = runner::total(&runner::run_all::<Plain<ShardsLab>>(0..6, 5));
    println!("{total:?}");
    let least = [
        ("transactions", 1_000),
        ("transfers", 50),
        ("answered repeats", 10),
        ("killed coordinators", 10),
        ("repeated calls", 10),
        ("chores of sweepers", 10),
        ("new leaders", 10),
        ("pages of moves", 10),
        ("deleted shards", 1),
        ("fenced writes", 1),
        ("scans", 10),
        ("watched changes", 100),
        ("cuts", 50),
        ("abandoned locks", 1),
    ];
    for (what, least) in least {
        assert!(total.get(what) >= Some(&least), "too few {what}: {total:?}");
    }
}

/// These seeds have up to 16 shards, and calls that time out after 300 ms. About one round trip in ten is slower, so most rounds over all shards lack a reply.
#[test]
fn moves_end_on_the_slowest_network() {
    for seed in [6_316, 30_582] {
        let latency = Latency::LogNormal { median: 20_000, sigma: 1_500 };
        let plan = Plan { latency, ..Plan::draw(seed, 5, Sabotage::None) };
        runner::run::<Plain<ShardsLab>>(plan).unwrap_or_else(|failure| panic!("{failure}"));
    }
}

#[test]
fn a_seed_gives_the_same_run_again() {
    let plan = Plan::lasting(7, 3, Sabotage::None, Duration::from_secs(3));
    let run = || runner::run::<Plain<ShardsLab>>(plan.clone()).unwrap_or_else(|it| panic!("{it}"));
    assert_eq!(run(), run());
}
