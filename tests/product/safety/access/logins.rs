//! Everything that a caller has opened ends with its login, and nothing else ends a login.

use quorate_client::etcd::calls::Rpc;
use rustix::process::Signal;
use serde_json::json;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Status};

use super::*;
use crate::contract::auth::{FLAGS, add_role, add_user, as_user, grant_role, with_root};
use crate::contract::lock::until_in_line;
use crate::redis::client::{LISTEN, Redis};
use crate::support::api::*;

/// `q` in base64: the name of a lock and of an election.
const QUEUE: &str = "cQ==";

/// A keyspace of one replica, which the member of the test does not keep, and one that it keeps.
const KEYSPACES: [&str; 3] = ["default", "far", "near"];

/// What one user has open.
struct Open {
    streams: Vec<(String, Lines)>,
    waits: Vec<(String, JoinHandle<Answer>)>,
    keep_alives: client::KeepAlives,
    redis: Vec<Redis>,
    /// A call whose message is not sent yet.
    held: (mpsc::Sender<AuthRoleAddRequest>, JoinHandle<Result<(), Status>>),
}

fn hold(client: &Client) -> (mpsc::Sender<AuthRoleAddRequest>, JoinHandle<Result<(), Status>>) {
    let (sender, messages) = mpsc::channel(1);
    let mut grpc = tonic::client::Grpc::new(client.channel());
    let call = tokio::spawn(async move {
        grpc.ready().await.expect("connected");
        let codec = tonic_prost::ProstCodec::<_, AuthRoleAddResponse>::default();
        let path = Rpc::AuthRoleAdd.path().parse().unwrap();
        let request = Request::new(ReceiverStream::new(messages));
        grpc.client_streaming(request, path, codec).await.map(drop)
    });
    (sender, call)
}

async fn open(cluster: &Cluster, at: usize, name: &str) -> Open {
    let json = Json::log_in(cluster, at, name, "pw").await;
    let client = cluster.client_of(at).await.with_token(&json.token);
    let (held, mut waits) = (hold(&client), Vec::new());
    let keys = json!({"keys": {"key": KEY}});
    let mut streams = vec![
        ("/quorate.v1.Discovery/Watch".to_owned(), json!({"query": {"service": "web"}})),
        ("/quorate.v1.Monitor/Watch".to_owned(), json!({})),
        ("/quorate.v1.Cut/Begin".to_owned(), json!({})),
        ("/quorate.v1.Data/Watch?keyspace=shards".to_owned(), keys.clone()),
    ];
    for keyspace in KEYSPACES {
        let lease = async || client.with_keyspace(keyspace).grant(600).await;
        let receive = json!({"group": "g", "lease": lease().await, "wait_ms": 60_000});
        for (path, body) in [
            ("/quorate.v1.Streams/Receive", receive),
            ("/v3/lock/lock", json!({"name": QUEUE, "lease": lease().await})),
            ("/v3/election/campaign", json!({"name": QUEUE, "lease": lease().await})),
        ] {
            let (json, path) = (json.clone(), format!("{path}?keyspace={keyspace}"));
            waits.push((path.clone(), tokio::spawn(async move { json.post(&path, body).await })));
        }
        let of_keyspace = [
            ("/v3/watch", json!({"create_request": {"key": KEY}})),
            ("/v3/election/observe", json!({"name": QUEUE})),
            ("/quorate.v1.Data/Watch", keys.clone()),
            ("/quorate.v1.Config/Watch", json!({"app": "a"})),
            ("/quorate.v1.Streams/Subscribe", json!({})),
        ];
        streams.extend(of_keyspace.map(|(path, it)| (format!("{path}?keyspace={keyspace}"), it)));
    }
    for path in ["/v1/kv/k", "/v1/health/service/web"] {
        for token in [format!("{name}:pw"), json.token.clone()] {
            let url = consul_url(cluster, at);
            let first = consul(&url, &token, "GET", path, "").await;
            let path = format!("{path}?index={}", first.header("x-consul-index").unwrap());
            let what = path.clone();
            let wait = async move { consul(&url, &token, "GET", &path, "").await };
            waits.push((what, tokio::spawn(wait)));
        }
    }
    let mut opened = Vec::new();
    for (path, body) in streams {
        let (lines, _) = json.open(&path, body).await;
        opened.push((path, lines));
    }
    let mut keep_alives = client.keep_alive_stream(client.grant(600).await).await.unwrap();
    keep_alives.1.message().await.expect("renewed");
    let connect = |database| {
        let mut redis = Redis::connect(cluster, at);
        for line in [&format!("AUTH {name} pw"), &format!("SELECT {database}"), "SET r 1"] {
            assert_eq!(redis.ask(line), "OK", "{line}");
        }
        redis
    };
    Open { streams: opened, waits, keep_alives, redis: (0..3).map(connect).collect(), held }
}

