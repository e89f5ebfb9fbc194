//! Answers a range from the answers of its parts: the shards of a keyspace, or the keys between the records of services.

use crate::{Range, RangeAnswer, SortOrder, SortTarget};

impl Range {
    /// What each part reads for this range. The parts keep the values if the pairs are sorted by them.
    pub fn for_part(&self) -> Range {
        let keys_only = self.keys_only && self.target != SortTarget::Value;
        let by_key = Range { keys_only, target: SortTarget::Key, ..self.clone() };
        // With the order NONE and without filters, etcd sorts only the first keys: one more than the limit.
        let is_limited_first = self.order == SortOrder::None && !by_key.compares_revisions();
        match is_limited_first && self.limit > 0 && self.target != SortTarget::Key {
            true => Range { limit: self.limit.saturating_add(1), ..by_key },
            false => Range { target: self.target, ..by_key },
        }
    }

    /// The answer to this range, from what its parts have answered to [`Range::for_part`].
    pub fn join_parts(&self, answers: impl IntoIterator<Item = RangeAnswer>) -> RangeAnswer {
        self.merge([self.for_part().merge(answers)])
    }

    /// The answer to this range, from the answers of several shards. They must have values if the pairs are sorted by them.
    pub fn merge(&self, answers: impl IntoIterator<Item = RangeAnswer>) -> RangeAnswer {
        let mut all = RangeAnswer::default();
        for RangeAnswer { kvs, more, count } in answers {
            all.kvs.extend(kvs);
            (all.more, all.count) = (all.more || more, all.count + count);
        }
        all.kvs.sort_by(|a, b| a.key.cmp(&b.key));
        if self.target == SortTarget::Key && self.order == SortOrder::Descend {
            all.kvs.reverse();
        }
        self.arrange(&mut all);
        all
    }
}
