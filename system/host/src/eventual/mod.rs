//! Eventual keyspaces: replicas without a leader, each with a node of `quorate-quorum`.
//!
//! One thread runs the nodes of all eventual keyspaces ([`thread`]). It is not the core, because a node reads the keys that it merges, and a slow disk
//! must not delay consensus. The nodes write to the log of the member, where each group has a journal instead of a consensus log: the terms of its
//! entries are 0. The entries stay in the log until the state engine has their effects on disk.
//!
//! Reads of one replica do not need the thread: everything that a client was told is in the newest view.

mod journal;
mod rule;
mod sweep;
mod sync;
mod thread;

pub(crate) use journal::{Journals, read_journals};
pub use quorate_eventual::{
    Answer, ExpireIf, Expiry, Kind, MAX_REPLICAS, OnlyIf, Operation, Refusal, SerialAnswer,
    SerialOperation, Value,
};
pub use quorate_quorum::KeyState;
pub use rule::{Context, MAX_SIBLINGS, OperationId, Rule, rule_of};
pub(crate) use thread::Thread;

use crate::{Failure, Host};
use arc_swap::ArcSwap;
use bytes::Bytes;
use quorate_base::{Input, NodeId, Ticket};
use quorate_eventual::{Ask, Message, Question, Request, Told, read, read_all};
use quorate_node::GroupId;
use quorate_quorum::{HybridStamp, KeyRange};
use quorate_ring::Position;
use quorate_storage::engine::{Generations, LsmEngine, Options, Resources, View};
use quorate_storage::{DataDir, WITHOUT_ITS_DATA};
use quorate_store::Engine;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, RwLock};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::sync::{Notify, oneshot};

/// A replica of an eventual keyspace.
pub type Replica = quorate_eventual::Replica<LsmEngine>;

/// The most requests of clients that wait for one keyspace.
const MAX_PENDING: usize = 100_000;

/// What clients and the thread share of one keyspace.
struct Group {
    id: GroupId,
    /// The newest durable state of this replica; `None` if other members keep the keyspace.
    view: Option<ArcSwap<View>>,
    /// Requests that wait for their outcome; `None` once the group is closed.
    pending: Mutex<Option<BTreeMap<u64, oneshot::Sender<Told>>>>,
    next: AtomicU64,
}

/// A group on its way to the thread.
struct Opened {
    group: Arc<Group>,
    engine: LsmEngine,
    /// The number of the last write that the engine has.
    applied: u64,
    /// The writes of the journal that the engine lacks.
    tail: Vec<Bytes>,
    /// The number of the last write in the journal.
    last: u64,
    /// The engine's directory.
    generations: Generations,
}

impl Group {
    fn new(id: GroupId, view: Option<View>) -> Arc<Group> {
        let (pending, next) = (Mutex::new(Some(BTreeMap::new())), AtomicU64::new(1));
        Arc::new(Group { id, view: view.map(ArcSwap::from_pointee), pending, next })
    }

    /// Ends all requests. Nobody knows whether their writes will spread.
    fn close(&self) {
        self.pending.lock().expect("no holder of this lock panics").take();
    }
}

/// What the thread has to do.
#[derive(Default)]
struct Work {
    inputs: BTreeMap<GroupId, Vec<Input<Replica>>>,
    opened: Vec<Opened>,
    closed: Vec<GroupId>,
    /// Groups whose journals keep old segments of the log.
    trims: BTreeSet<GroupId>,
    /// Whoever waits until all replicas of a group are compared.
    syncs: Vec<(GroupId, Synced)>,
    stop: bool,
}

/// Learns when all replicas are compared, or which of them stopped answering.
type Synced = oneshot::Sender<Result<(), NodeId>>;

impl Work {
    fn is_empty(&self) -> bool {
        let Work { inputs, opened, closed, trims, syncs, stop } = self;
        let has_groups = !(opened.is_empty() && closed.is_empty() && trims.is_empty());
        !(has_groups || *stop) && inputs.is_empty() && syncs.is_empty()
    }
}

