//! The manifest counts the runs of a level in one byte, and every flush adds a run. These tests
//! flush more often than that without merges, and open directories that already have too many runs.

use super::lsm::TreeEngine;
use super::{Limits, MARK_KEY, Options, Resources, repair};
use lsm_tree::compaction::filter::{CompactionFilter, Context, Factory, ItemAccessor, Verdict};
use lsm_tree::{AbstractTree, AnyTree, Config, SequenceNumberCounter};
use quorate_engine::{Engine, EngineRead};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

const SMALL: Options =
    Options { memtable_bytes: 64 << 10, cache_bytes: 1 << 20, table_bytes: 64 << 10 };

/// More flushes than a manifest can count runs.
const FLUSHES: u64 = 300;

fn open(dir: &Path) -> Result<TreeEngine, super::StateError> {
    TreeEngine::open_with(dir, SMALL, &Resources::of_one(&SMALL))
}

type Model = BTreeMap<Vec<u8>, Vec<u8>>;

/// The writes of a flush: new values for old keys, and the delete of a key from an earlier flush.
fn writes(flush: u64) -> [(Vec<u8>, Option<Vec<u8>>); 4] {
    let key = |name: &str, id: u64| format!("{name}-{id:03}").into_bytes();
    let value = Some(format!("flush {flush}").into_bytes());
    [
        (b"counter".to_vec(), value.clone()),
        (key("key", flush % 50), value.clone()),
        (key("short-lived", flush), value),
        (key("short-lived", flush.saturating_sub(20)), None),
    ]
}

/// The state after this number of flushes.
fn model(flushes: u64) -> Model {
    let mut model = Model::new();
    for (key, value) in (1..=flushes).flat_map(writes) {
        match value {
            Some(value) => model.insert(key, value),
            None => model.remove(&key),
        };
    }
    model
}

fn flush(engine: &mut TreeEngine, mark: u64) {
    for (key, value) in writes(mark) {
        match value {
            Some(value) => engine.put(&key, &value),
            None => engine.delete(&key),
        }
    }
    engine.publish(mark).unwrap();
    assert_eq!(engine.sync(), Ok(mark));
}

/// Compares the whole state with the model at the engine's mark.
fn assert_whole(engine: &TreeEngine, flushes: u64) {
    assert_eq!(engine.mark(), flushes);
    let expected = model(flushes);
    let pairs = engine.range(b"", None).map(Result::unwrap);
    let pairs: Model = pairs.map(|(key, value)| (key.to_vec(), value.to_vec())).collect();
    assert_eq!(pairs, expected);
    for (key, _) in (1..=flushes).flat_map(writes) {
        let found = engine.get(&key).unwrap();
        assert_eq!(found.as_deref(), expected.get(&key).map(|value| &value[..]), "{key:?}");
    }
}

fn config(dir: &Path) -> Config {
    Config::new(dir, SequenceNumberCounter::default(), SequenceNumberCounter::default())
}

fn files(dir: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name());
    let mut names: Vec<String> = entries.map(|name| name.into_string().unwrap()).collect();
    names.sort();
    names
}

#[test]
fn a_disk_without_room_for_merges_takes_any_number_of_flushes() {
    let dir = tempfile::tempdir().unwrap();
    let without_merges = || {
        let engine = open(dir.path()).unwrap();
        engine.keep_free(u64::MAX);
        engine
    };
    let mut engine = without_merges();
    for mark in 1..=FLUSHES {
        flush(&mut engine, mark);
        if mark % 50 == 0 {
            assert_whole(&engine, mark);
            drop(engine);
            engine = without_merges();
            assert_whole(&engine, mark);
        }
    }
    // The overflow was merged nevertheless: there are fewer files than flushes.
    assert!(files(&dir.path().join("tables")).len() < 128);
    engine.keep_free(0);
    assert!(engine.wait_quiet(Duration::from_secs(60)));
    assert_whole(&engine, FLUSHES);
    assert_eq!(files(&dir.path().join("overflow")), ["list"], "every run moved to the tree");
    drop(engine);
    let tree = config(dir.path()).open().expect("its manifest is whole");
    assert!(tree.l0_run_count() < 10, "level 0 still has {} runs", tree.l0_run_count());
    drop(tree);
    assert_whole(&open(dir.path()).unwrap(), FLUSHES);
}

/// Blocks merges of the tree at their first entry while the lock is held.
struct Gate(Arc<Mutex<()>>);

impl Factory for Gate {
    fn name(&self) -> &str {
        "gate"
    }

    fn make_filter(&self, _: &Context) -> Box<dyn CompactionFilter> {
        Box::new(Gate(self.0.clone()))
    }
}

