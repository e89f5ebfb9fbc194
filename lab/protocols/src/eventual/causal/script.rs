//! Stories of one causal keyspace. The story plays the catalogue, and every node has an open replica.
//!
//! | verb | what happens |
//! |---|---|
//! | `nodes 4 [owners=123]` | starts the nodes; each digit names a first owner |
//! | `put 1 k a [w=1]`, `delete 1 k [w=1]`, `read 1 k` | asks node 1 |
//! | `… [actor=2 write=1]` | the session of the question depends on write 1 of actor 2, and waits a second for it |
//! | `copying`, `cleaning`, `settled` | as in the stories of eventual keyspaces |
//!
//! Keys of `expect`: `idle`, whether all requests have their answers; `serves`, whether the replica answers reads; `unconfirmed`, the writes in its log;
//! `copies`, how often it has caught up by a copy; `finished`, which is an epoch or `no`; any other key has its text at that replica, `deleted` or `none`.

use super::super::{EventualLab, ORIGIN, replica};
use super::CausalKeyspaceLab;
use quorate_base::NodeId;
use quorate_causal::Dependencies;
use quorate_clock::{Dot, VectorClock};
use quorate_cluster::wires::Start;
use quorate_cluster::{Args, Fallible, Scripted, Wires};
use quorate_eventual::{Ask, Node, Question, Request, read};
use quorate_ring::Layout;
use quorate_store::MemEngine;
use std::time::Duration;

const KEYSPACE: u64 = 1;
/// A log has room for about five writes.
const LOG_BYTES: u64 = 400;

impl Scripted for CausalKeyspaceLab {
    type Protocol = Node<MemEngine>;
    type Settings = Layout;

    fn settings(args: &Args) -> Fallible<Layout> {
        EventualLab::settings(args)
    }

    fn start(first: &Layout, start: Start<'_, Node<MemEngine>>) -> Node<MemEngine> {
        let Start { node: id, journal, mut dice, now, .. } = start;
        let node = Node::new(id, NodeId(dice.next_u64()), ORIGIN, first.clone())
            .of_causal_keyspace(KEYSPACE)
            .with_least_log_limit(LOG_BYTES);
        node.with_replica(replica(id, journal, dice), now).expect("a readable journal")
    }

    fn request(args: &Args) -> Fallible<Option<Request>> {
        let mut question = match EventualLab::request(args)? {
            Some(Request::Ask(question)) => question,
            other => return Ok(other),
        };
        if let Ask::Update { acks, .. } = &mut question.ask {
            *acks = args.key("w")?.unwrap_or(1);
        }
        let (mut writes, wait) = (VectorClock::default(), Duration::from_secs(1));
        let (actor, counter) = (args.key("actor")?.unwrap_or(0), args.key("write")?.unwrap_or(0));
        writes.insert(Dot { node: NodeId(actor), counter });
        let ask = Ask::InSession {
            ask: Box::new(question.ask),
            demanded: Dependencies::of(KEYSPACE, writes),
            wait,
        };
        Ok(Some(Request::Ask(Question { ask, ..question })))
    }

    fn look(node: &Node<MemEngine>, key: &str) -> Option<String> {
        Some(match (key, read(&node.store()?.view(), key.as_bytes()).ok()?) {
            ("idle", _) => node.is_idle().to_string(),
            ("serves", _) => node.progress().is_some().to_string(),
            ("unconfirmed", _) => node.progress()?.unconfirmed().to_string(),
            ("copies", _) => node.progress()?.copies().to_string(),
            ("finished", _) => node.finished().map_or("no".to_owned(), |epoch| epoch.to_string()),
            (_, None) => "none".to_owned(),
            (_, Some(state)) => match state.value(ORIGIN) {
                Some(value) => String::from_utf8_lossy(&value.text(ORIGIN).ok()??).into_owned(),
                None => "deleted".to_owned(),
            },
        })
    }

    fn check(_wires: &Wires<CausalKeyspaceLab>) -> Result<(), String> {
        Ok(())
    }
}
