//! Whose signatures count: the founding roster of a ledger, and the handovers that have followed it.
//!
//! ```text
//! quorate-ledger v1 founding
//! name audit
//! nonce HASH
//! continues ORIGIN ...           only in a restored ledger, with the next two lines
//! blocks NUMBER HASH
//! entries NUMBER ROOT
//! replica ID KEY                 one line for each replica
//! quorate-ledger v1 handover     any number of signed notes like this one
//! origin audit/HEX
//! epoch 1
//! blocks NUMBER HASH
//! entries NUMBER ROOT
//! replica ID KEY
//!
//! — NAME SIGNATURE               a quorum of the roster before it
//! ```
//!
//! The first line of a handover has spaces and an origin has none, so no signature fits both it and a checkpoint.

use crate::error::{Error, Result, invalid, shortened};
use crate::note::{Note, PublicKey, check_name};
use crate::proof::{Checkpoint, Proof, decimal};
use crate::tree::{self, Hash};
use quorate_base::{NodeId, mutant};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;

const FOUNDING: &str = "quorate-ledger v1 founding\n";
const HANDOVER: &str = "quorate-ledger v1 handover\n";
pub(crate) const MAX_REPLICAS: usize = 10;

/// The replicas of a ledger, each with its key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Roster(BTreeMap<NodeId, PublicKey>);

impl Roster {
    /// The fewest replicas.
    pub const LEAST: usize = 4;

    /// Checks a number of replicas.
    ///
    /// # Errors
    /// They are too few or too many.
    pub fn check_size(count: usize) -> Result<()> {
        match count {
            ..Roster::LEAST => {
                Err(invalid!("a ledger needs 4 replicas to outvote one that lies, not {count}"))
            }
            Roster::LEAST..=MAX_REPLICAS => Ok(()),
            _ => Err(invalid!("a ledger has at most {MAX_REPLICAS} replicas, not {count}")),
        }
    }

    /// A roster of 4 to 10 replicas.
    ///
    /// # Errors
    /// There are too few or too many, or two have the same id or the same key.
    pub fn new(replicas: impl IntoIterator<Item = (NodeId, PublicKey)>) -> Result<Roster> {
        let replicas: Vec<_> = replicas.into_iter().collect();
        let (count, keys) =
            (replicas.len(), BTreeSet::from_iter(replicas.iter().map(|it| it.1.bytes)));
        let roster = Roster(replicas.into_iter().collect());
        Roster::check_size(count)?;
        if keys.len() < count || roster.0.len() < count {
            Err(invalid!("each replica of a ledger needs an id and a key of its own"))
        } else {
            Ok(roster)
        }
    }

    /// The key of each replica.
    pub fn keys(&self) -> &BTreeMap<NodeId, PublicKey> {
        &self.0
    }

    /// The number of replicas that may lie.
    pub fn faults(&self) -> usize {
        (self.0.len() - 1) / 3
    }

    /// The number of signatures that a checkpoint needs.
    pub fn quorum(&self) -> usize {
        self.0.len() - self.faults()
    }

    /// Checks that a quorum has signed a note. Signatures of other keys are ignored.
    fn check(&self, note: &Note) -> Result<()> {
        let mut count = 0;
        for key in self.0.values() {
            let signatures: Vec<_> = note.signatures_of(key).collect();
            if !signatures.iter().all(|it| key.verifies(note.text.as_bytes(), it)) {
                return Err(invalid!("the signature of {} is wrong", key.name()));
            }
            let most = if mutant!(LEDGER_1301_ONE_KEY_COUNTS_TWICE) { usize::MAX } else { 1 };
            count += signatures.len().min(most);
        }
        match self.quorum() {
            quorum if count < quorum => Err(invalid!(
                "{count} known replicas have signed, and {quorum} must: the policy may lack newer keys"
            )),
            _ => Ok(()),
        }
    }
}

impl fmt::Display for Roster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|(id, key)| writeln!(f, "replica {:x} {key}", id.0))
    }
}

impl FromStr for Roster {
    type Err = Error;

    fn from_str(text: &str) -> Result<Roster> {
        let replica = |line: &str| {
            let parts = line.strip_prefix("replica ").and_then(|it| it.split_once(' '));
            let parts = parts.and_then(|(id, key)| Some((u64::from_str_radix(id, 16).ok()?, key)));
            let (id, key) =
                parts.ok_or_else(|| invalid!("{:?} is not `replica ID KEY`", shortened(line)))?;
            Ok((NodeId(id), key.parse()?))
        };
        Roster::new(text.lines().map(replica).collect::<Result<Vec<_>>>()?)
    }
}

/// The part of a ledger that one roster keeps.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Epoch {
    /// The number of epochs before it.
    pub number: u64,
    /// Its replicas.
    pub roster: Roster,
    /// The ledger at its beginning.
    pub start: Checkpoint,
    /// The number of blocks before it, and the hash of the last one.
    pub(crate) blocks: (u64, Hash),
}

