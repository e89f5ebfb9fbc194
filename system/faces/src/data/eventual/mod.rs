//! `quorate.v1.Data` in eventual and causal keyspaces: a replica takes each request, and asks as many others as the request or the keyspace says.
//!
//! [`checks`] refuses what the keyspace does not offer, [`convert`] turns requests into operations and values into messages, [`scan`] visits the keys of one replica, and [`refusals`] has the errors.
//! Linearizable requests are for serial keys: see [`serial`].

mod checks;
pub mod convert;
pub mod refusals;
mod scan;
mod serial;

use super::convert::checked_key;
use super::{Answers, run_all, sized};
use bytes::Bytes;
use quorate_host::eventual::{
    Answer, Context, Eventual, Expiry, OnlyIf, Operation, Rule, SerialOperation, rule_of,
    time_of_day,
};
use quorate_host::{Failure, GroupId, SharedSession};
use quorate_member::errors;
use quorate_member::known::Known;
use quorate_member::service::Service;
use quorate_store::touch::Right;
use quorate_store::{Keyspace, KeyspaceKind};
use quorate_wire::failure;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::data_server::Data;
use quorate_wire::native::v1::{Level, operation, operation_result};
use refusals::{refused, too_few};
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// The service for one call to an eventual or a causal keyspace.
#[derive(Clone)]
pub struct EventualData(Arc<Open>);

/// An eventual or a causal keyspace that this member keeps.
#[derive(Clone)]
pub struct Open {
    /// The shared state of the default keyspace's services.
    service: Arc<Service>,
    replica: Eventual,
    pub(crate) id: u64,
    name: String,
    kind: KeyspaceKind,
    /// The rule for concurrent puts; `None` if the last writer wins.
    rule: Option<Rule>,
    /// The number of replicas of each key.
    all: u32,
    /// How many replicas have a write on disk before it is acknowledged, unless the request says so.
    write: u32,
    /// How many replicas a read compares, unless the request says so.
    read: u32,
}

/// How a request wants its write to be performed.
struct Terms {
    level: Level,
    read_replicas: u32,
    write_replicas: u32,
    context: String,
    operation_id: Option<pb::OperationId>,
}

/// R or W for the host: `None` leaves the choice to the keyspace.
fn chosen(replicas: u32) -> Option<usize> {
    (replicas > 0).then_some(replicas as usize)
}

impl Open {
    /// A keyspace; `None` if this member does not keep it. `service` is that of the default keyspace.
    pub fn new(service: &Arc<Service>, keyspace: &Keyspace) -> Option<Open> {
        let keeps = keyspace.members.contains(&service.host.member_id());
        Some(Open {
            service: service.clone(),
            replica: keeps.then(|| service.host.eventual(GroupId(keyspace.id))).flatten()?,
            id: keyspace.id,
            name: keyspace.name.clone(),
            kind: keyspace.kind,
            rule: rule_of(keyspace),
            all: keyspace.copies() as u32,
            write: keyspace.write_quorum() as u32,
            read: keyspace.read_quorum() as u32,
        })
    }

    /// True for a causal keyspace.
    pub fn is_causal(&self) -> bool {
        self.kind.keeps_causal_order()
    }

    /// The service for a call with this session.
    pub fn serving(mut self, session: Option<&SharedSession>) -> EventualData {
        if let Some(session) = session {
            self.replica = self.replica.in_session(session);
        }
        EventualData(Arc::new(self))
    }
}

impl EventualData {
    /// Runs one operation of a batch.
    async fn run(self, known: Known, operation: pb::Operation) -> operation_result::Kind {
        let reads = matches!(operation.kind, Some(operation::Kind::Get(_)) | None);
        let (open, known) = (&self.0, &known);
        let result = match operation.kind {
            Some(operation::Kind::Get(request)) => {
                open.get(known, request).await.map(operation_result::Kind::Get)
            }
            Some(operation::Kind::Put(request)) => {
                open.put(known, request).await.map(operation_result::Kind::Put)
            }
            Some(operation::Kind::Delete(request)) => {
                open.delete(known, request).await.map(operation_result::Kind::Delete)
            }
            Some(operation::Kind::Update(request)) => {
                open.update(known, request).await.map(operation_result::Kind::Update)
            }
            None => Err(errors::empty_operation()),
        };
        result.unwrap_or_else(|status| {
            operation_result::Kind::Failure(failure::of_code(&status, reads))
        })
    }
}

