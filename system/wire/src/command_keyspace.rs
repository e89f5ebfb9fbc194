//! The format of changes of the catalogue of keyspaces, in commands of the log.

use crate::binary::{
    Malformed, Read, get_bool, get_bytes, get_count, get_text, get_u8, get_u64, put_bytes, put_u64,
};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use quorate_store::{
    Conflicts, CutReader, KeyspaceChange, KeyspaceKind, KeyspaceSettings, KeyspaceSettingsChange,
    Layout, MemberPlaceChange,
};

/// The formats of [`KeyspaceChange::Create`] and [`KeyspaceChange::Alter`]. The second one of each also has the quorums of eventual keyspaces. Builds below
/// [`quorate_store::EVENTUAL_LEVEL`] know the first one only.
const CREATE: [u8; 2] = [1, 11];
const ALTER: [u8; 2] = [2, 12];
/// The format of [`KeyspaceChange::Create`] with the quorums and the rule for conflicts.
const CREATE_WITH_CONFLICTS: u8 = 13;
/// The number of read replicas follows, and then the creation or the alteration that it belongs to.
const WITH_READ_REPLICAS: u8 = 20;
const MOVE_WITH_READ_REPLICAS: u8 = 21;
/// The number of shards follows, and then the creation or the alteration that it belongs to.
const WITH_SHARDS: u8 = 30;
const RETIRE: u8 = 31;
/// The formats of [`KeyspaceChange::Cut`]: without a reader, with one that holds the cut, and with one that releases it.
const CUT: [u8; 3] = [40, 41, 42];

fn put_settings(out: &mut BytesMut, settings: &KeyspaceSettings) {
    let KeyspaceSettings { replicas, max_bytes, max_keys, max_leases, max_watchers, .. } = settings;
    put_u64(out, u64::from(*replicas));
    for limit in [max_bytes, max_keys, max_leases, max_watchers, &settings.max_requests] {
        put_u64(out, *limit);
    }
}

fn get_settings(input: &mut Bytes) -> Read<KeyspaceSettings> {
    Ok(KeyspaceSettings {
        replicas: get_u32(input, "replicas")?,
        max_bytes: get_u64(input, "limit of bytes")?,
        max_keys: get_u64(input, "limit of keys")?,
        max_leases: get_u64(input, "limit of leases")?,
        max_watchers: get_u64(input, "limit of watchers")?,
        max_requests: get_u64(input, "limit of requests")?,
        ..KeyspaceSettings::default()
    })
}

fn get_u32(input: &mut Bytes, what: &'static str) -> Read<u32> {
    u32::try_from(get_u64(input, what)?).map_err(|_| Malformed { what })
}

fn put_create(
    out: &mut BytesMut,
    (name, kind): (&str, KeyspaceKind),
    settings: &KeyspaceSettings,
    members: &[u64],
    has_quorums: bool,
) {
    let has_conflicts = settings.conflicts != Conflicts::default();
    out.put_u8(if has_conflicts {
        CREATE_WITH_CONFLICTS
    } else {
        CREATE[usize::from(has_quorums)]
    });
    put_bytes(out, name.as_bytes());
    out.put_u8(kind as u8);
    put_settings(out, settings);
    put_members(out, members);
    if has_quorums {
        put_u64(out, u64::from(settings.write));
        put_u64(out, u64::from(settings.read));
    }
    if has_conflicts {
        out.put_u8(settings.conflicts as u8);
    }
}

fn get_create(input: &mut Bytes, format: u8) -> Read<KeyspaceChange> {
    let name = get_text(input, "keyspace name")?;
    let kind = KeyspaceKind::from_number(get_u8(input, "keyspace kind")?);
    let kind = kind.ok_or(Malformed { what: "keyspace kind" })?;
    let (mut settings, members) = (get_settings(input)?, get_members(input)?);
    if format != CREATE[0] {
        settings.write = get_u32(input, "write quorum")?;
        settings.read = get_u32(input, "read quorum")?;
    }
    if format == CREATE_WITH_CONFLICTS {
        let conflicts = Conflicts::from_number(get_u8(input, "conflicts")?);
        settings.conflicts = conflicts.ok_or(Malformed { what: "conflicts" })?;
    }
    Ok(KeyspaceChange::Create { name, kind, settings, members })
}

/// For each setting, a byte says whether the change sets it; its value follows, or 0.
fn put_alter(out: &mut BytesMut, change: &KeyspaceSettingsChange, has_quorums: bool) {
    let KeyspaceSettingsChange { max_bytes, max_keys, max_leases, max_watchers, .. } = *change;
    let [replicas, write, read] =
        [change.replicas, change.write, change.read].map(|setting| setting.map(u64::from));
    let limits = [replicas, max_bytes, max_keys, max_leases, max_watchers, change.max_requests];
    let quorums = [write, read].into_iter().filter(|_| has_quorums);
    for setting in limits.into_iter().chain(quorums) {
        out.put_u8(u8::from(setting.is_some()));
        put_u64(out, setting.unwrap_or_default());
    }
}

