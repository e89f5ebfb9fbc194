//! Measures what shards cost, in one run against a running cluster.
//!
//! ```text
//! quorate up &
//! cargo run --release -p quorate-client --example shard_costs -- 127.0.0.1:2379 127.0.0.1:2389 127.0.0.1:2399
//! ```
//!
//! Each client asks one of the members, and a single client changes its member with each round. The rounds of all lines alternate. The table has the median
//! rate of the rounds, and the latencies of all rounds together. A failed operation counts for the latencies and not for the rate, and each round reports its failures.
//! A number before the endpoints is the length of a round in milliseconds.

use std::error::Error;
use std::time::{Duration, Instant};

use quorate_base::Dice;
use quorate_client::native::{
    KeyspaceCreateRequest, KeyspaceDeleteRequest, KeyspaceSettings, Operation,
};
use quorate_client::{Client, Data, WriteError};
use quorate_store::ShardMap;

const ROUNDS: usize = 6;
const SHARDS: u32 = 8;
const PLAIN: &str = "bench-plain";
const SHARDED: &str = "bench-sharded";
const HOT_KEYS: u64 = 10;

#[derive(Clone, Copy)]
enum Work {
    /// One `Transact` with two puts, whose keys are in the same shard or in different ones.
    Commit { is_in_one_shard: bool },
    /// A put of a random key.
    Put,
    /// A `transaction` that reads and writes two of the hot keys.
    Transfer,
}

/// The name, the keyspace, the number of clients and their work. Each line at an odd index is compared with the line before it.
const LINES: [(&str, &str, usize, Work); 6] = [
    ("commit in one shard, 1 client", SHARDED, 1, Work::Commit { is_in_one_shard: true }),
    ("commit over two shards, 1 client", SHARDED, 1, Work::Commit { is_in_one_shard: false }),
    ("puts without shards, 64 clients", PLAIN, 64, Work::Put),
    ("puts over 8 shards, 64 clients", SHARDED, 64, Work::Put),
    ("10 keys without shards, 64 clients", PLAIN, 64, Work::Transfer),
    ("10 keys over 8 shards, 64 clients", SHARDED, 64, Work::Transfer),
];

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut arguments = std::env::args().skip(1).peekable();
    let length = arguments.next_if(|first| first.parse::<u64>().is_ok());
    let length = Duration::from_millis(length.map_or(Ok(2_000), |it| it.parse())?);
    let mut endpoints: Vec<String> = arguments.collect();
    let first = endpoints.first().ok_or("usage: shard_costs [MILLISECONDS] HOST:PORT...")?;
    let client = Client::with_endpoints([first.clone()])?;
    for (name, shards) in [(PLAIN, 0), (SHARDED, SHARDS)] {
        let settings = Some(KeyspaceSettings { shards, ..Default::default() });
        let request = KeyspaceCreateRequest { name: name.into(), settings, ..Default::default() };
        client.keyspace_create(request).await?;
    }
    let mut results = LINES.map(|_| (Vec::new(), Vec::new()));
    for _ in 0..ROUNDS {
        for (&(_, keyspace, clients, work), (rates, times)) in LINES.iter().zip(&mut results) {
            let (rate, measured) = measure(&endpoints, (keyspace, clients, work), length).await?;
            rates.push(rate);
            times.extend(measured);
        }
        endpoints.rotate_left(1);
    }
    println!(
        "{:<36} {:>8} {:>10} {:>10} {:>13}",
        "", "ops/s", "median ms", "p99.9 ms", "p99.9/median"
    );
    let mut before = (0.0, 0.0);
    for (index, ((name, ..), (rates, times))) in LINES.iter().zip(&mut results).enumerate() {
        let (rate, median, tail) =
            (quantile(rates, 0.5), quantile(times, 0.5), quantile(times, 0.999));
        print!("{name:<36} {rate:>8.0} {median:>10.2} {tail:>10.2} {:>13.1}", tail / median);
        if index % 2 == 1 {
            print!("   rate {:.2} times, median {:.2} times", rate / before.0, median / before.1);
        }
        println!();
        before = (rate, median);
    }
    for name in [PLAIN, SHARDED] {
        client.keyspace_delete(KeyspaceDeleteRequest { name: name.into(), force: true }).await?;
    }
    Ok(())
}

fn quantile(values: &mut [f64], part: f64) -> f64 {
    values.sort_by(f64::total_cmp);
    values[(values.len() as f64 * part) as usize]
}

/// Runs one round. Returns the operations in a second, and the latency of each in milliseconds.
async fn measure(
    endpoints: &[String],
    (keyspace, clients, work): (&str, usize, Work),
    length: Duration,
) -> Result<(f64, Vec<f64>), Box<dyn Error>> {
    let mut connected = Vec::new();
    for endpoint in endpoints.iter().cycle().take(clients) {
        let data = Client::with_endpoints([endpoint])?.keyspace(keyspace)?.data();
        let data = data.within(Duration::from_secs(60));
        data.get("connect").await?;
        connected.push(data);
    }
    let begun = Instant::now();
    let run = |(number, data): (usize, Data)| async move {
        let (mut dice, mut results) = (Dice::new(number as u64), Vec::new());
        while results.is_empty() || begun.elapsed() < length {
            let started = Instant::now();
            let result = operate(&data, work, &mut dice).await;
            results.push(result.map_err(|error| (started.elapsed(), error)));
        }
        results
    };
    let tasks: Vec<_> = connected.into_iter().enumerate().map(run).map(tokio::spawn).collect();
    let (mut times, mut errors) = (Vec::new(), Vec::new());
    for task in tasks {
        for result in task.await? {
            let took = result.unwrap_or_else(|(took, error)| {
                errors.push(error);
                took
            });
            times.push(took.as_secs_f64() * 1e3);
        }
    }
    if let Some(first) = errors.first() {
        eprintln!(
            "{keyspace}: {} of {} operations have failed: {first}",
            errors.len(),
            times.len()
        );
    }
    Ok(((times.len() - errors.len()) as f64 / begun.elapsed().as_secs_f64(), times))
}

/// Runs one operation, and returns its latency.
async fn operate(data: &Data, work: Work, dice: &mut Dice) -> Result<Duration, WriteError> {
    let mut random_key = || format!("key/{}", dice.below(100_000));
    let (first, begun) = (random_key(), Instant::now());
    match work {
        Work::Commit { is_in_one_shard } => {
            let map = ShardMap::of(SHARDS);
            let is_with_first =
                |key: &String| map.owner(key.as_bytes()) == map.owner(first.as_bytes());
            let fits = |key: &String| *key != first && is_with_first(key) == is_in_one_shard;
            let second = std::iter::repeat_with(random_key).find(fits).expect("the keys never end");
            let puts = [first, second].map(|key| Operation::put(key, "value")).to_vec();
            let begun = Instant::now();
            data.transact(Vec::new(), puts).await?;
            return Ok(begun.elapsed());
        }
        Work::Put => drop(data.put(first, "value").await?),
        Work::Transfer => {
            let from = dice.below(HOT_KEYS);
            let to = (from + dice.between(1, HOT_KEYS - 1)) % HOT_KEYS;
            let keys = [from, to].map(|number| format!("hot/{number}"));
            let swap = data.transaction(async |tx| {
                for (key, value) in keys.iter().rev().zip(tx.get_many(&keys).await?) {
                    tx.put(key, value.unwrap_or("value".into()));
                }
                Ok::<_, WriteError>(())
            });
            swap.await?;
        }
    }
    Ok(begun.elapsed())
}
