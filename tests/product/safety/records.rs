//! The records of services, beside the keys of users.

use std::time::Duration;

use quorate_client::etcd::authpb::permission::Type;
use quorate_client::native::{StreamReason, StreamSelection, StreamSubscribeRequest};
use serde_json::json;

use crate::commands::common::{base_port, quorate};
use crate::commands::up::Up;
use crate::contract::auth::{FLAGS, add_role, add_user, allow, as_user, grant_role, with_root};
use crate::redis::client::{LISTEN, Redis};
use crate::services::shell::Shell;
use crate::services::streams::{options, soon, subscription};
use crate::support::api::alarm_request::AlarmAction;
use crate::support::api::compare::{CompareResult, CompareTarget, TargetUnion};
use crate::support::api::{AlarmType, Compare, DeleteRangeRequest, PutRequest, RangeRequest};
use crate::support::watching::shown;
use crate::support::*;

const CONSUL: &str = "--listen-consul-urls=http://127.0.0.1:0";
const REDIS: &str = "--redis-db=0=default";
const HEAD: &str = "/quorate/streams/db/head";
const LIMIT: Duration = Duration::from_secs(60);

/// Sends a request such as `PUT kv/a` to Consul's API.
async fn consul(cluster: &Cluster, token: &str, line: &str, body: &str) -> http::Answer {
    let log = cluster.log(0);
    let (_, after) = log.rsplit_once("(--listen-consul-urls): the system chose ").unwrap();
    let address = after.split(|c: char| !c.is_ascii_digit() && !".:".contains(c)).next().unwrap();
    let ((method, path), length) = (line.split_once(' ').unwrap(), body.len().to_string());
    let headers = [("Content-Length", length.as_str()), ("X-Consul-Token", token)];
    http::send(&format!("http://{address}"), method, &format!("/v1/{path}"), &headers, body).await
}

async fn consul_ok(cluster: &Cluster, token: &str, line: &str, body: &str) -> http::Answer {
    let answer = consul(cluster, token, line, body).await;
    assert_eq!(answer.status, 200, "{line}: {answer:?}");
    answer
}

