//! One consensus group on one member: Raft, with the functions that clients need.
//!
//! - **Proposals** are kept until they are applied. A follower forwards them to the leader, and
//!   again when the leader changes or does not answer. Duplicates are harmless, because the applier
//!   refuses an operation id that it has seen. So a request survives the loss of its leader.
//! - **Reads** of one turn share one read index, which is requested again if it is lost.
//! - **Leases** are expired by the leader ([`leases`]), who also answers questions.
//! - **Members**: the leader changes the group's configuration until it matches the member table
//!   ([`reconfigure`]).
//! - **Log compaction** follows the durable state, and keeps some entries for slow followers.
//!
//! The host limits the number and age of proposals, with [`Request::Forget`].

mod leases;
mod pending;
mod reconfigure;

use crate::message::{Ask, Config, Event, LeaseChange, Message, Request};
use bytes::Bytes;
use leases::Leases;
use quorate_base::{Dice, Input, Instant, NodeId, Out, Protocol, Ticket, mutant};
use quorate_raft::{self as raft, Raft, Role};
use reconfigure::Reconfiguration;
pub use reconfigure::{MAX_VOTERS, seats};
use std::collections::BTreeMap;
use std::time::Duration;

/// A local command that is not known to be applied.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Proposal {
    payload: Bytes,
    /// When it was last sent to a leader; `None` if it must be sent again.
    sent: Option<Instant>,
}

/// Local reads that share one read index.
#[derive(Clone, PartialEq, Eq, Debug)]
struct ReadRound {
    tokens: Vec<(u64, Instant)>,
    sent: Instant,
}

/// A local question for the leader.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Question {
    ask: Ask,
    asked: Instant,
    sent: Option<Instant>,
}

/// A question that the leader answers later: from a newer state, or after a revoke.
#[derive(Clone, PartialEq, Eq, Debug)]
struct DeferredQuestion {
    from: Option<NodeId>,
    token: u64,
    ask: Ask,
    applied: u64,
    /// The leader's commit index when the question arrived. Any member may have acknowledged a grant up to here.
    commit: u64,
    since: Instant,
}

/// The number of entries that stay for slow followers when the disk is nearly full, so that a short
/// interruption does not require a snapshot.
const MIN_CATCHUP_ENTRIES: u64 = 50;

/// A consensus group on one member: see the module's documentation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Strong {
    config: Config,
    raft: Raft,
    leader: Option<NodeId>,
    role: Role,
    term: u64,
    applied: u64,
    proposals: BTreeMap<u64, Proposal>,
    /// Proposals to send: usually there are none, which saves a scan of all proposals.
    unsent: Vec<u64>,
    waiting_reads: Vec<(u64, Instant)>,
    read_rounds: BTreeMap<u64, ReadRound>,
    next_round: u64,
    questions: BTreeMap<u64, Question>,
    unsent_questions: Vec<u64>,
    deferred: Vec<DeferredQuestion>,
    leases: Leases,
    reconfiguration: Reconfiguration,
    /// A new leader's lease clock starts at this index: only then it knows all leases.
    clock_from: Option<u64>,
    /// Answers for other members, collected during a turn.
    answers: BTreeMap<NodeId, Vec<(u64, i64)>>,
    /// When to check for unanswered proposals, reads and questions.
    recheck_at: Option<Instant>,
    synced: u64,
}

impl Strong {
    /// A member that starts with the state that its disk has.
    pub fn new(config: Config, restored: raft::Restored, dice: Dice, now: Instant) -> Strong {
        let applied = restored.applied;
        let first_round = dice.clone().next_u64() >> 1;
        let raft = Raft::new(config.raft.clone(), restored, dice, now);
        // A deposed leader may renew leases for this long: it checks its quorum once per heartbeat.
        let extend = config.raft.election_timeout + config.raft.heartbeat_interval;
        let leases = Leases::new(extend);
        // Replies to the former process may arrive late. Their tokens must not be those of this process.
        let next_round = if mutant!(NODE_356_COUNTS_READS_FROM_ONE) { 1 } else { first_round };
        Strong {
            raft,
            leader: None,
            role: Role::Follower,
            term: 0,
            applied,
            proposals: BTreeMap::new(),
            unsent: Vec::new(),
            waiting_reads: Vec::new(),
            read_rounds: BTreeMap::new(),
            next_round,
            questions: BTreeMap::new(),
            unsent_questions: Vec::new(),
            deferred: Vec::new(),
            leases,
            reconfiguration: Reconfiguration::default(),
            clock_from: None,
            answers: BTreeMap::new(),
            recheck_at: None,
            synced: 0,
            config,
        }
    }

