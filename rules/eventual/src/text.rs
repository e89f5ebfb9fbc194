//! Operations on texts and numbers.

use crate::change::{Key, Outcome};
use crate::value::{Content, Text};
use crate::{Answer, Expiry, OnlyIf, Refusal, Value, decimal, integer};
use bytes::Bytes;
use quorate_base::mutant;
use quorate_quorum::Updated;

/// The greatest size of a text, a set or a hash. An entry of the log has room for one of this size.
pub const MAX_TEXT: usize = 8 << 20;

impl Key<'_> {
    pub fn put(&self, text: &Bytes, expiry: Expiry, only_if: OnlyIf, returns_old: bool) -> Outcome {
        let old = if returns_old { self.text()? } else { None };
        let is_wanted = match only_if {
            OnlyIf::Always => true,
            OnlyIf::Absent => self.value().is_none(),
            OnlyIf::Present => self.value().is_some(),
        };
        let expires_at = match expiry {
            Expiry::Never if mutant!(EVENTUAL_624_NEW_TEXT_KEEPS_EXPIRY) => self.expires_at(),
            Expiry::Never => None,
            Expiry::Keep => self.expires_at(),
            Expiry::At(at) => Some(at),
        };
        let updated = match is_wanted {
            true => self.replace(text.clone(), expires_at),
            false => Updated::Unchanged,
        };
        Ok((updated, if returns_old { Answer::Text(old) } else { Answer::Done(is_wanted) }))
    }

    pub fn take(&self) -> Outcome {
        let text = self.text()?;
        // A text that this node does not know must not be deleted: nobody would have got it.
        let updated = if text.is_some() { self.delete().0 } else { Updated::Unchanged };
        Ok((updated, Answer::Text(text)))
    }

    pub fn append(&self, more: &Bytes) -> Outcome {
        let old = self.text()?;
        let length = check_length(old.as_ref().map_or(0, Bytes::len), more.len())?;
        match old {
            Some(_) if more.is_empty() => Ok((Updated::Unchanged, length)),
            Some(old) => Ok((self.rewrite([&old[..], more].concat()), length)),
            None => Ok((self.rewrite(more.clone()), length)),
        }
    }

    pub fn put_range(&self, offset: u64, part: &Bytes) -> Outcome {
        let old = self.text()?.unwrap_or_default();
        if part.is_empty() {
            return Ok((Updated::Unchanged, Answer::Number(old.len() as i64)));
        }
        let start = usize::try_from(offset).unwrap_or(usize::MAX);
        check_length(start, part.len())?;
        let mut text = old.to_vec();
        text.resize(text.len().max(start + part.len()), 0);
        text[start..start + part.len()].copy_from_slice(part);
        let length = Answer::Number(text.len() as i64);
        Ok((self.rewrite(text), length))
    }

    pub fn add(mut self, number: i64) -> Outcome {
        let text = self.part(|content| match content {
            Content::Text(text) => Some(text),
            Content::Set(_) | Content::Hash(_) | Content::Flag(_) | Content::Siblings(_) => None,
        })?;
        let new = Text::new(Bytes::from_static(b"0"));
        let text = text.unwrap_or(&new);
        let written = integer::parse(&text.written).ok_or(Refusal::NotAnInteger)?;
        let sum = i128::from(written) + text.added.value() + i128::from(number);
        let sum = i64::try_from(sum).map_err(|_| Refusal::Overflow)?;
        let updated = match text.added.clone().add(self.by.actor, number) {
            Ok(added) if !mutant!(EVENTUAL_625_ADDITION_REPLACES) => {
                self.merge(Content::Text(Text { written: text.written.clone(), added }))
            }
            // The counter of this actor is full.
            _ => self.rewrite(sum.to_string()),
        };
        Ok((updated, Answer::Number(sum)))
    }

    pub fn add_decimal(&self, number: &Bytes) -> Outcome {
        let old = self.text()?.unwrap_or(Bytes::from_static(b"0"));
        let sum = Bytes::from(decimal::add(&old, number, Refusal::NotADecimal)?);
        Ok((self.rewrite(sum.clone()), Answer::Text(Some(sum))))
    }

    /// Replaces the text by one that was computed from it, and expires like it.
    fn rewrite(&self, text: impl Into<Bytes>) -> Updated<Value> {
        self.replace(text.into(), self.expires_at())
    }
}

fn check_length(length: usize, more: usize) -> Result<Answer, Refusal> {
    let length = length.checked_add(more).filter(|length| *length <= MAX_TEXT);
    length.map(|length| Answer::Number(length as i64)).ok_or(Refusal::TooLong)
}
