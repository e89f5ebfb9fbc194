//! Keeps the plain and the serial keys of a replica in one storage engine.

use crate::serial::{SerialChange, read_acceptor, read_ballot};
use crate::wire::{decode_state, put_bytes};
use crate::{Bytes, HybridStamp, Value};
use quorate_base::NodeId;
use quorate_crdt::{Binary, DecodeError, Input};
use quorate_engine::{Engine, EngineError, EngineRead};
use quorate_paxos::registers::{self, Register};
use quorate_paxos::{Acceptor, Ballot};
use quorate_quorum::{Key, KeyRange, KeyState, Storage, Write};
use quorate_ring::Layout;
use std::cell::{Cell, RefCell, RefMut};
use std::collections::BTreeSet;
use std::rc::Rc;

// The first byte of each key in the engine.
pub(crate) const STATE: u8 = 1;
const HINT: u8 = 2;
const FLOOR: u8 = 3;
/// What was accepted last for a serial key.
const REGISTER: u8 = 4;
/// The newest promise for a serial key.
const PROMISE: u8 = 5;
const BALLOT_FLOOR: u8 = 6;
const LAYOUT: u8 = 7;
// Only causal replicas have the next kinds: see `causal/records.rs`.
pub(crate) const ELSEWHERE: u8 = 8;
pub(crate) const LOG: u8 = 9;
pub(crate) const SUMMARY: u8 = 10;
pub(crate) const PRUNED: u8 = 11;
pub(crate) const IDENTITY: u8 = 12;
pub(crate) const MARKS: u8 = 13;
pub(crate) const COPIED: u8 = 14;
pub(crate) const MERGING: u8 = 15;

/// The first byte of a journal entry with the state of a serial key.
pub(crate) const ACCEPTED_ENTRY: u8 = 7;
/// The first byte of a journal entry with a layout.
const LAYOUT_ENTRY: u8 = 10;
/// The first byte of a journal entry with several records of the engine: see [`put_record`].
pub(crate) const RECORDS_ENTRY: u8 = 11;

/// Reads the state of a plain key in a published view.
///
/// # Errors
/// The engine cannot be read, or has something else.
pub fn read(view: &impl EngineRead, key: &[u8]) -> Result<Option<KeyState<Value>>, EngineError> {
    view.get(&prefixed(STATE, key))?.map(|bytes| readable(decode_state(&bytes))).transpose()
}

/// Reads the plain keys of a range in a published view.
///
/// # Errors
/// As [`read`].
pub fn read_range<'a>(
    view: &'a impl EngineRead,
    range: &KeyRange,
) -> impl Iterator<Item = Found> + 'a {
    within(view, STATE, range).map(|pair| {
        let (key, state) = pair?;
        Ok((key, readable(decode_state(&state))?))
    })
}

/// Reads the serial keys of a range in a published view: their registers, as this replica has accepted them last.
///
/// # Errors
/// As [`read`].
pub fn read_registers<'a>(
    view: &'a impl EngineRead,
    range: &KeyRange,
) -> impl Iterator<Item = Result<(Bytes, Register<SerialChange>), EngineError>> + 'a {
    within(view, REGISTER, range).filter_map(|pair| {
        let read = |(key, register): (Bytes, Bytes)| {
            let acceptor = readable(read_acceptor(None, Some(&register)))?;
            Ok(acceptor.accepted().map(|(_, register)| (key, register.clone())))
        };
        pair.and_then(read).transpose()
    })
}

/// A key with its state, or the error of reading it.
type Found = Result<(Key, KeyState<Value>), EngineError>;

/// Reads the serial or the plain keys of a range.
///
/// # Errors
/// As [`read`].
pub fn read_all<'a>(
    view: &'a impl EngineRead,
    range: &KeyRange,
    is_serial: bool,
) -> Box<dyn Iterator<Item = Found> + 'a> {
    if !is_serial {
        return Box::new(read_range(view, range));
    }
    let state = |register: Register<SerialChange>| {
        KeyState::written(HybridStamp::default(), register.value().cloned())
    };
    let registers = read_registers(view, range);
    Box::new(registers.map(move |pair| pair.map(|(key, register)| (key, state(register)))))
}

/// The undecoded records of the serial or the plain keys of a range.
pub(crate) fn records<'a>(
    view: &'a impl EngineRead,
    range: &KeyRange,
    is_serial: bool,
) -> impl Iterator<Item = Result<(Bytes, Bytes), EngineError>> + 'a {
    within(view, if is_serial { REGISTER } else { STATE }, range)
}

/// The first keys of a range of which anything is stored, each with `true` if it is serial.
pub(crate) fn first_keys(
    view: &impl EngineRead,
    range: &KeyRange,
    most: usize,
) -> Result<Vec<(Bytes, bool)>, EngineError> {
    let mut keys = BTreeSet::new();
    for kind in [STATE, REGISTER, PROMISE] {
        for pair in within(view, kind, range).take(most) {
            keys.insert((pair?.0, kind != STATE));
        }
    }
    Ok(keys.into_iter().take(most).collect())
}

