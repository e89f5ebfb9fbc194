//! A full disk stops the member that has it, and nothing else.
//!
//! The member runs in a mount namespace of its own, where its data directory is a small file system
//! in memory. A *keeper* holds the namespace: a shell that waits for the end of a pipe, so that
//! everything is gone with the test, however it ends. Not every machine allows namespaces, so the
//! stories are ignored unless they are asked for.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crate::faults::story::{NO_SPACE, Story, disarm};
use crate::redis::client::{LISTEN, Redis};
use crate::services::shell::Shell;
use crate::support::*;

/// The size of the member's file system in MiB: more than its log and the space that a member keeps
/// in reserve.
const MEBIBYTES: usize = 300;
/// How long a member may take to notice what happens to its disk.
const LIMIT: Duration = Duration::from_secs(20);

/// A mount namespace in which `directory` lies on a small file system.
struct Keeper {
    shell: Child,
    directory: PathBuf,
}

/// Mounts a file system of `$2` MiB, moves what is in directory `$1` onto it, and puts it there.
const PREPARE: &str = "mkdir -p \"$1.small\" && mount -t tmpfs -o size=\"$2\"m tmpfs \"$1.small\" \
    && cp -a --sparse=\"$3\" \"$1/.\" \"$1.small/\" && mount --bind \"$1.small\" \"$1\" \
    && echo ready && read -r _";

impl Keeper {
    /// Makes the namespace.
    fn start(directory: &Path, mebibytes: usize, sparse: &str) -> Keeper {
        let mut shell = Command::new("unshare")
            .args(["--user", "--map-root-user", "--mount", "sh", "-c", PREPARE, "keeper"])
            .arg(directory)
            .args([&mebibytes.to_string(), sparse])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("run unshare");
        let mut line = String::new();
        let stdout = shell.stdout.take().expect("a pipe");
        BufReader::new(stdout).read_line(&mut line).expect("read from the keeper");
        let keeper = Keeper { shell, directory: directory.to_owned() };
        assert_eq!(line, "ready\n", "this user may not make a mount namespace");
        keeper
    }

    /// The command that runs another one inside.
    fn enter(&self) -> Vec<String> {
        let target = self.shell.id().to_string();
        let words = ["nsenter", "--target", &target, "--user", "--mount", "--preserve-credentials"];
        words.map(str::to_owned).to_vec()
    }

    fn run(&self, script: &str) {
        let words = self.enter();
        let status = Command::new(&words[0])
            .args(&words[1..])
            .args(["sh", "-c", script, "inside"])
            .arg(&self.directory)
            .status()
            .expect("run nsenter");
        assert!(status.success(), "{script}: {status}");
    }

    /// Uses up all space but this many KiB.
    fn fill(&self, left: usize) {
        // dd ends with an error when nothing is left, which is what it is for.
        let dd = "dd if=/dev/zero of=\"$1/filler\" bs=4k oflag=append conv=notrunc 2>/dev/null";
        self.run(&format!("{dd}; test -s \"$1/filler\""));
        self.run(&format!("truncate -s -{left}K \"$1/filler\""));
    }

    fn free(&self) {
        self.run("rm \"$1/filler\"");
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        let _ = self.shell.kill();
        let _ = self.shell.wait();
    }
}

/// A member with data on a file system of its own, well and serving. `sparse` says how its log is
/// copied there: `never` keeps the room prepared for it.
async fn on_small_disk(sparse: &str, flags: &[&str]) -> (Story, Keeper) {
    // The size of the disk is chosen for segments of the default size.
    let mut story = Story::begin_with(&[flags, &["--log-segment-bytes=67108864"]].concat()).await;
    let keeper = Keeper::start(&story.directory(), MEBIBYTES, sparse);
    story.cluster.run_inside(story.victim, &keeper.enter());
    story.recovers().await;
    (story, keeper)
}

#[tokio::test]
#[ignore = "needs the right to make a mount namespace"]
async fn space_that_becomes_short_raises_the_alarm() {
    let (mut story, keeper) = on_small_disk("always", &[]).await;
    keeper.fill(50 << 10);
    let client = story.cluster.client_of(story.others().next().unwrap()).await;
    eventually("the alarm is on", LIMIT, async || {
        client.put(put("short", "v")).await.is_err_and(|status| status.message() == NO_SPACE)
    })
    .await;
    // The others may know of the alarm before the member that raised it has heard that they do.
    eventually("its log says why", LIMIT, async || {
        story.cluster.log(story.victim).contains("the NOSPACE alarm is on; free some space")
    })
    .await;
    // Nothing is lost, everybody reads, and what gives space back is allowed.
    for member in 0..story.cluster.size() {
        story.has_everything(member).await;
    }
    client.delete(delete("short")).await.unwrap();
    client.compact(client.revision().await, true).await.unwrap();
    keeper.free();
    // The alarm stays until an operator clears it; then it stays off.
    refused(client.put(put("short", "v")).await, Code::ResourceExhausted, NO_SPACE);
    disarm(&client).await;
    client.write("short", "v").await;
    story.others_serve().await;
}

