//! Backups of clusters with several keyspaces: saved under load, restored as clusters of other sizes and compared key by key,
//! restored in part, and refused when they are damaged.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use quorate_client::etcd::etcdserverpb::{
    LeaseGrantRequest, LeaseTimeToLiveRequest, PutRequest, RangeRequest,
};
use quorate_client::etcd::mvccpb::KeyValue;
use quorate_client::{Client, FROM_KEY};
use serde_json::Value;
use tempfile::TempDir;

use super::backup::{
    Cluster, PATIENCE, Place, places, quorate, refuses, restore, restore_with, says,
};

/// The keyspaces besides the default one, with their settings.
const KEYSPACES: [(&str, &[&str]); 3] = [
    ("orders", &["--max-keys", "100000"]),
    ("carts", &["--replicas", "1", "--read-replicas", "1", "--max-bytes", "1G"]),
    ("logs", &["--replicas", "3", "--max-leases", "7", "--max-watchers", "9"]),
];

const NAMES: [&str; 4] = ["default", "orders", "carts", "logs"];

fn client_of(cluster: &Cluster, member: usize, keyspace: &str) -> Client {
    let client = Client::with_endpoints([cluster.places[member].client.clone()]);
    client.and_then(|client| client.keyspace(keyspace)).expect("valid")
}

/// A command that must not block the test's own tasks.
fn run(cluster: &Cluster, arguments: &[&str]) -> String {
    tokio::task::block_in_place(|| cluster.says(0, arguments))
}

fn directory() -> TempDir {
    TempDir::new_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory")
}

fn text(path: &Path) -> String {
    path.display().to_string()
}

fn json(arguments: &[&str]) -> Value {
    serde_json::from_str(&says(&[arguments, &["-w", "json"]].concat())).expect("JSON")
}

/// All keys of a keyspace at a revision, 0 for the newest, and the newest revision.
async fn contents(client: &Client, revision: i64) -> (Vec<KeyValue>, i64) {
    let all = RangeRequest { key: FROM_KEY, range_end: FROM_KEY, revision, ..Default::default() };
    let found = client.range(all).await.expect("a read");
    (found.kvs, found.header.expect("a header").revision)
}

/// Creates the keyspaces, with keys, history and a lease in each. An id is used by a keyspace that is gone.
async fn fill(cluster: &Cluster) {
    run(cluster, &["keyspace", "create", "gone"]);
    run(cluster, &["keyspace", "delete", "gone"]);
    for (name, settings) in KEYSPACES {
        run(cluster, &[&["keyspace", "create", name], settings].concat());
    }
    // This keyspace was moved once, which its group remembers.
    run(cluster, &["keyspace", "alter", "logs", "--replicas", "2"]);
    for (number, name) in NAMES.into_iter().enumerate() {
        let client = client_of(cluster, 0, name);
        for key in 0..40 + 10 * number {
            let value = format!("{name} {key}");
            client.kv().put(format!("k/{:02}", key % 30), value).await.expect("a put");
        }
        let id = 100 + number as i64;
        client.lease_grant(LeaseGrantRequest { ttl: 3600, id }).await.expect("a lease");
        let leased = PutRequest { key: "leased".into(), lease: id, ..PutRequest::default() };
        client.put(leased).await.expect("a put");
    }
}

/// Saves all keyspaces while each of them is written to.
async fn save_under_load(cluster: &Cluster, file: &str) {
    let is_saved = Arc::new(AtomicBool::new(false));
    let (tell, mut told) = tokio::sync::mpsc::unbounded_channel();
    let write = |name: &'static str| {
        let (client, is_saved) = (client_of(cluster, 1, name), is_saved.clone());
        let tell = tell.clone();
        tokio::spawn(async move {
            let mut written = 0;
            while !is_saved.load(Ordering::Relaxed) {
                client.kv().put(format!("n/{written:06}"), name).await.expect("a put");
                written += 1;
                if written == 20 {
                    tell.send(()).expect("the test waits");
                }
            }
            written
        })
    };
    let writers = NAMES.map(write);
    for _ in &writers {
        told.recv().await.expect("a writer is at work");
    }
    let said = run(cluster, &["snapshot", "save", file]);
    is_saved.store(true, Ordering::Relaxed);
    assert!(said.starts_with(&format!("Snapshot saved at {file}\n")), "{said}");
    for writer in writers {
        assert!(writer.await.expect("the writer ends") >= 20);
    }
}

