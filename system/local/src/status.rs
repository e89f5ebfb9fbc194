//! The state of a local cluster, as its members report it to any client.
//!
//! `cluster.json` has the addresses of the members and the links that are cut. Everything else comes from the public API:
//! a linearizable read, which succeeds only with a quorum, and then the status of each member. A member that does not
//! answer is either down, if nothing listens on its port, or paused or overloaded.

use std::time::Duration;

use quorate_client::etcd::etcdserverpb::{StatusRequest, StatusResponse};
use quorate_client::{Client, Credentials, Error, Options};
use serde::Serialize;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::directory::{ClusterFile, MemberEntry};
use crate::page;
use crate::supervisor::disk_fault;

/// The time limit for a member's answer.
const ANSWER_LIMIT: Duration = Duration::from_secs(1);
/// The time limit for a login and the answer after it.
const LOGIN_LIMIT: Duration = Duration::from_secs(5);
/// The error of a member with access control for a request without a login.
pub const NO_LOGIN: &str = "etcdserver: user name is empty";

/// The state of a cluster.
#[derive(Serialize, Debug)]
pub struct Report {
    /// The cluster's id in hexadecimal digits, once it is known.
    pub cluster_id: Option<String>,
    /// Every member answers and knows a leader, and a quorum serves.
    pub healthy: bool,
    /// A linearizable read was answered.
    pub quorum: bool,
    /// The name of the leader, if the members that answer know one.
    pub leader: Option<String>,
    /// The members, in the order of `cluster.json`.
    pub members: Vec<Member>,
    /// The links that lose every packet, as `n1->n2`.
    pub cuts: Vec<String>,
    /// Each problem with the command that solves it, one line each.
    pub advice: Vec<String>,
}

/// The state of a member.
#[derive(Serialize, Debug)]
pub struct Member {
    /// `n1`, `n2`, …
    pub name: String,
    /// The URL for clients.
    pub client_url: String,
    /// `ok`, or why the member did not answer.
    pub state: String,
    /// The member's own report; `None` if it did not answer, or only to a login.
    #[serde(flatten)]
    pub told: Option<Told>,
    /// Whether the member answered.
    #[serde(skip)]
    pub answers: bool,
    /// Whether the member knows a leader.
    #[serde(skip)]
    pub has_leader: bool,
}

/// The answer of a member.
#[derive(Clone, Debug)]
enum Asked {
    Status(Box<StatusResponse>),
    /// The member refused to send its status. Its health pages say whether it has a leader.
    Refused {
        has_leader: bool,
        why: String,
    },
}

/// A member's report on itself.
#[derive(Serialize, Debug)]
pub struct Told {
    /// The member's id in hexadecimal digits.
    pub id: String,
    /// `leader`, `follower`, `learner` or `no leader`.
    pub role: &'static str,
    /// The term of Raft.
    pub term: u64,
    /// The index of the last log entry.
    pub log_index: u64,
    /// The index of the last applied log entry.
    pub applied_index: u64,
    /// The number of log entries that another member has and this one lacks.
    pub lag: u64,
    /// The revision of the store.
    pub revision: i64,
    /// The size of all files, including the reserve of the log.
    pub db_size_bytes: i64,
    /// The size of the keys and values that a read can still see.
    pub db_size_in_use_bytes: i64,
    /// The errors that the member reports.
    pub errors: Vec<String>,
    /// The id of the leader that the member knows, or 0.
    #[serde(skip)]
    pub leader: u64,
    /// The member's id.
    #[serde(skip)]
    pub member: u64,
}

