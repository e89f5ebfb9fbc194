//! Identifies the caller of a request and checks its rights.
//!
//! Every request passes [`authorize`] before it reaches a service. That function identifies the caller, refuses what
//! the table in [`crate::access::rights`] does not allow, and puts a [`Known`] into the request's extensions. While
//! authentication is off it does nothing. A service takes the caller of a log entry from [`Service::caller`], and calls
//! [`Service::may_read`] before it reads.
//!
//! A token is in the metadata `token`, or in `authorization` after `Bearer `. Without a token, the caller is the user that
//! the client certificate names, if certificates name users on this connection ([`PeerIdentity`]).
//!
//! The metadata [`FORWARDED`] says that another member forwards the call. The certificate is then that member's own and names
//! no user. A client that adds the metadata only loses the identity in its certificate.

use crate::access::identity::PeerIdentity;
use crate::access::rights::{Needs, is_long, needs};
use crate::audit::{self, Call};
use crate::errors;
use crate::keyspace::Destination;
use crate::keyspace::forward::FORWARDED;
use crate::monitor::measure;
use crate::service::Service;
use bytes::Bytes;
use quorate_host::View;
use quorate_store::touch::{Right, Span, Touch};
use quorate_store::{Auth, Caller, DEFAULT_KEYSPACE, KeyRange, StoreError, User};
use quorate_wire::KEYSPACE_METADATA;
use quorate_wire::etcd::rpcs::Rpc;
use std::time::{Duration, Instant};
use tonic::body::Body;
use tonic::codegen::http::{HeaderMap, Request as HttpRequest, Response as HttpResponse};
use tonic::transport::server::TcpConnectInfo;
use tonic::{Code, Request, Status};

/// How long a member waits until it has applied the log entry that issued a token.
pub const TOKEN_PATIENCE: Duration = Duration::from_secs(2);

/// A proxy that turns JSON into gRPC (grpc-gateway) adds this metadata to each call. The certificate of the connection
/// is then the proxy's own and says nothing about the client behind it, so its common name does not count, as in etcd.
const FROM_GATEWAY: &str = "grpcgateway-accept";

/// The credentials in a request.
#[derive(Clone, Default, Debug)]
struct Credentials {
    token: Option<Bytes>,
    common_name: Option<Bytes>,
}

impl Credentials {
    fn of(headers: &HeaderMap, peer: Option<&PeerIdentity>) -> Credentials {
        let header = |name| headers.get(name).map(|value| Bytes::copy_from_slice(value.as_bytes()));
        let token = header("token").or_else(|| header("authorization"));
        let token = token.map(|token| match token.strip_prefix(b"Bearer ") {
            Some(rest) => token.slice_ref(rest),
            None => token,
        });
        let of_another = [FROM_GATEWAY, FORWARDED];
        let peer = peer.filter(|_| !of_another.iter().any(|mark| headers.contains_key(*mark)));
        Credentials { token, common_name: peer.map(|peer| peer.common_name.clone().into()) }
    }
}

/// The caller of a request, as this member identified it.
#[derive(Clone, Default, Debug)]
pub struct Known {
    credentials: Credentials,
    /// The caller as log entries name it.
    caller: Caller,
    /// The token carries the auth revision at which it was signed.
    pinned: bool,
    /// The token is invalid.
    refused: bool,
}

impl Known {
    /// The caller of a request; no user while authentication is off.
    pub fn of<T>(request: &Request<T>) -> Known {
        request.extensions().get::<Known>().cloned().unwrap_or_default()
    }

    /// The user's name, if one is known.
    pub fn user(&self) -> Option<&Bytes> {
        match &self.caller.user {
            User::Named(name) => Some(name),
            User::Nobody | User::Member => None,
        }
    }

    /// True if only a client certificate says who the user is.
    pub fn is_named_by_certificate(&self) -> bool {
        self.user().is_some() && self.credentials.token.is_none()
    }

    /// The same user, without the auth revision of its token.
    pub fn unpinned(self) -> Known {
        Known { pinned: false, ..self }
    }

