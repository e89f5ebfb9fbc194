//! The history of a key equals its events, in pages of any size and at any progress of a compaction.

use crate::common::requests::Maker;
use crate::common::*;
use bytes::Bytes;
use quorate_store::*;
use std::collections::BTreeMap;

/// The events of a key that a compaction leaves, newest first: the later ones, and the put that the compacted revision shows.
fn kept(events: &[Event], compacted: i64) -> Vec<Event> {
    let later = events.partition_point(|event| event.kv.mod_revision <= compacted);
    let first = later - usize::from(events[..later].last().is_some_and(|last| !last.delete));
    events[first..].iter().rev().map(|event| Event { prev: None, ..event.clone() }).collect()
}

fn in_pages(view: &View<MemView>, key: &Bytes, limit: usize, max_bytes: usize) -> KeyHistory {
    let mut all = KeyHistory { more: true, ..KeyHistory::default() };
    while all.more {
        let before = all.changes.last().map_or(i64::MAX, |last| last.kv.mod_revision);
        let page = view.key_history(key, before, limit, max_bytes).unwrap();
        assert!(!page.changes.is_empty() || before == i64::MAX, "a promised page is empty");
        let beyond = page.changes.iter().skip(limit - 1).map(|change| change.kv.mod_revision);
        assert_eq!(beyond.clone().min(), beyond.max(), "only one revision exceeds the limit");
        all = KeyHistory { changes: [all.changes, page.changes].concat(), ..page };
    }
    all
}

#[test]
fn the_pages_of_a_key_are_its_events_that_are_not_compacted() {
    let (mut deletions, mut cuts) = (0, 0);
    for seed in 0..20 {
        let (mut maker, mut store) = (Maker::new(seed), fresh());
        let mut events: BTreeMap<Bytes, Vec<Event>> = BTreeMap::new();
        for index in 1..=300 {
            let command = maker.command(store.revision(), 1);
            store.apply(index, 1, Some(&command)).unwrap();
            store.compact_step(maker.dice.between(1, 2) as usize).unwrap();
            let Published { view, events: new, .. } = store.publish().unwrap();
            new.into_iter().for_each(|it| events.entry(it.kv.key.clone()).or_default().push(it));
            for (key, events) in events.iter().filter(|_| index % 10 == 0) {
                let changes = kept(events, view.compacted());
                let is_cut = changes.last().is_some_and(|oldest| oldest.kv.version > 1);
                let before = maker.dice.between(1, view.revision() as u64 + 2) as i64;
                let older = changes.iter().filter(|it| it.kv.mod_revision < before).cloned();
                let page = view.key_history(key, before, usize::MAX, usize::MAX).unwrap();
                assert_eq!(page.changes, older.collect::<Vec<_>>(), "seed {seed}, before {before}");
                deletions += changes.iter().filter(|change| change.delete).count();
                cuts += usize::from(is_cut);
                let (limit, bytes) = (maker.dice.between(1, 5), maker.dice.below(20));
                let found = in_pages(&view, key, limit as usize, bytes as usize);
                assert_eq!(found, KeyHistory { changes, more: false, is_cut }, "seed {seed}");
            }
        }
    }
    assert!(deletions > 100 && cuts > 100, "{deletions} deletions, {cuts} cuts");
}
