//! The members of the simulated cluster, their catalogues, and the delivery of calls to groups.

use super::group::{Group, Store};
use super::judge::{Record, check_deleted};
use super::tasks::Task;
use super::{Body, Message};
use quorate_base::{Dice, Instant, NodeId};
use quorate_shard::{Call, Chore, Goal, Lost, Memory};
use quorate_sim::oracles::Violation;
use quorate_snapshot::cut::KnownCut;
use quorate_store::shard::{Codec, Reply, Step};
use quorate_store::{Action, Answer, KeyspaceChange, KeyspaceKind, KeyspaceSettings, StoreError};
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::time::Duration;

/// The faults that a seed adds to those of the simulator. Chances are in a million.
pub(super) struct Faults {
    /// The chance that a coordinator dies at a round of calls.
    pub kills: u32,
    /// The chance that a call is held back.
    delays: u32,
    /// The chance that a call is lost, or its reply.
    losses: u32,
    /// All steps of one transaction in this many are delivered a second time.
    copies_every: u64,
    /// The chance that a sweep finds its clock some seconds ahead.
    jumps: u32,
    /// The chance that a member keeps its old catalogue for another pulse.
    staleness: u32,
    /// The time after which a call has no reply.
    pub call_ms: u64,
    /// The most shards.
    pub shards: u64,
    /// The longest time between two changes of the number of shards.
    pub reshard_ms: u64,
}

impl Faults {
    fn draw(dice: &mut Dice) -> Faults {
        let mut pick = |choices: [u32; 4]| choices[dice.below(4) as usize];
        Faults {
            kills: pick([0, 1_000, 5_000, 30_000]),
            delays: pick([0, 0, 2_000, 20_000]),
            losses: pick([0, 0, 2_000, 20_000]),
            copies_every: pick([u32::MAX, 50, 10, 4]).into(),
            jumps: pick([0, 0, 50_000, 800_000]),
            staleness: pick([0, 500_000, 900_000, 970_000]),
            call_ms: pick([300, 300, 700, 1_500]).into(),
            shards: pick([3, 4, 8, 16]).into(),
            reshard_ms: pick([600, 1_500, 4_000, 15_000]).into(),
        }
    }
}

#[derive(Default)]
pub(super) struct Member {
    /// The number of its crashes.
    pub life: u64,
    /// False while it is down or paused.
    runs: bool,
    pub clock: Instant,
    pub memory: Memory,
    /// The index of its catalogue in [`State::catalogues`].
    pub catalogue: usize,
    pub cut: KnownCut,
}

/// A task waits for the result of a call, or for a time.
pub(super) struct Wait {
    pub task: u64,
    pub node: Option<NodeId>,
    pub deadline: Instant,
    pub result: Option<Result<Reply, Lost>>,
}

/// What has happened to the copies of a call so far.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Delivery {
    None,
    Served,
    Refused,
}

pub(super) struct State {
    pub now: Instant,
    pub dice: Dice,
    pub faults: Faults,
    pub is_peaceful: bool,
    pub is_finished: bool,
    members: Vec<Member>,
    pub groups: BTreeMap<u64, Group>,
    /// The state of group 0, and what each of its versions says about the keyspace and the newest cut.
    catalogue: Store,
    pub catalogues: Vec<(Goal, u64)>,
    pub record: Record,
    pub waits: BTreeMap<usize, Wait>,
    deliveries: Vec<Delivery>,
    /// Calls that arrive late, each with its time and its sender.
    late: Vec<(Instant, NodeId, Message)>,
    pulses: u64,
    /// The task that is being polled, and those that follow.
    pub polled: u64,
    pub ready: VecDeque<u64>,
    pub spawned: Vec<Task>,
    pub chores: Vec<(NodeId, Chore)>,
    /// The effects that the world has not taken yet.
    pub outbox: Vec<(NodeId, NodeId, Message)>,
    pub counted: Vec<&'static str>,
    pub broken: Option<Violation>,
}

/// The creation of the keyspace, or of a further shard.
pub(super) fn creation(index: usize, shards: u32) -> KeyspaceChange {
    let name = if index == 0 { "orders".to_owned() } else { format!("orders#{index}") };
    let settings = KeyspaceSettings { replicas: 1, shards, ..KeyspaceSettings::default() };
    KeyspaceChange::Create { name, kind: KeyspaceKind::Strong, settings, members: vec![1] }
}

