//! A client of the JSON API that is nothing but Python's standard library (python/gateway.py).

use std::path::Path;
use std::process::{Command, Stdio};

use crate::harness::Cluster;
use crate::tools::{finish, texts};

/// What the program checks, in its order.
const CHECKS: [&str; 7] = ["kv", "txn", "lease", "watch", "errors", "health", "members"];

/// Runs the program on a cluster; its checks must all pass.
fn passes(cluster: &Cluster, arguments: &[&str], checks: &[&str]) {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("python/gateway.py");
    let mut command = Command::new("python3");
    let urls = cluster.endpoints().into_iter().map(|at| format!("http://{at}"));
    command.arg(script).args(arguments).args(urls);
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let output = finish(command, "");
    let (stdout, stderr) = texts(&output);
    let expected = checks.iter().map(|check| format!("ok {check}\n")).collect::<String>();
    assert!(output.status.success() && stdout == expected, "{stdout}{stderr}");
}

#[test]
#[ignore = "needs Python"]
fn python_speaks_json() {
    passes(Cluster::shared(), &[], &CHECKS);
}

#[test]
#[ignore = "needs Python"]
fn python_logs_in() {
    passes(&Cluster::with_tokens(), &["--auth"], &["auth"]);
}
