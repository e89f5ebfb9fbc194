//! A naive model of the catalogue of keyspaces, to compare the members' catalogues with.

use quorate_store::KeyspaceChange;
use std::collections::{BTreeMap, BTreeSet};

/// A keyspace that was not deleted.
#[derive(Clone, Debug)]
pub struct LiveKeyspace {
    name: String,
    /// The members that shall keep it.
    pub members: BTreeSet<u64>,
    /// Those of them that do not vote.
    pub read_replicas: BTreeSet<u64>,
    /// Its group has not reached these members yet.
    pub moves: bool,
    /// How often other members were chosen.
    number: u64,
    /// Members that must remove their former copies. They cannot be chosen before they have.
    removing: BTreeSet<u64>,
    /// The last term of the copy that each former member removed last.
    left: BTreeMap<u64, u64>,
    /// All members that were chosen since the group last reached its members.
    since: BTreeSet<u64>,
}

/// The keyspaces according to the commands in the log.
#[derive(Clone, Debug, Default)]
pub struct Catalogue {
    live: BTreeMap<u64, LiveKeyspace>,
    created: u64,
}

impl Catalogue {
    /// All keyspaces but the default one, by id.
    pub fn live(&self) -> &BTreeMap<u64, LiveKeyspace> {
        &self.live
    }

    /// The number of keyspaces that were ever created. The newest one has this id.
    pub fn created(&self) -> u64 {
        self.created
    }

    fn reach(&mut self, id: u64, number: u64) -> bool {
        let Some(keyspace) = self.live.get_mut(&id) else { return false };
        if keyspace.number == number {
            keyspace.moves = false;
            let left = &keyspace.since - &keyspace.members;
            keyspace.removing.extend(left);
            keyspace.since = keyspace.members.clone();
        }
        true
    }

    fn choose(&mut self, id: u64, members: BTreeSet<u64>, read_replicas: BTreeSet<u64>) -> bool {
        let Some(keyspace) = self.live.get_mut(&id) else { return false };
        let comes: BTreeSet<u64> = &members - &keyspace.members;
        if !comes.is_disjoint(&keyspace.removing) {
            return false;
        }
        if members != keyspace.members || read_replicas != keyspace.read_replicas {
            keyspace.number += 1;
            keyspace.moves = true;
            keyspace.since.extend(&members);
            (keyspace.members, keyspace.read_replicas) = (members, read_replicas);
        }
        true
    }

    /// Applies a change. False when the cluster refuses it.
    pub fn change(&mut self, change: &KeyspaceChange) -> bool {
        let set = |members: &[u64]| members.iter().copied().collect::<BTreeSet<u64>>();
        match change {
            KeyspaceChange::Create { name, members, .. } => {
                if members.is_empty() || self.live.values().any(|known| known.name == *name) {
                    return false;
                }
                self.created += 1;
                let keyspace = LiveKeyspace {
                    name: name.clone(),
                    members: set(members),
                    read_replicas: BTreeSet::new(),
                    moves: true,
                    number: 0,
                    removing: BTreeSet::new(),
                    left: BTreeMap::new(),
                    since: set(members),
                };
                self.live.insert(self.created, keyspace);
                true
            }
            KeyspaceChange::Alter { id, .. } => self.live.contains_key(id),
            KeyspaceChange::Place { .. }
            | KeyspaceChange::Adopt { .. }
            | KeyspaceChange::Cut { .. }
            | KeyspaceChange::Assign { .. }
            | KeyspaceChange::Finish { .. }
            | KeyspaceChange::Retire { .. }
            | KeyspaceChange::Member { .. } => {
                unreachable!("nobody asks the catalogue for it")
            }
            KeyspaceChange::Settle { id, .. } => self.reach(*id, 0),
            KeyspaceChange::Reach { id, number } => self.reach(*id, *number),
            KeyspaceChange::Move { id, members } => self.choose(*id, set(members), BTreeSet::new()),
            KeyspaceChange::MoveWithReadReplicas { id, voters, read_replicas } => {
                self.choose(*id, &set(voters) | &set(read_replicas), set(read_replicas))
            }
            KeyspaceChange::Leave { id, member, term } => {
                let Some(keyspace) = self.live.get_mut(id) else { return false };
                // A late message about an earlier copy has an earlier term.
                let last = keyspace.left.get(member).copied().unwrap_or(0);
                if last < *term && keyspace.removing.remove(member) {
                    keyspace.left.insert(*member, *term);
                }
                true
            }
            KeyspaceChange::Delete { id } => self.live.remove(id).is_some(),
        }
    }
}
