//! Backups of eventual keyspaces: saved while a member is down, restored on other members, and refused when they are damaged.

use std::path::Path;
use std::time::Duration;

use quorate_client::{Client, Data};
use quorate_host::backup::ClusterFile;
use serde_json::{Value, json};

use super::backup::{Cluster, places, restore};
use super::common::{Done, quorate, until};

/// So many values of 30 kB need several pages of the export and several batches of the restore.
const LARGE: u8 = 150;

fn at(cluster: &Cluster, member: usize, line: &str) -> Done {
    let endpoint = &cluster.places[member].client;
    quorate(Path::new(env!("CARGO_TARGET_TMPDIR")), &format!("{line} --endpoints {endpoint}"))
}

fn in_carts(cluster: &Cluster, line: &str) -> String {
    at(cluster, 0, &format!("{line} --keyspace carts")).ok()
}

fn carts(cluster: &Cluster) -> Data {
    let client = Client::with_endpoints([cluster.places[0].client.clone()]).unwrap();
    client.keyspace("carts").unwrap().data()
}

fn create(cluster: &Cluster, name: &str, flags: &str) {
    at(cluster, 0, &format!("keyspace create {name} --kind eventual {flags}")).ok();
    let put = format!("put gone 1 --keyspace {name} --write {}", cluster.places.len());
    until("all members have the keyspace", || at(cluster, 0, &put).code.filter(|code| *code == 0));
}

async fn fill(cluster: &Cluster) {
    for line in [
        "put text hello",
        "put session open",
        "counter add visits 5",
        "set add cart milk bread tea",
        "set remove cart tea",
        "hash put user name Ada",
        "hash add user visits 4",
        "del gone",
        "put state new --serial",
        "counter add tickets 7 --serial",
        "put erased 1 --serial",
        "del erased --serial",
    ] {
        in_carts(cluster, line);
    }
    at(cluster, 1, "counter add visits 2 --keyspace carts").ok();
    let data = carts(cluster);
    assert!(data.expire("session", Some(Duration::from_secs(3_600))).await.unwrap());
    for key in 0..LARGE {
        data.put([key], vec![key; 30_000]).await.unwrap();
    }
}

