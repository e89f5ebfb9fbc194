//! `snapshot save`: copies the keyspaces of a cluster to a file.
//!
//! The copy is written to `FILE.part`, checked against the SHA-256 at the end of each stream, synced, and only then
//! renamed. A file with the final name is therefore complete, even after a power failure.
//!
//! The backup of one strong keyspace is a file of the format that a member streams, which etcdctl saves as well. The
//! backups of several keyspaces are together in one file (`quorate_host::backup`). An eventual keyspace always needs
//! such a file, for its settings.
//!
//! Several keyspaces are read at one cut, if the cluster's level allows it.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use crate::ctl::keyspace::is_leaderless;
use clap::Args;
use quorate_client::native::{
    BackupSaveRequest, KeyspaceInfo, KeyspaceListRequest, KeyspaceListResponse, KeyspaceReplica,
};
use quorate_client::{Client, Error};
use quorate_host::backup::{Base, Origin, whole_name};
use quorate_store::DEFAULT_KEYSPACE;
use tonic::Code;

use super::gaps::Gap;
use super::partial::Partial;
use super::progress::Progress;
use super::stopped::save_stopped;
use crate::ctl::cut::{self, Cut, Losses};
use crate::ctl::failure::{ERROR, Failure, INTERRUPTED, describe};
use crate::ctl::global::Global;
use crate::ctl::json::{self, Object};
use crate::ctl::keeper::keeper;
use crate::ctl::lock;
use crate::ctl::output::Format;

/// Arguments of `snapshot save`.
#[derive(Debug, Args)]
#[command(
    after_help = "Saves all keyspaces, or those that --keyspace names. They are saved at one consistent cut: the file has every write that was
acknowledged before, and with each write everything that its session had read and written. Clients go on meanwhile.
Users and roles are saved with the default keyspace. While authentication is on, the user needs the role root.
A keyspace without a quorum cannot be saved: --without saves the others. --data-dir saves strong keyspaces only.
An eventual or a causal keyspace is saved from the replicas that answer, and the command says what it may lack.
A ledger is in no cut: it is saved up to a verified checkpoint after the cut.

Examples:
  quorate snapshot save backup.db
  quorate snapshot save --all monday.db
  quorate snapshot save --all tuesday.db --since monday.db
  quorate snapshot save --endpoints 127.0.0.1:2379 backup_$(date +%Y%m%d_%H%M%S).db
  quorate snapshot save shops.db --keyspace orders,stock
  quorate snapshot save rest.db --without orders

  # A quorum is lost for good: from each stopped survivor; restore the one with the highest term, then index
  quorate snapshot save --data-dir n1.quorate n1.db

There is no time limit unless --command-timeout gives one."
)]
pub struct Arguments {
    /// Where to put the backup; a file of that name is replaced when the new one is complete
    #[arg(value_name = "FILE")]
    file: Vec<OsString>,
    /// Save all keyspaces at one consistent cut, or fail; without it, a cluster with older builds saves one keyspace
    /// after the other
    #[arg(long)]
    all: bool,
    /// Save only what differs from this earlier backup, which a restore then needs too
    #[arg(long, value_name = "EARLIER")]
    since: Option<PathBuf>,
    /// Read a stopped member's data directory instead of asking a running one; needs room for a copy of it beside FILE
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// With --data-dir: save sharded keyspaces too, although their shards may have halves of transactions
    #[arg(long, requires = "data_dir")]
    torn_shards: bool,
    /// Save all keyspaces but these
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    without: Vec<String>,
}

/// The keyspaces that the operator wants to save.
#[derive(Debug, Clone)]
pub struct Wanted {
    /// Those in --keyspace; empty for all.
    pub named: Vec<String>,
    /// Those in --without.
    pub without: Vec<String>,
    /// --all was given.
    is_all: bool,
    /// --torn-shards was given.
    pub allows_torn: bool,
}

