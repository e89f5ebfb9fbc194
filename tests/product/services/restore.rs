//! Restores one backup twice to the same addresses. Sessions, subscriptions and watches must notice each restore.

use quorate_client::native::data_client::DataClient;
use quorate_client::native::{self as pb, StreamReason, StreamSelection};
use quorate_wire::SESSION_METADATA;
use tonic::{Request, Status};

use super::shell::Shell;
use super::streams::{event, options, soon, subscription};
use crate::support::api::MemberAddRequest;
use crate::support::ports::free_ports;
use crate::support::{Cluster, Code};

/// Makes a Data call in a session, and returns the next token.
async fn resume(cluster: &Cluster, member: usize, token: &str) -> Result<String, Status> {
    let mut request = Request::new(pb::DataGetRequest { key: "k".into(), ..Default::default() });
    request.metadata_mut().insert(SESSION_METADATA, token.parse().unwrap());
    let response = DataClient::new(cluster.client_of(member).await.channel()).get(request).await?;
    Ok(response.metadata().get(SESSION_METADATA).unwrap().to_str().unwrap().to_owned())
}

/// Checks that every member refuses the old tokens and continues a new session. Returns the token of that session.
async fn new_session(cluster: &Cluster, old: &[String]) -> String {
    let mut token = "new".to_owned();
    for member in 0..cluster.size() {
        for old in old {
            let refusal = resume(cluster, member, old).await.unwrap_err();
            assert_eq!(refusal.code(), Code::FailedPrecondition, "{refusal}");
            assert!(refusal.message().contains("before a restore"), "{refusal}");
        }
        token = resume(cluster, member, &token).await.unwrap();
    }
    token
}

/// Replaces the data of all members by the backup, and starts them again. Returns the id of the cluster.
async fn restore(cluster: &mut Cluster, shell: &Shell) -> u64 {
    for member in 0..3 {
        cluster.kill(member);
        std::fs::remove_dir_all(cluster.data_dir(member)).unwrap();
        let flags = ["--name", "--data-dir", "--initial-cluster", "--initial-advertise-peer-urls"];
        let pairs = cluster.arguments(member).windows(2).filter(|it| flags.contains(&&*it[0]));
        let mut command = shell.command("snapshot restore backup.db");
        let output = command.args(pairs.flatten()).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }
    (0..3).for_each(|member| cluster.start_again(member));
    cluster.until_ready().await.unwrap();
    cluster_id(cluster).await
}

async fn cluster_id(cluster: &Cluster) -> u64 {
    cluster.client().await.status().await.unwrap().header.unwrap().cluster_id
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn every_restore_begins_a_new_history() {
    let mut cluster = Cluster::three(&["--strict-reconfig-check=false"]).await;
    let mut shell = Shell::of(&cluster);
    let endpoints: Vec<_> = shell.endpoints.iter().map(String::as_str).collect();
    let client = quorate_client::Client::new(options(&endpoints)).unwrap();
    let (streams, all) = (client.streams(), subscription(StreamSelection::all()));
    shell.endpoints.truncate(1);
    streams.append_to("s", None, [event("saved")]).await.unwrap();
    shell.run("snapshot save backup.db").ok();

    streams.append_to("s", None, [event("lost")]).await.unwrap();
    shell.run("config set --secret PASSWORD=lost").ok();
    let watch = pb::ConfigWatchRequest { app: "default".into(), ..Default::default() };
    let mut watcher = client.config_watch(watch);
    assert_eq!(watcher.next().await.unwrap().version, 1);
    let mut subscribers = [
        streams.subscribe(all.clone()).await.unwrap(),
        streams.subscribe_any(all.clone()).await.unwrap(),
    ];
    for subscriber in &mut subscribers {
        while subscriber.next().await.unwrap().position < 2 {}
        assert_eq!(subscriber.history(), cluster_id(&cluster).await, "there was no restore");
    }
    let mut tokens = vec![new_session(&cluster, &[]).await];

    let first_id = restore(&mut cluster, &shell).await;
    tokens.push(new_session(&cluster, &tokens).await);
    streams.append_to("s", None, ["second", "third"].map(event)).await.unwrap();
    for subscriber in &mut subscribers {
        // Errors without a reason come from the time in which no member ran.
        let refusal = async {
            loop {
                match subscriber.next().await.expect_err("position 2 is another event").reason() {
                    Some(reason) => return reason,
                    None => continue,
                }
            }
        };
        assert_eq!(soon(refusal).await, StreamReason::OtherHistory);
    }
    // The version number and the masked value are the same as before the restore.
    shell.run("config set --secret PASSWORD=other").ok();
    assert_eq!(soon(watcher.next()).await.unwrap().version, 1);

    assert_eq!(restore(&mut cluster, &shell).await, first_id, "only the history ids differ");
    let token = new_session(&cluster, &tokens).await;
    the_history_survives_restarts_and_joins(&mut cluster, &token).await;
    new_session(&cluster, &tokens).await;
}

async fn the_history_survives_restarts_and_joins(cluster: &mut Cluster, token: &str) {
    (0..3).for_each(|member| cluster.kill(member));
    (0..3).for_each(|member| cluster.start_again(member));
    cluster.until_ready().await.unwrap();
    let ports = free_ports(2);
    let peer_ur_ls = vec![format!("http://127.0.0.1:{}", ports[1])];
    let client = quorate_client::Client::new(options(&[cluster.endpoint(0)])).unwrap();
    let added =
        client.member_add(MemberAddRequest { peer_ur_ls, is_learner: false }).await.unwrap();
    // The log of a restored cluster has no beginning, so the new member gets a snapshot.
    cluster.join(&ports, &added.members, added.member.unwrap().id);
    cluster.until_ready().await.unwrap();
    let is_ready = async || cluster.log(3).contains("ready to serve client requests");
    crate::support::eventually(
        "the new member votes",
        std::time::Duration::from_secs(60),
        is_ready,
    )
    .await;
    for member in 0..4 {
        resume(cluster, member, token).await.unwrap();
    }
}
