//! Responses and failures.

use bytes::Bytes;
use http::header::CONTENT_TYPE;
use http::{HeaderMap, HeaderValue, Response, StatusCode};
use http_body_util::Full;
use quorate_consul::{Error, txn};
use quorate_member::budget::Permit;
use quorate_wire::failure;
use quorate_wire::native::v1::Outcome;
use tonic::body::Body;
use tonic::{Code, Status};

const JSON: &str = "application/json";
const TEXT: &str = "text/plain; charset=utf-8";

/// The result of a request.
pub type Replied = Result<Reply, Failed>;

/// A response.
pub struct Reply {
    /// The HTTP status.
    pub status: u16,
    /// The body.
    pub body: Bytes,
    /// The memory that a large body has reserved.
    pub permit: Option<Permit>,
    headers: HeaderMap,
}

impl Reply {
    fn new(content_type: &'static str, body: impl Into<Bytes>) -> Reply {
        let mut headers = HeaderMap::new();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
        // A browser must not run a stored value as a page.
        headers.insert("x-content-type-options", HeaderValue::from_static("nosniff"));
        Reply { status: 200, body: body.into(), permit: None, headers }
    }

    /// A response without a body.
    pub fn empty() -> Reply {
        Reply::text(Bytes::new())
    }

    /// A response with plain text.
    pub fn text(body: impl Into<Bytes>) -> Reply {
        Reply::new(TEXT, body)
    }

    /// A response with JSON.
    pub fn json(value: &impl serde::Serialize, is_pretty: bool) -> Reply {
        let encode = if is_pretty { serde_json::to_vec_pretty } else { serde_json::to_vec };
        Reply::new(JSON, encode(value).expect("responses have only text as keys"))
    }

    /// The same response with another status.
    pub fn with_status(self, status: u16) -> Reply {
        Reply { status, ..self }
    }

    /// Sets a header to a number or a fixed word.
    pub fn set(&mut self, name: &'static str, value: impl ToString) {
        self.headers.insert(name, value.to_string().try_into().expect("the value is ASCII"));
    }

    /// Lets the web pages of an origin read the response.
    pub fn allow_origin(&mut self, origin: HeaderValue) {
        self.headers.insert("access-control-allow-origin", origin);
        self.set("access-control-allow-methods", "GET, PUT, DELETE, OPTIONS");
        self.set("access-control-allow-headers", "content-type, authorization, x-consul-token");
        self.set("access-control-expose-headers", "x-consul-index, x-consul-knownleader");
    }

    /// The response for the connection.
    pub fn into_response(self) -> Response<Body> {
        let mut response = Response::new(Body::new(Full::new(self.body)));
        *response.status_mut() = StatusCode::from_u16(self.status).expect("our own status");
        *response.headers_mut() = self.headers;
        if let Some(permit) = self.permit {
            response.extensions_mut().insert(permit);
        }
        response
    }
}

/// A request that failed.
#[derive(Debug)]
pub struct Failed {
    /// The status and the message.
    pub error: Error,
    /// The write may have been applied.
    is_unknown: bool,
}

impl Failed {
    /// The same failure, of a request that has taken effect in part.
    pub fn unknown(self) -> Failed {
        Failed { is_unknown: true, ..self }
    }
}

impl From<Error> for Failed {
    fn from(error: Error) -> Failed {
        Failed { error, is_unknown: false }
    }
}

impl From<Status> for Failed {
    fn from(status: Status) -> Failed {
        let failure =
            failure::of_status(&status).unwrap_or_else(|| failure::of_code(&status, false));
        let http = match status.code() {
            Code::InvalidArgument | Code::FailedPrecondition | Code::OutOfRange => 400,
            Code::PermissionDenied | Code::Unauthenticated => 403,
            Code::NotFound => 404,
            Code::ResourceExhausted => 429,
            // Consul's clients repeat a request after the status 500, also when there is no leader.
            _ => 500,
        };
        let message = status.message().trim_start_matches("etcdserver: ");
        Failed {
            error: Error::new(http, message),
            is_unknown: failure.outcome() == Outcome::Unknown,
        }
    }
}

impl From<Failed> for Reply {
    fn from(Failed { error, is_unknown }: Failed) -> Reply {
        let content_type = if error.status == txn::ROLLED_BACK { JSON } else { TEXT };
        let mut reply = Reply::new(content_type, error.message).with_status(error.status);
        reply.set("x-quorate-outcome", if is_unknown { "unknown" } else { "not-applied" });
        reply
    }
}

/// For the audit log: the gRPC code that matches an answer, and whether the caller had the right to send the request.
pub fn outcome(answer: &Replied) -> (i32, bool) {
    let code = match answer.as_ref().err().map(|failed| (failed.error.status, failed.is_unknown)) {
        None => Code::Ok,
        Some((_, true)) => Code::Unavailable,
        Some((403, _)) => Code::PermissionDenied,
        Some((404, _)) => Code::NotFound,
        Some((400 | 413, _)) => Code::InvalidArgument,
        Some(_) => Code::FailedPrecondition,
    };
    (code.into(), code != Code::PermissionDenied)
}
