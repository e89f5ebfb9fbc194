//! `config`: the commands of `quorate.v1.Config`. [`run`](mod@run) starts a program with the keys of an app.

mod arguments;
mod files;
mod print;
mod run;

pub use arguments::{Arguments, ChangeFlags};

use std::io::{IsTerminal as _, Read};
use std::path::Path;

use quorate_client::native as pb;
use quorate_client::native::config_release_request::Step;
use quorate_client::{Client, WriteError};
use quorate_config::{MASK, Values, import};

use super::failure::{ERROR, Failure, INVALID_INPUT, IO, LOST_RACE};
use super::global::Global;
use super::waiting::wants_json;
use arguments::{AudienceFlags, Command, EditFlags, FileFormat, ReadFlags};
use print::Printer;

/// Most bytes that a command reads from a file or the standard input.
const MAX_INPUT_BYTES: u64 = 4 << 20;

pub async fn run(Arguments { app, command }: Arguments, global: &Global) -> Result<(), Failure> {
    let printer = Printer { is_json: wants_json(global)? };
    let app = App { client: global.client()?, name: app, printer };
    match command {
        Command::Set { words, unset, edit } => {
            app.edit(
                assignments(words)?,
                pb::ConfigSetRequest { remove: unset, ..Default::default() },
                edit,
            )
            .await
        }
        Command::Import { file, format, replace, edit } => {
            let values = read_values(&file, format)?;
            app.edit(values, pb::ConfigSetRequest { replace, ..Default::default() }, edit).await
        }
        Command::Delete { all: true, change, .. } => app.delete(change.if_version).await,
        Command::Delete { keys, stage, change, .. } => {
            let stage = audience(stage);
            app.set(pb::ConfigSetRequest { remove: keys, stage, ..Default::default() }, change)
                .await
        }
        Command::Schema { file: None, remove: false, .. } => app.print_schema().await,
        Command::Schema { file, change, .. } => {
            let schema = Some(file.as_deref().map(read_schema).transpose()?.unwrap_or_default());
            app.set(pb::ConfigSetRequest { schema, ..Default::default() }, change).await
        }
        Command::Rollback { words, change } => app.rollback(words, change).await,
        Command::Widen { audience: wider, change } => {
            let missing = || Failure::arguments("widen needs --percent or --instances");
            app.release(Step::Widen(audience(wider).ok_or_else(missing)?), change).await
        }
        Command::Promote(change) => app.release(Step::Promote(true), change).await,
        Command::Abort(change) => app.release(Step::Abort(true), change).await,
        Command::Get { key: Some(key), read } => app.get(vec![key], true, read).await,
        Command::Get { key: None, read } => app.get(Vec::new(), false, read).await,
        Command::List { reveal, read } => app.get(Vec::new(), reveal, read).await,
        Command::History { keys } => app.history(keys).await,
        Command::Diff { words } => app.diff(words).await,
        Command::Apps => app.list_apps().await,
        Command::Watch { instance, reveal } => {
            app.watch(instance.unwrap_or_default(), reveal).await
        }
        Command::Run(flags) => run::run(&app.client, app.name, flags).await,
    }
}

/// Changes an app for another command, and prints the change as `config set` does.
pub async fn set(
    (name, global): (String, &Global),
    request: pb::ConfigSetRequest,
    change: ChangeFlags,
) -> Result<(), Failure> {
    let printer = Printer { is_json: wants_json(global)? };
    App { client: global.client_of_cluster()?, name, printer }.set(request, change).await
}

/// The app that a command is about.
struct App {
    client: Client,
    name: String,
    printer: Printer,
}

impl App {
    /// Adds values to a request, with the secrets and the audience that the flags name, and sends it.
    async fn edit(
        &self,
        values: impl IntoIterator<Item = (String, String)>,
        request: pb::ConfigSetRequest,
        EditFlags { secret, stage, change }: EditFlags,
    ) -> Result<(), Failure> {
        let is_secret =
            |key: &String| secret.iter().any(|keys| keys.is_empty() || keys.contains(key));
        // With the mark, a mask is refused by an app that has no such secret.
        let entry =
            |(key, value)| pb::ConfigEntry { secret: is_secret(&key) || value == MASK, key, value };
        let entries: Vec<_> = values.into_iter().map(entry).collect();
        // A misspelled name would leave a secret unmasked.
        if !secret.iter().flatten().all(|key| entries.iter().any(|entry| entry.key == *key)) {
            return Err(Failure::arguments(
                "--secret=KEYS names a key that this change does not set",
            ));
        }
        self.set(pb::ConfigSetRequest { entries, stage: audience(stage), ..request }, change).await
    }

