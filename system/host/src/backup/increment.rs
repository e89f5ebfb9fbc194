//! Incremental backups: the difference between two backups of a keyspace.
//!
//! A backup of any kind of keyspace is a list of records in the order of their keys. An increment has the records that
//! are new or changed, and the keys of those that are gone. It has the format of an
//! [eventual keyspace's backup](super::eventual), with these entries:
//!
//! ```text
//! 1 if the record exists and 0 if it is gone, the length of its key u32, the key, the value
//! ```
//!
//! Neither writing nor reading holds more than a chunk of each file in memory.

use super::eventual::entry_in;
use super::{BackupError, BackupFile, CHECKSUM, CHUNK_BYTES, EventualWriter, MAGIC, Progress};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use quorate_ledger::backup::KEY_BYTES;
use quorate_store::{Chunk, ChunkReader, EngineError, InstallError};
use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::path::PathBuf;

/// A key, and its value unless an increment removes the key.
type Change = (Bytes, Option<Bytes>);

/// The format of a keyspace's part of a file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Format {
    Strong,
    Leaderless,
    /// As `Leaderless`, with the records of [`quorate_ledger::backup`].
    Ledger,
    Increment,
}

/// A keyspace's part of one file in a chain.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Layer {
    pub path: PathBuf,
    pub start: u64,
    pub length: u64,
    pub format: Format,
}

impl Layer {
    pub fn open(&self) -> Result<BackupFile, BackupError> {
        BackupFile::part(&self.path, self.start, self.length)
    }
}

/// Turns the frames of a backup into changes.
struct Decoder {
    format: Format,
    chunks: ChunkReader,
    is_first: bool,
    is_done: bool,
}

impl Decoder {
    fn new(format: Format) -> Decoder {
        Decoder { format, chunks: ChunkReader::default(), is_first: true, is_done: false }
    }

    fn decode(&mut self, frame: &Bytes) -> Result<VecDeque<Change>, InstallError> {
        if self.format == Format::Strong {
            let pairs = self.chunks.accept(frame)?;
            self.is_done = self.chunks.is_done();
            return Ok(pairs.into_iter().map(|(key, value)| (key, Some(value))).collect());
        }
        self.is_done = frame.is_empty();
        let entry = entry_in(frame, std::mem::take(&mut self.is_first))?;
        let change = |entry: Bytes| match self.format {
            Format::Increment => read_change(entry),
            Format::Ledger => Some((entry.get(..KEY_BYTES)?.to_vec().into(), Some(entry))),
            Format::Leaderless | Format::Strong => {
                Some((quorate_eventual::entry_position(&entry).ok()?, Some(entry)))
            }
        };
        let malformed = || InstallError::Malformed("a record cannot be read");
        entry.into_iter().map(|entry| change(entry).ok_or_else(malformed)).collect()
    }
}

fn read_change(mut entry: Bytes) -> Option<Change> {
    let (exists, length) = (entry.try_get_u8().ok()? == 1, entry.try_get_u32_le().ok()? as usize);
    let key = (length <= entry.len()).then(|| entry.split_to(length))?;
    Some((key, exists.then_some(entry)))
}

fn write_change(key: &[u8], value: Option<&[u8]>) -> Bytes {
    let mut entry = vec![u8::from(value.is_some())];
    entry.put_u32_le(key.len() as u32);
    entry.put_slice(key);
    entry.put_slice(value.unwrap_or_default());
    entry.into()
}

/// Reads the changes of one layer.
struct LayerReader {
    file: BackupFile,
    at: u64,
    decoder: Decoder,
    decoded: VecDeque<Change>,
}

/// The records that a chain of layers describes, in the order of their keys.
pub(super) struct Records {
    /// The newest layer comes first.
    layers: Vec<LayerReader>,
    /// The next change of each layer: its key, the layer, and its value.
    heads: BinaryHeap<Reverse<(Bytes, usize, Option<Bytes>)>>,
}

impl Records {
    pub fn open(layers: &[Layer]) -> Result<Records, BackupError> {
        let mut records = Records { layers: Vec::new(), heads: BinaryHeap::new() };
        for (index, layer) in layers.iter().enumerate() {
            let (mut file, decoder) = (layer.open()?, Decoder::new(layer.format));
            let at = file.first_frame()?;
            records.layers.push(LayerReader { file, at, decoder, decoded: VecDeque::new() });
            records.advance(index)?;
        }
        Ok(records)
    }

    fn advance(&mut self, index: usize) -> Result<(), BackupError> {
        let LayerReader { file, at, decoder, decoded } = &mut self.layers[index];
        while decoded.is_empty() && !decoder.is_done {
            let frame = file.next_frame(at)?;
            *decoded = decoder.decode(&frame).map_err(|error| file.refused(&error))?;
        }
        self.heads.extend(decoded.pop_front().map(|(key, value)| Reverse((key, index, value))));
        Ok(())
    }

    fn next(&mut self) -> Result<Option<(Bytes, Bytes)>, BackupError> {
        while let Some(Reverse((key, index, value))) = self.heads.pop() {
            self.advance(index)?;
            // The newest layer with a key hides the older ones.
            while let Some(Reverse((_, older, _))) = self.heads.peek().filter(|it| it.0.0 == key) {
                let older = *older;
                self.heads.pop();
                self.advance(older)?;
            }
            if let Some(value) = value {
                return Ok(Some((key, value)));
            }
        }
        Ok(None)
    }

