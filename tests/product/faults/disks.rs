//! What can happen to a data directory, and what its member says.

use std::fs;
use std::process::{Command, Stdio};

use crate::faults::story::{Story, copy, newest_segment, written_bytes};
use crate::support::*;

/// A member goes by its directory, as in etcd. So it goes on in the cluster that the directory belongs to, says what is odd,
/// and the cluster that its flags name does not hear it.
#[tokio::test]
async fn disk_of_another_cluster_stays_with_that_cluster() {
    let mut story = Story::begin().await;
    let mut stranger = Cluster::three(&[]).await;
    stranger.client().await.write("stranger", "data").await;
    stranger.kill(story.victim);
    fs::remove_dir_all(story.directory()).unwrap();
    copy(&stranger.data_dir(story.victim), &story.directory());
    story.start();
    story.cluster.until_ready().await.unwrap();
    let log = story.cluster.log(story.victim);
    assert!(log.contains("is ignored: it only founds a cluster"), "{log}");
    let there = story.cluster.client_of(story.victim).await;
    assert_eq!(there.read("stranger").await.unwrap().value.as_ref(), b"data");
    story.others_serve().await;
    assert!(there.read("k0").await.is_none(), "two clusters have become one");
}

#[tokio::test]
async fn disk_copied_makes_no_second_voter() {
    let mut story = Story::begin().await;
    let copied = story.directory().with_extension("copy");
    copy(&story.directory(), &copied);
    story.recovers().await;
    // A machine was cloned while it was off, and the clone got addresses of its own.
    let mut args = story.cluster.arguments(story.victim).clone();
    let ports = ports::free_ports(2);
    let url = |port: u16| format!("http://127.0.0.1:{port}");
    for (flag, value) in [
        ("--data-dir", copied.display().to_string()),
        ("--listen-client-urls", url(ports[0])),
        ("--listen-peer-urls", url(ports[1])),
        ("--initial-advertise-peer-urls", url(ports[1])),
    ] {
        let at = args.iter().position(|arg| arg == flag).unwrap();
        args[at + 1] = value;
    }
    let (log, directory) = (copied.with_file_name("clone.log"), story.directory());
    let _clone = process::Process::spawn(&Kind::Quorate.program(), &args, &log, &directory);
    let says = || fs::read_to_string(&log).unwrap();
    let twice = "two processes must never vote as one member";
    let limit = std::time::Duration::from_secs(30);
    eventually("the others refuse the clone", limit, async || says().matches(twice).count() >= 2)
        .await;
    assert!(!says().contains("ready to serve client requests"), "{}", says());
    story.has_everything(story.victim).await;
    story.others_serve().await;
}

#[tokio::test]
async fn disk_of_another_member_is_refused() {
    let mut story = Story::begin().await;
    let own = story.directory().with_extension("own");
    fs::rename(story.directory(), &own).unwrap();
    let other = story.others().next().unwrap();
    copy(&story.cluster.data_dir(other), &story.directory());
    let named = format!("(n{})", other + 1);
    story.refuses_saying(&["/meta belongs to member", &named, "must never share or swap"]).await;
    fs::remove_dir_all(story.directory()).unwrap();
    fs::rename(own, story.directory()).unwrap();
    story.recovers().await;
}

#[tokio::test]
async fn disk_with_a_truncated_log_is_refused() {
    let mut story = Story::begin().await;
    let segment = newest_segment(&story.directory());
    let written = written_bytes(&segment);
    fs::File::options().write(true).open(&segment).unwrap().set_len(written / 2).unwrap();
    story.refuses_saying(&["corruption in ", ".seg", "quorate member replace"]).await;
}

#[tokio::test]
async fn disk_with_a_flipped_byte_in_the_log_is_refused() {
    let mut story = Story::begin().await;
    let segment = newest_segment(&story.directory());
    let mut bytes = fs::read(&segment).unwrap();
    let middle = written_bytes(&segment) as usize / 2;
    // Not a zero, which might be padding that nobody reads.
    let place = (middle..).find(|&i| bytes[i] != 0).unwrap();
    bytes[place] ^= 0x10;
    fs::write(&segment, &bytes).unwrap();
    story.refuses_saying(&["corruption in ", ".seg at offset", "synced once"]).await;
    // The same bytes as before are as good as before.
    bytes[place] ^= 0x10;
    fs::write(&segment, &bytes).unwrap();
    story.recovers().await;
}

#[tokio::test]
async fn disk_without_its_log_is_refused() {
    let mut story = Story::begin().await;
    let log = story.directory().join("log");
    let aside = story.directory().with_extension("aside");
    fs::rename(&log, &aside).unwrap();
    story.refuses_saying(&["the log in ", "is missing although", "put it back"]).await;
    fs::remove_dir_all(&log).unwrap();
    fs::rename(&aside, &log).unwrap();
    story.recovers().await;
}

#[tokio::test]
async fn disk_without_its_label_is_refused() {
    let mut story = Story::begin().await;
    let label = story.directory().join("meta");
    let aside = story.directory().with_extension("meta");
    fs::rename(&label, &aside).unwrap();
    story.refuses_saying(&["/meta is missing", "put the file back"]).await;
    // The refusal has not touched what is there.
    fs::rename(&aside, &label).unwrap();
    story.recovers().await;
}

#[tokio::test]
async fn disk_of_another_format_is_refused() {
    let mut story = Story::begin().await;
    let label = story.directory().join("meta");
    let original = fs::read_to_string(&label).unwrap();
    let (body, _) = original.rsplit_once("crc32c = ").unwrap();
    let body = body.replace("format = 1\n", "format = 2\n");
    let crc = crc32c::crc32c(body.as_bytes());
    fs::write(&label, format!("{body}crc32c = {crc:08x}\n")).unwrap();
    story.refuses_saying(&["data format 2", "reads format 1", "the release that wrote it"]).await;
    fs::write(&label, original).unwrap();
    story.recovers().await;
}

#[tokio::test]
async fn disk_emptied_makes_no_second_voter() {
    let mut story = Story::begin().await;
    let own = story.directory().with_extension("own");
    fs::rename(story.directory(), &own).unwrap();
    let sentence = [
        "already belonged to cluster",
        "its data directory is empty",
        "could vote twice",
        "Put the old data directory back; if it is lost, replace this member: `quorate member replace",
    ];
    // Not at the second try either: the first one has left a directory behind.
    for _ in 0..2 {
        story.refuses_saying(&sentence).await;
    }
    fs::remove_dir_all(story.directory()).unwrap();
    fs::rename(own, story.directory()).unwrap();
    story.recovers().await;
}

#[tokio::test]
async fn disk_in_use_is_refused() {
    let mut story = Story::begin().await;
    story.recovers().await;
    // The same member a second time, at addresses that nobody uses yet.
    let mut args = story.cluster.arguments(story.victim).clone();
    let ports = ports::free_ports(2);
    for (flag, port) in [("--listen-client-urls", ports[0]), ("--listen-peer-urls", ports[1])] {
        let at = args.iter().position(|arg| arg == flag).unwrap();
        args[at + 1] = format!("http://127.0.0.1:{port}");
    }
    let mut second = Command::new(Kind::Quorate.program());
    let output = second.args(&args).stdin(Stdio::null()).output().unwrap();
    let words = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{words}");
    let holder = story.cluster.process_id(story.victim);
    let sentence = format!("is in use by process {holder}: stop that process, or start with");
    assert!(words.lines().any(|line| line.contains(&sentence)), "{words}");
    // The first one has noticed nothing.
    story.has_everything(story.victim).await;
}
