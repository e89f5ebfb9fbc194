//! Passes calls to members that keep a keyspace, for clients that do not know them.
//!
//! A call is forwarded once at most. It keeps its metadata, so tokens work. With TLS, the forwarding member shows its
//! own certificate, which never counts as the identity of a client: see [`crate::access::caller`]. A client's
//! certificate cannot be passed on in a way that nobody could forge. A user that only a certificate names is told which
//! members to use.
//!
//! Calls of many clients share a connection. Its window for flow control is larger than the windows of all its calls
//! together, so a client that stops reading stops only its own call.

use super::Route;
use super::link::{connect, until_failed};
use crate::known::FORWARDED;
use crate::known::Known;
use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, Uri};
use http_body::Frame;
use quorate_base::mutant;
use quorate_host::Host;
use quorate_store::Keyspace;
use quorate_wire::failure;
use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, ConnectError, Status};
use tower::ServiceExt as _;

/// The metadata of a forwarded call and of its response that has the sender's newest cut.
pub const CUT: &str = "quorate-cut";

/// The cut in the metadata of a forwarded call or of its response.
pub fn cut_in(headers: &HeaderMap) -> Option<u64> {
    headers.get(CUT)?.to_str().ok()?.parse().ok()
}

/// How long a connection to another member may take to open.
const CONNECT: Duration = Duration::from_secs(3);
/// A connection is closed when the other member has not answered a ping for [`PONG`]. Otherwise a watcher would wait
/// for ever for a member whose machine is gone.
const PING: Duration = Duration::from_secs(10);
const PONG: Duration = Duration::from_secs(5);

/// Bytes of a response that may wait at this member for its client.
const CALL_WINDOW: u32 = 256 << 10;
/// The greatest window of HTTP/2.
const CONNECTION_WINDOW: u32 = i32::MAX as u32;
/// The most open calls of a connection. They take half of its window at most, because HTTP/2 returns a window in
/// halves.
const CALLS_PER_CONNECTION: usize = (CONNECTION_WINDOW / 2 / CALL_WINDOW) as usize;

/// A member that keeps a keyspace. It answers calls like a service of this member.
#[derive(Clone)]
pub struct Keeper {
    host: Host,
    route: Arc<Route>,
    member: u64,
    channel: Arc<Channel>,
    /// The address of the member.
    url: String,
    /// Explains how the client can do without this member.
    advice: String,
}

impl Route {
    /// Another member that keeps the keyspace and is no read replica. The [`Route`] chooses among them.
    ///
    /// # Errors
    /// The call cannot be passed on. The error names the cause, and the addresses of the members that keep the
    /// keyspace.
    pub fn keeper(
        self: &Arc<Route>,
        host: &Host,
        keyspace: &Keyspace,
        known: &Known,
    ) -> Result<Keeper, Status> {
        self.one_of(host, &keyspace.name, &keyspace.voters(), known)
    }

    /// Like [`Route::keeper`], for the keyspace with this name and among the members with these ids.
    pub fn one_of(
        self: &Arc<Route>,
        host: &Host,
        name: &str,
        ids: &[u64],
        known: &Known,
    ) -> Result<Keeper, Status> {
        let (members, mut ids) = (host.members(), ids.to_vec());
        ids.retain(|id| *id != host.member_id());
        self.sort(host, &mut ids);
        let keepers = ids.iter().filter_map(|id| members.iter().find(|member| member.id.0 == *id));
        let (owners, urls): (Vec<u64>, Vec<&str>) = keepers
            .flat_map(|member| member.client_urls.iter().map(|url| (member.id.0, url.as_str())))
            .unzip();
        let refuse = |why: &str| {
            Err(Status::unavailable(format!(
                "quorate: this member does not keep keyspace {name:?}, and {why}: use {}",
                urls.join(",")
            )))
        };
        if known.is_named_by_certificate() {
            return refuse("cannot pass on the identity in a client certificate");
        }
        let is_usable = |url: &&str| {
            url.starts_with("http://") || url.starts_with("https://") && self.tls.is_ok()
        };
        let Some(at) = urls.iter().position(is_usable) else {
            return refuse(self.tls.as_ref().err().map_or("no address is known", String::as_str));
        };
        let channel = match self.channel(host, owners[at], urls[at]) {
            Ok(channel) => channel,
            Err(why) => return refuse(&why),
        };
        let advice = format!("use {} for keyspace {name:?}", urls.join(","));
        let (host, route) = (host.clone(), self.clone());
        Ok(Keeper { host, route, member: owners[at], channel, url: urls[at].to_owned(), advice })
    }

    /// The member with this id; `None` if the call cannot be passed on to it.
    pub fn member(self: &Arc<Route>, host: &Host, id: u64, known: &Known) -> Option<Keeper> {
        let keeper = self.one_of(host, "", &[id], known).ok()?;
        Some(Keeper { advice: "only that member can serve the call".to_owned(), ..keeper })
    }

