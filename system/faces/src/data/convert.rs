//! Converts between the messages of the service and the store's types, and makes the checks that need the message.

use super::eventual::refusals::only_in_eventual;
use bytes::Bytes;
pub use quorate_member::items::key_range;
use quorate_member::{convert, errors};
use quorate_store::{
    Answer, Compare, CompareResult, CompareTarget, Delete, KeyRange, KeyValue, MAX_KEY_BYTES, Put,
    Range, TxnOp,
};
use quorate_wire::etcd::etcdserverpb::PutRequest;
use quorate_wire::etcd::mvccpb;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::condition::Expected;
use quorate_wire::native::v1::{operation, operation_result};
use tonic::Status;

/// Refuses a key that cannot exist.
pub fn checked_key(key: Bytes) -> Result<Bytes, Status> {
    if key.is_empty() {
        return Err(errors::empty_key());
    }
    if key.len() > MAX_KEY_BYTES {
        return Err(errors::key_too_long(key.len(), MAX_KEY_BYTES));
    }
    Ok(key)
}

/// Reads a version or a position: both are revisions.
pub fn revision(what: &str, text: &str) -> Result<i64, Status> {
    let revision = text.parse().ok().filter(|revision| *revision > 0);
    revision.ok_or_else(|| errors::unknown_revision(what, text))
}

/// A key with its value.
pub fn item(pair: mvccpb::KeyValue) -> pb::Item {
    let mvccpb::KeyValue { key, value, mod_revision, lease, .. } = pair;
    pb::Item { key, value, version: mod_revision.to_string(), lease, ..pb::Item::default() }
}

/// Converts a write, without its condition and its id.
pub fn put(request: pb::DataPutRequest) -> Result<Put, Status> {
    no_context_or_id(&request.context, request.operation_id)?;
    let pb::DataPutRequest { key, value, lease, write_replicas, expire_after_ms, .. } = request;
    no_quorums([write_replicas, request.read_replicas])?;
    if expire_after_ms > 0 {
        return Err(only_in_eventual("keys that expire", "attach the key to a lease"));
    }
    convert::put(PutRequest { key, value, lease, ..PutRequest::default() })
}

/// Refuses a request that chooses a number of replicas.
pub fn no_quorums<const N: usize>(asked: [u32; N]) -> Result<(), Status> {
    if asked == [0; N] {
        return Ok(());
    }
    let instead = "leave write_replicas and read_replicas out, a majority has each write";
    Err(only_in_eventual("quorums that a request chooses", instead))
}

/// Refuses a write with a context, and an operation of a transaction with an id of its own.
pub fn no_context_or_id(context: &str, id: Option<pb::OperationId>) -> Result<(), Status> {
    if !context.is_empty() {
        return Err(only_in_eventual("contexts", "write with if_version"));
    }
    let why = "quorate: an operation has an operation_id: set it for the transaction";
    if id.is_none() { Ok(()) } else { Err(Status::invalid_argument(why)) }
}

/// Refuses changes of counters, sets and hashes.
pub fn no_updates() -> Status {
    let instead = "write the value with if_version, or use an eventual keyspace";
    only_in_eventual("flags, counters, sets and hashes", instead)
}

/// Converts an operation of a transaction.
pub fn operation(operation: pb::Operation) -> Result<TxnOp, Status> {
    let (own_terms, operation) = match operation.kind.ok_or_else(errors::empty_operation)? {
        operation::Kind::Get(request) => {
            let pb::DataGetRequest { key, level, max_staleness_ms, read_replicas } = request;
            no_quorums([read_replicas])?;
            (level != 0 || max_staleness_ms.is_some(), read(checked_key(key)?))
        }
        operation::Kind::Put(request) => {
            (request.level != 0 || request.if_version.is_some(), TxnOp::Put(put(request)?))
        }
        operation::Kind::Delete(request) => {
            no_context_or_id(&request.context, request.operation_id)?;
            let pb::DataDeleteRequest {
                key, if_version, level, write_replicas, read_replicas, ..
            } = request;
            no_quorums([write_replicas, read_replicas])?;
            let range = KeyRange::single(checked_key(key)?);
            let delete = TxnOp::Delete(Delete { range, prev_kv: false });
            (level != 0 || if_version.is_some(), delete)
        }
        operation::Kind::Update(_) => return Err(no_updates()),
    };
    if own_terms { Err(errors::terms_of_operation()) } else { Ok(operation) }
}

/// Reads one key.
pub fn read(key: Bytes) -> TxnOp {
    TxnOp::Range(Range { range: KeyRange::single(key), ..Range::default() })
}

/// Reads the key of a condition.
pub fn read_of(condition: &pb::Condition) -> TxnOp {
    read(condition.key.clone())
}

/// Converts a condition.
pub fn compare(condition: &pb::Condition) -> Result<Compare, Status> {
    let (result, target) = match &condition.expected {
        Some(Expected::Version(version)) if version.is_empty() => {
            (CompareResult::Equal, CompareTarget::Create(0))
        }
        Some(Expected::Version(version)) => {
            (CompareResult::Equal, CompareTarget::Mod(revision("version", version)?))
        }
        Some(Expected::Value(value)) => (CompareResult::Equal, CompareTarget::Value(value.clone())),
        Some(Expected::Exists(true)) => (CompareResult::NotEqual, CompareTarget::Create(0)),
        Some(Expected::Exists(false)) => (CompareResult::Equal, CompareTarget::Create(0)),
        None => return Err(errors::empty_condition()),
    };
    Ok(Compare { range: KeyRange::single(checked_key(condition.key.clone())?), result, target })
}

