//! Prints events, streams and groups: as text for people, or as one JSON object in each line.

use std::time::Duration;

use quorate_client::native as pb;

use crate::ctl::failure::Failure;
use crate::ctl::json::{self, Object};
use crate::ctl::output::{Format, Output};
use crate::ctl::quote::quote;
use crate::ctl::units::format_duration;

/// Printable text as it is, and anything else in quotes with escapes.
pub fn text(bytes: &[u8]) -> String {
    let quoted = quote(bytes);
    match str::from_utf8(bytes) {
        Ok(text) if quoted.len() == text.len() + 2 + text.matches(['"', '\\']).count() => {
            text.into()
        }
        Ok(_) | Err(_) => quoted,
    }
}

/// Adds the result of a command.
pub fn result(output: &mut Output, sentence: String, object: Object) {
    output.line(if output.format == Format::Json { object.end() } else { sentence });
}

/// Prints items as a table, or as JSON.
pub fn table(
    output: &mut Output,
    header: &[&str],
    items: impl Iterator<Item = (Vec<String>, Object)>,
) -> Result<(), Failure> {
    let (rows, objects): (Vec<_>, Vec<_>) = items.unzip();
    if output.format == Format::Json {
        objects.into_iter().for_each(|object| output.line(object.end()));
    } else if !rows.is_empty() {
        output.table(header, &rows);
    }
    output.flush()
}

/// Prints events. The simple format has a line for each, with tabs between the columns.
pub fn records(output: &mut Output, records: &[pb::StreamRecord]) -> Result<(), Failure> {
    let items = records.iter().map(|record| {
        let event = record.event.clone().unwrap_or_default();
        let names =
            [&event.stream, &record.version.to_string(), &event.r#type, &event.tags.join(",")];
        let mut row = vec![record.position.to_string()];
        row.extend(names.map(|name| text(name.as_bytes())));
        row.push(text(&event.data));
        let object = Object::new()
            .value("position", record.position)
            .some_string("stream", &event.stream)
            .some("version", record.version)
            .value("time_ms", record.time_ms)
            .some_string("id", &event.id)
            .string("type", &event.r#type)
            .some_list("tags", event.tags.iter().map(|tag| json::string(tag)))
            .some_bytes("data", &event.data)
            .some_bytes("metadata", &event.metadata);
        (row, object)
    });
    if output.format != Format::Simple {
        return table(output, &["position", "stream", "version", "type", "tags", "data"], items);
    }
    items.for_each(|(row, _)| output.line(row.join("\t")));
    output.flush()
}

pub fn streams<'a>(
    output: &mut Output,
    streams: impl Iterator<Item = &'a pb::StreamInfo>,
) -> Result<(), Failure> {
    let item = |info: &pb::StreamInfo| {
        let kept = info.retention.unwrap_or_default();
        let name = if info.stream.is_empty() { "(whole log)" } else { &info.stream };
        let mut row = vec![text(name.as_bytes())];
        row.extend([info.version, info.position, info.removed].map(|number| number.to_string()));
        row.push(retention(&kept));
        let object = Object::new()
            .string("stream", &info.stream)
            .value("version", info.version)
            .value("position", info.position)
            .value("removed", info.removed);
        (row, retention_fields(object, &kept))
    };
    table(output, &["stream", "version", "position", "removed", "retention"], streams.map(item))
}

pub fn retention(retention: &pb::StreamRetention) -> String {
    let pb::StreamRetention { max_count, max_age_ms, truncate } = *retention;
    let age = format_duration(Duration::from_millis(max_age_ms));
    let limits = [
        (max_count, format!("at most {max_count} events")),
        (max_age_ms, format!("at most {age} old")),
        (truncate, format!("only after {truncate}")),
    ];
    let limits: Vec<_> = limits.into_iter().filter(|it| it.0 > 0).map(|it| it.1).collect();
    if limits.is_empty() { "all events".to_owned() } else { limits.join(", ") }
}

pub fn retention_fields(object: Object, retention: &pb::StreamRetention) -> Object {
    let pb::StreamRetention { max_count, max_age_ms, truncate } = *retention;
    object.some("max_count", max_count).some("max_age_ms", max_age_ms).some("truncate", truncate)
}

pub fn groups(output: &mut Output, groups: &[pb::StreamGroup]) -> Result<(), Failure> {
    let header = ["group", "checkpoint", "cursor", "pending", "parked", "events"];
    let item = |group: &pb::StreamGroup| {
        let mut row = vec![text(group.group.as_bytes())];
        let mut object = Object::new().string("group", &group.group);
        let numbers = [group.checkpoint, group.cursor, group.pending, group.parked];
        for (name, number) in header[1..].iter().zip(numbers) {
            row.push(number.to_string());
            object = object.value(name, number);
        }
        let events = selection(group.settings.as_ref().and_then(|it| it.selection.as_ref()));
        row.push(text(events.as_bytes()));
        (row, object.string("events", &events))
    };
    table(output, &header, groups.iter().map(item))
}

fn selection(selection: Option<&pb::StreamSelection>) -> String {
    let pb::StreamSelection { streams, query } = selection.cloned().unwrap_or_default();
    let named = |what: &str, names: &[String]| {
        (!names.is_empty()).then(|| format!("{what} {}", names.join(",")))
    };
    let item = |item: &pb::StreamQueryItem| {
        let parts = [named("types", &item.types), named("tags", &item.tags)];
        parts.into_iter().flatten().collect::<Vec<_>>().join(" with ")
    };
    let query = query.iter().map(item).collect::<Vec<_>>().join(" or ");
    match (named("streams", &streams), query.is_empty()) {
        (None, true) => "all".to_owned(),
        (None, false) => query,
        (Some(streams), true) => streams,
        (Some(streams), false) => format!("{streams}: {query}"),
    }
}
