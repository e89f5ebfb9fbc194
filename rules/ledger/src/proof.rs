//! Checkpoints (`c2sp.org/tlog-checkpoint`), and proofs: for one entry (`c2sp.org/tlog-proof`), and that a checkpoint
//! contains an older one (`c2sp.org/tlog-witness`).

use crate::error::{Error, Result, invalid, shortened};
use crate::note::Note;
use crate::tree::Hash;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use std::fmt;
use std::str::FromStr;

const PROOF_HEAD: &str = "c2sp.org/tlog-proof@v1";

/// Reads a number that has only one spelling.
pub(crate) fn decimal(text: &str) -> Option<u64> {
    text.parse().ok().filter(|number: &u64| number.to_string() == text)
}

/// The state of a ledger. Its text is what replicas sign.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Checkpoint {
    /// The name of the ledger, which no other one has.
    pub origin: String,
    /// The number of entries.
    pub size: u64,
    /// The root of their tree.
    pub root: Hash,
}

impl Checkpoint {
    /// Checks the proof that this checkpoint contains one that was seen before.
    ///
    /// # Errors
    /// [`Error::Shorter`] or [`Error::Forked`].
    pub fn check_contains(&self, old: &Checkpoint, proof: &[Hash]) -> Result<()> {
        let (seen, offered) = (old.size, self.size);
        match crate::tree::is_consistent((seen, old.root), (offered, self.root), proof) {
            _ if offered < seen => Err(Error::Shorter { seen, offered }),
            false => Err(Error::Forked { seen, offered }),
            true => Ok(()),
        }
    }
}

impl fmt::Display for Checkpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}\n{}\n{}", self.origin, self.size, self.root)
    }
}

impl FromStr for Checkpoint {
    type Err = Error;

    fn from_str(text: &str) -> Result<Checkpoint> {
        let [origin, size, root, ""] = text.split('\n').collect::<Vec<_>>()[..] else {
            return Err(invalid!("a checkpoint must have three lines: origin, size and root"));
        };
        let size = decimal(size)
            .ok_or_else(|| invalid!("{:?} is no size of a ledger", shortened(size)))?;
        Ok(Checkpoint { origin: origin.to_owned(), size, root: root.parse()? })
    }
}

/// An entry with all that shows it to be in a ledger. [`Policy::check_proof`](crate::Policy::check_proof) checks it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Proof {
    /// The entry. The text of a proof has it in the line `extra`.
    pub entry: Bytes,
    /// Its index.
    pub index: u64,
    /// The hashes beside the way from its leaf to the root.
    pub hashes: Vec<Hash>,
    /// The signed checkpoint.
    pub checkpoint: Note,
}

impl fmt::Display for Proof {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{PROOF_HEAD}")?;
        if !self.entry.is_empty() {
            writeln!(f, "extra {}", BASE64_STANDARD.encode(&self.entry))?;
        }
        writeln!(f, "index {}", self.index)?;
        self.hashes.iter().try_for_each(|hash| writeln!(f, "{hash}"))?;
        write!(f, "\n{}", self.checkpoint)
    }
}

impl FromStr for Proof {
    type Err = Error;

    fn from_str(text: &str) -> Result<Proof> {
        let (head, checkpoint) = text.split_once("\n\n").unwrap_or((text, ""));
        let mut lines = head.split('\n').peekable();
        if let Some(line) = lines.next().filter(|line| *line != PROOF_HEAD) {
            return Err(invalid!(
                "a proof begins with the line {PROOF_HEAD:?}, not {:?}",
                shortened(line)
            ));
        }
        let extra = lines.next_if(|line| line.starts_with("extra ")).map_or("", |line| &line[6..]);
        let entry = BASE64_STANDARD.decode(extra);
        let entry = entry.map_err(|_| invalid!("the line `extra` of a proof must be base64"))?;
        let index = lines.next().and_then(|line| decimal(line.strip_prefix("index ")?));
        let index = index.ok_or_else(|| invalid!("a proof must have a line `index NUMBER`"))?;
        let hashes = lines.map(str::parse).collect::<Result<_>>()?;
        Ok(Proof { entry: entry.into(), index, hashes, checkpoint: checkpoint.parse()? })
    }
}

/// A signed checkpoint with the proof that it contains an older one. Its text is the request to a witness.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Growth {
    /// The size of the older checkpoint.
    pub old: u64,
    /// The consistency proof of RFC 6962.
    pub hashes: Vec<Hash>,
    /// The newer checkpoint.
    pub checkpoint: Note,
}

impl fmt::Display for Growth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "old {}", self.old)?;
        self.hashes.iter().try_for_each(|hash| writeln!(f, "{hash}"))?;
        write!(f, "\n{}", self.checkpoint)
    }
}

impl FromStr for Growth {
    type Err = Error;

    fn from_str(text: &str) -> Result<Growth> {
        let (head, checkpoint) = text.split_once("\n\n").unwrap_or((text, ""));
        let mut lines = head.split('\n');
        let old = lines.next().and_then(|line| decimal(line.strip_prefix("old ")?));
        let old = old.ok_or_else(|| invalid!("a proof of growth begins with a line `old SIZE`"))?;
        let hashes = lines.map(str::parse).collect::<Result<_>>()?;
        Ok(Growth { old, hashes, checkpoint: checkpoint.parse()? })
    }
}