    /// The same member, which abstains from elections as [`Raft::vote_after`] says.
    pub fn vote_after(mut self, term: u64) -> Strong {
        self.raft.vote_after(term);
        self
    }

    /// The group's Raft, for inspection.
    pub fn raft(&self) -> &Raft {
        &self.raft
    }

    /// The number of local commands that are not known to be applied.
    pub fn pending_proposals(&self) -> usize {
        self.proposals.len()
    }

    /// The time after which an unanswered question is sent again: half an election timeout, which
    /// is enough for a healthy leader's disk and short enough for a new leader.
    fn retry_after(&self) -> Duration {
        self.config.raft.election_timeout / 2
    }

    fn request(&mut self, now: Instant, request: Request, out: &mut Out<Self>) {
        match request {
            Request::Propose { seq: 0, payload } => {
                self.raft_step(now, Input::Request(raft::Request::Propose(payload)), out)
            }
            Request::Propose { seq, payload } => {
                self.unsent.push(seq);
                self.proposals.insert(seq, Proposal { payload, sent: None });
            }
            Request::Forget { seq } => {
                self.proposals.remove(&seq);
            }
            Request::Read { token } => self.waiting_reads.push((token, now)),
            Request::Ask { token, ask } => {
                self.unsent_questions.push(token);
                self.questions.insert(token, Question { ask, asked: now, sent: None });
            }
            Request::ListLeases { token } => {
                out.event(Event::Leases { token, ids: self.leases.ids() });
            }
            Request::Applied { index, answered, leases } => {
                self.on_applied(now, index, answered, leases, out);
            }
            Request::Synced { index } => {
                assert!(index <= self.applied, "synced {index} beyond applied {}", self.applied);
                self.synced = self.synced.max(index);
                self.compact(now, self.config.catchup_entries, out);
            }
            Request::Trim => {
                self.compact(now, MIN_CATCHUP_ENTRIES.min(self.config.catchup_entries), out)
            }
            Request::Members(seats) => self.reconfiguration.set_desired(seats),
            Request::Direct { term, members } => {
                self.reconfiguration.set_desired_in(term, members);
            }
            Request::Raft(request) => self.raft_step(now, Input::Request(request), out),
            Request::Open(_) | Request::Close => unreachable!("the node opens and closes groups"),
        }
    }

    /// Compacts the log up to the durable state, but keeps `keep` entries before it.
    fn compact(&mut self, now: Instant, keep: u64, out: &mut Out<Self>) {
        let index = self.synced.saturating_sub(keep);
        if index > 0 {
            self.raft_step(now, Input::Request(raft::Request::Compact { index }), out);
        }
    }

    fn on_applied(
        &mut self,
        now: Instant,
        index: u64,
        answered: Vec<u64>,
        leases: Vec<LeaseChange>,
        out: &mut Out<Self>,
    ) {
        assert!(index >= self.applied, "applied went back from {} to {index}", self.applied);
        self.applied = index;
        for seq in answered {
            self.proposals.remove(&seq);
        }
        for change in leases {
            self.leases.change(now, change);
        }
        self.start_clock(now);
        self.raft_step(now, Input::Request(raft::Request::Applied { index }), out);
        self.answer_deferred(now, out);
    }

