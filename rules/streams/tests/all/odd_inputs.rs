//! Stored bytes, damaged records, and work that exceeds one page or one transaction.

use crate::store::{Store, event, pick};
use quorate_base::Dice;
use quorate_store::{Action, KeyRange, KeyValue, Put};
use quorate_streams::group::{Group, MAX_OPEN, Receive, Settings, Settle};
use quorate_streams::{
    Append, Batch, Condition, Error, Event, ID_GRACE_MS, Log, QueryItem, Read, Retention,
    Selection, Snapshot,
};

fn pairs(store: &Store) -> Vec<KeyValue> {
    store.view.page(&KeyRange::all(), 0, usize::MAX, usize::MAX).unwrap().kvs
}

/// A store with records of every kind.
fn example() -> Store {
    let mut store = Store::new();
    let tagged =
        |id: &str| Event { id: id.into(), tags: vec!["t".into()], data: "D".into(), ..event("s") };
    store.append(vec![tagged("i"), tagged("j")]);
    let txn =
        store.log().retain("s", Retention { max_count: 1, ..Retention::default() }, 9).unwrap();
    store.commit(txn);
    store.apply(Action::LeaseGrant { id: 7, ttl: 60 });
    let change = store.transact(|draft, log| {
        log.save_snapshot(draft, "s", &Snapshot { version: 2, data: "S".into() })?;
        let mut group = Group::create(draft, log, "g", &Settings::default())?;
        group.receive(draft, log, Receive { lease: 7, limit: 1, now_ms: 9 })?;
        group.settle(
            draft,
            &Settle { lease: 7, park: vec![2], reason: "R".into(), ..Settle::default() },
        )
    });
    change.unwrap();
    store
}

#[test]
fn the_stored_bytes_do_not_change() {
    let line =
        |pair: &KeyValue| format!("{} {}\n", pair.key.escape_ascii(), pair.value.escape_ascii());
    let found: String = pairs(&example()).iter().map(line).collect();
    assert_eq!(found, include_str!("../format-1.txt"), "\n{found}");
}

#[test]
fn damaged_records_and_foreign_keys_cause_errors_and_no_panic() {
    let mut errors = 0;
    for seed in 0..2_000 {
        let (mut store, mut dice) = (example(), Dice::new(seed));
        let KeyValue { key, value, .. } = pick(&mut dice, &pairs(&store));
        let mut parts = [key.to_vec(), value.to_vec()];
        let part = &mut parts[usize::from(dice.below(4) > 0)];
        let at = dice.below(part.len() as u64 + 1) as usize;
        let huge = [vec![8 * dice.between(1, 4) as u8], vec![0xff; 9], vec![1]].concat();
        let bytes = [vec![dice.next_u64() as u8], vec![b'0'], huge];
        part.splice(at..(at + dice.below(2) as usize).min(part.len()), pick(&mut dice, &bytes));
        let [key, value] = parts.map(Into::into);
        store.apply(Action::Put(Put { key, value, ..Put::default() }));
        errors += usize::from(use_everything(&mut store, dice.below(2) == 0).is_err());
    }
    assert!(errors > 500, "only {errors} damages were noticed");
}

fn use_everything(store: &mut Store, backwards: bool) -> Result<(), Error> {
    let log = Log::open(&store.view)?;
    let query = vec![QueryItem { kinds: vec!["T".into()], tags: vec!["t".into()] }];
    let selection = Selection { streams: vec!["s".into()], query };
    let read = Read { selection, backwards, skip_removed: true, ..Read::default() };
    log.read(&read)?;
    log.read(&Read { after_version: 1, before_version: 3, ..read.clone() })?;
    log.streams("", "")?;
    log.snapshot("s")?;
    log.retain("", Retention { max_age_ms: 1, ..Retention::default() }, u64::MAX)?;
    log.sweep("", 20)?;
    log.sweep("", u64::MAX)?;
    let condition = Some(Condition { selection: read.selection, after: 2 });
    let append = Append { events: vec![event("s")], condition, ..Append::default() };
    Batch::new(log, 0).append(&append)?;
    store.transact(|draft, log| {
        let mut group = Group::load(draft, "g")?;
        group.settle(draft, &Settle { replay: vec![2], ..Settle::default() })?;
        group.receive(draft, log, Receive { lease: 7, limit: 5, now_ms: u64::MAX }).map(drop)
    })
}

