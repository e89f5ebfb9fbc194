//! Routes messages, requests and events between a server and its groups.

use crate::message::{GroupId, Opening, Tagged};
use crate::strong::Strong;
use crate::{Event, Message, Request};
use quorate_base::{Dice, Input, Instant, Out, Protocol, Ticket, mutant};
use quorate_raft::{self as raft, Membership, SnapshotMeta};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A member with all its groups as one protocol: one inbox, one sequence of tickets, one log.
///
/// A turn costs as much as the groups that have work in it. Idle groups are only entries in a table of timers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Node {
    groups: BTreeMap<GroupId, Running>,
    /// The groups with an input in this turn, or in the last one once that has been settled.
    active: BTreeSet<GroupId>,
    is_settled: bool,
    /// The next timeout of each group that has one.
    timeouts: BTreeSet<(Instant, GroupId)>,
    /// The groups that wait for writes, each with the last ticket of a step.
    writes: VecDeque<(Ticket, GroupId)>,
    /// The number of messages for groups that this member does not have.
    strays: u64,
}

/// A group with the timeout that is in the table.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Running {
    strong: Strong,
    timeout: Option<Instant>,
}

impl Node {
    /// A member with these groups.
    pub fn new(groups: BTreeMap<GroupId, Strong>) -> Node {
        let mut node = Node {
            active: groups.keys().copied().collect(),
            is_settled: true,
            groups: BTreeMap::new(),
            timeouts: BTreeSet::new(),
            writes: VecDeque::new(),
            strays: 0,
        };
        for (group, strong) in groups {
            node.groups.insert(group, Running { strong, timeout: None });
            node.note_timeout(group);
        }
        node
    }

    /// One group, for inspection.
    pub fn group(&self, group: GroupId) -> Option<&Strong> {
        self.groups.get(&group).map(|running| &running.strong)
    }

    /// The groups that had work in the last turn. Only their state can have changed.
    pub fn settled(&self) -> impl Iterator<Item = (GroupId, &Strong)> {
        self.active.iter().filter_map(|group| Some((*group, self.group(*group)?)))
    }

    /// The number of messages for groups that this member does not have.
    pub fn strays(&self) -> u64 {
        self.strays
    }

    fn run(
        &mut self,
        group: GroupId,
        out: &mut Out<Node>,
        act: impl FnOnce(&mut Strong, &mut Out<Strong>),
    ) {
        let Some(running) = self.groups.get_mut(&group) else {
            self.strays += 1;
            return;
        };
        let mut inner = Out::after(out.last_ticket());
        act(&mut running.strong, &mut inner);
        if inner.last_ticket() > out.last_ticket() {
            self.writes.push_back((inner.last_ticket(), group));
        }
        out.absorb(
            &mut inner,
            |body| Tagged { group, body },
            |body| Tagged { group, body },
            |body, events| events.push(Tagged { group, body }),
        );
        self.active.insert(group);
    }

    fn step_group(
        &mut self,
        now: Instant,
        group: GroupId,
        input: Input<Strong>,
        out: &mut Out<Node>,
    ) {
        self.run(group, out, |strong, inner| strong.step(now, input, inner));
    }

    fn note_timeout(&mut self, group: GroupId) {
        let Some(running) = self.groups.get_mut(&group) else { return };
        let next = running.strong.next_timeout();
        let known = std::mem::replace(&mut running.timeout, next);
        if next != known {
            known.map(|at| self.timeouts.remove(&(at, group)));
            next.map(|at| self.timeouts.insert((at, group)));
        }
    }

    /// Reports durable writes to the groups that wait for them.
    fn durable(&mut self, now: Instant, ticket: Ticket, out: &mut Out<Node>) {
        let mut groups = BTreeSet::new();
        while let Some((_, group)) = self.writes.front().filter(|(last, _)| *last <= ticket) {
            groups.insert(*group);
            self.writes.pop_front();
        }
        // A step whose first writes are durable and whose last ones are not: the group may use the first ones.
        groups.extend(self.writes.front().map(|(_, group)| *group));
        for group in
            groups.into_iter().filter(|group| self.groups.contains_key(group)).collect::<Vec<_>>()
        {
            self.step_group(now, group, Input::Durable(ticket), out);
        }
    }
}

impl Protocol for Node {
    type Message = Tagged<Message>;
    type Request = Tagged<Request>;
    type Write = Tagged<raft::Write>;
    type Event = Tagged<Event>;

    fn step(&mut self, now: Instant, input: Input<Self>, out: &mut Out<Self>) {
        if std::mem::take(&mut self.is_settled) {
            self.active.clear();
        }
        match input {
            Input::Received { from, message: Tagged { group, body } } => {
                self.step_group(now, group, Input::Received { from, message: body }, out);
            }
            Input::Request(Tagged { group, body: Request::Open(opening) }) => {
                assert!(!self.groups.contains_key(&group), "{group} is open already");
                let Opening { config, restored, votes_after, seed } = *opening;
                if restored.term > 0 && !mutant!(NODE_358_FOUNDS_IN_NO_TERM) {
                    let body = raft::Write::Vote { term: restored.term, vote: restored.vote };
                    out.write(Tagged { group, body });
                }
                if restored.membership != Membership::default() {
                    // The log learns who founded the group, before the first vote.
                    let (last, membership) = (restored.base, restored.membership.clone());
                    let body = raft::Write::Snapshot(SnapshotMeta { last, membership });
                    out.write(Tagged { group, body });
                }
                let strong = Strong::new(config, restored, Dice::new(seed), now);
                let strong = strong.vote_after(votes_after);
                self.groups.insert(group, Running { strong, timeout: None });
                self.active.insert(group);
            }
            Input::Request(Tagged { group, body: Request::Close }) => {
                if let Some(Running { strong, timeout }) = self.groups.remove(&group) {
                    timeout.map(|at| self.timeouts.remove(&(at, group)));
                    let term = strong.raft().term();
                    out.event(Tagged { group, body: Event::Closed { term } });
                }
                self.active.insert(group);
            }
            Input::Request(Tagged { group, body }) => {
                self.step_group(now, group, Input::Request(body), out);
            }
            Input::Durable(ticket) => self.durable(now, ticket, out),
            Input::Timeout => {
                let due = self.timeouts.range(..=(now, GroupId(u64::MAX))).map(|(_, group)| *group);
                for group in due.collect::<Vec<_>>() {
                    self.step_group(now, group, Input::Timeout, out);
                }
            }
        }
    }

    fn settle(&mut self, now: Instant, out: &mut Out<Self>) {
        if std::mem::replace(&mut self.is_settled, true) {
            self.active.clear();
        }
        let active: Vec<GroupId> = self.active.iter().copied().collect();
        for group in
            active.into_iter().filter(|group| self.groups.contains_key(group)).collect::<Vec<_>>()
        {
            self.run(group, out, |strong, inner| strong.settle(now, inner));
            self.note_timeout(group);
        }
    }

    fn next_timeout(&self) -> Option<Instant> {
        self.timeouts.first().map(|(at, _)| *at)
    }
}
