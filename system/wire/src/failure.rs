//! The detail of a failed call of `quorate.v1.Data`: whether the request was applied, and whether a retry helps.
//!
//! A gRPC status carries details as an encoded `google.rpc.Status` with messages of any type. Every gRPC library can read them.

use bytes::Bytes;
use prost::Message;
use tonic::{Code, Status};

use crate::native::v1::{Failure, MissingWrite, Outcome, StreamRefusal};

/// The type of the detail, as `google.protobuf.Any` names it.
pub const TYPE_URL: &str = "type.googleapis.com/quorate.v1.Failure";

/// The type of the second detail that a refused call of `quorate.v1.Streams` has.
pub const STREAM_REFUSAL_URL: &str = "type.googleapis.com/quorate.v1.StreamRefusal";

/// The type of the second detail of a call that has waited in vain for the writes of its session.
pub const MISSING_WRITE_URL: &str = "type.googleapis.com/quorate.v1.MissingWrite";

/// How the message of a FAILED_PRECONDITION begins if the operation does not fit the value of its key.
pub const REFUSED_BY_KEY: &str = "quorate: key ";

/// `google.rpc.Status`.
#[derive(Clone, PartialEq, Message)]
struct RpcStatus {
    #[prost(int32, tag = "1")]
    code: i32,
    #[prost(string, tag = "2")]
    message: String,
    #[prost(message, repeated, tag = "3")]
    details: Vec<Any>,
}

/// `google.protobuf.Any`.
#[derive(Clone, PartialEq, Message)]
struct Any {
    #[prost(string, tag = "1")]
    type_url: String,
    #[prost(bytes = "bytes", tag = "2")]
    value: Bytes,
}

/// What a status says about its request, by the table of `quorate.v1.Data`. `untouched` is for requests that certainly changed nothing:
/// reads, and writes that did not get as far as the state.
pub fn of_code(status: &Status, untouched: bool) -> Failure {
    let (is_refusal, retry) = match status.code() {
        Code::InvalidArgument
        | Code::Aborted
        | Code::NotFound
        | Code::AlreadyExists
        | Code::OutOfRange
        | Code::FailedPrecondition
        | Code::PermissionDenied
        | Code::Unauthenticated
        | Code::Unimplemented
        | Code::DataLoss => (true, false),
        Code::ResourceExhausted => (true, true),
        Code::Unavailable | Code::DeadlineExceeded => (false, true),
        Code::Ok | Code::Cancelled | Code::Unknown | Code::Internal => (false, false),
    };
    let outcome = if untouched || is_refusal { Outcome::NotApplied } else { Outcome::Unknown };
    let (code, message) = (status.code().into(), status.message().to_owned());
    Failure { outcome: outcome.into(), retry, code, message }
}

/// Adds the detail to a status, which loses the details that it has.
pub fn attach(status: &Status, failure: &Failure) -> Status {
    with_details(status, vec![any(TYPE_URL, failure)])
}

/// Replaces the details of a status by a refusal, and by the [`Failure`] that says that nothing was applied.
pub fn attach_stream_refusal(status: &Status, refusal: &StreamRefusal) -> Status {
    let failure = any(TYPE_URL, &of_code(status, true));
    with_details(status, vec![failure, any(STREAM_REFUSAL_URL, refusal)])
}

/// The status of a call that has waited in vain for a write of its session. The call was not applied.
pub fn of_missing_write(missing: &MissingWrite) -> Status {
    let MissingWrite { keyspace, actor, needed, applied } = missing;
    let what = match actor {
        0 => format!("position {needed} of keyspace {keyspace:?}, and this member is at {applied}"),
        _ => format!(
            "write {needed} of actor {actor} in keyspace {keyspace:?}, and this member has {applied} writes of that actor"
        ),
    };
    let status = Status::unavailable(format!(
        "quorate: the session depends on {what}: nothing was applied; ask another member, try again later, or begin a new session"
    ));
    let failure = any(TYPE_URL, &of_code(&status, true));
    with_details(&status, vec![failure, any(MISSING_WRITE_URL, missing)])
}

/// Reads which write of its session a call has waited for in vain, if it has.
pub fn missing_write(status: &Status) -> Option<MissingWrite> {
    detail(status, MISSING_WRITE_URL)
}

fn any(type_url: &str, message: &impl Message) -> Any {
    Any { type_url: type_url.to_owned(), value: message.encode_to_vec().into() }
}

fn with_details(status: &Status, details: Vec<Any>) -> Status {
    let (code, message) = (status.code(), status.message().to_owned());
    let details = RpcStatus { code: code.into(), message, details };
    let (details, metadata) = (details.encode_to_vec().into(), status.metadata().clone());
    Status::with_details_and_metadata(code, status.message(), details, metadata)
}

/// Reads the detail of a status, if the status has it.
pub fn of_status(status: &Status) -> Option<Failure> {
    detail(status, TYPE_URL)
}

/// Reads why the rules of streams refused a call, if they did.
pub fn stream_refusal(status: &Status) -> Option<StreamRefusal> {
    detail(status, STREAM_REFUSAL_URL)
}

fn detail<M: Message + Default>(status: &Status, type_url: &str) -> Option<M> {
    let details = RpcStatus::decode(status.details()).ok()?.details;
    let detail = details.into_iter().find(|detail| detail.type_url == type_url)?;
    M::decode(detail.value).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_carries_its_failure() {
        let status = Status::unavailable("no leader");
        assert_eq!(of_status(&status), None);
        for (untouched, outcome) in [(true, Outcome::NotApplied), (false, Outcome::Unknown)] {
            let failure = of_code(&status, untouched);
            assert_eq!((failure.outcome(), failure.retry), (outcome, true));
            let carried = attach(&status, &failure);
            assert_eq!((carried.code(), carried.message()), (status.code(), status.message()));
            assert_eq!(of_status(&carried), Some(failure));
        }
    }

    #[test]
    fn a_refused_write_was_not_applied() {
        let refused = of_code(&Status::aborted("another version"), false);
        assert_eq!((refused.outcome(), refused.retry), (Outcome::NotApplied, false));
        let full = of_code(&Status::resource_exhausted("full"), false);
        assert_eq!((full.outcome(), full.retry), (Outcome::NotApplied, true));
        assert_eq!(of_code(&Status::internal("?"), false).outcome(), Outcome::Unknown);
    }
}
