//! A workload and its judges for each capability of Quorate.
//!
//! A workload is a set of clients that use the public API and record what they observe. Its judges then decide whether
//! the cluster has kept its promises. The [`Cluster`] injects the faults: `quorate chaos` into real processes, and
//! `quorate-members` into simulated ones. The clients take their clock and their network from `quorate-env`, so they
//! are the same for both.
//!
//! To add a workload, write a file like `registers.rs`, and add it to [`Workload`] and to the worlds of
//! `quorate-members`.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

pub mod client;
pub mod journal;
pub mod verdict;

mod actor;
mod backups;
mod causal;
mod configuration;
mod consul;
mod discovery;
mod eventual;
mod ledger;
mod moves;
mod redis;
mod redis_client;
mod registers;
mod rights;
mod sharded;
mod streams;
mod strong;

pub use ledger::liars;
pub use moves::stall_watchers;
pub use rights::root;
pub use strong::watcher::Lives;

use client::data_at;
use journal::Journal;
use quorate_base::Dice;
use quorate_check::history::History;
use quorate_client::native::{KeyspaceInfo, KeyspaceKind};
use std::io::Write;
use std::ops::Range;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use verdict::Judged;

/// The flag that members need for the workloads that use Redis.
pub const REDIS_DATABASES: &str = "--redis-db=0=one,1=majority,2=strong";

/// How long a [`Probe`] waits for its answer. It gives up before any timeout of a member.
const PROBE_PATIENCE: Duration = Duration::from_secs(2);

/// What the clients do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Workload {
    /// Reads, writes, transactions and watches of etcd's API in the default keyspace.
    Default,
    /// The same in another strong keyspace, beside watchers that stop reading.
    Strong,
    /// The same in a keyspace that moves between members, while others are created and deleted.
    Moves,
    /// Transactions over a changing number of shards, at first this many.
    Shards(u32),
    /// Backups at a cut of three kinds of keyspaces, and a restore.
    Backups,
    /// Counters, sets and strings in eventual keyspaces.
    Eventual,
    /// Registers with compare-and-set on serial keys.
    Serial,
    /// The same in a strong keyspace, where the client repeats writes under their operation ids.
    Registers,
    /// Sessions in causal keyspaces.
    Causal,
    /// Appends, subscriptions and a consumer group.
    Streams,
    /// Registrations, health checks and watches of services.
    Discovery,
    /// Versions of a configuration, and their watchers.
    Configuration,
    /// Counters, transactions and locks of Redis in a strong keyspace.
    Redis,
    /// Sessions and locks of Consul.
    Consul,
    /// Users that gain and lose rights.
    Rights,
    /// Appends and proofs in a ledger, while its keys change. The members of [`liars`] must lie.
    Ledger,
}

/// A member of the cluster under test.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Member {
    /// Its name.
    pub name: String,
    /// The URL for clients.
    pub client_url: String,
    /// The URL for Redis clients.
    pub redis: Option<String>,
    /// The URL of Consul's HTTP API.
    pub consul: Option<String>,
    /// True for a place at which a member may join later.
    pub is_spare: bool,
}

impl Member {
    /// A member that serves neither Redis nor Consul.
    pub fn new(name: &str, client_url: &str) -> Member {
        let (name, client_url) = (name.to_owned(), client_url.to_owned());
        Member { name, client_url, redis: None, consul: None, is_spare: false }
    }
}

/// Work that may fail with a sentence.
pub type Pending<'a, T> = Pin<Box<dyn Future<Output = Result<T, String>> + 'a>>;

/// Asks the member with an index for something that needs a quorum, and changes nothing.
pub type Probe = Box<dyn Fn(usize) -> Pending<'static, ()>>;

/// The keyspaces of a backup, each with its bytes.
pub type Backup = Vec<(KeyspaceInfo, Vec<u8>)>;

/// The cluster under test.
pub trait Cluster {
    /// Injects faults, repairs them, and stops the journal.
    fn inject<'a>(&'a self, journal: &'a Arc<Journal>, probe: Probe) -> Pending<'a, Injected>;

    /// Starts another cluster from a backup, and returns its members.
    fn restore(&self, _backup: Backup) -> Pending<'_, Vec<Member>> {
        Box::pin(async { Err("this cluster cannot be restored".to_owned()) })
    }

    /// The newest key with which the member at an index signs in ledgers, or a new one.
    ///
    /// # Errors
    /// Its data directory cannot be used.
    fn ledger_key(&self, member: usize, is_new: bool)
    -> Result<quorate_ledger::PrivateKey, String>;

    /// Reports progress.
    fn say(&self, _progress: &str) {}
}

/// What the faults were, as far as the judges must know.
#[derive(Default, Debug)]
#[non_exhaustive]
pub struct Injected {
    /// The findings of the cluster's own judges.
    pub judged: Vec<Judged>,
    /// The members after the faults.
    pub present: Vec<Member>,
    /// The members that were cut off and otherwise healthy, with the times by the journal.
    pub isolations: Vec<(String, Range<Duration>)>,
    /// The greatest error of a clock.
    pub clock_error: Duration,
    /// True if a member has started from an older copy of its directory.
    pub has_forgotten: bool,
}

