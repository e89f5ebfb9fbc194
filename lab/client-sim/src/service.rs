//! The calls of `quorate.v1.Data`, served from a [replica](crate::strong) by the rules of `data.proto`.

use std::borrow::Cow;
use std::time::Duration;

use bytes::Bytes;
use http::request::Parts;
use prost::Message;
use quorate_causal::{Access, Dependencies, Session, SessionError};
use quorate_node::Request;
use quorate_store::{
    Action, Answer, Command, Compare, CompareResult, CompareTarget, Delete, KeyRange, KeyValue,
    MemView, Once, OpId, Put, Range, StoreError, Txn, TxnOp, View, validate,
};
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::{condition::Expected, operation, operation_result};
use quorate_wire::{GUARANTEES_METADATA, KEYSPACE_METADATA, SESSION_METADATA};
use quorate_wire::{SESSION_WAIT_METADATA, command, failure};
use tokio::time::{Instant, sleep};
use tonic::Status;

use crate::cluster::Cluster;
use crate::strong::{MEMORY, PATIENCE, Process, request};

const KEYSPACE: &str = "default";
/// The id of the keyspace, and that of the cluster, in session tokens.
const KEYSPACE_ID: u64 = 0;
const HISTORY_ID: u64 = 1;
/// The default of a member's `--max-txn-ops`.
const MAX_TXN_OPS: usize = 128;

/// A call at a member.
pub(crate) struct Call {
    pub cluster: Cluster,
    pub member: usize,
    life: u64,
    /// The id and the name of the keyspace.
    pub keyspace: (u64, String),
    pub session: Option<Session>,
    /// How long the call waits for the writes of its session.
    pub wait: Duration,
    pub is_write: bool,
    /// The call as a line of the trace.
    pub line: Option<String>,
}

pub(crate) fn decode<M: Message + Default>(message: Bytes) -> Result<M, Status> {
    M::decode(message).map_err(|error| Status::invalid_argument(error.to_string()))
}

pub(crate) fn absent(what: &str) -> Status {
    Status::unimplemented(format!("the simulation does not have {what}"))
}

pub(crate) fn text(bytes: &[u8]) -> Cow<'_, str> {
    String::from_utf8_lossy(bytes)
}

fn item(pair: KeyValue) -> pb::Item {
    let version = pair.mod_revision.to_string();
    pb::Item { key: pair.key, value: pair.value, version, ..Default::default() }
}

fn single(key: Bytes) -> Range {
    Range { range: KeyRange::single(key), ..Range::default() }
}

fn compare(condition: pb::Condition) -> Result<Compare, Status> {
    let (result, target) = match condition.expected {
        // A key that does not exist has the revision 0, and no key has a negative one.
        Some(Expected::Version(version)) if !version.is_empty() => {
            (CompareResult::Equal, CompareTarget::Mod(version.parse().unwrap_or(-1)))
        }
        Some(Expected::Version(_) | Expected::Exists(false)) => {
            (CompareResult::Equal, CompareTarget::Mod(0))
        }
        Some(Expected::Exists(true)) => (CompareResult::NotEqual, CompareTarget::Mod(0)),
        Some(Expected::Value(value)) => (CompareResult::Equal, CompareTarget::Value(value)),
        None => return Err(Status::invalid_argument("a condition is empty")),
    };
    Ok(Compare { range: KeyRange::single(condition.key), result, target })
}

/// An operation for the store, and its words in the trace.
fn convert(operation: pb::Operation) -> Result<(TxnOp, String), Status> {
    match operation.kind {
        Some(operation::Kind::Get(pb::DataGetRequest { key, .. })) => {
            Ok((TxnOp::Range(single(key.clone())), format!("get {:?}", text(&key))))
        }
        Some(operation::Kind::Put(pb::DataPutRequest { key, value, lease: 0, .. })) => {
            let words = format!("put {:?} = {}", text(&key), text(&value));
            Ok((TxnOp::Put(Put { key, value, ..Put::default() }), words))
        }
        Some(operation::Kind::Delete(pb::DataDeleteRequest { key, .. })) => {
            let words = format!("delete {:?}", text(&key));
            Ok((TxnOp::Delete(Delete { range: KeyRange::single(key), prev_kv: false }), words))
        }
        Some(operation::Kind::Put(_) | operation::Kind::Update(_)) | None => {
            Err(absent("leases, counters, sets or hashes"))
        }
    }
}

