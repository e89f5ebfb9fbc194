//! A client connection, and its gRPC calls.

use super::Front;
use super::call_bodies::{CountedRequest, ResponseBody};
use super::listen::Serves;
use crate::metrics::calls::{Call, CallMetrics};
use bytes::Bytes;
use http::{HeaderMap, Request, Response};
use http_body::Body;
use quorate_faces::router::Router;
use quorate_host::half_open::Place;
use quorate_member::identity::PeerIdentity;
use quorate_member::large::NeedsWhole;
use quorate_member::outcome::Expects;
use quorate_member::trace;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tonic::Status;
use tonic::transport::server::TcpConnectInfo;

/// A client connection. `dispatch` routes its requests.
#[derive(Clone)]
pub struct Connection {
    /// What all connections share.
    pub front: Arc<Front>,
    /// The gRPC services.
    pub router: Arc<Router>,
    /// The counters of calls.
    pub calls: Arc<CallMetrics>,
    /// What this socket serves.
    pub serves: Serves,
    /// Whether the connection is encrypted.
    pub is_secure: bool,
    /// The user that the client's certificate names, if certificates name users on this connection.
    pub identity: Option<PeerIdentity>,
    /// The addresses of both ends.
    pub addresses: TcpConnectInfo,
    /// Counts the connection as half open until its first request.
    pub half_open: Option<Arc<Mutex<Option<Place>>>>,
}

/// Passes a call to the services and counts it. A message of the request may have at most `limit` bytes.
pub async fn grpc<B>(
    router: Arc<Router>,
    calls: Arc<CallMetrics>,
    request: Request<B>,
    limit: usize,
) -> Response<ResponseBody>
where
    B: Body<Data = Bytes> + Unpin + Send + 'static,
    B::Error: Into<tower::BoxError>,
{
    let peer = request.extensions().get::<TcpConnectInfo>().and_then(TcpConnectInfo::remote_addr);
    let mut call = Call::begin(&calls, request.uri().path(), request.headers(), peer);
    let deadline = timeout(request.headers());
    let expects = Expects::of(request.uri());
    let needs_whole = request.extensions().get::<NeedsWhole>().is_some();
    let counter = call.as_ref().map(Call::received);
    let request =
        request.map(|body| tonic::body::Body::new(CountedRequest::new(body, counter, limit)));
    // A future that is passed by value is stored twice, and copied with each move.
    let answering = pin!(router.answer(request));
    let answering = trace::within(call.as_ref().and_then(Call::current), answering);
    let response = match deadline {
        None => answering.await,
        Some(deadline) => match tokio::time::timeout(deadline, answering).await {
            Ok(answered) => answered,
            Err(_) => {
                // The client has the same deadline and has most likely given up.
                let status = Status::deadline_exceeded("context deadline exceeded");
                if let Some(call) = &mut call {
                    call.ends_with(status.code());
                }
                status.into_http()
            }
        },
    };
    let response = match expects {
        None => response,
        Some(expects) => expects.explain(response),
    };
    ResponseBody::answer(response, call, needs_whole)
}

/// The deadline of a call in gRPC's format: at most eight digits and a unit. An unreadable value counts as no
/// deadline.
fn timeout(headers: &HeaderMap) -> Option<Duration> {
    let value = headers.get("grpc-timeout")?.to_str().ok()?;
    let (digits, unit) = value.split_at_checked(value.len().checked_sub(1)?)?;
    if digits.len() > 8 {
        return None;
    }
    let amount: u64 = digits.parse().ok()?;
    match unit {
        "H" => Some(Duration::from_secs(amount * 3600)),
        "M" => Some(Duration::from_secs(amount * 60)),
        "S" => Some(Duration::from_secs(amount)),
        "m" => Some(Duration::from_millis(amount)),
        "u" => Some(Duration::from_micros(amount)),
        "n" => Some(Duration::from_nanos(amount)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeouts_are_read_as_grpc_writes_them() {
        let read = |value: &str| {
            let mut headers = HeaderMap::new();
            headers.insert("grpc-timeout", value.parse().expect("a value"));
            timeout(&headers)
        };
        assert_eq!(read("100m"), Some(Duration::from_millis(100)));
        assert_eq!(read("99999999H"), Some(Duration::from_secs(99_999_999 * 3600)));
        assert_eq!(read("2000000u"), Some(Duration::from_secs(2)));
        for nonsense in ["", "m", "12", "123456789S", "1.5S", "-1S", "5x"] {
            assert_eq!(read(nonsense), None, "{nonsense:?}");
        }
    }
}
