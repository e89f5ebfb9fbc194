//! The keys of the records, and the index of a range of them.
//!
//! The index of a result is the revision of its last change. A deleted key has no revision, so a deletion writes a tombstone.
//! [`forget_tombstones`] replaces all tombstones by one key, the floor, whose revision is a lower bound for every index that
//! depends on tombstones. So all members compute the same index, and it never falls.

use crate::error::Result;
use quorate_store::{Delete, Draft, KeyRange, KeyValue, Put, Txn, TxnOp};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The prefix of all keys.
const ROOT: &str = "/quorate/consul/";
/// The prefix of the key-value entries.
pub const KV: &str = "/quorate/consul/kv/";
/// The prefix of the sessions.
pub const SESSION: &str = "/quorate/consul/session/";
/// The prefix of a key for each valid session. The key is attached to the session's lease.
pub const VALID: &str = "/quorate/consul/valid/";
/// The prefix of a key `SESSION/KEY` for each lock that a session holds.
pub const HELD: &str = "/quorate/consul/held/";
/// The prefix of a key for each entry in its lock delay. A lease removes the key.
pub const DELAYED: &str = "/quorate/consul/delayed/";
/// The prefix of the events.
pub const EVENT: &str = "/quorate/consul/event/";
/// The prefix of the tombstones.
pub const DELETED: &str = "/quorate/consul/deleted/";
/// The key whose revision replaces the forgotten tombstones.
const FLOOR: &str = "/quorate/consul/floor";

/// The first byte of every record: the version of its format.
pub(crate) const FORMAT: u8 = 1;

/// A result with its index, which is at least 1.
pub type Found<T> = (T, i64);

fn tombstone(key: &str) -> String {
    format!("{DELETED}{}", key.strip_prefix(ROOT).unwrap_or(key))
}

/// The range of one key, or of all keys with this prefix.
pub fn range(key: &str, is_prefix: bool) -> KeyRange {
    let key = key.to_owned();
    if is_prefix { KeyRange::prefix(key) } else { KeyRange::single(key) }
}

/// Deletes a key and writes its tombstone.
pub(crate) fn remove(draft: &mut Draft<'_>, key: String) {
    draft.put_for_deletion(tombstone(&key), vec![FORMAT], 0);
    draft.delete(key);
}

/// Reads one key, or all keys with this prefix.
pub(crate) fn find(draft: &Draft<'_>, key: &str, is_prefix: bool) -> Result<Found<Vec<KeyValue>>> {
    let value = draft.peek(&range(key, is_prefix))?;
    let mut deletions = Vec::new();
    if is_prefix || value.is_empty() {
        deletions = draft.peek(&range(&tombstone(key), is_prefix))?;
        deletions.extend(draft.peek(&KeyRange::single(FLOOR))?);
    }
    let index = value.iter().chain(&deletions).map(|pair| pair.mod_revision).fold(1, i64::max);
    Ok((value, index))
}

/// A transaction that replaces all tombstones by the floor. It also deletes `range`, which needs no tombstones then.
pub fn forget_tombstones(range: Option<KeyRange>) -> Txn {
    let delete = |range| TxnOp::Delete(Delete { range, prev_kv: false });
    let floor = Put { key: FLOOR.into(), value: vec![FORMAT].into(), ..Put::default() };
    let deletes = range.into_iter().chain([KeyRange::prefix(DELETED)]).map(delete);
    let success = deletes.chain([TxnOp::Put(floor)]).collect();
    Txn { compares: Vec::new(), success, failure: Vec::new() }
}

/// The bytes of a record that is stored as JSON.
pub(crate) fn encode(record: &impl Serialize) -> Vec<u8> {
    let mut bytes = vec![FORMAT];
    serde_json::to_writer(&mut bytes, record).expect("records have only text as keys");
    bytes
}

/// The record in these bytes; `None` for a foreign or damaged value.
pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    serde_json::from_slice(bytes.strip_prefix(&[FORMAT])?).ok()
}

/// The part of a stored key after its prefix.
pub fn name_of(pair: &KeyValue, prefix: &str) -> String {
    String::from_utf8_lossy(pair.key.get(prefix.len()..).unwrap_or_default()).into_owned()
}

/// Writes 128 bits as a UUID.
pub fn uuid(bits: u128) -> String {
    let hex = format!("{bits:032x}");
    [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-")
}
