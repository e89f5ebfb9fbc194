//! Which web pages may call: `--cors`.
//!
//! A browser sends a POST of plain text to any site without asking first. Headers only decide whether the page may read the
//! answer, so the member itself refuses the calls of foreign pages. Consul's port has a stricter rule of its own.

use super::Front;
use super::answer::text;
use super::call_bodies::ResponseBody;
use http::header::{self, HeaderValue};
use http::{HeaderMap, Method, Request, Response, StatusCode};

/// The headers that a page may send.
const ALLOWED: &str = "accept, content-type, authorization, token, quorate-keyspace, quorate-fence, quorate-session, quorate-session-guarantees, quorate-session-wait-ms";

/// The headers that a page may read.
const EXPOSED: &str = "quorate-session, quorate-fence, quorate-fence-current, quorate-fence-prefix";

/// The origins at which the members serve clients, and so their dashboards.
pub fn of_members(front: &Front) -> impl Iterator<Item = String> {
    let urls = front.service.host.members().into_iter().flat_map(|member| member.client_urls);
    let is_plain = |c: char| c.is_ascii_alphanumeric() || ":/.-".contains(c);
    let origins = urls.map(|url| url.trim_end_matches('/').to_owned());
    origins.filter(move |url| url.starts_with("http") && url.chars().all(is_plain))
}

fn allows_any(front: &Front) -> bool {
    front.options.cors.iter().any(|origin| origin == "*")
}

/// True if a web page has sent the request that is no dashboard of this cluster, and that `--cors` does not name.
pub fn is_foreign<B>(front: &Front, request: &Request<B>) -> bool {
    let text = |name: &str| request.headers().get(name).map(|it| it.to_str().unwrap_or_default());
    let Some(origin) = text("origin") else { return false };
    let host = text("host").or(request.uri().authority().map(|it| it.as_str()));
    let as_advertised = origin.replace("://localhost:", "://127.0.0.1:");
    // A proxy may have changed the host. No page can set `Sec-Fetch-Site`.
    let is_own = text("sec-fetch-site") == Some("same-origin")
        || origin.split_once("://").is_some_and(|(_, rest)| Some(rest) == host);
    let is_named = origin != "*" && front.options.cors.iter().any(|named| named == origin);
    !(is_own || is_named || of_members(front).any(|it| it == origin || it == as_advertised))
}

/// True if `--cors` forbids the request. A GET changes nothing, and the browser keeps its answer from a foreign page.
pub fn is_refused<B>(front: &Front, request: &Request<B>) -> bool {
    !allows_any(front) && request.method() != Method::GET && is_foreign(front, request)
}

/// The response to a call of a foreign page.
pub fn refusal() -> Response<ResponseBody> {
    let why = "a web page of another site may make this call only if --cors names it\n";
    text(StatusCode::FORBIDDEN, why)
}

/// The value of `Access-Control-Allow-Origin`, if the page that has sent the request may read the answer.
pub fn allowed<B>(front: &Front, request: &Request<B>) -> Option<HeaderValue> {
    if allows_any(front) {
        return Some(HeaderValue::from_static("*"));
    }
    request.headers().get(header::ORIGIN).filter(|_| !is_foreign(front, request)).cloned()
}

/// Lets the pages of an origin read a response.
pub fn allow(origin: HeaderValue, headers: &mut HeaderMap) {
    let words = [
        (header::ACCESS_CONTROL_ALLOW_METHODS, "POST, GET, OPTIONS, PUT, DELETE"),
        (header::ACCESS_CONTROL_ALLOW_HEADERS, ALLOWED),
        (header::ACCESS_CONTROL_EXPOSE_HEADERS, EXPOSED),
    ];
    headers.extend(words.map(|(name, value)| (name, HeaderValue::from_static(value))));
    headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
}
