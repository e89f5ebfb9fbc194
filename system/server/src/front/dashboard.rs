//! Serves the files of the dashboard. `npm run build` in the directory `dashboard` of the repository makes them.

use super::Front;
use super::answer::{not_found, only_get, text, with};
use super::call_bodies::ResponseBody;
use bytes::Bytes;
use flate2::write::GzEncoder;
use http::header::{self, HeaderValue};
use http::{HeaderMap, Method, Request, Response, StatusCode};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Write;
use std::sync::OnceLock;

macro_rules! file {
    ($name:literal, $kind:literal) => {
        ($name, $kind, include_bytes!(concat!("../../dashboard/", $name)))
    };
}

/// The name, the content type and the content of each file.
const FILES: [(&str, &str, &[u8]); 5] = [
    file!("index.html", "text/html; charset=utf-8"),
    file!("app.js", "text/javascript; charset=utf-8"),
    file!("app.css", "text/css; charset=utf-8"),
    file!("icon.svg", "image/svg+xml"),
    file!("licences.txt", "text/plain; charset=utf-8"),
];

/// The entity tag and the compressed content of each file, from its first request on.
static PREPARED: [OnceLock<(HeaderValue, Bytes)>; 5] = [const { OnceLock::new() }; 5];

/// The content security policy, up to the members that the page may call.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; base-uri 'none'; form-action 'none'; \
    frame-ancestors 'none'; require-trusted-types-for 'script'; connect-src 'self'";

fn prepare(content: &[u8]) -> (HeaderValue, Bytes) {
    let mut hasher = DefaultHasher::new();
    content.hash(&mut hasher);
    let tag = format!("W/\"{:x}\"", hasher.finish()).parse().expect("digits fit into a header");
    let mut encoder = GzEncoder::new(Vec::new(), flate2::Compression::default());
    let compressed = encoder.write_all(content).and_then(|()| encoder.finish());
    (tag, compressed.expect("a vector takes all bytes").into())
}

/// True if a browser asks for a page. Other clients find nothing at the root, as with etcd.
pub fn is_from_browser<B>(request: &Request<B>) -> bool {
    request.headers().get(header::ACCEPT).is_some_and(|it| it.as_bytes().starts_with(b"text/html"))
}

/// Sends a browser to the dashboard.
pub fn redirect() -> Response<ResponseBody> {
    let mut response = text(StatusCode::FOUND, "");
    response.headers_mut().insert(header::LOCATION, HeaderValue::from_static("/dashboard"));
    response
}

/// Responds to a request for a path below `/dashboard`.
pub fn answer(
    front: &Front,
    method: &Method,
    path: &str,
    asked: &HeaderMap,
) -> Response<ResponseBody> {
    let name = path.strip_prefix('/').filter(|name| !name.is_empty()).unwrap_or("index.html");
    let Some(index) = FILES.iter().position(|file| file.0 == name) else { return not_found() };
    if method != Method::GET && method != Method::HEAD {
        return only_get();
    }
    let ((_, kind, content), encodings) = (FILES[index], asked.get(header::ACCEPT_ENCODING));
    let (tag, compressed) = PREPARED[index].get_or_init(|| prepare(content));
    let kind = HeaderValue::from_static(kind);
    let mut response = if asked.get(header::IF_NONE_MATCH) == Some(tag) {
        with(StatusCode::NOT_MODIFIED, kind, "")
    } else if encodings.and_then(|it| it.to_str().ok()).is_some_and(|it| it.contains("gzip")) {
        let mut response = with(StatusCode::OK, kind, compressed.clone());
        response.headers_mut().insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        response
    } else {
        with(StatusCode::OK, kind, content)
    };
    // The page turns to another member when its own fails.
    let policy = super::origin::of_members(front)
        .fold(POLICY.to_owned(), |policy, origin| policy + " " + &origin);
    response.headers_mut().extend([
        (header::CONTENT_SECURITY_POLICY, policy.parse().expect("the origins are plain")),
        (header::ETAG, tag.clone()),
        (header::CACHE_CONTROL, HeaderValue::from_static("no-cache")),
        (header::VARY, HeaderValue::from_static("accept-encoding")),
        (header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff")),
    ]);
    response
}
