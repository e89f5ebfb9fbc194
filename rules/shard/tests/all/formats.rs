//! The stored formats.

use quorate_base::Dice;
use quorate_shard::{Call, Position};
use quorate_store::shard::{
    Codec, Decision, Holder, Intent, Lock, Part, Prepare, Reply, ShardSet, Share, Step,
    TransactionId,
};
use quorate_store::{KeyRange, Put, ShardMap, Txn, TxnOp};
use std::fmt::Debug;

fn hex<T: Codec + PartialEq + Debug>(value: T) -> String {
    assert_eq!(T::decode(value.encode().into()).as_ref(), Some(&value));
    value.encode().iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Logs and states of running clusters have these bytes.
#[test]
fn the_bytes_of_steps_and_records_never_change() {
    let id = TransactionId { number: 300, origin: 7 };
    let holder = Holder { id, home: 2, patience_ms: 400, serial: (9, 1) };
    let writes = vec![TxnOp::Put(Put { key: "k".into(), value: "v".into(), ..Put::default() })];
    let part = Part { shards: ShardSet(5), writes: writes.clone(), ..Part::default() };
    let share = Share { group: 2, serial: (9, 1), chosen: vec![true] };
    let found = [
        hex(Step::Prepare(Box::new(Prepare { holder, is_home: true, part, ..Prepare::default() }))),
        hex(Step::Decide { id, shares: vec![share.clone()], operation: None }),
        hex(Step::Finish { id, share: Some(share.clone()) }),
        hex(Step::Inquire { id }),
        hex(Step::Forget { id }),
        hex(Intent {
            holder,
            locks: vec![Lock::exclusive(KeyRange::single("k"))],
            writes,
            transfer: None,
        }),
        hex(Decision::Committed(vec![share], 5)),
        hex(ShardMap::of(8)),
    ];
    let golden = [
        "01ac020702900309010100050000000101016b0176000000000000",
        "03ac020701020901010100",
        "05ac0207010209010101",
        "04ac0207",
        "06ac0207",
        "ac0207029003090101016b00010101016b01760000000000",
        "0001020901010105",
        "0100000001010008",
    ];
    assert_eq!(found, golden);
}

fn decodes<T: Codec + PartialEq + Debug>(bytes: &[u8]) -> bool {
    T::decode(bytes.to_vec().into()).map(hex).is_some()
}

#[test]
fn damaged_bytes_are_refused_or_read_as_a_value_that_can_be_written() {
    let (dice, mut read) = (&mut Dice::new(1), 0);
    for _ in 0..3_000 {
        let txn = crate::transactions::txn(dice, 0);
        let mut bytes =
            Call::Step(Step::Apply { txn, fences: Vec::new(), operation: None }).encode();
        assert!(!decodes::<Call>(&bytes[..dice.below(bytes.len() as u64) as usize]));
        for _ in 0..dice.between(1, 3) {
            let at = dice.below(bytes.len() as u64) as usize;
            bytes[at] = dice.next_u64() as u8 >> dice.below(8);
        }
        let others =
            [decodes::<Reply>, decodes::<Intent>, decodes::<ShardMap>, decodes::<Position>];
        others.iter().for_each(|decodes| _ = decodes(&bytes[2..]));
        read += u32::from(decodes::<Call>(&bytes));
    }
    assert!((100..2_900).contains(&read), "{read} were read");
}

#[test]
fn nesting_and_lengths_cannot_exhaust_the_stack_or_the_memory() {
    // No compares, and one operation that is a transaction.
    assert!(!decodes::<Txn>(&[0, 1, 3].repeat(100_000)));
    assert!(!decodes::<Txn>(&(u64::MAX / 2).encode()));
}
