//! `route`, `gateway` and `sidecar`, with the flags that the two servers share.

mod explain;
pub mod route;
pub mod serve;
pub mod sidecar;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use quorate_discovery::{Network, Policy};
use quorate_gateway::{Gateway, Options, TraceOptions};
use rustix::process::{Resource, getrlimit};

use super::config::host_name;
use super::failure::{ERROR, Failure};
use super::global::Global;
use super::units::parse_duration;

/// The app of the configuration service that has the routes, unless `--routes` names another one.
const ROUTES: &str = "gateway";

#[derive(Debug, clap::Args)]
struct ServerFlags {
    /// The addresses that instances may have: networks, and self for this machine
    #[arg(long, default_value = "self", value_name = "NETWORKS")]
    targets: Policy,
    /// Believe X-Forwarded-For and its like from these networks
    #[arg(long, value_delimiter = ',', value_name = "NETWORKS")]
    trusted_proxies: Vec<Network>,
    /// Prefer instances with this label zone
    #[arg(long)]
    zone: Option<String>,
    /// Serve /metrics, /status and /ready here, without a login
    #[arg(long, value_name = "IP:PORT")]
    admin: Option<SocketAddr>,
    /// Append a line of JSON for each request to this file; - for the standard output
    #[arg(long, value_name = "FILE")]
    access_log: Option<PathBuf>,
    /// Send spans to this OpenTelemetry collector, by gRPC without TLS
    #[arg(long, value_name = "HOST:PORT", value_parser = collector)]
    trace_to: Option<String>,
    /// How many of a million requests without a traceparent are traced
    #[arg(long, default_value_t = 10_000, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(..=1_000_000))]
    trace_per_million: u32,
    /// The JSON Web Key Set for routes with `auth jwt`; the file may change
    #[arg(long, value_name = "FILE")]
    jwt_keys: Option<PathBuf>,
    /// Keep routes and instances here, for a start without the cluster [default: in ~/.local/state/quorate]
    #[arg(long, value_name = "FILE")]
    state_file: Option<PathBuf>,
    /// End a connection when no byte has passed for this time
    #[arg(long, default_value = "5m", value_parser = idle_timeout, value_name = "TIME")]
    idle_timeout: Duration,
    /// At the end, the time for running requests
    #[arg(long, default_value = "10s", value_parser = parse_duration, value_name = "TIME")]
    grace: Duration,
    /// The number of threads for requests [default: one for each processor; 1 for a sidecar]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=256))]
    threads: Option<u16>,
}

fn collector(text: &str) -> Result<String, String> {
    let address = text.trim_start_matches("http://").trim_end_matches('/');
    let is_valid = |(host, port): (&str, &str)| !host.contains('/') && port.parse::<u16>().is_ok();
    match address.rsplit_once(':').is_some_and(is_valid) {
        true => Ok(address.to_owned()),
        false => Err("write HOST:PORT with a port up to 65535, such as 127.0.0.1:4317".into()),
    }
}

fn idle_timeout(text: &str) -> Result<Duration, String> {
    let allowed = Duration::from_secs(1)..=Duration::from_secs(30 * 86_400);
    let time = Some(parse_duration(text)?).filter(|time| allowed.contains(time));
    Ok(time.ok_or("the time must be from 1s to 720h")?)
}

impl ServerFlags {
    /// Adds the flags to `options`, and starts. `name` says which state this server needs, and its
    /// first word names it in traces.
    async fn start(
        &self,
        mut options: Options,
        name: &str,
        global: &Global,
    ) -> Result<Gateway, Failure> {
        tracing_subscriber::fmt()
            .with_ansi(false)
            .with_target(false)
            .with_writer(std::io::stderr)
            .init();
        options.targets = self.targets.clone();
        options.targets.own |= options.routes.is_none();
        options.trusted_proxies.extend(&self.trusted_proxies);
        options.zone = self.zone.clone().unwrap_or_default();
        options.admin = self.admin;
        options.traces = self.trace_to.clone().map(|collector| TraceOptions {
            collector,
            service_name: name.split(' ').next().unwrap_or_default().to_owned(),
            instance_id: host_name(),
            sampling_per_million: self.trace_per_million,
        });
        options.access_log.clone_from(&self.access_log);
        options.jwt_keys.clone_from(&self.jwt_keys);
        options.idle_timeout = self.idle_timeout;
        options.threads = self.threads.map_or(options.threads, usize::from);
        // A client may need a second descriptor for its instance.
        let descriptors =
            getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX).saturating_sub(64);
        options.max_connections = options.max_connections.min((descriptors / 2).max(1) as usize);
        let mut endpoints = global.endpoints()?;
        endpoints.sort();
        options.state_file = self.state_file.clone().or_else(|| state_file(name, &endpoints));
        let gateway = Gateway::start(options, global.client_of_cluster()?).await;
        let gateway = gateway.map_err(|why| Failure::new(ERROR, why))?;
        if let Some(address) = gateway.admin_address() {
            eprintln!("metrics at http://{address}/metrics");
        }
        Ok(gateway)
    }
}

/// A file for each server and cluster, so that no server starts with the routes of another one.
fn state_file(name: &str, endpoints: &[String]) -> Option<PathBuf> {
    use sha2::{Digest as _, Sha256};
    let in_home = || Some(PathBuf::from(std::env::var_os("HOME")?).join(".local/state"));
    let directory = std::env::var_os("XDG_STATE_HOME").map(PathBuf::from).or_else(in_home)?;
    let hash = format!("{:x}", Sha256::digest(format!("{name} {endpoints:?}")));
    Some(directory.join(format!("quorate/gateway-{}.json", &hash[..16])))
}
