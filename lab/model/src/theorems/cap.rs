//! The CAP theorem: what a linearizable register answers on each side of a partition, and when.
//!
//! Gilbert and Lynch ("Brewer's Conjecture and the Feasibility of Consistent, Available, Partition-tolerant Web
//! Services", SIGACT News 2002) prove that during a partition a linearizable register cannot answer every request on
//! both sides. In the shipped Raft, the side with a majority answers after an election, and the other side refuses.
//! [`partition`] cuts off a leader with a minority and measures both sides. The virtual network has no delay, so all
//! measured time is spent waiting for timers.

use super::config;
use quorate_base::{Input, NodeId};
use quorate_cluster::World;
use quorate_raft::Request;
use std::time::Duration;

/// The answers of one side, with their time since the partition began.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Side {
    /// The number of members.
    pub members: usize,
    /// When it had a leader that could commit; `None` for never.
    pub leads_after: Option<Duration>,
    /// When a write was acknowledged.
    pub writes_after: Option<Duration>,
    /// When a linearizable read was answered.
    pub reads_after: Option<Duration>,
    /// When a client's request was refused.
    pub refuses_after: Option<Duration>,
}

/// The result of a partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Report {
    /// The duration of the partition.
    pub lasted: Duration,
    /// The side with the old leader.
    pub minority: Side,
    /// The other side.
    pub majority: Side,
    /// When all members had the same state, after the partition had ended.
    pub agrees_after: Option<Duration>,
    /// Whether the write that the minority accepted but never acknowledged is in no member's state.
    pub unacknowledged_is_gone: bool,
}

const TICK: Duration = Duration::from_millis(5);
const LEADER: NodeId = NodeId(1);

/// Cuts off a leader with the largest possible minority for this duration. Requires at least three members. The
/// election timeout is one second.
pub fn partition(members: u64, lasted: Duration) -> Report {
    assert!(members >= 3, "{members} members cannot be parted into a minority and a majority");
    let mut world = World::new(members, config(Duration::from_secs(1)), 3);
    world.tracing = false;
    world.feed(LEADER, vec![Input::Request(Request::Campaign)]);
    world.settle_wire();
    world.advance(world.now + Duration::from_millis(500), true);
    let few = (members - 1) / 2;
    for a in 1..=few {
        for b in few + 1..=members {
            world.cut.extend([(NodeId(a), NodeId(b)), (NodeId(b), NodeId(a))]);
        }
    }
    let cut_at = world.now;
    world.feed(LEADER, vec![propose("minority"), Input::Request(Request::Read { token: 1 })]);
    let mut minority = Side { members: few as usize, ..Side::default() };
    let mut majority = Side { members: (members - few) as usize, ..Side::default() };
    while world.now < cut_at + lasted {
        world.advance(world.now + TICK, true);
        let after = world.now.since(cut_at);
        look_at_minority(&mut world, &mut minority, after);
        look_at_majority(&mut world, &mut majority, after, few);
    }
    world.cut.clear();
    let (healed_at, mut agrees_after) = (world.now, None);
    while agrees_after.is_none() && world.now < healed_at + Duration::from_secs(10) {
        world.advance(world.now + TICK, true);
        agrees_after = agree(&world, &majority).then(|| world.now.since(healed_at));
    }
    assert_eq!(world.oracle.violations, Vec::<String>::new());
    let unacknowledged_is_gone = world.machines.values().all(|machine| !holds(machine, "minority"));
    Report { lasted, minority, majority, agrees_after, unacknowledged_is_gone }
}

/// The leader writes a question, and then its answer, while its link to another member is cut. Returns what that member has of both.
pub fn question_and_answer() -> [bool; 2] {
    let mut world = World::new(3, config(Duration::from_secs(1)), 3);
    world.tracing = false;
    world.feed(LEADER, vec![Input::Request(Request::Campaign)]);
    world.settle_wire();
    let reader = NodeId(2);
    world.cut.extend([(LEADER, reader), (reader, LEADER)]);
    for value in ["question", "answer"] {
        world.feed(LEADER, vec![propose(value)]);
        world.settle_wire();
    }
    ["question", "answer"].map(|value| holds(world.machine(reader), value))
}

fn propose(value: &'static str) -> Input<quorate_raft::Raft> {
    Input::Request(Request::Propose(value.into()))
}

fn holds(machine: &quorate_cluster::Machine, value: &str) -> bool {
    machine.app.state.iter().any(|entry| entry.payload == value.as_bytes())
}

/// True when every member has applied all committed entries, including the majority's write.
fn agree(world: &World, majority: &Side) -> bool {
    let all = world.oracle.committed.len();
    let wrote = majority.writes_after.is_some();
    world
        .machines
        .values()
        .all(|machine| machine.app.state.len() == all && (!wrote || holds(machine, "majority")))
}

fn look_at_minority(world: &mut World, side: &mut Side, after: Duration) {
    let machine = world.machine(LEADER);
    let wrote = holds(machine, "minority");
    let read = machine.reads.get(&1).copied();
    side.writes_after = side.writes_after.or(wrote.then_some(after));
    side.reads_after = side.reads_after.or(read.flatten().map(|_| after));
    if read == Some(None) && side.refuses_after.is_none() {
        side.refuses_after = Some(after);
    }
}

/// Sends a write and a read as soon as this side has a leader. The write counts as acknowledged when it is applied.
fn look_at_majority(world: &mut World, side: &mut Side, after: Duration, few: u64) {
    let here = |id: &NodeId| id.0 > few;
    let mut here = world.running().into_iter().filter(here);
    let leader = here.rfind(|id| world.raft(*id).is_some_and(|raft| raft.is_leader()));
    let Some(leader) = leader else { return };
    if side.leads_after.is_none() {
        side.leads_after = Some(after);
        let read = Input::Request(Request::Read { token: 2 });
        world.feed(leader, vec![propose("majority"), read]);
        world.settle_wire();
    }
    let machine = world.machine(leader);
    let (wrote, read) = (holds(machine, "majority"), machine.reads.get(&2).copied().flatten());
    side.writes_after = side.writes_after.or(wrote.then_some(after));
    side.reads_after = side.reads_after.or(read.map(|_| after));
}
