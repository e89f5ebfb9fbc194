//! Event streams: `quorate.v1.Streams`, with aggregates and projections on top.
//!
#![doc = concat!("```no_run\n", include_str!("../../examples/accounts.rs"), "```")]
//!
//! [`Streams::append`] gives each event an id and repeats the call after a failure, so an append that returns has happened once. A
//! [`Subscription`] continues at another member when its member fails. A [`Consumer`] shares the events of a group with other consumers.

mod aggregate;
mod consumer;
mod projection;
mod subscription;

pub use aggregate::{Aggregate, Entity};
pub use consumer::Consumer;
pub use projection::{Projection, Rows};
pub use subscription::Subscription;

use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use quorate_wire::etcd::calls::Rpc;
use quorate_wire::failure;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::stream_expectation::State;
use tonic::{Code, Response, Status};

use crate::call::Kind;
use crate::{Client, Error, Outcome, encoded};

/// How often a write that is safe to repeat is sent while its outcome is unknown, and the pause between two attempts.
const ATTEMPTS: usize = 5;
const PAUSE: Duration = Duration::from_millis(100);

/// An error of the application's own code.
pub type ApplicationError = Box<dyn std::error::Error + Send + Sync>;

/// Why a call failed.
#[derive(Debug, thiserror::Error)]
pub enum StreamError {
    /// The rules of streams refused the call. Nothing was changed.
    #[error("{message}")]
    Refused {
        /// The reason, for programs.
        refusal: pb::StreamRefusal,
        /// The reason, for people.
        message: String,
    },
    /// The call failed for another reason.
    #[error(transparent)]
    Call(#[from] Error),
    /// An aggregate or a projection could not apply an event, or refused a command.
    #[error(transparent)]
    Application(ApplicationError),
}

impl StreamError {
    /// Why the rules of streams refused the call, if they did.
    #[must_use]
    pub fn reason(&self) -> Option<pb::StreamReason> {
        match self {
            Self::Refused { refusal, .. } => Some(refusal.reason()),
            Self::Call(_) | Self::Application(_) => None,
        }
    }

    /// Whether a failed write may have been applied.
    #[must_use]
    pub fn outcome(&self) -> Outcome {
        match self {
            Self::Refused { .. } | Self::Application(_) => Outcome::NotApplied,
            Self::Call(error) => error.outcome(),
        }
    }

