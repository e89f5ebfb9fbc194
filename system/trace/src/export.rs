//! Exports spans to the collector: a bounded queue, and a thread that sends its content.

use super::proto::{self, Any, AnyValue, KeyValue};
use quorate_env::Thread;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};
use tokio::sync::Notify;
use tonic::Status;
use tonic::client::Grpc;
use tonic::transport::{Channel, Endpoint};

/// Most spans that wait. Further ones are dropped.
const WAITING: usize = 2_048;
/// Most spans in a message.
const AT_ONCE: usize = 512;
/// The longest time that a span waits for others.
const EVERY: Duration = Duration::from_secs(1);
/// How long the collector may take to answer.
const PATIENCE: Duration = Duration::from_secs(5);
/// How long a stopping member waits for the collector.
pub const AT_THE_END: Duration = Duration::from_secs(1);

/// Which spans are recorded, and where they are sent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TraceOptions {
    /// The collector as `host:port`. As in etcd, it is reached by gRPC without TLS.
    pub collector: String,
    /// The attribute `service.name` of every span.
    pub service_name: String,
    /// The attribute `service.instance.id`; left out if empty.
    pub instance_id: String,
    /// How many of a million calls without a parent are recorded. A call with a parent follows the parent's flag.
    pub sampling_per_million: u32,
}

/// The ids of a span and its trace.
#[derive(Clone, Debug)]
pub struct SpanIds {
    /// The id of the trace.
    pub trace: u128,
    /// The id of the span.
    pub span: u64,
    /// The client's `tracestate`, passed on as it came.
    pub state: String,
}

/// A finished span.
#[derive(Debug)]
pub struct Finished {
    /// Its ids.
    pub ids: SpanIds,
    /// The id of the parent; 0 if there is none.
    pub parent: u64,
    /// Its name.
    pub name: String,
    /// Whether it is a call, and not a part of one.
    pub is_call: bool,
    /// When it began.
    pub start: SystemTime,
    /// How long it took.
    pub took: Duration,
    /// Its attributes.
    pub attributes: Vec<(&'static str, Value)>,
    /// Whether the server failed.
    pub is_error: bool,
}

/// The value of an attribute.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Value {
    /// A text.
    Text(String),
    /// A number.
    Number(i64),
}

/// Finished spans that wait to be exported.
#[derive(Debug, Default)]
pub struct Queue {
    state: Mutex<State>,
    more: Notify,
}

#[derive(Debug, Default)]
struct State {
    spans: Vec<Finished>,
    lost: u64,
    closed: bool,
}

impl Queue {
    /// Adds a span, or drops it if too many are waiting.
    pub fn push(&self, span: Finished) {
        let mut state = self.lock();
        if state.spans.len() >= WAITING {
            state.lost += 1;
            return;
        }
        state.spans.push(span);
        let is_full = state.spans.len() == AT_ONCE;
        drop(state);
        if is_full {
            self.more.notify_one();
        }
    }

    /// Closes the queue. Its thread sends the rest and ends.
    pub fn close(&self) {
        self.lock().closed = true;
        self.more.notify_one();
    }

