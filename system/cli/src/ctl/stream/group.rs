//! `stream group`: consumer groups.

use std::time::Duration;

use clap::Subcommand;
use quorate_client::native as pb;
use quorate_client::streams::{Consumer, Streams};

use super::{Selection, milliseconds, print};
use crate::ctl::failure::Failure;
use crate::ctl::json::Object;
use crate::ctl::lock::interrupted;
use crate::ctl::output::Output;

/// The time to live of the lease of `consume`, and how long one of its calls waits.
const SESSION: Duration = Duration::from_secs(10);
/// Most events of one call of `consume`.
const BATCH: usize = 100;

/// The commands below `stream group`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Creates a consumer group
    #[command(after_help = "Examples:
  quorate stream group create mailer --type Placed
  quorate stream group create audit order-7 order-8 --max-attempts 3 --ack-timeout 1m")]
    Create {
        /// The name of the group
        group: String,
        #[command(flatten)]
        selection: Selection,
        /// Park an event after this many deliveries [default: 10]
        #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..))]
        max_attempts: Option<u32>,
        /// Another consumer may get an event that was not settled within this time [default: 30s]
        #[arg(long, value_name = "DURATION", value_parser = milliseconds)]
        ack_timeout: Option<u64>,
    },
    /// Lists consumer groups with their checkpoints
    #[command(after_help = "Example:
  quorate stream group list")]
    List,
    /// Prints the events of a group, and acknowledges each when it is printed
    #[command(after_help = "Several commands can share the events of one group.

Example:
  quorate stream group consume mailer -w json")]
    Consume {
        /// The name of the group
        group: String,
        /// End after this many events
        #[arg(long)]
        limit: Option<usize>,
    },
    /// Lists the parked events of a group, with the reasons
    #[command(after_help = "Example:
  quorate stream group parked mailer")]
    Parked {
        /// The name of the group
        group: String,
    },
    /// Delivers parked events again
    #[command(after_help = "Examples:
  quorate stream group replay mailer          all parked events
  quorate stream group replay mailer 17 23")]
    Replay {
        /// The name of the group
        group: String,
        /// The positions of the events [default: all parked events]
        #[arg(value_name = "POSITION")]
        positions: Vec<u64>,
    },
    /// Acknowledges pending or parked events, so that they are not delivered again
    #[command(after_help = "Example:
  quorate stream group ack mailer 17")]
    Ack {
        /// The name of the group
        group: String,
        /// The positions of the events
        #[arg(value_name = "POSITION", required = true)]
        positions: Vec<u64>,
    },
    /// Deletes a consumer group; its events stay in the log
    #[command(after_help = "Example:
  quorate stream group delete mailer")]
    Delete {
        /// The name of the group
        group: String,
    },
}

/// Runs a command below `stream group`.
pub async fn run(command: Command, streams: &Streams, output: &mut Output) -> Result<(), Failure> {
    let changed = match command {
        Command::Create { group, selection, max_attempts, ack_timeout } => {
            let settings = Some(pb::StreamGroupSettings {
                selection: selection.message(),
                after: selection.after,
                max_attempts: max_attempts.unwrap_or(0),
                ack_timeout_ms: ack_timeout.unwrap_or(0),
                skip_removed: selection.skip_removed,
            });
            streams.create_group(pb::StreamCreateGroupRequest { group, settings }).await?
        }
        Command::List => return list(streams, output).await,
        Command::Consume { group, limit } => {
            let (consumer, interrupted) = (streams.consumer(&group, SESSION).await?, interrupted());
            let result = tokio::select! {
                result = consume(&consumer, limit.unwrap_or(usize::MAX), output) => result,
                () = interrupted => Ok(()),
            };
            // If this fails, the lease expires by itself.
            let _ = consumer.close().await;
            return result;
        }
        Command::Parked { group } => {
            let item = |pb::StreamParked { position, reason }| {
                let row = vec![position.to_string(), print::text(reason.as_bytes())];
                (row, Object::new().value("position", position).string("reason", &reason))
            };
            let items = parked(streams, &group).await?.into_iter().map(item);
            return print::table(output, &["position", "reason"], items);
        }
        Command::Replay { group, positions: mut replay } => {
            if replay.is_empty() {
                replay.extend(parked(streams, &group).await?.iter().map(|parked| parked.position));
            }
            streams.settle(pb::StreamSettleRequest { group, replay, ..Default::default() }).await?
        }
        Command::Ack { group, positions: acknowledge } => {
            let request = pb::StreamSettleRequest { group, acknowledge, ..Default::default() };
            streams.settle(request).await?
        }
        Command::Delete { group } => {
            streams.delete_group(pb::StreamDeleteGroupRequest { group: group.clone() }).await?;
            let object = Object::new().string("deleted", &group);
            print::result(output, format!("consumer group {group:?} deleted"), object);
            return Ok(());
        }
    };
    print::groups(output, &[changed])
}

async fn list(streams: &Streams, output: &mut Output) -> Result<(), Failure> {
    let mut request = pb::StreamListGroupsRequest::default();
    loop {
        let page = streams.list_groups(request.clone()).await?;
        print::groups(output, &page.groups)?;
        match page.groups.last().filter(|_| page.more) {
            Some(last) => request.after.clone_from(&last.group),
            None => return Ok(()),
        }
    }
}

async fn parked(streams: &Streams, group: &str) -> Result<Vec<pb::StreamParked>, Failure> {
    if group.is_empty() {
        return Err(Failure::arguments("the group name is empty"));
    }
    let request = pb::StreamListGroupsRequest { group: group.to_owned(), after: String::new() };
    Ok(streams.list_groups(request).await?.parked)
}

async fn consume(consumer: &Consumer, mut left: usize, output: &mut Output) -> Result<(), Failure> {
    while left > 0 {
        let deliveries = consumer.receive(left.min(BATCH) as u32, SESSION).await?;
        let records: Vec<_> = deliveries.into_iter().filter_map(|it| it.record).collect();
        if !records.is_empty() {
            print::records(output, &records)?;
            let positions: Vec<_> = records.iter().map(|record| record.position).collect();
            consumer.acknowledge(&positions).await?;
            left = left.saturating_sub(records.len());
        }
    }
    Ok(())
}