    fn refusal_in(status: &Status) -> Option<Self> {
        let message = status.message().to_owned();
        Some(Self::Refused { refusal: failure::stream_refusal(status)?, message })
    }
}

/// The event streams of one keyspace. See [`Client::streams`].
#[derive(Debug, Clone)]
pub struct Streams {
    client: Client,
}

impl Client {
    /// The event streams of this client's keyspace.
    #[must_use]
    pub fn streams(&self) -> Streams {
        Streams { client: self.clone() }
    }
}

macro_rules! calls {
    ($($(#[$doc:meta])* $kind:ident $rpc:ident as $name:ident: $ask:ident -> $answer:ident;)*) => {
        impl Streams {
            $(
                $(#[$doc])*
                ///
                /// # Errors
                /// Any [`StreamError`] of a call.
                pub async fn $name(&self, request: pb::$ask) -> Result<pb::$answer, StreamError> {
                    self.send(Kind::$kind, Rpc::$rpc, &request, Duration::ZERO).await
                }
            )*
        }
    };
}

calls! {
    /// Reads one page of events.
    Read StreamsRead as read: StreamReadRequest -> StreamReadResponse;
    /// Lists one page of streams.
    Read StreamsList as list: StreamListRequest -> StreamListResponse;
    /// Replaces the retention of a stream, or of the whole log.
    Write StreamsRetain as retain: StreamRetainRequest -> StreamRetainResponse;
    /// Stores a snapshot, unless its stream has a newer one.
    Write StreamsSaveSnapshot as save_snapshot: StreamSaveSnapshotRequest -> StreamSaveSnapshotResponse;
    /// Reads the newest snapshot of a stream.
    Read StreamsGetSnapshot as get_snapshot: StreamGetSnapshotRequest -> StreamGetSnapshotResponse;
    /// Reads the position that appends have recorded for a source.
    Read StreamsGetTracking as get_tracking: StreamGetTrackingRequest -> StreamTracking;
    /// Creates a consumer group, unless it exists with the same settings.
    Write StreamsCreateGroup as create_group: StreamCreateGroupRequest -> StreamGroup;
    /// Deletes a consumer group.
    Write StreamsDeleteGroup as delete_group: StreamDeleteGroupRequest -> StreamDeleteGroupResponse;
    /// Lists one page of consumer groups, or describes one group.
    Read StreamsListGroups as list_groups: StreamListGroupsRequest -> StreamListGroupsResponse;
}

impl Streams {
    /// Appends events. Events without an id get a random one, and the call is repeated while its outcome is unknown.
    ///
    /// # Errors
    /// A refusal, or any [`Error`]. If [`StreamError::outcome`] is unknown, repeat the call; this is safe if you have chosen the ids.
    pub async fn append(
        &self,
        mut request: pb::StreamAppendRequest,
    ) -> Result<pb::StreamAppendResponse, StreamError> {
        for event in request.events.iter_mut().filter(|event| event.id.is_empty()) {
            event.id = format!("{:016x}{:016x}", quorate_env::random(), quorate_env::random());
        }
        // Versions and positions only grow. After such a refusal, an earlier attempt that is still on its way is refused too.
        let is_lasting = |refusal: &pb::StreamRefusal| {
            let is_passed = |expectation: &pb::StreamExpectation| {
                expectation.stream == refusal.name
                    && matches!(expectation.state, Some(State::Version(it)) if it < refusal.number)
            };
            let reason = refusal.reason();
            !request.events.is_empty()
                && (reason == pb::StreamReason::ConditionFailed
                    || reason == pb::StreamReason::AlreadyTracked
                    || reason == pb::StreamReason::WrongVersion
                        && request.expected.iter().any(is_passed))
        };
        self.repeat(Rpc::StreamsAppend, &request, Duration::ZERO, is_lasting).await
    }

    /// Appends events to one stream. `expected` is the version of its last event, 0 for a new stream, or `None` for any version.
    ///
    /// # Errors
    /// As [`Streams::append`].
    pub async fn append_to(
        &self,
        stream: &str,
        expected: Option<u64>,
        events: impl IntoIterator<Item = pb::StreamEvent>,
    ) -> Result<pb::StreamAppendResponse, StreamError> {
        let events = events.into_iter().map(|event| event.in_stream(stream)).collect();
        let expected = expected.map(|version| pb::StreamExpectation::version(stream, version));
        let expected = expected.into_iter().collect();
        self.append(pb::StreamAppendRequest { events, expected, ..Default::default() }).await
    }

    /// Reads all pages, and gives each event to `each`. Returns the head of the log, for [`pb::StreamCondition::after`].
    ///
    /// # Errors
    /// The first error of a read or of `each`.
    pub async fn read_all(
        &self,
        mut request: pb::StreamReadRequest,
        mut each: impl FnMut(pb::StreamRecord) -> Result<(), ApplicationError>,
    ) -> Result<u64, StreamError> {
        let mut first_head = None;
        loop {
            let page = self.read(request.clone()).await?;
            page.records.into_iter().try_for_each(&mut each).map_err(StreamError::Application)?;
            // A backward reader does not see the events that are appended after its first page.
            let head =
                if request.backwards { *first_head.get_or_insert(page.head) } else { page.head };
            if !page.more {
                return Ok(head);
            }
            *(if request.backwards { &mut request.before } else { &mut request.after }) = page.next;
        }
    }

    /// Acknowledges, releases, parks or replays events of a group. The call is repeated while its outcome is unknown.
    ///
    /// # Errors
    /// Any [`StreamError`] of a call.
    pub async fn settle(
        &self,
        request: pb::StreamSettleRequest,
    ) -> Result<pb::StreamGroup, StreamError> {
        self.repeat(Rpc::StreamsSettle, &request, Duration::ZERO, |_| false).await
    }

    /// Sends a write that is safe to repeat. After an unknown outcome, only a success or a lasting refusal makes the outcome known.
    async fn repeat<R: Message + Default>(
        &self,
        rpc: Rpc,
        request: &impl Message,
        wait: Duration,
        is_lasting: impl Fn(&pb::StreamRefusal) -> bool,
    ) -> Result<R, StreamError> {
        let mut unknown = None;
        for _ in 0..ATTEMPTS {
            match self.send(Kind::Write, rpc, request, wait).await {
                Ok(response) => return Ok(response),
                Err(StreamError::Call(error)) if error.outcome() == Outcome::Unknown => {
                    let may_pass = matches!(error.code(), None | Some(Code::Unavailable));
                    unknown = Some(error);
                    if !may_pass {
                        break;
                    }
                }
                Err(StreamError::Refused { refusal, message }) if is_lasting(&refusal) => {
                    return Err(StreamError::Refused { refusal, message });
                }
                Err(error) => return Err(unknown.map_or(error, StreamError::Call)),
            }
            tokio::time::sleep(PAUSE).await;
        }
        Err(unknown.expect("the loop ends only after an unknown outcome").into())
    }

    /// Makes one call, which may take `wait` longer than the client's timeout.
    async fn send<R: Message + Default>(
        &self,
        kind: Kind,
        rpc: Rpc,
        request: &impl Message,
        wait: Duration,
    ) -> Result<R, StreamError> {
        let answer = Box::pin(self.send_encoded(kind, rpc, request.encode_to_vec().into(), wait));
        let unreadable =
            |error: prost::DecodeError| Error::unreadable("a member", &error.to_string());
        Ok(R::decode(answer.await?).map_err(unreadable)?)
    }

    async fn send_encoded(
        &self,
        kind: Kind,
        rpc: Rpc,
        request: Bytes,
        wait: Duration,
    ) -> Result<Bytes, StreamError> {
        let options = self.client.options();
        let send = |channel, request| async move {
            match encoded::unary(channel, options, rpc, request).await {
                Ok(response) => Ok(response.map(Ok)),
                Err(status) => {
                    StreamError::refusal_in(&status).map(|it| Response::new(Err(it))).ok_or(status)
                }
            }
        };
        let timeout = options.request_timeout.map(|timeout| timeout + wait);
        self.client.call_within(timeout, kind, request, send).await?
    }
}
