//! The messages with which causal replicas catch up and compare their keys, and their bytes. A change here needs a new version of the format.
//!
//! A note travels as a [`CausalMessage::Page`] of a view that no engine has.

use super::message::{CausalMessage, CopiedPage, clock, dependencies, put_clock, put_dependencies};
use super::records::{Marks, whole};
use crate::wire::unknown;
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_causal::Dependencies;
use quorate_clock::{Dot, HybridStamp, VectorClock};
use quorate_crdt::{Binary, DecodeError, Input, write_list};
use std::fmt;

/// The view of a page that carries a note.
pub(super) const NOTE: u64 = u64::MAX;

/// See the module's documentation.
pub(super) enum Note {
    /// The receiver lacks some of these writes, although all replicas have confirmed them.
    Forgotten(VectorClock),
    /// The answer to a fetch: the sender has this write, but its log does not.
    NotLogged(Dot),
    /// Asks for the keys of a range, unless they are the same as the sender's.
    AskKeys(KeysQuestion),
    /// The answer.
    Keys(Box<KeysAnswer>),
}

/// A question for the keys of a range.
pub(super) struct KeysQuestion {
    /// Names the copy or the comparison.
    pub id: u64,
    /// All answers with this id must come from one view.
    pub is_copy: bool,
    pub start: Bytes,
    pub end: Option<Bytes>,
    /// The most keys of the answer.
    pub most: u64,
    /// The hash of the sender's keys in the range.
    pub hash: u64,
}

/// The keys from `start` to `rest`.
pub(super) struct KeysAnswer {
    pub id: u64,
    pub start: Bytes,
    /// The start of the next range; `None` after the last one.
    pub rest: Option<Bytes>,
    /// The keys with their encoded contents; `None` if they have the hash of the question.
    pub keys: Option<Vec<(Bytes, Bytes)>>,
    pub source: Source,
}

/// Describes the view that keys come from.
#[derive(Clone)]
pub(super) struct Source {
    pub frontier: VectorClock,
    /// The greatest stamp.
    pub newest: HybridStamp,
    pub marks: Marks,
    /// The dependencies of collected tombstones in other keyspaces.
    pub collected: Dependencies,
}

impl Source {
    pub fn write_to(&self, into: &mut Vec<u8>) {
        put_clock(&self.frontier, into);
        self.newest.write_to(into);
        self.marks.write_to(into);
        put_dependencies(&self.collected, into);
    }

    pub fn read_from(from: &mut Input<'_>) -> Result<Source, DecodeError> {
        let (frontier, newest) = (clock(from)?, HybridStamp::read_from(from)?);
        let (marks, collected) = (Marks::read_from(from)?, dependencies(from)?);
        Ok(Source { frontier, newest, marks, collected })
    }
}

impl Note {
    pub fn encode(&self) -> CausalMessage {
        let mut bytes = Vec::new();
        let into = &mut bytes;
        match self {
            Note::Forgotten(stable) => {
                into.push(1);
                put_clock(stable, into);
            }
            Note::NotLogged(write) => {
                into.push(2);
                (write.node.0, write.counter).write_to(into);
            }
            Note::AskKeys(KeysQuestion { id, is_copy, start, end, most, hash }) => {
                into.push(3);
                ((*id, *is_copy), ((start.clone(), end.clone()), (*most, *hash))).write_to(into);
            }
            Note::Keys(answer) => {
                into.push(4);
                (answer.id, (answer.start.clone(), answer.rest.clone())).write_to(into);
                answer.source.write_to(into);
                answer.keys.iter().for_each(|keys| write_list(keys.iter(), into, Binary::write_to));
            }
        }
        let (start, records) = (bytes.into(), Vec::new());
        CausalMessage::Page(CopiedPage { view: NOTE, start, records, rest: None })
    }

    pub fn decode(page: &CopiedPage) -> Result<Note, DecodeError> {
        whole(&page.start, |from| match from.take(1)?[0] {
            1 => clock(from).map(Note::Forgotten),
            2 => {
                let (node, counter) = Binary::read_from(from)?;
                Ok(Note::NotLogged(Dot { node: NodeId(node), counter }))
            }
            3 => {
                let ((id, is_copy), ((start, end), (most, hash))) = Binary::read_from(from)?;
                Ok(Note::AskKeys(KeysQuestion { id, is_copy, start, end, most, hash }))
            }
            4 => {
                let (id, (start, rest)) = Binary::read_from(from)?;
                let source = Source::read_from(from)?;
                let keys = (from.remaining() > 0).then(|| from.list(<(Bytes, Bytes)>::read_from));
                let keys = keys.transpose()?;
                Ok(Note::Keys(Box::new(KeysAnswer { id, start, rest, keys, source })))
            }
            other => Err(unknown(other, 4)),
        })
    }
}

/// Short, because traces are full of messages.
impl fmt::Debug for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Note::Forgotten(stable) => write!(f, "Forgotten of {stable}"),
            Note::NotLogged(write) => write!(f, "NotLogged {write}"),
            Note::AskKeys(question) => write!(f, "AskKeys from {:?}", question.start),
            Note::Keys(answer) => match &answer.keys {
                Some(keys) => write!(f, "Keys {} at {}", keys.len(), answer.source.frontier),
                None => f.write_str("Keys are the same"),
            },
        }
    }
}
