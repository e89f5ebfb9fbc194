//! Ledgers on real processes: faults, forks, limits, rights and backups.

use std::process::Command;

use quorate_client::Outcome;
use quorate_client::etcd::calls::Rpc;
use quorate_client::ledger::{Note, Policy};
use quorate_client::native::ledger_client::LedgerClient;
use quorate_client::native::ledger_operator_client::LedgerOperatorClient;
use quorate_client::native::{self as pb};
use quorate_ledger::{Instruction, PrivateKey};
use serde_json::Value;
use tonic::Status;

use super::shell::Shell;
use super::streams::{options, soon};
use crate::commands::common::until;
use crate::support::{Client, Cluster, Code, Kind, http};

/// One request for each call, for the tests of the table of rights. None of them names a ledger.
pub async fn call(client: &Client, rpc: Rpc) -> Result<(), Status> {
    let mut ledger = LedgerClient::new(client.channel());
    match rpc {
        Rpc::LedgerAppend => ledger.append(pb::LedgerAppendRequest::default()).await.map(drop),
        Rpc::LedgerGet => ledger.get(pb::LedgerGetRequest::default()).await.map(drop),
        Rpc::LedgerFollow => ledger.follow(pb::LedgerGetRequest::default()).await.map(drop),
        Rpc::LedgerProve => ledger.prove(pb::LedgerProveRequest::default()).await.map(drop),
        Rpc::LedgerFile => ledger.file(pb::LedgerFileRequest::default()).await.map(drop),
        Rpc::LedgerDescribe => ledger.describe(pb::LedgerDescribeRequest {}).await.map(drop),
        _ => {
            let mut operator = LedgerOperatorClient::new(client.channel());
            operator.instruct(pb::LedgerInstruction::default()).await.map(drop)
        }
    }
}

/// Members with the ledger `audit` on four of them, and its policy in the file `policy`.
pub async fn start(size: usize, flags: &[&str]) -> (Cluster, Shell) {
    let cluster = Cluster::start_with(&Kind::current().program(), size, flags).await;
    let shell = Shell::of(&cluster);
    until("all members take keyspaces", || {
        let done = shell.run("keyspace create audit --kind ledger");
        assert!(done.code == Some(0) || done.err.contains("member"), "{done:?}");
        (done.code == Some(0)).then_some(())
    });
    shell.write("policy", &run(&shell, "policy"));
    (cluster, shell)
}

#[track_caller]
fn run(shell: &Shell, line: &str) -> String {
    shell.run(&format!("ledger {line} --keyspace audit")).ok()
}

/// The error of a command that must fail.
#[track_caller]
fn refused(shell: &Shell, line: &str, text: &str) -> String {
    let done = shell.run(line);
    assert!(done.code != Some(0) && done.err.contains(text), "{line}: {done:?}");
    done.err
}

/// The indices of the members in the roster, the primary first.
fn replicas(shell: &Shell) -> Vec<usize> {
    let mut status: Value = run(shell, "status -w json").parse().unwrap();
    let all = status["replicas"].as_array_mut().unwrap();
    all.sort_by_key(|it| it["primary"] != true);
    all.iter().map(|it| it["name"].as_str().unwrap()[1..].parse::<usize>().unwrap() - 1).collect()
}

/// Kills all members, changes their data, and starts them again.
async fn restart_all(cluster: &mut Cluster, change: impl Fn(&mut Cluster, usize)) {
    let all = 0..cluster.size();
    all.clone().for_each(|member| cluster.kill(member));
    all.clone().for_each(|member| change(cluster, member));
    all.for_each(|member| cluster.start_again(member));
    cluster.until_ready().await.unwrap();
}

