//! Quorate's own API for keys, `quorate.v1.Data`, which etcd does not have: all calls through the Rust client, and what they say to bad
//! input. How fresh the answers are is tested in `data_freshness`.

use std::time::Duration;

use quorate_client::etcd::etcdserverpb::{CompactionRequest, LeaseGrantRequest};
use quorate_client::native::operation_result::Kind as Result;
use quorate_client::native::{
    Condition, DataGetRequest, DataPutRequest, DataScanRequest, Item, Keys, Level, Operation,
    Served,
};
use quorate_client::{Client, Data, Error, Options, WriteError};

use crate::support::{Cluster, Code, shared_endpoint, text};

/// The longest that a test waits for changes.
const LIMIT: Duration = Duration::from_secs(30);

async fn client() -> Client {
    Client::with_endpoints([shared_endpoint().await.to_owned()]).expect("an endpoint")
}

#[track_caller]
fn refused<T: std::fmt::Debug>(result: std::result::Result<T, Error>, code: Code, words: &[&str]) {
    let error = result.expect_err("it should be refused");
    assert_eq!(error.code(), Some(code), "{error}");
    for word in words {
        assert!(error.to_string().contains(word), "{word:?} is missing: {error}");
    }
}

/// The reason of a write that was not applied.
fn not_applied(error: WriteError) -> Error {
    match error {
        WriteError::NotApplied(reason) => reason,
        WriteError::Unknown(reason) => panic!("the outcome is known: {reason}"),
    }
}