/// The eventual keyspaces that this member keeps, and those that its clients use.
#[derive(Default)]
pub struct Groups {
    open: RwLock<BTreeMap<GroupId, Arc<Group>>>,
    /// Keyspaces of other members, from the first request of a client on.
    called: RwLock<BTreeMap<GroupId, Arc<Group>>>,
    work: Mutex<Work>,
    wake: Notify,
}

impl Groups {
    fn give(&self, change: impl FnOnce(&mut Work)) {
        let mut work = self.work.lock().expect("no holder of this lock panics");
        let was_empty = work.is_empty();
        change(&mut work);
        drop(work);
        if was_empty {
            self.wake.notify_one();
        }
    }

    fn take(&self) -> Work {
        std::mem::take(&mut *self.work.lock().expect("no holder of this lock panics"))
    }

    fn get(&self, id: GroupId) -> Option<Arc<Group>> {
        self.open.read().expect("no holder of this lock panics").get(&id).cloned()
    }

    /// A keyspace that other members keep.
    fn call(&self, id: GroupId) -> Arc<Group> {
        if let Some(group) = self.called(id) {
            return group;
        }
        let mut called = self.called.write().expect("no holder of this lock panics");
        called.entry(id).or_insert_with(|| Group::new(id, None)).clone()
    }

    fn called(&self, id: GroupId) -> Option<Arc<Group>> {
        self.called.read().expect("no holder of this lock panics").get(&id).cloned()
    }

    /// Ends the requests to a keyspace of other members that was deleted.
    fn forget(&self, id: GroupId) {
        let group = self.called.write().expect("no holder of this lock panics").remove(&id);
        group.iter().for_each(|group| group.close());
    }

    /// The ids of the groups that this member keeps.
    pub fn ids(&self) -> Vec<GroupId> {
        self.open.read().expect("no holder of this lock panics").keys().copied().collect()
    }

    /// Opens a group with the state in its directory. `tail` has the writes of the journal, and `first` the number of the first one.
    ///
    /// # Errors
    /// A sentence for the operator.
    pub fn open(
        &self,
        id: GroupId,
        path: &Path,
        resources: &Resources,
        (first, tail): (u64, Vec<Bytes>),
    ) -> Result<(), String> {
        let say = |error: &dyn std::fmt::Display| format!("the state of {id}: {error}");
        let generations =
            Generations::open_with(path, Options::small(), resources).map_err(|e| say(&e))?;
        let mut engine = generations.open_current().map_err(|e| say(&e))?;
        let applied = engine.mark();
        let view = engine.publish(applied).map_err(|e| say(&e))?;
        let last = (first + tail.len() as u64).saturating_sub(1).max(applied);
        if first > applied + 1 {
            return Err(format!(
                "the journal of {id} begins with write {first}, but the state ends with {applied}: {WITHOUT_ITS_DATA}"
            ));
        }
        // The engine has the first ones already.
        let known = (applied + 1).saturating_sub(first) as usize;
        let tail = tail.into_iter().skip(known).collect();
        let group = Group::new(id, Some(view));
        self.open.write().expect("no holder of this lock panics").insert(id, group.clone());
        let opened = Opened { group, engine, applied, tail, last, generations };
        self.give(|work| work.opened.push(opened));
        Ok(())
    }

    /// Opens all groups that the log has.
    ///
    /// # Errors
    /// A sentence for the operator.
    pub fn open_all(
        &self,
        journals: Journals,
        directory: &DataDir,
        resources: &Resources,
    ) -> Result<(), String> {
        for (id, journal) in journals {
            let path = directory.create_group(id.0).map_err(|error| error.to_string())?;
            self.open(id, &path, resources, journal)?;
        }
        Ok(())
    }

    /// Ends the work of a group. [`crate::catalogue::CatalogueSignal::ended`] follows.
    pub fn close(&self, id: GroupId) {
        let group = self.open.write().expect("no holder of this lock panics").remove(&id);
        group.iter().for_each(|group| group.close());
        self.give(|work| work.closed.push(id));
    }

    /// These writes are durable, and those before them.
    pub fn durable(&self, writes: Vec<(GroupId, Ticket)>) {
        if !writes.is_empty() {
            self.give(|work| {
                for (group, ticket) in writes {
                    work.inputs.entry(group).or_default().push(Input::Durable(ticket));
                }
            });
        }
    }

