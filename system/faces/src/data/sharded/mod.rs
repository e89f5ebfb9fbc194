//! `quorate.v1.Data` for a sharded keyspace as a whole. Every call is a transaction of the coordinator, and is linearizable.

mod streams;

use super::convert::{self, checked_key};
use super::served::{check_level, linearizable_at};
use super::{Answers, DataService, condition, once, run_all, sized};
use prost::Message;
use quorate_member::errors;
use quorate_member::known::Known;
use quorate_services::shards::Whole;
use quorate_shard::Outcome;
use quorate_store::shard::Lock;
use quorate_store::{
    Action, Answer, Caller, Compare, CompareTarget, Delete, KeyRange, OperationId, TxnOp,
};
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::data_server::Data;
use quorate_wire::native::v1::{operation, operation_result};
use tonic::{Request, Response, Status};

/// How every answer is served. Only watches and scans have positions.
fn served() -> pb::Served {
    pb::Served { position: String::new(), ..linearizable_at(0) }
}

/// A client's call to a sharded keyspace.
#[derive(Clone)]
struct Call {
    whole: Whole,
    known: Known,
    caller: Caller,
}

impl Call {
    fn of<T>(whole: &Whole, request: &Request<T>) -> Result<Call, Status> {
        let caller = whole.service.caller(request)?;
        Ok(Call { whole: whole.clone(), known: Known::of(request), caller })
    }

    /// Runs operations if the conditions hold. The request had `bytes` bytes.
    async fn transact(
        &self,
        conditions: &[pb::Condition],
        operations: Vec<TxnOp>,
        id: Option<pb::OperationId>,
        bytes: usize,
    ) -> Result<Vec<pb::OperationResult>, Status> {
        let mut txn =
            DataService(self.whole.service.clone()).transaction(conditions, operations)?;
        self.whole.check(&self.known, &txn, bytes)?;
        let is_version = |compare: &Compare| matches!(compare.target, CompareTarget::Mod(_));
        // The reads of the failure branch only explain which condition failed. They would make an outdated transaction take locks.
        let is_unexplained = txn.compares.iter().any(is_version)
            && Lock::of_txn(&txn).windows(2).any(|pair| pair[0].range != pair[1].range);
        if is_unexplained {
            txn.failure.clear();
        }
        let (operation, action) = match once::with_id(Action::Txn(txn), id)? {
            Action::Once(once) => (Some(OperationId::new(&self.caller, &once)), once.action),
            action => (None, action),
        };
        let Action::Txn(txn) = action else { return Err(errors::mismatch(&action)) };
        let request = quorate_shard::Request { txn, fences: self.caller.fences.clone(), operation };
        let Outcome { answer, revision, outdated } = self.whole.execute(request).await?;
        if is_unexplained && matches!(answer, Answer::Txn { succeeded: false, .. }) {
            return Err(match outdated {
                Some(key) => errors::condition_failed(&key, "has another version"),
                None => Status::aborted("quorate: a condition does not hold: read the keys again"),
            });
        }
        let version = if revision > 0 { revision.to_string() } else { String::new() };
        let answers = convert::succeeded(conditions, answer)?;
        answers.into_iter().map(|answer| convert::result(answer, &version)).collect()
    }

    /// Runs one operation with its own condition and id.
    async fn run(&self, operation: operation::Kind) -> Result<operation_result::Kind, Status> {
        let bytes = operation.encoded_len();
        let (level, id, condition, operation) = match operation {
            operation::Kind::Get(get) => {
                convert::no_quorums([get.read_replicas])?;
                (get.level, None, None, convert::read(checked_key(get.key)?))
            }
            operation::Kind::Put(mut put) => {
                let condition = condition(&put.key, put.if_version.clone());
                (put.level, put.operation_id.take(), condition, TxnOp::Put(convert::put(put)?))
            }
            operation::Kind::Delete(delete) => {
                convert::no_quorums([delete.write_replicas, delete.read_replicas])?;
                convert::no_context_or_id(&delete.context, None)?;
                let condition = condition(&delete.key, delete.if_version);
                let range = KeyRange::single(checked_key(delete.key)?);
                let operation = TxnOp::Delete(Delete { range, prev_kv: false });
                (delete.level, delete.operation_id, condition, operation)
            }
            operation::Kind::Update(_) => return Err(convert::no_updates()),
        };
        check_level(level)?;
        let mut results = self.transact(condition.as_slice(), vec![operation], id, bytes).await?;
        let mut result =
            results.pop().and_then(|it| it.kind).ok_or_else(errors::empty_operation)?;
        match &mut result {
            operation_result::Kind::Get(pb::DataGetResponse { served: how, .. })
            | operation_result::Kind::Put(pb::DataPutResponse { served: how, .. })
            | operation_result::Kind::Delete(pb::DataDeleteResponse { served: how, .. }) => {
                *how = Some(served());
            }
            operation_result::Kind::Failure(_) | operation_result::Kind::Update(_) => {}
        }
        Ok(result)
    }
}

