//! The format of commands in the log.
//!
//! The first byte of a payload is its format, so that a member refuses what a newer release wrote instead of misreading
//! it. `0x10` is a command without a caller, the only format of the first release. In `0x11` the caller is between the
//! operation id and the action. A cluster without users and fencing writes only the first format, so that a release
//! that knows no callers can read its log.
//!
//! An empty payload is Raft's no-op and is not decoded here. Byte strings of a decoded command share the memory of the
//! payload.

use crate::binary::{
    Malformed, Read, finish, get_bool, get_bytes, get_count, get_i64, get_u8, get_u64, put_bytes,
    put_i64, put_u64,
};
use crate::command_kv::{get_delete, get_put, get_txn, put_delete, put_put, put_txn};
use bytes::{BufMut, Bytes, BytesMut};
use quorate_store::proposal::{Effect, Proposal};
use quorate_store::shard::{Codec, Step};
use quorate_store::{
    Action, AlarmKind, Caller, Command, Downgrade, Fence, GuardChange, IdsChange, Once, OpId, User,
};

/// The format of a command without a caller.
pub const PLAIN: u8 = 0x10;
/// The format of a command with its caller.
pub const CALLED: u8 = 0x11;

/// The byte before the action of an [`Effect::Reclaim`]. No action begins with it.
const RECLAIM: u8 = 32;
/// The first bytes of [`Effect::PutLedger`] and [`Effect::DeleteLedger`].
const PUT_LEDGER: u8 = 33;
const DELETE_LEDGER: u8 = 34;

/// Encodes a command as the payload of a log entry.
pub fn encode(command: &Command) -> Bytes {
    encode_parts(command.id, &command.caller, &[], Some(&command.action))
}

/// Encodes any entry. An [`Effect::Action`] has the bytes of its [`Command`].
pub fn encode_proposal(Proposal { id, caller, effect, .. }: &Proposal) -> Bytes {
    match effect {
        Effect::Action(action) => encode_parts(*id, caller, &[], Some(action)),
        Effect::Reclaim(action) => encode_parts(*id, caller, &[RECLAIM], Some(action)),
        Effect::PutLedger(record) => {
            encode_parts(*id, caller, &[vec![PUT_LEDGER], record.encode()].concat(), None)
        }
        Effect::DeleteLedger(ledger) => {
            encode_parts(*id, caller, &[&[DELETE_LEDGER][..], &ledger.to_be_bytes()].concat(), None)
        }
        other => unreachable!("{other:?} has no format"),
    }
}

fn encode_parts(id: OpId, caller: &Caller, effect: &[u8], action: Option<&Action>) -> Bytes {
    let has_caller = *caller != Caller::default();
    let mut out = BytesMut::with_capacity(64 + action.map_or(0, size_hint));
    out.put_u8(if has_caller { CALLED } else { PLAIN });
    put_u64(&mut out, id.origin);
    put_u64(&mut out, id.seq);
    put_u64(&mut out, id.floor);
    if has_caller {
        put_caller(&mut out, caller);
    }
    out.put_slice(effect);
    action.into_iter().for_each(|action| put_action(&mut out, action));
    out.freeze()
}

/// Decodes the payload of a log entry that is a [`Command`]. [`decode_proposal`] reads every entry.
pub fn decode(payload: &Bytes) -> Read<Command> {
    let Proposal { id, caller, effect: Effect::Action(action), .. } = decode_proposal(payload)?
    else {
        return Err(Malformed { what: "action" });
    };
    Ok(Command { id, caller, action })
}

/// Decodes the payload of a log entry.
pub fn decode_proposal(payload: &Bytes) -> Read<Proposal> {
    let mut input = payload.clone();
    let has_caller = payload.first() == Some(&CALLED);
    let id = get_id(&mut input)?;
    let caller = if has_caller { get_caller(&mut input)? } else { Caller::default() };
    let malformed = Malformed { what: "ledger" };
    let effect = match input.first() {
        Some(&RECLAIM) => {
            get_u8(&mut input, "effect")?;
            Effect::Reclaim(get_action(&mut input)?)
        }
        Some(&PUT_LEDGER) => {
            let record = quorate_store::LedgerRecord::decode(&std::mem::take(&mut input)[1..]);
            Effect::PutLedger(Box::new(record.ok_or(malformed)?))
        }
        Some(&DELETE_LEDGER) => {
            let id = std::mem::take(&mut input)[1..].try_into().map_err(|_| malformed)?;
            Effect::DeleteLedger(u64::from_be_bytes(id))
        }
        _ => Effect::Action(get_action(&mut input)?),
    };
    finish(&input, "command: bytes after its end")?;
    Ok(Proposal::new(id, caller, effect))
}

/// Reads only the operation id of a payload.
pub fn peek_id(payload: &Bytes) -> Read<OpId> {
    get_id(&mut payload.clone())
}