impl Open {
    async fn get(
        &self,
        known: &Known,
        request: pb::DataGetRequest,
    ) -> Result<pb::DataGetResponse, Status> {
        let pb::DataGetRequest { key, level, max_staleness_ms, read_replicas } = request;
        let (key, level) = (checked_key(key)?, self.check_level(level)?);
        self.check_staleness(max_staleness_ms)?;
        if level == Level::Linearizable {
            return self.get_serial(known, key, read_replicas).await;
        }
        self.check_read_replicas(read_replicas)?;
        let asked = if level == Level::Local { read_replicas.max(1) } else { read_replicas };
        let answers = self.replicas(asked, self.read)?;
        self.check_right(known, &key, Right::Read)?;
        let begun = self.replica.begin_read(&key, chosen(asked));
        let state = begun.map_err(|failure| errors::failed(&failure))?.state().await;
        let state = state.map_err(|failure| self.failed(&failure, answers))?;
        let now = time_of_day();
        let value = state.as_ref().and_then(|state| state.value(now));
        let context = self.rule.map_or_else(String::new, |_| {
            value.as_ref().map(|value| value.context()).unwrap_or_default().to_token(self.id, &key)
        });
        let item = value.and_then(|value| convert::item(key, &value, now));
        let is_local = level == Level::Local && answers == 1;
        let level = if is_local { Level::Local } else { Level::Quorum };
        Ok(pb::DataGetResponse { served: Some(self.served(level, answers)), item, context })
    }

    async fn put(
        &self,
        known: &Known,
        request: pb::DataPutRequest,
    ) -> Result<pb::DataPutResponse, Status> {
        self.check_size(&request)?;
        let pb::DataPutRequest {
            key,
            value,
            lease,
            if_version,
            level,
            write_replicas,
            expire_after_ms,
            context,
            operation_id,
            read_replicas,
        } = request;
        let (key, level) = (checked_key(key)?, self.check_level(level)?);
        if lease != 0 {
            return Err(
                self.lacks("leases", "give the key an expiry time (expire_after_ms in the API)")
            );
        }
        self.check_version(if_version)?;
        let expiry = convert::moment(expire_after_ms).map_or(Expiry::Never, Expiry::At);
        let put =
            Operation::Put { text: value, expiry, only_if: OnlyIf::Always, returns_old: false };
        let terms = Terms { level, read_replicas, write_replicas, context, operation_id };
        let (_, served) = self.perform(known, &key, put, terms).await?;
        Ok(pb::DataPutResponse { served: Some(served), version: String::new() })
    }

    async fn delete(
        &self,
        known: &Known,
        request: pb::DataDeleteRequest,
    ) -> Result<pb::DataDeleteResponse, Status> {
        self.check_size(&request)?;
        let pb::DataDeleteRequest {
            key,
            if_version,
            level,
            write_replicas,
            read_replicas,
            context,
            operation_id,
        } = request;
        let (key, level) = (checked_key(key)?, self.check_level(level)?);
        self.check_version(if_version)?;
        let terms = Terms { level, read_replicas, write_replicas, context, operation_id };
        let (answer, served) = self.perform(known, &key, Operation::Delete, terms).await?;
        let existed = convert::number(&answer)? > 0;
        Ok(pb::DataDeleteResponse { served: Some(served), existed })
    }

    async fn update(
        &self,
        known: &Known,
        request: pb::DataUpdateRequest,
    ) -> Result<pb::DataUpdateResponse, Status> {
        self.check_size(&request)?;
        let pb::DataUpdateRequest {
            key,
            change,
            level,
            write_replicas,
            read_replicas,
            operation_id,
        } = request;
        let (key, level) = (checked_key(key)?, self.check_level(level)?);
        let change = convert::operation(change)?;
        let terms =
            Terms { level, read_replicas, write_replicas, context: String::new(), operation_id };
        let (answer, served) = self.perform(known, &key, change, terms).await?;
        Ok(pb::DataUpdateResponse { served: Some(served), number: convert::number(&answer)? })
    }

    /// Performs an operation on what enough replicas know of the key. Returns when enough of them have the result on disk. The request says how many are
    /// enough, after its level.
    async fn perform(
        &self,
        known: &Known,
        key: &Bytes,
        operation: Operation,
        terms: Terms,
    ) -> Result<(Answer, pb::Served), Status> {
        let Terms { level, read_replicas, write_replicas, context, operation_id } = terms;
        self.check_operation(known, key, &operation)?;
        self.check_read_replicas(read_replicas)?;
        if level == Level::Linearizable {
            self.check_majority(read_replicas.max(write_replicas))?;
            serial::no_context(&context)?;
            return self
                .perform_serial(key, SerialOperation::Update(operation), operation_id)
                .await;
        }
        if operation_id.is_some() {
            let instead = "leave operation_id out, or use a strong keyspace or a serial key of an eventual one";
            return Err(self.lacks("operation ids for plain keys", instead));
        }
        let acks = self.replicas(write_replicas, self.write)?;
        let is_usual_put = read_replicas == 0 && matches!(operation, Operation::Put { .. });
        let asked = match self.rule {
            // The last writer wins whatever the key has, so no other replica is asked.
            None if is_usual_put => 1,
            // A put must succeed wherever W replicas answer.
            Some(_) if is_usual_put && acks < self.read => acks,
            Some(_) | None => read_replicas,
        };
        let answers = self.replicas(asked, self.read)?;
        let operation = self.with_context(key, operation, &context)?;
        let quorums = (chosen(asked), chosen(write_replicas));
        let waiting = self.replica.begin_update(key, operation, quorums);
        let waiting = waiting.map_err(|failure| errors::failed(&failure))?;
        match waiting.answer().await {
            Ok(Answer::Refused(refusal)) => Err(refused(key, refusal)),
            Ok(answer) => Ok((answer, self.served(Level::Quorum, acks))),
            Err(failure) => Err(self.failed(&failure, answers.max(acks))),
        }
    }

