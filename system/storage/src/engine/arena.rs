//! The bytes of a memtable: every write is one record at the end of a few large allocations.
//!
//! A record has the key, the value and the number of its batch, and refers to the previous record of its key. Records
//! are never changed or removed.

use bytes::Bytes;

/// Larger values have their own allocation, which readers share instead of copying it.
const MAX_INLINE_BYTES: usize = 2 << 10;
/// The largest chunk has room for a record with the longest key.
const CHUNK_BITS: u32 = 17;
const SMALLEST_CHUNK: usize = 4 << 10;
/// Number of the batch, previous record, landmark, length of the value, length of the key, version, kind of value.
const HEADER: usize = 8 + 4 + 4 + 4 + 2 + 1 + 1;

const DELETED: u8 = 0;
const INLINE: u8 = 1;
const LARGE: u8 = 2;

/// The place of a record: its chunk and its offset there.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Place(u32);

impl Place {
    pub const NONE: Place = Place(u32::MAX);
}

/// The value of a record.
pub(super) enum Value<'a> {
    Deleted,
    Inline(&'a [u8]),
    Large(&'a Bytes),
}

#[derive(Default)]
pub(super) struct Arena {
    chunks: Vec<Vec<u8>>,
    large: Vec<Bytes>,
    /// The size of all records and large values.
    pub bytes: usize,
}

struct Record<'a> {
    header: &'a [u8; HEADER],
    rest: &'a [u8],
}

impl<'a> Record<'a> {
    fn field<const N: usize>(&self, at: usize) -> [u8; N] {
        *self.header[at..].first_chunk().expect("the header has the field")
    }

    fn seq(&self) -> u64 {
        u64::from_le_bytes(self.field(0))
    }

    fn previous(&self) -> Place {
        Place(u32::from_le_bytes(self.field(8)))
    }

    /// The last earlier record whose version is a multiple of 256. A reader of an old state skips versions with it.
    fn landmark(&self) -> Place {
        Place(u32::from_le_bytes(self.field(12)))
    }

    fn key(&self) -> &'a [u8] {
        &self.rest[..usize::from(u16::from_le_bytes(self.field(20)))]
    }

    fn version(&self) -> u8 {
        self.header[22]
    }
}

impl Arena {
    fn record(&self, Place(place): Place) -> Record<'_> {
        let chunk = &self.chunks[(place >> CHUNK_BITS) as usize];
        let bytes = &chunk[(place & ((1 << CHUNK_BITS) - 1)) as usize..];
        let (header, rest) = bytes.split_first_chunk().expect("a record begins here");
        Record { header, rest }
    }

    pub fn key(&self, place: Place) -> &[u8] {
        self.record(place).key()
    }

    /// The value that a reader at `seq` sees of the key with this newest record; `None` if all its writes are later.
    pub fn value(&self, newest: Place, seq: u64) -> Option<Value<'_>> {
        let mut record = self.record(newest);
        while record.seq() >= seq {
            let (previous, landmark) = (record.previous(), record.landmark());
            if previous == Place::NONE {
                return None;
            }
            let landmark = self.record(landmark);
            record = if landmark.seq() >= seq { landmark } else { self.record(previous) };
        }
        let number = u32::from_le_bytes(record.field(16)) as usize;
        Some(match record.header[23] {
            INLINE => Value::Inline(&record.rest[record.key().len()..][..number]),
            LARGE => Value::Large(&self.large[number]),
            _ => Value::Deleted,
        })
    }

    /// Adds a write. `previous` is the newest record of the key, or [`Place::NONE`].
    pub fn add(&mut self, key: &[u8], value: Option<&[u8]>, seq: u64, previous: Place) -> Place {
        let (landmark, version) = match (previous != Place::NONE).then(|| self.record(previous)) {
            None => (Place::NONE, 0),
            Some(it) if it.version() == 0 => (previous, 1),
            Some(it) => (it.landmark(), it.version().wrapping_add(1)),
        };
        let (kind, number, inline) = match value {
            None => (DELETED, 0, &[][..]),
            Some(value) if value.len() <= MAX_INLINE_BYTES => (INLINE, value.len(), value),
            Some(value) => {
                self.large.push(Bytes::copy_from_slice(value));
                self.bytes += value.len() + size_of::<Bytes>();
                (LARGE, self.large.len() - 1, &[][..])
            }
        };
        let mut header = [0; HEADER];
        header[..8].copy_from_slice(&seq.to_le_bytes());
        header[8..12].copy_from_slice(&previous.0.to_le_bytes());
        header[12..16].copy_from_slice(&landmark.0.to_le_bytes());
        header[16..20].copy_from_slice(&(number as u32).to_le_bytes());
        header[20..22].copy_from_slice(&(key.len() as u16).to_le_bytes());
        (header[22], header[23]) = (version, kind);
        let place = self.make_room(HEADER + key.len() + inline.len());
        let chunk = self.chunks.last_mut().expect("room was made");
        chunk.extend_from_slice(&header);
        chunk.extend_from_slice(key);
        chunk.extend_from_slice(inline);
        place
    }

    /// Chunks grow with the memtable, so that an idle engine takes little memory.
    fn make_room(&mut self, length: usize) -> Place {
        let room = |chunk: &Vec<u8>| chunk.capacity().min(1 << CHUNK_BITS) - chunk.len();
        if self.chunks.last().is_none_or(|chunk| room(chunk) < length) {
            let size = self.bytes.clamp(SMALLEST_CHUNK, 1 << CHUNK_BITS).max(length);
            self.chunks.push(Vec::with_capacity(size));
        }
        self.bytes += length;
        let chunk = self.chunks.len() - 1;
        let place = chunk << CHUNK_BITS | self.chunks[chunk].len();
        Place(u32::try_from(place).expect("a memtable has less than 4 GiB"))
    }
}
