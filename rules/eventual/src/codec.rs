//! The bytes of versions, operations and answers. A change here needs a new version of the format.

use crate::siblings::Siblings;
use crate::value::{Content, Field, Fields, Members, Text};
use crate::{Answer, ExpireIf, Expiry, OnlyIf, Operation, Refusal, Rule, Value};
use bytes::Bytes;
use quorate_crdt::{Binary, DecodeError, Input, LwwRegister, PnCounter, write_list};
use quorate_quorum::{HybridStamp, Version};
use std::time::Duration;

/// The version of the format, which is the first byte.
const FORMAT: u8 = 1;

// What follows the stamp of a version.
const DELETED: u8 = 0;
const PLAIN_TEXT: u8 = 1;
const TEXT: u8 = 2;
const SET: u8 = 3;
const HASH: u8 = 4;
const FLAG: u8 = 5;
const SIBLINGS: u8 = 6;

/// The kind of [`Operation::Ruled`].
const RULED: u8 = 18;

/// A version as bytes. Equal versions have equal bytes.
pub(crate) fn encode_version(version: &Version<Value>) -> Vec<u8> {
    let text = last_text(version);
    let mut bytes = Vec::with_capacity(32 + text.len());
    write_head(version, &mut bytes);
    bytes.extend_from_slice(text);
    bytes
}

/// Reads what [`encode_version`] has written. Texts share the memory of the bytes.
pub(crate) fn decode_version(bytes: &Bytes) -> Result<Version<Value>, DecodeError> {
    let (kind, mut from) = begin(bytes)?;
    let stamp = HybridStamp::read_from(&mut from)?;
    let stamp_end = bytes.len() - from.remaining();
    let expiry = match kind {
        DELETED | PLAIN_TEXT => LwwRegister::default(),
        _ => LwwRegister::read_from(&mut from)?,
    };
    let content = match kind {
        DELETED => None,
        PLAIN_TEXT => Some(Content::Text(Text::new(rest(&mut from)?))),
        TEXT => {
            let added = PnCounter::read_from(&mut from)?;
            Some(Content::Text(Text { written: rest(&mut from)?, added }))
        }
        SET => Some(Content::Set(Members::read_from(&mut from)?)),
        HASH => Some(Content::Hash(Fields::read_from(&mut from)?)),
        FLAG => Some(Content::Flag(Binary::read_from(&mut from)?)),
        SIBLINGS => {
            let rule = choice(&Rule::ALL, &mut from)?;
            Some(Content::Siblings(Siblings { rule, register: Binary::read_from(&mut from)? }))
        }
        other => return Err(unknown(other, SIBLINGS)),
    };
    let version = Version { stamp, value: content.map(|content| Value { content, expiry }) };
    let is_canonical = if kind == PLAIN_TEXT {
        // Only a number of the stamp can be written in another way: with zeros at its end.
        !bytes[..stamp_end].windows(2).any(|pair| pair[0] >= 0x80 && pair[1] == 0)
    } else {
        // Finds everything that was written in another way, without a copy of the text.
        let text = last_text(&version);
        let mut head = Vec::with_capacity(bytes.len() - text.len());
        write_head(&version, &mut head);
        bytes.len() == head.len() + text.len() && bytes.starts_with(&head)
    };
    if is_canonical { Ok(version) } else { Err(DecodeError::NotCanonical) }
}

/// Writes a version up to the text at its end.
fn write_head(version: &Version<Value>, into: &mut Vec<u8>) {
    let kind = match version.value.as_ref().map(|value| (&value.content, &value.expiry)) {
        None => DELETED,
        Some((Content::Text(text), expiry)) => {
            let is_plain = *expiry == LwwRegister::default() && text.added == PnCounter::default();
            if is_plain { PLAIN_TEXT } else { TEXT }
        }
        Some((Content::Set(_), _)) => SET,
        Some((Content::Hash(_), _)) => HASH,
        Some((Content::Flag(_), _)) => FLAG,
        Some((Content::Siblings(_), _)) => SIBLINGS,
    };
    into.extend([FORMAT, kind]);
    version.stamp.write_to(into);
    let Some(value) = version.value.as_ref().filter(|_| kind != PLAIN_TEXT) else { return };
    value.expiry.write_to(into);
    match &value.content {
        Content::Text(text) => text.added.write_to(into),
        Content::Set(set) => set.write_to(into),
        Content::Hash(hash) => hash.write_to(into),
        Content::Flag(flag) => flag.write_to(into),
        Content::Siblings(Siblings { rule, register }) => {
            (*rule as u64).write_to(into);
            register.write_to(into);
        }
    }
}

