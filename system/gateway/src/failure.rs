//! The answers that the gateway itself gives instead of an instance.

use bytes::Bytes;
use http::{HeaderValue, Response, StatusCode, header};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use quorate_routes::Refusal;
use std::time::Duration;

/// Why a request has no answer of an instance.
#[derive(Clone, Debug)]
pub struct Failure {
    status: StatusCode,
    /// The cause for programs and metrics.
    pub code: &'static str,
    /// The cause for people. It names no address of an instance.
    text: String,
    retry_after: Option<Duration>,
    /// An instance may have carried the request out.
    pub is_in_doubt: bool,
}

impl Failure {
    pub fn new(status: u16, code: &'static str, text: impl Into<String>) -> Failure {
        let status = StatusCode::from_u16(status).expect("a valid status");
        Failure { status, code, text: text.into(), retry_after: None, is_in_doubt: false }
    }

    pub fn in_doubt(self, is_in_doubt: bool) -> Failure {
        Failure { is_in_doubt, ..self }
    }

    /// Whether the instances of the route have failed, and not the client.
    pub fn is_outage(&self) -> bool {
        self.status.is_server_error()
    }

    pub fn response(&self, is_grpc: bool) -> Response<Bytes> {
        const ESCAPED: &AsciiSet = &CONTROLS.add(b'%');
        let mut response = Response::builder()
            .header("quorate-error", self.code)
            .header("quorate-outcome", if self.is_in_doubt { "unknown" } else { "not-applied" })
            .header(header::CACHE_CONTROL, "no-store")
            .header(header::X_CONTENT_TYPE_OPTIONS, "nosniff");
        if let Some(wait) = self.retry_after {
            response =
                response.header(header::RETRY_AFTER, wait.as_millis().div_ceil(1_000) as u64);
        }
        if self.status == StatusCode::UNAUTHORIZED {
            response =
                response.header(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        let text = format!("quorate gateway: {}", self.text);
        let response = match is_grpc {
            false => response
                .status(self.status)
                .header(header::CONTENT_TYPE, "text/plain; charset=utf-8")
                .body(Bytes::from(text + "\n")),
            true => response
                .header(header::CONTENT_TYPE, "application/grpc")
                .header("grpc-status", self.grpc_status())
                .header("grpc-message", utf8_percent_encode(&text, ESCAPED).to_string())
                .body(Bytes::new()),
        };
        response.expect("all fields are valid")
    }

    fn grpc_status(&self) -> u16 {
        match self.status.as_u16() {
            400 => 3,
            408 | 504 => 4,
            403 => 7,
            429 => 8,
            404 | 405 => 12,
            401 => 16,
            _ => 14,
        }
    }
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Failure {
        let (failure, retry_after) = match refusal {
            Refusal::TooFast(wait) => (
                Failure::new(429, "rate", "this client has exceeded the rate of the route"),
                Some(wait),
            ),
            Refusal::TooMany => {
                (Failure::new(503, "max-requests", "the route has too many running requests"), None)
            }
            Refusal::Open(wait) => (
                Failure::new(503, "breaker", "most recent requests of the route have failed"),
                Some(wait),
            ),
            _ => {
                let text =
                    "the service of the route has no healthy instance; see `quorate route explain`";
                (Failure::new(503, "no-instance", text), None)
            }
        };
        Failure { retry_after, ..failure }
    }
}
