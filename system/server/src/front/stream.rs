//! Reads the first bytes of a client in advance to recognize HTTP/2.

use super::authority::{AuthorityFilter, FRAME_HEAD};
use bytes::{Buf, BytesMut};
use quorate_faces::transport::stream::Stream;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};

/// The bytes with which every HTTP/2 connection begins.
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// The version of HTTP that a client uses.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Version {
    /// HTTP/1.0 or 1.1.
    One,
    /// HTTP/2, without an upgrade.
    Two,
}

/// A stream whose first bytes are in a buffer.
pub struct PeekedStream {
    first: BytesMut,
    /// Fills the buffer from the stream, for as long as an HTTP/2 client needs that.
    filter: Option<Box<AuthorityFilter>>,
    stream: Stream,
}

impl PeekedStream {
    /// Reads until the version of HTTP is certain. For HTTP/2 that is the whole preface and the header of the SETTINGS
    /// frame; for HTTP/1 a single byte may be enough.
    ///
    /// # Errors
    /// When the client closes the connection before that.
    pub async fn read(mut stream: Stream) -> io::Result<(PeekedStream, Version)> {
        let mut first = BytesMut::with_capacity(128);
        loop {
            let seen = first.len().min(PREFACE.len());
            if first[..seen] != PREFACE[..seen] {
                return Ok((PeekedStream { first, filter: None, stream }, Version::One));
            }
            if first.len() >= PREFACE.len() + FRAME_HEAD {
                let filter = Some(Box::new(AuthorityFilter::new(first.split_off(PREFACE.len()))));
                return Ok((PeekedStream { first, filter, stream }, Version::Two));
            }
            if stream.read_buf(&mut first).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
    }
}

impl AsyncRead for PeekedStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let PeekedStream { first, filter, stream } = &mut *self;
        while let Some(active) = filter.as_mut().filter(|_| first.is_empty()) {
            if !active.pass(first)? {
                *filter = None;
            } else if first.is_empty() {
                // The caller's buffer holds the bytes only until the filter has copied them.
                let before = buffer.filled().len();
                ready!(Pin::new(&mut *stream).poll_read(context, buffer))?;
                if buffer.filled().len() == before {
                    return Poll::Ready(Ok(()));
                }
                active.input.extend_from_slice(&buffer.filled()[before..]);
                buffer.set_filled(before);
            }
        }
        if self.first.has_remaining() {
            let part = self.first.len().min(buffer.remaining());
            buffer.put_slice(&self.first[..part]);
            self.first.advance(part);
            if self.first.is_empty() {
                self.first = BytesMut::new();
            }
            return Poll::Ready(Ok(()));
        }
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for PeekedStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(context, slices)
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