fn get_alter(input: &mut Bytes, has_quorums: bool) -> Read<KeyspaceSettingsChange> {
    let mut setting = || {
        let is_set = get_bool(input, "keyspace setting")?;
        Ok(Some(get_u64(input, "keyspace setting")?).filter(|_| is_set))
    };
    let narrow = |setting: Option<u64>| {
        let narrowed = setting.map(u32::try_from).transpose();
        narrowed.map_err(|_| Malformed { what: "keyspace setting" })
    };
    let mut change = KeyspaceSettingsChange {
        replicas: narrow(setting()?)?,
        max_bytes: setting()?,
        max_keys: setting()?,
        max_leases: setting()?,
        max_watchers: setting()?,
        max_requests: setting()?,
        ..KeyspaceSettingsChange::default()
    };
    if has_quorums {
        change.write = narrow(setting()?)?;
        change.read = narrow(setting()?)?;
    }
    Ok(change)
}

fn put_members(out: &mut BytesMut, members: &[u64]) {
    put_u64(out, members.len() as u64);
    members.iter().for_each(|member| put_u64(out, *member));
}

fn get_members(input: &mut Bytes) -> Read<Vec<u64>> {
    let count = get_count(input, "member count")?;
    (0..count).map(|_| get_u64(input, "member id")).collect()
}

/// A byte for each field says whether the change sets it; its value follows.
fn put_place(out: &mut BytesMut, change: &MemberPlaceChange) {
    let MemberPlaceChange { zone, weight, draining } = change;
    out.put_u8(u8::from(zone.is_some()));
    zone.iter().for_each(|zone| put_bytes(out, zone.as_bytes()));
    out.put_u8(u8::from(weight.is_some()));
    weight.iter().for_each(|weight| put_u64(out, u64::from(*weight)));
    out.put_u8(u8::from(draining.is_some()));
    draining.iter().for_each(|draining| out.put_u8(u8::from(*draining)));
}

fn get_place(input: &mut Bytes) -> Read<MemberPlaceChange> {
    let mut change = MemberPlaceChange::default();
    if get_bool(input, "zone")? {
        change.zone = Some(get_text(input, "zone")?);
    }
    if get_bool(input, "weight")? {
        let weight = u32::try_from(get_u64(input, "weight")?);
        change.weight = Some(weight.map_err(|_| Malformed { what: "weight" })?);
    }
    if get_bool(input, "draining")? {
        change.draining = Some(get_bool(input, "draining")?);
    }
    Ok(change)
}

pub(crate) fn put_change(out: &mut BytesMut, change: &KeyspaceChange) {
    let counts = match change {
        KeyspaceChange::Create { settings, .. } => {
            [settings.shards, settings.read_replicas].map(|count| Some(count).filter(|n| *n > 0))
        }
        KeyspaceChange::Alter { settings, .. } => [settings.shards, settings.read_replicas],
        _without_settings => [None; 2],
    };
    for (format, count) in [WITH_SHARDS, WITH_READ_REPLICAS].into_iter().zip(counts) {
        if let Some(count) = count {
            out.put_u8(format);
            put_u64(out, count.into());
        }
    }
    put_rest(out, change);
}

pub(crate) fn get_change(input: &mut Bytes) -> Read<KeyspaceChange> {
    let mut count = |format, what| {
        let is_there = input.first() == Some(&format);
        input.advance(is_there.into());
        is_there.then(|| get_u32(input, what)).transpose()
    };
    let shards = count(WITH_SHARDS, "shards")?;
    let read_replicas = count(WITH_READ_REPLICAS, "read replicas")?;
    let mut change = get_rest(input)?;
    match &mut change {
        KeyspaceChange::Create { settings, .. } => {
            settings.shards = shards.unwrap_or(0);
            settings.read_replicas = read_replicas.unwrap_or(0);
        }
        KeyspaceChange::Alter { settings, .. } => {
            (settings.shards, settings.read_replicas) = (shards, read_replicas);
        }
        _ if shards.or(read_replicas).is_some() => return Err(Malformed { what: "settings" }),
        _without_settings => {}
    }
    Ok(change)
}

/// Writes the format of a change, the id of its keyspace, and members.
fn put_choice(out: &mut BytesMut, format: u8, id: u64, members: &[u64]) {
    out.put_u8(format);
    put_u64(out, id);
    put_members(out, members);
}

