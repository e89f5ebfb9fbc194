//! A replica whose keys are in a storage engine has the same keys as one in memory, also after crashes, and everything that it writes and sends is
//! read back as it was.

use quorate_base::{Batch, Dice, Input, Instant, Protocol, Turn};
use quorate_engine::{Engine, MemEngine};
use quorate_eventual::*;
use quorate_quorum::{Config, KeyRange, Memory, Usage, Write};
use quorate_ring::{Assignment, Layout};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

type Stored = Node<MemEngine>;

fn operation(dice: &mut Dice) -> Operation {
    let word = |dice: &mut Dice| Bytes::from(format!("w{}", dice.below(4)));
    match dice.below(8) {
        0 | 1 => {
            let (expiry, only_if) = (Expiry::Never, OnlyIf::Always);
            Operation::Put { text: word(dice), expiry, only_if, returns_old: false }
        }
        2 => Operation::Delete,
        3 | 4 => Operation::Add(dice.below(9) as i64),
        5 => Operation::AddMembers(vec![word(dice)]),
        6 => Operation::RemoveMembers(vec![word(dice)]),
        _ => Operation::PutFields { fields: vec![(word(dice), word(dice))], only_new: false },
    }
}

fn config() -> Config {
    Config { timeout: Duration::from_millis(1), ..Config::new(NodeId(1)) }
}

fn on(nodes: u64) -> Layout {
    Layout::new(Assignment::everywhere((1..=nodes).map(NodeId)))
}

fn start(run: u64, nodes: u64, engine: MemEngine, tail: Vec<Bytes>, now: Instant) -> Turn<Stored> {
    let (applied, dice, upkeep) = (engine.published(), Dice::new(run), Upkeep::default());
    let start = Start { config: config(), upkeep, engine, applied, tail, dice };
    let node = Node::new(NodeId(1), NodeId(run), Duration::ZERO, on(nodes));
    Turn::new(node.with_replica(start, now).expect("a readable engine"))
}

fn replica(turn: &Turn<Stored>) -> &Replica<MemEngine> {
    turn.protocol().replica().expect("it was started with one")
}

fn question(key: impl Into<Bytes>, ask: Ask) -> Input<Stored> {
    Input::Request(Request::Ask(Question { id: 2, key: key.into(), ask }))
}

/// Runs a turn, and makes its writes durable. Everything that is written and sent is added to the lists.
fn absorb(
    turn: &mut Turn<Stored>,
    now: Instant,
    input: Input<Stored>,
    journal: &mut Vec<Bytes>,
) -> Vec<Event> {
    let (mut events, mut next) = (Vec::new(), Some(input));
    while let Some(input) = next {
        let batch = turn.absorb(now, [input]);
        next = batch.writes.last().map(|(ticket, _)| Input::Durable(*ticket));
        journal.extend(batch.writes.into_iter().map(|(_, entry)| entry));
        events.extend(batch.events);
        for (_, message) in batch.sends {
            assert_eq!(Message::decode(&message.encode().into()).as_ref(), Ok(&message));
        }
    }
    events
}

/// The plain keys and hints of the journal in memory.
fn in_memory(journal: &[Bytes], now: Instant) -> quorate_quorum::Node<Value> {
    let is_plain = |entry: &&Bytes| entry[0] <= 5;
    let plain: Vec<Write<Value>> = journal.iter().filter(is_plain).map(read_write).collect();
    quorate_quorum::Node::start(config(), NodeId(8), Memory::default(), plain, now)
}

fn read_write(entry: &Bytes) -> Write<Value> {
    let write = decode_write(entry).expect("a write of this replica");
    assert_eq!(encode_write(&write), *entry);
    write
}

