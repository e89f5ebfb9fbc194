//! Operation ids of writes to strong keyspaces. The replicated state recognises repeats: see [`Once`].

use quorate_base::mutant;
use quorate_host::eventual::time_of_day;
use quorate_member::errors::unreadable;
use quorate_member::service::Service;
use quorate_store::{Action, Once};
use quorate_wire::native::v1::OperationId;
use std::time::Duration;
use tonic::Status;

/// The first id of a new client; `None` if the keyspace would refuse it.
pub fn new_id(service: &Service) -> Result<Option<OperationId>, Status> {
    let sequence = time_of_day().as_micros() as u64;
    let forgotten =
        service.view().forgotten_sequence().map_err(|error| unreadable(error.into()))?;
    // A member whose clock was far ahead has left a sequence in the future. Until that time, clients must write without ids.
    let is_usable = sequence > forgotten && service.host.level() >= Once::LEVEL;
    Ok(is_usable.then(|| OperationId { client: service.host.random_lease_id() as u64, sequence }))
}

/// Puts a write under the id of its request, if the request has one.
pub fn with_id(action: Action, id: Option<OperationId>) -> Result<Action, Status> {
    let Some(OperationId { client, sequence }) =
        id.filter(|_| !mutant!(FACES_1162_OPERATION_ID_DROPPED))
    else {
        return Ok(action);
    };
    let received = time_of_day().as_micros() as u64;
    let ahead = Duration::from_micros(sequence.saturating_sub(received));
    if ahead > Once::AHEAD {
        return Err(Status::invalid_argument(format!(
            "quorate: the operation id is {ahead:.1?} ahead of this member's clock, and the limit is {:?}: take the id from NewOperationId, and check \
             the members' clocks",
            Once::AHEAD
        )));
    }
    let request = quorate_wire::command::checksum(&action);
    Ok(Action::Once(Box::new(Once { client, sequence, received, request, action })))
}
