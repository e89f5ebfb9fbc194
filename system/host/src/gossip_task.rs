//! The task that gossips. It runs on the core's thread, with a connection of its own to each peer, and uses neither the
//! disk nor a quorum.

use crate::accept::Acceptor;
use crate::fatal::Fatal;
use crate::peers::{GOSSIPS, Link, Peer};
use crate::shared::Services;
use quorate_base::NodeId;
use quorate_swim::Message;
use quorate_wire::gossip::put_message;
use quorate_wire::hello::Purpose;
use quorate_wire::peer::put_framed;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

/// The outgoing connections, each with the task that keeps it open.
type Links = BTreeMap<NodeId, (Peer, Arc<Link>, JoinHandle<()>)>;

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
