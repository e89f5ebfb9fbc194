//! Opens connections to instances, and keeps the idle ones of each thread.

use crate::basics::now;
use crate::options::Options;
use crate::upload::Upload;
use futures_util::future::Either;
use http::{Request, Response};
use hyper::body::Incoming;
use hyper::client::conn::{TrySendError, http1, http2};
use hyper_util::rt::{TokioExecutor, TokioIo};
use quorate_discovery::{Policy, Refusal};
use quorate_routes::{Instance, Instant};
use quorate_tls::{ClientFiles, ClientTls, Versions};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

/// The most bytes of a head, and of the buffer of a connection.
pub const HEAD_BYTES: usize = 64 << 10;
/// The bytes that one stream of HTTP/2 may have unread.
pub const STREAM_WINDOW: u32 = 256 << 10;
/// Streams have their own limits, so the window of their connection need not limit them.
pub const CONNECTION_WINDOW: u32 = 1 << 30;
/// The time for a connection with its handshakes.
const CONNECT: Duration = Duration::from_secs(2);
/// How long an idle connection is kept.
const IDLE: Duration = Duration::from_secs(30);
/// A request that cannot be repeated takes no connection that is idle for longer, because its instance may be closing
/// it.
const BRIEFLY_IDLE: Duration = Duration::from_millis(900);
/// The most idle connections of a thread to one instance.
const MOST_IDLE: usize = 256;

/// How a connection speaks.
#[derive(Clone, PartialEq, Eq)]
pub struct Protocol {
    pub is_http2: bool,
    /// With TLS, the name for which the certificate of the instance must be valid.
    pub tls_name: Option<String>,
}

enum Sender {
    One(http1::SendRequest<Upload>),
    Two(http2::SendRequest<Upload>),
}

pub struct Connection {
    sender: Sender,
    instance: Arc<Instance>,
    protocol: Protocol,
    /// It has carried a large body over HTTP/1, which the instance may have answered without reading it.
    is_spent: bool,
}

thread_local! {
    /// The idle connections by address, each with the time of its last use, the newest last.
    static IDLE_CONNECTIONS: RefCell<BTreeMap<String, Vec<(Instant, Connection)>>> = RefCell::default();
}

impl Connection {
    /// The idle connection that was used last.
    pub fn idle(address: &str, protocol: &Protocol, is_repeatable: bool) -> Option<Connection> {
        IDLE_CONNECTIONS.with_borrow_mut(|all| {
            let idle = all.get_mut(address)?;
            let is_usable = |it: &Connection| it.protocol == *protocol && it.is_ready();
            let at = idle.iter().rposition(|(_, connection)| is_usable(connection))?;
            (is_repeatable || now().since(idle[at].0) < BRIEFLY_IDLE).then(|| idle.remove(at).1)
        })
    }

    fn is_ready(&self) -> bool {
        match &self.sender {
            Sender::One(sender) => sender.is_ready(),
            Sender::Two(sender) => !sender.is_closed(),
        }
    }

    fn is_closed(&self) -> bool {
        match &self.sender {
            Sender::One(sender) => sender.is_closed(),
            Sender::Two(sender) => sender.is_closed(),
        }
    }

    /// Keeps the connection for the next request.
    pub fn release(self) {
        if self.is_closed() || self.is_spent {
            return;
        }
        IDLE_CONNECTIONS.with_borrow_mut(|all| match all.get_mut(&self.instance.address) {
            Some(idle) => {
                idle.drain(..usize::from(idle.len() >= MOST_IDLE));
                idle.push((now(), self));
            }
            None => drop(all.insert(self.instance.address.clone(), vec![(now(), self)])),
        });
    }

    pub fn send(
        &mut self,
        request: Request<Upload>,
    ) -> impl Future<Output = Result<Response<Incoming>, TrySendError<Request<Upload>>>> {
        self.is_spent = !self.protocol.is_http2 && matches!(request.body(), Upload::Streamed(..));
        match &mut self.sender {
            Sender::One(sender) => Either::Left(sender.try_send_request(request)),
            Sender::Two(sender) => Either::Right(sender.try_send_request(request)),
        }
    }
}

/// Closes the connections of this thread that are idle for too long.
pub async fn close_idle_connections() {
    loop {
        tokio::time::sleep(IDLE / 6).await;
        IDLE_CONNECTIONS.with_borrow_mut(|all| {
            all.retain(|_, idle| {
                idle.retain(|(used, it)| now().since(*used) < IDLE && !it.is_closed());
                !idle.is_empty()
            });
        });
    }
}

