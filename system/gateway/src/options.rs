//! What the operator of a gateway chooses.

use quorate_discovery::{Network, Policy};
use quorate_routes::Route;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

/// A port for requests.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Listener {
    /// Its address. The port 0 stands for a free one.
    pub address: SocketAddr,
    /// Certificates with their keys. With at least one, the port speaks TLS.
    pub certificates: Vec<(PathBuf, PathBuf)>,
    /// Clients must show a certificate of these authorities. They then count as trusted proxies.
    pub client_authorities: Option<PathBuf>,
    /// If not empty, the certificate of a client must be valid for one of these names.
    pub callers: Vec<String>,
    /// The route of all its requests, instead of the stored routes.
    pub route: Option<Route>,
}

impl Listener {
    /// A port without TLS for the stored routes.
    pub fn new(address: SocketAddr) -> Listener {
        let (certificates, callers) = (Vec::new(), Vec::new());
        Listener { address, certificates, client_authorities: None, callers, route: None }
    }
}

/// The options of a gateway.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Options {
    /// The ports for requests.
    pub listeners: Vec<Listener>,
    /// The app of the configuration service whose keys are the routes.
    pub routes: Option<String>,
    /// The port for `/metrics`, `/status` and `/ready`.
    pub admin: Option<SocketAddr>,
    /// The addresses that instances may have.
    pub targets: Policy,
    /// The peers whose `X-Forwarded-*` fields count.
    pub trusted_proxies: Vec<Network>,
    /// Instances with this label `zone` are preferred; empty for none.
    pub zone: String,
    /// The authorities of instances that speak TLS; those of the system if absent.
    pub instance_authorities: Option<PathBuf>,
    /// The certificate and key that are shown to instances.
    pub identity: Option<(PathBuf, PathBuf)>,
    /// A JSON Web Key Set, for routes with `auth jwt`.
    pub jwt_keys: Option<PathBuf>,
    /// The file for one line of JSON about each request; `-` for the standard output.
    pub access_log: Option<PathBuf>,
    /// Where the spans of requests are sent, and how many.
    pub traces: Option<quorate_trace::TraceOptions>,
    /// The name under which the dashboard shows this gateway, before its address; none for no reports.
    pub report_as: Option<String>,
    /// The file that keeps routes and instances for a start without the cluster.
    pub state_file: Option<PathBuf>,
    /// A connection ends when no byte has passed for this time.
    pub idle_timeout: Duration,
    /// The most connections of clients at each port. Further ones wait.
    pub max_connections: usize,
    /// The number of threads that serve requests.
    pub threads: usize,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            listeners: Vec::new(),
            routes: None,
            admin: None,
            targets: Policy::default(),
            trusted_proxies: Vec::new(),
            zone: String::new(),
            instance_authorities: None,
            identity: None,
            jwt_keys: None,
            access_log: None,
            traces: None,
            report_as: None,
            state_file: None,
            idle_timeout: Duration::from_secs(300),
            max_connections: 50_000,
            threads: 1,
        }
    }
}
