//! Ends a connection over which nothing passes.

use std::io;
use std::pin::Pin;
use std::sync::Weak;
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::{Instant, Sleep, sleep};

/// The limit is measured in this many steps, so that no read or write needs the clock.
const STEPS: u32 = 8;

/// A periodic timer. Polling it between two ticks costs far less than polling a [`Sleep`].
pub struct Ticks {
    period: Duration,
    timer: Pin<Box<Sleep>>,
    /// The task that the timer wakes.
    waker: Option<Waker>,
}

impl Ticks {
    pub fn new(period: Duration) -> Ticks {
        Ticks { period, timer: Box::pin(sleep(period)), waker: None }
    }

    pub fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        if !self.timer.is_elapsed()
            && self.waker.as_ref().is_some_and(|it| it.will_wake(cx.waker()))
        {
            return Poll::Pending;
        }
        self.waker = Some(cx.waker().clone());
        ready!(Pin::new(&mut tokio::task::unconstrained(&mut self.timer)).poll(cx));
        self.waker = None;
        self.timer.as_mut().reset(Instant::now() + self.period);
        Poll::Ready(())
    }
}

/// A connection that fails when no byte has passed in either direction for a time.
pub struct IdleLimit {
    stream: TcpStream,
    steps: Ticks,
    silent_steps: u32,
    /// The requests that wait for an answer. They have a time limit of their own.
    waiting: Weak<()>,
}

impl IdleLimit {
    pub fn new(stream: TcpStream, limit: Duration, waiting: Weak<()>) -> IdleLimit {
        // Limits the unsent bytes in the kernel. With megabytes there, a client that reads slowly would seem idle.
        #[cfg(target_os = "linux")]
        let _ = socket2::SockRef::from(&stream).set_tcp_notsent_lowat(64 << 10);
        IdleLimit { stream, steps: Ticks::new(limit / STEPS), silent_steps: 0, waiting }
    }

    fn watch<T>(
        &mut self,
        cx: &mut Context<'_>,
        result: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if result.is_ready() {
            self.silent_steps = 0;
            return result;
        }
        while self.steps.poll(cx).is_ready() {
            // One reference belongs to the connection, and each other one to a waiting request.
            if self.waiting.strong_count() > 1 {
                self.silent_steps = 0;
            } else if self.silent_steps >= STEPS {
                return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
            }
            self.silent_steps += 1;
        }
        Poll::Pending
    }
}

impl AsyncRead for IdleLimit {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let result = Pin::new(&mut self.stream).poll_read(cx, buffer);
        self.watch(cx, result)
    }
}

impl AsyncWrite for IdleLimit {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let result = Pin::new(&mut self.stream).poll_write(cx, bytes);
        self.watch(cx, result)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let result = Pin::new(&mut self.stream).poll_write_vectored(cx, parts);
        self.watch(cx, result)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
