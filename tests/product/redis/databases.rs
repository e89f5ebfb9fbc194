//! Which keyspace a database is, and who keeps it.

use quorate_client::native::keyspace_client::KeyspaceClient;
use quorate_client::native::{KeyspaceCreateRequest, KeyspaceKind, KeyspaceSettings};

use super::client::{LISTEN, Redis, request};
use crate::support::cluster::Cluster;

pub async fn create(cluster: &Cluster, name: &str, kind: KeyspaceKind, replicas: u32) {
    create_with(cluster, name, kind, KeyspaceSettings { replicas, ..Default::default() }).await;
}

pub async fn create_with(
    cluster: &Cluster,
    name: &str,
    kind: KeyspaceKind,
    settings: KeyspaceSettings,
) {
    let settings = Some(settings);
    let request = KeyspaceCreateRequest { name: name.to_owned(), kind: kind.into(), settings };
    let channel = cluster.client().await.channel();
    KeyspaceClient::new(channel).create(request).await.expect("created");
}

#[tokio::test]
async fn a_database_is_a_keyspace() {
    let databases = "--redis-db=0=carts,1=sessions";
    let cluster =
        Cluster::single(&[LISTEN, databases, "--redis-db=2=orders:serial", "--redis-db=5=late"])
            .await;
    create(&cluster, "carts", KeyspaceKind::Eventual, 1).await;
    create(&cluster, "sessions", KeyspaceKind::Eventual, 1).await;
    create(&cluster, "orders", KeyspaceKind::Strong, 1).await;
    let mut redis = Redis::ready(&cluster, 0);
    for (line, expected) in [
        ("SET a 1", "OK"),
        ("COPY a b DB 1", "1"),
        ("SELECT 1", "OK"),
        ("KEYS *", "[b]"),
        ("SELECT 3", "-ERR DB index is out of range"),
        (
            "SELECT 2",
            "-ERR database 2 is keyspace \"orders\", which is strong and has no serial keys: remove :serial from --redis-db",
        ),
        (
            "SELECT 5",
            "-ERR database 5 is keyspace \"late\", which does not exist: quorate keyspace create late --kind eventual",
        ),
        ("GET b", "1"),
        ("FLUSHDB", "OK"),
        ("SELECT 0", "OK"),
        ("GET a", "1"),
    ] {
        assert_eq!(redis.ask(line), expected, "{line}");
    }
}

#[tokio::test]
async fn every_member_serves_the_default_database() {
    let mut cluster = Cluster::three(&[LISTEN]).await;
    let mut members: Vec<_> = (0..3).map(|member| Redis::ready(&cluster, member)).collect();
    for round in 1..=5 {
        for (member, redis) in members.iter_mut().enumerate() {
            assert_eq!(redis.ask("INCR hits"), (3 * (round - 1) + member + 1).to_string());
        }
    }
    // Two of three replicas are enough.
    cluster.kill(2);
    assert_eq!(members[0].ask("SET a 1"), "OK");
    assert_eq!(members[1].ask("GET a"), "1");
}

#[tokio::test]
async fn members_without_a_replica_pass_commands_on() {
    let cluster = Cluster::three(&[LISTEN, "--redis-db=0=carts"]).await;
    create(&cluster, "carts", KeyspaceKind::Eventual, 1).await;
    let mut members: Vec<_> = (0..3).map(|member| Redis::ready(&cluster, member)).collect();
    for (at, redis) in members.iter_mut().enumerate() {
        let sum = (at + 1).to_string();
        assert_eq!(redis.ask("INCR hits"), sum);
        assert_eq!(redis.ask("GET hits"), sum);
        assert_eq!(
            redis.ask("HSET hits a 1"),
            "-WRONGTYPE Operation against a key holding the wrong kind of value"
        );
        assert_eq!(redis.ask("DBSIZE"), "1");
        assert_eq!(redis.ask("KEYS *"), "[hits]");
    }
    assert_eq!(members[0].ask("FLUSHDB"), "OK");
    assert_eq!(members[1].ask("DBSIZE"), "0");
}

#[tokio::test]
async fn a_database_of_serial_keys_agrees_on_every_write() {
    let mut cluster = Cluster::three(&[LISTEN, "--redis-db=0=carts,1=carts:serial"]).await;
    create(&cluster, "carts", KeyspaceKind::Eventual, 3).await;
    let mut members: Vec<_> = (0..3).map(|member| Redis::ready(&cluster, member)).collect();
    let mut ask = |member: usize, line: &str| members[member].ask(line);
    for member in 0..3 {
        assert_eq!(ask(member, "SET plain 1"), "OK");
        assert_eq!(ask(member, "SELECT 1"), "OK");
    }
    // One of them gets the lock, and all see who.
    let answers = [0, 1, 2].map(|member| ask(member, &format!("SET lock {member} NX PX 60000")));
    assert_eq!(answers, ["OK", "null", "null"]);
    assert_eq!([0, 1, 2].map(|member| ask(member, "GET lock")), ["0", "0", "0"]);
    for (line, expected) in [
        ("SETNX lock 2", "0"),
        ("INCR visits", "1"),
        ("SADD fruits apple pear", "2"),
        ("HINCRBY prices apple 3", "3"),
        ("DBSIZE", "4"),
        ("DEL lock", "1"),
        ("SETNX lock 2", "1"),
    ] {
        assert_eq!(ask(1, line), expected, "{line}");
    }
    let other = ask(2, "INCR plain");
    assert!(other.contains("the key is plain"), "{other}");

    cluster.kill(2);
    // Some of these keys change their proposer in the middle of the pipeline.
    let commands = (0..200).map(|at| request(&["INCR", &format!("key{}", at % 10)]));
    members[0].send(&commands.collect::<Vec<_>>().concat());
    for at in 0..200 {
        assert_eq!(members[0].reply(), (at / 10 + 1).to_string(), "command {at} of a pipeline");
    }
    assert_eq!(members[0].ask("INCR visits"), "2");
    assert_eq!(members[1].ask("INCR visits"), "3");
}