fn last_text(version: &Version<Value>) -> &[u8] {
    match version.value.as_ref().map(|value| &value.content) {
        Some(Content::Text(text)) => &text.written,
        Some(Content::Set(_) | Content::Hash(_) | Content::Flag(_) | Content::Siblings(_))
        | None => &[],
    }
}

impl Binary for Field {
    fn kind(into: &mut Vec<u8>) {
        into.push(128);
    }

    fn write_to(&self, into: &mut Vec<u8>) {
        self.epoch.write_to(into);
        self.written.write_to(into);
        self.added.write_to(into);
    }

    fn read_from(from: &mut Input<'_>) -> Result<Field, DecodeError> {
        let (epoch, written) = (Binary::read_from(from)?, Binary::read_from(from)?);
        Ok(Field { epoch, written, added: Binary::read_from(from)? })
    }
}

const ONLY_IF: [OnlyIf; 3] = [OnlyIf::Always, OnlyIf::Absent, OnlyIf::Present];
const EXPIRE_IF: [ExpireIf; 6] = [
    ExpireIf::Always,
    ExpireIf::Never,
    ExpireIf::Expires,
    ExpireIf::Later,
    ExpireIf::Earlier,
    ExpireIf::ExpiresLater,
];
const REFUSALS: [Refusal; 14] = [
    Refusal::WrongType,
    Refusal::NotAnInteger,
    Refusal::NotADecimal,
    Refusal::FieldNotAnInteger,
    Refusal::FieldNotADecimal,
    Refusal::Overflow,
    Refusal::Infinite,
    Refusal::InfiniteNumber,
    Refusal::TooLong,
    Refusal::TooLarge,
    Refusal::HasSiblings,
    Refusal::TooManySiblings,
    Refusal::RuleNeedsInteger,
    Refusal::RuleNeedsList,
];

impl Operation {
    /// The operation as bytes, for the node that applies it.
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Operation::Put { text, expiry, only_if, returns_old } => {
                let expiry = match expiry {
                    Expiry::Never => (false, None),
                    Expiry::Keep => (true, None),
                    Expiry::At(at) => (false, Some(*at)),
                };
                write(0, &[&expiry, &(*only_if as u64), returns_old, text])
            }
            Operation::Delete => write(1, &[]),
            Operation::Take => write(2, &[]),
            Operation::Append(text) => write(3, &[text]),
            Operation::PutRange { offset, text } => write(4, &[offset, text]),
            Operation::Add(number) => write(5, &[number]),
            Operation::AddDecimal(number) => write(6, &[number]),
            Operation::Expire { at, only_if } => write(7, &[at, &(*only_if as u64)]),
            Operation::Persist => write(8, &[]),
            Operation::GetAndExpire(at) => write(9, &[at]),
            Operation::AddMembers(members) => write(10, &[&List(members)]),
            Operation::RemoveMembers(members) => write(11, &[&List(members)]),
            Operation::PopMembers { count, seed } => write(12, &[count, seed]),
            Operation::PutFields { fields, only_new } => write(13, &[only_new, &List(fields)]),
            Operation::RemoveFields(names) => write(14, &[&List(names)]),
            Operation::AddToField { field, number } => write(15, &[field, number]),
            Operation::AddDecimalToField { field, number } => write(16, &[field, number]),
            Operation::SetFlag(enables) => write(17, &[enables]),
            Operation::Ruled { rule, seen, operation } => {
                write(RULED, &[&(*rule as u64), &seen.as_deref().cloned(), &operation.encode()])
            }
        }
    }

    /// Reads what [`encode`](Operation::encode) has written. Texts share the memory of the bytes.
    ///
    /// # Errors
    /// [`DecodeError`] says what is wrong with the bytes.
    pub fn decode(bytes: &Bytes) -> Result<Operation, DecodeError> {
        let (kind, mut from) = begin(bytes)?;
        let from = &mut from;
        let operation = match kind {
            0 => {
                let expiry = match Binary::read_from(from)? {
                    (false, None) => Expiry::Never,
                    (true, None) => Expiry::Keep,
                    (false, Some(at)) => Expiry::At(at),
                    (true, Some(_)) => return Err(DecodeError::NotCanonical),
                };
                let (only_if, returns_old) = (choice(&ONLY_IF, from)?, bool::read_from(from)?);
                Operation::Put { text: Bytes::read_from(from)?, expiry, only_if, returns_old }
            }
            1 => Operation::Delete,
            2 => Operation::Take,
            3 => Operation::Append(Bytes::read_from(from)?),
            4 => Operation::PutRange { offset: from.number()?, text: Bytes::read_from(from)? },
            5 => Operation::Add(i64::read_from(from)?),
            6 => Operation::AddDecimal(Bytes::read_from(from)?),
            7 => {
                let at = Duration::read_from(from)?;
                Operation::Expire { at, only_if: choice(&EXPIRE_IF, from)? }
            }
            8 => Operation::Persist,
            9 => Operation::GetAndExpire(Option::read_from(from)?),
            10 => Operation::AddMembers(from.list(Bytes::read_from)?),
            11 => Operation::RemoveMembers(from.list(Bytes::read_from)?),
            12 => Operation::PopMembers { count: from.number()?, seed: from.number()? },
            13 => {
                let only_new = bool::read_from(from)?;
                Operation::PutFields { fields: from.list(Binary::read_from)?, only_new }
            }
            14 => Operation::RemoveFields(from.list(Bytes::read_from)?),
            15 => {
                let field = Bytes::read_from(from)?;
                Operation::AddToField { field, number: i64::read_from(from)? }
            }
            16 => {
                let field = Bytes::read_from(from)?;
                Operation::AddDecimalToField { field, number: Bytes::read_from(from)? }
            }
            17 => Operation::SetFlag(bool::read_from(from)?),
            RULED => {
                let (rule, seen) =
                    (choice(&Rule::ALL, from)?, Option::read_from(from)?.map(Box::new));
                let inner = Bytes::read_from(from)?;
                // Without this check, damaged bytes could exhaust the stack.
                if begin(&inner)?.0 == RULED {
                    return Err(DecodeError::NotCanonical);
                }
                Operation::Ruled { rule, seen, operation: Box::new(Operation::decode(&inner)?) }
            }
            other => return Err(unknown(other, RULED)),
        };
        if from.remaining() == 0 { Ok(operation) } else { Err(DecodeError::NotCanonical) }
    }
}

