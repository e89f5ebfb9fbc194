//! Sessions, which hold locks.
//!
//! A session is valid while its key under [`VALID`] exists. The end of the session's lease deletes that key, and so does
//! [`invalidate`]. An invalid session gets no further lock. [`release`] then frees its locks, in several transactions if they
//! are many, and deletes the session. Any member can continue these steps after a crash.
//!
//! The right to use sessions also allows writing their records as plain keys, but a record decides what happens to the entries of other
//! users. So a record counts only as it was written together with its key under [`VALID`], on which users need no right. Any other record
//! is damaged, and ends its session with the default settings.

use crate::error::{Error, Result, quoted};
use crate::fields::Fields;
use crate::keys::{self, DELAYED, FORMAT, Found, HELD, SESSION, VALID};
use crate::kv::{self, Entry};
use bytes::Bytes;
use quorate_discovery::{MEMBER_CHECK, Status, catalogue};
use quorate_store::{Draft, KeyRange, KeyValue};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::Duration;

const DEFAULT_LOCK_DELAY: Duration = Duration::from_secs(15);
const MAX_LOCK_DELAY: Duration = Duration::from_secs(60);
const MIN_TTL: Duration = Duration::from_secs(1);
const MAX_TTL: Duration = Duration::from_secs(86_400);

/// The most bytes of a stored session.
const MAX_BYTES: usize = 16 << 10;

/// A transaction of [`release`] takes no further lock once it has about this many bytes.
const RELEASE_BYTES: usize = 256 << 10;

/// A session, as it is stored.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Session {
    /// A UUID.
    #[serde(skip)]
    pub id: String,
    /// The revision that created the session.
    #[serde(skip)]
    pub created: i64,
    /// The node whose deregistration ends the session.
    pub node: String,
    /// How long the locks of an ended session cannot be acquired.
    pub lock_delay_ms: u64,
    name: String,
    /// The end of the session deletes its entries, and does not only unlock them.
    deletes: bool,
    /// The time to live as the client wrote it; empty for none.
    ttl: String,
    node_checks: Vec<String>,
    service_checks: Vec<String>,
}

impl Session {
    /// Reads the body of a request. `node` is the default node.
    pub fn parse(id: String, fields: Fields<'_>, node: &str) -> Result<Session> {
        let deletes = match fields.text("Behavior")?.as_str() {
            "" | "release" => false,
            "delete" => true,
            other => {
                let other = quoted(other);
                return Err(Error::invalid(format!(
                    "Behavior is {other}: expected release or delete"
                )));
            }
        };
        let lock_delay = match fields.get("LockDelay").and_then(Value::as_u64) {
            // Consul reads a small number as seconds.
            Some(seconds @ ..1000) => Duration::from_secs(seconds),
            _ => fields.duration("LockDelay")?.unwrap_or(DEFAULT_LOCK_DELAY),
        };
        let lists = ["NodeChecks", "Checks"];
        let mut node_checks = Vec::new();
        for list in lists {
            node_checks.extend(fields.read::<Vec<String>>(list)?);
        }
        if lists.iter().all(|list| fields.get(list).is_none()) {
            node_checks.push(MEMBER_CHECK.to_owned());
        }
        let service_checks = fields.objects("ServiceChecks")?.into_iter();
        let session = Session {
            id,
            created: 0,
            node: Some(fields.text("Node")?).filter(|own| !own.is_empty()).unwrap_or(node.into()),
            lock_delay_ms: lock_delay.min(MAX_LOCK_DELAY).as_millis() as u64,
            name: fields.text("Name")?,
            deletes,
            ttl: fields.text("TTL")?,
            node_checks,
            service_checks: service_checks.map(|it| it.required("ID")).collect::<Result<_>>()?,
        };
        let ttl = fields.duration("TTL")?.filter(|ttl| !ttl.is_zero());
        if ttl.is_some_and(|ttl| !(MIN_TTL..=MAX_TTL).contains(&ttl)) {
            return Err(Error::invalid(format!(
                "TTL is {}: expected 1s to 24h",
                quoted(&session.ttl)
            )));
        }
        match keys::encode(&session).len() {
            ..=MAX_BYTES => Ok(session),
            bytes => Err(Error::too_large("the session, in bytes,", bytes, MAX_BYTES)),
        }
    }