fn linearizable(served: &Served) -> i64 {
    assert_eq!((served.level(), served.staleness_ms), (Level::Linearizable, Some(0)));
    served.position.parse().expect("a revision")
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_key_is_written_read_and_deleted_by_its_version() {
    let client = client().await;
    let data = client.data();
    assert_eq!(data.get("d1/k").await.unwrap().value, None);
    let first = data.put_if("d1/k", "1", "").await.expect("the key does not exist");
    let read = data.get("d1/k").await.unwrap();
    let (key, value, version) = ("d1/k".into(), "1".into(), first.clone());
    let expected = Item { key, value, version, ..Item::default() };
    assert_eq!(read.value, Some(expected));
    assert!(linearizable(&read.served) >= first.parse::<i64>().unwrap());

    let second = data.put_if("d1/k", "2", &first).await.expect("nobody has written it since");
    for (version, words) in [(&first[..], "not"), ("", "has version")] {
        let conflict = data.put_if("d1/k", "3", version).await.expect_err("another version");
        assert!(conflict.is_conflict(), "{conflict}");
        refused::<()>(Err(not_applied(conflict)), Code::Aborted, &["\"d1/k\"", &second, words]);
    }
    let gone = data.put_if("d1/none", "3", &first).await.expect_err("there is no such key");
    refused::<()>(Err(not_applied(gone)), Code::Aborted, &["\"d1/none\" does not exist"]);

    // etcd's API has the same keys.
    assert_eq!(client.kv().get("d1/k").await.unwrap().unwrap(), "2");
    let lease = client.lease_grant(LeaseGrantRequest { ttl: 60, id: 0 }).await.unwrap().id;
    let (key, value) = ("d1/leased".into(), "v".into());
    data.put_request(DataPutRequest { key, value, lease, ..Default::default() }).await.unwrap();
    assert_eq!(data.get("d1/leased").await.unwrap().value.unwrap().lease, lease);
    client
        .lease_revoke(quorate_client::etcd::etcdserverpb::LeaseRevokeRequest { id: lease })
        .await
        .unwrap();
    assert_eq!(data.get("d1/leased").await.unwrap().value, None);

    let conflict = data.delete_if("d1/k", &first).await.expect_err("another version");
    assert!(conflict.is_conflict(), "{conflict}");
    assert!(data.delete_if("d1/k", &second).await.unwrap());
    assert!(!data.delete("d1/k").await.unwrap(), "it is deleted already");
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_scan_shows_one_state_over_all_its_pages() {
    let cluster = Cluster::single(&[]).await;
    let client = Client::with_endpoints([cluster.endpoint(0).to_owned()]).unwrap();
    let data = client.data();
    // More than one response: a response has as much as a request may have.
    let value = vec![b'x'; 100_000];
    for i in 0..40 {
        data.put(format!("k{i:02}"), &value).await.unwrap();
    }
    let names = |items: &[Item]| items.iter().map(|item| text(&item.key)).collect::<Vec<_>>();
    let all: Vec<String> = (0..40).map(|i| format!("k{i:02}")).collect();
    let mut scan = data.scan(Keys::prefix("k"));
    let items = scan.rest().await.unwrap();
    assert_eq!(names(&items), all);
    assert!(items.iter().all(|item| item.value == value));
    let position = linearizable(scan.served().expect("it has begun"));
    assert_eq!(items[39].version, position.to_string());

    let page = DataScanRequest {
        keys: Some(Keys { start: "k05".into(), end: "k30".into(), ..Keys::default() }),
        limit: 10,
        keys_only: true,
        ..Default::default()
    };
    let mut first = data.scan_request(page.clone());
    assert_eq!(names(&first.rest().await.unwrap()), all[5..15]);
    // The second page shows the state of the first one.
    data.delete("k15").await.unwrap();
    data.put("k16x", "new").await.unwrap();
    let next = |continuation: &[u8]| DataScanRequest {
        continuation: continuation.to_vec().into(),
        ..page.clone()
    };
    let mut second = data.scan_request(next(first.continuation()));
    let items = second.rest().await.unwrap();
    assert_eq!(names(&items), all[15..25]);
    assert!(items.iter().all(|item| item.value.is_empty()), "only keys were asked for");
    let served = second.served().unwrap();
    assert_eq!((served.level(), served.staleness_ms), (Level::Local, None));
    assert_eq!(served.position, position.to_string());
    let mut last = data.scan_request(next(second.continuation()));
    assert_eq!(names(&last.rest().await.unwrap()), all[25..30]);
    assert!(last.continuation().is_empty());

    let elsewhere = DataScanRequest { keys: Some(Keys::prefix("x")), ..next(first.continuation()) };
    refused(data.scan_request(elsewhere).rest().await, Code::InvalidArgument, &["another scan"]);
    let newest = CompactionRequest { revision: position + 2, physical: false };
    client.compact(newest).await.unwrap();
    let late = data.scan_request(next(first.continuation())).rest().await;
    refused(late, Code::OutOfRange, &["compacted", "begin the scan again"]);
    let mut changes = data.watch_after(Keys::all(), &position.to_string());
    refused(changes.next().await, Code::OutOfRange, &["compacted", "scan the keys"]);
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn the_operations_of_a_batch_have_results_of_their_own() {
    let data = client().await.data();
    data.put("d2/old", "1").await.unwrap();
    let conditional = DataPutRequest {
        key: "d2/old".into(),
        value: "2".into(),
        if_version: Some(String::new()),
        ..Default::default()
    };
    let operations = vec![
        Operation::get("d2/old"),
        Operation::put("d2/new", "1"),
        conditional.into(),
        Operation::delete("d2/none"),
        Operation::get(""),
    ];
    let mut results = data.batch(operations).await.unwrap().into_iter();
    let mut next = || results.next().expect("as many as operations");
    let Ok(Result::Get(read)) = next() else { panic!("the first one reads") };
    assert_eq!(read.item.expect("it exists").value, "1");
    linearizable(&read.served.expect("each result says how it was served"));
    assert!(matches!(next(), Ok(Result::Put(_))));
    assert!(next().expect_err("the key exists").is_conflict());
    assert!(matches!(next(), Ok(Result::Delete(deleted)) if !deleted.existed));
    refused(next().map_err(not_applied), Code::InvalidArgument, &["key is not provided"]);
    assert_eq!(data.get("d2/new").await.unwrap().value.unwrap().value, "1");
    assert_eq!(data.get("d2/old").await.unwrap().value.unwrap().value, "1");
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_transaction_applies_everything_or_nothing() {
    let data = client().await.data();
    let version = data.put("d3/from", "10").await.unwrap();
    let conditions =
        vec![Condition::version("d3/from", &version), Condition::exists("d3/to", false)];
    let operations = || {
        vec![Operation::put("d3/from", "9"), Operation::put("d3/to", "1"), Operation::get("d3/to")]
    };
    let done = data.transact(conditions.clone(), operations()).await.unwrap();
    let revision = linearizable(&done.served).to_string();
    let [Result::Put(from), Result::Put(to), Result::Get(read)] = &done.value[..] else {
        panic!("{:?}", done.value)
    };
    assert_eq!((&from.version, &to.version), (&revision, &revision));
    assert_eq!(read.item.as_ref().unwrap().value, "1", "it sees the writes before it");

    let again = data.transact(conditions, operations()).await.expect_err("the version is old");
    assert!(again.is_conflict());
    refused::<()>(Err(not_applied(again)), Code::Aborted, &["\"d3/from\"", &revision, &version]);
    assert_eq!(data.get("d3/from").await.unwrap().value.unwrap().value, "9");

    let reads = vec![Operation::get("d3/from"), Operation::get("d3/none")];
    let read = data.transact(vec![Condition::value("d3/to", "1")], reads.clone()).await.unwrap();
    linearizable(&read.served);
    assert!(matches!(&read.value[1], Result::Get(none) if none.item.is_none()));
    let other = data.transact(vec![Condition::value("d3/to", "2")], reads).await;
    refused(other.map_err(not_applied), Code::Aborted, &["\"d3/to\"", "another value"]);
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn bad_input_is_refused_with_the_value_and_the_way_out() {
    let data = client().await.data();
    let invalid = Code::InvalidArgument;
    refused(data.get("").await, invalid, &["key is not provided"]);
    refused(data.get("k".repeat(32_001)).await, invalid, &["32001", "32000"]);
    let put = data.put("k".repeat(32_001), "v").await.map_err(not_applied);
    refused(put, invalid, &["32001", "32000"]);
    let put = data.put_if("d4", "v", "seven").await.map_err(not_applied);
    refused(put, invalid, &["\"seven\"", "version of an earlier response"]);
    let many = vec![Operation::get("k"); 129];
    refused(data.batch(many.clone()).await.map_err(not_applied), invalid, &["129", "128"]);
    let txn = data.transact(Vec::new(), many).await.map_err(not_applied);
    refused(txn, invalid, &["129", "128", "--max-txn-ops"]);
    let twice = vec![Operation::put("k", "1"), Operation::put("k", "2")];
    let txn = data.transact(Vec::new(), twice).await.map_err(not_applied);
    refused(txn, invalid, &["duplicate key"]);
    let own = DataGetRequest { key: "k".into(), level: Level::Local.into(), ..Default::default() };
    let txn = data.transact(Vec::new(), vec![own.into()]).await.map_err(not_applied);
    refused(txn, invalid, &["set them for the transaction"]);
    let empty = vec![Operation::default()];
    refused(data.transact(Vec::new(), empty).await.map_err(not_applied), invalid, &["set get"]);
    let empty = vec![Condition { key: "k".into(), expected: None }];
    refused(data.transact(empty, Vec::new()).await.map_err(not_applied), invalid, &["set version"]);
    let none = Keys { start: "b".into(), end: "a".into(), ..Keys::default() };
    refused(data.scan(none.clone()).rest().await, invalid, &["no key can match"]);
    refused(data.watch(none).next().await, invalid, &["no key can match"]);
    let future = data.watch_after(Keys::all(), "999999999").next().await;
    refused(future, invalid, &["\"999999999\"", "newest one"]);
    let lease = DataPutRequest { key: "k".into(), lease: 987_654_321, ..Default::default() };
    refused(data.put_request(lease).await.map_err(not_applied), Code::NotFound, &["lease"]);
    let elsewhere = client().await.keyspace("nowhere").unwrap().data().put("k", "v").await;
    refused(elsewhere.map_err(not_applied), Code::NotFound, &["\"nowhere\""]);
}

/// Takes changes until `count` have come, and returns them as `key=value` with their versions.
async fn take(changes: &mut quorate_client::data::Changes, count: usize) -> Vec<(String, String)> {
    let mut seen = Vec::new();
    while seen.len() < count {
        let answer = tokio::time::timeout(LIMIT, changes.next()).await.expect("in time").unwrap();
        seen.extend(answer.changes.into_iter().map(|change| {
            let item = change.item.expect("a key");
            let value = if change.deleted { "-".to_owned() } else { text(&item.value) };
            (format!("{}={value}", text(&item.key)), item.version)
        }));
    }
    seen
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_watch_misses_nothing_while_its_member_restarts() {
    let mut cluster = Cluster::single(&[]).await;
    let options = Options {
        endpoints: vec![cluster.endpoint(0).to_owned()],
        request_timeout: Some(LIMIT),
        ..Options::default()
    };
    let data: Data = Client::new(options).unwrap().data();
    let before = data.put("w/0", "before").await.unwrap();
    let mut changes = data.watch(Keys::prefix("w/"));
    let begins = changes.next().await.unwrap();
    assert_eq!(linearizable(&begins.served.unwrap()).to_string(), before);
    assert_eq!(begins.changes, []);

    let mut written = vec![("w/1=a".to_owned(), data.put("w/1", "a").await.unwrap())];
    data.put("other", "not watched").await.unwrap();
    assert_eq!(take(&mut changes, 1).await, written);
    let position = changes.position().to_owned();
    cluster.kill(0);
    cluster.restart(0).await;
    written = vec![("w/2=b".to_owned(), data.put("w/2", "b").await.unwrap())];
    data.delete("w/1").await.unwrap();
    written.push(("w/3=c".to_owned(), data.put("w/3", "c").await.unwrap()));
    let seen = take(&mut changes, 3).await;
    assert_eq!((&seen[0], &seen[1].0[..], &seen[2]), (&written[0], "w/1=-", &written[1]));
    // Another client can continue where this one was.
    assert_eq!(take(&mut data.watch_after(Keys::prefix("w/"), &position), 3).await, seen);
    assert_eq!(take(&mut data.watch_after(Keys::one("w/3"), &position), 1).await, seen[2..]);
}
