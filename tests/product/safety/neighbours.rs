//! One frozen member, one slow client or one costly request harms no other client.

use std::time::Duration;

use quorate_client::native::{KeyspaceKind, KeyspaceSettings};
use rustix::process::Signal;
use tokio::time::timeout;

use crate::contract::floods::gauge;
use crate::redis::client::{LISTEN, Redis, request};
use crate::redis::databases::{create, create_with};
use crate::services::shell::Shell;
use crate::support::*;

const LIMIT: Duration = Duration::from_secs(30);

#[tokio::test]
async fn every_healthy_member_serves_every_kind_while_one_member_is_frozen() {
    let cluster = Cluster::start_with(&Kind::Quorate.program(), 5, &[]).await;
    let kinds = [
        ("strong", KeyspaceKind::Strong, 0),
        ("sharded", KeyspaceKind::Strong, 2),
        ("eventual", KeyspaceKind::Eventual, 0),
        ("causal", KeyspaceKind::Causal, 0),
    ];
    for (name, kind, shards) in kinds {
        let settings = KeyspaceSettings { replicas: 3, shards, ..Default::default() };
        create_with(&cluster, name, kind, settings).await;
    }
    let serves = async |member: usize| {
        for (name, ..) in kinds {
            let path = format!("/quorate.v1.Data/Put?keyspace={name}");
            let put = || http::post(cluster.endpoint(member), &path, r#"{"key": "aw=="}"#);
            // The client gives up before any time limit of the member is over.
            let is_answered = async || {
                timeout(Duration::from_secs(1), put()).await.is_ok_and(|it| it.status == 200)
            };
            eventually(&format!("n{} serves {name}", member + 1), LIMIT, is_answered).await;
        }
    };
    for frozen in 0..cluster.size() {
        serves(frozen).await;
        cluster.signal(frozen, Signal::STOP);
        for member in (0..cluster.size()).filter(|member| *member != frozen) {
            serves(member).await;
        }
        cluster.signal(frozen, Signal::CONT);
    }
}

#[tokio::test]
async fn an_open_call_ends_when_its_replica_freezes() {
    let cluster = Cluster::three(&[]).await;
    create(&cluster, "far", KeyspaceKind::Strong, 1).await;
    let described = Shell::of(&cluster).run("keyspace describe far").ok();
    let kept = described.lines().find(|line| line.starts_with("kept by")).unwrap();
    let keeper = (0..3).find(|member| kept.contains(&format!("n{}", member + 1))).unwrap();
    let client = cluster.client_of((keeper + 1) % 3).await.with_keyspace("far");
    eventually("the keyspace is open", LIMIT, async || client.range(get("k")).await.is_ok()).await;
    let (mut watch, _) = Watching::open(&client, watch_key("k")).await;
    cluster.signal(keeper, Signal::STOP);
    // A ping of the connection would notice the silence only after 15 s.
    let ended = timeout(Duration::from_secs(12), watch.next_or_error()).await;
    assert_eq!(ended.expect("the call ends").unwrap_err().code(), Code::Unavailable);
}

#[tokio::test]
async fn watchers_that_stop_reading_block_no_other_call_that_is_passed_on() {
    let cluster = Cluster::three(&[]).await;
    create(&cluster, "far", KeyspaceKind::Strong, 1).await;
    // At least one of two members has no replica.
    let (mut clients, mut watchers) = (Vec::new(), Vec::new());
    for member in 0..2 {
        let connect = async || cluster.client_of(member).await.with_keyspace("far");
        clients.push(connect().await);
        let is_served = async || clients[member].range(get("small")).await.is_ok();
        eventually("the keyspace is open", LIMIT, is_served).await;
        for _ in 0..4 {
            watchers.push(Watching::open(&connect().await, watch_key("big")).await.0);
        }
    }
    let value = "x".repeat(1 << 20);
    for _ in 0..12 {
        for client in &clients {
            timeout(LIMIT, client.write("big", &value)).await.expect("the write is answered");
        }
    }
    for mut watcher in watchers.into_iter().step_by(4) {
        assert_eq!(watcher.events(0, 24).await.len(), 24);
    }
}

#[tokio::test]
async fn unread_replies_of_redis_take_their_memory_from_the_budget() {
    let flags = [LISTEN, "--redis-db=0=default", "--max-answer-bytes=67108864"];
    let cluster = Cluster::single(&flags).await;
    let reserved = async || gauge(cluster.endpoint(0), "quorate_answer_bytes").await;
    let [mut first, mut second, mut reader] = [(); 3].map(|()| Redis::ready(&cluster, 0));
    assert_eq!(first.ask(&format!("SET text {}", "x".repeat(1_000_000))), "OK");
    let large = request(&[&["MGET"][..], &["text"; 50]].concat());
    first.send(&large);
    eventually("the reply has its memory", LIMIT, async || reserved().await > 30e6).await;

    // No memory is left for such a reply. A client that reads gets it nevertheless.
    reader.send(&large);
    assert!(reader.reply().len() > 50_000_000);
    second.send(&large);
    let has_ended = async || reader.ask("CLIENT LIST").matches("id=").count() == 2;
    eventually("the second client that does not read is disconnected", LIMIT, has_ended).await;
    assert!(first.reply().len() > 50_000_000);
    eventually("the memory is free", LIMIT, async || reserved().await == 0.0).await;
}

#[tokio::test]
async fn answers_that_repeat_a_value_are_measured_before_they_are_built() {
    let cluster = Cluster::single(&[LISTEN, "--redis-db=0=default,1=carts"]).await;
    create(&cluster, "carts", KeyspaceKind::Eventual, 1).await;
    let (mut redis, large) = (Redis::ready(&cluster, 0), "x".repeat(1_000_000));
    for database in 0..2 {
        let is_open = async || redis.ask(&format!("SELECT {database}")) == "OK";
        eventually("the database is open", LIMIT, is_open).await;
        for command in ["SET text", "HSET hash f", "SADD set"] {
            assert!(!redis.ask(&format!("{command} {large}")).starts_with('-'), "{command}");
        }
        for (command, repeated) in [("MGET", " text"), ("HMGET hash", " f")] {
            let reply = redis.ask(&format!("{command}{}", repeated.repeat(4_000)));
            assert!(reply.contains("4000000000 bytes or more, the limit is"), "{command}");
        }
        assert!(redis.ask("SRANDMEMBER set -100").contains("64 MiB"));
        assert_eq!(redis.ask(&format!("EXISTS{}", " text".repeat(4_000))), "4000");
        for (command, expected) in [("SUNIONSTORE to", "1"), ("SDIFFSTORE to", "0")] {
            assert_eq!(redis.ask(&format!("{command}{}", " set".repeat(4_000))), expected);
        }
        // More keys than are read at the same time keep their order.
        let keys: Vec<String> = (0..100).chain(0..3).map(|key| key.to_string()).collect();
        let pairs: Vec<String> = keys.iter().map(|key| format!("{key} {key}")).collect();
        assert_eq!(redis.ask(&format!("MSET {}", pairs.join(" "))), "OK");
        assert_eq!(redis.ask(&format!("MGET {}", keys.join(" "))), format!("[{}]", keys.join(" ")));
    }
    let inner = always(vec![get("text").op(); 64]);
    let shards = KeyspaceSettings { shards: 2, ..Default::default() };
    create_with(&cluster, "shards", KeyspaceKind::Strong, shards).await;
    for keyspace in ["default", "shards"] {
        let client = cluster.client().await.with_keyspace(keyspace);
        client.write("text", &large).await;
        let error = client.txn(always(vec![inner.clone().op(); 64])).await.unwrap_err();
        assert!(error.message().contains("reads keys repeatedly"), "{error}");
    }

    let status = std::fs::read_to_string(format!("/proc/{}/status", cluster.process_id(0)));
    let status = status.unwrap();
    let peak = status.split("VmHWM:").nth(1).and_then(|it| it.split_whitespace().next());
    assert!(peak.unwrap().parse::<u64>().unwrap() < 500_000, "{status}");
}

#[tokio::test]
async fn the_reads_of_a_batch_end_at_the_limit_of_an_answer() {
    let cluster = Cluster::single(&["--max-answer-bytes=4000000"]).await;
    create(&cluster, "carts", KeyspaceKind::Eventual, 1).await;
    for keyspace in ["default", "carts"] {
        let call = async |call: &str, body: &str| {
            let path = format!("/quorate.v1.Data/{call}?keyspace={keyspace}");
            http::post(cluster.endpoint(0), &path, body).await
        };
        // A megabyte.
        let put = format!(r#"{{"key": "text", "value": "{}"}}"#, "eHh4".repeat(340_000));
        eventually("it is stored", LIMIT, async || call("Put", &put).await.status == 200).await;
        let gets = r#"{"get": {"key": "text"}},"#.repeat(100);
        let batch = format!(r#"{{"operations": [{gets} {{"put": {{"key": "more"}}}}]}}"#);
        let answer = call("Batch", &batch).await;
        let results = answer.json()["results"].as_array().unwrap().clone();
        let count = |kind: &str| results.iter().filter(|it| it.get(kind).is_some()).count();
        assert_eq!(["get", "failure", "put"].map(count), [3, 97, 1], "{keyspace}");
        assert!(answer.body.contains("the limit of 4000000 bytes"));
    }
}

/// The processor time of the process or thread with this directory in /proc.
fn ticks(directory: &str) -> u64 {
    let stat = std::fs::read_to_string(format!("{directory}/stat")).unwrap();
    let fields = stat.rsplit_once(')').unwrap().1.split_whitespace();
    fields.skip(11).take(2).map(|field| field.parse::<u64>().unwrap()).sum()
}

#[tokio::test]
async fn a_costly_schema_is_not_checked_on_the_thread_of_the_clients() {
    let cluster = Cluster::single(&["--client-threads=1"]).await;
    let (shell, process) = (Shell::of(&cluster), format!("/proc/{}", cluster.process_id(0)));
    let threads = std::fs::read_dir(format!("{process}/task")).unwrap();
    let mut threads = threads.map(|thread| thread.unwrap().path().display().to_string());
    let name = |thread: &String| std::fs::read_to_string(format!("{thread}/comm"));
    let thread = threads.find(|it| name(it).is_ok_and(|name| name == "client-0\n")).unwrap();
    shell.write("schema.json", r#"{"properties": {"A": {"pattern": "a{0,300}b"}}}"#);
    shell.run("config schema schema.json").ok();
    let before = [ticks(&process), ticks(&thread)];
    for _ in 0..3 {
        let refusal = shell.run(&format!("config set A={}", "a".repeat(60_000))).err;
        assert!(refusal.contains("too many steps"), "{refusal}");
    }
    let (all, clients) = (ticks(&process) - before[0], ticks(&thread) - before[1]);
    assert!(4 * clients < all, "the thread of the clients has taken {clients} of {all} ticks");
}