/// The result of an operation in a transaction that has made this revision.
fn result(answer: Answer, revision: i64) -> pb::OperationResult {
    let kind = if let Answer::Range(found) = answer {
        let item = found.kvs.into_iter().next().map(item);
        operation_result::Kind::Get(pb::DataGetResponse { item, ..Default::default() })
    } else if let Answer::Delete { deleted, .. } = answer {
        operation_result::Kind::Delete(pb::DataDeleteResponse {
            served: None,
            existed: deleted > 0,
        })
    } else {
        operation_result::Kind::Put(pb::DataPutResponse {
            served: None,
            version: revision.to_string(),
        })
    };
    pb::OperationResult { kind: Some(kind) }
}

fn served(level: pb::Level, staleness_ms: Option<u64>, revision: i64) -> Option<pb::Served> {
    let (level, position) = (level.into(), revision.to_string());
    Some(pb::Served { level, staleness_ms, position, ..Default::default() })
}

impl Call {
    pub fn new(cluster: Cluster, member: usize, life: u64) -> Call {
        let wait = Duration::from_secs(2);
        let keyspace = (KEYSPACE_ID, KEYSPACE.to_owned());
        Call { cluster, member, life, keyspace, session: None, wait, is_write: false, line: None }
    }

    pub fn token(&self) -> Option<String> {
        Some(self.session.as_ref()?.token().to_string())
    }

    /// Returns the encoded response.
    pub async fn serve(&mut self, head: &Parts, message: Bytes) -> Result<Vec<u8>, Status> {
        let text = |name| head.headers.get(name).and_then(|value| value.to_str().ok());
        let name = text(KEYSPACE_METADATA).unwrap_or(KEYSPACE);
        self.keyspace = (self.keyspace_id(name)?, name.to_owned());
        let is_causal = self.keyspace.0 != KEYSPACE_ID;
        if let Some(token) = text(SESSION_METADATA).or(is_causal.then_some("new")) {
            let guarantees = text(GUARANTEES_METADATA).unwrap_or("all");
            let resume = || Session::resume(HISTORY_ID, &token.parse()?, guarantees.parse()?);
            let refused = |error: SessionError| Status::invalid_argument(error.to_string());
            self.session = Some(resume().map_err(refused)?);
        }
        let wait = text(SESSION_WAIT_METADATA).and_then(|wait| wait.parse().ok());
        self.wait = wait.map_or(self.wait, Duration::from_millis);
        match head.uri.path() {
            "/quorate.v1.Keyspace/Describe" => {
                let pb::KeyspaceDescribeRequest { name } = decode(message)?;
                let kind = match self.keyspace_id(&name)? {
                    KEYSPACE_ID => pb::KeyspaceKind::Strong.into(),
                    _ => pb::KeyspaceKind::Causal.into(),
                };
                let keyspace = Some(pb::KeyspaceInfo { name, kind, ..Default::default() });
                Ok(pb::KeyspaceResponse { header: None, keyspace }.encode_to_vec())
            }
            path if is_causal => self.serve_causal(path, message).await,
            "/quorate.v1.Data/Scan" => Ok(self.scan(decode(message)?).await?.encode_to_vec()),
            "/quorate.v1.Data/Transact" => {
                Ok(self.transact(decode(message)?).await?.encode_to_vec())
            }
            "/quorate.v1.Data/Get" => Ok(self.get(decode(message)?).await?.encode_to_vec()),
            "/quorate.v1.Data/Put" => Ok(self.put(decode(message)?).await?.encode_to_vec()),
            "/quorate.v1.Data/Delete" => Ok(self.delete(decode(message)?).await?.encode_to_vec()),
            "/quorate.v1.Data/NewOperationId" => {
                let mut state = self.cluster.lock();
                let id = pb::OperationId {
                    client: state.dice.next_u64(),
                    sequence: state.now().0 / 1_000,
                };
                Ok(pb::DataNewOperationIdResponse { operation_id: Some(id) }.encode_to_vec())
            }
            path => Err(absent(path)),
        }
    }

