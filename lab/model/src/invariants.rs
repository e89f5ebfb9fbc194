//! The invariants that are checked in every state, with their sources.
//!
//! | property | meaning | source |
//! |---|---|---|
//! | `one-vote-per-term` | a member votes once in a term, also over restarts | paper 5.2 |
//! | `election-safety` | at most one leader in a term | paper 5.2, `ElectionSafety` |
//! | `log-matching` | logs that agree on index and term agree on everything before | paper 5.3, `LogMatching` |
//! | `leader-completeness` | the leader of a later term holds everything committed before, and no member without it could be elected | paper 5.4, `LeaderCompleteness` |
//! | `state-machine-safety` | an index is committed with one entry, for ever | paper 5.4.3, `StateMachineSafety` |
//! | `configuration-safety` | any two quorums of consecutive configurations overlap | paper 6, diss. 4.3 |
//! | `committed-on-quorum` | a committed entry stays on the disks of a majority | paper 5.3, diss. 10.2.1 |
//! | `monotone` | term and commit index never go back while a process runs | docs/internals/traps.md 23, 24 |
//!
//! The second half of leader completeness is the step of its proof that most bugs break first. A member votes only for
//! a candidate whose log is at least as complete as its own (paper 5.4.1). So for a member that lacks a committed
//! entry, the members whose logs are not ahead of its own must be no majority.

use crate::member::Member;
use crate::state::anonymous;
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_raft::{Canon, LogId, Membership, Message, Write};
use quorate_sim::oracles::config;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::rc::Rc;

/// A violated property.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The name of the property.
    pub property: &'static str,
    /// What happened.
    pub detail: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.property, self.detail)
    }
}

fn expect(
    holds: bool,
    property: &'static str,
    detail: impl FnOnce() -> String,
) -> Result<(), Violation> {
    if holds { Ok(()) } else { Err(Violation { property, detail: detail() }) }
}

/// A committed entry, with the term of the member that committed it first.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Committed {
    term: u64,
    in_term: u64,
    /// The configurations of which one was in force when the entry was counted.
    configs: Vec<Membership>,
}

/// What the checks must remember of earlier steps. It is part of the state: paths with different memories lead to
/// different states.
#[derive(Clone, Debug, Default)]
pub(crate) struct Observed {
    votes: BTreeMap<(NodeId, u64), NodeId>,
    leaders: BTreeMap<u64, NodeId>,
    /// The payload of each entry, by index and term.
    payloads: BTreeMap<(u64, u64), Bytes>,
    /// Element `i` is entry `i + 1`.
    committed: Vec<Committed>,
}

impl Observed {
    /// A message is sent. Checks that a member votes once in a term. A candidate has voted for itself.
    pub fn check_message(
        this: &mut Rc<Observed>,
        from: NodeId,
        to: NodeId,
        message: &Message,
    ) -> Result<(), Violation> {
        let (term, candidate) = match message {
            Message::VoteReply { term, granted: true } => (*term, to),
            Message::Vote { term, .. } => (*term, from),
            Message::VoteReply { granted: false, .. }
            | Message::PreVote { .. }
            | Message::PreVoteReply { .. }
            | Message::Append { .. }
            | Message::Appended { .. }
            | Message::AppendRefused { .. }
            | Message::Heartbeat { .. }
            | Message::HeartbeatReply { .. }
            | Message::ReadIndex { .. }
            | Message::ReadIndexReply { .. }
            | Message::SnapshotChunk { .. }
            | Message::SnapshotAck { .. }
            | Message::TimeoutNow { .. } => return Ok(()),
        };
        let known = this.votes.get(&(from, term)).copied();
        let first = known.unwrap_or(candidate);
        if known.is_none() {
            Rc::make_mut(this).votes.insert((from, term), candidate);
        }
        expect(first == candidate, "one-vote-per-term", || {
            format!("{from} votes for {first} and for {candidate} in term {term}")
        })
    }

