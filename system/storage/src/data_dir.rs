//! A member's data directory: its layout, its lock and its label.
//!
//! ```text
//! D/lock       locked with flock while the process runs; has its process id
//! D/meta       the label (see `meta`), written after everything else exists
//! D/founded    the initial members, if this is one of them or a restored one
//! D/learned    the member list that a later member received when it joined
//! D/log/       segments of the replicated log
//! D/log-end    how far the log was synced; the host writes it
//! D/state/     the state engine of group 0
//! D/groups/7/state/    the state engine of group 7
//! D/groups/7.removed/  what is left of a group whose removal was interrupted
//! ```
//!
//! The kernel releases the lock when the process ends, however it ends. The label is written after
//! the log was created. So a directory with a label but without a log has lost its log, and one
//! with a log but without a label was never used and may start over.

use crate::disk::{DiskError, DiskOp};
use crate::log::GroupId;
use crate::meta::{Meta, MetaError};
use crate::real_disk::RealDisk;
use quorate_env::fs::{self, Entry, File, Lock};
use std::io;
use std::path::{Path, PathBuf};

/// The directory of all groups but group 0. It is created with the first of them.
const GROUPS: &str = "groups";

/// The end of the name of a group's directory that is being removed.
const REMOVED: &str = ".removed";

/// An open, locked data directory.
#[derive(Debug)]
pub struct DataDir {
    path: PathBuf,
    disk: RealDisk,
    _lock: Lock,
}

/// The fields release what they hold. The implementation is a part of the released interface.
impl Drop for DataDir {
    fn drop(&mut self) {}
}

/// A data directory that cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum DataDirError {
    /// The file system failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The label is damaged, or belongs to another member or cluster.
    #[error(transparent)]
    Meta(#[from] MetaError),
    /// Another process uses the directory.
    #[error(
        "data directory {path} is in use by process {process}: stop that process, or start with \
         another --data-dir"
    )]
    InUse {
        /// The directory.
        path: String,
        /// The process id in the lock file, or "unknown".
        process: String,
    },
}

impl DataDir {
    /// Creates the directory if it does not exist (mode 0700), and locks it. Finishes removals of groups that a crash interrupted.
    pub fn open(path: impl AsRef<Path>) -> Result<DataDir, DataDirError> {
        let path = path.as_ref().to_path_buf();
        create_private(&path)?;
        let lock = lock(&path)?;
        for part in ["log", "state"] {
            create_private(&path.join(part))?;
        }
        let disk = RealDisk::open(&path)?;
        // The names of the subdirectories must be durable before anything in them is.
        crate::disk::Disk::sync_dir(&disk)?;
        if let Some(parent) =
            fs::canonicalize(&path).ok().and_then(|p| p.parent().map(PathBuf::from))
        {
            sync_directory(&parent)?;
        }
        let directory = DataDir { path, disk, _lock: lock };
        for name in directory.group_names()?.iter().filter(|name| name.ends_with(REMOVED)) {
            remove_all(&directory.path.join(GROUPS).join(name))?;
        }
        Ok(directory)
    }

    /// The directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The disk interface for the files directly in this directory.
    pub fn disk(&self) -> &RealDisk {
        &self.disk
    }

    /// The label, or `None` when the directory was never initialised.
    pub fn meta(&self) -> Result<Option<Meta>, DataDirError> {
        Ok(Meta::load(&self.disk)?)
    }

    /// Writes the label. The log must already exist, because the label implies that it does.
    pub fn store_meta(&self, meta: &Meta) -> Result<(), DataDirError> {
        Ok(meta.store(&self.disk)?)
    }

    /// Reads the label and checks that it has this cluster and member.
    pub fn meta_of(&self, cluster: u64, member: u64) -> Result<Option<Meta>, DataDirError> {
        let meta = self.meta()?;
        if let Some(meta) = &meta {
            meta.check(&self.disk, cluster, member)?;
        }
        Ok(meta)
    }

    /// The disk interface for the segments of the log.
    pub fn log_disk(&self) -> Result<RealDisk, DataDirError> {
        Ok(RealDisk::open(self.path.join("log"))?)
    }

    /// The directory for the state engine of group 0.
    pub fn state_path(&self) -> PathBuf {
        self.path.join("state")
    }

    /// The directory for the state engine of a group. [`DataDir::create_group`] creates it.
    pub fn group_state_path(&self, group: GroupId) -> PathBuf {
        match group {
            0 => self.state_path(),
            _ => self.group_path(group).join("state"),
        }
    }

