//! Measures how much of their rate 64 writers keep while a backup of a million keys runs, against a running cluster.
//!
//! ```text
//! quorate up &
//! cargo run --release -p quorate-client --example backup_load -- target/release/quorate 127.0.0.1:2379 [KEYS] [strong|eventual|causal]
//! ```
//!
//! The keys are in one new keyspace, and the writers overwrite them. Rounds without a backup and rounds with one alternate. A round with a backup lasts as
//! long as `quorate snapshot save --all`, and its rate is compared with the mean of the rounds before and after it.

use quorate_client::native::{DataPutRequest, Operation};
use quorate_client::{Client, Data};
use std::error::Error;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

const CLIENTS: u64 = 64;
const ROUNDS: usize = 3;
const QUIET_ROUND: Duration = Duration::from_secs(5);
const BATCH: u64 = 100;
const KEYSPACE: &str = "bench-backup";

type Outcome<T> = Result<T, Box<dyn Error + Send + Sync>>;

fn put(key: u64) -> DataPutRequest {
    let (key, value) = (format!("key/{key:08}").into(), vec![b'v'; 100].into());
    DataPutRequest { key, value, ..DataPutRequest::default() }
}

async fn fill(data: &Data, keys: u64) -> Outcome<()> {
    let mut loaders = JoinSet::new();
    for loader in 0..8 {
        let data = data.clone();
        loaders.spawn(async move {
            for first in (loader * BATCH..keys).step_by(8 * BATCH as usize) {
                data.batch(
                    (first..keys.min(first + BATCH)).map(put).map(Operation::from).collect(),
                )
                .await?;
            }
            Outcome::Ok(())
        });
    }
    loaders.join_all().await.into_iter().collect()
}

fn start_writers(data: &Data, keys: u64, written: &Arc<AtomicU64>) -> JoinSet<Outcome<()>> {
    let mut writers = JoinSet::new();
    for writer in 0..CLIENTS {
        let (data, written) = (data.clone(), written.clone());
        writers.spawn(async move {
            for count in (writer..).step_by(CLIENTS as usize) {
                data.put_request(put(count * 7_919 % keys)).await?;
                written.fetch_add(1, Ordering::Relaxed);
            }
            Ok(())
        });
    }
    writers
}

#[tokio::main]
async fn main() -> Outcome<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [binary, endpoint, rest @ ..] = &arguments[..] else {
        return Err("usage: backup_load QUORATE HOST:PORT [KEYS] [KIND]".into());
    };
    let keys: u64 = rest.first().map_or(Ok(1_000_000), |keys| keys.parse())?;
    let quorate = |arguments: &[&str]| -> Outcome<()> {
        let mut command = Command::new(binary);
        command.args(arguments).args(["--endpoints", endpoint]).stdout(Stdio::null());
        if command.status()?.success() {
            Ok(())
        } else {
            Err(format!("{arguments:?} failed").into())
        }
    };
    quorate(&[
        "keyspace",
        "create",
        KEYSPACE,
        "--kind",
        rest.get(1).map_or("strong", String::as_str),
    ])?;
    let data = Client::with_endpoints([endpoint.clone()])?.keyspace(KEYSPACE)?.data();
    fill(&data, keys).await?;
    let file = std::env::temp_dir().join(format!("backup-load-{}.db", std::process::id()));
    let save = || quorate(&["snapshot", "save", "--all", &file.to_string_lossy()]);
    let begun = Instant::now();
    save()?;
    println!("{keys} keys: a backup without writers takes {:.1?}", begun.elapsed());

    let written = Arc::new(AtomicU64::new(0));
    let mut writers = start_writers(&data, keys, &written);
    // The writers run on the threads of the runtime, so this thread may block.
    let measure = |work: &dyn Fn() -> Outcome<()>| {
        let (begun, before) = (Instant::now(), written.load(Ordering::Relaxed));
        work()?;
        let (seconds, writes) =
            (begun.elapsed().as_secs_f64(), written.load(Ordering::Relaxed) - before);
        Outcome::Ok((writes as f64 / seconds, seconds))
    };
    let wait = || {
        std::thread::sleep(QUIET_ROUND);
        Ok(())
    };
    println!(
        "{:>16}  {:>13}  {:>6}  {:>8}",
        "writes/s without", "with a backup", "kept", "backup s"
    );
    let (mut before, _) = measure(&wait)?;
    for _ in 0..ROUNDS {
        let ((rate, seconds), (after, _)) = (measure(&save)?, measure(&wait)?);
        let quiet = (std::mem::replace(&mut before, after) + after) / 2.0;
        println!("{quiet:>16.0}  {rate:>13.0}  {:>4.0} %  {seconds:>8.1}", 100.0 * rate / quiet);
    }
    if let Some(ended) = writers.try_join_next() {
        ended??;
    }
    writers.shutdown().await;
    std::fs::remove_file(&file)?;
    quorate(&["keyspace", "delete", KEYSPACE, "--force"])
}
