//! Scenarios for the impossibility theorems of `quorate-model`.

use super::{Scenario, Seen, Stage};
use quorate_model::theorems::{detector, flp};
use std::time::Duration;

/// The number of steps of the adversary, which take about a second.
const STEPS: u64 = 200_000;

pub const FLP: Scenario = Scenario {
    name: "flp",
    title: "No leader is elected, although every message arrives",
    about: "Fischer, Lynch and Paterson (1985): without clocks, every protocol has a schedule that keeps it \
        undecided forever. This is such a schedule for Raft. Timers fire only when no message is in the \
        network, and then those of all members fire; requests are delivered before responses. So all members \
        campaign at once, have voted for themselves before the first request arrives, and are all refused. \
        Look at the terms, which increase, while no message waits for long. The same members elect a leader \
        at once when messages arrive in order.",
    stage: Stage::Theorem { run: no_leader },
};

fn no_leader() -> Seen {
    let (held, fair) = (flp::adversary(5, STEPS), flp::fair(5, STEPS));
    let longest = held.longest_wait < 1_000;
    vec![
        (
            "no leader is elected in the requested number of steps",
            (held.leader.is_none() && held.steps >= STEPS)
                .then(|| format!("{} steps, {} terms, no leader", held.steps, held.term)),
        ),
        (
            "every message arrived, after a short time",
            (longest && held.under_way == 0).then(|| {
                format!(
                    "{} delivered, none waited more than {} steps",
                    held.delivered, held.longest_wait
                )
            }),
        ),
        (
            "with messages in the order in which they were sent, a leader is elected",
            fair.leader.map(|(node, step)| format!("{node} leads after {step} steps")),
        ),
    ]
}

pub const DETECTOR: Scenario = Scenario {
    name: "detector",
    title: "A failure detector must make mistakes",
    about: "Chandra and Toueg (1996): if messages may take any time, no failure detector finds every crash and \
        never suspects a running process. Two runs show why. In one the leader crashes; in the other it \
        runs, but its messages are slow. Look at the follower: when it suspects the leader, its own state is \
        exactly the same in both runs, so it must be wrong in one of them. A detector that waits twice as \
        long has missed the crash at that moment. For Raft a wrong suspicion only costs an election.",
    stage: Stage::Theorem { run: dilemma },
};

fn dilemma() -> Seen {
    let report = detector::dilemma(Duration::from_secs(1));
    vec![
        (
            "a crashed leader is suspected",
            Some(format!("after {:?}", report.suspects_crashed_after)),
        ),
        (
            "a running leader is suspected too, and the follower cannot see the difference",
            report.indistinguishable.then(|| {
                let late = report.late_messages;
                format!(
                    "after {:?}; {late} of its messages came later",
                    report.suspects_living_after
                )
            }),
        ),
        (
            "a detector with twice the timeout has missed the crash at that moment",
            report.patient_missed.then(|| "it suspects nobody".to_owned()),
        ),
    ]
}
