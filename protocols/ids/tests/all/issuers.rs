//! The law of issuers: no id is issued twice, although clocks jump, processes are killed, and changes of the table and their
//! answers are late, lost or repeated.

use crate::unique::{Clock, count_distinct};
use quorate_base::Dice;
use quorate_ids::{Change, Grant, IdError, Issuer, Layout, Lease, Mark, Step, Workers};
use std::time::Duration;

/// One process and its messages. A killed process gets no more answers, but its changes may still be applied.
struct Process {
    clock: Clock,
    issuer: Issuer,
    answers: Vec<Result<Grant, IdError>>,
    incarnation: u64,
}

/// Takes any message out of a list. Sometimes a copy stays, which arrives later.
fn any<T: Clone>(messages: &mut Vec<T>, dice: &mut Dice) -> Option<T> {
    let at = dice.below(messages.len().max(1) as u64) as usize;
    let message = messages.get(at)?.clone();
    if dice.below(4) > 0 {
        messages.swap_remove(at);
    }
    Some(message)
}

/// Five processes share four worker numbers. Returns the number of their ids.
fn simulate(seed: u64, sequence_bits: u32, steps: u64, most: u64) -> Result<u64, String> {
    let mut dice = Dice::new(seed);
    let window = Duration::from_millis(dice.between(20, 200));
    let layout = Layout::new(Duration::from_millis(1), Duration::ZERO, 2, sequence_bits).unwrap();
    let mut table = Workers::new(layout, window).encode();
    let start = |incarnation| Process {
        clock: Clock { ahead: 0 },
        issuer: Issuer::new(window),
        answers: Vec::new(),
        incarnation,
    };
    let mut processes = [0; 5].map(start);
    let (mut changes, mut ids) = (Vec::new(), Vec::new());
    for time in 0..steps {
        let at = dice.below(5) as usize;
        let process = &mut processes[at];
        match dice.below(200) {
            0..4 => process.clock.jump(&mut dice),
            4 => *process = start(process.incarnation + 1),
            _ => {}
        }
        if let Some(answer) = any(&mut process.answers, &mut dice) {
            match process.issuer.answered(answer) {
                Ok(()) | Err(IdError::NoWorkerFree { .. }) => {}
                Err(error) => return Err(error.to_string()),
            }
        }
        let now = process.clock.now(time);
        let change = match process.issuer.take(now, dice.below(most)).map_err(|e| e.to_string())? {
            Step::Done(new) => {
                ids.extend(new.ranges().map(|range| (*range.start(), *range.end())));
                process.issuer.renewal(now)
            }
            Step::Propose(change) => Some(change),
            Step::Wait(_) => None,
        };
        let sent = change.filter(|_| dice.below(2) == 0);
        changes.extend(sent.map(|change| (at, process.incarnation, change.encode())));
        if let Some((to, incarnation, change)) = any(&mut changes, &mut dice) {
            let mut workers = Workers::decode(&table).ok_or("the table cannot be read")?;
            let answer = workers.apply(&Change::decode(&change).ok_or("an unreadable change")?);
            table = workers.encode();
            if processes[to].incarnation == incarnation && dice.below(10) > 0 {
                processes[to].answers.push(answer);
            }
        }
    }
    count_distinct(ids, &layout)
}

pub fn issued_once(seed: u64) -> Result<(), String> {
    let sequence_bits = (seed % 3 * 4) as u32;
    match simulate(seed, sequence_bits, 4_000, 4 << sequence_bits)? {
        0 => Err("no id was issued".to_owned()),
        _ => Ok(()),
    }
}

/// `cargo test --release -p quorate-ids -- --ignored --nocapture`
#[test]
#[ignore = "takes minutes in a development build: `cargo xtask soak` runs it"]
fn soak_a_billion_ids_differ() {
    let (mut ids, mut seed) = (0, 1_000);
    while ids < 1_000_000_000 {
        ids +=
            simulate(seed, 12, 20_000, 20_000).unwrap_or_else(|why| panic!("seed {seed}: {why}"));
        seed += 1;
    }
    println!("{ids} ids in {} worlds", seed - 1_000);
}

#[test]
fn a_clock_that_goes_back_by_an_hour_costs_one_lease() {
    let (window, noon) = (Duration::from_secs(3), Duration::from_secs(1_800_000_000));
    let (mut table, mut issuer) = (Workers::new(Layout::TWITTER, window), Issuer::new(window));
    for (now, worker) in [(noon, 0), (noon - Duration::from_secs(3_600), 1)] {
        assert_eq!(issuer.take(now, 1), Ok(Step::Propose(Change::Lease { now })));
        issuer.answered(table.apply(&Change::Lease { now })).unwrap();
        let Ok(Step::Done(mut ids)) = issuer.take(now, 1) else { panic!("the window is reserved") };
        let parts = Layout::TWITTER.parts(ids.next().unwrap()).unwrap();
        assert_eq!((parts.time, parts.worker), (now, worker));
    }
}

#[test]
fn the_stored_bytes_stay_the_same() {
    let bytes = |kind: u8, numbers: &[u64]| {
        [vec![kind], numbers.iter().flat_map(|number| number.to_be_bytes()).collect()].concat()
    };
    let layout = Layout::new(Duration::from_millis(1), Duration::new(5, 0), 2, 3).unwrap();
    let (mut table, lease) =
        (Workers::new(layout, Duration::from_secs(1)), Change::Lease { now: Duration::new(6, 7) });
    table.apply(&lease).unwrap();
    assert_eq!(table.encode(), bytes(1, &[1_000_000, 5, 0, 2, 3, 1_001, 1, 1, 2_001]));
    assert_eq!(layout.encode(), bytes(2, &[1_000_000, 5, 0, 2, 3]));
    assert_eq!(lease.encode(), bytes(3, &[6, 7]));
    let lease = Lease { worker: 1, begin: Mark(2), number: 3 };
    assert_eq!(Change::Reserve { lease, mark: Mark(4) }.encode(), bytes(4, &[1, 2, 3, 4]));

    assert_eq!(Change::decode(&bytes(3, &[u64::MAX, u64::MAX])), None);
    assert_eq!(Layout::decode(&bytes(2, &[1, 0, 0, 60, 60])), None);
    assert_eq!(Workers::decode(&table.encode()[..64]), None);
}