/// Asks all members for their state, all at once. The linearizable read comes first, so that an election in progress has
/// ended when the members report their leader.
pub async fn examine(cluster: &ClusterFile, credentials: Option<Credentials>) -> Report {
    let quorum = has_quorum(cluster).await;
    let mut looks = JoinSet::new();
    for (index, member) in cluster.members.iter().cloned().enumerate() {
        let credentials = credentials.clone();
        looks.spawn(async move { (index, look(&member, credentials).await) });
    }
    let mut answers = looks.join_all().await;
    answers.sort_by_key(|(index, _)| *index);
    let answers = answers.into_iter().map(|(_, answer)| answer).collect::<Vec<_>>();
    let mut report = report(cluster, answers, quorum);
    let disks =
        cluster.members.iter().filter_map(|member| Some((&member.name, disk_fault(member)?)));
    report.advice.extend(disks.map(|(name, fault)| disk_advice(name, &fault)));
    report
}

/// The advice for a disk fault that `quorate node disk` has set. Without writes, no member would notice the fault.
fn disk_advice(name: &str, fault: &str) -> String {
    let how = match fault {
        "hang" => "hangs".to_owned(),
        millis => format!("takes {millis} ms longer for every sync"),
    };
    format!("The disk of {name} {how}; to end that: quorate node disk {name} ok")
}

/// The answer of one member, or why there is none.
async fn look(member: &MemberEntry, credentials: Option<Credentials>) -> Result<Asked, String> {
    let address = member.client_url.trim_start_matches("http://");
    match timeout(ANSWER_LIMIT, TcpStream::connect(address)).await {
        Ok(Ok(_)) => {}
        Ok(Err(_)) => return Err("does not run: nobody listens on its port".to_owned()),
        Err(_) => return Err("no answer in 1 s: its port does not accept".to_owned()),
    }
    // A login takes longer: it needs a quorum, and the member hashes the password.
    let limit = if credentials.is_some() { LOGIN_LIMIT } else { ANSWER_LIMIT };
    let options = Options {
        endpoints: vec![member.client_url.clone()],
        request_timeout: Some(limit),
        credentials,
        ..Options::default()
    };
    let client = Client::new(options).map_err(|error| error.to_string())?;
    match client.status(StatusRequest {}).await {
        Ok(status) => Ok(Asked::Status(Box::new(status))),
        Err(Error::Server { message: why, .. }) => {
            Ok(Asked::Refused { has_leader: serves_reads(&member.client_url).await, why })
        }
        Err(Error::Timeout { .. } | Error::NotConnected { .. }) => {
            Err(format!("no answer in {} s: paused or overloaded", limit.as_secs()))
        }
        Err(error) => Err(error.to_string()),
    }
}

/// Whether some member can serve a linearizable read.
async fn has_quorum(cluster: &ClusterFile) -> bool {
    let mut reads = JoinSet::new();
    for member in &cluster.members {
        let url = member.client_url.clone();
        reads.spawn(async move { serves_reads(&url).await });
    }
    while let Some(read) = reads.join_next().await {
        if read.unwrap_or(false) {
            return true;
        }
    }
    false
}

/// Whether a member can serve a linearizable read, which takes a leader and a quorum. This health page needs no login.
async fn serves_reads(url: &str) -> bool {
    let page = page::read(url, "/readyz/linearizable_read");
    matches!(timeout(ANSWER_LIMIT, page).await, Ok(Ok((200, _))))
}

