//! Requests of clients to an eventual or a causal keyspace. This file has those for single keys; `replicas/` runs the keyspace.

mod rule;
mod scan;
mod whole;

pub use quorate_env::time_of_day;
pub use quorate_eventual::{
    Answer, ExpireIf, Expiry, Kind, MAX_REPLICAS, OnlyIf, Operation, Refusal, SerialAnswer,
    SerialOperation, Value,
};
pub use quorate_quorum::{KeyState, Usage};
pub use rule::{Context, MAX_SIBLINGS, OperationId, Rule, rule_of};
pub use whole::Gaps;

use crate::full_disks::FullDisks;
use crate::replicas::{Group, Published, Replicas};
use crate::{Failure, Host, SharedSession};
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_causal::Access;
use quorate_eventual::{Ask, Limit, Question, Request, Told, read};
use quorate_node::GroupId;
use quorate_quorum::HybridStamp;
use quorate_ring::{Owners, hashed};
use quorate_store::PARTITION_LEVEL;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::sync::oneshot;

/// The most requests of clients that wait for one keyspace.
const MAX_PENDING: usize = 100_000;

/// An eventual or a causal keyspace, for its clients. Cheap to clone.
#[derive(Clone)]
pub struct Eventual {
    replicas: Arc<Replicas>,
    group: Arc<Group>,
    full_disks: Arc<FullDisks>,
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
    /// The session of all requests; `None` in an eventual keyspace.
    session: Option<SharedSession>,
    /// Scans compare as many replicas as reads.
    scans_compare: bool,
    /// The state that all scans show.
    pinned: Option<Arc<Published>>,
    /// The cut that exports show; 0 for none.
    cut: u64,
}

impl Host {
    /// An eventual or a causal keyspace, by its group. Requests for keys that this member does not own go to their owners. `None` for any other group.
    pub fn eventual(&self, group: GroupId) -> Option<Eventual> {
        let replicas = self.member.services.replicas.clone();
        let catalogue = self.catalogue();
        let keyspace = catalogue.keyspaces().get(group.0).filter(|it| it.kind.is_leaderless())?;
        let is_causal = keyspace.kind.keeps_causal_order();
        let level = if keyspace.assigned.is_some() { PARTITION_LEVEL } else { self.level() };
        // The number of replicas may change while a request runs, so the replicas compute a majority themselves.
        let quorum = |setting, size| {
            if !is_causal && keyspace.fixed_quorum(setting).is_none() && level >= PARTITION_LEVEL {
                Owners::MAJORITY
            } else {
                size
            }
        };
        let read = quorum(keyspace.settings.read, keyspace.read_quorum());
        let quorums = (read, quorum(keyspace.settings.write, keyspace.write_quorum()));
        let (group, rule, me) = (replicas.group(keyspace), rule_of(keyspace), self.member.id);
        let session = is_causal.then(|| SharedSession::new(self.history_id()));
        Some(Eventual {
            replicas,
            group,
            full_disks: self.member.services.full_disks.clone(),
            quorums,
            is_serial: false,
            rule,
            me,
            level,
            session,
            scans_compare: false,
            pinned: None,
            cut: 0,
        })
    }
}

impl Eventual {
    /// The serial keys of the same keyspace. Requests do not choose R and W: each needs a majority.
    pub fn serial(self) -> Eventual {
        Eventual { is_serial: true, ..self }
    }

    /// The same keyspace in a client's session. An eventual keyspace neither waits for a session nor adds to it.
    #[must_use]
    pub fn in_session(self, session: &SharedSession) -> Eventual {
        Eventual { session: self.session.as_ref().map(|_| session.clone()), ..self }
    }

    /// The session of the requests to a causal keyspace.
    pub fn session(&self) -> Option<&SharedSession> {
        self.session.as_ref()
    }

    /// True if requests may begin before earlier ones have ended. Serial keys and routed requests of a session could change their order.
    pub fn may_pipeline(&self) -> bool {
        let is_local = |it: &Published| it.progress.is_some() && !it.layout.is_copying();
        !self.is_serial && (self.session.is_none() || is_local(&self.group.published.load()))
    }

    /// True if this member's causal replica has everything that the session depends on.
    fn shows_session(&self, published: &Published) -> bool {
        let both = published.progress.as_ref().zip(self.session.as_ref());
        both.is_some_and(|(progress, session)| progress.satisfies(&session.lock()))
    }

