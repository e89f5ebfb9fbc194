//! Cuts on real processes: invariants and backups while sessions move money, chains of increments, restarts, and rights.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use quorate_client::data::Session;
use quorate_client::native::{CutScanRequest, DataDeleteRequest, DataPutRequest, Operation};
use quorate_client::native::{KeyspaceAlterRequest, KeyspaceDescribeRequest, Sharding};
use quorate_client::{Client, Data};
use serde_json::{Value, json};
use tonic::Code;

use super::backup::{Cluster, places, restore_with};
use super::common::{Done, command, until};

/// A session passes each coin through these keyspaces, and counts it in each.
const STAGES: [(&str, &str); 5] = [
    ("default", ""),
    ("left", "--replicas 1"),
    ("feed", "--kind causal"),
    ("right", "--replicas 1"),
    ("cache", "--kind eventual"),
];
const SESSIONS: usize = 4;

/// Runs a command whose arguments are separated by spaces, but for those in single quotes.
fn run(directory: &Path, line: &str) -> Done {
    let mut command = command(directory, "");
    for (index, part) in line.split('\'').enumerate() {
        match index % 2 {
            0 => command.args(part.split_whitespace()),
            _ => command.arg(part),
        };
    }
    let output = tokio::task::block_in_place(|| command.output().unwrap());
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    Done { code: output.status.code(), out: text(&output.stdout), err: text(&output.stderr) }
}

fn data(endpoint: &str, keyspace: &str) -> Data {
    Client::with_endpoints([endpoint.to_owned()]).unwrap().keyspace(keyspace).unwrap().data()
}

/// No stage has a coin of a session that the stage before it lacks, and at most one coin is on its way.
fn conservation() -> String {
    let of_session = |session: usize| {
        let term = |stage: usize| format!("sum(coins/{session} in {})", STAGES[stage].0);
        let steps = (1..STAGES.len()).map(|at| format!("'{} >= {}' ", term(at - 1), term(at)));
        steps.collect::<String>() + &format!("'{} - {} <= 1' ", term(0), term(STAGES.len() - 1))
    };
    format!("invariant check -w json {}", (0..SESSIONS).map(of_session).collect::<String>())
}

/// Passes coins until `ends` is set. Each write goes to another member than the one before.
async fn pass_coins(
    endpoints: Vec<String>,
    id: usize,
    passed: Arc<AtomicU64>,
    ends: Arc<AtomicBool>,
) {
    let session = Session::new().wait(std::time::Duration::from_secs(30));
    let at = |endpoint: &String| STAGES.map(|(name, _)| data(endpoint, name).in_session(&session));
    let (members, key): (Vec<_>, _) = (endpoints.iter().map(at).collect(), format!("coins/{id}"));
    for coin in (1..).take_while(|_| !ends.load(Ordering::Relaxed)) {
        for (stage, (name, _)) in STAGES.iter().enumerate() {
            let keyspace = &members[(coin * STAGES.len() + stage) % members.len()][stage];
            match *name {
                "feed" | "cache" => drop(keyspace.add(&key, 1).await.unwrap()),
                _ => drop(keyspace.put(&key, coin.to_string()).await.unwrap()),
            }
        }
        passed.fetch_add(1, Ordering::Relaxed);
    }
}

/// Restores a file as a cluster of another size.
fn restored(directory: &Path, file: &str, size: usize, options: &[&str]) -> Cluster {
    let (file, places) = (directory.join(file), places(size));
    let directory = file.with_extension("restored");
    for place in &places {
        restore_with(file.to_str().unwrap(), &directory, place, &places, "second", options);
    }
    Cluster::start(&directory, places, "second")
}

fn total(checked: &str, keyspace: &str) -> u64 {
    let checked: Value = serde_json::from_str(checked).unwrap();
    let terms = checked["terms"].as_array().unwrap().iter().filter(|it| it["keyspace"] == keyspace);
    terms.map(|term| term["value"].as_u64().unwrap()).sum()
}

