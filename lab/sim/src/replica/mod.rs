//! A node that runs Raft like the product: the shipped log on a simulated disk, and a state machine that applies
//! entries asynchronously.
//!
//! It does what the product's host does, and uses the product's log and conversions ([`quorate_storage::to_record`],
//! [`quorate_storage::restore`]), but it has no threads. Each step is a job of the simulation, and any event may happen
//! between two steps.
//!
//! # Which damage a member must survive
//!
//! After a crash, recovery must always succeed and must find everything that was synced. Bit rot, a misdirected write
//! or an empty disk may end a member for good: it must detect the damage and stop ([`StartResult::Never`]). In one run
//! this happens to a minority only. The log documents one gap: damage to the newest batch before the next sync looks
//! like a torn write. So bit rot is never placed there. A member whose misdirected write landed there is taken out by
//! the simulation, since the member cannot know ("undetectable losses" counts them).

mod admission;
mod group;
mod log;
pub mod machine;
mod recovery;
mod state;

pub use group::Group;
pub(crate) use log::remove_group;
pub(crate) use recovery::stay_down;
pub(crate) use state::sync_state;

use crate::disk::SimDisk;
use crate::host::{EventOf, Host, MessageOf, StartResult, WriteOf};
use crate::oracles::GroupOracles;
use crate::swarm::{Plan, Sabotage};
use crate::world::World;
use group::Batch;
use machine::{App, Machine, Sorted};
use quorate_base::{Dice, Input, Instant, NodeId, Ticket};
use quorate_raft::{self as raft, Membership};
use quorate_storage::{DurableState, GroupId, Log, LogOptions, restore_groups};
use std::collections::BTreeMap;

/// The identity of every simulated log. A world has only one cluster.
const IDENTITY: u64 = 0x51_4d;

/// The host of a machine. Its disk and its state survive the process.
pub struct Replica<M: Machine> {
    /// The disk.
    pub disk: SimDisk,
    /// The consensus groups of the member. Every member has group 0.
    groups: BTreeMap<GroupId, Group<M::App>>,
    /// The number of groups that the member has opened so far.
    openings: u64,
    up: Option<Process>,
    /// The log was opened once, so it must exist from then on.
    admitted: bool,
    /// The incarnation of the member's data directory.
    incarnation: u64,
    /// The known incarnation of each other member's data directory; 0 when unknown.
    known: Vec<u64>,
    /// The factor by which the disk is slower than others.
    slowness: u64,
    /// What the machine's host keeps in memory while the process runs.
    pub host_state: M::HostState,
}

/// The state of a running process, which a crash discards.
struct Process {
    log: Log<SimDisk>,
    writes: Vec<(Ticket, GroupId, raft::Write)>,
    /// Closed groups that the log removes after these writes.
    removed: Vec<GroupId>,
    /// The batch that the log thread is writing.
    writing: Option<Writing>,
    /// When the bulk thread will have finished everything requested so far.
    bulk_free: Instant,
}

/// A batch that the log thread is writing.
struct Writing {
    /// The ticket of the last write in the batch, if it has writes.
    last: Option<Ticket>,
    groups: BTreeMap<GroupId, Batch>,
    removed: Vec<GroupId>,
    /// Whether the batch must be synced.
    sync: bool,
}

/// A group from its opening to its closing. Its jobs have no effect afterwards.
#[derive(Clone, Copy, Debug)]
pub struct GroupRun {
    group: GroupId,
    opened: u64,
}

/// The jobs of a replica.
pub enum Job {
    /// The log thread has finished a batch.
    LogDone,
    /// The state machine of a group applies entries.
    Apply(GroupRun),
    /// The sync of a group's state is done.
    StateSynced(GroupRun),
    /// The bulk thread has read the log of a group, or read or stored a chunk of its state.
    Bulk(GroupRun, raft::Event),
    /// A job of the machine.
    Own(u64),
}

impl<M: Machine> Replica<M> {
    fn options(&self, segment_bytes: u64) -> LogOptions {
        let mut options = LogOptions::with_segments(IDENTITY, segment_bytes);
        options.must_exist = self.admitted;
        options
    }

    /// True when the member was admitted with its directory: since then it may have voted or acknowledged entries.
    pub fn took_part(&self) -> bool {
        self.admitted
    }