#[tokio::test]
async fn appends_survive_the_death_of_the_primary_of_a_quorum_and_of_all() {
    let (mut cluster, shell) = start(5, &[]).await;
    let replicas = replicas(&shell);
    // The member without a replica passes the calls on.
    let outsider = (0..5).find(|it| !replicas.contains(it)).unwrap();
    let client = quorate_client::Client::new(options(&[cluster.endpoint(outsider)])).unwrap();
    let ledger = client.ledger("audit").unwrap();
    let channel = cluster.client_of(replicas[3]).await.with_keyspace("audit").channel();
    let followed = LedgerClient::new(channel).follow(pb::LedgerGetRequest::default()).await;
    let mut followed = followed.unwrap().into_inner();

    assert_eq!(ledger.append("first").await.unwrap().index, 0);
    cluster.kill(replicas[0]);
    assert_eq!(ledger.append("second").await.unwrap().index, 1);
    let mut entries = Vec::new();
    while entries.len() < 2 {
        entries.extend(soon(followed.message()).await.unwrap().unwrap().entries);
    }
    assert_eq!(entries, ["first", "second"]);

    cluster.kill(replicas[1]);
    let lost = ledger.append_once("id", vec!["third".into()]).await.unwrap_err();
    assert_eq!(lost.outcome(), Outcome::Unknown, "{lost}");
    assert_eq!(ledger.get(1).await.unwrap().entry, "second");

    restart_all(&mut cluster, |_, _| {}).await;
    assert_eq!(run(&shell, "append --id id third"), "2\n");
    assert_eq!(run(&shell, "get 0 --count 9"), "0\tfirst\n1\tsecond\n2\tthird\n");
    let page = http::look(cluster.endpoint(replicas[2]), "/metrics").await.body;
    assert!(page.contains("quorate_ledger_quorum{keyspace=\"audit\""), "{page}");
}

#[tokio::test]
async fn concurrent_appends_of_one_client_get_their_own_proofs() {
    let (_cluster, shell) = start(4, &[]).await;
    let endpoints = Vec::from_iter(shell.endpoints.iter().map(String::as_str));
    let ledger = quorate_client::Client::new(options(&endpoints)).unwrap().ledger("audit").unwrap();
    let writers =
        (0..32).map(|writer| (writer, ledger.clone())).map(|(writer, ledger)| async move {
            let mut proofs = Vec::new();
            for number in 0..10 {
                proofs.push(ledger.append(format!("{writer}.{number}")).await.unwrap());
            }
            proofs
        });
    let mut proofs = tokio::task::JoinSet::from_iter(writers).join_all().await.concat();
    proofs.sort_by_key(|proof| proof.index);
    assert_eq!(ledger.trusted().unwrap().newest.unwrap().checkpoint.size, 320);
    let entries = ledger.read(0, 999).await.unwrap().entries;
    assert_eq!(Vec::from_iter(proofs.into_iter().map(|proof| proof.entry)), entries);
}

#[tokio::test]
async fn a_roll_back_and_a_fork_are_errors_with_both_checkpoints() {
    let (mut cluster, shell) = start(4, &[]).await;
    let copy = |cluster: &mut Cluster, member| {
        let (data, mut copy) = (cluster.data_dir(member), Command::new("cp"));
        assert!(
            copy.arg("-a").arg(&data).arg(data.with_extension("old")).status().unwrap().success()
        );
    };
    run(&shell, "append first");
    restart_all(&mut cluster, copy).await;
    run(&shell, "append second --proof proof");
    restart_all(&mut cluster, |cluster, member| {
        let data = cluster.data_dir(member);
        std::fs::remove_dir_all(&data).unwrap();
        std::fs::rename(data.with_extension("old"), data).unwrap();
    })
    .await;
    let evidence = |error: String| {
        let has = |which| error.contains(&format!("The {which} checkpoint:\naudit/"));
        assert!(has("earlier") && has("offered"), "{error}");
    };
    evidence(refused(&shell, "ledger get 0 --keyspace audit", "rolled back"));

    // A client that has seen nothing cannot notice it.
    let stranger = Shell::of(&cluster);
    assert_eq!(run(&stranger, "append other another"), "1\n2\n");
    evidence(refused(&shell, "ledger get 0 --keyspace audit", "fork"));
    stranger.write("proof", &shell.read("proof"));
    evidence(refused(&stranger, "ledger prove proof --keyspace audit", "fork"));
}