impl Epoch {
    /// The text that hands the ledger over to this epoch.
    pub(crate) fn handover(&self) -> String {
        let Epoch { number, roster, start: Checkpoint { origin, size, root }, blocks } = self;
        let (blocks, hash) = blocks;
        format!(
            "{HANDOVER}origin {origin}\nepoch {number}\nblocks {blocks} {hash}\nentries {size} {root}\n{roster}"
        )
    }

    pub(crate) fn of_handover(text: &str) -> Option<Epoch> {
        let mut rest = text.strip_prefix(HANDOVER)?;
        let (origin, number) =
            (field(&mut rest, "origin ")?, decimal(field(&mut rest, "epoch ")?)?);
        let (blocks, (size, root)) =
            (counted(&mut rest, "blocks ")?, counted(&mut rest, "entries ")?);
        let start = Checkpoint { origin: origin.to_owned(), size, root };
        Some(Epoch { number, roster: rest.parse().ok()?, start, blocks })
    }
}

/// Takes the next line from a text, if it begins with `name`.
pub(crate) fn field<'a>(text: &mut &'a str, name: &str) -> Option<&'a str> {
    let value;
    (value, *text) = text.strip_prefix(name)?.split_once('\n')?;
    Some(value)
}

fn counted(text: &mut &str, name: &str) -> Option<(u64, Hash)> {
    let (count, hash) = field(text, name)?.split_once(' ')?;
    Some((decimal(count)?, hash.parse().ok()?))
}

/// How a ledger begins, without its founders.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Founding {
    /// The first part of the origin.
    pub name: String,
    /// Random bytes, so that no other ledger has the same origin.
    pub nonce: [u8; 32],
    /// The origins of the ledgers from which this one was restored, the oldest first.
    pub continues: Vec<String>,
    /// The number of restored blocks and the hash of the last one; the number of their entries and the root.
    pub(crate) past: [(u64, Hash); 2],
}

impl Founding {
    /// The beginning of an empty ledger.
    pub fn new(name: &str, nonce: [u8; 32]) -> Founding {
        let past = [(0, Hash::default()), (0, tree::root_of(&[]))];
        Founding { name: name.to_owned(), nonce, continues: Vec::new(), past }
    }

    /// A number for the data of the ledger at a replica. Equal origins have equal numbers, and a restored ledger has
    /// its number before it has a nonce and founders.
    pub fn number(&self) -> u64 {
        let restored = self.continues.last().map(String::as_bytes);
        let Hash(hash) = Hash::of(&[restored.unwrap_or(&self.nonce)]);
        u64::from_be_bytes(*hash.first_chunk().expect("a hash is longer"))
    }

    /// Reads the beginning of a policy, and returns the text after it.
    ///
    /// # Errors
    /// The text begins with something else.
    pub fn read(text: &str) -> Result<(Founding, &str)> {
        let read = || {
            let mut rest = text.strip_prefix(FOUNDING)?;
            let (name, nonce) = (field(&mut rest, "name ")?, field(&mut rest, "nonce ")?);
            let mut founding = Founding::new(name, nonce.parse::<Hash>().ok()?.0);
            if let Some(origins) = field(&mut rest, "continues ") {
                founding.continues = origins.split(' ').map(str::to_owned).collect();
                founding.past = [counted(&mut rest, "blocks ")?, counted(&mut rest, "entries ")?];
            }
            Some((founding, rest))
        };
        read().ok_or_else(|| {
            invalid!("a policy begins with the line {FOUNDING:?}, a name and a nonce")
        })
    }
}

impl fmt::Display for Founding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Founding { name, nonce, continues, past: [(blocks, hash), (size, root)] } = self;
        write!(f, "{FOUNDING}name {name}\nnonce {}\n", Hash(*nonce))?;
        if continues.is_empty() {
            return Ok(());
        }
        write!(
            f,
            "continues {}\nblocks {blocks} {hash}\nentries {size} {root}\n",
            continues.join(" ")
        )
    }
}

/// All that a reader must know to check a ledger. Its origin vouches for all of it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Policy {
    founding: Founding,
    handovers: Vec<Note>,
    epochs: Vec<Epoch>,
}

impl Policy {
    /// The policy of a new ledger.
    ///
    /// # Errors
    /// The name is not valid.
    pub fn found(founding: Founding, roster: Roster) -> Result<Policy> {
        check_name(&founding.name)?;
        let hash = Hash::of(&[format!("{founding}{roster}").as_bytes()]);
        let hex: String = hash.0[..16].iter().map(|byte| format!("{byte:02x}")).collect();
        let [blocks, (size, root)] = founding.past;
        let start = Checkpoint { origin: format!("{}/{hex}", founding.name), size, root };
        let epochs = vec![Epoch { number: 0, roster, start, blocks }];
        Ok(Policy { founding, handovers: Vec::new(), epochs })
    }

    /// How the ledger has begun.
    pub fn founding(&self) -> &Founding {
        &self.founding
    }

