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
fn the_question_after_a_large_page_is_repeated_later() {
    let megabyte = "x".repeat(1 << 20);
    let story = format!(
        "nodes 2 owners=1\nput 1 a {megabyte}\nput 1 b {megabyte}\ncopying 1 1 2 epoch=1\nstabilize\n\
         advance 1ms\nstabilize\nadvance 1ms\ndrop\n\
         run 500ms\nexpect 2 finished=no\nrun 500ms\nexpect 2 finished=1"
    );
    let told = quorate_script::record::<EventualLab>(&story).expect("a story");
    assert_eq!(told[0].failure, None);
}

#[test]
fn without_faults_no_request_fails_during_moves() {
    let plan = Plan { clients: 5, ..Plan::calm(2, 6, Duration::from_secs(20)) };
    let counts = runner::run::<Plain<EventualLab>>(plan).expect("no violation").counts;
    println!("{counts:?}");
    assert!(counts["moves"] > 5 && !counts.contains_key("failures"), "{counts:?}");
}

#[test]
fn while_clocks_step_no_request_fails_and_additions_have_one_order() {
    for seed in [1, 5, 13] {
        let plan = Plan { clients: 12, ..Plan::calm(seed, 5, Duration::from_secs(8)) };
        let counts = runner::run::<Plain<EventualLab>>(plan).expect("no violation").counts;
        assert!(counts["clock steps"] > 3 && !counts.contains_key("failures"), "{counts:?}");
    }
}
