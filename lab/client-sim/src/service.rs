//! The calls that the typed client makes, served from a [replica](crate::strong) by the rules of `data.proto`.

use std::time::Duration;

use bytes::Bytes;
use http::request::Parts;
use prost::Message;
use quorate_causal::{Access, Dependencies, Session, SessionError};
use quorate_node::Request;
use quorate_store::{
    Action, Answer, Command, Compare, CompareResult, CompareTarget, Delete, KeyRange, Once, OpId,
    Put, Range, StoreError, Txn, TxnOp,
};
use quorate_wire::native::v1 as pb;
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

/// A call at a member.
pub(crate) struct Call {
    cluster: Cluster,
    member: usize,
    life: u64,
    session: Option<Session>,
    /// How long the call waits for the writes of its session.
    wait: Duration,
    pub is_write: bool,
    /// The call as a line of the trace.
    pub line: Option<String>,
}

fn decode<M: Message + Default>(message: Bytes) -> Result<M, Status> {
    M::decode(message).map_err(|error| Status::invalid_argument(error.to_string()))
}

fn absent(what: &str) -> Status {
    Status::unimplemented(format!("the simulation does not have {what}"))
}

fn check_keyspace(name: &str) -> Result<(), Status> {
    let other = || Status::not_found(format!("the simulation has only the keyspace {KEYSPACE:?}"));
    (name == KEYSPACE).then_some(()).ok_or_else(other)
}

fn served(level: pb::Level, staleness_ms: Option<u64>, revision: i64) -> Option<pb::Served> {
    let (level, position) = (level.into(), revision.to_string());
    Some(pb::Served { level, staleness_ms, position, ..Default::default() })
}

impl Call {
    pub fn new(cluster: Cluster, member: usize, life: u64) -> Call {
        let wait = Duration::from_secs(2);
        Call { cluster, member, life, session: None, wait, is_write: false, line: None }
    }

    pub fn token(&self) -> Option<String> {
        Some(self.session.as_ref()?.token().to_string())
    }

    /// Returns the encoded response.
    pub async fn serve(&mut self, head: &Parts, message: Bytes) -> Result<Vec<u8>, Status> {
        let text = |name| head.headers.get(name).and_then(|value| value.to_str().ok());
        check_keyspace(text(KEYSPACE_METADATA).unwrap_or(KEYSPACE))?;
        if let Some(token) = text(SESSION_METADATA) {
            let guarantees = text(GUARANTEES_METADATA).unwrap_or("all");
            let resume = || Session::resume(HISTORY_ID, &token.parse()?, guarantees.parse()?);
            let refused = |error: SessionError| Status::invalid_argument(error.to_string());
            self.session = Some(resume().map_err(refused)?);
        }
        let wait = text(SESSION_WAIT_METADATA).and_then(|wait| wait.parse().ok());
        self.wait = wait.map_or(self.wait, Duration::from_millis);
        match head.uri.path() {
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
            "/quorate.v1.Keyspace/Describe" => {
                let pb::KeyspaceDescribeRequest { name } = decode(message)?;
                check_keyspace(&name)?;
                let kind = pb::KeyspaceKind::Strong.into();
                let keyspace = Some(pb::KeyspaceInfo { name, kind, ..Default::default() });
                Ok(pb::KeyspaceResponse { header: None, keyspace }.encode_to_vec())
            }
            path => Err(absent(path)),
        }
    }

