//! Sends requests about users and roles, locks and elections, members and alarms to one of the two servers.

use std::time::Duration;

use quorate_wire::etcd::etcdserverpb::alarm_request::AlarmAction;
use quorate_wire::etcd::etcdserverpb::auth_client::AuthClient;
use quorate_wire::etcd::etcdserverpb::cluster_client::ClusterClient;
use quorate_wire::etcd::etcdserverpb::maintenance_client::MaintenanceClient;
use quorate_wire::etcd::etcdserverpb::{
    AlarmRequest, AlarmResponse, AuthDisableRequest, AuthEnableRequest, AuthRoleDeleteRequest,
    AuthRoleListRequest, AuthStatusRequest, AuthUserDeleteRequest, AuthUserListRequest,
    AuthenticateRequest, DeleteRangeRequest, MemberAddRequest, MemberListRequest,
    MemberPromoteRequest, MemberRemoveRequest, MemberUpdateRequest, RangeRequest, StatusRequest,
};
use quorate_wire::etcd::v3electionpb::election_client::ElectionClient;
use quorate_wire::etcd::v3lockpb::lock_client::LockClient;
use tonic::{Code, Response, Status};

use super::execute::{Answer, Called, Side, answer, refusal};
use super::op::{AuthOp, Caller, ClusterOp, MYSELF, QueueOp};
use super::translate::Numbers;
use super::users::{PASSWORDS, ROOT};
use super::watch::lock;

/// Masks the header of a response and returns it, for responses with nothing else to mask.
macro_rules! headed {
    ($numbers:expr, $result:expr) => {
        answer($result, |a| {
            $numbers.header_in(&mut a.header);
            a.header
        })
    };
}

impl Side {
    fn auth_client(&self, caller: Caller) -> AuthClient<Called> {
        AuthClient::new(self.channel(caller))
    }

    fn maintenance(&self, caller: Caller) -> MaintenanceClient<Called> {
        MaintenanceClient::new(self.channel(caller))
    }

    fn members(&self, caller: Caller) -> ClusterClient<Called> {
        ClusterClient::new(self.channel(caller))
    }

    /// Sends a request about users and roles.
    pub async fn auth(&mut self, caller: Caller, numbers: &Numbers, op: &AuthOp) -> Answer {
        let mut client = self.auth_client(caller);
        match op.clone() {
            AuthOp::Enable => headed!(numbers, client.auth_enable(AuthEnableRequest {}).await),
            AuthOp::Disable => headed!(numbers, client.auth_disable(AuthDisableRequest {}).await),
            AuthOp::Status => answer(client.auth_status(AuthStatusRequest {}).await, |a| {
                a.auth_revision = a.auth_revision.wrapping_sub(numbers.auth_base);
                numbers.header_in(&mut a.header);
                a.header
            }),
            AuthOp::Login(request) => {
                let result = client.authenticate(request.clone()).await;
                if let Ok(given) = &result {
                    self.tokens.insert(request.name, given.get_ref().token.clone());
                }
                answer(result, |a| {
                    a.token = if a.token.is_empty() { "none" } else { "a token" }.into();
                    numbers.header_in(&mut a.header);
                    a.header
                })
            }
            AuthOp::UserAdd(request) => headed!(numbers, client.user_add(request).await),
            AuthOp::UserGet(request) => headed!(numbers, client.user_get(request).await),
            AuthOp::UserList => headed!(numbers, client.user_list(AuthUserListRequest {}).await),
            AuthOp::UserDelete(request) => headed!(numbers, client.user_delete(request).await),
            AuthOp::UserPassword(request) => {
                headed!(numbers, client.user_change_password(request).await)
            }
            AuthOp::UserGrant(request) => headed!(numbers, client.user_grant_role(request).await),
            AuthOp::UserRevoke(request) => {
                headed!(numbers, client.user_revoke_role(request).await)
            }
            AuthOp::RoleAdd(request) => headed!(numbers, client.role_add(request).await),
            AuthOp::RoleGet(request) => headed!(numbers, client.role_get(request).await),
            AuthOp::RoleList => headed!(numbers, client.role_list(AuthRoleListRequest {}).await),
            AuthOp::RoleDelete(request) => headed!(numbers, client.role_delete(request).await),
            AuthOp::RoleGrant(request) => {
                headed!(numbers, client.role_grant_permission(request).await)
            }
            AuthOp::RoleRevoke(request) => {
                headed!(numbers, client.role_revoke_permission(request).await)
            }
        }
    }

