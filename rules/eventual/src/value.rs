//! What a key has, how two copies merge, and how it is read.

use crate::siblings::Siblings;
use crate::{Refusal, integer};
use bytes::Bytes;
use quorate_base::mutant;
use quorate_crdt::{
    AwSet, Causal, Crdt, DotStore, Flag, LwwRegister, MvRegister, OrMap, PnCounter,
};
use quorate_quorum::{HybridStamp, Merge};
use std::fmt;
use std::time::Duration;

/// The most replicas of a keyspace.
pub const MAX_REPLICAS: usize = 7;

/// The most bytes of a set or hash that still takes additions: 2 MiB. Replicas that cannot reach each other may all fill their copies of a key. The
/// merged copies must fit into one entry of a journal, which takes 16 MiB.
pub const MAX_COLLECTION: usize = (16 << 20) / (MAX_REPLICAS + 1);

/// The value of a key: a text, a set, a hash or a flag, and when it expires.
///
/// An [`Operation`](crate::Operation) makes and changes values. All reads get the time of day, because an expired value reads as absent. So does an
/// empty set or hash. A read of another type than the value's is refused.
///
/// ```
/// use quorate_eventual::{HybridStamp, KeyState, Kind, NodeId, Operation, Refusal, Value};
/// use std::time::Duration;
///
/// let now = Duration::from_secs(1_800_000_000);
/// let stamp = HybridStamp { wall: now, logical: 0, node: NodeId(7) };
/// let add = Operation::AddMembers(vec!["a".into(), "b".into()]);
/// let (state, _) = KeyState::<Value>::update(None, &add, NodeId(7), stamp, now);
/// let state = state.expect("a new set");
/// let value = state.value(now).expect("no deletion");
/// assert_eq!(value.kind(now), Some(Kind::Set));
/// assert_eq!(value.members(now)?.collect::<Vec<_>>(), ["a", "b"]);
/// assert_eq!(value.text(now), Err(Refusal::WrongType));
/// # Ok::<(), Refusal>(())
/// ```
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Value {
    pub(crate) content: Content,
    /// The time of day when the value expires, by the last operation that changed it. Nothing is written for a value that never had one.
    pub(crate) expiry: LwwRegister<Option<Duration>>,
}

/// What a client would read, because traces are full of values.
impl fmt::Debug for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.content {
            Content::Text(text) => write!(f, "{:?}", text.read())?,
            Content::Flag(flag) => write!(f, "{}", flag.is_enabled())?,
            Content::Siblings(siblings) => {
                f.debug_list().entries(siblings.register.values()).finish()?
            }
            Content::Set(set) => f.debug_set().entries(set.iter()).finish()?,
            Content::Hash(hash) => {
                let fields =
                    hash.iter().filter_map(|(name, field)| Some((name, read_field(field)?)));
                f.debug_map().entries(fields).finish()?;
            }
        }
        self.expires_at().map_or(Ok(()), |at| write!(f, " until {at:?}"))
    }
}

/// The type of a value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Kind {
    /// A text or a number. A flag reads as the text `1` or `0`, and siblings are texts too.
    Text,
    /// A set.
    Set,
    /// A hash.
    Hash,
}

/// Of two contents that are merged, the later variant wins. Replicas compare hashes, which include the number of the variant: add new ones at the end.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Content {
    Text(Text),
    Set(Members),
    Hash(Fields),
    Flag(Causal<Flag>),
    Siblings(Siblings),
}

pub(crate) type Members = Causal<AwSet<Bytes>>;
pub(crate) type Fields = Causal<OrMap<Bytes, MvRegister<Field>>>;

/// A text, and what was added to it since it was written.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Text {
    pub written: Bytes,
    pub added: PnCounter,
}

/// What one actor knows of a field. The actor that writes a text begins an epoch of the field. Those who add to it have the same epoch and text,
/// and the sum of their own additions. The greatest epoch wins, and its sums count.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Field {
    pub epoch: HybridStamp,
    pub written: Bytes,
    pub added: i128,
}

impl Value {
    /// The type of the value; none if it reads as absent.
    pub fn kind(&self, now: Duration) -> Option<Kind> {
        (!self.is_expired(now) && !self.content.is_empty()).then(|| self.content.kind())
    }