    /// A member writes entries. Checks that index and term determine the payload.
    pub fn check_writes(
        this: &mut Rc<Observed>,
        member: &Member,
        writes: &[Write],
    ) -> Result<(), Violation> {
        for write in writes {
            let Write::Append(entries) = write else { continue };
            for entry in entries {
                let at = (entry.index, entry.term);
                check_quorums_overlap(member, entry.index)?;
                match this.payloads.get(&at) {
                    Some(first) => expect(*first == entry.payload, "log-matching", || {
                        format!("{} writes another entry {} of term {}", member.id, at.0, at.1)
                    })?,
                    None => {
                        Rc::make_mut(this).payloads.insert(at, entry.payload.clone());
                    }
                }
            }
        }
        Ok(())
    }

    /// Checks all members after a step of one of them, which was `before` until then.
    pub fn check_members(
        this: &mut Rc<Observed>,
        members: &[Rc<Member>],
        before: &Member,
    ) -> Result<(), Violation> {
        let stepped = &members[before.id.0 as usize - 1];
        check_monotone(before, stepped)?;
        Observed::check_committed(this, stepped)?;
        Observed::check_leader(this, stepped)?;
        for member in members {
            this.check_electable(member, members)?;
            if member.id != stepped.id {
                check_log_matching(stepped, member)?;
            }
        }
        this.check_durable(members)
    }

    fn check_committed(this: &mut Rc<Observed>, member: &Member) -> Result<(), Violation> {
        let raft = member.raft();
        for index in 1..=raft.commit() {
            let term = raft.term_at(index).unwrap_or(0);
            match this.committed.get(index as usize - 1) {
                Some(known) => expect(known.term == term, "state-machine-safety", || {
                    let (id, known) = (member.id, known.term);
                    format!("{id} commits {index} of term {term}, it was committed of term {known}")
                })?,
                None => {
                    let (in_term, configs) = (raft.term(), config::in_force(raft, index));
                    let committed = Committed { term, in_term, configs };
                    Rc::make_mut(this).committed.push(committed);
                }
            }
        }
        Ok(())
    }

    fn check_leader(this: &mut Rc<Observed>, member: &Member) -> Result<(), Violation> {
        let raft = member.raft();
        if !raft.is_leader() {
            return Ok(());
        }
        let (id, term) = (member.id, raft.term());
        let known = this.leaders.get(&term).copied();
        if known.is_none() {
            Rc::make_mut(this).leaders.insert(term, id);
        }
        let first = known.unwrap_or(id);
        expect(first == id, "election-safety", || format!("{first} and {id} lead term {term}"))?;
        for (at, known) in this.committed.iter().enumerate() {
            let index = at as u64 + 1;
            let holds = known.in_term >= term || raft.term_at(index) == Some(known.term);
            expect(holds, "leader-completeness", || {
                format!("{id} leads term {term} without entry {index} of term {}", known.term)
            })?;
        }
        Ok(())
    }

    /// Checks that no member without all committed entries would get the votes of a majority.
    fn check_electable(&self, member: &Member, members: &[Rc<Member>]) -> Result<(), Violation> {
        let raft = member.raft();
        let lacks = |(at, known): (usize, &Committed)| {
            (raft.term_at(at as u64 + 1) != Some(known.term)).then_some(at + 1)
        };
        let Some(index) = self.committed.iter().enumerate().find_map(lacks) else { return Ok(()) };
        let would = |other: &&Rc<Member>| other.raft().last_id() <= raft.last_id();
        let votes: BTreeSet<NodeId> = members.iter().filter(would).map(|m| m.id).collect();
        expect(!config::is_quorum(raft.membership(), &votes), "leader-completeness", || {
            format!(
                "{} lacks the committed entry {index}, and {votes:?} would vote for it",
                member.id
            )
        })
    }

