//! Finds the first owner of a key that answers, for the [operations that have one order](crate#one-order).
//!
//! Such an operation must not be sent twice. So it goes only to an owner that has answered a *probe* which was sent
//! after the operation arrived. One probe serves all operations that wait. A probe is a question for the status of a
//! replica, and needs no disk.

use crate::ask::Told;
use quorate_base::{Instant, NodeId};
use quorate_ring::Layout;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The time without an answer after which a node counts as unreachable.
pub(crate) const UNREACHABLE: Duration = Duration::from_secs(1);
/// The time after which a probe is repeated, and after which a suspected node counts as unreachable.
pub(crate) const REPEAT: Duration = Duration::from_millis(200);
/// The pause after [`Told::Moved`], in which both nodes exchange their layouts.
pub(crate) const PAUSE: Duration = Duration::from_millis(10);

/// What the probes have found out about one node.
#[derive(Clone, Debug, Default)]
struct Peer {
    /// The id of the newest probe that the node has answered. Probes and questions share their ids, which ascend.
    answered: u64,
    /// Probes go on until one is answered, so a node that returns is noticed.
    open: Option<Unanswered>,
    /// The questions that wait for the answer.
    waiting: BTreeSet<u64>,
}

/// Probes that have no answer yet.
#[derive(Clone, Copy, Debug)]
struct Unanswered {
    /// How long all but the last one have waited.
    waited: Duration,
    /// When the last one was sent.
    sent: Instant,
    /// When the next one is due.
    due: Instant,
}

impl Unanswered {
    /// Each probe counts for [`REPEAT`] at most. So a pause of this node does not make others unreachable.
    fn silence(&self, now: Instant) -> Duration {
        self.waited + now.since(self.sent).min(REPEAT)
    }
}

/// The probes of one node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Probes {
    peers: BTreeMap<NodeId, Peer>,
    /// The owners of the last layout that have not answered under the present one, and until when they matter.
    former: Option<(BTreeSet<NodeId>, Instant)>,
}

impl Probes {
    /// Probes a node. Returns for how long it has been silent; `None` if it counts as unreachable.
    fn probe(
        &mut self,
        node: NodeId,
        suspects: &BTreeSet<NodeId>,
        now: Instant,
    ) -> Option<Duration> {
        let new = Unanswered { waited: Duration::ZERO, sent: now, due: now };
        let open = self.peers.entry(node).or_default().open.get_or_insert(new);
        let patience = if suspects.contains(&node) { REPEAT } else { UNREACHABLE };
        Some(open.silence(now)).filter(|silence| *silence < patience)
    }

    /// The first of these owners that is reachable. `None` while the question with this id must wait. `local` needs no
    /// probe.
    pub fn first(
        &mut self,
        id: u64,
        owners: impl Iterator<Item = NodeId>,
        (local, suspects): (Option<NodeId>, &BTreeSet<NodeId>),
        now: Instant,
    ) -> Option<NodeId> {
        let mut is_first = true;
        for owner in owners {
            if Some(owner) == local || self.peers.get(&owner).is_some_and(|it| it.answered > id) {
                return is_first.then_some(owner);
            }
            let Some(silence) = self.probe(owner, suspects, now) else { continue };
            self.peers.entry(owner).or_default().waiting.insert(id);
            // Behind a late owner the next ones are probed, too. So several silent owners cost one wait.
            if silence < REPEAT {
                break;
            }
            is_first = false;
        }
        None
    }

    /// The layout has changed. Until these nodes know that, they may perform operations as the first owners of keys.
    pub fn layout_changed(&mut self, former: BTreeSet<NodeId>, now: Instant) {
        let earlier = self.former.take().filter(|(_, until)| now < *until);
        let all = former.into_iter().chain(earlier.into_iter().flat_map(|(nodes, _)| nodes));
        self.former = Some((all.collect(), now + UNREACHABLE));
    }

    /// A node has answered under the present layout. Before that, it has sent its unfinished writes to the present
    /// owners.
    pub fn has_layout(&mut self, node: NodeId) {
        if let Some((former, _)) = &mut self.former {
            former.remove(&node);
        }
    }

    /// True while a reachable node may still perform operations under the last layout.
    pub fn awaits_former_owners(&mut self, suspects: &BTreeSet<NodeId>, now: Instant) -> bool {
        let Some((mut former, until)) = self.former.take() else { return false };
        former.retain(|node| now < until && self.probe(*node, suspects, now).is_some());
        self.former = (!former.is_empty()).then_some((former, until));
        self.former.is_some()
    }

    /// Handles the answer to a probe. Returns the questions that have waited for it.
    pub fn answered(&mut self, from: NodeId, id: u64, told: &Told, now: Instant) -> BTreeSet<u64> {
        let Some(peer) = self.peers.get_mut(&from) else { return BTreeSet::new() };
        if matches!(told, Told::Status(_)) {
            (peer.answered, peer.open) = (peer.answered.max(id), None);
            return std::mem::take(&mut peer.waiting);
        }
        // The node has another layout, or its replica is not open yet.
        if let Some(open) = peer.open.as_mut().filter(|open| open.silence(now) < UNREACHABLE) {
            open.due = open.due.min(now + PAUSE);
        }
        BTreeSet::new()
    }

    /// When the next probe is due.
    pub fn wakes(&self) -> Option<Instant> {
        self.peers.values().filter_map(|peer| Some(peer.open?.due)).min()
    }

    /// A node that must get a probe now.
    pub fn next(&mut self, layout: &Layout, local: Option<NodeId>, now: Instant) -> Option<NodeId> {
        loop {
            let is_due = |peer: &Peer| peer.open.is_some_and(|open| open.due <= now);
            let (&node, peer) = self.peers.iter_mut().find(|(_, peer)| is_due(peer))?;
            let waited = peer.open?.silence(now);
            peer.open = Some(Unanswered { waited, sent: now, due: now + REPEAT });
            let matters = waited < UNREACHABLE || layout.nodes().contains(&node);
            if matters && Some(node) != local {
                return Some(node);
            }
            // The record of this peer is dropped. As a former owner, it would be probed and waited for again.
            if let Some((former, _)) = &mut self.former {
                former.remove(&node);
            }
            self.peers.remove(&node);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dead_former_owner_costs_one_wait_however_often_the_layout_changes() {
        let (mut probes, layout, dead) = (Probes::default(), Layout::default(), NodeId(3));
        probes.layout_changed([dead].into(), Instant(0));
        let waits = (0..400).filter(|step| {
            let now = Instant(0) + PAUSE * *step;
            if step % 50 == 49 {
                probes.layout_changed(BTreeSet::new(), now);
            }
            while probes.next(&layout, None, now).is_some() {}
            probes.awaits_former_owners(&BTreeSet::new(), now)
        });
        let waited = PAUSE * waits.count() as u32;
        assert!((UNREACHABLE..=UNREACHABLE + PAUSE).contains(&waited), "{waited:?}");
    }
}
