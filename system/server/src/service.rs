//! The state that all gRPC services of a member share: the host, the limits and the counters.

use crate::access::token::TokenOptions;
use crate::access::users::Confirmed;
use crate::audit::{self, Audit};
use crate::errors;
use crate::keyspace::quota::Quota;
use crate::keyspace::usage::CountedWatcher;
use crate::large::budget::Budget;
use crate::member::space::Space;
use crate::redis::strong;
use crate::shards::await_release;
use crate::trace;
use quorate_env::Background;
use quorate_host::stats::Counter;
use quorate_host::{Host, View};
use quorate_store::proposal::Effect;
use quorate_store::shard::ShardError;
use quorate_store::{Action, AlarmKind, Caller, Outcome, StoreError, Txn, TxnOp, User, records};
use quorate_wire::etcd::etcdserverpb as pb;
use std::sync::Arc;
use tonic::Status;

/// A member takes no writes while more committed entries than this wait to be applied (contract item 35).
pub const MAX_APPLY_LAG: u64 = 5_000;

/// How long a request to one shard waits for the transactions that hold its keys.
const LOCK_PATIENCE: std::time::Duration = std::time::Duration::from_secs(1);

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

/// The state that the services share.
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
    pub route: Arc<crate::route::Route>,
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
    /// The waiting appends and the open subscriptions of event streams.
    pub streams: Arc<crate::streams::Shared>,
    /// The locks and cursors of Redis clients.
    pub redis: strong::Shared,
    /// The index of the service catalogue, and the health checks that this member runs.
    pub discovery: Arc<crate::discovery::Shared>,
    /// The state that the requests of Consul clients share.
    pub consul: Arc<crate::consul::Shared>,
    /// This member's generator of unique ids.
    pub ids: Arc<crate::ids::Shared>,
    /// The maps and the waiting steps of sharded keyspaces.
    pub shards: Arc<crate::shards::Shared>,
    /// The requests of the last hour.
    pub load: Arc<crate::monitor::load::Load>,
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
    streams,
    redis,
    discovery,
    consul,
    ids,
    shards,
    load
});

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
        discovery: crate::discovery::Shared,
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
            route: Arc::default(),
            space,
            background: Arc::new(Background::start()?),
            events: Arc::default(),
            queue_wakes: Arc::default(),
            surveys: Arc::default(),
            discovery: Arc::new(discovery),
            streams: Arc::default(),
            consul: Arc::default(),
            ids: Arc::default(),
            shards: Arc::default(),
            load: Arc::default(),
            redis: strong::Shared::default(),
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
            streams: self.streams.clone(),
            discovery: self.discovery.clone(),
            consul: self.consul.clone(),
            ids: self.ids.clone(),
            shards: self.shards.clone(),
            load: self.load.clone(),
            redis: strong::Shared::default(),
        })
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

    /// Identifies the history of this keyspace's data. It is 0 in a restored cluster whose builds are too old to choose a history id.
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
        self.host.read_index().await.map_err(|failure| errors::failed(&failure))?;
        let view = self.host.view();
        let Some(last) = view.shard().intents.last().map(|intent| intent.holder.serial) else {
            return Ok(view);
        };
        // A read of a shard is refused while a transaction holds its keys. Most transactions end within milliseconds.
        let have_ended = |view: &View| view.intents().all(|intent| intent.holder.serial > last);
        await_release(&self.host, LOCK_PATIENCE, have_ended).await;
        Ok(self.host.view())
    }

    /// Replicates an action of the caller and returns its outcome. The action leaves alone the records that it does not name.
    pub async fn write(&self, caller: Caller, mut action: Action) -> Result<Outcome, Status> {
        self.admit_write(&caller, &action).await?;
        records::spare_log_head(&*self.view(), &mut action);
        if records::must_split(&*self.view(), &action) {
            // The box keeps the future of all other writes small.
            return Box::pin(self.write_in_parts(caller, action)).await;
        }
        self.write_if_room(caller, action).await
    }

    /// Does the same for an action with which a service deletes records. Its puts pass the quotas and the NOSPACE alarm.
    pub async fn reclaim(&self, caller: Caller, action: Action) -> Result<Outcome, Status> {
        self.admit_write(&caller, &action).await?;
        let mut deletes = Txn::default();
        if let Action::Txn(txn) = &action {
            let is_delete = |operation: &&TxnOp| matches!(operation, TxnOp::Delete(_));
            deletes.success.extend(txn.success.iter().filter(is_delete).cloned());
        }
        self.space.check_room(&Action::Txn(deletes), &self.host).await?;
        // Without the alarm the entry is an ordinary one, so that the log stays readable for older builds.
        let is_known = || self.host.level() >= Effect::RECLAIM_LEVEL;
        let has_alarm = self.view().alarms().iter().any(|alarm| alarm.kind == AlarmKind::NoSpace);
        if !has_alarm || !is_known() {
            let outcome = self.propose(caller.clone(), action.clone()).await;
            let outcome = outcome.map_err(|failure| errors::failed(&failure))?;
            if outcome.result != Err(StoreError::NoSpace) || !is_known() {
                return Ok(outcome);
            }
        }
        let limit = self.limits.max_request_bytes;
        let outcome = self.host.propose_effect(caller, Effect::Reclaim(action), limit).await;
        outcome.map_err(|failure| errors::failed(&failure))
    }

    /// Notes a write, and checks the load and the caller's rights.
    async fn admit_write(&self, caller: &Caller, action: &Action) -> Result<(), Status> {
        audit::note(action);
        crate::monitor::measure::note_action(self.host.keyspace_id(), action);
        self.check_load()?;
        self.check_write(caller, action).await?;
        match &caller.user {
            User::Named(user) => self.may_store(Some(user), action),
            User::Nobody | User::Member => Ok(()),
        }
    }

    /// Replicates a write that was admitted, if it fits into the quotas and onto the disk.
    pub async fn write_if_room(&self, caller: Caller, action: Action) -> Result<Outcome, Status> {
        self.quota.check(&action, &self.host)?;
        self.space.check_quota(&action).await?;
        self.space.check_room(&action, &self.host).await?;
        let mut span = trace::child("log and apply");
        match self.propose(caller, action).await {
            Ok(outcome) => {
                if let Some(span) = &mut span {
                    span.attribute("quorate.revision", trace::Value::Number(outcome.revision));
                }
                Ok(outcome)
            }
            Err(failure) => Err(errors::failed(&failure)),
        }
    }

    /// Proposes an action. In a shard it proposes again while transactions hold the keys, for a limited time.
    async fn propose(
        &self,
        caller: Caller,
        action: Action,
    ) -> Result<Outcome, quorate_host::Failure> {
        let (limit, begun) = (self.limits.max_request_bytes, quorate_env::Instant::now());
        while self.view().shard().has_map() && begun.elapsed() < LOCK_PATIENCE {
            let outcome = self.host.propose(caller.clone(), action.clone(), limit).await?;
            let Err(StoreError::Shard(ShardError::Locked(holder))) = outcome.result else {
                return Ok(outcome);
            };
            await_release(&self.host, LOCK_PATIENCE, |view| {
                view.shard().intent(holder.id).is_none()
            })
            .await;
        }
        self.host.propose(caller, action, limit).await
    }

    fn check_load(&self) -> Result<(), Status> {
        let lag = self.host.apply_lag();
        if lag > MAX_APPLY_LAG { Err(errors::too_many_requests()) } else { Ok(()) }
    }
}
