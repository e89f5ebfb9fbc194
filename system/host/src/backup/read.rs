//! Reads a backup: first checks that the file is complete, then reads its content.
//!
//! The checksum at the end is verified before anything is parsed. A truncated or changed file is
//! therefore reported as such, and not by an error that its random bytes happen to cause. That is
//! worth reading the file twice.

use super::increment::{Layer, Records, sum_of};
use super::{BLOCK, CHECKSUM, MAGIC};
use bytes::Bytes;
use quorate_env::fs::{self, Entry, File};
use quorate_store::{InstallError, Summary, Survey};
use sha2::{Digest, Sha256};
use std::io::{self, BufReader, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

/// Bytes read at a time.
const PIECE: usize = 1 << 20;

/// A backup that cannot be used. The file is untouched.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// The operating system returned an error.
    #[error("cannot read {path}: {source}")]
    Io {
        /// The file.
        path: PathBuf,
        /// Why.
        source: io::Error,
    },
    /// The file is something else than a backup.
    #[error("{path} is not a backup of Quorate: {what}")]
    NotABackup {
        /// The file.
        path: PathBuf,
        /// What it looks like.
        what: &'static str,
    },
    /// The checksum does not match.
    #[error(
        "{path} is damaged: its content has the SHA-256 {found}, and {wanted} is written at its \
         end. It was cut short or changed after it was saved: use another copy of it"
    )]
    WrongSum {
        /// The file.
        path: PathBuf,
        /// The checksum of what is there, in hexadecimal.
        found: String,
        /// The checksum of what was saved.
        wanted: String,
    },
    /// The checksum matches, but the content is not a valid state.
    #[error("{path} is damaged: {what}; use another copy of it")]
    Malformed {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        what: String,
    },
    /// This build does not know the format of the state, or the state cannot be written.
    #[error("cannot take the state out of {path}: {what}")]
    State {
        /// The file.
        path: PathBuf,
        /// Why.
        what: String,
    },
    /// The earlier backup that an increment needs cannot be used.
    #[error("{path} is an increment, and needs {base}: {what}")]
    Base {
        /// The increment.
        path: PathBuf,
        /// Where the earlier backup was when the increment was saved.
        base: PathBuf,
        /// What is wrong.
        what: String,
    },
    /// The caller's progress function ended the work.
    #[error("interrupted")]
    Interrupted,
}

/// Called with the bytes done and the bytes in all; returning false ends the work.
pub type Progress<'a> = &'a mut dyn FnMut(u64, u64) -> bool;

/// An open backup, which is a whole file or a part of one. Each of its methods reads it from the beginning.
#[derive(Debug)]
pub struct BackupFile {
    pub(super) path: PathBuf,
    file: BufReader<File>,
    /// Where the backup begins in the file.
    start: u64,
    /// Bytes before the checksum.
    content: u64,
    /// For a part of an increment: this part, and then those of the same keyspace in the earlier files. Empty otherwise.
    pub(super) layers: Vec<Layer>,
}

impl BackupFile {
    /// Opens a file and checks that it begins like a backup.
    ///
    /// # Errors
    /// When the file cannot be read or is not a backup.
    pub fn open(path: &Path) -> Result<BackupFile, BackupError> {
        BackupFile::open_as(path, &[MAGIC])
    }

    /// Opens a file that begins with one of `magics` and ends with a checksum.
    pub(super) fn open_as(path: &Path, magics: &[&[u8]]) -> Result<BackupFile, BackupError> {
        let fail = |source| BackupError::Io { path: path.to_path_buf(), source };
        let other = |what| BackupError::NotABackup { path: path.to_path_buf(), what };
        let Entry::File(length) = fs::entry(path).map_err(fail)? else {
            return Err(other("it is not a regular file"));
        };
        let mut file = File::open(path).map_err(fail)?;
        let mut head = Vec::new();
        (&mut file).take(BLOCK as u64).read_to_end(&mut head).map_err(fail)?;
        if !magics.iter().any(|magic| head.starts_with(magic)) {
            return Err(other(match head.is_empty() {
                true => "it is empty",
                false => "its first bytes are not those of one, nor of a snapshot of etcd",
            }));
        }
        if length < (BLOCK + CHECKSUM) as u64 {
            let what = format!("it was cut short after {length} bytes");
            return Err(BackupError::Malformed { path: path.to_path_buf(), what });
        }
        BackupFile::part(path, 0, length)
    }

    /// The backup in a part of a file. Its length includes the checksum.
    pub(super) fn part(path: &Path, start: u64, length: u64) -> Result<BackupFile, BackupError> {
        let path = path.to_path_buf();
        let file = File::open(&path);
        let file = file.map_err(|source| BackupError::Io { path: path.clone(), source })?;
        let content = length - CHECKSUM as u64;
        Ok(BackupFile { path, file: BufReader::new(file), start, content, layers: Vec::new() })
    }

    /// The number of bytes before the checksum.
    pub(super) fn content_bytes(&self) -> u64 {
        self.content
    }

    /// Reads some of the bytes before the checksum.
    pub(super) fn read_at(&mut self, at: u64, length: usize) -> Result<Vec<u8>, BackupError> {
        let mut bytes = vec![0; length];
        self.seek(at)?;
        self.read(&mut bytes)?;
        Ok(bytes)
    }