    async fn set(&self, request: pb::ConfigSetRequest, change: ChangeFlags) -> Result<(), Failure> {
        let request =
            pb::ConfigSetRequest { app: self.name.clone(), options: options(change), ..request };
        self.printer.changed(&self.client.config_set(request).await.map_err(not_written)?);
        Ok(())
    }

    async fn rollback(&self, words: Vec<String>, change: ChangeFlags) -> Result<(), Failure> {
        let (keys, to) = match keys_and_versions(words) {
            (keys, versions) if versions.is_empty() => (keys, 0),
            (keys, versions) if versions.len() == 1 && versions[0] > 0 => (keys, versions[0]),
            _ => {
                return Err(Failure::arguments(
                    "rollback takes one version, and the first one is 1",
                ));
            }
        };
        let request = pb::ConfigRollbackRequest {
            app: self.name.clone(),
            keys,
            to,
            options: options(change),
        };
        self.printer.changed(&self.client.config_rollback(request).await.map_err(not_written)?);
        Ok(())
    }

    async fn release(&self, step: Step, change: ChangeFlags) -> Result<(), Failure> {
        let (app, step) = (self.name.clone(), Some(step));
        let request = pb::ConfigReleaseRequest { app, step, options: options(change) };
        self.printer.changed(&self.client.config_release(request).await.map_err(not_written)?);
        Ok(())
    }

    async fn delete(&self, if_version: Option<u64>) -> Result<(), Failure> {
        let request = pb::ConfigDeleteRequest { app: self.name.clone(), if_version };
        let existed = self.client.config_delete(request).await.map_err(not_written)?.existed;
        self.printer.deleted(&self.name, existed);
        Ok(())
    }

    async fn get(&self, keys: Vec<String>, reveal: bool, read: ReadFlags) -> Result<(), Failure> {
        let (version, instance) = (read.version.unwrap_or(0), read.instance.unwrap_or_default());
        let (app, is_list) = (self.name.clone(), keys.is_empty());
        let request = pb::ConfigGetRequest { app, keys, version, instance, reveal };
        let config = self.client.config_get(request).await?;
        match is_list || self.printer.is_json {
            true => self.printer.keys(&config, reveal),
            false => config.entries.iter().for_each(|entry| print::text(&entry.value)),
        }
        Ok(())
    }

    async fn print_schema(&self) -> Result<(), Failure> {
        let request = pb::ConfigGetRequest { app: self.name.clone(), ..Default::default() };
        let schema = self.client.config_get(request).await?.schema;
        if schema.is_empty() {
            let why = "the app has no schema: `quorate config schema FILE` sets one";
            return Err(Failure::new(ERROR, why));
        }
        print::text(&schema);
        Ok(())
    }

    async fn history(&self, keys: Vec<String>) -> Result<(), Failure> {
        let mut request = pb::ConfigHistoryRequest { app: self.name.clone(), keys, from: 0 };
        let mut versions = Vec::new();
        loop {
            let page = self.client.config_history(request.clone()).await?;
            versions.extend(page.versions);
            request.from = page.next;
            if page.next == 0 {
                self.printer.history(&versions);
                return Ok(());
            }
        }
    }

    async fn diff(&self, words: Vec<String>) -> Result<(), Failure> {
        let (keys, versions) = keys_and_versions(words);
        let (from, to) = match versions[..] {
            [] => (None, 0),
            [from] => (Some(from), 0),
            [from, to @ 1..=u64::MAX] => (Some(from), to),
            _ => {
                return Err(Failure::arguments(
                    "diff takes up to two versions, and the second one is at least 1",
                ));
            }
        };
        let request = pb::ConfigDiffRequest { app: self.name.clone(), keys, from, to };
        self.printer.diff(&self.client.config_diff(request).await?);
        Ok(())
    }

    async fn list_apps(&self) -> Result<(), Failure> {
        let (mut apps, mut from) = (Vec::new(), String::new());
        loop {
            let page = self.client.config_list(pb::ConfigListRequest { from }).await?;
            apps.extend(page.apps);
            from = page.next;
            if from.is_empty() {
                apps.sort();
                self.printer.apps(&apps);
                return Ok(());
            }
        }
    }

    async fn watch(&self, instance: String, reveal: bool) -> Result<(), Failure> {
        let request = pb::ConfigWatchRequest { app: self.name.clone(), instance, reveal };
        let mut watcher = self.client.config_watch(request);
        let mut config = watcher.next().await?;
        loop {
            self.printer.update(&config, reveal)?;
            config = run::next_despite_failures(&mut watcher).await;
        }
    }
}

