//! The body of a request, which is read to its end even if the request is refused early.
//!
//! A member refuses many requests before it has read them: a message is too large, a token is invalid, the deadline has
//! passed. The client still sends meanwhile. If the member closed the request at once, the data under way would break the
//! connection. With HTTP/1 the response is then lost. The HTTP/2 library counts frames of closed streams, and ends a
//! connection with 1,024 of them together with all its other calls. The rest of a refused request is therefore read and
//! discarded for a while.

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use quorate_env::Spawner;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

/// Most bytes that are discarded of a request: more than any member accepts. The request is closed after them.
pub const MOST_DISCARDED: usize = 32 << 20;

/// The request is also closed after this time without data, when everything under way has arrived.
const QUIET: Duration = Duration::from_secs(1);

/// A request body that is read to its end after it is dropped. See the module's documentation.
pub struct RequestBody(Option<Incoming>);

impl From<Incoming> for RequestBody {
    fn from(incoming: Incoming) -> RequestBody {
        RequestBody(Some(incoming))
    }
}

impl RequestBody {
    fn incoming(&self) -> &Incoming {
        self.0.as_ref().expect("it is taken out when this is dropped")
    }
}

impl Body for RequestBody {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, hyper::Error>>> {
        let incoming = self.0.as_mut().expect("it is taken out when this is dropped");
        Pin::new(incoming).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.incoming().is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.incoming().size_hint()
    }
}

impl Drop for RequestBody {
    fn drop(&mut self) {
        let unread = self.0.take().filter(|incoming| !incoming.is_end_stream());
        // A runtime that is shutting down ends the connection anyway.
        if let Some((unread, runtime)) = unread.and_then(|it| Some((it, Spawner::current()?))) {
            runtime.spawn(discard(unread));
        }
    }
}

async fn discard(mut body: Incoming) {
    let mut discarded = 0;
    while discarded < MOST_DISCARDED {
        match tokio::time::timeout(QUIET, body.frame()).await {
            Ok(Some(Ok(frame))) => discarded += frame.data_ref().map_or(0, Bytes::len),
            Ok(Some(Err(_)) | None) | Err(_) => return,
        }
    }
}
