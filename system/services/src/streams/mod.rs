//! `quorate.v1.Streams`: event streams in the keys of a strong keyspace. The rules are in [`quorate_streams`].
//!
//! Calls that write go to the leader of the keyspace ([`leader`]). There, [`sequencer`] commits all waiting appends together, and
//! [`retention`] removes old events. Any member serves reads and subscriptions ([`subscribe`]). [`groups`] serves consumer groups.
//!
//! One commit holds the appends of many users, so the member commits in its own name. It checks the rights of each caller before
//! ([`access`]). The commit carries the callers' fencing tokens, and counts against the quotas like any other write, unless it removes events.

mod access;
mod convert;
mod groups;
mod leader;
mod retention;
mod sequencer;
mod subscribe;

pub use retention::apply_retention;

use access::Access;
use convert::refused;
use quorate_member::service::Service;
use quorate_store::KeyRange;
use quorate_streams::{Log, Snapshot, check_name, keys};
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::streams_server::Streams;
use sequencer::Work;
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// The state that the streams of all keyspaces share at one member.
#[derive(Default)]
pub struct OpenStreams {
    queues: sequencer::Queues,
    group_locks: groups::Locks,
}

/// The time in milliseconds since 1970.
fn now_ms() -> u64 {
    quorate_env::time_of_day().as_millis() as u64
}

/// The same for retention, which must not remove events because of a step of the clock.
fn retention_ms(service: &Service) -> u64 {
    service.host.cautious_time_of_day().as_millis() as u64
}

/// The event streams of one keyspace.
pub struct StreamsService(pub Arc<Service>);

type Responded<T> = Result<Response<T>, Status>;

/// Returns the leader's answer from the calling function, if the call was passed to the leader.
macro_rules! try_leader {
    ($service:expr, $request:expr, $method:ident) => {
        let send =
            |mut client: leader::Client, request| async move { client.$method(request).await };
        if let Some(answer) = leader::pass($service, $request, send).await {
            return answer;
        }
    };
}

#[tonic::async_trait]
impl Streams for StreamsService {
    type SubscribeStream = subscribe::Responses;

    async fn append(
        &self,
        request: Request<pb::StreamAppendRequest>,
    ) -> Responded<pb::StreamAppendResponse> {
        try_leader!(&self.0, &request, append);
        let (access, request) = Access::of(&self.0, request)?;
        let append = convert::append(request)?;
        append.check().map_err(refused)?;
        access.may_append(&*access.view_of_rights().await?, &append)?;
        let appended = sequencer::run(&self.0, access.fences, Work::Append(append)).await?;
        let quorate_streams::Appended { positions, versions, duplicate } = appended;
        Ok(Response::new(pb::StreamAppendResponse { positions, versions, duplicate }))
    }

    async fn read(
        &self,
        request: Request<pb::StreamReadRequest>,
    ) -> Responded<pb::StreamReadResponse> {
        let (access, request) = Access::of(&self.0, request)?;
        let (read, view) = (convert::read(request), self.0.linearizable().await?);
        access.may_select(&view, &read.selection)?;
        let log = Log::recover(&view).map_err(refused)?;
        let quorate_streams::Page { records, more, next } = log.read(&read).map_err(refused)?;
        let records = records.into_iter().map(convert::record).collect();
        Ok(Response::new(pb::StreamReadResponse { records, head: log.head(), more, next }))
    }

    async fn subscribe(
        &self,
        request: Request<pb::StreamSubscribeRequest>,
    ) -> Responded<subscribe::Responses> {
        subscribe::open(&self.0, request).await.map(Response::new)
    }

    async fn list(
        &self,
        request: Request<pb::StreamListRequest>,
    ) -> Responded<pb::StreamListResponse> {
        let (access, pb::StreamListRequest { prefix, after }) = Access::of(&self.0, request)?;
        for name in [&prefix, &after].into_iter().filter(|name| !name.is_empty()) {
            check_name("stream name", name).map_err(refused)?;
        }
        let view = self.0.linearizable().await?;
        access.may_read(&view, &KeyRange::prefix(keys::stream_access(&prefix)))?;
        let log = Log::recover(&view).map_err(refused)?;
        let (streams, more) = log.streams(&prefix, &after).map_err(refused)?;
        let streams = streams.into_iter().map(convert::info).collect();
        let log = Some(convert::info(log.describe("").map_err(refused)?));
        Ok(Response::new(pb::StreamListResponse { streams, more, log }))
    }

