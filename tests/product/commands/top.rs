//! `quorate top`, the service `Monitor` behind it, and how a member serves the dashboard. The tests of the page itself are in `dashboard/tests`.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;

use serde_json::{Value, json};

use super::common::{base_port, quorate, until};
use super::up::Up;
use crate::support::http::{begin, look, post, send};
use crate::support::*;

/// The reads and the writes in the first report of `top`.
fn counted(report: &Value) -> [f64; 2] {
    let rates = |sort| report["load"].as_array().unwrap().iter().map(move |it| &it[sort]["rate"]);
    ["reads", "writes"].map(|sort| rates(sort).filter_map(Value::as_f64).sum())
}

#[tokio::test]
async fn each_request_counts_once_in_every_protocol_and_kind_of_keyspace() {
    let temporary = tempfile::tempdir().unwrap();
    let run = |line: &str| quorate(temporary.path(), line);
    let flags = format!("--base-port {} --consul --redis -- --redis-db=0=loose", base_port());
    let up = Up::again(temporary.path(), &flags);
    let address =
        |member: usize, name| up.file()["members"][member][name].as_str().unwrap().to_owned();
    let keyspaces = ["alone --replicas 1", "loose --kind eventual", "wide --shards 2"];
    keyspaces.iter().for_each(|it| drop(run(&format!("keyspace create {it}")).ok()));
    let mut redis = TcpStream::connect(address(0, "redis").trim_start_matches("redis://")).unwrap();

    let (key, put) = (json!({"key": "aw=="}), json!({"put": {"key": "aw=="}}));
    let calls = [
        ("Put", key.clone()),
        ("Get", key),
        ("Scan", json!({})),
        ("Batch", json!({"operations": [put]})),
    ];
    for (member, keyspace) in
        (0..3).flat_map(|n| ["default", "alone", "loose", "wide"].map(|it| (n, it)))
    {
        for (call, request) in &calls {
            let (url, path) = (address(member, "client_url"), format!("/quorate.v1.Data/{call}"));
            let headers = [("quorate-keyspace", keyspace)];
            let answer = send(&url, "POST", &path, &headers, &request.to_string()).await;
            assert_eq!(answer.status, 200, "{answer:?}");
        }
    }
    let only_reads = json!({"success": [{"request_range": {"key": "aw=="}}]}).to_string();
    assert_eq!(post(&address(1, "client_url"), "/v3/kv/txn", &only_reads).await.status, 200);
    assert_eq!(send(&address(2, "consul"), "PUT", "/v1/kv/c", &[], "1").await.status, 200);
    assert_eq!(look(&address(2, "consul"), "/v1/kv/c").await.status, 200);
    redis.write_all(b"PING\r\nSET r 1\r\nEXISTS r\r\n").unwrap();
    let replies = BufReader::new(redis).lines().take(3).map(Result::unwrap);
    assert_eq!(Vec::from_iter(replies), ["+PONG", "+OK", ":1"]);

    let expected = [3.0 * 4.0 * 2.0 + 3.0, 3.0 * 4.0 * 2.0 + 2.0];
    let (url, mut found) = (address(0, "client_url"), [0.0; 2]);
    for _ in 0..30 {
        let stream = tokio::net::TcpStream::connect(&url["http://".len()..]).await.unwrap();
        let mut reports = begin(stream, "POST", "/quorate.v1.Monitor/Watch", &[], "").await;
        found = counted(&reports.line().await.unwrap()["result"]);
        if found[0] + found[1] >= expected[0] + expected[1] {
            break;
        }
        // A second counts when it has ended, which the next report shows.
        reports.line().await;
    }
    assert_eq!(found, expected);

    run("node kill n1").ok();
    let screen = until("top turns to another member, which misses n1", || {
        Some(run("top").ok())
            .filter(|it| it.contains("n1 does not answer") && it.contains(" leader  "))
    });
    assert!(screen.contains("as n2 sees it") && screen.contains("Check its process"), "{screen}");
    assert_eq!(
        run("top -n 2 -w json").ok().lines().filter(|it| it.contains("\"alarms\"")).count(),
        2
    );
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn the_dashboard_has_a_strict_policy_and_bad_requests_name_their_limits() {
    let url = shared_endpoint().await;
    let page = look(url, "/dashboard").await;
    let policy = page.header("content-security-policy").unwrap();
    assert!(policy.starts_with("default-src 'none'; script-src 'self';"), "{policy}");
    assert!(!policy.contains("unsafe") && page.body.contains("app.js"), "{page:?}");
    let known = [("If-None-Match", page.header("etag").unwrap())];
    assert_eq!(send(url, "GET", "/dashboard/", &known, "").await.status, 304);
    assert_eq!(look(url, "/dashboard/../Cargo.toml").await.status, 404);

    for (call, request, status, text) in [
        ("Monitor/Watch", r#"{"span_seconds":3601}"#, 400, "3601: at most 3600"),
        ("Monitor/HeatMap", r#"{"step_seconds":15}"#, 400, "15: it must be a multiple of 10"),
        ("Monitor/HeatMap", r#"{"keyspace":"nope"}"#, 404, "nope"),
        ("Faults/Apply", r#"{"action":"FAULT_ACTION_KILL"}"#, 400, "`quorate up`"),
    ] {
        let answer = post(url, &format!("/quorate.v1.{call}"), request).await;
        assert!(answer.status == status && answer.body.contains(text), "{call}: {answer:?}");
    }
    for (origin, status) in [("https://example.com", 403), ("null", 403), ("http://test", 400)] {
        let answer = send(url, "POST", "/quorate.v1.Faults/Apply", &[("Origin", origin)], "").await;
        assert_eq!(answer.status, status, "{origin}");
    }
    let without = Cluster::single(&["--dashboard=false"]).await;
    assert_eq!(look(without.endpoint(0), "/dashboard").await.status, 404);
    let answer = post(without.endpoint(0), "/quorate.v1.Laboratory/List", "").await;
    assert!(answer.body.contains("--dashboard=false"), "{answer:?}");
}
