//! `quorate.v1.Data`: the keys of a keyspace, in terms that every kind of keyspace has.
//!
//! In strong keyspaces the service uses the same functions for rights, limits, fencing and large responses as etcd's
//! services. [`served`] chooses the state that a response shows and says how old it can be, [`convert`] turns messages
//! into the store's types, [`scan`] and [`watch`] serve the two streams, [`history`] reads earlier versions, [`once`]
//! handles operation ids, and [`quorate_member::outcome`] says of each failed call whether it was applied. [`eventual`]
//! is the service of eventual keyspaces, and [`sharded`] that of sharded ones.

mod batch;
mod convert;
mod eventual;
mod history;
mod once;
mod scan;
mod served;
pub mod sharded;
mod watch;

pub use eventual::Open as Leaderless;

use crate::data::batch::run_all;
use crate::data::convert::{checked_key, item, operation, result};
use crate::data::served::{CallSession, Shown, check_level, linearizable_at};
use prost::Message;
use quorate_causal::Access;
use quorate_member::access::leader_watch;
use quorate_member::budget;
use quorate_member::errors;
use quorate_member::errors::{settled, unreadable};
use quorate_member::known::Known;
use quorate_member::service::Service;
use quorate_store::touch::Span;
use quorate_store::{Action, Answer, Caller, Delete, KeyRange, Range, Txn, TxnOp, validate};
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::data_server::Data;
use quorate_wire::native::v1::{operation, operation_result};
use std::pin::Pin;
use std::sync::Arc;
use tokio_stream::Stream;
use tonic::{Request, Response, Status};

/// The service.
#[derive(Clone)]
pub struct DataService(pub Arc<Service>);

/// The responses of a streaming call.
type Answers<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

impl DataService {
    async fn read(
        &self,
        known: &Known,
        session: &CallSession,
        request: pb::DataGetRequest,
    ) -> Result<pb::DataGetResponse, Status> {
        let key = checked_key(request.key)?;
        convert::no_quorums([request.read_replicas])?;
        let shown = Shown::new(&self.0, session, request.level, request.max_staleness_ms).await?;
        self.0.may_read(known, &shown.view, Span::key(&key))?;
        self.0.host.stats().ranges.count();
        let range = Range { range: KeyRange::single(key), ..Range::default() };
        let found = shown.view.range(&range).map_err(unreadable)?.kvs.into_iter().next();
        Ok(pb::DataGetResponse {
            served: Some(shown.served()),
            item: found.map(quorate_member::convert::key_value).map(item),
            context: String::new(),
        })
    }

    async fn write(
        &self,
        caller: Caller,
        session: &CallSession,
        mut request: pb::DataPutRequest,
    ) -> Result<pb::DataPutResponse, Status> {
        check_level(request.level)?;
        let id = request.operation_id.take();
        let condition = condition(&request.key, request.if_version.clone());
        let put = convert::put(request)?;
        let (_, revision) = match condition {
            None => self.apply(caller, session, id, Action::Put(put)).await?,
            Some(condition) => {
                self.apply_if(caller, session, id, condition, TxnOp::Put(put)).await?
            }
        };
        let served = Some(linearizable_at(revision));
        Ok(pb::DataPutResponse { served, version: revision.to_string() })
    }

    async fn remove(
        &self,
        caller: Caller,
        session: &CallSession,
        request: pb::DataDeleteRequest,
    ) -> Result<pb::DataDeleteResponse, Status> {
        check_level(request.level)?;
        convert::no_quorums([request.write_replicas, request.read_replicas])?;
        convert::no_context_or_id(&request.context, None)?;
        let (id, condition) = (request.operation_id, condition(&request.key, request.if_version));
        let range = KeyRange::single(checked_key(request.key)?);
        let delete = Delete { range, prev_kv: false };
        let (answer, revision) = match condition {
            None => self.apply(caller, session, id, Action::Delete(delete)).await?,
            Some(condition) => {
                self.apply_if(caller, session, id, condition, TxnOp::Delete(delete)).await?
            }
        };
        let Answer::Delete { deleted, .. } = answer else { return Err(errors::mismatch(&answer)) };
        let served = Some(linearizable_at(revision));
        Ok(pb::DataDeleteResponse { served, existed: deleted > 0 })
    }

