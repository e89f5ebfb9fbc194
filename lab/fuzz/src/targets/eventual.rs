//! The target of eventual and causal keyspaces: what their replicas say to each other.

use bytes::Bytes;
use quorate_base::NodeId;
use quorate_causal::{Dependencies, Update, Version};
use quorate_clock::Dot;
use quorate_eventual::causal::{CausalMessage, CopiedPage, Frontier, Reply};
use quorate_eventual::{
    Ask, Body, HybridStamp, KeyState, Message, Operation, Page, Question, SerialChange,
    SerialMessage, SerialOperation, Status, Told,
};
use quorate_paxos::Ballot;
use quorate_paxos::registers::{self, OperationId, Register};
use quorate_store::{Assignment, Layout};
use std::time::Duration;

use crate::Target;

/// One message between replicas.
pub const EVENTUAL_MESSAGE: Target = Target {
    name: "eventual_message",
    reads: "messages between the replicas of eventual and causal keyspaces",
    words: &[],
    seeds: || messages().iter().map(Message::encode).collect(),
    run: |input| {
        let Ok(read) = Message::decode(&Bytes::copy_from_slice(input)) else { return };
        assert_eq!(Message::decode(&read.encode().into()).as_ref(), Ok(&read), "our own message");
    },
};

fn messages() -> Vec<Message> {
    let key = || Bytes::from("key");
    let time = Duration::from_secs(1_800_000_000);
    let update = Operation::PutFields { fields: vec![(key(), key())], only_new: false };
    let change = SerialChange { operation: SerialOperation::Update(update.clone()), time };
    let (mut register, id) = (Register::default(), OperationId { client: 7, sequence: 1 });
    register.apply(id, &change);
    let state = KeyState::written(HybridStamp::default(), register.value().cloned());
    let ballot = Ballot::ZERO.next(NodeId(1)).expect("the first ballot");
    let accept = registers::Message::Accept { key: key(), ballot, register, erases: false };
    let ask = Ask::Update { operation: update, answers: 2, acks: 2 };
    let on = |id| Assignment::everywhere([NodeId(id)]);
    let page = Ask::Page { end: Some(key()), is_serial: true, unless: Some(7) };
    let bodies = [
        Body::Layout(Layout::new(on(1)).moving_to(on(2), vec![NodeId(1)])),
        Body::Ask(Question { id: 2, key: key(), ask: page }),
        Body::Told { id: 2, told: Told::Page(Page::default()) },
        Body::Told { id: 3, told: Told::Status(Status::default()) },
        Body::Serial(SerialMessage::Register(accept)),
        Body::Serial(SerialMessage::Propose { key: key(), id, change }),
        Body::Ask(Question { id: 1, key: key(), ask }),
        Body::Told { id: 1, told: Told::Keys(vec![(key(), state.clone())]) },
        Body::Plain(quorate_quorum::Message::Hint { owner: NodeId(2), key: key(), state }),
    ];
    (0..)
        .zip(bodies.into_iter().chain(causal_bodies()))
        .map(|(epoch, body)| Message { epoch, body })
        .collect()
}

fn causal_bodies() -> Vec<Body> {
    let (key, seen) = (|| Bytes::from("key"), Dependencies::revision(3, 9));
    let (writes, stamp) = (seen.get(3).cloned().unwrap_or_default(), HybridStamp::default());
    let dot = Dot { node: stamp.node, counter: 10 };
    let update = Update {
        key: key(),
        version: Version { dot, stamp, value: Some(key()) },
        past: writes.clone(),
    };
    let frontier =
        Frontier { writes: Some(writes.clone()), is_sealed: true, asks: Some(1), answers: None };
    let page = CopiedPage { view: 1, start: key(), records: vec![(key(), key())], rest: None };
    let (ask, wait) = (Box::new(Ask::Read { answers: 1 }), Duration::from_secs(2));
    let ask = Ask::InSession { ask, demanded: seen.clone(), wait };
    vec![
        Body::Causal(CausalMessage::Updates { updates: vec![update], wants: Reply::Fetch }),
        Body::Causal(CausalMessage::Frontier(frontier)),
        Body::Causal(CausalMessage::Fetch { known: writes.clone() }),
        Body::Causal(CausalMessage::AskPage { most: 4, start: key() }),
        Body::Causal(CausalMessage::Page(page)),
        Body::Ask(Question { id: 4, key: key(), ask }),
        Body::Told {
            id: 4,
            told: Told::InSession { told: Box::new(Told::State(None)), seen, lost: writes },
        },
        Body::Told { id: 5, told: Told::Missing { write: dot, applied: 1 } },
    ]
}
