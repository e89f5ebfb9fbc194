//! The options of a host, and how the ids of members and clusters are computed.

use quorate_base::NodeId;
use quorate_node::{Config, GroupId};
use quorate_raft as raft;
use quorate_storage::LogOptions;
use quorate_tls::{ClientTls, ServerTls};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// Most bytes of log entries in one append to a follower, unless it has a single entry.
pub const APPEND_BYTES: usize = 1 << 20;

/// Most appends under way to one follower.
const APPENDS_IN_FLIGHT: usize = 64;

/// While a follower receives a snapshot, the log keeps at most this many entries after it, or this many times the
/// entries that are kept for slow followers, whichever is more.
const HELD_ENTRIES: u64 = 100_000;
const HELD_TAILS: u64 = 100;

/// Most bytes of log entries in memory that are not applied and replicated yet.
const CACHED_BYTES: usize = 64 << 20;

/// A member of the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MemberInfo {
    /// Its id.
    pub id: NodeId,
    /// Its name.
    pub name: String,
    /// Where peers reach it.
    pub peer_urls: Vec<String>,
    /// Where clients reach it; empty until the member has published it.
    pub client_urls: Vec<String>,
    /// True for a learner: it receives the log and does not vote.
    pub learner: bool,
}

/// The options of a host.
pub struct HostOptions {
    /// The data directory.
    pub data_dir: PathBuf,
    /// This member's name, one of `members`.
    pub name: String,
    /// All members, this one included.
    pub members: Vec<MemberInfo>,
    /// Distinguishes clusters whose members have the same addresses.
    pub cluster_token: String,
    /// With an empty data directory, join the running cluster instead of founding a new one.
    pub joins: bool,
    /// As the leader, promote learners when they have caught up.
    pub promotes_learners: bool,
    /// `(name, host:port)`: dial this address instead of the member's own.
    pub peer_routes: Vec<(String, String)>,
    /// TLS between members; `None` for unencrypted connections.
    pub peer_tls: Option<PeerTls>,
    /// Bound sockets for connections from peers.
    #[expect(clippy::disallowed_types, reason = "callers bind them")]
    pub peer_listeners: Vec<std::net::TcpListener>,
    /// See `Config` of the server.
    pub heartbeat_interval: Duration,
    /// See `Config` of the server.
    pub election_timeout: Duration,
    /// See `Config` of the server.
    pub catchup_entries: u64,
    /// A request without a response after this time has failed.
    pub patience: Duration,
    /// Old versions removed in one step of a compaction.
    pub sweep_budget: usize,
    /// A batch that takes longer to apply is counted and logged; zero turns this off.
    pub slow_apply: Duration,
    /// Do not sync the log.
    pub unsafe_no_fsync: bool,
    /// The control file that delays the syncs of the log; for experiments.
    pub chaos_disk: Option<PathBuf>,
}

/// The options of a host that have defaults. Begin with the default and change fields: later releases add more.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct HostExtensions {
    /// The size of new files of the log, from 4 KiB to below 4 GiB.
    pub log_segment_bytes: u64,
    /// For experiments: the names of the members whose replicas of ledgers lie.
    pub liars: Vec<String>,
}

impl Default for HostExtensions {
    fn default() -> HostExtensions {
        HostExtensions { log_segment_bytes: LogOptions::new(0).segment_bytes, liars: Vec::new() }
    }
}

impl HostExtensions {
    /// The options of the log of the directory with this incarnation. With small files, the log keeps as much as with
    /// the usual ones.
    pub(crate) fn log(&self, incarnation: u64, must_exist: bool) -> LogOptions {
        let sized = LogOptions::with_segments(incarnation, self.log_segment_bytes);
        let retain_bytes = sized.retain_bytes.max(LogOptions::new(incarnation).retain_bytes);
        LogOptions { must_exist, retain_bytes, ..sized }
    }
}

/// FNV-1a: the same result in every release, which is all that an id needs.
fn hash(parts: &[&[u8]]) -> u64 {
    let mut hash = 0xcbf2_9ce4_8422_2325u64;
    for part in parts {
        for byte in *part {
            hash = (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        }
        // Parts are separated, so that ("ab", "c") differs from ("a", "bc").
        hash = (hash ^ 0xff).wrapping_mul(0x0100_0000_01b3);
    }
    hash.max(1)
}

/// A member's id: a hash of its peer URLs and the cluster's token, and thus the same on every member.
pub fn member_id(peer_urls: &[String], token: &str) -> NodeId {
    let mut urls: Vec<&str> = peer_urls.iter().map(String::as_str).collect();
    urls.sort_unstable();
    let mut parts: Vec<&[u8]> = vec![b"member", token.as_bytes()];
    parts.extend(urls.iter().map(|url| url.as_bytes()));
    NodeId(hash(&parts))
}

/// A cluster's id: a hash of its initial members and its token.
pub fn cluster_id(members: &[MemberInfo], token: &str) -> u64 {
    let mut ids: Vec<[u8; 8]> = members.iter().map(|member| member.id.0.to_be_bytes()).collect();
    ids.sort_unstable();
    let mut parts: Vec<&[u8]> = vec![b"cluster", token.as_bytes()];
    parts.extend(ids.iter().map(|id| &id[..]));
    hash(&parts)
}

/// The id of a cluster that begins with restored data. The hash includes the fingerprint of the state: members restored
/// from different backups, or with different options, refuse each other instead of starting from different states.
pub(crate) fn restored_cluster_id(members: &[MemberInfo], token: &str, fingerprint: u64) -> u64 {
    let founded = cluster_id(members, token);
    hash(&[b"restored", &founded.to_be_bytes(), &fingerprint.to_be_bytes()])
}

/// Finds the member with this name.
///
/// # Errors
/// A sentence that lists the names of all members.
pub(crate) fn find_member(name: &str, members: &[MemberInfo]) -> Result<MemberInfo, String> {
    let found = members.iter().find(|member| member.name == name);
    let names = || members.iter().map(|member| member.name.as_str()).collect::<Vec<_>>().join(", ");
    found
        .cloned()
        .ok_or_else(|| format!("member {name:?} is not in the initial cluster ({})", names()))
}

/// The configuration of consensus.
pub(crate) fn node_config(options: &HostOptions, id: NodeId) -> Config {
    Config {
        raft: raft::Config {
            id,
            election_timeout: options.election_timeout,
            heartbeat_interval: options.heartbeat_interval,
            max_append_bytes: APPEND_BYTES,
            max_inflight_appends: APPENDS_IN_FLIGHT,
            max_cached_bytes: CACHED_BYTES,
            max_held_entries: options.catchup_entries.saturating_mul(HELD_TAILS).max(HELD_ENTRIES),
        },
        catchup_entries: options.catchup_entries,
        patience: options.patience,
        promotes_learners: options.promotes_learners,
    }
}

/// The configuration of one group. The members of a keyspace are all equal: none of them is a learner for long.
pub(crate) fn group_config(config: &Config, group: GroupId) -> Config {
    let promotes_learners = config.promotes_learners && group == GroupId(0);
    Config { promotes_learners, ..config.clone() }
}

/// TLS between members.
#[derive(Clone, Debug)]
pub struct PeerTls {
    /// For connections from peers.
    pub server: Arc<ServerTls>,
    /// For connections to peers.
    pub client: ClientTls,
    /// Accept a peer only if its certificate names the host of one of its peer URLs.
    pub check_names: bool,
}
