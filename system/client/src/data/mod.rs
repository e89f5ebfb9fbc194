//! Quorate's own API for the keys of a keyspace: `quorate.v1.Data`.
//!
#![doc = concat!("```no_run\n", include_str!("../../examples/orders.rs"), "```")]
//!
//! # What an answer says
//!
//! Reads are linearizable unless you ask for [local](Data::local) ones, which any member answers from its own state. Each answer comes as a
//! [`Read`], which says how it was served and how old the state can be.
//!
//! # What a failed write says
//!
//! A [`WriteError`] says whether the write was applied. The client repeats a write only if no member processed it. A write with a condition
//! on the version ([`Data::put_if`]) can be repeated in any case, because it is applied once at most.
//! Writes to [serial](Data::serial) keys are the exception: the client repeats them until its timeout, and they are applied once. A batch is not repeated.
//!
//! # Transactions
//!
//! [`Data::transaction`] runs a closure that reads and writes several keys as one step, and repeats it after a conflict.
//!
//! # Sessions
//!
//! Calls [in a session](Data::in_session) never go back to an older state, whichever member answers. A member that lacks a write of the session waits for
//! it. If the write does not come, the client asks the other members once each, and then fails with [`Error::missing_write`].
//!
//! # Eventual keyspaces
//!
//! An eventual keyspace takes reads and writes at each of its replicas, also while these cannot reach each other. It has counters, sets and hashes, whose
//! changes add up:
//!
#![doc = concat!("```no_run\n", include_str!("../../examples/carts.rs"), "```")]
//!
//! Such a keyspace has no versions, transactions and watches. The calls for these fail at once.

mod adaptive;
mod error;
mod repeat;
mod session;
mod siblings;
mod streams;
mod transaction;
mod updates;

pub use adaptive::Adaptive;
pub(crate) use adaptive::Choosers;
pub use error::WriteError;
pub use quorate_balance::adaptive::{Consistency, Preference, PreferenceError, Preferences};
pub use quorate_causal::{Guarantees, SessionError, SessionToken};
pub(crate) use repeat::IdleSeries;
pub use session::Session;
pub use siblings::Siblings;
pub use streams::{Changes, Scan};
pub use transaction::Transaction;

use std::pin::Pin;
use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use quorate_wire::etcd::calls::Rpc;
use quorate_wire::failure;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::{operation, operation_result};
use tonic::{Code, Response, Status};

use crate::call::Kind;
use crate::{Client, Error, encoded};

/// The keys of a keyspace; cheap to clone. See [`Client::data`].
#[derive(Debug, Clone)]
pub struct Data {
    pub(crate) client: Client,
    level: pb::Level,
    max_staleness_ms: Option<u64>,
    timeout: Option<Duration>,
    /// How many replicas of an eventual keyspace have a write on disk, and how many a read compares. 0 for as many as the keyspace says.
    quorums: (u32, u32),
    session: Option<Session>,
}

/// A value that was read, and how it was served.
#[derive(Debug, Clone, PartialEq)]
pub struct Read<T> {
    /// The value.
    pub value: T,
    /// The level of the answer, the greatest age of the state, and its position.
    pub served: pb::Served,
}

/// The answer to a call that may write, still encoded; or the error of a member that has not applied it.
type Exchange<'a> = Pin<Box<dyn Future<Output = Result<Result<Bytes, Error>, Error>> + Send + 'a>>;

impl Client {
    /// The keys of this client's keyspace: `client.keyspace("orders")?.data()` has those of the keyspace `orders`. Connects when a call
    /// needs it.
    #[must_use]
    pub fn data(&self) -> Data {
        Data {
            client: self.clone(),
            level: pb::Level::Unspecified,
            max_staleness_ms: None,
            timeout: self.shared.options.request_timeout,
            quorums: (0, 0),
            session: None,
        }
    }
}

impl Data {
    /// The same keys, read from the state of whichever member answers. If that state can be older than `max_staleness`, the member asks
    /// the leader first. `None` allows any age.
    #[must_use]
    pub fn local(self, max_staleness: Option<Duration>) -> Self {
        let milliseconds = |age: Duration| u64::try_from(age.as_millis()).unwrap_or(u64::MAX);
        let max_staleness_ms = max_staleness.map(milliseconds);
        Self { level: pb::Level::Local, max_staleness_ms, ..self }
    }