async fn has_ended(name: &str, mut open: Open) {
    for (path, mut lines) in open.streams {
        let last = async {
            let mut last = Value::Null;
            while let Some(line) = lines.line().await {
                last = line;
            }
            last
        };
        let last = timeout(LIMIT, last).await.unwrap_or_else(|_| panic!("{name}: {path} goes on"));
        assert_eq!(last["error"]["code"], Code::Unauthenticated as i32, "{name}: {path}: {last}");
    }
    for (path, wait) in open.waits {
        let answer = timeout(LIMIT, wait).await.unwrap_or_else(|_| panic!("{name}: {path} waits"));
        let (answer, expected) =
            (answer.unwrap(), if path.starts_with("/v1/") { 403 } else { 401 });
        assert_eq!(answer.status, expected, "{name}: {path}: {answer:?}");
    }
    let invalid = "etcdserver: invalid auth token";
    let renewal = timeout(LIMIT, open.keep_alives.1.message()).await.expect("the stream ends");
    refused(renewal, Code::Unauthenticated, invalid);
    assert!(open.redis.iter_mut().all(Redis::is_closed), "{name}");
    let (sender, call) = open.held;
    sender.send(AuthRoleAddRequest { name: name.to_owned() }).await.expect("the call is open");
    drop(sender);
    refused(call.await.unwrap(), Code::Unauthenticated, invalid);
}

/// Creates the keyspaces, with a held lock and a consumer group. Returns a member that does not keep `far`.
async fn prepare(cluster: &Cluster) -> usize {
    let root = Json::log_in(cluster, 0, "root", "rootpw").await;
    let create = async |body| root.ok("/quorate.v1.Keyspace/Create", body).await;
    let far = create(json!({"name": "far", "settings": {"replicas": 1}})).await;
    create(json!({"name": "near"})).await;
    create(json!({"name": "shards", "settings": {"shards": 2}})).await;
    create(json!({"name": "eventual", "kind": "KEYSPACE_KIND_EVENTUAL"})).await;
    for keyspace in KEYSPACES {
        let path = |path| format!("{path}?keyspace={keyspace}");
        let lease = root.ok(&path("/v3/lease/grant"), json!({"TTL": 600})).await;
        root.ok(&path("/v3/lock/lock"), json!({"name": QUEUE, "lease": lease["ID"]})).await;
        root.ok(&path("/quorate.v1.Streams/CreateGroup"), json!({"group": "g"})).await;
    }
    usize::from(far["keyspace"]["replicas"][0]["name"] == "n1")
}

#[tokio::test]
async fn everything_that_is_open_ends_with_its_login() {
    let databases = "--redis-db=0=default,1=far,2=eventual";
    let cluster = Cluster::three(&[FLAGS[0], LISTEN, CONSUL, databases]).await;
    let root = with_root(&cluster.client().await).await;
    let at = prepare(&cluster).await;
    let (names, mut all) = (["deleted", "created-again", "new-password", "bystander"], Vec::new());
    for name in names {
        add_user(&root, name, "pw").await;
        grant_role(&root, name, "root").await;
    }
    for name in names {
        all.push(open(&cluster, at, name).await);
    }
    for keyspace in KEYSPACES {
        until_in_line(&root.with_keyspace(keyspace), "q", 1 + 2 * names.len()).await;
    }
    for name in &names[..2] {
        root.auth().user_delete(AuthUserDeleteRequest { name: (*name).to_owned() }).await.unwrap();
    }
    add_user(&root, names[1], "pw").await;
    grant_role(&root, names[1], "root").await;
    // A user that changes its own password gets the answer to that call.
    let own = Json::log_in(&cluster, at, names[2], "pw").await;
    own.ok("/v3/auth/user/changepw", json!({"name": names[2], "password": "new"})).await;

    let mut bystander = all.pop().unwrap();
    for (name, open) in names.into_iter().zip(all) {
        has_ended(name, open).await;
    }
    for keyspace in KEYSPACES {
        until_in_line(&root.with_keyspace(keyspace), "q", 3).await;
    }
    let url = consul_url(&cluster, at);
    for (token, status) in
        [("deleted:pw", 403), ("new-password:pw", 403), ("created-again:pw", 404)]
    {
        assert_eq!(consul(&url, token, "GET", "/v1/kv/k", "").await.status, status, "{token}");
    }
    assert!(bystander.waits.iter().all(|(_, wait)| !wait.is_finished()));
    assert!(bystander.redis.iter_mut().all(|redis| redis.ask("GET r") == "1"));
    for keyspace in KEYSPACES {
        root.with_keyspace(keyspace).write("k", "v").await;
    }
    for (path, lines) in bystander.streams.iter_mut().filter(|it| it.0.starts_with("/v3/watch")) {
        assert!(lines.line().await.unwrap()["result"]["events"].is_array(), "{path}");
    }
    let (sender, call) = bystander.held;
    sender.send(AuthRoleAddRequest { name: "late".to_owned() }).await.unwrap();
    drop(sender);
    call.await.unwrap().expect("the login lasts");
}

