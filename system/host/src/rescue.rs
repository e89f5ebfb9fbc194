//! Recovers the data of a cluster that has lost its quorum for good: writes a backup of a stopped member.
//!
//! Without a quorum nobody can say which log entries are committed, and a surviving member may not decide it alone. An
//! operator may. Every acknowledged write is in the logs of a quorum, so the survivor whose log ends with the highest
//! (term, index) misses the fewest (the rule for votes in Raft, section 5.4.1).
//!
//! The backup is that member's state with *all* entries of its log applied, also those that it does not know to be
//! committed. Leaving them out could lose an acknowledged write. Including them can only apply a write whose client got
//! no response.
//!
//! The directory is locked and copied, and the log is applied to the copy. If the lost machines return after all, the
//! member can still take part in its old cluster.

use crate::group::OpenState;
use crate::group::applier::decode;
use crate::{View, backup};
use bytes::Bytes;
use quorate_env::fs::{self, File, Open};
use quorate_raft::{LogId, Membership, Restored};
use quorate_storage::engine::{Generations, Limits, LsmEngine, Resources};
use quorate_storage::{DataDir, Log, LogOptions, Meta, restore_groups};
use quorate_store::{Applier, DEFAULT_KEYSPACE, Keyspace};
use quorate_wire::native::v1::KeyspaceInfo;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::io::{Error, ErrorKind};
use std::path::{Path, PathBuf};

/// Entries that are applied before the next publication, which frees their events.
const BATCH: usize = 2_048;

/// The result of a rescue.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Rescued {
    /// The member's label.
    pub label: Meta,
    /// The last entry of its log. Among several survivors, the one with the highest pair misses the fewest writes.
    pub last: LogId,
    /// Entries at the end of the log that the member did not know to be committed. The backup includes them.
    pub undecided: u64,
    /// The newest revision.
    pub revision: i64,
    /// The number of keys.
    pub keys: u64,
}

/// Writes a backup of a stopped member's default keyspace. Blocks. Copies the directory to `scratch`, which must not
/// exist and is removed afterwards. `send` takes the backup's blobs in order, each with the number of bytes that still
/// follow, and ends the work by returning an error.
///
/// # Errors
/// One sentence for the operator: there is no such directory, a process uses it, it is damaged, or there is no space.
pub fn rescue(
    data_dir: &Path,
    scratch: &Path,
    send: impl FnMut(Bytes, u64) -> Result<(), ()>,
) -> Result<Rescued, String> {
    let survivor = Survivor::open(data_dir, scratch)?;
    let default = &survivor.keyspaces[0];
    default.write(send)?;
    Ok(Rescued {
        label: survivor.label.clone(),
        last: default.last,
        undecided: default.undecided,
        revision: default.view.revision(),
        keys: default.view.keys(),
    })
}

/// A copy of a stopped member's data, with all entries of its log applied. Dropping it removes the copy.
pub struct Survivor {
    /// The member's label.
    pub label: Meta,
    /// The keyspaces that the member keeps. The default one is the first.
    pub keyspaces: Vec<RescuedKeyspace>,
    /// The names of the strong keyspaces that only other members keep, or of which this member lacks a shard.
    pub elsewhere: Vec<String>,
    /// The names of the keyspaces that are not strong, which are left out: one member may lack keys and acknowledged
    /// writes.
    pub eventual: Vec<String>,
    // The fields are dropped in their order: the copy is removed when its files are closed.
    _directory: DataDir,
    _copy: Copy,
    _original: DataDir,
}

/// A keyspace of a stopped member.
pub struct RescuedKeyspace {
    /// Its name, id, kind and settings.
    pub info: KeyspaceInfo,
    /// The last entry of its log. Among several survivors, the one with the highest pair misses the fewest writes.
    pub last: LogId,
    /// Entries at the end of the log that the member did not know to be committed. They are applied.
    pub undecided: u64,
    /// Its state.
    pub view: View,
    _generations: Generations,
}

impl RescuedKeyspace {
    /// Writes a backup. `send` is that of [`rescue`].
    ///
    /// # Errors
    /// One sentence for the operator: `send` ended the work, or the state cannot be read.
    pub fn write(&self, send: impl FnMut(Bytes, u64) -> Result<(), ()>) -> Result<(), String> {
        backup::write(&self.view, send).map_err(|stopped| match stopped {
            backup::Stopped::Reader => "interrupted".to_owned(),
            backup::Stopped::State(error) => error,
        })
    }
}

