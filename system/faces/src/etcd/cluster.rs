//! `etcdserverpb.Cluster`: lists and changes the members.
//!
//! A change goes through the log like any write and is checked when it is applied, with the same result on every
//! member. Before that, this member checks what only it can see: whether enough members have started, and whether it is
//! connected to enough of them for the cluster to survive the change (`--strict-reconfig-check`; the rules are in
//! [`quorate_node::strict`]).

use quorate_base::NodeId;
use quorate_host::{Ask, MemberInfo};
use quorate_member::audit;
use quorate_member::errors;
use quorate_member::errors::settled;
use quorate_member::known::Known;
use quorate_member::service::Service;
use quorate_node::placement::Placement;
use quorate_node::strict::{self, Seen, Unsafe};
use quorate_store::{Answer, Keyspace, Member, MemberChange};
use quorate_wire::etcd::etcdserverpb as pb;
use quorate_wire::etcd::etcdserverpb::cluster_server::Cluster;
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// The service.
pub struct ClusterService(pub Arc<Service>);

impl ClusterService {
    /// As in etcd, the responses of this service carry no revision (contract item 66).
    fn header(&self) -> Option<pb::ResponseHeader> {
        self.0.header(0)
    }

    async fn change(
        &self,
        caller: quorate_store::Caller,
        change: MemberChange,
    ) -> Result<Vec<pb::Member>, Status> {
        let limit = self.0.limits.max_learners;
        let outcome = self.0.host.change_members(caller, change, limit).await;
        match settled(outcome.map_err(|failure| errors::failed(&failure))?)? {
            (Answer::Members(members), _) => Ok(listed(members)),
            (other, _) => Err(Status::internal(format!("a change of members answered {other:?}"))),
        }
    }

    /// All members that this member knows.
    fn members(&self) -> Vec<pb::Member> {
        listed(self.0.host.members().iter().map(MemberInfo::to_member))
    }

    async fn promote(
        &self,
        caller: quorate_store::Caller,
        id: u64,
    ) -> Result<Vec<pb::Member>, Status> {
        match self.0.host.members().iter().find(|member| member.id.0 == id) {
            None => return Err(errors::member_not_found()),
            Some(member) if !member.learner => return Err(errors::not_a_learner()),
            Some(_) => {}
        }
        let ready = self.0.host.ask(Ask::CaughtUp(id)).await;
        if ready.map_err(|failure| errors::failed(&failure))? == 0 {
            return Err(errors::learner_not_ready());
        }
        self.check(strict::may_promote)?;
        self.change(caller, MemberChange::Promote { id }).await
    }

    /// Whether the leader may have promoted this member by itself: it votes, and is not a founder.
    fn promoted_by_leader(&self, id: u64) -> bool {
        let members = self.0.view().members().clone();
        let votes = members.get(id).is_some_and(|member| !member.learner);
        self.0.limits.auto_promote_learners && votes && !members.founders().contains(&id)
    }

    /// The members and their state as this member sees them, for the checks of `strict`.
    fn seen(&self) -> Vec<Seen> {
        let seen =
            |member: &MemberInfo| Seen::of(&member.to_member(), self.is_connected(member.id));
        self.0.host.members().iter().map(seen).collect()
    }

    /// Refuses a change after which the cluster could lose its quorum (`--strict-reconfig-check`).
    fn check(&self, check: impl FnOnce(&[Seen]) -> Result<(), Unsafe>) -> Result<(), Status> {
        if !self.0.limits.strict_reconfig_check {
            return Ok(());
        }
        check(&self.seen()).map_err(|why| match why {
            Unsafe::NotEnoughStarted => errors::not_enough_started(),
            Unsafe::Unhealthy => errors::unhealthy(),
        })
    }

