//! A ledger as files that any web server can serve (`c2sp.org/tlog-tiles`).

use crate::error::{Error, Result, invalid, shortened};
use crate::proof::{Checkpoint, decimal};
use crate::store::Reader;
use crate::tree::{Edge, Hash};
use quorate_engine::EngineRead;
use std::fmt;
use std::str::FromStr;

const HEIGHT: u32 = 8;
const WIDTH: u64 = 1 << HEIGHT;

/// A file with up to 256 entries or hashes. Its text is its path, such as `tile/0/x001/x234/067.p/8`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Tile {
    /// Each hash stands for 256 ^ level entries. `None` for a bundle of entries.
    level: Option<u32>,
    number: u64,
    width: u64,
}

impl Tile {
    /// The files that a ledger of `size` entries has, and one of `old` entries has not.
    pub fn all(old: u64, size: u64) -> impl Iterator<Item = Tile> {
        [None].into_iter().chain((0..8).map(Some)).flat_map(move |level| {
            let [old, count] = [old, size].map(|it| it >> (level.unwrap_or(0) * HEIGHT));
            let numbers = old / WIDTH..if old < count { count.div_ceil(WIDTH) } else { 0 };
            numbers.map(move |number| Tile::of(level, number, size))
        })
    }

    fn of(level: Option<u32>, number: u64, size: u64) -> Tile {
        let count = size >> (level.unwrap_or(0) * HEIGHT);
        Tile { level, number, width: (count - number * WIDTH).min(WIDTH) }
    }

    /// Its content.
    ///
    /// # Errors
    /// The newest checkpoint does not have all of it, or the engine cannot be read.
    pub fn read(self, ledger: &mut Reader<'_, impl EngineRead>) -> Result<Vec<u8>> {
        let (size, height) = (ledger.checkpoint()?.1.size, self.level.unwrap_or(0) * HEIGHT);
        let end = self.number.saturating_mul(WIDTH).saturating_add(self.width);
        if end > size >> height {
            return Err(invalid!("a ledger of {size} entries has no {self}"));
        }
        let (items, mut bytes) = (end - self.width..end, Vec::new());
        if self.level.is_none() {
            for entry in ledger.entries(items)? {
                bytes.extend((entry.len() as u16).to_be_bytes());
                bytes.extend_from_slice(&entry);
            }
        } else {
            for item in items {
                bytes.extend(ledger.root(item << height..(item + 1) << height)?.0);
            }
        }
        Ok(bytes)
    }

    /// Reads the file. A partial one may have given way to the full one, which begins with the same bytes.
    fn fetch(self, read: &mut impl FnMut(Tile) -> Option<Vec<u8>>) -> Result<(Vec<u8>, bool)> {
        let exact = read(self).map(|bytes| (bytes, true));
        let bytes = exact.or_else(|| Some((read(Tile { width: WIDTH, ..self })?, false)));
        bytes.ok_or_else(|| invalid!("{self} is missing"))
    }
}

impl fmt::Display for Tile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.level {
            Some(level) => write!(f, "tile/{level}/")?,
            None => write!(f, "tile/entries/")?,
        }
        for group in (1..=self.number.max(1).ilog(1_000)).rev() {
            write!(f, "x{:03}/", self.number / 1_000u64.pow(group) % 1_000)?;
        }
        write!(f, "{:03}", self.number % 1_000)?;
        if self.width < WIDTH { write!(f, ".p/{}", self.width) } else { Ok(()) }
    }
}

impl FromStr for Tile {
    type Err = Error;

    fn from_str(path: &str) -> Result<Tile> {
        let read = || {
            let (level, rest) = path.strip_prefix("tile/")?.split_once('/')?;
            let (number, width) = rest.split_once(".p/").unwrap_or((rest, "256"));
            let tile = Tile {
                level: level.parse().ok().filter(|level| *level < 8),
                number: number.replace(['x', '/'], "").parse().ok()?,
                width: decimal(width).filter(|width| *width > 0)?,
            };
            (tile.to_string() == path).then_some(tile)
        };
        read().ok_or_else(|| {
            invalid!("{:?} is no path of a tile, such as tile/0/x001/234.p/8", shortened(path))
        })
    }
}

/// Checks that files have exactly the ledger of a checkpoint, by computing all hashes from the entries.
///
/// # Errors
/// The first file that is missing or wrong.
pub fn check(checkpoint: &Checkpoint, mut read: impl FnMut(Tile) -> Option<Vec<u8>>) -> Result<()> {
    let (size, mut edge, mut levels) =
        (checkpoint.size, Edge::default(), [const { Vec::new() }; 8]);
    for bundle in (0..size.div_ceil(WIDTH)).map(|number| Tile::of(None, number, size)) {
        let (bytes, is_exact) = bundle.fetch(&mut read)?;
        let (mut rest, wrong) = (&bytes[..], || invalid!("{bundle} has a wrong length"));
        for _ in 0..bundle.width {
            let (length, after) = rest.split_first_chunk().ok_or_else(wrong)?;
            let entry;
            (entry, rest) =
                after.split_at_checked(u16::from_be_bytes(*length).into()).ok_or_else(wrong)?;
            edge.push(Hash::leaf(entry), |height, hash| {
                if height.is_multiple_of(HEIGHT) {
                    levels[(height / HEIGHT) as usize].extend(hash.0);
                }
            });
        }
        if is_exact && !rest.is_empty() {
            return Err(wrong());
        }
        for (level, hashes) in (0..).zip(&mut levels) {
            if hashes.len() as u64 == WIDTH * 32 || edge.size == size && !hashes.is_empty() {
                let tile =
                    Tile::of(Some(level), ((edge.size >> (level * HEIGHT)) - 1) / WIDTH, size);
                let (bytes, is_exact) = tile.fetch(&mut read)?;
                if !bytes.starts_with(hashes) || is_exact && bytes.len() > hashes.len() {
                    return Err(invalid!("{tile} does not have the hashes of its entries"));
                }
                hashes.clear();
            }
        }
    }
    if edge.root() != checkpoint.root {
        return Err(invalid!("the files have other entries than the checkpoint of {size}"));
    }
    Ok(())
}
