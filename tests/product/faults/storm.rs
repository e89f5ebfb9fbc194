//! The storm: `quorate chaos`, as anybody would run it, and its verdict is the test's.
//!
//! First every fault strikes the leader once, all members killed at the same moment among them, then they come as the
//! dice fall. What was acknowledged must be there, no revision may go back, there must be one order of all operations,
//! no watcher may miss or see twice, and with a quorum the cluster must go on.

use std::process::{Command, Stdio};
use std::time::SystemTime;

use serde_json::Value;
use tempfile::TempDir;

use crate::support::Kind;

/// How long faults go on, in seconds, unless the environment says otherwise: every fault comes once in about half of
/// it.
const DEFAULT_SECONDS: u64 = 60;

/// A seed that nobody chose.
fn clock() -> u64 {
    let clock = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("after 1970");
    clock.as_secs()
}

/// A number that the environment says.
fn setting(name: &str) -> Option<u64> {
    let value = std::env::var(name).ok()?;
    Some(value.parse().unwrap_or_else(|_| panic!("{name} is {value:?}, expected a number")))
}

/// Runs `quorate chaos` with these arguments besides, under the seed and for the time that the environment says. Its
/// verdict must be yes in the word of each of these judges, and its history must pass when it is judged again if there
/// is a model for it. Leaves its files, and what it told.
pub fn rage(name: &str, seconds: u64, arguments: &[&str], judges: &[&str]) -> (TempDir, Value) {
    let seed = setting("QUORATE_FAULTS_SEED").unwrap_or_else(clock);
    let seconds = setting("QUORATE_FAULTS_SECONDS").unwrap_or(seconds);
    println!("QUORATE_FAULTS_SEED={seed} QUORATE_FAULTS_SECONDS={seconds}");
    let directory = tempfile::Builder::new()
        .prefix(name)
        .tempdir_in(env!("CARGO_TARGET_TMPDIR"))
        .expect("create a directory");
    let chaos = Command::new(Kind::Quorate.program())
        .args(["chaos", "-w", "json"])
        .args(arguments)
        .arg("--out")
        .arg(directory.path())
        .args([format!("--for={seconds}s"), format!("--seed={seed}")])
        .args(["--", "--heartbeat-interval=100", "--election-timeout=1000"])
        .stdin(Stdio::null())
        .stderr(Stdio::inherit())
        .output()
        .expect("run quorate chaos");
    let told = String::from_utf8_lossy(&chaos.stdout).into_owned();
    println!("{told}");
    if chaos.status.code() != Some(0) {
        let kept = directory.keep();
        panic!("{:?}; everything is in {}: {told}", chaos.status, kept.display());
    }
    let told: Value = serde_json::from_str(&told).expect("one JSON object");
    // A transaction over shards needs several rounds of consensus, and a leader in each of its shards.
    // A ledger with a liar pauses during each fault of another member.
    let per_second =
        if judges.contains(&"bank") || judges.contains(&"one-history") { 3 } else { 20 };
    assert!(
        told["answered"].as_u64() > Some(500.min(per_second * seconds)),
        "hardly anything was done: {told}"
    );
    let verdicts = told["judges"].as_array().expect("a list").iter();
    let verdicts: Vec<_> = verdicts.map(|judge| (&judge["judge"], &judge["verdict"])).collect();
    for &name in judges {
        assert!(verdicts.contains(&(&name.into(), &"yes".into())), "{name} is not in {verdicts:?}");
    }
    // The history is one that anybody may judge again.
    let models = [("etcd", "history.jsonl"), ("watch", "watches.jsonl")];
    for (model, file) in models.into_iter().filter(|_| told["watches"].is_string()) {
        let check = Command::new(Kind::Quorate.program())
            .args(["check", "--model", model])
            .arg(directory.path().join(file))
            .output()
            .expect("run quorate check");
        assert_eq!(check.status.code(), Some(0), "{file}: {check:?}");
    }
    (directory, told)
}

/// The page that a storm leaves.
pub fn page(directory: &TempDir) -> String {
    std::fs::read_to_string(directory.path().join("chaos.html")).expect("a page")
}

#[test]
fn storm_loses_nothing_that_was_acknowledged() {
    let judges = ["served", "agreed", "kept", "linearizable", "watches"];
    // Members come and go in a storm of their own.
    let (directory, told) = rage("storm-", DEFAULT_SECONDS, &["--keep-members"], &judges);
    let faults = told["faults"].as_object().expect("a map");
    let kinds = faults.values().filter(|count| count.as_u64() > Some(0)).count();
    assert!(kinds >= 5, "there were only {faults:?}");
    let page = page(&directory);
    assert!(page.contains("every promise was kept") && page.contains("<svg"));
}

#[test]
fn eventual_keyspaces_keep_what_was_acknowledged_and_replicas_agree() {
    let judges = ["served", "agreed", "kept", "fresh", "minority"];
    let (directory, _) = rage("eventual-", DEFAULT_SECONDS, &["--kind=eventual"], &judges);
    assert!(page(&directory).contains("every promise was kept"));
}

