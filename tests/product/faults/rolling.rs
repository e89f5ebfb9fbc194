//! Members are restarted or upgraded one after another while clients use the cluster. No request may fail.

use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use quorate_client::etcd::etcdserverpb::{PutRequest, RangeRequest};
use quorate_client::{Client as Retrying, Options};
use rustix::process::Signal;
use serde_json::Value;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::services::shell::Shell;
use crate::support::api::AlarmType;
use crate::support::api::alarm_request::AlarmAction;
use crate::support::http::look;
use crate::support::*;

/// How many clients there are; each owns a key.
const CLIENTS: usize = 4;
/// How many operations must be done between two restarts.
const BETWEEN: u64 = 60;
/// No wait is longer.
const LIMIT: Duration = Duration::from_secs(30);

/// Clients that write and read, and remember what failed.
struct Clients {
    done: Arc<AtomicU64>,
    stop: Arc<AtomicBool>,
    tasks: JoinSet<Vec<String>>,
}

impl Clients {
    fn start(cluster: &Cluster) -> Clients {
        let endpoints: Vec<String> =
            (0..cluster.size()).map(|i| cluster.endpoint(i).to_owned()).collect();
        let (done, stop) = (Arc::new(AtomicU64::new(0)), Arc::new(AtomicBool::new(false)));
        let mut tasks = JoinSet::new();
        for id in 0..CLIENTS {
            let options = Options { endpoints: endpoints.clone(), ..Options::default() };
            let client = Retrying::new(options).expect("a client");
            tasks.spawn(work(id, client, done.clone(), stop.clone()));
        }
        Clients { done, stop, tasks }
    }

    /// Waits until more operations are done.
    async fn go_on(&self) {
        let (begun, before) = (Instant::now(), self.done.load(Ordering::SeqCst));
        while self.done.load(Ordering::SeqCst) < before + BETWEEN {
            assert!(begun.elapsed() < LIMIT, "{BETWEEN} operations were not done in {LIMIT:?}");
            sleep(Duration::from_millis(10)).await;
        }
    }

    /// How many operations were done, and what failed.
    async fn finish(self) -> (u64, Vec<String>) {
        self.stop.store(true, Ordering::SeqCst);
        let failures = self.tasks.join_all().await.concat();
        (self.done.load(Ordering::SeqCst), failures)
    }
}

/// Puts a number and reads it back, again and again: the only writer of a key reads what it wrote.
async fn work(
    id: usize,
    client: Retrying,
    done: Arc<AtomicU64>,
    stop: Arc<AtomicBool>,
) -> Vec<String> {
    let key = format!("rolling/{id}");
    let mut failures = vec![];
    for number in 1.. {
        if stop.load(Ordering::SeqCst) {
            break;
        }
        let value = number.to_string();
        let put = PutRequest {
            key: key.clone().into(),
            value: value.clone().into(),
            ..PutRequest::default()
        };
        if let Err(error) = client.put(put).await {
            failures.push(format!("put {number} of client {id}: {error:?}"));
            continue;
        }
        let get = RangeRequest { key: key.clone().into(), ..RangeRequest::default() };
        match client.range(get).await {
            Ok(answer) if answer.kvs.first().is_some_and(|kv| kv.value == value.as_bytes()) => {}
            Ok(answer) => failures.push(format!("client {id} reads {answer:?} after {number}")),
            Err(error) => failures.push(format!("get {number} of client {id}: {error:?}")),
        }
        done.fetch_add(2, Ordering::SeqCst);
    }
    failures
}