    /// The time of day when the value expires; none if it is absent or stays for good.
    pub fn expiry(&self, now: Duration) -> Option<Duration> {
        self.kind(now).and(self.expires_at())
    }

    /// True if the value expires some time, or has expired.
    pub fn expires(&self) -> bool {
        self.expires_at().is_some() && !(self.as_siblings().is_some() && self.content.is_empty())
    }

    /// The text, or the number as a text.
    ///
    /// # Errors
    /// [`Refusal::WrongType`], or [`Refusal::HasSiblings`] if there are several texts.
    pub fn text(&self, now: Duration) -> Result<Option<Bytes>, Refusal> {
        match &self.content {
            _ if self.kind(now).is_none() => Ok(None),
            Content::Text(text) => Ok(Some(text.read())),
            Content::Flag(flag) => Ok(Some(if flag.is_enabled() { "1" } else { "0" }.into())),
            Content::Siblings(siblings) => match &siblings.read()[..] {
                [text] => Ok(Some(text.clone())),
                _ => Err(Refusal::HasSiblings),
            },
            Content::Set(_) | Content::Hash(_) => Err(Refusal::WrongType),
        }
    }

    /// The members of the set, in their order.
    ///
    /// # Errors
    /// [`Refusal::WrongType`].
    pub fn members(&self, now: Duration) -> Result<impl Iterator<Item = &Bytes>, Refusal> {
        Ok(self.set(now)?.into_iter().flat_map(|set| set.iter()))
    }

    /// True if the set has this member.
    ///
    /// # Errors
    /// [`Refusal::WrongType`].
    pub fn has_member(&self, now: Duration, member: &Bytes) -> Result<bool, Refusal> {
        Ok(self.set(now)?.is_some_and(|set| set.contains(member)))
    }

    /// The fields of the hash with their texts, in the order of their names.
    ///
    /// # Errors
    /// [`Refusal::WrongType`].
    pub fn fields(&self, now: Duration) -> Result<impl Iterator<Item = (&Bytes, Bytes)>, Refusal> {
        let fields = self.hash(now)?.into_iter().flat_map(|hash| hash.iter());
        Ok(fields.filter_map(|(name, field)| Some((name, read_field(field)?))))
    }

    /// The text of one field.
    ///
    /// # Errors
    /// [`Refusal::WrongType`].
    pub fn field(&self, now: Duration, name: &Bytes) -> Result<Option<Bytes>, Refusal> {
        Ok(self.hash(now)?.and_then(|hash| hash.get(name)).and_then(read_field))
    }

    fn set(&self, now: Duration) -> Result<Option<&Members>, Refusal> {
        match &self.content {
            _ if self.kind(now).is_none() => Ok(None),
            Content::Set(set) => Ok(Some(set)),
            Content::Text(_) | Content::Hash(_) | Content::Flag(_) | Content::Siblings(_) => {
                Err(Refusal::WrongType)
            }
        }
    }

    fn hash(&self, now: Duration) -> Result<Option<&Fields>, Refusal> {
        match &self.content {
            _ if self.kind(now).is_none() => Ok(None),
            Content::Hash(hash) => Ok(Some(hash)),
            Content::Text(_) | Content::Set(_) | Content::Flag(_) | Content::Siblings(_) => {
                Err(Refusal::WrongType)
            }
        }
    }

    pub(crate) fn expires_at(&self) -> Option<Duration> {
        self.expiry.value().copied().flatten()
    }

    pub(crate) fn is_expired(&self, now: Duration) -> bool {
        self.expires_at().is_some_and(|at| at <= now)
    }
}

impl Merge for Value {
    fn merge(&mut self, other: &Value) {
        self.expiry.merge(&other.expiry);
        match (&mut self.content, &other.content) {
            (Content::Text(mine), Content::Text(theirs)) => {
                // Both are the same, unless two nodes use one stamp.
                mine.written = mine.written.clone().max(theirs.written.clone());
                mine.added.merge(&theirs.added);
            }
            (Content::Set(mine), Content::Set(theirs)) => mine.merge(theirs),
            (Content::Hash(mine), Content::Hash(theirs)) => mine.merge(theirs),
            (Content::Flag(mine), Content::Flag(theirs)) => mine.merge(theirs),
            (Content::Siblings(mine), Content::Siblings(theirs)) => {
                // The rule of a keyspace never changes, so both are the same.
                mine.rule = mine.rule.max(theirs.rule);
                mine.register.merge(&theirs.register);
            }
            (mine, theirs) => {
                let wins = theirs.rank() > mine.rank();
                if wins && !mutant!(EVENTUAL_620_EACH_REPLICA_KEEPS_ITS_TYPE) {
                    mine.clone_from(theirs);
                }
            }
        }
    }

