//! `stream`: appends events, reads them and subscribes to them. [`group`] has the commands for consumer groups.

mod group;
pub mod print;

use std::ffi::OsString;
use std::io::Read as _;
use std::os::unix::ffi::OsStringExt as _;
use std::time::Duration;

use clap::builder::NonEmptyStringValueParser;
use clap::{Args, Subcommand};
use quorate_client::native::stream_expectation::State;
use quorate_client::native::{self as pb, StreamReason};
use quorate_client::streams::{StreamError, Streams};

use super::failure::{ERROR, Failure, LOST_RACE};
use super::global::Global;
use super::json::Object;
use super::output::Output;
use super::units::parse_duration;

/// The commands below `stream`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Appends an event to a stream
    #[command(after_help = "The exit code is 7 if --expect or the condition does not hold.

Examples:
  quorate stream append order-7 Placed '{\"total\": 30}' --expect 0
  quorate stream append order-7 Paid --id payment-91 --tag customer:3
  quorate stream append user-5 Registered --tag name:ada --fail-if-tag name:ada
  cat invoice.pdf | quorate stream append order-7 Invoiced -")]
    Append(Append),
    /// Prints stored events
    #[command(after_help = "Examples:
  quorate stream read                               all events of the keyspace
  quorate stream read order-7 --backwards --limit 1
  quorate stream read --type Placed --type Paid --tag customer:3 -w json")]
    Read(Read),
    /// Prints stored events, and then each new event
    #[command(after_help = "Examples:
  quorate stream subscribe order-7 order-8
  quorate stream subscribe --type Paid --after 1500
  quorate stream subscribe --new --any")]
    Subscribe(Subscribe),
    /// Lists streams with their versions and their retention
    #[command(after_help = "Example:
  quorate stream list order-")]
    List {
        /// Only streams whose names start with this text
        #[arg(default_value = "", hide_default_value = true)]
        prefix: String,
    },
    /// Replaces the retention of a stream, or of the whole log
    #[command(after_help = "Without a limit, all events are kept from now on.

Examples:
  quorate stream retain sensor-4 --max-count 1000
  quorate stream retain order-7 --truncate 200
  quorate stream retain --all --max-age 720h")]
    Retain(Retain),
    /// Prints the snapshot of a stream, or stores one
    #[command(after_help = "Examples:
  quorate stream snapshot order-7 200 '{\"total\": 30}'
  quorate stream snapshot order-7")]
    Snapshot {
        /// The stream
        stream: String,
        /// The version of the last event that the state includes
        #[arg(id = "snapshot_version", value_name = "VERSION", requires = "data")]
        version: Option<u64>,
        /// The state; - reads it from standard input
        data: Option<OsString>,
    },
    /// Creates, lists and consumes consumer groups
    #[command(subcommand)]
    Group(group::Command),
}

/// The events that a command concerns.
#[derive(Debug, Args)]
pub struct Selection {
    /// Only events of these streams
    #[arg(value_name = "STREAM")]
    streams: Vec<String>,
    /// Only events with one of these types
    #[arg(long = "type", value_name = "TYPE")]
    types: Vec<String>,
    /// Only events with all of these tags
    #[arg(long = "tag", value_name = "TAG")]
    tags: Vec<String>,
    /// Only events after this position
    #[arg(long, value_name = "POSITION", default_value_t = 0)]
    after: u64,
    /// Skip the events that retention has removed, instead of failing
    #[arg(long)]
    skip_removed: bool,
}

#[derive(Debug, Args)]
pub struct Append {
    /// The stream; "" for an event without a stream
    stream: String,
    /// What happened
    #[arg(value_name = "TYPE")]
    kind: String,
    /// The content; - reads it from standard input
    data: Option<OsString>,
    /// Identifies the event, so that repeating the command appends nothing [default: random]
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    id: Option<String>,
    /// What the event concerns; can be repeated
    #[arg(long = "tag", value_name = "TAG")]
    tags: Vec<String>,
    /// The version of the stream's last event, 0 for a new stream, or "exists"
    #[arg(long, value_name = "VERSION", value_parser = expectation)]
    expect: Option<State>,
    /// Fail if an event has one of these types, and all tags of --fail-if-tag
    #[arg(long, value_name = "TYPE")]
    fail_if_type: Vec<String>,
    /// Fail if an event has all of these tags, and one type of --fail-if-type
    #[arg(long, value_name = "TAG")]
    fail_if_tag: Vec<String>,
    /// Only events after this position make the append fail; alone: any such event
    #[arg(long, value_name = "POSITION")]
    fail_if_after: Option<u64>,
}

#[derive(Debug, Args)]
pub struct Read {
    #[command(flatten)]
    selection: Selection,
    /// Only events before this position
    #[arg(long, value_name = "POSITION", value_parser = clap::value_parser!(u64).range(1..))]
    before: Option<u64>,
    /// Only events after this version of the one stream
    #[arg(long, value_name = "VERSION", default_value_t = 0)]
    after_version: u64,
    /// Print the newest event first
    #[arg(long)]
    backwards: bool,
    /// Print at most this many events
    #[arg(long)]
    limit: Option<usize>,
}

