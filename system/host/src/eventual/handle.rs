//! Requests of clients for single keys of an eventual keyspace.

use super::{
    Answer, Group, Groups, KeyState, Operation, Rule, SerialAnswer, SerialOperation, Value, rule_of,
};
use crate::{Failure, Host};
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_eventual::{Ask, Limit, Question, Request, Told, read};
use quorate_node::GroupId;
use quorate_quorum::{HybridStamp, Refusal};
use quorate_ring::{Owners, hashed};
use quorate_store::{KeyspaceKind, PARTITION_LEVEL};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::sync::oneshot;

/// The most requests of clients that wait for one keyspace.
const MAX_PENDING: usize = 100_000;

/// An eventual keyspace, for its clients. Cheap to clone.
#[derive(Clone)]
pub struct Eventual {
    groups: Arc<Groups>,
    pub(super) group: Arc<Group>,
    /// R and W of requests that do not choose.
    pub(super) quorums: (usize, usize),
    /// All requests are for serial keys.
    pub(super) is_serial: bool,
    /// The rule for concurrent puts; `None` lets the last writer win.
    rule: Option<Rule>,
    /// This member.
    pub(super) me: NodeId,
    /// The level of the cluster, as far as eventual keyspaces depend on it.
    pub(super) level: u32,
}

/// The time of day.
pub fn time_of_day() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

impl Host {
    /// An eventual keyspace, by its group. Requests for keys that this member does not own go to their owners. `None` for any other group.
    pub fn eventual(&self, group: GroupId) -> Option<Eventual> {
        let groups = self.member.services.eventual.clone();
        let catalogue = self.catalogue();
        let keyspace =
            catalogue.keyspaces().get(group.0).filter(|it| it.kind == KeyspaceKind::Eventual)?;
        let level = if keyspace.assigned.is_some() { PARTITION_LEVEL } else { self.level() };
        // The number of replicas may change while a request runs, so the replicas compute a majority themselves.
        let quorum = |setting, size| {
            if setting == 0 && level >= PARTITION_LEVEL { Owners::MAJORITY } else { size }
        };
        let read = quorum(keyspace.settings.read, keyspace.read_quorum());
        let quorums = (read, quorum(keyspace.settings.write, keyspace.write_quorum()));
        let (group, rule, me) = (groups.group(keyspace), rule_of(keyspace), self.member.id);
        Some(Eventual { groups, group, quorums, is_serial: false, rule, me, level })
    }
}

impl Eventual {
    /// The serial keys of the same keyspace. Requests do not choose R and W: each needs a majority.
    pub fn serial(self) -> Eventual {
        Eventual { is_serial: true, ..self }
    }

    /// What the clients of this replica were told of a key, without asking others.
    ///
    /// # Errors
    /// The state cannot be read, or this member does not own the key.
    pub fn local(&self, key: &[u8]) -> Result<Option<KeyState<Value>>, Failure> {
        let (published, key) = (self.group.published.load(), hashed(key));
        let view =
            published.view.as_ref().filter(|_| published.layout.owners_of(&key).contains(self.me));
        read(view.ok_or(Failure::NotServed)?, &key)
            .map_err(|error| Failure::State(error.to_string()))
    }

    /// Begins to read a key, merged from as many replicas as the keyspace or the caller says. `None` if the replica of this member is enough: see
    /// [`Eventual::local`].
    ///
    /// # Errors
    /// Too many requests wait.
    pub fn begin_read(
        &self,
        key: &[u8],
        answers: Option<usize>,
    ) -> Result<Option<Waiting>, Failure> {
        if self.is_serial {
            return self.begin_serial(key, SerialOperation::Read).map(Some);
        }
        let answers = answers.unwrap_or(self.quorums.0);
        let (published, key) = (self.group.published.load(), hashed(key));
        let owners = published.layout.owners_of(&key);
        let is_enough = (answers == 1 || answers == Owners::MAJORITY)
            && owners.is_quorum(answers, |node| node == self.me);
        if is_enough && published.view.is_some() {
            return Ok(None);
        }
        self.begin(None, key.into(), Ask::Read { answers }).map(Some)
    }

