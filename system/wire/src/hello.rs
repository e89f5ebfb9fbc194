//! The greeting between two members: they identify each other, and the acceptor decides whether the connection may stay.
//!
//! Before any message counts, both sides know the other's cluster, member id and *incarnation* (the id of its data
//! directory). The acceptor writes a peer's incarnation to disk before it accepts the peer. If a member returns with an
//! empty directory, every quorum that it was part of recognizes that, and the member cannot vote a second time
//! (docs/internals/traps.md B29).

use crate::binary::{Malformed, Read, finish, get_bool, get_bytes, get_text, get_u8, get_u64};
use crate::binary::{put_bytes, put_u64};
use crate::member::{get_members, get_texts, put_members, put_texts};
use bytes::{BufMut, Bytes, BytesMut};
use quorate_base::NodeId;
use quorate_store::Member;

/// The purpose of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Purpose {
    /// Consensus and forwarding.
    Messages,
    /// Snapshot chunks, which must not delay heartbeats.
    Bulk,
    /// Asks whether the acceptor remembers this member. No messages follow.
    Probe,
    /// Asks for the acceptor's cluster and its members. A member that was just added knows no ids, so `cluster`, `from` and
    /// `to` are zero. No messages follow.
    Learn,
    /// One question about the acceptor's state, see [`crate::compare`].
    Compare,
    /// Replicas of leaderless keyspaces.
    Replicas,
    /// Failure detection, see [`crate::gossip`].
    Gossip,
    /// Requests to shards, and their responses on the same connection.
    Calls,
}

/// The first frame of a connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Hello {
    /// The version of the peer protocol.
    pub protocol: u32,
    /// The release, for error texts.
    pub release: String,
    /// The cluster's id.
    pub cluster: u64,
    /// The member that opens the connection.
    pub from: NodeId,
    /// The member that it wants to reach.
    pub to: NodeId,
    /// The incarnation of the sender's data directory.
    pub incarnation: u64,
    /// The purpose of the connection.
    pub purpose: Purpose,
    /// The sender's name.
    pub name: String,
    /// Where clients reach the sender.
    pub client_urls: Vec<String>,
    /// Where peers reach the sender. The acceptor may not know a new member yet, and must be able to connect to it. Empty in
    /// greetings of releases that cannot change members.
    pub peer_urls: Vec<String>,
}

/// The answer to a [`Hello`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Answer {
    /// The connection is accepted. `known` tells a probe that the acceptor remembers another incarnation.
    Welcome { incarnation: u64, known: Option<u64>, name: String, client_urls: Vec<String> },
    /// The connection is refused; the text says why and what to do.
    Refused { why: String },
    /// The answer to [`Purpose::Learn`]: the cluster and its members.
    Cluster { cluster: u64, members: Vec<Member> },
    /// The sender was removed from the cluster, and is refused for ever.
    Removed { why: String },
}

/// Writes a hello as the body of a frame. In every release the protocol version comes first.
pub fn put_hello(out: &mut BytesMut, hello: &Hello) {
    out.put_slice(b"quorate!");
    put_u64(out, u64::from(hello.protocol));
    put_bytes(out, hello.release.as_bytes());
    [hello.cluster, hello.from.0, hello.to.0, hello.incarnation]
        .into_iter()
        .for_each(|number| put_u64(out, number));
    out.put_u8(match hello.purpose {
        Purpose::Messages => 0,
        Purpose::Bulk => 1,
        Purpose::Probe => 2,
        Purpose::Learn => 3,
        Purpose::Compare => 4,
        Purpose::Replicas => 5,
        Purpose::Gossip => 6,
        Purpose::Calls => 7,
    });
    put_bytes(out, hello.name.as_bytes());
    put_texts(out, &hello.client_urls);
    if !hello.peer_urls.is_empty() {
        put_texts(out, &hello.peer_urls);
    }
}

/// Reads a hello. If the protocol version is another one, only `protocol` and `release` are read, which is enough to
/// refuse the sender with a useful text.
pub fn get_hello(mut input: Bytes) -> Read<Hello> {
    if input.len() < 8 || input.split_to(8) != b"quorate!"[..] {
        return Err(Malformed { what: "hello: not a Quorate member" });
    }
    let protocol = get_u64(&mut input, "protocol version")? as u32;
    let release = get_text(&mut input, "release")?;
    let mut hello = Hello {
        protocol,
        release,
        cluster: 0,
        from: NodeId(0),
        to: NodeId(0),
        incarnation: 0,
        purpose: Purpose::Probe,
        name: String::new(),
        client_urls: Vec::new(),
        peer_urls: Vec::new(),
    };
    if protocol != crate::peer::PROTOCOL {
        return Ok(hello);
    }
    hello.cluster = get_u64(&mut input, "cluster id")?;
    hello.from = NodeId(get_u64(&mut input, "member id")?);
    hello.to = NodeId(get_u64(&mut input, "member id")?);
    hello.incarnation = get_u64(&mut input, "incarnation")?;
    hello.purpose = match get_u8(&mut input, "purpose")? {
        0 => Purpose::Messages,
        1 => Purpose::Bulk,
        2 => Purpose::Probe,
        3 => Purpose::Learn,
        4 => Purpose::Compare,
        5 => Purpose::Replicas,
        6 => Purpose::Gossip,
        7 => Purpose::Calls,
        _ => return Err(Malformed { what: "purpose" }),
    };
    hello.name = get_text(&mut input, "member name")?;
    hello.client_urls = get_texts(&mut input, "client urls")?;
    if !input.is_empty() {
        hello.peer_urls = get_texts(&mut input, "peer urls")?;
    }
    finish(&input, "hello: bytes after its end")?;
    Ok(hello)
}

/// Writes an answer as the body of a frame.
pub fn put_answer(out: &mut BytesMut, answer: &Answer) {
    match answer {
        Answer::Welcome { incarnation, known, name, client_urls } => {
            out.put_u8(1);
            put_u64(out, *incarnation);
            out.put_u8(u8::from(known.is_some()));
            put_u64(out, known.unwrap_or(0));
            put_bytes(out, name.as_bytes());
            put_texts(out, client_urls);
        }
        Answer::Refused { why } => {
            out.put_u8(0);
            put_bytes(out, why.as_bytes());
        }
        Answer::Cluster { cluster, members } => {
            out.put_u8(2);
            put_u64(out, *cluster);
            put_members(out, members);
        }
        Answer::Removed { why } => {
            out.put_u8(3);
            put_bytes(out, why.as_bytes());
        }
    }
}

/// Reads an answer.
pub fn get_answer(mut input: Bytes) -> Read<Answer> {
    let kind = get_u8(&mut input, "answer")?;
    if kind == 2 {
        let cluster = get_u64(&mut input, "cluster id")?;
        return Ok(Answer::Cluster { cluster, members: get_members(&mut input)? });
    }
    if kind != 1 {
        let why = String::from_utf8_lossy(&get_bytes(&mut input, "reason")?).into_owned();
        return match kind {
            0 => Ok(Answer::Refused { why }),
            3 => Ok(Answer::Removed { why }),
            _ => Err(Malformed { what: "answer" }),
        };
    }
    let incarnation = get_u64(&mut input, "incarnation")?;
    let is_known = get_bool(&mut input, "known")?;
    let known = get_u64(&mut input, "known incarnation")?;
    let name = get_text(&mut input, "member name")?;
    let client_urls = get_texts(&mut input, "client urls")?;
    Ok(Answer::Welcome { incarnation, known: is_known.then_some(known), name, client_urls })
}
