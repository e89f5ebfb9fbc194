//! What the clients know of one keyspace.

use super::leases::Promise;
use crate::oracles::store_model::StoreModel;
use quorate_base::Instant;
use std::collections::BTreeMap;

/// What is known of a keyspace, to check the answers of its members.
#[derive(Default)]
pub struct Observed {
    /// The naive store that the answers are compared with.
    pub model: StoreModel,
    /// The greatest revision of an acknowledged write.
    pub(super) acknowledged: i64,
    /// That revision after each acknowledgement, with its time.
    acknowledgements: Vec<(Instant, i64)>,
    /// The last time when two members believed to lead. Lease answers of a deposed leader promise nothing, as in etcd,
    /// where a keep-alive does not ask a quorum either.
    pub(super) two_led_at: Option<Instant>,
    /// The promised lifetime of each lease.
    pub(super) promises: BTreeMap<i64, Promise>,
}

impl Observed {
    /// A keyspace whose members have founded its group.
    pub fn founded() -> Observed {
        Observed { model: StoreModel::founded(), ..Observed::default() }
    }

    /// A write at this revision was acknowledged.
    pub(super) fn acknowledge(&mut self, now: Instant, revision: i64) {
        self.acknowledged = self.acknowledged.max(revision);
        self.acknowledgements.push((now, self.acknowledged));
    }

    /// The greatest revision of a write that was acknowledged before this time.
    pub(super) fn acknowledged_before(&self, time: Instant) -> i64 {
        let earlier = self.acknowledgements.partition_point(|(at, _)| *at < time);
        self.acknowledgements[..earlier].last().map_or(0, |(_, revision)| *revision)
    }
}
