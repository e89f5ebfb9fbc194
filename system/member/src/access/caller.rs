//! Identifies the caller of a request and checks its rights.
//!
//! Every request passes [`crate::admission`] before it reaches a service. That module identifies the caller, refuses what
//! the table in [`crate::rights`] does not allow, and puts a [`Known`] into the request's extensions. While
//! authentication is off it does nothing. A service takes the caller of a log entry from [`Service::caller`], and calls
//! [`Service::may_read`] before it reads.
//!
//! A token is in the metadata `token`, or in `authorization` after `Bearer `. Without a token, the caller is the user that
//! the client certificate names, if certificates name users on this connection ([`crate::identity::PeerIdentity`]).
//!
//! The metadata [`crate::known::FORWARDED`] says that another member forwards the call. The certificate is then that member's own and names
//! no user. A client that adds the metadata only loses the identity in its certificate.

use crate::audit;
use crate::errors;
use crate::known::{Credentials, Known, named};
use crate::load::measure;
use crate::login::Login;
use crate::service::Service;
use bytes::Bytes;
use quorate_env::Instant;
use quorate_host::View;
use quorate_store::shard::{ShardError, ShardSet};
use quorate_store::touch::{Right, Span, Touch};
use quorate_store::{Auth, Caller, KeyRange};
use std::time::Duration;
use tonic::{Request, Status};

/// How long a member waits until it has applied the log entry that issued a token.
pub const TOKEN_PATIENCE: Duration = Duration::from_secs(2);

impl Service {
    /// The caller of a request, for its log entry.
    ///
    /// # Errors
    /// The token is invalid, or a fencing token cannot be read.
    pub fn caller<T>(&self, request: &Request<T>) -> Result<Caller, Status> {
        let fences = crate::access::fence::of_request(request.metadata())?;
        match request.extensions().get::<Known>() {
            None => Ok(Caller { fences, ..Caller::default() }),
            Some(known) => Ok(Caller { fences, ..known.caller()?.clone() }),
        }
    }

    /// Identifies the caller of a stream again, from the credentials that it sent when it opened the stream.
    pub fn identify_again(&self, known: &Known, users: &Auth) -> Known {
        if users.enabled() {
            self.identify(known.credentials.clone(), users)
        } else {
            known.clone()
        }
    }

    /// Identifies a caller of another protocol than gRPC: by its token, or else by the name in its certificate.
    pub async fn identify_by(&self, token: Option<Bytes>, name: Option<Bytes>) -> Known {
        let credentials = Credentials { token, common_name: name };
        self.identify_first(Known { credentials, ..Known::default() }).await
    }

    /// Identifies the caller of a new request. Its token may be newer than this member's state.
    pub(crate) async fn identify_first(&self, Known { credentials, .. }: Known) -> Known {
        self.await_token(&credentials).await;
        let view = self.view();
        let known = self.identify(credentials, view.auth());
        if known.refusal.is_none() || known.caller.auth_revision <= view.auth().revision() {
            return known;
        }
        // After a failure, the state that this member has decides.
        let _ = tokio::time::timeout(TOKEN_PATIENCE, Box::pin(self.linearizable())).await;
        self.identify(known.credentials, self.view().auth())
    }

    fn identify(&self, credentials: Credentials, users: &Auth) -> Known {
        let proved = match (&credentials.token, &credentials.common_name) {
            (Some(token), _) => self.tokens.read(token, self.host.tokens()),
            (None, Some(name)) => Some((name.clone(), None)),
            (None, None) => return Known { credentials, ..Known::default() },
        };
        let Some((user, signed)) = proved else {
            let refusal = Some(errors::invalid_auth_token as fn() -> Status);
            return Known { credentials, refusal, ..Known::default() };
        };
        let login = Login::of(users, &user);
        let is_valid = signed.as_ref().is_none_or(|signed| signed.is_of(login.as_ref(), users));
        Known {
            credentials,
            pinned: signed.is_some(),
            caller: named(user, signed.map_or(users.revision(), |signed| signed.revision)),
            login: login.filter(|_| is_valid),
            refusal: (!is_valid).then_some(errors::auth_old_revision as fn() -> Status),
        }
    }

