//! How an operation changes a key.

use crate::value::{Content, Fields, Members, Text, Value};
use crate::{Answer, ExpireIf, Kind, MAX_COLLECTION, Operation, Refusal};
use bytes::Bytes;
use quorate_base::mutant;
use quorate_crdt::LwwRegister;
use quorate_quorum::{Author, HybridStamp, Merge, Update, Updated};
use std::time::Duration;

/// An addition returns its own part of the new value, to be merged into the old one. So an addition to a large set costs as much as one to a small set.
impl Update for Value {
    type Operation = Operation;
    type Answer = Answer;

    /// All operations whose result or answer depends on what the key had.
    fn has_one_order(operation: &Operation) -> bool {
        !operation.unruled().is_blind() && !mutant!(EVENTUAL_732_ANY_OWNER_UPDATES)
    }

    /// All versions of a key expire together. Otherwise the older ones would reappear.
    fn share_with(&self, older: &Value) -> Option<Value> {
        let shared =
            || Value { content: older.content.without_changes(), expiry: self.expiry.clone() };
        (self.expiry.stamp() > older.expiry.stamp()).then(shared)
    }

    fn update(
        known: Option<&Value>,
        operation: &Operation,
        by: &Author,
    ) -> (Updated<Value>, Answer) {
        let outcome = apply(Key { value: known, is_new: false, by }, operation);
        let (updated, answer) =
            outcome.unwrap_or_else(|refusal| (Updated::Unchanged, Answer::Refused(refusal)));
        if is_too_large(known, &updated) {
            return (Updated::Unchanged, Answer::Refused(Refusal::TooLarge));
        }
        (updated, answer)
    }
}

/// Whether a set or hash would be too large after an addition.
fn is_too_large(value: Option<&Value>, updated: &Updated<Value>) -> bool {
    let (Updated::Added(added) | Updated::Replaced(Some(added))) = updated else { return false };
    let added = if added.content.kind() == Kind::Text { 0 } else { added.size() };
    added > 0 && added + value.map_or(0, Merge::size) > MAX_COLLECTION
}

pub(crate) fn apply(key: Key<'_>, operation: &Operation) -> Outcome {
    match operation {
        Operation::Put { text, expiry, only_if, returns_old } => {
            key.put(text, *expiry, *only_if, *returns_old)
        }
        Operation::Delete => Ok(key.delete()),
        Operation::Take => key.take(),
        Operation::Append(text) => key.append(text),
        Operation::PutRange { offset, text } => key.put_range(*offset, text),
        Operation::Add(number) => key.add(*number),
        Operation::AddDecimal(number) => key.add_decimal(number),
        Operation::Expire { at, only_if } => Ok(key.expire(*at, *only_if)),
        Operation::Persist => Ok(key.persist()),
        Operation::GetAndExpire(at) => key.get_and_expire(*at),
        Operation::AddMembers(members) => key.add_members(members),
        Operation::RemoveMembers(members) => key.remove_members(members),
        Operation::PopMembers { count, seed } => key.pop_members(*count, *seed),
        Operation::PutFields { fields, only_new } => key.put_fields(fields, *only_new),
        Operation::RemoveFields(names) => key.remove_fields(names),
        Operation::AddToField { field, number } => key.add_to_field(field, *number),
        Operation::AddDecimalToField { field, number } => key.add_decimal_to_field(field, number),
        Operation::SetFlag(enables) => key.set_flag(*enables),
        Operation::Ruled { rule, seen, operation } => key.ruled(*rule, seen.as_deref(), operation),
    }
}

pub(crate) type Outcome = Result<(Updated<Value>, Answer), Refusal>;

/// What an operation finds at its key.
#[derive(Clone, Copy)]
pub(crate) struct Key<'a> {
    /// The value, which may be empty. Only siblings may have expired.
    pub value: Option<&'a Value>,
    /// The operation replaces an empty value by one of another type.
    pub is_new: bool,
    pub by: &'a Author,
}