fn put_cut(out: &mut BytesMut, number: u64, reader: Option<CutReader>) {
    let (format, reader) = match reader {
        None => (CUT[0], None),
        Some(CutReader::Holds(reader)) => (CUT[1], Some(reader)),
        Some(CutReader::Releases(reader)) => (CUT[2], Some(reader)),
    };
    out.put_u8(format);
    [number].into_iter().chain(reader).for_each(|number| put_u64(out, number));
}

fn get_cut(input: &mut Bytes, format: u8) -> Read<KeyspaceChange> {
    let number = get_u64(input, "number of a cut")?;
    let reader = (format != CUT[0]).then(|| get_u64(input, "reader of a cut")).transpose()?;
    let reader = reader.map(if format == CUT[1] { CutReader::Holds } else { CutReader::Releases });
    Ok(KeyspaceChange::Cut { number, reader })
}

/// Writes everything but the numbers of shards and of read replicas.
fn put_rest(out: &mut BytesMut, change: &KeyspaceChange) {
    match change {
        KeyspaceChange::Create { name, kind, settings, members } => {
            put_create(
                out,
                (name, *kind),
                settings,
                members,
                change.level() >= quorate_store::EVENTUAL_LEVEL,
            );
        }
        KeyspaceChange::Alter { id, settings } => {
            let has_quorums = change.level() >= quorate_store::EVENTUAL_LEVEL;
            out.put_u8(ALTER[usize::from(has_quorums)]);
            put_u64(out, *id);
            put_alter(out, settings, has_quorums);
        }
        KeyspaceChange::Place { id, members } => put_choice(out, 3, *id, members),
        KeyspaceChange::Settle { id, members } => put_choice(out, 5, *id, members),
        KeyspaceChange::Delete { id } => {
            out.put_u8(4);
            put_u64(out, *id);
        }
        KeyspaceChange::Move { id, members } => put_choice(out, 6, *id, members),
        KeyspaceChange::MoveWithReadReplicas { id, voters, read_replicas } => {
            put_choice(out, MOVE_WITH_READ_REPLICAS, *id, voters);
            put_members(out, read_replicas);
        }
        KeyspaceChange::Reach { id, number } => {
            out.put_u8(7);
            put_u64(out, *id);
            put_u64(out, *number);
        }
        KeyspaceChange::Leave { id, member, term } => {
            out.put_u8(8);
            [id, member, term].into_iter().for_each(|number| put_u64(out, *number));
        }
        KeyspaceChange::Retire { id, generation } => {
            out.put_u8(RETIRE);
            [id, generation].into_iter().for_each(|number| put_u64(out, *number));
        }
        KeyspaceChange::Adopt { number } => {
            out.put_u8(9);
            put_u64(out, *number);
        }
        KeyspaceChange::Cut { number, reader } => put_cut(out, *number, *reader),
        KeyspaceChange::Member { id, change } => {
            out.put_u8(10);
            put_u64(out, *id);
            put_place(out, change);
        }
        KeyspaceChange::Assign { id, layout } => {
            out.put_u8(14);
            put_u64(out, *id);
            put_bytes(out, &layout.encode());
        }
        KeyspaceChange::Finish { id, member, epoch } => {
            out.put_u8(15);
            [id, member, epoch].into_iter().for_each(|number| put_u64(out, *number));
        }
    }
}