#[tokio::test(flavor = "multi_thread")]
async fn coins_are_conserved_in_checks_and_in_a_restored_chain_of_increments() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    let old = Cluster::start(directory, places(3), "first");
    let endpoints: Vec<String> = old.places.iter().map(|place| place.client.clone()).collect();
    let at = |member: usize, line: &str| {
        run(directory, &format!("{line} --endpoints {}", endpoints[member]))
    };
    for (name, flags) in &STAGES[1..] {
        at(0, &format!("keyspace create {name} {flags}")).ok();
    }
    for (name, _) in STAGES {
        let keyspace = data(&endpoints[0], name);
        for key in 0..40 {
            keyspace.put(format!("large/{key}"), vec![b'x'; 30_000]).await.unwrap();
        }
    }
    let (passed, ends) = (Arc::<AtomicU64>::default(), Arc::<AtomicBool>::default());
    let pass = |id| tokio::spawn(pass_coins(endpoints.clone(), id, passed.clone(), ends.clone()));
    let sessions: Vec<_> = (0..SESSIONS).map(pass).collect();
    let more_coins = || {
        let before = passed.load(Ordering::Relaxed);
        until("coins pass", || Some(passed.load(Ordering::Relaxed)).filter(|now| *now > before))
    };
    for member in [0, 1, 2, 0] {
        let acknowledged = more_coins();
        assert!(total(&at(member, &conservation()).ok(), "cache") >= acknowledged);
    }
    at(0, "snapshot save --all 1.db").ok();
    STAGES.iter().for_each(|(name, _)| drop(at(0, &format!("del large/7 --keyspace {name}")).ok()));
    at(1, "snapshot save --all 2.db --since 1.db").ok();
    at(0, "keyspace create late").ok();
    at(0, "put large/7 back --keyspace cache").ok();
    let acknowledged = more_coins();
    assert!(at(2, "snapshot save 3.db --since 2.db").ok().contains("a restore also needs"));
    ends.store(true, Ordering::Relaxed);
    for session in sessions {
        session.await.unwrap();
    }
    let size = |name: &str| std::fs::metadata(directory.join(name)).unwrap().len();
    assert!(size("1.db") > 6_000_000 && size("2.db").max(size("3.db")) < size("1.db") / 5);
    assert!(at(0, "snapshot save 1.db --since 3.db").failed(128).contains("which it needs"));
    drop(old);

    let new = restored(directory, "3.db", 2, &[]);
    let at = |line: &str| run(directory, &format!("{line} --endpoints {}", new.places[1].client));
    assert!(total(&at(&conservation()).ok(), "cache") >= acknowledged);
    let count =
        |(name, _)| format!("'count(large/* in {name}) == {}' ", 39 + u8::from(name == "cache"));
    at(&format!("invariant check 'count(* in late) == 0' {}", STAGES.map(count).concat())).ok();
    assert_eq!(at("get large/7 --keyspace cache").ok(), "large/7\nback\n");
    assert!(at("snapshot save 4.db --since 3.db").failed(5).contains("comes from cluster"));
    chains_need_their_files(directory);
}

fn chains_need_their_files(directory: &Path) {
    let status = |file: &str| run(directory, &format!("snapshot status {file}"));
    let rename = |from: &str, to: &str| std::fs::rename(directory.join(from), directory.join(to));
    std::fs::create_dir(directory.join("moved")).unwrap();
    ["2.db", "3.db"].iter().for_each(|file| rename(file, &format!("moved/{file}")).unwrap());
    let told = status("moved/3.db").ok();
    assert!(told.contains("and needs moved/2.db, /") && told.contains("\nlate, "), "{told}");
    let told = run(directory, "snapshot restore moved/2.db --keyspace right --as-default").ok();
    assert!(told.starts_with(&format!("Restored {} keys", 39 + SESSIONS)), "{told}");

    let mut bytes = std::fs::read(directory.join("1.db")).unwrap();
    bytes[100_000] ^= 1;
    std::fs::write(directory.join("1.db"), bytes).unwrap();
    assert!(status("moved/3.db").failed(1).contains("1.db is damaged"));
    std::fs::copy(directory.join("moved/3.db"), directory.join("1.db")).unwrap();
    assert!(status("moved/3.db").failed(1).contains("1.db is another file"));
    std::fs::remove_file(directory.join("1.db")).unwrap();
    let error = run(directory, "snapshot restore moved/3.db --data-dir none").failed(1);
    assert!(error.contains("1.db: that file is missing"), "{error}");
}

