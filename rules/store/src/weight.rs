//! The weight of a pair: its encoded size in the answer to a range.
//!
//! A gRPC message begins with its length, so the server must know the size of an answer before it
//! sends the first byte. `count.rs` adds up the sizes in advance. A weight is the length of a pair
//! as an element of the repeated field in `etcdserverpb.RangeResponse`. It is computed without
//! encoding the pair; tests of the server compare both. Sums of weights are stored in the engine: a
//! change of this computation must raise [`WEIGHTS`], which rebuilds the sums.

use crate::KeyValue;
use crate::layout::{HEADER, Header, Malformed};
use std::ops::AddAssign;

/// The version of this computation.
pub(crate) const WEIGHTS: u32 = 1;

/// A number of pairs and their total weight.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Sum {
    /// The number of pairs.
    pub keys: u64,
    /// Their encoded size in bytes.
    pub bytes: u64,
}

impl AddAssign for Sum {
    fn add_assign(&mut self, more: Sum) {
        self.keys += more.keys;
        self.bytes += more.bytes;
    }
}

impl std::iter::Sum for Sum {
    fn sum<I: Iterator<Item = Sum>>(parts: I) -> Sum {
        let mut sum = Sum::default();
        parts.for_each(|part| sum += part);
        sum
    }
}

impl KeyValue {
    /// The encoded size of the pair in the answer to a range.
    pub fn weight(&self) -> u64 {
        let numbers = [self.create_revision, self.mod_revision, self.version, self.lease];
        weight(self.key.len(), self.value.len(), numbers)
    }
}

/// The weight of a key with this record.
pub(crate) fn of_record(key: &[u8], record: &[u8]) -> Result<u64, Malformed> {
    let Header { begun, create, version, lease } = Header::read(record)?;
    let numbers = [create, begun.revision, version, lease];
    Ok(weight(key.len(), record.len() - HEADER, numbers))
}

fn weight(key: usize, value: usize, numbers: [i64; 4]) -> u64 {
    // Field numbers are below 16: a tag takes one byte. Empty and zero fields are omitted.
    let bytes = |length: u64| if length == 0 { 0 } else { 1 + varint(length) + length };
    let number = |number: i64| if number == 0 { 0 } else { 1 + varint(number as u64) };
    let fields = bytes(key as u64) + bytes(value as u64);
    let length = numbers.into_iter().map(number).sum::<u64>() + fields;
    1 + varint(length) + length
}

/// The length of a number as a varint: seven bits per byte.
fn varint(number: u64) -> u64 {
    u64::from((70 - (number | 1).leading_zeros()) / 7)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_take_a_byte_for_seven_bits() {
        for (number, bytes) in
            [(0, 1), (1, 1), (127, 1), (128, 2), (16_383, 2), (16_384, 3), (1 << 62, 9)]
        {
            assert_eq!(varint(number), bytes, "{number}");
        }
        assert_eq!(varint(u64::MAX), 10);
    }

    #[test]
    fn a_weight_is_the_encoded_length_of_a_pair() {
        assert_eq!(KeyValue::default().weight(), 2);
        let pair = KeyValue {
            key: "key".into(),
            value: vec![0; 200].into(),
            create_revision: 2,
            mod_revision: 300,
            version: 1,
            lease: -1,
        };
        let fields = (1 + 1 + 3) + (1 + 2 + 200) + (1 + 1) + (1 + 2) + (1 + 1) + (1 + 10);
        assert_eq!(pair.weight(), 1 + 2 + fields);
    }
}
