//! The keys of an eventual keyspace spread over all members, and move when members join, drain and are lost. Clients write meanwhile.

use quorate_client::native::{KeyspaceDescribeRequest, PlacementListRequest};
use std::collections::BTreeSet;
use std::sync::mpsc::{self, Sender, TryRecvError};
use std::thread::JoinHandle;
use std::time::Duration;

use super::placement::{client_of, run};
use crate::redis::client::{LISTEN, Redis, request};
use crate::support::api::{MemberAddRequest, MemberRemoveRequest};
use crate::support::ports::free_ports;
use crate::support::{Client, Cluster, eventually, http};
use rustix::process::Signal;

/// How long keys may take to move while the machine is busy.
const PATIENCE: Duration = Duration::from_secs(60);
const DATABASES: &str = "--redis-db=0=carts,1=carts:serial";
const KEYS: usize = 60;

fn connect(cluster: &Cluster, database: usize) -> Redis {
    let mut redis = Redis::ready(cluster, 0);
    assert_eq!(redis.ask(&format!("SELECT {database}")), "OK");
    redis
}

/// Increments counters until the sender is dropped, and checks each sum. Returns the number of increments.
fn count(mut redis: Redis, prefix: &'static str) -> (Sender<()>, JoinHandle<usize>) {
    let (running, stop) = mpsc::channel();
    let counting = move || {
        // The least and the greatest sum: an increment that timed out may count.
        let (mut sums, mut done) = ([(0, 0); 8], 0);
        while stop.try_recv() == Err(TryRecvError::Empty) {
            let reply = redis.ask(&format!("INCR {prefix}{}", done % 8));
            let (least, most) = &mut sums[done % 8];
            (*most, done) = (*most + 1, done + 1);
            if !reply.starts_with("-TIMEOUT") {
                *least += 1;
                assert!(
                    reply.parse().is_ok_and(|sum: u64| (*least..=*most).contains(&sum)),
                    "{reply} for {least}"
                );
            }
        }
        done
    };
    (running, std::thread::spawn(counting))
}

async fn await_members(cluster: &Cluster, names: &[&str]) {
    let client = client_of(cluster);
    eventually("the keys have moved", PATIENCE, async || {
        let described =
            client.keyspace_describe(KeyspaceDescribeRequest { name: "carts".to_owned() }).await;
        // Only a keyspace at rest has a size.
        described.ok().and_then(|it| it.keyspace).is_some_and(|keyspace| {
            let members: BTreeSet<_> =
                keyspace.replicas.iter().map(|it| it.name.as_str()).collect();
            !keyspace.moves && keyspace.keys.is_some() && members.iter().eq(names)
        })
    })
    .await;
}

