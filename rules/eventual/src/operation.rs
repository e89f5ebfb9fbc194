//! The operations on a value, and what the caller learns.

use crate::{Context, Rule};
use bytes::Bytes;
use std::fmt;
use std::time::Duration;

/// When a text that is written expires. Times are times of day, since 1970.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Expiry {
    /// Never.
    Never,
    /// When the value that was there before would have expired.
    Keep,
    /// At this time.
    At(Duration),
}

/// Whether a text is written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OnlyIf {
    /// Always.
    Always,
    /// If the key is absent. This needs agreement: replicas that have not heard of each other may both write.
    Absent,
    /// If the key is present.
    Present,
}

/// Whether an expiry is changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ExpireIf {
    /// Always.
    Always,
    /// If the value would never expire.
    Never,
    /// If the value would expire some time.
    Expires,
    /// If the new time is later. No time is later than never.
    Later,
    /// If the new time is earlier. Every time is earlier than never.
    Earlier,
    /// If the value would expire, and later than at the new time.
    ExpiresLater,
}

/// A change of one key. There is one for each kind of change, and several commands of Redis may share one.
///
/// ```
/// use quorate_eventual::Operation;
///
/// let operation = Operation::Add(-3); // DECRBY key 3
/// assert_eq!(Operation::decode(&operation.encode().into()), Ok(operation));
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Operation {
    /// Replaces whatever was there by a text (`SET`, `GETSET`).
    Put {
        /// The text.
        text: Bytes,
        /// When it expires.
        expiry: Expiry,
        /// Whether it is written.
        only_if: OnlyIf,
        /// Answer with the text that was there before. Then a value of another type is refused.
        returns_old: bool,
    },
    /// Deletes whatever is there (`DEL`).
    Delete,
    /// Deletes a text, and returns it (`GETDEL`).
    Take,
    /// Appends to a text (`APPEND`).
    Append(Bytes),
    /// Overwrites a part of a text (`SETRANGE`).
    PutRange {
        /// The first byte that is overwritten. Zeros fill the space between the end of the text and this byte.
        offset: u64,
        /// The new part.
        text: Bytes,
    },
    /// Adds to an integer (`INCRBY`). Concurrent additions add up.
    Add(i64),
    /// Adds to a decimal number (`INCRBYFLOAT`), which is written as a text. Of concurrent ones the last one wins.
    AddDecimal(Bytes),
    /// Changes when the value expires (`EXPIRE`). A time in the past deletes it.
    Expire {
        /// The time of day, since 1970.
        at: Duration,
        /// Whether the expiry is changed.
        only_if: ExpireIf,
    },
    /// Lets the value stay for good (`PERSIST`).
    Persist,
    /// Changes when a text expires, or lets it stay for good, and returns the text (`GETEX`).
    GetAndExpire(Option<Duration>),
    /// Adds members to a set (`SADD`).
    AddMembers(Vec<Bytes>),
    /// Removes members from a set (`SREM`).
    RemoveMembers(Vec<Bytes>),
    /// Removes random members from a set, and returns them (`SPOP`).
    PopMembers {
        /// The greatest number of members.
        count: u64,
        /// Decides which members.
        seed: u64,
    },
    /// Writes fields of a hash (`HSET`, `HSETNX`).
    PutFields {
        /// Names and texts. The last text of a name counts.
        fields: Vec<(Bytes, Bytes)>,
        /// Write only those fields that are absent.
        only_new: bool,
    },
    /// Removes fields from a hash (`HDEL`).
    RemoveFields(Vec<Bytes>),
    /// Adds to an integer in a hash (`HINCRBY`). Concurrent additions add up.
    AddToField {
        /// The name of the field.
        field: Bytes,
        /// The number.
        number: i64,
    },
    /// Adds to a decimal number in a hash (`HINCRBYFLOAT`).
    AddDecimalToField {
        /// The name of the field.
        field: Bytes,
        /// The number.
        number: Bytes,
    },
    /// Enables or disables a flag. The answer is 1 if the flag was enabled before, and 0 otherwise.
    SetFlag(bool),
    /// Performs an operation in a keyspace with a rule for conflicts. See [`Operation::under`] and [`Operation::replacing`].
    Ruled {
        /// The rule.
        rule: Rule,
        /// The puts that a write replaces; `None` for all that the replica knows.
        seen: Option<Box<Context>>,
        /// The operation, which has no rule of its own.
        operation: Box<Operation>,
    },
}

