//! `quorate.v1.Placement`: lists and changes the places of members.

use quorate_host::MemberInfo;
use quorate_member::access::leader_watch;
use quorate_member::audit;
use quorate_member::errors;
use quorate_member::errors::settled;
use quorate_member::placement;
use quorate_member::service::Service;
use quorate_node::placement::Placement;
use quorate_store::{Action, Keyspace, KeyspaceChange, MemberPlaceChange};
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::placement_server::Placement as Rpcs;
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// The service.
pub struct PlacementService(pub Arc<Service>);

impl PlacementService {
    fn header(&self) -> Option<quorate_wire::etcd::etcdserverpb::ResponseHeader> {
        self.0.header(self.0.view().revision())
    }

    /// A member with its place, and the number of keyspaces that need it.
    fn described(&self, member: &MemberInfo, placement: &Placement) -> pb::MemberPlace {
        let (view, id) = (self.0.view(), member.id.0);
        let place = view.keyspaces().member_place(id);
        let takes = place.takes_keyspaces();
        let needs = |keyspace: &&Keyspace| Placement::holders(keyspace).any(|holder| holder == id);
        let stays = |keyspace: &&Keyspace| {
            keyspace.members.contains(&id) && placement.must_stay(keyspace, id)
        };
        let count_staying = || view.keyspaces().all().filter(stays).count() as u32;
        pb::MemberPlace {
            member: id,
            name: member.name.clone(),
            keyspaces: view.keyspaces().all().filter(needs).count() as u32,
            must_stay: if takes { 0 } else { count_staying() },
            zone: place.zone,
            weight: place.weight,
            draining: place.draining,
        }
    }
}

#[tonic::async_trait]
impl Rpcs for PlacementService {
    async fn set(
        &self,
        request: Request<pb::PlacementSetRequest>,
    ) -> Result<Response<pb::PlacementSetResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        let caller = self.0.caller(&request)?;
        let pb::PlacementSetRequest { member: id, zone, weight, draining } = request.into_inner();
        audit::note_member(id);
        let members = self.0.host.members();
        let member = members.iter().find(|member| member.id.0 == id);
        let member = member.ok_or_else(errors::member_not_found)?;
        let change = MemberPlaceChange { zone, weight, draining };
        let change = Action::Keyspace(KeyspaceChange::Member { id, change });
        settled(self.0.write(caller, change).await?)?;
        let placement = placement::current(&self.0, Placement::default());
        let member = Some(self.described(member, &placement));
        Ok(Response::new(pb::PlacementSetResponse { header: self.header(), member }))
    }

    async fn list(
        &self,
        request: Request<pb::PlacementListRequest>,
    ) -> Result<Response<pb::PlacementListResponse>, Status> {
        leader_watch::check(&self.0, request.metadata())?;
        if request.get_ref().linearizable {
            self.0.linearizable().await?;
        }
        let placement = placement::current(&self.0, Placement::default());
        let mut members = self.0.host.members();
        members.sort_by_key(|member| member.id);
        let members = members.iter().map(|member| self.described(member, &placement)).collect();
        Ok(Response::new(pb::PlacementListResponse { header: self.header(), members }))
    }
}
