//! `GET /ledger/NAME/PATH`: the files of a ledger as `tlog-tiles`, for readers that others wrote.

use super::answer::{TEXT, only_get, text, with};
use super::call_bodies::ResponseBody;
use super::connection::{Connection, grpc};
use super::json::http_status;
use http::header::{AUTHORIZATION, CACHE_CONTROL};
use http::{HeaderValue, Method, Request, Response, StatusCode};
use quorate_wire::KEYSPACE_METADATA;
use quorate_wire::native::v1::LedgerFileRequest;
use quorate_wire::native::v1::ledger_client::LedgerClient;
use std::convert::Infallible;

pub const PREFIX: &str = "/ledger/";

/// Responds through the call `File`, so that it passes the same checks. As in the JSON API, only a token names a user.
pub async fn answer(
    connection: &Connection,
    request: http::request::Parts,
) -> Response<ResponseBody> {
    if request.method != Method::GET && request.method != Method::HEAD {
        return only_get();
    }
    // The name may be an origin, which has a slash.
    let below = request.uri.path().strip_prefix(PREFIX).unwrap_or_default();
    let (name, path) =
        below.split_at(below.rfind("/tile/").or(below.rfind('/')).unwrap_or(below.len()));
    let (path, token) =
        (path.trim_start_matches('/').to_owned(), request.headers.get(AUTHORIZATION));
    let call = |mut call: Request<tonic::body::Body>| {
        call.headers_mut().extend(
            HeaderValue::from_str(name)
                .ok()
                .map(|it| (http::HeaderName::from_static(KEYSPACE_METADATA), it)),
        );
        call.headers_mut().extend(token.map(|token| (AUTHORIZATION, token.clone())));
        call.extensions_mut().insert(connection.addresses.clone());
        let limit = connection.front.options.max_message_bytes;
        let response = grpc(connection.router.clone(), connection.calls.clone(), call, limit);
        async { Ok::<_, Infallible>(response.await) }
    };
    let is_tile = path.starts_with("tile/");
    let mut client =
        LedgerClient::new(tower::service_fn(call)).max_decoding_message_size(usize::MAX);
    let file = match client.file(LedgerFileRequest { path }).await {
        Ok(file) => file.into_inner().content,
        Err(status) => return text(http_status(status.code()), format!("{}\n", status.message())),
    };
    let kind = if is_tile { HeaderValue::from_static("application/octet-stream") } else { TEXT };
    let mut response = with(StatusCode::OK, kind, file);
    // Only under its origin a tile never changes: a name can be given to another ledger.
    let lasts =
        if is_tile && name.contains('/') { "max-age=31536000, immutable" } else { "no-cache" };
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static(lasts));
    response.headers_mut().insert("x-content-type-options", HeaderValue::from_static("nosniff"));
    response
}
