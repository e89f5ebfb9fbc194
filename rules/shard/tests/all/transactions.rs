//! Random transactions give the same answers over shards as in one store, also while keys move.

use crate::direct::{Direct, GROUPS, apply, finish, fresh};
use bytes::Bytes;
use quorate_base::Dice;
use quorate_shard::{Cluster, Error, Goal, Memory, Mover, Request, execute, page, statuses};
use quorate_store::{
    Action, Answer, Compare, CompareResult, CompareTarget, Delete, KeyRange, KeyValue, OperationId,
    Put, Range, SortOrder, SortTarget, Txn, TxnOp, validate,
};

fn pick<T: Clone>(dice: &mut Dice, choices: &[T]) -> T {
    choices[dice.below(choices.len() as u64) as usize].clone()
}

fn key(dice: &mut Dice) -> Bytes {
    format!("{}{}", pick(dice, &["a", "b", "c", "{t}", "{u}"]), dice.below(5)).into()
}

fn range(dice: &mut Dice) -> KeyRange {
    match dice.below(10) {
        0 => KeyRange::all(),
        1 => KeyRange::prefix(pick(dice, &["a", "b", "{t}", "{u}"])),
        2 | 3 => KeyRange { key: key(dice), end: key(dice) },
        _ => KeyRange::single(key(dice)),
    }
}

fn value(dice: &mut Dice) -> Bytes {
    dice.below(4).to_string().into()
}

fn operation(dice: &mut Dice, depth: u32) -> TxnOp {
    let [often, seldom, rare] = [2, 5, 12].map(|bound| dice.below(bound) == 0);
    match dice.below(if depth < 2 { 11 } else { 10 }) {
        0..4 => TxnOp::Range(Range {
            range: range(dice),
            limit: pick(dice, &[0, 0, 1, 3]),
            order: pick(dice, &[SortOrder::None, SortOrder::Ascend, SortOrder::Descend]),
            target: pick(dice, &[SortTarget::Key, SortTarget::Version, SortTarget::Value]),
            keys_only: seldom,
            count_only: rare,
            ..Range::default()
        }),
        4..9 => {
            let (key, value) = (key(dice), if rare { Bytes::new() } else { value(dice) });
            TxnOp::Put(Put { key, value, prev_kv: often, ignore_value: rare, ..Put::default() })
        }
        9 => TxnOp::Delete(Delete { range: range(dice), prev_kv: often }),
        _ => TxnOp::Txn(txn(dice, depth + 1)),
    }
}

fn compare(dice: &mut Dice) -> Compare {
    use CompareResult::{Equal, Greater, Less, NotEqual};
    let target = match dice.below(4) {
        0 => CompareTarget::Version(dice.below(3) as i64),
        1 => CompareTarget::Create(0),
        2 => CompareTarget::Mod(0),
        _ => CompareTarget::Value(value(dice)),
    };
    Compare { range: range(dice), result: pick(dice, &[Equal, Greater, Less, NotEqual]), target }
}

pub fn txn(dice: &mut Dice, depth: u32) -> Txn {
    let compares = (0..dice.below(3)).map(|_| compare(dice)).collect();
    let mut branch = || (0..dice.below(4)).map(|_| operation(dice, depth)).collect();
    Txn { compares, success: branch(), failure: branch() }
}

fn without_revisions(mut answer: Answer) -> Answer {
    let clear = |pair: &mut KeyValue| (pair.create_revision, pair.mod_revision) = (0, 0);
    match &mut answer {
        Answer::Range(found) => found.kvs.iter_mut().for_each(clear),
        Answer::Put { prev } => prev.iter_mut().for_each(clear),
        Answer::Delete { prev, .. } => prev.iter_mut().for_each(clear),
        Answer::Txn { answers, .. } => {
            *answers = answers.drain(..).map(without_revisions).collect()
        }
        other => panic!("{other:?} is no answer in a transaction"),
    }
    answer
}

