//! Opens the connection to an endpoint: through TCP or a unix socket, with TLS or without.
//!
//! The connection remembers two things that the errors of the gRPC library do not tell ([`Reach`]): whether a request
//! can have left at all, and whether the settings are wrong, so that trying again does not help.

use std::io::{self, IoSlice};
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use hyper_util::rt::TokioIo;
use quorate_env::net::Stream;
use quorate_tls::ClientTls;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};

/// Bytes in both directions, whatever carries them.
pub(crate) trait Bytes: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Bytes for T {}

/// Where an endpoint is.
#[derive(Debug, Clone)]
pub(crate) enum Place {
    /// `host:port`.
    Tcp(String),
    /// A file of this machine.
    Unix(PathBuf),
}

/// Connects to one endpoint.
#[derive(Debug, Clone)]
pub(crate) struct Connector {
    pub(crate) place: Place,
    /// With the host that the certificate must name.
    pub(crate) tls: Option<(ClientTls, String)>,
    /// What is known about the connections to the endpoint.
    pub(crate) reach: Arc<Reach>,
    /// The time limit for a connection. The error of the library's own limit does not say that nothing was sent.
    pub(crate) patience: Duration,
}

/// What is known about the connections to one endpoint.
#[derive(Debug, Default)]
pub(crate) struct Reach {
    /// Connections that were ever opened.
    opened: AtomicU64,
    /// Connections that were closed again.
    closed: AtomicU64,
    mistake: Mutex<Option<String>>,
    was_refused: AtomicBool,
}

impl Reach {
    /// The number of connections that were ever opened, if none is open now. A request that is sent now cannot leave
    /// before this number rises.
    pub(crate) fn count_if_closed(&self) -> Option<u64> {
        // A connection is opened before it is closed, so the second number is read first.
        let closed = self.closed.load(Ordering::SeqCst);
        let opened = self.opened.load(Ordering::SeqCst);
        (opened == closed).then_some(opened)
    }

    /// Why no connection can work with these settings, for instance because only one side speaks TLS; `None` if one has
    /// worked since.
    pub(crate) fn mistake(&self) -> Option<String> {
        self.mistake.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Whether the endpoint has refused the last connection.
    pub(crate) fn was_refused(&self) -> bool {
        self.was_refused.load(Ordering::Relaxed)
    }

    /// Records whether an attempt to connect was refused.
    pub(crate) fn note_refusal<T>(&self, attempt: &io::Result<T>) {
        let kind = attempt.as_ref().err().map(io::Error::kind);
        self.was_refused.store(kind == Some(io::ErrorKind::ConnectionRefused), Ordering::Relaxed);
    }

    /// Records that a connection is open.
    pub(crate) fn note_opened(&self) {
        self.opened.fetch_add(1, Ordering::SeqCst);
    }

    fn set_mistake(&self, mistake: Option<String>) {
        *self.mistake.lock().unwrap_or_else(PoisonError::into_inner) = mistake;
    }
}

/// An open connection, on which the server has answered.
pub(crate) struct Connection {
    stream: Box<dyn Bytes>,
    reach: Arc<Reach>,
    /// The server's first frames, which the HTTP/2 library has not read yet.
    unread: bytes::Bytes,
    /// The bytes of the library's preface that it has not written yet. They are left out, because [`greet`] has sent
    /// them.
    preface: usize,
}

/// The beginning of a client's connection in HTTP/2.
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// A SETTINGS frame that changes nothing, and its acknowledgement.
const NO_SETTINGS: [u8; 9] = [0, 0, 0, 4, 0, 0, 0, 0, 0];
const ACKNOWLEDGED: [u8; 9] = [0, 0, 0, 4, 1, 0, 0, 0, 0];
/// The most bytes that a server may send before the acknowledgement.
const MOST_GREETING_BYTES: usize = 1 << 17;

/// Why the first byte that a server sent cannot be HTTP/2, which begins with the length of a short frame.
fn not_http2(first: u8) -> Option<&'static str> {
    /// The record types of TLS for an alert and for a handshake.
    const TLS: [u8; 2] = [0x15, 0x16];
    match first {
        0 => None,
        _ if TLS.contains(&first) => Some("it speaks TLS: write https:// before the address"),
        _ => Some("it does not speak gRPC: is this the address for clients?"),
    }
}

