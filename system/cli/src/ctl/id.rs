//! `id`: gets unique ids, takes them apart, and shows or chooses their layout.

use std::time::Duration;

use clap::{Args, Subcommand};
use quorate_client::native::{IdLayout, IdsGetLayoutRequest, IdsSetLayoutRequest};
use quorate_ids::Layout;
use serde_json::json;

use super::failure::{ERROR, Failure};
use super::global::Global;
use super::output::{Format, Output};
use super::units::{format_duration, format_time, parse_date, parse_duration};
use crate::columns;

/// Unique ids that sort by time
#[derive(Debug, Args)]
pub struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Print new ids, one in each line
    #[command(after_help = "Example:\n  quorate id next --count 1000")]
    Next {
        /// The number of ids, at most 100000
        #[arg(long, default_value_t = 1, value_parser = parse_count)]
        count: u32,
    },
    /// Print the time, the worker and the sequence of ids
    #[command(after_help = "Example:\n  quorate id decode 1541815603606036480")]
    Decode {
        /// Ids of this cluster
        #[arg(required = true)]
        ids: Vec<u64>,
    },
    /// Show how the bits of an id are divided, or change that before the first id
    #[command(
        after_help = "Example:\n  quorate id layout --epoch 2026-01-01 --worker-bits 6 --sequence-bits 16"
    )]
    Layout(LayoutChange),
}

#[derive(Debug, Args, Default, PartialEq)]
struct LayoutChange {
    /// The time 0 of ids: a date such as 2026-01-01 (UTC), or milliseconds since 1970
    #[arg(long, value_parser = parse_epoch)]
    epoch: Option<u64>,
    /// The unit of the time, from 1ms to 1s
    #[arg(long, value_parser = parse_unit)]
    unit: Option<u32>,
    /// Bits for the worker number; each member that returns ids needs a number
    #[arg(long)]
    worker_bits: Option<u32>,
    /// Bits that count the ids of one member in one unit of time
    #[arg(long)]
    sequence_bits: Option<u32>,
}

/// The member refuses a count above its limit.
fn parse_count(text: &str) -> Result<u32, &'static str> {
    text.parse().ok().filter(|count| *count > 0).ok_or("ask for 1 to 100000 ids")
}

fn parse_epoch(text: &str) -> Result<u64, String> {
    text.parse().or_else(|_| Ok(parse_date(text)?.as_millis() as u64))
}

fn parse_unit(text: &str) -> Result<u32, String> {
    let nanos = parse_duration(text)?.as_nanos();
    let millis = u32::try_from(nanos / 1_000_000).ok().filter(|_| nanos % 1_000_000 == 0);
    millis.ok_or_else(|| "write whole milliseconds, from 1ms to 1s".to_owned())
}

pub async fn run(arguments: Arguments, global: &Global) -> Result<(), Failure> {
    let (mut output, client) = (global.output()?, global.client_of_cluster()?);
    match arguments.command {
        Command::Next { count } => {
            let mut ids = client.next_ids(count).await?.map(|id| id.to_string());
            if output.format == Format::Json {
                output.line(json!({ "ids": ids.collect::<Vec<_>>() }).to_string());
            } else {
                ids.by_ref().for_each(|id| output.line(id));
            }
        }
        Command::Decode { ids } => {
            let layout = client.ids_layout(IdsGetLayoutRequest {}).await?.layout;
            print_parts(&mut output, &checked(layout.unwrap_or_default())?, &ids)?;
        }
        Command::Layout(change) => {
            let mut answer = client.ids_layout(IdsGetLayoutRequest {}).await?;
            if change != LayoutChange::default() {
                let old = answer.layout.unwrap_or_default();
                let layout = Some(IdLayout {
                    epoch_ms: change.epoch.unwrap_or(old.epoch_ms),
                    unit_ms: change.unit.unwrap_or(old.unit_ms),
                    worker_bits: change.worker_bits.unwrap_or(old.worker_bits),
                    sequence_bits: change.sequence_bits.unwrap_or(old.sequence_bits),
                });
                answer = client.ids_set_layout(IdsSetLayoutRequest { layout }).await?;
            }
            print_layout(&mut output, answer.layout.unwrap_or_default(), answer.fixed)?;
        }
    }
    output.flush()
}

fn checked(layout: IdLayout) -> Result<Layout, Failure> {
    let [unit, epoch] = [layout.unit_ms.into(), layout.epoch_ms].map(Duration::from_millis);
    Layout::new(unit, epoch, layout.worker_bits, layout.sequence_bits)
        .map_err(|error| Failure::new(ERROR, error))
}

fn print_parts(output: &mut Output, layout: &Layout, ids: &[u64]) -> Result<(), Failure> {
    let (mut rows, mut objects) = (Vec::new(), Vec::new());
    for id in ids {
        let parts = layout.parts(*id).map_err(Failure::arguments)?;
        let (id, time, worker) = (id.to_string(), format_time(parts.time), parts.worker);
        objects
            .push(json!({ "id": id, "time": time, "worker": worker, "sequence": parts.sequence }));
        rows.push(vec![id, time, worker.to_string(), parts.sequence.to_string()]);
    }
    if output.format == Format::Json {
        output.line(json!({ "ids": objects }).to_string());
    } else {
        output.line(columns::table(&["ID", "TIME", "WORKER", "SEQUENCE"], rows).trim_end());
    }
    Ok(())
}

fn print_layout(output: &mut Output, asked: IdLayout, fixed: bool) -> Result<(), Failure> {
    let (layout, IdLayout { epoch_ms, unit_ms, worker_bits, sequence_bits }) =
        (checked(asked)?, asked);
    let (epoch, end) = (format_time(layout.epoch()), format_time(layout.end()));
    if output.format == Format::Json {
        let object = json!({ "epoch_ms": epoch_ms, "unit_ms": unit_ms, "worker_bits": worker_bits,
            "sequence_bits": sequence_bits, "end": end, "fixed": fixed });
        output.line(object.to_string());
        return Ok(());
    }
    let unit = format_duration(layout.unit());
    let rows = [
        ("time", 63 - worker_bits - sequence_bits, format!("units of {unit}, {epoch} to {end}")),
        ("worker", worker_bits, format!("up to {} members", 1_u64 << worker_bits)),
        ("sequence", sequence_bits, format!("{} ids per unit and member", 1_u64 << sequence_bits)),
    ];
    let rows = rows.map(|(part, bits, range)| vec![part.to_owned(), bits.to_string(), range]);
    output.line(columns::table(&["PART", "BITS", "RANGE"], rows).trim_end());
    output.line(match fixed {
        true => "The layout is fixed, because the cluster has returned ids.",
        false => "The layout can be changed until the cluster returns its first id.",
    });
    Ok(())
}
