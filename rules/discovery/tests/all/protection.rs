//! Which instances are served after they have vanished.

use crate::world::*;
use quorate_base::Dice;
use quorate_discovery::*;
use quorate_store::{Action, Put};

#[derive(Clone, Copy, PartialEq, Debug)]
enum Cause {
    Probe,
    Lease,
    Deregistration,
    Maintenance,
}

/// A world with healthy instances 1 to `count`, each with the lease that `lease` gives it.
fn with_instances(count: usize, lease: fn(i64) -> i64) -> World {
    let mut world = World::new(Protection::default());
    (1..=count as i64).for_each(|id| world.register(&id.to_string(), probed(), lease(id)));
    world.step(0, |_| true);
    world
}

fn above(last: usize) -> impl Fn(&str) -> bool {
    move |id| id.parse::<usize>().unwrap() > last
}

fn lose(count: usize, lost: usize, cause: Cause) -> Result<(), String> {
    let mut world = with_instances(count, |id| id);
    for number in 1..=lost {
        let id = number.to_string();
        match cause {
            Cause::Probe => {}
            Cause::Lease => world.apply(Action::LeaseRevoke { id: number as i64, term: None }),
            Cause::Deregistration => {
                world.change(|draft| catalogue::delete_instance(draft, "n1", &id)).unwrap();
            }
            Cause::Maintenance => {
                world.change(|it| catalogue::set_maintenance(it, "n1", &id, Some(""))).unwrap();
            }
        }
    }
    world.step(500, above(lost));
    let is_held = matches!(cause, Cause::Probe | Cause::Lease) && lost >= 3 && 2 * lost > count;
    let expected = if is_held { (count, lost) } else { (count - lost, 0) };
    let case = format!("{lost} of {count} by {cause:?}");
    ensure!(world.served() == expected, "{case}: {:?} are served", world.served());
    world.step(29_000, above(lost));
    ensure!(world.served() == expected, "{case}: the protection ended early");
    let topic = Topic::service("web", "", Select::Available);
    let before = world.index.changed_at(&topic);
    world.step(1_000, above(lost));
    ensure!(world.served() == (count - lost, 0), "{case}: the protection did not end");
    if world.index.needs_revision() {
        world.apply(Action::Put(Put { key: keys::MARKER.into(), ..Put::default() }));
    }
    let has_moved = world.index.changed_at(&topic) > before;
    ensure!(has_moved == is_held, "{case}: the revision has moved: {has_moved}");
    Ok(())
}

pub fn only_mass_vanishing_is_protected(seed: u64) -> Result<(), String> {
    let mut dice = Dice::new(seed);
    let count = 1 + seed as usize % 8;
    let causes = [Cause::Probe, Cause::Lease, Cause::Deregistration, Cause::Maintenance];
    causes.into_iter().try_for_each(|cause| {
        lose(count, count, cause)?;
        lose(count, dice.between(1, count as u64) as usize, cause)
    })
}

#[test]
fn instances_that_die_one_after_the_other_are_not_protected() {
    let mut world = with_instances(5, |_| 0);
    for dead in 1..=5 {
        world.step(2_000, above(dead));
        assert_eq!(world.served(), (5 - dead, 0));
    }
}

#[test]
fn an_instance_that_died_earlier_is_not_in_the_last_known_set() {
    let mut world = with_instances(5, |_| 0);
    world.step(500, above(1));
    world.step(2_000, above(5));
    assert_eq!(world.served(), (4, 4));
}

#[test]
fn the_end_of_one_lease_is_not_protected() {
    let mut world = with_instances(5, |_| 7);
    world.apply(Action::LeaseRevoke { id: 7, term: None });
    assert_eq!(world.served(), (0, 0));
}

#[test]
fn a_protected_instance_can_be_deregistered_and_protection_ends_when_most_are_back() {
    let mut world = with_instances(6, |_| 0);
    world.change(|draft| catalogue::mark_down(draft, "n1")).unwrap();
    assert_eq!(world.served(), (6, 6));
    world.change(|draft| catalogue::delete_instance(draft, "n1", "6")).unwrap();
    assert_eq!(world.served(), (5, 5));
    assert!(world.woken.contains(&Topic::service("web", "", Select::Available)));
    world.step(500, above(1));
    assert_eq!(world.served(), (4, 0));
}

#[test]
fn the_deregistration_of_a_node_ends_the_protection_of_its_instances() {
    let mut world = with_instances(3, |id| id);
    (1..=3).for_each(|id| world.apply(Action::LeaseRevoke { id, term: None }));
    assert_eq!(world.served(), (3, 3));
    world.change(|draft| catalogue::delete_node(draft, "n1")).unwrap();
    assert_eq!(world.served(), (0, 0));
}
