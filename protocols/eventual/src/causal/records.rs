//! What a causal replica keeps in its engine, besides the states of keys. A change here needs a new version of the format.

use super::message::{clock, dependencies, put_clock, put_dependencies, put_update, update};
use crate::storage::{self, ELSEWHERE, IDENTITY, LOG, PRUNED, STATE, SUMMARY, prefixed, readable};
use crate::wire::{complete, encode_state, put_state, state};
use crate::{KeyState, Value, read_range};
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_causal::{Dependencies, Update};
use quorate_clock::{Dot, HybridStamp, VectorClock};
use quorate_crdt::{Binary, DecodeError, Input};
use quorate_engine::{EngineError, EngineRead};
use quorate_quorum::{KeyRange, Usage};

/// What a write does to its key: the value of an [`Update`].
pub(super) struct Content {
    /// The state that is merged into the key.
    pub delta: KeyState<Value>,
    /// What the writer had seen in other keyspaces.
    pub elsewhere: Dependencies,
}

impl Content {
    pub fn encode(&self) -> Bytes {
        let mut bytes = Vec::new();
        put_state(&self.delta, &mut bytes);
        put_dependencies(&self.elsewhere, &mut bytes);
        bytes.into()
    }

    pub fn decode(bytes: &Bytes) -> Result<Content, DecodeError> {
        whole(bytes, |from| Ok(Content { delta: state(from)?, elsewhere: dependencies(from)? }))
    }
}

/// Who a replica is. No other replica copies this record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Identity {
    /// Numbers the writes of this replica.
    pub actor: NodeId,
    /// False until a joining replica has copied the state of another one.
    pub is_complete: bool,
    /// The epoch in which this replica leaves and takes no more writes.
    pub sealed: Option<u64>,
}

impl Identity {
    pub fn read(view: &impl EngineRead) -> Result<Option<Identity>, EngineError> {
        read_record(view, &[IDENTITY], |from| {
            let (actor, is_complete) = (NodeId(u64::read_from(from)?), bool::read_from(from)?);
            Ok(Identity { actor, is_complete, sealed: Option::read_from(from)? })
        })
    }
}

/// Describes all writes that a replica has.
#[derive(Default)]
pub(super) struct Summary {
    pub frontier: VectorClock,
    pub usage: Usage,
    /// The greatest stamp.
    pub newest: HybridStamp,
}

impl Summary {
    /// An engine that was restored from a backup has keys and no summary. Its keys are counted.
    pub fn read(view: &impl EngineRead) -> Result<Summary, EngineError> {
        let stored = read_record(view, &[SUMMARY], |from| {
            let frontier = clock(from)?;
            let usage = Usage { keys: u64::read_from(from)?, bytes: u64::read_from(from)? };
            Ok(Summary { frontier, usage, newest: HybridStamp::read_from(from)? })
        })?;
        if let Some(stored) = stored {
            return Ok(stored);
        }
        read_range(view, &KeyRange::default()).try_fold(Summary::default(), |sum, pair| {
            let (key, state) = pair?;
            let usage = sum.usage.plus(Usage::of(&key, Some(&state)));
            Ok(Summary { usage, newest: sum.newest.max(state.newest()), ..sum })
        })
    }
}

/// What a replica has forgotten.
#[derive(Default)]
pub(super) struct Floor {
    /// The last write of each actor that has left the log.
    pub pruned: VectorClock,
    /// The dependencies of collected tombstones in other keyspaces.
    pub collected: Dependencies,
}

impl Floor {
    pub fn read(view: &impl EngineRead) -> Result<Floor, EngineError> {
        let decode = |from: &mut Input<'_>| {
            Ok(Floor { pruned: clock(from)?, collected: dependencies(from)? })
        };
        Ok(read_record(view, &[PRUNED], decode)?.unwrap_or_default())
    }
}

/// The dependencies of a key in other keyspaces.
pub(super) fn elsewhere(view: &impl EngineRead, key: &[u8]) -> Result<Dependencies, EngineError> {
    Ok(read_record(view, &prefixed(ELSEWHERE, key), dependencies)?.unwrap_or_default())
}

