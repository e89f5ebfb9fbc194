//! The file that `snapshot save` writes. It has its final name only when it is complete, checked and synced.

use std::fs::{File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use quorate_client::native::{KeyspaceInfo, KeyspaceReplica};
use quorate_host::backup::{CHECKSUM, ClusterWriter, IncrementWriter, Origin};
use quorate_storage::files;
use sha2::{Digest as _, Sha256};

use super::progress::Progress;

/// The file under construction. It is deleted if it is dropped before [`Partial::finish`].
pub struct Partial {
    path: PathBuf,
    file: File,
    /// Writes the backups of several keyspaces; `None` if the file is the backup of one.
    several: Option<ClusterWriter<File>>,
    /// Turns the current backup into an increment.
    increment: Option<IncrementWriter>,
    /// The words before the numbers in the progress line.
    label: String,
    /// The checksum of the current backup.
    sum: Sum,
    /// Bytes of the current backup.
    written: u64,
    progress: Progress,
    is_finished: bool,
}

impl Partial {
    /// Creates the file, for the backup of one keyspace, or of several if it has an origin.
    ///
    /// # Errors
    /// The file cannot be created; the message is etcdctl's.
    pub fn create(path: &Path, origin: Option<Origin>) -> Result<Self, String> {
        // The rename at the end would replace a device such as /dev/null by a file.
        if std::fs::metadata(path).is_ok_and(|found| !found.is_file()) {
            return Err(format!("could not open {} (it is no regular file)", path.display()));
        }
        let mut name = path.as_os_str().to_owned();
        name.push(".part");
        let path = PathBuf::from(name);
        let file =
            OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&path);
        let file = file.map_err(|error| format!("could not open {} ({error})", path.display()))?;
        let (sum, progress) = (Sum::default(), Progress::new());
        let mut partial = Self {
            path,
            file,
            several: None,
            increment: None,
            label: "saved".to_owned(),
            sum,
            written: 0,
            progress,
            is_finished: false,
        };
        if let Some(origin) = origin {
            let writer =
                partial.file.try_clone().and_then(|file| ClusterWriter::with_origin(file, origin));
            partial.several = Some(writer.map_err(|error| partial.cannot_write(&error))?);
        }
        Ok(partial)
    }

    /// Begins the backup of a keyspace, of which the file gets only an increment if there is a writer for it.
    pub fn begin_keyspace(&mut self, label: String, increment: Option<IncrementWriter>) {
        (self.label, self.increment) = (label, increment);
    }

    fn write(&mut self, bytes: &[u8]) -> Result<(), String> {
        let written = match &mut self.several {
            Some(writer) => writer.write(bytes),
            None => self.file.write_all(bytes),
        };
        written.map_err(|error| self.cannot_write(&error))
    }

    /// Adds the next bytes of a backup, of which `remaining` bytes follow.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn append(&mut self, blob: &[u8], remaining: u64) -> Result<(), String> {
        let changes = self.increment.as_mut().map(|increment| increment.push(blob)).transpose()?;
        self.write(changes.as_deref().unwrap_or(blob))?;
        self.written += blob.len() as u64;
        self.sum.update(blob);
        self.progress.show(&self.label, self.written, self.written + remaining);
        Ok(())
    }

    /// Ends the backup of a keyspace.
    ///
    /// # Errors
    /// The backup does not match the checksum at its end.
    pub fn end_keyspace(
        &mut self,
        info: &KeyspaceInfo,
        gaps: &[KeyspaceReplica],
    ) -> Result<(), String> {
        self.written = 0;
        if !std::mem::take(&mut self.sum).matches() {
            let reason =
                "the SHA-256 at its end does not match: it was cut short or changed on the way";
            return Err(format!("the backup is damaged ({reason}); nothing was saved, try again"));
        }
        if let Some(increment) = self.increment.take() {
            self.write(&increment.finish()?)?;
        }
        if let Some(writer) = &mut self.several {
            writer.end_keyspace_without(info, gaps.to_vec());
        }
        Ok(())
    }

    /// Syncs the file and renames it.
    ///
    /// # Errors
    /// The file cannot be written, synced or renamed.
    pub fn finish(mut self, path: &Path) -> Result<(), String> {
        let ended = self.several.take().map(ClusterWriter::finish).transpose();
        let synced = ended.and_then(|_| self.file.sync_all());
        let result = synced.and_then(|()| files::rename(&self.path, path));
        result.map_err(|error| format!("cannot save {}: {error}", path.display()))?;
        self.is_finished = true;
        Ok(())
    }

    fn cannot_write(&self, error: &io::Error) -> String {
        format!("cannot write {}: {error}", self.path.display())
    }
}

