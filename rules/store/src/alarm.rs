//! Stores alarms in the engine, one empty record per raised alarm, and refuses the commands that an alarm forbids.

use crate::applier::Applier;
use crate::engine::{Engine, EngineError, EngineRead};
use crate::layout::{self, ALARM};
use crate::{Action, Alarm, AlarmKind, Answer, KeyspaceChange, StoreError, touch};
use std::collections::BTreeSet;
use std::sync::Arc;

pub(crate) fn key(alarm: Alarm) -> Vec<u8> {
    let mut key = layout::plain(ALARM, &alarm.member.to_be_bytes());
    key.push(match alarm.kind {
        AlarmKind::NoSpace => 1,
        AlarmKind::Corrupt => 2,
    });
    key
}

pub(crate) fn load<R: EngineRead>(engine: &R) -> Result<BTreeSet<Alarm>, EngineError> {
    let mut alarms = BTreeSet::new();
    for pair in engine.range(&[ALARM], Some(&[ALARM + 1])) {
        let (key, _) = pair?;
        let kind = match (key.len(), key.last()) {
            (10, Some(1)) => AlarmKind::NoSpace,
            (10, Some(2)) => AlarmKind::Corrupt,
            _other => return Err(EngineError("an alarm of an unknown kind".into())),
        };
        alarms.insert(Alarm { member: layout::read_u64(&key, 1), kind });
    }
    Ok(alarms)
}

impl<E: Engine> Applier<E> {
    /// NOSPACE refuses commands that take space; CORRUPT refuses commands on keys and leases
    /// (contract items 36 and 37). As in etcd, alarms are checked before permissions.
    pub(crate) fn check_alarms(&self, action: &Action) -> Result<(), StoreError> {
        if self.alarms.is_empty() {
            return Ok(());
        }
        let (corrupt, takes_space) = match action {
            // Operators must be able to log in and repair the cluster.
            Action::Alarm { .. }
            | Action::Member(_)
            | Action::Auth(_)
            | Action::Downgrade(_)
            | Action::HistoryId(_)
            | Action::Shard(_)
            | Action::AuditCheckpoint { .. } => (false, false),
            Action::Keyspace(change) => (false, matches!(change, KeyspaceChange::Create { .. })),
            Action::LeaseGrant { .. } => (true, true),
            Action::Put(_) | Action::Txn(_) | Action::Once(_) => (true, touch::puts(action)),
            Action::Delete(_)
            | Action::Compact { .. }
            | Action::LeaseRevoke { .. }
            | Action::LeaseCheckpoint { .. }
            | Action::Ids(_)
            | Action::Guard(_) => (true, false),
        };
        self.refuse_by_alarms(corrupt, takes_space)
    }

    /// Refuses what needs a sound state during CORRUPT, and what takes space during NOSPACE.
    pub(crate) fn refuse_by_alarms(
        &self,
        corrupt: bool,
        takes_space: bool,
    ) -> Result<(), StoreError> {
        let raised = |kind: AlarmKind| self.alarms.iter().any(|alarm| alarm.kind == kind);
        if corrupt && raised(AlarmKind::Corrupt) {
            return Err(StoreError::Corrupt);
        }
        if takes_space && raised(AlarmKind::NoSpace) {
            return Err(StoreError::NoSpace);
        }
        Ok(())
    }

    pub(crate) fn alarm(&mut self, raise: bool, alarm: Alarm) -> Result<Answer, EngineError> {
        self.set(&key(alarm), Some(&[][..]).filter(|_| raise))?;
        let alarms = Arc::make_mut(&mut self.alarms);
        let known = if raise {
            alarms.insert(alarm);
            true
        } else {
            alarms.remove(&alarm)
        };
        Ok(Answer::Alarm { alarms: if known { vec![alarm] } else { Vec::new() } })
    }
}