fn sweep_all(store: &mut Store, now_ms: u64) {
    let mut from = Some(String::new());
    while let Some(stream) = from {
        let step = store.log().sweep(&stream, now_ms).unwrap();
        assert!(step.txn.success.len() < 2_000 && store.commit(step.txn));
        from = step.next;
    }
}

#[test]
fn retention_works_in_steps_and_leaves_only_the_versions() {
    let mut store = Store::new();
    let numbered =
        |number: u32| Event { id: number.to_string(), ..event(&(number % 300).to_string()) };
    store.append((0..900).map(numbered).collect());
    for stream in 0..300 {
        let by_age = Retention { max_age_ms: 10, ..Retention::default() };
        let txn = store.log().retain(&stream.to_string(), by_age, 5).unwrap();
        store.commit(txn);
    }
    sweep_all(&mut store, 100);
    assert_eq!(store.log().read(&Read::default()).unwrap().records, []);
    let repeated = Append { events: vec![numbered(899)], ..Append::default() };
    let repeat = |store: &Store| Batch::new(store.log(), 0).append(&repeated).unwrap().positions;
    sweep_all(&mut store, 100 + ID_GRACE_MS);
    assert_eq!(repeat(&store), [900]);
    sweep_all(&mut store, 101 + ID_GRACE_MS);
    assert_eq!(repeat(&store), [901]);
    assert_eq!(pairs(&store).len(), 1 + 2 * 300, "the head, and each stream with its retention");
}

#[test]
fn a_search_that_finds_nothing_ends_in_bounded_pages() {
    let mut store = Store::new();
    let tags = |tag: u32| Event { tags: vec![(tag % 2).to_string()], ..event("s") };
    store.append((0..1_000).map(tags).collect());
    let query = vec![QueryItem { kinds: Vec::new(), tags: vec!["0".into(), "1".into()] }; 128];
    let mut read = Read { selection: Selection { streams: Vec::new(), query }, ..Read::default() };
    let first = store.log().read(&read).unwrap();
    assert!(first.more && first.records.is_empty() && first.next > 0, "{first:?}");
    let condition = Some(Condition { selection: read.selection.clone(), after: 0 });
    let append = Append { events: vec![event("s")], condition, ..Append::default() };
    assert!(matches!(Batch::new(store.log(), 0).append(&append), Err(Error::Invalid(_))));
    read.after = 2 * first.next;
    assert!(!store.log().read(&read).unwrap().more);
}

#[test]
fn a_group_reports_removed_events_and_too_many_parked_ones() {
    let mut store = Store::new();
    store.apply(Action::LeaseGrant { id: 7, ttl: 60 });
    store.append(vec![event("s"); MAX_OPEN]);
    store.append(vec![event("s"); 2]);
    let settings = Settings { max_attempts: 5, ..Settings::default() };
    store.transact(|draft, log| Group::create(draft, log, "g", &settings)).unwrap();
    let request = Receive { lease: 7, limit: MAX_OPEN, now_ms: 0 };
    let receive = |store: &mut Store| {
        let received =
            store.transact(|draft, log| Group::load(draft, "g")?.receive(draft, log, request));
        received.map(|received| received.deliveries.len())
    };
    assert_eq!(receive(&mut store), Ok(MAX_OPEN));
    let txn =
        store.log().retain("", Retention { max_count: 1, ..Retention::default() }, 0).unwrap();
    store.commit(txn);
    sweep_all(&mut store, 0);
    assert_eq!(receive(&mut store), Ok(0), "the pending events are parked");
    assert_eq!(
        receive(&mut store),
        Err(Error::TooManyParked { group: "g".into(), limit: MAX_OPEN })
    );
    let settle = Settle { acknowledge: (1..=MAX_OPEN as u64).collect(), ..Settle::default() };
    store.transact(|draft, _| Group::load(draft, "g")?.settle(draft, &settle)).unwrap();
    assert_eq!(receive(&mut store), Err(Error::Removed { position: 1_001 }));
}

#[test]
fn a_log_whose_head_was_deleted_is_damaged() {
    let mut store = example();
    let range = KeyRange::single("/quorate/streams/db/head");
    store.apply(Action::Delete(quorate_store::Delete { range, prev_kv: false }));
    let opened = quorate_streams::Log::open(&store.view);
    assert!(matches!(opened, Err(Error::Damaged { .. })));
}
