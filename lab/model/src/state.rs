//! The state of a small cluster: its members, the messages in the network, and what the checks remember.

use crate::fingerprint::fingerprint;
use crate::invariants::{Observed, Violation};
use crate::member::Member;
use crate::step::{Cause, Step};
use bytes::Bytes;
use quorate_base::{Input, NodeId};
use quorate_raft::{Canon, Entry, Membership, Message, Raft, Request};
use std::rc::Rc;

/// The bounds of an exploration.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Bounds {
    /// The number of voters, at most five.
    pub members: u8,
    /// No member campaigns beyond this term.
    pub terms: u8,
    /// The number of proposed values, over all terms.
    pub proposals: u8,
    /// The number of crashes of each member.
    pub crashes: u8,
    /// The number of membership changes, over all terms. Each removes one voter.
    pub changes: u8,
    /// The number of learners, besides the voters, that can replace removed voters.
    pub learners: u8,
    /// Whether an append message may carry several entries. With one at a time, more intermediate states are reached.
    pub entries_at_once: bool,
    /// The number of states after which the exploration gives up. Each state takes about 40 bytes until the end, and
    /// some thousand bytes while it waits to be expanded.
    pub states: u64,
}

impl Bounds {
    /// The bounds for every test run, which takes some seconds.
    pub const SMALL: Bounds = Bounds {
        members: 3,
        terms: 2,
        proposals: 1,
        crashes: 1,
        changes: 0,
        learners: 0,
        entries_at_once: true,
        states: 4_000_000,
    };
}

/// A message in the network.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Envelope {
    pub from: NodeId,
    pub to: NodeId,
    pub message: Message,
    /// The canonical form of the message, which names no member.
    body: Vec<u8>,
}

/// See the module's documentation. States share the members and messages that they have in common.
#[derive(Clone, Debug)]
pub struct ClusterState {
    members: Vec<Rc<Member>>,
    network: Vec<Rc<Envelope>>,
    observed: Rc<Observed>,
    proposed: u8,
    changed: u8,
    entries_at_once: bool,
}

impl ClusterState {
    /// Members with empty disks, and no messages.
    pub fn new(bounds: &Bounds) -> ClusterState {
        let (voters, all) = (bounds.members, bounds.members + bounds.learners);
        assert!((1..=5).contains(&voters) && all <= 6, "{voters} of {all} members");
        let names = (1..=u64::from(all)).map(NodeId);
        let learners = names.clone().skip(usize::from(voters)).collect();
        let voters = Membership::of(names.clone().take(usize::from(voters)));
        let membership = Membership { learners, ..voters };
        let at_once = bounds.entries_at_once;
        let members = names.map(|id| Rc::new(Member::new(id, &membership, at_once))).collect();
        ClusterState {
            members,
            network: Vec::new(),
            observed: Rc::default(),
            proposed: 0,
            changed: 0,
            entries_at_once: at_once,
        }
    }

    pub(crate) fn members(&self) -> impl ExactSizeIterator<Item = &Member> {
        self.members.iter().map(Rc::as_ref)
    }

    pub(crate) fn messages(&self) -> usize {
        self.network.len()
    }

    pub(crate) fn envelope(&self, at: u8) -> &Envelope {
        &self.network[usize::from(at)]
    }

    pub(crate) fn proposed(&self) -> u8 {
        self.proposed
    }

    pub(crate) fn changed(&self) -> u8 {
        self.changed
    }

    /// The configuration that a leader is asked for when it removes a voter.
    fn target(&self, at: u8, gone: u8) -> Membership {
        let raft = self.members[usize::from(at)].raft();
        let mut target = raft.membership().clone();
        target.outgoing.clear();
        target.voters.remove(&NodeId(u64::from(gone) + 1));
        if let Some(learner) = target.learners.pop_first() {
            target.voters.insert(learner);
        }
        target
    }

    /// Whether a leader would accept the removal of a voter.
    pub(crate) fn may_change(&self, at: u8, gone: u8) -> bool {
        let raft = self.members[usize::from(at)].raft();
        let votes = raft.membership().voters.contains(&NodeId(u64::from(gone) + 1));
        votes && raft.hurdle(&self.target(at, gone)).is_none()
    }