    fn keyspace_id(&self, name: &str) -> Result<u64, Status> {
        let causal = self.cluster.lock().causal_keyspaces.iter().position(|it| it == name);
        let id = (name == KEYSPACE).then_some(KEYSPACE_ID).or(causal.map(|at| at as u64 + 1));
        id.ok_or_else(|| Status::not_found(format!("the simulation has no keyspace {name:?}")))
    }

    /// The state for a read at a level, and how the read is served.
    async fn show(
        &mut self,
        level: pb::Level,
        max_staleness_ms: Option<u64>,
    ) -> Result<(View<MemView>, Option<pb::Served>), Status> {
        let (mut level, mut staleness_ms) = match level {
            pb::Level::Local => (pb::Level::Local, self.await_session().await?),
            pb::Level::Causal | pb::Level::Sequential => {
                (pb::Level::Sequential, self.await_session().await?)
            }
            pb::Level::Unspecified | pb::Level::Linearizable | pb::Level::Quorum => {
                (pb::Level::Linearizable, None)
            }
        };
        let is_too_old = |most| staleness_ms.is_none_or(|age| age > most);
        if level == pb::Level::Linearizable || max_staleness_ms.is_some_and(is_too_old) {
            self.await_read_index().await?;
            (level, staleness_ms) = (pb::Level::Linearizable, Some(0));
        }
        let view = self.with_process(|process| process.view.clone())?;
        self.observe(Access::Read, view.revision());
        let served = served(level, staleness_ms, view.revision());
        Ok((view, served))
    }

    async fn get(&mut self, get: pb::DataGetRequest) -> Result<pb::DataGetResponse, Status> {
        self.line = Some(format!("get {:?}", text(&get.key)));
        let (view, served) = self.show(get.level(), get.max_staleness_ms).await?;
        let item = view.range(&single(get.key)).expect(MEMORY).kvs.into_iter().next().map(item);
        let value = item.as_ref().map_or("nothing".into(), |it| text(&it.value));
        let level = served.clone().unwrap_or_default().level();
        self.line = self.line.take().map(|line| format!("{line} = {value} ({level:?})"));
        Ok(pb::DataGetResponse { served, item, ..Default::default() })
    }

    /// Answers with one message. A continuation is the revision of the scan and the last key.
    async fn scan(&mut self, scan: pb::DataScanRequest) -> Result<pb::DataScanResponse, Status> {
        let pb::Keys { key, prefix, start, end } = scan.keys.clone().unwrap_or_default();
        self.line = Some(format!("scan {:?}", text(&prefix)));
        let (view, served, revision, last) = match scan.continuation.split_first_chunk() {
            None => {
                let (view, served) = self.show(scan.level(), scan.max_staleness_ms).await?;
                (view.clone(), served, view.revision(), &[][..])
            }
            Some((revision, last)) => {
                let (view, _) = self.show(pb::Level::Linearizable, None).await?;
                let revision = i64::from_be_bytes(*revision);
                (view, served(pb::Level::Local, None, revision), revision, last)
            }
        };
        let range = KeyRange::prefix(prefix);
        let found =
            view.range(&Range { range, revision, keys_only: scan.keys_only, ..Range::default() });
        let mut pairs = found.map_err(|_| Status::invalid_argument("a wrong continuation"))?.kvs;
        pairs.retain(|KeyValue { key: found, .. }| {
            let is_inside = *found >= start && (end.is_empty() || *found < end);
            is_inside && (key.is_empty() || *found == key) && found[..] > *last
        });
        let mut continuation = Bytes::new();
        if (1..pairs.len() as u64).contains(&scan.limit) {
            pairs.truncate(scan.limit as usize);
            continuation =
                [&revision.to_be_bytes()[..], &pairs[pairs.len() - 1].key].concat().into();
        }
        let items = pairs.into_iter().map(item).collect();
        Ok(pb::DataScanResponse { served, items, continuation, session: String::new() })
    }