/// What the caller of an operation learns.
///
/// ```
/// use quorate_eventual::{Answer, Refusal};
///
/// let answer = Answer::Refused(Refusal::NotAnInteger);
/// assert_eq!(Answer::decode(&answer.encode().into()), Ok(answer));
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Answer {
    /// Whether the operation was carried out: [`Operation::Put`], [`Operation::Delete`], [`Operation::Expire`] and [`Operation::Persist`].
    /// A deletion was carried out if the key was present here.
    Done(bool),
    /// A text, unless the key was absent: the old one, or the sum of decimal numbers.
    Text(Option<Bytes>),
    /// A sum, a length, or the number of members or fields that were new or removed.
    Number(i64),
    /// The removed members.
    Members(Vec<Bytes>),
    /// The operation changed nothing.
    Refused(Refusal),
}

/// Why an operation or a read is refused. The text is the error of Redis, with its code.
///
/// ```
/// let refusal = quorate_eventual::Refusal::Overflow;
/// assert_eq!(refusal.to_string(), "ERR increment or decrement would overflow");
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Refusal {
    /// The key has a value of another type.
    WrongType,
    /// The text is not an integer of 64 bits.
    NotAnInteger,
    /// The text or the number to add is not a decimal number.
    NotADecimal,
    /// The field is not an integer of 64 bits.
    FieldNotAnInteger,
    /// The field is not a decimal number.
    FieldNotADecimal,
    /// The sum exceeds 64 bits.
    Overflow,
    /// The sum of decimal numbers is infinite. Here those from 2^127 on count as infinite.
    Infinite,
    /// The number to add to a field is infinite.
    InfiniteNumber,
    /// The text would exceed [`MAX_TEXT`](crate::MAX_TEXT).
    TooLong,
    /// The set or hash would exceed [`MAX_COLLECTION`](crate::MAX_COLLECTION).
    TooLarge,
    /// The key has several values, and the operation needs one.
    HasSiblings,
    /// The siblings would exceed [`MAX_SIBLINGS`](crate::MAX_SIBLINGS) or [`MAX_COLLECTION`](crate::MAX_COLLECTION).
    TooManySiblings,
    /// The rule of the keyspace merges integers, and the new value is none.
    RuleNeedsInteger,
    /// The rule of the keyspace merges lists, and the new value is none.
    RuleNeedsList,
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Refusal::WrongType => {
                "WRONGTYPE Operation against a key holding the wrong kind of value"
            }
            Refusal::NotAnInteger => "ERR value is not an integer or out of range",
            Refusal::NotADecimal => "ERR value is not a valid float",
            Refusal::FieldNotAnInteger => "ERR hash value is not an integer",
            Refusal::FieldNotADecimal => "ERR hash value is not a float",
            Refusal::Overflow => "ERR increment or decrement would overflow",
            Refusal::Infinite => "ERR increment would produce NaN or Infinity",
            Refusal::InfiniteNumber => "ERR value is NaN or Infinity",
            Refusal::TooLong => "ERR string exceeds maximum allowed size (proto-max-bulk-len)",
            Refusal::TooLarge => "ERR this set or hash has no room for that: it may take 2 MiB, with 64 bytes for each entry",
            Refusal::HasSiblings => "CONFLICT this key has the values of several concurrent writes: read them with `quorate get`, or replace them with SET",
            Refusal::TooManySiblings => "ERR a key of this keyspace takes at most 64 concurrent values, of 2 MiB together",
            Refusal::RuleNeedsInteger => "ERR this keyspace merges numbers: the value must be an integer of 64 bits",
            Refusal::RuleNeedsList => "ERR this keyspace merges lists: the value must be like a,b,c, without empty elements, and no JSON",
        })
    }
}

impl std::error::Error for Refusal {}