impl Survivor {
    /// Copies the data directory of a stopped member to `scratch`, which must not exist, and applies its log there.
    /// Blocks.
    ///
    /// # Errors
    /// As [`rescue`].
    pub fn open(data_dir: &Path, scratch: &Path) -> Result<Survivor, String> {
        let label = data_dir.join("meta");
        match fs::entry(&label) {
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::NotFound => {
                return Err(format!(
                    "{} is no data directory of a member: it has no file {}",
                    data_dir.display(),
                    label.display()
                ));
            }
            Err(error) => return Err(format!("cannot look at {}: {error}", data_dir.display())),
        }
        // Locked until the end, so that nobody starts the member while its directory is copied.
        let original = DataDir::open(data_dir).map_err(say)?;
        let copy = Copy::of(original.path(), scratch)?;
        let directory = DataDir::open(&copy.path).map_err(say)?;
        let label = directory.meta().map_err(say)?.ok_or("the label vanished")?;
        let mut groups = apply_logs(&directory, &label)?;
        let (_, mut default) = groups.pop_first().expect("every member has group 0");
        default.info.name = DEFAULT_KEYSPACE.to_owned();
        let (mut keyspaces, mut elsewhere, mut eventual) = (vec![default], Vec::new(), Vec::new());
        let catalogue = keyspaces[0].view.keyspaces().clone();
        // A sharded keyspace is of use only with all its shards.
        let kept: Vec<u64> = groups.keys().copied().collect();
        let has_all = |whole: &&Keyspace| catalogue.shards(whole).all(|it| kept.contains(&it.id));
        let saved =
            |whole| catalogue.shards(whole).take(if has_all(&whole) { usize::MAX } else { 1 });
        for keyspace in catalogue.wholes().flat_map(saved) {
            match groups.remove(&keyspace.id).filter(|_| has_all(&keyspace)) {
                _ if keyspace.kind.is_leaderless() => {
                    eventual.push(keyspace.name.clone());
                }
                Some(group) => {
                    keyspaces.push(RescuedKeyspace { info: backup::describe(keyspace), ..group });
                }
                None => elsewhere.push(keyspace.name.clone()),
            }
        }
        eventual.extend(catalogue.ledgers().map(|ledger| ledger.name.clone()));
        let (_directory, _copy, _original) = (directory, copy, original);
        Ok(Survivor { label, keyspaces, elsewhere, eventual, _directory, _copy, _original })
    }
}

fn say(error: impl std::fmt::Display) -> String {
    error.to_string()
}

/// Opens the states of all strong groups that the log has, and applies the whole log to them.
fn apply_logs(directory: &DataDir, label: &Meta) -> Result<BTreeMap<u64, RescuedKeyspace>, String> {
    let options = LogOptions { must_exist: true, ..LogOptions::new(label.incarnation) };
    let (mut log, recovered) =
        Log::open(directory.log_disk().map_err(say)?, options).map_err(say)?;
    let tables = crate::Descriptors::of_process().tables;
    let resources = Resources::in_locked_directory(Limits::small(), tables);
    let mut states = BTreeMap::new();
    let strong =
        recovered.groups.iter().filter(|(id, group)| !crate::replicas::is_journal(**id, group));
    for group in strong.map(|(id, _)| *id).chain([0]) {
        let path = directory.create_group(group).map_err(say)?;
        if let Entry::Vacant(entry) = states.entry(group) {
            entry.insert(OpenState::open(&path, &resources)?);
        }
    }
    let nobody = Membership::default();
    let durable = states.iter().map(|(group, state)| (*group, state.durable(&nobody))).collect();
    let mut restored = restore_groups(&mut log, &recovered, durable)?;
    let apply = |(group, state): (u64, OpenState)| {
        let restored = restored.remove(&group).expect("every group was asked for");
        Ok((group, apply_log(state, restored)?))
    };
    states.into_iter().map(apply).collect()
}

fn apply_log(state: OpenState, restored: Restored) -> Result<RescuedKeyspace, String> {
    let OpenState { mut applier, generations: _generations, .. } = state;
    let last = LogId { term: last_term(&restored), index: restored.last_index };
    // Applied entries are committed, even if the log does not record that.
    let undecided = last.index.saturating_sub(restored.commit.max(restored.applied));
    apply_all(&mut applier, restored)?;
    let view = applier.publish().map_err(say)?.view;
    let info = KeyspaceInfo::default();
    Ok(RescuedKeyspace { info, last, undecided, view, _generations })
}

fn last_term(restored: &Restored) -> u64 {
    restored.term_starts.last().map_or(restored.base.term, |(_, term)| *term)
}

fn apply_all(applier: &mut Applier<LsmEngine>, restored: Restored) -> Result<(), String> {
    for (done, entry) in restored.entries.into_iter().enumerate() {
        if let Some(membership) = Membership::of_payload(&entry.payload) {
            applier.configure(entry.index, entry.term, &membership.encode()).map_err(say)?;
        } else {
            let command = decode(&entry).map_err(say)?;
            applier.apply_proposal(entry.index, entry.term, command.as_ref()).map_err(say)?;
        }
        if done % BATCH == BATCH - 1 {
            applier.publish().map_err(say)?;
        }
    }
    Ok(())
}

/// A copy of a data directory. Dropping it removes the copy.
struct Copy {
    path: PathBuf,
}

impl Copy {
    fn of(original: &Path, path: &Path) -> Result<Copy, String> {
        match fs::create_directory(path, fs::PRIVATE) {
            Ok(()) => {}
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                return Err(format!(
                    "{} exists: another rescue is under way, or one was cut short; if none is, \
                     remove that directory and try again",
                    path.display()
                ));
            }
            Err(error) => return Err(cannot(original, path, &error)),
        }
        let copy = Copy { path: path.to_path_buf() };
        copy_tree(original, path).map_err(|error| cannot(original, path, &error))?;
        Ok(copy)
    }
}

fn cannot(original: &Path, path: &Path, error: &Error) -> String {
    format!("cannot copy {} to {}: {error}", original.display(), path.display())
}

fn copy_tree(from: &Path, to: &Path) -> Result<(), Error> {
    for name in fs::list(from)? {
        let (source, target) = (from.join(&name), to.join(name));
        if let fs::Entry::Directory(_) = fs::entry(&source)? {
            fs::create_directory(&target, fs::PRIVATE)?;
            copy_tree(&source, &target)?;
        } else {
            let mut source = std::io::BufReader::with_capacity(1 << 20, File::open(source)?);
            std::io::copy(&mut source, &mut File::with(target, Open::New)?)?;
        }
    }
    Ok(())
}

impl Drop for Copy {
    fn drop(&mut self) {
        // If this fails, the next rescue reports the leftover directory.
        let _ = fs::remove_directory(&self.path);
    }
}
