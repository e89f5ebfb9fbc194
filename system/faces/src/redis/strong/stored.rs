//! How the values of Redis are stored as values and leases of etcd.
//!
//! A string is stored as it is. A set or hash is [`MARK`], a letter for the type, and the entries, each after its length. A string that begins with
//! the mark is stored in that form too, so that no string reads back as a set.
//!
//! A key that expires has a lease of its own, which deletes it. Leases count whole seconds and grow longer at elections, so the exact time is in
//! the id of the lease: a set sign bit, 43 bits of milliseconds since 1970, and 20 bits of a checksum. Members never choose negative ids for other
//! leases. The checksum tells these ids from negative ones that a client has chosen.

use crate::redis::writes;
use bytes::{Buf, BufMut, Bytes};
use quorate_host::eventual::{Expiry, Kind, Operation, Value};
use quorate_store::{Checksum, KeyValue};
use std::time::Duration;

/// Begins a value that is no plain string. The last byte is the version of the format.
const MARK: &[u8] = b"\xff\0redis\x01";

const CHECK_BITS: u32 = 20;
const CHECK_MASK: u64 = (1 << CHECK_BITS) - 1;

/// The latest expiry time in milliseconds, in the year 2248.
const LATEST: u64 = (1 << (63 - CHECK_BITS)) - 1;

/// The number of lease ids for one key and one time. Other keys may have taken some of them.
const IDS: u64 = 32;

/// The bytes that are stored for a value; `None` if the value is absent.
pub fn encode(value: &Value, now: Duration) -> Option<Bytes> {
    let (letter, parts): (u8, Vec<Bytes>) = match value.kind(now)? {
        Kind::Text => match value.text(now).ok()?? {
            text if text.starts_with(MARK) => (b't', vec![text]),
            text => return Some(text),
        },
        Kind::Set => (b's', value.members(now).ok()?.cloned().collect()),
        Kind::Hash => {
            (b'h', value.fields(now).ok()?.flat_map(|(name, text)| [name.clone(), text]).collect())
        }
    };
    let mut bytes = [MARK, &[letter]].concat();
    for part in parts {
        bytes.put_u32(part.len() as u32);
        bytes.put(part);
    }
    Some(bytes.into())
}

/// The type of a stored value, and the operation that creates the value. Bytes that [`encode`] did not write are a string.
pub fn decode(bytes: &Bytes) -> (Kind, Operation) {
    let text = |text: &Bytes| (Kind::Text, writes::put(text.clone(), Expiry::Never));
    match split(bytes) {
        Some((b't', parts)) if parts.len() == 1 => text(&parts[0]),
        Some((b's', parts)) => (Kind::Set, Operation::AddMembers(parts)),
        Some((b'h', parts)) if parts.len().is_multiple_of(2) => {
            let fields = parts.chunks(2).map(|pair| (pair[0].clone(), pair[1].clone())).collect();
            (Kind::Hash, Operation::PutFields { fields, only_new: false })
        }
        _ => text(bytes),
    }
}

/// The letter and the entries of a marked value, which has at least one entry.
fn split(bytes: &Bytes) -> Option<(u8, Vec<Bytes>)> {
    let mut rest = bytes.slice_ref(bytes.strip_prefix(MARK)?);
    let (letter, mut parts) = (rest.try_get_u8().ok()?, Vec::new());
    while parts.is_empty() || !rest.is_empty() {
        let length = rest.try_get_u32().ok()? as usize;
        parts.push((length <= rest.len()).then(|| rest.split_to(length))?);
    }
    Some((letter, parts))
}

/// The ids that the lease of a key may have if the key expires at this time of day.
pub fn lease_ids(key: &[u8], at: Duration) -> impl Iterator<Item = i64> + use<> {
    let millis = at.as_millis().min(LATEST.into()) as u64;
    let mut sum = Checksum::new(millis);
    sum.bytes(key);
    let (high, sum) = ((1 << 63) | (millis << CHECK_BITS), sum.finish());
    // An odd step of the key's own keeps the ids of different keys from forming runs.
    let step = (sum >> 32) | 1;
    (0..IDS).map(move |at| (high | (sum.wrapping_add(at * step) & CHECK_MASK)) as i64)
}

/// The time of day when a key expires, if a Redis client has set one.
pub fn expiry(pair: &KeyValue) -> Option<Duration> {
    let at = Duration::from_millis((pair.lease as u64 >> CHECK_BITS) & LATEST);
    (pair.lease < 0 && lease_ids(&pair.key, at).any(|id| id == pair.lease)).then_some(at)
}

/// True for a key that has expired, although its lease has not ended yet.
pub fn is_expired(pair: &KeyValue, now: Duration) -> bool {
    expiry(pair).is_some_and(|at| at <= now)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn damaged_collections_are_strings() {
        let hash = Bytes::from_static(b"\xff\0redis\x01h\0\0\0\x01f\0\0\0\x02vw");
        let fields = vec![("f".into(), "vw".into())];
        assert_eq!(decode(&hash), (Kind::Hash, Operation::PutFields { fields, only_new: false }));
        for cut in (0..hash.len()).map(|length| hash.slice(..length)) {
            assert_eq!(decode(&cut), (Kind::Text, writes::put(cut, Expiry::Never)));
        }
    }

    #[test]
    fn a_lease_id_tells_the_expiry_of_its_own_key() {
        let at = Duration::from_millis(1_800_000_000_123);
        let of = |key: &'static str, lease| {
            expiry(&KeyValue { key: key.into(), lease, ..KeyValue::default() })
        };
        for id in lease_ids(b"lock", at) {
            assert_eq!((of("lock", id), of("other", id)), (Some(at), None));
            assert_eq!(of("lock", id & i64::MAX), None);
        }
    }
}
