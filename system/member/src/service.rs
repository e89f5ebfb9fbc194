//! The state that all gRPC services of a member share: the host, the limits and the counters.

use crate::audit::Audit;
use crate::budget::Budget;
use crate::confirmed::Confirmed;
use crate::errors;
use crate::quota::Quota;
use crate::quota::usage::CountedWatcher;
use crate::route::Route;
use crate::space::Space;
use crate::token::TokenOptions;
use crate::trace;
use quorate_base::mutant;
use quorate_env::Background;
use quorate_host::stats::Counter;
use quorate_host::{Host, View};
use quorate_wire::etcd::etcdserverpb as pb;
use std::any::Any;
use std::sync::Arc;
use std::sync::OnceLock;
use tonic::Status;

/// A member takes no writes while more committed entries than this wait to be applied (contract item 35).
pub const MAX_APPLY_LAG: u64 = 5_000;

/// How long a request to one shard waits for the transactions that hold its keys.
pub(crate) const LOCK_PATIENCE: std::time::Duration = std::time::Duration::from_secs(1);

/// The limits of this member's API; see `quorate serve --help` for the flags.
#[derive(Clone, Debug)]
pub struct Limits {
    /// Most operations in one list of a transaction.
    pub max_txn_ops: usize,
    /// Most bytes of an encoded write.
    pub max_request_bytes: usize,
    /// Most logical bytes of the state; `None` for no quota.
    pub quota_bytes: Option<u64>,
    /// Most watchers of one stream.
    pub max_watchers_per_stream: usize,
    /// Most watchers of this member.
    pub max_watchers: usize,
    /// Most bytes of a watch response.
    pub watch_buffer_bytes: usize,
    /// Time between progress notifications.
    pub progress_interval: std::time::Duration,
    /// Streams that require a leader end when there was none for this time.
    pub leaderless_patience: std::time::Duration,
    /// How old the users and roles may be that judge requests to other keyspaces; zero for no limit.
    pub users_max_age: std::time::Duration,
    /// The shortest time to live of a lease, in seconds.
    pub min_lease_ttl: i64,
    /// Most bytes of large responses in memory at once.
    pub max_answer_bytes: u64,
    /// How long a large response waits for memory.
    pub answer_patience: std::time::Duration,
    /// Most learners of the cluster.
    pub max_learners: u64,
    /// The leader promotes learners that have caught up.
    pub auto_promote_learners: bool,
    /// Refuse changes of members after which too few healthy ones would remain.
    pub strict_reconfig_check: bool,
}

impl Limits {
    /// The most bytes of a gRPC message.
    pub fn max_message_bytes(&self) -> usize {
        self.max_request_bytes + quorate_wire::etcd::GRPC_OVERHEAD_BYTES
    }
}

/// The handle of one strong keyspace at this member, with what all keyspaces share.
pub struct Service {
    /// The host that runs this member.
    pub host: Host,
    /// The limits of the API.
    pub limits: Limits,
    /// Tokens and passwords.
    pub tokens: TokenOptions,
    /// The last moment at which this member surely knew the newest users and roles.
    pub confirmed: Arc<Confirmed>,
    /// The audit log, if there is one.
    pub audit: Option<Arc<Audit>>,
    /// The limits of the keyspace, and what clients do in it at this member.
    pub quota: Quota,
    /// The memory for large responses.
    pub budget: Arc<Budget>,
    /// Which members answer the calls that this member passes on.
    pub route: Arc<Route>,
    /// Whether a write still fits into the quota and onto the disk.
    pub space: Space,
    /// The threads for long reads.
    pub background: Arc<Background>,
    /// The number of events sent to watchers.
    pub events: Arc<Counter>,
    /// How often calls that wait for locks and elections were woken.
    pub queue_wakes: Arc<Counter>,
    /// How often a large response was read as a whole to determine its length.
    pub surveys: Arc<Counter>,
    /// What the services and faces keep for the whole member, and for this keyspace.
    states: (Arc<States>, States),
    /// The requests of the last hour.
    pub load: Arc<crate::load::seconds::Load>,
}

quorate_storage::send_and_sync!(Service {
    host,
    limits,
    tokens,
    confirmed,
    audit,
    quota,
    budget,
    route,
    space,
    background,
    events,
    queue_wakes,
    surveys,
    states,
    load
});

/// One value of each of a few types, which this layer does not know.
#[derive(Default)]
struct States([OnceLock<Box<dyn Any + Send + Sync>>; 12]);

impl States {
    fn get<T: Any + Send + Sync>(&self, create: impl Fn() -> T) -> &T {
        let found =
            self.0.iter().find_map(|slot| slot.get_or_init(|| Box::new(create())).downcast_ref());
        found.expect("there is a slot for each type")
    }
}

impl Service {
    /// Creates the shared state of a member's services.
    ///
    /// # Errors
    /// When the threads for long reads cannot be started.
    pub fn new(
        host: Host,
        limits: Limits,
        tokens: TokenOptions,
        audit: Option<Audit>,
        route: Route,
    ) -> std::io::Result<Arc<Service>> {
        let space = Space::new(host.clone(), limits.quota_bytes, limits.max_request_bytes);
        let budget = Budget::new(limits.max_answer_bytes, limits.answer_patience);
        Ok(Arc::new(Service {
            host,
            limits,
            tokens,
            confirmed: Arc::default(),
            audit: audit.map(Arc::new),
            quota: Quota::default(),
            budget: Arc::new(budget),
            route: Arc::new(route),
            space,
            background: Arc::new(Background::start()?),
            events: Arc::default(),
            queue_wakes: Arc::default(),
            surveys: Arc::default(),
            states: Default::default(),
            load: Arc::default(),
        }))
    }

