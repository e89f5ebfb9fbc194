//! The bytes of questions between nodes, and of the answers. A change here needs a new version of the format.

use crate::ask::{Ask, Limit, Question, Status, Told};
use crate::causal::{clock, dependencies, put_clock, put_dependencies};
use crate::serial::{answer, operation, put_answer, put_operation};
use crate::wire::{complete, put_state, state, unknown};
use crate::{Answer, Operation, Page};
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_clock::Dot;
use quorate_crdt::{Binary, DecodeError, Input, write_list};
use quorate_quorum::{Refusal, Usage};
use std::time::Duration;

/// The first bytes of these messages.
pub(crate) const ASK: u8 = 20;
pub(crate) const TOLD: u8 = 21;

pub(crate) fn encode_question(question: &Question) -> Vec<u8> {
    let mut bytes = vec![ASK];
    let into = &mut bytes;
    question.id.write_to(into);
    question.key.write_to(into);
    put_ask(&question.ask, into);
    bytes
}

fn put_ask(ask: &Ask, into: &mut Vec<u8>) {
    match ask {
        Ask::Read { answers } => {
            into.push(0);
            (*answers as u64).write_to(into);
        }
        Ask::Update { operation, answers, acks } => {
            into.push(1);
            (*answers as u64).write_to(into);
            (*acks as u64).write_to(into);
            Bytes::from(operation.encode()).write_to(into);
        }
        Ask::Serial(operation) => {
            into.push(2);
            put_operation(operation, into);
        }
        Ask::Scan { most, is_serial } => {
            into.push(3);
            (*most as u64).write_to(into);
            is_serial.write_to(into);
        }
        Ask::Page { end, is_serial, unless } => {
            into.push(4);
            end.write_to(into);
            is_serial.write_to(into);
            unless.write_to(into);
        }
        Ask::Status { begins_sync } => {
            into.push(5);
            begins_sync.write_to(into);
        }
        Ask::InSession { ask, demanded, wait } => {
            into.push(6);
            put_dependencies(demanded, into);
            wait.write_to(into);
            put_ask(ask, into);
        }
        Ask::PageAtCut { cut, end, is_serial } => {
            into.push(7);
            cut.write_to(into);
            end.write_to(into);
            is_serial.write_to(into);
        }
    }
}

pub(crate) fn decode_question(bytes: &Bytes) -> Result<Question, DecodeError> {
    let from = &mut Input::shared(bytes);
    from.take(1)?;
    let (id, key) = (u64::read_from(from)?, Bytes::read_from(from)?);
    let ask = ask(from, true)?;
    complete(from, Question { id, key, ask })
}

fn ask(from: &mut Input<'_>, may_nest: bool) -> Result<Ask, DecodeError> {
    Ok(match from.take(1)?[0] {
        0 => Ask::Read { answers: from.number()? },
        1 => {
            let (answers, acks) = (from.number()?, from.number()?);
            let operation = Operation::decode(&Bytes::read_from(from)?)?;
            Ask::Update { operation, answers, acks }
        }
        2 => Ask::Serial(operation(from)?),
        3 => Ask::Scan { most: from.number()?, is_serial: bool::read_from(from)? },
        4 => Ask::Page {
            end: Option::read_from(from)?,
            is_serial: bool::read_from(from)?,
            unless: Option::read_from(from)?,
        },
        5 => Ask::Status { begins_sync: bool::read_from(from)? },
        6 if may_nest => {
            let (demanded, wait) = (dependencies(from)?, Duration::read_from(from)?);
            Ask::InSession { ask: Box::new(ask(from, false)?), demanded, wait }
        }
        7 => Ask::PageAtCut {
            cut: u64::read_from(from)?,
            end: Option::read_from(from)?,
            is_serial: bool::read_from(from)?,
        },
        other => return Err(unknown(other, 7)),
    })
}

pub(crate) fn encode_answer(id: u64, told: &Told) -> Vec<u8> {
    let mut bytes = vec![TOLD];
    let into = &mut bytes;
    id.write_to(into);
    put_told(told, into);
    bytes
}

