//! Read replicas and sessions in a strong keyspace, also while the read replica is cut off.

use std::time::{Duration, Instant};

use quorate_client::native::data_client::DataClient;
use quorate_client::native::{
    DataBatchRequest, DataDeleteRequest, DataGetRequest, DataGetResponse, DataPutRequest,
    DataScanRequest, DataTransactRequest, KeyspaceDescribeRequest, Level, Operation,
    PlacementSetRequest,
};
use quorate_wire::{SESSION_METADATA, SESSION_WAIT_METADATA, failure};
use tonic::metadata::MetadataMap;
use tonic::{Request, Status};

use super::data_freshness::with_relays;
use super::placement::{client_of, run};
use crate::support::api::MemberRemoveRequest;
use crate::support::client::Line;
use crate::support::{Cluster, Code, eventually};

const PATIENCE: Duration = Duration::from_secs(60);

async fn data_of(cluster: &Cluster, member: usize) -> DataClient<Line> {
    DataClient::new(cluster.client_of(member).await.with_keyspace("prices").channel())
}

fn in_session<T>(message: T, token: &str, wait_ms: u64) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert(SESSION_METADATA, token.parse().unwrap());
    request.metadata_mut().insert(SESSION_WAIT_METADATA, wait_ms.into());
    request
}

fn token(metadata: &MetadataMap) -> String {
    metadata.get(SESSION_METADATA).expect("a token").to_str().unwrap().to_owned()
}

fn get(level: Level, max_staleness_ms: Option<u64>) -> DataGetRequest {
    DataGetRequest { key: "k".into(), level: level.into(), max_staleness_ms, ..Default::default() }
}

fn put(value: &'static str) -> DataPutRequest {
    DataPutRequest { key: "k".into(), value: value.into(), ..Default::default() }
}

fn shown(answer: Result<tonic::Response<DataGetResponse>, Status>) -> (String, Level) {
    let DataGetResponse { served, item, .. } = answer.expect("an answer").into_inner();
    (String::from_utf8_lossy(&item.unwrap_or_default().value).into(), served.unwrap().level())
}

/// The voters and the read replicas, counted from 0, once the keyspace has reached them.
async fn roles(cluster: &Cluster) -> Option<[Vec<usize>; 2]> {
    let request = KeyspaceDescribeRequest { name: "prices".to_owned() };
    let info = client_of(cluster).keyspace_describe(request).await.ok()?.keyspace?;
    let with_role = |read_replica| {
        let replicas = info.replicas.iter().filter(|it| it.read_replica == read_replica);
        // A removed member has its id instead of a name.
        replicas
            .map(|it| Some(it.name.strip_prefix('n')?.parse::<usize>().unwrap() - 1))
            .collect::<Option<_>>()
    };
    Some([with_role(false)?, with_role(true)?]).filter(|_| !info.moves)
}

