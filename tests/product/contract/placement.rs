//! Placement: keyspaces are spread over zones, and move when members join, drain and leave. Clients write meanwhile.

use quorate_client::Client;
use quorate_client::native::{
    KeyspaceCreateRequest, KeyspaceDescribeRequest, KeyspaceInfo, KeyspaceListRequest,
    KeyspaceSettings, PlacementListRequest,
};
use rustix::process::Signal;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::task::JoinHandle;

use crate::commands::common::{Done, quorate};
use crate::support::api::{MemberAddRequest, MemberRemoveRequest};
use crate::support::ports::free_ports;
use crate::support::{Cluster, eventually};

/// How long keyspaces may take to move while the machine is busy.
const PATIENCE: Duration = Duration::from_secs(60);

pub fn client_of(cluster: &Cluster) -> Client {
    let endpoints = (0..cluster.size()).map(|i| cluster.endpoint(i).to_owned());
    Client::with_endpoints(endpoints).expect("valid endpoints")
}

/// Runs a command against the first member.
pub async fn run(cluster: &Cluster, line: &str) -> Done {
    let line = format!("{line} --endpoints {}", cluster.endpoint(0));
    let command = move || quorate(Path::new("."), &line);
    tokio::task::spawn_blocking(command).await.expect("it does not panic")
}

async fn create(client: &Client, name: &str, replicas: u32) {
    let settings = Some(KeyspaceSettings { replicas, ..Default::default() });
    let request = KeyspaceCreateRequest { name: name.to_owned(), settings, ..Default::default() };
    client.keyspace_create(request).await.expect("created");
}

/// All keyspaces but the default one.
async fn keyspaces(client: &Client) -> Vec<KeyspaceInfo> {
    let answer = client.keyspace_list(KeyspaceListRequest {}).await;
    answer.map(|answer| answer.keyspaces).unwrap_or_default().split_off(1)
}

