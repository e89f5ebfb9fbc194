//! Event streams.

use quorate_protocols::streams::StreamsLab;
use quorate_sim::plain::Plain;
use quorate_sim::runner;

#[test]
fn no_event_is_lost_doubled_or_out_of_order_under_all_faults() {
    let summaries = [3, 5].map(|nodes| runner::run_all::<Plain<StreamsLab>>(0..12, nodes));
    let total = runner::total(&summaries.into_iter().flatten().collect::<Vec<_>>());
    let enough =
        total["committed"] > 1_000 && total["lost the race"] > 50 && total["duplicates"] > 100;
    assert!(enough, "too little happened: {total:?}");
}
