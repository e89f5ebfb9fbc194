//! Runs [`quorate_swim::Gossip`], which finds the members that do not answer.
//!
//! Gossip is a task on the core's thread, with a connection of its own to each peer. It uses neither the disk nor a quorum.

use crate::apply::Services;
use crate::clock::Clock;
use crate::fatal::Fatal;
use crate::peers::{Acceptor, GOSSIPS, Link, Peer};
use crate::{Host, MemberInfo};
use quorate_base::{Dice, NodeId};
use quorate_swim::{Gossip, Message, Suspicion};
use quorate_wire::gossip::put_message;
use quorate_wire::hello::Purpose;
use quorate_wire::peer::put_framed;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

/// The time between two probes. Among three members, a failure is found after at most four periods and a third.
const PERIOD: Duration = Duration::from_millis(500);

/// The most messages that wait for the task. Connections are not read while the queue is full.
pub const QUEUE: usize = 32;

/// The state of gossip, which the task changes and the threads of clients read.
pub struct SharedGossip {
    clock: Clock,
    node: Mutex<Gossip>,
}

impl SharedGossip {
    /// The state of a member that knows no peers yet.
    pub fn new(id: NodeId, dice: Dice) -> SharedGossip {
        let clock = Clock::start();
        let node = Gossip::new(id, PERIOD, dice, clock.now()).expect("the period is valid");
        SharedGossip { clock, node: Mutex::new(node) }
    }

    fn node(&self) -> MutexGuard<'_, Gossip> {
        self.node.lock().expect("no holder of this lock panics")
    }
}

impl Host {
    /// All other members, with what this member believes about each. `None` for a member that takes no part in gossip.
    pub fn suspicions(&self) -> Vec<(MemberInfo, Option<Suspicion>)> {
        let others = self.members().into_iter().filter(|member| member.id != self.member.id);
        let gossip = &self.member.services.gossip;
        let described = |member: MemberInfo| {
            let suspicion = gossip.node().suspicion(gossip.clock.now(), member.id);
            (member, suspicion)
        };
        others.map(described).collect()
    }

    /// The other members from which this member expects no answer.
    pub fn avoided(&self) -> BTreeSet<NodeId> {
        self.member.services.gossip.node().avoided()
    }

    /// The members that clients should avoid. A member that is cut off names itself.
    pub fn avoided_by_clients(&self) -> BTreeSet<NodeId> {
        let members = self.members().len();
        self.member.services.gossip.node().avoided_by_clients(members)
    }
}

/// The outgoing connections, each with the task that keeps it open.
type Links = BTreeMap<NodeId, (Peer, Rc<Link>, JoinHandle<()>)>;

/// Gossips until the core ends.
pub async fn run(
    services: Arc<Services>,
    acceptor: Rc<Acceptor>,
    mut received: mpsc::Receiver<(NodeId, Message)>,
) {
    let (gossip, clock) = (&services.gossip, services.gossip.clock);
    let (mut links, mut avoided) = (Links::new(), BTreeSet::new());
    let mut message = None;
    loop {
        let sends = match message {
            Some((from, message)) => gossip.node().receive(clock.now(), from, message),
            None => {
                follow_members(&mut links, &acceptor, &services.fatal);
                gossip.node().set_peers(clock.now(), &links.keys().copied().collect());
                gossip.node().tick(clock.now())
            }
        };
        for (to, message) in sends {
            let (_, link, _) = &links[&to];
            link.queue_with(|buffer| put_framed(buffer, |out| put_message(out, &message)));
            link.flush();
        }
        let newest = gossip.node().avoided();
        if newest != avoided {
            let names: Vec<&str> = newest.iter().map(|id| links[id].0.name.as_str()).collect();
            tracing::info!(?names, "the set of suspected members has changed");
            services.replicas.suspect(newest.clone());
            avoided = newest;
        }
        // A message that waits is handled before the timeout, because it may be the missing answer.
        let deadline = clock.to_tokio(gossip.node().next_timeout());
        message = tokio::time::timeout_at(deadline, received.recv()).await.ok().flatten();
    }
}

/// Keeps a connection to each member whose build knows gossip.
fn follow_members(links: &mut Links, acceptor: &Acceptor, fatal: &Fatal) {
    let Acceptor { identity, peer_set, known, stats, .. } = acceptor;
    let mut peers = peer_set.peers();
    peers.retain(|id, _| known.level(std::iter::once(*id)) >= GOSSIPS);
    links.retain(|id, (peer, _, task)| {
        let stays = peers.get(id) == Some(peer);
        if !stays {
            task.abort();
        }
        stays
    });
    for (id, peer) in peers {
        links.entry(id).or_insert_with(|| {
            let link = Link::new(peer.clone(), Purpose::Gossip, stats.peer(id));
            let task = link.clone().run(identity.clone(), known.clone(), fatal.clone());
            (peer, link, quorate_env::spawn_local(task))
        });
    }
}
