//! The interface of a file system, real or simulated.

use std::ffi::OsString;
use std::fmt::Debug;
use std::io::{self, ErrorKind};
use std::path::Path;

/// How a file is opened.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Open {
    /// An existing file for reading, or a directory for a sync.
    Read,
    /// An existing file for reading and writing.
    Update,
    /// A file that must not exist, and that only its owner may use.
    New,
    /// An empty file in place of any with its name.
    Replace,
}

/// What a name stands for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Entry {
    /// A file with this length.
    File(u64),
    /// A directory with these permissions.
    Directory(u32),
    /// A device, a pipe or a socket.
    Other,
}

/// A file system. The functions of [`fs`](crate::fs) describe its methods.
#[allow(missing_docs)]
pub trait Files: Send + Sync {
    fn open(&self, path: &Path, how: Open) -> io::Result<Box<dyn OpenFile>>;
    fn entry(&self, path: &Path) -> io::Result<Entry>;
    fn list(&self, directory: &Path) -> io::Result<Vec<OsString>>;
    fn create_directory(&self, path: &Path, permissions: u32) -> io::Result<()>;
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    fn remove_file(&self, path: &Path) -> io::Result<()>;
    fn remove_directory(&self, path: &Path) -> io::Result<()>;
    fn free_bytes(&self, path: &Path) -> io::Result<u64>;
    fn lock(&self, path: &Path) -> io::Result<Result<Lock, String>>;
}

/// An open file or directory.
pub trait OpenFile:
    Debug + Send + Sync + std::panic::RefUnwindSafe + std::panic::UnwindSafe
{
    /// The length in bytes.
    fn length(&self) -> io::Result<u64>;

    /// Reads some bytes, and none at the end of the file.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize>;

    /// Writes all bytes.
    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;

    /// Makes the contents durable: the bytes and the length of a file, or the names in a directory.
    fn sync_all(&self) -> io::Result<()>;

    /// Makes the bytes and the length of a file durable, and not its times.
    fn sync_data(&self) -> io::Result<()> {
        self.sync_all()
    }

    /// Grows the file to a length with zeros that are written and synced.
    fn allocate(&self, length: u64) -> io::Result<()>;

    /// Fills the buffer.
    fn read_exact_at(&self, mut buffer: &mut [u8], mut offset: u64) -> io::Result<()> {
        while !buffer.is_empty() {
            match self.read_at(buffer, offset) {
                Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
                Ok(count) => (buffer, offset) = (&mut buffer[count..], offset + count as u64),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

/// A lock on a file, which ends when this is dropped or the process ends.
pub type Lock = Box<dyn Debug + Send + Sync + std::panic::RefUnwindSafe + std::panic::UnwindSafe>;