impl<'a> Key<'a> {
    /// The value, unless the key reads as absent.
    pub fn value(&self) -> Option<&'a Value> {
        self.value.filter(|value| value.kind(self.by.time).is_some())
    }

    pub fn text(&self) -> Result<Option<Bytes>, Refusal> {
        self.value.map_or(Ok(None), |value| value.text(self.by.time))
    }

    /// The part of the value that an operation adds to; none if there is nothing yet.
    pub fn part<T>(
        &mut self,
        select: impl Fn(&'a Content) -> Option<&'a T>,
    ) -> Result<Option<&'a T>, Refusal> {
        let Some(value) = self.value else { return Ok(None) };
        let part = select(&value.content);
        if part.is_none() {
            if self.value().is_some() {
                return Err(Refusal::WrongType);
            }
            // An addition cannot make an empty set a hash: copies of both would not merge.
            (self.is_new, self.value) = (true, None);
        }
        Ok(part)
    }

    /// Adds to the value. Nothing is written if a set or hash stays as it is.
    pub fn merge(&self, content: Content) -> Updated<Value> {
        let is_same = match &content {
            Content::Text(_) | Content::Flag(_) => false,
            Content::Siblings(_) => content == content.without_changes(),
            Content::Set(set) => *set == Members::default(),
            Content::Hash(hash) => *hash == Fields::default(),
        };
        if is_same {
            return Updated::Unchanged;
        }
        let expiry = match self.value {
            // The key was absent, and begins without an expiry.
            Some(value) if value.content.is_empty() && value.expires() => {
                self.expiry_of(value, None)
            }
            Some(value) => value.expiry.clone(),
            None => LwwRegister::default(),
        };
        self.added(Value { content, expiry })
    }

    /// Adds a delta to the value, or replaces a value of another type by the delta.
    pub fn added(&self, value: Value) -> Updated<Value> {
        if self.is_new { Updated::Replaced(Some(value)) } else { Updated::Added(value) }
    }

    /// Replaces the value by a text.
    pub fn replace(&self, text: Bytes, expires_at: Option<Duration>) -> Updated<Value> {
        let mut expiry = LwwRegister::default();
        if expires_at.is_some() {
            expiry.write(self.by.stamp, expires_at);
        }
        Updated::Replaced(Some(Value { content: Content::Text(Text::new(text)), expiry }))
    }

    pub fn expires_at(&self) -> Option<Duration> {
        self.value().and_then(Value::expires_at)
    }

    pub fn delete(&self) -> (Updated<Value>, Answer) {
        let is_present = self.value().is_some();
        // Another replica may have a value of which this one has not heard.
        let writes = is_present || !mutant!(EVENTUAL_622_UNKNOWN_KEY_IS_NOT_DELETED);
        let updated = if writes { Updated::Replaced(None) } else { Updated::Unchanged };
        (updated, Answer::Done(is_present))
    }

    fn expire(&self, at: Duration, only_if: ExpireIf) -> (Updated<Value>, Answer) {
        let current = self.expires_at();
        let changes = match only_if {
            ExpireIf::Always => true,
            ExpireIf::Never => current.is_none(),
            ExpireIf::Expires => current.is_some(),
            ExpireIf::Later => current.is_some_and(|current| at > current),
            ExpireIf::Earlier => current.is_none_or(|current| at < current),
            ExpireIf::ExpiresLater => current.is_some_and(|current| at < current),
        };
        let updated = if changes { self.with_expiry(Some(at)) } else { Updated::Unchanged };
        let is_done = Answer::Done(updated != Updated::Unchanged);
        (updated, is_done)
    }

    fn persist(&self) -> (Updated<Value>, Answer) {
        match self.expires_at() {
            Some(_) => (self.with_expiry(None), Answer::Done(true)),
            None => (Updated::Unchanged, Answer::Done(false)),
        }
    }

    fn get_and_expire(&self, at: Option<Duration>) -> Outcome {
        let text = self.text()?;
        let changes = self.expires_at() != at;
        let updated = if changes { self.with_expiry(at) } else { Updated::Unchanged };
        Ok((updated, Answer::Text(text)))
    }

    /// Changes the expiry of the value, unless the key is absent.
    fn with_expiry(&self, at: Option<Duration>) -> Updated<Value> {
        let Some(value) = self.value() else { return Updated::Unchanged };
        let content = value.content.without_changes();
        Updated::Added(Value { content, expiry: self.expiry_of(value, at) })
    }

    fn expiry_of(&self, value: &Value, at: Option<Duration>) -> LwwRegister<Option<Duration>> {
        if mutant!(EVENTUAL_623_EMPTIED_KEY_KEEPS_EXPIRY) && value.content.is_empty() {
            return value.expiry.clone();
        }
        self.new_expiry(at)
    }

    /// An expiry that wins over the known one.
    pub fn new_expiry(&self, at: Option<Duration>) -> LwwRegister<Option<Duration>> {
        let last = self.value.and_then(|value| value.expiry.stamp());
        let mut expiry = LwwRegister::default();
        expiry.write(last.map_or(self.by.stamp, |last| after(last, self.by.stamp)), at);
        expiry
    }
}

/// A stamp of the author, or a greater one if the last one is not smaller.
pub(crate) fn after(last: HybridStamp, stamp: HybridStamp) -> HybridStamp {
    if stamp > last || mutant!(EVENTUAL_629_WRITE_BELOW_KNOWN_EPOCH) {
        return stamp;
    }
    let wall = last.wall.saturating_add(Duration::from_nanos(1));
    HybridStamp { wall, logical: 0, node: stamp.node }
}
