//! Runs a program that uses the Rust client against a simulated cluster of three members, with faults and virtual time. One seed gives one run.
//!
//! ```
//! use quorate_client::typed::{Sequential, Strong};
//! use quorate_client_sim::Simulation;
//!
//! let run = Simulation::without_faults(7).run(async |cluster| {
//!     let shop = cluster.client().open::<Strong>("default").await?;
//!     let stock = shop.replicated::<u32>("stock");
//!     stock.set(&10).await?;
//!
//!     // The client repeats the write, and the cluster applies it once.
//!     cluster.lose_answers_to_writes(1);
//!     assert_eq!(stock.update(|count| count.unwrap_or(0) - 1).await?, 9);
//!
//!     cluster.crash(0);
//!     let count = stock.get_at::<Sequential>().await?;
//!     Ok(format!("{count:?}"))
//! });
//! assert_eq!(run.result?, "sequential(Some(9))");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! [`search`] tries many seeds with random faults; the example `lost_update` finds a bug with it.
//!
//! # What is real
//!
//! | part | in the simulation |
//! |---|---|
//! | the client: types, choice of endpoints, retries, operation ids, sessions, adaptive reads, gRPC messages | the product's code |
//! | Raft, forwarding to the leader, read indices, snapshots, the store with its operation ids, causal replicas, bounds on staleness, session tokens | the product's state machines |
//! | the gRPC service | a short copy for `Get`, `Put`, `Delete`, `Transact`, `Scan` and `NewOperationId` in the strong keyspace `default`, and for the first three in [causal keyspaces](Cluster::create_causal_keyspace). Other calls fail with Unimplemented |
//! | network, disks, clock | models. A crash loses the writes that were not synced, and all members have one clock |
//! | TLS, HTTP/2, users, leases, watches, quotas, shards, eventual keyspaces | absent |
//!
//! # What the program must do
//!
//! The program runs on one thread of tokio, whose clock jumps ahead when all tasks wait. It may use `tokio::spawn`, `tokio::time` and channels. A run repeats
//! only if the program has no other source of chance: no `std::time`, threads, files, sockets, order of a `HashMap`, or `select!` without `biased`.

#![forbid(unsafe_code)]
#![deny(missing_docs)]

mod causal;
mod cluster;
mod service;
mod strong;
mod transport;

pub use cluster::{Cluster, MEMBERS};

use std::error::Error;
use std::ops::Range;
use std::time::Duration;

/// A program that needs more virtual time than this has failed.
pub const TIME_LIMIT: Duration = Duration::from_secs(3_600);

/// What a program returns.
pub type Outcome<T> = Result<T, Box<dyn Error>>;

/// The plan of one run.
#[derive(Clone, Copy, Debug)]
pub struct Simulation {
    seed: u64,
    has_faults: bool,
}

/// A run that has ended.
#[derive(Debug)]
#[non_exhaustive]
pub struct Run<T> {
    /// The seed that repeats the run.
    pub seed: u64,
    /// What the program has returned.
    pub result: Outcome<T>,
    /// A line for each call and each fault, with its virtual time.
    pub trace: Vec<String>,
}

impl Simulation {
    /// A run with random faults: members crash, are cut off from each other or from the clients, and messages and answers are lost.
    pub fn new(seed: u64) -> Simulation {
        Simulation { seed, has_faults: true }
    }

    /// A run with only the faults that the program causes through [`Cluster`]. The seed still chooses all delays.
    pub fn without_faults(seed: u64) -> Simulation {
        Simulation { seed, has_faults: false }
    }

    /// Runs a program, which begins when the cluster has a leader.
    ///
    /// # Panics
    /// When the program panics, or inside another tokio runtime: call it from a plain `#[test]`.
    pub fn run<T>(self, program: impl AsyncFnOnce(Cluster) -> Outcome<T>) -> Run<T> {
        let mut builder = tokio::runtime::Builder::new_current_thread();
        let runtime =
            builder.enable_time().start_paused(true).build().expect("it needs no resources");
        let _names_the_seed = SeedOfPanic(self.seed);
        runtime.block_on(async {
            let (sender, jobs) = tokio::sync::mpsc::unbounded_channel();
            let cluster = Cluster::start(self.seed, self.has_faults, sender).await;
            let result = tokio::select! {
                biased;
                () = causal::run(cluster.clone(), jobs) => unreachable!("the cluster keeps the sender"),
                result = tokio::time::timeout(TIME_LIMIT, program(cluster.clone())) => result,
            };
            let late = |_| Err(format!("the program has not ended after {TIME_LIMIT:?}").into());
            let trace = std::mem::take(&mut cluster.lock().trace);
            Run { seed: self.seed, result: result.unwrap_or_else(late), trace }
        })
    }
}

/// Runs a program with random faults for each seed, and returns the first run that fails.
pub fn search<T>(
    seeds: Range<u64>,
    program: impl AsyncFn(Cluster) -> Outcome<T>,
) -> Option<Run<T>> {
    seeds.map(|seed| Simulation::new(seed).run(&program)).find(|run| run.result.is_err())
}

/// Prints the seed when an assertion of the program fails.
struct SeedOfPanic(u64);

impl Drop for SeedOfPanic {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("the simulation with seed {} has panicked", self.0);
        }
    }
}
