//! Measures what each kind of keyspace and each level costs one client, side by side against a running cluster of three members.
//!
//! ```text
//! quorate up &
//! cargo run --release -p quorate-client --example consistency_costs -- --dir . 127.0.0.1:2379 127.0.0.1:2389 127.0.0.1:2399
//! ```
//!
//! `--dir` is a directory on the members' disk, in which the program measures a plain fsync. All lines ask the first endpoint, and take turns in short rounds.
//! A line that the cluster refuses is left out.

use quorate_client::data::Session;
use quorate_client::native::KeyspaceKind;
use quorate_client::native::{KeyspaceCreateRequest, KeyspaceDeleteRequest, Level};
use quorate_client::{Client, Data};
use std::collections::BTreeMap;
use std::error::Error;
use std::fs::File;
use std::io::{Read, Write};
use std::path::Path;
use std::time::{Duration, Instant};

type Fallible<T> = Result<T, Box<dyn Error>>;

const ROUNDS: usize = 21;
const CALLS: usize = 100;
const VALUE: [u8; 100] = [b'v'; 100];
/// The keyspaces of the run, with the numbers of their kinds.
const KEYSPACES: [(&str, i32); 3] = [
    ("costs-strong", KeyspaceKind::Strong as i32),
    ("costs-eventual", KeyspaceKind::Eventual as i32),
    ("costs-causal", KeyspaceKind::Causal as i32),
];

const EVENTUAL_READ: &str = "eventual: read, R = 1";
const CAUSAL_READ: &str = "causal: read with a token";
const CAUSAL_WRITE: &str = "causal: write with a token";
const FSYNC: &str = "write and fdatasync of a file";
const MOVED_READ: &str = "causal: read at another member right after a write";
const SETTLED_READ: &str = "causal: the same read again";