    /// The same keys of an eventual keyspace, with other numbers of replicas: so many have a write on disk before it is acknowledged, and so many are
    /// compared for a read. 0 stands for as many as the keyspace says. A read sees the newest acknowledged write if both together exceed the number of all
    /// replicas.
    #[must_use]
    pub fn quorums(self, write: u32, read: u32) -> Self {
        Self { quorums: (write, read), ..self }
    }

    /// The serial keys of an eventual keyspace. All clients see one order of the operations on such a key, whichever member they ask, and each operation needs a
    /// majority of the replicas. A key is serial or plain, as it was first written.
    #[must_use]
    pub fn serial(self) -> Self {
        Self { level: pb::Level::Linearizable, quorums: (0, 0), ..self }
    }

    /// The same keys, with the least level that an answer must have.
    #[must_use]
    pub fn level(self, level: pb::Level) -> Self {
        Self { level, ..self }
    }

    /// The same keys in a session. Every call sends the session's token, and the session takes the token of every answer. Handles of several keyspaces
    /// can share one session.
    #[must_use]
    pub fn in_session(self, session: &Session) -> Self {
        Self { session: Some(session.clone()), ..self }
    }

    fn session_for_call(&self) -> Option<Session> {
        let endpoints = self.client.shared.picker.count();
        self.session.as_ref().map(|session| session.for_call(self.timeout, endpoints))
    }

    /// The same keys with another timeout for each call, retries included, than that of the client.
    #[must_use]
    pub fn within(self, timeout: Duration) -> Self {
        Self { timeout: Some(timeout), ..self }
    }

    /// Reads a key: `None` if it does not exist.
    ///
    /// # Errors
    /// Any [`Error`].
    pub async fn get(&self, key: impl AsRef<[u8]>) -> Result<Read<Option<pb::Item>>, Error> {
        let answer = self.get_response(key).await?;
        Ok(Read { value: answer.item, served: answer.served.unwrap_or_default() })
    }

    /// Reads a key, and returns the whole answer.
    ///
    /// # Errors
    /// Any [`Error`].
    pub async fn get_response(&self, key: impl AsRef<[u8]>) -> Result<pb::DataGetResponse, Error> {
        let request = pb::DataGetRequest {
            key: Bytes::copy_from_slice(key.as_ref()),
            level: self.level.into(),
            max_staleness_ms: self.max_staleness_ms,
            read_replicas: self.quorums.1,
        };
        let answer = self.send(Kind::Read, Rpc::DataGet, request.encode_to_vec()).await?;
        decode(answer?)
    }

    /// Reads a page of the earlier versions of a key in a strong keyspace, newest first.
    ///
    /// # Errors
    /// Any [`Error`].
    pub async fn history(
        &self,
        request: pb::DataHistoryRequest,
    ) -> Result<pb::DataHistoryResponse, Error> {
        decode(self.send(Kind::Read, Rpc::DataHistory, request.encode_to_vec()).await??)
    }

    /// Writes a key, and returns the version that this made: an empty one in an eventual keyspace.
    ///
    /// # Errors
    /// A [`WriteError`], which says whether the write was applied.
    pub async fn put(
        &self,
        key: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
    ) -> Result<String, WriteError> {
        self.put_request(self.new_put(key.as_ref(), value.as_ref())).await
    }

    /// Writes a key if it has this version. An empty `version` means that the key does not exist.
    ///
    /// # Errors
    /// A [`WriteError`]; [`WriteError::is_conflict`] if the key has another version.
    pub async fn put_if(
        &self,
        key: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
        version: &str,
    ) -> Result<String, WriteError> {
        let if_version = Some(version.to_owned());
        let request = self.new_put(key.as_ref(), value.as_ref());
        self.put_request(pb::DataPutRequest { if_version, ..request }).await
    }

    fn new_put(&self, key: &[u8], value: &[u8]) -> pb::DataPutRequest {
        let (key, value) = (Bytes::copy_from_slice(key), Bytes::copy_from_slice(value));
        let (level, write_replicas) = (self.level.into(), self.quorums.0);
        pb::DataPutRequest { key, value, level, write_replicas, ..Default::default() }
    }