#[tokio::test]
async fn a_restored_ledger_has_the_entries_under_a_new_origin() {
    let (mut cluster, mut shell) = start(4, &[]).await;
    shell.endpoints.truncate(1);
    run(&shell, "append first");
    shell.run("snapshot save --all monday.db").ok();
    run(&shell, "append second --proof saved");
    shell.run("snapshot save --all tuesday.db --since monday.db").ok();
    run(&shell, "export tiles");
    run(&shell, "append lost --proof lost");
    restart_all(&mut cluster, |cluster, member| {
        std::fs::remove_dir_all(cluster.data_dir(member)).unwrap();
        let flags = ["--name", "--data-dir", "--initial-cluster", "--initial-advertise-peer-urls"];
        let pairs = cluster.arguments(member).windows(2).filter(|it| flags.contains(&&*it[0]));
        let output = shell.command("snapshot restore tuesday.db").args(pairs.flatten()).output();
        assert!(output.as_ref().unwrap().status.success(), "{output:?}");
    })
    .await;
    refused(&shell, "ledger append third --keyspace audit", "quorate ledger trust");
    // A backup takes the new origin, and does not make it trusted.
    assert!(shell.run("snapshot save wednesday.db").err.contains("Warning: audit is audit/"));
    assert!(shell.path("wednesday.db").exists());
    refused(&shell, "ledger get 0 --keyspace audit", "quorate ledger trust");
    run(&shell, "trust");
    refused(&shell, "ledger export tiles --keyspace audit", "into a new directory");
    assert_eq!(run(&shell, "append third"), "2\n");
    assert_eq!(run(&shell, "get 0 --count 9"), "0\tfirst\n1\tsecond\n2\tthird\n");
    shell.run("ledger verify saved --policy policy").ok();
    run(&shell, "prove saved");
    refused(&shell, "ledger prove lost --keyspace audit", "the restored backup had only 2");
}

#[tokio::test]
async fn limits_and_wrong_uses_are_refused_with_the_reason() {
    let (cluster, shell) = start(4, &[]).await;
    let (most, append) = ("x".repeat(65_535), "ledger append --keyspace audit");
    run(&shell, &format!("append {most}"));
    shell.run("keyspace alter audit --max-keys 2").ok();
    assert_eq!(run(&shell, "append --id last last"), "1\n");
    for (line, text) in [
        (
            "keyspace create few --kind ledger --replicas 3",
            "needs 4 replicas to outvote one that lies",
        ),
        ("keyspace create many --kind ledger --replicas 7", "there are 4"),
        ("keyspace create audit", "exists"),
        ("keyspace alter audit --replicas 5", "ledger approve"),
        ("keyspace delete audit", "--force"),
        ("put a 1 --keyspace audit", "ledger"),
        ("ledger get 2 --keyspace audit", "no entry 2 among 2"),
        ("ledger get 0 --keyspace none", "\"none\""),
        (&format!("{append} {most}x"), "65535"),
        (&format!("{append} {most} {most} {most} {most}"), "262144"),
        (&format!("{append} more"), "would have 3 entries, its limit is 2"),
        ("serve --chaos-liars n1", "quorate chaos"),
    ] {
        refused(&shell, line, text);
    }
    assert_eq!(run(&shell, "append --id last last"), "1\n", "a repetition needs no room");

    // Whoever may call as root still lacks the key of the replica.
    let policy: Policy = shell.read("policy").parse().unwrap();
    let (member, key) = policy.epoch().roster.keys().first_key_value().unwrap();
    let forged = PrivateKey::new(key.name(), &[7; 32]).unwrap();
    let erase = Instruction::new(policy.origin(), 0, [0; 32], None).to_string();
    let note = Note::signed(erase, [&forged]).to_string();
    let mut operator = LedgerOperatorClient::new(cluster.client().await.channel());
    let answer = operator.instruct(pb::LedgerInstruction { member: member.0, note }).await;
    assert_eq!(answer.unwrap_err().code(), Code::PermissionDenied);
}

