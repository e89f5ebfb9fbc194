//! The catalogue: places of members, and what older builds cannot read.

use crate::common::{Store, apply, done, fresh};
use quorate_store::{
    Action, Answer, Applier, Downgrade, EventualError, KeyspaceChange, KeyspaceKind,
    KeyspaceSettings, KeyspaceSettingsChange, Member, MemberAction, MemberChange, MemberPlace,
    MemberPlaceChange, Options, StoreError,
};

/// A store whose table has the members 1 to 3.
fn with_members() -> Store {
    let member =
        |id: u64| Member { id, peer_urls: vec![format!("http://h{id}:2380")], ..Member::default() };
    let change = MemberChange::Publish { id: 1, name: "n1".to_owned(), client_urls: Vec::new() };
    let initial = [1, 2, 3].map(member).into();
    let mut store = fresh();
    done(&mut store, Action::Member(MemberAction { change, initial, max_learners: 1 }));
    store
}

fn place(id: u64, change: MemberPlaceChange) -> Action {
    Action::Keyspace(KeyspaceChange::Member { id, change })
}

fn zone(zone: &str) -> MemberPlaceChange {
    MemberPlaceChange { zone: Some(zone.to_owned()), ..Default::default() }
}

fn downgrade(level: u32) -> Action {
    Action::Downgrade(Some(Downgrade { level, version: "0.1.0".into() }))
}

#[test]
fn places_of_members_survive_a_restart_and_end_with_the_member() {
    let mut store = with_members();
    done(&mut store, place(2, zone("eu-1")));
    let drain = MemberPlaceChange { weight: Some(7), draining: Some(true), ..Default::default() };
    done(&mut store, place(2, drain));
    store.publish().unwrap();
    let mut store = Applier::open(store.into_engine(), Options::default()).unwrap();
    let placed = |store: &mut Store, id| store.publish().unwrap().view.keyspaces().member_place(id);
    let expected = MemberPlace { zone: "eu-1".to_owned(), weight: 7, draining: true };
    assert_eq!(placed(&mut store, 2), expected);
    assert_eq!(placed(&mut store, 1), MemberPlace::default());

    let change = MemberChange::Remove { id: 2 };
    done(&mut store, Action::Member(MemberAction { change, initial: vec![], max_learners: 1 }));
    assert_eq!(placed(&mut store, 2), MemberPlace::default());
    done(&mut store, downgrade(4));
}

#[test]
fn wrong_places_are_refused() {
    let mut store = with_members();
    let mut refused = |id, change| apply(&mut store, place(id, change)).result.unwrap_err();
    assert_eq!(refused(9, zone("a")), StoreError::MemberNotFound { id: 9 });
    assert_eq!(refused(1, zone("a b")), StoreError::Zone { zone: "a b".to_owned() });
    assert_eq!(refused(1, zone(&"a".repeat(65))), StoreError::Zone { zone: "a".repeat(65) });
    let heavy = MemberPlaceChange { weight: Some(101), ..Default::default() };
    assert_eq!(refused(1, heavy), StoreError::Weight { weight: 101 });
}

#[test]
fn a_cluster_with_places_cannot_go_back_to_builds_that_know_none() {
    let mut store = with_members();
    done(&mut store, place(3, zone("a")));
    assert_eq!(apply(&mut store, downgrade(4)).result, Err(StoreError::PlacesUsed { id: 3 }));
    done(&mut store, place(3, zone("")));
    done(&mut store, downgrade(4));
}

#[test]
fn a_cluster_that_moved_a_keyspace_cannot_go_back_to_builds_that_read_no_moves() {
    let mut store = with_members();
    let create = KeyspaceChange::Create {
        name: "orders".to_owned(),
        kind: KeyspaceKind::Strong,
        settings: KeyspaceSettings::default(),
        members: vec![1],
    };
    let Answer::Keyspace(keyspace) = done(&mut store, Action::Keyspace(create)) else {
        panic!("not a keyspace")
    };
    let shift = KeyspaceChange::Move { id: keyspace.id, members: vec![2] };
    done(&mut store, Action::Keyspace(shift));
    assert_eq!(apply(&mut store, downgrade(4)).result, Err(StoreError::KeyspacesMoved));
}

