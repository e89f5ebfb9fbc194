//! Carries the calls of a client without sockets, for simulators.

use std::fmt::Debug;
use std::io;
use std::pin::Pin;
use std::sync::Arc;

use tonic::ConnectError;
use tonic::body::Body;

use crate::connect::Reach;

/// A response that is under way.
pub type Responding<E = io::Error> =
    Pin<Box<dyn Future<Output = Result<http::Response<Body>, E>> + Send>>;

/// What a client uses in place of TCP, TLS and HTTP/2; see [`Client::with_transport`](crate::Client::with_transport).
///
/// Everything above a single attempt stays the client's own code: the choice of endpoints, retries, operation ids, sessions and timeouts. The client takes all
/// its time from tokio, so it follows a paused clock.
pub trait Transport: Debug + Send + Sync + 'static {
    /// Sends one gRPC request to one of the client's endpoints.
    ///
    /// An error of the kind `ConnectionRefused` or `HostUnreachable` promises that the request was not delivered. After any other error it may have been.
    fn send(&self, endpoint: &str, request: http::Request<Body>) -> Responding;
}

/// One endpoint of a [`Transport`].
#[derive(Debug, Clone)]
pub(crate) struct InProcess {
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) endpoint: String,
    pub(crate) reach: Arc<Reach>,
}

impl InProcess {
    pub(crate) fn send(&self, request: http::Request<Body>) -> Responding<tower::BoxError> {
        let (responding, reach) =
            (self.transport.send(&self.endpoint, request), self.reach.clone());
        reach.note_opened();
        Box::pin(async move {
            let response = responding.await;
            reach.note_refusal(&response);
            response.map_err(|error| -> tower::BoxError {
                match error.kind() {
                    io::ErrorKind::ConnectionRefused | io::ErrorKind::HostUnreachable => {
                        Box::new(ConnectError(error.into()))
                    }
                    _ => Box::new(error),
                }
            })
        })
    }
}
