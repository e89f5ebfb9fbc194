//! Tests of the format of commands.

use super::*;
use quorate_base::Dice;
use quorate_store::{
    Compare, CompareResult, CompareTarget, Delete, KeyRange, KeyspaceChange, KeyspaceKind,
    KeyspaceSettings, KeyspaceSettingsChange, LedgerRecord, MemberPlaceChange, Put, Range,
    SortOrder, SortTarget, Txn, TxnOp,
};

fn some_bytes(dice: &mut Dice) -> Bytes {
    let len = dice.below(20);
    (0..len).map(|_| dice.next_u64() as u8).collect()
}

fn keys(dice: &mut Dice) -> KeyRange {
    KeyRange { key: some_bytes(dice), end: some_bytes(dice) }
}

fn put(dice: &mut Dice) -> Put {
    Put {
        key: some_bytes(dice),
        value: some_bytes(dice),
        lease: dice.next_u64() as i64,
        prev_kv: dice.chance(500_000),
        ignore_value: dice.chance(500_000),
        ignore_lease: dice.chance(500_000),
    }
}

fn txn(dice: &mut Dice, depth: u64) -> Txn {
    let compare = |dice: &mut Dice| Compare {
        range: keys(dice),
        result: [CompareResult::Equal, CompareResult::Greater, CompareResult::NotEqual]
            [dice.below(3) as usize],
        target: match dice.below(3) {
            0 => CompareTarget::Value(some_bytes(dice)),
            1 => CompareTarget::Lease(-1),
            _ => CompareTarget::Mod(dice.next_u64() as i64),
        },
    };
    let op = |dice: &mut Dice| match dice.below(if depth == 0 { 3 } else { 4 }) {
        0 => TxnOp::Put(put(dice)),
        1 => TxnOp::Delete(Delete { range: keys(dice), prev_kv: true }),
        2 => TxnOp::Range(Range {
            range: keys(dice),
            limit: dice.next_u64() as i64,
            order: SortOrder::Descend,
            target: SortTarget::Value,
            count_only: true,
            max_create_revision: -5,
            ..Range::default()
        }),
        _ => TxnOp::Txn(txn(dice, depth - 1)),
    };
    Txn {
        compares: (0..dice.below(3)).map(|_| compare(dice)).collect(),
        success: (0..dice.below(4)).map(|_| op(dice)).collect(),
        failure: (0..dice.below(4)).map(|_| op(dice)).collect(),
    }
}

fn once(action: Action) -> Action {
    let request = checksum(&action);
    Action::Once(Box::new(Once { client: 1, sequence: 2, received: 3, request, action }))
}

fn caller(dice: &mut Dice) -> Caller {
    match dice.below(3) {
        0 => Caller::default(),
        1 => Caller::member(),
        _ => Caller {
            user: User::Named(some_bytes(dice)),
            auth_revision: dice.next_u64(),
            fences: (0..dice.below(3))
                .map(|_| Fence { lock: some_bytes(dice), token: dice.next_u64() as i64 })
                .collect(),
        },
    }
}

fn command(dice: &mut Dice) -> Command {
    let action = match dice.below(16) {
        14 => Action::Keyspace(KeyspaceChange::Create {
            name: "orders".to_owned(),
            kind: [KeyspaceKind::Strong, KeyspaceKind::Eventual][dice.below(2) as usize],
            settings: KeyspaceSettings {
                replicas: 3,
                max_bytes: dice.next_u64(),
                write: dice.below(3) as u32,
                ..Default::default()
            },
            members: (0..dice.below(4)).map(|_| dice.next_u64()).collect(),
        }),
        15 => Action::Keyspace(match dice.below(9) {
            0 => KeyspaceChange::Alter {
                id: 7,
                settings: KeyspaceSettingsChange {
                    replicas: Some(1),
                    max_leases: Some(u64::MAX),
                    read: dice.chance(500_000).then(|| dice.next_u64() as u32),
                    ..Default::default()
                },
            },
            1 => KeyspaceChange::Place { id: 7, members: vec![1, u64::MAX] },
            2 => KeyspaceChange::Settle { id: 7, members: vec![1] },
            3 => KeyspaceChange::Move { id: 7, members: vec![1, u64::MAX] },
            4 => KeyspaceChange::Reach { id: 7, number: dice.next_u64() },
            5 => KeyspaceChange::Leave { id: 7, member: 1, term: dice.next_u64() },
            6 => KeyspaceChange::Adopt { number: dice.next_u64() },
            7 => KeyspaceChange::Member {
                id: dice.next_u64(),
                change: MemberPlaceChange {
                    zone: dice.chance(500_000).then(|| "eu-1".to_owned()),
                    weight: dice.chance(500_000).then(|| dice.below(100) as u32),
                    draining: dice.chance(500_000).then(|| dice.chance(500_000)),
                },
            },
            _ => KeyspaceChange::Delete { id: dice.next_u64() },
        }),
        12 if dice.chance(500_000) => Action::Downgrade(None),
        12 => Action::Ids(IdsChange::decode(&[&[4][..], &[7; 32]].concat()).expect("a change")),
        13 => Action::Downgrade(Some(Downgrade { level: 7, version: some_bytes(dice) })),
        9 => Action::Guard(GuardChange::Set { prefix: some_bytes(dice), lock: some_bytes(dice) }),
        10 => Action::Guard(GuardChange::Remove { prefix: some_bytes(dice) }),
        0 => Action::Put(put(dice)),
        1 => Action::Delete(Delete { range: keys(dice), prev_kv: false }),
        2 => Action::Txn(txn(dice, 3)),
        11 if dice.chance(500_000) => once(Action::Txn(txn(dice, 1))),
        3 => Action::Compact { revision: dice.next_u64() as i64 },
        4 => Action::LeaseGrant { id: 5, ttl: i64::MAX },
        5 => Action::LeaseRevoke { id: -5, term: dice.chance(500_000).then_some(9) },
        6 => Action::LeaseCheckpoint { term: 3, remaining: vec![(1, 2), (3, 4)] },
        7 => Action::Auth(crate::command_auth::tests::change(dice)),
        8 => Action::AuditCheckpoint { member: 1, records: 2, hash: some_bytes(dice) },
        _ => Action::Alarm { raise: true, member: u64::MAX, kind: AlarmKind::Corrupt },
    };
    let caller = caller(dice);
    Command { id: OpId { origin: dice.next_u64(), seq: 7, floor: 3 }, caller, action }
}