impl Wanted {
    pub fn has(&self, name: &str) -> bool {
        match self.named.is_empty() {
            true => !self.without.iter().any(|other| other == name),
            false => self.named.iter().any(|other| other == name),
        }
    }

    /// The line about keyspaces that are missing for this reason. An operator who named keyspaces does not expect
    /// others.
    pub fn misses<'a>(&self, why: &str, names: impl Iterator<Item = &'a String>) -> Option<String> {
        let is_expected = |name: &&String| self.named.is_empty() && self.has(name);
        let names: Vec<&str> = names.filter(is_expected).map(String::as_str).collect();
        let list = names.join(", ");
        (!names.is_empty()).then(|| format!("Not in the backup, because {why}: {list}"))
    }

    /// How to save the others although this keyspace cannot be saved.
    fn way_out(&self, name: &str) -> String {
        let names: Vec<&str> = self.without.iter().map(String::as_str).chain([name]).collect();
        let instead = if self.is_all { " instead of --all" } else { "" };
        format!("; save the others with --without {}{instead}", names.join(","))
    }

    /// The line about the keyspaces in --without.
    pub fn leaves_out(&self) -> Option<String> {
        let list = self.without.join(", ");
        (!list.is_empty()).then(|| format!("Not in the backup, because of --without: {list}"))
    }
}

pub async fn run(arguments: Arguments, global: &Global) -> Result<(), Failure> {
    let [path] = arguments.file.as_slice() else {
        return Err(Failure::arguments("snapshot save expects one argument <filename>"));
    };
    let wanted = Wanted {
        named: global.keyspaces().to_vec(),
        without: arguments.without,
        is_all: arguments.all,
        allows_torn: arguments.torn_shards,
    };
    if !wanted.named.is_empty() && !wanted.without.is_empty() {
        return Err(Failure::arguments(
            "--keyspace names what to save, and --without what to leave out: use one of them",
        ));
    }
    if wanted.is_all && !(wanted.named.is_empty() && wanted.without.is_empty()) {
        return Err(Failure::arguments(
            "--all saves every keyspace: leave it out to choose some with --keyspace (or QUORATE_KEYSPACE) or --without",
        ));
    }
    let path = Path::new(path);
    let Some(data_dir) = arguments.data_dir else {
        let base = arguments.since.map(|since| open_base(&since, path)).transpose()?;
        return save(&Saving { path, wanted: &wanted, base: base.as_ref() }, global).await;
    };
    if wanted.is_all || arguments.since.is_some() {
        return Err(Failure::arguments(
            "--all and --since need a running cluster: leave them out with --data-dir",
        ));
    }
    save_stopped(path.to_owned(), data_dir, wanted, global).await
}

/// Checks the backup in --since, against which an increment is saved at `path`.
fn open_base(since: &Path, path: &Path) -> Result<Base, Failure> {
    let mut progress = Progress::new();
    let base = Base::open(since, &mut |done, all| {
        progress.show("checking", done, all);
        true
    });
    let base = base.map_err(|why| Failure::new(ERROR, why))?;
    let mut unfinished = path.as_os_str().to_owned();
    unfinished.push(".part");
    let is_needed = |path: &&Path| path.canonicalize().is_ok_and(|path| base.files.contains(&path));
    if let Some(path) = [path, Path::new(&unfinished)].into_iter().find(is_needed) {
        let path = path.display();
        return Err(Failure::arguments(format!(
            "the increment would replace {path}, which it needs: choose another name"
        )));
    }
    Ok(base)
}

/// What is saved from a running cluster, and where.
#[derive(Clone, Copy)]
struct Saving<'a> {
    path: &'a Path,
    wanted: &'a Wanted,
    base: Option<&'a Base>,
}

