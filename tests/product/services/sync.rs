//! Semaphores, barriers and latches on real processes: through the Rust client while the leader dies, and on the command line.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use quorate_client::Client;
use quorate_client::sync::SyncError;
use rustix::process::Signal;
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::shell::Shell;
use crate::commands::common::until;
use crate::support::Cluster;

/// Long enough that no lease ends on a busy machine.
const TTL: Duration = Duration::from_secs(60);
const WORKERS: u64 = 4;
const ROUNDS: u64 = 6;

/// For each permit: the newest token, and whether a worker holds the permit.
type Holders = Arc<Mutex<BTreeMap<u64, (i64, bool)>>>;

/// In each round, holds a permit, counts the latch down twice with one id, and meets the other workers.
async fn work(client: Client, id: u64, holders: Holders, arrivals: watch::Sender<u64>) {
    let (semaphore, latch) = (client.semaphore("s", 2).with_ttl(TTL), client.latch("l"));
    for round in 1..=ROUNDS {
        let permit = semaphore.acquire().await.unwrap();
        let (index, token) = (permit.index(), permit.fence().token);
        let before = holders.lock().unwrap().insert(index, (token, true));
        assert!(index < 2 && before.is_none_or(|(older, is_held)| older < token && !is_held));
        for _ in 0..2 {
            latch.count_down(&format!("{id}-{round}")).await.unwrap();
        }
        holders.lock().unwrap().insert(index, (token, false));
        permit.release().await.unwrap();
        arrivals.send_modify(|count| *count += 1);
        assert_eq!(client.barrier("b", WORKERS).with_ttl(TTL).wait().await.unwrap(), round);
        assert!(*arrivals.borrow() >= round * WORKERS, "a worker passed the barrier early");
    }
}

#[tokio::test]
async fn all_three_keep_their_promises_while_the_leader_dies() {
    let mut cluster = Cluster::three(&[]).await;
    let client = Client::with_endpoints(Shell::of(&cluster).endpoints).unwrap();
    let latch = client.latch("l");
    latch.create(WORKERS * ROUNDS + 1).await.unwrap();
    let waiter = tokio::spawn({
        let latch = latch.clone();
        async move { latch.wait().await }
    });
    let (holders, (arrivals, mut arrived)) = (Holders::default(), watch::channel(0));
    let leader = cluster.leader().await;
    let workers =
        (0..WORKERS).map(|id| work(client.clone(), id, holders.clone(), arrivals.clone()));
    let workers: JoinSet<()> = workers.collect();
    let story = async {
        // At this count, some workers wait at the barrier and others hold permits.
        arrived.wait_for(|count| *count >= WORKERS + 2).await.unwrap();
        cluster.kill(leader);
        workers.join_all().await;
        assert_eq!(latch.status().await.unwrap().remaining, 1);
        assert!(!waiter.is_finished());
        latch.count_down("last").await.unwrap();
        waiter.await.unwrap().unwrap();
        cancelled_waits_leave_nothing(&client).await;
    };
    tokio::time::timeout(Duration::from_secs(180), story).await.expect("nobody waits for ever");
}

async fn cancelled_waits_leave_nothing(client: &Client) {
    // The leases outlast the test, so only a release can free the permit.
    let semaphore = client.semaphore("one", 1).with_ttl(TTL * 10);
    let held = semaphore.acquire().await.unwrap();
    assert!(matches!(semaphore.acquire_until(async {}).await, Err(SyncError::Cancelled)));
    drop(held);
    semaphore.acquire().await.unwrap().release().await.unwrap();

    // A party that withdraws races with the arrival that would complete the generation: both pass, or neither does.
    let barrier = client.barrier("pair", 2).with_ttl(TTL);
    for patience in 0..10 {
        let wait = |ms| barrier.wait_until(tokio::time::sleep(Duration::from_millis(ms)));
        match tokio::join!(wait(0), wait(patience * 5)) {
            (Ok(one), Ok(other)) => assert_eq!(one, other),
            (Err(SyncError::Cancelled), Err(SyncError::Cancelled)) => {}
            different => panic!("{different:?}"),
        }
    }
}

