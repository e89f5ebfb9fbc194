//! What the replicas of a causal keyspace send to each other, and its bytes. A change here needs a new version of the format.

use super::note::{NOTE, Note};
use crate::wire::{complete, unknown};
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_causal::{Dependencies, Update, Version};
use quorate_clock::{Dot, HybridStamp, VectorClock};
use quorate_crdt::{Binary, DecodeError, Input, write_list};
use std::fmt;

/// The first byte of an encoded [`CausalMessage`].
pub(crate) const CAUSAL: u8 = 24;

/// A message between two replicas of a causal keyspace.
#[derive(Clone, PartialEq, Eq)]
pub enum CausalMessage {
    /// Writes that the sender has on disk, each after its past.
    Updates {
        /// The writes.
        updates: Vec<Update>,
        /// What the receiver sends when it has the writes on disk.
        wants: Reply,
    },
    /// What the sender has on disk.
    Frontier(Frontier),
    /// Asks for the writes that the sender lacks.
    Fetch {
        /// The writes that the sender has.
        known: VectorClock,
    },
    /// A joining replica asks for the next records of the receiver's engine.
    AskPage {
        /// The most records.
        most: u64,
        /// The key of the first record; empty for the first page.
        start: Bytes,
    },
    /// The answer to [`CausalMessage::AskPage`]. A page of the view `u64::MAX` is a message about a copy or a comparison instead.
    Page(CopiedPage),
}

/// The reply to [`CausalMessage::Updates`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reply {
    /// No reply.
    Nothing,
    /// The frontier, because a client waits until several replicas have a write.
    Frontier,
    /// Another fetch, because the sender has more writes.
    Fetch,
}

/// What a replica has on disk.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Frontier {
    /// The writes; `None` while the sender has no complete state.
    pub writes: Option<VectorClock>,
    /// The sender leaves the keyspace, and takes no more writes.
    pub is_sealed: bool,
    /// The sender asks for the receiver's frontier in the round with this number.
    pub asks: Option<u64>,
    /// The round that this message answers.
    pub answers: Option<u64>,
}

/// Some records of an engine.
#[derive(Clone, PartialEq, Eq)]
pub struct CopiedPage {
    /// Identifies the view that the records come from: the number of its last journal entry.
    pub view: u64,
    /// The key that was asked for.
    pub start: Bytes,
    /// The keys and values.
    pub records: Vec<(Bytes, Bytes)>,
    /// The key of the next page; `None` after the last page.
    pub rest: Option<Bytes>,
}

/// Short, because traces are full of messages.
impl fmt::Debug for CausalMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CausalMessage::Updates { updates, .. } => {
                f.write_str("Updates")?;
                updates.iter().try_for_each(|it| write!(f, " {} after {}", it.version.dot, it.past))
            }
            CausalMessage::Frontier(Frontier { writes, is_sealed, .. }) => {
                let writes = writes.as_ref().map_or("incomplete".to_owned(), |it| it.to_string());
                write!(f, "Frontier {writes}{}", if *is_sealed { " sealed" } else { "" })
            }
            CausalMessage::Fetch { known } => write!(f, "Fetch after {known}"),
            CausalMessage::AskPage { start, .. } => write!(f, "AskPage from {start:?}"),
            CausalMessage::Page(page) => match (page.view == NOTE).then(|| Note::decode(page)) {
                Some(Ok(note)) => note.fmt(f),
                Some(Err(_)) | None => write!(f, "Page of {} records", page.records.len()),
            },
        }
    }
}