fn create(kind: KeyspaceKind, settings: KeyspaceSettings) -> Action {
    let (name, members) = ("carts".to_owned(), vec![1, 2, 3]);
    let settings = KeyspaceSettings { replicas: 3, ..settings };
    Action::Keyspace(KeyspaceChange::Create { name, kind, settings, members })
}

fn alter(settings: KeyspaceSettingsChange) -> Action {
    Action::Keyspace(KeyspaceChange::Alter { id: 1, settings })
}

#[test]
fn an_eventual_keyspace_survives_a_restart_with_its_quorums() {
    let mut store = with_members();
    let settings = KeyspaceSettings { write: 3, ..Default::default() };
    done(&mut store, create(KeyspaceKind::Eventual, settings));
    done(&mut store, alter(KeyspaceSettingsChange { read: Some(1), ..Default::default() }));
    store.publish().unwrap();
    let mut store = Applier::open(store.into_engine(), Options::default()).unwrap();
    let catalogue = store.publish().unwrap().view.keyspaces().clone();
    let keyspace = catalogue.find("carts").unwrap();
    let settings = KeyspaceSettings { replicas: 3, write: 3, read: 1, ..Default::default() };
    assert_eq!((keyspace.kind, &keyspace.settings), (KeyspaceKind::Eventual, &settings));
    assert_eq!((keyspace.write_quorum(), keyspace.read_quorum()), (3, 1));
    assert!(!keyspace.moves && keyspace.founders.is_empty(), "it has no group to found");

    done(&mut store, alter(KeyspaceSettingsChange { write: Some(0), ..Default::default() }));
    let catalogue = store.publish().unwrap().view.keyspaces().clone();
    assert_eq!(catalogue.find("carts").unwrap().write_quorum(), 2, "a majority");
}

#[test]
fn settings_that_do_not_fit_the_kind_are_refused() {
    let of_other_kind =
        |kind, setting, value| EventualError::SettingOfOtherKind { kind, setting, value };
    let too_large =
        |setting, value, replicas| EventualError::QuorumTooLarge { setting, value, replicas };
    let (strong, eventual) = (KeyspaceKind::Strong, KeyspaceKind::Eventual);
    let none = KeyspaceSettings::default;
    let mut store = with_members();
    for (kind, settings, expected) in [
        (strong, KeyspaceSettings { write: 2, ..none() }, of_other_kind(strong, "write", 2)),
        (strong, KeyspaceSettings { read: 1, ..none() }, of_other_kind(strong, "read", 1)),
        (
            eventual,
            KeyspaceSettings { max_leases: 5, ..none() },
            of_other_kind(eventual, "max_leases", 5),
        ),
        (
            eventual,
            KeyspaceSettings { max_watchers: 6, ..none() },
            of_other_kind(eventual, "max_watchers", 6),
        ),
        (eventual, KeyspaceSettings { write: 4, ..none() }, too_large("write", 4, 3)),
        (eventual, KeyspaceSettings { read: 9, ..none() }, too_large("read", 9, 3)),
    ] {
        assert_eq!(apply(&mut store, create(kind, settings)).result, Err(expected.into()));
    }

    done(&mut store, create(eventual, KeyspaceSettings { write: 3, ..none() }));
    let none = KeyspaceSettingsChange::default;
    for (change, expected) in [
        (KeyspaceSettingsChange { read: Some(4), ..none() }, too_large("read", 4, 3)),
        (KeyspaceSettingsChange { replicas: Some(2), ..none() }, too_large("write", 3, 2)),
        (
            KeyspaceSettingsChange { max_leases: Some(1), ..none() },
            of_other_kind(eventual, "max_leases", 1),
        ),
    ] {
        assert_eq!(apply(&mut store, alter(change)).result, Err(expected.into()));
    }
    let catalogue = store.publish().unwrap().view.keyspaces().clone();
    let settings = KeyspaceSettings { replicas: 3, write: 3, ..Default::default() };
    assert_eq!(catalogue.get(1).unwrap().settings, settings, "a refused change has no effect");
}

#[test]
fn a_cluster_with_an_eventual_keyspace_cannot_go_back_to_builds_that_know_none() {
    let mut store = with_members();
    done(&mut store, create(KeyspaceKind::Eventual, KeyspaceSettings::default()));
    let used = EventualError::Used { name: "carts".to_owned() }.into();
    assert_eq!(apply(&mut store, downgrade(5)).result, Err(used));
    done(&mut store, Action::Keyspace(KeyspaceChange::Delete { id: 1 }));
    done(&mut store, downgrade(5));
}