/// Answers a call that is one operation of this kind.
macro_rules! one {
    ($whole:expr, $request:expr, $kind:ident) => {{
        let call = Call::of($whole, &$request)?;
        match call.run(operation::Kind::$kind($request.into_inner())).await? {
            operation_result::Kind::$kind(response) => Ok(Response::new(response)),
            other => Err(errors::mismatch(&other)),
        }
    }};
}

#[tonic::async_trait]
impl Data for ShardedData {
    async fn get(
        &self,
        request: Request<pb::DataGetRequest>,
    ) -> Result<Response<pb::DataGetResponse>, Status> {
        one!(self, request, Get)
    }

    async fn put(
        &self,
        request: Request<pb::DataPutRequest>,
    ) -> Result<Response<pb::DataPutResponse>, Status> {
        one!(self, request, Put)
    }

    async fn delete(
        &self,
        request: Request<pb::DataDeleteRequest>,
    ) -> Result<Response<pb::DataDeleteResponse>, Status> {
        one!(self, request, Delete)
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
        Ok(Response::new(streams::scan(self, request).await?))
    }

    async fn batch(
        &self,
        request: Request<pb::DataBatchRequest>,
    ) -> Result<Response<pb::DataBatchResponse>, Status> {
        let call = Call::of(self, &request)?;
        let run = |pb::Operation { kind }| {
            let call = call.clone();
            async move {
                let reads = matches!(kind, None | Some(operation::Kind::Get(_)));
                let result = match kind {
                    Some(kind) => call.run(kind).await,
                    None => Err(errors::empty_operation()),
                };
                result.unwrap_or_else(|status| {
                    let known = quorate_wire::failure::of_status(&status);
                    let failure = known.unwrap_or(quorate_wire::failure::of_code(&status, reads));
                    operation_result::Kind::Failure(failure)
                })
            }
        };
        Ok(sized(&self.service, run_all(&self.service, request.into_inner(), run).await?))
    }

    async fn transact(
        &self,
        request: Request<pb::DataTransactRequest>,
    ) -> Result<Response<pb::DataTransactResponse>, Status> {
        let (call, bytes) = (Call::of(self, &request)?, request.get_ref().encoded_len());
        let pb::DataTransactRequest { conditions, operations, level, operation_id, .. } =
            request.into_inner();
        check_level(level)?;
        let operations =
            operations.into_iter().map(convert::operation).collect::<Result<_, _>>()?;
        let results = call.transact(&conditions, operations, operation_id, bytes).await?;
        Ok(sized(&self.service, pb::DataTransactResponse { served: Some(served()), results }))
    }

    async fn new_operation_id(
        &self,
        _request: Request<pb::DataNewOperationIdRequest>,
    ) -> Result<Response<pb::DataNewOperationIdResponse>, Status> {
        let operation_id = once::new_id(&self.service)?;
        Ok(Response::new(pb::DataNewOperationIdResponse { operation_id }))
    }

    async fn history(
        &self,
        _request: Request<pb::DataHistoryRequest>,
    ) -> Result<Response<pb::DataHistoryResponse>, Status> {
        Err(self.refusal())
    }

    type WatchStream = Answers<pb::DataWatchResponse>;

    async fn watch(
        &self,
        request: Request<pb::DataWatchRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        Ok(Response::new(streams::watch(self, request).await?))
    }
}

/// The service of a sharded keyspace.
pub struct ShardedData(pub Whole);

impl std::ops::Deref for ShardedData {
    type Target = Whole;

    fn deref(&self) -> &Whole {
        &self.0
    }
}
