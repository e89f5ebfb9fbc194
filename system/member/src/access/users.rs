//! The users and roles that judge requests to a keyspace, and how old they may be.
//!
//! Users and roles are a part of group 0. A request to the default keyspace is judged by the state that answers it. The
//! other keyspaces are groups of their own, whose logs do not know the users. The member that takes a request judges it
//! by the newest users that it knows, reads after the state was read and writes before they are proposed.
//!
//! A member can be cut off from the majority of group 0 and still serve another keyspace. So it asks that majority
//! every few seconds whether its users are the newest ([`keep_confirmed`]). After `--users-max-age` without an answer,
//! the member serves no other keyspace. Thus a right that was taken away ends everywhere within that time. A member
//! that knows no user needs no such answer: clusters without users keep their other keyspaces when group 0 has no
//! majority.

use crate::errors;
use crate::errors::not_applied;
use crate::service::Service;
use crate::token::TokenKind;
use quorate_base::mutant;
use quorate_env::Instant;
use quorate_host::{GroupId, View};
use quorate_store::touch::{self, Touch};
use quorate_store::{Action, Auth, Caller, validate};
use std::sync::Arc;
use std::time::Duration;
use tonic::Status;

/// The smallest limit on the age of the users and roles that judge requests to other keyspaces than the default one.
pub const MIN_USERS_MAX_AGE: Duration = Duration::from_secs(5);

/// How long a request waits for a confirmation after earlier ones have stopped. Clients then have time for another
/// member.
const PATIENCE: Duration = Duration::from_secs(2);

/// How often a member asks whether its users and roles are the newest.
const CONFIRM_EVERY: Duration = Duration::from_secs(2);

impl Service {
    /// The users and roles that judge requests which this view answers.
    pub fn users(&self, view: &View) -> Arc<Auth> {
        match self.host.group() {
            GroupId(0) => view.auth().clone(),
            _ => self.host.catalogue().auth().clone(),
        }
    }

    /// Like [`Service::users`], for a check.
    ///
    /// # Errors
    /// When the users and roles may be older than `--users-max-age`.
    pub fn confirmed_users(&self, view: &View) -> Result<Arc<Auth>, Status> {
        let users = self.users(view);
        let is_usable = self.host.group() == GroupId(0) || self.is_confirmed(&users);
        if is_usable { Ok(users) } else { Err(errors::users_outdated(self.limits.users_max_age)) }
    }

    /// Checks that this member's users and roles are new enough for other keyspaces than the default one.
    ///
    /// # Errors
    /// As [`Service::confirmed_users`].
    pub fn check_confirmed(&self) -> Result<(), Status> {
        let is_usable = self.is_confirmed(self.host.catalogue().auth());
        if is_usable { Ok(()) } else { Err(errors::users_outdated(self.limits.users_max_age)) }
    }

    /// Whether these users and roles are new enough for other keyspaces. A cluster without users needs no
    /// confirmation.
    fn is_confirmed(&self, users: &Auth) -> bool {
        let most = if mutant!(MEMBER_1125_OLD_USERS_COUNT) {
            Duration::ZERO
        } else {
            self.limits.users_max_age
        };
        most.is_zero() || is_unused(users) || self.confirmed.age().is_some_and(|age| age < most)
    }

    /// Makes sure that this member's users and roles are new enough for other keyspaces than the default one. Call it
    /// before a caller is identified.
    ///
    /// # Errors
    /// When no majority of group 0 answers.
    pub async fn confirm_users(&self) -> Result<(), Status> {
        if self.is_confirmed(self.host.catalogue().auth()) {
            return Ok(());
        }
        // A member that has just started may have to wait for an election.
        let patience = self.confirmed.age().map_or(Duration::MAX, |_| PATIENCE);
        match Box::pin(tokio::time::timeout(patience, self.ask_for_users())).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(_)) | Err(_) => {
                Err(not_applied(errors::users_outdated(self.limits.users_max_age)))
            }
        }
    }

    async fn ask_for_users(&self) -> Result<(), Status> {
        let begun = Instant::now();
        self.linearizable().await?;
        self.confirmed.note(begun);
        Ok(())
    }

    /// Checks the rights for a write, before any limit. The logs of other keyspaces than the default one do not know
    /// the users.
    ///
    /// # Errors
    /// Why the caller may not write this, in etcd's words.
    pub async fn check_write(&self, caller: &Caller, action: &Action) -> Result<(), Status> {
        let keyspace = self.host.keyspace_id();
        let mut view = self.view();
        if !self.confirmed_users(&view)?.enabled() || mutant!(MEMBER_1126_LOG_JUDGES_ALL_WRITES) {
            return Ok(());
        }
        if keyspace == 0 {
            // The log has the last word, also about the keys of leases. But a write without a right must not raise an
            // alarm.
            let judge = |view: &View| view.auth().authorize_in(caller, 0, action, |_| Ok(vec![]));
            if validate::cost(action) == 0 || judge(&view).is_ok() {
                return Ok(());
            }
            // This member may not know of a new permission yet.
            let view = self.linearizable().await.map_err(not_applied)?;
            return judge(&view).map_err(errors::unreadable);
        }
        if needs_keys_of_a_lease(action) {
            // This member may not know yet which keys are attached to the lease.
            view = self.linearizable().await?;
        }
        let users = self.confirmed_users(&view)?;
        let auth_revision = match self.tokens.kind {
            // The token says only who the user is.
            TokenKind::Simple => users.revision(),
            // Every change of users or roles makes a signed token invalid.
            TokenKind::Jwt(_) => caller.auth_revision,
        };
        let caller = Caller { user: caller.user.clone(), auth_revision, fences: Vec::new() };
        users.check_keyspace(&caller, keyspace).map_err(errors::unauthorized)?;
        let judged = users.authorize_in(&caller, keyspace, action, |lease| view.lease_keys(lease));
        judged.map_err(errors::unreadable)
    }
}

fn is_unused(users: &Auth) -> bool {
    !users.enabled() && users.users().next().is_none()
}

fn needs_keys_of_a_lease(action: &Action) -> bool {
    let found = touch::visit(action, &mut |touch| match touch {
        Touch::LeaseKeys { .. } => Err(()),
        Touch::Keys { .. } => Ok(()),
    });
    found.is_err()
}

/// Asks every few seconds whether this member knows the newest users and roles, if other keyspaces need that. Never
/// returns. While there are no users, every moment counts as a confirmation. So open streams go on when the first user
/// is added.
pub async fn keep_confirmed(service: &Service) {
    let mut ticks = tokio::time::interval(CONFIRM_EVERY);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let catalogue = service.view();
        if is_unused(catalogue.auth()) {
            service.confirmed.note(Instant::now());
        } else if catalogue.keyspaces().all().next().is_some()
            || catalogue.keyspaces().ledgers().next().is_some()
        {
            // After a failure the next round asks again.
            let _ = service.ask_for_users().await;
        }
    }
}
