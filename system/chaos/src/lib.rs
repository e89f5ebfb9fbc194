//! Injects faults into a running cluster under load, and checks what its clients observed: the library behind
//! `quorate chaos`.
//!
//! ```text
//! clients   journal ──┐                 ┌─▶ judges ─▶ verdict, exit code
//! watchers  told   ───┼─▶ history ──────┤
//! nemesis   struck ───┤   on disk       └─▶ page
//! changer   changed ──┘
//! ```
//!
//! The cluster is a local one of the crate `quorate-local`: a new one, or one that already runs. The faults are those
//! of `quorate node` and the membership changes those of `quorate member`. The clients use the public API, and the
//! judges use no internal data of the members. Both are those of `quorate-workloads`, which also run in the simulator.

#![deny(missing_docs)]

pub mod cap;
mod changer;
mod course;
mod crew;
mod fault;
mod nemesis;
mod page;
mod report;

use std::path::{Path, PathBuf};
use std::time::Duration;

use quorate_local::control;
use quorate_local::directory::{ClusterFile, MemberEntry};
use quorate_local::within::Within;
use quorate_workloads::{Member, client, journal, verdict};

pub use fault::Fault;
pub use nemesis::HarshFault;
pub use report::Report;

/// The number of places for members in a cluster whose membership changes.
const PLACES: u16 = 5;

/// A test: the cluster, its load and its faults.
#[derive(Clone, Debug)]
pub struct Options {
    /// The cluster to break.
    pub cluster: Cluster,
    /// The keyspaces that the clients use.
    pub kind: Kind,
    /// How long faults go on.
    pub lasting: Duration,
    /// Chooses the order of faults and of operations; `None` for the clock.
    pub seed: Option<u64>,
    /// The faults to choose from.
    pub faults: Vec<Fault>,
    /// Whether the membership stays as it is.
    pub keep_members: bool,
    /// The number of clients, at least 1.
    pub clients: u16,
    /// The number of operations a second that all clients together try to make, at least 1.
    pub rate: u32,
    /// The directory for the page and the histories.
    pub out: PathBuf,
}

/// More options of a test. [`Options`] gets no new fields.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Extensions {
    /// The first port of a new cluster; `None` for free ones.
    pub base_port: Option<u16>,
    /// More faults to choose from.
    pub faults: Vec<HarshFault>,
    /// Test a ledger in place of [`Options::kind`], in a new cluster of which as many members lie as it tolerates.
    pub ledger: bool,
}

impl Extensions {
    /// The names of the members that lie.
    fn liars(&self, options: &Options) -> Vec<String> {
        match options.cluster {
            Cluster::New { nodes, .. } if self.ledger => {
                quorate_workloads::liars(nodes.into(), options.seed.unwrap_or(0))
            }
            _ => Vec::new(),
        }
    }
}

/// The keyspaces of a test. All kinds but the first need a new cluster, whose membership stays as it is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// The default keyspace, through etcd's API.
    Strong,
    /// Two eventual keyspaces, through the members' Redis ports.
    Eventual,
    /// Two causal keyspaces and a strong one, in sessions that hop between the members.
    Causal,
    /// A strong keyspace that begins with this number of shards, in transactions over several shards.
    Sharded(u32),
}

/// The cluster to break.
#[derive(Clone, Debug)]
pub enum Cluster {
    /// A new cluster, which ends with the test.
    New {
        /// The number of members.
        nodes: u16,
        /// The directory of its data, which stays there; `None` for a directory in [`Options::out`] that is deleted
        /// when every promise was kept.
        data_dir: Option<PathBuf>,
        /// Additional flags of `quorate serve` for every member.
        flags: Vec<String>,
    },
    /// The cluster that `quorate up` runs in this directory. Its membership stays as it is.
    Running(PathBuf),
}

