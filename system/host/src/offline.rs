//! Creates the data directory of a new cluster's member from a backup, ours or etcd's. No member need run.
//!
//! Every member of the new cluster gets a data directory from the same file: the state, and a log that
//! begins where the state ends. The log's first record is a snapshot at the state's last entry, with the new
//! members as its configuration, as if a leader had sent it. All members therefore agree on everything up to
//! there, and the first election continues from the state's term.
//!
//! A backup of several keyspaces gives the new cluster those keyspaces, too. Each is a group with a state of its own,
//! on the members that the module `keyspaces` chooses. All groups share the log.
//!
//! The cluster, its members and their directories get new ids, so that no old member takes the new members
//! for its peers. The cluster's id depends on the restored state, so that members restored from different
//! backups never form a cluster. Two equal restores give the same ids, so the running members also choose a
//! random [history id](crate::Host::history_id).
//!
//! The directory is built under the name `DIR.restoring` and renamed to `DIR` when it is complete and
//! durable. A failure removes the unfinished directory. After a power failure it stays under its temporary
//! name, which no member opens.

mod eventual;
mod keyspaces;
mod ledger;

use crate::backup::{BackupError, BackupFile, CHECKSUM, CLUSTER_MAGIC, ClusterFile, Progress};
use crate::etcd::{self, EtcdFile};
use crate::listing::{self, FOUNDED};
use crate::options::{MemberInfo, find_member, restored_cluster_id};
use crate::{RELEASE, View};
use keyspaces::Plan;
use quorate_base::NodeId;
use quorate_env::fs::{self, File};
use quorate_node::learning::MemberList;
use quorate_raft::{LogId, Membership, SnapshotMeta, Write};
use quorate_storage::engine::{Generations, LsmEngine, Options as EngineOptions};
use quorate_storage::{
    DataDir, DurableState, Log, LogOptions, Meta, RealDisk, Record, files, random_incarnation,
    restore_groups, to_record,
};
use quorate_store::{Applier, Importer, Installer, Keyspace, Options as StoreOptions};
use std::collections::BTreeMap;
use std::io::{ErrorKind, Read};
use std::path::{Path, PathBuf};

pub use keyspaces::Selection;

/// What to restore, and as which member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NewMember {
    /// The data directory to create. It must not exist, or be empty.
    pub data_dir: PathBuf,
    /// Its name, one of `members`.
    pub name: String,
    /// All members of the new cluster, this one included.
    pub members: Vec<MemberInfo>,
    /// Distinguishes clusters whose members have the same addresses.
    pub cluster_token: String,
    /// Do not verify the checksum at the end of the file. The checksums of its chunks are verified all the
    /// same.
    pub skip_hash_check: bool,
    /// Raise the revision by this number and compact everything before. Clients that saw revisions newer than
    /// the backup then notice the restore. 0 keeps revisions and history.
    pub bump_revision: i64,
    /// Turn authentication off. Users and roles stay.
    pub disable_auth: bool,
}

/// A file that a member can be restored from.
#[derive(Debug)]
pub enum Source {
    /// A backup of Quorate.
    Backup(BackupFile),
    /// A snapshot of etcd 3.4 to 3.7.
    Etcd(EtcdFile),
    /// A backup of several keyspaces.
    Cluster(ClusterFile),
}

impl Source {
    /// Opens a file and recognizes its kind by its first bytes.
    ///
    /// # Errors
    /// When the file cannot be read, or is of neither kind.
    pub fn open(path: &Path) -> Result<Source, BackupError> {
        let (at, magic) = etcd::MAGIC;
        let mut head = Vec::new();
        let file = File::open(path);
        let read = file.and_then(|file| file.take(64).read_to_end(&mut head));
        // If the file cannot be read, `BackupFile` reports why.
        if read.is_ok() && head.get(at..at + magic.len()) == Some(&magic) {
            return Ok(Source::Etcd(EtcdFile::open(path)?));
        }
        if head.starts_with(CLUSTER_MAGIC) || head.starts_with(crate::backup::INCREMENT_MAGIC) {
            return Ok(Source::Cluster(ClusterFile::open(path)?));
        }
        Ok(Source::Backup(BackupFile::open(path)?))
    }

    /// Verifies the checksum at the end of the file and returns it.
    ///
    /// # Errors
    /// When the file was cut short or changed.
    pub fn verify(&mut self, progress: Progress) -> Result<[u8; CHECKSUM], BackupError> {
        match self {
            Source::Backup(file) => file.verify(progress),
            Source::Etcd(file) => file.verify(progress),
            Source::Cluster(file) => file.verify(progress),
        }
    }
}

