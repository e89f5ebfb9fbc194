//! The groups of a member: what its threads share about each of them.

pub mod applier;
pub mod apply;
mod small;

use crate::View;
use crate::cut::PinnedViews;
use crate::event_buffer::EventBuffer;
use crate::inbox::Inbox;
use crate::lease_queries::LeaseQueries;
use crate::pending::Pending;
use crate::quarantine::Quarantine;
use crate::read_barrier::ReadBarrier;
use crate::shared::Services;
use crate::status::StatusBoard;
use applier::GroupApplier;
use apply::ApplyQueue;
use arc_swap::ArcSwap;
use quorate_base::Input;
use quorate_env::Instant;
use quorate_node::{GroupId, Request, Tagged};
use quorate_raft::{LogId, Membership, Restored};
use quorate_storage::DurableState;
use quorate_storage::engine::{Generations, LsmEngine, Options, Resources};
use quorate_store::{Applier, EngineError, Fingerprints};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, RwLock};
use std::time::Duration;
use tokio::sync::{oneshot, watch};

/// Writes of this member's clients that may wait for their outcomes at once (contract item 35).
pub const MAX_PENDING: usize = 5_000;

/// One group on this member. All threads of the member use it.
pub struct Group {
    /// Its id.
    pub id: GroupId,
    /// The inbox of the core.
    pub inbox: Arc<Inbox>,
    /// The queue of the thread that applies its entries.
    pub apply: Arc<ApplyQueue>,
    /// The newest view.
    pub view: Arc<ArcSwap<View>>,
    /// The views at cuts.
    pub pins: PinnedViews,
    /// Commands of this member's clients that wait for their responses.
    pub pending: Pending,
    /// Questions about leases that wait for the leader.
    pub queries: LeaseQueries,
    /// The state of consensus.
    pub board: StatusBoard,
    /// Reads that wait until an index is applied.
    pub barrier: ReadBarrier,
    /// Recent events, encoded for watchers.
    pub feed: Arc<EventBuffer>,
    /// The newest fingerprints of the state, for comparison with other members.
    pub fingerprints: Arc<Mutex<Fingerprints>>,
    /// The revision of the newest view.
    pub revision: watch::Sender<i64>,
    /// Signals each new view of a shard.
    pub shard_changes: watch::Sender<()>,
    /// The revision up to which compaction has removed old versions.
    pub swept: watch::Sender<i64>,
    /// The state is durable up to this log index.
    pub synced: AtomicU64,
    /// The generations of the state on disk.
    pub generations: Mutex<Generations>,
    /// Whether this member's state of the group is known to be wrong.
    pub quarantine: Quarantine,
    /// True once the group is gone from this member: nothing is answered any more.
    pub closed: watch::Sender<bool>,
}

impl Group {
    /// Sends the core a request for this group.
    pub fn request(&self, body: Request) {
        self.inbox.request(self.id, body);
    }

    /// The same for a request that a client waits for. The caller may run the core's turn, so it must hold no lock.
    pub fn request_at_once(&self, body: Request) {
        self.inbox.deliver([Input::Request(Tagged { group: self.id, body })]);
    }

    /// The same without waking the core, which reads the request at its next turn: at the latest at its next deadline.
    pub fn request_quietly(&self, body: Request) {
        self.inbox.request_quietly(self.id, body);
    }

    /// Asks for a read index that nobody waits for. The barrier takes note of it.
    pub fn refresh(&self) {
        self.inbox.read(self.id, oneshot::channel().0);
    }

    /// Ends all waiting requests of local clients whose time is over.
    pub fn expire(&self, now: Instant, patience: Duration) -> usize {
        let failure = self.board.why_no_answer();
        let overdue = self.pending.expire(now, patience, &failure);
        let count = overdue.len();
        overdue.into_iter().for_each(|seq| self.request(Request::Forget { seq }));
        self.barrier.expire(now, patience, &failure);
        count
    }
}

/// The open groups of a member.
#[derive(Default)]
pub struct Groups {
    open: RwLock<BTreeMap<GroupId, Arc<Group>>>,
}