    /// The member that a cause concerns.
    pub(crate) fn subject(&self, cause: Cause) -> &Member {
        match cause {
            Cause::Campaign(at) | Cause::Propose(at) | Cause::Idle(at) | Cause::Change(at, _) => {
                &self.members[usize::from(at)]
            }
            Cause::Deliver(at) => &self.members[self.envelope(at).to.0 as usize - 1],
        }
    }

    /// Takes a step. Returns how many writes its first turn requested, which a crash could lose.
    ///
    /// # Errors
    /// The violated property of the new state.
    pub fn take(&mut self, step: Step) -> Result<u8, Violation> {
        let subject = self.subject(step.cause);
        let at = subject.id.0 as usize - 1;
        let inputs = match step.cause {
            Cause::Idle(_) => Vec::new(),
            Cause::Campaign(_) => subject.campaign(),
            Cause::Propose(_) => {
                self.proposed += 1;
                let value = Bytes::from(vec![self.proposed]);
                vec![Input::Request(Request::Propose(value))]
            }
            Cause::Change(at, gone) => {
                let target = self.target(at, gone);
                self.changed += 1;
                vec![Input::Request(Request::Reconfigure(target))]
            }
            Cause::Deliver(envelope) => vec![arrival(self.envelope(envelope))],
        };
        self.advance(at, inputs, step.crash)
    }

    fn advance(
        &mut self,
        at: usize,
        inputs: Vec<Input<Raft>>,
        crash: Option<u8>,
    ) -> Result<u8, Violation> {
        let before = self.members[at].clone();
        let member = Rc::make_mut(&mut self.members[at]);
        let result = member.step(inputs, crash);
        if crash.is_some() {
            member.crash(self.entries_at_once);
        }
        let from = member.id;
        Observed::check_writes(&mut self.observed, member, &result.writes)?;
        for (to, message) in result.sends {
            Observed::check_message(&mut self.observed, from, to, &message)?;
            if !self.members[to.0 as usize - 1].is_dead(&message) {
                let mut bytes = Canon::default();
                body(&message, &mut bytes);
                let body = bytes.into_bytes();
                let envelope = Envelope { from, to, message, body };
                if !self.network.iter().any(|known| **known == envelope) {
                    self.network.push(Rc::new(envelope));
                }
            }
        }
        let members = &self.members;
        self.network.retain(|l| !members[l.to.0 as usize - 1].is_dead(&l.message));
        Observed::check_members(&mut self.observed, &self.members, &before)?;
        Ok(u8::try_from(result.first_writes).expect("few writes"))
    }

    /// The fingerprint of this state, equal for clusters that differ only in the names of members.
    pub(crate) fn fingerprint(&self) -> u128 {
        let mut order: Vec<(u64, usize)> =
            self.members.iter().enumerate().map(|(at, m)| (m.signature, at)).collect();
        order.sort_unstable();
        let mut least = u128::MAX;
        let mut names = vec![0; order.len()];
        self.each_naming(&order, 0, &mut names, &mut |names| {
            least = least.min(fingerprint(&self.canonical(names)));
        });
        least
    }

    /// Calls `visit` with every naming of the members in which signatures ascend. Members with equal signatures may be
    /// named in any order.
    fn each_naming(
        &self,
        order: &[(u64, usize)],
        next: usize,
        names: &mut Vec<u64>,
        visit: &mut impl FnMut(&[u64]),
    ) {
        let Some((signature, _)) = order.first().copied() else { return visit(names) };
        let ties = order.iter().take_while(|(other, _)| *other == signature).count();
        for pick in 0..ties {
            let mut rest = order.to_vec();
            let (_, member) = rest.remove(pick);
            names[member] = next as u64;
            self.each_naming(&rest, next + 1, names, visit);
        }
    }