/// Combines the answers of the members. `quorum` says whether a linearizable read succeeded.
fn report(cluster: &ClusterFile, answers: Vec<Result<Asked, String>>, quorum: bool) -> Report {
    let index = |answer: &Asked| match answer {
        Asked::Status(status) => status.raft_index,
        Asked::Refused { .. } => 0,
    };
    let furthest = answers.iter().flatten().map(index).max().unwrap_or(0);
    let needs_login = answers.iter().any(|answer| matches!(answer, Ok(Asked::Refused { .. })));
    let member = |(entry, answer): (&MemberEntry, Result<Asked, String>)| {
        let answers = answer.is_ok();
        let (state, told, has_leader) = match answer {
            Ok(Asked::Status(status)) => {
                ("ok".to_owned(), Some(told(&status, furthest)), status.leader != 0)
            }
            Ok(Asked::Refused { has_leader, why }) if why == NO_LOGIN => {
                ("ok".to_owned(), None, has_leader)
            }
            Ok(Asked::Refused { has_leader, why }) => (why, None, has_leader),
            Err(reason) => (reason, None, false),
        };
        let (name, client_url) = (entry.name.clone(), entry.client_url.clone());
        Member { name, client_url, state, told, answers, has_leader }
    };
    let members = cluster.members.iter().zip(answers).map(member).collect::<Vec<_>>();
    // A deposed leader that is cut off still reports itself as the leader. The member with the latest term is right.
    let newest =
        members.iter().filter_map(|member| member.told.as_ref()).max_by_key(|told| told.term);
    let leader = newest.map(|told| told.leader).filter(|leader| *leader != 0);
    let is_leader =
        |member: &&Member| member.told.as_ref().is_some_and(|told| Some(told.member) == leader);
    let leader = members.iter().find(is_leader).map(|member| member.name.clone());
    let is_led = leader.is_some() || needs_login;
    let healthy = quorum && is_led && members.iter().all(|member| member.has_leader);
    let mut report = Report {
        cluster_id: cluster.cluster_id.clone(),
        healthy,
        quorum,
        leader,
        members,
        cuts: cluster.cuts.clone(),
        advice: vec![],
    };
    report.advice = advice(&report);
    if needs_login {
        report.advice.push(
            "Access control is on: to see roles, terms, logs and sizes, log in with --user NAME:PASSWORD.".to_owned(),
        );
    }
    report
}

fn told(status: &StatusResponse, furthest: u64) -> Told {
    let header = status.header.unwrap_or_default();
    let role = match () {
        () if status.is_learner => "learner",
        () if status.leader == 0 => "no leader",
        () if status.leader == header.member_id => "leader",
        () => "follower",
    };
    Told {
        id: format!("{:x}", header.member_id),
        role,
        term: status.raft_term,
        log_index: status.raft_index,
        applied_index: status.raft_applied_index,
        lag: furthest.saturating_sub(status.raft_index),
        revision: header.revision,
        db_size_bytes: status.db_size,
        db_size_in_use_bytes: status.db_size_in_use,
        errors: status.errors.clone(),
        leader: status.leader,
        member: header.member_id,
    }
}

