//! The benchmarks that compare Quorate with itself: kinds of keyspaces, levels of calls, sizes and cores.

use super::calls::{Call, Line, SHARDS, fill, report, report_disk};
use super::failure::{Failure, Result, wrong};
use super::members::{Effort, Members};
use quorate_client::Data;
use quorate_client::data::Session;
use quorate_client::native::Level;
use std::time::{Duration, Instant};

const PUT: Call = Call::Put(100_000);

/// Starts members with the keyspaces `strong`, `sharded`, `eventual` and `causal`.
fn start(effort: &Effort, count: usize, cores: Option<&str>) -> Result<Members> {
    let members = Members::start(&effort.quorate_bin, count, &[], cores)?;
    let sharded = format!("sharded --shards {SHARDS}");
    for keyspace in ["strong", &sharded, "eventual --kind eventual", "causal --kind causal"] {
        members.run(&format!("keyspace create {keyspace}"))?;
    }
    Ok(members)
}

fn data(members: &Members, keyspace: &str) -> Result<Data> {
    Ok(members.client([0])?.keyspace(keyspace).map_err(wrong)?.data())
}

/// 64 clients put into the strong keyspace.
fn usual(members: &Members) -> Line<'_> {
    let (name, keyspaces, level) = ("", &["strong"], |data| data);
    Line { name, members, keyspaces, clients: 64, call: PUT, level, writers: 0, is_compared: false }
}

/// Shards and many keyspaces beside one group.
pub async fn groups(effort: &Effort) -> Result<()> {
    let members = start(effort, 3, None)?;
    let names = Vec::from_iter((0..20).map(|number| format!("one-of-20-{number}")));
    for name in &names {
        members.run(&format!("keyspace create {name}"))?;
    }
    let (names, one) = (Vec::from_iter(names.iter().map(String::as_str)), usual(&members));
    let sharded = Line { keyspaces: &["sharded"], is_compared: true, ..one };
    let commit =
        |is_in_one_shard| Line { clients: 1, call: Call::Commit { is_in_one_shard }, ..sharded };
    let lines = [
        Line { name: "puts, one group, 64 clients", ..one },
        Line { name: "  over 8 shards", ..sharded },
        Line { name: "puts, one group, 64 clients", ..one },
        Line { name: "  over 20 keyspaces", keyspaces: &names, ..sharded },
        Line { name: "commit in one shard, 1 client", is_compared: false, ..commit(true) },
        Line { name: "  over two shards", ..commit(false) },
        Line { name: "transaction on 10 keys, 64 clients", call: Call::Swap(10), ..one },
        Line { name: "  over 8 shards", call: Call::Swap(10), ..sharded },
    ];
    report(effort, &lines).await
}

/// Serial keys beside a strong keyspace.
pub async fn serial(effort: &Effort) -> Result<()> {
    let members = start(effort, 3, None)?;
    let strong = Line { call: Call::CompareAndSet, ..usual(&members) };
    let serial =
        Line { keyspaces: &["eventual"], level: Data::serial, is_compared: true, ..strong };
    let lines = [
        Line { name: "compare-and-set, strong, 64 clients", ..strong },
        Line { name: "  serial", ..serial },
        Line { name: "compare-and-set, strong, 1 client", clients: 1, ..strong },
        Line { name: "  serial", clients: 1, ..serial },
        Line {
            name: "16 clients add to one serial key",
            clients: 16,
            call: Call::Add,
            is_compared: false,
            ..serial
        },
    ];
    report(effort, &lines).await
}

/// What each kind of keyspace and each level costs one client.
pub async fn levels(effort: &Effort, endpoints: &[String]) -> Result<()> {
    let members = match endpoints {
        [] => Members::start(&effort.quorate_bin, 3, &[], None)?,
        _ => Members::at(&effort.quorate_bin, endpoints.to_vec())?,
    };
    for node in 0..endpoints.len() {
        let data = members.client([node])?.data().within(Duration::from_secs(3));
        data.get("connect").await.map_err(wrong)?;
    }
    let mut created = Vec::new();
    let created_all = ["strong", "eventual", "serial", "causal"].into_iter().try_for_each(|name| {
        let kind = if name == "serial" { "eventual" } else { name };
        let create = format!("keyspace create costs-{name} --kind {kind}");
        members.run(&create).map(|_| created.push(name))
    });
    let measured = match created_all {
        Ok(()) => tokio::select! {
            biased;
            _ = tokio::signal::ctrl_c() => Err(Failure::Interrupted),
            measured = report_levels(effort, &members) => measured,
        },
        failed => failed,
    };
    for name in created {
        members.run(&format!("keyspace delete costs-{name} --force"))?;
    }
    measured
}

