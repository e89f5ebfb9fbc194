//! The typed client and adaptive reads against real members. `lab/client-sim` has their faults.

use std::process::Command;
use std::time::Duration;

use quorate_client::Client;
use quorate_client::typed::{
    Bounded, Causal, Eventual, Fault, Kind, Linearizable, Replicated, Sequential, Serial, Strong,
    WriteFault,
};

use super::data_eventual::create;
use crate::support::Cluster;

const LIMIT: Duration = Duration::from_secs(30);

/// Two clients add 5 each, and a prepared write that is committed twice adds 1.
async fn count_to_eleven<K: Kind<Level = Linearizable>>(counter: &Replicated<u32, K>) {
    let add_five = async || {
        for _ in 0..5 {
            counter.update(|old| old.unwrap_or(0) + 1).await.unwrap();
        }
    };
    tokio::join!(add_five(), add_five());
    let prepared = counter.prepare(|old| old.unwrap() + 1).await.unwrap();
    counter.commit(&prepared).await.unwrap();
    counter.commit(&prepared).await.unwrap();
    let conflict = counter.compare_and_set(Some(&10), &0).await;
    assert!(matches!(conflict, Err(WriteFault::NotApplied(Fault::Conflict))), "{conflict:?}");
    assert_eq!(counter.get().await.unwrap().into_value(), Some(11));
}

/// The exit code, the output and the messages of `quorate get`.
fn get(endpoints: &[&str], arguments: &str) -> (Option<i32>, String, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
    command.args(["get", "--command-timeout", "30s", "--endpoints", &endpoints.join(",")]);
    let done = command.args(arguments.split(' ')).output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (done.status.code(), text(done.stdout), text(done.stderr))
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn typed_and_adaptive_calls_work_at_real_members() {
    let mut cluster = Cluster::three(&[]).await;
    create(&cluster, 3).await;
    let endpoints = [0, 1, 2].map(|member| cluster.endpoint(member).to_owned());
    let endpoints = endpoints.each_ref().map(String::as_str);
    let client = Client::with_endpoints(endpoints).unwrap();

    let n = client.open::<Strong>("default").await.unwrap().within(LIMIT).replicated("n");
    count_to_eleven(&n).await;
    assert_eq!(n.get_at::<Sequential>().await.unwrap().endorse().into_value(), Some(11));
    assert_eq!(n.get_at::<Causal>().await.unwrap().endorse().into_value(), Some(11));
    assert_eq!(n.get_at::<Bounded<0>>().await.unwrap().endorse().into_value(), Some(11));
    let serial = client.open::<Serial>("carts").await.unwrap().within(LIMIT).replicated("n");
    count_to_eleven(&serial).await;
    assert!(serial.delete().await.unwrap().into_value());

    let carts = client.open::<Eventual>("carts").await.unwrap().within(LIMIT);
    let cart = carts.replicated::<Vec<u32>>("cart");
    cart.set_from(n.get_at::<Sequential>().await.unwrap().map(Vec::from_iter)).await.unwrap();
    assert_eq!(cart.get().await.unwrap().endorse().into_value(), Some(vec![11]));
    assert!(matches!(client.open::<Strong>("carts").await, Err(Fault::WrongKind { .. })));

    let (code, out, err) = get(&endpoints, "n --accept linearizable,any<1us");
    assert_eq!((code, &out[..]), (Some(0), "n\n11\n"), "{err}");
    assert!(err.contains(" met linearizable in "), "{err}");
    let (code, _, err) = get(&endpoints, "n --prefix --accept any");
    assert!(code == Some(128) && err.contains("one key"), "{err}");

    // Without a majority, the last member still has a lesser answer.
    for endpoint in endpoints {
        client.only(endpoint).unwrap().data().within(LIMIT).get("n").await.unwrap();
    }
    cluster.kill(0);
    cluster.kill(1);
    let (_, out, err) = get(&endpoints, "n --accept linearizable<50ms,any -w json");
    let read: serde_json::Value = serde_json::from_str(&out).expect(&err);
    assert_eq!(
        [&read["met"], &read["endpoint"], &read["items"][0]["value"]],
        ["any", endpoints[2], "MTE="]
    );
}

#[tokio::test]
async fn a_near_cache_follows_writes_and_ages_out_without_its_cluster() {
    let mut cluster = Cluster::single(&[]).await;
    let client = Client::with_endpoints([cluster.endpoint(0)]).unwrap();
    let cache = client.near_cache("near/", 1 << 20, LIMIT * 100).await.unwrap();
    let (first, second) = tokio::join!(cache.get("near/a"), cache.get("near/a"));
    assert_eq!((first.unwrap(), second.unwrap(), cache.hit_rate().hits), (None, None, 1));
    for value in (0..50).map(|number| number.to_string()) {
        cache.put("near/a", &value).await.unwrap();
        assert_eq!(cache.get("near/a").await.unwrap().unwrap(), value);
    }
    client.kv().put("near/a", "theirs").await.unwrap();
    let is_new = async || cache.get("near/a").await.unwrap().is_some_and(|it| it == "theirs");
    crate::support::eventually("the watch tells of the write", LIMIT, is_new).await;
    cache.delete("near/a").await.unwrap();
    assert_eq!(cache.get("near/a").await.unwrap(), None);
    let brief = client.near_cache("near/", 1 << 20, Duration::from_millis(200)).await.unwrap();
    brief.get("near/a").await.unwrap();
    cluster.signal(0, rustix::process::Signal::STOP);
    let soon = Duration::from_millis(300);
    assert_eq!(tokio::time::timeout(soon, cache.get("near/a")).await.unwrap().unwrap(), None);
    tokio::time::sleep(soon).await;
    assert!(tokio::time::timeout(soon, brief.get("near/a")).await.is_err(), "it asks the cluster");
    cluster.kill(0);
}
