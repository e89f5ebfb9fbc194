//! Tenants: users whose roles have permissions in some keyspaces, and what they learn of the others.

use std::time::Duration;

use quorate_client::etcd::authpb::Permission;
use quorate_client::etcd::authpb::permission::Type::{Read, Readwrite};
use quorate_client::native::keyspace_client::KeyspaceClient;
use quorate_client::native::{
    KeyspaceCreateRequest, KeyspaceDeleteRequest, KeyspaceDescribeRequest, KeyspaceInfo,
    KeyspaceListRequest, KeyspaceSettings,
};
use rustix::process::Signal;
use tonic::Status;

use crate::contract::auth::{FLAGS, add_role, add_user, allow, as_user, grant_role, with_root};
use crate::contract::auth_rights::denied;
use crate::support::api::*;
use crate::support::http::{look, send};
use crate::support::*;

const LIMIT: Duration = Duration::from_secs(40);

async fn create(client: &Client, name: &str, settings: KeyspaceSettings) {
    let request = KeyspaceCreateRequest {
        name: name.to_owned(),
        settings: Some(settings),
        ..Default::default()
    };
    KeyspaceClient::new(client.channel()).create(request).await.expect("created");
}

async fn delete_keyspace(client: &Client, name: &str) {
    let request = KeyspaceDeleteRequest { name: name.to_owned(), force: true };
    KeyspaceClient::new(client.channel()).delete(request).await.expect("deleted");
}

async fn list(client: &Client) -> Vec<KeyspaceInfo> {
    let answer = KeyspaceClient::new(client.channel()).list(KeyspaceListRequest {}).await;
    answer.expect("any user may list").into_inner().keyspaces
}

fn names(keyspaces: &[KeyspaceInfo]) -> Vec<&str> {
    keyspaces.iter().map(|keyspace| keyspace.name.as_str()).collect()
}

async fn describe(client: &Client, name: &str) -> Result<KeyspaceInfo, Status> {
    let request = KeyspaceDescribeRequest { name: name.to_owned() };
    let answer = KeyspaceClient::new(client.channel()).describe(request).await?;
    Ok(answer.into_inner().keyspace.expect("a keyspace"))
}

/// Adds a user with a role of the same name that may do everything in one keyspace.
async fn tenant(root: &Client, name: &str, keyspace: &str) -> Client {
    add_user(root, name, "pw").await;
    add_role(root, name).await;
    grant_role(root, name, name).await;
    allow(&root.with_keyspace(keyspace), name, Readwrite, b"\0", b"\0").await.expect("granted");
    as_user(root, name, "pw").await
}

/// Takes a permission on the keys from `key` to `end` away from the role `alice`.
async fn revoke(client: &Client, key: &[u8], end: &[u8]) -> Result<(), Status> {
    let request = AuthRoleRevokePermissionRequest {
        role: "alice".to_owned(),
        key: key.to_vec().into(),
        range_end: end.to_vec().into(),
    };
    client.auth().role_revoke_permission(request).await.map(drop)
}

async fn permissions(client: &Client, role: &str) -> Result<Vec<Permission>, Status> {
    let request = AuthRoleGetRequest { role: role.to_owned() };
    Ok(client.auth().role_get(request).await?.into_inner().perm)
}