    /// Reads a stored pair; `None` for a foreign, damaged or rewritten value.
    pub fn decode(pair: &KeyValue) -> Option<Session> {
        let (id, created) = (keys::name_of(pair, SESSION), pair.create_revision);
        (is_id(&id) && pair.version <= 1 && pair.value.len() <= MAX_BYTES).then_some(())?;
        Some(Session { id, created, ..keys::decode(&pair.value)? })
    }

    /// The seconds of the session's lease; `None` if it needs no lease. Consul ends a session after twice its TTL, and clients
    /// such as Patroni count on that.
    pub fn lease_seconds(&self) -> Option<i64> {
        let ttl = quorate_flags::value::duration(&self.ttl).filter(|ttl| !ttl.is_zero())?;
        Some((2.0 * ttl.as_secs_f64()).ceil() as i64)
    }

    fn checks(&self) -> impl Iterator<Item = &String> {
        self.node_checks.iter().chain(&self.service_checks)
    }

    /// The keys of the catalogue that the session depends on. It ends when one is deleted or is a critical check.
    pub fn dependencies(&self) -> Vec<Bytes> {
        let checks = self.checks().map(|id| quorate_discovery::keys::check(&self.node, id));
        checks.chain([quorate_discovery::keys::node(&self.node)]).collect()
    }

    /// Why the node or a check does not allow the session; `None` if they do.
    pub fn obstacle(&self, draft: &mut Draft<'_>) -> Result<Option<String>> {
        let node = quoted(&self.node);
        if catalogue::node(draft, &self.node)?.is_none() {
            return Ok(Some(format!("the node {node} is not in the catalog")));
        }
        for id in self.checks() {
            let state = match catalogue::check(draft, &self.node, id)? {
                None => "missing",
                Some(check) if check.status == Status::Critical => "critical",
                Some(_) => continue,
            };
            return Ok(Some(format!("the check {} of the node {node} is {state}", quoted(id))));
        }
        Ok(None)
    }

    /// The session in a response.
    pub fn json(&self) -> Value {
        let service_checks: Vec<_> =
            self.service_checks.iter().map(|id| json!({"ID": id})).collect();
        json!({
            "ID": self.id, "Name": self.name, "Node": self.node, "TTL": self.ttl,
            "LockDelay": self.lock_delay_ms.saturating_mul(1_000_000),
            "Behavior": if self.deletes { "delete" } else { "release" },
            "NodeChecks": self.node_checks,
            "ServiceChecks": (!service_checks.is_empty()).then_some(service_checks),
            "CreateIndex": self.created, "ModifyIndex": self.created,
        })
    }
}

fn is_id(id: &str) -> bool {
    id.len() == 36 && id.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-')
}

/// The key of the store that holds a session.
pub fn stored_key(id: &str) -> String {
    format!("{SESSION}{id}")
}

/// Stores a session that ends with `lease`, unless that is 0.
pub fn create(draft: &mut Draft<'_>, session: &Session, lease: i64) -> Result<()> {
    if let Some(obstacle) = session.obstacle(draft)? {
        return Err(Error::conflict(format!("the session cannot be created: {obstacle}")));
    }
    draft.put(stored_key(&session.id), keys::encode(session), 0);
    draft.put(format!("{VALID}{}", session.id), vec![FORMAT], lease);
    Ok(())
}

/// Reads a session, which may be invalid already.
pub fn get(draft: &mut Draft<'_>, id: &str) -> Result<Option<Session>> {
    Ok(draft.get(stored_key(id))?.as_ref().and_then(Session::decode))
}

/// Reads the session with this id for a query, or all sessions if the id is empty.
pub fn find(draft: &Draft<'_>, id: &str) -> Result<Found<Vec<Session>>> {
    let (pairs, index) = keys::find(draft, &stored_key(id), id.is_empty())?;
    Ok((pairs.iter().filter_map(Session::decode).collect(), index))
}

/// The lease of a valid session, 0 if it has none; `None` if the session is not valid.
pub fn lease(draft: &mut Draft<'_>, id: &str) -> Result<Option<i64>> {
    let pair = if is_id(id) { draft.get(format!("{VALID}{id}"))? } else { None };
    Ok(pair.map(|pair| pair.lease))
}

