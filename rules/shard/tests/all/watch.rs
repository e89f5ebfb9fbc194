//! A watch has no gap, also if keys move while it reads its first position.

use crate::direct::{Direct, finish};
use quorate_shard::{
    Call, Chore, Cluster, Goal, Lost, Memory, Mover, Position, Request, Watch, execute,
};
use quorate_store::shard::Reply;
use quorate_store::{Event, KeyRange, Put, Txn, TxnOp};
use std::cell::Cell;

const KEYS: usize = 24;

/// Writes every key, which increases its version by one.
fn put_all(cluster: &Direct) {
    let put = |number| TxnOp::Put(Put { key: format!("{number:02}").into(), ..Put::default() });
    let txn = Txn { success: (0..KEYS).map(put).collect(), ..Txn::default() };
    finish(execute(cluster, &Request { txn, ..Request::default() })).unwrap();
}

/// A cluster in which other clients write all keys, finish a move and write again, just before one call of the watch.
struct Interrupted {
    inner: Direct,
    goal: Goal,
    /// How many calls are answered before the interruption.
    calls_before: usize,
    calls: Cell<usize>,
}

impl Cluster for Interrupted {
    fn groups(&self) -> Vec<u64> {
        self.inner.groups()
    }

    fn memory<T>(&self, work: impl FnOnce(&mut Memory) -> T) -> T {
        self.inner.memory(work)
    }

    async fn call(&self, calls: Vec<(u64, Call)>) -> Vec<Result<Reply, Lost>> {
        let answer = |call| {
            if self.calls.replace(self.calls.get() + 1) == self.calls_before {
                put_all(&self.inner);
                while finish(Mover::default().advance(&self.inner, &self.goal)).unwrap() {}
                put_all(&self.inner);
            }
            self.inner.answer(call)
        };
        calls.into_iter().map(answer).collect()
    }

    fn later(&self, chore: Chore) {
        self.inner.later(chore);
    }

    async fn pause(&self) {}

    fn is_overdue(&self) -> bool {
        self.calls.get() > 100
    }
}

/// All changes after a position.
fn changes_after(cluster: &Direct, position: Position) -> Vec<Event> {
    let (mut watch, mut queries) = Watch::new(KeyRange::all(), position).unwrap();
    let mut all = Vec::new();
    while let Some((shard, query)) = queries.pop() {
        let reply = cluster.answer((shard as u64, Call::Query(query.clone())));
        let Ok(Reply::Changes(changes)) = reply else { panic!("{query:?} got {reply:?}") };
        let (events, next) = watch.receive(shard, changes);
        all.extend(events);
        // A query that follows itself waits for future changes.
        queries.extend(next.into_iter().filter(|(_, next)| *next != query));
    }
    all
}

#[test]
fn a_watch_that_begins_during_a_move_sees_every_change_after_its_first_one() {
    // The watch reads the map, and then the status of each of the three shards.
    for calls_before in 0..4 {
        let inner = Direct::new();
        let mut goal = Goal { shards: 2, generation: 0, groups: inner.groups(), page_keys: 2 };
        finish(Mover::default().advance(&inner, &goal)).unwrap();
        put_all(&inner);
        (goal.shards, goal.generation) = (3, 1);
        assert!(
            finish(Mover::default().advance(&inner, &goal)).unwrap(),
            "the move has more pages"
        );

        let cluster = Interrupted { inner, goal, calls_before, calls: Cell::new(0) };
        let position = finish(Position::now(&cluster)).unwrap();
        put_all(&cluster.inner);

        let events = changes_after(&cluster.inner, position);
        for key in (0..KEYS).map(|number| format!("{number:02}")) {
            let of_key = events.iter().filter(|event| event.kv.key == key);
            let versions: Vec<_> = of_key.map(|event| event.kv.version).collect();
            let is_whole = !versions.is_empty() && [2, 3, 4].ends_with(&versions);
            assert!(is_whole, "key {key} has {versions:?} after {calls_before} calls");
        }
    }
}