    /// Whether this ledger has this origin, or was restored from a ledger that had it.
    pub fn had_origin(&self, origin: &str) -> bool {
        origin == self.origin() || self.founding.continues.iter().any(|it| it == origin)
    }

    /// The first line of each checkpoint.
    pub fn origin(&self) -> &str {
        &self.epochs[0].start.origin
    }

    /// All epochs, the oldest first. They say which keys count for which sizes.
    pub fn epochs(&self) -> &[Epoch] {
        &self.epochs
    }

    /// The newest epoch.
    pub fn epoch(&self) -> &Epoch {
        self.epochs.last().expect("a ledger has its founders")
    }

    /// The handover that has ended an epoch.
    pub fn handover(&self, epoch: u64) -> Option<&Note> {
        self.handovers.get(usize::try_from(epoch).ok()?)
    }

    /// Adds the next epoch.
    ///
    /// # Errors
    /// The note is not the next handover of this ledger, or no quorum of the newest epoch has signed it.
    pub fn extend(&mut self, handover: Note) -> Result<()> {
        let (last, origin) = (self.epoch(), self.origin());
        let follows = |next: &Epoch| next.start.origin == origin && next.number == last.number + 1;
        let next = Epoch::of_handover(&handover.text).filter(follows);
        let next = next.ok_or_else(|| {
            invalid!("a note is not the end of epoch {} of {origin}", last.number)
        })?;
        let signers = if mutant!(LEDGER_1302_NEW_KEYS_SIGN_THEIR_HANDOVER) { &next } else { last };
        signers.roster.check(&handover)?;
        self.handovers.push(handover);
        self.epochs.push(next);
        Ok(())
    }

    /// Adds the epochs that another policy has after those of this one.
    ///
    /// # Errors
    /// It is that of another ledger, or its handovers do not follow those of this one.
    pub fn follow(&mut self, other: &Policy) -> Result<()> {
        if other.origin() != self.origin() {
            return Err(invalid!("the ledger is {}, not {}", other.origin(), self.origin()));
        }
        other.handovers.iter().skip(self.handovers.len()).try_for_each(|it| self.extend(it.clone()))
    }

    /// The checkpoint in a note, if a quorum of an epoch that had this size has signed it.
    ///
    /// # Errors
    /// Why it is not to be believed.
    pub fn check(&self, note: &Note) -> Result<Checkpoint> {
        let (checkpoint, origin) = (note.text.parse::<Checkpoint>()?, self.origin());
        if checkpoint.origin != origin {
            return Err(invalid!(
                "the checkpoint is of {:?}, not of {origin:?}",
                shortened(&checkpoint.origin)
            ));
        }
        let size = checkpoint.size;
        if self.epochs.iter().any(|it| it.start.size == size && it.start != checkpoint) {
            return Err(Error::Forked { seen: size, offered: size });
        }
        let had_size = |epoch: &&Epoch| {
            let next = self.epochs.get(epoch.number as usize + 1);
            let next = next.filter(|_| !mutant!(LEDGER_1303_OLD_KEYS_SIGN_ON));
            epoch.start.size <= size && next.is_none_or(|next| size <= next.start.size)
        };
        let results = self.epochs.iter().filter(had_size).map(|epoch| epoch.roster.check(note));
        let first = self.epochs[0].start.size;
        let early = Err(Error::Shorter { seen: first, offered: size });
        results.fold(early, Result::or).map(|()| checkpoint)
    }

    /// Checks that the entry of a proof is in this ledger.
    ///
    /// # Errors
    /// Why it is not to be believed.
    pub fn check_proof(&self, proof: &Proof) -> Result<Checkpoint> {
        let (checkpoint, index) = (self.check(&proof.checkpoint)?, proof.index);
        let (leaf, Checkpoint { size, root, .. }) = (Hash::leaf(&proof.entry), &checkpoint);
        match tree::are_included(&[leaf], index, (*size, *root), &proof.hashes) {
            true => Ok(checkpoint),
            false => Err(invalid!("the proof does not show that this is entry {index} of {size}")),
        }
    }

    /// Checks that the checkpoint in a note contains one that was seen before.
    ///
    /// # Errors
    /// [`Error::Shorter`], [`Error::Forked`], or those of [`Policy::check`].
    pub fn check_growth(
        &self,
        seen: &Checkpoint,
        note: &Note,
        proof: &[Hash],
    ) -> Result<Checkpoint> {
        let new = self.check(note)?;
        new.check_contains(seen, proof).map(|()| new)
    }
}

impl fmt::Display for Policy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.founding, self.epochs[0].roster)?;
        self.handovers.iter().try_for_each(|note| note.fmt(f))
    }
}

impl FromStr for Policy {
    type Err = Error;

    fn from_str(text: &str) -> Result<Policy> {
        let mut parts = text.split(HANDOVER);
        let (founding, roster) = Founding::read(parts.next().unwrap_or_default())?;
        let mut policy = Policy::found(founding, roster.parse()?)?;
        parts.try_for_each(|part| policy.extend(format!("{HANDOVER}{part}").parse()?))?;
        Ok(policy)
    }
}
