//! `ledger prove`, `checkpoint` and `export`: what a ledger shows to outsiders.

use std::ffi::OsString;
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use clap::Args;
use quorate_client::ledger::{Error, Note, Signed};
use quorate_ledger::tiles::{Builder, Tile};
use serde_json::json;
use tokio::io::AsyncWriteExt as _;

use super::trust::Opened;
use super::witness::Witnesses;
use super::{files, print};
use crate::ctl::failure::{ERROR, Failure, IO};
use crate::ctl::output::Output;
use crate::ctl::program::Program;
use crate::ctl::snapshot::progress::Progress;
use crate::ctl::units::parse_duration;

/// Prove that the ledger still begins with all that an older checkpoint had
#[derive(Debug, Args)]
#[command(after_help = "Example:
  quorate ledger prove proof.txt --keyspace audit --proof growth.txt
  quorate ledger verify growth.txt --since proof.txt --policy audit.policy")]
pub struct Prove {
    /// A checkpoint, a proof or an export
    older: PathBuf,
    /// Save the proof
    #[arg(long, value_name = "FILE")]
    proof: Option<PathBuf>,
}

/// Print the newest checkpoint; send it to witnesses, or to a command
#[derive(Debug, Args)]
#[command(after_help = "Examples:
  quorate ledger checkpoint --keyspace audit
  quorate ledger checkpoint --keyspace audit --every 10s --witness https://witness.example
  quorate ledger checkpoint --keyspace audit --every 1h -- ./anchor-in-chain.sh")]
pub struct Checkpoint {
    #[command(flatten)]
    source: Source,
    /// Go on, and look for a new checkpoint at this interval. A failure is reported and tried again, unless it is a
    /// fork
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    every: Option<Duration>,
    /// A command that gets each checkpoint on its standard input
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

/// Write the ledger as files that any web server can serve (tlog-tiles)
#[derive(Debug, Args)]
#[command(
    after_help = "In a directory with an earlier export, only the new entries are fetched, and readers can go on meanwhile.

Example:
  quorate ledger export ./tiles --keyspace audit"
)]
pub struct Export {
    /// The directory
    directory: PathBuf,
    #[command(flatten)]
    source: Source,
}

#[derive(Debug, Args)]
struct Source {
    /// Take the checkpoint of one replica, which may be behind, and do without a quorum
    #[arg(long)]
    local: bool,
    #[command(flatten)]
    witnesses: Witnesses,
}

impl Source {
    async fn newest(&self, opened: &Opened) -> Result<std::sync::Arc<Signed>, Error> {
        if self.local {
            opened.ledger.local_checkpoint().await
        } else {
            opened.ledger.checkpoint().await
        }
    }
}

fn as_json(Signed { checkpoint, .. }: &Signed, note: &Note) -> serde_json::Value {
    json!({"origin": checkpoint.origin, "size": checkpoint.size, "root": checkpoint.root.to_string(), "checkpoint": note.to_string()})
}

/// The checkpoint in a file, if it is one of this ledger or of one that was restored as this one.
fn older(path: &Path, opened: &Opened) -> Result<(Note, quorate_ledger::Checkpoint), Failure> {
    let (note, policy) = (files::read_checkpoint(path)?, opened.policy());
    let checkpoint: quorate_ledger::Checkpoint = note.text().parse()?;
    if checkpoint.origin == policy.origin() {
        policy
            .check(&note)
            .map_err(|why| Failure::new(ERROR, format!("{}: {why}", path.display())))?;
    } else if !policy.had_origin(&checkpoint.origin) {
        let why = format!(
            "{} is of the ledger {:.200}, not of {}",
            path.display(),
            checkpoint.origin,
            policy.origin()
        );
        return Err(Failure::new(ERROR, why));
    } else if let Some(saved) =
        Some(policy.epochs()[0].start.size).filter(|it| *it < checkpoint.size)
    {
        let why = format!(
            "{} has {} entries, and the restored backup had only {saved}",
            path.display(),
            checkpoint.size
        );
        return Err(Failure::new(ERROR, why));
    }
    Ok((note, checkpoint))
}

pub async fn prove(
    Prove { older: path, proof }: &Prove,
    opened: &Opened,
    output: &mut Output,
) -> Result<(), Failure> {
    let newest = opened.ledger.checkpoint().await?;
    let growth = opened.ledger.prove(&older(path, opened)?.0, &newest).await?;
    let (old, size) = (growth.old, newest.checkpoint.size);
    let text = format!("the ledger of {size} entries begins with the {old} that it had before");
    print(output, text, &json!({"old": old, "size": size, "proof": growth.to_string()}));
    proof.as_ref().map_or(Ok(()), |path| files::write(path, growth.to_string()))
}

