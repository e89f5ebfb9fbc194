//! The laws of adaptive reads, their text, and the comparison with fixed choices over simulated regions.

#[path = "../../examples/regions/model.rs"]
mod model;

use quorate_balance::Instant;
use quorate_balance::adaptive::{Answer, Chooser, Consistency, Preferences, Route};
use quorate_base::Dice;
use std::time::Duration;

const fn millis(count: u64) -> Duration {
    Duration::from_millis(count)
}

fn answer(latency: u64, consistency: Consistency) -> Option<Answer> {
    Some(Answer { latency: millis(latency), consistency, staleness: None })
}

/// An answer meets the first preference whose consistency and latency it has.
pub fn met(seed: u64) -> Result<(), String> {
    let preferences: Preferences = "linearizable<20ms,sequential<10ms,1s-old<5ms".parse().unwrap();
    let mut dice = Dice::new(seed);
    for _ in 0..20 {
        let (latency, level) = (dice.below(25), dice.below(3) as usize);
        let age = [None, Some(1_000), Some(1_001)][dice.below(3) as usize];
        let expected = match (level, latency, age) {
            (0, ..=20, _) => Some(0),
            (1, ..=10, _) => Some(1),
            (_, ..=5, Some(1_000)) => Some(2),
            _ => None,
        };
        let consistency =
            [Consistency::Linearizable, Consistency::Sequential, Consistency::Any][level];
        let answer = Answer { latency: millis(latency), consistency, staleness: age.map(millis) };
        if preferences.met(&answer) != expected {
            return Err(format!("{answer:?} must meet {expected:?}"));
        }
    }
    Ok(())
}

/// A read that has waited too long for its best preference asks for a lesser one, which comes sooner.
pub fn second_route(seed: u64) -> Result<(), String> {
    let preferences: Preferences = "linearizable<20ms,any".parse().unwrap();
    let mut chooser = Chooser::new(2);
    for route in chooser.routes(&preferences) {
        let latency = if route.consistency == Consistency::Any { 1 } else { 10 };
        chooser.record(route, answer(latency, route.consistency));
    }
    let first = chooser.choose(Instant(0), &preferences, Duration::ZERO, &[]).unwrap().route;
    let waited = seed % 20;
    let second = chooser.choose(Instant(0), &preferences, millis(waited), &[first]).unwrap().route;
    let expected = if waited <= 10 { Consistency::Linearizable } else { Consistency::Any };
    let is_right = first.consistency == Consistency::Linearizable && second.consistency == expected;
    if is_right && first != second { Ok(()) } else { Err(format!("{first:?}, then {second:?}")) }
}

/// The best replica loses its reads after four failures, and has them again soon after it has recovered.
pub fn leaves_and_returns(seed: u64) -> Result<(), String> {
    let preferences: Preferences = "any<5ms,any".parse().unwrap();
    let (mut chooser, down) = (Chooser::new(2), 64 + seed % 8..90);
    for step in 0..120 {
        let now = Instant::from_millis(step * 100);
        let plan = chooser.choose(now, &preferences, Duration::ZERO, &[]).unwrap();
        for route in plan.probes.into_iter().chain([plan.route]) {
            let answer = answer([1, 50][route.replica], Consistency::Any);
            chooser.record(route, answer.filter(|_| route.replica == 1 || !down.contains(&step)));
        }
        let expected = match step {
            _ if step < down.start || step >= down.end + 20 => 0,
            _ if step >= down.start + 4 && step < down.end => 1,
            _ => continue,
        };
        if plan.route != (Route { replica: expected, consistency: Consistency::Any }) {
            return Err(format!(
                "step {step} asks {:?}, and replica 0 is down in {down:?}",
                plan.route
            ));
        }
    }
    Ok(())
}

/// The first five networks never change, so one fixed choice is the best possible there, and learning can only cost.
#[test]
fn adaptive_reads_lose_only_the_cost_of_learning_and_win_when_the_network_changes() {
    for (index, scenario) in model::SCENARIOS.into_iter().enumerate() {
        let (route, fixed) = model::fixed(scenario, &[0])[0];
        let (adaptive, requests) = model::adaptive(scenario, 0);
        let least = match index {
            0..4 => fixed - 1.0 / model::READS as f64,
            4 => fixed * 0.98,
            _ => fixed * 1.05,
        };
        let best = format!("{} at {}", route.consistency, model::REPLICAS[route.replica]);
        assert!(adaptive >= least, "{}: {adaptive}, and {best} has {fixed}", scenario.0);
        assert!(requests < 1.4, "{}: {requests} requests for each read", scenario.0);
    }
}

#[test]
fn a_wrong_text_is_refused_with_the_part_that_is_wrong() {
    for (text, said) in [
        ("", "\"\" is no consistency"),
        ("strong<5ms", "\"strong\" is no consistency"),
        ("any<5", "\"5\" is no duration"),
        ("-1s-old", "\"-1s\" is no duration"),
        ("any=much", "\"much\" is no utility"),
        ("any=NaN", "any has the utility NaN"),
        ("linearizable=1,any=2", "any has the utility 2"),
        (&["any"; 9].join(","), "9 preferences: give 1 to 8"),
    ] {
        let error = text.parse::<Preferences>().expect_err(text).to_string();
        assert!(error.starts_with(said), "{text}: {error}");
    }
}

#[test]
fn random_text_is_refused_or_survives_printing() {
    let parts = [
        "any",
        "linearizable",
        "1s-old",
        ",any",
        "<",
        "<0us",
        "4294967295m",
        "-old",
        "=",
        "=1e-9",
        "7",
        "é",
        " ",
    ];
    let (mut dice, mut accepted) = (Dice::new(1), 0);
    for _ in 0..20_000 {
        let text: String = (0..dice.below(6)).map(|_| parts[dice.below(13) as usize]).collect();
        if let Ok(preferences) = text.parse::<Preferences>() {
            assert!(Chooser::new(2).choose(Instant(0), &preferences, millis(1), &[]).is_some());
            assert_eq!(preferences.to_string().parse(), Ok(preferences), "{text}");
            accepted += 1;
        }
    }
    assert!(accepted > 500, "{accepted}");
}
