//! Puts that do not overwrite concurrent puts.
//!
//! In a keyspace with a [`Rule`], a text is a multi-value register. A put or a deletion replaces the values that it has seen, and all other values stay as
//! *siblings*. A read returns the siblings, or merges them by the rule.
//!
//! Siblings never leave a tombstone, because a tombstone would also delete concurrent puts. A deleted or expired key keeps its causal context instead.

use crate::change::{Key, Outcome, apply};
use crate::value::Content;
use crate::{MAX_COLLECTION, Operation, Refusal, Value, integer};
use bytes::Bytes;
use quorate_base::{Dice, mutant};
use quorate_crdt::{Binary, Causal, Crdt, DecodeError, DotStore, Input, MvRegister, Strategy};
use quorate_quorum::Updated;
use std::collections::BTreeSet;
use std::time::Duration;

/// A put is refused if it would leave more siblings at its replica. A merge drops no sibling, so a key can have more after a partition.
pub const MAX_SIBLINGS: usize = 64;

/// What a read makes of the values of concurrent puts.
///
/// ```
/// use quorate_eventual::{Expiry, HybridStamp, KeyState, NodeId, OnlyIf, Operation, Rule, Value};
///
/// let now = std::time::Duration::from_secs(1_800_000_000);
/// let put = |text: &'static str, node| {
///     let (expiry, only_if) = (Expiry::Never, OnlyIf::Always);
///     let put = Operation::Put { text: text.into(), expiry, only_if, returns_old: false };
///     let stamp = HybridStamp { wall: now, logical: 0, node };
///     KeyState::<Value>::update(None, &put.under(Some(Rule::Sum)), node, stamp, now).0.unwrap()
/// };
/// let mut state = put("5", NodeId(1));
/// state.merge(&put("7", NodeId(2)));
/// assert_eq!(state.value(now).unwrap().text(now), Ok(Some("12".into())));
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Rule {
    /// The reader gets all values.
    Siblings,
    /// The values are integers, and the reader gets the greatest.
    Max,
    /// The values are integers, and the reader gets the smallest.
    Min,
    /// The values are integers, and the reader gets their sum.
    Sum,
    /// The values are comma-separated lists, and the reader gets each element once, in sorted order.
    Union,
}

impl Rule {
    /// All rules, in the order of their numbers on disk.
    pub const ALL: [Rule; 5] = [Rule::Siblings, Rule::Max, Rule::Min, Rule::Sum, Rule::Union];

    /// Refuses a value that the rule cannot merge.
    fn check(self, text: &[u8]) -> Result<(), Refusal> {
        match self {
            Rule::Siblings => Ok(()),
            Rule::Max | Rule::Min | Rule::Sum => {
                integer::parse(text).map(drop).ok_or(Refusal::RuleNeedsInteger)
            }
            Rule::Union => {
                // Sorting the pieces between the commas would destroy JSON or binary data.
                let fits = |element: &[u8]| !matches!(element.first(), None | Some(b'[' | b'{'));
                let is_list = str::from_utf8(text).is_ok() && elements(text).all(fits);
                if is_list { Ok(()) } else { Err(Refusal::RuleNeedsList) }
            }
        }
    }
}

/// The elements of a comma-separated list. An empty text has none.
fn elements(list: &[u8]) -> impl Iterator<Item = &[u8]> {
    list.split(|byte| *byte == b',').filter(|_| !list.is_empty())
}

type Register = Causal<MvRegister<Bytes>>;

/// The puts to one key that a reader has seen. The default context has seen none.
///
/// ```
/// use quorate_eventual::Context;
///
/// let token = Context::default().to_token(7, b"cart");
/// assert_eq!(Context::from_token(&token, 7, b"cart"), Some(Context::default()));
/// assert_eq!(Context::from_token(&token, 7, b"another key"), None);
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Context(Register);

impl Context {
    /// The context as a text for clients. A checksum binds the text to the keyspace and the key. The checksum finds mistakes, and is no signature.
    pub fn to_token(&self, keyspace: u64, key: &[u8]) -> String {
        let mut bytes = Vec::new();
        self.write_to(&mut bytes);
        bytes.extend(checksum(checksum(keyspace, key), &bytes).to_le_bytes());
        let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
        digits.filter_map(|digit| char::from_digit(digit.into(), 16)).collect()
    }