impl Groups {
    /// The group with this id, if it is open.
    pub fn get(&self, id: GroupId) -> Option<Arc<Group>> {
        self.open.read().expect("no holder of this lock panics").get(&id).cloned()
    }

    /// All open groups.
    pub fn all(&self) -> Vec<Arc<Group>> {
        self.open.read().expect("no holder of this lock panics").values().cloned().collect()
    }

    /// Adds a group.
    pub fn insert(&self, group: Arc<Group>) {
        let known =
            self.open.write().expect("no holder of this lock panics").insert(group.id, group);
        assert!(known.is_none(), "a group is opened once");
    }

    /// Removes a group. Those who use it still have it.
    pub fn remove(&self, id: GroupId) -> Option<Arc<Group>> {
        self.open.write().expect("no holder of this lock panics").remove(&id)
    }
}

/// The state of a group that was opened on disk and is not used by any thread yet.
pub struct OpenState {
    /// Applies commands to it.
    pub applier: Applier<LsmEngine>,
    /// Its generations on disk.
    pub generations: Generations,
    /// Whether it is known to be wrong.
    pub quarantine: Quarantine,
}

impl OpenState {
    /// Opens the state in a directory, or creates an empty one.
    ///
    /// # Errors
    /// A sentence for the operator.
    pub fn open(path: &Path, resources: &Resources) -> Result<OpenState, String> {
        let generations =
            Generations::open_with(path, Options::small(), resources).map_err(|e| e.to_string())?;
        let engine = generations.open_current().map_err(|e| e.to_string())?;
        let applier =
            Applier::open(engine, crate::event_buffer::STORE).map_err(|e| e.to_string())?;
        Ok(OpenState { applier, generations, quarantine: Quarantine::open(path) })
    }

    /// Applies the first entry of a new group, durably: its configuration.
    ///
    /// # Errors
    /// When the engine fails.
    pub fn found(&mut self, first: LogId, membership: &Membership) -> Result<(), EngineError> {
        self.applier.configure(first.index, first.term, &membership.encode())?;
        self.applier.publish()?;
        self.applier.engine_mut().sync().map(drop)
    }

    /// What the log needs to know of it. `initial` is the first configuration of the group.
    pub fn durable(&self, initial: &Membership) -> DurableState {
        let config = self.applier.config().clone().and_then(Membership::decode);
        DurableState { applied: self.applier.applied(), config, initial: initial.clone() }
    }

    /// Makes a group of it, and the part that belongs to the apply thread. No process of the cluster may ever have used
    /// this `origin`.
    ///
    /// # Errors
    /// When the engine fails.
    pub fn into_group(
        self,
        id: GroupId,
        origin: u64,
        restored: &Restored,
        inbox: Arc<Inbox>,
        apply: Arc<ApplyQueue>,
        services: Arc<Services>,
    ) -> Result<(Arc<Group>, GroupApplier), String> {
        let OpenState { mut applier, generations, quarantine } = self;
        let published = applier.publish().map_err(|error| error.to_string())?;
        let mut fingerprints = Fingerprints::default();
        fingerprints.note(published.fingerprints);
        let view = published.view;
        let cut = view.cut().map_err(|error| error.to_string())?;
        services.cuts.learn(cut);
        let barrier = ReadBarrier::default();
        barrier.release_up_to(view.applied().0);
        let group = Arc::new(Group {
            id,
            inbox,
            apply,
            pins: PinnedViews::new(cut),
            pending: Pending::new(origin, MAX_PENDING),
            queries: LeaseQueries::default(),
            board: StatusBoard::new(restored),
            barrier,
            feed: Arc::new(EventBuffer::new(view.revision())),
            fingerprints: Arc::new(Mutex::new(fingerprints)),
            revision: watch::Sender::new(view.revision()),
            shard_changes: watch::Sender::new(()),
            swept: watch::Sender::new(view.swept()),
            synced: AtomicU64::new(0),
            generations: Mutex::new(generations),
            quarantine,
            closed: watch::Sender::new(false),
            view: Arc::new(ArcSwap::from_pointee(view)),
        });
        let applier = GroupApplier::new(applier, group.clone(), services);
        Ok((group, applier))
    }
}
