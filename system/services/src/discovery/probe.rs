//! Runs one probe of a health check.
//!
//! Every connection goes through [`connect`], which resolves the host once, judges the addresses, and connects to an address that it
//! has judged. So neither a redirect nor a name that changes its address gets past the policy.

use super::DiscoveryOptions;
use base64::Engine as _;
use bytes::Bytes;
use http::header::{AUTHORIZATION, HOST, LOCATION, USER_AGENT};
use http::{HeaderName, HeaderValue, Method, Request, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper_util::rt::TokioIo;
use quorate_discovery::{Attempt, MAX_OUTPUT_BYTES, Probe, Status, Tls};
use quorate_env::net;
use quorate_tls::{CipherSuites, ClientFiles, ClientTls, Versions};
use rustix::process::{Pid, Signal, kill_process_group};
use std::fmt::Display;
use std::net::SocketAddr;
use std::process::Stdio;
use std::sync::OnceLock;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};
use url::{Position, Url};

/// The most redirects that a probe follows.
const MAX_REDIRECTS: usize = 5;
/// The most bytes of the head of an HTTP response, and of a gRPC response.
const MAX_HEAD_BYTES: usize = 32 << 10;
/// How long a registration waits for the addresses of a target.
const LOOKUP_PATIENCE: Duration = Duration::from_secs(1);

const NO_COMMANDS: &str = "this member runs no commands: start it with --enable-command-checks";

/// A status with its output, or why the probe failed.
type Probed = Result<(Status, String), String>;

fn text(error: impl Display) -> String {
    error.to_string()
}

/// Runs a probe within its time.
pub async fn run(options: &DiscoveryOptions, attempt: &Attempt) -> (Status, String) {
    let probed = tokio::time::timeout(attempt.timeout, probe(options, attempt)).await;
    let probed = probed.unwrap_or_else(|_| Err(format!("no answer within {:?}", attempt.timeout)));
    probed.unwrap_or_else(|why| (Status::Critical, why))
}

async fn probe(options: &DiscoveryOptions, attempt: &Attempt) -> Probed {
    match &attempt.probe {
        Probe::None | Probe::Ttl { .. } => Err("the check has nothing to probe".into()),
        Probe::Http { url, method, headers, body, tls } => {
            http(options, http_url(url)?, (method, headers, body), tls, attempt.follows_redirects)
                .await
        }
        Probe::Tcp { address, tls } => {
            connect(options, address, tls.as_ref(), false).await?;
            Ok((Status::Passing, format!("TCP connect {address}: Success")))
        }
        Probe::Grpc { address, service, tls } => {
            grpc(connect(options, address, tls.as_ref(), true).await?, address, service).await
        }
        Probe::Command { args } if options.command_checks => command(args).await,
        Probe::Command { .. } => Err(NO_COMMANDS.into()),
    }
}

/// Refuses a probe that is malformed or that this member may not run. A host without an address passes, because it may get one.
pub async fn admit(options: &DiscoveryOptions, probe: &Probe) -> Result<(), String> {
    let address = match probe {
        Probe::Command { .. } if !options.command_checks => return Err(NO_COMMANDS.into()),
        Probe::None | Probe::Ttl { .. } | Probe::Command { .. } => return Ok(()),
        Probe::Http { url, method, headers, body, .. } => {
            let url = http_url(url)?;
            request(&url, (method, headers, body))?;
            address_of(&url)
        }
        Probe::Tcp { address, .. } | Probe::Grpc { address, .. } => address.clone(),
    };
    host_of(&address)?;
    match tokio::time::timeout(LOOKUP_PATIENCE, net::resolve(&address)).await {
        Ok(Ok(found)) => allowed(options, found).await.map(drop),
        Ok(Err(_)) | Err(_) => Ok(()),
    }
}

fn host_of(address: &str) -> Result<&str, String> {
    let parts = address.rsplit_once(':');
    let valid = parts.filter(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok());
    valid.map(|(host, _)| host).ok_or_else(|| format!("the target {address:?} is not HOST:PORT"))
}

/// The addresses that the policy allows, or the reason why it allows none.
async fn allowed(
    options: &DiscoveryOptions,
    mut found: Vec<SocketAddr>,
) -> Result<Vec<SocketAddr>, String> {
    let mut own = options.own_addresses.clone();
    let judge = |address: &SocketAddr, own: &[_]| options.check_targets.judge(address.ip(), own);
    // The address of the node may be a host name.
    if found.iter().any(|address| judge(address, &own).is_err())
        && let Ok(more) = net::resolve(&format!("{}:0", options.node_address)).await
    {
        own.extend(more.iter().map(|address| address.ip()));
    }
    let refusal = found.iter().find_map(|address| judge(address, &own).err());
    found.retain(|address| judge(address, &own).is_ok());
    refusal.filter(|_| found.is_empty()).map_or(Ok(found), |refusal| Err(text(refusal)))
}

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

