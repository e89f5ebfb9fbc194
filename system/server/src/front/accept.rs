//! The client connections of one thread: accepts them within the limits, serves them, and ends them when the member stops.

use super::Front;
use super::connection::Connection;
use super::listen::{Listener, Security, Serves};
use super::stream::{PeekedStream, Version};
use crate::metrics::calls::CallMetrics;
use hyper::server::conn::{http1, http2};
use hyper_util::rt::{TokioIo, TokioTimer};
use quorate_env::Executor;
use quorate_env::Instant;
use quorate_env::net::Acceptor;
use quorate_faces::router::Router;
use quorate_faces::transport::stream::Stream;
use quorate_host::half_open::Place;
use quorate_member::identity::PeerIdentity;
use quorate_tls::PeerCertificate;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::watch;
use tonic::transport::server::TcpConnectInfo;

/// How long open calls may go on after the member was told to stop.
pub const DRAIN: Duration = Duration::from_secs(3);

/// Pause after a failed accept. The process has most likely run out of file descriptors, until some connection closes.
const AFTER_FAILURE: Duration = Duration::from_millis(50);

/// Flow-control windows of HTTP/2: bytes that a client may send before the member reads them, in one call and on one
/// connection.
///
/// The library ends a connection, with every watch and lease on it, when too many *small* frames wait to be read: each
/// costs up to 256 bytes of a budget that is half of the connection's window, and nothing else sets it. A client that renews
/// ten thousand leases at once, or creates as many watchers, sends just such frames. So the window of a call, which makes
/// its sender wait, must be used up well before the budget: 128 KiB of messages of 15 bytes take 2 of 8 MiB.
pub const STREAM_WINDOW: u32 = 128 << 10;
pub const CONNECTION_WINDOW: u32 = 16 << 20;

/// Calls of one connection that a client may cancel before the member has looked at them. One more ends the connection,
/// which bounds the memory that an attacker takes by opening and resetting streams (CVE-2023-44487): about a kilobyte
/// each. The library's default of 20 is too low: an honest client cancels thousands of calls when they reach their
/// deadline together, and would lose its watches with the connection.
const GIVEN_UP_UNREAD: usize = 65_536;

/// What one thread needs to serve clients.
pub struct Thread {
    /// What it shares with the other threads.
    pub front: Arc<Front>,
    /// The gRPC services.
    pub router: Arc<Router>,
    /// The metrics that it counts calls in.
    pub calls: Arc<CallMetrics>,
    /// The sockets that it accepts connections on.
    pub listeners: Vec<Listener>,
    /// Becomes true when the member stops.
    pub stopped: watch::Receiver<bool>,
}

/// What the connections of one thread share.
struct Server {
    front: Arc<Front>,
    router: Arc<Router>,
    calls: Arc<CallMetrics>,
    http1: http1::Builder,
    http2: http2::Builder<Executor>,
    stopped: watch::Receiver<bool>,
    started: Instant,
    /// The second after `started` in which a rejected client was last logged as a warning.
    warned: AtomicU64,
}

impl Thread {
    /// Serves until it is told to stop, and then until the open calls have ended or [`DRAIN`] is
    /// over.
    ///
    /// # Errors
    /// The sockets could not be used.
    pub async fn run(self) -> Result<(), String> {
        let Thread { front, router, calls, listeners, mut stopped } = self;
        let server = Arc::new(Server {
            http1: http1(&front),
            http2: http2(&front),
            stopped: stopped.clone(),
            front,
            router,
            calls,
            started: Instant::now(),
            warned: AtomicU64::new(u64::MAX),
        });
        let (alive, mut all_ended) = tokio::sync::mpsc::channel::<()>(1);
        let mut accepting = tokio::task::JoinSet::new();
        for listener in listeners {
            let (serves, security) = (listener.serves, listener.security);
            let socket = listener.socket.acceptor().map_err(|error| error.to_string())?;
            quorate_env::spawn_in(
                &mut accepting,
                server.clone().accept(socket, serves, security, alive.clone()),
            );
        }
        drop(stopped.wait_for(|stopped| *stopped).await);
        // The sockets close first, so that new clients are refused and do not wait in vain.
        accepting.shutdown().await;
        drop(alive);
        // Watch streams never end by themselves: those that are left after the drain are closed.
        drop(tokio::time::timeout(DRAIN, all_ended.recv()).await);
        Ok(())
    }
}

fn http1(front: &Front) -> http1::Builder {
    let mut builder = http1::Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(front.options.handshake_timeout);
    builder
}

fn http2(front: &Front) -> http2::Builder<Executor> {
    let options = &front.options;
    let mut builder = http2::Builder::new(Executor);
    builder
        .timer(TokioTimer::new())
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .max_concurrent_streams(options.max_concurrent_streams)
        .max_pending_accept_reset_streams(GIVEN_UP_UNREAD)
        .keep_alive_interval(options.keepalive_interval)
        .keep_alive_timeout(options.keepalive_timeout);
    builder
}

/// Counts a connection as open until this is dropped.
struct Open(Arc<Front>);

impl Drop for Open {
    fn drop(&mut self) {
        self.0.open.fetch_sub(1, Ordering::Relaxed);
    }
}

/// A client whose version of HTTP is known.
struct Greeted {
    stream: PeekedStream,
    version: Version,
    is_secure: bool,
    certificate: Option<PeerCertificate>,
}

