//! Commands about all keys of a strong keyspace. Each command reads one view, in the order of the keys. Only a pattern that
//! begins with `/quorate/` finds records of services.

use super::{MAX_BYTES, check_size, draft, not_applied, stored};
use crate::redis::collections::dice;
use crate::redis::reads;
use crate::redis::rights::Rights;
use crate::redis::strong::Transactions;
use crate::redis::walk::Walk;
use bytes::Bytes;
use quorate_host::View;
use quorate_host::eventual::time_of_day;
use quorate_member::errors;
use quorate_member::errors::{settled, unreadable};
use quorate_member::service::Service;
use quorate_resp::{Reply, ScanOptions, glob, slot};
use quorate_store::touch::Right;
use quorate_store::{Action, AuthError, Delete, KeyRange, KeyValue, records};
use std::collections::VecDeque;
use tonic::Status;

/// The most keys and bytes that are read before other clients get a turn.
const STEP: (usize, usize) = (1_000, 1 << 20);

/// The most bytes of the cursors of a keyspace, and what a cursor costs besides its key.
const CURSOR_BYTES: (usize, usize) = (4 << 20, 64);

/// The keys at which the newest cursors of `SCAN` continue. Clients take only numbers as cursors, and a key does not fit into one.
#[derive(Default)]
pub struct Cursors {
    /// The number of the first key. It begins at random, so that the cursors of other members and of earlier runs are unknown.
    first: u64,
    keys: VecDeque<Bytes>,
    bytes: usize,
}

impl Cursors {
    fn add(&mut self, key: Bytes) -> u64 {
        if self.first == 0 {
            // JavaScript has exact numbers up to 2^53.
            self.first = dice().between(1, 1 << 52);
        }
        self.bytes += key.len() + CURSOR_BYTES.1;
        self.keys.push_back(key);
        while self.bytes > CURSOR_BYTES.0
            && let Some(oldest) = self.keys.pop_front()
        {
            self.bytes -= oldest.len() + CURSOR_BYTES.1;
            self.first += 1;
        }
        self.first + self.keys.len() as u64 - 1
    }

    fn find(&self, cursor: u64) -> Option<Bytes> {
        if cursor == 0 {
            return Some(KeyRange::all().key);
        }
        self.keys.get(usize::try_from(cursor.checked_sub(self.first)?).ok()?).cloned()
    }
}

/// Answers a command, and returns the revision of the keyspace.
pub async fn run(
    service: &Service,
    view: &View,
    rights: Option<Rights>,
    walk: &Walk,
    reply: &mut Reply<'_>,
) -> Result<i64, Status> {
    let (keyspace, now) = (service.host.group().0, time_of_day());
    let pattern = if let Walk::Scan(options) = walk {
        options.pattern.as_ref()
    } else if let Walk::Keys(pattern) = walk {
        Some(pattern)
    } else {
        None
    };
    let view = &match pattern.is_some_and(|pattern| records::is_named_by(pattern)) {
        true => view.clone(),
        false => view.for_user(&KeyRange::all()),
    };
    let sees = |pair: &KeyValue| {
        let may_read = |rights: &Rights| rights.has(keyspace, &pair.key, Right::Read);
        !stored::is_expired(pair, now) && rights.as_ref().is_none_or(may_read)
    };
    let is_in = |wanted: &u16, pair: &KeyValue| slot::slot(&pair.key) == *wanted && sees(pair);
    match walk {
        Walk::Scan(options) => scan(service, view, options, sees, reply)?,
        Walk::Keys(pattern) => {
            let fits = |pair: &KeyValue| glob::matches(pattern, &pair.key, false) && sees(pair);
            list(view, fits, u64::MAX, reply).await?;
        }
        Walk::KeysInSlot(slot, most) => list(view, |pair| is_in(slot, pair), *most, reply).await?,
        Walk::Count => reply.integer(visit(view, sees, |_, _| ()).await?),
        Walk::CountSlot(slot) => {
            reply.integer(visit(view, |pair| is_in(slot, pair), |_, _| ()).await?);
        }
        Walk::Random => {
            let (mut dice, mut chosen) = (dice(), None);
            visit(view, sees, |count, pair| {
                if dice.below(count) == 0 {
                    chosen = Some(pair.key);
                }
            })
            .await?;
            reply.optional(chosen);
        }
        Walk::Flush { .. } => {
            if rights.as_ref().is_some_and(|rights| !rights.may_write_all(keyspace)) {
                return Err(errors::unauthorized(AuthError::PermissionDenied));
            }
            let mut leases = Vec::new();
            let expires = |pair: &KeyValue| stored::expiry(pair).is_some();
            visit(view, expires, |_, pair| leases.push(pair.lease)).await?;
            let delete = Action::Delete(Delete { range: KeyRange::all(), prev_kv: false });
            let (_, revision) = settled(service.write(service.host.myself(), delete).await?)?;
            draft::revoke(service, leases);
            reply.ok();
            return Ok(revision);
        }
    }
    Ok(view.revision())
}

