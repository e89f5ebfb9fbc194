//! The catalogue as a table in memory and on disk, and its changes.

use super::ledgers::LEDGER;
use super::record::{decode, encode};
use super::{
    DEFAULT_KEYSPACE, EventualError, GroupKind, Keyspace, KeyspaceChange, KeyspaceSettingsChange,
    LedgerRecord, MAX_KEYSPACE_NAME, MAX_KEYSPACES, MemberPlace, READ_REPLICA_LEVEL,
    split_shard_name,
};
use crate::applier::Applier;
use crate::downgrade::{KEYSPACE_LEVEL, PARTITION_LEVEL, PLACE_LEVEL};
use crate::engine::{Engine, EngineError, EngineRead};
use crate::layout::{self, KEYSPACE};
use crate::reader::ReadError;
use crate::shard::{SHARD_LEVEL, ShardError};
use crate::{Answer, StoreError};
use std::collections::BTreeMap;
use std::sync::Arc;

/// All keyspaces but the default one.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Keyspaces {
    all: BTreeMap<u64, Keyspace>,
    /// The ids by name.
    names: BTreeMap<String, u64>,
    /// The highest id that was ever used.
    pub(super) last_id: u64,
    /// The ledgers by id. No other method than those for ledgers returns them.
    pub(super) ledgers: BTreeMap<u64, LedgerRecord>,
    /// See [`Keyspaces::adopted`].
    pub(super) adopted: u64,
    /// The places of members that differ from the default one.
    places: BTreeMap<u64, MemberPlace>,
}

/// What a change of the catalogue has changed.
#[allow(clippy::large_enum_variant)] // It is returned and taken apart at once.
enum Changed {
    /// The keyspace; a deleted one as it was.
    Keyspace(Keyspace),
    /// The place of the member with this id.
    Member(u64),
    /// The choice of members on which this group acts.
    Adopted,
}

impl Keyspaces {
    /// All keyspaces, by id.
    pub fn all(&self) -> impl Iterator<Item = &Keyspace> {
        self.all.values()
    }

    /// The keyspace with this id.
    pub fn get(&self, id: u64) -> Option<&Keyspace> {
        self.all.get(&id)
    }

    /// The keyspace with this name.
    pub fn find(&self, name: &str) -> Option<&Keyspace> {
        self.get(*self.names.get(name)?)
    }

    /// True for the id of a keyspace that was deleted. An id that was never used may belong to a keyspace that this
    /// state does not know yet.
    pub fn is_deleted(&self, id: u64) -> bool {
        id != 0 && id <= self.last_id && !self.has(id)
    }

    /// True if a keyspace of any kind has this id.
    pub(crate) fn has(&self, id: u64) -> bool {
        self.all.contains_key(&id) || self.ledgers.contains_key(&id)
    }

    /// Checks the name of a new keyspace of any kind.
    ///
    /// # Errors
    /// It is not valid, or it is taken.
    pub fn check_new_name(&self, name: &str) -> Result<(), StoreError> {
        check_name(name)?;
        match self.find(name).is_some() || self.ledger(name).is_some() {
            true => Err(StoreError::KeyspaceExists { name: name.to_owned() }),
            false => Ok(()),
        }
    }

    /// True if there is a keyspace, or was one.
    pub fn were_used(&self) -> bool {
        self.last_id > 0
    }

    /// A catalogue without keyspaces, in which the same ids are used.
    pub(crate) fn without_any(&self) -> Keyspaces {
        Keyspaces { last_id: self.last_id, ..Keyspaces::default() }
    }

    /// What placement knows of the member with this id.
    pub fn member_place(&self, id: u64) -> MemberPlace {
        self.places.get(&id).cloned().unwrap_or_default()
    }

