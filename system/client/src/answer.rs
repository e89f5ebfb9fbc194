//! Tells a status that came over the network from one that the gRPC library made in this process.
//!
//! tonic reports both as a [`Status`]. `OutOfRange`, for instance, is a member's code for a compacted revision, and
//! tonic's own code for a response above the size limit. So this body adds [`REQUEST_BYTES`] to the headers or trailers
//! that carry a status, which tonic keeps as its metadata. A status without this mark was made here.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use http_body::{Frame, SizeHint};
use tonic::Status;
use tonic::body::Body;

/// Marks a status that came over the network. The value is the size of the request.
const REQUEST_BYTES: HeaderName = HeaderName::from_static("quorate-client-request-bytes");

/// The body of a response.
pub(crate) struct ResponseBody {
    body: Body,
    request_bytes: usize,
    /// The status has come, or none is expected because the response is an HTTP error page.
    has_status: bool,
}

impl ResponseBody {
    /// Wraps the response to a request whose message has `request_bytes`.
    pub(crate) fn wrap(
        mut response: http::Response<Body>,
        request_bytes: usize,
    ) -> http::Response<ResponseBody> {
        let has_status = mark(response.headers_mut(), request_bytes);
        let has_status = has_status || response.status() != StatusCode::OK;
        response.map(|body| ResponseBody { body, request_bytes, has_status })
    }
}

/// Marks the status in these headers or trailers if it is an error. Returns whether they have a status.
fn mark(headers: &mut HeaderMap, request_bytes: usize) -> bool {
    let Some(code) = headers.get("grpc-status") else { return false };
    if code != "0" {
        headers.insert(REQUEST_BYTES, HeaderValue::from(request_bytes));
    }
    true
}

impl http_body::Body for ResponseBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let frame = match ready!(Pin::new(&mut self.body).poll_frame(context)) {
            Some(Ok(frame)) => frame,
            None if !self.has_status => {
                self.has_status = true;
                return Poll::Ready(Some(Err(broken_off())));
            }
            end => return Poll::Ready(end),
        };
        let frame = match frame.into_trailers() {
            Ok(mut trailers) => {
                self.has_status |= mark(&mut trailers, self.request_bytes);
                Frame::trailers(trailers)
            }
            Err(data) => data,
        };
        Poll::Ready(Some(Ok(frame)))
    }

    fn is_end_stream(&self) -> bool {
        self.has_status && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::new()
    }
}

/// The error of a response without a status: a proxy or the member gave up. Like all connection errors it has a source.
fn broken_off() -> Status {
    let why = "the answer ended before it was complete";
    let mut status = Status::unavailable(why);
    status.set_source(Arc::new(io::Error::new(io::ErrorKind::UnexpectedEof, why)));
    status
}

/// Whether this status is a member's response to the request.
pub(crate) fn is_verdict(status: &Status) -> bool {
    let request_bytes = status.metadata().get(REQUEST_BYTES.as_str());
    let request_bytes = request_bytes.and_then(|bytes| bytes.to_str().ok());
    request_bytes.is_some_and(|bytes| !is_about_an_answer(status.message(), bytes))
}

/// Whether a status says that the *response* was too large for the client or a proxy.
///
/// gRPC libraries use the same text for requests and responses above a limit, and a proxy passes on the text of its own
/// library: `grpc: received message larger than max (3145760 vs. 2097152)`. The first number is the size of the
/// message. If it differs from the size of the request, the text is about the response.
fn is_about_an_answer(message: &str, request_bytes: &str) -> bool {
    let is_about_size = ["message larger than max", "message length too large"];
    let mut numbers = message.split(|letter: char| !letter.is_ascii_digit());
    let size = numbers.find(|digits| !digits.is_empty());
    is_about_size.iter().any(|words| message.contains(words)) && size != Some(request_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_that_is_not_the_requests_is_that_of_an_answer() {
        for words in [
            "grpc: received message larger than max (300 vs. 200)",
            "trying to send message larger than max (300 vs. 200)",
            "Error, decoded message length too large: found 300 bytes, the limit is: 200 bytes",
        ] {
            assert!(!is_about_an_answer(words, "300"), "{words}");
            assert!(is_about_an_answer(words, "30"), "{words}");
        }
        assert!(!is_about_an_answer("etcdserver: request is too large", "30"));
    }
}
