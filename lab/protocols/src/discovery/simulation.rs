//! The catalogue of services under all faults.
//!
//! Clients register instances, kill them and deregister them. An instance is *gone* from the revision at which it was deregistered,
//! or at which the catalogue learned of its death: its member was marked as down after the kill, or a probe after the kill was stored.
//! No member may show it as healthy at a later revision. After the last fault, all members must serve exactly the living instances.

use super::DiscoveryLab;
use super::member::{Event, KILLED, LEADER, Member, Request, SERVICE, probed};
use quorate_base::{Dice, Input, NodeId};
use quorate_discovery::{Definition, Index, Probe, Select, Status, Topic};
use quorate_sim::oracles::Violation;
use quorate_sim::plain::{PlainWorld, StartContext, Workload};
use quorate_sim::swarm::Plan;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

/// The most instances of a world.
const INSTANCES: usize = 24;

#[derive(Debug)]
struct Process {
    node: NodeId,
    /// The newest revision that the leader had when the process was killed.
    killed_at: Option<i64>,
    was_registered: bool,
    gone_at: Option<i64>,
}

#[derive(Debug, Default)]
struct Known {
    processes: BTreeMap<String, Process>,
    /// The newest revision of the leader's index.
    revision: i64,
    /// The revision of the query for the service, at each member.
    changed_at: BTreeMap<NodeId, i64>,
}

/// What the checks remember. They see the world without the right to change it.
#[derive(Debug, Default)]
pub struct Load(RefCell<Known>);

impl Known {
    /// Finds the instances that are gone, in the leader's index.
    fn learn(&mut self, index: &Index) {
        self.revision = index.revision();
        for (id, process) in self.processes.iter_mut().filter(|(_, it)| it.gone_at.is_none()) {
            let entry = index.entry(&process.node.to_string(), id);
            let is_known_dead = process.killed_at.zip(entry).is_some_and(|(killed_at, entry)| {
                let mut critical = entry.checks.iter().filter(|it| it.status == Status::Critical);
                critical.any(|it| {
                    it.output == KILLED || it.instance.is_empty() && it.modified > killed_at
                })
            });
            process.was_registered |= entry.is_some();
            if is_known_dead || process.was_registered && entry.is_none() {
                process.gone_at = Some(index.revision());
            }
        }
    }
}

fn definition(dice: &mut Dice) -> Definition {
    let definition = match dice.below(3) {
        0 => Definition { probe: Probe::Ttl { ttl_ms: dice.between(500, 4_000) }, ..probed(0) },
        _ => probed(dice.between(200, 3_000)),
    };
    let failures_before_critical = dice.between(1, 2) as u32;
    let deregister_after_ms = if dice.below(4) == 0 { 2_000 } else { 0 };
    Definition { failures_before_critical, deregister_after_ms, ..definition }
}

impl Workload for DiscoveryLab {
    type Protocol = Member;
    type Load = Load;

    fn load(_plan: &Plan, _dice: &mut Dice) -> Load {
        Load::default()
    }

    fn start(_plan: &Plan, context: StartContext<'_, Member>) -> Member {
        Member::new(context.node, context.nodes, context.journal, context.dice, context.now)
    }

    fn handle_event(world: &mut PlainWorld<DiscoveryLab>, node: NodeId, event: Event) {
        let known = world.load.0.get_mut();
        match event {
            Event::Killed(id) => {
                let process = known.processes.get_mut(&id).expect("it was registered");
                process.killed_at.get_or_insert(known.revision);
                world.count("kills");
            }
            Event::Loaded => {
                let own = known.processes.iter().filter(|(_, process)| process.node == node);
                let alive = own.filter(|(_, process)| process.killed_at.is_none());
                for id in alive.map(|(id, _)| id.clone()).collect::<Vec<_>>() {
                    world.feed(node, Input::Request(Request::Run(id)));
                }
            }
        }
    }

    fn tick(world: &mut PlainWorld<DiscoveryLab>, client: u64) {
        if world.peace.is_some() {
            return;
        }
        let (known, dice) = (world.load.0.get_mut(), &mut world.dice);
        let count = known.processes.len();
        let chosen = known.processes.iter().nth(dice.below(count as u64 + 1) as usize);
        let (node, request) = match (dice.below(6), chosen) {
            (0, Some((id, process))) => (process.node, Some(Request::Deregister(id.clone()))),
            (1 | 2, Some((id, process))) => (process.node, Some(Request::Kill(id.clone()))),
            _ if count < INSTANCES => {
                let (id, node) = (format!("i{count}"), NodeId(1 + dice.below(world.plan.nodes)));
                let process =
                    Process { node, killed_at: None, was_registered: false, gone_at: None };
                known.processes.insert(id.clone(), process);
                (node, Some(Request::Register(id, definition(dice))))
            }
            _ => (LEADER, None),
        };
        match request {
            Some(Request::Kill(id)) if !world.is_up(node) => {
                world.count("kills while the member is down");
                DiscoveryLab::handle_event(world, node, Event::Killed(id));
            }
            Some(request) => world.feed(node, Input::Request(request)),
            None => {}
        }
        let pause = Duration::from_millis(world.dice.between(200, 3_000));
        world.plan_client(client, pause);
    }

    fn check(world: &PlainWorld<DiscoveryLab>, node: NodeId) -> Result<(), Violation> {
        let Some(index) = world.protocol(node).and_then(|it| it.index.as_ref()) else {
            return Ok(());
        };
        let mut known = world.load.0.borrow_mut();
        if node == LEADER {
            known.learn(index);
        }
        for entry in index.entries().filter(|entry| entry.status != Status::Critical) {
            let id = &entry.instance.id;
            if let Some(gone) = known.processes[id].gone_at.filter(|at| *at <= index.revision()) {
                let detail = format!("{id} was gone at revision {gone}, and is healthy at {node}");
                return Err(Violation::new("killed", detail));
            }
        }
        let now = index.changed_at(&Topic::service(SERVICE, "", Select::Available));
        match known.changed_at.insert(node, now) {
            Some(before) if before > now => Err(Violation::new(
                "revisions-never-fall",
                format!("{before}, then {now} at {node}"),
            )),
            _ => Ok(()),
        }
    }

    fn is_finished(world: &PlainWorld<DiscoveryLab>) -> bool {
        let known = world.load.0.borrow();
        let lives = |it: &Process| it.was_registered && it.killed_at.or(it.gone_at).is_none();
        let living = known.processes.values().filter(|process| lives(process)).count();
        world.nodes().all(|node| {
            world.protocol(node).and_then(|member| member.index.as_ref()).is_some_and(|index| {
                let served = index.resolve(SERVICE, "", Select::Available).entries;
                served.len() == living
                    && served.iter().all(|it| lives(&known.processes[&it.instance.id]))
            })
        })
    }
}
