//! The body of a request on its way to an instance.

use crate::basics::now;
use crate::failure::Failure;
use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use quorate_routes::Instant;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::task::{Context, Poll};
use std::time::Duration;

/// A body that declares at most this length is read first, so that its request can be sent again.
const KEPT_BYTES: u64 = 64 << 10;
/// The time for such a body.
const PATIENCE: Duration = Duration::from_secs(60);

/// How a streamed body gets on.
#[derive(Default)]
pub struct Progress {
    last: AtomicU64,
    waits_for_client: AtomicBool,
}

impl Progress {
    /// When the last piece has passed.
    pub fn last(&self) -> Instant {
        Instant(self.last.load(Relaxed))
    }

    pub fn waits_for_client(&self) -> bool {
        self.waits_for_client.load(Relaxed)
    }
}

pub enum Upload {
    Kept(Bytes),
    Streamed(Incoming, Arc<Progress>),
}

pub fn broken() -> Failure {
    Failure::new(400, "broken-body", "the body of the request has ended too early")
}

pub fn stalled() -> Failure {
    Failure::new(408, "stalled-body", "the body of the request has not arrived in time")
}

impl Upload {
    pub async fn of(body: Incoming) -> Result<Upload, Failure> {
        match body.size_hint().exact() {
            _ if body.is_end_stream() => Ok(Upload::Kept(Bytes::new())),
            Some(..=KEPT_BYTES) => {
                let read = Box::pin(tokio::time::timeout(PATIENCE, body.collect())).await;
                Ok(Upload::Kept(read.map_err(|_| stalled())?.map_err(|_| broken())?.to_bytes()))
            }
            _ => Ok(Upload::Streamed(body, Arc::default())),
        }
    }

    /// The same body once more, if it is kept.
    pub fn again(&self) -> Option<Upload> {
        match self {
            Upload::Kept(bytes) => Some(Upload::Kept(bytes.clone())),
            Upload::Streamed(..) => None,
        }
    }

    pub fn progress(&self) -> Option<Arc<Progress>> {
        match self {
            Upload::Kept(_) => None,
            Upload::Streamed(_, progress) => Some(progress.clone()),
        }
    }
}

impl Body for Upload {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<hyper::Result<Frame<Bytes>>>> {
        match self.get_mut() {
            Upload::Kept(bytes) if bytes.is_empty() => Poll::Ready(None),
            Upload::Kept(bytes) => Poll::Ready(Some(Ok(Frame::data(std::mem::take(bytes))))),
            Upload::Streamed(body, progress) => {
                let frame = Pin::new(body).poll_frame(cx);
                let is_due_to_client = matches!(frame, Poll::Pending | Poll::Ready(Some(Err(_))));
                progress.waits_for_client.store(is_due_to_client, Relaxed);
                if frame.is_ready() {
                    progress.last.store(now().0, Relaxed);
                }
                frame
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        match self {
            Upload::Kept(bytes) => bytes.is_empty(),
            Upload::Streamed(body, _) => body.is_end_stream(),
        }
    }

    fn size_hint(&self) -> SizeHint {
        match self {
            Upload::Kept(bytes) => SizeHint::with_exact(bytes.len() as u64),
            Upload::Streamed(body, _) => body.size_hint(),
        }
    }
}
