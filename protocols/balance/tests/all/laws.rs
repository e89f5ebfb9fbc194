//! The laws of the policies.

use crate::world::{MILLI, NEVER, World, backends, balancer};
use quorate_balance::{
    BalanceError, Balancer, Ejection, Fallback, Health, Instant, NodeId, Policy,
};
use quorate_base::Dice;
use std::collections::BTreeMap;
use std::time::Duration;

/// Checks a law with one seed, and says what is wrong.
pub type Law = fn(u64) -> Result<(), String>;

/// Every law with its name.
pub const LAWS: [(&str, Law); 15] = [
    ("turns", turns),
    ("first-picks", first_picks),
    ("equals", equals),
    ("running", running),
    ("keys", keys),
    ("retries", retries),
    ("fast-errors", fast_errors),
    ("new-backend", new_backend),
    ("recovery", recovery),
    ("slow-backend", slow_backend),
    ("ejection", ejection),
    ("panic", panic),
    ("met", crate::adaptive::met),
    ("second-route", crate::adaptive::second_route),
    ("return", crate::adaptive::leaves_and_returns),
];

/// The number of seeds for each law.
pub const SEEDS: u64 = 100;

const POLICIES: [Policy; 5] = [
    Policy::RoundRobin,
    Policy::SmoothWeighted,
    Policy::LeastConnections,
    Policy::LeastLatency,
    Policy::RingHash,
];

#[test]
fn the_laws_hold() {
    for (name, law) in LAWS {
        for seed in 0..SEEDS {
            assert_eq!(law(seed), Ok(()), "{name}, seed {seed}");
        }
    }
}

fn check(holds: bool, why: impl FnOnce() -> String) -> Result<(), String> {
    if holds { Ok(()) } else { Err(why()) }
}

fn weights(dice: &mut Dice) -> Vec<u32> {
    (0..dice.between(1, 7)).map(|_| dice.between(1, 9) as u32).collect()
}

/// Picks without a result: the request has ended at once.
fn pick(balancer: &mut Balancer, now: Instant, tried: &[NodeId]) -> NodeId {
    let pick = balancer.pick(now, b"key", tried).expect("a backend");
    let node = pick.node();
    balancer.finish(now, pick, Health::Unknown).expect("it was picked here");
    node
}

/// In any part of the sequence, each backend has its share of the turns, but for two.
fn turns(seed: u64) -> Result<(), String> {
    let mut dice = Dice::new(seed);
    let weights = weights(&mut dice);
    let policy = POLICIES[dice.below(2) as usize];
    let mut balancer = balancer(policy, NEVER, seed, &weights);
    let shares: Vec<f64> = match policy {
        Policy::RoundRobin => vec![1.0 / weights.len() as f64; weights.len()],
        _ => {
            let total: u32 = weights.iter().sum();
            weights.iter().map(|weight| f64::from(*weight) / f64::from(total)).collect()
        }
    };
    let sequence: Vec<NodeId> = (0..200).map(|_| pick(&mut balancer, Instant(0), &[])).collect();
    for _ in 0..50 {
        let start = dice.below(200) as usize;
        let part = &sequence[start..dice.between(start as u64, 200) as usize];
        for (node, share) in (1..).map(NodeId).zip(&shares) {
            let turns = part.iter().filter(|picked| **picked == node).count() as f64;
            let fair = share * part.len() as f64;
            check((turns - fair).abs() <= 2.0, || {
                format!("{node} of {weights:?} has {turns} turns instead of {fair:.1}: {part:?}")
            })?;
        }
    }
    Ok(())
}

/// The first requests of many clients are spread over the backends.
fn first_picks(seed: u64) -> Result<(), String> {
    for policy in POLICIES.into_iter().filter(|policy| *policy != Policy::RingHash) {
        let mut counts = BTreeMap::<NodeId, u32>::new();
        for client in 0..400 {
            let mut balancer = balancer(policy, NEVER, seed * 1000 + client, &[1; 4]);
            *counts.entry(pick(&mut balancer, Instant(0), &[])).or_default() += 1;
        }
        let even = counts.len() == 4 && counts.values().all(|count| (55..=145).contains(count));
        check(even, || format!("{policy:?}: 400 clients start with {counts:?}"))?;
    }
    Ok(())
}

