//! `latch`: creates, counts down, waits for and deletes count-down latches.

use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

use clap::builder::NonEmptyStringValueParser;
use quorate_client::Outcome;
use quorate_client::sync::{LatchStatus, SyncError};
use serde_json::json;

use super::failure::{ERROR, Failure};
use super::global::Global;
use super::units::parse_duration;
use super::waiting::{Wait, wants_json};

/// Creates, counts down and waits for latches
#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Args)]
struct Name {
    /// Name of the latch
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    name: String,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Creates a latch that opens after COUNT count-downs
    #[command(after_help = "Example:\n  quorate latch create migrated 3")]
    Create {
        #[command(flatten)]
        latch: Name,
        /// The number of count-downs that open the latch
        count: u64,
    },
    /// Counts a latch down by one
    #[command(after_help = "Example:\n  quorate latch count-down migrated --id shard-1")]
    CountDown {
        #[command(flatten)]
        latch: Name,
        /// Count-downs with the same id count once [default: a random id]
        #[arg(long, value_parser = NonEmptyStringValueParser::new())]
        id: Option<String>,
    },
    /// Waits until a latch is open
    #[command(after_help = "Example:\n  quorate latch wait migrated --timeout 10m && ./start.sh")]
    Wait {
        #[command(flatten)]
        latch: Name,
        /// Give up after this time, with exit code 124 [default: wait for ever]
        #[arg(long, value_parser = parse_duration)]
        timeout: Option<Duration>,
    },
    /// Shows how many count-downs are missing
    #[command(after_help = "Example:\n  quorate latch status migrated")]
    Status(Name),
    /// Deletes a latch; its waiters fail
    #[command(after_help = "Example:\n  quorate latch delete migrated")]
    Delete(Name),
}

pub async fn run(Arguments { command }: Arguments, global: &Global) -> Result<(), Failure> {
    let (is_json, client) = (wants_json(global)?, global.client()?);
    let failure = |wait: Wait, name: &str, error| wait.failure(&format!("latch {name:?}"), error);
    let (name, status) = match &command {
        Command::Create { latch: Name { name }, count } => {
            (name, client.latch(name).create(*count).await)
        }
        Command::Status(Name { name }) => (name, client.latch(name).status().await),
        Command::CountDown { latch: Name { name }, id } => {
            let random = || format!("{:016x}", RandomState::new().hash_one(std::process::id()));
            let id = id.clone().unwrap_or_else(random);
            match client.latch(name).count_down(&id).await {
                Err(SyncError::Call(error)) if error.outcome() == Outcome::Unknown => {
                    let next =
                        format!("The count-down may have counted: repeat it with --id {id:?}.");
                    return Err(Failure::new(ERROR, format!("{error}\n{next}")));
                }
                status => (name, status),
            }
        }
        Command::Wait { latch: Name { name }, timeout } => {
            let wait = Wait::new(*timeout);
            let opened = client.latch(name).wait_until(wait.cancelled()).await;
            return opened.map_err(|error| failure(wait, name, error));
        }
        Command::Delete(Name { name }) => {
            match (client.latch(name).delete().await?, is_json) {
                (existed, true) => println!("{}", json!({"existed": existed})),
                (true, false) => println!("deleted"),
                (false, false) => println!("there is no latch {name:?}"),
            }
            return Ok(());
        }
    };
    let status = status.map_err(|error| failure(Wait::new(None), name, error))?;
    match status {
        LatchStatus { count, remaining } if is_json => {
            println!("{}", json!({"count": count, "remaining": remaining}));
        }
        LatchStatus { remaining: 0, .. } => println!("open"),
        LatchStatus { count, remaining } => println!("{remaining} of {count} remaining"),
    }
    Ok(())
}
