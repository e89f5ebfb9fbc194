//! Measures operations on one thread.
//!
//! `cargo run --release -p quorate-eventual --example value_speed`

use quorate_eventual::{
    Answer, Bytes, Expiry, HybridStamp, KeyState, NodeId, OnlyIf, Operation, Value, decode_state,
    encode_state,
};
use std::hint::black_box;
use std::time::Duration;

/// The processor time of this thread in nanoseconds, which excludes other load on the machine.
fn processor_time() -> u64 {
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").expect("Linux");
    text.split(' ').next().expect("three numbers").parse().expect("a number")
}

fn measure<T>(name: &str, rounds: u64, mut work: impl FnMut(u64) -> T) {
    let start = processor_time();
    (0..rounds).for_each(|round| drop(black_box(work(round))));
    println!("{name:<52} {:>9} ns", (processor_time() - start) / rounds);
}

type State = KeyState<Value>;

fn update(known: Option<&State>, operation: &Operation, step: u64) -> (Option<State>, Answer) {
    let time = Duration::from_secs(1_800_000_000) + Duration::from_nanos(step);
    let run = NodeId(0x1234_5678_9abc_def0);
    let stamp = HybridStamp { wall: time, logical: 0, node: run };
    KeyState::update(known, operation, run, stamp, time)
}

/// Applies an operation and merges the change.
fn apply(known: &mut State, operation: &Operation, step: u64) {
    let change = update(Some(known), operation, step).0.expect("a change");
    known.merge(&change);
}

fn main() {
    let text = Bytes::from(vec![b'x'; 100]);
    let (expiry, only_if) = (Expiry::Never, OnlyIf::Always);
    let put = Operation::Put { text, expiry, only_if, returns_old: false };
    let known = update(None, &put, 0).0.expect("a text");
    let bytes = Bytes::from(encode_state(&known));
    measure("SET of 100 bytes", 1_000_000, |step| update(Some(&known), &put, step));
    measure("encode a text of 100 bytes", 1_000_000, |_| encode_state(&known));
    measure("decode a text of 100 bytes", 1_000_000, |_| decode_state(&bytes));
    let mut counter = update(None, &Operation::Add(1), 0).0.expect("a number");
    measure("INCR", 1_000_000, |step| apply(&mut counter, &Operation::Add(1), step));

    let names = || (0..10_000).map(|number| Bytes::from(format!("member {number}")));
    let members = Operation::AddMembers(names().collect());
    let fields = names().map(|name| (name.clone(), name)).collect();
    let fields = Operation::PutFields { fields, only_new: false };
    for (name, operation) in [("set", members), ("hash", fields)] {
        let mut value = update(None, &operation, 0).0.expect("a value");
        let bytes = Bytes::from(encode_state(&value));
        println!("\na {name} of 10,000 entries, {} bytes", bytes.len());
        measure("encode", 100, |_| encode_state(&value));
        measure("decode", 100, |_| decode_state(&bytes));
        let operation = |entry: String| match name {
            "set" => Operation::AddMembers(vec![entry.into()]),
            _ => {
                let fields = vec![(entry.clone().into(), entry.into())];
                Operation::PutFields { fields, only_new: false }
            }
        };
        measure("add one", 10_000, |step| apply(&mut value, &operation(format!("{step}")), step));
        let known = operation("member 7".into());
        measure("write a known one", 10_000, |step| apply(&mut value, &known, 10_000 + step));
    }
}
