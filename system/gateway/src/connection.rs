//! Serves the connection of one client.
//!
//! hyper needs about 25 KiB for a connection of HTTP/1. So a connection that is idle for a moment is *parked*: hyper
//! gives the socket back, and gets it again with the next bytes.

use crate::idle::Ticks;
use crate::pool::{CONNECTION_WINDOW, HEAD_BYTES, STREAM_WINDOW};
use crate::proxy::{self, Peer};
use bytes::{Buf as _, Bytes};
use hyper::server::conn::{http1, http2};
use hyper::service::{HttpService, service_fn};
use hyper_util::rt::{TokioExecutor, TokioIo};
use std::convert::Infallible;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, ReadBuf};
use tokio::time::{Instant, timeout_at};

/// The time for the next head on a connection of HTTP/1.
const HEAD: Duration = Duration::from_secs(75);
/// A connection is parked when no request has begun for this time.
const PARK_AFTER: Duration = Duration::from_millis(100);
/// The most running requests of a connection of HTTP/2.
const STREAMS: u32 = 100;
/// How a connection of HTTP/2 begins.
const PREFACE: &[u8] = b"PRI ";

pub trait Stream: AsyncRead + AsyncWrite + Unpin + Send + 'static {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send + 'static> Stream for T {}

#[derive(Default)]
struct Flags {
    /// hyper has bytes that the client has not taken yet.
    is_blocked: AtomicBool,
    /// The socket ignores hyper's shutdown, because the connection is only parked.
    is_parking: AtomicBool,
}

/// A socket that can outlive hyper's connection.
struct Socket<S> {
    stream: S,
    /// Bytes that were read, and that hyper has not used.
    unread: Bytes,
    flags: Arc<Flags>,
}

impl<S: Stream> Socket<S> {
    /// Waits for more bytes. False at the end of the connection.
    async fn read_more(&mut self) -> bool {
        let mut more = [0; 32];
        let length = self.stream.read(&mut more).await.unwrap_or(0);
        self.unread = [&self.unread, &more[..length]].concat().into();
        length > 0
    }

    fn note<T>(&self, result: Poll<T>) -> Poll<T> {
        self.flags.is_blocked.store(result.is_pending(), Relaxed);
        result
    }
}

pub async fn serve(stream: impl Stream, peer: Arc<Peer>) {
    let mut socket = Socket { stream, unread: Bytes::new(), flags: Arc::default() };
    let (mut closing, mut deadline) = (peer.closing.clone(), Instant::now() + HEAD);
    while Instant::now() < deadline {
        tokio::select! {
            biased;
            read = timeout_at(deadline, socket.read_more()) => if read != Ok(true) { return },
            _ = closing.changed() => return,
        }
        let requests = peer.requests.load(Relaxed);
        if requests == 0 && socket.unread.starts_with(PREFACE) {
            return Box::pin(serve_http2(socket, &peer)).await;
        } else if requests > 0 || !PREFACE.starts_with(&socket.unread) {
            let Some(parked) = Box::pin(serve_http1(socket, &peer, deadline)).await else { return };
            socket = parked;
        }
        if peer.requests.load(Relaxed) > requests {
            deadline = Instant::now() + HEAD;
        }
    }
}

fn service(
    peer: &Arc<Peer>,
) -> impl HttpService<
    hyper::body::Incoming,
    ResBody = crate::body::Download,
    Error = Infallible,
    Future: Send + 'static,
> + Unpin
+ use<> {
    let peer = peer.clone();
    service_fn(move |request| Box::pin(proxy::handle(peer.clone(), request)))
}

async fn serve_http2(socket: Socket<impl Stream>, peer: &Arc<Peer>) {
    let mut builder = http2::Builder::new(TokioExecutor::new());
    builder
        .max_concurrent_streams(STREAMS)
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .max_header_list_size(HEAD_BYTES as u32);
    let mut connection = pin!(builder.serve_connection(TokioIo::new(socket), service(peer)));
    let mut closing = peer.closing.clone();
    tokio::select! {
        biased;
        _ = &mut connection => return,
        _ = closing.changed() => connection.as_mut().graceful_shutdown(),
    }
    let _ = connection.await;
}

/// Returns the socket if the connection is parked. The first request must begin before the deadline.
async fn serve_http1<S: Stream>(
    socket: Socket<S>,
    peer: &Arc<Peer>,
    deadline: Instant,
) -> Option<Socket<S>> {
    let (flags, mut builder) = (socket.flags.clone(), http1::Builder::new());
    builder.preserve_header_case(true).max_buf_size(HEAD_BYTES);
    let mut connection =
        builder.serve_connection(TokioIo::new(socket), service(peer)).with_upgrades();
    let (earlier, mut ticks) = (peer.requests.load(Relaxed), Ticks::new(PARK_AFTER));
    let is_closing = loop {
        let requests = peer.requests.load(Relaxed);
        tokio::select! {
            biased;
            _ = &mut connection => return None,
            () = std::future::poll_fn(|cx| ticks.poll(cx)) => {}
        }
        let is_busy = Arc::strong_count(&peer.running) > 1 || flags.is_blocked.load(Relaxed);
        let is_closing = peer.closing.has_changed().unwrap_or(true);
        let (is_quiet, has_served) =
            (!is_busy && peer.requests.load(Relaxed) == requests, requests > earlier);
        // hyper does not count as idle before its first answer.
        if is_closing || is_quiet && has_served {
            break is_closing;
        } else if is_quiet && Instant::now() > deadline {
            return None;
        }
    };
    // hyper ends an idle connection at once. It first finishes any other, such as one whose upload outlasts its answer.
    Pin::new(&mut connection).graceful_shutdown();
    flags.is_parking.store(!is_closing, Relaxed);
    let ended = std::future::poll_fn(|cx| Poll::Ready(Pin::new(&mut connection).poll(cx))).await;
    flags.is_parking.store(false, Relaxed);
    match ended {
        Poll::Ready(Ok(())) if !is_closing => {
            let parts = connection.into_parts()?;
            let socket = parts.io.into_inner();
            Some(Socket { unread: [parts.read_buf, socket.unread].concat().into(), ..socket })
        }
        Poll::Ready(_) => None,
        Poll::Pending => connection.await.ok().and(None),
    }
}

impl<S: Stream> AsyncRead for Socket<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.unread.is_empty() {
            return Pin::new(&mut self.stream).poll_read(cx, buffer);
        }
        let length = self.unread.len().min(buffer.remaining());
        buffer.put_slice(&self.unread[..length]);
        self.unread.advance(length);
        Poll::Ready(Ok(()))
    }
}

impl<S: Stream> AsyncWrite for Socket<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[io::IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let result = match parts {
            [bytes] => Pin::new(&mut self.stream).poll_write(cx, bytes),
            // One small copy costs less than the kernel's way for several parts.
            [head, body] if head.len() + body.len() <= 2_048 => {
                Pin::new(&mut self.stream).poll_write(cx, &[&**head, body].concat())
            }
            _ => Pin::new(&mut self.stream).poll_write_vectored(cx, parts),
        };
        self.note(result)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let result = Pin::new(&mut self.stream).poll_flush(cx);
        self.note(result)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.flags.is_parking.load(Relaxed) {
            return Poll::Ready(Ok(()));
        }
        let result = Pin::new(&mut self.stream).poll_shutdown(cx);
        self.note(result)
    }
}
