//! Chooses the members that keep each keyspace, and what moves next.
//!
//! The *owners* of a keyspace are the next members on a hash ring after the position of its name. They lie in as many different zones as there are, and a
//! member with twice the weight owns twice as many keyspaces. The owners are a function of the name and of the members' places, so every member and the
//! simulator find the same ones.
//!
//! The leader of group 0 compares the members of each keyspace with its owners, and moves what differs, by the rules of [`Placement::next`]:
//!
//! 1. A keyspace moves only while a majority of its members is up, only to members that are up, and only when its last move has ended. Its group keeps the old
//!    members until all new ones have the data, so it never has fewer copies than replicas.
//! 2. An owner that is down is waited for. Until it is back, an old member stays.
//! 3. A member that was removed from the cluster does not come back. It is replaced in one step, also during a move, unless the others are no majority.
//! 4. If there are fewer members than replicas, a draining member keeps the keyspace.
//! 5. At most [`MAX_MOVES`] keyspaces move at the same time. Those that lack replicas come first.
//!
//! These rules concern the voters. The read replicas of a keyspace are the further owners that it would have with more replicas. They never take a member that is
//! needed as a voter, and no move waits for them.
//!
//! The shards of a keyspace are too few for the ring to even them out. So each shard passes over the members that have their share of the earlier shards.
//!
//! A leaderless keyspace uses all members: the ring names the owners of each partition ([`Placement::next_layout`]).

use quorate_base::NodeId;
use quorate_ring::{Assignment, Layout, Member, PARTITIONS, Position, Ring};
use quorate_store::{
    FormerMember, Keyspace, KeyspaceChange, Keyspaces, MemberPlace, Stage, split_shard_name,
};
use std::collections::{BTreeMap, BTreeSet};

/// The most keyspaces that are copied at the same time.
pub const MAX_MOVES: usize = 4;

/// Virtual nodes of a member with the weight 1: enough for an even spread of some hundred keyspaces.
const VIRTUAL_NODES: u64 = 16;

/// The members of a cluster on the ring.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Placement {
    members: BTreeMap<u64, MemberPlace>,
    ring: Ring,
}

impl Placement {
    /// The placement over the members that have started, by id.
    pub fn new(members: BTreeMap<u64, MemberPlace>) -> Placement {
        // The limit of the ring lowers the greatest weights in clusters of more than 600 members.
        let limit = Ring::MOST_VIRTUAL_NODES / members.len().max(1) as u64;
        let member = |(id, place): (&u64, &MemberPlace)| {
            let weight = if place.takes_keyspaces() { u64::from(place.weight) } else { 0 };
            let virtual_nodes = (weight * VIRTUAL_NODES).min(limit) as u32;
            Member { node: NodeId(*id), virtual_nodes, zone: place.zone.clone() }
        };
        let ring = Ring::new(members.iter().map(member));
        Placement { ring: ring.expect("ids are distinct, and the limit is kept"), members }
    }

    /// The members with their places, by id.
    pub fn members(&self) -> &BTreeMap<u64, MemberPlace> {
        &self.members
    }

    /// The owners of a keyspace, in the order of the ring. There are fewer than `replicas` only if fewer members take keyspaces.
    pub fn owners(&self, name: &str, replicas: usize) -> Vec<u64> {
        let (whole, shard) = split_shard_name(name).unwrap_or((name, 0));
        let first = self.ring.owners(Position::of(whole.as_bytes()), replicas);
        let (mut owners, mut kept) =
            (Vec::from_iter(first.iter().map(|node| node.0)), BTreeMap::new());
        for index in 1..=shard {
            owners.iter().for_each(|id| *kept.entry(*id).or_default() += 1);
            owners = self.shard_owners(&format!("{whole}#{index}"), owners.len(), &kept);
        }
        owners
    }

    /// The owners of a further shard. `kept` counts the earlier shards of each member. Within a zone, members that have their share of them are passed over.
    fn shard_owners(&self, name: &str, replicas: usize, kept: &BTreeMap<u64, u64>) -> Vec<u64> {
        let ring = self.ring.preference_list(Position::of(name.as_bytes()));
        let (mut rest, mut owners) = (Vec::from_iter(ring.map(|node| node.0)), Vec::new());
        let weight = |id: &u64| u64::from(self.members[id].weight);
        let (weights, copies) =
            (rest.iter().map(weight).sum::<u64>(), kept.values().sum::<u64>() + replicas as u64);
        while owners.len() < replicas {
            let rank = |id: &&u64| {
                let in_zone =
                    owners.iter().filter(|other| self.members[other].zone == self.members[id].zone);
                (in_zone.count(), kept.get(id).unwrap_or(&0) * weights >= copies * weight(id))
            };
            let Some(next) = rest.iter().min_by_key(rank).copied() else { break };
            rest.retain(|id| *id != next);
            owners.push(next);
        }
        owners
    }

