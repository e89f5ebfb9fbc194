//! The bytes of serial keys: in the engine, in the journal and on the network. A change here needs a new version of the format.

use super::{SerialAnswer, SerialChange, SerialMessage, SerialOperation, SerialOutcome};
use crate::{Answer, Operation, Value, decode_state, encode_state};
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_crdt::{Binary, DecodeError, Input, write_list};
use quorate_paxos::registers::{Message, OperationId, Register, Write};
use quorate_paxos::{Acceptor, Ballot};
use quorate_quorum::{HybridStamp, KeyState};
use std::collections::BTreeMap;
use std::time::Duration;

/// The first bytes of journal entries. The plain keys have those before.
pub(crate) const PROMISED: u8 = 6;
pub(crate) const ACCEPTED: u8 = 7;
pub(crate) const FLOOR: u8 = 8;
pub(crate) const ERASED: u8 = 9;

/// The first bytes of messages. The plain keys have those before.
const PREPARE: u8 = 12;
const PROMISE: u8 = 13;
const ACCEPT: u8 = 14;
const IS_ACCEPTED: u8 = 15;
const REJECT: u8 = 16;
const ERASE: u8 = 17;
const PROPOSE: u8 = 18;
const PROPOSED: u8 = 19;

fn put_ballot(ballot: Ballot, into: &mut Vec<u8>) {
    ballot.round.write_to(into);
    into.extend(ballot.node.0.to_le_bytes());
    ballot.step.write_to(into);
}

fn ballot(from: &mut Input<'_>) -> Result<Ballot, DecodeError> {
    let round = u64::read_from(from)?;
    let node = from.take(8)?.try_into().expect("eight bytes");
    Ok(Ballot { round, node: NodeId(u64::from_le_bytes(node)), step: u64::read_from(from)? })
}

fn put_value(value: Option<&Value>, into: &mut Vec<u8>) {
    let state = KeyState::written(HybridStamp::default(), value.cloned());
    Bytes::from(encode_state(&state)).write_to(into);
}

fn value(from: &mut Input<'_>) -> Result<Option<Value>, DecodeError> {
    let state = decode_state(&Bytes::read_from(from)?)?;
    Ok(state.parts().0.and_then(|written| written.value.clone()))
}

pub(crate) fn put_answer(answer: &SerialAnswer, into: &mut Vec<u8>) {
    match answer {
        SerialAnswer::Value(value) => {
            into.push(0);
            put_value(value.as_ref(), into);
        }
        SerialAnswer::Answer(answer) => {
            into.push(1);
            Bytes::from(answer.encode()).write_to(into);
        }
        SerialAnswer::Differs => into.push(2),
        SerialAnswer::Forgotten => into.push(3),
    }
}

pub(crate) fn answer(from: &mut Input<'_>) -> Result<SerialAnswer, DecodeError> {
    match from.take(1)?[0] {
        0 => Ok(SerialAnswer::Value(value(from)?)),
        1 => Ok(SerialAnswer::Answer(Answer::decode(&Bytes::read_from(from)?)?)),
        2 => Ok(SerialAnswer::Differs),
        3 => Ok(SerialAnswer::Forgotten),
        other => Err(unknown(other, 0..=3)),
    }
}

fn unknown(found: u8, expected: impl Iterator<Item = u8>) -> DecodeError {
    DecodeError::OtherType { found: vec![found], expected: expected.collect() }
}

fn put_register(register: &Register<SerialChange>, into: &mut Vec<u8>) {
    put_value(register.value(), into);
    register.forgotten().write_to(into);
    write_list(register.applied().iter(), into, |(client, (sequence, answer)), into| {
        into.extend(client.to_le_bytes());
        sequence.write_to(into);
        put_answer(answer, into);
    });
}

