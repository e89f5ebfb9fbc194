//! The caller of a request, as this member has identified it.

use crate::identity::PeerIdentity;
use crate::login::Login;
use bytes::Bytes;
use http::{HeaderMap, Request as HttpRequest};
use quorate_store::{Auth, Caller, User};
use tonic::{Request, Status};

/// The metadata that marks a forwarded call. Its receiver does not forward it again.
pub const FORWARDED: &str = "quorate-forwarded";

/// A proxy that turns JSON into gRPC (grpc-gateway) adds this metadata to each call. The certificate of the connection
/// is then the proxy's own and says nothing about the client behind it, so its common name does not count, as in etcd.
const FROM_GATEWAY: &str = "grpcgateway-accept";

/// The credentials in a request.
#[derive(Clone, Default, Debug)]
pub(crate) struct Credentials {
    pub(crate) token: Option<Bytes>,
    pub(crate) common_name: Option<Bytes>,
}

impl Credentials {
    pub(crate) fn of(headers: &HeaderMap, peer: Option<&PeerIdentity>) -> Credentials {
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
    pub(crate) credentials: Credentials,
    /// The caller as log entries name it.
    pub(crate) caller: Caller,
    /// The token carries the auth revision at which it was signed.
    pub(crate) pinned: bool,
    /// `None` without a user, and if a certificate names one that does not exist.
    pub(crate) login: Option<Login>,
    /// Why the token does not count.
    pub(crate) refusal: Option<fn() -> Status>,
}

impl Known {
    /// The credentials of a request, which nobody has checked yet.
    pub(crate) fn unchecked<B>(request: &HttpRequest<B>) -> Known {
        let credentials = Credentials::of(request.headers(), request.extensions().get());
        Known { credentials, ..Known::default() }
    }

    /// A caller of another protocol than gRPC, who has shown the password of this login.
    pub fn by_password(login: Login, users: &Auth) -> Known {
        let credentials = Credentials { token: None, common_name: Some(login.user().clone()) };
        let caller = named(login.user().clone(), users.revision());
        Known { credentials, caller, login: Some(login), ..Known::default() }
    }

    /// The caller's login, if the caller is a user that exists.
    pub fn login(&self) -> Option<&Login> {
        self.login.as_ref()
    }

    /// True if the request has a token or a certificate, valid or not.
    pub(crate) fn has_credentials(&self) -> bool {
        self.credentials.token.is_some() || self.credentials.common_name.is_some()
    }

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
        self.refusal.is_some() || self.user().is_some()
    }

    /// The caller as log entries name it.
    ///
    /// # Errors
    /// The token does not count.
    pub(crate) fn caller(&self) -> Result<&Caller, Status> {
        self.refusal.map_or(Ok(&self.caller), |refusal| Err(refusal()))
    }
}

pub(crate) fn named(user: Bytes, auth_revision: u64) -> Caller {
    Caller { user: User::Named(user), auth_revision, fences: Vec::new() }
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