    /// Creates the directory of a group durably, if there is none, and returns the path of its state. Without this, a
    /// crash could remove the directory of a synced state.
    pub fn create_group(&self, group: GroupId) -> Result<PathBuf, DataDirError> {
        let state = self.group_state_path(group);
        if group != 0 {
            create_private(&state)?;
            sync_directory(&self.group_path(group))?;
            sync_directory(&self.path.join(GROUPS))?;
            sync_directory(&self.path)?;
        }
        Ok(state)
    }

    /// The groups that have a directory, in ascending order. Group 0 always has one.
    pub fn groups(&self) -> Result<Vec<GroupId>, DataDirError> {
        let names = self.group_names()?;
        // Other names than those that `group_path` gives are not ours.
        let number =
            |name: &String| name.parse().ok().filter(|group: &u64| group.to_string() == *name);
        let mut groups: Vec<GroupId> = names.iter().filter_map(number).collect();
        groups.push(0);
        groups.sort_unstable();
        groups.dedup();
        Ok(groups)
    }

    /// Removes the directory of a group durably. Does nothing if there is none. No engine or view may use its state.
    ///
    /// The directory is renamed first. So a crash leaves either the whole directory or one that is no group's, and the next
    /// [`DataDir::open`] removes the latter.
    ///
    /// # Panics
    /// For group 0, which every member has.
    pub fn remove_group(&self, group: GroupId) -> Result<(), DataDirError> {
        assert!(group != 0, "group 0 is never removed");
        let path = self.group_path(group);
        let removed = self.path.join(GROUPS).join(format!("{group}{REMOVED}"));
        // An earlier removal may have failed halfway.
        remove_all(&removed)?;
        match fs::rename(&path, &removed) {
            Err(source) if source.kind() == io::ErrorKind::NotFound => return Ok(()),
            renamed => renamed.map_err(|source| error(DiskOp::Rename, &path, source))?,
        }
        sync_directory(&self.path.join(GROUPS))?;
        Ok(remove_all(&removed)?)
    }

    fn group_path(&self, group: GroupId) -> PathBuf {
        self.path.join(GROUPS).join(group.to_string())
    }

    /// The names in the directory of the groups; none if it does not exist.
    fn group_names(&self) -> Result<Vec<String>, DiskError> {
        let path = self.path.join(GROUPS);
        let names = match fs::list(&path) {
            Err(source) if source.kind() == io::ErrorKind::NotFound => Vec::new(),
            names => names.map_err(|source| error(DiskOp::List, &path, source))?,
        };
        Ok(names.into_iter().filter_map(|name| name.into_string().ok()).collect())
    }

    /// Removes the log segments of an interrupted initialisation, which has no label yet. Nothing
    /// in them was acknowledged, because a member only communicates after it has a label.
    ///
    /// # Panics
    /// When there is a label: then the log may have acknowledged data.
    pub fn discard_unlabelled_log(&self) -> Result<(), DataDirError> {
        assert!(self.meta()?.is_none(), "a labelled log is never discarded");
        let disk = self.log_disk()?;
        for name in crate::disk::Disk::list(&disk)? {
            crate::disk::Disk::remove(&disk, &name)?;
        }
        Ok(crate::disk::Disk::sync_dir(&disk)?)
    }

    /// The permission bits, if other users than the owner may read or write the directory. The host
    /// warns about them at the start.
    pub fn permissions_too_open(&self) -> Option<u32> {
        let Ok(Entry::Directory(mode)) = fs::entry(&self.path) else { return None };
        (mode & 0o077 != 0).then_some(mode)
    }
}

/// The free bytes of a directory's file system for this process; `None` if they are unknown.
pub fn free_bytes(directory: &Path) -> Option<u64> {
    fs::free_bytes(directory).ok()
}

/// A random number for the incarnation of a new directory.
pub fn random_incarnation() -> Result<u64, DiskError> {
    Ok(quorate_env::random())
}

fn error(op: DiskOp, path: &Path, source: io::Error) -> DiskError {
    DiskError::new(op, path.display().to_string(), source)
}

fn create_private(path: &Path) -> Result<(), DiskError> {
    let result = fs::create_directories(path, fs::PRIVATE);
    result.map_err(|source| error(DiskOp::Create, path, source))
}

fn sync_directory(path: &Path) -> Result<(), DiskError> {
    let result = File::open(path).and_then(|directory| directory.sync_all());
    result.map_err(|source| error(DiskOp::SyncDirectory, path, source))
}

/// Removes a directory with everything in it, if it exists.
fn remove_all(path: &Path) -> Result<(), DiskError> {
    fs::remove_directory(path).map_err(|source| error(DiskOp::Remove, path, source))
}

fn lock(directory: &Path) -> Result<Lock, DataDirError> {
    let path = directory.join("lock");
    let locked = fs::lock(&path).map_err(|source| error(DiskOp::Lock, &path, source))?;
    locked.map_err(|process| DataDirError::InUse { path: directory.display().to_string(), process })
}
