//! Responses to requests that are not gRPC: health, version, metrics, the dashboard, the files of ledgers and the JSON
//! API.

use super::Front;
use super::answer::{JSON, not_found, only_get, text, with};
use super::call_bodies::ResponseBody;
use super::connection::{Connection, grpc};
use super::json::transcode::OWN;
use super::listen::Serves;
use super::{dashboard, ledger, origin};
use crate::metrics::variables;
use http::header::HOST;
use http::{HeaderValue, Method, Request, Response, StatusCode};
use quorate_faces::transport::body::RequestBody;
use quorate_member::load::measure;
use quorate_member::version::{ETCD_VERSION, cluster_version};
use quorate_services::condition::health;
use quorate_wire::etcd::calls::Rpc;

/// The prefix of the JSON API's calls to etcd's services, and an old one that etcd still accepts.
const JSON_PREFIX: &str = "/v3/";
const OLD_JSON_PREFIX: &str = "/v3beta/";

/// The services that start or stop processes. The default of `--cors`, `*`, does not open them to other web sites.
const NOT_FOR_FOREIGN_PAGES: [&str; 2] = ["quorate.v1.Faults/", "quorate.v1.Laboratory/"];

/// Responds to a request.
pub async fn answer(
    connection: &Connection,
    request: Request<RequestBody>,
) -> Response<ResponseBody> {
    let front = &connection.front;
    if !connection.is_secure
        && let Some(refusal) = unknown_host(front, &request)
    {
        return refusal;
    }
    if connection.serves == Serves::Consul {
        let client = quorate_faces::consul::Client {
            address: connection.addresses.remote_addr,
            certified: connection.identity.clone(),
        };
        let is_blocking = request.uri().query().is_some_and(|query| query.contains("index="));
        let answer =
            quorate_faces::consul::answer(&front.service, &front.options.cors, client, request);
        let answer = std::pin::pin!(answer);
        let response = match is_blocking {
            true => answer.await,
            false => measure::call(&front.service.load, false, answer).await,
        };
        return ResponseBody::answer(response, None, false);
    }
    if origin::is_refused(front, &request) {
        return origin::refusal();
    }
    let allowed = origin::allowed(front, &request);
    let mut response = if request.method() == Method::OPTIONS {
        with(StatusCode::OK, super::answer::TEXT, "")
    } else {
        page(connection, request).await
    };
    if let Some(allowed) = allowed {
        origin::allow(allowed, response.headers_mut());
    }
    response
}

async fn page(connection: &Connection, request: Request<RequestBody>) -> Response<ResponseBody> {
    let front = &connection.front;
    let path = request.uri().path();
    let is_watched = matches!(path, "/metrics" | "/health") || is_probe(path);
    match connection.serves {
        Serves::Everything | Serves::Http => {}
        Serves::Metrics if is_watched => {}
        Serves::Metrics | Serves::Grpc | Serves::Redis | Serves::Consul => return not_found(),
    }
    let below = path.strip_prefix("/dashboard").filter(|it| it.is_empty() || it.starts_with('/'));
    if let Some(below) = below.filter(|_| front.options.dashboard) {
        if !front.options.json_api {
            let why = "the dashboard needs the JSON API: set --enable-grpc-gateway\n";
            return text(StatusCode::NOT_FOUND, why);
        }
        return dashboard::answer(front, request.method(), below, request.headers());
    }
    if path == "/" && front.options.dashboard && dashboard::is_from_browser(&request) {
        return dashboard::redirect();
    }
    if path.starts_with(ledger::PREFIX) {
        return Box::pin(ledger::answer(connection, request.into_parts().0)).await;
    }
    let is_call = |call: &&str| call.starts_with(OWN) || Rpc::of_path(path).is_some();
    let own = path.strip_prefix('/').filter(is_call);
    let call =
        path.strip_prefix(JSON_PREFIX).or_else(|| path.strip_prefix(OLD_JSON_PREFIX)).or(own);
    if let Some(call) = call.filter(|_| front.options.json_api) {
        let is_protected = NOT_FOR_FOREIGN_PAGES.iter().any(|service| call.starts_with(service));
        if is_protected && origin::is_foreign(front, &request) {
            return origin::refusal();
        }
        let call = call.to_owned();
        let (router, calls) = (connection.router.clone(), connection.calls.clone());
        let addresses = connection.addresses.clone();
        let make = |mut call: Request<_>| {
            // The audit log names the client's address. The client's certificate names no user here.
            call.extensions_mut().insert(addresses);
            grpc(router, calls, call, front.options.max_message_bytes)
        };
        return front.json_api.answer(&front.service, &call, request, make).await;
    }
    let only_for_looking = matches!(path, "/health" | "/version" | "/debug/vars") || is_probe(path);
    if only_for_looking && request.method() != Method::GET {
        return only_get();
    }
    let query = request.uri().query().unwrap_or_default();
    match path {
        "/health" => probe_page(health::whole(&front.service, &front.metrics.health, query).await),
        "/version" => with(StatusCode::OK, JSON, version(front)),
        "/debug/vars" => with(StatusCode::OK, JSON, variables::page(&front.service)),
        "/metrics" => {
            let kind = HeaderValue::from_static(quorate_member::metrics_page::CONTENT_TYPE);
            let (front, router) = (front.clone(), connection.router.clone());
            // With thousands of keyspaces the page takes long, and other calls of this thread must not wait for it.
            let page = quorate_env::blocking(move || {
                front.metrics.page(&front.service, &router.keyspaces, front.connections())
            });
            with(StatusCode::OK, kind, page.await.expect("it does not panic"))
        }
        _ => match health::probe(&front.service, &front.metrics.health, path, query).await {
            Some(answer) => probe_page(answer),
            None => not_found(),
        },
    }
}

fn is_probe(path: &str) -> bool {
    let below = |root: &str| {
        path.strip_prefix(root).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    below("/livez") || below("/readyz")
}

/// The text of `/version`; clients compare its numbers with etcd's.
fn version(front: &Front) -> String {
    let (release, level) = (quorate_host::RELEASE, quorate_host::LEVEL);
    let lowest = front.service.host.level();
    let cluster = cluster_version();
    format!(
        r#"{{"etcdserver":"{ETCD_VERSION}","etcdcluster":"{cluster}.0","storage":"{cluster}.0","quorate":"{release}+{level}","cluster_level":{lowest}}}"#
    )
}

fn probe_page(answer: health::ProbePage) -> Response<ResponseBody> {
    let status = if answer.is_well { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    text(status, answer.text)
}

/// Refuses a request without TLS whose `Host` is not a name of this member. A foreign web page may have pointed its own
/// name at this address (DNS rebinding, CVE-2018-5702).
fn unknown_host(front: &Front, request: &Request<RequestBody>) -> Option<Response<ResponseBody>> {
    let known = &front.options.hosts;
    if known.is_empty() || known.iter().any(|host| host == "*") {
        return None;
    }
    let named = request.headers().get(HOST).and_then(|value| value.to_str().ok());
    let named = named.or_else(|| request.uri().authority().map(|name| name.as_str()));
    let named = named.unwrap_or_default();
    let host = match named.rsplit_once(':') {
        Some((host, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => host,
        Some(_) | None => named,
    };
    let host = host.trim_start_matches('[').trim_end_matches(']');
    if known.iter().any(|known| known == host) {
        return None;
    }
    let why = format!(
        "{host:?} is not a name of this member: use TLS, or name it in --host-whitelist \
         (CVE-2018-5702)\n"
    );
    Some(text(StatusCode::MISDIRECTED_REQUEST, why))
}