    fn report(&self, progress: Progress) -> Result<(), BackupError> {
        let done = self.layers.iter().map(|layer| layer.at).sum();
        let all = self.layers.iter().map(|layer| layer.file.content_bytes()).sum();
        if progress(done, all) { Ok(()) } else { Err(BackupError::Interrupted) }
    }

    /// Passes the records of a strong keyspace to `take`, as chunks.
    pub fn chunks(
        mut self,
        progress: Progress,
        mut take: impl FnMut(&Bytes) -> Result<bool, InstallError>,
    ) -> Result<(), BackupError> {
        let (mut after, mut unsent) = (None, None);
        loop {
            let pairs = unsent.take().map(Ok).into_iter();
            let pairs = pairs.chain(std::iter::from_fn(|| self.next().transpose()));
            let chunk;
            (chunk, unsent) = Chunk::of(pairs, after.as_deref(), CHUNK_BYTES)?;
            take(&chunk.data).map_err(|error| self.layers[0].file.refused(&error))?;
            self.report(progress)?;
            if chunk.done {
                return Ok(());
            }
            after = Some(chunk.cursor);
        }
    }

    /// Passes the entries of a leaderless keyspace to `take`, and returns their number.
    pub fn entries(
        mut self,
        progress: Progress,
        mut take: impl FnMut(&Bytes) -> Result<(), EngineError>,
    ) -> Result<u64, BackupError> {
        let mut count = 0;
        while let Some((_, entry)) = self.next()? {
            take(&entry).map_err(|error| self.layers[0].file.refused(&error.into()))?;
            self.report(progress)?;
            count += 1;
        }
        Ok(count)
    }
}

/// A checksum that depends on all layers.
pub(super) fn sum_of(layers: &[Layer]) -> Result<[u8; CHECKSUM], BackupError> {
    let mut sum = <sha2::Sha256 as sha2::Digest>::new();
    for layer in layers {
        sha2::Digest::update(&mut sum, layer.open()?.recorded_sum()?);
    }
    Ok(sha2::Digest::finalize(sum).into())
}

/// Turns the whole backup of a keyspace, as a member streams it, into an increment.
/// [`Base::increment`](super::Base::increment) creates it.
pub struct IncrementWriter {
    base: Records,
    /// The first record of the base that was not compared yet.
    old: Option<(Bytes, Bytes)>,
    decoder: Decoder,
    /// The received bytes that are no whole frame yet.
    received: BytesMut,
    /// The number of bytes before the next frame.
    skipped: usize,
    writer: EventualWriter,
}

impl IncrementWriter {
    pub(super) fn new(base: &[Layer], format: Format) -> Result<IncrementWriter, BackupError> {
        let (mut base, decoder) = (Records::open(base)?, Decoder::new(format));
        let (old, (received, writer)) = (base.next()?, Default::default());
        Ok(IncrementWriter { base, old, decoder, received, skipped: MAGIC.len(), writer })
    }

    /// Takes the next bytes of the whole backup, and returns the next bytes of the increment.
    ///
    /// # Errors
    /// A sentence for the operator: the base cannot be read, or the bytes are no backup.
    pub fn push(&mut self, bytes: &[u8]) -> Result<Bytes, String> {
        self.received.put_slice(bytes);
        let mut changes = Vec::new();
        while let Some(frame) = self.next_frame() {
            let records = self.decoder.decode(&frame).map_err(|error| error.to_string())?;
            for (key, value) in records {
                let old = self.pass(Some(&key), &mut changes)?;
                if old != value {
                    changes.push(write_change(&key, value.as_deref()));
                }
            }
        }
        Ok(self.writer.entries(changes))
    }

    /// Returns the last bytes of the increment.
    ///
    /// # Errors
    /// As [`IncrementWriter::push`].
    pub fn finish(mut self) -> Result<Bytes, String> {
        if !self.decoder.is_done {
            return Err(InstallError::Incomplete.to_string());
        }
        let mut changes = Vec::new();
        self.pass(None, &mut changes)?;
        Ok([self.writer.entries(changes), self.writer.finish()].concat().into())
    }

    fn next_frame(&mut self) -> Option<Bytes> {
        let mut head = self.received.get(self.skipped..).filter(|_| !self.decoder.is_done)?;
        let length = head.try_get_u32_le().ok()? as usize;
        head.get(..length)?;
        self.received.advance(std::mem::take(&mut self.skipped) + 4);
        Some(self.received.split_to(length).freeze())
    }

    /// Removes the records of the base before `key`, or all of them. Returns the value that the base has for the key.
    fn pass(
        &mut self,
        key: Option<&Bytes>,
        changes: &mut Vec<Bytes>,
    ) -> Result<Option<Bytes>, String> {
        while let Some((old, value)) =
            self.old.take_if(|(old, _)| key.is_none_or(|key| *old <= *key))
        {
            self.old = self.base.next().map_err(|error| error.to_string())?;
            if Some(&old) == key {
                return Ok(Some(value));
            }
            changes.push(write_change(&old, None));
        }
        Ok(None)
    }
}
