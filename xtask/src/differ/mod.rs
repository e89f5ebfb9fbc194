//! `xtask differ`: sends the same random requests to a real etcd and to Quorate, and compares the responses.
//!
//! The contract tests cover the behaviour that clients are known to rely on. This command finds unexpected differences.
//! Random requests, valid and invalid, go to both servers at the same time, and the responses are compared field by
//! field, including error codes and texts. etcd defines the correct response; there is no model of it here that could
//! contain our own mistakes.
//!
//! * **Episodes.** A run consists of episodes. Each begins with an empty store on both servers: all leases revoked, all
//!   keys deleted, everything compacted. Revisions are counted from there ([`op::BASE`]), so an episode does not depend
//!   on earlier ones and can be replayed alone.
//! * **Users.** In some episodes authentication is enabled. Four users with changing roles send requests with their
//!   tokens, and some requests have no token or an invalid one.
//! * **Masks.** Values that must differ are replaced: cluster ids and terms by zero; member ids by names, and the
//!   addresses of the answering member; revisions by their distance from the beginning of the episode; the ids of
//!   leases that a server chose by the number of the request; the remaining seconds of a lease by the granted ones, if
//!   they are close; tokens. Unordered lists are sorted: the keys of a lease, members, alarms. Of a member's status
//!   only the leader, the learner flag and the errors are compared. Nothing else is masked.
//! * **Watches** are compared event by event for each watcher. How events are grouped into responses is up to the
//!   server. In some episodes both servers get time to send all events before the next request. Then the revision in
//!   the header of a response with events has only one correct value and is compared; otherwise it must not be lower
//!   than that of an event. Before a compaction or a cancel both servers get time to send events, since their order is
//!   a race in etcd. A change of users or roles ends all streams here, because our server ends the streams of watchers
//!   that lose their permission, and etcd's continue.
//! * **Waiting.** A lock, a candidate and an observer may have to wait. When both servers have added the request to the
//!   wait queue and send nothing for a while, the request is cancelled, and both must remove it from the queue.
//! * **Shrinking.** A difference is replayed with fewer and simpler requests until nothing can be removed, and printed
//!   as lines similar to etcdctl commands.
//!
//! Intended differences are documented in `docs/reference/etcd-differences.md`. Some of them are ignored when responses
//! are compared ([`play`]: the caller is checked first, and the key of a waiting request under authentication). The
//! generator avoids the others: keys beyond 32,000 bytes, a put and a delete of one key in sibling transactions and
//! puts into a deleted tail ([`siblings`]), unknown relations of a comparison and empty ranges with users
//! ([`generate`]), ties in sorts of more keys than Go's sort keeps stable, and permissions of one role that begin with
//! the same key ([`users`]).

mod access;
mod counts;
mod etcdctl;
mod execute;
mod generate;
mod op;
mod play;
mod server;
mod shrink;
mod siblings;
mod translate;
mod users;
mod watch;

use std::error::Error;
use std::path::PathBuf;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use clap::Args;
use quorate_base::Dice;

use self::play::{Difference, Pair};
use self::server::Server;

/// The number of differences after which a run ends. Most of them have the same cause.
const ENOUGH: usize = 5;

/// The options of `xtask differ`.
#[derive(Args)]
pub struct Arguments {
    /// The etcd to compare with. Without one, nothing is compared; a message says so, and the command succeeds.
    #[arg(long, env = "QUORATE_ETCD_BIN")]
    etcd_bin: Option<PathBuf>,
    /// The quorate to compare.
    #[arg(long, env = "QUORATE_BIN", default_value = "target/debug/quorate")]
    quorate_bin: PathBuf,
    /// Seeds to run, separated by commas; without one, a random seed, which is printed.
    #[arg(long, value_delimiter = ',')]
    seed: Vec<u64>,
    /// Requests for each seed.
    #[arg(long, default_value_t = 10_000)]
    requests: usize,
    /// Where the servers keep their data, below a directory of their own [default: the system's temporary directory].
    #[arg(long)]
    data_dir: Option<PathBuf>,
    /// Print every request before it is sent.
    #[arg(long)]
    trace: bool,
}