/// The restored member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RestoredMember {
    /// The cluster's id.
    pub cluster_id: u64,
    /// The member's id.
    pub member_id: u64,
    /// The newest revision.
    pub revision: i64,
    /// The number of keys.
    pub keys: u64,
    /// The number of users.
    pub users: usize,
    /// The number of roles.
    pub roles: usize,
    /// Whether authentication is enabled.
    pub auth_enabled: bool,
}

/// A restored member, and the keyspaces of its cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RestoredCluster {
    /// The member. Its numbers are those of the default keyspace.
    pub member: RestoredMember,
    /// The other keyspaces.
    pub keyspaces: Vec<RestoredKeyspace>,
    /// The names of the old cluster's keyspaces that the new one does not have.
    pub left_out: Vec<String>,
    /// A sentence for each setting that was lowered, because the new cluster has too few members.
    pub lowered: Vec<String>,
}

/// A restored keyspace besides the default one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RestoredKeyspace {
    /// Its name.
    pub name: String,
    /// The names of the members that keep it.
    pub members: Vec<String>,
    /// Its newest revision and the number of its keys, if the restored member keeps it. An eventual keyspace and a
    /// ledger have the revision 0.
    pub content: Option<(i64, u64)>,
}

/// A step of the work, for a progress display.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Phase {
    /// The checksum is verified.
    Checking,
    /// The state is written.
    Writing,
}

/// Creates the data directory of a new member from a backup, with all its keyspaces. Blocks. `progress` is called with
/// the phase, the bytes done and the bytes in all, and ends the work by returning false.
///
/// # Errors
/// One sentence for the operator. No new directory exists then.
pub fn restore_member(
    backup: &Path,
    new: &NewMember,
    progress: impl FnMut(Phase, u64, u64) -> bool,
) -> Result<RestoredMember, String> {
    restore_keyspaces(backup, new, &Selection::All, progress).map(|restored| restored.member)
}

/// The same with some of the keyspaces. All members of the new cluster need the same selection.
///
/// # Errors
/// As [`restore_member`].
pub fn restore_keyspaces(
    backup: &Path,
    new: &NewMember,
    selection: &Selection,
    mut progress: impl FnMut(Phase, u64, u64) -> bool,
) -> Result<RestoredCluster, String> {
    let me = find_member(&new.name, &new.members)?;
    refuse_data(&new.data_dir)?;
    let mut source = Source::open(backup).map_err(say)?;
    if !new.skip_hash_check {
        source.verify(&mut |done, all| progress(Phase::Checking, done, all)).map_err(say)?;
    }
    let mut plan = Plan::new(backup, source, selection, &new.members)?;
    let draft = Draft::create(&new.data_dir)?;
    let directory = DataDir::open(&draft.path).map_err(say)?;
    let mut writing = |done, all| progress(Phase::Writing, done, all);
    let names = |ids: &[u64]| {
        let members = new.members.iter().filter(|member| ids.contains(&member.id.0));
        members.map(|member| member.name.clone()).collect()
    };
    let (mut keyspaces, mut journals) = (Vec::new(), Vec::new());
    for ledger in &mut plan.ledgers {
        let (entries, journal) = ledger::fill(&directory, ledger, me.id.0, &mut writing)?.unzip();
        let (name, members) = (ledger.0.name.clone(), names(&ledger.0.members));
        keyspaces.push(RestoredKeyspace { name, members, content: entries.map(|it| (0, it)) });
        journals.extend(journal);
    }
    let (view, left_out) = fill_default(&directory, &mut plan, new, &mut writing)?;
    let everybody = Membership::of(new.members.iter().map(|member| member.id));
    let mut groups = BTreeMap::from([(0, (view.applied(), everybody))]);
    for (keyspace, file) in &mut plan.others {
        let is_mine = keyspace.members.contains(&me.id.0);
        let content = match keyspace.kind.is_leaderless() {
            _ if !is_mine => None,
            false => {
                let membership = Membership::of(keyspace.members.iter().copied().map(NodeId));
                let view = fill(&directory, keyspace, file, &membership, new, &mut writing)?;
                groups.insert(keyspace.id, (view.applied(), membership));
                Some((view.revision(), view.keys()))
            }
            true => {
                journals.push(eventual::journal(keyspace.id));
                Some((0, eventual::fill(&directory, keyspace.id, file, &mut writing)?))
            }
        };
        let members = names(&keyspace.members);
        keyspaces.push(RestoredKeyspace { name: keyspace.name.clone(), members, content });
    }
    let fingerprint = plan.fingerprint(view.fingerprint().value)?;
    let cluster = restored_cluster_id(&new.members, &new.cluster_token, fingerprint);
    let label = new_label(&directory, cluster, &me, new)?;
    begin_log(&directory, label.incarnation, groups, &journals)?;
    directory.store_meta(&label).map_err(say)?;
    let member = describe(&label, &view);
    // The directory must be closed before it is renamed.
    drop((view, directory));
    draft.name(&new.data_dir)?;
    Ok(RestoredCluster { member, keyspaces, left_out, lowered: plan.lowered })
}

