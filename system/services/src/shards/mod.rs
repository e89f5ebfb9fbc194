//! Sharded keyspaces. The crate `quorate_shard` coordinates their transactions, and this module connects it to the member.
//!
//! | file | job |
//! |---|---|
//! | `reach.rs` | passes each call of a coordinator to a member that keeps the shard |
//! | `serve.rs` | answers the calls to the shards of this member |
//! | `upkeep.rs` | resolves old locks, adds and removes shards, moves keys, and spreads leaders |
//! | `describe.rs` | the shards in the description of a keyspace |

pub mod describe;
mod reach;
mod serve;
pub mod upkeep;

pub use reach::{Reach, answer};

use quorate_member::errors;
use quorate_member::errors::not_applied;
use quorate_member::known::Known;
use quorate_member::service::Service;
use quorate_shard::{Error, Memory, Outcome, Request};
use quorate_store::shard::Lock;
use quorate_store::touch::{self, Touch};
use quorate_store::{Txn, validate};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use tonic::Status;

/// What the threads of a member share about all sharded keyspaces.
#[derive(Default)]
pub struct ShardState {
    /// The groups of each sharded keyspace.
    directory: Mutex<Arc<upkeep::Directory>>,
    /// The memory of the coordinator, by keyspace.
    memories: Mutex<BTreeMap<u64, Memory>>,
    /// The last known leader of each group that this member does not keep.
    leaders: Mutex<BTreeMap<u64, u64>>,
    /// The steps that wait for their log entry, by group.
    outboxes: Mutex<BTreeMap<u64, serve::Outbox>>,
    /// The writes per second, by group.
    loads: Mutex<BTreeMap<u64, u64>>,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("no holder of this lock panics")
}

/// A sharded keyspace as a whole.
#[derive(Clone)]
pub struct Whole {
    /// The service of the default keyspace.
    pub service: Arc<Service>,
    /// The id of the keyspace.
    pub id: u64,
}

impl Whole {
    /// The refusal of a call that needs one shard.
    pub fn refusal(&self) -> Status {
        let catalogue = self.service.host.catalogue();
        needs_one_shard(catalogue.keyspaces().get(self.id).map_or("", |whole| &whole.name))
    }

    /// The shards for one request, whose time begins now.
    pub fn reach(&self) -> Reach {
        Reach::new(self.clone())
    }

    /// Checks the caller's rights for all branches of a transaction, and the size of the transaction.
    pub fn check(&self, known: &Known, txn: &Txn, bytes: usize) -> Result<(), Status> {
        if bytes > self.service.limits.max_request_bytes && !validate::is_read_only(txn) {
            return Err(errors::request_too_large());
        }
        touch::visit_txn(txn, &mut |touch| match touch {
            Touch::Keys { span, right, .. } => {
                self.service.may_touch_in(known, self.id, span, right)
            }
            // The coordinator refuses leases.
            Touch::LeaseKeys { .. } => Ok(()),
        })
    }

    /// Runs a transaction that has passed [`Whole::check`].
    pub async fn execute(&self, request: Request) -> Result<Outcome, Status> {
        let (reach, txn) = (self.reach(), &request.txn);
        let has_one_access = txn.compares.len() + txn.success.len() + txn.failure.len() == 1
            && Lock::of_txn(txn).iter().all(|lock| lock.range.is_single());
        let work = async move { quorate_shard::execute(&reach, &request).await.map_err(failed) };
        if has_one_access {
            return work.await;
        }
        // If the client goes away, the transaction still ends and releases its locks.
        quorate_env::spawn(work).await.unwrap_or_else(|_| Err(errors::stopped()))
    }
}

/// The status for an error of the coordinator.
pub fn failed(error: Error) -> Status {
    match error {
        Error::Refused(error) => errors::refused(&error),
        Error::Unsupported(why) => Status::failed_precondition(format!("quorate: {why}")),
        Error::Unavailable(why) => not_applied(Status::unavailable(format!(
            "quorate: {why}: nothing was applied; try again"
        ))),
        Error::Unknown(why) => {
            Status::unavailable(format!("quorate: {why}: the request may have been applied"))
        }
    }
}

/// The refusal of a call that needs one shard.
pub fn needs_one_shard(name: &str) -> Status {
    Status::failed_precondition(format!(
        "quorate: keyspace {name:?} has shards, and this call needs one of them: name the keyspace \"{name}{{jobs}}\" for the shard of the keys that begin with \
         {{jobs}}, or \"{name}#0\" for the first shard. Semaphores, barriers, latches and mirrors need a keyspace without shards"
    ))
}

impl ShardState {
    /// The one of this member.
    pub fn of(service: &Service) -> &ShardState {
        service.member_state(Self::default)
    }
}