/// Some pairs from a key on, and the key from which the next page begins.
fn page(view: &View, key: Bytes, most: usize) -> Result<(Vec<KeyValue>, Option<Bytes>), Status> {
    let page = view.page(&KeyRange { key, ..KeyRange::all() }, 0, most.clamp(1, STEP.0), STEP.1);
    let page = page.map_err(|error| not_applied(unreadable(error)))?;
    let last = page.kvs.last().filter(|_| page.more);
    let next = last.map(|last| [&last.key[..], &[0]].concat().into());
    Ok((page.kvs, next))
}

/// Passes each wanted pair to `take` with its number, counted from 1. Returns how many pairs were wanted.
async fn visit(
    view: &View,
    is_wanted: impl Fn(&KeyValue) -> bool,
    mut take: impl FnMut(u64, KeyValue),
) -> Result<i64, Status> {
    let (mut from, mut count) = (Some(KeyRange::all().key), 0);
    while let Some(key) = from {
        let pairs;
        (pairs, from) = page(view, key, STEP.0)?;
        for pair in pairs.into_iter().filter(&is_wanted) {
            count += 1;
            take(count, pair);
        }
        tokio::task::yield_now().await;
    }
    Ok(count as i64)
}

async fn list(
    view: &View,
    is_wanted: impl Fn(&KeyValue) -> bool,
    most: u64,
    reply: &mut Reply<'_>,
) -> Result<(), Status> {
    let (mut keys, mut bytes) = (Vec::new(), 0);
    visit(view, is_wanted, |count, pair| {
        if count <= most && bytes <= MAX_BYTES {
            bytes += pair.key.len();
            // The key of a pair keeps a whole block of the engine in memory.
            keys.push(pair.key.to_vec());
        }
    })
    .await?;
    check_size(bytes)?;
    reply.array(keys.len());
    keys.iter().for_each(|key| reply.bulk(key));
    Ok(())
}

fn scan(
    service: &Service,
    view: &View,
    options: &ScanOptions,
    sees: impl Fn(&KeyValue) -> bool,
    reply: &mut Reply<'_>,
) -> Result<(), Status> {
    let ScanOptions { cursor, pattern, count, kind } = options;
    let cursors =
        || Transactions::of(service).cursors.lock().expect("no holder of this lock panics");
    let from = cursors().find(*cursor).ok_or_else(|| {
        Status::invalid_argument(format!(
            "invalid cursor: {cursor} is too old or from another member: begin again with 0"
        ))
    })?;
    let (mut pairs, next) = page(view, from, usize::try_from(*count).unwrap_or(usize::MAX))?;
    pairs.retain(|pair| {
        let name = || reads::name(stored::decode(&pair.value).0).as_bytes();
        pattern.as_ref().is_none_or(|pattern| glob::matches(pattern, &pair.key, false))
            && kind.as_ref().is_none_or(|kind| kind.eq_ignore_ascii_case(name()))
            && sees(pair)
    });
    reply.array(2);
    reply.bulk(next.map_or(0, |key| cursors().add(key)).to_string());
    reply.array(pairs.len());
    pairs.iter().for_each(|pair| reply.bulk(&pair.key));
    Ok(())
}