enum Call {
    Read(Data, &'static str),
    Write(Data, &'static str),
    Fsync(File),
    /// A write at one member, and this many reads at another one. Only the last read is timed.
    Move(Data, Data, usize),
}

impl Call {
    async fn time(&mut self) -> Fallible<Duration> {
        let mut begun = Instant::now();
        match self {
            Call::Read(data, key) => drop(data.get(key).await?.value.ok_or("the key is missing")?),
            Call::Write(data, key) => drop(data.put(key, VALUE).await?),
            Call::Fsync(file) => file.write_all(&VALUE).and_then(|()| file.sync_data())?,
            Call::Move(here, there, reads) => {
                here.put("moved", VALUE).await?;
                for _ in 0..*reads {
                    begun = Instant::now();
                    there.get("moved").await?;
                }
            }
        }
        Ok(begun.elapsed())
    }
}

/// Writes come before the reads of their keys.
fn lines(here: &Client, there: &Client, file: File) -> Fallible<Vec<(&'static str, Call)>> {
    let [strong, eventual, causal] =
        KEYSPACES.map(|(name, _)| here.keyspace(name).map(|it| it.data()));
    let (strong, eventual, session) = (strong?, eventual?, Session::new());
    let causal = causal?.in_session(&session);
    let moved = there.keyspace(KEYSPACES[2].0)?.data().in_session(&session);
    let sequential = strong.clone().level(Level::Sequential).in_session(&Session::new());
    let bounded = strong.clone().local(Some(Duration::from_millis(200)));
    Ok(vec![
        (FSYNC, Call::Fsync(file)),
        ("strong: write", Call::Write(strong.clone(), "k")),
        ("strong: linearizable read", Call::Read(strong.clone(), "k")),
        ("strong: sequential read", Call::Read(sequential, "k")),
        ("strong: read at most 200 ms old", Call::Read(bounded, "k")),
        ("strong: local read", Call::Read(strong.local(None), "k")),
        ("serial: write", Call::Write(eventual.clone().serial(), "serial")),
        ("serial: read", Call::Read(eventual.clone().serial(), "serial")),
        ("eventual: write, W = 1", Call::Write(eventual.clone().quorums(1, 1), "k")),
        ("eventual: write, W = 2", Call::Write(eventual.clone().quorums(2, 2), "k")),
        ("eventual: read, R = 2", Call::Read(eventual.clone().quorums(2, 2), "k")),
        (EVENTUAL_READ, Call::Read(eventual.quorums(1, 1), "k")),
        (CAUSAL_WRITE, Call::Write(causal.clone(), "k")),
        (CAUSAL_READ, Call::Read(causal.clone(), "k")),
        (MOVED_READ, Call::Move(causal.clone(), moved.clone(), 1)),
        (SETTLED_READ, Call::Move(causal, moved, 2)),
    ])
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Fallible<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (directory, here, there) = match &arguments[..] {
        [flag, directory, here, there, ..] if flag == "--dir" => (directory, here, there),
        _ => return Err("usage: consistency_costs --dir DIRECTORY HOST:PORT HOST:PORT...".into()),
    };
    let path = Path::new(directory).join(format!("consistency-costs-{}", std::process::id()));
    let file = File::create_new(&path)?;
    let (client, mut created) = (Client::with_endpoints([here])?, Vec::new());
    for (name, kind) in KEYSPACES {
        let request = KeyspaceCreateRequest { name: name.to_owned(), kind, settings: None };
        match client.keyspace_create(request).await {
            Ok(_) => created.push(name.to_owned()),
            Err(error) => eprintln!("keyspace {name} is left out: {error}"),
        }
    }
    let mut calls = lines(&client, &Client::with_endpoints([there])?, file)?;
    calls.retain(|(name, _)| {
        let keyspace = name.split_once(':').map(|(kind, _)| kind.replace("serial", "eventual"));
        keyspace.is_none_or(|kind| created.contains(&format!("costs-{kind}")))
    });
    let measured = measure(calls, there).await;
    std::fs::remove_file(path)?;
    for name in created {
        client.keyspace_delete(KeyspaceDeleteRequest { name, force: true }).await?;
    }
    measured
}

async fn measure(all: Vec<(&'static str, Call)>, there: &str) -> Fallible<()> {
    let mut lines = Vec::new();
    for (name, mut call) in all {
        match call.time().await {
            Ok(_) => lines.push((name, call, Vec::new())),
            Err(error) => eprintln!("{name} is left out: {error}"),
        }
    }
    for _ in 0..ROUNDS {
        for (_, call, times) in &mut lines {
            // The replication of the line before must not slow this one down.
            tokio::time::sleep(Duration::from_millis(20)).await;
            for _ in 0..CALLS {
                times.push(call.time().await?);
            }
        }
    }
    println!("| call | median, µs | 99th percentile, µs |\n|---|---|---|");
    let mut figures = BTreeMap::new();
    for (name, _, mut times) in lines {
        times.sort_unstable();
        let [median, p99] =
            [50, 99].map(|percent| times[times.len() * percent / 100].as_secs_f64() * 1e6);
        println!("| {name} | {median:.0} | {p99:.0} |");
        figures.insert(name, (median, p99));
    }
    println!();
    for (name, other) in [(CAUSAL_READ, EVENTUAL_READ), (CAUSAL_WRITE, FSYNC)] {
        if let Some((one, base)) = figures.get(name).zip(figures.get(other)) {
            println!("\"{name}\" takes {:.2} times as long as \"{other}\"", one.0 / base.0);
        }
    }
    if let Some((moved, settled)) = figures.get(MOVED_READ).zip(figures.get(SETTLED_READ)) {
        println!(
            "after a change of member, the p99 wait is {:.0} µs",
            (moved.1 - settled.0).max(0.0)
        );
        let (above, most) = reported_lag(there)?;
        println!("that member reports a p99 replication lag between {above:.0} and {most:.0} µs");
    }
    Ok(())
}

/// The bounds of the bucket that holds the 99th percentile of a member's replication lag, in microseconds.
fn reported_lag(endpoint: &str) -> Fallible<(f64, f64)> {
    let (address, mut page) = (endpoint.trim_start_matches("http://"), String::new());
    let mut stream = std::net::TcpStream::connect(address)?;
    stream.set_read_timeout(Some(Duration::from_secs(10)))?;
    stream.write_all(format!("GET /metrics HTTP/1.0\r\nHost: {address}\r\n\r\n").as_bytes())?;
    stream.read_to_string(&mut page)?;
    let bucket = |line: &str| -> Option<(f64, f64)> {
        let labels = line.strip_prefix("quorate_causal_replication_lag_seconds_bucket{")?;
        let labels = Some(labels).filter(|labels| labels.contains(KEYSPACES[2].0))?;
        let seconds: f64 = labels.split_once("le=\"")?.1.split_once('"')?.0.parse().ok()?;
        Some((seconds * 1e6, line.rsplit(' ').next()?.parse().ok()?))
    };
    let buckets: Vec<_> = page.lines().filter_map(bucket).collect();
    let all = buckets.last().ok_or("the member reports no replication lag")?.1;
    let at = buckets.partition_point(|(_, count)| *count < all * 0.99);
    Ok((at.checked_sub(1).map_or(0.0, |before| buckets[before].0), buckets[at].0))
}
