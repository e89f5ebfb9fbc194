//! Reads that leave records out.

use super::{RECORDS, around, spans, write};
use crate::reader::{RangeSize, ReadError, Reader, bounds};
use crate::{Answer, EngineError, EngineRead, KeyRange, Sum, Txn, View};
use std::borrow::Cow;

impl<V: EngineRead> View<V> {
    /// The state for a user who reads this range, at once or in pages. If the range [spans](spans) records, no read of several keys finds
    /// any record there.
    pub fn for_user(&self, range: &KeyRange) -> View<V> {
        self.hiding_records(self.has_services() && spans(range))
    }

    /// Does what [`View::read_txn`] does, without the records that the transaction does not name.
    ///
    /// # Errors
    /// As [`View::range`].
    ///
    /// # Panics
    /// As [`View::read_txn`].
    pub fn read_user_txn(&self, txn: &Txn) -> Result<Answer, ReadError> {
        if !self.has_services() || !write::has_parts(txn) {
            return self.read_txn(txn);
        }
        let answer = self.read_txn(&write::split_txn(self, txn, &mut Vec::new())?)?;
        Ok(write::join_txn(txn, answer).expect("each operation has an answer"))
    }
}

impl<'a, R: EngineRead> Reader<'a, R> {
    /// The parts of a range that this reader sees, ascending.
    pub fn parts<'r>(&self, range: &'r KeyRange) -> Cow<'r, [KeyRange]> {
        match self.hides_records && !range.is_single() {
            true => Cow::Owned(around(range, &RECORDS)),
            false => Cow::Borrowed(std::slice::from_ref(range)),
        }
    }

    /// The same reader, which sees all keys.
    pub fn with_records(&self) -> Reader<'a, R> {
        Reader { hides_records: false, ..*self }
    }

    /// The size of the first `limit` newest pairs of a range, and the number of all pairs.
    pub fn measure_parts(&self, range: &KeyRange, limit: u64) -> Result<RangeSize, EngineError> {
        let mut size = RangeSize { pairs: Sum::default(), count: 0 };
        for part in self.parts(range).iter() {
            let ((from, to), left) = (bounds(part), limit - size.pairs.keys);
            let all = self.counts.measure(self.engine, from, to)?;
            size.count += all.keys;
            if all.keys <= left {
                size.pairs += all;
            } else if left > 0 {
                size.pairs += self.counts.measure_first(self.engine, from, to, left)?;
            }
        }
        Ok(size)
    }
}