pub async fn checkpoint(
    arguments: &Checkpoint,
    opened: &Opened,
    output: &mut Output,
) -> Result<(), Failure> {
    let Some(every) = arguments.every else {
        return arguments.pass_on(&*arguments.source.newest(opened).await?, opened, output).await;
    };
    let repeat = async {
        let mut passed = None;
        loop {
            let result = match arguments.source.newest(opened).await {
                Err(error @ Error::Unproven(_)) => return Err(error.into()),
                Err(error) => Err(error.into()),
                Ok(newest) if passed == Some(newest.checkpoint.size) => Ok(()),
                Ok(newest) => {
                    opened.save();
                    arguments
                        .pass_on(&newest, opened, output)
                        .await
                        .map(|()| passed = Some(newest.checkpoint.size))
                }
            };
            if let Err(failure) = result.map_err(Failure::of_read) {
                // Nobody reads the output any more.
                let Some(message) = &failure.message else { return Err(failure) };
                eprintln!("Warning: {message}");
            }
            tokio::time::sleep(every.max(Duration::from_millis(100))).await;
        }
    };
    tokio::select! {
        biased;
        () = crate::ctl::lock::interrupted() => Ok(()),
        failed = repeat => failed,
    }
}

impl Checkpoint {
    async fn pass_on(
        &self,
        newest: &Signed,
        opened: &Opened,
        output: &mut Output,
    ) -> Result<(), Failure> {
        let note = self.source.witnesses.cosign(&opened.ledger, newest).await?;
        let Some(program) = self.command.first() else {
            print(output, note.to_string().trim_end(), &as_json(newest, &note));
            return output.flush();
        };
        let mut command = Program::command(&self.command, false);
        let child = command.stdin(Stdio::piped()).kill_on_drop(true).spawn();
        let mut child = child.map_err(|error| crate::ctl::lock::not_started(program, &error))?;
        // A command need not read its input.
        let _ =
            child.stdin.take().expect("it is a pipe").write_all(note.to_string().as_bytes()).await;
        match child.wait().await? {
            status if status.success() => Ok(()),
            status => {
                let code = status.code().or(status.signal().map(|it| 128 + it)).unwrap_or(1);
                Err(Failure::new(
                    code as u8,
                    format!("{} has failed ({status})", program.display()),
                ))
            }
        }
    }
}

/// The state of the export in a directory, if it has one that this checkpoint continues.
async fn earlier_export(
    directory: &Path,
    opened: &Opened,
    newest: &Signed,
) -> Result<Option<Builder>, Failure> {
    let (policy, origin) = (directory.join("policy"), &newest.checkpoint.origin);
    if policy.exists() && !files::read_policy(&policy).is_ok_and(|it| it.policy.origin() == origin)
    {
        let why =
            format!("{} is not that of {origin}: export into a new directory", policy.display());
        return Err(Failure::new(ERROR, why));
    } else if !directory.join("checkpoint").exists() {
        return Ok(None);
    }
    let (note, old) = older(directory, opened)?;
    opened.ledger.prove(&note, newest).await?;
    let resumed =
        Builder::resume(&old, |tile| std::fs::read(directory.join(tile.to_string())).ok());
    let damaged =
        |why| Failure::new(ERROR, format!("{why}: remove the file checkpoint, and export again"));
    resumed.map(Some).map_err(damaged)
}

pub async fn export(
    Export { directory, source }: &Export,
    opened: &Opened,
    output: &mut Output,
) -> Result<(), Failure> {
    let cannot =
        |error| Failure::new(IO, format!("cannot write into {}: {error}", directory.display()));
    let newest = source.newest(opened).await?;
    std::fs::create_dir_all(directory).map_err(cannot)?;
    let lock = std::fs::File::open(directory).map_err(cannot)?;
    lock.try_lock().map_err(|_| {
        Failure::new(IO, format!("another export writes into {}", directory.display()))
    })?;
    let earlier = earlier_export(directory, opened, &newest).await?;
    let (is_renewed, mut builder) = (earlier.is_some(), earlier.unwrap_or_default());
    let write = |(tile, bytes): (Tile, Vec<u8>)| {
        files::write_unsynced(&directory.join(tile.to_string()), &bytes).map_err(cannot)
    };
    // The partial tiles of the earlier export that may have full successors now.
    let replaced =
        Vec::from_iter(builder.partial().map(|(tile, _)| directory.join(tile.to_string())));
    let (old, size, mut progress) = (builder.size(), newest.checkpoint.size, Progress::new());
    while builder.size() < size {
        progress.say(&format!("exported {} of {size} entries", builder.size()));
        let page = opened
            .ledger
            .read(builder.size(), u32::try_from(size - builder.size()).unwrap_or(u32::MAX))
            .await?;
        page.entries.iter().flat_map(|entry| builder.push(entry)).try_for_each(write)?;
    }
    builder.check(&newest.checkpoint)?;
    builder.partial().try_for_each(write)?;
    files::sync_all_beside(&lock).map_err(cannot)?;
    let note = source.witnesses.cosign(&opened.ledger, &newest).await?;
    files::write(&directory.join("policy"), opened.policy().to_string())?;
    // The same checkpoint keeps its cosignatures.
    if !is_renewed || size > old || note != newest.note {
        files::write(&directory.join("checkpoint"), note.to_string())?;
    }
    for partial in replaced.iter().filter_map(|path| path.parent()) {
        if partial.with_extension("").is_file() {
            std::fs::remove_dir_all(partial).map_err(cannot)?;
        }
    }
    print(
        output,
        format!("{} has {size} entries, {} of them new", directory.display(), size - old),
        &as_json(&newest, &note),
    );
    Ok(())
}
