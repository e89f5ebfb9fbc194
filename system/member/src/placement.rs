//! Where members are, as this member knows it: the input of [`quorate_node::placement`].

use crate::service::Service;
use quorate_base::NodeId;
use quorate_host::MemberInfo;
use quorate_node::placement::Placement;
use quorate_store::{Action, Keyspace, KeyspaceChange, MemberPlaceChange};
use std::collections::BTreeSet;

/// The default number of replicas of a keyspace.
pub const REPLICAS: usize = 3;

/// The placement over the members that have started. `known` is an earlier one, which is returned if nothing has changed: large weights make a new one
/// expensive.
pub fn current(service: &Service, known: Placement) -> Placement {
    let catalogue = service.host.catalogue();
    let place =
        |member: &MemberInfo| (member.id.0, catalogue.keyspaces().member_place(member.id.0));
    let has_started = |member: &&MemberInfo| !member.name.is_empty();
    let members = service.host.members().iter().filter(has_started).map(place).collect();
    if *known.members() == members { known } else { Placement::new(members) }
}

/// This member and those that are connected to it.
pub fn connected(service: &Service) -> BTreeSet<u64> {
    let peers = service.host.status().connected_peers;
    peers.iter().map(|id| id.0).chain([service.host.member_id()]).collect()
}

/// False for a move that must wait, because it brings the keyspace to a member whose disk is nearly full.
pub fn has_space(service: &Service, keyspace: &Keyspace, change: &KeyspaceChange) -> bool {
    let members = if let KeyspaceChange::Move { members, .. } = change {
        members.clone()
    } else if let KeyspaceChange::MoveWithReadReplicas { voters, read_replicas, .. } = change {
        [&voters[..], read_replicas].concat()
    } else if let KeyspaceChange::Assign { layout, .. } = change {
        layout.nodes().iter().map(|node| node.0).collect()
    } else {
        Vec::new()
    };
    let mut new = members.into_iter().filter(|id| !keyspace.members.contains(id));
    !new.any(|id| service.host.has_full_disk(NodeId(id)))
}

/// Publishes the place of this member with which it was started. Returns false if it must be tried again.
pub async fn publish(service: &Service, change: &MemberPlaceChange) -> bool {
    let Ok(view) = service.linearizable().await else { return false };
    let id = service.host.member_id();
    let known = view.keyspaces().member_place(id);
    if known.with(change) == known {
        return true;
    }
    let change = KeyspaceChange::Member { id, change: change.clone() };
    let (caller, limit) = (service.host.myself(), service.limits.max_request_bytes);
    let published = service.host.propose(caller, Action::Keyspace(change), limit).await;
    published.is_ok_and(|outcome| outcome.result.is_ok())
}