    /// Asks a group to free its journal. False if it is not an eventual keyspace.
    pub fn trim(&self, id: GroupId) -> bool {
        let is_open = self.get(id).is_some();
        if is_open {
            self.give(|work| {
                work.trims.insert(id);
            });
        }
        is_open
    }

    /// Passes messages of another member to the groups.
    pub fn receive(&self, from: NodeId, messages: Vec<(GroupId, Message)>) {
        self.give(|work| {
            for (group, message) in messages {
                work.inputs.entry(group).or_default().push(Input::Received { from, message });
            }
        });
    }

    /// Asks the thread to end.
    pub fn stop(&self) {
        for groups in [&self.open, &self.called] {
            let groups = groups.read().expect("no holder of this lock panics");
            groups.values().for_each(|group| group.close());
        }
        self.give(|work| work.stop = true);
    }
}

/// An eventual keyspace, for its clients. Cheap to clone.
#[derive(Clone)]
pub struct Eventual {
    groups: Arc<Groups>,
    group: Arc<Group>,
    /// R and W of requests that do not choose.
    quorums: (usize, usize),
    /// All requests are for serial keys.
    is_serial: bool,
    /// The rule for concurrent puts; `None` lets the last writer win.
    rule: Option<Rule>,
}

/// The time of day.
pub fn time_of_day() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

/// The key as the replicas have it: behind a hash, so that comparisons and scans divide all keys evenly.
fn hashed(key: &[u8]) -> Bytes {
    [&Position::of(key).0.to_be_bytes()[..], key].concat().into()
}

impl Host {
    /// An eventual keyspace, by its group. If this member has no replica, it passes requests on to one that has. `None` while the replica opens.
    pub fn eventual(&self, group: GroupId) -> Option<Eventual> {
        let groups = self.member.services.eventual.clone();
        let catalogue = self.catalogue();
        let keyspace = catalogue.keyspaces().get(group.0)?;
        let found = match keyspace.members.contains(&self.member_id()) {
            true => groups.get(group)?,
            false => groups.call(group),
        };
        let quorums = (keyspace.read_quorum(), keyspace.write_quorum());
        Some(Eventual { groups, group: found, quorums, is_serial: false, rule: rule_of(keyspace) })
    }
}

/// The keys that one request to another member returns at most.
const SCANNED: usize = 1_000;

impl Eventual {
    /// The serial keys of the same keyspace. Requests do not choose R and W: each needs a majority.
    pub fn serial(self) -> Eventual {
        Eventual { is_serial: true, ..self }
    }

    /// What the clients of this replica were told of a key, without asking others.
    ///
    /// # Errors
    /// The state cannot be read, or this member has no replica.
    pub fn local(&self, key: &[u8]) -> Result<Option<KeyState<Value>>, Failure> {
        let view = self.group.view.as_ref().ok_or(Failure::Stopped)?.load();
        read(&**view, &hashed(key)).map_err(|error| Failure::State(error.to_string()))
    }

    /// Begins to read a key, merged from as many replicas as the keyspace or the caller says. `None` if the replica of this member is enough: see
    /// [`Eventual::local`].
    ///
    /// # Errors
    /// Too many requests wait, or this member stops to keep the keyspace.
    pub fn begin_read(
        &self,
        key: &[u8],
        answers: Option<usize>,
    ) -> Result<Option<Waiting>, Failure> {
        if self.is_serial {
            return self.begin_serial(key, SerialOperation::Read).map(Some);
        }
        let answers = answers.unwrap_or(self.quorums.0);
        if answers == 1 && self.group.view.is_some() {
            return Ok(None);
        }
        self.begin(hashed(key), Ask::Read { answers }).map(Some)
    }

