//! The disk of the log, whose syncs tests can leave out (`--unsafe-no-fsync`) or delay (`--chaos-disk`).
//!
//! A control file sets the delay. If it is missing, empty or says `ok`, there is none. A number delays
//! every sync by that many milliseconds. `hang` blocks every sync until the file says something else.
//! Each sync is still performed after its delay, so this experiment never loses an acknowledged write.
//!
//! The file is read at every sync, which takes microseconds while a sync takes hundreds.

use crate::HostOptions;
use quorate_storage::{Disk, DiskError, RealDisk, RealFile};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// How often a delayed sync reads the control file again.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The disk of the log.
#[derive(Clone)]
pub struct LogDisk {
    disk: RealDisk,
    syncs: bool,
    control_file: Option<Arc<Path>>,
}

/// The log of a member.
pub type Log = quorate_storage::Log<LogDisk>;

/// What the control file asks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum SyncDelay {
    For(Duration),
    Endless,
}

fn sync_delay(text: &str) -> SyncDelay {
    match text.trim() {
        "hang" => SyncDelay::Endless,
        // Unreadable text causes no delay: the file may be half written.
        other => SyncDelay::For(Duration::from_millis(other.parse().unwrap_or(0))),
    }
}

impl LogDisk {
    /// Wraps a disk as the options say.
    pub fn new(disk: RealDisk, options: &HostOptions) -> LogDisk {
        let control_file = options.chaos_disk.as_deref().map(Arc::from);
        LogDisk { disk, syncs: !options.unsafe_no_fsync, control_file }
    }

    fn sync_delay(&self) -> SyncDelay {
        let text =
            self.control_file.as_ref().and_then(|it| quorate_env::fs::read_to_string(it).ok());
        sync_delay(&text.unwrap_or_default())
    }

    /// Blocks for as long as the control file asks. The file may change meanwhile.
    #[expect(clippy::disallowed_methods, reason = "simulated disks have delays of their own")]
    fn delay_sync(&self) {
        let mut waited = Duration::ZERO;
        loop {
            match self.sync_delay() {
                SyncDelay::For(delay) if waited >= delay => return,
                SyncDelay::For(delay) => {
                    let step = (delay - waited).min(POLL_INTERVAL);
                    std::thread::sleep(step);
                    waited += step;
                }
                SyncDelay::Endless => std::thread::sleep(POLL_INTERVAL),
            }
        }
    }
}

impl Disk for LogDisk {
    type File = RealFile;

    fn path(&self, name: &str) -> String {
        self.disk.path(name)
    }

    fn create(&self, name: &str) -> Result<Self::File, DiskError> {
        self.disk.create(name)
    }

    fn open(&self, name: &str) -> Result<Self::File, DiskError> {
        self.disk.open(name)
    }

    fn len(&self, file: &Self::File) -> Result<u64, DiskError> {
        self.disk.len(file)
    }

    fn read_at(&self, file: &Self::File, offset: u64, buffer: &mut [u8]) -> Result<(), DiskError> {
        self.disk.read_at(file, offset, buffer)
    }

    fn write_at(&self, file: &Self::File, offset: u64, bytes: &[u8]) -> Result<(), DiskError> {
        self.disk.write_at(file, offset, bytes)
    }

    fn sync(&self, file: &Self::File) -> Result<(), DiskError> {
        self.delay_sync();
        if self.syncs { self.disk.sync(file) } else { Ok(()) }
    }

    fn sync_dir(&self) -> Result<(), DiskError> {
        self.delay_sync();
        if self.syncs { self.disk.sync_dir() } else { Ok(()) }
    }

    fn allocate(&self, file: &Self::File, length: u64) -> Result<(), DiskError> {
        self.delay_sync();
        self.disk.allocate(file, length)
    }

    fn rename(&self, from: &str, to: &str) -> Result<(), DiskError> {
        self.disk.rename(from, to)
    }

    fn remove(&self, name: &str) -> Result<(), DiskError> {
        self.disk.remove(name)
    }

    fn list(&self) -> Result<Vec<String>, DiskError> {
        self.disk.list()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Instant;

    #[test]
    fn the_control_file_sets_the_delay_of_syncs() {
        assert_eq!(sync_delay("250\n"), SyncDelay::For(Duration::from_millis(250)));
        assert_eq!(sync_delay("hang"), SyncDelay::Endless);
        for healthy in ["ok", "", "soon", "0"] {
            assert_eq!(sync_delay(healthy), SyncDelay::For(Duration::ZERO), "{healthy:?}");
        }
    }

    #[test]
    fn a_sync_hangs_until_the_control_file_changes() {
        let directory = tempfile::tempdir().unwrap();
        let control_file = directory.path().join("told");
        let disk = quorate_storage::RealDisk::open(directory.path()).unwrap();
        let disk = LogDisk { disk, syncs: true, control_file: Some(control_file.as_path().into()) };
        let file = disk.create("file").unwrap();
        disk.sync(&file).unwrap();
        std::fs::write(&control_file, "30").unwrap();
        let begun = Instant::now();
        disk.sync(&file).unwrap();
        assert!(begun.elapsed() >= Duration::from_millis(30));
        std::fs::write(&control_file, "hang").unwrap();
        let other = disk.clone();
        let hanging = std::thread::spawn(move || other.sync(&file).is_ok());
        std::thread::sleep(Duration::from_millis(50));
        assert!(!hanging.is_finished(), "it came back");
        std::fs::remove_file(&control_file).unwrap();
        assert!(hanging.join().unwrap());
    }
}
