//! Pages of stored keys, for moves and for backups.

use crate::serial::{self, SerialChange, read_acceptor};
use crate::{KeyState, Value, storage, wire};
use bytes::Bytes;
use quorate_crdt::{Binary, DecodeError, Input};
use quorate_engine::{Engine, EngineError, EngineRead};
use quorate_paxos::Ballot;
use quorate_paxos::registers::{self, Register};
use quorate_quorum::{Digest, KeyRange, Write};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// The most keys of a page.
const KEYS: usize = 1_000;
/// A page ends after the key that brings it to this size.
const BYTES: usize = 1 << 20;

/// The first plain or serial keys that one replica has in a range, with tombstones.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Page {
    /// The keys, each with its record as the engine has it.
    pub(crate) records: Vec<(Bytes, Bytes)>,
    /// The first key that did not fit.
    pub(crate) rest: Option<Bytes>,
}

impl fmt::Debug for Page {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.records.iter().map(|(key, _)| key)).finish()
    }
}

/// What a replica has of one key.
pub(crate) enum Record {
    Plain(KeyState<Value>),
    Serial(Ballot, Register<SerialChange>),
}

impl Record {
    fn decode(bytes: &Bytes, is_serial: bool) -> Result<Record, DecodeError> {
        if !is_serial {
            return wire::decode_state(bytes).map(Record::Plain);
        }
        let accepted = read_acceptor(None, Some(bytes))?.accepted().cloned();
        let (ballot, register) = accepted.ok_or(DecodeError::NotCanonical)?;
        Ok(Record::Serial(ballot, register))
    }

    fn merge(&mut self, other: Record) {
        match (&mut *self, &other) {
            (Record::Plain(state), Record::Plain(other)) => state.merge(other),
            (Record::Serial(known, _), Record::Serial(ballot, _)) if *known < *ballot => {
                *self = other
            }
            (Record::Plain(_) | Record::Serial(..), _) => {}
        }
    }

    /// The entry of a backup; `None` for a deleted key. The ballots of a restored keyspace begin anew.
    fn entry(self, key: Bytes) -> Option<Vec<u8>> {
        match self {
            Record::Plain(state) => {
                (!state.is_tombstone()).then(|| wire::encode_write(&Write::State(key, state)))
            }
            Record::Serial(_, register) => {
                let register =
                    Register::from_parts(Some(register.value()?.clone()), BTreeMap::new(), 0);
                Some(serial::encode_write(&registers::Write::Accepted(key, Ballot::ZERO, register)))
            }
        }
    }
}

impl Page {
    /// Reads the first page of a range in a published view.
    ///
    /// # Errors
    /// The engine cannot be read.
    pub(crate) fn read(
        view: &impl EngineRead,
        range: &KeyRange,
        is_serial: bool,
    ) -> Result<Page, EngineError> {
        let (mut records, mut bytes) = (Vec::new(), 0);
        for pair in storage::records(view, range, is_serial) {
            let (key, record) = pair?;
            if records.len() == KEYS || bytes >= BYTES {
                return Ok(Page { records, rest: Some(key) });
            }
            bytes += key.len() + record.len();
            records.push((key, record));
        }
        Ok(Page { records, rest: None })
    }

    pub(crate) fn hash(&self) -> u64 {
        Digest::of(&self.records)
    }

    pub(crate) fn decode(&self, is_serial: bool) -> Result<Vec<(Bytes, Record)>, DecodeError> {
        let decode =
            |(key, bytes): &(Bytes, Bytes)| Ok((key.clone(), Record::decode(bytes, is_serial)?));
        self.records.iter().map(decode).collect()
    }
}

/// Merges the pages that several replicas returned for one range into the entries of a backup, by key. Also returns the first key that not all pages cover.
///
/// # Errors
/// [`DecodeError`] says what is wrong with a page.
pub fn export(
    pages: &[Page],
    is_serial: bool,
) -> Result<(BTreeMap<Bytes, Bytes>, Option<Bytes>), DecodeError> {
    let rest = pages.iter().filter_map(|page| page.rest.clone()).min();
    let mut merged: BTreeMap<Bytes, Record> = BTreeMap::new();
    for page in pages {
        for (key, record) in page.decode(is_serial)? {
            match merged.get_mut(&key) {
                _ if rest.as_ref().is_some_and(|rest| key >= rest) => {}
                Some(known) => known.merge(record),
                None => drop(merged.insert(key, record)),
            }
        }
    }
    let entries = merged
        .into_iter()
        .filter_map(|(key, record)| Some((key.clone(), record.entry(key)?.into())));
    Ok((entries.collect(), rest))
}

/// Puts an entry of a backup into the engine of a new replica.
///
/// # Errors
/// The entry does not come from [`export`].
pub fn import(engine: &mut impl Engine, entry: &Bytes) -> Result<(), DecodeError> {
    decode_entry(entry)?;
    storage::apply(engine, entry)
}

/// The position of an entry in a backup. The entries that [`export`] returns, first the plain and then the serial ones, have ascending positions.
///
/// # Errors
/// As [`import`].
pub fn entry_position(entry: &Bytes) -> Result<Bytes, DecodeError> {
    let from = &mut Input::shared(entry);
    let is_serial = from.take(1)? == [storage::ACCEPTED_ENTRY];
    Ok(storage::prefixed(u8::from(is_serial), &Bytes::read_from(from)?).into())
}

/// The hashed key of an entry in a backup, and its value at a time of day.
///
/// # Errors
/// As [`import`].
pub fn entry_value(entry: &Bytes, now: Duration) -> Result<(Bytes, Option<Value>), DecodeError> {
    Ok(match decode_entry(entry)? {
        (key, Record::Plain(state)) => (key, state.value(now).map(Cow::into_owned)),
        (key, Record::Serial(_, register)) => (key, register.value().cloned()),
    })
}

fn decode_entry(entry: &Bytes) -> Result<(Bytes, Record), DecodeError> {
    let from = &mut Input::shared(entry);
    if from.take(1)? == [storage::ACCEPTED_ENTRY] {
        let key = Bytes::read_from(from)?;
        return Ok((key, Record::decode(&entry.slice(entry.len() - from.remaining()..), true)?));
    }
    match wire::decode_write(entry)? {
        Write::State(key, state) => Ok((key, Record::Plain(state))),
        _ => Err(DecodeError::NotCanonical),
    }
}