    /// Starts a new leader's lease clock after it has applied the entries before its election.
    fn start_clock(&mut self, now: Instant) {
        if self.clock_from.is_some_and(|index| index <= self.applied) {
            self.clock_from = None;
            self.leases.lead(now, self.term);
        }
    }

    /// Passes one input to Raft and handles its output.
    fn raft_step(&mut self, now: Instant, input: Input<Raft>, out: &mut Out<Self>) {
        let mut inner = Out::after(out.last_ticket());
        self.raft.step(now, input, &mut inner);
        self.handle_output(now, inner, out);
    }

    /// Translates Raft's output to this protocol.
    fn handle_output(&mut self, now: Instant, mut inner: Out<Raft>, out: &mut Out<Self>) {
        let mut own = Vec::new();
        out.absorb(
            &mut inner,
            Message::Raft,
            |write| write,
            |event, events| match event {
                raft::Event::Committed(entries) => events.push(Event::Committed(entries)),
                event @ (raft::Event::Status { .. }
                | raft::Event::ReadReady { .. }
                | raft::Event::ReadDropped(_)
                | raft::Event::NotLeader(_)
                | raft::Event::ChangeRefused { .. }) => own.push(event),
                event @ (raft::Event::ReadLog { .. }
                | raft::Event::ChunkNeeded { .. }
                | raft::Event::ChunksDone { .. }
                | raft::Event::InstallChunk { .. }) => events.push(Event::Raft(event)),
            },
        );
        for event in own {
            match event {
                raft::Event::Status { role, term, leader } => {
                    self.on_status(now, role, term, leader, out);
                }
                raft::Event::ReadReady { token, index } => {
                    if let Some(round) = self.read_rounds.remove(&token) {
                        let tokens = round.tokens.into_iter().map(|(token, _)| token).collect();
                        out.event(Event::ReadReady { tokens, index });
                    }
                }
                raft::Event::ReadDropped(tokens) => {
                    for token in tokens {
                        if let Some(round) = self.read_rounds.remove(&token) {
                            self.waiting_reads.extend(round.tokens);
                        }
                    }
                }
                // The proposer keeps the command and retries, since it is in no log. The lease
                // clock proposes its own commands again.
                raft::Event::NotLeader(_) => self.leases.refused(),
                // [`reconfigure`] only proposes changes that Raft can make.
                raft::Event::ChangeRefused { .. } => {}
                raft::Event::Committed(_)
                | raft::Event::ReadLog { .. }
                | raft::Event::ChunkNeeded { .. }
                | raft::Event::ChunksDone { .. }
                | raft::Event::InstallChunk { .. } => unreachable!("passed on above"),
            }
        }
    }

    fn on_status(
        &mut self,
        now: Instant,
        role: Role,
        term: u64,
        leader: Option<NodeId>,
        out: &mut Out<Self>,
    ) {
        let was_leader = self.role == Role::Leader;
        let is_leader = role == Role::Leader;
        let changed = leader != self.leader || term != self.term;
        (self.role, self.term, self.leader) = (role, term, leader);
        if is_leader && (!was_leader || changed) {
            self.leases.follow();
            self.clock_from = Some(self.raft.last_id().index);
            self.start_clock(now);
        }
        if was_leader && !is_leader {
            self.leases.follow();
            self.clock_from = None;
            // Other members ask the next leader. This member's own questions are still in
            // `questions`.
            self.deferred.clear();
        }
        if changed {
            // Send everything that was sent to another leader to the new one.
            self.proposals.values_mut().for_each(|proposal| proposal.sent = None);
            self.questions.values_mut().for_each(|question| question.sent = None);
            self.unsent = self.proposals.keys().copied().collect();
            self.unsent_questions = self.questions.keys().copied().collect();
        }
        out.event(Event::Status { role, term, leader });
    }

