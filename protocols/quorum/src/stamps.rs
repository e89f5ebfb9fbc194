//! The stamps of writes: where they come from, and when a write gets a higher one.

use crate::coordinator::Order;
use crate::message::{Message, Token};
use crate::{Node, Storage, Update};
use quorate_base::{Instant, NodeId, Out, Ticket, mutant};
use quorate_clock::{ClockError, HybridClock, HybridStamp};
use std::time::Duration;

impl<V: Update, S: Storage<V>> Node<V, S> {
    /// The same node for clocks that may step, in both directions and by any amount. It refuses no write and ignores no message because of a stamp. A
    /// write to a key with a stamp from the future gets the next higher stamp, and other keys keep the time of day.
    ///
    /// The node must be a replica of the keys that it writes.
    #[must_use]
    pub fn with_stepping_clock(mut self) -> Node<V, S> {
        self.clock_may_step = true;
        self
    }

    /// Replaces [`Config::origin`](crate::Config::origin), because the time of day may have stepped.
    pub fn set_origin(&mut self, origin: Duration, now: Instant) {
        self.config.origin = origin;
        self.replica.started_before(self.time_of_day(now));
    }

    /// A new stamp above `last`.
    pub(crate) fn stamp_above(
        &mut self,
        last: HybridStamp,
        now: Instant,
    ) -> Result<HybridStamp, ClockError> {
        let (time, drift) = (self.time_of_day(now), self.config.max_drift);
        if !self.clock_may_step {
            return self.clock.receive(last, time);
        }
        if self.clock.last().wall > time.saturating_add(drift) {
            self.clock = HybridClock::new(self.run, drift);
        }
        // The next count of `last` belongs to the deletion of an expired value.
        let wall = last.wall.saturating_add(Duration::from_nanos(1));
        let next = HybridStamp { wall, logical: 0, node: self.run };
        Ok(self.clock.receive(last, time).unwrap_or(next))
    }

    /// A replica does not know whether the state was deleted.
    pub(crate) fn doubted(
        &mut self,
        from: NodeId,
        token: Token,
        floor: HybridStamp,
        voucher: Token,
        now: Instant,
        out: &mut Out<Self>,
    ) {
        self.vouchers.insert(from, voucher);
        let Some(writing) = self.writes.get(&token) else {
            return self.vouch(from, token, voucher, out);
        };
        let (key, state, replaces) = (writing.key.clone(), writing.state.clone(), writing.replaces);
        if replaces && state.newest() > floor {
            return;
        }
        // Later operations may have built on this one, and a higher stamp would undo them. Their result stands for this one, too.
        let later = self.replica.state(&key).filter(|own| {
            let is_covered = || !replaces && self.replica.includes(&key, &state);
            writing.order != Order::None && *own != state && !is_covered()
        });
        // A write that is in the memory of this node only has nobody to vouch for it.
        if later.is_none() && self.write_above(token, floor, now, out) {
            return;
        }
        if let Some(state) = later.or_else(|| self.replica.includes(&key, &state).then_some(state))
        {
            let voucher = Some(voucher);
            self.send(Ticket(0), from, Message::Store { token, key, state, voucher }, out);
        }
    }

    /// A replica has a higher stamp than a client's write. The stamp may come from a fast clock and belong to an older write, which would win
    /// against this one. So the write starts again above it. False if that is not necessary: the client has its answer, or replaces nothing.
    pub(crate) fn write_above(
        &mut self,
        token: Token,
        stamp: HybridStamp,
        now: Instant,
        out: &mut Out<Self>,
    ) -> bool {
        let writing = &self.writes[&token];
        if !writing.is_open || !writing.replaces {
            return false;
        }
        if mutant!(QUORUM_601_OLDER_STAMP_IS_ACKNOWLEDGED) {
            return false;
        }
        // The clock does not remember stamps from the future, so the key must keep two writes from getting the same one.
        let own = self.replica.state(&writing.key).filter(|_| self.clock_may_step);
        let last = own.map_or(stamp, |own| stamp.max(own.newest()));
        // Without a stamp the write ends at its deadline, as unknown: some replicas may have it.
        if let Ok(above) = self.stamp_above(last, now)
            && let Some(writing) = self.writes.get_mut(&token)
        {
            writing.state.restamp(above);
            writing.has.clear();
            self.store_everywhere(token, out);
        }
        true
    }
}
