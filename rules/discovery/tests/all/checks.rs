//! The monitor of checks, and its reports.

use crate::world::*;
use quorate_base::Dice;
use quorate_discovery::*;
use std::time::Duration;

/// A world whose only instance, `a`, is healthy.
fn healthy(definition: Definition) -> World {
    let mut world = World::new(Protection::default());
    world.register("a", definition, 0);
    let _ = world.monitor.heartbeat(world.now, "a", Status::Passing, "");
    world.step(0, |_| true);
    assert_eq!(world.served(), (1, 0));
    world
}

/// The instance is killed while its member is down. The member may restart, and a probe from before may end late.
fn killed_while_down(definition: Definition, dice: &mut Dice) -> Result<(), String> {
    let mut world = healthy(definition);
    world.now = world.now + Duration::from_millis(500);
    let mut late = world.monitor.tick(world.now);
    if dice.below(2) == 0 {
        late.drain(..).for_each(|probe| world.monitor.finish(&probe, Status::Passing, ""));
    }
    world.change(|draft| catalogue::mark_down(draft, "N1")).unwrap();
    if dice.below(3) == 0 {
        late.clear();
        world.restart();
    }
    late.iter().for_each(|probe| world.monitor.finish(probe, Status::Passing, ""));
    world.flush();
    for _ in 0..5 {
        ensure!(world.served() == (0, 0), "the instance is back at {}", world.now);
        world.step(100, |_| false);
    }
    let member = world.index.check("n1", MEMBER_CHECK).map(|check| check.status);
    ensure!(member == Some(Status::Passing), "the member is still down");
    Ok(())
}

/// A report that the instance passes is delayed, while the instance is killed and then deregistered or registered again.
fn late_report(dice: &mut Dice) -> Result<(), String> {
    let mut world = World::new(Protection::default());
    world.register("a", probed(), 0);
    for attempt in world.monitor.tick(world.now) {
        world.monitor.finish(&attempt, Status::Passing, "");
    }
    let late = world.monitor.report(world.now).ok_or("a change is not reported")?;
    match dice.below(3) {
        0 => world.step(500, |_| false),
        kind => {
            world.change(|draft| catalogue::delete_instance(draft, "n1", "a")).unwrap();
            if kind == 1 {
                world.register("a", probed(), 0);
            }
        }
    }
    let revision = world.view.revision();
    world.commit(&late);
    ensure!(world.view.revision() == revision, "the late report was written");
    Ok(())
}

pub fn a_killed_instance_never_comes_back(seed: u64) -> Result<(), String> {
    let mut dice = Dice::new(seed);
    killed_while_down(Definition { failures_before_critical: 3, ..probed() }, &mut dice)?;
    killed_while_down(with_ttl(60_000), &mut dice)?;
    late_report(&mut dice)
}

pub fn only_changes_are_written(seed: u64) -> Result<(), String> {
    let (mut dice, mut world) = (Dice::new(seed), healthy(with_ttl(1_000)));
    world.register("b", probed(), 0);
    world.step(0, |_| true);
    let revision = world.view.revision();
    for beat in 0..30 {
        world.step(dice.below(1_000), |_| true);
        let changes = world.monitor.heartbeat(world.now, "a", Status::Passing, &beat.to_string());
        ensure!(changes == Ok(false), "heartbeat {beat} must be written");
        world.register("b", probed(), 0);
    }
    ensure!(world.view.revision() == revision, "confirmations were written");
    world.step(999, |_| true);
    ensure!(world.served() == (2, 0), "the TTL ended early");
    world.step(1, |_| true);
    ensure!(world.served() == (1, 0), "the TTL did not end");
    world.step(5_000, |_| true);
    ensure!(world.view.revision() == revision + 1, "one change took several revisions");
    Ok(())
}

