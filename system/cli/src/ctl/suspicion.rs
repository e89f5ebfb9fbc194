//! `quorate node suspicion`: asks each endpoint which members it suspects.

use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use quorate_client::native::{
    GossipSuspicionRequest, GossipSuspicionResponse, MemberState, MemberSuspicion,
};
use quorate_client::{Client, Code};
use serde_json::{Value, json};

use super::failure::{ERROR, Failure};
use super::global::Global;
use super::output::Format;
use crate::columns;

/// The default time limit. It is short, because the command is used when members do not answer.
const TIMEOUT: Duration = Duration::from_secs(2);

const HEADING: [&str; 5] = ["OBSERVER", "MEMBER", "STATE", "PHI", "SILENT"];

/// Arguments of `node suspicion`.
#[derive(Debug, Args)]
#[command(
    after_help = "Each endpoint is an observer, and answers without a quorum. A member is alive, unreachable (only the observer does not
hear it), suspected, dead, or unknown (its build has no gossip). Phi says how unlikely its silence is: 3 is once in 1,000
times. The command waits 2s for an endpoint, and fails only if none answers.

Examples:
  quorate node suspicion
  quorate node suspicion --endpoints 10.0.0.1:2379,10.0.0.2:2379 -w json"
)]
pub struct Arguments {
    #[command(flatten)]
    global: Global,
}

/// The answer of an endpoint, or why there is none.
type Suspicions = Result<GossipSuspicionResponse, String>;

/// Runs the command. Without `--endpoints` it asks the local cluster in `data_dir`.
pub fn main(arguments: Arguments, data_dir: &Path) -> ExitCode {
    super::block_on(async { run(&arguments.global.of_local_cluster(data_dir)?).await })
}

async fn run(global: &Global) -> Result<(), Failure> {
    let mut output = global.output()?;
    let client = global.client_with_timeout(global.command_timeout().or(Some(TIMEOUT)))?;
    let mut calls = Vec::new();
    for endpoint in global.endpoints()? {
        calls.push((tokio::spawn(ask(client.only(&endpoint)?)), endpoint));
    }
    let mut answers = Vec::new();
    for (call, endpoint) in calls {
        let answer = call.await.map_err(|error| Failure::new(ERROR, error))?;
        if let Err(why) = &answer {
            eprintln!("No answer from {endpoint}: {why}");
        }
        answers.push((endpoint, answer));
    }
    if answers.iter().all(|(_, answer)| answer.is_err()) {
        return Err(Failure::silent(ERROR));
    }
    let rows = answers.iter().flat_map(|(_, answer)| answer).flat_map(rows);
    match output.format {
        Format::Simple => output.line(columns::table(&HEADING, rows).trim_end()),
        Format::Table => output.table(&HEADING, &rows.collect::<Vec<_>>()),
        Format::Json => {
            let observers: Vec<Value> = answers.iter().map(as_json).collect();
            output.line(json!({ "observers": observers }).to_string());
        }
        Format::Fields | Format::Protobuf => return Err(output.unsupported()),
    }
    output.flush()
}

async fn ask(client: Client) -> Suspicions {
    client.gossip_suspicion(GossipSuspicionRequest {}).await.map_err(|error| match error.code() {
        Some(Code::Unimplemented) => {
            "gossip needs a build of Quorate with feature level 7".to_owned()
        }
        _ => error.to_string(),
    })
}

fn state(member: &MemberSuspicion) -> &'static str {
    match member.state() {
        MemberState::Unspecified => "unknown",
        MemberState::Alive => "alive",
        MemberState::Unreachable => "unreachable",
        MemberState::Suspected => "suspected",
        MemberState::Dead => "dead",
    }
}

fn rows(answer: &GossipSuspicionResponse) -> impl Iterator<Item = Vec<String>> {
    answer.members.iter().map(|member| {
        let name = if member.name.is_empty() {
            format!("{:x}", member.member)
        } else {
            member.name.clone()
        };
        // Phi grows with the square of the silence.
        let phi = if member.phi > 99.0 { ">99".to_owned() } else { format!("{:.1}", member.phi) };
        let silent = format!("{:.1}s", member.silent_ms as f64 / 1000.0);
        let shown =
            |text| if member.state() == MemberState::Unspecified { "-".to_owned() } else { text };
        vec![answer.name.clone(), name, state(member).to_owned(), shown(phi), shown(silent)]
    })
}

fn as_json((endpoint, answer): &(String, Suspicions)) -> Value {
    let member = |member: &MemberSuspicion| {
        json!({
            "id": format!("{:x}", member.member),
            "name": member.name,
            "state": state(member),
            "phi": member.phi,
            "silent_ms": member.silent_ms,
        })
    };
    match answer {
        Ok(answer) => json!({
            "endpoint": endpoint,
            "id": answer.header.as_ref().map(|header| format!("{:x}", header.member_id)),
            "name": answer.name,
            "members": answer.members.iter().map(member).collect::<Vec<_>>(),
        }),
        Err(why) => json!({ "endpoint": endpoint, "error": why }),
    }
}