    /// Checks whether builds of a level can read this catalogue.
    ///
    /// # Errors
    /// [`StoreError::KeyspacesUsed`], [`StoreError::ReadReplicasUsed`], [`EventualError::Used`],
    /// [`StoreError::KeyspacesMoved`] and [`StoreError::PlacesUsed`].
    pub fn check_level(&self, level: u32) -> Result<(), StoreError> {
        if level < KEYSPACE_LEVEL && self.were_used() {
            return Err(StoreError::KeyspacesUsed);
        }
        if let Some(keyspace) = self.wholes().find(|it| level < SHARD_LEVEL && it.is_sharded()) {
            return Err(ShardError::Used(keyspace.name.clone()).into());
        }
        if let Some(keyspace) =
            self.all().find(|it| level < READ_REPLICA_LEVEL && it.uses_read_replicas())
        {
            return Err(StoreError::ReadReplicasUsed { name: keyspace.name.clone() });
        }
        let is_unreadable = |keyspace: &&Keyspace| {
            let has_new_layout = keyspace.assigned.is_some() && level < PARTITION_LEVEL;
            has_new_layout || level < keyspace.settings.level(keyspace.kind)
        };
        if let Some(keyspace) = self.all().find(is_unreadable) {
            return Err(EventualError::Used { name: keyspace.name.clone() }.into());
        }
        if let Some(ledger) = self.ledgers().find(|_| level < GroupKind::Ledger.level()) {
            return Err(EventualError::Used { name: ledger.name.clone() }.into());
        }
        if level < PLACE_LEVEL && self.all().any(|keyspace| keyspace.number > 0) {
            return Err(StoreError::KeyspacesMoved);
        }
        match self.places.keys().next() {
            Some(id) if level < PLACE_LEVEL => Err(StoreError::PlacesUsed { id: *id }),
            _ => Ok(()),
        }
    }

    /// Applies a change.
    fn change(&mut self, change: &KeyspaceChange) -> Result<Changed, StoreError> {
        match change {
            KeyspaceChange::Create { name, kind, settings, members } => {
                let (name, members) = (name.clone(), distinct(members)?);
                let (kind, settings) = (*kind, settings.clone());
                let founders = if kind.is_leaderless() { Vec::new() } else { members.clone() };
                let new =
                    Keyspace { name, kind, settings, members, founders, ..Keyspace::default() };
                Ok(Changed::Keyspace(self.create(new)?))
            }
            KeyspaceChange::Alter { id, settings } => self.alter(*id, settings),
            KeyspaceChange::Retire { id, generation } => {
                let whole = self.get_mut(*id)?.clone();
                if whole.generation == *generation {
                    self.remove(*id, whole.settings.shards.max(1));
                }
                Ok(Changed::Keyspace(whole))
            }
            KeyspaceChange::Place { id, members } => {
                let members = distinct(members)?;
                let keyspace = self.get_mut(*id)?;
                keyspace.moves |= keyspace.members != members;
                keyspace.members = members;
                Ok(Changed::Keyspace(keyspace.clone()))
            }
            KeyspaceChange::Settle { id, members } => self.edit(*id, |keyspace| {
                // The keyspace may have been moved again meanwhile.
                if keyspace.members == *members && keyspace.number == 0 {
                    keyspace.moves = false;
                    keyspace.founders.clear();
                }
            }),
            KeyspaceChange::Move { id, members } => self.move_to(*id, members, &[]),
            KeyspaceChange::MoveWithReadReplicas { id, voters, read_replicas } => {
                self.move_to(*id, voters, read_replicas)
            }
            KeyspaceChange::Reach { id, number } => self.edit(*id, |it| it.reached(*number)),
            KeyspaceChange::Leave { id, member, term } => {
                self.edit(*id, |it| it.left(*member, *term))
            }
            KeyspaceChange::Assign { id, layout } => {
                let keyspace = self.get_mut(*id)?;
                keyspace.assign(layout)?;
                Ok(Changed::Keyspace(keyspace.clone()))
            }
            KeyspaceChange::Finish { id, member, epoch } => {
                self.edit(*id, |it| it.finish(*member, *epoch))
            }
            KeyspaceChange::Adopt { number } => {
                self.adopted = self.adopted.max(*number);
                Ok(Changed::Adopted)
            }
            KeyspaceChange::Cut { .. } => unreachable!("a cut leaves the catalogue as it is"),
            KeyspaceChange::Delete { id } => {
                let keyspace = self.get_mut(*id)?.clone();
                self.remove(*id, 0);
                Ok(Changed::Keyspace(keyspace))
            }
            KeyspaceChange::Member { id, change } => {
                change.check()?;
                self.set_place(*id, self.member_place(*id).with(change));
                Ok(Changed::Member(*id))
            }
        }
    }

