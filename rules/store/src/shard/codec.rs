//! The bytes of the types of shards, in the log, in the state and between members.
//!
//! A struct is its fields in the listed order, and an enum is the number of its variant followed by the fields. Integers have seven bits in each byte. Lists and
//! strings follow their length. **These lists are a stored format:** a further field needs a further variant.

use super::state::Barrier;
use super::*;
use crate::*;
use bytes::{Buf, Bytes};
use std::sync::Arc;

/// How deep lists may be nested in each other.
const MAX_DEPTH: u32 = 128;

/// Bytes that are being decoded.
#[derive(Debug)]
pub struct Input {
    bytes: Bytes,
    depth: u32,
}

/// A type with a binary format.
pub trait Codec: Sized {
    /// Appends the value.
    fn put(&self, out: &mut Vec<u8>);
    /// Takes a value from the front.
    fn get(input: &mut Input) -> Option<Self>;

    /// The bytes of the value.
    fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(64);
        self.put(&mut out);
        out
    }

    /// The value that fills these bytes.
    fn decode(bytes: Bytes) -> Option<Self> {
        let mut input = Input { bytes, depth: 0 };
        Self::get(&mut input).filter(|_| input.bytes.is_empty())
    }
}

/// Implements [`Codec`] for a struct or an enum, from the list of its fields or variants.
#[doc(hidden)]
#[macro_export]
macro_rules! codec {
    (struct $name:ident { $($field:tt),* }) => {
        impl $crate::shard::Codec for $name {
            fn put(&self, out: &mut Vec<u8>) {
                $($crate::shard::Codec::put(&self.$field, out);)*
            }
            fn get(input: &mut $crate::shard::codec::Input) -> Option<Self> {
                Some($name { $($field: $crate::shard::Codec::get(input)?),* })
            }
        }
    };
    (enum $name:ident { $($number:literal $variant:ident $(($($item:ident),*))? $({$($field:ident),*})?),* $(,)? }
        $(else $other:ident => $instead:expr)?) => {
        impl $crate::shard::Codec for $name {
            fn put(&self, out: &mut Vec<u8>) {
                match self {
                    $($name::$variant $(($($item),*))? $({$($field),*})? => {
                        out.push($number);
                        $($($crate::shard::Codec::put($item, out);)*)?
                        $($($crate::shard::Codec::put($field, out);)*)?
                    })*
                    $($other => $crate::shard::Codec::put(&$instead, out),)?
                }
            }
            fn get(input: &mut $crate::shard::codec::Input) -> Option<Self> {
                match <u64 as $crate::shard::Codec>::get(input)? {
                    $($number => {
                        $($(let $item = $crate::shard::Codec::get(input)?;)*)?
                        $($(let $field = $crate::shard::Codec::get(input)?;)*)?
                        Some($name::$variant $(($($item),*))? $({$($field),*})?)
                    })*
                    _ => None,
                }
            }
        }
    };
}

impl Codec for u64 {
    fn put(&self, out: &mut Vec<u8>) {
        let mut rest = *self;
        while rest >= 0x80 {
            out.push(rest as u8 | 0x80);
            rest >>= 7;
        }
        out.push(rest as u8);
    }

    fn get(input: &mut Input) -> Option<u64> {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let byte = input.bytes.try_get_u8().ok()?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some(value);
            }
        }
        None
    }
}

/// Implements [`Codec`] for a type that is stored as another one.
macro_rules! stored_as {
    ($name:ty, $stored:ty, $to:expr, $from:expr) => {
        impl Codec for $name {
            fn put(&self, out: &mut Vec<u8>) {
                let to: fn(&$name) -> $stored = $to;
                to(self).put(out);
            }

            fn get(input: &mut Input) -> Option<$name> {
                let from: fn($stored) -> Option<$name> = $from;
                from(<$stored>::get(input)?)
            }
        }
    };
}

stored_as!(u32, u64, |it| u64::from(*it), |it| it.try_into().ok());
stored_as!(i64, u64, |it| *it as u64, |it| Some(it as i64));
stored_as!(bool, u64, |it| u64::from(*it), |it| (it < 2).then_some(it == 1));
stored_as!(u128, (u64, u64), |it| ((*it >> 64) as u64, *it as u64), |(high, low)| {
    Some(u128::from(high) << 64 | u128::from(low))
});
stored_as!(String, Bytes, |it| it.clone().into(), |it| String::from_utf8(it.to_vec()).ok());

impl Codec for Bytes {
    fn put(&self, out: &mut Vec<u8>) {
        (self.len() as u64).put(out);
        out.extend_from_slice(self);
    }

    fn get(input: &mut Input) -> Option<Bytes> {
        let length = u64::get(input)?;
        (length <= input.bytes.len() as u64).then(|| input.bytes.split_to(length as usize))
    }
}

impl<T: Codec> Codec for Vec<T> {
    fn put(&self, out: &mut Vec<u8>) {
        (self.len() as u64).put(out);
        self.iter().for_each(|item| item.put(out));
    }

    fn get(input: &mut Input) -> Option<Vec<T>> {
        let count = u64::get(input).filter(|_| input.depth < MAX_DEPTH)?;
        input.depth += 1;
        let items = (0..count).map(|_| T::get(input)).collect();
        input.depth -= 1;
        items
    }
}

