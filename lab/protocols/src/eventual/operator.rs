//! The catalogue of a simulated keyspace, and an operator who keeps changing its members.

use super::member::GROUP;
use quorate_base::{Dice, NodeId};
use quorate_node::placement::Placement;
use quorate_store::{
    Action, Applier, Assignment, Command, Keyspace, KeyspaceChange, KeyspaceKind, KeyspaceSettings,
    KeyspaceSettingsChange, Keyspaces, Layout, MemEngine, MemberPlace, OpId,
};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The layout at the creation of the keyspace.
pub fn first_layout(nodes: u64) -> Layout {
    Layout::new(Assignment::everywhere((1..=nodes.min(3)).map(NodeId)))
}

/// See the module's documentation. Group 0 is not simulated here: changes are applied at once, and members learn them late.
pub struct Operator {
    store: Applier<MemEngine>,
    index: u64,
    pub catalogue: Arc<Keyspaces>,
    placement: Placement,
}

impl Operator {
    /// Creates the keyspace.
    pub fn new(nodes: u64, kind: KeyspaceKind) -> Operator {
        let placement =
            Placement::new((1..=nodes).map(|id| (id, MemberPlace::default())).collect());
        let store = Applier::open(MemEngine::new(), Default::default()).expect("an empty engine");
        let mut operator = Operator { store, index: 0, catalogue: Arc::default(), placement };
        operator.apply(KeyspaceChange::Create {
            name: "carts".to_owned(),
            kind,
            settings: KeyspaceSettings { replicas: 3, ..KeyspaceSettings::default() },
            members: first_layout(nodes).nodes().iter().map(|node| node.0).collect(),
        });
        operator
    }

    pub fn keyspace(&self) -> &Keyspace {
        self.catalogue.get(GROUP.0).expect("the keyspace is never deleted")
    }

    /// Changes the catalogue.
    pub fn apply(&mut self, change: KeyspaceChange) {
        self.index += 1;
        let command = Command::new(OpId::default(), Action::Keyspace(change));
        let outcome = self.store.apply(self.index, 1, Some(&command)).expect("an engine in memory");
        assert!(outcome.is_some_and(|outcome| outcome.result.is_ok()), "{command:?} was refused");
        self.catalogue =
            self.store.publish().expect("an engine in memory").view.keyspaces().clone();
    }

    /// The move that the leader of group 0 would begin.
    pub fn next_move(&self, up: &BTreeSet<u64>) -> Option<KeyspaceChange> {
        self.placement.change(self.keyspace(), up)
    }

    /// Gives the keyspace another number of replicas, or all members other places.
    pub fn reshape(&mut self, dice: &mut Dice) {
        if dice.below(4) == 0 {
            let replicas = Some([1, 2, 3, 3, 3, 5][dice.below(6) as usize]);
            let settings = KeyspaceSettingsChange { replicas, ..KeyspaceSettingsChange::default() };
            return self.apply(KeyspaceChange::Alter { id: GROUP.0, settings });
        }
        let place = |id: &u64| {
            let (zone, draining) = (format!("z{}", dice.below(3)), dice.below(5) < 2);
            (*id, MemberPlace { zone, weight: 1, draining })
        };
        self.placement = Placement::new(self.placement.members().keys().map(place).collect());
    }

    /// True if the loss of a member loses no write that a majority has.
    pub fn may_remove(&self, node: NodeId) -> bool {
        let (layout, members) = (self.keyspace().layout(), self.placement.members());
        let is_whole = |owners: &Assignment| {
            owners.copies() > 1 && owners.nodes().iter().all(|node| members.contains_key(&node.0))
        };
        members.contains_key(&node.0)
            && members.len() > 2
            && is_whole(&layout.current)
            && is_whole(layout.target())
    }

    /// Removes a member that is lost for good, unless that could lose a write that a majority has.
    pub fn remove(&mut self, node: NodeId) -> bool {
        if !self.may_remove(node) {
            return false;
        }
        let mut members = self.placement.members().clone();
        members.remove(&node.0);
        self.placement = Placement::new(members);
        true
    }
}