/// Records the founders of the new cluster, and returns the label for the directory of one of them.
fn new_label(
    directory: &DataDir,
    cluster: u64,
    me: &MemberInfo,
    new: &NewMember,
) -> Result<Meta, String> {
    let members = new.members.iter().map(MemberInfo::to_member).collect();
    listing::keep(directory, FOUNDED, MemberList { cluster, members })?;
    Ok(Meta {
        cluster_id: cluster,
        member_id: me.id.0,
        name: me.name.clone(),
        created_by: RELEASE.to_owned(),
        incarnation: random_incarnation().map_err(say)?,
    })
}

fn describe(label: &Meta, view: &View) -> RestoredMember {
    let auth = view.auth();
    RestoredMember {
        cluster_id: label.cluster_id,
        member_id: label.member_id,
        revision: view.revision(),
        keys: view.keys(),
        users: auth.users().count(),
        roles: auth.roles().count(),
        auth_enabled: auth.enabled(),
    }
}

/// The id of the cluster that a data directory belongs to; `None` without a readable label. The member may be running.
pub fn cluster_of(data_dir: &Path) -> Option<u64> {
    let disk = RealDisk::open(data_dir).ok()?;
    Meta::load(&disk).ok()?.map(|label| label.cluster_id)
}

fn say(error: impl std::fmt::Display) -> String {
    error.to_string()
}

/// Fails if the directory has any content.
fn refuse_data(path: &Path) -> Result<(), String> {
    let found = match fs::list(path) {
        Ok(names) if names.is_empty() => return Ok(()),
        Ok(_) => "is not empty",
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        Err(error) if error.kind() == ErrorKind::NotADirectory => "is a file",
        Err(error) => return Err(format!("cannot look at {}: {error}", path.display())),
    };
    Err(format!(
        "data directory {} {found}: nothing is overwritten; name another --data-dir, or remove \
         this one if its data is not needed",
        path.display()
    ))
}

/// Writes the state of the default keyspace, with the catalogue of the new cluster. Returns its view, and the names of
/// the old cluster's keyspaces that are not in the catalogue.
fn fill_default(
    directory: &DataDir,
    plan: &mut Plan,
    new: &NewMember,
    progress: &mut dyn FnMut(u64, u64) -> bool,
) -> Result<(View, Vec<String>), String> {
    let engine = create_engine(&directory.state_path())?;
    let mut applier = match &mut plan.default {
        Some(Source::Backup(file)) => install(engine, file, progress)?,
        Some(Source::Etcd(file)) => file.import(engine, progress).map_err(say)?,
        Some(Source::Cluster(_)) => unreachable!("the plan has one backup for each keyspace"),
        None => Importer::new(engine, 0).and_then(Importer::finish).map_err(say)?,
    };
    applier.skip_revisions(new.bump_revision).map_err(say)?;
    if new.disable_auth {
        applier.disable_auth().map_err(say)?;
    }
    let catalogue: Vec<Keyspace> =
        plan.others.iter().map(|(keyspace, _)| keyspace.clone()).collect();
    let ledgers = Vec::from_iter(plan.ledgers.iter().map(|(record, _)| record.clone()));
    let old = applier.keyspaces().clone();
    applier.restore_catalogue(catalogue, ledgers).map_err(say)?;
    let (names, new) = (old.wholes().map(|it| &it.name), applier.keyspaces());
    let names = names.chain(old.ledgers().map(|it| &it.name));
    let left_out =
        names.filter(|it| new.find(it).is_none() && new.ledger(it).is_none()).cloned().collect();
    applier.begin_new_history().map_err(say)?;
    Ok((settle(applier)?, left_out))
}

/// Writes the state of another keyspace, which these members keep.
fn fill(
    directory: &DataDir,
    keyspace: &Keyspace,
    file: &mut BackupFile,
    membership: &Membership,
    new: &NewMember,
    progress: &mut dyn FnMut(u64, u64) -> bool,
) -> Result<View, String> {
    let engine = create_engine(&directory.create_group(keyspace.id).map_err(say)?)?;
    let mut applier = install(engine, file, progress)?;
    applier.skip_revisions(new.bump_revision).map_err(say)?;
    applier.forget_members().map_err(say)?;
    // As in the first entry of a new group: a member that gets this state later learns the configuration from it.
    let (index, term) = applier.applied();
    applier.configure(index + 1, term, &membership.encode()).map_err(say)?;
    settle(applier)
}

