//! The service `quorate.v1.Laboratory`, whose calls run in a child process of the member.

use quorate_client::native::laboratory_client::LaboratoryClient;
use quorate_client::native::laboratory_play_request::Subject;
use quorate_client::native::laboratory_result::Verdict;
use quorate_client::native::{LaboratoryCheckRequest, LaboratoryPlayRequest};
use rustix::process::{Pid, Signal, kill_process};
use std::process::Stdio;
use std::time::Duration;
use tonic::Code;

use crate::support::{Cluster, eventually};

/// A world that needs more time and memory than the laboratory has.
const ENDLESS: &str = "server/9/1 keep= chaos=3600000ms clients=100";

const PATIENCE: Duration = Duration::from_secs(30);

fn recipe(text: &str) -> LaboratoryPlayRequest {
    LaboratoryPlayRequest { subject: Some(Subject::Recipe(text.to_owned())) }
}

/// The process ids of the running children of a process.
fn children(parent: u32) -> Vec<String> {
    let threads = std::fs::read_dir(format!("/proc/{parent}/task")).expect("it runs").flatten();
    let lists = threads.flat_map(|thread| std::fs::read_to_string(thread.path().join("children")));
    lists
        .collect::<String>()
        .split_whitespace()
        .filter(|pid| runs(pid))
        .map(str::to_owned)
        .collect()
}

/// Whether a process runs, and is no zombie.
fn runs(pid: &str) -> bool {
    std::fs::read_to_string(format!("/proc/{pid}/stat")).is_ok_and(|stat| !stat.contains(") Z "))
}

#[tokio::test]
#[cfg_attr(feature = "against-etcd", ignore = "etcd differs")]
async fn bad_input_is_refused_and_a_cancelled_call_kills_its_child() {
    let cluster = Cluster::single(&[]).await;
    let mut laboratory = LaboratoryClient::new(cluster.client().await.channel());
    let long = "1 ".repeat(5000);
    for (text, said) in [
        ("raft/2/1", "3 to 9 members, not 2"),
        ("paxos.story", "paxos.story is no recipe"),
        ("paxos/3/1 sabotage=release-early", "nothing that release-early could break"),
        (&long, "at most 4096 bytes, not 10000"),
    ] {
        let status = laboratory.play(recipe(text)).await.unwrap_err();
        assert_eq!(status.code(), Code::InvalidArgument, "{status}");
        assert!(status.message().contains(said), "{status}");
    }
    let broken = laboratory.play(recipe("raft/3/0 sabotage=release-early")).await.unwrap();
    assert_eq!(broken.get_ref().verdict(), Verdict::Broken);
    assert_eq!(broken.get_ref().property, "committed-on-quorum");

    let part = |bytes: Vec<u8>| LaboratoryCheckRequest {
        history: vec![bytes.into()],
        model: "register".to_owned(),
        ..Default::default()
    };
    let parts = [part(b"\n{\"process\"".to_vec()), part(b": ?}".to_vec())];
    let status = laboratory.check(tokio_stream::iter(parts)).await.unwrap_err();
    assert_eq!(status.code(), Code::InvalidArgument, "{status}");
    assert!(status.message().contains("history:2:13: "), "{status}");
    let parts = vec![part(vec![b' '; 1 << 20]); 17];
    let status = laboratory.check(tokio_stream::iter(parts)).await.unwrap_err();
    assert_eq!(status.code(), Code::ResourceExhausted, "{status}");
    assert!(status.message().contains("larger than 16 MiB"), "{status}");

    // A stopped child cannot end by itself, so this shows that the member kills it.
    let member = cluster.process_id(0);
    eventually("no child runs", PATIENCE, async || children(member).is_empty()).await;
    let call = tokio::spawn(async move { laboratory.play(recipe(ENDLESS)).await });
    let is_started = |pid: &String| {
        std::fs::read_to_string(format!("/proc/{pid}/cmdline"))
            .is_ok_and(|line| line.contains("answer"))
    };
    eventually("a child runs", PATIENCE, async || children(member).iter().any(is_started)).await;
    let child = children(member).remove(0);
    let pid = Pid::from_raw(child.parse().expect("a number")).expect("not 0");
    kill_process(pid, Signal::STOP).expect("it runs");
    call.abort();
    eventually("the child ends", PATIENCE, async || !runs(&child)).await;
}

#[tokio::test]
async fn a_child_ends_when_its_member_is_not_its_parent_any_more() {
    let mut command = tokio::process::Command::new(env!("CARGO_BIN_EXE_quorate"));
    command.args(["sim", "answer", "list", "--parent", "2147483647"]);
    let mut child = command.stdin(Stdio::piped()).kill_on_drop(true).spawn().expect("it starts");
    // With its input open, the child would wait forever.
    let _input = child.stdin.take();
    let status = tokio::time::timeout(PATIENCE, child.wait()).await.expect("it ends").unwrap();
    assert_eq!(status.code(), Some(Code::Cancelled as i32));
}
