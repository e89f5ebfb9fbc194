//! Implements [`Disk`] with a directory of the machine.
//!
//! It uses positioned reads and writes on shared descriptors, fdatasync for contents, and fsync of
//! the directory for names. Nothing is memory-mapped: a failing disk must cause an error and not a
//! signal, and this code must control when pages are written back.

use crate::disk::{Disk, DiskError, DiskOp};
use quorate_env::fs::{self, Entry, File, Open};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A directory. Clones refer to the same directory.
#[derive(Clone, Debug)]
pub struct RealDisk {
    directory: Arc<Directory>,
}

#[derive(Debug)]
struct Directory {
    path: PathBuf,
    /// Kept open so that syncing names cannot fail for lack of file descriptors.
    file: File,
}

/// An open file of a [`RealDisk`].
#[derive(Clone, Debug)]
pub struct RealFile {
    inner: Arc<OpenFile>,
}

#[derive(Debug)]
struct OpenFile {
    /// The path when the file was opened, for messages only: renames do not change it.
    path: PathBuf,
    file: File,
}

impl RealDisk {
    /// Opens an existing directory.
    pub fn open(path: impl AsRef<Path>) -> Result<RealDisk, DiskError> {
        let path = path.as_ref().to_path_buf();
        match File::open(&path) {
            Ok(file) => Ok(RealDisk { directory: Arc::new(Directory { path, file }) }),
            Err(source) => Err(DiskError::new(DiskOp::Open, path.display().to_string(), source)),
        }
    }

    /// The directory's path.
    pub fn directory(&self) -> &Path {
        &self.directory.path
    }

    fn error(&self, op: DiskOp, name: &str, source: io::Error) -> DiskError {
        DiskError::new(op, self.path(name), source)
    }

    fn open_file(&self, op: DiskOp, name: &str, how: Open) -> Result<RealFile, DiskError> {
        let path = self.directory.path.join(name);
        let file = File::with(&path, how).map_err(|source| self.error(op, name, source))?;
        Ok(RealFile { inner: Arc::new(OpenFile { path, file }) })
    }
}

impl RealFile {
    fn error(&self, op: DiskOp, source: io::Error) -> DiskError {
        DiskError::new(op, self.inner.path.display().to_string(), source)
    }
}

impl Disk for RealDisk {
    type File = RealFile;

    fn path(&self, name: &str) -> String {
        self.directory.path.join(name).display().to_string()
    }

    fn create(&self, name: &str) -> Result<RealFile, DiskError> {
        self.open_file(DiskOp::Create, name, Open::New)
    }

    fn open(&self, name: &str) -> Result<RealFile, DiskError> {
        self.open_file(DiskOp::Open, name, Open::Update)
    }

    fn len(&self, file: &RealFile) -> Result<u64, DiskError> {
        file.inner.file.length().map_err(|source| file.error(DiskOp::Length, source))
    }

    fn read_at(&self, file: &RealFile, offset: u64, buffer: &mut [u8]) -> Result<(), DiskError> {
        let result = file.inner.file.read_exact_at(buffer, offset);
        result.map_err(|source| file.error(DiskOp::Read, source))
    }

    fn write_at(&self, file: &RealFile, offset: u64, bytes: &[u8]) -> Result<(), DiskError> {
        let result = file.inner.file.write_all_at(bytes, offset);
        result.map_err(|source| file.error(DiskOp::Write, source))
    }

    fn sync(&self, file: &RealFile) -> Result<(), DiskError> {
        file.inner.file.sync_data().map_err(|source| file.error(DiskOp::Sync, source))
    }

    fn sync_dir(&self) -> Result<(), DiskError> {
        let result = self.directory.file.sync_all();
        result.map_err(|source| self.error(DiskOp::SyncDirectory, "", source))
    }

    fn allocate(&self, file: &RealFile, length: u64) -> Result<(), DiskError> {
        file.inner.file.allocate(length).map_err(|source| file.error(DiskOp::Allocate, source))
    }

    fn rename(&self, from: &str, to: &str) -> Result<(), DiskError> {
        let directory = &self.directory.path;
        let result = fs::rename(&directory.join(from), &directory.join(to));
        result.map_err(|source| self.error(DiskOp::Rename, from, source))
    }

    fn remove(&self, name: &str) -> Result<(), DiskError> {
        let result = fs::remove_file(&self.directory.path.join(name));
        result.map_err(|source| self.error(DiskOp::Remove, name, source))
    }

    fn list(&self) -> Result<Vec<String>, DiskError> {
        let directory = &self.directory.path;
        let names = fs::list(directory).map_err(|source| self.error(DiskOp::List, "", source))?;
        let is_file =
            |name: &String| matches!(fs::entry(&directory.join(name)), Ok(Entry::File(_)));
        // A name that is not UTF-8 does not belong to the storage.
        Ok(names.into_iter().filter_map(|name| name.into_string().ok()).filter(is_file).collect())
    }
}