    /// Sends a request about members, alarms and the answering member.
    pub async fn cluster(&mut self, caller: Caller, numbers: &Numbers, op: &ClusterOp) -> Answer {
        let mut cluster = self.members(caller);
        match op.clone() {
            ClusterOp::Members(linearizable) => {
                answer(cluster.member_list(MemberListRequest { linearizable }).await, |a| {
                    numbers.members_in(&mut a.members);
                    numbers.header_in(&mut a.header);
                    a.header
                })
            }
            ClusterOp::AddLearner { url, member } => self.add_learner(cluster, url, member).await,
            ClusterOp::Update { member, url } => {
                let id = numbers.member_out(member);
                let request = MemberUpdateRequest { id, peer_ur_ls: vec![url] };
                answer(cluster.member_update(request).await, |a| {
                    numbers.members_in(&mut a.members);
                    numbers.header_in(&mut a.header);
                    a.header
                })
            }
            ClusterOp::Promote(member) => {
                let request = MemberPromoteRequest { id: numbers.member_out(member) };
                answer(cluster.member_promote(request).await, |a| {
                    numbers.members_in(&mut a.members);
                    numbers.header_in(&mut a.header);
                    a.header
                })
            }
            ClusterOp::Remove(member) => {
                let request = MemberRemoveRequest { id: numbers.member_out(member) };
                answer(cluster.member_remove(request).await, |a| {
                    numbers.members_in(&mut a.members);
                    numbers.header_in(&mut a.header);
                    a.header
                })
            }
            ClusterOp::Alarm(request) => {
                let member_id = numbers.member_out(request.member_id);
                let request = AlarmRequest { member_id, ..request };
                answer(self.maintenance(caller).alarm(request).await, |a| {
                    a.alarms.iter_mut().for_each(|alarm| {
                        alarm.member_id = numbers.member_in(alarm.member_id);
                    });
                    // Alarms are in no order.
                    a.alarms.sort_by_key(|alarm| (alarm.member_id, alarm.alarm));
                    numbers.header_in(&mut a.header);
                    a.header
                })
            }
            ClusterOp::Status => self.status(caller, numbers).await,
        }
    }

    /// Adds a learner and remembers its id.
    async fn add_learner(
        &mut self,
        mut cluster: ClusterClient<Called>,
        url: String,
        member: u64,
    ) -> Answer {
        let request = MemberAddRequest { peer_ur_ls: vec![url], is_learner: true };
        let mut result = cluster.member_add(request.clone()).await;
        if result.as_ref().is_err_and(|status| status.code() == Code::NotFound) {
            // etcd computes a member id from the address and the current second, and this one was removed in
            // this second.
            tokio::time::sleep(Duration::from_millis(1_100)).await;
            result = cluster.member_add(request).await;
        }
        if let Ok(added) = &result
            && let Some(real) = added.get_ref().member.as_ref().map(|added| added.id)
        {
            lock(&self.numbers).members.insert(member, real);
        }
        let numbers = lock(&self.numbers).clone();
        answer(result, |a| {
            numbers.members_in(&mut a.members);
            numbers.members_in(a.member.as_mut_slice());
            numbers.header_in(&mut a.header);
            a.header
        })
    }

    /// The part of the status that two different servers can have in common: the leader, whether the member is a
    /// learner, and the errors.
    async fn status(&self, caller: Caller, numbers: &Numbers) -> Answer {
        match self.maintenance(caller).status(StatusRequest {}).await {
            Err(status) => refusal(&status),
            Ok(response) => {
                let status = response.into_inner();
                let real = numbers.member_out(MYSELF).to_string();
                let spell = |error: &String| {
                    let words: Vec<&str> = error.split_whitespace().collect();
                    words.join(" ").replace(&real, "myself")
                };
                let mut errors: Vec<String> = status.errors.iter().map(spell).collect();
                errors.sort_unstable();
                let leader = numbers.member_in(status.leader);
                let learner = status.is_learner;
                Answer::of(format!("leader {leader}, learner: {learner}, errors: {errors:?}"))
            }
        }
    }

    /// Disables authentication and deletes users and roles. Returns the auth revision.
    pub(super) async fn reset_users(&mut self) -> Result<u64, Status> {
        let caller = self.administrator().await?;
        let mut client = self.auth_client(caller);
        if client.auth_status(AuthStatusRequest {}).await?.into_inner().enabled {
            client.auth_disable(AuthDisableRequest {}).await?;
        }
        let mut client = self.auth_client(Caller::Anonymous);
        for name in client.user_list(AuthUserListRequest {}).await?.into_inner().users {
            client.user_delete(AuthUserDeleteRequest { name }).await?;
        }
        for role in client.role_list(AuthRoleListRequest {}).await?.into_inner().roles {
            client.role_delete(AuthRoleDeleteRequest { role }).await?;
        }
        Ok(client.auth_status(AuthStatusRequest {}).await?.into_inner().auth_revision)
    }

    /// Clears alarms and removes all members except the answering one, whose id is returned.
    pub(super) async fn reset_members(&mut self) -> Result<u64, Status> {
        let mut maintenance = self.maintenance(Caller::Anonymous);
        let ask = |action: AlarmAction, member_id, alarm| AlarmRequest {
            action: action.into(),
            member_id,
            alarm,
        };
        let raised: AlarmResponse =
            maintenance.alarm(ask(AlarmAction::Get, 0, 0)).await?.into_inner();
        for alarm in raised.alarms {
            let off = ask(AlarmAction::Deactivate, alarm.member_id, alarm.alarm);
            maintenance.alarm(off).await?;
        }
        let mut cluster = self.members(Caller::Anonymous);
        let list = cluster.member_list(MemberListRequest { linearizable: true }).await?;
        let list = list.into_inner();
        let myself = list.header.unwrap_or_default().member_id;
        for member in list.members.iter().filter(|member| member.id != myself) {
            cluster.member_remove(MemberRemoveRequest { id: member.id }).await?;
        }
        Ok(myself)
    }