impl CompactionFilter for Gate {
    fn filter_item(&mut self, _: ItemAccessor<'_>, _: &Context) -> lsm_tree::Result<Verdict> {
        drop(self.0.lock());
        Ok(Verdict::Keep)
    }
}

/// An engine whose merge is blocked by the gate, and its tree.
fn merging(
    dir: &Path,
    gate: &Arc<Mutex<()>>,
    resources: &Resources,
) -> (TreeEngine, lsm_tree::Tree) {
    let filter: Arc<dyn Factory> = Arc::new(Gate(gate.clone()));
    let tree = config(dir).with_compaction_filter_factory(Some(filter)).open().unwrap();
    let AnyTree::Standard(merged) = tree.clone() else { panic!("values lie beside their keys") };
    let mut engine = TreeEngine::over(tree, dir, SMALL, resources).unwrap();
    let deadline = Instant::now() + Duration::from_secs(30);
    while !merged.is_compacting() {
        assert!(Instant::now() < deadline, "no merge began");
        let mark = engine.mark() + 1;
        flush(&mut engine, mark);
    }
    (engine, merged)
}

#[test]
fn flushes_go_on_while_a_merge_takes_long() {
    let dir = tempfile::tempdir().unwrap();
    let gate = Arc::new(Mutex::new(()));
    let held = gate.lock().unwrap();
    let (mut engine, merged) = merging(dir.path(), &gate, &Resources::of_one(&SMALL));
    let last = engine.mark() + FLUSHES;
    for mark in engine.mark() + 1..=last {
        flush(&mut engine, mark);
        assert!(merged.l0_run_count() < 256, "the manifest cannot count the runs");
    }
    assert!(merged.is_compacting(), "the merge is still under way");
    assert_whole(&engine, last);
    drop(held);
    assert!(engine.wait_quiet(Duration::from_secs(60)));
    assert_whole(&engine, last);
    assert!(merged.l0_run_count() < 10);
    drop((engine, merged));
    assert_whole(&open(dir.path()).unwrap(), last);
}

#[test]
fn a_long_merge_of_one_engine_does_not_stop_the_others() {
    let dir = tempfile::tempdir().unwrap();
    let gate = Arc::new(Mutex::new(()));
    let held = gate.lock().unwrap();
    let resources = Resources::new(Limits::small());
    let (slow, merged) = merging(&dir.path().join("slow"), &gate, &resources);
    let other = dir.path().join("other");
    let mut other = TreeEngine::open_with(&other, SMALL, &resources).unwrap();
    (1..=20).for_each(|mark| flush(&mut other, mark));
    assert!(other.wait_quiet(Duration::from_secs(60)), "its merges wait for the other engine");
    assert_whole(&other, 20);
    // An engine closes although another one is merging.
    drop(other);
    assert!(merged.is_compacting(), "the merge is still under way");
    drop(held);
    assert_whole(&slow, slow.mark());
}

/// Creates a directory of a release without an overflow: older tables, and above them one run per flush.
fn overfull(dir: &Path) {
    let tree = config(dir).open().unwrap();
    for mark in 1..=FLUSHES + 1 {
        for (key, value) in writes(mark) {
            match value {
                Some(value) => tree.insert(key, value, mark),
                None => tree.remove(key, mark),
            };
        }
        tree.insert(MARK_KEY, mark.to_be_bytes(), mark);
        tree.flush_active_memtable(0).unwrap();
        if mark == 1 {
            tree.major_compact(1 << 20, 0).unwrap();
        }
    }
    assert_eq!(tree.l0_run_count() as u64, FLUSHES);
}

#[test]
fn a_directory_with_more_runs_than_its_manifest_counts_is_opened() {
    let dir = tempfile::tempdir().unwrap();
    let (tables, current) = (dir.path().join("tables"), dir.path().join("current"));
    overfull(dir.path());
    let before = files(&tables);
    assert!(config(dir.path()).open().is_err(), "the tree itself cannot read it");
    assert_eq!(files(&tables), before, "and removes nothing");

    // Simulates a crash just before the manifest is replaced: the repair is repeated.
    let old = std::fs::read(&current).unwrap();
    repair::limit_level_0(dir.path()).unwrap();
    assert_ne!(std::fs::read(&current).unwrap(), old);
    std::fs::write(&current, old).unwrap();

    let mut engine = open(dir.path()).unwrap();
    assert_whole(&engine, FLUSHES + 1);
    flush(&mut engine, FLUSHES + 2);
    assert_whole(&engine, FLUSHES + 2);
    drop(engine);
    let mut engine = open(dir.path()).unwrap();
    assert_whole(&engine, FLUSHES + 2);
    assert!(engine.wait_quiet(Duration::from_secs(60)));
    assert_whole(&engine, FLUSHES + 2);
    drop(engine);
    assert!(files(&tables).len() < 20, "its runs are merged");
}
