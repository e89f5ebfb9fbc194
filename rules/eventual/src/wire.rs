//! The bytes of states, and of what replicas write to their journals and say to each other. A change here needs a new version of the format.

use crate::Value;
use crate::codec::{decode_version, encode_version};
use bytes::Bytes;
use quorate_base::NodeId;
use quorate_crdt::{Binary, DecodeError, Input, write_list, write_number};
use quorate_quorum::{Difference, HybridStamp, KeyRange, KeyState, Message, Token, Version, Write};

/// The first byte of a state with created versions. Any other state is the bytes of its written version, which begin with 1.
const SEVERAL: u8 = 2;
/// Most writes and messages fit into this size, so their buffer does not grow.
const USUAL_BYTES: usize = 192;

/// The state of a key as bytes. Equal states have equal bytes.
pub fn encode_state(state: &KeyState<Value>) -> Vec<u8> {
    let (written, created) = state.parts();
    if let (Some(written), []) = (written, created) {
        return encode_version(written);
    }
    let mut bytes = vec![SEVERAL, u8::from(written.is_some())];
    let created =
        created.iter().map(|(stamp, value)| Version { stamp: *stamp, value: Some(value.clone()) });
    let versions: Vec<_> = written.cloned().into_iter().chain(created).collect();
    write_list(versions.iter(), &mut bytes, |version, into| {
        put_bytes(&encode_version(version), into);
    });
    bytes
}

/// Reads what [`encode_state`] has written. Texts share the memory of the bytes.
///
/// # Errors
/// [`DecodeError`] says what is wrong with the bytes.
pub fn decode_state(bytes: &Bytes) -> Result<KeyState<Value>, DecodeError> {
    if bytes.first() != Some(&SEVERAL) {
        let version = decode_version(bytes)?;
        return Ok(KeyState::written(version.stamp, version.value));
    }
    let mut from = Input::shared(bytes);
    let is_first_written = from.take(2)?[1];
    let versions: Vec<_> = from.list(|from| decode_version(&Bytes::read_from(from)?))?;
    if is_first_written > 1 || versions.len() <= is_first_written.into() {
        return Err(DecodeError::NotCanonical);
    }
    let mut versions = versions.into_iter();
    let written = if is_first_written == 1 { versions.next() } else { None };
    let created = versions.map(|version| Some((version.stamp, version.value?)));
    let created = created.collect::<Option<_>>().ok_or(DecodeError::NotCanonical)?;
    let state = KeyState::from_parts(written, created).ok_or(DecodeError::NotCanonical)?;
    complete(&from, state)
}

pub(crate) fn put_bytes(bytes: &[u8], into: &mut Vec<u8>) {
    write_number(bytes.len() as u128, into);
    into.extend_from_slice(bytes);
}

pub(crate) fn put_state(state: &KeyState<Value>, into: &mut Vec<u8>) {
    put_bytes(&encode_state(state), into);
}

pub(crate) fn state(from: &mut Input<'_>) -> Result<KeyState<Value>, DecodeError> {
    decode_state(&Bytes::read_from(from)?)
}

fn put_token(token: Token, into: &mut Vec<u8>) {
    into.extend(token.run.0.to_le_bytes());
    token.number.write_to(into);
}

fn fixed(from: &mut Input<'_>) -> Result<u64, DecodeError> {
    from.take(8).map(|bytes| u64::from_le_bytes(bytes.try_into().expect("eight bytes")))
}

fn token(from: &mut Input<'_>) -> Result<Token, DecodeError> {
    Ok(Token { run: NodeId(fixed(from)?), number: u64::read_from(from)? })
}

fn put_node(node: NodeId, into: &mut Vec<u8>) {
    into.extend(node.0.to_le_bytes());
}

pub(crate) fn complete<T>(from: &Input<'_>, read: T) -> Result<T, DecodeError> {
    if from.remaining() == 0 { Ok(read) } else { Err(DecodeError::NotCanonical) }
}

pub(crate) fn unknown(found: u8, last: u8) -> DecodeError {
    DecodeError::OtherType { found: vec![found], expected: (1..=last).collect() }
}

/// A write of a journal as bytes.
pub fn encode_write(write: &Write<Value>) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(USUAL_BYTES);
    let into = &mut bytes;
    match write {
        Write::State(key, state) => {
            into.push(1);
            key.write_to(into);
            put_state(state, into);
        }
        Write::Hint(owner, key, state) => {
            into.push(2);
            put_node(*owner, into);
            key.write_to(into);
            put_state(state, into);
        }
        Write::HintEnded(owner, key) => {
            into.push(3);
            put_node(*owner, into);
            key.write_to(into);
        }
        Write::Floor(stamp) => {
            into.push(4);
            stamp.write_to(into);
        }
        Write::Collected(key) => {
            into.push(5);
            key.write_to(into);
        }
    }
    bytes
}

/// Reads what [`encode_write`] has written.
///
/// # Errors
/// [`DecodeError`] says what is wrong with the bytes.
pub fn decode_write(bytes: &Bytes) -> Result<Write<Value>, DecodeError> {
    let from = &mut Input::shared(bytes);
    let write = match from.take(1)?[0] {
        1 => Write::State(Bytes::read_from(from)?, state(from)?),
        2 => Write::Hint(NodeId(fixed(from)?), Bytes::read_from(from)?, state(from)?),
        3 => Write::HintEnded(NodeId(fixed(from)?), Bytes::read_from(from)?),
        4 => Write::Floor(HybridStamp::read_from(from)?),
        5 => Write::Collected(Bytes::read_from(from)?),
        other => return Err(unknown(other, 5)),
    };
    complete(from, write)
}