/// Restores a file as the members of a new cluster, and returns what the first restore printed.
fn restore_all(file: &str, directory: &Path, places: &[Place], options: &[&str]) -> String {
    let told: Vec<String> = places
        .iter()
        .map(|place| restore_with(file, directory, place, places, "second", options))
        .collect();
    let ids: Vec<&str> = told.iter().map(|told| cluster_id(told)).collect();
    assert!(ids.iter().all(|id| id == &ids[0]), "{told:?}");
    told[0].clone()
}

fn cluster_id(told: &str) -> &str {
    told.split(" of cluster ").nth(1).and_then(|rest| rest.split(':').next()).expect("an id")
}

/// The catalogue without what depends on the members.
fn settings(cluster: &Cluster) -> Vec<(Value, Value, Value)> {
    let list = json(&["keyspace", "list", "--endpoints", &cluster.places[0].client]);
    let all = list["keyspaces"].as_array().expect("a list");
    all.iter()
        .map(|one| (one["name"].clone(), one["id"].clone(), one["settings"].clone()))
        .collect()
}

/// Waits until the group of a keyspace has reached its members.
fn until_settled(cluster: &Cluster, name: &str) {
    let end = Instant::now() + PATIENCE;
    let endpoint = &cluster.places[0].client;
    while json(&["keyspace", "describe", name, "--endpoints", endpoint])["moves"] != false {
        assert!(Instant::now() < end, "{name} does not reach its members");
        std::thread::sleep(Duration::from_millis(50));
    }
}