    /// Reads what [`Context::to_token`] has written for the same key; `None` for any other text.
    pub fn from_token(token: &str, keyspace: u64, key: &[u8]) -> Option<Context> {
        let byte = |at| u8::from_str_radix(token.get(at..at + 2)?, 16).ok();
        let bytes: Bytes = (0..token.len()).step_by(2).map(byte).collect::<Option<_>>()?;
        let context = Context::read_from(&mut Input::shared(&bytes)).ok()?;
        (context.to_token(keyspace, key) == token).then_some(context)
    }
}

/// A hash that is the same in all builds.
pub(crate) fn checksum(seed: u64, bytes: &[u8]) -> u64 {
    let mix = |hash: u64| Dice::new(hash).next_u64();
    bytes.iter().fold(mix(seed), |hash, byte| mix(hash ^ u64::from(*byte)))
}

impl Binary for Context {
    fn kind(into: &mut Vec<u8>) {
        into.push(129);
    }

    fn write_to(&self, into: &mut Vec<u8>) {
        self.0.write_to(into);
    }

    fn read_from(from: &mut Input<'_>) -> Result<Context, DecodeError> {
        let register = Register::read_from(from)?;
        if register.is_empty() { Ok(Context(register)) } else { Err(DecodeError::NotCanonical) }
    }
}

/// The values that no later put has replaced. They carry their rule, so a reader needs no settings.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Siblings {
    pub rule: Rule,
    pub register: Register,
}

impl Siblings {
    pub fn new(rule: Rule) -> Siblings {
        Siblings { rule, register: Register::default() }
    }

    /// The different values in sorted order, or the one value that the rule makes of them.
    pub fn read(&self) -> Vec<Bytes> {
        let values = || self.register.values();
        let distinct = || values().collect::<BTreeSet<_>>().into_iter();
        let number = |text: &Bytes| integer::parse(text).map(i128::from);
        let merged = match self.rule {
            Rule::Siblings => return distinct().cloned().collect(),
            Rule::Union => {
                let lists = values().map(|list| elements(list).collect::<BTreeSet<_>>());
                let all = lists.reduce(Strategy::UNION.merge).unwrap_or_default();
                return vec![Vec::from_iter(all).join(&b',').into()];
            }
            Rule::Max => values().filter_map(number).max(),
            Rule::Min => values().filter_map(number).min(),
            Rule::Sum if mutant!(EVENTUAL_783_EQUAL_NUMBERS_COUNT_ONCE) => {
                distinct().map(number).sum()
            }
            Rule::Sum => values().map(number).sum(),
        };
        vec![merged.unwrap_or(0).to_string().into()]
    }

    pub fn size(&self) -> usize {
        /// A dot, or a range of dots, in memory.
        const DOT: usize = 32;
        let values: usize = self.register.values().map(|value| value.len() + DOT).sum();
        values + DOT * self.register.context().ranges().count()
    }

    /// Refuses a put that would leave too many siblings, or too large ones.
    fn check_room(mut self, put: &Register) -> Result<(), Refusal> {
        self.register.merge(put);
        let fits = self.register.values().count() <= MAX_SIBLINGS && self.size() <= MAX_COLLECTION;
        if fits { Ok(()) } else { Err(Refusal::TooManySiblings) }
    }
}

impl Value {
    pub(crate) fn as_siblings(&self) -> Option<&Siblings> {
        if let Content::Siblings(siblings) = &self.content { Some(siblings) } else { None }
    }

    /// The different values of concurrent puts, in sorted order. A rule that merges leaves one value. Empty for an absent key and for other types.
    pub fn siblings(&self, now: Duration) -> Vec<Bytes> {
        self.kind(now).and(self.as_siblings()).map(Siblings::read).unwrap_or_default()
    }

    /// The puts that a reader of this value has seen.
    pub fn context(&self) -> Context {
        let seen = |siblings: &Siblings| Context(siblings.register.removal());
        self.as_siblings().map(seen).unwrap_or_default()
    }

    /// The operation that frees the space of siblings that have expired by this time; `None` if there are none.
    pub fn cleanup(&self, time: Duration) -> Option<Operation> {
        let rule = self.as_siblings().filter(|_| self.expires() && self.is_expired(time))?.rule;
        Some(Operation::Delete.replacing(rule, Context::default()))
    }
}