    /// The first members of a new keyspace: its owners, or the next members on the ring for those that are down. Members that are down are chosen only if
    /// there are not enough others.
    pub fn founders(&self, name: &str, replicas: usize, up: &BTreeSet<u64>) -> Vec<u64> {
        let ring = self.ring.preference_list(Position::of(name.as_bytes())).map(|node| node.0);
        let mut members = self.owners(name, replicas);
        members.retain(|id| up.contains(id));
        let stand_ins = ring.filter(|id| up.contains(id));
        for id in stand_ins.chain(self.owners(name, replicas)) {
            if members.len() < replicas && !members.contains(&id) {
                members.push(id);
            }
        }
        members
    }

    /// The next voters of a keyspace, ascending, if it has to move. `up` has the members that answer.
    pub fn next(&self, keyspace: &Keyspace, up: &BTreeSet<u64>) -> Option<Vec<u64>> {
        if keyspace.kind.is_leaderless() {
            return None;
        }
        let (voters, mut members) = (keyspace.voters(), self.present(keyspace));
        let some_removed = members.len() < voters.len();
        let may_move = match keyspace.moves {
            // The group may not have reached the removed member yet, and then does not need it.
            true => {
                some_removed
                    && Placement::holders(keyspace).any(|id| self.members.contains_key(&id))
            }
            false => is_majority(&members, voters.len(), up),
        };
        if !may_move {
            return None;
        }
        let replicas = replicas(keyspace);
        let can_join = |id: &u64| up.contains(id) && !is_removing(keyspace, *id);
        let mut next = self.wanted(keyspace);
        next.retain(|id| members.contains(id) || can_join(id));
        // Present members stay for owners that cannot join. Without them, the next members on the ring stand in.
        members.sort_by_key(|id| (!up.contains(id), !self.members[id].takes_keyspaces()));
        let position = Position::of(keyspace.name.as_bytes());
        let stand_ins = self.ring.preference_list(position).map(|node| node.0).filter(can_join);
        for id in members.into_iter().chain(stand_ins) {
            if next.len() >= replicas {
                break;
            }
            if !next.contains(&id) {
                next.push(id);
            }
        }
        next.sort_unstable();
        (next != voters && is_majority(&next, next.len(), up)).then_some(next)
    }

    /// The read replicas of a keyspace with these voters, ascending. A read replica that is down stays, and a draining one leaves also without a successor.
    pub fn read_replicas(
        &self,
        keyspace: &Keyspace,
        voters: &[u64],
        up: &BTreeSet<u64>,
    ) -> Vec<u64> {
        let wanted = keyspace.settings.read_replicas as usize;
        if wanted == 0 {
            return Vec::new();
        }
        let owners = self.owners(&keyspace.name, replicas(keyspace) + wanted);
        let ring = self.ring.preference_list(Position::of(keyspace.name.as_bytes()));
        let mut chosen: Vec<u64> = ring.map(|node| node.0).collect();
        let has_copy = |id: &u64| keyspace.members.contains(id);
        let can_join = |id: &u64| up.contains(id) && !is_removing(keyspace, *id);
        chosen.retain(|id| !voters.contains(id) && (has_copy(id) || can_join(id)));
        chosen.sort_by_key(|id| (!owners.contains(id), !has_copy(id)));
        chosen.truncate(wanted);
        chosen.sort_unstable();
        chosen
    }

    /// The next move of a strong keyspace, for its voters or for its read replicas.
    fn next_move(&self, keyspace: &Keyspace, up: &BTreeSet<u64>) -> Option<KeyspaceChange> {
        let (id, current) = (keyspace.id, keyspace.voters());
        let may_move = !keyspace.moves && is_majority(&self.present(keyspace), current.len(), up);
        let voters = self.next(keyspace, up).or(may_move.then(|| current.clone()))?;
        let read_replicas = self.read_replicas(keyspace, &voters, up);
        if voters == current && read_replicas == keyspace.read_replicas {
            return None;
        }
        Some(match read_replicas.is_empty() {
            true => KeyspaceChange::Move { id, members: voters },
            false => KeyspaceChange::MoveWithReadReplicas { id, voters, read_replicas },
        })
    }

