//! Behaviours 34 and 35: requests that are too large, and too many of them at once.

use std::time::Duration;

use prost::Message;
use quorate_client::etcd::v3electionpb::CampaignRequest;
use quorate_client::etcd::v3electionpb::election_client::ElectionClient;
use quorate_client::etcd::v3lockpb::LockRequest;
use quorate_client::etcd::v3lockpb::lock_client::LockClient;
use quorate_client::native::GuardSetRequest;
use quorate_client::native::guard_client::GuardClient;
use tokio_stream::StreamExt;

use crate::contract::auth::{FLAGS, with_root};
use crate::support::api::cluster_client::ClusterClient;
use crate::support::api::compare::{CompareResult, CompareTarget, TargetUnion};
use crate::support::api::*;
use crate::support::*;

const TOO_LARGE: &str = "etcdserver: request is too large";
const MIB: usize = 1 << 20;

#[tokio::test]
async fn c34_a_request_above_one_and_a_half_mebibytes_is_too_large() {
    let client = shared().await;
    let limit = 3 * MIB / 2;
    // What the log entry carries beside the value takes a few dozen bytes.
    client.put(put("c34", vec![b'x'; limit - 256])).await.unwrap();
    let value = vec![b'y'; limit];
    refused(client.put(put("c34", &value)).await, Code::InvalidArgument, TOO_LARGE);
    refused(client.txn(always([put("c34", &value).op()])).await, Code::InvalidArgument, TOO_LARGE);
    // Many small operations are one large request.
    let ops = (0..100).map(|i| put(format!("c34/{i}"), vec![b'z'; limit / 100]).op());
    let request = always(ops.collect::<Vec<_>>());
    refused(client.txn(request).await, Code::InvalidArgument, TOO_LARGE);
    assert_eq!(client.read("c34").await.unwrap().version, 1);
    assert_eq!(client.range(prefix("c34/")).await.unwrap().count, 0);
}

/// Asserts that a call was refused because its message of `bytes` is above gRPC's own limit.
#[track_caller]
fn is_above_the_limit<T: std::fmt::Debug>(result: Result<T, tonic::Status>, bytes: usize) {
    let text = format!("grpc: received message larger than max ({bytes} vs. {})", 2 * MIB);
    refused(result, Code::ResourceExhausted, &text);
}

#[tokio::test]
async fn c34_a_message_above_two_mebibytes_is_refused_by_grpc_itself() {
    let client = &shared().await;
    let large = || bytes::Bytes::from(vec![b'x'; 2 * MIB + 1]);
    let text = || "x".repeat(2 * MIB + 1);

    let request = put("c34g", large());
    is_above_the_limit(client.put(request.clone()).await, request.encoded_len());
    let request = always([request.op()]);
    is_above_the_limit(client.txn(request.clone()).await, request.encoded_len());
    let request = get(large());
    is_above_the_limit(client.range(request.clone()).await, request.encoded_len());
    let request = delete(large());
    is_above_the_limit(client.delete(request.clone()).await, request.encoded_len());
    let request = AuthenticateRequest { name: text(), password: String::new() };
    let bytes = request.encoded_len();
    is_above_the_limit(client.auth().authenticate(request).await, bytes);
    let request = MemberAddRequest { peer_ur_ls: vec![text()], is_learner: true };
    let (bytes, mut cluster) = (request.encoded_len(), ClusterClient::new(client.channel()));
    is_above_the_limit(cluster.member_add(request).await, bytes);
    let request = LockRequest { name: large(), lease: 0 };
    let (bytes, mut lock) = (request.encoded_len(), LockClient::new(client.channel()));
    is_above_the_limit(lock.lock(request).await, bytes);
    let request = CampaignRequest { name: large(), ..CampaignRequest::default() };
    let (bytes, mut election) = (request.encoded_len(), ElectionClient::new(client.channel()));
    is_above_the_limit(election.campaign(request).await, bytes);
    if Kind::current() == Kind::Quorate {
        let request = GuardSetRequest { prefix: large(), lock: "l".into() };
        let (bytes, mut guard) = (request.encoded_len(), GuardClient::new(client.channel()));
        is_above_the_limit(guard.set(request).await, bytes);
    }
    assert_eq!(client.read("c34g").await, None, "the connection lives on");
}

