//! Targets of ledgers: what a replica that lies can send, and the files that readers are given.

use std::fmt::{Debug, Display};
use std::str::FromStr;

use bytes::Bytes;
use quorate_base::{Input, Instant, NodeId, Turn};
use quorate_ledger::tiles::Tile;
use quorate_ledger::{
    Event, Founding, Growth, Instruction, Message, Operation, Policy, PrivateKey, Proof, Reader,
    Replica, Request, Roster, Write, writers,
};
use quorate_store::MemEngine;

use crate::Target;

type Node = Turn<Replica<MemEngine>>;

fn key(id: u64) -> PrivateKey {
    PrivateKey::new(&format!("n{id}"), &[id as u8; 32]).expect("the name is plain")
}

fn policy() -> Policy {
    static POLICY: std::sync::OnceLock<Policy> = std::sync::OnceLock::new();
    let roster = || {
        Roster::new((0..4).map(|id| (NodeId(id), key(id).public().clone()))).expect("they are four")
    };
    POLICY
        .get_or_init(|| {
            Policy::found(Founding::new("audit", [0; 32]), roster()).expect("the name is plain")
        })
        .clone()
}

fn replica(id: u64) -> Node {
    Turn::new(
        Replica::new(NodeId(id), vec![key(id)], policy(), MemEngine::new(), &[])
            .expect("it is empty"),
    )
}

/// Appends two entries. Returns all messages and writes, and the proof of an entry.
fn story() -> (Vec<Vec<u8>>, Proof) {
    let (mut nodes, mut all) = (Vec::from_iter((0..4).map(replica)), Vec::new());
    let signed = writers::sign(&key(9), policy().origin(), "1", b"b").expect("the id is plain");
    let operation = Operation::Append { nonce: [0; 16], entries: vec!["a".into(), signed] };
    let mut inputs = vec![(1, Input::Request(Request::Perform { token: 0, operation }))];
    while !inputs.is_empty() {
        let (id, input) = inputs.remove(0);
        let batch = nodes[id as usize].absorb(Instant(0), [input]);
        all.extend(
            batch
                .sends
                .iter()
                .map(|it| it.1.encode())
                .chain(batch.writes.iter().map(|it| it.1.encode())),
        );
        inputs.extend(batch.writes.last().map(|(ticket, _)| (id, Input::Durable(*ticket))));
        inputs.extend(
            batch
                .sends
                .into_iter()
                .map(|(to, message)| (to.0, Input::Received { from: NodeId(id), message })),
        );
    }
    all.sort();
    all.dedup();
    (all, Reader::new(nodes[0].protocol().published().0).proof(1).expect("it was appended"))
}

pub const LEDGER_MESSAGE: Target = Target {
    name: "ledger_message",
    reads: "a message or a write of a ledger; no message stops a replica",
    words: &[],
    seeds: || story().0,
    run: |input| {
        let bytes = Bytes::copy_from_slice(input);
        if let Ok(write) = Write::decode(&bytes) {
            assert_eq!(Write::decode(&write.encode().into()), Ok(write));
        }
        let Ok(message) = Message::decode(&bytes) else { return };
        assert_eq!(Message::decode(&message.encode().into()).as_ref(), Ok(&message));
        let events =
            replica(2).absorb(Instant(0), [Input::Received { from: NodeId(0), message }]).events;
        assert!(!events.iter().any(|event| matches!(event, Event::Stopped(_))), "{events:?}");
    },
};

/// Parses a text, and checks that its printed form means the same.
fn parsed<T: FromStr + Display + PartialEq + Debug>(text: &str) -> Option<T> {
    let value: T = text.parse().ok()?;
    assert_eq!(value.to_string().parse().ok().as_ref(), Some(&value));
    Some(value)
}

pub const LEDGER_FILE: Target = Target {
    name: "ledger_file",
    reads: "a proof, a policy, an instruction, a signed entry or the path of a tile",
    words: &[
        "\n",
        "\n\n",
        "— ",
        "18446744073709551615",
        "continues a\n",
        "extra ",
        "index ",
        "old ",
        ".p/",
        "x001/",
    ],
    seeds: || {
        let (proof, policy) = (story().1, policy());
        let growth =
            Growth { old: 1, hashes: proof.hashes.clone(), checkpoint: proof.checkpoint.clone() };
        let instruction =
            Instruction::new(policy.origin(), 0, [0; 32], Some(policy.epoch().roster.clone()));
        let texts = [
            proof.to_string(),
            policy.to_string(),
            growth.to_string(),
            instruction.to_string(),
            "tile/0/x001/234.p/8".into(),
        ];
        texts.map(String::into_bytes).into_iter().chain([proof.entry.to_vec()]).collect()
    },
    run: |input| {
        let (text, policy) = (String::from_utf8_lossy(input), policy());
        let signed = writers::check(key(9).public(), &policy, &Bytes::copy_from_slice(input));
        assert!(signed.is_err() || signed == Ok(("1".into(), "b".into())));
        if let Some(proof) =
            parsed::<Proof>(&text).filter(|proof| policy.check_proof(proof).is_ok())
        {
            assert_eq!(proof.index == 0, proof.entry == "a");
        }
        drop((
            parsed::<Policy>(&text),
            parsed::<Growth>(&text),
            parsed::<Instruction>(&text),
            parsed::<Tile>(&text),
        ));
    },
};
