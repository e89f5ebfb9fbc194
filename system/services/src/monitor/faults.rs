//! `quorate.v1.Faults`: passes faults on to the program that runs the members of a local cluster.

use super::MonitorService;
use quorate_wire::native::v1::faults_server::Faults;
use quorate_wire::native::v1::{self as pb, FaultAction};
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// The program that has started the members of a local cluster, and can break them. Its methods may block.
pub trait Supervisor: std::fmt::Debug + Send + Sync {
    /// The present faults, if the cluster runs.
    fn describe(&self) -> Option<pb::LocalCluster>;

    /// Breaks or repairs a member, and says what was done.
    ///
    /// # Errors
    /// Why it was not done.
    fn apply(&self, action: FaultAction, member: &str) -> Result<String, String>;
}

/// The local cluster that a member belongs to.
#[derive(Clone, Debug)]
pub struct LocalCluster(pub Arc<dyn Supervisor>);

impl PartialEq for LocalCluster {
    fn eq(&self, other: &LocalCluster) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for LocalCluster {}

impl LocalCluster {
    pub(super) async fn describe(&self) -> Option<pb::LocalCluster> {
        let supervisor = self.0.clone();
        quorate_env::blocking(move || supervisor.describe()).await.ok()?
    }
}

#[tonic::async_trait]
impl Faults for MonitorService {
    async fn apply(
        &self,
        request: Request<pb::FaultRequest>,
    ) -> Result<Response<pb::FaultResponse>, Status> {
        let refused = |why: &str| Status::failed_precondition(format!("quorate: {why}"));
        let Some(LocalCluster(supervisor)) = self.local.clone() else {
            return Err(refused("faults need a cluster that `quorate up` has started"));
        };
        let (action, name) = (request.get_ref().action(), request.into_inner().member);
        let host = &self.service.host;
        let Some(member) = host.members().into_iter().find(|member| member.name == name) else {
            return Err(Status::not_found(format!("quorate: no member has the name {name:?}")));
        };
        let ends_it =
            matches!(action, FaultAction::Kill | FaultAction::Pause | FaultAction::Restart);
        if action == FaultAction::Unspecified {
            return Err(Status::invalid_argument("quorate: the request has no action"));
        } else if ends_it && member.id.0 == host.member_id() {
            return Err(refused(&format!("{name} could not answer then: ask another member")));
        }
        let done = quorate_env::blocking(move || supervisor.apply(action, &name)).await;
        let text = done.map_err(|error| Status::internal(error.to_string()))?;
        Ok(Response::new(pb::FaultResponse { text: text.map_err(|why| refused(&why))? }))
    }
}
