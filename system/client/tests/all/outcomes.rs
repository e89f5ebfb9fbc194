//! What a failed write says about itself: a scripted member answers in every way that HTTP/2 and gRPC allow, and in some that
//! they do not, and the client must say "not applied" only where that is certain.

use std::collections::VecDeque;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use h2::Reason;
use http_body::Frame;
use hyper_util::rt::{TokioExecutor, TokioIo};
use prost::Message;
use quorate_client::etcd::etcdserverpb::response_op::Response as Op;
use quorate_client::etcd::etcdserverpb::*;
use quorate_client::etcd::mvccpb::KeyValue;
use quorate_client::{Client, Error, Options, Outcome};
use tonic::Code;

type Headers = Vec<(&'static str, String)>;

/// How the member answers each call.
#[derive(Clone, Default)]
pub struct Reply {
    /// Ends the stream with this reason instead of an answer.
    pub reset: Option<Reason>,
    /// The HTTP status; 0 is 200.
    pub http: u16,
    pub headers: Headers,
    pub data: Vec<u8>,
    pub trailers: Option<Headers>,
}

/// The frames of a reply.
pub struct Frames(VecDeque<Frame<Bytes>>);

impl http_body::Body for Frames {
    type Data = Bytes;
    type Error = h2::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, h2::Error>>> {
        Poll::Ready(self.0.pop_front().map(Ok))
    }

    fn is_end_stream(&self) -> bool {
        self.0.is_empty()
    }
}

impl Reply {
    pub fn response(self) -> Result<http::Response<Frames>, h2::Error> {
        if let Some(reason) = self.reset {
            return Err(reason.into());
        }
        let map = |headers: Headers| {
            let pair = |(name, value): (&str, String)| (name.parse(), value.parse());
            let pairs = headers.into_iter().map(pair);
            pairs.map(|(name, value)| (name.expect("a name"), value.expect("a value"))).collect()
        };
        let data = (!self.data.is_empty()).then(|| Frame::data(self.data.into()));
        let trailers = self.trailers.map(|trailers| Frame::trailers(map(trailers)));
        let mut response = http::Response::new(Frames(data.into_iter().chain(trailers).collect()));
        let status = if self.http == 0 { 200 } else { self.http };
        *response.status_mut() = status.try_into().expect("a status");
        *response.headers_mut() = map(self.headers);
        Ok(response)
    }

    /// Serves on a free port of the loopback interface, and makes a client of it.
    async fn serve(self) -> Client {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("bind");
        let endpoint = listener.local_addr().expect("address").to_string();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let reply = self.clone();
                let answer = move |_: http::Request<hyper::body::Incoming>| {
                    std::future::ready(reply.clone().response())
                };
                let connection = hyper::server::conn::http2::Builder::new(TokioExecutor::new())
                    .serve_connection(TokioIo::new(stream), hyper::service::service_fn(answer));
                tokio::spawn(connection);
            }
        });
        let options = Options {
            endpoints: vec![endpoint],
            request_timeout: Some(Duration::from_millis(500)),
            max_answer_bytes: 1_000,
            ..Options::default()
        };
        Client::new(options).expect("settings")
    }

    /// How a put fails that is answered like this.
    async fn put_error(self) -> Error {
        self.serve().await.put(PutRequest::default()).await.expect_err("no answer to a put")
    }
}

/// A message as gRPC frames it.
pub fn framed(flag: u8, message: &impl Message) -> Vec<u8> {
    let length = u32::try_from(message.encoded_len()).expect("a short one");
    [&[flag][..], &length.to_be_bytes(), &message.encode_to_vec()].concat()
}

pub fn status(code: Code, message: &str) -> Headers {
    vec![("grpc-status", (code as i32).to_string()), ("grpc-message", message.to_owned())]
}

pub fn grpc() -> Headers {
    vec![("content-type", "application/grpc".to_owned())]
}

/// A put whose answer has the value before it: 2,000 bytes, twice what the client takes.
fn large_answer() -> PutResponse {
    let pair = KeyValue { value: vec![b'x'; 2_000].into(), ..KeyValue::default() };
    PutResponse { header: None, prev_kv: Some(pair) }
}

