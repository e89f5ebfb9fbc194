//! Atomic and durable replacement of files by their paths.
//!
//! A crash leaves either the old file or the new one, never a part of it. [`aside`](crate::aside) does the same on a
//! [`Disk`](crate::Disk), for files that the simulator also writes.

use quorate_env::fs::{self, File, Open};
use std::io::{self, Write};
use std::path::Path;

/// Replaces the contents of a file, or creates it. The new contents are first written to a draft with the same name and
/// `.new` at its end.
///
/// # Errors
/// When the operating system refuses. The file then has either the old contents or the new ones. The draft may remain,
/// and the next replacement overwrites it.
pub fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut draft = path.as_os_str().to_owned();
    draft.push(".new");
    let mut file = File::with(&draft, Open::Replace)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    rename(Path::new(&draft), path)
}

/// Renames a file or directory whose contents are synced, and syncs the directory of the new name. An existing file of
/// that name is replaced.
///
/// # Errors
/// When the operating system refuses. It is then unknown which name a crash would leave.
pub fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    sync_name(to)
}

/// Syncs the directory of a file, so that the file still has its name after a crash.
///
/// # Errors
/// When the operating system refuses. It is then unknown whether a crash would leave the file its name.
pub fn sync_name(path: &Path) -> io::Result<()> {
    let directory = match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        Some(_) | None => Path::new("."),
    };
    File::open(directory)?.sync_all()
}
