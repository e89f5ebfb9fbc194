//! What a client has verified of each ledger, and how a response adds to it.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::str::FromStr;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use quorate_ledger::tree::{self, Hash};
use quorate_ledger::{Checkpoint, Error, Note, Policy};
use quorate_wire::native::v1 as pb;

use super::Unproven;

/// The number of checkpoints that are remembered beside the newest one. Concurrent responses have the same few.
const RECENT: usize = 64;

/// The line between the policy and the checkpoint in the text of [`Trusted`].
const SEEN: &str = "quorate-ledger v1 seen\n";

/// A checkpoint whose signatures were verified.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Signed {
    /// The checkpoint with its signatures.
    pub note: Note,
    /// What it says.
    pub checkpoint: Checkpoint,
}

/// All that a client trusts of a ledger. A program stores its text, to notice a fork also after a restart.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Trusted {
    /// Whose signatures count.
    pub policy: Arc<Policy>,
    /// The newest checkpoint. Every later one must contain it.
    pub newest: Option<Arc<Signed>>,
}

impl From<Policy> for Trusted {
    fn from(policy: Policy) -> Trusted {
        Trusted { policy: Arc::new(policy), newest: None }
    }
}

impl fmt::Display for Trusted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.policy.fmt(f)?;
        self.newest.iter().try_for_each(|newest| write!(f, "{SEEN}{}", newest.note))
    }
}

impl FromStr for Trusted {
    type Err = Error;

    /// Also reads a policy alone.
    fn from_str(text: &str) -> Result<Trusted, Error> {
        let Some((policy, note)) = text.split_once(SEEN) else {
            return text.parse::<Policy>().map(Trusted::from);
        };
        let (policy, note): (Policy, Note) = (policy.parse()?, note.parse()?);
        let newest = Some(Arc::new(Signed { checkpoint: policy.check(&note)?, note }));
        Ok(Trusted { policy: Arc::new(policy), newest })
    }
}

/// The memories of a client, by the names of the ledgers.
#[derive(Debug, Default)]
pub(crate) struct Memories(Mutex<BTreeMap<String, Arc<Memory>>>);

impl Memories {
    pub(super) fn of(&self, name: &str) -> Arc<Memory> {
        self.0
            .lock()
            .expect("nothing panics with the lock held")
            .entry(name.to_owned())
            .or_default()
            .clone()
    }
}

/// The policy and the checkpoints that a client has verified for one ledger.
#[derive(Debug, Default)]
pub(super) struct Memory {
    known: Mutex<Known>,
    /// Held by the call that replaces the newest checkpoint.
    pub(super) adding: tokio::sync::Mutex<()>,
}

#[derive(Debug, Default)]
pub(super) struct Known {
    pub(super) trusted: Option<Trusted>,
    /// Checkpoints that the newest one contains.
    pub(super) recent: VecDeque<Arc<Signed>>,
    /// The last checkpoints whose signatures were right.
    pub(super) checked: VecDeque<Verified>,
}

