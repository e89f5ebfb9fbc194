//! Accepts connections from peers: checks their greetings and passes their messages to the core.

use crate::compare_peers::{self as compare, Responder};
use crate::group::Groups;
use crate::half_open::{HalfOpen, Place};
use crate::inbox::{Inbox, ReadWaiter};
use crate::peers::removed;
use crate::peers::set::{PeerSet, address_of};
use crate::peers::{GREETING_TIMEOUT, Identity, KnownPeer, KnownPeers, malformed, read_frame};
use crate::peers::{PeerStream, host_of};
use crate::replicas;
use crate::stats::Stats;
use bytes::BytesMut;
use quorate_base::{Input, NodeId};
use quorate_env::net::{self, Stream};
use quorate_node::learning::{AnswerPolicy, teaches};
use quorate_node::{Admission, GroupId, IncomingPeer, Message, Request};
use quorate_raft as raft;
use quorate_tls::PeerCertificate;
use quorate_wire::binary::Malformed;
use quorate_wire::hello::{Answer, Hello, Purpose, get_hello, put_answer};
use quorate_wire::peer::{FRAME_HEADER, PROTOCOL, get_frame, get_tagged, put_framed};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::{mpsc, oneshot};
use tracing::{debug, warn};

/// Bytes of the read buffer of a connection. A longer frame grows the buffer.
const READ_BUFFER: usize = 64 << 10;

/// The least free space of the read buffer before a read.
const SMALLEST_READ: usize = 8 << 10;

/// Bytes of the buffer that a greeting is read into.
const GREETING_BUFFER: usize = 4 << 10;

/// Decides which peers may connect, and what they are told.
pub struct Acceptor {
    /// What this member says in its own greetings.
    pub identity: Identity,
    /// The members of the cluster.
    pub peer_set: Rc<PeerSet>,
    /// The remembered incarnations of peers.
    pub known: Arc<KnownPeers>,
    /// The inbox of the core, which takes the peers' messages.
    pub inbox: Arc<Inbox>,
    /// The groups of this member.
    pub groups: Arc<Groups>,
    /// The leaderless keyspaces of this member.
    pub replicas: Arc<replicas::Replicas>,
    /// Its ledgers.
    pub ledgers: Arc<crate::ledger::Ledgers>,
    /// Tells whether this member's disk has space for copies of keyspaces.
    pub full_disks: Arc<crate::full_disks::FullDisks>,
    /// Passes the requests of peers to the server.
    pub calls: Arc<crate::peers::calls::Calls>,
    /// The queue of the task that gossips.
    pub gossip: mpsc::Sender<(NodeId, quorate_swim::Message)>,
    /// The counters of received bytes.
    pub stats: Arc<Stats>,
    /// Answers comparison questions about this member's state.
    pub responder: Responder,
    /// False until this member itself is admitted to the cluster.
    pub is_admitted: Cell<bool>,
    /// Peers with open connections for messages.
    pub active_peers: RefCell<BTreeMap<NodeId, ActivePeer>>,
}

/// A peer with open connections for messages.
#[derive(Default)]
pub struct ActivePeer {
    /// The number of connections; more than one while the peer reconnects.
    connections: usize,
    /// The peer URLs in its greeting.
    peer_urls: Vec<String>,
}

/// Accepts connections from peers until the core ends.
pub async fn serve(listener: net::Acceptor, acceptor: Rc<Acceptor>) {
    let half_open = HalfOpen::new(crate::Descriptors::of_process().greetings);
    loop {
        match listener.accept().await {
            Ok(stream) => {
                let (_, from) = stream.addresses();
                let acceptor = acceptor.clone();
                let place = half_open.enter();
                let number = place.number();
                let task = quorate_env::spawn_local(async move {
                    if let Err(error) = acceptor.handle_connection(stream, place).await {
                        debug!(?from, "peer connection ended: {error}");
                    }
                });
                half_open.tell(number, task.abort_handle());
            }
            Err(error) => {
                // Most likely there are no free descriptors. New connections wait in the socket's queue.
                warn!("cannot accept a peer: {error}");
                tokio::time::sleep(std::time::Duration::from_millis(100)).await;
            }
        }
    }
}

