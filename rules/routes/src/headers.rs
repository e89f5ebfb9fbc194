//! Which header fields a gateway passes on, removes and adds.

use crate::route::Field;
use crate::{HashKey, Route};
use http::header::{self, HeaderMap, HeaderName, HeaderValue};
use http::request::Parts;
use std::borrow::Cow;
use std::net::IpAddr;

/// The addresses that a request has passed, the client's first.
pub const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");
/// The scheme that the client has used.
pub const FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");
/// The subject of the caller's JSON Web Token.
pub const USER: HeaderName = HeaderName::from_static("quorate-user");

/// Whether a field describes one connection, and so is never passed on (RFC 9110, section 7.6.1).
pub(crate) fn is_of_connection(name: &HeaderName) -> bool {
    matches!(
        name.as_str(),
        "connection" | "keep-alive" | "proxy-connection" | "te" | "transfer-encoding" | "upgrade"
    ) || name.as_str().starts_with("proxy-auth")
}

/// Whether only a trusted proxy may send a field. Servers for CGI read `_` as `-`.
fn is_of_proxy(name: &HeaderName) -> bool {
    let name = name.as_str();
    let name = if name.contains('_') { name.replace('_', "-").into() } else { Cow::from(name) };
    name.starts_with("x-forwarded-") || matches!(&*name, "forwarded" | "x-real-ip" | "quorate-user")
}

/// The items of all fields with a name.
pub fn items<'a>(
    headers: &'a HeaderMap,
    name: &HeaderName,
) -> impl DoubleEndedIterator<Item = &'a str> + use<'a> {
    let values = headers.get_all(name).into_iter().filter_map(|value| value.to_str().ok());
    values.flat_map(|value| value.split(',')).map(str::trim).filter(|item| !item.is_empty())
}

fn remove(headers: &mut HeaderMap, is_unwanted: impl Fn(&HeaderName) -> bool) {
    let mut names = Vec::new();
    for (name, value) in &*headers {
        if name == header::CONNECTION && value != "keep-alive" {
            let named = value.as_bytes().split(|it| *it == b',').map(<[u8]>::trim_ascii);
            let named = named.filter_map(|it| HeaderName::from_bytes(it).ok());
            names.extend(named.filter(|it| *it != header::HOST));
        }
        if is_of_connection(name) || is_unwanted(name) {
            names.push(name.clone());
        }
    }
    for name in names {
        headers.remove(name);
    }
}

/// Removes the fields of the connection from an answer.
pub fn clean_response(headers: &mut HeaderMap) {
    remove(headers, |_| false);
}

/// The host of a request with its port, as the client has written it.
pub fn authority(request: &Parts) -> &str {
    let field = || request.headers.get(header::HOST)?.to_str().ok();
    request.uri.authority().map(|it| it.as_str()).or_else(field).unwrap_or_default()
}

/// The host of a request as routes compare it: in lower case, without port and final dot.
pub fn host_name(request: &Parts) -> Cow<'_, str> {
    let host = authority(request);
    let host =
        host.rsplit_once(':').filter(|(_, port)| !port.contains(']')).map_or(host, |it| it.0);
    match host.trim_end_matches('.') {
        host if host.bytes().any(|it| it.is_ascii_uppercase()) => host.to_ascii_lowercase().into(),
        host => host.into(),
    }
}

/// The address of the client: the last one on the way that is not a trusted proxy.
pub fn client(headers: &HeaderMap, peer: IpAddr, is_trusted: impl Fn(IpAddr) -> bool) -> IpAddr {
    let address =
        |it: &str| it.parse().or(it.parse::<std::net::SocketAddr>().map(|it| it.ip())).ok();
    let (mut earlier, mut client) = (items(headers, &FORWARDED_FOR).rev().map_while(address), peer);
    while is_trusted(client) {
        let Some(address) = earlier.next() else { break };
        client = address;
    }
    client
}

/// The connection over which a request has come.
#[derive(Clone, Debug)]
pub struct Hop {
    address: HeaderValue,
    is_secure: bool,
    is_trusted: bool,
}

impl Hop {
    /// A connection from this peer. Only a trusted peer may say for whom it speaks.
    pub fn new(peer: IpAddr, is_secure: bool, is_trusted: bool) -> Hop {
        let address = peer.to_string().try_into().expect("an address is a valid value");
        Hop { address, is_secure, is_trusted }
    }

    /// Replaces the fields of this connection by those that tell an instance of it.
    pub fn forward(&self, request: &mut Parts) {
        let host = request.uri.authority().and_then(|it| HeaderValue::from_str(it.as_str()).ok());
        let headers = &mut request.headers;
        let takes_trailers = items(headers, &header::TE).any(|it| it == "trailers");
        remove(headers, |name| name == header::EXPECT || !self.is_trusted && is_of_proxy(name));
        if takes_trailers {
            headers.insert(header::TE, HeaderValue::from_static("trailers"));
        }
        if let Some(host) = host {
            headers.insert(header::HOST, host);
        }
        // HTTP/2 may split the cookies over several fields, which HTTP/1 forbids.
        join(headers, header::COOKIE, "; ", None);
        join(headers, FORWARDED_FOR, ", ", Some(&self.address));
        let scheme = HeaderValue::from_static(if self.is_secure { "https" } else { "http" });
        headers.entry(FORWARDED_PROTO).or_insert(scheme);
        headers.append(header::VIA, HeaderValue::from_static("1.1 quorate"));
    }
}

/// Makes one field of all fields with a name, and of one more value.
fn join(headers: &mut HeaderMap, name: HeaderName, separator: &str, more: Option<&HeaderValue>) {
    let values = || headers.get_all(&name).into_iter().chain(more);
    let joined = match values().nth(1) {
        None => more.cloned(),
        Some(_) => {
            let values: Vec<_> = values().map(HeaderValue::as_bytes).collect();
            HeaderValue::from_bytes(&values.join(separator.as_bytes())).ok()
        }
    };
    if let Some(joined) = joined {
        headers.insert(name, joined);
    }
}

fn set(headers: &mut HeaderMap, fields: &[Field]) {
    for (name, value) in fields {
        match value {
            Some(value) => headers.insert(name, value.clone()),
            None => headers.remove(name),
        };
    }
}

impl Route {
    /// Sets and removes the fields of a request that the route names.
    pub fn edit_request(&self, headers: &mut HeaderMap) {
        set(headers, &self.set_headers);
    }

    /// The same for an answer.
    pub fn edit_response(&self, headers: &mut HeaderMap) {
        set(headers, &self.set_response_headers);
    }

    /// The bytes that decide the instance of a request, if the route hashes. Without its header or cookie, a request is
    /// hashed by its address.
    pub fn key_of(&self, headers: &HeaderMap, client: IpAddr) -> Vec<u8> {
        let found = match &self.hash_key {
            None => return Vec::new(),
            Some(HashKey::Address) => None,
            Some(HashKey::Header(name)) => headers.get(name).map(HeaderValue::as_bytes),
            Some(HashKey::Cookie(name)) => {
                let lines = headers.get_all(header::COOKIE).into_iter();
                let mut cookies = lines.flat_map(|line| line.as_bytes().split(|it| *it == b';'));
                cookies.find_map(|it| {
                    it.trim_ascii().strip_prefix(name.as_bytes())?.strip_prefix(b"=")
                })
            }
        };
        found.map_or_else(|| client.to_string().into_bytes(), <[u8]>::to_vec)
    }
}
