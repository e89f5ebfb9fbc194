//! SWIM for a cluster whose members are decided elsewhere, for instance by a consensus. Gossip then only says whom to avoid.

use crate::{Config, ConfigError, Message, State, Swim};
use quorate_base::{Dice, Input, Instant, NodeId, Out, Output, Protocol, Ticket};
use quorate_detector::PhiAccrual;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A peer is unreachable from this phi on.
const UNREACHABLE: f64 = 8.0;
/// The number of intervals between messages that phi is computed from.
const WINDOW: usize = 16;

/// Whether a peer answers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Health {
    /// The peer answers.
    Alive,
    /// Nobody suspects the peer, but this node has not heard it for an unlikely time: the link between the two is broken.
    Unreachable,
    /// The peer did not answer a probe, neither directly nor through others.
    Suspected,
    /// The peer did not refute the suspicion in time.
    Dead,
}

/// What a node believes about a peer.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Suspicion {
    /// Whether the peer answers.
    pub health: Health,
    /// How unlikely the silence is: see [`PhiAccrual`].
    pub phi: f64,
    /// The time since the last message of the peer.
    pub silence: Duration,
}

#[derive(Clone, Debug)]
struct Peer {
    detector: PhiAccrual,
    health: Health,
    /// When an accusation begins to count; `None` while SWIM says that the peer is alive.
    refute_by: Option<Instant>,
}

/// A node of SWIM among given peers, with a phi for each of them. These rules are added to those of [`Swim`]:
///
/// 1. Only [`Gossip::set_peers`] adds and removes peers. Messages from other nodes, and claims about them, are ignored.
/// 2. A node pings an accused peer at once, and believes the accusation only after a timeout. So a node that returns from a
///    partition cannot make the others avoid each other. This replaces the local health multiplier, which would delay a node
///    in finding out that it is cut off.
/// 3. In each period a node also pings one of the accused peers, so the end of a partition is noticed within a few periods.
/// 4. Nothing is stored. A restarted node learns its former incarnation from the first accusation, and refutes it.
///
/// ```
/// use quorate_base::{Dice, Instant, NodeId};
/// use quorate_swim::Gossip;
/// use std::time::Duration;
///
/// let mut gossip = Gossip::new(NodeId(1), Duration::from_secs(1), Dice::new(1), Instant(0))?;
/// gossip.set_peers(Instant(0), &[NodeId(2)].into());
/// while gossip.avoided().is_empty() {
///     let _lost = gossip.tick(gossip.next_timeout());
/// }
/// assert_eq!(gossip.avoided(), [NodeId(2)].into());
/// # Ok::<(), quorate_swim::ConfigError>(())
/// ```
#[derive(Clone, Debug)]
pub struct Gossip {
    id: NodeId,
    swim: Swim,
    config: Config,
    peers: BTreeMap<NodeId, Peer>,
    /// The last write of SWIM.
    ticket: Ticket,
    /// The time of the last input.
    now: Instant,
}

impl Gossip {
    /// Starts a node without peers. It probes one peer in each `period`.
    ///
    /// # Errors
    /// The period is too short to have a timeout.
    pub fn new(
        id: NodeId,
        period: Duration,
        dice: Dice,
        now: Instant,
    ) -> Result<Gossip, ConfigError> {
        let config = Config { seeds: Vec::new(), period, timeout: period / 3 };
        let swim = Swim::new(id, config.clone(), &[], dice, now)?.without_health_multiplier();
        Ok(Gossip { id, swim, config, peers: BTreeMap::new(), ticket: Ticket(0), now })
    }

    /// Names all other nodes. A new peer counts as alive until it misses a probe.
    pub fn set_peers(&mut self, now: Instant, peers: &BTreeSet<NodeId>) {
        let peers = || peers.iter().copied().filter(|peer| *peer != self.id);
        if peers().eq(self.peers.keys().copied()) {
            return;
        }
        // Two probes of one peer are up to two rounds apart. The length of a round has changed, so all detectors begin anew.
        let interval = self.config.period.saturating_mul(2 * peers().count() as u32);
        let mut former = std::mem::take(&mut self.peers);
        for id in peers() {
            let detector =
                |since| PhiAccrual::new(interval, WINDOW, since).expect("the period is not zero");
            let peer = match former.remove(&id) {
                Some(peer) => Peer { detector: detector(peer.detector.last_heard()), ..peer },
                None => {
                    self.swim.add(id);
                    Peer { detector: detector(now), health: Health::Alive, refute_by: None }
                }
            };
            self.peers.insert(id, peer);
        }
        former.into_keys().for_each(|id| self.swim.remove(id));
    }

