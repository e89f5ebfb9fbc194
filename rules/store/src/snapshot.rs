//! Transfers the whole state in chunks, for followers that are too far behind and for backups.
//!
//! A chunk holds the raw, ordered engine pairs of a view after a cursor, which is the last key
//! sent. So an interrupted transfer continues after the last chunk that arrived, as long as the
//! sender still has the view. The receiver fills an empty engine, and the host switches to that
//! engine after the last chunk.
//!
//! A chunk has the following parts. Numbers are big endian.
//! - the format version (1 byte); 1 if it is the last, else 0 (1 byte); the number of pairs (4
//!   bytes);
//! - the checksum of the cursor before the chunk (8 bytes), which detects a missing chunk;
//! - for each pair the lengths of key and value (4 bytes each), the key, the value;
//! - the [checksum](crate::checksum) of everything before (8 bytes).

use crate::applier::{Applier, Options};
use crate::engine::{Engine, EngineError, EngineRead};
use crate::hash::checksum;
use crate::layout::{self, CURRENT, LEASE, META, Meta, SPACES};
use crate::view::View;
use bytes::{BufMut, Bytes};
use std::fmt;

const FORMAT: u8 = 1;
const HEAD: usize = 14;
const SUM: usize = 8;

/// A part of the state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Chunk {
    /// The encoded chunk.
    pub data: Bytes,
    /// The last key in this chunk, after which the next one begins.
    pub cursor: Bytes,
    /// True for the last chunk.
    pub done: bool,
}

/// Why a chunk was refused. The partly filled engine must be discarded.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum InstallError {
    /// The bytes are not a chunk of a known format, or they were damaged.
    Malformed(&'static str),
    /// The pairs do not follow the previous ones: a chunk was lost, repeated or reordered.
    OutOfOrder,
    /// A chunk came after the last one, or the last one is missing.
    Incomplete,
    /// The engine failed, or the installed data is not a valid state.
    Engine(EngineError),
}

impl fmt::Display for InstallError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            InstallError::Malformed(what) => write!(f, "snapshot chunk: {what}"),
            InstallError::OutOfOrder => write!(f, "snapshot chunk out of order"),
            InstallError::Incomplete => write!(f, "snapshot incomplete, or longer than its end"),
            InstallError::Engine(error) => write!(f, "snapshot: {error}"),
        }
    }
}

impl std::error::Error for InstallError {}

impl From<EngineError> for InstallError {
    fn from(error: EngineError) -> InstallError {
        InstallError::Engine(error)
    }
}

impl<V: EngineRead> View<V> {
    /// The pairs after the cursor `after` (`None` at first): about `max_bytes`, at least one.
    ///
    /// # Errors
    /// When the engine fails.
    pub fn chunk(&self, after: Option<&[u8]>, max_bytes: usize) -> Result<Chunk, EngineError> {
        let mut from = after.unwrap_or_default().to_vec();
        if after.is_some() {
            from.push(0); // The smallest key above the cursor.
        }
        // The fingerprint and the sizes of count buckets are rebuilt by the receiver.
        let is_rebuilt = |(key, _): &Record| key[0] == META && key.len() > 1;
        let pairs = self.engine().range(&from, None);
        let pairs = pairs.filter(|pair| !pair.as_ref().is_ok_and(is_rebuilt));
        Ok(Chunk::of(pairs, after, max_bytes)?.0)
    }
}

impl Chunk {
    /// Encodes the first of the pairs that follow the cursor `after`. Also returns the pair that was taken and did not fit.
    ///
    /// # Errors
    /// The first error among the pairs.
    pub fn of<E>(
        pairs: impl Iterator<Item = Result<Record, E>>,
        after: Option<&[u8]>,
        max_bytes: usize,
    ) -> Result<(Chunk, Option<Record>), E> {
        let mut data = vec![0; HEAD];
        let (mut count, mut next) = (0u32, None);
        let mut cursor = Bytes::copy_from_slice(after.unwrap_or_default());
        for pair in pairs {
            let (key, value) = pair?;
            if count > 0 && data.len() + key.len() + value.len() + 8 > max_bytes {
                next = Some((key, value));
                break;
            }
            data.put_u32(key.len() as u32);
            data.put_u32(value.len() as u32);
            data.extend_from_slice(&key);
            data.extend_from_slice(&value);
            count += 1;
            cursor = key;
        }
        let done = next.is_none();
        (data[0], data[1]) = (FORMAT, u8::from(done));
        data[2..6].copy_from_slice(&count.to_be_bytes());
        data[6..HEAD].copy_from_slice(&checksum(after.unwrap_or_default()).to_be_bytes());
        data.put_u64(checksum(&data));
        Ok((Chunk { data: data.into(), cursor, done }, next))
    }
}

/// Reads a sequence of chunks, and checks that each continues the previous one.
#[derive(Debug, Default)]
pub struct ChunkReader {
    last: Option<Bytes>,
    done: bool,
}

impl ChunkReader {
    /// True after the last chunk.
    pub fn is_done(&self) -> bool {
        self.done
    }

