//! [`Semaphore`], [`Barrier`] and [`Latch`]: recipes over keys, leases and transactions, like the lock.
//!
//! ```no_run
//! # async fn example(client: quorate_client::Client) -> Result<(), quorate_client::sync::SyncError> {
//! use std::time::Duration;
//!
//! let timeout = tokio::time::sleep(Duration::from_secs(30));
//! let permit = client.semaphore("imports", 3).acquire_until(timeout).await?;
//! println!("permit {} with the fencing token {}", permit.index(), permit.fence());
//! permit.release().await?;
//!
//! client.barrier("round", 5).wait().await?;
//! client.latch("ready").count_down("worker-1").await?;
//! # Ok(())
//! # }
//! ```
//!
//! Each recipe reads its keys, and commits a transaction that compares what it has read. After a conflict or an unknown
//! outcome it reads again, so a wait survives the loss of any member. The methods whose names end in `until` stop waiting
//! when a future resolves, which may be a timer or a signal. They clean up before they return [`SyncError::Cancelled`].

mod barrier;
mod latch;
mod semaphore;

pub use barrier::Barrier;
pub use latch::{Latch, LatchStatus};
pub use semaphore::{Permit, Semaphore};

use std::time::Duration;

use bytes::Bytes;
use quorate_wire::etcd::etcdserverpb::request_op::Request;
use quorate_wire::etcd::etcdserverpb::watch_create_request::FilterType;
use quorate_wire::etcd::etcdserverpb::{
    Compare, LeaseRevokeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest,
    WatchCreateRequest,
};
use quorate_wire::etcd::mvccpb::KeyValue;

use crate::opener::is_final;
use crate::{Client, Error, Session, op, prefix_end};

/// The default time after which the keys of a dead client vanish.
pub const DEFAULT_TTL: Duration = Duration::from_secs(10);

/// The largest limit of a semaphore, and the most parties of a barrier.
pub const MAX_COUNT: u64 = 1_000;

/// How often a call that does not wait is sent while members fail.
const ATTEMPTS: usize = 4;

/// The pause before a failed call is sent again.
const PAUSE: Duration = Duration::from_millis(200);

/// The first word of every stored value: the version of its format.
const FORMAT: &str = "v1";

/// Why a call of a semaphore, a barrier or a latch failed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum SyncError {
    /// The caller's future resolved before the wait ended.
    #[error("the wait was cancelled")]
    Cancelled,
    /// The caller's key is gone: its lease ended, or another client deleted or replaced the key.
    #[error("the wait has ended, because its lease ended or its key was taken away")]
    Lost,
    /// Other clients use the name with another number.
    #[error("the name is in use with the {what} {theirs}, not {ours}")]
    Disagreement {
        /// What the number means.
        what: &'static str,
        /// The caller's number.
        ours: u64,
        /// The stored number.
        theirs: u64,
    },
    /// The latch does not exist, or was deleted during the call.
    #[error("the latch does not exist")]
    NoLatch,
    /// A key has a value that the recipe did not write.
    #[error("the key {0} has a damaged value or a newer format: delete the key")]
    Damaged(String),
    /// A call failed, or an argument is invalid.
    #[error(transparent)]
    Call(#[from] Error),
}

fn check_count(what: &str, count: u64) -> Result<(), Error> {
    match count {
        1..=MAX_COUNT => Ok(()),
        _ => Err(Error::Settings(format!("the {what} is {count}, and must be 1 to {MAX_COUNT}"))),
    }
}

/// The keys of one semaphore, barrier or latch.
#[derive(Debug, Clone)]
struct Keys {
    client: Client,
    prefix: String,
}

impl Keys {
    fn new(client: &Client, kind: &str, name: &str) -> Keys {
        // With its slashes escaped, no name is the prefix of another one.
        let name = name.replace('%', "%25").replace('/', "%2F");
        Keys { client: client.clone(), prefix: format!("/quorate/{kind}/{name}/") }
    }

