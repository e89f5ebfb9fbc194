//! Converts between the messages of the API and the types of [`quorate_streams`].

use quorate_member::errors;
use quorate_streams::{
    Append, Condition, Error, Event, Expected, QueryItem, Read, Record, Retention, Selection,
    StreamInfo, Tracking,
};
use quorate_wire::failure::attach_stream_refusal;
use quorate_wire::native::v1::stream_expectation::State;
use quorate_wire::native::v1::{self as pb, StreamReason as Reason};
use tonic::{Code, Status};

/// The status for a refused request.
pub fn refused(error: Error) -> Status {
    let text = format!("quorate: {error}");
    let (code, reason, name, number) = match error {
        Error::Invalid(_) => return Status::invalid_argument(text),
        Error::NoGroup { .. } => return Status::not_found(text),
        Error::GroupExists { .. } => return Status::already_exists(text),
        Error::TooManyParked { .. } => return Status::failed_precondition(text),
        Error::Damaged { .. } => return Status::data_loss(text),
        Error::Read(error) => return errors::unreadable(error),
        Error::WrongVersion { stream, version } => {
            (Code::Aborted, Reason::WrongVersion, stream, version)
        }
        Error::ConditionFailed { position } => {
            (Code::Aborted, Reason::ConditionFailed, String::new(), position)
        }
        Error::AlreadyTracked { source, position } => {
            (Code::Aborted, Reason::AlreadyTracked, source, position)
        }
        Error::PartlyKnown { id } => (Code::AlreadyExists, Reason::PartlyKnown, id, 0),
        Error::IdReused { id } => (Code::AlreadyExists, Reason::IdReused, id, 0),
        Error::Removed { position } => (Code::OutOfRange, Reason::Removed, String::new(), position),
    };
    let refusal = pb::StreamRefusal { reason: reason.into(), name, number };
    attach_stream_refusal(&Status::new(code, text), &refusal)
}

/// The refusal of a position that does not belong to the log with this history.
pub fn other_history(history: u64) -> Status {
    let text = "quorate: the position belongs to another log: the cluster was restored or replaced, or the keyspace was created \
        again. Positions now name other events: discard what was computed from the old events, and subscribe from the beginning";
    let reason = Reason::OtherHistory.into();
    let refusal = pb::StreamRefusal { reason, name: String::new(), number: history };
    attach_stream_refusal(&Status::failed_precondition(text), &refusal)
}

pub fn append(request: pb::StreamAppendRequest) -> Result<Append, Status> {
    let event = |pb::StreamEvent { id, stream, r#type, tags, data, metadata }| Event {
        id,
        stream,
        kind: r#type,
        tags,
        data,
        metadata,
    };
    let expectation = |pb::StreamExpectation { stream, state }| match state {
        Some(State::Version(version)) => Ok((stream, Expected::Version(version))),
        Some(State::Exists(false)) => Ok((stream, Expected::Version(0))),
        Some(State::Exists(true)) => Ok((stream, Expected::Exists)),
        None => Err(Status::invalid_argument(format!(
            "quorate: the expectation for stream {} needs `version` or `exists`",
            errors::short(stream.as_bytes())
        ))),
    };
    let condition = |pb::StreamCondition { fail_if_match, after }| Condition {
        selection: selection(fail_if_match),
        after,
    };
    let tracking = |pb::StreamTracking { source, position }| Tracking { source, position };
    Ok(Append {
        events: request.events.into_iter().map(event).collect(),
        expected: request.expected.into_iter().map(expectation).collect::<Result<_, _>>()?,
        condition: request.condition.map(condition),
        tracking: request.tracking.map(tracking),
    })
}

pub fn selection(selection: Option<pb::StreamSelection>) -> Selection {
    let pb::StreamSelection { streams, query } = selection.unwrap_or_default();
    let item = |pb::StreamQueryItem { types, tags }| QueryItem { kinds: types, tags };
    Selection { streams, query: query.into_iter().map(item).collect() }
}

pub fn selection_message(Selection { streams, query }: Selection) -> pb::StreamSelection {
    let item = |QueryItem { kinds, tags }| pb::StreamQueryItem { types: kinds, tags };
    pb::StreamSelection { streams, query: query.into_iter().map(item).collect() }
}

pub fn read(request: pb::StreamReadRequest) -> Read {
    Read {
        selection: selection(request.selection),
        after: request.after,
        before: request.before,
        after_version: request.after_version,
        before_version: request.before_version,
        backwards: request.backwards,
        limit: request.limit as usize,
        skip_removed: request.skip_removed,
    }
}

pub fn record(Record { position, version, time_ms, event }: Record) -> pb::StreamRecord {
    let Event { id, stream, kind, tags, data, metadata } = event;
    let event = Some(pb::StreamEvent { id, stream, r#type: kind, tags, data, metadata });
    pb::StreamRecord { position, version, time_ms, event }
}

pub fn info(info: StreamInfo) -> pb::StreamInfo {
    let StreamInfo { stream, version, position, removed, retention } = info;
    let Retention { max_count, max_age_ms, truncate } = retention;
    let retention = Some(pb::StreamRetention { max_count, max_age_ms, truncate });
    pb::StreamInfo { stream, version, position, removed, retention }
}
