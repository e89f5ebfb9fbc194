//! Delays the messages of a busy member that no answer waits for, so that they leave together.
//!
//! A write needs a quorum, and not every follower. A follower without clients need not learn of each commit at once.
//! Such messages stay in the buffer of their link until an urgent message follows, but at most for [`PAUSE`]. The
//! follower then writes all their entries with one sync. If a follower of the quorum falls behind, the delayed one
//! takes its place.
//!
//! A member with few writes delays nothing. The order of messages never changes.

use quorate_base::{Instant, NodeId};
use quorate_node::{GroupId, Message, Node, Tagged};
use quorate_raft::{self as raft, Raft};
use std::collections::BTreeMap;
use std::time::Duration;

/// A link sends messages that are not urgent once in this time.
const PAUSE: Duration = Duration::from_millis(4);
/// A link that was quiet may send this much ahead of its pace.
const BURST: Duration = Duration::from_millis(16);
/// After a command or a read of a peer's client, the peer gets all entries and commits at once for this time.
const HAS_CLIENTS: Duration = Duration::from_millis(100);
/// A buffer of this size is sent in any case.
const MAX_DELAYED_BYTES: usize = 64 << 10;

/// How soon a message must leave.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
enum Urgency {
    /// With the next other message, at the latest with a heartbeat or its reply.
    #[default]
    None,
    /// At the pace of the link.
    Paced,
    /// At the end of the turn.
    Now,
}

#[derive(Default)]
struct Pace {
    /// That of the most urgent message in the buffer.
    urgency: Urgency,
    /// When the link would send next, if it had never sent ahead of its pace.
    next: Instant,
    has_clients_until: Instant,
    /// The group, term and index of the last acknowledgement.
    acknowledged: Option<(GroupId, u64, u64)>,
}

impl Pace {
    fn sends_at(&self) -> Instant {
        Instant(self.next.0.saturating_sub(BURST.as_nanos() as u64))
    }
}

/// Decides when each link sends its buffer.
#[derive(Default)]
pub struct Pacing(BTreeMap<NodeId, Pace>);

impl Pacing {
    /// Notes a message from a peer.
    pub fn received(&mut self, from: NodeId, message: &Message, now: Instant) {
        if let Message::Forward(_) | Message::Raft(raft::Message::ReadIndex { .. }) = message {
            self.0.entry(from).or_default().has_clients_until = now + HAS_CLIENTS;
        }
    }

    /// Notes a message of `node` that was added to the buffer of a link.
    pub fn queued(&mut self, to: NodeId, message: &Tagged<Message>, node: &Node, now: Instant) {
        let mut acknowledged = None;
        let urgency = match &message.body {
            Message::Raft(raft::Message::Append { entries, .. }) => {
                let needs = || {
                    node.group(message.group).is_none_or(|it| self.is_in_quorum(to, it.raft(), now))
                };
                let is_urgent = self.has_clients(to, now) || (!entries.is_empty() && needs());
                if is_urgent { Urgency::Now } else { Urgency::Paced }
            }
            Message::Raft(raft::Message::Appended { term, matched }) => {
                acknowledged = Some((message.group, *term, *matched));
                let is_known = self.0.get(&to).is_some_and(|it| it.acknowledged == acknowledged);
                if is_known { Urgency::None } else { Urgency::Now }
            }
            Message::Raft(_) | Message::Forward(_) | Message::Ask { .. } | Message::Told(_) => {
                Urgency::Now
            }
        };
        let pace = self.0.entry(to).or_default();
        pace.urgency = pace.urgency.max(urgency);
        pace.acknowledged = acknowledged.or(pace.acknowledged);
    }

    /// True if the link to this peer sends at the end of this turn, whatever its pace.
    pub fn is_urgent(&self, to: NodeId) -> bool {
        self.0.get(&to).is_some_and(|pace| pace.urgency == Urgency::Now)
    }

    fn has_clients(&self, peer: NodeId, now: Instant) -> bool {
        self.0.get(&peer).is_some_and(|pace| now < pace.has_clients_until)
    }

    /// True if the peer is among the fewest followers that make a quorum with the leader. Those that are furthest go
    /// first.
    fn is_in_quorum(&self, peer: NodeId, leader: &Raft, now: Instant) -> bool {
        let raft::Membership { voters, outgoing, .. } = leader.membership();
        if !outgoing.is_empty() || !voters.contains(&leader.id()) {
            return true;
        }
        let rank = |id: NodeId| (leader.matched(id), self.has_clients(id, now), id);
        let before = voters.iter().filter(|id| **id != leader.id() && rank(**id) > rank(peer));
        voters.contains(&peer) && before.count() < voters.len() / 2
    }

    /// True if the link to this peer must send its buffer of this size now. The caller must then send it.
    pub fn sends(&mut self, to: NodeId, bytes: usize, now: Instant) -> bool {
        let Some(pace) = self.0.get_mut(&to) else { return false };
        match pace.urgency {
            Urgency::Now => {}
            _ if bytes >= MAX_DELAYED_BYTES => {}
            Urgency::Paced if pace.sends_at() <= now => pace.next = pace.next.max(now) + PAUSE,
            Urgency::Paced | Urgency::None => return false,
        }
        pace.urgency = Urgency::None;
        true
    }

    /// When the next delayed messages are due.
    pub fn next_due(&self) -> Option<Instant> {
        self.0.values().filter(|pace| pace.urgency == Urgency::Paced).map(Pace::sends_at).min()
    }

    /// Forgets the peers to which there is no link.
    pub fn retain(&mut self, has_link: impl Fn(&NodeId) -> bool) {
        self.0.retain(|id, _| has_link(id));
    }
}
