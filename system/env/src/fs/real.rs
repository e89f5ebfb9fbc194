//! The file system of the operating system.

use super::{Entry, Files, Lock, Open, OpenFile};
use rustix::io::Errno;
use std::ffi::OsString;
use std::fs::{DirBuilder, File, TryLockError};
use std::io::{self, Read};
use std::os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;

/// The size of the writes that fill a file with zeros. Linux caches the file in pieces of this size, and each later
/// write and sync visits all blocks of its piece.
const ZEROS_PIECE: usize = 64 << 10;

pub struct Real;

impl Files for Real {
    fn open(&self, path: &Path, how: Open) -> io::Result<Box<dyn OpenFile>> {
        let mut options = File::options();
        options.read(true).write(how != Open::Read);
        match how {
            Open::Read | Open::Update => &mut options,
            Open::New => options.create_new(true).mode(0o600),
            Open::Replace => options.create(true).truncate(true),
        };
        Ok(Box::new(options.open(path)?))
    }

    fn entry(&self, path: &Path) -> io::Result<Entry> {
        Ok(match std::fs::metadata(path)? {
            found if found.is_file() => Entry::File(found.len()),
            found if found.is_dir() => Entry::Directory(found.permissions().mode() & 0o777),
            _ => Entry::Other,
        })
    }

    fn list(&self, directory: &Path) -> io::Result<Vec<OsString>> {
        std::fs::read_dir(directory)?.map(|entry| Ok(entry?.file_name())).collect()
    }

    fn create_directory(&self, path: &Path, permissions: u32) -> io::Result<()> {
        DirBuilder::new().mode(permissions).create(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        std::fs::rename(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        std::fs::remove_file(path)
    }

    fn remove_directory(&self, path: &Path) -> io::Result<()> {
        std::fs::remove_dir_all(path)
    }

    fn free_bytes(&self, path: &Path) -> io::Result<u64> {
        let stat = rustix::fs::statvfs(path)?;
        Ok(stat.f_bavail.saturating_mul(stat.f_frsize))
    }

    fn lock(&self, path: &Path) -> io::Result<Result<Lock, String>> {
        let mut options = File::options();
        let file =
            options.read(true).write(true).create(true).truncate(false).mode(0o600).open(path)?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                let holder = io::read_to_string(file.take(32)).unwrap_or_default();
                let process = holder.trim().parse::<u32>();
                return Ok(Err(process.map_or("unknown".to_owned(), |id| id.to_string())));
            }
            Err(TryLockError::Error(error)) => return Err(error),
        }
        let locked = Locked(file);
        locked.0.set_len(0)?;
        FileExt::write_all_at(&locked.0, format!("{}\n", std::process::id()).as_bytes(), 0)?;
        Ok(Ok(Box::new(locked)))
    }
}

#[derive(Debug)]
struct Locked(File);

/// Closing the file is not enough: a child process that another thread is just starting has a copy of the descriptor.
impl Drop for Locked {
    fn drop(&mut self) {
        let _ = self.0.unlock();
    }
}

impl OpenFile for File {
    fn length(&self) -> io::Result<u64> {
        Ok(self.metadata()?.len())
    }

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        FileExt::read_at(self, buffer, offset)
    }

    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        FileExt::write_all_at(self, bytes, offset)
    }

    fn sync_all(&self) -> io::Result<()> {
        File::sync_all(self)
    }

    fn sync_data(&self) -> io::Result<()> {
        File::sync_data(self)
    }

    fn allocate(&self, length: u64) -> io::Result<()> {
        let mut offset = self.length()?;
        if offset >= length {
            return Ok(());
        }
        // The reservation shows a full disk at once.
        let flags = rustix::fs::FallocateFlags::empty();
        match rustix::fs::fallocate(self, flags, offset, length - offset) {
            Ok(()) | Err(Errno::OPNOTSUPP | Errno::NOSYS) => {}
            Err(errno) => return Err(errno.into()),
        }
        // The file system marks reserved extents as unwritten, and the first write to each one changes that metadata.
        // Only written zeros make later syncs cheap.
        let zeros = vec![0u8; ZEROS_PIECE];
        while offset < length {
            let piece = usize::try_from(length - offset).unwrap_or(ZEROS_PIECE).min(ZEROS_PIECE);
            FileExt::write_all_at(self, &zeros[..piece], offset)?;
            offset += piece as u64;
        }
        File::sync_all(self)
    }
}
