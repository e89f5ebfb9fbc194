//! Files, with the guarantees of POSIX: contents are durable after a sync of their file, and names after a sync of their directory.

mod real;

pub use crate::file_system::{Entry, Files, Lock, Open, OpenFile};

use crate::machine;
use std::ffi::OsString;
use std::fmt::Debug;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The permissions of a directory that only its owner may use.
pub const PRIVATE: u32 = 0o700;

/// The permissions of a directory as the umask allows them.
pub const SHARED: u32 = 0o777;

fn files() -> Arc<dyn Files> {
    machine::current().map_or_else(|| Arc::new(real::Real) as _, |machine| machine.files())
}

/// An open file with a position.
#[derive(Debug)]
pub struct File {
    file: Box<dyn OpenFile>,
    position: u64,
}

impl File {
    /// Opens a file for reading.
    pub fn open(path: impl AsRef<Path>) -> io::Result<File> {
        File::with(path, Open::Read)
    }

    /// Opens or creates a file.
    pub fn with(path: impl AsRef<Path>, how: Open) -> io::Result<File> {
        Ok(File { file: files().open(path.as_ref(), how)?, position: 0 })
    }
}

impl Deref for File {
    type Target = dyn OpenFile;

    fn deref(&self) -> &Self::Target {
        &*self.file
    }
}

impl Read for File {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.file.read_at(buffer, self.position).inspect(|count| self.position += *count as u64)
    }
}

impl Write for File {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write_all_at(bytes, self.position)?;
        self.position += bytes.len() as u64;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Seek for File {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::Current(by) => self.position.checked_add_signed(by),
            SeekFrom::End(by) => self.length()?.checked_add_signed(by),
        };
        self.position = position.ok_or(ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}

/// The bytes of a file, or of a pipe.
pub fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    if !machine::is_simulated() {
        return std::fs::read(path);
    }
    let mut bytes = Vec::new();
    File::open(path)?.read_to_end(&mut bytes).map(|_| bytes)
}

/// The text of a file.
pub fn read_to_string(path: impl AsRef<Path>) -> io::Result<String> {
    io::read_to_string(&read(path)?[..])
}

/// What a name stands for, after all symbolic links.
pub fn entry(path: &Path) -> io::Result<Entry> {
    files().entry(path)
}

/// Whether a name stands for something.
pub fn exists(path: &Path) -> bool {
    entry(path).is_ok()
}

/// The absolute path without symbolic links. A simulated file system has none.
pub fn canonicalize(path: &Path) -> io::Result<PathBuf> {
    if machine::is_simulated() { Ok(path.to_owned()) } else { path.canonicalize() }
}

/// The names in a directory, in ascending order.
pub fn list(directory: &Path) -> io::Result<Vec<OsString>> {
    let mut names = files().list(directory)?;
    names.sort();
    Ok(names)
}

/// The bytes of all files in and below a directory. What cannot be read counts as empty.
pub fn size(path: &Path) -> u64 {
    match entry(path) {
        Ok(Entry::File(length)) => length,
        Ok(Entry::Directory(_)) => list(path).iter().flatten().map(|it| size(&path.join(it))).sum(),
        Ok(Entry::Other) | Err(_) => 0,
    }
}

/// Creates a directory that must not exist.
pub fn create_directory(path: &Path, permissions: u32) -> io::Result<()> {
    files().create_directory(path, permissions)
}

/// Creates a directory and those above it, unless they exist.
pub fn create_directories(path: &Path, permissions: u32) -> io::Result<()> {
    let exists = || matches!(entry(path), Ok(Entry::Directory(_)));
    if path.as_os_str().is_empty() || exists() {
        return Ok(());
    }
    path.parent().map_or(Ok(()), |parent| create_directories(parent, permissions))?;
    create_directory(path, permissions).or_else(|error| if exists() { Ok(()) } else { Err(error) })
}

/// Renames a file or a directory.
pub fn rename(from: &Path, to: &Path) -> io::Result<()> {
    files().rename(from, to)
}

/// Removes a file.
pub fn remove_file(path: &Path) -> io::Result<()> {
    files().remove_file(path)
}

/// Removes a directory with everything in it, if it exists.
pub fn remove_directory(path: &Path) -> io::Result<()> {
    match files().remove_directory(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

/// The bytes that this process may still write to the file system of a path.
pub fn free_bytes(path: &Path) -> io::Result<u64> {
    files().free_bytes(path).map(crate::injected::free_bytes)
}

/// Locks a file, which is created if need be. The inner error has the id of the process that holds the lock, or "unknown".
pub fn lock(path: &Path) -> io::Result<Result<Lock, String>> {
    files().lock(path)
}