pub struct Connector {
    policy: Policy,
    own: Vec<IpAddr>,
    files: ClientFiles,
    /// For HTTP/1 and HTTP/2. They are made at their first use, because a machine may have no authorities.
    tls: [OnceLock<Result<ClientTls, String>>; 2],
}

impl Connector {
    pub fn new(options: &Options) -> Result<Connector, String> {
        let files = ClientFiles {
            trusted: options.instance_authorities.clone(),
            identity: options.identity.clone(),
            skip_verify: false,
            versions: Versions::ALL,
            suites: Default::default(),
            protocols: Vec::new(),
        };
        let own = options.listeners.iter().map(|it| it.address.ip()).collect();
        let connector =
            Connector { policy: options.targets.clone(), own, files, tls: Default::default() };
        if options.instance_authorities.is_some() || options.identity.is_some() {
            connector.tls(false)?;
        }
        Ok(connector)
    }

    fn tls(&self, is_http2: bool) -> Result<&ClientTls, String> {
        let tls = self.tls[usize::from(is_http2)].get_or_init(|| {
            let protocols = vec![if is_http2 { "h2" } else { "http/1.1" }.into()];
            ClientTls::new(ClientFiles { protocols, ..self.files.clone() })
                .map_err(|it| it.to_string())
        });
        tls.as_ref().map_err(String::clone)
    }

    /// The addresses of an instance that the operator allows. The check follows the lookup, so no name avoids it.
    async fn allowed(&self, address: &str) -> Result<Vec<SocketAddr>, String> {
        let found = tokio::net::lookup_host(address).await.map_err(|error| error.to_string())?;
        let (mut allowed, mut why) = (Vec::new(), "the name has no address".to_owned());
        for address in found {
            match self.policy.judge(address.ip(), &self.own) {
                Ok(()) => allowed.push(address),
                Err(Refusal::Never(ip)) => why = format!("{ip} is link-local or reserved"),
                Err(Refusal::NotAllowed(ip)) => {
                    why = format!("{ip} is not allowed: add it to --targets")
                }
            }
        }
        if allowed.is_empty() { Err(why) } else { Ok(allowed) }
    }

    pub async fn connect(
        &self,
        instance: &Arc<Instance>,
        protocol: &Protocol,
        patience: Duration,
    ) -> Result<Connection, String> {
        let connect = async {
            let stream = TcpStream::connect(&*self.allowed(&instance.address).await?).await;
            let stream = stream.and_then(|it| it.set_nodelay(true).map(|()| it));
            let stream = stream.map_err(|error| error.to_string())?;
            let sender = match &protocol.tls_name {
                None => handshake(stream, protocol.is_http2).await,
                Some(name) => {
                    let stream = self.tls(protocol.is_http2)?.connect(name, stream).await;
                    handshake(stream.map_err(|error| error.to_string())?, protocol.is_http2).await
                }
            };
            sender.map_err(|error| error.to_string())
        };
        let patience = patience.min(CONNECT);
        let sender = tokio::time::timeout(patience, connect).await;
        let sender = sender.map_err(|_| format!("no connection within {patience:?}"))??;
        Ok(Connection {
            sender,
            instance: instance.clone(),
            protocol: protocol.clone(),
            is_spent: false,
        })
    }
}

async fn handshake(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    is_http2: bool,
) -> hyper::Result<Sender> {
    if is_http2 {
        let (sender, connection) = http2::Builder::new(TokioExecutor::new())
            .initial_stream_window_size(STREAM_WINDOW)
            .initial_connection_window_size(CONNECTION_WINDOW)
            .max_header_list_size(HEAD_BYTES as u32)
            .handshake(TokioIo::new(stream))
            .await?;
        tokio::spawn(connection);
        return Ok(Sender::Two(sender));
    }
    let mut builder = http1::Builder::new();
    let builder = builder.preserve_header_case(true).max_buf_size(HEAD_BYTES);
    let (sender, connection) = builder.handshake(TokioIo::new(KeepsReading(stream))).await?;
    tokio::spawn(connection.with_upgrades());
    Ok(Sender::One(sender))
}

/// A connection that drops what is written once the instance has closed it. An instance may refuse an upload and close
/// the connection, and its answer must still be read. The end of the connection then ends the request.
struct KeepsReading<S>(S);

impl<S: AsyncRead + Unpin> AsyncRead for KeepsReading<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buffer)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for KeepsReading<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        use io::ErrorKind::{BrokenPipe, ConnectionReset};
        match std::task::ready!(Pin::new(&mut self.0).poll_write(cx, bytes)) {
            Err(error) if matches!(error.kind(), BrokenPipe | ConnectionReset) => {
                Poll::Ready(Ok(bytes.len()))
            }
            result => Poll::Ready(result),
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}
