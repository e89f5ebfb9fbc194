//! An eventual keyspace under all faults, while members join, drain and are lost for good, and the number of replicas changes. In every fourth run
//! the time of day steps, by seconds to hours, at one member or at all.

use super::clients::{Clients, FIRST_ID, Key, Use};
use super::member::{Member, MemberEvent, MemberRequest};
use super::operator::{Operator, first_layout};
use super::{EventualLab, ORIGIN, ROUND};
use crate::serial;
use quorate_base::{Dice, Input, Instant, NodeId};
use quorate_eventual::{
    Ask, Event, Question, Request, SerialEvent, SerialOutcome, SerialRequest, Told, Value, read_all,
};
use quorate_quorum::KeyRange;
use quorate_sim::oracles::Violation;
use quorate_sim::plain::{PlainWorld, StartContext, Workload};
use quorate_sim::swarm::Plan;
use quorate_store::{KeyspaceKind, Phase};
use std::collections::BTreeSet;
use std::time::Duration;

type World = PlainWorld<EventualLab>;

/// The client that plays group 0, the operator and the failure detector.
const OPERATOR: u64 = u64::MAX;
/// Replicas agree after so many rounds of comparisons, once faults and moves have ended.
const ROUNDS: u32 = 3;

/// The clients, the catalogue, and what the checks need.
pub struct Load {
    clients: Clients,
    /// Clients that compete for a few serial keys.
    contenders: serial::Clients,
    operator: Operator,
    has_operator: bool,
    /// The questions that each node has received.
    arrived: BTreeSet<(NodeId, u64)>,
    /// Until when each node does not learn changes of the catalogue.
    lags: Vec<Instant>,
    /// What the clock of each node showed at its latest.
    latest: Vec<Instant>,
    /// Since when faults and moves have ended.
    quiet_since: Option<Instant>,
    has_converged: bool,
}

fn members(world: &World) -> Vec<NodeId> {
    world.nodes().filter(|node| !world.member(*node).gone).collect()
}

/// What the current owners of a key have on disk, as far as they are up.
fn copies(world: &World, key: &Key) -> Vec<Option<Value>> {
    let range =
        KeyRange { start: key.name.clone(), end: Some([&key.name[..], &[0]].concat().into()) };
    let copy = |member: &Member| {
        let view = member.node.replica()?.store().view();
        let (_, state) = read_all(&view, &range, key.used_as == Use::Serial).next()?.ok()?;
        Some(state.value(ORIGIN)?.into_owned())
    };
    let layout = world.load.operator.keyspace().layout();
    layout
        .owners_of(&key.name)
        .survivors()
        .filter_map(|node| world.protocol(node))
        .map(copy)
        .collect()
}

/// Checks that any majority of the current owners would find the acknowledged writes of these keys. Repairs soon hide a gap from the clients' reads.
fn check_majorities(world: &mut World, keys: impl IntoIterator<Item = usize>) {
    let (clients, spare) = (&world.load.clients, (world.load.operator.keyspace().copies() - 1) / 2);
    let keys = keys.into_iter().map(|at| &clients.keys[at]);
    let mut keys = keys.filter(|key| clients.uses_majorities || key.used_as == Use::Serial);
    let verdict = keys.try_for_each(|key| key.check_copies(&copies(world, key), spare));
    world.check(verdict);
}

fn plain_keys(world: &World) -> impl Iterator<Item = &Key> {
    world.load.clients.keys.iter().filter(|key| key.used_as != Use::Serial)
}

/// True if the time of day steps in this run.
fn has_steps(plan: &Plan) -> bool {
    plan.seed % 4 == 1
}

/// The time of day at `Instant(0)` by a clock that may be wrong.
fn any_origin(dice: &mut Dice) -> Duration {
    let seconds = [-7_000, -60, -2, 0, 0, 2, 60, 4_000, 36_000][dice.below(9) as usize];
    Duration::from_secs(ORIGIN.as_secs().saturating_add_signed(seconds))
}

