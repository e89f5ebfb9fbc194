//! `etcdserverpb.Auth`: users, roles and tokens (contract item 65).
//!
//! Changes are replicated through the log and checked when they are applied. Passwords are never in the log: a password
//! is hashed first, on a thread that serves no clients. A login entry carries the auth revision at which the password
//! was checked.
//!
//! A permission concerns the keyspace that the metadata name, as a call about keys does. All other calls concern the
//! whole cluster.

use bytes::Bytes;
use quorate_member::audit;
use quorate_member::errors;
use quorate_member::errors::settled;
use quorate_member::keyspace;
use quorate_member::known::Known;
use quorate_member::login::Login;
use quorate_member::service::Service;
use quorate_store::{
    Action, Allows, Answer, AuthChange, AuthError, Caller, DEFAULT_KEYSPACE, Grant, KeyRange,
    MAX_KEY_BYTES, ROOT, StoreError,
};
use quorate_wire::KEYSPACE_METADATA;
use quorate_wire::etcd::authpb;
use quorate_wire::etcd::etcdserverpb as pb;
use quorate_wire::etcd::etcdserverpb::auth_server::Auth;
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// The service.
pub struct AuthService(pub Arc<Service>);

fn text(name: &Bytes) -> String {
    String::from_utf8_lossy(name).into_owned()
}

/// bcrypt reads no more bytes of a password. etcd refuses longer ones too.
const MAX_PASSWORD_BYTES: usize = 72;

/// Refuses a name that is too long for a key of the state engine. Its log entry would stop every member.
fn check_name(name: &str) -> Result<(), Status> {
    match name.len() {
        bytes if bytes > MAX_KEY_BYTES => Err(errors::name_too_long(bytes, MAX_KEY_BYTES)),
        _short => Ok(()),
    }
}

fn sleeping(error: tokio::task::JoinError) -> Status {
    Status::internal(error.to_string())
}

impl AuthService {
    /// Replicates a change and returns the header of the response.
    async fn change<T>(
        &self,
        request: &Request<T>,
        change: AuthChange,
    ) -> Result<Option<pb::ResponseHeader>, Status> {
        let caller = self.0.caller(request)?;
        match settled(self.0.write(caller, Action::Auth(change)).await?)? {
            (Answer::Auth, revision) => Ok(self.0.header(revision)),
            (other, _) => Err(Status::internal(format!("a change of users answered {other:?}"))),
        }
    }

    /// Hashes a password. That takes tens of milliseconds of a processor.
    async fn hash(&self, password: String) -> Result<Bytes, Status> {
        if password.len() > MAX_PASSWORD_BYTES {
            return Err(Status::unknown("bcrypt: password length exceeds 72 bytes"));
        }
        let cost = self.0.tokens.bcrypt_cost();
        let mut salt = [0; 16];
        quorate_env::fill_random(&mut salt);
        let hash =
            move || bcrypt::hash_with_salt(password, cost, salt).map(|hash| hash.to_string());
        let hash = quorate_env::blocking(hash).await;
        let hash = hash.map_err(sleeping)?.map_err(|error| Status::internal(error.to_string()))?;
        Ok(hash.into())
    }

    /// Checks a password against the newest state and returns the login and the auth revision of that state.
    pub(crate) async fn check_password(
        &self,
        name: &str,
        password: String,
    ) -> Result<(Login, u64), Status> {
        audit::note_user(name.as_bytes());
        let view = self.0.linearizable().await?;
        let auth = view.auth();
        if !auth.enabled() {
            return Err(errors::auth_not_enabled());
        }
        let login = Login::of(auth, &name.to_owned().into());
        let login = login.ok_or_else(errors::authentication_failed)?;
        let hash = login.password().cloned().ok_or_else(errors::no_password_user)?;
        let verify = move || {
            // The hash is empty for a user whose password was removed.
            std::str::from_utf8(&hash).is_ok_and(|hash| {
                password.len() <= MAX_PASSWORD_BYTES
                    && bcrypt::verify(password, hash).unwrap_or(false)
            })
        };
        let right = quorate_env::blocking(verify).await.map_err(sleeping)?;
        if right { Ok((login, auth.revision())) } else { Err(errors::authentication_failed()) }
    }