fn register(from: &mut Input<'_>) -> Result<Register<SerialChange>, DecodeError> {
    let (value, forgotten) = (value(from)?, u64::read_from(from)?);
    let applied: BTreeMap<_, _> = from.list(|from| {
        let client = from.take(8)?.try_into().expect("eight bytes");
        Ok((u64::from_le_bytes(client), (u64::read_from(from)?, answer(from)?)))
    })?;
    Ok(Register::from_parts(value, applied, forgotten))
}

pub(crate) fn put_operation(operation: &SerialOperation, into: &mut Vec<u8>) {
    let (kind, update) = match operation {
        SerialOperation::Read => (0, None),
        SerialOperation::Update(update) => (1, Some(update)),
        SerialOperation::UpdateIf { operation, .. } => (2, Some(operation)),
        SerialOperation::Once { id, operation } => {
            into.push(3);
            put_id(*id, into);
            return put_operation(operation, into);
        }
    };
    into.push(kind);
    if let SerialOperation::UpdateIf { expected, .. } = operation {
        expected.write_to(into);
    }
    update.iter().for_each(|update| Bytes::from(update.encode()).write_to(into));
}

pub(crate) fn operation(from: &mut Input<'_>) -> Result<SerialOperation, DecodeError> {
    match from.take(1)?[0] {
        3 => {
            let (id, kind) = (operation_id(from)?, from.take(1)?[0]);
            Ok(SerialOperation::Once { id, operation: Box::new(operation_without_id(kind, from)?) })
        }
        kind => operation_without_id(kind, from),
    }
}

fn operation_without_id(kind: u8, from: &mut Input<'_>) -> Result<SerialOperation, DecodeError> {
    let update = |from: &mut Input<'_>| Operation::decode(&Bytes::read_from(from)?);
    match kind {
        0 => Ok(SerialOperation::Read),
        1 => Ok(SerialOperation::Update(update(from)?)),
        2 => {
            let expected = Option::read_from(from)?;
            Ok(SerialOperation::UpdateIf { expected, operation: update(from)? })
        }
        other => Err(unknown(other, 0..=2)),
    }
}

fn put_change(change: &SerialChange, into: &mut Vec<u8>) {
    change.time.write_to(into);
    put_operation(&change.operation, into);
}

fn change(from: &mut Input<'_>) -> Result<SerialChange, DecodeError> {
    Ok(SerialChange { time: Duration::read_from(from)?, operation: operation(from)? })
}

fn put_id(id: OperationId, into: &mut Vec<u8>) {
    into.extend(id.client.to_le_bytes());
    id.sequence.write_to(into);
}

fn operation_id(from: &mut Input<'_>) -> Result<OperationId, DecodeError> {
    let client = from.take(8)?.try_into().expect("eight bytes");
    Ok(OperationId { client: u64::from_le_bytes(client), sequence: u64::read_from(from)? })
}

/// A write of the registers as an entry of the journal: its kind, its key unless it is a floor, and what the engine stores.
pub(crate) fn encode_write(write: &Write<SerialChange>) -> Vec<u8> {
    let mut bytes = Vec::new();
    let into = &mut bytes;
    match write {
        Write::Promised(key, ballot) => {
            into.push(PROMISED);
            key.write_to(into);
            put_ballot(*ballot, into);
        }
        Write::Accepted(key, ballot, register) => {
            into.push(ACCEPTED);
            key.write_to(into);
            put_ballot(*ballot, into);
            put_register(register, into);
        }
        Write::Floor(ballot) => {
            into.push(FLOOR);
            put_ballot(*ballot, into);
        }
        Write::Erased(key) => {
            into.push(ERASED);
            key.write_to(into);
        }
    }
    bytes
}

/// Reads a ballot that the engine has.
pub(crate) fn read_ballot(bytes: &Bytes) -> Result<Ballot, DecodeError> {
    ballot(&mut Input::shared(bytes))
}

