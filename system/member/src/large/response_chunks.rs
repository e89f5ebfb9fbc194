//! Encodes the pairs of a range response in chunks.

use crate::convert;
use bytes::{Bytes, BytesMut};
use quorate_store::KeyValue;
use quorate_wire::raw::{append_range_kv, append_range_kv_part, range_kv_len};
use std::collections::VecDeque;

/// Bytes of a chunk. HTTP/2 queues what it is given, so a response that its client does not read takes this much memory
/// there.
pub const CHUNK: usize = 64 << 10;

/// The size of these pairs in a response.
pub fn encoded_len(pairs: &[KeyValue]) -> u64 {
    pairs.iter().map(|pair| range_kv_len(convert::key_value_ref(pair)) as u64).sum()
}

/// Pairs that wait to be encoded, in order. Encoded pairs are released.
#[derive(Debug, Default)]
pub struct ResponseChunks {
    pairs: VecDeque<KeyValue>,
    /// Bytes of the first pair that were encoded already.
    taken: usize,
}

impl ResponseChunks {
    /// Encodes all of these pairs.
    pub fn new(pairs: Vec<KeyValue>) -> ResponseChunks {
        ResponseChunks::after(pairs, 0)
    }

    /// Encodes these pairs without the first `taken` bytes.
    pub fn after(pairs: Vec<KeyValue>, taken: usize) -> ResponseChunks {
        ResponseChunks { pairs: pairs.into(), taken }
    }

    /// The position: the key of the first pair that is not encoded completely, and the number of its encoded bytes.
    pub fn position(&self) -> Option<(&Bytes, usize)> {
        self.pairs.front().map(|pair| (&pair.key, self.taken))
    }

    /// The number of pairs that are not encoded completely.
    pub fn pairs(&self) -> usize {
        self.pairs.len()
    }

    /// The next chunk: [`CHUNK`] bytes, or the rest, or `None`. Chunks are copies and keep no pair in memory.
    pub fn next_chunk(&mut self) -> Option<Bytes> {
        let mut chunk = BytesMut::new();
        while let Some(pair) = self.pairs.front() {
            let pair = convert::key_value_ref(pair);
            let (length, room) = (range_kv_len(pair), CHUNK - chunk.len());
            if chunk.is_empty() {
                chunk.reserve(if self.pairs.len() == 1 { length.min(CHUNK) } else { CHUNK });
            }
            if self.taken == 0 && length <= room {
                append_range_kv(pair, &mut chunk);
            } else {
                self.taken += append_range_kv_part(pair, self.taken, room, &mut chunk);
                if self.taken < length {
                    break;
                }
            }
            self.taken = 0;
            self.pairs.pop_front();
        }
        (!chunk.is_empty()).then(|| chunk.freeze())
    }
}

impl Iterator for ResponseChunks {
    type Item = Bytes;

    fn next(&mut self) -> Option<Bytes> {
        self.next_chunk()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_weight_of_a_pair_is_its_encoded_size() {
        let numbers = [0, 1, 127, 128, 16_383, 16_384, 1 << 35, i64::MAX, -1];
        let sizes = [0, 1, 100, 127, 128, 16_300, 16_384, 3 << 20];
        for (number, other) in numbers.iter().flat_map(|a| numbers.iter().map(move |b| (*a, *b))) {
            for size in sizes {
                let pair = KeyValue {
                    key: vec![1; size.min(200)].into(),
                    value: vec![2; size].into(),
                    create_revision: number,
                    mod_revision: other,
                    version: number / 2,
                    lease: other / 3,
                };
                let encoded = range_kv_len(convert::key_value_ref(&pair)) as u64;
                assert_eq!(pair.weight(), encoded, "{number} {other} {size}");
            }
        }
    }

    fn pair(number: usize, value: usize) -> KeyValue {
        KeyValue {
            key: format!("key-{number}").into(),
            value: vec![number as u8; value].into(),
            create_revision: 1,
            mod_revision: 1 << 40,
            version: 3,
            lease: 7 * (number as i64 % 2),
        }
    }

    #[test]
    fn chunks_are_the_encoded_pairs_wherever_they_are_cut() {
        let sizes = [0, 10, CHUNK - 60, CHUNK, 3 * CHUNK + 1, 5, 0, 2 * CHUNK, 70_000, 1];
        let pairs: Vec<KeyValue> = sizes.into_iter().enumerate().map(|(n, v)| pair(n, v)).collect();
        let mut whole = BytesMut::new();
        pairs.iter().for_each(|pair| append_range_kv(convert::key_value_ref(pair), &mut whole));
        assert_eq!(encoded_len(&pairs), whole.len() as u64);
        // The sums in the state are the same as the encoded sizes.
        assert_eq!(pairs.iter().map(KeyValue::weight).sum::<u64>(), whole.len() as u64);

        let chunks: Vec<Bytes> = ResponseChunks::new(pairs.clone()).collect();
        assert_eq!(chunks.concat(), whole);
        let full = chunks.iter().filter(|chunk| chunk.len() == CHUNK).count();
        assert_eq!(full, whole.len() / CHUNK, "all but the last one are full");

        // Stops after any number of chunks and continues from the position.
        for count in 0..=chunks.len() {
            let mut first = ResponseChunks::new(pairs.clone());
            let mut bytes = first.by_ref().take(count).collect::<Vec<_>>().concat();
            let rest = first.position().map_or_else(ResponseChunks::default, |(key, taken)| {
                let rest = pairs.iter().skip_while(|pair| pair.key != key);
                ResponseChunks::after(rest.cloned().collect(), taken)
            });
            bytes.extend(rest.flatten());
            assert_eq!(bytes, whole, "after {count} pieces");
        }
    }
}