    /// True if the credentials were checked: they identify a user, or they are invalid.
    pub fn is_identified(&self) -> bool {
        self.refused || self.user().is_some()
    }

    fn good(&self) -> Result<&Known, Status> {
        if self.refused { Err(errors::invalid_auth_token()) } else { Ok(self) }
    }
}

impl Service {
    /// The caller of a request, for its log entry.
    ///
    /// # Errors
    /// The token is invalid, or a fencing token cannot be read.
    pub fn caller<T>(&self, request: &Request<T>) -> Result<Caller, Status> {
        let fences = crate::access::fence::of_request(request.metadata())?;
        match request.extensions().get::<Known>() {
            None => Ok(Caller { fences, ..Caller::default() }),
            Some(known) => Ok(Caller { fences, ..known.good()?.caller.clone() }),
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

    /// Identifies a caller of another protocol than gRPC: by its token, or else by a name that a password or a certificate has
    /// proved.
    pub async fn identify_by(&self, token: Option<Bytes>, name: Option<Bytes>) -> Known {
        let credentials = Credentials { token, common_name: name };
        self.await_token(&credentials).await;
        self.identify(credentials, self.view().auth())
    }

    fn identify(&self, credentials: Credentials, users: &Auth) -> Known {
        let auth_revision = users.revision();
        let named = |user: Bytes, auth_revision, pinned| Known {
            credentials: credentials.clone(),
            caller: Caller { user: User::Named(user), auth_revision, fences: Vec::new() },
            pinned,
            refused: false,
        };
        match (&credentials.token, &credentials.common_name) {
            (Some(token), _) => match self.tokens.read(token, self.host.tokens()) {
                Some((user, None)) => named(user, auth_revision, false),
                Some((user, Some(signed_at))) => named(user, signed_at, true),
                None => Known { credentials, refused: true, ..Known::default() },
            },
            (None, Some(name)) => named(name.clone(), auth_revision, false),
            (None, None) => Known { credentials, ..Known::default() },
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
        self.may_touch(known, view, span, Right::Read)?;
        readable_in_shard(view, span)
    }

    /// Whether the caller may learn of the changes of keys. A shard must own them, but its locks do not matter.
    ///
    /// # Errors
    /// Why not, in etcd's words.
    pub fn may_follow(&self, known: &Known, view: &View, span: Span<'_>) -> Result<(), Status> {
        audit::note_span(span, Right::Read);
        self.may_touch(known, view, span, Right::Read)?;
        crate::shards::check_owner(view, span)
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
        let mut caller = known.good()?.caller.clone();
        if !known.pinned && known.user().is_some() {
            // A simple token or a certificate says only who the user is: the rights are those of this view.
            caller.auth_revision = auth.revision();
        } else if known.pinned && caller.auth_revision != auth.revision() {
            return Err(errors::auth_old_revision());
        }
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
    view.shard().admit_read(&KeyRange { key, end }).map_err(|error| crate::shards::refused(&error))
}

/// Identifies the caller of a request, checks its rights, and passes the request to its service with `next`. Records
/// the call in the audit log.
pub async fn authorize<N: Future<Output = HttpResponse<Body>>>(
    service: &Service,
    mut request: HttpRequest<Body>,
    next: impl FnOnce(HttpRequest<Body>) -> N,
) -> HttpResponse<Body> {
    let Some(rpc) = Rpc::of_path(request.uri().path()) else { return next(request).await };
    let Some(audit) = &service.audit else {
        return match identify_caller(service, rpc, &mut request).await {
            (_, Ok(())) => next(request).await,
            (_, Err(refusal)) => refusal.into_http(),
        };
    };
    let peer = request.extensions().get::<TcpConnectInfo>().and_then(|info| info.remote_addr);
    let (user, admitted) = identify_caller(service, rpc, &mut request).await;
    let keyspace = request.headers().get(KEYSPACE_METADATA).cloned();
    let call = Call { rpc, user, peer };
    let recorded = match &admitted {
        Ok(()) => audit.record_intent(&call, needs(rpc)).await,
        Err(_) => Ok(()),
    };
    let work = async {
        if let Some(name) = keyspace.filter(|name| name != DEFAULT_KEYSPACE) {
            audit::note_keyspace(&String::from_utf8_lossy(name.as_bytes()));
        }
        match (admitted, recorded) {
            (Err(refusal), _) => refusal.into_http(),
            (Ok(()), Err(why)) => errors::not_audited(&why).into_http(),
            (Ok(()), Ok(())) => next(request).await,
        }
    };
    audit.record_call(&service.host, call, work, outcome_of).await
}

/// The status code of a response, and whether the caller was allowed to make the call.
fn outcome_of(response: &HttpResponse<Body>) -> (i32, bool) {
    let Some(status) = Status::from_header_map(response.headers()) else { return (0, true) };
    let code = status.code();
    let unknown = [errors::user_empty(), errors::auth_old_revision()];
    let unnamed = unknown.iter().any(|known| known.message() == status.message());
    let refused = matches!(code, Code::PermissionDenied | Code::Unauthenticated) || unnamed;
    (code.into(), !refused)
}

/// Identifies the caller, stores it in the request, and checks the table of rights.
async fn identify_caller(
    service: &Service,
    rpc: Rpc,
    request: &mut HttpRequest<Body>,
) -> (Option<Bytes>, Result<(), Status>) {
    let credentials = |request: &HttpRequest<Body>| {
        Credentials::of(request.headers(), request.extensions().get::<PeerIdentity>())
    };
    if Destination::of(request).is_some()
        && let Err(refusal) = service.confirm_users().await
    {
        return (None, Err(refusal));
    }
    if !service.view().auth().enabled() {
        if is_long(rpc) {
            // The stream may still be open when authentication is turned on.
            let known = Known { credentials: credentials(request), ..Known::default() };
            request.extensions_mut().insert(known);
        }
        return (None, Ok(()));
    }
    let credentials = credentials(request);
    service.await_token(&credentials).await;
    let view = service.view();
    let known = service.identify(credentials, view.auth());
    let (user, admitted) = (known.user().cloned(), admit(needs(rpc), &known, &view));
    request.extensions_mut().insert(known);
    (user, admitted)
}

/// Checks only the table of rights. Rights on keys are checked later.
fn admit(needs: Needs, known: &Known, view: &View) -> Result<(), Status> {
    let refused = |error| errors::refused(&StoreError::Auth(error));
    let auth = view.auth();
    match needs {
        Needs::Nothing | Needs::KeysInStream => Ok(()),
        Needs::Anybody | Needs::RootInLog => known.good().map(drop),
        Needs::User | Needs::Keys => auth.check_named(&known.good()?.caller).map_err(refused),
        Needs::Root => auth.check_root(&known.good()?.caller).map_err(refused),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_found_in_both_places() {
        let mut headers = HeaderMap::new();
        let peer = PeerIdentity { common_name: "alice".into() };
        let of = |headers: &HeaderMap| Credentials::of(headers, Some(&peer));
        assert_eq!(of(&headers).common_name, Some("alice".into()));
        headers.insert("authorization", "Bearer abc.5".parse().unwrap());
        assert_eq!(of(&headers).token, Some("abc.5".into()));
        headers.insert("token", "xyz".parse().unwrap());
        assert_eq!(of(&headers).token, Some("xyz".into()));
    }

    #[test]
    fn the_certificate_of_a_proxy_names_no_user() {
        let peer = PeerIdentity { common_name: "proxy".into() };
        let mut headers = HeaderMap::new();
        headers.insert("grpcgateway-accept", "application/json".parse().unwrap());
        assert_eq!(Credentials::of(&headers, Some(&peer)).common_name, None);
        let mut headers = HeaderMap::new();
        headers.insert(FORWARDED, "1".parse().unwrap());
        assert_eq!(Credentials::of(&headers, Some(&peer)).common_name, None, "another member");
    }
}
