//! Requests between members whose responses come back on the same connection. The server uses them to reach shards that this member does not keep.
//!
//! A frame is a number that the caller chooses and the newest cut of the sender, followed by the request or the response. A request is sent once at most.

use super::link::greet;
use super::{GREETING_TIMEOUT, Identity, Peer, PeerStream, malformed};
use crate::cut::Cuts;
use bytes::{BufMut, Bytes, BytesMut};
use quorate_base::NodeId;
use quorate_wire::binary::{get_u64, put_u64};
use quorate_wire::hello::{Answer, Purpose};
use quorate_wire::peer::{MAX_FRAME, get_frame, put_framed};
use std::collections::HashMap;
use std::io;
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::{mpsc, oneshot};

/// The most requests that wait for one connection, and the most that wait for the server.
const QUEUE: usize = 8_192;

/// The most bytes of a request or a response.
pub const MAX_CALL_BYTES: usize = MAX_FRAME - 64;

/// Why a call has no response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CallError {
    /// The other member may have received the request.
    pub was_sent: bool,
    /// The reason, for people.
    pub why: String,
}

/// A frame: the number of a call, and its request or response.
type Frame = (u64, Bytes);
type Outgoing = (Bytes, oneshot::Sender<Result<Bytes, CallError>>);

/// A request of another member.
#[derive(Debug)]
pub struct IncomingCall {
    /// The request.
    pub request: Bytes,
    number: u64,
    responses: mpsc::UnboundedSender<Frame>,
}

impl IncomingCall {
    /// Sends the response, which has at most [`MAX_CALL_BYTES`].
    pub fn respond(self, response: Bytes) {
        // The connection may be closed.
        let _ = self.responses.send((self.number, response));
    }
}

/// The calls of a member in both directions.
pub struct Calls {
    cuts: Arc<Cuts>,
    /// Each thread has its own connection to a member, so that a call wakes no other thread.
    connections: Mutex<HashMap<(NodeId, u64), mpsc::Sender<Outgoing>>>,
    incoming: mpsc::Sender<IncomingCall>,
    receiver: Mutex<Option<mpsc::Receiver<IncomingCall>>>,
}

impl Calls {
    /// No connections yet, on a member with these cuts.
    pub fn new(cuts: Arc<Cuts>) -> Calls {
        let (incoming, receiver) = mpsc::channel(QUEUE);
        Calls {
            cuts,
            connections: Mutex::default(),
            incoming,
            receiver: Mutex::new(Some(receiver)),
        }
    }
}

impl crate::Host {
    /// The requests of other members. Only the first caller gets them.
    pub fn incoming_calls(&self) -> Option<mpsc::Receiver<IncomingCall>> {
        self.member.services.calls.receiver.lock().expect("no holder of this lock panics").take()
    }

    /// Sends a request to another member and waits for the response. The caller must limit the wait.
    ///
    /// # Errors
    /// There is no connection, or it has ended.
    pub async fn call(&self, member: NodeId, request: Bytes) -> Result<Bytes, CallError> {
        let not_sent = |why: &str| CallError { was_sent: false, why: why.to_owned() };
        let connection = self.connection(member).ok_or_else(|| not_sent("it is no member"))?;
        let (sender, response) = oneshot::channel();
        connection.try_send((request, sender)).map_err(|_| not_sent("too many requests wait"))?;
        let ended = || CallError { was_sent: true, why: "the connection has ended".to_owned() };
        response.await.unwrap_or_else(|_| Err(ended()))
    }

    fn connection(&self, member: NodeId) -> Option<mpsc::Sender<Outgoing>> {
        let key = (member, quorate_env::thread_id());
        let mut all = self.member.services.calls.connections.lock().expect("no holder panics");
        if let Some(open) = all.get(&key).filter(|sender| !sender.is_closed()) {
            return Some(open.clone());
        }
        let peer = self.peer(self.members().into_iter().find(|other| other.id == member)?);
        let (sender, requests) = mpsc::channel(QUEUE);
        quorate_env::spawn(connect(
            peer,
            self.member.identity.clone(),
            self.member.services.cuts.clone(),
            requests,
        ));
        all.retain(|_, sender| !sender.is_closed());
        all.insert(key, sender.clone());
        Some(sender)
    }
}