/// The tokens of new sessions after each kind of call.
async fn tokens_of_all_calls(mut data: DataClient<Line>) -> Vec<String> {
    let read = || vec![Operation::get("k")];
    let transact = DataTransactRequest { operations: read(), ..Default::default() };
    let delete = DataDeleteRequest { key: "absent".into(), ..Default::default() };
    let stale = DataPutRequest { if_version: Some(String::new()), ..put("refused") };
    let batch = DataBatchRequest { operations: read() };
    vec![
        token(data.put(in_session(put("new"), "new", 0)).await.unwrap().metadata()),
        token(data.get(in_session(get(Level::Local, None), "new", 0)).await.unwrap().metadata()),
        token(
            data.scan(in_session(DataScanRequest::default(), "new", 0)).await.unwrap().metadata(),
        ),
        token(data.batch(in_session(batch, "new", 0)).await.unwrap().metadata()),
        token(data.transact(in_session(transact, "new", 0)).await.unwrap().metadata()),
        token(data.delete(in_session(delete, "new", 0)).await.unwrap().metadata()),
        token(data.put(in_session(stale, "new", 0)).await.expect_err("k exists").metadata()),
    ]
}

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_read_replica_answers_by_itself_and_keeps_its_promises_when_it_is_cut_off() {
    let (cluster, cut) = with_relays().await;
    let too_many = run(&cluster, "keyspace create prices --read-replicas 1").await.failed(1);
    assert!(too_many.contains("need 4 members, and there are 3"), "{too_many}");
    run(&cluster, "keyspace create prices --replicas 1 --read-replicas 1").await.ok();
    let has_one = async || roles(&cluster).await.filter(|[_, readers]| readers.len() == 1);
    eventually("the read replica joins", PATIENCE, async || has_one().await.is_some()).await;
    let [voter, reader] = has_one().await.unwrap().map(|members| members[0]);
    let (mut at_voter, mut at_reader) =
        (data_of(&cluster, voter).await, data_of(&cluster, reader).await);
    at_reader.put(put("old")).await.expect("a read replica passes writes on");
    eventually("a rare read finds a fresh state", PATIENCE, async || {
        // The read index of the last read is too old after this pause.
        tokio::time::sleep(Duration::from_millis(250)).await;
        shown(at_reader.get(get(Level::Local, Some(200))).await) == ("old".into(), Level::Local)
    })
    .await;

    cut.send_replace(Some(reader));
    // One voter is a majority only if the read replica does not count.
    let tokens = tokens_of_all_calls(at_voter.clone()).await;
    let acknowledged = Instant::now();
    let levels = [Level::Sequential, Level::Causal, Level::Local];
    for (token, level) in tokens.iter().zip(levels.into_iter().cycle()) {
        let refused =
            at_reader.get(in_session(get(level, None), token, 10)).await.expect_err("it is behind");
        let missing = failure::missing_write(&refused).expect("a typed error");
        assert_eq!((missing.keyspace.as_str(), missing.needed, missing.applied), ("prices", 3, 2));
    }
    let alone = at_reader.get(in_session(get(Level::Causal, None), "new", 0)).await;
    assert_eq!(shown(alone), ("old".into(), Level::Sequential));
    let request = in_session(get(Level::Sequential, None), &tokens[0], 60_000);
    let mut patient = at_reader.clone();
    let waiting = tokio::spawn(async move { patient.get(request).await });
    tokio::time::sleep_until((acknowledged + Duration::from_millis(200)).into()).await;
    let refused = at_reader.get(get(Level::Sequential, Some(200))).await.expect_err("it is older");
    assert!(
        refused.code() == Code::Unavailable && refused.message().contains("allows 200 ms"),
        "{refused}"
    );
    cut.send_replace(None);
    assert_eq!(shown(waiting.await.unwrap()), ("new".into(), Level::Sequential));

    let refused = run(&cluster, "downgrade validate 0.1.0+8").await;
    assert!(refused.err.contains("has read replicas"), "{}", refused.err);
    run(&cluster, &format!("member drain n{}", reader + 1)).await.ok();
    assert_eq!(roles(&cluster).await, Some([vec![voter], vec![3 - voter - reader]]));
    run(&cluster, "keyspace alter prices --read-replicas 0").await.ok();
    let only_voter = Some([vec![voter], vec![]]);
    eventually("the read replica leaves", PATIENCE, async || roles(&cluster).await == only_voter)
        .await;
    run(&cluster, "downgrade validate 0.1.0+8").await.ok();
    assert_eq!(shown(at_voter.get(get(Level::Linearizable, None)).await).0, "new");
    a_removed_read_replica_is_replaced(&cluster, voter, reader).await;
}

/// The member `drained` is the only one that can take the place of the removed one.
async fn a_removed_read_replica_is_replaced(cluster: &Cluster, voter: usize, drained: usize) {
    let (client, removed) = (client_of(cluster), 3 - voter - drained);
    run(cluster, "keyspace alter prices --read-replicas 1").await.ok();
    let has_reader = async |reader| roles(cluster).await == Some([vec![voter], vec![reader]]);
    eventually("the read replica returns", PATIENCE, async || has_reader(removed).await).await;
    let id = cluster.client_of(removed).await.status().await.unwrap().header.unwrap().member_id;
    // A member cannot be removed until the others have been connected for some seconds.
    let at_voter = client.only(cluster.endpoint(voter)).unwrap();
    let remove = async || at_voter.member_remove(MemberRemoveRequest { id }).await.is_ok();
    eventually("the member is removed", PATIENCE, remove).await;
    let member = cluster.client_of(drained).await.status().await.unwrap().header.unwrap().member_id;
    let request = PlacementSetRequest { member, draining: Some(false), ..Default::default() };
    let undrain = async || at_voter.placement_set(request.clone()).await.is_ok();
    eventually("the drain ends", PATIENCE, undrain).await;
    eventually("the read replica is replaced", PATIENCE, async || has_reader(drained).await).await;
    let mut at_reader = data_of(cluster, drained).await;
    assert_eq!(shown(at_reader.get(get(Level::Linearizable, None)).await).0, "new");
}