    /// Changes the settings of a keyspace in all its shards.
    fn alter(&mut self, id: u64, change: &KeyspaceSettingsChange) -> Result<Changed, StoreError> {
        let before = self.get_mut(id)?.clone();
        let settings = before.settings.with(change);
        let generation = before.generation + u64::from(settings.shards != before.settings.shards);
        let altered = Keyspace { settings, generation, ..before.clone() };
        altered.check_settings()?;
        match (before.is_sharded(), altered.is_sharded()) {
            (true, false) => return Err(ShardError::Count(0).into()),
            (false, true) => return Err(ShardError::NotShardable.into()),
            _ => {}
        }
        for group in self.groups(id) {
            let shard = self.get_mut(group)?;
            (shard.settings, shard.generation) = (altered.settings.clone(), generation);
        }
        Ok(Changed::Keyspace(altered))
    }

    /// Removes the shards of a keyspace from the number `first` on.
    fn remove(&mut self, id: u64, first: u32) {
        for group in self.groups(id).into_iter().skip(first as usize) {
            self.all.remove(&group).map(|shard| self.names.remove(&shard.name));
        }
    }

    fn move_to(
        &mut self,
        id: u64,
        voters: &[u64],
        read_replicas: &[u64],
    ) -> Result<Changed, StoreError> {
        let voters = distinct(voters)?;
        let keyspace = self.get_mut(id)?;
        keyspace.move_to(voters, read_replicas)?;
        Ok(Changed::Keyspace(keyspace.clone()))
    }

    fn edit(&mut self, id: u64, edit: impl FnOnce(&mut Keyspace)) -> Result<Changed, StoreError> {
        let keyspace = self.get_mut(id)?;
        edit(keyspace);
        Ok(Changed::Keyspace(keyspace.clone()))
    }

    fn create(&mut self, mut keyspace: Keyspace) -> Result<Keyspace, StoreError> {
        // A further shard follows the last one, and has the settings of its keyspace.
        let whole = split_shard_name(&keyspace.name).and_then(|(name, index)| {
            let whole = self.find(name).filter(|whole| index < whole.settings.shards)?;
            (index > 0 && index as usize <= self.shards(whole).count()).then_some(whole)
        });
        match whole {
            Some(whole) => {
                (keyspace.kind, keyspace.generation) = (whole.kind, whole.generation);
                keyspace.settings = whole.settings.clone();
            }
            None => check_name(&keyspace.name)?,
        }
        keyspace.check_settings()?;
        if self.find(&keyspace.name).is_some() || self.ledger(&keyspace.name).is_some() {
            return Err(StoreError::KeyspaceExists { name: keyspace.name });
        }
        if self.all.len() >= MAX_KEYSPACES {
            return Err(StoreError::TooManyKeyspaces { limit: MAX_KEYSPACES });
        }
        self.last_id += 1;
        // Only a group that has to be founded can have not reached its members yet.
        let moves = !keyspace.founders.is_empty();
        let keyspace = Keyspace { id: self.last_id, moves, ..keyspace };
        self.insert(keyspace.clone());
        Ok(keyspace)
    }

    /// The default place is not kept, so that the catalogue of a cluster that uses no places has none.
    fn set_place(&mut self, id: u64, place: MemberPlace) {
        if place == MemberPlace::default() {
            self.places.remove(&id);
        } else {
            self.places.insert(id, place);
        }
    }

    fn insert(&mut self, keyspace: Keyspace) {
        self.names.insert(keyspace.name.clone(), keyspace.id);
        self.all.insert(keyspace.id, keyspace);
    }

