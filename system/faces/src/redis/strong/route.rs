//! Chooses the member that runs a transaction: this one if it has a replica, else another one, and the leader after a conflict.

use super::draft::is_unknown;
use super::{Job, PATIENCE, not_applied};
use crate::etcd::auth::AuthService;
use crate::redis::session::NO_RIGHT;
use quorate_member::errors;
use quorate_member::keyspace::Keyspaces;
use quorate_member::keyspace::Replica;
use quorate_member::known::Known;
use quorate_member::login::Login;
use quorate_member::route::forward::Keeper;
use quorate_member::service::Service;
use quorate_services::condition::corruption;
use quorate_store::{DEFAULT_KEYSPACE, Keyspace, PARTITION_LEVEL};
use quorate_wire::KEYSPACE_METADATA;
use quorate_wire::etcd::calls::Rpc;
use quorate_wire::native::v1::redis_client::RedisClient;
use quorate_wire::native::v1::{RedisExecuteRequest, RedisExecuteResponse};
use std::sync::Arc;
use tokio::sync::Mutex;
use tonic::{Code, Request, Status};

/// A strong keyspace that a connection uses.
pub struct Strong {
    keyspaces: Arc<Keyspaces>,
    /// `None` for the default keyspace.
    keyspace: Option<Keyspace>,
    /// A user, and the token with which this member passes the user's transactions on. The client never sees the token.
    token: Mutex<Option<(Login, String)>>,
}

impl Strong {
    /// A keyspace of the catalogue, or the default one.
    pub fn new(keyspaces: Arc<Keyspaces>, keyspace: Option<Keyspace>) -> Strong {
        Strong { keyspaces, keyspace, token: Mutex::default() }
    }

    /// The number of the keyspace in the catalogue.
    pub fn id(&self) -> u64 {
        self.keyspace.as_ref().map_or(0, |keyspace| keyspace.id)
    }

    /// The number of replicas that have each acknowledged write on disk.
    pub fn write_quorum(&self) -> usize {
        let host = &self.keyspaces.default.host;
        let voters = || host.members().iter().filter(|member| host.is_voter(member.id)).count();
        self.keyspace.as_ref().map_or_else(voters, |keyspace| keyspace.voters().len()) / 2 + 1
    }

    /// Runs a transaction for a user who has logged in.
    ///
    /// # Errors
    /// The reply. Only after `TIMEOUT` may the transaction have been applied.
    pub async fn execute(
        &self,
        user: Option<&Login>,
        mut request: RedisExecuteRequest,
    ) -> Result<RedisExecuteResponse, String> {
        request.may_redirect = true;
        let mut result = self.at_replica(user, &request).await;
        if let Ok(RedisExecuteResponse { redirect: leader @ 1.., .. }) = result {
            request.may_redirect = false;
            let Service { host, route, .. } = &*self.keyspaces.default;
            result = match route.one_of(host, self.name(), &[leader], &Known::default()) {
                Ok(keeper) => self.forward(keeper, user, &request).await,
                Err(refusal) => Err(not_applied(refusal)),
            };
            if result.as_ref().is_err_and(|status| !is_unknown(status)) {
                // The client port of the leader may be out of this member's reach.
                result = self.at_replica(user, &request).await;
            }
        }
        result.map_err(|status| self.told(&status))
    }

    async fn at_replica(
        &self,
        user: Option<&Login>,
        request: &RedisExecuteRequest,
    ) -> Result<RedisExecuteResponse, Status> {
        let replica = match &self.keyspace {
            None => Replica::Here(self.keyspaces.default.clone()),
            Some(keyspace) => {
                self.keyspaces.replica(keyspace, &Known::default(), false).map_err(not_applied)?
            }
        };
        match replica {
            Replica::Here(service) => run(&service, user, request).await,
            Replica::There(keeper) => self.forward(keeper, user, request).await,
        }
    }

    fn name(&self) -> &str {
        self.keyspace.as_ref().map_or(DEFAULT_KEYSPACE, |keyspace| &keyspace.name)
    }

    /// Passes a transaction to another member.
    async fn forward(
        &self,
        keeper: Keeper,
        user: Option<&Login>,
        request: &RedisExecuteRequest,
    ) -> Result<RedisExecuteResponse, Status> {
        let (service, name) = (&self.keyspaces.default, self.name());
        if service.host.level() < PARTITION_LEVEL {
            return Err(not_applied(Status::unavailable(format!(
                "this member does not keep keyspace {name:?}, and other members may run an older version: use a member that `quorate keyspace describe {name}` lists"
            ))));
        }
        let client = RedisClient::new(keeper);
        let mut client = client.max_decoding_message_size(usize::MAX);
        let mut token = self.token.lock().await;
        token.take_if(|(owner, _)| Some(&*owner) != user);
        loop {
            let is_reused = token.is_some();
            if let Some(user) = user.filter(|_| !is_reused) {
                *token = Some((user.clone(), issue(service, user).await.map_err(not_applied)?));
            }
            let mut call = Request::new(request.clone());
            call.metadata_mut().insert(KEYSPACE_METADATA, name.parse().expect("names are ASCII"));
            if let Some((_, token)) = &*token {
                call.metadata_mut().insert("token", token.parse().expect("tokens are ASCII"));
            }
            match tokio::time::timeout(3 * PATIENCE, client.execute(call)).await {
                Ok(Err(status)) if is_reused && is_stale_token(&status) => *token = None,
                Ok(result) => return result.map(tonic::Response::into_inner),
                Err(_) => return Err(errors::timeout()),
            }
        }
    }

    /// A failure as an error of the Redis protocol.
    fn told(&self, status: &Status) -> String {
        let why = status.message();
        let why = why.trim_start_matches("quorate: ").trim_start_matches("etcdserver: ");
        match status.code() {
            _ if is_unknown(status) => format!("TIMEOUT {why}; a write may have been applied"),
            _ if status.message() == errors::request_too_large().message() => format!(
                "ERR {why}: a transaction writes at most {} bytes (--max-request-bytes)",
                self.keyspaces.default.limits.max_request_bytes
            ),
            Code::PermissionDenied => NO_RIGHT.to_owned(),
            Code::Unavailable => format!("TRYAGAIN {why}; nothing was applied"),
            _ => format!("ERR {why}"),
        }
    }
}

/// Runs a transaction at this member's replica.
async fn run(
    service: &Service,
    user: Option<&Login>,
    request: &RedisExecuteRequest,
) -> Result<RedisExecuteResponse, Status> {
    if let Some(refusal) = corruption::refusal(service, Rpc::RedisExecute.path()) {
        return Err(refusal);
    }
    service.while_open(Job::new(service, user, request)?.run()).await?
}

/// Issues a token for a user whose password the connection has shown.
async fn issue(service: &Arc<Service>, user: &Login) -> Result<String, Status> {
    let users = service.linearizable().await?.auth().clone();
    user.check(&users)?;
    let issued = AuthService(service.clone()).issue_token(user, users.revision()).await?;
    let issued = issued.ok_or_else(|| Status::unavailable("users or roles have just changed"))?;
    Ok(issued.token)
}

fn is_stale_token(status: &Status) -> bool {
    status.code() == Code::Unauthenticated
        || status.message() == errors::auth_old_revision().message()
}