async fn check_and_go_on(cluster: &Cluster) {
    for (line, expected) in [
        ("get text", "text\nhello\n"),
        ("get gone", ""),
        ("get erased --serial", ""),
        ("set members cart", "bread\nmilk\n"),
        ("hash fields user", "name\nAda\nvisits\n4\n"),
        ("counter add visits", "8\n"),
        ("set remove cart milk", "1\n"),
        ("put text newer", "OK\n"),
        ("put state done --if-value new", "OK\n"),
        ("counter add tickets --serial", "8\n"),
    ] {
        assert_eq!(in_carts(cluster, line), expected, "{line}");
    }
    let data = carts(cluster);
    let left = data.get("session").await.unwrap().value.unwrap().expires_after_ms;
    assert!((3_000_000..3_600_000).contains(&left), "{left}");
    for key in 0..LARGE {
        assert!(data.get([key]).await.unwrap().value.unwrap().value == vec![key; 30_000], "{key}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_without_one_member_is_restored_on_more_members_and_on_fewer() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("all.db").display().to_string();
    let mut old = Cluster::start(directory.path(), places(3), "first");
    create(&old, "carts", "--replicas 3 --write 2 --read 2 --max-keys 1000");
    create(&old, "cache", "--replicas 3 --write 1");
    old.processes[2].kill().unwrap();
    fill(&old).await;

    // The killed member may have the only copy of a write to `cache`.
    let told = at(&old, 0, &format!("snapshot save {file} --keyspace cache")).ok();
    assert!(told.contains("Keyspace cache was saved without member n3"), "{told}");
    at(&old, 0, &format!("snapshot save {file} --without cache")).ok();
    drop(old);
    let status = quorate(directory.path(), "snapshot status all.db -w json").ok();
    let saved = &serde_json::from_str::<Value>(&status).unwrap()["keyspaces"][1];
    let settings = json!({
        "kind": "eventual", "replicas": 3, "write": 2, "read": 2, "maxKeys": 1000, "conflicts": "last-writer",
    });
    assert_eq!(saved["settings"], settings);

    for size in [4, 1] {
        let (directory, places) = (directory.path().join(size.to_string()), places(size));
        for place in &places {
            let told = restore(&file, &directory, place, &places, "second");
            assert_eq!(told.contains("write is lowered from 2 to 1"), size == 1, "{told}");
        }
        let mut new = Cluster::start(&directory, places, "second");
        check_and_go_on(&new).await;
        // The journal continues the restored state after a crash.
        let places = std::mem::take(&mut new.places);
        drop(new);
        let new = Cluster::start(&directory, places, "second");
        assert_eq!(in_carts(&new, "get text"), "text\nnewer\n");
        assert_eq!(in_carts(&new, "counter add visits"), "9\n");
        assert_eq!(in_carts(&new, "counter add tickets --serial"), "9\n");
    }
}

#[test]
fn permissions_rules_limits_and_an_empty_keyspace_are_restored() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("all.db").display().to_string();
    let old = Cluster::start(directory.path(), places(1), "first");
    create(&old, "carts", "");
    create(&old, "drafts", "--conflicts siblings --max-keys 2");
    let absent = at(&old, 0, "get page -w json --keyspace drafts").ok();
    let absent: Value = serde_json::from_str(&absent).unwrap();
    let context = absent["context"].as_str().unwrap();
    for line in [
        "keyspace create empty --kind eventual",
        "put mine 1 --keyspace carts",
        &format!("put page left --context {context} --keyspace drafts"),
        &format!("put page right --context {context} --keyspace drafts"),
        "flag enable sale --keyspace carts",
        "user add root:pw",
        "user grant-role root root",
        "user add ada:pw",
        "role add shop",
        "role grant-permission shop read mine --keyspace carts",
        "user grant-role ada shop",
        "auth enable",
        &format!("snapshot save {file} --user root:pw"),
    ] {
        at(&old, 0, line).ok();
    }
    let (directory, places) = (directory.path().join("new"), places(1));
    let told = restore(&file, &directory, &places[0], &places, "second");
    assert!(told.contains("Keyspace empty: 0 keys, eventual, on n1"), "{told}");
    let new = Cluster::start_as(&directory, places, "second", &["--user", "root:pw"]);
    assert_eq!(in_carts(&new, "get mine --user ada:pw"), "mine\n1\n");
    let error = at(&new, 0, "get gone --keyspace carts --user ada:pw").failed(1);
    assert!(error.contains("permission denied"), "{error}");
    at(&new, 0, "put a 1 --keyspace empty --user root:pw").ok();
    let drafts = |line: &str| at(&new, 0, &format!("{line} --keyspace drafts --user root:pw"));
    drafts(&format!("put page middle --context {context}")).ok();
    let page = drafts("get page").ok();
    assert!(["left", "right", "middle"].iter().all(|value| page.contains(value)), "{page}");
    let error = drafts("put another 1").failed(1);
    assert!(error.contains("limit of 2 keys"), "{error}");
    assert_eq!(in_carts(&new, "flag get sale --user root:pw"), "true\n");
}

#[test]
fn one_keyspace_keeps_its_name_and_damage_is_found() {
    let directory = tempfile::tempdir().unwrap();
    let run = |line: &str| quorate(directory.path(), line);
    let path = directory.path().join("one.db");
    let old = Cluster::start(directory.path(), places(1), "first");
    create(&old, "carts", "");
    in_carts(&old, "put text precious");
    in_carts(&old, &format!("snapshot save {}", path.display()));
    let told = run("snapshot restore one.db --data-dir whole").ok();
    assert!(told.contains("Keyspace carts: 2 keys, eventual"), "{told}");
    let error = run("snapshot restore one.db --keyspace carts --as-default").failed(1);
    assert!(error.contains("restore it without --as-default"), "{error}");

    // Older builds read every keyspace as a strong one.
    let mut file = ClusterFile::open(&path).unwrap();
    let saved = file.keyspaces().unwrap();
    let error = file.backup(&saved[0]).unwrap().summary(&mut |_, _| true).unwrap_err();
    assert!(error.to_string().contains("a version that this build does not read"), "{error}");

    let mut bytes = std::fs::read(&path).unwrap();
    let value = bytes.windows(8).position(|window| window == b"precious").unwrap();
    bytes[value] ^= 1;
    std::fs::write(&path, bytes).unwrap();
    assert!(run("snapshot status one.db").failed(1).contains("is damaged"));
    let error = run("snapshot restore one.db --data-dir broken --skip-hash-check").failed(1);
    assert!(error.contains("the checksum of a key does not match"), "{error}");
    assert!(!directory.path().join("broken").exists());
}
