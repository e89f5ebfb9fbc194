//! Requests of clients to an eventual keyspace. This file has those for single keys; `replicas/` runs the keyspace.

mod rule;
mod whole;

pub use quorate_eventual::{
    Answer, ExpireIf, Expiry, Kind, MAX_REPLICAS, OnlyIf, Operation, Refusal, SerialAnswer,
    SerialOperation, Value,
};
pub use quorate_quorum::{KeyState, Usage};
pub use rule::{Context, MAX_SIBLINGS, OperationId, Rule, rule_of};

use crate::replicas::{Group, Replicas};
use crate::{Failure, Host};
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_eventual::{Ask, Limit, Question, Request, Told, read};
use quorate_node::GroupId;
use quorate_quorum::HybridStamp;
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
    replicas: Arc<Replicas>,
    group: Arc<Group>,
    /// R and W of requests that do not choose.
    quorums: (usize, usize),
    /// All requests are for serial keys.
    is_serial: bool,
    /// The rule for concurrent puts; `None` lets the last writer win.
    rule: Option<Rule>,
    /// This member.
    me: NodeId,
    /// The level of the cluster, as far as eventual keyspaces depend on it.
    level: u32,
}

/// The time of day.
pub fn time_of_day() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

impl Host {
    /// An eventual keyspace, by its group. Requests for keys that this member does not own go to their owners. `None` for any other group.
    pub fn eventual(&self, group: GroupId) -> Option<Eventual> {
        let replicas = self.member.services.replicas.clone();
        let catalogue = self.catalogue();
        let keyspace =
            catalogue.keyspaces().get(group.0).filter(|it| it.kind == KeyspaceKind::Eventual)?;
        let level = if keyspace.assigned.is_some() { PARTITION_LEVEL } else { self.level() };
        // The number of replicas may change while a request runs, so the replicas compute a majority themselves.
        let quorum = |setting, size| {
            if keyspace.fixed_quorum(setting).is_none() && level >= PARTITION_LEVEL {
                Owners::MAJORITY
            } else {
                size
            }
        };
        let read = quorum(keyspace.settings.read, keyspace.read_quorum());
        let quorums = (read, quorum(keyspace.settings.write, keyspace.write_quorum()));
        let (group, rule, me) = (replicas.group(keyspace), rule_of(keyspace), self.member.id);
        Some(Eventual { replicas, group, quorums, is_serial: false, rule, me, level })
    }
}

impl Eventual {
    /// The serial keys of the same keyspace. Requests do not choose R and W: each needs a majority.
    pub fn serial(self) -> Eventual {
        Eventual { is_serial: true, ..self }
    }

    /// Begins to read a key, merged from as many replicas as the keyspace or the caller says.
    ///
    /// # Errors
    /// Too many requests wait.
    pub fn begin_read(&self, key: &[u8], answers: Option<usize>) -> Result<Reading, Failure> {
        if self.is_serial {
            return self.begin_serial(key, SerialOperation::Read).map(Reading::Asked);
        }
        let answers = answers.unwrap_or(self.quorums.0);
        let (published, key) = (self.group.published.load(), hashed(key));
        let owners = published.layout.owners_of(&key);
        let is_enough = (answers == 1 || answers == Owners::MAJORITY)
            && owners.is_quorum(answers, |node| node == self.me);
        if let Some(view) = published.view.as_ref().filter(|_| is_enough) {
            return read(view, &key)
                .map(Reading::Local)
                .map_err(|error| Failure::State(error.to_string()));
        }
        self.begin(None, key.into(), Ask::Read { answers }).map(Reading::Asked)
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
    fn begin(&self, member: Option<NodeId>, key: Bytes, ask: Ask) -> Result<Waiting, Failure> {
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
        self.replicas.ask(self.group.id, request, (id, sender));
        Ok(Waiting(answer))
    }
}

/// A read that has begun.
#[allow(clippy::large_enum_variant)] // A box would cost each local read an allocation.
pub enum Reading {
    /// The replica of this member was enough.
    Local(Option<KeyState<Value>>),
    /// Other replicas are asked.
    Asked(Waiting),
}

impl Reading {
    /// The state of the key.
    ///
    /// # Errors
    /// As [`Waiting::state`].
    pub async fn state(self) -> Result<Option<KeyState<Value>>, Failure> {
        match self {
            Reading::Local(state) => Ok(state),
            Reading::Asked(waiting) => waiting.state().await,
        }
    }
}

/// A request that has begun.
pub struct Waiting(oneshot::Receiver<Told>);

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
fn failure(told: Result<Told, oneshot::error::RecvError>) -> Failure {
    match told {
        Ok(Told::Refused(quorate_quorum::Refusal::Quorum { needed, replicas })) => {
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
