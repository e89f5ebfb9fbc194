//! Quarantine: this member's state of a keyspace is wrong, so no client and no other member gets it.
//!
//! A file in the directory of the keyspace's group keeps the quarantine over restarts. If the state of group 0 is wrong, the
//! catalogue and the users are wrong as well. Then all keyspaces of the member are in quarantine.

use quorate_env::fs;
use quorate_storage::files;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::watch;

/// The quarantine of one group on this member.
pub struct Quarantine {
    file: PathBuf,
    /// True if the state of this group is wrong.
    is_wrong: AtomicBool,
    /// True if the state of this group or of group 0 is wrong.
    is_on: watch::Sender<bool>,
}

impl Quarantine {
    /// Reads whether the state in this directory is in quarantine.
    pub fn open(state: &Path) -> Quarantine {
        let file = state.with_file_name("quarantine");
        let is_wrong = fs::exists(&file);
        let is_on = watch::Sender::new(is_wrong);
        Quarantine { file, is_wrong: AtomicBool::new(is_wrong), is_on }
    }

    /// True if the state of this group is wrong.
    pub fn is_wrong(&self) -> bool {
        self.is_wrong.load(Ordering::Acquire)
    }

    /// Notes whether the state of this group is wrong, also for the next start. [`Quarantine::follow`] must come next.
    pub fn set_wrong(&self, is_wrong: bool) {
        let written = match is_wrong {
            true => files::replace(&self.file, b"the state of this member is wrong: replace it\n"),
            false if fs::exists(&self.file) => fs::remove_file(&self.file),
            false => Ok(()),
        };
        if let Err(error) = written {
            // Without the file, the alarm and the next comparison still find the wrong state.
            tracing::warn!("{} cannot be kept: {error}", self.file.display());
        }
        self.is_wrong.store(is_wrong, Ordering::Release);
    }

    /// Begins or ends the quarantine. `is_catalogue_wrong` says whether the state of group 0 is wrong.
    pub fn follow(&self, is_catalogue_wrong: bool) {
        let is_on = self.is_wrong() || is_catalogue_wrong;
        self.is_on.send_if_modified(|now| std::mem::replace(now, is_on) != is_on);
    }

    /// Subscribes to the quarantine.
    pub fn subscribe(&self) -> watch::Receiver<bool> {
        self.is_on.subscribe()
    }
}