/// Reads an acceptor from what the engine has of its promise and of its register.
pub(crate) fn read_acceptor(
    promised: Option<&Bytes>,
    accepted: Option<&Bytes>,
) -> Result<Acceptor<Register<SerialChange>>, DecodeError> {
    let promised = promised.map_or(Ok(Ballot::ZERO), read_ballot)?;
    let accepted = accepted.map(|bytes| {
        let from = &mut Input::shared(bytes);
        Ok::<_, DecodeError>((ballot(from)?, register(from)?))
    });
    Ok(Acceptor::restore(promised, accepted.transpose()?))
}

/// A message as bytes.
pub(crate) fn encode_message(message: &SerialMessage) -> Vec<u8> {
    let mut bytes = Vec::new();
    let into = &mut bytes;
    let mut head = |kind: u8, key: &Bytes, ballot: Ballot| {
        into.push(kind);
        key.write_to(into);
        put_ballot(ballot, into);
    };
    match message {
        SerialMessage::Register(message) => match message {
            Message::Prepare { key, ballot } => head(PREPARE, key, *ballot),
            Message::Promise { key, ballot, accepted } => {
                head(PROMISE, key, *ballot);
                into.push(u8::from(accepted.is_some()));
                if let Some((at, register)) = accepted {
                    put_ballot(*at, into);
                    put_register(register, into);
                }
            }
            Message::Accept { key, ballot, register, erases } => {
                head(ACCEPT, key, *ballot);
                erases.write_to(into);
                put_register(register, into);
            }
            Message::Accepted { key, ballot } => head(IS_ACCEPTED, key, *ballot),
            Message::Reject { key, ballot, promised } => {
                head(REJECT, key, *ballot);
                put_ballot(*promised, into);
            }
            Message::Erase { key, ballot } => head(ERASE, key, *ballot),
        },
        SerialMessage::Propose { key, id, change } => {
            into.push(PROPOSE);
            key.write_to(into);
            put_id(*id, into);
            put_change(change, into);
        }
        SerialMessage::Proposed { id, outcome } => {
            into.push(PROPOSED);
            put_id(*id, into);
            into.push(u8::from(*outcome != SerialOutcome::Unknown));
            if let SerialOutcome::Done(answer) = outcome {
                put_answer(answer, into);
            }
        }
    }
    bytes
}

/// Reads what [`encode_message`] has written.
pub(crate) fn decode_message(bytes: &Bytes) -> Result<SerialMessage, DecodeError> {
    let from = &mut Input::shared(bytes);
    let kind = from.take(1)?[0];
    let message = match kind {
        PREPARE..=ERASE => {
            let (key, at) = (Bytes::read_from(from)?, ballot(from)?);
            SerialMessage::Register(register_message(kind, key, at, from)?)
        }
        PROPOSE => {
            let key = Bytes::read_from(from)?;
            SerialMessage::Propose { key, id: operation_id(from)?, change: change(from)? }
        }
        PROPOSED => {
            let id = operation_id(from)?;
            let outcome = match bool::read_from(from)? {
                true => SerialOutcome::Done(answer(from)?),
                false => SerialOutcome::Unknown,
            };
            SerialMessage::Proposed { id, outcome }
        }
        other => return Err(unknown(other, 1..=PROPOSED)),
    };
    if from.remaining() == 0 { Ok(message) } else { Err(DecodeError::NotCanonical) }
}

fn register_message(
    kind: u8,
    key: Bytes,
    at: Ballot,
    from: &mut Input<'_>,
) -> Result<Message<SerialChange>, DecodeError> {
    Ok(match kind {
        PREPARE => Message::Prepare { key, ballot: at },
        PROMISE => {
            let accepted = match bool::read_from(from)? {
                true => Some((ballot(from)?, register(from)?)),
                false => None,
            };
            Message::Promise { key, ballot: at, accepted }
        }
        ACCEPT => {
            let erases = bool::read_from(from)?;
            Message::Accept { key, ballot: at, register: register(from)?, erases }
        }
        IS_ACCEPTED => Message::Accepted { key, ballot: at },
        REJECT => Message::Reject { key, ballot: at, promised: ballot(from)? },
        _ => Message::Erase { key, ballot: at },
    })
}