#[test]
fn a_ledger_keeps_one_history_while_a_replica_lies() {
    let judges = ["served", "kept", "one-history", "fresh", "followed"];
    rage("ledger-", 20, &["--kind=ledger", "--rate=100"], &judges);
}

#[test]
fn the_faults_that_must_be_named_break_no_promise() {
    let faults = ["clock-step", "full-disk", "bad-clients", "older-copy", "freeze"];
    let named = format!("--faults={}", faults.join(","));
    let judges = ["served", "agreed", "kept", "claimed"];
    let (_, told) = rage("harsh-", 35, &["--kind=causal", "--rate=100", &named], &judges);
    for fault in &faults[..4] {
        assert!(told["faults"][fault].as_u64() >= Some(1), "no {fault}: {told}");
    }
}

#[test]
fn sessions_that_hop_get_the_level_that_each_answer_claims() {
    // The first faults are those that a short run must have.
    let arguments = ["--kind=causal", "--faults=isolate,kill,all"];
    let (directory, _) = rage("causal-", 6, &arguments, &["served", "agreed", "kept", "claimed"]);
    let check = Command::new(Kind::Quorate.program())
        .args(["check", "--model", "claimed", "-w", "json"])
        .arg(directory.path().join("history.jsonl"))
        .output()
        .expect("run quorate check");
    let told: Value = serde_json::from_slice(&check.stdout).expect("one JSON object");
    let claims = told["claims"].as_array().expect("a list");
    let kept = claims.iter().filter(|claim| claim["verdict"] == "yes");
    let kept: Vec<_> = kept.map(|claim| [&claim["keyspace"], &claim["level"]]).collect();
    for (keyspace, level) in [
        ("feed", "causal"),
        ("likes", "causal"),
        ("orders", "linearizable"),
        ("orders", "sequential"),
    ] {
        assert!(kept.iter().any(|row| *row == [keyspace, level]), "{keyspace} {level}: {told}");
    }
}

#[test]
fn transactions_over_shards_are_strictly_serializable_while_the_shards_change() {
    let models = ["bank", "list-append", "rw-register"];
    let judges = [&["served", "moved", "readable"][..], &models].concat();
    let (directory, told) =
        rage("shards-", 6, &["--shards=3", "--faults=kill,isolate,all"], &judges);
    assert!(
        !told.to_string().contains("\"0 changes"),
        "the number of shards has not changed: {told}"
    );
    for model in models {
        let check = Command::new(Kind::Quorate.program())
            .args(["check", "--model", model])
            .arg(directory.path().join(format!("{model}.jsonl")))
            .output()
            .expect("run quorate check");
        assert_eq!(check.status.code(), Some(0), "{model}: {check:?}");
    }
}

#[test]
fn explain_cap_measures_each_kind_on_both_sides_of_a_cut() {
    let directory = tempfile::tempdir().expect("create a directory");
    let chaos = Command::new(Kind::Quorate.program())
        .args(["chaos", "--explain-cap", "-w", "json"])
        .current_dir(directory.path())
        .output()
        .expect("run quorate chaos");
    assert_eq!(chaos.status.code(), Some(0), "{chaos:?}");
    assert_eq!(directory.path().read_dir().expect("it exists").count(), 0, "nothing is left");
    let told: Value = serde_json::from_slice(&chaos.stdout).expect("one JSON object");
    // What the minority side answers to a read and to a write.
    let (failed, taken) = (&["not applied", "unknown"][..], &["answered"][..]);
    let expected = [
        ("strong", "linearizable", "refused", failed),
        ("strong", "sequential, stays", "old value", failed),
        ("strong", "sequential, crosses", "refused", failed),
        ("strong", "bounded, 500 ms", "refused", failed),
        ("strong", "local", "old value", failed),
        ("eventual", "serial key", "refused", failed),
        ("eventual", "quorum", "refused", failed),
        ("eventual", "one replica", "old value", taken),
        ("causal", "session stays", "old value", taken),
        ("causal", "session crosses", "refused", &failed[..1]),
    ];
    let rows = told["rows"].as_array().expect("a list");
    assert_eq!(rows.len(), expected.len());
    for (row, (kind, level, read, writes)) in rows.iter().zip(expected) {
        let (majority, minority) = (&row["majority"], &row["minority"]);
        assert_eq!([&row["kind"], &row["level"]], [kind, level]);
        assert_eq!(majority["write"]["result"], "answered", "{row}");
        // With one replica, the write may be acknowledged by another one than that which is read.
        let may_be_old = level == "one replica" && majority["read"]["value"] == "before";
        assert!(majority["read"]["value"] == "majority" || may_be_old, "{row}");
        assert_eq!(minority["read"]["result"], read, "{row}");
        assert_eq!(minority["read"]["value"] == "before", read == "old value", "{row}");
        let write = minority["write"]["result"].as_str().expect("a text");
        assert!(writes.contains(&write), "{row}");
        let healed = match write {
            "answered" => &["minority"][..],
            "not applied" => &["majority"],
            _ => &["majority", "minority"],
        };
        assert!(
            healed.iter().any(|value| majority["healed"] == *value && minority["healed"] == *value),
            "{row}"
        );
    }
}