#[derive(Debug, Args)]
pub struct Subscribe {
    #[command(flatten)]
    selection: Selection,
    /// Print only the events that are appended from now on
    #[arg(long, conflicts_with = "after")]
    new: bool,
    /// Subscribe at all endpoints, and take each event from the member that sends it first
    #[arg(long)]
    any: bool,
    /// End after this many events
    #[arg(long)]
    limit: Option<usize>,
}

#[derive(Debug, Args)]
pub struct Retain {
    /// The stream
    #[arg(required_unless_present = "all", value_parser = NonEmptyStringValueParser::new())]
    stream: Option<String>,
    /// The whole log instead of a stream
    #[arg(long, conflicts_with = "stream")]
    all: bool,
    /// Keep this many of the newest events
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..))]
    max_count: Option<u64>,
    /// Keep events for this long, such as 90m or 720h
    #[arg(long, value_name = "DURATION", value_parser = milliseconds)]
    max_age: Option<u64>,
    /// Remove the events up to this version; with --all up to this position
    #[arg(long, value_name = "VERSION")]
    truncate: Option<u64>,
}

fn expectation(text: &str) -> Result<State, String> {
    match text {
        "exists" => Ok(State::Exists(true)),
        _ => {
            text.parse().map(State::Version).map_err(|_| "write a number or \"exists\"".to_owned())
        }
    }
}

fn milliseconds(text: &str) -> Result<u64, String> {
    let duration = Some(parse_duration(text)?).filter(|it| *it >= Duration::from_millis(1));
    let duration = duration.ok_or("the shortest duration is 1ms")?;
    Ok(u64::try_from(duration.as_millis()).unwrap_or(u64::MAX))
}

fn selection(streams: Vec<String>, types: Vec<String>, tags: Vec<String>) -> pb::StreamSelection {
    let has_query = !types.is_empty() || !tags.is_empty();
    let query = has_query.then_some(pb::StreamQueryItem { types, tags }).into_iter().collect();
    pb::StreamSelection { streams, query }
}

impl Selection {
    fn message(&self) -> Option<pb::StreamSelection> {
        Some(selection(self.streams.clone(), self.types.clone(), self.tags.clone()))
    }
}

/// The advice for a reader whose next events were removed by retention.
const AFTER_REMOVAL: &str = "Readers and new groups take --after and --skip-removed.";

impl From<StreamError> for Failure {
    fn from(error: StreamError) -> Failure {
        match (error.reason(), error) {
            (_, StreamError::Call(error)) => error.into(),
            (Some(StreamReason::WrongVersion | StreamReason::ConditionFailed), error) => {
                Failure::new(LOST_RACE, error)
            }
            (Some(StreamReason::Removed), error) => {
                Failure::new(ERROR, format!("{error}. {AFTER_REMOVAL}"))
            }
            (_, error) => Failure::new(ERROR, error),
        }
    }
}

/// Runs a command below `stream`.
pub async fn run(command: Command, global: &Global) -> Result<(), Failure> {
    let (mut output, streams) = (global.output()?, global.client()?.streams());
    match command {
        Command::Append(arguments) => append(arguments, &streams, &mut output).await?,
        Command::Read(arguments) => read(arguments, &streams, &mut output).await?,
        Command::Subscribe(arguments) => subscribe(arguments, &streams, &mut output).await?,
        Command::List { prefix } => list(prefix, &streams, &mut output).await?,
        Command::Retain(Retain { stream, max_count, max_age, truncate, all: _ }) => {
            let [max_count, max_age_ms, truncate] =
                [max_count, max_age, truncate].map(Option::unwrap_or_default);
            let retention = pb::StreamRetention { max_count, max_age_ms, truncate };
            let (stream, text) = (stream.unwrap_or_default(), print::retention(&retention));
            streams.retain(pb::StreamRetainRequest { stream, retention: Some(retention) }).await?;
            let object = print::retention_fields(Object::new(), &retention);
            print::result(&mut output, format!("retention: {text}"), object);
        }
        Command::Snapshot { stream, version, data } => {
            snapshot(stream, version, data, &streams, &mut output).await?;
        }
        Command::Group(command) => group::run(command, &streams, &mut output).await?,
    }
    output.flush()
}

/// The bytes of an argument, or of standard input for `-`.
fn content(argument: Option<OsString>) -> Result<Vec<u8>, Failure> {
    /// More than any request can have.
    const LIMIT: u64 = 1 << 28;
    let mut bytes = argument.unwrap_or_default().into_vec();
    if bytes == b"-" {
        bytes.clear();
        std::io::stdin().take(LIMIT).read_to_end(&mut bytes)?;
    }
    Ok(bytes)
}