    /// Waits until this member has applied the entry that issued a simple token.
    async fn await_token(&self, credentials: &Credentials) {
        let Some(index) =
            credentials.token.as_deref().and_then(|token| self.tokens.issued_at(token))
        else {
            return;
        };
        let began = Instant::now();
        while self.view().applied().0 < index && began.elapsed() < TOKEN_PATIENCE {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    /// Whether the caller may read keys. In the default keyspace, the rights are those of the view that the keys are read
    /// from, so they cannot change between the check and the read.
    ///
    /// # Errors
    /// Why not, in etcd's words.
    pub fn may_read(&self, known: &Known, view: &View, span: Span<'_>) -> Result<(), Status> {
        audit::note_span(span, Right::Read);
        self.may_touch(known, view, span, Right::Read).inspect_err(audit::note_failure)?;
        readable_in_shard(view, span)
    }

    /// Whether the caller may learn of the changes of keys. A shard must own them, but its locks do not matter.
    ///
    /// # Errors
    /// Why not, in etcd's words.
    pub fn may_follow(&self, known: &Known, view: &View, span: Span<'_>) -> Result<(), Status> {
        audit::note_span(span, Right::Read);
        self.may_touch(known, view, span, Right::Read)?;
        crate::access::caller::check_owner(view, span)
    }

    /// Whether the caller sees these keys in a list. Keys that it may not read are left out.
    pub fn sees(&self, known: &Known, view: &View, span: Span<'_>) -> bool {
        self.may_touch(known, view, span, Right::Read).is_ok()
    }

    /// Whether the caller may write keys, by the rights of this view. The write itself is checked again
    /// when it is applied.
    ///
    /// # Errors
    /// Why not, in etcd's words.
    pub fn may_write(&self, known: &Known, view: &View, span: Span<'_>) -> Result<(), Status> {
        audit::note_span(span, Right::Write);
        self.may_touch(known, view, span, Right::Write)
    }

    fn may_touch(
        &self,
        known: &Known,
        view: &View,
        span: Span<'_>,
        right: Right,
    ) -> Result<(), Status> {
        let keyspace = self.host.keyspace_id();
        measure::note(keyspace, span.key, right);
        self.check_range(known, view, keyspace, span, right)
    }

    fn check_range(
        &self,
        known: &Known,
        view: &View,
        keyspace: u64,
        span: Span<'_>,
        right: Right,
    ) -> Result<(), Status> {
        self.may(known, view, |auth, caller| {
            auth.check_range_in(caller, keyspace, span, right).map_err(errors::unauthorized)
        })
    }

    /// Whether the caller sees these keys of any keyspace in a list. Call it on the service of the default keyspace.
    pub fn sees_in(&self, known: &Known, view: &View, keyspace: u64, span: Span<'_>) -> bool {
        self.check_range(known, view, keyspace, span, Right::Read).is_ok()
    }

    /// Whether the caller has a right on keys of a keyspace that is not one group: an eventual, a causal or a sharded one. Call it on the service of the default
    /// keyspace.
    ///
    /// # Errors
    /// Why not, in etcd's words.
    pub fn may_touch_in(
        &self,
        known: &Known,
        keyspace: u64,
        span: Span<'_>,
        right: Right,
    ) -> Result<(), Status> {
        audit::note_span(span, right);
        measure::note(keyspace, span.key, right);
        self.check_range(known, &self.view(), keyspace, span, right)
    }

    /// Whether the caller has a permission for some keys of a keyspace, by the users of this view of the catalogue.
    ///
    /// # Errors
    /// Why the caller cannot be identified. This does not depend on the keyspace.
    pub fn may_enter(
        &self,
        known: &Known,
        catalogue: &View,
        keyspace: u64,
    ) -> Result<bool, Status> {
        let mut is_allowed = true;
        self.may(known, catalogue, |auth, caller| {
            auth.check_named(caller).map_err(errors::unauthorized)?;
            is_allowed = auth.check_keyspace(caller, keyspace).is_ok();
            Ok(())
        })?;
        Ok(is_allowed)
    }

    /// Whether the caller may do everything that a read-only transaction touches.
    ///
    /// # Errors
    /// Why not, in etcd's words.
    pub fn may_read_txn(
        &self,
        known: &Known,
        view: &View,
        txn: &quorate_store::Txn,
    ) -> Result<(), Status> {
        audit::note_txn(txn);
        let keyspace = self.host.keyspace_id();
        self.may(known, view, |auth, caller| {
            let keys = |lease| view.lease_keys(lease);
            quorate_store::touch::visit_txn(txn, &mut |touch: Touch<'_>| {
                auth.judge_touch_in(caller, keyspace, touch, &keys)
            })
            .map_err(crate::errors::unreadable)
        })?;
        quorate_store::touch::visit_txn(txn, &mut |touch| match touch {
            Touch::Keys { span, .. } => {
                measure::note(keyspace, span.key, Right::Read);
                readable_in_shard(view, span)
            }
            Touch::LeaseKeys { .. } => Ok(()),
        })
    }

    /// Whether the caller has a right on every key of a lease.
    ///
    /// # Errors
    /// Why not, in etcd's words.
    pub fn may_lease(
        &self,
        known: &Known,
        view: &View,
        lease: i64,
        right: Right,
    ) -> Result<(), Status> {
        audit::note_lease(lease, right);
        let keyspace = self.host.keyspace_id();
        self.may(known, view, |auth, caller| {
            auth.check_named(caller).map_err(errors::unauthorized)?;
            if auth.check_root(caller).is_ok() {
                return Ok(());
            }
            let keys = view.lease_keys(lease);
            let keys = keys.map_err(|error| crate::errors::unreadable(error.into()))?;
            let check = |key: &Bytes| auth.check_range_in(caller, keyspace, Span::key(key), right);
            keys.iter().try_for_each(check).map_err(errors::unauthorized)
        })
    }

    /// Whether the caller has the role root.
    ///
    /// # Errors
    /// Why not, in etcd's words.
    pub fn may_manage(&self, known: &Known, view: &View) -> Result<(), Status> {
        self.may(known, view, |auth, caller| auth.check_root(caller).map_err(errors::unauthorized))
    }

    fn may(
        &self,
        known: &Known,
        view: &View,
        check: impl FnOnce(&Auth, &Caller) -> Result<(), Status>,
    ) -> Result<(), Status> {
        let auth = self.confirmed_users(view)?;
        if !auth.enabled() {
            return Ok(());
        }
        let mut caller = known.caller()?.clone();
        if !known.pinned && known.user().is_some() {
            // A simple token or a certificate says only who the user is: the rights are those of this view.
            caller.auth_revision = auth.revision();
        } else if known.pinned && caller.auth_revision != auth.revision() {
            return Err(errors::auth_old_revision());
        }
        known.login().map_or(Ok(()), |login| login.check(&auth))?;
        let keyspace = self.host.keyspace_id();
        if keyspace != 0 {
            // A stream without keys, such as one that renews an empty lease, needs a right in the keyspace too.
            auth.check_keyspace(&caller, keyspace).map_err(errors::unauthorized)?;
        }
        check(&auth, &caller)
    }
}

/// Refuses keys that a shard does not own, or that a transaction is about to change.
fn readable_in_shard(view: &View, span: Span<'_>) -> Result<(), Status> {
    if !view.shard().has_map() {
        return Ok(());
    }
    let (key, end) = (Bytes::copy_from_slice(span.key), Bytes::copy_from_slice(span.end));
    view.shard().admit_read(&KeyRange { key, end }).map_err(|error| crate::errors::of_shard(&error))
}

/// Refuses a key or a tag that belongs to another shard than that of this view.
pub fn check_owner(view: &View, span: Span<'_>) -> Result<(), Status> {
    let shard = view.shard();
    if !shard.has_map() {
        return Ok(());
    }
    let range = KeyRange { key: span.key.to_vec().into(), end: span.end.to_vec().into() };
    let has_one_owner = range.is_single() || range.tag().is_some();
    if has_one_owner && shard.map.owners(&range) != ShardSet::of(shard.index) {
        return Err(errors::of_shard(&ShardError::WrongShard(shard.map.clone())));
    }
    Ok(())
}