fn put_difference(difference: &Difference<Value>, into: &mut Vec<u8>) {
    match difference {
        Difference::None => into.push(0),
        Difference::Parts(parts) => {
            into.push(1);
            write_list(parts.iter(), into, |(key, hash), into| {
                key.write_to(into);
                into.extend(hash.to_le_bytes());
            });
        }
        Difference::States(states) => {
            into.push(2);
            write_list(states.iter(), into, |(key, state), into| {
                key.write_to(into);
                put_state(state, into);
            });
        }
    }
}

/// The kinds of messages begin with 1, and this is the last one.
pub(crate) const LAST_MESSAGE: u8 = 11;

/// A message between replicas as bytes.
pub fn encode_message(message: &Message<Value>) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(USUAL_BYTES);
    let into = &mut bytes;
    let mut head = |kind: u8, token: Token| {
        into.push(kind);
        put_token(token, into);
    };
    match message {
        Message::Store { token, key, state, voucher } => {
            head(1, *token);
            key.write_to(into);
            put_state(state, into);
            into.push(u8::from(voucher.is_some()));
            voucher.iter().for_each(|voucher| put_token(*voucher, into));
        }
        Message::Stored { token, stamp } => {
            head(2, *token);
            stamp.write_to(into);
        }
        Message::Doubt { token, floor, voucher } => {
            head(3, *token);
            floor.write_to(into);
            put_token(*voucher, into);
        }
        Message::Hint { owner, key, state } => {
            into.push(4);
            put_node(*owner, into);
            key.write_to(into);
            put_state(state, into);
        }
        Message::Fetch { token, key } => {
            head(5, *token);
            key.write_to(into);
        }
        Message::Fetched { token, state } => {
            head(6, *token);
            state.iter().for_each(|state| put_state(state, into));
        }
        Message::Bury { token, key, stamp, replica } => {
            head(7, *token);
            key.write_to(into);
            stamp.write_to(into);
            replica.write_to(into);
        }
        Message::Buried { token } => head(8, *token),
        Message::Forget { key, stamp } => {
            into.push(9);
            key.write_to(into);
            stamp.write_to(into);
        }
        Message::Compare { token, range, hash } => {
            head(10, *token);
            range.start.write_to(into);
            range.end.write_to(into);
            into.extend(hash.to_le_bytes());
        }
        Message::Compared { token, difference, voucher } => {
            head(11, *token);
            put_token(*voucher, into);
            put_difference(difference, into);
        }
    }
    bytes
}

/// Reads what [`encode_message`] has written.
///
/// # Errors
/// [`DecodeError`] says what is wrong with the bytes.
pub fn decode_message(bytes: &Bytes) -> Result<Message<Value>, DecodeError> {
    let from = &mut Input::shared(bytes);
    let message = match from.take(1)?[0] {
        1 => {
            let (token_, key, state) = (token(from)?, Bytes::read_from(from)?, state(from)?);
            let voucher = if bool::read_from(from)? { Some(token(from)?) } else { None };
            Message::Store { token: token_, key, state, voucher }
        }
        2 => Message::Stored { token: token(from)?, stamp: HybridStamp::read_from(from)? },
        3 => {
            let (token_, floor) = (token(from)?, HybridStamp::read_from(from)?);
            Message::Doubt { token: token_, floor, voucher: token(from)? }
        }
        4 => {
            let (owner, key) = (NodeId(fixed(from)?), Bytes::read_from(from)?);
            Message::Hint { owner, key, state: state(from)? }
        }
        5 => Message::Fetch { token: token(from)?, key: Bytes::read_from(from)? },
        6 => {
            let token = token(from)?;
            let state = if from.remaining() > 0 { Some(state(from)?) } else { None };
            Message::Fetched { token, state }
        }
        7 => {
            let (token, key) = (token(from)?, Bytes::read_from(from)?);
            let (stamp, replica) = (HybridStamp::read_from(from)?, bool::read_from(from)?);
            Message::Bury { token, key, stamp, replica }
        }
        8 => Message::Buried { token: token(from)? },
        9 => Message::Forget { key: Bytes::read_from(from)?, stamp: HybridStamp::read_from(from)? },
        10 => {
            let (token, start) = (token(from)?, Bytes::read_from(from)?);
            let range = KeyRange { start, end: Option::read_from(from)? };
            Message::Compare { token, range, hash: fixed(from)? }
        }
        11 => {
            let (token_, voucher) = (token(from)?, token(from)?);
            let difference = match from.take(1)?[0] {
                0 => Difference::None,
                1 => Difference::Parts(
                    from.list(|from| Ok((Bytes::read_from(from)?, fixed(from)?)))?,
                ),
                2 => Difference::States(
                    from.list(|from| Ok((Bytes::read_from(from)?, state(from)?)))?,
                ),
                other => return Err(unknown(other, 2)),
            };
            Message::Compared { token: token_, difference, voucher }
        }
        other => return Err(unknown(other, 11)),
    };
    complete(from, message)
}