#[tokio::test]
async fn c34_a_watcher_above_two_mebibytes_ends_its_stream_with_the_same_error() {
    let client = shared().await;
    let request = watch_key(vec![b'x'; 2 * MIB + 1]);
    let union = Some(watch_request::RequestUnion::CreateRequest(request));
    let request = WatchRequest { request_union: union };
    let bytes = request.encoded_len();
    // The requests go on, as those of a client do that has other watchers on the stream.
    let requests = tokio_stream::once(request).chain(tokio_stream::pending());
    let answer = match client.watch().watch(requests).await {
        Ok(stream) => stream.into_inner().message().await,
        Err(status) => Err(status),
    };
    is_above_the_limit(answer, bytes);
    assert_eq!(client.read("c34w").await, None, "the connection lives on");
}

/// A client learns that a request was refused while parts of it are still on their way.
#[tokio::test]
async fn c34_many_large_requests_that_are_refused_do_not_end_their_connection() {
    // gRPC's own limit is half a mebibyte more.
    let flags = ["--max-request-bytes", "1000", FLAGS[0]];
    let cluster = Cluster::single(&flags).await;
    let client = cluster.client().await;
    let root = with_root(&client).await;
    let stranger = client.with_token("nobody.1");
    let (mut watching, created) = Watching::open(&root, watch_key("c34m")).await;
    for (round, (caller, bytes, code)) in
        [(&root, 600_000, Code::ResourceExhausted), (&stranger, 500_000, Code::Unauthenticated)]
            .into_iter()
            .cycle()
            .take(10)
            .enumerate()
    {
        let large = put("c34m", vec![b'x'; bytes]);
        let calls = (0..100).map(|_| {
            let (caller, request) = (caller.clone(), large.clone());
            tokio::spawn(async move { caller.put(request).await })
        });
        for call in calls.collect::<Vec<_>>() {
            let status = call.await.unwrap().expect_err("refused");
            assert_eq!(status.code(), code, "{status:?}");
        }
        // Only the connection on which it was created tells this watcher anything.
        root.write("c34m", &round.to_string()).await;
        let told = watching.events(created.watch_id, 1).await;
        assert_eq!(told[0].kv.as_ref().unwrap().value, round.to_string().as_bytes());
    }
}

#[tokio::test]
async fn c34_the_limit_is_a_setting() {
    let cluster = Cluster::single(&["--max-request-bytes", "10000"]).await;
    let client = cluster.client().await;
    client.put(put("k", vec![b'x'; 9_000])).await.unwrap();
    refused(client.put(put("k", vec![b'x'; 10_000])).await, Code::InvalidArgument, TOO_LARGE);
}

#[tokio::test]
async fn c34_an_answer_may_be_larger_than_any_request() {
    let cluster = Cluster::single(&[]).await;
    let client = cluster.client().await;
    for i in 0..6 {
        client.put(put(format!("k{i}"), vec![b'x'; MIB])).await.unwrap();
    }
    let answer = client.range(prefix("k")).await.unwrap();
    assert_eq!(answer.kvs.len(), 6);
    assert!(answer.kvs.iter().all(|kv| kv.value.len() == MIB));
}

/// Not one of etcd's behaviours: it bounds a key by the request only. See docs/reference/etcd-differences.md.
#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_key_longer_than_the_engine_can_hold_is_refused() {
    const LIMIT: usize = 32_000;
    let cluster = Cluster::single(&[]).await;
    let client = cluster.client().await;
    // Zeros are the worst case: the history escapes each of them.
    let longest = vec![0; LIMIT];
    let lease = client.grant(60).await;
    for value in ["1", "2"] {
        client.put(PutRequest { lease, ..put(&longest, value) }).await.unwrap();
    }
    let answer = client.range(get(&longest)).await.unwrap();
    assert_eq!((answer.kvs[0].version, text(&answer.kvs[0].value)), (2, "2".to_owned()));

    let longer = vec![0; LIMIT + 1];
    let sentence = "etcdserver: key is too long: it has 32001 bytes, the limit is 32000";
    refused(client.put(put(&longer, "v")).await, Code::InvalidArgument, sentence);
    let nested = always([always([put(&longer, "v").op()]).op()]);
    refused(client.txn(nested).await, Code::InvalidArgument, sentence);

    // Whoever only asks for such a key hears the truth: it is not there.
    for bytes in [LIMIT + 1, 70_000, MIB / 2] {
        let far = vec![0; bytes];
        assert_eq!(client.range(get(&far)).await.unwrap().count, 0);
        assert_eq!(client.range(range(&longest, &far)).await.unwrap().count, 1);
        assert_eq!(client.delete(delete(&far)).await.unwrap().deleted, 0);
        let absent = txn([mod_revision_is(&far, 0)], [get(&far).op()], []);
        assert!(client.txn(absent).await.unwrap().succeeded);
        let old = RangeRequest { revision: 1, ..get(&far) };
        assert_eq!(client.range(old).await.unwrap().count, 0);
    }
    client.revoke(lease).await.unwrap();
    assert_eq!(client.range(get(&longest)).await.unwrap().count, 0);
}