async fn save(saving: &Saving<'_>, global: &Global) -> Result<(), Failure> {
    let endpoints = global.endpoints()?;
    let (Some(endpoint), true) =
        (endpoints.first(), endpoints.len() == 1 || !global.endpoints_given())
    else {
        let list = endpoints.join(" ");
        let message = format!(
            "snapshot must be requested to one selected node, not multiple [{list}]: name one member in --endpoints"
        );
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
    let Report { lines, gaps } = tokio::select! {
        saved = saving.repeat(&client) => saved?,
        () = limit => return Err(failed("context deadline exceeded".to_owned())),
        () = lock::interrupted() => return Err(failed("interrupted".to_owned())),
    };
    if matches!(output.format, Format::Json) {
        let object = Object::new().string("path", &saving.path.display().to_string());
        let object = object.raw("notes", &json::list(lines.iter().map(|it| json::string(it))));
        output.line(object.raw("mayLack", &json::list(gaps.iter().map(Gap::as_json))).end());
    } else {
        lines.into_iter().chain(gaps.iter().map(Gap::line)).for_each(|line| output.line(line));
    }
    output.flush()
}

fn failed(message: String) -> Failure {
    Failure::new(INTERRUPTED, message)
}

/// What the operator is told of a saved file.
struct Report {
    lines: Vec<String>,
    gaps: Vec<Gap>,
}

/// Why an attempt has saved nothing.
enum NotSaved {
    /// Another cut may succeed.
    CutLost(Failure),
    Failed(Failure),
}

impl From<Failure> for NotSaved {
    fn from(failure: Failure) -> NotSaved {
        NotSaved::Failed(failure)
    }
}

impl Saving<'_> {
    /// Saves the file, with another cut if one is lost.
    async fn repeat(&self, client: &Client) -> Result<Report, Failure> {
        let mut losses = Losses::default();
        loop {
            match self.attempt(client).await {
                Ok(report) => return Ok(report),
                Err(NotSaved::CutLost(_)) if losses.allow_another().await => {}
                Err(NotSaved::CutLost(failure) | NotSaved::Failed(failure)) => return Err(failure),
            }
        }
    }

    /// True if the file has a list of keyspaces, and not only the content of one.
    fn has_list(&self, chosen: &[&KeyspaceInfo]) -> bool {
        let needs_settings =
            chosen.iter().any(|it| is_leaderless(it) || it.is_ledger() || it.sharding.is_some());
        self.wanted.is_all || self.base.is_some() || chosen.len() > 1 || needs_settings
    }

    async fn attempt(&self, client: &Client) -> Result<Report, NotSaved> {
        let list = list(client).await?;
        let chosen = choose(&list.keyspaces, self.wanted)?;
        let needs_cut = self.wanted.is_all || chosen.iter().any(|it| it.sharding.is_some());
        if !self.has_list(&chosen) {
            return self.copy_all(client, &list, 0).await;
        }
        match Cut::begin(client).await {
            Ok(cut) => self.copy_all(client, &cut.list, cut.number).await,
            Err(error) if error.code() == Some(Code::Unimplemented) && !needs_cut => {
                let mut report = self.copy_all(client, &list, 0).await?;
                report.lines.push(NO_CUT.to_owned());
                Ok(report)
            }
            Err(error) => Err(not_saved(
                &error,
                format!("cannot begin a consistent cut: {}", describe(&error)),
            )),
        }
    }

    fn create(&self, list: &KeyspaceListResponse, has_list: bool) -> Result<Partial, String> {
        let cluster = list.header.as_ref().map_or(0, |header| header.cluster_id);
        let origin = self.base.map(|base| base.origin.clone()).unwrap_or_default();
        if origin.cluster != 0 && origin.cluster != cluster {
            return Err(format!(
                "the backup in --since comes from cluster {:x}, and this is cluster {cluster:x}: save a whole backup",
                origin.cluster
            ));
        }
        Partial::create(self.path, has_list.then_some(Origin { cluster, ..origin }))
    }

    /// Saves the wanted keyspaces of the list, at a cut unless its number is 0.
    async fn copy_all(
        &self,
        client: &Client,
        list: &KeyspaceListResponse,
        cut: u64,
    ) -> Result<Report, NotSaved> {
        let (Saving { path, wanted, base }, mut gaps) = (*self, Vec::new());
        let (names, chosen) = (&wanted.named, choose(&list.keyspaces, wanted)?);
        let mut partial = self.create(list, self.has_list(&chosen)).map_err(failed)?;
        let (mut version, mut deleted, mut too_old) = (String::new(), Vec::new(), Vec::new());
        let can_do_without = names.is_empty() && chosen.len() > 1;
        let cannot = |keyspace: &KeyspaceInfo, why: &str| {
            let name = &keyspace.name;
            let way_out =
                if can_do_without { wanted.way_out(whole_name(keyspace)) } else { String::new() };
            format!("cannot save keyspace {name:?}: {why}{way_out}")
        };
        for (index, keyspace) in chosen.iter().copied().enumerate() {
            let label =
                format!("keyspace {} of {}, {}: read", index + 1, chosen.len(), keyspace.name);
            let increment = base.map(|base| base.increment(keyspace)).transpose();
            partial.begin_keyspace(label, increment.map_err(|error| failed(error.to_string()))?);
            let refusal =
                match copy(client, (list, cut), keyspace, &mut partial, &mut version).await {
                    Ok(silent) => {
                        gaps.extend(Gap::all_of(&keyspace.name, &silent));
                        continue;
                    }
                    Err(NotCopied::Refused(error)) => error,
                    Err(NotCopied::Broken(status)) => {
                        let why = format!("the snapshot stream broke: {}", status.message());
                        return Err(not_saved(&cut::broken(&status), cannot(keyspace, &why)));
                    }
                    Err(NotCopied::File(why)) => return Err(failed(why).into()),
                };
            // A keyspace may be left out if nobody asked for it by its name, and another one remains.
            let is_optional = names.is_empty() && deleted.len() + too_old.len() + 1 < chosen.len();
            match refusal.code() {
                // The next cut does not have the keyspace.
                Some(Code::NotFound) if cut > 0 => {
                    return Err(NotSaved::CutLost(failed(cannot(keyspace, &describe(&refusal)))));
                }
                Some(Code::NotFound) if is_optional && is_deleted(client, keyspace).await? => {
                    deleted.push(&keyspace.name)
                }
                Some(Code::Unimplemented) if is_leaderless(keyspace) => match is_optional {
                    true => too_old.push(&keyspace.name),
                    false => return Err(failed(cannot(keyspace, TOO_OLD)).into()),
                },
                // No other keyspace can be saved either.
                Some(Code::PermissionDenied) => {
                    let why = format!("{}: a backup needs the role root", describe(&refusal));
                    return Err(failed(why).into());
                }
                _ => return Err(not_saved(&refusal, cannot(keyspace, &describe(&refusal)))),
            }
        }
        partial.finish(path).map_err(failed)?;
        let missing = [
            wanted.misses("they were deleted", deleted.into_iter()),
            wanted.misses(TOO_OLD, too_old.into_iter()),
            wanted.leaves_out(),
        ];
        Ok(Report {
            lines: self.lines(&version).into_iter().chain(missing).flatten().collect(),
            gaps,
        })
    }

    /// What the operator is told of any saved file.
    fn lines(&self, version: &str) -> [Option<String>; 4] {
        let names = &self.wanted.named;
        [
            Some(format!("Snapshot saved at {}", self.path.display())),
            self.base.map(|base| {
                format!("It is an increment: a restore also needs {}", base.files[0].display())
            }),
            // The names may come from the environment, where nobody sees them.
            (!names.is_empty())
                .then(|| format!("It has only what was named: {}", names.join(", "))),
            (!version.is_empty()).then(|| format!("Server version {version}")),
        ]
    }
}

