//! Operation ids: a repeated write to a serial key is applied once, and learns its outcome.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use quorate_client::native::data_update_request::Change;
use quorate_client::native::{DataUpdateRequest, Level, OperationId};
use quorate_client::{Client, WriteError};
use rustix::process::Signal;
use tokio::sync::mpsc;

use super::data_eventual::{carts, create};
use crate::support::{Cluster, Code};

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_repeat_at_any_member_gets_the_first_answer() {
    let cluster = Cluster::three(&[]).await;
    create(&cluster, 3).await;
    let members = [0, 1, 2].map(|member| carts(&cluster, member));
    let add = |member: usize, key, client, sequence| {
        let (operation_id, level) =
            (Some(OperationId { client, sequence }), Level::Linearizable.into());
        let request = DataUpdateRequest {
            operation_id,
            level,
            ..DataUpdateRequest::new(key, Change::Add(1))
        };
        let answer = members[member].update_request(request);
        async { answer.await.map(|answer| answer.number) }
    };
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_micros() as u64;
    let first = |member| add(member, "n", 1, now);
    let together = tokio::try_join!(first(0), first(0), first(1), first(2), add(0, "m", 1, now));
    assert_eq!(together.unwrap(), (1, 1, 1, 1, 1));
    assert_eq!(add(0, "m", 2, now).await.unwrap(), 2);
    assert_eq!(add(1, "n", 2, now).await.unwrap(), 2);
    assert_eq!(first(2).await.unwrap(), 1);
    assert_eq!(add(0, "n", 1, now + 1).await.unwrap(), 3);

    for member in 0..3 {
        for late in [first(member).await, add(member, "n", 3, now - 16_000_000).await] {
            let Err(WriteError::Unknown(reason)) = late else { panic!("{late:?}") };
            assert_eq!(reason.code(), Some(Code::Unknown), "{reason}");
        }
    }
    let early = add(0, "n", 3, u64::MAX).await.unwrap_err();
    assert_eq!(early.reason().code(), Some(Code::InvalidArgument), "{early}");
    assert_eq!(members[0].clone().serial().add("n", 1).await.unwrap(), 4);
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn increments_are_exact_while_members_pause_and_die() {
    let mut cluster = Cluster::three(&[]).await;
    create(&cluster, 3).await;
    let client = Client::with_endpoints((0..3).map(|member| cluster.endpoint(member))).unwrap();
    let data = client.keyspace("carts").unwrap().data().serial().within(Duration::from_secs(15));
    // The channel is short, so the writers cannot finish before the faults begin.
    let (sender, mut results) = mpsc::channel(1);
    for sender in vec![sender; 8] {
        let data = data.clone();
        tokio::spawn(async move {
            for _ in 0..75 {
                sender.send(data.add("n", 1).await).await.unwrap();
            }
        });
    }
    let mut sums = Vec::new();
    while let Some(sum) = results.recv().await {
        sums.push(sum.expect("every call learns its outcome"));
        // Each member fails once, so the key's proposer does too.
        match sums.len() {
            50 => cluster.signal(0, Signal::STOP),
            150 => cluster.signal(0, Signal::CONT),
            250 => cluster.signal(1, Signal::STOP),
            350 => cluster.signal(1, Signal::CONT),
            450 => cluster.kill(2),
            _ => {}
        }
    }
    sums.sort_unstable();
    assert_eq!(sums, (1..=600).collect::<Vec<_>>());
    assert_eq!(data.get("n").await.unwrap().value.unwrap().number(), Some(600));
}
