//! `quorate.v1.Gossip`: tells which members this one suspects.

use quorate_host::{Health, MemberInfo, Suspicion};
use quorate_member::service::Service;
use quorate_wire::native::v1 as pb;
use quorate_wire::native::v1::gossip_server::Gossip;
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// The service.
pub struct GossipService(pub Arc<Service>);

/// The state of a member in the API.
pub fn state_of(suspicion: Option<Suspicion>) -> pb::MemberState {
    suspicion.map_or(pb::MemberState::Unspecified, |it| match it.health {
        Health::Alive => pb::MemberState::Alive,
        Health::Unreachable => pb::MemberState::Unreachable,
        Health::Suspected => pb::MemberState::Suspected,
        Health::Dead => pb::MemberState::Dead,
    })
}

fn described((member, suspicion): (MemberInfo, Option<Suspicion>)) -> pb::MemberSuspicion {
    pb::MemberSuspicion {
        member: member.id.0,
        name: member.name,
        state: state_of(suspicion).into(),
        phi: suspicion.map_or(0.0, |it| it.phi),
        silent_ms: suspicion.map_or(0, |it| it.silence.as_millis() as u64),
    }
}

#[tonic::async_trait]
impl Gossip for GossipService {
    async fn suspicion(
        &self,
        _request: Request<pb::GossipSuspicionRequest>,
    ) -> Result<Response<pb::GossipSuspicionResponse>, Status> {
        let host = &self.0.host;
        let me = host.members().into_iter().find(|member| member.id.0 == host.member_id());
        let mut members: Vec<_> = host.suspicions().into_iter().map(described).collect();
        members.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(Response::new(pb::GossipSuspicionResponse {
            header: self.0.header(self.0.view().revision()),
            name: me.map(|me| me.name).unwrap_or_default(),
            members,
        }))
    }

    async fn avoid(
        &self,
        _request: Request<pb::GossipAvoidRequest>,
    ) -> Result<Response<pb::GossipAvoidResponse>, Status> {
        let avoid = self.0.host.avoided_by_clients().iter().map(|id| id.0).collect();
        Ok(Response::new(pb::GossipAvoidResponse { member: self.0.host.member_id(), avoid }))
    }
}