/// When nothing runs, `LeastConnections` takes turns.
fn equals(seed: u64) -> Result<(), String> {
    let mut balancer = balancer(Policy::LeastConnections, NEVER, seed, &[1, 1, 2]);
    let mut counts = BTreeMap::<NodeId, u32>::new();
    for _ in 0..40 {
        *counts.entry(pick(&mut balancer, Instant(0), &[])).or_default() += 1;
    }
    let even = counts.get(&NodeId(1)).is_some_and(|count| (8..=12).contains(count))
        && counts.get(&NodeId(3)).is_some_and(|count| (18..=22).contains(count));
    check(even, || format!("of 40 single requests, the backends got {counts:?}"))
}

/// While backends come and go, the balancer knows how many requests run at each, and
/// `LeastConnections` picks none that has more for its weight than another one.
fn running(seed: u64) -> Result<(), String> {
    let mut dice = Dice::new(seed);
    let mut weights = weights(&mut dice);
    let mut balancer = balancer(Policy::LeastConnections, NEVER, seed, &weights);
    let mut picks = Vec::new();
    let mut truth = BTreeMap::<NodeId, u32>::new();
    for _ in 0..200 {
        match dice.below(10) {
            0 => {
                let index = dice.below(weights.len() as u64) as usize;
                weights[index] = dice.below(4) as u32;
                let listed = backends(&weights).filter(|backend| backend.weight > 0);
                balancer.set_backends(listed).expect("small weights");
            }
            1..=4 if !picks.is_empty() => {
                let pick: quorate_balance::Pick =
                    picks.swap_remove(dice.below(picks.len() as u64) as usize);
                *truth.get_mut(&pick.node()).expect("it was counted") -= 1;
                balancer
                    .finish(Instant(0), pick, Health::Unknown)
                    .map_err(|error| format!("{error}, but {truth:?}"))?;
            }
            _ => {
                let pick = match balancer.pick(Instant(0), b"", &[]) {
                    Ok(pick) => pick,
                    Err(error) => {
                        let right = error == BalanceError::NoBackends;
                        check(right && weights.iter().all(|weight| *weight == 0), || {
                            format!("{error} with the weights {weights:?}")
                        })?;
                        continue;
                    }
                };
                let busy = |node: NodeId| truth.get(&node).copied().unwrap_or(0);
                let weight = |node: NodeId| weights[node.0 as usize - 1];
                let node = pick.node();
                let better = backends(&weights)
                    .find(|other| busy(other.node) * weight(node) < busy(node) * other.weight);
                check(better.is_none(), || format!("{node} instead of {better:?}: {truth:?}"))?;
                *truth.entry(node).or_default() += 1;
                picks.push(pick);
            }
        }
        let right = truth.iter().all(|(node, count)| balancer.running(*node) == *count);
        check(right, || format!("{balancer:?} instead of {truth:?}"))?;
    }
    Ok(())
}

/// `RingHash` gives a key the same backend on all clients. When that is missing, only its keys go
/// elsewhere, and each of them always to the same place.
fn keys(seed: u64) -> Result<(), String> {
    let weights = weights(&mut Dice::new(seed));
    let mut here = balancer(Policy::RingHash, NEVER, seed, &weights);
    let mut there = balancer(Policy::RingHash, NEVER, seed + 1, &weights);
    let mut after = balancer(Policy::RingHash, NEVER, seed + 2, &weights);
    after.set_backends(backends(&weights).skip(1)).expect("small weights");
    for key in 0..50u32 {
        let to = |balancer: &mut Balancer, tried: &[NodeId]| {
            let pick = balancer.pick(Instant(0), &key.to_le_bytes(), tried);
            pick.map(|pick| pick.node())
        };
        let node = to(&mut here, &[]);
        check(node == to(&mut there, &[]), || format!("key {key} has two backends"))?;
        let second = to(&mut here, &[NodeId(1)]).ok();
        let want = if node == Ok(NodeId(1)) { second } else { node.ok() };
        let moved = to(&mut after, &[]).ok();
        check(moved == want, || {
            format!("key {key} moves from {node:?} to {moved:?}, not {want:?}")
        })?;
    }
    Ok(())
}

