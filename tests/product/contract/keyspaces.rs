//! Keyspaces: what etcd does not have. Each of them answers etcd's whole API, and knows nothing of the others.

use quorate_client::etcd::etcdserverpb::alarm_request::AlarmAction;
use quorate_client::etcd::etcdserverpb::{
    AlarmRequest, AlarmType, CompactionRequest, LeaseGrantRequest, PutRequest, TxnRequest,
    WatchCreateRequest,
};
use quorate_client::native::{
    KeyspaceAlterRequest, KeyspaceCreateRequest, KeyspaceDeleteRequest, KeyspaceDescribeRequest,
    KeyspaceListRequest, KeyspaceSettings,
};
use quorate_client::{Client, Error, Options, Outcome, op};
use serde_json::json;
use std::time::Duration;

use crate::commands::common::quorate;
use crate::support::http::send;
use crate::support::{Cluster, Code, eventually};

/// How long two members may take to elect a leader.
pub const PATIENCE: Duration = Duration::from_secs(30);

pub fn client_of(cluster: &Cluster) -> Client {
    let endpoints = (0..cluster.size()).map(|i| cluster.endpoint(i).to_owned());
    Client::with_endpoints(endpoints).expect("valid endpoints")
}

pub async fn create(client: &Client, name: &str, settings: KeyspaceSettings) -> Client {
    let request = KeyspaceCreateRequest {
        name: name.to_owned(),
        settings: Some(settings),
        ..Default::default()
    };
    let created = client.keyspace_create(request).await.expect("created").keyspace.expect("one");
    assert!(!created.moves, "it can be used at once");
    client.keyspace(name).expect("a valid name")
}