    async fn put(&mut self, put: pb::DataPutRequest) -> Result<pb::DataPutResponse, Status> {
        let (key, if_version, id) = (put.key.clone(), put.if_version.clone(), put.operation_id);
        let served = self.write(key, if_version, id, operation::Kind::Put(put)).await?.served;
        Ok(pb::DataPutResponse { version: served.clone().unwrap_or_default().position, served })
    }

    async fn delete(
        &mut self,
        delete: pb::DataDeleteRequest,
    ) -> Result<pb::DataDeleteResponse, Status> {
        let pb::DataDeleteRequest { key, if_version, operation_id: id, .. } = delete.clone();
        let answer = self.write(key, if_version, id, operation::Kind::Delete(delete)).await?;
        let result = &answer.results[0].kind;
        let existed = matches!(result, Some(operation_result::Kind::Delete(it)) if it.existed);
        Ok(pb::DataDeleteResponse { served: answer.served, existed })
    }

    /// Runs one write as a transaction.
    async fn write(
        &mut self,
        key: Bytes,
        if_version: Option<String>,
        operation_id: Option<pb::OperationId>,
        kind: operation::Kind,
    ) -> Result<pb::DataTransactResponse, Status> {
        let conditions = Vec::from_iter(if_version.map(|it| pb::Condition::version(key, it)));
        let operations = vec![pb::Operation { kind: Some(kind) }];
        let request =
            pb::DataTransactRequest { conditions, operations, operation_id, ..Default::default() };
        self.transact(request).await
    }

    async fn transact(
        &mut self,
        request: pb::DataTransactRequest,
    ) -> Result<pb::DataTransactResponse, Status> {
        let level = request.level();
        let compares = request.conditions.into_iter().map(compare).collect::<Result<_, _>>()?;
        let (success, words): (Vec<_>, Vec<_>) =
            request.operations.into_iter().map(convert).collect::<Result<_, _>>()?;
        self.line = Some(words.join(", "));
        self.is_write = success.iter().any(|operation| !matches!(operation, TxnOp::Range(_)));
        let txn = Txn { compares, success, failure: Vec::new() };
        validate::check_txn(&txn, MAX_TXN_OPS)
            .map_err(|error| Status::invalid_argument(format!("{error:?}")))?;
        let (answer, served, revision) = if self.is_write {
            let (answer, revision) = self.replicate(Action::Txn(txn), request.operation_id).await?;
            (answer, served(pb::Level::Linearizable, Some(0), revision), revision)
        } else {
            let (view, served) = self.show(level, request.max_staleness_ms).await?;
            (view.read_txn(&txn).expect(MEMORY), served, view.revision())
        };
        let Answer::Txn { succeeded: true, answers } = answer else {
            let refusal = Status::aborted("a condition does not hold");
            return Err(failure::attach(&refusal, &failure::of_code(&refusal, true)));
        };
        if self.is_write {
            self.observe(Access::Write, revision);
        }
        let results = answers.into_iter().map(|answer| result(answer, revision)).collect();
        Ok(pb::DataTransactResponse { served, results })
    }

