//! The channel to one endpoint: tonic's channel, with three additions.
//!
//! * A request above the size limit is refused before any of it is sent ([`Unsendable`]). Otherwise the server would
//!   refuse it, or tonic would abort it midway, and the caller could not tell whether it was applied.
//! * A request of one message is sent as one frame ([`Whole`]). tonic does not mark that frame as the last one and
//!   sends an empty frame with the mark afterwards. The empty frame costs a write here, and a read and a wake-up at the
//!   server: with many connections that send one request at a time, a third of all system calls.
//! * A response says whether its status came over the network ([`ResponseBody`]).

use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker, ready};

use bytes::Bytes;
use http_body::{Body as _, Frame, SizeHint};
use tonic::Status;
use tonic::body::Body;
use tonic::transport::Channel as Sockets;

use crate::answer::ResponseBody;
use crate::transport::{InProcess, Responding};

/// The channel to one endpoint.
#[derive(Debug, Clone)]
pub(crate) struct Channel {
    pub(crate) carrier: Carrier,
    /// Maximum size of one request.
    pub(crate) max_request_bytes: usize,
    /// The index of its endpoint.
    pub(crate) slot: usize,
}

/// What carries the requests of a channel.
#[derive(Debug, Clone)]
pub(crate) enum Carrier {
    Sockets(Sockets),
    InProcess(InProcess),
}

type Sending = <Sockets as tower::Service<http::Request<Body>>>::Future;

impl tower::Service<http::Request<Body>> for Channel {
    type Response = http::Response<ResponseBody>;
    type Error = tower::BoxError;
    type Future = Calling;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        match &mut self.carrier {
            Carrier::Sockets(sockets) => sockets.poll_ready(context).map_err(Into::into),
            Carrier::InProcess(_) => Poll::Ready(Ok(())),
        }
    }

    fn call(&mut self, request: http::Request<Body>) -> Calling {
        let (head, body) = request.into_parts();
        let body = Whole::of(body);
        match body.message_bytes(self.max_request_bytes) {
            Err(why) => Calling::Refused(Some(why)),
            Ok(request_bytes) => {
                let request = http::Request::from_parts(head, Body::new(body));
                match &mut self.carrier {
                    Carrier::Sockets(it) => {
                        Calling::Sent { sending: it.call(request), request_bytes }
                    }
                    Carrier::InProcess(it) => {
                        Calling::InProcess { sending: it.send(request), request_bytes }
                    }
                }
            }
        }
    }
}

/// A call whose response has not begun.
pub(crate) enum Calling {
    Refused(Option<Unsendable>),
    Sent { sending: Sending, request_bytes: usize },
    InProcess { sending: Responding<tower::BoxError>, request_bytes: usize },
}

impl Future for Calling {
    type Output = Result<http::Response<ResponseBody>, tower::BoxError>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        match self.get_mut() {
            Calling::Refused(why) => {
                Poll::Ready(Err(why.take().expect("a future that has ended is not polled").into()))
            }
            Calling::InProcess { sending, request_bytes } => {
                sending.as_mut().poll(context).map_ok(|it| ResponseBody::wrap(it, *request_bytes))
            }
            Calling::Sent { sending, request_bytes } => {
                let response = ready!(Pin::new(sending).poll(context))?;
                Poll::Ready(Ok(ResponseBody::wrap(response, *request_bytes)))
            }
        }
    }
}

/// The reason why a request was refused before any of it was sent.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Unsendable(String);

/// Length of the header of each gRPC message: a flag and the length of the message.
const PREFIX: usize = 5;

/// A request body whose first frame was read in advance, to find out whether another frame follows.
struct Whole {
    first: Option<Frame<Bytes>>,
    failed: Option<Status>,
    /// The rest of the body; `None` if the first frame is the whole body.
    rest: Option<Body>,
}

impl Whole {
    fn of(mut body: Body) -> Whole {
        // If the body is not ready now, the connection polls it again with its own waker.
        let mut context = Context::from_waker(Waker::noop());
        let mut poll = || pin!(&mut body).poll_frame(&mut context);
        let (first, failed, ended) = match poll() {
            Poll::Pending => (None, None, false),
            Poll::Ready(None) => (None, None, true),
            Poll::Ready(Some(Err(status))) => (None, Some(status), true),
            Poll::Ready(Some(Ok(frame))) => match poll() {
                Poll::Pending => (Some(frame), None, false),
                Poll::Ready(None) => (Some(frame), None, true),
                Poll::Ready(Some(Err(status))) => (Some(frame), Some(status), true),
                Poll::Ready(Some(Ok(second))) => return Whole::two(frame, second, body),
            },
        };
        Whole { first, failed, rest: (!ended).then_some(body) }
    }