#[tokio::test]
async fn a_status_that_a_member_sends_keeps_its_code_its_text_and_its_outcome() {
    use Outcome::{NotApplied, Unknown};
    for (code, outcome) in [
        (Code::Cancelled, Unknown),
        (Code::Unknown, Unknown),
        (Code::InvalidArgument, NotApplied),
        (Code::DeadlineExceeded, Unknown),
        (Code::NotFound, NotApplied),
        (Code::AlreadyExists, NotApplied),
        (Code::PermissionDenied, NotApplied),
        (Code::ResourceExhausted, NotApplied),
        (Code::FailedPrecondition, NotApplied),
        (Code::Aborted, Unknown),
        (Code::OutOfRange, NotApplied),
        (Code::Unimplemented, NotApplied),
        (Code::Internal, Unknown),
        (Code::Unavailable, Unknown),
        (Code::DataLoss, NotApplied),
        (Code::Unauthenticated, NotApplied),
    ] {
        let told = status(code, "etcdserver: told");
        let at_once = Reply { headers: [grpc(), told.clone()].concat(), ..Reply::default() };
        let at_the_end = Reply { headers: grpc(), trailers: Some(told), ..Reply::default() };
        for reply in [at_once, at_the_end] {
            let error = reply.put_error().await;
            assert!(error.is("etcdserver: told"), "{code:?}: {error}");
            assert_eq!((error.code(), error.outcome()), (Some(code), outcome));
        }
    }
}

#[tokio::test]
async fn an_answer_that_cannot_be_read_leaves_the_outcome_unknown() {
    let answer = |data| {
        let trailers = Some(status(Code::Ok, ""));
        Reply { headers: grpc(), data, trailers, ..Reply::default() }
    };
    let fine = PutResponse::default();
    let gzip = ("grpc-encoding", "gzip".to_owned());
    let cut = framed(0, &large_answer())[..100].to_vec();
    let sizes = "grpc: received message larger than max (5000 vs. 4096)";
    for (what, reply) in [
        ("too large", answer(framed(0, &large_answer()))),
        ("compressed, and nobody said how", answer(framed(1, &fine))),
        ("compressed", Reply { headers: [grpc(), vec![gzip]].concat(), ..answer(vec![]) }),
        ("no gRPC", answer(b"<html>a page</html>".to_vec())),
        ("no protobuf", answer(vec![0, 0, 0, 0, 2, 0xff, 0xff])),
        ("no message", answer(vec![])),
        ("cut in the middle", answer(cut.clone())),
        ("cut without a status", Reply { trailers: None, ..answer(cut) }),
        ("a message without a status", Reply { trailers: None, ..answer(framed(0, &fine)) }),
        ("nothing at all", Reply::default()),
        // The limit was that of a proxy, and the answer was what it could not pass on.
        (
            "too large for a proxy",
            Reply { headers: status(Code::ResourceExhausted, sizes), ..Reply::default() },
        ),
    ] {
        let error = reply.put_error().await;
        assert_eq!(error.outcome(), Outcome::Unknown, "{what}: {error:?}");
    }
    for http in [301, 400, 401, 403, 404, 413, 429, 500, 502, 503, 504] {
        let error = Reply { http, ..Reply::default() }.put_error().await;
        assert_eq!(error.outcome(), Outcome::Unknown, "{http}: {error:?}");
        assert!(error.to_string().contains(&http.to_string()), "{error}");
    }
}

#[tokio::test]
async fn an_answer_above_the_limit_names_its_size_and_the_limit() {
    let reply = Reply {
        headers: grpc(),
        data: framed(0, &large_answer()),
        trailers: Some(status(Code::Ok, "")),
        ..Reply::default()
    };
    let (error, size) = (reply.put_error().await, large_answer().encoded_len());
    assert_eq!(error.code(), Some(Code::Unknown));
    for part in [&size.to_string(), "1000", "may have been applied"] {
        assert!(error.to_string().contains(part), "{error}");
    }
}

#[tokio::test]
async fn an_answer_that_is_nested_too_deep_is_no_refusal_either() {
    let nest = |inner, _| {
        let response = Some(Op::ResponseTxn(inner));
        TxnResponse { responses: vec![ResponseOp { response }], ..TxnResponse::default() }
    };
    let deep = (0..60).fold(TxnResponse::default(), nest);
    let trailers = Some(status(Code::Ok, ""));
    let reply = Reply { headers: grpc(), data: framed(0, &deep), trailers, ..Reply::default() };
    let error = reply.serve().await.txn(TxnRequest::default()).await.expect_err("too deep");
    assert_eq!(error.outcome(), Outcome::Unknown, "{error:?}");
}

#[tokio::test]
async fn a_stream_that_is_reset_was_looked_at_unless_it_was_refused() {
    for reason in [
        Reason::NO_ERROR,
        Reason::PROTOCOL_ERROR,
        Reason::INTERNAL_ERROR,
        Reason::FLOW_CONTROL_ERROR,
        Reason::CANCEL,
        Reason::ENHANCE_YOUR_CALM,
        Reason::INADEQUATE_SECURITY,
    ] {
        let error = Reply { reset: Some(reason), ..Reply::default() }.put_error().await;
        assert_eq!(error.outcome(), Outcome::Unknown, "{reason:?}: {error:?}");
    }
    let refused = Reply { reset: Some(Reason::REFUSED_STREAM), ..Reply::default() };
    let error = refused.put_error().await;
    assert!(matches!(error, Error::NotConnected { .. }), "{error:?}");
    assert_eq!(error.outcome(), Outcome::NotApplied);
}
