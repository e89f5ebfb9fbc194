//! Answers the questions of clients in a causal keyspace, once the replica has what their sessions depend on.

use super::records::Content;
use super::{CausalReplica, KeyState, Node};
use crate::ask::{Ask, Limit, Question, Status, Told};
use crate::page::Page;
use crate::replica::{may_grow, scan_keys};
use crate::storage::read;
use crate::{Operation, Value};
use bytes::Bytes;
use quorate_base::{Instant, Out, Ticket, mutant};
use quorate_causal::Dependencies;
use quorate_clock::{Dot, VectorClock};
use quorate_engine::Engine;
use quorate_quorum::{KeyRange, Refusal, Usage};
use std::collections::VecDeque;

/// A question that waits for the dependencies of its session.
struct Blocked {
    question: Question,
    demanded: Dependencies,
    limits: Usage,
    /// The last round before the question arrived.
    round: u64,
    deadline: Instant,
}

/// An answer that waits until enough replicas have a write on disk.
struct Unconfirmed {
    id: u64,
    told: Told,
    ticket: Ticket,
    /// The write and its W; `None` if the operation changed nothing.
    write: Option<(Dot, usize)>,
    deadline: Instant,
}

/// The questions that a replica works on.
#[derive(Default)]
pub(super) struct Questions {
    blocked: Vec<Blocked>,
    unconfirmed: VecDeque<Unconfirmed>,
    /// Answers that the node has not taken yet.
    pub answers: VecDeque<(u64, Told)>,
}

impl Questions {
    pub fn is_empty(&self) -> bool {
        self.blocked.is_empty() && self.unconfirmed.is_empty() && self.answers.is_empty()
    }

    pub fn wakes(&self) -> Option<Instant> {
        let blocked = self.blocked.iter().map(|blocked| blocked.deadline);
        blocked.chain(self.unconfirmed.front().map(|first| first.deadline)).min()
    }

    /// The last round before the newest blocked question arrived; 0 if there is none.
    pub fn last_round(&self) -> u64 {
        self.blocked.last().map_or(0, |blocked| blocked.round)
    }

    /// True if a client waits until other replicas have its write.
    pub fn awaits_peers(&self) -> bool {
        self.unconfirmed.iter().any(|it| it.write.is_some_and(|(_, acks)| acks > 1))
    }
}

impl<E: Engine> CausalReplica<E> {
    /// Begins to answer a question. [`CausalReplica::next_answer`] returns the answer.
    pub fn ask(&mut self, question: Question, limits: Usage, now: Instant, out: &mut Out<Node<E>>) {
        let Question { id, key, ask } = question;
        let (ask, demanded, deadline) = match ask {
            Ask::InSession { ask, demanded, wait } => (*ask, demanded, now + wait),
            Ask::Status { begins_sync } => {
                if begins_sync {
                    self.begin_sync(now);
                }
                let (is_synced, unreachable) = (self.is_synced(), self.unreachable_peer());
                let status = Status { usage: self.usage(), is_synced, unreachable };
                return self.questions.answers.push_back((id, Told::Status(status)));
            }
            Ask::Page { end, is_serial, .. } if self.serves() => {
                let page = Page::read(&self.store.view(), &KeyRange { start: key, end }, is_serial);
                let told = self.store.checked(page).map_or(Told::Unknown, Told::Page);
                return self.questions.answers.push_back((id, told));
            }
            ask => (ask, Dependencies::default(), now),
        };
        let (question, round) = (Question { id, key, ask }, self.exchange.round);
        if let Some(blocked) =
            self.try_serve(Blocked { question, demanded, limits, round, deadline }, now, out)
        {
            self.questions.blocked.push(blocked);
            self.plan_round(now);
        }
    }

    /// Serves the blocked questions whose dependencies have arrived, and gives the answers whose writes are on enough disks.
    pub(super) fn answer_due(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        for blocked in std::mem::take(&mut self.questions.blocked) {
            let blocked = self.try_serve(blocked, now, out);
            self.questions.blocked.extend(blocked);
        }
        let mut waiting = VecDeque::new();
        for answer in std::mem::take(&mut self.questions.unconfirmed) {
            let is_durable = self.is_durable(answer.ticket);
            if is_durable && answer.write.is_none_or(|(dot, acks)| self.has_quorum(dot, acks)) {
                self.questions.answers.push_back((answer.id, answer.told));
            } else if answer.deadline <= now {
                self.questions.answers.push_back((answer.id, Told::Unknown));
            } else {
                waiting.push_back(answer);
            }
        }
        self.questions.unconfirmed = waiting;
    }

    fn has_quorum(&self, write: Dot, acks: usize) -> bool {
        let peers = self.exchange.peers.values().filter(|peer| peer.acknowledged.contains(write));
        acks == 1 || 1 + peers.count() >= acks.min(self.layout.owners(0).serving().count())
    }

