//! `snapshot save`: copies the keyspaces of a cluster to a file.
//!
//! The copy is written to `FILE.part`, checked against the SHA-256 at the end of each stream, synced, and only then
//! renamed. A file with the final name is therefore complete, even after a power failure.
//!
//! The backup of one strong keyspace is a file of the format that a member streams, which etcdctl saves as well. The backups of
//! several keyspaces are together in one file (`quorate_host::backup`). An eventual keyspace always needs such a file, for its settings.
//!
//! With `--data-dir` the command reads the directory of a stopped member instead, for a cluster that has lost its
//! quorum.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::ctl::keyspace::is_leaderless;
use clap::Args;
use quorate_client::native::{
    BackupSaveRequest, KeyspaceInfo, KeyspaceListRequest, KeyspaceListResponse,
};
use quorate_client::{Client, Error};
use quorate_host::rescue::{RescuedKeyspace, Survivor};
use quorate_store::DEFAULT_KEYSPACE;
use tonic::Code;

use super::partial::Partial;
use crate::ctl::failure::{ERROR, Failure, INTERRUPTED, describe};
use crate::ctl::global::Global;
use crate::ctl::keeper::keeper;
use crate::ctl::lock;
use crate::ctl::output::Output;

/// Arguments of `snapshot save`.
#[derive(Debug, Args)]
#[command(
    after_help = "Saves all keyspaces, or those that --keyspace names. A strong keyspace is saved as it is at one revision, an
eventual one with every write that was acknowledged before. The keyspaces follow one after the other, not at the same
moment. Users and roles are saved with the default keyspace. While authentication is on, the user needs the role root.
A keyspace without a quorum cannot be saved: --without saves the others. --data-dir saves strong keyspaces only.

Examples:
  quorate snapshot save backup.db
  quorate snapshot save --endpoints 127.0.0.1:2379 backup_$(date +%Y%m%d_%H%M%S).db
  quorate snapshot save shops.db --keyspace orders,stock
  quorate snapshot save rest.db --without orders

  # A quorum is lost for good: from each stopped survivor; restore the one with the highest term, then index
  quorate snapshot save --data-dir n1.quorate n1.db

There is no time limit unless --command-timeout gives one."
)]
pub struct Arguments {
    /// Where to put the snapshot; a file of that name is replaced when the new one is complete
    #[arg(value_name = "FILE")]
    file: Vec<OsString>,
    /// Read a stopped member's data directory instead of asking a running one; needs room for a copy of it beside FILE
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// Save all keyspaces but these
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    without: Vec<String>,
}

/// The keyspaces that the operator wants to save.
#[derive(Debug, Clone)]
struct Wanted {
    /// Those in --keyspace; empty for all.
    named: Vec<String>,
    /// Those in --without.
    without: Vec<String>,
}

impl Wanted {
    fn has(&self, name: &String) -> bool {
        match self.named.is_empty() {
            true => !self.without.contains(name),
            false => self.named.contains(name),
        }
    }

    /// The line about keyspaces that are missing for this reason. An operator who named keyspaces does not expect others.
    fn misses<'a>(&self, why: &str, names: impl Iterator<Item = &'a String>) -> Option<String> {
        let is_expected = |name: &&String| self.named.is_empty() && self.has(name);
        let names: Vec<&str> = names.filter(is_expected).map(String::as_str).collect();
        let list = names.join(", ");
        (!names.is_empty()).then(|| format!("Not in the snapshot, because {why}: {list}"))
    }

    /// How to save the others although this keyspace cannot be saved.
    fn way_out(&self, name: &str) -> String {
        let names: Vec<&str> = self.without.iter().map(String::as_str).chain([name]).collect();
        format!("; save the others with --without {}", names.join(","))
    }

    /// The line about the keyspaces in --without.
    fn leaves_out(&self) -> Option<String> {
        let list = self.without.join(", ");
        (!list.is_empty()).then(|| format!("Not in the snapshot, because of --without: {list}"))
    }
}

