//! The official Go client with its concurrency package, as a program of checks (go/client).

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;

use crate::harness::Cluster;
use crate::tools::{Following, finish, texts};

/// The program, built once.
fn program() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| {
        let binary = Path::new(env!("CARGO_TARGET_TMPDIR")).join("go-client");
        let output = Command::new("go")
            .args(["build", "-mod=readonly", "-o"])
            .arg(&binary)
            .arg("./client")
            .current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("go"))
            .output()
            .expect("run go build");
        assert!(output.status.success(), "go build failed:\n{}", texts(&output).1);
        binary
    })
}

fn command(program: &Path, cluster: &Cluster, checks: &[&str]) -> Command {
    let mut command = Command::new(program);
    command.arg(cluster.endpoints().join(",")).args(checks);
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// Runs checks that must all pass.
fn passes(cluster: &Cluster, checks: &[&str]) {
    let program = program();
    let output = finish(command(program, cluster, checks), "");
    let (stdout, stderr) = texts(&output);
    let expected = checks.iter().map(|check| format!("ok {check}\n")).collect::<String>();
    assert!(output.status.success() && stdout == expected, "{stdout}{stderr}");
}

#[test]
#[ignore = "needs Go"]
fn go_reads_and_writes() {
    passes(Cluster::shared(), &["kv", "txn", "errors"]);
}

#[test]
#[ignore = "needs Go"]
fn go_watches() {
    passes(Cluster::shared(), &["watch"]);
}

#[test]
#[ignore = "needs Go"]
fn go_keeps_leases_alive() {
    passes(Cluster::shared(), &["lease"]);
}

#[test]
#[ignore = "needs Go"]
fn go_sessions_and_mutexes_work_over_plain_keys_and_leases() {
    passes(Cluster::shared(), &["session", "mutex"]);
}

#[test]
#[ignore = "needs Go"]
fn go_elections_and_software_transactions_work() {
    passes(Cluster::shared(), &["election", "stm"]);
}

#[test]
#[ignore = "needs Go"]
fn go_namespaces_and_leased_caches_work() {
    passes(Cluster::shared(), &["namespace", "leasing"]);
}

#[test]
#[ignore = "needs Go"]
fn go_administers() {
    passes(Cluster::shared(), &["admin"]);
}

#[test]
#[ignore = "needs Go"]
fn go_logs_in() {
    // A cluster of its own, for it asks everybody who they are.
    passes(&Cluster::with_tokens(), &["auth"]);
}

#[test]
#[ignore = "needs Go"]
fn go_compacts() {
    // A cluster of its own: a compaction would pull history from under the other tests.
    passes(&Cluster::start(), &["compaction"]);
}

#[test]
#[ignore = "needs Go"]
fn go_survives_the_death_of_the_leader() {
    let program = program();
    let mut cluster = Cluster::start();
    let mut command = command(program, &cluster, &["failover"]);
    command.stdin(Stdio::piped()).stderr(Stdio::inherit());
    let mut running = Following::spawn(command);
    assert_eq!(running.lines(1), ["ready"]);
    cluster.kill_leader();
    running.tell("killed");
    let (passed, lines) = running.finish();
    assert!(passed && lines == ["ok failover"], "{lines:?}");
}
