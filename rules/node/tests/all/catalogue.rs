//! The steps by which a member follows the catalogue, for eventual keyspaces. The simulator tests those of strong ones.

use quorate_base::NodeId;
use quorate_node::GroupId;
use quorate_node::catalogue::{Follower, RunningGroup, Step};
use quorate_store::{
    Action, Applier, Command, KeyspaceChange, KeyspaceKind, KeyspaceSettings, Keyspaces, MemEngine,
    OpId, Options,
};
use std::collections::BTreeMap;
use std::sync::Arc;

const GROUP: GroupId = GroupId(1);

/// The state of group 0.
struct Catalogue(Applier<MemEngine>);

impl Catalogue {
    fn change(&mut self, change: KeyspaceChange) -> (Arc<Keyspaces>, u64) {
        let index = self.0.applied().0 + 1;
        let command = Command::new(OpId::default(), Action::Keyspace(change));
        self.0.apply(index, 1, Some(&command)).unwrap().unwrap().result.unwrap();
        (self.0.publish().unwrap().view.keyspaces().clone(), index)
    }
}

/// A catalogue with an eventual keyspace on the members 1 and 2.
fn with_carts() -> (Catalogue, Arc<Keyspaces>, u64) {
    let mut state = Catalogue(Applier::open(MemEngine::new(), Options::default()).unwrap());
    let (keyspaces, index) = state.change(KeyspaceChange::Create {
        name: "carts".to_owned(),
        kind: KeyspaceKind::Eventual,
        settings: KeyspaceSettings { replicas: 2, ..KeyspaceSettings::default() },
        members: vec![1, 2],
    });
    (state, keyspaces, index)
}

fn running() -> BTreeMap<GroupId, RunningGroup> {
    let group = RunningGroup { is_leaderless: true, ..RunningGroup::default() };
    [(GROUP, group)].into()
}

#[test]
fn a_member_opens_an_eventual_group_once_the_catalogue_is_durable() {
    let (_, catalogue, index) = with_carts();
    let mut follower = Follower::new(NodeId(1));
    let idle = BTreeMap::new();
    assert_eq!(follower.steps(&catalogue, (index, index - 1), &idle), [Step::Sync]);
    let open = [Step::OpenReplica { group: GROUP }];
    assert_eq!(follower.steps(&catalogue, (index, index), &idle), open);
    assert_eq!(follower.steps(&catalogue, (index, index), &running()), []);
    assert!(!follower.is_busy(&catalogue), "the group reaches nobody");

    let mut other = Follower::new(NodeId(3));
    assert_eq!(other.steps(&catalogue, (index, index), &idle), [], "it does not keep the keyspace");
}

#[test]
fn a_deleted_eventual_group_is_closed_and_then_removed() {
    let (mut state, _, _) = with_carts();
    let (catalogue, index) = state.change(KeyspaceChange::Delete { id: GROUP.0 });
    // A member that was down during the deletion has no earlier catalogue.
    let mut follower = Follower::new(NodeId(1));
    assert_eq!(follower.steps(&catalogue, (index, index - 1), &running()), [Step::Sync]);
    let close = [Step::CloseReplica { group: GROUP }];
    assert_eq!(follower.steps(&catalogue, (index, index), &running()), close);
    assert_eq!(follower.steps(&catalogue, (index, index), &running()), [], "it is closing");
    follower.closed(GROUP, 0);
    let remove = [Step::Remove { group: GROUP }];
    assert_eq!(follower.steps(&catalogue, (index, index), &running()), remove);
    follower.removed(GROUP);
    assert_eq!(follower.steps(&catalogue, (index, index), &BTreeMap::new()), []);
    assert!(!follower.is_busy(&catalogue));
}
