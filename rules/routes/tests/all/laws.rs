//! What must hold for every seed. Each known bug breaks the law that its entry names.

use crate::world::{Reaction, Request, World};
use quorate_base::{Dice, Instant};
use quorate_routes::{Dispatcher, Refusal};
use std::time::Duration;

type Law = fn(u64) -> Result<(), String>;

const SEEDS: u64 = 10;
const LAWS: [(&str, Law); 9] = [
    ("once", once),
    ("served", served),
    ("idle", idle),
    ("zones", zones),
    ("trend", trend),
    ("slow-start", slow_start),
    ("latency", latency),
    ("breaker", breaker),
    ("cache", crate::cache::law),
];

quorate_base::test_mutants_by_laws!(quorate_routes::mutants::ALL, LAWS, SEEDS);

#[test]
fn all_laws_hold() {
    for (seed, (name, law)) in (0..SEEDS).flat_map(|seed| LAWS.map(|law| (seed, law))) {
        assert_eq!(law(seed), Ok(()), "{name}, seed {seed}");
    }
}

fn none(
    requests: &[Request],
    what: &str,
    is_wrong: impl Fn(&Request) -> bool,
) -> Result<(), String> {
    let count = requests.iter().filter(|it| is_wrong(it)).count();
    if count == 0 { Ok(()) } else { Err(format!("{count} of {} requests {what}", requests.len())) }
}

fn holds(is_true: bool, otherwise: String) -> Result<(), String> {
    is_true.then_some(()).ok_or(otherwise)
}

fn share(requests: &[Request], instance: usize) -> usize {
    100 * requests.iter().filter(|it| it.ran_at.contains(&instance)).count() / requests.len()
}

fn unreliable(_: usize, _: Duration, dice: &mut Dice) -> Reaction {
    match dice.below(20) {
        0 => Reaction::Refuses,
        1 => Reaction::Breaks,
        2 => Reaction::Answers(60_000),
        _ => Reaction::Answers(dice.between(1, 20)),
    }
}

/// A request that is not idempotent runs at most once, and one that has run is never reported as not applied.
fn once(seed: u64) -> Result<(), String> {
    let requests = World::new("attempt-timeout 100ms", seed, "aaa").run(10, unreliable);
    none(&requests, "ran twice", |it| !it.is_idempotent && it.ran_at.len() > 1)?;
    none(&requests, "have a wrong outcome", |it| it.is_in_doubt == it.ran_at.is_empty())?;
    holds(requests.iter().any(|it| it.ran_at.len() > 1), "nothing was sent again".into())
}

/// While one instance lives, no request fails because the others are down.
fn served(seed: u64) -> Result<(), String> {
    let react =
        |instance, time: Duration, _: &mut Dice| match instance == time.as_secs() as usize % 5 {
            true => Reaction::Answers(3),
            false => Reaction::Refuses,
        };
    none(&World::new("balance round-robin", seed, "aaaaa").run(10, react), "failed", |it| {
        it.latency.is_none()
    })
}

/// After any mixture of failures and cancelled requests nothing counts as running.
fn idle(seed: u64) -> Result<(), String> {
    let mut world = World::new("max-requests 30; timeout 200ms; breaker 100ms", seed, "aab");
    world.cancelled = 10;
    world.run(10, unreliable);
    let states = world.dispatcher.states(world.now);
    holds(states[0].instances.iter().all(|it| it.running == 0), format!("{states:?}"))?;
    let later = world.now + Duration::from_secs(1);
    (world.now, world.cancelled) = (later, 0);
    world.run(1, |_, _, _| Reaction::Answers(1));
    let admitted = (0..40)
        .map_while(|_| world.dispatcher.admit(world.now, Vec::new(), true, false).ok())
        .count();
    holds(admitted == 30, format!("the bulkhead has {admitted} places"))
}