    fn get_mut(&mut self, id: u64) -> Result<&mut Keyspace, StoreError> {
        self.all.get_mut(&id).ok_or(StoreError::KeyspaceNotFound { id })
    }

    /// Reads the catalogue.
    pub(crate) fn load<R: EngineRead>(engine: &R) -> Result<Keyspaces, EngineError> {
        let broken = || EngineError("a record of the catalogue of keyspaces cannot be read".into());
        let mut keyspaces = Keyspaces::default();
        for pair in engine.range(&[KEYSPACE], Some(&[KEYSPACE + 1])) {
            let (key, value) = pair?;
            match key.len() {
                1 if value.len() == 8 => keyspaces.last_id = layout::read_u64(&value, 0),
                2 if value.len() == 8 => keyspaces.adopted = layout::read_u64(&value, 0),
                9 => {
                    let id = layout::read_u64(&key, 1);
                    keyspaces.insert(decode(id, &value).ok_or_else(broken)?);
                }
                10 if key[1] == PLACE => {
                    let place = MemberPlace::decode(&value).ok_or_else(broken)?;
                    keyspaces.places.insert(layout::read_u64(&key, 2), place);
                }
                10 if key[1] == LEDGER => {
                    let ledger = LedgerRecord::decode(&value).ok_or_else(broken)?;
                    keyspaces.ledgers.insert(ledger.id, ledger);
                }
                _ => return Err(broken()),
            }
        }
        Ok(keyspaces)
    }
}

/// Names are part of addresses, metrics and file names, so they have simple characters only.
fn check_name(name: &str) -> Result<(), StoreError> {
    let is_simple = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    let is_valid = (1..=MAX_KEYSPACE_NAME).contains(&name.len())
        && name.bytes().all(is_simple)
        && name.as_bytes()[0].is_ascii_alphanumeric();
    if !is_valid {
        return Err(StoreError::KeyspaceName { name: name.to_owned() });
    }
    if name == DEFAULT_KEYSPACE {
        return Err(StoreError::KeyspaceExists { name: name.to_owned() });
    }
    Ok(())
}

fn distinct(members: &[u64]) -> Result<Vec<u64>, StoreError> {
    let mut members = members.to_vec();
    members.sort_unstable();
    members.dedup();
    if members.is_empty() { Err(StoreError::NoReplicas) } else { Ok(members) }
}

/// The engine key of [`Keyspaces::adopted`].
const ADOPTED: [u8; 2] = [KEYSPACE, 0];
/// The first byte after `KEYSPACE` in the key of a member's place, which is one byte longer than that of a keyspace.
const PLACE: u8 = 1;

impl<E: Engine> Applier<E> {
    /// Makes a state of an old cluster the one from which a new cluster starts: without the old members, and with these
    /// of the old keyspaces. The keyspaces keep their ids, and roles their permissions in them.
    ///
    /// # Errors
    /// An id or a name is invalid or taken, or the engine fails.
    pub fn restore_keyspaces(&mut self, restored: Vec<Keyspace>) -> Result<(), ReadError> {
        self.restore_catalogue(restored, Vec::new())
    }

    /// Does the same as [`Applier::restore_keyspaces`], with ledgers too.
    ///
    /// # Errors
    /// The same.
    pub fn restore_catalogue(
        &mut self,
        restored: Vec<Keyspace>,
        ledgers: Vec<LedgerRecord>,
    ) -> Result<(), ReadError> {
        self.forget_cluster()?;
        for ledger in ledgers {
            self.keyspaces.check_new_name(&ledger.name)?;
            self.store_ledger(ledger.id, Some(ledger))?;
        }
        let mut keyspaces = Keyspaces::clone(&self.keyspaces);
        for keyspace in restored {
            check_name(if keyspace.is_sharded() { keyspace.shard().0 } else { &keyspace.name })?;
            let is_taken = keyspaces.has(keyspace.id) || keyspaces.find(&keyspace.name).is_some();
            if is_taken || keyspace.id == 0 {
                return Err(StoreError::KeyspaceExists { name: keyspace.name }.into());
            }
            let key = layout::plain(KEYSPACE, &keyspace.id.to_be_bytes());
            self.set(&key, Some(&encode(&keyspace)))?;
            keyspaces.last_id = keyspaces.last_id.max(keyspace.id);
            keyspaces.insert(keyspace);
        }
        if keyspaces.last_id > 0 {
            self.set(&[KEYSPACE], Some(&keyspaces.last_id.to_be_bytes()))?;
        }
        self.keyspaces = Arc::new(keyspaces);
        let keyspaces = self.keyspaces.clone();
        Ok(self.forget_permissions(|id| !keyspaces.has(id))?)
    }

