//! Writes a backup: one file that holds the whole state at one revision.
//!
//! ```text
//! "quorate-backup 1\n"            17 bytes
//! frames: length u32 (little-endian), then a chunk of the state as sent to followers, each with its
//!         own checksum; the last chunk is marked as such
//! zeros up to a multiple of 512
//! SHA-256 of everything before    32 bytes
//! ```
//!
//! `etcdctl snapshot save` expects the padding and the trailing checksum, so it can save a backup of
//! Quorate as well. The content is in Quorate's own format: etcd cannot read it.
//!
//! [`write()`] makes a backup from a view; [`BackupFile`] checks and reads it. [`ClusterWriter`] puts the backups of
//! several keyspaces into one file, which [`ClusterFile`] reads. [`EventualWriter`] makes the backup of an eventual keyspace.
//! [`IncrementWriter`] keeps only what differs from an earlier file, its [`Base`].

mod chain;
mod cluster;
mod eventual;
mod increment;
mod read;

pub use chain::{Base, Origin};
pub(crate) use cluster::described;
pub use cluster::{ClusterFile, ClusterWriter, SavedKeyspace, describe, whole_name};
pub use eventual::EventualWriter;
pub use increment::IncrementWriter;
pub(crate) use read::hexadecimal;
pub use read::{BackupError, BackupFile, Progress};

use crate::View;
use bytes::{BufMut, Bytes, BytesMut};
use sha2::{Digest, Sha256};

/// The first bytes of every backup.
pub const MAGIC: &[u8] = b"quorate-backup 1\n";

/// The first bytes of every backup of several keyspaces.
pub const CLUSTER_MAGIC: &[u8] = b"quorate-backup 2\n";

/// The first bytes of every incremental backup.
pub const INCREMENT_MAGIC: &[u8] = b"quorate-backup 4\n";

/// Content is padded to a multiple of this, in bytes.
pub const BLOCK: usize = 512;

/// Bytes of the checksum at the end.
pub const CHECKSUM: usize = 32;

/// Bytes of state in one chunk.
const CHUNK_BYTES: usize = 1 << 20;

/// Bytes of one message to the client (contract item 68).
const BLOB_BYTES: usize = 32 << 10;

/// Why a backup ended early.
pub enum Stopped {
    /// The client closed the stream.
    Reader,
    /// The state could not be read.
    State(String),
}

/// The pieces of a backup, each with the number of bytes between it and the checksum. The last piece is the checksum. An error is that of
/// the state engine. Taking a piece may read the disk.
pub struct Blobs {
    view: View,
    /// Where the next chunk begins; `None` after the last one.
    cursor: Option<Option<Bytes>>,
    /// `None` after the last piece.
    sum: Option<Sha256>,
    waiting: BytesMut,
    written: u64,
    total: u64,
}

impl Blobs {
    /// Reads the state once for its length. Blocks.
    ///
    /// # Errors
    /// When the state cannot be read.
    pub fn measured(view: &View) -> Result<Blobs, String> {
        let (mut first, mut length) = (Blobs::estimated(view), MAGIC.len());
        while let Some(chunk) = first.chunk()? {
            length += 4 + chunk.len();
        }
        Ok(Blobs::of_length(view, length))
    }

    /// A backup in one pass. The numbers of remaining bytes are only estimates.
    pub fn estimated(view: &View) -> Blobs {
        Blobs::of_length(view, (view.size().total + 16 * view.keys()) as usize)
    }

    fn of_length(view: &View, length: usize) -> Blobs {
        let (sum, total) = (Some(Sha256::new()), length.next_multiple_of(BLOCK) as u64);
        Blobs {
            view: view.clone(),
            cursor: Some(None),
            sum,
            waiting: MAGIC.into(),
            written: 0,
            total,
        }
    }

    /// True if the next piece needs no read.
    pub fn is_ready(&self) -> bool {
        self.waiting.len() >= BLOB_BYTES || self.cursor.is_none()
    }

    fn chunk(&mut self) -> Result<Option<Bytes>, String> {
        let Some(after) = self.cursor.take() else { return Ok(None) };
        let chunk =
            self.view.chunk(after.as_deref(), CHUNK_BYTES).map_err(|error| error.to_string())?;
        self.cursor = (!chunk.done).then_some(Some(chunk.cursor));
        Ok(Some(chunk.data))
    }

    fn fill(&mut self) -> Result<(), String> {
        while !self.is_ready()
            && let Some(chunk) = self.chunk()?
        {
            self.waiting.put_u32_le(chunk.len() as u32);
            self.waiting.put_slice(&chunk);
            if self.cursor.is_none() {
                let so_far = self.written as usize + self.waiting.len();
                self.waiting.put_bytes(0, so_far.next_multiple_of(BLOCK) - so_far);
            }
        }
        Ok(())
    }

    fn send(self, mut send: impl FnMut(Bytes, u64) -> Result<(), ()>) -> Result<(), Stopped> {
        for piece in self {
            let (blob, remaining) = piece.map_err(Stopped::State)?;
            send(blob, remaining).map_err(|()| Stopped::Reader)?;
        }
        Ok(())
    }
}

impl Iterator for Blobs {
    type Item = Result<(Bytes, u64), String>;

    fn next(&mut self) -> Option<Self::Item> {
        let mut sum = self.sum.take()?;
        Some(self.fill().map(|()| {
            if self.waiting.is_empty() {
                return (Bytes::copy_from_slice(&sum.finalize()), 0);
            }
            let blob = self.waiting.split_to(BLOB_BYTES.min(self.waiting.len())).freeze();
            sum.update(&blob);
            (self.sum, self.written) = (Some(sum), self.written + blob.len() as u64);
            (blob, self.total.saturating_sub(self.written))
        }))
    }
}

/// Writes a backup of the view. `send` takes blobs in order, each with the number of content bytes that
/// still follow. The state is read twice, first to compute its size, so that it is never in memory as a whole.
pub fn write(view: &View, send: impl FnMut(Bytes, u64) -> Result<(), ()>) -> Result<(), Stopped> {
    Blobs::measured(view).map_err(Stopped::State)?.send(send)
}

/// Writes a backup of the view in one pass. The numbers that `send` gets are only estimates.
pub fn write_once(
    view: &View,
    send: impl FnMut(Bytes, u64) -> Result<(), ()>,
) -> Result<(), Stopped> {
    Blobs::estimated(view).send(send)
}
