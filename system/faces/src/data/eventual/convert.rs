//! Converts between the messages of the service and the values of eventual keyspaces.

use super::refusals::empty_change;
use quorate_host::eventual::{Answer, ExpireIf, Operation, time_of_day};
use quorate_member::errors;
pub use quorate_member::items::leaderless_item as item;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::data_update_request::Change;
use std::time::Duration;
use tonic::Status;

/// The time of day after so many milliseconds; `None` for 0, which means never.
pub fn moment(after_ms: u64) -> Option<Duration> {
    (after_ms > 0).then(|| time_of_day().saturating_add(Duration::from_millis(after_ms)))
}

/// Converts an update.
pub fn operation(change: Option<Change>) -> Result<Operation, Status> {
    Ok(match change.ok_or_else(empty_change)? {
        Change::Add(number) => Operation::Add(number),
        Change::SetFlag(enables) => Operation::SetFlag(enables),
        Change::AddMembers(pb::Members { members }) => Operation::AddMembers(members),
        Change::RemoveMembers(pb::Members { members }) => Operation::RemoveMembers(members),
        Change::PutFields(pb::Fields { fields }) => {
            let fields = fields.into_iter().map(|pb::Field { name, value }| (name, value));
            Operation::PutFields { fields: fields.collect(), only_new: false }
        }
        Change::RemoveFields(pb::FieldNames { names }) => Operation::RemoveFields(names),
        Change::AddToField(pb::AddToField { name, add }) => {
            Operation::AddToField { field: name, number: add }
        }
        Change::ExpireAfterMs(after) => match moment(after) {
            Some(at) => Operation::Expire { at, only_if: ExpireIf::Always },
            None => Operation::Persist,
        },
    })
}

/// The answer to an operation as a number.
pub fn number(answer: &Answer) -> Result<i64, Status> {
    match answer {
        Answer::Number(number) => Ok(*number),
        Answer::Done(done) => Ok((*done).into()),
        Answer::Text(_) | Answer::Members(_) | Answer::Refused(_) => Err(errors::mismatch(answer)),
    }
}
