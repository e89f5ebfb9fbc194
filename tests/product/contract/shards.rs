//! Sharded keyspaces on real processes. Each shard has one replica, so most calls go to another member.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use quorate_client::etcd::authpb::permission::Type::Readwrite;
use quorate_client::etcd::v3electionpb::election_client::ElectionClient;
use quorate_client::etcd::v3electionpb::{LeaderRequest, LeaderResponse};
use quorate_client::native::data_client::DataClient;
use quorate_client::native::{
    DataNewOperationIdRequest, DataScanRequest, DataTransactRequest, Keys, KeyspaceDescribeRequest,
    Operation, Sharding,
};
use quorate_store::ShardMap;
use rustix::process::Signal;
use tonic::{Status, Streaming};

use super::auth::{FLAGS, add_role, add_user, allow, as_user, grant_role, with_root};
use super::auth_rights::denied;
use super::placement::{client_of, run};
use crate::support::api::*;
use crate::support::*;

const PATIENCE: Duration = Duration::from_secs(60);

async fn sharding(cluster: &Cluster) -> Sharding {
    let request = KeyspaceDescribeRequest { name: "o".to_owned() };
    let answer = client_of(cluster).keyspace_describe(request).await.expect("it exists");
    answer.keyspace.and_then(|keyspace| keyspace.sharding).expect("it has shards")
}

/// Three members with the keyspace `o`.
async fn with_shards(shards: u32, flags: &[&str]) -> Cluster {
    let cluster = Cluster::three(flags).await;
    let create = format!("keyspace create o --shards {shards} --replicas 1 --command-timeout 60s");
    run(&cluster, &create).await.ok();
    cluster
}

fn key(number: u32) -> String {
    format!("k{number:04}")
}

#[track_caller]
fn lacks<T: std::fmt::Debug>(result: Result<T, Status>, advice: &str) {
    let status = result.expect_err("a sharded keyspace cannot do that");
    assert!(
        status.code() == Code::FailedPrecondition && status.message().contains(advice),
        "{status:?}"
    );
}

async fn transactions_span_all_shards(o: &Client) {
    for first in (0..1_200).step_by(100) {
        let puts: Vec<_> = (first..first + 100).map(|at| put(key(at), "0").op()).collect();
        o.txn(always(puts)).await.unwrap();
    }
    let last = RangeRequest { limit: 2, sort_order: 2, ..prefix("k") };
    let swap = txn(
        [value_is(key(1), "0"), value_is(key(2), "1")],
        [delete_prefix("k").op()],
        [last.op(), put(key(2), "1").op()],
    );
    let answer = o.txn(swap).await.unwrap();
    let found = range_at(&answer, 0);
    assert!(!answer.succeeded && found.more);
    assert_eq!((keys(&found.kvs), found.count), (vec![key(1_199), key(1_198)], 1_200));
    assert_eq!(o.read(&key(2)).await.unwrap().value, "1");
    assert_eq!(o.delete(delete_prefix("k11")).await.unwrap().deleted, 100);

    lacks(o.range(RangeRequest { revision: 2, ..get(key(1)) }).await, "no revision for all");
    lacks(o.txn(always([put("a", "").op(), put("b", "").op(), get("a").op()])).await, "read first");
    lacks(o.grant_with(10, 0).await, "\"o{jobs}\"");
    let elsewhere = (ShardMap::of(3).owner(b"a") + 1) % 3;
    lacks(o.with_keyspace(&format!("o#{elsewhere}")).put(put("a", "")).await, "does not own");
    lacks(o.with_keyspace(&format!("o#{elsewhere}")).range(get("a")).await, "does not own");
}

/// Changes the number of shards while a client writes and another one watches.
async fn a_watch_sees_each_write_once_during_a_move(cluster: &Cluster, shards: u32) -> String {
    let data = client_of(cluster).keyspace("o").unwrap().data();
    let mut watch = data.watch(Keys::prefix("k"));
    assert_eq!(watch.next().await.unwrap().changes, []);
    let (line, mut written) = (format!("keyspace alter o --shards {shards}"), 0);
    let mut moving = std::pin::pin!(run(cluster, &line));
    let mut printed = None;
    while printed.is_none() {
        let puts = (0..20).map(|at| Operation::put(key(at * 50), written.to_string())).collect();
        let mut write = std::pin::pin!(data.transact(Vec::new(), puts));
        tokio::select! {
            result = &mut write => drop(result.unwrap()),
            done = &mut moving => printed = Some(write.await.map(|_| done.ok()).unwrap()),
        }
        written += 1;
    }
    let mut seen = BTreeMap::<_, u32>::new();
    while seen.values().sum::<u32>() < 20 * written {
        for item in watch.next().await.unwrap().changes.into_iter().flat_map(|change| change.item) {
            let next = seen.entry(item.key).or_default();
            assert_eq!(
                item.value,
                next.to_string(),
                "a move is no change, and no change is missing"
            );
            *next += 1;
        }
    }
    printed.unwrap()
}