/// The pairs of one kind in a range, without the first byte of their keys.
fn within<'a>(
    view: &'a impl EngineRead,
    kind: u8,
    range: &KeyRange,
) -> impl Iterator<Item = Result<(Bytes, Bytes), EngineError>> + 'a {
    let end = match &range.end {
        Some(end) => prefixed(kind, end.max(&range.start)),
        None => vec![kind + 1],
    };
    let pairs = view.range(&prefixed(kind, &range.start), Some(&end));
    pairs.map(|pair| pair.map(|(key, value)| (key.slice(1..), value)))
}

pub(crate) fn prefixed(kind: u8, key: &[u8]) -> Vec<u8> {
    [&[kind], key].concat()
}

fn hint(owner: u64, key: &[u8]) -> Vec<u8> {
    [&[HINT], &owner.to_be_bytes()[..], key].concat()
}

pub(crate) fn readable<T>(read: Result<T, DecodeError>) -> Result<T, EngineError> {
    read.map_err(|error| EngineError(format!("a record of a leaderless keyspace: {error}")))
}

/// The journal entry that stores a layout.
pub(crate) fn layout_entry(layout: &Layout) -> Vec<u8> {
    prefixed(LAYOUT_ENTRY, &layout.encode())
}

/// Appends a record to a [`RECORDS_ENTRY`]. A record without a value is deleted.
pub(crate) fn put_record(key: &[u8], value: Option<&[u8]>, entry: &mut Vec<u8>) {
    put_bytes(key, entry);
    value.is_some().write_to(entry);
    value.into_iter().for_each(|value| put_bytes(value, entry));
}

/// Applies an entry of the journal to an engine.
pub(crate) fn apply(engine: &mut impl Engine, entry: &Bytes) -> Result<(), DecodeError> {
    let from = &mut Input::shared(entry);
    match from.take(1)?[0] {
        1 => {
            let (key, state) = (Bytes::read_from(from)?, Bytes::read_from(from)?);
            engine.put(&prefixed(STATE, &key), &state);
        }
        2 => {
            let owner = u64::from_le_bytes(from.take(8)?.try_into().expect("eight bytes"));
            let (key, state) = (Bytes::read_from(from)?, Bytes::read_from(from)?);
            engine.put(&hint(owner, &key), &state);
        }
        3 => {
            let owner = u64::from_le_bytes(from.take(8)?.try_into().expect("eight bytes"));
            engine.delete(&hint(owner, &Bytes::read_from(from)?));
        }
        4 => engine.put(&[FLOOR], from.take(from.remaining())?),
        5 => engine.delete(&prefixed(STATE, &Bytes::read_from(from)?)),
        6 => {
            let key = Bytes::read_from(from)?;
            engine.put(&prefixed(PROMISE, &key), from.take(from.remaining())?);
        }
        ACCEPTED_ENTRY => {
            let key = Bytes::read_from(from)?;
            engine.put(&prefixed(REGISTER, &key), from.take(from.remaining())?);
        }
        8 => engine.put(&[BALLOT_FLOOR], from.take(from.remaining())?),
        9 => {
            let key = Bytes::read_from(from)?;
            engine.delete(&prefixed(REGISTER, &key));
            engine.delete(&prefixed(PROMISE, &key));
        }
        LAYOUT_ENTRY => engine.put(&[LAYOUT], from.take(from.remaining())?),
        RECORDS_ENTRY => {
            while from.remaining() > 0 {
                let key = Bytes::read_from(from)?;
                match bool::read_from(from)? {
                    true => engine.put(&key, &Bytes::read_from(from)?),
                    false => engine.delete(&key),
                }
            }
        }
        other => {
            let (found, expected) = (vec![other], (1..=RECORDS_ENTRY).collect());
            return Err(DecodeError::OtherType { found, expected });
        }
    }
    Ok(())
}

/// The engine of a replica. The mark of each batch is the number of the last entry of the journal in it.
pub struct Store<E: Engine> {
    engine: RefCell<E>,
    view: RefCell<E::View>,
    applied: Cell<u64>,
    failure: RefCell<Option<EngineError>>,
}

impl<E: Engine> Store<E> {
    /// An engine with all entries of the journal up to `applied`.
    pub(crate) fn open(mut engine: E, applied: u64) -> Result<Store<E>, EngineError> {
        let view = RefCell::new(engine.publish(applied)?);
        let (engine, applied) = (RefCell::new(engine), Cell::new(applied));
        Ok(Store { engine, view, applied, failure: RefCell::default() })
    }

    /// Applies the next entry of the journal, which is durable.
    pub(crate) fn apply(&self, entry: &Bytes) -> Result<(), DecodeError> {
        apply(&mut *self.engine.borrow_mut(), entry)?;
        self.applied.set(self.applied.get() + 1);
        Ok(())
    }