async fn id_of(cluster: &Cluster, name: &str) -> u64 {
    let places = client_of(cluster).placement_list(PlacementListRequest::default()).await.unwrap();
    places.members.iter().find(|place| place.name == name).unwrap().member
}

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn keys_outlive_all_their_first_members() {
    let mut cluster = Cluster::three(&[LISTEN, DATABASES]).await;
    run(&cluster, "keyspace create carts --kind eventual").await.ok();
    let mut databases = [0, 1].map(|database| connect(&cluster, database));
    for (database, redis) in databases.iter_mut().enumerate() {
        (0..KEYS)
            .for_each(|key| assert_eq!(redis.ask(&format!("SET k{database}/{key} {key}")), "OK"));
        assert_eq!(redis.ask(&format!("DEL k{database}/0")), "1");
    }
    let counters = [count(connect(&cluster, 0), "plain"), count(connect(&cluster, 1), "serial")];

    let (client, ports) = (client_of(&cluster), free_ports(2));
    let peer_ur_ls = vec![format!("http://127.0.0.1:{}", ports[1])];
    let added =
        client.member_add(MemberAddRequest { peer_ur_ls, is_learner: false }).await.unwrap();
    cluster.join(&ports, &added.members, added.member.unwrap().id);
    await_members(&cluster, &["n1", "n2", "n3", "n4"]).await;
    let shown =
        run(&cluster, "ring show a b c d e f g h i j k l m n o p --keyspace carts").await.ok();
    let owners: BTreeSet<_> = shown.lines().map(|line| &line[3..]).collect();
    assert!(owners.len() > 1 && owners.iter().all(|it| it.split(' ').count() == 3), "{shown}");
    assert_eq!(databases[0].ask("KEYS k*").split(' ').count(), KEYS - 1);

    let id = id_of(&cluster, "n3").await;
    cluster.kill(2);
    eventually("the lost member is removed", PATIENCE, async || {
        let removed = client.member_remove(MemberRemoveRequest { id }).await;
        removed.err().is_none_or(|error| error.to_string().contains("not found"))
    })
    .await;
    await_members(&cluster, &["n1", "n2", "n4"]).await;

    for line in ["keyspace alter carts --replicas 1", "member drain n1", "member drain n2"] {
        run(&cluster, line).await.ok();
    }
    await_members(&cluster, &["n4"]).await;
    let refused =
        client.member_remove(MemberRemoveRequest { id: id_of(&cluster, "n4").await }).await;
    assert!(refused.unwrap_err().to_string().contains("may have the only copy"));

    for (running, counter) in counters {
        drop(running);
        assert!(counter.join().expect("all sums are right") > 16);
    }
    for (database, redis) in databases.iter_mut().enumerate() {
        assert_eq!(redis.ask(&format!("GET k{database}/0")), "null");
        (1..KEYS).for_each(|key| {
            assert_eq!(redis.ask(&format!("GET k{database}/{key}")), key.to_string())
        });
    }
}

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn pipelines_and_reads_of_several_keys_span_members() {
    let cluster = Cluster::three(&[LISTEN, DATABASES]).await;
    run(&cluster, "keyspace create carts --kind eventual --replicas 2 --write 2 --read 1")
        .await
        .ok();
    let mut redis = connect(&cluster, 0);
    for key in (0..20).map(|key| key.to_string()) {
        let commands = [
            &["GET", &key][..],
            &["SET", &key, "5"],
            &["INCR", &key],
            &["APPEND", &key, "x"],
            &["GET", &key],
        ];
        redis.send(&commands.map(request).concat());
        assert_eq!(commands.map(|_| redis.reply()), ["null", "OK", "6", "2", "6x"]);
    }
    let keys: Vec<_> = (0..20).map(|key| key.to_string()).collect();
    assert_eq!(redis.ask(&format!("EXISTS {} absent", keys.join(" "))), "20");
}

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn refused_writes_are_told_and_counted() {
    let cluster = Cluster::single(&[LISTEN, DATABASES]).await;
    run(&cluster, "keyspace create carts --kind eventual --conflicts sum --max-keys 2").await.ok();
    let mut redis = connect(&cluster, 0);
    assert!(redis.ask("MSET a 1 b x").contains("the value must be an integer"));
    assert_eq!(redis.ask("SET b 2"), "OK");
    assert!(redis.ask("SET c 3").contains("its limit of 2 keys"));
    let page = crate::support::http::look(cluster.endpoint(0), "/metrics").await.body;
    assert!(page.contains("quorate_keyspace_keys{keyspace=\"carts\"} 2"), "{page}");
    assert!(page.contains("_refused_total{keyspace=\"carts\",limit=\"max_keys\"} 1"), "{page}");
    assert_eq!([redis.ask("FLUSHDB"), redis.ask("SET c 3")], ["OK", "OK"]);
}

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_stopped_member_with_an_eventual_keyspace_gives_its_strong_keys() {
    let mut cluster = Cluster::single(&[LISTEN]).await;
    assert_eq!(connect(&cluster, 0).ask("SET a 1"), "OK");
    cluster.kill(0);
    let data = cluster.data_dir(0);
    let line = format!("snapshot save saved.db --data-dir {}", data.display());
    crate::commands::common::quorate(data.parent().unwrap(), &line).ok();
    assert!(data.with_file_name("saved.db").exists());
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_member_without_a_majority_takes_writes_unless_it_must_doubt_its_users() {
    let mut cluster = Cluster::three(&[]).await;
    run(&cluster, "keyspace create carts --kind eventual --write 1 --read 1").await.ok();
    let put = async |cluster: &Cluster| {
        let (path, json) = ("/quorate.v1.Data/Put", r#"{"key": "aw=="}"#);
        http::send(cluster.endpoint(0), "POST", path, &[("quorate-keyspace", "carts")], json).await
    };
    // A member that starts alone has no confirmation of its users.
    let start_alone = async |cluster: &mut Cluster| {
        cluster.kill(0);
        cluster.start_again(0);
        let client = Client::patient(cluster.endpoint(0), PATIENCE);
        eventually("the member answers", PATIENCE, async || client.status().await.is_ok()).await;
    };
    let takes_writes = async |cluster: &Cluster| {
        eventually("a write", PATIENCE, async || put(cluster).await.status == 200).await;
    };
    for (change, has_users) in [("user add ada:pw", true), ("user delete ada", false)] {
        run(&cluster, change).await.ok();
        // The log records a commit with later entries. Only then does a member know the change after a restart.
        for value in ["1", "2", "3"] {
            cluster.client().await.write("later", value).await;
        }
        [1, 2].iter().for_each(|other| cluster.signal(*other, Signal::STOP));
        start_alone(&mut cluster).await;
        if has_users {
            eventually("a refusal", PATIENCE, async || {
                let refusal = put(&cluster).await.body;
                refusal.contains("--users-max-age") && refusal.contains("OUTCOME_NOT_APPLIED")
            })
            .await;
            cluster.arguments(0).push("--users-max-age=0".to_owned());
            start_alone(&mut cluster).await;
            cluster.arguments(0).pop();
        }
        takes_writes(&cluster).await;
        [1, 2].iter().for_each(|other| cluster.signal(*other, Signal::CONT));
        cluster.leader().await;
    }
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn serial_keys_count_towards_the_limit_at_once() {
    let cluster = Cluster::single(&[]).await;
    run(&cluster, "keyspace create carts --kind eventual --max-keys 2").await.ok();
    let data = super::data_eventual::carts(&cluster, 0).serial();
    let mut accepted = 0;
    for key in 0..20 {
        accepted += usize::from(data.put(format!("key{key}"), "v").await.is_ok());
    }
    // A count in the background can miss the one write that is not durable yet.
    assert!((2..=3).contains(&accepted), "{accepted} keys");
}