#[tokio::test]
async fn a_backup_ends_with_its_login() {
    let cluster = Cluster::single(FLAGS).await;
    let client = cluster.client().await;
    let root = with_root(&client).await;
    add_user(&root, "admin", "pw").await;
    grant_role(&root, "admin", "root").await;
    // More than the buffers between the member and the client hold.
    for key in 0..16 {
        root.write(&key.to_string(), &"x".repeat(1 << 20)).await;
    }
    let admin = as_user(&client, "admin", "pw").await;
    let mut backup = admin.maintenance().snapshot(SnapshotRequest {}).await.unwrap().into_inner();
    backup.message().await.expect("the backup begins");
    root.auth().user_delete(AuthUserDeleteRequest { name: "admin".to_owned() }).await.unwrap();
    let mut last = backup.message().await;
    while matches!(last, Ok(Some(_))) {
        last = backup.message().await;
    }
    refused(last, Code::Unauthenticated, "etcdserver: invalid auth token");
}

#[tokio::test]
async fn a_transaction_begins_while_the_member_cannot_judge_rights() {
    let flags = [FLAGS[0], LISTEN, "--redis-db=0=default", "--users-max-age=5s"];
    let cluster = Cluster::three(&flags).await;
    with_root(&cluster.client().await).await;
    let [mut redis, mut other] = [0, 0].map(|member| Redis::connect(&cluster, member));
    assert_eq!([redis.ask("AUTH root rootpw"), other.ask("AUTH root rootpw")], ["OK", "OK"]);
    (1..3).for_each(|member| cluster.signal(member, Signal::STOP));
    let is_unsure = async || other.ask("PING").starts_with("-TRYAGAIN");
    eventually("the users are outdated", LIMIT, is_unsure).await;
    assert_eq!(redis.ask("MULTI"), "OK");
    (1..3).for_each(|member| cluster.signal(member, Signal::CONT));
    eventually("the users are confirmed", LIMIT, async || other.ask("GET a") == "null").await;
    let replies = ["SET a 1", "DISCARD", "EXISTS a"].map(|line| redis.ask(line));
    assert_eq!(replies, ["QUEUED", "OK", "0"]);
}

#[tokio::test]
async fn a_signed_token_ends_with_its_login_for_every_call() {
    let secret = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(secret.path(), "a secret of all members").unwrap();
    let jwt = format!("--auth-token=jwt,sign-method=HS256,priv-key={}", secret.path().display());
    let cluster = Cluster::single(&[FLAGS[0], &jwt]).await;
    let client = cluster.client().await;
    let root = with_root(&client).await;
    // As in etcd, an administrator makes one change after the other with one token.
    add_user(&root, "admin", "pw").await;
    grant_role(&root, "admin", "root").await;
    let admin = as_user(&client, "admin", "pw").await;
    let lease = admin.grant(600).await;
    add_role(&admin, "first").await;
    admin.keep_alive(lease).await.expect("the login lasts");

    root.auth().user_delete(AuthUserDeleteRequest { name: "admin".to_owned() }).await.unwrap();
    add_user(&root, "admin", "pw").await;
    grant_role(&root, "admin", "root").await;
    let results = [
        admin.auth().role_add(AuthRoleAddRequest { name: "second".to_owned() }).await.map(drop),
        admin.maintenance().snapshot(SnapshotRequest {}).await.map(drop),
        admin.keep_alive(lease).await.map(drop),
        admin.status().await.map(drop),
    ];
    for result in results {
        refused(result, Code::InvalidArgument, "etcdserver: revision of auth store is old");
    }
}

#[tokio::test]
async fn a_member_that_receives_a_keyspace_keeps_its_tokens() {
    let cluster = Cluster::three(FLAGS).await;
    with_root(&cluster.client().await).await;
    let root = Json::log_in(&cluster, 0, "root", "rootpw").await;
    let create = json!({"name": "other", "settings": {"replicas": 1}});
    root.ok("/quorate.v1.Keyspace/Create", create).await;
    root.ok("/v3/kv/put?keyspace=other", json!({"key": KEY})).await;
    root.ok("/quorate.v1.Keyspace/Alter", json!({"name": "other", "replicas": 3})).await;
    for member in 0..3 {
        let client = cluster.client_of(member).await.with_token(&root.token);
        let has_copy = async || {
            let own = client.status().await.expect("the token is valid").header.unwrap();
            let status = client.with_keyspace("other").status().await;
            let header = status.ok().and_then(|status| status.header);
            header.is_some_and(|it| it.member_id == own.member_id && it.revision > 1)
        };
        eventually("the member serves its own copy", LIMIT, has_copy).await;
        client.range(get("k")).await.expect("the token is valid");
    }
}