    fn channel(&self, host: &Host, member: u64, url: &str) -> Result<Arc<Channel>, String> {
        let mut channels = self.channels.lock().expect("no holder of this lock panics");
        let has_room = |channel: &&Arc<Channel>| Arc::strong_count(channel) <= CALLS_PER_CONNECTION;
        if let Some(channel) = channels.get(url).and_then(|all| all.iter().find(has_room)) {
            return Ok(channel.clone());
        }
        let unusable = |error: &dyn std::fmt::Display| format!("{url} is no address: {error}");
        let uri: Uri = url.parse().map_err(|error| unusable(&error))?;
        let authority = uri.authority().ok_or_else(|| unusable(&"it names no host"))?.clone();
        let tls = match uri.scheme_str() {
            Some("https") => Some(self.tls.clone()?),
            _ => None,
        };
        // The connector does the TLS handshake, so the library sees a connection without it.
        let endpoint = Endpoint::from_shared(format!("http://{authority}"));
        let endpoint = endpoint.map_err(|error| unusable(&error))?;
        let endpoint = endpoint
            .executor(quorate_env::Executor)
            .initial_stream_window_size(CALL_WINDOW)
            .initial_connection_window_size(match mutant!(MEMBER_1130_CALLS_SHARE_A_WINDOW) {
                true => 4 * CALL_WINDOW,
                false => CONNECTION_WINDOW,
            })
            .http2_keep_alive_interval(PING)
            .keep_alive_timeout(PONG);
        let host = host.clone();
        let connect = tower::service_fn(move |_: Uri| {
            let failed = until_failed(host.clone(), member);
            // The error of the library's own time limit does not say that nothing was sent.
            let connecting =
                tokio::time::timeout(CONNECT, connect(authority.to_string(), tls.clone(), failed));
            async { connecting.await? }
        });
        let channel = Arc::new(endpoint.connect_with_connector_lazy(connect));
        channels.entry(url.to_owned()).or_default().push(channel.clone());
        Ok(channel)
    }
}

impl tower::Service<Request<Body>> for Keeper {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = Pin<Box<dyn Future<Output = Result<Response<Body>, Infallible>> + Send>>;

    fn poll_ready(&mut self, _context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        let forwarded = HeaderName::from_static(FORWARDED);
        request.headers_mut().insert(forwarded, HeaderValue::from_static("1"));
        let Keeper { host, route, member, channel, url, advice } = self.clone();
        request.headers_mut().insert(CUT, host.cut().into());
        Box::pin(async move {
            let attempt = route.attempt(member);
            let failed = format!("quorate: {url} has stopped answering this member: {advice}");
            let answered = Channel::clone(&channel).oneshot(request).await.map(|mut response| {
                host.learn_cut(cut_in(response.headers()).unwrap_or(0));
                response.headers_mut().remove(CUT);
                let code = response.headers().get(Status::GRPC_STATUS);
                if code.is_none_or(|code| Code::from_bytes(code.as_bytes()) != Code::Unavailable) {
                    attempt.answered();
                }
                response.map(|body| Body::new(Passed { body, _channel: channel, failed }))
            });
            Ok(answered.unwrap_or_else(|error| {
                let outer: &(dyn std::error::Error + 'static) = &error;
                let causes = || std::iter::successors(Some(outer), |error| error.source());
                // The innermost error: the others only say that something failed.
                let why = causes().last().unwrap_or(outer);
                let text = format!("quorate: {url} did not answer this member: {why}: {advice}");
                let status = Status::unavailable(text);
                match causes().any(|error| error.is::<ConnectError>())
                    || mutant!(MEMBER_1121_SENT_CALL_IS_NOT_APPLIED)
                {
                    // Without a connection, nothing was sent.
                    true => failure::attach(&status, &failure::of_code(&status, true)).into_http(),
                    false => status.into_http(),
                }
            }))
        })
    }
}

/// The body of a response from another member.
struct Passed {
    body: Body,
    /// Counts the call as open on its connection.
    _channel: Arc<Channel>,
    /// The error for the client if the connection fails.
    failed: String,
}

impl http_body::Body for Passed {
    type Data = Bytes;
    type Error = Status;

    /// A failed connection ends the call with `Unavailable`, after which clients connect again.
    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let frame = std::task::ready!(Pin::new(&mut self.body).poll_frame(context));
        if !matches!(frame, Some(Err(_))) {
            return Poll::Ready(frame);
        }
        self.body = Body::empty();
        let mut trailers = HeaderMap::new();
        let added = Status::unavailable(&self.failed).add_header(&mut trailers);
        Poll::Ready(Some(added.map(|()| Frame::trailers(trailers))))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }
}
