//! Whose signatures count: the founding roster of a ledger, and the handovers that have followed it.
//!
//! ```text
//! quorate-ledger v1 founding
//! name audit
//! nonce HASH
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
    /// A roster of 4 to 10 replicas.
    ///
    /// # Errors
    /// There are too few or too many, or two have the same id or the same key.
    pub fn new(replicas: impl IntoIterator<Item = (NodeId, PublicKey)>) -> Result<Roster> {
        let replicas: Vec<_> = replicas.into_iter().collect();
        let (count, keys) =
            (replicas.len(), BTreeSet::from_iter(replicas.iter().map(|it| it.1.bytes)));
        let roster = Roster(replicas.into_iter().collect());
        if count < 4 {
            Err(invalid!(
                "a ledger needs 4 replicas to outvote one that lies, and {count} are too few"
            ))
        } else if count > MAX_REPLICAS {
            Err(invalid!("a ledger has at most {MAX_REPLICAS} replicas, not {count}"))
        } else if keys.len() < count || roster.0.len() < count {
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
        let mut counted = |name| {
            let (count, hash) = field(&mut rest, name)?.split_once(' ')?;
            Some((decimal(count)?, hash.parse().ok()?))
        };
        let (blocks, (size, root)) = (counted("blocks ")?, counted("entries ")?);
        let start = Checkpoint { origin: origin.to_owned(), size, root };
        Some(Epoch { number, roster: rest.parse().ok()?, start, blocks })
    }
}

/// Takes the next line from a text, if it begins with `name`.
fn field<'a>(text: &mut &'a str, name: &str) -> Option<&'a str> {
    let value;
    (value, *text) = text.strip_prefix(name)?.split_once('\n')?;
    Some(value)
}

/// All that a reader must know to check a ledger. Its origin vouches for all of it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Policy {
    founding: String,
    handovers: Vec<Note>,
    epochs: Vec<Epoch>,
}

impl Policy {
    /// The policy of a new ledger. `nonce` must be random, so that no other ledger has its origin.
    ///
    /// # Errors
    /// The name is not valid.
    pub fn found(name: &str, nonce: [u8; 32], roster: Roster) -> Result<Policy> {
        check_name(name)?;
        let founding = format!("{FOUNDING}name {name}\nnonce {}\n{roster}", Hash(nonce));
        let hash = Hash::of(&[founding.as_bytes()]);
        let hex: String = hash.0[..16].iter().map(|byte| format!("{byte:02x}")).collect();
        let start =
            Checkpoint { origin: format!("{name}/{hex}"), size: 0, root: tree::root_of(&[]) };
        let epochs = vec![Epoch { number: 0, roster, start, blocks: (0, hash) }];
        Ok(Policy { founding, handovers: Vec::new(), epochs })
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
        results.reduce(Result::or).expect("the epochs cover all sizes").map(|()| checkpoint)
    }

    /// Checks that the entry of a proof is in this ledger.
    ///
    /// # Errors
    /// Why it is not to be believed.
    pub fn check_proof(&self, proof: &Proof) -> Result<Checkpoint> {
        let (checkpoint, index) = (self.check(&proof.checkpoint)?, proof.index);
        let (leaf, Checkpoint { size, root, .. }) = (Hash::leaf(&proof.entry), &checkpoint);
        match tree::is_included(leaf, index, (*size, *root), &proof.hashes) {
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
        if new.size < seen.size {
            Err(Error::Shorter { seen: seen.size, offered: new.size })
        } else if !tree::is_consistent((seen.size, seen.root), (new.size, new.root), proof) {
            Err(Error::Forked { seen: seen.size, offered: new.size })
        } else {
            Ok(new)
        }
    }
}

impl fmt::Display for Policy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.founding)?;
        self.handovers.iter().try_for_each(|note| note.fmt(f))
    }
}

impl FromStr for Policy {
    type Err = Error;

    fn from_str(text: &str) -> Result<Policy> {
        let mut parts = text.split(HANDOVER);
        let founding =
            parts.next().and_then(|it| it.strip_prefix(FOUNDING)).and_then(|mut rest| {
                Some((field(&mut rest, "name ")?, field(&mut rest, "nonce ")?, rest))
            });
        let (name, nonce, roster) = founding.ok_or_else(|| {
            invalid!("a policy begins with the line {FOUNDING:?}, a name and a nonce")
        })?;
        let mut policy = Policy::found(name, nonce.parse::<Hash>()?.0, roster.parse()?)?;
        parts.try_for_each(|part| policy.extend(format!("{HANDOVER}{part}").parse()?))?;
        Ok(policy)
    }
}