    fn received(&mut self, now: Instant, from: NodeId, message: Message, out: &mut Out<Self>) {
        match message {
            Message::Raft(message) => {
                self.raft_step(now, Input::Received { from, message }, out);
            }
            Message::Forward(payloads) => {
                for payload in payloads {
                    let propose = raft::Request::Propose(payload);
                    self.raft_step(now, Input::Request(propose), out);
                }
            }
            Message::Ask { applied, asks } => {
                if self.role != Role::Leader {
                    return;
                }
                for (token, ask) in asks {
                    let (from, commit) = (Some(from), self.raft.commit());
                    let deferred =
                        DeferredQuestion { from, token, ask, applied, commit, since: now };
                    self.answer(now, deferred, out);
                }
            }
            Message::Told(answers) => {
                for (token, seconds) in answers {
                    if self.questions.remove(&token).is_some() {
                        out.event(Event::Told { token, seconds });
                    }
                }
            }
        }
    }

    /// Answers a question as the leader, or defers it until it can be answered.
    fn answer(&mut self, now: Instant, deferred: DeferredQuestion, out: &mut Out<Self>) {
        assert_eq!(self.role, Role::Leader, "only the leader counts down leases");
        // A leader without contact to a quorum may be deposed. Its successor adds an election
        // timeout to every lease, which would not cover later renewals (etcd#15247).
        let early = self.applied < deferred.applied || !self.raft.hears_quorum(now);
        let seconds = match deferred.ask {
            _ if early => None,
            Ask::CaughtUp(id) => Some(i64::from(self.raft.is_caught_up(NodeId(id)))),
            Ask::Renew(_) | Ask::Remaining(_) => {
                let knows_all_grants = self.applied >= deferred.commit;
                self.leases.ask(now, deferred.ask).filter(|left| *left > 0 || knows_all_grants)
            }
        };
        match (seconds, deferred.from) {
            (None, _) => self.deferred.push(deferred),
            (Some(seconds), Some(from)) => {
                self.answers.entry(from).or_default().push((deferred.token, seconds));
            }
            (Some(seconds), None) => {
                if self.questions.remove(&deferred.token).is_some() {
                    out.event(Event::Told { token: deferred.token, seconds });
                }
            }
        }
    }

    fn answer_deferred(&mut self, now: Instant, out: &mut Out<Self>) {
        for deferred in std::mem::take(&mut self.deferred) {
            self.answer(now, deferred, out);
        }
    }

    fn timeout(&mut self, now: Instant, out: &mut Out<Self>) {
        self.raft_step(now, Input::Timeout, out);
        if self.recheck_at.is_some_and(|at| at <= now) {
            self.recheck_at = None;
            self.fail_overdue(now, out);
            self.mark_overdue(now);
        }
    }
}

impl Protocol for Strong {
    type Message = Message;
    type Request = Request;
    type Write = raft::Write;
    type Event = Event;

    fn step(&mut self, now: Instant, input: Input<Self>, out: &mut Out<Self>) {
        match input {
            Input::Received { from, message } => self.received(now, from, message, out),
            Input::Request(request) => self.request(now, request, out),
            Input::Durable(Ticket(ticket)) => {
                self.raft_step(now, Input::Durable(Ticket(ticket)), out);
            }
            Input::Timeout => self.timeout(now, out),
        }
    }

    fn settle(&mut self, now: Instant, out: &mut Out<Self>) {
        self.settle_proposals(now, out);
        self.settle_reads(now, out);
        self.settle_questions(now, out);
        if self.role == Role::Leader {
            // The leader may have contact to a quorum again, which deferred questions wait for.
            self.answer_deferred(now, out);
            for action in self.leases.poll(now) {
                out.event(Event::Act(action));
            }
            self.settle_members(now, out);
        }
        let mut inner = Out::after(out.last_ticket());
        self.raft.settle(now, &mut inner);
        self.handle_output(now, inner, out);
        if self.recheck_at.is_none() && self.is_waiting() {
            self.recheck_at = Some(now + self.retry_after() / 4);
        }
    }

    fn next_timeout(&self) -> Option<Instant> {
        let leases = if self.role == Role::Leader { self.leases.next_timeout() } else { None };
        [self.raft.next_timeout(), leases, self.recheck_at].into_iter().flatten().min()
    }
}
