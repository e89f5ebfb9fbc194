//! Members come and go while the cluster runs: behaviour 66, and what an operator does about a dead
//! machine. Only this server has learners that are promoted by themselves, and etcd refuses every change until all members
//! have known each other for five seconds: most of these are its own.

use std::time::Duration;

use crate::contract::health::READY;
use crate::support::api::cluster_client::ClusterClient;
use crate::support::api::*;
use crate::support::http::look;
use crate::support::ports::free_ports;
use crate::support::*;
use tonic::Status;

const NOT_A_LEARNER: &str = "etcdserver: can only promote a learner member";

const LONG: Duration = Duration::from_secs(30);

fn service(client: &Client) -> ClusterClient<client::Line> {
    ClusterClient::new(client.channel())
}

async fn add(client: &Client, url: &str, is_learner: bool) -> Result<MemberAddResponse, Status> {
    let peer_ur_ls = vec![url.to_owned()];
    let request = MemberAddRequest { peer_ur_ls, is_learner };
    service(client).member_add(request).await.map(tonic::Response::into_inner)
}

async fn remove(client: &Client, id: u64) -> Result<MemberRemoveResponse, Status> {
    let removed = service(client).member_remove(MemberRemoveRequest { id }).await;
    removed.map(tonic::Response::into_inner)
}