impl Memory {
    pub(super) fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().expect("nothing panics with the lock held")
    }

    /// Verifies the state in a response to a call that has begun with `base`. `name` may be an origin.
    pub(super) fn verify(
        &self,
        name: &str,
        base: Option<&Trusted>,
        state: Option<pb::LedgerState>,
    ) -> Result<Verified, Unproven> {
        let pb::LedgerState { checkpoint: text, consistency, policy } = state.unwrap_or_default();
        let offered =
            Some(policy).filter(|it| !it.is_empty()).map(|it| it.parse::<Policy>()).transpose()?;
        let policy = match (base, offered) {
            (Some(base), None) => base.policy.clone(),
            (Some(base), Some(offered)) => {
                let mut policy = Policy::clone(&base.policy);
                policy.follow(&offered).map(|()| Arc::new(policy))?
            }
            (None, Some(offered)) if !name.contains('/') || offered.origin() == name => {
                Arc::new(offered)
            }
            (None, _) => {
                return Err(Unproven::invalid(format!("the response lacks the policy of {name}")));
            }
        };
        let seen = base.and_then(|base| base.newest.as_ref());
        let wrong = |why, note: &Note| Unproven::between(why, seen.map(|it| it.note.clone()), note);
        let is_it =
            |it: &&Verified| text.starts_with(it.signed.note.text()) && it.is_under(&policy);
        let cached = self.known().checked.iter().find(is_it).cloned();
        let verified = match cached {
            Some(verified) => verified,
            None => {
                let note: Note = text.parse()?;
                let checkpoint = policy.check(&note).map_err(|why| wrong(why, &note))?;
                let signed = Arc::new(Signed { note, checkpoint });
                let (verified, checked) = (
                    Verified { policy, signed, comparing: Arc::default() },
                    &mut self.known().checked,
                );
                checked.truncate(RECENT);
                checked.push_front(verified.clone());
                verified
            }
        };
        let signed = &verified.signed;
        let offered = &signed.checkpoint;
        if let Some(seen) =
            seen.filter(|it| offered.size < it.checkpoint.size || !self.has(offered))
        {
            let checked = offered.check_contains(&seen.checkpoint, &hashes(&consistency)?);
            checked.map_err(|why| wrong(why, &signed.note))?;
        }
        Ok(verified)
    }

    /// The greatest checkpoint with right signatures, which may be this one.
    pub(super) fn greatest(&self, least: &Verified) -> Verified {
        let known = self.known();
        let all = known.checked.iter().filter(|it| it.is_under(&least.policy)).chain([least]);
        all.max_by_key(|it| it.signed.checkpoint.size).unwrap_or(least).clone()
    }

    /// Adds a checkpoint that is known to be on one history with the newest one.
    pub(super) fn add(&self, Verified { policy, signed, .. }: Verified) -> Result<(), Error> {
        let known = &mut *self.known();
        let trusted = known.trusted.get_or_insert(Trusted { policy: policy.clone(), newest: None });
        if !Arc::ptr_eq(&trusted.policy, &policy) {
            Arc::make_mut(&mut trusted.policy).follow(&policy)?;
        }
        if trusted.newest.as_ref().is_none_or(|it| it.checkpoint.size < signed.checkpoint.size) {
            trusted.newest = Some(signed.clone());
        }
        if known.recent.iter().all(|it| it.checkpoint != signed.checkpoint) {
            known.recent.truncate(RECENT);
            known.recent.push_front(signed);
        }
        Ok(())
    }

    /// Whether the newest checkpoint is known to contain this one.
    pub(super) fn has(&self, checkpoint: &Checkpoint) -> bool {
        self.known().recent.iter().any(|it| it.checkpoint == *checkpoint)
    }
}

/// A checkpoint whose signatures are right.
#[derive(Clone, Debug)]
pub(super) struct Verified {
    pub(super) policy: Arc<Policy>,
    pub(super) signed: Arc<Signed>,
    /// Held by the call that compares it with the newest checkpoint. Other calls with this checkpoint wait for that.
    pub(super) comparing: Arc<tokio::sync::Mutex<()>>,
}

impl Verified {
    fn is_under(&self, policy: &Policy) -> bool {
        (self.policy.origin(), self.policy.epochs().len())
            == (policy.origin(), policy.epochs().len())
    }
}

pub(super) fn hashes(all: &[Bytes]) -> Result<Vec<Hash>, Unproven> {
    let hash = |bytes: &Bytes| bytes[..].try_into().map(Hash);
    all.iter()
        .map(hash)
        .collect::<Result<_, _>>()
        .map_err(|_| Unproven::invalid("a hash has not 32 bytes".into()))
}

/// Checks that a checkpoint has these entries.
pub(super) fn check_entries(
    index: u64,
    entries: &[Bytes],
    proof: &[Hash],
    of: &Checkpoint,
) -> Result<(), Unproven> {
    let leaves = Vec::from_iter(entries.iter().map(|entry| Hash::leaf(entry)));
    match tree::are_included(&leaves, index, (of.size, of.root), proof) {
        true => Ok(()),
        false => Err(Unproven::invalid(format!(
            "the checkpoint of {} entries does not have these at {index}",
            of.size
        ))),
    }
}
