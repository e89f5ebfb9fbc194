//! Explores two transactions over two shards.

use quorate_model::explore;
use quorate_model::shards::{ShardBounds, Shards};

fn explore_all(bounds: ShardBounds) {
    let report = explore(&Shards::new(bounds), |_, _, _| {});
    println!("{bounds:?}: {report}");
    assert!(report.found.is_none() && report.complete && report.states > 5_000, "{report}");
}

#[test]
fn two_transactions_are_atomic_and_serializable_whoever_crashes_or_inquires() {
    explore_all(ShardBounds::SMALL);
}

#[test]
fn transactions_are_atomic_and_serializable_with_a_lost_reply_or_two_inquiries() {
    explore_all(ShardBounds { timeouts: 1, ..ShardBounds::SMALL });
    explore_all(ShardBounds { inquiries: 2, ..ShardBounds::SMALL });
}

#[cfg(quorate_mutants)]
#[test]
fn mutants_of_the_two_phases_are_found() {
    for (id, timeouts) in [(960, 1), (961, 0), (962, 0), (963, 0), (965, 0), (968, 1)] {
        let model = Shards::new(ShardBounds { timeouts, ..ShardBounds::SMALL });
        let report = quorate_base::mutant::with(id, || explore(&model, |_, _, _| {}));
        let found = report.found.unwrap_or_else(|| panic!("nothing finds {id}"));
        println!("{id} after {} steps: {}", found.steps.len(), found.violation);
        assert_ne!(found.violation.property, "assertion");
    }
}