/// Waits until a member has ended by itself.
async fn until_ended(cluster: &mut Cluster, i: usize) {
    let begun = std::time::Instant::now();
    while cluster.ended(i).is_none() {
        assert!(begun.elapsed() < LONG, "member {} does not end: {}", i + 1, cluster.log(i));
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

async fn id_of(cluster: &Cluster, i: usize) -> u64 {
    cluster.client_of(i).await.status().await.unwrap().header.unwrap().member_id
}

async fn member(client: &Client, id: u64) -> Option<Member> {
    let list = client.members(false).await.ok()?;
    list.members.into_iter().find(|member| member.id == id)
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn c66_a_member_that_is_added_as_a_learner_catches_up_votes_and_is_removed() {
    // Etcd: see the head of this file.
    let mut cluster = Cluster::three(&[]).await;
    let client = cluster.client().await;
    for i in 0..50 {
        client.write(&format!("k{i}"), "v").await;
    }
    let ports = free_ports(2);
    let url = format!("http://127.0.0.1:{}", ports[1]);
    let taken = client.members(true).await.unwrap().members[0].peer_ur_ls[0].clone();
    let twice = add(&client, &taken, true).await.expect_err("another member has this address");
    assert_eq!(
        (twice.code(), twice.message()),
        (Code::FailedPrecondition, "etcdserver: Peer URLs already exists")
    );
    let bad = add(&client, "127.0.0.1:1", false).await.expect_err("no scheme");
    assert_eq!(bad.message(), "etcdserver: given member URLs are invalid");
    let added = add(&client, &url, true).await.unwrap();
    let id = added.member.unwrap().id;
    assert_eq!(added.members.len(), 4);
    let many =
        add(&client, "http://127.0.0.1:1", true).await.expect_err("one learner may be there");
    assert_eq!(many.message(), "etcdserver: too many learner members in cluster");
    let mut early = service(&client);
    let early = early.member_promote(MemberPromoteRequest { id }).await.expect_err("not started");
    assert_eq!(
        early.message(),
        "etcdserver: can only promote a learner member which is in sync with leader"
    );

    cluster.join(&ports, &added.members, id);
    cluster.until_ready().await.unwrap();
    eventually("the learner is promoted and known by name", LONG, async || {
        member(&client, id).await.is_some_and(|new| !new.is_learner && new.name == "n4")
    })
    .await;
    // Whoever promotes it by hand, as clients of etcd do, need not know that the leader was faster.
    let promote = async |id| service(&client).member_promote(MemberPromoteRequest { id }).await;
    let members = promote(id).await.expect("it votes").into_inner().members;
    assert!(members.iter().any(|member| member.id == id && !member.is_learner), "{members:?}");
    let founder = members.iter().find(|member| member.id != id).unwrap().id;
    refused(promote(founder).await, Code::FailedPrecondition, NOT_A_LEARNER);
    let newest = cluster.client_of(3).await;
    // It hears last that it votes.
    eventually("the newest has everything", LONG, async || {
        let found = newest.range(get("k49")).await;
        found.is_ok_and(|found| found.kvs.len() == 1 && found.kvs[0].value.as_ref() == b"v")
    })
    .await;
    // It counts: with one of the first three down, it is needed and helps.
    cluster.kill(2);
    client.write("with four", "v").await;
    assert!(!newest.status().await.unwrap().is_learner);

    let gone = remove(&client, id).await.unwrap();
    assert_eq!(gone.members.len(), 3);
    let unknown = remove(&client, id).await.expect_err("removed already");
    assert_eq!(
        (unknown.code(), unknown.message()),
        (Code::NotFound, "etcdserver: member not found")
    );
    until_ended(&mut cluster, 3).await;
    assert!(cluster.log(3).contains("was removed from cluster"), "{}", cluster.log(3));
    client.write("with two of three", "v").await;
    // Started again, it has no effect and says why.
    cluster.kill(3);
    cluster.start_again(3);
    until_ended(&mut cluster, 3).await;
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn c66_a_leader_removes_itself_and_the_others_go_on() {
    // Etcd: see the head of this file.
    let mut cluster = Cluster::three(&[]).await;
    let leader = cluster.leader().await;
    let id = id_of(&cluster, leader).await;
    let client = cluster.client_of(leader).await;
    client.write("before", "v").await;
    remove(&client, id).await.unwrap();
    until_ended(&mut cluster, leader).await;
    cluster.kill(leader);
    let other = cluster.client_of((leader + 1) % 3).await;
    eventually("the others lead and write", LONG, async || {
        other.put(put("after", "v")).await.is_ok()
    })
    .await;
    assert_eq!(other.members(true).await.unwrap().members.len(), 2);
    assert_eq!(other.read("before").await.unwrap().value.as_ref(), b"v");
    // All that is left comes back with the membership of its own disk, whatever the flags say.
    for i in (0..3).filter(|i| *i != leader) {
        cluster.kill(i);
    }
    for i in (0..3).filter(|i| *i != leader) {
        cluster.start_again(i);
    }
    cluster.until_ready().await.unwrap();
    let other = cluster.client_of((leader + 1) % 3).await;
    assert_eq!(other.members(true).await.unwrap().members.len(), 2);
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn c66_a_dead_member_is_replaced_while_clients_write() {
    // Etcd: see the head of this file.
    let mut cluster = Cluster::three(&[]).await;
    let follower = cluster.follower().await;
    let dead = id_of(&cluster, follower).await;
    let alive = cluster.client_of((follower + 1) % 3).await;
    let writer = alive.clone();
    let (stop, stopped) = tokio::sync::watch::channel(false);
    let (told, count) = tokio::sync::watch::channel(0);
    let writing = tokio::spawn(async move {
        let mut acknowledged = Vec::new();
        for i in 0.. {
            if *stopped.borrow() {
                break;
            }
            let key = format!("w{i}");
            if writer.put(put(&key, "v")).await.is_ok() {
                acknowledged.push(key);
                told.send_replace(acknowledged.len());
            }
        }
        acknowledged
    });
    cluster.kill(follower);
    remove(&alive, dead).await.unwrap();
    let ports = free_ports(2);
    let added = add(&alive, &format!("http://127.0.0.1:{}", ports[1]), false).await.unwrap();
    let id = added.member.unwrap().id;
    cluster.join(&ports, &added.members, id);
    cluster.until_ready().await.unwrap();
    eventually("the successor votes", LONG, async || {
        let fresh = cluster.client_of(3).await;
        fresh.status().await.is_ok_and(|status| !status.is_learner)
            && member(&alive, id).await.is_some_and(|new| new.name == "n4")
    })
    .await;
    eventually("there are enough writes", LONG, async || *count.borrow() > 20).await;
    stop.send_replace(true);
    let acknowledged = writing.await.unwrap();
    let fresh = cluster.client_of(3).await;
    for key in &acknowledged {
        assert!(fresh.read(key).await.is_some(), "{key} was acknowledged and is gone");
    }
    // The dead one comes back to life: it is refused, and the new one is not disturbed.
    cluster.start_again(follower);
    until_ended(&mut cluster, follower).await;
    let log = cluster.log(follower);
    assert!(log.contains("was removed from cluster"), "{log}");
    alive.write("after the zombie", "v").await;
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn c66_a_learner_answers_little_and_a_strict_cluster_refuses_to_lose_its_quorum() {
    // Etcd: see the head of this file.
    let mut cluster = Cluster::three(&["--auto-promote-learners=false"]).await;
    let client = cluster.client().await;
    client.write("k", "v").await;
    let ports = free_ports(2);
    let added = add(&client, &format!("http://127.0.0.1:{}", ports[1]), true).await.unwrap();
    let id = added.member.unwrap().id;
    cluster.join(&ports, &added.members, id);
    cluster.until_ready().await.unwrap();
    let learner = cluster.client_of(3).await;
    eventually("the learner has the key", LONG, async || {
        let stale = RangeRequest { serializable: true, ..get("k") };
        learner.range(stale).await.is_ok_and(|answer| answer.count == 1)
    })
    .await;
    assert!(learner.status().await.unwrap().is_learner);
    let refused = "etcdserver: rpc not supported for learner";
    assert_eq!(learner.range(get("k")).await.unwrap_err().message(), refused);
    assert_eq!(learner.put(put("k", "w")).await.unwrap_err().message(), refused);
    assert_eq!(learner.leases().await.unwrap_err().message(), refused);
    eventually("it may be promoted", LONG, async || {
        service(&client).member_promote(MemberPromoteRequest { id }).await.is_ok()
    })
    .await;
    let again = service(&client).member_promote(MemberPromoteRequest { id }).await.unwrap_err();
    assert_eq!(again.message(), NOT_A_LEARNER);
    // It hears last that it votes.
    eventually("it takes writes", LONG, async || learner.put(put("k", "w")).await.is_ok()).await;

    // Two of four are down: the removal of one that answers would leave too few.
    let leader = cluster.leader().await;
    let spare = (0..3).find(|i| *i != leader).unwrap();
    cluster.kill(spare);
    let others: Vec<usize> = (0..3).filter(|i| *i != spare && *i != leader).collect();
    let keep = id_of(&cluster, others[0]).await;
    let leading = cluster.client_of(leader).await;
    eventually("the leader misses a member", LONG, async || {
        let answer = add(&leading, "http://127.0.0.1:1", false).await;
        answer.is_err_and(|status| status.message() == "etcdserver: unhealthy cluster")
    })
    .await;
    // Before the leader missed it an addition may have passed; one that is refused changes nothing.
    let members = async || leading.members(true).await.unwrap().members.len();
    let before = members().await;
    let refusal = add(&leading, "http://127.0.0.1:2", false).await.unwrap_err();
    assert_eq!(refusal.message(), "etcdserver: unhealthy cluster");
    assert_eq!(members().await, before);
    assert!(member(&leading, keep).await.is_some());
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn c66_a_new_voter_says_that_it_is_ready_when_it_votes() {
    // Etcd: see the head of this file.
    let mut cluster = Cluster::single(&[]).await;
    let client = cluster.client().await;
    for i in 0..64 {
        client.put(put(format!("k{i}"), vec![b'x'; 1 << 20])).await.unwrap();
    }
    let ports = free_ports(2);
    let added = add(&client, &format!("http://127.0.0.1:{}", ports[1]), false).await.unwrap();
    cluster.join(&ports, &added.members, added.member.unwrap().id);
    eventually("it is ready", LONG, async || cluster.log(1).contains(READY)).await;
    let newest = cluster.client_of(1).await;
    assert_eq!(newest.range(get("k63")).await.expect("it is no learner").count, 1);
    assert_eq!(look(cluster.endpoint(1), "/readyz").await.status, 200);
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn c66_a_member_that_moved_serves_at_its_new_address_and_the_list_follows_the_operator() {
    // Etcd: see the head of this file.
    let mut cluster = Cluster::three(&[]).await;
    let moved = cluster.follower().await;
    let id = id_of(&cluster, moved).await;
    let client = cluster.client_of((moved + 1) % 3).await;
    let old = member(&client, id).await.unwrap().peer_ur_ls;
    cluster.kill(moved);
    client.write("k", "while it was away").await;
    let new = format!("http://127.0.0.1:{}", free_ports(1)[0]);
    for name in ["--listen-peer-urls", "--initial-advertise-peer-urls"] {
        cluster.set_flag(moved, name, &new);
    }
    cluster.restart(moved).await;
    assert!(cluster.log(moved).contains("is not where the cluster has this member"));
    let there = cluster.client_of(moved).await;
    assert_eq!(there.read("k").await.unwrap().value.as_ref(), b"while it was away");
    assert_eq!(member(&client, id).await.unwrap().peer_ur_ls, old, "only an operator changes it");
    let update = MemberUpdateRequest { id, peer_ur_ls: vec![new.clone()] };
    service(&client).member_update(update).await.unwrap();
    assert_eq!(member(&client, id).await.unwrap().peer_ur_ls, [new]);
    there.write("k", "from there").await;
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_member_refuses_the_data_directory_of_another_one() {
    // Etcd starts, and two members vote as one.
    let mut cluster = Cluster::three(&[]).await;
    cluster.kill(0);
    cluster.kill(1);
    let (own, other) = (cluster.data_dir(1), cluster.data_dir(0).display().to_string());
    cluster.set_flag(1, "--data-dir", &other);
    cluster.start_again(1);
    until_ended(&mut cluster, 1).await;
    let log = cluster.log(1);
    assert!(log.contains("(n1), not to member") && log.contains("use this member's own"), "{log}");
    // A new name is no mistake, and the others hear of it.
    cluster.kill(1);
    cluster.set_flag(1, "--data-dir", &own.display().to_string());
    cluster.set_flag(1, "--name", "west");
    cluster.restart(1).await;
    let client = cluster.client_of(2).await;
    eventually("its name is known", LONG, async || {
        let members = client.members(true).await.unwrap().members;
        members.iter().any(|member| member.name == "west")
    })
    .await;
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_member_that_was_removed_and_added_again_is_told_how_to_join() {
    // Etcd: see the head of this file.
    let mut cluster = Cluster::three(&[]).await;
    let gone = cluster.follower().await;
    let id = id_of(&cluster, gone).await;
    let client = cluster.client_of((gone + 1) % 3).await;
    let url = member(&client, id).await.unwrap().peer_ur_ls.remove(0);
    remove(&client, id).await.unwrap();
    until_ended(&mut cluster, gone).await;
    cluster.kill(gone);
    std::fs::remove_dir_all(cluster.data_dir(gone)).unwrap();
    add(&client, &url, false).await.unwrap();
    // Its file still says "new".
    cluster.start_again(gone);
    until_ended(&mut cluster, gone).await;
    let log = cluster.log(gone);
    assert!(log.lines().last().unwrap().contains("--initial-cluster-state existing"), "{log}");
    cluster.kill(gone);
    // What the first try left in the directory stands in nobody's way.
    cluster.set_flag(gone, "--initial-cluster-state", "existing");
    let before = cluster.log(gone).len();
    cluster.start_again(gone);
    eventually("it has joined", LONG, async || cluster.log(gone)[before..].contains(READY)).await;
    cluster.client_of(gone).await.write("k", "v").await;
    // From now on the flag says nothing.
    cluster.kill(gone);
    cluster.set_flag(gone, "--initial-cluster-state", "new");
    cluster.restart(gone).await;
}