async fn append(arguments: Append, streams: &Streams, output: &mut Output) -> Result<(), Failure> {
    let Append { stream, kind, data, id, tags, expect, .. } = arguments;
    let event = pb::StreamEvent { tags, ..pb::StreamEvent::new(kind, content(data)?) };
    let events = vec![event.in_stream(&stream).with_id(id.unwrap_or_default())];
    let expected = expect.map(|state| pb::StreamExpectation { stream, state: Some(state) });
    let query = selection(Vec::new(), arguments.fail_if_type, arguments.fail_if_tag);
    let has_condition = !query.query.is_empty() || arguments.fail_if_after.is_some();
    let after = arguments.fail_if_after.unwrap_or(0);
    let condition =
        has_condition.then_some(pb::StreamCondition { fail_if_match: Some(query), after });
    let expected = expected.into_iter().collect();
    let request = pb::StreamAppendRequest { events, expected, condition, tracking: None };
    let refused = |error: StreamError| match error.reason() {
        Some(StreamReason::Removed) => {
            Failure::new(LOST_RACE, format!("{error}. Read again to get a newer --fail-if-after."))
        }
        _ => error.into(),
    };
    let pb::StreamAppendResponse { positions, versions, duplicate } =
        streams.append(request).await.map_err(refused)?;
    for (position, version) in positions.into_iter().zip(versions) {
        let verb = if duplicate { "already appended" } else { "appended" };
        let object = Object::new().value("position", position).value("version", version);
        let version = if version > 0 { format!(", version {version}") } else { String::new() };
        let sentence = format!("{verb} at position {position}{version}");
        print::result(output, sentence, object.value("duplicate", duplicate));
    }
    Ok(())
}

async fn read(arguments: Read, streams: &Streams, output: &mut Output) -> Result<(), Failure> {
    let Read { selection, before, after_version, backwards, limit } = arguments;
    let mut request = pb::StreamReadRequest {
        selection: selection.message(),
        after: selection.after,
        before: before.unwrap_or(0),
        after_version,
        backwards,
        skip_removed: selection.skip_removed,
        ..Default::default()
    };
    let mut left = limit.unwrap_or(usize::MAX);
    while left > 0 {
        request.limit = u32::try_from(left).unwrap_or(0);
        let page = streams.read(request.clone()).await?;
        print::records(output, &page.records)?;
        left = if page.more { left.saturating_sub(page.records.len()) } else { 0 };
        *(if backwards { &mut request.before } else { &mut request.after }) = page.next;
    }
    Ok(())
}

async fn subscribe(
    Subscribe { selection, new, any, limit }: Subscribe,
    streams: &Streams,
    output: &mut Output,
) -> Result<(), Failure> {
    let (after, skip_removed) = ((!new).then_some(selection.after), selection.skip_removed);
    let request = pb::StreamSubscribeRequest {
        selection: selection.message(),
        after,
        skip_removed,
        history: 0,
    };
    let mut subscription = match any {
        true => streams.subscribe_any(request).await?,
        false => streams.subscribe(request).await?,
    };
    let mut left = limit.unwrap_or(usize::MAX);
    while left > 0 {
        let mut records = subscription.next_batch().await?.records;
        records.truncate(left);
        print::records(output, &records)?;
        left -= records.len();
    }
    Ok(())
}

async fn list(prefix: String, streams: &Streams, output: &mut Output) -> Result<(), Failure> {
    let mut request = pb::StreamListRequest { prefix, after: String::new() };
    loop {
        let page = streams.list(request.clone()).await?;
        let log = page.log.iter().filter(|_| request.prefix.is_empty() && request.after.is_empty());
        print::streams(output, log.chain(&page.streams))?;
        match page.streams.last().filter(|_| page.more) {
            Some(last) => request.after.clone_from(&last.stream),
            None => return Ok(()),
        }
    }
}

async fn snapshot(
    stream: String,
    version: Option<u64>,
    data: Option<OsString>,
    streams: &Streams,
    output: &mut Output,
) -> Result<(), Failure> {
    let Some(version) = version else {
        let missing = Failure::new(ERROR, format!("stream {stream:?} has no snapshot"));
        let stored = streams.get_snapshot(pb::StreamGetSnapshotRequest { stream }).await?;
        let pb::StreamSnapshot { version, data } = stored.snapshot.ok_or(missing)?;
        let object = Object::new().value("version", version).some_bytes("data", &data);
        print::result(output, format!("version {version}: {}", print::text(&data)), object);
        return Ok(());
    };
    let snapshot = Some(pb::StreamSnapshot { version, data: content(data)?.into() });
    let saved =
        streams.save_snapshot(pb::StreamSaveSnapshotRequest { stream, snapshot }).await?.saved;
    let sentence = if saved { "snapshot saved" } else { "the stream keeps its newer snapshot" };
    print::result(output, sentence.to_owned(), Object::new().value("saved", saved));
    Ok(())
}
