//! Opens the connection to an endpoint: through TCP or a unix socket, with TLS or without.
//!
//! The connection remembers two things that the errors of the gRPC library do not tell ([`Reach`]): whether a request can have
//! left at all, and whether the settings are wrong, so that trying again does not help.

use std::io::{self, IoSlice};
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, ready};

use hyper_util::rt::TokioIo;
use quorate_env::net::Stream;
use quorate_tls::ClientTls;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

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
    /// The number of connections that were ever opened, if none is open now. A request that is sent now cannot leave before
    /// this number rises.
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

/// An open connection.
pub(crate) struct Connection {
    stream: Box<dyn Bytes>,
    reach: Arc<Reach>,
    /// The server has sent something that looks like HTTP/2.
    speaks_http2: bool,
}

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

impl Connection {
    /// Holds a failed write back until the server's last bytes are read. A server that does not speak HTTP/2 says so and closes the
    /// connection, and a write may fail before that. Reading from a broken connection does not wait for long: it ends or fails.
    fn after_write<T>(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        written: io::Result<T>,
    ) -> Poll<io::Result<T>> {
        if written.is_err() && !self.speaks_http2 {
            let mut first = [0];
            // The reason is kept in `reach`; the caller gets the error of the write.
            let _ = ready!(self.as_mut().poll_read(context, &mut ReadBuf::new(&mut first)));
        }
        Poll::Ready(written)
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let read = ready!(Pin::new(&mut self.stream).poll_read(context, buffer));
        if self.speaks_http2 {
            return Poll::Ready(read);
        }
        let mistake = match (&read, buffer.filled().get(before)) {
            // A server that wants another certificate says so after the client's side of the handshake has ended.
            (Err(error), _) if is_permanent(error) => Some(error.to_string()),
            (Err(_), _) | (Ok(()), None) => return Poll::Ready(read),
            (Ok(()), Some(first)) => not_http2(*first).map(str::to_owned),
        };
        self.speaks_http2 = mistake.is_none();
        self.reach.set_mistake(mistake.clone());
        Poll::Ready(match mistake {
            Some(mistake) => Err(io::Error::new(io::ErrorKind::InvalidData, mistake)),
            None => read,
        })
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = ready!(Pin::new(&mut self.stream).poll_write(context, bytes));
        self.after_write(context, written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = ready!(Pin::new(&mut self.stream).poll_write_vectored(context, slices));
        self.after_write(context, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = ready!(Pin::new(&mut self.stream).poll_flush(context));
        self.after_write(context, flushed)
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
        let stream = self.secure(stream).await?;
        self.reach.note_opened();
        Ok(Connection { stream, reach: self.reach, speaks_http2: false })
    }

    async fn secure(&self, stream: Stream) -> io::Result<Box<dyn Bytes>> {
        let Some((tls, host)) = &self.tls else { return Ok(Box::new(stream)) };
        match tls.connect(host, stream).await {
            Ok(stream) => Ok(Box::new(stream)),
            Err(error) => {
                self.reach.set_mistake(is_permanent(&error).then(|| error.to_string()));
                Err(error)
            }
        }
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
        let (connecting, reach) = (self.clone().connect(), self.reach.clone());
        Box::pin(async move {
            let connection = connecting.await;
            reach.note_refusal(&connection);
            Ok(TokioIo::new(connection?))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    fn connection(stream: impl Bytes + 'static) -> Connection {
        Connection { stream: Box::new(stream), reach: Arc::default(), speaks_http2: false }
    }

    #[tokio::test]
    async fn a_server_that_does_not_speak_http2_is_named_by_its_first_byte() {
        for (sent, said) in [
            (&b"\x15\x03\x01\x00\x02\x02\x46"[..], Some("https://")),
            (b"HTTP/1.1 400 Bad Request", Some("gRPC")),
            (b"\0\0\x12\x04\0\0\0\0\0", None),
        ] {
            let (client, mut server) = tokio::io::duplex(64);
            let mut connection = connection(client);
            server.write_all(sent).await.expect("there is room");
            let read = connection.read_u8().await;
            match said {
                Some(word) => {
                    let error = read.expect_err("no HTTP/2").to_string();
                    assert!(error.contains(word), "{error}");
                    assert_eq!(connection.reach.mistake(), Some(error));
                }
                None => {
                    read.expect("HTTP/2");
                    assert_eq!(connection.reach.mistake(), None);
                }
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
            speaks_http2: false,
        });
        assert_eq!(reach.count_if_closed(), Some(1), "it was closed");
    }
}