impl State {
    pub fn new(nodes: u64, mut dice: Dice) -> State {
        let member = |_| Member { life: u64::MAX, ..Member::default() };
        let faults = Faults::draw(&mut dice);
        let shards = dice.between(2, faults.shards) as u32;
        let mut state = State {
            now: Instant(0),
            dice,
            faults,
            is_peaceful: false,
            is_finished: false,
            members: (0..nodes).map(member).collect(),
            groups: BTreeMap::new(),
            catalogue: Store::new(),
            catalogues: Vec::new(),
            record: Record::default(),
            waits: BTreeMap::new(),
            deliveries: Vec::new(),
            late: Vec::new(),
            pulses: 0,
            polled: 0,
            ready: VecDeque::new(),
            spawned: Vec::new(),
            chores: Vec::new(),
            outbox: Vec::new(),
            counted: Vec::new(),
            broken: None,
        };
        (0..shards as usize).for_each(|index| state.change_catalogue(creation(index, shards)));
        state
    }

    pub fn member(&mut self, node: NodeId) -> &mut Member {
        &mut self.members[node.0 as usize - 1]
    }

    /// A random member, if it runs.
    pub fn running_member(&mut self) -> Option<NodeId> {
        let node = NodeId(self.dice.between(1, self.members.len() as u64));
        self.member(node).runs.then_some(node)
    }

    pub fn strikes(&mut self, chance: fn(&Faults) -> u32) -> bool {
        !self.is_peaceful && self.dice.chance(chance(&self.faults))
    }

    pub fn check(&mut self, verdict: Result<(), Violation>) {
        self.broken = self.broken.take().or(verdict.err());
    }

    pub fn next_number(&mut self) -> usize {
        self.deliveries.push(Delivery::None);
        self.deliveries.len() - 1
    }

    /// The keyspace in the newest catalogue.
    pub fn goal(&self) -> &Goal {
        &self.catalogues[self.catalogues.len() - 1].0
    }

    pub fn group(&mut self, id: u64) -> &mut Group {
        self.groups.get_mut(&id).expect("a catalogue has named the group")
    }

    /// Applies an entry of group 0. A member with an old catalogue may propose a change that is refused.
    pub fn change_catalogue(&mut self, change: KeyspaceChange) {
        _ = self.catalogue.apply(&Action::Keyspace(change));
        let (view, version) = (self.catalogue.view.clone(), self.catalogues.len());
        let whole = view.keyspaces().find("orders").expect("the keyspace is never deleted");
        let (shards, generation) = (whole.settings.shards, whole.generation);
        let (groups, page_keys) = (view.keyspaces().groups(whole.id), 1 << self.dice.below(6));
        for (id, group) in &mut self.groups {
            if !groups.contains(id) && group.deleted_in.is_none() {
                group.deleted_in = Some(version);
                self.counted.push("deleted shards");
                self.broken = self.broken.take().or(check_deleted(&group.store.view).err());
            }
        }
        for id in &groups {
            let leader = NodeId(self.dice.between(1, self.members.len() as u64));
            self.groups.entry(*id).or_insert_with(|| Group::new(leader));
        }
        let goal = Goal { shards, generation, groups, page_keys };
        self.catalogues.push((goal, view.cut().expect("in memory")));
    }

    /// Takes the condition of a member from the world. A crash ends its tasks and erases its memory.
    pub fn observe(&mut self, node: NodeId, life: u64, runs: bool, clock: Instant) {
        let member = self.member(node);
        (member.runs, member.clock) = (runs, clock);
        if std::mem::replace(&mut member.life, life) != life {
            (member.memory, member.cut) = (Memory::new(life << 8 | node.0), KnownCut(0));
            let ended = self.waits.values().filter(|wait| wait.node == Some(node));
            self.ready.extend(ended.map(|wait| wait.task));
            let led = self.groups.values_mut().filter(|group| group.leader == node);
            led.for_each(|group| group.is_open = false);
        }
    }

    fn message(&mut self, from: NodeId, number: usize, body: Body) -> Message {
        // The cuts in the member's states count as known, too.
        let version = self.member(from).catalogue;
        let known = self.member(from).cut.max(KnownCut(self.catalogues[version].1));
        Message { number, cut: known.for_message(), body: Rc::new(body) }
    }

