//! The sockets that clients connect to, and what each one serves.

use crate::serve_error::ServeError;
use std::io;
use std::net::TcpListener;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// What is served on a socket.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Serves {
    /// gRPC, the JSON API and the pages: `--listen-client-urls` by default.
    Everything,
    /// Only gRPC, if everything else has URLs of its own.
    Grpc,
    /// Everything but gRPC: `--listen-client-http-urls`.
    Http,
    /// Only metrics and health: `--listen-metrics-urls`.
    Metrics,
    /// The Redis protocol: `--listen-redis-urls`.
    Redis,
    /// Consul's HTTP API: `--listen-consul-urls`.
    Consul,
}

/// Whether clients speak TLS on a socket.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Security {
    /// Clients do not use TLS.
    Plain,
    /// Clients must use TLS.
    Tls,
    /// Both is served: an `http://` and an `https://` URL have the same address. The first byte of a connection tells which.
    Either,
}

/// A bound socket.
#[derive(Debug)]
enum Socket {
    Tcp(TcpListener),
    Unix(UnixListener),
}

/// Removes the file of a unix socket when its last listener is dropped.
#[derive(Debug)]
struct SocketFile(PathBuf);

impl Drop for SocketFile {
    fn drop(&mut self) {
        // The file may be gone already.
        let _ = std::fs::remove_file(&self.0);
    }
}

/// A bound socket for clients.
#[derive(Debug)]
pub struct Listener {
    socket: Socket,
    file: Option<Arc<SocketFile>>,
    /// What it serves.
    pub serves: Serves,
    /// Whether its clients speak TLS.
    pub security: Security,
    /// The address that it was bound to: host and port, or a path.
    address: String,
}

impl Listener {
    /// Binds a URL: `http://`, `https://`, `unix://` or `unixs://`.
    ///
    /// # Errors
    /// One sentence that names the URL and the flag.
    pub fn bind(url: &str, flag: &str, serves: Serves) -> Result<Listener, ServeError> {
        let (scheme, rest) = url.split_once("://").unwrap_or(("http", url));
        let security = security_of(scheme);
        let bound = match scheme {
            "unix" | "unixs" => bind_unix(Path::new(rest)).map(|socket| {
                let file = Arc::new(SocketFile(PathBuf::from(rest)));
                (Socket::Unix(socket), Some(file))
            }),
            _ => bind_tcp(rest).map(|socket| (Socket::Tcp(socket), None)),
        };
        let (socket, file) =
            bound.map_err(|error| ServeError::Start(cannot_listen(url, flag, &error)))?;
        if let Socket::Tcp(socket) = &socket
            && rest.trim_end_matches('/').ends_with(":0")
        {
            let address = socket.local_addr().map_or(String::new(), |address| address.to_string());
            tracing::info!("{url} ({flag}): the system chose {address}");
        }
        Ok(Listener { socket, file, serves, security, address: rest.to_owned() })
    }

    /// Serves another URL on this socket as well, if it has the same address and the same services. Returns whether it does.
    pub fn also_serves(&mut self, url: &str, serves: Serves) -> bool {
        let (scheme, address) = url.split_once("://").unwrap_or(("http", url));
        let is_same = self.serves == serves && self.address == address && !address.ends_with(":0");
        if is_same && self.security != security_of(scheme) {
            self.security = Security::Either;
        }
        is_same
    }

    /// The same socket, for another thread.
    ///
    /// # Errors
    /// When the operating system returns an error.
    pub fn try_clone(&self) -> io::Result<Listener> {
        let socket = match &self.socket {
            Socket::Tcp(socket) => Socket::Tcp(socket.try_clone()?),
            Socket::Unix(socket) => Socket::Unix(socket.try_clone()?),
        };
        let (file, address) = (self.file.clone(), self.address.clone());
        Ok(Listener { socket, file, serves: self.serves, security: self.security, address })
    }

    /// Registers the socket with the runtime of this thread.
    ///
    /// # Errors
    /// When the operating system returns an error.
    pub fn into_tokio(self) -> io::Result<Accepting> {
        let socket = match self.socket {
            Socket::Tcp(socket) => TokioSocket::Tcp(tokio::net::TcpListener::from_std(socket)?),
            Socket::Unix(socket) => TokioSocket::Unix(tokio::net::UnixListener::from_std(socket)?),
        };
        Ok(Accepting { socket, _file: self.file })
    }
}

fn security_of(scheme: &str) -> Security {
    if matches!(scheme, "https" | "unixs") { Security::Tls } else { Security::Plain }
}

fn bind_tcp(authority: &str) -> io::Result<TcpListener> {
    let socket = TcpListener::bind(authority.trim_end_matches('/'))?;
    socket.set_nonblocking(true)?;
    Ok(socket)
}

/// Binds a unix socket. A file that a killed member left behind is replaced: no process accepts connections on it.
fn bind_unix(path: &Path) -> io::Result<UnixListener> {
    if path.exists() {
        match UnixStream::connect(path) {
            Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => {
                std::fs::remove_file(path)?;
            }
            Ok(_) | Err(_) => return Err(io::ErrorKind::AddrInUse.into()),
        }
    }
    let socket = UnixListener::bind(path)?;
    socket.set_nonblocking(true)?;
    Ok(socket)
}

/// The error text for a URL that cannot be bound.
pub fn cannot_listen(url: &str, flag: &str, error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::AddrInUse => format!(
            "{url} is already taken by another process: stop it, or choose another port with {flag}"
        ),
        _ => format!("cannot listen on {url} ({flag}): {error}"),
    }
}

enum TokioSocket {
    Tcp(tokio::net::TcpListener),
    Unix(tokio::net::UnixListener),
}

/// A socket on which one thread accepts connections.
pub struct Accepting {
    socket: TokioSocket,
    _file: Option<Arc<SocketFile>>,
}

impl Accepting {
    /// Accepts the next client.
    ///
    /// # Errors
    /// When the operating system returns an error, most likely for too many open files.
    pub async fn accept(&self) -> io::Result<super::stream::Stream> {
        match &self.socket {
            TokioSocket::Tcp(socket) => {
                let (stream, _) = socket.accept().await?;
                // Without this, a response of several segments would wait for the client's delayed
                // acknowledgement.
                stream.set_nodelay(true)?;
                Ok(super::stream::Stream::Tcp(stream))
            }
            TokioSocket::Unix(socket) => Ok(super::stream::Stream::Unix(socket.accept().await?.0)),
        }
    }
}
