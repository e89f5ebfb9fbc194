//! The limits of keyspaces, their metrics, and the audit log.

use quorate_client::native::data_client::DataClient;
use quorate_client::native::{DataGetRequest, KeyspaceKind, KeyspaceSettings};
use serde_json::{Value, json};

use super::client::{LISTEN, Redis};
use super::commands::answers;
use super::databases::{create, create_with};
use super::strong::LIMIT;
use crate::contract::auth::{FLAGS, with_root};
use crate::support::*;

/// The requests to a keyspace, and those that its rate refused.
async fn counters(cluster: &Cluster, keyspace: &str) -> [usize; 2] {
    let page = crate::support::http::look(cluster.endpoint(0), "/metrics").await.body;
    [("requests", ""), ("refused", ",limit=\"max_requests\"")].map(|(name, limit)| {
        let name = format!("quorate_keyspace_{name}_total{{keyspace=\"{keyspace}\"{limit}}} ");
        page.lines().find_map(|line| line.strip_prefix(&name)?.parse().ok()).unwrap_or(0)
    })
}

#[tokio::test]
async fn redis_commands_and_native_calls_share_the_rate_of_a_keyspace() {
    use KeyspaceKind::{Eventual, Strong};
    for (kind, max_requests) in [(Eventual, 1), (Strong, 1), (Eventual, 0)] {
        let cluster = Cluster::single(&[LISTEN, "--redis-db=0=app"]).await;
        let settings = KeyspaceSettings { max_requests, ..Default::default() };
        create_with(&cluster, "app", kind, settings).await;
        let mut redis = Redis::ready(&cluster, 0);
        let mut data = DataClient::new(cluster.client().await.with_keyspace("app").channel());
        let [before, _] = counters(&cluster, "app").await;
        let refusal = "keyspace \"app\" takes 1 requests a second";
        let commands = (0..40).filter(|_| redis.ask("GET a").contains(refusal)).count();
        let mut calls = 0;
        for _ in 0..9 {
            let result = data.get(DataGetRequest { key: "a".into(), ..Default::default() }).await;
            calls += usize::from(result.is_err_and(|status| status.message().contains(refusal)));
        }
        assert_eq!([commands > 0, calls > 0], [max_requests > 0; 2], "{kind:?}");
        assert_eq!(redis.ask("PING"), "PONG");
        assert_eq!(counters(&cluster, "app").await, [before + 49, commands + calls], "{kind:?}");
    }
}

#[tokio::test]
async fn a_strong_database_has_the_quotas_of_its_keyspace() {
    let cluster = Cluster::single(&[LISTEN, "--redis-db=0=app,1=default"]).await;
    let settings = KeyspaceSettings { max_keys: 2, max_leases: 1, ..Default::default() };
    create_with(&cluster, "app", KeyspaceKind::Strong, settings).await;
    let mut redis = Redis::ready(&cluster, 0);
    assert_eq!(redis.ask("SET a 1 EX 900"), "OK");
    assert!(redis.ask("MSET b 1 c 1").ends_with("raise max_keys"));
    assert!(redis.ask("SET b 1 EX 900").ends_with("raise max_leases"));
    answers(
        &mut redis,
        &[("KEYS *", "[a]"), ("WATCH a", "OK"), ("SELECT 1", "OK"), ("MULTI", "OK")],
    );
    assert!(redis.ask("EXEC").starts_with("-ERR keys of another database are watched"));
}

#[tokio::test]
async fn the_audit_log_has_every_command_and_no_secret() {
    let directory = tempfile::tempdir().expect("a directory");
    let log = directory.path().join("audit.log");
    let flag = format!("--audit-log={}", log.display());
    let cluster = Cluster::single(&[FLAGS[0], LISTEN, "--redis-db=0=app,1=default", &flag]).await;
    create(&cluster, "app", KeyspaceKind::Eventual, 1).await;
    let mut redis = Redis::ready(&cluster, 0);
    with_root(&cluster.client().await).await;
    let lines = "DEL a,AUTH root secret,AUTH root rootpw,SET a secret,SELECT 1,MULTI,SET b secret,EXEC,CLIENT LIST,secret";
    lines.split(',').for_each(|line| drop(redis.ask(line)));
    let read = || std::fs::read_to_string(&log).expect("a log");
    let is_whole = |text: String| text.contains("redis/unknown") && text.ends_with('\n');
    eventually("the last record is there", LIMIT, async || is_whole(read())).await;
    let text = read();
    assert!(!text.contains("secret") && !text.contains("rootpw"), "{text}");
    let records = text.lines().skip_while(|line| !line.contains("redis/del"));
    let records = records.filter(|line| line.contains("redis/")).map(|line| {
        let record: Value = serde_json::from_str(line).expect("JSON");
        json!(["call", "user", "keyspace", "touches", "allowed"].map(|field| &record[field]))
    });
    let expected = json!([
        ["redis/del", null, "app", [["w", "a", ""]], false],
        ["redis/auth", null, "app", null, false],
        ["redis/auth", null, "app", null, true],
        ["redis/set", "root", "app", [["w", "a", ""]], true],
        ["redis/select", "root", "app", null, true],
        ["redis/multi", "root", null, null, true],
        ["redis/set", "root", null, [["w", "b", ""]], true],
        ["redis/exec", "root", null, [["w", "b", ""]], true],
        ["redis/client|list", "root", null, null, null],
        ["redis/client|list", "root", null, null, true],
        ["redis/unknown", "root", null, null, true],
    ]);
    assert_eq!(records.collect::<Value>(), expected);
}