/// Each problem with the command that solves it.
fn advice(report: &Report) -> Vec<String> {
    let total = report.members.len();
    let missing = report.members.iter().filter(|member| !member.answers).collect::<Vec<_>>();
    let names = missing.iter().map(|member| member.name.as_str()).collect::<Vec<_>>().join(", ");
    let mut lines = Vec::new();
    let (needed, there) = (total / 2 + 1, total - missing.len());
    if !report.quorum {
        lines.push(if there < needed {
            format!("The quorum is lost: {there} of {total} members answer, {needed} are needed; missing: {names}.")
        } else {
            format!(
                "No quorum: {there} of {total} members answer, but no linearizable read succeeded within a second; an \
                 election may be under way."
            )
        });
    }
    if !report.cuts.is_empty() {
        lines.push(format!(
            "Links are cut: {}; to heal them: quorate node heal",
            report.cuts.join(" ")
        ));
    }
    let strangers = report.members.iter().filter(|member| member.answers && !member.has_leader);
    lines.extend(strangers.map(|member| format!("{} knows no leader.", member.name)));
    for member in missing {
        let name = &member.name;
        lines.push(if member.state.starts_with("does not run") {
            format!("{name} does not run: quorate node restart {name}")
        } else {
            format!(
                "{name} does not answer: quorate node resume {name}, or quorate node restart {name}"
            )
        });
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_client::etcd::etcdserverpb::ResponseHeader;
    use std::path::Path;

    fn answer(member: u64, leader: u64, index: u64) -> Result<Asked, String> {
        let header = ResponseHeader { member_id: member, revision: 7, ..Default::default() };
        let status = StatusResponse {
            header: Some(header),
            leader,
            raft_term: 2,
            raft_index: index,
            raft_applied_index: index,
            db_size: 20480,
            db_size_in_use: 30,
            ..Default::default()
        };
        Ok(Asked::Status(Box::new(status)))
    }

    fn made(answers: Vec<Result<Asked, String>>, quorum: bool) -> Report {
        report(&ClusterFile::new(Path::new("/d"), 3, 2379), answers, quorum)
    }

    #[test]
    fn a_whole_cluster_is_well() {
        let report = made(vec![answer(1, 2, 9), answer(2, 2, 10), answer(3, 2, 10)], true);
        assert!(report.healthy);
        assert_eq!(report.leader.as_deref(), Some("n2"));
        let told = report.members[0].told.as_ref().unwrap();
        assert_eq!((told.role, told.term, told.log_index, told.lag), ("follower", 2, 9, 1));
        assert_eq!(report.members[1].told.as_ref().unwrap().role, "leader");
    }

    #[test]
    fn a_lost_quorum_says_who_is_missing_and_what_helps() {
        let gone = || Err("does not run: nobody listens on its port".to_owned());
        let paused = || Err("no answer in 1 s: paused or overloaded".to_owned());
        let report = made(vec![gone(), answer(2, 0, 10), paused()], false);
        assert!(!report.healthy && !report.quorum);
        assert_eq!(report.leader, None);
        assert_eq!(
            report.advice,
            [
                "The quorum is lost: 1 of 3 members answer, 2 are needed; missing: n1, n3.",
                "n2 knows no leader.",
                "n1 does not run: quorate node restart n1",
                "n3 does not answer: quorate node resume n3, or quorate node restart n3",
            ]
        );
        let stranger = made(vec![answer(1, 0, 10), answer(2, 2, 10), answer(3, 2, 10)], true);
        assert!(!stranger.healthy && stranger.leader.as_deref() == Some("n2"));
        assert_eq!(stranger.advice, ["n1 knows no leader."]);
        let one_down = made(vec![gone(), answer(2, 2, 10), answer(3, 2, 10)], true);
        assert!(!one_down.healthy && one_down.quorum);
        assert_eq!(one_down.advice, ["n1 does not run: quorate node restart n1"]);
    }

    #[test]
    fn a_cluster_that_wants_a_login_is_well_and_says_so() {
        let refused = |has_leader| Ok(Asked::Refused { has_leader, why: NO_LOGIN.to_owned() });
        let report = made(vec![refused(true), refused(true), refused(true)], true);
        assert!(report.healthy && report.leader.is_none());
        assert_eq!(report.members[0].state, "ok");
        assert!(report.advice[0].contains("log in with --user"), "{:?}", report.advice);
        let stranger = made(vec![refused(true), refused(false), refused(true)], true);
        assert!(!stranger.healthy);
        assert_eq!(stranger.advice[0], "n2 knows no leader.");
        let gone = || Err("does not run: nobody listens on its port".to_owned());
        let lost = made(vec![refused(false), gone(), gone()], false);
        assert!(
            lost.advice[0].starts_with("The quorum is lost: 1 of 3 members answer"),
            "{lost:?}"
        );
    }

    #[test]
    fn json_has_what_the_table_has() {
        let report = made(vec![answer(1, 1, 9), Err("gone".to_owned()), answer(3, 1, 9)], true);
        let tree = serde_json::to_value(&report).unwrap();
        assert_eq!(tree["leader"], "n1");
        assert_eq!(tree["members"][0]["role"], "leader");
        assert_eq!(tree["members"][0]["log_index"], 9);
        assert_eq!(tree["members"][1]["state"], "gone");
        assert!(tree["members"][1].get("role").is_none());
    }
}
