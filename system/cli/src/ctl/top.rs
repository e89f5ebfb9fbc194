//! `top`: the overview of the dashboard in a terminal.

use std::collections::BTreeMap;
use std::io::{IsTerminal as _, Write as _};
use std::time::Duration;

use clap::Args;
use prost::Message as _;
use quorate_client::native::{
    LoadSample, MemberReport, MemberState, MonitorAlarm, MonitorAlarmKind as Kind, MonitorReport,
    MonitorWatchRequest, RequestLoad,
};
use quorate_client::{Client, Code};
use quorate_server::transcode;

use super::failure::{ERROR, Failure};
use super::global::Global;
use super::output::{Format, Output};
use super::units::{format_duration, format_size};
use crate::{columns, out};

/// The seconds that a chart shows, one for each character.
const SECONDS: usize = 40;

/// A member that sends no report for this long is replaced by another one.
const PATIENCE: Duration = Duration::from_secs(4);

/// Shows members, load and alarms, and updates them each second
#[derive(Debug, Args)]
#[command(
    after_help = "In a terminal the command runs until Ctrl-C, and turns to another member when one fails. Otherwise it prints one report.
The page /dashboard of every member shows the same in a browser.

Examples:
  quorate top
  quorate top --count 60 -w json        one line of JSON each second, for a minute"
)]
pub struct Arguments {
    /// End after this many reports
    #[arg(short = 'n', long, value_parser = clap::value_parser!(u64).range(1..))]
    count: Option<u64>,
}

