//! Whole eventual keyspaces that move between members.

use quorate_protocols::eventual::EventualLab;
use quorate_sim::plain::Plain;
use quorate_sim::runner;
use quorate_sim::swarm::Plan;
use std::time::Duration;

#[test]
fn keyspaces_move_and_lose_nothing_under_all_faults() {
    let total = runner::total(&runner::run_all::<Plain<EventualLab>>(0..16, 6));
    println!("{total:?}");
    assert!(
        total["moves"] > 2 * 16 && total["answers"] > 5_000 && total["lost members"] > 0,
        "{total:?}"
    );
}

#[test]
fn without_faults_no_request_fails_during_moves() {
    let plan = Plan { clients: 5, ..Plan::calm(1, 6, Duration::from_secs(20)) };
    let counts = runner::run::<Plain<EventualLab>>(plan).expect("no violation").counts;
    println!("{counts:?}");
    assert!(counts["moves"] > 5 && !counts.contains_key("failures"), "{counts:?}");
}