/// Compares the servers. Fails if a response differs.
pub fn run(arguments: &Arguments) -> Result<(), Box<dyn Error>> {
    let Some(etcd) = &arguments.etcd_bin else {
        return Err("no etcd to compare with: name one in QUORATE_ETCD_BIN or --etcd-bin; tests/foreign/build-etcd.sh builds it".into());
    };
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
    runtime.block_on(compare(arguments, etcd))
}

async fn compare(arguments: &Arguments, etcd: &std::path::Path) -> Result<(), Box<dyn Error>> {
    let parent = arguments.data_dir.clone().unwrap_or_else(std::env::temp_dir);
    let directory = tempfile::Builder::new().prefix("differ-").tempdir_in(parent)?;
    let (etcd, quorate) = tokio::try_join!(
        Server::start(etcd, "etcd", directory.path()),
        Server::start(&arguments.quorate_bin, "quorate", directory.path()),
    )?;
    println!("etcd {} and quorate {}", etcd.version, quorate.version);
    let generation = generate::Limits { minor: etcd.minor() };
    let mut pair = Pair::new(etcd, quorate, arguments.trace);
    let mut seeds = arguments.seed.clone();
    if seeds.is_empty() {
        let now = SystemTime::now().duration_since(UNIX_EPOCH)?;
        seeds.push(u64::try_from(now.as_nanos() & 0xffff_ffff)?);
    }
    let mut found: Vec<String> = Vec::new();
    for seed in seeds {
        let began = Instant::now();
        println!("seed {seed}: {} requests", arguments.requests);
        let (sent, refused) =
            one_seed(&mut pair, generation, seed, arguments.requests, &mut found).await?;
        let seconds = began.elapsed().as_secs_f64();
        println!("seed {seed}: {sent} sent, {refused} of them refused by etcd, {seconds:.0} s");
        if found.len() >= ENOUGH {
            break;
        }
    }
    print!("{}", pair.counts);
    if found.is_empty() {
        println!("no difference");
        return Ok(());
    }
    Err(format!(
        "{} differences; each is fixed, or stands in docs/reference/etcd-differences.md",
        found.len()
    )
    .into())
}

/// Plays the episodes of a seed. Returns how many requests were sent and how many of them etcd refused.
async fn one_seed(
    pair: &mut Pair,
    limits: generate::Limits,
    seed: u64,
    requests: usize,
    found: &mut Vec<String>,
) -> Result<(usize, usize), Box<dyn Error>> {
    let mut dice = Dice::new(seed);
    let (mut sent, mut refused) = (0, 0);
    while sent < requests && found.len() < ENOUGH {
        let length = [50, 200, 500, 1500][dice.below(4) as usize].min(requests - sent);
        let mut dice = dice.fork(sent as u64);
        let style = generate::Style::draw(&mut dice);
        let mut source = generate::Source::new(dice, limits, style);
        let outcome = pair.episode(length, style.lockstep, &mut source).await?;
        sent += outcome.sent;
        refused += outcome.refused;
        let Some(difference) = outcome.difference else { continue };
        let difference = shrink::smallest(pair, difference).await?;
        let story = describe(&difference);
        if !found.contains(&story) {
            println!("\nseed {seed}: a difference\n{story}");
            found.push(story);
        }
    }
    Ok((sent, refused))
}

/// Formats a difference with the requests that reproduce it.
fn describe(difference: &Difference) -> String {
    let mut story = String::new();
    for op in &difference.ops {
        story.push_str(&etcdctl::command(op));
        story.push('\n');
    }
    story.push_str(&play::compare_texts(&difference.etcd, &difference.quorate));
    story
}