/// Requests stay in the zone while it has a healthy instance, and leave it when it has none.
fn zones(seed: u64) -> Result<(), String> {
    let mut world = World::new("eject-for 1m", seed, "abbb");
    none(&world.run(1, |_, _, _| Reaction::Answers(3)), "left the zone", |it| it.ran_at != [0])?;
    let requests =
        world.run(2, |at, _, _| if at == 0 { Reaction::Breaks } else { Reaction::Answers(3) });
    none(&requests[20..], "failed", |it| it.latency.is_none())?;
    // With half of the instances ejected, the balancer ignores ejections. The zone is then no reason either.
    let mut world = World::new("eject-for 1m; balance round-robin", seed, "aab");
    let requests =
        world.run(2, |at, _, _| if at < 2 { Reaction::Breaks } else { Reaction::Answers(3) });
    let reached = requests[200..].iter().filter(|it| !it.is_idempotent && it.ran_at == [2]).count();
    holds(reached > 10, format!("{reached} writes have reached the healthy zone"))
}

/// An instance whose latency rises by a tenth of the limit each second lets no request time out.
fn trend(seed: u64) -> Result<(), String> {
    let react = |at, time: Duration, _: &mut Dice| {
        Reaction::Answers(if at == 0 { 5 + time.as_millis() as u64 / 10 } else { 5 })
    };
    let requests = World::new("balance round-robin; timeout 1s", seed, "aaa").run(12, react);
    none(&requests, "timed out", |it| it.timeouts > 0)
}

/// A new instance begins with a small share, and ends with its whole one.
fn slow_start(seed: u64) -> Result<(), String> {
    let mut world = World::new("balance round-robin; slow-start 10s", seed, "a");
    world.set_instances("aa");
    let requests = world.run(12, |_, _, _| Reaction::Answers(3));
    let (first, last) = (share(&requests[..400], 1), share(&requests[2_000..], 1));
    holds((1..20).contains(&first) && last > 45, format!("{first} % at first, {last} % at last"))
}

/// With one of five instances ten times slower, the slowest hundredth takes less than half of round robin's time.
fn latency(seed: u64) -> Result<(), String> {
    let slowest = |policy| {
        let react = |at, _, dice: &mut Dice| {
            Reaction::Answers(dice.between(8, 12) * if at == 0 { 10 } else { 1 })
        };
        let requests = World::new(policy, seed, "aaaaa").run(20, react);
        let mut times: Vec<_> =
            requests.iter().map(|it| it.latency.unwrap_or(Duration::MAX)).collect();
        times.sort();
        times[times.len() * 99 / 100]
    };
    let (learned, in_turns) = (slowest("balance latency"), slowest("balance round-robin"));
    holds(learned < in_turns / 2, format!("{learned:?} against {in_turns:?}"))
}

/// A breaker spares a failing service most requests, and closes when the service is back.
fn breaker(seed: u64) -> Result<(), String> {
    let mut world = World::new("breaker 1s", seed, "a");
    let reached = share(&world.run(5, |_, _, _| Reaction::Breaks), 0);
    holds(reached < 10, format!("{reached} % have reached the service"))?;
    none(&world.run(3, |_, _, _| Reaction::Answers(3))[250..], "failed", |it| it.latency.is_none())
}

#[test]
fn each_client_has_its_own_rate() {
    let route = crate::route("r", "to a:1; rate 10/s; burst 2").into();
    let mut dispatcher = Dispatcher::new(route, "", 1, Instant(0));
    let mut ask = |millis, client: &str| {
        dispatcher.check_rate(Instant::from_millis(millis), client.as_bytes())
    };
    let refused = Err(Refusal::TooFast(Duration::from_millis(100)));
    assert_eq!(
        [ask(0, "a"), ask(0, "a"), ask(0, "a"), ask(0, "b"), ask(100, "a")],
        [Ok(()), Ok(()), refused, Ok(()), Ok(())]
    );
}

#[test]
fn all_gateways_give_a_key_the_same_instance_and_targets_get_their_shares() {
    let route =
        crate::route("r", "to a:1,b:1,c:1=90; to canary:1=10; to unknown=50; balance hash-address");
    let instances = |seed| {
        let mut dispatcher = Dispatcher::new(route.clone().into(), "", seed, Instant(0));
        let instance = |key: u32| {
            let mut call =
                dispatcher.admit(Instant(0), key.to_be_bytes().into(), true, false).unwrap();
            dispatcher.pick(Instant(0), &mut call).unwrap().0.address.clone()
        };
        (0..2_000).map(instance).collect::<Vec<_>>()
    };
    assert_eq!(instances(1), instances(2));
    let count = |address| instances(1).iter().filter(|it| *it == address).count();
    assert!((150..250).contains(&count("canary:1")) && (450..750).contains(&count("a:1")));
}
