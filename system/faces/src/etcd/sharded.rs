//! `etcdserverpb.KV` for a sharded keyspace as a whole. The header of a response has the revision of the shard if the request concerns one, and 0 otherwise.

use prost::Message;
use quorate_member::convert;
use quorate_member::errors;
use quorate_member::errors::mismatch;
use quorate_member::known::Known;
use quorate_services::shards::Whole;
use quorate_shard::Outcome;
use quorate_store::{Answer, Txn, TxnOp, validate};
use quorate_wire::etcd::etcdserverpb as pb;
use quorate_wire::etcd::etcdserverpb::kv_server::Kv;
use tonic::{Request, Response, Status};

impl ShardedKv {
    /// Runs the transaction that `convert` makes of a request.
    async fn run<M: Message>(
        &self,
        request: Request<M>,
        convert: impl FnOnce(M) -> Result<Txn, Status>,
    ) -> Result<Outcome, Status> {
        let (known, fences) = (Known::of(&request), self.service.caller(&request)?.fences);
        let bytes = request.get_ref().encoded_len();
        let txn = convert(request.into_inner())?;
        self.check(&known, &txn, bytes)?;
        self.execute(quorate_shard::Request { txn, fences, operation: None }).await
    }

    /// Runs one operation. Returns its answer and the header.
    async fn run_one<M: Message>(
        &self,
        request: Request<M>,
        convert: impl FnOnce(M) -> Result<TxnOp, Status>,
    ) -> Result<(Answer, Option<pb::ResponseHeader>), Status> {
        let txn = |message| Ok(Txn { success: vec![convert(message)?], ..Txn::default() });
        match self.run(request, txn).await? {
            Outcome { answer: Answer::Txn { mut answers, .. }, revision, .. }
                if answers.len() == 1 =>
            {
                Ok((answers.remove(0), self.service.header(revision)))
            }
            other => Err(mismatch(&other)),
        }
    }
}

#[tonic::async_trait]
impl Kv for ShardedKv {
    async fn range(
        &self,
        request: Request<pb::RangeRequest>,
    ) -> Result<Response<pb::RangeResponse>, Status> {
        match self.run_one(request, |range| convert::range(range).map(TxnOp::Range)).await? {
            (Answer::Range(answer), header) => {
                Ok(Response::new(convert::range_response(answer, header)))
            }
            (other, _) => Err(mismatch(&other)),
        }
    }

    type RangeStreamStream = tokio_stream::Empty<Result<pb::RangeStreamResponse, Status>>;

    async fn range_stream(
        &self,
        _request: Request<pb::RangeRequest>,
    ) -> Result<Response<Self::RangeStreamStream>, Status> {
        Err(self.refusal())
    }

    async fn put(
        &self,
        request: Request<pb::PutRequest>,
    ) -> Result<Response<pb::PutResponse>, Status> {
        match self.run_one(request, |put| convert::put(put).map(TxnOp::Put)).await? {
            (Answer::Put { prev }, header) => {
                Ok(Response::new(pb::PutResponse { header, prev_kv: prev.map(convert::key_value) }))
            }
            (other, _) => Err(mismatch(&other)),
        }
    }

    async fn delete_range(
        &self,
        request: Request<pb::DeleteRangeRequest>,
    ) -> Result<Response<pb::DeleteRangeResponse>, Status> {
        match self.run_one(request, |delete| convert::delete(delete).map(TxnOp::Delete)).await? {
            (Answer::Delete { deleted, prev }, header) => {
                let prev_kvs = prev.into_iter().map(convert::key_value).collect();
                Ok(Response::new(pb::DeleteRangeResponse { header, deleted, prev_kvs }))
            }
            (other, _) => Err(mismatch(&other)),
        }
    }

    async fn txn(
        &self,
        request: Request<pb::TxnRequest>,
    ) -> Result<Response<pb::TxnResponse>, Status> {
        let most = self.service.limits.max_txn_ops;
        let checked = |request| {
            let txn = convert::txn(request, most)?;
            validate::check_txn(&txn, most).map_err(|error| errors::invalid(&error))?;
            Ok(txn)
        };
        match self.run(request, checked).await? {
            Outcome { answer: Answer::Txn { succeeded, answers }, revision, .. } => {
                let header = self.service.header(revision);
                Ok(Response::new(convert::txn_response(succeeded, answers, revision, header)))
            }
            other => Err(mismatch(&other)),
        }
    }

    async fn compact(
        &self,
        _request: Request<pb::CompactionRequest>,
    ) -> Result<Response<pb::CompactionResponse>, Status> {
        Err(self.refusal())
    }
}

/// The service of a sharded keyspace.
pub struct ShardedKv(pub Whole);

impl std::ops::Deref for ShardedKv {
    type Target = Whole;

    fn deref(&self) -> &Whole {
        &self.0
    }
}
