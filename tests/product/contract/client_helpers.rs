//! The plain reads, writes and conditions of the Rust client.

use bytes::Bytes;
use quorate_client::compare::{self, Equal, Greater, Less, NotEqual};
use quorate_client::etcd::etcdserverpb::TxnRequest;
use quorate_client::{Client, op};

use crate::support::{get, shared_endpoint};

#[tokio::test]
async fn the_rust_client_reads_and_writes_plain_bytes() {
    let client = Client::with_endpoints([shared_endpoint().await]).unwrap();
    let kv = client.kv();
    assert_eq!(kv.get("plain/a").await.unwrap(), None);
    kv.put("plain/a", b"\xff\0").await.unwrap();
    kv.put(String::from("plain/b"), vec![1]).await.unwrap();
    assert_eq!(kv.get("plain/a").await.unwrap().unwrap(), &b"\xff\0"[..]);
    let pairs = [("plain/a", &b"\xff\0"[..]), ("plain/b", &[1])];
    let pairs = pairs.map(|(key, value)| (Bytes::from(key), Bytes::from(value)));
    assert_eq!(kv.list("plain/").await.unwrap(), pairs);
    assert!(kv.delete("plain/a").await.unwrap());
    assert!(!kv.delete("plain/a").await.unwrap(), "it is gone already");

    let failed = TxnRequest {
        compare: vec![compare::exists("plain/a")],
        success: vec![],
        failure: vec![op::get("plain/b"), op::put("plain/c", "x"), op::delete("plain/b")],
    };
    assert_eq!(client.txn(failed).await.unwrap().responses.len(), 3);
    assert_eq!(kv.list("plain/").await.unwrap(), [("plain/c".into(), "x".into())]);
}

#[tokio::test]
async fn the_rust_client_writes_only_if_a_condition_holds() {
    let client = Client::with_endpoints([shared_endpoint().await]).unwrap();
    let kv = client.kv();
    let key = "conditions/a";
    assert!(kv.put_if(compare::absent(key), key, "1").await.unwrap());
    assert!(!kv.put_if(compare::absent(key), key, "2").await.unwrap());
    assert_eq!(kv.get(key).await.unwrap().unwrap(), "1");

    let pair = client.range(get(key)).await.unwrap().kvs.remove(0);
    for (condition, holds) in [
        (compare::exists(key), true),
        (compare::value(key, Equal, "1"), true),
        (compare::value(key, Greater, "1"), false),
        (compare::version(key, Equal, 1), true),
        (compare::version(key, Less, 1), false),
        (compare::create_revision(key, Equal, pair.create_revision), true),
        (compare::create_revision(key, NotEqual, pair.create_revision), false),
        (compare::mod_revision(key, Equal, pair.mod_revision), true),
        (compare::mod_revision(key, Greater, pair.mod_revision), false),
        (compare::lease(key, Equal, 0), true),
        (compare::lease(key, NotEqual, 0), false),
    ] {
        let shown = format!("{condition:?}");
        let held = kv.put_if(condition, "conditions/b", "x").await.unwrap();
        assert_eq!(held, holds, "{shown}");
    }
}
