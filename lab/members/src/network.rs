//! Connections that behave as those of TCP: bytes arrive in order and late, a cut holds them back, and a full window
//! makes the sender wait.
//!
//! Computer `n` has the address `10.0.0.n`. No fault cuts the clients off, so they also reach members that have no
//! quorum.

use crate::recorder::{Recorder, lock};
use quorate_base::NodeId;
use quorate_env::Instant;
use quorate_env::net::{Connecting, Connection, Port};
use quorate_sim::latency::Latency;
use quorate_sim::network::Rates;
use quorate_sim::swarm::Plan;
use quorate_sim::trace::What;
use std::collections::{BTreeMap, VecDeque};
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::mpsc;
use tokio::time::{Sleep, sleep};

/// The port for peers. The trace has the messages of its connections.
pub const PEER_PORT: u16 = 2380;
/// The most unread bytes of one direction.
const WINDOW: usize = 256 << 10;
/// The time until a lost packet is sent again.
const RETRANSMISSION: Duration = Duration::from_millis(200);

pub struct Network {
    recorder: Arc<Recorder>,
    seed: u64,
    latency: Latency,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// A tenth of the lost packets are noticed only by a timeout, and a tenth of the corrupted ones reset their
    /// connections.
    rates: Option<Rates>,
    /// The directions that are cut: by how many faults, and since when.
    cuts: BTreeMap<(u64, u64), (u32, Instant)>,
    /// The computers without power, and since when.
    off: BTreeMap<u64, Instant>,
    /// The factors on the delays of what computers send.
    slow: BTreeMap<u64, u32>,
    ports: BTreeMap<SocketAddr, mpsc::UnboundedSender<End>>,
    /// The directions of the connections. Numbers `2n` and `2n + 1` belong together.
    pipes: BTreeMap<u64, Pipe>,
    connections: u64,
    messages: u64,
}

/// One direction of a connection.
#[derive(Default)]
struct Pipe {
    /// The bytes on their way, each with the time of their arrival and a number for the trace. No bytes stand for the
    /// end.
    packets: VecDeque<(Instant, u64, VecDeque<u8>)>,
    bytes: usize,
    reader: Option<Waker>,
    writer: Option<Waker>,
    has_no_reader: bool,
    /// From this time on the writer knows that the connection is gone.
    reset_at: Option<Instant>,
    /// The silence after which the writer's end gives up.
    patience: Option<Duration>,
}

impl Pipe {
    fn wake(&mut self) {
        self.reader.take().into_iter().chain(self.writer.take()).for_each(Waker::wake);
    }

    fn push(&mut self, at: Instant, number: u64, bytes: &[u8]) {
        self.bytes += bytes.len();
        self.packets.push_back((at, number, bytes.to_vec().into()));
        if self.packets.len() == 1 {
            self.wake();
        }
    }
}

impl State {
    /// Since when nothing gets from one computer to the other.
    fn blocked(&self, from: u64, to: u64) -> Option<Instant> {
        let cut = self.cuts.get(&(from, to)).map(|(_, since)| since);
        cut.into_iter().chain(self.off.get(&from)).chain(self.off.get(&to)).min().copied()
    }

    fn silent(&self, one: u64, other: u64) -> Option<Instant> {
        self.blocked(one, other).into_iter().chain(self.blocked(other, one)).min()
    }

    fn pipe(&mut self, number: u64) -> &mut Pipe {
        self.pipes.get_mut(&number).expect("a pipe lives as long as one of its ends")
    }
}

fn node_of(address: SocketAddr) -> u64 {
    let SocketAddr::V4(address) = address else { return u64::MAX };
    address.ip().octets()[3].into()
}

impl Network {
    pub fn new(plan: &Plan, recorder: Arc<Recorder>) -> Network {
        Network { recorder, seed: !plan.seed, latency: plan.latency, state: Mutex::default() }
    }

    fn change(&self, change: impl FnOnce(&mut State)) {
        let mut state = lock(&self.state);
        change(&mut state);
        state.pipes.values_mut().for_each(Pipe::wake);
    }

    /// The number of writes to connections between members so far.
    pub fn messages(&self) -> u64 {
        lock(&self.state).messages
    }

    /// Begins or ends the random faults.
    pub fn set_rates(&self, rates: Option<Rates>) {
        lock(&self.state).rates = rates;
    }

    /// Cuts directions, or ends one cut of each.
    pub fn cut(&self, directions: &[(u64, u64)], is_cut: bool) {
        self.change(|state| {
            for &(from, to) in directions {
                let (count, _) = state.cuts.entry((from, to)).or_insert((0, Instant::now()));
                *count = if is_cut { *count + 1 } else { *count - 1 };
                let (from, to) = (NodeId(from), NodeId(to));
                match (*count, is_cut) {
                    (0, _) => self.recorder.note(0, What::Mend { from, to }),
                    (1, true) => self.recorder.note(0, What::Cut { from, to }),
                    _ => {}
                }
            }
            state.cuts.retain(|_, (count, _)| *count > 0);
        });
    }