    /// Issues a token for a user who was identified at this revision of the users and roles. `None` if they have
    /// changed since.
    pub(crate) async fn issue_token(
        &self,
        login: &Login,
        auth_revision: u64,
    ) -> Result<Option<pb::AuthenticateResponse>, Status> {
        let token = self.0.tokens.prefix()?;
        let change = AuthChange::Authenticate { user: login.user().clone(), token };
        let caller = Caller { auth_revision, ..Caller::default() };
        let outcome = self.0.write(caller, Action::Auth(change)).await?;
        if outcome.result == Err(StoreError::Auth(AuthError::OldRevision)) {
            return Ok(None);
        }
        let (answer, revision) = settled(outcome)?;
        let Answer::Authenticate { token, revision: signed_at } = answer else {
            return Err(Status::internal(format!("a login answered {answer:?}")));
        };
        let token = match token {
            Some(token) => text(&token),
            None => self.0.tokens.sign(login, signed_at)?,
        };
        let header = self.0.header(revision);
        Ok(Some(pb::AuthenticateResponse { header, token }))
    }

    /// Returns the newest view if the caller is root, or if `is_own` says that the caller asks about itself.
    async fn look<T>(
        &self,
        request: &Request<T>,
        is_own: impl FnOnce(&quorate_store::Auth, &Bytes) -> bool,
    ) -> Result<Arc<quorate_host::View>, Status> {
        let known = Known::of(request);
        let view = self.0.linearizable().await?;
        if let Err(refusal) = self.0.may_manage(&known, &view) {
            let own = known.user().is_some_and(|user| is_own(view.auth(), user));
            if !own {
                return Err(refusal);
            }
        }
        Ok(view)
    }

    /// The id of the keyspace that the metadata of a call about permissions name; 0 for the default one.
    fn keyspace<T>(&self, request: &Request<T>, view: &quorate_host::View) -> Result<u64, Status> {
        let Some(name) = request.metadata().get(KEYSPACE_METADATA) else { return Ok(0) };
        let name = String::from_utf8_lossy(name.as_bytes());
        if name == DEFAULT_KEYSPACE {
            return Ok(0);
        }
        let known = Known::of(request);
        let found = keyspace::visible(&self.0, &known, view, &name)?.map(|it| it.id);
        let ledger = keyspace::visible_ledger(&self.0, &known, view, &name)?.map(|it| it.id);
        found.or(ledger).ok_or_else(|| keyspace::unseen(view, &name))
    }

    /// Like [`AuthService::keyspace`], for a change. Only an administrator learns whether there is such a keyspace.
    async fn changed_keyspace<T>(&self, request: &Request<T>) -> Result<u64, Status> {
        if !request.metadata().contains_key(KEYSPACE_METADATA) {
            return Ok(0);
        }
        let view = self.look(request, |_, _| false).await?;
        self.keyspace(request, &view)
    }
}

fn granted(permission: authpb::Permission) -> Result<Grant, Status> {
    let allows = match authpb::permission::Type::try_from(permission.perm_type) {
        Ok(authpb::permission::Type::Read) => Allows::Read,
        Ok(authpb::permission::Type::Write) => Allows::Write,
        Ok(authpb::permission::Type::Readwrite) => Allows::ReadWrite,
        Err(_) => return Err(errors::invalid_auth_management()),
    };
    Ok(Grant { range: KeyRange { key: permission.key, end: permission.range_end }, allows })
}

#[tonic::async_trait]
impl Auth for AuthService {
    async fn auth_enable(
        &self,
        request: Request<pb::AuthEnableRequest>,
    ) -> Result<Response<pb::AuthEnableResponse>, Status> {
        let header = self.change(&request, AuthChange::Enable).await?;
        Ok(Response::new(pb::AuthEnableResponse { header }))
    }

    async fn auth_disable(
        &self,
        request: Request<pb::AuthDisableRequest>,
    ) -> Result<Response<pb::AuthDisableResponse>, Status> {
        let header = self.change(&request, AuthChange::Disable).await?;
        Ok(Response::new(pb::AuthDisableResponse { header }))
    }