    /// The state of the services of another keyspace. They share memory, threads and counters with these.
    pub fn of_keyspace(&self, host: Host, quota: Quota) -> Arc<Service> {
        let mut limits = self.limits.clone();
        limits.quota_bytes = Some(quota.max_bytes).filter(|bytes| *bytes > 0);
        if quota.max_watchers > 0 {
            limits.max_watchers = limits.max_watchers.min(quota.max_watchers as usize);
        }
        let space = Space::new(host.clone(), None, limits.max_request_bytes);
        Arc::new(Service {
            host,
            limits,
            tokens: self.tokens.clone(),
            confirmed: self.confirmed.clone(),
            audit: self.audit.clone(),
            quota,
            budget: self.budget.clone(),
            route: self.route.clone(),
            space,
            background: self.background.clone(),
            events: self.events.clone(),
            queue_wakes: self.queue_wakes.clone(),
            surveys: self.surveys.clone(),
            states: (self.states.0.clone(), States::default()),
            load: self.load.clone(),
        })
    }

    /// The state that a service or a face keeps for the whole member. `create` makes it at its first use.
    pub fn member_state<T: Any + Send + Sync>(&self, create: impl Fn() -> T) -> &T {
        self.states.0.get(create)
    }

    /// The same for this keyspace.
    pub fn keyspace_state<T: Any + Send + Sync + Default>(&self) -> &T {
        self.states.1.get(T::default)
    }

    /// Counts a stream of responses as a watcher of the keyspace, until the result is dropped.
    pub fn count_watcher(&self) -> Result<CountedWatcher, Status> {
        let (counted, open) = CountedWatcher::new(self.quota.usage.clone());
        if open < self.limits.max_watchers {
            return Ok(counted);
        }
        Err(Status::resource_exhausted(self.quota.refuse_watcher(open as u64).unwrap_or_else(
            || format!("quorate: this member has {open} watchers, its limit: use another member"),
        )))
    }

    /// Identifies the history of this keyspace's data. It is 0 in a restored cluster whose builds are too old to choose
    /// a history id.
    pub async fn history(&self) -> Result<u64, Status> {
        match self.host.agreed_history_id().await {
            // A keyspace that is deleted and created again has another group.
            Ok(id) => Ok(id.wrapping_add(self.host.group().0).max(1)),
            Err(quorate_host::Failure::NotCapable { .. }) => Ok(0),
            Err(failure) => Err(errors::failed(&failure)),
        }
    }

    /// The newest state of this member.
    pub fn view(&self) -> Arc<View> {
        self.host.view()
    }

    /// Bytes of the state on disk, and bytes of it in use. Neither is ever 0: JSON leaves out zeros, and clients take a
    /// missing number for a failure.
    pub fn size(&self, view: &View) -> (u64, u64) {
        let size = view.size();
        // Data that is only in memory counts as well, so that the size is never below the bytes in use.
        (self.host.disk_bytes().max(size.total).max(1), size.live.max(1))
    }

    /// The revision of the last compaction; -1 if there was none.
    pub fn compacted(&self, view: &View) -> i64 {
        match view.compacted() {
            0 => -1,
            revision => revision,
        }
    }

    /// The quota in bytes; -1 for no quota.
    pub fn quota(&self) -> i64 {
        self.limits.quota_bytes.map_or(-1, |quota| quota as i64)
    }

    /// The header of a response at this revision.
    pub fn header(&self, revision: i64) -> Option<pb::ResponseHeader> {
        Some(pb::ResponseHeader {
            cluster_id: self.host.cluster_id(),
            member_id: self.host.member_id(),
            revision,
            raft_term: self.host.term(),
        })
    }

    /// Returns a view that is new enough for a linearizable read that begins now.
    pub async fn linearizable(&self) -> Result<Arc<View>, Status> {
        let _span = trace::child("read index");
        if !mutant!(MEMBER_1122_NO_READ_INDEX) {
            self.host.read_index().await.map_err(|failure| errors::failed(&failure))?;
        }
        let view = self.host.view();
        let Some(last) = view.shard().intents.last().map(|intent| intent.holder.serial) else {
            return Ok(view);
        };
        // A read of a shard is refused while a transaction holds its keys. Most transactions end within milliseconds.
        let have_ended = |view: &View| view.intents().all(|intent| intent.holder.serial > last);
        await_release(&self.host, LOCK_PATIENCE, have_ended).await;
        Ok(self.host.view())
    }
}

/// Waits until the view of a shard fulfils a condition, for at most `limit`. Returns whether it does.
pub async fn await_release(
    host: &Host,
    limit: std::time::Duration,
    holds: impl Fn(&View) -> bool,
) -> bool {
    let mut changes = host.shard_changes();
    let waited = tokio::time::timeout(limit, changes.wait_for(|()| holds(&host.view())));
    Box::pin(waited).await.is_ok_and(|result| result.is_ok())
}