fn put_told(told: &Told, into: &mut Vec<u8>) {
    match told {
        Told::State(state) => {
            into.push(0);
            state.iter().for_each(|state| put_state(state, into));
        }
        Told::Answer(answer) => {
            into.push(1);
            Bytes::from(answer.encode()).write_to(into);
        }
        Told::Serial(answer) => {
            into.push(2);
            put_answer(answer, into);
        }
        Told::Keys(keys) => {
            into.push(3);
            write_list(keys.iter(), into, |(key, state), into| {
                key.write_to(into);
                put_state(state, into);
            });
        }
        Told::OtherSort { is_serial } => {
            into.push(4);
            is_serial.write_to(into);
        }
        Told::Refused(refusal) => {
            into.push(5);
            put_refusal(refusal, into);
        }
        Told::Unknown => into.push(6),
        Told::ContinueAt(key) => {
            into.push(7);
            key.write_to(into);
        }
        Told::Page(page) => {
            into.push(8);
            write_list(page.records.iter(), into, Binary::write_to);
            page.rest.write_to(into);
        }
        Told::Status(Status { usage, is_synced, unreachable }) => {
            into.push(9);
            usage.keys.write_to(into);
            usage.bytes.write_to(into);
            is_synced.write_to(into);
            unreachable.map(|node| node.0).write_to(into);
        }
        Told::Moved => into.push(10),
        Told::Full(Limit::Keys(limit)) => {
            into.push(11);
            limit.write_to(into);
        }
        Told::Full(Limit::Bytes(limit)) => {
            into.push(12);
            limit.write_to(into);
        }
        Told::InSession { told, seen, lost } => {
            into.push(13);
            put_dependencies(seen, into);
            put_clock(lost, into);
            put_told(told, into);
        }
        Told::Missing { write, applied } => {
            into.push(14);
            (write.node.0, (write.counter, *applied)).write_to(into);
        }
    }
}

pub(crate) fn decode_answer(bytes: &Bytes) -> Result<(u64, Told), DecodeError> {
    let from = &mut Input::shared(bytes);
    from.take(1)?;
    let id = u64::read_from(from)?;
    let told = told(from, true)?;
    complete(from, (id, told))
}

fn told(from: &mut Input<'_>, may_nest: bool) -> Result<Told, DecodeError> {
    Ok(match from.take(1)?[0] {
        0 if from.remaining() == 0 => Told::State(None),
        0 => Told::State(Some(state(from)?)),
        1 => Told::Answer(Answer::decode(&Bytes::read_from(from)?)?),
        2 => Told::Serial(answer(from)?),
        3 => Told::Keys(from.list(|from| Ok((Bytes::read_from(from)?, state(from)?)))?),
        4 => Told::OtherSort { is_serial: bool::read_from(from)? },
        5 => Told::Refused(refusal(from)?),
        6 => Told::Unknown,
        7 => Told::ContinueAt(Bytes::read_from(from)?),
        8 => Told::Page(Page {
            records: from.list(|from| Ok((Bytes::read_from(from)?, Bytes::read_from(from)?)))?,
            rest: Option::read_from(from)?,
        }),
        9 => Told::Status(Status {
            usage: Usage { keys: u64::read_from(from)?, bytes: u64::read_from(from)? },
            is_synced: bool::read_from(from)?,
            unreachable: Option::read_from(from)?.map(NodeId),
        }),
        10 => Told::Moved,
        11 => Told::Full(Limit::Keys(u64::read_from(from)?)),
        12 => Told::Full(Limit::Bytes(u64::read_from(from)?)),
        13 if may_nest => {
            let (seen, lost) = (dependencies(from)?, clock(from)?);
            Told::InSession { told: Box::new(told(from, false)?), seen, lost }
        }
        14 => {
            let (node, (counter, applied)) = Binary::read_from(from)?;
            Told::Missing { write: Dot { node: NodeId(node), counter }, applied }
        }
        other => return Err(unknown(other, 14)),
    })
}

/// A client can cause only the first one. The others stand for a broken node, so their details are left out.
fn put_refusal(refusal: &Refusal, into: &mut Vec<u8>) {
    let (needed, replicas) = match refusal {
        Refusal::Quorum { needed, replicas } => (*needed as u64, *replicas as u64),
        _ => (0, 0),
    };
    needed.write_to(into);
    replicas.write_to(into);
}

fn refusal(from: &mut Input<'_>) -> Result<Refusal, DecodeError> {
    match (from.number()?, from.number()?) {
        (0, 0) => Ok(Refusal::NoReplica(Vec::<NodeId>::new())),
        (needed, replicas) => Ok(Refusal::Quorum { needed, replicas }),
    }
}
