//! Errors of the state directory. Each has the path and advice for the operator.

use crate::WITHOUT_ITS_DATA;
use quorate_engine::EngineError;
use rustix::io::Errno;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// A state directory that cannot be opened, filled or switched.
#[derive(Debug, thiserror::Error)]
pub enum StateError {
    /// The operating system reported an error. No synced data is lost.
    #[error("cannot {action} {path}: {source}; {} and start again", cure(.source))]
    Io {
        /// The action that failed.
        action: &'static str,
        /// The path that it was tried on.
        path: PathBuf,
        /// The reason.
        source: std::io::Error,
    },

    /// Another process uses the directory.
    #[error("{path} is in use by another process; stop that one first")]
    Locked {
        /// The lock file.
        path: PathBuf,
    },

    /// A file is damaged. The member must be rebuilt from other members.
    #[error("{path} is damaged ({reason}): {WITHOUT_ITS_DATA}")]
    Damaged {
        /// The damaged file, or its directory.
        path: PathBuf,
        /// How the damage was noticed.
        reason: String,
    },

    /// The directory was written by another release.
    #[error(
        "{path} says {found:?}, this release reads {expected:?}; start the release that wrote it"
    )]
    Format {
        /// The file that names the format.
        path: PathBuf,
        /// What the file says.
        found: String,
        /// The format that this release reads.
        expected: &'static str,
    },
}

/// The advice for an error of the operating system.
fn cure(source: &std::io::Error) -> &'static str {
    match source.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => "the disk is full: free some space",
        _ if matches!(Errno::from_io_error(source), Some(Errno::MFILE | Errno::NFILE)) => {
            "raise the limit of open files (ulimit -n, or LimitNOFILE of systemd)"
        }
        _ => "repair the disk or its permissions",
    }
}

impl StateError {
    /// Wraps an error of the operating system.
    pub(crate) fn io(
        action: &'static str,
        path: &Path,
    ) -> impl FnOnce(std::io::Error) -> StateError {
        let path = path.to_path_buf();
        move |source| StateError::Io { action, path, source }
    }

    /// Wraps an error of `lsm-tree`: an error of the operating system, or else damage.
    pub(crate) fn tables(action: &'static str, path: &Path, error: lsm_tree::Error) -> StateError {
        match error {
            lsm_tree::Error::Io(source) => {
                StateError::Io { action, path: path.to_path_buf(), source }
            }
            other => StateError::Damaged { path: path.to_path_buf(), reason: format!("{other:?}") },
        }
    }
}

impl From<StateError> for EngineError {
    fn from(error: StateError) -> EngineError {
        EngineError(error.to_string())
    }
}
