//! Two causal keyspaces under all faults, while their replicas join, drain, start from older copies and are lost for good.

use super::super::member::{Member, MemberEvent, MemberRequest};
use super::super::operator::{Operator, first_layout};
use super::older_copy::{OlderCopy, check_deletions, named_writes, start_from_older_copy};
use super::sessions::{COUNTER, Sessions, keyspace_id, number};
use super::{CausalKeyspaceLab, TwoKeyspaces};
use bytes::Bytes;
use quorate_base::{Dice, Input, Instant, NodeId};
use quorate_causal::Guarantees;
use quorate_clock::VectorClock;
use quorate_eventual::{
    Ask, Event, KeyState, Node, Question, Request, Told, Value, read, read_range,
};
use quorate_sim::oracles::Violation;
use quorate_sim::plain::{PlainWorld, StartContext, Workload};
use quorate_sim::swarm::Plan;
use quorate_store::{KeyspaceKind, MemEngine, Phase};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub type World = PlainWorld<CausalKeyspaceLab>;

/// The client that plays group 0 and the operator.
const OPERATOR: u64 = u64::MAX;
/// The most requests that a client makes at one moment, as long as they are answered at once.
const BURST: usize = 12;

/// The clients, the catalogues, and what the checks need.
pub struct Load {
    pub(super) sessions: Sessions,
    pub(super) older_copy: OlderCopy,
    pub(super) operators: [Operator; 2],
    has_operator: bool,
    /// The member that each client asks.
    homes: Vec<NodeId>,
    /// The routed questions that each node has received.
    arrived: BTreeSet<(NodeId, usize, u64)>,
    /// Until when each node does not learn changes of the catalogues.
    lags: Vec<Instant>,
    /// The clients whose sessions were served after the last fault.
    served: BTreeSet<u64>,
    /// How often each replica had caught up by a copy when it was last looked at.
    copies: BTreeMap<(NodeId, usize), u64>,
}

pub fn node(world: &World, id: NodeId, keyspace: usize) -> Option<&Node<MemEngine>> {
    world.protocol(id).map(|member| &member.0[keyspace].node)
}

/// Changes the cluster now and then. Some runs have faults, and then group 0 has them, too.
fn disturb(world: &mut World) {
    let (id, has_faults) =
        (NodeId(1 + world.dice.below(world.plan.nodes)), !world.plan.schedule.is_empty());
    let may_be_lost = has_faults
        && world.plan.seed % 4 == 3
        && world.load.sessions.cut.is_none()
        && !world.is_up(id);
    match world.dice.below(150) {
        at @ 0..8 => world.load.operators[at as usize % 2].reshape(&mut world.dice),
        8..16 if has_faults => {
            world.load.lags[id.0 as usize - 1] =
                world.now + Duration::from_millis(world.dice.below(4_000));
        }
        16..56 if may_be_lost && world.load.operators.iter().all(|it| it.may_remove(id)) => {
            world.load.operators.iter_mut().for_each(|operator| assert!(operator.remove(id)));
            world.load.sessions.lose_member();
            world.count("lost members");
            world.retire(id);
        }
        56..62 if world.plan.seed % 4 == 2 && has_faults && world.load.sessions.cut.is_none() => {
            start_from_older_copy(world, id);
        }
        _ => {}
    }
}

/// Counts the copies that replicas have merged.
fn count_copies(world: &mut World) {
    for place @ (id, keyspace) in world.nodes().flat_map(|id| [(id, 0), (id, 1)]) {
        let Some(progress) = node(world, id, keyspace).and_then(Node::progress) else { continue };
        let copies = progress.copies();
        if world.load.copies.insert(place, copies).unwrap_or(0) < copies {
            world.count("copies");
        }
    }
}

/// Begins moves, and tells the members the catalogues.
fn operate(world: &mut World) {
    world.plan_client(OPERATOR, Duration::from_millis(60));
    if world.peace.is_none() {
        disturb(world);
    }
    check_deletions(world);
    count_copies(world);
    let up: BTreeSet<u64> = world.nodes().filter(|id| world.is_up(*id)).map(|id| id.0).collect();
    for keyspace in 0..2 {
        for id in up.iter().copied().map(NodeId) {
            if world.load.lags[id.0 as usize - 1] <= world.now && !world.is_paused(id) {
                let catalogue = world.load.operators[keyspace].catalogue.clone();
                world.feed(id, Input::Request((keyspace, MemberRequest::Catalogue(catalogue))));
            }
        }
        if world.dice.below(3) == 0
            && let Some(change) = world.load.operators[keyspace].next_move(&up)
        {
            world.note(None, &format!("keyspace {keyspace}: {change:?}"));
            world.count("moves");
            world.load.operators[keyspace].apply(change);
        }
    }
}