    fn is_expired(&self, time: Duration) -> bool {
        // Expired siblings read as absent, but their context still counts: it hides the values that they replaced in other versions.
        if self.as_siblings().is_some() && !mutant!(EVENTUAL_784_EXPIRY_REVIVES_REPLACED_PUT) {
            return false;
        }
        Value::is_expired(self, time) && !mutant!(EVENTUAL_621_ADDITION_REVIVES_EXPIRED_VALUE)
    }

    fn is_empty(&self) -> bool {
        self.content.is_empty()
    }

    fn size(&self) -> usize {
        /// A name with its dot in memory.
        const ENTRY: usize = 64;
        match &self.content {
            Content::Text(text) => text.written.len() + ENTRY,
            Content::Flag(_) => ENTRY,
            Content::Siblings(siblings) => siblings.size(),
            Content::Set(set) => set.iter().map(|member| member.len() + ENTRY).sum(),
            Content::Hash(hash) => {
                let texts = |field: &MvRegister<Field>| -> usize {
                    field.values().map(|field| field.written.len() + ENTRY).sum()
                };
                hash.iter().map(|(name, field)| name.len() + ENTRY + texts(field)).sum()
            }
        }
    }
}

impl Content {
    pub fn kind(&self) -> Kind {
        match self {
            Content::Text(_) | Content::Flag(_) | Content::Siblings(_) => Kind::Text,
            Content::Set(_) => Kind::Set,
            Content::Hash(_) => Kind::Hash,
        }
    }

    fn rank(&self) -> u8 {
        match self {
            Content::Text(_) => 0,
            Content::Set(_) => 1,
            Content::Hash(_) => 2,
            Content::Flag(_) => 3,
            Content::Siblings(_) => 4,
        }
    }

    pub fn is_empty(&self) -> bool {
        match self {
            Content::Text(_) | Content::Flag(_) => false,
            Content::Siblings(siblings) => siblings.register.is_empty(),
            Content::Set(set) => set.iter().next().is_none(),
            Content::Hash(hash) => hash.iter().next().is_none(),
        }
    }

    /// A copy of the same type that adds nothing to this one.
    pub fn without_changes(&self) -> Content {
        match self {
            Content::Text(text) => Content::Text(Text::new(text.written.clone())),
            Content::Set(_) => Content::Set(Members::default()),
            Content::Hash(_) => Content::Hash(Fields::default()),
            Content::Flag(_) => Content::Flag(Causal::default()),
            Content::Siblings(siblings) => Content::Siblings(Siblings::new(siblings.rule)),
        }
    }
}

impl Text {
    pub fn new(written: Bytes) -> Text {
        Text { written, added: PnCounter::default() }
    }

    pub fn read(&self) -> Bytes {
        sum_as_text(&self.written, self.added.value())
    }
}

/// Only integers are added to, so a text with additions is one. The sum of concurrent additions may exceed 64 bits.
fn sum_as_text(written: &Bytes, added: i128) -> Bytes {
    match added {
        0 => written.clone(),
        _ => (i128::from(integer::parse(written).unwrap_or(0)) + added).to_string().into(),
    }
}

/// The newest text of a field with the sum of all additions to it.
pub(crate) fn newest_text(field: &MvRegister<Field>) -> Option<(&Field, i128)> {
    let newest = field.values().max_by_key(|field| field.epoch)?;
    let additions = field.values().filter(|field| field.epoch == newest.epoch);
    Some((newest, additions.fold(0, |sum, field| sum.saturating_add(field.added))))
}

pub(crate) fn read_field(field: &MvRegister<Field>) -> Option<Bytes> {
    newest_text(field).map(|(field, added)| sum_as_text(&field.written, added))
}