    /// Refuses the removal of a member without which keyspaces have no quorum: they could never be used again.
    fn check_keyspaces(&self, id: u64) -> Result<(), Status> {
        if !self.0.limits.strict_reconfig_check {
            return Ok(());
        }
        self.check_partitions(NodeId(id))?;
        quorate_services::ledger::admin::check_removal(&self.0, id)?;
        let is_up = |other: &&u64| **other != id && self.is_connected(NodeId(**other));
        let runs = self.is_connected(NodeId(id));
        let needs = |keyspace: &&Keyspace| {
            if keyspace.kind.is_leaderless() {
                return false;
            }
            // Only its founders can begin the group of a new keyspace.
            let is_new = !keyspace.founders.is_empty();
            let holders: Vec<u64> = match is_new {
                true => keyspace.founders.clone(),
                false => Placement::holders(keyspace).collect(),
            };
            let lacks_quorum = |voters: &[u64]| {
                voters.contains(&id) && voters.iter().filter(is_up).count() <= voters.len() / 2
            };
            let mut voters = holders.clone();
            voters.retain(|holder| !keyspace.read_replicas.contains(holder));
            // Until a move ends, a new read replica may still be a voter of the group.
            let may_vote = keyspace.moves && !is_new && runs && lacks_quorum(&holders);
            // A keyspace that still moves to a lost member does not need it.
            may_vote || lacks_quorum(&voters) && (runs || is_new || !keyspace.moves)
        };
        let view = self.0.view();
        let mut needing = view.keyspaces().all().filter(needs);
        let Some(first) = needing.next() else { return Ok(()) };
        let which = match needing.count() {
            0 => format!("keyspace {:?} has", first.name),
            others => format!("{} keyspaces, such as {:?}, have", others + 1, first.name),
        };
        let way_out = match runs { true => {
                format!("drain it first (quorate member drain {id:x})")
            }
            false => {
                "start it again; if it is lost for good, delete what needs it (quorate keyspace delete)"
                    .to_owned()
            }
        };
        Err(Status::failed_precondition(format!(
            "quorate: {which} no quorum without member {id:x}: {way_out}"
        )))
    }

    /// Refuses the removal of a member that may have the only reachable copy of an acknowledged write. An operator
    /// gives such writes up by setting the weight of a member that is down to 0.
    fn check_partitions(&self, id: NodeId) -> Result<(), Status> {
        let (view, mut up) = (self.0.view(), quorate_member::placement::connected(&self.0));
        // The connections to a machine that has lost its power or its network stay open for a long time.
        for (member, suspicion) in self.0.host.suspicions() {
            if suspicion.is_some_and(|it| it.health == quorate_host::Health::Dead) {
                up.remove(&member.id.0);
            }
        }
        let runs = up.contains(&id.0);
        if !runs && view.keyspaces().member_place(id.0).weight == 0 {
            return Ok(());
        }
        let is_at_risk = |keyspace: &&Keyspace| {
            let layout = keyspace.layout();
            // Serial keys are on a majority, whatever the keyspace asks of plain writes.
            let copies = keyspace.write_quorum().min(keyspace.copies() / 2 + 1);
            (0..=u8::MAX).map(|partition| layout.current.owners(partition)).any(|owners| {
                let missing = owners.iter().filter(|node| **node == id || !up.contains(&node.0));
                owners.contains(&id) && missing.count() >= copies
            })
        };
        let mut partitioned = view.keyspaces().all().filter(|it| it.kind.is_leaderless());
        let Some(keyspace) = partitioned.find(is_at_risk) else { return Ok(()) };
        let way_out = match runs {
            true => format!("drain it first (quorate member drain {:x})", id.0),
            false => format!(
                "start it again; if it is lost for good, give those writes up (quorate member place {:x} --weight 0) and remove it then",
                id.0
            ),
        };
        Err(Status::failed_precondition(format!(
            "quorate: member {:x} may have the only copy of writes to keyspace {:?}: {way_out}",
            id.0, keyspace.name
        )))
    }

    fn is_connected(&self, id: NodeId) -> bool {
        id.0 == self.0.host.member_id() || self.0.host.status().connected_peers.contains(&id)
    }
}

/// Members in the order of their ids, as etcd lists them.
fn listed(members: impl IntoIterator<Item = Member>) -> Vec<pb::Member> {
    let mut members: Vec<_> = members.into_iter().map(from_member).collect();
    members.sort_by_key(|member| member.id);
    members
}