fn until_one_read_replica(cluster: &Cluster, name: &str) {
    let (end, endpoint) = (Instant::now() + PATIENCE, &cluster.places[0].client);
    loop {
        let described = json(&["keyspace", "describe", name, "--endpoints", endpoint]);
        let replicas = described["replicas"].as_array().expect("a list").iter();
        if replicas.filter(|replica| replica["readReplica"] == true).count() == 1 {
            return until_settled(cluster, name);
        }
        assert!(Instant::now() < end, "{name} gets no read replica: {described}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn all_keyspaces_are_saved_under_load_and_restored_as_three_members_and_as_one() {
    let directory = directory();
    let file = text(&directory.path().join("all.db"));
    let old = Cluster::start(directory.path(), places(3), "first");
    fill(&old).await;
    save_under_load(&old, &file).await;
    let saved = json(&["snapshot", "status", &file]);
    let saved = saved["keyspaces"].as_array().expect("a list");
    let names: Vec<&str> = saved.iter().map(|one| one["name"].as_str().expect("a name")).collect();
    assert_eq!(names, ["default", "carts", "logs", "orders"]);
    for count in [3, 1] {
        let directory = directory.path().join(format!("of-{count}"));
        let places = places(count);
        restore_all(&file, &directory, &places, &[]);
        let new = Cluster::start(&directory, places.clone(), "second");
        assert_eq!(settings(&new), settings(&old));
        for (one, name) in saved.iter().zip(names.iter().copied()) {
            let revision = one["revision"].as_i64().expect("a revision");
            let (expected, _) = contents(&client_of(&old, 0, name), revision).await;
            assert_eq!(one["totalKey"], expected.len(), "{name}");
            assert!(expected.iter().any(|pair| pair.key == "n/000019"), "{name}: acknowledged");
            let (earlier, _) = contents(&client_of(&old, 0, name), revision / 2).await;
            for member in 0..count {
                let client = client_of(&new, member, name);
                assert_eq!(contents(&client, 0).await, (expected.clone(), revision), "{name}");
                assert_eq!(contents(&client, revision / 2).await.0, earlier, "{name}: history");
            }
            let client = client_of(&new, count - 1, name);
            let leased = expected.iter().find(|pair| pair.key == "leased").expect("a leased key");
            let lease = LeaseTimeToLiveRequest { id: leased.lease, keys: true };
            let lease = client.lease_time_to_live(lease).await.expect("a lease");
            assert_eq!((lease.granted_ttl, lease.keys.len()), (3600, 1), "{name}");
            client.kv().put("after", name).await.expect("a put");
        }
        if count == 3 {
            run(&new, &["keyspace", "alter", "logs", "--replicas", "3"]);
            until_settled(&new, "logs");
            until_one_read_replica(&new, "carts");
        }
        // New keyspaces get ids that were never used, and what is written after the restore lasts.
        run(&new, &["keyspace", "create", "more"]);
        let more = json(&["keyspace", "describe", "more", "--endpoints", &places[0].client]);
        assert_eq!(more["id"], 5);
        drop(new);
        let again = Cluster::start(&directory, places, "second");
        for name in NAMES {
            let found = client_of(&again, 0, name).kv().get("after").await.expect("a read");
            assert_eq!(found.expect("a key"), name);
        }
    }
}

/// A file with the default keyspace, `a` and `b` of a single member, which still runs.
fn save_three(directory: &Path) -> (Cluster, String) {
    let cluster = Cluster::start(directory, places(1), "first");
    cluster.says(0, &["put", "k", "of the default one"]);
    for name in ["a", "b"] {
        cluster.says(0, &["keyspace", "create", name]);
        cluster.says(0, &["put", "k", &format!("of {name}"), "--keyspace", name]);
    }
    cluster.says(0, &["role", "add", "reader"]);
    for name in ["default", "a", "b"] {
        let grant = ["role", "grant-permission", "reader", "read", "k", "--keyspace", name];
        cluster.says(0, &grant);
    }
    let file = text(&directory.join("three.db"));
    cluster.says(0, &["snapshot", "save", &file]);
    (cluster, file)
}

#[test]
fn some_keyspaces_are_saved_and_restored_by_their_names() {
    let directory = directory();
    let path = |name: &str| directory.path().join(name);
    let (cluster, all) = save_three(directory.path());
    let get = |cluster: &Cluster, name: &str| {
        cluster.says(0, &["get", "k", "--print-value-only", "--keyspace", name])
    };

    // One keyspace gives a file of the plain format, which becomes the default keyspace.
    let one = text(&path("one.db"));
    cluster.says(0, &["snapshot", "save", &one, "--keyspace", "a"]);
    assert!(says(&["snapshot", "status", &one]).contains("quorate-backup 1"));
    let alone = places(1);
    restore(&one, &path("one"), &alone[0], &alone, "t");
    let restored = Cluster::start(&path("one"), alone, "t");
    assert_eq!(get(&restored, "default"), "of a\n");
    drop(restored);

    let some = text(&path("some.db"));
    cluster.says(0, &["snapshot", "save", &some, "--keyspace", "a", "--keyspace", "b"]);
    let alone = places(1);
    let told = restore_all(&some, &path("some"), &alone, &[]);
    assert!(told.contains("Keyspace a: 1 keys at revision 2, on n1\n"), "{told}");
    let restored = Cluster::start(&path("some"), alone.clone(), "second");
    assert_eq!([get(&restored, "default"), get(&restored, "b")], ["", "of b\n"]);
    drop(restored);
    restore_all(&all, &path("part"), &alone, &["--keyspace", "default,b"]);
    let restored = Cluster::start(&path("part"), alone.clone(), "second");
    assert_eq!(
        [get(&restored, "default"), get(&restored, "b")],
        ["of the default one\n", "of b\n"]
    );
    let role = restored.says(0, &["role", "get", "reader"]);
    assert!(role.contains("reader in keyspace b\n"), "{role}");
    assert!(!role.contains("keyspace a"), "{role}");
    let list = restored.says(0, &["keyspace", "list"]);
    assert!(!list.lines().any(|line| line.starts_with("a ")), "{list}");
    drop(restored);
    restore_all(&all, &path("as-default"), &alone, &["--keyspace", "b", "--as-default"]);
    let restored = Cluster::start(&path("as-default"), alone.clone(), "second");
    assert_eq!(get(&restored, "default"), "of b\n");
    drop(restored);
}

#[test]
fn names_that_are_not_there_are_refused_and_other_contents_are_another_cluster() {
    let directory = directory();
    let path = |name: &str| directory.path().join(name);
    let (cluster, all) = save_three(directory.path());
    let (endpoint, alone) = (cluster.places[0].client.clone(), places(1));
    let one = text(&path("one.db"));
    cluster.says(0, &["snapshot", "save", &one, "--keyspace", "a"]);
    // Two files that differ in one keyspace only do not give members of one cluster.
    cluster.says(0, &["put", "k", "other", "--keyspace", "b"]);
    let other = text(&path("other.db"));
    cluster.says(0, &["snapshot", "save", &other]);
    let ids = [(&all, "x"), (&other, "y")]
        .map(|(file, name)| cluster_id(&restore_all(file, &path(name), &alone, &[])).to_owned());
    assert_ne!(ids[0], ids[1]);

    let target = text(&path("target"));
    let restore = |file, names: &[&str]| {
        refuses(&[&["snapshot", "restore", file, "--data-dir", &target], names].concat())
    };
    let refused = restore(&all, &["--keyspace", "nosuch"]);
    assert!(refused.contains("no keyspace \"nosuch\": it has default, a, b"), "{refused}");
    let refused = restore(&one, &["--keyspace", "a"]);
    assert!(refused.contains("one keyspace, without its name"), "{refused}");
    assert!(!Path::new(&target).exists());
    let output =
        quorate(&["snapshot", "save", &target, "--keyspace", "a,nosuch", "--endpoints", &endpoint]);
    let refused = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(refused.contains("no keyspace \"nosuch\": there are default, a, b"), "{refused}");
    let output = quorate(&["get", "k", "--keyspace", "a,b", "--endpoints", &endpoint]);
    let refused = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(refused.contains("--keyspace names 2 keyspaces (a, b)"), "{refused}");
    assert!(!path("target.part").exists());
}

#[test]
fn damaged_backups_of_several_keyspaces_are_refused_and_leave_nothing() {
    let directory = directory();
    let (_cluster, all) = save_three(directory.path());
    let whole = std::fs::read(&all).expect("saved");
    let target = directory.path().join("target");
    let target = target.to_str().expect("text");
    let damaged = |name: &str, bytes: &[u8]| {
        let path = directory.path().join(name);
        std::fs::write(&path, bytes).expect("write");
        text(&path)
    };
    let end = whole.len() - 32;
    let list = u64::from_le_bytes(whole[end - 8..end].try_into().expect("8 bytes")) as usize;
    // In the state of a keyspace, in the list of keyspaces, and in the position of that list.
    let altered = [64, list + 4, end - 8].map(|at| {
        let mut bytes = whole.clone();
        bytes[at] ^= 0x21;
        damaged(&format!("altered-{at}"), &bytes)
    });
    let cut = [whole.len() / 2, whole.len() - 1, 100]
        .map(|length| damaged(&format!("cut-{length}"), &whole[..length]));
    let longer = damaged("longer", &[&whole[..], &[0; 512]].concat());
    for file in altered.iter().chain(&cut).chain([&longer]) {
        for command in [
            &["snapshot", "status", file][..],
            &["snapshot", "restore", file, "--data-dir", target],
            &["snapshot", "restore", file, "--data-dir", target, "--skip-hash-check"],
        ] {
            let error = refuses(command);
            assert!(error.contains("is damaged") && error.contains(file), "{command:?}: {error}");
            assert!(!Path::new(target).exists(), "{command:?} leaves a directory");
        }
    }
}

#[test]
fn what_is_left_of_a_member_has_all_its_keyspaces() {
    let directory = directory();
    let (cluster, _) = save_three(directory.path());
    drop(cluster);
    let (file, data) =
        (text(&directory.path().join("left.db")), text(&directory.path().join("n1")));
    let told = says(&["snapshot", "save", &file, "--data-dir", &data]);
    assert!(told.contains("b: 1 keys at revision 2; the log of n1 ends at term"), "{told}");
    let alone = places(1);
    let new = directory.path().join("new");
    restore_all(&file, &new, &alone, &[]);
    let restored = Cluster::start(&new, alone, "second");
    for (name, value) in [("default", "of the default one\n"), ("a", "of a\n"), ("b", "of b\n")] {
        let found = restored.says(0, &["get", "k", "--print-value-only", "--keyspace", name]);
        assert_eq!(found, value);
    }
    let refused =
        refuses(&["snapshot", "save", &file, "--data-dir", &data, "--keyspace", "nosuch"]);
    assert!(refused.contains("n1 does not keep a keyspace \"nosuch\""), "{refused}");
}

/// `tests/product/fixtures/backup-1.db` was saved by the first release, `backup-2.db` by the first build that saves several
/// keyspaces. Every later build restores them.
#[test]
fn backups_of_earlier_builds_are_restored() {
    let fixtures = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../tests/product/fixtures");
    for (name, keyspaces) in
        [("backup-1.db", &["default"][..]), ("backup-2.db", &["default", "orders"])]
    {
        let (directory, alone) = (directory(), places(1));
        let told = restore_all(&text(&fixtures.join(name)), directory.path(), &alone, &[]);
        assert!(told.starts_with("Restored 3 keys at revision 7 into "), "{told}");
        assert!(told.contains("\nUsers: 1, roles: 1; access control is off\n"), "{told}");
        let cluster = Cluster::start(directory.path(), alone, "second");
        for keyspace in keyspaces {
            let get = |words: &[&str]| {
                cluster.says(0, &[words, &["--keyspace", keyspace, "--print-value-only"]].concat())
            };
            assert_eq!(get(&["get", "", "--prefix"]), "new1\nold3\nv\n", "{name}");
            assert_eq!(
                get(&["get", "k/", "--prefix", "--rev", "4"]),
                "old1\nold2\nold3\n",
                "{name}"
            );
        }
    }
}

#[test]
fn a_mirror_copies_one_keyspace_to_another() {
    let directory = directory();
    let (mut cluster, _) = save_three(directory.path());
    let endpoint = &cluster.places[0].client.clone();
    let mirror = Command::new(env!("CARGO_BIN_EXE_quorate"))
        .args(["make-mirror", endpoint, "--endpoints", endpoint])
        .args(["--keyspace", "a", "--dest-keyspace", "b"])
        .stderr(Stdio::null())
        .spawn()
        .expect("the mirror starts");
    // The mirror ends with the members.
    cluster.processes.push(mirror);
    let get = |name: &str| cluster.says(0, &["get", "k", "--print-value-only", "--keyspace", name]);
    for value in ["of a", "changed"] {
        cluster.says(0, &["put", "k", value, "--keyspace", "a"]);
        let end = Instant::now() + PATIENCE;
        while get("b") != format!("{value}\n") {
            assert!(Instant::now() < end, "{value:?} is not copied");
            std::thread::sleep(Duration::from_millis(50));
        }
    }
    assert_eq!(get("default"), "of the default one\n");
    let again = ["make-mirror", endpoint, "--endpoints", endpoint, "--dest-keyspace", "default"];
    let output = quorate(&again);
    let refused = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(refused.contains("the destination is the source itself"), "{refused}");
}