/// Whether a session may acquire locks.
pub fn is_valid(draft: &mut Draft<'_>, id: &str) -> Result<bool> {
    let pair = if is_id(id) { draft.get(format!("{VALID}{id}"))? } else { None };
    let Some(valid) = pair else { return Ok(false) };
    Ok(get(draft, id)?.is_some_and(|session| session.created == valid.create_revision))
}

fn held_by(id: &str) -> String {
    format!("{HELD}{id}/")
}

/// Reads a session in order to end it. If its record is damaged or deleted and other keys remain, the session has the default settings.
pub fn remains(draft: &mut Draft<'_>, id: &str) -> Result<Option<Session>> {
    let pair = draft.get(stored_key(id))?;
    if !is_id(id) {
        return Ok(None);
    }
    // A lock needs the original record. So a record that is not older than all locks was deleted and created again.
    let held = draft.peek(&KeyRange::prefix(held_by(id)))?;
    let is_original = |session: &Session| {
        held.iter().all(|lock| lock.create_revision == 0 || session.created < lock.create_revision)
    };
    if let Some(session) = pair.as_ref().and_then(Session::decode).filter(is_original) {
        return Ok(Some(session));
    }
    let is_left = pair.is_some() || lease(draft, id)?.is_some() || !held.is_empty();
    let lock_delay_ms = DEFAULT_LOCK_DELAY.as_millis() as u64;
    Ok(is_left.then(|| Session { id: id.to_owned(), lock_delay_ms, ..Session::default() }))
}

/// The ids of the sessions whose records are damaged or deleted.
pub fn damaged(draft: &Draft<'_>) -> Result<BTreeSet<String>> {
    let records = draft.peek(&KeyRange::prefix(SESSION))?;
    let mut ids: BTreeSet<_> = records.iter().map(|pair| keys::name_of(pair, SESSION)).collect();
    ids.extend(draft.peek(&KeyRange::prefix(VALID))?.iter().map(|pair| keys::name_of(pair, VALID)));
    for session in records.iter().filter_map(Session::decode) {
        ids.remove(&session.id);
    }
    ids.retain(|id| is_id(id));
    Ok(ids)
}

/// Makes a session invalid. Returns the session if it holds locks: [`release`] must follow. Otherwise the session is deleted.
pub fn invalidate(draft: &mut Draft<'_>, id: &str) -> Result<Option<Session>> {
    let Some(session) = remains(draft, id)? else { return Ok(None) };
    if lease(draft, id)?.is_some() {
        draft.delete(format!("{VALID}{id}"));
    }
    let held = KeyRange::prefix(held_by(id));
    // Only an empty range becomes a condition of the commit: a full one would add a compare for each lock.
    if !draft.peek(&held)?.is_empty() || !draft.range(&held)?.is_empty() {
        return Ok(Some(session));
    }
    keys::remove(draft, stored_key(id));
    Ok(None)
}

/// Frees locks of an invalid session. They cannot be acquired until `delay_lease` ends, unless that is 0. Returns true when no
/// lock is left and the session is deleted.
pub fn release(draft: &mut Draft<'_>, id: &str, delay_lease: i64) -> Result<bool> {
    let Some(session) = remains(draft, id)? else { return Ok(true) };
    let (prefix, mut bytes) = (held_by(id), 0);
    for held in draft.peek(&KeyRange::prefix(prefix.clone()))? {
        if bytes > RELEASE_BYTES {
            return Ok(false);
        }
        let key = keys::name_of(&held, &prefix);
        bytes += 5 * held.key.len();
        draft.delete(held.key);
        let Some(entry) = kv::get(draft, &key)?.filter(|entry| entry.session == id) else {
            continue;
        };
        if delay_lease != 0 {
            draft.put_for_deletion(format!("{DELAYED}{key}"), vec![FORMAT], delay_lease);
        }
        if session.deletes {
            kv::remove(draft, &entry);
        } else {
            bytes += entry.value.len();
            let unlocked = Entry { session: String::new(), ..entry };
            draft.put_for_deletion(kv::stored_key(&key), unlocked.encode(), 0);
        }
    }
    keys::remove(draft, stored_key(id));
    Ok(true)
}