/// The answers of a transaction whose conditions held.
///
/// # Errors
/// The first condition that did not hold.
pub fn succeeded(conditions: &[pb::Condition], answer: Answer) -> Result<Vec<Answer>, Status> {
    let Answer::Txn { succeeded, answers } = answer else { return Err(errors::mismatch(&answer)) };
    if succeeded {
        return Ok(answers);
    }
    if answers.is_empty() {
        // The transaction was repeated, and the keys that it has read are compacted.
        return Err(Status::aborted("quorate: a condition did not hold at the first attempt"));
    }
    for (condition, answer) in conditions.iter().zip(&answers) {
        let Answer::Range(found) = answer else { return Err(errors::mismatch(answer)) };
        if let Some(why) = broken(condition, found.kvs.first()) {
            return Err(errors::condition_failed(&condition.key, &why));
        }
    }
    Err(errors::mismatch(&answers))
}

/// Why a condition does not hold; `None` if it does.
fn broken(condition: &pb::Condition, found: Option<&KeyValue>) -> Option<String> {
    let version = found.map(|pair| pair.mod_revision.to_string());
    let is = match &version {
        Some(version) => format!("has version {version:?}"),
        None => "does not exist".to_owned(),
    };
    match condition.expected.as_ref()? {
        Expected::Version(expected) if *expected == version.unwrap_or_default() => None,
        Expected::Version(expected) if expected.is_empty() || found.is_none() => Some(is),
        Expected::Version(expected) => Some(format!("{is}, not {expected:?}")),
        Expected::Value(expected) if found.is_some_and(|pair| pair.value == expected) => None,
        Expected::Value(_) if found.is_some() => Some(format!("{is} and another value")),
        Expected::Exists(expected) if *expected == found.is_some() => None,
        Expected::Value(_) | Expected::Exists(_) => Some(is),
    }
}

/// The result of an operation of a transaction that made this version.
pub fn result(answer: Answer, version: &str) -> Result<pb::OperationResult, Status> {
    let kind = match answer {
        Answer::Range(found) => {
            let item = found.kvs.into_iter().next().map(convert::key_value).map(item);
            operation_result::Kind::Get(pb::DataGetResponse { item, ..Default::default() })
        }
        Answer::Put { .. } => {
            let version = version.to_owned();
            operation_result::Kind::Put(pb::DataPutResponse { served: None, version })
        }
        Answer::Delete { deleted, .. } => {
            let existed = deleted > 0;
            operation_result::Kind::Delete(pb::DataDeleteResponse { served: None, existed })
        }
        other => return Err(errors::mismatch(&other)),
    };
    Ok(pb::OperationResult { kind: Some(kind) })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keys(key: &str, prefix: &str, start: &str, end: &str) -> Option<pb::Keys> {
        let [key, prefix, start, end] =
            [key, prefix, start, end].map(|text| Bytes::copy_from_slice(text.as_bytes()));
        Some(pb::Keys { key, prefix, start, end })
    }

    #[test]
    fn everything_that_is_set_must_hold() {
        let range = |key: &str, end: &str| KeyRange {
            key: Bytes::copy_from_slice(key.as_bytes()),
            end: Bytes::copy_from_slice(end.as_bytes()),
        };
        for (wanted, expected) in [
            (None, KeyRange::all()),
            (keys("", "", "", ""), KeyRange::all()),
            (keys("a", "", "", ""), range("a", "")),
            (keys("ab", "a", "aa", "b"), range("ab", "")),
            (keys("", "a", "", ""), range("a", "b")),
            (keys("", "", "b", ""), range("b", "\0")),
            (keys("", "", "", "b"), range("\0", "b")),
            (keys("", "a", "ab", "ac"), range("ab", "ac")),
            (keys("", "a", "A", "z"), range("a", "b")),
        ] {
            let found = key_range(wanted.clone()).map_err(|status| status.message().to_owned());
            assert_eq!(found, Ok(expected), "{wanted:?}");
        }
        for wanted in [
            keys("", "", "b", "a"),
            keys("", "", "a", "a"),
            keys("", "a", "b", ""),
            keys("", "", "", "\0"),
            keys("b", "a", "", ""),
            keys("b", "", "c", ""),
            keys("b", "", "", "b"),
        ] {
            let refusal = key_range(wanted.clone()).expect_err("no key can match");
            assert_eq!(refusal.code(), tonic::Code::InvalidArgument, "{wanted:?}");
        }
    }

    #[test]
    fn a_refusal_names_the_condition_that_does_not_hold() {
        let pair = KeyValue { mod_revision: 7, value: "x".into(), ..KeyValue::default() };
        let told = |expected, found| {
            broken(&pb::Condition { key: "k".into(), expected: Some(expected) }, found)
        };
        let version = |text: &str| Expected::Version(text.to_owned());
        assert_eq!(told(version("7"), Some(&pair)), None);
        assert_eq!(told(version(""), None), None);
        assert_eq!(told(version("5"), Some(&pair)).unwrap(), "has version \"7\", not \"5\"");
        assert_eq!(told(version(""), Some(&pair)).unwrap(), "has version \"7\"");
        assert_eq!(told(version("5"), None).unwrap(), "does not exist");
        assert_eq!(told(Expected::Value("x".into()), Some(&pair)), None);
        assert!(told(Expected::Value("y".into()), Some(&pair)).unwrap().ends_with("another value"));
        assert_eq!(told(Expected::Value("".into()), None).unwrap(), "does not exist");
        assert_eq!(told(Expected::Exists(true), Some(&pair)), None);
        assert_eq!(told(Expected::Exists(true), None).unwrap(), "does not exist");
    }
}
