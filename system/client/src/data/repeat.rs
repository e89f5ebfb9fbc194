//! Repeats a write to a serial key under one operation id, until the outcome is known.
//!
//! The ids come from the cluster. So the time of day of this machine does not matter, and no write is repeated where it could be applied twice: a strong
//! keyspace and a cluster with older members give no ids.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use prost::Message;
use quorate_wire::etcd::calls::Rpc;
use quorate_wire::native::v1 as pb;
use tokio::time::Instant;
use tonic::Code;
use tonic::metadata::{Ascii, MetadataValue};

use super::Data;
use crate::call::Kind;
use crate::{Error, WriteError};

/// How long the first attempt waits for its member. The time doubles after each attempt that used it up.
const FIRST_PATIENCE: Duration = Duration::from_secs(1);
/// The pause between two attempts.
const PAUSE: Duration = Duration::from_millis(25);
/// The deadline of a client without a timeout. Members have forgotten the id by then.
const WITHOUT_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a series is used. A new series follows changes of the members' clocks and builds.
const SERIES_LIFE: Duration = Duration::from_secs(30);

/// The ids of writes that follow each other. A key remembers one answer for each series, however many writes the series has.
#[derive(Debug)]
struct Series {
    /// The id that a member gave; `None` if the keyspace takes no ids.
    first: Option<pb::OperationId>,
    received: Instant,
    last_sequence: u64,
}

impl Series {
    fn next_id(&mut self) -> Option<pb::OperationId> {
        let first = self.first?;
        let now = first.sequence.saturating_add(self.received.elapsed().as_micros() as u64);
        self.last_sequence = now.max(self.last_sequence.saturating_add(1));
        Some(pb::OperationId { sequence: self.last_sequence, ..first })
    }
}

pub(super) type Keyspace = Option<MetadataValue<Ascii>>;

/// The series of each keyspace that no write uses at the moment.
#[derive(Debug, Default)]
pub(crate) struct IdleSeries(Mutex<BTreeMap<Keyspace, Vec<Series>>>);

impl IdleSeries {
    fn take(&self, keyspace: &Keyspace) -> Option<Series> {
        let mut all = self.0.lock().expect("nothing panics with the lock held");
        let idle = all.get_mut(keyspace)?;
        std::iter::from_fn(|| idle.pop()).find(|series| series.received.elapsed() < SERIES_LIFE)
    }

    fn clear(&self, keyspace: &Keyspace) {
        self.0.lock().expect("nothing panics with the lock held").remove(keyspace);
    }

    fn give_back(&self, keyspace: &Keyspace, series: Series) {
        let mut all = self.0.lock().expect("nothing panics with the lock held");
        all.entry(keyspace.clone()).or_default().push(series);
    }
}

impl Data {
    /// Sends a write. A linearizable write gets an id in the field that `id_of` selects, and is repeated. A write that has an id already is sent once.
    pub(super) async fn write_once<Q: Message, R: Message + Default>(
        &self,
        (rpc, level): (Rpc, i32),
        mut request: Q,
        id_of: fn(&mut Q) -> &mut Option<pb::OperationId>,
    ) -> Result<R, WriteError> {
        if level != i32::from(pb::Level::Linearizable) || id_of(&mut request).is_some() {
            return self.write(Kind::Write, rpc, request.encode_to_vec()).await;
        }
        let deadline = Instant::now() + self.timeout_or_default();
        let (idle, keyspace) = (&self.client.shared.idle_series, &self.client.keyspace);
        let mut used = idle.take(keyspace);
        loop {
            let is_used = used.is_some();
            let mut series = match used.take() {
                Some(series) => series,
                None => self.new_series(deadline).await.map_err(WriteError::NotApplied)?,
            };
            *id_of(&mut request) = series.next_id();
            let bytes = request.encode_to_vec();
            let result = if series.first.is_some() {
                self.repeat(rpc, bytes, deadline).await
            } else {
                let timeout = self.timeout.map(|_| deadline - Instant::now());
                Self { timeout, ..self.clone() }.write(Kind::Write, rpc, bytes).await
            };
            match &result {
                // The members' clocks may have stepped, and then all series have the wrong time.
                Err(error) if is_refusal_of_id(error) => {
                    idle.clear(keyspace);
                    if is_used && matches!(error, WriteError::NotApplied(_)) {
                        continue;
                    }
                }
                // After other errors the series itself may be the cause.
                Err(error) if !is_answer_of_key(error) => {}
                Ok(_) | Err(_) => idle.give_back(keyspace, series),
            }
            return result;
        }
    }

