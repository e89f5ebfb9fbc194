//! A store with records of services answers its users as a store without them does.

use crate::common::requests::Maker;
use crate::common::*;
use bytes::Bytes;
use quorate_store::proposal::{Effect, Proposal};
use quorate_store::*;

const HEAD: &str = "/quorate/streams/db/head";
const RECORDS: [&str; 5] =
    ["/quorate/config/", "/quorate/consul/kv/a", "/quorate/services/n", "/quorate/streams/z", HEAD];
/// The keys of users: one in each gap between the records, and some at their edges.
const KEYS: [&str; 9] = [
    "/a",
    "/quorate/barrier/b",
    "/quorate/config",
    "/quorate/config0",
    "/quorate/latch/l",
    "/quorate/semaphore/s",
    "/quorate/services0",
    "/quorate/streams0",
    "z",
];

fn key(maker: &mut Maker) -> Bytes {
    b(KEYS[maker.dice.below(KEYS.len() as u64) as usize])
}

/// A key of a user, or a range that does not name records.
fn keys(maker: &mut Maker) -> KeyRange {
    let ranges =
        [("\0", "\0"), ("/", "0"), ("/quorate/consul/", "\0"), ("/", "/quorate/services/z")];
    match ranges.get(maker.dice.below(7) as usize) {
        Some((key, end)) => range(key, end).range,
        None => KeyRange::single(key(maker)),
    }
}

/// Moves a random transaction to the keys of this test.
fn moved(maker: &mut Maker, txn: &mut Txn) {
    txn.compares.iter_mut().for_each(|compare| compare.range = keys(maker));
    for operation in txn.success.iter_mut().chain(&mut txn.failure) {
        match operation {
            TxnOp::Range(read) => read.range = keys(maker),
            TxnOp::Put(put) => {
                *put = Put { key: key(maker), value: put.value.clone(), ..Put::default() }
            }
            TxnOp::Delete(delete) => delete.range = keys(maker),
            TxnOp::Txn(nested) => moved(maker, nested),
        }
    }
}

/// Applies an action as a member does.
fn write(store: &mut Store, mut action: Action) -> Outcome {
    let view = view(store);
    records::spare_log_head(&view, &mut action);
    if !records::must_split(&view, &action) {
        return apply(store, action);
    }
    let Outcome { revision, result } =
        apply(store, Action::Txn(records::split(&view, &action).unwrap()));
    Outcome { revision, result: result.map(|answer| records::join(&action, answer).unwrap()) }
}

fn put_all(keys: &[&str]) -> Action {
    let success = keys.iter().map(|key| TxnOp::Put(put_of(key, "1"))).collect();
    Action::Txn(Txn { success, ..Txn::default() })
}

fn changes(view: &View<MemView>, range: &KeyRange) -> Polled<Event> {
    let watch = Watch { range: range.clone(), ..Watch::default() };
    let mut cursor = Cursor::new(watch, 1, view.revision()).for_user(view);
    cursor.poll(view, &Ring::after(view.revision(), 0), &Event::clone, usize::MAX).unwrap()
}

#[test]
fn no_answer_depends_on_records_that_the_request_only_spans() {
    for seed in 0..60 {
        let (mut maker, mut with, mut without) = (Maker::new(seed), fresh(), fresh());
        done(&mut with, put_all(&[&KEYS[..], &RECORDS].concat()));
        done(&mut without, put_all(&KEYS));
        for _ in 0..40 {
            let (shown, expected) = (view(&mut with), view(&mut without));
            let mut read = maker.read_txn(shown.revision());
            moved(&mut maker, &mut read);
            assert_eq!(shown.read_user_txn(&read), expected.read_txn(&read), "{seed}: {read:?}");
            let ask = Range { range: keys(&mut maker), ..maker.range(shown.revision()) };
            assert_eq!(changes(&shown, &ask.range), changes(&expected, &ask.range), "{seed}");
            let shown = shown.for_user(&ask.range);
            assert_eq!(shown.range(&ask), expected.range(&ask), "{seed}: {ask:?}");
            assert_eq!(shown.measure(&ask), expected.measure(&ask), "{seed}: {ask:?}");
            let page = |view: &View<MemView>| view.page(&ask.range, ask.revision, 3, 1 << 20);
            assert_eq!(page(&shown), page(&expected), "{seed}: {ask:?}");

            let mut txn = maker.txn(shown.revision());
            moved(&mut maker, &mut txn);
            let action = match maker.dice.below(8) {
                0 => Action::Delete(Delete { range: keys(&mut maker), prev_kv: true }),
                1 | 2 => put_all(&KEYS[maker.dice.below(9) as usize..]),
                _rest => Action::Txn(txn),
            };
            let expected = apply(&mut without, action.clone());
            assert_eq!(write(&mut with, action.clone()), expected, "{seed}: {action:?}");
        }
        let named = range("/quorate/", "/quorate0");
        let left = view(&mut with).for_user(&named.range).range(&named).unwrap().kvs;
        let is_untouched =
            |pair: &&KeyValue| records::is_record(&pair.key) && pair.mod_revision == 2;
        assert_eq!(left.iter().filter(is_untouched).count(), RECORDS.len(), "{seed}");
    }
}

#[test]
fn a_split_on_an_old_view_changes_nothing() {
    let mut store = fresh();
    done(&mut store, put("z", "1"));
    let (result, target) = (CompareResult::Equal, CompareTarget::Value(b("1")));
    let compares = vec![Compare { range: KeyRange::all(), result, target }];
    let success = vec![TxnOp::Put(put_of("z", "2"))];
    let action = Action::Txn(Txn { compares, success, failure: Vec::new() });
    let parts = records::split(&view(&mut store), &action).unwrap();
    done(&mut store, put("/a", "another value"));
    assert_eq!(records::join(&action, done(&mut store, Action::Txn(parts))), None);
    assert_eq!(store.revision(), 3);
}

#[test]
fn a_write_that_names_records_removes_all_but_the_head_of_the_event_log() {
    let mut store = fresh();
    done(&mut store, put_all(&RECORDS));
    done(&mut store, Action::LeaseGrant { id: 1, ttl: 9 });
    let revoke = Action::LeaseRevoke { id: 1, term: None };
    for action in
        [delete_range("/quorate/", "/quorate0"), delete(HEAD), put_leased(HEAD, "2", 1), revoke]
    {
        write(&mut store, action).result.unwrap();
    }
    assert_eq!(shown(&view(&mut store).range(&everything()).unwrap()), format!("{HEAD}=2"));
}

#[test]
fn a_reclaim_passes_nospace_and_not_corrupt() {
    let mut store = fresh();
    let propose = |store: &mut Store, effect| {
        let proposal = Proposal::new(OpId::default(), Caller::default(), effect);
        let outcome = store.apply_proposal(store.applied().0 + 1, 1, Some(&proposal));
        outcome.unwrap().unwrap().result.map(drop)
    };
    done(&mut store, Action::Alarm { raise: true, member: 1, kind: AlarmKind::NoSpace });
    assert_eq!(propose(&mut store, Effect::Action(put("a", "1"))), Err(StoreError::NoSpace));
    assert_eq!(propose(&mut store, Effect::Reclaim(put("a", "2"))), Ok(()));
    done(&mut store, Action::Alarm { raise: true, member: 1, kind: AlarmKind::Corrupt });
    assert_eq!(propose(&mut store, Effect::Reclaim(put("a", "3"))), Err(StoreError::Corrupt));
    assert_eq!(shown(&view(&mut store).range(&everything()).unwrap()), "a=2");
}