    /// Begins an operation on a key. Two unanswered operations on one key may be performed in either order.
    ///
    /// # Errors
    /// Too many requests wait.
    pub fn begin_update(
        &self,
        key: &[u8],
        operation: Operation,
        quorums: (Option<usize>, Option<usize>),
    ) -> Result<Waiting, Failure> {
        if self.is_serial {
            return self.begin_serial(key, SerialOperation::Update(operation));
        }
        let answers = quorums.0.unwrap_or(self.quorums.0);
        let acks = quorums.1.unwrap_or(self.quorums.1);
        let operation = operation.under(self.rule);
        self.begin(None, hashed(key).into(), Ask::Update { operation, answers, acks })
    }

    /// Begins an operation on a serial key. All of them together are linearizable, whichever member takes them.
    ///
    /// # Errors
    /// Too many requests wait.
    pub fn begin_serial(&self, key: &[u8], operation: SerialOperation) -> Result<Waiting, Failure> {
        self.begin(None, hashed(key).into(), Ask::Serial(operation))
    }

    /// Begins a question for an owner of a hashed key, or for the replica on one member.
    pub(super) fn begin(
        &self,
        member: Option<NodeId>,
        key: Bytes,
        ask: Ask,
    ) -> Result<Waiting, Failure> {
        if self.group.pending.load(Ordering::Relaxed) >= MAX_PENDING {
            return Err(Failure::TooManyRequests { limit: MAX_PENDING });
        }
        self.group.pending.fetch_add(1, Ordering::Relaxed);
        let id = self.group.next.fetch_add(1, Ordering::Relaxed);
        let (question, (sender, answer)) = (Question { id, key, ask }, oneshot::channel());
        let request = match member {
            Some(member) => Request::AskNode(member, question),
            None => Request::Ask(question),
        };
        self.groups.ask(self.group.id, request, (id, sender));
        Ok(Waiting(answer))
    }
}

/// A request that has begun.
pub struct Waiting(pub(super) oneshot::Receiver<Told>);

impl Waiting {
    /// The answer of an operation.
    ///
    /// # Errors
    /// Fewer replicas than W have the result on disk in time. It may still spread.
    pub async fn answer(self) -> Result<Answer, Failure> {
        match self.0.await {
            Ok(Told::Answer(answer) | Told::Serial(SerialAnswer::Answer(answer))) => Ok(answer),
            other => Err(failure(other)),
        }
    }

    /// The answer of an operation on a serial key.
    ///
    /// # Errors
    /// Too few replicas answered in time. The operation may still take effect.
    pub async fn serial(self) -> Result<SerialAnswer, Failure> {
        match self.0.await {
            Ok(Told::Serial(answer)) => Ok(answer),
            other => Err(failure(other)),
        }
    }

    /// The state of a key that was read.
    ///
    /// # Errors
    /// Fewer replicas than R answered in time.
    pub async fn state(self) -> Result<Option<KeyState<Value>>, Failure> {
        match self.0.await {
            Ok(Told::State(state)) => Ok(state),
            Ok(Told::Serial(SerialAnswer::Value(value))) => {
                Ok(value.map(|value| KeyState::written(HybridStamp::default(), Some(value))))
            }
            other => Err(failure(other)),
        }
    }
}

/// The failure for an answer that its request did not expect.
pub(super) fn failure(told: Result<Told, oneshot::error::RecvError>) -> Failure {
    match told {
        Ok(Told::Refused(Refusal::Quorum { needed, replicas })) => {
            Failure::TooFewReplicas { needed, replicas }
        }
        Ok(Told::Moved) => Failure::NotServed,
        Ok(Told::Full(Limit::Keys(limit))) => Failure::Full { limit, unit: "keys" },
        Ok(Told::Full(Limit::Bytes(limit))) => Failure::Full { limit, unit: "bytes" },
        Ok(Told::Refused(refusal)) => Failure::State(refusal.to_string()),
        Ok(Told::OtherSort { is_serial }) => Failure::OtherSort { is_serial },
        Ok(_) => Failure::Timeout,
        Err(_) => Failure::Stopped,
    }
}
