//! The members to connect to and accept, with the addresses to dial: [`quorate_node::Peers`] for the sockets of the
//! core's thread.

use crate::MemberInfo;
use crate::peers::{KnownPeer, Peer};
use quorate_base::NodeId;
pub use quorate_node::newcomer::address_of;
use quorate_node::{Admission, Contact, IncomingPeer};
use quorate_raft::Raft;
use quorate_store::{Member, Members};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Shared by the core and the sockets of its thread.
pub struct PeerSet {
    /// `(name, host:port)`: the address to dial for a member instead of its own.
    routes: Vec<(String, String)>,
    inner: RefCell<quorate_node::Peers>,
}

impl PeerSet {
    /// Starts with these first members and no configuration.
    pub fn new(
        me: NodeId,
        first: &[MemberInfo],
        routes: Vec<(String, String)>,
        table: Arc<Members>,
    ) -> PeerSet {
        let first = first.iter().map(MemberInfo::to_member).collect();
        PeerSet { routes, inner: RefCell::new(quorate_node::Peers::new(me, first, table)) }
    }

    /// See [`quorate_node::Peers::follow`].
    pub fn follow(&self, table: &Arc<Members>, raft: &Raft) -> bool {
        self.inner.borrow_mut().follow(table, raft)
    }

    /// All members of this table, as a joining member is told. `known` supplies names and URLs that the table lacks.
    pub fn members(&self, table: &Members, known: &BTreeMap<NodeId, KnownPeer>) -> Vec<Member> {
        let inner = self.inner.borrow();
        let first: Vec<MemberInfo> = inner.first().iter().map(MemberInfo::of_member).collect();
        members(&first, table, known).iter().map(MemberInfo::to_member).collect()
    }

    /// The peers to connect to, if they may have changed since the last call.
    pub fn take_changes(&self) -> Option<BTreeMap<NodeId, Peer>> {
        let mut inner = self.inner.borrow_mut();
        inner.take_changes().map(|contacts| self.dialled(contacts))
    }

    /// The peers to connect to.
    pub fn peers(&self) -> BTreeMap<NodeId, Peer> {
        self.dialled(self.inner.borrow().contacts())
    }

    /// The peers that vote. A member with an empty data directory asks them.
    pub fn electors(&self) -> BTreeMap<NodeId, Peer> {
        let (mut peers, electors) = (self.peers(), self.inner.borrow().electors());
        peers.retain(|id, _| electors.contains(id));
        peers
    }

    /// The voters among these members, without this member.
    pub fn electors_of(&self, members: Vec<Member>) -> BTreeMap<NodeId, Peer> {
        let electors = self.inner.borrow().electors_of(&members);
        let contact = |member: Member| Contact { name: member.name, peer_urls: member.peer_urls };
        let members = members.into_iter().map(|member| (NodeId(member.id), contact(member)));
        self.dialled(&members.filter(|(id, _)| electors.contains(id)).collect())
    }

    fn dialled(&self, contacts: &BTreeMap<NodeId, Contact>) -> BTreeMap<NodeId, Peer> {
        contacts.iter().map(|(id, contact)| (*id, self.peer(*id, contact))).collect()
    }

    fn peer(&self, id: NodeId, contact: &Contact) -> Peer {
        peer(&self.routes, id, &contact.name, &contact.peer_urls)
    }

    /// True for a removed member that the Raft membership does not count any more.
    pub fn is_out(&self, id: NodeId) -> bool {
        self.inner.borrow().is_out(id)
    }

    /// The addresses of a member as `host:port`, if it is known.
    pub fn addresses(&self, id: NodeId) -> Option<Vec<String>> {
        let inner = self.inner.borrow();
        inner.contacts().get(&id).map(|contact| self.peer(id, contact).addresses)
    }

    /// See [`quorate_node::Peers::open`].
    pub fn open(&self, visitor: IncomingPeer<'_>) -> Admission {
        self.inner.borrow_mut().open(visitor)
    }
}

/// A member with the addresses to dial.
pub fn peer(routes: &[(String, String)], id: NodeId, name: &str, peer_urls: &[String]) -> Peer {
    let route = routes.iter().find(|(known, _)| known == name);
    let addresses = match route {
        Some((_, address)) => vec![address.clone()],
        None => peer_urls.iter().map(|url| address_of(url)).collect(),
    };
    Peer { id, name: name.to_owned(), addresses }
}

/// All members: those of the table, or the first members while there is no table. Without a table nobody can publish a
/// name or a client URL, so those in the member's last greeting are used.
pub fn members(
    first: &[MemberInfo],
    table: &Members,
    known: &BTreeMap<NodeId, KnownPeer>,
) -> Vec<MemberInfo> {
    let mut members: Vec<MemberInfo> = if table.is_empty() {
        first.to_vec()
    } else {
        table.present().map(MemberInfo::of_member).collect()
    };
    for member in &mut members {
        let Some(peer) = known.get(&member.id) else { continue };
        if member.client_urls.is_empty() || table.is_empty() {
            member.client_urls = peer.client_urls.clone();
        }
        if member.name.is_empty() || table.is_empty() {
            member.name = peer.name.clone();
        }
    }
    members
}

impl MemberInfo {
    /// Converts a member of the replicated table.
    pub fn of_member(member: &Member) -> MemberInfo {
        MemberInfo {
            id: NodeId(member.id),
            name: member.name.clone(),
            peer_urls: member.peer_urls.clone(),
            client_urls: member.client_urls.clone(),
            learner: member.learner,
        }
    }

    /// Converts to a member of the replicated table.
    pub fn to_member(&self) -> Member {
        Member {
            id: self.id.0,
            name: self.name.clone(),
            peer_urls: self.peer_urls.clone(),
            client_urls: self.client_urls.clone(),
            learner: self.learner,
        }
    }
}