pub async fn run(arguments: Arguments, global: &Global) -> Result<(), Failure> {
    let [path] = arguments.file.as_slice() else {
        return Err(Failure::arguments("snapshot save expects one argument <filename>"));
    };
    let wanted = Wanted { named: global.keyspaces().to_vec(), without: arguments.without };
    if !wanted.named.is_empty() && !wanted.without.is_empty() {
        return Err(Failure::arguments(
            "--keyspace names what to save, and --without what to leave out: use one of them",
        ));
    }
    match arguments.data_dir {
        Some(data_dir) => save_stopped(PathBuf::from(path), data_dir, wanted, global).await,
        None => save(Path::new(path), &wanted, global).await,
    }
}

async fn save_stopped(
    path: PathBuf,
    data_dir: PathBuf,
    wanted: Wanted,
    global: &Global,
) -> Result<(), Failure> {
    let mut output = global.output()?;
    let is_cancelled = Arc::new(AtomicBool::new(false));
    let (cancelled, to) = (is_cancelled.clone(), path.clone());
    let work =
        tokio::task::spawn_blocking(move || read_stopped(&to, &data_dir, &wanted, &cancelled));
    let interrupted = tokio::spawn(async move {
        // An interrupted command first deletes the files that it has created.
        lock::interrupted().await;
        is_cancelled.store(true, Ordering::Relaxed);
    });
    let found = work.await.map_err(|error| Failure::new(ERROR, error))?;
    interrupted.abort();
    let lines = found.map_err(|error| Failure::new(ERROR, error))?;
    output.line(format!("Snapshot saved at {}", path.display()));
    lines.iter().for_each(|line| output.line(line));
    output.flush()
}

/// Saves the keyspaces of a stopped member. Returns what to tell the operator about them.
fn read_stopped(
    path: &Path,
    data_dir: &Path,
    wanted: &Wanted,
    cancelled: &AtomicBool,
) -> Result<Vec<String>, String> {
    let mut scratch = path.as_os_str().to_owned();
    scratch.push(".rescuing");
    let survivor = Survivor::open(data_dir, Path::new(&scratch))?;
    let chosen = choose_left(&survivor, wanted)?;
    let mut partial = Partial::create(path, chosen.len() > 1)?;
    let mut lines = Vec::new();
    for keyspace in &chosen {
        let mut broken = None;
        let written = keyspace.write(|blob, remaining| {
            if cancelled.load(Ordering::Relaxed) {
                return Err(());
            }
            partial.append(&blob, remaining).map_err(|error| broken = Some(error))
        });
        broken.map_or(written, Err)?;
        partial.end_keyspace(&keyspace.info)?;
        let (keys, revision, last) =
            (keyspace.view.keys(), keyspace.view.revision(), keyspace.last);
        let of = match chosen.len() {
            1 => String::new(),
            _ => format!("{}: ", keyspace.info.name),
        };
        lines.push(format!(
            "{of}{keys} keys at revision {revision}; the log of {} ends at term {}, index {}",
            survivor.label.name, last.term, last.index
        ));
        if keyspace.undecided > 0 {
            lines.push(format!(
                "{of}Of these, the last {} log entries were not known to be committed; they are in the snapshot",
                keyspace.undecided
            ));
        }
    }
    partial.finish(path)?;
    lines.extend(wanted.misses("other members keep them", survivor.elsewhere.iter()));
    lines.extend(
        wanted.misses(
            "they are eventual or causal and need running members",
            survivor.eventual.iter(),
        ),
    );
    lines.extend(wanted.leaves_out());
    Ok(lines)
}

/// The keyspaces of a stopped member that shall be saved.
fn choose_left<'a>(
    survivor: &'a Survivor,
    wanted: &Wanted,
) -> Result<Vec<&'a RescuedKeyspace>, String> {
    let is_named = |name: &&String| wanted.named.contains(name);
    if let Some(name) = survivor.eventual.iter().find(is_named) {
        return Err(cannot_save_eventual(name));
    }
    let kept: Vec<&String> =
        survivor.keyspaces.iter().map(|keyspace| &keyspace.info.name).collect();
    let others = || survivor.elsewhere.iter().chain(&survivor.eventual);
    let is_nowhere = |name: &&String| !kept.contains(name) && !others().any(|other| other == *name);
    let unknown = wanted.named.iter().find(|name| !kept.contains(name));
    if let Some(name) = unknown.or(wanted.without.iter().find(is_nowhere)) {
        let kept: Vec<&str> = kept.iter().map(|name| name.as_str()).collect();
        let (member, kept) = (&survivor.label.name, kept.join(", "));
        return Err(format!("{member} does not keep a keyspace {name:?}: it keeps {kept}"));
    }
    let is_wanted = |keyspace: &&RescuedKeyspace| wanted.has(&keyspace.info.name);
    let chosen: Vec<&RescuedKeyspace> = survivor.keyspaces.iter().filter(is_wanted).collect();
    if chosen.is_empty() { Err(NOTHING_LEFT.to_owned()) } else { Ok(chosen) }
}