    /// Applies an operation if a condition holds. Returns its answer and the revision.
    async fn apply_if(
        &self,
        caller: Caller,
        session: &CallSession,
        id: Option<pb::OperationId>,
        condition: pb::Condition,
        operation: TxnOp,
    ) -> Result<(Answer, i64), Status> {
        let conditions = [condition];
        let txn = self.transaction(&conditions, vec![operation])?;
        let (answer, revision) = self.apply(caller, session, id, Action::Txn(txn)).await?;
        let mut answers = convert::succeeded(&conditions, answer)?;
        Ok((answers.pop().ok_or_else(|| errors::mismatch(&answers))?, revision))
    }

    /// Replicates a write, and records its revision in the session. Returns the answer and the revision.
    async fn apply(
        &self,
        caller: Caller,
        session: &CallSession,
        id: Option<pb::OperationId>,
        action: Action,
    ) -> Result<(Answer, i64), Status> {
        let action = once::with_id(action, id)?;
        let (answer, revision) = settled(self.0.write(caller, action).await?)?;
        // Every answer but that of a plain put tells something about the state.
        if !matches!(answer, Answer::Put { .. }) {
            session.observe(&self.0, Access::Read, revision);
        }
        if !matches!(answer, Answer::Txn { succeeded: false, .. }) {
            session.observe(&self.0, Access::Write, revision);
        }
        Ok((answer, revision))
    }

    /// If the conditions do not hold, the transaction reads their keys, so that the refusal can say which one is to
    /// blame.
    fn transaction(
        &self,
        conditions: &[pb::Condition],
        success: Vec<TxnOp>,
    ) -> Result<Txn, Status> {
        let most = self.0.limits.max_txn_ops;
        errors::check_count("conditions", conditions.len(), most)?;
        errors::check_count("operations", success.len(), most)?;
        let compares = conditions.iter().map(convert::compare).collect::<Result<_, _>>()?;
        let failure = conditions.iter().map(convert::read_of).collect();
        let txn = Txn { compares, success, failure };
        validate::check_txn(&txn, most).map_err(|error| errors::invalid(&error))?;
        Ok(txn)
    }

    /// Runs one operation of a batch.
    async fn run(
        self,
        caller: Caller,
        known: Known,
        session: CallSession,
        operation: pb::Operation,
    ) -> operation_result::Kind {
        let (result, reads) = match operation.kind {
            Some(operation::Kind::Get(request)) => {
                (self.read(&known, &session, request).await.map(operation_result::Kind::Get), true)
            }
            Some(operation::Kind::Put(request)) => (
                self.write(caller, &session, request).await.map(operation_result::Kind::Put),
                false,
            ),
            Some(operation::Kind::Delete(request)) => (
                self.remove(caller, &session, request).await.map(operation_result::Kind::Delete),
                false,
            ),
            Some(operation::Kind::Update(_)) => (Err(convert::no_updates()), false),
            None => (Err(errors::empty_operation()), true),
        };
        result.unwrap_or_else(|status| {
            operation_result::Kind::Failure(quorate_wire::failure::of_code(&status, reads))
        })
    }
}

/// A response that counts against the memory for large responses.
fn sized<T: Message>(service: &Service, response: T) -> Response<T> {
    let permit = service.budget.correct(None, 0, response.encoded_len() as u64);
    budget::until_sent(Response::new(response), permit)
}

/// The condition that a key has a version, if one is given.
fn condition(key: &bytes::Bytes, version: Option<String>) -> Option<pb::Condition> {
    let expected = pb::condition::Expected::Version(version?);
    Some(pb::Condition { key: key.clone(), expected: Some(expected) })
}