    /// Sends a call to the leader of a group.
    pub fn call(&mut self, from: NodeId, number: usize, group: u64, call: Call) {
        let id = match &call {
            Call::Step(Step::Prepare(prepare)) => Some(prepare.holder.id),
            Call::Step(
                Step::Stage { id, .. }
                | Step::Decide { id, .. }
                | Step::Inquire { id }
                | Step::Finish { id, .. }
                | Step::Forget { id },
            ) => Some(*id),
            _not_of_two_phases => None,
        };
        let is_copied = id.is_some_and(|id| id.number % self.faults.copies_every == 0);
        let (to, message) = (self.group(group).leader, Body::Call(group, call));
        let message = self.message(from, number, message);
        let is_held = self.strikes(|faults| faults.delays);
        if is_held || is_copied && !self.is_peaceful {
            let most = [100, 1_000, 5_000][self.dice.below(3) as usize];
            // The copies of every other transaction keep their order.
            let same = id
                .filter(|id| !is_held && (id.number / self.faults.copies_every).is_multiple_of(2));
            let delay = same.map_or(self.dice.below(most), |id| id.number * 37 % 500);
            let at = self.now + Duration::from_millis(delay);
            self.late.push((at, from, message.clone()));
        }
        if !is_held && !self.strikes(|faults| faults.losses) {
            self.outbox.push((from, to, message));
        }
    }

    fn reply(&mut self, from: NodeId, to: NodeId, number: usize, result: Result<Reply, Lost>) {
        if let Some(reply) = result.as_ref().ok().filter(|_| number.is_multiple_of(16)) {
            assert_eq!(Reply::decode(reply.encode().into()).as_ref(), Some(reply));
        }
        let message = self.message(from, number, Body::Result(result));
        if !self.strikes(|faults| faults.losses) {
            self.outbox.push((from, to, message));
        }
    }

    pub fn receive(&mut self, node: NodeId, from: NodeId, message: &Message) {
        let (member, number) = (self.member(node), message.number);
        member.cut = member.cut.max(KnownCut(message.cut));
        let (id, call) = match &*message.body {
            Body::Call(id, call) => (*id, call),
            Body::Result(result) => {
                if let Some(wait) = self.waits.get_mut(&number) {
                    wait.result.get_or_insert_with(|| result.clone());
                    self.ready.push_back(wait.task);
                }
                return;
            }
        };
        let (version, group) = (self.member(node).catalogue, self.group(id));
        let refusal = match group.deleted_in.is_some_and(|deleted| deleted <= version) {
            true => Some(Lost::Deleted),
            false if group.leader == node && group.is_open => None,
            false => Some(Lost::NotSent("the member does not lead".to_owned())),
        };
        // The server's connections deliver a call once. Here every step but `Apply` can arrive again, because the protocol must tolerate that.
        let may_repeat = !matches!(call, Call::Step(Step::Apply { .. }));
        match (self.deliveries[number], refusal) {
            (Delivery::None, Some(lost)) => {
                self.deliveries[number] = Delivery::Refused;
                return self.reply(node, from, number, Err(lost));
            }
            (Delivery::None, None) => self.deliveries[number] = Delivery::Served,
            (Delivery::Served, None) if may_repeat => self.counted.push("repeated calls"),
            (Delivery::Served | Delivery::Refused, _) => return,
        }
        let reply = match call {
            Call::Step(step) => match self.propose(id, Action::Shard(vec![step.clone()])) {
                Ok(Answer::Shard(mut replies)) => replies.remove(0),
                other => panic!("a step was answered with {other:?}"),
            },
            Call::Query(query) | Call::Poll(query) => {
                self.group(id).store.view.query(query).expect("in memory")
            }
            Call::Await(holder, milliseconds) => {
                let end = self.now + Duration::from_millis(*milliseconds);
                self.group(id).awaited.push((*holder, end, from, number));
                return self.end_awaits(id);
            }
            Call::Lead(_) => Reply::Done,
        };
        self.reply(node, from, number, Ok(reply));
    }

