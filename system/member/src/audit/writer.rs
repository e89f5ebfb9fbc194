//! The writer of an audit log: one thread that numbers, chains and writes records.
//!
//! An administrative call waits until its record is on disk. Other records are synced every second. A full file is
//! renamed after the number of its last record, and only a limited number of such files is kept.
//!
//! After a failed write or sync, the waiting calls are told, and the file is cut back to its last synced record, because
//! nobody knows how much of the rest is on disk. The chain has no gap: the next record says how many were cut off. No
//! checkpoint covers them, because checkpoints name only synced records.

#![allow(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "the log may be a pipe or a device, which simulated machines lack"
)]

use super::chain::{self, Broken, Hash, Log, hex};
use quorate_storage::files::sync_name;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::{mpsc, oneshot, watch};

/// The files of an audit log and their limits.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AuditOptions {
    /// The current file. Older files have the same path with a number.
    pub path: PathBuf,
    /// The size in bytes at which a file is closed and renamed.
    pub max_bytes: u64,
    /// Most older files that are kept.
    pub max_files: usize,
}

/// A record: its fields after number and member, as JSON without braces, and the call that waits for it, if any.
pub struct Entry {
    pub fields: String,
    pub durable: Option<oneshot::Sender<Result<(), String>>>,
}

/// An order to the writer. Orders are carried out in sequence.
pub enum Order {
    /// Write a record.
    Write(Entry),
    /// Sync all records written so far, and signal `done` after the attempt.
    #[allow(missing_docs)]
    Sync { done: Option<oneshot::Sender<()>> },
}

/// A position in the log: the number and the hash of a record.
pub type Position = (u64, Hash);

/// The open file and its position.
pub struct Writer {
    options: AuditOptions,
    member: u64,
    file: File,
    /// The end of the written part.
    written: Extent,
    /// The end of the part that is surely on disk.
    synced: Extent,
    lost: u64,
    /// Lost records that are reported in records which are not synced yet.
    noted: u64,
    /// Records that were dropped before they reached the writer.
    dropped: Arc<AtomicU64>,
}

/// The end of a part of the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Extent {
    /// Bytes of the file.
    bytes: u64,
    position: Position,
    /// True until the file has its first record, which names the hash before it.
    fresh: bool,
}

/// The files of a log, oldest first, the current one last.
pub fn files(path: &Path) -> io::Result<Vec<PathBuf>> {
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    let mut older = Vec::new();
    for entry in fs::read_dir(parent.unwrap_or(Path::new(".")))? {
        let entry = entry?;
        let other = entry.file_name().to_string_lossy().into_owned();
        let number = other.strip_prefix(&name).and_then(|rest| rest.strip_prefix('.'));
        if let Some(number) = number.and_then(|number| number.parse::<u64>().ok()) {
            older.push((number, entry.path()));
        }
    }
    older.sort();
    let mut all: Vec<PathBuf> = older.into_iter().map(|(_, path)| path).collect();
    if path.exists() {
        all.push(path.to_owned());
    }
    Ok(all)
}

/// Reads the end of the log on disk. An incomplete last record, left by a crash, is removed. Any other damage is an error
/// for the operator.
fn resume(path: &Path) -> Result<Option<Log>, String> {
    let say = |error: io::Error| format!("the audit log {}: {error}", path.display());
    let Some(newest) = files(path).map_err(say)?.pop() else { return Ok(None) };
    // A device or a pipe has no records to continue from, and reading it may never end.
    if !fs::metadata(&newest).map_err(say)?.is_file() {
        return Ok(None);
    }
    let mut text = fs::read_to_string(&newest).map_err(say)?;
    if !text.ends_with('\n') {
        text.truncate(text.rfind('\n').map_or(0, |at| at + 1));
        if newest == path {
            let file = OpenOptions::new().write(true).open(path).map_err(say)?;
            file.set_len(text.len() as u64).map_err(say)?;
        }
    }
    let log = Log::read(&text).map_err(|broken: Broken| {
        format!(
            "the audit log {} is broken: {broken}; keep it for whoever has to look into it, and \
             move it away to begin a new one",
            newest.display()
        )
    })?;
    Ok((log.first != 0).then_some(log))
}