impl Acceptor {
    async fn handle_connection(&self, stream: Stream, place: Place) -> io::Result<()> {
        // The buffer is small until the sender is known, because anybody can open a connection.
        let mut buffer = BytesMut::with_capacity(GREETING_BUFFER);
        let greeting = async {
            let accepted = PeerStream::accept(stream, self.identity.tls.as_ref());
            let (mut stream, certificate) = accepted.await?;
            let body = read_frame(&mut stream, &mut buffer).await?;
            Ok::<_, io::Error>((stream, certificate, body))
        };
        let greeted = tokio::time::timeout(GREETING_TIMEOUT, greeting).await?;
        let (mut stream, certificate, body) = greeted?;
        drop(place);
        let hello = get_hello(body).map_err(malformed)?;
        let answer = match self.certificate_mismatch(&hello, certificate.as_ref()) {
            Some(why) => Answer::Refused { why },
            None => match self.judge(&hello) {
                Answer::Cluster { cluster, .. } => self.list_members(hello.from, cluster).await,
                answer @ (Answer::Welcome { .. }
                | Answer::Refused { .. }
                | Answer::Removed { .. }) => answer,
            },
        };
        let mut out = BytesMut::new();
        put_framed(&mut out, |out| put_answer(out, &answer));
        stream.write_all(&out).await?;
        stream.flush().await?;
        match answer {
            Answer::Refused { why } => {
                warn!(from = %hello.from, release = %hello.release, "refused a peer: {why}");
                Ok(())
            }
            Answer::Removed { why } => {
                warn!(from = %hello.from, release = %hello.release, "refused a peer: {why}");
                Ok(())
            }
            Answer::Cluster { .. } => Ok(()),
            Answer::Welcome { .. } => match hello.purpose {
                Purpose::Probe | Purpose::Learn => Ok(()),
                Purpose::Compare => compare::answer(&self.responder, stream, buffer).await,
                Purpose::Calls => Err(self.calls.answer(stream, buffer).await),
                Purpose::Bulk => self.receive_messages(hello.from, stream, buffer).await,
                Purpose::Replicas => self.receive_for_replicas(hello.from, stream, buffer).await,
                Purpose::Gossip => self.receive_gossip(hello.from, stream, buffer).await,
                Purpose::Messages => {
                    self.peer_connected(&hello);
                    let ended = self.receive_messages(hello.from, stream, buffer).await;
                    self.peer_disconnected(hello.from);
                    ended
                }
            },
        }
    }

    /// Checks that the certificate names the host of one of the sender's peer URLs, and returns the reason if
    /// it does not. A stolen key of one member can therefore not be used to speak as another.
    fn certificate_mismatch(
        &self,
        hello: &Hello,
        certificate: Option<&PeerCertificate>,
    ) -> Option<String> {
        let tls = self.identity.tls.as_ref().filter(|tls| tls.check_names)?;
        let certificate = certificate.filter(|_| tls.server.verifies())?;
        // A joining member that asks for the list of members has no id yet: any valid certificate will do.
        let addresses = self.addresses_of(hello).filter(|_| hello.purpose != Purpose::Learn)?;
        if addresses.iter().any(|address| certificate.is_valid_for(host_of(address))) {
            return None;
        }
        Some(format!(
            "the certificate of {} names none of the hosts of that member's peer URLs ({}): give it \
             a certificate for one of them, or tell the cluster its new URLs (quorate member update)",
            hello.name,
            addresses.join(", ")
        ))
    }

    /// The addresses of the sender of a greeting: those that this member knows, or else those in the greeting.
    /// `None` for a sender that will be refused anyway.
    fn addresses_of(&self, hello: &Hello) -> Option<Vec<String>> {
        let known = self.peer_set.addresses(hello.from);
        known.or_else(|| {
            let urls = hello.peer_urls.iter().map(|url| address_of(url));
            Some(urls.collect::<Vec<_>>()).filter(|urls| !urls.is_empty())
        })
    }

