//! `xtask bench ledger`: compares a ledger of four replicas with four validators of CometBFT, and measures a large
//! ledger.
//!
//! Quorate's clients wait for a signed checkpoint. Those of CometBFT wait for the block when the latency is measured.
//! For the throughput they only fill the mempools, and a round ends when those are empty.

use super::cluster::lazy_channel;
use super::cometbft::{self, Rpc};
use super::cpu;
use super::failure::{Result, io_failure, wrong};
use super::members::{Members, block_on, median, quantile};
use super::server::Server;
use bytes::Bytes;
use clap::Args;
use quorate_client::ledger::Ledger;
use quorate_client::native::ledger_client::LedgerClient;
use quorate_client::native::{LedgerAppendRequest, LedgerDescribeRequest, LedgerSeen};
use quorate_ledger::{Policy, Reader};
use quorate_storage::engine::{self, Cached, Generations, LsmEngine, RowCache};
use quorate_wire::KEYSPACE_METADATA;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use tokio::time::sleep;
use tonic::transport::Channel;

const ROUND: Duration = Duration::from_secs(3);
const MILLION: u64 = 1_000_000;

/// Options of `xtask bench ledger`.
#[derive(Args)]
pub struct LedgerArguments {
    /// The quorate to measure.
    #[arg(long, env = "QUORATE_BIN", default_value = "target/release/quorate")]
    quorate_bin: PathBuf,
    /// cometbft 1.0; without it, Quorate is measured alone.
    #[arg(long)]
    cometbft_bin: Option<PathBuf>,
    /// Rounds of three seconds for each line; the report shows the medians.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=99))]
    rounds: u32,
    /// The millions of entries in the large ledger; 0 leaves it out.
    #[arg(long, default_value_t = 10)]
    millions: u64,
}

/// Creates a ledger, and returns a client for each member, which prefers that member.
fn create(members: &Members, name: &str) -> Result<Vec<Writer>> {
    let create = format!("keyspace create {name} --kind ledger");
    members.servers[0].until("ledgers", |_| Ok(members.run(&create).is_ok()))?;
    let ledger = |node| members.client(node..node + 4)?.ledger(name).map_err(wrong);
    (0..4).map(|node| ledger(node).map(Writer::Verifying)).collect()
}

/// A client of a ledger.
#[derive(Clone)]
enum Writer {
    /// The Rust client, which verifies each response.
    Verifying(Ledger),
    /// A client of the ledger `small` that only waits for the response with its proof.
    Plain(LedgerClient<Channel>),
}

async fn append(writer: &Writer, count: usize, bytes: usize) -> Result<u64> {
    static SENT: AtomicU64 = AtomicU64::new(0);
    let id = || SENT.fetch_add(1, Ordering::Relaxed);
    let entry = |_| Bytes::from([&id().to_be_bytes(), &[b'x'; 256][8..bytes]].concat());
    let (entries, id) = ((0..count).map(entry).collect(), id().to_string());
    match writer {
        Writer::Verifying(ledger) => drop(ledger.append_once(&id, entries).await.map_err(wrong)?),
        Writer::Plain(client) => {
            let seen = Some(LedgerSeen { epochs: 1, ..LedgerSeen::default() });
            let mut request = tonic::Request::new(LedgerAppendRequest { entries, id, seen });
            request.metadata_mut().insert(KEYSPACE_METADATA, "small".parse().map_err(wrong)?);
            client.clone().append(request).await.map_err(wrong)?;
        }
    }
    Ok(count as u64)
}

/// The median time of the calls in one round, in milliseconds.
async fn latency(mut call: impl AsyncFnMut() -> Result<u64>) -> Result<f64> {
    let (begun, mut times) = (Instant::now(), Vec::new());
    while begun.elapsed() < ROUND {
        let sent = Instant::now();
        call().await?.checked_sub(1).ok_or_else(|| wrong("an entry was not committed"))?;
        times.push(sent.elapsed().as_secs_f64() * 1e3);
    }
    Ok(median(&mut times))
}

/// The entries for each second of the clock, and for each second of the servers' processor time.
async fn rates(servers: &[Server], load: impl Future<Output = Result<u64>>) -> Result<[f64; 2]> {
    let used = || servers.iter().map(|it| cpu::time_of(it.child.id())).sum::<Result<Duration>>();
    let (before, begun) = (used()?, Instant::now());
    let entries = load.await? as f64;
    Ok([begun.elapsed(), used()? - before].map(|time| entries / time.as_secs_f64()))
}