impl Writer {
    /// Opens the log, or starts a new one.
    ///
    /// # Errors
    /// One sentence: the log cannot be read or written, is damaged, or belongs to another member.
    pub fn open(
        options: AuditOptions,
        member: u64,
        dropped: Arc<AtomicU64>,
    ) -> Result<Writer, String> {
        let path = options.path.clone();
        let say = |error: io::Error| format!("the audit log {}: {error}", path.display());
        let log = resume(&path)?;
        if let Some(log) = log.as_ref().filter(|log| log.member != member) {
            return Err(format!(
                "the audit log {} is of member {:x}, this is {member:x}: give each member a file of \
                 its own with --audit-log",
                path.display(),
                log.member
            ));
        }
        let file = OpenOptions::new().create(true).append(true).open(&path).map_err(say)?;
        let metadata = file.metadata().map_err(say)?;
        if metadata.is_file() {
            // Records of an earlier process may not be on disk yet.
            file.sync_data().map_err(say)?;
            sync_name(&path).map_err(say)?;
        }
        let bytes = metadata.len();
        let position = log.map_or((0, [0; 32]), |log| log.last);
        let written = Extent { bytes, position, fresh: bytes == 0 };
        Ok(Writer { options, member, file, written, synced: written, lost: 0, noted: 0, dropped })
    }

    /// The last record that is surely on disk.
    pub fn position(&self) -> Position {
        self.synced.position
    }

    /// Writes records in order and tells the waiting calls. With `sync`, the records are on disk afterwards, or all count
    /// as failed.
    pub fn write(&mut self, entries: Vec<Entry>, sync: bool) {
        self.lost += self.dropped.swap(0, Ordering::Relaxed);
        let mut result = self.try_write(&entries);
        if result.is_err() {
            self.lost += entries.len() as u64;
        } else if sync {
            result = self.sync();
        }
        if let Err(error) = &result {
            tracing::error!("the audit log {}: {error}", self.options.path.display());
        }
        for waiter in entries.into_iter().filter_map(|entry| entry.durable) {
            let noted = match &result {
                Ok(()) => Ok(()),
                Err(error) => Err(error.to_string()),
            };
            // The call may have been given up.
            let _ = waiter.send(noted);
        }
    }

    fn try_write(&mut self, entries: &[Entry]) -> io::Result<()> {
        if self.written.bytes >= self.options.max_bytes {
            self.rotate()?;
        }
        let (mut text, Extent { bytes, mut position, mut fresh }) = (String::new(), self.written);
        let lost = (self.lost > 0).then(|| format!("\"lost\":{}", self.lost));
        for fields in lost.iter().chain(entries.iter().map(|entry| &entry.fields)) {
            let seq = position.0 + 1;
            let mut body = format!("{{\"seq\":{seq},\"member\":{},{fields}", self.member);
            if std::mem::take(&mut fresh) {
                body.push_str(&format!(",\"before\":\"{}\"", hex(&position.1)));
            }
            let (line, hash) = chain::seal(&position.1, &body);
            text.push_str(&line);
            position = (seq, hash);
        }
        if let Err(error) = self.file.write_all(text.as_bytes()) {
            // Half a record would break the chain.
            self.file.set_len(bytes)?;
            return Err(error);
        }
        self.written = Extent { bytes: bytes + text.len() as u64, position, fresh };
        self.noted += std::mem::take(&mut self.lost);
        Ok(())
    }

    /// Syncs the written records.
    ///
    /// # Errors
    /// When the sync fails. All records that were not synced are then cut off and counted as lost.
    fn sync(&mut self) -> io::Result<()> {
        if self.written == self.synced {
            return Ok(());
        }
        if let Err(error) = self.file.sync_data() {
            let cut = self.written.position.0 - self.synced.position.0;
            self.lost += cut + std::mem::take(&mut self.noted);
            self.written = self.synced;
            self.file.set_len(self.synced.bytes)?;
            return Err(error);
        }
        (self.synced, self.noted) = (self.written, 0);
        Ok(())
    }

    /// Renames the full file, starts a new one, and removes the oldest ones.
    fn rotate(&mut self) -> io::Result<()> {
        self.sync()?;
        let path = &self.options.path;
        let older = PathBuf::from(format!("{}.{}", path.display(), self.written.position.0));
        match fs::rename(path, older) {
            // Someone has moved the full file away, or an earlier attempt ended here.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            renamed => renamed?,
        }
        self.file = OpenOptions::new().create(true).append(true).open(path)?;
        self.written = Extent { bytes: 0, fresh: true, ..self.written };
        self.synced = self.written;
        sync_name(path)?;
        let mut old = files(path)?;
        old.pop();
        let too_many = old.len().saturating_sub(self.options.max_files);
        old.iter().take(too_many).try_for_each(fs::remove_file)
    }