    /// Decides whether the sender of a greeting may connect.
    fn judge(&self, hello: &Hello) -> Answer {
        let refused = |why: String| Answer::Refused { why };
        let me = &self.identity;
        if hello.protocol != PROTOCOL {
            return refused(format!(
                "{} speaks peer protocol {PROTOCOL} (release {}), the other member {} (release \
                 {}): run releases that speak the same version",
                me.name,
                crate::RELEASE,
                hello.protocol,
                hello.release
            ));
        }
        if hello.purpose == Purpose::Learn {
            return match teaches(self.is_admitted.get(), hello.from) {
                AnswerPolicy::Refuse => refused(self.not_admitted_yet()),
                AnswerPolicy::AtOnce | AnswerPolicy::AfterRead => {
                    Answer::Cluster { cluster: me.cluster, members: Vec::new() }
                }
            };
        }
        if hello.cluster != me.cluster {
            return refused(format!(
                "cluster ID mismatch: {} belongs to cluster {:x}, the other member to {:x}. A \
                 member that was added to a running cluster starts with --initial-cluster-state \
                 existing; members of a restored one need the same backup and the same options; \
                 otherwise check --initial-cluster, --initial-cluster-token and --data-dir",
                me.name, me.cluster, hello.cluster
            ));
        }
        if let Some(elsewhere) = self.connected_from_elsewhere(hello) {
            return refused(format!(
                "{} ({}) runs at {elsewhere} already, with a copy of this data directory or of the \
                 whole machine: two processes must never vote as one member; end one, and add its \
                 machine as a new member",
                hello.name, hello.from
            ));
        }
        let (name, peer_urls) = (&hello.name, &hello.peer_urls);
        let visitor = IncomingPeer { from: hello.from, to: hello.to, name, peer_urls };
        match self.peer_set.open(visitor) {
            Admission::Open => {}
            Admission::Removed => {
                return Answer::Removed { why: removed(&hello.name, hello.from, me.cluster) };
            }
            Admission::Mistaken => {
                return refused(format!(
                    "member {} looks for {} at the address of {} ({}): check --initial-cluster",
                    hello.from, hello.to, me.name, me.id
                ));
            }
        }
        let known = self.known.incarnation(hello.from);
        let other = known.filter(|known| *known != hello.incarnation);
        if hello.purpose == Purpose::Probe {
            return self.welcome(other);
        }
        if !self.is_admitted.get() {
            return refused(self.not_admitted_yet());
        }
        let peer = KnownPeer {
            incarnation: hello.incarnation,
            name: hello.name.clone(),
            client_urls: hello.client_urls.clone(),
        };
        match self.known.remember(hello.from, peer) {
            Ok(true) => {
                self.known.note_build(hello.from, &hello.release);
                self.welcome(None)
            }
            Ok(false) => refused(format!(
                "{} took part with another data directory before and would vote twice",
                hello.name
            )),
            Err(error) => refused(format!("{} cannot remember peers: {error}", me.name)),
        }
    }

    fn not_admitted_yet(&self) -> String {
        format!("{} is still asking whether it may take part", self.identity.name)
    }

    /// Answers a joining member that asks for the list of members. See [`teaches`].
    async fn list_members(&self, from: NodeId, cluster: u64) -> Answer {
        let (waiter, turn): (ReadWaiter, _) = oneshot::channel();
        match teaches(self.is_admitted.get(), from) {
            AnswerPolicy::AfterRead => self.inbox.read(GroupId(0), waiter),
            AnswerPolicy::AtOnce => drop(waiter.send(Ok(()))),
            AnswerPolicy::Refuse => return Answer::Refused { why: self.not_admitted_yet() },
        }
        match tokio::time::timeout(GREETING_TIMEOUT, turn).await {
            Ok(Ok(Ok(()))) => {
                let members = self.peer_set.members(&self.responder.members(), &self.known.all());
                Answer::Cluster { cluster, members }
            }
            Ok(Ok(Err(_)) | Err(_)) | Err(_) => {
                let name = &self.identity.name;
                Answer::Refused { why: format!("{name} knows no leader: it may be behind") }
            }
        }
    }

    fn welcome(&self, known: Option<u64>) -> Answer {
        let Identity { incarnation, name, client_urls, .. } = self.identity.clone();
        Answer::Welcome { incarnation, known, name, client_urls }
    }

    /// Returns the peer URLs under which the sender of a greeting is already connected, if they differ from those in
    /// the greeting. A member that moved is accepted as soon as the connections from its old address have ended.
    fn connected_from_elsewhere(&self, hello: &Hello) -> Option<String> {
        let active_peers = self.active_peers.borrow();
        let active = active_peers.get(&hello.from).filter(|active| active.connections > 0)?;
        (active.peer_urls != hello.peer_urls).then(|| active.peer_urls.join(","))
    }

