//! Measures lines of calls of the Rust client side by side. [`tables`](super::tables) has the lines.
//!
//! The rounds of all lines alternate. Each client asks one member, and a single client another one in each round. The
//! report has the medians of the rounds, and the latencies of all rounds together. A failed call counts for the
//! latencies and not for the rate.

use super::failure::{Result, io_failure, wrong};
use super::members::{Effort, Members, median, quantile};
use quorate_base::Dice;
use quorate_client::data::Session;
use quorate_client::native::{DataPutRequest, Operation};
use quorate_client::{Data, WriteError};
use quorate_store::ShardMap;
use std::error::Error;
use std::io::Write as _;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

/// The number of shards of a sharded keyspace.
pub const SHARDS: u32 = 8;
const VALUE: [u8; 100] = [b'v'; 100];
const SYNCS: &str = "etcd_disk_wal_fsync_duration_seconds_count";

/// What each client of a line does.
#[derive(Clone, Copy)]
pub enum Call {
    /// A put of one of so many keys.
    Put(u64),
    /// A get of one of so many keys.
    Get(u64),
    /// A get of a key that the session has just put at another member. The latency is that of the get.
    GetAfterPut,
    /// One `Transact` with two puts, whose keys are in the same shard or in different ones.
    Commit { is_in_one_shard: bool },
    /// A `transaction` that reads and writes two of so many keys.
    Swap(u64),
    /// A compare-and-set of the client's own key.
    CompareAndSet,
    /// An addition to one key that all clients share.
    Add,
}

/// A line of a report.
#[derive(Clone, Copy)]
pub struct Line<'a> {
    pub name: &'static str,
    pub members: &'a Members,
    /// The clients are spread over these keyspaces.
    pub keyspaces: &'a [&'a str],
    pub clients: usize,
    pub call: Call,
    /// Sets the level of the calls.
    pub level: fn(Data) -> Data,
    /// So many further clients put meanwhile, and are not measured.
    pub writers: usize,
    /// The report compares this line with the one before it.
    pub is_compared: bool,
}

/// The measurements of a line.
#[derive(Default)]
struct Rounds {
    rates: Vec<f64>,
    /// Microseconds of the members' processor time for each call.
    costs: Vec<f64>,
    /// Syncs of all logs for each call.
    syncs: Vec<f64>,
    milliseconds: Vec<f64>,
}

fn key(number: u64) -> String {
    format!("key/{number:08}")
}

/// Writes the keys with the numbers below `keys`.
pub async fn fill(data: &Data, keys: u64) -> Result<()> {
    const BATCH: u64 = 100;
    let put = |number| DataPutRequest {
        key: key(number).into(),
        value: VALUE.to_vec().into(),
        ..Default::default()
    };
    let loaders = (0..8).map(|loader| {
        let data = data.clone();
        async move {
            for first in (loader * BATCH..keys).step_by(8 * BATCH as usize) {
                let puts = (first..keys.min(first + BATCH)).map(put).map(Operation::from);
                data.batch(puts.collect()).await.map_err(wrong)?;
            }
            Ok(())
        }
    });
    JoinSet::from_iter(loaders).join_all().await.into_iter().collect()
}

/// One client.
struct Caller {
    data: Data,
    /// The same keyspace at the next member.
    elsewhere: Data,
    number: usize,
    dice: Dice,
    /// The value of its own key.
    last: Option<String>,
}

impl Caller {
    /// Makes one call. It sets `begun` anew after work that does not count.
    async fn perform(
        &mut self,
        call: Call,
        begun: &mut Instant,
    ) -> std::result::Result<(), Box<dyn Error + Send + Sync>> {
        let Caller { data, dice, .. } = self;
        match call {
            Call::Put(keys) => drop(data.put(key(dice.below(keys)), VALUE).await?),
            Call::Get(keys) => {
                drop(data.get(key(dice.below(keys))).await?.value.ok_or("a key is missing")?)
            }
            Call::GetAfterPut => {
                let session = Session::new();
                self.elsewhere.clone().in_session(&session).put(key(0), VALUE).await?;
                *begun = Instant::now();
                data.clone().in_session(&session).get(key(0)).await?;
            }
            Call::Commit { is_in_one_shard } => {
                let (map, first) = (ShardMap::of(SHARDS), key(dice.below(100_000)));
                let is_with_first =
                    |key: &String| map.owner(key.as_bytes()) == map.owner(first.as_bytes());
                let fits = |key: &String| *key != first && is_with_first(key) == is_in_one_shard;
                let second = (dice.below(100_000)..).map(key).find(fits).ok_or("no key fits")?;
                let puts = [first, second].map(|key| Operation::put(key, VALUE));
                data.transact(Vec::new(), puts.to_vec()).await?;
            }
            Call::Swap(count) => {
                let from = dice.below(count);
                let keys = [from, (from + dice.between(1, count - 1)) % count].map(key);
                let swap = data.transaction(async |tx| {
                    for (key, value) in keys.iter().rev().zip(tx.get_many(&keys).await?) {
                        tx.put(key, value.unwrap_or("value".into()));
                    }
                    Ok::<_, WriteError>(())
                });
                swap.await?;
            }
            Call::CompareAndSet => {
                let (key, next) = (format!("own/{}", self.number), dice.next_u64().to_string());
                data.compare_and_set(key, self.last.as_deref().map(str::as_bytes), &next).await?;
                self.last = Some(next);
            }
            Call::Add => drop(data.add("shared", 1).await?),
        }
        Ok(())
    }

