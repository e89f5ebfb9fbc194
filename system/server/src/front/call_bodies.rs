//! The bodies of gRPC calls: counts the messages that pass, limits their size, and notes the status of the call.

use crate::metrics::calls::{Call, MessageCounter};
use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use quorate_member::budget::{Permit, UNREAD_TIMEOUT};
use quorate_member::errors;
use quorate_member::large::buffered_response::BufferedResponse;
use std::pin::Pin;
use std::task::{Context, Poll};
use tonic::{Code, Status};
use tower::BoxError;

/// The body of a request, on its way to a service.
///
/// A message above the limit ends the body with an error, which the service returns. Each service has the same limit,
/// but tonic's own error has the code OutOfRange, while clients of etcd expect that of all other gRPC libraries.
pub struct CountedRequest<B> {
    inner: B,
    counter: Option<MessageCounter>,
    /// Most bytes of one message.
    limit: usize,
}

impl<B> CountedRequest<B> {
    /// Wraps a body. The messages are counted if the method is known.
    pub fn new(inner: B, counter: Option<MessageCounter>, limit: usize) -> CountedRequest<B> {
        CountedRequest { inner, counter, limit }
    }
}

impl<B> Body for CountedRequest<B>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Into<BoxError>,
{
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        let polled = Pin::new(&mut self.inner).poll_frame(context);
        if let (Poll::Ready(Some(Ok(frame))), Some(counter)) = (&polled, self.counter.as_mut())
            && let Some(data) = frame.data_ref()
        {
            let longest = counter.pass(data);
            if longest > self.limit {
                let refusal = errors::message_too_large(longest, self.limit);
                return Poll::Ready(Some(Err(refusal.into())));
            }
        }
        polled.map(|frame| frame.map(|frame| frame.map_err(Into::into)))
    }

    fn is_end_stream(&self) -> bool {
        self.inner.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.inner.size_hint()
    }
}

/// The body of a response, on its way to the client.
pub struct ResponseBody {
    inner: tonic::body::Body,
    call: Option<(Call, MessageCounter)>,
    /// The memory reserved for a response that is converted before it is sent.
    permit: Option<Permit>,
}

impl ResponseBody {
    /// A body that belongs to no gRPC call.
    pub fn plain(inner: tonic::body::Body) -> ResponseBody {
        ResponseBody { inner, call: None, permit: None }
    }

    /// The response to `call`. Notes the status at once if it is in the headers. The memory reserved for a large
    /// response is held until the response is [sent](BufferedResponse). The reservation of a `needs_whole` response is
    /// passed to the JSON API, which converts the response first.
    pub fn answer(
        mut response: http::Response<tonic::body::Body>,
        mut call: Option<Call>,
        needs_whole: bool,
    ) -> http::Response<ResponseBody> {
        if let Some(call) = &mut call
            && let Some(code) = code_of(response.headers())
        {
            call.ends_with(code);
        }
        let call = call.map(|call| {
            let counter = call.sent();
            (call, counter)
        });
        let permit = response.extensions_mut().remove::<Permit>();
        response.map(|inner| match permit {
            Some(permit) if !needs_whole => {
                let kept = BufferedResponse::new(inner, permit, true, UNREAD_TIMEOUT);
                ResponseBody { inner: tonic::body::Body::new(kept), call, permit: None }
            }
            permit => ResponseBody { inner, call, permit },
        })
    }

    /// Takes the reservation of a response that is converted before it is sent.
    pub fn take_permit(&mut self) -> Option<Permit> {
        self.permit.take()
    }
}

fn code_of(headers: &http::HeaderMap) -> Option<Code> {
    Some(Code::from_bytes(headers.get("grpc-status")?.as_bytes()))
}

impl Body for ResponseBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let this = &mut *self;
        let polled = Pin::new(&mut this.inner).poll_frame(context);
        if let (Poll::Ready(Some(Ok(frame))), Some((call, counter))) = (&polled, &mut this.call) {
            if let Some(data) = frame.data_ref() {
                counter.pass(data);
            } else if let Some(code) = frame.trailers_ref().and_then(code_of) {
                call.ends_with(code);
            }
        }
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.inner.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.inner.size_hint()
    }
}
