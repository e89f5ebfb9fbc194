//! A sharded keyspace under all faults: the shipped coordinators against the shipped state of 2 to 16 shards.
//!
//! Calls and replies go through the simulator's network, and its faults crash, pause and cut off the members and change their clocks.
//!
//! **Consensus is not simulated here.** Each group is one linearizable log that its leader serves, and the group is unavailable until a dead leader is replaced.
//! A new leader opens an older state or installs it from chunks, and applies the rest of the log again. The worlds `raft` and `keyspaces` test the real logs.
//!
//! | file | contents |
//! |---|---|
//! | `tasks.rs` | the executor, and the [`Cluster`](quorate_shard::Cluster) through which a coordinator calls shards and is killed |
//! | `members.rs` | the members, their catalogues, and the delivery of calls |
//! | `group.rs` | the log and the state of one shard |
//! | `clients.rs` | bank transfers, lists, registers, scans and fenced writes |
//! | `background.rs` | moves, leases and guards, a watch, cuts, and the end of a run |
//! | `judge.rs` | the properties |

mod background;
mod clients;
mod group;
mod judge;
mod members;
mod tasks;

use members::State;
use quorate_base::{Dice, Input, Instant, NodeId, Out, Protocol};
use quorate_shard::{Call, Lost};
use quorate_sim::oracles::Violation;
use quorate_sim::plain::{PlainWorld, StartContext, Workload};
use quorate_sim::swarm::Plan;
use quorate_store::shard::{Reply, Step};
use std::fmt;
use std::rc::Rc;
use std::time::Duration;
pub use tasks::Executor;

/// Members look at their timers at this interval.
const PULSE: Duration = Duration::from_millis(20);

/// Runs a sharded keyspace in simulations.
#[derive(Debug)]
pub struct ShardsLab;

/// A call to a group or its result, with the number of the call and the newest cut of the sender.
#[derive(Clone, PartialEq, Eq)]
pub struct Message {
    number: usize,
    cut: u64,
    body: Rc<Body>,
}

#[derive(PartialEq, Eq)]
enum Body {
    Call(u64, Call),
    Result(Result<Reply, Lost>),
}

/// The simulator formats every message, so this text is short.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Body::Call(group, call) = &*self.body else {
            return write!(f, "Reply {}", self.number);
        };
        let name = match call {
            Call::Step(Step::Apply { .. }) => "Apply",
            Call::Step(Step::Prepare(_)) => "Prepare",
            Call::Step(Step::Stage { .. }) => "Stage",
            Call::Step(Step::Decide { .. }) => "Decide",
            Call::Step(Step::Inquire { .. }) => "Inquire",
            Call::Step(Step::Finish { .. }) => "Finish",
            Call::Step(Step::Forget { .. }) => "Forget",
            Call::Step(Step::Recall { .. }) => "Recall",
            Call::Query(_) | Call::Poll(_) => "Query",
            Call::Await(..) => "Await",
            Call::Lead(_) => "Lead",
        };
        write!(f, "{name} {} to group {group}", self.number)
    }
}

/// The network interface of a member. A request is a message with its receiver, and an event is a message with its sender.
#[derive(Debug)]
pub struct Link(NodeId);

impl Protocol for Link {
    type Message = Message;
    type Request = (NodeId, Message);
    type Write = ();
    type Event = (NodeId, Message);

    fn step(&mut self, _now: Instant, input: Input<Link>, out: &mut Out<Link>) {
        match input {
            Input::Received { from, message } => out.event((from, message)),
            Input::Request((to, message)) if to == self.0 => out.event((to, message)),
            Input::Request((to, message)) => out.send(to, message),
            Input::Durable(_) | Input::Timeout => {}
        }
    }

    fn next_timeout(&self) -> Option<Instant> {
        None
    }
}

/// Shows the world to the members, lets them do some work, and passes the effects to the world.
fn act(world: &mut PlainWorld<ShardsLab>, work: impl FnOnce(&mut State)) {
    let sim = world.load.sim.clone();
    {
        let mut state = sim.state();
        (state.now, state.is_peaceful) = (world.now, world.peace.is_some());
        for node in world.nodes() {
            let (member, runs) = (world.member(node), world.is_up(node) && !world.is_paused(node));
            state.observe(node, member.life, runs, member.clock.show(world.now));
        }
        work(&mut state);
    }
    world.load.run();
    let mut state = sim.state();
    for (from, to, message) in state.outbox.drain(..) {
        world.feed(from, Input::Request((to, message)));
    }
    state.counted.drain(..).for_each(|what| world.count(what));
    world.check(state.broken.take().map_or(Ok(()), Err));
}

impl Workload for ShardsLab {
    type Protocol = Link;
    type Load = Executor;

    fn load(plan: &Plan, dice: &mut Dice) -> Executor {
        let executor = Executor::new(State::new(plan.nodes, dice.fork(0)));
        let sim = executor.sim.clone();
        executor.sim.spawn(background::conduct(sim, plan.clients + 3, plan.latency));
        executor
    }

    fn start(_plan: &Plan, context: StartContext<'_, Link>) -> Link {
        Link(context.node)
    }

    fn handle_event(
        world: &mut PlainWorld<Self>,
        node: NodeId,
        (from, message): (NodeId, Message),
    ) {
        act(world, |state| state.receive(node, from, &message));
    }

    /// The clients are tasks of the executor. The simulator's first client drives the timers.
    fn tick(world: &mut PlainWorld<Self>, client: u64) {
        if client == 0 {
            world.plan_client(client, PULSE);
            act(world, State::pulse);
        }
    }

    fn check(_world: &PlainWorld<Self>, _node: NodeId) -> Result<(), Violation> {
        Ok(())
    }

    fn is_finished(world: &PlainWorld<Self>) -> bool {
        world.load.sim.state().is_finished
    }

    fn judge(world: &PlainWorld<Self>) -> Result<(), Violation> {
        world.load.sim.state().record.judge()
    }
}
