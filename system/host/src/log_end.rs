//! The file `log-end`: how far the log was synced, and when by the [cautious time of day](CautiousClock).
//!
//! A log whose end is lost looks like a log that was never written further. Its member would have forgotten votes and
//! acknowledged entries, and could help to elect a leader that lacks them. This file lets the member notice the loss.
//!
//! The file is written after a sync of the log, and is not synced itself. Whichever version of it survives a crash is
//! therefore a lower bound. A missing or torn file proves nothing and is ignored.

use crate::clock::CautiousClock;
use crate::log_disk::Log;
use quorate_env::Instant;
use quorate_env::fs::{self, File, Open};
use quorate_storage::WITHOUT_ITS_DATA;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// The least time between two writes of the file while the log is busy.
const PAUSE: Duration = Duration::from_millis(100);

/// The open file.
pub struct LogEnd {
    file: File,
    incarnation: u64,
    written_at: Instant,
    clock: Arc<CautiousClock>,
}

/// The content of the file, which always has the same length.
fn line(incarnation: u64, (segment, offset): (u64, u64), millis: u64) -> String {
    let text = format!("{incarnation:016x} {segment:016x} {offset:016x} {millis:016x}");
    format!("{text} {:08x}\n", crc32c::crc32c(text.as_bytes()))
}

/// The segment, offset and time in a file, if it is whole and belongs to this incarnation of the directory.
fn parse(text: &str, incarnation: u64) -> Option<((u64, u64), u64)> {
    let mut numbers = text.split(' ').skip(1).map(|word| u64::from_str_radix(word, 16).ok());
    let (end, millis) = ((numbers.next()??, numbers.next()??), numbers.next()??);
    (text == line(incarnation, end, millis)).then_some((end, millis))
}

impl LogEnd {
    /// Opens the file in a data directory, and compares it with the recovered log.
    ///
    /// # Errors
    /// A sentence for the operator: the log is shorter than it was, or the file cannot be opened.
    pub fn open(
        directory: &Path,
        incarnation: u64,
        log: &Log,
        clock: Arc<CautiousClock>,
    ) -> Result<Self, String> {
        let path = directory.join("log-end");
        let text = fs::read_to_string(&path).unwrap_or_default();
        let (found, name) = (log.synced_end(), path.display());
        let (known, millis) = parse(&text, incarnation).unzip();
        if let Some(known) = known.filter(|known| *known > found) {
            return Err(format!(
                "the log has lost its end: it was synced up to byte {} of segment {}, and ends at byte {} of segment {}: \
                 {WITHOUT_ITS_DATA}; a member that is alone starts without the lost writes if you remove {name}",
                known.1, known.0, found.1, found.0
            ));
        }
        if let Some(millis) = millis {
            clock.resume(Duration::from_millis(millis));
        } else if !text.is_empty() {
            tracing::warn!(
                "{name} cannot be read, so a lost end of the log would not be noticed at this start"
            );
        }
        let file = File::with(&path, if fs::exists(&path) { Open::Update } else { Open::Replace });
        let file = file.map_err(|error| format!("cannot open {name}: {error}"))?;
        Ok(LogEnd { file, incarnation, written_at: Instant::now(), clock })
    }

    /// Records the end of the log. While the log is busy, most calls do nothing.
    pub fn record(&mut self, log: &Log, is_busy: bool) {
        if !is_busy || self.written_at.elapsed() >= PAUSE {
            self.written_at = Instant::now();
            // After a failure the file keeps its earlier bound.
            let millis = self.clock.now().as_millis() as u64;
            let _ = self
                .file
                .write_all_at(line(self.incarnation, log.synced_end(), millis).as_bytes(), 0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_file_of_this_directory_counts() {
        let text = line(7, (3, 4096), 9);
        assert_eq!(parse(&text, 7), Some(((3, 4096), 9)));
        assert_eq!(parse(&text, 8), None);
        assert_eq!(parse(&text.replacen("1000", "2000", 1), 7), None);
        assert_eq!(parse(&text[..40], 7), None);
    }
}