/// Lets the time of day step now and then, at one member or at all.
fn step_clocks(world: &mut World) {
    if !has_steps(&world.plan) || world.dice.below(40) > 0 {
        return;
    }
    world.count("clock steps");
    let (origin, one) = (any_origin(&mut world.dice), world.dice.below(2 * world.plan.nodes));
    for node in members(world) {
        if one >= world.plan.nodes || node.0 == one + 1 {
            world.feed(node, Input::Request(MemberRequest::Origin(origin)));
        }
    }
}

/// Changes the cluster now and then. Some runs have faults, and then group 0 and the failure detector have them, too.
fn disturb(world: &mut World) {
    let (node, has_faults) =
        (NodeId(1 + world.dice.below(world.plan.nodes)), !world.plan.schedule.is_empty());
    let may_be_lost = has_faults
        && world.plan.seed.is_multiple_of(3)
        && world.load.clients.uses_majorities
        && !world.is_up(node);
    match world.dice.below(400) {
        0..12 => world.load.operator.reshape(&mut world.dice),
        12..24 if has_faults => {
            world.load.lags[node.0 as usize - 1] =
                world.now + Duration::from_millis(world.dice.below(2_000));
        }
        24..44 if has_faults => {
            let suspects = world
                .nodes()
                .filter(|other| !world.is_up(*other) || world.dice.below(8) == 0)
                .collect();
            world.feed(node, Input::Request(MemberRequest::Node(Request::Suspects(suspects))));
        }
        44..84 if may_be_lost && world.load.operator.remove(node) => {
            world.count("lost members");
            world.retire(node);
        }
        _ => {}
    }
}

/// Begins moves, and tells the members the catalogue.
fn operate(world: &mut World) {
    world.plan_client(OPERATOR, Duration::from_millis(20));
    if world.peace.is_none() {
        disturb(world);
        step_clocks(world);
    }
    let mut has_caught_up = true;
    for node in members(world) {
        let (at, shown) = (node.0 as usize - 1, world.member(node).clock.show(world.now));
        has_caught_up &=
            world.is_up(node) && !world.is_paused(node) && shown > world.load.latest[at];
        world.load.latest[at] = shown.max(world.load.latest[at]);
        if world.load.lags[at] <= world.now && !world.is_paused(node) {
            let catalogue = world.load.operator.catalogue.clone();
            world.feed(node, Input::Request(MemberRequest::Catalogue(catalogue)));
        }
    }
    if world.dice.below(8) > 0 {
        return;
    }
    let up = world.nodes().filter(|node| world.is_up(*node)).map(|node| node.0).collect();
    if let Some(change) = world.load.operator.next_move(&up) {
        world.note(None, &format!("{change:?}"));
        world.count("moves");
        world.load.operator.apply(change);
    }
    watch_convergence(world, has_caught_up);
}

/// Checks that the replicas agree in time. A clock that went back delays the timers of its node, so the time counts once all nodes have caught up.
fn watch_convergence(world: &mut World, has_caught_up: bool) {
    let layout = world.load.operator.keyspace().layout();
    let is_following = |node: NodeId| {
        world.protocol(node).is_some_and(|Member { node: it, .. }| {
            it.layout().epoch == layout.epoch
                && it.replica().is_some() == layout.nodes().contains(&node)
        })
    };
    let is_quiet = world.peace.is_some()
        && layout.phase == Phase::Settled
        && members(world).into_iter().chain(layout.nodes()).all(is_following);
    let agrees = |key| copies(world, key).windows(2).all(|pair| pair[0] == pair[1]);
    let has_converged = is_quiet && plain_keys(world).all(agrees);
    let since = (is_quiet && has_caught_up && !has_converged)
        .then(|| world.load.quiet_since.unwrap_or(world.now));
    world.load.quiet_since = since;
    world.load.has_converged = has_converged && world.load.contenders.have_finished();
    if since.is_some_and(|since| world.now.since(since) > ROUND * ROUNDS) {
        world.fail(Violation::new(
            "replicas-converge",
            format!("replicas differ after {ROUNDS} rounds"),
        ));
    }
}

