//! A ledger as files that any web server can serve (`c2sp.org/tlog-tiles`).

use crate::error::{Error, Result, invalid, shortened};
use crate::proof::{Checkpoint, decimal};
use crate::store::Reader;
use crate::tree::{Hash, root_of};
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
    /// The last file of a level in a ledger of `size` entries: a full one, or else the partial one.
    fn last(level: Option<u32>, size: u64) -> Option<Tile> {
        let last = (size >> (level.unwrap_or(0) * HEIGHT)).checked_sub(1)?;
        Some(Tile { level, number: last / WIDTH, width: last % WIDTH + 1 })
    }

    /// Whether it has 256 entries or hashes. The partial files of its number are then not needed any more.
    pub fn is_full(self) -> bool {
        self.width == WIDTH
    }

    /// The number of entries in it; 0 if it has hashes.
    pub fn entries(self) -> u64 {
        if self.level.is_none() { self.width } else { 0 }
    }

    /// The size of the first ledger that has it.
    pub fn size(self) -> u64 {
        let end = self.number.saturating_mul(WIDTH).saturating_add(self.width);
        end.saturating_mul(1 << (self.level.unwrap_or(0) * HEIGHT))
    }

    /// Its content.
    ///
    /// # Errors
    /// The newest checkpoint does not have all of it, or the engine cannot be read.
    pub fn read(self, ledger: &mut Reader<'_, impl EngineRead>) -> Result<Vec<u8>> {
        let (size, height) = (ledger.checkpoint()?.1.size, self.level.unwrap_or(0) * HEIGHT);
        if self.size() > size {
            return Err(invalid!("a ledger of {size} entries has no {self}"));
        }
        let (items, mut bytes) = (self.number * WIDTH..self.size() >> height, Vec::new());
        if self.level.is_none() {
            for entry in ledger.entries(items, usize::MAX)? {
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

/// Passes the entries in a bundle to `take`.
fn unbundle(
    bundle: Tile,
    read: &mut impl FnMut(Tile) -> Option<Vec<u8>>,
    mut take: impl FnMut(&[u8]),
) -> Result<()> {
    let (bytes, is_exact) = bundle.fetch(read)?;
    let (mut rest, wrong) = (&bytes[..], || invalid!("{bundle} has a wrong length"));
    for _ in 0..bundle.width {
        let (length, after) = rest.split_first_chunk().ok_or_else(wrong)?;
        let entry;
        (entry, rest) =
            after.split_at_checked(u16::from_be_bytes(*length).into()).ok_or_else(wrong)?;
        take(entry);
    }
    if is_exact && !rest.is_empty() { Err(wrong()) } else { Ok(()) }
}

/// Makes the files of a ledger from its entries. It keeps only the partial ones in memory.
#[derive(Default)]
pub struct Builder {
    size: u64,
    bundle: Vec<u8>,
    levels: [Vec<Hash>; 8],
}

impl Builder {
    /// Continues the files of a checkpoint.
    ///
    /// # Errors
    /// One of the partial files is missing or wrong.
    pub fn resume(
        checkpoint: &Checkpoint,
        mut read: impl FnMut(Tile) -> Option<Vec<u8>>,
    ) -> Result<Builder> {
        let size = checkpoint.size;
        let mut builder = Builder { size: size - size % WIDTH, ..Builder::default() };
        let partial = |level| Tile::last(level, size).filter(|it| !it.is_full());
        for (level, hashes) in (0..).zip(&mut builder.levels).skip(1) {
            if let Some(tile) = partial(Some(level)) {
                let bytes = tile.fetch(&mut read)?.0;
                hashes.extend(
                    bytes.as_chunks().0.iter().take(tile.width as usize).map(|it| Hash(*it)),
                );
            }
        }
        if let Some(bundle) = partial(None) {
            unbundle(bundle, &mut read, |entry| drop(builder.push(entry)))?;
        }
        builder.check(checkpoint).map(|()| builder)
    }

    /// The number of entries.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// Adds an entry, and returns the files that are full now.
    pub fn push(&mut self, entry: &[u8]) -> Vec<(Tile, Vec<u8>)> {
        self.size += 1;
        self.bundle.extend((entry.len() as u16).to_be_bytes());
        self.bundle.extend_from_slice(entry);
        self.levels[0].push(Hash::leaf(entry));
        let mut full = Vec::new();
        if self.size.is_multiple_of(WIDTH) {
            full.extend(Tile::last(None, self.size).zip(Some(std::mem::take(&mut self.bundle))));
        }
        for level in 0..7 {
            if self.levels[level].len() == WIDTH as usize {
                full.extend(self.file(level));
                let root = root_of(&std::mem::take(&mut self.levels[level]));
                self.levels[level + 1].push(root);
            }
        }
        full
    }

    fn file(&self, level: usize) -> Option<(Tile, Vec<u8>)> {
        let bytes = Vec::from_iter(self.levels[level].iter().flat_map(|hash| hash.0));
        Tile::last(Some(level as u32), self.size).zip(Some(bytes).filter(|it| !it.is_empty()))
    }

    /// The files that are not full.
    pub fn partial(&self) -> impl Iterator<Item = (Tile, Vec<u8>)> {
        let bundle = Tile::last(None, self.size).filter(|it| !it.is_full());
        let hashes = (0..self.levels.len()).filter_map(|level| self.file(level));
        bundle.map(|it| (it, self.bundle.clone())).into_iter().chain(hashes)
    }

    /// Checks that the entries so far are those of a checkpoint.
    ///
    /// # Errors
    /// They are others.
    pub fn check(&self, checkpoint: &Checkpoint) -> Result<()> {
        let levels = self.levels.iter().filter(|hashes| !hashes.is_empty());
        let root = levels
            .fold(None, |last: Option<Hash>, it| Some(root_of(&[it, last.as_slice()].concat())));
        match (self.size, root.unwrap_or_else(|| root_of(&[])))
            == (checkpoint.size, checkpoint.root)
        {
            true => Ok(()),
            false => Err(invalid!(
                "the files have other entries than the checkpoint of {}",
                checkpoint.size
            )),
        }
    }
}

/// Checks that files have exactly the ledger of a checkpoint, by computing all hashes from the entries. `take` gets
/// each entry, before the check has ended.
///
/// # Errors
/// The first file that is missing or wrong.
pub fn check(
    checkpoint: &Checkpoint,
    mut read: impl FnMut(Tile) -> Option<Vec<u8>>,
    mut take: impl FnMut(&[u8]),
) -> Result<()> {
    let mut builder = Builder::default();
    while builder.size < checkpoint.size {
        let (end, mut files) = (checkpoint.size.min(builder.size + WIDTH), Vec::new());
        unbundle(Tile::last(None, end).expect("it has entries"), &mut read, |entry| {
            take(entry);
            files = builder.push(entry);
        })?;
        files.extend((end == checkpoint.size).then(|| builder.partial()).into_iter().flatten());
        for (tile, hashes) in files.into_iter().filter(|it| it.0.level.is_some()) {
            let (bytes, is_exact) = tile.fetch(&mut read)?;
            if !bytes.starts_with(&hashes) || is_exact && bytes.len() > hashes.len() {
                return Err(invalid!(
                    "{tile} does not have the hashes of the entries: it or their file is damaged"
                ));
            }
        }
    }
    builder.check(checkpoint)
}