#[tokio::test]
#[ignore = "needs the right to make a mount namespace"]
async fn no_kind_of_keyspace_takes_data_for_a_full_disk_at_any_member() {
    let (story, keeper) = on_small_disk("always", &[LISTEN, "--redis-db=0=carts"]).await;
    let mut shell = Shell::of(&story.cluster);
    let kinds = ["orders", "accounts --shards 2", "carts --kind eventual", "feed --kind causal"];
    for kind in kinds {
        shell.run(&format!("keyspace create {kind}")).ok();
    }
    let keys = ["orders a", "accounts a", "carts a", "carts --serial b", "feed a"];
    let put = |shell: &Shell, key: &str| shell.run(&format!("put --keyspace {key} v"));
    keys.iter().for_each(|key| drop(put(&shell, key).ok()));
    keeper.fill(50 << 10);
    for member in story.others().chain([story.victim]) {
        shell.endpoints = vec![story.cluster.endpoint(member).to_owned()];
        for key in keys {
            let is_refused = async || put(&shell, key).err.contains("database space exceeded");
            eventually(key, LIMIT, is_refused).await;
        }
        let reply = Redis::connect(&story.cluster, member).ask("INCR visits");
        assert!(reply.contains("is nearly full"), "{reply}");
    }
    // Deletes are the way out.
    keys.iter().for_each(|key| drop(shell.run(&format!("del --keyspace {key}")).ok()));
    keeper.free();
    for key in keys {
        shell.run("alarm disarm").ok();
        eventually(key, LIMIT, async || put(&shell, key).code == Some(0)).await;
    }
}

#[tokio::test]
#[ignore = "needs the right to make a mount namespace"]
async fn no_keyspace_is_copied_to_a_full_disk() {
    let (mut story, keeper) = on_small_disk("never", &[]).await;
    let (shell, name) = (Shell::of(&story.cluster), format!("n{}", story.victim + 1));
    let victim = story.cluster.endpoint(story.victim).to_owned();
    let other = story.cluster.endpoint(story.others().next().unwrap()).to_owned();
    let kinds = ["strong", "eventual", "causal"];
    shell.run(&format!("member place {name} --weight 0")).ok();
    // The keyspaces are larger than the free space, and do not compress.
    let mut dice = quorate_base::Dice::new(1);
    for kind in kinds {
        shell.run(&format!("keyspace create {kind} --kind {kind} --replicas 2")).ok();
        for key in 0..42 {
            let value: String =
                (0..1_200_000).map(|_| (b'A' + dice.below(26) as u8) as char).collect();
            let body = format!(r#"{{"key": "a{key:03}", "value": "{value}"}}"#);
            let answer =
                http::post(&other, &format!("/quorate.v1.Data/Put?keyspace={kind}"), &body).await;
            assert_eq!(answer.status, 200, "{answer:?}");
        }
    }
    let keeps = |kind: &str| {
        let described = shell.run(&format!("keyspace describe {kind}")).ok();
        described.lines().any(|line| line.starts_with("kept by") && line.contains(&name))
    };
    let is_refused =
        async || http::post(&victim, "/v3/kv/put", r#"{"key": "aw=="}"#).await.status == 429;

    // A move does not begin while the disk is full.
    keeper.fill(20 << 10);
    eventually("the disk counts as full", LIMIT, is_refused).await;
    shell.run(&format!("member place {name} --weight 1")).ok();
    for kind in kinds {
        shell.run(&format!("keyspace alter {kind} --replicas 3")).ok();
        assert!(!keeps(kind), "{kind}");
    }

    // With a little space the moves begin, and pause when the disk is nearly full again.
    keeper.free();
    keeper.fill(100 << 10);
    shell.run("alarm disarm").ok();
    eventually("the copies have filled the disk", LIMIT, is_refused).await;
    // A whole copy would arrive within this time.
    tokio::time::sleep(Duration::from_secs(5)).await;
    keeper.run("free=$(df -m --output=avail \"$1\" | tail -1); test $free -gt 16");
    keeper.run("mount -o remount,size=1g \"$1.small\"");
    for kind in kinds {
        let has_moved = async || {
            let described = shell.run(&format!("keyspace describe {kind} -w json")).ok();
            keeps(kind) && !described.contains("\"moves\":true")
        };
        eventually(kind, 6 * LIMIT, has_moved).await;
    }
    assert!(story.cluster.ended(story.victim).is_none());
}

/// The disk becomes full at once, while the cluster works: the member stops and says so, the others
/// go on, and with space it comes back and has everything.
async fn full_at_once(sparse: &str, left: usize, padding: usize) {
    let (mut story, keeper) = on_small_disk(sparse, &[]).await;
    // A member whose disk fills up gives back what it only had prepared: that goes too.
    for turn in 0..400 {
        if turn % 10 == 0 {
            keeper.fill(left);
        }
        story.write(padding).await;
        if story.cluster.ended(story.victim).is_some() {
            break;
        }
    }
    story.ends_saying(&["disk is full", "free some space and start again"]).await;
    story.others_serve().await;
    keeper.free();
    story.recovers().await;
}

#[tokio::test]
#[ignore = "needs the right to make a mount namespace"]
async fn space_for_the_log_is_gone() {
    // The copy of the log is sparse: its next block is not there yet.
    full_at_once("always", 0, 2000).await;
}

#[tokio::test]
#[ignore = "needs the right to make a mount namespace"]
async fn space_for_the_state_is_gone() {
    // The log has all the room that it needs; what is missing is space for the first table.
    full_at_once("never", 256, 100_000).await;
}