impl Answer {
    /// The answer as bytes, for the node that asked.
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Answer::Done(is_done) => write(0, &[is_done]),
            Answer::Text(text) => write(1, &[text]),
            Answer::Number(number) => write(2, &[number]),
            Answer::Members(members) => write(3, &[&List(members)]),
            Answer::Refused(refusal) => write(4, &[&(*refusal as u64)]),
        }
    }

    /// Reads what [`encode`](Answer::encode) has written. Texts share the memory of the bytes.
    ///
    /// # Errors
    /// [`DecodeError`] says what is wrong with the bytes.
    pub fn decode(bytes: &Bytes) -> Result<Answer, DecodeError> {
        let (kind, mut from) = begin(bytes)?;
        let answer = match kind {
            0 => Answer::Done(bool::read_from(&mut from)?),
            1 => Answer::Text(Option::read_from(&mut from)?),
            2 => Answer::Number(i64::read_from(&mut from)?),
            3 => Answer::Members(from.list(Bytes::read_from)?),
            4 => Answer::Refused(choice(&REFUSALS, &mut from)?),
            other => return Err(unknown(other, 4)),
        };
        if from.remaining() == 0 { Ok(answer) } else { Err(DecodeError::NotCanonical) }
    }
}

/// A part of an operation or an answer.
trait Part {
    fn append(&self, into: &mut Vec<u8>);
}

impl<T: Binary> Part for T {
    fn append(&self, into: &mut Vec<u8>) {
        self.write_to(into);
    }
}

struct List<'a, T>(&'a [T]);

impl<T: Binary> Part for List<'_, T> {
    fn append(&self, into: &mut Vec<u8>) {
        write_list(self.0.iter(), into, T::write_to);
    }
}

fn write(kind: u8, parts: &[&dyn Part]) -> Vec<u8> {
    let mut bytes = vec![FORMAT, kind];
    parts.iter().for_each(|part| part.append(&mut bytes));
    bytes
}

/// Reads the first two bytes.
fn begin(bytes: &Bytes) -> Result<(u8, Input<'_>), DecodeError> {
    let mut from = Input::shared(bytes);
    match from.take(2)? {
        [FORMAT, kind] => Ok((*kind, from)),
        other => Err(DecodeError::UnknownFormat { found: other[0] }),
    }
}

fn rest(from: &mut Input<'_>) -> Result<Bytes, DecodeError> {
    from.take_bytes(from.remaining())
}

/// One of the values of a type without fields, which is written as its place in the list.
fn choice<T: Copy>(all: &[T], from: &mut Input<'_>) -> Result<T, DecodeError> {
    all.get(from.number::<usize>()?).copied().ok_or(DecodeError::TooGreat)
}

fn unknown(found: u8, last: u8) -> DecodeError {
    DecodeError::OtherType { found: vec![found], expected: (0..=last).collect() }
}
