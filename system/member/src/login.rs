//! A login: a user, for as long as the user exists and keeps its password.
//!
//! A name alone does not say who calls, because an operator may delete a user and give the name to somebody else. So every face
//! keeps a [`Login`] for what outlives one check: a connection, a stream, a call that waits. Each hash of a password has a salt
//! of its own, so a new user has another login even with the same password.
//!
//! A login is compared with the users that judge a request. It needs no state of its own, and a member that has missed
//! changes finds that it has ended, too.

use crate::errors;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use bytes::Bytes;
use quorate_host::Host;
use quorate_store::Auth;
use sha2::{Digest, Sha256};
use tonic::Status;

/// A user, and the hash of its password at the time when it was identified.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Login {
    user: Bytes,
    password: Option<Bytes>,
}

impl Login {
    /// The login of the user with this name, if there is one. `users` must be those by which the caller has proved the name.
    pub fn of(users: &Auth, user: &Bytes) -> Option<Login> {
        Some(Login { password: users.user(user)?.password.clone(), user: user.clone() })
    }

    /// The name of the user.
    pub fn user(&self) -> &Bytes {
        &self.user
    }

    /// The hash of the password; `None` for a user that only a certificate can name.
    pub fn password(&self) -> Option<&Bytes> {
        self.password.as_ref()
    }

    /// A word that tells this login from other logins of the same name, for a signed token. The salt is not in it, so it does
    /// not help to guess the password.
    pub fn digest(&self) -> String {
        let digest = Sha256::digest(self.password.as_deref().unwrap_or_default());
        BASE64_URL_SAFE_NO_PAD.encode(&digest[..12])
    }

    /// Checks that the login has not ended. No login ends while authentication is off.
    ///
    /// # Errors
    /// The user was deleted, or has another password.
    pub fn check(&self, users: &Auth) -> Result<(), Status> {
        let is_same = || users.user(&self.user).is_some_and(|it| it.password == self.password);
        if !users.enabled() || is_same() { Ok(()) } else { Err(errors::invalid_auth_token()) }
    }

    /// Waits until the login has ended, and returns the refusal.
    pub async fn ended(&self, host: &Host) -> Status {
        wait_for(host, |users| self.check(users).err()).await
    }
}

/// Waits until `find` finds something in this member's users and roles. Asks again after each change of them.
pub async fn wait_for<T>(host: &Host, mut find: impl FnMut(&Auth) -> Option<T>) -> T {
    let mut changes = host.tokens().user_changes();
    loop {
        if let Some(found) = find(host.catalogue().auth()) {
            return found;
        }
        changes.changed().await.expect("the host has the sender");
    }
}