fn get_rest(input: &mut Bytes) -> Read<KeyspaceChange> {
    Ok(match get_u8(input, "keyspace change")? {
        format if CREATE.contains(&format) || format == CREATE_WITH_CONFLICTS => {
            get_create(input, format)?
        }
        format if ALTER.contains(&format) => KeyspaceChange::Alter {
            id: get_u64(input, "keyspace id")?,
            settings: get_alter(input, format == ALTER[1])?,
        },
        3 => KeyspaceChange::Place {
            id: get_u64(input, "keyspace id")?,
            members: get_members(input)?,
        },
        5 => KeyspaceChange::Settle {
            id: get_u64(input, "keyspace id")?,
            members: get_members(input)?,
        },
        4 => KeyspaceChange::Delete { id: get_u64(input, "keyspace id")? },
        6 => KeyspaceChange::Move {
            id: get_u64(input, "keyspace id")?,
            members: get_members(input)?,
        },
        MOVE_WITH_READ_REPLICAS => KeyspaceChange::MoveWithReadReplicas {
            id: get_u64(input, "keyspace id")?,
            voters: get_members(input)?,
            read_replicas: get_members(input)?,
        },
        7 => KeyspaceChange::Reach {
            id: get_u64(input, "keyspace id")?,
            number: get_u64(input, "number of a choice")?,
        },
        8 => KeyspaceChange::Leave {
            id: get_u64(input, "keyspace id")?,
            member: get_u64(input, "member id")?,
            term: get_u64(input, "term")?,
        },
        RETIRE => KeyspaceChange::Retire {
            id: get_u64(input, "keyspace id")?,
            generation: get_u64(input, "generation")?,
        },
        9 => KeyspaceChange::Adopt { number: get_u64(input, "number of a choice")? },
        format if CUT.contains(&format) => get_cut(input, format)?,
        10 => {
            KeyspaceChange::Member { id: get_u64(input, "member id")?, change: get_place(input)? }
        }
        14 => KeyspaceChange::Assign {
            id: get_u64(input, "keyspace id")?,
            layout: Layout::decode(&get_bytes(input, "layout")?)
                .ok_or(Malformed { what: "layout" })?,
        },
        15 => KeyspaceChange::Finish {
            id: get_u64(input, "keyspace id")?,
            member: get_u64(input, "member id")?,
            epoch: get_u64(input, "epoch")?,
        },
        _ => return Err(Malformed { what: "keyspace change" }),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn create(settings: KeyspaceSettings) -> KeyspaceChange {
        let (name, kind) = ("a".to_owned(), KeyspaceKind::Strong);
        KeyspaceChange::Create { name, kind, settings, members: vec![5] }
    }

    fn alter(settings: KeyspaceSettingsChange) -> KeyspaceChange {
        KeyspaceChange::Alter { id: 7, settings }
    }

    fn bytes(change: &KeyspaceChange) -> BytesMut {
        let mut out = BytesMut::new();
        put_change(&mut out, change);
        out
    }

    /// Members of builds below level 6 read these commands during an upgrade.
    #[test]
    fn changes_without_quorums_have_the_format_of_the_first_release() {
        let settings = KeyspaceSettings { replicas: 3, max_requests: 9, ..Default::default() };
        assert_eq!(bytes(&create(settings))[..], [1, 1, b'a', 1, 3, 0, 0, 0, 0, 9, 1, 5]);
        let settings =
            KeyspaceSettingsChange { replicas: Some(3), max_keys: Some(0), ..Default::default() };
        assert_eq!(bytes(&alter(settings))[..], [2, 7, 1, 3, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0]);
    }

    #[test]
    fn changes_of_read_replicas_have_formats_that_older_builds_refuse() {
        let (voters, read_replicas) = (vec![1], vec![2, 3]);
        for change in [
            create(KeyspaceSettings { read_replicas: 2, ..Default::default() }),
            alter(KeyspaceSettingsChange { read_replicas: Some(0), ..Default::default() }),
            KeyspaceChange::MoveWithReadReplicas { id: 7, voters, read_replicas },
        ] {
            let payload = bytes(&change).freeze();
            assert!(payload[0] >= WITH_READ_REPLICAS && change.level() == 9);
            assert!((0..payload.len()).all(|cut| get_change(&mut payload.slice(..cut)).is_err()));
            assert_eq!(get_change(&mut payload.clone()), Ok(change));
        }
    }

    #[test]
    fn changes_of_shards_have_formats_that_older_builds_refuse() {
        for change in [
            create(KeyspaceSettings { shards: 8, ..Default::default() }),
            alter(KeyspaceSettingsChange {
                shards: Some(2),
                read_replicas: Some(0),
                ..Default::default()
            }),
            KeyspaceChange::Retire { id: 7, generation: 3 },
        ] {
            let payload = bytes(&change).freeze();
            assert!(payload[0] >= WITH_SHARDS && change.level() == 10);
            assert_eq!(get_change(&mut payload.clone()), Ok(change));
        }
    }

    #[test]
    fn cuts_are_read_as_they_were_written() {
        for reader in [None, Some(CutReader::Holds(u64::MAX)), Some(CutReader::Releases(0))] {
            let change = KeyspaceChange::Cut { number: 300, reader };
            let payload = bytes(&change).freeze();
            assert!((0..payload.len()).all(|end| get_change(&mut payload.slice(..end)).is_err()));
            assert_eq!((change.level(), get_change(&mut payload.clone())), (10, Ok(change)));
        }
    }

    #[test]
    fn changes_of_eventual_keyspaces_have_formats_that_older_builds_refuse() {
        let created = create(KeyspaceSettings { read: 1, ..Default::default() });
        let altered = alter(KeyspaceSettingsChange { write: Some(0), ..Default::default() });
        let merging = create(KeyspaceSettings { conflicts: Conflicts::Sum, ..Default::default() });
        let on = |id| quorate_store::Assignment::everywhere([quorate_base::NodeId(id)]);
        let layout = Layout::new(on(1)).moving_to(on(2), vec![quorate_base::NodeId(1)]);
        let assigned = KeyspaceChange::Assign { id: 7, layout };
        let finished = KeyspaceChange::Finish { id: 7, member: 2, epoch: 1 };
        for (change, format) in
            [created, altered, merging, assigned, finished].into_iter().zip(11..)
        {
            let payload = bytes(&change);
            assert_eq!(payload[0], format);
            assert_eq!(get_change(&mut payload.freeze()), Ok(change));
        }
    }
}