async fn connect(
    options: &DiscoveryOptions,
    address: &str,
    tls: Option<&Tls>,
    is_http2: bool,
) -> Result<Box<dyn Stream>, String> {
    let failed = |error: std::io::Error| format!("cannot connect to {address}: {error}");
    let found = net::resolve(address).await.map_err(failed)?;
    let mut stream = Err(std::io::Error::other("the name has no address"));
    for address in allowed(options, found).await? {
        if stream.is_err() {
            stream = net::Stream::connect(&address.to_string()).await;
        }
    }
    let stream = stream.map_err(failed)?;
    let Some(tls) = tls else { return Ok(Box::new(stream)) };
    let name = if tls.server_name.is_empty() { host_of(address)? } else { &tls.server_name };
    let client = tls_client(tls.skip_verify, is_http2)?;
    Ok(Box::new(client.connect(name, stream).await.map_err(failed)?))
}

/// TLS with the system's authorities and without this member's certificate.
fn tls_client(skip_verify: bool, is_http2: bool) -> Result<ClientTls, String> {
    static CLIENTS: [OnceLock<Result<ClientTls, String>>; 4] = [const { OnceLock::new() }; 4];
    let build = || {
        let protocols = if is_http2 { vec![b"h2".to_vec()] } else { Vec::new() };
        let (versions, suites) = (Versions::ALL, CipherSuites::default());
        let (trusted, identity) = (None, None);
        ClientTls::new(ClientFiles { trusted, identity, skip_verify, versions, suites, protocols })
            .map_err(text)
    };
    CLIENTS[2 * usize::from(skip_verify) + usize::from(is_http2)].get_or_init(build).clone()
}

fn http_url(url: &str) -> Result<Url, String> {
    let parsed = Url::parse(url).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    parsed.ok_or_else(|| format!("{url:?} is not a URL with http:// or https://"))
}

fn address_of(url: &Url) -> String {
    let port = url.port_or_known_default().unwrap_or_default();
    format!("{}:{port}", url.host_str().unwrap_or_default())
}

/// The method, the headers and the body of a request.
type Parts<'a> = (&'a str, &'a [(String, String)], &'a str);

fn request(url: &Url, (method, headers, body): Parts<'_>) -> Result<Request<Full<Bytes>>, String> {
    let mut request = Request::new(Full::new(Bytes::copy_from_slice(body.as_bytes())));
    if !method.is_empty() {
        let parsed = Method::from_bytes(method.as_bytes());
        *request.method_mut() = parsed.map_err(|_| format!("{method:?} is no HTTP method"))?;
    }
    *request.uri_mut() = url[Position::BeforePath..Position::AfterQuery].parse().map_err(text)?;
    let all = request.headers_mut();
    for (name, value) in headers {
        let pair = HeaderName::try_from(name).ok().zip(HeaderValue::try_from(value).ok());
        let (name, value) = pair.ok_or_else(|| format!("the header {name:?} is not valid"))?;
        all.try_append(name, value).map_err(text)?;
    }
    let host = &url[Position::BeforeHost..Position::AfterPort];
    let mut defaults = vec![(HOST, host.to_owned()), (USER_AGENT, "Quorate health check".into())];
    if !url.username().is_empty() {
        let login = format!("{}:{}", url.username(), url.password().unwrap_or_default());
        let login: Vec<u8> = percent_encoding::percent_decode_str(&login).collect();
        let login = base64::engine::general_purpose::STANDARD.encode(login);
        defaults.push((AUTHORIZATION, format!("Basic {login}")));
    }
    for (name, value) in defaults {
        if !all.contains_key(&name) {
            all.try_insert(name, value.try_into().map_err(text)?).map_err(text)?;
        }
    }
    Ok(request)
}