    /// The checksum at the end, which [`BackupFile::verify`] compares with the content.
    ///
    /// # Errors
    /// When the file cannot be read.
    pub fn recorded_sum(&mut self) -> Result<[u8; CHECKSUM], BackupError> {
        if !self.layers.is_empty() {
            return sum_of(&self.layers);
        }
        let mut sum = [0; CHECKSUM];
        self.seek(self.content)?;
        self.read(&mut sum)?;
        Ok(sum)
    }

    /// The size of the whole file in bytes.
    pub fn size(&self) -> u64 {
        self.content + CHECKSUM as u64
    }

    /// Verifies the checksum at the end of the file and returns it.
    ///
    /// # Errors
    /// When the file was cut short or changed.
    pub fn verify(&mut self, progress: Progress) -> Result<[u8; CHECKSUM], BackupError> {
        self.seek(0)?;
        let mut sum = Sha256::new();
        let mut piece = vec![0; PIECE];
        let mut done = 0;
        while done < self.content {
            let length = PIECE.min((self.content - done) as usize);
            self.read(&mut piece[..length])?;
            sum.update(&piece[..length]);
            done += length as u64;
            if !progress(done, self.content) {
                return Err(BackupError::Interrupted);
            }
        }
        let mut wanted = [0; CHECKSUM];
        self.read(&mut wanted)?;
        let found: [u8; CHECKSUM] = sum.finalize().into();
        if found != wanted {
            let (found, wanted) = (hexadecimal(&found), hexadecimal(&wanted));
            return Err(BackupError::WrongSum { path: self.path.clone(), found, wanted });
        }
        if !self.content.is_multiple_of(BLOCK as u64) {
            return Err(self.malformed("it does not end where a backup ends"));
        }
        Ok(found)
    }

    /// Passes the chunks of the state to `take`, in order, until `take` returns true for the last one.
    ///
    /// # Errors
    /// When the file is malformed, or `take` refuses a chunk.
    pub fn chunks(
        &mut self,
        progress: Progress,
        mut take: impl FnMut(&Bytes) -> Result<bool, InstallError>,
    ) -> Result<(), BackupError> {
        if !self.layers.is_empty() {
            return Records::open(&self.layers)?.chunks(progress, take);
        }
        let mut at = self.first_frame()?;
        loop {
            let last = take(&self.next_frame(&mut at)?).map_err(|error| self.refused(&error))?;
            if !progress(at, self.content) {
                return Err(BackupError::Interrupted);
            }
            if last {
                break;
            }
        }
        let rest = self.content - at;
        let mut padding = vec![0; rest.min(BLOCK as u64) as usize];
        self.read(&mut padding)?;
        if rest >= BLOCK as u64 || padding.iter().any(|byte| *byte != 0) {
            return Err(self.malformed("there is more in it than the state"));
        }
        Ok(())
    }

    /// Goes to the first frame, and returns its position.
    pub(super) fn first_frame(&mut self) -> Result<u64, BackupError> {
        self.seek(MAGIC.len() as u64).map(|()| MAGIC.len() as u64)
    }

    /// Reads the frame at the present position, which `at` counts.
    pub(super) fn next_frame(&mut self, at: &mut u64) -> Result<Bytes, BackupError> {
        let mut length = [0; 4];
        if self.content - *at < 4 {
            return Err(self.malformed("it ends before the state does"));
        }
        self.read(&mut length)?;
        let length = u64::from(u32::from_le_bytes(length));
        if self.content - *at - 4 < length {
            return Err(self.malformed("a chunk reaches beyond its end"));
        }
        let mut frame = vec![0; length as usize];
        self.read(&mut frame)?;
        *at += 4 + length;
        Ok(frame.into())
    }

    /// Reads the summary of the state. The state itself is not kept in memory.
    ///
    /// # Errors
    /// As [`BackupFile::chunks`].
    pub fn summary(&mut self, progress: Progress) -> Result<Summary, BackupError> {
        let mut survey = Survey::default();
        self.chunks(progress, |chunk| survey.push(chunk))?;
        survey.finish().map_err(|error| self.refused(&error))
    }

    pub(super) fn refused(&self, error: &InstallError) -> BackupError {
        match error {
            InstallError::Malformed(_) | InstallError::OutOfOrder | InstallError::Incomplete => {
                self.malformed(&error.to_string())
            }
            InstallError::Engine(error) => {
                BackupError::State { path: self.path.clone(), what: error.to_string() }
            }
        }
    }

    pub(super) fn malformed(&self, what: &str) -> BackupError {
        BackupError::Malformed { path: self.path.clone(), what: what.to_owned() }
    }

    fn seek(&mut self, to: u64) -> Result<(), BackupError> {
        let result = self.file.seek(SeekFrom::Start(self.start + to));
        result.map_err(|source| BackupError::Io { path: self.path.clone(), source }).map(|_| ())
    }

    fn read(&mut self, into: &mut [u8]) -> Result<(), BackupError> {
        let result = self.file.read_exact(into);
        result.map_err(|source| BackupError::Io { path: self.path.clone(), source })
    }
}

pub(crate) fn hexadecimal(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
