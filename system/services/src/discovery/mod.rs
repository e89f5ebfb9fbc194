//! The catalogue of services: its index in memory, the health checks that this member runs, the native API and DNS.
//!
//! The rules are in [`quorate_discovery`]. `follow.rs` feeds the index and wakes `waiters.rs`. `checks.rs` runs the checks with
//! `probe.rs`, and `members.rs` keeps the nodes of the members up to date. All of it starts when the catalogue has a key, or a
//! client asks for it.

pub mod api;
mod checks;
mod convert;
pub mod dns;
mod follow;
mod members;
mod probe;
mod waiters;

pub use checks::{admit_checks, heartbeat, register_here};
pub use members::join_catalogue;

use quorate_base::Instant;
use quorate_base::mutant;
use quorate_discovery::{Error, Index, Monitor, Outcome, Policy, Topic};
use quorate_host::Host;
use quorate_host::stats::Counter;
use quorate_member::errors;
use quorate_member::errors::not_applied;
use quorate_member::metrics_page::{Kind, Page};
use quorate_member::service::Service;
use quorate_store::{Caller, Draft};
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, RwLock};
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tonic::Status;
pub use waiters::Subscription;

/// How long a request waits for the index.
const PATIENCE: Duration = Duration::from_secs(5);

/// The options of service discovery and DNS.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DiscoveryOptions {
    /// Where DNS is served, by UDP and TCP.
    pub listen_dns: Vec<SocketAddr>,
    /// The user whose rights DNS has while authentication is on; empty for none.
    pub dns_user: String,
    /// The name of the datacenter, in lower case.
    pub datacenter: String,
    /// The address of this member's node.
    pub node_address: String,
    /// The IP addresses of this member.
    pub own_addresses: Vec<IpAddr>,
    /// The addresses that checks may reach.
    pub check_targets: Policy,
    /// Whether checks may run programs.
    pub command_checks: bool,
    /// How long vanished instances are served when most vanish at once.
    pub protection: Duration,
}

impl Default for DiscoveryOptions {
    /// No DNS, and a node at the loopback address.
    fn default() -> DiscoveryOptions {
        DiscoveryOptions {
            listen_dns: Vec::new(),
            dns_user: String::new(),
            datacenter: "dc1".to_owned(),
            node_address: "127.0.0.1".to_owned(),
            own_addresses: Vec::new(),
            check_targets: Policy::default(),
            command_checks: false,
            protection: Duration::from_secs(30),
        }
    }
}

impl DiscoveryOptions {
    /// True for a text that can be one label of a DNS name.
    pub fn is_label(text: &str) -> bool {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        (1..=63).contains(&text.len()) && text.bytes().all(is_plain)
    }

    /// True for an IP address or a host name.
    pub fn is_address(text: &str) -> bool {
        let host = text.strip_suffix('.').unwrap_or(text);
        text.parse::<IpAddr>().is_ok() || host.len() <= 253 && host.split('.').all(Self::is_label)
    }
}

/// The state that all requests share. Whoever needs both locks takes that of the index first.
pub struct LocalCatalogue {
    options: DiscoveryOptions,
    node: String,
    origin: quorate_env::Instant,
    index: RwLock<Index>,
    monitor: Mutex<Monitor>,
    /// The index has all changes up to this revision; 0 until it is loaded.
    reached: watch::Sender<i64>,
    /// Asks the follower to load the index, or to publish how far it is.
    demand: Notify,
    /// Tells the runner of checks that the monitor has changed.
    checks_changed: Notify,
    /// This member must be a node even if the catalogue is empty.
    is_joining: AtomicBool,
    waiters: Arc<waiters::Waiters>,
    probes: Counter,
    reports: Counter,
    dns: dns::Counters,
}

impl LocalCatalogue {
    /// The state of a member whose index is not loaded yet.
    pub fn new(name: &str, options: &DiscoveryOptions, host: &Host) -> LocalCatalogue {
        let node = members::node_name(name);
        LocalCatalogue {
            options: options.clone(),
            origin: quorate_env::Instant::now(),
            index: RwLock::default(),
            monitor: Mutex::new(Monitor::new(&node, host.member_id())),
            node,
            reached: watch::Sender::new(0),
            demand: Notify::new(),
            checks_changed: Notify::new(),
            is_joining: AtomicBool::new(!options.listen_dns.is_empty()),
            waiters: Arc::default(),
            probes: Counter::default(),
            reports: Counter::default(),
            dns: dns::Counters::default(),
        }
    }

    /// The name of the datacenter.
    pub fn datacenter(&self) -> &str {
        &self.options.datacenter
    }

    /// The name of this member's node.
    pub fn node_name(&self) -> &str {
        &self.node
    }

    /// The address of this member's node.
    pub fn node_address(&self) -> &str {
        &self.options.node_address
    }

    fn now(&self) -> Instant {
        Instant(0) + self.origin.elapsed()
    }