    /// Lets a put or a deletion replace what its client has read, if the request has a context.
    fn with_context(
        &self,
        key: &[u8],
        operation: Operation,
        context: &str,
    ) -> Result<Operation, Status> {
        if context.is_empty() {
            return Ok(operation);
        }
        let instead = "its last writer wins, so leave the context out";
        let rule = self.rule.ok_or_else(|| self.lacks("contexts", instead))?;
        let seen = Context::from_token(context, self.id, key);
        Ok(operation.replacing(rule, seen.ok_or_else(|| refusals::foreign_context(context, key))?))
    }

    /// The status for a request that began, and for which so many replicas had to answer.
    fn failed(&self, failure: &Failure, needed: u32) -> Status {
        match failure {
            Failure::Timeout => too_few(&self.name, needed, self.all),
            Failure::Stopped => errors::keyspace_left(),
            &Failure::MissingWrite { actor, needed, applied } => {
                let keyspace = self.name.clone();
                failure::of_missing_write(&pb::MissingWrite { keyspace, actor, needed, applied })
            }
            other => errors::failed(other),
        }
    }

    /// The number of replicas that a request asks for; the usual one if it asks for 0.
    fn replicas(&self, asked: u32, usual: u32) -> Result<u32, Status> {
        match asked {
            0 => Ok(usual),
            asked if asked <= self.all => Ok(asked),
            asked => Err(refusals::too_many(&self.name, asked, self.all)),
        }
    }

    fn served(&self, level: Level, replicas: u32) -> pb::Served {
        let level = if self.is_causal() { Level::Causal } else { level };
        let (level, all_replicas) = (level.into(), self.all);
        pb::Served { level, replicas, all_replicas, ..pb::Served::default() }
    }
}

#[tonic::async_trait]
impl Data for EventualData {
    async fn get(
        &self,
        request: Request<pb::DataGetRequest>,
    ) -> Result<Response<pb::DataGetResponse>, Status> {
        let known = Known::of(&request);
        Ok(sized(&self.0.service, self.0.get(&known, request.into_inner()).await?))
    }

    async fn put(
        &self,
        request: Request<pb::DataPutRequest>,
    ) -> Result<Response<pb::DataPutResponse>, Status> {
        let known = Known::of(&request);
        Ok(Response::new(self.0.put(&known, request.into_inner()).await?))
    }

    async fn delete(
        &self,
        request: Request<pb::DataDeleteRequest>,
    ) -> Result<Response<pb::DataDeleteResponse>, Status> {
        let known = Known::of(&request);
        Ok(Response::new(self.0.delete(&known, request.into_inner()).await?))
    }

    async fn update(
        &self,
        request: Request<pb::DataUpdateRequest>,
    ) -> Result<Response<pb::DataUpdateResponse>, Status> {
        let known = Known::of(&request);
        Ok(Response::new(self.0.update(&known, request.into_inner()).await?))
    }

    type ScanStream = Answers<pb::DataScanResponse>;

    async fn scan(
        &self,
        request: Request<pb::DataScanRequest>,
    ) -> Result<Response<Self::ScanStream>, Status> {
        let known = Known::of(&request);
        Ok(Response::new(scan::open(self.0.clone(), known, request.into_inner()).await?))
    }

    async fn batch(
        &self,
        request: Request<pb::DataBatchRequest>,
    ) -> Result<Response<pb::DataBatchResponse>, Status> {
        let known = Known::of(&request);
        let run = |operation| self.clone().run(known.clone(), operation);
        let response = run_all(&self.0.service, request.into_inner(), run).await?;
        Ok(sized(&self.0.service, response))
    }

    async fn transact(
        &self,
        request: Request<pb::DataTransactRequest>,
    ) -> Result<Response<pb::DataTransactResponse>, Status> {
        let known = Known::of(&request);
        Ok(Response::new(self.0.transact(&known, request.into_inner()).await?))
    }

    async fn new_operation_id(
        &self,
        _request: Request<pb::DataNewOperationIdRequest>,
    ) -> Result<Response<pb::DataNewOperationIdResponse>, Status> {
        Ok(Response::new(pb::DataNewOperationIdResponse {
            operation_id: self.0.new_operation_id(),
        }))
    }

    async fn history(
        &self,
        _request: Request<pb::DataHistoryRequest>,
    ) -> Result<Response<pb::DataHistoryResponse>, Status> {
        Err(self.0.lacks("earlier versions of keys", "use a strong keyspace"))
    }

    type WatchStream = Answers<pb::DataWatchResponse>;

    async fn watch(
        &self,
        _request: Request<pb::DataWatchRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        Err(self.0.lacks("watches", "use a strong keyspace, or Scan from time to time"))
    }
}