/// Creates a session that holds the lock of an entry.
async fn lock(cluster: &Cluster, token: &str, key: &str) -> String {
    let created = consul_ok(cluster, token, "PUT session/create", r#"{"Checks": []}"#).await;
    let id = created.json()["ID"].as_str().unwrap().to_owned();
    let acquired = consul_ok(cluster, token, &format!("PUT kv/{key}?acquire={id}"), "kept").await;
    assert_eq!(acquired.body, "true");
    id
}

async fn count(client: &Client, keys: &str) -> i64 {
    client.range(RangeRequest { count_only: true, ..prefix(keys) }).await.unwrap().count
}

#[tokio::test]
async fn operations_on_all_keys_neither_list_nor_erase_records() {
    let cluster = Cluster::single(&[CONSUL, LISTEN, REDIS]).await;
    let (client, shell) = (cluster.client().await, Shell::of(&cluster));
    let mut redis = Redis::ready(&cluster, 0);
    for line in ["stream append s T 1", "config set A=1", "service register web --port 80"] {
        shell.run(line).ok();
    }
    consul_ok(&cluster, "", "PUT kv/entry", "1").await;
    let own = ["/a", "/quorate/latch/l/x", "z"];
    let fill = async || client.txn(always(own.map(|key| put(key, "1").op()))).await.unwrap();
    let all = || range("\0", "\0");
    fill().await;

    let listed = client.range(all()).await.unwrap();
    assert_eq!((keys(&listed.kvs), listed.count), (own.map(String::from).to_vec(), 3));
    assert_eq!(count(&client, "/").await, 2);
    let mut stream = client.kv().range_stream(all()).await.unwrap().into_inner();
    assert_eq!(stream.message().await.unwrap().unwrap().range_response.unwrap().kvs, listed.kvs);
    let absent =
        compare("\0", CompareTarget::Version, CompareResult::Equal, TargetUnion::Version(0));
    let ones = Compare { range_end: "\0".into(), ..value_is("\0", "1") };
    for operations in [vec![all().op()], vec![all().op(), delete("absent").op()]] {
        let answer = client.txn(txn([ones.clone()], operations, [])).await.unwrap();
        assert_eq!(range_at(&answer, 0).kvs, listed.kvs);
    }
    let scanned = http::post(cluster.endpoint(0), "/quorate.v1.Data/Scan", "{}").await.body;
    assert_eq!(scanned.matches("\"key\"").count(), 3, "{scanned}");
    shell.run("invariant check count(/*)==2").ok();
    let listed = format!("[{}]", own.join(" "));
    assert_eq!(redis.ask("KEYS *"), listed);
    assert_eq!(redis.ask("SCAN 0"), format!("[0 {listed}]"));
    assert_eq!(redis.ask("DBSIZE"), "3");
    assert_eq!(redis.ask("KEYS /quorate/consul/kv/*"), "[/quorate/consul/kv/entry]");
    let (mut watch, _) = Watching::open(&client, watch_prefix("/", 1)).await;
    shell.run("stream append s T 2").ok();
    let records = count(&client, "/quorate/").await - 1;
    client.write("/a", "2").await;
    let events = shown(&watch.events(0, 3).await);
    assert!(
        own[..2].iter().chain(&["/a"]).zip(&events).all(|(key, it)| it.contains(key)),
        "{events:?}"
    );

    let everything = DeleteRangeRequest { range_end: "\0".into(), prev_kv: true, ..delete("\0") };
    assert_eq!(keys(&client.delete(everything.clone()).await.unwrap().prev_kvs), own);
    fill().await;
    let deleted = client.txn(always([always([everything.op()]).op()])).await.unwrap();
    assert_eq!(delete_at(txn_at(&deleted, 0), 0).deleted, 3);
    fill().await;
    assert_eq!([redis.ask("FLUSHDB"), redis.ask("RANDOMKEY")], ["OK", "null"]);
    let is_empty = txn([Compare { range_end: "\0".into(), ..absent }], [], []);
    assert!(client.txn(is_empty).await.unwrap().succeeded);
    assert_eq!(count(&client, "/quorate/").await, records);
    assert_eq!(shell.run("stream read s").ok().lines().count(), 2);
}

#[tokio::test]
async fn a_response_of_many_pages_leaves_records_out() {
    let cluster = Cluster::single(&[]).await;
    let (client, value) = (cluster.client().await, "x".repeat(400_000));
    let own = ["/a", "/b", "/quorate/barrier/1", "/quorate/latch/1", "/quorate/semaphore/1", "/r"];
    for key in own.iter().chain(&["/quorate/config/a/x", "/quorate/streams/x"]) {
        client.write(key, &value).await;
    }
    assert_eq!(keys(&client.range(prefix("/")).await.unwrap().kvs), own);
    // The later pages of this range lie within /quorate/.
    let found = client.range(range("/", "/quorate0")).await.unwrap();
    assert_eq!(keys(&found.kvs), own[..5]);
}

#[test]
fn chaos_takes_a_changed_record_for_a_foreign_write_and_not_for_a_lost_one() {
    let temporary = tempfile::tempdir().unwrap();
    let directory = temporary.path();
    let up = Up::again(directory, &format!("--base-port {}", base_port()));
    let url = up.file()["members"][0]["client_url"].as_str().unwrap().to_owned();
    let chaos = std::thread::scope(|scope| {
        let chaos = scope.spawn(|| quorate(directory, "chaos --running --for 3s --faults pause"));
        while !chaos.is_finished() {
            quorate(directory, &format!("stream append s T --endpoints {url}"));
        }
        chaos.join().unwrap()
    });
    assert_eq!(chaos.code, Some(2), "{chaos:?}");
    assert!(chaos.out.contains("somebody else wrote \"/quorate/streams/"), "{chaos:?}");
}

#[tokio::test]
async fn a_mirror_writes_no_record() {
    let cluster = Cluster::single(&[]).await;
    let (client, shell) = (cluster.client().await, Shell::of(&cluster));
    for (keyspace, data) in [("a", "theirs"), ("b", "ours")] {
        shell.run(&format!("keyspace create {keyspace}")).ok();
        shell.run(&format!("stream append s T {data} --keyspace {keyspace}")).ok();
    }
    let (from, to) = (client.with_keyspace("a"), client.with_keyspace("b"));
    let records = async || to.range(prefix("/quorate/streams/")).await.unwrap().kvs;
    let before = records().await;
    let mirror = format!("make-mirror {} --keyspace a --dest-keyspace b", cluster.endpoint(0));
    from.write(&format!("old{HEAD}"), "renamed").await;
    for (flags, last) in [
        ("", "z"),
        ("--prefix /quorate/", "/quorate/z"),
        ("--prefix old --no-dest-prefix", "old/z"),
    ] {
        let _mirror = shell.start("log", &format!("{mirror} {flags}"));
        for value in ["copied", "followed"] {
            shell.run("stream append s T more --keyspace a").ok();
            from.write(last, value).await;
            let arrived = async || to.read(last.trim_start_matches("old")).await;
            eventually(value, LIMIT, async || arrived().await.is_some_and(|it| it.value == value))
                .await;
        }
        assert_eq!(records().await, before, "{flags}");
    }
    let refused = shell.run(&format!("{mirror} --prefix /quorate/streams/"));
    assert!(refused.code != Some(0) && refused.err.contains("belongs to a service"), "{refused:?}");
}

#[tokio::test]
async fn positions_go_on_after_records_were_damaged_or_deleted() {
    let cluster = Cluster::single(&[]).await;
    let (client, shell) = (cluster.client().await, Shell::of(&cluster));
    let streams = quorate_client::Client::new(options(&[cluster.endpoint(0)])).unwrap().streams();
    let mut live = streams.subscribe(subscription(StreamSelection::all())).await.unwrap();
    let damages = [
        "put other 1".to_owned(),
        format!("put {HEAD} damaged"),
        format!("del {HEAD}"),
        "del /quorate/streams/ --prefix".to_owned(),
        "del /quorate/ --prefix".to_owned(),
    ];
    for (position, damage) in (1..).zip(damages) {
        shell.run(&damage).ok();
        shell.run("stream append s T").ok();
        assert_eq!(soon(live.next()).await.unwrap().position, position, "{damage}");
    }
    for selection in [StreamSelection::all(), StreamSelection::of(["s"])] {
        let (after, history) = (Some(2), live.history());
        let behind = StreamSubscribeRequest { after, history, ..subscription(selection) };
        let error = streams.subscribe(behind).await.unwrap_err();
        assert_eq!(error.reason(), Some(StreamReason::Removed), "{error}");
    }
    client.write(HEAD, "damaged").await;
    let is_stored = async || client.read(HEAD).await.unwrap().value != "damaged";
    eventually("the leader stores the head", LIMIT, is_stored).await;
}

#[tokio::test]
async fn a_record_gives_its_writer_no_rights_of_others() {
    let cluster =
        Cluster::single(&[FLAGS[0], CONSUL, LISTEN, REDIS, "--enable-command-checks"]).await;
    let (client, shell) = (cluster.client().await, Shell::of(&cluster));
    let mut redis = Redis::ready(&cluster, 0);
    add_user(&client, "team", "pw").await;
    add_role(&client, "team").await;
    grant_role(&client, "team", "team").await;
    for keys in ["/quorate/consul/session/", "/quorate/services/"] {
        allow(&client, "team", Type::Readwrite, keys.as_bytes(), &after_prefix(keys))
            .await
            .unwrap();
    }
    let (root, team) = (with_root(&client).await, as_user(&client, "team", "pw").await);

    let id = lock(&cluster, "root:rootpw", "other").await;
    let key = format!("/quorate/consul/session/{id}");
    team.write(&key, &text(&team.read(&key).await.unwrap().value).replace("false", "true")).await;
    consul_ok(&cluster, "team:pw", &format!("PUT session/destroy/{id}"), "").await;
    assert_eq!(consul_ok(&cluster, "root:rootpw", "GET kv/other?raw", "").await.body, "kept");

    // The end of a session does not delete a key that somebody else has attached to its lease.
    let timed = r#"{"Checks": [], "TTL": "1h"}"#;
    let created = consul_ok(&cluster, "team:pw", "PUT session/create", timed).await.json();
    let records = root.range(prefix("/quorate/consul/")).await.unwrap().kvs;
    let lease = records.iter().map(|it| it.lease).find(|it| *it != 0).expect("it has a lease");
    root.put(PutRequest { lease, ..put("attached", "1") }).await.unwrap();
    let destroy = format!("PUT session/destroy/{}", created["ID"].as_str().unwrap());
    consul_ok(&cluster, "team:pw", &destroy, "").await;
    assert!(root.read("attached").await.is_some());

    shell.run("--user team:pw service register plain --ttl 1h").ok();
    shell.run("--user root:rootpw service register own -- true").ok();
    let checks = root.range(prefix("/quorate/services/n1/checks/service:own")).await.unwrap().kvs;
    let (key, record) =
        (text(&checks[0].key), text(&checks[0].value).replace("[\"true", "[\"false"));
    let check = json!({"Name": "c", "Args": ["false"], "Interval": "1s"});
    let service = json!({"Name": "s", "Check": check});
    assert_eq!(redis.ask("AUTH team pw"), "OK");
    redis.send(&crate::redis::client::request(&["SET", &key, &record]));
    let by_redis = redis.reply();
    assert!(by_redis.starts_with("-NOPERM"), "{by_redis}");
    for refusal in [
        shell.run("--user team:pw service register theirs -- false").err,
        team.put(put(&key, &record)).await.unwrap_err().to_string(),
        team.txn(always([always([put(&key, &record).op()]).op()])).await.unwrap_err().to_string(),
        consul(&cluster, "team:pw", "PUT agent/check/register", &check.to_string()).await.body,
        consul(&cluster, "team:pw", "PUT agent/service/register", &service.to_string()).await.body,
    ] {
        assert!(refusal.contains("needs the role root"), "{refusal}");
    }
    consul_ok(&cluster, "root:rootpw", "PUT agent/check/register", &check.to_string()).await;
}

#[tokio::test]
async fn every_deletion_passes_the_nospace_alarm() {
    let cluster = Cluster::single(&[CONSUL, LISTEN, REDIS]).await;
    let (client, shell) = (cluster.client().await, Shell::of(&cluster));
    let mut redis = Redis::ready(&cluster, 0);
    let session = lock(&cluster, "", "locked").await;
    let holder = lock(&cluster, "", "held").await;
    let leased = format!("service register leased --ttl 1h --lease {:x}", client.grant(600).await);
    for line in ["config set A=1", "stream group create g", "put a 1", "put b 1", &leased] {
        shell.run(line).ok();
    }
    let service = r#"{"Name": "web", "Check": {"TTL": "1h"}}"#;
    consul_ok(&cluster, "", "PUT agent/service/register", service).await;
    consul_ok(&cluster, "", "PUT catalog/register", r#"{"Node": "x", "Address": "127.0.0.1"}"#)
        .await;
    for key in ["a", "b", "tree/a"] {
        consul_ok(&cluster, "", &format!("PUT kv/{key}"), "1").await;
    }
    // More events than one step of the retention removes.
    let events = json!({"events": vec![json!({"stream": "s", "type": "T"}); 300]}).to_string();
    assert_eq!(
        http::post(cluster.endpoint(0), "/quorate.v1.Streams/Append", &events).await.status,
        200
    );
    client.alarm(AlarmAction::Activate, 1, AlarmType::Nospace).await.unwrap();

    for line in ["stream retain --all --max-count 1", "stream group delete g"] {
        shell.run(line).ok();
    }
    shell.run("service deregister leased").ok();
    let app = r#"{"app": "default"}"#;
    assert_eq!(http::post(cluster.endpoint(0), "/quorate.v1.Config/Delete", app).await.status, 200);
    for (line, body) in [
        ("DELETE kv/a", ""),
        ("DELETE kv/tree?recurse", ""),
        ("PUT txn", r#"[{"KV": {"Verb": "delete", "Key": "b", "LockIndex": 0}}]"#),
        (&format!("PUT session/destroy/{session}"), ""),
        ("DELETE kv/locked", ""),
        (&format!("PUT kv/held?release={holder}"), ""),
        (&format!("PUT session/destroy/{holder}"), ""),
        ("DELETE kv/held", ""),
        ("PUT agent/check/deregister/service:web", ""),
        ("PUT agent/service/deregister/web", ""),
        ("PUT catalog/deregister", r#"{"Node": "x"}"#),
    ] {
        consul_ok(&cluster, "", line, body).await;
    }
    assert_eq!([redis.ask("DEL a"), redis.ask("FLUSHDB"), redis.ask("DBSIZE")], ["1", "OK", "0"]);
    for keys in ["consul/kv/", "consul/session/", "config/default/versions/", "services/x/"] {
        assert_eq!(count(&client, &format!("/quorate/{keys}")).await, 0, "{keys}");
    }
    let is_swept = async || count(&client, "/quorate/streams/db/e/").await == 1;
    eventually("the leader removes the other events", LIMIT, is_swept).await;

    for line in ["stream append s T", "stream retain unknown --max-count 1", "config set A=2"] {
        assert!(shell.run(line).err.contains("space exceeded"), "{line}");
    }
    let mixed = r#"[{"KV": {"Verb": "set", "Key": "a"}}, {"KV": {"Verb": "delete", "Key": "a"}},
        {"KV": {"Verb": "set", "Key": "c"}}]"#;
    assert_eq!(consul(&cluster, "", "PUT txn", mixed).await.status, 429);
}
