//! Moves of keyspaces whose keys are spread over their members in partitions.
//!
//! The catalogue numbers the [`Layout`]s of such a keyspace. The leader of group 0 begins a move. Each member reports when it has finished a phase of the
//! move, and the last report begins the next phase. Members that own no partition any more leave as `moves.rs` describes.

use super::Keyspace;
use crate::StoreError;
use quorate_base::NodeId;
use quorate_ring::{Assignment, Layout, Phase};

impl Keyspace {
    /// The owners of each partition. Until the first move, all members own all partitions.
    pub fn layout(&self) -> Layout {
        let members = self.members.iter().copied().map(NodeId);
        self.assigned.clone().unwrap_or_else(|| Layout::new(Assignment::everywhere(members)))
    }

    /// The number of members that have a copy of each key.
    pub fn copies(&self) -> usize {
        self.assigned.as_ref().map_or(self.members.len(), |layout| layout.current.copies())
    }

    /// Begins a move. A layout that was computed from an outdated catalogue has no effect.
    pub(super) fn assign(&mut self, layout: &Layout) -> Result<(), StoreError> {
        let expected = self.layout().moving_to(layout.target().clone(), layout.lost().to_vec());
        if self.kind.is_leaderless() && *layout == expected {
            self.move_to(layout.target().nodes().iter().map(|node| node.0).collect(), &[])?;
            self.set_layout(expected);
        }
        Ok(())
    }

    /// Records that a member has finished the phase of the layout `epoch`.
    pub(super) fn finish(&mut self, member: u64, epoch: u64) {
        let layout = self.layout();
        if layout.epoch != epoch || layout.phase == Phase::Settled {
            return;
        }
        self.finished.insert(member);
        if self.members.iter().all(|member| self.finished.contains(member)) {
            self.reached(self.number);
            self.set_layout(layout.advanced());
        }
    }

    fn set_layout(&mut self, layout: Layout) {
        (self.number, self.moves) = (layout.epoch, layout.is_copying());
        self.finished.clear();
        self.assigned = Some(layout);
    }
}
