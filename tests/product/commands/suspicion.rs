//! Gossip between real processes: `quorate node suspicion`, and clients that avoid suspected members.

use std::path::Path;

use quorate_client::Client;
use serde_json::Value;

use super::common::{quorate, until};
use super::up::Up;

fn observers(directory: &Path) -> Vec<Value> {
    let json = quorate(directory, "node suspicion -w json").ok();
    serde_json::from_str::<Value>(&json).unwrap()["observers"].as_array().unwrap().clone()
}

/// Waits until these are all beliefs other than "alive", each as "observer member state".
#[track_caller]
fn until_believed(directory: &Path, expected: &[&str]) {
    until(&format!("the members believe {expected:?}"), || {
        let table = quorate(directory, "node suspicion").ok();
        let belief = |row: &str| row.split_whitespace().take(3).collect::<Vec<_>>().join(" ");
        let beliefs = table.lines().skip(1).map(belief);
        let beliefs: Vec<String> = beliefs.filter(|it| !it.ends_with("alive")).collect();
        (beliefs == expected).then_some(())
    });
}

fn urls(up: &Up) -> Vec<String> {
    let url = |member: &Value| member["client_url"].as_str().unwrap().to_owned();
    up.file()["members"].as_array().unwrap().iter().map(url).collect()
}

#[test]
fn killed_and_paused_members_are_suspected_until_they_return_or_are_removed() {
    let temporary = tempfile::tempdir().unwrap();
    let directory = temporary.path();
    let run = |line: &str| quorate(directory, line);
    assert!(run("node suspicion").failed(128).contains("there is no local cluster"));
    let up = Up::start(directory, "--nodes 3");
    until_believed(directory, &[]);

    run("node pause n2").ok();
    until_believed(directory, &["n1 n2 dead", "n3 n2 dead"]);
    until("phi tells the paused member from the running one", || {
        let seen = observers(directory);
        assert!(seen[1]["error"].is_string(), "{seen:?}");
        let phi = |member: usize| seen[0]["members"][member]["phi"].as_f64();
        (phi(0)? > 8.0 && phi(1)? < 8.0).then_some(())
    });
    // Gossip needs no quorum.
    run("node kill n3").ok();
    until_believed(directory, &["n1 n2 dead", "n1 n3 dead"]);
    let error = run(&format!("node suspicion --endpoints {}", urls(&up)[2])).failed(1);
    assert!(error.starts_with("No answer from "), "{error}");
    run("node resume n2").ok();
    run("node restart n3").ok();
    until_believed(directory, &[]);

    run("node kill n3").ok();
    until_believed(directory, &["n1 n3 dead", "n2 n3 dead"]);
    let id = observers(directory)[0]["members"][1]["id"].as_str().unwrap().to_owned();
    run(&format!("member remove {id}")).ok();
    until_believed(directory, &[]);
    assert_eq!(observers(directory)[0]["members"].as_array().unwrap().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_avoid_a_member_that_is_cut_off_until_it_is_healed() {
    let temporary = tempfile::tempdir().unwrap();
    let directory = temporary.path();
    let run = |line: &str| quorate(directory, line);
    let up = Up::start(directory, "--nodes 3");
    run("keyspace create carts --kind eventual").ok();
    until("all members have the keyspace", || {
        run("put a 1 --write 3 --keyspace carts").code.filter(|code| *code == 0)
    });
    let client = Client::with_endpoints(urls(&up)).unwrap();
    for _ in 0..3 {
        client.kv().put("a", "before").await.unwrap();
    }

    run("node cut n1").ok();
    until_believed(directory, &["n1 n2 dead", "n1 n3 dead", "n2 n1 dead", "n3 n1 dead"]);
    // A new client begins with n1, and the old one has n1 in its turn.
    assert_eq!(run("put a new").ok(), "OK\n");
    assert_eq!(run("put a 2 --keyspace carts").ok(), "OK\n");
    for _ in 0..6 {
        client.kv().put("a", "old").await.unwrap();
    }
    // A client that has nothing better still uses the member.
    let only = format!("--endpoints {0},{0}", urls(&up)[0]);
    assert_eq!(run(&format!("get a --read 1 --keyspace carts {only}")).ok(), "a\n1\n");

    run("node heal").ok();
    until_believed(directory, &[]);
    let first = observers(directory)[0]["id"].clone();
    tokio::task::block_in_place(|| {
        until("the client uses n1 again", || {
            let listed = client.member_list(Default::default());
            let header = tokio::runtime::Handle::current().block_on(listed).ok()?.header?;
            (first == format!("{:x}", header.member_id)).then_some(())
        });
    });

    run("node cut n1 --to n2").ok();
    until_believed(directory, &["n2 n1 unreachable"]);
}
