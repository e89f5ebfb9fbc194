//! A byte stream between two members, with or without TLS.
//!
//! A link writes in the middle of a turn of the core, which must not wait. [`poll_send`] writes as many bytes as the
//! socket takes and says whether some are left. Without TLS that is one system call.

use super::UNACKNOWLEDGED_TIMEOUT;
use crate::options::PeerTls;
use bytes::{Buf, BytesMut};
use quorate_env::net::Stream;
use quorate_tls::{ClientStream, PeerCertificate, ServerStream};
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// A connection between members.
pub enum PeerStream {
    /// Without TLS.
    Plain(Stream),
    /// A connection from a peer.
    Accepted(Box<ServerStream<Stream>>),
    /// A connection to a peer.
    Dialled(Box<ClientStream<Stream>>),
}

impl PeerStream {
    /// Opens a connection to `host:port`.
    ///
    /// # Errors
    /// When the connection or the handshake fails, or the certificate does not name the host.
    pub async fn open(address: &str, tls: Option<&PeerTls>) -> io::Result<PeerStream> {
        let stream = Stream::connect(address).await?;
        stream.give_up_after(UNACKNOWLEDGED_TIMEOUT)?;
        match tls {
            None => Ok(PeerStream::Plain(stream)),
            Some(tls) => {
                let secured = tls.client.connect(host_of(address), stream).await?;
                Ok(PeerStream::Dialled(Box::new(secured)))
            }
        }
    }

    /// Performs the handshake on an accepted connection. Returns the peer's certificate if there is one.
    ///
    /// # Errors
    /// When the handshake fails.
    pub async fn accept(
        stream: Stream,
        tls: Option<&PeerTls>,
    ) -> io::Result<(PeerStream, Option<PeerCertificate>)> {
        stream.give_up_after(UNACKNOWLEDGED_TIMEOUT)?;
        match tls {
            None => Ok((PeerStream::Plain(stream), None)),
            Some(tls) => {
                let (stream, certificate) = tls.server.accept(stream).await?;
                Ok((PeerStream::Accepted(Box::new(stream)), certificate))
            }
        }
    }
}

/// The host of `host:port`.
pub fn host_of(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _)| host)
}

/// Writes `buffer` as far as the socket takes it. Pending when bytes are left.
pub fn poll_send(
    stream: &mut PeerStream,
    buffer: &mut BytesMut,
    context: &mut Context<'_>,
) -> Poll<io::Result<()>> {
    while buffer.has_remaining() {
        match ready!(Pin::new(&mut *stream).poll_write(context, buffer))? {
            0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
            count => buffer.advance(count),
        }
    }
    Pin::new(stream).poll_flush(context)
}

impl AsyncRead for PeerStream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut() {
            PeerStream::Plain(stream) => Pin::new(stream).poll_read(context, buffer),
            PeerStream::Accepted(stream) => Pin::new(stream).poll_read(context, buffer),
            PeerStream::Dialled(stream) => Pin::new(stream).poll_read(context, buffer),
        }
    }
}

impl AsyncWrite for PeerStream {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            PeerStream::Plain(stream) => Pin::new(stream).poll_write(context, bytes),
            PeerStream::Accepted(stream) => Pin::new(stream).poll_write(context, bytes),
            PeerStream::Dialled(stream) => Pin::new(stream).poll_write(context, bytes),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            PeerStream::Plain(stream) => Pin::new(stream).poll_flush(context),
            PeerStream::Accepted(stream) => Pin::new(stream).poll_flush(context),
            PeerStream::Dialled(stream) => Pin::new(stream).poll_flush(context),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            PeerStream::Plain(stream) => Pin::new(stream).poll_shutdown(context),
            PeerStream::Accepted(stream) => Pin::new(stream).poll_shutdown(context),
            PeerStream::Dialled(stream) => Pin::new(stream).poll_shutdown(context),
        }
    }
}