/// Writes one key after the other until it is stopped. Returns those whose writes were acknowledged.
fn write_keys(client: Client, stop: Arc<AtomicBool>) -> JoinHandle<Vec<String>> {
    tokio::spawn(async move {
        let mut pace = tokio::time::interval(Duration::from_millis(5));
        let mut acknowledged = Vec::new();
        for number in 0.. {
            pace.tick().await;
            if stop.load(Ordering::Relaxed) {
                break;
            }
            let key = format!("key {number}");
            if client.kv().put(&key, "v").await.is_ok() {
                acknowledged.push(key);
            }
        }
        acknowledged
    })
}

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn keyspaces_follow_their_members_while_clients_write() {
    let mut cluster = Cluster::spawn(&free_ports(6), &mut |i| vec![format!("--zone=z{}", i + 1)]);
    cluster.until_ready().await.expect("it starts");
    let client = client_of(&cluster);
    eventually("the members publish their zones", PATIENCE, async || {
        let request = PlacementListRequest { linearizable: true };
        let places = client.placement_list(request).await.unwrap().members;
        places.iter().map(|place| place.zone.as_str()).collect::<BTreeSet<_>>().len() == 3
    })
    .await;
    let names: Vec<String> = (0..8).map(|i| format!("k{i}")).collect();
    for (name, replicas) in names.iter().zip([3, 2, 1].into_iter().cycle()) {
        create(&client, name, replicas).await;
    }
    let stop = Arc::new(AtomicBool::new(false));
    let writer = |name: &String| write_keys(client.keyspace(name).unwrap(), stop.clone());
    let writers: Vec<_> = names.iter().map(writer).collect();

    let ports = free_ports(2);
    let url = format!("http://127.0.0.1:{}", ports[1]);
    let request = MemberAddRequest { peer_ur_ls: vec![url], is_learner: false };
    let added = client.member_add(request).await.expect("a fourth member");
    let fourth = added.member.unwrap().id;
    cluster.join(&ports, &added.members, fourth);
    cluster.until_ready().await.expect("it joins");
    assert_eq!(
        run(&cluster, "member place n4 --zone z2").await.ok(),
        "member n4 is in zone z2 and has the weight 1\n"
    );

    let drained = run(&cluster, "member drain n2").await.ok();
    assert!(drained.contains("member n2 keeps none"), "{drained}");
    let places = client.placement_list(PlacementListRequest { linearizable: true }).await.unwrap();
    let second = places.members.iter().find(|place| place.name == "n2").unwrap().member;
    // The drained member is not needed any more: it leaves at once.
    client.member_remove(MemberRemoveRequest { id: second }).await.expect("it may leave");
    eventually("every keyspace is where it belongs", PATIENCE, async || {
        let all = keyspaces(&client).await;
        all.len() == names.len()
            && all.iter().all(|keyspace| {
                let zones: BTreeSet<&String> =
                    keyspace.replicas.iter().map(|replica| &replica.zone).collect();
                let replicas = keyspace.settings.unwrap().replicas as usize;
                !keyspace.moves
                    && keyspace.replicas.len() == replicas
                    && zones.len() == replicas
                    && keyspace.replicas.iter().all(|replica| replica.member != second)
            })
    })
    .await;

    stop.store(true, Ordering::Relaxed);
    for (name, writer) in names.iter().zip(writers) {
        let acknowledged = writer.await.expect("the writer does not panic");
        assert!(acknowledged.len() > 10, "{name}: {acknowledged:?}");
        let found = client.keyspace(name).unwrap().kv().list("key ").await.unwrap();
        let found: BTreeSet<&[u8]> = found.iter().map(|(key, _)| &**key).collect();
        let lost: Vec<&String> =
            acknowledged.iter().filter(|key| !found.contains(key.as_bytes())).collect();
        assert!(lost.is_empty(), "{name} has lost {lost:?}");
    }
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn an_operator_learns_why_keyspaces_are_where_they_are() {
    let cluster = Cluster::three(&[]).await;
    let client = client_of(&cluster);
    create(&client, "orders", 3).await;
    let plain = run(&cluster, "member list").await.ok();
    assert!(plain.lines().all(|line| line.ends_with(", false")), "as in etcdctl: {plain}");

    let stuck = run(&cluster, "member drain n2").await;
    assert_eq!(stuck.code, Some(1), "{stuck:?}");
    assert!(stuck.err.contains("member n2 must keep 1 keyspace."), "{stuck:?}");
    let request = KeyspaceDescribeRequest { name: "orders".to_owned() };
    let orders = client.keyspace_describe(request).await.unwrap().keyspace.unwrap();
    assert_eq!(orders.shortage, "only 2 members for 3 replicas");
    let why = |name: &str| &orders.replicas.iter().find(|one| one.name == name).unwrap().why;
    assert_eq!(why("n2"), "draining, but no other member can take it");
    let described = run(&cluster, "keyspace describe orders").await.ok();
    for line in ["n1: 1st on the ring", "n1: 2nd on the ring"] {
        let other = line.replace("n1", "n3");
        assert!(described.contains(line) || described.contains(&other), "{described}");
    }
    let listed = run(&cluster, "member list").await.ok();
    assert!(listed.contains("n2") && listed.contains(", false, , 1, true"), "{listed}");

    run(&cluster, "member drain n2 --undo").await.ok();
    assert_eq!(run(&cluster, "member list").await.ok(), plain);

    let wrong = run(&cluster, "member place n9 --weight 2").await.failed(1);
    assert!(wrong.contains("\"n9\"") && wrong.contains("n1, n2, n3"), "{wrong}");
    let wrong = run(&cluster, "member place n1 --weight 101").await.failed(1);
    assert!(wrong.contains("101") && wrong.contains("100"), "{wrong}");
    let wrong = run(&cluster, "member place n1 --zone a,b").await.failed(1);
    assert!(wrong.contains("\"a,b\""), "{wrong}");
    run(&cluster, "member place n1").await.failed(128);
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_running_member_is_not_removed_while_keyspaces_need_it() {
    let cluster = Cluster::three(&[]).await;
    let client = client_of(&cluster);
    create(&client, "single", 1).await;
    let id = keyspaces(&client).await[0].replicas[0].member;
    let removed = client.member_remove(MemberRemoveRequest { id }).await.expect_err("it is needed");
    assert!(removed.to_string().contains("drain it first"), "{removed}");
    run(&cluster, &format!("member drain {id:x}")).await.ok();
    assert_ne!(keyspaces(&client).await[0].replicas[0].member, id);
}

/// A new keyspace waits for a founder that is down. Without this member it could never be used.
#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_member_for_which_a_new_keyspace_waits_is_not_removed() {
    let mut cluster = Cluster::three(&[]).await;
    let client = client_of(&cluster);
    let victim = cluster.follower().await;
    let name = format!("n{}", victim + 1);
    let places = client.placement_list(PlacementListRequest { linearizable: true }).await.unwrap();
    let id = places.members.iter().find(|place| place.name == name).unwrap().member;
    // The others do not notice yet that the member does not run.
    cluster.signal(victim, Signal::STOP);
    let others = (0..3).filter(|i| *i != victim).map(|i| cluster.endpoint(i).to_owned());
    let client = Client::with_endpoints(others).unwrap();
    let waits = |keyspace: &KeyspaceInfo| {
        keyspace.moves && keyspace.replicas.iter().any(|replica| replica.member == id)
    };
    let mut waiting = None;
    for number in 0..20 {
        // A keyspace with all its founders up is ready at once.
        let settings = Some(KeyspaceSettings { replicas: 2, ..Default::default() });
        let name = format!("k{number}");
        let request = KeyspaceCreateRequest { name, settings, ..Default::default() };
        let _ = tokio::time::timeout(Duration::from_secs(1), client.keyspace_create(request)).await;
        waiting = keyspaces(&client).await.into_iter().find(waits);
        if waiting.is_some() {
            break;
        }
    }
    let waiting = waiting.expect("the member is a founder of one of them");
    cluster.kill(victim);
    eventually("the reason is that the member is down", PATIENCE, async || {
        let removed = client.member_remove(MemberRemoveRequest { id }).await;
        let why = removed.expect_err("the keyspace needs it").to_string();
        assert!(why.contains(&format!("keyspace {:?} has no quorum", waiting.name)), "{why}");
        why.contains("start it again")
    })
    .await;
    cluster.start_again(victim);
    eventually("the keyspace is ready", PATIENCE, async || {
        !keyspaces(&client).await.iter().any(waits)
    })
    .await;
    client.keyspace(&waiting.name).unwrap().kv().put("k", "v").await.expect("it takes writes");
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_keyspace_that_leaves_a_member_and_comes_back_is_served_there() {
    let cluster = Cluster::three(&[]).await;
    let client = client_of(&cluster);
    create(&client, "single", 1).await;
    client.keyspace("single").unwrap().kv().put("k", "v").await.unwrap();
    let home = keyspaces(&client).await[0].replicas[0].member;
    run(&cluster, &format!("member drain {home:x}")).await.ok();
    run(&cluster, &format!("member drain {home:x} --undo")).await.ok();
    eventually("it is back", PATIENCE, async || {
        let keyspace = &keyspaces(&client).await[0];
        !keyspace.moves && keyspace.replicas[0].member == home
    })
    .await;
    for i in 0..3 {
        let member = Client::with_endpoints([cluster.endpoint(i).to_owned()]).unwrap();
        assert_eq!(member.keyspace("single").unwrap().kv().get("k").await.unwrap().unwrap(), "v");
    }
}
