//! Linearizable requests: those for the serial keys of an eventual keyspace.

use super::checks::FLAGS_AND_IDS;
use super::refusals::{forgotten, refused};
use super::{Open, convert};
use crate::data::convert::checked_key;
use bytes::Bytes;
use quorate_host::Failure;
use quorate_host::eventual::{
    Answer, Expiry, OnlyIf, Operation, OperationId, SerialAnswer, SerialOperation, time_of_day,
};
use quorate_member::errors;
use quorate_member::known::Known;
use quorate_store::touch::Right;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::condition::Expected;
use quorate_wire::native::v1::{Level, operation, operation_result};
use std::time::Duration;
use tonic::Status;

/// Refuses a context in a request for a serial key.
pub(super) fn no_context(context: &str) -> Result<(), Status> {
    let why = "quorate: a serial key has no concurrent values: leave the context out";
    if context.is_empty() { Ok(()) } else { Err(Status::invalid_argument(why)) }
}

/// Refuses an id on the operation of a transaction. A client that relied on it could apply the operation twice.
fn no_own_id(id: Option<pb::OperationId>) -> Result<(), Status> {
    let why = "quorate: an operation has an operation_id: set it for the transaction";
    if id.is_none() { Ok(()) } else { Err(Status::invalid_argument(why)) }
}

impl Open {
    /// The first id of a new client; `None` while some member would ignore ids.
    pub(super) fn new_operation_id(&self) -> Option<pb::OperationId> {
        let (client, sequence) = (quorate_env::random(), time_of_day().as_micros() as u64);
        let is_known = self.service.host.level() >= FLAGS_AND_IDS && !self.is_causal();
        is_known.then_some(pb::OperationId { client, sequence })
    }

    /// Puts an operation under the id of its request, if the request has one.
    fn with_id(
        &self,
        operation: SerialOperation,
        id: Option<pb::OperationId>,
    ) -> Result<SerialOperation, Status> {
        let Some(pb::OperationId { client, sequence }) = id else { return Ok(operation) };
        self.check_builds("operation ids")?;
        let ahead = Duration::from_micros(sequence).saturating_sub(time_of_day());
        if ahead > SerialOperation::AHEAD {
            return Err(Status::invalid_argument(format!(
                "quorate: the operation id is {ahead:.1?} ahead of this member's clock, and the limit is {:?}: take the id from NewOperationId, and \
                 check the members' clocks",
                SerialOperation::AHEAD
            )));
        }
        Ok(SerialOperation::Once {
            id: OperationId { client, sequence },
            operation: Box::new(operation),
        })
    }

    /// Reads a serial key.
    pub(super) async fn get_serial(
        &self,
        known: &Known,
        key: Bytes,
        read_replicas: u32,
    ) -> Result<pb::DataGetResponse, Status> {
        self.check_majority(read_replicas)?;
        self.check_right(known, &key, Right::Read)?;
        let value = match self.ask_serial(&key, SerialOperation::Read).await? {
            SerialAnswer::Value(value) => value,
            other => return Err(errors::mismatch(&other)),
        };
        let item = value.and_then(|value| convert::item(key, &value, time_of_day()));
        Ok(pb::DataGetResponse {
            served: Some(self.served_by_majority()),
            item,
            context: String::new(),
        })
    }

    /// Performs an operation on a serial key.
    pub(super) async fn perform_serial(
        &self,
        key: &Bytes,
        operation: SerialOperation,
        id: Option<pb::OperationId>,
    ) -> Result<(Answer, pb::Served), Status> {
        let differs = match &operation {
            SerialOperation::UpdateIf { expected: None, .. } => "exists",
            _ => "does not have the expected value",
        };
        match self.ask_serial(key, self.with_id(operation, id)?).await? {
            SerialAnswer::Answer(Answer::Refused(refusal)) => Err(refused(key, refusal)),
            SerialAnswer::Answer(answer) => Ok((answer, self.served_by_majority())),
            SerialAnswer::Differs => Err(errors::condition_failed(key, differs)),
            SerialAnswer::Forgotten => Err(forgotten()),
            other @ SerialAnswer::Value(_) => Err(errors::mismatch(&other)),
        }
    }

    async fn ask_serial(
        &self,
        key: &Bytes,
        operation: SerialOperation,
    ) -> Result<SerialAnswer, Status> {
        let waiting = self.replica.begin_serial(key, operation);
        let waiting = waiting.map_err(|failure| errors::failed(&failure))?;
        waiting.serial().await.map_err(|failure: Failure| self.failed(&failure, self.majority()))
    }

    fn majority(&self) -> u32 {
        self.all / 2 + 1
    }

    fn served_by_majority(&self) -> pb::Served {
        self.served(Level::Linearizable, self.majority())
    }

    /// A linearizable request cannot choose the number of replicas.
    pub(super) fn check_majority(&self, asked: u32) -> Result<(), Status> {
        match asked {
            0 => Ok(()),
            _ => Err(Status::invalid_argument(format!(
                "quorate: the request has a quorum of {asked}, and linearizable requests always use a majority: leave the quorum out"
            ))),
        }
    }

