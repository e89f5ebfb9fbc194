//! Every client command in every output format: it works, or it is refused before it calls a member.

use std::fs::File;
use std::net::TcpListener;

use crate::commands::common::until;
use crate::services::shell::Shell;
use crate::support::*;

/// The exit code for a format that a command does not have.
const REFUSED: Option<i32> = Some(4);

/// Runs a line to its end, or with `is_endless` until it has printed.
fn code(shell: &Shell, line: &str, is_endless: bool) -> Option<i32> {
    shell.write("input", if line.contains("passwd") { "secret\n" } else { "\nput t 1\n\n\n" });
    let mut command = shell.command(line);
    command.stdin(File::open(shell.path("input")).unwrap());
    command.stdout(File::create(shell.path("out")).unwrap());
    let mut child = command.stderr(File::create(shell.path("errors")).unwrap()).spawn().unwrap();
    let has_printed = || shell.path("out").metadata().unwrap().len() > 0;
    if is_endless
        && until(line, || (has_printed() || child.try_wait().unwrap().is_some()).then(has_printed))
    {
        child.kill().unwrap();
        child.wait().unwrap();
        return Some(0);
    }
    child.wait().unwrap().code()
}

/// Returns how many lines were refused.
async fn run_all(format: &str) -> usize {
    let cluster = Cluster::single(&[]).await;
    let (shell, mut elsewhere, client) =
        (Shell::of(&cluster), Shell::of(&cluster), cluster.client().await);
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    silent.set_nonblocking(true).unwrap();
    elsewhere.endpoints = vec![silent.local_addr().unwrap().to_string()];
    shell.write("app.env", "B=1");
    shell.write("schema.json", "{}");
    client.grant_with(600, 7).await.unwrap();
    let status = client.status().await.unwrap();
    let script = include_str!("commands.txt")
        .replace("LEASE", "7")
        .replace("MEMBER", &format!("{:x}", status.leader));
    let mut refused = 0;
    for line in script.lines().filter(|line| !line.starts_with('#')) {
        let (is_endless, fails) = (line.starts_with('~'), line.starts_with('!'));
        let line = line.trim_start_matches(['~', '!']);
        let formatted = format!("-w {format} {line}");
        let mut ended = code(&shell, &formatted, is_endless);
        if ended == REFUSED {
            assert_eq!(code(&elsewhere, &formatted, false), REFUSED, "{formatted} is refused late");
            assert!(silent.accept().is_err(), "{formatted} is refused after a call");
            refused += 1;
            ended = code(&shell, line, is_endless);
        }
        assert_eq!(ended != Some(0), fails, "{formatted}: {}", shell.read("errors"));
    }
    refused
}

#[tokio::test]
async fn every_command_has_json() {
    assert_eq!(run_all("json").await, 0);
}

#[tokio::test]
async fn a_table_is_refused_before_any_call() {
    assert!(run_all("table").await > 0);
}

#[tokio::test]
async fn fields_are_refused_before_any_call() {
    assert!(run_all("fields").await > 0);
}

#[tokio::test]
async fn protobuf_is_refused_before_any_call() {
    assert!(run_all("protobuf").await > 0);
}