/// The answer for a keyspace that does not exist, or that the caller must not know of.
#[track_caller]
fn unknown<T: std::fmt::Debug>(result: Result<T, Status>, name: &str) {
    let text = format!(
        "quorate: there is no keyspace {name:?}: `quorate keyspace list` shows those that exist"
    );
    refused(result, Code::NotFound, &text);
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_tenant_knows_its_own_keyspaces_only() {
    let cluster = Cluster::three(FLAGS).await;
    let root = with_root(&cluster.client().await).await;
    // One copy each, so that most members have to pass the calls on.
    let settings = KeyspaceSettings { replicas: 1, ..KeyspaceSettings::default() };
    create(&root, "orders", settings).await;
    create(&root, "carts", settings).await;
    let orders = tenant(&root, "alice", "orders").await.with_keyspace("orders");
    let carts = tenant(&root, "bob", "carts").await.with_keyspace("carts");
    for i in 0..3 {
        let member = cluster.client_of(i).await;
        let alice = as_user(&member, "alice", "pw").await;
        let bob = as_user(&member, "bob", "pw").await;
        alice.with_keyspace("orders").write("k", "an order").await;
        bob.with_keyspace("carts").write("k", "a cart").await;
        assert_eq!(orders.read("k").await.expect("a pair").value, "an order");
        assert_eq!(carts.read("k").await.expect("a pair").value, "a cart");
        for hidden in ["carts", "nothing"] {
            unknown(alice.with_keyspace(hidden).range(get("k")).await, hidden);
            unknown(alice.with_keyspace(hidden).put(put("k", "v")).await, hidden);
            unknown(describe(&alice, hidden).await, hidden);
            unknown(permissions(&alice.with_keyspace(hidden), "alice").await, hidden);
        }
        denied(alice.range(get("k")).await);
        assert_eq!(names(&list(&alice).await), ["orders"]);
        assert_eq!(names(&list(&root).await), ["default", "carts", "orders"]);
        let described = describe(&alice, "orders").await.expect("its own");
        assert_eq!((described.keys, described.permissions.len()), (Some(1), 1));
        assert_eq!(described.permissions[0].role, "alice");
        denied(KeyspaceClient::new(alice.channel()).create(KeyspaceCreateRequest::default()).await);
    }
    // The JSON API takes the same headers.
    let token = root.login("bob", "pw").await.expect("login");
    let headers = [("Authorization", token.as_str()), ("quorate-keyspace", "orders")];
    let answer =
        send(cluster.endpoint(0), "POST", "/v3/kv/range", &headers, "{\"key\":\"aw==\"}").await;
    assert_eq!(answer.status, 404, "{answer:?}");
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_permission_concerns_the_keyspace_in_the_metadata() {
    let cluster = Cluster::single(FLAGS).await;
    let root = with_root(&cluster.client().await).await;
    create(&root, "orders", KeyspaceSettings::default()).await;
    let alice = tenant(&root, "alice", "orders").await;
    let orders = root.with_keyspace("orders");
    allow(&orders, "alice", Read, b"a", b"b").await.expect("granted");
    allow(&root, "alice", Read, b"d", b"").await.expect("granted");
    let keys = |permissions: Vec<Permission>| {
        permissions.into_iter().map(|one| text(&one.key)).collect::<Vec<_>>()
    };
    assert_eq!(keys(permissions(&root, "alice").await.unwrap()), ["d"]);
    assert_eq!(keys(permissions(&orders, "alice").await.unwrap()), ["\0", "a"]);
    assert_eq!(
        keys(permissions(&alice.with_keyspace("orders"), "alice").await.unwrap()),
        ["\0", "a"]
    );
    assert_eq!(names(&list(&alice).await), ["default", "orders"]);

    let nowhere = root.with_keyspace("nowhere");
    unknown(allow(&nowhere, "alice", Read, b"a", b"").await, "nowhere");
    unknown(permissions(&nowhere, "alice").await, "nowhere");
    // Only an administrator learns which keyspaces there are.
    denied(allow(&alice.with_keyspace("nowhere"), "alice", Read, b"a", b"").await);
    denied(allow(&alice.with_keyspace("orders"), "alice", Read, b"a", b"").await);
    let invalid = "etcdserver: invalid auth management";
    refused(allow(&orders, "alice", Read, b"b", b"a").await, Code::InvalidArgument, invalid);
    let missing = "etcdserver: permission is not granted to the role";
    refused(revoke(&orders, b"d", b"").await, Code::FailedPrecondition, missing);
    let no_role = "etcdserver: role name not found";
    refused(allow(&orders, "nobody", Read, b"a", b"").await, Code::FailedPrecondition, no_role);

    let back = DowngradeRequest { action: 1, version: "0.1.0+4".to_owned() };
    let unreadable = "quorate: roles have permissions in keyspaces, which the older version cannot read: revoke \
                      them first";
    refused(root.maintenance().downgrade(back).await, Code::FailedPrecondition, unreadable);

    // A keyspace with the same name is another one.
    delete_keyspace(&root, "orders").await;
    create(&root, "orders", KeyspaceSettings::default()).await;
    unknown(alice.with_keyspace("orders").range(get("k")).await, "orders");
    assert!(permissions(&orders, "alice").await.unwrap().is_empty());
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn open_streams_end_when_the_rights_in_their_keyspace_change() {
    let cluster = Cluster::single(FLAGS).await;
    let client = cluster.client().await;
    create(&client, "orders", KeyspaceSettings::default()).await;
    let (mut of_nobody, _) = Watching::open(&client.with_keyspace("orders"), watch_key("k")).await;
    let root = with_root(&client).await;
    let orders = root.with_keyspace("orders");
    let canceled = async |watching: &mut Watching, word: &str| {
        let answer = watching.next().await;
        assert!(answer.canceled && answer.cancel_reason.contains(word), "{answer:?}");
    };
    orders.write("k", "1").await;
    canceled(&mut of_nobody, "user name is empty").await;

    let alice = tenant(&root, "alice", "orders").await.with_keyspace("orders");
    let (mut watching, _) = Watching::open(&alice, watch_key("k")).await;
    let (empty, full) = (alice.grant(600).await, alice.grant(600).await);
    alice.put(PutRequest { lease: full, ..put("leased", "v") }).await.expect("its own lease");
    let (renew_empty, mut renewed_empty) = alice.keep_alive_stream(empty).await.expect("open");
    let (renew, mut renewed) = alice.keep_alive_stream(full).await.expect("open");
    for stream in [&mut renewed_empty, &mut renewed] {
        assert_eq!(stream.message().await.unwrap().expect("an answer").ttl, 600);
    }
    orders.write("k", "2").await;
    assert_eq!(watching.next().await.events.len(), 1);

    revoke(&orders, b"\0", b"\0").await.expect("revoked");
    orders.write("k", "3").await;
    canceled(&mut watching, "permission denied").await;
    for (requests, answers, id) in
        [(renew_empty, &mut renewed_empty, empty), (renew, &mut renewed, full)]
    {
        requests.send(LeaseKeepAliveRequest { id }).await.expect("it is open");
        denied(answers.message().await);
    }
    unknown(alice.range(get("k")).await, "orders");
    unknown(alice.revoke(full).await, "orders");
}

/// A member that keeps a keyspace alone serves it without the others, but not for ever to users that may have been revoked.
#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_member_without_a_majority_stops_serving_users_that_may_be_gone() {
    let cluster = Cluster::three(FLAGS).await;
    let root = with_root(&cluster.client().await).await;
    let settings = KeyspaceSettings { replicas: 1, ..KeyspaceSettings::default() };
    create(&root, "orders", settings).await;
    tenant(&root, "alice", "orders").await;
    let keeper = describe(&root, "orders").await.unwrap().replicas[0].name.clone();
    let keeper = (0..3).find(|i| keeper == format!("n{}", i + 1)).expect("one of them");
    let member = cluster.client_of(keeper).await;
    let alice = as_user(&member, "alice", "pw").await.with_keyspace("orders");
    let (mut watching, _) = Watching::open(&alice, watch_key("k")).await;
    alice.write("k", "1").await;
    assert_eq!(watching.next().await.events.len(), 1);

    let others = || (0..3).filter(|i| *i != keeper);
    others().for_each(|i| cluster.signal(i, Signal::STOP));
    alice.write("k", "2").await;
    assert_eq!(watching.next().await.events.len(), 1, "it goes on for a while");
    eventually("the member doubts its users", LIMIT, async || {
        let refusal = alice.put(put("k", "3")).await.err();
        refusal.is_some_and(|status| {
            let told = status.message().contains("may not know the newest users");
            told && status.code() == Code::Unavailable
        })
    })
    .await;
    others().for_each(|i| cluster.signal(i, Signal::CONT));
    eventually("the member is sure again", LIMIT, async || alice.put(put("k", "4")).await.is_ok())
        .await;
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn metrics_name_the_keyspace() {
    let cluster = Cluster::single(&[]).await;
    let client = cluster.client().await;
    let settings = KeyspaceSettings { max_keys: 1, ..KeyspaceSettings::default() };
    create(&client, "orders", settings).await;
    create(&client, "idle", KeyspaceSettings::default()).await;
    let orders = client.with_keyspace("orders");
    let (_watching, _) = Watching::open(&orders, watch_key("k")).await;
    orders.write("k", "v").await;
    orders.grant(600).await;
    orders.put(put("l", "v")).await.expect_err("above the limit");
    let samples = async || {
        let page = look(cluster.endpoint(0), "/metrics").await.body;
        let of_keyspaces = page.lines().filter(|line| line.starts_with("quorate_keyspace_"));
        let mut samples: Vec<String> = of_keyspaces.map(str::to_owned).collect();
        samples.retain(|sample| !sample.starts_with("quorate_keyspace_bytes"));
        samples
    };
    let expected = [
        "quorate_keyspace_keys{keyspace=\"orders\"} 1",
        "quorate_keyspace_keys{keyspace=\"idle\"} 0",
        "quorate_keyspace_is_leader{keyspace=\"orders\"} 1",
        "quorate_keyspace_is_leader{keyspace=\"idle\"} 1",
        "quorate_keyspace_leases{keyspace=\"orders\"} 1",
        "quorate_keyspace_watchers{keyspace=\"orders\"} 1",
        "quorate_keyspace_requests_total{keyspace=\"orders\"} 4",
        "quorate_keyspace_refused_total{keyspace=\"orders\",limit=\"max_keys\"} 1",
    ];
    assert_eq!(samples().await, expected);
    delete_keyspace(&client, "orders").await;
    assert!(samples().await.iter().all(|sample| sample.contains("\"idle\"")), "orders is gone");
}