    /// Records the newest cut of its leader in a group, if the group lacks it.
    pub fn record_cut(&mut self, id: u64) {
        let (leader, recorded) = (self.group(id).leader, self.group(id).pins.recorded());
        if let Some(number) = self.member(leader).cut.to_record(recorded) {
            let group = self.group(id);
            _ = group.apply(Action::Keyspace(KeyspaceChange::Cut { number, reader: None }));
            group.pins.record(number, || group.store.view.clone());
        }
    }

    /// Appends an action to the log of a group, and applies it.
    pub fn propose(&mut self, id: u64, action: Action) -> Result<Answer, StoreError> {
        self.record_cut(id);
        let (group, is_step) = (self.group(id), matches!(action, Action::Shard(_)));
        let before = group.store.view.shard().clone();
        let (result, events) = group.apply(action);
        let verdict = self.record.applied(&before, &self.groups[&id].store.view, events, is_step);
        self.check(verdict);
        self.end_awaits(id);
        result
    }

    fn end_awaits(&mut self, id: u64) {
        for awaited in std::mem::take(&mut self.group(id).awaited) {
            let ((holder, end, to, number), now, group) = (awaited, self.now, self.group(id));
            let (leader, is_gone) =
                (group.leader, group.store.view.shard().intent(holder).is_none());
            match (is_gone, end <= now) {
                (true, _) => self.reply(leader, to, number, Ok(Reply::Done)),
                (false, true) => self.reply(leader, to, number, Ok(Reply::Changed)),
                (false, false) => group.awaited.push(awaited),
            }
        }
    }

    /// Lets catalogues spread, time-outs expire, late calls arrive, and leaders change and sweep.
    pub fn pulse(&mut self) {
        self.pulses += 1;
        for at in 0..self.members.len() {
            if !self.strikes(|faults| faults.staleness) {
                self.members[at].catalogue = self.catalogues.len() - 1;
            }
        }
        for wait in self.waits.values_mut().filter(|wait| wait.result.is_none()) {
            let member = wait.node.map(|node| &self.members[node.0 as usize - 1]);
            let now = member.map_or(Some(self.now), |it| it.runs.then_some(it.clock));
            if now >= Some(wait.deadline) {
                wait.result = Some(Err(Lost::Unknown("the time is over".to_owned())));
                self.ready.push_back(wait.task);
            }
        }
        let (now, oldest) = (self.now, self.members.iter().map(|it| it.catalogue).min());
        let due: Vec<_> = self.late.extract_if(.., |(at, ..)| *at <= now).collect();
        for (_, from, message) in due {
            if let Body::Call(id, _) = *message.body {
                let leader = self.group(id).leader;
                self.receive(leader, from, &message);
            }
        }
        // A deleted group runs until all members know of its deletion.
        let runs = |group: &Group| group.deleted_in.is_none_or(|version| Some(version) > oldest);
        let ids: Vec<u64> = self.groups.iter().filter(|it| runs(it.1)).map(|it| *it.0).collect();
        ids.into_iter().for_each(|id| self.tend(id));
    }

    fn tend(&mut self, id: u64) {
        let (leader, is_open) = (self.group(id).leader, self.group(id).is_open);
        let serves = is_open && self.member(leader).runs;
        let changes = if serves { self.strikes(|_| 3_000) } else { self.dice.below(6) == 0 };
        if changes && let Some(successor) = self.running_member() {
            let mut dice = self.dice.fork(id);
            let verdict = self.group(id).reopen(successor, &mut dice);
            self.check(verdict);
            let recorded = KnownCut(self.group(id).pins.recorded());
            self.member(successor).cut = self.member(successor).cut.max(recorded);
            return self.counted.push("new leaders");
        }
        if !serves {
            return;
        }
        self.end_awaits(id);
        if self.pulses % 5 != id % 5 {
            return;
        }
        let jump = if self.strikes(|faults| faults.jumps) { self.dice.below(12_000) } else { 0 };
        let (clock, syncs) = (self.member(leader).clock, self.dice.below(4) == 0);
        let group = self.group(id);
        group.skew += Duration::from_millis(jump);
        let chores = group.sweeper.sweep(clock + group.skew, id, group.store.view.shard());
        if syncs {
            group.sync();
        }
        self.counted.extend(chores.iter().map(|_| "chores of sweepers"));
        self.chores.extend(chores.into_iter().map(|chore| (leader, chore)));
    }
}