    /// As `write_once`, but repeats the write under `id` if the caller has one.
    pub(crate) async fn write_as<Q: Message, R: Message + Default>(
        &self,
        id: Option<pb::OperationId>,
        call: (Rpc, i32),
        mut request: Q,
        id_of: fn(&mut Q) -> &mut Option<pb::OperationId>,
    ) -> Result<R, WriteError> {
        if id.is_none() {
            return self.write_once(call, request, id_of).await;
        }
        *id_of(&mut request) = id;
        let deadline = Instant::now() + self.timeout_or_default();
        self.repeat(call.0, request.encode_to_vec(), deadline).await
    }

    /// The id of a series that no other write uses; `None` if the keyspace takes no ids.
    pub(crate) async fn new_operation_id(&self) -> Result<Option<pb::OperationId>, Error> {
        Ok(self.new_series(Instant::now() + self.timeout_or_default()).await?.first)
    }

    /// How long a call is repeated.
    pub(crate) fn timeout_or_default(&self) -> Duration {
        self.timeout.unwrap_or(WITHOUT_TIMEOUT)
    }

    async fn new_series(&self, deadline: Instant) -> Result<Series, Error> {
        let first = match self.repeat(Rpc::DataNewOperationId, Vec::new(), deadline).await {
            Ok(pb::DataNewOperationIdResponse { operation_id }) => operation_id,
            Err(error) if error.reason().code() == Some(Code::Unimplemented) => None,
            Err(error) => return Err(error.reason().clone()),
        };
        Ok(Series { first, received: Instant::now(), last_sequence: 0 })
    }

    /// Sends a request to one endpoint after the other, until there is a final answer or the deadline has come.
    async fn repeat<R: Message + Default>(
        &self,
        rpc: Rpc,
        request: Vec<u8>,
        deadline: Instant,
    ) -> Result<R, WriteError> {
        // `doubt` is the error of the last attempt that may have been applied.
        let (mut patience, mut doubt) = (FIRST_PATIENCE, None);
        loop {
            let begun = Instant::now();
            let attempt = self.clone().within(patience.min(deadline - begun));
            let error = match attempt.write(Kind::Write, rpc, request.clone()).await {
                Err(error) if !is_answer_of_key(&error) => error,
                answer => return answer,
            };
            let was_slow = begun.elapsed() >= patience;
            let may_pass = match error.reason() {
                // An attempt that the deadline cuts short would turn "not applied" into "unknown".
                reason if reason.missing_write().is_some() => Instant::now() + patience < deadline,
                Error::ConnectionLost { .. } | Error::Timeout { .. } => true,
                Error::NotConnected { .. } => was_slow,
                Error::Server { code: Code::ResourceExhausted, .. } => doubt.is_some(),
                Error::Server { code, .. } => {
                    matches!(code, Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled)
                }
                Error::Settings(_) => false,
            };
            doubt = match &error {
                WriteError::Unknown(Error::Timeout { .. }) => {
                    Some(Error::Timeout { after: self.timeout_or_default() })
                }
                WriteError::Unknown(reason) => Some(reason.clone()),
                WriteError::NotApplied(_) => doubt,
            };
            if !may_pass || Instant::now() + PAUSE >= deadline {
                // The refusal of a repeat says nothing about the attempts before it.
                return Err(doubt.map_or(error, WriteError::Unknown));
            }
            patience *= if was_slow { 2 } else { 1 };
            tokio::time::sleep(PAUSE).await;
        }
    }
}

/// Whether a member found the time in the operation id too early or too late.
fn is_refusal_of_id(error: &WriteError) -> bool {
    let reason = error.reason();
    matches!(reason.code(), Some(Code::InvalidArgument | Code::Unknown))
        && reason.to_string().contains("operation id")
}

/// Whether the key's value caused the refusal. The key remembers such an answer, so the answer holds for all attempts.
fn is_answer_of_key(error: &WriteError) -> bool {
    let reason = error.reason();
    error.is_conflict()
        || reason.code() == Some(Code::FailedPrecondition)
            && reason.to_string().starts_with(quorate_wire::failure::REFUSED_BY_KEY)
}
