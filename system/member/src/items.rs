//! Ranges of keys and items, as the messages of `quorate.v1` have them.

use crate::errors;
use bytes::Bytes;
use quorate_host::eventual::{Kind, Value};
use quorate_store::KeyRange;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::item::Collection;
use std::time::Duration;
use tonic::Status;

/// The range that has exactly the wanted keys.
pub fn key_range(keys: Option<pb::Keys>) -> Result<KeyRange, Status> {
    let pb::Keys { key, prefix, start, end } = keys.unwrap_or_default();
    if !key.is_empty() {
        let is_wanted = key.starts_with(&prefix) && key >= start && (end.is_empty() || key < end);
        return if is_wanted { Ok(KeyRange::single(key)) } else { Err(errors::no_keys()) };
    }
    let mut range = KeyRange::prefix(prefix);
    range.key = range.key.max(start);
    if !end.is_empty() && (range.is_unbounded() || end < range.end) {
        if end[..] == [0] {
            // No key is before this one. As the end of a range it would mean that there is no end.
            return Err(errors::no_keys());
        }
        range.end = end;
    }
    if range.is_empty() { Err(errors::no_keys()) } else { Ok(range) }
}

/// A key with its value; `None` if the value reads as absent.
pub fn leaderless_item(key: Bytes, value: &Value, now: Duration) -> Option<pb::Item> {
    let mut item = pb::Item { key, ..pb::Item::default() };
    match value.kind(now)? {
        Kind::Text => match (value.flag(now), value.text(now)) {
            (Some(is_enabled), _) => item.collection = Some(Collection::Flag(is_enabled)),
            (None, Ok(text)) => item.value = text?,
            (None, Err(_)) => {
                let values = value.siblings(now);
                item.collection = Some(Collection::Siblings(pb::Siblings { values }));
            }
        },
        Kind::Set => {
            let members = value.members(now).ok()?.cloned().collect();
            item.collection = Some(Collection::Members(pb::Members { members }));
        }
        Kind::Hash => {
            let fields = value.fields(now).ok()?;
            let fields = fields.map(|(name, value)| pb::Field { name: name.clone(), value });
            item.collection = Some(Collection::Fields(pb::Fields { fields: fields.collect() }));
        }
    }
    // Rounded up, because 0 means that the value stays.
    let left = value.expiry(now).map(|at| at.saturating_sub(now).as_millis() + 1);
    item.expires_after_ms = left.map_or(0, |left| u64::try_from(left).unwrap_or(u64::MAX));
    Some(item)
}
