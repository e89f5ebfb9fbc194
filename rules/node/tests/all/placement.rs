//! The decisions of placement: whatever joins, drains and leaves, every keyspace ends at its owners, and no step endangers it.

use quorate_base::{Dice, NodeId};
use quorate_node::placement::{MAX_MOVES, Placement};
use quorate_store::{
    Action, Applier, Command, Keyspace, KeyspaceChange, KeyspaceKind, KeyspaceSettings,
    KeyspaceSettingsChange, Keyspaces, MemEngine, MemberPlace, MemberPlaceChange, OpId, Options,
    PARTITION_LEVEL, Phase, READ_REPLICA_LEVEL,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A cluster that consists of its catalogue. Copies succeed at once if all members of the keyspace are up.
struct Cluster {
    applier: Applier<MemEngine>,
    members: BTreeSet<u64>,
    down: BTreeSet<u64>,
    /// Every copy that was made: the keyspace and its new member.
    copies: Vec<(u64, u64)>,
}

impl Cluster {
    fn new(members: impl IntoIterator<Item = u64>) -> Cluster {
        let applier = Applier::open(MemEngine::new(), Options::default()).unwrap();
        let members = members.into_iter().collect();
        Cluster { applier, members, down: BTreeSet::new(), copies: Vec::new() }
    }

    fn change(&mut self, change: KeyspaceChange) {
        let index = self.applier.applied().0 + 1;
        let command = Command::new(OpId::default(), Action::Keyspace(change));
        let outcome = self.applier.apply(index, 1, Some(&command)).unwrap().unwrap();
        outcome.result.unwrap();
    }

    fn catalogue(&mut self) -> Arc<Keyspaces> {
        self.applier.publish().unwrap().view.keyspaces().clone()
    }

    fn placement(&mut self) -> Placement {
        let catalogue = self.catalogue();
        Placement::new(self.members.iter().map(|id| (*id, catalogue.member_place(*id))).collect())
    }

    fn place(&mut self, id: u64, zone: Option<&str>, weight: Option<u32>, draining: Option<bool>) {
        let change = MemberPlaceChange { zone: zone.map(str::to_owned), weight, draining };
        self.change(KeyspaceChange::Member { id, change });
    }

    fn create(&mut self, count: usize, replicas: u32) {
        self.create_of_kind(KeyspaceKind::Strong, count, replicas);
    }

    fn create_of_kind(&mut self, kind: KeyspaceKind, count: usize, replicas: u32) {
        for number in 0..count {
            let name = format!("keyspace-{replicas}-{number}");
            let members = self.placement().owners(&name, replicas as usize);
            let settings = KeyspaceSettings { replicas, ..KeyspaceSettings::default() };
            self.change(KeyspaceChange::Create { name, kind, settings, members });
        }
        self.settle();
    }

    /// Ends the moves of all keyspaces whose members are up. Former members that are up remove their copies.
    fn settle(&mut self) {
        for keyspace in self.catalogue().all() {
            let (id, number, members) = (keyspace.id, keyspace.number, keyspace.members.clone());
            if keyspace.kind.is_leaderless() {
                for member in &BTreeSet::from_iter(members) - &self.down {
                    self.change(KeyspaceChange::Finish { id, member, epoch: number });
                }
            } else if keyspace.moves && members.iter().all(|id| !self.down.contains(id)) {
                self.change(match number {
                    0 => KeyspaceChange::Settle { id, members },
                    number => KeyspaceChange::Reach { id, number },
                });
            }
            for (member, former) in &keyspace.former {
                if !self.down.contains(member) {
                    let (member, term) = (*member, former.term + 1);
                    self.change(KeyspaceChange::Leave { id, member, term });
                }
            }
        }
    }

    /// Carries out the next moves. Returns their number.
    fn round(&mut self) -> usize {
        let placement = self.placement();
        let up: BTreeSet<u64> = self.members.difference(&self.down).copied().collect();
        let catalogue = self.catalogue();
        let moves = placement.moves(&catalogue, &up, READ_REPLICA_LEVEL);
        assert!(moves.len() <= MAX_MOVES);
        for (id, change) in &moves {
            if let KeyspaceChange::Move { members, .. }
            | KeyspaceChange::MoveWithReadReplicas { voters: members, .. } = change
            {
                let keyspace = catalogue.get(*id).unwrap();
                self.check_step(
                    &Keyspace { members: keyspace.voters(), ..keyspace.clone() },
                    members,
                    &up,
                );
            }
            self.change(change.clone());
        }
        self.settle();
        moves.len()
    }

    fn check_step(&mut self, keyspace: &Keyspace, members: &[u64], up: &BTreeSet<u64>) {
        let replicas = keyspace.settings.replicas as usize;
        let removed = keyspace.members.iter().any(|id| !self.members.contains(id));
        let new: Vec<u64> =
            members.iter().copied().filter(|id| !keyspace.members.contains(id)).collect();
        assert!(new.iter().all(|id| up.contains(id)), "a member that is down gets a keyspace");
        if !removed {
            assert!(!keyspace.moves, "{keyspace:?} still moves");
            assert!(members.len() >= replicas.min(keyspace.members.len()), "{members:?}");
            let healthy = keyspace.members.iter().filter(|id| up.contains(id)).count();
            assert!(healthy * 2 > keyspace.members.len(), "{keyspace:?} has no majority");
        }
        self.copies.extend(new.into_iter().map(|id| (keyspace.id, id)));
    }

    fn run(&mut self) {
        let most = 20 * self.catalogue().all().count() + 20;
        assert!((0..most).any(|_| self.round() == 0), "the moves do not end");
    }

    /// True if every keyspace has a majority without this member, as the product demands.
    fn may_remove(&mut self, member: u64) -> bool {
        let is_up = |id: &&u64| **id != member && !self.down.contains(id);
        self.applier.publish().unwrap().view.keyspaces().all().all(|keyspace| {
            let voters = keyspace.voters();
            !voters.contains(&member) || voters.iter().filter(is_up).count() * 2 > voters.len()
        })
    }

    /// The members of each keyspace.
    fn places(&mut self) -> BTreeMap<u64, BTreeSet<u64>> {
        let members = |keyspace: &Keyspace| keyspace.members.iter().copied().collect();
        self.catalogue().all().map(|keyspace| (keyspace.id, members(keyspace))).collect()
    }

    /// Checks that every keyspace is where it belongs.
    fn check_end(&mut self) {
        let placement = self.placement();
        let takes = |place: &&MemberPlace| place.takes_keyspaces();
        let open = placement.members().values().filter(takes).count();
        let zones: BTreeSet<&str> =
            placement.members().values().filter(takes).map(|place| &*place.zone).collect();
        for keyspace in self.catalogue().all() {
            let replicas = keyspace.settings.replicas as usize;
            let owners: BTreeSet<u64> =
                placement.owners(&keyspace.name, replicas).into_iter().collect();
            let members: BTreeSet<u64> = keyspace.voters().into_iter().collect();
            let wanted = keyspace.settings.read_replicas as usize;
            assert_eq!(keyspace.read_replicas.len(), wanted.min(open.saturating_sub(replicas)));
            let zone = |id| &*placement.members()[id].zone;
            let spread: BTreeSet<&str> = keyspace.members.iter().map(zone).collect();
            assert!(
                spread.len() >= zones.len().min(replicas + wanted),
                "{keyspace:?} in {spread:?}"
            );
            assert!(owners.is_subset(&members), "{keyspace:?}: {owners:?}");
            assert_eq!(owners.len(), replicas.min(open));
            assert!(members == owners || open < replicas, "{keyspace:?}: {owners:?}");
            let used: BTreeSet<&str> =
                owners.iter().map(|id| &*placement.members()[id].zone).collect();
            assert_eq!(used.len(), replicas.min(zones.len()), "{keyspace:?} in {used:?}");
        }
    }
}

/// The copies that lead from one placement to another, if nothing is copied in vain.
fn needed(
    before: &BTreeMap<u64, BTreeSet<u64>>,
    after: &BTreeMap<u64, BTreeSet<u64>>,
) -> BTreeSet<(u64, u64)> {
    let new = |(id, members): (&u64, &BTreeSet<u64>)| {
        members.difference(&before[id]).map(|member| (*id, *member)).collect::<Vec<_>>()
    };
    after.iter().flat_map(new).collect()
}

#[test]
fn after_any_changes_every_keyspace_ends_at_its_owners() {
    for seed in 0..60 {
        let mut dice = Dice::new(seed);
        let mut cluster = Cluster::new(1..=3);
        let mut next_id = 4;
        for replicas in 1..=3 {
            cluster.create(10, replicas);
        }
        for id in (1..=30).filter(|_| seed % 2 == 1) {
            let settings =
                KeyspaceSettingsChange { read_replicas: Some(id as u32 % 3), ..Default::default() };
            cluster.change(KeyspaceChange::Alter { id, settings });
        }
        for _ in 0..12 {
            let all: Vec<u64> = cluster.members.iter().copied().collect();
            let member = all[dice.below(all.len() as u64) as usize];
            match dice.below(7) {
                0 | 1 => {
                    cluster.members.insert(next_id);
                    let zone = ["", "a", "b", "c"][dice.below(4) as usize];
                    cluster.place(next_id, Some(zone), None, None);
                    next_id += 1;
                }
                2 => cluster.place(member, None, None, Some(dice.chance(500_000))),
                3 => cluster.place(member, None, Some(dice.below(4) as u32), None),
                4 => cluster.place(member, Some("a"), None, None),
                5 => drop(cluster.down.insert(member)),
                _ => {
                    if cluster.may_remove(member) {
                        cluster.members.remove(&member);
                        cluster.down.remove(&member);
                    }
                }
            }
            for _ in 0..dice.below(8) {
                cluster.round();
            }
        }
        cluster.down.clear();
        cluster.settle();
        cluster.run();
        cluster.check_end();
    }
}

#[test]
fn a_member_that_joins_gets_its_share_and_nothing_else_moves() {
    let mut cluster = Cluster::new(1..=5);
    cluster.create(200, 2);
    let before = cluster.places();
    cluster.members.insert(6);
    cluster.run();
    cluster.check_end();
    assert!(cluster.copies.iter().all(|(_, member)| *member == 6), "{:?}", cluster.copies);
    // Its fair share is a third of the keyspaces: 2 replicas over 6 members.
    assert!((45..=90).contains(&cluster.copies.len()), "{} copies", cluster.copies.len());
    assert_eq!(cluster.copies.len(), needed(&before, &cluster.places()).len());
}

#[test]
fn nothing_is_copied_in_vain() {
    for seed in 0..40 {
        let mut dice = Dice::new(seed);
        let mut cluster = Cluster::new(1..=6);
        for id in 1..=6 {
            cluster.place(id, Some(["a", "b", "c"][dice.below(3) as usize]), None, None);
        }
        cluster.create(40, 3);
        let before = cluster.places();
        match dice.below(3) {
            0 => cluster.place(2, None, None, Some(true)),
            1 => drop(cluster.members.insert(7)),
            _ => drop(cluster.members.remove(&5)),
        }
        cluster.run();
        cluster.check_end();
        let needed = needed(&before, &cluster.places());
        assert_eq!(cluster.copies.iter().copied().collect::<BTreeSet<_>>(), needed, "seed {seed}");
        assert_eq!(cluster.copies.len(), needed.len(), "seed {seed}: copied twice");
    }
}

#[test]
fn a_draining_member_keeps_what_no_other_can_take() {
    let mut cluster = Cluster::new(1..=3);
    cluster.create(1, 3);
    cluster.place(2, None, None, Some(true));
    cluster.run();
    let catalogue = cluster.catalogue();
    let keyspace = catalogue.all().next().unwrap();
    assert_eq!(keyspace.members, [1, 2, 3]);
    let placement = cluster.placement();
    assert!(placement.must_stay(keyspace, 2) && !placement.must_stay(keyspace, 1));
    assert_eq!(placement.reason(keyspace, 2), "draining, but no other member can take it");
    assert_eq!(placement.shortage(keyspace).unwrap(), "only 2 members for 3 replicas");

    cluster.members.insert(4);
    cluster.run();
    cluster.check_end();
    let catalogue = cluster.catalogue();
    assert_eq!(catalogue.all().next().unwrap().members, [1, 3, 4]);
    assert_eq!(cluster.placement().shortage(catalogue.all().next().unwrap()), None);
}

#[test]
fn a_keyspace_that_lost_its_majority_for_good_stays() {
    let mut cluster = Cluster::new(1..=4);
    cluster.create(1, 2);
    let keyspace = cluster.catalogue().all().next().unwrap().clone();
    cluster.members.remove(&keyspace.members[0]);
    assert_eq!(cluster.round(), 0);
    let reason = cluster.placement().reason(&keyspace, keyspace.members[0]);
    assert!(reason.contains("the keyspace is lost"), "{reason}");
}

#[test]
fn a_move_to_a_member_that_is_lost_meanwhile_goes_elsewhere() {
    let mut cluster = Cluster::new(1..=3);
    cluster.create(1, 1);
    let old = cluster.catalogue().all().next().unwrap().members[0];
    let lost = if old == 1 { 2 } else { 1 };
    cluster.change(KeyspaceChange::Move { id: 1, members: vec![lost] });
    cluster.down = [lost].into();
    assert_eq!(cluster.round(), 0, "it may come back");
    cluster.members.remove(&lost);
    cluster.run();
    cluster.check_end();
}

#[test]
fn reasons_name_the_rank_and_the_zone() {
    let mut cluster = Cluster::new(1..=4);
    for id in 1..=4 {
        cluster.place(id, Some(if id < 3 { "eu-1" } else { "eu-2" }), None, None);
    }
    cluster.create(1, 2);
    let (placement, catalogue) = (cluster.placement(), cluster.catalogue());
    let keyspace = catalogue.all().next().unwrap();
    let owners = placement.owners(&keyspace.name, 2);
    let zone = |id| placement.members()[&id].zone.clone();
    let reason = |id| placement.reason(keyspace, id);
    assert_eq!(reason(owners[0]), format!("1st on the ring in zone {}", zone(owners[0])));
    assert_eq!(reason(owners[1]), format!("2nd on the ring in zone {}", zone(owners[1])));
    assert_ne!(zone(owners[0]), zone(owners[1]));
}

#[test]
fn a_keyspace_waits_for_its_majority_and_for_members_that_are_down() {
    let mut cluster = Cluster::new(1..=3);
    cluster.create(10, 3);
    cluster.members.insert(4);
    cluster.down = [4].into();
    assert_eq!(cluster.round(), 0, "the new member is down");
    cluster.down = [1, 2].into();
    assert_eq!(cluster.round(), 0, "a majority is down");
    cluster.down = [1].into();
    assert!(cluster.round() > 0);
}

#[test]
fn the_partitions_of_an_eventual_keyspace_follow_members_and_zones() {
    let mut cluster = Cluster::new(1..=6);
    (1..=6).for_each(|id| cluster.place(id, Some(&format!("z{}", id % 3)), None, None));
    cluster.create_of_kind(KeyspaceKind::Eventual, 1, 3);
    let keyspace = |cluster: &mut Cluster| cluster.catalogue().get(1).unwrap().clone();
    let (catalogue, all) = (cluster.catalogue(), cluster.members.clone());
    assert_eq!(cluster.placement().moves(&catalogue, &all, PARTITION_LEVEL - 1), []);
    cluster.run();
    let spread = keyspace(&mut cluster).layout();
    assert_eq!(spread.phase, Phase::Settled);
    assert!((1..=6).all(|id| (100..156).contains(&spread.current.share(NodeId(id)))));
    for partition in 0..=u8::MAX {
        let zones: BTreeSet<_> =
            spread.current.owners(partition).iter().map(|it| it.0 % 3).collect();
        assert_eq!(zones.len(), 3);
    }

    cluster.down.insert(2);
    cluster.place(1, None, None, Some(true));
    assert_eq!(cluster.round(), 0, "member 2 may have the only copy of a write");
    cluster.members.remove(&2);
    cluster.run();
    assert_eq!(keyspace(&mut cluster).members, [3, 4, 5, 6]);

    let outdated = spread.moving_to(spread.current.clone(), Vec::new());
    cluster.change(KeyspaceChange::Assign { id: 1, layout: outdated });
    assert_eq!(keyspace(&mut cluster).members, [3, 4, 5, 6]);

    cluster.members.retain(|id| [3, 4].contains(id));
    cluster.run();
    let (placement, keyspace) = (cluster.placement(), &keyspace(&mut cluster));
    assert_eq!(placement.reason(keyspace, 3), "256 of 256 partitions in zone z0");
    assert_eq!(placement.shortage(keyspace).unwrap(), "only 2 members for 3 replicas");
}

#[test]
fn a_redirected_move_keeps_the_members_that_have_the_keys() {
    let layout = |cluster: &mut Cluster| cluster.catalogue().get(1).unwrap().layout();
    let begin_move = |cluster: &mut Cluster| {
        let change =
            cluster.placement().change(cluster.catalogue().get(1).unwrap(), &cluster.members);
        cluster.change(change.expect("a move"));
    };
    let mut cluster = Cluster::new([1]);
    cluster.create_of_kind(KeyspaceKind::Eventual, 1, 1);
    cluster.members.insert(2);
    cluster.place(1, None, None, Some(true));
    begin_move(&mut cluster);
    cluster.members.remove(&2);
    cluster.run();
    assert_eq!(layout(&mut cluster).nodes(), [NodeId(1)].into(), "the draining member stays");

    // The only owner is lost. Members 3 and 4 take the writes, and then member 4 is lost, too.
    cluster.members = [3, 4].into();
    begin_move(&mut cluster);
    let taken = layout(&mut cluster).target().share(NodeId(3));
    cluster.members = [3, 5].into();
    begin_move(&mut cluster);
    assert_eq!(
        layout(&mut cluster).current.share(NodeId(3)),
        taken,
        "member 5 copies from member 3"
    );
}

#[test]
fn quorums_overlap_until_surplus_replicas_are_gone() {
    let mut cluster = Cluster::new(1..=3);
    cluster.create_of_kind(KeyspaceKind::Eventual, 1, 3);
    let (replicas, write, read) = (Some(1), Some(1), Some(1));
    let settings =
        quorate_store::KeyspaceSettingsChange { replicas, write, read, ..Default::default() };
    cluster.change(KeyspaceChange::Alter { id: 1, settings });
    for expected in [2, 1] {
        let keyspace = cluster.catalogue().get(1).unwrap().clone();
        assert_eq!([keyspace.write_quorum(), keyspace.read_quorum()], [expected; 2]);
        cluster.run();
    }
}

#[test]
fn the_shards_of_a_keyspace_are_spread_evenly_and_over_all_zones() {
    let place =
        |id: u64| (id, MemberPlace { zone: format!("z{}", id % 3), ..MemberPlace::default() });
    let placement = Placement::new((1..=12).map(place).collect());
    for name in ["orders", "stock", "accounts"] {
        let mut kept = BTreeMap::<u64, u32>::new();
        for shard in 0..24 {
            let owners = placement.owners(&format!("{name}#{shard}"), 3);
            assert_eq!(BTreeSet::from_iter(owners.iter().map(|id| id % 3)).len(), 3);
            owners.into_iter().for_each(|id| *kept.entry(id).or_default() += 1);
        }
        assert_eq!(Vec::from_iter(kept.into_values()), [6; 12]);
        assert_eq!(placement.owners(&format!("{name}#0"), 3), placement.owners(name, 3));
    }
}
