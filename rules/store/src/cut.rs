//! The newest cut that a group has recorded. `quorate_snapshot::cut` has the rules of cuts.
//!
//! The record is in the space of the consensus configuration. So builds without cuts copy it unread, and a restore deletes it.

use crate::Answer;
use crate::applier::Applier;
use crate::engine::{Engine, EngineError, EngineRead};
use crate::layout::CONFIG;
use crate::view::View;

/// Builds below this level know no cuts.
pub const CUT_LEVEL: u32 = 10;

const KEY: [u8; 2] = [CONFIG, 2];

/// What a reader does with a cut, in the log of group 0. The number tells the readers apart. Members act on it, and the state ignores it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum CutReader {
    /// The reader begins to hold the cut, or renews its hold.
    Holds(u64),
    /// The reader has finished.
    Releases(u64),
}

fn load<R: EngineRead>(engine: &R) -> Result<u64, EngineError> {
    let Some(record) = engine.get(&KEY)? else { return Ok(0) };
    let bytes =
        record[..].try_into().map_err(|_| EngineError("the cut's number is damaged".into()));
    Ok(u64::from_be_bytes(bytes?))
}

impl<E: Engine> Applier<E> {
    /// See [`View::cut`].
    ///
    /// # Errors
    /// When the engine fails.
    pub fn cut(&self) -> Result<u64, EngineError> {
        load(&self.engine)
    }

    pub(crate) fn record_cut(&mut self, number: u64) -> Result<Answer, EngineError> {
        if number > load(&self.engine)? {
            self.set(&KEY, Some(&number.to_be_bytes()))?;
        }
        Ok(Answer::Keyspace(Box::default()))
    }
}

impl<V: EngineRead> View<V> {
    /// The newest cut that this state has recorded; 0 if there is none.
    ///
    /// # Errors
    /// When the engine fails.
    pub fn cut(&self) -> Result<u64, EngineError> {
        load(self.engine())
    }
}