    /// The incarnation of the member's data directory.
    pub fn incarnation(&self) -> u64 {
        self.incarnation
    }

    /// The state machine of group 0.
    pub fn app(&self) -> &M::App {
        &self.groups[&0].app
    }

    /// The state machine of group 0, and what the machine's host keeps in memory.
    pub fn app_and_host_state(&mut self) -> (&M::App, &mut M::HostState) {
        (&self.groups[&0].app, &mut self.host_state)
    }

    /// A group, if the member has it.
    pub fn group(&self, id: GroupId) -> Option<&Group<M::App>> {
        self.groups.get(&id)
    }

    /// The ids of the member's groups.
    pub fn group_ids(&self) -> impl Iterator<Item = GroupId> {
        self.groups.keys().copied()
    }

    /// Adds a group of which the log has nothing yet.
    pub fn open(&mut self, id: GroupId, app: M::App) {
        self.openings += 1;
        let known = self.groups.insert(id, Group::new(app, self.openings));
        assert!(known.is_none(), "group {id} is opened once");
    }

    /// Removes what is left of a group, after the log has removed it.
    pub fn close(&mut self, id: GroupId) {
        self.groups.remove(&id);
    }

    /// A group for a job that was planned for one of its openings.
    fn current(&mut self, at: GroupRun) -> Option<&mut Group<M::App>> {
        self.groups.get_mut(&at.group).filter(|group| group.opened == at.opened)
    }

    /// True when the member has nothing left to write or apply.
    pub fn is_idle(&self) -> bool {
        self.up
            .as_ref()
            .is_some_and(|up| up.writes.is_empty() && up.removed.is_empty() && up.writing.is_none())
            && self.groups.values().all(|group| group.running.committed.is_empty())
    }

    /// True when this entry of a group is durable here, as far as the disk told the truth.
    fn holds(&self, id: GroupId, index: u64, term: u64) -> bool {
        let Some(group) = self.groups.get(&id) else { return false };
        let in_log = index <= group.synced_to && group.written.get(index) == Some(term);
        let lost = group.lost.as_ref();
        let had = lost.is_some_and(|(synced_to, terms)| {
            index <= *synced_to && (terms.get(index) == Some(term) || index <= terms.base)
        });
        in_log || had || group.app.synced() >= index
    }

    /// True when this entry would exist after a power failure now. It opens a copy of the platter like recovery does,
    /// or finds the entry covered by the durable state. Expensive, but right even for a disk that ignores syncs.
    fn would_hold(&self, segment_bytes: u64, id: GroupId, index: u64, term: u64) -> bool {
        if self.groups.get(&id).is_some_and(|group| group.app.synced() >= index) {
            return true;
        }
        let Ok((log, _)) = Log::open(self.disk.platter(), self.options(segment_bytes)) else {
            return false;
        };
        let found = log.reader().read(id, index, index + 1, usize::MAX).unwrap_or_default();
        found.first().is_some_and(|entry| entry.term == term)
    }

    /// Opens the log and restores all groups in it. Groups that the log does not know were being opened or removed.
    fn recover(
        &mut self,
        segment_bytes: u64,
        founders: &Membership,
    ) -> Result<(Log<SimDisk>, BTreeMap<GroupId, raft::Restored>, bool), String> {
        let opened = Log::open(self.disk.clone(), self.options(segment_bytes));
        let (mut log, recovered) = opened.map_err(|error| error.to_string())?;
        let nobody = Membership::default();
        let known =
            self.groups.iter().filter(|(id, _)| **id == 0 || recovered.groups.contains_key(id));
        let durable = |(id, group): (&GroupId, &Group<M::App>)| {
            let initial = if *id == 0 { founders } else { &nobody };
            let (applied, config) = (group.app.applied(), group.app.config());
            (*id, DurableState { applied, config, initial: initial.clone() })
        };
        let restored = restore_groups(&mut log, &recovered, known.map(durable).collect())?;
        Ok((log, restored, recovered.report.cut.is_some()))
    }
}

impl<M: Machine> Host for Replica<M> {
    crate::deprecated::methods_of_host!(all);

    type Protocol = M;
    type Job = Job;
    type Load = M::Load;
    type Oracles = GroupOracles;

    fn load(plan: &Plan, dice: &mut Dice) -> M::Load {
        M::load(plan, dice)
    }