    async fn get(&mut self, get: pb::DataGetRequest) -> Result<pb::DataGetResponse, Status> {
        self.line = Some(format!("get {:?}", String::from_utf8_lossy(&get.key)));
        let (mut level, mut staleness_ms) = match get.level() {
            pb::Level::Local => (pb::Level::Local, self.await_session().await?),
            pb::Level::Causal | pb::Level::Sequential => {
                (pb::Level::Sequential, self.await_session().await?)
            }
            pb::Level::Unspecified | pb::Level::Linearizable | pb::Level::Quorum => {
                (pb::Level::Linearizable, None)
            }
        };
        let is_too_old = |most| staleness_ms.is_none_or(|age| age > most);
        if level == pb::Level::Linearizable || get.max_staleness_ms.is_some_and(is_too_old) {
            self.await_read_index().await?;
            (level, staleness_ms) = (pb::Level::Linearizable, Some(0));
        }
        let view = self.with_process(|process| process.view.clone())?;
        let range = Range { range: KeyRange::single(get.key), ..Range::default() };
        let item = view.range(&range).expect(MEMORY).kvs.into_iter().next().map(|pair| {
            let version = pair.mod_revision.to_string();
            pb::Item { key: pair.key, value: pair.value, version, ..Default::default() }
        });
        self.observe(Access::Read, view.revision());
        let value = item.as_ref().map_or("nothing".into(), |it| String::from_utf8_lossy(&it.value));
        self.line = self.line.take().map(|line| format!("{line} = {value} ({level:?})"));
        let served = served(level, staleness_ms, view.revision());
        Ok(pb::DataGetResponse { served, item, ..Default::default() })
    }

    async fn put(&mut self, put: pb::DataPutRequest) -> Result<pb::DataPutResponse, Status> {
        let pb::DataPutRequest { key, value, lease, if_version, operation_id, .. } = put;
        let texts = [&key, &value].map(|bytes| String::from_utf8_lossy(bytes));
        self.line = Some(format!("put {:?} = {}", texts[0], texts[1]));
        if lease != 0 {
            return Err(absent("leases"));
        }
        let operation = TxnOp::Put(Put { key: key.clone(), value, ..Put::default() });
        let (_, revision) = self.write(key, if_version, operation, operation_id).await?;
        let served = served(pb::Level::Linearizable, Some(0), revision);
        Ok(pb::DataPutResponse { served, version: revision.to_string() })
    }

    async fn delete(
        &mut self,
        delete: pb::DataDeleteRequest,
    ) -> Result<pb::DataDeleteResponse, Status> {
        let pb::DataDeleteRequest { key, if_version, operation_id, .. } = delete;
        self.line = Some(format!("delete {:?}", String::from_utf8_lossy(&key)));
        let operation =
            TxnOp::Delete(Delete { range: KeyRange::single(key.clone()), prev_kv: false });
        let (answers, revision) = self.write(key, if_version, operation, operation_id).await?;
        let existed = matches!(answers[..], [Answer::Delete { deleted: 1, .. }]);
        Ok(pb::DataDeleteResponse {
            served: served(pb::Level::Linearizable, Some(0), revision),
            existed,
        })
    }

    /// Replicates one operation as a transaction. Returns its answers and its revision.
    async fn write(
        &mut self,
        key: Bytes,
        if_version: Option<String>,
        operation: TxnOp,
        id: Option<pb::OperationId>,
    ) -> Result<(Vec<Answer>, i64), Status> {
        self.is_write = true;
        if key.is_empty() {
            return Err(Status::invalid_argument("the key is empty"));
        }
        // A key that does not exist has the revision 0, and no key has a negative one.
        let compares = Vec::from_iter(if_version.map(|version| {
            let revision = if version.is_empty() { 0 } else { version.parse().unwrap_or(-1) };
            let (result, target) = (CompareResult::Equal, CompareTarget::Mod(revision));
            Compare { range: KeyRange::single(key), result, target }
        }));
        let mut action =
            Action::Txn(Txn { compares, success: vec![operation], failure: Vec::new() });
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
            Ok(Answer::Txn { succeeded: true, answers }) => {
                self.observe(Access::Write, outcome.revision);
                Ok((answers, outcome.revision))
            }
            Ok(_) => {
                let refusal = Status::aborted("the key has another version");
                Err(failure::attach(&refusal, &failure::of_code(&refusal, true)))
            }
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