    fn peer_connected(&self, hello: &Hello) {
        let mut active_peers = self.active_peers.borrow_mut();
        let active = active_peers.entry(hello.from).or_default();
        active.connections += 1;
        active.peer_urls.clone_from(&hello.peer_urls);
    }

    /// Tells consensus when the last connection of a peer has ended. If the peer was the leader, this member need
    /// not wait for the election timeout.
    fn peer_disconnected(&self, peer: NodeId) {
        let mut active_peers = self.active_peers.borrow_mut();
        let left = &mut active_peers.get_mut(&peer).expect("counted when it began").connections;
        *left -= 1;
        if *left == 0 {
            for group in self.groups.all() {
                group.request(Request::Raft(raft::Request::Unreachable { peer }));
            }
        }
    }

    /// Passes a peer's gossip to its task until the connection ends. The messages are small, so the buffer of the
    /// greeting is enough.
    async fn receive_gossip(
        &self,
        from: NodeId,
        mut stream: PeerStream,
        mut buffer: BytesMut,
    ) -> io::Result<()> {
        let stats = self.stats.peer(from);
        while !self.peer_set.is_out(from) {
            let body = read_frame(&mut stream, &mut buffer).await?;
            stats.received_bytes.add((FRAME_HEADER + body.len()) as u64);
            let message = quorate_wire::gossip::get_message(body).map_err(malformed)?;
            self.gossip.send((from, message)).await.map_err(io::Error::other)?;
        }
        Ok(())
    }

    /// Passes a peer's messages to the leaderless keyspaces and the ledgers until the connection ends.
    async fn receive_for_replicas(
        &self,
        from: NodeId,
        mut stream: PeerStream,
        mut buffer: BytesMut,
    ) -> io::Result<()> {
        let broken = |_| malformed(Malformed { what: "message of a leaderless keyspace" });
        let stats = self.stats.peer(from);
        loop {
            let mut received = Vec::new();
            while let Some(frame) = get_frame(&mut buffer).map_err(malformed)? {
                received.push(frame);
            }
            let takes_copies = !self.full_disks.is_full(self.identity.id);
            self.ledgers.receive(from, &mut received, takes_copies);
            if !received.is_empty() {
                self.replicas.receive(from, received, takes_copies).map_err(broken)?;
            }
            if self.peer_set.is_out(from) {
                return Ok(());
            }
            if buffer.capacity() - buffer.len() < SMALLEST_READ {
                buffer.reserve(READ_BUFFER);
            }
            let count = stream.read_buf(&mut buffer).await?;
            if count == 0 {
                return Ok(());
            }
            stats.received_bytes.add(count as u64);
        }
    }

    /// Passes a peer's messages to the core until the connection ends.
    async fn receive_messages(
        &self,
        from: NodeId,
        mut stream: PeerStream,
        mut buffer: BytesMut,
    ) -> io::Result<()> {
        let mut received = Vec::new();
        let stats = self.stats.peer(from);
        loop {
            while let Some(body) = get_frame(&mut buffer).map_err(malformed)? {
                let message = get_tagged(body).map_err(malformed)?;
                // The catalogue must reach this member, because it says which keyspaces to remove.
                let is_copy = message.group != GroupId(0)
                    && matches!(message.body, Message::Raft(raft::Message::SnapshotChunk { .. }));
                if !is_copy || !self.full_disks.is_full(self.identity.id) {
                    received.push(Input::Received { from, message });
                }
            }
            if !received.is_empty() {
                self.inbox.deliver(received.drain(..));
            }
            if self.peer_set.is_out(from) {
                // The peer will connect again and then be told that it was removed.
                return Ok(());
            }
            // Log entries in memory keep the buffer that they were read into, so it is filled before another one is
            // allocated.
            if buffer.capacity() - buffer.len() < SMALLEST_READ {
                buffer.reserve(READ_BUFFER);
            }
            let count = stream.read_buf(&mut buffer).await?;
            if count == 0 {
                return Ok(());
            }
            stats.received_bytes.add(count as u64);
        }
    }
}