/// How many puts are sent at once, well above the 5,000 entries that may be committed and not yet
/// applied.
const FLOOD: usize = 12_000;

/// The client's limit for a call of a flood. The last call waits for all others, and in a debug build they take about 20 s of processor time.
const FLOOD_LIMIT: Duration = Duration::from_secs(300);

/// A transaction that keeps the applier busy: one write, if 128 times every key turns out to exist. Its answer is
/// small, so that many of them need no room and wait for each other nowhere but there.
fn slow() -> TxnRequest {
    let exists = Compare {
        range_end: "l".into(),
        ..compare("k", CompareTarget::Version, CompareResult::Greater, TargetUnion::Version(0))
    };
    TxnRequest { compare: vec![exists; 128], ..always([put("slow", "v").op()]) }
}

/// etcd 3.7 means ResourceExhausted and sends Unknown, because it maps to the client's error by
/// mistake; its Go client looks at the text and restores the code. See docs/reference/etcd-differences.md.
fn too_many_code() -> Code {
    match Kind::current() {
        Kind::Etcd => Code::Unknown,
        Kind::Quorate => Code::ResourceExhausted,
    }
}

/// Says whether a call was refused because too many wait, and not because it waited too long.
fn assert_is_refused_or_late(status: &tonic::Status) -> bool {
    let exhausted = (too_many_code(), "etcdserver: too many requests");
    let late = (Code::Unavailable, "etcdserver: request timed out");
    let got = (status.code(), status.message());
    assert!(got == exhausted || got == late, "{status:?}");
    got == exhausted
}

/// Sends a great many puts at once; how many were refused.
async fn flood(client: &Client) -> usize {
    let flood = (0..FLOOD).map(|i| {
        let client = client.clone();
        tokio::spawn(async move { client.put(put(format!("flood/{i}"), "v")).await })
    });
    let mut refusals = 0;
    for answer in flood.collect::<Vec<_>>() {
        if let Err(status) = answer.await.unwrap() {
            refusals += usize::from(assert_is_refused_or_late(&status));
        }
    }
    refusals
}

#[tokio::test]
async fn c35_too_many_requests_waiting_to_be_applied_are_refused() {
    let cluster = Cluster::single(&[]).await;
    let client = Client::patient(cluster.endpoint(0), FLOOD_LIMIT);
    for chunk in 0..100 {
        let ops =
            (0..100).map(|i| put(format!("k{i}/{chunk}"), format!("{}", i * chunk % 97)).op());
        client.txn(always(ops.collect::<Vec<_>>())).await.unwrap();
    }
    // How long a slow transaction takes depends on the machine: every try has twice as many of them.
    for count in [2, 4, 8, 16, 32, 64] {
        let slow = (0..count).map(|_| {
            let client = client.clone();
            tokio::spawn(async move { client.txn(slow()).await })
        });
        let slow = slow.collect::<Vec<_>>();
        let refusals = flood(&client).await;
        for answer in slow {
            if let Err(status) = answer.await.unwrap() {
                assert_is_refused_or_late(&status);
            }
        }
        if refusals > 0 {
            eventually("the backlog is applied", Duration::from_secs(60), async || {
                client.put(put("after", "v")).await.is_ok()
            })
            .await;
            return;
        }
    }
    panic!("{FLOOD} puts behind slow transactions, and none was refused");
}

/// How many calls are given up at the same moment.
const GIVEN_UP: usize = 12_000;

/// Whoever has a deadline gives up on all that is late at once. What else goes over the same connection must not suffer.
#[tokio::test]
async fn c35_calls_that_are_given_up_in_great_number_do_not_end_their_connection() {
    let cluster = Cluster::single(&[]).await;
    let client = cluster.client().await;
    let (mut watching, created) = Watching::open(&client, watch_key("given-up")).await;
    for round in 0..5 {
        let calls = (0..GIVEN_UP).map(|i| {
            let client = client.clone();
            tokio::spawn(async move { client.put(put(format!("flood/{i}"), "v")).await })
        });
        let calls = calls.collect::<Vec<_>>();
        // Some of them are under way by then, some have not even been read.
        tokio::time::sleep(Duration::from_millis(20 * round)).await;
        calls.iter().for_each(tokio::task::JoinHandle::abort);
        // Only the connection on which it was created tells this watcher anything.
        client.write("given-up", &round.to_string()).await;
        let told = watching.events(created.watch_id, 1).await;
        assert_eq!(told[0].kv.as_ref().unwrap().value, round.to_string().as_bytes());
    }
}