    /// Records in the session that it has read a key from this member's causal replica.
    fn observe(&self, published: &Published, key: &[u8], is_stored: bool) -> Result<(), Failure> {
        let (Some(session), Published { view: Some(view), progress: Some(progress), .. }) =
            (&self.session, published)
        else {
            return Ok(());
        };
        progress.observe(&mut session.lock(), view, (key, is_stored)).map_err(unreadable)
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
        let is_enough = match self.session {
            Some(_) => self.shows_session(&published),
            None => {
                (answers == 1 || answers == Owners::MAJORITY)
                    && owners.is_quorum(answers, |node| node == self.me)
            }
        };
        if let Some(view) = published.view.as_ref().filter(|_| is_enough) {
            let state = read(view, &key).map_err(unreadable)?;
            self.observe(&published, &key, state.is_some())?;
            return Ok(Reading::Local(state));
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
    fn begin(&self, member: Option<NodeId>, key: Bytes, mut ask: Ask) -> Result<Waiting, Failure> {
        if self.group.pending.load(Ordering::Relaxed) >= MAX_PENDING {
            return Err(Failure::TooManyRequests { limit: MAX_PENDING });
        }
        if ask.may_grow() {
            let owns = |node| self.group.published.load().layout.owners_of(&key).contains(node);
            self.full_disks.check(owns)?;
        }
        self.group.pending.fetch_add(1, Ordering::Relaxed);
        let session = self.session.clone().filter(|_| member.is_none());
        if let Some(shared) = &session {
            let mut session = shared.lock();
            self.replicas.shorten(session.dependencies_mut());
            ask = ask.in_session(&session, shared.wait);
        }
        let session = session.map(|session| (session, self.group.id, ask.accesses()));
        let id = self.group.next.fetch_add(1, Ordering::Relaxed);
        let (question, (sender, answer)) = (Question { id, key, ask }, oneshot::channel());
        let request = match member {
            Some(member) => Request::AskNode(member, question),
            None => Request::Ask(question),
        };
        self.replicas.ask(self.group.id, request, (id, sender));
        Ok(Waiting { answer, session })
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
pub struct Waiting {
    answer: oneshot::Receiver<Told>,
    /// The session that records the answer of a causal keyspace.
    session: Option<(SharedSession, GroupId, &'static [Access])>,
}

impl Waiting {
    /// The answer of the replica, after the session has recorded it.
    async fn told(self) -> Result<Told, Failure> {
        match (self.answer.await.map_err(|_| Failure::Stopped)?, self.session) {
            (Told::Missing { write, applied }, _) => {
                Err(Failure::MissingWrite { actor: write.node.0, needed: write.counter, applied })
            }
            (told, Some((session, group, accesses))) => {
                Ok(told.observed(&mut session.lock(), group.0, accesses))
            }
            (told, None) => Ok(told),
        }
    }

    /// The answer of an operation.
    ///
    /// # Errors
    /// Fewer replicas than W have the result on disk in time. It may still spread.
    pub async fn answer(self) -> Result<Answer, Failure> {
        match self.told().await? {
            Told::Answer(answer) | Told::Serial(SerialAnswer::Answer(answer)) => Ok(answer),
            other => Err(failure(other)),
        }
    }

    /// The answer of an operation on a serial key.
    ///
    /// # Errors
    /// Too few replicas answered in time. The operation may still take effect.
    pub async fn serial(self) -> Result<SerialAnswer, Failure> {
        match self.told().await? {
            Told::Serial(answer) => Ok(answer),
            other => Err(failure(other)),
        }
    }

    /// The state of a key that was read.
    ///
    /// # Errors
    /// Fewer replicas than R answered in time.
    pub async fn state(self) -> Result<Option<KeyState<Value>>, Failure> {
        match self.told().await? {
            Told::State(state) => Ok(state),
            Told::Serial(SerialAnswer::Value(value)) => {
                Ok(value.map(|value| KeyState::written(HybridStamp::default(), Some(value))))
            }
            other => Err(failure(other)),
        }
    }
}

/// The failure for an answer that its request did not expect.
fn failure(told: Told) -> Failure {
    match told {
        Told::Refused(quorate_quorum::Refusal::Quorum { needed, replicas }) => {
            Failure::TooFewReplicas { needed, replicas }
        }
        Told::Moved => Failure::NotServed,
        Told::Full(Limit::Keys(limit)) => Failure::Full { limit, unit: "keys" },
        Told::Full(Limit::Bytes(limit)) => Failure::Full { limit, unit: "bytes" },
        Told::Refused(refusal) => Failure::State(refusal.to_string()),
        Told::OtherSort { is_serial } => Failure::OtherSort { is_serial },
        _ => Failure::Timeout,
    }
}

fn unreadable(error: impl ToString) -> Failure {
    Failure::State(error.to_string())
}
