//! Opens ports, accepts connections, and serves each on one of the threads.

use crate::connection::serve;
use crate::idle::IdleLimit;
use crate::live::Live;
use crate::options::Listener;
use crate::pool;
use crate::proxy::Peer;
use crate::state::State;
use quorate_routes::headers::Hop;
use quorate_tls::{ServerFiles, ServerTls, Versions};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, oneshot, watch};
use tokio::task::JoinSet;

/// The time for the handshake of TLS.
const HANDSHAKE: Duration = Duration::from_secs(10);

/// The threads that serve requests. They end when this is dropped.
pub struct Threads(Vec<(Handle, oneshot::Sender<()>)>);

impl Threads {
    pub fn start(count: usize) -> io::Result<Threads> {
        let start = |_| {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            let (handle, (stop, stopped)) = (runtime.handle().clone(), oneshot::channel());
            handle.spawn(pool::close_idle_connections());
            std::thread::Builder::new()
                .name("gateway".into())
                .spawn(move || runtime.block_on(stopped))?;
            Ok((handle, stop))
        };
        (0..count.max(1)).map(start).collect::<io::Result<_>>().map(Threads)
    }
}

pub fn bind(address: SocketAddr) -> Result<(TcpListener, SocketAddr), String> {
    let open = || {
        let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        let address = socket.local_addr()?;
        Ok((socket.listen(4_096)?, address))
    };
    open().map_err(|error: io::Error| match error.kind() {
        io::ErrorKind::AddrInUse => {
            format!("another program listens at {address}: choose another port")
        }
        _ => format!("cannot listen at {address}: {error}"),
    })
}

/// The next connection. An error, such as a lack of descriptors, only delays it.
pub async fn accept(listener: &TcpListener) -> (TcpStream, SocketAddr) {
    loop {
        match listener.accept().await {
            Ok(connection) => return connection,
            Err(_) => tokio::time::sleep(Duration::from_millis(50)).await,
        }
    }
}

/// A port that is open, and not served yet.
pub struct Socket {
    listener: TcpListener,
    address: SocketAddr,
    tls: Arc<[ServerTls]>,
}

/// A port that is served.
pub struct Port {
    pub address: SocketAddr,
    /// Each connection has a receiver, and so has the task that accepts them.
    closing: watch::Sender<()>,
}

impl Port {
    pub fn close(&self) {
        self.closing.send_replace(());
    }

    pub async fn ended(&self) {
        self.closing.closed().await;
    }
}

impl Socket {
    pub fn open(options: &Listener) -> Result<Socket, String> {
        let tls = options.certificates.iter().cloned().map(|(certificate, key)| {
            ServerTls::new(ServerFiles {
                certificate,
                key,
                trusted: options.client_authorities.clone(),
                revoked: None,
                allowed_common_name: None,
                allowed_hosts: options.callers.clone(),
                versions: Versions::ALL,
                suites: Default::default(),
                protocols: vec!["h2".into(), "http/1.1".into()],
            })
        });
        let tls = tls.collect::<Result<_, _>>().map_err(|error| error.to_string())?;
        bind(options.address).map(|(listener, address)| Socket { listener, address, tls })
    }

    pub fn serve(
        self,
        state: Arc<State>,
        route: Option<Arc<Live>>,
        threads: &Threads,
        tasks: &mut JoinSet<()>,
    ) -> Port {
        let (Socket { listener, address, tls }, (close, closing)) = (self, watch::channel(()));
        let threads: Vec<_> = threads.0.iter().map(|(handle, _)| handle.clone()).collect();
        let (places, mut closed) =
            (Arc::new(Semaphore::new(state.options.max_connections)), closing.clone());
        let accepting = async move {
            for thread in threads.iter().cycle() {
                let Ok(place) = places.clone().acquire_owned().await else { return };
                let (stream, address) = accept(&listener).await;
                let Ok(stream) = stream.set_nodelay(true).and_then(|()| stream.into_std()) else {
                    continue;
                };
                let address = address.ip().to_canonical();
                let is_trusted = tls.iter().any(ServerTls::verifies)
                    || state.options.trusted_proxies.iter().any(|it| it.contains(address));
                let (state, route, closing) = (state.clone(), route.clone(), closing.clone());
                let hop = Hop::new(address, !tls.is_empty(), is_trusted);
                let peer = Peer {
                    state,
                    route,
                    address,
                    is_trusted,
                    hop,
                    closing,
                    waiting: Arc::default(),
                    running: Arc::default(),
                    requests: 0.into(),
                    _place: place,
                };
                thread.spawn(connection(stream, tls.clone(), Arc::new(peer)));
            }
        };
        tasks.spawn(async move {
            tokio::select! {
                biased;
                _ = closed.changed() => {}
                () = accepting => {}
            }
        });
        Port { address, closing: close }
    }
}

async fn connection(stream: std::net::TcpStream, tls: Arc<[ServerTls]>, peer: Arc<Peer>) {
    let Ok(stream) = TcpStream::from_std(stream) else { return };
    let stream =
        IdleLimit::new(stream, peer.state.options.idle_timeout, Arc::downgrade(&peer.waiting));
    if tls.is_empty() {
        return serve(stream, peer).await;
    }
    // In a box, so that a connection without TLS needs no memory for it.
    let secure = Box::pin(async move {
        match tokio::time::timeout(HANDSHAKE, ServerTls::accept_by_name(&tls, stream)).await {
            Ok(Ok((stream, _))) => serve(stream, peer).await,
            Ok(Err(error)) if error.kind() == io::ErrorKind::PermissionDenied => {
                tracing::warn!("the caller at {} is refused: {error}", peer.address);
            }
            Ok(Err(_)) | Err(_) => {}
        }
    });
    secure.await;
}