fn options(ChangeFlags { comment, if_version }: ChangeFlags) -> Option<pb::ConfigChangeOptions> {
    let user = std::env::var("USER").or_else(|_| std::env::var("LOGNAME"));
    let user = user.unwrap_or_else(|_| format!("uid-{}", rustix::process::getuid().as_raw()));
    let author = format!("{user}@{}", host_name());
    Some(pb::ConfigChangeOptions { if_version, comment: comment.unwrap_or_default(), author })
}

pub fn host_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}

fn audience(AudienceFlags { instances, percent }: AudienceFlags) -> Option<pb::ConfigAudience> {
    let is_given = percent.is_some() || !instances.is_empty();
    is_given.then(|| pb::ConfigAudience { instances, percent: percent.unwrap_or(0) })
}

pub fn not_written(error: WriteError) -> Failure {
    match error {
        WriteError::NotApplied(reason) if reason.code() == Some(tonic::Code::Aborted) => {
            Failure::call(LOST_RACE, &reason)
        }
        WriteError::NotApplied(reason) => reason.into(),
        WriteError::Unknown(reason) => Failure::new(
            ERROR,
            format!(
                "{reason}\nThe change may have been applied: `quorate config history` shows it."
            ),
        ),
    }
}

/// Separates keys from versions. No key begins with a digit.
fn keys_and_versions(mut words: Vec<String>) -> (Vec<String>, Vec<u64>) {
    let versions = words.iter().filter_map(|word| word.parse().ok()).collect();
    words.retain(|word| word.parse::<u64>().is_err());
    (words, versions)
}

/// The keys and values in the arguments of `set`.
fn assignments(words: Vec<String>) -> Result<Vec<(String, String)>, Failure> {
    let usage =
        "write `KEY=VALUE ...` or `KEY VALUE`, or pass the value of one KEY as the standard input";
    match &words[..] {
        [key, value] if !key.contains('=') => return Ok(vec![(key.clone(), value.clone())]),
        [key] if !key.contains('=') && !std::io::stdin().is_terminal() => {
            let input = Path::new("-");
            let text = String::from_utf8(read_file(input)?);
            let text = text.map_err(|_| invalid(input, "the value is not UTF-8 text"))?;
            // The line end after a single line comes from `echo` or an editor, and is no part of the value.
            let value = match text.lines().collect::<Vec<_>>()[..] {
                [] => return Err(Failure::arguments(format!("the value is missing: {usage}"))),
                [line] => line,
                _ => &text,
            };
            return Ok(vec![(key.clone(), value.to_owned())]);
        }
        _ => {}
    }
    let pair = |(index, word): (usize, &String)| {
        // The word may be a secret, so the message names its position.
        let missing =
            || Failure::arguments(format!("argument {} has no \"=\": {usage}", index + 1));
        let (key, value) = word.split_once('=').ok_or_else(missing)?;
        Ok((key.to_owned(), value.to_owned()))
    };
    words.iter().enumerate().map(pair).collect()
}

fn invalid(file: &Path, why: &str) -> Failure {
    let name = if file == Path::new("-") { Path::new("standard input") } else { file };
    Failure::new(INVALID_INPUT, format!("{}: {why}", name.display()))
}

fn read_file(file: &Path) -> Result<Vec<u8>, Failure> {
    let failed = |error| Failure::new(IO, format!("{}: {error}", file.display()));
    let source: Box<dyn Read> = match file == Path::new("-") {
        true => Box::new(std::io::stdin()),
        false => Box::new(std::fs::File::open(file).map_err(failed)?),
    };
    let mut bytes = Vec::new();
    source.take(MAX_INPUT_BYTES + 1).read_to_end(&mut bytes).map_err(failed)?;
    if bytes.len() as u64 > MAX_INPUT_BYTES {
        return Err(invalid(file, &format!("the limit is {MAX_INPUT_BYTES} bytes")));
    }
    Ok(bytes)
}

fn read_values(file: &Path, format: Option<FileFormat>) -> Result<Values, Failure> {
    let bytes = read_file(file)?;
    let format = match format {
        Some(FileFormat::Env) => Ok(import::Format::Env),
        Some(FileFormat::Properties) => Ok(import::Format::Properties),
        Some(FileFormat::Json) => Ok(import::Format::Json),
        None => import::Format::of(&file.file_name().unwrap_or_default().to_string_lossy(), &bytes),
    };
    match format.and_then(|format| format.parse(&bytes)) {
        Ok(values) if values.is_empty() => Err(invalid(file, "the file has no keys")),
        read => read.map_err(|why| invalid(file, &why)),
    }
}

fn read_schema(file: &Path) -> Result<String, Failure> {
    match import::decode(&read_file(file)?).map_err(|why| invalid(file, &why))?.trim() {
        "" => Err(invalid(file, "the file is empty; --remove removes the schema")),
        schema => Ok(schema.to_owned()),
    }
}
