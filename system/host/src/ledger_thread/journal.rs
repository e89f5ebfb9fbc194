//! The writes of a ledger as entries of the member's log.
//!
//! A write may be larger than an entry, so it is divided. The last byte of each entry says whether the entry begins a
//! write, and whether it ends one. A write whose end was lost in a crash does not count.

use bytes::Bytes;
use quorate_ledger::{Error, Write};

const PART_BYTES: usize = 1 << 20;
const BEGINS: u8 = 1;
const ENDS: u8 = 2;

pub fn divide(write: &Write) -> Vec<Bytes> {
    let bytes = write.encode();
    let last = (bytes.len() - 1) / PART_BYTES;
    let mark = |at| if at == 0 { BEGINS } else { 0 } | if at == last { ENDS } else { 0 };
    bytes
        .chunks(PART_BYTES)
        .enumerate()
        .map(|(at, part)| [part, &[mark(at)]].concat().into())
        .collect()
}

pub fn join(entries: &[Bytes]) -> Result<Vec<Write>, Error> {
    let (mut writes, mut bytes) = (Vec::new(), Vec::new());
    for (mark, part) in entries.iter().filter_map(|entry| entry.split_last()) {
        if mark & BEGINS != 0 {
            bytes.clear();
        }
        bytes.extend_from_slice(part);
        if mark & ENDS != 0 {
            writes.push(Write::decode(&std::mem::take(&mut bytes).into())?);
        }
    }
    Ok(writes)
}