pub async fn run(arguments: Arguments, global: &Global) -> Result<(), Failure> {
    let mut output = global.output()?;
    let is_screen = std::io::stdout().is_terminal();
    let count = arguments.count.unwrap_or(if is_screen { u64::MAX } else { 1 });
    let (client, endpoints) = (global.client_with_timeout(None)?, global.endpoints()?);
    let mut screen = Screen { load: BTreeMap::new(), shown: 0, is_screen, endpoints };
    for attempt in 0.. {
        let endpoint = screen.endpoints[attempt % screen.endpoints.len()].clone();
        let Err(why) = screen.follow(&client.only(&endpoint)?, &mut output, count).await? else {
            break;
        };
        if screen.shown == 0 && attempt + 1 == screen.endpoints.len() {
            return Err(why);
        }
        if screen.shown > 0 {
            let notice = format!("No report from {endpoint}; trying again.");
            if is_screen {
                out::replace_line(&notice)
            } else {
                eprintln!("{notice}")
            }
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
    }
    Ok(())
}

struct Screen {
    load: BTreeMap<u32, LoadSample>,
    shown: u64,
    is_screen: bool,
    /// The endpoints of the command line, and then those that the reports have named.
    endpoints: Vec<String>,
}

/// Replaces the picture on the screen. What does not fit is cut off, so that the picture does not scroll.
fn on_screen(picture: &str) -> String {
    let rows = rustix::termios::tcgetwinsize(std::io::stdout()).map_or(0, |size| size.ws_row);
    let picture = out::harmless(picture.as_bytes());
    let lines = picture.lines().take(if rows > 1 { usize::from(rows) - 1 } else { usize::MAX });
    format!("\x1b[H\x1b[J\x1b[?7l{}\x1b[?7h", Vec::from_iter(lines).join("\n"))
}

impl Screen {
    /// Prints the reports of one member until `count` are shown. The inner error says why another member is needed.
    async fn follow(
        &mut self,
        client: &Client,
        output: &mut Output,
        count: u64,
    ) -> Result<Result<(), Failure>, Failure> {
        let endpoint = &client.options().endpoints[0];
        let silent =
            |why| Ok(Err(Failure::new(ERROR, format!("no report from {endpoint}: {why}"))));
        let request = MonitorWatchRequest { span_seconds: SECONDS as u32, step_seconds: 1 };
        let mut reports = match tokio::time::timeout(PATIENCE, client.monitor_watch(request)).await
        {
            Ok(Ok(reports)) => reports,
            Ok(Err(error)) => {
                return match error.code() {
                    Some(Code::Unimplemented) => silent("it needs a newer Quorate"),
                    Some(Code::Unavailable) | None => Ok(Err(error.into())),
                    Some(_) => Err(error.into()),
                };
            }
            Err(_) => return silent("it does not answer"),
        };
        while self.shown < count {
            let Ok(Ok(Some(report))) = tokio::time::timeout(PATIENCE, reports.message()).await
            else {
                return silent("its reports have ended");
            };
            let others = report
                .members
                .iter()
                .filter(|it| it.id != report.header.unwrap_or_default().member_id);
            for url in others.filter_map(|member| member.client_urls.first()) {
                // A password or a token must not go from TLS to a connection without it.
                let is_safe = url.starts_with("https://")
                    || !(endpoint.starts_with("https://") || client.options().tls.is_some());
                if is_safe && !self.endpoints.contains(url) && client.only(url).is_ok() {
                    self.endpoints.push(url.clone());
                }
            }
            self.load.extend(report.load.iter().map(|sample| (sample.time, *sample)));
            while self.load.len() > SECONDS {
                self.load.pop_first();
            }
            let load = Vec::from_iter(self.load.values().copied());
            match output.format {
                Format::Json => output.line(as_json(&report)?),
                _ if self.is_screen => {
                    writeln!(std::io::stdout(), "{}", on_screen(&draw(&report, &load)))?
                }
                _ => output.line(draw(&report, &load)),
            }
            output.flush()?;
            self.shown += 1;
        }
        Ok(Ok(()))
    }
}

fn as_json(report: &MonitorReport) -> Result<Vec<u8>, Failure> {
    let message = transcode::calls()["quorate.v1.Monitor/Watch"].output();
    let json = transcode::json(&message, report.encode_to_vec().into());
    json.map_err(|status| Failure::new(ERROR, status.message()))
}

fn rate(per_second: f64) -> String {
    format!("{per_second:.*}", usize::from(per_second > 0.0 && per_second < 10.0))
}

fn latency(micros: u32) -> String {
    match micros {
        0 => "-".to_owned(),
        1..1_000 => format!("{micros} µs"),
        _ => format!("{:.1} ms", f64::from(micros) / 1_000.0),
    }
}

fn sparkline(values: &[f32]) -> String {
    let most = values.iter().copied().fold(f32::MIN_POSITIVE, f32::max);
    let bars = ['·', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
    values.iter().map(|value| bars[(8.0 * value / most).ceil() as usize]).collect()
}

/// The name of a member, without characters that a terminal would obey.
fn name_of(report: &MonitorReport, id: u64) -> String {
    let member = report.members.iter().find(|member| member.id == id && !member.name.is_empty());
    member.map_or_else(|| format!("{id:x}"), |member| member.name.escape_debug().to_string())
}

fn member_row(report: &MonitorReport, member: &MemberReport) -> Vec<String> {
    let role = match member.learner {
        _ if member.id == report.leader => "leader",
        true => "learner",
        false => "follower",
    };
    let has = |kind| report.alarms.iter().any(|it| it.kind() == kind && it.member == member.id);
    let health = match (&member.status, member.state()) {
        _ if has(Kind::DiskHangs) => "disk hangs",
        _ if has(Kind::Corrupt) => "corrupt",
        (Some(status), _) if status.leader == 0 => "no leader",
        (Some(_), _) => "healthy",
        (None, MemberState::Dead) => "dead",
        (None, MemberState::Suspected) => "suspected",
        (None, _) => "no report",
    };
    let figures = member.status.as_ref().map_or_else(
        || ["-", "-", "-", "-", &format!("level {}", member.level), "-"].map(str::to_owned),
        |status| {
            [
                member.lag.to_string(),
                rate(member.requests),
                format_size(status.disk_bytes),
                status.free_bytes.map_or("-".to_owned(), format_size),
                status.build.clone(),
                format_duration(Duration::from_secs(status.uptime_seconds)),
            ]
        },
    );
    [name_of(report, member.id), role.to_owned(), health.to_owned()]
        .into_iter()
        .chain(figures)
        .collect()
}

/// What an alarm means, and what to do.
fn explain(report: &MonitorReport, alarm: &MonitorAlarm) -> String {
    let name = name_of(report, alarm.member);
    let (what, advice) = match alarm.kind() {
        Kind::Unspecified => (format!("alarm {}", alarm.kind), "Use a newer command line."),
        Kind::NoLeader => {
            ("the cluster has no leader".into(), "Start the missing members; check the network.")
        }
        Kind::Corrupt => (
            format!("{name} has other data than the majority"),
            "Stop it, run `quorate alarm disarm`, then `quorate member replace`.",
        ),
        Kind::NoSpace => (
            format!("{name} has no space left"),
            "Delete keys and compact, or free disk space; then `quorate alarm disarm`.",
        ),
        Kind::MemberSilent => {
            (format!("{name} does not answer"), "Check its process, its log and its network.")
        }
        Kind::DiskHangs => (format!("the disk of {name} hangs"), "Check the kernel's log there."),
        Kind::Lagging => (format!("{name} is far behind"), "Check its disk and its network."),
        Kind::LowSpace => (
            format!("{name} is running out of space"),
            "Compact, free disk space, or raise --quota-backend-bytes.",
        ),
        Kind::MixedBuilds => ("the members run different builds".into(), "Finish the upgrade."),
    };
    let place = if alarm.keyspace.is_empty() { "" } else { " in the keyspace " };
    format!("ALARM: {what}{place}{}\n       {advice}\n", alarm.keyspace)
}

fn draw(report: &MonitorReport, load: &[LoadSample]) -> String {
    let (header, current) = (report.header.unwrap_or_default(), report.current.unwrap_or_default());
    let row = |title: &str, of: fn(&LoadSample) -> Option<RequestLoad>| {
        let now = of(&current).unwrap_or_default();
        let rates = Vec::from_iter(load.iter().map(|sample| of(sample).unwrap_or_default().rate));
        let (p50, p99) = (latency(now.p50_us), latency(now.p99_us));
        vec![title.to_owned(), rate(now.rate.into()), p50, p99, sparkline(&rates)]
    };
    let requests = [
        row("reads", |sample| sample.reads),
        row("writes", |sample| sample.writes),
        row("failures", |it| Some(RequestLoad { rate: it.failures, ..RequestLoad::default() })),
    ];
    let span = format!("LAST {SECONDS} SECONDS");
    let heading = ["MEMBER", "ROLE", "HEALTH", "LAG", "REQ/S", "DATA", "FREE", "VERSION", "UP"];
    let alarms: String = report.alarms.iter().map(|alarm| explain(report, alarm)).collect();
    format!(
        "Cluster {:x}, as {} sees it\n\n{}\n{}\n{}",
        header.cluster_id,
        name_of(report, header.member_id),
        columns::table(&heading, report.members.iter().map(|member| member_row(report, member))),
        columns::table(&["REQUESTS", "PER S", "P50", "P99", &span], requests),
        if alarms.is_empty() { "No alarms." } else { alarms.trim_end() },
    )
}