impl Server {
    /// Logs a rejected client. There is at most one warning a second, so that a flood of bad connections does not fill
    /// the log; the others are logged at the debug level. So are connections that a load balancer only opens and closes
    /// to test the port.
    fn rejected(&self, client: Option<SocketAddr>, error: &io::Error) {
        use io::ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof};
        let is_news = !matches!(error.kind(), UnexpectedEof | ConnectionReset | BrokenPipe);
        let now = self.started.elapsed().as_secs();
        if is_news && self.warned.swap(now, Ordering::Relaxed) != now {
            tracing::warn!(?client, "rejected a client: {error}");
        } else {
            tracing::debug!(?client, "rejected a client: {error}");
        }
    }

    async fn accept(
        self: Arc<Self>,
        socket: Acceptor,
        serves: Serves,
        security: Security,
        alive: tokio::sync::mpsc::Sender<()>,
    ) {
        let mut fails = false;
        loop {
            let stream = match socket.accept().await {
                Ok(stream) => {
                    fails = false;
                    Stream::Plain(stream)
                }
                Err(error) => {
                    // Logged once, and again only after a client was accepted in between.
                    if !std::mem::replace(&mut fails, true) {
                        tracing::warn!("cannot accept clients: {error}");
                    }
                    tokio::time::sleep(AFTER_FAILURE).await;
                    continue;
                }
            };
            let open = Open(self.front.clone());
            let limit = self.front.options.max_connections;
            if self.front.open.fetch_add(1, Ordering::Relaxed) >= limit {
                tracing::debug!("refused a client: {limit} connections are open, the limit");
                continue;
            }
            let place = self.front.half_open.enter();
            let number = place.number();
            let (server, alive) = (self.clone(), alive.clone());
            let task = quorate_env::spawn(async move {
                server.serve(stream, serves, security, place).await;
                drop((open, alive));
            });
            self.front.half_open.tell(number, task.abort_handle());
        }
    }

    /// Does the TLS handshake, if the client speaks TLS.
    async fn secure(
        &self,
        stream: Stream,
        security: Security,
    ) -> io::Result<(Stream, Option<PeerCertificate>)> {
        let is_secure = match security {
            Security::Plain => false,
            Security::Tls => true,
            Security::Either => stream.begins_with_tls().await?,
        };
        if !is_secure {
            return Ok((stream, None));
        }
        let tls = self.front.tls.as_ref().expect("a secure socket comes with its certificate");
        let (stream, certificate) = tls.accept(stream).await?;
        Ok((Stream::Tls(Box::new(stream)), certificate))
    }

    /// Does the TLS handshake, if the client speaks TLS, and finds out which version of HTTP it speaks.
    async fn greet(&self, stream: Stream, security: Security) -> io::Result<Greeted> {
        let (stream, certificate) = self.secure(stream, security).await?;
        let is_secure = matches!(stream, Stream::Tls(_));
        let (stream, version) = PeekedStream::read(stream).await?;
        Ok(Greeted { stream, version, is_secure, certificate })
    }

    /// Serves one connection until it ends.
    async fn serve(&self, stream: Stream, serves: Serves, security: Security, place: Place) {
        let patience = self.front.options.handshake_timeout;
        let (local_addr, remote_addr) = stream.addresses();
        if serves == Serves::Redis {
            let secured = tokio::time::timeout(patience, self.secure(stream, security));
            return match secured.await {
                Ok(Ok((stream, _))) => {
                    drop(place);
                    let mut stopped = self.stopped.clone();
                    tokio::select! {
                        biased;
                        _ = stopped.wait_for(|stopped| *stopped) => {}
                        () = quorate_faces::redis::serve(self.front.redis.clone(), self.router.keyspaces.clone(), stream) => {}
                    }
                }
                Ok(Err(error)) => self.rejected(remote_addr, &error),
                Err(_) => tracing::debug!(client = ?remote_addr, "a client said nothing"),
            };
        }
        let greeting = tokio::time::timeout(patience, self.greet(stream, security));
        let Greeted { stream, version, is_secure, certificate } = match greeting.await {
            Ok(Ok(greeted)) => greeted,
            Ok(Err(error)) => return self.rejected(remote_addr, &error),
            Err(_) => return tracing::debug!(client = ?remote_addr, "a client said nothing"),
        };
        // Without --client-cert-auth a certificate lets its client connect and names no user.
        let certificate = certificate.filter(|_| self.front.options.client_cert_auth);
        let common_name = certificate.and_then(|certificate| certificate.common_name());
        let mut connection = Connection {
            front: self.front.clone(),
            router: self.router.clone(),
            calls: self.calls.clone(),
            serves,
            is_secure,
            identity: common_name.map(|common_name| PeerIdentity { common_name }),
            addresses: TcpConnectInfo { local_addr, remote_addr },
            half_open: None,
        };
        let mut stopped = self.stopped.clone();
        let stop = async move { drop(stopped.wait_for(|stopped| *stopped).await) };
        let mut stop = pin!(stop);
        // The result is ignored: a connection that ends with an error is the client's affair.
        match version {
            Version::One => {
                // The connection counts as half open until the head of its first request has come.
                connection.half_open = Some(Arc::new(std::sync::Mutex::new(Some(place))));
                let served = self.http1.serve_connection(TokioIo::new(stream), connection);
                let mut served = pin!(served);
                tokio::select! {
                    biased;
                    () = stop.as_mut() => served.as_mut().graceful_shutdown(),
                    _ = served.as_mut() => return,
                }
                drop(served.await);
            }
            Version::Two => {
                drop(place);
                let served = self.http2.serve_connection(TokioIo::new(stream), connection);
                let mut served = pin!(served);
                tokio::select! {
                    biased;
                    () = stop.as_mut() => served.as_mut().graceful_shutdown(),
                    _ = served.as_mut() => return,
                }
                drop(served.await);
            }
        }
    }
}