    async fn auth_status(
        &self,
        _request: Request<pb::AuthStatusRequest>,
    ) -> Result<Response<pb::AuthStatusResponse>, Status> {
        let view = self.0.linearizable().await?;
        Ok(Response::new(pb::AuthStatusResponse {
            header: self.0.header(view.revision()),
            enabled: view.auth().enabled(),
            auth_revision: view.auth().revision(),
        }))
    }

    async fn authenticate(
        &self,
        request: Request<pb::AuthenticateRequest>,
    ) -> Result<Response<pb::AuthenticateResponse>, Status> {
        let pb::AuthenticateRequest { name, password } = request.into_inner();
        loop {
            let (login, auth_revision) = self.check_password(&name, password.clone()).await?;
            if let Some(response) = self.issue_token(&login, auth_revision).await? {
                return Ok(Response::new(response));
            }
        }
    }

    async fn user_add(
        &self,
        mut request: Request<pb::AuthUserAddRequest>,
    ) -> Result<Response<pb::AuthUserAddResponse>, Status> {
        let asked = std::mem::take(request.get_mut());
        check_name(&asked.name)?;
        let none = asked.options.is_some_and(|options| options.no_password);
        let password = if none { None } else { Some(self.hash(asked.password).await?) };
        let change = AuthChange::UserAdd { user: asked.name.into(), password };
        let header = self.change(&request, change).await?;
        Ok(Response::new(pb::AuthUserAddResponse { header }))
    }

    async fn user_get(
        &self,
        request: Request<pb::AuthUserGetRequest>,
    ) -> Result<Response<pb::AuthUserGetResponse>, Status> {
        let name = Bytes::from(request.get_ref().name.clone());
        audit::note_user(&name);
        let view = self.look(&request, |_, user| *user == name).await?;
        let user = view.auth().user(&name).ok_or_else(errors::user_not_found)?;
        let roles = user.roles.iter().map(text).collect();
        Ok(Response::new(pb::AuthUserGetResponse { header: self.0.header(view.revision()), roles }))
    }

    async fn user_list(
        &self,
        request: Request<pb::AuthUserListRequest>,
    ) -> Result<Response<pb::AuthUserListResponse>, Status> {
        let view = self.look(&request, |_, _| false).await?;
        let users = view.auth().users().map(text).collect();
        Ok(Response::new(pb::AuthUserListResponse {
            header: self.0.header(view.revision()),
            users,
        }))
    }

    async fn user_delete(
        &self,
        request: Request<pb::AuthUserDeleteRequest>,
    ) -> Result<Response<pb::AuthUserDeleteResponse>, Status> {
        let user = Bytes::from(request.get_ref().name.clone());
        let header = self.change(&request, AuthChange::UserDelete { user }).await?;
        Ok(Response::new(pb::AuthUserDeleteResponse { header }))
    }

    async fn user_change_password(
        &self,
        mut request: Request<pb::AuthUserChangePasswordRequest>,
    ) -> Result<Response<pb::AuthUserChangePasswordResponse>, Status> {
        let asked = std::mem::take(request.get_mut());
        // As in etcd, an empty password removes the old one and sets none.
        let password = match asked.password.is_empty() {
            true => Bytes::new(),
            false => self.hash(asked.password).await?,
        };
        let change = AuthChange::UserPassword { user: asked.name.into(), password };
        let header = self.change(&request, change).await?;
        Ok(Response::new(pb::AuthUserChangePasswordResponse { header }))
    }

    async fn user_grant_role(
        &self,
        request: Request<pb::AuthUserGrantRoleRequest>,
    ) -> Result<Response<pb::AuthUserGrantRoleResponse>, Status> {
        let pb::AuthUserGrantRoleRequest { user, role } = request.get_ref().clone();
        let change = AuthChange::UserGrantRole { user: user.into(), role: role.into() };
        let header = self.change(&request, change).await?;
        Ok(Response::new(pb::AuthUserGrantRoleResponse { header }))
    }

