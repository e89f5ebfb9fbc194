//! The table of worker numbers for unique ids, as a record in the state of group 0.
//!
//! The table is no key, so no client can delete it. A restore from a backup keeps it.

use crate::applier::Applier;
use crate::engine::{Engine, EngineError, EngineRead};
use crate::layout::IDS;
use crate::reader::ReadError;
use crate::view::View;
use crate::{Answer, StoreError};
use quorate_ids::{Change, Layout, Workers};
use std::time::Duration;

/// How far ahead of its clock a member reserves the time of ids.
pub const ID_WINDOW: Duration = Duration::from_secs(3);

/// Builds below this level cannot read the table.
pub const IDS_LEVEL: u32 = 8;

/// A change of the table.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum IdsChange {
    /// Chooses the layout, which is possible until the first worker number is leased.
    Layout(Layout),
    /// Leases a worker number, or reserves more time for one.
    Worker(Change),
}

impl IdsChange {
    /// The change as bytes.
    pub fn encode(&self) -> Vec<u8> {
        match self {
            IdsChange::Layout(layout) => layout.encode(),
            IdsChange::Worker(change) => change.encode(),
        }
    }

    /// Reads the bytes of [`IdsChange::encode`].
    pub fn decode(bytes: &[u8]) -> Option<IdsChange> {
        Change::decode(bytes)
            .map(IdsChange::Worker)
            .or(Layout::decode(bytes).map(IdsChange::Layout))
    }
}

/// The stored table; `None` if the cluster has not used ids.
pub(crate) fn stored<R: EngineRead>(engine: &R) -> Result<Option<Workers>, EngineError> {
    let broken = || EngineError("the table of worker numbers for ids cannot be read".into());
    engine.get(&[IDS])?.map(|record| Workers::decode(&record).ok_or_else(broken)).transpose()
}

fn load<R: EngineRead>(engine: &R) -> Result<Workers, EngineError> {
    Ok(stored(engine)?.unwrap_or_else(|| Workers::new(Layout::TWITTER, ID_WINDOW)))
}

impl<E: Engine> Applier<E> {
    pub(crate) fn change_ids(&mut self, change: &IdsChange) -> Result<Answer, ReadError> {
        let mut workers = load(&self.engine)?;
        let grant = match change {
            IdsChange::Layout(layout) if *layout == workers.layout() => None,
            IdsChange::Layout(_) if workers.is_used() => return Err(StoreError::IdsIssued.into()),
            IdsChange::Layout(layout) => {
                workers = Workers::new(*layout, ID_WINDOW);
                None
            }
            IdsChange::Worker(change) => Some(workers.apply(change).map_err(StoreError::Ids)?),
        };
        self.set(&[IDS], Some(&workers.encode()))?;
        Ok(Answer::Ids(grant.map(Box::new)))
    }
}

impl<V: EngineRead> View<V> {
    /// The table of worker numbers, with the layout of ids.
    ///
    /// # Errors
    /// When the engine fails.
    pub fn id_workers(&self) -> Result<Workers, EngineError> {
        load(self.engine())
    }
}