fn scan(cluster: &Direct, limit: u64) -> Vec<(Bytes, Bytes)> {
    let (mut range, mut all) = (KeyRange::all(), Vec::new());
    loop {
        let (pairs, rest) = finish(page(cluster, &range, limit, false)).unwrap();
        assert!(pairs.len() as u64 <= limit);
        all.extend(pairs.into_iter().map(|pair| (pair.key, pair.value)));
        let Some(rest) = rest else { return all };
        range.key = rest;
    }
}

#[test]
fn shards_answer_as_one_store_does_while_their_number_changes() {
    let mut compared = 0;
    for seed in 0..20 {
        let (dice, mut whole) = (&mut Dice::new(seed), fresh());
        let cluster = Direct::new();
        let mut goal = Goal { shards: 3, generation: 0, groups: cluster.groups(), page_keys: 2 };
        for round in 0..200 {
            if round % 40 == 39 {
                (goal.shards, goal.generation) =
                    (dice.between(1, GROUPS) as u32, goal.generation + 1);
                let view = whole.publish().unwrap().view;
                let all =
                    view.range(&Range { range: KeyRange::all(), ..Range::default() }).unwrap();
                let all: Vec<_> = all.kvs.into_iter().map(|pair| (pair.key, pair.value)).collect();
                assert_eq!(scan(&cluster, dice.between(1, 9)), all, "seed {seed}");
            }
            if round % 8 == 0 {
                finish(Mover::default().advance(&cluster, &goal)).unwrap();
            }
            let request = Request { txn: txn(dice, 0), ..Request::default() };
            if validate::check_txn(&request.txn, 128).is_err() {
                continue;
            }
            let found = match finish(execute(&cluster, &request)) {
                Ok(outcome) => Ok(without_revisions(outcome.answer)),
                Err(Error::Refused(error)) => Err(error),
                Err(Error::Unsupported(why)) if why.contains("after it has written") => continue,
                Err(other) => panic!("seed {seed}: {other:?}"),
            };
            let expected = apply(&mut whole, Action::Txn(request.txn.clone()));
            assert_eq!(found, expected.map(without_revisions), "seed {seed}: {request:?}");
            compared += 1;
        }
    }
    assert!(compared > 2_000, "only {compared} transactions were compared");
}

#[test]
fn a_transaction_that_begins_with_a_range_is_applied_once_although_its_first_attempt_had_an_old_map()
 {
    let cluster = Direct::new();
    let mut goal = Goal { shards: 2, generation: 0, groups: cluster.groups(), page_keys: 1 };
    finish(Mover::default().advance(&cluster, &goal)).unwrap();
    let run = |success, operation| {
        let txn = Txn { success, ..Txn::default() };
        finish(execute(&cluster, &Request { txn, operation, ..Request::default() }))
    };
    let put = |key: String| TxnOp::Put(Put { key: key.into(), ..Put::default() });
    let read = |range| TxnOp::Range(Range { range, ..Range::default() });
    let tags: Vec<_> = (0..12).map(|number| format!("{{{number}}}")).collect();
    run(tags.iter().cloned().map(put).collect(), None).unwrap();

    (goal.shards, goal.generation) = (3, 1);
    let (mut mover, mut client, mut has_more) = (Mover::default(), 0, true);
    while has_more {
        let old = cluster.memory(|memory| memory.map().clone());
        has_more = finish(mover.advance(&cluster, &goal)).unwrap();
        let new = finish(statuses(&cluster, &[0])).remove(0).unwrap().map;
        for tag in &tags {
            client += 1;
            let writes = (0..12).map(|number| put(format!("a{number}")));
            let success: Vec<_> =
                std::iter::once(read(KeyRange::prefix(tag.clone()))).chain(writes).collect();
            let id = OperationId { user: 0, client, sequence: 1, received: 1, request: 0 };
            for (origin, map) in [(2 * client, &old), (2 * client + 1, &new)] {
                cluster.memory.replace(Memory::new(origin));
                cluster.memory(|memory| memory.learn(map));
                // The repeat fails, because it cannot return what the first attempt has read.
                _ = run(success.clone(), Some(id));
            }
            let (pairs, _) = finish(page(&cluster, &KeyRange::prefix("a0"), 1, true)).unwrap();
            assert_eq!(pairs[0].version, client as i64, "with the tag {tag}");
        }
    }
}