/// Appends from many clients, each while `goes_on` says so.
async fn load(
    ledgers: &[Writer],
    (clients, batch, bytes): (usize, usize, usize),
    goes_on: impl Fn(u64) -> bool + Copy + Send + 'static,
) -> Result<u64> {
    let writers = ledgers.iter().cycle().take(clients).cloned().map(|ledger| async move {
        let mut count = 0;
        while goes_on(count) {
            count += append(&ledger, batch, bytes).await?;
        }
        Ok(count)
    });
    JoinSet::from_iter(writers).join_all().await.into_iter().sum()
}

async fn load_cometbft(validators: &[Server], batch: usize) -> Result<u64> {
    let (begun, ports) = (Instant::now(), validators.iter().map(|it| it.port));
    let writers = ports.clone().cycle().take(16).map(|port| async move {
        let (mut rpc, mut count) = (Rpc::connect(port).await?, 0);
        while begun.elapsed() < ROUND {
            let taken = rpc.send("sync", batch).await?;
            count += taken;
            if taken < batch as u64 {
                sleep(Duration::from_millis(50)).await;
            }
        }
        Ok(count)
    });
    let count = JoinSet::from_iter(writers).join_all().await.into_iter().sum();
    for port in ports {
        while !Rpc::connect(port).await?.is_idle().await? {
            ROUND.checked_sub(begun.elapsed() / 20).ok_or_else(|| wrong("CometBFT is stuck"))?;
            sleep(Duration::from_millis(20)).await;
        }
    }
    count
}

async fn compare(members: &Members, peer: Option<&Path>, rounds: u32) -> Result<()> {
    let (ledgers, mut results) = (create(members, "small")?, [Vec::new(), Vec::new()]);
    let plain = |node| Ok(Writer::Plain(LedgerClient::new(lazy_channel(&members.endpoint(node))?)));
    let plain = (0..4).map(plain).collect::<Result<Vec<_>>>()?;
    for round in 0..rounds as usize {
        let mut ours = vec![latency(async || append(&ledgers[round % 4], 1, 256).await).await?];
        for (writers, clients, batch) in [(&plain, 512, 1), (&plain, 64, 100), (&ledgers, 512, 1)] {
            let begun = Instant::now();
            let load = load(writers, (clients, batch, 256), move |_| begun.elapsed() < ROUND);
            ours.extend(rates(&members.servers, load).await?);
        }
        results[0].push(ours);
        // The members compact what they have written.
        sleep(ROUND).await;
        // Validators poll while they are idle, so they run only for their rounds.
        let Some(peer) = peer else { continue };
        let validators = &cometbft::start(peer, &members.directory().join(format!("peer{round}")))?;
        sleep(ROUND).await;
        let mut rpc = Rpc::connect(validators[round % 4].port).await?;
        let mut theirs = vec![latency(async || rpc.send("commit", 1).await).await?];
        for batch in [1, 100] {
            theirs.extend(rates(validators, load_cometbft(validators, batch)).await?);
        }
        theirs.extend_from_within(1..3);
        results[1].push(theirs);
    }
    println!("{:<44} {:>10} {:>10} {:>7}", "", "Quorate", "CometBFT", "ratio");
    let lines = [
        "milliseconds to commit, one client",
        "entries/s, one in each call",
        "  for each second of processor time",
        "entries/s, 100 in each call",
        "  for each second of processor time",
        "entries/s, one in each call, verified",
        "  for each second of processor time",
    ];
    for (at, line) in lines.into_iter().enumerate() {
        let [ours, theirs] = results.each_ref().map(|rounds| match &rounds[..] {
            [] => f64::NAN,
            rounds => median(&mut Vec::from_iter(rounds.iter().map(|it| it[at]))),
        });
        println!("{line:<44} {ours:>10.1} {theirs:>10.1} {:>7.2}", ours / theirs);
    }
    Ok(())
}