async fn save(path: &Path, wanted: &Wanted, global: &Global) -> Result<(), Failure> {
    let endpoints = global.endpoints()?;
    let (Some(endpoint), true) =
        (endpoints.first(), endpoints.len() == 1 || !global.endpoints_given())
    else {
        let list = endpoints.join(" ");
        let message =
            format!("snapshot must be requested to one selected node, not multiple [{list}]");
        return Err(failed(message));
    };
    let client = global.client_of_cluster()?.only(endpoint)?;
    let mut output = global.output()?;
    let limit = async {
        match global.command_timeout() {
            Some(limit) => tokio::time::sleep(limit).await,
            None => std::future::pending().await,
        }
    };
    // A command that ends early drops the unfinished file, which deletes it.
    tokio::select! {
        saved = save_from(&client, path, wanted, &mut output) => saved?,
        () = limit => return Err(failed("context deadline exceeded".to_owned())),
        () = lock::interrupted() => return Err(failed("interrupted".to_owned())),
    }
    output.flush()
}

fn failed(message: String) -> Failure {
    Failure::new(INTERRUPTED, message)
}

async fn save_from(
    client: &Client,
    path: &Path,
    wanted: &Wanted,
    output: &mut Output,
) -> Result<(), Failure> {
    let names = &wanted.named;
    let list = list(client).await?;
    let chosen = choose(&list.keyspaces, wanted)?;
    let has_list = chosen.len() > 1 || chosen.iter().any(|keyspace| is_leaderless(keyspace));
    let mut partial = Partial::create(path, has_list).map_err(failed)?;
    let mut version = String::new();
    let (mut deleted, mut too_old) = (Vec::new(), Vec::new());
    let can_do_without = names.is_empty() && chosen.len() > 1;
    let cannot = |keyspace: &KeyspaceInfo, why: &str| {
        let name = &keyspace.name;
        let way_out = if can_do_without { wanted.way_out(name) } else { String::new() };
        failed(format!("cannot save keyspace {name:?}: {why}{way_out}"))
    };
    for keyspace in chosen.iter().copied() {
        let copied = match is_leaderless(keyspace) {
            true => copy_eventual(client, keyspace, &mut partial).await,
            false => {
                copy_strong(client, &list, keyspace, &mut partial).await.map(|told| version = told)
            }
        };
        let refusal = match copied {
            Ok(()) => continue,
            Err(NotCopied::Refused(error)) => error,
            Err(NotCopied::Broken(status)) => {
                return Err(cannot(
                    keyspace,
                    &format!("the snapshot stream broke: {}", status.message()),
                ));
            }
            Err(NotCopied::File(why)) => return Err(failed(why)),
        };
        // A keyspace may be left out if nobody asked for it by its name, and another one remains.
        let is_optional = names.is_empty() && deleted.len() + too_old.len() + 1 < chosen.len();
        match refusal.code() {
            Some(Code::NotFound) if is_optional && is_deleted(client, keyspace).await? => {
                deleted.push(&keyspace.name)
            }
            Some(Code::Unimplemented) if is_leaderless(keyspace) => match is_optional {
                true => too_old.push(&keyspace.name),
                false => return Err(cannot(keyspace, TOO_OLD)),
            },
            _ => return Err(cannot(keyspace, &describe(&refusal))),
        }
    }
    partial.finish(path).map_err(failed)?;
    output.line(format!("Snapshot saved at {}", path.display()));
    if !names.is_empty() {
        // The names may come from the environment, where nobody sees them.
        output.line(format!("It has only what was named: {}", names.join(", ")));
    }
    if !version.is_empty() {
        output.line(format!("Server version {version}"));
    }
    let deleted = wanted.misses("they were deleted", deleted.into_iter());
    let too_old = wanted.misses(TOO_OLD, too_old.into_iter());
    [deleted, too_old, wanted.leaves_out()].iter().flatten().for_each(|line| output.line(line));
    Ok(())
}

