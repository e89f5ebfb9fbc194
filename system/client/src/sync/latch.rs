//! A count-down latch.
//!
//! | key under `/quorate/latch/NAME/` | meaning |
//! |---|---|
//! | `count` | the number of count-downs that open the latch |
//! | `done/ID` | one count-down; a repeated one writes the same key, so it counts once |

use quorate_wire::etcd::etcdserverpb::request_op::Request;
use quorate_wire::etcd::etcdserverpb::{DeleteRangeRequest, RangeRequest, TxnRequest};
use quorate_wire::etcd::etcdserverpb::{RangeResponse, RequestOp, response_op::Response};

use super::{Keys, Step, SyncError, decode, drive, put, repeated, under};
use crate::compare::{self, Equal};
use crate::{Client, Error, op};

/// Opens after a number of count-downs, and stays open until it is deleted. See [`Client::latch`].
#[derive(Debug, Clone)]
pub struct Latch {
    keys: Keys,
}

/// The state of a latch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LatchStatus {
    /// The count that the latch was created with.
    pub count: u64,
    /// The count-downs that are still missing; 0 if the latch is open.
    pub remaining: u64,
}

/// A latch at one revision.
struct State {
    status: LatchStatus,
    /// The revision that created the latch. It tells the latch from a later one with the same name.
    created: i64,
    revision: i64,
}

impl Client {
    /// The latch `name`, which [`Latch::create`] creates.
    #[must_use]
    pub fn latch(&self, name: &str) -> Latch {
        Latch { keys: Keys::new(self, "latch", name) }
    }
}

impl Latch {
    /// Creates the latch. If it exists with the same count, the call changes nothing.
    ///
    /// # Errors
    /// [`SyncError::Disagreement`] if the latch exists with another count, or a failed call.
    pub async fn create(&self, count: u64) -> Result<LatchStatus, SyncError> {
        let key = self.keys.key("count");
        let create = || self.keys.commit(vec![compare::absent(&key)], vec![put(&key, &[count], 0)]);
        repeated(|| async { Ok(create().await?) }).await?;
        match self.status().await? {
            status if status.count == count => Ok(status),
            LatchStatus { count: theirs, .. } => {
                Err(SyncError::Disagreement { what: "count", ours: count, theirs })
            }
        }
    }

    /// Reads the state.
    ///
    /// # Errors
    /// [`SyncError::NoLatch`], or a failed call.
    pub async fn status(&self) -> Result<LatchStatus, SyncError> {
        Ok(repeated(|| self.read(None)).await?.status)
    }

    /// Counts down once for each distinct `id`. After an error, repeat the call with the same `id`.
    ///
    /// # Errors
    /// [`SyncError::NoLatch`], or a failed call.
    pub async fn count_down(&self, id: &str) -> Result<LatchStatus, SyncError> {
        let State { status, created, .. } = repeated(|| self.read(None)).await?;
        if status.remaining == 0 {
            return Ok(status);
        }
        let count_down = || async {
            let exists = compare::create_revision(self.keys.key("count"), Equal, created);
            let mut success = vec![put(&self.keys.key(format_args!("done/{id}")), &[], 0)];
            success.extend(self.reads());
            self.run(TxnRequest { compare: vec![exists], success, failure: Vec::new() }).await
        };
        Ok(repeated(count_down).await?.status)
    }

    /// Waits until the latch is open.
    ///
    /// # Errors
    /// [`SyncError::NoLatch`] if the latch does not exist or is deleted meanwhile, or a refused call.
    pub async fn wait(&self) -> Result<(), SyncError> {
        self.wait_until(std::future::pending()).await
    }

    /// Waits until the latch is open or `cancel` resolves.
    ///
    /// # Errors
    /// [`SyncError::Cancelled`], and the errors of [`Latch::wait`].
    pub async fn wait_until(&self, cancel: impl Future<Output = ()>) -> Result<(), SyncError> {
        let created = repeated(|| self.read(None)).await?.created;
        let step = || async {
            let State { status, revision, .. } = self.read(Some(created)).await?;
            Ok(if status.remaining == 0 { Step::Done(()) } else { Step::Wait(revision) })
        };
        let changed = |revision| self.keys.changed(&self.keys.prefix, revision, None);
        let stop = async {
            cancel.await;
            SyncError::Cancelled
        };
        drive(step, changed, stop).await
    }

    /// Deletes the latch, and returns whether it existed.
    ///
    /// # Errors
    /// A failed call.
    pub async fn delete(&self) -> Result<bool, Error> {
        let RangeRequest { key, range_end, .. } = under(&self.keys.prefix);
        let request = DeleteRangeRequest { key, range_end, prev_kv: false };
        let success = vec![op::of(Request::RequestDeleteRange(request))];
        Ok(self.keys.commit(vec![compare::exists(self.keys.key("count"))], success).await?.0)
    }

    /// Reads the latch; with `created`, only the latch that was created at this revision.
    async fn read(&self, created: Option<i64>) -> Result<State, SyncError> {
        let is_same = |created| compare::create_revision(self.keys.key("count"), Equal, created);
        let compare = created.into_iter().map(is_same).collect();
        self.run(TxnRequest { compare, success: self.reads().into(), failure: Vec::new() }).await
    }

    fn reads(&self) -> [RequestOp; 2] {
        let done = RangeRequest { count_only: true, ..under(&self.keys.key("done/")) };
        [op::get(self.keys.key("count")), op::of(Request::RequestRange(done))]
    }

    /// Runs a transaction that ends with [`Latch::reads`] if its conditions hold.
    async fn run(&self, txn: TxnRequest) -> Result<State, SyncError> {
        let answer = self.keys.client.txn(txn).await?;
        let ranges = answer.responses.iter().filter_map(|response| match &response.response {
            Some(Response::ResponseRange(range)) => Some(range),
            Some(_) | None => None,
        });
        let [count, done] = ranges.collect::<Vec<&RangeResponse>>()[..] else {
            return Err(SyncError::NoLatch);
        };
        let pair = count.kvs.first().ok_or(SyncError::NoLatch)?;
        let [count] = decode(pair)?;
        let status =
            LatchStatus { count, remaining: count.saturating_sub(done.count.unsigned_abs()) };
        let revision = answer.header.map_or(0, |header| header.revision);
        Ok(State { status, created: pair.create_revision, revision })
    }
}