    /// Returns the pairs of the next chunk.
    ///
    /// # Errors
    /// See [`InstallError`]. An error changes nothing.
    pub fn accept(&mut self, data: &Bytes) -> Result<Vec<Record>, InstallError> {
        if self.done {
            return Err(InstallError::Incomplete);
        }
        let (pairs, link, done) = parse(data)?;
        let mut last = self.last.as_ref();
        if link != checksum(last.map_or(&[], |last| last)) {
            return Err(InstallError::OutOfOrder);
        }
        for (key, _) in &pairs {
            if last.is_some_and(|last| last >= key) {
                return Err(InstallError::OutOfOrder);
            }
            if key.is_empty() || !SPACES.contains(&key[0]) {
                return Err(InstallError::Malformed("a key of no space"));
            }
            last = Some(key);
        }
        if let Some((key, _)) = pairs.last() {
            self.last = Some(Bytes::copy_from_slice(key));
        }
        self.done = done;
        Ok(pairs)
    }
}

/// The metadata of a state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Summary {
    /// The newest revision.
    pub revision: i64,
    /// The revision of the last compaction; -1 before any.
    pub compacted: i64,
    /// The index and term of the last applied entry.
    pub applied: (u64, u64),
    /// The number of keys that exist.
    pub keys: u64,
    /// The number of leases.
    pub leases: u64,
}

/// Reads chunks for a summary of the state, without storing them, so the state may have any size.
#[derive(Debug, Default)]
pub struct Survey {
    sequence: ChunkReader,
    meta: Option<Meta>,
    keys: u64,
    leases: u64,
}

impl Survey {
    /// Reads the next chunk; returns true for the last one.
    ///
    /// # Errors
    /// See [`InstallError`]; it refuses the same chunks as [`Installer::push`].
    pub fn push(&mut self, data: &Bytes) -> Result<bool, InstallError> {
        for (key, value) in self.sequence.accept(data)? {
            match key[0] {
                META => self.meta = Some(Meta::read(&value).map_err(EngineError::from)?),
                CURRENT => self.keys += 1,
                LEASE => self.leases += 1,
                _other => {}
            }
        }
        Ok(self.sequence.done)
    }

    /// The summary, after the last chunk.
    ///
    /// # Errors
    /// When the last chunk or the meta record is missing.
    pub fn finish(self) -> Result<Summary, InstallError> {
        if !self.sequence.done {
            return Err(InstallError::Incomplete);
        }
        let Some(meta) = self.meta else {
            return Err(InstallError::Malformed("there is no meta record"));
        };
        Ok(Summary {
            revision: meta.revision,
            compacted: meta.compacted,
            applied: (meta.applied_index, meta.applied_term),
            keys: self.keys,
            leases: self.leases,
        })
    }
}

/// Fills an empty engine with chunks.
#[derive(Debug)]
pub struct Installer<E: Engine> {
    engine: E,
    sequence: ChunkReader,
}

impl<E: Engine> Installer<E> {
    /// Starts with an empty engine.
    ///
    /// # Errors
    /// When the engine is not empty, or fails.
    pub fn new(engine: E) -> Result<Installer<E>, InstallError> {
        if let Some(pair) = engine.range(&[], None).next() {
            pair?;
            return Err(EngineError("a snapshot is installed into an empty engine".into()).into());
        }
        Ok(Installer { engine, sequence: ChunkReader::default() })
    }

    /// Stores the next chunk, or nothing of it if there is an error. Returns true for the last one.
    ///
    /// # Errors
    /// See [`InstallError`].
    pub fn push(&mut self, data: &Bytes) -> Result<bool, InstallError> {
        for (key, value) in &self.sequence.accept(data)? {
            self.engine.put(key, value);
        }
        // The applied index 0 marks an unfinished installation.
        self.engine.publish(0)?;
        Ok(self.sequence.done)
    }

    /// The last key that was stored, after which an interrupted transfer continues.
    pub fn cursor(&self) -> Option<&Bytes> {
        self.sequence.last.as_ref()
    }

    /// Opens the installed state and publishes it with its applied index.
    ///
    /// # Errors
    /// When the last chunk is missing, or the installed data is not a valid state.
    pub fn finish(self, options: Options) -> Result<Applier<E>, InstallError> {
        if !self.sequence.done {
            return Err(InstallError::Incomplete);
        }
        if self.engine.get(&[META])?.is_none() {
            return Err(InstallError::Malformed("there is no meta record"));
        }
        let mut applier = Applier::open(self.engine, options)?;
        applier.publish()?;
        Ok(applier)
    }
}

/// A key of the engine with its value.
type Record = (Bytes, Bytes);
type Pairs = Vec<Record>;

/// The pairs of a chunk, the checksum of the cursor before it, and whether it is the last one.
fn parse(data: &Bytes) -> Result<(Pairs, u64, bool), InstallError> {
    if data.len() < HEAD + SUM {
        return Err(InstallError::Malformed("too short"));
    }
    let body = data.slice(..data.len() - SUM);
    if layout::read_u64(data, body.len()) != checksum(&body) {
        return Err(InstallError::Malformed("the checksum does not match"));
    }
    if body[0] != FORMAT || body[1] > 1 {
        return Err(InstallError::Malformed("an unknown format"));
    }
    let count = layout::read_u32(&body, 2);
    let mut at = HEAD;
    let mut pairs = Vec::new();
    for _ in 0..count {
        let cut = InstallError::Malformed("a pair is cut off");
        if body.len() - at < 8 {
            return Err(cut);
        }
        let key_end = at + 8 + layout::read_u32(&body, at) as usize;
        let end = key_end + layout::read_u32(&body, at + 4) as usize;
        if end > body.len() {
            return Err(cut);
        }
        pairs.push((body.slice(at + 8..key_end), body.slice(key_end..end)));
        at = end;
    }
    if at != body.len() {
        return Err(InstallError::Malformed("there is more than the pairs"));
    }
    Ok((pairs, layout::read_u64(&body, 6), body[1] == 1))
}
