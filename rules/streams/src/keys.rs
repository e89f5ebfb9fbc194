//! The keys under `/quorate/streams/`, and the format of their values.
//!
//! Permissions and guards name the keys of [`stream_access`], [`source_access`] and [`group_access`]. The records are under `db/`, where
//! clients need no permission. So a client that may append to a stream cannot damage the log with a put.
//!
//! | key under `db/` | value |
//! |---|---|
//! | `head` | the last position, and how far retention has come |
//! | `e/POSITION` | an event |
//! | `d/ID` | the position, version and fingerprint of the event with this id |
//! | `is/STREAM␀POSITION`, `iy/TYPE␀POSITION`, `it/TAG␀POSITION` | the index; the value is the version of the event |
//! | `s/STREAM` | the last version, and how far retention has come |
//! | `r/STREAM` | the retention; `r/` has that of the whole log |
//! | `x/TIME␀POSITION` | the ids of removed events, which stay known for a while |
//! | `n/STREAM` | the snapshot |
//! | `t/SOURCE` | the tracked position |
//! | `g/GROUP`, `p/GROUP` | a consumer group, and its parked events |
//!
//! A position has 16 hexadecimal digits. A value is one byte with the version of the format, and then a protobuf message.

use crate::Error;
use bytes::Bytes;
use prost::Message;
use quorate_store::{KeyRange, KeyValue};

/// The version of the format of all values.
const FORMAT: u8 = 1;

pub(crate) const EVENT: &str = "e/";
pub(crate) const ID: &str = "d/";
pub(crate) const BY_STREAM: &str = "is/";
pub(crate) const BY_KIND: &str = "iy/";
pub(crate) const BY_TAG: &str = "it/";
pub(crate) const STREAM: &str = "s/";
pub(crate) const RETENTION: &str = "r/";
pub(crate) const REMOVED_IDS: &str = "x/";
pub(crate) const SNAPSHOT: &str = "n/";
pub(crate) const TRACKING: &str = "t/";
pub(crate) const GROUP: &str = "g/";
pub(crate) const PARKED: &str = "p/";

const RECORDS: &str = "/quorate/streams/db/";

/// The key whose permissions and guards apply to a stream. The empty name stands for events without a stream.
pub fn stream_access(stream: &str) -> Bytes {
    ["/quorate/streams/stream/", stream].concat().into()
}

/// The key whose permissions and guards apply to a tracked source.
pub fn source_access(source: &str) -> Bytes {
    ["/quorate/streams/source/", source].concat().into()
}

/// The keys whose permissions and guards apply to a consumer group; the empty name stands for all groups. Each consumer of the group has a
/// key among them, which is attached to its lease.
pub fn group_access(group: &str) -> KeyRange {
    let slash = if group.is_empty() { "" } else { "/" };
    KeyRange::prefix(["/quorate/streams/group/", group, slash].concat())
}

/// The key that every change of the log writes.
pub(crate) fn head() -> Bytes {
    named("head", "")
}

pub(crate) fn named(table: &str, name: &str) -> Bytes {
    [RECORDS, table, name].concat().into()
}

/// The keys of a table whose names start with `prefix` and sort after `after`, if that is given.
pub(crate) fn names(table: &str, prefix: &str, after: Option<&str>) -> KeyRange {
    let all = KeyRange::prefix(named(table, prefix));
    let next = after.map(|after| named(table, &[after, "\0"].concat()));
    KeyRange { key: all.key.max(next.unwrap_or_default()), end: all.end }
}

/// The name in a key of [`named`].
pub(crate) fn name_of(table: &str, key: &Bytes) -> Result<String, Error> {
    let name = String::from_utf8(key[RECORDS.len() + table.len()..].to_vec());
    name.map_err(|_| damaged(key))
}

pub(crate) fn numbered(table: &str, position: u64) -> Bytes {
    at(&[RECORDS, table], position)
}

pub(crate) fn indexed(table: &str, name: &str, position: u64) -> Bytes {
    at(&[RECORDS, table, name, "\0"], position)
}

fn at(parts: &[&str], position: u64) -> Bytes {
    let mut key = Vec::with_capacity(parts.iter().map(|part| part.len()).sum::<usize>() + 16);
    parts.iter().for_each(|part| key.extend_from_slice(part.as_bytes()));
    let digit = |place: u32| b"0123456789abcdef"[(position >> (4 * place)) as usize & 15];
    key.extend((0..16).rev().map(digit));
    key.into()
}

/// The position at the end of a key of [`indexed`].
pub(crate) fn position_of(key: &Bytes) -> Result<u64, Error> {
    let digits = key.last_chunk::<16>().and_then(|digits| str::from_utf8(digits).ok());
    digits.and_then(|digits| u64::from_str_radix(digits, 16).ok()).ok_or_else(|| damaged(key))
}

pub(crate) fn encode(record: &impl Message) -> Bytes {
    let mut value = Vec::with_capacity(1 + record.encoded_len());
    value.push(FORMAT);
    record.encode(&mut value).expect("a vector grows");
    value.into()
}

pub(crate) fn decode<M: Message + Default>(pair: &KeyValue) -> Result<M, Error> {
    if pair.value.first() != Some(&FORMAT) {
        return Err(damaged(&pair.key));
    }
    M::decode(pair.value.slice(1..)).map_err(|_| damaged(&pair.key))
}

pub(crate) fn damaged(key: &Bytes) -> Error {
    Error::Damaged { key: key.clone() }
}