    pub fn set_power(&self, node: u64, is_on: bool) {
        self.change(|state| match is_on {
            true => drop(state.off.remove(&node)),
            false => drop(state.off.insert(node, Instant::now())),
        });
    }

    pub fn set_slowness(&self, node: u64, factor: u32) {
        lock(&self.state).slow.insert(node, factor);
    }

    pub fn listen(&self, address: &str) -> io::Result<Arc<dyn Port>> {
        let (sender, backlog) = mpsc::unbounded_channel();
        lock(&self.state).ports.insert(address.parse().map_err(io::Error::other)?, sender);
        Ok(Arc::new(Backlog(Arc::new(backlog.into()))))
    }

    pub async fn connect(
        self: Arc<Self>,
        node: u64,
        address: String,
    ) -> io::Result<Box<dyn Connection>> {
        let there: SocketAddr = address.parse().map_err(io::Error::other)?;
        let delay = self.latency.draw(&mut self.recorder.dice(self.seed ^ node, Instant::now()));
        sleep(delay).await;
        while lock(&self.state).silent(node, node_of(there)).is_some() {
            sleep(RETRANSMISSION).await;
        }
        let (port, number) = {
            let mut state = lock(&self.state);
            let port = state.ports.get(&there).filter(|port| !port.is_closed()).cloned();
            let (port, number) = (port.ok_or(ErrorKind::ConnectionRefused)?, 2 * state.connections);
            state.connections += 1;
            state.pipes.extend([number, number + 1].map(|number| (number, Pipe::default())));
            (port, number)
        };
        let here = SocketAddr::from(([10, 0, 0, node as u8], 32_768 + (number % 32_768) as u16));
        let end = |out, addresses, life| End {
            network: self.clone(),
            out,
            addresses,
            timer: Box::pin(sleep(Duration::ZERO)),
            life,
        };
        let own = end(number, (here, there), Arc::new(()));
        drop(port.send(end(number + 1, (there, here), own.life.clone())));
        sleep(delay).await;
        Ok(Box::new(own))
    }
}

/// The connections that a port has not accepted yet.
#[derive(Debug)]
struct Backlog(Arc<tokio::sync::Mutex<mpsc::UnboundedReceiver<End>>>);

impl Port for Backlog {
    fn accept(&self) -> Connecting {
        let backlog = self.0.clone();
        Box::pin(async move {
            Ok(Box::new(backlog.lock().await.recv().await.ok_or(ErrorKind::NotConnected)?) as _)
        })
    }
}

/// One end of a connection.
struct End {
    network: Arc<Network>,
    /// The number of the pipe that it writes to.
    out: u64,
    addresses: (SocketAddr, SocketAddr),
    timer: Pin<Box<Sleep>>,
    /// Counts the ends that exist.
    life: Arc<()>,
}

impl End {
    fn nodes(&self) -> (u64, u64) {
        (node_of(self.addresses.0), node_of(self.addresses.1))
    }

    /// When something arrives that is sent now, and whether it resets the connection.
    fn arrival(&self, state: &State) -> (Instant, bool) {
        let (now, network) = (Instant::now(), &self.network);
        let mut dice = network.recorder.dice(network.seed ^ self.out << 32, now);
        let delay =
            network.latency.draw(&mut dice) * state.slow.get(&self.nodes().0).copied().unwrap_or(1);
        let Rates { loss, corrupt, .. } = state.rates.clone().unwrap_or(Rates::NONE);
        let again = if dice.chance(loss / 10) { RETRANSMISSION } else { Duration::ZERO };
        (now + delay + again, dice.chance(corrupt / 10))
    }

    /// Ends the connection at this end at once. The other end learns it later.
    fn abort(&self, state: &mut State, kind: ErrorKind) -> io::Error {
        let (at, _) = self.arrival(state);
        let out = state.pipe(self.out);
        if out.reset_at.is_none_or(|at| at > Instant::now()) {
            out.packets.clear();
            out.push(at, 0, &[]);
            out.reset_at = Some(Instant::now());
        }
        out.wake();
        let incoming = state.pipe(self.out ^ 1);
        incoming.packets.clear();
        incoming.push(Instant::now(), 0, &[]);
        incoming.has_no_reader = true;
        kind.into()
    }