    /// The size of the first message if it is ready, else 0. Only messages that a stream sends later are not.
    fn message_bytes(&self, limit: usize) -> Result<usize, Unsendable> {
        let Some(frame) = self.first.as_ref().and_then(Frame::data_ref) else {
            // The library cannot encode the message.
            return match &self.failed {
                Some(status) => Err(Unsendable(status.message().to_owned())),
                None => Ok(0),
            };
        };
        let length = frame.get(1..PREFIX).and_then(|length| length.try_into().ok());
        let bytes = length.map_or(0, u32::from_be_bytes) as usize;
        if bytes > limit {
            return Err(Unsendable(format!(
                "trying to send message larger than max ({bytes} vs. {limit}): send less at once, or raise \
                 max-request-bytes, of the members first and then of this client"
            )));
        }
        Ok(bytes)
    }

    /// Puts two frames that were ready at once before the rest of the body.
    fn two(first: Frame<Bytes>, second: Frame<Bytes>, body: Body) -> Whole {
        let after = Whole { first: Some(second), failed: None, rest: Some(body) };
        Whole { first: Some(first), failed: None, rest: Some(Body::new(after)) }
    }
}

impl http_body::Body for Whole {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if let Some(first) = self.first.take() {
            return Poll::Ready(Some(Ok(first)));
        }
        if let Some(status) = self.failed.take() {
            return Poll::Ready(Some(Err(status)));
        }
        match &mut self.rest {
            Some(rest) => Pin::new(rest).poll_frame(context),
            None => Poll::Ready(None),
        }
    }

    fn is_end_stream(&self) -> bool {
        self.first.is_none()
            && self.failed.is_none()
            && self.rest.as_ref().is_none_or(http_body::Body::is_end_stream)
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::VecDeque;

    /// A body with these frames; at a `None` it is not ready.
    struct Script(VecDeque<Option<Result<&'static str, Status>>>);

    impl http_body::Body for Script {
        type Data = Bytes;
        type Error = Status;

        fn poll_frame(
            mut self: Pin<&mut Self>,
            _context: &mut Context<'_>,
        ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
            match self.0.pop_front() {
                None => Poll::Ready(None),
                Some(None) => Poll::Pending,
                Some(Some(frame)) => Poll::Ready(Some(frame.map(|word| Frame::data(word.into())))),
            }
        }
    }

    /// What the sender of the body sees: the frames, `.` for a wait, `!` for an error, `|` for a reported end.
    fn told(script: &[Option<Result<&'static str, Status>>]) -> String {
        let mut body = Whole::of(Body::new(Script(script.iter().cloned().collect())));
        let mut told = String::new();
        loop {
            match Pin::new(&mut body).poll_frame(&mut Context::from_waker(Waker::noop())) {
                Poll::Pending => told.push('.'),
                Poll::Ready(None) => return told,
                Poll::Ready(Some(Err(_))) => told.push('!'),
                Poll::Ready(Some(Ok(frame))) => {
                    told.push_str(std::str::from_utf8(frame.data_ref().expect("data")).unwrap());
                }
            }
            if body.is_end_stream() {
                told.push('|');
            }
        }
    }

    #[test]
    fn a_single_message_is_known_to_be_the_last_and_a_stream_goes_on() {
        let error = || Some(Err(Status::internal("")));
        assert_eq!(told(&[Some(Ok("a"))]), "a|");
        assert_eq!(told(&[]), "");
        // `Whole::of` consumes the first `None` of each script; the sender sees the later one.
        assert_eq!(told(&[None, Some(Ok("a")), None, Some(Ok("b"))]), "a.b");
        assert_eq!(told(&[Some(Ok("a")), None, None, Some(Ok("b"))]), "a.b");
        assert_eq!(told(&[Some(Ok("a")), Some(Ok("b")), Some(Ok("c")), None]), "abc.");
        assert_eq!(told(&[error()]), "!|");
        assert_eq!(told(&[Some(Ok("a")), error()]), "a!|");
    }
}