    /// Handles a message. Returns the messages to send.
    pub fn receive(
        &mut self,
        now: Instant,
        from: NodeId,
        mut message: Message,
    ) -> Vec<(NodeId, Message)> {
        let Some(peer) = self.peers.get_mut(&from) else { return Vec::new() };
        peer.detector.heartbeat(now);
        message.updates.retain(|it| it.member == self.id || self.peers.contains_key(&it.member));
        self.step(now, Input::Received { from, message })
    }

    /// Does what is due at [`Gossip::next_timeout`]. Returns the messages to send.
    pub fn tick(&mut self, now: Instant) -> Vec<(NodeId, Message)> {
        self.step(now, Input::Timeout)
    }

    /// When [`Gossip::tick`] must be called next.
    pub fn next_timeout(&self) -> Instant {
        let probe = self.swim.next_timeout().expect("the node never leaves");
        let accusations = self.peers.values().filter_map(|peer| peer.refute_by);
        accusations.filter(|at| *at > self.now).fold(probe, Instant::min)
    }

    /// What this node believes about a peer.
    pub fn suspicion(&self, now: Instant, peer: NodeId) -> Option<Suspicion> {
        let Peer { detector, health, .. } = self.peers.get(&peer)?;
        let silence = now.since(detector.last_heard());
        Some(Suspicion { health: *health, phi: detector.phi(now), silence })
    }

    /// The peers from which this node should expect no answer.
    pub fn avoided(&self) -> BTreeSet<NodeId> {
        self.peers_with(|health| health != Health::Alive)
    }

    /// The nodes that clients should avoid, in a cluster of so many `members`. A node that suspects half of the cluster is
    /// probably cut off, and names only itself.
    pub fn avoided_by_clients(&self, members: usize) -> BTreeSet<NodeId> {
        let failed = self.peers_with(|health| matches!(health, Health::Suspected | Health::Dead));
        if 2 * failed.len() >= members.max(1) { [self.id].into() } else { failed }
    }

    fn peers_with(&self, is_meant: impl Fn(Health) -> bool) -> BTreeSet<NodeId> {
        self.peers.iter().filter(|(_, peer)| is_meant(peer.health)).map(|(id, _)| *id).collect()
    }

    fn step(&mut self, now: Instant, input: Input<Swim>) -> Vec<(NodeId, Message)> {
        // This node was paused, so the silence is not the fault of its peers.
        if now.since(self.now) > self.config.period.saturating_mul(2) {
            let alive = self.peers.values_mut().filter(|peer| peer.health == Health::Alive);
            alive.for_each(|peer| peer.detector.excuse(now));
        }
        self.now = now;
        let (mut out, before) = (Out::after(self.ticket), self.swim.periods());
        self.swim.step(now, input, &mut out);
        if self.swim.periods() != before {
            let accused = self.peers.iter().filter(|(_, peer)| peer.refute_by.is_some());
            let turn = before as usize % accused.clone().count().max(1);
            if let Some(id) = accused.map(|(id, _)| *id).nth(turn) {
                self.swim.ping(id, &mut out);
            }
        }
        self.judge(now, &mut out);
        self.ticket = out.last_ticket();
        let send = |output| match output {
            Output::Send(_, to, message) => self.peers.contains_key(&to).then_some((to, message)),
            Output::Write(..) | Output::Event(_) => None,
        };
        out.take().into_iter().filter_map(send).collect()
    }

    /// Updates the health of all peers, and pings those that are newly accused.
    fn judge(&mut self, now: Instant, out: &mut Out<Swim>) {
        for (id, peer) in &mut self.peers {
            // SWIM forgets a member that was dead for long.
            let state = self.swim.state(*id).unwrap_or(State::Dead);
            if state == State::Alive {
                peer.refute_by = None;
            } else if peer.refute_by.is_none() {
                peer.refute_by = Some(now + self.config.timeout);
                self.swim.ping(*id, out);
            }
            peer.health = match peer.refute_by.is_some_and(|at| at <= now) {
                true if state == State::Suspect => Health::Suspected,
                true => Health::Dead,
                false if peer.detector.phi(now) >= UNREACHABLE => Health::Unreachable,
                false => Health::Alive,
            };
        }
    }
}