impl CausalMessage {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut bytes = vec![CAUSAL];
        let into = &mut bytes;
        match self {
            CausalMessage::Updates { updates, wants } => {
                into.extend([1, *wants as u8]);
                write_list(updates.iter(), into, put_update);
            }
            CausalMessage::Frontier(Frontier { writes, is_sealed, asks, answers }) => {
                into.push(2);
                (*is_sealed, (*asks, *answers)).write_to(into);
                writes.iter().for_each(|writes| put_clock(writes, into));
            }
            CausalMessage::Fetch { known } => {
                into.push(3);
                put_clock(known, into);
            }
            CausalMessage::AskPage { most, start } => {
                into.push(4);
                (*most, start.clone()).write_to(into);
            }
            CausalMessage::Page(CopiedPage { view, start, records, rest }) => {
                into.push(5);
                (*view, (start.clone(), rest.clone())).write_to(into);
                write_list(records.iter(), into, Binary::write_to);
            }
        }
        bytes
    }

    pub(crate) fn decode(bytes: &Bytes) -> Result<CausalMessage, DecodeError> {
        let from = &mut Input::shared(bytes);
        let message = match from.take(2)?[1] {
            1 => {
                let wants = from.take(1)?[0];
                let replies = [Reply::Nothing, Reply::Frontier, Reply::Fetch];
                let wants = *replies.get(usize::from(wants)).ok_or_else(|| unknown(wants, 2))?;
                CausalMessage::Updates { updates: from.list(update)?, wants }
            }
            2 => {
                let (is_sealed, (asks, answers)) = Binary::read_from(from)?;
                let writes = (from.remaining() > 0).then(|| clock(from)).transpose()?;
                CausalMessage::Frontier(Frontier { writes, is_sealed, asks, answers })
            }
            3 => CausalMessage::Fetch { known: clock(from)? },
            4 => {
                let (most, start) = Binary::read_from(from)?;
                CausalMessage::AskPage { most, start }
            }
            5 => {
                let (view, (start, rest)) = Binary::read_from(from)?;
                let records = from.list(<(Bytes, Bytes)>::read_from)?;
                let page = CopiedPage { view, start, records, rest };
                if view == NOTE {
                    Note::decode(&page)?;
                }
                CausalMessage::Page(page)
            }
            other => return Err(unknown(other, 5)),
        };
        complete(from, message)
    }
}

pub(crate) fn put_clock(clock: &VectorClock, into: &mut Vec<u8>) {
    let dots: Vec<Dot> = clock.newest().collect();
    write_list(dots.into_iter(), into, |dot, into| (dot.node.0, dot.counter).write_to(into));
}

pub(crate) fn clock(from: &mut Input<'_>) -> Result<VectorClock, DecodeError> {
    let entries: Vec<(u64, u64)> = from.list(Binary::read_from)?;
    let is_sorted = entries.is_sorted_by(|one, next| one.0 < next.0);
    if !is_sorted || entries.iter().any(|(_, counter)| *counter == 0) {
        return Err(DecodeError::NotCanonical);
    }
    let mut clock = VectorClock::default();
    entries
        .into_iter()
        .for_each(|(node, counter)| clock.insert(Dot { node: NodeId(node), counter }));
    Ok(clock)
}

pub(crate) fn put_dependencies(dependencies: &Dependencies, into: &mut Vec<u8>) {
    let mut bytes = Vec::new();
    dependencies.write_to(&mut bytes);
    bytes.write_to(into);
}

pub(crate) fn dependencies(from: &mut Input<'_>) -> Result<Dependencies, DecodeError> {
    Dependencies::decode(&Bytes::read_from(from)?).ok_or(DecodeError::NotCanonical)
}

/// The number of the write is left out: its stamp names the actor, and its past has the previous write of that actor.
pub(super) fn put_update(update: &Update, into: &mut Vec<u8>) {
    update.key.write_to(into);
    update.version.stamp.write_to(into);
    put_clock(&update.past, into);
    update.version.value.clone().unwrap_or_default().write_to(into);
}

pub(super) fn update(from: &mut Input<'_>) -> Result<Update, DecodeError> {
    let (key, stamp) = (Bytes::read_from(from)?, HybridStamp::read_from(from)?);
    let (past, value) = (clock(from)?, Some(Bytes::read_from(from)?));
    let counter = past.get(stamp.node).checked_add(1).ok_or(DecodeError::NotCanonical)?;
    let dot = Dot { node: stamp.node, counter };
    Ok(Update { key, version: Version { dot, stamp, value }, past })
}