    /// Serves a question, or returns it if it must wait.
    fn try_serve(
        &mut self,
        blocked: Blocked,
        now: Instant,
        out: &mut Out<Node<E>>,
    ) -> Option<Blocked> {
        let (id, writes) = (blocked.question.id, blocked.question.ask.operation().is_some());
        let is_early = self.is_merging() || self.progress.is_unsure_of(&blocked.demanded);
        if is_early && blocked.deadline > now {
            return Some(blocked);
        }
        if !self.serves() || writes && self.is_sealed() {
            self.questions.answers.push_back((id, Told::Moved));
            return None;
        }
        let mut lost = VectorClock::default();
        let is_missing = |(write, _): &(Dot, u64)| {
            let is_lost = self.is_lost(*write, blocked.round);
            if is_lost {
                lost.insert(*write);
            }
            !is_lost
        };
        let missing = self.progress.missing(&blocked.demanded).find(is_missing);
        if let Some((write, applied)) = missing {
            if blocked.deadline > now {
                return Some(blocked);
            } else if !mutant!(CAUSAL_948_OLD_VALUE_AT_DEADLINE) {
                self.questions.answers.push_back((id, Told::Missing { write, applied }));
                return None;
            }
        }
        let Blocked { question: Question { key, ask, .. }, demanded, limits, .. } = blocked;
        let (told, seen, write) = match ask {
            Ask::Update { operation, acks, .. } => {
                self.update(key, (operation, acks), (demanded, limits), now, out)
            }
            ask => {
                let (told, seen) =
                    self.read(key, &ask).unwrap_or((Told::Unknown, Dependencies::default()));
                (told, seen, None)
            }
        };
        if told.is_refusal() {
            self.questions.answers.push_back((id, told));
            return None;
        }
        // An operation that changes nothing may have read a write that is not durable yet.
        let told = Told::InSession { told: Box::new(told), seen, lost };
        if writes && !self.pending.is_empty() && !mutant!(CAUSAL_941_ANSWERED_BEFORE_DISK) {
            let (ticket, deadline) = (out.last_ticket(), now + self.config.timeout);
            self.questions.unconfirmed.push_back(Unconfirmed { id, told, ticket, write, deadline });
        } else {
            self.questions.answers.push_back((id, told));
        }
        None
    }

    /// True if no replica has a write that a token has named before this round. The write was lost with the disk of a removed replica, or never existed.
    fn is_lost(&self, write: Dot, round: u64) -> bool {
        let is_known =
            self.exchange.all_answered_after(round) || mutant!(CAUSAL_949_LOST_WITHOUT_ASKING);
        is_known
            && !self.layout.is_copying()
            && !self.summary.frontier.contains(write)
            && !self.exchange.anywhere().contains(write)
    }

    /// Answers a read from the durable state. `None` if the engine fails.
    fn read(&self, key: Bytes, ask: &Ask) -> Option<(Told, Dependencies)> {
        let (view, mut seen) = (self.store.view(), self.progress.seen());
        let mut add = |key: &[u8], is_stored| {
            seen.merge(&self.store.checked(self.progress.elsewhere(&view, key, is_stored))?);
            Some(())
        };
        let told = match *ask {
            Ask::Read { .. } => {
                let state = self.store.checked(read(&view, &key))?;
                add(&key, state.is_some())?;
                Told::State(state)
            }
            Ask::Scan { most, is_serial } => {
                let range = KeyRange { start: key, end: None };
                let keys = self.store.checked(scan_keys(&view, &range, most, is_serial))?;
                // A scan also shows which keys are absent.
                add(&[], false)?;
                keys.iter().try_for_each(|(key, _)| add(key, true))?;
                Told::Keys(keys)
            }
            _ => Told::OtherSort { is_serial: false },
        };
        Some((told, seen))
    }

    /// Performs an operation on the newest state of a key. Returns the answer, what the session has seen, and the write with its W.
    fn update(
        &mut self,
        key: Bytes,
        (operation, acks): (Operation, usize),
        (mut elsewhere, limits): (Dependencies, Usage),
        now: Instant,
        out: &mut Out<Node<E>>,
    ) -> (Told, Dependencies, Option<(Dot, usize)>) {
        let (known, time) = (self.stored(&key), self.time_of_day(now));
        let exists = known.state.as_ref().and_then(|it| it.value(time)?.kind(time)).is_some();
        if let Some(refusal) = self.refusal(&operation, acks, exists, limits) {
            return (refusal, Dependencies::default(), None);
        }
        let actor = self.actor();
        let stamp = self.next_stamp(actor, now);
        let (delta, answer) =
            KeyState::<Value>::update(known.state.as_ref(), &operation, actor, stamp, time);
        let mut seen =
            if operation.is_blind() { Dependencies::default() } else { known.elsewhere.clone() };
        let Some(delta) = delta else {
            let heads =
                self.summary.frontier.newest().filter(|it| !self.marks.covered.contains(*it));
            seen.merge(&self.progress.depending_on(heads));
            return (Told::Answer(answer), seen, None);
        };
        elsewhere.replace(self.progress.keyspace, VectorClock::default());
        elsewhere.merge(&seen);
        let dot = self.make(key, stamp, (known, Content { delta, elsewhere }), now, out);
        seen.merge(&self.progress.depending_on([dot].into_iter()));
        (Told::Answer(answer), seen, Some((dot, acks)))
    }

    /// The answer to an operation that this replica must not perform.
    fn refusal(
        &self,
        operation: &Operation,
        acks: usize,
        exists: bool,
        limits: Usage,
    ) -> Option<Told> {
        let (usage, replicas) = (self.summary.usage, self.layout.current.copies());
        let is_reached = |used, limit| limit > 0 && used >= limit && may_grow(operation.unruled());
        if acks == 0 || acks > replicas {
            Some(Told::Refused(Refusal::Quorum { needed: acks, replicas }))
        } else if is_reached(usage.bytes, limits.bytes) {
            Some(Told::Full(Limit::Bytes(limits.bytes)))
        } else {
            (!exists && is_reached(usage.keys, limits.keys))
                .then_some(Told::Full(Limit::Keys(limits.keys)))
        }
    }
}