    /// Calls until a time. Returns the milliseconds of each call, and the errors.
    async fn run(mut self, call: Call, until: Instant) -> (Vec<f64>, Vec<String>) {
        let (mut times, mut errors) = (Vec::new(), Vec::new());
        while times.is_empty() || Instant::now() < until {
            let mut begun = Instant::now();
            errors
                .extend(self.perform(call, &mut begun).await.err().map(|error| error.to_string()));
            times.push(begun.elapsed().as_secs_f64() * 1e3);
        }
        (times, errors)
    }
}

impl Line<'_> {
    /// Connected clients. Each has a number of its own in the whole run.
    async fn callers(&self, count: usize, next: &mut usize) -> Result<Vec<Caller>> {
        let mut callers = Vec::new();
        let nodes = self.members.endpoints.len();
        let clients =
            (0..nodes).map(|node| self.members.client([node])).collect::<Result<Vec<_>>>()?;
        for number in *next..*next + count {
            let keyspace = self.keyspaces[number % self.keyspaces.len()];
            let at = |node: usize| clients[node % nodes].keyspace(keyspace).map_err(wrong);
            let (data, elsewhere) = ((self.level)(at(number)?.data()), at(number + 1)?.data());
            data.get("connect").await.map_err(wrong)?;
            let dice = Dice::new(number as u64);
            callers.push(Caller { data, elsewhere, number, dice, last: None });
        }
        *next += count;
        Ok(callers)
    }

    /// Lets so many clients put until the result is dropped.
    pub async fn start_writers(&self, keys: u64) -> Result<JoinSet<(Vec<f64>, Vec<String>)>> {
        let never = Instant::now() + Duration::from_secs(86_400);
        let writers = Line { level: |data| data, ..*self }.callers(self.writers, &mut 0).await?;
        Ok(writers.into_iter().map(|writer| writer.run(Call::Put(keys), never)).collect())
    }

    async fn measure(&self, length: Duration, next: &mut usize, rounds: &mut Rounds) -> Result<()> {
        let (callers, _writers) =
            (self.callers(self.clients, next).await?, self.start_writers(10_000).await?);
        let (syncs, used) = (self.members.metric(SYNCS)?, self.members.processor_time()?);
        let (begun, mut calls, mut errors) = (Instant::now(), 0, Vec::new());
        let tasks = callers.into_iter().map(|caller| caller.run(self.call, begun + length));
        for (times, failed) in JoinSet::from_iter(tasks).join_all().await {
            calls += times.len() - failed.len();
            rounds.milliseconds.extend(times);
            errors.extend(failed);
        }
        if let Some(first) = errors.first() {
            let failed = format!("{}: {} calls have failed: {first}", self.name, errors.len());
            if calls == 0 {
                return Err(wrong(failed));
            }
            eprintln!("{failed}");
        }
        let calls = calls as f64;
        rounds.rates.push(calls / begun.elapsed().as_secs_f64());
        rounds.costs.push((self.members.processor_time()? - used).as_secs_f64() * 1e6 / calls);
        rounds.syncs.push((self.members.metric(SYNCS)? - syncs) / calls);
        Ok(())
    }
}

/// Measures the lines, and prints their table.
pub async fn report(effort: &Effort, lines: &[Line<'_>]) -> Result<()> {
    let mut results = Vec::from_iter((0..lines.len()).map(|at| (at << 20, Rounds::default())));
    for round in 1..=effort.rounds {
        eprintln!("round {round} of {}", effort.rounds);
        for (line, (next, rounds)) in lines.iter().zip(&mut results) {
            line.measure(Duration::from_secs(effort.seconds), next, rounds).await?;
        }
    }
    println!("{:<44}  calls/s  median ms   p99 ms  µs of members  syncs", "");
    let mut before = (0.0, 0.0);
    for (line, (_, rounds)) in lines.iter().zip(&mut results) {
        let [rate, cost, syncs] =
            [&mut rounds.rates, &mut rounds.costs, &mut rounds.syncs].map(|it| median(it));
        let [usual, slow] = [0.5, 0.99].map(|share| quantile(&mut rounds.milliseconds, share));
        print!("{:<44} {rate:>8.0} {usual:>10.2} {slow:>8.2}", line.name);
        if !line.members.servers.is_empty() {
            print!(" {cost:>14.1} {syncs:>6.2}");
        }
        if line.is_compared {
            print!(
                "  {:.2} times the rate at {:.2} times the cost",
                rate / before.0,
                cost / before.1
            );
        }
        println!();
        before = (rate, cost);
    }
    Ok(())
}

/// Prints the time of a plain write and sync on the disk of the target directory.
pub fn report_disk(members: &Members) -> Result<()> {
    let measure = || {
        let mut file = std::fs::File::create(members.directory().join("synced"))?;
        let mut sync = || {
            let begun = Instant::now();
            file.write_all(&VALUE).and_then(|()| file.sync_data())?;
            Ok(begun.elapsed().as_secs_f64() * 1e3)
        };
        (0..2_000).map(|_| sync()).collect::<std::io::Result<Vec<f64>>>()
    };
    let mut times = measure().map_err(io_failure("sync a file"))?;
    let [usual, slow] = [0.5, 0.99].map(|share| quantile(&mut times, share));
    println!("{:<53} {usual:>10.2} {slow:>8.2}", "write and fdatasync of a file");
    Ok(())
}