/// Begins HTTP/2, and waits until the server has acknowledged that. Returns the server's other frames.
///
/// The kernel accepts connections for a member that is frozen or just stopping. A write on such a connection would have
/// an unknown outcome.
async fn greet(stream: &mut dyn Bytes) -> io::Result<Vec<u8>> {
    let invalid = |why| io::Error::new(io::ErrorKind::InvalidData, why);
    // If this fails, the server's last bytes may still tell why.
    let _ = stream.write_all(&[PREFACE, &NO_SETTINGS].concat()).await.and(stream.flush().await);
    let mut frames = Vec::new();
    while frames.len() < MOST_GREETING_BYTES {
        let mut head = [0; 9];
        if stream.read(&mut head[..1]).await? == 0 {
            return Err(io::Error::other("it has closed the connection; does it need https://?"));
        }
        not_http2(head[0]).map_or(Ok(()), |why| Err(invalid(why)))?;
        stream.read_exact(&mut head[1..]).await?;
        if head == ACKNOWLEDGED {
            return Ok(frames);
        }
        frames.extend(head);
        let start = frames.len();
        frames.resize(start + usize::from(u16::from_be_bytes([head[1], head[2]])), 0);
        stream.read_exact(&mut frames[start..]).await?;
    }
    Err(invalid("it does not acknowledge the settings of HTTP/2"))
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.unread.is_empty() {
            return Pin::new(&mut self.stream).poll_read(context, buffer);
        }
        let count = self.unread.len().min(buffer.remaining());
        buffer.put_slice(&self.unread.split_to(count));
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        if self.preface == 0 {
            return Pin::new(&mut self.stream).poll_write(context, bytes);
        }
        let count = self.preface.min(bytes.len());
        self.preface -= count;
        Poll::Ready(Ok(count))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match slices.iter().find(|slice| self.preface > 0 && !slice.is_empty()) {
            Some(slice) => self.poll_write(context, slice),
            None => Pin::new(&mut self.stream).poll_write_vectored(context, slices),
        }
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.reach.closed.fetch_add(1, Ordering::SeqCst);
    }
}

/// Whether a failed handshake will fail again with the same settings: the TLS library reports a certificate that is not
/// accepted, and bytes that are not TLS, as invalid data.
fn is_permanent(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::InvalidData
}

impl Connector {
    async fn connect(self) -> io::Result<Connection> {
        let stream = match &self.place {
            Place::Tcp(address) => Stream::connect(address).await?,
            Place::Unix(path) => Stream::connect_unix(path).await?,
        };
        let (stream, frames) = self.shake_hands(stream).await.inspect_err(|error| {
            self.reach.set_mistake(is_permanent(error).then(|| error.to_string()));
        })?;
        self.reach.set_mistake(None);
        self.reach.note_opened();
        Ok(Connection { stream, reach: self.reach, unread: frames.into(), preface: PREFACE.len() })
    }

    async fn shake_hands(&self, stream: Stream) -> io::Result<(Box<dyn Bytes>, Vec<u8>)> {
        let mut stream: Box<dyn Bytes> = match &self.tls {
            Some((tls, host)) => Box::new(tls.connect(host, stream).await?),
            None => Box::new(stream),
        };
        let frames = greet(&mut *stream).await?;
        Ok((stream, frames))
    }
}

impl tower::Service<http::Uri> for Connector {
    type Response = TokioIo<Connection>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

    fn poll_ready(&mut self, _context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _uri: http::Uri) -> Self::Future {
        let (reach, patience) = (self.reach.clone(), self.patience);
        let connecting = tokio::time::timeout(patience, self.clone().connect());
        Box::pin(async move {
            let late = |_| Err(io::Error::other(format!("no answer within {patience:?}")));
            let connection = connecting.await.unwrap_or_else(late);
            reach.note_refusal(&connection);
            Ok(TokioIo::new(connection?))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_connection_is_open_when_the_server_has_acknowledged_the_settings() {
        let settings = b"\0\0\x06\x04\0\0\0\0\0\0\x04\0\x02\0\0";
        for (sent, expected) in [
            (&b"\x15\x03\x01\x00\x02\x02\x46"[..], Err("https://")),
            (b"HTTP/1.1 400 Bad Request", Err("gRPC")),
            (settings, Err("")),
            (&[&settings[..], &ACKNOWLEDGED].concat(), Ok(settings)),
        ] {
            let (mut client, mut server) = tokio::io::duplex(64);
            server.write_all(sent).await.expect("there is room");
            drop(server);
            match (greet(&mut client).await, expected) {
                (Ok(frames), Ok(expected)) => assert_eq!(frames, expected),
                (Err(error), Err(word)) => {
                    assert!(error.to_string().contains(word), "{error}");
                    assert_eq!(is_permanent(&error), !word.is_empty());
                }
                (greeted, _) => panic!("{greeted:?} after {sent:?}"),
            }
        }
    }

    #[test]
    fn a_request_cannot_leave_before_a_connection_is_opened() {
        let reach = Arc::new(Reach::default());
        assert_eq!(reach.count_if_closed(), Some(0));
        reach.opened.fetch_add(1, Ordering::SeqCst);
        assert_eq!(reach.count_if_closed(), None, "it is open");
        drop(Connection {
            stream: Box::new(tokio::io::empty()),
            reach: reach.clone(),
            unread: bytes::Bytes::new(),
            preface: 0,
        });
        assert_eq!(reach.count_if_closed(), Some(1), "it was closed");
    }
}