impl Drop for Partial {
    fn drop(&mut self) {
        if !self.is_finished {
            // If the deletion fails, the name still ends in `.part`.
            let _ = std::fs::remove_file(&self.path);
        }
    }
}

/// Compares a backup with the checksum at its end.
#[derive(Default)]
struct Sum {
    /// The digest of everything but the last bytes, which are in `tail`.
    digest: Sha256,
    tail: Vec<u8>,
}

impl Sum {
    fn update(&mut self, blob: &[u8]) {
        self.tail.extend_from_slice(blob);
        let known = self.tail.len().saturating_sub(CHECKSUM);
        self.digest.update(&self.tail[..known]);
        self.tail.drain(..known);
    }

    fn matches(self) -> bool {
        self.tail == self.digest.finalize().as_slice()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_host::backup::ClusterFile;

    fn append(partial: &mut Partial, blob: &[u8]) {
        partial.append(blob, 0).expect("append");
    }

    #[test]
    fn a_whole_snapshot_gets_its_name_and_a_damaged_one_does_not() {
        let directory = tempfile::tempdir().expect("temporary directory");
        let path = directory.path().join("s.db");
        let data = vec![7; 100_000];
        let digest = Sha256::digest(&data).to_vec();
        let info = KeyspaceInfo { name: "orders".into(), id: 1, ..KeyspaceInfo::default() };
        // The size of the pieces makes no difference.
        for cut in [1, 31, 32, 33, 99_990] {
            let mut partial = Partial::create(&path, None).expect("create");
            let (first, second) = data.split_at(cut);
            for blob in [first, second, &digest[..5], &digest[5..]] {
                append(&mut partial, blob);
            }
            partial.end_keyspace(&info, &[]).expect("whole");
            partial.finish(&path).expect("saved");
            let saved = std::fs::read(&path).expect("saved");
            assert_eq!(saved.len(), data.len() + CHECKSUM);
            std::fs::remove_file(&path).expect("remove");
        }
        for damaged in [&data[..data.len() - 1], &data[..0], b"short"] {
            for is_several in [false, true] {
                let mut partial =
                    Partial::create(&path, is_several.then(Origin::default)).expect("create");
                append(&mut partial, damaged);
                append(&mut partial, &digest);
                let error = partial.end_keyspace(&info, &[]).expect_err("damaged");
                assert!(error.contains("SHA-256"), "{error}");
            }
        }
        assert_eq!(
            std::fs::read_dir(directory.path()).expect("list").count(),
            0,
            "nothing is left"
        );
        let mut partial = Partial::create(&path, Some(Origin::default())).expect("create");
        for name in ["a", "b"] {
            append(&mut partial, &data);
            append(&mut partial, &digest);
            let info = KeyspaceInfo { name: name.into(), ..info.clone() };
            partial.end_keyspace(&info, &[]).expect("whole");
        }
        partial.finish(&path).expect("saved");
        let mut saved = ClusterFile::open(&path).expect("saved");
        assert_eq!(saved.keyspaces().expect("readable").len(), 2);
    }

    #[test]
    fn a_directory_that_does_not_exist_is_named() {
        let error = Partial::create(Path::new("/nosuch/s.db"), None).err().expect("no directory");
        assert!(error.starts_with("could not open /nosuch/s.db.part"), "{error}");
        let error = Partial::create(Path::new("/dev/null"), None).err().expect("a device");
        assert!(error.contains("no regular file"), "{error}");
    }
}