    /// Carries out orders until the queue is closed, and publishes the synced position.
    pub async fn run(
        mut self,
        mut orders: mpsc::Receiver<Order>,
        position: watch::Sender<Position>,
    ) {
        while let Some(first) = orders.recv().await {
            let (mut batch, mut waiting, mut sync) = (Vec::new(), Vec::new(), false);
            let mut next = Some(first);
            while let Some(order) = next {
                match order {
                    Order::Sync { done } => {
                        sync = true;
                        waiting.extend(done);
                    }
                    Order::Write(entry) => {
                        sync |= entry.durable.is_some();
                        batch.push(entry);
                    }
                }
                next = if batch.len() < 256 { orders.try_recv().ok() } else { None };
            }
            self.write(batch, sync);
            position.send_replace(self.position());
            for waiter in waiting {
                // The receiver may have gone away.
                let _ = waiter.send(());
            }
        }
        if let Err(error) = self.sync() {
            tracing::error!("the audit log {}: {error}", self.options.path.display());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(text: &str) -> Entry {
        Entry { fields: format!("\"user\":\"{text}\""), durable: None }
    }

    fn read(path: &Path) -> Log {
        let files = files(path).unwrap();
        let text: String = files.iter().map(|file| fs::read_to_string(file).unwrap()).collect();
        Log::read(&text).unwrap()
    }

    #[test]
    fn a_log_continues_after_a_restart_and_over_its_files() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("audit.log");
        let options = AuditOptions { path: path.clone(), max_bytes: 500, max_files: 3 };
        for round in 0..20 {
            let mut writer = Writer::open(options.clone(), 7, Arc::default()).unwrap();
            assert_eq!(writer.position().0, round * 2);
            writer.write(vec![entry("a"), entry("b")], true);
            // A crash in the middle of a record.
            let mut torn = OpenOptions::new().append(true).open(&path).unwrap();
            torn.write_all(b"{\"seq\":99").unwrap();
        }
        Writer::open(options.clone(), 7, Arc::default()).unwrap();
        let log = read(&path);
        assert_eq!(log.last.0, 40);
        assert!(log.first > 1, "the oldest files are gone");
        assert_eq!(files(&path).unwrap().len(), 4);
        assert!(Writer::open(options, 8, Arc::default()).err().unwrap().contains("of member 7"));
    }

    #[test]
    fn a_full_file_that_someone_moved_away_does_not_end_the_log() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("audit.log");
        let options = AuditOptions { path: path.clone(), max_bytes: 1, max_files: 3 };
        let mut writer = Writer::open(options, 7, Arc::default()).unwrap();
        writer.write(vec![entry("a")], true);
        fs::rename(&path, dir.path().join("elsewhere")).unwrap();
        writer.write(vec![entry("b")], true);
        assert_eq!(writer.position().0, 2);
        assert_eq!(read(&path).first, 2);
    }

    #[test]
    fn a_full_disk_fails_waiting_calls_and_leaves_no_gap() {
        let full = AuditOptions { path: "/dev/full".into(), max_bytes: 1 << 20, max_files: 1 };
        let file = OpenOptions::new().append(true).open("/dev/full").unwrap();
        let position = (4, [3; 32]);
        let written = Extent { bytes: 0, position, fresh: true };
        let mut writer = Writer {
            options: full,
            member: 7,
            file,
            written,
            synced: written,
            lost: 0,
            noted: 0,
            dropped: Arc::default(),
        };
        let (sender, mut noted) = oneshot::channel();
        writer.write(vec![Entry { fields: "\"user\":\"a\"".into(), durable: Some(sender) }], true);
        assert!(noted.try_recv().unwrap().is_err());
        assert_eq!((writer.position(), writer.lost), (position, 1));
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("audit.log");
        writer.file = File::create(&path).unwrap();
        writer.write(vec![entry("b")], true);
        let text = fs::read_to_string(&path).unwrap();
        assert_eq!(Log::read(&text).unwrap().last.0, 6, "the loss and the record");
        assert!(text.contains("\"lost\":1"));
    }
}