/// One run of a workload.
pub struct Test<'a> {
    /// The number of clients.
    pub clients: u16,
    /// The operations a second that all clients together try to make.
    pub rate: u32,
    /// The directory for the histories.
    pub out: Option<PathBuf>,
    /// The names of the members that lie in ledgers.
    pub liars: Vec<String>,
    cluster: &'a dyn Cluster,
    members: Vec<Member>,
    lives: Arc<Lives>,
    dice: Dice,
}

impl<'a> Test<'a> {
    /// A test with four clients. The cluster notes its restarts in `lives`.
    pub fn new(
        cluster: &'a dyn Cluster,
        members: Vec<Member>,
        lives: Arc<Lives>,
        seed: u64,
    ) -> Self {
        Test {
            clients: 4,
            rate: 40,
            out: None,
            liars: Vec::new(),
            cluster,
            members,
            lives,
            dice: Dice::new(seed),
        }
    }

    /// Prepares the cluster, runs the clients during the faults, and returns the findings of the judges.
    ///
    /// # Errors
    /// One sentence: the cluster did not serve before or after the faults, or a history cannot be written.
    pub fn run(&mut self, workload: Workload) -> Pending<'_, Vec<Judged>> {
        match workload {
            Workload::Default => Box::pin(strong::run(self, "default", async {})),
            Workload::Strong => Box::pin(moves::beside_stalled_watchers(self)),
            Workload::Moves => Box::pin(moves::run(self)),
            Workload::Shards(shards) => Box::pin(sharded::run(self, shards)),
            Workload::Backups => Box::pin(backups::run(self)),
            Workload::Eventual => Box::pin(eventual::run(self)),
            Workload::Serial => Box::pin(registers::run(self, KeyspaceKind::Eventual)),
            Workload::Registers => Box::pin(registers::run(self, KeyspaceKind::Strong)),
            Workload::Causal => Box::pin(causal::run(self)),
            Workload::Streams => Box::pin(streams::run(self)),
            Workload::Discovery => Box::pin(discovery::run(self)),
            Workload::Configuration => Box::pin(configuration::run(self)),
            Workload::Redis => Box::pin(redis::run(self)),
            Workload::Consul => Box::pin(consul::run(self)),
            Workload::Rights => Box::pin(rights::run(self)),
            Workload::Ledger => Box::pin(ledger::run(self)),
        }
    }

    /// The least time between two operations of a client.
    fn pace(&self) -> Duration {
        Duration::from_secs_f64(f64::from(self.clients) / f64::from(self.rate))
    }

    /// The URLs of all members.
    fn urls(&self) -> Vec<String> {
        self.members.iter().map(|member| member.client_url.clone()).collect()
    }

    /// Begins the journal. `revision` is the current one of the keyspace.
    fn journal(&self, revision: i64) -> Result<Arc<Journal>, String> {
        let file = self.out.as_ref().map(|out| out.join("history.jsonl"));
        let journal = Journal::new(file.as_deref(), revision);
        journal
            .map(Arc::new)
            .map_err(|error| format!("{}: {error}", file.unwrap_or_default().display()))
    }

    /// A probe that reads a key.
    fn reads(&self, keyspace: &str) -> Result<Probe, String> {
        let all = self.members.iter().map(|member| data_at(member, keyspace, PROBE_PATIENCE));
        Ok(probe(all.collect::<Result<_, _>>()?, async |data: quorate_client::Data| {
            data.get("ready").await
        }))
    }

    /// Runs the clients until they end by themselves, and the operator while the faults go on.
    async fn inject(
        &self,
        journal: &Arc<Journal>,
        probe: Probe,
        clients: impl Future,
        operator: impl Future<Output = ()>,
    ) -> Result<Injected, String> {
        let faults = async {
            let injected = tokio::select! {
                biased;
                injected = self.cluster.inject(journal, probe) => injected,
                never = async { operator.await; std::future::pending().await } => never,
            };
            journal.stop();
            injected
        };
        tokio::join!(faults, clients).0
    }

    /// Runs a checker of `quorate check`.
    fn check(&self, name: &'static str, model: &str, history: &History) -> Judged {
        self.cluster.say("the checkers work");
        verdict::judge(name, model, history)
    }

    /// Writes a further history.
    fn save(&self, name: &str, history: &History) -> Result<(), String> {
        let Some(path) = self.out.as_ref().map(|out| out.join(format!("{name}.jsonl"))) else {
            return Ok(());
        };
        let write = || {
            let mut file = std::io::BufWriter::new(std::fs::File::create(&path)?);
            history.events.iter().try_for_each(|event| journal::write_event(&mut file, event))?;
            file.flush()
        };
        write().map_err(|error| format!("{}: {error}", path.display()))
    }
}

/// A probe that asks with one client for each member.
fn probe<C: Clone + 'static, T, E: ToString, F: Future<Output = Result<T, E>> + 'static>(
    clients: Vec<C>,
    ask: impl Fn(C) -> F + 'static,
) -> Probe {
    Box::new(move |member| {
        let asking = ask(clients[member].clone());
        Box::pin(async move {
            let answer = tokio::time::timeout(PROBE_PATIENCE, asking).await;
            answer.map_err(|_| "no answer".to_owned())?.map(drop).map_err(|error| error.to_string())
        })
    })
}
