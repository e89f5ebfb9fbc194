//! Registers: a counter shows whether each operation takes effect exactly once, at a moment between its request and its answer.

use crate::network::Network;
use quorate_base::{Dice, Input, Instant, NodeId};
use quorate_paxos::Config;
use quorate_paxos::registers::{
    Change, Event, OperationId, Outcome, Register, Registers, Request, Write,
};
use std::collections::BTreeMap;
use std::time::Duration;

/// Adds one, and answers with the sum.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Increment;

impl Change for Increment {
    type Value = u64;
    type Answer = u64;

    fn apply(&self, value: &mut Option<u64>) -> u64 {
        *value.insert(value.unwrap_or(0) + 1)
    }
}

fn start(
    id: NodeId,
    size: u64,
    journal: &[Write<Increment>],
    dice: Dice,
    _now: Instant,
) -> Registers<Increment> {
    let config = Config::new(id, (1..=size).map(NodeId), Duration::from_millis(100)).unwrap();
    let node = Registers::restore(config.clone(), journal, dice.clone());
    assert_eq!(node, Registers::restore(config, &node.journal(), dice), "the shortest journal");
    node
}

/// A client that repeats its operation at random nodes until it gets the answer.
#[derive(Default)]
struct Client {
    sequence: u64,
    /// The greatest answer that anybody had got before the operation began.
    floor: u64,
    waits: bool,
}

#[test]
fn every_operation_takes_effect_once_between_its_request_and_its_answer() {
    for seed in 0..200 {
        let size = 1 + seed % 5;
        let mut network = Network::new(size, seed, start);
        let mut clients: BTreeMap<u64, Client> = (0..4).map(|id| (id, Client::default())).collect();
        let (mut answers, mut greatest, mut seen) = (Vec::new(), 0, 0);
        for step in 0.. {
            let (faults, ends) = (step < 3_000, step > 4_000);
            assert!(step < 200_000, "seed {seed}: operations do not end");
            let id = network.dice.below(4);
            let client = clients.get_mut(&id).unwrap();
            if network.dice.below(30) == 0 && (client.waits || !ends) {
                if !client.waits {
                    *client =
                        Client { sequence: client.sequence + 1, floor: greatest, waits: true };
                }
                let id = OperationId { client: id, sequence: client.sequence };
                let request = Request::Change { key: "sum".into(), id, change: Increment };
                let node = network.any();
                network.feed(node, Input::Request(request));
            }
            network.step(faults);
            for (_, event) in &network.events[std::mem::replace(&mut seen, network.events.len())..]
            {
                let Event::Finished(id, Outcome::Done(answer)) = event else { continue };
                let client = clients.get_mut(&id.client).unwrap();
                if client.waits && client.sequence == id.sequence {
                    client.waits = false;
                    assert!(*answer > client.floor, "seed {seed}: {answer} after {}", client.floor);
                    greatest = greatest.max(*answer);
                    answers.push(*answer);
                }
            }
            if ends && clients.values().all(|client| !client.waits) {
                break;
            }
        }
        answers.sort_unstable();
        let all: Vec<u64> = (1..=answers.len() as u64).collect();
        assert_eq!(answers, all, "seed {seed}: an operation took effect twice, or not at all");
    }
}

/// Increments by clients whose sequences are times.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Visit;

impl Change for Visit {
    type Value = u64;
    type Answer = u64;
    const MEMORY: u64 = 1_000;
    const CLIENTS: usize = 3;

    fn apply(&self, value: &mut Option<u64>) -> u64 {
        Increment.apply(value)
    }
}

#[test]
fn a_register_with_many_clients_forgets_old_changes_and_says_so() {
    let mut register = Register::default();
    let mut visit = |client, sequence| register.apply(OperationId { client, sequence }, &Visit);
    // The clock of client 9 is far ahead. Nobody else suffers.
    for (client, sequence, answer) in [(1, 100, 1), (2, 150, 2), (9, 90_000, 3)] {
        assert_eq!(visit(client, sequence), Outcome::Done(answer));
    }
    assert_eq!(visit(1, 100), Outcome::Done(1), "a repeated change gets its first answer");
    assert_eq!(visit(3, 200), Outcome::Done(4));
    assert_eq!(visit(1, 100), Outcome::Done(1), "the change of client 9 makes no other one old");
    assert_eq!(visit(3, 1_200), Outcome::Done(5));
    // There are too many clients, so the old changes are gone. Nobody knows whether client 1 repeats one.
    assert_eq!(visit(1, 100), Outcome::Unknown);
    assert_eq!(visit(1, 1_201), Outcome::Done(6));
    assert_eq!(visit(2, 1_202), Outcome::Done(7));
}