    fn new(plan: &Plan, load: &M::Load, dice: &mut Dice) -> Replica<M> {
        let disk = SimDisk::new(dice.next_u64());
        let slowness = dice.between(1, plan.slow_disk);
        disk.set_slowness(slowness);
        Replica {
            disk,
            groups: [(0, Group::new(M::app(plan, load), 0))].into(),
            openings: 0,
            up: None,
            admitted: false,
            incarnation: 1,
            known: vec![0; plan.nodes as usize],
            slowness,
            host_state: M::HostState::default(),
        }
    }

    fn start(world: &mut World<Self>, node: NodeId) -> StartResult<M> {
        let voters = match M::before_start(world, node) {
            Ok(voters) => voters,
            Err(waits) => return waits,
        };
        if let Some(waits) = admission::ask(world, node) {
            return waits;
        }
        let now = world.member(node).clock.show(world.now);
        let dice = world.dice.fork(node.0);
        let segment_bytes = world.plan.segment_bytes;
        let replica = world.host_mut(node);
        let struck = replica.disk.failures();
        let opened = replica.recover(segment_bytes, &voters);
        match opened {
            Ok((log, restored, torn)) => {
                recovery::start(world, node, log, restored, torn, (dice, now))
            }
            Err(error) => stay_down(world, node, struck, &error),
        }
    }

    fn started(world: &mut World<Self>, node: NodeId) {
        world.oracles.born(node);
        state::check_turn(world, node);
        M::started(world, node);
    }

    fn crashed(world: &mut World<Self>, node: NodeId, power: bool) {
        let mut dice = world.dice.fork(node.0);
        let replica = world.host_mut(node);
        replica.up = None;
        replica.host_state = M::HostState::default();
        // A power failure of the machine, or of the disk alone, discards the cache.
        if power || !replica.disk.has_power() {
            replica.disk.crash();
        } else {
            replica.disk.restart();
        }
        let groups = std::mem::take(&mut replica.groups).into_iter();
        replica.groups = groups.map(|(id, group)| (id, group.crash(&mut dice))).collect();
        M::ended(world, node);
    }

    fn wrote(world: &mut World<Self>, node: NodeId, writes: &[(Ticket, WriteOf<Self>)]) {
        for (_, write) in writes {
            let is_kept = M::is_kept(world, M::consensus_write(write).0);
            let (members, oracles) = world.split();
            let turn = members[node.0 as usize - 1].turn.as_ref().expect("it has just turned");
            let (id, write) = M::consensus_write(write);
            let Some(raft) = turn.protocol().raft(id) else { continue };
            let held = |voter: NodeId| {
                let group = members[voter.0 as usize - 1].host.groups.get(&id);
                group.map_or(0, |group| group.synced_to.max(group.app.synced()))
            };
            let oracles = oracles.group(id);
            let result = oracles.wrote(node, raft, write);
            // Members remove a deleted group at different times.
            let result = match is_kept {
                true => result.and_then(|()| oracles.configured(raft, write, held)),
                false => result,
            };
            world.check(result);
        }
    }

    fn turn_ended(world: &mut World<Self>, node: NodeId) {
        state::check_turn(world, node);
        M::turn_ended(world, node);
    }

    fn sending(
        world: &mut World<Self>,
        from: NodeId,
        to: NodeId,
        message: &MessageOf<Self>,
    ) -> bool {
        if !M::has_connection(world, from, to) {
            return false;
        }
        if let Some((group, message)) = M::consensus(message) {
            let result = world.oracles.group(group).sent(from, to, message);
            world.check(result);
        }
        true
    }

    fn arriving(world: &mut World<Self>, from: NodeId, to: NodeId) -> bool {
        if !M::accepts(world, to, from) {
            return false;
        }
        let incarnation = world.host(from).incarnation;
        let at = from.0 as usize - 1;
        if world.host(to).known[at] == 0 {
            world.host_mut(to).known[at] = incarnation;
        }
        true
    }

    fn fault_target(world: &World<Self>, node: NodeId) -> NodeId {
        M::fault_target(world, node)
    }