    /// Changes the catalogue.
    pub(crate) fn change_keyspaces(
        &mut self,
        change: &KeyspaceChange,
    ) -> Result<Answer, ReadError> {
        let named = match change {
            KeyspaceChange::Cut { number, .. } => return Ok(self.record_cut(*number)?),
            KeyspaceChange::Create { members, .. }
            | KeyspaceChange::Place { members, .. }
            | KeyspaceChange::Move { members, .. } => members.as_slice(),
            KeyspaceChange::MoveWithReadReplicas { voters, read_replicas, .. } => {
                &[&voters[..], read_replicas].concat()
            }
            KeyspaceChange::Member { id, .. } => std::slice::from_ref(id),
            KeyspaceChange::Alter { .. }
            | KeyspaceChange::Settle { .. }
            | KeyspaceChange::Reach { .. }
            | KeyspaceChange::Leave { .. }
            | KeyspaceChange::Adopt { .. }
            | KeyspaceChange::Assign { .. }
            | KeyspaceChange::Finish { .. }
            | KeyspaceChange::Retire { .. }
            | KeyspaceChange::Delete { .. } => &[],
        };
        // Without a table, the members are those of the first configuration, which only consensus knows.
        let table = self.members().clone();
        let unknown = named.iter().find(|id| table.get(**id).is_none());
        if let Some(id) = unknown.filter(|_| !table.is_empty()) {
            return Err(StoreError::MemberNotFound { id: *id }.into());
        }
        let shards = match change {
            KeyspaceChange::Alter { id, .. }
            | KeyspaceChange::Retire { id, .. }
            | KeyspaceChange::Delete { id } => self.keyspaces.groups(*id),
            _one_record => Vec::new(),
        };
        let keyspace = match Arc::make_mut(&mut self.keyspaces).change(change)? {
            Changed::Keyspace(keyspace) => keyspace,
            Changed::Member(id) => {
                self.store_place(id)?;
                return Ok(Answer::Members(table.present().cloned().collect()));
            }
            Changed::Adopted => {
                let adopted = self.keyspaces.adopted.to_be_bytes();
                self.set(&ADOPTED, Some(&adopted))?;
                return Ok(Answer::Keyspace(Box::default()));
            }
        };
        for id in shards.into_iter().skip(1).chain([keyspace.id]) {
            let record = self.keyspaces.get(id).map(encode);
            self.set(&layout::plain(KEYSPACE, &id.to_be_bytes()), record.as_deref())?;
        }
        if matches!(change, KeyspaceChange::Delete { .. }) {
            self.forget_permissions(|id| id == keyspace.id)?;
        }
        let last_id = self.keyspaces.last_id.to_be_bytes();
        self.set(&[KEYSPACE], Some(&last_id))?;
        Ok(Answer::Keyspace(Box::new(keyspace)))
    }

    /// Forgets the place of a member that was removed from the cluster.
    pub(crate) fn forget_place(&mut self, id: u64) -> Result<(), EngineError> {
        if self.keyspaces.places.contains_key(&id) {
            Arc::make_mut(&mut self.keyspaces).places.remove(&id);
            self.store_place(id)?;
        }
        Ok(())
    }

    fn store_place(&mut self, id: u64) -> Result<(), EngineError> {
        let key = [&[KEYSPACE, PLACE][..], &id.to_be_bytes()].concat();
        let record = self.keyspaces.places.get(&id).map(MemberPlace::encode);
        self.set(&key, record.as_deref())
    }
}