/// Waits until a prefix has this number of keys.
#[track_caller]
fn until_keys(shell: &Shell, prefix: &str, count: usize) {
    until(&format!("{prefix} has {count} keys"), || {
        let keys = shell.run(&format!("get {prefix} --prefix --keys-only")).ok();
        (keys.split_whitespace().count() == count).then_some(())
    });
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn a_semaphore_is_fair_and_fences_its_holders() {
    let cluster = Cluster::single(&[]).await;
    let (shell, queue) = (Shell::of(&cluster), "/quorate/semaphore/s/queue/");
    shell.run("lock guard slot/ --by /quorate/semaphore/s/0").ok();
    let mut holder = shell.start("holder", "semaphore s --limit 1 --ttl 60");
    let fence = shell.until_has("holder", "\n").split_whitespace().last().unwrap().to_owned();
    shell.run(&format!("put slot/k v --fence {fence}")).ok();
    assert!(shell.run("semaphore s --limit 2").failed(1).contains("the limit 1, not 2"));
    assert!(shell.run("semaphore s --limit 0").failed(1).contains("must be 1 to 1000"));
    shell.run("semaphore s --limit 1 --timeout 0 -- true").failed(124);

    shell.write("job", "$Q put slot/k $1 && echo $1 $QUORATE_PERMIT >> order; exit $1");
    let mut waiters = Vec::new();
    for number in 1..=4 {
        waiters.push(
            shell.start("waiters", &format!("semaphore s --limit 1 --ttl 60 -- sh job {number}")),
        );
        until_keys(&shell, queue, 1 + number);
    }
    waiters[1].signal(Signal::INT);
    until_keys(&shell, queue, 4);
    // The holder loses its lease, as it would during a long pause.
    let keys = shell.run("get /quorate/semaphore/s/0/ --prefix --keys-only").ok();
    shell.run(&format!("lease revoke {}", keys.trim().rsplit('/').next().unwrap())).ok();
    let codes: Vec<_> = waiters.iter_mut().map(|waiter| waiter.code().unwrap()).collect();
    assert_eq!((codes, shell.read("order").as_str()), (vec![1, 1, 3, 4], "1 0\n3 0\n4 0\n"));
    assert!(shell.run(&format!("put slot/k late --fence {fence}")).failed(1).contains("fenced"));
    holder.signal(Signal::TERM);
    holder.code();

    // SIGTERM ends the program and frees the permit at once, long before the lease would end.
    shell.write("long", "trap 'echo ended > long.log; exit 5' TERM; echo begun > long.log; for i in $(seq 900); do sleep 0.1; done");
    for (line, log, text) in [("", "plain.log", "permit 0"), ("-- sh long", "long.log", "begun")] {
        let mut holder =
            shell.start("plain.log", &format!("semaphore s --limit 1 --ttl 600 {line}"));
        shell.until_has(log, text);
        holder.signal(Signal::TERM);
        assert_eq!(holder.code(), Some(if line.is_empty() { 0 } else { 5 }));
        until_keys(&shell, "/quorate/semaphore/", 0);
    }

    // An unused semaphore takes a new limit. A paused holder loses its permit, and learns of the loss.
    let mut paused = shell.start("paused", "semaphore s --limit 2 --ttl 3");
    shell.until_has("paused", "permit 0");
    paused.signal(Signal::STOP);
    until_keys(&shell, "/quorate/semaphore/", 0);
    paused.signal(Signal::CONT);
    assert_eq!(paused.code(), Some(1));
    shell.until_has("paused", "the permit was lost");
}

#[tokio::test]
async fn barriers_and_latches_count_each_party_once() {
    let cluster = Cluster::single(&[]).await;
    let (shell, parties) = (Shell::of(&cluster), "/quorate/barrier/b/party/");
    let dead = shell.start("dead", "barrier b --parties 2 --ttl 3");
    until_keys(&shell, parties, 1);
    drop(dead);
    until_keys(&shell, parties, 0);
    shell.run("barrier b --parties 2 --timeout 0").failed(124);

    let killed = shell.start("killed", "barrier b --parties 2 --id x --ttl 600");
    until_keys(&shell, parties, 1);
    assert!(shell.run("barrier b --parties 3").failed(1).contains("parties 2, not 3"));
    drop(killed);
    // The restarted party replaces its earlier arrival, and does not complete the generation with it.
    shell.run("barrier b --parties 2 --id x --timeout 0").failed(124);
    for generation in ["generation 1\n", "generation 2\n"] {
        let mut first = shell.start("first", "barrier b --parties 2 --ttl 60");
        assert_eq!(shell.run("barrier b --parties 2 --ttl 60").ok(), generation);
        assert_eq!(first.code(), Some(0));
        assert!(shell.read("first").ends_with(generation));
    }

    assert!(shell.run("latch wait l").failed(1).contains("does not exist"));
    shell.run("latch create l 2").ok();
    assert!(shell.run("latch create l 3").failed(1).contains("the count 2, not 3"));
    let mut waiter = shell.start("waiter", "latch wait l");
    for _ in 0..2 {
        assert_eq!(shell.run("latch count-down l --id a").ok(), "1 of 2 remaining\n");
    }
    shell.run("latch wait l --timeout 10ms").failed(124);
    assert!(waiter.is_running());
    assert_eq!(shell.run("latch count-down l").ok(), "open\n");
    assert_eq!(waiter.code(), Some(0));
    shell.run("latch delete l").ok();
    assert_eq!(shell.run("latch create l 2").ok(), "2 of 2 remaining\n");
}
