//! Clusters of `Gossip` on a network whose broken links keep their messages, as TCP does.

use quorate_base::{Dice, Instant, NodeId};
use quorate_swim::{Gossip, Health, Message};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const PERIOD: Duration = Duration::from_millis(500);
const STEP_MS: u64 = 10;

struct Cluster {
    nodes: BTreeMap<u64, Gossip>,
    now: Instant,
    in_flight: Vec<(u64, u64, Message)>,
    is_cut: fn(u64, u64) -> bool,
    paused: Option<u64>,
}

fn ids(ids: impl IntoIterator<Item = u64>) -> BTreeSet<NodeId> {
    ids.into_iter().map(NodeId).collect()
}

fn start(id: u64, size: u64, seed: u64, now: Instant) -> Gossip {
    let mut node = Gossip::new(NodeId(id), PERIOD, Dice::new(seed * 100 + id), now).unwrap();
    node.set_peers(now, &ids(1..=size));
    node
}

/// Clusters that have run without faults, and without avoiding anybody.
fn clusters(size: u64) -> impl Iterator<Item = Cluster> {
    (0..30).map(move |seed| {
        let now = Instant(0);
        let nodes = (1..=size).map(|id| (id, start(id, size, seed, now))).collect();
        let mut cluster =
            Cluster { nodes, now, in_flight: Vec::new(), is_cut: |_, _| false, paused: None };
        assert_eq!(cluster.run(30_000), [].into());
        cluster
    })
}

impl Cluster {
    /// Returns who avoided whom at any moment.
    fn run(&mut self, millis: u64) -> BTreeSet<(u64, u64)> {
        let mut avoided = BTreeSet::new();
        for _ in 0..millis / STEP_MS {
            self.now = self.now + Duration::from_millis(STEP_MS);
            for (id, node) in self.nodes.iter_mut().filter(|(id, _)| Some(**id) != self.paused) {
                let is_due = node.next_timeout() <= self.now;
                let mut sends = if is_due { node.tick(self.now) } else { Vec::new() };
                let (arrived, rest): (Vec<_>, _) = std::mem::take(&mut self.in_flight)
                    .into_iter()
                    .partition(|(from, to, _)| to == id && !(self.is_cut)(*from, *to));
                self.in_flight = rest;
                avoided.extend(node.avoided().iter().map(|peer| (*id, peer.0)));
                for (from, _, message) in arrived {
                    sends.extend(node.receive(self.now, NodeId(from), message));
                }
                self.in_flight.extend(sends.into_iter().map(|(to, message)| (*id, to.0, message)));
            }
        }
        avoided
    }

    fn health(&self, observer: u64, peer: u64) -> Option<Health> {
        self.nodes[&observer].suspicion(self.now, NodeId(peer)).map(|it| it.health)
    }
}

#[test]
fn a_paused_node_is_avoided_soon_and_blames_nobody_when_it_continues() {
    for (size, limit) in [(3, 2_200), (5, 3_500)] {
        for mut cluster in clusters(size) {
            cluster.paused = Some(1);
            let by_all: BTreeSet<_> = (2..=size).map(|observer| (observer, 1)).collect();
            assert_eq!(cluster.run(limit), by_all);
            cluster.run(10_000);
            assert_eq!(cluster.health(2, 1), Some(Health::Dead));
            cluster.paused = None;
            assert!(cluster.run(500).is_subset(&by_all));
            assert_eq!(cluster.run(10_000), [].into());
        }
    }
}

#[test]
fn a_minority_names_itself_and_its_accusations_do_no_harm_after_the_partition() {
    for mut cluster in clusters(5) {
        cluster.is_cut = |from, to| (from <= 2) != (to <= 2);
        cluster.run(8_000);
        assert_eq!(cluster.nodes[&1].avoided_by_clients(5), ids([1]));
        assert_eq!(cluster.nodes[&3].avoided_by_clients(5), ids([1, 2]));
        let was_cut = std::mem::replace(&mut cluster.is_cut, |_, _| false);
        assert!(cluster.run(2_000).iter().all(|(observer, peer)| was_cut(*observer, *peer)));
        assert_eq!(cluster.run(10_000), [].into());
    }
}

#[test]
fn one_broken_link_concerns_only_its_ends() {
    for mut cluster in clusters(3) {
        cluster.is_cut = |from, to| from + to == 3;
        assert_eq!(cluster.run(5_000), [(1, 2), (2, 1)].into());
        assert_eq!(cluster.health(1, 2), Some(Health::Unreachable));
        assert_eq!(cluster.nodes[&1].avoided_by_clients(3), ids([]));
    }
}

#[test]
fn a_node_returns_without_its_incarnation_even_after_swim_has_forgotten_it() {
    for mut cluster in clusters(3).take(3) {
        for seconds in [5, 5, 5, 600] {
            cluster.nodes.remove(&1);
            for _ in 0..seconds {
                cluster.run(1_000);
                cluster.in_flight.retain(|(_, to, _)| *to != 1);
            }
            assert_eq!(cluster.health(2, 1), Some(Health::Dead));
            cluster.nodes.insert(1, start(1, 3, seconds, cluster.now));
            cluster.run(700);
            assert_eq!(cluster.run(5_000), [].into());
        }
    }
}

#[test]
fn gossip_does_not_bring_a_removed_node_back() {
    for mut cluster in clusters(3).take(3) {
        cluster.nodes.get_mut(&1).unwrap().set_peers(cluster.now, &ids([2]));
        // Node 2 still tells node 1 about node 3. Node 1 neither answers node 3 nor accuses it.
        assert_eq!(cluster.run(60_000), [(3, 1)].into());
        assert_eq!(cluster.health(1, 3), None);
    }
}