    /// Passes an action through the log. Returns its answer and its revision.
    async fn replicate(
        &mut self,
        mut action: Action,
        id: Option<pb::OperationId>,
    ) -> Result<(Answer, i64), Status> {
        if let Some(pb::OperationId { client, sequence }) = id {
            let (received, request) =
                (self.cluster.lock().now().0 / 1_000, command::checksum(&action));
            action = Action::Once(Box::new(Once { client, sequence, received, request, action }));
        }
        let (origin, seq) = self.next_number()?;
        let payload = command::encode(&Command::new(OpId { origin, seq, floor: 0 }, action));
        self.cluster.feed(self.member, request(Request::Propose { seq, payload }));
        let Some(outcome) = self.wait_for(PATIENCE, |it| it.outcomes.remove(&seq)).await? else {
            self.cluster.feed(self.member, request(Request::Forget { seq }));
            return Err(Status::unavailable("no majority has confirmed the write in time"));
        };
        self.observe(Access::Read, outcome.revision);
        match outcome.result {
            Ok(answer) => Ok((answer, outcome.revision)),
            Err(StoreError::OperationForgotten) => {
                Err(Status::unknown("the operation id has expired"))
            }
            Err(error) => Err(Status::invalid_argument(format!("{error:?}"))),
        }
    }

    /// Waits until the member has the writes of the session. Returns the greatest age of the member's state, in milliseconds.
    async fn await_session(&self) -> Result<Option<u64>, Status> {
        let demanded = self.session.as_ref().and_then(|session| session.demands(Access::Read));
        let needed = demanded.map_or(0, |writes| writes.position(KEYSPACE_ID));
        let applied = |process: &mut Process| process.view.revision() as u64;
        if self.wait_for(self.wait, |it| (applied(it) >= needed).then_some(())).await?.is_none() {
            let (keyspace, applied) = (KEYSPACE.to_owned(), self.with_process(applied)?);
            return Err(failure::of_missing_write(&pb::MissingWrite {
                keyspace,
                actor: 0,
                needed,
                applied,
            }));
        }
        let now = self.cluster.lock().now();
        let confirmed = self.with_process(|process| process.freshness.confirmed())?;
        Ok(confirmed.map(|at| now.since(at).as_millis() as u64 + 1))
    }

    /// Waits until the member has every write that was acknowledged before this call.
    async fn await_read_index(&self) -> Result<(), Status> {
        let asked = self.cluster.lock().now();
        let (_, token) = self.next_number()?;
        self.cluster.feed(self.member, request(Request::Read { token }));
        let applied = self.wait_for(PATIENCE, |process| {
            let index = *process.read_indices.get(&token)?;
            process.freshness.note_read_index(index, asked);
            (process.view.applied().0 >= index).then(|| process.read_indices.remove(&token))
        });
        applied
            .await?
            .map(drop)
            .ok_or_else(|| Status::unavailable("no leader has confirmed the read in time"))
    }

    fn observe(&mut self, access: Access, revision: i64) {
        if let Some(session) = &mut self.session {
            session.observe(access, &Dependencies::revision(KEYSPACE_ID, revision as u64));
        }
    }

    /// The origin of the process, and a new number for a command or a read.
    fn next_number(&self) -> Result<(u64, u64), Status> {
        self.with_process(|process| {
            process.last_number += 1;
            (process.origin, process.last_number)
        })
    }

    /// Fails if the member has crashed since the call began. The client never gets that error, because the answer is lost.
    fn with_process<R>(&self, act: impl FnOnce(&mut Process) -> R) -> Result<R, Status> {
        let machine = &mut self.cluster.lock().machines[self.member];
        let process = machine.strong.process.as_mut().filter(|_| machine.life == self.life);
        process.map(act).ok_or_else(|| Status::cancelled("the member has crashed"))
    }

    /// Checks a condition every virtual millisecond. `None` if it does not hold in time.
    async fn wait_for<R>(
        &self,
        limit: Duration,
        mut check: impl FnMut(&mut Process) -> Option<R>,
    ) -> Result<Option<R>, Status> {
        let begun = Instant::now();
        loop {
            let found = self.with_process(&mut check)?;
            if found.is_some() || begun.elapsed() >= limit {
                return Ok(found);
            }
            sleep(Duration::from_millis(1)).await;
        }
    }
}
