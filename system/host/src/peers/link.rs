//! An outgoing connection to a peer: messages gather in a buffer during a turn and are sent with one system call.

use super::stream::{PeerStream, poll_send};
use super::{GREETING_TIMEOUT, Identity, KnownPeer, KnownPeers, Peer, malformed, read_frame};
use crate::fatal::Fatal;
use crate::stats::PeerStats;
use bytes::BytesMut;
use quorate_node::{Message, Tagged};
use quorate_wire::hello::{Answer, Purpose, get_answer, put_hello};
use quorate_wire::peer::{put_frame, put_framed};
use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWriteExt, ReadBuf};
use tokio::sync::Notify;
use tracing::{info, warn};

/// Most bytes that are buffered for a peer that does not read. Further messages are dropped, which every protocol
/// tolerates.
const MAX_BUFFERED: usize = 64 << 20;

/// Least and most time between attempts to connect.
const BACKOFF: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(500));

/// An outgoing connection that reconnects by itself. Any thread may send on it.
pub struct Link {
    peer: Peer,
    purpose: Purpose,
    state: Mutex<State>,
    /// Signalled when the socket did not take the whole buffer, or the connection failed.
    blocked: Notify,
    stats: Arc<PeerStats>,
}

#[derive(Default)]
struct State {
    stream: Option<PeerStream>,
    buffer: BytesMut,
    is_broken: bool,
    /// A task waits until the socket takes more bytes, and then writes them.
    is_waiting: bool,
}

impl Link {
    /// Creates a link without a connection; [`run`](Link::run) connects it.
    pub fn new(peer: Peer, purpose: Purpose, stats: Arc<PeerStats>) -> Arc<Link> {
        Arc::new(Link { peer, purpose, state: Mutex::default(), blocked: Notify::new(), stats })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no holder of this lock panics")
    }

    /// Adds a message to the buffer for the next flush. Without a connection the message is lost, unless the link is
    /// for leaderless keyspaces or gossip: then it waits for the end of the next attempt to connect. Otherwise the
    /// first requests after a start would wait for answers that never come.
    pub fn queue(&self, message: &Tagged<Message>) {
        self.queue_with(|buffer| put_frame(buffer, message));
    }

    /// The same for a frame that `put` appends.
    pub fn queue_with(&self, put: impl FnOnce(&mut BytesMut)) {
        let mut state = self.state();
        let is_kept =
            matches!(self.purpose, Purpose::Replicas | Purpose::Gossip) || state.stream.is_some();
        if is_kept && state.buffer.len() < MAX_BUFFERED {
            put(&mut state.buffer);
        } else {
            self.stats.lost.count();
        }
    }

    /// The number of bytes in the buffer.
    pub fn buffered(&self) -> usize {
        self.state().buffer.len()
    }

    /// Writes the buffer to the socket, as far as the socket takes it.
    pub fn flush(&self) {
        let mut state = self.state();
        // While the socket is full, the waiting task writes. A write here could take its wake-up away.
        if !state.is_waiting
            && !state.buffer.is_empty()
            && self.poll_flush(&mut state, &mut Context::from_waker(Waker::noop())).is_pending()
        {
            self.blocked.notify_one();
        }
    }

    /// Writes until the buffer is empty or the connection fails.
    fn poll_flush(&self, state: &mut State, context: &mut Context<'_>) -> Poll<()> {
        let Some(stream) = state.stream.as_mut() else { return Poll::Ready(()) };
        let before = state.buffer.len();
        let sent = poll_send(stream, &mut state.buffer, context);
        self.stats.sent_bytes.add((before - state.buffer.len()) as u64);
        state.is_waiting = sent.is_pending();
        if let Poll::Ready(Err(_)) = sent {
            state.is_broken = true;
            self.blocked.notify_one();
        }
        sent.map(drop)
    }

    /// Resolves when the peer has closed the connection. Peers send nothing on it after the greeting.
    fn poll_end(&self, context: &mut Context<'_>) -> Poll<()> {
        let mut state = self.state();
        let Some(stream) = state.stream.as_mut() else { return Poll::Ready(()) };
        let mut nothing = [0u8; 64];
        loop {
            let mut nothing = ReadBuf::new(&mut nothing);
            match Pin::new(&mut *stream).poll_read(context, &mut nothing) {
                Poll::Pending => return Poll::Pending,
                Poll::Ready(Ok(())) if !nothing.filled().is_empty() => {}
                Poll::Ready(Ok(()) | Err(_)) => return Poll::Ready(()),
            }
        }
    }