    fn monitor(&self) -> MutexGuard<'_, Monitor> {
        self.monitor.lock().expect("no holder of this lock panics")
    }

    /// Reads the index, which is empty until it is [loaded](LocalCatalogue::loaded). Changes wait meanwhile.
    pub fn read<T>(&self, query: impl FnOnce(&Index) -> T) -> T {
        query(&self.index.read().expect("no holder of this lock panics"))
    }

    /// Waits until the index is loaded. That needs a quorum once after the start, because an older state could have instances
    /// that this member has already stopped serving.
    pub async fn loaded(&self) -> Result<(), Status> {
        self.reach(1).await
    }

    /// Waits until the index has all changes up to a revision that this member has applied.
    pub async fn reach(&self, revision: i64) -> Result<(), Status> {
        let mut reached = self.reached.subscribe();
        if *reached.borrow() < revision {
            self.demand.notify_one();
            let done = tokio::time::timeout(PATIENCE, reached.wait_for(|at| *at >= revision));
            let why = "quorate: this member has not caught up with the catalogue of services: try another";
            done.await.map(drop).map_err(|_| Status::unavailable(why))?;
        }
        Ok(())
    }

    /// Follows the changes of a topic from now on.
    pub fn subscribe(&self, topic: Topic) -> Subscription {
        self.waiters.subscribe(topic)
    }

    /// Waits until the result of a topic has changed after a revision. Cancel-safe.
    pub async fn wait(&self, topic: &Topic, after: i64) {
        let mut subscription = self.subscribe(topic.clone());
        while self.read(|index| index.changed_at(topic)) <= after {
            subscription.changed().await;
        }
    }

    /// The newest result of a check that this member runs. Its output may be newer than the stored one.
    pub fn observed(&self, check: &str) -> Option<Outcome> {
        self.monitor().observed(check).cloned()
    }
}

/// The status for a refused change of the catalogue.
pub fn refused(error: Error) -> Status {
    let text = format!("quorate: {error}");
    match error {
        Error::Invalid(_) => Status::invalid_argument(text),
        Error::NoNode(_) | Error::NoInstance(_) | Error::NoCheck(_) => Status::not_found(text),
        Error::Read(error) => errors::unreadable(error),
    }
}

/// Waits until the index has every change that was acknowledged before this call.
pub async fn sync_catalogue(service: &Service) -> Result<(), Status> {
    if mutant!(SERVICES_1140_STALE_CATALOGUE) {
        return Ok(());
    }
    let revision = service.linearizable().await.map_err(not_applied)?.revision();
    LocalCatalogue::of(service).reach(revision).await.map_err(not_applied)
}

/// Commits a change of the catalogue as [`Service::transact`] does, and waits until the index has it.
pub async fn change_catalogue<T>(
    service: &Service,
    caller: &Caller,
    mut change: impl FnMut(&mut Draft<'_>) -> Result<T, Error>,
) -> Result<(T, i64), Status> {
    let (result, revision) =
        service.transact(caller, |draft| change(draft).map_err(refused)).await?;
    LocalCatalogue::of(service).reach(revision).await?;
    Ok((result, revision))
}

/// The work in the background; never returns.
pub async fn run(service: &Arc<Service>) {
    follow::until_used(service).await;
    let work = async {
        let mut reached = LocalCatalogue::of(service).reached.subscribe();
        let _ = reached.wait_for(|revision| *revision > 0).await.map(drop);
        tokio::join!(checks::run(service), members::run(service))
    };
    tokio::join!(follow::run(service), work);
}

/// Writes the metrics of discovery and DNS, once the catalogue is in use.
pub fn write_metrics(page: &mut Page, shared: &LocalCatalogue) {
    if *shared.reached.borrow() == 0 {
        return;
    }
    let (instances, protected) =
        shared.read(|index| (index.entries().count(), index.protected_services().count()));
    let checks = shared.monitor().count();
    let gauges = [
        ("quorate_discovery_instances", "Service instances in the catalogue.", instances),
        (
            "quorate_discovery_protected_services",
            "Services whose vanished instances are served.",
            protected,
        ),
        ("quorate_discovery_checks", "Health checks that this member runs.", checks),
        (
            "quorate_discovery_waiters",
            "Queries that wait for a change at this member.",
            shared.waiters.count(),
        ),
    ];
    for (name, help, value) in gauges {
        page.single(name, Kind::Gauge, help, value);
    }
    let counters = [
        (
            "quorate_discovery_wakeups_total",
            "Waiting queries that a change has woken.",
            &shared.waiters.wakeups,
        ),
        (
            "quorate_discovery_probes_total",
            "Probes of health checks that this member started.",
            &shared.probes,
        ),
        (
            "quorate_discovery_reports_total",
            "Changes of health that this member proposed.",
            &shared.reports,
        ),
        ("quorate_dns_responses_total", "DNS responses.", &shared.dns.responses),
        (
            "quorate_dns_truncated_total",
            "DNS responses that left out records.",
            &shared.dns.truncated,
        ),
        (
            "quorate_dns_errors_total",
            "DNS responses with an error other than NXDOMAIN.",
            &shared.dns.errors,
        ),
    ];
    for (name, help, counter) in counters {
        page.counter(name, help, counter);
    }
}

impl LocalCatalogue {
    /// The one of this member.
    pub fn of(service: &Service) -> &LocalCatalogue {
        service.member_state(|| unreachable!("it is created with the member"))
    }
}
