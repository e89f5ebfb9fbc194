//! The format of a keyspace on disk.

use super::{Conflicts, FormerMember, Keyspace, KeyspaceKind, KeyspaceSettings, Stage};
use crate::{EVENTUAL_LEVEL, layout};
use bytes::{Buf, BufMut};
use quorate_ring::Layout;
use std::collections::BTreeMap;

/// The version of the records of strong keyspaces that never moved.
const STRONG: u8 = 1;
/// The version of the records of keyspaces that were moved: former members follow.
const MOVED: u8 = 2;
/// The version of the records of eventual keyspaces: former members follow, then the quorums.
const EVENTUAL: u8 = 3;
/// As [`EVENTUAL`]. The kind, the rule for conflicts, the members that have finished a phase, and the layout follow.
const PARTITIONED: u8 = 4;
/// The version of the records of keyspaces with read replicas: their wanted number and their ids follow, then a record of another version.
const READ_REPLICAS: u8 = 9;
/// The version of the records of shards: their wanted number and the generation follow, then a record of another version.
const SHARDED: u8 = 10;

pub(super) fn encode(keyspace: &Keyspace) -> Vec<u8> {
    let mut out = Vec::new();
    if keyspace.is_sharded() {
        out.put_u8(SHARDED);
        out.put_u32(keyspace.settings.shards);
        out.put_u64(keyspace.generation);
    }
    if keyspace.uses_read_replicas() {
        out.put_u8(READ_REPLICAS);
        out.put_u32(keyspace.settings.read_replicas);
        out.put_u32(keyspace.read_replicas.len() as u32);
        keyspace.read_replicas.iter().for_each(|member| out.put_u64(*member));
    }
    out.extend(encode_rest(keyspace));
    out
}

pub(super) fn decode(id: u64, record: &[u8]) -> Option<Keyspace> {
    if let Some(mut rest) = record.strip_prefix(&[SHARDED]) {
        let (shards, generation) = (rest.try_get_u32().ok()?, rest.try_get_u64().ok()?);
        let mut keyspace = decode_rest(id, rest)?;
        (keyspace.settings.shards, keyspace.generation) = (shards, generation);
        return Some(keyspace);
    }
    let Some(mut rest) = record.strip_prefix(&[READ_REPLICAS]) else {
        return decode_rest(id, record);
    };
    let (wanted, count) = (rest.try_get_u32().ok()?, rest.try_get_u32().ok()?);
    let read_replicas = (0..count).map(|_| rest.try_get_u64().ok()).collect::<Option<_>>()?;
    let mut keyspace = decode_rest(id, rest)?;
    (keyspace.settings.read_replicas, keyspace.read_replicas) = (wanted, read_replicas);
    Some(keyspace)
}

/// Encodes everything but the shards and the read replicas.
fn encode_rest(keyspace: &Keyspace) -> Vec<u8> {
    let Keyspace { name, kind, settings, members, founders, .. } = keyspace;
    let version = match settings.level(*kind) {
        _ if keyspace.assigned.is_some() => PARTITIONED,
        ..EVENTUAL_LEVEL if keyspace.number == 0 => STRONG,
        ..EVENTUAL_LEVEL => MOVED,
        EVENTUAL_LEVEL => EVENTUAL,
        _ => PARTITIONED,
    };
    let mut out = vec![version, u8::from(keyspace.moves), name.len() as u8];
    out.extend_from_slice(name.as_bytes());
    out.put_u32(settings.replicas);
    let KeyspaceSettings { max_bytes, max_keys, max_leases, max_watchers, max_requests, .. } =
        settings;
    for limit in [max_bytes, max_keys, max_leases, max_watchers, max_requests] {
        out.put_u64(*limit);
    }
    for list in [members, founders] {
        out.put_u32(list.len() as u32);
        list.iter().for_each(|member| out.put_u64(*member));
    }
    if version != STRONG {
        out.put_u64(keyspace.number);
        out.put_u32(keyspace.former.len() as u32);
        for (id, former) in &keyspace.former {
            out.put_u64(*id);
            out.put_u8(former.stage as u8);
            out.put_u64(former.term);
        }
    }
    if version >= EVENTUAL {
        out.put_u32(settings.write);
        out.put_u32(settings.read);
    }
    if version == PARTITIONED {
        out.put_u8(*kind as u8);
        out.put_u8(settings.conflicts as u8);
        out.put_u32(keyspace.finished.len() as u32);
        keyspace.finished.iter().for_each(|member| out.put_u64(*member));
        out.extend(keyspace.assigned.iter().flat_map(Layout::encode));
    }
    out
}

fn decode_rest(id: u64, record: &[u8]) -> Option<Keyspace> {
    let mut rest = record;
    let mut take = |count: usize| {
        let (head, tail) = rest.split_at_checked(count)?;
        rest = tail;
        Some(head)
    };
    let version = take(1)?[0];
    if ![STRONG, MOVED, EVENTUAL, PARTITIONED].contains(&version) {
        return None;
    }
    let moves = take(1)? == [1];
    let length = take(1)?[0] as usize;
    let name = String::from_utf8(take(length)?.to_vec()).ok()?;
    let replicas = layout::read_u32(take(4)?, 0);
    let mut limits = [0; 5];
    for limit in &mut limits {
        *limit = layout::read_u64(take(8)?, 0);
    }
    let [max_bytes, max_keys, max_leases, max_watchers, max_requests] = limits;
    let mut lists = [Vec::new(), Vec::new()];
    for list in &mut lists {
        for _ in 0..layout::read_u32(take(4)?, 0) {
            list.push(layout::read_u64(take(8)?, 0));
        }
    }
    let [members, founders] = lists;
    let (mut number, mut former) = (0, BTreeMap::new());
    if version != STRONG {
        number = layout::read_u64(take(8)?, 0);
        for _ in 0..layout::read_u32(take(4)?, 0) {
            let id = layout::read_u64(take(8)?, 0);
            let stages = [Stage::Leaves, Stage::Removes, Stage::Gone];
            let stage = *stages.get(usize::from(take(1)?[0]))?;
            former.insert(id, FormerMember { stage, term: layout::read_u64(take(8)?, 0) });
        }
    }
    let (mut kind, mut write, mut read) = (KeyspaceKind::Strong, 0, 0);
    if version >= EVENTUAL {
        kind = KeyspaceKind::Eventual;
        (write, read) = (layout::read_u32(take(4)?, 0), layout::read_u32(take(4)?, 0));
    }
    let settings = KeyspaceSettings {
        replicas,
        max_bytes,
        max_keys,
        max_leases,
        max_watchers,
        max_requests,
        write,
        read,
        ..KeyspaceSettings::default()
    };
    let keyspace = Keyspace { id, name, kind, settings, members, founders, ..Keyspace::default() };
    let keyspace = Keyspace { moves, number, former, ..keyspace };
    if version == PARTITIONED {
        with_layout(keyspace, rest)
    } else {
        rest.is_empty().then_some(keyspace)
    }
}

/// Reads the end of a record of the version [`PARTITIONED`].
fn with_layout(mut keyspace: Keyspace, mut rest: &[u8]) -> Option<Keyspace> {
    keyspace.kind = KeyspaceKind::from_number(rest.try_get_u8().ok()?)?;
    keyspace.settings.conflicts = Conflicts::from_number(rest.try_get_u8().ok()?)?;
    for _ in 0..rest.try_get_u32().ok()? {
        keyspace.finished.insert(rest.try_get_u64().ok()?);
    }
    if !rest.is_empty() {
        keyspace.assigned = Some(Layout::decode(rest)?);
    }
    Some(keyspace)
}
