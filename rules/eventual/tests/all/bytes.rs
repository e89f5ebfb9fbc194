//! The bytes of states, writes, messages, operations and answers.

use crate::laws::history;
use crate::random;
use crate::replica::{NOW, Replica, add_to_field, bytes, put, put_field, synchronize};
use quorate_base::Dice;
use quorate_eventual::{
    Answer, Bytes, DecodeError, ExpireIf, KeyState, NodeId, Operation, Value, decode_message,
    decode_state, decode_write, encode_message, encode_state, encode_write,
};
use quorate_quorum::{Difference, KeyRange, Message, Token, Write};
use std::fmt::Write as _;

/// States of all kinds, as operations make them.
fn states() -> Vec<(&'static str, KeyState<Value>)> {
    let expire = Operation::Expire { at: NOW * 2, only_if: ExpireIf::Always };
    let ab = || vec![bytes("a"), bytes("b")];
    let remove = Operation::RemoveMembers(vec![bytes("a")]);
    let hash = vec![put_field("a", "b"), add_to_field("n", 5), add_to_field("a b", -1)];
    let mut states = Vec::new();
    for (name, operations) in [
        ("text", vec![put("hello")]),
        ("text that expires", vec![put("hello"), expire]),
        ("number with an addition", vec![put("7"), Operation::Add(3)]),
        ("created counter", vec![Operation::Add(5), Operation::Add(-7)]),
        ("set", vec![Operation::AddMembers(ab()), remove.clone()]),
        (
            "hash in place of an empty set",
            [vec![Operation::AddMembers(ab()[..1].to_vec()), remove], hash].concat(),
        ),
        ("tombstone", vec![Operation::Delete]),
        ("counter after a tombstone", vec![Operation::Delete, Operation::Add(5)]),
    ] {
        let mut replica = Replica::new(7);
        operations.iter().for_each(|operation| drop(replica.apply(operation, NOW)));
        states.push((name, replica.known.expect("a state")));
    }
    let mut replicas = [1, u64::MAX].map(Replica::new);
    for replica in &mut replicas {
        replica.apply(&Operation::Add(1), NOW);
    }
    synchronize(&mut replicas);
    let [replica, _] = replicas;
    states.push(("counter that two replicas created", replica.known.expect("a state")));
    states
}

fn writes(state: &KeyState<Value>) -> [Write<Value>; 5] {
    [
        Write::State(bytes("k"), state.clone()),
        Write::Hint(NodeId(3), bytes("k"), state.clone()),
        Write::HintEnded(NodeId(3), bytes("k")),
        Write::Floor(state.newest()),
        Write::Collected(bytes("k")),
    ]
}

fn messages(state: &KeyState<Value>) -> Vec<Message<Value>> {
    let (key, state, stamp) = (bytes("k"), state.clone(), state.newest());
    let token = Token { run: NodeId(9), number: 300 };
    let voucher = Token { run: NodeId(8), number: 1 };
    let range = KeyRange { start: bytes("a"), end: Some(bytes("b")) };
    let (parts, states) = (vec![(key.clone(), 5)], vec![(key.clone(), state.clone())]);
    let compared = |difference| Message::Compared { token, difference, voucher };
    vec![
        Message::Store { token, key: key.clone(), state: state.clone(), voucher: Some(voucher) },
        Message::Store { token, key: key.clone(), state: state.clone(), voucher: None },
        Message::Stored { token, stamp },
        Message::Doubt { token, floor: stamp, voucher },
        Message::Hint { owner: NodeId(3), key: key.clone(), state: state.clone() },
        Message::Fetch { token, key: key.clone() },
        Message::Fetched { token, state: Some(state) },
        Message::Fetched { token, state: None },
        Message::Bury { token, key: key.clone(), stamp, replica: true },
        Message::Buried { token },
        Message::Forget { key, stamp },
        Message::Compare { token, range, hash: 5 },
        compared(Difference::None),
        compared(Difference::Parts(parts)),
        compared(Difference::States(states)),
    ]
}

