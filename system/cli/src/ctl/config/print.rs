//! The output of `config`: lines and tables for people, or one JSON object for each response.

use quorate_client::native as pb;
use quorate_config::MASK;
use serde_json::{Value, json};

use crate::columns::table;
use crate::ctl::quote::quote;
use crate::out::{self, is_control};

/// Most characters of a value in the history; `diff` shows whole values.
const BRIEF: usize = 60;

pub struct Printer {
    pub is_json: bool,
}

/// Prints text as it is, ending in a newline.
pub fn text(text: &str) {
    print!("{text}{}", if text.ends_with('\n') { "" } else { "\n" });
}

/// A user's text for one line of a terminal. Text with control characters, or with spaces at its ends, is quoted.
fn shown(text: &str) -> String {
    let is_ambiguous = text.is_empty() || text.trim() != text || text.starts_with('"');
    if is_ambiguous || text.contains(is_control) { quote(text.as_bytes()) } else { text.to_owned() }
}

fn audience(audience: &pb::ConfigAudience) -> String {
    let percent = (audience.percent > 0).then(|| format!("{}% of the instances", audience.percent));
    let names = audience.instances.iter().map(|name| shown(name));
    percent.into_iter().chain(names).collect::<Vec<_>>().join(", ")
}

/// One line for a change, with at most `most` characters of each value.
fn change(change: &pb::ConfigChange, most: usize) -> String {
    let value = |value: &String| match value.char_indices().nth(most) {
        _ if change.secret => MASK.to_owned(),
        Some((end, _)) => format!("{}...", shown(&value[..end])),
        None => shown(value),
    };
    let (key, staged) = (shown(&change.key), if change.staged { " (staged)" } else { "" });
    match (change.before.as_ref().map(value), change.after.as_ref().map(value)) {
        (Some(before), Some(after)) => format!("~ {key}: {before} -> {after}{staged}"),
        (None, after) => format!("+ {key}: {}{staged}", after.unwrap_or_default()),
        (Some(before), None) => format!("- {key}: {before}{staged}"),
    }
}

fn change_lines(changes: &[pb::ConfigChange], schema_changed: bool, most: usize) -> String {
    let lines = changes.iter().map(|it| change(it, most));
    let schema = schema_changed.then(|| "~ the schema".to_owned());
    lines.chain(schema).map(|line| format!("  {line}\n")).collect()
}

fn utc(time_ms: u64) -> String {
    crate::ctl::units::format_time(std::time::Duration::from_millis(time_ms))
}

fn audience_json(audience: Option<&pb::ConfigAudience>) -> Value {
    json!(audience.map(|it| json!({"instances": it.instances, "percent": it.percent})))
}

fn changes_json(changes: &[pb::ConfigChange]) -> Value {
    let change = |pb::ConfigChange { key, before, after, secret, staged }: &pb::ConfigChange| {
        let value =
            |it: &Option<String>| json!(it.as_deref().map(|it| if *secret { MASK } else { it }));
        json!({"key": key, "before": value(before), "after": value(after), "secret": secret, "staged": staged})
    };
    changes.iter().map(change).collect()
}

fn version_json(version: &pb::ConfigVersion) -> Value {
    json!({
        "version": version.version,
        "action": version.action,
        "author": version.author,
        "time": utc(version.time_ms),
        "comment": version.comment,
        "changes": changes_json(&version.changes),
        "schema_changed": version.schema_changed,
        "audience": audience_json(version.audience.as_ref()),
    })
}

fn release_line(release: Option<&pb::ConfigAudience>) -> String {
    release.map(|it| format!("  a release is staged for {}\n", audience(it))).unwrap_or_default()
}