async fn report_levels(effort: &Effort, members: &Members) -> Result<()> {
    let (strong, eventual, causal) = (&["costs-strong"], &["costs-eventual"], &["costs-causal"]);
    let serial = &["costs-serial"];
    let write = Line { keyspaces: strong, clients: 1, call: Call::Put(1), ..usual(members) };
    let read = Line { call: Call::Get(1), ..write };
    let in_session = |data: Data| data.in_session(&Session::new());
    let sequential = |data: Data| data.level(Level::Sequential).in_session(&Session::new());
    let bounded = |data: Data| data.local(Some(Duration::from_millis(200)));
    let (one, two) = (|data: Data| data.quorums(1, 1), |data: Data| data.quorums(2, 2));
    // Writes come before the reads of their keys.
    let lines = [
        Line { name: "strong write", ..write },
        Line { name: "linearizable read", ..read },
        Line { name: "  beside 64 writers", writers: 64, ..read },
        Line { name: "sequential read", level: sequential, ..read },
        Line { name: "read that is at most 200 ms old", level: bounded, ..read },
        Line { name: "local read", level: |data| data.local(None), ..read },
        Line { name: "  beside 64 writers", level: |data| data.local(None), writers: 64, ..read },
        Line { name: "serial write", keyspaces: serial, level: Data::serial, ..write },
        Line { name: "serial read", keyspaces: serial, level: Data::serial, ..read },
        Line { name: "eventual write, W = 1", keyspaces: eventual, level: one, ..write },
        Line { name: "eventual write, W = 2", keyspaces: eventual, level: two, ..write },
        Line { name: "eventual read, R = 1", keyspaces: eventual, level: one, ..read },
        Line { name: "eventual read, R = 2", keyspaces: eventual, level: two, ..read },
        Line { name: "causal write in a session", keyspaces: causal, level: in_session, ..write },
        Line { name: "causal read in a session", keyspaces: causal, level: in_session, ..read },
        Line {
            name: "  after a write at another member",
            keyspaces: causal,
            call: Call::GetAfterPut,
            ..read
        },
    ];
    report(effort, &lines).await?;
    report_disk(members)
}

/// A million keys beside 100,000.
pub async fn sizes(effort: &Effort) -> Result<()> {
    let (small, large) = (start(effort, 3, None)?, start(effort, 3, None)?);
    fill(&data(&small, "strong")?, 100_000).await?;
    fill(&data(&large, "strong")?, 1_000_000).await?;
    let (small, large) = (usual(&small), Line { is_compared: true, ..usual(&large) });
    let lines = [
        Line { name: "gets among 100,000 keys, 64 clients", call: Call::Get(100_000), ..small },
        Line { name: "  among 1,000,000", call: Call::Get(1_000_000), ..large },
        Line { name: "puts among 100,000 keys, 64 clients", ..small },
        Line { name: "  among 1,000,000", call: Call::Put(1_000_000), ..large },
    ];
    report(effort, &lines).await
}

/// One member on one core and on two.
pub async fn cores(effort: &Effort) -> Result<()> {
    let (one, two) = (start(effort, 1, Some("0"))?, start(effort, 1, Some("0,1"))?);
    let both = &["eventual", "eventual-2"];
    for members in [&one, &two] {
        members.run("keyspace create eventual-2 --kind eventual")?;
    }
    let (one, two) = (usual(&one), Line { name: "  two cores", is_compared: true, ..usual(&two) });
    let lines = [
        Line { name: "puts, one group, one core", ..one },
        two,
        Line { name: "puts over 8 shards, one core", keyspaces: &["sharded"], ..one },
        Line { keyspaces: &["sharded"], ..two },
        Line { name: "puts over 2 eventual keyspaces, one core", keyspaces: both, ..one },
        Line { keyspaces: both, ..two },
    ];
    report(effort, &lines).await
}

/// How much of their rate 64 writers keep while a backup of a million keys runs.
pub async fn backup(effort: &Effort, keyspace: &str) -> Result<()> {
    let members = std::sync::Arc::new(start(effort, 3, None)?);
    fill(&data(&members, keyspace)?, 1_000_000).await?;
    let save = async || {
        let members = members.clone();
        let saved = tokio::task::spawn_blocking(move || members.run("snapshot save --all backup"));
        saved.await.map_err(wrong)?.map(drop)
    };
    let wait = async || {
        tokio::time::sleep(Duration::from_secs(effort.seconds)).await;
        Ok(())
    };
    println!("a backup without writers takes {:.1} s", writes_during(&members, save()).await?.1);
    let line = Line { keyspaces: &[keyspace], writers: 64, ..usual(&members) };
    let _writers = line.start_writers(1_000_000).await?;
    println!("writes/s without  with a backup    kept  backup s");
    let (mut before, _) = writes_during(&members, wait()).await?;
    for _ in 0..effort.rounds {
        let (rate, seconds) = writes_during(&members, save()).await?;
        let (after, _) = writes_during(&members, wait()).await?;
        let quiet = (std::mem::replace(&mut before, after) + after) / 2.0;
        println!("{quiet:>16.0}  {rate:>13.0}  {:>4.0} %  {seconds:>8.1}", 100.0 * rate / quiet);
    }
    Ok(())
}

/// The puts in a second during some work, and its seconds.
async fn writes_during(
    members: &Members,
    work: impl Future<Output = Result<()>>,
) -> Result<(f64, f64)> {
    const PUTS: &str = r#"grpc_server_handled_total{grpc_code="OK",grpc_method="Put",grpc_service="quorate.v1.Data",grpc_type="unary"}"#;
    let (before, begun) = (members.metric(PUTS)?, Instant::now());
    work.await?;
    let seconds = begun.elapsed().as_secs_f64();
    Ok(((members.metric(PUTS)? - before) / seconds, seconds))
}