/// Why a cluster does not save its eventual keyspaces.
const TOO_OLD: &str = "eventual keyspaces are saved only when all members have level 7";

/// Why a keyspace is not in the file.
enum NotCopied {
    /// The stream did not begin, so the file is unchanged.
    Refused(Error),
    /// The stream ended with an error.
    Broken(tonic::Status),
    /// The file cannot be written, or the checksum does not match.
    File(String),
}

/// Adds a strong keyspace to the file. Returns the version of the server.
async fn copy_strong(
    client: &Client,
    list: &KeyspaceListResponse,
    keyspace: &KeyspaceInfo,
    partial: &mut Partial,
) -> Result<String, NotCopied> {
    let client = keeper(client, list, keyspace).await.map_err(NotCopied::Refused)?;
    let mut stream = client.snapshot().await.map_err(NotCopied::Refused)?;
    let mut version = String::new();
    while let Some(piece) = stream.message().await.map_err(NotCopied::Broken)? {
        partial.append(&piece.blob, piece.remaining_bytes).map_err(NotCopied::File)?;
        version = piece.version;
    }
    partial.end_keyspace(keyspace).map_err(NotCopied::File)?;
    Ok(version)
}

/// Adds an eventual keyspace to the file. Its size is not known in advance.
async fn copy_eventual(
    client: &Client,
    keyspace: &KeyspaceInfo,
    partial: &mut Partial,
) -> Result<(), NotCopied> {
    let request = BackupSaveRequest { keyspace: keyspace.id };
    let mut stream = client.backup_save(request).await.map_err(NotCopied::Refused)?;
    while let Some(piece) = stream.message().await.map_err(NotCopied::Broken)? {
        partial.append(&piece.blob, 0).map_err(NotCopied::File)?;
    }
    partial.end_keyspace(keyspace).map_err(NotCopied::File)
}

async fn is_deleted(client: &Client, keyspace: &KeyspaceInfo) -> Result<bool, Failure> {
    Ok(!list(client).await?.keyspaces.iter().any(|now| now.id == keyspace.id))
}

fn cannot_save_eventual(name: &str) -> String {
    format!(
        "keyspace {name:?} is eventual or causal, and --data-dir saves strong keyspaces only: save it from a running cluster"
    )
}

/// The keyspaces of the cluster. A server without keyspaces has the default one only.
async fn list(client: &Client) -> Result<KeyspaceListResponse, Failure> {
    match client.keyspace_list(KeyspaceListRequest {}).await {
        Ok(list) => Ok(list),
        Err(error) if error.code() == Some(Code::Unimplemented) => {
            let name = DEFAULT_KEYSPACE.to_owned();
            let keyspaces = vec![KeyspaceInfo { name, ..KeyspaceInfo::default() }];
            Ok(KeyspaceListResponse { header: None, keyspaces })
        }
        Err(error) => Err(failed(describe(&error))),
    }
}

/// The error for a snapshot of no keyspace.
const NOTHING_LEFT: &str = "--without leaves nothing to save";

/// The named keyspaces, or all if there are no names.
fn choose<'a>(all: &'a [KeyspaceInfo], wanted: &Wanted) -> Result<Vec<&'a KeyspaceInfo>, Failure> {
    let is_unknown = |name: &&String| !all.iter().any(|info| info.name == **name);
    if let Some(name) = wanted.named.iter().chain(&wanted.without).find(is_unknown) {
        let known: Vec<&str> = all.iter().map(|info| info.name.as_str()).collect();
        return Err(failed(format!(
            "there is no keyspace {name:?}: there are {}",
            known.join(", ")
        )));
    }
    let is_chosen = |info: &&KeyspaceInfo| wanted.has(&info.name);
    let chosen: Vec<&KeyspaceInfo> = all.iter().filter(is_chosen).collect();
    if chosen.is_empty() { Err(failed(NOTHING_LEFT.to_owned())) } else { Ok(chosen) }
}