pub fn thresholds_count_results_in_a_row(seed: u64) -> Result<(), String> {
    let mut dice = Dice::new(seed);
    let [pass, warn, fail] = [3, 3, 4].map(|most| dice.between(1, most) as usize);
    let definition = Definition {
        successes_before_passing: pass as u32,
        failures_before_warning: warn as u32,
        failures_before_critical: fail as u32,
        ..probed()
    };
    let mut world = World::new(Protection::default());
    world.register("a", definition, 0);
    let (mut results, mut expected) = (Vec::new(), Status::Critical);
    for _ in 0..60 {
        let result = dice.below(2) == 0;
        results.push(result);
        let run = results.iter().rev().take_while(|earlier| **earlier == result).count();
        expected = match result {
            true if run >= pass => Status::Passing,
            false if run >= fail => Status::Critical,
            false if run >= warn => expected.max(Status::Warning),
            _ => expected,
        };
        world.step(500, |_| result);
        let status = world.index.entry("n1", "a").map(|entry| entry.status);
        ensure!(status == Some(expected), "{status:?} after {results:?} with {pass} {warn} {fail}");
    }
    Ok(())
}

#[test]
fn an_instance_that_stays_critical_is_deregistered() {
    let mut world = healthy(Definition { deregister_after_ms: 2_000, ..probed() });
    for alive in [false, false, false, true, false, false, false, false] {
        world.step(500, |_| alive);
        assert!(world.index.entry("n1", "a").is_some(), "too early at {}", world.now);
    }
    world.step(500, |_| false);
    assert_eq!((world.index.entries().count(), world.monitor.count()), (0, 0));
}

#[test]
fn a_restart_gives_a_ttl_check_one_whole_ttl() {
    let mut world = healthy(with_ttl(1_000));
    world.step(900, |_| true);
    world.restart();
    world.step(999, |_| true);
    assert_eq!(world.served(), (1, 0));
    world.step(1, |_| true);
    assert_eq!(world.served(), (0, 0));
}

#[test]
fn few_probes_run_at_once_and_each_gets_its_turn() {
    let mut world = World::new(Protection::default());
    (0..MAX_RUNNING_PROBES + 10).for_each(|id| world.register(&id.to_string(), probed(), 0));
    let first = world.monitor.tick(world.now);
    assert_eq!((first.len(), world.monitor.tick(world.now).len()), (MAX_RUNNING_PROBES, 0));
    first.iter().take(10).for_each(|probe| world.monitor.finish(probe, Status::Passing, ""));
    let second = world.monitor.tick(world.now + Duration::from_secs(1));
    assert_eq!(second.len(), 10);
    assert!(second.iter().all(|probe| first.iter().all(|old| old.check != probe.check)));
}

#[test]
fn a_member_runs_only_its_own_monitored_checks() {
    let mut world = healthy(probed());
    let stored =
        Check { node: "n1".into(), id: "x".into(), definition: probed(), ..Check::default() };
    world.change(|draft| catalogue::put_check(draft, &stored)).unwrap();
    assert_eq!(world.monitor.count(), 1);
    world.change(|draft| catalogue::join(draft, "n1", "10.0.0.2", 2)).unwrap();
    assert_eq!((world.monitor.count(), world.monitor.report(world.now)), (0, None));
}

#[test]
fn a_new_ttl_check_does_not_keep_a_returning_member_down() {
    let mut world = healthy(probed());
    world.change(|draft| catalogue::mark_down(draft, "N1")).unwrap();
    let probe = Probe::Ttl { ttl_ms: 3_600_000 };
    world.register("job", Definition { probe, ..Definition::default() }, 0);
    (0..3).for_each(|_| world.step(100, |_| true));
    assert_eq!(world.index.check("n1", MEMBER_CHECK).unwrap().status, Status::Passing);
}

#[test]
fn other_registrations_cannot_take_a_running_check_away() {
    let mut world = healthy(probed());
    let running = world.index.check("n1", "a").unwrap().record.clone();
    let stored = Check { monitored: false, ..running.clone() };
    assert!(world.change(|draft| catalogue::put_check(draft, &stored)).is_err());
    let mut other = world.index.instances_on("n1").next().unwrap().record.clone();
    other.id = "b".to_owned();
    let checks = [running];
    assert!(world.change(|draft| catalogue::register(draft, &other, &checks, 0, true)).is_err());
}
