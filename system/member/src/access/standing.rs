//! Stream authorization: the user on whose behalf a stream runs, checked again when permissions change.
//!
//! A stream may outlive its token, the password of its user, the user, and a time without authentication. The user was
//! identified when the stream was opened. Each time that the stream sends or does something, the *current* users and roles
//! decide:
//!
//! - A token that expires does not end the stream. It was valid at the beginning, and an idle watcher cannot send another.
//! - A permission that was revoked no longer counts, see [`StreamAuthorization::may_read`].
//! - A changed password or a deleted user ends the stream at once, see [`crate::login`].
//! - A stream that was opened while authentication was off gets its user when authentication is turned on, if the
//!   request had a certificate or a token that is valid then. Otherwise it has no user, and ends.

use crate::known::Known;
use crate::service::Service;
use quorate_host::View;
use quorate_store::Auth;
use quorate_store::touch::{Right, Span};
use tonic::Status;

/// The caller of a stream.
#[derive(Clone, Debug)]
pub struct StreamAuthorization {
    known: Known,
    /// The auth revision of the last check; 0 while authentication was off.
    checked_at: u64,
}

/// The auth revision; 0 while authentication is off.
fn revision_of(users: &Auth) -> u64 {
    if users.enabled() { users.revision() } else { 0 }
}

impl StreamAuthorization {
    /// The caller that opens a stream.
    pub fn of(known: Known, users: &Auth) -> StreamAuthorization {
        StreamAuthorization { known, checked_at: revision_of(users) }
    }

    /// Replaces the caller after it was identified again, by the same token or certificate.
    pub fn renew(&mut self, known: Known) {
        self.known = known;
    }

    /// True when users, roles, or the use of authentication have changed since the last call.
    pub fn is_outdated(&mut self, users: &Auth) -> bool {
        let now = revision_of(users);
        std::mem::replace(&mut self.checked_at, now) != now
    }

    /// Checks that the caller may currently read these keys.
    ///
    /// # Errors
    /// Why not, in etcd's words.
    pub fn may_read(
        &mut self,
        service: &Service,
        view: &View,
        span: Span<'_>,
    ) -> Result<(), Status> {
        self.confirm(service, view)?;
        service.may_follow(&self.known, view, span)
    }

    /// Does the same for a keyspace that is not one group. `service` is that of the default keyspace.
    ///
    /// # Errors
    /// Why not, in etcd's words.
    pub fn may_read_in(
        &mut self,
        service: &Service,
        keyspace: u64,
        span: Span<'_>,
    ) -> Result<(), Status> {
        service.check_confirmed()?;
        self.confirm(service, &service.view())?;
        service.may_touch_in(&self.known, keyspace, span, Right::Read)
    }

    /// Checks that the caller may currently write these keys.
    ///
    /// # Errors
    /// Why not, in etcd's words.
    pub fn may_write(
        &mut self,
        service: &Service,
        view: &View,
        span: Span<'_>,
    ) -> Result<(), Status> {
        self.confirm(service, view)?;
        service.may_write(&self.known, view, span)
    }

    /// Checks that the caller currently has a right on every key of a lease.
    ///
    /// # Errors
    /// Why not, in etcd's words.
    pub fn may_lease(
        &mut self,
        service: &Service,
        view: &View,
        lease: i64,
        right: Right,
    ) -> Result<(), Status> {
        self.confirm(service, view)?;
        service.may_lease(&self.known, view, lease, right)
    }

    /// Whether the caller currently has the role root.
    ///
    /// # Errors
    /// The user was deleted, its password has changed, or the stream has no user.
    pub fn is_root(&mut self, service: &Service, view: &View) -> Result<bool, Status> {
        self.confirm(service, view)?;
        service.may_enter(&self.known, view, 0)?;
        Ok(service.may_manage(&self.known, view).is_ok())
    }

    /// The caller, as the last check has found it.
    pub fn known(&self) -> &Known {
        &self.known
    }

    /// Prepares the caller for a check by the current users and roles.
    fn confirm(&mut self, service: &Service, view: &View) -> Result<(), Status> {
        let users = service.confirmed_users(view)?;
        if !users.enabled() {
            return Ok(());
        }
        if !self.known.is_identified() {
            self.known = service.identify_again(&self.known, &users);
        }
        self.known = std::mem::take(&mut self.known).unpinned();
        Ok(())
    }
}
