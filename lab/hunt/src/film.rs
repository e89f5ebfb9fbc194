//! Runs a plan, with or without recording its events.

use crate::bands::Bands;
use crate::clocks::{self, Clock};
use crate::recipe::Kind;
use quorate_base::Instant;
use quorate_members::Run;
use quorate_node::Node;
use quorate_protocols::registry::Visitor;
use quorate_raft::Raft;
use quorate_sim::host::Host;
use quorate_sim::oracles::Violation;
use quorate_sim::plain::{Plain, Workload};
use quorate_sim::replica::Replica;
use quorate_sim::runner;
use quorate_sim::swarm::Plan;
use quorate_sim::trace::{Event, What};
use quorate_sim::world::World;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::panic;
use std::sync::Once;
use std::time::Duration;

/// The result of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ending {
    /// The first violation, if there was one.
    pub violation: Option<Violation>,
    /// The hash of everything that happened.
    pub trace: u64,
    /// The virtual time.
    pub virtual_time: Duration,
    /// The number of events taken from the queue.
    pub happened: u64,
    /// The number of committed entries; with whole members, of answered operations.
    pub committed: u64,
    /// How often certain things happened, by name.
    pub counts: BTreeMap<&'static str, u64>,
}

/// The recording of a run.
#[derive(Clone, Debug)]
pub struct Film {
    /// The kind of cluster.
    pub kind: Kind,
    /// The plan of the run.
    pub plan: Plan,
    /// All events, in order.
    pub events: Vec<Event>,
    /// The vector clocks of the events.
    pub clocks: Vec<Option<Clock>>,
    /// The conditions that lasted for a while: leadership, crashes, partitions.
    pub bands: Bands,
    /// The result.
    pub ending: Ending,
}

impl Film {
    /// A recording of these events.
    pub fn new(kind: Kind, plan: Plan, events: Vec<Event>, ending: Ending) -> Film {
        let clocks = clocks::clocks(&events, plan.nodes);
        let end = Instant(ending.virtual_time.as_nanos() as u64);
        let bands = Bands::of(&events, plan.nodes, end);
        Film { kind, plan, events, clocks, bands, ending }
    }

    /// The index of the violation among the events.
    pub fn violation(&self) -> Option<usize> {
        self.events.iter().position(|event| event.what == What::Violation)
    }
}

thread_local! {
    static IN_SIMULATION: Cell<bool> = const { Cell::new(false) };
}

/// Runs `act` without printing panics of this thread: a failed assertion in a simulation is reported as a violation.
/// Panics of other threads are still printed.
pub(crate) fn without_panic_messages<T>(act: impl FnOnce() -> T) -> T {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let before = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if !IN_SIMULATION.get() {
                before(info);
            }
        }));
    });
    IN_SIMULATION.set(true);
    let result = act();
    IN_SIMULATION.set(false);
    result
}

/// Runs a plan without recording events, which is fast.
pub fn run(kind: Kind, plan: Plan) -> Ending {
    play_kind(kind, plan, false).0
}

/// Runs a plan and records every event.
pub fn record(kind: Kind, plan: Plan) -> Film {
    let (ending, events) = play_kind(kind, plan.clone(), true);
    Film::new(kind, plan, events, ending)
}

fn play_kind(kind: Kind, plan: Plan, keep: bool) -> (Ending, Vec<Event>) {
    if let Some(world) = kind.whole() {
        let Run { violation, trace, events, virtual_time, steps, counts, .. } =
            without_panic_messages(|| world.run(&plan, keep));
        let committed = counts.get("answered").copied().unwrap_or(0);
        let ending = Ending { violation, trace, virtual_time, happened: steps, committed, counts };
        return (ending, events);
    }
    match kind {
        Kind::Raft => play::<Replica<Raft>>(plan, keep),
        Kind::Server | Kind::Members | Kind::Keyspaces => play::<Replica<Node>>(plan, keep),
        Kind::Protocol(entry) => entry.visit(Play { plan, keep }),
    }
}

/// Plays the simulation of another protocol.
struct Play {
    plan: Plan,
    keep: bool,
}

impl Visitor for Play {
    type Output = (Ending, Vec<Event>);

    fn visit<W: Workload>(self) -> (Ending, Vec<Event>) {
        play::<Plain<W>>(self.plan, self.keep)
    }
}

fn play<H: Host>(plan: Plan, keep: bool) -> (Ending, Vec<Event>) {
    let mut world: World<H> = World::new(plan);
    if keep {
        world.trace.attach();
    }
    without_panic_messages(|| runner::run_world(&mut world));
    let mut events = world.trace.take();
    if let Some(violation) = &world.broken
        && keep
        && !events.iter().any(|event| event.what == What::Violation)
    {
        // A failed assertion ends the run before it can record the violation.
        let label = violation.to_string();
        events.push(Event { at: world.now, node: None, what: What::Violation, label });
    }
    let ending = Ending {
        trace: world.trace.hash(),
        virtual_time: world.now.since(Instant(0)),
        happened: world.happened(),
        committed: H::progress(&world),
        counts: std::mem::take(&mut world.counts),
        violation: world.broken.take(),
    };
    (ending, events)
}