    fn key(&self, rest: impl std::fmt::Display) -> String {
        format!("{}{rest}", self.prefix)
    }

    /// Reads all keys, oldest first, and the revision of the read.
    async fn read(&self) -> Result<(Vec<KeyValue>, i64), Error> {
        let mut answer = self.client.range(under(&self.prefix)).await?;
        answer.kvs.sort_by_key(|pair| pair.create_revision);
        Ok((answer.kvs, answer.header.map_or(0, |header| header.revision)))
    }

    /// Returns whether the conditions held, and the revision.
    async fn commit(
        &self,
        compare: Vec<Compare>,
        success: Vec<RequestOp>,
    ) -> Result<(bool, i64), Error> {
        let answer = self.client.txn(TxnRequest { compare, success, failure: Vec::new() }).await?;
        Ok((answer.succeeded, answer.header.map_or(0, |header| header.revision)))
    }

    /// Waits for an event under `prefix` after `revision`, or for the end of the watch by compaction.
    async fn changed(
        &self,
        prefix: &str,
        revision: i64,
        filter: Option<FilterType>,
    ) -> Result<(), Error> {
        let RangeRequest { key, range_end, .. } = under(prefix);
        let (start_revision, filters) =
            (revision + 1, filter.iter().map(|it| *it as i32).collect());
        let request =
            WatchCreateRequest { key, range_end, start_revision, filters, ..Default::default() };
        let mut watcher = self.client.watch(request).await?;
        while watcher.next().await?.is_some_and(|answer| answer.events.is_empty()) {}
        Ok(())
    }
}

/// A read of all keys with a prefix.
fn under(prefix: &str) -> RangeRequest {
    let (key, range_end) = (Bytes::from(prefix.to_owned()), prefix_end(prefix.as_bytes()));
    RangeRequest { key, range_end, ..RangeRequest::default() }
}

/// Extends a condition on a key to all keys with that prefix.
fn for_all(condition: Compare) -> Compare {
    Compare { range_end: prefix_end(&condition.key), ..condition }
}

fn encode(numbers: &[u64]) -> String {
    numbers.iter().fold(FORMAT.to_owned(), |text, number| format!("{text} {number}"))
}

fn decode<const N: usize>(pair: &KeyValue) -> Result<[u64; N], SyncError> {
    let text = std::str::from_utf8(&pair.value).unwrap_or_default();
    let numbers: Vec<u64> = text.split(' ').filter_map(|word| word.parse().ok()).collect();
    // Conditions compare the bytes of values, so only the exact encoding is accepted.
    let numbers = Some(numbers).filter(|numbers| encode(numbers) == text);
    let numbers = numbers.and_then(|numbers| numbers.try_into().ok());
    numbers.ok_or_else(|| SyncError::Damaged(pair.key.escape_ascii().to_string()))
}

fn put(key: &str, numbers: &[u64], lease: i64) -> RequestOp {
    let (key, value) = (key.to_owned().into(), encode(numbers).into());
    op::of(Request::RequestPut(PutRequest { key, value, lease, ..PutRequest::default() }))
}

/// Whether the failure of a member or a connection caused the error.
fn is_transient(error: &SyncError) -> bool {
    matches!(error, SyncError::Call(error) if !is_final(error))
}

/// Sends a call that is safe to repeat, up to [`ATTEMPTS`] times. Gives up at once if no member can be reached at all.
async fn repeated<T, F: Future<Output = Result<T, SyncError>>>(
    call: impl Fn() -> F,
) -> Result<T, SyncError> {
    let mut result = call().await;
    if matches!(result, Err(SyncError::Call(Error::NotConnected { .. }))) {
        return result;
    }
    for _ in 1..ATTEMPTS {
        if !result.as_ref().is_err_and(is_transient) {
            break;
        }
        tokio::time::sleep(PAUSE).await;
        result = match (call().await, result) {
            // The earlier error says that the outcome is unknown.
            (Err(SyncError::Call(Error::NotConnected { .. })), earlier) => earlier,
            (later, _) => later,
        };
    }
    result
}