#[tokio::test]
async fn operators_cannot_approve_a_useless_key_or_leave_a_copy_behind() {
    let (cluster, mut shell) = start(4, &[]).await;
    shell.endpoints.truncate(1);
    let of = |member| format!("--data-dir {}", cluster.data_dir(member).display());
    let policy: Policy = shell.read("policy").parse().unwrap();
    let name = policy.epoch().roster.keys().values().next().unwrap().name();
    for (name, why) in [(name, "not the newest key"), ("n9@99", "no running member")] {
        let key = PrivateKey::new(name, &[7; 32]).unwrap();
        refused(
            &shell,
            &format!("ledger approve --keyspace audit {} --add {}", of(0), key.public()),
            why,
        );
    }
    for epoch in 1..=4 {
        let key = shell.run(&format!("ledger key --new {}", of(epoch - 1))).ok();
        let done = run(&shell, &format!("approve --add {key} {} {} {}", of(1), of(2), of(3)));
        assert!(done.starts_with(&format!("epoch {epoch} has")), "{done}");
    }
    shell.run("keyspace delete audit --force").ok();
    for member in 0..4 {
        refused(&shell, "downgrade validate 0.1.0+10", "erase it first");
        shell.run(&format!("ledger erase --keyspace {} {}", policy.origin(), of(member))).ok();
    }
    shell.run("downgrade validate 0.1.0+10").ok();
}

#[tokio::test]
async fn reading_and_appending_need_their_rights_at_every_member() {
    let (cluster, mut shell) = start(5, &["--bcrypt-cost=4"]).await;
    for (user, right) in [("reader", "read"), ("writer", "write"), ("root", "")] {
        shell.run(&format!("user add {user}:pw")).ok();
        shell.run(&format!("role add {user}")).ok();
        shell.run(&format!("user grant-role {user} {user}")).ok();
        if !right.is_empty() {
            let mut grant = shell.command(&format!("role grant-permission {user} {right}"));
            let granted = grant.args(["", "--prefix", "--keyspace", "audit"]).output().unwrap();
            assert!(granted.status.success(), "{granted:?}");
        }
    }
    shell.run("user add other:pw").ok();
    shell.run("auth enable").ok();
    for member in 0..5 {
        shell.endpoints = vec![cluster.endpoint(member).to_owned()];
        assert_eq!(run(&shell, "append paid --user writer:pw"), format!("{member}\n"));
        assert_eq!(run(&shell, &format!("get {member} --user reader:pw")), "paid\n");
        for (line, user) in [("append x", "reader"), ("get 0", "writer"), ("follow", "writer")] {
            let line = format!("ledger {line} --keyspace audit --user {user}:pw");
            refused(&shell, &line, "permission denied");
        }
        refused(&shell, "ledger status --keyspace audit --user other:pw", "there is no keyspace");
        for path in ["checkpoint", "tile/entries/000.p/1"] {
            let answer =
                http::look(cluster.endpoint(member), &format!("/ledger/audit/{path}")).await;
            assert!(answer.body.contains("user name is empty"), "{answer:?}");
        }
    }
}

#[tokio::test]
async fn an_anchored_audit_log_cannot_be_shortened() {
    let (mut cluster, mut shell) = start(4, &[]).await;
    let log = format!("--audit-log={}", shell.path("audit.log").display());
    let flags = [&*log, "--audit-ledger=audit", "--audit-checkpoint-interval=200ms"];
    cluster.arguments(0).extend(flags.map(str::to_owned));
    cluster.kill(0);
    cluster.restart(0).await;
    shell.endpoints = vec![cluster.endpoint(0).to_owned()];
    shell.run("role add first").ok();
    shell.run("role add second").ok();
    let records = shell.until_has("audit.log", "second");
    let kept =
        Vec::from_iter(records.split_inclusive('\n').take_while(|it| !it.contains("second")));
    shell.write("short.log", &kept.concat());
    shell.run("audit verify short.log").ok();
    shell.endpoints = vec![cluster.endpoint(1).to_owned()];
    let verify = |log| shell.run(&format!("audit verify {log} --ledger anchors --policy policy"));
    let broken = until("the ledger has the anchor", || {
        run(&shell, "export anchors");
        Some(verify("short.log")).filter(|done| done.code != Some(0))
    });
    assert!(broken.failed(1).contains("broken"));
    cluster.kill(0);
    verify("audit.log").ok();
}