    /// The owners of each partition of a keyspace. A partition has fewer than `replicas` only if fewer members take keyspaces.
    pub fn assignment(&self, name: &str, replicas: usize) -> Assignment {
        Assignment::on_ring(&self.ring, name.as_bytes(), replicas)
    }

    /// The next layout of a leaderless keyspace, if it has to move.
    ///
    /// A move copies from all current owners, so it begins only while all of them are up or removed. A member that is down gets no first partitions. A
    /// running move changes only if one of its members was removed.
    pub fn next_layout(&self, keyspace: &Keyspace, up: &BTreeSet<u64>) -> Option<Layout> {
        let layout = keyspace.kind.is_leaderless().then(|| keyspace.layout())?;
        let (nodes, is_removed) =
            (layout.nodes(), |node: &NodeId| !self.members.contains_key(&node.0));
        let may_move = match layout.is_copying() {
            true => nodes.iter().any(is_removed),
            false => nodes.iter().all(|node| is_removed(node) || up.contains(&node.0)),
        };
        if !may_move {
            return None;
        }
        let mut usable = self.members.clone();
        usable.retain(|id, _| up.contains(id) || nodes.contains(&NodeId(*id)));
        let smaller = (usable.len() < self.members.len()).then(|| Placement::new(usable));
        let placement = smaller.as_ref().unwrap_or(self);
        let mut next = placement.assignment(&keyspace.name, replicas(keyspace));
        // Each replica of a causal keyspace has all keys.
        if next.copies() < replicas(keyspace) || keyspace.kind.keeps_causal_order() {
            next = Assignment::everywhere(placement.wanted(keyspace).into_iter().map(NodeId));
        }
        // Epoch 0 is for clusters with builds that know no layouts. A keyspace leaves it even if nothing moves.
        let stays = layout.epoch > 0 && !layout.is_copying() && next == layout.current;
        let must_wait =
            next.copies() == 0 || next.nodes().iter().any(|node| is_removing(keyspace, node.0));
        let lost = layout.current.nodes().union(&nodes).copied().filter(is_removed).collect();
        (!stays && !must_wait).then(|| layout.moving_to(next, lost))
    }

    /// The change of the catalogue that begins the next move of a keyspace of any kind.
    pub fn change(&self, keyspace: &Keyspace, up: &BTreeSet<u64>) -> Option<KeyspaceChange> {
        if !keyspace.kind.is_leaderless() {
            return self.next_move(keyspace, up);
        }
        Some(KeyspaceChange::Assign { id: keyspace.id, layout: self.next_layout(keyspace, up)? })
    }

    /// The number of keyspaces that are being copied.
    pub fn copying(&self, catalogue: &Keyspaces, up: &BTreeSet<u64>) -> usize {
        // A move to a member that went down continues when the member is back. Others need not wait for it.
        let is_copied = |keyspace: &&Keyspace| {
            keyspace.moves
                && keyspace.founders.is_empty()
                && keyspace.layout().nodes().iter().all(|node| up.contains(&node.0))
        };
        catalogue.all().filter(is_copied).count()
    }

    /// The keyspaces that shall move next, each with its change of the catalogue. `level` is the level of the cluster.
    pub fn moves(
        &self,
        catalogue: &Keyspaces,
        up: &BTreeSet<u64>,
        level: u32,
    ) -> Vec<(u64, KeyspaceChange)> {
        let room = MAX_MOVES.saturating_sub(self.copying(catalogue, up));
        let lacks = |keyspace: &&Keyspace| self.present(keyspace).len() < replicas(keyspace);
        let lacking = catalogue.all().filter(lacks);
        let others = catalogue.all().filter(|keyspace| !lacks(keyspace));
        let next = |keyspace: &Keyspace| {
            let is_known = |change: &KeyspaceChange| change.level() <= level;
            Some((keyspace.id, self.change(keyspace, up).filter(is_known)?))
        };
        lacking.chain(others).filter_map(next).take(room).collect()
    }

    /// The members that have a part in a keyspace: those that keep it, and those that leave it and have its data until the new ones do.
    pub fn holders(keyspace: &Keyspace) -> impl Iterator<Item = u64> {
        let leaves = |(id, former): &(&u64, &FormerMember)| {
            former.stage == Stage::Leaves && !keyspace.members.contains(id)
        };
        let leaving = keyspace.former.iter().filter(leaves).map(|(id, _)| *id);
        keyspace.members.iter().copied().chain(leaving)
    }

    /// True if a member that takes no keyspaces keeps this one nevertheless, because there are too few others.
    pub fn must_stay(&self, keyspace: &Keyspace, member: u64) -> bool {
        let takes = self.members.get(&member).is_some_and(MemberPlace::takes_keyspaces);
        !takes && self.wanted(keyspace).contains(&member)
    }

