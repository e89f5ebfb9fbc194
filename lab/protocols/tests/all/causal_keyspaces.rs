//! Causal keyspaces, with sessions that move between members and keyspaces.

use quorate_protocols::eventual::CausalKeyspaceLab;
use quorate_sim::plain::Plain;
use quorate_sim::runner;
use quorate_sim::swarm::Plan;
use std::time::Duration;

#[test]
fn sessions_keep_their_guarantees_under_all_faults() {
    let total = runner::total(&runner::run_all::<Plain<CausalKeyspaceLab>>(0..8, 5));
    println!("{total:?}");
    assert!(
        total["moves"] > 2 * 8 && total["answers"] > 5_000 && total["missing writes"] > 0,
        "{total:?}"
    );
    assert!(total["older copies"] > 0 && total["copies"] > 0, "{total:?}");
}

#[test]
fn without_faults_no_write_is_lost_during_moves() {
    let plan = Plan { clients: 5, ..Plan::calm(1, 5, Duration::from_secs(8)) };
    let counts = runner::run::<Plain<CausalKeyspaceLab>>(plan).expect("no violation").counts;
    assert!(counts["moves"] > 2 && counts["answers"] > 1_000, "{counts:?}");
}
