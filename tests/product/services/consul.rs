//! Consul's HTTP API on real processes. The Go client's own tests, in `tests/foreign`, cover the form of the responses.

use std::time::Duration;

use quorate_wire::etcd::authpb::permission::Type;
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use crate::commands::up::Up;
use crate::contract::auth::{FLAGS, add_role, add_user, allow, grant_role, with_root};
use crate::support::api::{AuthUserChangePasswordRequest, AuthUserRevokeRoleRequest};
use crate::support::http::{self, Answer};
use crate::support::*;

pub const LISTEN: &str = "--listen-consul-urls=http://127.0.0.1:0";
const LIMIT: Duration = Duration::from_secs(60);

/// A client of one member.
#[derive(Clone)]
pub struct Consul {
    url: String,
    metrics: String,
    headers: Vec<(&'static str, String)>,
}

impl Consul {
    pub fn of(cluster: &Cluster, member: usize) -> Consul {
        let log = cluster.log(member);
        let (_, after) = log.rsplit_once("(--listen-consul-urls): the system chose ").unwrap();
        let address = after.split(|c: char| !c.is_ascii_digit() && !".:".contains(c)).next();
        let (url, metrics) =
            (format!("http://{}", address.unwrap()), cluster.endpoint(member).into());
        Consul { url, metrics, headers: Vec::new() }
    }

    fn with(&self, name: &'static str, value: &str) -> Consul {
        Consul { headers: vec![(name, value.to_owned())], ..self.clone() }
    }

    /// Sends a request such as `PUT kv/a`.
    pub async fn send(&self, line: &str, body: &str) -> Answer {
        let ((method, path), length) = (line.split_once(' ').unwrap(), body.len().to_string());
        let mut headers = vec![("Content-Length", length.as_str())];
        headers.extend(self.headers.iter().map(|(name, value)| (*name, value.as_str())));
        http::send(&self.url, method, &format!("/v1/{path}"), &headers, body).await
    }

    pub async fn get(&self, path: &str) -> Answer {
        self.send(&format!("GET {path}"), "").await
    }

    /// Sends a request that must succeed, and returns the body of the response.
    pub async fn ok(&self, line: &str, body: impl ToString) -> String {
        let answer = self.send(line, &body.to_string()).await;
        assert_eq!(answer.status, 200, "{line}: {answer:?}");
        answer.body
    }

    async fn session(&self, body: Value) -> String {
        let created: Value =
            serde_json::from_str(&self.ok("PUT session/create", body).await).unwrap();
        created["ID"].as_str().unwrap().to_owned()
    }

    async fn acquires(&self, key: &str, session: &str) -> bool {
        self.ok(&format!("PUT kv/{key}?acquire={session}"), "").await == "true"
    }

    async fn holder(&self, key: &str) -> Value {
        self.get(&format!("kv/{key}")).await.json()[0]["Session"].clone()
    }

    async fn count(&self, what: &str) -> u64 {
        let (page, name) =
            (http::look(&self.metrics, "/metrics").await, format!("quorate_consul_{what}_total "));
        page.body.lines().find_map(|line| line.strip_prefix(&name)).unwrap().parse().unwrap()
    }

