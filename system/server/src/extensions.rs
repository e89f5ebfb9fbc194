//! The options of a member that have defaults.

use crate::{ConsulOptions, DiscoveryOptions, LocalCluster};
use quorate_host::HostExtensions;
use quorate_store::MemberPlaceChange;
use std::path::PathBuf;
use std::time::Duration;

/// The options of a member besides its [`Config`](crate::Config). Begin with the default and change fields: later
/// releases add more.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Extensions {
    /// The zone and the weight that the member publishes.
    pub place: MemberPlaceChange,
    /// Whether the common name of a client certificate names the user that calls (`--client-cert-auth`).
    pub client_cert_auth: bool,
    /// How long a member without a majority goes on to judge requests by the users that it knows; zero for no limit.
    pub users_max_age: Duration,
    /// URLs for the Redis protocol.
    pub listen_redis_urls: Vec<String>,
    /// The databases of Redis clients: numbers with the names of keyspaces. If there is none, database 0 is a keyspace
    /// that the members create.
    pub redis_databases: Vec<(u32, String)>,
    /// The options of service discovery and DNS.
    pub discovery: DiscoveryOptions,
    /// The options of Consul's HTTP API.
    pub consul: ConsulOptions,
    /// The `quorate` binary that runs the calls of `quorate.v1.Laboratory`. Without one, these calls fail.
    pub laboratory: Option<PathBuf>,
    /// Whether the member serves the web page `/dashboard`.
    pub dashboard: bool,
    /// The local cluster whose members `quorate.v1.Faults` may break.
    pub local_cluster: Option<LocalCluster>,
    /// The ledger that gets the checkpoints of the audit log; empty for none.
    pub audit_ledger: String,
    /// The options of the log and of what else the host runs.
    pub host: HostExtensions,
}

impl Default for Extensions {
    fn default() -> Extensions {
        Extensions {
            place: MemberPlaceChange::default(),
            client_cert_auth: false,
            users_max_age: Duration::from_secs(10),
            listen_redis_urls: Vec::new(),
            redis_databases: Vec::new(),
            discovery: DiscoveryOptions::default(),
            consul: ConsulOptions::default(),
            laboratory: None,
            dashboard: true,
            local_cluster: None,
            audit_ledger: String::new(),
            host: HostExtensions::default(),
        }
    }
}