/// Members with older and newer programs read these bytes on their disks and from each other. A change needs a new version of the format.
#[test]
fn bytes_on_disk_and_on_the_network_stay_the_same() {
    let mut found = String::new();
    let mut line = |name: &str, bytes: &[u8]| {
        let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        writeln!(found, "{name}: {hex}").expect("memory");
    };
    let states = states();
    for (name, state) in &states {
        let bytes = encode_state(state);
        line(name, &bytes);
        assert_eq!(decode_state(&bytes.into()).as_ref(), Ok(state));
    }
    for write in writes(&states[0].1) {
        let bytes = encode_write(&write);
        line("write", &bytes);
        assert_eq!(decode_write(&bytes.into()), Ok(write));
    }
    for message in messages(&states[0].1) {
        let bytes = encode_message(&message);
        line("message", &bytes);
        assert_eq!(decode_message(&bytes.into()), Ok(message));
    }
    assert_eq!(found, include_str!("bytes.txt"), "found:\n{found}");
}

#[test]
fn states_have_one_form_in_bytes() {
    for seed in 0..50 {
        let states = [history(seed).1, crate::conflicts::history(seed).1].concat();
        for state in &states {
            let bytes = Bytes::from(encode_state(state));
            assert_eq!(decode_state(&bytes).as_ref(), Ok(state), "seed {seed}");
        }
        for pair in states.windows(2) {
            let [one, two] = [&pair[0], &pair[1]];
            assert_eq!(one == two, encode_state(one) == encode_state(two), "seed {seed}");
        }
    }
}

#[test]
fn damaged_states_are_refused_or_are_the_only_form_of_another_state() {
    let mut dice = Dice::new(1);
    let mut read = 0;
    for seed in 0..20 {
        for state in history(seed).1 {
            let mut bytes = encode_state(&state);
            match dice.below(3) {
                0 => bytes.truncate(dice.below(bytes.len() as u64) as usize),
                1 => bytes.push(dice.next_u64() as u8),
                _ => {
                    let at = dice.below(bytes.len() as u64) as usize;
                    bytes[at] = dice.next_u64() as u8;
                }
            }
            if let Ok(other) = decode_state(&bytes.clone().into()) {
                assert_eq!(encode_state(&other), bytes);
                read += 1;
            }
        }
    }
    assert!(read > 0, "some damage only changes a text");
}

#[test]
fn a_text_is_not_copied_and_costs_little() {
    let mut replica = Replica::new(u64::MAX);
    replica.apply(&put("hello"), NOW);
    let bytes = Bytes::from(encode_state(replica.known.as_ref().expect("a state")));
    assert!(bytes.len() <= "hello".len() + 24, "{} bytes", bytes.len());
    let state = decode_state(&bytes).expect("a state");
    let text = state.value(NOW).expect("a value").text(NOW).expect("a text").expect("present");
    assert!(bytes.as_ptr_range().contains(&text.as_ptr()));
}

#[test]
fn operations_and_answers_keep_their_meaning_in_bytes() {
    let mut dice = Dice::new(1);
    let mut replica = Replica::new(1);
    for _ in 0..5_000 {
        let operation = random::operation(&mut dice, &[NOW, NOW * 2]);
        let (answer, _) = replica.apply(&operation, NOW);
        let bytes = [operation.encode(), answer.encode()].map(Bytes::from);
        assert_eq!(Operation::decode(&bytes[0]), Ok(operation));
        assert_eq!(Answer::decode(&bytes[1]), Ok(answer));
        let parts = bytes.map(|whole| whole.slice(..dice.below(whole.len() as u64) as usize));
        assert!(Operation::decode(&parts[0]).is_err() && Answer::decode(&parts[1]).is_err());
    }
}

#[test]
fn unknown_formats_and_types_are_named() {
    let unknown = Err(DecodeError::UnknownFormat { found: 9 });
    assert_eq!(decode_state(&Bytes::from_static(&[9, 1])), unknown);
    let found = Operation::decode(&Bytes::from_static(&[1, 99]));
    assert!(matches!(found, Err(DecodeError::OtherType { found, .. }) if found == [99]));
}
