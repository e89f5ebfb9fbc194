//! The history id, which tells a restored cluster from the cluster that wrote the backup, and from every other restore.
//!
//! All members restore the same file without talking to each other, so a restore can only record that the cluster needs an id.
//! Each member then proposes a random one, and the first proposal in the log counts.
//!
//! The record is in the space of the consensus configuration. Builds without history ids copy it in snapshots and backups,
//! count it in their fingerprints, and delete it in a restore.

use crate::Answer;
use crate::applier::Applier;
use crate::engine::{Engine, EngineError, EngineRead};
use crate::layout::CONFIG;
use crate::view::View;

/// Builds below this level cannot read the command that chooses a history id.
pub const HISTORY_ID_LEVEL: u32 = 9;

const KEY: [u8; 2] = [CONFIG, 1];

/// What the state of group 0 says about the cluster's history.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HistoryId {
    /// The cluster was not restored.
    Original,
    /// The cluster was restored, and its members have not chosen an id yet.
    Undecided,
    /// The cluster was restored, and has this id.
    Chosen(u64),
}

fn load<R: EngineRead>(engine: &R) -> Result<HistoryId, EngineError> {
    let Some(record) = engine.get(&KEY)? else { return Ok(HistoryId::Original) };
    if record.is_empty() {
        return Ok(HistoryId::Undecided);
    }
    let bytes = record[..].try_into().map_err(|_| EngineError("the history id is damaged".into()));
    Ok(HistoryId::Chosen(u64::from_be_bytes(bytes?)))
}

impl<E: Engine> Applier<E> {
    /// Records that this state was restored. Call it after [`Applier::restore_keyspaces`], which deletes the record.
    ///
    /// # Errors
    /// When the engine fails.
    pub fn begin_new_history(&mut self) -> Result<(), EngineError> {
        self.set(&KEY, Some(&[]))
    }

    pub(crate) fn choose_history_id(&mut self, id: u64) -> Result<Answer, EngineError> {
        if load(&self.engine)? == HistoryId::Undecided {
            self.set(&KEY, Some(&id.to_be_bytes()))?;
        }
        Ok(Answer::HistoryId)
    }
}

impl<V: EngineRead> View<V> {
    /// The history id.
    ///
    /// # Errors
    /// When the engine fails.
    pub fn history_id(&self) -> Result<HistoryId, EngineError> {
        load(self.engine())
    }
}