impl Printer {
    pub fn changed(&self, response: &pb::ConfigChangeResponse) {
        let pb::ConfigChangeResponse { version, created, new_secrets } = response;
        match created {
            _ if self.is_json => {
                let created = created.as_ref().map(version_json);
                let object =
                    json!({"version": version, "created": created, "new_secrets": new_secrets});
                println!("{object}");
            }
            None if !new_secrets.is_empty() => {
                println!(
                    "marked as secret: {}; the version is still {version}",
                    new_secrets.join(", ")
                );
            }
            None => println!("no value changed; the version is still {version}"),
            Some(created) => print!(
                "version {version}\n{}{}",
                change_lines(&created.changes, created.schema_changed, BRIEF),
                release_line(created.audience.as_ref())
            ),
        }
    }

    pub fn deleted(&self, app: &str, existed: bool) {
        match existed {
            _ if self.is_json => println!("{}", json!({"existed": existed})),
            true => println!("deleted the app {app} with its history"),
            false => println!("there is no app {app}"),
        }
    }

    fn format_keys(&self, config: &pb::ConfigGetResponse, reveal: bool) -> String {
        let value = |entry: &pb::ConfigEntry| match entry.secret && !reveal {
            true => MASK.to_owned(),
            false => entry.value.clone(),
        };
        let (entries, version) = (config.entries.iter(), config.version);
        if self.is_json {
            let secrets: Vec<_> =
                entries.clone().filter(|it| it.secret).map(|it| &it.key).collect();
            let values: Value = entries.map(|entry| (&entry.key, value(entry))).collect();
            let (audience, staged) = (audience_json(config.audience.as_ref()), config.staged);
            let object = json!({"version": version, "values": values, "secrets": secrets, "audience": audience, "staged": staged});
            return format!("{object}\n");
        }
        if version == 0 {
            return "the app does not exist\n".to_owned();
        }
        let rows = entries.map(|entry| vec![shown(&entry.key), shown(&value(entry))]);
        let staged = if config.staged { " with the staged changes" } else { "" };
        let release = release_line(config.audience.as_ref());
        format!("version {version}{staged}\n{release}{}", table(&["KEY", "VALUE"], rows))
    }

    pub fn keys(&self, config: &pb::ConfigGetResponse, reveal: bool) {
        print!("{}", self.format_keys(config, reveal));
    }

    /// Like [`Printer::keys`], for a watch, which must end when its reader has closed the pipe.
    pub fn update(&self, config: &pb::ConfigGetResponse, reveal: bool) -> std::io::Result<()> {
        out::send(std::io::stdout().lock(), self.format_keys(config, reveal).as_bytes())
    }

    pub fn history(&self, versions: &[pb::ConfigVersion]) {
        if self.is_json {
            return println!(
                "{}",
                json!({"versions": versions.iter().map(version_json).collect::<Value>()})
            );
        }
        for entry in versions {
            let pb::ConfigVersion { version, action, author, comment, .. } = entry;
            let comment =
                if comment.is_empty() { String::new() } else { format!("  {}", shown(comment)) };
            println!(
                "version {version}  {}  {action} by {}{comment}",
                utc(entry.time_ms),
                shown(author)
            );
            let changes = change_lines(&entry.changes, entry.schema_changed, BRIEF);
            print!("{changes}{}", release_line(entry.audience.as_ref()));
        }
    }

    pub fn diff(&self, diff: &pb::ConfigDiffResponse) {
        let pb::ConfigDiffResponse { from, to, changes, schema_changed } = diff;
        if self.is_json {
            let changes = changes_json(changes);
            return println!(
                "{}",
                json!({"from": from, "to": to, "changes": changes, "schema_changed": schema_changed})
            );
        }
        match change_lines(changes, *schema_changed, usize::MAX).as_str() {
            "" => println!("version {from} -> {to}: no differences"),
            lines => print!("version {from} -> {to}\n{lines}"),
        }
    }

    pub fn apps(&self, apps: &[String]) {
        match self.is_json {
            true => println!("{}", json!({"apps": apps})),
            false => apps.iter().for_each(|app| println!("{app}")),
        }
    }
}
