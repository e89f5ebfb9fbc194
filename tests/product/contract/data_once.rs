//! Writes with operation ids in a strong keyspace: applied once at any member, after the loss of the leader and after restarts.

use std::time::{Duration, Instant};

use quorate_client::native::data_client::DataClient;
use quorate_client::native::{
    Condition, DataDeleteRequest, DataNewOperationIdRequest, DataPutRequest, DataTransactRequest,
    Operation, OperationId, Outcome,
};
use quorate_wire::failure;

use super::placement::run;
use crate::support::client::Line;
use crate::support::{Cluster, Code, eventually};

const PATIENCE: Duration = Duration::from_secs(60);
/// A repeat gets its first answer for this long.
const REPEATABLE: Duration = Duration::from_secs(15);

async fn data_of(cluster: &Cluster, member: usize) -> DataClient<Line> {
    DataClient::new(cluster.client_of(member).await.channel())
}

fn put(id: OperationId, key: &'static str) -> DataPutRequest {
    DataPutRequest {
        key: key.into(),
        value: "1".into(),
        operation_id: Some(id),
        ..Default::default()
    }
}

/// Sends a put, a refused put, a transaction and a delete, each as a client of its own.
async fn write_all(
    mut data: DataClient<Line>,
    first: OperationId,
) -> Vec<Result<String, (Code, String)>> {
    let id = |number| OperationId { client: first.client ^ number, ..first };
    let absent = DataPutRequest { if_version: Some(String::new()), ..put(id(1), "a") };
    let transact = DataTransactRequest {
        conditions: vec![Condition::exists("b", false)],
        operations: vec![Operation::get("a"), Operation::put("b", "2")],
        operation_id: Some(id(2)),
        ..Default::default()
    };
    let delete =
        DataDeleteRequest { key: "a".into(), operation_id: Some(id(3)), ..Default::default() };
    let answers = [
        data.put(put(id(0), "a")).await.map(|it| format!("{:?}", it.get_ref())),
        data.put(absent).await.map(|it| format!("{:?}", it.get_ref())),
        data.transact(transact).await.map(|it| format!("{:?}", it.get_ref())),
        data.delete(delete).await.map(|it| format!("{:?}", it.get_ref())),
    ];
    answers.map(|answer| answer.map_err(|it| (it.code(), it.message().to_owned()))).into()
}

async fn new_id(data: &mut DataClient<Line>) -> Option<OperationId> {
    data.new_operation_id(DataNewOperationIdRequest {}).await.unwrap().into_inner().operation_id
}

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_repeated_write_gets_its_first_answer_at_any_member() {
    let mut cluster = Cluster::three(&[]).await;
    let leader = cluster.leader().await;
    let (mut data, begun) = (data_of(&cluster, leader).await, Instant::now());
    let id = new_id(&mut data).await.expect("a strong keyspace has ids");
    let first = write_all(data, id).await;
    let codes: Vec<_> = first.iter().map(|it| Some(it.as_ref().err()?.0)).collect();
    assert_eq!(codes, [None, Some(Code::Aborted), None, None], "{first:?}");
    let repeat_at = async |cluster: &Cluster, member| {
        eventually("the repeats get the first answers", PATIENCE, async || {
            let again = write_all(data_of(cluster, member).await, id).await;
            let has = |code| again.iter().any(|it| it.as_ref().is_err_and(|it| it.0 == code));
            // A slow machine may outlast the ids.
            let has_expired = begun.elapsed() > REPEATABLE && has(Code::Unknown);
            assert!(again == first || has_expired || has(Code::Unavailable), "{again:?}");
            !has(Code::Unavailable)
        })
        .await;
        assert_eq!(cluster.client_of(member).await.revision().await, 4, "three writes");
    };
    cluster.kill(leader);
    repeat_at(&cluster, (leader + 1) % 3).await;
    (0..3).for_each(|member| cluster.kill(member));
    (0..3).for_each(|member| cluster.start_again(member));
    cluster.until_ready().await.expect("the members start again");
    repeat_at(&cluster, leader).await;

    let mut data = data_of(&cluster, leader).await;
    let id = new_id(&mut data).await.unwrap();
    data.put(put(id, "c")).await.unwrap();
    let other = |sequence| OperationId { client: 1, sequence };
    for (id, code, outcome, words) in [
        (id, Code::InvalidArgument, Outcome::NotApplied, "another request"),
        (other(id.sequence - 60_000_000), Code::Unknown, Outcome::Unknown, "changed nothing"),
        (other(u64::MAX), Code::InvalidArgument, Outcome::NotApplied, "ahead"),
    ] {
        let refused = data.put(put(id, "d")).await.expect_err(words);
        assert_eq!(
            (refused.code(), failure::of_status(&refused).unwrap().outcome()),
            (code, outcome)
        );
        assert!(refused.message().contains(words), "{refused}");
    }

    // Older builds do not know ids, and read a state that has some.
    run(&cluster, "downgrade enable 0.1.0+8").await.ok();
    let mut data = data_of(&cluster, 0).await;
    assert_eq!(new_id(&mut data).await, None);
    let refused = data.put(put(other(id.sequence), "d")).await.expect_err("it is not ignored");
    assert_eq!(refused.code(), Code::FailedPrecondition);
    assert_eq!(cluster.client().await.read("d").await, None);
}
