//! The npm package `etcd3`, as a program of checks (node/client.mjs). Its versions are pinned by the
//! lockfile beside it.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::time::Duration;

use crate::harness::Cluster;
use crate::tools::{finish, finish_within, texts};

/// How long npm may take for the packages.
const FETCH_LIMIT: Duration = Duration::from_secs(300);

/// A copy of the program with its packages and the other programs beside it.
pub fn program() -> &'static Path {
    static READY: OnceLock<PathBuf> = OnceLock::new();
    READY.get_or_init(install)
}

fn install() -> PathBuf {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("node");
    let place = Path::new(env!("CARGO_TARGET_TMPDIR")).join("node-client");
    std::fs::create_dir_all(&place).expect("a directory for the packages");
    let files = ["package.json", "package-lock.json", "client.mjs", "redis.mjs", "consul.mjs"];
    for file in files {
        std::fs::copy(source.join(file), place.join(file)).expect("copy the program");
    }
    // Nothing but what the lockfile names, and none of their scripts.
    let mut npm = Command::new("npm");
    npm.args(["ci", "--ignore-scripts", "--no-audit", "--no-fund"]).current_dir(&place);
    npm.stdout(Stdio::piped()).stderr(Stdio::piped());
    let output = finish_within(FETCH_LIMIT, npm, "").expect("npm gets the packages in time");
    assert!(output.status.success(), "npm cannot get the packages: {}", texts(&output).1);
    place.join("client.mjs")
}

fn passes(cluster: &Cluster, checks: &[&str]) {
    let program = program();
    let mut node = Command::new("node");
    node.arg(program).arg(cluster.endpoints().join(",")).args(checks);
    node.stdout(Stdio::piped()).stderr(Stdio::piped());
    let output = finish(node, "");
    let (stdout, stderr) = texts(&output);
    let expected = checks.iter().map(|check| format!("ok {check}\n")).collect::<String>();
    assert!(output.status.success() && stdout == expected, "{stdout}{stderr}");
}

#[test]
#[ignore = "needs Node"]
fn node_reads_writes_and_watches() {
    passes(Cluster::shared(), &["kv", "lease", "watch"]);
}

#[test]
#[ignore = "needs Node"]
fn node_locks_and_elects() {
    passes(Cluster::shared(), &["lock", "election"]);
}

#[test]
#[ignore = "needs Node"]
fn node_logs_in() {
    passes(&Cluster::with_tokens(), &["auth"]);
}
