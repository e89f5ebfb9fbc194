//! Traces calls: records where they spend their time, and exports that to an OpenTelemetry collector.
//!
//! Every traced call is a span with the same name and attributes as in etcd: the call's path, its service and method,
//! and its status code. If the client sends `traceparent` (W3C Trace Context), the span is a child of the client's
//! span, and the client decides whether it is recorded. Of all other calls, a configured share is recorded. Within a
//! recorded call, the read index and the way through log and state have spans of their own ([`child`]).
//!
//! A call that is not recorded costs a look at one header. Spans are put into a bounded queue, which a thread of its
//! own sends to the collector ([`export`]). A slow or missing collector loses spans but delays no call.
//!
//! The messages of `opentelemetry.proto` are in [`proto`], without the OpenTelemetry libraries: see
//! docs/internals/decisions/0002-traces-without-a-library.md.

#![forbid(unsafe_code)]
#![deny(missing_docs)]
#![cfg_attr(test, allow(clippy::disallowed_methods, clippy::disallowed_types))]

mod context;
mod export;
mod proto;

pub use export::AT_THE_END;
pub use export::{TraceOptions, Value};

use context::{Ids, Remote};
use export::{Finished, Queue, SpanIds};
use quorate_env::Instant;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tonic::Code;

/// The unit of [`TraceOptions::sampling_per_million`].
pub const PER_MILLION: u32 = 1_000_000;

/// Records spans.
#[derive(Debug)]
pub struct Tracer {
    ids: Ids,
    /// A trace is recorded when its lower 63 bits are less than this.
    threshold: u64,
    queue: Arc<Queue>,
    thread: std::sync::Mutex<Option<quorate_env::Thread>>,
}

/// A span under way. Dropping it ends it.
#[derive(Debug)]
pub struct Span {
    tracer: Arc<Tracer>,
    began: Instant,
    span: Option<Finished>,
}

tokio::task_local! {
    /// The recorded call that this task works for.
    static CURRENT: Current;
}

/// A recorded call, as the parent of further spans.
#[derive(Clone, Debug)]
pub struct Current {
    tracer: Arc<Tracer>,
    ids: SpanIds,
}

impl Tracer {
    /// Starts the thread that exports spans.
    ///
    /// # Errors
    /// When the address is invalid or no thread can be started.
    pub fn start(options: &TraceOptions) -> Result<Arc<Tracer>, String> {
        let queue = Arc::new(Queue::default());
        let thread = export::start(options, queue.clone())?;
        let share = u128::from(options.sampling_per_million.min(PER_MILLION));
        let threshold = ((share << 63) / u128::from(PER_MILLION)) as u64;
        let thread = std::sync::Mutex::new(Some(thread));
        Ok(Arc::new(Tracer { ids: Ids::new(), threshold, queue, thread }))
    }

    /// Begins the span of a call, if it is to be recorded.
    pub fn call(
        self: &Arc<Tracer>,
        service: &str,
        method: &str,
        headers: &http::HeaderMap,
        peer: Option<SocketAddr>,
    ) -> Option<Span> {
        let mut span = self.request(|| format!("{service}/{method}"), headers)?;
        span.attribute("rpc.system", Value::Text("grpc".to_owned()));
        span.attribute("rpc.service", Value::Text(service.to_owned()));
        span.attribute("rpc.method", Value::Text(method.to_owned()));
        if let Some(peer) = peer {
            span.attribute("network.peer.address", Value::Text(peer.ip().to_string()));
            span.attribute("network.peer.port", Value::Number(peer.port().into()));
        }
        Some(span)
    }

