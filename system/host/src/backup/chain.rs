//! Chains of backups: each increment names the file before it, down to a whole backup.
//!
//! The origin of a file is the id of its cluster u64. In an increment the SHA-256 of the base follows, then the length of the base's path u32, and that path.

use super::cluster::{format_of, layers_of};
use super::{BackupError, BackupFile, CHECKSUM, ClusterFile, IncrementWriter};
use super::{Progress, SavedKeyspace, hexadecimal};
use bytes::{Buf, BufMut, Bytes};
use quorate_env::fs;
use quorate_wire::native::v1::KeyspaceInfo;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

/// The most increments in a chain. A restore opens all its files at once.
const MAX_INCREMENTS: usize = 200;

/// Where a file comes from.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Origin {
    /// The id of the cluster; 0 if the file does not name it.
    pub cluster: u64,
    /// For an increment, the checksum of its base, and the absolute path that the base had.
    pub base: Option<([u8; CHECKSUM], PathBuf)>,
}

impl Origin {
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut bytes = self.cluster.to_le_bytes().to_vec();
        if let Some((sum, path)) = &self.base {
            bytes.put_slice(sum);
            bytes.put_u32_le(path.as_os_str().len() as u32);
            bytes.put_slice(path.as_os_str().as_bytes());
        }
        bytes
    }

    /// Files of builds without increments have only padding here.
    pub(super) fn decode(mut bytes: Bytes, is_increment: bool) -> Option<Origin> {
        let mut origin = Origin { cluster: bytes.try_get_u64_le().unwrap_or(0), base: None };
        if is_increment {
            let (sum, mut rest) = bytes.split_first_chunk()?;
            let length = rest.try_get_u32_le().ok()? as usize;
            origin.base = Some((*sum, OsStr::from_bytes(rest.get(..length)?).into()));
        }
        Some(origin)
    }
}

impl ClusterFile {
    /// The paths of the earlier files that this one needs, the newest first. A whole backup needs none.
    ///
    /// # Errors
    /// One of them is missing, or another file has its name.
    pub fn needs(&mut self) -> Result<Vec<PathBuf>, BackupError> {
        Ok(self.bases()?.into_iter().map(|base| base.0.path).collect())
    }

    pub(super) fn bases(&mut self) -> Result<Vec<ClusterFile>, BackupError> {
        let mut bases: Vec<ClusterFile> = Vec::new();
        while let Some(base) = bases.last_mut().unwrap_or(self).base()? {
            if bases.len() == MAX_INCREMENTS {
                return Err(self.0.malformed("its chain of increments does not end"));
            }
            bases.push(base);
        }
        Ok(bases)
    }

    /// Looks for the base in the directory of this file, and then where it was when this file was saved.
    fn base(&mut self) -> Result<Option<ClusterFile>, BackupError> {
        let Some((sum, base)) = self.contents()?.1.base else { return Ok(None) };
        let beside = self.0.path.with_file_name(base.file_name().unwrap_or_default());
        let mut what = "that file is missing: put it into the same directory".to_owned();
        for path in [&beside, &base]
            .into_iter()
            .filter(|path| matches!(fs::entry(path), Ok(fs::Entry::File(_))))
        {
            if let Ok(mut file) = ClusterFile::open(path)
                && file.0.recorded_sum()? == sum
            {
                return Ok(Some(file));
            }
            let (path, hash) = (path.display(), hexadecimal(&sum[..4]));
            let hash = hash.trim_start_matches('0');
            what = format!(
                "{path} is another file, or was cut short: use the one with the hash {hash}"
            );
        }
        Err(BackupError::Base { path: self.0.path.clone(), base, what })
    }
}

/// An earlier backup against which increments are saved. It may be an increment itself.
#[derive(Debug)]
pub struct Base {
    /// The origin of an increment against this file.
    pub origin: Origin,
    /// The absolute paths of this file and of those that it needs.
    pub files: Vec<PathBuf>,
    keyspaces: Vec<SavedKeyspace>,
}

impl Base {
    /// Opens a file, and verifies it together with the files that it needs.
    ///
    /// # Errors
    /// A sentence for the operator.
    pub fn open(path: &Path, progress: Progress) -> Result<Base, String> {
        let (name, say) = (path.display(), |error: BackupError| error.to_string());
        if BackupFile::open(path).is_ok() {
            return Err(format!(
                "{name} has one keyspace without its name: save the base with --all"
            ));
        }
        let mut file = ClusterFile::open(path).map_err(say)?;
        let sum = file.verify(progress).map_err(say)?;
        let files = [path.to_owned()].into_iter().chain(file.needs().map_err(say)?);
        let files = files.map(|file| fs::canonicalize(&file)).collect::<Result<Vec<_>, _>>();
        let files = files.map_err(|error| format!("cannot read {name}: {error}"))?;
        if files.len() > MAX_INCREMENTS {
            return Err(format!(
                "{name} ends a chain of {MAX_INCREMENTS} increments, which is the limit: save a whole backup"
            ));
        }
        let cluster = file.contents().map_err(say)?.1.cluster;
        let origin = Origin { cluster, base: Some((sum, files[0].clone())) };
        Ok(Base { origin, files, keyspaces: file.keyspaces().map_err(say)? })
    }

    /// Begins the increment of a keyspace. If the base lacks the keyspace, the increment has all of it.
    ///
    /// # Errors
    /// When a file cannot be read.
    pub fn increment(&self, info: &KeyspaceInfo) -> Result<IncrementWriter, BackupError> {
        IncrementWriter::new(layers_of(&self.keyspaces, info), format_of(info))
    }
}
