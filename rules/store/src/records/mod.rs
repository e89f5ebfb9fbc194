//! Keeps the records of services out of operations on a user's keys.
//!
//! Services store their records in keys under `/quorate/`. A single key, or a range within `/quorate/`, *names* the records in it and
//! reaches them. Any other range only *spans* records, and behaves as if they did not exist. Semaphores, barriers and latches are keys of
//! their clients and no records. No service runs in a shard, so a shard has no records.
//!
//! | operation | how it leaves records out |
//! |---|---|
//! | a read | [`View::for_user`], [`View::read_user_txn`] |
//! | a watch | [`Cursor::for_user`](crate::Cursor::for_user) |
//! | a write | [`split`] replaces each range by its parts between the records, and [`join`] makes one answer of theirs |
//!
//! The log has only the parts, so members of all releases apply such a write alike.
//!
//! No write removes the head of the event log, even one that names it: the head keeps the positions of events from repeating.

mod read;
mod write;

pub use write::{join, must_split, spare_log_head, split};

use crate::{EngineRead, KeyRange, View};
use bytes::Bytes;

const fn between(key: &'static [u8], end: &'static [u8]) -> KeyRange {
    KeyRange { key: Bytes::from_static(key), end: Bytes::from_static(end) }
}

/// A range names records if it lies within this one.
static ROOT: KeyRange = between(b"/quorate/", b"/quorate0");

/// The records of each service, in ascending order.
static RECORDS: [KeyRange; 4] = [
    between(b"/quorate/config/", b"/quorate/config0"),
    between(b"/quorate/consul/", b"/quorate/consul0"),
    between(b"/quorate/services/", b"/quorate/services0"),
    between(b"/quorate/streams/", b"/quorate/streams0"),
];

/// True for a key that belongs to a service.
pub fn is_record(key: &[u8]) -> bool {
    key.starts_with(&ROOT.key) && RECORDS.iter().any(|records| records.contains(key))
}

/// True if the keys with this prefix name the records among them.
pub fn is_named_by(prefix: &[u8]) -> bool {
    prefix.starts_with(&ROOT.key)
}

/// True if a range can contain records that it does not name.
pub fn spans(range: &KeyRange) -> bool {
    !range.is_single()
        && !range.is_within(&ROOT)
        && RECORDS.iter().any(|records| records.overlaps(range))
}

/// The parts of a range around some holes, which are ascending. Neither the range nor a hole is a single key.
fn around(range: &KeyRange, holes: &[KeyRange]) -> Vec<KeyRange> {
    let (mut parts, mut rest) = (Vec::new(), range.clone());
    for hole in holes.iter().filter(|hole| hole.overlaps(range)) {
        let key = std::mem::replace(&mut rest.key, hole.end.clone());
        parts.push(KeyRange { key, end: hole.key.clone() });
    }
    parts.push(rest);
    parts.retain(|part| !part.is_empty());
    parts
}

impl<V: EngineRead> View<V> {
    /// True if this state can have records.
    pub(crate) fn has_services(&self) -> bool {
        !self.shard().has_map()
    }
}