#[tonic::async_trait]
impl Data for DataService {
    async fn get(
        &self,
        request: Request<pb::DataGetRequest>,
    ) -> Result<Response<pb::DataGetResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let (known, session) = (Known::of(&request), CallSession::of(&request));
        Ok(sized(&self.0, self.read(&known, &session, request.into_inner()).await?))
    }

    async fn put(
        &self,
        request: Request<pb::DataPutRequest>,
    ) -> Result<Response<pb::DataPutResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let (caller, session) = (self.0.caller(&request)?, CallSession::of(&request));
        Ok(Response::new(self.write(caller, &session, request.into_inner()).await?))
    }

    async fn delete(
        &self,
        request: Request<pb::DataDeleteRequest>,
    ) -> Result<Response<pb::DataDeleteResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let (caller, session) = (self.0.caller(&request)?, CallSession::of(&request));
        Ok(Response::new(self.remove(caller, &session, request.into_inner()).await?))
    }

    async fn update(
        &self,
        _request: Request<pb::DataUpdateRequest>,
    ) -> Result<Response<pb::DataUpdateResponse>, Status> {
        Err(convert::no_updates())
    }

    type ScanStream = Answers<pb::DataScanResponse>;

    async fn scan(
        &self,
        request: Request<pb::DataScanRequest>,
    ) -> Result<Response<Self::ScanStream>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let (known, session) = (Known::of(&request), CallSession::of(&request));
        Ok(Response::new(scan::open(&self.0, known, &session, request.into_inner()).await?))
    }

    async fn batch(
        &self,
        request: Request<pb::DataBatchRequest>,
    ) -> Result<Response<pb::DataBatchResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let (caller, known) = (self.0.caller(&request)?, Known::of(&request));
        let session = CallSession::of(&request);
        let run =
            |operation| self.clone().run(caller.clone(), known.clone(), session.clone(), operation);
        Ok(sized(&self.0, run_all(&self.0, request.into_inner(), run).await?))
    }

    async fn transact(
        &self,
        request: Request<pb::DataTransactRequest>,
    ) -> Result<Response<pb::DataTransactResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let (caller, known) = (self.0.caller(&request)?, Known::of(&request));
        let session = CallSession::of(&request);
        let pb::DataTransactRequest {
            conditions,
            operations,
            level,
            max_staleness_ms,
            operation_id,
        } = request.into_inner();
        check_level(level)?;
        let operations = operations.into_iter().map(operation).collect::<Result<Vec<_>, _>>()?;
        let reads_only = operations.iter().all(|operation| matches!(operation, TxnOp::Range(_)));
        let txn = self.transaction(&conditions, operations)?;
        let (answer, served) = if reads_only && operation_id.is_none() {
            let shown = Shown::new(&self.0, &session, level, max_staleness_ms).await?;
            self.0.may_read_txn(&known, &shown.view, &txn)?;
            let answer = shown.view.read_txn(&txn).map_err(unreadable)?;
            self.0.host.stats().answered(&answer);
            (answer, shown.served())
        } else {
            let (answer, revision) =
                self.apply(caller, &session, operation_id, Action::Txn(txn)).await?;
            (answer, linearizable_at(revision))
        };
        let answers = convert::succeeded(&conditions, answer)?;
        let version = served.position.clone();
        let results = answers.into_iter().map(|answer| result(answer, &version));
        let results = results.collect::<Result<_, _>>()?;
        Ok(sized(&self.0, pb::DataTransactResponse { served: Some(served), results }))
    }

    async fn new_operation_id(
        &self,
        _request: Request<pb::DataNewOperationIdRequest>,
    ) -> Result<Response<pb::DataNewOperationIdResponse>, Status> {
        Ok(Response::new(pb::DataNewOperationIdResponse { operation_id: once::new_id(&self.0)? }))
    }

    async fn history(
        &self,
        request: Request<pb::DataHistoryRequest>,
    ) -> Result<Response<pb::DataHistoryResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let (known, session) = (Known::of(&request), CallSession::of(&request));
        Ok(sized(&self.0, history::read(&self.0, &known, &session, request.into_inner()).await?))
    }

    type WatchStream = Answers<pb::DataWatchResponse>;

    async fn watch(
        &self,
        request: Request<pb::DataWatchRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        Ok(Response::new(watch::open(&self.0, request).await?))
    }
}