#[test]
fn an_engine_has_the_same_keys_as_the_memory_after_each_crash() {
    let mut dice = Dice::new(16);
    let (mut hints, mut crashes) = (0, 0);
    // A single node carries out serial operations. Of two nodes the second is down, so there are hints.
    for nodes in [1, 2].repeat(10) {
        let mut now = Instant::from_millis(10_000);
        let mut journal = Vec::new();
        let mut turn = start(7, nodes, MemEngine::with_manual_sync(), Vec::new(), now);
        let mut sums = BTreeMap::new();
        for run in 0..100 {
            now = now + Duration::from_millis(2);
            let (key, operation) =
                (Bytes::from(format!("k{}", dice.below(5))), operation(&mut dice));
            let request = question(key, Ask::Update { operation, answers: 1, acks: 1 });
            absorb(&mut turn, now, request, &mut journal);
            absorb(&mut turn, now + Duration::from_millis(1), Input::Timeout, &mut journal);

            if nodes == 1 {
                let key = Bytes::from(format!("s{}", dice.below(3)));
                let ask = Ask::Serial(SerialOperation::Update(Operation::Add(1)));
                let question = Question { id: 2, key: key.clone(), ask };
                let request = Input::Request(Request::Ask(question));
                let events = absorb(&mut turn, now, request, &mut journal);
                let sum = sums.entry(key).or_insert(0);
                *sum += 1;
                let told = Told::Serial(SerialAnswer::Answer(Answer::Number(*sum)));
                assert_eq!(events, [Event::Told { id: 2, told }]);
            }

            if dice.below(4) == 0 {
                replica(&turn).store().engine().request_sync();
            }
            if dice.below(4) == 0 {
                replica(&turn).store().engine().finish_sync();
            }
            if dice.below(20) == 0 {
                let engine = replica(&turn).store().engine().clone().crash(&mut dice);
                let applied = engine.published();
                let tail = journal[applied as usize..].to_vec();
                turn = start(100 + run, nodes, engine, tail, now);
                crashes += 1;
            }
            let memory = in_memory(&journal, now);
            assert!(replica(&turn).plain().states().eq(memory.states()));
            assert!(replica(&turn).plain().hints().eq(memory.hints()));
            hints += memory.hints().count();
            let (view, all) = (replica(&turn).store().view(), KeyRange::default());
            let stored: Vec<_> = read_range(&view, &all).map(Result::unwrap).collect();
            assert_eq!(stored, memory.states().collect::<Vec<_>>());
        }
    }
    assert!(hints > 100 && crashes > 20, "{hints} hints, {crashes} crashes");
}

#[test]
fn a_key_is_plain_or_serial_until_it_is_deleted() {
    let now = Instant::from_millis(10_000);
    let mut turn = start(7, 1, MemEngine::new(), Vec::new(), now);
    let mut ask = |is_serial, operation| {
        let ask = match is_serial {
            true => Ask::Serial(SerialOperation::Update(operation)),
            false => Ask::Update { operation, answers: 1, acks: 1 },
        };
        let question = Question { id: 1, key: "k".into(), ask };
        let request = Input::Request(Request::Ask(question));
        match absorb(&mut turn, now, request, &mut Vec::new()).pop() {
            Some(Event::Told { told: Told::OtherSort { is_serial }, .. }) => Some(is_serial),
            Some(_) => None,
            None => panic!("no answer"),
        }
    };
    let add = || Operation::Add(1);
    assert_eq!(ask(false, add()), None);
    assert_eq!(ask(true, add()), Some(false));
    assert_eq!(ask(false, Operation::Delete), None);
    assert_eq!(ask(true, add()), None);
    assert_eq!(ask(false, add()), Some(true));
    assert_eq!(ask(true, Operation::Delete), None);
    assert_eq!(ask(false, add()), None);
}

/// Passes messages between two nodes until none is left.
fn converse<A, B>(a: &mut Turn<A>, b: &mut Turn<B>, now: Instant, first: Input<A>) -> Vec<A::Event>
where
    A: Protocol<Message = Message>,
    B: Protocol<Message = Message>,
{
    let (mut events, mut letters) = (Vec::new(), VecDeque::new());
    let mut take = |batch: Batch<A>, letters: &mut VecDeque<(bool, Message)>| {
        letters.extend(batch.sends.into_iter().map(|(_, message)| (true, message)));
        events.extend(batch.events);
    };
    take(a.absorb(now, [first]), &mut letters);
    while let Some((is_for_b, message)) = letters.pop_front() {
        let message = Message::decode(&message.encode().into()).expect("a message");
        if is_for_b {
            let mut next = Some(Input::Received { from: NodeId(9), message });
            while let Some(input) = next {
                let batch = b.absorb(now, [input]);
                next = batch.writes.last().map(|(ticket, _)| Input::Durable(*ticket));
                letters.extend(batch.sends.into_iter().map(|(_, message)| (false, message)));
            }
        } else {
            take(a.absorb(now, [Input::Received { from: NodeId(1), message }]), &mut letters);
        }
    }
    events
}

#[test]
fn a_node_without_a_copy_passes_questions_on() {
    let now = Instant::from_millis(10_000);
    let mut replica = start(7, 1, MemEngine::new(), Vec::new(), now);
    let mut caller = Turn::new(Stored::new(NodeId(9), NodeId(9), Duration::ZERO, on(1)));
    let mut ask = |key: &'static str, ask| {
        let question = Question { id: 5, key: key.into(), ask };
        let request = Input::Request(Request::Ask(question));
        match converse(&mut caller, &mut replica, now, request).as_slice() {
            [Event::Told { id: 5, told }] => told.clone(),
            other => panic!("{other:?}"),
        }
    };
    let add = |answers| Ask::Update { operation: Operation::Add(3), answers, acks: 1 };
    assert_eq!(ask("a", add(1)), Told::Answer(Answer::Number(3)));
    let refusal = quorate_quorum::Refusal::Quorum { needed: 2, replicas: 1 };
    assert_eq!(ask("a", add(2)), Told::Refused(refusal));
    let Told::State(Some(state)) = ask("a", Ask::Read { answers: 1 }) else { panic!("no state") };
    assert_eq!(ask("b", Ask::Read { answers: 1 }), Told::State(None));
    assert_eq!(
        ask("", Ask::Scan { most: 9, is_serial: false }),
        Told::Keys(vec![("a".into(), state)])
    );
    let read = Ask::Serial(SerialOperation::Read);
    assert_eq!(ask("a", read.clone()), Told::OtherSort { is_serial: false });
    assert_eq!(ask("b", read), Told::Serial(SerialAnswer::Value(None)));
}