    /// Everything that was applied so far becomes visible.
    pub(crate) fn publish(&self) {
        let published = self.engine.borrow_mut().publish(self.applied.get());
        if let Some(view) = self.checked(published) {
            *self.view.borrow_mut() = view;
        }
    }

    /// The hints and the floor in the engine, for [`Node::resume`](quorate_quorum::Node::resume).
    pub(crate) fn hints_and_floor(&self) -> Result<Vec<Write<Value>>, EngineError> {
        let broken = || EngineError("a hint or the floor cannot be read".into());
        let write = |pair: Result<(Bytes, Bytes), EngineError>| {
            let (key, value) = pair?;
            if key[0] == FLOOR {
                let stamp = HybridStamp::read_from(&mut Input::new(&value));
                return Ok(Write::Floor(stamp.map_err(|_| broken())?));
            }
            let owner = key.get(1..9).and_then(|owner| owner.try_into().ok());
            let owner = NodeId(u64::from_be_bytes(owner.ok_or_else(broken)?));
            Ok(Write::Hint(owner, key.slice(9..), readable(decode_state(&value))?))
        };
        self.view().range(&[HINT], Some(&[FLOOR + 1])).map(write).collect()
    }

    /// The greatest ballot that was promised for erased serial keys.
    pub(crate) fn ballot_floor(&self) -> Result<Ballot, EngineError> {
        let floor = self.view().get(&[BALLOT_FLOOR])?;
        readable(floor.map_or(Ok(Ballot::ZERO), |bytes| read_ballot(&bytes)))
    }

    /// The layout that the replica adopted last.
    pub(crate) fn layout(&self) -> Result<Option<Layout>, EngineError> {
        let decode =
            |bytes: Bytes| readable(Layout::decode(&bytes).ok_or(DecodeError::NotCanonical));
        self.view().get(&[LAYOUT])?.map(decode).transpose()
    }

    /// True if the replica has serial keys.
    pub(crate) fn has_serial_keys(&self) -> bool {
        self.view().range(&[REGISTER], Some(&[REGISTER + 1])).next().is_some()
    }

    /// The number of the last entry that was applied.
    pub fn applied(&self) -> u64 {
        self.applied.get()
    }

    /// The newest published state.
    pub fn view(&self) -> E::View {
        self.view.borrow().clone()
    }

    /// The engine, to request a sync and to learn what is durable. The journal need not keep those entries.
    pub fn engine(&self) -> RefMut<'_, E> {
        self.engine.borrow_mut()
    }

    /// The first error of the engine. What the replica returned since may be wrong, so it must not be carried out.
    pub fn failure(&self) -> Option<EngineError> {
        self.failure.borrow().clone()
    }

    /// Remembers an error as the [failure](Store::failure).
    pub(crate) fn checked<T>(&self, result: Result<T, EngineError>) -> Option<T> {
        result.map_err(|error| self.failure.borrow_mut().get_or_insert(error).clone()).ok()
    }
}

/// The plain keys in the engine. [`Replica`](crate::Replica) applies their writes.
pub(crate) struct PlainKeys<E: Engine> {
    store: Rc<Store<E>>,
    view: E::View,
}

impl<E: Engine> PlainKeys<E> {
    pub fn new(store: Rc<Store<E>>) -> PlainKeys<E> {
        PlainKeys { view: store.view(), store }
    }
}

/// Reads see the newest published state. The node has everything newer in memory.
impl<E: Engine> Storage<Value> for PlainKeys<E> {
    fn get(&self, key: &[u8]) -> Option<KeyState<Value>> {
        self.store.checked(read(&self.view, key)).flatten()
    }

    fn within<'a>(
        &'a self,
        range: &KeyRange,
    ) -> Box<dyn Iterator<Item = (Key, KeyState<Value>)> + 'a> {
        Box::new(read_range(&self.view, range).map_while(|pair| self.store.checked(pair)))
    }

    fn apply(&mut self, _write: &Write<Value>) {}

    fn publish(&mut self) {
        self.view = self.store.view();
    }
}

/// The serial keys in the engine. [`Replica`](crate::Replica) applies their writes.
pub(crate) struct SerialKeys<E: Engine>(pub Rc<Store<E>>);

impl<E: Engine> registers::Storage<SerialChange> for SerialKeys<E> {
    fn get(&self, key: &[u8]) -> Option<Acceptor<Register<SerialChange>>> {
        let view = self.0.view.borrow();
        let read = || {
            let accepted = view.get(&prefixed(REGISTER, key))?;
            let promised = view.get(&prefixed(PROMISE, key))?;
            let is_known = accepted.is_some() || promised.is_some();
            let acceptor = readable(read_acceptor(promised.as_ref(), accepted.as_ref()))?;
            Ok(is_known.then_some(acceptor))
        };
        self.0.checked(read()).flatten()
    }

    fn apply(&mut self, _write: &registers::Write<SerialChange>) {}
}