    fn canonical(&self, names: &[u64]) -> Vec<u8> {
        let name = |node: NodeId| names[node.0 as usize - 1];
        let mut out = Canon::default();
        let mut members: Vec<&Rc<Member>> = self.members.iter().collect();
        members.sort_unstable_by_key(|member| name(member.id));
        members.iter().for_each(|member| member.canonical(&name, &mut out));
        let mut messages: Vec<(u64, u64, &[u8])> =
            self.network.iter().map(|l| (name(l.from), name(l.to), &l.body[..])).collect();
        messages.sort_unstable();
        out.number(messages.len() as u64);
        for (from, to, body) in messages {
            out.number(from);
            out.number(to);
            out.blob(body);
        }
        self.observed.canonical(&name, &mut out);
        out.number(u64::from(self.proposed));
        out.number(u64::from(self.changed));
        out.into_bytes()
    }

    /// One line per member, for the end of a counterexample.
    pub fn describe(&self) -> String {
        let line = |member: &Member| {
            let s = member.raft().status();
            let terms = (s.base.index + 1..=s.last.index).filter_map(|i| member.raft().term_at(i));
            let log: Vec<String> = terms.map(|term| term.to_string()).collect();
            let disk: Vec<String> =
                member.disk.platter.entries.iter().map(|entry| entry.term.to_string()).collect();
            format!(
                "{} {} term={} vote={} commit={} log=[{}] on disk: term={} log=[{}]",
                s.id,
                quorate_cluster::show::role(s.role),
                s.term,
                s.vote.map_or("-".to_owned(), |vote| vote.to_string()),
                s.commit,
                log.join(" "),
                member.disk.platter.term,
                disk.join(" "),
            )
        };
        self.members().map(line).collect::<Vec<_>>().join("\n")
    }
}

/// The input for a delivered message. Votes are marked as part of a leadership transfer, so that a recent leader does
/// not make the receiver ignore them.
fn arrival(envelope: &Envelope) -> Input<Raft> {
    let mut message = envelope.message.clone();
    if let Message::Vote { transfer, .. } = &mut message {
        *transfer = true;
    }
    Input::Received { from: envelope.from, message }
}

/// Writes entries in canonical form.
pub(crate) fn entries(list: &[Entry], out: &mut Canon) {
    out.number(list.len() as u64);
    for entry in list {
        out.number(entry.index);
        out.number(entry.term);
        out.blob(anonymous(&entry.payload));
    }
}

/// A payload without names of members. The checks' part of a state contains the configurations by index and term.
pub(crate) fn anonymous(payload: &[u8]) -> &[u8] {
    if Membership::is_payload(payload) { &[] } else { payload }
}

/// Writes a message in canonical form.
pub(crate) fn body(message: &Message, out: &mut Canon) {
    let (kind, fields): (u64, [u64; 4]) = match message {
        Message::PreVote { term, last } => (0, [*term, last.index, last.term, 0]),
        Message::PreVoteReply { term, granted } => (1, [*term, u64::from(*granted), 0, 0]),
        Message::Vote { term, last, transfer } => {
            (2, [*term, last.index, last.term, u64::from(*transfer)])
        }
        Message::VoteReply { term, granted } => (3, [*term, u64::from(*granted), 0, 0]),
        Message::Append { term, prev, entries: _, commit } => {
            (4, [*term, prev.index, prev.term, *commit])
        }
        Message::Appended { term, matched } => (5, [*term, *matched, 0, 0]),
        Message::AppendRefused { term, prev_index, hint } => {
            (6, [*term, *prev_index, hint.index, hint.term])
        }
        Message::Heartbeat { term, round, commit } => (7, [*term, *round, *commit, 0]),
        Message::HeartbeatReply { term, round } => (8, [*term, *round, 0, 0]),
        Message::TimeoutNow { term } => (9, [*term, 0, 0, 0]),
        Message::ReadIndex { .. }
        | Message::ReadIndexReply { .. }
        | Message::SnapshotChunk { .. }
        | Message::SnapshotAck { .. } => unreachable!("nobody reads or compacts here"),
    };
    out.number(kind);
    fields.iter().for_each(|field| out.number(*field));
    if let Message::Append { entries: list, .. } = message {
        entries(list, out);
    }
}

impl ClusterState {
    /// The earlier name of [`Self::take`].
    #[deprecated = "use `take`"]
    pub fn act(&mut self, step: Step) -> Result<u8, Violation> {
        self.take(step)
    }

    /// The earlier name of [`Self::describe`].
    #[deprecated = "use `describe`"]
    pub fn tell(&self) -> String {
        self.describe()
    }
}