    /// Reads what has arrived. The error is the time at which to look again.
    fn read(
        &self,
        state: &mut State,
        buffer: &mut ReadBuf<'_>,
    ) -> Result<io::Result<()>, Option<Instant>> {
        let ((here, there), now) = (self.nodes(), Instant::now());
        let deadline = state
            .silent(here, there)
            .zip(state.pipe(self.out).patience)
            .map(|(since, patience)| since + patience);
        if deadline.is_some_and(|at| at <= now) {
            return Ok(Err(self.abort(state, ErrorKind::TimedOut)));
        }
        let (is_blocked, before) = (state.blocked(there, here).is_some(), buffer.filled().len());
        let pipe = state.pipe(self.out ^ 1);
        while let Some((at, message, bytes)) =
            pipe.packets.front_mut().filter(|_| !is_blocked || pipe.has_no_reader)
        {
            if *at > now && buffer.filled().len() == before {
                return Err(Some(deadline.map_or(*at, |deadline| deadline.min(*at))));
            }
            if *at > now || bytes.is_empty() || buffer.remaining() == 0 {
                return Ok(Ok(()));
            }
            let count = bytes.len().min(buffer.remaining());
            buffer.put_slice(&bytes.make_contiguous()[..count]);
            bytes.drain(..count);
            pipe.bytes -= count;
            pipe.writer.take().into_iter().for_each(Waker::wake);
            if bytes.is_empty() {
                if *message > 0 {
                    self.network
                        .recorder
                        .note(here, What::Deliver { message: *message, from: NodeId(there) });
                }
                pipe.packets.pop_front();
            }
        }
        if buffer.filled().len() > before { Ok(Ok(())) } else { Err(deadline) }
    }
}

impl Connection for End {
    fn addresses(&self) -> (SocketAddr, SocketAddr) {
        self.addresses
    }

    fn give_up_after(&self, silence: Duration) {
        lock(&self.network.state).pipe(self.out).patience = Some(silence);
    }
}

impl AsyncRead for End {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let mut state = lock(&self.network.state);
        let again = match self.read(&mut state, buffer) {
            Ok(result) => return Poll::Ready(result),
            Err(again) => again,
        };
        state.pipe(self.out ^ 1).reader = Some(context.waker().clone());
        drop(state);
        if let Some(at) = again {
            self.timer.as_mut().reset(at);
            if self.timer.as_mut().poll(context).is_ready() {
                context.waker().wake_by_ref();
            }
        }
        Poll::Pending
    }
}

impl AsyncWrite for End {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let (mut state, (here, there), recorder) =
            (lock(&self.network.state), self.nodes(), &self.network.recorder);
        let ((at, is_reset), is_silent) =
            (self.arrival(&state), state.silent(here, there).is_some());
        if is_reset {
            recorder.count("reset connections", 1);
            return Poll::Ready(Err(self.abort(&mut state, ErrorKind::ConnectionReset)));
        }
        let message = state.messages + 1;
        let pipe = state.pipe(self.out);
        if pipe.reset_at.is_some_and(|at| at <= Instant::now()) {
            return Poll::Ready(Err(ErrorKind::ConnectionReset.into()));
        }
        if pipe.has_no_reader && !is_silent || bytes.is_empty() {
            pipe.reset_at = pipe.reset_at.or(pipe.has_no_reader.then_some(at));
            return Poll::Ready(Ok(bytes.len()));
        }
        if pipe.bytes >= WINDOW {
            pipe.writer = Some(context.waker().clone());
            return Poll::Pending;
        }
        let bytes = &bytes[..bytes.len().min(WINDOW)];
        let is_shown = self.addresses.0.port().min(self.addresses.1.port()) == PEER_PORT
            && recorder.shows(here);
        pipe.push(at, if is_shown { message } else { 0 }, bytes);
        if is_shown {
            state.messages = message;
            recorder.add(
                here,
                What::Send { message, to: NodeId(there) },
                bytes.len() as u64,
                || format!("{} bytes", bytes.len()),
            );
        }
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut state = lock(&self.network.state);
        let (at, _) = self.arrival(&state);
        state.pipe(self.out).push(at, 0, &[]);
        Poll::Ready(Ok(()))
    }
}

impl Drop for End {
    fn drop(&mut self) {
        let mut state = lock(&self.network.state);
        let ((at, _), is_off) = (self.arrival(&state), state.off.contains_key(&self.nodes().0));
        let incoming = state.pipe(self.out ^ 1);
        incoming.has_no_reader = true;
        incoming.wake();
        let out = state.pipe(self.out);
        if is_off {
            out.packets.clear();
        }
        out.push(at, 0, &[]);
        if Arc::strong_count(&self.life) == 1 {
            state.pipes.remove(&self.out);
            state.pipes.remove(&(self.out ^ 1));
        }
    }
}