    /// Waits until a message is full or [`EVERY`] has passed. Returns spans, the number of dropped ones, and whether
    /// the queue is closed.
    async fn take(&self) -> (Vec<Finished>, u64, bool) {
        let is_early = || {
            let state = self.lock();
            state.spans.len() < AT_ONCE && !state.closed
        };
        let deadline = quorate_env::Instant::now() + EVERY;
        while is_early() && tokio::time::timeout_at(deadline, self.more.notified()).await.is_ok() {}
        let mut state = self.lock();
        let count = state.spans.len().min(AT_ONCE);
        let spans = state.spans.drain(..count).collect();
        (spans, std::mem::take(&mut state.lost), state.closed)
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, State> {
        self.state.lock().expect("no holder of this lock panics")
    }
}

/// Starts the thread that exports spans until the queue is closed and empty.
pub fn start(options: &TraceOptions, queue: Arc<Queue>) -> Result<Thread, String> {
    let collector =
        options.collector.trim_start_matches("http://").trim_end_matches('/').to_owned();
    let endpoint = Endpoint::from_shared(format!("http://{collector}"))
        .map_err(|error| format!("{collector:?} is no address of a collector: {error}"))?;
    let endpoint = endpoint.connect_timeout(PATIENCE).timeout(PATIENCE);
    let resource = resource(options);
    let work = async move || {
        let channel = endpoint.connect_lazy();
        let mut works = true;
        loop {
            let (spans, lost, closed) = queue.take().await;
            let is_last = closed && spans.len() < AT_ONCE;
            if lost > 0 {
                tracing::warn!(
                    "{lost} spans were lost: they came faster than the collector took them"
                );
            }
            if !spans.is_empty() {
                let patience = if closed { AT_THE_END } else { PATIENCE };
                let sent = send(&channel, message(&resource, spans), patience).await;
                // Logged only when the state changes, because a collector that fails does so for a while.
                match &sent {
                    Ok(()) if !works => tracing::info!("the collector takes spans again"),
                    Err(error) if works => {
                        tracing::warn!("spans are lost: {error} (the collector is {collector})")
                    }
                    Ok(()) | Err(_) => {}
                }
                works = sent.is_ok();
            }
            // A stopping member does not wait for a collector that fails.
            if is_last || (closed && !works) {
                return;
            }
        }
    };
    let thread = quorate_env::thread("traces", work);
    thread.map_err(|error| error.to_string())
}

async fn send(
    channel: &Channel,
    message: proto::ExportRequest,
    patience: Duration,
) -> Result<(), String> {
    let is_transports = |status: &Status| std::error::Error::source(status).is_some();
    let exchange = async {
        match export(channel, message.clone()).await {
            // The connection may have been closed while there was nothing to send.
            Err(status) if is_transports(&status) => export(channel, message).await,
            answered => answered,
        }
    };
    match tokio::time::timeout(patience, exchange).await {
        Ok(Ok(())) => Ok(()),
        Ok(Err(status)) if is_transports(&status) => {
            Err(format!("the collector cannot be reached: {status}"))
        }
        Ok(Err(status)) => Err(format!("the collector answers {status}")),
        Err(_) => Err(format!("the collector does not answer within {patience:?}")),
    }
}

async fn export(channel: &Channel, message: proto::ExportRequest) -> Result<(), Status> {
    let mut client = Grpc::new(channel.clone());
    client.ready().await.map_err(|error| Status::from_error(error.into()))?;
    let path = http::uri::PathAndQuery::from_static(proto::EXPORT);
    let codec: tonic_prost::ProstCodec<proto::ExportRequest, proto::ExportResponse> =
        tonic_prost::ProstCodec::default();
    client.unary(tonic::Request::new(message), path, codec).await.map(drop)
}

/// The attributes of this process.
fn resource(options: &TraceOptions) -> proto::Resource {
    let text = |key: &str, value: &str| attribute(key, Value::Text(value.to_owned()));
    let mut attributes = vec![
        text("service.name", &options.service_name),
        text("service.version", env!("CARGO_PKG_VERSION")),
    ];
    if !options.instance_id.is_empty() {
        attributes.push(text("service.instance.id", &options.instance_id));
    }
    proto::Resource { attributes }
}

fn message(resource: &proto::Resource, spans: Vec<Finished>) -> proto::ExportRequest {
    let scope = proto::Scope { name: "quorate".into(), version: env!("CARGO_PKG_VERSION").into() };
    let spans = spans.into_iter().map(span).collect();
    let scope_spans = vec![proto::ScopeSpans { scope: Some(scope), spans }];
    let resource = Some(resource.clone());
    proto::ExportRequest { resource_spans: vec![proto::ResourceSpans { resource, scope_spans }] }
}

fn span(span: Finished) -> proto::Span {
    let nanoseconds = |time: SystemTime| {
        let since = time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        since.as_nanos() as u64
    };
    let start = nanoseconds(span.start);
    let parent = if span.parent == 0 { Vec::new() } else { span.parent.to_be_bytes().to_vec() };
    let status = proto::Status { code: proto::ERROR, ..proto::Status::default() };
    proto::Span {
        trace_id: span.ids.trace.to_be_bytes().to_vec(),
        span_id: span.ids.span.to_be_bytes().to_vec(),
        trace_state: span.ids.state,
        parent_span_id: parent,
        name: span.name,
        kind: if span.is_call { proto::SERVER } else { proto::INTERNAL },
        start_time_unix_nano: start,
        end_time_unix_nano: start.saturating_add(span.took.as_nanos() as u64),
        attributes: span.attributes.into_iter().map(|(k, value)| attribute(k, value)).collect(),
        status: span.is_error.then_some(status),
        // The flag `sampled` of W3C Trace Context.
        flags: 1,
    }
}

fn attribute(key: &str, value: Value) -> KeyValue {
    let value = match value {
        Value::Text(text) => Any::Text(text),
        Value::Number(number) => Any::Number(number),
    };
    KeyValue { key: key.to_owned(), value: Some(AnyValue { value: Some(value) }) }
}
