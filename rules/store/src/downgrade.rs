//! Downgrade to an older build: members write nothing that the older build cannot read.
//!
//! Builds have a *level*, a number that grows with every extension of the log's contents, and a
//! cluster only writes what its level allows. A downgrade lowers the level of the cluster to that
//! of the older build, before any member runs that build. The state only stores the downgrade. The
//! members, which know the builds, decide whether one may begin and when it is complete.

use crate::applier::Applier;
use crate::engine::{Engine, EngineError, EngineRead};
use crate::layout::{DOWNGRADE, read_u32};
use crate::reader::ReadError;
use crate::view::View;
use crate::{Answer, StoreError};
use bytes::Bytes;

/// Builds below this level cannot read a state with keyspaces.
pub const KEYSPACE_LEVEL: u32 = 4;
/// Builds below this level cannot read a state with moved keyspaces or with places of members.
pub(crate) const PLACE_LEVEL: u32 = 5;
/// Builds below this level cannot read eventual keyspaces.
pub const EVENTUAL_LEVEL: u32 = 6;
/// Builds below this level cannot read eventual keyspaces with a layout, with limits or with a rule for conflicts.
pub const PARTITION_LEVEL: u32 = 7;
/// Builds below this level cannot read causal keyspaces.
pub const CAUSAL_LEVEL: u32 = 9;

/// Builds below this level cannot read permissions in other keyspaces than the default one.
pub const RIGHTS_LEVEL: u32 = 5;

/// A downgrade that is under way.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Downgrade {
    /// The level of the older build.
    pub level: u32,
    /// The version of the older build, as the request gave it.
    pub version: Bytes,
}

pub(crate) fn load<R: EngineRead>(engine: &R) -> Result<Option<Downgrade>, EngineError> {
    let Some(record) = engine.get(&[DOWNGRADE])? else { return Ok(None) };
    if record.len() < 4 {
        return Err(EngineError("the record of a downgrade is too short".into()));
    }
    Ok(Some(Downgrade { level: read_u32(&record, 0), version: record.slice(4..) }))
}

impl<E: Engine> Applier<E> {
    /// Begins a downgrade, or ends the current one.
    pub(crate) fn change_downgrade(
        &mut self,
        change: Option<&Downgrade>,
    ) -> Result<Answer, ReadError> {
        if let Some(Downgrade { level, .. }) = change {
            self.keyspaces.check_level(*level)?;
            if *level < crate::IDS_LEVEL && crate::ids::stored(&self.engine)?.is_some() {
                return Err(StoreError::IdsUsed.into());
            }
        }
        if let Some(Downgrade { level, .. }) = change
            && *level < RIGHTS_LEVEL
            && self.auth.elsewhere().next().is_some()
        {
            return Err(StoreError::KeyspaceRightsUsed.into());
        }
        match (change, load(&self.engine)?) {
            (Some(_), Some(_)) => return Err(StoreError::DowngradeInProcess.into()),
            (None, None) => return Err(StoreError::NoDowngrade.into()),
            (Some(Downgrade { level, version }), None) => {
                let record = [&level.to_be_bytes()[..], version].concat();
                self.set(&[DOWNGRADE], Some(&record))?;
            }
            (None, Some(_)) => self.set(&[DOWNGRADE], None)?,
        }
        Ok(Answer::Downgrade)
    }
}

impl<V: EngineRead> View<V> {
    /// The current downgrade, if there is one.
    ///
    /// # Errors
    /// When the engine fails.
    pub fn downgrade(&self) -> Result<Option<Downgrade>, EngineError> {
        load(self.engine())
    }
}