impl<T: Codec> Codec for Option<T> {
    fn put(&self, out: &mut Vec<u8>) {
        self.is_some().put(out);
        self.iter().for_each(|item| item.put(out));
    }

    fn get(input: &mut Input) -> Option<Option<T>> {
        if bool::get(input)? { T::get(input).map(Some) } else { Some(None) }
    }
}

impl<A: Codec, B: Codec> Codec for (A, B) {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
        self.1.put(out);
    }

    fn get(input: &mut Input) -> Option<(A, B)> {
        Some((A::get(input)?, B::get(input)?))
    }
}

macro_rules! pointer {
    ($($name:ident),*) => {$(
        impl<T: Codec> Codec for $name<T> {
            fn put(&self, out: &mut Vec<u8>) {
                T::put(self, out);
            }

            fn get(input: &mut Input) -> Option<$name<T>> {
                T::get(input).map($name::new)
            }
        }
    )*};
}
pointer!(Box, Arc);

codec!(struct KeyRange { key, end });
codec!(struct Put { key, value, lease, prev_kv, ignore_value, ignore_lease });
codec!(struct Delete { range, prev_kv });
codec!(struct Range {
    range, limit, revision, order, target, keys_only, count_only,
    min_mod_revision, max_mod_revision, min_create_revision, max_create_revision
});
codec!(enum SortOrder { 0 None, 1 Ascend, 2 Descend });
codec!(enum SortTarget { 0 Key, 1 Version, 2 Create, 3 Mod, 4 Value });
codec!(struct Txn { compares, success, failure });
codec!(enum TxnOp { 0 Range(it), 1 Put(it), 2 Delete(it), 3 Txn(it) });
codec!(struct Compare { range, result, target });
codec!(enum CompareResult { 0 Equal, 1 Greater, 2 Less, 3 NotEqual });
codec!(enum CompareTarget { 0 Version(it), 1 Create(it), 2 Mod(it), 3 Value(it), 4 Lease(it) });
codec!(struct KeyValue { key, value, create_revision, mod_revision, version, lease });
codec!(struct RangeAnswer { kvs, more, count });
codec!(struct Event { delete, kv, prev });
codec!(struct Fence { lock, token });
codec!(struct Guard { prefix, lock });
codec!(struct Fenced { guard, current, given });
codec!(struct OperationId { user, client, sequence, received, request });
codec!(struct OperationRecord { id, revision, changed, succeeded, deleted });
// Steps and queries have no other answers and no other errors.
codec!(enum Answer {
    0 Range(it), 1 Put { prev }, 2 Delete { deleted, prev }, 3 Txn { succeeded, answers }, 4 Compact,
} else _other => Answer::Compact);
codec!(enum StoreError {
    0 Shard(it), 1 KeyNotFound, 2 LeaseNotFound, 3 Compacted { asked, compacted }, 4 NoSpace, 5 Corrupt,
    6 OperationForgotten, 7 OperationReused, 8 Fenced(it), 9 FutureRevision { asked, current },
} else other => StoreError::Shard(ShardError::Limit(other.to_string())));

codec!(struct ShardSet { 0 });
codec!(struct ShardMap { epoch, generation, next, moved, segments });
codec!(struct TransactionId { number, origin });
codec!(struct Holder { id, home, patience_ms, serial });
codec!(struct Part { shards, compares, required, reads, writes });
codec!(struct Prepare { holder, is_home, queues, part, fences, moves });
codec!(enum Found { 0 Nothing, 1 Holds, 2 Fails });
codec!(struct Vote { serial, revision, compares, reads, refusals, departure });
codec!(struct Departure { pinned, operations, forgotten });
codec!(struct Transfer { index, map, revision, leaving, arriving, operations, forgotten });
codec!(struct Share { group, serial, chosen });
codec!(struct Lock { range, is_exclusive });
codec!(struct Intent { holder, locks, writes, transfer });
codec!(enum Decision { 0 Committed(shares, revision), 1 Aborted(serial) });
codec!(struct Barrier { before, last, count });
codec!(enum Step {
    0 Apply { txn, fences, operation }, 1 Prepare(it), 2 Stage { id, serial, transfer },
    3 Decide { id, shares, operation }, 4 Inquire { id }, 5 Finish { id, share }, 6 Forget { id },
    7 Recall { key, operation },
});
codec!(enum Query {
    0 Read { txn, before }, 1 Collect(part), 2 Validate { part, revision },
    3 Peek { range, keys, bytes, lists_pinned }, 4 Changes { range, epoch, from }, 5 Status,
});
codec!(struct Peek { end, pinned });
codec!(struct Changes { events, next, barrier });
codec!(struct Status { map, revision, keys, bytes, waiting, open, leader, load });
codec!(enum Reply {
    0 Applied(answer, revision), 1 Vote(it), 2 Committed(shares, revision), 3 Aborted, 4 Repeated(it), 5 Gone,
    6 Done, 7 Changed, 8 Peek(it), 9 Changes(it), 10 Status(it), 11 Refused(it),
});
codec!(enum ShardError {
    0 Locked(it), 1 WrongShard(it), 2 TooLate(it), 3 TooLarge(it), 4 NeedsTag, 5 Limit(it),
    6 Count(it), 7 NotShardable, 8 Used(it), 9 Outdated(key),
});