    /// Begins a blocking query for the next change, and waits until the query waits. Returns its index too.
    async fn block(&self, path: &str) -> (u64, JoinHandle<Answer>) {
        let (index, waits) = (index(&self.get(path).await), self.count("waits").await);
        let (own, path) = (self.clone(), format!("{path}&index={index}"));
        let answer = tokio::spawn(async move { own.get(&path).await });
        eventually("the query waits", LIMIT, async || self.count("waits").await > waits).await;
        (index, answer)
    }
}

fn index(answer: &Answer) -> u64 {
    answer.header("x-consul-index").unwrap_or_else(|| panic!("{answer:?}")).parse().unwrap()
}

#[tokio::test]
async fn a_lock_survives_the_leader_and_ends_with_its_session() {
    let mut cluster = Cluster::three(&[LISTEN]).await;
    let leader = cluster.leader().await;
    let [old, one, other] = [0, 1, 2].map(|i| Consul::of(&cluster, (leader + i) % 3));
    // This session depends on the health of the member that dies.
    let doomed = old.session(json!({"LockDelay": "0s"})).await;
    let holder = one.session(json!({"TTL": "10m", "LockDelay": "60s", "Checks": []})).await;
    let rival = other.session(json!({"Checks": []})).await;
    assert!(old.acquires("doomed", &doomed).await && one.acquires("lock", &holder).await);
    let (_, freed) = other.block("kv/doomed?stale").await;
    cluster.kill(leader);
    assert_eq!(freed.await.unwrap().json()[0].get("Session"), None);
    assert!(other.acquires("doomed", &rival).await && !other.acquires("lock", &rival).await);
    assert_eq!(other.holder("lock").await, holder);
    other.ok(&format!("PUT session/renew/{holder}"), "").await;

    one.ok(&format!("PUT session/destroy/{holder}"), "").await;
    assert_eq!(other.holder("lock").await, Value::Null);
    assert!(!other.acquires("lock", &rival).await, "the lock delay holds at every member");
    assert_eq!(other.send(&format!("PUT session/renew/{holder}"), "").await.status, 404);

    let brief = one
        .session(json!({"TTL": "3s", "LockDelay": "1s", "Behavior": "delete", "Checks": []}))
        .await;
    assert!(one.acquires("brief", &brief).await);
    eventually("the TTL ends", LIMIT, async || other.get("kv/brief").await.status == 404).await;
    eventually("the lock delay ends", LIMIT, async || other.acquires("brief", &rival).await).await;

    // Without a quorum, only stale reads are answered.
    cluster.kill((leader + 1) % 3);
    let (read, write) = tokio::join!(other.get("kv/lock"), other.send("PUT kv/lock", "x"));
    assert_eq!((read.status, write.status), (500, 500));
    assert_eq!(write.header("x-quorate-outcome"), Some("not-applied"));
    let stale = other.get("kv/lock?stale").await;
    assert_eq!((stale.status, stale.header("x-consul-knownleader")), (200, Some("false")));
}

#[tokio::test]
async fn blocking_queries_wake_only_for_their_own_result() {
    let cluster = Cluster::single(&[LISTEN]).await;
    let consul = Consul::of(&cluster, 0);
    let register = async |name: &str, id: &str, port: u16| {
        let check = json!({"TTL": "1h", "Status": "passing"});
        consul
            .ok(
                "PUT agent/service/register",
                json!({"Name": name, "ID": id, "Port": port, "Check": check}),
            )
            .await
    };
    register("web", "web1", 1).await;
    register("db", "db1", 1).await;
    consul.ok("PUT kv/app/a", "1").await;
    consul.ok("PUT kv/app/b", "1").await;
    let paths = [
        "kv/app/?recurse",
        "kv/absent?",
        "health/service/web?passing",
        "catalog/services?",
        "event/list?",
    ];
    let mut waiting = Vec::new();
    for path in paths {
        waiting.push(consul.block(path).await);
    }
    let wakes = consul.count("wakes").await;
    for port in 2..6 {
        register("db", "db1", port).await;
        consul.ok("PUT kv/apple", port).await;
        consul.ok("DELETE kv/apple", "").await;
        consul.ok("PUT kv/app/a", "1").await;
        consul.ok("PUT agent/check/pass/service:web1", "").await;
    }
    for (path, (before, answer)) in paths.iter().zip(&waiting) {
        assert!(*before >= 1 && !answer.is_finished(), "{path}");
        assert_eq!(index(&consul.get(path).await), *before, "{path}");
    }
    assert_eq!(consul.count("wakes").await, wakes);

    // A change that the filter hides neither ends a wait nor moves the index of the next one.
    let filtered = "catalog/service/web?filter=ServicePort==1";
    let (before, hidden) = consul.block(filtered).await;
    register("web", "web2", 2).await;
    assert_eq!(index(&consul.get(&format!("{filtered}&index={before}&wait=50ms")).await), before);
    assert!(!hidden.is_finished());
    consul.ok("PUT agent/service/deregister/web1", "").await;
    assert_eq!(hidden.await.unwrap().json(), json!([]));

    consul.ok("DELETE kv/app/b", "").await;
    consul.ok("PUT kv/absent", "").await;
    consul.ok("PUT event/fire/deploy", "").await;
    register("cache", "cache1", 1).await;
    for (before, answer) in waiting {
        assert!(index(&answer.await.unwrap()) > before);
    }
    a_large_tree_is_deleted(&consul).await;
    a_check_ends_a_session(&consul).await;
    a_damaged_session_frees_its_locks(&consul, &cluster.client().await).await;
    events_reach_the_nodes_that_they_name(&consul).await;
    the_own_node_returns_complete(&consul).await;
}

/// A large tree is deleted without tombstones, and its index rises all the same.
async fn a_large_tree_is_deleted(consul: &Consul) {
    for key in ["big/a", "big/b", "big/c"] {
        consul.ok(&format!("PUT kv/{key}"), "x".repeat(300 << 10)).await;
    }
    assert_eq!(consul.get("kv/big?recurse").await.json().as_array().unwrap().len(), 3);
    assert_eq!(consul.get("kv/?keys&separator=/").await.json(), json!(["absent", "app/", "big/"]));
    let (before, deleted) = consul.block("kv/big/?keys").await;
    consul.ok("DELETE kv/big/?recurse", "").await;
    let deleted = deleted.await.unwrap();
    assert!(deleted.status == 404 && index(&deleted) > before, "{deleted:?}");
}

/// A check that is critical only for a moment ends the sessions that depend on it.
async fn a_check_ends_a_session(consul: &Consul) {
    let session = consul.session(json!({"ServiceChecks": [{"ID": "service:web2"}]})).await;
    let (_, ended) = consul.block(&format!("session/info/{session}?")).await;
    consul.ok("PUT agent/check/fail/service:web2", "").await;
    consul.ok("PUT agent/check/pass/service:web2", "").await;
    assert_eq!(ended.await.unwrap().json(), json!([]));
}

async fn a_damaged_session_frees_its_locks(consul: &Consul, client: &Client) {
    for key in ["overwritten", "deleted"] {
        let session = consul.session(json!({})).await;
        assert!(consul.acquires(key, &session).await);
        let check = json!([{"KV": {"Verb": "check-session", "Key": key, "Session": session}}]);
        consul.ok("PUT txn", &check).await;
        let record = format!("/quorate/consul/session/{session}");
        match key {
            "deleted" => drop(client.delete(delete(&record)).await.unwrap()),
            _ => drop(client.write(&record, "damaged").await),
        }
        eventually("the lock is free", LIMIT, async || consul.holder(key).await.is_null()).await;
        assert_eq!(consul.send("PUT txn", &check.to_string()).await.status, 409);
    }
}

/// The member is the node `n1`, and has the service `cache` without tags.
async fn events_reach_the_nodes_that_they_name(consul: &Consul) {
    let filters =
        ["node=n%5Cd", "node=n2", "service=^cache$", "service=mail", "service=cache&tag=v1"];
    for filter in filters {
        consul.ok(&format!("PUT event/fire/roll?{filter}"), filter).await;
    }
    let events = consul.get("event/list?name=roll").await.json();
    let events = events.as_array().unwrap().iter();
    let seen: Vec<_> = events.map(|it| json!([it["NodeFilter"], it["ServiceFilter"]])).collect();
    assert_eq!(seen, [json!([r"n\d", ""]), json!(["", "^cache$"])]);
}

async fn the_own_node_returns_complete(consul: &Consul) {
    let node = async || {
        let found = &consul.get("catalog/service/consul?stale").await.json()[0];
        json!(["ID", "TaggedAddresses", "ServicePort"].map(|field| &found[field]))
    };
    let before = node().await;
    assert!(before[0].as_str().is_some_and(|id| id.len() == 36), "{before}");
    consul.ok("PUT catalog/deregister", json!({"Node": "n1"})).await;
    assert_eq!(consul.get("catalog/service/cache?stale").await.json(), json!([]));
    eventually("the node is back", LIMIT, async || node().await == before).await;
}

#[tokio::test]
async fn callers_are_users_with_rights_and_the_audit_log_names_them() {
    let directory = tempfile::tempdir().unwrap();
    let log = directory.path().join("audit.log");
    let cluster =
        Cluster::single(&[FLAGS[0], LISTEN, &format!("--audit-log={}", log.display())]).await;
    let (anybody, client) = (Consul::of(&cluster, 0), cluster.client().await);
    add_user(&client, "app", "hunter2").await;
    add_role(&client, "app").await;
    grant_role(&client, "app", "app").await;
    for (prefix, right) in [
        ("consul/kv/app/", Type::Readwrite),
        ("consul/session/", Type::Readwrite),
        ("services/", Type::Read),
    ] {
        let prefix = format!("/quorate/{prefix}");
        allow(&client, "app", right, prefix.as_bytes(), &after_prefix(&prefix)).await.unwrap();
    }
    anybody.ok("PUT kv/other", "classified").await;
    let root = with_root(&client).await;
    let token = client.login("app", "hunter2").await.unwrap();
    let app = anybody.with("X-Consul-Token", "app:hunter2");
    for caller in [
        anybody.with("Authorization", &format!("Bearer {token}")),
        anybody.with("Authorization", "Basic YXBwOmh1bnRlcjI="),
    ] {
        caller.ok("PUT kv/app/a", "classified").await;
    }
    let session = app.session(json!({"TTL": "1h"})).await;
    assert!(app.acquires("app/lock", &session).await);
    for line in [
        &format!("PUT session/renew/{session}"),
        &format!("PUT session/destroy/{session}"),
        "DELETE kv/app/lock",
        "GET catalog/nodes",
        "GET agent/self",
    ] {
        app.ok(line, "").await;
    }
    requests_without_a_right_are_refused(&anybody, &app).await;

    // A waiting query ends with the caller's right, and a password ends with its change.
    let (_, waiting) = app.block("kv/app/a?").await;
    let revoke = AuthUserRevokeRoleRequest { name: "app".into(), role: "app".into() };
    root.auth().user_revoke_role(revoke).await.unwrap();
    assert_eq!(waiting.await.unwrap().status, 403);
    app.ok("GET agent/self", "").await;
    let change = AuthUserChangePasswordRequest {
        name: "app".into(),
        password: "new".into(),
        ..Default::default()
    };
    root.auth().user_change_password(change).await.unwrap();
    assert_eq!(app.get("agent/self").await.status, 403);

    anybody.ok("GET status/peers", "").await;
    the_audit_log_names_users_and_keys(&log, &token).await;
}

async fn requests_without_a_right_are_refused(anybody: &Consul, app: &Consul) {
    let txn =
        r#"[{"KV": {"Verb": "get", "Key": "app/a"}}, {"KV": {"Verb": "get", "Key": "other"}}]"#;
    let refused = "GET kv/other,GET kv/?keys,PUT kv/other,DELETE kv/?recurse,PUT txn,PUT event/fire/e,GET event/list,PUT agent/maintenance?enable,PUT agent/check/pass/x,PUT catalog/deregister";
    for line in refused.split(',') {
        let answer =
            app.send(line, if line == "PUT txn" { txn } else { r#"{"Node": "n1"}"# }).await;
        assert!(
            answer.status == 403 && answer.body.contains("\"app\" may not"),
            "{line}: {answer:?}"
        );
    }
    for caller in [
        anybody.clone(),
        anybody.with("X-Consul-Token", "app:wrong"),
        anybody.with("X-Consul-Token", "abc.1"),
    ] {
        for path in ["kv/app/a", "catalog/services", "session/list", "agent/self", "agent/members"]
        {
            assert_eq!(caller.get(path).await.status, 403, "{path}");
        }
    }
}

async fn the_audit_log_names_users_and_keys(log: &std::path::Path, token: &str) {
    let read = || std::fs::read_to_string(log).unwrap();
    eventually("the last record is there", LIMIT, async || read().contains("status/peers")).await;
    assert!(["hunter2", "classified", token].iter().all(|secret| !read().contains(secret)));
    let text = read();
    let puts = text.lines().filter(|line| line.contains("consul/PUT /v1/kv/")).map(|line| {
        let record: Value = serde_json::from_str(line).unwrap();
        json!(["user", "touches", "allowed"].map(|field| &record[field]))
    });
    let put = |user: Value, key, allowed| {
        json!([user, [["w", format!("/quorate/consul/kv/{key}"), ""]], allowed])
    };
    let by_app = [("app/a", true), ("app/a", true), ("app/lock", true), ("other", false)];
    let expected = by_app.map(|(key, allowed)| put(json!("app"), key, allowed));
    assert_eq!(
        puts.collect::<Vec<_>>(),
        [&[put(Value::Null, "other", true)], &expected[..]].concat()
    );
}

#[tokio::test]
async fn bad_requests_get_a_sentence_and_change_nothing() {
    let cluster =
        Cluster::single(&[LISTEN, "--cors=*,https://ui.test", "--host-whitelist=test"]).await;
    let (consul, client) = (Consul::of(&cluster, 0), cluster.client().await);
    consul.ok("GET catalog/nodes", "").await;
    let revision = client.revision().await;
    let service = |fields: &str| format!(r#"{{"Name": "a", {fields}}}"#);
    let register = "PUT agent/service/register";
    for (line, body, status, part) in [
        ("GET kv/", "", 400, "the key is missing"),
        ("GET kv/%ff", "", 400, "not UTF-8"),
        ("GET kv/a?index=-1", "", 400, "index is \"-1\""),
        ("GET kv/a?index=1&wait=soon", "", 400, "invalid duration \"soon\""),
        ("GET kv/a?stale&consistent", "", 400, "cannot be combined"),
        ("GET kv/a?dc=mars", "", 500, "No path to datacenter \"mars\""),
        ("PATCH kv/a", "", 405, "GET, PUT, DELETE"),
        ("PUT kv/a?cas=0&acquire=x", "", 400, "only one"),
        ("PUT kv/a?acquire=x", "", 500, "invalid session"),
        ("PUT kv/a", &"x".repeat(524_289), 413, "524289, and the limit is 524288"),
        ("PUT txn", &" ".repeat(1_100_000), 413, "1048576"),
        (
            "PUT txn",
            r#"[{"KV": {"Verb": "set", "Key": "a"}}, {"KV": {"Verb": "get", "Key": "b"}}]"#,
            409,
            "doesn't exist",
        ),
        ("PUT session/create", r#"{"TTL": "25h"}"#, 400, "1s to 24h"),
        ("PUT session/create", r#"{"Node": "x"}"#, 500, "not in the catalog"),
        ("GET catalog/nodes?filter=Nod==a", "", 400, "selects \"Nod\""),
        ("GET health/state/fine", "", 400, "passing, warning or critical"),
        ("PUT catalog/register", r#"{"Node": "x"}"#, 400, "Address is missing"),
        (register, "{", 400, "not valid JSON"),
        (
            register,
            &service(r#""Port": 70000"#),
            400,
            "\"70000\": expected a whole number from 0 to 65535",
        ),
        (register, &service(r#""Check": {"Interval": "1s"}"#), 400, "exactly one"),
        (register, &service(r#""Check": {"Args": ["true"]}"#), 400, "--enable-command-checks"),
        (register, &service(r#""Connect": {"SidecarService": {}}"#), 501, "service mesh"),
        ("PUT agent/service/deregister/a", "", 404, "no service \"a\""),
        ("PUT agent/check/pass/a", "", 404, "no check \"a\""),
        ("GET acl/tokens", "", 501, "quorate user"),
        ("GET query", "", 501, "prepared queries"),
        ("GET peerings", "", 501, "peering"),
        ("GET nothing", "", 404, "not a path"),
    ] {
        let answer = consul.send(line, body).await;
        assert!(answer.status == status && answer.body.contains(part), "{line}: {answer:?}");
    }
    assert_eq!(consul.with("Origin", "https://other.test").send("PUT kv/a", "").await.status, 403);
    assert_eq!(consul.with("Host", "other.test").send("PUT kv/a", "").await.status, 421);
    let allowed = consul.with("Origin", "https://ui.test").send("OPTIONS kv/a", "").await;
    assert_eq!(allowed.header("access-control-allow-origin"), Some("https://ui.test"));
    assert_eq!(client.revision().await, revision);
}

#[tokio::test]
async fn a_local_cluster_names_its_addresses() {
    let temporary = tempfile::tempdir().unwrap();
    let up = Up::start(temporary.path(), "--nodes 1 --consul");
    let [url, dns] =
        ["consul", "dns"].map(|name| up.file()["members"][0][name].as_str().unwrap().to_owned());
    assert!(up.printed().contains(&format!("consul {url}  dns {dns}")), "{}", up.printed());
    assert_eq!(http::look(&url, "/v1/catalog/services").await.json(), json!({"consul": []}));
    std::net::TcpStream::connect(dns).expect("DNS listens");
}
