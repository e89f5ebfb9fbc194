//! Redis commands on strong keyspaces.
//!
//! Every command is a transaction, and so are the commands between `MULTI` and `EXEC`. A replica reads the keys from a linearizable view and runs
//! the commands on a copy, with the operations of eventual keyspaces. One etcd transaction then writes the result if no key has changed since.
//! Otherwise the replica begins again.
//!
//! Writers of one key queue at a lock of their member. A follower would lose every race against the leader's queue, so a transaction moves to the
//! leader after its first conflict.
//!
//! | file | contents |
//! |---|---|
//! | `route.rs` | chooses the member that runs a transaction |
//! | `draft.rs` | the copy of the keys, and its commit |
//! | `stored.rs` | sets, hashes and expiry times as values and leases of etcd |
//! | `walk.rs` | commands about all keys |

mod draft;
mod route;
mod stored;
mod walk;

pub use route::Strong;

use super::MAX_BYTES;
use super::plan::Plan;
use super::rights::Rights;
use super::steps::Steps;
use bytes::{Bytes, BytesMut};
use draft::Draft;
use quorate_base::mutant;
use quorate_host::View;
use quorate_member::errors::not_applied;
use quorate_member::known::Known;
use quorate_member::login::Login;
use quorate_member::service::Service;
use quorate_member::write::transact::{contended, until_committed};
use quorate_member::{audit, errors};
use quorate_resp::{Command, Protocol, Reply};
use quorate_store::touch::{Right, Span};
use quorate_store::{AuthError, MAX_KEY_BYTES, checksum};
use quorate_wire::native::v1::{RedisExecuteRequest, RedisExecuteResponse, redis_server};
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::{Mutex, MutexGuard};
use tokio::time::Instant;
use tonic::{Request, Response, Status};

/// How long a transaction waits for other writers of its keys.
const PATIENCE: Duration = Duration::from_secs(10);

/// The number of locks over which the keys of a keyspace are spread.
const LOCKS: u64 = 1_024;

/// What the transactions of one keyspace share at a member.
#[derive(Default)]
pub struct Transactions {
    /// The locks only avoid conflicts. The commit is safe without them.
    locks: OnceLock<Vec<Mutex<()>>>,
    cursors: std::sync::Mutex<walk::Cursors>,
}

impl Transactions {
    /// Takes the locks of keys in ascending order, which rules out deadlocks.
    async fn lock(&self, keys: &BTreeSet<Bytes>) -> Vec<MutexGuard<'_, ()>> {
        let locks = self.locks.get_or_init(|| (0..LOCKS).map(|_| Mutex::new(())).collect());
        let wanted: BTreeSet<u64> = keys.iter().map(|key| checksum(key) % LOCKS).collect();
        let mut held = Vec::with_capacity(wanted.len());
        for lock in wanted {
            held.push(locks[lock as usize].lock().await);
        }
        held
    }
}

/// `quorate.v1.Redis`: runs the transactions that other members pass on.
pub struct RedisService(pub Arc<Service>);

#[tonic::async_trait]
impl redis_server::Redis for RedisService {
    async fn execute(
        &self,
        request: Request<RedisExecuteRequest>,
    ) -> Result<Response<RedisExecuteResponse>, Status> {
        let (service, known) = (&self.0, Known::of(&request));
        // This refuses a signed token that is older than the users and roles.
        service.may_enter(&known, &service.view(), service.host.group().0).map_err(not_applied)?;
        let job = Job::new(service, known.login(), request.get_ref())?;
        job.touches.iter().for_each(|(key, right)| audit::note_span(Span::key(key), *right));
        audit::without_notes(job.run()).await.map(Response::new)
    }
}

/// A transaction at a replica.
struct Job<'a> {
    service: &'a Service,
    user: Option<&'a Login>,
    request: &'a RedisExecuteRequest,
    /// The rights that the commands and the watches need.
    touches: BTreeSet<(Bytes, Right)>,
    keys: BTreeSet<Bytes>,
}

