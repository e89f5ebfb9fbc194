//! `xtask bench`: all benchmarks of whole members. Each has its module.
//!
//! `xtask bench etcd` compares the performance of Quorate and a real etcd in one run.
//!
//! Figures measured on different days also compare the state of the machine on those days. So both systems run here at
//! the same time, on the same disk, and are measured alternately: each line of the report is measured A B A B, and the
//! medians over the rounds are compared. The absolute rates depend on the machine; the ratios compare the systems.
//!
//! What makes the comparison fair:
//! * Both systems have three members, connected over loopback, with data directories on one file system, the same
//!   heartbeat and election timeouts, and synced writes. Every line starts with new clusters and the same preloaded
//!   keys.
//! * Only one cluster is under load at a time. The processor time is read from `/proc` for its processes alone, so the
//!   idle cluster does not count.
//! * The load generator runs on the same cores. Its own processor time per operation is printed, and the `null` lines
//!   show the limit: a server that answers at once and does nothing.
//! * A system that acknowledges writes before they are on disk would win every write line. So before these are
//!   measured, each system must show, under strace, a sync on a quorum of members for each single write
//!   ([`durability`]). After each put line, all three members are killed with SIGKILL during the load and restarted,
//!   and every acknowledged write must exist.
//!
//! Limits: the disk itself is not made to fail (after a SIGKILL the page cache still exists; the sync count covers that
//! case). Syncs through io_uring are invisible to strace and would count as missing.

mod access;
mod binaries;
mod calls;
mod cluster;
mod cometbft;
mod connection;
mod consul;
mod cpu;
mod dataset;
mod discovery;
mod durability;
mod failure;
mod gateway;
mod gateway_faults;
mod ids;
mod ledger;
mod lines;
mod load;
mod members;
mod null_server;
mod profile;
mod progress;
mod redis;
mod report;
mod run;
mod server;
mod streams;
mod syncs;
mod tables;
mod testbed;
mod writes;

use std::error::Error;
use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use members::{Effort, block_on};

/// The options of `xtask bench`.
#[derive(Args)]
pub struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Measure Quorate against a real etcd.
    Etcd(Box<EtcdArguments>),
    /// Measure the port for Redis clients against Debian's redis-server.
    Redis(redis::RedisArguments),
    /// Measure appends to event streams against UmaDB and NATS JetStream.
    Streams(streams::StreamsArguments),
    /// Measure the gateway against HAProxy, Traefik, Caddy and the cache of nginx.
    Gateway(gateway::GatewayArguments),
    /// Measure a ledger against CometBFT.
    Ledger(ledger::LedgerArguments),
    /// Measure ids against Hazelcast.
    Ids {
        #[command(flatten)]
        effort: Effort,
        /// From `mvn dependency:copy -Dartifact=com.hazelcast:hazelcast:5.7.0 -DoutputDirectory=.`
        #[arg(long)]
        hazelcast_jar: PathBuf,
    },
    /// Measure shards and many keyspaces against one group.
    Groups(Effort),
    /// Measure serial keys against a strong keyspace.
    Serial(Effort),
    /// Measure what each kind of keyspace and each level costs one client.
    Levels {
        #[command(flatten)]
        effort: Effort,
        /// Measure this running cluster, in new keyspaces `costs-*` that are deleted afterwards.
        #[arg(long, value_delimiter = ',')]
        endpoints: Vec<String>,
    },
    /// Measure requests among a million keys against those among 100,000.
    Sizes(Effort),
    /// Measure one member on two cores against one.
    Cores(Effort),
    /// Measure writes during a backup against writes without one.
    Backup {
        #[command(flatten)]
        effort: Effort,
        /// The kind of keyspace.
        #[arg(long, default_value = "strong", value_parser = ["strong", "sharded", "eventual", "causal"])]
        kind: String,
    },
    /// Measure DNS answers, health checks and waiting clients; needs dnsperf.
    Discovery(Effort),
    /// Measure 10,000 blocking queries of Consul's clients; needs `ulimit -n 20000`.
    Consul(Effort),
    /// Answer every call of the key-value service with an empty message (the `null` lines start this themselves).
    #[command(hide = true)]
    NullServer,
    /// An instance behind the gateway (`bench gateway` starts this itself).
    #[command(hide = true)]
    Instance {
        port: u16,
        /// The time for each answer.
        millis: u64,
    },
}

/// One of the two compared systems.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Debug)]
pub enum Side {
    /// The reference.
    Etcd,
    /// This project.
    Quorate,
}

/// Options of `xtask bench etcd`.
#[derive(Args)]
pub struct EtcdArguments {
    /// Lines to measure, separated by commas; all of them without this flag.
    #[arg(long, value_delimiter = ',')]
    lines: Vec<String>,
    /// Seconds of measured load per round.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=600))]
    seconds: u64,
    /// Rounds per line; the report shows the medians.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=99))]
    rounds: u32,
    /// Measure one system alone.
    #[arg(long)]
    only: Option<Side>,
    /// Also write everything measured to this file.
    #[arg(long)]
    json: Option<PathBuf>,
    /// One round of two seconds, a tenth of the preloaded keys, five leader kills: to see that everything works.
    #[arg(long)]
    quick: bool,
    /// The etcd to compare with; without it one is built, downloaded or found.
    #[arg(long, env = "QUORATE_ETCD_BIN")]
    etcd_bin: Option<PathBuf>,
    /// The quorate to measure [default: target/dist/quorate].
    #[arg(long, env = "QUORATE_BIN")]
    quorate_bin: Option<PathBuf>,
    /// Directory for the data of both systems, on a real disk [default: bench-data in the target directory].
    #[arg(long)]
    data_dir: Option<PathBuf>,
    /// Take a sampling profile of the members per line (in a window that does not count) into this directory, with
    /// perf.
    #[arg(long)]
    profile: Option<PathBuf>,
    /// Self-check: start with sync switched off, and succeed only if the bench rejects that.
    #[arg(long)]
    expect_reject: bool,
    /// Clients and members speak TLS, members show certificates, and calls carry a user's token; without the null and
    /// failover lines.
    #[arg(long)]
    secure: bool,
    /// List the lines and their targets.
    #[arg(long)]
    list: bool,
}

/// Runs the benchmark. An error is one line with the attempted action and its result.
pub fn run(arguments: &Arguments) -> Result<(), Box<dyn Error>> {
    match &arguments.command {
        Command::Etcd(arguments) => run::run(arguments)?,
        Command::Redis(arguments) => redis::run(arguments)?,
        Command::Streams(arguments) => streams::run(arguments)?,
        Command::Gateway(arguments) => gateway::run(arguments)?,
        Command::Ledger(arguments) => ledger::run(arguments)?,
        Command::Ids { effort, hazelcast_jar } => block_on(ids::run(effort, hazelcast_jar))?,
        Command::Groups(effort) => block_on(tables::groups(effort))?,
        Command::Serial(effort) => block_on(tables::serial(effort))?,
        Command::Levels { effort, endpoints } => block_on(tables::levels(effort, endpoints))?,
        Command::Sizes(effort) => block_on(tables::sizes(effort))?,
        Command::Cores(effort) => block_on(tables::cores(effort))?,
        Command::Backup { effort, kind } => block_on(tables::backup(effort, kind))?,
        Command::Discovery(effort) => {
            block_on(async { discovery::run(effort).await.map_err(failure::wrong) })?
        }
        Command::Consul(effort) => consul::run(effort)?,
        Command::Instance { port, millis } => gateway_faults::instance(*port, *millis)?,
        Command::NullServer => null_server::serve()?,
    }
    Ok(())
}
