//! The metadata of a call, from the headers and the parameters of its request, and back into the headers of its
//! response.

use http::header::{AUTHORIZATION, HeaderMap, HeaderName, HeaderValue};
use http::request::Parts;
use quorate_member::errors::short;
use quorate_member::keyspace;
use quorate_store::DEFAULT_KEYSPACE;
use quorate_wire::KEYSPACE_METADATA;
use tonic::Status;

/// Headers with this prefix become metadata without it.
const GENERAL: &str = "grpc-metadata-";

/// Quorate's own metadata begin with this, and are headers of the same names.
const OWN: &str = "quorate-";

/// Other headers that become metadata: the token, the deadline, and the trace that the call belongs to.
const PASSED: [&str; 4] = ["authorization", "grpc-timeout", "traceparent", "tracestate"];

/// etcd ignores parameters, and its clients may send any. Those that begin with these words are meant for Quorate.
const MEANT_FOR_QUORATE: [&str; 4] = ["keysp", "quorate", "fence", "session"];

/// The metadata for the call with this gRPC path.
///
/// # Errors
/// The request names two keyspaces, or has a parameter that would have no effect.
pub fn of_request(path: &str, request: &Parts) -> Result<HeaderMap, Status> {
    let mut metadata = HeaderMap::new();
    let has_token = request.headers.contains_key(AUTHORIZATION);
    for (name, value) in &request.headers {
        let text = name.as_str();
        if let Some(Ok(name)) = text.strip_prefix(GENERAL).map(HeaderName::try_from) {
            metadata.append(name, value.clone());
        } else if text.starts_with(OWN) || PASSED.contains(&text) || text == "token" && !has_token {
            metadata.append(name, value.clone());
        }
    }
    let query = request.uri.query().unwrap_or_default();
    for (name, value) in url::form_urlencoded::parse(query.as_bytes()) {
        if name == "keyspace" {
            metadata.append(KEYSPACE_METADATA, named_keyspace(path, &value)?);
        } else if !is_harmless(path, &name.to_ascii_lowercase()) {
            return Err(Status::invalid_argument(format!(
                "quorate: the parameter {} is unknown: a URL may only have keyspace=NAME; send fields in the body, and metadata as headers",
                short(name.as_bytes())
            )));
        }
    }
    let mut named = metadata.get_all(KEYSPACE_METADATA).iter();
    if let Some(first) = named.next()
        && let Some(other) = named.find(|other| *other != first)
    {
        let (first, other) = (short(first.as_bytes()), short(other.as_bytes()));
        return Err(Status::invalid_argument(format!(
            "quorate: the request names the keyspaces {first} and {other}: name one"
        )));
    }
    Ok(metadata)
}

/// Quorate's own metadata of a response, such as a session token or a fencing token.
pub fn of_response(headers: &HeaderMap) -> HeaderMap {
    let own = headers.iter().filter(|(name, _)| name.as_str().starts_with(OWN));
    own.map(|(name, value)| (name.clone(), value.clone())).collect()
}

fn named_keyspace(path: &str, name: &str) -> Result<HeaderValue, Status> {
    let refuse = |why: &str| {
        let name = short(name.as_bytes());
        Status::invalid_argument(format!("quorate: the parameter keyspace is {name}, {why}"))
    };
    if name != DEFAULT_KEYSPACE && !keyspace::is_read_by(path) {
        return Err(refuse("but this call concerns the whole cluster: leave the parameter out"));
    }
    HeaderValue::from_bytes(name.as_bytes())
        .map_err(|_| refuse("and a name has no control characters"))
}

/// Whether a parameter may be ignored. Libraries add `_` against caches, and `pretty` changes only the layout.
fn is_harmless(path: &str, name: &str) -> bool {
    match path.starts_with("/quorate.") {
        true => name.starts_with('_') || name == "pretty",
        false => !MEANT_FOR_QUORATE.iter().any(|word| name.starts_with(word)),
    }
}
