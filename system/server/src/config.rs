//! The configuration of a member. The command line parses flags, environment and files; here every value has its type
//! and unit.

use quorate_host::{MemberInfo, member_id};
use quorate_member::audit::AuditOptions;
use quorate_member::token::TokenOptions;
use quorate_member::trace::TraceOptions;
use quorate_services::condition::corruption::CorruptionChecks;
use quorate_store::Retention;
use quorate_tls::{ClientFiles, ServerFiles};
use std::path::PathBuf;
use std::time::Duration;

/// A member of the initial cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MemberConfig {
    /// Its name.
    pub name: String,
    /// Where peers reach it, e.g. `http://10.0.0.1:2380`. At least one.
    pub peer_urls: Vec<String>,
}

/// The configuration of a member. There are no defaults: the caller decides about every value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Config {
    /// This member's name; it must occur in `initial_cluster`.
    pub name: String,
    /// The data directory.
    pub data_dir: PathBuf,
    /// Where clients connect: `http://host:port`. At least one.
    pub listen_client_urls: Vec<String>,
    /// The URLs that clients are told to connect to.
    pub advertise_client_urls: Vec<String>,
    /// Where peers connect, as URLs.
    pub listen_peer_urls: Vec<String>,
    /// All members, this one included.
    pub initial_cluster: Vec<MemberConfig>,
    /// With an empty data directory, join the running cluster of these members.
    pub joins: bool,
    /// Distinguishes clusters whose members have the same addresses.
    pub initial_cluster_token: String,
    /// As the leader, promote learners that have caught up.
    pub auto_promote_learners: bool,
    /// Most learners of a cluster.
    pub max_learners: u64,
    /// Refuse changes of members after which too few healthy ones would remain.
    pub strict_reconfig_check: bool,
    /// Connect to a peer at another address than its URL, `(name, host:port)`: for fault injection.
    pub peer_routes: Vec<(String, String)>,
    /// Time between a leader's heartbeats.
    pub heartbeat_interval: Duration,
    /// Least time without a leader before an election.
    pub election_timeout: Duration,
    /// Log entries kept for slow followers behind a durable state.
    pub snapshot_catchup_entries: u64,
    /// A batch of log entries that takes longer to apply is logged; zero turns this off.
    pub slow_apply: Duration,
    /// Logical bytes after which puts are refused; 0 stands for the default of 2 GiB, a negative number for no limit.
    pub quota_backend_bytes: i64,
    /// Most operations in a transaction.
    pub max_txn_ops: usize,
    /// Most bytes of a request.
    pub max_request_bytes: usize,
    /// Most streams (calls under way) of one client connection.
    pub max_concurrent_streams: u32,
    /// Most watchers of one watch stream.
    pub max_watchers_per_stream: usize,
    /// Most watchers of this member.
    pub max_watchers: usize,
    /// Most bytes of a watch response. Further events wait until the client has read it.
    pub watch_buffer_bytes: usize,
    /// Time between progress notifications of an idle watcher.
    pub watch_progress_notify_interval: Duration,
    /// Old versions removed in one step of a compaction.
    pub compaction_batch_limit: usize,
    /// How much history automatic compaction keeps; `None` compacts only on request.
    pub auto_compaction: Option<Retention>,
    /// Time between HTTP/2 pings to clients.
    pub grpc_keepalive_interval: Duration,
    /// How long a client may take to answer a ping.
    pub grpc_keepalive_timeout: Duration,
    /// Tokens and passwords.
    pub tokens: TokenOptions,
    /// The audit log, if there is one, and the time between its checkpoints.
    pub audit: Option<(AuditOptions, Duration)>,
    /// When to compare this member's state with the others'.
    pub corruption: CorruptionChecks,
    /// Time between checks whether a downgrade is complete; zero turns them off.
    pub downgrade_check: Duration,
    /// Threads that serve clients.
    pub client_threads: usize,
    /// The options of the client connections.
    pub edge: Edge,
    /// Do not sync the log. Acknowledged writes can be lost; for tests that must detect that.
    pub unsafe_no_fsync: bool,
    /// Where spans of calls are sent, if anywhere.
    pub traces: Option<TraceOptions>,
    /// The control file that delays the syncs of the log: milliseconds, `hang`, or nothing. For experiments.
    pub chaos_disk: Option<PathBuf>,
}

/// TLS of listening sockets.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListenTls {
    /// Certificate, key and trusted authorities.
    pub files: ServerFiles,
    /// Create the certificate first, in the directory where `files` expects it.
    pub self_signed: Option<SelfSigned>,
}

/// A certificate that a member creates for itself.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SelfSigned {
    /// The directory for the certificate.
    pub directory: PathBuf,
    /// The hosts that it names.
    pub hosts: Vec<String>,
    /// How many years it is valid.
    pub years: u64,
}

/// TLS between members.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PeerTls {
    /// For connections from peers.
    pub listen: ListenTls,
    /// For connections to peers.
    pub dial: ClientFiles,
    /// Accept a peer only if its certificate names the host of one of its peer URLs.
    pub check_names: bool,
}

/// The options of client connections, besides their main URLs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Edge {
    /// URLs for everything but gRPC; if empty, `listen_client_urls` serve that too.
    pub listen_client_http_urls: Vec<String>,
    /// TLS for `https://` and `unixs://` client URLs; required if there is one.
    pub client_tls: Option<ListenTls>,
    /// TLS between members; `None` for unencrypted connections.
    pub peer_tls: Option<PeerTls>,
    /// Further URLs for metrics and health.
    pub listen_metrics_urls: Vec<String>,
    /// Whether calls are measured for each method, which makes the metrics page long.
    pub extensive_metrics: bool,
    /// A unary call that takes longer is logged; zero turns this off.
    pub slow_request: Duration,
    /// Serve the JSON API.
    pub gateway: bool,
    /// Origins whose web pages may call the member; `*` allows any.
    pub cors: Vec<String>,
    /// Host names that clients may use without TLS; `*` allows any.
    pub host_whitelist: Vec<String>,
    /// Most client connections.
    pub max_connections: usize,
    /// Most client connections whose handshakes are not finished.
    pub max_half_open: usize,
    /// How long the handshakes may take.
    pub handshake_timeout: Duration,
    /// Most bytes of large responses in memory at once.
    pub max_answer_bytes: u64,
}

impl Config {
    /// The members with their ids, which every member computes alike.
    pub fn members(&self) -> Vec<MemberInfo> {
        let member = |member: &MemberConfig| {
            let is_me = member.name == self.name;
            MemberInfo {
                id: member_id(&member.peer_urls, &self.initial_cluster_token),
                name: member.name.clone(),
                peer_urls: member.peer_urls.clone(),
                client_urls: if is_me { self.advertise_client_urls.clone() } else { Vec::new() },
                learner: false,
            }
        };
        self.initial_cluster.iter().map(member).collect()
    }
}