    async fn user_revoke_role(
        &self,
        request: Request<pb::AuthUserRevokeRoleRequest>,
    ) -> Result<Response<pb::AuthUserRevokeRoleResponse>, Status> {
        let pb::AuthUserRevokeRoleRequest { name, role } = request.get_ref().clone();
        let change = AuthChange::UserRevokeRole { user: name.into(), role: role.into() };
        let header = self.change(&request, change).await?;
        Ok(Response::new(pb::AuthUserRevokeRoleResponse { header }))
    }

    async fn role_add(
        &self,
        request: Request<pb::AuthRoleAddRequest>,
    ) -> Result<Response<pb::AuthRoleAddResponse>, Status> {
        check_name(&request.get_ref().name)?;
        let role = Bytes::from(request.get_ref().name.clone());
        let header = self.change(&request, AuthChange::RoleAdd { role }).await?;
        Ok(Response::new(pb::AuthRoleAddResponse { header }))
    }

    async fn role_get(
        &self,
        request: Request<pb::AuthRoleGetRequest>,
    ) -> Result<Response<pb::AuthRoleGetResponse>, Status> {
        let name = Bytes::from(request.get_ref().role.clone());
        let has = |auth: &quorate_store::Auth, user: &Bytes| {
            auth.user(user).is_some_and(|user| user.roles.contains(&name))
        };
        audit::note_role(&name);
        let view = self.look(&request, has).await?;
        let keyspace = self.keyspace(&request, &view)?;
        view.auth().role(&name).ok_or_else(errors::role_not_found)?;
        let perm = if name == ROOT {
            // The rights of root are not stored. etcd shows them like this.
            let all = KeyRange { key: Bytes::new(), end: Bytes::from_static(&[0]) };
            vec![quorate_member::convert::permission(&all, Allows::ReadWrite)]
        } else {
            let role = view.auth().role_in(&name, keyspace).into_iter().flatten();
            role.map(|(range, allows)| quorate_member::convert::permission(range, *allows))
                .collect()
        };
        Ok(Response::new(pb::AuthRoleGetResponse { header: self.0.header(view.revision()), perm }))
    }

    async fn role_list(
        &self,
        request: Request<pb::AuthRoleListRequest>,
    ) -> Result<Response<pb::AuthRoleListResponse>, Status> {
        let view = self.look(&request, |_, _| false).await?;
        let roles = view.auth().roles().map(text).collect();
        Ok(Response::new(pb::AuthRoleListResponse {
            header: self.0.header(view.revision()),
            roles,
        }))
    }

    async fn role_delete(
        &self,
        request: Request<pb::AuthRoleDeleteRequest>,
    ) -> Result<Response<pb::AuthRoleDeleteResponse>, Status> {
        let role = Bytes::from(request.get_ref().role.clone());
        let header = self.change(&request, AuthChange::RoleDelete { role }).await?;
        Ok(Response::new(pb::AuthRoleDeleteResponse { header }))
    }

    async fn role_grant_permission(
        &self,
        request: Request<pb::AuthRoleGrantPermissionRequest>,
    ) -> Result<Response<pb::AuthRoleGrantPermissionResponse>, Status> {
        let pb::AuthRoleGrantPermissionRequest { name, perm } = request.get_ref().clone();
        let grant = granted(perm.ok_or_else(errors::permission_not_given)?)?;
        let role = name.into();
        let change = match self.changed_keyspace(&request).await? {
            0 => AuthChange::RoleGrant { role, grant },
            keyspace => AuthChange::RoleGrantIn { keyspace, role, grant },
        };
        let header = self.change(&request, change).await?;
        Ok(Response::new(pb::AuthRoleGrantPermissionResponse { header }))
    }

    async fn role_revoke_permission(
        &self,
        request: Request<pb::AuthRoleRevokePermissionRequest>,
    ) -> Result<Response<pb::AuthRoleRevokePermissionResponse>, Status> {
        let asked = request.get_ref().clone();
        let range = KeyRange { key: asked.key, end: asked.range_end };
        let role = asked.role.into();
        let change = match self.changed_keyspace(&request).await? {
            0 => AuthChange::RoleRevoke { role, range },
            keyspace => AuthChange::RoleRevokeIn { keyspace, role, range },
        };
        let header = self.change(&request, change).await?;
        Ok(Response::new(pb::AuthRoleRevokePermissionResponse { header }))
    }
}