    fn persist(world: &mut World<Self>, node: NodeId, writes: Vec<(Ticket, WriteOf<Self>)>) {
        let early = world.plan.sabotage == Sabotage::ReleaseEarly;
        let last = writes.last().map(|(ticket, _)| *ticket);
        let up = world.host_mut(node).up.as_mut().expect("it has just turned");
        up.writes.extend(writes.into_iter().map(|(ticket, write)| {
            let (group, write) = M::write(write);
            (ticket, group, write)
        }));
        log::write(world, node);
        if let Some(last) = last.filter(|_| early) {
            world.feed(node, Input::Durable(last));
        }
    }

    fn handle_event(world: &mut World<Self>, node: NodeId, event: EventOf<Self>) {
        let (id, event) = M::sort(event);
        let Some(group) = world.host_mut(node).groups.get_mut(&id) else { return };
        let at = GroupRun { group: id, opened: group.opened };
        match event {
            Sorted::Committed(entries) => {
                group.running.committed.extend(entries);
                state::plan_apply(world, node, at);
            }
            Sorted::Serve(event) => state::plan_bulk(world, node, at, event),
            Sorted::Other(event) => M::handle_event(world, node, event),
        }
    }

    fn job(world: &mut World<Self>, node: NodeId, job: Job) {
        match job {
            Job::LogDone => log::done(world, node),
            Job::Apply(at) => state::apply(world, node, at),
            Job::StateSynced(at) => state::synced(world, node, at),
            Job::Bulk(at, event) => state::bulk(world, node, at, event),
            Job::Own(number) => M::due(world, node, number),
        }
    }

    fn digest(message: &MessageOf<Self>) -> u64 {
        M::digest(message)
    }

    fn describe(message: &MessageOf<Self>) -> String {
        M::describe(message)
    }

    fn leader(world: &World<Self>) -> Option<NodeId> {
        let raft = |node| world.protocol(node).and_then(|machine| machine.raft(0));
        let leads = |node: &NodeId| raft(*node).is_some_and(|raft| raft.is_leader());
        world.nodes().filter(leads).max_by_key(|n| raft(*n).map_or(0, |raft| raft.term()))
    }

    fn transfer(world: &mut World<Self>, leader: NodeId, to: NodeId) {
        world.feed(leader, Input::Request(M::request(0, raft::Request::Transfer { to })));
    }

    fn disk(&self) -> Option<&SimDisk> {
        Some(&self.disk)
    }

    fn rot(world: &mut World<Self>, node: NodeId) -> bool {
        log::rot(world, node)
    }

    fn wipe(world: &mut World<Self>, node: NodeId) {
        admission::wipe(world, node);
    }

    fn tick(world: &mut World<Self>, client: u64) {
        M::tick(world, client);
    }

    fn is_finished(world: &World<Self>) -> bool {
        M::finished(world)
    }

    fn is_at_rest(world: &World<Self>) -> bool {
        let there = |node: &NodeId| M::belongs(world, *node) && !world.member(*node).gone;
        world.nodes().filter(there).all(|node| {
            let host = world.host(node);
            let is_current = |(id, group): (&GroupId, &Group<M::App>)| {
                let newest = world.oracles.committed(*id);
                let raft = world.protocol(node).and_then(|machine| machine.raft(*id));
                raft.is_some_and(|raft| raft.commit() == newest) && group.app.applied().0 == newest
            };
            host.is_idle() && host.groups.iter().all(is_current)
        }) && M::is_at_rest(world)
    }

    fn scan(world: &mut World<Self>) {
        M::scan(world);
    }

    fn progress(world: &World<Self>) -> u64 {
        world.oracles.total_committed()
    }

    fn report(world: &World<Self>) -> String {
        let finished = M::finished(world);
        let mut text = format!("finished: {finished}; committed {};", world.oracles.committed(0));
        for node in world.nodes() {
            let applied = world.host(node).app().applied().0;
            let raft = world.protocol(node).and_then(|machine| machine.raft(0));
            text += &match raft.map(|raft| raft.status()) {
                None if world.member(node).gone => format!(" {node} gone;"),
                None => format!(" {node} down;"),
                Some(s) => format!(
                    " {node} {:?} t{} {}<={applied}<={}<={} cached {} peers {:?};",
                    s.role, s.term, s.base.index, s.commit, s.last.index, s.cached_bytes, s.peers
                ),
            };
        }
        text + &M::report(world)
    }
}