/// SIGTERM, and waits for the end, which must be the one that was asked for.
pub async fn stop_gently(cluster: &mut Cluster, member: usize) {
    cluster.signal(member, Signal::TERM);
    let begun = Instant::now();
    let status = loop {
        if let Some(status) = cluster.ended(member) {
            break status;
        }
        assert!(begun.elapsed() < LIMIT, "n{} does not end", member + 1);
        sleep(Duration::from_millis(10)).await;
    };
    assert_eq!(status.signal(), Some(libc::SIGTERM), "n{} ended by itself", member + 1);
    // It is gone; this puts it away.
    cluster.kill(member);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rolling_restart_fails_no_request_of_a_retrying_client() {
    // Nobody is elected because this machine stood still for a moment: leadership is handed over or stays.
    let mut cluster =
        Cluster::three(&["--heartbeat-interval=100", "--election-timeout=3000"]).await;
    let clients = Clients::start(&cluster);
    clients.go_on().await;
    let mut led = 0;
    for member in 0..cluster.size() {
        let leader = cluster.leader().await;
        let before = cluster.log(member).len();
        stop_gently(&mut cluster, member).await;
        if leader == member {
            led += 1;
            let said = cluster.log(member)[before..].to_owned();
            assert!(said.contains("handed leadership over"), "it just left: {said}");
        }
        clients.go_on().await;
        cluster.restart(member).await;
        clients.go_on().await;
    }
    // Leadership moves away from whoever is stopped, so the last one to lead may have been stopped before.
    let leader = cluster.leader().await;
    stop_gently(&mut cluster, leader).await;
    assert!(cluster.log(leader).contains("handed leadership over"));
    clients.go_on().await;
    cluster.restart(leader).await;
    let (done, failures) = clients.finish().await;
    println!("{done} operations, {led} leaders among the three restarted in turn");
    assert!(failures.is_empty(), "of {done} operations {} failed: {failures:#?}", failures.len());
    assert!(done >= 7 * BETWEEN);
}

/// The level that a member sees in its cluster; nothing from a build that tells none.
async fn cluster_level(cluster: &Cluster, member: usize) -> Option<u64> {
    let answer = look(cluster.endpoint(member), "/version").await;
    serde_json::from_str::<Value>(&answer.body).ok()?["cluster_level"].as_u64()
}

async fn until_level(cluster: &Cluster, member: usize, level: u64) {
    let begun = Instant::now();
    loop {
        let now = cluster_level(cluster, member).await;
        if now == Some(level) {
            return;
        }
        assert!(begun.elapsed() < LIMIT, "n{} is at level {now:?}, not {level}", member + 1);
        sleep(Duration::from_millis(50)).await;
    }
}

/// Every member has the same values in a keyspace of each kind, and takes writes to it.
fn all_kinds_serve(cluster: &Cluster, round: usize) {
    let mut shell = Shell::of(cluster);
    for member in 0..cluster.size() {
        shell.endpoints = vec![cluster.endpoint(member).to_owned()];
        let before = round * cluster.size() + member;
        for name in ["orders", "accounts", "carts", "carts --serial", "feed --session session"] {
            let key = if name.contains("serial") { "serial" } else { "plain" };
            let found = shell.run(&format!("get {key} --print-value-only --keyspace {name}")).ok();
            assert_eq!(found.trim().parse().unwrap_or(0), before, "{name} at n{}", member + 1);
            shell.run(&format!("put {key} {} --keyspace {name}", before + 1)).ok();
        }
        shell.run("counter add visits --keyspace carts").ok();
        shell.run(&format!("stream append events Seen --expect {before}")).ok();
    }
    // The next round is a new session.
    shell.run("keyspace sync feed").ok();
    let visits = shell.run("counter get visits --keyspace carts").ok();
    assert_eq!(visits.trim(), ((round + 1) * cluster.size()).to_string());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs QUORATE_OLD_BIN, the program of a release"]
async fn a_rolling_upgrade_fails_no_request_and_one_member_may_go_back() {
    let old = PathBuf::from(std::env::var_os("QUORATE_OLD_BIN").expect("QUORATE_OLD_BIN is set"));
    let (new, newest) = (Kind::Quorate.program(), u64::from(quorate_host::LEVEL));
    let timeouts = ["--heartbeat-interval=100", "--election-timeout=2000"];
    let mut cluster = Cluster::start_with(&old, 3, &timeouts).await;
    let oldest = cluster_level(&cluster, 0).await.expect("a release tells its level");
    // The first release has no keyspaces, and the second one has all kinds.
    let (has_keyspaces, mut shell) = (oldest >= 10, Shell::of(&cluster));
    shell.endpoints.truncate(1);
    let kinds = ["orders", "accounts --shards 2", "carts --kind eventual", "feed --kind causal"];
    let create = || kinds.map(|kind| shell.run(&format!("keyspace create {kind}")).ok());
    if has_keyspaces {
        create();
    }
    let (clients, mut rounds) = (Clients::start(&cluster), 0..);
    clients.go_on().await;
    // Member 1 goes back, which works while nothing is written that the release cannot read.
    let steps = [(0, &new), (1, &new), (1, &old), (1, &new), (2, &new)];
    for (member, program) in steps {
        if has_keyspaces {
            all_kinds_serve(&cluster, rounds.next().unwrap());
        } else if member > 0 {
            let refused = shell.run("keyspace create orders").err;
            assert!(refused.contains("not capable"), "{refused}");
        }
        stop_gently(&mut cluster, member).await;
        cluster.set_program(member, program);
        cluster.restart(member).await;
        clients.go_on().await;
        until_level(&cluster, 0, if member == 2 { newest } else { oldest }).await;
    }
    for member in 0..cluster.size() {
        until_level(&cluster, member, newest).await;
    }
    if !has_keyspaces {
        // The release could read everything so far, so a member may still go back.
        for (program, level) in [(&old, oldest), (&new, newest)] {
            stop_gently(&mut cluster, 1).await;
            cluster.set_program(1, program);
            cluster.restart(1).await;
            clients.go_on().await;
            until_level(&cluster, 0, level).await;
        }
        create();
    }
    all_kinds_serve(&cluster, rounds.next().unwrap());
    let (done, failures) = clients.finish().await;
    println!("{done} operations during the upgrade from level {oldest}");
    assert!(failures.is_empty(), "of {done} operations {} failed: {failures:#?}", failures.len());
}
#[tokio::test]
#[ignore = "needs QUORATE_OLD_BIN, the program of a release"]
async fn deletions_of_services_wait_for_space_while_a_member_of_a_release_runs() {
    let old = PathBuf::from(std::env::var_os("QUORATE_OLD_BIN").expect("QUORATE_OLD_BIN is set"));
    let mut cluster = Cluster::start_with(&old, 3, &[]).await;
    Shell::of(&cluster).run("config set A=1").ok();
    cluster.client().await.alarm(AlarmAction::Activate, 1, AlarmType::Nospace).await.unwrap();
    for member in 0..cluster.size() {
        stop_gently(&mut cluster, member).await;
        cluster.set_program(member, &Kind::Quorate.program());
        cluster.restart(member).await;
        let is_last = member + 1 == cluster.size();
        if is_last {
            until_level(&cluster, 0, u64::from(quorate_host::LEVEL)).await;
        }
        let (path, body) = ("/quorate.v1.Config/Delete", r#"{"app": "default"}"#);
        let answer = http::post(cluster.endpoint(0), path, body).await;
        assert_eq!(answer.status, if is_last { 200 } else { 429 }, "{answer:?}");
    }
}
