//! A member of the simulation starts from an older copy of its disk, and the checks that this fault needs.

use super::super::member::MemberRequest;
use super::sessions::{CHURNED, keyspace_id};
use super::simulation::{World, node};
use quorate_base::{Input, NodeId};
use quorate_causal::Dependencies;
use quorate_clock::{Dot, VectorClock};
use quorate_eventual::causal::Progress;
use quorate_eventual::{Answer, HybridStamp, KeyState, Told, read};
use quorate_sim::oracles::Violation;
use quorate_store::Phase;
use std::collections::{BTreeMap, BTreeSet};

/// The versions that one replica had before the fault, each with `true` once it has been gone.
type Versions = BTreeMap<HybridStamp, bool>;

/// What the checks remember.
#[derive(Default)]
pub struct OlderCopy {
    /// The member that has started from an older copy. Each run has one at most, so a write on two disks survives.
    pub member: Option<NodeId>,
    /// The numbers of the acknowledged additions in each keyspace.
    numbers: BTreeSet<(usize, Dot)>,
    versions: BTreeMap<(NodeId, usize), Versions>,
}

/// Lets a running member forget the end of its journal, unless that could lose a write that two replicas have.
pub fn start_from_older_copy(world: &mut World, id: NodeId) {
    let is_safe = world.load.operators.iter().all(|operator| {
        operator.may_remove(id) && operator.keyspace().layout().phase == Phase::Settled
    });
    if !is_safe || !world.is_up(id) || world.is_paused(id) {
        return;
    }
    let journal = world.host(id).durable().to_vec();
    // The end of a log may be lost, or the whole disk may be an old one.
    let most = if world.dice.below(3) == 0 { journal.len().min(30) } else { journal.len() };
    let kept = journal.len() - world.dice.below(most as u64 + 1) as usize;
    world.note(Some(id), &format!("starts with {kept} of {} writes", journal.len()));
    world.count("older copies");
    world.load.older_copy.member = Some(id);
    world.load.sessions.lose_member();
    for keyspace in 0..2 {
        let own = journal[..kept].iter().filter(|(of, _)| *of == keyspace);
        let journal = own.map(|(_, entry)| entry.clone()).collect();
        world.feed(id, Input::Request((keyspace, MemberRequest::OlderCopy(journal))));
    }
}

/// The writes that an answer names in its own keyspace.
pub fn named_writes(keyspace: usize, told: &Told) -> impl Iterator<Item = Dot> {
    let seen = if let Told::InSession { seen, .. } = told { Some(seen) } else { None };
    let named = seen.and_then(|seen| seen.get(keyspace_id(keyspace)));
    let is_write = |dot: &Dot| dot.node != Dependencies::POSITION && *dot != Progress::USED;
    named.into_iter().flat_map(VectorClock::newest).filter(is_write)
}

impl OlderCopy {
    /// Checks that no two additions have the same number.
    pub fn check_number(&mut self, keyspace: usize, told: &Told) -> Result<(), Violation> {
        let is_addition = matches!(told, Told::InSession { told, .. } if matches!(**told, Told::Answer(Answer::Number(_))));
        let mut writes = named_writes(keyspace, told).filter(|_| is_addition);
        match writes.find(|write| !self.numbers.insert((keyspace, *write))) {
            Some(write) => {
                Err(Violation::new("replicas-converge", format!("two writes are {write}")))
            }
            None => Ok(()),
        }
    }

    /// Checks that a replica needs neither a repair nor forgotten writes, unless a disk has gone back.
    pub fn check_progress(&self, progress: &Progress) -> Result<(), Violation> {
        let detail = match (progress.repaired(), progress.has_forgotten()) {
            _ if self.member.is_some() => return Ok(()),
            (0, false) => return Ok(()),
            (0, true) => "a replica lacks writes that it has confirmed",
            (1.., _) => "replicas with the same writes have different keys",
        };
        Err(Violation::new("replicas-converge", detail.to_owned()))
    }
}

/// Checks that no value from before the fault returns to a replica that has deleted it.
pub fn check_deletions(world: &mut World) {
    for place @ (id, keyspace) in world.nodes().flat_map(|id| [(id, 0), (id, 1)]) {
        let serving = node(world, id, keyspace).filter(|node| node.progress().is_some());
        let view = serving.and_then(|node| node.store()).map(|store| store.view());
        let OlderCopy { member, versions, .. } = &mut world.load.older_copy;
        // A replica that joins again may copy the state of the member that has forgotten.
        let Some(view) = view.filter(|_| *member != Some(id)) else {
            versions.remove(&place);
            continue;
        };
        let state = |key: &str| read(&view, key.as_bytes()).expect("an engine in memory");
        let states: Vec<_> = CHURNED.into_iter().filter_map(state).collect();
        let present: BTreeSet<_> =
            states.iter().flat_map(KeyState::values).map(|it| it.0).collect();
        let versions = versions.entry(place).or_default();
        let returned = present.iter().find(|stamp| versions.get(stamp) == Some(&true)).copied();
        versions.iter_mut().for_each(|(stamp, is_gone)| *is_gone = !present.contains(stamp));
        if member.is_none() {
            versions.extend(present.into_iter().map(|stamp| (stamp, false)));
        }
        if let Some(stamp) = returned {
            let detail = format!("the value of {stamp} has returned to {id}");
            world.fail(Violation::new("deleted-keys-stay-deleted", detail));
        }
    }
}
