//! The backup of an eventual keyspace. It is always a part of a [`ClusterFile`](super::ClusterFile), which has its settings.
//!
//! ```text
//! "quorate-backup 3\n"            17 bytes
//! frames, each after its length u32:
//!         the header
//!         for each key the CRC-32C u32 of its entry, and the entry as `Eventual::export` returns it
//!         an empty frame
//! zeros up to a multiple of 512
//! SHA-256 of everything before    32 bytes
//! ```
//!
//! Numbers are little-endian. The checksums of the entries protect a restore that skips the SHA-256.

use super::increment::Records;
use super::{BLOCK, BackupError, BackupFile, Progress};
use bytes::{BufMut, Bytes, BytesMut};
use quorate_store::{EngineError, InstallError, checksum};
use sha2::{Digest, Sha256};

const MAGIC: &[u8] = b"quorate-backup 3\n";

/// The first frame. Builds below level 7 ignore the magic of a part. To them this frame is a chunk of a strong keyspace with
/// the layout version 65,535, so they report an unknown version instead of a damaged file.
fn header() -> Vec<u8> {
    // The format of the chunk, "the last one", and the number of pairs.
    let mut chunk = vec![1, 1, 0, 0, 0, 1];
    chunk.put_u64(checksum(&[]));
    // The lengths of key and value, the key of the meta record, and the version.
    chunk.put_slice(&[0, 0, 0, 1, 0, 0, 0, 2, 1, 0xff, 0xff]);
    chunk.put_u64(checksum(&chunk));
    chunk
}

/// Turns the entries of an eventual keyspace into the bytes of a backup.
pub struct EventualWriter {
    sum: Sha256,
    /// Bytes that were not returned yet.
    waiting: BytesMut,
    returned: usize,
}

impl Default for EventualWriter {
    fn default() -> EventualWriter {
        let (mut waiting, header) = (BytesMut::from(MAGIC), header());
        waiting.put_u32_le(header.len() as u32);
        waiting.put_slice(&header);
        EventualWriter { sum: Sha256::new(), waiting, returned: 0 }
    }
}

impl EventualWriter {
    /// Adds entries, and returns the next bytes of the backup.
    pub fn entries(&mut self, entries: Vec<Bytes>) -> Bytes {
        for entry in entries {
            self.waiting.put_u32_le(4 + entry.len() as u32);
            self.waiting.put_u32_le(crc32c::crc32c(&entry));
            self.waiting.put_slice(&entry);
        }
        self.sum.update(&self.waiting);
        self.returned += self.waiting.len();
        self.waiting.split().freeze()
    }

    /// Returns the last bytes of the backup.
    pub fn finish(mut self) -> Bytes {
        self.waiting.put_u32_le(0);
        let length = self.returned + self.waiting.len();
        self.waiting.put_bytes(0, length.next_multiple_of(BLOCK) - length);
        self.sum.update(&self.waiting);
        self.waiting.put_slice(&self.sum.finalize());
        self.waiting.freeze()
    }
}

fn unknown_format() -> InstallError {
    let why = "an eventual keyspace has an unknown format: use the build that saved it";
    EngineError(why.to_owned()).into()
}

/// Checks a frame and returns its entry. The first and the last frame have none.
pub(super) fn entry_in(frame: &Bytes, is_first: bool) -> Result<Option<Bytes>, InstallError> {
    if is_first && *frame != header() {
        return Err(unknown_format());
    }
    if is_first || frame.is_empty() {
        return Ok(None);
    }
    let entry = frame.slice(frame.len().min(4)..);
    if !frame.starts_with(&crc32c::crc32c(&entry).to_le_bytes()) {
        return Err(InstallError::Malformed("the checksum of a key does not match"));
    }
    Ok(Some(entry))
}

impl BackupFile {
    /// Passes the entries in the backup of an eventual keyspace to `take`, and returns their number.
    ///
    /// # Errors
    /// When the backup is malformed or of a newer format, or `take` refuses an entry.
    pub fn entries(
        &mut self,
        progress: Progress,
        mut take: impl FnMut(&Bytes) -> Result<(), EngineError>,
    ) -> Result<u64, BackupError> {
        if !self.layers.is_empty() {
            return Records::open(&self.layers)?.entries(progress, take);
        }
        let is_known = self.read_at(0, MAGIC.len())? == MAGIC;
        let (mut is_first, mut count) = (true, 0);
        self.chunks(progress, |frame| {
            if !is_known {
                return Err(unknown_format());
            }
            if let Some(entry) = entry_in(frame, std::mem::take(&mut is_first))? {
                take(&entry)?;
                count += 1;
            }
            Ok(frame.is_empty())
        })?;
        Ok(count)
    }
}
