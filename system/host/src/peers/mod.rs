//! Connections to the other members. Each direction has one connection for messages, one for snapshot chunks and one for gossip.
//!
//! Everything here runs on the core's thread: a message gets from the socket to consensus and back without waking
//! another thread.

mod admit;
pub mod calls;
mod discover;
mod known_peers;
mod levels;
mod link;
pub mod set;
mod stream;

pub use admit::admit;
pub use discover::{JoiningMember, discover, members_in_flags};
pub use known_peers::{KnownPeer, KnownPeers};
pub use levels::{COMPARES_KEYSPACES, GOSSIPS, LEVEL, needed};
pub use link::{Link, greet};
pub use stream::{PeerStream, host_of};

use crate::options::PeerTls;

use bytes::BytesMut;
use quorate_base::NodeId;
use quorate_wire::binary::Malformed;
use quorate_wire::hello::{Hello, Purpose};
use quorate_wire::peer::{PROTOCOL, get_frame};
use std::io;
use std::time::Duration;
use tokio::io::AsyncReadExt;

/// How long it may take to connect and to exchange greetings.
pub const GREETING_TIMEOUT: Duration = Duration::from_secs(2);

/// Most bytes of a greeting or its answer, because the other side is still unknown.
const MAX_GREETING: usize = 256 << 10;

/// Sent bytes that are not acknowledged for this long end the connection. A repaired network is then used again within
/// seconds instead of after TCP's own timeout of minutes.
const UNACKNOWLEDGED_TIMEOUT: Duration = Duration::from_secs(3);

/// What this member tells its peers about itself.
#[derive(Clone, Debug)]
pub struct Identity {
    /// The cluster's id.
    pub cluster: u64,
    /// This member's id.
    pub id: NodeId,
    /// Its name.
    pub name: String,
    /// Where its clients reach it.
    pub client_urls: Vec<String>,
    /// Where its peers reach it. Peers that do not know this member yet connect to these URLs.
    pub peer_urls: Vec<String>,
    /// The incarnation of its data directory.
    pub incarnation: u64,
    /// TLS between members.
    pub tls: Option<PeerTls>,
}

impl Identity {
    fn hello(&self, to: NodeId, purpose: Purpose) -> Hello {
        Hello {
            protocol: PROTOCOL,
            release: levels::build(),
            cluster: self.cluster,
            from: self.id,
            to,
            incarnation: self.incarnation,
            purpose,
            name: self.name.clone(),
            client_urls: self.client_urls.clone(),
            peer_urls: self.peer_urls.clone(),
        }
    }
}

/// Another member, and where to connect to it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Peer {
    /// Its id.
    pub id: NodeId,
    /// Its name in the initial configuration.
    pub name: String,
    /// Its addresses as `host:port`, tried in order.
    pub addresses: Vec<String>,
}

pub fn malformed(error: Malformed) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}

/// Reads until a whole frame has arrived. Bytes after it stay in `buffer`.
pub async fn read_frame(
    stream: &mut PeerStream,
    buffer: &mut BytesMut,
) -> io::Result<bytes::Bytes> {
    loop {
        if let Some(body) = get_frame(buffer).map_err(malformed)? {
            return Ok(body);
        }
        if buffer.len() > MAX_GREETING {
            return Err(malformed(Malformed { what: "a greeting of this length" }));
        }
        if stream.read_buf(buffer).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
}

/// The error text for a member that was removed from the cluster.
pub fn removed(name: &str, id: NodeId, cluster: u64) -> String {
    format!(
        "member {name} ({id}) was removed from cluster {cluster:x} and takes no part in it any more: \
         remove its data directory; to bring the machine back, add it as a new member (quorate \
         member add) and start it with an empty directory and --initial-cluster-state existing"
    )
}