async fn observe(client: &Client, election: String) -> Streaming<LeaderResponse> {
    let request = LeaderRequest { name: election.into() };
    ElectionClient::new(client.channel()).observe(request).await.unwrap().into_inner()
}

async fn scanned_in_pages(cluster: &Cluster) -> Vec<String> {
    let data = client_of(cluster).keyspace("o").unwrap().data();
    let mut request =
        DataScanRequest { keys: Some(Keys::prefix("k")), limit: 450, ..Default::default() };
    let mut all = Vec::new();
    loop {
        let mut scan = data.scan_request(request.clone());
        all.extend(scan.rest().await.unwrap().iter().map(|item| text(&item.key)));
        request.continuation = scan.continuation().to_vec().into();
        if request.continuation.is_empty() {
            return all;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn keys_move_between_shards_while_clients_use_them() {
    let cluster = with_shards(3, &[]).await;
    let o = cluster.client().await.with_keyspace("o");
    transactions_span_all_shards(&o).await;
    let (three, five) = (ShardMap::of(3), ShardMap::of(5));
    let moves = |key: &String| three.owner(key.as_bytes()) != five.owner(key.as_bytes());

    let tag = (0..).map(|number| format!("{{{number}}}")).find(moves).unwrap();
    let (data, shard) = (format!("{tag}data/"), o.with_keyspace(&format!("o{tag}")));
    run(&cluster, &format!("lock guard {data} --by {tag}lock --keyspace o")).await.ok();
    let both = always([put(format!("{data}a"), "").op(), put(key(7), "fenced").op()]);
    lacks(o.txn(both).await, "fenced");
    let (lease, holder) = (shard.grant(600).await, format!("{tag}lock/1"));
    shard.put(PutRequest { lease, ..put(&holder, "") }).await.unwrap();

    let mut native = DataClient::new(o.channel());
    let id = native.new_operation_id(DataNewOperationIdRequest {}).await.unwrap().into_inner();
    let once = (0..).map(|number| format!("once{number}")).find(moves).unwrap();
    let operations = vec![Operation::put(&once, "first"), Operation::delete(key(1_099))];
    let request =
        DataTransactRequest { operations, operation_id: id.operation_id, ..Default::default() };
    let first = native.transact(request.clone()).await.unwrap().into_inner();
    o.write(&once, "second").await;

    let printed = a_watch_sees_each_write_once_during_a_move(&cluster, 5).await;
    let moved = (0..1_099).map(key).filter(moves).count() + 1;
    assert!(
        printed.contains(&format!("; {moved} keys moved; these hash tags"))
            && printed.contains(&tag),
        "{printed}"
    );
    match native.transact(request).await {
        Ok(again) => assert_eq!(again.into_inner(), first),
        Err(status) => assert!(status.message().contains("too old"), "{status:?}"),
    }
    let pair = o.read(&once).await.unwrap();
    assert_eq!((text(&pair.value), pair.version), ("second".to_owned(), 2), "applied once");
    assert_eq!(scanned_in_pages(&cluster).await, (0..1_099).map(key).collect::<Vec<_>>());

    let one = DataScanRequest { limit: 1, ..Default::default() };
    let mut pages = native.scan(one).await.unwrap().into_inner();
    assert_eq!(pages.message().await.unwrap().unwrap().items.len(), 1);
    assert_eq!(pages.message().await.unwrap(), None, "the stream ends");

    let request = watch_prefix(&tag, 0);
    let mut in_shard =
        client_of(&cluster).keyspace(&format!("o{tag}")).unwrap().watch(request).await.unwrap();
    let mut observing = observe(&shard, format!("{tag}election")).await;
    assert_eq!(shard.read(&holder).await.unwrap().lease, lease, "the lock has stayed");
    shard.revoke(lease).await.unwrap();
    run(&cluster, &format!("lock unguard {data} --keyspace o")).await.ok();
    eventually("the tag moves", PATIENCE, async || sharding(&cluster).await.pinned_tags.is_empty())
        .await;
    let cancelled = async {
        while in_shard.next().await.is_ok_and(|answer| answer.is_some_and(|it| !it.canceled)) {}
    };
    tokio::time::timeout(PATIENCE, cancelled).await.expect("the watch of the former shard ends");
    let observed = tokio::time::timeout(PATIENCE, observing.message()).await;
    lacks(observed.expect("the observer of the former shard is told"), "does not own");
    run(&cluster, "keyspace alter o --shards 2").await.ok();
    eventually("the empty shards go", PATIENCE, async || {
        sharding(&cluster).await.shards.len() == 2
    })
    .await;
    assert_eq!(scanned_in_pages(&cluster).await.len(), 1_099);
    assert!(run(&cluster, "keyspace delete o").await.failed(1).contains("1100 keys"));
}

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn the_locks_of_a_dead_coordinator_end_and_its_writes_are_not_applied() {
    let mut cluster = with_shards(8, &[]).await;
    let member_of = |shard: &quorate_client::native::ShardInfo| {
        shard.replicas[0].name[1..].parse::<usize>().unwrap() - 1
    };
    let members: Vec<usize> = sharding(&cluster).await.shards.iter().map(member_of).collect();
    let member = |key: &String| members[ShardMap::of(8).owner(key.as_bytes()) as usize];
    let near = key(0);
    let Some(far) = (1..200).map(key).find(|key| member(key) != member(&near)) else {
        panic!("one member keeps all shards: {members:?}");
    };
    let (alive, paused) = (member(&near), member(&far));
    let coordinator = 3 - alive - paused;
    let o = cluster.client_of(alive).await.with_keyspace("o");
    let doomed = cluster.client_of(coordinator).await.with_keyspace("o");
    let both = |value| always([put(&near, value).op(), put(&far, value).op()]);
    doomed.txn(both("old")).await.unwrap();
    assert_eq!(o.read(&far).await.unwrap().value, "old");

    // The paused member does not vote, so the first shard keeps its lock.
    cluster.signal(paused, Signal::STOP);
    let stuck = tokio::time::timeout(Duration::from_millis(100), doomed.txn(both("lost"))).await;
    stuck.expect_err("a vote is missing");
    cluster.kill(coordinator);
    let killed = Instant::now();
    assert_eq!(o.read(&near).await.unwrap().value, "old");
    println!("the key was readable {:?} after its coordinator was killed", killed.elapsed());
    cluster.signal(paused, Signal::CONT);
    let commits =
        async || o.txn(txn([value_is(&far, "old")], both("new").success, [])).await.is_ok();
    eventually("both keys are free", PATIENCE, commits).await;
    assert_eq!(o.read(&far).await.unwrap().value, "new");
}

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn rights_and_limits_hold_in_all_shards() {
    let cluster = with_shards(2, FLAGS).await;
    run(&cluster, "keyspace alter o --max-keys 3").await.ok();
    run(&cluster, "keyspace create plain").await.ok();
    assert!(
        run(&cluster, "keyspace alter plain --shards 2").await.failed(1).contains("created with")
    );
    for line in ["keyspace delete o#1 --force", "keyspace describe o#1"] {
        assert!(run(&cluster, line).await.failed(1).contains("names one shard"));
    }
    let root = with_root(&cluster.client().await).await;
    add_user(&root, "alice", "pw").await;
    add_role(&root, "alice").await;
    grant_role(&root, "alice", "alice").await;
    allow(&root.with_keyspace("o"), "alice", Readwrite, b"k", b"l").await.unwrap();
    let o = as_user(&root, "alice", "pw").await.with_keyspace("o");

    denied(o.txn(txn([value_is(key(1), "")], [put(key(1), "").op()], [get("secret").op()])).await);
    denied(o.range(range("a", "z")).await);
    let directory = tempfile::TempDir::new_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory");
    let save = format!("snapshot save --all {}/all --user alice:pw", directory.path().display());
    let refused = run(&cluster, &save).await.err;
    assert!(refused.contains("needs the role root") && !refused.contains("--without"), "{refused}");
    let mut native = DataClient::new(o.channel());
    denied(native.scan(DataScanRequest::default()).await);
    denied(native.watch(quorate_client::native::DataWatchRequest::default()).await);
    let puts = |count| always((0..count).map(|at| put(key(at), "").op()).collect::<Vec<_>>());
    o.txn(puts(3)).await.unwrap();
    let full = o.txn(puts(20)).await.expect_err("a shard would have more than 3 keys");
    assert_eq!(full.code(), Code::ResourceExhausted, "{full:?}");
    assert_eq!(o.range(prefix("k")).await.unwrap().count, 3);
    let second = o.with_keyspace("o#1");
    eventually("the permission holds in each shard", PATIENCE, async || {
        second.range(prefix("k")).await.is_ok()
    })
    .await;
    denied(second.range(range("a", "z")).await);
}