/// Opens a connection, and sends requests over it until it ends.
async fn connect(
    peer: Peer,
    identity: Identity,
    cuts: Arc<Cuts>,
    mut requests: mpsc::Receiver<Outgoing>,
) {
    let greeted = tokio::time::timeout(GREETING_TIMEOUT, greet(&peer, &identity, Purpose::Calls));
    let why = match greeted.await.unwrap_or_else(|elapsed| Err(elapsed.into())) {
        Ok((stream, Answer::Welcome { .. })) => {
            send_requests(stream, &cuts, &mut requests).await.to_string()
        }
        Ok((_, Answer::Refused { why } | Answer::Removed { why })) => why,
        Ok((_, Answer::Cluster { .. })) => "it has answered another question".to_owned(),
        Err(error) => error.to_string(),
    };
    requests.close();
    while let Some((_, caller)) = requests.recv().await {
        // The caller may have given up.
        let _ = caller.send(Err(CallError { was_sent: false, why: why.clone() }));
    }
}

async fn send_requests(
    stream: PeerStream,
    cuts: &Cuts,
    requests: &mut mpsc::Receiver<Outgoing>,
) -> io::Error {
    let (frames, queued) = mpsc::unbounded_channel();
    let waiting = Mutex::new(HashMap::new());
    let waiting = || waiting.lock().expect("no holder of this lock panics");
    let number = async {
        for number in 0.. {
            let Some((request, caller)) = requests.recv().await else { break };
            waiting().insert(number, caller);
            // The receiver lives as long as this loop.
            let _ = frames.send((number, request));
        }
        io::ErrorKind::ConnectionAborted.into()
    };
    let deliver = |(number, response)| {
        waiting().remove(&number).map(|caller| caller.send(Ok(response)));
        std::future::ready(())
    };
    tokio::select! {
        biased;
        error = number => error,
        error = exchange(cuts, stream, BytesMut::new(), queued, deliver) => error,
    }
}

impl Calls {
    /// Passes the requests of a connection to the server, and sends its responses.
    pub async fn answer(&self, stream: PeerStream, buffer: BytesMut) -> io::Error {
        let (responses, queued) = mpsc::unbounded_channel();
        let pass = |(number, request)| {
            let call = IncomingCall { request, number, responses: responses.clone() };
            // Without a server, the caller's time runs out.
            async move { drop(self.incoming.send(call).await) }
        };
        exchange(&self.cuts, stream, buffer, queued, pass).await
    }
}

/// Writes the queued frames and passes the received ones on, until the connection fails.
async fn exchange<F: Future<Output = ()>>(
    cuts: &Cuts,
    stream: PeerStream,
    mut buffer: BytesMut,
    mut queued: mpsc::UnboundedReceiver<Frame>,
    receive: impl Fn(Frame) -> F,
) -> io::Error {
    let (mut reader, mut writer) = tokio::io::split(stream);
    let read = async {
        loop {
            while let Some(mut body) = get_frame(&mut buffer).map_err(malformed)? {
                let number = get_u64(&mut body, "number of a call").map_err(malformed)?;
                cuts.learn(get_u64(&mut body, "number of a cut").map_err(malformed)?);
                receive((number, body)).await;
            }
            buffer.reserve(16 << 10);
            if reader.read_buf(&mut buffer).await? == 0 {
                return Ok::<(), io::Error>(());
            }
        }
    };
    let write = async {
        let mut frames = Vec::new();
        while queued.recv_many(&mut frames, 256).await > 0 {
            let mut out = BytesMut::new();
            for (number, body) in frames.drain(..) {
                put_framed(&mut out, |out| {
                    put_u64(out, number);
                    put_u64(out, cuts.known().for_message());
                    out.put_slice(&body);
                });
            }
            writer.write_all(&out).await?;
            writer.flush().await?;
        }
        Ok(())
    };
    let ended = tokio::select! {
        biased;
        ended = read => ended,
        ended = write => ended,
    };
    ended.err().unwrap_or_else(|| io::ErrorKind::UnexpectedEof.into())
}
