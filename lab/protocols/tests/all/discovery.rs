//! The catalogue of services.

use quorate_protocols::discovery::DiscoveryLab;
use quorate_sim::plain::Plain;
use quorate_sim::runner;

#[test]
fn a_killed_service_disappears_and_never_comes_back_by_itself() {
    let seeds = 40;
    let total = runner::total(&runner::run_all::<Plain<DiscoveryLab>>(0..seeds, 3));
    println!("{total:?}");
    for what in ["kills", "crashes"] {
        assert!(total.get(what).is_some_and(|count| *count > seeds), "few {what}: {total:?}");
    }
    assert!(total.contains_key("kills while the member is down"), "{total:?}");
}
