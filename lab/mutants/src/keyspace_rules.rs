//! Rules for members that leave a keyspace and keep it again: one real member and its log, with the real catalogue.
//!
//! The bugs behind them elect a second leader or lose entries only if a message comes at the worst moment. So a simulation needs many thousand runs to show one.

use quorate_base::{Input, Instant, NodeId, Turn};
use quorate_node::catalogue::{FIRST_ENTRY, Follower, LedGroup, RunningGroup, Step};
use quorate_node::{Config, Event, GroupId, Message, Node, Opening, Request, Tagged};
use quorate_raft::{self as raft, Membership};
use quorate_sim::disk::SimDisk;
use quorate_storage::{Log, LogOptions, Record, to_record};
use quorate_store::{
    Action, Applier, Command, KeyspaceChange, KeyspaceKind, KeyspaceSettings, MemEngine, OpId,
    Options, Stage,
};
use std::collections::BTreeMap;
use std::time::Duration;

const ME: NodeId = NodeId(1);
const GROUP: GroupId = GroupId(1);
/// A member that waits for its own message acts within this many rounds.
const ROUNDS: u32 = 8;

/// A member that follows the catalogue, which has one keyspace. The members 1 to 3 have founded it.
struct Member {
    catalogue: Applier<MemEngine>,
    /// The changes of the catalogue so far. The first one has the index 1.
    changes: Vec<KeyspaceChange>,
    /// The number of changes that the member has on its disk.
    synced: usize,
    follower: Follower,
    node: Turn<Node>,
    written: Vec<Record>,
}

impl Member {
    fn new() -> Member {
        let mut member = Member {
            catalogue: empty(),
            changes: Vec::new(),
            synced: 0,
            follower: Follower::new(ME),
            node: Turn::new(Node::new(BTreeMap::new())),
            written: Vec::new(),
        };
        let (name, members) = ("k".to_owned(), vec![1, 2, 3]);
        let (kind, settings) = (KeyspaceKind::Strong, KeyspaceSettings::default());
        member.change(KeyspaceChange::Create { name, kind, settings, members: members.clone() });
        member.follow_for_a_while();
        member.change(KeyspaceChange::Settle { id: GROUP.0, members });
        member
    }

    fn change(&mut self, change: KeyspaceChange) {
        self.changes.push(change.clone());
        apply(&mut self.catalogue, self.changes.len() as u64, change);
    }

    /// The power fails: the member has the catalogue that was on its disk.
    fn restart(&mut self) {
        (self.catalogue, self.follower) = (empty(), Follower::new(ME));
        let durable = std::mem::take(&mut self.changes).into_iter().take(self.synced);
        durable.for_each(|change| self.change(change));
    }

    fn move_to(&mut self, members: &[u64]) {
        self.change(KeyspaceChange::Move { id: GROUP.0, members: members.to_vec() });
    }

    fn is_open(&self) -> bool {
        self.node.protocol().group(GROUP).is_some()
    }

    /// Carries out what the member has to do because of the catalogue, and returns it.
    fn follow(&mut self, led: Option<LedGroup>) -> Vec<Step> {
        let running = self
            .is_open()
            .then_some((GROUP, RunningGroup { has_leader: true, led, ..RunningGroup::default() }));
        let running = running.into_iter().collect();
        let reached = (self.changes.len() as u64, self.synced as u64);
        let steps = self.follower.steps(self.catalogue.keyspaces(), reached, &running);
        for step in steps.clone() {
            match step {
                Step::Open { log: restored, votes_after, .. } => {
                    let opening = Opening { config: config(), restored, votes_after, seed: 1 };
                    self.request(Request::Open(Box::new(opening)));
                }
                Step::Request { request, .. } => self.request(request),
                Step::Propose { group: GroupId(0), change } => self.change(change),
                // A sync takes a while: see `follow_for_a_while`.
                Step::Propose { .. } | Step::Sync => {}
                Step::Remove { group } => self.follower.removed(group),
                Step::OpenReplica { .. } | Step::CloseReplica { .. } => {
                    unreachable!("the keyspace is strong")
                }
            }
        }
        steps
    }

    /// The same, again and again, while every sync succeeds.
    fn follow_for_a_while(&mut self) {
        for _ in 0..ROUNDS {
            self.synced = self.changes.len();
            self.follow(None);
        }
    }

    fn request(&mut self, body: Request) {
        let request = Input::Request(Tagged { group: GROUP, body });
        let batch = self.node.absorb(Instant(0), [request]);
        let record = |write: Tagged<raft::Write>| to_record(write.group.0, write.body);
        self.written.extend(batch.writes.into_iter().map(|(_, write)| record(write)));
        for event in batch.events {
            if let Event::Closed { term } = event.body {
                self.follower.closed(event.group, term);
            }
        }
    }

    /// Whether the member votes for a candidate that has only the first entry.
    fn votes_for(&mut self, candidate: u64, term: u64) -> bool {
        let vote = raft::Message::Vote { term, last: FIRST_ENTRY, transfer: true };
        let message = Tagged { group: GROUP, body: Message::Raft(vote) };
        let received = Input::Received { from: NodeId(candidate), message };
        let mut sends = self.node.absorb(Instant(0), [received]).sends;
        let durable = Input::Durable(self.node.issued());
        sends.extend(self.node.absorb(Instant(0), [durable]).sends);
        let grants = |message: &Message| {
            matches!(message, Message::Raft(raft::Message::VoteReply { granted: true, .. }))
        };
        sends.iter().any(|(_, message)| grants(&message.body))
    }
}

