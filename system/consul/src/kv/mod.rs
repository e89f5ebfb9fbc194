//! Key-value entries: flags, check-and-set, and locks.

pub mod session;

use crate::error::{Error, Result, quoted};
use crate::keys::{self, DELAYED, FORMAT, Found, HELD, KV};
use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::{Buf, Bytes};
use quorate_store::{Draft, KeyRange, KeyValue};
use serde_json::{Value, json};

/// The most bytes of a value, as in Consul.
pub const MAX_VALUE_BYTES: usize = 512 << 10;

/// The most bytes of a key.
pub const MAX_KEY_BYTES: usize = 2048;

/// An entry.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Entry {
    /// The key, without Quorate's prefix.
    pub key: String,
    /// The value.
    pub value: Bytes,
    /// A number that clients store with the value.
    pub flags: u64,
    /// How often the entry was locked.
    pub lock_index: u64,
    /// The session that holds the lock; empty if none does.
    pub session: String,
    /// The revision that created the entry.
    pub create_index: i64,
    /// The revision of the last change.
    pub modify_index: i64,
}

impl Entry {
    /// Reads a stored pair. A value in another format, which a client of another API wrote, is the value of an entry without
    /// flags and lock.
    fn of(pair: &KeyValue) -> Entry {
        let plain = Entry {
            key: keys::name_of(pair, KV),
            value: pair.value.clone(),
            create_index: pair.create_revision,
            modify_index: pair.mod_revision,
            ..Entry::default()
        };
        let decode = |mut rest: Bytes| {
            rest.try_get_u8().ok().filter(|format| *format == FORMAT)?;
            let (flags, lock_index) = (rest.try_get_u64().ok()?, rest.try_get_u64().ok()?);
            let length = usize::from(rest.try_get_u8().ok()?);
            let session = str::from_utf8(rest.get(..length)?).ok()?.to_owned();
            // The session is a part of other keys. With a slash it would name the lock of another entry.
            (!session.contains('/')).then_some(())?;
            Some(Entry { flags, lock_index, session, value: rest.slice(length..), ..plain.clone() })
        };
        decode(pair.value.clone()).unwrap_or(plain)
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let (flags, lock_index) = (self.flags.to_be_bytes(), self.lock_index.to_be_bytes());
        let session = self.session.as_bytes();
        let parts: [&[u8]; 6] =
            [&[FORMAT], &flags, &lock_index, &[session.len() as u8], session, &self.value];
        parts.concat()
    }

    /// The entry in a response.
    pub fn json(&self) -> Value {
        let value = (!self.value.is_empty()).then(|| BASE64_STANDARD.encode(&self.value));
        let mut entry = json!({
            "Key": self.key, "Value": value, "Flags": self.flags, "LockIndex": self.lock_index,
            "CreateIndex": self.create_index, "ModifyIndex": self.modify_index,
        });
        if !self.session.is_empty() {
            entry["Session"] = json!(self.session);
        }
        entry
    }
}

/// The condition of a write, and its effect on the lock.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Mode {
    /// Writes in any case. Locks are advisory, so a lock stays and does not prevent the write.
    Always,
    /// Writes if the entry has this `ModifyIndex`; 0 means that the entry must not exist.
    IfIndex(u64),
    /// Writes if this session gets the lock or holds it.
    Acquire(String),
    /// Writes and releases the lock, if this session holds it.
    Release(String),
}

/// The key of the store that holds an entry.
pub fn stored_key(key: &str) -> String {
    format!("{KV}{key}")
}

/// Checks a key. A prefix may be empty.
pub fn check_key(key: &str, is_prefix: bool) -> Result<()> {
    match key.len() {
        0 if !is_prefix => Err(Error::invalid("the key is missing")),
        0..=MAX_KEY_BYTES => Ok(()),
        bytes => Err(Error::too_large("the key, in bytes,", bytes, MAX_KEY_BYTES)),
    }
}

/// Reads an entry for a transaction.
pub fn get(draft: &mut Draft<'_>, key: &str) -> Result<Option<Entry>> {
    Ok(draft.get(stored_key(key))?.as_ref().map(Entry::of))
}

/// Reads all entries with a prefix for a transaction.
pub fn get_tree(draft: &mut Draft<'_>, prefix: &str) -> Result<Vec<Entry>> {
    Ok(draft.range(&KeyRange::prefix(stored_key(prefix)))?.iter().map(Entry::of).collect())
}

