//! Event streams under all faults, on a replicated log.
//!
//! Each node has a store that applies the log. Every node decides appends on its own view, however stale, and proposes the transactions, so
//! all nodes compete for the head. Writers repeat their appends at other nodes. Subscribers read each page from another node.

use quorate_base::{Dice, Input, NodeId};
use quorate_paxos::Config;
use quorate_paxos::log::{Event as LogEvent, Log as ReplicatedLog, Request};
use quorate_sim::oracles::Violation;
use quorate_sim::plain::{PlainWorld, StartContext, Workload};
use quorate_sim::swarm::Plan;
use quorate_store::{Action, Answer, Applier, Command, MemEngine, MemView, OpId, Options, View};
use quorate_streams::{
    Append, Appended, Batch, Error, Event, Expected, Log, Read, Record, Selection,
};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const WRITERS: u64 = 4;
const STREAMS: [&str; 2] = ["a", "b"];

/// Runs event streams in simulations.
#[derive(Debug)]
pub struct StreamsLab;

/// The stores, the clients, and what the clients have observed.
#[derive(Default)]
pub struct Clients {
    stores: BTreeMap<NodeId, Store>,
    /// The replicated log carries indexes into this list.
    proposals: Vec<Proposal>,
    /// All appends, and the index of the append that each writer is repeating.
    appends: Vec<Append>,
    open: BTreeMap<u64, usize>,
    /// The answers, by the index of the append.
    answers: BTreeMap<usize, Result<Appended, Error>>,
    /// The next read of each subscriber, and the events that it has received.
    subscribers: Vec<(Read, Vec<Record>)>,
}

struct Store {
    applier: Applier<MemEngine>,
    view: View<MemView>,
    /// The index in the replicated log that was applied last.
    applied: u64,
}

/// A batch that a node has decided.
struct Proposal {
    node: NodeId,
    command: Command,
    results: Vec<(usize, Result<Appended, Error>)>,
}

impl Store {
    fn new() -> Store {
        let mut applier = Applier::open(MemEngine::new(), Options { events: None }).expect("empty");
        Store { view: applier.publish().expect("in memory").view, applier, applied: 0 }
    }

    fn log(&self) -> Log<'_, MemView> {
        Log::open(&self.view).expect("only the rules write")
    }

    /// Applies a transaction, and returns whether it succeeded.
    fn apply(&mut self, command: &Command) -> bool {
        let index = self.applier.applied().0 + 1;
        let outcome = self.applier.apply(index, 1, Some(command)).expect("in memory");
        self.view = self.applier.publish().expect("in memory").view;
        matches!(outcome.map(|it| it.result), Some(Ok(Answer::Txn { succeeded: true, .. })))
    }

    fn all(&self, selection: &Selection) -> Vec<Record> {
        let mut read = Read { selection: selection.clone(), ..Read::default() };
        let mut records = Vec::new();
        loop {
            let page = self.log().read(&read).expect("nothing is removed");
            records.extend(page.records);
            read.after = page.next;
            if !page.more {
                return records;
            }
        }
    }
}

impl Clients {
    /// Lets each idle writer begin an append. Half of them expect the version that this node shows.
    fn begin_appends(&mut self, node: NodeId, dice: &mut Dice) {
        for writer in 0..WRITERS {
            if self.open.contains_key(&writer) {
                continue;
            }
            let (index, stream) = (self.appends.len(), STREAMS[dice.below(2) as usize].to_owned());
            let event = |number| Event {
                id: format!("{index}.{number}"),
                stream: stream.clone(),
                kind: "Happened".to_owned(),
                ..Event::default()
            };
            let events = (0..dice.between(1, 3)).map(event).collect();
            let version = self.stores[&node].log().describe(&stream).expect("readable").version;
            let expected = dice.chance(500_000).then_some((stream, Expected::Version(version)));
            self.appends.push(Append {
                events,
                expected: Vec::from_iter(expected),
                ..Append::default()
            });
            self.open.insert(writer, index);
        }
    }

    /// Decides some of the open appends at a node. Other nodes may have proposed them already.
    fn decide(&mut self, node: NodeId, dice: &mut Dice) -> u64 {
        let mut batch = Batch::new(self.stores[&node].log(), 0);
        let chosen = self.open.values().filter(|_| dice.chance(600_000));
        let results = chosen.map(|index| (*index, batch.append(&self.appends[*index]))).collect();
        let command = Command::new(OpId::default(), Action::Txn(batch.into_txn()));
        self.proposals.push(Proposal { node, command, results });
        self.proposals.len() as u64 - 1
    }

    fn poll_subscribers(&mut self, node: NodeId) {
        for (read, received) in &mut self.subscribers {
            let page = self.stores[&node].log().read(read).expect("nothing is removed");
            received.extend(page.records);
            read.after = page.next;
        }
    }
}

impl Workload for StreamsLab {
    type Protocol = ReplicatedLog<u64>;
    type Load = Clients;

