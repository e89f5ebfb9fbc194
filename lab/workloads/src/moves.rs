//! The workload of [`crate::strong`] in a keyspace that most members do not keep, while an operator or a neighbour disturbs it.

use crate::client::{PATIENCE, connect_to, create_keyspace, retry};
use crate::eventual::change_weights;
use crate::verdict::Judged;
use crate::{Member, Test, strong};
use quorate_client::Watcher;
use quorate_client::etcd::etcdserverpb::WatchCreateRequest;
use quorate_client::native::{
    KeyspaceAlterRequest, KeyspaceCreateRequest, KeyspaceDeleteRequest, KeyspaceDescribeRequest,
    KeyspaceKind, KeyspaceSettings,
};
use std::time::Duration;
use tokio::time::sleep;

const KEYSPACE: &str = "orders";
/// So many watchers, each with so many unread values, fill the default windows of an HTTP/2 connection.
const STALLED: usize = 6;
const LARGE_VALUES: usize = 4;

async fn create(test: &Test<'_>, name: &str) -> Result<(), String> {
    create_keyspace(&test.members, name, KeyspaceKind::Strong, KeyspaceSettings::default()).await
}

/// Creates a keyspace, opens watchers at one member, and writes more than they can take without reading.
///
/// # Errors
/// The cluster does not serve.
pub async fn stall_watchers(
    members: &[Member],
    at: usize,
    keyspace: &str,
) -> Result<Vec<Watcher>, String> {
    create_keyspace(members, keyspace, KeyspaceKind::Strong, KeyspaceSettings::default()).await?;
    let (url, mut stalled) = (std::slice::from_ref(&members[at].client_url), Vec::new());
    for _ in 0..STALLED {
        // Each watcher has a connection of its own.
        let client = connect_to(keyspace, url, PATIENCE)?;
        let request = WatchCreateRequest { key: "large".into(), ..Default::default() };
        stalled.push(retry("a watcher", async || client.watch(request.clone()).await).await?);
    }
    let data = connect_to(keyspace, url, PATIENCE)?.data();
    for _ in 0..LARGE_VALUES {
        retry("a large value", async || data.put("large", vec![b'x'; 1 << 20]).await).await?;
    }
    Ok(stalled)
}

/// In a quarter of the runs, one member has watchers that never read.
pub async fn beside_stalled_watchers(test: &mut Test<'_>) -> Result<Vec<Judged>, String> {
    create(test, KEYSPACE).await?;
    let mut _stalled = Vec::new();
    if test.dice.below(4) == 0 {
        let member = test.dice.below(test.members.len() as u64) as usize;
        _stalled = stall_watchers(&test.members, member, "neighbour").await?;
    }
    strong::run(test, KEYSPACE, async {}).await
}

/// The operator changes the weights of members and the numbers of replicas, and creates and deletes other keyspaces.
pub async fn run(test: &mut Test<'_>) -> Result<Vec<Judged>, String> {
    create(test, KEYSPACE).await?;
    let (client, mut dice, count) =
        (test.client("default")?, test.dice.fork(u64::MAX - 1), test.members.len() as u64);
    let weights = change_weights(test.members.clone(), test.dice.fork(u64::MAX));
    // A fault may prevent any of these changes.
    let changes = async {
        loop {
            sleep(Duration::from_millis(dice.between(100, 2_000))).await;
            let name = format!("other{}", dice.below(3));
            match dice.below(3) {
                0 => {
                    let replicas = dice.between(3, count.min(5));
                    let read_replicas = Some(dice.below(2).min(count - replicas) as u32);
                    let (name, replicas) = (KEYSPACE.to_owned(), Some(replicas as u32));
                    drop(
                        client
                            .keyspace_alter(KeyspaceAlterRequest {
                                name,
                                replicas,
                                read_replicas,
                                ..Default::default()
                            })
                            .await,
                    );
                }
                1 => {
                    let kind = [KeyspaceKind::Strong, KeyspaceKind::Eventual, KeyspaceKind::Causal]
                        [dice.below(3) as usize];
                    drop(
                        client
                            .keyspace_create(KeyspaceCreateRequest {
                                name,
                                kind: kind.into(),
                                settings: None,
                            })
                            .await,
                    );
                }
                _ => {
                    drop(client.keyspace_delete(KeyspaceDeleteRequest { name, force: true }).await)
                }
            }
        }
    };
    let mut judged =
        strong::run(test, KEYSPACE, async { tokio::join!(weights, changes).0 }).await?;
    let ended = retry("the last move does not end", async || {
        let described =
            client.keyspace_describe(KeyspaceDescribeRequest { name: KEYSPACE.to_owned() }).await;
        let keyspace = described.map_err(|error| error.to_string())?.keyspace.unwrap_or_default();
        if keyspace.moves { Err(format!("{:?}", keyspace.replicas)) } else { Ok(()) }
    });
    judged.push(Judged::of(
        "moved",
        Vec::from_iter(ended.await.err()),
        "the last move has ended".to_owned(),
    ));
    Ok(judged)
}