/// Serves a request as a member does: a read that need not wait comes straight from the view.
fn ask(world: &mut World, client: u64, (id, keyspace): (NodeId, usize)) {
    let progress = |world: &World, at| node(world, id, at).and_then(Node::progress).cloned();
    let all = [progress(world, 0), progress(world, 1)];
    let session = world.load.sessions.resume(client);
    all.iter().flatten().for_each(|progress| progress.shorten(session.dependencies_mut()));
    let local = all[keyspace].as_ref().filter(|progress| progress.satisfies(session));
    let (only_reads, now) = (world.peace.is_some(), world.now);
    let question = world.load.sessions.begin((client, keyspace), only_reads, &mut world.dice, now);
    let is_read =
        matches!(&question.ask, Ask::InSession { ask, .. } if matches!(**ask, Ask::Read { .. }));
    let store = node(world, id, keyspace).and_then(Node::store);
    let Some((progress, view)) = local.zip(store.map(|it| it.view())).filter(|_| is_read) else {
        return world
            .feed(id, Input::Request((keyspace, MemberRequest::Node(Request::Ask(question)))));
    };
    let Question { id, key, .. } = question;
    let state = read(&view, &key).expect("an engine in memory");
    let observed =
        progress.observe(world.load.sessions.resume(client), &view, (&key, state.is_some()));
    observed.expect("an engine in memory");
    answered(world, id, Told::State(state));
}

/// Checks that some replica has on its disk what an answer names. The check needs all members up, and all their replicas complete.
fn check_durable(world: &World, keyspace: usize, told: &Told) -> Result<(), Violation> {
    if world.load.older_copy.member.is_some() {
        return Ok(());
    }
    let mut durable = VectorClock::default();
    for id in world.nodes() {
        match node(world, id, keyspace).map(|node| (node.store(), node.progress())) {
            Some((None, _)) => {}
            Some((_, Some(progress))) => durable.merge(progress.applied()),
            None | Some((Some(_), None)) => return Ok(()),
        }
    }
    match named_writes(keyspace, told).find(|dot| !durable.contains(*dot)) {
        Some(dot) => {
            Err(Violation::new("acknowledged-writes-survive", format!("{dot} is on no disk")))
        }
        None => Ok(()),
    }
}

fn answered(world: &mut World, id: u64, told: Told) {
    let is_served = told != Told::Unknown && !told.is_refusal();
    world.count(match told {
        Told::Missing { .. } => "missing writes",
        _ if is_served => "answers",
        _ => "failures",
    });
    if let Told::InSession { lost, .. } = &told
        && lost.newest().next().is_some()
    {
        world.count("sessions with lost writes");
        if world.load.sessions.cut.is_none() {
            world.fail(Violation::new(
                "causal-order",
                format!("{lost} is given up, but no member is lost"),
            ));
        }
    }
    let client = world.load.sessions.answered(id, told, world.now);
    world.load.served.extend(client.filter(|_| is_served && world.peace.is_some()));
}

/// The keys of each replica, if the keyspace has come to rest: no move runs, each replica knows that the others have its writes, and no tombstone is left.
fn at_rest(world: &World, keyspace: usize) -> Option<Vec<Vec<(Bytes, KeyState<Value>)>>> {
    let layout = Some(world.load.operators[keyspace].keyspace().layout());
    let layout = layout.filter(|layout| layout.phase == Phase::Settled)?;
    let first = node(world, layout.nodes().pop_first()?, keyspace)?.progress()?.applied();
    let keys = |id: NodeId| {
        let node =
            node(world, id, keyspace).filter(|node| node.layout() == &layout && node.is_idle())?;
        let progress = node.progress().filter(|progress| progress.applied() == first)?;
        let is_known = progress.unconfirmed() == 0 && !world.member(id).gone;
        let keys: Vec<_> =
            read_range(&node.store()?.view(), &Default::default()).flatten().collect();
        let may_end = |state: &KeyState<Value>| state.values().all(|(_, value)| value.expires());
        (is_known && !keys.iter().any(|(_, state)| may_end(state))).then_some(keys)
    };
    layout.nodes().into_iter().map(keys).collect()
}

/// Checks that the replicas have the same values. One may have collected a tombstone under a newer value that another one keeps.
fn check_equal(replicas: &[Vec<(Bytes, KeyState<Value>)>]) -> Result<(), Violation> {
    let values = |keys: &[(Bytes, KeyState<Value>)]| -> Vec<_> {
        let value = |state: &KeyState<Value>| state.value(Duration::ZERO).map(|it| it.into_owned());
        keys.iter().map(|(key, state)| (key.clone(), value(state))).collect()
    };
    match replicas.windows(2).find(|pair| values(&pair[0]) != values(&pair[1])) {
        Some(pair) => {
            Err(Violation::new("replicas-converge", format!("{:?} and {:?}", pair[0], pair[1])))
        }
        None => Ok(()),
    }
}

impl Workload for CausalKeyspaceLab {
    type Protocol = TwoKeyspaces;
    type Load = Load;