    /// Why a member keeps a keyspace, for an operator.
    pub fn reason(&self, keyspace: &Keyspace, member: u64) -> String {
        let Some(place) = self.members.get(&member) else {
            let has_majority = self.present(keyspace).len() * 2 > keyspace.voters().len();
            return match has_majority || keyspace.moves || keyspace.kind.is_leaderless() {
                true => "it was removed from the cluster, and is replaced next".to_owned(),
                false => "it was removed from the cluster, and the others are no majority: the keyspace is lost".to_owned(),
            };
        };
        if !keyspace.members.contains(&member) {
            return "stays until the new ones have the data".to_owned();
        }
        let zone = match place.zone.as_str() {
            "" => String::new(),
            zone => format!(" in zone {zone}"),
        };
        if keyspace.read_replicas.contains(&member) {
            return format!("read replica{zone}, without a vote");
        }
        if keyspace.kind.is_leaderless() && place.takes_keyspaces() {
            let share = keyspace.layout().target().share(NodeId(member));
            let state = if keyspace.moves && !keyspace.finished.contains(&member) {
                ", still copying"
            } else {
                ""
            };
            return match keyspace.kind.keeps_causal_order() {
                // The owners of a causal keyspace copy nothing.
                true if keyspace.layout().current.share(NodeId(member)) > 0 => {
                    format!("all keys{zone}")
                }
                true => format!("all keys{zone}{state}"),
                false => format!("{share} of {PARTITIONS} partitions{zone}{state}"),
            };
        }
        let owners = self.owners(&keyspace.name, replicas(keyspace));
        if let Some(rank) = owners.iter().position(|id| *id == member) {
            return format!("{} on the ring{zone}", ordinal(rank + 1));
        }
        let state = match (place.draining, place.weight) {
            (true, _) => "draining, ",
            (false, 0) => "has the weight 0, ",
            (false, _) => "",
        };
        if self.must_stay(keyspace, member) {
            return format!("{state}but no other member can take it");
        }
        format!("{state}stays until another member can take it")
    }

    /// The sentence about a keyspace that has fewer members than replicas.
    pub fn shortage(&self, keyspace: &Keyspace) -> Option<String> {
        let replicas = replicas(keyspace);
        let wanted = replicas + keyspace.settings.read_replicas as usize;
        let found = self.owners(&keyspace.name, wanted).len();
        let further = match keyspace.settings.read_replicas {
            0 => String::new(),
            1 => " and 1 read replica".to_owned(),
            count => format!(" and {count} read replicas"),
        };
        let members = if found == 1 { "member" } else { "members" };
        (found < wanted).then(|| format!("only {found} {members} for {replicas} replicas{further}"))
    }

    /// The members that a keyspace shall have in the end: its owners, and if they are too few, those that have it already.
    fn wanted(&self, keyspace: &Keyspace) -> Vec<u64> {
        let replicas = replicas(keyspace);
        let mut wanted = self.owners(&keyspace.name, replicas);
        let mut others = self.present(keyspace);
        others.retain(|id| !wanted.contains(id));
        others.truncate(replicas - wanted.len());
        wanted.extend(others);
        wanted
    }

    /// The members of a keyspace that still belong to the cluster, without its read replicas.
    fn present(&self, keyspace: &Keyspace) -> Vec<u64> {
        let is_present = |id: &u64| self.members.contains_key(id);
        if keyspace.kind.is_leaderless() {
            // A move can be redirected to the members that it was leaving.
            return Placement::holders(keyspace).filter(is_present).collect();
        }
        keyspace.voters().into_iter().filter(is_present).collect()
    }
}

/// True if those of `members` that are up are a majority of `all` members.
fn is_majority(members: &[u64], all: usize, up: &BTreeSet<u64>) -> bool {
    members.iter().filter(|id| up.contains(id)).count() * 2 > all
}

/// True for a former member that has not removed its copy yet.
fn is_removing(keyspace: &Keyspace, id: u64) -> bool {
    let former = keyspace.former.get(&id).filter(|_| !keyspace.members.contains(&id));
    former.is_some_and(|former| former.stage == Stage::Removes)
}

fn replicas(keyspace: &Keyspace) -> usize {
    keyspace.settings.replicas.max(1) as usize
}

fn ordinal(number: usize) -> String {
    let ending = match (number % 10, number % 100) {
        (_, 11..=13) => "th",
        (1, _) => "st",
        (2, _) => "nd",
        (3, _) => "rd",
        _ => "th",
    };
    format!("{number}{ending}")
}