fn from_member(member: Member) -> pb::Member {
    pb::Member {
        id: member.id,
        name: member.name,
        peer_ur_ls: member.peer_urls,
        client_ur_ls: member.client_urls,
        is_learner: member.learner,
    }
}

/// Checks peer URLs as etcd does: `http` or `https`, a host and a port, and no path.
fn check_urls(urls: &[String]) -> Result<(), Status> {
    let fine = |url: &String| {
        let rest = url.strip_prefix("http://").or_else(|| url.strip_prefix("https://"));
        let address = rest.map(|rest| rest.trim_end_matches('/'));
        address.and_then(|address| address.rsplit_once(':')).is_some_and(|(host, port)| {
            !host.is_empty() && !host.contains('/') && port.parse::<u16>().is_ok()
        })
    };
    if urls.is_empty() || !urls.iter().all(fine) {
        return Err(errors::bad_member_urls());
    }
    Ok(())
}

#[tonic::async_trait]
impl Cluster for ClusterService {
    async fn member_list(
        &self,
        request: Request<pb::MemberListRequest>,
    ) -> Result<Response<pb::MemberListResponse>, Status> {
        if request.into_inner().linearizable {
            self.0.linearizable().await?;
        }
        let members = self.members();
        Ok(Response::new(pb::MemberListResponse { header: self.header(), members }))
    }

    async fn member_add(
        &self,
        request: Request<pb::MemberAddRequest>,
    ) -> Result<Response<pb::MemberAddResponse>, Status> {
        let caller = self.0.caller(&request)?;
        let pb::MemberAddRequest { peer_ur_ls: peer_urls, is_learner: learner } =
            request.into_inner();
        check_urls(&peer_urls)?;
        self.check(if learner { strict::may_add_learner } else { strict::may_add })?;
        let id = self.0.host.random_member_id();
        audit::note_member(id);
        let (name, client_urls) = (String::new(), Vec::new());
        let member = Member { id, name, peer_urls, client_urls, learner };
        let members = self.change(caller, MemberChange::Add(member)).await?;
        let member = members.iter().find(|member| member.id == id).cloned();
        Ok(Response::new(pb::MemberAddResponse { header: self.header(), member, members }))
    }

    async fn member_remove(
        &self,
        request: Request<pb::MemberRemoveRequest>,
    ) -> Result<Response<pb::MemberRemoveResponse>, Status> {
        let caller = self.0.caller(&request)?;
        let id = request.into_inner().id;
        audit::note_member(id);
        self.check(|members| strict::may_remove(members, id))?;
        self.check_keyspaces(id)?;
        let members = self.change(caller, MemberChange::Remove { id }).await?;
        Ok(Response::new(pb::MemberRemoveResponse { header: self.header(), members }))
    }

    async fn member_update(
        &self,
        request: Request<pb::MemberUpdateRequest>,
    ) -> Result<Response<pb::MemberUpdateResponse>, Status> {
        let caller = self.0.caller(&request)?;
        let pb::MemberUpdateRequest { id, peer_ur_ls: peer_urls } = request.into_inner();
        audit::note_member(id);
        check_urls(&peer_urls)?;
        let members = self.change(caller, MemberChange::Update { id, peer_urls }).await?;
        Ok(Response::new(pb::MemberUpdateResponse { header: self.header(), members }))
    }

    async fn member_promote(
        &self,
        request: Request<pb::MemberPromoteRequest>,
    ) -> Result<Response<pb::MemberPromoteResponse>, Status> {
        let caller = self.0.caller(&request)?;
        self.0.may_manage(&Known::of(&request), &self.0.view())?;
        let id = request.into_inner().id;
        audit::note_member(id);
        let members = match self.promote(caller, id).await {
            // The leader promotes learners that have caught up, and may have done so before this call.
            Err(_) if self.promoted_by_leader(id) => self.members(),
            promoted => promoted?,
        };
        Ok(Response::new(pb::MemberPromoteResponse { header: self.header(), members }))
    }
}