impl Operation {
    /// This operation in a keyspace with a rule for conflicts; `None` lets the last writer win. A write replaces the values that its replica knows.
    #[must_use]
    pub fn under(self, rule: Option<Rule>) -> Operation {
        match rule {
            Some(rule) if !matches!(self, Operation::Ruled { .. }) => {
                Operation::Ruled { rule, seen: None, operation: Box::new(self) }
            }
            Some(_) | None => self,
        }
    }

    /// This put or deletion, replacing exactly the values that its client has read.
    #[must_use]
    pub fn replacing(self, rule: Rule, seen: Context) -> Operation {
        Operation::Ruled { rule, seen: Some(Box::new(seen)), operation: Box::new(self) }
    }

    /// This operation without its rule.
    pub(crate) fn unruled(&self) -> &Operation {
        if let Operation::Ruled { operation, .. } = self { operation } else { self }
    }

    /// True if neither the new value nor the answer depends on what the key had.
    pub(crate) fn is_blind(&self) -> bool {
        use crate::{Expiry, OnlyIf};
        matches!(
            self,
            Operation::Put {
                only_if: OnlyIf::Always,
                returns_old: false,
                expiry: Expiry::Never | Expiry::At(_),
                ..
            }
        )
    }

    /// True for [`Operation::Delete`], with or without a rule.
    pub fn is_deletion(&self) -> bool {
        matches!(self, Operation::Delete)
            || matches!(self, Operation::Ruled { operation, .. } if operation.is_deletion())
    }
}

impl Key<'_> {
    /// Performs an operation as usual. If the operation writes or deletes a text, only the values that were seen are replaced.
    pub fn ruled(mut self, rule: Rule, seen: Option<&Context>, operation: &Operation) -> Outcome {
        let has_other_type = self.value.is_some_and(|value| value.as_siblings().is_none());
        if has_other_type && seen.is_some() && self.value().is_some() {
            return Err(Refusal::WrongType);
        }
        let (updated, answer) = apply(self, operation)?;
        let updated = match updated {
            // A counter stays a counter.
            updated if matches!(operation, Operation::Add(_)) => updated,
            Updated::Replaced(Some(Value { content: Content::Text(text), expiry })) => {
                rule.check(&text.written)?;
                if has_other_type {
                    (self.is_new, self.value) = (true, None);
                }
                self.put_sibling(rule, seen, text.written, expiry.value().copied().flatten())?
            }
            Updated::Replaced(None)
                if !has_other_type && !mutant!(EVENTUAL_782_DELETION_TAKES_UNSEEN_PUTS) =>
            {
                self.merge(Content::Siblings(Siblings { rule, register: self.replaced(seen) }))
            }
            Updated::Replaced(_) | Updated::Added(_) | Updated::Unchanged => updated,
        };
        Ok((updated, answer))
    }

    /// The delta that removes the values that a write replaces. Any write replaces expired values.
    fn replaced(&self, seen: Option<&Context>) -> Register {
        let seen = seen.filter(|_| !mutant!(EVENTUAL_780_CONTEXT_IS_IGNORED));
        let mut delta = seen.cloned().unwrap_or_default().0;
        let takes_all = seen.is_none() && !mutant!(EVENTUAL_781_EVERY_PUT_IS_A_SIBLING);
        if let Some(value) = self.value.filter(|value| takes_all || value.is_expired(self.by.time))
        {
            delta.merge(&value.context().0);
        }
        delta
    }

    fn put_sibling(
        &self,
        rule: Rule,
        seen: Option<&Context>,
        text: Bytes,
        expires_at: Option<Duration>,
    ) -> Result<Updated<Value>, Refusal> {
        let known = self.value.and_then(Value::as_siblings).cloned();
        let known = known.unwrap_or_else(|| Siblings::new(rule));
        let mut register = self.replaced(seen);
        known
            .register
            .prepare(&mut register, self.by.actor, |_, dot| MvRegister::default().write(text, dot))
            .map_err(|_| Refusal::Overflow)?;
        known.check_room(&register)?;
        let content = Content::Siblings(Siblings { rule, register });
        Ok(self.added(Value { content, expiry: self.new_expiry(expires_at) }))
    }
}