fn not_saved(error: &Error, message: String) -> NotSaved {
    if cut::is_lost(error) { NotSaved::CutLost(failed(message)) } else { failed(message).into() }
}

/// What a cluster without cuts has done.
const NO_CUT: &str = "The keyspaces were saved one after the other, because a consistent cut needs feature level 10 on all members";

/// Why a cluster does not save its eventual keyspaces.
const TOO_OLD: &str = "eventual keyspaces are saved only when all members have feature level 7";

/// Why a keyspace is not in the file.
pub enum NotCopied {
    /// The stream did not begin, so the file is unchanged.
    Refused(Error),
    /// The stream ended with an error.
    Broken(tonic::Status),
    /// The file cannot be written, or the checksum does not match.
    File(String),
}

/// Adds a keyspace of the list to the file, and notes the version of the server. Without a cut, a strong keyspace needs
/// etcd's call.
///
/// Returns the replicas that did not answer.
async fn copy(
    client: &Client,
    (list, cut): (&KeyspaceListResponse, u64),
    keyspace: &KeyspaceInfo,
    partial: &mut Partial,
    version: &mut String,
) -> Result<Vec<KeyspaceReplica>, NotCopied> {
    if keyspace.is_ledger() {
        return super::ledger::copy(client, keyspace, partial).await.map(|()| Vec::new());
    }
    let client = match is_leaderless(keyspace) {
        true => client.clone(),
        false => keeper(client, list, keyspace).await.map_err(NotCopied::Refused)?,
    };
    let mut append = |blob: &[u8], remaining, told: String| {
        if !told.is_empty() {
            *version = told;
        }
        partial.append(blob, remaining).map_err(NotCopied::File)
    };
    let mut silent = Vec::new();
    if cut == 0 && !is_leaderless(keyspace) {
        let mut stream = client.snapshot().await.map_err(NotCopied::Refused)?;
        while let Some(piece) = stream.message().await.map_err(NotCopied::Broken)? {
            append(&piece.blob, piece.remaining_bytes, piece.version)?;
        }
    } else {
        let request = BackupSaveRequest { keyspace: keyspace.id, cut };
        let mut stream = client.backup_save_available(request).await.map_err(NotCopied::Refused)?;
        while let Some(piece) = stream.message().await.map_err(NotCopied::Broken)? {
            append(&piece.blob, piece.remaining_bytes, piece.version)?;
        }
        silent = Client::backup_gaps(&mut stream).await.map_err(NotCopied::Broken)?;
    }
    partial.end_keyspace(keyspace, &silent).map_err(NotCopied::File)?;
    Ok(silent)
}

async fn is_deleted(client: &Client, keyspace: &KeyspaceInfo) -> Result<bool, Failure> {
    Ok(!list(client).await?.keyspaces.iter().any(|now| now.id == keyspace.id))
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
pub const NOTHING_LEFT: &str = "--without leaves nothing to save";

/// The named keyspaces, or all if there are no names.
fn choose<'a>(all: &'a [KeyspaceInfo], wanted: &Wanted) -> Result<Vec<&'a KeyspaceInfo>, Failure> {
    let is_unknown = |name: &&String| !all.iter().any(|info| whole_name(info) == *name);
    if let Some(name) = wanted.named.iter().chain(&wanted.without).find(is_unknown) {
        let mut known: Vec<&str> = all.iter().map(whole_name).collect();
        known.dedup();
        return Err(failed(format!(
            "there is no keyspace {name:?}: there are {}",
            known.join(", ")
        )));
    }
    let is_chosen = |info: &&KeyspaceInfo| wanted.has(whole_name(info));
    let chosen: Vec<&KeyspaceInfo> = all.iter().filter(is_chosen).collect();
    if chosen.is_empty() { Err(failed(NOTHING_LEFT.to_owned())) } else { Ok(chosen) }
}
