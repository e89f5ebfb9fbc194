//! Causal replicas that forget, lag or miss a deletion.

use std::ops::RangeInclusive;
use std::path::Path;
use std::process::Command;

use quorate_client::Client;
use serde_json::Value;
use tokio::runtime::Handle;

use crate::commands::common::{Done, base_port, quorate, until};
use crate::commands::up::Up;
use crate::redis::client::Redis;
use crate::support::cluster::Cluster;
use crate::support::http;

/// Runs a command at one member.
fn at(cluster: &Cluster, member: usize, line: &str) -> Done {
    let line = format!("{line} --endpoints {}", cluster.endpoint(member));
    quorate(cluster.data_dir(0).parent().unwrap(), &line)
}

fn succeeds(what: &str, mut run: impl FnMut() -> Done) -> String {
    until(what, || Some(run()).filter(|done| done.code == Some(0))).out
}

/// Creates a keyspace, and waits until all three members have their replicas.
fn create(cluster: &Cluster, name: &str, settings: &str) {
    at(cluster, 0, &format!("keyspace create {name} {settings}")).ok();
    let put = format!("put ready 1 --write 3 --keyspace {name}");
    succeeds("all replicas take writes", || at(cluster, 2, &put));
}

fn copy(from: &Path, to: &Path) {
    assert!(Command::new("cp").arg("-a").arg(from).arg(to).status().unwrap().success());
}