pub(super) fn has_elsewhere(view: &impl EngineRead) -> bool {
    view.range(&[ELSEWHERE], Some(&[ELSEWHERE + 1])).next().is_some()
}

/// A write in the log.
pub(super) fn logged(view: &impl EngineRead, dot: Dot) -> Result<Option<Update>, EngineError> {
    read_record(view, &log_key(dot), update)
}

/// The records from `start` on that all replicas share: everything but the layout and the identity.
pub(super) fn shared<'a>(
    view: &'a impl EngineRead,
    start: &[u8],
) -> impl Iterator<Item = Result<(Bytes, Bytes), EngineError>> + 'a {
    let is_own = |pair: &Result<(Bytes, Bytes), _>| matches!(pair, Ok((key, _)) if !is_shared(key));
    view.range(start, None).filter(move |pair| !is_own(pair))
}

pub(super) fn is_shared(key: &[u8]) -> bool {
    matches!(key.first(), Some(&(STATE | ELSEWHERE | LOG | SUMMARY | PRUNED)))
}

fn log_key(dot: Dot) -> Vec<u8> {
    [&[LOG][..], &dot.node.0.to_be_bytes(), &dot.counter.to_be_bytes()].concat()
}

fn whole<T>(
    bytes: &Bytes,
    decode: impl FnOnce(&mut Input<'_>) -> Result<T, DecodeError>,
) -> Result<T, DecodeError> {
    let from = &mut Input::shared(bytes);
    let decoded = decode(from)?;
    complete(from, decoded)
}

fn read_record<T>(
    view: &impl EngineRead,
    key: &[u8],
    decode: impl FnOnce(&mut Input<'_>) -> Result<T, DecodeError>,
) -> Result<Option<T>, EngineError> {
    view.get(key)?.map(|bytes| readable(whole(&bytes, decode))).transpose()
}

/// An entry of the journal that writes and deletes several records at once.
pub(super) struct Records(Vec<u8>);

impl Default for Records {
    fn default() -> Records {
        let mut entry = Vec::with_capacity(256);
        entry.push(storage::RECORDS_ENTRY);
        Records(entry)
    }
}

impl Records {
    /// Writes a record, or deletes it.
    pub fn set(&mut self, key: &[u8], value: Option<&[u8]>) {
        storage::put_record(key, value, &mut self.0);
    }

    fn put(&mut self, key: &[u8], encode: impl FnOnce(&mut Vec<u8>)) {
        let mut value = Vec::new();
        encode(&mut value);
        self.set(key, Some(&value));
    }

    pub fn state(&mut self, key: &[u8], state: Option<&KeyState<Value>>) {
        self.set(&prefixed(STATE, key), state.map(encode_state).as_deref());
    }

    pub fn elsewhere(&mut self, key: &[u8], elsewhere: &Dependencies) {
        match elsewhere.is_empty() {
            true => self.set(&prefixed(ELSEWHERE, key), None),
            false => self.put(&prefixed(ELSEWHERE, key), |into| put_dependencies(elsewhere, into)),
        }
    }

    pub fn log(&mut self, update: &Update) {
        self.put(&log_key(update.version.dot), |into| put_update(update, into));
    }

    pub fn prune(&mut self, dot: Dot) {
        self.set(&log_key(dot), None);
    }

    pub fn summary(&mut self, summary: &Summary) {
        self.put(&[SUMMARY], |into| {
            put_clock(&summary.frontier, into);
            (summary.usage.keys, summary.usage.bytes).write_to(into);
            summary.newest.write_to(into);
        });
    }

    pub fn floor(&mut self, pruned: &VectorClock, collected: &Dependencies) {
        self.put(&[PRUNED], |into| {
            put_clock(pruned, into);
            put_dependencies(collected, into);
        });
    }

    pub fn identity(&mut self, identity: Identity) {
        self.put(&[IDENTITY], |into| {
            (identity.actor.0, identity.is_complete).write_to(into);
            identity.sealed.write_to(into);
        });
    }

    pub fn entry(self) -> Vec<u8> {
        self.0
    }
}
