//! Starts a local cluster and runs it until a request to stop.

pub use crate::hints::data_dir_flag;
pub use crate::hints::invocation;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

use crate::control::{self, Pending};
use crate::directory::{self, ClusterFile, Directory, Wanted};
use crate::process::Ended;
use crate::supervisor::Supervisor;

/// The time limit for all members to become ready after their start.
const READY_LIMIT: Duration = Duration::from_secs(60);

/// The cluster to start. Its members run the program that the environment variable `QUORATE_NODE_BINARY` names, else the
/// calling program, which must then be `quorate`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Options {
    /// The directory of the members' data and logs.
    pub data_dir: PathBuf,
    /// The number of members; `None` for the number in the data directory, or 3 for a new cluster.
    pub nodes: Option<u16>,
    /// The first port, see [`ClusterFile::base_port`]; `None` for the one in the data directory, or 2379 for a new
    /// cluster.
    pub base_port: Option<u16>,
    /// Whether to delete the cluster in the data directory first.
    pub fresh: bool,
    /// The number of addresses to reserve for members that join later, see [`control::Action::Join`].
    pub spares: u16,
    /// Whether the members serve Redis clients, see [`MemberEntry::redis`](directory::MemberEntry::redis).
    pub redis: bool,
    /// Whether the members serve Consul's HTTP API and DNS, see [`MemberEntry::consul`](directory::MemberEntry::consul).
    pub consul: bool,
    /// Additional flags of `quorate serve` for every member.
    pub flags: Vec<String>,
}

/// An event of a running cluster, reported to the caller of [`run`].
#[derive(Debug)]
pub enum News<'a> {
    /// A quorum serves.
    Ready {
        /// The members and their addresses.
        cluster: &'a ClusterFile,
        /// The absolute path of the data directory.
        path: &'a Path,
        /// The time since the start.
        took: Duration,
        /// The number of members that have ended.
        missing: usize,
    },
    /// A request was carried out.
    Done(String),
    /// A member ended unexpectedly.
    Ended(String),
    /// The members are being stopped.
    Stopping,
}

/// Starts a cluster and runs it until a request to stop. The kernel kills the members when the calling thread ends, so
/// the future must stay on one thread.
///
/// # Errors
/// One line: the cluster cannot be started, or a member had to be killed.
pub async fn run(options: &Options, stop: &mut Stop, tell: &dyn Fn(News)) -> Result<(), String> {
    let Options { data_dir, nodes, base_port, fresh, spares, redis, consul, flags } = options;
    let wanted = Wanted { nodes: *nodes, base_port: *base_port, fresh: *fresh };
    let (directory, cluster) = Directory::open(data_dir, wanted)?;
    let cluster = cluster.with_spares(&directory.path, *spares);
    let cluster = if *redis { cluster.with_redis() } else { cluster };
    let cluster = if *consul { cluster.with_consul() } else { cluster };
    // The ports stay bound until the members start, so that no relay is given one of them.
    let ports = reserve(&cluster)?;
    let fail = |error: std::io::Error| format!("{}: {error}", data_dir.display());
    let program = program().map_err(|error| format!("where is this program? {error}"))?;
    let path = directory.path.clone();
    let (mut supervisor, ends) =
        Supervisor::new(directory, cluster, program, flags).await.map_err(fail)?;
    let requests = control::listen(&path, directory::CONTROL).map_err(fail)?;
    drop(ports);
    let begun = Instant::now();
    let started = match supervisor.start() {
        Ok(()) => tokio::select! {
            ready = supervisor.until_ready(READY_LIMIT) => ready.map(Started::Ready),
            () = stop.next() => Ok(Started::Interrupted),
        },
        Err(error) => Err(format!("cannot start a member: {error}")),
    };
    match started {
        Ok(Started::Ready(missing)) => {
            // The reasons for missing members follow at once: their ends are queued in `ends`.
            let (cluster, took) = (supervisor.cluster(), begun.elapsed());
            tell(News::Ready { cluster, path: &path, took, missing });
            supervise(&mut supervisor, requests, ends, stop, tell).await;
            tell(News::Stopping);
        }
        Ok(Started::Interrupted) => {}
        Err(text) => {
            // The error of the start matters more than an error of the stop.
            let _ = supervisor.stop().await;
            return Err(text);
        }
    }
    tokio::select! {
        stopped = supervisor.stop() => stopped,
        () = stop.next() => Err("interrupted again: the members are killed".to_owned()),
    }
}

