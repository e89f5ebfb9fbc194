//! Writes with operation ids: a store that gets repeats equals one that gets each write once.

use crate::common::*;
use crate::snapshot::{chunks, install};
use quorate_base::Dice;
use quorate_store::*;

const SECOND: u64 = 1_000_000;

fn once(client: u64, sequence: u64, received: u64, action: Action) -> Action {
    Action::Once(Box::new(Once { client, sequence, received, request: 0, action }))
}

fn some_write(dice: &mut Dice) -> Action {
    let (keys, value) = (["a", "b", "c"], dice.next_u64().to_string());
    let key = keys[dice.below(3) as usize];
    let get = |key| TxnOp::Range(range(key, ""));
    let mut success = Vec::new();
    for key in keys {
        let (put, delete) = (TxnOp::Put(put_of(key, &value)), TxnOp::Delete(delete_of(key, "")));
        let write = if dice.below(2) == 0 { put } else { delete };
        success.extend([get(key), write, get(key)].into_iter().filter(|_| dice.below(3) == 0));
    }
    let (range, target) = (KeyRange::single(b(key)), CompareTarget::Create(0));
    let compares = vec![Compare { range, result: CompareResult::Equal, target }];
    match dice.below(4) {
        0 => put(key, &value),
        1 => delete(key),
        _ => Action::Txn(Txn { compares, success, failure: vec![get(key)] }),
    }
}

#[test]
fn repeats_change_nothing_through_snapshots_compactions_and_wrong_clocks() {
    let (mut answered, mut forgotten) = (0, 0);
    for seed in 0..30 {
        let (mut dice, mut store, mut model) = (Dice::new(seed), fresh(), fresh());
        let (mut now, mut applied) = (1_000 * SECOND, Vec::new());
        // The clocks of some seeds are up to a minute behind.
        let skew = [1, 1, 60 * SECOND][seed as usize % 3];
        for _ in 0..300 {
            now += 1 + dice.below(2 * SECOND);
            let (received, before) = (now - dice.below(skew), store.revision());
            match dice.below(20) {
                0 => store = install(&chunks(&view(&mut store), 200)).unwrap(),
                1 => drop(apply(&mut store, Action::Compact { revision: before })),
                2..10 => {
                    let (client, write) = (dice.below(6), some_write(&mut dice));
                    let outcome = apply(&mut store, once(client, now, now, write.clone()));
                    assert_eq!(outcome, apply(&mut model, write.clone()), "seed {seed}");
                    applied.push((client, now, write, outcome));
                }
                _ if applied.is_empty() => {}
                _ => {
                    let at = applied.len() - 1 - dice.below(applied.len().min(12) as u64) as usize;
                    let (client, sequence, write, first) = applied[at].clone();
                    let is_last = applied[at + 1..].iter().all(|later| later.0 != client);
                    let is_kept = !matches!(write, Action::Txn(_))
                        || view(&mut store).compacted() < first.revision;
                    let repeat = apply(&mut store, once(client, sequence, received, write));
                    assert_eq!(store.revision(), before, "seed {seed}: applied twice");
                    if is_last && is_kept && now - sequence <= 15 * SECOND {
                        assert_eq!(repeat, first, "seed {seed}");
                        answered += 1;
                    } else if repeat != first && is_kept {
                        assert_eq!(
                            repeat.result,
                            Err(StoreError::OperationForgotten),
                            "seed {seed}"
                        );
                        forgotten += 1;
                    }
                }
            }
        }
        assert!(view(&mut store).is_sound().unwrap(), "the fingerprint covers the records");
    }
    assert!(answered > 500 && forgotten > 500, "{answered} answered, {forgotten} forgotten");
}

#[test]
fn many_short_lived_clients_leave_a_bounded_table_that_expires() {
    let (mut store, begun) = (fresh(), 1_000 * SECOND);
    let bytes = |store: &mut Store| chunks(&view(store), usize::MAX)[0].len();
    let empty = bytes(&mut store);
    let write = |client, at| once(client, begun + client, begun + at, delete("absent"));
    let clients = Once::CLIENTS as u64 + 100;
    (0..clients).for_each(|client| drop(done(&mut store, write(client, client))));
    assert_eq!(view(&mut store).forgotten_sequence().unwrap(), begun + 99);
    assert_eq!(apply(&mut store, write(99, clients)).result, Err(StoreError::OperationForgotten));
    done(&mut store, write(100, clients));
    assert!(bytes(&mut store) < 1 << 20);
    done(&mut store, write(30 * SECOND, 30 * SECOND));
    assert!(bytes(&mut store) < empty + 100, "one record is left");
}