    async fn retain(
        &self,
        request: Request<pb::StreamRetainRequest>,
    ) -> Responded<pb::StreamRetainResponse> {
        try_leader!(&self.0, &request, retain);
        let (access, pb::StreamRetainRequest { stream, retention }) = Access::of(&self.0, request)?;
        let view = access.view_of_rights().await?;
        if stream.is_empty() {
            access.may_write(&view, &KeyRange::prefix(keys::stream_access("")))?;
        } else {
            access.may_write(&view, &access::stream(&stream)?)?;
        }
        let pb::StreamRetention { max_count, max_age_ms, truncate } = retention.unwrap_or_default();
        let retention = quorate_streams::Retention { max_count, max_age_ms, truncate };
        sequencer::run(&self.0, access.fences, Work::Retain(stream, retention)).await?;
        Ok(Response::new(pb::StreamRetainResponse {}))
    }

    async fn save_snapshot(
        &self,
        request: Request<pb::StreamSaveSnapshotRequest>,
    ) -> Responded<pb::StreamSaveSnapshotResponse> {
        let (access, request) = Access::of(&self.0, request)?;
        let pb::StreamSnapshot { version, data } = request.snapshot.unwrap_or_default();
        let (key, snapshot) = (access::stream(&request.stream)?, Snapshot { version, data });
        let saved = access.transact(|view, draft| {
            access.may_write(view, &key)?;
            let log = Log::recover(view).map_err(refused)?;
            log.save_snapshot(draft, &request.stream, &snapshot).map_err(refused)
        });
        Ok(Response::new(pb::StreamSaveSnapshotResponse { saved: saved.await? }))
    }

    async fn get_snapshot(
        &self,
        request: Request<pb::StreamGetSnapshotRequest>,
    ) -> Responded<pb::StreamGetSnapshotResponse> {
        let (access, pb::StreamGetSnapshotRequest { stream }) = Access::of(&self.0, request)?;
        let view = self.0.linearizable().await?;
        access.may_read(&view, &access::stream(&stream)?)?;
        let snapshot =
            Log::recover(&view).and_then(|log| log.snapshot(&stream)).map_err(refused)?;
        let snapshot =
            snapshot.map(|Snapshot { version, data }| pb::StreamSnapshot { version, data });
        Ok(Response::new(pb::StreamGetSnapshotResponse { snapshot }))
    }

    async fn get_tracking(
        &self,
        request: Request<pb::StreamGetTrackingRequest>,
    ) -> Responded<pb::StreamTracking> {
        let (access, pb::StreamGetTrackingRequest { source }) = Access::of(&self.0, request)?;
        check_name("source", &source).map_err(refused)?;
        let view = self.0.linearizable().await?;
        access.may_read(&view, &KeyRange::single(keys::source_access(&source)))?;
        let position = Log::recover(&view).and_then(|log| log.tracked(&source)).map_err(refused)?;
        Ok(Response::new(pb::StreamTracking { source, position }))
    }

    async fn create_group(
        &self,
        request: Request<pb::StreamCreateGroupRequest>,
    ) -> Responded<pb::StreamGroup> {
        let (access, request) = Access::of(&self.0, request)?;
        groups::create(&access, request).await.map(Response::new)
    }

    async fn delete_group(
        &self,
        request: Request<pb::StreamDeleteGroupRequest>,
    ) -> Responded<pb::StreamDeleteGroupResponse> {
        try_leader!(&self.0, &request, delete_group);
        let (access, request) = Access::of(&self.0, request)?;
        groups::delete(&access, &request.group).await?;
        Ok(Response::new(pb::StreamDeleteGroupResponse {}))
    }

    async fn list_groups(
        &self,
        request: Request<pb::StreamListGroupsRequest>,
    ) -> Responded<pb::StreamListGroupsResponse> {
        let (access, request) = Access::of(&self.0, request)?;
        groups::list(&access, request).await.map(Response::new)
    }

    async fn receive(
        &self,
        request: Request<pb::StreamReceiveRequest>,
    ) -> Responded<pb::StreamReceiveResponse> {
        try_leader!(&self.0, &request, receive);
        let (access, request) = Access::of(&self.0, request)?;
        groups::receive(&access, request).await.map(Response::new)
    }

    async fn settle(
        &self,
        request: Request<pb::StreamSettleRequest>,
    ) -> Responded<pb::StreamGroup> {
        try_leader!(&self.0, &request, settle);
        let (access, request) = Access::of(&self.0, request)?;
        groups::settle(&access, request).await.map(Response::new)
    }
}

impl OpenStreams {
    /// The one of this member.
    pub fn of(service: &Service) -> &OpenStreams {
        service.member_state(Self::default)
    }
}