fn answered(world: &mut World, id: u64, told: Told) {
    world.count(if told == Told::Unknown || told.is_refusal() { "failures" } else { "answers" });
    let written = world.load.clients.written_by(id);
    let verdict = match told {
        told if id > FIRST_ID => world.load.clients.answered(id, &told),
        Told::Serial(answer) => world
            .load
            .contenders
            .answered(SerialEvent { id, outcome: SerialOutcome::Done(answer) }, world.now),
        _ => world
            .load
            .contenders
            .answered(SerialEvent { id, outcome: SerialOutcome::Unknown }, world.now),
    };
    world.check(verdict);
    check_majorities(world, written);
}

impl Workload for EventualLab {
    type Protocol = Member;
    type Load = Load;

    fn load(plan: &Plan, _dice: &mut Dice) -> Load {
        Load {
            clients: Clients::new(plan.seed % 5 != 4, plan.schedule.is_empty()),
            contenders: serial::Clients::default(),
            operator: Operator::new(plan.nodes, KeyspaceKind::Eventual),
            has_operator: false,
            arrived: BTreeSet::new(),
            lags: vec![Instant(0); plan.nodes as usize],
            latest: vec![Instant(0); plan.nodes as usize],
            quiet_since: None,
            has_converged: false,
        }
    }

    fn start(plan: &Plan, context: StartContext<'_, Member>) -> Member {
        let StartContext { node, journal, mut dice, now, .. } = context;
        let origin = if has_steps(plan) { any_origin(&mut dice) } else { ORIGIN };
        Member::start_at(origin, node, (first_layout(plan.nodes), None), journal, dice, now)
    }

    fn handle_event(world: &mut World, node: NodeId, event: MemberEvent) {
        match event {
            MemberEvent::Node(Event::Told { id, told }) => answered(world, id, told),
            MemberEvent::Node(Event::WrongClock { .. }) if has_steps(&world.plan) => {}
            MemberEvent::Node(event @ (Event::WrongClock { .. } | Event::Replicated { .. })) => {
                world.fail(Violation::new("no-refusal", format!("{event:?}")));
            }
            MemberEvent::Propose(change) => {
                let before = world.load.operator.keyspace().number;
                world.load.operator.apply(change);
                if world.load.operator.keyspace().number != before {
                    check_majorities(world, 0..world.load.clients.keys.len());
                }
            }
            MemberEvent::Arrived(from, id, message) => {
                if world.load.arrived.insert((node, id)) {
                    world.feed(node, Input::Request(MemberRequest::Deliver(from, message)));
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
        let pause = world.dice.between(1, 80);
        world.plan_client(client, Duration::from_millis(pause));
        let is_waiting = world.load.contenders.waits(client, world.now);
        let node = NodeId(1 + world.dice.below(world.plan.nodes));
        if world.peace.is_some() || !world.is_up(node) {
            return;
        }
        let contends = !is_waiting && world.dice.below(4) == 0;
        let question = match contends
            .then(|| world.load.contenders.begin(client, world.now, &mut world.dice))
        {
            Some(SerialRequest::Ask { id, key, operation }) => {
                Question { id, key, ask: Ask::Serial(operation) }
            }
            Some(SerialRequest::Erase { .. }) | None => world.load.clients.begin(&mut world.dice),
        };
        world.feed(node, Input::Request(MemberRequest::Node(Request::Ask(question))));
    }

    fn check(_world: &World, _node: NodeId) -> Result<(), Violation> {
        Ok(())
    }

    fn is_finished(world: &World) -> bool {
        world.load.has_converged
    }

    fn judge(world: &World) -> Result<(), Violation> {
        for key in plain_keys(world) {
            copies(world, key).iter().try_for_each(|copy| key.check_final(copy.as_ref()))?;
        }
        let (layout, all) = (world.load.operator.keyspace().layout(), KeyRange::default());
        for node in layout.nodes() {
            let replica = world.protocol(node).and_then(|member| member.node.replica());
            let view = replica.expect("the replicas have converged").store().view();
            let mut keys =
                read_all(&view, &all, false).chain(read_all(&view, &all, true)).flatten();
            if let Some((key, _)) = keys.find(|(key, _)| !layout.owners_of(key).contains(node)) {
                return Err(Violation::new("only-owners-have-keys", format!("{node} has {key:?}")));
            }
        }
        world.load.contenders.check()
    }
}