/// An event of a test, reported to the caller of [`run`].
#[derive(Debug)]
pub enum News<'a> {
    /// Something that belongs in the record: a fault or a membership change, with its time.
    Event(&'a str),
    /// The current state of the test, which replaces the last one.
    Progress(String),
    /// The verdict. A new cluster is stopped afterwards.
    Judged(&'a Report),
}

/// Runs a test, and returns [`Report::code`]. Blocks. The first Ctrl-C ends the faults, the second one ends the
/// process.
///
/// The calling program must be `quorate`: it also runs as the members, and as `quorate member replace`.
///
/// # Errors
/// One sentence: the test cannot begin, or its results cannot be written.
pub fn run(options: &Options, tell: &dyn Fn(News)) -> Result<u8, String> {
    run_with(options, &Extensions::default(), tell)
}

/// Like [`run`], with more options.
///
/// # Errors
/// Those of [`run`].
pub fn run_with(options: &Options, more: &Extensions, tell: &dyn Fn(News)) -> Result<u8, String> {
    let may_forget = matches!(options.kind, Kind::Eventual | Kind::Causal)
        && matches!(options.cluster, Cluster::New { nodes: 3.., .. });
    if more.faults.contains(&HarshFault::OlderCopy) && !may_forget {
        return Err("older-copy needs other replicas, and consensus does not survive it: use --kind eventual or causal, with 3 or more members".to_owned());
    }
    let now = std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
    let mut options = Options { seed: options.seed.or(Some(now)), ..options.clone() };
    let liars = more.liars(&options).join(",");
    match &mut options.cluster {
        Cluster::New { flags, .. } if !liars.is_empty() => {
            flags.push(format!("--chaos-liars={liars}"));
            options.keep_members = true;
            tell(News::Event(&format!("{liars} will lie")));
        }
        _ if more.ledger => {
            return Err("a ledger is tested in a new cluster of 4 or more members".to_owned());
        }
        _ => {}
    }
    let (runtime, options) = (prepare(&options)?, &options);
    let subject = Subject::open(options, more)?;
    let report = runtime.block_on(course::run(options, more, &subject, tell));
    let report = match report {
        Ok(report) => report,
        Err(why) => {
            // The error of the run matters more than an error of the stop.
            let _ = subject.close(options, 2);
            return Err(why);
        }
    };
    tell(News::Judged(&report));
    let code = report.code();
    subject.close(options, code)?;
    Ok(code)
}

/// Runs the experiment of [`cap`] in a new cluster of three members. Of the options, only the cluster and the directory
/// matter. Blocks. The calling program must be `quorate`.
///
/// # Errors
/// One sentence: the cluster cannot be started, or it does not serve.
pub fn explain_cap(options: &Options, tell: &dyn Fn(News)) -> Result<Vec<cap::Row>, String> {
    explain_cap_with(options, &Extensions::default(), tell)
}

/// Like [`explain_cap`], with the first port of `more`.
///
/// # Errors
/// Those of [`explain_cap`].
pub fn explain_cap_with(
    options: &Options,
    more: &Extensions,
    tell: &dyn Fn(News),
) -> Result<Vec<cap::Row>, String> {
    if !matches!(options.cluster, Cluster::New { nodes: 3, .. }) {
        return Err("the experiment needs a new cluster of three members".to_owned());
    }
    let is_new = !options.out.exists();
    let runtime = prepare(options)?;
    let subject = Subject::open(options, more)?;
    let rows = runtime.block_on(cap::measure(&subject, tell));
    let is_fine = rows.as_ref().is_ok_and(|rows| rows.iter().all(cap::Row::agrees));
    let closed = subject.close(options, u8::from(!is_fine));
    if is_new {
        // The directory stays if the members' data is still in it.
        let _ = std::fs::remove_dir(&options.out);
    }
    rows.and_then(|rows| closed.map(|()| rows))
}

/// Creates the directory for the results, and the runtime of the clients.
fn prepare(options: &Options) -> Result<tokio::runtime::Runtime, String> {
    let out = &options.out;
    std::fs::create_dir_all(out).map_err(|error| format!("{}: {error}", out.display()))?;
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    builder.worker_threads(2).enable_all().build().map_err(|error| error.to_string())
}

/// The cluster under test.
enum Subject {
    Own { within: Within, directory: PathBuf },
    Running { cluster: ClusterFile, directory: PathBuf },
}

impl Subject {
    fn open(options: &Options, more: &Extensions) -> Result<Subject, String> {
        match &options.cluster {
            Cluster::Running(_) if options.kind != Kind::Strong => {
                Err("eventual, causal and sharded keyspaces are tested in a new cluster".to_owned())
            }
            Cluster::Running(directory) => {
                let (cluster, directory) = (control::running(directory)?, directory.clone());
                Ok(Subject::Running { cluster, directory })
            }
            Cluster::New { nodes, data_dir, flags } => {
                let directory = data_dir.clone().unwrap_or_else(|| options.out.join("data"));
                let (is_eventual, mut flags) = (options.kind == Kind::Eventual, flags.clone());
                let is_fixed = *nodes == 1 || more.ledger || options.kind != Kind::Strong;
                let spares = if is_fixed { 0 } else { PLACES.saturating_sub(*nodes) };
                flags.extend(is_eventual.then(|| quorate_workloads::REDIS_DATABASES.to_owned()));
                let within = Within::start_on(
                    more.base_port,
                    &directory,
                    (*nodes, spares),
                    is_eventual,
                    &flags,
                )?;
                Ok(Subject::Own { within, directory })
            }
        }
    }

    fn members(&self) -> &[MemberEntry] {
        match self {
            Subject::Own { within, .. } => &within.cluster.members,
            Subject::Running { cluster, .. } => &cluster.members,
        }
    }

    /// The members, as the workloads know them.
    fn addresses(&self) -> Vec<Member> {
        let addresses = |entry: &MemberEntry| {
            let mut member = Member::new(&entry.name, &entry.client_url);
            (member.redis, member.is_spare) = (entry.redis.clone(), entry.spare);
            member
        };
        self.members().iter().map(addresses).collect()
    }

    fn directory(&self) -> &Path {
        let (Subject::Own { directory, .. } | Subject::Running { directory, .. }) = self;
        directory
    }

    /// One sentence for each member that ended unexpectedly.
    fn ended(&self) -> Vec<String> {
        match self {
            Subject::Own { within, .. } => within.ended(),
            Subject::Running { .. } => vec![],
        }
    }

    /// Stops a cluster that this test started. Its data is kept only after a finding or in a given directory.
    fn close(self, options: &Options, code: u8) -> Result<(), String> {
        let Subject::Own { within, directory } = self else { return Ok(()) };
        within.stop()?;
        if code == 0 && matches!(options.cluster, Cluster::New { data_dir: None, .. }) {
            std::fs::remove_dir_all(&directory)
                .map_err(|error| format!("{}: {error}", directory.display()))?;
        }
        Ok(())
    }
}