fn create_engine(path: &Path) -> Result<LsmEngine, String> {
    let generations = Generations::open(path, EngineOptions::small()).map_err(say)?;
    generations.open_current().map_err(say)
}

fn install(
    engine: LsmEngine,
    file: &mut BackupFile,
    progress: &mut dyn FnMut(u64, u64) -> bool,
) -> Result<Applier<LsmEngine>, String> {
    let mut installer = Installer::new(engine).map_err(say)?;
    file.chunks(progress, |chunk| installer.push(chunk)).map_err(say)?;
    installer.finish(StoreOptions::default()).map_err(say)
}

/// Publishes the state, syncs it, and returns its view.
fn settle(mut applier: Applier<LsmEngine>) -> Result<View, String> {
    let view = applier.publish().map_err(say)?.view;
    let mut engine = applier.into_engine();
    engine.sync().map_err(say)?;
    assert!(engine.is_settled(), "a synced state is on disk");
    Ok(view)
}

/// Creates a log in which each group begins where its state ends, and reads it back as the next start will. `groups`
/// has the index and the term of the last applied entry of each state, and the members of the group. `journals` begin
/// the eventual keyspaces.
fn begin_log(
    directory: &DataDir,
    incarnation: u64,
    groups: BTreeMap<u64, ((u64, u64), Membership)>,
    journals: &[Record],
) -> Result<(), String> {
    let disk = || directory.log_disk().map_err(say);
    let (mut log, _) = Log::open(disk()?, LogOptions::new(incarnation)).map_err(say)?;
    for (group, ((index, term), membership)) in &groups {
        // For a state with no applied entry, an empty log is the right one.
        if *index > 0 {
            let last = LogId { term: *term, index: *index };
            let snapshot = Write::Snapshot(SnapshotMeta { last, membership: membership.clone() });
            let writes = [Write::Vote { term: *term, vote: None }, snapshot];
            log.append(&writes.map(|write| to_record(*group, write))).map_err(say)?;
        }
    }
    log.append(journals).map_err(say)?;
    log.sync().map_err(say)?;
    drop(log);
    let again = LogOptions { must_exist: true, ..LogOptions::new(incarnation) };
    let (mut log, recovered) = Log::open(disk()?, again).map_err(say)?;
    let state = |(group, (applied, membership)): (&u64, &((u64, u64), Membership))| {
        (*group, DurableState { applied: *applied, config: None, initial: membership.clone() })
    };
    let restored = restore_groups(&mut log, &recovered, groups.iter().map(state).collect())?;
    for (group, ((index, term), membership)) in groups {
        let restored = &restored[&group];
        let last = LogId { term, index };
        assert_eq!(restored.base, last, "the log of group {group} begins where the state ends");
        assert_eq!(restored.last_index, index, "there is nothing in the log of group {group} yet");
        assert_eq!(
            restored.membership, membership,
            "the new members of group {group} are in force"
        );
    }
    Ok(())
}

/// An unfinished data directory. Dropping it removes the directory unless it was renamed.
struct Draft {
    path: PathBuf,
    is_named: bool,
}

impl Draft {
    fn create(data_dir: &Path) -> Result<Draft, String> {
        let parent = parent_of(data_dir);
        let cannot =
            |path: &Path, error| format!("cannot create the directory {}: {error}", path.display());
        fs::create_directories(parent, fs::SHARED).map_err(|error| cannot(parent, error))?;
        let Some(path) = draft_of(data_dir) else {
            return Err(format!("{} is no name for a data directory", data_dir.display()));
        };
        match fs::create_directory(&path, fs::PRIVATE) {
            Ok(()) => Ok(Draft { path, is_named: false }),
            Err(error) if error.kind() == ErrorKind::AlreadyExists => Err(format!(
                "{} exists: another restore is under way, or one was cut short; if none is, \
                 remove that directory and try again",
                path.display()
            )),
            Err(error) => Err(cannot(&path, error)),
        }
    }

    /// Renames the directory to its final name and syncs the parent directory.
    fn name(mut self, data_dir: &Path) -> Result<(), String> {
        let renamed = files::rename(&self.path, data_dir);
        renamed.map_err(|error| format!("cannot name {}: {error}", data_dir.display()))?;
        self.is_named = true;
        Ok(())
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        if !self.is_named {
            // If this fails, the directory keeps its `.restoring` name, and the next restore reports it.
            let _ = fs::remove_directory(&self.path);
        }
    }
}

/// The directory in which a restore of this data directory works until it is complete.
pub(crate) fn draft_of(data_dir: &Path) -> Option<PathBuf> {
    let mut name = data_dir.file_name()?.to_owned();
    name.push(".restoring");
    Some(parent_of(data_dir).join(name))
}

fn parent_of(path: &Path) -> &Path {
    match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        Some(_) | None => Path::new("."),
    }
}
