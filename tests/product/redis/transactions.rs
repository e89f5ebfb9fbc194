//! `WATCH`, `MULTI` and `EXEC` beside other writers.

use std::time::Instant;

use quorate_client::native::KeyspaceKind;

use super::client::{LISTEN, Redis};
use super::commands::answers;
use super::databases::create;
use super::strong::{DEFAULT, LIMIT};
use crate::support::*;

/// Sends commands as a transaction, and returns the reply to `EXEC`.
fn transact(redis: &mut Redis, lines: &[&str]) -> String {
    assert_eq!(redis.ask("MULTI"), "OK");
    lines.iter().for_each(|line| assert_eq!(redis.ask(line), "QUEUED"));
    redis.ask("EXEC")
}

#[tokio::test]
async fn a_watch_notices_keys_that_come_and_go() {
    let cluster = Cluster::single(&DEFAULT).await;
    let (etcd, mut redis) = (cluster.client().await, Redis::ready(&cluster, 0));
    for (key, compacts, expected) in
        [("k", false, "null"), ("k", true, "null"), ("j", false, "[1]")]
    {
        assert_eq!(redis.ask("WATCH k"), "OK");
        etcd.write(key, "1").await;
        etcd.delete(delete(key)).await.expect("deleted");
        if compacts {
            etcd.compact(etcd.write("other", "1").await, true).await.expect("compacted");
        }
        assert_eq!(transact(&mut redis, &["INCR n"]), expected, "{key} {compacts}");
    }
    answers(&mut redis, &[("SET k 1 PX 1500", "OK"), ("WATCH k", "OK")]);
    let was_there = redis.ask("EXISTS k") == "1";
    eventually("the key has expired", LIMIT, async || redis.ask("KEYS k") == "[]").await;
    assert!(transact(&mut redis, &["INCR n"]) == "null" || !was_there);
}

/// Adds one to both `a` and `b`, and returns the new number.
fn add_one(redis: &mut Redis, watches: bool) -> usize {
    let both = |reply: String| -> usize {
        let (a, b) = reply.trim_matches(['[', ']']).split_once(' ').expect(&reply);
        assert_eq!(a, b, "half of a transaction");
        a.parse().expect(&reply)
    };
    if !watches {
        return both(transact(redis, &["INCR a", "INCR b"]));
    }
    let begun = Instant::now();
    while begun.elapsed() < 4 * LIMIT {
        assert_eq!(redis.ask("WATCH a"), "OK");
        let next = both(redis.ask("MGET a b")) + 1;
        match transact(redis, &[&format!("SET a {next}"), &format!("SET b {next}")]).as_str() {
            "[OK OK]" => return next,
            other => assert_eq!(other, "null"),
        }
    }
    panic!("the other clients have ended long ago");
}

#[tokio::test]
async fn concurrent_clients_of_all_members_count_in_one_order() {
    const CLIENTS: usize = 9;
    const ROUNDS: usize = 20;
    // One member leads, one follows, and one has no replica.
    let cluster = Cluster::three(&[LISTEN, "--redis-db=0=orders"]).await;
    create(&cluster, "orders", KeyspaceKind::Strong, 2).await;
    assert_eq!(Redis::ready(&cluster, 0).ask("MSET a 0 b 0"), "OK");
    let clients: [_; CLIENTS] = std::array::from_fn(|client| {
        let mut redis = Redis::ready(&cluster, client % 3);
        std::thread::spawn(move || {
            let round = |round| {
                let has_lock = redis.ask(&format!("SET lock{round} me NX EX 900")) == "OK";
                let begun = Instant::now();
                (add_one(&mut redis, client < 3), begun, Instant::now(), has_lock)
            };
            (0..ROUNDS).map(round).collect::<Vec<_>>()
        })
    });
    let mut history = clients.map(|client| client.join().expect("no failure")).concat();
    history.sort();
    for (at, (number, _, ended, _)) in history.iter().enumerate() {
        assert_eq!(*number, at + 1, "an addition was lost or doubled");
        assert!(history[..at].iter().all(|(_, begun, ..)| begun <= ended), "{number} is too early");
    }
    assert_eq!(history.iter().filter(|(.., has_lock)| *has_lock).count(), ROUNDS);
}

#[tokio::test]
async fn a_watch_outlives_the_leader_and_a_minority_answers_nothing() {
    let mut cluster = Cluster::three(&DEFAULT).await;
    let leader = cluster.leader().await;
    let mut redis = Redis::ready(&cluster, (leader + 1) % 3);
    answers(&mut redis, &[("SET n 1 EX 900", "OK"), ("WATCH n", "OK")]);
    cluster.kill(leader);
    eventually("there is a leader", LIMIT, async || redis.ask("GET n") == "1").await;
    assert_eq!(transact(&mut redis, &["INCR n"]), "[2]");
    cluster.kill((leader + 2) % 3);
    let reply = redis.ask("GET n");
    assert!(reply.starts_with("-TRYAGAIN"), "{reply}");
}
