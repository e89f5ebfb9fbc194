//! A large response that is in memory as a whole while the client reads it.
//!
//! The response holds memory of the [budget](crate::budget) until its last byte is sent or its client has gone. HTTP/2
//! queues everything that it is given. The response is therefore passed on in small parts; otherwise it would release its
//! memory before the client had read it. A client cannot hold memory by reading nothing: if it takes no part for some time,
//! the response is dropped, and the client gets an error instead of the rest.

use crate::budget::Permit;
use crate::errors;
use bytes::Bytes;
use http::HeaderMap;
use http_body::{Body, Frame};
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tonic::Status;

/// Bytes that are passed to HTTP/2 at a time.
const PART: usize = 64 << 10;

/// The rest of the response, and its reserved memory.
struct Content {
    body: tonic::body::Body,
    /// The rest of the current frame of the body.
    rest: Bytes,
    _permit: Permit,
}

#[derive(Default)]
struct Buffer {
    content: Mutex<Option<Content>>,
    /// The number of parts that the client has taken.
    taken: AtomicU64,
}

impl Buffer {
    fn content(&self) -> MutexGuard<'_, Option<Content>> {
        self.content.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The body of a response that is in memory as a whole.
pub struct BufferedResponse {
    shared: Arc<Buffer>,
    /// Whether an error can be reported in trailers.
    has_trailers: bool,
    is_over: bool,
}

impl BufferedResponse {
    /// Wraps a body that holds `permit`. The response is dropped when its client has taken nothing for `patience`, or at
    /// most for twice as long. Without trailers, the connection is cut then.
    pub fn new(
        body: tonic::body::Body,
        permit: Permit,
        has_trailers: bool,
        patience: Duration,
    ) -> BufferedResponse {
        let content = Mutex::new(Some(Content { body, rest: Bytes::new(), _permit: permit }));
        let shared = Arc::new(Buffer { content, taken: AtomicU64::new(0) });
        let watched = Arc::downgrade(&shared);
        quorate_env::spawn(async move {
            let mut seen = 0;
            loop {
                tokio::time::sleep(patience).await;
                let Some(shared) = watched.upgrade() else { return };
                let taken = shared.taken.load(Ordering::Relaxed);
                if std::mem::replace(&mut seen, taken + 1) == taken + 1 {
                    return drop(shared.content().take());
                }
            }
        });
        BufferedResponse { shared, has_trailers, is_over: false }
    }

    /// The error that ends a dropped response.
    fn cut(&self) -> Result<Frame<Bytes>, Status> {
        let status = errors::not_taken();
        if !self.has_trailers {
            return Err(status);
        }
        let mut trailers = HeaderMap::new();
        status.add_header(&mut trailers)?;
        Ok(Frame::trailers(trailers))
    }
}

impl Body for BufferedResponse {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let this = &mut *self;
        if this.is_over {
            return Poll::Ready(None);
        }
        this.shared.taken.fetch_add(1, Ordering::Relaxed);
        let mut slot = this.shared.content();
        let Some(content) = &mut *slot else {
            drop(slot);
            this.is_over = true;
            return Poll::Ready(Some(this.cut()));
        };
        if content.rest.is_empty() {
            match ready!(Pin::new(&mut content.body).poll_frame(context)) {
                Some(Ok(frame)) => match frame.into_data() {
                    Ok(data) => content.rest = data,
                    Err(trailers) => return Poll::Ready(Some(Ok(trailers))),
                },
                end => {
                    *slot = None;
                    drop(slot);
                    this.is_over = true;
                    return Poll::Ready(end);
                }
            }
        }
        let part = content.rest.len().min(PART);
        Poll::Ready(Some(Ok(Frame::data(content.rest.split_to(part)))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::budget::{Budget, UNREAD_TIMEOUT};
    use http_body_util::{BodyExt, Full};

    fn body(bytes: usize) -> tonic::body::Body {
        let body = Full::new(Bytes::from(vec![7; bytes]));
        tonic::body::Body::new(body.map_err(|never| match never {}))
    }

    async fn buffered(budget: &Budget, has_trailers: bool, patience: Duration) -> BufferedResponse {
        let permit = budget.reserve(1 << 20).await.expect("room").expect("it is large");
        BufferedResponse::new(body(1 << 20), permit, has_trailers, patience)
    }

    #[tokio::test]
    async fn a_response_is_sent_in_parts_and_holds_its_memory_to_the_end() {
        let budget = Budget::new(8 << 20, Duration::ZERO);
        let mut buffered = buffered(&budget, true, UNREAD_TIMEOUT).await;
        for _ in 0..16 {
            assert!(budget.held() > 0);
            let part = buffered.frame().await.expect("a part").expect("no error");
            assert_eq!(part.into_data().expect("data").len(), PART);
        }
        assert!(buffered.frame().await.is_none());
        assert_eq!(budget.held(), 0);
    }

    #[tokio::test]
    async fn a_response_that_is_not_read_is_dropped_with_an_error() {
        let budget = Budget::new(8 << 20, Duration::ZERO);
        let short = Duration::from_millis(20);
        let (mut with_trailers, mut cut) =
            (buffered(&budget, true, short).await, buffered(&budget, false, short).await);
        with_trailers.frame().await.expect("a part").expect("no error");
        while budget.held() > 0 {
            tokio::time::sleep(short).await;
        }
        let trailers =
            with_trailers.frame().await.expect("an end").expect("which is not the connection's");
        let status = Status::from_header_map(trailers.trailers_ref().expect("trailers"));
        assert_eq!(status.expect("a status").code(), tonic::Code::DeadlineExceeded);
        assert!(with_trailers.frame().await.is_none());
        assert!(cut.frame().await.expect("an end").is_err());
    }
}