/// Passes all messages of three replicas. Node 3 gets none while it is away.
fn settle(
    nodes: &mut [Turn<Stored>; 3],
    is_away: bool,
    now: Instant,
    first: (usize, Input<Stored>),
) {
    let mut inputs = VecDeque::from([first]);
    while let Some((at, input)) = inputs.pop_front() {
        let batch = nodes[at].absorb(now, [input]);
        let durable = batch.writes.last().map(|(ticket, _)| (at, Input::Durable(*ticket)));
        inputs.extend(durable);
        for (to, message) in batch.sends {
            let (from, to) = (NodeId(at as u64 + 1), to.0 as usize - 1);
            if !(is_away && (to == 2 || at == 2)) {
                inputs.push_back((to, Input::Received { from, message }));
            }
        }
    }
}

#[test]
fn a_replica_that_was_away_gets_the_serial_keys_that_it_missed() {
    let mut now = Instant::from_millis(10_000);
    let mut nodes = [1, 2, 3].map(|id| {
        let (config, run) = (Config::new(NodeId(id)), NodeId(70 + id));
        let (engine, tail, dice) = (MemEngine::new(), Vec::new(), Dice::new(id));
        let start = Start { config, upkeep: Upkeep::default(), engine, applied: 0, tail, dice };
        let node = Node::new(NodeId(id), run, Duration::ZERO, Layout { epoch: 1, ..on(3) });
        Turn::new(node.with_replica(start, now).expect("an empty engine"))
    });
    let keys = |node: &Turn<Stored>| {
        let view = replica(node).store().view();
        let pairs = read_all(&view, &KeyRange::default(), true).map(Result::unwrap);
        pairs.filter(|(_, state)| !state.is_tombstone()).map(|(key, _)| key).collect::<Vec<_>>()
    };
    for key in 0..700 {
        let ask = Ask::Serial(SerialOperation::Update(Operation::Add(1)));
        let question = Question { id: key + 1, key: format!("{key:03}").into(), ask };
        settle(&mut nodes, true, now, (0, Input::Request(Request::Ask(question))));
        // The proposer of some keys is away, so the next one is asked.
        now = now + Duration::from_millis(200);
        for at in [0, 1] {
            settle(&mut nodes, true, now, (at, Input::Timeout));
        }
    }
    assert_eq!((keys(&nodes[0]).len(), keys(&nodes[2]).len()), (700, 0));

    for _ in 0..50 {
        now = now + Duration::from_millis(100);
        for at in 0..3 {
            settle(&mut nodes, false, now, (at, Input::Timeout));
        }
    }
    assert_eq!(keys(&nodes[2]), keys(&nodes[0]));
    assert!(replica(&nodes[2]).status().is_synced, "it asks no further");
}

#[test]
fn a_full_keyspace_takes_only_what_frees_space() {
    let now = Instant::from_millis(10_000);
    let mut turn = start(7, 1, MemEngine::new(), Vec::new(), now);
    let mut update = |limits, key: &'static str, operation| {
        absorb(&mut turn, now, Input::Request(Request::Limits(limits)), &mut Vec::new());
        let ask = question(key, Ask::Update { operation, answers: 1, acks: 1 });
        match absorb(&mut turn, now, ask, &mut Vec::new())[..] {
            [Event::Told { told: Told::Full(limit), .. }] => Err(limit),
            [Event::Told { told: Told::Answer(_), .. }] => Ok(()),
            ref other => panic!("{other:?}"),
        }
    };
    let (one_key, one_byte) = (Usage { keys: 1, bytes: 0 }, Usage { keys: 0, bytes: 1 });
    assert_eq!(update(one_key, "a", Operation::Add(1)), Ok(()));
    assert_eq!(update(one_key, "b", Operation::Add(1)), Err(Limit::Keys(1)));
    assert_eq!(update(one_key, "a", Operation::Add(1)), Ok(()));
    assert_eq!(update(one_byte, "a", Operation::Add(1)), Err(Limit::Bytes(1)));
    assert_eq!(update(one_byte, "a", Operation::Delete), Ok(()));
    assert_eq!(update(one_key, "b", Operation::Add(1)), Ok(()));
}
