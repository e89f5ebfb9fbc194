//! Logs whose records were damaged or deleted by hand.

use crate::store::{Store, event, pick};
use quorate_base::Dice;
use quorate_store::{Action, Delete, KeyRange, MemView, Put};
use quorate_streams::{Append, Batch, Error, Log, Read, Retention, Selection};

const DB: &str = "/quorate/streams/db/";

fn log(store: &Store) -> Log<'_, MemView> {
    Log::recover(&store.view).unwrap()
}

fn append(store: &mut Store, stream: &str) -> u64 {
    let append = Append { events: vec![event(stream)], ..Append::default() };
    let mut batch = Batch::new(log(store), 5);
    let position = batch.append(&append).unwrap().positions[0];
    let txn = batch.into_txn();
    assert!(store.commit(txn));
    position
}

fn delete(store: &mut Store, prefix: &str) {
    let range = KeyRange::prefix(format!("{DB}{prefix}"));
    store.apply(Action::Delete(Delete { range, prev_kv: false }));
}

fn put_head(store: &mut Store, value: &'static str) {
    let key = format!("{DB}head").into();
    store.apply(Action::Put(Put { key, value: value.into(), ..Put::default() }));
}

/// Follows the pages of a read, and returns the positions.
fn read(store: &Store, streams: &[&str], after: u64) -> Result<Vec<u64>, Error> {
    let streams = streams.iter().map(|name| (*name).to_owned()).collect();
    let selection = Selection { streams, query: Vec::new() };
    let (mut read, mut positions) = (Read { selection, after, ..Read::default() }, Vec::new());
    loop {
        let page = log(store).read(&read)?;
        positions.extend(page.records.iter().map(|record| record.position));
        read.after = page.next;
        if !page.more {
            return Ok(positions);
        }
    }
}

/// A log after some appends and retentions.
fn random_log(dice: &mut Dice) -> Store {
    let mut store = Store::new();
    for _ in 0..dice.between(1, 8) {
        append(&mut store, pick(dice, &["a", "b", ""]));
        if dice.below(3) == 0 {
            let stream = pick(dice, &["a", "b", ""]);
            let truncate = dice.below(store.log().describe(stream).unwrap().version + 1);
            let txn = store.log().retain(stream, Retention { truncate, ..Retention::default() }, 5);
            store.commit(txn.unwrap());
        }
        assert_eq!(log(&store).sweep("", 5).unwrap().txn.success, [], "nothing is damaged");
    }
    store
}

#[test]
fn a_damaged_head_is_recovered_and_no_position_repeats() {
    let mut jumps = 0;
    for seed in 0..400 {
        let mut dice = Dice::new(seed);
        let mut store = random_log(&mut dice);
        let (last, kept) = (store.log().head(), read(&store, &["a"], 0));
        let events = KeyRange::prefix(format!("{DB}e/"));
        let has_events = store.view.page(&events, 0, 0, 0).unwrap().more;
        // The last value is a valid head of an empty log, which only the events contradict.
        let values = ["damaged", "", "\x01\x08\x01\x18\x07", "\x01"];
        put_head(&mut store, pick(&mut dice, &values[..3 + usize::from(has_events)]));
        let is_compacted = dice.below(2) == 0;
        if is_compacted {
            store.apply(Action::Compact { revision: store.view.revision() });
        }
        let is_exact = has_events || !is_compacted;
        if is_exact {
            assert_eq!(read(&store, &["a"], 0), kept, "seed {seed}");
        }
        let next = append(&mut store, "b");
        assert!(next == last + 1 || !is_exact && next > last, "seed {seed}: {next} after {last}");
        assert_eq!(store.log().head(), next, "the append has stored the head");
        jumps += usize::from(!is_exact);
    }
    assert!(jumps > 0);
}

#[test]
fn a_sweep_stores_a_head_that_was_deleted() {
    let mut store = Store::new();
    store.append(vec![event("a"), event("")]);
    delete(&mut store, "head");
    let txn = log(&store).sweep("", 5).unwrap().txn;
    assert!(store.commit(txn));
    assert_eq!(store.log().head(), 2);
}

#[test]
fn readers_are_told_of_events_that_were_deleted_by_hand() {
    for tables in [&["e/0000000000000002"][..], &["e/"], &["d/", "e/", "i", "s/"]] {
        let mut store = Store::new();
        store.append(vec![event("a"); 3]);
        tables.iter().for_each(|table| delete(&mut store, table));
        assert_eq!(append(&mut store, "new"), 4, "{tables:?}");
        for streams in [&[][..], &["a"]] {
            let read = read(&store, streams, 1);
            assert!(matches!(read, Err(Error::Removed { .. })), "{tables:?} {streams:?}: {read:?}");
        }
        assert_eq!(read(&store, &[], 3), Ok(vec![4]), "{tables:?}");
        assert_eq!(read(&store, &["new"], 0), Ok(vec![4]), "{tables:?}");
    }
}