    fn load(plan: &Plan, _dice: &mut Dice) -> Clients {
        let subscriber = |streams: &[&str]| {
            let streams = streams.iter().map(|name| (*name).to_owned()).collect();
            let selection = Selection { streams, query: Vec::new() };
            (Read { selection, limit: 7, ..Read::default() }, Vec::new())
        };
        Clients {
            stores: (1..=plan.nodes).map(|node| (NodeId(node), Store::new())).collect(),
            subscribers: [&STREAMS[..0], &STREAMS[..1], &STREAMS[..]].map(subscriber).into(),
            ..Clients::default()
        }
    }

    fn start(plan: &Plan, context: StartContext<'_, ReplicatedLog<u64>>) -> ReplicatedLog<u64> {
        let (members, timeout) = ((1..=plan.nodes).map(NodeId), Duration::from_millis(50));
        let config = Config::new(context.node, members, timeout).expect("a valid configuration");
        ReplicatedLog::restore(config, context.journal, context.dice, context.now)
    }

    fn handle_event(world: &mut PlainWorld<Self>, node: NodeId, event: LogEvent<u64>) {
        let LogEvent::Committed(index, number) = event else { return };
        let Clients { stores, proposals, open, answers, .. } = &mut world.load;
        let (store, proposal) =
            (stores.get_mut(&node).expect("a node"), &proposals[number as usize]);
        // A node that has restarted gets the whole log again.
        if index <= store.applied {
            return;
        }
        store.applied = index;
        let has_succeeded = store.apply(&proposal.command);
        // Some answers are lost on their way to the writers.
        if proposal.node != node || world.dice.chance(200_000) {
            return;
        }
        let mut duplicates = 0;
        for (append, result) in proposal.results.iter().filter(|_| has_succeeded) {
            duplicates += usize::from(result.as_ref().is_ok_and(|appended| appended.duplicate));
            answers.entry(*append).or_insert_with(|| result.clone());
            open.retain(|_, repeated| repeated != append);
        }
        world.count(if has_succeeded { "committed" } else { "lost the race" });
        (0..duplicates).for_each(|_| world.count("duplicates"));
    }

    fn tick(world: &mut PlainWorld<Self>, client: u64) {
        let pause = Duration::from_millis(20 + world.dice.below(200));
        world.plan_client(client, pause);
        let [node, proposer] = [(); 2].map(|()| NodeId(1 + world.dice.below(world.plan.nodes)));
        if !world.is_up(node) {
            return;
        }
        world.load.poll_subscribers(node);
        if world.peace.is_none() {
            world.load.begin_appends(node, &mut world.dice);
        }
        if !world.load.open.is_empty() && world.is_up(proposer) {
            let number = world.load.decide(node, &mut world.dice);
            world.feed(proposer, Input::Request(Request::Propose(number)));
        }
    }

    fn check(_world: &PlainWorld<Self>, _node: NodeId) -> Result<(), Violation> {
        Ok(())
    }

    /// Every append has an answer, and all nodes and subscribers have reached the same head.
    fn is_finished(world: &PlainWorld<Self>) -> bool {
        let Clients { stores, open, subscribers, .. } = &world.load;
        let heads = stores.values().map(|store| store.log().head());
        let heads = heads.chain(subscribers.iter().map(|(read, _)| read.after));
        open.is_empty() && heads.collect::<BTreeSet<_>>().len() == 1
    }

    fn judge(world: &PlainWorld<Self>) -> Result<(), Violation> {
        let Clients { stores, appends, answers, subscribers, .. } = &world.load;
        let store = stores.values().max_by_key(|store| store.applied).expect("a node");
        for (read, received) in subscribers {
            if *received != store.all(&read.selection) {
                let detail = format!("the subscriber of {:?} differs from the log", read.selection);
                return Err(Violation::new("subscribers-see-the-log", detail));
            }
        }
        // The log consists of the acknowledged events, at the acknowledged positions and versions.
        let mut acknowledged = Vec::new();
        for (index, appended) in answers.iter().filter_map(|(at, it)| Some((at, it.as_ref().ok()?)))
        {
            let Append { events, expected, .. } = &appends[*index];
            let before = Expected::Version(appended.versions[0] - 1);
            if expected.iter().any(|(_, expected)| *expected != before) {
                let detail = format!("append {index} expected {expected:?} and found {before:?}");
                return Err(Violation::new("expected-versions-hold", detail));
            }
            let numbers = appended.positions.iter().zip(&appended.versions);
            acknowledged.extend(numbers.zip(events).map(|((position, version), event)| Record {
                position: *position,
                version: *version,
                time_ms: 0,
                event: event.clone(),
            }));
        }
        acknowledged.sort_by_key(|record| record.position);
        let log = store.all(&Selection::default());
        if acknowledged != log || !log.iter().map(|it| it.position).eq(1..=log.len() as u64) {
            let detail =
                format!("{} events are acknowledged, {} logged", acknowledged.len(), log.len());
            return Err(Violation::new("each-event-once", detail));
        }
        Ok(())
    }
}