#[test]
fn read_replicas_survive_a_restart_and_prevent_a_downgrade_until_they_are_gone() {
    let mut store = with_members();
    let settings = KeyspaceSettings { read_replicas: 1, ..Default::default() };
    let refused = apply(&mut store, create(KeyspaceKind::Eventual, settings.clone())).result;
    assert_eq!(refused, Err(EventualError::NoReadReplicas.into()));
    done(&mut store, create(KeyspaceKind::Strong, settings));
    let (voters, read_replicas) = (vec![3, 1], vec![2]);
    let demote = KeyspaceChange::MoveWithReadReplicas { id: 1, voters, read_replicas };
    let none = KeyspaceSettingsChange { read_replicas: Some(0), ..Default::default() };
    for action in [Action::Keyspace(demote), alter(none)] {
        done(&mut store, action);
        let before = store.publish().unwrap().view.keyspaces().clone();
        store = Applier::open(store.into_engine(), Options::default()).unwrap();
        assert_eq!(*store.keyspaces(), before);
        let keyspace = before.get(1).unwrap();
        assert_eq!(
            (keyspace.voters(), keyspace.members.len(), keyspace.number),
            (vec![1, 3], 3, 1)
        );
        let used = StoreError::ReadReplicasUsed { name: "carts".to_owned() };
        assert_eq!(apply(&mut store, downgrade(8)).result, Err(used));
    }
    done(&mut store, Action::Keyspace(KeyspaceChange::Move { id: 1, members: vec![1, 3] }));
    done(&mut store, downgrade(8));
}

#[test]
fn shards_are_created_in_their_order_and_retired_for_the_newest_number_only() {
    use quorate_store::shard::ShardError;
    let create = |name: &str, shards| {
        let settings = KeyspaceSettings { replicas: 1, shards, ..KeyspaceSettings::default() };
        let (name, kind) = (name.to_owned(), KeyspaceKind::Strong);
        Action::Keyspace(KeyspaceChange::Create { name, kind, settings, members: vec![1] })
    };
    let alter = |id, shards| {
        let settings = KeyspaceSettingsChange { shards: Some(shards), ..Default::default() };
        Action::Keyspace(KeyspaceChange::Alter { id, settings })
    };
    let retire = |generation| Action::Keyspace(KeyspaceChange::Retire { id: 1, generation });
    // The groups of the keyspace, which a restart must not change.
    let groups = |store: &mut Store| {
        let catalogue = store.publish().unwrap().view.keyspaces().clone();
        let mut reopened = Applier::open(store.engine().clone(), Options::default()).unwrap();
        assert!(reopened.publish().unwrap().view.keyspaces().all().eq(catalogue.all()));
        catalogue.groups(1)
    };
    let refused = |store: &mut Store, action| apply(store, action).result.unwrap_err();
    let store = &mut with_members();
    assert_eq!(refused(store, create("o", 65)), ShardError::Count(65).into());
    done(store, create("o", 3));
    assert_eq!(refused(store, create("o#2", 3)), StoreError::KeyspaceName { name: "o#2".into() });
    ["o#1", "o#2", "plain"].into_iter().for_each(|name| _ = done(store, create(name, 0)));
    for name in ["o#0", "o#1", "o#01", "o#3", "plain#1", "absent#1"] {
        refused(store, create(name, 3));
    }
    assert_eq!(refused(store, alter(1, 0)), ShardError::Count(0).into());
    assert_eq!(refused(store, alter(4, 2)), ShardError::NotShardable.into());
    assert_eq!(refused(store, downgrade(9)), ShardError::Used("o".into()).into());

    done(store, alter(1, 2));
    done(store, retire(0));
    assert_eq!(groups(store), [1, 2, 3]);
    done(store, retire(1));
    assert_eq!(groups(store), [1, 2]);
    done(store, alter(1, 3));
    done(store, create("o#2", 3));
    assert_eq!(groups(store), [1, 2, 5]);
    done(store, Action::Keyspace(KeyspaceChange::Delete { id: 1 }));
    assert!(groups(store).is_empty());
    assert!(
        [1, 2, 3, 5].iter().all(|id| store.publish().unwrap().view.keyspaces().is_deleted(*id))
    );
    done(store, downgrade(9));
}
