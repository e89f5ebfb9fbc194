//! Decides when a replica compares its keys with each peer (anti-entropy).
//!
//! Plain keys are compared regularly, with a tree of hashes. Serial keys have no such tree, and a majority has each of them anyway. So they are copied only
//! after a start, a move, an interruption, or on demand.

use super::{Replica, serves};
use crate::Node;
use quorate_base::{Input, Instant, NodeId, Out, Ticket};
use quorate_engine::Engine;
use quorate_quorum::{KeyRange, Request};
use std::collections::BTreeSet;

/// After this many failed comparisons in a row, a peer counts as unreachable.
const FAILURES: u32 = 3;

/// Another replica of some of the same partitions.
pub(super) struct Peer {
    /// The keys that both replicas serve.
    ranges: Vec<KeyRange>,
    /// When the next comparison begins; `None` while one runs.
    due: Option<Instant>,
    /// The replicas may differ, and no comparison has begun and ended since.
    may_differ: bool,
    failures: u32,
    is_suspected: bool,
}

impl<E: Engine> Replica<E> {
    /// Plans a comparison with each peer.
    pub(super) fn plan_repairs(&mut self, now: Instant) {
        let peer = |node: NodeId| {
            let ranges = self.ranges(|owners| serves(owners, self.id) && serves(owners, node));
            let is_suspected = self.peers.get(&node).is_some_and(|peer| peer.is_suspected);
            let peer = Peer { ranges, due: Some(now), may_differ: true, failures: 0, is_suspected };
            (node != self.id && !peer.ranges.is_empty()).then_some((node, peer))
        };
        self.peers = self.layout.nodes().into_iter().filter_map(peer).collect();
    }

    /// Plans a comparison with each peer that is no longer suspected.
    pub(super) fn repair_recovered(&mut self, suspects: &BTreeSet<NodeId>, now: Instant) {
        for (node, peer) in &mut self.peers {
            if std::mem::replace(&mut peer.is_suspected, suspects.contains(node))
                && !peer.is_suspected
            {
                (peer.due, peer.may_differ) = (Some(now), true);
            }
        }
    }

    /// Plans a comparison with a peer that has missed a write for which there is no hint.
    pub(super) fn repair_soon(&mut self, node: NodeId, now: Instant) {
        let soon = now + self.upkeep.step;
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.due = Some(peer.due.map_or(soon, |due| due.min(soon)));
        }
    }

    pub(super) fn next_repair(&self) -> Option<Instant> {
        self.peers.values().filter_map(|peer| peer.due).min()
    }

    /// Begins the comparisons that are due.
    pub(super) fn begin_repairs(&mut self, now: Instant, out: &mut Out<Node<E>>) {
        let mut requests = Vec::new();
        for (with, peer) in &mut self.peers {
            if peer.due.take_if(|due| *due <= now).is_some() {
                let compare =
                    |range: &KeyRange| Request::Compare { with: *with, range: range.clone() };
                requests.extend(peer.ranges.iter().map(compare));
            }
        }
        for request in requests {
            self.step_plain(Input::Request(request), now, out);
        }
    }

    /// A comparison has ended. Its repairs are durable with the write `last`.
    pub(super) fn compared(&mut self, with: NodeId, complete: bool, now: Instant, last: Ticket) {
        let Some(peer) = self.peers.get_mut(&with).filter(|peer| peer.due.is_none()) else {
            return;
        };
        if !complete {
            (peer.due, peer.may_differ) = (Some(now + self.upkeep.step), true);
            peer.failures = peer.failures.saturating_add(1);
            return;
        }
        (peer.due, peer.failures) = (Some(now + self.upkeep.comparison), 0);
        self.copy.written = last;
        // In epoch 0 the peer may be a build that knows no pages. A move has copies of its own, and the next layout plans these again.
        if std::mem::take(&mut peer.may_differ)
            && self.layout.epoch > 0
            && !self.layout.is_copying()
        {
            self.copy.plan(with, &peer.ranges, true);
        }
    }

    /// True if this replica has everything that its peers had when the repairs were last planned.
    pub(super) fn is_synced(&self) -> bool {
        self.has_copied() && self.peers.values().all(|peer| !peer.may_differ)
    }

    pub(super) fn unreachable_peer(&self) -> Option<NodeId> {
        self.peers
            .iter()
            .find(|(_, peer)| peer.failures >= FAILURES)
            .map(|(node, _)| *node)
            .or_else(|| self.copy.silent_peer())
    }
}
