//! `history`: lists the earlier versions of a key.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt as _;

use bytes::Bytes;
use clap::Args;
use quorate_client::Client;
use quorate_client::native::{Change, DataHistoryRequest, DataHistoryResponse, Item};

use super::eventual;
use super::failure::Failure;
use super::global::Global;
use super::json::{self, Object};
use super::level::{Freshness, tell_age};
use super::output::{Format, Output};
use super::quote::{hex, quote};

/// The most changes that a member puts into one page.
const PAGE: u64 = 1_000;

const HEADING: [&str; 3] = ["VERSION", "CHANGE", "VALUE"];

/// Lists the earlier versions of a key
#[derive(Debug, Args)]
#[command(
    after_help = "The list begins with the newest change, and has deletions too. A strong keyspace keeps versions until they are compacted. A version is the revision
of its write, which `quorate get --rev` takes.

Examples:
  quorate history order/7
  quorate history order/7 --limit 5 --before 120
  quorate history order/7 --limit 0 -w json"
)]
pub struct Arguments {
    /// The key
    #[arg(id = "name", value_name = "KEY")]
    key: OsString,
    /// Most changes, 0 for all
    #[arg(long, default_value_t = 100)]
    limit: u64,
    /// Only changes before this version
    #[arg(long, value_name = "VERSION")]
    before: Option<String>,
    #[command(flatten)]
    freshness: Freshness,
}

pub async fn run(arguments: Arguments, global: &Global) -> Result<(), Failure> {
    let Arguments { key, limit, before, freshness } = arguments;
    let mut output = global.output()?;
    let request = DataHistoryRequest {
        key: key.into_vec().into(),
        limit: 0,
        before: before.unwrap_or_default(),
        level: freshness.level(),
        max_staleness_ms: freshness.max_staleness_ms(),
    };
    let client = super::shards::client_for_key(global, &request.key).await?;
    let history = read(&client, request, if limit == 0 { u64::MAX } else { limit }).await?;
    let served = history.served.clone().unwrap_or_default();
    let rows =
        |output: &Output| history.changes.iter().map(|it| row(it, output.hex)).collect::<Vec<_>>();
    match output.format {
        Format::Simple if history.changes.is_empty() => {}
        Format::Simple => output.line(crate::columns::table(&HEADING, rows(&output)).trim_end()),
        Format::Table => output.table(&HEADING, &rows(&output)),
        Format::Json => output.line(as_json(&history)),
        Format::Protobuf => output.message(&history),
        Format::Fields => return Err(output.unsupported()),
    }
    output.flush()?;
    if let Some(ending) = ending(&history)
        && matches!(output.format, Format::Simple | Format::Table)
    {
        eprintln!("{ending}");
    }
    if freshness.is_chosen() {
        tell_age(&output, &served);
    }
    Ok(())
}

/// Reads pages until there are `limit` changes, and joins them.
async fn read(
    client: &Client,
    mut request: DataHistoryRequest,
    limit: u64,
) -> Result<DataHistoryResponse, Failure> {
    let mut all = DataHistoryResponse::default();
    loop {
        request.limit = (limit - all.changes.len() as u64).min(PAGE) as u32;
        let mut page = super::session::data(client).history(request.clone()).await?;
        all.changes.append(&mut page.changes);
        all = DataHistoryResponse {
            served: all.served.or(page.served),
            changes: all.changes,
            ..page
        };
        if all.next.is_empty() || all.changes.len() as u64 >= limit {
            return Ok(all);
        }
        request.before.clone_from(&all.next);
    }
}

/// Why the list ends, unless it is the whole history of a key.
fn ending(history: &DataHistoryResponse) -> Option<String> {
    let DataHistoryResponse { changes, next, compacted, cut, .. } = history;
    if !next.is_empty() {
        Some(format!("There are older changes: continue with --before {next}, or raise --limit."))
    } else if *cut {
        Some(format!("Older versions were removed by the compaction at revision {compacted}."))
    } else if !compacted.is_empty() {
        Some(format!(
            "No other changes are kept. Those up to revision {compacted} are compacted, if there were any."
        ))
    } else {
        changes.is_empty().then(|| "The key has no changes.".to_owned())
    }
}

fn row(change: &Change, in_hex: bool) -> Vec<String> {
    let Item { version, value, .. } = change.item.clone().unwrap_or_default();
    let shown = |value: &Bytes| if in_hex { hex(value) } else { quote(value) };
    match change.deleted {
        true => vec![version, "delete".to_owned(), String::new()],
        false => vec![version, "put".to_owned(), shown(&value)],
    }
}

fn as_json(history: &DataHistoryResponse) -> String {
    let change = |change: &Change| {
        let Item { version, value, lease, .. } = change.item.clone().unwrap_or_default();
        let object = Object::new().string("version", &version).some("deleted", change.deleted);
        object.some_bytes("value", &value).some("lease", lease).end()
    };
    Object::new()
        .optional("served", history.served.as_ref().map(eventual::served))
        .raw("changes", &json::list(history.changes.iter().map(change)))
        .some_string("next", &history.next)
        .some_string("compacted", &history.compacted)
        .some("cut", history.cut)
        .end()
}