impl<'a> Job<'a> {
    fn new(
        service: &'a Service,
        user: Option<&'a Login>,
        request: &'a RedisExecuteRequest,
    ) -> Result<Job<'a>, Status> {
        let watched = request.watches.iter().map(|watch| (watch.key.clone(), Right::Read));
        let mut touches: BTreeSet<_> = watched.collect();
        plans(request)?.iter().for_each(|plan| touches.extend(plan.all_touches()));
        let keys: BTreeSet<Bytes> = touches.iter().map(|(key, _)| key.clone()).collect();
        if let Some(key) = keys.iter().find(|key| !(1..=MAX_KEY_BYTES).contains(&key.len())) {
            return Err(Status::invalid_argument(format!(
                "the key has {} bytes: keys of a strong keyspace have 1 to {MAX_KEY_BYTES}",
                key.len()
            )));
        }
        Ok(Job { service, user, request, touches, keys })
    }

    /// Runs the transaction until it meets no conflict.
    async fn run(&self) -> Result<RedisExecuteResponse, Status> {
        let (host, begun) = (&self.service.host, Instant::now());
        let _held = match self.touches.iter().any(|(_, right)| *right == Right::Write) {
            true => tokio::time::timeout(PATIENCE, Transactions::of(self.service).lock(&self.keys))
                .await
                .map_err(|_| contended(PATIENCE))?,
            false => Vec::new(),
        };
        let redirect = || {
            let leader = host.status().leader.filter(|leader| leader.0 != host.member_id());
            let leader = leader.filter(|_| self.request.may_redirect)?;
            Some(RedisExecuteResponse { redirect: leader.0, ..Default::default() })
        };
        until_committed(begun, PATIENCE, || async { Ok(self.attempt().await?.or_else(redirect)) })
            .await
    }

    /// Runs the transaction once. `None` if another write came between the read and the commit.
    async fn attempt(&self) -> Result<Option<RedisExecuteResponse>, Status> {
        let view = match mutant!(FACES_1164_REDIS_WITHOUT_READ_INDEX) {
            true => self.service.view(),
            false => self.service.linearizable().await.map_err(not_applied)?,
        };
        let rights = self.check_rights(&view).map_err(not_applied)?;
        // A plan turns a time to live into a time of day, so each attempt makes new plans.
        let plans = plans(self.request)?;
        let protocol = if self.request.resp3 { Protocol::Resp3 } else { Protocol::Resp2 };
        let mut output = BytesMut::new();
        if let [Plan::Walk(walk)] = &plans[..] {
            let mut reply = Reply::new(&mut output, protocol);
            let revision = walk::run(self.service, &view, rights, walk, &mut reply).await?;
            let replies = vec![output.freeze()];
            return Ok(Some(RedisExecuteResponse { replies, revision, ..Default::default() }));
        }
        let needs_expiry = plans.iter().any(Plan::needs_expiry);
        let draft = Draft::load(self.service, &view, &self.keys, needs_expiry).await;
        let draft = draft.map_err(not_applied)?;
        for watch in &self.request.watches {
            if draft.has_changed(&view, watch).map_err(not_applied)? {
                let (aborted, revision) = (true, view.revision());
                return Ok(Some(RedisExecuteResponse { aborted, revision, ..Default::default() }));
            }
        }
        let (mut replies, mut bytes) = (Vec::with_capacity(plans.len()), 0);
        for plan in plans {
            draft.run(plan, &mut Reply::new(&mut output, protocol)).await;
            bytes += output.len();
            check_size(bytes.max(draft.size()))?;
            replies.push(output.split().freeze());
        }
        let revision = draft.commit(self.service, &view, self.user.map(Login::user)).await?;
        Ok(revision.map(|revision| RedisExecuteResponse {
            replies,
            revision,
            ..Default::default()
        }))
    }

    /// Checks the user's rights, and returns them while access control is on. The member commits in its own name, because the commit also reads
    /// keys that the user may only write, and deletes expired keys that the user may only read.
    fn check_rights(&self, view: &View) -> Result<Option<Rights>, Status> {
        let users = self.service.confirmed_users(view)?;
        if !users.enabled() {
            return Ok(None);
        }
        let login = self.user.ok_or_else(errors::user_empty)?;
        login.check(&users)?;
        let rights = Rights::new(users, login.user().clone());
        let keyspace = self.service.host.group().0;
        match self.touches.iter().all(|(key, right)| rights.has(keyspace, key, *right)) {
            true => Ok(Some(rights)),
            false => Err(errors::unauthorized(AuthError::PermissionDenied)),
        }
    }
}

/// The reason for which a command about all keys is refused after `MULTI`.
pub const WALK_IN_TRANSACTION: &str =
    "a command about all keys cannot be part of a transaction: send it by itself";

/// The reason for which `COPY` between a strong database and another one is refused.
pub const COPY_BETWEEN: &str =
    "COPY cannot enter or leave a strong database: read the value and write it again";

/// The plans of the commands of a request.
fn plans(request: &RedisExecuteRequest) -> Result<Vec<Plan>, Status> {
    let is_single = request.commands.len() == 1 && request.watches.is_empty();
    let plan = |arguments: &[Bytes]| match Plan::of(
        Command::parse(arguments).map_err(|error| error.to_string())?,
    ) {
        ControlFlow::Break(Plan::Walk(_)) if !is_single => Err(WALK_IN_TRANSACTION.to_owned()),
        ControlFlow::Break(Plan::Steps(Steps::Copy { database: Some(other), .. }))
            if other != request.database =>
        {
            Err(COPY_BETWEEN.to_owned())
        }
        ControlFlow::Break(plan) => Ok(plan),
        ControlFlow::Continue(_) => Err("only commands about keys are possible".to_owned()),
    };
    let plans = request.commands.iter().map(|command| plan(&command.arguments));
    plans.collect::<Result<_, String>>().map_err(Status::invalid_argument)
}

fn check_size(bytes: usize) -> Result<(), Status> {
    super::check_size(bytes).map_err(Status::invalid_argument)
}

impl Transactions {
    /// The one of this keyspace.
    pub fn of(service: &Service) -> &Transactions {
        service.keyspace_state()
    }
}