fn get_id(input: &mut Bytes) -> Read<OpId> {
    match get_u8(input, "command format")? {
        PLAIN | CALLED => {}
        _ => return Err(Malformed { what: "command: a format of another release" }),
    }
    let origin = get_u64(input, "command origin")?;
    let seq = get_u64(input, "command sequence")?;
    let floor = get_u64(input, "command floor")?;
    Ok(OpId { origin, seq, floor })
}

fn put_caller(out: &mut BytesMut, caller: &Caller) {
    match &caller.user {
        User::Nobody => out.put_u8(0),
        User::Named(name) => {
            out.put_u8(1);
            put_bytes(out, name);
        }
        User::Member => out.put_u8(2),
    }
    put_u64(out, caller.auth_revision);
    put_u64(out, caller.fences.len() as u64);
    for fence in &caller.fences {
        put_bytes(out, &fence.lock);
        put_i64(out, fence.token);
    }
}

fn get_caller(input: &mut Bytes) -> Read<Caller> {
    let user = match get_u8(input, "caller")? {
        0 => User::Nobody,
        1 => User::Named(get_bytes(input, "user name")?),
        2 => User::Member,
        _ => return Err(Malformed { what: "caller" }),
    };
    let auth_revision = get_u64(input, "auth revision")?;
    let count = get_count(input, "fence count")?;
    let fences = (0..count)
        .map(|_| {
            let lock = get_bytes(input, "fenced lock")?;
            Ok(Fence { lock, token: get_i64(input, "fence token")? })
        })
        .collect::<Read<Vec<_>>>()?;
    Ok(Caller { user, auth_revision, fences })
}

fn size_hint(action: &Action) -> usize {
    match action {
        Action::Put(put) => put.key.len() + put.value.len(),
        Action::Delete(delete) => delete.range.key.len() + delete.range.end.len(),
        Action::Txn(txn) => 256 * (txn.compares.len() + txn.success.len() + txn.failure.len()),
        Action::Once(once) => 40 + size_hint(&once.action),
        Action::LeaseCheckpoint { remaining, .. } => 12 * remaining.len(),
        Action::Auth(_) | Action::AuditCheckpoint { .. } => 128,
        Action::Compact { .. }
        | Action::LeaseGrant { .. }
        | Action::LeaseRevoke { .. }
        | Action::Alarm { .. }
        | Action::Downgrade(_)
        | Action::Ids(_)
        | Action::HistoryId(_)
        | Action::Shard(_)
        | Action::Member(_) => 0,
        Action::Keyspace(_) => 128,
        Action::Guard(GuardChange::Set { prefix, lock }) => prefix.len() + lock.len(),
        Action::Guard(GuardChange::Remove { prefix }) => prefix.len(),
    }
}

fn put_action(out: &mut BytesMut, action: &Action) {
    match action {
        Action::Put(put) => {
            out.put_u8(1);
            put_put(out, put);
        }
        Action::Delete(delete) => {
            out.put_u8(2);
            put_delete(out, delete);
        }
        Action::Txn(txn) => {
            out.put_u8(3);
            put_txn(out, txn);
        }
        Action::Compact { revision } => {
            out.put_u8(4);
            put_i64(out, *revision);
        }
        Action::LeaseGrant { id, ttl } => {
            out.put_u8(5);
            put_i64(out, *id);
            put_i64(out, *ttl);
        }
        Action::LeaseRevoke { id, term } => {
            out.put_u8(6);
            put_i64(out, *id);
            // There is no term 0, so it stands for `None`.
            put_u64(out, term.unwrap_or(0));
        }
        Action::LeaseCheckpoint { term, remaining } => {
            out.put_u8(7);
            put_u64(out, *term);
            put_u64(out, remaining.len() as u64);
            for (id, seconds) in remaining {
                put_i64(out, *id);
                put_i64(out, *seconds);
            }
        }
        Action::Alarm { raise, member, kind } => put_alarm(out, *raise, *member, *kind),
        Action::Once(once) => put_once(out, once),
        Action::Auth(change) => {
            out.put_u8(9);
            crate::command_auth::put_change(out, change);
        }
        Action::AuditCheckpoint { member, records, hash } => {
            out.put_u8(10);
            put_u64(out, *member);
            put_u64(out, *records);
            put_bytes(out, hash);
        }
        Action::Member(action) => {
            out.put_u8(12);
            crate::member::put_action(out, action);
        }
        Action::Keyspace(change) => {
            out.put_u8(20);
            crate::command_keyspace::put_change(out, change);
        }
        Action::Ids(change) => put_ids(out, change),
        Action::HistoryId(id) => put_history_id(out, *id),
        Action::Shard(steps) => put_steps(out, steps),
        Action::Downgrade(change) => put_downgrade(out, change.as_ref()),
        Action::Guard(change) => put_guard(out, change),
    }
}

fn put_steps(out: &mut BytesMut, steps: &Vec<Step>) {
    out.put_u8(31);
    put_bytes(out, &steps.encode());
}

fn put_history_id(out: &mut BytesMut, id: u64) {
    out.put_u8(30);
    put_u64(out, id);
}