    /// Writes a key if it has this value; `None` means that the key does not exist. In an eventual keyspace this is for [serial](Data::serial) keys.
    ///
    /// # Errors
    /// A [`WriteError`]; [`WriteError::is_conflict`] if the key has another value.
    pub async fn compare_and_set(
        &self,
        key: impl AsRef<[u8]>,
        expected: Option<&[u8]>,
        value: impl AsRef<[u8]>,
    ) -> Result<(), WriteError> {
        let condition = match expected {
            Some(expected) => pb::Condition::value(&key, expected),
            None => pb::Condition::exists(&key, false),
        };
        let put = pb::Operation::put(&key, value);
        let level = pb::Level::Linearizable;
        let all = Self { level, max_staleness_ms: None, ..self.clone() };
        all.transact(vec![condition], vec![put]).await.map(drop)
    }

    /// Writes a key as a request says, for instance with a lease.
    ///
    /// # Errors
    /// A [`WriteError`], which says whether the write was applied.
    pub async fn put_request(&self, request: pb::DataPutRequest) -> Result<String, WriteError> {
        Ok(self.put_response(request).await?.version)
    }

    /// Writes a key as a request says, and returns the whole answer.
    ///
    /// # Errors
    /// A [`WriteError`], which says whether the write was applied.
    pub async fn put_response(
        &self,
        request: pb::DataPutRequest,
    ) -> Result<pb::DataPutResponse, WriteError> {
        self.write_once((Rpc::DataPut, request.level), request, |it| &mut it.operation_id).await
    }

    /// Deletes a key, and returns whether it existed.
    ///
    /// # Errors
    /// A [`WriteError`], which says whether the delete was applied.
    pub async fn delete(&self, key: impl AsRef<[u8]>) -> Result<bool, WriteError> {
        self.delete_request(key.as_ref(), None).await
    }

    /// Deletes a key if it has this version.
    ///
    /// # Errors
    /// A [`WriteError`]; [`WriteError::is_conflict`] if the key has another version.
    pub async fn delete_if(
        &self,
        key: impl AsRef<[u8]>,
        version: &str,
    ) -> Result<bool, WriteError> {
        self.delete_request(key.as_ref(), Some(version.to_owned())).await
    }

    async fn delete_request(
        &self,
        key: &[u8],
        if_version: Option<String>,
    ) -> Result<bool, WriteError> {
        let request = pb::DataDeleteRequest { if_version, ..self.new_delete(key) };
        Ok(self.delete_response(request).await?.existed)
    }

    fn new_delete(&self, key: &[u8]) -> pb::DataDeleteRequest {
        let (key, (write_replicas, read_replicas)) = (Bytes::copy_from_slice(key), self.quorums);
        let level = self.level.into();
        pb::DataDeleteRequest { key, level, write_replicas, read_replicas, ..Default::default() }
    }

    /// Deletes a key as a request says, and returns the whole answer.
    ///
    /// # Errors
    /// A [`WriteError`], which says whether the deletion was applied.
    pub async fn delete_response(
        &self,
        request: pb::DataDeleteRequest,
    ) -> Result<pb::DataDeleteResponse, WriteError> {
        self.write_once((Rpc::DataDelete, request.level), request, |it| &mut it.operation_id).await
    }

    /// Reads keys in their order, also more than fit into memory. An eventual keyspace has an order of its own, and answers from one replica.
    #[must_use]
    pub fn scan(&self, keys: pb::Keys) -> Scan {
        self.scan_request(pb::DataScanRequest {
            keys: Some(keys),
            level: self.level.into(),
            max_staleness_ms: self.max_staleness_ms,
            ..Default::default()
        })
    }

    /// Reads keys as a request says, for instance the first hundred.
    #[must_use]
    pub fn scan_request(&self, request: pb::DataScanRequest) -> Scan {
        Scan::new(self, request)
    }

    /// Runs operations that do not depend on each other. Each has its own result, in their order.
    ///
    /// # Errors
    /// A [`WriteError`] if the batch as a whole has failed.
    pub async fn batch(
        &self,
        operations: Vec<pb::Operation>,
    ) -> Result<Vec<Result<operation_result::Kind, WriteError>>, WriteError> {
        let kind = kind_of(&operations);
        let request = pb::DataBatchRequest { operations }.encode_to_vec();
        let answer: pb::DataBatchResponse = self.write(kind, Rpc::DataBatch, request).await?;
        answer.results.into_iter().map(error::of_operation).collect()
    }