/// A retry never goes where the request was before, until no backend is left.
fn retries(seed: u64) -> Result<(), String> {
    let mut dice = Dice::new(seed);
    let weights = weights(&mut dice);
    for policy in POLICIES {
        let eject = Ejection { failures: 1, ..Ejection::default() };
        let mut balancer = balancer(policy, eject, seed, &weights);
        let mut tried = vec![NodeId(77)]; // A backend that has left since.
        for _ in &weights {
            let pick = balancer.pick(Instant(5), b"", &tried).map_err(|error| error.to_string())?;
            let node = pick.node();
            check(!tried.contains(&node), || format!("{policy:?} tries {node} again"))?;
            tried.push(node);
            let health = [Health::Failed, Health::Unknown][dice.below(2) as usize];
            balancer.finish(Instant(6), pick, health).expect("it was picked here");
        }
        let refused = balancer.pick(Instant(7), b"", &tried).map(|pick| pick.node());
        let want = Err(BalanceError::AllTried { backends: weights.len() });
        check(refused == want, || format!("{refused:?} after all were tried"))?;
    }
    Ok(())
}

/// A backend that fails within a moment gets few requests, even if nothing ejects it.
fn fast_errors(seed: u64) -> Result<(), String> {
    let balancer = balancer(Policy::LeastLatency, NEVER, seed, &[1; 4]);
    let counts = World::new(balancer, seed).run(2_000, MILLI * 5, |node| match node {
        NodeId(1) => (MILLI / 10, Health::Failed),
        _ => (MILLI * 10, Health::Healthy),
    });
    let bad = counts.get(&NodeId(1)).copied().unwrap_or(0);
    check(bad < 100, || format!("{bad} of 2000 requests went to the backend that fails"))
}

/// A new backend gets one request until it has answered.
fn new_backend(seed: u64) -> Result<(), String> {
    let balancer = balancer(Policy::LeastLatency, NEVER, seed, &[1; 4]);
    let mut world = World::new(balancer, seed);
    let healthy = |_| (MILLI * 10, Health::Healthy);
    world.run(200, MILLI * 5, healthy);
    world.balancer.set_backends(backends(&[1; 5])).expect("small weights");
    let counts = world.run(50, MILLI / 10, |node| match node {
        NodeId(5) => (MILLI * 1000, Health::Healthy),
        other => healthy(other),
    });
    let new = counts.get(&NodeId(5)).copied().unwrap_or(0);
    check(new == 1, || format!("{new} requests wait for the new backend"))
}

/// A backend that was slow gets its share again when it is fast again.
fn recovery(seed: u64) -> Result<(), String> {
    let mut world = World::new(balancer(Policy::LeastLatency, NEVER, seed, &[1; 4]), seed);
    world.run(100, MILLI * 50, |node| match node {
        NodeId(1) => (MILLI * 3000, Health::Healthy),
        _ => (MILLI * 10, Health::Healthy),
    });
    let healthy = |_| (MILLI * 10, Health::Healthy);
    world.run(2_000, MILLI * 50, healthy);
    let counts = world.run(1_000, MILLI * 50, healthy);
    let share = counts.get(&NodeId(1)).copied().unwrap_or(0);
    check((150..=350).contains(&share), || format!("it gets {share} of 1000 requests"))
}