#[test]
fn a_command_without_a_caller_has_the_format_of_the_first_release() {
    let id = OpId { origin: 1, seq: 2, floor: 2 };
    let put = Put { key: Bytes::from_static(b"k"), ..Put::default() };
    let payload = encode(&Command::new(id, Action::Put(put)));
    assert_eq!(&payload[..], [0x10, 1, 2, 2, 1, 0, 1, b'k', 0, 0]);
}

#[test]
fn the_proposal_of_a_history_id_has_a_fixed_format() {
    let command = Command::new(OpId { origin: 1, seq: 2, floor: 2 }, Action::HistoryId(7));
    assert_eq!(&encode(&command)[..], [0x10, 1, 2, 2, 30, 7]);
    assert_eq!(decode(&encode(&command)), Ok(command));
}

#[test]
fn a_reclaim_has_a_fixed_format_and_is_no_command() {
    let command = Command::new(OpId { origin: 1, seq: 2, floor: 2 }, Action::HistoryId(7));
    assert_eq!(encode_proposal(&command.clone().into()), encode(&command));
    let reclaim = Proposal::new(command.id, command.caller, Effect::Reclaim(command.action));
    let payload = encode_proposal(&reclaim);
    assert_eq!(&payload[..], [0x10, 1, 2, 2, 32, 30, 7]);
    assert_eq!(decode_proposal(&payload), Ok(reclaim));
    assert!(decode(&payload).is_err());
}

#[test]
fn the_changes_of_ledgers_have_a_fixed_format() {
    let (id, mut record) = (OpId { origin: 1, seq: 2, floor: 2 }, LedgerRecord::default());
    (record.id, record.version, record.group, record.members) = (3, 4, 5, vec![9]);
    (record.name, record.policy, record.settings.max_keys) = ("a".into(), "keys".into(), 7);
    let numbers = [3, 4, 5, 0, 0, 7, 0, 1, 1, 9].map(u64::to_be_bytes).concat();
    for (effect, bytes) in [
        (Effect::PutLedger(Box::new(record)), [&[33, 1], &numbers[..], b"akeys"].concat()),
        (Effect::DeleteLedger(3), vec![34, 0, 0, 0, 0, 0, 0, 0, 3]),
    ] {
        let proposal = Proposal::new(id, Command::new(id, Action::HistoryId(7)).caller, effect);
        let payload = encode_proposal(&proposal);
        assert_eq!(payload, [&[0x10, 1, 2, 2], &bytes[..]].concat());
        assert_eq!(decode_proposal(&payload), Ok(proposal));
    }
}

#[test]
fn every_command_round_trips() {
    let mut dice = Dice::new(42);
    for _ in 0..2_000 {
        let command = command(&mut dice);
        let payload = encode(&command);
        assert_eq!(decode(&payload).unwrap(), command);
        assert_eq!(peek_id(&payload).unwrap(), command.id);
    }
}

#[test]
fn cut_and_flipped_payloads_never_panic() {
    let mut dice = Dice::new(43);
    for _ in 0..500 {
        let payload = encode(&command(&mut dice));
        for cut in 0..payload.len() {
            assert!(decode(&payload.slice(..cut)).is_err(), "a cut command must not decode");
        }
        let mut flipped = payload.to_vec();
        let at = dice.below(flipped.len() as u64) as usize;
        flipped[at] ^= 1 << dice.below(8);
        let _ = decode(&Bytes::from(flipped));
    }
}

#[test]
fn another_releases_format_is_refused_by_name() {
    let error = decode(&Bytes::from_static(&[0x12, 0, 0, 0])).unwrap_err();
    assert_eq!(error.what, "command: a format of another release");
}