    fn load(plan: &Plan, dice: &mut Dice) -> Load {
        let guarantees = match plan.seed % 16 {
            5 => Guarantees::READ_YOUR_WRITES,
            6 => Guarantees::MONOTONIC_READS,
            13 => Guarantees::MONOTONIC_READS | Guarantees::WRITES_FOLLOW_READS,
            14 => Guarantees::MONOTONIC_READS | Guarantees::MONOTONIC_WRITES,
            _ => Guarantees::ALL,
        };
        Load {
            sessions: Sessions::new(plan.clients, guarantees),
            operators: [0, 1].map(|_| Operator::new(plan.nodes, KeyspaceKind::Causal)),
            has_operator: false,
            homes: (0..plan.clients).map(|_| NodeId(1 + dice.below(plan.nodes))).collect(),
            arrived: BTreeSet::new(),
            lags: vec![Instant(0); plan.nodes as usize],
            served: BTreeSet::new(),
            older_copy: OlderCopy::default(),
            copies: BTreeMap::new(),
        }
    }

    fn start(plan: &Plan, context: StartContext<'_, TwoKeyspaces>) -> TwoKeyspaces {
        let StartContext { node, journal, mut dice, now, .. } = context;
        TwoKeyspaces([0, 1].map(|keyspace| {
            let own = journal.iter().filter(|(of, _)| *of == keyspace);
            let journal: Vec<Bytes> = own.map(|(_, entry)| entry.clone()).collect();
            let first = (first_layout(plan.nodes), Some(keyspace_id(keyspace)));
            Member::start(node, first, &journal, Dice::new(dice.next_u64()), now)
        }))
    }

    fn handle_event(world: &mut World, node: NodeId, (keyspace, event): (usize, MemberEvent)) {
        match event {
            MemberEvent::Node(Event::Told { id, told }) => {
                world.check(check_durable(world, keyspace, &told));
                let is_new = world.load.older_copy.check_number(keyspace, &told);
                world.check(is_new);
                answered(world, id, told);
            }
            MemberEvent::Node(Event::WrongClock { .. } | Event::Replicated { .. }) => {}
            MemberEvent::Propose(change) => world.load.operators[keyspace].apply(change),
            MemberEvent::Arrived(from, id, message) => {
                if world.load.arrived.insert((node, keyspace, id)) {
                    world.feed(
                        node,
                        Input::Request((keyspace, MemberRequest::Deliver(from, message))),
                    );
                }
            }
        }
    }

    fn tick(world: &mut World, client: u64) {
        if client == OPERATOR {
            return operate(world);
        }
        if !std::mem::replace(&mut world.load.has_operator, true) {
            operate(world);
        }
        let pause = world.dice.between(1, 8);
        world.plan_client(client, Duration::from_millis(pause));
        if world.dice.below(3) == 0 {
            world.load.homes[client as usize] = NodeId(1 + world.dice.below(world.plan.nodes));
        }
        // Reads in a row at one member show whether its state has an effect without its cause.
        let home = world.load.homes[client as usize];
        for _ in 0..BURST {
            let is_busy =
                world.load.sessions.waits(client, world.now) || world.load.served.contains(&client);
            if is_busy || !world.is_up(home) || world.is_paused(home) {
                return;
            }
            let keyspace = world.dice.below(2) as usize;
            ask(world, client, (home, keyspace));
        }
    }

    fn check(world: &World, id: NodeId) -> Result<(), Violation> {
        let mut all = (0..2).filter_map(|keyspace| node(world, id, keyspace)?.progress());
        all.try_for_each(|progress| world.load.older_copy.check_progress(progress))
    }

    fn is_finished(world: &World) -> bool {
        // A forgotten deletion may have met a write with an older stamp. Only the next comparison settles that.
        let may_judge = |replicas: Vec<_>| {
            world.load.older_copy.member.is_none() || check_equal(&replicas).is_ok()
        };
        world.load.served.len() as u64 == world.plan.clients
            && (0..2).all(|at| at_rest(world, at).is_some_and(may_judge))
    }

    fn judge(world: &World) -> Result<(), Violation> {
        world.load.sessions.check()?;
        for keyspace in 0..2 {
            let replicas = at_rest(world, keyspace).expect("the run has finished");
            check_equal(&replicas)?;
            let counter = replicas[0].iter().find(|(key, _)| key == COUNTER);
            let (count, additions) =
                (number(counter.map(|it| &it.1)) as u64, world.load.sessions.additions[keyspace]);
            let least = if world.load.sessions.cut.is_some() {
                additions.replicated
            } else {
                additions.acknowledged
            };
            if !(least..=additions.begun).contains(&count) {
                return Err(Violation::new(
                    "acknowledged-writes-survive",
                    format!("the counter is {count} after {additions:?}"),
                ));
            }
        }
        Ok(())
    }
}