/// `LeastLatency` avoids a backend that is ten times as slow, which round robin cannot know.
fn slow_backend(seed: u64) -> Result<(), String> {
    let share = |policy| {
        let mut world = World::new(balancer(policy, NEVER, seed, &[1; 4]), seed);
        let counts = world.run(1_000, MILLI * 5, |node| {
            (if node == NodeId(1) { MILLI * 100 } else { MILLI * 10 }, Health::Healthy)
        });
        counts.get(&NodeId(1)).copied().unwrap_or(0)
    };
    let (blind, learned) = (share(Policy::RoundRobin), share(Policy::LeastLatency));
    check(blind == 250 && learned < 50, || format!("{blind} and {learned} requests are slow"))
}

/// A backend is ejected after failures in a row, and exactly for its pause. Results of requests from
/// before the ejection change nothing.
fn ejection(seed: u64) -> Result<(), String> {
    let mut dice = Dice::new(seed);
    let pause = Duration::from_secs(30);
    let limit = dice.between(1, 5) as u32;
    let eject = Ejection { failures: limit, pause, panic_percent: 50 };
    let mut balancer = balancer(POLICIES[dice.below(4) as usize], eject, seed, &[1; 4]);
    let others = [2, 3, 4].map(NodeId);
    let mut late = Vec::new();
    let start = Instant::from_millis(1000);
    for _ in 0..limit + 2 {
        late.push(balancer.pick(start, b"", &others).expect("the first backend"));
    }
    for failure in 1..=limit {
        let pick = late.pop().expect("there are more than failures");
        balancer.finish(start + MILLI, pick, Health::Failed).expect("it was picked here");
        let out = balancer.pick(start + MILLI, b"", &others).expect("a backend").reason().ejected;
        check(out == usize::from(failure == limit), || format!("{out} ejected by {failure}"))?;
    }
    let health = [Health::Healthy, Health::Failed, Health::Unknown][dice.below(3) as usize];
    for pick in late {
        balancer.finish(start + MILLI * 2, pick, health).expect("it was picked here");
    }
    for (after, ejected) in [(MILLI * 3, 1), (pause, 1), (pause + MILLI, 0)] {
        let is = balancer.pick(start + after, b"", &[]).expect("a backend").reason().ejected;
        check(is == ejected, || format!("{is} ejected after {after:?}, with late {health:?}"))?;
    }
    // It is on probation: one more failure is enough.
    let probe = balancer.pick(start + pause * 2, b"", &others).expect("a backend");
    balancer.finish(start + pause * 2, probe, Health::Failed).expect("it was picked here");
    let ejected = balancer.pick(start + pause * 2, b"", &[]).expect("a backend").reason().ejected;
    check(ejected == 1, || "a failure after the pause does not renew the ejection".to_owned())
}

/// When fewer than half of the backends are left, all of them get requests.
fn panic(seed: u64) -> Result<(), String> {
    let eject = Ejection { failures: 1, ..Ejection::default() };
    let mut balancer = balancer(Policy::RoundRobin, eject, seed, &[1; 5]);
    for failed in 1..=5u64 {
        let others: Vec<NodeId> = (1..=5).filter(|id| *id != failed).map(NodeId).collect();
        let pick = balancer.pick(Instant(failed), b"", &others).expect("one is left");
        balancer.finish(Instant(failed), pick, Health::Failed).expect("it was picked here");
        let mut got = BTreeMap::<NodeId, u32>::new();
        for _ in 0..10 {
            let pick = balancer.pick(Instant(9), b"", &[]).expect("a backend");
            let panics = pick.reason().fallback == Some(Fallback::Panic);
            check(panics == (failed >= 3), || format!("{failed} of 5: {}", pick.reason()))?;
            *got.entry(pick.node()).or_default() += 1;
            balancer.finish(Instant(9), pick, Health::Unknown).expect("it was picked here");
        }
        let want = if failed < 3 { 5 - failed } else { 5 };
        check(got.len() as u64 == want, || format!("{failed} of 5 ejected, and {got:?}"))?;
    }
    Ok(())
}