    /// A caller with all permissions: no user without authentication, otherwise root with its current password.
    async fn administrator(&mut self) -> Result<Caller, Status> {
        let mut client = self.auth_client(Caller::Anonymous);
        if !client.auth_status(AuthStatusRequest {}).await?.into_inner().enabled {
            return Ok(Caller::Anonymous);
        }
        let mut refused = Status::unauthenticated("no password of root is known");
        for password in PASSWORDS {
            let request = AuthenticateRequest { name: ROOT.into(), password: password.into() };
            match client.authenticate(request).await {
                Ok(given) => {
                    // Stored under a separate name, so that an episode's own logins of root are not changed.
                    self.tokens.insert(ADMINISTRATOR.into(), given.into_inner().token);
                    return Ok(Caller::User(ADMINISTRATOR));
                }
                Err(status) => refused = status,
            }
        }
        Err(refused)
    }

    /// Whether authentication is enabled.
    pub async fn is_guarded(&mut self) -> bool {
        let status = self.auth_client(Caller::Anonymous).auth_status(AuthStatusRequest {}).await;
        status.is_ok_and(|status| status.get_ref().enabled)
    }

    /// Deletes a key with the administrator's permissions.
    pub async fn delete_key(&mut self, key: &[u8]) -> Result<(), Status> {
        let caller = self.administrator().await?;
        let request =
            DeleteRangeRequest { key: key.to_vec().into(), ..DeleteRangeRequest::default() };
        self.kv(caller).delete_range(request).await.map(drop)
    }

    /// Whether a key exists, read with the administrator's permissions.
    pub async fn has_key(&mut self, key: &[u8]) -> Result<bool, Status> {
        let caller = self.administrator().await?;
        let request =
            RangeRequest { key: key.to_vec().into(), count_only: true, ..RangeRequest::default() };
        Ok(self.kv(caller).range(request).await?.into_inner().count > 0)
    }
}

/// Sends a request about locks and elections.
///
/// It is independent of `self` because it may wait, and be cancelled, while other requests are sent.
pub async fn queue(channel: Called, numbers: Numbers, op: QueueOp) -> Answer {
    let mut election = ElectionClient::new(channel.clone());
    let mut locks = LockClient::new(channel);
    match op {
        QueueOp::Lock(request) => {
            let result = locks.lock(request).await.map_err(any_code);
            headed!(numbers, result)
        }
        QueueOp::Unlock(request) => headed!(numbers, locks.unlock(request).await.map_err(any_code)),
        QueueOp::Campaign(request) => {
            let result = election.campaign(request).await.map_err(any_code);
            let mut won = None;
            let answer = answer(result, |a| {
                numbers.leader_in(&mut a.leader);
                numbers.header_in(&mut a.header);
                won = a.leader.clone();
                a.header
            });
            Answer { leader: won, ..answer }
        }
        QueueOp::Proclaim(mut request) => {
            numbers.leader_out(&mut request.leader);
            headed!(numbers, election.proclaim(request).await.map_err(any_code))
        }
        QueueOp::Leader(request) => {
            let result = election.leader(request).await.map_err(any_code);
            answer(result, |a| {
                a.kv.iter_mut().for_each(|pair| numbers.pair_in(pair));
                numbers.header_in(&mut a.header);
                a.header
            })
        }
        QueueOp::Resign(mut request) => {
            numbers.leader_out(&mut request.leader);
            headed!(numbers, election.resign(request).await.map_err(any_code))
        }
        QueueOp::Observe(request) => {
            let first = async {
                let mut answers = election.observe(request).await?.into_inner();
                let first = answers.message().await?;
                first.map(Response::new).ok_or_else(|| Status::cancelled("no answer"))
            };
            answer(first.await.map_err(any_code), |a| {
                a.kv.iter_mut().for_each(|pair| numbers.pair_in(pair));
                numbers.header_in(&mut a.header);
                a.header
            })
        }
    }
}

/// The text for a stream that ended without a response.
pub const ENDED: &str = "Cancelled: no answer";

/// The name under which the administrator's token is stored.
const ADMINISTRATOR: &str = "(the administrator)";

/// Replaces the code of an error. In etcd, locks and elections call the store internally, and its errors arrive with
/// their text and the code Unknown. Ours have the code that belongs to the text (docs/reference/etcd-differences.md),
/// so only the text is compared.
fn any_code(status: Status) -> Status {
    if status.message().starts_with("etcdserver: ") {
        Status::new(Code::Unknown, status.message())
    } else {
        status
    }
}
