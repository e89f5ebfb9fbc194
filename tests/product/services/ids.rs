//! Unique ids from real members: through the Rust client, JSON, RESP and the command line.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use quorate_client::native::{IdRange, IdsNextRequest};
use quorate_client::{Client, Code};
use tokio::sync::watch;

use crate::commands::common::quorate;
use crate::redis::client::{LISTEN, Redis};
use crate::support::Cluster;
use crate::support::http::post;

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn every_interface_returns_ids_of_the_chosen_layout() {
    let cluster = Cluster::single(&[LISTEN]).await;
    let endpoint = cluster.endpoint(0);
    let id = |line: &str| quorate(Path::new("."), &format!("id {line} --endpoints {endpoint}"));
    for (line, why) in [
        ("layout --worker-bits 40 --sequence-bits 23", "leave none of 63"),
        ("layout --worker-bits 20", "31 bits of time end within a year"),
        ("layout --epoch 2999-01-01", "is in the future"),
        ("layout --unit 2s", "2000 ms: choose 1 to 1000 ms"),
        ("next --count 100001", "100001 ids: ask for 1 to 100000"),
    ] {
        assert!(id(line).failed(1).contains(why), "{line}: {:?}", id(line));
    }
    assert!(id("next --count 0").err.contains("ask for 1 to 100000 ids"));
    let decoded = id("decode 1541815603606036480").ok();
    assert!(decoded.ends_with("  2022-06-28T16:07:40.105Z  378     0\n"), "{decoded}");
    let chosen = id("layout --epoch 2026-01-01 --worker-bits 6").ok();
    assert!(chosen.contains("45    units of 1ms, 2026-01-01T00:00:00.000Z to"), "{chosen}");

    let mut texts: Vec<String> = id("next --count 1000").ok().lines().map(str::to_owned).collect();
    let printed = serde_json::from_str(&id("next --count 2 -w json").ok()).unwrap();
    let posted = post(endpoint, "/quorate.v1.Ids/Next", r#"{"count": 3}"#).await.json();
    for json in [printed, posted] {
        let ids = json["ids"].as_array().unwrap().iter();
        texts.extend(ids.map(|id| id.as_str().expect("JSON has strings").to_owned()));
    }
    let mut redis = Redis::connect(&cluster, 0);
    texts.push(redis.ask("NEXTID"));
    texts.extend(redis.ask("NEXTID 4").trim_matches(['[', ']']).split(' ').map(str::to_owned));
    let ids: Vec<u64> = texts.iter().map(|text| text.parse().unwrap()).collect();
    assert!(ids.len() == 1_010 && ids.is_sorted_by(|a, b| a < b), "{ids:?}");
    assert_eq!(redis.ask("NEXTID 0"), "-ERR a request for 0 ids: ask for 1 to 100000 at once");
    assert!(id("layout --worker-bits 7").failed(1).contains("another layout could repeat them"));
}

/// Takes ids at one member, and counts them, until the test closes `total`.
async fn take(client: Client, total: watch::Sender<u64>) -> Vec<IdRange> {
    let mut ranges = Vec::new();
    while !total.is_closed() {
        match client.ids_next(IdsNextRequest { count: 100_000, as_ranges: true }).await {
            Ok(answer) => {
                ranges.extend(answer.ranges);
                total.send_modify(|total| *total += 100_000);
            }
            // The member is down, or another one has the worker number.
            Err(_) => tokio::task::yield_now().await,
        }
    }
    ranges
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_billion_ids_differ_while_members_are_killed_and_worker_numbers_change_hands() {
    let mut cluster = Cluster::three(&[]).await;
    let clients =
        [0, 1, 2].map(|member| Client::with_endpoints([cluster.endpoint(member)]).unwrap());
    let layout = "id layout --epoch 2026-01-01 --worker-bits 1 --sequence-bits 20 --endpoints";
    quorate(Path::new("."), &format!("{layout} {}", cluster.endpoint(0))).ok();
    let (sender, mut total) = watch::channel(0);
    let takers = clients.clone().map(|client| tokio::spawn(take(client, sender.clone())));
    for round in 1..=4 {
        let enough = total.wait_for(|total| *total >= round * 250_000_000);
        tokio::time::timeout(Duration::from_secs(300), enough).await.expect("ids in time").unwrap();
        // A restarted member needs another lease. After the third round, no first lease is left.
        if let member @ 0..3 = round as usize - 1 {
            cluster.kill(member);
            cluster.restart(member).await;
        }
    }
    drop(total);
    let mut ranges = Vec::new();
    for taker in takers {
        ranges.extend(taker.await.unwrap());
    }
    ranges.sort_by_key(|range| range.first);
    let twice = ranges.windows(2).find(|two| two[0].first + u64::from(two[0].count) > two[1].first);
    assert_eq!(twice, None);
    assert!(ranges.iter().map(|range| u64::from(range.count)).sum::<u64>() >= 1_000_000_000);
    let workers: BTreeSet<u64> = ranges.iter().map(|range| range.first >> 20 & 1).collect();
    assert_eq!(workers.len(), 2);

    // Without a majority, a member stops at the end of its reserved window.
    cluster.kill(1);
    cluster.kill(2);
    let begun = Instant::now();
    let error = loop {
        assert!(begun.elapsed() < Duration::from_secs(60), "the window does not end");
        let Err(error) = clients[0].next_ids(1).await else { continue };
        break error;
    };
    assert!(matches!(error.code(), None | Some(Code::Unavailable)), "{error}");
}