    /// A compare-and-set: at most one condition and one operation, on the same key.
    pub(super) async fn transact(
        &self,
        known: &Known,
        request: pb::DataTransactRequest,
    ) -> Result<pb::DataTransactResponse, Status> {
        let pb::DataTransactRequest { conditions, operations, operation_id, .. } = request;
        if self.is_causal() {
            let instead = "use a strong keyspace, or a serial key of an eventual one";
            return Err(self.lacks("transactions and no conditions", instead));
        }
        let several = || {
            self.lacks(
                "transactions over several keys",
                "use one condition and one operation on one key, or a strong keyspace",
            )
        };
        let mut operations = operations.into_iter().filter_map(|operation| operation.kind);
        let (Some(operation), None) = (operations.next(), operations.next()) else {
            return Err(several());
        };
        let (key, update) = self.update_of(operation)?;
        let key = checked_key(key)?;
        let mut conditions = conditions.into_iter();
        let serial = match (conditions.next(), conditions.next()) {
            (None, _) => SerialOperation::Update(update),
            (Some(condition), None) if condition.key == key => {
                self.conditional(condition, update)?
            }
            _ => return Err(several()),
        };
        if matches!(serial, SerialOperation::UpdateIf { .. }) {
            self.check_right(known, &key, Right::Read)?;
        }
        let update = match &serial {
            SerialOperation::Update(update)
            | SerialOperation::UpdateIf { operation: update, .. } => update,
            SerialOperation::Read | SerialOperation::Once { .. } => {
                return Err(errors::empty_operation());
            }
        };
        self.check_operation(known, &key, update)?;
        let kind = match update {
            Operation::Put { .. } => operation_result::Kind::Put(pb::DataPutResponse::default()),
            Operation::Delete => operation_result::Kind::Delete(pb::DataDeleteResponse::default()),
            _ => operation_result::Kind::Update(pb::DataUpdateResponse::default()),
        };
        let is_put = matches!(update, Operation::Put { .. });
        let (answer, served) = self.perform_serial(&key, serial, operation_id).await?;
        // A text that is written only if the key exists.
        if is_put && answer == Answer::Done(false) {
            return Err(errors::condition_failed(&key, "does not exist"));
        }
        let number = convert::number(&answer)?;
        let kind = match kind {
            operation_result::Kind::Delete(_) => {
                let existed = number > 0;
                operation_result::Kind::Delete(pb::DataDeleteResponse { served: None, existed })
            }
            operation_result::Kind::Update(_) => {
                operation_result::Kind::Update(pb::DataUpdateResponse { served: None, number })
            }
            other => other,
        };
        let results = vec![pb::OperationResult { kind: Some(kind) }];
        Ok(pb::DataTransactResponse { served: Some(served), results })
    }

    /// The operation of a transaction, with its key.
    fn update_of(&self, operation: operation::Kind) -> Result<(Bytes, Operation), Status> {
        match operation {
            operation::Kind::Put(put) => {
                self.check_size(&put)?;
                no_context(&put.context)?;
                no_own_id(put.operation_id)?;
                let expiry = convert::moment(put.expire_after_ms).map_or(Expiry::Never, Expiry::At);
                let (only_if, returns_old) = (OnlyIf::Always, false);
                Ok((put.key, Operation::Put { text: put.value, expiry, only_if, returns_old }))
            }
            operation::Kind::Delete(delete) => {
                no_context(&delete.context)?;
                no_own_id(delete.operation_id)?;
                Ok((delete.key, Operation::Delete))
            }
            operation::Kind::Update(update) => {
                self.check_size(&update)?;
                no_own_id(update.operation_id)?;
                Ok((update.key, convert::operation(update.change)?))
            }
            operation::Kind::Get(_) => {
                Err(self.lacks("reads in transactions", "use Get with LEVEL_LINEARIZABLE"))
            }
        }
    }

    fn conditional(
        &self,
        condition: pb::Condition,
        operation: Operation,
    ) -> Result<SerialOperation, Status> {
        match (condition.expected, operation) {
            (Some(Expected::Value(value)), operation) => {
                Ok(SerialOperation::UpdateIf { expected: Some(value), operation })
            }
            (Some(Expected::Exists(false)), operation) => {
                Ok(SerialOperation::UpdateIf { expected: None, operation })
            }
            (Some(Expected::Exists(true)), Operation::Put { text, expiry, returns_old, .. }) => {
                let only_if = OnlyIf::Present;
                let put = Operation::Put { text, expiry, only_if, returns_old };
                Ok(SerialOperation::Update(put))
            }
            (Some(Expected::Exists(true)), _) => Err(self
                .lacks("such a condition", "exists = true works with Put: use the expected value")),
            (Some(Expected::Version(_)), _) => {
                Err(self.lacks("versions", "use the expected value, or exists"))
            }
            (None, _) => Err(errors::empty_condition()),
        }
    }
}
