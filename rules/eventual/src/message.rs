//! What the nodes of an eventual keyspace exchange with each other and with their hosts.

use crate::ask::{Question, Told};
use crate::causal::{CAUSAL, CausalMessage};
use crate::serial::{self, SerialMessage};
use crate::{Value, ask_wire, wire};
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_crdt::{Binary, DecodeError, Input};
use quorate_quorum::Usage;
use quorate_ring::Layout;
use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

/// The first byte of a message with an epoch other than 0. The epoch and the body follow.
const EPOCH: u8 = 22;
const LAYOUT: u8 = 23;

/// A message between two nodes.
#[derive(Clone, PartialEq, Eq)]
pub struct Message {
    /// The epoch of the sender's layout. A node with another layout does not act on the message.
    pub epoch: u64,
    /// The content.
    pub body: Body,
}

/// The body comes first, because stories select messages by their first word.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} @{}", self.body, self.epoch)
    }
}

/// The content of a [`Message`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Body {
    /// Replication of plain keys.
    Plain(quorate_quorum::Message<Value>),
    /// Replication of serial keys.
    Serial(SerialMessage),
    /// A question for a replica. The network may lose or delay it, but must not deliver it twice.
    Ask(Question),
    /// The answer to a question.
    Told {
        /// The id of the question.
        id: u64,
        /// The answer.
        told: Told,
    },
    /// The sender's layout.
    Layout(Layout),
    /// Replication in a causal keyspace.
    Causal(CausalMessage),
}

impl Message {
    /// The message as bytes.
    pub fn encode(&self) -> Vec<u8> {
        let body = match &self.body {
            Body::Plain(message) => wire::encode_message(message),
            Body::Serial(message) => serial::encode_message(message),
            Body::Causal(message) => message.encode(),
            Body::Ask(question) => ask_wire::encode_question(question),
            Body::Told { id, told } => ask_wire::encode_answer(*id, told),
            Body::Layout(layout) => [vec![LAYOUT], layout.encode()].concat(),
        };
        if self.epoch == 0 {
            return body;
        }
        let mut bytes = Vec::with_capacity(body.len() + 4);
        bytes.push(EPOCH);
        self.epoch.write_to(&mut bytes);
        bytes.extend(body);
        bytes
    }

    /// Reads what [`encode`](Message::encode) has written.
    ///
    /// # Errors
    /// [`DecodeError`] says what is wrong with the bytes.
    pub fn decode(bytes: &Bytes) -> Result<Message, DecodeError> {
        let (mut from, mut epoch) = (Input::shared(bytes), 0);
        if bytes.first() == Some(&EPOCH) {
            from.take(1)?;
            epoch = u64::read_from(&mut from)?;
        }
        let bytes = &bytes.slice(bytes.len() - from.remaining()..);
        let body = match bytes.first() {
            Some(1..=wire::LAST_MESSAGE) => Body::Plain(wire::decode_message(bytes)?),
            Some(&ask_wire::ASK) => Body::Ask(ask_wire::decode_question(bytes)?),
            Some(&ask_wire::TOLD) => {
                let (id, told) = ask_wire::decode_answer(bytes)?;
                Body::Told { id, told }
            }
            Some(&CAUSAL) => Body::Causal(CausalMessage::decode(bytes)?),
            Some(&LAYOUT) => {
                Body::Layout(Layout::decode(&bytes[1..]).ok_or(DecodeError::NotCanonical)?)
            }
            _ => Body::Serial(serial::decode_message(bytes)?),
        };
        Ok(Message { epoch, body })
    }
}

/// A request of the host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Request {
    /// A question for any replica of its key. Exactly one [`Event::Told`] follows. The id must be below 2^63.
    Ask(Question),
    /// A question for the replica on one node.
    AskNode(NodeId, Question),
    /// The catalogue has this layout. The node ignores an older one than it knows.
    Layout(Layout),
    /// The most keys and bytes of the whole keyspace; 0 for no limit.
    Limits(Usage),
    /// The nodes that the failure detector suspects.
    Suspects(BTreeSet<NodeId>),
    /// What the member knows of cuts. The replica pins its state if the cut is new, so the host sends this before any input that came with the number.
    Cuts {
        /// The newest cut.
        newest: u64,
        /// The cuts whose pins must stay.
        held: BTreeSet<u64>,
    },
}

/// News for the host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    /// The answer to a question.
    Told {
        /// The id of the question.
        id: u64,
        /// The answer.
        told: Told,
    },
    /// A causal replica has writes of other replicas on its disk, and shows them.
    Replicated {
        /// The number of writes.
        writes: u64,
        /// The time since the first of them was made, by the clocks of both members.
        lag: Duration,
    },
    /// A node has sent a write whose time is too far ahead. The replica applies it, and it wins over concurrent ones.
    WrongClock {
        /// That node.
        from: NodeId,
        /// The difference of the clocks.
        ahead: Duration,
    },
}