    /// Begins an operation on a key. Operations that begin one after the other are performed in this order.
    ///
    /// # Errors
    /// Too many requests wait, or this member stops to keep the keyspace.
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
        self.begin(hashed(key), Ask::Update { operation, answers, acks })
    }

    /// Begins an operation on a serial key. All of them together are linearizable, whichever member takes them.
    ///
    /// # Errors
    /// Too many requests wait, or this member stops to keep the keyspace.
    pub fn begin_serial(&self, key: &[u8], operation: SerialOperation) -> Result<Waiting, Failure> {
        self.begin(hashed(key), Ask::Serial(operation))
    }

    /// Compares all replicas with each other, and repairs them. Returns when they are equal, or the member that stopped answering.
    ///
    /// # Errors
    /// This member stops to keep the keyspace.
    pub async fn sync(&self) -> Result<Result<(), NodeId>, Failure> {
        let (sender, synced) = oneshot::channel();
        self.groups.give(|work| work.syncs.push((self.group.id, sender)));
        synced.await.map_err(|_| Failure::Stopped)
    }

    /// The keys of one replica in the order of their hashes: at least `most` of those from a cursor on, and all with the last hash among them. The
    /// next cursor is 0 at the end.
    ///
    /// # Errors
    /// The state cannot be read, or no replica answers in time.
    pub async fn scan(
        &self,
        cursor: u64,
        most: usize,
        now: Duration,
        mut visit: impl FnMut(Bytes, Cow<'_, Value>),
    ) -> Result<u64, Failure> {
        let start = u32::try_from(cursor).unwrap_or(u32::MAX).to_be_bytes();
        let mut start = Bytes::copy_from_slice(&start);
        let (mut seen, mut last) = (0, None);
        // Returns the next cursor if these are enough keys.
        let mut take = |key: &Bytes, state: &KeyState<Value>| {
            let hash = u32::from_be_bytes(key[..4].try_into().expect("a hash"));
            if seen >= most && last != Some(hash) {
                return Some(u64::from(hash));
            }
            (seen, last) = (seen + 1, Some(hash));
            if let Some(value) = state.value(now) {
                visit(key.slice(4..), value);
            }
            None
        };
        if let Some(view) = &self.group.view {
            let range = KeyRange { start, end: None };
            for pair in read_all(&*view.load_full(), &range, self.is_serial) {
                let (key, state) = pair.map_err(|error| Failure::State(error.to_string()))?;
                if let Some(next) = take(&key, &state) {
                    return Ok(next);
                }
            }
            return Ok(0);
        }
        loop {
            let most = most.saturating_add(1).min(SCANNED);
            let scan = Ask::Scan { most, is_serial: self.is_serial };
            let keys = self.begin(start, scan)?.keys().await?;
            let Some((last, _)) = keys.last() else { return Ok(0) };
            start = [&last[..], &[0]].concat().into();
            if let Some(next) = keys.iter().find_map(|(key, state)| take(key, state)) {
                return Ok(next);
            }
        }
    }

    fn begin(&self, key: Bytes, ask: Ask) -> Result<Waiting, Failure> {
        let id = self.group.next.fetch_add(1, Ordering::Relaxed);
        let (sender, answer) = oneshot::channel();
        {
            let mut pending = self.group.pending.lock().expect("no holder of this lock panics");
            let pending = pending.as_mut().ok_or(Failure::Stopped)?;
            if pending.len() >= MAX_PENDING {
                return Err(Failure::TooManyRequests { limit: MAX_PENDING });
            }
            pending.insert(id, sender);
        }
        let input = Input::Request(Request::Ask(Question { id, key, ask }));
        let group = self.group.id;
        self.groups.give(|work| work.inputs.entry(group).or_default().push(input));
        Ok(Waiting(answer))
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

    async fn keys(self) -> Result<Vec<(Bytes, KeyState<Value>)>, Failure> {
        match self.0.await {
            Ok(Told::Keys(keys)) => Ok(keys),
            other => Err(failure(other)),
        }
    }
}

fn failure(told: Result<Told, oneshot::error::RecvError>) -> Failure {
    match told {
        Ok(Told::Refused(refusal)) => Failure::State(refusal.to_string()),
        Ok(Told::OtherSort { is_serial }) => Failure::OtherSort { is_serial },
        Ok(_) => Failure::Timeout,
        Err(_) => Failure::Stopped,
    }
}
