//! Users, passwords and permissions of Redis clients: those of Quorate.

use crate::etcd::auth::AuthService;
use bytes::Bytes;
use quorate_member::errors;
use quorate_member::login::Login;
use quorate_member::service::Service;
use quorate_resp::errors::{NO_PASSWORD_SET, WRONG_PASSWORD};
use quorate_store::touch::{Right, Span};
use quorate_store::{Auth, Caller, User};
use std::sync::Arc;

/// The user of a client that sends only a password.
pub const DEFAULT_USER: &[u8] = b"default";

/// All keys.
pub const ALL: Span<'_> = Span { key: &[0], end: &[0] };

/// Checks a name and a password.
///
/// # Errors
/// A reply that says why the client is not logged in.
pub async fn log_in(
    service: &Arc<Service>,
    user: &Bytes,
    password: &Bytes,
) -> Result<Login, String> {
    if !service.host.catalogue().auth().enabled() {
        return Err(NO_PASSWORD_SET.to_owned());
    }
    let (Ok(name), Ok(password)) = (str::from_utf8(user), String::from_utf8(password.to_vec()))
    else {
        return Err(WRONG_PASSWORD.to_owned());
    };
    let checked = AuthService(service.clone()).check_password(name, password).await;
    checked.map(|(login, _)| login).map_err(|status| {
        let wrong = [errors::authentication_failed(), errors::no_password_user()];
        match wrong.iter().any(|wrong| wrong.message() == status.message()) {
            true => WRONG_PASSWORD.to_owned(),
            false => format!("ERR {}", status.message()),
        }
    })
}

/// The rights of one client while access control is on.
#[derive(Clone)]
pub struct Rights {
    users: Arc<Auth>,
    caller: Caller,
}

impl Rights {
    /// The rights of a user, by these users and roles.
    pub fn new(users: Arc<Auth>, user: Bytes) -> Rights {
        let auth_revision = users.revision();
        let caller = Caller { user: User::Named(user), auth_revision, fences: Vec::new() };
        Rights { users, caller }
    }

    /// Whether the user has a right on a key of a keyspace.
    pub fn has(&self, keyspace: u64, key: &Bytes, right: Right) -> bool {
        self.users.check_range_in(&self.caller, keyspace, Span::key(key), right).is_ok()
    }

    /// Whether the user has a permission in a keyspace. Only root may learn that a keyspace does not exist.
    pub fn may_enter(&self, keyspace: Option<u64>) -> bool {
        keyspace.map_or(self.is_root(), |id| self.users.check_keyspace(&self.caller, id).is_ok())
    }

    /// Whether the user may write all keys of a keyspace.
    pub fn may_write_all(&self, keyspace: u64) -> bool {
        self.users.check_range_in(&self.caller, keyspace, ALL, Right::Write).is_ok()
    }

    /// Whether the user may manage the cluster.
    pub fn is_root(&self) -> bool {
        self.users.check_root(&self.caller).is_ok()
    }
}
