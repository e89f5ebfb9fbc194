//! `barrier`: waits until a number of parties have arrived.

use std::time::Duration;

use clap::builder::NonEmptyStringValueParser;
use serde_json::json;

use super::failure::Failure;
use super::global::Global;
use super::units::parse_duration;
use super::waiting::{Wait, wants_json};

/// Waits until a number of parties have arrived
#[derive(Debug, clap::Args)]
#[command(
    after_help = "All parties continue together, and each prints the number of their generation. Later arrivals form the next generation.

Examples:
  quorate barrier start --parties 3 && ./load-test.sh
  quorate barrier start --parties 3 --id $(hostname) --timeout 5m   # exit code 124 after 5 minutes"
)]
pub struct Arguments {
    /// Name of the barrier
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    name: String,
    /// The number of parties; all parties of a generation must name the same one
    #[arg(long)]
    parties: u64,
    /// Name of this party, so that it counts once if it is restarted
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    id: Option<String>,
    /// Give up after this time, such as 30s [default: wait for ever]
    #[arg(long, value_parser = parse_duration)]
    timeout: Option<Duration>,
    /// Seconds after which this party no longer counts if its process dies
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..))]
    ttl: u64,
}

pub async fn run(arguments: Arguments, global: &Global) -> Result<(), Failure> {
    let Arguments { name, parties, id, timeout, ttl } = arguments;
    let is_json = wants_json(global)?;
    let mut barrier = global.client()?.barrier(&name, parties).with_ttl(Duration::from_secs(ttl));
    if let Some(id) = id {
        barrier = barrier.with_id(&id);
    }
    let wait = Wait::new(timeout);
    let generation = barrier.wait_until(wait.cancelled()).await;
    let generation =
        generation.map_err(|error| wait.failure(&format!("barrier {name:?}"), error))?;
    match is_json {
        true => println!("{}", json!({"generation": generation})),
        false => println!("generation {generation}"),
    }
    Ok(())
}