/// Kills the primary while a client appends, and prints the longest time of an append.
async fn kill_primaries(members: &mut Members, rounds: u32) -> Result<()> {
    let (ledgers, mut pauses) = (create(members, "killed")?, Vec::new());
    let client = members.client(0..4)?.keyspace("killed").map_err(wrong)?;
    for round in 0..rounds as usize {
        let described = client.ledger_describe(LedgerDescribeRequest {}).await.map_err(wrong)?;
        let primary = described.replicas.iter().find(|it| it.primary);
        let primary = primary.and_then(|it| it.name[1..].parse::<usize>().ok());
        let primary = primary.ok_or_else(|| wrong("the ledger has no primary"))?;
        let (begun, mut longest) = (Instant::now(), Duration::ZERO);
        while begun.elapsed() < ROUND {
            if begun.elapsed() > ROUND / 3 {
                members.servers[primary].child.kill().map_err(io_failure("kill a member"))?;
            }
            let sent = Instant::now();
            append(&ledgers[round % 4], 1, 256).await?;
            longest = longest.max(sent.elapsed());
        }
        pauses.push(longest);
        members.servers[primary] = members.serve(primary)?;
        sleep(ROUND).await;
    }
    println!("longest append when the primary is killed: {pauses:.2?}");
    Ok(())
}

/// Fills a ledger: a million entries of 256 bytes, and then entries of 32 bytes. It ends the members.
async fn measure_large(mut members: Members, millions: u64) -> Result<()> {
    let (ledgers, mut memory) = (create(&members, "large")?, Vec::new());
    for million in 0..millions {
        let bytes = if million == 0 { 256 } else { 32 };
        load(&ledgers, (8, 1_000, bytes), |count| count < MILLION / 8).await?;
        memory.push(cpu::memory_of(members.servers[0].child.id())?.rss >> 20);
        if million == 0 {
            members.run("ledger export tiles --keyspace large")?;
            let begun = Instant::now();
            members.run("ledger verify tiles --policy tiles/policy")?;
            println!("`ledger verify` of a million entries: {:.2?}", begun.elapsed());
        }
    }
    println!("MiB of a member's memory after each million: {memory:?}");
    let policy =
        String::from_utf8(members.run("ledger policy --keyspace large")?).map_err(wrong)?;
    let policy: Policy = policy.parse().map_err(wrong)?;
    sleep(ROUND).await;
    members.servers.clear();
    let directory = quorate_storage::DataDir::open(members.data(0)).map_err(wrong)?;
    let path = directory.group_state_path(1 << 62 | policy.founding().number() >> 2);
    let generations = Generations::open(&path, engine::Options::small()).map_err(wrong)?;
    let engine = RowCache::new(32 << 20).before(generations.open_current().map_err(wrong)?);
    measure_proofs(&engine, &policy).map_err(wrong)
}

/// Times the proofs of random entries as a member makes them, without the network.
fn measure_proofs(
    engine: &Cached<LsmEngine>,
    policy: &Policy,
) -> std::result::Result<(), quorate_ledger::Error> {
    const PROOFS: usize = 20_000;
    let (newest, mut dice) = (Reader::new(engine).newest()?, quorate_base::Dice::new(1));
    let reader = || Reader::knowing(engine, Some(&newest));
    let size = reader().checkpoint()?.1.size;
    for (what, has_entry) in [("the proof", false), ("the entry and its proof", true)] {
        let mut times = Vec::new();
        for _ in 0..10 * PROOFS {
            let (index, begun) = (dice.below(size), Instant::now());
            match has_entry {
                true => drop(reader().proof(index)?),
                false => drop(reader().inclusion(index..index + 1)?),
            }
            times.push(begun.elapsed().as_secs_f64() * 1e6);
        }
        // The first proofs find the caches empty.
        for (which, start) in [("first", 0), ("last", 9 * PROOFS)] {
            let [usual, slow] = [0.5, 0.99].map(|at| quantile(&mut times[start..][..PROOFS], at));
            println!("{what} among {size}, {which} {PROOFS}: {usual:.0} µs, p99 {slow:.0} µs");
        }
    }
    (0..1_000).try_for_each(|_| policy.check_proof(&reader().proof(dice.below(size))?).map(drop))
}

/// Runs the benchmark, and prints its results.
pub fn run(
    LedgerArguments { quorate_bin, cometbft_bin, rounds, millions }: &LedgerArguments,
) -> Result<()> {
    let mut members = Members::start(quorate_bin, 4, &[], None)?;
    block_on(async {
        compare(&members, cometbft_bin.as_deref(), *rounds).await?;
        kill_primaries(&mut members, *rounds).await?;
        if *millions > 0 { measure_large(members, *millions).await } else { Ok(()) }
    })
}
