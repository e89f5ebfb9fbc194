//! Stories of moves. The story plays the catalogue, and every node has an open replica.
//!
//! | verb | what happens |
//! |---|---|
//! | `nodes 4 [owners=123]` | starts the nodes; each digit names a first owner of all keys |
//! | `put 1 k a [w=1]`, `delete 1 k [w=1]`, `read 1 k` | asks node 1; quorums are majorities |
//! | `count 1 k` | adds one to a serial key |
//! | `add 1 k [w=1]`, `append 1 k a` | adds one to a plain key, or appends to it |
//! | `copying 1 123 124 epoch=1` | tells node 1 that the keys move from the nodes 1, 2 and 3 to the nodes 1, 2 and 4 |
//! | `cleaning 1 124 epoch=2`, `settled 1 124 epoch=3` | tells it the next phases |
//!
//! Keys of `expect`: `epoch`; `idle`, whether all requests have their answers; `serial`, the number of serial keys;
//! `finished`, which is an epoch or `no`; any other key has its text at that replica, `deleted` or `none`.

use super::{EventualLab, ORIGIN, replica};
use crate::serial::put;
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_cluster::wires::Start;
use quorate_cluster::{Args, Fallible, Scripted, Wires};
use quorate_eventual::{Ask, Node, Operation, Question, Request, SerialOperation, read_all};
use quorate_ring::{Assignment, Layout, Owners, Phase};
use quorate_store::MemEngine;

fn owners(digits: &str) -> Fallible<Assignment> {
    let nodes: Option<Vec<_>> =
        digits.chars().map(|digit| Some(NodeId(digit.to_digit(10)?.into()))).collect();
    Ok(Assignment::everywhere(nodes.ok_or("owners are digits, such as 123")?))
}

impl Scripted for EventualLab {
    type Protocol = Node<MemEngine>;
    type Settings = Layout;

    fn settings(args: &Args) -> Fallible<Layout> {
        Ok(Layout::new(owners(&args.key::<u64>("owners")?.unwrap_or(123).to_string())?))
    }

    fn start(first: &Layout, start: Start<'_, Node<MemEngine>>) -> Node<MemEngine> {
        let Start { node: id, journal, mut dice, now, .. } = start;
        let node = Node::new(id, NodeId(dice.next_u64()), ORIGIN, first.clone());
        node.with_replica(replica(id, journal, dice), now).expect("a readable journal")
    }

    fn request(args: &Args) -> Fallible<Option<Request>> {
        let layout = |phase| {
            let (epoch, current) =
                (args.key("epoch")?.ok_or("which epoch? epoch=NUMBER")?, owners(args.word(0)?)?);
            Ok(Some(Request::Layout(Layout { epoch, current, phase })))
        };
        let acks = args.key("w")?.unwrap_or(Owners::MAJORITY);
        let ask = match args.verb {
            "put" => Ask::Update { operation: put(args.word(1)?), answers: 1, acks },
            "delete" => Ask::Update { operation: Operation::Delete, answers: 1, acks },
            "add" => Ask::Update { operation: Operation::Add(1), answers: acks, acks },
            "append" => {
                let text = Bytes::copy_from_slice(args.word(1)?.as_bytes());
                Ask::Update { operation: Operation::Append(text), answers: acks, acks }
            }
            "count" => Ask::Serial(SerialOperation::Update(Operation::Add(1))),
            "read" => Ask::Read { answers: Owners::MAJORITY },
            "copying" => {
                return layout(Phase::Copying { next: owners(args.word(1)?)?, lost: Vec::new() });
            }
            "cleaning" => return layout(Phase::Cleaning),
            "settled" => return layout(Phase::Settled),
            _ => return Ok(None),
        };
        let key = Bytes::copy_from_slice(args.word(0)?.as_bytes());
        Ok(Some(Request::Ask(Question { id: 1, key, ask })))
    }

    fn look(node: &Node<MemEngine>, key: &str) -> Option<String> {
        let replica = node.replica()?;
        Some(match (key, replica.plain().state(key.as_bytes())) {
            ("epoch", _) => node.layout().epoch.to_string(),
            ("idle", _) => replica.is_idle().to_string(),
            ("serial", _) => {
                read_all(&replica.store().view(), &Default::default(), true).count().to_string()
            }
            ("finished", _) => {
                replica.finished().map_or("no".to_owned(), |epoch| epoch.to_string())
            }
            (_, None) => "none".to_owned(),
            (_, Some(state)) => match state.value(ORIGIN) {
                Some(value) => String::from_utf8_lossy(&value.text(ORIGIN).ok()??).into_owned(),
                None => "deleted".to_owned(),
            },
        })
    }

    fn check(_wires: &Wires<EventualLab>) -> Result<(), String> {
        Ok(())
    }
}
