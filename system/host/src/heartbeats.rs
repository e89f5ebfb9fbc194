//! Measures the round trip of a leader's heartbeats: from the moment when a heartbeat is sent to the turn
//! that processes its reply. The time therefore includes delays by a busy peer, not only by the network. The heartbeats of group 0 stand for those of
//! all groups, which leave in the same turn.

use crate::stats::Stats;
use quorate_base::{Input, NodeId};
use quorate_env::Instant;
use quorate_node::{GroupId, Message, Node, Tagged};
use quorate_raft as raft;
use std::collections::BTreeMap;
use std::sync::Arc;

/// For each peer, the newest heartbeat that has no reply yet.
pub struct HeartbeatTimes {
    unanswered: BTreeMap<NodeId, (u64, Instant)>,
    stats: Arc<Stats>,
}

impl HeartbeatTimes {
    /// Starts without heartbeats.
    pub fn new(stats: Arc<Stats>) -> HeartbeatTimes {
        HeartbeatTimes { unanswered: BTreeMap::new(), stats }
    }

    /// Records a message that is sent. A heartbeat to a peer without a connection counts as lost.
    pub fn sent(&mut self, to: NodeId, message: &Tagged<Message>, has_a_way: bool) {
        let Tagged {
            group: GroupId(0),
            body: Message::Raft(raft::Message::Heartbeat { round, .. }),
        } = message
        else {
            return;
        };
        let round = *round;
        if has_a_way {
            self.unanswered.insert(to, (round, Instant::now()));
        } else {
            self.stats.lost_beacons.count();
        }
    }

    /// Observes the replies to heartbeats among the inputs of a turn.
    pub fn received(&mut self, inputs: &[Input<Node>]) {
        for input in inputs {
            let Input::Received { from, message } = input else { continue };
            let Tagged {
                group: GroupId(0),
                body: Message::Raft(raft::Message::HeartbeatReply { round, .. }),
            } = message
            else {
                continue;
            };
            // Only the reply to the newest heartbeat is measured.
            if let Some((_, left)) = self.unanswered.get(from).filter(|(newest, _)| newest == round)
            {
                self.stats.peer(*from).round_trip.observe(left.elapsed());
                self.unanswered.remove(from);
            }
        }
    }
}