    /// Begins the span of any request to this server, if it is to be recorded.
    pub fn request(
        self: &Arc<Tracer>,
        name: impl FnOnce() -> String,
        headers: &http::HeaderMap,
    ) -> Option<Span> {
        let remote = Remote::of(headers);
        let (trace, parent, state) = match remote {
            Some(remote) if !remote.sampled => return None,
            Some(remote) => (remote.trace, remote.span, remote.state),
            None if self.threshold == 0 => return None,
            None => (self.ids.trace(), 0, String::new()),
        };
        if parent == 0 && (trace as u64) >> 1 >= self.threshold {
            return None;
        }
        let ids = SpanIds { trace, span: self.ids.span(), state };
        Some(self.begin(ids, parent, name(), true))
    }

    fn begin(self: &Arc<Tracer>, ids: SpanIds, parent: u64, name: String, is_call: bool) -> Span {
        let span = Finished {
            ids,
            parent,
            name,
            is_call,
            start: SystemTime::UNIX_EPOCH + quorate_env::time_of_day(),
            took: Duration::ZERO,
            attributes: Vec::new(),
            is_error: false,
        };
        Span { tracer: self.clone(), began: Instant::now(), span: Some(span) }
    }

    /// Sends the remaining spans, for a limited time, and ends the thread.
    pub async fn stop(&self) {
        self.queue.close();
        let thread = self.thread.lock().expect("no holder of this lock panics").take();
        if let Some(thread) = thread {
            thread.join().await;
        }
    }
}

impl Span {
    /// Adds an attribute.
    pub fn attribute(&mut self, name: &'static str, value: Value) {
        self.span.as_mut().expect("not ended").attributes.push((name, value));
    }

    /// Sets the status code of a call. As in OpenTelemetry's conventions for servers, errors of the client are not
    /// errors of the span.
    pub fn ends_with(&mut self, code: Code) {
        self.attribute("rpc.grpc.status_code", Value::Number(code as i64));
        let is_error = match code {
            Code::Unknown
            | Code::DeadlineExceeded
            | Code::Unimplemented
            | Code::Internal
            | Code::Unavailable
            | Code::DataLoss => true,
            Code::Ok
            | Code::Cancelled
            | Code::InvalidArgument
            | Code::NotFound
            | Code::AlreadyExists
            | Code::PermissionDenied
            | Code::ResourceExhausted
            | Code::FailedPrecondition
            | Code::Aborted
            | Code::OutOfRange
            | Code::Unauthenticated => false,
        };
        self.span.as_mut().expect("not ended").is_error = is_error;
    }

    /// Sets the status of an answer of HTTP.
    pub fn answers_with(&mut self, status: u16) {
        self.attribute("http.response.status_code", Value::Number(status.into()));
        self.span.as_mut().expect("not ended").is_error = status >= 500;
    }

    /// The header `traceparent` that makes this span the parent of those of another server.
    pub fn traceparent(&self) -> http::HeaderValue {
        let SpanIds { trace, span, .. } = &self.span.as_ref().expect("not ended").ids;
        format!("00-{trace:032x}-{span:016x}-01").try_into().expect("only ASCII")
    }

    /// This span, as the parent of further spans.
    pub fn current(&self) -> Current {
        let ids = self.span.as_ref().expect("not ended").ids.clone();
        Current { tracer: self.tracer.clone(), ids }
    }
}

impl Drop for Span {
    fn drop(&mut self) {
        if let Some(mut span) = self.span.take() {
            span.took = self.began.elapsed();
            self.tracer.queue.push(span);
        }
    }
}

/// Runs a future for a recorded call, or without one.
pub async fn within<F: Future>(current: Option<Current>, future: F) -> F::Output {
    match current {
        None => future.await,
        Some(current) => CURRENT.scope(current, future).await,
    }
}

/// Begins a span within the recorded call that this task works for; `None` without such a call.
pub fn child(name: &str) -> Option<Span> {
    let below = |current: &Current| {
        let SpanIds { trace, span: parent, state } = current.ids.clone();
        let ids = SpanIds { trace, span: current.tracer.ids.span(), state };
        current.tracer.begin(ids, parent, name.to_owned(), false)
    };
    CURRENT.try_with(below).ok()
}