/// Waits until the logs of the first two members, for their only causal keyspace, have such lengths.
fn until_logs(cluster: &Cluster, lengths: RangeInclusive<u64>) {
    let length = |member| {
        let look = http::look(cluster.endpoint(member), "/metrics");
        let metrics = tokio::task::block_in_place(|| Handle::current().block_on(look)).body;
        let line = metrics.lines().find(|it| it.starts_with("quorate_causal_unconfirmed_writes{"));
        line?.rsplit(' ').next()?.parse().ok()
    };
    for member in 0..2 {
        until("the log is short", || length(member).filter(|length| lengths.contains(length)));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_starts_alone_from_an_older_copy_loses_no_write_of_any_kind() {
    let mut cluster = Cluster::three(&[]).await;
    let kinds = ["causal", "eventual"];
    let write = |cluster: &Cluster, name: &str, number: u32, disks: u32| {
        for kind in kinds {
            let flags = format!("--write {disks} --keyspace {kind}");
            for line in [
                format!("put {name} 1"),
                format!("counter add count {number}"),
                format!("set add names {name}"),
                format!("put siblings {name}"),
            ] {
                let read = if kind == "eventual" { "--read 1" } else { "" };
                at(cluster, 2, &format!("{line} {flags} {read}")).ok();
            }
        }
    };
    for kind in kinds {
        create(&cluster, kind, &format!("--kind {kind} --conflicts siblings"));
    }
    write(&cluster, "first", 1, 3);
    at(&cluster, 2, "counter add serial 1 --serial --keyspace eventual").ok();
    let (data, older) = (cluster.data_dir(2), cluster.data_dir(2).with_file_name("older"));
    cluster.kill(2);
    copy(&data, &older);
    cluster.restart(2).await;
    write(&cluster, "forgotten", 10, 3);
    at(&cluster, 2, "counter add serial 10 --serial --keyspace eventual").ok();
    at(&cluster, 2, "put mine 1 --write 3 --keyspace causal --session ada").ok();
    at(&cluster, 0, "keyspace sync eventual").ok();
    until_logs(&cluster, 0..=0);

    (0..3).for_each(|member| cluster.kill(member));
    std::fs::remove_dir_all(&data).unwrap();
    std::fs::rename(&older, &data).unwrap();
    cluster.start_again(2);
    succeeds("the member serves alone", || at(&cluster, 2, "get ready --keyspace causal"));
    write(&cluster, "alone", 100, 1);
    cluster.start_again(0);
    cluster.restart(1).await;

    for kind in kinds {
        succeeds("the replicas are equal", || at(&cluster, 0, &format!("keyspace sync {kind}")));
        let read = if kind == "eventual" { "--read 1" } else { "" };
        for member in 0..3 {
            let ask =
                |line: &str| at(&cluster, member, &format!("{line} --keyspace {kind} {read}")).ok();
            assert_eq!(ask("counter get count"), "111\n", "{kind}");
            assert_eq!(ask("set members names"), "alone\nfirst\nforgotten\n", "{kind}");
            assert_eq!(ask("get forgotten") + &ask("get alone"), "forgotten\n1\nalone\n1\n");
            let siblings = ask("get siblings");
            assert!(siblings.contains("alone") && siblings.contains("forgotten"), "{siblings}");
        }
    }
    assert_eq!(
        at(&cluster, 2, "counter add serial 100 --serial --keyspace eventual").ok(),
        "111\n"
    );
    assert_eq!(at(&cluster, 2, "get mine --keyspace causal --session ada").ok(), "mine\n1\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn while_a_member_is_down_logs_stay_short_and_backups_say_what_they_may_lack() {
    let mut cluster = Cluster::three(&[]).await;
    create(&cluster, "feed", "--kind causal");
    let whole: Value =
        serde_json::from_str(&at(&cluster, 0, "snapshot save --all whole.db -w json").ok())
            .unwrap();
    assert_eq!(whole["mayLack"], Value::Array(Vec::new()));
    (0..2).for_each(|member| cluster.kill(member));
    at(&cluster, 2, "put unsent 1 --keyspace feed").ok();
    cluster.kill(2);
    cluster.start_again(0);
    cluster.restart(1).await;

    // Half as much again as the log may take.
    let client = Client::with_endpoints([cluster.endpoint(0).to_owned()]).unwrap();
    let data = client.keyspace("feed").unwrap().data();
    for round in 0..24 {
        data.put("large", vec![round; 1 << 20]).await.unwrap();
    }
    until_logs(&cluster, 1..=16);

    let line = "Keyspace feed was saved without member n3";
    let saved = at(&cluster, 0, "snapshot save --all next.db --since whole.db -w json").ok();
    for told in [saved, at(&cluster, 0, "snapshot status next.db -w json").ok()] {
        let gaps = &serde_json::from_str::<Value>(&told).unwrap()["mayLack"];
        assert!(
            gaps[0]["keyspace"] == "feed" && gaps[0]["member"] == "n3" && gaps[1].is_null(),
            "{told}"
        );
        assert!(gaps[0]["writes"].as_str().unwrap().contains("acknowledged writes"), "{told}");
    }
    assert!(at(&cluster, 0, "snapshot status next.db").ok().contains(line));
    let restored = at(&cluster, 0, "snapshot restore next.db --data-dir restored").ok();
    assert!(restored.contains("Keyspace feed: 2 keys") && restored.contains(line), "{restored}");

    cluster.restart(2).await;
    succeeds("the replicas are equal", || at(&cluster, 0, "keyspace sync feed"));
    for member in 0..3 {
        assert_eq!(at(&cluster, member, "get unsent --keyspace feed").ok(), "unsent\n1\n");
    }
    let returned = Client::with_endpoints([cluster.endpoint(2).to_owned()]).unwrap();
    let large = returned.keyspace("feed").unwrap().data().get("large").await.unwrap();
    assert!(large.value.unwrap().value == vec![23; 1 << 20]);
    until("the log names the copy", || {
        cluster.log(2).contains("caught up by a copy").then_some(())
    });
}

#[test]
fn a_session_is_told_when_the_name_of_its_keyspace_stands_for_another_one() {
    let temporary = tempfile::tempdir().unwrap();
    let flags = format!("--redis --base-port {} -- --redis-db 0=causal", base_port());
    let up = Up::again(temporary.path(), &flags);
    let (file, run) = (up.file(), |line: &str| quorate(temporary.path(), line));
    let member = |number: usize, field: &str| file["members"][number - 1][field].as_str().unwrap();
    let at = |n, line: &str| run(&format!("{line} --endpoints {}", member(n, "client_url")));
    let redis = |number| Redis::at(member(number, "redis").trim_start_matches("redis://"));
    // Each keyspace is named after the kind that it gets when it is created again.
    let kinds = ["causal", "eventual", "strong"];
    for name in ["causal", "eventual", "strong", "other"] {
        at(1, &format!("keyspace create {name} --kind causal")).ok();
        let put = format!("put ready 1 --write 3 --keyspace {name}");
        succeeds("all replicas take writes", || at(3, &put));
    }
    at(1, "keyspace create revisions").ok();
    at(1, "put mine 1 --keyspace revisions --session revisions").ok();
    run("node cut n3").ok();
    for (name, kind) in kinds.into_iter().zip(kinds).chain([("revisions", "strong")]) {
        succeeds("the keyspace is deleted", || at(1, &format!("keyspace delete {name} --force")));
        at(1, &format!("keyspace create {name} --kind {kind}")).ok();
    }
    at(1, "keyspace create later --kind causal").ok();

    // n3 has missed all that. It takes writes to the old keyspaces, and refuses a session of a new one.
    for name in kinds {
        at(3, &format!("put mine 1 --keyspace {name} --session {name}")).ok();
    }
    at(3, "put answer 1 --keyspace other --session causal").ok();
    let (mut implicit, mut explicit) = (redis(3), redis(3));
    assert_eq!(["SELECT 0", "SET mine 1"].map(|line| implicit.ask(line)), ["OK", "OK"]);
    assert_eq!(explicit.ask("SET mine 1"), "OK");
    let token = explicit.ask("SESSION");
    succeeds("the new keyspace serves", || {
        at(1, "put new 1 --write 2 --keyspace causal --session new")
    });
    let new = std::fs::read_to_string(temporary.path().join("new")).unwrap();
    let refused = redis(3).ask(&format!("SESSION {} WAIT 0", new.trim()));
    assert!(refused.starts_with("-TRYAGAIN") && refused.contains("has not heard"), "{refused}");
    let refused = at(3, "get new --keyspace causal --session new --command-timeout 3s");
    assert!(refused.code != Some(0) && refused.out.is_empty(), "{refused:?}");

    run("node heal").ok();
    until("n3 has the new keyspace", || {
        (at(3, "get new --keyspace causal").out == "new\n1\n").then_some(())
    });
    succeeds("n3 knows all keyspaces", || at(3, "get mine --keyspace later"));
    for name in ["causal", "eventual", "strong", "revisions"] {
        // Other keyspaces go on serving the session, and its token does not forget the deleted one.
        at(3, &format!("put k 1 --keyspace later --session {name}")).ok();
        for number in [3, 1] {
            let error =
                at(number, &format!("get mine --keyspace {name} --session {name}")).failed(1);
            assert!(error.contains("was deleted, and this keyspace has its name"), "{error}");
        }
    }
    // A reader of an old key is not held to what its writer had seen in a deleted keyspace.
    assert_eq!(at(3, "get answer --keyspace other --session reader").ok(), "answer\n1\n");
    assert_eq!(at(3, "get new --keyspace causal --session reader").ok(), "new\n1\n");

    let mut moved = redis(1);
    moved.ask(&format!("SESSION {token}"));
    for connection in [&mut implicit, &mut explicit, &mut moved] {
        let refused = connection.ask("GET mine");
        assert!(refused.starts_with("-ERR the session has used a keyspace"), "{refused}");
    }
    assert!(explicit.ask("GET mine").starts_with("-ERR"));
    explicit.ask("SESSION new");
    assert_eq!([implicit.ask("GET new"), explicit.ask("GET new")], ["1", "1"]);
}
