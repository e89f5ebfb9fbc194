//! Connections: TCP, unix sockets, or those of a simulated network.

pub use crate::machine::{Connecting, Connection, Port};

use crate::{fs, machine};
use rustix::net::sockopt;
use std::fmt::Debug;
use std::io;
use std::net::SocketAddr;
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpStream, UnixStream};

/// An open connection. It sends small writes at once.
pub struct Stream(Open);

enum Open {
    Tcp(TcpStream),
    Unix(UnixStream),
    Simulated(Box<dyn Connection>),
}

/// The addresses that `host:port` stands for. A simulated network has no names.
pub async fn resolve(address: &str) -> io::Result<Vec<SocketAddr>> {
    match machine::is_simulated() {
        true => Ok(vec![address.parse().map_err(io::Error::other)?]),
        false => Ok(tokio::net::lookup_host(address).await?.collect()),
    }
}

impl Stream {
    /// Connects to `host:port`.
    pub async fn connect(address: &str) -> io::Result<Stream> {
        match machine::current().map(|machine| machine.connect(address)) {
            Some(connecting) => Ok(Stream(Open::Simulated(connecting.await?))),
            None => Stream::tcp(TcpStream::connect(address).await?),
        }
    }

    /// Connects to a unix socket.
    pub async fn connect_unix(path: &Path) -> io::Result<Stream> {
        Ok(Stream(Open::Unix(UnixStream::connect(path).await?)))
    }

    fn tcp(stream: TcpStream) -> io::Result<Stream> {
        // Otherwise a message of several segments would wait for a delayed acknowledgement.
        stream.set_nodelay(true)?;
        Ok(Stream(Open::Tcp(stream)))
    }

    /// Ends the connection when the other machine has acknowledged nothing for this time. TCP by itself waits for minutes.
    pub fn give_up_after(&self, silence: Duration) -> io::Result<()> {
        match &self.0 {
            Open::Tcp(stream) => {
                #[cfg(target_os = "linux")]
                sockopt::set_tcp_user_timeout(stream, silence.as_millis() as u32)?;
                sockopt::set_socket_keepalive(stream, true)?;
                sockopt::set_tcp_keepidle(stream, Duration::from_secs(2))?;
                sockopt::set_tcp_keepintvl(stream, Duration::from_secs(1))?;
            }
            Open::Simulated(connection) => connection.give_up_after(silence),
            Open::Unix(_) => {}
        }
        Ok(())
    }

    /// Waits for the first byte of a TCP connection, and returns it without taking it. Other connections have `None`.
    pub async fn peek(&self) -> io::Result<Option<u8>> {
        let (Open::Tcp(stream), mut first) = (&self.0, [0]) else { return Ok(None) };
        Ok((stream.peek(&mut first).await? == 1).then_some(first[0]))
    }

    /// The addresses of this end and of the other one. A unix socket has none.
    pub fn addresses(&self) -> (Option<SocketAddr>, Option<SocketAddr>) {
        match &self.0 {
            Open::Tcp(stream) => (stream.local_addr().ok(), stream.peer_addr().ok()),
            Open::Unix(_) => (None, None),
            Open::Simulated(connection) => Some(connection.addresses()).unzip(),
        }
    }
}

/// Calls the same method whatever the kind of connection.
macro_rules! any {
    ($stream:ident.$method:ident($($argument:expr),*)) => {
        match &mut $stream.get_mut().0 {
            Open::Tcp(stream) => Pin::new(stream).$method($($argument),*),
            Open::Unix(stream) => Pin::new(stream).$method($($argument),*),
            Open::Simulated(stream) => Pin::new(stream).$method($($argument),*),
        }
    };
}

impl AsyncRead for Stream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        any!(self.poll_read(context, buffer))
    }
}

impl AsyncWrite for Stream {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        any!(self.poll_write(context, bytes))
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        any!(self.poll_write_vectored(context, slices))
    }

    fn is_write_vectored(&self) -> bool {
        !matches!(self.0, Open::Simulated(_))
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        any!(self.poll_flush(context))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        any!(self.poll_shutdown(context))
    }
}

/// A bound socket. It is closed with its last clone and the last [`Acceptor`].
#[derive(Clone, Debug)]
pub struct Listener(Bound);

#[derive(Clone, Debug)]
enum Bound {
    Tcp(Arc<std::net::TcpListener>),
    Unix(Arc<SocketFile>),
    Simulated(Arc<dyn Port>),
}

/// A unix socket, whose file is removed with it.
#[derive(Debug)]
struct SocketFile(UnixListener, PathBuf);

impl Drop for SocketFile {
    fn drop(&mut self) {
        // The file may be gone already.
        let _ = fs::remove_file(&self.1);
    }
}

impl From<std::net::TcpListener> for Listener {
    fn from(socket: std::net::TcpListener) -> Listener {
        Listener(Bound::Tcp(Arc::new(socket)))
    }
}

impl Listener {
    /// Listens at `host:port`.
    pub fn bind(address: &str) -> io::Result<Listener> {
        match machine::current() {
            Some(machine) => Ok(Listener(Bound::Simulated(machine.listen(address)?))),
            None => Ok(std::net::TcpListener::bind(address)?.into()),
        }
    }

    /// Listens at a unix socket. A file that a killed process has left behind is replaced.
    pub fn bind_unix(path: &Path) -> io::Result<Listener> {
        if machine::is_simulated() {
            return Err(io::ErrorKind::Unsupported.into());
        }
        if fs::exists(path) {
            match std::os::unix::net::UnixStream::connect(path) {
                Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => {
                    fs::remove_file(path)?;
                }
                Ok(_) | Err(_) => return Err(io::ErrorKind::AddrInUse.into()),
            }
        }
        Ok(Listener(Bound::Unix(Arc::new(SocketFile(UnixListener::bind(path)?, path.into())))))
    }

    /// The address of a TCP socket, with the port that the system has chosen.
    pub fn address(&self) -> Option<SocketAddr> {
        match &self.0 {
            Bound::Tcp(socket) => socket.local_addr().ok(),
            Bound::Unix(_) | Bound::Simulated(_) => None,
        }
    }

    /// Accepts connections on this thread. Several threads may do that at once.
    pub fn acceptor(&self) -> io::Result<Acceptor> {
        Ok(Acceptor(match &self.0 {
            Bound::Tcp(socket) => {
                socket.set_nonblocking(true)?;
                Accepting::Tcp(tokio::net::TcpListener::from_std(socket.try_clone()?)?)
            }
            Bound::Unix(file) => {
                file.0.set_nonblocking(true)?;
                let socket = tokio::net::UnixListener::from_std(file.0.try_clone()?)?;
                Accepting::Unix { socket, _file: file.clone() }
            }
            Bound::Simulated(port) => Accepting::Simulated(port.clone()),
        }))
    }
}

/// A socket on which one thread accepts connections.
pub struct Acceptor(Accepting);

enum Accepting {
    Tcp(tokio::net::TcpListener),
    Unix { socket: tokio::net::UnixListener, _file: Arc<SocketFile> },
    Simulated(Arc<dyn Port>),
}

impl Acceptor {
    /// Accepts the next connection. Most errors mean that the process has no descriptors left.
    pub async fn accept(&self) -> io::Result<Stream> {
        match &self.0 {
            Accepting::Tcp(socket) => Stream::tcp(socket.accept().await?.0),
            Accepting::Unix { socket, .. } => Ok(Stream(Open::Unix(socket.accept().await?.0))),
            Accepting::Simulated(port) => Ok(Stream(Open::Simulated(port.accept().await?))),
        }
    }
}
