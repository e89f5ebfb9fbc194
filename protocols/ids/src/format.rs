//! The bytes of tables, layouts and changes: a byte for the kind and its version, then numbers of 64 bits in big endian.

use crate::{Change, Layout, Lease, Mark, Workers};
use std::time::Duration;

const TABLE: u8 = 1;
const LAYOUT: u8 = 2;
const LEASE: u8 = 3;
const RESERVE: u8 = 4;

fn encode(kind: u8, numbers: impl IntoIterator<Item = u64>) -> Vec<u8> {
    std::iter::once(kind).chain(numbers.into_iter().flat_map(u64::to_be_bytes)).collect()
}

fn decode(bytes: &[u8]) -> Option<(u8, Vec<u64>)> {
    let (kind, rest) = bytes.split_first()?;
    let (numbers, []) = rest.as_chunks() else { return None };
    Some((*kind, numbers.iter().copied().map(u64::from_be_bytes).collect()))
}

fn duration(seconds: u64, nanos: u64) -> Option<Duration> {
    (nanos < 1_000_000_000).then(|| Duration::new(seconds, nanos as u32))
}

impl Layout {
    fn numbers(&self) -> [u64; 5] {
        let (unit, epoch) = (self.unit().as_nanos() as u64, self.epoch());
        let (workers, sequence) = (self.worker_bits().into(), self.sequence_bits().into());
        [unit, epoch.as_secs(), epoch.subsec_nanos().into(), workers, sequence]
    }

    fn of_numbers([unit, seconds, nanos, workers, sequence]: [u64; 5]) -> Option<Layout> {
        let (unit, epoch) = (Duration::from_nanos(unit), duration(seconds, nanos)?);
        Layout::new(unit, epoch, workers.try_into().ok()?, sequence.try_into().ok()?).ok()
    }

    /// The layout as bytes.
    pub fn encode(&self) -> Vec<u8> {
        encode(LAYOUT, self.numbers())
    }

    /// Reads the bytes of [`Layout::encode`].
    pub fn decode(bytes: &[u8]) -> Option<Layout> {
        let (LAYOUT, numbers) = decode(bytes)? else { return None };
        Layout::of_numbers(numbers.try_into().ok()?)
    }
}

impl Workers {
    /// The table as bytes.
    pub fn encode(&self) -> Vec<u8> {
        let head = self.layout.numbers().into_iter().chain([self.window, self.leases]);
        encode(TABLE, head.chain(self.used.values().flat_map(|(lease, mark)| [*lease, mark.0])))
    }

    /// Reads the bytes of [`Workers::encode`].
    pub fn decode(bytes: &[u8]) -> Option<Workers> {
        let (TABLE, numbers) = decode(bytes)? else { return None };
        let (layout, rest) = numbers.split_first_chunk()?;
        let (&[window, leases], rest) = rest.split_first_chunk()?;
        let (used, []) = rest.as_chunks() else { return None };
        let used = (0..).zip(used.iter().map(|[lease, mark]| (*lease, Mark(*mark)))).collect();
        Some(Workers { layout: Layout::of_numbers(*layout)?, window, used, leases })
    }
}

impl Change {
    /// The change as bytes.
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Change::Lease { now } => encode(LEASE, [now.as_secs(), now.subsec_nanos().into()]),
            Change::Reserve { lease, mark } => {
                encode(RESERVE, [lease.worker, lease.begin.0, lease.number, mark.0])
            }
        }
    }

    /// Reads the bytes of [`Change::encode`].
    pub fn decode(bytes: &[u8]) -> Option<Change> {
        let (kind, numbers) = decode(bytes)?;
        match (kind, &numbers[..]) {
            (LEASE, &[seconds, nanos]) => Some(Change::Lease { now: duration(seconds, nanos)? }),
            (RESERVE, &[worker, begin, number, mark]) => {
                let lease = Lease { worker, begin: Mark(begin), number };
                Some(Change::Reserve { lease, mark: Mark(mark) })
            }
            _ => None,
        }
    }
}
