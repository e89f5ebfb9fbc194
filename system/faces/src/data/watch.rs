//! `Data/Watch`: the changes of some keys, over the watchers of etcd's API ([`Watchers`]).

use super::Answers;
use super::convert::{item, key_range, revision};
use super::served::{CallSession, Shown, check_level, in_milliseconds, is_local};
use crate::etcd::watch::Watchers;
use bytes::Bytes;
use prost::Message;
use quorate_member::access::leader_watch;
use quorate_member::errors;
use quorate_member::known::Known;
use quorate_member::outcome;
use quorate_member::service::Service;
use quorate_wire::etcd::etcdserverpb::{WatchCreateRequest, WatchResponse};
use quorate_wire::etcd::mvccpb::Event;
use quorate_wire::etcd::mvccpb::event::EventType;
use quorate_wire::native::v1::{Change, DataWatchRequest, DataWatchResponse, Level, Served};
use quorate_wire::watch_raw::RawWatchResponse;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use tokio_stream::Stream;
use tonic::metadata::MetadataValue;
use tonic::{Request, Status};

/// Opens the stream of a watch.
pub async fn open(
    service: &Arc<Service>,
    mut request: Request<DataWatchRequest>,
) -> Result<Answers<DataWatchResponse>, Status> {
    let level = check_level(request.get_ref().level)?;
    if !is_local(level) {
        // As clients of etcd's API ask for it ([`leader_watch`]): without a leader this member would send no changes.
        let required = MetadataValue::from_static("true");
        request.metadata_mut().insert("hasleader", required);
    }
    let led = leader_watch::while_led(service, request.metadata())?;
    let (known, session) = (Known::of(&request), CallSession::of(&request));
    let DataWatchRequest { keys, after, .. } = request.into_inner();
    let range = key_range(keys)?;
    let after = if after.is_empty() { None } else { Some(revision("position", &after)?) };
    let shown = Shown::new(service, &session, level.into(), None).await?;
    if let Some(after) = after.filter(|after| *after > shown.view.revision())
        && !is_local(level)
    {
        return Err(errors::future_position(after, shown.view.revision()));
    }
    let compacted = shown.view.compacted();
    if after.is_some_and(|after| after + 1 < compacted) {
        return Err(errors::position_expired(compacted));
    }
    let create = WatchCreateRequest {
        key: range.key,
        range_end: range.end,
        start_revision: after.map_or(0, |after| after + 1),
        progress_notify: true,
        fragment: true,
        ..WatchCreateRequest::default()
    };
    let watchers = Watchers::of_one(service.clone(), known, create);
    let changes = Changes { service: service.clone(), watchers, begins: after, shown };
    Ok(leader_watch::guard(changes, led))
}

/// The responses of a watch.
struct Changes {
    service: Arc<Service>,
    watchers: Watchers,
    /// The position that the client named.
    begins: Option<i64>,
    /// The state at the beginning.
    shown: Shown,
}

impl Changes {
    fn response(&mut self, raw: RawWatchResponse) -> Result<DataWatchResponse, Status> {
        let RawWatchResponse { head, events } = raw;
        if head.canceled {
            let compacted = || errors::position_expired(head.compact_revision);
            return Err(self.watchers.take_refusal().unwrap_or_else(compacted));
        }
        let newest = head.header.map_or(0, |header| header.revision);
        if head.created {
            let served = Some(self.shown.served_at(self.begins.unwrap_or(newest)));
            return Ok(DataWatchResponse { served, changes: Vec::new() });
        }
        let events = events.into_iter().map(decode).collect::<Result<Vec<_>, _>>()?;
        let events: Vec<Event> = events.into_iter().flatten().collect();
        let last = events.last().and_then(|event| event.kv.as_ref());
        let position = last.map_or(newest, |pair| pair.mod_revision);
        let served = Some(self.served(position, head.fragment));
        let changes = events.into_iter().map(change).collect();
        Ok(DataWatchResponse { served, changes })
    }

    /// How changes up to a position are served, of which some may be in the next response.
    fn served(&self, position: i64, continues: bool) -> Served {
        let (view, staleness) = self.service.host.local_view();
        let has_all = position >= view.revision() && !continues;
        Served {
            level: Level::Local.into(),
            staleness_ms: staleness.filter(|_| has_all).map(in_milliseconds),
            position: if continues { String::new() } else { position.to_string() },
            ..Served::default()
        }
    }
}

/// Decodes events that are encoded as a part of etcd's response.
fn decode(events: Bytes) -> Result<Vec<Event>, Status> {
    let response = WatchResponse::decode(events);
    response.map(|response| response.events).map_err(|error| Status::internal(error.to_string()))
}

fn change(event: Event) -> Change {
    let deleted = event.r#type() == EventType::Delete;
    Change { item: event.kv.map(item), deleted }
}

impl Stream for Changes {
    type Item = Result<DataWatchResponse, Status>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let next = ready!(Pin::new(&mut self.watchers).poll_next(context));
        let next = next.map(|raw| self.response(raw?));
        Poll::Ready(next.map(|next| next.map_err(|status| outcome::of_read(&status))))
    }
}
