//! `semaphore`: holds one of a limited number of permits while a command runs, or until a signal.

use std::ffi::OsString;
use std::time::Duration;

use clap::builder::NonEmptyStringValueParser;
use quorate_client::sync::Permit;
use serde_json::json;

use super::failure::{ERROR, Failure};
use super::global::Global;
use super::lock::{interrupted, run_command};
use super::units::parse_duration;
use super::waiting::{Wait, wants_json};

/// Holds one of a limited number of permits while a command runs
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Waiters get their permits in the order of their arrival. Without a command, the permit is held until a signal.
The command finds the index of its permit in QUORATE_PERMIT, and its fencing token in QUORATE_FENCE.

Examples:
  quorate semaphore imports --limit 3 -- ./import.sh
  quorate semaphore imports --limit 3 --timeout 0 -- ./import.sh   # exit code 124 if no permit is free
  quorate lock guard slots/0/ --by /quorate/semaphore/imports/0    # only the holder of permit 0 may write there"
)]
pub struct Arguments {
    /// Name of the semaphore
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    name: String,
    /// A command to run while the permit is held
    command: Vec<OsString>,
    /// The number of permits; all holders and waiters must name the same one
    #[arg(long)]
    limit: u64,
    /// Give up after this time, such as 30s [default: wait for ever]
    #[arg(long, value_parser = parse_duration)]
    timeout: Option<Duration>,
    /// Seconds after which the permit is released if this process dies
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..))]
    ttl: u64,
}

pub async fn run(arguments: Arguments, global: &Global) -> Result<(), Failure> {
    let Arguments { name, command, limit, timeout, ttl } = arguments;
    let is_json = wants_json(global)?;
    let semaphore = global.client()?.semaphore(&name, limit).with_ttl(Duration::from_secs(ttl));
    let (wait, subject) = (Wait::new(timeout), format!("semaphore {name:?}"));
    let permit = semaphore.acquire_until(wait.cancelled()).await;
    let permit = permit.map_err(|error| wait.failure(&subject, error))?;
    let held = if command.is_empty() {
        hold(&permit, is_json).await
    } else {
        let variables = [("QUORATE_PERMIT", permit.index().to_string().into())];
        run_command(&command, permit.fence(), &variables, ("permit", permit.lost()), true, global)
            .await
    };
    if let Err(error) = permit.release().await {
        eprintln!("Warning: the permit stays taken for up to {ttl} s: {error}");
    }
    held
}

async fn hold(permit: &Permit, is_json: bool) -> Result<(), Failure> {
    let (interrupted, index, fence) = (interrupted(), permit.index(), permit.fence().to_string());
    match is_json {
        true => println!("{}", json!({"permit": index, "fence": fence})),
        false => println!("permit {index}, fencing token {fence}"),
    }
    tokio::select! {
        () = interrupted => Ok(()),
        () = permit.lost() => Err(Failure::new(ERROR, "the permit was lost: its lease ended")),
    }
}
