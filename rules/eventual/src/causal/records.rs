//! What a causal replica keeps in its engine, besides the states of keys. A change here needs a new version of the format.

use super::message::{clock, dependencies, put_clock, put_dependencies, put_update, update};
use super::note::Source;
use super::progress::beyond;
use crate::storage::{
    self, COPIED, ELSEWHERE, IDENTITY, LOG, MARKS, MERGING, PRUNED, STATE, SUMMARY, prefixed,
    readable,
};
use crate::wire::{complete, encode_state, put_state, state};
use crate::{KeyState, Value, read_range};
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_causal::{Dependencies, Update};
use quorate_clock::{Dot, HybridStamp, VectorClock};
use quorate_crdt::{Binary, DecodeError, Input};
use quorate_engine::{EngineError, EngineRead};
use quorate_quorum::{KeyRange, Usage};

/// The number of actors from which a summary may leave out those whose writes have all been pruned.
const LONG_FRONTIER: usize = 32;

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
    /// Tells the epoch in which this replica joined. Older builds number its writes with it.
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
    /// The record leaves out the entries that the [`Floor`] has. An older build refuses such a record.
    pub is_short: bool,
}

impl Summary {
    /// An engine that was restored from a backup has keys and no summary. Its keys are counted.
    pub fn read(view: &impl EngineRead) -> Result<Summary, EngineError> {
        let stored = read_record(view, &[SUMMARY], |from| {
            let frontier = clock(from)?;
            let usage = Usage { keys: u64::read_from(from)?, bytes: u64::read_from(from)? };
            let newest = HybridStamp::read_from(from)?;
            let is_short = from.remaining() > 0 && bool::read_from(from)?;
            Ok(Summary { frontier, usage, newest, is_short })
        })?;
        if let Some(mut stored) = stored {
            if stored.is_short {
                stored.frontier.merge(&Floor::read(view)?.pruned);
            }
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
    /// The last write of each actor that is stable and has left the log.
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

/// What a replica knows of earlier actors and of collected tombstones.
#[derive(Clone, Default)]
pub(super) struct Marks {
    /// The writes in the past of the first write of some actor. Whoever has that write has them, too.
    pub covered: VectorClock,
    /// The greatest stamp of a collected tombstone.
    pub collected: HybridStamp,
}

impl Marks {
    pub fn read(view: &impl EngineRead) -> Result<Marks, EngineError> {
        Ok(read_record(view, &[MARKS], Marks::read_from)?.unwrap_or_default())
    }

    pub fn merge(&mut self, other: &Marks) {
        self.covered.merge(&other.covered);
        self.collected = self.collected.max(other.collected);
    }

    pub fn write_to(&self, into: &mut Vec<u8>) {
        put_clock(&self.covered, into);
        self.collected.write_to(into);
    }

    pub fn read_from(from: &mut Input<'_>) -> Result<Marks, DecodeError> {
        Ok(Marks { covered: clock(from)?, collected: HybridStamp::read_from(from)? })
    }
}

/// The source of a finished copy that is not merged yet.
pub(super) fn merging(view: &impl EngineRead) -> Result<Option<Source>, EngineError> {
    read_record(view, &[MERGING], Source::read_from)
}

/// The keys of a copy from `start` on, each with its encoded [`Content`]. The content is empty if the source lacks the key.
pub(super) fn copied<'a>(
    view: &'a impl EngineRead,
    start: &[u8],
) -> impl Iterator<Item = Result<(Bytes, Bytes), EngineError>> + 'a {
    let pairs = view.range(&prefixed(COPIED, start), Some(&[COPIED + 1]));
    pairs.map(|pair| pair.map(|(key, content)| (key.slice(1..), content)))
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

/// The writes of one actor in the log, after the number `after` and up to `last`, each with the bytes that it takes.
pub(super) fn logged_sizes<'a>(
    view: &'a impl EngineRead,
    after: u64,
    last: Dot,
) -> impl Iterator<Item = Result<(Dot, u64), EngineError>> + 'a {
    let behind = |counter| [log_key(Dot { counter, ..last }), vec![0]].concat();
    let range = || view.range(&behind(after), Some(&behind(last.counter)));
    let size = move |(key, update): (Bytes, Bytes)| {
        let counter = key.last_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes));
        (Dot { counter, ..last }, (key.len() + update.len()) as u64)
    };
    (after < last.counter).then(range).into_iter().flatten().map(move |pair| pair.map(size))
}

/// The records from `start` on that all replicas share: everything but the layout, the identity and an unmerged copy.
pub(super) fn shared<'a>(
    view: &'a impl EngineRead,
    start: &[u8],
) -> impl Iterator<Item = Result<(Bytes, Bytes), EngineError>> + 'a {
    let is_own = |pair: &Result<(Bytes, Bytes), _>| matches!(pair, Ok((key, _)) if !is_shared(key));
    view.range(start.min(&[COPIED]), Some(&[COPIED])).filter(move |pair| !is_own(pair))
}

pub(super) fn is_shared(key: &[u8]) -> bool {
    matches!(key.first(), Some(&(STATE | ELSEWHERE | LOG | SUMMARY | PRUNED | MARKS)))
}

fn log_key(dot: Dot) -> Vec<u8> {
    [&[LOG][..], &dot.node.0.to_be_bytes(), &dot.counter.to_be_bytes()].concat()
}

pub(super) fn whole<T>(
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

    /// Returns the bytes that the write takes in the log.
    pub fn log(&mut self, update: &Update) -> u64 {
        let (key, mut value) = (log_key(update.version.dot), Vec::new());
        put_update(update, &mut value);
        self.set(&key, Some(&value));
        (key.len() + value.len()) as u64
    }

    pub fn prune(&mut self, dot: Dot) {
        self.set(&log_key(dot), None);
    }

    /// Each write has this record, so a long frontier leaves out the entries of `pruned`, if that is given.
    pub fn summary(&mut self, summary: &mut Summary, pruned: Option<&VectorClock>) {
        let pruned = pruned.filter(|_| summary.frontier.newest().nth(LONG_FRONTIER).is_some());
        let short = pruned.map(|pruned| beyond(&summary.frontier, pruned));
        summary.is_short = short.is_some();
        self.put(&[SUMMARY], |into| {
            put_clock(short.as_ref().unwrap_or(&summary.frontier), into);
            (summary.usage.keys, summary.usage.bytes).write_to(into);
            summary.newest.write_to(into);
            short.iter().for_each(|_| true.write_to(into));
        });
    }

    pub fn marks(&mut self, marks: &Marks) {
        self.put(&[MARKS], |into| marks.write_to(into));
    }

    pub fn copied(&mut self, key: &[u8], content: Option<&[u8]>) {
        self.set(&prefixed(COPIED, key), content);
    }

    pub fn merging(&mut self, source: Option<&Source>) {
        match source {
            Some(source) => self.put(&[MERGING], |into| source.write_to(into)),
            None => self.set(&[MERGING], None),
        }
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