    /// Applies all operations if all conditions hold, and none otherwise. Returns their results.
    ///
    /// # Errors
    /// A [`WriteError`]; [`WriteError::is_conflict`] if a condition does not hold.
    pub async fn transact(
        &self,
        conditions: Vec<pb::Condition>,
        operations: Vec<pb::Operation>,
    ) -> Result<Read<Vec<operation_result::Kind>>, WriteError> {
        let kind = kind_of(&operations);
        let (level, max_staleness_ms) = (self.level.into(), self.max_staleness_ms);
        let request = pb::DataTransactRequest {
            conditions,
            operations,
            level,
            max_staleness_ms,
            operation_id: None,
        };
        let rpc = Rpc::DataTransact;
        let answer: pb::DataTransactResponse = match kind {
            Kind::Read => self.write(kind, rpc, request.encode_to_vec()).await?,
            Kind::Write => {
                self.write_once((rpc, level), request, |it| &mut it.operation_id).await?
            }
        };
        let results = answer.results.into_iter().map(|result| error::of_operation(result)?);
        let value = results.collect::<Result<_, _>>()?;
        Ok(Read { value, served: answer.served.unwrap_or_default() })
    }

    /// Watches keys from the next change on. The watch survives members and connections: no change is missed, and none comes twice.
    #[must_use]
    pub fn watch(&self, keys: pb::Keys) -> Changes {
        self.watch_after(keys, "")
    }

    /// Watches keys from the first change after a position that an earlier answer had.
    #[must_use]
    pub fn watch_after(&self, keys: pb::Keys, position: &str) -> Changes {
        let (keys, after, level) = (Some(keys), position.to_owned(), self.level.into());
        Changes::new(self, pb::DataWatchRequest { keys, after, level })
    }

    async fn write<R: Message + Default>(
        &self,
        kind: Kind,
        rpc: Rpc,
        request: Vec<u8>,
    ) -> Result<R, WriteError> {
        let failed = |error| match kind {
            // A batch or a transaction without writes changes nothing.
            Kind::Read => WriteError::NotApplied(error),
            Kind::Write => WriteError::of(error),
        };
        let answer = self.send(kind, rpc, request).await.map_err(failed)?;
        decode(answer.map_err(WriteError::NotApplied)?).map_err(WriteError::of)
    }

    /// Boxed and without type parameters, so that it is compiled once.
    fn send(&self, kind: Kind, rpc: Rpc, request: Vec<u8>) -> Exchange<'_> {
        let options = &self.client.shared.options;
        Box::pin(async move {
            let session = self.session_for_call();
            let session = session.as_ref();
            let call = move |channel, request| async move {
                let send = |request| encoded::unary(channel, options, rpc, request);
                match session::carry(session, request, send).await {
                    Ok(answer) => Ok(answer.map(Ok)),
                    Err(status) if kind == Kind::Write => not_applied(status),
                    Err(status) => Err(status),
                }
            };
            self.client.call_within(self.timeout, kind, Bytes::from(request), call).await
        })
    }
}

/// A condition that does not hold is a final answer: the member says that it has not applied the write, although the code alone leaves that open.
fn not_applied(status: Status) -> Result<Response<Result<Bytes, Error>>, Status> {
    let is_not_applied =
        || failure::of_status(&status).is_some_and(|it| it.outcome() == pb::Outcome::NotApplied);
    if status.code() == Code::Aborted && is_not_applied() {
        let (code, message) = (status.code(), status.message().to_owned());
        return Ok(Response::new(Err(Error::Server { code, message })));
    }
    Err(status)
}

/// A call that only reads may be repeated.
fn kind_of(operations: &[pb::Operation]) -> Kind {
    let reads =
        |operation: &pb::Operation| matches!(operation.kind, Some(operation::Kind::Get(_)) | None);
    if operations.iter().all(reads) { Kind::Read } else { Kind::Write }
}

fn decode<R: Message + Default>(answer: Bytes) -> Result<R, Error> {
    R::decode(answer).map_err(|error| Error::unreadable("a member", &error.to_string()))
}