fn empty() -> Applier<MemEngine> {
    Applier::open(MemEngine::default(), Options::default()).expect("memory does not fail")
}

fn apply(state: &mut Applier<MemEngine>, index: u64, change: KeyspaceChange) {
    let command = Command::new(OpId::default(), Action::Keyspace(change));
    state.apply(index, 1, Some(&command)).expect("memory does not fail");
}

fn config() -> Config {
    let raft = raft::Config {
        id: ME,
        election_timeout: Duration::from_secs(1),
        heartbeat_interval: Duration::from_millis(100),
        max_append_bytes: 1 << 20,
        max_inflight_appends: 1,
        max_cached_bytes: 1 << 20,
        max_held_entries: 1,
    };
    let patience = Duration::from_secs(1);
    Config { raft, catchup_entries: 0, patience, promotes_learners: false }
}

/// A founder's power fails before it votes. Its log must know the term of the first entry, or the founder cannot start again.
pub(crate) fn founds_durably() -> bool {
    let (disk, options) = (SimDisk::new(1), LogOptions::with_segments(1, 4096));
    let (mut log, _) = Log::open(disk.clone(), options.clone()).expect("the disk is empty");
    log.append(&Member::new().written).expect("the disk works");
    log.sync().expect("the disk works");
    disk.crash();
    let (_, recovered) = Log::open(disk, options).expect("everything was synced");
    let group = &recovered.groups[&GROUP.0];
    (group.last.index, group.last.term, group.term) == (FIRST_ENTRY.index, 1, 1)
}

/// A member votes in term 5, leaves the keyspace, and is chosen again while it still removes its copy. The new copy must open, but it must not vote: in term 5
/// the former copy did, and in term 6 the candidate may lack what the former copy acknowledged.
pub(crate) fn votes_with_new_entries_only() -> bool {
    let mut member = Member::new();
    assert!(member.votes_for(2, 5), "a founder votes");
    member.move_to(&[2, 3]);
    member.change(KeyspaceChange::Reach { id: GROUP.0, number: 1 });
    for _ in 0..ROUNDS {
        let keyspace = member.catalogue.keyspaces().get(GROUP.0).expect("it was created");
        if keyspace.former[&ME.0].stage != Stage::Gone {
            member.synced = member.changes.len();
            member.follow(None);
        }
    }
    [&[1, 2, 3][..], &[2, 3], &[1, 2, 3]].into_iter().for_each(|choice| member.move_to(choice));
    member.follow_for_a_while();
    member.is_open() && !member.votes_for(3, 5) && !member.votes_for(3, 6)
}

/// A founder votes in term 5, and leaves the keyspace. Its power fails before that catalogue is on its disk. It must not found the keyspace a second time, because
/// it would vote in term 5 again.
pub(crate) fn founds_once() -> bool {
    let mut member = Member::new();
    assert!(member.votes_for(2, 5), "a founder votes");
    member.move_to(&[2, 3]);
    member.change(KeyspaceChange::Reach { id: GROUP.0, number: 1 });
    (0..ROUNDS).for_each(|_| drop(member.follow(None)));
    member.restart();
    member.follow_for_a_while();
    !member.votes_for(3, 5)
}

/// A keyspace moves from three members to two and back. The leader has begun the first change when the second choice comes: it must not report the three members
/// as reached, because the group is about to leave one of them.
pub(crate) fn reports_no_change_under_way() -> bool {
    let mut member = Member::new();
    member.move_to(&[1, 2]);
    member.move_to(&[1, 2, 3]);
    let mut state = empty();
    apply(&mut state, 1, KeyspaceChange::Adopt { number: 2 });
    let committed = Membership::of([1, 2, 3].map(NodeId));
    let newest =
        Membership { outgoing: committed.voters.clone(), ..Membership::of([1, 2].map(NodeId)) };
    let led = LedGroup::new(1, 1, state.keyspaces(), (&newest, &committed));
    let reports =
        |step: &Step| matches!(step, Step::Propose { change: KeyspaceChange::Reach { .. }, .. });
    !(0..ROUNDS).any(|_| member.follow(Some(led.clone())).iter().any(reports))
}

/// A member leaves a keyspace, keeps it again, and leaves it once more. Its first message that the copy is gone comes a second time, while it still has the second
/// copy. It must not be chosen yet.
pub(crate) fn ends_the_copy_that_is_meant() -> bool {
    let mut member = Member::new();
    member.move_to(&[2, 3]);
    member.change(KeyspaceChange::Reach { id: GROUP.0, number: 1 });
    member.follow_for_a_while();
    let leaves = |change: &&KeyspaceChange| matches!(change, KeyspaceChange::Leave { .. });
    let first = member.changes.iter().find(leaves).expect("the member has left").clone();
    for (number, choice) in [(2, &[1, 2, 3][..]), (3, &[2, 3])] {
        member.move_to(choice);
        member.change(KeyspaceChange::Reach { id: GROUP.0, number });
        if number == 2 {
            member.follow_for_a_while();
        }
    }
    member.change(first);
    let keyspace = member.catalogue.keyspaces().get(GROUP.0).expect("it was created");
    member.is_open() && keyspace.former[&ME.0].stage == Stage::Removes
}