    /// True from a failure until the next connection.
    pub fn has_failed(&self) -> bool {
        self.state().is_broken
    }

    /// True while there is a connection.
    pub fn is_connected(&self) -> bool {
        self.state().stream.is_some()
    }

    /// Connects, and reconnects after every failure, until the core ends.
    pub async fn run(self: Arc<Self>, identity: Identity, known: Arc<KnownPeers>, fatal: Fatal) {
        let mut backoff = BACKOFF.0;
        let mut last_trouble = String::new();
        loop {
            let greeting = greet(&self.peer, &identity, self.purpose);
            let trouble = match tokio::time::timeout(GREETING_TIMEOUT, greeting).await {
                Ok(Ok((_, Answer::Removed { why }))) => return fatal.stop(why),
                Ok(Ok((stream, answer))) => match self.check(answer, &known) {
                    Ok(()) => {
                        info!(peer = %self.peer.name, purpose = ?self.purpose, "connected");
                        (backoff, last_trouble) = (BACKOFF.0, String::new());
                        self.use_connection(stream).await;
                        "the connection ended".to_owned()
                    }
                    Err(why) => why,
                },
                Ok(Err(error)) => error.to_string(),
                Err(_) => "no answer".to_owned(),
            };
            *self.state() = State { is_broken: true, ..State::default() };
            if trouble != last_trouble {
                warn!(peer = %self.peer.name, purpose = ?self.purpose, "not connected: {trouble}");
                last_trouble = trouble;
            }
            tokio::time::sleep(backoff).await;
            backoff = (backoff * 2).min(BACKOFF.1);
        }
    }

    fn check(&self, answer: Answer, known: &KnownPeers) -> Result<(), String> {
        let (incarnation, name, client_urls) = match answer {
            Answer::Refused { why } | Answer::Removed { why } => return Err(why),
            Answer::Cluster { .. } => return Err("an answer to another question".to_owned()),
            Answer::Welcome { incarnation, name, client_urls, .. } => {
                (incarnation, name, client_urls)
            }
        };
        let peer = KnownPeer { incarnation, name, client_urls };
        match known.remember(self.peer.id, peer) {
            Ok(true) => Ok(()),
            Ok(false) => Err(format!("{} has lost its data directory", self.peer.name)),
            Err(error) => Err(format!("cannot remember {}: {error}", self.peer.name)),
        }
    }

    /// Uses a connection until it ends.
    async fn use_connection(&self, stream: PeerStream) {
        {
            let mut state = self.state();
            (state.stream, state.is_broken) = (Some(stream), false);
        }
        self.flush();
        while !self.has_failed() {
            tokio::select! {
                biased;
                () = self.blocked.notified() => if !self.has_failed() {
                    // If the connection ends meanwhile, the write fails.
                    poll_fn(|context| self.poll_flush(&mut self.state(), context)).await;
                },
                () = poll_fn(|context| self.poll_end(context)) => break,
            }
        }
    }
}

/// Opens a connection and sends a greeting. Returns the peer's answer.
pub async fn greet(
    peer: &Peer,
    identity: &Identity,
    purpose: Purpose,
) -> io::Result<(PeerStream, Answer)> {
    let mut last = io::Error::new(io::ErrorKind::InvalidInput, "the peer has no address");
    // An address that does not respond must leave time for the next one.
    let each = GREETING_TIMEOUT / peer.addresses.len().max(1) as u32;
    for address in &peer.addresses {
        let opening = tokio::time::timeout(each, PeerStream::open(address, identity.tls.as_ref()));
        match opening.await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
            Ok(mut stream) => {
                let mut out = BytesMut::new();
                put_framed(&mut out, |out| put_hello(out, &identity.hello(peer.id, purpose)));
                stream.write_all(&out).await?;
                stream.flush().await?;
                let mut buffer = BytesMut::new();
                let body = read_frame(&mut stream, &mut buffer).await?;
                return Ok((stream, get_answer(body).map_err(malformed)?));
            }
            Err(error) => last = io::Error::new(error.kind(), format!("{address}: {error}")),
        }
    }
    Err(last)
}