/// The outcome of the start.
enum Started {
    /// A quorum serves; this many members have ended.
    Ready(usize),
    Interrupted,
}

/// Serves requests and reports ended members until a request to stop.
async fn supervise(
    supervisor: &mut Supervisor,
    mut requests: mpsc::Receiver<Pending>,
    mut ends: mpsc::UnboundedReceiver<Ended>,
    stop: &mut Stop,
    tell: &dyn Fn(News),
) {
    loop {
        tokio::select! {
            () = stop.next() => return,
            Some(ended) = ends.recv() => {
                if let Some(text) = supervisor.report(&ended) {
                    tell(News::Ended(text));
                }
            }
            Some(Pending { request, answer }) = requests.recv() => {
                let done = tokio::select! {
                    done = supervisor.execute(&request) => done,
                    () = stop.next() => return,
                };
                if done.ok {
                    tell(News::Done(done.text.clone()));
                }
                // The client may have disconnected.
                let _ = answer.send(done);
            }
        }
    }
}

/// The source of requests to stop a cluster.
#[derive(Debug)]
pub enum Stop {
    /// Signals to this process, see [`Stop::on_signals`].
    Signals([Signal; 3]),
    /// A caller within this process: each change is one request.
    Asked(watch::Receiver<()>),
}

impl Stop {
    /// Listens for SIGINT and SIGTERM, and for SIGHUP unless it is [ignored](crate::signals::ignored).
    ///
    /// # Errors
    /// When the operating system refuses.
    pub fn on_signals() -> std::io::Result<Stop> {
        let ignores_hangup = crate::signals::ignored().contains(&rustix::process::Signal::HUP);
        let (mut interrupt, mut terminate) =
            (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
        if !ignores_hangup {
            return Ok(Stop::Signals([interrupt, terminate, signal(SignalKind::hangup())?]));
        }
        let (ask, asked) = watch::channel(());
        tokio::spawn(async move {
            while tokio::select! { it = interrupt.recv() => it, it = terminate.recv() => it }
                .is_some()
            {
                ask.send_replace(());
            }
        });
        Ok(Stop::Asked(asked))
    }

    async fn next(&mut self) {
        match self {
            Stop::Signals([interrupt, terminate, hangup]) => tokio::select! {
                _ = interrupt.recv() => {}
                _ = terminate.recv() => {}
                _ = hangup.recv() => {}
            },
            Stop::Asked(asked) => {
                // When the sender is gone, no further request can come.
                if asked.changed().await.is_err() {
                    std::future::pending::<()>().await;
                }
            }
        }
    }
}

/// Binds all ports of a cluster to check that they are free.
fn reserve(cluster: &ClusterFile) -> Result<Vec<TcpListener>, String> {
    let mut held = Vec::new();
    for member in &cluster.members {
        let urls = [(&member.client_url, "clients"), (&member.peer_url, "peers")];
        let redis = member.redis.iter().map(|url| (url, "Redis clients"));
        let consul = member.consul.iter().map(|url| (url, "Consul clients"));
        let dns = member.dns.iter().map(|address| (address, "DNS clients"));
        for (url, purpose) in urls.into_iter().chain(redis).chain(consul).chain(dns) {
            let port =
                url.rsplit(':').next().and_then(|port| port.parse().ok()).expect("our own URL");
            held.push(TcpListener::bind((Ipv4Addr::LOCALHOST, port)).map_err(|error| {
                let reason = match error.kind() {
                    ErrorKind::AddrInUse => "is taken by another process".to_owned(),
                    _ => format!("cannot be used ({error})"),
                };
                // An existing cluster cannot change its addresses.
                let other_ports = match cluster.cluster_id {
                    Some(_) => "--base-port and another --data-dir",
                    None => "--base-port",
                };
                format!(
                    "port {port}, for the {purpose} of {}, {reason}: free it, or choose other ports with {other_ports}",
                    member.name
                )
            })?);
        }
    }
    Ok(held)
}

/// The program that members run: the one that `QUORATE_NODE_BINARY` names, else this one.
fn program() -> std::io::Result<PathBuf> {
    match std::env::var_os("QUORATE_NODE_BINARY") {
        Some(path) if !path.is_empty() => Ok(path.into()),
        Some(_) | None => std::env::current_exe(),
    }
}
