//! The connections on which a thread sends the messages of its replicas to the other members.

use crate::peers::{Link, Peer, set as peer_set};
use crate::replicas::cut::put_head;
use crate::{Member, MemberInfo};
use quorate_base::NodeId;
use quorate_node::GroupId;
use quorate_wire::hello::Purpose;
use quorate_wire::peer::put_framed;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::task::JoinHandle;

/// No connection is opened before the first message.
#[derive(Default)]
pub struct ReplicaLinks(BTreeMap<NodeId, (Peer, Arc<Link>, JoinHandle<()>)>);

impl ReplicaLinks {
    /// Adds a message of a group, with the sender's cut, for the next flush.
    pub fn send(
        &mut self,
        member: &Member,
        to: NodeId,
        (group, cut): (GroupId, u64),
        message: &[u8],
    ) {
        if !self.0.contains_key(&to) {
            self.connect(member);
        }
        let Some((_, link, _)) = self.0.get(&to) else { return };
        link.queue_with(|buffer| {
            put_framed(buffer, |buffer| {
                put_head(buffer, group, cut);
                buffer.extend_from_slice(message);
            });
        });
    }

    pub fn flush(&self) {
        self.0.values().for_each(|(_, link, _)| link.flush());
    }

    /// The members whose connections have failed.
    pub fn failed(&self) -> impl Iterator<Item = &NodeId> {
        self.0.iter().filter(|(_, (_, link, _))| link.has_failed()).map(|(id, _)| id)
    }

    /// Follows changes of the members and of their addresses.
    pub fn tend(&mut self, member: &Member) {
        if !self.0.is_empty() {
            self.connect(member);
        }
    }

    /// Connects to all members, as the catalogue has them.
    fn connect(&mut self, member: &Member) {
        let Member { catalogue, members, known, routes, identity, services, .. } = member;
        let members = peer_set::members(members, catalogue.view.load().members(), &known.all());
        let peer = |it: MemberInfo| (it.id, peer_set::peer(routes, it.id, &it.name, &it.peer_urls));
        let mut peers: BTreeMap<NodeId, Peer> = members.into_iter().map(peer).collect();
        self.0.retain(|id, (peer, _, task)| {
            let stays = peers.get(id) == Some(peer);
            if !stays {
                task.abort();
            }
            stays
        });
        peers.retain(|id, _| !self.0.contains_key(id) && *id != member.id);
        for (id, peer) in peers {
            let link = Link::new(peer.clone(), Purpose::Replicas, services.stats.peer(id));
            let task = link.clone().run(identity.clone(), known.clone(), services.fatal.clone());
            self.0.insert(id, (peer, link, quorate_env::spawn_local(task)));
        }
    }
}