#[track_caller]
pub fn refused<T: std::fmt::Debug>(answer: Result<T, Error>, code: Code, words: &[&str]) {
    let error = answer.expect_err("it should be refused");
    assert_eq!(error.code(), Some(code), "{error}");
    for word in words {
        assert!(error.to_string().contains(word), "{word:?} is missing: {error}");
    }
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn each_keyspace_has_its_own_keys_revisions_leases_and_watchers() {
    let cluster = Cluster::three(&[]).await;
    let client = client_of(&cluster);
    let orders = create(&client, "orders", KeyspaceSettings::default()).await;
    client.kv().put("k", "in the default one").await.unwrap();
    let watch = WatchCreateRequest { key: "k".into(), ..WatchCreateRequest::default() };
    let mut watcher = orders.watch(watch).await.unwrap();

    let lease = LeaseGrantRequest { ttl: 600, id: 7 };
    orders.lease_grant(lease).await.unwrap();
    let put =
        PutRequest { lease: 7, key: "k".into(), value: "an order".into(), ..PutRequest::default() };
    let revision = orders.put(put).await.unwrap().header.unwrap().revision;
    assert_eq!(revision, 2, "the first write of a store");
    let seen = watcher.next().await.expect("a connection").expect("the watcher goes on");
    let event = seen.events[0].clone();
    assert_eq!(event.kv.unwrap().value, "an order");

    assert_eq!(client.kv().get("k").await.unwrap().unwrap(), "in the default one");
    assert_eq!(client.leases(Default::default()).await.unwrap().leases, []);
    orders.compact(CompactionRequest { revision: 2, physical: true }).await.unwrap();

    // The JSON API takes the same header.
    let body = json!({"key": "aw=="}).to_string();
    let headers = [("quorate-keyspace", "orders")];
    let answer = send(cluster.endpoint(0), "POST", "/v3/kv/range", &headers, &body).await;
    assert_eq!(answer.json()["kvs"][0]["lease"], "7", "{answer:?}");

    let none = client.keyspace("order").unwrap().kv().get("k").await;
    refused(none, Code::NotFound, &["\"order\"", "quorate keyspace list"]);
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn limits_name_the_keyspace_the_value_and_the_way_out() {
    let cluster = Cluster::single(&[]).await;
    let client = client_of(&cluster);
    let settings = KeyspaceSettings {
        max_keys: 1,
        max_leases: 1,
        max_watchers: 1,
        ..KeyspaceSettings::default()
    };
    let small = create(&client, "small", settings).await;
    small.kv().put("a", "1").await.unwrap();
    small.kv().put("a", "2").await.expect("no new key");
    refused(
        small.kv().put("b", "1").await,
        Code::ResourceExhausted,
        &["\"small\"", "2 keys", "limit is 1"],
    );
    small.lease_grant(LeaseGrantRequest { ttl: 60, id: 1 }).await.unwrap();
    let second = small.lease_grant(LeaseGrantRequest { ttl: 60, id: 2 }).await;
    refused(second, Code::ResourceExhausted, &["2 leases", "limit is 1", "revoke some"]);
    let watch = || small.watch(WatchCreateRequest { key: "a".into(), ..Default::default() });
    let _first = watch().await.unwrap();
    let end = watch().await.unwrap().next().await.unwrap().expect("the reason");
    assert!(end.canceled && end.cancel_reason.contains("\"small\" has 1 watchers"), "{end:?}");

    let more =
        KeyspaceAlterRequest { name: "small".into(), max_keys: Some(2), ..Default::default() };
    client.keyspace_alter(more).await.unwrap();
    small.kv().put("b", "1").await.expect("the limit is higher");

    let again = KeyspaceCreateRequest { name: "small".into(), ..Default::default() };
    refused(client.keyspace_create(again).await, Code::AlreadyExists, &["\"small\""]);
    let nameless = KeyspaceCreateRequest { name: "a b".into(), ..Default::default() };
    refused(client.keyspace_create(nameless).await, Code::InvalidArgument, &["\"a b\"", "64"]);
    let settings = Some(KeyspaceSettings { replicas: 2, ..KeyspaceSettings::default() });
    let many = KeyspaceCreateRequest { name: "many".into(), settings, ..Default::default() };
    refused(
        client.keyspace_create(many).await,
        Code::FailedPrecondition,
        &["2 replicas", "there are 1"],
    );

    let action = AlarmAction::Activate as i32;
    let alarm = AlarmRequest { action, alarm: AlarmType::Nospace as i32, member_id: 1 };
    client.alarm(alarm).await.expect("the default keyspace counts as full");
    let another = KeyspaceCreateRequest { name: "another".into(), ..Default::default() };
    let way_out = ["default keyspace", "quorate alarm disarm"];
    refused(client.keyspace_create(another).await, Code::ResourceExhausted, &way_out);

    let delete = |force| KeyspaceDeleteRequest { name: "small".into(), force };
    refused(client.keyspace_delete(delete(false)).await, Code::FailedPrecondition, &["2 keys"]);
    client.keyspace_delete(delete(true)).await.unwrap();
    refused(small.kv().get("a").await, Code::NotFound, &["\"small\""]);
    let left = client.keyspace_list(KeyspaceListRequest {}).await.unwrap().keyspaces;
    assert_eq!(left.iter().map(|keyspace| &keyspace.name).collect::<Vec<_>>(), ["default"]);
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_full_keyspace_takes_a_transaction_that_deletes_as_many_keys_as_it_puts() {
    let cluster = Cluster::single(&[]).await;
    let settings = KeyspaceSettings { max_keys: 1, ..KeyspaceSettings::default() };
    let small = create(&client_of(&cluster), "small", settings).await;
    small.kv().put("a", "1").await.unwrap();
    let txn = |success| small.txn(TxnRequest { success, ..TxnRequest::default() });
    let put = |key| op::put(key, "1");
    txn(vec![op::delete("a"), put("b")]).await.expect("as many keys as before");
    txn(vec![op::delete("b"), put("a")]).await.expect("the same again");
    // Each of these would leave two keys.
    for ops in [
        vec![op::delete("a"), put("b"), put("c")],
        vec![op::delete("a"), op::delete("a"), put("b"), put("c")],
        vec![op::delete("nothing"), put("b")],
    ] {
        refused(txn(ops).await, Code::ResourceExhausted, &["2 keys", "limit is 1"]);
    }
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_keyspace_survives_killed_members() {
    let mut cluster = Cluster::three(&[]).await;
    let client = client_of(&cluster);
    let orders = create(&client, "orders", KeyspaceSettings::default()).await;
    for i in 0..3 {
        orders.kv().put("k", i.to_string()).await.unwrap();
        cluster.kill(i);
        eventually("the others take a write", PATIENCE, async || {
            orders.kv().put("k", format!("without {i}")).await.is_ok()
        })
        .await;
        cluster.restart(i).await;
    }
    assert_eq!(orders.kv().get("k").await.unwrap().unwrap(), "without 2");
    let described = KeyspaceDescribeRequest { name: "orders".into() };
    let described = client.keyspace_describe(described).await.unwrap().keyspace.unwrap();
    assert_eq!(described.replicas.len(), 3);
}

/// The member that takes the call has no connection to the one that keeps the keyspace, so it has sent nothing.
#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_write_that_cannot_be_passed_on_was_not_applied() {
    let mut cluster = Cluster::three(&[]).await;
    let client = client_of(&cluster);
    let settings = KeyspaceSettings { replicas: 1, ..KeyspaceSettings::default() };
    create(&client, "orders", settings).await;
    let described = KeyspaceDescribeRequest { name: "orders".into() };
    let described = client.keyspace_describe(described).await.unwrap().keyspace.unwrap();
    let keeper = (0..3).find(|i| described.replicas[0].name == format!("n{}", i + 1)).unwrap();
    cluster.kill(keeper);
    let options = Options {
        endpoints: vec![cluster.endpoint((keeper + 1) % 3).to_owned()],
        request_timeout: Some(Duration::from_secs(1)),
        ..Options::default()
    };
    let other = Client::new(options).unwrap().keyspace("orders").unwrap();
    let error = other.kv().put("k", "v").await.expect_err("nobody keeps the keyspace");
    assert_eq!(error.outcome(), Outcome::NotApplied, "{error}");
    assert!(error.to_string().contains(cluster.endpoint(keeper)), "{error}");

    let directory = tempfile::TempDir::new_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
    let endpoint = cluster.endpoint((keeper + 1) % 3);
    let save =
        |more| quorate(directory.path(), &format!("snapshot save f --endpoints {endpoint} {more}"));
    let refused = save("").err;
    assert!(refused.contains("save the others with --without orders"), "{refused}");
    save("--without orders").ok();
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn any_member_serves_a_keyspace_that_another_one_keeps() {
    let cluster = Cluster::three(&[]).await;
    let client = client_of(&cluster);
    let settings = KeyspaceSettings { replicas: 1, ..KeyspaceSettings::default() };
    let orders = create(&client, "orders", settings).await;
    orders.kv().put("k", "v").await.unwrap();
    for i in 0..3 {
        let member = Client::with_endpoints([cluster.endpoint(i).to_owned()]).unwrap();
        assert_eq!(member.keyspace("orders").unwrap().kv().get("k").await.unwrap().unwrap(), "v");
        let described = KeyspaceDescribeRequest { name: "orders".into() };
        let described = member.keyspace_describe(described).await.unwrap().keyspace.unwrap();
        assert_eq!((described.replicas.len(), described.keys), (1, Some(1)));
        let delete = KeyspaceDeleteRequest { name: "orders".into(), force: false };
        refused(member.keyspace_delete(delete).await, Code::FailedPrecondition, &["1 keys"]);
    }

    let watch = WatchCreateRequest { key: "k".into(), ..WatchCreateRequest::default() };
    let mut watcher = orders.watch(watch).await.unwrap();
    let delete = KeyspaceDeleteRequest { name: "orders".into(), force: true };
    client.keyspace_delete(delete).await.unwrap();
    let ended = tokio::time::timeout(PATIENCE, watcher.next()).await.expect("the watcher is told");
    refused(ended, Code::NotFound, &["keyspace"]);
}
