//! The records of ledgers in the catalogue. A record gives a ledger its name, its id for permissions, and its limits.
//!
//! The replicas of a ledger do not trust its record. They only take its policy as a hint, which proves itself.

use super::{KeyspaceSettings, Keyspaces};
use crate::applier::Applier;
use crate::engine::{Engine, EngineError};
use crate::layout::KEYSPACE;
use crate::reader::ReadError;
use crate::{Answer, StoreError};
use bytes::{Buf, BufMut};
use std::sync::Arc;

/// The most ledgers of a cluster, and of a member. The replicas of a ledger talk to each other also while it is idle.
pub const MAX_LEDGERS: usize = 100;

/// The byte after `KEYSPACE` in the key of a record.
pub(super) const LEDGER: u8 = 2;
const FORMAT: u8 = 1;

/// A ledger in the catalogue.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
#[non_exhaustive]
pub struct LedgerRecord {
    /// The id, which no other keyspace has; 0 in the record that creates a ledger.
    pub id: u64,
    /// The name.
    pub name: String,
    /// How often the record was stored. A change counts only if it has the present version.
    pub version: u64,
    /// The settings. Only `replicas`, `max_bytes`, `max_keys` and `max_requests` are stored.
    pub settings: KeyspaceSettings,
    /// The members in the newest roster, ascending.
    pub members: Vec<u64>,
    /// The group under which these members keep it.
    pub group: u64,
    /// The text of the policy. That of a restored ledger has no roster until the ledger is founded again.
    pub policy: String,
}

impl LedgerRecord {
    /// Its bytes, on disk and in the log.
    pub fn encode(&self) -> Vec<u8> {
        let KeyspaceSettings { replicas, max_bytes, max_keys, max_requests, .. } = self.settings;
        let limits = [replicas.into(), max_bytes, max_keys, max_requests];
        let counts = [self.members.len() as u64, self.name.len() as u64];
        let numbers = [&[self.id, self.version, self.group][..], &limits, &counts, &self.members];
        let mut out = vec![FORMAT];
        numbers.concat().into_iter().for_each(|number| out.put_u64(number));
        [&out, self.name.as_bytes(), self.policy.as_bytes()].concat()
    }

    /// Reads the bytes of [`LedgerRecord::encode`].
    pub fn decode(bytes: &[u8]) -> Option<LedgerRecord> {
        let mut rest = bytes.strip_prefix(&[FORMAT])?;
        let mut numbers =
            |count| Option::<Vec<u64>>::from_iter((0..count).map(|_| rest.try_get_u64().ok()));
        let [id, version, group, replicas, max_bytes, max_keys, max_requests, members, length] =
            numbers(9)?.try_into().ok()?;
        let (members, replicas) = (numbers(members)?, replicas.try_into().ok()?);
        let (name, policy) =
            str::from_utf8(rest).ok()?.split_at_checked(length.try_into().ok()?)?;
        let settings =
            KeyspaceSettings { replicas, max_bytes, max_keys, max_requests, ..Default::default() };
        let (name, policy) = (name.to_owned(), policy.to_owned());
        Some(LedgerRecord { id, name, version, settings, members, group, policy })
    }
}

impl Keyspaces {
    /// All ledgers, by id.
    pub fn ledgers(&self) -> impl Iterator<Item = &LedgerRecord> {
        self.ledgers.values()
    }

    /// The ledger with this name.
    pub fn ledger(&self, name: &str) -> Option<&LedgerRecord> {
        self.ledgers().find(|ledger| ledger.name == name)
    }
}

impl<E: Engine> Applier<E> {
    /// Creates or changes a record. The answer says whether it had the present version.
    pub(crate) fn put_ledger(&mut self, record: &LedgerRecord) -> Result<Answer, ReadError> {
        let (mut record, stored) = (record.clone(), self.keyspaces.ledgers.get(&record.id));
        let succeeded =
            stored.is_none_or(|it| (it.version, &it.name) == (record.version, &record.name));
        if record.id == 0 {
            self.refuse_by_alarms(false, true)?;
            self.keyspaces.check_new_name(&record.name)?;
            if self.keyspaces.ledgers.len() >= MAX_LEDGERS {
                return Err(StoreError::TooManyKeyspaces { limit: MAX_LEDGERS }.into());
            }
            record.id = self.keyspaces.last_id + 1;
        } else if stored.is_none() {
            return Err(StoreError::KeyspaceNotFound { id: record.id }.into());
        }
        if succeeded {
            record.version += 1;
            self.store_ledger(record.id, Some(record))?;
        }
        Ok(Answer::Txn { succeeded, answers: Vec::new() })
    }

    /// Deletes a record, and the permissions in its ledger.
    pub(crate) fn delete_ledger(&mut self, id: u64) -> Result<Answer, ReadError> {
        if !self.keyspaces.ledgers.contains_key(&id) {
            return Err(StoreError::KeyspaceNotFound { id }.into());
        }
        self.store_ledger(id, None)?;
        self.forget_permissions(|keyspace| keyspace == id)?;
        Ok(Answer::Txn { succeeded: true, answers: Vec::new() })
    }

    pub(super) fn store_ledger(
        &mut self,
        id: u64,
        record: Option<LedgerRecord>,
    ) -> Result<(), EngineError> {
        let key = [&[KEYSPACE, LEDGER][..], &id.to_be_bytes()].concat();
        self.set(&key, record.as_ref().map(LedgerRecord::encode).as_deref())?;
        let keyspaces = Arc::make_mut(&mut self.keyspaces);
        keyspaces.ledgers.remove(&id);
        keyspaces.ledgers.extend(record.map(|record| (id, record)));
        keyspaces.last_id = keyspaces.last_id.max(id);
        let last_id = keyspaces.last_id.to_be_bytes();
        self.set(&[KEYSPACE], Some(&last_id))
    }
}
