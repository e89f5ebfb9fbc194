//! The format and the limits of records, and values that are no records.

use crate::world::*;
use quorate_base::Dice;
use quorate_discovery::*;
use quorate_store::{Action, Draft, Put};

#[test]
fn the_stored_bytes_stay_as_they_are() {
    let mut world = World::new(Protection::default());
    world.register("a", with_ttl(500), 0);
    let pairs =
        world.pairs().into_iter().filter(|pair| !pair.key.ends_with(MEMBER_CHECK.as_bytes()));
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let stored: Vec<String> = pairs.flat_map(|pair| [text(&pair.key), text(&pair.value)]).collect();
    let expected = [
        "/quorate/services/n1/checks/a",
        r#"{"format":1,"record":{"node":"n1","id":"a","name":"","instance":"a","status":"critical","detected":false,"output":"","notes":"","monitored":true,"definition":{"probe":{"ttl":{"ttl_ms":500}},"interval_ms":0,"timeout_ms":0,"successes_before_passing":0,"failures_before_warning":0,"failures_before_critical":0,"deregister_after_ms":0},"extra":{}}}"#,
        "/quorate/services/n1/instances/a",
        r#"{"format":1,"record":{"node":"n1","id":"a","service":"web","tags":[],"address":"","port":0,"meta":{},"weights":{"passing":1,"warning":1},"tagged_addresses":{},"checks":["a"],"extra":{}}}"#,
        "/quorate/services/n1/node",
        r#"{"format":1,"record":{"name":"n1","id":"","address":"10.0.0.1","tagged_addresses":{},"meta":{},"member":1,"extra":{}}}"#,
    ];
    assert_eq!(stored, expected);
}

#[test]
fn damaged_values_count_as_absent_and_can_be_replaced() {
    let (mut dice, mut world) = (Dice::new(1), World::new(Protection::default()));
    for _ in 0..400 {
        world.change(|draft| catalogue::join(draft, "n1", "10.0.0.1", 1)).unwrap();
        world.register("a", probed(), 0);
        world.step(500, |_| true);
        let pairs = world.pairs();
        let pair = &pairs[dice.below(pairs.len() as u64) as usize];
        let mut value = pair.value.to_vec();
        let at = dice.below(value.len() as u64) as usize;
        value[at] = dice.next_u64() as u8;
        world.apply(Action::Put(Put {
            key: pair.key.clone(),
            value: value.into(),
            ..Put::default()
        }));
        let loaded = Index::load(&world.pairs(), 1, Protection::default());
        assert!(world.index.entries().eq(loaded.entries()));
    }
}

pub fn a_damaged_instance_is_deleted_with_its_checks(seed: u64) -> Result<(), String> {
    let mut world = World::new(Protection::default());
    world.register("b", probed(), 0);
    let before = world.pairs();
    world.register("a", probed(), 0);
    let (key, value) = (keys::instance("n1", "a"), seed.to_string().into());
    world.apply(Action::Put(Put { key, value, ..Put::default() }));
    let deleted = world.change(|draft| catalogue::delete_instance(draft, "n1", "a")).unwrap();
    ensure!(deleted && world.pairs() == before, "{:?} are left", world.pairs());
    Ok(())
}

#[test]
fn a_check_that_is_added_during_a_deregistration_is_not_left_over() {
    let mut world = World::new(Protection::default());
    world.register("a", probed(), 0);
    let mut draft = Draft::new(&world.view);
    catalogue::delete_instance(&mut draft, "n1", "a").unwrap();
    let deregistration = draft.into_txn().unwrap();
    world.change(|draft| catalogue::set_maintenance(draft, "n1", "a", Some("repair"))).unwrap();
    world.apply(Action::Txn(deregistration));
    assert_eq!(world.index.entry("n1", "a").map(|entry| entry.checks.len()), Some(3));
}

#[test]
fn a_refusal_names_the_value_and_the_limit() {
    let mut world = World::new(Protection::default());
    let check = |id: &str, definition| Check {
        id: id.into(),
        monitored: true,
        definition,
        ..Check::default()
    };
    let many: Vec<Check> = (0..33).map(|id| check(&id.to_string(), probed())).collect();
    let large = [("k".to_owned(), "v".repeat(70_000))].into();
    let cases = [
        (instance(""), vec![], "the instance id is empty"),
        (instance(&"x".repeat(256)), vec![], "has 256 bytes: the limit is 255"),
        (instance("a\x1b"), vec![], r#""a\u{1b}" has a control character"#),
        (Instance { meta: large, ..instance("a") }, vec![], "the limit is 65536"),
        (Instance { node: "n2".into(), ..instance("a") }, vec![], r#"there is no node "n2""#),
        (instance("a"), many, "has 33 checks: the limit is 32"),
        (instance("a"), vec![check("c", with_ttl(5))], "the TTL is 5 ms: the minimum is 100 ms"),
        (instance("a"), vec![check(MEMBER_CHECK, probed())], "is reserved"),
    ];
    for (new, checks, why) in cases {
        let error = world.change(|draft| catalogue::register(draft, &new, &checks, 0, true));
        assert!(error.as_ref().is_err_and(|error| error.to_string().contains(why)), "{error:?}");
    }
}