/// Reads one entry, or all entries with a prefix, for a query.
pub fn find(draft: &Draft<'_>, key: &str, is_prefix: bool) -> Result<Found<Vec<Entry>>> {
    let (pairs, index) = keys::find(draft, &stored_key(key), is_prefix)?;
    Ok((pairs.iter().map(Entry::of).collect(), index))
}

/// The keys of sorted entries, each cut after the first separator that follows the prefix.
pub fn list_keys<'a>(entries: &'a [Entry], prefix: &str, separator: &str) -> Vec<&'a str> {
    let cut = |Entry { key, .. }: &'a Entry| {
        let rest = key.get(prefix.len()..).filter(|_| !separator.is_empty());
        let found = rest.and_then(|rest| rest.find(separator));
        found.map_or(key.as_str(), |at| &key[..prefix.len() + at + separator.len()])
    };
    let mut keys: Vec<&str> = entries.iter().map(cut).collect();
    keys.dedup();
    keys
}

/// Writes an entry. Returns false if the condition does not hold. A write that changes nothing keeps the `ModifyIndex`.
pub fn put(
    draft: &mut Draft<'_>,
    key: &str,
    value: Bytes,
    flags: u64,
    mode: &Mode,
) -> Result<bool> {
    check_key(key, false)?;
    if value.len() > MAX_VALUE_BYTES {
        return Err(Error::too_large("the value, in bytes,", value.len(), MAX_VALUE_BYTES));
    }
    let old = get(draft, key)?;
    let mut new = Entry { key: key.to_owned(), value, flags, ..old.clone().unwrap_or_default() };
    match mode {
        Mode::Always => {}
        Mode::IfIndex(index) if has_index(old.as_ref().map(|old| old.modify_index), *index) => {}
        Mode::IfIndex(_) => return Ok(false),
        Mode::Acquire(id) | Mode::Release(id) if id.is_empty() => {
            return Err(Error::conflict("missing session: a lock needs the id of a session"));
        }
        Mode::Acquire(id) => {
            if !session::is_valid(draft, id)? {
                let id = quoted(id);
                return Err(Error::conflict(format!("invalid session {id}: create a new one")));
            }
            if new.session != *id {
                if !new.session.is_empty() || draft.get(format!("{DELAYED}{key}"))?.is_some() {
                    return Ok(false);
                }
                (new.session, new.lock_index) = (id.clone(), new.lock_index.saturating_add(1));
                draft.put(format!("{HELD}{id}/{key}"), vec![FORMAT], 0);
            }
        }
        Mode::Release(id) if new.session == *id => {
            new.session.clear();
            draft.delete(format!("{HELD}{id}/{key}"));
        }
        Mode::Release(_) => return Ok(false),
    }
    if old.as_ref() != Some(&new) {
        // A lock can be released on a full disk.
        let has_grown = old.is_none_or(|old| old.value.len() < new.value.len());
        match matches!(mode, Mode::Release(_)) && !has_grown {
            true => draft.put_for_deletion(stored_key(key), new.encode(), 0),
            false => draft.put(stored_key(key), new.encode(), 0),
        }
    }
    Ok(true)
}

/// The rule of check-and-set: the index 0 matches only a record that does not exist.
pub(crate) fn has_index(modify_index: Option<i64>, index: u64) -> bool {
    modify_index.map_or(index == 0, |own| index != 0 && own as u64 == index)
}

/// Deletes an entry. With `index`, returns false if the entry exists and has another `ModifyIndex`.
pub fn delete(draft: &mut Draft<'_>, key: &str, index: Option<u64>) -> Result<bool> {
    check_key(key, false)?;
    let Some(entry) = get(draft, key)? else { return Ok(true) };
    let is_allowed = index.is_none_or(|index| has_index(Some(entry.modify_index), index));
    if is_allowed {
        remove(draft, &entry);
    }
    Ok(is_allowed)
}

/// Deletes all entries with a prefix.
pub fn delete_tree(draft: &mut Draft<'_>, prefix: &str) -> Result<()> {
    get_tree(draft, prefix)?.iter().for_each(|entry| remove(draft, entry));
    Ok(())
}

pub(crate) fn remove(draft: &mut Draft<'_>, Entry { key, session, .. }: &Entry) {
    if !session.is_empty() {
        draft.delete(format!("{HELD}{session}/{key}"));
    }
    keys::remove(draft, stored_key(key));
}