async fn http(
    options: &DiscoveryOptions,
    mut url: Url,
    mut parts: Parts<'_>,
    tls: &Tls,
    follows_redirects: bool,
) -> Probed {
    for _ in 0..=MAX_REDIRECTS {
        let tls = Some(tls).filter(|_| url.scheme() == "https");
        let stream = connect(options, &address_of(&url), tls, false).await?;
        let (head, body) = exchange(stream, request(&url, parts)?).await.map_err(text)?;
        let location = head
            .headers
            .get(LOCATION)
            .filter(|_| follows_redirects && head.status.is_redirection());
        let Some(location) = location.and_then(|location| location.to_str().ok()) else {
            let status = match head.status {
                code if code.is_success() => Status::Passing,
                StatusCode::TOO_MANY_REQUESTS => Status::Warning,
                _ => Status::Critical,
            };
            let output = format!("HTTP {}: {}", head.status, String::from_utf8_lossy(&body));
            return Ok((status, output));
        };
        let next = http_url(url.join(location).map_err(text)?.as_str())?;
        // The headers and the body may hold secrets, which are for the first server only.
        if next.origin() != url.origin() {
            parts = ("", &[], "");
        } else if !matches!(head.status.as_u16(), 307 | 308) {
            parts = ("", parts.1, "");
        }
        url = next;
    }
    Err(format!("more than {MAX_REDIRECTS} redirects"))
}

/// Sends a request, and reads the head and the beginning of the body of its response.
async fn exchange(
    stream: Box<dyn Stream>,
    request: Request<Full<Bytes>>,
) -> hyper::Result<(http::response::Parts, Vec<u8>)> {
    let mut builder = hyper::client::conn::http1::Builder::new();
    let handshake = builder.max_buf_size(MAX_HEAD_BYTES).handshake(TokioIo::new(stream));
    let (mut sender, connection) = handshake.await?;
    let mut read = std::pin::pin!(async move {
        let (head, mut body) = sender.send_request(request).await?.into_parts();
        let mut bytes = Vec::new();
        while bytes.len() < MAX_OUTPUT_BYTES
            && let Some(Ok(frame)) = body.frame().await
        {
            bytes.extend(frame.into_data().unwrap_or_default());
        }
        Ok((head, bytes))
    });
    tokio::select! {
        biased;
        response = &mut read => return response,
        // The request gets the error of the connection.
        _ = connection => {}
    }
    read.await
}

async fn grpc(stream: Box<dyn Stream>, address: &str, service: &str) -> Probed {
    let mut stream = Some(TokioIo::new(stream));
    let once = tower::service_fn(move |_| {
        std::future::ready(stream.take().ok_or_else(|| std::io::Error::other("connection lost")))
    });
    let endpoint = tonic::transport::Endpoint::from_shared(format!("http://{address}"));
    let channel =
        endpoint.map_err(text)?.executor(quorate_env::Executor).connect_with_connector_lazy(once);
    let mut client = HealthClient::new(channel).max_decoding_message_size(MAX_HEAD_BYTES);
    let answer = client.check(HealthCheckRequest { service: service.into() }).await;
    let answer =
        answer.map_err(|status| format!("gRPC {:?}: {}", status.code(), status.message()))?;
    let serving = answer.into_inner().status();
    let status = if serving == ServingStatus::Serving { Status::Passing } else { Status::Critical };
    Ok((status, format!("gRPC health: {}", serving.as_str_name())))
}

/// Kills the process group of a command that has not ended when its probe does.
struct Group(Option<Pid>);

impl Drop for Group {
    fn drop(&mut self) {
        if let Some(leader) = self.0 {
            let _ = kill_process_group(leader, Signal::KILL);
        }
    }
}

async fn command(args: &[String]) -> Probed {
    let (program, args) = args.split_first().ok_or("the command is empty")?;
    let mut command = tokio::process::Command::new(program);
    // The environment of the member may hold its secrets.
    command.args(args).env_clear().envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).process_group(0);
    let mut child = command.spawn().map_err(|error| format!("cannot run {program:?}: {error}"))?;
    let mut group = Group(child.id().and_then(|id| Pid::from_raw(id as i32)));
    let (stdout, stderr) = (child.stdout.take(), child.stderr.take());
    let (mut output, errors) = tokio::join!(beginning(stdout), beginning(stderr));
    output.extend(errors);
    let exit = child.wait().await;
    // The id is free now, and another process may get it.
    group.0 = None;
    let status = match exit.map_err(text)?.code() {
        Some(0) => Status::Passing,
        Some(1) => Status::Warning,
        _ => Status::Critical,
    };
    Ok((status, String::from_utf8_lossy(&output).into_owned()))
}

/// Reads a pipe to its end, and keeps the beginning.
async fn beginning(pipe: Option<impl AsyncRead + Unpin>) -> Vec<u8> {
    let mut bytes = Vec::new();
    if let Some(mut pipe) = pipe {
        let _ = (&mut pipe).take(MAX_OUTPUT_BYTES as u64).read_to_end(&mut bytes).await;
        let _ = tokio::io::copy(&mut pipe, &mut tokio::io::sink()).await;
    }
    bytes
}