fn put_downgrade(out: &mut BytesMut, change: Option<&Downgrade>) {
    let Some(Downgrade { level, version }) = change else { return out.put_u8(18) };
    out.put_u8(19);
    put_u64(out, u64::from(*level));
    put_bytes(out, version);
}

fn put_alarm(out: &mut BytesMut, raise: bool, member: u64, kind: AlarmKind) {
    out.put_slice(&[8, u8::from(raise)]);
    put_u64(out, member);
    out.put_u8(match kind {
        AlarmKind::NoSpace => 1,
        AlarmKind::Corrupt => 2,
    });
}

fn put_once(out: &mut BytesMut, once: &Once) {
    out.put_u8(22);
    let Once { client, sequence, received, request, action } = once;
    [client, sequence, received, request].into_iter().for_each(|number| put_u64(out, *number));
    put_action(out, action);
}

fn get_once(input: &mut Bytes) -> Read<Once> {
    let mut number = || get_u64(input, "operation id");
    let (client, sequence, received, request) = (number()?, number()?, number()?, number()?);
    // Only puts, deletes and transactions have ids. So the nesting ends here.
    if !matches!(input.first(), Some(1..=3)) {
        return Err(Malformed { what: "action with an operation id" });
    }
    Ok(Once { client, sequence, received, request, action: get_action(input)? })
}

/// A checksum of an action, for [`Once::request`].
pub fn checksum(action: &Action) -> u64 {
    let mut out = BytesMut::with_capacity(16 + size_hint(action));
    put_action(&mut out, action);
    quorate_store::checksum(&out)
}

fn put_guard(out: &mut BytesMut, change: &GuardChange) {
    match change {
        GuardChange::Set { prefix, lock } => {
            out.put_u8(16);
            put_bytes(out, prefix);
            put_bytes(out, lock);
        }
        GuardChange::Remove { prefix } => {
            out.put_u8(17);
            put_bytes(out, prefix);
        }
    }
}

fn put_ids(out: &mut BytesMut, change: &IdsChange) {
    out.put_u8(21);
    put_bytes(out, &change.encode());
}

fn get_action(input: &mut Bytes) -> Read<Action> {
    Ok(match get_u8(input, "action")? {
        1 => Action::Put(get_put(input)?),
        2 => Action::Delete(get_delete(input)?),
        3 => Action::Txn(get_txn(input)?),
        4 => Action::Compact { revision: get_i64(input, "compact revision")? },
        5 => Action::LeaseGrant {
            id: get_i64(input, "lease id")?,
            ttl: get_i64(input, "lease ttl")?,
        },
        6 => {
            let id = get_i64(input, "lease id")?;
            let term = get_u64(input, "lease term")?;
            Action::LeaseRevoke { id, term: (term != 0).then_some(term) }
        }
        7 => {
            let term = get_u64(input, "checkpoint term")?;
            let count = get_count(input, "checkpoint count")?;
            let mut remaining = Vec::with_capacity(count);
            for _ in 0..count {
                remaining.push((get_i64(input, "lease id")?, get_i64(input, "lease seconds")?));
            }
            Action::LeaseCheckpoint { term, remaining }
        }
        8 => Action::Alarm {
            raise: get_bool(input, "alarm raise")?,
            member: get_u64(input, "alarm member")?,
            kind: match get_u8(input, "alarm kind")? {
                1 => AlarmKind::NoSpace,
                2 => AlarmKind::Corrupt,
                _ => return Err(Malformed { what: "alarm kind" }),
            },
        },
        9 => Action::Auth(crate::command_auth::get_change(input)?),
        10 => Action::AuditCheckpoint {
            member: get_u64(input, "audit member")?,
            records: get_u64(input, "audit records")?,
            hash: get_bytes(input, "audit hash")?,
        },
        12 => Action::Member(crate::member::get_action(input)?),
        16 => Action::Guard(GuardChange::Set {
            prefix: get_bytes(input, "guarded prefix")?,
            lock: get_bytes(input, "guarding lock")?,
        }),
        20 => Action::Keyspace(crate::command_keyspace::get_change(input)?),
        21 => IdsChange::decode(&get_bytes(input, "change of ids")?)
            .map(Action::Ids)
            .ok_or(Malformed { what: "change of ids" })?,
        30 => Action::HistoryId(get_u64(input, "history id")?),
        31 => Vec::decode(get_bytes(input, "steps")?)
            .map(Action::Shard)
            .ok_or(Malformed { what: "steps" })?,
        22 => Action::Once(Box::new(get_once(input)?)),
        18 => Action::Downgrade(None),
        19 => {
            let level = get_u64(input, "downgrade level")?;
            let level = u32::try_from(level).map_err(|_| Malformed { what: "downgrade level" })?;
            let version = get_bytes(input, "downgrade version")?;
            Action::Downgrade(Some(Downgrade { level, version }))
        }
        17 => Action::Guard(GuardChange::Remove { prefix: get_bytes(input, "guarded prefix")? }),
        _ => return Err(Malformed { what: "action" }),
    })
}

#[cfg(test)]
#[path = "command_tests.rs"]
mod tests;