    fn check_durable(&self, members: &[Rc<Member>]) -> Result<(), Violation> {
        for (at, known) in self.committed.iter().enumerate() {
            let index = at as u64 + 1;
            let holds = |m: &&Rc<Member>| m.disk.platter.term_at(index) == Some(known.term);
            let holders: BTreeSet<NodeId> = members.iter().filter(holds).map(|m| m.id).collect();
            let enough = known.configs.iter().any(|config| config::is_quorum(config, &holders));
            expect(enough, "committed-on-quorum", || {
                let term = known.term;
                format!("the committed entry {index} of term {term} is on the disks of {holders:?}")
            })?;
        }
        Ok(())
    }

    /// Writes the checks' part of a state, without what follows from the members' own state.
    pub fn canonical(&self, name: &impl Fn(NodeId) -> u64, out: &mut Canon) {
        let mut votes: Vec<(u64, u64, u64)> = self
            .votes
            .iter()
            .map(|((node, term), candidate)| (name(*node), *term, name(*candidate)))
            .collect();
        votes.sort_unstable();
        out.number(votes.len() as u64);
        for (node, term, candidate) in votes {
            out.number(node);
            out.number(term);
            out.number(candidate);
        }
        out.number(self.leaders.len() as u64);
        for (term, leader) in &self.leaders {
            out.number(*term);
            out.name(Some(*leader), name);
        }
        out.number(self.payloads.len() as u64);
        for ((index, term), payload) in &self.payloads {
            out.number(*index);
            out.number(*term);
            out.blob(anonymous(payload));
            if let Some(config) = Membership::of_payload(payload) {
                write_config(&config, name, out);
            }
        }
        out.number(self.committed.len() as u64);
        for known in &self.committed {
            out.number(known.term);
            out.number(known.in_term);
            out.number(known.configs.len() as u64);
            known.configs.iter().for_each(|config| write_config(config, name, out));
        }
    }
}

fn write_config(config: &Membership, name: &impl Fn(NodeId) -> u64, out: &mut Canon) {
    for set in [&config.voters, &config.outgoing, &config.learners] {
        let mut names: Vec<u64> = set.iter().map(|node| name(*node)).collect();
        names.sort_unstable();
        out.number(names.len() as u64);
        names.into_iter().for_each(|name| out.number(name));
    }
}

/// Checks that a written configuration and the previous one cannot decide independently.
fn check_quorums_overlap(member: &Member, index: u64) -> Result<(), Violation> {
    let all: Vec<(u64, &Membership)> = member.raft().configurations().collect();
    let Some(at) = all.iter().position(|(first, _)| *first == index).filter(|at| *at > 0) else {
        return Ok(());
    };
    let (before, now) = (all[at - 1].1, all[at].1);
    let apart = config::apart(before, now);
    expect(apart.is_none(), "configuration-safety", || {
        format!("{before:?} and {now:?} of entry {index} can decide apart: {apart:?}")
    })
}

/// Checks that term and commit index do not go back while a process runs.
fn check_monotone(before: &Member, after: &Member) -> Result<(), Violation> {
    let (old, new) = (before.raft(), after.raft());
    let back = new.term() < old.term() || new.commit() < old.commit();
    expect(before.crashes != after.crashes || !back, "monotone", || {
        let from = (old.term(), old.commit());
        format!(
            "{} goes back from term and commit {from:?} to {:?}",
            after.id,
            (new.term(), new.commit())
        )
    })
}

/// Checks Log Matching between two members: before the last entry in which they agree, they agree in all.
fn check_log_matching(a: &Member, b: &Member) -> Result<(), Violation> {
    let (left, right) = (a.raft(), b.raft());
    let LogId { index: last, .. } = left.last_id().min(right.last_id());
    let last = last.min(left.last_id().index).min(right.last_id().index);
    let same = |index: &u64| left.term_at(*index) == right.term_at(*index);
    let agreed = (1..=last).rev().find(same).unwrap_or(0);
    let odd = (1..agreed).find(|index| !same(index));
    expect(odd.is_none(), "log-matching", || {
        format!("{} and {} agree on {agreed} and differ before it, at {odd:?}", a.id, b.id)
    })
}

/// The earlier name of [`Violation`].
#[deprecated = "use `Violation`"]
pub type Broken = Violation;