/// What a recipe does after one look at its keys.
enum Step<T> {
    Done(T),
    /// Look again at once.
    Again,
    /// Look again after a change that is newer than this revision.
    Wait(i64),
}

/// Repeats `step` until it is done, through any failures of members. `stop` is polled only between steps, so that the first step
/// is taken even with a timeout of zero.
async fn drive<T, S, W>(
    step: impl Fn() -> S,
    changed: impl Fn(i64) -> W,
    stop: impl Future<Output = SyncError>,
) -> Result<T, SyncError>
where
    S: Future<Output = Result<Step<T>, SyncError>>,
    W: Future<Output = Result<(), Error>>,
{
    let mut stop = std::pin::pin!(stop);
    loop {
        let revision = match step().await {
            Ok(Step::Done(result)) => return Ok(result),
            Ok(Step::Again) => continue,
            Ok(Step::Wait(revision)) => Some(revision),
            Err(error) if is_transient(&error) => None,
            Err(SyncError::Call(error)) if error.is(LEASE_NOT_FOUND) => {
                return Err(SyncError::Lost);
            }
            Err(error) => return Err(error),
        };
        let wait = async {
            // If the watch fails for a lasting cause, the next step reports that cause.
            match revision {
                Some(revision) if changed(revision).await.is_ok() => {}
                Some(_) | None => tokio::time::sleep(PAUSE).await,
            }
        };
        tokio::select! {
            biased;
            error = &mut stop => return Err(error),
            () = wait => {}
        }
    }
}

const LEASE_NOT_FOUND: &str = "etcdserver: requested lease not found";

/// The session of one waiter or holder. Its lease is revoked on drop, so that a dropped future blocks nobody.
#[derive(Debug)]
struct OwnedSession {
    client: Client,
    session: Session,
    is_revoked: bool,
}

impl OwnedSession {
    async fn open(client: &Client, ttl: Duration) -> Result<OwnedSession, SyncError> {
        let session = repeated(|| async { Ok(client.session(ttl).await?) }).await?;
        Ok(OwnedSession { client: client.clone(), session, is_revoked: false })
    }

    fn lease(&self) -> i64 {
        self.session.lease()
    }

    /// Resolves when `cancel` does, or when the lease has ended.
    async fn stopped(&self, cancel: impl Future<Output = ()>) -> SyncError {
        tokio::select! {
            biased;
            () = cancel => SyncError::Cancelled,
            () = self.session.ended() => SyncError::Lost,
        }
    }

    /// Deletes the keys of the session. No write of the session that is still under way can be applied afterwards.
    async fn revoke(mut self) -> Result<(), SyncError> {
        let revoked = repeated(|| revoke(&self.client, self.lease())).await;
        self.is_revoked = true;
        revoked
    }
}

async fn revoke(client: &Client, id: i64) -> Result<(), SyncError> {
    match client.lease_revoke(LeaseRevokeRequest { id }).await {
        Err(error) if !error.is(LEASE_NOT_FOUND) => Err(error.into()),
        Ok(_) | Err(_) => Ok(()),
    }
}

impl Drop for OwnedSession {
    fn drop(&mut self) {
        // Without a runtime, or if the call fails, the lease expires by itself.
        if let (false, Some(runtime)) = (self.is_revoked, quorate_env::Spawner::current()) {
            let (client, lease) = (self.client.clone(), self.lease());
            runtime.spawn(async move { drop(revoke(&client, lease).await) });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_values_of_the_pinned_format_are_read() {
        let read = |value: &'static [u8]| {
            decode::<2>(&KeyValue { value: value.into(), ..KeyValue::default() }).ok()
        };
        assert_eq!((encode(&[7, 3]).as_str(), read(b"v1 7 3")), ("v1 7 3", Some([7, 3])));
        for foreign in [&b""[..], b"v2 7 3", b"v1 7", b"v1 07 3", b"v1 7 3 x", b"7 3", b"\xff"] {
            assert_eq!(read(foreign), None);
        }
    }
}