/// Spreads the 100 coins of one owner over two of four accounts, again and again, and closes the other two.
async fn transfer(bank: Data, owner: usize, passed: Arc<AtomicU64>) {
    for round in 0.. {
        let write = |slot: usize| {
            let key = format!("accounts/{owner}/{}", (round + slot) % 4).into();
            match [round % 100, 100 - round % 100].get(slot) {
                Some(coins) => Operation::from(DataPutRequest {
                    key,
                    value: coins.to_string().into(),
                    ..Default::default()
                }),
                None => Operation::from(DataDeleteRequest { key, ..Default::default() }),
            }
        };
        // The sum is the same whether a failed transfer is applied or not.
        if bank.transact(Vec::new(), (0..4).map(write).collect()).await.is_ok() && round > 0 {
            passed.fetch_or(1 << owner, Ordering::Relaxed);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn money_is_conserved_over_shards_while_they_change_and_after_a_restore() {
    const CHECK: &str =
        "invariant check 'sum(accounts/*) == 600' 'count(accounts/*) == 12' --keyspace bank";
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    let old = Cluster::start(directory, places(3), "first");
    let endpoint = |member: usize| &old.places[member % 3].client;
    let at =
        |member, line: &str| run(directory, &format!("{line} --endpoints {}", endpoint(member)));
    // With one replica for each shard, most steps of a transaction are calls between members.
    at(0, "keyspace create bank --shards 3 --replicas 1").ok();
    at(0, "keyspace create vault --shards 1").ok();
    let (passed, mut owners) = (Arc::<AtomicU64>::default(), tokio::task::JoinSet::new());
    for owner in 0..6 {
        owners.spawn(transfer(data(endpoint(owner), "bank"), owner, passed.clone()));
    }
    until("all owners have money", || (passed.load(Ordering::Relaxed) == 0b11_1111).then_some(()));
    (0..6).for_each(|member| drop(at(member, CHECK).ok()));
    at(1, "snapshot save 1.db --keyspace bank").ok();
    let client = Client::with_endpoints([endpoint(0).clone()]).unwrap();
    let alter = KeyspaceAlterRequest { name: "bank".into(), shards: Some(5), ..Default::default() };
    client.keyspace_alter(alter).await.unwrap();
    at(2, "snapshot save --all 2.db --since 1.db").ok();
    (0..6).for_each(|member| drop(at(member, CHECK).ok()));
    assert!(
        at(0, "snapshot save 3.db --keyspace bank#1").failed(5).contains("default, bank, vault")
    );
    owners.shutdown().await;
    drop(old);

    let new = restored(directory, "2.db", 2, &["--keyspace", "bank"]);
    let at = |line: &str| run(directory, &format!("{line} --endpoints {}", new.places[0].client));
    at(CHECK).ok();
    // An ordinary read needs the shards to resolve the transactions that were open at the cut.
    let read = || {
        Some(at("get accounts/ --prefix --print-value-only --keyspace bank"))
            .filter(|it| it.code == Some(0))
    };
    let values = until("the accounts can be read", read).out;
    assert_eq!(values.lines().map(|line| line.parse::<u32>().unwrap()).sum::<u32>(), 600);
    let client = Client::with_endpoints([new.places[0].client.clone()]).unwrap();
    let describe = || client.keyspace_describe(KeyspaceDescribeRequest { name: "bank".into() });
    let sharding =
        || tokio::runtime::Handle::current().block_on(describe()).ok()?.keyspace?.sharding;
    let is_done = |it: &Sharding| (it.shards.len(), it.generation, it.moving) == (5, 1, false);
    tokio::task::block_in_place(|| until("the keys have moved", || sharding().filter(is_done)));
    at(CHECK).ok();
    shards_are_saved_together_or_not_at_all(directory);
}

fn shards_are_saved_together_or_not_at_all(directory: &Path) {
    let error = run(directory, "snapshot restore 1.db --keyspace bank --as-default").failed(1);
    assert!(error.contains("is sharded"), "{error}");
    let save =
        |flags: &str| run(directory, &format!("snapshot save left.db --data-dir n1 {flags}"));
    let has_vault = || run(directory, "snapshot status left.db").ok().contains("vault");
    let told = save("").ok();
    assert!(told.lines().any(|it| it.contains("--torn-shards") && it.ends_with("vault")), "{told}");
    assert!(!has_vault() && save("--keyspace vault").failed(1).contains("halves of transactions"));
    assert!(save("--torn-shards").ok().contains("Warning: vault may have") && has_vault());
}

/// The values of a keyspace at a cut.
async fn values(client: &Client, cut: u64, keyspace: u64) -> Result<Vec<String>, Code> {
    let stream = client.cut_scan(CutScanRequest { cut, keyspace, keys: None }).await;
    let (mut stream, mut values) = (stream.map_err(|error| error.code().unwrap())?, Vec::new());
    while let Some(response) = stream.message().await.map_err(|status| status.code())? {
        values.extend(response.items.iter().map(|it| String::from_utf8_lossy(&it.value).into()));
    }
    Ok(values)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cut_shows_one_state_or_is_lost_and_users_check_only_their_keys() {
    let mut cluster = crate::support::Cluster::three(&[]).await;
    let endpoints = [0, 1].map(|member| cluster.endpoint(member).to_owned());
    let at = |line: &str| run(Path::new("."), &format!("{line} --endpoints {}", endpoints[0]));
    let [first, second] = endpoints.clone().map(|it| Client::with_endpoints([it]).unwrap());
    let put =
        |value| ["bank", "feed"].map(|name| at(&format!("put a/1 {value} --keyspace {name}")).ok());
    at("keyspace create bank").ok();
    at("keyspace create feed --kind causal").ok();
    at("put a/1 0 --keyspace feed --write 3").ok();
    put("1");
    let mut held = first.cut_begin(Default::default()).await.unwrap();
    let cut = held.message().await.unwrap().unwrap().cut;
    put("2.5");
    for keyspace in [1, 2] {
        assert_eq!(values(&second, cut, keyspace).await, Ok(vec!["1".to_owned()]));
    }
    assert_eq!(values(&second, cut + 1, 1).await, Err(Code::InvalidArgument));

    // A token carries the cut, and a member does not believe a number that no cut has.
    let session = Session::new();
    let bank = |session: &Session| data(&endpoints[1], "bank").in_session(session);
    bank(&session).get("a/1").await.unwrap();
    let made_up = Session::from_token(session.token().with_cut(1 << 40));
    bank(&made_up).put("a/2", "-0.5").await.unwrap();
    assert_eq!((session.token().cut(), made_up.token().cut()), (cut, cut));

    // Other replicas have the strong keyspace at the cut. The causal one needs the pins of all.
    cluster.kill(1);
    cluster.restart(1).await;
    assert_eq!(values(&second, cut, 1).await, Ok(vec!["1".to_owned()]));
    assert_eq!(values(&first, cut, 2).await, Err(Code::Aborted));
    drop(held);
    let read = || tokio::runtime::Handle::current().block_on(values(&first, cut, 1));
    tokio::task::block_in_place(|| until("the pins are dropped", || read().err()));
    check_by_hand(at);
}

fn check_by_hand(at: impl Fn(&str) -> Done) {
    let check = |line: &str| at(&format!("invariant check --keyspace bank {line}"));
    let told = check("'sum(a/*) == max(a/* in feed) - 0.5' 'min(a/*) >= 0'");
    assert_eq!(told.code, Some(1), "{told:?}");
    let verdicts = "holds: sum(a/*) == max(a/* in feed) - 0.5\ndoes not hold: min(a/*) >= 0 (-0.5 >= 0 is false)\n";
    assert!(told.out.ends_with(verdicts) && told.out.contains(" KEYSPACE "), "{}", told.out);
    let told: Value = serde_json::from_str(&check("'count(*) != 3' -w json").ok()).unwrap();
    assert_eq!(
        told["terms"],
        json!([{"term": "count(*)", "keyspace": "bank", "keys": 2, "value": 2}])
    );
    at("put b/1 ten --keyspace bank").ok();
    assert!(check("'sum(*) > 0'").failed(3).contains(r#"key "b/1" has the value "ten""#));
    assert!(check("'min(c/*) > 0'").failed(3).contains("no key matches"));
    assert!(check("'sum(* in nowhere) > 0'").failed(2).contains("no keyspace \"nowhere\""));
    assert!(check("'sum(*) = 0'").failed(128).contains("expected"));
    for line in [
        "user add root:pw",
        "user grant-role root root",
        "user add ada:pw",
        "role add teller",
        "role grant-permission teller read a/ --prefix --keyspace bank",
        "user grant-role ada teller",
        "auth enable",
    ] {
        at(line).ok();
    }
    check("'sum(a/*) == 2' --user ada:pw").ok();
    assert!(check("'count(*) == 3' --user ada:pw").failed(2).contains("permission denied"));
    assert!(check("'count(* in feed) == 1' --user ada:pw").failed(2).contains("no keyspace"));
}
